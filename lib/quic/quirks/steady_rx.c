/* lib/quic/quirks/steady_rx.c: reads the packets of a steady connection.
 *
 * A packet is authenticated and parsed to its end before anything changes. If it has a frame that
 * is not ours, ngtcp2 reads it from the start. */
#include "quic/fast/prefetch.h"
#include "quic/quirks/brief.h"
#include "quic/quirks/frame.h"
#include "quic/quirks/steady.h"

#define PACKET_MIN (STEADY_NUMBER_AT + STEADY_SAMPLE_AFTER + NGTCP2_HP_SAMPLELEN + 1u)
#define PACKET_MAX 9216u
#define FETCH_MAX  1500u
#define FRAMES_MAX 64u /* STREAM frames of one packet: as many as brief.c writes */
#define SKIP_MAX   16u /* packet numbers: s2n-quic leaves some out, RFC 9000 section 21.4 */

/* Functions of ngtcp2_conn.c that edits.py makes visible. */
int conn_recv_ack(ngtcp2_conn *conn, ngtcp2_pktns *pktns, ngtcp2_ack *fr, ngtcp2_tstamp pkt_ts,
                  ngtcp2_tstamp ts);
int conn_recv_stream(ngtcp2_conn *conn, const ngtcp2_stream *fr, ngtcp2_tstamp ts);
int pktns_commit_recv_pkt_num(ngtcp2_pktns *pktns, int64_t pkt_num, const ngtcp2_pkt_info *pi,
                              int require_ack, ngtcp2_tstamp ts);
void assign_recved_ack_delay_unscaled(ngtcp2_ack *fr, uint64_t ack_delay_exponent);

/* ---- authentication ---- */

/* Decrypts the packet to `out`, if it has one of the next numbers and the current key. Returns the
 * length of its frames; 0: it is ngtcp2's, which also counts forgeries (RFC 9001 section 6.6). */
static inline size_t unprotect(const ngtcp2_conn *ng, const struct rn_dgram *d, uint8_t *out,
                               int64_t *out_number) {
  const ngtcp2_pktns *ns = &ng->pktns;
  const ngtcp2_crypto_km *key = ns->crypto.rx.ckm;
  const int64_t next = ns->acktr.max_pkt_num + 1;
  uint8_t head[32], mask[NGTCP2_HP_SAMPLELEN], nonce[16];
  if (d->len < PACKET_MIN || d->len > PACKET_MAX || next > NGTCP2_MAX_PKT_NUM - SKIP_MAX ||
      next < key->pkt_num ||
      ng->callbacks.hp_mask(mask, &ns->crypto.ctx.hp, &ns->crypto.rx.hp_ctx,
                            d->data + STEADY_NUMBER_AT + STEADY_SAMPLE_AFTER) != 0)
    return 0;
  const struct steady_head h = steady_unmask(head, d->data, mask, next);
  const unsigned int phase =
      (key->flags & NGTCP2_CRYPTO_KM_FLAG_KEY_PHASE_ONE) != 0 ? NGTCP2_SHORT_KEY_PHASE_BIT : 0;
  if (h.flags != (NGTCP2_FIXED_BIT_MASK | phase) || h.skipped > SKIP_MAX)
    return 0;
  *out_number = next + h.skipped;
  rn_packet_nonce(nonce, key->iv.base, *out_number);
  if (ng->callbacks.decrypt(out, &ns->crypto.ctx.aead, &key->aead_ctx, d->data + h.bytes,
                            d->len - h.bytes, nonce, RN_AEAD_IV_BYTES, head, h.bytes) != 0)
    return 0;
  return d->len - h.bytes - RN_AEAD_TAG_BYTES;
}

/* ---- frames ---- */

/* A packet of STREAM frames, perhaps with an ACK among them and padding at its end. */
struct contents {
  size_t count;  /* of streams */
  size_t ack_at; /* how many of them come before the ACK; SIZE_MAX: there is none */
  ngtcp2_ack ack;
  struct frame streams[FRAMES_MAX];
  ngtcp2_ack_range ranges[NGTCP2_MAX_ACK_RANGES];
};

static bool is_padding(const uint8_t *at, size_t len) {
  return at[0] == NGTCP2_FRAME_PADDING && memcmp(at, at + 1, len - 1) == 0;
}

/* False: the packet has other frames, or wrong ones. */
static inline bool parse(const uint8_t *at, size_t len, struct contents *out) {
  out->count = 0;
  out->ack_at = SIZE_MAX;
  for (const uint8_t *end = at + len; at < end;) {
    const size_t left = (size_t)(end - at);
    struct frame *f = &out->streams[out->count];
    if ((*at | 1) == NGTCP2_FRAME_ACK_ECN && out->ack_at == SIZE_MAX) {
      out->ack.ranges = out->ranges;
      const ngtcp2_ssize bytes = ngtcp2_pkt_decode_ack_frame(&out->ack, at, left);
      if (bytes < 0 || ngtcp2_pkt_validate_ack(&out->ack, 0) != 0)
        return false;
      out->ack_at = out->count;
      at += bytes;
    } else if (out->count < FRAMES_MAX && frame_read(at, left, f)) {
      out->count++;
      at = f->data + f->len;
    } else {
      return is_padding(at, left);
    }
  }
  return true;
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

static int deliver(ngtcp2_conn *ng, ngtcp2_strm *strm, const struct frame *f) {
  ng->rx.offset += f->len;
  strm->rx.cont_offset = strm->rx.last_offset = f->offset + f->len;
  return ng->callbacks.recv_stream_data(ng, NGTCP2_STREAM_DATA_FLAG_NONE, f->id, f->offset, f->data,
                                        (size_t)f->len, ng->user_data, strm->stream_user_data);
}

static inline int take_stream(struct rn_quic_conn *c, const struct frame *f) {
  ngtcp2_strm *strm = continued_by(conn_ng(c), f);
  c->q->expected.room = 0;
  if (strm != NULL)
    return deliver(conn_ng(c), strm, f);
  const int taken = brief_take(conn_ng(c), f);
  if (taken != 0)
    return taken < 0 ? taken : 0;
  ngtcp2_vec data = { .base = (uint8_t *)f->data, .len = f->len };
  const ngtcp2_stream general = { .type = NGTCP2_FRAME_STREAM,
                                  .fin = f->fin,
                                  .stream_id = f->id,
                                  .offset = f->offset,
                                  .datacnt = f->len > 0,
                                  .data = &data };
  return conn_recv_stream(conn_ng(c), &general, clock_ns(c->q));
}

int steady_take_stream(struct rn_quic_conn *c, const struct frame *f) { return take_stream(c, f); }

static int take_frames(struct rn_quic_conn *c, struct contents *all) {
  ngtcp2_conn *ng = conn_ng(c);
  int err = 0;
  if (all->count > 1 && !c->server && prefetch_pays(c->q))
    prefetch_answers(c, all->streams, all->count);
  for (size_t i = 0; i <= all->count && err == 0; i++) {
    if (i == all->ack_at) {
      c->q->expected.room = 0;
      assign_recved_ack_delay_unscaled(&all->ack, ng->remote.transport_params->ack_delay_exponent);
      err = conn_recv_ack(ng, &ng->pktns, &all->ack, clock_ns(c->q), clock_ns(c->q));
    }
    if (i < all->count && err == 0)
      err = take_stream(c, &all->streams[i]);
  }
  return err;
}

/* ---- packet numbers ---- */

/* Notes the highest packet number. Usually that only moves the start of the last gap, and the end
 * of the newest range to acknowledge. */
static inline int note_number(ngtcp2_pktns *ns, int64_t number, uint8_t ecn, bool elicits,
                              uint64_t now_ns) {
  const ngtcp2_pkt_info pi = { .ecn = ecn };
  ngtcp2_acktr *acks = &ns->acktr;
  const ngtcp2_ksl_blk *gaps = ns->rx.pngap.gap.root, *ranges = acks->ents.root;
  if (!elicits || number != ns->rx.max_ack_eliciting_pkt_num + 1 || !gaps->leaf || !ranges->leaf)
    return pktns_commit_recv_pkt_num(ns, number, &pi, elicits, now_ns);
  ((ngtcp2_range *)gaps->keys)[gaps->n - 1].begin++;
  ns->rx.max_ack_eliciting_pkt_num = number;
  ngtcp2_acktr_increase_ecn_counts(acks, &pi);
  ngtcp2_pkt_range *newest = (ngtcp2_pkt_range *)ranges->keys;
  if (ranges->n == 0 || newest->pkt_num != number - 1 || acks->first_unacked_ts == UINT64_MAX)
    return ngtcp2_acktr_add(acks, number, 1, now_ns);
  newest->pkt_num = acks->max_pkt_num = number;
  newest->len++;
  acks->max_pkt_ts = now_ns;
  return 0;
}

/* elicits: the packet has to be acknowledged. */
static inline int note_packet(struct rn_quic_conn *c, const struct rn_dgram *d, int64_t number,
                              bool elicits) {
  ngtcp2_conn *ng = conn_ng(c);
  ngtcp2_acktr *acks = &ng->pktns.acktr;
  const int err = note_number(&ng->pktns, number, d->ecn, elicits, clock_ns(c->q));
  if (elicits) {
    const size_t threshold = brief_ack_threshold(ng, d->len);
    if (++acks->rx_npkt >= threshold || (d->ecn & NGTCP2_ECN_MASK) == NGTCP2_ECN_CE)
      ngtcp2_acktr_immediate_ack(acks);
  }
  brief_datagram_read(c, d->len);
  ng->dcid.current.bytes_recv += d->len;
  ng->cstat.bytes_recv += d->len;
  ng->cstat.pkt_recv++;
  c->q->steady.read++;
  return err;
}

/* ---- packets ---- */

static bool goes_on(const struct rn_quic_conn *c) {
  return c->steady && !c->close_wanted && !c->no_memory;
}

/* The datagrams of one call of steady_read. */
struct reading {
  const struct rn_dgram *next, *end;
  size_t len;     /* of the frames in `plain`, if `next` is decrypted already; else 0 */
  int64_t number; /* of the packet that was decrypted last */
  _Alignas(64) uint8_t plain[PACKET_MAX];
};

/* Decrypts r->next, while the packet after it comes into the cache. The processor cannot guess
 * where that begins, but it finds the rest of a jumbo packet by itself. */
static inline size_t unprotect_next(const ngtcp2_conn *ng, struct reading *r, uint8_t *out) {
  const struct rn_dgram *d = r->next, *after = d + 1;
  if (after < r->end && after->data != d->data + d->len) {
    for (size_t at = 64; at < after->len && at < FETCH_MAX; at += 64)
      __builtin_prefetch(after->data + at);
  }
  return unprotect(ng, d, out, &r->number);
}

/* Decrypts the next packet so that its bytes land behind those of `run`, if it continues them and
 * has nothing else. Returns how many bytes that are. Otherwise 0, with its frames in r->plain. */
static inline size_t decrypt_behind(const ngtcp2_conn *ng, struct reading *r,
                                    const struct frame *run) {
  const uint64_t offset = run->offset + run->len;
  const size_t head = 1 + ngtcp2_put_uvarintlen((uint64_t)run->id) + ngtcp2_put_uvarintlen(offset) +
                      (run->sized ? 2 : 0);
  uint8_t kept[RN_QUIC_BORROWED_BYTES], *data = (uint8_t *)run->data + run->len;
  struct frame f;
  memcpy(kept, data - sizeof(kept), sizeof(kept));
  const size_t len = unprotect_next(ng, r, data - head);
  const bool continues = len > head && frame_read(data - head, len, &f) && f.id == run->id &&
                         f.offset == offset && f.data == data && f.len == len - head && !f.fin;
  if (!continues) {
    memcpy(r->plain, data - head, len);
    r->len = len;
  }
  memcpy(data - sizeof(kept), kept, sizeof(kept));
  return continues ? len - head : 0;
}

static uint64_t fewer(uint64_t a, uint64_t b) { return a < b ? a : b; }

/* Takes up the offer of rn_quic_stream_expect, which the owner made when it got `last`. The credit
 * of a stream with a rate limit would depend on how many bytes come at a time. */
static int read_in_place(struct rn_quic_conn *c, struct reading *r, const struct frame *last) {
  ngtcp2_conn *ng = conn_ng(c);
  const struct expected offer = c->q->expected;
  struct frame run = { .id = last->id,
                       .offset = last->offset + last->len,
                       .len = 1,
                       .data = offer.at,
                       .sized = last->sized };
  ngtcp2_strm *strm = continued_by(ng, &run);
  if (strm == NULL || offer.id != run.id || c->q->cfg.max_stream_bandwidth != 0)
    return 0;
  const uint64_t room =
      fewer(offer.room, fewer(strm->rx.max_offset - run.offset, ng->rx.max_offset - ng->rx.offset));
  for (run.len = 0; r->next < r->end && r->next->len <= room - run.len;) {
    const size_t len = decrypt_behind(ng, r, &run);
    if (len == 0)
      break;
    run.len += len;
    c->q->steady.in_place++;
    const int err = note_packet(c, r->next++, r->number, true);
    if (err != 0)
      return err;
  }
  return run.len > 0 ? deliver(ng, strm, &run) : 0;
}

static int read_all(struct rn_quic_conn *c, struct reading *r) {
  struct contents all;
  int err = 0;
  while (r->next < r->end && err == 0 && goes_on(c)) {
    const size_t len = r->len != 0 ? r->len : unprotect_next(conn_ng(c), r, r->plain);
    if (len == 0 || !parse(r->plain, len, &all))
      break;
    const struct rn_dgram *d = r->next++;
    r->len = 0;
    err = take_frames(c, &all);
    if (err == 0)
      err = note_packet(c, d, r->number, all.count > 0);
    if (err == 0 && r->next < r->end && all.count > 0 && c->q->expected.room > 0 && goes_on(c))
      err = read_in_place(c, r, &all.streams[all.count - 1]);
  }
  return err;
}

size_t steady_read(struct rn_quic_conn *c, const struct rn_dgram *d, size_t n, int *err) {
  ngtcp2_conn *ng = conn_ng(c);
  *err = 0;
  if (!c->cid_known || d->len < PACKET_MIN || memcmp(d->data + 1, c->cid, RN_CID_BYTES) != 0 ||
      !rn_path_eq(&d->path, &c->path) || !is_steady(c))
    return 0;
  struct reading r;
  r.next = d;
  r.end = d + n;
  r.len = 0;
  r.number = 0;
  *err = read_all(c, &r);
  if (r.next > d) {
    ng->idle_ts = ng->keep_alive.last_ts = clock_ns(c->q);
    ng->flags &= ~NGTCP2_CONN_FLAG_KEEP_ALIVE_CANCELLED;
    ng->flags |= NGTCP2_CONN_FLAG_RESTART_IDLE_TIMER_ON_WRITE;
  }
  return (size_t)(r.next - d);
}
