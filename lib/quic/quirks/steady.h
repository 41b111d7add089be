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

#include "quic/crypto/packet_key.h"
#include "quic/quic_priv.h"

#include "ngtcp2_conn.h"
#include "ngtcp2_frame_chain.h"
#include "ngtcp2_vec.h"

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

/* Whether ngtcp2 has a probe to send, or frames of its own other than an ACK. */
static inline bool has_other_frames(const ngtcp2_conn *ng) {
  const ngtcp2_pktns *ns = &ng->pktns;
  return ns->tx.frq != NULL || ng->tx.strmq.length != 0 || ns->rtb.probe_pkt_left != 0 ||
         !ngtcp2_strm_streamfrq_empty(&ns->crypto.strm) ||
         ng->rx.window < 4 * (ng->rx.unsent_max_offset - ng->rx.max_offset) ||
         ng->remote.bidi.unsent_max_streams > ng->remote.bidi.max_streams ||
         (ng->pmtud != NULL && ngtcp2_pmtud_require_probe(ng->pmtud));
}

/* What ngtcp2_conn_get_expiry returns, for a steady connection. */
uint64_t steady_expiry(const ngtcp2_conn *ng);

static inline size_t steady_packet_bytes(const ngtcp2_conn *ng, size_t cap) {
  const uint64_t peers = ng->remote.transport_params->max_udp_payload_size;
  cap = peers != 0 && peers < cap ? (size_t)peers : cap;
  cap = ngtcp2_min(cap, ng->local.settings.max_tx_udp_payload_size);
  return ngtcp2_min(cap, ng->dcid.current.max_udp_payload_size);
}

/* The NGTCP2_PKT_FLAG_* of the next packet. */
static inline uint8_t steady_header_flags(const ngtcp2_conn *ng) {
  const bool greased = ng->remote.transport_params->grease_quic_bit &&
                       (ng->flags & NGTCP2_CONN_FLAG_CLEAR_FIXED_BIT) != 0;
  const bool phase = (ng->pktns.crypto.tx.ckm->flags & NGTCP2_CRYPTO_KM_FLAG_KEY_PHASE_ONE) != 0;
  return (uint8_t)((greased ? NGTCP2_PKT_FLAG_FIXED_BIT_CLEAR : 0) |
                   (phase ? NGTCP2_PKT_FLAG_KEY_PHASE : 0));
}

/* Of a packet with these flags, without the length of its number. */
static inline uint8_t steady_first_byte(uint8_t flags) {
  return (uint8_t)(((flags & NGTCP2_PKT_FLAG_FIXED_BIT_CLEAR) != 0 ? 0 : NGTCP2_FIXED_BIT_MASK) |
                   ((flags & NGTCP2_PKT_FLAG_KEY_PHASE) != 0 ? NGTCP2_SHORT_KEY_PHASE_BIT : 0));
}

static inline uint8_t steady_ecn_mark(const ngtcp2_conn *ng) {
  return ng->tx.ecn.state == NGTCP2_ECN_STATE_CAPABLE ? NGTCP2_ECN_ECT_0 : NGTCP2_ECN_NOT_ECT;
}

#define STEADY_NUMBER_AT (1u + RN_CID_BYTES)

/* What the short header of a received packet says. */
struct steady_head {
  size_t bytes;       /* with the packet number */
  uint32_t skipped;   /* how far that number is ahead, if it is */
  unsigned int flags; /* its first byte, without the spin bit and the length of the number */
};

/* Copies the first bytes of a packet to `head`, without their protection (RFC 9001 section 5.4).
 * next: the number that is expected. */
static inline struct steady_head steady_unmask(uint8_t head[32], const uint8_t *packet,
                                               const uint8_t *mask, int64_t next) {
  uint32_t given, bits;
  memcpy(&given, packet + STEADY_NUMBER_AT, sizeof(given));
  memcpy(&bits, mask + 1, sizeof(bits));
  given ^= bits;
  memcpy(head, packet, 32);
  memcpy(head + STEADY_NUMBER_AT, &given, sizeof(given));
  const uint8_t first = head[0] = packet[0] ^ (mask[0] & 0x1f);
  const size_t number_bytes = (first & NGTCP2_PKT_NUMLEN_MASK) + 1u;
  const size_t unused_bits = 32 - 8 * number_bytes;
  return (struct steady_head){
    .bytes = STEADY_NUMBER_AT + number_bytes,
    .skipped = (be32toh(given) - ((uint32_t)next << unused_bits)) >> unused_bits,
    .flags = first & (NGTCP2_HEADER_FORM_BIT | NGTCP2_FIXED_BIT_MASK |
                      NGTCP2_SHORT_RESERVED_BIT_MASK | NGTCP2_SHORT_KEY_PHASE_BIT)
  };
}

/* ---- steady_rx.c ---- */

/* Reads the first datagrams of d[0..n), which have short headers, one path and one DCID. Returns
 * how many; 0: ngtcp2 has to read the first. *err is 0, or an error of ngtcp2 that ends c. */
size_t steady_read(struct rn_quic_conn *c, const struct rn_dgram *d, size_t n, int *err);

struct frame;
/* Takes one STREAM frame of a packet that is counted elsewhere. Returns 0, or such an error. */
int steady_take_stream(struct rn_quic_conn *c, const struct frame *f);

/* ---- steady_tx.c ----
 *
 * The packets are for c->path. */

#define STEADY_PIECES_MAX 4u /* segments in one run: what a frame from ngtcp2's pool holds */

/* What the packets of a run have in common. */
struct steady_shape {
  size_t number_bytes;
  size_t head_bytes; /* with the packet number */
  size_t bytes;      /* with the tag */
  uint8_t flags;     /* NGTCP2_PKT_FLAG_* */
};

/* Packets that the next bytes of one stream fill. They share one decision, and one record. */
struct steady_run {
  struct steady_shape shape;
  uint8_t ecn;
  size_t count, most; /* packets that are written, and that may be */
  /* private */
  struct rn_quic_stream *s;
  ngtcp2_strm *strm;
  size_t ack_bytes; /* of an ACK frame; a packet that has one is a run by itself */
  size_t len;       /* of the stream's bytes in each packet */
  ngtcp2_stream frame;
  ngtcp2_vec pieces[STEADY_PIECES_MAX];
};

/* Plans a run whose first packet goes to buf[0..cap). False: ngtcp2 has to write the next packet.
 * Otherwise write 1 to run->most packets and end the run, before any other use of the connection.
 * Those two functions return 0, or an error of ngtcp2 that ends the connection. */
bool steady_run_begin(struct steady_run *run, struct rn_quic_stream *s, uint8_t *buf, size_t cap);
int steady_run_write(struct steady_run *run, uint8_t *buf);
int steady_run_end(struct steady_run *run);

/* Frames of brief.c for one packet. */
struct steady_frames {
  const ngtcp2_vec *vec;
  size_t count, bytes;
  uint64_t flight; /* for brief_acked and brief_lost */
  bool padded;     /* the packet is filled up */
};

/* Writes a packet to buf[0..cap), returns its length and sets *ecn. 0: ngtcp2 has to write the next
 * packet; else an error of ngtcp2. */
ngtcp2_ssize steady_write_frames(struct rn_quic_conn *c, const struct steady_frames *f,
                                 uint8_t *buf, size_t cap, uint8_t *ecn);

/* For a connection whose streams have nothing to send. True: ngtcp2 has nothing either, and need
 * not be asked. */
bool steady_write_nothing(struct rn_quic_conn *c);
