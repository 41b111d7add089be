/* What a director does with the context of a call and the status of its answer, for each ALPN name
 * of client and worker. */
#include "rn_cases.h"

#include "forward_world.h"

#include "rpc/forward/forward_priv.h"
#include "wire/context.h"
#include "wire/reason.h"

enum { CLIENT = 1, WORKERS = 14 }; /* who speaks rpcnet/1 */
#define LINK_NS            (2 * MS)
#define SILENT_TOKEN_BYTES 1 /* a stream with such a token sends one item, and then nothing */

/* What the worker's handler has seen. */
static struct {
  int calls, cancels;
  struct rn_context x;
  uint64_t left_ns;
  size_t token_bytes;
} seen;

/* What the client has got. */
static struct {
  struct outcome o;
  struct rn_status st;
  size_t metadata_bytes;
  char text[64];
} got;

static uint8_t filler[RN_BLOCK_FIELDS_MAX];
/* Such a call does not wait for a worker that cannot be reached. */
static const struct rn_context with_standby = { .has = RN_HAS(STANDBY) };

static size_t value_bytes(struct rn_fields fields) {
  struct rn_metadata m;
  size_t bytes = 0;
  while (rn_metadata_next(&fields, &m))
    bytes += m.value_bytes;
  return bytes;
}

static struct rn_fields metadata(size_t bytes) {
  static uint8_t fields[RN_BLOCK_FIELDS_MAX];
  size_t len = 0;
  assert_int_equal(rn_metadata_add(fields, sizeof(fields), &len, "token", filler, bytes), RN_OK);
  return (struct rn_fields){ fields, len };
}

static void see(struct rn_call *c) {
  seen.calls++;
  rn_call_context(c, &seen.x);
  seen.token_bytes = value_bytes(seen.x.fields);
  seen.left_ns = rn_call_deadline(c) != 0 ? rn_call_deadline(c) - rn_call_now(c) : UINT64_MAX;
}

static void add_metadata(struct rn_call *c) {
  const struct rn_fields fields = metadata(seen.token_bytes);
  assert_int_equal(rn_call_add_metadata(c, fields.data, fields.len), RN_OK);
}

static void turn_back(struct rn_call *c) {
  const struct rn_status busy = rn_reason_status(RN_REASON_APP_BUSY, RN_HAS(NOT_RUN));
  rn_call_send_back(c, &busy);
}

static void not_found(struct rn_call *c) {
  rn_call_fail(c, &(struct rn_status){ .has = RN_HAS(CODE) | RN_HAS(TEXT),
                                       .code = RPCNET_CODE_NOT_FOUND,
                                       .text = "nobody",
                                       .text_bytes = 6 });
}

/* Answers with as much metadata as it got. The first byte of params: 'f' fails, 'w' waits. With
 * 'l', the first two tries wait, and the third finds no place. */
static void on_request(struct rn_call *c, const uint8_t *params, size_t len) {
  see(c);
  if (params[0] == 'w' || (params[0] == 'l' && seen.calls < 3))
    return;
  if (params[0] == 'l' && seen.calls == 3) {
    turn_back(c);
    return;
  }
  add_metadata(c);
  if (params[0] == 'f')
    not_found(c);
  else
    rn_call_reply(c, params, len);
}

static void on_open(struct rn_call *c) {
  see(c);
  assert_int_equal(rn_call_item(c, "one", 3), RN_OK);
  if (seen.token_bytes == SILENT_TOKEN_BYTES)
    return;
  add_metadata(c);
  not_found(c);
}

static void on_cancel(struct rn_call *c) {
  (void)c;
  seen.cancels++;
}

static void start(uint64_t who) {
  static const struct rn_handler unary = {
    .name = "tell", .request = on_request, .cancel = on_cancel, .keeps_time = true
  };
  static const struct rn_handler streaming = { .name = "tell_items",
                                               .kind = RN_HANDLER_STREAMING,
                                               .open = on_open };
  director_world_speak(world, who);
  for (uint32_t i = 0; i < world->worker_count; i++)
    world->workers[i].server_limits.methods += 2;
  world_start();
  for (uint32_t i = 0; i < world->worker_count; i++) {
    assert_int_equal(rn_rpc_server_add(world->workers[i].server, &unary), RN_OK);
    assert_int_equal(rn_rpc_server_add(world->workers[i].server, &streaming), RN_OK);
  }
}

static int setup(void **state) {
  (void)state;
  world_prepare();
  return 0;
}

static void on_result(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  on_done(user, call, r);
  if (r->status == NULL)
    return;
  got.st = *r->status;
  got.metadata_bytes = value_bytes(r->status->fields);
  (void)snprintf(got.text, sizeof(got.text), "%.*s", got.st.text_bytes,
                 got.st.text_bytes > 0 ? got.st.text : "");
}

static void clear(void) {
  memset(&seen, 0, sizeof(seen));
  memset(&got, 0, sizeof(got));
}

static void finish(uint64_t ms) {
  run_ms(ms);
  assert_int_equal(got.o.done, 1);
  free(got.o.data);
}

static void call_for(const char *method, const struct rn_context *x, const void *params, size_t len,
                     uint64_t ms) {
  clear();
  assert_int_equal(rn_rpc_client_call_copied(world->client.client, world->conn, method, x, params,
                                             len, 0, on_result, &got.o, NULL),
                   RN_OK);
  finish(ms);
}

static void tell(const struct rn_context *x, const char *params) {
  call_for("tell", x, params, strlen(params), 300);
}

static void tell_items(const struct rn_context *x) {
  static const struct rn_rpc_stream_events ev = { .item = on_item, .done = on_result };
  struct rn_rpc_client_call *c;
  clear();
  assert_int_equal(rn_rpc_client_stream_with(world->client.client, world->conn, "tell_items", x, 0,
                                             &ev, &got.o, &c),
                   RN_OK);
  finish(300);
}

static struct rn_context full(size_t token_bytes, uint64_t left_ns) {
  return (struct rn_context){ .has = RN_HAS(TRACE) | RN_HAS(METADATA) | RN_HAS(TIME_LEFT),
                              .trace = { .trace_id = { 7 }, .span_id = { 8 } },
                              .time_left_ns = left_ns,
                              .fields = metadata(token_bytes) };
}

/* ---- cases ---- */

/* The sizes lie around the call's own room, a packet and a buffer. */
TEST_WITH(context_and_status_of_any_size_pass, setup, teardown) {
  static const size_t sizes[] = { 0, 40, 140, 150, 160, 1100, 1500, 4200, 6000 };
  (void)state;
  start(CLIENT | WORKERS);
  for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
    struct rn_context x = full(sizes[i], 1000 * MS);
    tell(&x, "hello");
    assert_int_equal(got.o.err, RN_OK);
    assert_int_equal(got.o.len, 5);
    assert_int_equal(seen.token_bytes, sizes[i]);
    assert_int_equal(seen.x.trace.trace_id[0], 7);
    assert_int_equal(got.metadata_bytes, sizes[i]);
    x = full(sizes[i], 1000 * MS);
    tell_items(&x);
    assert_int_equal(got.o.items, 2);
    assert_int_equal(got.st.code, RPCNET_CODE_NOT_FOUND);
    assert_string_equal(got.text, "nobody");
    assert_int_equal(got.metadata_bytes, sizes[i]);
    assert_true(world->dir.reply.is_answer);
  }
}

TEST_WITH(the_director_subtracts_its_own_time, setup, teardown) {
  start(CLIENT | WORKERS);
  const struct rn_context x = full(0, 1000 * MS);
  tell(&x, "a"); /* waits for the handshake with the worker */
  assert_in_range(seen.left_ns, 900 * MS, 1000 * MS - 2 * LINK_NS);
  tell(&x, "a");
  assert_int_equal(seen.left_ns, 1000 * MS);
}

TEST_WITH(the_route_limits_the_time_of_a_small_request_alone, setup, teardown) {
  static uint8_t large[100000];
  (void)state;
  start(WORKERS);
  tell(NULL, "a");
  tell(NULL, "a");
  assert_int_equal(seen.left_ns, 5000 * MS);
  call_for("tell", NULL, large, sizeof(large), 1000);
  assert_int_equal(got.o.len, sizeof(large));
  assert_int_equal(seen.left_ns, UINT64_MAX);
  tell_items(NULL);
  assert_int_equal(seen.left_ns, UINT64_MAX);
}

TEST_WITH(a_client_over_h3_gets_no_blocks, setup, teardown) {
  world->dir.routes[0].r.wants_load = true;
  start(WORKERS);
  tell(NULL, "fail");
  assert_string_equal(got.o.text, "Stream error: nobody");
  assert_int_equal(world->dir.reply.code, RPCNET_CODE_NOT_FOUND);
  assert_true(world->dir.reply.is_answer);
  assert_int_equal(world->dir.reports, 1);
  tell_items(NULL);
  assert_int_equal(got.o.err, RN_OK);
  assert_int_equal(got.o.items, 2);
  assert_int_equal(stats()->response_bytes,
                   RN_WIRE_ERROR_HEAD_BYTES + 6 + (4 + 3) + (4 + strlen(RN_WIRE_FAILED_TEXT)) + 4);
}

/* A try that counts as closed would make the director ignore the client's reset. */
TEST_WITH(a_whole_request_gets_its_fin_and_bytes_behind_it_are_dropped, setup, teardown) {
  uint8_t request[RN_WIRE_REQUEST_HEAD_BYTES(4) + 1];
  struct rn_quic_stream *s = NULL;
  start(WORKERS);
  tell(NULL, "ready");
  rn_wire_request_head(request, 1, "tell", 4, 1);
  request[sizeof(request) - 1] = 'w';
  assert_int_equal(rn_quic_stream_open(world->conn, &s), RN_OK);
  assert_int_equal(rn_quic_stream_write(s, request, sizeof(request), false), RN_OK);
  run_ms(100);
  assert_int_equal(rn_quic_stream_write(s, "more", 4, false), RN_OK);
  run_ms(100);
  const struct fwd_call *k = RN_LIST_ENTRY(world->dir.forward->calls.next, struct fwd_call, node);
  assert_int_equal(stats()->in_flight, 1);
  assert_true(k->last->fin_sent);
  assert_false(k->last->closed);
  rn_quic_stream_reset(s, 0);
  run_ms(100);
  assert_int_equal(seen.cancels, 1);
}

TEST_WITH(a_worker_over_h3_gets_no_blocks, setup, teardown) {
  start(CLIENT);
  const struct rn_context x = full(3000, 1000 * MS);
  tell(&x, "hello");
  assert_int_equal(got.o.len, 5);
  assert_int_equal(seen.token_bytes, 0);
  tell(&x, "fail");
  assert_string_equal(got.o.text, "Stream error: nobody");
  assert_false(world->dir.reply.is_answer);
  tell_items(&x);
  assert_int_equal(got.o.err, RN_OK);
  assert_int_equal(got.o.items, 2);
}

/* The node says that it is of this cluster. With directors, its answer takes several packets. */
static void name_worker(uint32_t idx, const char *name, uint32_t directors) {
  static const char zone[] = "a zone with a name that is long enough";
  struct rn_builtin_info *info = &world->workers[idx].info;
  struct rn_listed_director listed[RN_DIRECTOR_LIST_MAX];
  size_t len = 0;
  for (uint32_t i = 0; i < directors; i++)
    listed[i] = (struct rn_listed_director){ .addr.family = 4, .zone = { zone, strlen(zone) } };
  rn_director_list_put(info->directors, &len, listed, directors,
                       &(struct rn_director_facts){ .cluster = { name, strlen(name) } });
  info->directors_bytes = (uint32_t)len;
}

TEST_WITH(a_node_of_another_cluster_gets_no_call, setup, teardown) {
  static const struct {
    const char *name;
    uint32_t directors;
    int calls;
  } rows[] = { { "shop", 0, 1 }, { "shop2", 0, 0 },    { "sho", 0, 0 },
               { "", 0, 1 },     { "staging", 30, 0 }, { "shop", 30, 1 } };
  (void)state;
  world->dir.pool_params.config.cluster = "shop";
  start(CLIENT | WORKERS);
  for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
    rn_pool_drop(world->dir.pool, &world->workers[0].host->addr);
    rn_pool_revive(world->dir.pool, &world->workers[0].host->addr);
    name_worker(0, rows[i].name, rows[i].directors);
    tell(&with_standby, "a");
    assert_int_equal(seen.calls, rows[i].calls);
    assert_int_equal(got.o.err, rows[i].calls > 0 ? RN_OK : RN_ERR_REFUSED);
    assert_int_equal((got.st.has & RN_HAS(NOT_RUN)) != 0, rows[i].calls == 0);
  }
}

TEST_WITH(a_load_report_is_for_the_director_alone, setup, teardown) {
  start(CLIENT | WORKERS);
  tell(&(struct rn_context){ .has = RN_HAS(WANTS_LOAD) }, "a");
  assert_int_equal(world->dir.reports, 0);
  world->dir.routes[0].r.wants_load = true;
  tell(NULL, "a");
  assert_int_equal(world->dir.reports, 1);
  assert_int_equal(got.st.has & (RN_HAS_LOAD | RN_HAS(METADATA)), RN_HAS(METADATA));
}

static void expires(uint64_t who) {
  start(who);
  tell(NULL, "a");
  const struct rn_context x = full(0, 100 * MS);
  call_for("tell", &x, "w", 1, 120);
  assert_int_equal(got.st.code, RPCNET_CODE_DEADLINE_EXCEEDED);
  assert_int_equal(got.st.has & RN_HAS(NOT_RUN), 0);
  assert_int_equal(seen.cancels, 1);
  assert_int_equal(stats()->errors_expired, 1);
  assert_int_equal(world->dir.workers[0].ended[RN_FORWARD_LATE], 1);
}

TEST_WITH(the_callers_time_ends_a_call, setup, teardown) { expires(CLIENT | WORKERS); }

TEST_WITH(the_callers_time_ends_a_call_to_a_worker_over_h3, setup, teardown) { expires(CLIENT); }

TEST_WITH(a_stream_that_expires_ends_with_its_trailer, setup, teardown) {
  start(CLIENT | WORKERS);
  const struct rn_context x = full(SILENT_TOKEN_BYTES, 100 * MS);
  tell_items(&x);
  assert_int_equal(stats()->errors_expired, 1);
  assert_int_equal(got.o.items, 2);
  assert_int_equal(got.st.code, RPCNET_CODE_DEADLINE_EXCEEDED);
}

TEST_WITH(a_call_that_expires_while_it_waits_for_a_connection_never_runs, setup, teardown) {
  start(CLIENT);
  const struct rn_context x = full(0, LINK_NS);
  tell(&x, "a");
  assert_int_equal(got.st.code, RPCNET_CODE_DEADLINE_EXCEEDED);
  assert_true(got.st.has & RN_HAS(NOT_RUN));
  assert_int_equal(seen.calls, 0);
}

TEST_WITH(a_retry_has_the_context_and_the_time_that_is_left_then, setup, teardown) {
  world->dir.routes[0].cfg.idempotent = true;
  world->dir.routes[0].cfg.try_timeout_ns = 200 * MS;
  start(CLIENT | WORKERS);
  tell(NULL, "a");
  cut_off(0);
  set_there(true, true, false);
  world->dir.next = 0;
  const struct rn_context x = full(5000, 1000 * MS);
  call_for("tell", &x, "a", 1, 600);
  assert_int_equal(got.o.err, RN_OK);
  assert_int_equal(seen.calls, 2);
  assert_int_equal(seen.token_bytes, 5000);
  assert_in_range(seen.left_ns, 700 * MS, 800 * MS);
}

/* The only worker that the call has not tried is known to be unreachable. */
TEST_WITH(a_call_that_has_lost_two_tries_still_waits_for_a_place, NULL, teardown) {
  world_prepare_with(4);
  world->dir.routes[0].cfg.idempotent = true;
  start(CLIENT | WORKERS | 1u << 4);
  set_there(false, false, false);
  cut_off(3);
  call_for("tell", &with_standby, "a", 1, 1020);
  assert_int_equal(got.st.code, RPCNET_CODE_UNAVAILABLE);
  set_there(true, true, true);
  world->dir.next = 0;
  world->dir.routes[0].cfg.try_timeout_ns = 40 * MS;
  call_for("tell", NULL, "l", 1, 600);
  assert_string_equal(got.o.text, "");
  assert_int_equal(seen.calls, 4);
  assert_int_equal(world->dir.workers[3].ended[RN_FORWARD_UNREACHED], 2);
}

TEST_WITH(the_directors_own_errors_have_codes, setup, teardown) {
  set_there(false, false, false);
  start(CLIENT | WORKERS);
  tell(NULL, "a");
  assert_int_equal(got.st.code, RPCNET_CODE_UNAVAILABLE);
  assert_true(got.st.has & RN_HAS(NOT_RUN));
  tell_items(NULL);
  assert_int_equal(got.st.code, RPCNET_CODE_UNAVAILABLE);
  assert_string_equal(got.text, RN_WIRE_NO_WORKERS);
}

/* The director has none of these methods. The shorter names are less than the head of a request. */
TEST_WITH(a_draining_director_refuses_each_stream_as_not_run, setup, teardown) {
  static const char *const names[] = { "J.a", "tell_items", "Inference.of_a_service" };
  static const struct rn_rpc_stream_events ev = { .item = on_item, .done = on_result };
  static const uint8_t zeros[40];
  (void)state;
  start(CLIENT | WORKERS);
  rn_rpc_server_drain(world->dir.server);
  for (size_t i = 0; i < 2 * sizeof(names) / sizeof(names[0]); i++) {
    struct rn_rpc_client_call *c;
    clear();
    assert_int_equal(rn_rpc_client_stream_with(world->client.client, world->conn, names[i / 2],
                                               NULL, 0, &ev, &got.o, &c),
                     RN_OK);
    if (i % 2 == 1)
      assert_int_equal(rn_rpc_client_send(c, zeros, sizeof(zeros)), RN_OK);
    finish(50);
    assert_true(got.st.has & RN_HAS(NOT_RUN));
    assert_int_equal(got.st.text_bytes, strlen(RN_WIRE_DRAINING));
    assert_memory_equal(got.text, RN_WIRE_DRAINING, sizeof(got.text) - 1);
  }
}

TEST_WITH(a_context_without_room_for_the_caller_is_refused, setup, teardown) {
  start(CLIENT | WORKERS);
  const struct rn_context x = { .has = RN_HAS(METADATA),
                                .fields = metadata(RN_BLOCK_FIELDS_MAX - 20) };
  tell(&x, "a");
  assert_int_equal(got.st.code, RPCNET_CODE_RESOURCE_EXHAUSTED);
  assert_int_equal(stats()->errors_context, 1);
  assert_int_equal(seen.calls, 0);
}

/* Plays a worker that answers each request with the bytes of its params. */
static void *route_all(void *ctx, enum rn_handler_kind kind, const char *name, size_t len) {
  (void)kind, (void)name, (void)len;
  return ctx;
}

static void answer_raw(void *ctx, void *route, const struct rn_rpc_arrival *a, const uint8_t *bytes,
                       size_t len, bool fin) {
  const size_t head = RN_WIRE_REQUEST_HEAD_BYTES(a->method_bytes);
  (void)ctx, (void)route, (void)fin;
  assert_int_equal(rn_quic_stream_write(a->s, bytes + head, len - head, true), RN_OK);
}

TEST_WITH(a_malformed_status_is_the_workers_failure, setup, teardown) {
  static const char *const answers[] = { "\x7f\xff", "\x02\x09\x05", "\x30\x09", "\x03\x09\x01\x05",
                                         "" };
  static const struct rn_rpc_diversion raw = { .route = route_all,
                                               .take = answer_raw,
                                               .ctx = &seen };
  (void)state;
  start(CLIENT | WORKERS);
  rn_rpc_server_divert(world->workers[0].server, &raw);
  for (uint32_t i = 0; i < sizeof(answers) / sizeof(answers[0]); i++) {
    tell(NULL, answers[i]);
    assert_int_equal(got.st.code, RPCNET_CODE_UNAVAILABLE);
    assert_int_equal(world->dir.workers[0].ended[RN_FORWARD_BROKEN], i + 1);
  }
}

TEST_WITH(a_call_to_all_workers_has_the_context, setup, teardown) {
  world->dir.fan.method = "tell";
  set_there(true, true, true);
  start(CLIENT | WORKERS);
  const struct rn_context x = full(2000, 1000 * MS);
  tell(&x, "a");
  assert_int_equal(seen.calls, 3);
  assert_int_equal(seen.token_bytes, 2000);
  assert_in_range(seen.left_ns, 900 * MS, 1000 * MS - 2 * LINK_NS);
}

TEST_WITH(only_methods_that_exist_get_meters, setup, teardown) {
  static struct rn_meter meters[8];
  static struct rn_metering metering;
  (void)state;
  rn_metering_init(&metering, meters, 8);
  struct rn_forward_route *r = &world->dir.routes[0].r;
  r->metering = &metering;
  r->meter_idx = rn_metering_find(&metering, RN_METER_FORWARDED, "*");
  r->has_many = true;
  start(CLIENT | WORKERS);
  call_for("made_up", NULL, "", 0, 300);
  tell(NULL, "fail");
  tell(NULL, "fail");
  assert_int_equal(rn_metering_forwarded(&metering, "made_up", 7, r->meter_idx), r->meter_idx);
  assert_int_equal(meters[r->meter_idx].codes[RPCNET_CODE_UNIMPLEMENTED], 1);
  const uint16_t idx = rn_metering_forwarded(&metering, "tell", 4, r->meter_idx);
  assert_int_not_equal(idx, r->meter_idx);
  assert_int_equal(meters[idx].codes[RPCNET_CODE_NOT_FOUND], 1);
}

static void lets_wait(struct rn_call *c, bool is_whole) {
  (void)is_whole;
  rn_call_wait(c);
}

static void waits_a_moment(struct rn_call *c) { rn_call_timer(c, rn_call_now(c) + 50 * MS); }

static void request_waits(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)params, (void)len;
  waits_a_moment(c);
}

/* The first try is turned back, and the second gets a place. */
static void wait_ends(struct rn_call *c) {
  const struct rn_meter *m = rn_rpc_server_metering(world->workers[0].server)->of;
  if (seen.calls++ == 0) {
    turn_back(c);
    return;
  }
  rn_call_proceed(c);
  assert_int_equal(m->begun, m->ended + 1);
  if (rn_call_handler(c)->kind == RN_HANDLER_UNARY)
    rn_call_reply(c, "", 0);
  else
    rn_call_end(c);
}

TEST_WITH(a_worker_does_not_count_a_call_that_it_turns_back_from_its_queue, setup, teardown) {
  static const struct rn_handler queued[] = {
    { .name = "queued",
      .admit = lets_wait,
      .request = request_waits,
      .timer = wait_ends,
      .cancel = on_cancel },
    { .name = "queued_items",
      .kind = RN_HANDLER_STREAMING,
      .admit = lets_wait,
      .open = waits_a_moment,
      .timer = wait_ends,
      .cancel = on_cancel },
  };
  (void)state;
  world->workers[0].server_limits.methods += 2;
  start(CLIENT | WORKERS);
  const struct rn_meter *m = rn_rpc_server_metering(world->workers[0].server)->of;
  for (uint32_t i = 0; i < 2; i++)
    assert_int_equal(rn_rpc_server_add(world->workers[0].server, &queued[i]), RN_OK);
  call_for("queued", NULL, "", 0, 300);
  assert_true(got.o.err == RN_OK && seen.calls == 2);
  assert_int_equal(m->begun, 1);
  clear();
  stream(&got.o, "queued_items");
  finish(300);
  assert_true(got.o.err == RN_OK && seen.calls == 2);
  assert_int_equal(m->begun, 2);
  const struct rn_context x = full(0, 10 * MS); /* a call that ends while it waits does count */
  call_for("queued", &x, "", 0, 300);
  assert_true(got.st.code == RPCNET_CODE_DEADLINE_EXCEEDED && seen.calls == 0);
  assert_true(m->begun == 3 && m->ended == 3);
}
