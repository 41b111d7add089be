/* bench/cluster/meters.c */
#include "meters.h"

#include <math.h>
#include <stdlib.h>

#include "util/err.h"

void meters_init(struct meters *m, uint32_t nodes) {
  static const struct rn_registry_limits lim = { .routes = 1,
                                                 .workers = RN_BAL_WORKERS_MAX,
                                                 .slots = 4096 };
  static struct rn_tags want;
  static const struct rn_registry_route route = { .method = "*", .want = &want };
  int err =
      rn_tags_set(&want, (struct rn_bin_str){ "role", 4 }, (struct rn_bin_str){ "worker", 6 });
  RN_ASSERT(err == RN_OK);
  *m = (struct meters){ .count = nodes < METERED ? nodes : METERED };
  for (uint32_t i = 0; i < m->count; i++) {
    void *mem = aligned_alloc(64, rn_registry_footprint(&lim));
    RN_ASSERT(mem != NULL);
    err = rn_registry_init(mem, &lim, 0, &m->of[i].registry);
    RN_ASSERT(err == RN_OK);
    err = rn_registry_set_routes(m->of[i].registry, &route, 1);
    RN_ASSERT(err == RN_OK);
  }
}

void meters_fini(struct meters *m) {
  for (uint32_t i = 0; i < m->count; i++)
    free(m->of[i].registry);
}

void meters_second(struct meters *m, const struct swarm *s) {
  for (uint32_t i = 0; i < m->count; i++) {
    struct meter *one = &m->of[i];
    if (!one->changed || swarm_node(s, i) == NULL)
      continue;
    const uint64_t begun_ns = swarm_cpu_now_ns();
    (void)rn_registry_refresh(one->registry, rn_cluster_members(swarm_node(s, i)));
    one->route_ns += swarm_cpu_now_ns() - begun_ns;
    one->changed = false;
  }
}

void meters_clear(struct meters *m, const struct swarm *s) {
  m->since_ns = swarm_now(s);
  for (uint32_t i = 0; i < m->count; i++) {
    m->of[i].cleared_ns = swarm_cpu_ns(s, i);
    m->of[i].route_ns = 0;
  }
}

struct meters_reading meters_read(const struct meters *m, const struct swarm *s) {
  const double span_ns = (double)(swarm_now(s) - m->since_ns);
  struct meters_reading r = { .seconds = span_ns / (double)SWARM_S };
  for (uint32_t i = 0; i < m->count; i++) {
    const uint64_t ns = swarm_cpu_ns(s, i) - m->of[i].cleared_ns;
    r.member_percent = fmax(r.member_percent, 100 * (double)ns / span_ns);
    r.director_percent = fmax(r.director_percent, 100 * (double)(ns + m->of[i].route_ns) / span_ns);
  }
  return r;
}
