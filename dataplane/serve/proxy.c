/* dataplane/serve/proxy.c */
#include "dataplane/serve/proxy.h"

#include "dataplane/serve/proxy_priv.h"
#include "dataplane/serve/upstream.h"
#include "dataplane/trace.h"
#include "util/err.h"
#include "util/layout.h"
#include "wait/name_key.h"
#include "wait/retry.h"
#include "wire/rpc.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

#define CALLS_MAX 65536u
/* One connection may have half of the buffers and of the waiters. That is enough for the calls that
 * the default of quic.max_concurrent_streams grants it, also while no worker is connected. */
#define BUFFERS        20480u /* of 4 KiB */
#define WAITERS        20480u
#define REPLAY_BYTES   65536u
#define WARM_WORKERS   1024u /* with more workers, none is dialled before there is a call */
#define DIVIDE_FROM    256U
#define PART_LEAST     32U
#define AFFINITY_BYTES 64u /* first bytes of the parameters that go into the affinity key */
#define REFUSER_NS     UINT64_C(5000000000) /* a caller asks for the description at once */
/* A worker's meter counts a call as timed out if it is given up after this long in silence. */
#define MUTE_CALL_NS   UINT64_C(50000000)
#define MUTE_STREAM_NS UINT64_C(500000000)

/* ---- outcomes, which all lcores share ---- */

static __attribute__((noinline)) void hear_outcomes(struct rn_proxy *f) {
  for (struct rn_outcome o; rn_outcomes_next(&f->outcomes, &o);) {
    if (f->routes[o.scope].is_used)
      rn_bal_heard(f->routes[o.scope].bal, &o);
  }
}

static void tell_outcome(struct rn_proxy *f, const struct slot *s, enum rn_bal_reply reply) {
  const uint64_t now_ns = rn_wheel_now(f->wheel);
  if (f->outcomes.log == NULL || reply == RN_BAL_UNKNOWN_METHOD ||
      (reply <= RN_BAL_BEGUN && !rn_bal_watches(f->routes[s->route].bal, &s->ticket, now_ns)))
    return;
  struct rn_outcome o = rn_bal_outcome_of(&s->ticket, reply, now_ns);
  o.scope = s->route;
  rn_outcomes_tell(&f->outcomes, o);
}

static void judge(struct rn_proxy *f, struct slot *s, enum rn_bal_reply reply) {
  if (rn_outcomes_has_news(&f->outcomes))
    hear_outcomes(f);
  tell_outcome(f, s, reply);
  rn_bal_replied(f->routes[s->route].bal, &s->ticket, reply, rn_wheel_now(f->wheel));
}

/* ---- what the forwarder asks ---- */

static struct rn_forward_route *on_route(void *ctx, enum rn_handler_kind kind, const char *name,
                                         size_t len) {
  struct rn_proxy *f = ctx;
  (void)kind;
  const uint32_t place = rn_director_route(f->director, name, len);
  return place != RN_ROUTE_NONE ? &f->routes[place].to : NULL;
}

/* The caller's hash key. Without one, a key that is equal for calls of one method whose parameters
 * begin alike. The call's number and the length of the parameters do not count. */
static uint64_t affinity_of(const struct rn_forward_question *q) {
  if (q->context != NULL && q->context->hash_key_bytes > 0)
    return rn_bal_key((const char *)q->context->hash_key, q->context->hash_key_bytes);
  const size_t length_bytes = q->kind == RN_HANDLER_UNARY ? 8 : 4;
  const size_t at = (size_t)((const uint8_t *)q->method - q->head) + q->method_bytes + length_bytes;
  const uint64_t h = rn_bal_key(q->method, q->method_bytes);
  size_t n = at < q->head_bytes ? q->head_bytes - at : 0;
  if (n > AFFINITY_BYTES)
    n = AFFINITY_BYTES;
  return n > 0 ? h ^ rn_bal_key((const char *)q->head + at, n) : h;
}

/* A call that can wait in the queue for director.grace is not risked on a suspect. */
static bool awaits_better(const struct rn_bal *b, const struct rn_dispatch_choice *c) {
  return c != NULL && (c->job->has_waited || c->job->refusals > 0) &&
         rn_worker_set_is_suspect(rn_worker_set(b));
}

static uint64_t on_gone(void *ctx, const struct rn_forward_question *q) {
  struct rn_proxy *f = ctx;
  return rn_director_gone_ns(f->director, (uint32_t)(route_of(q->route) - f->routes), q->method,
                             q->method_bytes);
}

/* method_key 0: any method. */
static bool serves(const struct rn_bal_worker *w, uint64_t method_key) {
  return (w->flags & RN_BAL_DRAINING) == 0 &&
         (method_key == 0 || !rn_offer_lacks(&w->offer, method_key));
}

/* The queue remembers a worker for a second after it has lost the method. A job that shuns the
 * only other worker would wait for that second, and all other jobs behind it. */
static __attribute__((noinline)) void review_shunned(const struct rn_bal *b,
                                                     const struct rn_forward_question *q) {
  const struct rn_worker_set *set = rn_worker_set(b);
  const uint64_t key = rn_bal_key(q->method, q->method_bytes);
  for (uint32_t i = 0; set != NULL && i < set->count; i++) {
    const struct rn_bal_worker *w = &rn_worker_set_workers(set)[i];
    if (w->key != q->choice->job->shuns && serves(w, key))
      return;
  }
  q->choice->job->shuns = 0;
}

static int pick(struct rn_proxy *f, const struct rn_forward_question *q, uint32_t *worker,
                struct rn_addr *addr) {
  struct route *r = route_of(q->route);
  struct rn_bal *b = r->bal;
  const uint64_t now_ns = rn_wheel_now(f->wheel);
  struct rn_bal_tried tried = { 0 };
  if (rn_outcomes_has_news(&f->outcomes))
    hear_outcomes(f);
  if (awaits_better(b, q->choice))
    return RN_ERR_NOENT;
  if (q->choice != NULL && q->choice->job->shuns != 0)
    review_shunned(b, q);
  for (uint32_t i = 0; i < q->tried_count; i++)
    rn_bal_tried_add(&tried, q->tried[i]);
  if (q->tried_count > 0 && q->choice != NULL)
    tried.seeks = q->choice->job->was_unknown && on_gone(f, q) == 0;
  if (rn_bal_uses_affinity(b) && *q->memo == 0)
    *q->memo = affinity_of(q);
  const struct rn_bal_ask ask = {
    .now_ns = now_ns,
    .filter = q->choice != NULL && !q->choice->allows_all
                  ? &(struct rn_bal_filter){ rn_dispatch_may, rn_dispatch_take, q->choice }
                  : NULL,
    .affinity = *q->memo,
    .tried = &tried,
    .method = q->method,
    .method_bytes = q->method_bytes,
    .streaming = q->kind == RN_HANDLER_STREAMING
  };
  struct rn_bal_ticket t;
  int err = rn_bal_pick(b, &ask, &t);
  if (err != RN_OK)
    return err;
  struct slot *s = slot_take(f, worker);
  s->ticket = t;
  s->route = (uint16_t)(r - f->routes);
  s->first = q->tried_count == 0;
  s->mute = true;
  s->timed_out = false;
  s->streaming = ask.streaming;
  s->to_leaver = false;
  const struct rn_bal_worker *w = rn_bal_worker_of(b, &t);
  s->meter_idx = rn_worker_meters_begin(&f->meters, w);
  *addr = w->addr;
  if (q->is_first)
    rn_budget_first(&r->budget, now_ns);
  return RN_OK;
}

static int on_pick(void *ctx, const struct rn_forward_question *q, uint32_t *worker,
                   struct rn_addr *addr) {
  struct rn_proxy *f = ctx;
  const uint64_t since_ns = q->watched != 0 ? rn_tracer_now(f->env->tracer) : 0;
  const int err = pick(f, q, worker, addr);
  if (q->watched != 0 && err == RN_OK)
    rn_tracer_selected(f->env->tracer, q->watched, since_ns, addr);
  return err;
}

/* except NULL: a worker counts also without a connection. Else those without one are dialled, so
 * that a later question finds them. */
static bool on_has_worker(void *ctx, const struct rn_forward_question *q,
                          const struct rn_addr *except) {
  struct rn_proxy *f = ctx;
  const struct rn_worker_set *set = rn_worker_set(route_of(q->route)->bal);
  const uint64_t key = q->method != NULL ? rn_bal_key(q->method, q->method_bytes) : 0;
  struct rn_quic_conn *c;
  for (uint32_t i = 0; set != NULL && i < set->count; i++) {
    const struct rn_bal_worker *w = &rn_worker_set_workers(set)[i];
    if (!serves(w, key))
      continue;
    if (except == NULL || ((w->flags & RN_BAL_EJECTED) == 0 && !rn_addr_eq(&w->addr, except) &&
                           rn_pool_get(f->pool, &w->addr, NULL, &c) == RN_OK))
      return true;
  }
  return false;
}

bool proxy_is_offered(void *ctx, const struct rn_forward_question *q) {
  return on_has_worker(ctx, q, NULL);
}

static uint64_t on_key(void *ctx, uint32_t worker) {
  const struct slot *s = rn_slab_at(((struct rn_proxy *)ctx)->slots, worker);
  return s->ticket.key;
}

static void on_prefetch(void *ctx, uint32_t worker) {
  rn_preload(rn_slab_at(((struct rn_proxy *)ctx)->slots, worker), sizeof(struct slot));
}

static void on_waited(void *ctx, uint64_t ns) {
  rn_stats_hist_add(((struct rn_proxy *)ctx)->env->page, RN_HIST_queue_wait_ns, ns, 1);
}

static void on_starved(void *ctx, uint32_t worker, uint64_t since_ns) {
  struct rn_proxy *f = ctx;
  struct slot *s = rn_slab_at(f->slots, worker);
  struct rn_bal *b = f->routes[s->route].bal;
  const uint64_t ejections = rn_bal_stats(b)->ejected;
  if (rn_bal_starved(b, &s->ticket, since_ns, rn_wheel_now(f->wheel)))
    rn_meter_code(&f->meters.of[s->meter_idx], RPCNET_CODE_DEADLINE_EXCEEDED);
  if (rn_bal_stats(b)->ejected != ejections)
    rn_worker_meters_ejected(&f->meters, s->meter_idx);
  rn_worker_meters_end(&f->meters, s->meter_idx, 0);
  rn_slab_give(f->slots, s);
}

static const struct rn_rpc_watch *on_watch(void *ctx) {
  struct rn_tracer *t = ((struct rn_proxy *)ctx)->env->tracer;
  return t != NULL && t->armed ? &t->watch : NULL;
}

/* If a route hedges by a percentile of the latency, each first try updates the delay of the
 * hedge. */
static void learn_delay(struct rn_proxy *f, const struct slot *s, enum rn_forward_outcome how,
                        uint64_t latency_ns, uint64_t now_ns) {
  struct rn_hedge *h = &f->hedges[s->route];
  if (!s->first || f->routes[s->route].percentile == 0)
    return;
  if (latency_ns != 0)
    rn_hedge_add(h, latency_ns, now_ns);
  else if (how == RN_FORWARD_DROPPED || how == RN_FORWARD_LATE)
    rn_hedge_unanswered(h, now_ns - s->ticket.begin_ns, now_ns);
  const uint64_t delay_ns = rn_hedge_delay_ns(h);
  f->routes[s->route].to.hedge_ns = delay_ns != RN_HEDGE_NEVER ? delay_ns : 0;
}

static void count_error(struct rn_proxy *f, struct slot *s, enum rn_bal_reply reply,
                        enum rpcnet_code code) {
  struct rn_bal *b = f->routes[s->route].bal;
  const uint64_t ejections = rn_bal_stats(b)->ejected;
  judge(f, s, reply);
  rn_meter_code(&f->meters.of[s->meter_idx], code);
  if (rn_bal_stats(b)->ejected != ejections)
    rn_worker_meters_ejected(&f->meters, s->meter_idx);
}

static void note_refuser(struct rn_proxy *f, const struct rn_bal_ticket *t) {
  uint32_t at = 0;
  while (at < RN_PROXY_REFUSERS - 1 &&
         (f->refusers[at].worker_key != t->key || f->refusers[at].method_key != t->method))
    at++;
  memmove(f->refusers + 1, f->refusers, at * sizeof(f->refusers[0]));
  f->refusers[0] = (struct refuser){ t->key, t->method, rn_wheel_now(f->wheel) };
}

static bool on_regrets(void *ctx, uint32_t worker, bool sure) {
  struct rn_proxy *f = ctx;
  const struct slot *s = rn_slab_at(f->slots, worker);
  return !s->to_leaver &&
         rn_bal_regrets(f->routes[s->route].bal, &s->ticket, sure, rn_wheel_now(f->wheel));
}

static bool on_replied(void *ctx, uint32_t worker, const struct rn_forward_reply *r) {
  struct rn_proxy *f = ctx;
  struct slot *s = rn_slab_at(f->slots, worker);
  struct rn_bal *b = f->routes[s->route].bal;
  s->mute = false;
  if (s->to_leaver)
    return false;
  if (r->code == RPCNET_CODE_OK) {
    judge(f, s, r->goes_on ? RN_BAL_BEGUN : RN_BAL_RESULT);
    return false;
  }
  if (r->refuses_schema)
    note_refuser(f, &s->ticket);
  s->timed_out = r->code == RPCNET_CODE_DEADLINE_EXCEEDED &&
                 (r->is_answer || rn_code_of_text(r->text, r->text_bytes) == r->code);
  if (s->timed_out)
    return false;
  const enum rn_bal_reply reply =
      r->lacks       ? RN_BAL_UNKNOWN_METHOD
      : r->is_answer ? RN_BAL_RESULT
                     : rn_bal_reply_of_error(b, &s->ticket, r->text, r->text_bytes);
  count_error(f, s, reply, r->code);
  if (reply == RN_BAL_ERROR && on_regrets(f, worker, false))
    rn_forward_recall(f->forward);
  if (r->code == RPCNET_CODE_RESOURCE_EXHAUSTED && !r->is_answer &&
      rn_wire_is_overloaded(r->text, r->text_bytes))
    rn_meter_refused(&f->meters.of[s->meter_idx]);
  return reply == RN_BAL_UNKNOWN_METHOD;
}

static void on_reported(void *ctx, uint32_t worker, uint32_t open_calls, uint64_t latency_ns) {
  struct rn_proxy *f = ctx;
  const struct slot *s = rn_slab_at(f->slots, worker);
  if (!s->to_leaver)
    rn_bal_reported(f->routes[s->route].bal, &s->ticket,
                    (struct rn_bal_report){ open_calls, latency_ns }, rn_wheel_now(f->wheel));
}

/* Whether a call that was given up shows in its worker's meter: a Rust client names no deadline.
 * A route that hedges gives up the slower of two tries, however well that worker is. */
static bool waited_in_vain(const struct rn_proxy *f, const struct slot *s, uint64_t now_ns) {
  const bool patient = s->streaming || f->routes[s->route].to.hedge_ns != 0;
  return s->mute && now_ns - s->ticket.begin_ns >= (patient ? MUTE_STREAM_NS : MUTE_CALL_NS);
}

static void on_ended(void *ctx, uint32_t worker, enum rn_forward_outcome how, uint64_t latency_ns) {
  static const enum rn_bal_outcome outcomes[] = {
    [RN_FORWARD_ANSWERED] = RN_BAL_GOOD,
    [RN_FORWARD_UNREACHED] = RN_BAL_BAD,
    [RN_FORWARD_BROKEN] = RN_BAL_BAD,
    [RN_FORWARD_LATE] = RN_BAL_LATE,
    [RN_FORWARD_TURNED_BACK] = RN_BAL_CANCELLED,
    [RN_FORWARD_DROPPED] = RN_BAL_GIVEN_UP,
    [RN_FORWARD_RECALLED] = RN_BAL_CANCELLED,
  };
  struct rn_proxy *f = ctx;
  struct slot *s = rn_slab_at(f->slots, worker);
  struct rn_bal *b = f->routes[s->route].bal;
  const uint64_t now_ns = rn_wheel_now(f->wheel);
  if (s->to_leaver) {
    rn_worker_meters_end(&f->meters, s->meter_idx, latency_ns);
    rn_slab_give(f->slots, s);
    return;
  }
  if (s->timed_out)
    how = RN_FORWARD_LATE;
  if (how == RN_FORWARD_DROPPED && waited_in_vain(f, s, now_ns))
    rn_meter_code(&f->meters.of[s->meter_idx], RPCNET_CODE_DEADLINE_EXCEEDED);
  if (latency_ns != 0)
    rn_bal_answered(b, &s->ticket, s->ticket.begin_ns + latency_ns);
  const bool failed = outcomes[how] == RN_BAL_BAD || how == RN_FORWARD_LATE;
  const uint64_t ejections = how != RN_FORWARD_ANSWERED ? rn_bal_stats(b)->ejected : 0;
  if (rn_bal_is_silence(&s->ticket, outcomes[how]))
    tell_outcome(f, s, RN_BAL_SILENCE);
  rn_bal_done(b, &s->ticket, outcomes[how], now_ns);
  if (failed)
    rn_meter_code(&f->meters.of[s->meter_idx],
                  how == RN_FORWARD_LATE ? RPCNET_CODE_DEADLINE_EXCEEDED : RPCNET_CODE_UNAVAILABLE);
  if (how != RN_FORWARD_ANSWERED && rn_bal_stats(b)->ejected != ejections)
    rn_worker_meters_ejected(&f->meters, s->meter_idx);
  /* A worker that is too late must not look fast. */
  rn_worker_meters_end(&f->meters, s->meter_idx,
                       latency_ns == 0 && how == RN_FORWARD_LATE ? now_ns - s->ticket.begin_ns
                                                                 : latency_ns);
  learn_delay(f, s, how, latency_ns, now_ns);
  rn_slab_give(f->slots, s);
}

static bool on_retry(void *ctx, struct rn_forward_route *route) {
  struct rn_proxy *f = ctx;
  return rn_budget_take(&route_of(route)->budget, rn_wheel_now(f->wheel)) == RN_OK;
}

static void on_answered(void *ctx, const struct rn_forward_times *t) {
  struct rn_proxy *f = ctx;
  struct rn_stats_page *page = f->env->page;
  if (t->watched != 0)
    rn_tracer_forwarded(f->env->tracer, t->watched, t->connect_ns, t->worker_ns);
  rn_stats_hist_add(page, RN_HIST_forward_connect_ns, t->connect_ns, 1);
  rn_stats_hist_add(page, RN_HIST_forward_worker_ns, t->worker_ns, 1);
  rn_stats_hist_add(page, RN_HIST_forward_answer_ns, t->answer_ns, 1);
  if (t->kind == RN_HANDLER_UNARY)
    rn_stats_hist_add(page, RN_HIST_call_ns, t->asked_ns, 1);
}

static const struct rn_forward_ops ops = { .route = on_route,
                                           .pick = on_pick,
                                           .has_leaver = proxy_has_leaver,
                                           .pick_leaver = proxy_pick_leaver,
                                           .gone_ns = on_gone,
                                           .is_offered = proxy_is_offered,
                                           .has_worker = on_has_worker,
                                           .key_of = on_key,
                                           .prefetch = on_prefetch,
                                           .waited = on_waited,
                                           .starved = on_starved,
                                           .ended = on_ended,
                                           .may_retry = on_retry,
                                           .replied = on_replied,
                                           .regrets = on_regrets,
                                           .reported = on_reported,
                                           .answered = on_answered,
                                           .watch = on_watch };

/* ---- memory ---- */

static struct rn_forward_limits forward_limits(const struct rn_topo *t) {
  const uint32_t calls = t->config.limits.calls;
  /* They grow with limits.request_buffer, whose default gives BUFFERS. */
  const uint64_t buffers = t->config.limits.request_buffer / 16 * 5 / RN_FORWARD_BUFFER_BYTES;
  return (struct rn_forward_limits){ .calls = calls < CALLS_MAX ? calls : CALLS_MAX,
                                     .buffers = buffers > BUFFERS ? (uint32_t)buffers : BUFFERS,
                                     .waits = WAITERS,
                                     .queued = t->config.director.waiting,
                                     .conns = t->config.limits.connections };
}

/* A call has two tries at once, and picks the worker of a third before one of them ends. */
static uint32_t slot_count(const struct rn_topo *t) { return 3 * forward_limits(t).calls; }

struct layout {
  size_t hedges, pool, forward, slots, total;
};

static struct layout layout_of(const struct rn_topo *t) {
  struct layout l;
  const struct rn_forward_limits fl = forward_limits(t);
  l.hedges = (sizeof(struct rn_proxy) + 63) & ~(size_t)63;
  l.pool = (l.hedges + RN_DIRECTOR_PLACES * sizeof(struct rn_hedge) + 63) & ~(size_t)63;
  l.forward = l.pool + rn_upstream_footprint(t);
  l.slots = l.forward + rn_forward_footprint(&fl);
  l.total = l.slots + rn_slab_footprint(sizeof(struct slot), slot_count(t));
  return l;
}

size_t rn_proxy_footprint(const struct rn_topo *t) {
  return t->config.director.enabled ? layout_of(t).total : 0;
}

/* ---- routes ---- */

/* The workers of a route; NULL: they are not known yet, or the route forwards no calls. */
static const struct rn_worker_set *workers_of(struct rn_proxy *f, uint32_t place) {
  return f->routes[place].is_used ? rn_worker_set(f->routes[place].bal) : NULL;
}

/* With many workers, each lcore keeps only a part of them warm, and dials the others on demand. The
 * parts are by slot, so a worker that comes or goes moves no other. */
static bool is_in_part(struct rn_proxy *f, uint32_t place, uint32_t idx) {
  const struct rn_topo *t = f->env->topo;
  const struct rn_worker_set *set = workers_of(f, place);
  const uint32_t parts = MIN(t->lcore_count, set->count / PART_LEAST);
  return !t->config.director.divide_workers || set->count < DIVIDE_FROM ||
         rn_worker_set_workers(set)[idx].slot % parts == f->env->lcore_idx % parts;
}

/* Keeps connections open to the workers of all routes. */
static void keep_warm(struct rn_proxy *f) {
  const uint32_t conns = f->env->topo->config.director.warm_connections;
  uint32_t workers = 0;
  for (uint32_t r = 0; r < RN_DIRECTOR_PLACES; r++) {
    for (uint32_t i = 0; workers_of(f, r) != NULL && i < workers_of(f, r)->count; i++)
      workers += is_in_part(f, r, i);
  }
  rn_pool_warm_begin(f->pool);
  for (uint32_t r = 0; conns > 0 && workers <= WARM_WORKERS && r < RN_DIRECTOR_PLACES; r++) {
    const struct rn_worker_set *snapshot = workers_of(f, r);
    for (uint32_t i = 0; snapshot != NULL && i < snapshot->count; i++) {
      if (is_in_part(f, r, i))
        rn_pool_warm(f->pool, &rn_worker_set_workers(snapshot)[i].addr, conns);
    }
  }
  rn_pool_warm_end(f->pool);
}

void rn_proxy_changed(struct rn_proxy *f, uint32_t place) {
  if (workers_of(f, place) == NULL)
    return;
  rn_upstream_revive(f->pool, workers_of(f, place));
  rn_forward_changed(f->forward);
  keep_warm(f);
  proxy_meters_of_workers(f);
}

static void begin_route(struct rn_proxy *f, uint32_t place, const struct rn_config_route *cfg) {
  const struct rn_budget_config budget = rn_budget_defaults();
  struct route *r = &f->routes[place];
  struct rn_metering *metering = rn_rpc_server_metering(f->env->rpc);
  /* A call whose worker answered before the request was complete may still be here. */
  const uint32_t calls = r->to.calls;
  *r = (struct route){ .to = { .cfg = cfg,
                               .tries = RN_RETRY_ATTEMPTS,
                               .counts = place * RN_LOAD_SLOTS_MAX,
                               .in_flight = rn_director_share(f->director, place),
                               .metering = metering,
                               .meter_idx = r->to.meter_idx,
                               .has_many = strchr(cfg->method, '*') != NULL,
                               .calls = calls },
                       .bal = rn_director_bal(f->director, place) };
  rn_bal_name_seed(r->bal, f->name_seed);
  int err = rn_budget_init(&r->budget, &budget);
  RN_ASSERT(err == RN_OK);
  r->budget.shared = f->budgets != NULL ? &f->budgets[place] : NULL;
}

/* Keeps the learnt delay of hedges, unless another percentile is wanted. */
static void configure_hedge(struct rn_proxy *f, uint32_t place) {
  struct route *r = &f->routes[place];
  const struct rn_config_delay *delay = &r->to.cfg->hedge;
  if (delay->percentile != 0 && delay->percentile == r->percentile)
    return;
  r->percentile = delay->percentile;
  r->to.hedge_ns = delay->ns;
  if (delay->percentile == 0)
    return;
  struct rn_hedge_config hedge = rn_hedge_defaults();
  hedge.percentile = delay->percentile;
  int err = rn_hedge_init(&f->hedges[place], &hedge);
  RN_ASSERT(err == RN_OK);
}

/* Forwards the calls of the configuration's routes, and no others. Without such a route, the RPC
 * server is not told of the forwarder: its calls would take longer. */
static void take_routes(struct rn_proxy *f) {
  f->in_use_count = 0;
  for (uint32_t i = 0; i < RN_DIRECTOR_PLACES; i++) {
    const struct rn_config_route *cfg = rn_director_cfg(f->director, i, false);
    if (cfg != NULL && !f->routes[i].is_used)
      begin_route(f, i, cfg);
    if (cfg != NULL) {
      configure_hedge(f, i);
      f->routes[i].to.is_pinned = rn_bal_uses_affinity(f->routes[i].bal);
      f->routes[i].to.wants_load = rn_bal_uses_reports(f->routes[i].bal);
    }
    f->routes[i].is_used = cfg != NULL;
    if (cfg != NULL)
      f->in_use[f->in_use_count++] = f->routes[i].bal;
  }
  proxy_meters_of_routes(f);
  rn_rpc_server_divert(f->env->rpc, f->in_use_count > 0 ? rn_forward_diversion(f->forward) : NULL);
}

/* ---- the object ---- */

int rn_proxy_init(void *mem, const struct rn_module_env *env, struct rn_director *director,
                  void *shared, struct rn_proxy **out) {
  if (rn_proxy_footprint(env->topo) == 0)
    return RN_ERR_INVAL;
  const struct layout l = layout_of(env->topo);
  uint8_t *base = mem;
  struct rn_proxy *f = mem;
  *f = (struct rn_proxy){ .env = env,
                          .director = director,
                          .wheel = rn_quic_wheel(env->quic),
                          .hedges = (struct rn_hedge *)(void *)(base + l.hedges) };
  rn_slab_init(base + l.slots, sizeof(struct slot), slot_count(env->topo), &f->slots);
  if (shared != NULL && env->topo->lcore_count > 1)
    f->budgets = (void *)((uint8_t *)shared + budgets_at(env->topo));
  rn_worker_meters_init(&f->meters, &env->page->workers);
  rn_outcomes_init(&f->outcomes,
                   shared != NULL ? (void *)((uint8_t *)shared + places_bytes(env->topo)) : NULL,
                   env->topo->lcore_count, env->lcore_idx);
  int err = rn_upstream_init(base + l.pool, env, WAITERS, &f->pool);
  struct rn_forward_params fp = {
    .slots = { .shared = shared,
               .lcores = env->topo->lcore_count,
               .lcore_idx = env->lcore_idx,
               .wake = env->wake },
    .boards = { shared != NULL ? (uint8_t *)shared + boards_at(env->topo) : NULL,
                RN_LOAD_SLOTS_MAX },
    .grace_ns = &env->topo->config.director.grace_ns,
    .limits = forward_limits(env->topo),
    .config = { .replay_bytes = REPLAY_BYTES, .learns_marks = true },
    .quic = env->quic,
    .pool = f->pool,
    .server = env->rpc,
    .ops = &ops,
    .ctx = f
  };
  env->rand(NULL, (uint8_t *)&fp.seed, sizeof(fp.seed));
  env->rand(NULL, (uint8_t *)&f->name_seed, sizeof(f->name_seed));
  f->name_seed = rn_outcomes_seed(&f->outcomes, f->name_seed);
  memcpy(fp.hash_key, &f->name_seed, sizeof(f->name_seed));
  if (err == RN_OK)
    err = rn_forward_init(base + l.forward, &fp, &f->forward);
  if (err != RN_OK)
    return err;
  f->dispatch = rn_forward_dispatch(f->forward);
  rn_rpc_server_add_holder(env->rpc, rn_forward_holder(f->forward));
  take_routes(f);
  *out = f;
  return RN_OK;
}

struct rn_pool *rn_proxy_pool(struct rn_proxy *f) { return f->pool; }
struct rn_forward *rn_proxy_forward(struct rn_proxy *f) { return f->forward; }

uint64_t rn_proxy_refuser(const struct rn_proxy *f, uint32_t idx, const char *method, size_t len) {
  const struct refuser *r = &f->refusers[idx];
  const bool fits = r->method_key == method_key(f->name_seed, method, len, false) ||
                    r->method_key == method_key(f->name_seed, method, len, true);
  return fits && rn_wheel_now(f->wheel) < r->at_ns + REFUSER_NS ? r->worker_key : 0;
}

int rn_proxy_check(const struct rn_proxy *f) {
  return rn_pool_check(f->pool) == RN_OK ? rn_forward_check(f->forward) : RN_ERR_STATE;
}

/* ---- the module ---- */

static bool is_needed(const struct rn_config *c) { return rn_upstream_is_needed(c, false); }

static size_t shared_bytes(const struct rn_topo *t) {
  return boards_at(t) + (t->config.director.enabled ? rn_boards_bytes(RN_LOAD_SLOTS_MAX) : 0);
}

static int init(void *self, const struct rn_module_env *env, void *shared) {
  struct rn_proxy *f;

  return rn_proxy_init(self, env, rn_modules_find(env->modules, &rn_module_director), shared, &f);
}

/* Another lcore rings when this one's turn has come for a slot. */
static uint32_t turn(void *self) {
  struct rn_dispatch *d = ((struct rn_proxy *)self)->dispatch;
  if (!rn_dispatch_is_due(d))
    return 0;
  rn_dispatch_feed(d);
  return 1;
}

static int proxy_sleep(void *self) {
  const struct rn_proxy *f = self;
  return rn_slots_sleep(&f->dispatch->slots) ? RN_TOPO_FD_LCORE(f->env->lcore_idx) : -1;
}

static void awake(void *self, bool rang) { (void)self, (void)rang; }

/* Takes the configuration that the director has taken, with its routes. */
static void configure(void *self, const struct rn_module_env *env) {
  struct rn_proxy *f = self;
  rn_upstream_configure(f->pool, env, WAITERS);
  take_routes(f);
  rn_forward_reroute(f->forward);
  for (uint32_t i = 0; i < RN_DIRECTOR_PLACES; i++)
    rn_upstream_revive(f->pool, workers_of(f, i));
  keep_warm(f);
}

/* WORKERS: the director module has handled the message already. */
static int message(void *self, const struct rn_msg *m) {
  struct rn_proxy *f = self;
  if (m->type == RN_MSG_LEAVER)
    return proxy_take_leaver(f, m);
  if (m->type == RN_MSG_CTL_DRAIN) {
    rn_forward_drain(f->forward);
    return RN_OK;
  }
  rn_modules_watch(f->env->modules, f, f->env->topo->lcore_count > 1);
  const uint32_t place = rn_director_changed(f->director, m);
  if (place != RN_ROUTE_NONE)
    rn_proxy_changed(self, place);
  return RN_OK;
}

static void publish(void *self, struct rn_lcore_stats *out) {
  struct rn_proxy *f = self;
  proxy_meters_refresh(f);
  const struct rn_forward_stats *s = rn_forward_stats(f->forward);
  static_assert(sizeof(*s) == sizeof(out->forward), "made from the same list");
  memcpy(&out->forward, s, sizeof(*s));
  out->forward.ended_route = rn_director_ended(f->director);
  rn_upstream_publish(f->pool, out);
#define RN_METRIC(name, kind, unit, help) out->queue.name += f->dispatch->stats.name;
#include "schema/metrics/queue.def"
#undef RN_METRIC
}

static void tidy(void *self, void (*give_back)(void *mem, size_t n)) {
  rn_forward_tidy(((struct rn_proxy *)self)->forward, give_back);
}

const struct rn_module rn_module_proxy = {
  .name = "forwarding",
  .shared_bytes = shared_bytes,
  .footprint = rn_proxy_footprint,
  .is_needed = is_needed,
  .init = init,
  .messages = RN_MODULE_WANTS(WORKERS) | RN_MODULE_WANTS(LEAVER) | RN_MODULE_WANTS(CTL_DRAIN),
  .message = message,
  .configure = configure,
  .publish = publish,
  .tidy = tidy,
  .turn = turn,
  .sleep = proxy_sleep,
  .awake = awake,
};
