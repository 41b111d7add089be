/* Tests our edit of ngtcp2's hash table, which holds the streams of a connection. */
#include "rn_cases.h"

#include <stdbool.h>
#include <stdlib.h>

#include "ngtcp2_map.h"

static void *calloc_unless(size_t count, size_t bytes, void *is_full) {
  return *(bool *)is_full ? NULL : calloc(count, bytes);
}

static void release(void *p, void *is_full) {
  (void)is_full;
  free(p);
}

/* A table grows after an insertion if too many keys want the same slot. */
TEST(failed_insertion_leaves_no_entry) {
  enum { KEYS = 200 }; /* too few to fill 256 slots */
  bool is_full = false;
  const ngtcp2_mem mem = { .user_data = &is_full, .calloc = calloc_unless, .free = release };
  ngtcp2_map map;
  ngtcp2_map_init(&map, 1, &mem);
  for (uint64_t key = 0; key < KEYS; key++)
    assert_int_equal(ngtcp2_map_insert(&map, key, &map), 0);
  ngtcp2_map_clear(&map);

  uint64_t of_first_slot[KEYS];
  for (uint64_t key = 0, found = 0; found < KEYS; key++) {
    assert_int_equal(ngtcp2_map_insert(&map, key, &map), 0);
    if (map.psl[0] != 0)
      of_first_slot[found++] = key;
    assert_int_equal(ngtcp2_map_remove(&map, key), 0);
  }

  is_full = true;
  size_t count = 0;
  while (count < KEYS && ngtcp2_map_insert(&map, of_first_slot[count], &map) == 0)
    count++;
  assert_in_range(count, 1, KEYS - 1);
  assert_null(ngtcp2_map_find(&map, of_first_slot[count]));
  assert_int_equal(ngtcp2_map_size(&map), count);
  ngtcp2_map_free(&map);
}
