/* lib/quic/room.c: chooses the connection that ends when a pool that all share is short
 * (util/share.h). */
#include "quic/quic_priv.h"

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
  const uint64_t holds = q->seg_share->held[slot] * RN_QUIC_SEG_BYTES +
                         q->bulk_share->held[slot] * RN_QUIC_BULK_SEG_BYTES;
  const bool reads = c->read_ns == 0 || since_ns > 2 * READS_NS ||
                     c->read_bytes - c->read_seen >= holds / READS_SHARE;
  c->read_ns = clock_ns(q);
  c->read_seen = c->read_bytes;
  return !reads;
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
    const bool is_next = sum > most_sum || (sum == most_sum && s->held[i] > most);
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
  return slot != UINT32_MAX && conn_is_alive(&q->conns[slot]) && q->conns[slot].close_wanted;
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
  s->ended++;
  q->conns[s->leaving].close_pool = s->name;
  rn_quic_conn_close(&q->conns[s->leaving], RN_QUIC_EXCESSIVE_LOAD);
  return true;
}

bool rn_quic_make_room(void *ctx, struct rn_share *s, uint32_t holder, uint64_t wants) {
  static const struct rule rule = { may_end, false };
  return make_room(ctx, s, holder, wants, &rule);
}

bool room_of_segs(void *ctx, struct rn_share *s, uint32_t holder, uint64_t wants) {
  static const struct rule rule = { does_not_read, true };
  return make_room(ctx, s, holder, wants, &rule);
}
