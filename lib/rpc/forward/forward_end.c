/* lib/rpc/forward/forward_end.c: ends calls, and answers clients when no worker does. */
#include "config/config.h"
#include "quic/overdue.h"
#include "rpc/forward/forward_priv.h"
#include "util/err.h"
#include "wire/rpc.h"

#include <string.h>

/* ---- error answers ---- */

static const char *const texts[WHY_COUNT] = {
  [WHY_NO_WORKER] = RN_WIRE_NO_WORKERS,
  [WHY_LATE] = "Request timeout",
  [WHY_BROKEN] = "Connection error: Stream closed unexpectedly",
  [WHY_ROUTE] = "Internal error: server overloaded",
  [WHY_OVERLOAD] = "Internal error: server overloaded",
  /* NULL: a reset */
};

static void forward_count(struct rn_forward *f, enum fwd_why why) {
  struct rn_forward_stats *st = &f->stats;
  uint64_t *const by_why[WHY_COUNT] = {
    [WHY_NO_WORKER] = &st->errors_no_worker,
    [WHY_LATE] = &st->errors_timeout,
    [WHY_BROKEN] = &st->errors_broken,
    [WHY_ROUTE] = &st->errors_route,
    [WHY_OVERLOAD] = &st->errors_overload,
    [WHY_RESET] = &st->errors_broken,
    [WHY_UNREAD] = &st->unread,
    [WHY_CUT] = &st->cut,
  };
  st->errors++;
  ++*by_why[why];
}

static int write_text(struct rn_quic_stream *s, uint64_t id, const char *text) {
  uint8_t head[RN_WIRE_ERROR_HEAD_BYTES];
  size_t len = strlen(text);
  rn_wire_error_head(head, id, len);
  const struct rn_quic_part parts[] = { { head, sizeof(head) }, { text, len } };
  return rn_quic_stream_writev(s, parts, 2, true);
}

/* A streaming answer cannot carry an error text. So the client gets an item that failed and the end
 * marker, in one write. */
static int write_failed_item(struct rn_quic_stream *s) {
  static const char item[] = "Error processing request";
  static const uint8_t end[4];
  uint8_t head[4];
  rn_wire_put_u32(head, sizeof(item) - 1);
  const struct rn_quic_part parts[] = { { head, 4 }, { item, sizeof(item) - 1 }, { end, 4 } };
  return rn_quic_stream_writev(s, parts, 3, true);
}

/* text NULL: a reset. fin: the client has ended its half. */
static void forward_answer(struct rn_quic_stream *s, enum rn_handler_kind kind, uint64_t id,
                           const char *text, bool fin) {
  int err = RN_ERR_CLOSED;
  if (text != NULL)
    err = kind == RN_HANDLER_UNARY ? write_text(s, id, text) : write_failed_item(s);
  if (!fin && (err != RN_OK || kind == RN_HANDLER_STREAMING))
    rn_quic_stream_stop_after_answer(s);
  if (err != RN_OK)
    rn_quic_stream_reset(s, 0);
}

void end_refused(struct rn_forward *f, const struct rn_forward_route *route,
                 struct rn_quic_stream *s, enum rn_handler_kind kind, uint64_t id, enum fwd_why why,
                 bool fin) {
  if (route->meter != NULL) {
    rn_meter_error(route->meter);
    rn_meter_end(route->meter);
  }
  forward_count(f, why);
  forward_answer(s, kind, id, texts[why], fin);
}

/* ---- ends ---- */

/* Tells the route's meter, and the observer, how the call ended for its client. */
static void tell_outcome(const struct fwd_call *k, enum rn_rpc_outcome how) {
  const struct rn_forward *f = k->f;
  struct rn_meter *m = k->route->meter;
  if (k->watched != 0)
    f->watch->ended(f->watch->ctx, k->watched, how, (size_t)k->resp.end);
  if (m == NULL)
    return;
  if (how == RN_RPC_CANCELLED)
    rn_meter_end(m);
  else
    rn_meter_answered(m, forward_now(f) - (k->kind == RN_HANDLER_UNARY ? k->asked_ns : k->begun_ns),
                      1);
  if (how == RN_RPC_ERROR)
    rn_meter_error(m);
}

/* Ends and frees the call. how: the outcome of the tries that are still live. */
static void end(struct fwd_call *k, enum rn_forward_outcome how) {
  struct rn_forward *f = k->f;
  for (uint32_t i = 0; i < TRIES_AT_ONCE; i++) {
    if (try_is_live(&k->tries[i]))
      try_end(&k->tries[i], how);
  }
  if (k->client != NULL) {
    rn_quic_stream_own(k->client, &rn_quic_stream_ignored, NULL);
    if (!k->req_fin) /* else a client that still sends would get stuck before it reads our answer */
      rn_quic_stream_consume_own(k->client, (size_t)(k->req.end - k->req_credited));
  }
  buf_trim(f, &k->req, &k->small, k->req.end);
  buf_trim(f, &k->resp, NULL, k->resp.end);
  rn_wheel_cancel(f->wheel, &k->timer);
  rn_list_remove(&k->node);
  if (k->counted)
    rn_share_give(k->route->in_flight, k->holder, 1);
  k->route->calls--;
  f->stats.in_flight--;
  rn_share_give(f->call_share, k->holder, 1);
  rn_slab_give(f->slab, k);
}

static void tell_times(const struct fwd_call *k) {
  const struct rn_forward *f = k->f;
  const struct fwd_try *t = k->from;
  if (f->ops->answered == NULL)
    return;
  const struct rn_forward_times times = {
    .kind = (enum rn_handler_kind)k->kind,
    .worker = t->worker,
    .watched = k->watched,
    .is_error = k->is_error,
    .connect_ns = t->begun_ns - k->begun_ns,
    .worker_ns = t->latency_ns,
    .answer_ns = forward_now(f) - t->begun_ns - t->latency_ns,
    .asked_ns = forward_now(f) - k->asked_ns,
  };
  f->ops->answered(f->ctx, &times);
}

void end_answered(struct fwd_call *k) {
  k->f->stats.answered++;
  k->f->stats.answered_errors += k->is_error;
  tell_times(k);
  tell_outcome(k, k->is_error ? RN_RPC_ERROR : RN_RPC_RESULT);
  /* Asks the client to stop if it still sends: it could go on for ever. The published server does
   * the same. */
  if (k->kind == RN_HANDLER_STREAMING && !k->req_fin)
    rn_quic_stream_stop_after_answer(k->client);
  end(k, RN_FORWARD_ANSWERED);
}

void end_cancelled(struct fwd_call *k) {
  k->f->stats.cancelled++;
  tell_outcome(k, RN_RPC_CANCELLED);
  if (k->client != NULL) {
    rn_quic_stream_stop(k->client, 0);
    rn_quic_stream_reset(k->client, 0);
  }
  end(k, RN_FORWARD_DROPPED);
}

void end_failed(struct fwd_call *k, enum fwd_why why) {
  forward_count(k->f, why);
  tell_outcome(k, RN_RPC_ERROR);
  bool begun = k->resp.end > 0;
  /* Only a call that may run twice looks for a worker after one has got it. */
  const bool may_have_run = why == WHY_NO_WORKER && k->tried_count > 0 && k->route->cfg->idempotent;
  const char *text = may_have_run ? RN_WIRE_NO_WORKERS " (after a try that failed)" : texts[why];
  k->f->stats.errors_begun += begun && (why == WHY_BROKEN || why == WHY_RESET);
  if (k->client != NULL && k->broke && why == WHY_BROKEN) {
    rn_quic_stream_stop(k->client, 0);
    rn_quic_stream_break_off(k->client);
  } else if (k->client != NULL) {
    forward_answer(k->client, k->kind, k->id, begun ? NULL : text, k->req_fin);
  }
  end(k, why == WHY_LATE && call_waits_for_worker(k) ? RN_FORWARD_LATE : RN_FORWARD_DROPPED);
}

void end_by_worker(struct fwd_call *k, enum fwd_why why) {
  k->broke = k->kind == RN_HANDLER_STREAMING && k->resp.end > 0;
  if (!k->broke)
    end_failed(k, why);
  else if (buf_empty(&k->resp))
    end_failed(k, WHY_BROKEN);
}
