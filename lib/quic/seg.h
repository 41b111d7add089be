/* lib/quic/seg.h: takes send segments from their pools, within each connection's share, and gives
 * them back. Private to lib/quic.
 *
 * Segments are small, bulk or long. A long one counts as LONG_UNITS bulk segments. It only saves
 * time, so no write waits for one. */
#pragma once
#include "quic/quirks/brief.h"
#include "quic/quic_priv.h"
#include "quic/window.h"

#define HEAD_BYTES ((uint32_t)sizeof(struct seg) + BRIEF_HEAD_BYTES)
#define SMALL_ROOM (RN_QUIC_SEG_BYTES - HEAD_BYTES)
#define BULK_ROOM  (RN_QUIC_BULK_SEG_BYTES - HEAD_BYTES)

/* Lies in front of a long segment, which is free once it is neither queued nor held. */
struct long_head {
  void *next_free; /* the slab's */
  uint32_t holds;  /* rn_quic_hold */
  uint16_t taker;  /* in rn_quic.long_share until it is free, even if that connection has ended */
  bool is_queued;
};

#define LONG_ROOM  (RN_QUIC_LONG_SEG_BYTES - (uint32_t)sizeof(struct long_head) - HEAD_BYTES)
#define LONG_UNITS (RN_QUIC_LONG_SEG_BYTES / RN_QUIC_BULK_SEG_BYTES)

/* An eighth of the bulk segments' bytes. That bounds the room which long ones leave unused. */
static inline uint32_t seg_long_count(const struct rn_quic_limits *lim) {
  return (lim->bulk_segs - 1) / (8 * LONG_UNITS) + 1;
}

#define LOAN_CAP_BYTES (128u << 10) /* rn_quic_conn_loan_bytes */

static inline uint32_t seg_lent_bytes(const struct seg *g) {
  return g->capped ? LOAN_CAP_BYTES : g->len;
}

/* How many segments a stream with queued bytes must leave for the streams of its connection that
 * have none queued. 0 while the connection holds few segments. One connection may carry the calls
 * of many clients, as a director's does: a client that reads nothing must not keep the others from
 * their answers. */
static inline uint64_t left_to_others(const struct rn_quic_stream *s,
                                      const struct rn_share *share) {
  return s->head != NULL && share->held[s->payer] > share->small ? share->total / 16 : 0;
}

static inline bool share_allows(const struct rn_quic_stream *s, struct rn_share *share) {
  return !s->shares || rn_share_may(share, s->payer, 1 + left_to_others(s, share));
}

/* One object of a pool of segments; NULL: there is none. */
static inline struct seg *take_of(struct rn_slab *pool, struct rn_share *share, uint32_t payer) {
  struct seg *g = rn_slab_take(pool);
  if (g == NULL)
    return NULL;
  rn_slab_prefetch(pool, 2 * sizeof(*g));
  rn_share_add(share, payer, 1);
  return g;
}

static inline struct seg *seg_init(struct seg *g, uint32_t cap) {
  g->next = NULL;
  g->base = g->bytes + BRIEF_HEAD_BYTES;
  g->release = NULL;
  g->arg = NULL;
  g->len = 0;
  g->cap = (uint16_t)cap;
  g->counted = false;
  return g;
}

static inline struct seg *seg_take_small(struct rn_quic_stream *s) {
  struct rn_quic *q = s->conn->q;
  struct seg *g = share_allows(s, q->seg_share) ? take_of(q->segs, q->seg_share, s->payer) : NULL;
  return g != NULL ? seg_init(g, SMALL_ROOM) : NULL;
}

static inline bool is_bulk(const struct seg *g) { return g->cap >= BULK_ROOM; }
static inline bool is_long(const struct seg *g) { return g->cap == LONG_ROOM; }
static inline uint32_t seg_units(const struct seg *g) { return is_long(g) ? LONG_UNITS : 1; }

static inline struct rn_share *share_of(const struct rn_quic *q, const struct seg *g) {
  return is_bulk(g) ? q->bulk_share : q->seg_share;
}

/* A segment for the next `want` bytes of s, which may hold fewer. NULL: s can have none now. */
struct seg *seg_take(struct rn_quic_stream *s, size_t want);
/* Whether s could have segments for a write of len bytes now, or at any time. */
bool seg_suffice_now(const struct rn_quic_stream *s, size_t len);
bool seg_can_ever_suffice(const struct rn_quic_stream *s, size_t len);
/* Copies the bytes, at most 1,280, to a segment of the smallest size that holds them. Its `payer`
 * may be above its share. NULL: no segment is free. */
struct seg *seg_keep(struct rn_quic *q, uint32_t payer, const uint8_t *bytes, size_t len);

/* Gives g back, which counts against the connection in slot `payer`. */
void seg_give(struct rn_quic *q, uint32_t payer, struct seg *g);
/* Gives back g and the segments behind it, all of s. */
void seg_give_chain(struct rn_quic_stream *s, struct seg *g);

/* Checks the books of bulk and long segments. RN_OK or RN_ERR_STATE. */
int seg_check(const struct rn_quic *q);
