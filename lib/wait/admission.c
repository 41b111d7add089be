/* lib/wait/admission.c: the queues of a worker, and the claims in them. */
#include "wait/admission_priv.h"

#include "util/err.h"
#include "util/minmax.h"
#include "util/require.h"

#define FED_AT_ONCE 128u
#define QUICK_NS    UINT64_C(1000000)
/* The last sixteenth of the open calls is for clients with few streams. */
#define RESERVE_SHIFT 4

/* A backlog is for jobs of less than this many round trips. Longer ones lose 3 % without it. */
#define BACKLOG_TRIPS 32u
#define TRIP_MORE_NS  UINT64_C(250000)   /* a round trip takes this much more, for waking up */
#define BACKLOG_NS    UINT64_C(20000000) /* it may stand still for this long, and two jobs */
#define TICKETS_MOST  4U /* of one connection and method, so that it cannot fill their table */
#define GUEST_NS      UINT64_C(1000000000) /* then its dispatcher may have found another worker */

static void on_look(struct rn_timer *t) {
  RN_LIST_ENTRY(t, struct rn_admission, look)->slots.is_due = true;
}

static bool is_held(struct rn_queue_entry *w);
static void on_refuse(struct rn_queue_entry *w, enum rn_verdict why);

void rn_admission_init(struct rn_admission *a, const struct rn_admission_params *p) {
  a->p = *p;
  a->queues.wheel = p->wheel;
  a->queues.index.salt = admission_now(a);
  a->queues.share = p->waiting;
  a->queues.is_held = is_held;
  a->queues.refuse = on_refuse;
  rn_timer_init(&a->look, on_look);
  rn_list_init(&a->hungry);
  rn_list_init(&a->ticketed);
  rn_slots_init(&a->slots, &p->slots);
  a->queues.accounts = a->slots.accounts;
}

void rn_wait_method_init(struct rn_wait_method *m, struct rn_admission *a) {
  *m = (struct rn_wait_method){
    .admission = a, .version = a->version, .only = RN_THREADS, .pool = RN_SLOTS_NONE
  };
  rn_queue_init(&m->queue, &a->queues);
  rn_list_init(&m->waiting_claims);
  rn_list_init(&m->granted);
  rn_list_init(&m->hungry);
}

/* ---- leaving ---- */

/* e has left its method's queue. */
static void waits_no_more(struct rn_admission *a, struct rn_entry *e) {
  struct rn_wait_method *m = e->method;
  rn_wheel_cancel(a->p.wheel, &e->timer);
  rn_list_remove(&e->node);
  m->claims -= e->is_claim;
  a->stats.waiting -= !e->is_claim;
  if (m->queue.count == 0)
    rn_list_remove(&m->hungry);
}

static uint64_t *lapsed_ns(struct rn_admission *a, const struct rn_entry *e) {
  return &a->lapsed_ns[e->w.client % RN_CLAIMANTS];
}

static __attribute__((noinline)) void withdraw(struct rn_admission *a, struct rn_entry *e) {
  if (e->state == RN_ENTRY_WAITING) {
    rn_queue_leave(&e->w);
    waits_no_more(a, e);
  } else if (e->state == RN_ENTRY_GRANTED) {
    rn_wheel_cancel(a->p.wheel, &e->timer);
    rn_list_remove(&e->node);
    e->method->promised -= e->room;
    const uint64_t held_ns = e->has_thread ? admission_now(a) - e->placed_ns : 0;
    if (ticket_close(a, e) && held_ns > BACKLOG_NS + rn_least(4 * e->w.rtt_ns, RN_GRANT_NS / 4))
      *lapsed_ns(a, e) = admission_now(a);
    rn_queue_settle(&e->method->queue, &e->w, held_ns, 0);
  }
  a->slots.is_due |= e->state != RN_ENTRY_NEW;
}

void rn_admission_leave(struct rn_admission *a, struct rn_entry *e) {
  if (e->state != RN_ENTRY_PLACED)
    withdraw(a, e);
  if (e->has_thread)
    admission_give(a, e);
  e->state = RN_ENTRY_NEW;
}

/* A dispatcher's call goes back instead of being refused: another worker may have time for it. */
static enum rn_verdict refusal(struct rn_admission *a, const struct rn_entry *e,
                               enum rn_verdict why) {
  if (e->no_queue)
    why = RN_TURNED_BACK;
  a->stats.turned_back += why == RN_TURNED_BACK;
  a->stats.shed += why == RN_SHED;
  a->stats.expired += why == RN_EXPIRED;
  a->stats.full += why == RN_QUEUE_FULL;
  return why;
}

static void send_away(struct rn_admission *a, struct rn_entry *e, enum rn_verdict why) {
  rn_admission_leave(a, e);
  a->p.ops->end(a->p.ctx, e, why);
}

static void on_refuse(struct rn_queue_entry *w, enum rn_verdict why) {
  struct rn_entry *e = RN_LIST_ENTRY(w, struct rn_entry, w);
  struct rn_admission *a = e->method->admission;
  if (why == RN_SHED)
    rn_overload_lost(overload_of(a, e->method), w, admission_now(a));
  send_away(a, e, e->is_claim ? why : refusal(a, e, why));
}

static struct rn_limit_sample sample_of(const struct rn_entry *e) {
  return (struct rn_limit_sample){ e->among, e->placed_ns, e->method->job_ns,
                                   e->method->admission->slots.p.lcores == 1 };
}

static void learn_batches(const struct rn_entry *e, uint64_t now_ns) {
  struct rn_wait_method *m = e->method;
  const uint64_t took_ns = now_ns - e->placed_ns;
  if (took_ns > RN_BATCH_SLOW_NS)
    rn_batch_slow(&m->batch, &m->pace, took_ns);
  else if (rn_batch_answered(&m->batch))
    rn_batch_end_block(&m->batch, m->threads.count, now_ns);
  rn_pace_measure(&m->pace, took_ns, e->at_thread);
}

void rn_admission_answered(struct rn_admission *a, const struct rn_entry *e) {
  struct rn_wait_method *m = e->method;
  if (e->at_thread > 0)
    learn_batches(e, admission_now(a));
  /* Of the quick calls that end in one turn, the first stands for all. */
  if (m->freed_ns == admission_now(a) && m->freed_ns - e->placed_ns < QUICK_NS &&
      m->limit.most == 0)
    return;
  m->freed_ns = admission_now(a);
  a->threads[e->thread].trial_ns = 0;
  if (m->limit.most != 0) {
    m->limit.elsewhere = rn_slots_marked(&a->slots, m->name_hash, e->placed_ns);
    if (rn_limit_has_passed(&m->limit, e->placed_ns, m->freed_ns))
      return;
  }
  rn_overload_answered(overload_of(a, m));
  const uint64_t took_ns = m->freed_ns - e->placed_ns;
  m->job_ns = m->job_ns != 0 ? (15 * m->job_ns + took_ns) / 16 : took_ns;
  rn_limit_answered(&m->limit, sample_of(e), m->freed_ns);
}

void rn_admission_failed(struct rn_admission *a, const struct rn_entry *e) {
  if (admission_now(a) - e->placed_ns > RN_BATCH_SLOW_NS)
    rn_batch_slow(&e->method->batch, &e->method->pace, admission_now(a) - e->placed_ns);
}

void rn_admission_given_up(struct rn_admission *a, const struct rn_entry *e) {
  const uint64_t now_ns = admission_now(a);
  const bool ran = e->state == RN_ENTRY_PLACED;
  struct rn_wait_method *m = e->method;
  if (e->is_claim)
    return;
  const bool missed =
      rn_overload_given_up(overload_of(a, m), &e->w, ran ? e->placed_ns : now_ns, now_ns);
  a->stats.expired += missed && !ran;
  if (ran)
    rn_admission_failed(a, e);
  /* A hidden queue of short jobs moves, and its calls are mute. Subscriptions and long polls differ
   * in that. */
  const bool is_still = m->freed_ns < e->w.since_ns && m->job_ns < (now_ns - e->w.since_ns) / 2;
  m->limit.elsewhere = rn_slots_marked(&a->slots, m->name_hash, e->w.since_ns);
  if (!a->is_adaptive || m->declared.count != 0 || e->has_spoken ||
      ((m->limit.most | m->limit.misses | m->limit.elsewhere) == 0 && is_still))
    return;
  /* Silent callers that have waited at a dispatcher give up at any age here. */
  if (!ran || !(missed || (e->w.is_silent && now_ns - e->placed_ns > m->limit.base_ns)))
    return;
  m->limits_silent = e->w.is_silent || (m->limits_silent && m->limit.most != 0);
  rn_limit_missed(&m->limit, sample_of(e), now_ns - e->w.since_ns, now_ns);
}

/* ---- the backlog ---- */

/* Until then the method's calls end as often as its job time promises. Later, a long job is in the
 * way, and the backlog is better off elsewhere. */
static uint64_t moves_until_ns(const struct rn_wait_method *m) {
  return rn_most(m->freed_ns, m->placed_ns) + BACKLOG_NS + 2 * m->job_ns;
}

/* How many calls of e's dispatcher may wait here: what the method finishes in two round trips. */
static uint32_t backlog_most(const struct rn_admission *a, const struct rn_entry *e) {
  struct rn_wait_method *m = e->method;
  const uint64_t trip_ns = a->p.ops->rtt_ns(a->p.ctx, e) + TRIP_MORE_NS;
  const uint64_t job_ns = m->upload_ns + m->job_ns + 1;
  const uint64_t least_ns = a->p.ops->least_rtt_ns(a->p.ctx, e) + TRIP_MORE_NS;
  if (m->freed_ns == 0 || m->limit.most != 0 || job_ns > BACKLOG_TRIPS * least_ns ||
      admission_now(a) >= moves_until_ns(m))
    return 0;
  const uint64_t most = (2 * trip_ns * admission_size(a, m).slots + job_ns - 1) / job_ns;
  return most < UINT32_MAX ? (uint32_t)most : UINT32_MAX;
}

/* When a dispatcher's call that waits here goes back. The lcore that has invited it may have seen
 * quick jobs while this one has seen none. */
static uint64_t turned_back_ns(const struct rn_admission *a, const struct rn_entry *e) {
  const uint64_t now_ns = admission_now(a), usual_ns = moves_until_ns(e->method);
  if (e->is_guest)
    return now_ns + GUEST_NS;
  if (e->is_for_backlog && now_ns >= usual_ns)
    return now_ns + BACKLOG_NS + (e->w.rtt_ns + TRIP_MORE_NS) * 2 * BACKLOG_TRIPS;
  return usual_ns;
}

static uint32_t backlog_of(const struct rn_wait_method *m) { return m->queue.count - m->claims; }

static void on_timer(struct rn_timer *t) {
  struct rn_entry *e = RN_LIST_ENTRY(t, struct rn_entry, timer);
  struct rn_admission *a = e->method->admission;
  const uint64_t now_ns = admission_now(a);
  if (!e->is_claim && !e->is_guest && now_ns < moves_until_ns(e->method) &&
      rn_bitset_meets(&e->method->threads, &a->open)) {
    rn_wheel_set(a->p.wheel, t, moves_until_ns(e->method));
  } else if (!e->is_claim) {
    send_away(a, e, refusal(a, e, RN_TURNED_BACK));
  } else if (e->state == RN_ENTRY_WAITING) { /* a job on another lcore may have cost less */
    rn_queue_settle(&e->method->queue, &e->w, 0, 0);
    a->slots.is_due = true;
    rn_wheel_set(a->p.wheel, t, now_ns + RN_QUEUE_LOOK_NS);
    if (e->method->queue.clock->served_ns > e->w.since_ns)
      a->p.ops->grant(a->p.ctx, e);
  } else if (!rn_wheel_excuse(a->p.wheel, t, RN_GRANT_NS)) {
    a->stats.unused++;
    *lapsed_ns(a, e) = admission_now(a);
    send_away(a, e, RN_SHED);
  }
}

/* ---- arriving ---- */

static bool join(struct rn_admission *a, struct rn_entry *e) {
  struct rn_wait_method *m = e->method;
  if (!rn_queue_make_room(&m->queue, &e->w))
    return false;
  (void)admission_threads(a, m);
  e->w.rtt_ns = a->p.ops->rtt_ns(a->p.ctx, e);
  /* After a grant, the next claim of its dispatcher is on its way. */
  if (m->queue.count == 0 &&
      (m->pool == RN_SLOTS_NONE || !rn_slots_is_wanted(&a->slots, m->pool)) &&
      admission_now(a) > m->queue.clock->served_ns + 4 * (e->w.rtt_ns + TRIP_MORE_NS)) {
    rn_overload_forget(overload_of(a, m), admission_now(a));
    m->queue.clock->began_ns = admission_now(a);
  }
  e->state = RN_ENTRY_WAITING;
  rn_timer_init(&e->timer, on_timer);
  rn_list_init(&e->node);
  rn_queue_join(&m->queue, &e->w, e->placed_ns != 0);
  if (rn_list_empty(&m->hungry))
    rn_list_push_back(&a->hungry, &m->hungry);
  a->slots.is_due = true;
  return true;
}

enum rn_verdict rn_admission_claim(struct rn_admission *a, struct rn_entry *e, uint64_t opened_ns) {
  const uint64_t now_ns = admission_now(a);
  e->opened_ns = opened_ns;
  e->is_claim = true;
  e->w = (struct rn_queue_entry){ .since_ns = now_ns,
                                  .client = e->w.client,
                                  .origin = origin_of(a, e) };
  if (!join(a, e))
    return RN_QUEUE_FULL;
  rn_list_push_back(&e->method->waiting_claims, &e->node);
  rn_wheel_set(a->p.wheel, &e->timer, now_ns + RN_QUEUE_LOOK_NS / 2);
  e->method->claims++;
  a->stats.claims++;
  return RN_WAITS;
}

static bool is_held(struct rn_queue_entry *w) {
  struct rn_entry *e = RN_LIST_ENTRY(w, struct rn_entry, w);
  const struct rn_admission *a = e->method->admission;
  if (!e->is_claim && a->p.ops->is_stalled != NULL && a->p.ops->is_stalled(a->p.ctx, e))
    return true;
  if (admission_has_only_leavers(a, e->method)) {
    const struct rn_bitset admitting = a->p.ops->last_resorts(a->p.ctx, e);
    if (!rn_bitset_meets(&admitting, &a->open))
      return true;
  }
  if (!e->is_stream) /* a stream stays open for as long as its client likes */
    return false;
  const struct method_size s = admission_size(a, e->method);
  return s.open_left > 0 && s.open_left <= s.open_most >> RESERVE_SHIFT &&
         a->p.ops->has_many(a->p.ctx, e, s.open_left);
}

/* The client's grant after `skipped` older ones; NULL: it has no more. */
static struct rn_entry *grant_of(const struct rn_wait_method *m, uint32_t client,
                                 uint32_t skipped) {
  for (struct rn_list *n = m->granted.next; n != &m->granted; n = n->next) {
    struct rn_entry *claim = RN_LIST_ENTRY(n, struct rn_entry, node);
    if (claim->w.client == client && skipped-- == 0)
      return claim;
  }
  return NULL;
}

/* Ends the claim. e takes its slot over, unless it has none, or its thread has left. */
static void use_grant(struct rn_admission *a, struct rn_entry *e, struct rn_entry *claim) {
  if (ticket_close(a, claim) && claim->has_thread && e->method->threads.count != 0 &&
      rn_bitset_has(admission_threads(a, e->method), claim->thread)) {
    e->thread = claim->thread;
    e->has_slot = claim->has_slot;
    e->group = claim->group;
    e->among = claim->among;
    e->has_thread = true;
    claim->has_thread = false;
    rn_queue_settle(&e->method->queue, &claim->w, admission_now(a) - claim->placed_ns, 0);
  }
  *lapsed_ns(a, e) = 0;
  claim->placed_ns = admission_now(a);
  send_away(a, claim, RN_PLACED);
}

static enum rn_verdict placed(const struct rn_admission *a, struct rn_entry *e) {
  if (e->state == RN_ENTRY_NEW) /* it has not waited */
    e->w.paid_us = 0;
  e->state = RN_ENTRY_PLACED;
  e->placed_ns = e->method->placed_ns = admission_now(a);
  return RN_PLACED;
}

static __attribute__((noinline)) enum rn_verdict arrive(struct rn_admission *a,
                                                        struct rn_entry *e) {
  struct rn_wait_method *m = e->method;
  struct rn_entry *claim = e->ticket == 0 ? grant_of(m, e->w.client, 0) : NULL;
  e->w.origin = claim != NULL ? claim->w.origin : origin_of(a, e);
  if (claim != NULL)
    use_grant(a, e, claim);
  const bool is_invited = claim != NULL || (e->ticket != 0 && ticket_redeem(a, e));
  e->ticket = 0;
  /* A grant allows several calls, which the dispatcher's next claim may have overtaken. */
  const struct rn_entry *first = rn_wait_method_first(m);
  const bool is_next = first == NULL || !rn_admission_is_due(a) ||
                       (first->is_claim && first->w.client == e->w.client);
  if (e->has_thread) { /* its claim gets its own payment back */
    (void)placed(a, e);
    rn_queue_pay(&m->queue, &e->w);
    return RN_PLACED;
  }
  if (!is_held(&e->w) && is_next && admission_take(a, e, RN_TURN_NEW))
    return placed(a, e);
  a->stats.limited += m->limit.most != 0;
  if (rn_limit_is_for_all(&m->limit))
    rn_slots_mark(&a->slots, m->name_hash, m->limit.most / RN_LIMIT_ONE, admission_now(a));
  const uint32_t most = e->no_queue && !e->is_guest ? backlog_most(a, e) : UINT32_MAX;
  if (!e->is_for_backlog && (most == 0 || (!is_invited && backlog_of(m) >= most)))
    return refusal(a, e, RN_TURNED_BACK);
  if (!join(a, e))
    return refusal(a, e, RN_QUEUE_FULL);
  if (e->no_queue)
    rn_wheel_set(a->p.wheel, &e->timer, turned_back_ns(a, e));
  a->stats.waiting++;
  a->stats.waited++;
  return RN_WAITS;
}

enum rn_verdict rn_admission_call(struct rn_admission *a, struct rn_entry *e) {
  const struct rn_wait_method *m = e->method;
  if ((m->queue.count | m->promised | e->ticket) == 0 && !e->is_stream &&
      admission_take(a, e, RN_TURN_NEW))
    return placed(a, e);
  return arrive(a, e);
}

/* ---- feeding ---- */

/* The claim has left the queue. */
static void grant(struct rn_admission *a, struct rn_entry *e, uint32_t room) {
  const uint64_t now_ns = admission_now(a), rtt_ns = a->p.ops->rtt_ns(a->p.ctx, e);
  const bool has_earlier = grant_of(e->method, e->w.client, 0) != NULL;
  e->is_for_backlog = backlog_most(a, e) > 0;
  /* A backlog takes the slot sooner than the next call, but a long job would take it for long. */
  const bool has_backlog =
      e->is_for_backlog && overload_of(a, e->method)->usual_ns <= 4 * e->method->job_ns;
  if (e->has_thread &&
      (e->only_asks || has_backlog || *lapsed_ns(a, e) > e->opened_ns || has_earlier))
    admission_give(a, e);
  e->state = RN_ENTRY_GRANTED;
  e->placed_ns = now_ns;
  e->room = (uint16_t)(room < GRANT_ROOM_MOST ? room : GRANT_ROOM_MOST);
  e->method->promised += e->room;
  rn_list_push_back(&e->method->granted, &e->node);
  if (grant_of(e->method, e->w.client, TICKETS_MOST) == NULL)
    ticket_open(a, e);
  rn_wheel_set(a->p.wheel, &e->timer,
               now_ns + RN_GRANT_NS + 4 * (rtt_ns < RN_GRANT_NS ? rtt_ns : RN_GRANT_NS));
  a->p.ops->grant(a->p.ctx, e);
}

static uint32_t backlog_room(const struct rn_wait_method *m, uint32_t most) {
  const uint32_t has = backlog_of(m) + m->promised;
  return has < most ? most - has : 0;
}

/* Other methods may know e's slots by another clock than its own. The calls of dispatchers and the
 * direct ones are rivals, like those of two methods. */
static void tell_clock(const struct rn_entry *e, struct rn_clock *clock, uint64_t now_ns) {
  rn_clocks_align(e->method->queue.clock, clock);
  rn_clock_served(clock, e->method->name_hash + (e->is_claim || e->no_queue), now_ns);
}

/* e has got a thread. A claim also learns of its part of the further room. */
static void serve(struct rn_admission *a, struct rn_entry *e) {
  struct rn_wait_method *m = e->method;
  const uint64_t now_ns = admission_now(a);
  if (e->has_slot)
    tell_clock(e, &rn_slots_at(&a->slots, e->thread)->clock, now_ns);
  if (e->group != 0)
    tell_clock(e, &rn_slots_at(&a->slots, RN_THREADS + e->group)->clock, now_ns);
  tell_clock(e, m->queue.clock, now_ns);
  rn_queue_serve(&e->w);
  waits_no_more(a, e);
  if (!e->is_claim) {
    placed(a, e);
    a->p.ops->start(a->p.ctx, e);
    return;
  }
  const uint32_t free = admission_size(a, m).free,
                 room = rn_limit_room(&m->limit, m->running, now_ns);
  const uint64_t more = (uint64_t)(free < room ? free : room) + backlog_room(m, backlog_most(a, e));
  const uint64_t part = more / (m->queue.turns.callers + 1);
  grant(a, e, part < GRANT_ROOM_MOST ? 1 + (uint32_t)part : GRANT_ROOM_MOST);
}

/* Outside a pass, e would have to yield to the queue in which it waits. */
bool rn_admission_hasten(struct rn_admission *a, struct rn_entry *e) {
  a->slots.in_pass = true;
  const bool has_slot = admission_take(a, e, 0);
  a->slots.in_pass = false;
  if (has_slot)
    serve(a, e);
  return has_slot;
}

/* Grants the oldest claim without a slot, if half of the backlog is gone. */
static bool refill_backlog(struct rn_admission *a, struct rn_wait_method *m) {
  if (m->claims == 0)
    return false;
  struct rn_entry *e = RN_LIST_ENTRY(m->waiting_claims.next, struct rn_entry, node);
  const uint32_t most = backlog_most(a, e), room = backlog_room(m, most);
  if (room == 0 || room < most / 2)
    return false;
  rn_queue_leave(&e->w);
  waits_no_more(a, e);
  grant(a, e, room);
  return true;
}

static struct rn_queue_entry *choose(struct rn_admission *a, struct rn_wait_method *m) {
  struct rn_queue_entry *w = rn_queue_choose(&m->queue, overload_of(a, m));
  m->turn = w != NULL ? w->turn : UINT64_MAX;
  return w;
}

/* Handles one entry of the method. False: all of them have to wait. */
static bool feed_method(struct rn_admission *a, struct rn_wait_method *m) {
  struct rn_queue_entry *w = choose(a, m);
  if ((m->limit.most != 0 || a->on_trial.count != 0 || m->queue.turns.count != m->queue.count) &&
      !rn_timer_is_set(&a->look))
    rn_wheel_set(a->p.wheel, &a->look, admission_now(a) + RN_QUEUE_LOOK_NS);
  /* A call without time would only take the hidden slot of a call on another lcore. */
  if (w == NULL || (m->running > 0 && rn_limit_is_for_all(&m->limit) &&
                    rn_overload_is_stale(&m->overload, w, 2, admission_now(a))))
    return false;
  struct rn_entry *e = RN_LIST_ENTRY(w, struct rn_entry, w);
  if (admission_take(a, e, m->turn)) {
    serve(a, e);
    return true;
  }
  if (refill_backlog(a, m))
    return true;
  admission_want(a, m, m->turn);
  return false;
}

static struct rn_wait_method *method_at(const struct rn_list *n) {
  return RN_LIST_ENTRY(n, struct rn_wait_method, hungry);
}

/* Moves m to its place in a list that is in the order of turns. */
static void sort_in(struct rn_admission *a, struct rn_list *list, struct rn_wait_method *m) {
  rn_list_remove(&m->hungry);
  struct rn_list *after = list->prev;
  (void)choose(a, m);
  while (after != list && method_at(after)->turn > m->turn)
    after = after->prev;
  rn_list_push_front(after, &m->hungry);
}

/* The method with the earliest turn goes first, as the lcore with the earliest turn does. */
uint32_t rn_admission_feed(struct rn_admission *a) {
  struct rn_list unfed;
  uint32_t fed = 0;
  rn_list_init(&unfed);
  a->is_tight = false;
  rn_slots_begin(&a->slots);
  for (struct rn_entry *claim; (claim = ticket_redeemed(a)) != NULL;) {
    *lapsed_ns(a, claim) = 0;
    send_away(a, claim, RN_PLACED);
  }
  rn_list_append(&unfed, &a->hungry);
  while (!rn_list_empty(&unfed))
    sort_in(a, &a->hungry, method_at(unfed.next));
  while (fed < FED_AT_ONCE && !rn_list_empty(&a->hungry)) {
    struct rn_wait_method *m = method_at(a->hungry.next);
    const bool was_fed = feed_method(a, m);
    fed += was_fed;
    rn_list_remove(&m->hungry);
    if (m->queue.count > 0 && was_fed)
      sort_in(a, &a->hungry, m);
    else if (m->queue.count > 0)
      rn_list_push_back(&unfed, &m->hungry);
  }
  rn_list_append(&unfed, &a->hungry);
  rn_list_append(&a->hungry, &unfed);
  rn_slots_end(&a->slots);
  a->slots.is_due |= fed > 0 && !rn_list_empty(&a->hungry);
  return fed;
}

int rn_admission_check(const struct rn_admission *a) {
  uint64_t entries = 0, calls = 0;
  for (const struct rn_list *n = a->hungry.next; n != &a->hungry; n = n->next) {
    const struct rn_wait_method *m = RN_LIST_ENTRY(n, struct rn_wait_method, hungry);
    RN_REQUIRE(m->queue.count > 0 && rn_queue_check(&m->queue) == RN_OK);
    RN_REQUIRE((m->claims == 0) == rn_list_empty(&m->waiting_claims));
    RN_REQUIRE((m->promised == 0) == rn_list_empty(&m->granted));
    entries += m->queue.count;
    calls += backlog_of(m);
  }
  RN_REQUIRE(entries == a->p.waiting->used && calls == a->stats.waiting);
  return RN_OK;
}
