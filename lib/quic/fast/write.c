/* lib/quic/fast/write.c: writes the packets of a fast connection.
 *
 * A packet has an ACK, new credit, and the frames of brief.c. The congestion window keeps its size,
 * as RFC 9002 section 7.8 asks while a sender does not fill it. A connection that fills it, or that
 * pacing keeps waiting, leaves, so that ngtcp2 can widen the window. */
#include "quic/fast/state.h"
#include "quic/quirks/brief.h"
#include "quic/quirks/frame.h"
#include "quic/quirks/steady.h"
#include "quic/seg.h"

#define BURST_PACKETS 44U /* as on the general path */
#define CREDIT_BYTES  18U /* a MAX_STREAMS and a MAX_DATA */
/* RFC 9000 section 10.3: a stateless reset in answer to it must look like any other packet. */
#define PACKET_MIN (RN_CID_BYTES + NGTCP2_MIN_PKT_EXPANDLEN)

/* The packet that is being written. */
struct packet {
  uint8_t *buf, *payload;
  uint8_t *at, *end; /* the room that is left for frames */
  size_t number_bytes;
  struct seg *flight; /* NULL: it has only an ACK */
  bool has_ack, has_credit;
};

/* ---- frames ---- */

static inline void put_header(const struct fast *f, struct packet *p, uint8_t *buf) {
  const size_t number_bytes = f->number - f->acked <= 128 ? 1 : 2;
  const uint32_t number = htobe32((uint32_t)f->number << (32 - 8 * number_bytes));
  uint8_t *payload = buf + 1 + f->dcid_bytes + number_bytes;
  buf[0] = (uint8_t)(f->first_byte | (number_bytes - 1));
  memcpy(buf + 1, f->dcid, sizeof(f->dcid));
  memcpy(buf + 1 + f->dcid_bytes, &number, sizeof(number));
  *p = (struct packet){ .buf = buf,
                        .payload = payload,
                        .at = payload,
                        .end = buf + f->packet_bytes - RN_AEAD_TAG_BYTES,
                        .number_bytes = number_bytes };
}

/* RFC 9000 section 19.3. */
static inline void put_ack(const struct rn_quic_conn *c, struct fast *f, struct packet *p) {
  const struct fast_rest *rest = fast_rest_of(c);
  const bool has_older = f->has_gap && rest->older.from < rest->older.end;
  const uint64_t ect1 = f->has_rare_marks ? rest->ect1 : 0;
  const uint64_t ce = f->has_rare_marks ? rest->ce : 0;
  const bool has_marks = (f->ect0 | ect1 | ce) != 0;
  const uint64_t delay_us = (clock_ns(c->q) - f->received_ns) / 1000;
  uint8_t *at = p->at;
  *at++ = has_marks ? NGTCP2_FRAME_ACK_ECN : NGTCP2_FRAME_ACK;
  at = put_varint(at, (uint64_t)f->received.end - 1);
  at = put_varint(at, delay_us >> NGTCP2_DEFAULT_ACK_DELAY_EXPONENT);
  *at++ = has_older;
  at = put_varint(at, (uint64_t)(f->received.end - 1 - f->received.from));
  if (has_older) {
    at = put_varint(at, (uint64_t)(f->received.from - rest->older.end - 1));
    at = put_varint(at, (uint64_t)(rest->older.end - 1 - rest->older.from));
  }
  p->at = has_marks ? put_varint(put_varint(put_varint(at, f->ect0), ect1), ce) : at;
  p->has_ack = true;
  f->unacked = 0;
  f->unacked_bytes = 0;
  f->owes_gap = false;
  f->ack_ns = FAST_NEVER;
}

/* A gap is kept until the peer has acknowledged a packet whose ACK shows it. A lone ACK is never
 * acknowledged, so the next other packet repeats it. */
static inline bool has_untold_gap(const struct rn_quic_conn *c, const struct fast *f) {
  return f->has_gap && fast_rest_of(c)->gap_told == INT64_MAX;
}

static inline bool owes_credit(const struct fast *f) {
  return fast_owes_bytes(f) || fast_owes_streams(f);
}

static void put_credit(struct fast *f, struct packet *p) {
  if (fast_owes_streams(f)) {
    f->streams.max = f->streams_unsent;
    *p->at++ = NGTCP2_FRAME_MAX_STREAMS_BIDI;
    p->at = put_varint(p->at, f->streams.max);
  }
  if (fast_owes_bytes(f)) {
    f->rx.max = f->rx_unsent;
    *p->at++ = NGTCP2_FRAME_MAX_DATA;
    p->at = put_varint(p->at, f->rx.max);
  }
  p->has_credit = true;
}

/* Takes as many frames as fit, and releases the credit for new streams that waited for them. */
static inline void put_frames(struct rn_quic_conn *c, struct packet *p) {
  struct seg *g = c->frames;
  struct seg *last = NULL;
  uint8_t *at = p->at;
  for (; g != NULL && g->frame_bytes <= (size_t)(p->end - at); last = g, g = g->next) {
    at = mempcpy(at, g->base, g->len);
    c->streams_withheld += g->streams;
    g->streams = 0;
  }
  if (last == NULL)
    return;
  last->next = NULL;
  p->at = at;
  p->flight = c->frames;
  c->frames = g;
  if (g == NULL)
    c->frames_end = NULL;
  stream_give_back_credit(c);
}

/* Pads as brief.c does, so that the kernel can take a burst in one piece. before_bytes: the length
 * of the packet before this one in the burst, or 0. */
static inline void pad(const struct rn_quic_conn *c, struct packet *p, size_t before_bytes) {
  uint8_t *end = p->buf + PACKET_MIN - RN_AEAD_TAG_BYTES;
  if (end < p->payload + STEADY_SAMPLE_AFTER)
    end = p->payload + STEADY_SAMPLE_AFTER;
  if (c->frames != NULL && p->flight != NULL) {
    uint8_t *const like_before = p->buf + before_bytes - (before_bytes > 0 ? RN_AEAD_TAG_BYTES : 0);
    if (p->end - p->at <= BRIEF_PADDING_MOST)
      end = p->end;
    else if (like_before >= p->at && like_before - p->at <= BRIEF_PADDING_MOST)
      end = like_before;
  }
  if (p->at < end) {
    memset(p->at, NGTCP2_FRAME_PADDING, (size_t)(end - p->at));
    p->at = end;
  }
}

/* ---- packets ---- */

/* Encrypts the packet, which uses up its number. Returns its length. */
static inline size_t protect(const struct rn_quic *q, struct fast *f, const struct packet *p) {
  const struct rn_packet_key *key = fast_write_key(q, f);
  uint8_t *number = p->payload - p->number_bytes;
  uint8_t nonce[16];
  uint8_t mask[16];
  rn_packet_nonce(nonce, key->iv, f->number++);
  rn_packet_key_encrypt(f->ciphers, key,
                        &(struct rn_cipher_text){ .out = p->payload,
                                                  .in = p->payload,
                                                  .bytes = (size_t)(p->at - p->payload),
                                                  .nonce = nonce,
                                                  .aad = p->buf,
                                                  .aad_bytes = (size_t)(p->payload - p->buf) });
  rn_packet_key_mask(f->ciphers, key, number + STEADY_SAMPLE_AFTER, mask);
  p->buf[0] ^= mask[0] & 0x1f;
  number[0] ^= mask[1];
  if (p->number_bytes > 1)
    number[1] ^= mask[2];
  return (size_t)(p->at - p->buf) + RN_AEAD_TAG_BYTES;
}

/* Notes the last packet, which the peer has to acknowledge. */
static inline void record(struct rn_quic_conn *c, struct fast *f, const struct packet *p,
                          uint32_t bytes) {
  const uint64_t now_ns = clock_ns(c->q);
  struct seg *g = p->flight;
  g->number = (uint32_t)(f->number - 1);
  g->packet_bytes = bytes & SEG_PACKET_BYTES_MAX;
  g->has_credit = p->has_credit;
  g->sent_ns = f->sent_ns = now_ns;
  rn_list_push_back(&c->flights, &g->flight);
  f->in_flight += bytes;
  f->probe_ns = now_ns + fast_pto_ns(f);
  f->paced_ns = ngtcp2_max(f->paced_ns, now_ns) + fast_pace_ns(f, bytes);
  if (f->restarts_idle)
    f->idle_ns = now_ns;
  f->restarts_idle = false;
  if (p->has_ack && has_untold_gap(c, f))
    fast_rest_of(c)->gap_told = f->number - 1;
}

/* A packet without frames of brief.c needs a segment only for its place in flight. */
static struct seg *empty_flight(struct rn_quic_conn *c) {
  struct rn_quic *q = c->q;
  struct seg *g =
      q->seg_share->used < q->seg_share->free ? take_of(q->segs, q->seg_share, c->slot) : NULL;
  if (g != NULL)
    seg_init(g, SMALL_ROOM)->frame_bytes = 0;
  return g;
}

/* Writes a packet to buf, and returns its length. may_elicit: it may have more than an ACK. 0:
 * there is no segment for it. */
static inline size_t write_packet(struct rn_quic_conn *c, struct fast *f, uint8_t *buf,
                                  bool may_elicit, size_t before_bytes) {
  struct packet p;
  put_header(f, &p, buf);
  if (may_elicit && c->frames == NULL) {
    p.flight = empty_flight(c);
    if (p.flight == NULL)
      return 0;
  }
  if (f->unacked > 0 || (may_elicit && has_untold_gap(c, f)))
    put_ack(c, f, &p);
  if (may_elicit) {
    const size_t kept = owes_credit(f) ? CREDIT_BYTES : 0;
    p.end -= kept;
    put_frames(c, &p);
    p.end += kept;
    if (p.flight != NULL && owes_credit(f) && p.end - p.at >= CREDIT_BYTES)
      put_credit(f, &p);
  }
  pad(c, &p, before_bytes);
  const size_t bytes = protect(c->q, f, &p);
  if (p.flight != NULL)
    record(c, f, &p, (uint32_t)bytes);
  f->tx_bytes += bytes;
  return bytes;
}

/* ---- visits ---- */

static enum fast_visit leave(struct rn_quic_conn *c, enum fast_reason why) {
  fast_leave(c, why);
  return FAST_HAS_LEFT;
}

/* When pacing lets the next packet go (RFC 9002 section 7.7). */
static inline uint64_t pacing_ends_ns(const struct fast *f) {
  const uint64_t ahead_ns = fast_pace_ns(f, f->burst_bytes);
  return f->paced_ns > ahead_ns ? f->paced_ns - ahead_ns : 0;
}

static inline enum fast_visit write_burst(struct rn_quic_conn *c, struct fast *f,
                                          const struct rn_quic_sink *sink, size_t *count) {
  struct rn_quic *q = c->q;
  const uint64_t now_ns = clock_ns(q);
  size_t bytes = 0;
  for (size_t burst = 0;; burst++) {
    const bool has_more = c->frames != NULL || owes_credit(f);
    const bool may_elicit = has_more && (f->paced_ns <= now_ns || pacing_ends_ns(f) <= now_ns);
    if (!may_elicit && f->ack_ns > now_ns)
      return FAST_SENT_ALL;
    if (burst == BURST_PACKETS)
      return FAST_HAS_MORE;
    if (may_elicit && f->in_flight >= f->window)
      return leave(c, FAST_LEFT_WINDOW);
    if (f->number == f->number_end || f->number - f->acked > FAST_UNACKED_MAX)
      return leave(c, FAST_LEFT_UPKEEP);
    uint8_t *buf = sink->reserve(sink->ctx, q->cfg.max_udp_payload);
    if (buf == NULL)
      return FAST_SINK_FULL;
    bytes = write_packet(c, f, buf, may_elicit, bytes);
    sink->commit(sink->ctx, &c->path, f->mark, bytes);
    if (bytes == 0)
      return leave(c, FAST_LEFT_IDLE);
    q->stats.tx_datagrams++;
    q->stats.fast_datagrams++;
    q->stats.tx_bytes += bytes;
    ++*count;
  }
}

/* Sets the time of the next visit, after one that has sent all that it may. */
static inline enum fast_visit watch(struct rn_quic_conn *c, struct fast *f) {
  const struct rn_quic *q = c->q;
  uint64_t at_ns = fast_rest_end_ns(c, f);
  if (f->has_grown && conn_streams(c) == 0)
    at_ns = ngtcp2_min(at_ns, ngtcp2_max(c->trim_at_ns, f->sent_ns + fast_pto_ns(f)));
  if (at_ns <= clock_ns(q) || fast_lacks_memory(q))
    return leave(c, FAST_LEFT_IDLE);
  const bool is_paced = c->frames != NULL || owes_credit(f);
  if (is_paced && f->was_paced && f->sent_ns == clock_ns(q))
    return leave(c, FAST_LEFT_WINDOW);
  f->was_paced = is_paced;
  if (is_paced)
    at_ns = ngtcp2_min(at_ns, pacing_ends_ns(f));
  conn_leave_queue(c);
  at_ns = overdue_watch(c, at_ns);
  if (c->fast == NULL)
    return FAST_HAS_LEFT;
  f->look_ns = at_ns;
  fast_arm(c, f);
  return FAST_SENT_ALL;
}

enum fast_visit fast_write(struct rn_quic_conn *c, const struct rn_quic_sink *sink, size_t *count) {
  struct fast *f = c->fast;
  brief_close_complete(c);
  stream_give_back_credit(c);
  if (c->fast == NULL)
    return FAST_HAS_LEFT;
  if (!rn_list_empty(&c->ready) || c->close_wanted || c->broken || c->no_memory)
    return leave(c, FAST_LEFT_CALL);
  const enum fast_visit result = write_burst(c, f, sink, count);
  if (result == FAST_SENT_ALL)
    return watch(c, f);
  if (result != FAST_HAS_LEFT)
    fast_arm(c, f);
  return result;
}
