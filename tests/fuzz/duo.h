/* tests/fuzz/duo.h: two endpoints of lib/quic and the datagrams between them. An application on
 * each side checks its endpoint against the contract of quic.h. One thread. A run is repeatable:
 * time, randomness (OpenSSL's too) and keys start the same each time. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "quic/quic.h"
#include "util/rng.h"

#define DUO_STREAMS     48u
#define DUO_CONNS       8u
#define DUO_DGRAMS      256u
#define DUO_DGRAM_BYTES 1500u
#define DUO_JOBS        8u
#define DUO_REFS        64u
#define DUO_MS          UINT64_C(1000000)

struct rn_quic_tls_config; /* quic/tls/tls.h */

enum { DUO_CLIENT, DUO_SERVER, DUO_SIDES };

/* A datagram that was sent and not yet delivered. */
struct duo_dgram {
  struct rn_path path; /* as the receiver sees it */
  uint8_t to, ecn;
  uint32_t len;
  uint8_t bytes[DUO_DGRAM_BYTES];
};

struct duo_stream {
  struct rn_quic_stream *s; /* NULL: free */
  uint64_t received, written, unconsumed;
  /* aborted: we reset or stopped the stream, or the peer stopped it. */
  bool fin_received, fin_written, reset_received, aborted;
};

/* Bytes that a stream refers to until it releases them. */
struct duo_ref {
  struct duo_side *side;
  bool used;
  uint8_t bytes[64];
};

struct duo_job {
  uint64_t job;
  uint8_t tbs[RN_QUIC_TBS_BYTES_MAX];
  size_t tbs_bytes;
  uint16_t scheme;
};

struct duo_side {
  struct duo *duo;
  struct rn_quic *q;
  void *mem;
  size_t mem_bytes;
  struct rn_quic_params params;
  struct rn_wheel wheel;
  struct rn_addr addr;
  struct rn_rng rng;
  uint8_t idx;
  struct rn_quic_conn *conns[DUO_CONNS]; /* the connections that became ready */
  struct duo_stream streams[DUO_STREAMS];
  struct duo_ref refs[DUO_REFS];
  struct duo_job jobs[DUO_JOBS]; /* requests for signatures, not yet answered */
  uint32_t job_count;
  /* how its application behaves */
  bool hold;       /* gives no credit by itself */
  bool refuse;     /* takes no streams */
  bool sign_later; /* signatures wait for duo_sign */
};

struct duo {
  uint64_t now_ns;
  bool honest;    /* no attacker: received bytes must equal written bytes */
  uint8_t sender; /* the side whose endpoint was called last, to send or to receive */
  struct duo_side sides[DUO_SIDES];
  uint32_t count;
  struct duo_dgram dgrams[DUO_DGRAMS];
};

/* Sets limits and settings of both endpoints. d->sides[].params may be changed
 * between prepare and start. */
void duo_prepare(struct duo *d);
void duo_start(struct duo *d);
/* After duo_prepare: other TLS settings for a side's params.tls. The server gets its certificate.
 * The caller frees the result, after duo_end. */
struct rn_quic_tls *duo_tls_new(uint8_t side, const struct rn_quic_tls_config *settings);
/* Ends both endpoints. If `gently`, first closes all connections, waits out all timeouts, and
 * checks that nothing is left. */
void duo_end(struct duo *d, bool gently);

/* The client dials. */
void duo_connect(struct duo *d);
/* Fires the timers of a side and collects what it has to send. */
void duo_tx(struct duo *d, uint8_t side);
/* Delivers datagram i of d->dgrams and removes it. */
void duo_deliver(struct duo *d, uint32_t i);
/* Hands len bytes to a side, as if they had come along path. */
void duo_rx(struct duo *d, uint8_t side, const struct rn_path *path, uint8_t ecn,
            const uint8_t *bytes, size_t len);
void duo_drop(struct duo *d, uint32_t i);
/* Lets time pass and fires the timers that expire. Datagrams that they send stay in d->dgrams. */
void duo_advance(struct duo *d, uint64_t by_ns);
/* Delivers all datagrams in order and lets both sides send, again and again. Each round takes a
 * millisecond. Ends when both sides are silent or after `rounds`. */
void duo_talk(struct duo *d, unsigned int rounds);
/* The path of a datagram to `side`, as `side` sees it. */
struct rn_path duo_path_to(const struct duo *d, uint8_t side);

/* The application. */
struct duo_stream *duo_open(struct duo_side *s, struct rn_quic_conn *c);
/* How duo_write writes n bytes of the stream's pattern: in one piece, in several, or by
 * reference. */
enum duo_write { DUO_WRITE, DUO_WRITEV, DUO_WRITE_REF };
void duo_write(struct duo_side *s, struct duo_stream *st, enum duo_write how, size_t n, bool fin);
/* Gives credit for all, or half, of the received bytes that are not credited yet. */
void duo_consume(struct duo_stream *st, bool all);
void duo_abort(struct duo_stream *st, bool reset, bool stop);
/* Answers one of the waiting requests for a signature. which: 0 is the newest. */
void duo_sign(struct duo_side *s, uint32_t which, bool fail);

/* Runs rn_quic_check on both endpoints. */
void duo_check(const struct duo *d);
