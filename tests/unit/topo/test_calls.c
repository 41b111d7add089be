/* tests/unit/topo/test_calls.c: the ring of call records keeps room for spans. */
#include "rn_cases.h"

#include <stdlib.h>

#include "topo/calls.h"

static struct rn_ring_tx tx;

static int setup(void **state) {
  const struct rn_ring_size *size = RN_CALLS_RING_SIZE;
  *state = aligned_alloc(64, rn_ring_footprint(size));
  return rn_ring_format(*state, size, 1, 1) | rn_ring_tx_attach(&tx, *state, size, 1);
}

static int teardown(void **state) {
  free(*state);
  return 0;
}

/* Returns how many records fit. */
static uint32_t fill(size_t len, bool is_span) {
  static const uint8_t record[1024];
  uint32_t count = 0;
  while (rn_calls_put(&tx, record, len, is_span))
    count++;
  return count;
}

TEST_WITH(a_log_of_small_records_leaves_slots_for_spans, setup, teardown) {
  assert_int_equal(fill(160, false), 7168);
  assert_int_equal(fill(160, true), 1024);
}

TEST_WITH(a_log_of_large_records_leaves_bytes_for_spans, setup, teardown) {
  assert_in_range(fill(1024, false), 1790, 1792);
  assert_in_range(fill(1024, true), 254, 258);
}

TEST_WITH(spans_can_take_the_whole_ring, setup, teardown) {
  assert_int_equal(fill(160, true), 8192);
  assert_int_equal(fill(160, false), 0);
}
