/* cluster/balance/consistent_hash.c: calls with the same affinity go to the same worker, on every
 * lcore and director. When a worker comes or goes, only its own share moves.
 *
 * Each worker has eight points on a ring, which alone would give very unequal shares. So each
 * affinity has PROBES places on the ring. It belongs to the worker whose point follows one of these
 * places most closely (Appleton and O'Reilly, "Multi-probe consistent hashing", 2015).
 *
 * By simulation, the largest share of 3 to 10 workers is on average 1.06 to 1.09 times the mean
 * share. In the worst of a hundred sets of workers it is 1.23. One point and 21 probes cost twice
 * as much, and gave 1.09 to 1.13 and 1.5. A worker that cannot be used is skipped as if it had no
 * points. */
#include "cluster/balance/balance_priv.h"

#define PROBES 12u
/* pick_bounded skips this many overloaded workers, and then takes the least loaded worker. */
#define PASSES    8u
#define SAMPLED   64U
#define FEW_CALLS 4U                  /* for each worker */
#define PLACE     (~(uint64_t)0xffff) /* a point's place; the other bits: the worker's index */

static uint64_t mix(uint64_t z) {
  z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9u;
  z = (z ^ z >> 27) * 0x94d049bb133111ebu;
  return z ^ z >> 31;
}

/* Points, and the first point of each arc: those of the whole snapshot, or of the usual set
 * only. */
struct ring {
  const uint64_t *points;
  const uint16_t *first;
  uint32_t count, bits;
};

static struct ring ring_of(const struct rn_bal *b, const struct rn_bal_set *set) {
  bool usual = set == &b->set;
  for (uint32_t i = 0; !usual && i <= (b->snapshot->count - 1) / 64; i++)
    if ((set->bits[i] & ~b->set.bits[i]) != 0)
      return (struct ring){ rn_worker_set_ring(b->snapshot), rn_worker_set_first(b->snapshot),
                            b->snapshot->count * RN_BAL_POINTS, b->snapshot->ring_bits };
  return (struct ring){ b->ring, b->ring_first, b->set.count * RN_BAL_POINTS,
                        b->snapshot->ring_bits };
}

/* The first point of set at or after place; wraps around. */
static uint64_t point_from(const struct ring *r, const struct rn_bal_set *set, uint64_t place) {
  uint32_t at = r->first[place >> (64 - r->bits)];
  while (at < r->count && r->points[at] < place)
    at++;
  if (at == r->count)
    at = 0;
  if (set->count * RN_BAL_POINTS < r->count)
    while (!set_has(set, (uint32_t)(r->points[at] & 0xffff)))
      at = at + 1 < r->count ? at + 1 : 0;
  return r->points[at];
}

static uint32_t owner(const struct ring *r, const struct rn_bal_set *set, uint64_t affinity) {
  uint64_t place = mix(affinity + 0x9e3779b97f4a7c15u), step = mix(place) | 0x10000;
  uint64_t nearest = UINT64_MAX;
  uint32_t idx = 0;
  for (uint32_t i = 0; i < PROBES; i++, place += step) {
    uint64_t from = place & PLACE, point = point_from(r, set, from);
    uint64_t distance = (point & PLACE) - from;
    if (distance < nearest) {
      nearest = distance;
      idx = (uint32_t)(point & ~PLACE);
    }
  }
  return idx;
}

static uint32_t pick(struct rn_bal *b, const struct rn_bal_set *set, const struct rn_bal_ask *ask) {
  struct ring r = ring_of(b, set);
  return owner(&r, set, ask->affinity);
}

/* Makes a ring of the usual set alone. So a pick need not walk past the points of other workers,
 * which matters when the set leaves out most workers. */
static void changed(struct rn_bal *b) {
  const uint64_t *points = rn_worker_set_ring(b->snapshot);
  uint32_t n = 0, arc = 0, shift = 64 - b->snapshot->ring_bits;
  for (uint32_t i = 0; i < b->snapshot->count * RN_BAL_POINTS; i++) {
    if (!set_has(&b->set, (uint32_t)(points[i] & ~PLACE)))
      continue;
    for (; arc <= points[i] >> shift; arc++)
      b->ring_first[arc] = (uint16_t)n;
    b->ring[n++] = points[i];
  }
  for (; arc < 1u << b->snapshot->ring_bits; arc++)
    b->ring_first[arc] = (uint16_t)n;
}

/* The most calls that a worker may have, the new one included: 5/4 of the mean, rounded up, for
 * count workers with open_count calls. */
static uint64_t most_open(uint64_t open_count, uint32_t count) {
  return (5 * (open_count + 1) + 4 * (uint64_t)count - 1) / (4 * (uint64_t)count);
}

static uint32_t open_at(const struct rn_bal *b, uint32_t idx, bool of_node) {
  return of_node ? load_of(b, idx) : b->items[idx].open_count;
}

/* The bound for the calls of all lcores. The mean is that of at most SAMPLED workers. */
static uint64_t most_of_node(const struct rn_bal *b, const struct rn_bal_set *set) {
  const uint32_t count = set->count < SAMPLED ? set->count : SAMPLED;
  uint64_t open_count = 0;
  for (uint32_t i = 0; i < count; i++)
    open_count += load_of(b, set->at[i]);
  return most_open(open_count * set->count / count, set->count);
}

/* When each lcore keeps to the bound, so do all together, except for the rounding. That matters
 * while an lcore has few calls, so it then goes by the calls of the node. */
static uint32_t pick_bounded(struct rn_bal *b, const struct rn_bal_set *set,
                             const struct rn_bal_ask *ask) {
  struct ring r = ring_of(b, set);
  uint64_t open_count = 0;
  if (set == &b->set)
    open_count = b->set_open;
  else
    for (uint32_t i = 0; i < set->count; i++)
      open_count += b->items[set->at[i]].open_count;
  uint64_t most = most_open(open_count, set->count);
  uint32_t idx = owner(&r, set, ask->affinity);
  const bool of_node = b->load->lcores > 1 && open_count < (uint64_t)FEW_CALLS * set->count;
  if (of_node && load_of(b, idx) >= most)
    most = most_of_node(b, set);
  if (open_at(b, idx, of_node) < most)
    return idx;
  struct rn_bal_set left = *set;
  for (uint32_t i = 0; i < PASSES && left.count > 1; i++) {
    left.bits[idx / 64] &= ~((uint64_t)1 << (idx % 64));
    left.count--;
    idx = owner(&r, &left, ask->affinity);
    if (open_at(b, idx, of_node) < most)
      return idx;
  }
  for (uint32_t i = 0; i < set->count; i++)
    if (open_at(b, set->at[i], of_node) < open_at(b, idx, of_node))
      idx = set->at[i];
  return idx;
}

bool consistent_hash_check(const struct rn_bal *b) {
  uint32_t shift = 64 - b->snapshot->ring_bits, points = b->set.count * RN_BAL_POINTS;
  for (uint32_t i = 0; i < points; i++)
    if ((i > 0 && b->ring[i] < b->ring[i - 1]) ||
        !set_has(&b->set, (uint32_t)(b->ring[i] & ~PLACE) % RN_BAL_WORKERS_MAX))
      return false;
  for (uint32_t arc = 0, at = 0; arc < 1u << b->snapshot->ring_bits; arc++) {
    while (at < points && b->ring[at] >> shift < arc)
      at++;
    if (b->ring_first[arc] != at)
      return false;
  }
  return true;
}

const struct rn_bal_strategy rn_bal_consistent_hash = { .pick = pick,
                                                        .changed = changed,
                                                        .uses_affinity = true };
const struct rn_bal_strategy rn_bal_consistent_hash_bounded = {
  .pick = pick_bounded, .spills = true, .changed = changed, .uses_affinity = true
};
