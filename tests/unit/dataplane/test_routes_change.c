/* A new configuration for a director that has calls in progress. The lcore's modules get it in the
 * same steps as from control: prepare it, receive the workers of its routes, use it. */
#include "dataplane/serve/call_all.h"
#include "dataplane/serve/proxy.h"
#include "rpc/server_priv.h"
#include "util/rng.h"
#include "wire/bincode.h"

#pragma GCC diagnostic ignored                                                                     \
    "-Wunused-function" /* this program needs few of the world's helpers */
#include "../rpc/forward_world.h"

#define METHODS RN_CONFIG_ROUTES_MAX
#define WORKERS 3u

static struct rn_topo topo;
static struct rn_config next;
static struct rn_modules modules;
static char why[128];
static uint64_t version;
static void *memory[16];
static size_t sizes[16], used;

static void *take(size_t bytes) {
  sizes[used] = bytes;
  return memory[used++] = region_new(bytes);
}

/* ---- workers: methods m0, m1 and so on answer with the worker's number, after a time ---- */

static struct rn_handler handlers[METHODS];
static char names[METHODS][8];

static void answer(struct rn_call *c) {
  const struct rn_builtin_info *info = rn_call_server_user(c);
  const uint8_t number = (uint8_t)info->workers_available;
  rn_call_reply(c, &number, 1);
}

static void on_ask(struct rn_call *c, const uint8_t *params, size_t len) {
  assert_int_equal(len, 8);
  rn_call_timer(c, rn_call_now(c) + rn_wire_u64(params) * MS);
}

static void start_workers(void) {
  for (uint32_t i = 0; i < METHODS; i++) {
    snprintf(names[i], sizeof(names[i]), "m%u", i);
    handlers[i] = (struct rn_handler){ .name = names[i], .request = on_ask, .timer = answer };
  }
  for (uint32_t w = 0; w < WORKERS; w++) {
    world->workers[w].info.workers_available = w;
    for (uint32_t i = 0; i < METHODS; i++)
      assert_int_equal(rn_rpc_server_add(world->workers[w].server, &handlers[i]), RN_OK);
  }
}

/* ---- the test plays control ---- */

/* The workers of a route are the bits of its tag `set`. */
static uint32_t set_of(const struct rn_tags *tags) {
  struct rn_bin_str value;
  assert_true(rn_tags_get(tags, (struct rn_bin_str){ "set", 3 }, &value));
  return (uint32_t)(value.p[0] - '0');
}

static void set_tag(struct rn_tags *tags, uint32_t workers) {
  const char digit = (char)('0' + workers);
  *tags = (struct rn_tags){ 0 };
  assert_int_equal(
      rn_tags_set(tags, (struct rn_bin_str){ "set", 3 }, (struct rn_bin_str){ &digit, 1 }), RN_OK);
}

static void send_workers(uint32_t route, uint32_t workers, bool is_next) {
  static _Alignas(64) uint8_t mem[4096];
  struct rn_bal_spec specs[WORKERS];
  const struct rn_worker_set *set;
  static struct rn_msg m;
  uint32_t count = 0;
  for (uint32_t i = 0; i < WORKERS; i++) {
    if ((workers >> i & 1) != 0)
      specs[count++] = (struct rn_bal_spec){ .worker = { .key = i + 1,
                                                         .addr = world->dir.workers[i].addr,
                                                         .weight = 1,
                                                         .slot = (uint16_t)i } };
  }
  assert_int_equal(rn_worker_set_form(mem, sizeof(mem), ++version, 0, specs, count, &set), RN_OK);
  m.type = RN_MSG_WORKERS;
  m.workers = (struct rn_msg_workers){
    .version = version, .route = route, .bytes = set->bytes, .next = is_next
  };
  m.tail_bytes = (uint16_t)set->bytes;
  memcpy(m.tail, mem, set->bytes);
  assert_int_equal(rn_modules_message(&modules, &m), RN_OK);
}

static void send_all_workers(const struct rn_config *c, bool is_next) {
  const struct rn_config_director *d = &c->director;
  for (uint32_t i = 0; i < d->routes_count; i++)
    send_workers(i, set_of(&d->routes[i].tags), is_next);
  if (d->get_worker)
    send_workers(d->routes_count, set_of(&d->worker_tags), is_next);
}

static void check_modules(void) {
  struct rn_proxy *f = rn_modules_find(&modules, &rn_module_proxy);
  struct rn_call_all *a = rn_modules_find(&modules, &rn_module_call_all);
  assert_int_equal(rn_director_check(rn_modules_find(&modules, &rn_module_director)), RN_OK);
  if (f != NULL)
    assert_int_equal(rn_proxy_check(f), RN_OK);
  if (a != NULL)
    assert_int_equal(rn_call_all_check(a), RN_OK);
}

static int prepare(void) { return rn_modules_prepare(&modules, &next, why, sizeof(why)); }

static void use(void) {
  topo.config = next;
  rn_modules_configure(&modules);
  struct rn_proxy *f = rn_modules_find(&modules, &rn_module_proxy);
  if (f != NULL) {
    world->dir.pool = rn_proxy_pool(f);
    world->dir.forward = rn_proxy_forward(f);
  }
  check_modules();
}

static void change(void) {
  assert_int_equal(prepare(), RN_OK);
  send_all_workers(&next, true);
  use();
}

/* Adds a route to `next`. */
static struct rn_config_route *add(const char *method, uint32_t workers) {
  struct rn_config_route *r = &next.director.routes[next.director.routes_count++];
  *r = (struct rn_config_route){ .timeout_ns = 10000 * MS, .max_in_flight = 1000 };
  snprintf(r->method, sizeof(r->method), "%s", method);
  set_tag(&r->tags, workers);
  return r;
}

/* ---- the director: no routes at first, and no get_worker ---- */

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

static int start(void **state) {
  static const struct rn_module *const list[] = { &rn_module_builtin, &rn_module_director,
                                                  &rn_module_proxy, &rn_module_call_all, NULL };
  static struct rn_stats_page page;
  void *shared[RN_MODULES_MAX];
  (void)state;
  world_prepare();
  world->dir.server_limits.methods = 2 * METHODS;
  for (uint32_t i = 0; i < WORKERS; i++)
    world->workers[i].server_limits.methods = 2 * METHODS;
  world_start();
  start_workers();
  topo = (struct rn_topo){
    .lcore_count = 1,
    .config.limits = { .connections = 16, .calls = 256 },
    .config.rpc.max_response_bytes = 65536,
    .config.cluster.server_name = "localhost",
    .config.director = { .enabled = true,
                         .connections_per_worker = 1,
                         .idle_timeout_ns = 10000 * MS,
                         .connect_timeout_ns = 1000 * MS,
                         .silence_timeout_ns = 3000 * MS,
                         .lease_ns = 1000 * MS },
  };
  set_tag(&topo.config.director.worker_tags, 7);
  next = topo.config;
  const struct rn_module_env env = { .topo = &topo,
                                     .quic = world->dir.base.q,
                                     .rpc = world->dir.server,
                                     .page = &page,
                                     .source = source,
                                     .dial = source,
                                     .rand = fill };
  rn_rpc_server_divert(world->dir.server, NULL);
  assert_int_equal(rn_modules_share(list, &topo, take, shared), RN_OK);
  assert_int_equal(rn_modules_init(&modules, list, &env, take, shared, why, sizeof(why)), RN_OK);
  return 0;
}

static int stop(void **state) {
  check_modules();
  int err = teardown(state);
  for (; used > 0; used--)
    region_free(memory[used - 1], sizes[used - 1]);
  return err;
}

/* ---- calls ---- */

static void ask(struct outcome *o, const char *method, uint64_t after_ms) {
  uint8_t ms[8];
  rn_wire_put_u64(ms, after_ms);
  call(o, method, ms, sizeof(ms));
  run_ms(5); /* until the director has it */
}

/* The number of the worker that answered. */
static uint32_t worker_of(struct outcome *o) {
  assert_int_equal(o->done, 1);
  assert_string_equal(o->text, "");
  assert_int_equal(o->len, 1);
  const uint32_t number = o->data[0];
  forget(o);
  return number;
}

static uint32_t ask_now(const char *method) {
  struct outcome o = { 0 };
  ask(&o, method, 0);
  run_ms(50);
  return worker_of(&o);
}

static void is_unknown(const char *method) {
  struct outcome o = { 0 };
  ask(&o, method, 0);
  assert_non_null(strstr(o.text, "Unknown method"));
  forget(&o);
}

static uint32_t place(const char *method) {
  const struct rn_director *d = rn_modules_find(&modules, &rn_module_director);
  for (uint32_t i = 0; i < 2 * RN_DIRECTOR_PLACES; i++) {
    const struct rn_config_route *r = rn_director_cfg(d, i / 2, i % 2 == 1);
    if (r != NULL && strcmp(r->method, method) == 0)
      return i / 2;
  }
  return RN_ROUTE_NONE;
}

/* ---- cases ---- */

/* Without a route, the forwarder sees no call. */
static void a_route_comes_with_its_workers_and_goes(void **state) {
  (void)state;
  assert_null(world->dir.server->diversion);
  is_unknown("m0");
  add("m0", 1 << 2);
  assert_int_equal(prepare(), RN_OK);
  send_all_workers(&next, true);
  is_unknown("m0");
  use();
  assert_int_equal(ask_now("m0"), 2);
  next.director.routes_count = 0;
  change();
  assert_null(world->dir.server->diversion);
  is_unknown("m0");
}

static void a_route_that_stays_keeps_its_workers_and_calls(void **state) {
  (void)state;
  struct outcome o = { 0 };
  add("m0", 1);
  change();
  ask(&o, "m0", 200);
  next.director.routes[0].strategy = RN_STRATEGY_weighted;
  next.director.routes[0].timeout_ns = 5000 * MS;
  next.director.routes[1] = next.director.routes[0];
  next.director.routes_count = 0;
  add("m1", 2); /* m0 is the second route now */
  next.director.routes_count = 2;
  assert_int_equal(prepare(), RN_OK);
  send_workers(0, 2, true);
  use();
  assert_int_equal(ask_now("m0"), 0);
  assert_int_equal(ask_now("m1"), 1);
  run_ms(200);
  assert_int_equal(worker_of(&o), 0);
}

static void a_route_goes(bool call_all) {
  struct outcome o = { 0 };
  add("m0", 1)->call_all = call_all;
  change();
  const uint32_t first = place("m0");
  ask(&o, "m0", 200);
  set_tag(&next.director.routes[0].tags, 2); /* other workers: another route */
  change();
  assert_int_not_equal(place("m0"), first);
  next.director.routes_count = 0;
  add("m1", 4);
  change();
  assert_int_not_equal(place("m1"), first);
  run_ms(250);
  assert_int_equal(o.done, 1);
  assert_string_equal(o.text, "");
  assert_int_equal(o.data[o.len - 1], 0); /* worker 0 has answered */
  forget(&o);
  add("m2", 4);
  change();
  assert_int_equal(place("m2"), first);
}

static void a_removed_route_ends_its_calls_then_gives_up_its_place(void **state) {
  (void)state;
  a_route_goes(false);
}

static void a_route_to_all_workers_gives_up_its_place_as_well(void **state) {
  (void)state;
  a_route_goes(true);
}

/* Snapshots for the configuration in use and for the prepared one have independent versions. */
static void a_dropped_configuration_leaves_the_workers_up_to_date(void **state) {
  (void)state;
  add("m0", 1);
  change();
  version = 1000;
  assert_int_equal(prepare(), RN_OK);
  send_workers(0, 2, true);
  assert_int_equal(ask_now("m0"), 1);
  next.director.routes_count = 0;
  assert_int_equal(prepare(), RN_OK);
  version = 500;
  send_workers(0, 4, false);
  assert_int_equal(ask_now("m0"), 2);
}

/* Each of these routes has a call in progress. */
static void all_routes_can_be_replaced_once(void **state) {
  (void)state;
  static struct outcome o[2][METHODS];
  for (uint32_t i = 0; i < METHODS; i++)
    add(names[i], 1);
  next.director.get_worker = true;
  for (uint32_t round = 0; round < 2; round++) {
    for (uint32_t i = 0; i < METHODS; i++)
      set_tag(&next.director.routes[i].tags, 1u << round);
    change();
    for (uint32_t i = 0; i < METHODS; i++)
      ask(&o[round][i], names[i], 1000);
  }
  set_tag(&next.director.routes[7].tags, 4);
  set_tag(&next.director.routes[8].tags, 4);
  set_tag(&next.director.routes[9].tags, 4);
  assert_int_equal(prepare(), RN_ERR_LIMIT);
  assert_non_null(strstr(why, "calls of removed routes"));
  send_workers(0, 1, true); /* for a configuration that was refused */
  assert_int_equal(ask_now("m7"), 1);
  run_ms(1500);
  for (uint32_t i = 0; i < METHODS; i++) {
    assert_int_equal(worker_of(&o[0][i]), 0);
    assert_int_equal(worker_of(&o[1][i]), 1);
  }
  change();
  assert_int_equal(ask_now("m7"), 2);
}

/* The call begins before the route becomes idempotent. */
static void a_call_is_not_repeated_because_of_a_later_configuration(void **state) {
  (void)state;
  struct outcome o = { 0 };
  add("m0", 7);
  change();
  ask(&o, "m0", 200);
  next.director.routes[0].idempotent = true;
  next.director.routes[0].try_timeout_ns = 20 * MS;
  next.director.routes[0].hedge.ns = 10 * MS;
  change();
  run_ms(100);
  for (uint32_t i = 0; i < WORKERS; i++)
    rn_quic_close_all(world->workers[i].base.q, net_now(world->net), 0);
  run_ms(200);
  assert_int_equal(o.done, 1);
  assert_non_null(strstr(o.text, "Stream closed unexpectedly"));
  assert_int_equal(stats()->retries + stats()->hedges, 0);
  forget(&o);
}

/* The name in answers of Inference.generate, outside of clusters. */
static void the_nodes_name_changes(void **state) {
  (void)state;
  const struct rn_builtin_info *info = rn_modules_find(&modules, &rn_module_builtin);
  snprintf(next.node.name, sizeof(next.node.name), "other");
  change();
  assert_string_equal(info->label, "other");
}

/* Asks for a worker. client: the client's connection id, one digit. */
static const char *get_worker(struct outcome *o, char client) {
  const uint8_t params[] = { 1, 1, 0, 0, 0, 0, 0, 0, 0, (uint8_t)client, 0, 0, 0, 0, 0, 0, 0, 0 };
  forget(o);
  call(o, RN_ROUTE_GET_WORKER, params, sizeof(params));
  run_ms(20);
  assert_int_equal(o->done, 1);
  return o->text;
}

static void get_worker_goes_off_and_on(void **state) {
  (void)state;
  struct outcome o = { 0 };
  struct rn_director *d = rn_modules_find(&modules, &rn_module_director);
  assert_non_null(strstr(get_worker(&o, '1'), "Unknown method"));
  next.director.get_worker = true;
  change();
  assert_string_equal(get_worker(&o, '1'), "");
  assert_int_equal(o.data[0], 1); /* success */
  set_tag(&next.director.worker_tags, 0);
  next.director.lease_ns = 100 * MS;
  change();
  assert_int_equal(rn_director_stats(d)->leases, 1);
  run_ms(100); /* the shorter lease also applies to existing leases */
  assert_int_equal(rn_director_stats(d)->leases, 0);
  assert_string_equal(get_worker(&o, '1'), "");
  assert_int_equal(o.data[0], 0); /* there are no such workers */
  next.director.get_worker = false;
  change();
  assert_non_null(strstr(get_worker(&o, '1'), "Unknown method"));
  forget(&o);
}

/* ---- at random ---- */

#define CALLS 1000u
#define NAMES 8u /* of methods */

struct expected {
  struct outcome o;
  uint32_t workers; /* one bit for each worker that may answer; 0: none */
  bool by_all;
};

static struct rn_rng rng;
static uint32_t below(uint32_t n) { return (uint32_t)rn_rng_below(&rng, n); }

static void random_config(void) {
  next.director.routes_count = 0;
  for (uint32_t i = 0; i < NAMES; i++) {
    if (below(3) == 0)
      continue;
    struct rn_config_route *r = add(names[i], 1 + below(7));
    r->call_all = below(4) == 0;
    r->strategy = (enum rn_strategy)(r->call_all ? 0 : below(RN_STRATEGY_COUNT));
    r->near_first = !r->call_all && below(2) == 0;
    r->idempotent = !r->call_all && below(2) == 0;
    r->hedge.ns = r->idempotent ? below(3) * 20 * MS : 0;
    r->hedge.percentile = r->idempotent && r->hedge.ns == 0 ? below(2) * 90 : 0;
    r->max_in_flight = 200 + below(1000);
  }
  next.director.get_worker = below(4) != 0;
  set_tag(&next.director.worker_tags, below(8));
  next.director.warm_connections = below(2);
  next.director.connections_per_worker = 1 + below(3);
}

static void expect(struct expected *e, uint32_t method) {
  const struct rn_config_director *d = &topo.config.director;
  *e = (struct expected){ 0 };
  for (uint32_t i = 0; i < d->routes_count; i++) {
    if (strcmp(d->routes[i].method, names[method]) != 0)
      continue;
    e->workers = set_of(&d->routes[i].tags);
    e->by_all = d->routes[i].call_all;
  }
}

static void check_answer(struct expected *e) {
  struct rn_bin_reader r = { .buf = e->o.data, .len = e->o.len, .str_max = 1 };
  assert_int_equal(e->o.done, 1);
  if (e->workers == 0) {
    assert_non_null(strstr(e->o.text, "Unknown method"));
  } else if (e->by_all) {
    assert_int_equal(rn_bin_u64(&r), __builtin_popcount(e->workers));
  } else {
    assert_string_equal(e->o.text, "");
    assert_int_equal(e->o.len, 1);
    assert_true((e->workers >> e->o.data[0] & 1) != 0);
  }
  forget(&e->o);
}

static void configurations_change_at_random(void **state) {
  (void)state;
  static struct expected calls[CALLS];
  uint32_t count = 0, refused = 0;
  rn_rng_init(&rng, 11);
  while (count < CALLS) {
    const uint32_t what = below(10);
    if (what == 0) {
      struct outcome o = { 0 };
      (void)get_worker(&o, (char)('0' + below(10)));
      forget(&o);
    } else if (what < 7) {
      const uint32_t method = below(NAMES);
      expect(&calls[count], method);
      ask(&calls[count++].o, names[method], below(4) * below(100));
    } else if (what == 7) {
      send_all_workers(&topo.config, false);
    } else {
      random_config();
      if (prepare() != RN_OK) {
        refused++;
        continue;
      }
      send_all_workers(&next, true);
      if (what == 8)
        use();
    }
    check_modules();
  }
  run_ms(1000);
  for (uint32_t i = 0; i < CALLS; i++)
    check_answer(&calls[i]);
  assert_int_equal(refused, 0);
  next.director.routes_count = 0;
  change();
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, start, stop)
  const struct CMUnitTest tests[] = {
    T(a_route_comes_with_its_workers_and_goes),
    T(a_route_that_stays_keeps_its_workers_and_calls),
    T(a_removed_route_ends_its_calls_then_gives_up_its_place),
    T(a_route_to_all_workers_gives_up_its_place_as_well),
    T(a_dropped_configuration_leaves_the_workers_up_to_date),
    T(all_routes_can_be_replaced_once),
    T(a_call_is_not_repeated_because_of_a_later_configuration),
    T(get_worker_goes_off_and_on),
    T(the_nodes_name_changes),
    T(configurations_change_at_random),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
