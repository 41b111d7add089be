/* What an lcore and an application of version 2 tell each other about a call's context. The test
 * reads and writes the application's rings itself. */
#include "rn_cases.h"

#include "apps_world.h"

static struct fake_app *app;
static struct rn_attach_head call; /* the last one that came down */
static struct heard {
  int done;
  uint8_t code;
  bool not_run, may_resend;
  size_t entries, details_bytes;
} heard;

static int begin_with_blocks(void **state) {
  const struct rn_path path = { .local = { .ip = { 10, 0, 0, 1 }, .port = 4001, .family = 4 },
                                .remote = { .ip = { 10, 0, 0, 2 }, .port = 8080, .family = 4 } };
  const struct rn_quic_dial d = { .path = &path, .server_name = "localhost", .offer_blocks = true };
  struct rn_quic_conn *c;
  const int err = begin(state);
  w->server.params.config.accept_blocks = true;
  assert_int_equal(rn_quic_configure(w->server.q, &w->server.params.config), RN_OK);
  assert_int_equal(rn_quic_connect_with(w->client.q, net_now(w->net), &d, &c), RN_OK);
  turns(20);
  next_version = RN_ATTACH_VERSION;
  return err;
}

static void attach_deaf(uint32_t i) {
  app = attach_app(i);
  app->is_deaf = true;
}

static void hear_answer(void *user, struct rn_rpc_client_call *c, const struct rn_rpc_result *r) {
  const struct rn_status st = r->status != NULL ? *r->status : (struct rn_status){ 0 };
  (void)user, (void)c;
  heard = (struct heard){ .done = heard.done + 1,
                          .code = st.code,
                          .not_run = (st.has & RN_HAS(NOT_RUN)) != 0,
                          .may_resend = (st.has & RN_HAS(NO_ROOM)) != 0,
                          .details_bytes = st.details_bytes };
  (void)rn_metadata_list_bytes(st.fields, &heard.entries);
}

static void ask_with(const char *method, uint64_t ms, size_t len) {
  static uint8_t params[140000];
  const struct rn_context x = { .has = RN_HAS(TIME_LEFT) | RN_HAS(METADATA),
                                .time_left_ns = ms * MS,
                                .fields = { (const uint8_t *)"\x05\x03\x01kv", 5 } };
  const struct rn_quic_loan loan = { .data = params, .len = len };
  heard = (struct heard){ 0 };
  assert_int_equal(rn_rpc_client_call_with(w->rpc_client, w->client.conn, method, &x, &loan, 0,
                                           hear_answer, NULL, NULL),
                   RN_OK);
  turns(len > 1000 ? 100 : 10);
}

/* Reads the next call. Returns the bytes of its params in that message. */
static size_t expect_call(void) {
  struct rn_ring_msg msg;
  struct rn_attach_context x;
  struct rn_metadata m;
  const uint8_t *p;
  assert_int_equal(rn_ring_look(&app->down, &msg, &p), RN_OK);
  assert_int_equal(msg.type, RN_DOWN_CALL_WITH);
  assert_true(msg.len <= size.ring.bytes_cap / 2);
  memcpy(&call, p, sizeof(call));
  memcpy(&x, p + sizeof(call), sizeof(x));
  assert_true(x.caller.port == 4001 && x.names_bytes == 0 && x.trace_state_bytes == 0);
  struct rn_fields fields = { p + sizeof(call) + sizeof(x), x.fields_bytes };
  assert_true(rn_metadata_next(&fields, &m) && m.value[0] == 'v');
  rn_ring_release(&app->down);
  return msg.len - sizeof(call) - sizeof(x) - x.fields_bytes;
}

static void say(uint16_t type, uint64_t value, const void *bytes, uint32_t len) {
  const struct rn_attach_head head = { .call = call.call, .value = value, .total = len };
  assert_int_equal(fake_say(app, type, &head, bytes, len), RN_OK);
  turns(10);
}

TEST_WITH(code_details_and_metadata_reach_the_caller, begin_with_blocks, stop) {
  attach_deaf(0);
  ask_with("app.echo", 500, 140000);
  assert_in_range(expect_call(), 30000, app->piece);
  assert_in_range(call.value - net_now(w->net), 390 * MS, 500 * MS);
  say(RN_UP_METADATA, 0, "\x05\x02\x01x\x05\x02\x01y", 8);
  say(RN_UP_ERROR, RN_ATTACH_FAILURE(RPCNET_CODE_NOT_FOUND, 3), "textwhy", 7);
  assert_true(heard.done == 1 && heard.entries == 2 && heard.details_bytes == 3);
  assert_int_equal(heard.code, RPCNET_CODE_NOT_FOUND);
}

TEST_WITH(a_call_keeps_its_context_in_the_queue_unless_its_time_runs_out, begin_with_blocks, stop) {
  struct rn_ring_msg msg;
  const uint8_t *p;
  most_calls = 1;
  attach_deaf(0);
  ask_with("app.echo", 1000, 0);
  expect_call();
  ask_with("app.echo", 30, 1);
  ask_with("app.echo", 1000, 2);
  turns(30);
  assert_true(heard.done == 1 && heard.code == RPCNET_CODE_DEADLINE_EXCEEDED);
  say(RN_UP_REPLY, 0, "", 0);
  assert_int_equal(expect_call(), 2);
  say(RN_UP_REPLY, 0, "", 0);
  assert_int_equal(rn_ring_look(&app->down, &msg, &p), RN_ERR_AGAIN);
}

TEST_WITH(a_repeated_call_loses_the_metadata_of_its_first_try, begin_with_blocks, stop) {
  attach_deaf(0);
  serve_method(0, 9, RN_ATTACH_UNARY, "app.again", true, RN_OK);
  ask_with("app.again", 1000, 5);
  expect_call();
  say(RN_UP_METADATA, 0, "\x05\x02\x01x", 4);
  attach_deaf(1);
  serve_method(1, 9, RN_ATTACH_UNARY, "app.again", true, RN_OK);
  close_app(0);
  assert_int_equal(expect_call(), 5);
  say(RN_UP_REPLY, 0, "", 0);
  assert_true(heard.done == 1 && heard.code == RPCNET_CODE_OK && heard.entries == 0);
}

TEST_WITH(a_caller_learns_whether_a_call_that_was_given_back_has_run, begin_with_blocks, stop) {
  static const uint64_t flags[] = { RN_ATTACH_MAY_HAVE_RUN, 0, RN_ATTACH_STOPPING };
  attach_deaf(0);
  for (size_t i = 0; i < 3; i++) {
    ask_with("app.echo", 1000, 5);
    expect_call();
    say(RN_UP_GIVE_BACK, flags[i], "gone", 4);
    assert_true(heard.done == 1 && heard.code == RPCNET_CODE_UNAVAILABLE);
    assert_int_equal(heard.not_run, i > 0);
    assert_int_equal(heard.may_resend, i == 2);
  }
}

TEST_WITH(a_kept_call_that_is_given_back_has_three_attempts_or_moves, begin_with_blocks, stop) {
  attach_deaf(0);
  serve_method(0, 9, RN_ATTACH_UNARY, "app.again", true, RN_OK);
  ask_with("app.again", 1000, 5);
  for (int i = 0; i < 3; i++) {
    assert_int_equal(expect_call(), 5);
    say(RN_UP_GIVE_BACK, RN_ATTACH_MAY_HAVE_RUN, "gone", 4);
  }
  assert_true(heard.done == 1 && heard.code == RPCNET_CODE_UNAVAILABLE && !heard.not_run);
  ask_with("app.again", 1000, 5);
  expect_call();
  say(RN_UP_GIVE_BACK, RN_ATTACH_STOPPING, "gone", 4);
  attach_deaf(1);
  serve_method(1, 9, RN_ATTACH_UNARY, "app.again", true, RN_OK);
  turns(10);
  assert_int_equal(expect_call(), 5);
  say(RN_UP_REPLY, 0, "", 0);
  assert_true(heard.done == 1 && heard.code == RPCNET_CODE_OK);
}

TEST_WITH(an_application_of_version_1_gets_the_time_but_no_context, begin_with_blocks, stop) {
  next_version = 1;
  app = attach_app(0);
  ask_with("app.echo", 500, 5); /* the fake application knows only the old messages */
  assert_true(heard.done == 1 && heard.code == RPCNET_CODE_OK);
  struct rn_ring_msg msg;
  const uint8_t *p;
  app->is_deaf = true;
  ask_with("app.echo", 500, 5);
  assert_int_equal(rn_ring_look(&app->down, &msg, &p), RN_OK);
  memcpy(&call, p, sizeof(call));
  assert_in_range(call.value - net_now(w->net), 480 * MS, 500 * MS);
  say(RN_UP_ERROR, 0, "Serialization error: x", 22);
  assert_int_equal(heard.code, RPCNET_CODE_INVALID_ARGUMENT);
}

TEST_WITH(bad_metadata_or_details_end_the_attachment, begin_with_blocks, stop) {
  static uint8_t many[RPCNET_METADATA_BYTES + 4];
  for (size_t at = 0; at < sizeof(many); at += 4)
    memcpy(many + at, (const uint8_t[]){ 5, 2, 1, 'k' }, 4);
  const struct {
    uint16_t type;
    uint32_t len;
    uint64_t value;
    const void *bytes;
  } bad[] = {
    { RN_UP_METADATA, 2, 0, "\x0e\x00" }, /* "has not run" */
    { RN_UP_METADATA, 4, 0, "\x05\x02\x01\n" },
    { RN_UP_METADATA, 3, 0, "\x05\x09\x01" },
    { RN_UP_METADATA, sizeof(many), 0, many },
    { RN_UP_AHEAD, 0, 0, "" }, /* of a unary call */
    { RN_UP_GIVE_BACK, 1001, 0, many },
    { RN_UP_ERROR, 4, RN_ATTACH_FAILURE(1, 5), "text" },
    { RN_UP_ERROR, 1001, RN_ATTACH_FAILURE(1, 1001), many },
    { RN_UP_ERROR, 1002, RN_ATTACH_FAILURE(1, 1), many },
  };
  for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
    attach_deaf(0);
    ask_with("app.echo", 1000, 0);
    expect_call();
    say(bad[i].type, bad[i].value, bad[i].bytes, bad[i].len);
    assert_int_equal(hear(RN_MSG_APP_CLOSED).app_closed.status, RN_ERR_CORRUPT);
    assert_true(heard.done == 1 && heard.code == RPCNET_CODE_UNAVAILABLE && !heard.not_run);
    unmap(0);
  }
}

/* ---- requests that the handler reads in the ring ---- */

#define LENT_BYTES 100000u /* the ring holds two of them */

TEST_WITH(long_requests_wait_for_room_to_come_whole, begin_with_blocks, stop) {
  topo.config.apps.stall_ns = 0;
  attach_deaf(0);
  for (uint32_t i = 0; i < 4; i++)
    ask_with("app.echo", 1500, LENT_BYTES);
  for (uint32_t i = 0; i < 4; i++) {
    assert_int_equal(expect_call(), LENT_BYTES);
    turns(1);
  }
  assert_true(rn_rpc_server_stats(w->rpc_server)->body_bytes < LENT_BYTES); /* only contexts */
}

TEST_WITH(other_messages_cannot_keep_a_long_request_out, begin_with_blocks, stop) {
  topo.config.apps.stall_ns = 0;
  attach_deaf(0);
  ask_with("app.echo", 350, LENT_BYTES); /* its CANCEL overtakes the third call */
  ask_with("app.echo", 1500, LENT_BYTES);
  ask_with("app.echo", 1500, LENT_BYTES);
  assert_int_equal(stats().in_flight, 2);
  turns(100);
  assert_int_equal(stats().in_flight, 3);
}

/* The application writes over every request and answer in its rings. */
static void overwrite_payloads(void) {
  memset((uint8_t *)app->down.bytes, 0xee, size.ring.bytes_cap);
  memset(app->up.bytes, 0xee, size.ring.bytes_cap);
}

TEST_WITH(a_request_that_is_changed_and_abandoned_is_retried_as_it_came, begin, stop) {
  static struct outcome o;
  next_version = 1;
  app = open_app(0);
  app->is_deaf = true;
  serve_method(0, 0, RN_ATTACH_UNARY, "again", true, RN_OK);
  ask("again", LENT_BYTES, &o);
  turns(100);
  assert_int_equal(rn_ring_used(&module->apps[0].down), 1);
  overwrite_payloads();
  attach_app(1);
  serve_method(1, 0, RN_ATTACH_UNARY, "again", true, RN_OK);
  expect_echo("app.echo", LENT_BYTES, 200);
  assert_int_equal(close_app(0), 0);
  turns(100);
  assert_true(o.done == 1 && o.err == RN_OK && o.len == LENT_BYTES); /* on_done checks the bytes */
}

TEST_WITH(an_answer_on_its_way_outlasts_its_applications_memory, begin, stop) {
  static struct outcome o;
  next_version = 1;
  app = attach_app(0);
  ask("app.echo", LENT_BYTES, &o);
  for (uint32_t ms = 0; ms < 200 && stats().answered == 0; ms++)
    turns(1);
  assert_int_equal(o.done, 0);
  overwrite_payloads();
  assert_int_equal(close_app(0), 0);
  turns(100);
  assert_true(o.done == 1 && o.err == RN_OK && o.len == LENT_BYTES);
}
