/* Calls that an lcore forwards, with workers chosen by cluster/balance: hedging, and the limit of a
 * route. A slow call gets a second try after a percentile of the route's call times. */
#include "dataplane/serve/proxy.h"

#include "../rpc/forward_world.h"

static struct rn_topo topo;
static struct rn_module_env env;
static struct rn_director *director;
static struct rn_proxy *forwarding;
static void *memory[3];
static size_t bytes[3];
static uint32_t most = 64; /* the route's max_in_flight; there are 16 connections */
static enum rn_strategy strategy;

static void *part(uint32_t i, size_t n) {
  bytes[i] = n;
  return memory[i] = region_new(n);
}

static int source(void *ctx, const struct rn_addr *peer, uint32_t nth, bool urgent,
                  struct rn_addr *out) {
  (void)ctx, (void)peer, (void)nth, (void)urgent;
  *out = world->dir.host->addr;
  return RN_OK;
}

static void fill(void *ctx, uint8_t *out, size_t n) {
  (void)ctx;
  memset(out, 0x5a, n);
}

static void workers_are_known(void) {
  static _Alignas(64) uint8_t mem[65536];
  struct rn_bal_spec specs[DIRECTOR_WORKERS];
  const struct rn_worker_set *pool;
  for (uint32_t i = 0; i < world->worker_count; i++)
    specs[i] = (struct rn_bal_spec){ .worker = { .key = i + 1,
                                                 .addr = world->dir.workers[i].addr,
                                                 .weight = 1,
                                                 .slot = (uint16_t)i } };
  assert_int_equal(rn_worker_set_form(mem, sizeof(mem), 1, 0, specs, world->worker_count, &pool),
                   RN_OK);
  const struct rn_msg_workers m = { .version = 1, .route = 0, .bytes = pool->bytes };
  assert_int_equal(rn_director_take(director, &m, mem, pool->bytes), RN_OK);
  rn_proxy_changed(forwarding, 0);
}

/* Replaces the pool and the forwarder of the simulated director by those of an lcore. */
static int start(void **state) {
  static struct rn_stats_page page;
  (void)state;
  world_prepare();
  world_start();
  topo = (struct rn_topo){
    .lcore_count = 1,
    .config.limits = { .connections = 16, .calls = 256 },
    .config.cluster = { .enabled = true, .server_name = "localhost" },
    .config.director = { .enabled = true,
                         .connections_per_worker = 1,
                         .idle_timeout_ns = 10000 * MS,
                         .connect_timeout_ns = 1000 * MS,
                         .lease_ns = 1,
                         .routes_count = 1,
                         .routes = { { .method = "*",
                                       .strategy = strategy,
                                       .idempotent = true,
                                       .max_in_flight = most,
                                       .hedge.percentile = 95 } } },
  };
  env = (struct rn_module_env){ .topo = &topo,
                                .quic = world->dir.base.q,
                                .rpc = world->dir.server,
                                .page = &page,
                                .source = source,
                                .dial = source,
                                .rand = fill };
  void *shared = part(0, rn_director_shared_bytes(&topo));
  void *mem = part(1, rn_director_footprint(&topo));
  assert_int_equal(rn_director_init(mem, &env, shared, &director), RN_OK);
  mem = part(2, rn_proxy_footprint(&topo));
  assert_int_equal(rn_proxy_init(mem, &env, director, &forwarding), RN_OK);
  world->dir.pool = rn_proxy_pool(forwarding);
  world->dir.forward = rn_proxy_forward(forwarding);
  workers_are_known();
  run_ms(50);
  return 0;
}

static int stop(void **state) {
  int checked = rn_proxy_check(forwarding);
  int err = teardown(state);
  for (uint32_t i = 0; i < 3; i++)
    region_free(memory[i], bytes[i]);
  return err + (checked != RN_OK);
}

static void sleeps(uint64_t sleep_ms) {
  struct outcome o = { 0 };
  uint8_t ms[8];
  rn_wire_put_u64(ms, sleep_ms);
  call(&o, "sleep", ms, sizeof(ms));
  run_ms(sleep_ms + 20);
  assert_int_equal(o.done, 1);
  assert_int_equal(o.err, RN_OK);
  forget(&o);
}

/* One call in ten takes 30 ms, the others 10 ms: the 95th percentile is 30 ms plus the network's
 * delay. */
static void a_second_worker_is_asked_after_the_routes_own_percentile(void **state) {
  (void)state;
  sleeps(200);
  for (uint32_t i = 0; i < 130; i++)
    sleeps(i % 10 == 0 ? 30 : 10);
  sleeps(25);
  assert_int_equal(stats()->hedges, 0);
  sleeps(200);
  assert_int_equal(stats()->hedges, 1);
}

/* ---- a route that is full ---- */

static int start_low(void **state) {
  most = 8;
  return start(state);
}

/* Makes calls that last long. */
static void sleep_often(struct outcome *o, uint32_t count) {
  uint8_t ms[8];
  rn_wire_put_u64(ms, 500);
  for (uint32_t i = 0; i < count; i++)
    call(&o[i], "sleep", ms, sizeof(ms));
  run_ms(50);
}

/* Further calls are made on a new connection. */
static void connect_again(void) {
  const struct rn_path path = { .local = world_addr(1, 4000), .remote = world_addr(2, 8080) };
  assert_int_equal(
      rn_quic_connect(world->client.base.q, net_now(world->net), &path, "localhost", &world->conn),
      RN_OK);
  run_ms(50);
}

/* Makes long calls on one connection, then on a second connection, and waits for all answers. */
static void two_clients_call(struct outcome *first, uint32_t count, struct outcome *next,
                             uint32_t next_count) {
  sleep_often(first, count);
  connect_again();
  sleep_often(next, next_count);
  run_ms(600);
}

static uint32_t count_good(struct outcome *o, uint32_t count) {
  uint32_t good = 0;
  for (uint32_t i = 0; i < count; i++) {
    assert_int_equal(o[i].done, 1);
    good += o[i].err == RN_OK;
    forget(&o[i]);
  }
  return good;
}

/* Of 64 places, one connection may have 60. The third call of the second client needs room, so the
 * first connection is ended. */
static void the_largest_client_makes_room_in_a_full_route(void **state) {
  (void)state;
  static struct outcome large[60], small[4];
  static struct rn_lcore_stats out;
  two_clients_call(large, 60, small, 4);
  assert_int_equal(count_good(large, 60), 0);
  assert_int_equal(count_good(small, 4), 4);
  rn_module_proxy.publish(forwarding, &out);
  assert_int_equal(out.forward.ended_route, 1);
}

static void a_low_limit_ends_no_connection(void **state) {
  (void)state;
  static struct outcome first[8], next[1];
  two_clients_call(first, 8, next, 1);
  assert_int_equal(count_good(first, 8), 8);
  assert_int_equal(count_good(next, 1), 0);
  assert_int_equal(stats()->errors_route, 1);
}

static int start_hashing(void **state) {
  strategy = RN_STRATEGY_consistent_hash;
  const int err = start(state);
  strategy = 0;
  return err;
}

/* Calls echo with these params. Returns the index of the worker that got the call. */
static uint32_t worker_for(uint8_t params) {
  uint64_t before[DIRECTOR_WORKERS];
  struct outcome o = { 0 };
  for (uint32_t i = 0; i < world->worker_count; i++)
    before[i] = rn_rpc_server_stats(world->workers[i].server)->requests;
  call(&o, "echo", &params, 1);
  run_ms(50);
  assert_int_equal(o.done, 1);
  forget(&o);
  uint32_t i = 0;
  while (i < world->worker_count &&
         rn_rpc_server_stats(world->workers[i].server)->requests == before[i])
    i++;
  assert_true(i < world->worker_count);
  return i;
}

static void consistent_hash_chooses_the_worker_by_the_params(void **state) {
  (void)state;
  uint64_t used = 0;
  for (uint8_t params = 0; params < 20; params++) {
    const uint32_t worker = worker_for(params);
    assert_int_equal(worker_for(params), worker);
    used |= UINT64_C(1) << worker;
  }
  assert_int_equal(__builtin_popcountll(used), world->worker_count);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(a_second_worker_is_asked_after_the_routes_own_percentile, start,
                                    stop),
    cmocka_unit_test_setup_teardown(the_largest_client_makes_room_in_a_full_route, start, stop),
    cmocka_unit_test_setup_teardown(a_low_limit_ends_no_connection, start_low, stop),
    cmocka_unit_test_setup_teardown(consistent_hash_chooses_the_worker_by_the_params, start_hashing,
                                    stop),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
