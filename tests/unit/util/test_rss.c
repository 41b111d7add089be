/* tests/unit/util/test_rss.c: the hash against Microsoft's "Verifying the RSS Hash Calculation". */
#include "rn_test.h"

#include "util/err.h"
#include "util/rss.h"

static const uint8_t key[RN_RSS_KEY_MIN] = {
  0x6d, 0x5a, 0x56, 0xda, 0x25, 0x5b, 0x0e, 0xc2, 0x41, 0x67, 0x25, 0x3d, 0x43, 0xa3,
  0x8f, 0xb0, 0xd0, 0xca, 0x2b, 0xcb, 0xae, 0x7b, 0x30, 0xb4, 0x77, 0xcb, 0x2d, 0xa3,
  0x80, 0x30, 0xf2, 0x0c, 0x6a, 0x42, 0xb7, 0x3b, 0xbe, 0xac, 0x01, 0xfa,
};

static const struct {
  const char *local, *remote;
  uint32_t hash;
} vectors[] = {
  { "161.142.100.80:1766", "66.9.149.187:2794", 0x51ccc178 },
  { "65.69.140.83:4739", "199.92.111.2:14230", 0xc626b0ea },
  { "12.22.207.184:38024", "24.19.198.95:12898", 0x5c2b394a },
  { "[3ffe:2501:200:3::1]:1766", "[3ffe:2501:200:1fff::7]:2794", 0x40207d3d },
  { "[ff02::1]:4739", "[3ffe:501:8::260:97ff:fe40:efab]:14230", 0xdde51bbf },
};

static struct rn_path path_of(size_t i) {
  struct rn_path p;
  assert_int_equal(rn_addr_parse(vectors[i].local, &p.local), RN_OK);
  assert_int_equal(rn_addr_parse(vectors[i].remote, &p.remote), RN_OK);
  return p;
}

static void hashes_as_cards_do(void **state) {
  (void)state;
  for (size_t i = 0; i < sizeof(vectors) / sizeof(vectors[0]); i++) {
    const struct rn_path p = path_of(i);
    assert_int_equal(rn_rss_hash(key, &p), vectors[i].hash);
  }
}

static void the_table_says_the_queue(void **state) {
  (void)state;
  struct rn_rss rss = { .entries = 128 };
  memcpy(rss.key, key, sizeof(key));
  for (size_t i = 0; i < sizeof(vectors) / sizeof(vectors[0]); i++) {
    const struct rn_path p = path_of(i);
    rss.table[vectors[i].hash % 128] = (uint16_t)(i + 1);
    assert_int_equal(rn_rss_queue(&rss, &p), i + 1);
  }
}

static void a_covering_table_gives_each_queue_a_port_for_every_peer(void **state) {
  (void)state;
  struct rn_rss rss = { .entries = 128 };
  memcpy(rss.key, key, sizeof(key));
  for (uint16_t queues = 1; queues <= 32; queues++) {
    for (uint32_t peer = 0; peer < 50; peer++) {
      struct rn_path p = path_of(peer % 5);
      uint64_t reached = 0;
      assert_true(rn_rss_cover(&rss, queues, p.remote.family));
      p.remote.ip[3] = (uint8_t)peer;
      for (uint32_t i = 0; i < 63; i++) {
        p.local.port = (uint16_t)(8080 + peer + i);
        reached |= UINT64_C(1) << rn_rss_queue(&rss, &p);
      }
      assert_int_equal(reached, (UINT64_C(1) << queues) - 1);
    }
    uint32_t shares[32] = { 0 };
    for (uint32_t e = 0; e < rss.entries; e++)
      shares[rss.table[e]]++;
    for (uint32_t q = 0; q < queues; q++)
      assert_in_range(shares[q], rss.entries / queues, rss.entries / queues + 1);
  }
  memset(rss.key, 0, sizeof(rss.key));
  assert_false(rn_rss_cover(&rss, 2, 4));
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(hashes_as_cards_do),
    cmocka_unit_test(the_table_says_the_queue),
    cmocka_unit_test(a_covering_table_gives_each_queue_a_port_for_every_peer),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
