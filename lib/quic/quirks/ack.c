/* lib/quic/quirks/ack.c: acknowledgements and credit that may not wait (quirks.h), and the packet
 * numbers that will never be acknowledged. */
#include "quic/fast/state.h"
#include "quic/inspect.h"
#include "quic/quic_priv.h"

#include "ngtcp2_conn.h"
#include "ngtcp2_frame_chain.h"

void rn_quic_conn_ack(struct rn_quic_conn *c) {
  if (c->fast != NULL && c->fast->unacked > 0)
    c->fast->ack_ns = clock_ns(c->q);
  else if (c->fast == NULL && conn_has_state(c) &&
           conn_ng(c)->pktns.acktr.first_unacked_ts != UINT64_MAX)
    ngtcp2_acktr_immediate_ack(&conn_ng(c)->pktns.acktr);
  else
    return;
  conn_mark_dirty(c);
}

struct rn_quic_packets rn_quic_conn_packets(const struct rn_quic_conn *c) {
  ngtcp2_conn_info i = { 0 };
  const bool alive = conn_info(c, &i);
  struct rn_quic_packets p = { .sent = i.pkt_sent, .declared_lost = i.pkt_lost };
  if (alive && c->packed == NULL) {
    p.skipped = (uint64_t)conn_ng(c)->pktns.tx.last_pkt_num - i.pkt_sent + c->mtu.probes_lost;
    p.missing = (uint64_t)conn_ng(c)->pktns.acktr.max_pkt_num - i.pkt_recv;
  }
  return p;
}

void rn_quic_stream_nudge(struct rn_quic_stream *s) {
  ngtcp2_conn *ng = conn_ng(s->conn);
  if (ng == NULL || s->rx_done || s->stop_sent)
    return;
  ngtcp2_strm *strm = ngtcp2_conn_find_stream(ng, s->id);
  ngtcp2_frame_chain *frame;
  if (strm == NULL || ngtcp2_frame_chain_objalloc_new(&frame, &ng->frc_objalloc) != 0)
    return;
  if (strm->rx.unsent_max_offset == strm->rx.max_offset)
    strm->rx.unsent_max_offset++;
  strm->rx.max_offset = strm->rx.unsent_max_offset;
  frame->fr.max_stream_data = (ngtcp2_max_stream_data){ .type = NGTCP2_FRAME_MAX_STREAM_DATA,
                                                        .stream_id = s->id,
                                                        .max_stream_data = strm->rx.max_offset };
  frame->next = ng->pktns.tx.frq;
  ng->pktns.tx.frq = frame;
  conn_mark_dirty(s->conn);
}
