/* lib/rpc/forward/forward_credit.c: gives a sender credit as its receiver takes the bytes.
 *
 * The sender may be one window ahead of what the receiver has acknowledged, so a call holds at most
 * that much here. It may be only half a first window ahead of the receiver's own credit, so a call
 * whose receiver waits holds next to nothing. But a receiver sizes its window for its own round
 * trip. So a more distant sender gets a lead, which follows the rate at which the receiver gives
 * credit. Credit beyond the first window is borrowed from
 * rn_forward.window_share; without it a call is slower, but goes on. */
#include "quic/liveness.h"
#include "rpc/forward/forward_priv.h"

#define FAR_NS       UINT64_C(5000000)
#define LEAD_FROM_NS UINT64_C(500000)
#define UNARY_WINDOW (256u << 10) /* at the start: a large message comes as fast as it can */

/* One direction of a call. Offsets are those of its fwd_buf. */
struct leg {
  struct rn_quic_stream *from, *to;
  struct fwd_window *window;
  uint64_t *credited;
  uint64_t head_bytes; /* that `to` has before offset 0 */
  bool widens;
  bool taken; /* the receiver does not let the call wait for a place */
};

static void tune_leg(const struct fwd_call *k, const struct leg *l, struct rn_quic_window range,
                     uint64_t acked) {
  struct rn_tuning *t = &l->window->tuning;
  const struct rn_share *chunks = k->f->chunk_share;
  const uint64_t send_bytes = rn_least(rn_quic_stream_send_limit(l->to), range.most);
  if (t->window == 0) {
    const uint64_t start = k->kind == RN_HANDLER_UNARY ? rn_least(UNARY_WINDOW, send_bytes) : 0;
    *t = (struct rn_tuning){ .window = (uint32_t)rn_most(start, range.first),
                             .taken = (uint32_t)acked,
                             .since_ns = forward_now(k->f) };
  }
  if (!rn_tuning_is_due(t, acked))
    return;
  const uint64_t from_ns = rn_quic_conn_min_rtt_ns(rn_quic_stream_conn(l->from));
  /* What the send queue cannot hold may have to be kept. Only a distant sender is worth that. */
  if (from_ns < FAR_NS || chunks->used > chunks->total / 8)
    range.most = (uint32_t)send_bytes;
  rn_tuning_adjust(t, range, acked, forward_now(k->f),
                   from_ns + rn_quic_conn_min_rtt_ns(rn_quic_stream_conn(l->to)),
                   RN_TUNING_SLICE_NS);
}

/* Follows `bytes`, but shrinks by at most half of what the offset has moved. Without any credit for
 * a long time, a worker would take a slow reader for one that is below rpc.min_rate. */
static uint64_t ease(struct fwd_eased *e, uint32_t bytes, uint64_t offset) {
  const uint32_t moved = (uint32_t)offset - e->offset;
  *e = (struct fwd_eased){ (uint32_t)rn_most(bytes, rn_beyond(e->bytes, moved / 2)),
                           (uint32_t)offset };
  return e->bytes;
}

/* How far the sender may be ahead of the receiver's credit, which ends at `allowed`. */
static uint64_t lead_of(const struct fwd_call *k, const struct leg *l, struct rn_quic_window range,
                        uint64_t allowed) {
  struct rn_tuning *t = &l->window->lead;
  if (t->window == 0)
    *t = (struct rn_tuning){ range.first, (uint32_t)allowed, forward_now(k->f) };
  if (rn_tuning_is_due(t, allowed)) {
    const uint64_t further_ns = rn_beyond(rn_quic_conn_min_rtt_ns(rn_quic_stream_conn(l->from)),
                                          rn_quic_conn_min_rtt_ns(rn_quic_stream_conn(l->to)));
    rn_tuning_adjust(t, range, allowed, forward_now(k->f),
                     further_ns >= LEAD_FROM_NS ? further_ns : 0, 0);
  }
  return ease(&l->window->eased_lead, t->window - range.first, allowed);
}

static void borrow(const struct fwd_call *k, struct fwd_window *w, uint64_t bytes) {
  rn_share_give(k->f->window_share, k->holder, w->borrowed);
  rn_share_add(k->f->window_share, k->holder, bytes);
  w->borrowed = bytes;
}

static void credit_leg(struct fwd_call *k, const struct leg *l) {
  const struct rn_quic_window range = rn_quic_stream_window(l->from);
  const uint64_t acked = rn_beyond(rn_quic_stream_acked(l->to), l->head_bytes);
  const uint64_t allowed = rn_beyond(rn_quic_stream_credit_end(l->to), l->head_bytes);
  uint64_t extra = 0, lead = 0;
  if (!k->has_windows)
    k->up = k->down = (struct fwd_window){ 0 };
  k->has_windows = true;
  if (l->widens && l->taken) {
    tune_leg(k, l, range, acked);
    extra = rn_least(ease(&l->window->eased, l->window->tuning.window - range.first, acked),
                     l->window->borrowed + rn_share_room(k->f->window_share, k->holder) / 2);
    lead = lead_of(k, l, range, allowed);
  }
  const uint64_t bound = rn_beyond(
      allowed + lead, l->taken ? rn_least(range.first, RN_QUIC_FIRST_WINDOW) / 2 : range.first);
  const uint64_t more = rn_beyond(rn_least(acked + extra, bound), *l->credited);
  if (more > extra / 8 || (more > 0 && bound <= acked + extra)) {
    rn_quic_stream_grant(l->from, (size_t)more);
    *l->credited += more;
  }
  if (l->widens)
    borrow(k, l->window, rn_beyond(*l->credited, acked));
}

/* A worker with a small first window gives credit only to a call that has its place. */
static bool worker_has_taken(const struct fwd_try *t) {
  const uint64_t first = rn_quic_conn_peer_window(rn_quic_stream_conn(t->s));
  return rn_quic_stream_credit_end(t->s) > rn_least(first, RN_QUIC_FIRST_WINDOW);
}

void credit_client(struct fwd_call *k) {
  for (uint32_t i = 0; i < TRIES_AT_ONCE; i++) {
    const struct fwd_try *t = &k->tries[i];
    if (t->state == TRY_OPEN && !t->closed) {
      rn_quic_stream_watch(t->s);
      if (!k->repeats && k->params_bytes > k->f->cfg.replay_bytes && worker_has_taken(t))
        k->keep = false;
      credit_leg(k, &(struct leg){ .from = k->client,
                                   .to = t->s,
                                   .window = &k->up,
                                   .credited = &k->req_credited,
                                   .head_bytes = t->context_bytes,
                                   .widens = !k->keep,
                                   .taken = !t->blocks || worker_has_taken(t) });
    } else if (t == k->from && k->req.end > k->req_credited) { /* the bytes are dropped */
      rn_quic_stream_grant(k->client, (size_t)(k->req.end - k->req_credited));
      k->req_credited = k->req.end;
    }
  }
}

void credit_worker(struct fwd_call *k) {
  rn_quic_stream_watch(k->client);
  credit_leg(k, &(struct leg){ .from = k->from->s,
                               .to = k->client,
                               .window = &k->down,
                               .credited = &k->resp_credited,
                               .widens = true,
                               .taken = true });
}

void credit_return(struct fwd_call *k) {
  borrow(k, &k->up, 0);
  borrow(k, &k->down, 0);
}
