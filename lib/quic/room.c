/* lib/quic/room.c: chooses the connection that ends when a pool that all share is short
 * (util/share.h). A proxy keeps its connection, and loses calls of its largest caller. */
#include "quic/overdue.h"
#include "quic/quic_priv.h"
#include "quic/seg.h"
#include "quic/window.h"

#include <string.h>

/* A peer "reads" if it acknowledges a sixteenth of the bytes in its segments within this time. Its
 * segments then come back by themselves. */
#define READS_NS    UINT64_C(1000000000)
#define READS_SHARE 16u

/* Never asked about connections that we dialled, which carry calls of many clients: find_largest()
 * skips them. */
static bool may_end(const struct rn_quic *q, uint32_t slot) {
  const struct rn_quic_conn *c = &q->conns[slot];
  return conn_is_alive(c) && !c->close_wanted;
}

/* Compares with the previous call for this connection, so the first call returns false. It is
 * called only when segments run short, and costs nothing otherwise. */
static bool does_not_read(const struct rn_quic *q, uint32_t slot) {
  struct rn_quic_conn *c = &q->conns[slot];
  const uint64_t since_ns = clock_ns(q) - c->read_ns;
  if (!may_end(q, slot) || (c->read_ns != 0 && since_ns < READS_NS))
    return false;
  /* A long segment may be nearly empty, which is not the peer's fault. It weighs as a bulk one. */
  const uint64_t small = q->seg_share->held[slot];
  const uint64_t units = q->bulk_share->held[slot];
  const uint64_t unused = q->long_share->held[slot] * (LONG_UNITS - 1);
  const uint64_t bulk = units > unused ? units - unused : 0;
  if (small <= q->seg_share->small && bulk <= q->bulk_share->small)
    return false;
  const uint64_t holds = small * RN_QUIC_SEG_BYTES + bulk * RN_QUIC_BULK_SEG_BYTES;
  const bool reads = c->read_ns == 0 || since_ns > 2 * READS_NS ||
                     c->read_bytes - c->read_seen >= holds / READS_SHARE;
  c->read_ns = clock_ns(q);
  c->read_seen = c->read_bytes;
  return !reads;
}

/* ---- which caller of a proxy ---- */

#define EVICTED_SHARE  4u /* a caller loses this part of what it holds at a time */
#define EVICT_PAUSE_NS UINT64_C(100000000)

void rn_quic_stream_set_caller(struct rn_quic_stream *s, uint32_t key) {
  s->caller = (uint16_t)(key ^ key >> 16);
  s->conn->is_proxy = true;
}

void rn_quic_stream_keeps(struct rn_quic_stream *s, size_t bytes) {
  s->kept_bits = (63u - (unsigned int)__builtin_clzll(bytes | 1)) & 31;
}

typedef uint64_t weigh_fn(const struct rn_quic_stream *s);

static uint64_t by_calls(const struct rn_quic_stream *s) {
  (void)s;
  return 1;
}
static uint64_t by_queue(const struct rn_quic_stream *s) { return rn_quic_stream_queued(s); }
static uint64_t by_bytes(const struct rn_quic_stream *s) {
  return by_queue(s) + (UINT64_C(1) << s->kept_bits);
}

static struct rn_quic_stream *stream_at(struct rn_list *n) {
  return RN_LIST_ENTRY(n, struct rn_quic_stream, conn_node);
}

/* What would come back if s ended. */
static uint64_t weight_of(const struct rn_quic_stream *s, weigh_fn *weigh) {
  return s->local || s->reset_sent || s->evicted || (s->fin_sent && s->head == NULL) ? 0 : weigh(s);
}

/* Sets *caller to the largest caller, among equals to that of the newest call, and returns its
 * weight. A table of all callers would not fit the stack. So the first pass finds the low byte of
 * its number, and the second the high byte. */
static uint64_t largest_caller(struct rn_quic_conn *c, weigh_fn *weigh, uint16_t *caller) {
  uint64_t most = 0;
  for (unsigned int shift = 0; shift <= 8; shift += 8) {
    uint64_t sums[256] = { 0 };
    most = 0;
    for (struct rn_list *n = c->streams.next; n != &c->streams; n = n->next) {
      const struct rn_quic_stream *s = stream_at(n);
      if (shift > 0 && (uint8_t)s->caller != (uint8_t)*caller)
        continue;
      const uint64_t sum = sums[(uint8_t)(s->caller >> shift)] += weight_of(s, weigh);
      if (sum >= most) {
        most = sum;
        *caller = s->caller;
      }
    }
  }
  return most;
}

/* Marks the newest calls of the largest caller, for overdue.c to end. False: there are none. */
static bool evict_caller(struct rn_quic_conn *c, weigh_fn *weigh) {
  uint16_t caller = 0;
  const uint64_t held = largest_caller(c, weigh, &caller);
  uint64_t freed = 0;
  for (struct rn_list *n = c->streams.prev; freed * EVICTED_SHARE < held; n = n->prev) {
    struct rn_quic_stream *s = stream_at(n);
    const uint64_t weight = s->caller == caller ? weight_of(s, weigh) : 0;
    if (weight > 0)
      s->evicted = c->evicts = true;
    freed += weight;
  }
  conn_mark_dirty(c);
  return held > 0;
}

/* ngtcp2 reuses the state of ended streams, but keeps its memory. So an eviction only stops the
 * growth, after a round trip. A peer that ignores the resets grows until the reserve is reached. */
bool room_spares_proxy(struct rn_quic_conn *c) {
  struct rn_quic *q = c->q;
  if (!c->is_proxy || q->heap_share->used >= q->heap_share->open)
    return false;
  if (clock_ns(q) >= q->evict_at_ns) {
    q->evict_at_ns = clock_ns(q) + EVICT_PAUSE_NS;
    (void)evict_caller(c, by_calls);
  }
  return true;
}

/* ---- which connection ---- */

/* Adds up what each prefix of clients holds, and returns the largest sum. Connections alone would
 * mislead: one client may have many small ones that together hold more than a busy neighbour. */
static uint64_t add_up(struct rn_quic *q, const struct rn_share *s) {
  uint64_t most = 0;
  memset(q->prefix_sums, 0, sizeof(q->prefix_sums));
  for (uint32_t i = 0; i < q->conn_fresh; i++) {
    if (q->prefix_of[i] == NO_PREFIX)
      continue;
    const uint64_t sum = q->prefix_sums[q->prefix_of[i]] += s->held[i];
    most = sum > most ? sum : most;
  }
  return most;
}

/* Which connections may be ended. anywhere: of all prefixes, not only of the one that holds the
 * most. */
struct rule {
  bool (*fits)(const struct rn_quic *q, uint32_t slot);
  bool anywhere;
  weigh_fn *weigh;
};

/* Finds the largest connection of the largest prefix; UINT32_MAX: no connection may be ended. That
 * prefix must hold at least twice as much as the prefix of `holder` would have. If both are the
 * same prefix, the connection must hold at least twice as much as `holder` would have. */
static uint32_t find_largest(struct rn_quic *q, const struct rn_share *s, uint32_t holder,
                             uint64_t wants, const struct rule *rule) {
  const uint64_t largest = add_up(q, s), least_sum = rule->anywhere ? 0 : largest;
  const uint16_t own = q->prefix_of[holder];
  const uint64_t own_sum = own != NO_PREFIX ? q->prefix_sums[own] - s->held[holder] + wants : wants;
  uint64_t most_sum = 0, most = 0;
  uint32_t found = UINT32_MAX;
  for (uint32_t i = 0; i < q->conn_fresh; i++) {
    const uint16_t prefix = q->prefix_of[i];
    if (prefix == NO_PREFIX || (s->held[i] <= s->small && !s->in_pieces))
      continue;
    const uint64_t sum = q->prefix_sums[prefix];
    const bool has_more = prefix == own ? s->held[i] >= 2 * wants : sum >= 2 * own_sum;
    const bool is_newer =
        found != UINT32_MAX && s->held[i] == most && q->conns[i].born_ns > q->conns[found].born_ns;
    const bool is_next = sum > most_sum || (sum == most_sum && (s->held[i] > most || is_newer));
    if (!has_more || !is_next || sum < least_sum || !rule->fits(q, i))
      continue;
    found = i;
    most_sum = sum;
    most = s->held[i];
  }
  return found;
}

/* The connection was told to end and has not ended yet. Later its slot may be another
 * connection's. */
static bool is_leaving(const struct rn_quic *q, uint32_t slot) {
  return slot != UINT32_MAX && conn_is_alive(&q->conns[slot]) &&
         (q->conns[slot].close_wanted || q->conns[slot].evicts);
}

static bool make_room(struct rn_quic *q, struct rn_share *s, uint32_t holder, uint64_t wants,
                      const struct rule *rule) {
  if (is_leaving(q, s->leaving) && s->held[s->leaving] >= 2 * wants)
    return true; /* it ends with the next rn_quic_tx */
  if (s->asked_ns == clock_ns(q))
    return false; /* one search per turn is enough */
  s->asked_ns = clock_ns(q);
  s->leaving = find_largest(q, s, holder, wants, rule);
  if (s->leaving == UINT32_MAX)
    return false;
  if (s == q->heap_share && room_spares_proxy(&q->conns[s->leaving]))
    return true;
  if (s != q->heap_share && q->conns[s->leaving].is_proxy)
    return evict_caller(&q->conns[s->leaving], rule->weigh);
  s->ended++;
  q->conns[s->leaving].close_pool = s->name;
  rn_quic_conn_close(&q->conns[s->leaving], RN_QUIC_EXCESSIVE_LOAD);
  return true;
}

bool rn_quic_make_room(void *ctx, struct rn_share *s, uint32_t holder, uint64_t wants) {
  static const struct rule rule = { may_end, false, by_calls };
  return make_room(ctx, s, holder, wants, &rule);
}

bool rn_quic_make_room_for_bytes(void *ctx, struct rn_share *s, uint32_t holder, uint64_t wants) {
  static const struct rule rule = { may_end, false, by_bytes };
  return make_room(ctx, s, holder, wants, &rule);
}

bool room_of_segs(void *ctx, struct rn_share *s, uint32_t holder, uint64_t wants) {
  static const struct rule rule = { does_not_read, true, by_queue };
  return make_room(ctx, s, holder, wants, &rule);
}
