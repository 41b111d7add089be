/* lib/quic/liveness.h: for an owner that does not run all the time, doubts a peer, or is about to
 * end. Call it on the endpoint's thread. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "quic/quic.h"

/* The idle timeout of a connection that is ready: the shorter one of both sides (RFC 9000 section
 * 10.1). 0: there is none. */
uint64_t rn_quic_conn_idle_ns(struct rn_quic_conn *c);

/* When c began. Its index may have belonged to another connection before. */
uint64_t rn_quic_conn_born_ns(const struct rn_quic_conn *c);

/* Internal: the shortest round trip of the last second, and of the present one. */
struct rn_quic_floor {
  uint64_t rtt_ns, next_ns, since_ns;
  uint32_t looks;
};

/* The shortest round trip, which no pause of the peer inflates; 0 before the first one. It rises
 * when a longer one has been seen for a whole second of calls to this function: the route may have
 * changed. */
uint64_t rn_quic_conn_min_rtt_ns(struct rn_quic_conn *c);

/* The limit that the peer's credit sets to the bytes of s; 0: not known. It grows while the peer
 * reads, and with each rn_quic_stream_nudge of the peer. */
uint64_t rn_quic_stream_credit_end(const struct rn_quic_stream *s);

/* The application's error code in the peer's last RESET_STREAM or STOP_SENDING, at most 255;
 * 0 if none has come. */
uint8_t rn_quic_stream_peer_code(const struct rn_quic_stream *s);

/* The next rn_quic_tx sends one packet that the peer has to acknowledge, even if the congestion
 * window is full (RFC 9002 section 7.5). Does nothing unless c is ready. */
void rn_quic_conn_probe(struct rn_quic_conn *c);

/* The owner promises to refuse the work of each stream that a client opens from now on. The closes
 * of its connections pass that promise on: rn_quic_close.untaken_id. */
void rn_quic_take_no_streams(struct rn_quic *q);

/* Whether any connection has frames that wait only for pacing or for the congestion window. Bytes
 * that wait for the peer's credit do not count. Looks at each connection. */
bool rn_quic_has_unsent(const struct rn_quic *q);
