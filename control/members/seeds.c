/* control/members/seeds.c */
#include "control/members/seeds.h"

#include <string.h>

#include "config/table.h"
#include "sys/clock.h"
#include "util/err.h"

static_assert(sizeof(((struct rn_config_cluster *)0)->seeds) / sizeof(struct rn_target) +
                      RN_SEEDS_JOINED_MAX <=
                  RN_CLUSTER_SEEDS_MAX,
              "room for all seeds");

static bool same(const struct rn_target *a, const struct rn_target *b) {
  return memcmp(a, b, sizeof(*a)) == 0;
}

static bool is_name(const struct rn_seed *seed) { return seed->target.name[0] != '\0'; }

static struct rn_seed *find_seed(struct rn_seeds *s, const struct rn_target *target) {
  for (uint32_t i = 0; i < s->count; i++)
    if (same(&s->of[i].target, target))
      return &s->of[i];
  return NULL;
}

static struct rn_seed *find_or_add(struct rn_seeds *s, const struct rn_target *target) {
  struct rn_seed *seed = find_seed(s, target);
  if (seed != NULL)
    return seed;
  seed = &s->of[s->count++];
  *seed = (struct rn_seed){ .target = *target };
  if (!is_name(seed))
    seed->addrs[seed->addr_count++] = target->addr;
  return seed;
}

void rn_seeds_configure(struct rn_seeds *s, const struct rn_config_cluster *cfg) {
  for (uint32_t i = s->count; i-- > 0;) {
    bool stays = s->of[i].joined;
    s->of[i].configured = false;
    for (uint32_t j = 0; j < cfg->seeds_count; j++)
      stays |= same(&s->of[i].target, &cfg->seeds[j]);
    if (!stays)
      s->of[i] = s->of[--s->count];
  }
  for (uint32_t j = 0; j < cfg->seeds_count; j++)
    find_or_add(s, &cfg->seeds[j])->configured = true;
}

int rn_seeds_join(struct rn_seeds *s, const struct rn_target *target) {
  uint32_t others = 0;
  struct rn_seed *lost = NULL;
  for (struct rn_seed *other = s->of; other < s->of + s->count; other++) {
    if (!other->joined || same(&other->target, target))
      continue;
    others++;
    if (other->lost_ns != 0 && other->seen_ns - other->lost_ns >= RN_SEEDS_EVERY_NS &&
        (lost == NULL || other->lost_ns < lost->lost_ns))
      lost = other;
  }
  if (others == RN_SEEDS_JOINED_MAX && lost == NULL)
    return RN_ERR_LIMIT;
  if (others == RN_SEEDS_JOINED_MAX && lost->configured)
    lost->joined = false;
  else if (others == RN_SEEDS_JOINED_MAX)
    *lost = s->of[--s->count];
  struct rn_seed *seed = find_or_add(s, target);
  seed->joined = true;
  seed->lookups = 0;
  return RN_OK;
}

bool rn_seeds_have_names(const struct rn_seeds *s) {
  bool have = false;
  for (uint32_t i = 0; i < s->count; i++)
    have |= is_name(&s->of[i]);
  return have;
}

void rn_seeds_look(struct rn_seeds *s, bool (*is_alive)(void *ctx, const struct rn_addr *addr),
                   void *ctx, uint64_t now_ns) {
  for (struct rn_seed *seed = s->of; seed < s->of + s->count; seed++) {
    bool has_member = false;
    for (uint32_t i = 0; i < seed->addr_count && !has_member; i++)
      has_member = is_alive(ctx, &seed->addrs[i]);
    seed->seen_ns = now_ns;
    seed->lost_ns = has_member ? 0 : seed->lost_ns != 0 ? seed->lost_ns : now_ns;
  }
}

static uint64_t pause_in_cluster_ns(const struct rn_seed *seed) {
  if (seed->lost_ns == 0)
    return RN_SEEDS_EVERY_NS;
  const uint64_t ns = seed->looked_ns > seed->lost_ns ? (seed->looked_ns - seed->lost_ns) / 8 : 0;
  return ns < RN_SEEDS_LOST_NS ? RN_SEEDS_LOST_NS : ns < RN_SEEDS_EVERY_NS ? ns : RN_SEEDS_EVERY_NS;
}

static uint64_t due_ns(const struct rn_seed *seed, bool alone) {
  if (seed->lookups == 0)
    return 0;
  if (!alone)
    return seed->looked_ns + pause_in_cluster_ns(seed);
  return seed->looked_ns +
         (seed->lookups <= 3 ? RN_NS_PER_S << (seed->lookups - 1) : RN_SEEDS_ALONE_NS);
}

struct rn_seed *rn_seeds_due(struct rn_seeds *s, bool alone, uint64_t now_ns) {
  struct rn_seed *first = NULL;
  for (struct rn_seed *seed = s->of; seed < s->of + s->count; seed++)
    if (is_name(seed) && (first == NULL || due_ns(seed, alone) < due_ns(first, alone)))
      first = seed;
  return first != NULL && due_ns(first, alone) <= now_ns ? first : NULL;
}

void rn_seed_asked(struct rn_seed *seed, uint64_t now_ns) {
  seed->lookups++;
  seed->looked_ns = now_ns;
}

bool rn_seeds_found(struct rn_seeds *s, const struct rn_target *target, int status,
                    const struct rn_addr *addrs, uint32_t count) {
  struct rn_seed *seed = find_seed(s, target);
  if (seed == NULL) /* a reload has removed it */
    return false;
  if (status == RN_OK || status == RN_ERR_NOENT)
    seed->addr_count = 0;
  for (uint32_t i = 0; status == RN_OK && i < count; i++) {
    struct rn_addr a = { .family = addrs[i].family, .port = target->addr.port };
    memcpy(a.ip, addrs[i].ip, a.family == 4 ? 4 : 16);
    if ((a.family == 4 || a.family == 6) && rn_config_addr_fault(&a) == NULL)
      seed->addrs[seed->addr_count++] = a;
  }
  const bool was_failing = seed->failing;
  seed->failing = status != RN_OK;
  return seed->failing != was_failing;
}

static bool is_among(const struct rn_addr *a, const struct rn_addr *addrs, uint32_t count) {
  for (uint32_t i = 0; i < count; i++)
    if (rn_addr_eq(a, &addrs[i]))
      return true;
  return false;
}

uint32_t rn_seeds_addrs(const struct rn_seeds *s, struct rn_addr out[RN_CLUSTER_SEEDS_MAX]) {
  uint32_t count = 0;
  for (uint32_t turn = 0; turn < RN_CLUSTER_SEEDS_MAX; turn++)
    for (const struct rn_seed *seed = s->of; seed < s->of + s->count; seed++)
      if (turn < seed->addr_count && count < RN_CLUSTER_SEEDS_MAX &&
          !is_among(&seed->addrs[turn], out, count))
        out[count++] = seed->addrs[turn];
  return count;
}
