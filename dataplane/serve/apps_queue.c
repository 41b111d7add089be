/* dataplane/serve/apps_queue.c: carries out what wait/admission.h decides: calls wait, start or are
 * refused, and claims are granted. An attachment is a thread there. */
#include <string.h>

#include "dataplane/serve/apps_priv.h"
#include "quic/liveness.h"
#include "quic/window.h"
#include "util/err.h"
#include "wire/rpc.h"

#define WITHHELD_NS UINT64_C(1000000000)
#define COUNT_NS    UINT64_C(50000000) /* between two counts of the places, for the metrics */

static_assert(RN_ATTACH_APPS_MAX <= RN_THREADS && RN_ATTACH_GROUPS_MAX < RN_GROUPS,
              "each has a count");
static_assert(RN_ATTACH_GROUP_FREE == RN_GROUP_FREE, "passed on as it is");

static struct app_call *call_at(const struct rn_entry *e) {
  return RN_LIST_ENTRY(e, struct app_call, entry);
}

struct app_call *apps_queue_first(const struct app_method *m) {
  const struct rn_entry *e = rn_wait_method_first(&m->wait);
  return e != NULL ? call_at(e) : NULL;
}

static bool context_has(const struct app_call *c, uint32_t field) {
  struct rn_context x;
  rn_call_context(c->rpc, &x);
  return (x.has & field) != 0;
}

/* ---- calls with a place ---- */

static __attribute__((noinline)) void await_ring(struct apps *a, struct attached *app,
                                                 struct app_call *c) {
  c->entry.no_queue &= !c->is_stream; /* it gets credit from now on */
  rn_bitset_add(&a->polled, app->idx);
  if (apps_call_keep(c) == RN_OK)
    rn_list_push_back(&app->ready, &c->node);
  else
    apps_queue_refuse(a, c, RN_REASON_APP_QUEUE_MEMORY);
}

void apps_queue_give(struct apps *a, struct app_call *c) {
  struct attached *app = &a->apps[c->entry.thread];
  if (!rn_list_empty(&app->ready) || apps_give(a, app, c) != RN_OK)
    await_ring(a, app, c);
}

uint32_t apps_queue_give_ready(struct apps *a, struct attached *app) {
  uint32_t n = 0;
  for (; !rn_list_empty(&app->ready); n++) {
    struct app_call *c = RN_LIST_ENTRY(app->ready.next, struct app_call, node);
    rn_list_remove(&c->node);
    const int err = apps_give(a, app, c);
    if (err == RN_ERR_PROTO) {
      apps_divert(a, app, c);
    } else if (err != RN_OK) {
      rn_list_push_front(&app->ready, &c->node);
      break;
    }
  }
  return n;
}

/* c has its place, and its params are kept if they have come. */
static void go_on(struct apps *a, struct app_call *c) {
  if (c->is_owed)
    apps_drain_settle(a, c);
  if (c->has_request)
    apps_queue_give(a, c);
  else
    apps_slow_await_request(a, c);
}

void apps_queue_withhold(struct apps *a, struct app_call *c) {
  struct rn_entry *e = &c->entry;
  a->withheld[e->thread] += e->has_slot;
  if (e->group != 0) {
    a->withheld[RN_THREADS + e->group] += 1 + e->extra;
    rn_wheel_set(a->wheel, &a->release, apps_now(a) + WITHHELD_NS);
  }
  e->has_slot = false;
  e->group = 0;
  e->extra = 0;
}

void apps_queue_release(struct apps *a, uint32_t count) {
  for (; a->withheld[count] > 0; a->withheld[count]--)
    rn_slots_give(&a->admission.slots, count);
}

static void on_release(struct rn_timer *t) {
  for (uint32_t count = RN_THREADS; count < RN_ADMISSION_COUNTS; count++)
    apps_queue_release(RN_LIST_ENTRY(t, struct apps, release), count);
}

/* ---- calls without one ---- */

/* Whether the caller should keep a call that has not run, and send it here again. */
static bool may_come_again(const struct app_call *c, enum rn_reason why) {
  if (why == RN_REASON_APP_LOST)
    return !c->entry.no_queue && c->retry.attempts < RN_RETRY_ATTEMPTS;
  return why == RN_REASON_APP_QUEUE_MEMORY ||
         (why == RN_REASON_APP_QUEUE_FULL && c->entry.w.caller_key != 0);
}

/* A call that may have run ends as lost, whatever keeps it from another attempt. */
struct rn_status apps_queue_status(const struct app_call *c, enum rn_reason why) {
  struct rn_status st = rn_reason_status(RN_REASON_APP_LOST, RN_HAS(ATTEMPTS));
  if (c->past <= PAST_GIVEN)
    st = rn_reason_status(why, RN_HAS(NOT_RUN) | (may_come_again(c, why) ? RN_HAS(NO_ROOM) : 0));
  /* Only its dispatcher still has a stream's items, so the stream has to wait there. */
  if (c->past <= PAST_GIVEN && why == RN_REASON_APP_LOST && c->is_stream && c->entry.no_queue)
    st.has |= RN_HAS(NO_PLACE);
  /* A request can also end a service that has only a part of it. */
  st.has |= c->entry.no_queue && c->retry.attempts > 0 ? RN_HAS(ATTEMPTS) : 0;
  st.has |= c->past == PAST_RAN_IDEMPOTENT ? RN_HAS(IDEMPOTENT) : 0;
  st.attempts = c->retry.attempts;
  return st;
}

void apps_queue_refuse(struct apps *a, struct app_call *c, enum rn_reason why) {
  struct rn_call *rpc = c->rpc;
  const bool is_claim = c->entry.is_claim;
  const struct rn_status st = apps_queue_status(c, why);
  apps_call_free(a, c);
  if (is_claim) {
    rn_claim_end(rpc);
    return;
  }
  a->stats.given_up += why == RN_REASON_APP_GONE;
  a->stats.refused += why == RN_REASON_APP_QUEUE_FULL || why == RN_REASON_APP_QUEUE_MEMORY;
  a->admission.stats.full += why == RN_REASON_APP_QUEUE_MEMORY;
  a->admission.stats.turned_back += why == RN_REASON_APP_AWAY;
  rn_call_reject(rpc, &st);
}

#define HUNG_CALLS 5u

static bool is_given_up(const struct rn_list *node) {
  return RN_LIST_ENTRY(node, struct app_call, node)->rpc == NULL;
}

/* Whether all threads of a method read nothing, and have outlasted the callers of several calls.
 * A thread that is blocked by a job whose caller still waits is only busy. */
static bool hangs(const struct apps *a, const struct rn_wait_method *d) {
  uint32_t calls = 0;
  RN_BITSET_EACH (i, &d->threads) {
    const struct attached *app = &a->apps[i];
    if (!app->is_stalled || rn_list_empty(&app->calls) || !is_given_up(app->calls.next) ||
        !is_given_up(app->calls.prev))
      return false;
    calls += app->in_flight;
  }
  return calls >= HUNG_CALLS;
}

static void send_away(struct apps *a, struct app_call *c, enum rn_verdict why) {
  struct rn_call *rpc = c->rpc;
  if (why == RN_EXPIRED) {
    apps_queue_refuse(a, c,
                      c->method->wait.threads.count == 0 ? RN_REASON_APP_WAITED
                                                         : RN_REASON_DEADLINE_WAITING);
    return;
  }
  if (c->entry.is_claim || why != RN_TURNED_BACK) {
    apps_queue_refuse(a, c, why == RN_SHED ? RN_REASON_APP_SHED : RN_REASON_APP_QUEUE_FULL);
    return;
  }
  const struct rn_status st =
      apps_queue_status(c, hangs(a, &c->method->wait) ? RN_REASON_APP_HUNG : RN_REASON_APP_BUSY);
  apps_call_free(a, c);
  rn_call_send_back(rpc, &st);
}

/* A client that speaks only the Rust crate's protocol does not retry a call that has not run. A
 * director drops a large request once it has a slot. */
bool apps_can_go_elsewhere(const struct app_call *c) {
  return !c->had_slot && rn_quic_conn_has_blocks(rn_call_conn(c->rpc)) &&
         (rn_call_traits(c->rpc) & RN_TRAIT_LAST_RESORT) == 0;
}

void apps_queue_note_whole(struct apps *a, struct app_call *c) {
  if (c->params_bytes > RN_QUIC_FIRST_WINDOW)
    rn_list_push_back(&a->whole, &c->node);
}

void apps_queue_turn_back_whole(struct apps *a, const struct app_method *m) {
  for (struct rn_list *n = a->whole.next; n != &a->whole;) {
    struct app_call *c = RN_LIST_ENTRY(n, struct app_call, node);
    n = n->next;
    if (c->method != m || !c->is_dispatched || !context_has(c, RN_HAS(ATTEMPTS)))
      continue;
    a->admission.stats.turned_back++;
    send_away(a, c, RN_TURNED_BACK);
  }
}

void apps_queue_unplaced(struct apps *a, struct app_call *c, enum rn_verdict verdict) {
  RN_BITSET_EACH (i, &c->method->wait.threads)
    a->apps[i].full += rn_bitset_has(&a->admission.open, i);
  if (c->method->state != METHOD_SERVED) {
    apps_queue_refuse(a, c, RN_REASON_APP_GONE);
  } else if (verdict != RN_WAITS) {
    send_away(a, c, verdict);
  } else if (a->is_draining && apps_can_go_elsewhere(c)) {
    apps_queue_refuse(a, c, RN_REASON_DRAINING);
  } else if (c->method->wait.threads.count == 0 && context_has(c, RN_HAS(STANDBY))) {
    apps_queue_refuse(a, c, RN_REASON_APP_AWAY);
  } else {
    a->stats.waited += c->retry.attempts == 0;
    if (c->past > PAST_GIVEN)
      rn_call_has_run(c->rpc);
    if (!c->has_request)
      apps_slow_watch(a);
    else
      apps_queue_note_whole(a, c);
    rn_call_wait(c->rpc);
  }
}

void apps_queue_again(struct apps *a, struct app_call *c) {
  if (a->apps[c->entry.thread].state != APP_OPEN)
    apps_queue_withhold(a, c);
  rn_list_remove(&c->node);
  rn_admission_leave(&a->admission, &c->entry);
  const bool can_stay =
      c->method->state == METHOD_SERVED && (c->is_kept || c->is_stream || !c->has_request);
  if (!can_stay && c->entry.no_queue) {
    a->admission.stats.turned_back++;
    send_away(a, c, RN_TURNED_BACK);
    return;
  }
  if (!can_stay) {
    apps_queue_refuse(a, c, RN_REASON_APP_GONE);
    return;
  }
  if (!c->has_request) /* the time of its upload does not count */
    c->entry.w.deadline_ns = rn_call_limit_ns(c->rpc);
  const enum rn_verdict verdict = rn_admission_call(&a->admission, &c->entry);
  if (verdict == RN_PLACED)
    go_on(a, c);
  else
    apps_queue_unplaced(a, c, verdict);
}

/* ---- what the admission asks ---- */

static void on_start(void *ctx, struct rn_entry *e) {
  struct apps *a = ctx;
  struct app_call *c = call_at(e);
  if (a->env->page != NULL)
    rn_stats_hist_add(a->env->page, RN_HIST_queue_wait_ns, apps_now(a) - e->w.since_ns, 1);
  rn_list_remove(&c->node);
  go_on(a, c);
  rn_call_proceed(c->rpc);
}

static void on_grant(void *ctx, struct rn_entry *e) {
  if (!rn_claim_grant(call_at(e)->rpc, e->room | (e->is_open_to_ticket ? RN_CLAIM_BY_TICKET : 0)))
    send_away(ctx, call_at(e), RN_QUEUE_FULL);
}

static void on_end(void *ctx, struct rn_entry *e, enum rn_verdict why) {
  send_away(ctx, call_at(e), why);
}

static uint64_t rtt_ns(void *ctx, const struct rn_entry *e) {
  (void)ctx;
  return rn_quic_conn_rtt_ns(rn_call_conn(call_at(e)->rpc));
}

static uint64_t least_rtt_ns(void *ctx, const struct rn_entry *e) {
  (void)ctx;
  return rn_quic_conn_least_rtt_ns(rn_call_conn(call_at(e)->rpc));
}

/* A job may outlast its connection, whose index may then belong to another client. */
static uint32_t origin(void *ctx, const struct rn_entry *e) {
  const struct apps *a = ctx;
  const struct rn_quic_conn *conn = rn_quic_conn_at(a->env->quic, e->w.client);
  uint64_t ip[2];
  if (e->state == RN_ENTRY_PLACED && rn_quic_conn_born_ns(conn) > e->placed_ns)
    return rn_account_id(0, e->placed_ns);
  if (!e->is_claim && !call_at(e)->is_dispatched && e->ticket == 0)
    return rn_account_id(rn_account_id(a->env->lcore_idx, e->w.client), rn_quic_conn_born_ns(conn));
  memcpy(ip, rn_quic_conn_remote(conn)->ip, sizeof(ip));
  return rn_account_id(rn_account_id(0, ip[0]), ip[1]);
}

/* Half of the ring stays free for the items and cancellations of the calls that have begun. */
static bool keeps_up(void *ctx, uint32_t thread) {
  struct apps *a = ctx;
  struct attached *app = &a->apps[thread];
  return rn_list_empty(&app->ready) && rn_ring_used(&app->down) < a->admission.threads[thread].easy;
}

static bool sleeps(void *ctx, uint32_t thread) {
  return rn_ring_sleeps(&((struct apps *)ctx)->apps[thread].down);
}

static bool has_many(void *ctx, struct rn_entry *e, uint32_t most) {
  struct apps *a = ctx;
  struct app_call *c = call_at(e);
  uint32_t streams = 0;
  const struct rn_bitset open = rn_bitset_select(&e->method->threads, &a->admission.open, true);
  RN_BITSET_EACH (i, &open)
    streams += *apps_streams(a, &a->apps[i], e->w.client);
  a->stats.held_back += streams >= most && !c->was_held_back;
  c->was_held_back |= streams >= most;
  return streams >= most;
}

static bool is_stalled(void *ctx, const struct rn_entry *e) {
  (void)ctx;
  if (!rn_call_is_stalled(call_at(e)->rpc))
    return false;
  rn_call_ask(call_at(e)->rpc); /* the last PING may have been lost */
  return true;
}

static void wake(void *ctx, uint32_t lcore_idx) { rn_app_maps_wake_lcore(ctx, lcore_idx); }

size_t apps_queue_shared_bytes(uint32_t lcores) {
  return RN_TICKETS * sizeof(uint64_t) + rn_slots_shared_bytes(lcores, RN_ADMISSION_COUNTS);
}

void apps_queue_init(struct apps *a, void *shared) {
  void *places = (uint64_t *)shared + RN_TICKETS;
  static const struct rn_admission_ops ops = { .start = on_start,
                                               .grant = on_grant,
                                               .end = on_end,
                                               .rtt_ns = rtt_ns,
                                               .least_rtt_ns = least_rtt_ns,
                                               .origin = origin,
                                               .keeps_up = keeps_up,
                                               .sleeps = sleeps,
                                               .has_many = has_many,
                                               .is_stalled = is_stalled,
                                               .last_resorts = apps_drain_last_resorts };
  apps_slow_init(a);
  rn_timer_init(&a->release, on_release);
  rn_admission_init(&a->admission,
                    &(struct rn_admission_params){ .slots = { places, a->env->topo->lcore_count,
                                                              a->env->lcore_idx, wake, a->maps },
                                                   .tickets = shared,
                                                   .wheel = a->wheel,
                                                   .waiting = a->waiting,
                                                   .ops = &ops,
                                                   .ctx = a });
  a->admission.batch = a->env->topo->config.apps.batch;
  a->admission.is_adaptive = a->env->topo->config.apps.adaptive_limit;
}

/* ---- metrics ---- */

static void count(struct apps *a, uint32_t idx, uint32_t places) {
  const uint32_t used = rn_slots_used(&a->admission.slots, idx);
  a->stats.places += places;
  a->stats.places_used += used < places ? used : places;
}

/* Of a thread's own places and those of a method's group, the smaller number counts. */
static void count_places(struct apps *a) {
  bool counted[RN_ADMISSION_COUNTS] = { false };
  a->stats.places = a->stats.places_used = 0;
  for (const struct rn_list *n = a->methods.next; n != &a->methods; n = n->next) {
    const struct rn_wait_method *d = &RN_LIST_ENTRY(n, struct app_method, node)->wait;
    RN_BITSET_EACH (i, &d->declared) {
      const uint32_t own = a->admission.threads[i].own_slots;
      const uint32_t of_group = a->admission.group_slots[d->groups[i]];
      const bool is_own = d->groups[i] == 0 || (own != 0 && own <= of_group);
      const uint32_t idx = is_own ? i : RN_THREADS + d->groups[i];
      if (!counted[idx])
        count(a, idx, is_own ? own : of_group);
      counted[idx] = true;
    }
  }
}

void apps_queue_publish(struct apps *a, struct rn_lcore_stats *out) {
  if (a->env->lcore_idx == 0 &&
      apps_now(a) - a->counted_ns >= COUNT_NS) { /* all lcores share them */
    a->counted_ns = apps_now(a);
    count_places(a);
  }
  a->stats.waiting = a->admission.stats.waiting;
#define RN_METRIC(name, kind, unit, help) out->queue.name += a->admission.stats.name;
#include "schema/metrics/queue.def"
#undef RN_METRIC
}
