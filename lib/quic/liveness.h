/* lib/quic/liveness.h: for an owner that does not run all the time, doubts a peer, or is about to
 * end. Call it on the endpoint's thread. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "quic/quic.h"

/* The idle timeout of a connection that is ready: the shorter one of both sides (RFC 9000 section
 * 10.1). 0: there is none. */
uint64_t rn_quic_conn_idle_ns(struct rn_quic_conn *c);

/* The connection that has this index now, or had it last. Some connection must have had it. */
const struct rn_quic_conn *rn_quic_conn_at(const struct rn_quic *q, uint32_t idx);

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
/* The same, but it never rises. */
uint64_t rn_quic_conn_least_rtt_ns(const struct rn_quic_conn *c);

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
/* In the event `closed` of a stream that we opened: whether the server's close says that it has
 * done nothing for s. */
bool rn_quic_stream_is_untaken(const struct rn_quic_stream *s);

/* Whether any connection has frames that wait only for pacing or for the congestion window. Bytes
 * that wait for the peer's credit do not count. Looks at each connection. */
bool rn_quic_has_unsent(const struct rn_quic *q);

/* ---- silent servers ----
 *
 * Clients and directors share this rule. Silence proves nothing: the server may be paused, or a
 * link may be down. So a silent connection gets no new calls, but stays open until its idle
 * timeout, and gets PINGs. The verdicts count PINGs, so a pause of this program leads to none.
 *
 * Only proof of a restart closes the connection sooner, with RN_QUIC_CLOSE_RESET:
 *
 * - A stateless reset, as always.
 * - Several PINGs are answered by what looks like a stateless reset, but has another token. A node
 *   without node.secret_file sends these. A forger would have to know both ports, and could end
 *   only a connection that is silent already.
 * - The server's address completes a new handshake, and still ignores the PINGs. Behind a balancer
 *   that may be another server, so it counts only where no reset can be expected. The Rust crate
 *   sends none, and on a node with several lcores a reset may reach the wrong one. */

/* The keep-alive interval while calls wait. A server is doubted after twice that time. */
#define RN_QUIC_BUSY_PING_NS UINT64_C(1000000000)
#define RN_QUIC_SILENT_NS    (3 * RN_QUIC_BUSY_PING_NS)

enum rn_quic_verdict {
  RN_QUIC_HEARD,
  RN_QUIC_DOUBTED,
  RN_QUIC_SILENT, /* for RN_QUIC_SILENT_NS and ten PINGs */
  /* The same, while another server answers this endpoint, but through a long queue. That queue may
   * be on our own link, and drop the PINGs. Calls may move, but none may fail. */
  RN_QUIC_SILENT_CONGESTED,
  RN_QUIC_SILENT_ALONE /* the same without such a queue */
};

/* Of one connection. It begins as zero, and begins anew by itself when the server is heard. */
struct rn_quic_doubt {
  uint64_t next_ns;           /* when the owner calls again */
  uint64_t heard_ns;          /* when the silence began */
  uint64_t first_ns, last_ns; /* of its PINGs */
  uint64_t asked_ns;          /* the owner may set it: silence counts only from then on */
  uint32_t pings;
  uint32_t reset_pings;    /* those that a reset with an unknown token has answered */
  uint32_t alone_pings;    /* those since another server was heard */
  uint32_t clear_pings;    /* of these: those at which its path had no long queue */
  uint32_t replaced_pings; /* those since a new handshake with the same address */
};

/* Judges the earlier PINGs, and sends the next. May close c, which we must have dialled. Never
 * returns RN_QUIC_HEARD. */
enum rn_quic_verdict rn_quic_doubt_ping(struct rn_quic_doubt *d, struct rn_quic_conn *c);
/* The same, but only once the answer to a keep-alive PING is overdue. */
enum rn_quic_verdict rn_quic_doubt_watch(struct rn_quic_doubt *d, struct rn_quic_conn *c);

/* Gives each stream of c the event `silent`. Not from within events. */
void rn_quic_conn_tell_silent(struct rn_quic_conn *c, enum rn_quic_verdict verdict);

/* Whether the peer has acknowledged or answered any part of s. Slow. */
bool rn_quic_stream_is_acknowledged(const struct rn_quic_stream *s);
/* The bytes at the end of the queue of s that no packet has carried yet. After a reset of s, its
 * peer never gets them. */
uint64_t rn_quic_stream_unsent(const struct rn_quic_stream *s);

/* ---- private to lib/quic ---- */

#define RN_QUIC_SIGNS 64u

/* A sign that the server at path.remote has restarted. It is a stateless reset with an
 * unknown token, or a completed handshake, for which path.local is zero. */
struct restart_sign {
  struct rn_path path;
  uint64_t at_ns;
};
