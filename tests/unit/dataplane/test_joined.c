/* tests/unit/dataplane/test_joined.c: which frames may be joined, and their headers. */
#include "dataplane/net/joined.h"
#include "dataplane/net/sum.h"
#include "frames.h"
#include "rn_test.h"

static void knows_plain_udp_only(void **state) {
  (void)state;
  uint8_t f[FRAMES_MAX];
  uint32_t len = frames_udp4(f);
  assert_int_equal(rn_joined_hdr_bytes(f, len), 42);
  assert_int_equal(rn_joined_hdr_bytes(f, 41), 0);
  f[14] = 0x46; /* an option */
  assert_int_equal(rn_joined_hdr_bytes(f, len), 0);
  f[14] = 0x45;
  f[20] = 0x20; /* more fragments */
  assert_int_equal(rn_joined_hdr_bytes(f, len), 0);
  f[20] = 0x40;
  f[23] = 6; /* TCP */
  assert_int_equal(rn_joined_hdr_bytes(f, len), 0);
  len = frames_udp6(f);
  assert_int_equal(rn_joined_hdr_bytes(f, len), 62);
  assert_int_equal(rn_joined_hdr_bytes(f, 61), 0);
  f[20] = 0; /* hop-by-hop options */
  assert_int_equal(rn_joined_hdr_bytes(f, len), 0);
  f[12] = 0x81; /* a VLAN tag */
  assert_int_equal(rn_joined_hdr_bytes(f, len), 0);
}

/* Every byte of the headers, except for lengths and checksums, says where or how a datagram
 * goes. */
static void joins_only_datagrams_of_one_path(void **state) {
  (void)state;
  uint8_t a[FRAMES_MAX], b[FRAMES_MAX];
  for (int v = 4; v <= 6; v += 2) {
    const uint32_t len = v == 4 ? frames_udp4(a) : frames_udp6(a);
    const size_t hdr = rn_joined_hdr_bytes(a, len);
    memcpy(b, a, len);
    for (size_t i = 0; i < hdr; i++) {
      const bool may_differ =
          i >= hdr - 4 || (v == 4 ? i == 16 || i == 17 || i == 24 || i == 25 : i == 18 || i == 19);
      b[i] ^= 1;
      assert_int_equal(rn_joined_same(a, b, hdr), may_differ);
      b[i] ^= 1;
    }
  }
}

/* The kernel or the card completes our partial checksum. The result must be correct. */
static void writes_headers_for_a_payload(void **state) {
  (void)state;
  uint8_t f[FRAMES_MAX];
  for (int v = 4; v <= 6; v += 2) {
    const uint32_t len = v == 4 ? frames_udp4(f) : frames_udp6(f);
    const size_t hdr = rn_joined_hdr_bytes(f, len), payload = 1000;
    memset(f + hdr, 0xa5, payload);
    rn_joined_set_len(f, hdr, payload);
    assert_int_equal(rn_get16(f + hdr - 4), 8 + payload);
    const uint16_t sum = rn_net_sum_fold(rn_net_sum(f + hdr - 8, 8 + payload, 0));
    memcpy(f + hdr - 2, &sum, sizeof(sum));
    assert_true(frames_sums_ok(f)); /* also checks the length in the IP header */
  }
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(knows_plain_udp_only),
    cmocka_unit_test(joins_only_datagrams_of_one_path),
    cmocka_unit_test(writes_headers_for_a_payload),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
