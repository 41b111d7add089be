/* A client whose datagrams a balancer moves to another node with the same keys. */
#include "rn_cases.h"

#include "endpoint_world.h"

#define FIRST  7u
#define SECOND 8u

static bool is_reset(void *arg) {
  const struct world *w = arg;
  return w->client.closed == 1 && w->client.why.kind == RN_QUIC_CLOSE_RESET;
}

static uint64_t name(struct rn_cid_config *cid, uint16_t number, bool clear) {
  cid->server_id = clear ? 1 : number;
  cid->clear_id = clear ? UINT64_C(0xf00000000000) + number : 0;
  return clear ? cid->clear_id : number;
}

/* The second node is told for for_ms that node `gone` is gone. True if the client is reset. */
static bool moves(bool clear, uint16_t gone, uint64_t for_ms) {
  struct world w;
  struct rn_cid_config unused;
  world_prepare(&w, PKI_P256);
  name(&w.server.params.cid, FIRST, clear);
  world_start(&w);
  connect_world(&w);
  call(&w, "hello", 5);
  run_ms(&w, 200, NULL);
  assert_int_equal(w.client.bytes, 5);

  const struct rn_cid_config cid = w.server.params.cid;
  peer_stop(&w.server);
  peer_prepare(&w.server, w.pki, 99);
  w.server.params.cid = cid;
  name(&w.server.params.cid, SECOND, clear);
  peer_start(&w.server, NULL, NULL);
  w.server_host->q = w.server.q;
  const uint64_t servers[] = { 99, name(&unused, gone, clear) };
  rn_quic_servers_gone(w.server.q, servers, 2, net_now(w.net) + for_ms * 1000000);
  run_ms(&w, 100, NULL);
  call(&w, "anyone there?", 13);
  const bool reset = run_ms(&w, 5000, is_reset);
  assert_true(rn_quic_stats(w.server.q)->foreign > 0);
  assert_int_equal(rn_quic_stats(w.server.q)->reset_for_gone > 0, reset);
  world_end(&w);
  return reset;
}

TEST(the_client_of_a_node_that_is_gone_is_reset) {
  assert_true(moves(false, FIRST, 1000));
  assert_true(moves(true, FIRST, 1000));
}

TEST(the_client_of_another_node_is_left_alone) {
  assert_false(moves(false, 9, 1000));
  assert_false(moves(true, 9, 1000));
}

TEST(a_list_that_is_not_repeated_ends) { assert_false(moves(false, FIRST, 50)); }
