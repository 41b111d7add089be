/* lib/quic/quirks/steady.h: short paths for the packets of a steady connection.
 *
 * A connection is steady when its handshake is over, and neither its path, its keys nor its
 * connection IDs are changing. Nearly all of its packets then arrive in order, and hold
 * only STREAM frames and an ACK. The short paths read and write these packets. They leave out
 * ngtcp2's checks for everything else, and touch less of its memory. Loss recovery and congestion
 * control stay ngtcp2's.
 *
 * They decide nothing. They act only where ngtcp2 would do exactly the same, and leave every other
 * packet to it. So the bytes on the wire are the same with and without them, which
 * tests/sim/test_steady.c and tests/fuzz/fuzz_steady.c check.
 *
 * Each condition stands for a branch of ngtcp2's conn_write_pkt or conn_recv_pkt, or of the
 * functions around them. A new version of ngtcp2 needs a review of all of them. */
#pragma once
#include <endian.h>
#include <string.h>

#include "quic/quic_priv.h"

#include "ngtcp2_conn.h"

#define STEADY_SAMPLE_AFTER 4u /* bytes from the packet number to the sample, RFC 9001 5.4.2 */

/* ---- steady.c ---- */

bool steady_review(struct rn_quic_conn *c);

/* c has ngtcp2's state. The verdict is kept in c->steady. Clear that whenever ngtcp2 reads a
 * packet, handles a timer, or is asked to change keys or path. */
static inline bool is_steady(struct rn_quic_conn *c) {
  return (c->steady || steady_review(c)) && !c->logged;
}

/* Whether ngtcp2 has to update the keys before the next packet: RFC 9001 section 6.6. */
static inline bool steady_key_is_spent(const ngtcp2_conn *ng) {
  return ng->pktns.crypto.tx.ckm->use_count >= ng->pktns.crypto.ctx.max_encryption;
}

/* What ngtcp2_conn_get_expiry returns, for a steady connection. */
uint64_t steady_expiry(const ngtcp2_conn *ng);

/* RFC 9001 section 5.3. */
static inline void steady_nonce(uint8_t out[RN_AEAD_IV_BYTES], const ngtcp2_crypto_km *key,
                                int64_t number) {
  uint64_t low;
  memcpy(&low, key->iv.base + 4, sizeof(low));
  low ^= htobe64((uint64_t)number);
  memcpy(out, key->iv.base, 4);
  memcpy(out + 4, &low, sizeof(low));
}

/* ---- steady_rx.c ---- */

/* Reads the first datagrams of d[0..n), which have short headers, one path and one DCID. Returns
 * how many; 0: ngtcp2 has to read the first. *err is 0, or an error of ngtcp2 that ends c. */
size_t steady_read(struct rn_quic_conn *c, const struct rn_dgram *d, size_t n, int *err);

/* ---- steady_tx.c ----
 *
 * The packets are for c->path. The two functions that write one to buf[0..cap) return its length
 * and set *ecn; 0: ngtcp2 has to write the next packet; else an error of ngtcp2. */

/* Writes a packet that the next bytes of s fill. Call it only if the last packet of the connection
 * was written at this instant, and had a STREAM frame. */
ngtcp2_ssize steady_write_stream(struct rn_quic_stream *s, uint8_t *buf, size_t cap, uint8_t *ecn);

/* Frames of brief.c for one packet. */
struct steady_frames {
  const ngtcp2_vec *vec;
  size_t count, bytes;
  uint64_t flight; /* for brief_acked and brief_lost */
  bool padded;     /* the packet is filled up */
};
ngtcp2_ssize steady_write_frames(struct rn_quic_conn *c, const struct steady_frames *f,
                                 uint8_t *buf, size_t cap, uint8_t *ecn);

/* For a connection whose streams have nothing to send. True: ngtcp2 has nothing either, and need
 * not be asked. */
bool steady_write_nothing(struct rn_quic_conn *c);
