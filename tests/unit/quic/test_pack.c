/* Idle connections are packed: they take little memory, and neither the peer nor the application
 * notices. */
#include "rn_test.h"

#include "endpoint_world.h"
#include "quic/inspect.h"
#include "quic/quic_priv.h"
#include "util/refuse.h"

#define PACK_MS 1000

static void begin_idle(struct world *w, uint64_t keep_alive_ns, uint64_t idle_timeout_ns) {
  for (int i = 0; i < 2; i++) {
    struct rn_quic_config *cfg = &(i == 0 ? &w->client : &w->server)->params.config;
    cfg->pack_after_ns = PACK_MS * MS;
    cfg->idle_timeout_ns = idle_timeout_ns;
  }
  w->client.params.config.keep_alive_ns = keep_alive_ns;
  world_start(w);
  connect_world(w);
}

static uint64_t packed(const struct peer *p) { return rn_quic_stats(p->q)->packed; }

static void must_be_packed(struct world *w) {
  run_ms(w, 3 * PACK_MS, NULL);
  assert_int_equal(packed(&w->client), 1);
  assert_int_equal(packed(&w->server), 1);
  assert_int_equal(rn_quic_stats(w->server.q)->not_packed, 0);
  assert_int_equal(rn_quic_stats(w->client.q)->not_packed, 0);
}

static void call_and_wait(struct world *w) {
  const uint64_t before = w->client.bytes;
  call(w, "call", 4);
  run_ms(w, 400, NULL);
  assert_int_equal(w->client.bytes, before + 4);
}

static void calls_work_after_each_pause(void **state) {
  struct world *w = *state;
  static uint8_t body[100000];
  begin_idle(w, 0, 30000 * MS);
  for (int round = 0; round < 5; round++) {
    must_be_packed(w);
    call_and_wait(w);
    assert_int_equal(packed(&w->client) + packed(&w->server), 0);
    must_be_packed(w);
    const uint64_t before = w->client.bytes;
    call(w, body, sizeof(body)); /* with streams of ngtcp2, and many packets */
    run_ms(w, 900, NULL);
    assert_int_equal(w->client.bytes, before + sizeof(body));
  }
  assert_int_equal(w->client.closed + w->server.closed, 0);
}

static void an_endpoint_may_pack_only_when_its_heap_is_short(void **state) {
  struct world *w = *state;
  w->server.params.config.packs_if_short = true;
  begin_idle(w, 0, 30000 * MS);
  run_ms(w, 3 * PACK_MS, NULL);
  assert_int_equal(packed(&w->server), 0);
  struct rn_quic *q = w->server.q;
  const uint64_t half = q->lim.heap_bytes / 2;
  rn_share_add(q->heap_share, 1, half);
  const struct rn_quic_sink none = { 0 }; /* an idle connection sends nothing */
  rn_quic_tx(q, rn_quic_now(q), &none);
  rn_share_give(q->heap_share, 1, half);
  assert_int_equal(packed(&w->server), 1);
}

static void it_takes_one_small_block(void **state) {
  struct world *w = *state;
  begin_idle(w, 0, 30000 * MS);
  call_and_wait(w);
  must_be_packed(w);
  assert_in_range(rn_heap_in_use(w->server.q->heap), 1, 3072); /* or less, by the addresses */
}

static void keys_and_paths_change_after_a_pause(void **state) {
  struct world *w = *state;
  begin_idle(w, 0, 30000 * MS);
  for (int round = 0; round < 3; round++) {
    must_be_packed(w);
    assert_int_equal(rn_quic_conn_update_keys(w->client.conn, net_now(w->net)), RN_OK);
    call_and_wait(w);
    must_be_packed(w);
    net_rebind(w->net, w->client_host, false);
    call_and_wait(w);
  }
  assert_int_equal(rn_quic_stats(w->server.q)->path_migrations, 3);
}

static void the_idle_timeout_ends_both_ends(void **state) {
  struct world *w = *state;
  begin_idle(w, 0, 10000 * MS);
  must_be_packed(w);
  run_ms(w, 5000, NULL);
  assert_int_equal(w->client.closed + w->server.closed, 0);
  assert_true(run_ms(w, 5000, both_closed));
  assert_int_equal(w->client.why.kind, RN_QUIC_CLOSE_IDLE);
  assert_int_equal(w->server.why.kind, RN_QUIC_CLOSE_IDLE);
  assert_int_equal(rn_quic_check(w->server.q), RN_OK);
}

static void keep_alive_goes_on(void **state) {
  struct world *w = *state;
  begin_idle(w, 4000 * MS, 10000 * MS);
  run_ms(w, 60000, NULL);
  assert_int_equal(w->client.closed + w->server.closed, 0);
  /* The connection is unpacked once for each PING, not more often. */
  assert_in_range(rn_quic_stats(w->server.q)->unpacked, 10, 16);
  assert_in_range(rn_quic_stats(w->client.q)->unpacked, 10, 32);
  /* Keep-alive can be switched off while the connection is packed. */
  must_be_packed(w);
  rn_quic_conn_keep_alive(w->client.conn, 0);
  assert_true(run_ms(w, 15000, both_closed));
}

static void a_keep_alive_wakes_it_only_briefly(void **state) {
  struct world *w = *state;
  begin_idle(w, 4000 * MS, 10000 * MS);
  must_be_packed(w);
  uint64_t percent = 0;
  for (int i = 0; i < 100; i++) {
    run_ms(w, 130, NULL);
    percent += packed(&w->server);
  }
  assert_in_range(percent, 90, 99); /* PACK_MS after each PING would leave 75 */
}

static void packets_every_moment_keep_it_unpacked(void **state) {
  struct world *w = *state;
  begin_idle(w, 0, 30000 * MS);
  for (int i = 0; i < 20; i++) {
    call_and_wait(w);
    run_ms(w, 500, NULL);
  }
  assert_int_equal(rn_quic_stats(w->server.q)->unpacked, 0);
}

/* As a director's connection to a worker. */
static void a_busy_connection_gives_back_the_memory_of_a_burst(void **state) {
  struct world *w = *state;
  w->client.params.config.pack_after_ns = w->server.params.config.pack_after_ns = PACK_MS * MS;
  w->client.params.config.keep_alive_ns = PACK_MS * MS / 4;
  w->server.params.config.max_streams_bidi = 4000;
  world_start(w);
  w->client.q->brief_off = true;
  connect_world(w);
  for (int round = 0; round < 2; round++) {
    for (int i = 0; i < 3000; i++)
      call(w, "call", 4);
    assert_true(rn_heap_in_use(w->client.q->heap) > 512u << 10);
    run_ms(w, 3 * PACK_MS, NULL);
    assert_int_equal(w->client.bytes, (round + 1) * 3000 * 4);
    assert_int_equal(packed(&w->client), 0);
    assert_in_range(rn_heap_in_use(w->client.q->heap), 1, 200u << 10);
  }
}

static void it_can_be_described_and_closed(void **state) {
  struct world *w = *state;
  struct rn_quic_conn_info before, after;
  bool found;
  begin_idle(w, 0, 30000 * MS);
  call_and_wait(w);
  const uint64_t left = rn_quic_conn_streams_left(w->client.conn);
  rn_quic_conns_next(w->server.q, 0, &found, &before);
  must_be_packed(w);
  rn_quic_conns_next(w->server.q, 0, &found, &after);
  assert_true(found);
  assert_int_equal(after.rtt_ns, before.rtt_ns);
  assert_int_equal(after.rx_packets, before.rx_packets);
  assert_int_equal(after.phase, RN_QUIC_PHASE_READY);
  assert_int_equal(rn_quic_conn_streams_left(w->client.conn), left);
  assert_int_equal(packed(&w->client) + packed(&w->server), 2);
  rn_quic_conn_close(w->server.conn, 7);
  assert_true(run_ms(w, 100, both_closed));
  assert_int_equal(w->client.why.kind, RN_QUIC_CLOSE_PEER);
  assert_int_equal(w->client.why.code, 7);
}

static void connection_ids_carry_no_old_bytes_that_could_look_like_pointers(void **state) {
  struct world *w = *state;
  ngtcp2_cid ids[2];
  memset(ids, 0x7f, sizeof(ids));
  conn_new_cid(w->server.q, 0, 1, &ids[0]);
  ngtcp2_cid_init(&ids[1], ids[0].data, ids[0].datalen);
  for (size_t at = offsetof(ngtcp2_cid, data) + RN_CID_BYTES; at < sizeof(ids[0]); at++)
    assert_int_equal(((const uint8_t *)&ids[0])[at] | ((const uint8_t *)&ids[1])[at], 0);
}

static void all_can_be_closed(void **state) {
  struct world *w = *state;
  begin_idle(w, 0, 30000 * MS);
  must_be_packed(w);
  rn_quic_close_all(w->server.q, net_now(w->net), 3);
  assert_true(run_ms(w, 100, both_closed));
  assert_int_equal(w->client.why.code, 3);
}

static void without_memory_the_peer_has_to_repeat(void **state) {
  if (!RN_REFUSALS_BUILT)
    skip();
  struct world *w = *state;
  begin_idle(w, 0, 30000 * MS);
  must_be_packed(w);
  rn_quic_fail_every(w->server.q, RN_QUIC_POOL_HEAP, 7);
  call(w, "call", 4);
  run_ms(w, 300, NULL);
  assert_int_equal(w->client.bytes, 0);
  assert_true(rn_quic_stats(w->server.q)->drop_packed > 0);
  assert_int_equal(rn_quic_check(w->server.q), RN_OK);
  rn_quic_fail_every(w->server.q, RN_QUIC_POOL_HEAP, 0);
  run_ms(w, 3000, NULL);
  assert_int_equal(w->client.bytes, 4);
  assert_int_equal(w->client.closed + w->server.closed, 0);
}

/* Each of them makes a series of calls, and the heap holds only half of them unpacked. */
static void a_crowd_that_wakes_at_once_loses_no_connection(void **state) {
  enum { CROWD = 230, ROUNDS = 20 };
  static struct rn_quic_conn *conns[CROWD];
  struct world *w = *state;
  w->client.params.limits.conns = w->server.params.limits.conns = 250;
  w->client.params.limits.heap_bytes = 64U << 20;
  w->server.params.limits.heap_bytes = (size_t)(1152 + 12 * 250) << 10;
  w->server.params.config.packs_if_short = true;
  begin_idle(w, 0, 300000 * MS);
  for (uint32_t i = 0; i < CROWD; i++) {
    assert_int_equal(
        rn_quic_connect(w->client.q, net_now(w->net), &w->path, "localhost", &conns[i]), RN_OK);
    run_ms(w, 50, NULL);
  }
  run_ms(w, 3000, NULL);
  assert_int_equal(w->server.ready, 1 + CROWD);
  for (uint64_t round = 1; round <= ROUNDS; round++) {
    for (uint32_t i = 0; i < CROWD; i++) {
      w->client.conn = conns[i];
      call(w, "call", 4);
    }
    run_ms(w, 20, NULL);
    assert_int_equal(w->client.closed + w->server.closed, 0);
  }
  run_ms(w, 30000, NULL);
  assert_true(rn_quic_stats(w->server.q)->drop_packed > 0);
  assert_int_equal(w->client.closed + w->server.closed, 0);
  assert_int_equal(w->client.bytes, 4 * CROWD * ROUNDS);
}

static void room_to_grow_is_not_made_by_ending_another_connection(void **state) {
  struct world *w = *state;
  begin_idle(w, 0, 30000 * MS);
  must_be_packed(w);
  struct rn_quic *q = w->server.q;
  struct rn_share *s = q->heap_share;
  s->free = s->small = 1;
  s->open = s->total / 8;
  q->woken = UINT32_MAX;
  q->woken_s = rn_quic_now(q) / (1000 * MS);
  call(w, "call", 4);
  run_ms(w, 100, NULL);
  assert_true(rn_quic_stats(q)->drop_packed > 0);
  assert_int_equal(s->refused, 0);
  s->open = s->total;
  run_ms(w, 3000, NULL);
  assert_int_equal(w->client.bytes, 4);
}

/* A peer chooses its connection IDs, so an ID may look like one of our pointers. If packing changed
 * such an ID, the peer would learn that memory address. */
static void an_address_in_a_peers_number_is_noticed(void **state) {
  struct world *w = *state;
  begin_idle(w, 0, 30000 * MS);
  run_ms(w, 400, NULL); /* until nothing is on its way */
  ngtcp2_cid was;
  ngtcp2_conn *ng = conn_ng(w->server.conn);
  ngtcp2_cid *cid = (ngtcp2_cid *)(uintptr_t)ngtcp2_conn_get_dcid(ng);
  was = *cid;
  memcpy(cid->data + 8, &ng, sizeof(ng));
  run_ms(w, 3 * PACK_MS, NULL);
  assert_int_equal(packed(&w->server), 0);
  assert_true(rn_quic_stats(w->server.q)->not_packed > 0);
  *cid = was;
  run_ms(w, 3 * PACK_MS, NULL);
  assert_int_equal(packed(&w->server), 1);
  call_and_wait(w);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    PREPARED(calls_work_after_each_pause),
    PREPARED(an_endpoint_may_pack_only_when_its_heap_is_short),
    PREPARED(it_takes_one_small_block),
    PREPARED(keys_and_paths_change_after_a_pause),
    PREPARED(the_idle_timeout_ends_both_ends),
    PREPARED(keep_alive_goes_on),
    PREPARED(a_keep_alive_wakes_it_only_briefly),
    PREPARED(packets_every_moment_keep_it_unpacked),
    PREPARED(a_busy_connection_gives_back_the_memory_of_a_burst),
    PREPARED(it_can_be_described_and_closed),
    CONNECTED(connection_ids_carry_no_old_bytes_that_could_look_like_pointers),
    PREPARED(all_can_be_closed),
    PREPARED(a_crowd_that_wakes_at_once_loses_no_connection),
    PREPARED(room_to_grow_is_not_made_by_ending_another_connection),
    PREPARED(without_memory_the_peer_has_to_repeat),
    PREPARED(an_address_in_a_peers_number_is_noticed),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
