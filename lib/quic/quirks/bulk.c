/* lib/quic/quirks/bulk.c
 *
 * Each condition stands for a branch of ngtcp2's conn_write_pkt or conn_recv_pkt, or of the
 * functions around them. A new version of ngtcp2 needs a review of all of them. */
#include "quic/quirks/bulk.h"
#include "quic/quirks/frame.h"

#include <string.h>

#include "ngtcp2_conn.h"
#include "ngtcp2_frame_chain.h"

#define PIECES_MAX   4u     /* segments in one frame: enough for a jumbo packet */
#define LEN_BYTES    2u     /* of a frame's length field, */
#define DATA_MAX     16383u /* which holds at most this */
#define SAMPLE_AFTER 4u     /* bytes from the packet number to the sample, RFC 9001 section 5.4.2 */

static bool is_logged(const struct rn_quic_conn *c) {
  return c->logged || c->ng->qlog.write != NULL;
}

/* ---- sending ---- */

/* Whether ngtcp2 has frames of its own for the next packet. */
static bool has_other_frames(const ngtcp2_conn *ng) {
  const ngtcp2_pktns *ns = &ng->pktns;
  return ns->tx.frq != NULL || ns->acktr.first_unacked_ts != UINT64_MAX ||
         !ngtcp2_pq_empty(&ng->tx.strmq) || !ngtcp2_strm_streamfrq_empty(&ns->crypto.strm) ||
         ng->rx.window < 4 * (ng->rx.unsent_max_offset - ng->rx.max_offset) ||
         ng->remote.bidi.unsent_max_streams > ng->remote.bidi.max_streams ||
         ng->remote.uni.unsent_max_streams > ng->remote.uni.max_streams;
}

/* Whether the handshake is over, and nothing about the path is being found out. */
static bool is_settled(const ngtcp2_conn *ng) {
  return ng->state == NGTCP2_CS_POST_HANDSHAKE && ng->in_pktns == NULL && ng->hs_pktns == NULL &&
         (ng->dcid.current.flags & NGTCP2_DCID_FLAG_PATH_VALIDATED) != 0 && ng->pv == NULL &&
         ngtcp2_ringbuf_len(&ng->rx.path_challenge.rb) == 0 &&
         (ng->pmtud == NULL || !ngtcp2_pmtud_require_probe(ng->pmtud)) &&
         ng->tx.ecn.state != NGTCP2_ECN_STATE_TESTING;
}

/* Whether pacing and congestion control allow a packet, and it gets the next number and the same
 * key. */
static bool may_send(const ngtcp2_conn *ng) {
  const ngtcp2_pktns *ns = &ng->pktns;
  return ng->tx.pacing.next_ts == UINT64_MAX && ng->cstat.bytes_in_flight < ng->cstat.cwnd &&
         ns->rtb.probe_pkt_left == 0 && ns->tx.last_pkt_num < NGTCP2_MAX_PKT_NUM &&
         ns->tx.last_pkt_num + 1 != ns->tx.skip_pkt.next_pkt_num &&
         ns->crypto.tx.ckm->use_count < ns->crypto.ctx.max_encryption;
}

static size_t packet_bytes(const ngtcp2_conn *ng, size_t cap) {
  const uint64_t peers = ng->remote.transport_params->max_udp_payload_size;
  cap = peers != 0 && peers < cap ? (size_t)peers : cap;
  cap = ngtcp2_min(cap, ng->local.settings.max_tx_udp_payload_size);
  return ngtcp2_min(cap, ng->dcid.current.max_udp_payload_size);
}

/* RFC 9000 section 17.1. */
static size_t number_bytes(const ngtcp2_pktns *ns) {
  const uint64_t range = 2 * (uint64_t)(ns->tx.last_pkt_num + 1 - ns->rtb.largest_acked_tx_pkt_num);
  return range <= 1u << 8 ? 1 : range <= 1u << 16 ? 2 : range <= 1u << 24 ? 3 : 4;
}

static uint8_t header_flags(const ngtcp2_conn *ng) {
  const bool greased = ng->remote.transport_params->grease_quic_bit &&
                       (ng->flags & NGTCP2_CONN_FLAG_CLEAR_FIXED_BIT) != 0;
  const bool phase = (ng->pktns.crypto.tx.ckm->flags & NGTCP2_CRYPTO_KM_FLAG_KEY_PHASE_ONE) != 0;
  return (uint8_t)((greased ? NGTCP2_PKT_FLAG_FIXED_BIT_CLEAR : 0) |
                   (phase ? NGTCP2_PKT_FLAG_KEY_PHASE : 0));
}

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

static void put_frame(uint8_t *at, const ngtcp2_stream *f, size_t len) {
  *at++ = STREAM | f->flags;
  at = ngtcp2_put_uvarint(at, (uint64_t)f->stream_id);
  if (f->offset != 0)
    at = ngtcp2_put_uvarint(at, f->offset);
  at = ngtcp2_put_uvarint(at, len);
  for (size_t i = 0; i < f->datacnt; at += f->data[i++].len)
    memcpy(at, f->data[i].base, f->data[i].len);
}

/* Encrypts a packet of `size` bytes in place, and protects its header of `head` bytes. */
static int protect(ngtcp2_conn *ng, const ngtcp2_pkt_hd *hd, uint8_t *buf, size_t head,
                   size_t size) {
  const ngtcp2_pktns *ns = &ng->pktns;
  ngtcp2_crypto_km *key = ns->crypto.tx.ckm;
  uint8_t nonce[64], mask[NGTCP2_HP_SAMPLELEN], *number = buf + head - hd->pkt_numlen;
  ngtcp2_crypto_create_nonce(nonce, key->iv.base, key->iv.len, hd->pkt_num);
  if (ng->callbacks.encrypt(buf + head, &ns->crypto.ctx.aead, &key->aead_ctx, buf + head,
                            size - head - RN_AEAD_TAG_BYTES, nonce, key->iv.len, buf, head) != 0 ||
      ng->callbacks.hp_mask(mask, &ns->crypto.ctx.hp, &ns->crypto.tx.hp_ctx,
                            number + SAMPLE_AFTER) != 0)
    return NGTCP2_ERR_CALLBACK_FAILURE;
  buf[0] ^= mask[0] & 0x1f;
  for (size_t i = 0; i < hd->pkt_numlen; i++)
    number[i] ^= mask[1 + i];
  key->use_count++;
  return 0;
}

/* Enters the packet into ngtcp2's list of sent packets, which then owns `frame`. Loss recovery
 * treats it like any other. */
static int record(ngtcp2_conn *ng, const ngtcp2_pkt_hd *hd, ngtcp2_frame_chain *frame, size_t size,
                  uint64_t now_ns) {
  ngtcp2_pktns *ns = &ng->pktns;
  const bool marked = ng->tx.ecn.state == NGTCP2_ECN_STATE_CAPABLE;
  const uint16_t flags = NGTCP2_RTB_ENTRY_FLAG_ACK_ELICITING | NGTCP2_RTB_ENTRY_FLAG_PTO_ELICITING |
                         NGTCP2_RTB_ENTRY_FLAG_RETRANSMITTABLE |
                         (marked ? NGTCP2_RTB_ENTRY_FLAG_ECN : 0);
  ngtcp2_rtb_entry *sent;
  int err =
      ngtcp2_rtb_entry_objalloc_new(&sent, hd, frame, now_ns, size, flags, &ng->rtb_entry_objalloc);
  if (err != 0) {
    ngtcp2_frame_chain_objalloc_del(frame, &ng->frc_objalloc, ng->mem);
    return err;
  }
  if (ng->cc.on_pkt_sent != NULL) {
    ngtcp2_cc_pkt packet;
    ng->cc.on_pkt_sent(&ng->cc, &ng->cstat,
                       ngtcp2_cc_pkt_init(&packet, hd->pkt_num, size, ns->id, now_ns, 0, 0, 0));
  }
  err = ngtcp2_rtb_add(&ns->rtb, sent, &ng->cstat);
  if (err != 0) {
    ngtcp2_rtb_entry_objalloc_del(sent, &ng->rtb_entry_objalloc, &ng->frc_objalloc, ng->mem);
    return err;
  }
  ns->tx.ecn.ect0 += marked;
  ns->tx.last_pkt_num++;
  ng->dcid.current.bytes_sent += size;
  ng->tx.pacing.pktlen += size;
  ng->cstat.pkt_sent++;
  ng->cstat.bytes_sent += size;
  if (ng->cstat.bytes_in_flight >= ng->cstat.cwnd)
    ng->rst.is_cwnd_limited = 1;
  return 0;
}

/* Whether bytes of s are left after len more, and credit too. Otherwise the packet may get FIN, or
 * a frame that says that the sender is blocked. */
static bool goes_on_after(const struct rn_quic_stream *s, const ngtcp2_strm *strm, size_t len) {
  const ngtcp2_conn *ng = s->conn->ng;
  return s->queued_end - strm->tx.offset > len && strm->tx.max_offset - strm->tx.offset > len &&
         ng->tx.max_offset - ng->tx.offset > len;
}

ngtcp2_ssize bulk_write(struct rn_quic_stream *s, uint8_t *buf, size_t cap, uint8_t *ecn) {
  struct rn_quic_conn *c = s->conn;
  ngtcp2_conn *ng = c->ng;
  ngtcp2_strm *strm = ngtcp2_map_find(&ng->strms, (uint64_t)s->id);
  if (strm == NULL || (strm->flags & NGTCP2_STRM_FLAG_SHUT_WR) != 0 || is_logged(c) ||
      !is_settled(ng) || !may_send(ng) || has_other_frames(ng))
    return 0;
  const ngtcp2_pkt_hd hd = { .dcid = ng->dcid.current.cid,
                             .pkt_num = ng->pktns.tx.last_pkt_num + 1,
                             .pkt_numlen = number_bytes(&ng->pktns),
                             .type = NGTCP2_PKT_1RTT,
                             .flags = header_flags(ng) };
  const uint64_t offset = strm->tx.offset;
  const size_t size = packet_bytes(ng, cap), head = 1 + hd.dcid.datalen + hd.pkt_numlen;
  const size_t len = size - head - 1 - ngtcp2_put_uvarintlen((uint64_t)s->id) -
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
  ngtcp2_pkt_encode_hd_short(buf, head, &hd);
  put_frame(buf + head, f, len);
  err = protect(ng, &hd, buf, head, size);
  if (err != 0) {
    ngtcp2_frame_chain_objalloc_del(frame, &ng->frc_objalloc, ng->mem);
    return err;
  }
  err = record(ng, &hd, frame, size, clock_ns(c->q));
  if (err != 0)
    return err;
  strm->tx.offset += len;
  strm->flags |= NGTCP2_STRM_FLAG_ANY_SENT;
  ng->tx.offset += len;
  stream_sent(s, len, false);
  *ecn = ng->tx.ecn.state == NGTCP2_ECN_STATE_CAPABLE ? NGTCP2_ECN_ECT_0 : NGTCP2_ECN_NOT_ECT;
  c->q->bulk_written++;
  return (ngtcp2_ssize)size;
}

/* ---- receiving ---- */

/* The range of packet numbers that ends the list of those to acknowledge; NULL: it is empty. */
static const ngtcp2_pkt_range *newest_range(const ngtcp2_acktr *acks) {
  const ngtcp2_ksl_blk *first = acks->ents.front;
  return acks->ents.n > 0 ? ngtcp2_ksl_blk_nth_key(first, 0) : NULL;
}

/* Whether the packet follows the newest one without a gap, and that one needs an ACK too. */
static bool is_next(const ngtcp2_pktns *ns, int64_t number) {
  const ngtcp2_pkt_range *newest = newest_range(&ns->acktr);
  return number == ns->acktr.max_pkt_num + 1 && number == ns->rx.max_ack_eliciting_pkt_num + 1 &&
         newest != NULL && newest->pkt_num == number - 1 && number >= ns->crypto.rx.ckm->pkt_num;
}

/* The stream whose next bytes f brings, within its credit and without an end. NULL: there is no
 * such stream. */
static ngtcp2_strm *continued_by(const ngtcp2_conn *ng, const struct frame *f) {
  const uint32_t ending = NGTCP2_STRM_FLAG_SHUT_RD | NGTCP2_STRM_FLAG_STOP_SENDING |
                          NGTCP2_STRM_FLAG_RESET_STREAM_RECVED;
  ngtcp2_strm *strm = f->fin || f->len == 0 ? NULL : ngtcp2_map_find(&ng->strms, (uint64_t)f->id);
  if (strm == NULL || (strm->flags & ending) != 0 || strm->rx.rob != NULL ||
      f->offset != strm->rx.cont_offset || f->offset != strm->rx.last_offset)
    return NULL;
  const bool has_credit =
      f->offset + f->len <= strm->rx.max_offset && f->len <= ng->rx.max_offset - ng->rx.offset;
  return has_credit ? strm : NULL;
}

/* Notes a packet that is_next has approved. The last gap begins at its number, and has no end. */
static void note_received(ngtcp2_conn *ng, int64_t number, const ngtcp2_pkt_info *pi,
                          uint64_t now_ns) {
  ngtcp2_pktns *ns = &ng->pktns;
  ngtcp2_acktr *acks = &ns->acktr;
  ngtcp2_ksl *gaps = &ns->rx.pngap.gap;
  const ngtcp2_range gap =
      *(const ngtcp2_range *)ngtcp2_ksl_blk_nth_key(gaps->back, gaps->back->n - 1);
  const ngtcp2_pkt_range newest = *newest_range(acks);
  ngtcp2_ksl_update_key(gaps, &gap, &(ngtcp2_range){ gap.begin + 1, gap.end });
  ngtcp2_ksl_update_key(&acks->ents, &newest, &(ngtcp2_pkt_range){ number, newest.len + 1 });
  ngtcp2_acktr_increase_ecn_counts(acks, pi);
  ns->rx.max_ack_eliciting_pkt_num = acks->max_pkt_num = number;
  acks->max_pkt_ts = now_ns;
  acks->flags |= NGTCP2_ACKTR_FLAG_ACTIVE_ACK;
  if (acks->first_unacked_ts == UINT64_MAX)
    acks->first_unacked_ts = now_ns;
  if (++acks->rx_npkt >= ng->local.settings.ack_thresh ||
      (pi->ecn & NGTCP2_ECN_MASK) == NGTCP2_ECN_CE)
    ngtcp2_acktr_immediate_ack(acks);
}

/* ngtcp2 calls this with each 1-RTT packet that the current key has authenticated. Its len bytes of
 * frames are in ngtcp2's buffer. 1: the packet is done with; 0: it is ngtcp2's; else an error of
 * ngtcp2. */
int bulk_read(ngtcp2_conn *ng, int64_t number, const ngtcp2_pkt_info *pi, size_t len);
int bulk_read(ngtcp2_conn *ng, int64_t number, const ngtcp2_pkt_info *pi, size_t len) {
  struct rn_quic_conn *c = ng->user_data;
  const uint8_t *frames = ng->crypto.decrypt_buf.base;
  struct frame f;
  if (!c->in_run || len == 0 || !frame_read(frames, len, &f) || f.data + f.len != frames + len ||
      !is_next(&ng->pktns, number) || is_logged(c))
    return 0;
  ngtcp2_strm *strm = continued_by(ng, &f);
  if (strm == NULL)
    return 0;
  ng->rx.offset += f.len;
  strm->rx.cont_offset = strm->rx.last_offset = f.offset + f.len;
  if (ng->callbacks.recv_stream_data(ng, NGTCP2_STREAM_DATA_FLAG_NONE, f.id, f.offset, f.data,
                                     (size_t)f.len, c, strm->stream_user_data) != 0)
    return NGTCP2_ERR_CALLBACK_FAILURE;
  note_received(ng, number, pi, clock_ns(c->q));
  c->q->bulk_read++;
  return 1;
}
