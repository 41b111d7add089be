/* tests/unit/topo/test_prefix_rate.c */
#include "rn_test.h"
#include "topo/prefix_rate.h"

#define SECOND RN_PREFIX_RATE_SECOND

static struct rn_prefix_rate rate;

static int setup(void **state) {
  (void)state;
  memset(&rate, 0, sizeof(rate));
  rate.key[0] = 1;
  rn_prefix_rate_set(&rate, 10);
  return 0;
}

/* How many of 10,000 datagrams at one moment pass. */
static uint32_t passing(uint8_t family, const uint8_t *ip, uint64_t now_ns) {
  uint32_t count = 0;
  for (uint32_t i = 0; i < 10000; i++)
    count += rn_prefix_rate_passes(&rate, family, rn_ip_number(family, ip), now_ns);
  return count;
}

static void a_flood_gets_its_rate_and_the_spare_budget(void **state) {
  const uint32_t own = 10 * RN_PREFIX_RATE_DATAGRAMS, all = own + RN_PREFIX_RATE_SPARE_PER_S;
  (void)state;
  assert_int_equal(passing(4, (uint8_t[]){ 192, 0, 2, 1 }, SECOND), all);
  assert_int_equal(passing(4, (uint8_t[]){ 192, 0, 2, 200 }, SECOND), 0);
  assert_int_equal(passing(4, (uint8_t[]){ 192, 0, 3, 1 }, SECOND), own);
  assert_int_equal(passing(4, (uint8_t[]){ 192, 0, 2, 1 }, SECOND + SECOND / 10), all / 10);
  assert_int_equal(passing(4, (uint8_t[]){ 192, 0, 2, 1 }, 100 * SECOND), all);
}

static void an_ipv6_network_has_56_bits(void **state) {
  (void)state;
  (void)passing(6, (uint8_t[16]){ 0x20, 1 }, SECOND);
  assert_int_equal(passing(6, (uint8_t[16]){ 0x20, 1, [7] = 0xff, [15] = 1 }, SECOND), 0);
  assert_int_equal(passing(6, (uint8_t[16]){ 0x20, 1, [6] = 1 }, SECOND), 50);
}

/* 256 networks fill 3 % of each row, so 0.1 % of the others have both cells full. */
static void few_networks_suffer_from_the_floods_of_others(void **state) {
  uint32_t locked_out = 0;
  (void)state;
  for (uint32_t n = 0; n < 256; n++)
    (void)passing(4, (uint8_t[]){ 10, 0, (uint8_t)n, 1 }, SECOND);
  for (uint32_t n = 0; n < 10000; n++) {
    const uint8_t ip[4] = { 11, (uint8_t)(n >> 8), (uint8_t)n, 1 };
    locked_out += !rn_prefix_rate_passes(&rate, 4, rn_ip_number(4, ip), SECOND);
  }
  assert_in_range(locked_out, 0, 30);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup(a_flood_gets_its_rate_and_the_spare_budget, setup),
    cmocka_unit_test_setup(an_ipv6_network_has_56_bits, setup),
    cmocka_unit_test_setup(few_networks_suffer_from_the_floods_of_others, setup),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
