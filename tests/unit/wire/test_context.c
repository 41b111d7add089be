/* The blocks of rpcnet/1. */
#include "rn_test.h"

#include "util/err.h"
#include "wire/context.h"
#include "wire/rpc.h"

#define BYTES(...) (const uint8_t[]){ __VA_ARGS__ }, sizeof((const uint8_t[]){ __VA_ARGS__ })

static const char traceparent[] = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

static int context_of(const uint8_t *buf, size_t len, struct rn_context *x) {
  size_t bytes = 0;
  const int err = rn_context_get(buf, len, x, &bytes);
  assert_true(err != RN_OK || bytes == len);
  return err;
}

static void a_length_above_the_limit_is_refused_with_its_first_bytes(void **state) {
  (void)state;
  size_t bytes = 0;
  assert_int_equal(rn_block_bytes(BYTES(0x60, 0x00), &bytes), RN_OK);
  assert_int_equal(bytes, RN_BLOCK_BYTES_MAX);
  assert_int_equal(rn_block_bytes(BYTES(0x60), &bytes), RN_ERR_SHORT);
  assert_int_equal(rn_block_bytes(BYTES(0x60, 0x01), &bytes), RN_ERR_TOOBIG);
  for (uint32_t first = 0x61; first <= 0xff; first++)
    assert_int_equal(rn_block_bytes(BYTES((uint8_t)first), &bytes), RN_ERR_TOOBIG);
}

static void a_director_passes_on_odd_types_only(void **state) {
  (void)state;
  struct rn_context x;
  uint8_t out[64];
  assert_int_equal(context_of(BYTES(11, 0x20, 1, 'e', 0x41, 0x01, 1, 'o', 5, 2, 1, 'k'), &x),
                   RN_OK);
  assert_int_equal(x.has, RN_HAS_OTHERS | RN_HAS(METADATA));
  assert_int_equal(rn_context_put(&x, out, sizeof(out)), 9);
  assert_memory_equal(out, "\x08\x41\x01\x01o\x05\x02\x01k", 9);
}

static void a_caller_that_was_dropped_is_not_written_again(void **state) {
  (void)state;
  struct rn_context x;
  uint8_t out[64];
  assert_int_equal(context_of(BYTES(16, 4, 6, 1, 2, 3, 4, 0, 0, 6, 2, 'x', 0, 5, 2, 1, 'k'), &x),
                   RN_OK);
  x.has &= ~RN_HAS_CALLER;
  assert_int_equal(rn_context_put(&x, out, sizeof(out)), 5);
}

static void a_trace_that_is_not_valid_is_left_out_with_its_state(void **state) {
  (void)state;
  struct rn_context x;
  const uint8_t zeros[] = { 30, 3, 1, 'a', 1, 25, [30] = 1 };
  assert_int_equal(context_of(zeros, sizeof(zeros), &x), RN_OK);
  assert_int_equal(x.has, 0);
  const uint8_t newline[] = { 30, 3, 1, '\n', 1, 25, 1, [29] = 1, 1 };
  assert_int_equal(context_of(newline, sizeof(newline), &x), RN_OK);
  assert_int_equal(x.has, RN_HAS(TRACE));
}

static void the_longest_context_of_the_libraries_fits_behind_a_director(void **state) {
  (void)state;
  static uint8_t fields[RPCNET_METADATA_BYTES], out[RN_BLOCK_BYTES_MAX], filler[8192];
  size_t len = 0;
  assert_int_equal(rn_metadata_add(fields, sizeof(fields), &len, "k", filler, sizeof(fields) - 5),
                   RN_OK);
  assert_int_equal(rn_metadata_add(fields, sizeof(fields), &len, "k", "", 0), RN_ERR_TOOBIG);
  struct rn_context x = { .has = UINT32_MAX,
                          .time_left_ns = UINT64_MAX,
                          .caller_addr.family = 6,
                          .trace_state = (const char *)filler,
                          .trace_state_bytes = RPCNET_TRACE_STATE_BYTES,
                          .hash_key = filler,
                          .hash_key_bytes = RN_HASH_KEY_MAX,
                          .caller_names = (const char *)filler,
                          .caller_names_bytes = 328,
                          .fields = { fields, len } };
  const size_t bytes = rn_context_put(&x, out, rn_context_room(&x));
  assert_in_range(bytes, 8000, RN_BLOCK_BYTES_MAX);
  assert_int_equal(rn_context_put(&x, out, bytes), bytes);
  assert_int_equal(rn_context_put(&x, out, bytes - 1), 0);
  x.hash_key_bytes += 200;
  assert_int_equal(rn_context_put(&x, out, sizeof(out)), 0);
}

static void keys_are_checked_and_entries_keep_their_order(void **state) {
  (void)state;
  uint8_t fields[64];
  _Alignas(16) uint8_t mem[256];
  size_t len = 0, count = 0;
  const char *const bad[] = { "", "Key", "a b", "line\n", "abcd\xc3\xa4", NULL };
  for (size_t i = 0; i < 6; i++)
    assert_int_equal(rn_metadata_add(fields, sizeof(fields), &len, bad[i], "", 0), RN_ERR_INVAL);
  assert_int_equal(rn_metadata_add(fields, sizeof(fields), &len, "az09-_.", "a\0b", 3), RN_OK);
  assert_int_equal(rn_metadata_add(fields, sizeof(fields), &len, "k", NULL, 0), RN_OK);
  const struct rn_fields all = { fields, len };
  assert_true(rn_metadata_list_bytes(all, &count) <= sizeof(mem));
  const struct rpcnet_metadata *list = rn_metadata_list(all, count, mem);
  assert_int_equal(count, 2);
  assert_string_equal(list[0].key, "az09-_.");
  assert_memory_equal(list[0].value, "a\0b", 4);
  assert_string_equal(list[1].value, "");
}

static void traceparents_are_read_as_w3c_says(void **state) {
  (void)state;
  struct rpcnet_trace t;
  char text[RPCNET_TRACE_TEXT_BYTES];
  assert_true(rpcnet_trace_parse(traceparent, &t));
  assert_string_equal(rpcnet_trace_format(&t, text), traceparent);
  assert_true(rpcnet_trace_parse("cc-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-x", &t));
  const char *const bad[] = { "",
                              "00-4bf9",
                              "ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
                              "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-x",
                              "00-4BF92F3577B34DA6A3CE929D0E0E4736-00f067aa0ba902b7-01",
                              "00-00000000000000000000000000000000-00f067aa0ba902b7-01",
                              "00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01" };
  for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
    assert_false(rpcnet_trace_parse(bad[i], &t));
}

static void texts_have_codes(void **state) {
  (void)state;
  const char *const pairs[][2] = {
    { RN_WIRE_DRAINING, "UNAVAILABLE" },
    { RN_WIRE_NO_WORKERS, "UNAVAILABLE" },
    { "Internal error: server overloaded", "UNAVAILABLE" },
    { "Internal error: request is larger than the server allows", "RESOURCE_EXHAUSTED" },
    { "Internal error: an answer to a streaming call", "INTERNAL" },
    { "Request timeout", "DEADLINE_EXCEEDED" },
    { "Stream error: NotFound", "UNKNOWN" },
    { "", "UNKNOWN" },
  };
  for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
    assert_string_equal(rpcnet_code_name((int)rn_code_of_text(pairs[i][0], strlen(pairs[i][0]))),
                        pairs[i][1]);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_length_above_the_limit_is_refused_with_its_first_bytes),
    cmocka_unit_test(a_director_passes_on_odd_types_only),
    cmocka_unit_test(a_caller_that_was_dropped_is_not_written_again),
    cmocka_unit_test(a_trace_that_is_not_valid_is_left_out_with_its_state),
    cmocka_unit_test(the_longest_context_of_the_libraries_fits_behind_a_director),
    cmocka_unit_test(keys_are_checked_and_entries_keep_their_order),
    cmocka_unit_test(traceparents_are_read_as_w3c_says),
    cmocka_unit_test(texts_have_codes),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
