/* lib/quic/quirks/steady.c: whether a connection is steady, and its timer while it is. */
#include "quic/quirks/steady.h"

static bool has_one_path(const struct rn_quic_conn *c) {
  const ngtcp2_conn *ng = conn_ng(c);
  if ((ng->dcid.current.flags & NGTCP2_DCID_FLAG_PATH_VALIDATED) == 0 || ng->pv != NULL ||
      ngtcp2_ringbuf_len(&ng->rx.path_challenge.rb) != 0 ||
      ng->tx.ecn.state == NGTCP2_ECN_STATE_TESTING)
    return false;
  struct rn_path path;
  path_of_packet(c, &ng->dcid.current.ps.path, &path);
  return rn_path_eq(&path, &c->path);
}

/* ngtcp2 makes the next keys once an update is confirmed, and the old keys have expired. */
static bool has_one_key(const ngtcp2_conn *ng) {
  return ng->crypto.key_update.new_rx_ckm != NULL && ng->early.ckm == NULL &&
         !steady_key_is_spent(ng);
}

/* Whether the peer has all the connection IDs that it wants, and none is about to expire. */
static bool has_its_ids(const ngtcp2_conn *ng) {
  const uint64_t wanted = ng->remote.transport_params->active_connection_id_limit;
  return ng->scid.num_retired == 0 &&
         (ng->scid.set.n >= wanted || ng->scid.set.n >= NGTCP2_MAX_SCID_POOL_SIZE) &&
         ngtcp2_ringbuf_len(&ng->dcid.dtr.retired.rb) == 0 &&
         ngtcp2_ringbuf_len(&ng->dcid.dtr.bound.rb) == 0;
}

bool steady_review(struct rn_quic_conn *c) {
  const ngtcp2_conn *ng = conn_ng(c);
  c->steady = c->confirmed && !c->q->steady_off && ng->state == NGTCP2_CS_POST_HANDSHAKE &&
              ng->in_pktns == NULL && ng->hs_pktns == NULL && ng->qlog.write == NULL &&
              has_one_key(ng) && has_its_ids(ng) && has_one_path(c);
  return c->steady;
}

static uint64_t earlier(uint64_t a_ns, uint64_t b_ns) { return a_ns < b_ns ? a_ns : b_ns; }

uint64_t steady_expiry(const ngtcp2_conn *ng) {
  if (ng->pmtud != NULL || ng->pktns.rtb.num_lost_pkts != 0)
    return ngtcp2_conn_get_expiry2(ng);
  uint64_t at_ns = earlier(ng->cstat.loss_detection_timer, ng->tx.pacing.next_ts);
  if ((ng->flags & NGTCP2_CONN_FLAG_KEEP_ALIVE_CANCELLED) == 0 &&
      ng->keep_alive.last_ts < UINT64_MAX - ng->keep_alive.timeout)
    at_ns = earlier(at_ns, ng->keep_alive.last_ts + ng->keep_alive.timeout);
  at_ns = earlier(at_ns, ngtcp2_conn_ack_delay_expiry(ng));
  return earlier(at_ns, ngtcp2_conn_get_idle_expiry(ng));
}
