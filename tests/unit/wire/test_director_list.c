/* The result of rpcnet.directors. The bytes follow docs/reference/protocol.md, "The list of
 * directors". */
#include "rn_cases.h"

#include "wire/director_list.h"

static const char two[] = "\2\0\0\0\0\0\0\0"
                          "\0\0\0\0\xc0\0\2\1\x90\x1f"
                          "\2\0\0\0\0\0\0\0eu\0"
                          "\1\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\1\x50\0"
                          "\0\0\0\0\0\0\0\0\1";
#define TWO_BYTES (sizeof(two) - 1)

static const char facts[] = "\4\0\0\0\0\0\0\0shop"
                            "\7\0\0\0\0\0\0\1"
                            "\2\0\0\0\0\0\0\0\1";
#define FACTS_BYTES (sizeof(facts) - 1)

static struct rn_director_list_view got;
static uint8_t out[RN_DIRECTOR_LIST_BYTES];

/* As release 92b97d6 writes it. */
TEST(a_list_is_read_and_written) {
  const struct rn_listed_director *list = got.directors;
  char text[RN_ADDR_TEXT_BYTES];
  size_t len;
  assert_int_equal(rn_director_list_get((const uint8_t *)two, sizeof(two), &got), RN_OK);
  assert_true(got.count == 2 && !got.has_facts);
  assert_string_equal(rn_addr_text(&list[0].addr, text), "192.0.2.1:8080");
  assert_string_equal(rn_addr_text(&list[1].addr, text), "[::1]:80");
  assert_true(list[0].zone.len == 2 && !list[0].draining && list[1].draining);
  assert_int_equal(rn_director_list_put(out, &len, list, 2, NULL), 2);
  assert_int_equal(len, TWO_BYTES);
  assert_memory_equal(out, two, len);
}

TEST(facts_follow_the_list) {
  uint8_t both[TWO_BYTES + FACTS_BYTES];
  size_t len;
  memcpy(both, two, TWO_BYTES);
  memcpy(both + TWO_BYTES, facts, FACTS_BYTES);
  for (len = TWO_BYTES; len <= sizeof(both); len++) {
    assert_int_equal(rn_director_list_get(both, len, &got), RN_OK);
    assert_true(got.count == 2 && got.has_facts == (len == sizeof(both)));
  }
  assert_true(got.facts.cluster.len == 4 && memcmp(got.facts.cluster.p, "shop", 4) == 0);
  assert_true(got.facts.group == UINT64_C(0x0100000000000007) && got.facts.has_workers);
  assert_true(!got.directors[0].has_facts && got.directors[1].has_facts);
  assert_int_equal(rn_director_list_put(out, &len, got.directors, 2, &got.facts), 2);
  assert_int_equal(len, sizeof(both));
  assert_memory_equal(out, both, len);
}

TEST(a_list_that_is_cut_is_refused) {
  for (size_t len = 0; len < TWO_BYTES; len++)
    assert_int_equal(rn_director_list_get((const uint8_t *)two, len, &got), RN_ERR_PROTO);
}

TEST(only_whole_entries_are_written) {
  static const char zone[] = "a zone whose name has thirty-seven by";
  static struct rn_listed_director list[RN_DIRECTOR_LIST_MAX + 1];
  size_t len;
  for (uint32_t i = 0; i <= RN_DIRECTOR_LIST_MAX; i++)
    list[i] = (struct rn_listed_director){ .addr.family = 4, .zone = { zone, 0 } };
  assert_int_equal(rn_director_list_put(out, &len, list, RN_DIRECTOR_LIST_MAX + 1, NULL), 64);
  for (uint32_t i = 0; i <= RN_DIRECTOR_LIST_MAX; i++)
    list[i].zone.len = 37;
  assert_int_equal(rn_director_list_put(out, &len, list, RN_DIRECTOR_LIST_MAX, NULL),
                   1992 / (19 + 37));
  assert_int_equal(len, 8 + 35 * (19 + 37));
  assert_int_equal(rn_director_list_get(out, len, &got), RN_OK);
  assert_int_equal(got.count, 35);
  const struct rn_director_facts long_name = { .cluster = { zone, 37 } };
  assert_int_equal(rn_director_list_put(out, &len, list, RN_DIRECTOR_LIST_MAX, &long_name), 34);
  assert_int_equal(rn_director_list_get(out, len, &got), RN_OK);
  assert_true(got.count == 34 && got.facts.cluster.len == 37);
}

static enum rn_vet_verdict vet_name(const char *name) {
  const struct rn_director_facts named = { .cluster = { name, strlen(name) } };
  struct rn_wire_response r = { .result = out };
  rn_director_list_put(out, &r.result_bytes, NULL, 0, &named);
  return rn_director_list_vet("shop", NULL, &r, &(struct rn_bin_str){ 0 });
}

static enum rn_vet_verdict vet_error(const char *text) {
  const struct rn_wire_response r = { .error = text, .error_bytes = strlen(text) };
  return rn_director_list_vet("shop", NULL, &r, &(struct rn_bin_str){ 0 });
}

TEST(only_another_name_makes_a_worker_foreign) {
  assert_int_equal(vet_name("shop"), RN_VET_PASSES);
  assert_int_equal(vet_name(""), RN_VET_PASSES);
  assert_int_equal(vet_name("sho"), RN_VET_FOREIGN);
  assert_int_equal(vet_error("Unknown method: " RN_DIRECTOR_LIST_METHOD), RN_VET_PASSES);
  assert_int_equal(vet_error(RN_WIRE_DRAINING), RN_VET_PASSES);
  assert_int_equal(vet_error(RN_WIRE_OVERLOADED), RN_VET_LATER);
}
