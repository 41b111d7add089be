/* lib/quic/quirks/pack.c: an idle connection takes little memory.
 *
 * ngtcp2 has some 20 KB for a connection, and most of that is empty when no call is in progress.
 * After some silence we free the parts that ngtcp2 can rebuild by itself, and pack the rest into
 * one block, without the zero bytes. The next datagram, timer or call unpacks it.
 *
 *   ngtcp2's blocks in c->blocks        --conn_pack-->  c->packed, the only one of c->blocks
 *                                       <--conn_unpack--
 *
 * Blocks come back at other addresses, so the pointers between them have to change. A word is a
 * pointer if it holds an address within these blocks. But a peer can choose numbers that look like
 * one, and would learn our addresses when they came back changed. So we know where ngtcp2 has
 * pointers. If a word anywhere else looks like a pointer, the connection is not packed.
 *
 * A packed block is a sequence of codes, each with the bytes that belong to it:
 *
 *   0..63            a run of code + 1 zero words
 *   kind + 0..8      a word, and how many of its lowest bytes follow
 *
 * Addresses and times resemble earlier ones, so only the bytes in which they differ are kept. */
#include "quic/fast/fast.h"
#include "quic/quirks/brief.h"

#include <string.h>

#include "ngtcp2_conn.h"

#define PARTS_MOST       64u /* of a connection that has lost many packets; others have 20 */
#define PART_BYTES_MOST  16384u
#define PACKED_MOST      12288u /* bytes of codes */
#define RETRY_NS         UINT64_C(50000000)
#define SHORT_NS         UINT64_C(200000000)
#define TRIM_BYTES       (512u << 10) /* a connection that holds more has had a burst of calls */
#define LOOKED_AT        8u
#define AWAKE_BYTES      12288u /* buffers and pools that the next packets need */
#define GROWTH_BYTES     8192U  /* what further calls add to that */
#define BLOCK_HEAD_BYTES 16u    /* of conn_mem.c */

enum kind {
  PLAIN = 0x40,
  INVERTED = 0x50, /* most large numbers of ngtcp2 are -1 */
  POINTER = 0x60,  /* part << 16 | offset in it, XOR the last such value */
  SIMILAR = 0x70,  /* plus 16 i: XOR history.words[i] */
};
#define KIND_MASK 0xf0u
#define RECENT    ((0x100u - SIMILAR) >> 4)

/* What both packing and unpacking remember of the words so far. */
struct history {
  uint64_t pointer;
  uint64_t words[RECENT];
  uint32_t oldest;
};

/* Smaller words gain nothing. Larger ones are random, such as keys. */
static bool is_address_or_time(uint64_t word) { return word >> 24 != 0 && word >> 56 == 0; }

/* kept: the bytes that follow the word's code; 0: the word is known already. */
static void remember(struct history *h, uint64_t word, uint64_t kept) {
  if (kept != 0 && is_address_or_time(word)) {
    h->words[h->oldest] = word;
    h->oldest = (h->oldest + 1) % RECENT;
  }
}

struct packed {
  ngtcp2_conn_info info; /* answers conn_info while the connection is packed */
  uint64_t streams_left;
  uint64_t ends_ns; /* when the idle timeout ends the connection */
  uint32_t parts;
  uint16_t words[]; /* of each part; then the codes, and 8 spare bytes, as words are read whole */
};

static uint8_t *codes_of(struct packed *p) { return (uint8_t *)&p->words[p->parts]; }

/* ---- where ngtcp2 has pointers ---- */

struct range {
  uint16_t at, bytes;
};
#define FIELD(f)   { offsetof(ngtcp2_conn, f), sizeof(((ngtcp2_conn *)NULL)->f) }
#define CONN_WORDS (sizeof(ngtcp2_conn) / 8)

static const struct range fields[] = {
  FIELD(pktns.rx.pngap),
  FIELD(pktns.crypto.tx),
  FIELD(pktns.crypto.rx),
  FIELD(pktns.crypto.strm.frc_objalloc),
  FIELD(pktns.crypto.strm.tx.acked_offset),
  FIELD(pktns.crypto.strm.tx.streamfrq),
  FIELD(pktns.crypto.strm.rx.rob),
  FIELD(pktns.acktr.acks.rb),
  FIELD(pktns.acktr.ents),
  FIELD(pktns.acktr.log),
  FIELD(pktns.rtb),
  FIELD(dcid.dtr.unused.rb),
  FIELD(dcid.dtr.bound.rb),
  FIELD(dcid.dtr.retired.rb),
  FIELD(dcid.seqgap),
  FIELD(scid.set),
  FIELD(scid.used),
  FIELD(rx.path_challenge.rb),
  FIELD(rx.ccerr.reason),
  FIELD(local.settings.token),
  FIELD(local.transport_params.version_info.available_versions),
  FIELD(remote.transport_params),
  FIELD(remote.bidi.idtr),
  FIELD(remote.uni.idtr),
  FIELD(crypto.key_update),
  FIELD(pkt),
  FIELD(vneg),
  FIELD(pmtud),
  FIELD(cc),
  FIELD(cubic.rst),
  FIELD(bbr.rst),
  FIELD(bbr.pcg),
  FIELD(path_history),
};

/* One bit for each word of ngtcp2_conn. */
struct pointer_map {
  uint64_t bits[CONN_WORDS / 64 + 1];
};

static void allow(struct pointer_map *m, size_t at, size_t bytes) {
  for (size_t i = at / 8; i < (at + bytes + 7) / 8; i++)
    m->bits[i / 64] |= UINT64_C(1) << i % 64;
}

/* An array of the peer's connection IDs: each has pointers to the addresses of its path. */
static void allow_dcids(struct pointer_map *m, size_t at, size_t bytes) {
  for (size_t i = 0; i < bytes / sizeof(ngtcp2_dcid); i++)
    allow(m, at + i * sizeof(ngtcp2_dcid) + offsetof(ngtcp2_dcid, ps.path), sizeof(ngtcp2_path));
}
#define ALLOW_DCIDS(m, f)                                                                          \
  allow_dcids((m), offsetof(ngtcp2_conn, f), sizeof(((ngtcp2_conn *)NULL)->f))

static void map_pointers(struct pointer_map *m) {
  *m = (struct pointer_map){ 0 };
  for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
    allow(m, fields[i].at, fields[i].bytes);
  ALLOW_DCIDS(m, dcid.current);
  ALLOW_DCIDS(m, dcid.dtr.unused.buf);
  ALLOW_DCIDS(m, dcid.dtr.bound.buf);
  ALLOW_DCIDS(m, dcid.dtr.retired.buf);
}

/* ---- packing ---- */

/* One block of ngtcp2's. The first one is ngtcp2_conn. */
struct part {
  uint64_t *word;
  size_t words;
};

struct packer {
  struct part part[PARTS_MOST];
  uint32_t parts;
  uint64_t low, high; /* all parts lie between these addresses */
  const ngtcp2_conn *ng;
  struct pointer_map map;
  struct history history;
  uint8_t *at;
  uint8_t codes[PACKED_MOST];
};

static bool find_parts(struct packer *k, struct rn_quic_conn *c) {
  struct conn_block block[PARTS_MOST];
  const size_t n = conn_mem_list(c, block, PARTS_MOST);
  if (n > PARTS_MOST || block[0].mem != conn_ng(c))
    return false;
  k->parts = (uint32_t)n;
  k->low = UINT64_MAX;
  k->high = 0;
  for (size_t i = 0; i < n; i++) {
    const uint64_t from = (uintptr_t)block[i].mem, to = from + block[i].bytes;
    if (block[i].bytes > PART_BYTES_MOST)
      return false;
    k->part[i] = (struct part){ block[i].mem, block[i].bytes / 8 };
    k->low = from < k->low ? from : k->low;
    k->high = to > k->high ? to : k->high;
  }
  return true;
}

/* Whether the word is an address in a part, or just past its end: buffers point to their end.
 * Another part never begins there, because the heads of blocks lie between them. */
static bool is_pointer(const struct packer *k, uint64_t word, uint64_t *out) {
  if (word < k->low || word > k->high)
    return false;
  for (uint32_t i = 0; i < k->parts; i++) {
    const uint64_t off = word - (uintptr_t)k->part[i].word;
    if (off <= k->part[i].words * 8) {
      *out = (uint64_t)i << 16 | off;
      return true;
    }
  }
  return false;
}

/* Whether ngtcp2 may have a pointer in this word of a part. Most parts are blocks of skip lists,
 * where the pointers come first. The other parts are keys and connection IDs, which are smaller. */
static bool may_point(const struct packer *k, const struct part *p, size_t i) {
  if (p->word == (const uint64_t *)(const void *)k->ng)
    return i < CONN_WORDS && (k->map.bits[i / 64] >> i % 64 & 1) != 0;
  if (p->word == (const uint64_t *)(const void *)k->ng->remote.transport_params)
    return i == offsetof(ngtcp2_transport_params, version_info.available_versions) / 8;
  return i < (2 * sizeof(ngtcp2_memblock_hd) + sizeof(ngtcp2_ksl_blk)) / 8;
}

static void put(struct packer *k, unsigned int kind, uint64_t v) {
  const unsigned int bytes = v == 0 ? 0 : 8 - (unsigned int)__builtin_clzll(v) / 8;
  *k->at = (uint8_t)(kind | bytes);
  memcpy(k->at + 1, &v, 8);
  k->at += 1 + bytes;
}

static void put_number(struct packer *k, uint64_t word) {
  unsigned int kind = word >> 63 != 0 ? INVERTED : PLAIN;
  uint64_t kept = kind == INVERTED ? ~word : word;
  for (unsigned int i = 0; i < RECENT && is_address_or_time(word); i++) {
    if ((word ^ k->history.words[i]) < kept) {
      kept = word ^ k->history.words[i];
      kind = SIMILAR + (i << 4);
    }
  }
  put(k, kind, kept);
  remember(&k->history, word, kept);
}

static bool pack_part(struct packer *k, const struct part *p) {
  for (size_t i = 0; i < p->words;) {
    if (k->at + 16 > k->codes + PACKED_MOST)
      return false;
    size_t zeros = 0;
    while (zeros < PLAIN && i + zeros < p->words && p->word[i + zeros] == 0)
      zeros++;
    if (zeros > 0) {
      *k->at++ = (uint8_t)(zeros - 1);
      i += zeros;
      continue;
    }
    const uint64_t word = p->word[i];
    uint64_t target;
    if (is_pointer(k, word, &target)) {
      if (!may_point(k, p, i))
        return false;
      put(k, POINTER, target ^ k->history.pointer);
      k->history.pointer = target;
    } else {
      put_number(k, word);
    }
    i++;
  }
  return true;
}

/* ---- before packing ---- */

/* True if nothing is in flight or waiting. Then only c points into ngtcp2's memory, and ngtcp2's
 * pools of objects are not in use. */
static bool is_quiet(const struct rn_quic_conn *c) {
  const ngtcp2_conn *ng = conn_ng(c);
  const ngtcp2_rtb *sent = &ng->pktns.rtb;
  return conn_streams(c) == 0 && !brief_waits(c) && rn_list_empty(&c->dirty_node) &&
         rn_list_empty(&c->credit_node) && !c->close_wanted && !c->broken && !c->no_memory &&
         ng->in_pktns == NULL && ng->hs_pktns == NULL && ng->pv == NULL && ng->strms.size == 0 &&
         ngtcp2_pq_empty(&ng->tx.strmq) && ng->pktns.tx.frq == NULL &&
         ng->pktns.rx.buffed_pkts == NULL && sent->num_ack_eliciting == 0 &&
         sent->num_pto_eliciting == 0 && sent->cc_bytes_in_flight == 0 &&
         ngtcp2_strm_streamfrq_empty(&ng->pktns.crypto.strm) &&
         (ng->pktns.crypto.strm.rx.rob == NULL ||
          !ngtcp2_rob_data_buffered(ng->pktns.crypto.strm.rx.rob)) &&
         ngtcp2_ringbuf_len(&ng->rx.path_challenge.rb) == 0;
}

static void empty_queue(ngtcp2_pq *q) {
  if (!ngtcp2_pq_empty(q))
    return;
  ngtcp2_pq_free(q);
  ngtcp2_pq_init(q, q->less, q->mem);
}

static void empty_buffer(const ngtcp2_conn *ng, ngtcp2_vec *v) {
  ngtcp2_mem_free(ng->mem, v->base);
  *v = (ngtcp2_vec){ 0 };
}

/* ngtcp2 still keeps packets that were lost and sent again. It also keeps the packet numbers that
 * it never used: a peer that acknowledges one of them lies. */
static void forget_sent(ngtcp2_rtb *sent) {
  ngtcp2_rtb_free(sent);
  ngtcp2_ksl_clear(&sent->ents);
  sent->num_lost_pkts = sent->num_lost_ignore_pkts = 0;
}

/* A ring keeps the bytes of entries that have left it. */
static void clear_unused(ngtcp2_ringbuf *ring) {
  for (size_t i = ring->len; i <= ring->mask; i++)
    memset(ring->buf + ((ring->first + i) & ring->mask) * ring->size, 0, ring->size);
}

/* Frees the parts that ngtcp2 rebuilds when it needs them. */
static void empty_pools(ngtcp2_conn *ng) {
  forget_sent(&ng->pktns.rtb);
  ngtcp2_objalloc_clear(&ng->frc_objalloc);
  ngtcp2_objalloc_clear(&ng->rtb_entry_objalloc);
  ngtcp2_objalloc_clear(&ng->strm_objalloc);
  ngtcp2_map_free(&ng->strms);
  ngtcp2_map_init(&ng->strms, ng->strms.seed, ng->mem);
  empty_queue(&ng->tx.strmq);
  empty_queue(&ng->scid.used);
  empty_buffer(ng, &ng->crypto.decrypt_hp_buf);
  clear_unused(&ng->rx.path_challenge.rb);
  clear_unused(&ng->pktns.acktr.acks.rb);
}

/* ---- packing and unpacking ---- */

static void wipe(struct rn_quic_conn *c, void *mem, size_t bytes) {
  explicit_bzero(mem, bytes); /* there are keys in it */
  c->mem.free(mem, c);
}

/* Gives c's blocks back, and keeps the codes in their place. False: there is no memory for them. */
static bool replace(struct rn_quic_conn *c, const struct packer *k) {
  const size_t bytes = (size_t)(k->at - k->codes);
  struct packed *p = conn_mem_spare(c, sizeof(*p) + k->parts * sizeof(p->words[0]) + bytes + 8);
  if (p == NULL)
    return false;
  ngtcp2_conn_get_conn_info(conn_ng(c), &p->info);
  p->ends_ns = ngtcp2_conn_get_idle_expiry(conn_ng(c));
  p->streams_left = ngtcp2_conn_get_streams_bidi_left(conn_ng(c));
  p->parts = k->parts;
  memcpy(codes_of(p), k->codes, bytes);
  rn_aead_ctx_rest(&conn_ng(c)->pktns.crypto.rx.ckm->aead_ctx);
  rn_aead_ctx_rest(&conn_ng(c)->pktns.crypto.tx.ckm->aead_ctx);
  for (uint32_t i = 0; i < k->parts; i++) {
    p->words[i] = (uint16_t)k->part[i].words;
    wipe(c, k->part[i].word, k->part[i].words * 8);
  }
  c->ng_held = NULL;
  c->packed = p;
  c->granted = 0;
  c->has_small_calls = false;
  c->q->stats.packed++;
  c->q->woken -= c->q->woken > 0;
  return true;
}

static bool conn_pack(struct rn_quic_conn *c) {
  if (!is_quiet(c))
    return false;
  empty_pools(conn_ng(c));
  struct packer k;
  k.at = k.codes;
  k.ng = conn_ng(c);
  k.history = (struct history){ 0 };
  map_pointers(&k.map);
  bool fits = find_parts(&k, c);
  for (uint32_t i = 0; fits && i < k.parts; i++)
    fits = pack_part(&k, &k.part[i]);
  if (!fits)
    c->q->stats.not_packed++;
  const bool done = fits && replace(c, &k);
  explicit_bzero(k.codes, (size_t)(k.at - k.codes));
  explicit_bzero(&k.history, sizeof(k.history));
  return done;
}

static uint64_t word_of(struct history *h, const struct part *all, unsigned int kind,
                        uint64_t kept) {
  if (kind == POINTER) {
    h->pointer ^= kept;
    return (uintptr_t)all[h->pointer >> 16].word + (h->pointer & 0xffff);
  }
  uint64_t word = kind == INVERTED ? ~kept : kept;
  if (kind >= SIMILAR)
    word ^= h->words[(kind - SIMILAR) >> 4];
  remember(h, word, kept);
  return word;
}

/* Returns where the next part's codes begin. */
static const uint8_t *unpack_part(const uint8_t *at, struct history *h, const struct part *all,
                                  const struct part *p) {
  for (size_t i = 0; i < p->words;) {
    const uint8_t code = *at++;
    if (code < PLAIN) {
      i += code + 1u;
      continue;
    }
    const unsigned int bytes = code & ~KIND_MASK;
    uint64_t v;
    memcpy(&v, at, 8);
    v = bytes == 0 ? 0 : v & UINT64_MAX >> (64 - 8 * bytes);
    at += bytes;
    p->word[i++] = word_of(h, all, code & KIND_MASK, v);
  }
  return at;
}

/* Connections that have just woken still grow. If a crowd took that room too, they would end. The
 * share is not asked, because it would end another connection to make that room. */
static bool leaves_room_to_grow(struct rn_quic *q, uint32_t bytes) {
  const struct rn_share *s = q->heap_share;
  const uint64_t now_s = clock_ns(q) / NGTCP2_SECONDS;
  q->woken = now_s - q->woken_s < 32 ? q->woken >> (now_s - q->woken_s) : 0;
  q->woken_s = now_s;
  const uint64_t room = ngtcp2_min((uint64_t)q->woken * GROWTH_BYTES, s->total / 8);
  const uint64_t most = bytes + GROWTH_BYTES <= s->small ? s->total : s->open;
  return room == 0 || s->used + bytes + room <= most;
}

/* Asks the heap's share once for all memory that c needs when unpacked. With only a part of it, c
 * would have to end. A connection that is ending may always wake, because it frees everything at
 * once. */
static bool may_wake(struct rn_quic_conn *c) {
  uint32_t all = AWAKE_BYTES;
  for (uint32_t i = 0; i < c->packed->parts; i++)
    all += c->packed->words[i] * 8u + BLOCK_HEAD_BYTES;
  const bool ends = c->close_wanted || c->packed->ends_ns <= clock_ns(c->q);
  if (c->server && !ends &&
      !(rn_share_may(c->q->heap_share, c->slot, all) && leaves_room_to_grow(c->q, all)))
    return false;
  c->q->woken++;
  c->granted = all;
  return true;
}

static bool make_parts(struct rn_quic_conn *c, struct part part[PARTS_MOST]) {
  const struct packed *p = c->packed;
  if (!may_wake(c))
    return false;
  for (uint32_t i = 0; i < p->parts; i++) {
    part[i] = (struct part){ c->mem.malloc(p->words[i] * 8u, c), p->words[i] };
    if (part[i].word != NULL)
      continue;
    while (i-- > 0)
      c->mem.free(part[i].word, c);
    c->granted = 0;
    return false;
  }
  return true;
}

static uint64_t stream_bytes(const struct rn_quic_conn *c) {
  return conn_ng(c)->rx.offset + conn_ng(c)->tx.offset;
}

bool conn_unpack(struct rn_quic_conn *c) {
  struct packed *p = c->packed;
  struct part part[PARTS_MOST];
  if (!make_parts(c, part)) {
    rn_wheel_set(c->q->wheel, &c->timer, clock_ns(c->q) + RETRY_NS);
    return false;
  }
  struct history history = { 0 };
  const uint8_t *at = codes_of(p);
  for (uint32_t i = 0; i < p->parts; i++)
    at = unpack_part(at, &history, part, &part[i]);
  explicit_bzero(&history, sizeof(history));
  wipe(c, p, (size_t)(at - (const uint8_t *)p));
  c->packed = NULL;
  c->ng_held = c->tls.conn = (ngtcp2_conn *)(void *)part[0].word;
  c->woke_bytes = 1 + stream_bytes(c);
  c->q->stats.packed--;
  c->q->stats.unpacked++;
  rn_quic_conn_keep_alive(c, c->keep_alive_ns); /* it may have changed meanwhile */
  conn_mark_dirty(c);
  return true;
}

const ngtcp2_conn_info *packed_info(const struct rn_quic_conn *c) { return &c->packed->info; }
uint64_t packed_streams_left(const struct rn_quic_conn *c) { return c->packed->streams_left; }

/* ---- when ---- */

static bool is_short(const struct rn_quic *q) { return q->heap_share->used > q->heap_share->free; }

uint64_t pack_after_ns(const struct rn_quic *q) {
  if (is_short(q))
    return SHORT_NS < q->cfg.pack_after_ns ? SHORT_NS : q->cfg.pack_after_ns;
  return q->cfg.packs_if_short ? 0 : q->cfg.pack_after_ns;
}

bool pack_has_grown(const struct rn_quic_conn *c) {
  return c->q->heap_share->held[c->slot] > TRIM_BYTES && c->q->cfg.pack_after_ns != 0;
}

/* ngtcp2's pools keep the size of their busiest moment. A connection with keep-alive, or with a few
 * calls a second, is never silent for long enough to be packed, and would keep them for ever. */
static void trim(struct rn_quic_conn *c) {
  const struct rn_quic *q = c->q;
  if (!pack_has_grown(c) || clock_ns(q) < c->trim_at_ns || !is_quiet(c))
    return;
  empty_pools(conn_ng(c));
  c->trim_at_ns = clock_ns(q) + q->cfg.pack_after_ns;
}

uint64_t pack_watch(struct rn_quic_conn *c, uint64_t at_ns) {
  const struct rn_quic *q = c->q;
  if (q->cfg.pack_after_ns == 0 || !c->confirmed || conn_streams(c) != 0 || q->qlog.conn == c)
    return at_ns;
  trim(c);
  if (q->cfg.packs_if_short && !is_short(q))
    return at_ns;
  /* A keep-alive has woken it, and no call is likely to follow. */
  const bool is_still_idle = c->woke_bytes == 1 + stream_bytes(c);
  const uint64_t now_ns = clock_ns(q),
                 after_ns = (is_still_idle || is_short(q)) && SHORT_NS < q->cfg.pack_after_ns
                                ? SHORT_NS
                                : q->cfg.pack_after_ns;
  uint64_t look_ns = c->heard_ns + after_ns;
  if (look_ns <= now_ns) {
    /* Not if a timer would unpack it in a moment. */
    if (at_ns > now_ns + after_ns / 2 && conn_pack(c))
      return at_ns;
    look_ns = now_ns + after_ns;
    c->pack_at_ns = now_ns + q->cfg.pack_after_ns;
  }
  return look_ns < at_ns ? look_ns : at_ns;
}

void pack_sooner(struct rn_quic *q) {
  if (!is_short(q))
    return;
  for (uint32_t i = 0; i < LOOKED_AT; i++) {
    struct rn_quic_conn *c = &q->conns[q->pack_hand];
    q->pack_hand = (q->pack_hand + 1) % q->conn_fresh;
    if (c->fast != NULL && fast_lacks_memory(q))
      conn_mark_dirty(c); /* fast_write gives its block up */
    if (q->cfg.pack_after_ns != 0 && conn_has_state(c) && c->confirmed && conn_streams(c) == 0 &&
        c->pack_at_ns <= clock_ns(q) && c->heard_ns + SHORT_NS <= clock_ns(q))
      conn_mark_dirty(c); /* pack_watch follows */
  }
}
