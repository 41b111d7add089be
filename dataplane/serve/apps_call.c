/* dataplane/serve/apps_call.c: handlers of the methods that applications serve, and the life of a
 * call. */
#include "dataplane/serve/apps_priv.h"
#include "quic/liveness.h"
#include "util/err.h"
#include "util/layout.h"
#include "wire/rpc.h"

#include <stddef.h>
#include <string.h>

static struct app_method *method_of(const struct rn_handler *h) {
  return RN_LIST_ENTRY(h, struct app_method, handler);
}

static struct app_call *call_of(struct rn_call *rpc) {
  return *(struct app_call **)rn_call_scratch(rpc);
}

/* ---- life ---- */

/* NULL: there is no slot. */
static inline struct app_call *app_call_new(struct app_method *m, struct rn_call *rpc) {
  struct apps *a = m->apps;
  struct app_call *c = rn_slab_take(a->calls);
  if (c == NULL)
    return NULL;
  rn_clear((uint8_t *)c + offsetof(struct app_call, rpc),
           offsetof(struct app_call, entry.w) - offsetof(struct app_call, rpc));
  c->number = ((c->number >> 32) + 1) << 32 | rn_slab_idx(a->calls, c);
  c->rpc = rpc;
  c->method = m;
  m->calls++;
  c->entry.method = &m->wait;
  c->entry.w.client = rn_quic_conn_idx(rn_call_conn(rpc));
  c->entry.w.caller_key = rn_call_caller_key(rpc);
  rn_list_init(&c->node);
  rn_list_init(&c->due);
  *(struct app_call **)rn_call_scratch(rpc) = c;
  return c;
}

static inline void leave_caller(struct app_call *c) {
  if (c->rpc == NULL)
    return;
  if (!c->has_request) /* on_cancel may still be called */
    *(struct app_call **)rn_call_scratch(c->rpc) = NULL;
  c->rpc = NULL;
  if (c->is_stream && c->app != NULL)
    --*apps_streams(c->method->apps, c->app, c->entry.w.client);
}

void apps_call_detach(struct app_call *c) {
  leave_caller(c);
  c->detached_ns = apps_now(c->method->apps);
  c->app->has_callerless = true;
}

/* c no longer has a place in its attachment. */
static void leave_app(struct app_call *c) {
  if (c->is_probe)
    apps_outliers_probe_lost(c);
  c->app->in_flight--;
  apps_room_leave(c);
  rn_list_remove(&c->node);
  rn_list_remove(&c->due);
  c->app = NULL;
}

void apps_call_free(struct apps *a, struct app_call *c) {
  leave_caller(c);
  if (c->app != NULL) {
    leave_app(c);
  } else {
    rn_list_remove(&c->node);
    if (c->is_owed)
      apps_drain_settle(a, c);
  }
  rn_admission_leave(&a->admission, &c->entry);
  apps_method_release(c->method);
  rn_slab_give(a->calls, c);
}

void apps_call_free_place(struct apps *a, struct app_call *c) {
  c->entry.vacated_ns = apps_now(a);
  rn_admission_vacate(&a->admission, &c->entry);
}

__attribute__((noinline)) int apps_call_keep(struct app_call *c) {
  if (c->is_kept || c->is_stream)
    return RN_OK;
  if (c->params_bytes <= sizeof(c->small)) {
    memcpy(c->small, c->params, c->params_bytes);
    c->params = c->small;
  } else if (rn_call_hold(c->rpc, &c->params) != RN_OK) {
    return RN_ERR_LIMIT;
  }
  c->is_kept = true;
  return RN_OK;
}

/* ---- calls that an attachment does not finish ---- */

/* Counts the attempt that c's application has taken with it. Returns whether to make another here.
 * A dispatcher does that itself, and prefers another worker. */
static bool retries(const struct apps *a, struct app_call *c) {
  struct rn_context x;
  rn_call_context(c->rpc, &x);
  if (c->retry.attempts == 0)
    c->retry.attempts = x.attempts;
  if (c->sent >= c->params_bytes) /* an application runs no call that it has only in part */
    c->past = rn_bitset_has(&c->method->idempotent, c->app->idx) ? PAST_RAN_IDEMPOTENT : PAST_RAN;
  c->needs_mark |= c->past == PAST_RAN_IDEMPOTENT && (x.traits & RN_TRAIT_REPEATS) == 0;
  const struct rn_retry_call call = {
    .can_resend = !c->entry.no_queue && c->method->state == METHOD_SERVED && c->is_kept &&
                  c->up_left == c->offered && c->entry.w.deadline_ns - 1 >= apps_now(a),
    .is_idempotent = c->past != PAST_RAN,
  };
  return rn_retry_decide(&c->retry, (struct rn_setback){ .kind = RN_SETBACK_LOST }, call) !=
         RN_RETRY_NO;
}

/* For a call that has not run. A stream's items are gone, but its dispatcher may still have them,
 * and takes the refusal as a reason to go elsewhere. */
static bool may_move(const struct app_call *c) {
  return !c->is_stream && c->up_left == 0 &&
         (c->entry.no_queue || (c->is_kept && c->method->state == METHOD_SERVED));
}

static void take_back(struct apps *a, struct app_call *c) {
  leave_app(c);
  c->sent = 0;
  c->metadata_bytes = 0;
  if (c->past == PAST_NONE)
    c->past = PAST_GIVEN;
  rn_call_drop_metadata(c->rpc);
  rn_call_unreserve(c->rpc);
  apps_queue_again(a, c);
}

void apps_call_orphan(struct apps *a, struct app_call *c, bool is_untaken) {
  apps_queue_withhold(a, c);
  if (c->rpc == NULL) {
    apps_call_free(a, c);
    return;
  }
  if (is_untaken ? may_move(c) : retries(a, c)) {
    a->stats.repeated += !is_untaken;
    take_back(a, c);
    return;
  }
  a->stats.lost++;
  c->app->lost++;
  apps_queue_refuse(a, c, RN_REASON_APP_LOST);
}

int apps_call_returned(struct apps *a, struct app_call *c) {
  if (!c->is_returnable || c->up_left > 0)
    return RN_ERR_CORRUPT;
  apps_leave_attached(a, c->app); /* control may not have told us yet */
  if (c->rpc != NULL)
    take_back(a, c);
  else
    apps_call_free(a, c);
  return RN_OK;
}

void apps_call_given_back(struct apps *a, struct app_call *c, bool may_have_run, const char *text,
                          uint16_t text_bytes) {
  struct rn_call *rpc = c->rpc;
  /* A call that has not run uses no attempt, so it must not come to this attachment for ever. */
  const bool still_serves = rn_bitset_has(&c->method->wait.threads, c->app->idx);
  if (rpc == NULL) {
    apps_call_free(a, c);
    return;
  }
  if (may_have_run ? retries(a, c) : !still_serves && may_move(c)) {
    a->stats.repeated += may_have_run;
    take_back(a, c);
    return;
  }
  struct rn_status st = apps_queue_status(c, RN_REASON_APP_LOST);
  st.has &= still_serves ? ~(RN_HAS(NO_ROOM) | RN_HAS(NO_PLACE)) : UINT32_MAX;
  st.text = text;
  st.text_bytes = text_bytes;
  a->stats.lost++;
  c->app->lost++;
  apps_call_free(a, c);
  rn_call_reject(rpc, &st);
}

/* ---- handlers ---- */

/* Whether all attachments of the method lack the mark. The last one's mark outlasts it. */
static bool lacks_mark(struct rn_call *rpc, const struct rn_handler *h) {
  const struct app_method *m = method_of(h);
  return !h->is_idempotent && !rn_bitset_meets(&m->wait.threads, &m->idempotent) &&
         (m->wait.threads.count != 0 || !rn_call_may_turn_back(rpc) ||
          (rn_call_traits(rpc) & RN_TRAIT_LAST_RESORT) != 0);
}

static __attribute__((noinline)) void refuse_unmarked(struct apps *a, struct app_call *c) {
  struct rn_call *rpc = c->rpc;
  if (c->method->wait.promised > 0 ||
      c->entry.ticket != 0) /* uses up its grant, whose slot would idle */
    (void)rn_admission_call(&a->admission, &c->entry);
  apps_call_free(a, c);
  rn_call_refuse_unmarked(rpc);
}

/* Returns the call if it has a place now. */
static inline __attribute__((always_inline)) struct app_call *admit(struct rn_call *rpc,
                                                                    uint64_t limit_ns) {
  struct app_method *m = method_of(rn_call_handler(rpc));
  struct apps *a = m->apps;
  struct app_call *c = app_call_new(m, rpc);
  if (c == NULL) {
    a->stats.refused++;
    const struct rn_status st = rn_reason_status(RN_REASON_APP_OPEN_CALLS, RN_HAS(NOT_RUN));
    rn_call_reject(rpc, &st);
    return NULL;
  }
  struct rn_entry *e = &c->entry;
  e->is_stream = c->is_stream = m->handler.kind == RN_HANDLER_STREAMING;
  const struct rn_context *x = rn_call_fields(rpc);
  e->no_queue = c->is_dispatched = (x->has & RN_HAS(NO_QUEUE)) != 0;
  e->ticket = (uint32_t)x->ticket;
  e->w.since_ns = apps_now(a);
  e->w.deadline_ns = limit_ns;
  const uint64_t deadline_ns = rn_call_deadline(rpc);
  const uint8_t traits = x->traits;
  e->w.is_silent = deadline_ns == 0 || (traits & RN_TRAIT_UNNAMED) != 0;
  e->w.waited_ms = e->w.is_silent ? x->waited_ms : 0;
  e->w.has_timer = deadline_ns != 0 && deadline_ns == e->w.deadline_ns;
  c->needs_mark = (traits & RN_TRAIT_IF_MARKED) != 0 && !c->is_stream;
  if (c->needs_mark && lacks_mark(rpc, &m->handler)) {
    refuse_unmarked(a, c);
    return NULL;
  }
  if ((traits & RN_TRAIT_LAST_RESORT) != 0 && e->no_queue)
    apps_drain_keep(a, c);
  if (rn_outcomes_has_news(&a->outcomes))
    apps_outliers_hear(a);
  const enum rn_verdict verdict = rn_admission_call(&a->admission, e);
  if (verdict == RN_PLACED)
    return c;
  apps_queue_unplaced(a, c, verdict);
  return NULL;
}

static void on_admit(struct rn_call *rpc, bool is_whole) {
  struct app_call *c = admit(rpc, rn_call_limit_ns(rpc));
  if (c != NULL && !is_whole)
    apps_slow_await_request(c->method->apps, c);
}

static bool on_start(struct rn_call *rpc, const uint8_t *params, size_t len, uint64_t limit_ns) {
  struct app_call *c = admit(rpc, limit_ns);
  return c != NULL && apps_give_small(c, params, len);
}

static void on_claim(struct rn_call *rpc, const struct rn_handler *h, const struct rn_claim *claim,
                     bool may_reserve) {
  struct apps *a = method_of(h)->apps;
  struct app_call *c = app_call_new(method_of(h), rpc);
  if (c != NULL) {
    c->entry.is_stream = h->kind == RN_HANDLER_STREAMING;
    c->entry.only_asks = !may_reserve;
    c->entry.ticket = claim->ticket;
    if (c->method->state == METHOD_SERVED &&
        rn_admission_claim(&a->admission, &c->entry, rn_quic_conn_born_ns(rn_call_conn(rpc))) ==
            RN_WAITS)
      return;
    apps_call_free(a, c);
  }
  rn_claim_end(rpc);
}

static void on_request(struct rn_call *rpc, const uint8_t *params, size_t len) {
  struct app_call *c = call_of(rpc);
  struct apps *a = c->method->apps;
  c->params = params;
  c->params_bytes = len;
  c->has_request = true;
  if (c->entry.w.since_ns != apps_now(a)) /* a timeout counts from the request's last byte */
    c->entry.w.deadline_ns = rn_call_limit_ns(rpc);
  if (!rn_list_empty(&c->node))
    rn_list_remove(&c->node);
  if (c->entry.state == RN_ENTRY_PLACED)
    apps_queue_give(a, c);
  else if (apps_call_keep(c) != RN_OK)
    apps_queue_refuse(a, c, RN_REASON_APP_QUEUE_MEMORY);
  else if (c->entry.state == RN_ENTRY_NEW) /* it has given its slot back: apps_slow.c */
    apps_queue_again(a, c);
  else
    apps_queue_note_whole(a, c);
}

static void on_open(struct rn_call *rpc) { on_request(rpc, NULL, 0); }

static int on_item(struct rn_call *rpc, const uint8_t *data, size_t len) {
  struct app_call *c = call_of(rpc);
  if (len == 0 && c->app != NULL && !c->app->takes_empty) {
    apps_up_ended(c);
    rn_call_no_empty(rpc, RN_WIRE_NO_EMPTY("the library of the service"));
    return RN_OK;
  }
  int err = apps_send_item(c->method->apps, c, data, len);
  c->is_refused = err != RN_OK;
  return err;
}

static bool takes_items(struct rn_call *rpc) {
  struct app_call *c = call_of(rpc);
  c->is_refused = c->app == NULL || !apps_takes_item(c->method->apps, c);
  return !c->is_refused;
}

static void on_end(struct rn_call *rpc) {
  struct app_call *c = call_of(rpc);
  c->says_end = true;
  if (c->app != NULL)
    apps_due(c);
}

static void on_writable(struct rn_call *rpc) {
  struct app_call *c = call_of(rpc);
  apps_tell_window(c->method->apps, c);
}

static void on_cancel(struct rn_call *rpc) {
  struct app_call *c = call_of(rpc);
  if (c == NULL)
    return;
  struct apps *a = c->method->apps;
  a->stats.cancelled += !c->entry.is_claim;
  rn_admission_given_up(&a->admission, &c->entry);
  if (c->app == NULL) {
    apps_call_free(a, c);
    return;
  }
  if (c->method->trouble != NULL && c->entry.has_spoken) /* the caller has had enough of a stream */
    apps_outliers_ended(a, c, false);
  apps_call_detach(c);
  c->says_cancel = true;
  apps_due(c);
}

const struct rn_handler apps_unary = { .kind = RN_HANDLER_UNARY,
                                       .request = on_request,
                                       .start = on_start,
                                       .lacks_mark = lacks_mark,
                                       .admit = on_admit,
                                       .claim = on_claim,
                                       .room = apps_room_came,
                                       .cancel = on_cancel };
const struct rn_handler apps_streaming = { .kind = RN_HANDLER_STREAMING,
                                           .open = on_open,
                                           .item = on_item,
                                           .takes = takes_items,
                                           .end = on_end,
                                           .writable = on_writable,
                                           .admit = on_admit,
                                           .claim = on_claim,
                                           .room = apps_room_came,
                                           .cancel = on_cancel };
