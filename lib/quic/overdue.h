/* lib/quic/overdue.h: streams of the peer that the endpoint ends by itself. */
#pragma once
#include "quic/quic.h"

/* The codes of its resets over rpcnet/1. rpc/flow/reset.h has all others. */
enum {
  RN_QUIC_RESET_NO_STREAM = 32, /* the stream was refused */
  RN_QUIC_RESET_SILENT = 33,    /* no byte came for stream_timeout_ns */
  RN_QUIC_RESET_UNREAD = 34,    /* no byte was acknowledged for that time */
  RN_QUIC_RESET_EVICTED = 35,   /* its caller held the most of a short pool */
  RN_QUIC_RESET_EXPIRED = 36,   /* refused, because the client's certificate has expired */
};

/* For a stream of the peer whose answer ends: sends STOP_SENDING(0) once the peer has had time to
 * read the whole answer. The crate's client drops what it has not read when its send fails. Data
 * events go on until then. If the peer sends while it gives s no credit, it is stopped at once. */
void rn_quic_stream_stop_after_answer(struct rn_quic_stream *s);

/* Takes no more writes, and resets s with this code once the peer has all that is queued. */
void rn_quic_stream_break_off_with(struct rn_quic_stream *s, uint32_t code);

/* Begins a drain, which includes rn_quic_take_no_streams. */
void rn_quic_drain(struct rn_quic *q);
/* The owner takes the peer's stream s in spite of the drain. */
void rn_quic_drain_takes(struct rn_quic_stream *s);
/* Whether a client may still lack a response to a call from before the drain. That lasts until it
 * acknowledges the response, or its connection ends. Looks at each connection. */
bool rn_quic_drain_waits(const struct rn_quic *q);

/* room.c: for send segments, ends only connections that do not read. */
rn_share_make_room room_of_segs;

/* room.c: whether c is a proxy's, and may exceed its share of the heap. It loses calls. */
bool room_spares_proxy(struct rn_quic_conn *c);
