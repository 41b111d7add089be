/* lib/rpc/forward/forward_credit.c: gives a sender credit as its receiver takes the bytes.
 *
 * The sender may be one window ahead of what the receiver has acknowledged, so a call holds at most
 * that much here. It may be only half a first window ahead of the receiver's own credit, so a call
 * whose receiver waits holds next to nothing. But a receiver sizes its window for its own round
 * trip. So a more distant sender gets a lead, which follows the rate at which the receiver gives
 * credit.
 *
 * A window takes round trips to grow, which a direct call does not need. So on a long path a fast
 * sender gets a head start, up to the receiver's credit.
 *
 * The client's share of rn_forward.credits caps each window (flow/tuning.h). Without any of it a
 * call is slower, but goes on. */
#include "quic/liveness.h"
#include "rpc/forward/forward_priv.h"

#define LONG_FROM_US 1000u
#define NEAR_PARTS   16u /* a sender is near if its round trip is this part of the receiver's */
#define UNARY_WINDOW (256u << 10) /* at the start: a large message comes as fast as it can */

/* One direction of a call. Offsets are those of its fwd_buf. */
struct leg {
  struct rn_quic_stream *from, *to;
  struct fwd_window *window;
  uint64_t *credited;
  uint64_t end;        /* of the bytes that have come */
  uint64_t last;       /* where they will end; UINT64_MAX: not known */
  uint64_t head_bytes; /* that `to` has before offset 0 */
  bool widens;
  bool taken; /* the receiver does not let the call wait for a place */
};

static uint64_t rtt_of(const struct rn_quic_stream *s) {
  return rn_quic_conn_min_rtt_ns(rn_quic_stream_conn(s));
}

static void note_path(struct fwd_window *w, uint64_t from_ns, uint64_t to_ns) {
  w->from_us = (uint32_t)(from_ns / 1000);
  w->to_us = (uint32_t)(to_ns / 1000);
  w->is_long = w->from_us + w->to_us >= LONG_FROM_US;
}

/* What the send queue cannot hold may have to be kept. Only a long path is worth that. */
static uint32_t widest(const struct fwd_call *k, const struct leg *l, struct rn_quic_window range) {
  const uint64_t buffers = l->window->is_long ? rn_share_room(k->f->chunk_share, k->holder) / 4 : 0;
  const uint64_t bytes = rn_quic_stream_send_limit(l->to) + buffers * RN_FORWARD_BUFFER_BYTES;
  return (uint32_t)rn_least(bytes, range.most);
}

static void tune_leg(const struct fwd_call *k, const struct leg *l, struct rn_quic_window range,
                     uint64_t acked) {
  struct rn_tuning *t = &l->window->tuning;
  if (t->window == 0) {
    const uint64_t send_bytes = rn_least(rn_quic_stream_send_limit(l->to), range.most);
    const uint64_t start = k->kind == RN_HANDLER_UNARY ? rn_least(UNARY_WINDOW, send_bytes) : 0;
    *t = (struct rn_tuning){ .window = (uint32_t)rn_most(start, range.first),
                             .taken = (uint32_t)acked,
                             .since_ns = forward_now(k->f) };
  }
  if (!rn_tuning_is_due(t, acked))
    return;
  const uint64_t from_ns = rtt_of(l->from), to_ns = rtt_of(l->to), before = t->window;
  note_path(l->window, from_ns, to_ns);
  range.most = widest(k, l, range);
  rn_tuning_adjust(t, range, acked, forward_now(k->f), from_ns + to_ns, RN_TUNING_SLICE_NS);
  l->window->grows = t->window > before;
}

/* How wide the sender's window may be, whatever its tuning says. Credit
 * cannot be taken back, so a stream gets none that it shows no need for. */
static uint64_t head_start(const struct fwd_call *k, const struct leg *l,
                           struct rn_quic_window range, uint64_t acked, uint64_t allowed) {
  const struct fwd_window *w = l->window;
  const uint64_t unacked = rn_beyond(l->end, acked), half = range.first / 2;
  if (!w->is_long || l->end < half)
    return 0;
  uint64_t window = rn_beyond(rn_least(allowed, l->last) + half, acked);
  if (w->from_us <= w->to_us / NEAR_PARTS) /* it can ask again at little cost */
    window = rn_least(window, 4 * unacked);
  else if (k->kind != RN_HANDLER_UNARY && !w->grows && (acked >= half || unacked < half))
    return 0;
  /* Twice what the receiver's link carries in a round trip of the whole path: it may double. */
  const uint64_t carried =
      2 * rn_quic_conn_cwnd(rn_quic_stream_conn(l->to)) * (1 + w->from_us / (w->to_us + 1));
  return rn_least(rn_least(window, carried), widest(k, l, range));
}

/* How far the sender may be ahead of the receiver's credit, which ends at `allowed`. */
static uint64_t lead_of(const struct fwd_call *k, const struct leg *l, struct rn_quic_window range,
                        uint64_t allowed) {
  struct rn_tuning *t = &l->window->lead;
  if (t->window == 0)
    *t = (struct rn_tuning){ range.first, (uint32_t)allowed, forward_now(k->f) };
  if (rn_tuning_is_due(t, allowed))
    rn_tuning_adjust(t, range, allowed, forward_now(k->f),
                     l->window->is_long ? rn_beyond(rtt_of(l->from), rtt_of(l->to)) : 0, 0);
  return t->window - range.first;
}

static void credit_leg(struct fwd_call *k, const struct leg *l) {
  const struct rn_quic_window range = rn_quic_stream_window(l->from);
  const uint64_t acked = rn_beyond(rn_quic_stream_acked(l->to), l->head_bytes);
  const uint64_t allowed = rn_beyond(rn_quic_stream_allowed(l->to), l->head_bytes);
  uint64_t extra = 0, lead = 0;
  if (l->window->tuning.window == 0)
    note_path(l->window, rtt_of(l->from), rtt_of(l->to));
  if (l->widens && l->taken) {
    tune_leg(k, l, range, acked);
    const uint64_t wanted =
        rn_most(l->window->tuning.window, head_start(k, l, range, acked, allowed));
    extra = rn_credit_allow(&k->f->credits, &l->window->credit, k->holder, wanted - range.first);
    lead = lead_of(k, l, range, allowed);
  }
  const uint64_t bound = rn_beyond(
      allowed + lead, l->taken ? rn_least(range.first, RN_QUIC_FIRST_WINDOW) / 2 : range.first);
  uint64_t more = rn_beyond(rn_least(acked + extra, bound), *l->credited);
  /* While a wide window shrinks, the sender gets half of what the reader takes. A worker that
   * applies rpc.min_rate would otherwise see no reader for a long time. */
  const uint64_t read =
      rn_least(rn_beyond(acked, l->window->acked), rn_beyond(allowed, l->window->allowed));
  const bool shrinks = more == 0 && *l->credited > acked + range.first && read >= range.first;
  if (shrinks)
    more = read / 2;
  /* Credit moves in large steps, unless it reaches the receiver's, or completes the message. */
  const uint64_t enough = rn_beyond(l->last, range.first - range.first / 2);
  const bool completes = *l->credited < enough && *l->credited + more >= enough;
  if (more > extra / 8 || (more > 0 && bound <= acked + extra) || completes || shrinks) {
    rn_quic_stream_grant(l->from, (size_t)more);
    *l->credited += more;
    l->window->acked = acked;
    l->window->allowed = allowed;
  }
  if (l->widens)
    rn_credit_book(&k->f->credits, &l->window->credit, k->holder,
                   (struct rn_offsets){ .first = range.first,
                                        .taken = acked,
                                        .received = l->end,
                                        .granted = *l->credited + range.first });
}

/* A worker with a small first window gives credit only to a call that has its place. */
static bool worker_has_taken(const struct fwd_try *t) {
  const uint64_t first = rn_quic_conn_peer_window(rn_quic_stream_conn(t->s));
  return rn_quic_stream_credit_end(t->s) > rn_least(first, RN_QUIC_FIRST_WINDOW);
}

/* A request that is kept for a retry has a small window, because it may have to wait again. But one
 * that a single worker has taken, and that may outgrow what we keep, does not wait for that. */
static bool request_widens(const struct fwd_call *k, const struct fwd_try *t) {
  if (k->replay == REPLAY_NONE)
    return true;
  const bool may_outgrow = k->kind == RN_HANDLER_UNARY ? k->params_bytes > k->f->cfg.replay_bytes
                                                       : k->request != REQUEST_FIN;
  return may_outgrow && !try_is_live(&k->tries[t == k->tries]) && worker_has_taken(t);
}

void credit_client(struct fwd_call *k) {
  const bool has_length = k->kind == RN_HANDLER_UNARY || k->request == REQUEST_FIN;
  for (uint32_t i = 0; i < TRIES_AT_ONCE; i++) {
    const struct fwd_try *t = &k->tries[i];
    if (try_listens(t)) {
      rn_quic_stream_watch(t->s);
      if (!k->repeats && k->params_bytes > k->f->cfg.replay_bytes && worker_has_taken(t))
        k->replay = REPLAY_NONE;
      credit_leg(k, &(struct leg){ .from = k->client,
                                   .to = t->s,
                                   .window = &call_flow(k)->up,
                                   .credited = &k->req_credited,
                                   .end = k->req.end,
                                   .last = has_length ? call_request_bytes(k) : UINT64_MAX,
                                   .head_bytes = t->context_bytes,
                                   .widens = request_widens(k, t),
                                   .taken = !t->blocks || worker_has_taken(t) });
    } else if (t == k->from && k->req.end > k->req_credited) { /* the bytes are dropped */
      rn_quic_stream_grant(k->client, (size_t)(k->req.end - k->req_credited));
      k->req_credited = k->req.end;
    }
  }
}

/* A worker that does not speak rpcnet/1 has no queue. */
void credit_tell_slot(struct fwd_call *k) {
  const struct fwd_try *t = &k->tries[try_is_live(&k->tries[1])];
  if (!k->relayed || k->kind != RN_HANDLER_STREAMING || k->client == NULL || call_is_whole(k) ||
      call_flow(k)->told_slot || !try_listens(t) || (t->blocks && !worker_has_taken(t)))
    return;
  k->flow.told_slot = true;
  k->req_credited++;
  rn_quic_stream_grant(k->client, 1);
  rn_quic_stream_nudge(k->client);
}

void credit_worker(struct fwd_call *k) {
  rn_quic_stream_watch(k->client);
  credit_leg(k, &(struct leg){ .from = k->from->s,
                               .to = k->client,
                               .window = &call_flow(k)->down,
                               .credited = &k->resp_credited,
                               .end = k->resp.end,
                               .last = UINT64_MAX,
                               .widens = true,
                               .taken = true });
}

void credit_return(struct fwd_call *k) {
  rn_credit_return(&k->f->credits, &k->flow.up.credit);
  rn_credit_return(&k->f->credits, &k->flow.down.credit);
}
