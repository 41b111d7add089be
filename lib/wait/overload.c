/* lib/wait/overload.c */
#include "wait/overload.h"

#define CALM_NS UINT64_C(1000000000) /* overload is over after this long without a refusal */
/* This many callers show their patience. They came at different times, and each began to run after
 * the previous had given up. So a client that cancels some or all of a batch shows nothing. */
#define GAVE_UP_SURE 4u

static uint64_t larger(uint64_t a, uint64_t b) { return a > b ? a : b; }
static uint64_t smaller(uint64_t a, uint64_t b) { return a < b ? a : b; }

uint64_t rn_overload_budget_ns(const struct rn_overload *o, const struct rn_queue_entry *w) {
  const uint64_t own_ns =
      w->deadline_ns == 0 ? UINT64_MAX : larger(w->deadline_ns, w->since_ns) - w->since_ns;
  const bool is_known = w->is_silent && o->gave_up >= GAVE_UP_SURE &&
                        w->since_ns < larger(o->until_ns, o->gave_up_ns + o->patience_ns);
  return is_known ? smaller(own_ns, o->patience_ns) : own_ns;
}

static void go_on_refusing(struct rn_overload *o, uint64_t now_ns) {
  o->until_ns = now_ns + larger(CALM_NS, o->missed_ns);
}

static void learn_patience(struct rn_overload *o, uint64_t age_ns, uint64_t placed_ns,
                           uint64_t now_ns) {
  const bool is_alike =
      larger(age_ns, o->patience_ns) - smaller(age_ns, o->patience_ns) <= age_ns / 8;
  const bool is_sure = o->gave_up >= GAVE_UP_SURE && now_ns < o->until_ns;
  o->doubt -= is_alike;
  if (placed_ns == now_ns || placed_ns < o->gave_up_ns || now_ns < o->gave_up_ns + age_ns / 8 ||
      (!is_alike && is_sure))
    return;
  if (!is_alike || (o->doubt > 0 && !is_sure) ||
      now_ns > larger(o->until_ns, o->gave_up_ns + 2 * age_ns)) {
    o->doubt = 0;
    o->gave_up = 0;
    o->patience_ns = age_ns;
  }
  o->gave_up += o->gave_up < GAVE_UP_SURE;
  o->gave_up_ns = now_ns;
}

bool rn_overload_given_up(struct rn_overload *o, const struct rn_queue_entry *w, uint64_t placed_ns,
                          uint64_t now_ns) {
  const uint64_t age_ns = now_ns - w->since_ns, ran_ns = now_ns - placed_ns;
  if (w->is_silent)
    learn_patience(o, age_ns, placed_ns, now_ns);
  /* The caller's timer began a little before ours. */
  const uint64_t budget_ns = rn_overload_budget_ns(o, w);
  if (age_ns < budget_ns - budget_ns / 8)
    return false;
  if (age_ns - ran_ns < budget_ns / 16) /* it is not the queue that made it late */
    return true;
  if (ran_ns > o->job_ns) /* it would have taken longer still */
    rn_overload_answered(o, ran_ns + ran_ns / 2);
  o->missed_ns = now_ns < o->until_ns ? larger(o->missed_ns, budget_ns) : budget_ns;
  go_on_refusing(o, now_ns);
  return true;
}

void rn_overload_served(struct rn_overload *o, const struct rn_queue *q,
                        const struct rn_queue_entry *w, uint64_t now_ns) {
  if (o->served_ns >= w->since_ns)
    o->gap_ns = (31 * o->gap_ns + now_ns - o->served_ns) / 32;
  o->served_ns = q->count > 0 ? now_ns : 0;
  o->waited_ns = now_ns - w->since_ns;
}

static bool are_alike(const struct rn_overload *o) { return o->job_spread_ns < o->job_ns / 4; }

/* How long w may wait; UINT64_MAX: until its deadline. The rest of its time is for a job on the
 * long side, and for the way back. If jobs differ much, w may be a short one, and gets at least
 * a quarter of its time. */
static uint64_t allowed_ns(const struct rn_overload *o, const struct rn_queue_entry *w,
                           uint64_t now_ns) {
  if (now_ns >= o->until_ns)
    return UINT64_MAX;
  const uint64_t budget_ns = rn_overload_budget_ns(o, w);
  if (budget_ns / 2 > o->missed_ns)
    return UINT64_MAX;

  const uint64_t needs_ns = o->job_ns + 6 * o->job_spread_ns + budget_ns / 16;
  return budget_ns -
         smaller(needs_ns, are_alike(o) ? budget_ns - budget_ns / 16 : budget_ns - budget_ns / 4);
}

bool rn_overload_refuses_new(struct rn_overload *o, const struct rn_queue *q,
                             const struct rn_queue_entry *w, uint64_t now_ns) {
  const uint64_t most_ns = allowed_ns(o, w, now_ns);
  /* A pause of the service spoils the forecast, so real waits have to confirm it. */
  if (most_ns == UINT64_MAX || q->count < 2 || o->waited_ns < most_ns / 2 || o->gap_ns == 0 ||
      rn_queue_ahead(q, w->client) <= most_ns / o->gap_ns)
    return false;
  go_on_refusing(o, now_ns);
  return true;
}

bool rn_overload_refuses_old(struct rn_overload *o, const struct rn_queue_entry *w,
                             uint64_t now_ns) {
  const uint64_t age_ns = now_ns - w->since_ns;
  if (w->is_silent && age_ns > o->patience_ns + o->patience_ns / 4) /* it has more patience */
    o->gave_up = 0;
  if (age_ns <= allowed_ns(o, w, now_ns))
    return false;
  /* The last call may try its luck, if it has any: perhaps no other call needs the place. */
  if (w->queue->count < 2 && (!are_alike(o) || age_ns + o->job_ns < rn_overload_budget_ns(o, w)))
    return false;
  go_on_refusing(o, now_ns);
  return true;
}
