/* tests/sim/harmless/reference.c: the oracle. It uses no code of the product.
 *
 * In the reference queue, callers take turns, no call is preempted, and no slot idles while a call
 * that may use it waits. Such a queue has many valid orders, and a millisecond can decide whether a
 * short call gets its slot before a long one. So this file computes the latest end of each call
 * over all orders, by response-time analysis:
 *
 *   start | events | others' bytes | wait for a slot | own bytes, pauses and work | end
 *
 * Each part depends on the calls and events that overlap the call, and the overlaps depend on the
 * ends. The ends therefore grow in rounds, until none changes. */
#include <math.h>

#include "plan.h"

/* Times that the manual states. */
#define OWED_MS     5000.0  /* a client that owes the rest of a message keeps its slot this long */
#define IDLE_MS     30000.0 /* quic.max_idle_timeout */
#define ANNOUNCE_MS 3000.0  /* a node tells the cluster before it drains */
#define GOSSIP_MS   3000.0  /* a few rounds, in which news reaches all members */
#define SEEDS_MS    10000.0 /* members ping a seed that has gone every tenth round */

/* QUIC (RFC 9002). */
#define PACKET_BYTES       1000.0
#define FIRST_FLIGHT_BYTES 12000.0
#define CALL_BYTES         200.0 /* headers and acknowledgements */
#define HANDSHAKE_BYTES    8000.0
#define HANDSHAKE_RTTS     6.0 /* with the questions for a cluster's directors and workers */
#define ACK_DELAY_MS       25.0
#define PROBE_MS           1000.0 /* the first retransmission, at the latest */

struct bound {
  const struct plan_burst *burst;
  const struct plan_caller *caller;
  uint32_t workers, directors; /* the hosts that it may use, a bit for each */
  double rtt_ms, bytes_per_ms;
  double transfer_ms, run_ms; /* in its slot: for its bytes; for these, pauses and work */
  double outage_ms, wait_ms, traffic_ms;
  double begin_ms, end_ms; /* at the latest */
};

struct reference {
  const struct plan *plan;
  const struct plan_event *events_end;
  struct bound of[PLAN_BURSTS], *end;
  double node_delay_ms, node_bytes_per_ms; /* of the worst link of a node */
};

static bool has(uint32_t hosts, uint32_t host) { return (hosts >> host & 1) != 0; }

static uint32_t hosts_with(const struct plan *p, enum plan_role role) {
  uint32_t hosts = 0;
  for (uint32_t i = 0; i < p->host_count; i++)
    hosts |= (uint32_t)(p->hosts[i].role == role) << i;
  return hosts;
}

static double slots_of(const struct plan *p, uint32_t hosts) {
  double slots = 0;
  for (uint32_t i = 0; i < p->host_count; i++)
    slots += has(hosts, i) ? p->hosts[i].slots : 0;
  return slots;
}

static bool overlaps(const struct bound *b, double from_ms, double until_ms) {
  return b->burst->at_ms <= until_ms && b->end_ms >= from_ms;
}

static bool compete(const struct bound *a, const struct bound *b) {
  return a->burst->takes_slot && b->burst->takes_slot && (a->workers & b->workers) != 0;
}

/* ---- a call alone ---- */

static struct bound alone(const struct reference *r, const struct plan_burst *burst) {
  const struct plan *p = r->plan;
  const struct plan_caller *c = &p->callers[burst->caller];
  const struct plan_host *h = &p->hosts[c->host];
  const bool is_direct = c->server != PLAN_DIRECTORS;
  struct bound b = { .burst = burst,
                     .caller = c,
                     .workers = is_direct ? 1u << c->server : hosts_with(p, ROLE_WORKER),
                     .directors = is_direct ? 0 : hosts_with(p, ROLE_DIRECTOR),
                     .rtt_ms = 1 + 2 * (h->delay_us / 1e3 + (is_direct ? 1 : 3) * r->node_delay_ms),
                     .bytes_per_ms = fmin(h->bytes_per_s / 1e3, r->node_bytes_per_ms),
                     .begin_ms = burst->at_ms,
                     .end_ms = burst->at_ms };
  double slowness = 0;
  for (uint32_t i = 0; i < p->host_count; i++)
    slowness = fmax(slowness, has(b.workers, i) ? p->hosts[i].slowness_pct / 100.0 : 0);
  const double at_once =
      burst->takes_slot ? fmin(burst->count, slots_of(p, b.workers)) : burst->count;
  const double bytes = plan_call_bytes(burst) * at_once;
  const double slow_start_rtts = 2 * log2(1 + bytes / FIRST_FLIGHT_BYTES);
  b.transfer_ms = bytes / b.bytes_per_ms + (2 + slow_start_rtts) * b.rtt_ms;
  b.run_ms = b.transfer_ms + burst->work_ms * slowness + plan_pauses_ms(burst);
  if (c->manner == MANNER_DEAF)
    b.run_ms = burst->deadline_ms + b.rtt_ms;
  return b;
}

/* ---- other calls ---- */

/* The time for all other bytes that may share a link with the call. */
static double traffic_ms(const struct reference *r, const struct bound *b) {
  double ms = HANDSHAKE_BYTES * __builtin_popcount(b->workers | b->directors) / b->bytes_per_ms;
  for (const struct bound *o = r->of; o < r->end; o++) {
    if (overlaps(o, b->burst->at_ms, b->end_ms))
      ms += (o->burst->count - (o == b)) * (plan_call_bytes(o->burst) + CALL_BYTES) /
            (o->caller->host == b->caller->host ? b->bytes_per_ms : r->node_bytes_per_ms);
  }
  return ms;
}

/* Sets ahead[i] to the calls of burst i that may hold a slot while b waits. Another caller has
 * those that run already, and its turns. Turns may nest: a proxy's callers divide the proxy's
 * turn. */
static void count_ahead(const struct reference *r, const struct bound *b, double *ahead) {
  double own = 0;
  for (const struct bound *o = r->of; o < r->end; o++) {
    ahead[o - r->of] =
        compete(b, o) && overlaps(o, b->burst->at_ms, b->begin_ms) ? o->burst->count : 0;
    own += o->caller == b->caller ? ahead[o - r->of] : 0;
  }
  const double most = slots_of(r->plan, b->workers) + own * r->plan->caller_count;
  for (const struct bound *o = r->of; o < r->end; o++)
    ahead[o - r->of] = fmin(ahead[o - r->of], most) - (o == b);
}

/* The longest time for which the calls ahead can fill all slots. Each fills one slot at most. */
static double wait_ms(const struct reference *r, const struct bound *b, double slots) {
  double ahead[PLAN_BURSTS] = { 0 }, ms = INFINITY, before_ms;
  count_ahead(r, b, ahead);
  do {
    before_ms = ms;
    ms = 0;
    for (const struct bound *o = r->of; o < r->end; o++) {
      const double count = ahead[o - r->of],
                   left_ms = o->caller == b->caller ? INFINITY : o->end_ms - b->burst->at_ms;
      const double held_up_ms =
          o->outage_ms + o->traffic_ms + (o->caller->manner == MANNER_KILLED ? OWED_MS : 0);
      const double all_ms = count * o->run_ms + fmin(count, slots) * held_up_ms;
      if (count > 0)
        ms += fmin(all_ms, fmin(count, slots) * fmin(before_ms, left_ms)) / slots;
    }
  } while (ms < before_ms - 0.01);
  return ms;
}

/* ---- events ---- */

static double drain_ms(const struct reference *r, const struct plan_event *e) {
  double ms = 0;
  for (const struct bound *o = r->of; o < r->end; o++) {
    if (!has(o->workers | o->directors, e->target) ||
        !overlaps(o, e->at_ms, e->at_ms + ANNOUNCE_MS))
      continue;
    ms = fmax(ms, o->outage_ms + o->traffic_ms + o->wait_ms + o->run_ms);
    if (o->caller->manner == MANNER_KILLED)
      ms = fmax(ms, 2 * IDLE_MS);
  }
  return ANNOUNCE_MS + ms;
}

/* For how long the event's host may take no new call. Retransmissions double their intervals, so
 * they can double a time without packets. */
static double away_ms(const struct reference *r, const struct plan_event *e) {
  switch (e->kind) {
  case EVENT_REDEPLOY:
  case EVENT_CRASH:
  case EVENT_CONTROL:
  case EVENT_ADD:
    return e->for_ms + GOSSIP_MS;
  case EVENT_RESTART:
    return drain_ms(r, e) + 2.0 * e->for_ms + GOSSIP_MS +
           (r->plan->hosts[e->target].role == ROLE_DIRECTOR ? SEEDS_MS : 0);
  case EVENT_OUTAGE:
    return 2.0 * e->for_ms + PROBE_MS + GOSSIP_MS;
  default:
    return 0;
  }
}

/* Only an outage or a crash matters to a call that has begun. */
static bool meets(const struct reference *r, const struct bound *b, const struct plan_event *e) {
  const double last_ms =
      e->kind == EVENT_OUTAGE || e->kind == EVENT_CRASH ? b->end_ms : b->begin_ms;
  return e->kind != EVENT_KILL && e->kind != EVENT_RELOAD &&
         has(b->workers | b->directors | 1u << b->caller->host, e->target) &&
         (e->kind == EVENT_ADD || e->at_ms <= last_ms) &&
         b->burst->at_ms <= e->at_ms + away_ms(r, e);
}

static uint32_t hosts_away(const struct reference *r, const struct bound *b) {
  uint32_t hosts = 0;
  for (const struct plan_event *e = r->plan->events; e < r->events_end; e++) {
    if (meets(r, b, e))
      hosts |= 1u << e->target;
  }
  return hosts;
}

/* The hosts that can take the call in place of this one, and the host itself. */
static uint32_t peers_of(const struct bound *b, uint32_t host) {
  return has(b->workers, host) ? b->workers : b->directors;
}

/* The delay of a call that meets the event. away: hosts_away. */
static double delay_ms(const struct reference *r, const struct bound *b, const struct plan_event *e,
                       uint32_t away) {
  const double again_ms = e->kind == EVENT_CRASH ? b->run_ms + b->wait_ms : 0;
  if (e->kind == EVENT_ADD)
    return 0;
  if (e->kind == EVENT_OUTAGE || e->kind == EVENT_CONTROL || (peers_of(b, e->target) & ~away) == 0)
    return again_ms + away_ms(r, e);
  return again_ms + b->transfer_ms + (e->kind == EVENT_RESTART ? PROBE_MS : 0);
}

/* ---- rounds ---- */

/* The slots that the call can count on. If all workers go away, it waits until they are back. */
static double sure_slots(const struct reference *r, const struct bound *b, uint32_t away) {
  uint32_t workers = b->workers;
  for (const struct plan_event *e = r->plan->events; e < r->events_end; e++) {
    if (e->kind == EVENT_ADD)
      workers &= ~(1u << e->target);
  }
  return slots_of(r->plan, (b->workers & ~away) != 0 ? b->workers & ~away : workers);
}

/* Returns whether the end has moved. */
static bool grow(const struct reference *r, struct bound *b) {
  const uint32_t away = hosts_away(r, b);
  const double before_ms = b->end_ms;
  double begin_ms = b->burst->at_ms + HANDSHAKE_RTTS * b->rtt_ms + ACK_DELAY_MS;
  b->traffic_ms = traffic_ms(r, b);
  if (b->burst->takes_slot)
    b->wait_ms = fmax(b->wait_ms, wait_ms(r, b, sure_slots(r, b, away)));
  for (const struct plan_event *e = r->plan->events; e < r->events_end; e++) {
    const double ms = meets(r, b, e) ? delay_ms(r, b, e, away) : 0;
    begin_ms += ms;
    if (e->kind == EVENT_OUTAGE)
      b->outage_ms = ms;
  }
  if (b->caller->manner == MANNER_KILLED) /* its calls stay until the idle timeout */
    begin_ms += 2 * IDLE_MS;
  /* Only the neighbour has its deadlines yet. Its calls leave the queue when they expire. */
  const double queued_ms =
      b->burst->deadline_ms != 0 ? fmin(b->wait_ms, b->burst->deadline_ms) : b->wait_ms;
  b->begin_ms = fmax(b->begin_ms, begin_ms + b->traffic_ms + queued_ms + b->transfer_ms);
  b->end_ms = b->begin_ms + b->run_ms - b->transfer_ms;
  return b->end_ms > before_ms + 0.5;
}

/* What the contract allows for a call that meets the event, whatever its deadline. */
static enum plan_verdict verdict_at(const struct bound *b, const struct plan_event *e) {
  const struct plan_burst *burst = b->burst;
  const bool may_repeat = burst->kind == KIND_IDEMPOTENT;
  if (e->kind == EVENT_CRASH) /* clause 3 */
    return may_repeat || burst->at_ms > e->at_ms ? VERDICT_MUST : VERDICT_MAY;
  if (e->kind != EVENT_OUTAGE)
    return VERDICT_MUST;
  if (e->target == b->caller->host) { /* clause 5 */
    const bool may_owe = (double)burst->count * burst->up.count * burst->up.bytes > PACKET_BYTES;
    return may_owe && burst->takes_slot && 2.0 * e->for_ms + PROBE_MS > OWED_MS ? VERDICT_MAY
                                                                                : VERDICT_MUST;
  }
  if (burst->kind == KIND_STREAM || may_repeat)
    return VERDICT_MUST;
  /* Clause 3. A call that a silent node has not acknowledged may fail, if another node answers. */
  const bool has_other = peers_of(b, e->target) != 1u << e->target;
  return has_other && burst->at_ms <= e->at_ms + e->for_ms ? VERDICT_BEGUN : VERDICT_MUST;
}

static void judge(const struct reference *r, const struct bound *b, struct plan_burst *out) {
  out->reference_ms = (uint32_t)ceil(b->end_ms - out->at_ms);
  out->verdict = b->caller->manner == MANNER_HARMLESS ? VERDICT_MUST : VERDICT_MAY;
  for (const struct plan_event *e = r->plan->events; e < r->events_end; e++) {
    const enum plan_verdict verdict = meets(r, b, e) ? verdict_at(b, e) : VERDICT_MUST;
    if (verdict > out->verdict)
      out->verdict = verdict;
    if (verdict == VERDICT_BEGUN)
      out->begun_by_ms = (uint32_t)fmax(0, e->at_ms - b->rtt_ms - ACK_DELAY_MS);
  }
}

void plan_judge(struct plan *p) {
  struct reference r = { .plan = p,
                         .events_end = p->events + p->event_count,
                         .node_bytes_per_ms = INFINITY };
  for (const struct plan_host *h = p->hosts; h->role <= ROLE_WORKER; h++) {
    r.node_delay_ms = fmax(r.node_delay_ms, h->delay_us / 1e3);
    r.node_bytes_per_ms = fmin(r.node_bytes_per_ms, h->bytes_per_s / 1e3);
  }
  for (r.end = r.of; r.end < r.of + p->burst_count; r.end++)
    *r.end = alone(&r, &p->bursts[r.end - r.of]);
  for (bool has_grown = true; has_grown;) {
    has_grown = false;
    for (struct bound *b = r.of; b < r.end; b++)
      has_grown |= grow(&r, b);
  }
  for (const struct bound *b = r.of; b < r.end; b++)
    judge(&r, b, &p->bursts[b - r.of]);
}
