/* Simulated clusters of some dozen nodes, and the failures that they may meet. Each scenario runs
 * with several seeds. A failure prints the seed and what the nodes reported. */
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "harness/swarm.h"
#include "part.h"
#include "util/err.h"

#define SEEDS     (10u / sim_part())
#define NODES_MAX 101u
#define REPORTS   64u

static const char *const event_names[RN_CLUSTER_EVENT_COUNT] = {
  "joined", "suspected", "failed", "left", "recovered", "tags", "moved", "refuted", "partition"
};

struct report {
  uint64_t at;
  uint32_t node;
  enum rn_cluster_event_type type;
  char member[64];
};

struct world {
  struct swarm *swarm;
  const char *scenario;
  struct swarm_config cfg;
  uint32_t count[RN_CLUSTER_EVENT_COUNT];
  /* Time of the first since the counts were cleared; 0: none. */
  uint64_t first_ns[RN_CLUSTER_EVENT_COUNT];
  struct report reports[REPORTS]; /* the last ones */
  uint64_t reported;
};

static _Noreturn void fail(const struct world *w, const char *why) {
  uint64_t from = w->reported > REPORTS ? w->reported - REPORTS : 0;
  for (uint64_t i = from; i < w->reported; i++) {
    const struct report *r = &w->reports[i % REPORTS];
    printf("%8" PRIu64 " ms  node %u: %s %s\n", r->at / SWARM_MS, r->node, event_names[r->type],
           r->member);
  }
  fflush(stdout);
  fprintf(stderr, "not ok %s seed=%" PRIu64 " at %" PRIu64 " ms: %s\n", w->scenario, w->cfg.seed,
          swarm_now(w->swarm) / SWARM_MS, why);
  exit(1);
}

#define MUST(w, cond)                                                                              \
  do {                                                                                             \
    if (!(cond))                                                                                   \
      fail(w, #cond);                                                                              \
  } while (0)

static void on_event(void *app, uint32_t node, enum rn_cluster_event_type type,
                     const struct rn_member *member, uint64_t now_ns) {
  struct world *w = app;
  struct report *r = &w->reports[w->reported++ % REPORTS];
  *r = (struct report){ .at = now_ns, .node = node, .type = type };
  snprintf(r->member, sizeof(r->member), "%.60s", member->about->id);
  if (w->count[type]++ == 0)
    w->first_ns[type] = now_ns;
}

/* ---- building ---- */

static void world_new(struct world *w, const char *scenario, const struct swarm_config *cfg) {
  *w = (struct world){ .scenario = scenario, .cfg = *cfg };
  w->swarm = swarm_new(cfg, on_event, w);
}

static struct swarm_config config(uint64_t seed, uint32_t nodes) {
  return (struct swarm_config){ .seed = seed,
                                .nodes = nodes,
                                .delay_min = SWARM_MS / 10,
                                .delay_max = 2 * SWARM_MS,
                                .interval_ns = SWARM_S };
}

static void clear(struct world *w) {
  memset(w->count, 0, sizeof(w->count));
  memset(w->first_ns, 0, sizeof(w->first_ns));
}

static void run_s(struct world *w, uint32_t seconds) { swarm_run(w->swarm, seconds * SWARM_S); }

/* Whether k has this state in the view of all running nodes but `except`. */
static bool agree(const struct world *w, uint32_t k, enum rn_swim_state state, uint32_t except) {
  for (uint32_t i = 0; i < w->cfg.nodes; i++)
    if (i != except && i != k && swarm_node(w->swarm, i) != NULL &&
        swarm_view(w->swarm, i, k) != state)
      return false;
  return true;
}

static bool all_alive(const struct world *w) {
  for (uint32_t k = 0; k < w->cfg.nodes; k++)
    if (!agree(w, k, RN_SWIM_ALIVE, k))
      return false;
  return true;
}

/* Runs in steps of 50 ms until cond is true. False: cond was still false after limit_ns. */
#define UNTIL(w, cond, limit_ns)                                                                   \
  ({                                                                                               \
    const uint64_t until_ = swarm_now((w)->swarm) + (limit_ns);                                    \
    while (!(cond) && swarm_now((w)->swarm) < until_)                                              \
      swarm_run((w)->swarm, 50 * SWARM_MS);                                                        \
    (cond);                                                                                        \
  })

/* Starts all nodes that do not run, and waits until the cluster has settled. */
static void settle(struct world *w) {
  static const uint32_t seeds[] = { 0, 1 };
  for (uint32_t i = 0; i < w->cfg.nodes; i++)
    if (swarm_node(w->swarm, i) == NULL)
      swarm_start(w->swarm, i, seeds, 2);
  MUST(w, UNTIL(w, all_alive(w), 20 * SWARM_S));
  run_s(w, 5);
  clear(w);
}

/* ---- scenarios ---- */

static void join(struct world *w) {
  static const uint32_t seeds[] = { 0 };
  for (uint32_t i = 0; i < w->cfg.nodes; i++) {
    swarm_start(w->swarm, i, seeds, 1);
    swarm_run(w->swarm, 30 * SWARM_MS);
  }
  MUST(w, UNTIL(w, all_alive(w), 10 * SWARM_S));
  MUST(w, w->count[RN_CLUSTER_JOINED] == w->cfg.nodes * (w->cfg.nodes - 1));
  MUST(w, w->count[RN_CLUSTER_SUSPECTED] == 0);
  clear(w);
  run_s(w, 60);
  for (uint32_t i = 0; i < RN_CLUSTER_EVENT_COUNT; i++)
    MUST(w, w->count[i] == 0);
}

static void crash(struct world *w) {
  settle(w);
  const uint64_t killed = swarm_now(w->swarm);
  swarm_kill(w->swarm, 3);
  MUST(w, UNTIL(w, w->count[RN_CLUSTER_SUSPECTED] > 0, 3 * SWARM_S));
  MUST(w, w->first_ns[RN_CLUSTER_SUSPECTED] - killed < 3 * SWARM_S);
  MUST(w, UNTIL(w, agree(w, 3, RN_SWIM_SUSPECT, 3), 3 * SWARM_S));
  MUST(w, UNTIL(w, agree(w, 3, RN_SWIM_FAILED, 3), 30 * SWARM_S));
  MUST(w, w->count[RN_CLUSTER_FAILED] == w->cfg.nodes - 1);
  MUST(w, w->count[RN_CLUSTER_SUSPECTED] == w->cfg.nodes - 1);
  run_s(w, 60);
  MUST(w, agree(w, 3, RN_SWIM_FAILED, 3) && w->count[RN_CLUSTER_RECOVERED] == 0);
}

/* Restarts one node, then all nodes at once. */
static void restart(struct world *w) {
  static const uint32_t seeds[] = { 0, 1 };
  settle(w);
  swarm_kill(w->swarm, 4);
  run_s(w, 30);
  MUST(w, agree(w, 4, RN_SWIM_FAILED, 4));
  swarm_start(w->swarm, 4, seeds, 2);
  MUST(w, UNTIL(w, all_alive(w), 10 * SWARM_S));
  for (uint32_t i = 0; i < w->cfg.nodes; i++)
    swarm_kill(w->swarm, i);
  run_s(w, 1);
  for (uint32_t i = 0; i < w->cfg.nodes; i++)
    swarm_start(w->swarm, i, seeds, 2);
  MUST(w, UNTIL(w, all_alive(w), 20 * SWARM_S));
}

static void loss(struct world *w) {
  settle(w);
  run_s(w, 300);
  MUST(w, w->count[RN_CLUSTER_FAILED] == 0 && all_alive(w));
  swarm_kill(w->swarm, 3);
  MUST(w, UNTIL(w, agree(w, 3, RN_SWIM_FAILED, 3), 90 * SWARM_S));
  MUST(w, w->count[RN_CLUSTER_FAILED] == w->cfg.nodes - 1);
}

/* A fifth of the members is overloaded. */
static void slow(struct world *w) {
  settle(w);
  for (uint32_t i = 0; i < w->cfg.nodes; i += 5)
    swarm_slow(w->swarm, i, 1500 * SWARM_MS);
  run_s(w, 300);
  MUST(w, w->count[RN_CLUSTER_FAILED] == 0);
  swarm_kill(w->swarm, 3);
  MUST(w, UNTIL(w, agree(w, 3, RN_SWIM_FAILED, 3), 120 * SWARM_S));
}

static void cut_halves(struct world *w, bool cut) {
  const uint32_t half = w->cfg.nodes / 2;
  for (uint32_t i = 0; i < half; i++)
    for (uint32_t k = half; k < w->cfg.nodes; k++) {
      swarm_cut(w->swarm, i, k, cut);
      swarm_cut(w->swarm, k, i, cut);
    }
}

static void partition(struct world *w) {
  settle(w);
  cut_halves(w, true);
  run_s(w, 60);
  MUST(w, swarm_view(w->swarm, 0, w->cfg.nodes - 1) == RN_SWIM_FAILED);
  MUST(w, swarm_view(w->swarm, w->cfg.nodes - 1, 0) == RN_SWIM_FAILED);
  MUST(w, swarm_view(w->swarm, 0, 1) == RN_SWIM_ALIVE);
  /* Of two equal halves, the half with the lowest id (node-10.1.0.0) is the majority. */
  for (uint32_t i = 0; i < w->cfg.nodes; i++) {
    const struct rn_partition *p = rn_cluster_partition(swarm_node(w->swarm, i));
    MUST(w, p->state == RN_PARTITION_PARTITIONED && p->reached == w->cfg.nodes / 2);
    MUST(w, p->minority == (i >= w->cfg.nodes / 2));
  }
  cut_halves(w, false);
  MUST(w, UNTIL(w, all_alive(w), 60 * SWARM_S));
  run_s(w, 2);
  for (uint32_t i = 0; i < w->cfg.nodes; i++)
    MUST(w, rn_cluster_partition(swarm_node(w->swarm, i))->state == RN_PARTITION_HEALTHY);
}

/* Each node from 7 on is unreachable for exactly one other node. */
static void one_way(struct world *w) {
  settle(w);
  for (uint32_t k = 1; k < w->cfg.nodes; k++)
    swarm_cut(w->swarm, k % 7, k, k % 7 != k);
  run_s(w, 120);
  MUST(w, w->count[RN_CLUSTER_FAILED] == 0);
}

static void frozen(struct world *w) {
  settle(w);
  swarm_freeze(w->swarm, 2, true);
  run_s(w, 10);
  MUST(w, w->count[RN_CLUSTER_SUSPECTED] > 0);
  const uint32_t failed = w->count[RN_CLUSTER_FAILED];
  swarm_freeze(w->swarm, 2, false);
  run_s(w, 1);
  /* The node that was frozen suspects no other node. */
  for (uint32_t k = 0; k < w->cfg.nodes; k++)
    MUST(w, k == 2 || swarm_view(w->swarm, 2, k) == RN_SWIM_ALIVE);
  MUST(w, UNTIL(w, all_alive(w), 5 * SWARM_S));
  run_s(w, 30);
  MUST(w, w->count[RN_CLUSTER_FAILED] == failed && all_alive(w));
  MUST(w, rn_cluster_stats(swarm_node(w->swarm, 2))->lost_time > 0);
}

/* Three nodes of ours and three of the published crate's. */
static void published(struct world *w) {
  static const uint32_t seeds[] = { 0 };
  for (uint32_t i = 0; i < 3; i++)
    swarm_start(w->swarm, i, seeds, 1);
  for (uint32_t i = 3; i < 6; i++)
    swarm_start_published(w->swarm, i, seeds, 1);
  MUST(w, UNTIL(w, all_alive(w), 10 * SWARM_S));
  run_s(w, 5);
  /* Published nodes learn of each other through our nodes. */
  MUST(w,
       swarm_view(w->swarm, 3, 4) == RN_SWIM_ALIVE && swarm_view(w->swarm, 5, 3) == RN_SWIM_ALIVE);
  struct rn_bin_str role;
  MUST(w, rn_tags_get(&swarm_member(w->swarm, 2, 4)->about->tags, (struct rn_bin_str){ "role", 4 },
                      &role));
  clear(w);
  run_s(w, 120);
  for (uint32_t i = 0; i < RN_CLUSTER_EVENT_COUNT; i++)
    MUST(w, w->count[i] == 0);
  const uint64_t killed = swarm_now(w->swarm);
  swarm_kill(w->swarm, 4);
  MUST(w, UNTIL(w, swarm_view(w->swarm, 0, 4) != RN_SWIM_ALIVE, 3 * SWARM_S));
  MUST(w, w->first_ns[RN_CLUSTER_SUSPECTED] - killed < 3 * SWARM_S);
  MUST(w, UNTIL(w, agree(w, 4, RN_SWIM_FAILED, 4), 30 * SWARM_S));
  swarm_start_published(w->swarm, 4, seeds, 1);
  MUST(w, UNTIL(w, agree(w, 4, RN_SWIM_ALIVE, 4), 10 * SWARM_S));
  /* No running node was considered failed, although published nodes keep suspecting members. The
   * three events are those of our nodes about the killed node. */
  MUST(w, w->count[RN_CLUSTER_FAILED] == 3);
  /* One of our nodes cannot reach a published one: the others vouch for it. */
  clear(w);
  swarm_cut(w->swarm, 1, 3, true);
  run_s(w, 120);
  MUST(w, w->count[RN_CLUSTER_FAILED] == 0 && swarm_view(w->swarm, 0, 3) == RN_SWIM_ALIVE);
}

/* Nodes of ours and one published node. The published node stops answering but still sends
 * requests, which do not count as a sign of health. */
static void mute(struct world *w) {
  static const uint32_t seeds[] = { 0 };
  const uint32_t k = w->cfg.nodes - 1;
  for (uint32_t i = 0; i < k; i++)
    swarm_start(w->swarm, i, seeds, 1);
  swarm_start_published(w->swarm, k, seeds, 1);
  MUST(w, UNTIL(w, all_alive(w), 10 * SWARM_S));
  run_s(w, 30);
  clear(w);
  swarm_mute(w->swarm, k, true);
  MUST(w, UNTIL(w, agree(w, k, RN_SWIM_SUSPECT, k), 3 * SWARM_S));
  run_s(w, 3);
  MUST(w, w->count[RN_CLUSTER_RECOVERED] == 0 && w->count[RN_CLUSTER_FAILED] == 0);
  swarm_mute(w->swarm, k, false);
  MUST(w, UNTIL(w, agree(w, k, RN_SWIM_ALIVE, k), 2 * SWARM_S));
  clear(w);
  swarm_mute(w->swarm, k, true);
  MUST(w, UNTIL(w, agree(w, k, RN_SWIM_FAILED, k), 60 * SWARM_S));
  run_s(w, 60);
  MUST(w, w->count[RN_CLUSTER_RECOVERED] == 0 && w->count[RN_CLUSTER_FAILED] == k);
  swarm_mute(w->swarm, k, false);
  MUST(w, UNTIL(w, agree(w, k, RN_SWIM_ALIVE, k), 5 * SWARM_S));
}

/* Of each five nodes, two speak protocol 2, two protocol 1, and the last is a published one. */
static void start_mixed(struct world *w, uint32_t i) {
  static const uint32_t seeds[] = { 0, 2 };
  (i % 5 < 2   ? swarm_start
   : i % 5 < 4 ? swarm_start_swim_1
               : swarm_start_published)(w->swarm, i, seeds, 2);
}

static uint32_t count_kind(const struct world *w, uint32_t viewer, enum rn_member_kind kind) {
  uint32_t count = 0;
  for (uint32_t k = 0; k < w->cfg.nodes; k++)
    count += swarm_member(w->swarm, viewer, k)->kind == kind;
  return count;
}

/* One node of each kind crashes and returns. Then those of protocol 1 are upgraded one by one. */
static void mixed(struct world *w) {
  static const uint32_t seeds[] = { 0, 2 }, crashed[] = { 5, 7, 9 };
  const uint32_t fifth = w->cfg.nodes / 5;
  for (uint32_t i = 0; i < w->cfg.nodes; i++)
    start_mixed(w, i);
  MUST(w, UNTIL(w, all_alive(w), 20 * SWARM_S));
  MUST(w, count_kind(w, 0, RN_MEMBER_SWIM_1) == 2 * fifth);
  MUST(w, count_kind(w, 0, RN_MEMBER_PUBLISHED) == fifth);
  run_s(w, 60);
  MUST(w, w->count[RN_CLUSTER_SUSPECTED] == 0 && all_alive(w));
  for (size_t n = 0; n < sizeof(crashed) / sizeof(crashed[0]); n++) {
    const uint32_t k = crashed[n];
    clear(w);
    swarm_kill(w->swarm, k);
    MUST(w, UNTIL(w, agree(w, k, RN_SWIM_SUSPECT, k), 4 * SWARM_S));
    MUST(w, UNTIL(w, agree(w, k, RN_SWIM_FAILED, k), 60 * SWARM_S));
    start_mixed(w, k);
    MUST(w, UNTIL(w, all_alive(w), 20 * SWARM_S));
    MUST(w, w->count[RN_CLUSTER_FAILED] == 4 * fifth - (k % 5 < 4));
  }
  clear(w);
  for (uint32_t i = 0; i < w->cfg.nodes; i++) {
    if (i % 5 != 2 && i % 5 != 3)
      continue;
    swarm_kill(w->swarm, i);
    run_s(w, 2);
    swarm_start(w->swarm, i, seeds, 2);
    MUST(w, UNTIL(w, all_alive(w), 20 * SWARM_S));
  }
  MUST(w, w->count[RN_CLUSTER_FAILED] == 0 && count_kind(w, 0, RN_MEMBER_SWIM_2) == 4 * fifth);
}

static void leave(struct world *w) {
  settle(w);
  rn_cluster_leave(swarm_node(w->swarm, 5), swarm_now(w->swarm));
  run_s(w, 4);
  MUST(w, agree(w, 5, RN_SWIM_LEFT, 5));
  swarm_kill(w->swarm, 5);
  run_s(w, 60);
  MUST(w, agree(w, 5, RN_SWIM_LEFT, 5) && w->count[RN_CLUSTER_SUSPECTED] == 0);
  MUST(w, w->count[RN_CLUSTER_LEFT] == w->cfg.nodes);
}

static bool has_tag(const struct world *w, uint32_t k, const char *key) {
  for (uint32_t i = 0; i < w->cfg.nodes; i++) {
    const struct rn_member *member = swarm_member(w->swarm, i, k);
    struct rn_bin_str value;
    if (member == NULL ||
        !rn_tags_get(&member->about->tags, (struct rn_bin_str){ key, strlen(key) }, &value))
      return false;
  }
  return true;
}

static void tags(struct world *w) {
  settle(w);
  int err = rn_cluster_tag_set(swarm_node(w->swarm, 7), (struct rn_bin_str){ "zone", 4 },
                               (struct rn_bin_str){ "b", 1 });
  MUST(w, err == RN_OK);
  MUST(w, UNTIL(w, has_tag(w, 7, "zone"), 10 * SWARM_S));
  MUST(w, w->count[RN_CLUSTER_TAGS] == w->cfg.nodes); /* the node itself reports it, too */
}

struct scenario {
  const char *name;
  void (*play)(struct world *w);
  uint32_t nodes;
  double loss;
};

static const struct scenario scenarios[] = {
  { "join", join, 20, 0 },        { "crash", crash, 20, 0 },   { "restart", restart, 20, 0 },
  { "loss", loss, 20, 0.1 },      { "slow", slow, 20, 0 },     { "partition", partition, 20, 0 },
  { "one_way", one_way, 20, 0 },  { "frozen", frozen, 20, 0 }, { "published", published, 6, 0 },
  { "mute", mute, 2, 0 },         { "mute_5", mute, 5, 0 },    { "leave", leave, 20, 0 },
  { "tags", tags, NODES_MAX, 0 }, { "mixed", mixed, 30, 0 },
};

static void play(const struct scenario *sc, uint64_t seed) {
  struct swarm_config cfg = config(seed, sc->nodes);
  struct world w;
  cfg.loss = sc->loss;
  world_new(&w, sc->name, &cfg);
  sc->play(&w);
  for (uint32_t i = 0; i < cfg.nodes; i++)
    MUST(&w, swarm_node(w.swarm, i) == NULL || rn_cluster_check(swarm_node(w.swarm, i)) == RN_OK);
  swarm_free(w.swarm);
}

int main(int argc, char **argv) {
  static const struct option options[] = { { "scenario", required_argument, NULL, 's' },
                                           { "seed", required_argument, NULL, 'n' },
                                           { NULL, 0, NULL, 0 } };
  const char *only = NULL;
  uint64_t seed = 0;
  for (int opt; (opt = getopt_long(argc, argv, "", options, NULL)) != -1;) {
    if (opt == '?')
      return 2;
    if (opt == 's')
      only = optarg;
    else
      seed = strtoull(optarg, NULL, 10);
  }
  uint32_t played = 0;
  for (size_t i = 0; i < sizeof(scenarios) / sizeof(scenarios[0]); i++) {
    if (only != NULL && strcmp(only, scenarios[i].name) != 0)
      continue;
    for (uint64_t n = seed ? seed : 1; n <= (seed ? seed : SEEDS); n++, played++)
      play(&scenarios[i], n);
    printf("ok %s\n", scenarios[i].name);
  }
  if (played == 0)
    fprintf(stderr, "no scenario %s\n", only);
  return played > 0 ? 0 : 2;
}
