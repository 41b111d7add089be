/* tests/unit/cluster/test_lookup.c */
#include "rn_cases.h"

#include "cluster/lookup.h"
#include "util/rng.h"

#define CAPACITY 16u

static uint64_t hash_of(const void *app, uint32_t idx) { return ((const uint64_t *)app)[idx]; }

static uint32_t times_found(const struct rn_lookup *l, uint64_t hash, uint32_t wanted) {
  struct rn_lookup_walk w = rn_lookup_begin(l, hash);
  uint32_t times = 0;
  for (uint32_t idx; rn_lookup_next(l, &w, &idx);)
    times += idx == wanted;
  return times;
}

/* Adds and removes at random. Every hash has the bits of `common`. */
static void churn(uint64_t common) {
  uint32_t mem[32];
  uint64_t hashes[CAPACITY] = { 0 };
  bool there[CAPACITY] = { false };
  struct rn_lookup l;
  struct rn_rng rng;
  assert_true(rn_lookup_footprint(CAPACITY) <= sizeof(mem));
  rn_lookup_init(&l, mem, CAPACITY);
  rn_rng_init(&rng, 1);
  for (uint32_t step = 0; step < 5000; step++) {
    /* The first steps fill it. */
    const uint32_t idx = step < CAPACITY ? step : (uint32_t)rn_rng_below(&rng, CAPACITY);
    uint32_t count = 0;
    if (there[idx]) {
      rn_lookup_remove(&l, idx, hash_of, hashes);
    } else {
      hashes[idx] = rn_rng_next(&rng) | common;
      rn_lookup_add(&l, hashes[idx], idx);
    }
    there[idx] = !there[idx];
    for (uint32_t i = 0; i < CAPACITY; i++) {
      assert_int_equal(times_found(&l, hashes[i], i), there[i]);
      count += there[i];
    }
    assert_int_equal(l.count, count);
  }
}

TEST(finds_what_was_added_and_not_removed) { churn(0); }

TEST(walks_go_on_at_the_start_of_the_table) { churn(UINT64_C(7) << 61); }

TEST(all_members_may_have_one_hash) { churn(UINT64_MAX); }
