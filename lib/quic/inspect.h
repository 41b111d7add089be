/* lib/quic/inspect.h: describes an endpoint's connections, and logs one. Call it on the endpoint's
 * thread, between calls of quic.h. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "quic/quic.h"
#include "util/addr.h"

/* A number that identifies the connection in its endpoint. It repeats only after the slot was used
 * 2^24 more times. The low half is the slot. */
uint64_t rn_quic_conn_number(const struct rn_quic_conn *c);

enum rn_quic_conn_phase {
  RN_QUIC_PHASE_HANDSHAKE,
  RN_QUIC_PHASE_READY,
  RN_QUIC_PHASE_CLOSING,  /* RFC 9000 section 10.2: waits for 3 PTO */
  RN_QUIC_PHASE_DRAINING, /* the same */
  RN_QUIC_PHASE_COUNT
};

/* Counts, congestion state and what TLS agreed on are 0 in CLOSING and DRAINING. */
struct rn_quic_conn_info {
  uint64_t number;
  struct rn_path path;
  uint32_t phase;  /* enum rn_quic_conn_phase */
  uint32_t server; /* 1: the peer dialled */
  uint32_t streams;
  uint32_t lost_packets;
  uint32_t cipher_suite, group; /* IANA numbers of TLS; 0 during the handshake */
  uint64_t age_ns;              /* since its first datagram */
  uint64_t silent_ns;           /* since the last datagram that was read */
  uint64_t rtt_ns;              /* smoothed; 0 before the first sample */
  uint64_t rtt_min_ns;
  uint64_t cwnd;               /* bytes */
  uint64_t in_flight;          /* bytes */
  uint64_t rx_bytes, tx_bytes; /* of packets */
  uint64_t rx_packets, tx_packets;
};

/* Looks for a connection from slot `from` on, in at most 256 slots. Returns the slot to go on with,
 * or UINT32_MAX after the last one. *found says whether *out was filled. */
uint32_t rn_quic_conns_next(const struct rn_quic *q, uint32_t from, bool *found,
                            struct rn_quic_conn_info *out);

/* The packets lost on the way from A to B are the growth of B's `missing`, less that of A's
 * `skipped`. Both count modulo 2^64 from an arbitrary start, and are 0 while c is idle and
 * packed. */
struct rn_quic_packets {
  uint64_t sent;
  uint64_t declared_lost; /* by RFC 9002 section 6.1 */
  uint64_t skipped;       /* unused packet numbers (RFC 9000, 21.4), and lost MTU probes */
  uint64_t missing;       /* packet numbers not received, below the highest one that was */
};
/* May also be called from the events of c's streams. */
struct rn_quic_packets rn_quic_conn_packets(const struct rn_quic_conn *c);

/* ---- qlog: JSON text sequences (RFC 7464) of draft-ietf-quic-qlog-main-schema-02 ----
 *
 * An endpoint logs one connection at a time. If the connection exists already, the log has its
 * datagrams, the bytes that they moved on each stream, the congestion state, and its end. If it is
 * logged from its first packet, ngtcp2 writes the log, with every packet and frame. */

struct rn_quic_qlog {
  /* Takes a record, or a part of one that is longer than 4 KiB. last: nothing more of this
   * connection follows; len may be 0. */
  void (*write)(void *ctx, const char *text, size_t len, bool last);
  void *ctx;
};

/* Logs this connection from now on; sink is kept, not copied. RN_OK; RN_ERR_NOENT: no connection
 * has this number, or it has ended; RN_ERR_EXIST: there is a log already; RN_ERR_LIMIT: it is idle,
 * and there is no memory to unpack it. */
int rn_quic_qlog_start(struct rn_quic *q, uint64_t now_ns, uint64_t number,
                       const struct rn_quic_qlog *sink);

/* Logs the next accepted connection, from its first packet on: one of this client (its port is
 * ignored), or of any client if family is 0. RN_OK or RN_ERR_EXIST. */
int rn_quic_qlog_next(struct rn_quic *q, const struct rn_addr *client,
                      const struct rn_quic_qlog *sink);

/* Ends what start or next began; write is not called any more. */
void rn_quic_qlog_stop(struct rn_quic *q);

/* ---- the secrets that protect a connection's packets (RFC 9001 section 5.1) ---- */

enum rn_quic_secret_kind {
  RN_QUIC_SECRET_CLIENT_EARLY,
  RN_QUIC_SECRET_CLIENT_HANDSHAKE,
  RN_QUIC_SECRET_SERVER_HANDSHAKE,
  RN_QUIC_SECRET_CLIENT_TRAFFIC,
  RN_QUIC_SECRET_SERVER_TRAFFIC,
  RN_QUIC_SECRET_KINDS
};

struct rn_quic_secret {
  uint32_t kind;             /* enum rn_quic_secret_kind */
  uint32_t bytes;            /* of secret: 32 or 48 */
  uint8_t client_random[32]; /* of the ClientHello: it names the connection */
  uint8_t secret[48];
};

/* s is wiped after the call. The function must not call the endpoint. */
typedef void rn_quic_secret_fn(void *ctx, const struct rn_addr *peer,
                               const struct rn_quic_secret *s);

/* From now on calls fn with each secret that a handshake makes; NULL: no more. It applies to the
 * TLS settings in struct rn_quic_params, which no other endpoint may use meanwhile. */
void rn_quic_watch_secrets(struct rn_quic *q, rn_quic_secret_fn *fn, void *ctx);
