/* lib/quic/quirks/steady_tx.c: writes the packets of a steady connection. */
#include "quic/quirks/frame.h"
#include "quic/quirks/steady.h"

#include "ngtcp2_frame_chain.h"
#include "ngtcp2_tstamp.h"

#define PIECES_MAX 4u     /* segments in one frame: enough for a jumbo packet */
#define LEN_BYTES  2u     /* of a frame's length field, */
#define DATA_MAX   16383u /* which holds at most this */

/* ---- whether a packet is ours to write ---- */

/* Whether ngtcp2 has a probe to send, or frames of its own other than an ACK. */
static inline bool has_other_frames(const ngtcp2_conn *ng) {
  const ngtcp2_pktns *ns = &ng->pktns;
  return ns->tx.frq != NULL || ng->tx.strmq.length != 0 || ns->rtb.probe_pkt_left != 0 ||
         !ngtcp2_strm_streamfrq_empty(&ns->crypto.strm) ||
         ng->rx.window < 4 * (ng->rx.unsent_max_offset - ng->rx.max_offset) ||
         ng->remote.bidi.unsent_max_streams > ng->remote.bidi.max_streams ||
         (ng->pmtud != NULL && ngtcp2_pmtud_require_probe(ng->pmtud));
}

/* Like ngtcp2, notes how late the packet is. */
static inline bool pacing_allows(ngtcp2_conn *ng, uint64_t now_ns) {
  if (ng->tx.pacing.next_ts <= now_ns) {
    ng->tx.pacing.compensation += now_ns - ng->tx.pacing.next_ts;
    ng->tx.pacing.next_ts = UINT64_MAX;
  }
  return ng->tx.pacing.next_ts == UINT64_MAX;
}

/* Whether a packet may go now, gets the next number, and has nothing of ngtcp2's but an ACK. */
static inline bool may_send(struct rn_quic_conn *c) {
  ngtcp2_conn *ng = c->ng;
  const ngtcp2_pktns *ns = &ng->pktns;
  return is_steady(c) && ng->cstat.bytes_in_flight < ng->cstat.cwnd &&
         ns->tx.last_pkt_num < NGTCP2_MAX_PKT_NUM &&
         ns->tx.last_pkt_num + 1 != ns->tx.skip_pkt.next_pkt_num && !has_other_frames(ng) &&
         pacing_allows(ng, clock_ns(c->q));
}

/* ---- packets ---- */

struct packet {
  uint8_t *buf;
  int64_t number;
  size_t number_bytes;
  size_t head_bytes; /* with the packet number */
  size_t bytes;      /* with the tag */
  uint8_t flags;     /* NGTCP2_PKT_FLAG_* */
};

static inline size_t packet_bytes(const ngtcp2_conn *ng, size_t cap) {
  const uint64_t peers = ng->remote.transport_params->max_udp_payload_size;
  cap = peers != 0 && peers < cap ? (size_t)peers : cap;
  cap = ngtcp2_min(cap, ng->local.settings.max_tx_udp_payload_size);
  return ngtcp2_min(cap, ng->dcid.current.max_udp_payload_size);
}

/* RFC 9000 section 17.1. */
static inline size_t number_bytes(const ngtcp2_pktns *ns) {
  const uint64_t range = 2 * (uint64_t)(ns->tx.last_pkt_num + 1 - ns->rtb.largest_acked_tx_pkt_num);
  return range <= 1u << 8 ? 1 : range <= 1u << 16 ? 2 : range <= 1u << 24 ? 3 : 4;
}

static inline uint8_t header_flags(const ngtcp2_conn *ng) {
  const bool greased = ng->remote.transport_params->grease_quic_bit &&
                       (ng->flags & NGTCP2_CONN_FLAG_CLEAR_FIXED_BIT) != 0;
  const bool phase = (ng->pktns.crypto.tx.ckm->flags & NGTCP2_CRYPTO_KM_FLAG_KEY_PHASE_ONE) != 0;
  return (uint8_t)((greased ? NGTCP2_PKT_FLAG_FIXED_BIT_CLEAR : 0) |
                   (phase ? NGTCP2_PKT_FLAG_KEY_PHASE : 0));
}

/* Writes the header of the next packet, which is as long as it may be. */
static inline struct packet packet_begin(const ngtcp2_conn *ng, uint8_t *buf, size_t cap) {
  const ngtcp2_cid *dcid = &ng->dcid.current.cid;
  struct packet p = { .buf = buf,
                      .number = ng->pktns.tx.last_pkt_num + 1,
                      .number_bytes = number_bytes(&ng->pktns),
                      .bytes = packet_bytes(ng, cap),
                      .flags = header_flags(ng) };
  const uint32_t number = htobe32((uint32_t)p.number << (32 - 8 * p.number_bytes));
  p.head_bytes = 1 + dcid->datalen + p.number_bytes;
  buf[0] =
      (uint8_t)(((p.flags & NGTCP2_PKT_FLAG_FIXED_BIT_CLEAR) != 0 ? 0 : NGTCP2_FIXED_BIT_MASK) |
                ((p.flags & NGTCP2_PKT_FLAG_KEY_PHASE) != 0 ? NGTCP2_SHORT_KEY_PHASE_BIT : 0) |
                (p.number_bytes - 1));
  memcpy(buf + 1, dcid->data, sizeof(dcid->data));
  memcpy(buf + 1 + dcid->datalen, &number, sizeof(number));
  return p;
}

/* Encrypts the frames, which may lie in the packet, and protects its header. */
static inline int protect(struct rn_quic_conn *c, const struct packet *p, const uint8_t *frames) {
  const ngtcp2_conn *ng = c->ng;
  const ngtcp2_pktns *ns = &ng->pktns;
  ngtcp2_crypto_km *key = ns->crypto.tx.ckm;
  uint8_t nonce[16], mask[NGTCP2_HP_SAMPLELEN];
  uint8_t *payload = p->buf + p->head_bytes, *number = payload - p->number_bytes;
  steady_nonce(nonce, key, p->number);
  if (ng->callbacks.encrypt(payload, &ns->crypto.ctx.aead, &key->aead_ctx, frames,
                            p->bytes - p->head_bytes - RN_AEAD_TAG_BYTES, nonce, RN_AEAD_IV_BYTES,
                            p->buf, p->head_bytes) != 0 ||
      ng->callbacks.hp_mask(mask, &ns->crypto.ctx.hp, &ns->crypto.tx.hp_ctx,
                            number + STEADY_SAMPLE_AFTER) != 0)
    return NGTCP2_ERR_CALLBACK_FAILURE;
  p->buf[0] ^= mask[0] & 0x1f;
  for (size_t i = 0; i < p->number_bytes; i++)
    number[i] ^= mask[1 + i];
  key->use_count++;
  if (steady_key_is_spent(ng))
    c->steady = false;
  return 0;
}

static inline uint8_t ecn_mark(const ngtcp2_conn *ng) {
  return ng->tx.ecn.state == NGTCP2_ECN_STATE_CAPABLE ? NGTCP2_ECN_ECT_0 : NGTCP2_ECN_NOT_ECT;
}

/* Enters the packet into ngtcp2's list of sent packets, which then owns `frame`. Loss recovery
 * treats it like any other. kind: the NGTCP2_RTB_ENTRY_FLAG_* of the frame. */
static inline int record(struct rn_quic_conn *c, const struct packet *p, ngtcp2_frame_chain *frame,
                         uint16_t kind) {
  ngtcp2_conn *ng = c->ng;
  ngtcp2_pktns *ns = &ng->pktns;
  const uint64_t now_ns = clock_ns(c->q);
  const bool marked = ecn_mark(ng) != NGTCP2_ECN_NOT_ECT;
  const uint16_t flags = NGTCP2_RTB_ENTRY_FLAG_ACK_ELICITING | NGTCP2_RTB_ENTRY_FLAG_PTO_ELICITING |
                         kind | (marked ? NGTCP2_RTB_ENTRY_FLAG_ECN : 0);
  const ngtcp2_pkt_hd hd = { .pkt_num = p->number, .type = NGTCP2_PKT_1RTT, .flags = p->flags };
  ngtcp2_rtb_entry *sent;
  int err = ngtcp2_rtb_entry_objalloc_new(&sent, &hd, frame, now_ns, p->bytes, flags,
                                          &ng->rtb_entry_objalloc);
  if (err != 0) {
    ngtcp2_frame_chain_objalloc_del(frame, &ng->frc_objalloc, ng->mem);
    return err;
  }
  if (ng->cc.on_pkt_sent != NULL) {
    ngtcp2_cc_pkt packet;
    ng->cc.on_pkt_sent(&ng->cc, &ng->cstat,
                       ngtcp2_cc_pkt_init(&packet, p->number, p->bytes, ns->id, now_ns, 0, 0, 0));
  }
  err = ngtcp2_rtb_add(&ns->rtb, sent, &ng->cstat);
  if (err != 0) {
    ngtcp2_rtb_entry_objalloc_del(sent, &ng->rtb_entry_objalloc, &ng->frc_objalloc, ng->mem);
    return err;
  }
  ns->tx.ecn.ect0 += marked;
  ns->tx.last_pkt_num++;
  ng->dcid.current.bytes_sent += p->bytes;
  ng->tx.pacing.pktlen += p->bytes;
  ng->cstat.pkt_sent++;
  ng->cstat.bytes_sent += p->bytes;
  if (ng->cstat.bytes_in_flight >= ng->cstat.cwnd)
    ng->rst.is_cwnd_limited = 1;
  return 0;
}

/* ---- small messages ---- */

/* What the first packet of a burst does to ngtcp2's timers. */
static void restart_timers(ngtcp2_conn *ng, uint64_t now_ns) {
  ng->pktns.tx.non_ack_pkt_start_ts = UINT64_MAX;
  ng->cstat.last_tx_pkt_ts[NGTCP2_PKTNS_ID_APPLICATION] = ng->keep_alive.last_ts = now_ns;
  ngtcp2_conn_set_loss_detection_timer(ng, now_ns);
  if ((ng->flags & NGTCP2_CONN_FLAG_RESTART_IDLE_TIMER_ON_WRITE) != 0)
    ng->idle_ts = now_ns;
  ng->flags &=
      ~(NGTCP2_CONN_FLAG_RESTART_IDLE_TIMER_ON_WRITE | NGTCP2_CONN_FLAG_KEEP_ALIVE_CANCELLED);
}

/* Writes the ACK that waits, if any, as the first frame. Returns its length, or a negative number
 * if it is longer than room. */
static ngtcp2_ssize put_ack(struct rn_quic_conn *c, const struct packet *p, size_t room) {
  ngtcp2_acktr *acks = &c->ng->pktns.acktr;
  ngtcp2_ack_range ranges[NGTCP2_MAX_ACK_RANGES];
  ngtcp2_ack ack = { .ranges = ranges };
  if (ngtcp2_acktr_create_ack_frame(acks, &ack, NGTCP2_PKT_1RTT, clock_ns(c->q), 0,
                                    NGTCP2_DEFAULT_ACK_DELAY_EXPONENT) != 0)
    return 0;
  const ngtcp2_ssize len = ngtcp2_pkt_encode_ack_frame(p->buf + p->head_bytes, room, &ack);
  if (len > 0) {
    ngtcp2_acktr_commit_ack(acks);
    ngtcp2_acktr_add_ack(acks, p->number, ack.largest_ack);
  }
  return len;
}

ngtcp2_ssize steady_write_frames(struct rn_quic_conn *c, const struct steady_frames *f,
                                 uint8_t *buf, size_t cap, uint8_t *ecn) {
  ngtcp2_conn *ng = c->ng;
  if (!may_send(c))
    return 0;
  struct packet p = packet_begin(ng, buf, cap);
  const size_t least = p.head_bytes + f->bytes + RN_AEAD_TAG_BYTES;
  /* ngtcp2 pads very short packets, and leaves room for the length of a DATAGRAM. */
  const size_t kept = least + ngtcp2_put_uvarintlen(f->bytes - 1);
  if (least < RN_CID_BYTES + NGTCP2_MIN_PKT_EXPANDLEN || kept > p.bytes)
    return 0;
  const ngtcp2_ssize ack_bytes = put_ack(c, &p, p.bytes - kept);
  if (ack_bytes < 0)
    return 0;
  uint8_t *at = buf + p.head_bytes + ack_bytes;
  for (size_t i = 0; i < f->count; at += f->vec[i++].len)
    memcpy(at, f->vec[i].base, f->vec[i].len);
  if (f->padded)
    memset(at, NGTCP2_FRAME_PADDING, p.bytes - least - (size_t)ack_bytes);
  else
    p.bytes = least + (size_t)ack_bytes;
  ngtcp2_frame_chain *frame;
  int err = protect(c, &p, buf + p.head_bytes);
  if (err == 0)
    err = ngtcp2_frame_chain_objalloc_new(&frame, &ng->frc_objalloc);
  if (err != 0)
    return err;
  frame->fr.datagram = (ngtcp2_datagram){ .type = NGTCP2_FRAME_DATAGRAM, .dgram_id = f->flight };
  err = record(c, &p, frame, NGTCP2_RTB_ENTRY_FLAG_DATAGRAM);
  if (err != 0)
    return err;
  restart_timers(ng, clock_ns(c->q));
  *ecn = ecn_mark(ng);
  c->q->steady.small++;
  return (ngtcp2_ssize)p.bytes;
}

/* ---- large messages ---- */

/* The next len bytes of s, which has more than that. Returns the number of pieces; 0: too many. */
static size_t gather(const struct rn_quic_stream *s, size_t len, ngtcp2_vec out[PIECES_MAX]) {
  size_t count = 0;
  uint32_t off = s->cur_off;
  for (const struct seg *g = s->cur; len > 0; g = g->next, off = 0) {
    const size_t n = ngtcp2_min((size_t)(g->len - off), len);
    if (n == 0)
      continue;
    if (count == PIECES_MAX)
      return 0;
    out[count++] = (ngtcp2_vec){ .base = (uint8_t *)(g->base + off), .len = n };
    len -= n;
  }
  return count;
}

static inline uint8_t *put_frame_head(uint8_t *at, const ngtcp2_stream *f, size_t len) {
  *at++ = STREAM | f->flags;
  at = ngtcp2_put_uvarint(at, (uint64_t)f->stream_id);
  if (f->offset != 0)
    at = ngtcp2_put_uvarint(at, f->offset);
  return ngtcp2_put_uvarint(at, len);
}

/* Makes the frame with the next len bytes of s the packet's payload. Bytes in one piece are
 * encrypted from where they are, with the frame's head in place of the bytes before them. */
static int protect_frame(const struct rn_quic_stream *s, const struct packet *p,
                         const ngtcp2_stream *f, size_t len) {
  if (f->datacnt == 1 && s->cur_off >= RN_QUIC_BORROWED_BYTES && s->cur_off < s->cur->len) {
    uint8_t kept[RN_QUIC_BORROWED_BYTES], *data = f->data[0].base;
    uint8_t *frame = data + len - (p->bytes - p->head_bytes - RN_AEAD_TAG_BYTES);
    memcpy(kept, data - sizeof(kept), sizeof(kept));
    put_frame_head(frame, f, len);
    const int err = protect(s->conn, p, frame);
    memcpy(data - sizeof(kept), kept, sizeof(kept));
    return err;
  }
  uint8_t *at = put_frame_head(p->buf + p->head_bytes, f, len);
  for (size_t i = 0; i < f->datacnt; at += f->data[i++].len)
    memcpy(at, f->data[i].base, f->data[i].len);
  return protect(s->conn, p, p->buf + p->head_bytes);
}

/* Whether bytes of s are left after len more, and credit too. Otherwise the packet may get FIN, or
 * a frame that says that the sender is blocked. */
static bool goes_on_after(const struct rn_quic_stream *s, const ngtcp2_strm *strm, size_t len) {
  const ngtcp2_conn *ng = s->conn->ng;
  return s->queued_end - strm->tx.offset > len && strm->tx.max_offset - strm->tx.offset > len &&
         ng->tx.max_offset - ng->tx.offset > len;
}

ngtcp2_ssize steady_write_stream(struct rn_quic_stream *s, uint8_t *buf, size_t cap, uint8_t *ecn) {
  struct rn_quic_conn *c = s->conn;
  ngtcp2_conn *ng = c->ng;
  ngtcp2_strm *strm = ngtcp2_map_find(&ng->strms, (uint64_t)s->id);
  if (strm == NULL || (strm->flags & NGTCP2_STRM_FLAG_SHUT_WR) != 0 ||
      ng->pktns.acktr.first_unacked_ts != UINT64_MAX || !may_send(c))
    return 0;
  const struct packet p = packet_begin(ng, buf, cap);
  const uint64_t offset = strm->tx.offset;
  const size_t len = p.bytes - p.head_bytes - 1 - ngtcp2_put_uvarintlen((uint64_t)s->id) -
                     (offset != 0 ? ngtcp2_put_uvarintlen(offset) : 0) - LEN_BYTES -
                     RN_AEAD_TAG_BYTES;
  ngtcp2_vec pieces[PIECES_MAX];
  const size_t count = len <= DATA_MAX && goes_on_after(s, strm, len) ? gather(s, len, pieces) : 0;
  if (count == 0)
    return 0;
  ngtcp2_frame_chain *frame;
  int err =
      ngtcp2_frame_chain_stream_datacnt_objalloc_new(&frame, count, &ng->frc_objalloc, ng->mem);
  if (err != 0)
    return err;
  ngtcp2_stream *f = &frame->fr.stream;
  *f = (ngtcp2_stream){ .type = NGTCP2_FRAME_STREAM,
                        .flags = STREAM_LEN | (offset != 0 ? STREAM_OFF : 0),
                        .stream_id = s->id,
                        .offset = offset,
                        .datacnt = count,
                        .data = f->data };
  for (size_t i = 0; i < count; i++)
    f->data[i] = pieces[i];
  err = protect_frame(s, &p, f, len);
  if (err != 0) {
    ngtcp2_frame_chain_objalloc_del(frame, &ng->frc_objalloc, ng->mem);
    return err;
  }
  err = record(c, &p, frame, NGTCP2_RTB_ENTRY_FLAG_RETRANSMITTABLE);
  if (err != 0)
    return err;
  strm->tx.offset += len;
  strm->flags |= NGTCP2_STRM_FLAG_ANY_SENT;
  ng->tx.offset += len;
  stream_sent(s, len, false);
  *ecn = ecn_mark(ng);
  c->q->steady.large++;
  return (ngtcp2_ssize)p.bytes;
}

/* ---- nothing ---- */

static bool is_ack_due(const ngtcp2_conn *ng, uint64_t now_ns) {
  const uint16_t due = NGTCP2_ACKTR_FLAG_IMMEDIATE_ACK | NGTCP2_ACKTR_FLAG_CANCEL_TIMER;
  return (ng->pktns.acktr.flags & due) != 0 || ngtcp2_conn_ack_delay_expiry(ng) <= now_ns;
}

bool steady_write_nothing(struct rn_quic_conn *c) {
  ngtcp2_conn *ng = c->ng;
  const uint64_t now_ns = clock_ns(c->q);
  if (is_ack_due(ng, now_ns) ||
      ngtcp2_tstamp_elapsed(ng->keep_alive.last_ts, ng->keep_alive.timeout, now_ns) || !may_send(c))
    return false;
  const uint64_t sent = ng->rst.delivered + ng->cstat.bytes_in_flight;
  ng->rst.app_limited = sent > 0 ? sent : 1;
  return true;
}
