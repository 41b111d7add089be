/* lib/quic/endpoint.c: an endpoint's memory, configuration and time. */
#include "quic/aging/lifetime.h"
#include "quic/fast/fast.h"
#include "quic/quirks/brief.h"
#include "quic/overdue.h"
#include "quic/quic_priv.h"
#include "quic/seg.h"
#include "util/layout.h"

#include <string.h>

#define CONNS_MAX             65536u
#define STREAMS_MAX           16777216u
#define SEGS_MIN              16u
#define RATE_MAX              1000000u
#define CREDIT_BATCH_MOST     128u
#define RESET_TOKENS_PER_CONN 2u /* the token of the first ID, and that of the ID in use */

/* ---- memory ---- */

/* Offsets of the parts of an endpoint's one block of memory. */
struct layout {
  size_t conns, replies, admit, epochs, retry, aead, heap, streams, segs, bulk_segs, initials,
      reset_tokens, stream_share, seg_share, bulk_share, heap_share, conn_share, opening_share,
      queue_share, sign_share, prefix_of, brief, kept_tokens, plain, long_share, long_segs, heavy,
      fast, total;
};

static uint32_t aead_count(const struct rn_quic_limits *lim) {
  return lim->conns * RN_AEAD_CTX_PER_CONN;
}

static bool limits_ok(const struct rn_quic_limits *lim) {
  return lim->conns >= 1 && lim->conns <= CONNS_MAX && lim->half_open >= 1 &&
         lim->half_open <= lim->conns && lim->streams >= 1 && lim->streams <= STREAMS_MAX &&
         lim->segs >= SEGS_MIN && lim->bulk_segs >= SEGS_MIN && lim->sign_jobs <= lim->half_open &&
         lim->heap_bytes >= RN_QUIC_HEAP_BYTES_MIN;
}

static struct layout layout_of(const struct rn_quic_limits *lim) {
  struct layout l;
  size_t at = sizeof(struct rn_quic);
  l.epochs = rn_place(&at, epochs_footprint());
  l.retry = rn_place(&at, rn_retry_codec_footprint());
  l.replies = rn_place(&at, RN_QUIC_REPLIES * sizeof(struct reply));
  l.admit = rn_place(&at, admit_footprint());
  l.initials = rn_place(&at, rn_cidmap_footprint(lim->conns + RN_QUIC_ADMIT_QUEUE));
  l.reset_tokens = rn_place(&at, rn_cidmap_footprint(lim->conns * RESET_TOKENS_PER_CONN));
  l.conns = rn_place(&at, lim->conns * sizeof(struct rn_quic_conn));
  l.aead = rn_place(&at, rn_aead_pool_footprint(aead_count(lim)));
  l.streams = rn_place(&at, rn_slab_footprint(sizeof(struct rn_quic_stream), lim->streams));
  l.segs = rn_place(&at, rn_slab_footprint(RN_QUIC_SEG_BYTES, lim->segs));
  l.bulk_segs = rn_place(&at, rn_slab_footprint(RN_QUIC_BULK_SEG_BYTES, lim->bulk_segs));
  l.heap = rn_place(&at, rn_heap_footprint(lim->heap_bytes));
  l.stream_share = rn_place(&at, rn_share_footprint(lim->conns));
  l.seg_share = rn_place(&at, rn_share_footprint(lim->conns));
  l.bulk_share = rn_place(&at, rn_share_footprint(lim->conns));
  l.long_share = rn_place(&at, rn_share_footprint(lim->conns));
  l.heap_share = rn_place(&at, rn_share_footprint(lim->conns));
  l.conn_share = rn_place(&at, rn_share_footprint(RN_QUIC_PREFIXES));
  l.opening_share = rn_place(&at, rn_share_footprint(RN_QUIC_PREFIXES));
  l.queue_share = rn_place(&at, rn_share_footprint(RN_QUIC_PREFIXES));
  l.sign_share = rn_place(&at, rn_share_footprint(RN_QUIC_PREFIXES));
  l.prefix_of = rn_place(&at, lim->conns * sizeof(uint16_t));
  l.brief = rn_place(&at, brief_footprint(lim->streams));
  l.fast = rn_place(&at, fast_footprint(lim->conns));
  l.kept_tokens = rn_place(&at, newtoken_footprint(lim->conns));
  l.plain = rn_place(&at, RN_QUIC_PLAIN_BYTES);
  l.heavy = rn_place(&at, heavy_footprint(lim->heavy_bytes));
  /* Last, so that its head shares a huge page with other parts. */
  l.long_segs = rn_place(&at, rn_slab_footprint(RN_QUIC_LONG_SEG_BYTES, seg_long_count(lim)));
  l.total = rn_round64(at);
  return l;
}

size_t rn_quic_footprint(const struct rn_quic_limits *lim) {
  return limits_ok(lim) ? layout_of(lim).total : 0;
}

/* ---- life ---- */

static bool config_ok(const struct rn_quic_config *c) {
  return c->cc <= RN_QUIC_CC_BBR && c->retry <= RN_QUIC_RETRY_ALWAYS &&
         c->handshake_timeout_ns > 0 && c->max_udp_payload >= RN_QUIC_MIN_INITIAL &&
         c->max_udp_payload <= 65527 && c->send_bytes > 0 && c->answers_per_s <= RATE_MAX &&
         c->prefix_handshakes_per_s <= RATE_MAX &&
         c->max_ack_delay_ns < (UINT64_C(1) << 14) * 1000000;
}

/* The peer gets credit for new streams in batches: a sixteenth of the limit at a time.
 *
 * Where calls come one at a time, a MAX_STREAMS for each stream would be a datagram of its own:
 * an ACK closes the stream, and nothing else is sent then. The peer would also have to
 * acknowledge it. */
static void set_credit_batch(struct rn_quic *q) {
  const uint64_t n = q->cfg.max_streams_bidi / 16;
  q->credit_batch = n < 1 ? 1 : n > CREDIT_BATCH_MOST ? CREDIT_BATCH_MOST : (uint32_t)n;
}

/* Allows bursts: the answers of a tenth of a second. */
static void set_answer_rate(struct rn_quic *q) {
  uint32_t rate = q->cfg.answers_per_s;
  if (rate == 0)
    return;
  const uint32_t half = (rate + 1) / 2;
  rn_bucket_init(&q->answers, rate, rate / 10 + 1);
  rn_bucket_init(&q->other_answers, half, half / 10 + 1);
}

static void make_shares(struct rn_quic *q, uint8_t *base, const struct layout *l) {
  const struct {
    size_t at;
    uint64_t total;
    uint32_t holders;
    rn_share_make_room *make_room;
    struct rn_share **out;
    const char *name;
  } pools[] = {
    { l->stream_share, q->lim.streams, q->lim.conns, rn_quic_make_room, &q->stream_share,
      "limits.streams" },
    { l->seg_share, q->lim.segs, q->lim.conns, room_of_segs, &q->seg_share,
      "limits.send_segments" },
    { l->bulk_share, q->lim.bulk_segs, q->lim.conns, room_of_segs, &q->bulk_share,
      "limits.bulk_segments" },
    { l->long_share, seg_long_count(&q->lim), q->lim.conns, NULL, &q->long_share, NULL },
    { l->heap_share, q->lim.heap_bytes, q->lim.conns, rn_quic_make_room, &q->heap_share,
      "limits.connection_heap" },
    { l->conn_share, q->lim.conns, RN_QUIC_PREFIXES, NULL, &q->conn_share, "limits.connections" },
    { l->opening_share, q->lim.half_open, RN_QUIC_PREFIXES, NULL, &q->opening_share, NULL },
    { l->queue_share, RN_QUIC_ADMIT_QUEUE, RN_QUIC_PREFIXES, NULL, &q->queue_share, NULL },
    { l->sign_share, q->lim.sign_jobs, RN_QUIC_PREFIXES, NULL, &q->sign_share, NULL },
  };
  for (size_t i = 0; i < sizeof(pools) / sizeof(pools[0]); i++) {
    const struct rn_share_config cfg = {
      .total = pools[i].total,
      .holders = pools[i].holders,
      .whole = pools[i].holders == RN_QUIC_PREFIXES, /* all clients may have one prefix */
      .make_room = pools[i].make_room,
      .ctx = q,
      .name = pools[i].name
    };
    rn_share_init(base + pools[i].at, &cfg, pools[i].out);
  }
}

int rn_quic_init(void *mem, const struct rn_quic_params *p, struct rn_quic **out) {
  if (!limits_ok(&p->limits) || !config_ok(&p->config) || p->events == NULL || p->rand == NULL ||
      p->tls == NULL || p->wheel == NULL ||
      (p->spread.lcores > 1 && p->cid.lcore_idx >= p->spread.lcores))
    return RN_ERR_INVAL;
  const struct layout l = layout_of(&p->limits);
  uint8_t *base = mem;
  struct rn_quic *q = mem;
  *q = (struct rn_quic){
    .wheel = p->wheel,
    .lim = p->limits,
    .cfg = p->config,
    .ev = p->events,
    .app = p->app,
    .rand = p->rand,
    .rand_ctx = p->rand_ctx,
    .tls = p->tls,
    .client_tls = p->client_tls != NULL ? p->client_tls : p->tls,
    .cid_cfg = p->cid,
    .spread = p->spread,
    .conn_free = UINT32_MAX,
    .expiry_drain_ns = RN_QUIC_EXPIRY_DRAIN_NS,
    .conns = (struct rn_quic_conn *)(void *)(base + l.conns),
    .replies = (struct reply *)(void *)(base + l.replies),
    .kept_tokens = (struct kept_token *)(void *)(base + l.kept_tokens),
    .prefix_of = (uint16_t *)(void *)(base + l.prefix_of),
    .plain = base + l.plain,
  };
  int err = epochs_init(q, base + l.epochs);
  if (err != RN_OK)
    return err;
  err = rn_retry_codec_init(base + l.retry, &q->retry);
  if (err != RN_OK)
    return err;
  err = rn_aead_pool_init(base + l.aead, aead_count(&p->limits), &q->aead);
  if (err != RN_OK) {
    rn_retry_codec_fini(q->retry);
    return err;
  }
  uint8_t hash_key[16];
  p->rand(p->rand_ctx, hash_key, sizeof(hash_key));
  set_credit_batch(q);
  set_answer_rate(q);
  admit_init(q, base + l.admit, hash_key);
  rn_cidmap_init(base + l.initials, p->limits.conns + RN_QUIC_ADMIT_QUEUE, hash_key, &q->initials);
  rn_cidmap_init(base + l.reset_tokens, p->limits.conns * RESET_TOKENS_PER_CONN, hash_key,
                 &q->reset_tokens);
  rn_slab_init(base + l.streams, sizeof(struct rn_quic_stream), p->limits.streams, &q->streams);
  brief_init(q, base + l.brief, p->limits.streams);
  rn_slab_init(base + l.segs, RN_QUIC_SEG_BYTES, p->limits.segs, &q->segs);
  rn_slab_init(base + l.bulk_segs, RN_QUIC_BULK_SEG_BYTES, p->limits.bulk_segs, &q->bulk_segs);
  rn_slab_init(base + l.long_segs, RN_QUIC_LONG_SEG_BYTES, seg_long_count(&q->lim), &q->long_segs);
  rn_heap_init(base + l.heap, p->limits.heap_bytes, &q->heap);
  make_shares(q, base, &l);
  heavy_init(q, base + l.heavy);
  fast_init(q, base + l.fast);
  rn_list_init(&q->dirty);
  rn_list_init(&q->lingering);
  rn_list_init(&q->signing);
  rn_list_init(&q->seg_queue);
  rn_list_init(&q->seg_seen);
  rn_list_init(&q->credit_queue);
  rn_list_init(&q->opening);
  callbacks_init(q);
  renew_init(&q->renewal, q);
  *out = q;
  return RN_OK;
}

int rn_quic_configure(struct rn_quic *q, const struct rn_quic_config *cfg) {
  if (!config_ok(cfg))
    return RN_ERR_INVAL;
  const bool ends_fast = cfg->no_fast_paths || cfg->max_udp_payload != q->cfg.max_udp_payload;
  for (struct rn_quic_conn *c = q->conns; ends_fast && c < q->conns + q->conn_fresh; c++) {
    if (c->fast != NULL)
      fast_leave(c, FAST_LEFT_UPKEEP);
  }
  q->cfg = *cfg;
  set_credit_batch(q);
  set_answer_rate(q);
  return RN_OK;
}

bool rn_quic_has_fast_paths(const struct rn_quic *q) { return !q->cfg.no_fast_paths; }

void rn_quic_fini(struct rn_quic *q) {
  if (q == NULL)
    return;
  for (uint32_t i = 0; i < q->conn_fresh; i++) {
    if (q->conns[i].state != CONN_FREE)
      conn_free(&q->conns[i]);
  }
  fast_fini(q);
  rn_wheel_cancel(q->wheel, &q->admit_timer);
  rn_wheel_cancel(q->wheel, &q->renewal.timer);
  rn_aead_pool_fini(q->aead);
  rn_retry_codec_fini(q->retry);
  epochs_wipe(q);
}

void rn_quic_close_all(struct rn_quic *q, uint64_t now_ns, uint64_t code) {
  rn_wheel_set_now(q->wheel, now_ns);
  for (uint32_t i = 0; i < q->conn_fresh; i++) {
    struct rn_quic_conn *c = &q->conns[i];
    if (!conn_is_alive(c))
      continue;
    if (conn_awake(c))
      conn_close_now(c, true, code);
    else
      rn_quic_conn_close(c, code);
  }
}

void rn_quic_close_those(struct rn_quic *q, bool (*which)(void *ctx, const struct rn_quic_conn *c),
                         void *ctx) {
  for (struct rn_quic_conn *c = q->conns; c < q->conns + q->conn_fresh; c++) {
    if (conn_is_alive(c) && which(ctx, c))
      rn_quic_conn_close(c, 0);
  }
}

bool rn_quic_awaits_tickets(const struct rn_quic *q) {
  for (const struct rn_quic_conn *c = q->conns; c < q->conns + q->conn_fresh; c++) {
    if (c->state == CONN_READY && c->tls.wants_ticket)
      return true;
  }
  return false;
}

/* ---- time ---- */

void rn_quic_set_wall(struct rn_quic *q, uint64_t now_ns, uint64_t wall_ns) {
  q->wall_ahead_ns = wall_ns - now_ns;
  lifetime_look(q, wall_ns);
}

struct rn_wheel *rn_quic_wheel(const struct rn_quic *q) { return q->wheel; }
uint64_t rn_quic_now(const struct rn_quic *q) { return clock_ns(q); }

uint64_t rn_quic_fail_every(struct rn_quic *q, enum rn_quic_pool pool, uint32_t n) {
  switch (pool) {
  case RN_QUIC_POOL_STREAMS:
    return rn_slab_fail_every(q->streams, n);
  case RN_QUIC_POOL_SEGS:
    return rn_slab_fail_every(q->segs, n);
  case RN_QUIC_POOL_BULK_SEGS:
    return rn_slab_fail_every(q->bulk_segs, n) + rn_slab_fail_every(q->long_segs, n);
  case RN_QUIC_POOL_HEAP:
    return rn_heap_fail_every(q->heap, n);
  case RN_QUIC_POOL_KEYS:
    return rn_aead_pool_fail_every(q->aead, n);
  case RN_QUIC_POOL_INITIALS:
    return rn_cidmap_fail_every(q->initials, n);
  case RN_QUIC_POOL_RESET_TOKENS:
    return rn_cidmap_fail_every(q->reset_tokens, n);
  case RN_QUIC_POOLS:
    break;
  }
  return 0;
}

size_t rn_quic_give_back(struct rn_quic *q, void (*give_back)(void *mem, size_t n)) {
  rn_slab_tidy(q->bulk_segs, clock_ns(q), give_back);
  rn_slab_tidy(q->long_segs, clock_ns(q), give_back);
  return rn_heap_give_back(q->heap, give_back) + rn_aead_pool_give_back(q->aead, give_back) +
         heavy_give_back(q, give_back);
}

const struct rn_quic_stats *rn_quic_stats(const struct rn_quic *q) {
  struct rn_quic_stats *s = (struct rn_quic_stats *)(uintptr_t)&q->stats;
  s->streams = rn_slab_in_use(q->streams);
  s->segs = q->seg_share->used + q->bulk_share->used;
  s->heap_bytes = rn_heap_in_use(q->heap);
  s->stream_limit = rn_slab_failures(q->streams) + q->stream_share->refused;
  s->heap_limit = rn_heap_failures(q->heap) + q->heap_share->refused;
  s->key_limit = rn_aead_pool_failures(q->aead);
  s->initial_limit = rn_cidmap_failures(q->initials);
  s->ended_streams = q->stream_share->ended;
  s->ended_segs = q->seg_share->ended + q->bulk_share->ended;
  s->ended_heap = q->heap_share->ended;
  s->drain_unacked = q->takes_none && rn_quic_drain_waits(q);
  s->ticket_unknown = rn_quic_tls_tickets_unknown(q->tls);
  return s;
}
