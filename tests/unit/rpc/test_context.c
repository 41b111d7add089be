/* The server under the ALPN name rpcnet/1, as a client that writes its own bytes sees it. */
#include "rn_cases.h"

#include "resume_world.h"

#include "wire/rpc.h"

#define BIG_BYTES 40000u

/* ---- the server's side ---- */

static struct seen {
  uint32_t runs, cancels, admits, ends, taken;
  struct rn_call *kept;
  char address[RN_ADDR_TEXT_BYTES], names[400];
  bool refuses;
  struct rn_rpc_ending ending;
  char ended_method[32];
  uint64_t note, deadline_ns;
  struct rpcnet_trace trace;
} seen;

static void note_caller(const struct rn_context *x) {
  rn_addr_text(&x->caller_addr, seen.address);
  memset(seen.names, 0, sizeof(seen.names));
  for (size_t i = 0; i < x->caller_names_bytes; i++)
    seen.names[i] = (char)(x->caller_names[i] != '\0' ? x->caller_names[i] : ' ');
  seen.trace = x->trace;
}

/* Gives the call's metadata back. */
static void reflect(struct rn_call *c) {
  struct rn_context x;
  struct rn_metadata m;
  rn_call_context(c, &x);
  note_caller(&x);
  seen.runs++;
  while (rn_metadata_next(&x.fields, &m)) {
    uint8_t field[RPCNET_METADATA_BYTES];
    size_t len = 0;
    assert_int_equal(rn_metadata_add(field, sizeof(field), &len, "k", m.value, m.value_bytes),
                     RN_OK);
    assert_int_equal(rn_call_add_metadata(c, field, len), RN_OK);
  }
}

static void on_mirror(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)params, (void)len;
  reflect(c);
  rn_call_reply_params(c);
}

static void on_hold(struct rn_call *c) {
  seen.runs++;
  seen.kept = c;
}

static void on_wait(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)params, (void)len;
  on_hold(c);
}

static void on_cancel(struct rn_call *c) {
  (void)c;
  seen.cancels++;
}

static const struct rn_status not_found = { .has = RN_HAS(DETAILS),
                                            .code = RPCNET_CODE_NOT_FOUND,
                                            .text = "gone",
                                            .text_bytes = 4,
                                            .details = (const uint8_t *)"\0d",
                                            .details_bytes = 2 };

static const struct rn_handler handlers[] = {
  { .name = "mirror", .request = on_mirror, .early = true },
  { .name = "wait", .request = on_wait, .cancel = on_cancel },
  { .name = "held", .kind = RN_HANDLER_STREAMING, .open = on_hold, .cancel = on_cancel },
};

static struct rn_rpc_server *server(void) { return w.servers[HOME].server; }
static const struct rn_rpc_stats *counters(void) { return rn_rpc_server_stats(server()); }

/* ---- the client's side ---- */

static struct raw {
  struct rn_quic_stream *s;
  uint8_t bytes[2 * BIG_BYTES];
  size_t len, at; /* at: read by the test */
  bool fin, was_reset;
  uint64_t reset_code;
} raw;

static void raw_data(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                     bool fin) {
  (void)owner;
  rn_quic_stream_consume(s, len);
  if (s != raw.s)
    return;
  if (len > 0)
    memcpy(raw.bytes + raw.len, data, len);
  raw.len += len;
  raw.fin = fin;
}

static void raw_reset(void *owner, struct rn_quic_stream *s, uint64_t code) {
  (void)owner;
  raw.was_reset |= s == raw.s;
  raw.reset_code = code;
}

static void connect_with(bool blocks) {
  const struct rn_path path = { .local = host(1, 4000), .remote = w.servers[HOME].host->addr };
  const struct rn_quic_dial d = { .path = &path,
                                  .server_name = "localhost",
                                  .offer_blocks = blocks };
  assert_int_equal(rn_quic_connect_with(w.client.base.q, net_now(w.net), &d, &w.conn), RN_OK);
}

static void open_raw(void) {
  static const struct rn_quic_stream_events events = { .data = raw_data, .reset = raw_reset };
  memset(&raw, 0, sizeof(raw));
  assert_int_equal(rn_quic_stream_open(w.conn, &raw.s), RN_OK);
  rn_quic_stream_own(raw.s, &events, NULL);
}

/* Sends bytes in pieces, each in a packet of its own. */
static void send_raw(const void *bytes, size_t len, size_t piece, bool fin) {
  for (size_t at = 0; at < len; at += piece) {
    const size_t n = len - at < piece ? len - at : piece;
    assert_int_equal(
        rn_quic_stream_write(raw.s, (const uint8_t *)bytes + at, n, fin && at + n == len), RN_OK);
    if (at + n < len)
      run_ms(1);
  }
}

static uint8_t wire[RN_BLOCK_BYTES_MAX + 64 + BIG_BYTES];

static size_t put_context(const struct rn_context *x) {
  const bool blocks = rn_quic_conn_has_blocks(w.conn);
  return blocks ? rn_context_put(x != NULL ? x : &(struct rn_context){ 0 }, wire, sizeof(wire)) : 0;
}

static size_t put_call(const struct rn_context *x, const char *method, size_t params_bytes) {
  size_t len = put_context(x);
  rn_wire_request_head(wire + len, 7, method, strlen(method), params_bytes);
  len += RN_WIRE_REQUEST_HEAD_BYTES(strlen(method));
  memset(wire + len, 'p', params_bytes);
  return len + params_bytes;
}

static void ask(const struct rn_context *x, const char *method, size_t params_bytes) {
  open_raw();
  send_raw(wire, put_call(x, method, params_bytes), SIZE_MAX / 2, true);
  run_ms(params_bytes > 1000 ? 300 : 25);
}

static void ask_stream(const struct rn_context *x, const char *method) {
  const size_t len = put_context(x), name = strlen(method);
  rn_wire_put_u32(wire + len, (uint32_t)name);
  memcpy(wire + len + 4, method, name + 1);
  memcpy(wire + len + 4 + name, "\x08\0\0\0an item!", 13);
  open_raw();
  send_raw(wire, len + 4 + name + 12, SIZE_MAX / 2, false);
  run_ms(25);
}

static struct rn_status next_status(void) {
  struct rn_status st;
  size_t bytes = 0;
  assert_int_equal(rn_status_get(raw.bytes + raw.at, raw.len - raw.at, &st, &bytes), RN_OK);
  raw.at += bytes;
  return st;
}

static struct rn_wire_response last_response(void) {
  struct rn_wire_response r;
  size_t used = 0, need = 0;
  assert_int_equal(
      rn_wire_response_get(raw.bytes + raw.at, raw.len - raw.at, SIZE_MAX, &r, &used, &need),
      RN_OK);
  assert_true(raw.fin && raw.at + used == raw.len && r.id == 7);
  return r;
}

static void next_frame(const char *text) {
  assert_true(raw.len - raw.at >= 4 + strlen(text));
  assert_int_equal(rn_wire_u32(raw.bytes + raw.at), strlen(text));
  assert_true(memcmp(raw.bytes + raw.at + 4, text, strlen(text)) == 0);
  raw.at += 4 + strlen(text);
}

static void expect_error(enum rpcnet_code code, bool not_run) {
  const struct rn_status st = next_status();
  assert_int_equal(st.code, code);
  assert_int_equal((st.has & RN_HAS(NOT_RUN)) != 0, not_run);
  assert_non_null(last_response().error);
}

/* The rest of a stream that has failed. */
static struct rn_status expect_failure(enum rpcnet_code code, const char *text) {
  next_frame(RN_WIRE_FAILED_TEXT);
  next_frame("");
  const struct rn_status st = next_status();
  assert_true(raw.fin && raw.at == raw.len);
  assert_int_equal(st.code, code);
  assert_int_equal(st.text_bytes, strlen(text));
  assert_memory_equal(st.text, text, st.text_bytes);
  return st;
}

static size_t value_bytes_in(struct rn_status st) {
  struct rn_metadata m;
  return rn_metadata_next(&st.fields, &m) ? m.value_bytes : 0;
}

static struct rn_context with_value(size_t bytes) {
  static uint8_t fields[RN_BLOCK_FIELDS_MAX], value[RN_BLOCK_FIELDS_MAX];
  size_t len = 0;
  assert_int_equal(rn_metadata_add(fields, sizeof(fields), &len, "k", value, bytes), RN_OK);
  return (struct rn_context){ .has = RN_HAS(METADATA), .fields = { fields, len } };
}

static struct rn_context with_time(uint64_t ms) {
  return (struct rn_context){ .has = RN_HAS(TIME_LEFT), .time_left_ns = ms * MS };
}

static const struct rn_context claim = {
  .has = RN_HAS_CALLER,
  .caller_addr = { .family = 4, .ip = { 192, 0, 2, 9 }, .port = 9 },
  .caller_names = "dns:admin",
  .caller_names_bytes = 10
};

static int begin_with(bool certificate) {
  seen = (struct seen){ 0 };
  world_prepare(1);
  w.client_cert = w.server_tls.require_client_cert = certificate;
  world_start();
  for (size_t i = 0; i < sizeof(handlers) / sizeof(handlers[0]); i++)
    assert_int_equal(rn_rpc_server_add(server(), &handlers[i]), RN_OK);
  connect_with(true);
  run_ms(100);
  return 0;
}

static int begin(void **state) { return (void)state, begin_with(false); }
static int begin_certified(void **state) { return (void)state, begin_with(true); }

/* ---- blocks ---- */

TEST_WITH(a_small_call_has_one_more_byte_each_way, begin, teardown) {
  ask(NULL, "mirror", 3);
  assert_int_equal(raw.len, 1 + RN_WIRE_RESULT_HEAD_BYTES + 3 + 1);
  assert_int_equal(next_status().has, 0);
  assert_int_equal(last_response().result_bytes, 3);
}

TEST_WITH(metadata_goes_both_ways_with_answers_of_any_size, begin, teardown) {
  const size_t params[] = { 0, 300, 2000, BIG_BYTES }, values[] = { 1, 70, 6000 };
  for (size_t i = 0; i < 12; i++) {
    const struct rn_context x = with_value(values[i % 3]);
    ask(&x, "mirror", params[i / 3]);
    run_ms(200);
    assert_int_equal(value_bytes_in(next_status()), values[i % 3]);
    const struct rn_wire_response r = last_response();
    assert_int_equal(r.result_bytes, params[i / 3]);
    assert_true(r.result_bytes == 0 || (r.result[0] == 'p' && r.result[r.result_bytes - 1] == 'p'));
  }
}

TEST_WITH(a_call_may_be_cut_anywhere, begin, teardown) {
  const struct rn_context x = with_value(70);
  const size_t len = put_call(&x, "mirror", 5);
  for (size_t piece = 1; piece < len; piece++) {
    open_raw();
    send_raw(wire, len, piece, true);
    run_ms(25);
    assert_int_equal(value_bytes_in(next_status()), 70);
    assert_int_equal(last_response().result_bytes, 5);
  }
}

TEST_WITH(the_context_lasts_as_long_as_its_call, begin, teardown) {
  struct rn_context x = with_value(70);
  ask(&x, "wait", 0);
  struct rn_quic_stream *first = raw.s;
  x = with_value(90); /* other bytes take the place of the first packet */
  ask(&x, "mirror", 0);
  memset(&raw, 0, sizeof(raw));
  raw.s = first;
  reflect(seen.kept);
  rn_call_fail(seen.kept, &not_found);
  run_ms(25);
  const struct rn_status st = next_status();
  assert_int_equal(value_bytes_in(st), 70);
  assert_int_equal(st.has, RN_HAS(CODE) | RN_HAS(DETAILS) | RN_HAS(METADATA));
  assert_memory_equal(st.details, "\0d", 2);
  assert_memory_equal(last_response().error, "gone", 4);
}

TEST_WITH(a_call_whose_context_finds_no_memory_fails, begin, teardown) {
  const struct rn_context x = with_value(70);
  rn_rpc_server_fail_bodies(server(), 1);
  ask(&x, "wait", 0);
  if (rn_rpc_server_fail_bodies(server(), 0) == 0)
    skip(); /* this build does not refuse */
  expect_error(RPCNET_CODE_UNAVAILABLE, false);
  assert_int_equal(seen.cancels, 1);
}

TEST_WITH(a_block_above_the_limit_is_refused_at_its_length, begin, teardown) {
  open_raw();
  send_raw("\x60\x01", 2, 1, false);
  run_ms(25);
  assert_true(raw.was_reset);
  assert_int_equal(raw.reset_code, RPCNET_CODE_RESOURCE_EXHAUSTED);
  assert_int_equal(counters()->contexts_too_large, 1);
  assert_int_equal(counters()->body_bytes, 0);
  const struct rn_context longest = with_value(RN_BLOCK_FIELDS_MAX - 5);
  ask(&longest, "echo", 2000);
  assert_int_equal(next_status().has, 0);
  assert_non_null(last_response().result);
}

TEST_WITH(malformed_blocks_are_refused, begin, teardown) {
  const char *const bad[] = { "\x02\x05\x01", "\x04\x05\x02\x01K", "\x09\x07\x01" };
  for (size_t i = 0; i < 3; i++) {
    open_raw();
    send_raw(bad[i], strlen(bad[i]), 9, true);
    run_ms(25);
    assert_true(raw.was_reset);
    assert_int_equal(raw.reset_code, RPCNET_CODE_INVALID_ARGUMENT);
  }
  assert_int_equal(counters()->contexts_bad, 3);
}

/* ---- codes ---- */

TEST_WITH(the_errors_of_the_node_have_codes, begin, teardown) {
  static const struct rn_config_access nobody = { .method = "reverse" };
  rn_rpc_server_access(server(), &nobody, 1);
  assert_int_equal(rn_rpc_server_limit(server(), "wait", 100 * MS, 8), RN_OK);
  ask(NULL, "nothing", 0);
  expect_error(RPCNET_CODE_UNIMPLEMENTED, true);
  ask(NULL, "reverse", 0);
  expect_error(RPCNET_CODE_PERMISSION_DENIED, true);
  ask(NULL, "wait", 9);
  expect_error(RPCNET_CODE_RESOURCE_EXHAUSTED, true);
  ask(NULL, "add", 1);
  expect_error(RPCNET_CODE_INVALID_ARGUMENT, false);
  ask(NULL, "wait", 0);
  run_ms(110);
  expect_error(RPCNET_CODE_DEADLINE_EXCEEDED, false);
  ask_stream(NULL, "no_stream");
  assert_int_equal(next_status().has, RN_HAS(CODE) | RN_HAS(NOT_RUN));
  assert_true(expect_failure(RPCNET_CODE_UNIMPLEMENTED, "Unknown method: no_stream").has &
              RN_HAS(NOT_RUN));
  rn_rpc_server_drain(server());
  ask(NULL, "echo", 0);
  expect_error(RPCNET_CODE_UNAVAILABLE, true);
}

TEST_WITH(a_stream_has_metadata_at_both_ends_and_says_why_it_failed, begin, teardown) {
  const struct rn_context x = with_value(70);
  for (int in_pieces = 0; in_pieces < 2; in_pieces++) {
    ask_stream(&x, "held");
    reflect(seen.kept);
    if (in_pieces)
      assert_true(rn_call_begin(seen.kept, 3) == RN_OK &&
                  rn_call_add(seen.kept, "one", 3) == RN_OK);
    else
      assert_int_equal(rn_call_item(seen.kept, "one", 3), RN_OK);
    run_ms(50);
    assert_int_equal(rn_call_item(seen.kept, "two", 3), RN_OK);
    assert_int_equal(rn_call_add_metadata(seen.kept, (const uint8_t *)"\x05\x03\x01kv", 5), RN_OK);
    rn_call_fail(seen.kept, &not_found);
    run_ms(50);
    assert_int_equal(value_bytes_in(next_status()), 70);
    next_frame("one");
    next_frame("two");
    assert_int_equal(value_bytes_in(expect_failure(RPCNET_CODE_NOT_FOUND, "gone")), 1);
  }
  ask_stream(NULL, "held");
  rn_call_end(seen.kept);
  run_ms(25);
  assert_true(raw.fin && raw.len == 6);
  assert_memory_equal(raw.bytes, "\0\0\0\0\0\0", 6);
}

TEST_WITH(gossip_has_blocks_too, begin, teardown) {
  /* A Ping of node "a" at 0.0.0.0:0, without updates. */
  const uint8_t ping[1 + 4 + 9 + 10 + 8 + 8] = { [5] = 1, [13] = 'a' };
  open_raw();
  send_raw(ping, sizeof(ping), sizeof(ping), true);
  run_ms(25);
  assert_int_equal(counters()->gossip, 1);
  assert_true(raw.fin && raw.len == 1 && raw.bytes[0] == RN_BLOCK_EMPTY);
}

/* ---- time and load ---- */

TEST_WITH(calls_end_when_the_time_of_their_caller_does, begin, teardown) {
  const struct rn_context x = with_time(500);
  ask(&x, "wait", 0);
  assert_in_range(rn_call_deadline(seen.kept) - net_now(w.net), 480 * MS, 490 * MS);
  run_ms(480);
  assert_int_equal(seen.cancels, 0);
  run_ms(30);
  assert_int_equal(seen.cancels, 1);
  expect_error(RPCNET_CODE_DEADLINE_EXCEEDED, false);
  ask_stream(&x, "held");
  run_ms(510);
  assert_int_equal(seen.cancels, 2);
  next_status();
  expect_failure(RPCNET_CODE_DEADLINE_EXCEEDED,
                 "Request timeout: the caller's deadline has passed");
}

TEST_WITH(a_call_whose_time_has_run_out_never_runs, begin, teardown) {
  struct rn_context x = with_time(0);
  ask(&x, "mirror", 0);
  expect_error(RPCNET_CODE_DEADLINE_EXCEEDED, true);
  ask_stream(&x, "held");
  next_status();
  expect_failure(RPCNET_CODE_DEADLINE_EXCEEDED,
                 "Request timeout: the caller's deadline has passed");
  x = with_time(10); /* while the request comes */
  open_raw();
  send_raw(wire, put_call(&x, "mirror", 0), 1, true);
  run_ms(25);
  expect_error(RPCNET_CODE_DEADLINE_EXCEEDED, true);
  assert_int_equal(seen.runs, 0);
  assert_int_equal(counters()->errors_expired, 3);
}

TEST_WITH(the_load_is_that_of_all_servers_of_the_node, begin, teardown) {
  static struct rn_rpc_load loads[2];
  const struct rn_context x = { .has = RN_HAS(WANTS_LOAD) };
  rn_rpc_server_share_load(server(), loads, 2, 1);
  loads[0].calls = 10;
  ask(NULL, "wait", 0);
  ask(&x, "wait", 0);
  assert_int_equal(loads[1].calls, 2);
  rn_call_reply(seen.kept, "", 0);
  run_ms(25);
  const struct rn_status st = next_status();
  assert_int_equal(st.has, RN_HAS_LOAD);
  assert_int_equal(st.open_calls, 11);
  assert_in_range(st.latency_ns, 14 * MS, 16 * MS);
  assert_int_equal(loads[1].calls, 1);
}

/* ---- who calls ---- */

static const char trusted[][RN_IDENTITY_TEXT_BYTES] = { "dns:other", "dns:localhost" };

TEST_WITH(a_client_without_a_certificate_cannot_name_a_caller, begin, teardown) {
  rn_rpc_server_trust(server(), trusted, 2);
  ask(&claim, "mirror", 0);
  assert_string_equal(seen.address, "10.0.0.1:4000");
  assert_string_equal(seen.names, "");
  assert_int_equal(counters()->callers_ignored, 1);
}

TEST_WITH(only_a_trusted_peer_can_name_a_caller, begin_certified, teardown) {
  for (uint32_t round = 0; round < 4; round++) { /* the list changes under the same connection */
    const bool believed = round == 2;
    rn_rpc_server_trust(server(), trusted, round % 3);
    ask(&claim, "mirror", 0);
    assert_string_equal(seen.address, believed ? "192.0.2.9:9" : "10.0.0.1:4000");
    assert_int_equal(strstr(seen.names, "dns:admin") != NULL, believed);
    assert_int_equal(strstr(seen.names, "dns:localhost") != NULL, !believed);
  }
  assert_int_equal(counters()->callers_ignored, 3);
}

TEST_WITH(a_caller_without_names_does_not_get_those_of_its_director, begin_certified, teardown) {
  struct rn_context nameless = claim;
  nameless.has = RN_HAS(CALLER_ADDR);
  rn_rpc_server_trust(server(), trusted, 2);
  ask(&nameless, "mirror", 0);
  assert_string_equal(seen.address, "192.0.2.9:9");
  assert_string_equal(seen.names, "");
}

TEST_WITH(a_rule_for_callers_ignores_a_name_that_is_not_believed, begin_certified, teardown) {
  static const struct rn_config_access rule = { .method = "mirror",
                                                .clients = { "dns:localhost" },
                                                .clients_count = 1,
                                                .callers = { "dns:admin" },
                                                .callers_count = 1 };
  rn_rpc_server_access(server(), &rule, 1);
  ask(&claim, "mirror", 0);
  expect_error(RPCNET_CODE_PERMISSION_DENIED, true);
  rn_rpc_server_trust(server(), trusted, 2);
  for (int again = 0; again < 2; again++) /* the second call takes the path for repeated ones */
    ask(&claim, "mirror", 0);
  ask(NULL, "mirror", 0);
  expect_error(RPCNET_CODE_PERMISSION_DENIED, true);
  assert_int_equal(seen.runs, 2);
}

TEST_WITH(by_caller_a_rule_matches_whom_a_trusted_peer_names, begin_certified, teardown) {
  static const struct rn_config_access rules[] = {
    { .method = "mirror", .clients = { "dns:admin" }, .clients_count = 1 },
    { .method = "mirror", .clients = { "dns:nobody" }, .clients_count = 1 },
  };
  const struct rn_context anonymous = { .has = RN_HAS(CALLER_ADDR),
                                        .caller_addr = claim.caller_addr };
  rn_rpc_server_access(server(), &rules[0], 1);
  for (int both = 0; both < 2; both++) { /* neither the trust nor the key is enough */
    rn_rpc_server_trust(server(), trusted, both == 0 ? 2 : 0);
    rn_rpc_server_access_by_caller(server(), both == 1);
    ask(&claim, "mirror", 0);
    expect_error(RPCNET_CODE_PERMISSION_DENIED, true);
  }
  rn_rpc_server_trust(server(), trusted, 2);
  for (int again = 0; again < 2; again++)
    ask(&claim, "mirror", 0);
  ask(NULL, "mirror", 0);
  assert_int_equal(seen.runs, 3);
  ask(&anonymous, "mirror", 0);
  expect_error(RPCNET_CODE_PERMISSION_DENIED, true);
  rn_rpc_server_access(server(), &rules[1], 1);
  ask(&claim, "mirror", 0);
  expect_error(RPCNET_CODE_PERMISSION_DENIED, true);
  assert_int_equal(seen.runs, 3);
}

TEST_WITH(over_h3_the_node_fills_in_the_caller, begin_certified, teardown) {
  hang_up();
  connect_with(false);
  run_ms(100);
  ask(NULL, "mirror", 1);
  assert_int_equal(last_response().result_bytes, 1);
  assert_string_equal(seen.address, "10.0.0.1:4000");
  assert_non_null(strstr(seen.names, "dns:localhost"));
}

TEST_WITH(an_early_call_runs_at_once_unless_it_names_a_caller, begin, teardown) {
  const struct rn_context x = with_value(5);
  hang_up();
  connect_with(true);
  assert_true(rn_quic_conn_go_early(w.conn));
  open_raw();
  send_raw(wire, put_call(&claim, "mirror", 0), 99, true);
  ask(&x, "mirror", 0);
  assert_int_equal(value_bytes_in(next_status()), 5);
  assert_int_equal(seen.runs, 1);
  run_ms(25);
  assert_int_equal(seen.runs, 2);
}

/* ---- hooks and the diversion ---- */

static bool admit(void *ctx, struct rn_rpc_arrival *a, struct rn_rpc_refusal *why) {
  (void)ctx;
  a->note[1] = ++seen.admits;
  a->context.has |= RN_HAS(TRACE);
  a->context.trace = (struct rpcnet_trace){ .trace_id = { 1 }, .span_id = { 2 } };
  *why = (struct rn_rpc_refusal){ RPCNET_CODE_RESOURCE_EXHAUSTED, "too fast" };
  return !seen.refuses;
}

static void ended(void *ctx, const struct rn_rpc_arrival *a, const struct rn_rpc_ending *e) {
  (void)ctx;
  seen.ends++;
  seen.ending = *e;
  seen.note = a->note[1];
  snprintf(seen.ended_method, sizeof(seen.ended_method), "%.*s", (int)a->method_bytes, a->method);
}

static const struct rn_rpc_hooks hooks = { .admit = admit, .ended = ended };

static void expect_end(uint32_t number, const char *method, enum rpcnet_code code) {
  assert_int_equal(seen.ends, number);
  assert_string_equal(seen.ended_method, method);
  assert_int_equal(seen.ending.code, code);
}

TEST_WITH(the_hooks_see_each_call_once, begin, teardown) {
  rn_rpc_server_hooks(server(), &hooks);
  ask(NULL, "mirror", 3);
  expect_end(1, "mirror", RPCNET_CODE_OK);
  assert_true(seen.note == 1 && seen.trace.span_id[0] == 2 && seen.ending.answer_bytes == 3);
  ask(NULL, "nothing", 0);
  expect_end(2, "nothing", RPCNET_CODE_UNIMPLEMENTED);
  ask_stream(NULL, "no_stream");
  expect_end(3, "no_stream", RPCNET_CODE_UNIMPLEMENTED);
  ask_stream(NULL, "held");
  rn_quic_stream_reset(raw.s, 0);
  run_ms(25);
  expect_end(4, "held", RPCNET_CODE_CANCELLED);
  assert_int_equal(seen.ending.request_bytes, 8);
  seen.refuses = true;
  ask(NULL, "mirror", 0);
  expect_error(RPCNET_CODE_RESOURCE_EXHAUSTED, true);
  ask_stream(NULL, "held");
  expect_end(6, "held", RPCNET_CODE_RESOURCE_EXHAUSTED);
  assert_true(seen.ending.not_run && seen.admits == 4 && seen.runs == 2);
}

static void *route_all(void *ctx, enum rn_handler_kind kind, const char *name, size_t len) {
  (void)kind, (void)name, (void)len;
  return ctx;
}

static void take(void *ctx, void *route, const struct rn_rpc_arrival *a, const uint8_t *bytes,
                 size_t len, bool fin) {
  (void)ctx, (void)route, (void)fin;
  assert_int_equal(bytes[0], a->kind == RN_HANDLER_UNARY ? 7 : a->method_bytes);
  seen.taken++;
  seen.deadline_ns = a->deadline_ns;
  note_caller(&a->context);
  rn_quic_stream_consume(a->s, len);
  assert_int_equal(rn_rpc_write_failure(a->s, a->kind, 7, &not_found), RN_OK);
}

TEST_WITH(the_diversion_gets_admitted_calls_with_the_believed_caller, begin_certified, teardown) {
  static const struct rn_rpc_diversion diversion = { route_all, take, &seen };
  struct rn_context x = claim;
  x.has |= RN_HAS(TIME_LEFT);
  x.time_left_ns = 1000 * MS;
  rn_rpc_server_divert(server(), &diversion);
  rn_rpc_server_hooks(server(), &hooks);
  for (uint32_t i = 0; i < 6; i++) {
    rn_rpc_server_trust(server(), trusted, i < 3 ? 0 : 2);
    if (i % 3 == 2) {
      ask_stream(&x, "far_stream");
    } else {
      open_raw();
      send_raw(wire, put_call(&x, "far", 0), i % 3 == 0 ? 999 : 5, true);
      run_ms(25);
    }
    assert_true(seen.taken == i + 1 && seen.admits == i + 1);
    assert_string_equal(seen.address, i >= 3 ? "192.0.2.9:9" : "10.0.0.1:4000");
    assert_in_range(seen.deadline_ns - net_now(w.net), 960 * MS, 990 * MS);
  }
  assert_int_equal(counters()->callers_ignored, 3);
  seen.refuses = true;
  ask(&x, "far", 0);
  expect_error(RPCNET_CODE_RESOURCE_EXHAUSTED, true);
  ask_stream(&x, "far_stream");
  next_status();
  expect_failure(RPCNET_CODE_RESOURCE_EXHAUSTED, "too fast");
  assert_true(seen.taken == 6 && seen.ends == 2);
}
