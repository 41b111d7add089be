/* tests/unit/control/test_pcapng.c: each block, byte by byte. The expected bytes follow the
 * figures of draft-ietf-opsawg-pcapng, section 4, for a little-endian machine. */
#include "rn_test.h"

#include "control/shared/pcapng.h"

static uint8_t out[256];

/* Leaves other bytes in the buffer, which padding must not let through. */
static int setup(void **state) {
  (void)state;
  memset(out, 0xee, sizeof(out));
  return 0;
}

static void assert_block(size_t len, size_t passed_bytes, const char *hex) {
  uint8_t wanted[sizeof(out)];
  assert_int_equal(len, rn_test_unhex(hex, wanted, sizeof(wanted)));
  assert_memory_equal(out, wanted, len);
  assert_true(len <= passed_bytes + RN_PCAPNG_EXTRA_BYTES);
  assert_int_equal(out[len], 0xee);
}

static void section_names_the_program(void **state) {
  (void)state;
  assert_block(rn_pcapng_section(out, "abc"), 3,
               "0a0d0d0a280000004d3c2b1a01000000ffffffffffffffff"
               "04000300616263000000000028000000");
}

static void interface_has_nanoseconds(void **state) {
  (void)state;
  assert_block(rn_pcapng_interface(out, "a", 256), 1,
               "01000000280000000100000000010000"
               "020001006100000009000100090000000000000028000000");
}

static void frame_has_time_lengths_and_direction(void **state) {
  (void)state;
  struct rn_pcapng_frame f = { .interface_idx = 3,
                               .sent = true,
                               .wall_ns = 0x0102030405060708,
                               .data = (const uint8_t *)"abcdefgh",
                               .len = 5,
                               .frame_bytes = 1514 };
  assert_block(rn_pcapng_frame(out, &f), 5,
               "060000003400000003000000040302010807060505000000ea050000"
               "616263646500000002000400020000000000000034000000");
  f.sent = false;
  rn_pcapng_frame(out, &f);
  assert_int_equal(out[40], 1);
}

static void secrets_are_a_tls_key_log(void **state) {
  (void)state;
  assert_block(rn_pcapng_secrets(out, "a\n", 2), 2,
               "0a0000001c0000004b534c5402000000610a0000000000001c000000");
}

static void statistics_count_lost_frames(void **state) {
  (void)state;
  const struct rn_pcapng_statistics s = {
    .interface_idx = 1, .start_wall_ns = 2, .end_wall_ns = 3, .written = 4, .lost = 5
  };
  assert_block(rn_pcapng_statistics(out, &s), 0,
               "0500000058000000010000000000000003000000"
               "020008000000000002000000030008000000000003000000"
               "040008000900000000000000050008000500000000000000"
               "0800080004000000000000000000000058000000");
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup(section_names_the_program, setup),
    cmocka_unit_test_setup(interface_has_nanoseconds, setup),
    cmocka_unit_test_setup(frame_has_time_lengths_and_direction, setup),
    cmocka_unit_test_setup(secrets_are_a_tls_key_log, setup),
    cmocka_unit_test_setup(statistics_count_lost_frames, setup),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
