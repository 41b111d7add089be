/* lib/quic/overdue.h: ends the peer's half of a stream that we have answered. */
#pragma once
#include "quic/quic.h"

/* For a stream of the peer whose answer ends: sends STOP_SENDING(0) once the peer has had time to
 * read the whole answer. The crate's client drops what it has not read when its send fails. Data
 * events go on until then. If the peer sends while it gives s no credit, it is stopped at once. */
void rn_quic_stream_stop_after_answer(struct rn_quic_stream *s);
