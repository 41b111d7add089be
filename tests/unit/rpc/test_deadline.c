/* Which timer ends a call, what its error says, and how director and worker count it. All timeouts
 * are auto, unless a case sets one. */
#include "rn_cases.h"

#include "forward_world.h"
#include "wire/reason.h"

#include "rpc/deadline.h"

#define SECOND_NS   (1000 * MS)
#define LARGE_BYTES 30000u /* the worker is not told the route's timeout */
enum { ALL_SPEAK = 15, CLIENT_SPEAKS_H3 = 14 };

static struct {
  struct rn_call *held; /* on the worker */
  bool timed_out;
  struct outcome o;
  struct rn_status status;
  char text[RN_DEADLINE_TEXT_BYTES];
  enum rpcnet_code logged;
  uint64_t logged_wait_ns;
  struct rn_meters worker_meters, director_meters;
  struct rn_metering metering;
} t;

static void on_request(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)params, (void)len;
  t.held = c;
}

static void on_open(struct rn_call *c) {
  t.held = c;
  assert_int_equal(rn_call_item(c, "one", 3), RN_OK);
}

static void on_cancel(struct rn_call *c) {
  t.timed_out = rn_call_timed_out(c);
  t.held = NULL;
}

static void on_ended(void *ctx, const struct rn_rpc_arrival *a, const struct rn_rpc_ending *e) {
  (void)ctx, (void)a;
  t.logged = e->code;
  t.logged_wait_ns = e->wait != NULL ? e->wait->sum_ns : 0;
}

static struct rn_rpc_server *worker(void) { return world->workers[0].server; }

static void configure(struct rn_rpc_server *v, uint64_t timeout_ns, uint64_t ceiling_ns) {
  const struct rn_rpc_server_config cfg = { .max_request_bytes = 1u << 20,
                                            .max_item_bytes = 100,
                                            .request_timeout_ns = timeout_ns,
                                            .max_deadline_ns = ceiling_ns };
  assert_int_equal(rn_rpc_server_configure(v, &cfg), RN_OK);
}

static int start(uint64_t who) {
  static const struct rn_handler job = { .name = "job",
                                         .request = on_request,
                                         .cancel = on_cancel };
  static const struct rn_handler steps = {
    .name = "steps", .kind = RN_HANDLER_STREAMING, .open = on_open, .cancel = on_cancel
  };
  static const struct rn_rpc_hooks hooks = { .ended = on_ended, .every_end = true };
  memset(&t, 0, sizeof(t));
  world_prepare();
  director_world_speak(world, who);
  world->workers[0].server_limits.methods += 2;
  world->dir.base.params.config.keep_alive_ns = world->workers[0].base.params.config.keep_alive_ns =
      5 * SECOND_NS;
  world_start();

  rn_metering_init(&t.metering, t.director_meters.of, RN_METERS);
  world->dir.routes[0].r.metering = &t.metering;
  world->dir.routes[0].cfg.timeout_ns = RN_CONFIG_AUTO_NS;
  configure(worker(), RN_CONFIG_AUTO_NS, 3600 * SECOND_NS);
  configure(world->dir.server, RN_CONFIG_AUTO_NS, 3600 * SECOND_NS);
  rn_rpc_server_meter(worker(), &t.worker_meters);
  rn_rpc_server_hooks(worker(), &hooks);
  return rn_rpc_server_add(worker(), &job) | rn_rpc_server_add(worker(), &steps);
}

static int setup(void **state) {
  (void)state;
  return start(ALL_SPEAK);
}

static int setup_h3(void **state) {
  (void)state;
  return start(CLIENT_SPEAKS_H3);
}

static void on_result(void *user, struct rn_rpc_client_call *c, const struct rn_rpc_result *r) {
  on_done(user, c, r);
  t.status = r->status != NULL ? *r->status : (struct rn_status){ 0 };
  const char *text = strstr(r->text, "Request timeout");
  if (t.status.text_bytes > 0)
    snprintf(t.text, sizeof(t.text), "%.*s", t.status.text_bytes, t.status.text);
  else
    snprintf(t.text, sizeof(t.text), "%s", text != NULL ? text : r->text);
}

static void drop_item(void *user, struct rn_rpc_client_call *c, const uint8_t *data, size_t len) {
  (void)user, (void)c, (void)data, (void)len;
}

/* ms 0: no deadline. The client has no timer of its own. */
static struct rn_context deadline(uint64_t ms) {
  return (struct rn_context){ .has = ms != 0 ? RN_HAS(TIME_LEFT) : 0, .time_left_ns = ms * MS };
}

static struct rn_rpc_client_call *job(uint64_t deadline_ms, size_t bytes) {
  static const uint8_t params[LARGE_BYTES];
  const struct rn_context x = deadline(deadline_ms);
  struct rn_rpc_client_call *c = NULL;
  forget(&t.o);
  assert_int_equal(rn_rpc_client_call_copied(world->client.client, world->conn, "job", &x, params,
                                             bytes, 0, on_result, &t.o, &c),
                   RN_OK);
  return c;
}

static struct rn_rpc_client_call *steps(uint64_t deadline_ms) {
  static const struct rn_rpc_stream_events events = { .item = drop_item, .done = on_result };
  const struct rn_context x = deadline(deadline_ms);
  struct rn_rpc_client_call *c = NULL;
  forget(&t.o);
  assert_int_equal(rn_rpc_client_stream_with(world->client.client, world->conn, "steps", &x, 0,
                                             &events, &t.o, &c),
                   RN_OK);
  return c;
}

static void times_out_after(uint64_t ms, const char *text) {
  run_ms(ms - 100);
  assert_int_equal(t.o.done, 0);
  run_ms(1200);
  assert_int_equal(t.status.code, RPCNET_CODE_DEADLINE_EXCEEDED);
  assert_memory_equal(t.text, "Request timeout: ", 17);
  assert_string_equal(t.text + 17, text);
}

static struct rn_meter_copy sum_of(const struct rn_meters *meters) {
  struct rn_meter_copy sum = { 0 }, one;
  for (const struct rn_meter *m = meters->of; rn_meter_read(m, &one); m++)
    rn_meter_merge(&sum, &one);
  return sum;
}

static void both_have_failures(uint64_t count) {
  run_ms(100);
  rn_metering_sent(rn_rpc_server_metering(worker()), 0); /* as an lcore does after its turn */
  assert_int_equal(sum_of(&t.director_meters).failures, count);
  assert_int_equal(sum_of(&t.worker_meters).failures, count);
  assert_int_equal(sum_of(&t.worker_meters).in_flight, 0);
}

/* ---- which timer holds ---- */

TEST_WITH(a_deadline_outlasts_the_defaults, setup, teardown) {
  job(120000, 1);
  run_ms(100);
  assert_int_equal(rn_call_limit_ns(t.held), rn_call_deadline(t.held));
  times_out_after(119900, "the caller's deadline has passed");
  steps(120000);
  times_out_after(120000, "the caller's deadline has passed");
  both_have_failures(2);
}

TEST_WITH(calls_without_a_deadline_have_the_defaults, setup, teardown) {
  job(0, 1);
  times_out_after(
      30000, "no answer within 30 s (director.routes[].timeout, for a call without a deadline)");
  world->dir.routes[0].cfg.timeout_ns = 0;
  job(0, 1);
  times_out_after(35000,
                  "no answer within 35 s (rpc.request_timeout, for a call without a deadline)");
}

TEST_WITH(a_timeout_that_is_set_to_its_default_holds, setup, teardown) {
  configure(worker(), RN_CONFIG_REQUEST_TIMEOUT_NS, SECOND_NS);
  job(120000, 1);
  times_out_after(35000, "no answer within 35 s (rpc.request_timeout)");
  world->dir.routes[0].cfg.timeout_ns = RN_CONFIG_ROUTE_TIMEOUT_NS;
  job(120000, 1);
  times_out_after(30000, "no answer within 30 s (director.routes[].timeout)");
}

TEST_WITH(the_ceiling_holds_on_each_node, setup, teardown) {
  configure(worker(), RN_CONFIG_AUTO_NS, 50 * SECOND_NS);
  job(120000, 1);
  times_out_after(50000, "no answer within 50 s (rpc.max_deadline)");
  configure(world->dir.server, RN_CONFIG_AUTO_NS, 40 * SECOND_NS);
  job(120000, 1);
  times_out_after(40000, "no answer within 40 s (rpc.max_deadline of the director)");
}

static void keep_bytes(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                       bool fin) {
  (void)owner;
  if (len > 0)
    keep(&t.o, data, len);
  if (fin)
    rn_quic_stream_reset(s, 0);
}

static void half_a_request_gets(uint64_t deadline_ms, const char *text) {
  static const struct rn_quic_stream_events events = { .data = keep_bytes };
  const struct rn_context x = deadline_ms != 0 ? deadline(deadline_ms) : (struct rn_context){ 0 };
  uint8_t bytes[2000] = { 0 };
  struct rn_quic_stream *s = NULL;
  rn_wire_request_head(bytes + rn_context_put(&x, bytes, sizeof(bytes)), 1, "job", 3, 4000);
  assert_int_equal(rn_quic_stream_open(world->conn, &s), RN_OK);
  rn_quic_stream_own(s, &events, NULL);
  assert_int_equal(rn_quic_stream_write(s, bytes, sizeof(bytes), false), RN_OK);
  run_ms(deadline_ms + 37000);
  assert_true(t.o.len > 0 && memmem(t.o.data, t.o.len, text, strlen(text)) != NULL);
  forget(&t.o);
}

TEST_WITH(a_client_that_stops_sending_has_its_deadline_or_the_default, setup, teardown) {
  half_a_request_gets(0, "no more of the request came within 30 s (director.routes[].timeout)");
  world->dir.routes[0].cfg.timeout_ns = 0;
  half_a_request_gets(0, "no more of the request came within 35 s (rpc.request_timeout)");
  both_have_failures(0);
  half_a_request_gets(50000, "deadline has passed");
}

/* ---- how calls count ---- */

static void cancel_after(struct rn_rpc_client_call *c, uint64_t ms) {
  run_ms(ms);
  rn_rpc_client_cancel(c);
}

TEST_WITH(only_a_cancellation_at_the_deadline_is_a_failure, setup, teardown) {
  cancel_after(job(500, 1), 400);
  both_have_failures(0);
  assert_true(!t.timed_out && t.logged == RPCNET_CODE_CANCELLED);
  cancel_after(job(500, 1), 480);
  both_have_failures(1);
  assert_true(t.timed_out && t.logged == RPCNET_CODE_DEADLINE_EXCEEDED);
  cancel_after(steps(500), 480);
  both_have_failures(2);
  assert_true(stats()->cancelled == 1 && stats()->errors_expired == 2);
  assert_true(worker_stats(0)->cancelled == 1 && worker_stats(0)->errors_timeout == 2);
}

TEST_WITH(a_caller_can_say_that_its_time_is_over, setup, teardown) {
  struct rn_rpc_client_call *c = job(500, 1);
  run_ms(100);
  rn_rpc_client_expire(c);
  both_have_failures(1);
}

TEST_WITH(the_fixed_timeout_of_the_rust_crate_is_a_deadline, setup_h3, teardown) {
  world->dir.routes[0].cfg.timeout_ns = 0;
  cancel_after(job(0, 1), 29000);
  cancel_after(job(0, 1), 31000);
  both_have_failures(0);
  cancel_after(job(0, 1), 30000);
  both_have_failures(1);
}

TEST_WITH(the_worker_counts_the_timeout_of_the_route, setup, teardown) {
  world->dir.routes[0].cfg.timeout_ns = 200 * MS;
  job(0, 1);
  job(0, LARGE_BYTES);
  steps(0);
  run_ms(500);
  both_have_failures(3);
}

TEST_WITH(a_call_that_expires_while_it_waits_has_not_run, setup, teardown) {
  configure(worker(), SECOND_NS, 0);
  job(0, 1);
  run_ms(50);
  rn_call_wait(t.held);
  assert_int_equal(sum_of(&t.worker_meters).waiting, 1);
  times_out_after(950, "no place was free within 1 s (rpc.request_timeout)");
  assert_true((t.status.has & RN_HAS(NOT_RUN)) != 0);
  const struct rn_meter_copy m = sum_of(&t.worker_meters);
  assert_true(m.waiting == 0 && m.waited == 1 && m.waited_ns == t.logged_wait_ns);
  assert_in_range(m.waited_ns, 900 * MS, SECOND_NS);
  job(0, 1);
  run_ms(50);
  rn_call_wait(t.held);
  rn_call_wait_ends(t.held);
  times_out_after(950, "no answer within 1 s (rpc.request_timeout)");
  assert_true((t.status.has & RN_HAS(NOT_RUN)) == 0);
  job(0, 1);
  run_ms(50);
  rn_call_has_run(t.held);
  rn_call_wait(t.held);
  times_out_after(950, "no place was free within 1 s (rpc.request_timeout)");
  assert_true((t.status.has & RN_HAS(NOT_RUN)) == 0);
}

TEST_WITH(overload_is_a_failure_and_a_handlers_quota_is_not, setup, teardown) {
  job(0, 1);
  run_ms(50);
  rn_call_fail(t.held, &(struct rn_status){ .code = RPCNET_CODE_RESOURCE_EXHAUSTED,
                                            .text = "quota",
                                            .text_bytes = 5 });
  both_have_failures(0);
  job(0, 1);
  run_ms(50);
  const struct rn_status full = rn_reason_status(RN_REASON_FWD_QUEUE, RN_HAS(NOT_RUN));
  rn_call_reject(t.held, &full);
  both_have_failures(1);
  assert_true(t.status.code == RPCNET_CODE_RESOURCE_EXHAUSTED &&
              (t.status.has & RN_HAS(NOT_RUN)) != 0);
  assert_int_equal(sum_of(&t.director_meters).refused, 1);
}
