/* lib/rpc/forward/forward_time.c: the route's timeout. It ends a call on which nothing moves, and
 * never one that is only slow. These count as progress:
 *
 *   a unary request that is incomplete    each KiB that comes from the client
 *   a whole unary request                 each byte that the worker acknowledges
 *   the items of a streaming call         each byte that comes from the client, and new credit
 *                                         from the worker: its handler is taking them
 *   an answer                             each byte that comes from the worker
 *
 * The time does not run while a reader holds the call back: the client the answer, or the worker
 * the items. Without a director that is no reason to end a call either. A client that reads nothing
 * at all meets the endpoint's stream_timeout_ns, and a dead worker the pool's silence_ns.
 *
 * The caller's own time is a deadline: it ends the call whatever moves. */
#include "config/config.h"
#include "quic/liveness.h"
#include "rpc/forward/forward_priv.h"

#define LOOK_NS UINT64_C(1000000000) /* between two looks at a call, at most */
#define LOOKS   4u                   /* within the timeout, at least */

uint64_t call_late_ns(const struct fwd_call *k) {
  const uint64_t timeout_ns = k->route->cfg->timeout_ns;
  return timeout_ns != 0 ? rn_wheel_since(k->f->wheel, k->moved_ns) + timeout_ns : UINT64_MAX;
}

void call_arm(struct fwd_call *k) {
  const uint64_t part_ns = k->route->cfg->timeout_ns / LOOKS;
  const uint64_t due = call_late_ns(k), look = try_look_ns(k);
  uint64_t at = forward_now(k->f) + (part_ns != 0 && part_ns < LOOK_NS ? part_ns : LOOK_NS);
  at = due < at ? due : at;
  at = k->expires_ns < at ? k->expires_ns : at;
  rn_wheel_set(k->f->wheel, &k->timer, look < at ? look : at);
}

/* Whether the request is still making its way to a worker. */
static bool request_moves(struct fwd_call *k) {
  if (!call_is_asked(k))
    return false;
  const uint64_t bytes = call_request_bytes(k);
  const bool streaming = k->kind == RN_HANDLER_STREAMING;
  uint32_t mark = 0; /* changes when a worker makes progress */
  bool waits = false;
  for (uint32_t i = 0; i < TRIES_AT_ONCE; i++) {
    const struct fwd_try *t = &k->tries[i];
    if (t->state != TRY_OPEN || t->closed)
      continue;
    const uint64_t acked = rn_quic_stream_acked(t->s);
    const uint64_t has = acked > t->context_bytes ? acked - t->context_bytes : 0;
    mark += (uint32_t)(streaming ? rn_quic_stream_credit_end(t->s) : has < bytes ? has : bytes);
    waits |= has < bytes;
  }
  const bool moved = mark != k->up_seen && (streaming ? k->up_seen != 0 : waits || k->up_waited);
  k->up_seen = mark;
  k->up_waited = waits;
  return moved || (streaming && waits);
}

/* Whether the answer waits for the client. A worker that is held back learns that the client still
 * reads: the worker has a timeout of its own. */
static bool answer_waits(struct fwd_call *k) {
  const uint64_t acked = rn_quic_stream_acked(k->client);
  if ((uint32_t)acked != k->down_seen && k->from != NULL && k->from->state == TRY_OPEN)
    rn_quic_stream_nudge(k->from->s);
  k->down_seen = (uint32_t)acked;
  return acked < k->resp.end;
}

void call_on_timer(struct rn_timer *t) {
  struct fwd_call *k = RN_LIST_ENTRY(t, struct fwd_call, timer);
  const uint64_t now_ns = forward_now(k->f);
  const bool up = request_moves(k), down = answer_waits(k);
  if (up || down)
    k->moved_ns = now_ns;
  if (call_has_expired(k)) {
    end_failed(k, WHY_EXPIRED);
    return;
  }
  if (call_late_ns(k) <= now_ns) {
    end_failed(k, call_is_asked(k) ? WHY_LATE : WHY_UNREAD);
    return;
  }
  if (try_look_ns(k) <= now_ns)
    try_look(k);
  call_arm(k);
}
