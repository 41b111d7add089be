/* lib/quic/quirks/steady_tx.c: writes the packets of a steady connection. */
#include "quic/order.h"
#include "quic/quirks/frame.h"
#include "quic/quirks/runs.h"
#include "quic/quirks/steady.h"

#include "ngtcp2_tstamp.h"

#define LEN_BYTES 2u     /* of a frame's length field, */
#define DATA_MAX  16383u /* which holds at most this */

/* ---- whether a packet is ours to write ---- */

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
  ngtcp2_conn *ng = conn_ng(c);
  const ngtcp2_pktns *ns = &ng->pktns;
  return is_steady(c) && ng->cstat.bytes_in_flight < ng->cstat.cwnd &&
         ns->tx.last_pkt_num < NGTCP2_MAX_PKT_NUM &&
         ns->tx.last_pkt_num + 1 != ns->tx.skip_pkt.next_pkt_num && !has_other_frames(ng) &&
         pacing_allows(ng, clock_ns(c->q));
}

/* ---- packets ---- */

/* RFC 9000 section 17.1. */
static inline size_t number_bytes(const ngtcp2_pktns *ns) {
  const uint64_t range = 2 * (uint64_t)(ns->tx.last_pkt_num + 1 - ns->rtb.largest_acked_tx_pkt_num);
  return range <= 1u << 8 ? 1 : range <= 1u << 16 ? 2 : range <= 1u << 24 ? 3 : 4;
}

/* Of the next packet, which is as long as it may be. */
static inline struct steady_shape next_shape(const ngtcp2_conn *ng, size_t cap) {
  const size_t n = number_bytes(&ng->pktns);
  return (struct steady_shape){ .number_bytes = n,
                                .head_bytes = 1 + ng->dcid.current.cid.datalen + n,
                                .bytes = steady_packet_bytes(ng, cap),
                                .flags = steady_header_flags(ng) };
}

/* Writes the header of the next packet, and changes a few bytes behind it. */
static inline void put_header(const ngtcp2_conn *ng, const struct steady_shape *p, uint8_t *buf) {
  const ngtcp2_cid *dcid = &ng->dcid.current.cid;
  const uint32_t number =
      htobe32((uint32_t)(ng->pktns.tx.last_pkt_num + 1) << (32 - 8 * p->number_bytes));
  buf[0] = (uint8_t)(steady_first_byte(p->flags) | (p->number_bytes - 1));
  memcpy(buf + 1, dcid->data, sizeof(dcid->data));
  memcpy(buf + 1 + dcid->datalen, &number, sizeof(number));
}

/* Encrypts the frames, which may lie in the packet, and protects its header. The packet's number is
 * used up at once, so that no later error can repeat a nonce. */
static inline int protect(ngtcp2_conn *ng, const struct steady_shape *p, uint8_t *buf,
                          const uint8_t *frames) {
  ngtcp2_pktns *ns = &ng->pktns;
  ngtcp2_crypto_km *key = ns->crypto.tx.ckm;
  uint8_t nonce[16], mask[NGTCP2_HP_SAMPLELEN];
  uint8_t *payload = buf + p->head_bytes, *number = payload - p->number_bytes;
  rn_packet_nonce(nonce, key->iv.base, ++ns->tx.last_pkt_num);
  if (ng->callbacks.encrypt(payload, &ns->crypto.ctx.aead, &key->aead_ctx, frames,
                            p->bytes - p->head_bytes - RN_AEAD_TAG_BYTES, nonce, RN_AEAD_IV_BYTES,
                            buf, p->head_bytes) != 0 ||
      ng->callbacks.hp_mask(mask, &ns->crypto.ctx.hp, &ns->crypto.tx.hp_ctx,
                            number + STEADY_SAMPLE_AFTER) != 0)
    return NGTCP2_ERR_CALLBACK_FAILURE;
  buf[0] ^= mask[0] & 0x1f;
  for (size_t i = 0; number + i < payload; i++)
    number[i] ^= mask[1 + i];
  key->use_count++;
  ng->tx.pacing.pktlen += p->bytes;
  return 0;
}

/* What a sent packet does to ngtcp2's timers. */
static void restart_timers(ngtcp2_conn *ng, uint64_t now_ns) {
  ng->pktns.tx.non_ack_pkt_start_ts = UINT64_MAX;
  ng->cstat.last_tx_pkt_ts[NGTCP2_PKTNS_ID_APPLICATION] = ng->keep_alive.last_ts = now_ns;
  ngtcp2_conn_set_loss_detection_timer(ng, now_ns);
  if ((ng->flags & NGTCP2_CONN_FLAG_RESTART_IDLE_TIMER_ON_WRITE) != 0)
    ng->idle_ts = now_ns;
  ng->flags &=
      ~(NGTCP2_CONN_FLAG_RESTART_IDLE_TIMER_ON_WRITE | NGTCP2_CONN_FLAG_KEEP_ALIVE_CANCELLED);
}

/* Enters the last `count` packets into ngtcp2's list of sent packets, which then owns `frame`.
 * kind: the NGTCP2_RTB_ENTRY_FLAG_* of the frame. */
static inline int record(struct rn_quic_conn *c, const struct steady_shape *p, size_t count,
                         ngtcp2_frame_chain *frame, uint16_t kind) {
  ngtcp2_conn *ng = conn_ng(c);
  ngtcp2_pktns *ns = &ng->pktns;
  const uint64_t now_ns = clock_ns(c->q);
  const int64_t number = ns->tx.last_pkt_num;
  const size_t bytes = count * p->bytes;
  const bool marked = steady_ecn_mark(ng) != NGTCP2_ECN_NOT_ECT;
  const uint16_t flags = NGTCP2_RTB_ENTRY_FLAG_ACK_ELICITING | NGTCP2_RTB_ENTRY_FLAG_PTO_ELICITING |
                         kind | (marked ? NGTCP2_RTB_ENTRY_FLAG_ECN : 0);
  const ngtcp2_pkt_hd hd = { .pkt_num = number, .type = NGTCP2_PKT_1RTT, .flags = p->flags };
  ngtcp2_rtb_entry *sent;
  int err = ngtcp2_rtb_entry_objalloc_new(&sent, &hd, frame, now_ns, bytes, flags,
                                          &ng->rtb_entry_objalloc);
  if (err != 0) {
    ngtcp2_frame_chain_objalloc_del(frame, &ng->frc_objalloc, ng->mem);
    return err;
  }
  if (ng->cc.on_pkt_sent != NULL) {
    ngtcp2_cc_pkt packet;
    ng->cc.on_pkt_sent(&ng->cc, &ng->cstat,
                       ngtcp2_cc_pkt_init(&packet, number, bytes, ns->id, now_ns, 0, 0, 0));
  }
  err = ngtcp2_rtb_add(&ns->rtb, sent, &ng->cstat);
  if (err != 0) {
    ngtcp2_rtb_entry_objalloc_del(sent, &ng->rtb_entry_objalloc, &ng->frc_objalloc, ng->mem);
    return err;
  }
  if (count > 1)
    runs_mark(ng, sent, count);
  restart_timers(ng, now_ns);
  ns->tx.ecn.ect0 += marked ? count : 0;
  ng->dcid.current.bytes_sent += bytes;
  ng->cstat.pkt_sent += count;
  ng->cstat.bytes_sent += bytes;
  if (steady_key_is_spent(ng))
    c->steady = false;
  if (ng->cstat.bytes_in_flight >= ng->cstat.cwnd)
    ng->rst.is_cwnd_limited = 1;
  return 0;
}

/* Writes the ACK that waits, if any, as the first frame. Returns its length, or a negative number
 * if it is longer than room. */
static ngtcp2_ssize put_ack(struct rn_quic_conn *c, uint8_t *at, size_t room) {
  ngtcp2_acktr *acks = &conn_ng(c)->pktns.acktr;
  ngtcp2_ack_range ranges[NGTCP2_MAX_ACK_RANGES];
  ngtcp2_ack ack = { .ranges = ranges };
  if (ngtcp2_acktr_create_ack_frame(acks, &ack, NGTCP2_PKT_1RTT, clock_ns(c->q), 0,
                                    NGTCP2_DEFAULT_ACK_DELAY_EXPONENT) != 0)
    return 0;
  const ngtcp2_ssize len = ngtcp2_pkt_encode_ack_frame(at, room, &ack);
  if (len > 0) {
    ngtcp2_acktr_commit_ack(acks);
    ngtcp2_acktr_add_ack(acks, conn_ng(c)->pktns.tx.last_pkt_num + 1, ack.largest_ack);
  }
  return len;
}

/* ---- small messages ---- */

ngtcp2_ssize steady_write_frames(struct rn_quic_conn *c, const struct steady_frames *f,
                                 uint8_t *buf, size_t cap, uint8_t *ecn) {
  ngtcp2_conn *ng = conn_ng(c);
  if (!may_send(c))
    return 0;
  struct steady_shape p = next_shape(ng, cap);
  const size_t least = p.head_bytes + f->bytes + RN_AEAD_TAG_BYTES;
  /* ngtcp2 pads very short packets, and leaves room for the length of a DATAGRAM. */
  const size_t kept = least + ngtcp2_put_uvarintlen(f->bytes - 1);
  if (least < RN_CID_BYTES + NGTCP2_MIN_PKT_EXPANDLEN || kept > p.bytes)
    return 0;
  put_header(ng, &p, buf);
  const ngtcp2_ssize ack_bytes = put_ack(c, buf + p.head_bytes, p.bytes - kept);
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
  int err = protect(ng, &p, buf, buf + p.head_bytes);
  if (err == 0)
    err = ngtcp2_frame_chain_objalloc_new(&frame, &ng->frc_objalloc);
  if (err != 0)
    return err;
  frame->fr.datagram = (ngtcp2_datagram){ .type = NGTCP2_FRAME_DATAGRAM, .dgram_id = f->flight };
  err = record(c, &p, 1, frame, NGTCP2_RTB_ENTRY_FLAG_DATAGRAM);
  if (err != 0)
    return err;
  *ecn = steady_ecn_mark(ng);
  c->q->steady.small++;
  return (ngtcp2_ssize)p.bytes;
}

/* ---- large messages ---- */

static inline uint64_t fewer(uint64_t a, uint64_t b) { return a < b ? a : b; }

/* Fills f with the next segments of s. Returns how many bytes they have. */
static uint64_t gather(const struct rn_quic_stream *s, ngtcp2_stream *f) {
  uint64_t len = 0;
  uint32_t off = s->cur_off;
  for (const struct seg *g = s->cur; g != NULL && f->datacnt < STEADY_PIECES_MAX;
       g = g->next, off = 0) {
    if (g->len == off)
      continue;
    f->data[f->datacnt++] = (ngtcp2_vec){ .base = (uint8_t *)(g->base + off), .len = g->len - off };
    len += g->len - off;
  }
  return len;
}

/* How many bytes s may send so that some are left, and credit too. The packet after these may get
 * FIN, or a frame that says that the sender is blocked. */
static uint64_t bytes_before_last(const struct rn_quic_stream *s, const ngtcp2_strm *strm) {
  const ngtcp2_conn *ng = conn_ng(s->conn);
  const uint64_t all = fewer(fewer(s->queued_end, strm->tx.max_offset) - strm->tx.offset,
                             ng->tx.max_offset - ng->tx.offset);
  return all > 0 ? all - 1 : 0;
}

/* The largest offset that takes as many bytes in a frame as this one. */
static uint64_t last_offset_like(uint64_t offset) {
  return offset == 0 ? 0 : (UINT64_C(1) << (8 * ngtcp2_put_uvarintlen(offset) - 2)) - 1;
}

/* How many packets may follow the run's first, before their shape changes or sending has to stop.
 * Reno and the rate limit of a stream round their sums for each packet, so they get no runs. */
static uint64_t followers(const struct steady_run *run) {
  const struct rn_quic_conn *c = run->s->conn;
  const ngtcp2_conn *ng = conn_ng(c);
  const ngtcp2_pktns *ns = &ng->pktns;
  const uint64_t window = fewer(ng->cstat.cwnd, order_window(c));
  if (run->ack_bytes != 0 || window <= ng->cstat.bytes_in_flight || order_is_small(run->s) ||
      ng->cc.on_pkt_acked != NULL || c->q->cfg.max_stream_bandwidth != 0)
    return 0;
  const int64_t first = ns->tx.last_pkt_num + 1;
  const int64_t last_as_short =
      ns->rtb.largest_acked_tx_pkt_num + (INT64_C(1) << (8 * run->shape.number_bytes - 1));
  uint64_t n = fewer(RUNS_PACKETS_MAX - 1, (uint64_t)(NGTCP2_MAX_PKT_NUM - first));
  n = fewer(n, (uint64_t)(last_as_short - first));
  n = fewer(n, (uint64_t)(ns->tx.skip_pkt.next_pkt_num - 1 - first));
  n = fewer(n, ns->crypto.ctx.max_encryption - 1 - ns->crypto.tx.ckm->use_count);
  n = fewer(n, (last_offset_like(run->frame.offset) - run->frame.offset) / run->len);
  return fewer(n, (window - 1 - ng->cstat.bytes_in_flight) / run->shape.bytes);
}

bool steady_run_begin(struct steady_run *run, struct rn_quic_stream *s, uint8_t *buf, size_t cap) {
  struct rn_quic_conn *c = s->conn;
  ngtcp2_conn *ng = conn_ng(c);
  if (order_unsent(s) < RN_QUIC_MIN_INITIAL)
    return false;
  ngtcp2_strm *strm = ngtcp2_map_find(&ng->strms, (uint64_t)s->id);
  if (strm == NULL || (strm->flags & NGTCP2_STRM_FLAG_SHUT_WR) != 0 || !may_send(c))
    return false;
  const struct steady_shape p = next_shape(ng, cap);
  const uint64_t offset = strm->tx.offset;
  run->frame = (ngtcp2_stream){ .type = NGTCP2_FRAME_STREAM,
                                .flags = STREAM_LEN | (offset != 0 ? STREAM_OFF : 0),
                                .stream_id = s->id,
                                .offset = offset,
                                .data = run->pieces };
  const size_t room = p.bytes - p.head_bytes - 1 - ngtcp2_put_uvarintlen((uint64_t)s->id) -
                      (offset != 0 ? ngtcp2_put_uvarintlen(offset) : 0) - LEN_BYTES -
                      RN_AEAD_TAG_BYTES;
  const uint64_t ready = fewer(bytes_before_last(s, strm), gather(s, &run->frame));
  if (room > DATA_MAX || ready < room)
    return false;
  put_header(ng, &p, buf);
  const ngtcp2_ssize ack_bytes = put_ack(c, buf + p.head_bytes, room - NGTCP2_MIN_STREAM_DATALEN);
  if (ack_bytes < 0)
    return false;
  if (order_is_small(s))
    order_sends_small(c);
  run->shape = p;
  run->ecn = steady_ecn_mark(ng);
  run->s = s;
  run->strm = strm;
  run->ack_bytes = (size_t)ack_bytes;
  run->len = room - run->ack_bytes;
  run->count = 0;
  run->most = fewer(1 + followers(run), ready / run->len);
  return true;
}

static inline uint8_t *put_frame_head(uint8_t *at, const struct steady_run *run) {
  const ngtcp2_stream *f = &run->frame;
  const uint16_t len = htobe16((uint16_t)(0x4000 | run->len));
  *at++ = STREAM | f->flags;
  at = ngtcp2_put_uvarint(at, (uint64_t)f->stream_id);
  if (f->offset != 0)
    at = ngtcp2_put_uvarint(at, f->offset + run->count * run->len);
  memcpy(at, &len, LEN_BYTES);
  return at + LEN_BYTES;
}

/* Encrypts the bytes from where they are, with the frame's head in place of those before them. */
static inline int protect_in_place(const struct steady_run *run, uint8_t *buf) {
  const struct rn_quic_stream *s = run->s;
  const struct steady_shape *p = &run->shape;
  uint8_t kept[RN_QUIC_BORROWED_BYTES], *data = (uint8_t *)s->cur->base + s->cur_off;
  uint8_t *frame = data + run->len - (p->bytes - p->head_bytes - RN_AEAD_TAG_BYTES);
  memcpy(kept, data - sizeof(kept), sizeof(kept));
  put_frame_head(frame, run);
  const int err = protect(conn_ng(s->conn), p, buf, frame);
  memcpy(data - sizeof(kept), kept, sizeof(kept));
  return err;
}

static int protect_copy(const struct steady_run *run, uint8_t *buf) {
  const struct rn_quic_stream *s = run->s;
  uint8_t *frames = buf + run->shape.head_bytes;
  uint8_t *at = put_frame_head(frames + run->ack_bytes, run);
  size_t left = run->len, off = s->cur_off;
  for (const struct seg *g = s->cur; left > 0; g = g->next, off = 0) {
    const size_t n = fewer(g->len - off, left);
    if (n > 0) /* an empty reference may be NULL */
      memcpy(at, g->base + off, n);
    at += n;
    left -= n;
  }
  return protect(conn_ng(s->conn), &run->shape, buf, frames);
}

int steady_run_write(struct steady_run *run, uint8_t *buf) {
  struct rn_quic_stream *s = run->s;
  if (run->count > 0)
    put_header(conn_ng(s->conn), &run->shape, buf);
  const bool in_one_piece = run->ack_bytes == 0 && s->cur_off >= RN_QUIC_BORROWED_BYTES &&
                            s->cur->len - s->cur_off >= run->len;
  const int err = in_one_piece ? protect_in_place(run, buf) : protect_copy(run, buf);
  stream_sent(s, run->len, false);
  run->count++;
  return err;
}

int steady_run_end(struct steady_run *run) {
  struct rn_quic_conn *c = run->s->conn;
  const size_t len = run->count * run->len;
  run->strm->tx.offset += len;
  run->strm->flags |= NGTCP2_STRM_FLAG_ANY_SENT;
  conn_ng(c)->tx.offset += len;
  c->q->steady.large += run->count;
  ngtcp2_frame_chain *frame = runs_frame(conn_ng(c), &run->frame, len);
  if (frame == NULL)
    return NGTCP2_ERR_NOMEM;
  return record(c, &run->shape, run->count, frame, NGTCP2_RTB_ENTRY_FLAG_RETRANSMITTABLE);
}

/* ---- nothing ---- */

static bool is_ack_due(const ngtcp2_conn *ng, uint64_t now_ns) {
  const uint16_t due = NGTCP2_ACKTR_FLAG_IMMEDIATE_ACK | NGTCP2_ACKTR_FLAG_CANCEL_TIMER;
  return (ng->pktns.acktr.flags & due) != 0 || ngtcp2_conn_ack_delay_expiry(ng) <= now_ns;
}

bool steady_write_nothing(struct rn_quic_conn *c) {
  ngtcp2_conn *ng = conn_ng(c);
  const uint64_t now_ns = clock_ns(c->q);
  if (is_ack_due(ng, now_ns) ||
      ngtcp2_tstamp_elapsed(ng->keep_alive.last_ts, ng->keep_alive.timeout, now_ns) || !may_send(c))
    return false;
  const uint64_t sent = ng->rst.delivered + ng->cstat.bytes_in_flight;
  ng->rst.app_limited = sent > 0 ? sent : 1;
  return true;
}
