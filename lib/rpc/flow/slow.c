/* lib/rpc/flow/slow.c: finds callers that hold a place or memory, and send or read too slowly.
 *
 * Calls are looked at only while others wait. The time between two looks counts against a caller
 * if the next bytes are up to it, and each byte that it moves pays some of that time back:
 *
 *   a request or an item is incomplete, and has credit        the time counts
 *   small items come, and the handler sends nothing           the time counts
 *   an answer waits for the caller                            half of it: readers give credit in
 *                                                             large steps
 *   the stream is idle, or waits for its handler or for us    no time counts */
#include "quic/liveness.h"
#include "quic/overdue.h"
#include "rpc/server_priv.h"

#define SECOND_NS  INT64_C(1000000000)
#define LAGS_NS    (3 * SECOND_NS / 2)
#define SLOW_NS    (5 * SECOND_NS)
#define AHEAD_NS   (2 * SECOND_NS)  /* the most that a sender can save up */
#define READ_NS    (16 * SECOND_NS) /* and a reader */
#define DEMOTED_NS (10 * FLOW_LOOK_NS)
/* A client may finish one message before the next. A connection that moves this many times the
 * rate excuses its messages, unless it is a director's, which carries those of many clients. */
#define BUSY_RATES 8u

bool slow_is_relayed(const struct rn_call *c) {
  return c->has_context && c->context.caller_addr.family != 0; /* also if it was not believed */
}

static bool awaits_input(const struct rn_call *c) {
  return c->state != CALL_RUNNING && !c->paused && !c->stalled && !c->peer_ended &&
         !credit_is_withheld(c);
}

static int64_t paid_ns(const struct rn_rpc_server *v, uint32_t bytes) {
  return (int64_t)bytes * SECOND_NS / (int64_t)v->cfg.min_bytes_per_s;
}

uint64_t *rn_gauge_counter(struct rn_rpc_server *v) { return &v->stats.slow_callers; }

bool rn_gauge_look(struct rn_rpc_server *v, struct rn_gauge *g, const struct rn_gauged *call) {
  const struct rn_quic_stream *s = call->s;
  const struct rn_quic_conn *conn = rn_quic_stream_conn(s);
  const struct rn_gauge was = *g;
  const int64_t span_ns = (int64_t)(server_now(v) - was.at_ns);
  if (v->cfg.min_bytes_per_s == 0)
    return false;
  if (span_ns < SECOND_NS / 2)
    return was.lag_ns >= SLOW_NS;
  *g = (struct rn_gauge){ .at_ns = server_now(v),
                          .sent = (uint32_t)call->sent,
                          .read = (uint32_t)rn_quic_stream_acked(s),
                          .queued = (uint32_t)rn_least(rn_quic_stream_queued(s), UINT32_MAX),
                          .of_conn = (uint32_t)rn_quic_conn_moved_bytes(conn) };
  if (was.at_ns == 0 || span_ns > 3 * SECOND_NS) /* nobody waited, or we stood still */
    return false;
  const uint32_t sent = g->sent - was.sent, read = g->read - was.read;
  const bool unread = read < was.queued;
  const bool unsent = call->awaits_input && call->is_partial;
  const bool trickles = call->awaits_input && sent > 0 && read == 0;
  if (!unread && !unsent && !trickles) {
    g->lag_ns = read == 0 && call->awaits_input ? was.lag_ns : 0;
    return false;
  }
  if ((unread || unsent) && !call->relayed &&
      paid_ns(v, (g->of_conn - was.of_conn - sent - read) / BUSY_RATES) >= span_ns)
    return false;
  const int64_t behind_ns = span_ns - paid_ns(v, sent + read);
  const int64_t ahead_ns = unread ? READ_NS : AHEAD_NS;
  g->lag_ns = was.lag_ns + (unread ? behind_ns / 2 : behind_ns);
  g->lag_ns = g->lag_ns > -ahead_ns ? g->lag_ns : -ahead_ns;
  if (g->lag_ns >= LAGS_NS && !call->relayed)
    v->room.lagged_ns[rn_quic_conn_idx(conn)] = server_now(v);
  return g->lag_ns >= SLOW_NS;
}

bool rn_call_is_slow(struct rn_call *c) {
  const struct rn_gauged call = { .s = c->s,
                                  .sent = c->received,
                                  .awaits_input = awaits_input(c),
                                  .is_partial = c->state == CALL_READING || body_kept(c) > 0,
                                  .relayed = slow_is_relayed(c) };
  return rn_gauge_look(c->v, &flow_of(c)->gauge, &call);
}

bool rn_call_is_demoted(const struct rn_call *c) {
  const uint64_t lagged_ns = c->v->room.lagged_ns[c->holder];
  return lagged_ns > rn_quic_conn_born_ns(rn_call_conn(c)) &&
         server_now(c->v) - lagged_ns < DEMOTED_NS;
}

void rn_call_end_slow(struct rn_call *c) {
  c->v->stats.slow_callers++;
  if (c->state == CALL_READING)
    rn_quic_stream_stop_after_answer(c->s);
  call_evict(c, RN_REASON_TOO_SLOW);
}

/* No error can overtake an answer that is not read, so its stream is reset. */
void slow_look(struct rn_rpc_server *v, struct hold *h) {
  struct rn_quic_stream *s = h->s;
  struct rn_call *c = rn_quic_stream_user(s);
  if (c != NULL && h->use == USE_SPARE && body_kept(c) == 0 && rn_quic_stream_queued(s) == 0)
    return; /* a wide window alone keeps no call waiting */
  if (c != NULL && rn_call_is_slow(c)) {
    rn_call_end_slow(c);
  } else if (c == NULL &&
             rn_gauge_look(v, &h->gauge, &(struct rn_gauged){ .s = s, .relayed = h->relayed })) {
    v->stats.slow_callers++;
    rn_quic_stream_stop(s, 0);
    rn_quic_stream_reset(s, rn_quic_stream_has_blocks(s) ? RN_RESET_TOO_SLOW : 0);
  }
}
