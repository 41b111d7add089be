/* lib/quic/quirks/ack.c: acknowledgements and credit that may not wait (quirks.h). */
#include "quic/quic_priv.h"

#include "ngtcp2_conn.h"
#include "ngtcp2_frame_chain.h"

void rn_quic_conn_ack(struct rn_quic_conn *c) {
  if (c->ng == NULL || c->ng->pktns.acktr.first_unacked_ts == UINT64_MAX)
    return;
  ngtcp2_acktr_immediate_ack(&c->ng->pktns.acktr);
  conn_mark_dirty(c);
}

void rn_quic_stream_nudge(struct rn_quic_stream *s) {
  ngtcp2_conn *ng = s->conn->ng;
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
