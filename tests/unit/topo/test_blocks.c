/* tests/unit/topo/test_blocks.c */
#include "topo/blocks.h"

#include <stdio.h>

#include "rn_test.h"
#include "util/err.h"
#include "util/rng.h"

static struct rn_blocks *list;

static int start(void **state) {
  (void)state;
  list = aligned_alloc(64, sizeof(*list));
  memset(list, 0, sizeof(*list));
  rn_blocks_open(list, (uint64_t[]){ 1, 2 });
  return 0;
}

static int stop(void **state) {
  (void)state;
  free(list);
  return 0;
}

static struct rn_config_prefix prefix(const char *addr, uint32_t bits) {
  struct rn_config_prefix p = { .prefix_bits = bits };
  assert_int_equal(rn_addr_parse(addr, &p.addr), RN_OK);
  return p;
}

static int add(const char *addr, uint32_t bits) {
  const struct rn_config_prefix p = prefix(addr, bits);
  return rn_blocks_add(list, &p);
}

static int take_out(const char *addr, uint32_t bits) {
  const struct rn_config_prefix p = prefix(addr, bits);
  return rn_blocks_remove(list, &p);
}

static bool has(const char *addr) {
  const struct rn_config_prefix p = prefix(addr, 0);
  return rn_blocks_has(list, p.addr.family, p.addr.ip);
}

static void has_what_its_prefixes_cover(void **state) {
  (void)state;
  assert_false(has("192.0.2.1"));
  assert_int_equal(add("192.0.2.0", 24), RN_OK);
  assert_int_equal(add("198.51.100.7", 32), RN_OK);
  assert_int_equal(add("128.0.0.0", 1), RN_OK);
  assert_int_equal(add("2001:db8:1::", 48), RN_OK);
  assert_int_equal(add("2001:db8::7", 128), RN_OK);
  assert_int_equal(add("2001:db8:2:3::", 64), RN_OK);
  static const char *const in[] = { "192.0.2.0",   "192.0.2.255",     "198.51.100.7",
                                    "200.1.1.1",   "2001:db8:1::1",   "2001:db8:1:ffff::9",
                                    "2001:db8::7", "2001:db8:2:3::1", "255.255.255.255" };
  static const char *const out[] = { "127.0.2.1",   "10.0.0.1",        "2001:db8:2::1",
                                     "2001:db8::8", "2001:db8:2:4::1", "::" };
  for (size_t i = 0; i < sizeof(in) / sizeof(in[0]); i++)
    assert_true(has(in[i]));
  for (size_t i = 0; i < sizeof(out) / sizeof(out[0]); i++)
    assert_false(has(out[i]));
  assert_int_equal(take_out("128.0.0.0", 1), RN_OK);
  assert_false(has("200.1.1.1"));
  assert_true(has("192.0.2.1"));
}

static void an_ipv4_prefix_blocks_no_ipv6_address(void **state) {
  (void)state;
  assert_int_equal(add("32.1.13.184", 32), RN_OK); /* the first bytes of 2001:db8:: */
  assert_false(has("2001:db8::"));
}

static void changes_are_told_apart(void **state) {
  (void)state;
  assert_int_equal(take_out("192.0.2.0", 24), RN_ERR_NOENT);
  assert_int_equal(add("192.0.2.0", 24), RN_OK);
  assert_int_equal(add("192.0.2.0", 24), RN_ERR_EXIST);
  assert_int_equal(add("192.0.2.0", 25), RN_OK);
  assert_int_equal(list->count, 2);
  assert_int_equal(take_out("192.0.2.0", 24), RN_OK);
  assert_true(has("192.0.2.1"));
  assert_false(has("192.0.2.129"));
}

static void trims_an_address_to_its_prefix(void **state) {
  (void)state;
  struct rn_config_prefix p = prefix("192.0.2.77", 26), out;
  assert_true(rn_blocks_trim(&p, &out));
  assert_true(
      rn_addr_same_ip(&out.addr, &(struct rn_addr){ .ip = { 192, 0, 2, 64 }, .family = 4 }));
  assert_false(rn_blocks_trim(&out, &p));
  p = prefix("2001:db8::1", 64);
  assert_true(rn_blocks_trim(&p, &out));
  assert_true(rn_blocks_covers(&out, &p.addr));
}

/* Compares with a model: an array of the same prefixes. */
static void a_full_list_keeps_what_it_was_given(void **state) {
  (void)state;
  static uint32_t ips[RN_BLOCKS_MAX];
  struct rn_rng rng;
  rn_rng_init(&rng, 7);
  for (uint32_t i = 0; i < RN_BLOCKS_MAX; i++) {
    struct rn_config_prefix p = { .addr.family = 4, .prefix_bits = i % 2 ? 32 : 24 };
    do {
      ips[i] = (uint32_t)rn_rng_next(&rng) & (i % 2 ? UINT32_MAX : 0x00ffffffu);
      memcpy(p.addr.ip, &ips[i], 4);
    } while (rn_blocks_add(list, &p) == RN_ERR_EXIST);
  }
  assert_int_equal(list->count, RN_BLOCKS_MAX);
  assert_int_equal(add("192.0.2.0", 23), RN_ERR_LIMIT);
  uint32_t listed = 0, at = 0;
  for (struct rn_config_prefix p; rn_blocks_next(list, &at, &p);)
    listed++;
  assert_int_equal(listed, RN_BLOCKS_MAX);
  for (uint32_t i = 0; i < RN_BLOCKS_MAX; i++) {
    struct rn_config_prefix p = { .addr.family = 4, .prefix_bits = i % 2 ? 32 : 24 };
    memcpy(p.addr.ip, &ips[i], 4);
    assert_true(rn_blocks_has(list, 4, p.addr.ip));
    assert_int_equal(rn_blocks_remove(list, &p), RN_OK);
  }
  assert_int_equal(list->count, 0);
  for (uint32_t i = 0; i < RN_BLOCKS_SLOTS; i++)
    assert_int_equal(list->table.marks[i], 0);
}

/* The writer may be compromised. */
static void any_contents_are_safe(void **state) {
  (void)state;
  struct rn_rng rng;
  rn_rng_init(&rng, 9);
  for (size_t i = 0; i < sizeof(*list) / sizeof(uint64_t); i++)
    ((uint64_t *)(void *)list)[i] = rn_rng_next(&rng);
  list->table.lengths4 = list->table.lengths6[0] = list->table.lengths6[1] =
      list->table.lengths6[2] = UINT64_MAX;
  assert_false(has("192.0.2.1"));
  assert_false(has("2001:db8::1"));
}

/* Control dies between any two writes of a change. */
static void a_new_writer_finishes_what_was_begun(void **state) {
  (void)state;
  assert_int_equal(add("192.0.2.0", 24), RN_OK);
  assert_int_equal(add("198.51.100.0", 24), RN_OK);
  uint32_t at = 0;
  struct rn_config_prefix first;
  assert_true(rn_blocks_next(list, &at, &first));
  list->changing = 1;
  memset(&list->entries[at - 1], 0, sizeof(list->entries[0])); /* removed, but still marked */
  rn_blocks_open(list, (uint64_t[]){ 3, 4 });
  assert_int_equal(list->count, 1);
  assert_int_equal(list->changing, 0);
  assert_false(rn_blocks_has(list, 4, first.addr.ip));
  assert_int_equal(has("192.0.2.1") + has("198.51.100.1"), 1);
  at = 0;
  assert_true(rn_blocks_next(list, &at, &first));
  list->changing = 1;
  list->table.marks[at - 1] = 0; /* added, but not marked yet */
  list->table.lengths4 = 0;
  rn_blocks_open(list, (uint64_t[]){ 3, 4 });
  assert_true(rn_blocks_has(list, 4, first.addr.ip));
}

static void a_copy_follows_each_change_and_heals_after_a_missed_one(void **state) {
  static struct rn_block_table copy;
  struct rn_rng rng;
  (void)state;
  rn_rng_init(&rng, 3);
  for (uint32_t i = 0; i < 150000; i++) { /* enough for runs of used slots */
    struct rn_config_prefix p = { .addr = { .family = 4, .ip = { 10 } }, .prefix_bits = 32 };
    const uint32_t host = (uint32_t)rn_rng_next(&rng) % 200000;
    memcpy(p.addr.ip + 1, &host, 3);
    if (rn_blocks_remove(list, &p) != RN_OK)
      assert_int_equal(rn_blocks_add(list, &p), RN_OK);
    rn_blocks_mirror(list, &p, &copy);
  }
  assert_true(memcmp(&copy, &list->table, sizeof(copy)) == 0);
  assert_int_equal(add("2001:db8::", 32), RN_OK);
  rn_blocks_mirror(list, NULL, &copy);
  assert_true(memcmp(&copy, &list->table, sizeof(copy)) == 0);
}

int main(void) {
#define CASE(name) cmocka_unit_test_setup_teardown(name, start, stop)
  const struct CMUnitTest tests[] = {
    CASE(has_what_its_prefixes_cover),
    CASE(an_ipv4_prefix_blocks_no_ipv6_address),
    CASE(changes_are_told_apart),
    CASE(trims_an_address_to_its_prefix),
    CASE(a_full_list_keeps_what_it_was_given),
    CASE(any_contents_are_safe),
    CASE(a_copy_follows_each_change_and_heals_after_a_missed_one),
    CASE(a_new_writer_finishes_what_was_begun),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
