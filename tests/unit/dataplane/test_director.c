/* A director's answers to get_worker: their bytes, which workers they name, how long a lease lasts;
 * and snapshots that arrive in pieces. */
#include "dataplane/serve/call_all.h"
#include "dataplane/serve/director_priv.h" /* first, or it would shadow the world's `w` */
#include "wire/bincode.h"

#include "../rpc/world.h"

#define LEASE_MS 1000u

static struct rn_topo topo;
static struct rn_module_env env;
static struct rn_director *director;
static void *memory, *shared, *more; /* more: NULL unless a case needs it */
static size_t memory_bytes, shared_bytes, more_bytes;
static uint64_t version;
static uint32_t routes = 1; /* routes that start() configures */

static void fill(void *ctx, uint8_t *out, size_t n) {
  (void)ctx;
  memset(out, 0x5a, n);
}

static int source(void *ctx, const struct rn_addr *peer, uint32_t nth, bool urgent,
                  struct rn_addr *out) {
  (void)ctx, (void)peer, (void)nth, (void)urgent;
  *out = w->server_host->addr;
  return RN_OK;
}

static int start(void **state) {
  setup(state);
  topo = (struct rn_topo){ .lcore_count = 1,
                           .config.limits.connections = 16,
                           .config.director = { .enabled = true,
                                                .get_worker = true,
                                                .strategy = RN_STRATEGY_least_connections,
                                                .routes_count = routes,
                                                .lease_ns = LEASE_MS * MS } };
  struct rn_config_route *r = topo.config.director.routes;
  snprintf(r[0].method, sizeof(r[0].method), "%s", routes == 1 ? "Inference.*" : "*");
  snprintf(r[1].method, sizeof(r[1].method), "ready");
  snprintf(r[2].method, sizeof(r[2].method), "ask.all");
  r[2].max_in_flight = r[2].call_all = 1;
  snprintf(r[3].method, sizeof(r[3].method), "echo"); /* built in as well */
  r[3].max_in_flight = r[3].call_all = 1;
  r[2].timeout_ns = r[3].timeout_ns = 20 * MS;
  r[0].max_in_flight = r[1].max_in_flight = 5;
  env = (struct rn_module_env){ .topo = &topo,
                                .quic = w->server.q,
                                .rpc = w->rpc_server,
                                .source = source,
                                .dial = source,
                                .rand = fill };
  memory_bytes = rn_director_footprint(&topo);
  shared_bytes = rn_director_shared_bytes(&topo);
  memory = region_new(memory_bytes);
  shared = region_new(shared_bytes);
  assert_int_equal(rn_director_init(memory, &env, shared, &director), RN_OK);
  return 0;
}

static int stop(void **state) {
  int checked = rn_director_check(director);
  int err = teardown(state); /* until teardown, timers point into all three */
  region_free(memory, memory_bytes);
  region_free(shared, shared_bytes);
  region_free(more, more_bytes);
  more = NULL;
  return err + (checked != RN_OK);
}

/* ---- workers ---- */

static struct rn_worker_set *pool_of(uint32_t count, size_t *bytes) {
  static _Alignas(64) uint8_t mem[65536];
  static struct rn_bal_spec specs[64];
  static char ids[64][8];
  const struct rn_worker_set *out;
  for (uint32_t i = 0; i < count; i++) {
    int n = snprintf(ids[i], sizeof(ids[i]), "w%u", i);
    specs[i] = (struct rn_bal_spec){
      .worker = { .key = rn_bal_key(ids[i], (size_t)n),
                  .addr = { .family = 4, .ip = { 10, 1, 0, (uint8_t)i }, .port = 62001 },
                  .weight = 1,
                  .slot = (uint16_t)i },
      .id = ids[i],
      .id_len = (uint8_t)n
    };
  }
  assert_int_equal(rn_worker_set_form(mem, sizeof(mem), ++version, 0, specs, count, &out), RN_OK);
  *bytes = out->bytes;
  return (struct rn_worker_set *)(void *)mem;
}

/* Sends a snapshot in pieces of `bytes`. Returns the result of the last piece. */
static int send_pool(uint32_t route, const struct rn_worker_set *pool, size_t bytes,
                     uint32_t piece) {
  int err = RN_OK;
  for (uint32_t at = 0; at < bytes; at += piece) {
    const struct rn_msg_workers m = {
      .version = pool->version, .route = route, .offset = at, .bytes = (uint32_t)bytes
    };
    uint32_t n = (uint32_t)bytes - at < piece ? (uint32_t)bytes - at : piece;
    err = rn_director_take(director, &m, (const uint8_t *)pool + at, n);
  }
  return err;
}

static void workers(uint32_t count) {
  size_t bytes;
  const struct rn_worker_set *pool = pool_of(count, &bytes);
  assert_int_equal(send_pool(1, pool, bytes, 512), RN_OK);
}

/* ---- asking ---- */

static void on_answer(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  struct outcome *o = user;
  (void)call;
  o->done++;
  o->err = r->err;
  o->len = r->len;
  if (r->len > 0 && r->len <= 1024)
    memcpy(o->data, r->data, r->len);
  snprintf(o->text, sizeof(o->text), "%s", r->text);
}

struct answer {
  bool success;
  char addr[64], label[64], id[128], message[64];
};

static void copy_text(char *out, size_t cap, struct rn_bin_str s) {
  assert_true(s.len < cap);
  if (s.len > 0)
    memcpy(out, s.p, s.len);
  out[s.len] = '\0';
}

static void read_answer(const uint8_t *data, size_t len, struct answer *a) {
  struct rn_bin_reader r = { .buf = data, .len = len, .str_max = 1000 };
  *a = (struct answer){ .success = rn_bin_bool(&r) };
  if (rn_bin_bool(&r))
    copy_text(a->addr, sizeof(a->addr), rn_bin_str(&r));
  if (rn_bin_bool(&r))
    copy_text(a->label, sizeof(a->label), rn_bin_str(&r));
  copy_text(a->id, sizeof(a->id), rn_bin_str(&r));
  if (rn_bin_bool(&r))
    copy_text(a->message, sizeof(a->message), rn_bin_str(&r));
  assert_int_equal(r.err, RN_OK);
  assert_int_equal(r.at, len);
}

static void ask_raw(const uint8_t *params, size_t len, struct outcome *o) {
  static uint8_t data[1024];
  *o = (struct outcome){ .data = data };
  assert_int_equal(rn_rpc_client_call(w->rpc_client, w->client.conn, "DirectorRegistry.get_worker",
                                      params, len, 1000 * MS, on_answer, o, NULL),
                   RN_OK);
  for (int i = 0; i < 50 && o->done == 0; i++)
    run_ms(1);
  assert_int_equal(o->done, 1);
  assert_int_equal(rn_director_check(director), RN_OK);
}

/* Asks for a worker. id NULL: without a connection id. */
static struct answer ask(const char *id) {
  uint8_t buf[512];
  struct rn_bin_writer p = { .buf = buf, .cap = sizeof(buf) };
  struct outcome o;
  struct answer a;
  rn_bin_put_u8(&p, id != NULL);
  if (id != NULL)
    rn_bin_put_str(&p, id, strlen(id));
  rn_bin_put_str(&p, "p", 1);
  ask_raw(buf, p.len, &o);
  assert_int_equal(o.err, RN_OK);
  read_answer(o.data, o.len, &a);
  return a;
}

/* ---- cases ---- */

static void without_workers_the_answer_has_a_reason(void **state) {
  (void)state;
  for (int i = 0; i < 2; i++) {
    struct answer a = ask("conn-1");
    assert_false(a.success);
    assert_string_equal(a.addr, "");
    assert_string_equal(a.label, "");
    assert_string_equal(a.id, "conn-1");
    assert_string_equal(a.message, "No workers available");
    workers(0);
  }
  assert_int_equal(rn_director_stats(director)->redirects_none, 2);
}

/* The bytes of docs/reference/protocol.md, "Redirects". */
static void the_answer_names_address_and_id(void **state) {
  (void)state;
  static const uint8_t asked[] = { 0, 1, 0, 0, 0, 0, 0, 0, 0, 'p' };
  struct outcome o;
  struct answer a;
  workers(1);
  ask_raw(asked, sizeof(asked), &o);
  read_answer(o.data, o.len, &a);
  assert_true(a.success);
  assert_string_equal(a.addr, "10.1.0.0:62001");
  assert_string_equal(a.label, "w0");
  assert_string_equal(a.message, "");
  /* RFC 9562: version 4, variant 10. */
  assert_string_equal(a.id, "conn-5a5a5a5a-5a5a-4a5a-9a5a-5a5a5a5a5a5a");
}

static void unreadable_parameters_get_an_error(void **state) {
  (void)state;
  struct outcome o;
  ask_raw((const uint8_t *)"\2", 1, &o);
  assert_int_equal(o.err, RN_ERR_REFUSED);
  assert_non_null(strstr(o.text, "Serialization error"));
}

static void clients_are_spread_and_count_for_their_lease(void **state) {
  (void)state;
  uint32_t counts[3] = { 0 };
  workers(3);
  for (uint32_t i = 0; i < 30; i++) {
    char id[16];
    snprintf(id, sizeof(id), "c%u", i);
    struct answer a = ask(id);
    counts[a.label[1] - '0']++;
  }
  for (uint32_t i = 0; i < 3; i++)
    assert_int_equal(counts[i], 10);
  assert_int_equal(rn_director_stats(director)->leases, 30);
  run_ms(LEASE_MS + 10);
  assert_int_equal(rn_director_stats(director)->leases, 0);
}

/* A client that asks again has one lease, not two. */
static void a_client_that_asks_again_ends_its_lease(void **state) {
  (void)state;
  workers(3);
  for (int i = 0; i < 20; i++)
    assert_true(ask("the same").success);
  assert_int_equal(rn_director_stats(director)->leases, 1);
  assert_int_equal(rn_director_stats(director)->leases_renewed, 19);
  run_ms(2 * LEASE_MS);
  assert_int_equal(rn_director_stats(director)->leases, 0);
}

/* The failing worker has lost its other clients, so it has the fewest. */
static void a_client_that_asks_again_gets_another_worker(void **state) {
  (void)state;
  workers(2);
  const char first = ask("first").label[1];
  assert_int_not_equal(ask("second").label[1], first);
  assert_int_not_equal(ask("first").label[1], first);
}

static void a_client_that_asks_again_gets_the_only_worker(void **state) {
  (void)state;
  workers(1);
  assert_true(ask("first").success);
  assert_true(ask("first").success);
  assert_int_equal(rn_director_stats(director)->picks_none, 0);
}

static uint32_t longest_list(void) {
  uint32_t longest = 0;
  for (uint32_t i = 0; i < LEASE_HEADS; i++) {
    uint32_t n = 0;
    for (uint32_t at = director->by_client[i]; at != LEASE_NONE; at = director->leases[at].next)
      n++;
    longest = n > longest ? n : longest;
  }
  return longest;
}

/* Anyone can compute the hash that maps ids to workers. Leases must use another hash, or chosen ids
 * would fill one list. */
static void chosen_ids_do_not_share_a_list(void **state) {
  (void)state;
  workers(3);
  for (uint32_t i = 0, found = 0; found < 20; i++) {
    char id[16];
    int len = snprintf(id, sizeof(id), "c%u", i);
    if (rn_bal_key(id, (size_t)len) % LEASE_HEADS != 0)
      continue;
    assert_true(ask(id).success);
    found++;
  }
  assert_int_equal(rn_director_stats(director)->leases, 20);
  assert_in_range(longest_list(), 1, 3);
}

static void a_worker_that_is_gone_is_not_named(void **state) {
  (void)state;
  workers(3);
  for (int i = 0; i < 6; i++)
    assert_true(ask(NULL).success);
  workers(1);
  for (int i = 0; i < 6; i++)
    assert_string_equal(ask(NULL).label, "w0");
}

static void a_snapshot_counts_when_all_of_it_is_there_and_sound(void **state) {
  (void)state;
  size_t bytes;
  workers(1);
  struct rn_worker_set *pool = pool_of(20, &bytes);
  const struct rn_msg_workers first = { .version = version, .route = 1, .bytes = (uint32_t)bytes };
  assert_int_equal(rn_director_take(director, &first, (const uint8_t *)pool, 512), RN_OK);
  assert_string_equal(ask(NULL).label, "w0");
  /* A piece is missing. */
  struct rn_msg_workers hole = first;
  hole.offset = 1024;
  assert_int_equal(rn_director_take(director, &hole, (const uint8_t *)pool + 1024, 100),
                   RN_ERR_CORRUPT);
  /* More bytes than announced, an unknown route, damaged content. */
  hole.offset = 0, hole.bytes = 100;
  assert_int_equal(rn_director_take(director, &hole, (const uint8_t *)pool, 101), RN_ERR_CORRUPT);
  hole.route = 2;
  assert_int_equal(rn_director_take(director, &hole, (const uint8_t *)pool, 100), RN_ERR_CORRUPT);
  pool->count ^= 1;
  assert_int_equal(send_pool(1, pool, bytes, 1000), RN_ERR_CORRUPT);
  assert_string_equal(ask(NULL).label, "w0");
  assert_int_equal(rn_director_stats(director)->snapshots, 1);
  assert_int_equal(rn_director_stats(director)->snapshots_bad, 4);
  pool->count ^= 1;
  assert_int_equal(send_pool(1, pool, bytes, 1), RN_OK);
  assert_int_equal(rn_director_stats(director)->workers, 20);
  /* After a reload, and in a new control process, the versions begin anew. */
  version = 0;
  workers(3);
  assert_int_equal(rn_director_stats(director)->workers, 3);
}

/* A later piece names a larger size, so the pieces could overflow the snapshot's memory. */
static void all_pieces_of_a_snapshot_name_one_size(void **state) {
  (void)state;
  size_t bytes;
  workers(1);
  const struct rn_worker_set *pool = pool_of(20, &bytes);
  const uint32_t others[] = { 100, (uint32_t)bytes - 1, (uint32_t)bytes + 1 };
  for (uint32_t i = 0; i < 3; i++) {
    struct rn_msg_workers m = { .version = version, .route = 1, .bytes = (uint32_t)bytes };
    assert_int_equal(rn_director_take(director, &m, (const uint8_t *)pool, 512), RN_OK);
    m.offset = 512;
    m.bytes = others[i];
    assert_int_equal(rn_director_take(director, &m, (const uint8_t *)pool + 512, 64),
                     RN_ERR_CORRUPT);
    assert_int_equal(rn_director_stats(director)->snapshots_bad, i + 1);
  }
  assert_string_equal(ask(NULL).label, "w0");
  assert_int_equal(send_pool(1, pool, bytes, 512), RN_OK);
  assert_int_equal(rn_director_stats(director)->workers, 20);
}

static void methods_have_their_route(void **state) {
  (void)state;
  assert_int_equal(rn_director_route(director, "Inference.generate", 18), 0);
  assert_int_equal(rn_director_route(director, "Inference", 9), RN_ROUTE_NONE);
  assert_int_equal(rn_director_route(director, "echo", 4), RN_ROUTE_NONE);
}

/* The configuration checks methods against lib/schema/methods.def, so the node has to serve each of
 * them. */
static void declared_methods_are_served(void **state) {
  (void)state;
  static const char *const names[] = {
#define RN_METHOD(name, kind, about_node) name,
#include "schema/methods.def"
    RN_ROUTE_GET_WORKER,
  };
  for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
    assert_int_equal(rn_rpc_server_limit(w->rpc_server, names[i], 0, 0), RN_OK);
}

/* The route * does not take methods that ask about the node itself. A route that names such a
 * method does take it. */
static void methods_about_the_node_stay_here(void **state) {
  (void)state;
  assert_int_equal(rn_director_route(director, "any", 3), 0);
  assert_int_equal(rn_director_route(director, "health", 6), RN_ROUTE_NONE);
  assert_int_equal(rn_director_route(director, "ready", 5), 1);
  assert_int_equal(rn_director_route(director, "DirectorRegistry.get_worker", 27), RN_ROUTE_NONE);
}

/* A method for every worker is never routed to a single one, though the route * matches it too. */
static void call_all_methods_are_not_routed_to_one_worker(void **state) {
  (void)state;
  assert_int_equal(rn_director_route(director, "ask.all", 7), RN_ROUTE_NONE);
  assert_int_equal(rn_director_route(director, "ask.al", 6), 0);
  assert_int_equal(rn_director_route(director, "ask.all.", 8), 0);
}

/* ---- calls to every worker: nothing dials here, so all of them time out ---- */

static void names_of_all(const char *method, uint32_t count) {
  static uint8_t data[1024];
  struct outcome o = { .data = data };
  assert_int_equal(rn_rpc_client_call(w->rpc_client, w->client.conn, method, "x", 1, 1000 * MS,
                                      on_answer, &o, NULL),
                   RN_OK);
  run_ms(60);
  assert_int_equal(o.done, 1);
  assert_string_equal(o.text, "");
  struct rn_bin_reader r = { .buf = data, .len = o.len, .str_max = 100 };
  uint32_t seen = 0;
  assert_int_equal(rn_bin_u64(&r), count);
  for (uint32_t i = 0; i < count; i++) {
    char name[16], text[80];
    copy_text(name, sizeof(name), rn_bin_str(&r));
    assert_int_equal(rn_bin_u32(&r), 1);
    copy_text(text, sizeof(text), rn_bin_str(&r));
    assert_string_equal(text, "Request timeout: no answer within director.routes[].timeout");
    seen |= 1u << (name[1] - '0');
  }
  assert_int_equal(r.err, RN_OK);
  assert_int_equal(seen, (1u << count) - 1);
}

/* No worker answers at these addresses. */
static void each_route_for_every_worker_has_its_own(void **state) {
  (void)state;
  struct rn_call_all *all;
  size_t bytes;
  struct rn_config *c = &topo.config;
  snprintf(c->cluster.server_name, sizeof(c->cluster.server_name), "localhost");
  c->director.connections_per_worker = 1;
  c->director.connect_timeout_ns = c->director.idle_timeout_ns = 1000 * MS;
  c->limits.connections = c->limits.calls = 16;
  c->rpc.max_response_bytes = 1; /* an answer still gets some room */
  more_bytes = rn_call_all_footprint(&topo);
  more = region_new(more_bytes);
  assert_int_equal(rn_call_all_init(more, &env, director, &all), RN_OK);
  for (uint32_t route = 2; route < 4; route++) {
    const struct rn_worker_set *pool = pool_of(route + 1, &bytes);
    assert_int_equal(send_pool(route, pool, bytes, 512), RN_OK);
    rn_call_all_changed(all, route);
  }
  names_of_all("ask.all", 3);
  names_of_all("echo", 4);
  assert_int_equal(rn_fanout_stats(rn_call_all_fanout(all))->late, 7);
  assert_int_equal(rn_call_all_check(all), RN_OK);
}

static int start_all(void **state) {
  routes = 4;
  int err = start(state);
  routes = 1;
  return err;
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, start, stop)
  const struct CMUnitTest tests[] = {
    T(without_workers_the_answer_has_a_reason),
    T(the_answer_names_address_and_id),
    T(unreadable_parameters_get_an_error),
    T(clients_are_spread_and_count_for_their_lease),
    T(a_client_that_asks_again_ends_its_lease),
    T(a_client_that_asks_again_gets_another_worker),
    T(a_client_that_asks_again_gets_the_only_worker),
    T(chosen_ids_do_not_share_a_list),
    T(a_worker_that_is_gone_is_not_named),
    T(a_snapshot_counts_when_all_of_it_is_there_and_sound),
    T(all_pieces_of_a_snapshot_name_one_size),
    T(methods_have_their_route),
    T(declared_methods_are_served),
    cmocka_unit_test_setup_teardown(methods_about_the_node_stay_here, start_all, stop),
    cmocka_unit_test_setup_teardown(call_all_methods_are_not_routed_to_one_worker, start_all, stop),
    cmocka_unit_test_setup_teardown(each_route_for_every_worker_has_its_own, start_all, stop),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
