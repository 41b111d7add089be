/* tools/port_test/queues.c: flows spread over the queues, and each queue reports a lone frame,
 * whether its lcore is awake or asleep. */
#include <poll.h>
#include <stdlib.h>

#include "tools/port_test/trial.h"

#define FLOWS_PER_QUEUE 64u
#define FLOWS_AT_ONCE   8u /* a router may have little room for packets that it sends back */
#define LONE_NS         (500 * RN_NS_PER_MS) /* a lone frame that takes longer is missing */
#define LATE_NS         (100 * RN_NS_PER_MS) /* for the median */
#define PUSHES          32u /* further frames that may bring out one that is held back */
#define AWAKE_ROUNDS    8u
#define ASLEEP_ROUNDS   12u
#define FAULTS_MAX      2u /* a single fault may be a frame that the network has lost or delayed */

/* ---- flows ---- */

struct spread {
  uint32_t counts[RN_TOPO_LCORES_MAX];
  uint32_t sent, arrived;
  uint32_t unforeseen; /* arrived at another queue than the card's key and table say */
};

static void count_flow(struct rn_trial *t, const struct rn_ask *ask, const struct rn_sighting *s,
                       struct spread *out) {
  const struct rn_path received = { .local = s->path.remote, .remote = s->path.local };
  if (s->fate == RN_PROBE_MISSING)
    return;
  out->arrived++;
  out->counts[s->queue]++;
  out->unforeseen +=
      t->port->rss.entries != 0 && rn_rss_queue(&t->port->rss, &received) != s->queue;
  t->queues[s->queue].ask = *ask;
}

static struct spread send_flows(struct rn_trial *t, const struct rn_side *side) {
  const struct rn_sighting *all[FLOWS_PER_QUEUE * RN_TOPO_LCORES_MAX];
  struct spread spread = { .sent = FLOWS_PER_QUEUE * t->port->queues };
  struct rn_ask ask = { .side = side, .way = side->udp };
  for (ask.flow = 0; ask.flow < spread.sent; ask.flow++) {
    const struct rn_sighting *last = all[ask.flow] = rn_trial_send(t, &ask);
    struct rn_wait w = rn_wait_for(ask.flow + 1u == spread.sent ? LONE_NS : LONE_NS / 10);
    while ((ask.flow + 1u) % FLOWS_AT_ONCE == 0 && last->fate == RN_PROBE_MISSING &&
           rn_trial_waits(t, &w))
      continue;
  }
  rn_trial_turns(t);
  for (ask.flow = 0; ask.flow < spread.sent; ask.flow++)
    count_flow(t, &ask, all[ask.flow], &spread);
  return spread;
}

/* False, with the verdict set. By chance, a queue gets less than a quarter of its share less than
 * once in ten million tests. */
static bool judge_spread(const struct rn_trial *t, const struct spread *s, uint8_t family,
                         struct rn_result *r) {
  const uint16_t queues = t->port->queues;
  bool is_even = true;
  rn_result_more(r, "%s%u IPv%u flows came to the queues as", r->found[0] != '\0' ? "; " : "",
                 s->sent, family);
  for (uint16_t i = 0; i < queues; i++) {
    rn_result_more(r, " %u", s->counts[i]);
    is_even = is_even && s->counts[i] * queues * 4 >= s->arrived;
  }
  if (s->arrived * 4 < s->sent * 3) {
    rn_result_more(r, ": %u were lost", s->sent - s->arrived);
    rn_result_wanted(r, "--peer, if the neighbour limits what it sends back; else lcores.count: 1");
  } else if (!is_even) {
    rn_result_more(r, ": the card does not spread by UDP ports");
    rn_result_wanted(r, "lcores.count: 1, unless the clients have many addresses; or %s",
                     rn_trial_other_driver(t));
  } else if (s->unforeseen > 0) {
    rn_result_more(r, ": %u not where the card's own key and table put them", s->unforeseen);
    rn_result_wanted(r, "for a director, which relies on these, lcores.count: 1");
  } else {
    return true;
  }
  r->outcome = RN_FAILED;
  return false;
}

void rn_test_flows(struct rn_trial *t, struct rn_result *r) {
  if (t->port->queues == 1) {
    rn_result_set(r, RN_NOT_NEEDED, "the node has one lcore");
    return;
  }
  if (rn_trial_best_ask(t).way == RN_WAY_ECHO) {
    rn_result_set(r, RN_NOT_TRIED,
                  "cards spread flows by UDP ports, and the neighbour only answers ping");
    rn_result_wanted(r, "--peer with a second port, or --to with a router");
    return;
  }
  for (const struct rn_side *side = t->sides; side < t->sides + 2; side++) {
    if (side->udp == RN_WAY_NONE)
      continue;
    const struct spread spread = send_flows(t, side);
    if (!judge_spread(t, &spread, side->ours.family, r))
      return;
  }
  r->outcome = RN_PASSED;
}

/* ---- lone frames ---- */

/* What became of the lone frames for one queue. */
enum lone { SEEN, HELD, HELD_AFTER_SLEEP, NOT_WOKEN, LOST, LONE_COUNT };

struct tally {
  uint32_t counts[LONE_COUNT];
  uint64_t took_ns[ASLEEP_ROUNDS]; /* of those that were seen */
  enum lone last_fault;
};

/* False: there are enough faults for a verdict. */
static bool tally_add(struct tally *y, enum lone what, uint64_t took_ns) {
  if (what == SEEN)
    y->took_ns[y->counts[SEEN]] = took_ns;
  else
    y->last_fault = what;
  return ++y->counts[what] < FAULTS_MAX || what == SEEN;
}

static int by_time(const void *a, const void *b) {
  const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
  return (x > y) - (x < y);
}

static bool can_sleep(const struct rn_trial *t, uint16_t queue) {
  return t->cfg->lcores.idle != RN_CONFIG_IDLE_SPIN && rn_link_fd(t->queues[queue].link) >= 0;
}

static void fall_asleep(struct rn_trial *t, uint16_t queue) {
  const uint64_t until_ns = rn_sys_now_ns() + LONE_NS;
  struct rn_trial_queue *q = &t->queues[queue];
  while (can_sleep(t, queue) && !q->is_asleep && rn_sys_now_ns() < until_ns) {
    q->is_asleep = rn_link_sleep(q->link);
    if (!q->is_asleep)
      rn_trial_turn(t, queue);
  }
}

static void wake_up(struct rn_trial *t, uint16_t queue) {
  if (t->queues[queue].is_asleep)
    rn_link_awake(t->queues[queue].link);
  t->queues[queue].is_asleep = false;
}

/* A sleep that a timer ends. */
static void nap(struct rn_trial *t, uint16_t queue) {
  fall_asleep(t, queue);
  wake_up(t, queue);
}

static void for_others(struct rn_trial *t, uint16_t queue,
                       void (*act)(struct rn_trial *t, uint16_t queue)) {
  for (uint16_t i = 0; i < t->port->queues; i++) {
    if (i != queue)
      act(t, i);
  }
}

static bool comes_within(struct rn_trial *t, const struct rn_sighting *s, uint64_t ns) {
  struct rn_wait w = rn_wait_for(ns);
  while (s->fate == RN_PROBE_MISSING && rn_trial_waits(t, &w))
    continue;
  return s->fate != RN_PROBE_MISSING;
}

static bool awake_round(struct rn_trial *t, uint16_t queue, const struct rn_ask *ask,
                        uint32_t round, struct tally *y) {
  /* Some drivers leave the card in another state once their interrupt has been on. */
  const bool after_sleep = round >= AWAKE_ROUNDS / 2 && can_sleep(t, queue);
  if (after_sleep)
    nap(t, queue);
  const struct rn_sighting *s = rn_trial_send(t, ask);
  if (comes_within(t, s, LONE_NS))
    return tally_add(y, SEEN, s->took_ns);
  for (uint32_t i = 0; i < PUSHES && !comes_within(t, s, RN_NS_PER_MS); i++)
    (void)rn_trial_send(t, ask);
  if (after_sleep && s->fate == RN_PROBE_MISSING)
    nap(t, queue);
  const bool was_held = comes_within(t, s, LONE_NS / 10);
  return tally_add(y, !was_held ? LOST : after_sleep ? HELD_AFTER_SLEEP : HELD, 0);
}

/* Sleeps as an lcore does, until s has come. Other frames may wake it first. */
static enum lone sleep_for(struct rn_trial *t, uint16_t queue, const struct rn_sighting *s) {
  struct pollfd fd = { .fd = rn_link_fd(t->queues[queue].link), .events = POLLIN };
  const struct timespec most = { .tv_nsec = (long)LONE_NS };
  bool woken = true;
  while (woken && s->fate == RN_PROBE_MISSING && rn_sys_now_ns() - s->sent_ns < 2 * LONE_NS) {
    woken = ppoll(&fd, 1, &most, NULL) > 0;
    wake_up(t, queue);
    rn_trial_turn(t, queue);
    if (woken && s->fate == RN_PROBE_MISSING)
      fall_asleep(t, queue);
  }
  wake_up(t, queue);
  return s->fate == RN_PROBE_MISSING ? LOST : woken ? SEEN : NOT_WOKEN;
}

/* The rounds take turns in these situations, each of which has cost some driver a wake. */
enum situation { OTHERS_AWAKE, OTHERS_WAKE_UP, OTHERS_ASLEEP, AFTER_FRAME, SITUATIONS };

static bool asleep_round(struct rn_trial *t, uint16_t queue, const struct rn_ask *ask,
                         uint32_t round, struct tally *y) {
  const enum situation situation = round % SITUATIONS;
  if (situation == AFTER_FRAME) {
    nap(t, queue);
    (void)comes_within(t, rn_trial_send(t, ask), LONE_NS);
  }
  fall_asleep(t, queue);
  if (situation == OTHERS_WAKE_UP || situation == OTHERS_ASLEEP)
    for_others(t, queue, situation == OTHERS_WAKE_UP ? nap : fall_asleep);
  const struct rn_sighting *s = rn_trial_send(t, ask);
  const enum lone what = sleep_for(t, queue, s);
  for_others(t, queue, wake_up);
  rn_trial_turns(t);
  return tally_add(y, what, s->took_ns);
}

static bool arrives_at(struct rn_trial *t, const struct rn_ask *ask, uint16_t queue) {
  const struct rn_sighting *s = rn_trial_repeat(t, ask, RN_TRIAL_ANSWER_NS);
  return s != NULL && s->queue == queue;
}

/* Finds a probe that arrives at this queue. The next queue sends it, if the port sends it. */
static bool reach_queue(struct rn_trial *t, uint16_t queue, struct rn_ask *out) {
  *out = t->queues[queue].ask.way != RN_WAY_NONE ? t->queues[queue].ask : rn_trial_best_ask(t);
  if (rn_report_outcome(&t->report, "send") == RN_PASSED)
    out->queue = (uint16_t)((queue + 1) % t->port->queues);
  return t->queues[queue].ask.way != RN_WAY_NONE || arrives_at(t, out, queue) ||
         (out->way == RN_WAY_ECHO && rn_trial_steer(t, out->side->ours.family, queue) &&
          arrives_at(t, out, queue));
}

static void say_fault(const struct rn_trial *t, uint16_t queue, enum lone fault,
                      struct rn_result *r) {
  static const char *const texts[] = {
    [SEEN] = "takes over 100 ms to report a lone frame",
    [HELD] = "holds a lone frame back until more frames come",
    [HELD_AFTER_SLEEP] = "holds a lone frame back once its lcore has slept",
    [NOT_WOKEN] = "does not wake its lcore for a lone frame",
    [LOST] = "loses lone frames",
  };
  rn_result_set(r, RN_FAILED, "queue %u %s", queue, texts[fault]);
  rn_result_wanted(r, "%s%s",
                   can_sleep(t, queue) ? "lcores.idle: spin, which needs no interrupts; else " : "",
                   rn_trial_other_driver(t));
}

static void test_lone_frames(struct rn_trial *t, struct rn_result *r, uint32_t rounds,
                             bool (*round)(struct rn_trial *t, uint16_t queue,
                                           const struct rn_ask *ask, uint32_t round,
                                           struct tally *y)) {
  uint64_t slowest_ns = 0;
  uint16_t reached = 0;
  for (uint16_t queue = 0; queue < t->port->queues; queue++) {
    struct tally y = { 0 };
    struct rn_ask ask;
    bool goes_on = true;
    if (!reach_queue(t, queue, &ask))
      continue;
    for (uint32_t i = 0; i < rounds && goes_on; i++)
      goes_on = round(t, queue, &ask, i, &y);
    qsort(y.took_ns, y.counts[SEEN], sizeof(y.took_ns[0]), by_time);
    const uint64_t median_ns = y.took_ns[y.counts[SEEN] / 2];
    if (!goes_on || median_ns > LATE_NS) {
      say_fault(t, queue, goes_on ? SEEN : y.last_fault, r);
      return;
    }
    slowest_ns = median_ns > slowest_ns ? median_ns : slowest_ns;
    reached++;
  }
  const bool all = reached == t->port->queues;
  rn_result_set(r, all ? RN_PASSED : RN_NOT_TRIED, "a lone frame is seen on %u of %u queue(s)",
                reached, t->port->queues);
  if (reached > 0)
    rn_result_more(r, ", on the slowest after %u us", (unsigned int)(slowest_ns / 1000));
  if (!all)
    rn_result_more(r, "; no frame could be sent to the others");
  if (!all && rn_trial_best_ask(t).way == RN_WAY_ECHO)
    rn_result_wanted(r, "--peer with a second port, or --to with a router");
}

void rn_test_awake(struct rn_trial *t, struct rn_result *r) {
  test_lone_frames(t, r, AWAKE_ROUNDS, awake_round);
}

void rn_test_asleep(struct rn_trial *t, struct rn_result *r) {
  if (t->cfg->lcores.idle == RN_CONFIG_IDLE_SPIN)
    rn_result_set(r, RN_NOT_NEEDED, "with lcores.idle: spin, lcores never sleep");
  else if (!can_sleep(t, 0))
    rn_result_set(r, RN_NOT_NEEDED, "lcores poll this port, and wait for no interrupt");
  else if (rn_report_outcome(&t->report, "awake") == RN_FAILED)
    rn_result_set(r, RN_NOT_TRIED, "even an lcore that is awake does not see a lone frame");
  else
    test_lone_frames(t, r, ASLEEP_ROUNDS, asleep_round);
}
