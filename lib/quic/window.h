/* lib/quic/window.h: stream windows that begin small. The owner of a stream widens its window when
 * it has memory for the bytes. Call these functions on the endpoint's thread. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "quic/quic.h"

/* A node's rn_quic_config.first_stream_window. With a header, the bytes fit a block of 64 KiB. */
#define RN_QUIC_FIRST_WINDOW 64512u

/* The usual rn_quic_config.send_bytes and send_bytes_most. */
#define RN_QUIC_SEND_BYTES      (2u << 20)
#define RN_QUIC_SEND_BYTES_MOST (32u << 20)

struct rn_quic_window {
  uint32_t first; /* what the peer may send without any credit */
  uint32_t most;  /* the widest window that the configuration allows, >= first */
};
/* The peer is told of new credit only when that exceeds a quarter of `first`. */
struct rn_quic_window rn_quic_stream_window(const struct rn_quic_stream *s);

/* Gives credit for n bytes of the stream, whether they have come or not. */
void rn_quic_stream_grant(struct rn_quic_stream *s, size_t n);

/* For rn_quic_stream_own: as rn_quic_stream_ignored, but only the connection gets credit. */
extern const struct rn_quic_stream_events rn_quic_stream_unwanted;

/* What we may send without any credit on a stream that we open; 0: not known. */
uint64_t rn_quic_conn_peer_window(const struct rn_quic_conn *c);

/* As rn_quic_stream_credit_end, but also known for a stream that has sent nothing yet. */
uint64_t rn_quic_stream_allowed(const struct rn_quic_stream *s);

/* The congestion window: the bytes that all streams of c may have in flight. */
uint64_t rn_quic_conn_cwnd(const struct rn_quic_conn *c);

/* How far the peer's credit reaches beyond the bytes that are queued. */
uint64_t rn_quic_stream_credit_left(const struct rn_quic_stream *s);

/* From now on the event `writable` also comes when the peer gives s credit, and when it has
 * acknowledged another 16 KiB, or all that was queued. */
void rn_quic_stream_watch(struct rn_quic_stream *s);

/* How many bytes s may have queued now: rn_quic_config.send_bytes, or twice what both the path and
 * the peer's credit let it have in flight. That needs send_bytes_most, and plenty of buffers. */
uint32_t rn_quic_stream_send_limit(const struct rn_quic_stream *s);

/* Whether len more bytes fit that limit. If the limit may grow, a longer write also fits a queue
 * that is at most half full, and has credit. Else the path runs empty after each large item. */
bool rn_quic_stream_may_queue(const struct rn_quic_stream *s, size_t len);

/* Whether half of the endpoint's large send buffers would stay free after a write of len bytes. */
bool rn_quic_stream_has_plenty(const struct rn_quic_stream *s, size_t len);

/* Whether a writer should wait for the event `writable`, which then follows: s has queued all that
 * it has credit for, and an eighth of the send buffers is in use. Slow readers so leave the buffers
 * to other streams, also to those that share a director's connection with them. */
bool rn_quic_stream_awaits_credit(struct rn_quic_stream *s);

/* How many bytes of a loan of len bytes count for rn_quic_conn_has_room. */
size_t rn_quic_conn_loan_bytes(const struct rn_quic_conn *c, size_t len);

/* Bytes of all streams that the peer has sent or acknowledged. */
uint64_t rn_quic_conn_moved_bytes(const struct rn_quic_conn *c);

/* Says that s belongs to one of several callers on a proxy's connection. A short pool then ends
 * calls of the largest caller, and not the connection. Their owners get `stop`. */
void rn_quic_stream_set_caller(struct rn_quic_stream *s, uint32_t key);

/* Says how many bytes of memory the owner holds for s, beside the send queue. */
void rn_quic_stream_keeps(struct rn_quic_stream *s, size_t bytes);

/* As rn_quic_make_room, for a pool of bytes: callers are compared by bytes, not by calls. */
rn_share_make_room rn_quic_make_room_for_bytes;

/* ---- forwarding without a copy ---- */

#define RN_QUIC_LONG_SEG_BYTES 32768u

/* A message of this length will be written to s in pieces. A large one gets a long segment from its
 * first byte on. */
void rn_quic_stream_announce(struct rn_quic_stream *s, uint64_t bytes);

/* Calls rn_quic_stream_expect for `from` with the room behind the send queue of `to`, if that ends
 * in a long segment. Bytes that come there are queued by the next write to `to` without a copy. Any
 * other write to `to` overwrites them, and its reset frees them. Both are of one endpoint. */
void rn_quic_stream_relay(struct rn_quic_stream *from, const struct rn_quic_stream *to);

/* Where the len bytes lie that were queued last. NULL: they are not in one long segment. */
uint8_t *rn_quic_stream_last(const struct rn_quic_stream *s, size_t len);
/* Keeps the long segment around `byte` readable until the release, even after its stream's end. The
 * caller counts the bytes in a share of its own. */
void rn_quic_hold(struct rn_quic *q, const uint8_t *byte);
void rn_quic_release(struct rn_quic *q, const uint8_t *byte);
/* Holds that were not released. Slow: for checks of invariants. */
uint64_t rn_quic_holds(const struct rn_quic *q);
