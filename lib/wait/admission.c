/* lib/wait/admission.c: the queues of a worker, and the claims in them. */
#include "wait/admission_priv.h"

#include "util/err.h"
#include "util/require.h"

#define FED_AT_ONCE 128u
#define QUICK_NS    UINT64_C(1000000)
/* The last sixteenth of the open calls is for clients with few streams. */
#define RESERVE_SHIFT 4

/* A backlog is for jobs of less than this many round trips. Longer ones lose 3 % without it. */
#define BACKLOG_TRIPS 32u
#define TRIP_MORE_NS  UINT64_C(250000)     /* a round trip takes this much more, for waking up */
#define BACKLOG_NS    UINT64_C(20000000)   /* it may stand still for this long, and two jobs */
#define GUEST_NS      UINT64_C(1000000000) /* then its dispatcher may have found another worker */

static void on_look(struct rn_timer *t) {
  RN_LIST_ENTRY(t, struct rn_admission, look)->places.is_due = true;
}

static bool is_held(struct rn_queue_entry *w);
static void on_refuse(struct rn_queue_entry *w, enum rn_verdict why);

void rn_admission_init(struct rn_admission *a, const struct rn_admission_params *p) {
  a->p = *p;
  a->queues.wheel = p->wheel;
  a->queues.share = p->waiting;
  a->queues.is_held = is_held;
  a->queues.refuse = on_refuse;
  rn_timer_init(&a->look, on_look);
  rn_list_init(&a->hungry);
  rn_places_init(&a->places, &p->places);
}

void rn_desk_init(struct rn_desk *d, struct rn_admission *a) {
  *d = (struct rn_desk){ .admission = a };
  rn_queue_init(&d->queue, &a->queues);
  rn_list_init(&d->waiting_claims);
  rn_list_init(&d->granted);
  rn_list_init(&d->hungry);
}

/* ---- leaving ---- */

/* e has left its desk's queue. */
static void waits_no_more(struct rn_admission *a, struct rn_entry *e) {
  struct rn_desk *d = e->desk;
  rn_wheel_cancel(a->p.wheel, &e->timer);
  rn_list_remove(&e->node);
  d->claims -= e->is_claim;
  a->stats.waiting -= !e->is_claim;
  if (d->queue.count == 0)
    rn_list_remove(&d->hungry);
}

static __attribute__((noinline)) void withdraw(struct rn_admission *a, struct rn_entry *e) {
  if (e->state == RN_ENTRY_WAITING) {
    rn_queue_leave(&e->w);
    waits_no_more(a, e);
  } else if (e->state == RN_ENTRY_GRANTED) {
    rn_wheel_cancel(a->p.wheel, &e->timer);
    rn_list_remove(&e->node);
    e->desk->promised -= e->room;
  }
  a->places.is_due |= e->state != RN_ENTRY_NEW;
}

void rn_admission_leave(struct rn_admission *a, struct rn_entry *e) {
  if (e->state != RN_ENTRY_PLACED)
    withdraw(a, e);
  if (e->has_runner)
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
  struct rn_admission *a = e->desk->admission;
  send_away(a, e, e->is_claim ? why : refusal(a, e, why));
}

static struct rn_limit_sample sample_of(const struct rn_entry *e) {
  return (struct rn_limit_sample){ e->among, e->placed_ns, e->desk->overload.job_ns,
                                   e->desk->admission->places.p.lcores == 1 };
}

static void learn_batches(const struct rn_entry *e, uint64_t now_ns) {
  struct rn_desk *d = e->desk;
  const uint64_t took_ns = now_ns - e->placed_ns;
  if (took_ns > RN_BATCH_SLOW_NS)
    rn_batch_slow(&d->batch, &d->pace, took_ns);
  else if (rn_batch_answered(&d->batch))
    rn_batch_end_block(&d->batch, (uint32_t)__builtin_popcountll(d->runners), now_ns);
  rn_pace_measure(&d->pace, took_ns, e->at_runner);
}

void rn_admission_answered(struct rn_admission *a, const struct rn_entry *e) {
  struct rn_desk *d = e->desk;
  if (e->at_runner > 0)
    learn_batches(e, admission_now(a));
  /* Of the quick calls that end in one turn, the first stands for all. */
  if (d->freed_ns == admission_now(a) && d->freed_ns - e->placed_ns < QUICK_NS &&
      d->limit.most == 0)
    return;
  d->freed_ns = admission_now(a);
  a->runners[e->runner].trial_ns = 0;
  if (d->limit.most != 0) {
    d->limit.elsewhere = rn_places_marked(&a->places, d->method, e->placed_ns);
    if (rn_limit_has_passed(&d->limit, e->placed_ns, d->freed_ns))
      return;
  }
  rn_overload_answered(&d->overload, d->freed_ns - e->placed_ns);
  rn_limit_answered(&d->limit, sample_of(e), d->freed_ns);
}

void rn_admission_failed(struct rn_admission *a, const struct rn_entry *e) {
  if (admission_now(a) - e->placed_ns > RN_BATCH_SLOW_NS)
    rn_batch_slow(&e->desk->batch, &e->desk->pace, admission_now(a) - e->placed_ns);
}

void rn_admission_given_up(struct rn_admission *a, const struct rn_entry *e) {
  const uint64_t now_ns = admission_now(a);
  const bool ran = e->state == RN_ENTRY_PLACED;
  struct rn_desk *d = e->desk;
  if (e->is_claim)
    return;
  const bool missed =
      rn_overload_given_up(&d->overload, &e->w, ran ? e->placed_ns : now_ns, now_ns);
  a->stats.expired += missed && !ran;
  if (ran)
    rn_admission_failed(a, e);
  /* A hidden queue of short jobs moves, and its calls are mute. Subscriptions and long polls differ
   * in that. */
  const bool is_still =
      d->freed_ns < e->w.since_ns && d->overload.job_ns < (now_ns - e->w.since_ns) / 2;
  d->limit.elsewhere = rn_places_marked(&a->places, d->method, e->w.since_ns);
  if (!a->is_adaptive || d->declared != 0 || e->has_spoken ||
      ((d->limit.most | d->limit.misses | d->limit.elsewhere) == 0 && is_still))
    return;
  /* Silent callers that have waited at a dispatcher give up at any age here. */
  if (!ran || !(missed || (e->w.is_silent && now_ns - e->placed_ns > d->limit.base_ns)))
    return;
  d->limits_silent = e->w.is_silent || (d->limits_silent && d->limit.most != 0);
  rn_limit_missed(&d->limit, sample_of(e), now_ns - e->w.since_ns, now_ns);
}

/* ---- the backlog ---- */

/* Until then the desk's calls end as often as its job time promises. Later, a long job is in the
 * way, and the backlog is better off elsewhere. */
static uint64_t moves_until_ns(const struct rn_desk *d) {
  return d->freed_ns + BACKLOG_NS + 2 * d->overload.job_ns;
}

/* How many calls of e's dispatcher may wait here: what the desk finishes in two round trips. */
static uint32_t backlog_most(const struct rn_admission *a, const struct rn_entry *e) {
  const struct rn_desk *d = e->desk;
  const uint64_t trip_ns = a->p.ops->rtt_ns(a->p.ctx, e) + TRIP_MORE_NS;
  const uint64_t job_ns = d->overload.job_ns + 1;
  if (d->freed_ns == 0 || d->limit.most != 0 || job_ns > BACKLOG_TRIPS * trip_ns ||
      admission_now(a) >= moves_until_ns(d))
    return 0;
  const uint64_t most = (2 * trip_ns * admission_size(a, d).places + job_ns - 1) / job_ns;
  return most < UINT32_MAX ? (uint32_t)most : UINT32_MAX;
}

static uint32_t backlog_of(const struct rn_desk *d) { return d->queue.count - d->claims; }

static void on_timer(struct rn_timer *t) {
  struct rn_entry *e = RN_LIST_ENTRY(t, struct rn_entry, timer);
  struct rn_admission *a = e->desk->admission;
  const uint64_t now_ns = admission_now(a);
  if (!e->is_claim && !e->is_guest && now_ns < moves_until_ns(e->desk) &&
      (e->desk->runners & a->open) != 0) {
    rn_wheel_set(a->p.wheel, t, moves_until_ns(e->desk));
  } else if (!e->is_claim) {
    send_away(a, e, refusal(a, e, RN_TURNED_BACK));
  } else if (e->state == RN_ENTRY_WAITING && e->desk->queue.moved_ns > e->w.since_ns) {
    a->p.ops->grant(a->p.ctx, e);
  } else if (e->state == RN_ENTRY_WAITING) {
    rn_wheel_set(a->p.wheel, t, now_ns + RN_QUEUE_LOOK_NS);
  } else if (!rn_wheel_excuse(a->p.wheel, t, RN_GRANT_NS)) {
    a->stats.unused++;
    a->lapsed[e->w.client % RN_LAPSED] = true;
    send_away(a, e, RN_SHED);
  }
}

/* ---- arriving ---- */

static bool join(struct rn_admission *a, struct rn_entry *e, uint64_t turn_ns) {
  struct rn_desk *d = e->desk;
  if (!rn_queue_make_room(&d->queue, &e->w))
    return false;
  e->w.rtt_ns = a->p.ops->rtt_ns(a->p.ctx, e);
  e->state = RN_ENTRY_WAITING;
  rn_timer_init(&e->timer, on_timer);
  rn_list_init(&e->node);
  rn_queue_join(&d->queue, &e->w, turn_ns);
  if (rn_list_empty(&d->hungry))
    rn_list_push_back(&a->hungry, &d->hungry);
  a->places.is_due = true;
  return true;
}

enum rn_verdict rn_admission_claim(struct rn_admission *a, struct rn_entry *e, uint64_t age_ns) {
  const uint64_t now_ns = admission_now(a);
  age_ns = age_ns < RN_CLAIM_AGE_NS ? age_ns : RN_CLAIM_AGE_NS;
  if (backlog_most(a, e) > 0) /* it must not overtake the calls of earlier claims */
    age_ns = 0;
  e->is_claim = true;
  e->w = (struct rn_queue_entry){ .since_ns = now_ns, .client = e->w.client };
  if (!join(a, e, now_ns > age_ns ? now_ns - age_ns : 0))
    return RN_QUEUE_FULL;
  rn_list_push_back(&e->desk->waiting_claims, &e->node);
  rn_wheel_set(a->p.wheel, &e->timer, now_ns + RN_QUEUE_LOOK_NS / 2);
  e->desk->claims++;
  a->stats.claims++;
  return RN_WAITS;
}

static bool is_held(struct rn_queue_entry *w) {
  struct rn_entry *e = RN_LIST_ENTRY(w, struct rn_entry, w);
  const struct rn_admission *a = e->desk->admission;
  if (!e->is_claim && a->p.ops->is_stalled != NULL && a->p.ops->is_stalled(a->p.ctx, e))
    return true;
  if (admission_has_only_leavers(a, e->desk) &&
      (a->p.ops->last_resorts(a->p.ctx, e) & a->open) == 0)
    return true;
  if (!e->is_stream) /* a stream stays open for as long as its client likes */
    return false;
  const struct desk_size s = admission_size(a, e->desk);
  return s.open_left > 0 && s.open_left <= s.open_most >> RESERVE_SHIFT &&
         a->p.ops->has_many(a->p.ctx, e, s.open_left);
}

static struct rn_entry *grant_of(const struct rn_desk *d, uint32_t client) {
  for (struct rn_list *n = d->granted.next; n != &d->granted; n = n->next) {
    struct rn_entry *claim = RN_LIST_ENTRY(n, struct rn_entry, node);
    if (claim->w.client == client)
      return claim;
  }
  return NULL;
}

/* Ends the claim. e takes its place over, unless it has none, or its runner has left. */
static void use_grant(struct rn_admission *a, struct rn_entry *e, struct rn_entry *claim) {
  if (claim->has_runner && e->desk->runners != 0 &&
      (admission_runners(a, e->desk) >> claim->runner & 1) != 0) {
    e->runner = claim->runner;
    e->has_place = claim->has_place;
    e->group = claim->group;
    e->among = claim->among;
    e->has_runner = true;
    claim->has_runner = false;
  }
  a->lapsed[e->w.client % RN_LAPSED] = false;
  send_away(a, claim, RN_PLACED);
}

static enum rn_verdict placed(const struct rn_admission *a, struct rn_entry *e) {
  e->state = RN_ENTRY_PLACED;
  e->placed_ns = admission_now(a);
  return RN_PLACED;
}

static __attribute__((noinline)) enum rn_verdict arrive(struct rn_admission *a,
                                                        struct rn_entry *e) {
  struct rn_desk *d = e->desk;
  struct rn_entry *claim = grant_of(d, e->w.client);
  if (claim != NULL)
    use_grant(a, e, claim);
  /* A grant allows several calls, which the dispatcher's next claim may have overtaken. */
  const struct rn_entry *first = rn_desk_first(d);
  const bool is_next = first == NULL || !rn_admission_is_due(a) ||
                       (first->is_claim && first->w.client == e->w.client);
  if (e->has_runner || (!is_held(&e->w) && is_next && admission_take(a, e, e->w.since_ns)))
    return placed(a, e);
  a->stats.limited += d->limit.most != 0;
  if (rn_limit_is_for_all(&d->limit))
    rn_places_mark(&a->places, d->method, d->limit.most / RN_LIMIT_ONE, admission_now(a));
  const uint32_t most = e->no_queue && !e->is_guest ? backlog_most(a, e) : UINT32_MAX;
  if (most == 0 || (claim == NULL && backlog_of(d) >= most))
    return refusal(a, e, RN_TURNED_BACK);
  if (!join(a, e, e->w.since_ns))
    return refusal(a, e, RN_QUEUE_FULL);
  if (e->no_queue)
    rn_wheel_set(a->p.wheel, &e->timer,
                 e->is_guest ? admission_now(a) + GUEST_NS : moves_until_ns(d));
  a->stats.waiting++;
  a->stats.waited++;
  return RN_WAITS;
}

enum rn_verdict rn_admission_call(struct rn_admission *a, struct rn_entry *e) {
  const struct rn_desk *d = e->desk;
  if ((d->queue.count | d->promised) == 0 && !e->is_stream && admission_take(a, e, e->w.since_ns))
    return placed(a, e);
  return arrive(a, e);
}

/* ---- feeding ---- */

/* The claim has left the queue. */
static void grant(struct rn_admission *a, struct rn_entry *e, uint32_t room) {
  const uint64_t now_ns = admission_now(a), rtt_ns = a->p.ops->rtt_ns(a->p.ctx, e);
  if (e->has_runner &&
      (e->only_asks || backlog_most(a, e) > 0 || a->lapsed[e->w.client % RN_LAPSED] ||
       grant_of(e->desk, e->w.client) != NULL))
    admission_give(a, e);
  e->state = RN_ENTRY_GRANTED;
  e->room = (uint16_t)(room < GRANT_ROOM_MOST ? room : GRANT_ROOM_MOST);
  e->desk->promised += e->room;
  rn_list_push_back(&e->desk->granted, &e->node);
  rn_wheel_set(a->p.wheel, &e->timer,
               now_ns + RN_GRANT_NS + 4 * (rtt_ns < RN_GRANT_NS ? rtt_ns : RN_GRANT_NS));
  a->p.ops->grant(a->p.ctx, e);
}

static uint32_t backlog_room(const struct rn_desk *d, uint32_t most) {
  const uint32_t has = backlog_of(d) + d->promised;
  return has < most ? most - has : 0;
}

/* e has got a runner. A claim also learns of its part of the further room. */
static void serve(struct rn_admission *a, struct rn_entry *e) {
  struct rn_desk *d = e->desk;
  const uint64_t now_ns = admission_now(a);
  rn_queue_serve(&e->w);
  waits_no_more(a, e);
  if (!e->is_claim) {
    placed(a, e);
    a->p.ops->start(a->p.ctx, e);
    return;
  }
  const uint32_t free = admission_size(a, d).free,
                 room = rn_limit_room(&d->limit, d->running, now_ns);
  const uint64_t more = (uint64_t)(free < room ? free : room) + backlog_room(d, backlog_most(a, e));
  const uint64_t part = more / (d->queue.turns.callers + 1);
  grant(a, e, part < GRANT_ROOM_MOST ? 1 + (uint32_t)part : GRANT_ROOM_MOST);
}

/* Grants the oldest claim without a place, if half of the backlog is gone. */
static bool refill_backlog(struct rn_admission *a, struct rn_desk *d) {
  if (d->claims == 0)
    return false;
  struct rn_entry *e = RN_LIST_ENTRY(d->waiting_claims.next, struct rn_entry, node);
  const uint32_t most = backlog_most(a, e), room = backlog_room(d, most);
  if (room == 0 || room < most / 2)
    return false;
  rn_queue_leave(&e->w);
  waits_no_more(a, e);
  grant(a, e, room);
  return true;
}

/* Handles one entry of the desk. False: all of them have to wait. */
static bool feed_desk(struct rn_admission *a, struct rn_desk *d) {
  struct rn_queue_entry *w = rn_queue_choose(&d->queue, &d->overload);
  if ((d->limit.most != 0 || a->on_trial != 0 || !rn_list_empty(&d->queue.held)) &&
      !rn_timer_is_set(&a->look))
    rn_wheel_set(a->p.wheel, &a->look, admission_now(a) + RN_QUEUE_LOOK_NS);
  /* A call without time would only take the hidden place of a call on another lcore. */
  if (w == NULL ||
      (w->turn_ns > admission_now(a) && d->running > 0 && rn_limit_is_for_all(&d->limit)))
    return false;
  struct rn_entry *e = RN_LIST_ENTRY(w, struct rn_entry, w);
  if (admission_take(a, e, w->turn_ns)) {
    serve(a, e);
    return true;
  }
  if (refill_backlog(a, d))
    return true;
  if (admission_want(a, d, w->turn_ns))
    d->queue.moved_ns = admission_now(a);
  return false;
}

/* Desks that share places take turns: one that was fed goes behind the others. */
uint32_t rn_admission_feed(struct rn_admission *a) {
  struct rn_list unfed;
  uint32_t fed = 0;
  rn_list_init(&unfed);
  a->is_tight = false;
  rn_places_begin(&a->places);
  while (fed < FED_AT_ONCE && !rn_list_empty(&a->hungry)) {
    struct rn_desk *d = RN_LIST_ENTRY(a->hungry.next, struct rn_desk, hungry);
    const bool was_fed = feed_desk(a, d);
    fed += was_fed;
    rn_list_remove(&d->hungry);
    if (d->queue.count > 0)
      rn_list_push_back(was_fed ? &a->hungry : &unfed, &d->hungry);
  }
  rn_list_append(&unfed, &a->hungry);
  rn_list_append(&a->hungry, &unfed);
  rn_places_end(&a->places);
  a->places.is_due |= fed > 0 && !rn_list_empty(&a->hungry);
  return fed;
}

int rn_admission_check(const struct rn_admission *a) {
  uint64_t entries = 0, calls = 0;
  for (const struct rn_list *n = a->hungry.next; n != &a->hungry; n = n->next) {
    const struct rn_desk *d = RN_LIST_ENTRY(n, struct rn_desk, hungry);
    RN_REQUIRE(d->queue.count > 0 && rn_queue_check(&d->queue) == RN_OK);
    RN_REQUIRE((d->claims == 0) == rn_list_empty(&d->waiting_claims));
    RN_REQUIRE((d->promised == 0) == rn_list_empty(&d->granted));
    entries += d->queue.count;
    calls += backlog_of(d);
  }
  RN_REQUIRE(entries == a->p.waiting->used && calls == a->stats.waiting);
  return RN_OK;
}
