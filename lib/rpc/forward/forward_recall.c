/* lib/rpc/forward/forward_recall.c: takes requests back from a worker that has begun to fail.
 *
 * A worker is chosen at a request's first bytes. If many requests are uploaded side by side, all of
 * them have their worker before its first error comes. But a unary handler begins only with the
 * last byte, so a request whose last byte has not left can still go to another worker. */
#include "quic/liveness.h"
#include "rpc/forward/forward_priv.h"

static bool is_unsent(const struct fwd_try *t) {
  const struct fwd_call *k = t->call;
  const uint64_t unsent = t->s != NULL ? rn_quic_stream_unsent(t->s) : 0;
  return !call_is_whole(k) || t->sent < call_request_bytes(k) + unsent;
}

/* A hedged call has another worker already. Once is enough, or peers that fail alike would pass
 * each request back and forth. */
static bool may_recall(const struct fwd_call *k) {
  return k->kind == RN_HANDLER_UNARY && k->response == RESPONSE_AWAITED && !k->was_recalled &&
         (k->replay != REPLAY_NONE || k->resends) &&
         try_is_live(&k->tries[0]) != try_is_live(&k->tries[1]);
}

/* The upload begins anew, which must fit the caller's deadline. */
static bool has_time(const struct fwd_try *t) {
  const uint64_t now_ns = forward_now(t->call->f);
  return now_ns + (now_ns - t->begun_ns) < t->call->expires_ns;
}

/* A request that only its client keeps has to cross the client's link again. That would delay the
 * client's other calls after each run of bad inputs, so it takes an ejection. */
static void recall(struct fwd_call *k) {
  struct fwd_try *t = k->last;
  const bool goes_back = k->replay == REPLAY_NONE;
  if (!may_recall(k) || !try_is_live(t) || !is_unsent(t) || !has_time(t) ||
      !k->f->ops->regrets(k->f->ctx, t->worker, goes_back))
    return;
  const bool was_refused = k->reading.refused;
  k->was_recalled = k->reading.refused = true; /* so that the try does not count as one that ran */
  if (goes_back)
    try_failed(t, RN_SETBACK_UNSENT, RN_FORWARD_RECALLED, RN_REASON_FWD_BROKEN);
  else if (!try_again(t, (struct rn_setback){ .kind = RN_SETBACK_UNSENT }, RN_FORWARD_RECALLED,
                      NULL))
    k->reading.refused = was_refused;
}

void recall_on_timer(struct rn_timer *timer) {
  call_for_each(RN_LIST_ENTRY(timer, struct rn_forward, recall), false, recall);
}

void rn_forward_recall(struct rn_forward *f) {
  if (!rn_timer_is_set(&f->recall))
    rn_wheel_set(f->wheel, &f->recall, forward_now(f));
}
