/* The module for plugins: what a setup may do, and what differs from applications. The plugins are
 * functions of this file. tests/system/plugins.sh compares their answers with an application's. */
#include "dataplane/serve/plugins.h"
#include "dataplane/serve/plugins_priv.h" /* first, or it would shadow the world's `w` */
#include "dataplane/tsc.h"
#include "sys/clock.h"
#include "util/err.h"

#include "../rpc/world.h"

#include <pthread.h>

#define CALLS     2u
#define MEMORY    (4u << 20)
#define BUDGET_NS (20 * MS)

static const struct rn_ring_size ring = { .slot_count = 64, .bytes_cap = 1u << 16 };
static struct rn_topo topo;
static struct rn_modules modules;
static struct rn_control_ring control;
static struct rn_stats_lcore control_stats;
static struct rn_ring_rx from_lcore;
static void *control_mem, *module_mem;
static char why[512];

/* ---- the plugin: its method "run" does what the test says ---- */

static void (*action)(struct rpcnet_call *c);
static struct rpcnet_call *kept;

static void run_action(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params, (void)len;
  action(c);
}

static int add_run(struct rpcnet_app *app) { return rpcnet_app_unary(app, "run", run_action); }

static void open_action(struct rpcnet_call *c) { action(c); }

static int add_generate(struct rpcnet_app *app) {
  const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = open_action,
                                               .item = rpcnet_call_send, .end = rpcnet_call_end };
  return rpcnet_app_stream(app, "Inference.generate", &events);
}

static int add(int (*set_up)(struct rpcnet_app *app)) {
  const struct rpcnet_plugin p = { sizeof(p), RPCNET_PLUGIN_ABI_MAJOR, RPCNET_PLUGIN_ABI_MINOR,
                                   "trial", set_up };
  return rn_plugins_add(&p, "a.so", why, sizeof(why));
}

/* ---- the world ---- */

static void *take(size_t bytes) { return module_mem = zeroed(bytes); }

static int begin(void **state) {
  static const struct rn_module *const list[] = { &rn_module_plugins, NULL };
  void *const shared[RN_MODULES_MAX] = { NULL };
  const struct rn_tsc_pair before = rn_tsc_read();
  const int err = setup(state);
  topo.config.limits = (struct rn_config_limits){ .calls = CALLS, .connections = 64 };
  topo.config.plugins = (struct rn_config_plugins){ .load_count = 2,
                                                    .load[0].budget_ns = BUDGET_NS,
                                                    .load[1].budget_ns = BUDGET_NS,
                                                    .memory = MEMORY };
  control_mem = zeroed(rn_ring_footprint(&ring));
  control = (struct rn_control_ring){ .slot_count = 64, .bell_fd = -1, .stats = &control_stats };
  assert_int_equal(rn_ring_format(control_mem, &ring, rn_msg_schema(), 1), RN_OK);
  assert_int_equal(rn_ring_tx_attach(&control.tx, control_mem, &ring, rn_msg_schema()), RN_OK);
  assert_int_equal(rn_ring_rx_attach(&from_lcore, control_mem, &ring, rn_msg_schema()), RN_OK);
  const struct rn_module_env env = { .topo = &topo,
                                     .tsc_hz = rn_tsc_hz(before, rn_tsc_read()),
                                     .quic = w->server.q,
                                     .rpc = w->rpc_server,
                                     .control = &control };
  assert_int_equal(add(add_run), RN_OK);
  assert_int_equal(add(add_generate), RN_OK);
  assert_int_equal(rn_modules_init(&modules, list, &env, take, shared, why, sizeof(why)), RN_OK);
  return err;
}

static int begin_with_blocks(void **state) {
  speaks_blocks = true;
  return begin(state);
}

static int stop(void **state) {
  const int err = teardown(state);
  free(module_mem);
  free(control_mem);
  rn_plugins_forget();
  return err;
}

static struct rn_stats_plugins stats(void) {
  struct rn_lcore_stats st;
  rn_modules_publish(&modules, &st);
  return st.plugins;
}

static void on_done(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  struct outcome *o = user;
  (void)call;
  o->done++;
  if (r->err == RN_OK)
    snprintf(o->text, sizeof(o->text), "%.*s", (int)r->len, (const char *)r->data);
  else
    snprintf(o->text, sizeof(o->text), "%s", r->text);
}

static struct rn_rpc_client_call *send_call(void (*what)(struct rpcnet_call *c),
                                            struct outcome *o) {
  struct rn_rpc_client_call *c;
  action = what;
  o->done = 0;
  assert_int_equal(
      rn_rpc_client_call(w->rpc_client, w->client.conn, "run", "", 0, 1000 * MS, on_done, o, &c),
      RN_OK);
  return c;
}

static struct rn_rpc_client_call *start(void (*what)(struct rpcnet_call *c), struct outcome *o) {
  struct rn_rpc_client_call *c = send_call(what, o);
  run_ms(10);
  return c;
}

/* The result of a call, or the text of its error. */
static const char *answer(void (*what)(struct rpcnet_call *c)) {
  static struct outcome o;
  start(what, &o);
  assert_int_equal(o.done, 1);
  return o.text;
}

/* ---- setup ---- */

static int add_one_and_fail(struct rpcnet_app *app) {
  assert_int_equal(rpcnet_app_unary(app, "other", run_action), RPCNET_OK);
  return -7;
}

static int add_too_many(struct rpcnet_app *app) {
  char name[16];
  for (uint32_t i = 0; i < PLUGINS_METHODS_MAX; i++) {
    snprintf(name, sizeof(name), "m%u", i);
    rpcnet_app_unary(app, name, run_action);
  }
  return RPCNET_OK; /* the node remembers the error */
}

static void a_failed_setup_says_why_and_leaves_no_method(void **state) {
  (void)state;
  assert_int_equal(add(add_one_and_fail), RN_ERR_CONFIG);
  assert_string_equal(why, "plugin a.so: its setup failed with -7");
  assert_int_equal(add(add_run), RN_ERR_CONFIG);
  assert_string_equal(why, "plugin a.so: method run: the name is taken by a plugin");
  assert_int_equal(add(add_too_many), RN_ERR_CONFIG);
  assert_non_null(strstr(why, "method m254: all plugins together serve at most 256"));
  assert_int_equal(stats().methods, 2);
  assert_int_equal(rpcnet_app_unary(NULL, "late", run_action), RPCNET_ERROR);
  assert_int_equal(stats().misuse, 1);
}

/* ---- names ---- */

static void say_hello(struct rpcnet_call *c) { rpcnet_call_replyf(c, "hello"); }

static void access_rules_hold_for_a_plugin(void **state) {
  static const struct rn_config_access nobody = { .method = "ru*" };
  (void)state;
  assert_string_equal(answer(say_hello), "hello");
  rn_rpc_server_access(w->rpc_server, &nobody, 1);
  assert_non_null(strstr(answer(say_hello), "Permission denied: run"));
  assert_int_equal(stats().calls, 1);
}

static void send_one(struct rpcnet_call *c) {
  assert_int_equal(rpcnet_call_send(c, "plugin", 6), RPCNET_OK);
  rpcnet_call_end(c);
}

static void on_item(void *user, struct rn_rpc_client_call *call, const uint8_t *data, size_t len) {
  (void)call;
  assert_int_equal(len, 6);
  assert_memory_equal(data, "plugin", len);
  ((struct outcome *)user)->items++;
}

static void on_last(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  (void)call;
  ((struct outcome *)user)->done += r->err == RN_OK;
}

static void a_plugin_replaces_the_built_in_inference(void **state) {
  static const struct rn_rpc_stream_events events = { .item = on_item, .done = on_last };
  static struct outcome o;
  struct rn_rpc_client_call *c;
  (void)state;
  action = send_one;
  assert_int_equal(
      rn_rpc_client_stream(w->rpc_client, w->client.conn, "Inference.generate", 0, &events, &o, &c),
      RN_OK);
  assert_int_equal(rn_rpc_client_send(c, "prompt", 6), RN_OK);
  run_ms(10);
  assert_true(o.items == 1 && o.done == 1);
}

static void do_nothing(struct rpcnet_call *c) { (void)c; }

static void count_empty(void *user, struct rn_rpc_client_call *call, const uint8_t *data,
                        size_t len) {
  (void)call, (void)data;
  ((struct outcome *)user)->items += len == 0;
}

static void on_code(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  on_last(user, call, r);
  ((struct outcome *)user)->err = r->status != NULL ? r->status->code : RPCNET_CODE_OK;
}

static void only_a_plugin_that_expects_empty_items_gets_them(void **state) {
  static const struct rn_rpc_stream_events events = { .item = count_empty, .done = on_code };
  static const struct rn_context x = { .has = RN_HAS(BARE_ITEMS) };
  static struct outcome o[2];
  struct rn_rpc_client_call *c;
  (void)state;
  action = do_nothing;
  for (size_t i = 0; i < 2; i++) {
    assert_int_equal(rn_rpc_client_stream_with(w->rpc_client, w->client.conn, "Inference.generate",
                                               &x, 0, &events, &o[i], &c),
                     RN_OK);
    assert_int_equal(rn_rpc_client_send(c, "", 0), RN_OK);
    assert_int_equal(rn_rpc_client_send_end(c), RN_OK);
    run_ms(10);
    plugins_table.plugins[1].takes_empty = false; /* as with the ABI 1.1 */
  }
  assert_true(o[0].done == 1 && o[0].items == 1 && o[0].err == RPCNET_CODE_OK);
  assert_true(o[1].done == 1 && o[1].items == 0 && o[1].err == RPCNET_CODE_FAILED_PRECONDITION);
  assert_int_equal(stats().in_flight + stats().misuse, 0);
}

static void send_metadata_twice(struct rpcnet_call *c) {
  assert_int_equal(rpcnet_call_add_metadata(c, "k", "v", 1), RPCNET_OK);
  assert_int_equal(rpcnet_call_send_metadata(c), RPCNET_OK);
  assert_int_equal(rpcnet_call_send_metadata(c), RPCNET_OK);
}

static uint32_t head_has;

static void note_head(void *user, const struct rn_status *status) {
  (void)user;
  head_has = status->has;
}

static void metadata_goes_ahead_of_the_items(void **state) {
  static const struct rn_rpc_stream_events events = { .item = count_empty,
                                                      .done = on_code,
                                                      .head = note_head };
  static const struct rn_context x = { .has = RN_HAS(BARE_ITEMS) };
  static struct outcome o;
  struct rn_rpc_client_call *c;
  (void)state;
  action = send_metadata_twice;
  assert_int_equal(rn_rpc_client_stream_with(w->rpc_client, w->client.conn, "Inference.generate",
                                             &x, 0, &events, &o, &c),
                   RN_OK);
  run_ms(10);
  assert_int_equal(head_has, RN_HAS(AHEAD) | RN_HAS(METADATA) | RN_HAS(BARE_ITEMS));
  assert_int_equal(rn_rpc_client_send(c, "", 0), RN_OK);
  assert_int_equal(rn_rpc_client_send_end(c), RN_OK);
  run_ms(10);
  assert_true(o.done == 1 && o.items == 1 && o.err == RPCNET_CODE_OK);
}

static int add_echo(struct rpcnet_app *app) { return rpcnet_app_unary(app, "echo", run_action); }

static void a_plugin_may_have_the_name_of_an_example(void **state) {
  (void)state;
  assert_int_equal(add(add_echo), RN_OK);
}

/* ---- finishing ---- */

static void keep(struct rpcnet_call *c) { kept = c; }

static void answer_both(struct rpcnet_call *c) {
  rpcnet_call_replyf(kept, "first");
  rpcnet_call_replyf(c, "second");
}

static void a_later_handler_finishes_a_call(void **state) {
  static struct outcome o;
  (void)state;
  start(keep, &o);
  assert_int_equal(stats().in_flight, 1);
  assert_string_equal(answer(answer_both), "second");
  assert_string_equal(o.text, "first");
  assert_int_equal(stats().in_flight + stats().misuse, 0);
}

static void answer_twice(struct rpcnet_call *c) {
  rpcnet_call_replyf(kept = c, "once");
  rpcnet_call_replyf(c, "twice");
}

static void a_finished_call_cannot_reach_the_next_in_its_slot(void **state) {
  (void)state;
  assert_string_equal(answer(answer_twice), "once");
  assert_int_equal(stats().misuse, 1);
  assert_string_equal(answer(answer_both), "second");
  assert_true(stats().misuse > 1);
}

static void *answer_here(void *c) {
  rpcnet_call_reply(c, "thread", 6);
  return NULL;
}

static void ask_a_thread(struct rpcnet_call *c) {
  pthread_t thread;
  assert_int_equal(pthread_create(&thread, NULL, answer_here, c), 0);
  assert_int_equal(pthread_join(thread, NULL), 0);
  rpcnet_call_replyf(c, "lcore");
}

static void another_thread_cannot_use_a_call(void **state) {
  (void)state;
  assert_string_equal(answer(ask_a_thread), "lcore");
  assert_int_equal(stats().misuse, 1);
}

static void overfill(struct rpcnet_call *c) {
  assert_non_null(rpcnet_call_room(c, 10));
  rpcnet_call_done(c, 11);
}

static void no_more_than_the_room_is_sent(void **state) {
  (void)state;
  assert_non_null(strstr(answer(overfill), "the answer is longer than its room"));
  assert_int_equal(stats().misuse, 1);
}

/* ---- limits ---- */

static void forgotten_calls_reach_a_limit(void **state) {
  static struct outcome o;
  (void)state;
  for (uint32_t i = 0; i < 2 * CALLS; i++)
    rn_rpc_client_cancel(start(keep, &o));
  assert_non_null(strstr(answer(keep), "Internal error: server overloaded"));
  assert_int_equal(stats().cancelled, 2 * CALLS);
  assert_int_equal(stats().refused, 1);
}

static void wait_for_cancel(struct rpcnet_call *c) { rpcnet_call_on_cancel(c, say_hello); }

/* All of this arrives before the timer that delivers cancellations can fire. */
static void a_flood_of_cancelled_calls_leaves_slots_for_others(void **state) {
  static struct outcome o;
  (void)state;
  for (uint32_t i = 0; i < 4 * CALLS; i++) {
    struct rn_rpc_client_call *c = send_call(wait_for_cancel, &o);
    net_run(w->net, net_now(w->net) + 1, NULL, NULL);
    rn_rpc_client_cancel(c);
    net_run(w->net, net_now(w->net) + 1, NULL, NULL);
  }
  run_ms(10);
  assert_int_equal(stats().refused, 0);
  assert_int_equal(stats().cancelled, 4 * CALLS);
  assert_int_equal(stats().in_flight + stats().misuse, 0);
}

static void take_all(struct rpcnet_call *c) {
  size_t bytes = 0;
  assert_null(rpcnet_call_alloc(c, SIZE_MAX));
  for (void *p; (p = rpcnet_call_alloc(c, 1000)) != NULL; bytes += 1000)
    assert_int_equal((uintptr_t)p % 16, 0);
  assert_in_range(bytes, MEMORY / 4, MEMORY / 2);
  rpcnet_call_replyf(c, "full");
}

static void memory_is_limited_and_comes_back(void **state) {
  (void)state;
  assert_string_equal(answer(take_all), "full");
  assert_string_equal(answer(take_all), "full");
  assert_int_equal(stats().no_memory, 4);
  assert_int_equal(stats().memory_bytes, 0);
}

static void hoard(struct rpcnet_call *c) {
  wait_for_cancel(c);
  while (rpcnet_call_alloc(c, 1000) != NULL)
    ;
}

static void the_connection_with_most_memory_is_ended(void **state) {
  const struct rn_path path = { .local = w->client_host->addr, .remote = w->server_host->addr };
  static struct outcome first, second;
  struct rn_quic_conn *other;
  (void)state;
  start(hoard, &first);
  assert_int_equal(stats().ended, 0);
  for (int i = 0; i < 8 && stats().ended == 0; i++) {
    assert_int_equal(rn_quic_connect(w->client.q, net_now(w->net), &path, "localhost", &other),
                     RN_OK);
    run_ms(20);
    w->client.conn = other;
    start(hoard, &second);
  }
  assert_int_equal(stats().ended, 1);
  assert_int_equal(first.done, 1);
  assert_int_equal(stats().cancelled, 1);
  run_ms(1100); /* the other calls time out */
  assert_int_equal(stats().memory_bytes, 0);
}

/* ---- time ---- */

static uint64_t kernel_ns; /* 0: the real clock */

uint64_t __real_rn_sys_now_ns(void);
uint64_t __wrap_rn_sys_now_ns(void);
uint64_t __wrap_rn_sys_now_ns(void) { return kernel_ns != 0 ? kernel_ns : __real_rn_sys_now_ns(); }

static void look_at_the_time(struct rpcnet_call *c) {
  uint64_t left_ms[3];
  kernel_ns = net_now(w->net) - 10 * MS;
  for (int i = 0; i < 3; i++, kernel_ns += 150 * MS)
    left_ms[i] = rpcnet_call_left_ns(c) / MS;
  kernel_ns = 0;
  rpcnet_call_replyf(c, "%u %u %u", (unsigned)left_ms[0], (unsigned)left_ms[1],
                     (unsigned)left_ms[2]);
}

static void the_time_left_is_at_most_the_timeout_if_the_lcore_is_ahead(void **state) {
  (void)state;
  assert_int_equal(rn_rpc_server_limit(w->rpc_server, "run", 200 * MS, 0), RN_OK);
  assert_string_equal(answer(look_at_the_time), "200 60 0");
}

static void dawdle(struct rpcnet_call *c) {
  for (const uint64_t end_ns = rn_sys_now_ns() + BUDGET_NS * 3 / 2; rn_sys_now_ns() < end_ns;)
    ;
  rpcnet_call_replyf(c, "late");
}

static void each_overrun_is_counted_and_few_are_reported(void **state) {
  static const char who[] = "plugin trial: method run";
  static struct rn_msg m;
  (void)state;
  for (int i = 0; i < 3; i++)
    assert_string_equal(answer(dawdle), "late");
  assert_int_equal(stats().over_budget, 3);
  assert_int_equal(rn_msg_pop(&from_lcore, RN_MSG_TO_CONTROL, &m), RN_OK);
  assert_int_equal(m.type, RN_MSG_PLUGIN_SLOW);
  assert_in_range(m.plugin_slow.took_ns, BUDGET_NS, 1000 * BUDGET_NS);
  assert_memory_equal(m.tail, who, sizeof(who) - 1);
  assert_int_equal(rn_msg_pop(&from_lcore, RN_MSG_TO_CONTROL, &m), RN_ERR_AGAIN);
  for (int i = 0; i < 10; i++) { /* calls keep the connection open */
    run_ms(1000);
    answer(overfill);
  }
  answer(dawdle);
  assert_int_equal(rn_msg_pop(&from_lcore, RN_MSG_TO_CONTROL, &m), RN_OK);
  /* On a busy machine, the short calls may overrun too. */
  assert_in_range(m.plugin_slow.runs, 3, stats().over_budget - 1);
}

int main(void) {
#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, stop)
  const struct CMUnitTest tests[] = {
    CASE(a_failed_setup_says_why_and_leaves_no_method),
    CASE(access_rules_hold_for_a_plugin),
    CASE(a_plugin_replaces_the_built_in_inference),
    cmocka_unit_test_setup_teardown(metadata_goes_ahead_of_the_items, begin_with_blocks, stop),
    cmocka_unit_test_setup_teardown(only_a_plugin_that_expects_empty_items_gets_them,
                                    begin_with_blocks, stop),
    CASE(a_plugin_may_have_the_name_of_an_example),
    CASE(a_later_handler_finishes_a_call),
    CASE(a_finished_call_cannot_reach_the_next_in_its_slot),
    CASE(another_thread_cannot_use_a_call),
    CASE(no_more_than_the_room_is_sent),
    CASE(forgotten_calls_reach_a_limit),
    CASE(a_flood_of_cancelled_calls_leaves_slots_for_others),
    CASE(memory_is_limited_and_comes_back),
    CASE(the_connection_with_most_memory_is_ended),
    CASE(the_time_left_is_at_most_the_timeout_if_the_lcore_is_ahead),
    CASE(each_overrun_is_counted_and_few_are_reported),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
