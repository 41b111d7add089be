/* lib/quic/quirks/expiry.h: what a connection's timer needs of ngtcp2's private fields. */
#pragma once
#include "quic/quirks/quirks.h"
#include "quic/quirks/steady.h"

#define EXPIRY_NEAR_RTT_NS 1000000u

/* Whether the timer for the next packet would find no work. On a long path it has some even without
 * a frame: it tells congestion control that the sender is idle. On a short one an ACK does so. */
static inline bool expiry_is_idle(const struct rn_quic_conn *c) {
  const ngtcp2_conn *ng = conn_ng(c);
  return rn_list_empty(&c->ready) && c->frames == NULL && c->confirmed &&
         ng->cstat.min_rtt < EXPIRY_NEAR_RTT_NS && ng->pv == NULL &&
         ngtcp2_ringbuf_len(&ng->rx.path_challenge.rb) == 0 && !has_other_frames(ng);
}

/* When ngtcp2 wants to be called, with the time of the next packet put off by late_ns (quirks.h).
 * Otherwise a timer would wake the lcore after each answer, for nothing. */
static inline uint64_t expiry_ns(const struct rn_quic_conn *c, uint64_t late_ns) {
  uint64_t *const pace_ns = &conn_ng(c)->tx.pacing.next_ts, next_ns = *pace_ns;
  const bool is_idle = late_ns == PACE_ALL_SENT_NS || (next_ns != UINT64_MAX && expiry_is_idle(c));
  if (is_idle && late_ns != 0 && conn_ng(c)->pmtud == NULL && conn_ng(c)->pv == NULL &&
      conn_ng(c)->pktns.rtb.probe_pkt_left == 0)
    *pace_ns = UINT64_MAX;
  else if (next_ns != UINT64_MAX)
    *pace_ns += is_idle ? PACE_ALL_SENT_NS : late_ns;
  const uint64_t at = c->steady ? steady_expiry(conn_ng(c)) : ngtcp2_conn_get_expiry(conn_ng(c));
  *pace_ns = next_ns;
  return at;
}

/* Whether ngtcp2_conn_handle_expiry may forget one of our connection IDs. */
static inline bool expiry_may_forget_cid(const struct rn_quic_conn *c) {
  return conn_ng(c)->scid.num_retired != 0;
}
