/* The MTU changes around a director, which is a server to its client and a client of its worker. */
#include "rn_cases.h"

#include "../rpc/forward_world.h"

#define PAYLOAD(mtu) ((mtu) - 48u)

static uint8_t body[100000];

static bool is_done(void *arg) { return ((const struct outcome *)arg)->done == 1; }

/* Makes a large call. Returns the mean length of the datagrams that p has sent for it. */
static uint64_t mean_datagram(const struct peer *p) {
  const struct rn_quic_stats before = *rn_quic_stats(p->q);
  struct outcome o = { 0 };
  call(&o, "binary_echo", body, sizeof(body));
  assert_true(net_run(world->net, net_now(world->net) + 2000 * MS, is_done, &o));
  assert_string_equal(o.text, "");
  assert_int_equal(o.len, sizeof(body));
  assert_memory_equal(o.data, body, sizeof(body));
  forget(&o);
  const struct rn_quic_stats *after = rn_quic_stats(p->q);
  return (after->tx_bytes - before.tx_bytes) / (after->tx_datagrams - before.tx_datagrams);
}

static void set_path(uint32_t mtu, bool icmp) {
  struct net_host *hosts[] = { world->client.host, world->dir.host, world->workers[0].host };
  for (size_t i = 0; i < 3; i++) {
    hosts[i]->link.most_bytes = PAYLOAD(mtu);
    hosts[i]->link.icmp = icmp;
  }
}

static void falls_and_rises(bool icmp) {
  for (size_t i = 0; i < sizeof(body); i++)
    body[i] = (uint8_t)(i % 251);
  world_prepare_with(1);
  struct peer *peers[] = { &world->client.base, &world->dir.base, &world->workers[0].base };
  for (size_t i = 0; i < 3; i++) {
    peers[i]->params.config.pmtud = true;
    peers[i]->params.config.max_udp_payload = PAYLOAD(9000);
  }
  world_start();
  static const uint32_t mtus[] = { 9000, 1500, 1280, 9000 };
  for (size_t step = 0; step < 4; step++) {
    set_path(mtus[step], icmp);
    for (size_t i = 0; i < 3; i++) {
      mean_datagram(peers[i]);
      run_ms(step < 3 ? 1000 : 3000);
    }
    for (size_t i = 0; i < 3; i++) /* acknowledgements lower the mean */
      assert_in_range(mean_datagram(peers[i]), mtus[step] / 3, PAYLOAD(mtus[step]));
  }
  assert_int_equal(rn_quic_stats(world->dir.base.q)->mtu_lowered, 4); /* twice on each side */
  assert_int_equal(world->dir.asked, 0);                              /* no call was repeated */
}

TEST_WITH(forwarded_calls_follow_the_mtu_without_icmp, NULL, teardown) { falls_and_rises(false); }

TEST_WITH(forwarded_calls_follow_the_mtu_with_icmp, NULL, teardown) { falls_and_rises(true); }
