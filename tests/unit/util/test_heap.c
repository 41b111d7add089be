/* Buddy and heap against a model: every block keeps its bytes, no blocks overlap, and all memory is
 * returned. */
#include "rn_test.h"

#include "util/buddy.h"
#include "util/err.h"
#include "util/heap.h"
#include "util/rng.h"

#define BLOCKS 200

struct block {
  uint8_t *p;
  size_t bytes;
  uint8_t fill;
};

static void check_fill(const struct block *b) {
  for (size_t i = 0; i < b->bytes; i += 1 + b->bytes / 50)
    assert_int_equal(b->p[i], b->fill);
  if (b->bytes > 0)
    assert_int_equal(b->p[b->bytes - 1], b->fill);
}

static void allocations_keep_their_bytes(void **state) {
  (void)state;
  for (uint64_t seed = 1; seed <= 5; seed++) {
    struct rn_rng rng;
    rn_rng_init(&rng, seed);
    void *mem = aligned_alloc(64, rn_heap_footprint(4 << 20));
    struct rn_heap *h;
    assert_int_equal(rn_heap_init(mem, 4 << 20, &h), RN_OK);
    struct block blocks[BLOCKS] = { 0 };
    for (int step = 0; step < 5000; step++) {
      struct block *b = &blocks[rn_rng_next(&rng) % BLOCKS];
      size_t want = rn_rng_next(&rng) % (step % 50 == 0 ? 300000 : 3000);
      if (b->p == NULL) {
        b->p = rn_heap_alloc(h, want);
        b->bytes = b->p != NULL ? want : 0;
      } else if (rn_rng_next(&rng) % 2 == 0) {
        check_fill(b);
        rn_heap_free(h, b->p);
        *b = (struct block){ 0 };
        continue;
      } else {
        check_fill(b);
        uint8_t *p = rn_heap_realloc(h, b->p, want);
        if (p == NULL)
          continue;
        b->p = p;
        b->bytes = want < b->bytes ? want : b->bytes;
        check_fill(b);
        b->bytes = want;
      }
      if (b->p != NULL) {
        assert_true((uintptr_t)b->p - (uintptr_t)mem + b->bytes <= rn_heap_footprint(4 << 20));
        assert_int_equal((uintptr_t)b->p % 16, 0);
        b->fill = (uint8_t)rn_rng_next(&rng);
        memset(b->p, b->fill, b->bytes);
      }
      if (step % 100 == 0)
        assert_int_equal(rn_heap_check(h), RN_OK);
    }
    for (int i = 0; i < BLOCKS; i++)
      rn_heap_free(h, blocks[i].p);
    assert_int_equal(rn_heap_in_use(h), 0);
    assert_int_equal(rn_heap_check(h), RN_OK);
    assert_non_null(rn_heap_alloc(h, 4 << 20)); /* all spans came back and merged */
    free(mem);
  }
}

static void heap_refuses_past_its_region(void **state) {
  (void)state;
  void *mem = aligned_alloc(64, rn_heap_footprint(65536));
  struct rn_heap *h;
  assert_int_equal(rn_heap_init(mem, 65536, &h), RN_OK);
  int n = 0;
  while (rn_heap_alloc(h, 1024) != NULL)
    n++;
  assert_int_equal(n, 64);
  assert_int_equal(rn_heap_failures(h), 1);
  assert_null(rn_heap_alloc(h, SIZE_MAX));
  assert_int_equal(rn_heap_failures(h), 2);
  free(mem);
}

static void buddy_splits_and_merges(void **state) {
  (void)state;
  void *mem = aligned_alloc(64, rn_buddy_footprint(1 << 20, 4096));
  struct rn_buddy *b;
  assert_int_equal(rn_buddy_init(mem, 1 << 20, 4096, &b), RN_OK);
  struct rn_rng rng;
  rn_rng_init(&rng, 3);
  struct block blocks[BLOCKS] = { 0 };
  for (int step = 0; step < 3000; step++) {
    struct block *k = &blocks[rn_rng_next(&rng) % BLOCKS];
    if (k->p != NULL) {
      check_fill(k);
      rn_buddy_free(b, k->p);
      *k = (struct block){ 0 };
    } else {
      size_t want = 1 + rn_rng_next(&rng) % 40000, room = 0;
      k->p = rn_buddy_alloc(b, want, &room);
      if (k->p == NULL)
        continue;
      assert_true(room >= want);
      k->bytes = want;
      k->fill = (uint8_t)rn_rng_next(&rng);
      memset(k->p, k->fill, want);
    }
    assert_int_equal(rn_buddy_check(b), RN_OK);
  }
  for (int i = 0; i < BLOCKS; i++)
    rn_buddy_free(b, blocks[i].p);
  assert_int_equal(rn_buddy_in_use(b), 0);
  assert_non_null(rn_buddy_alloc(b, 1 << 20, NULL));
  assert_null(rn_buddy_alloc(b, 1, NULL));
  assert_int_equal(rn_buddy_check(b), RN_OK);
  free(mem);
}

static size_t given;
static void give_back(void *mem, size_t n) {
  assert_int_equal((uintptr_t)mem % 4096, 0);
  memset(mem, 0, n);
  given += n;
}

/* give_back zeroes the memory that it gets. The test would notice if that memory belonged to a
 * block in use or to a free list. */
static void unused_pages_are_given_back_once(void **state) {
  (void)state;
  enum { COUNT = 100, BYTES = 65536 };
  void *mem = aligned_alloc(64, rn_buddy_footprint(COUNT * BYTES, BYTES));
  struct rn_buddy *b;
  uint8_t *block[COUNT];
  assert_int_equal(rn_buddy_init(mem, COUNT * BYTES, BYTES, &b), RN_OK);
  assert_int_equal(rn_buddy_give_back(b, 0, give_back), 0); /* nothing was used */
  for (int i = 0; i < COUNT; i++) {
    block[i] = rn_buddy_alloc(b, BYTES, NULL);
    memset(block[i], i, BYTES);
  }
  assert_int_equal(rn_buddy_give_back(b, 0, give_back), 0); /* all is in use */
  for (int i = 0; i < COUNT; i++) {
    if (i % 10 != 3)
      rn_buddy_free(b, block[i]);
  }
  assert_int_equal(rn_buddy_give_back(b, 90 * BYTES, give_back), 0);
  const size_t first = rn_buddy_give_back(b, 40 * BYTES, give_back);
  assert_in_range(first, 45 * BYTES, 90 * BYTES);
  const size_t all = first + rn_buddy_give_back(b, 0, give_back);
  assert_in_range(all, 84 * BYTES, 90 * BYTES);
  assert_int_equal(all, given);
  assert_int_equal(rn_buddy_give_back(b, 0, give_back), 0);
  assert_int_equal(rn_buddy_check(b), RN_OK);
  for (int i = 3; i < COUNT; i += 10) {
    for (int k = 0; k < BYTES; k++)
      assert_int_equal(block[i][k], i);
    rn_buddy_free(b, block[i]);
  }
  assert_int_equal(rn_buddy_check(b), RN_OK);
  assert_non_null(rn_buddy_alloc(b, 64 * BYTES, NULL));
  assert_int_equal(rn_buddy_check(b), RN_OK);
  free(mem);
}

static void pages_go_back_when_a_peak_is_over(void **state) {
  (void)state;
  enum { MIB = 1 << 20, REGION = 64 * MIB, TICK_NS = 200000000 };
  void *mem = aligned_alloc(64, rn_buddy_footprint(REGION, 512));
  struct rn_buddy *b;
  uint64_t now_ns = 0;
  assert_int_equal(rn_buddy_init(mem, REGION, 512, &b), RN_OK);
  given = 0;
  for (int tick = 0; tick < 100; tick++) { /* small blocks, and then a large one each second */
    rn_buddy_free(b, rn_buddy_alloc(b, tick >= 50 && tick % 5 == 4 ? 8 * MIB : 1000, NULL));
    rn_buddy_tidy(b, now_ns += TICK_NS, give_back);
  }
  assert_int_equal(given, 0);
  uint8_t *gone = rn_buddy_alloc(b, MIB, NULL),
          *kept = memset(rn_buddy_alloc(b, 70000, NULL), 7, 70000);
  rn_buddy_free(b, gone);
  for (int tick = 0; tick < 100; tick++) {
    const size_t before = given;
    rn_buddy_free(b, rn_buddy_alloc(b, 1000, NULL));
    rn_buddy_tidy(b, now_ns += TICK_NS, give_back);
    assert_in_range(given - before, 0, tick < 15 ? 4 * MIB + 4096 : 0);
  }
  assert_in_range(given, 7 * MIB, 8 * MIB);
  for (int k = 0; k < 70000; k++)
    assert_int_equal(kept[k], 7);
  rn_buddy_free(b, kept);
  assert_int_equal(rn_buddy_check(b), RN_OK);
  assert_non_null(rn_buddy_alloc(b, REGION, NULL));
  free(mem);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(allocations_keep_their_bytes),
    cmocka_unit_test(heap_refuses_past_its_region),
    cmocka_unit_test(buddy_splits_and_merges),
    cmocka_unit_test(unused_pages_are_given_back_once),
    cmocka_unit_test(pages_go_back_when_a_peak_is_over),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
