/* bench/cluster/scenarios.c */
#include "scenarios.h"

#include <string.h>

#include "util/err.h"

#define KNOWN_LIMIT   (90 * SWARM_S)
#define SETTLED_LIMIT (300 * SWARM_S)
#define BUSY_NS       (10 * SWARM_S) /* CPU time is counted for this long after a restart */

/* ---- parts ---- */

/* How long verdicts and costs are counted. Large clusters collect as many node-hours in less
 * time. */
static uint64_t span(const struct world *w) {
  return (w->cfg.nodes <= 200 ? 300 : w->cfg.nodes <= 1000 ? 120 : 30) * SWARM_S;
}

static void take_wrong(struct world *w, struct report *r, uint64_t ns) {
  r->wrong = w->wrong;
  r->node_hours = (double)w->cfg.nodes * (double)ns / (double)SWARM_S / 3600;
}

/* Runs for ns, and counts wrong verdicts and costs. */
static void measure(struct world *w, struct report *r, uint64_t ns) {
  memset(&w->wrong, 0, sizeof(w->wrong));
  cost_clear(w->cost);
  meters_clear(&w->meters, w->swarm);
  const uint64_t cpu_ns = swarm_cpu_now_ns();
  world_run(w, ns);
  r->control = meters_read(&w->meters, w->swarm);
  r->cpu_s = (double)(swarm_cpu_now_ns() - cpu_ns) / 1e9;
  r->seconds = (double)ns / (double)SWARM_S;
  cost_sums(w->cost, swarm_now(w->swarm), &r->cost);
  r->conns = cost_conns(w->cost);
  take_wrong(w, r, ns);
}

/* Waits for a random part of a gossip round. */
static void any_phase(struct world *w) { world_run(w, rn_rng_below(&w->rng, w->cfg.interval_ns)); }

static uint64_t until_settled(struct world *w) {
  const uint64_t from = swarm_now(w->swarm);
  while (!world_settled(w)) {
    if (swarm_now(w->swarm) - from >= SETTLED_LIMIT)
      return UINT64_MAX;
    world_run(w, 100 * SWARM_MS);
  }
  return swarm_now(w->swarm) - from;
}

/* Kills these nodes, measures when the others notice, and starts them again. */
static void crash_of(struct world *w, struct report *r, const uint32_t *nodes, uint32_t count) {
  any_phase(w);
  for (uint32_t i = 0; i < count; i++)
    swarm_kill(w->swarm, nodes[i]);
  world_subjects(w, nodes, count, false);
  world_until_known(w, KNOWN_LIMIT);
  report_subjects(r, w);
  world_subjects(w, NULL, 0, false);
  for (uint32_t i = 0; i < count; i++)
    world_start(w, nodes[i]);
  for (uint32_t i = 0; i < count; i++)
    for (uint32_t s = 0; s < 600 && !world_knows(w, nodes[i]); s++)
      world_run(w, 100 * SWARM_MS);
  world_run(w, 5 * SWARM_S);
}

static void crashes(struct world *w, struct report *r, uint32_t samples) {
  for (uint32_t n = 0; n < samples; n++) {
    const uint32_t member = world_pick(w);
    crash_of(w, r, &member, 1);
  }
}

/* Picks this share of the nodes among the healthy ones, and marks them as impaired. */
static uint32_t impair(struct world *w, double share, uint32_t *out) {
  uint32_t n = (uint32_t)(share * w->cfg.nodes + 0.5), got = 0;
  for (n = n > 0 ? n : 1; got < n; got++) {
    out[got] = world_pick(w);
    w->impaired[out[got]] = true;
  }
  return got;
}

/* ---- scenarios ---- */

static void steady(struct world *w, struct report *r, uint32_t samples) {
  (void)samples;
  world_run(w, 75 * SWARM_S); /* by then unused connections are closed */
  measure(w, r, span(w));
}

static void crash_tenth(struct world *w, struct report *r, uint32_t samples) {
  uint32_t nodes[SWARM_NODES_MAX];
  for (uint32_t n = 0; n < (samples + 9) / 10; n++) {
    const uint32_t count = impair(w, 0.1, nodes);
    for (uint32_t i = 0; i < count; i++)
      w->impaired[nodes[i]] = false;
    crash_of(w, r, nodes, count);
  }
}

/* The scenario's table entry says what is bad about the network. */
static void bad_network(struct world *w, struct report *r, uint32_t samples) {
  world_run(w, 30 * SWARM_S);
  measure(w, r, span(w));
  crashes(w, r, (samples + 3) / 4);
}

static void slow(struct world *w, struct report *r, uint32_t samples) {
  uint32_t nodes[SWARM_NODES_MAX];
  const uint32_t count = impair(w, 0.2, nodes);
  for (uint32_t i = 0; i < count; i++)
    swarm_slow(w->swarm, nodes[i], 1500 * SWARM_MS);
  measure(w, r, span(w));
  crashes(w, r, (samples + 3) / 4);
}

/* One-way cuts. A tenth of the nodes each cannot send to three tenths of the others. Requests in
 * the opposite direction arrive, but their answers are lost. */
static void one_way(struct world *w, struct report *r, uint32_t samples) {
  uint32_t nodes[SWARM_NODES_MAX];
  const uint32_t count = impair(w, 0.1, nodes);
  (void)samples;
  for (uint32_t i = 0; i < count; i++)
    for (uint32_t k = 0; k < w->cfg.nodes; k++)
      if (k != nodes[i] && rn_rng_below(&w->rng, 10) < 3)
        swarm_cut(w->swarm, nodes[i], k, true);
  measure(w, r, span(w));
}

/* Three tenths of the nodes stall for up to 4 s, run for up to a second, and so on. */
static void overload(struct world *w, struct report *r, uint32_t samples) {
  uint32_t nodes[SWARM_NODES_MAX];
  uint64_t turn[SWARM_NODES_MAX], tenths = span(w) / (100 * SWARM_MS);
  bool stalled[SWARM_NODES_MAX] = { false };
  const uint32_t count = impair(w, 0.3, nodes);
  const uint64_t from = swarm_now(w->swarm);
  (void)samples;
  memset(&w->wrong, 0, sizeof(w->wrong));
  for (uint32_t i = 0; i < count; i++)
    turn[i] = rn_rng_below(&w->rng, 40);
  for (uint64_t tenth = 0; tenth < tenths; tenth++) {
    for (uint32_t i = 0; i < count; i++) {
      if (turn[i] > tenth)
        continue;
      stalled[i] = !stalled[i];
      swarm_freeze(w->swarm, nodes[i], stalled[i]);
      turn[i] = tenth + 1 + rn_rng_below(&w->rng, stalled[i] ? 40 : 10);
    }
    world_run(w, 100 * SWARM_MS);
  }
  take_wrong(w, r, swarm_now(w->swarm) - from);
}

/* A tenth of the clocks jump ahead by up to a minute. Each of these jumps every 30 s. */
static void jumps(struct world *w, struct report *r, uint32_t samples) {
  uint32_t nodes[SWARM_NODES_MAX];
  const uint32_t count = impair(w, 0.1, nodes);
  const uint64_t from = swarm_now(w->swarm);
  (void)samples;
  memset(&w->wrong, 0, sizeof(w->wrong));
  for (uint64_t n = 0; n < span(w) / (30 * SWARM_S); n++) {
    for (uint32_t i = 0; i < count; i++) {
      world_run(w, 30 * SWARM_S / count);
      swarm_jump(w->swarm, nodes[i], SWARM_S + rn_rng_below(&w->rng, 59 * SWARM_S));
    }
  }
  take_wrong(w, r, swarm_now(w->swarm) - from);
}

/* Kills half of the nodes together, and starts them again 2 s later. */
static void restart(struct world *w, struct report *r, uint32_t samples) {
  memset(&w->wrong, 0, sizeof(w->wrong));
  const uint64_t from = swarm_now(w->swarm);
  for (uint32_t n = 0; n < (w->cfg.nodes > 1000 ? 1 : (samples + 19) / 20); n++) {
    for (uint32_t i = 0; i < w->cfg.nodes; i++)
      if (i % 2 == 1)
        swarm_kill(w->swarm, i);
    world_run(w, 2 * SWARM_S);
    meters_clear(&w->meters, w->swarm);
    for (uint32_t i = 0; i < w->cfg.nodes; i++)
      if (swarm_node(w->swarm, i) == NULL)
        world_start(w, i);
    const uint64_t ns = until_settled(w);
    samples_add(&r->settled, ns);
    const uint64_t rest_ns = ns < BUSY_NS ? BUSY_NS - ns : 0;
    world_run(w, rest_ns);
    r->control = meters_read(&w->meters, w->swarm);
    if (w->cfg.nodes <= 1000) /* there may be another restart */
      world_run(w, 30 * SWARM_S - rest_ns);
  }
  take_wrong(w, r, swarm_now(w->swarm) - from);
}

/* Every 10 s a hundredth of the nodes is killed, and started again 3 s later. */
static void flap(struct world *w, struct report *r, uint32_t samples) {
  uint32_t nodes[SWARM_NODES_MAX];
  const uint32_t count = impair(w, 0.01, nodes);
  const uint64_t from = swarm_now(w->swarm);
  (void)samples;
  memset(&w->wrong, 0, sizeof(w->wrong));
  while (swarm_now(w->swarm) - from < span(w)) {
    for (uint32_t i = 0; i < count; i++)
      swarm_kill(w->swarm, nodes[i]);
    world_run(w, 3 * SWARM_S);
    for (uint32_t i = 0; i < count; i++)
      world_start(w, nodes[i]);
    world_run(w, 7 * SWARM_S);
  }
  samples_add(&r->settled, until_settled(w));
  take_wrong(w, r, swarm_now(w->swarm) - from);
}

static void tags(struct world *w, struct report *r, uint32_t samples) {
  for (uint32_t n = 0; n < samples; n++) {
    const uint32_t member = world_pick(w);
    /* A new value each time, because the same node may be picked again. */
    char value[3] = { (char)('a' + n % 26), (char)('a' + n / 26 % 26), 0 };
    any_phase(w);
    world_subjects(w, &member, 1, true);
    int err = rn_cluster_tag_set(swarm_node(w->swarm, member), (struct rn_bin_str){ "v", 1 },
                                 (struct rn_bin_str){ value, 2 });
    RN_ASSERT(err == RN_OK);
    world_until_known(w, KNOWN_LIMIT);
    report_subjects(r, w);
    world_subjects(w, NULL, 0, false);
    world_run(w, SWARM_S);
  }
}

/* All nodes start together, and know only one seed. */
static void join(struct world *w, struct report *r, uint32_t samples) {
  static const uint32_t seed = 0;
  (void)samples;
  cost_clear(w->cost);
  for (uint32_t i = 0; i < w->cfg.nodes; i++)
    swarm_start(w->swarm, i, &seed, 1);
  const uint64_t cpu_ns = swarm_cpu_now_ns();
  const uint64_t ns = until_settled(w);
  samples_add(&r->settled, ns);
  r->cpu_s = (double)(swarm_cpu_now_ns() - cpu_ns) / 1e9;
  r->seconds = (double)(ns != UINT64_MAX ? ns : SETTLED_LIMIT) / (double)SWARM_S;
  cost_sums(w->cost, swarm_now(w->swarm), &r->cost);
  r->conns = cost_conns(w->cost);
}

const struct scenario scenarios[] = {
  { .name = "steady", .play = steady },
  { .name = "crash", .play = crashes },
  { .name = "crash10", .play = crash_tenth },
  { .name = "tags", .play = tags },
  { .name = "slow", .play = slow },
  { .name = "overload", .play = overload },
  { .name = "one_way", .play = one_way },
  { .name = "jumps", .play = jumps },
  { .name = "restart", .play = restart },
  { .name = "flap", .play = flap },
  { .name = "join", .play = join, .empty = true },
  { .name = "wan", .play = bad_network, .zones = 3 },
  { .name = "loss5", .play = bad_network, .loss = 0.05 },
  { .name = "loss10", .play = bad_network, .loss = 0.1 },
  { .name = "loss20", .play = bad_network, .loss = 0.2 },
};
const uint32_t scenario_count = sizeof(scenarios) / sizeof(scenarios[0]);
