/* lib/quic/seg.c: send segments. */
#include "quic/seg.h"

#include "util/require.h"

#include <assert.h>
#include <string.h>

#define LONG_FROM (2 * BULK_ROOM) /* bytes of a message, or of a queue */

static_assert(LONG_ROOM <= UINT16_MAX, "fits seg.cap");

/* ---- long segments ---- */

static struct long_head *head_of(const struct rn_quic *q, const void *inside) {
  const size_t at = (size_t)((const uint8_t *)inside - q->long_segs->objs);
  return rn_slab_at(q->long_segs, (uint32_t)(at / RN_QUIC_LONG_SEG_BYTES));
}

/* Takes none unless the bulk share is far from refusing anything. */
static struct seg *take_long(struct rn_quic *q, uint32_t payer) {
  struct rn_share *share = q->bulk_share;
  const bool may =
      share->used + LONG_UNITS <= share->total / 4 && rn_share_may(q->long_share, payer, 1);
  struct long_head *h = may ? rn_slab_take(q->long_segs) : NULL;
  q->stats.long_segs_missed += h == NULL;
  if (h == NULL)
    return NULL;
  *h = (struct long_head){ .taker = (uint16_t)payer, .is_queued = true };
  rn_share_add(q->long_share, payer, 1);
  rn_share_add(share, payer, LONG_UNITS);
  return seg_init((struct seg *)(h + 1), LONG_ROOM);
}

static void free_if_unused(struct rn_quic *q, struct long_head *h) {
  if (h->is_queued || h->holds > 0)
    return;
  rn_share_give(q->long_share, h->taker, 1);
  rn_slab_give(q->long_segs, h);
}

static void give_long(struct rn_quic *q, const struct seg *g) {
  struct long_head *h = head_of(q, g);
  q->expected.room = 0; /* rn_quic_stream_relay may have offered it */
  h->is_queued = false;
  free_if_unused(q, h);
}

void rn_quic_stream_announce(struct rn_quic_stream *s, uint64_t bytes) {
  s->is_long = bytes > LONG_FROM;
}

void rn_quic_hold(struct rn_quic *q, const uint8_t *byte) { head_of(q, byte)->holds++; }

void rn_quic_release(struct rn_quic *q, const uint8_t *byte) {
  struct long_head *h = head_of(q, byte);
  h->holds--;
  free_if_unused(q, h);
}

uint64_t rn_quic_holds(const struct rn_quic *q) {
  uint64_t holds = 0;
  for (uint32_t i = 0; i < q->long_segs->fresh; i++)
    holds += ((const struct long_head *)rn_slab_at(q->long_segs, i))->holds;
  return holds;
}

int seg_check(const struct rn_quic *q) {
  uint64_t queued = 0, used = 0;
  for (uint32_t i = 0; i < q->long_segs->fresh; i++) {
    const struct long_head *h = rn_slab_at(q->long_segs, i);
    queued += h->is_queued;
    used += h->is_queued || h->holds > 0;
  }
  RN_REQUIRE(used == rn_slab_in_use(q->long_segs) && used == q->long_share->used);
  RN_REQUIRE(q->bulk_share->used == rn_slab_in_use(q->bulk_segs) + queued * LONG_UNITS);
  RN_REQUIRE(q->bulk_share->used <= q->bulk_share->total);
  return RN_OK;
}

/* ---- all sizes ---- */

static uint64_t left_in(const struct rn_share *share) { return share->total - share->used; }

/* Long segments count against the limit, so the slab alone would give too many. */
static struct seg *take_bulk(struct rn_quic *q, uint32_t payer) {
  struct seg *g = left_in(q->bulk_share) > 0 ? take_of(q->bulk_segs, q->bulk_share, payer) : NULL;
  q->stats.bulk_limit += g == NULL;
  return g != NULL ? seg_init(g, BULK_ROOM) : NULL;
}

/* A stream that has written much in small pieces will probably go on. While there are plenty of
 * large segments it gets one of them, because each segment costs time until it is acknowledged. */
static bool is_busy(const struct rn_quic_stream *s) {
  const struct rn_share *bulk = s->conn->q->bulk_share;
  return s->queued_end - s->acked > 2 * SMALL_ROOM && bulk->used < bulk->total / 8;
}

struct seg *seg_take(struct rn_quic_stream *s, size_t want) {
  struct rn_quic *q = s->conn->q;
  struct seg *g = NULL;
  if (s->is_long || s->queued_end - s->acked + want > LONG_FROM)
    g = take_long(q, s->payer);
  if (g == NULL && (want > 2 * SMALL_ROOM || is_busy(s)) && share_allows(s, q->bulk_share))
    g = take_bulk(q, s->payer);
  return g != NULL ? g : seg_take_small(s);
}

/* Whether `bulk` large and `small` small segments hold len bytes. They are taken as seg_take does:
 * small ones for the last bytes, and when no large ones are left. */
static bool suffice(uint64_t bulk, uint64_t small, size_t len) {
  while (len > 2 * SMALL_ROOM && bulk-- > 0)
    len -= len < BULK_ROOM ? len : BULK_ROOM;
  return len <= small * SMALL_ROOM;
}

bool rn_quic_conn_has_room(const struct rn_quic_conn *c, size_t len) {
  const uint64_t bulk = left_in(c->q->bulk_share), lent = c->q->lent_bytes / BULK_ROOM;
  if (lent > bulk && len > 2 * SMALL_ROOM)
    return false;
  return suffice(bulk > lent ? bulk - lent : 0, rn_slab_free_count(c->q->segs), len);
}

static uint64_t free_for(const struct rn_quic_stream *s, const struct rn_share *share) {
  const uint64_t left = left_in(share), others = left_to_others(s, share);
  const uint64_t room = s->shares ? rn_share_room(share, s->payer) : left;
  if (room <= others)
    return 0;
  return room - others < left ? room - others : left;
}

bool seg_suffice_now(const struct rn_quic_stream *s, size_t len) {
  const struct rn_quic *q = s->conn->q;
  return suffice(free_for(s, q->bulk_share), free_for(s, q->seg_share), len > 0 ? len : 1);
}

bool seg_can_ever_suffice(const struct rn_quic_stream *s, size_t len) {
  const struct rn_quic *q = s->conn->q;
  return s->shares ? suffice(rn_share_most(q->bulk_share), rn_share_most(q->seg_share), len)
                   : suffice(q->bulk_segs->count, q->segs->count, len);
}

void seg_give(struct rn_quic *q, uint32_t payer, struct seg *g) {
  if (g->counted)
    q->lent_bytes -= seg_lent_bytes(g);
  if (g->release != NULL)
    g->release(g->arg);
  rn_share_give(share_of(q, g), payer, seg_units(g));
  if (is_long(g))
    give_long(q, g);
  else
    rn_slab_give(is_bulk(g) ? q->bulk_segs : q->segs, g);
  q->segs_freed = true;
}

struct seg *seg_keep(struct rn_quic *q, uint32_t payer, const uint8_t *bytes, size_t len) {
  struct seg *g = len <= SMALL_ROOM ? take_of(q->segs, q->seg_share, payer) : NULL;
  q->stats.seg_exhausted += len <= SMALL_ROOM && g == NULL;
  g = g != NULL ? seg_init(g, SMALL_ROOM) : take_bulk(q, payer);
  if (g == NULL)
    return NULL;
  memcpy(g->bytes, bytes, len);
  g->len = (uint32_t)len;
  return g;
}

void seg_give_chain(struct rn_quic_stream *s, struct seg *g) {
  while (g != NULL) {
    struct seg *next = g->next;
    seg_give(s->conn->q, s->payer, g);
    g = next;
  }
}
