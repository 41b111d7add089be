/* tests/unit/app/test_waiting.c: calls that wait for a place, answers that wait for the node's
 * memory, and the drain. The fake node counts no places, like a node before version 3. */
#include "rn_cases.h"

#include <pthread.h>
#include <unistd.h>

#include <rpcnet/app.h>

#include "fix.h"

#define LONG_BYTES (1u << 20)

static struct fix *fix;
static struct rpcnet_call *held[8];
static uint32_t begun;
static const uint8_t long_answer[LONG_BYTES];

static int begin_case(void **state) {
  setup(state);
  fix = *state;
  begun = 0;
  return 0;
}

static void hold(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params, (void)len;
  held[begun++] = c;
}

static int echo_item(struct rpcnet_call *c, const void *data, size_t len) {
  return rpcnet_call_send(c, data, len);
}

static const struct rpcnet_stream_events echo_events = { RPCNET_SIZE(echo_events),
                                                         .item = echo_item,
                                                         .end = rpcnet_call_end };

static void turn(void) { assert_true(rpcnet_app_process(fix->app, 0) >= 0); }

static void say(uint16_t type, uint64_t call, const char *text) {
  assert_true(
      node_say(fix->node, 0, type, &(struct rn_attach_head){ .call = call }, text, strlen(text)));
}

static void send_call(uint16_t type, uint64_t call, const char *method, uint8_t flags) {
  const struct {
    struct rn_attach_head head;
    struct rn_attach_context context;
  } m = { { .call = call, .method = (uint32_t)node_method(fix->node, method) },
          { .flags = flags } };
  assert_true(node_say_raw(fix->node, 0, type, &m, sizeof(m)));
}

static void call(uint64_t number, const char *method) {
  node_call(fix->node, 0, number, method, "params", 6);
  turn();
}

/* Returns the length of the next message, which must be this one. */
static uint32_t expect(uint16_t type, uint64_t number) {
  struct node_said said = { 0 };
  for (int i = 0; i < 100 && !node_hear(fix->node, 0, &said); i++)
    turn();
  free(said.data);
  assert_int_equal(said.type, type);
  assert_int_equal(said.call, number);
  return said.len;
}

static void expect_silence(void) { (void)expect(0, 0); }

/* ---- places ---- */

TEST_WITH(the_most_exact_declaration_holds, begin_case, teardown) {
  static const char *const names[] = { "M.a", "train", "M.b", "other", "M.rpcnet.describe" };
  static const uint32_t places[] = { 2, 2, 3, 9, 0 };
  uint64_t keys[5];
  (void)state;
  rpcnet_app_concurrency(fix->app, "M.b", 3, NULL);
  rpcnet_app_concurrency(fix->app, "*", 9, NULL);
  rpcnet_app_concurrency(fix->app, "M.*", 2, "gpu");
  rpcnet_app_concurrency(fix->app, "train", 2, "gpu");
  for (size_t i = 0; i < 5; i++) {
    assert_int_equal(rpcnet_app_unary(fix->app, names[i], hold), RPCNET_OK);
    assert_int_equal(node_last_serve(fix->node)->calls, places[i]);
    keys[i] = node_last_serve(fix->node)->group;
  }
  assert_true(keys[0] == keys[1] && keys[1] != keys[2] && keys[2] != keys[3] && keys[4] == 0);
}

static void expect_refusal(const char *methods, uint32_t places, const char *group,
                           const char *why) {
  assert_int_equal(rpcnet_app_concurrency(fix->app, methods, places, group), RPCNET_ERROR);
  assert_non_null(strstr(rpcnet_app_error(fix->app), why));
}

TEST_WITH(refuses_declarations_that_cannot_hold, begin_case, teardown) {
  rpcnet_app_concurrency(fix->app, "a", 1, "gpu");
  rpcnet_app_unary(fix->app, "a", hold);
  rpcnet_app_unary(fix->app, "early", hold);
  turn();
  expect_refusal("b", 2, "gpu", "concurrency of 1 already");
  expect_refusal("e*", 1, NULL, "early: declare the concurrency before");
  expect_refusal("b", 0, NULL, "1 to 1,000,000");
  expect_refusal("", 1, NULL, "name of a method");
  assert_int_equal(rpcnet_app_concurrency(fix->app, "a", 1, "gpu"), RPCNET_OK);
}

TEST_WITH(calls_beyond_the_places_wait_in_order, begin_case, teardown) {
  rpcnet_app_concurrency(fix->app, "job.*", 1, NULL);
  rpcnet_app_unary(fix->app, "job.hold", hold);
  rpcnet_app_unary(fix->app, "job.echo", rpcnet_call_reply);
  rpcnet_app_stream(fix->app, "job.stream", &echo_events);
  rpcnet_app_unary(fix->app, "free", rpcnet_call_reply);
  call(1, "job.hold");
  call(2, "job.hold");
  send_call(RN_DOWN_OPEN_WITH, 3, "job.stream", 0);
  say(RN_DOWN_ITEM, 3, "item");
  say(RN_DOWN_END, 3, "");
  call(4, "job.echo");
  call(5, "free");
  expect(RN_UP_REPLY, 5);
  say(RN_DOWN_CANCEL, 1, "");
  say(RN_DOWN_CANCEL, 2, "");
  expect(RN_UP_ERROR, 2);
  expect_silence(); /* the cancelled job still runs */
  rpcnet_call_reply(held[0], "", 0);
  expect(RN_UP_ERROR, 1);
  assert_int_equal(expect(RN_UP_ITEM, 3), 4);
  expect(RN_UP_END, 3);
  assert_int_equal(expect(RN_UP_REPLY, 4), 6);
  assert_int_equal(begun, 1);
}

static void *finish_first(void *unused) {
  rpcnet_call_reply(held[0], "", 0);
  return unused;
}

TEST_WITH(a_job_keeps_its_place_beyond_its_attachment, begin_case, teardown) {
  pthread_t thread;
  (void)state;
  for (uint64_t i = 1; i <= 2; i++) {
    rpcnet_app_close(fix->app);
    fix->app = rpcnet_app_open(node_path(fix->node), NULL);
    rpcnet_app_concurrency(fix->app, "job", 1, NULL);
    rpcnet_app_unary(fix->app, "job", i == 1 ? hold : rpcnet_call_reply);
    call(i, "job");
  }
  expect_silence();
  assert_int_equal(pthread_create(&thread, NULL, finish_first, NULL), 0);
  turn();
  pthread_join(thread, NULL);
  expect(RN_UP_REPLY, 2);
}

TEST_WITH(serves_10000_streams_and_calls_beside_them, begin_case, teardown) {
  node_allow_calls(fix->node, 16384);
  rpcnet_app_close(fix->app);
  fix->app = rpcnet_app_open(node_path(fix->node), NULL);
  rpcnet_app_stream(fix->app, "stream", &echo_events);
  rpcnet_app_unary(fix->app, "echo", rpcnet_call_reply);
  for (uint64_t i = 1; i <= 10000; i++) {
    send_call(RN_DOWN_OPEN_WITH, i, "stream", 0);
    turn();
  }
  call(20000, "echo");
  expect(RN_UP_REPLY, 20000);
  for (uint64_t i = 1; i <= 10000; i++) {
    say(RN_DOWN_END, i, "");
    expect(RN_UP_END, i);
  }
}

/* ---- the drain ---- */

static void stops_and_blocks(struct rpcnet_call *c, const void *params, size_t len) {
  rpcnet_app_stop(fix->app);
  for (int i = 0; i < 30000 && !node_was_left(fix->node); i++)
    usleep(1000);
  assert_true(node_was_left(fix->node));
  rpcnet_call_reply(c, params, len);
}

TEST_WITH(a_drain_gives_back_what_has_not_begun, begin_case, teardown) {
  node_hold_leave(fix->node, true);
  rpcnet_app_unary(fix->app, "stop", stops_and_blocks);
  rpcnet_app_unary(fix->app, "echo", rpcnet_call_reply);
  rpcnet_app_stream(fix->app, "stream", &echo_events);
  send_call(RN_DOWN_CALL_WITH, 1, "stop", RN_ATTACH_RETURNABLE);
  send_call(RN_DOWN_CALL_WITH, 2, "echo", RN_ATTACH_RETURNABLE);
  send_call(RN_DOWN_OPEN_WITH, 3, "stream", RN_ATTACH_RETURNABLE);
  say(RN_DOWN_ITEM, 3, "item");
  send_call(RN_DOWN_CALL_WITH, 4, "echo", 0);
  expect(RN_UP_REPLY, 1);
  expect(RN_UP_RETURN, 2);
  expect(RN_UP_RETURN, 3);
  expect(RN_UP_REPLY, 4);
  node_hold_leave(fix->node, false);
  assert_int_equal(rpcnet_app_process(fix->app, 0), RPCNET_CLOSED);
}

TEST_WITH(a_paused_method_keeps_its_calls_and_stays_paused_at_a_new_node, begin_case, teardown) {
  rpcnet_app_unary(fix->app, "job", hold);
  rpcnet_app_unary(fix->app, "echo", rpcnet_call_reply);
  call(1, "job");
  for (int i = 1; i <= 3; i++) {
    assert_int_equal(rpcnet_app_pause(fix->app, "job", i % 2), RPCNET_OK);
    assert_int_equal(node_method(fix->node, "job") < 0, i % 2);
  }
  rpcnet_call_give_back(held[0], 0, "away");
  assert_int_equal(expect(RN_UP_GIVE_BACK, 1), 4);
  node_restart(fix->node, false);
  for (int i = 0;
       i < 30000 && (node_attachments(fix->node) < 2 || node_method(fix->node, "echo") < 0); i++) {
    turn();
    usleep(1000);
  }
  assert_true(node_method(fix->node, "echo") >= 0 && node_method(fix->node, "job") < 0);
  node_refuse(fix->node, "not now");
  assert_int_equal(rpcnet_app_pause(fix->app, "job", 0), RPCNET_ERROR);
  node_refuse(fix->node, NULL);
  assert_int_equal(rpcnet_app_pause(fix->app, "job", 0), RPCNET_OK);
  assert_true(node_method(fix->node, "job") >= 0);
  assert_int_equal(rpcnet_app_pause(fix->app, "other", 1), RPCNET_ERROR);
}

/* ---- long answers ---- */

static void answers_long(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params;
  if (len == 0)
    usleep(30000); /* so the library knows that handlers block */
  rpcnet_call_reply(c, long_answer, LONG_BYTES);
}

static void sends_long(struct rpcnet_call *c) {
  assert_int_equal(rpcnet_call_send(c, long_answer, LONG_BYTES), RPCNET_OK);
  rpcnet_call_end(c);
}

TEST_WITH(long_answers_wait_for_their_grants, begin_case, teardown) {
  const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = sends_long };
  (void)state;
  node_annex(fix->node)->first.unasked_bytes[0] = LONG_BYTES - 1;
  rpcnet_app_unary(fix->app, "long", answers_long);
  rpcnet_app_stream(fix->app, "items", &events);
  rpcnet_app_unary(fix->app, "echo", rpcnet_call_reply);
  for (uint64_t i = 1; i <= 3; i++) { /* the third still waits when the application closes */
    call(i, "long");
    assert_int_equal(expect(RN_UP_OFFER, i), LONG_BYTES);
  }
  send_call(RN_DOWN_OPEN_WITH, 4, "items", 0);
  expect(RN_UP_OFFER, 4);
  expect(RN_UP_FINISHED, 4);
  call(5, "echo");
  expect(RN_UP_REPLY, 5);
  say(RN_DOWN_GRANT, 2, "");
  assert_int_equal(expect(RN_UP_MORE, 2), LONG_BYTES);
  say(RN_DOWN_CANCEL, 1, "");
  expect(RN_UP_ERROR, 1);
  say(RN_DOWN_GRANT, 4, "");
  assert_int_equal(expect(RN_UP_MORE, 4), LONG_BYTES);
  expect(RN_UP_END, 4);
  expect_silence();
}

TEST_WITH(an_item_goes_only_as_far_as_its_parts_are_granted, begin_case, teardown) {
  const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = sends_long };
  const struct rn_attach_head part = { .call = 1, .value = LONG_BYTES / 2 - 1 };
  node_annex(fix->node)->first.unasked_bytes[0] = LONG_BYTES - 1;
  rpcnet_app_stream(fix->app, "items", &events);
  send_call(RN_DOWN_OPEN_WITH, 1, "items", 0);
  expect(RN_UP_OFFER, 1);
  expect(RN_UP_FINISHED, 1);
  for (int parts = 0; parts < 2; parts++) {
    assert_true(node_say(fix->node, 0, RN_DOWN_PART, &part, "", 0));
    for (uint32_t rings = 0; rings <= 2 * LONG_BYTES / NODE_BYTES; rings++)
      expect_silence();
    assert_int_equal(node_under_way(fix->node), 1);
  }
  say(RN_DOWN_GRANT, 1, "");
  assert_int_equal(expect(RN_UP_MORE, 1), LONG_BYTES);
  expect(RN_UP_END, 1);
}

static void sees_answer_under_way(struct rpcnet_call *c, const void *params, size_t len) {
  struct node_said said;
  assert_false(node_hear(fix->node, 0, &said));
  assert_int_equal(node_under_way(fix->node), 1);
  rpcnet_call_reply(c, params, len);
}

TEST_WITH(a_granted_answer_goes_before_the_next_job, begin_case, teardown) {
  node_annex(fix->node)->first.unasked_bytes[0] = LONG_BYTES - 1;
  rpcnet_app_unary(fix->app, "long", answers_long);
  rpcnet_app_unary(fix->app, "next", sees_answer_under_way);
  send_call(RN_DOWN_CALL_WITH, 1, "long", 0);
  expect(RN_UP_OFFER, 1);
  send_call(RN_DOWN_CALL_WITH, 2, "next", 0);
  say(RN_DOWN_GRANT, 1, "");
  expect(RN_UP_REPLY, 2);
  assert_int_equal(expect(RN_UP_MORE, 1), LONG_BYTES);
}

static void blocks_and_sends_long(struct rpcnet_call *c) {
  usleep(30000);
  sends_long(c);
}

TEST_WITH(a_granted_part_goes_before_the_next_job_and_only_once, begin_case, teardown) {
  const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = blocks_and_sends_long };
  const struct rn_attach_head part = { .call = 1, .value = 1000 };
  node_annex(fix->node)->first.unasked_bytes[0] = LONG_BYTES - 1;
  rpcnet_app_stream(fix->app, "items", &events);
  rpcnet_app_unary(fix->app, "next", sees_answer_under_way);
  send_call(RN_DOWN_OPEN_WITH, 1, "items", 0);
  expect(RN_UP_OFFER, 1);
  expect(RN_UP_FINISHED, 1);
  send_call(RN_DOWN_CALL_WITH, 2, "next", 0);
  assert_true(node_say(fix->node, 0, RN_DOWN_PART, &part, "", 0));
  assert_int_equal(rpcnet_app_process(fix->app, 1), 1);
  expect(RN_UP_REPLY, 2);
  node_sleep(fix->node, 0);
  (void)node_rings(fix->node, 0);
  turn();
  assert_int_equal(node_rings(fix->node, 0), 0); /* it has sent nothing more */
  say(RN_DOWN_GRANT, 1, "");
  assert_int_equal(expect(RN_UP_MORE, 1), LONG_BYTES);
}

/* ---- descriptions ---- */

TEST_WITH(the_node_gets_the_descriptions_that_fit, begin_case, teardown) {
  struct rn_annex *x = node_annex(fix->node);
  size_t len = 0;
  (void)state;
  rpcnet_app_describe(fix->app, "S.a", "old", 3);
  for (char name[] = "S.1"; name[2] <= '4'; name[2]++)
    rpcnet_app_describe(fix->app, name, (const char *)long_answer, LONG_BYTES);
  rpcnet_app_describe(fix->app, "S.a", "newer", 5);
  assert_int_equal(rpcnet_app_unary(fix->app, "S.a", hold), RPCNET_OK);
  assert_memory_equal(rn_annex_find(x, "S.a", 3, &len), "newer", 5);
  assert_int_equal(len, 5);
  assert_non_null(rn_annex_find(x, "S.3", 3, &len));
  assert_null(rn_annex_find(x, "S.4", 3, &len));
  x->entries[3].description_bytes = UINT32_MAX;
  assert_null(rn_annex_find(x, "S.3", 3, &len));
  x->entry_count = UINT32_MAX;
  assert_null(rn_annex_find(x, "S.a", 3, &len));
}

TEST_WITH(runs_no_call_that_the_node_has_taken_back, begin_case, teardown) {
  rpcnet_app_unary(fix->app, "job", hold);
  call(1, "job");
  node_call(fix->node, 0, 2, "job", "params", 6);
  node_call(fix->node, 0, 3, "job", "params", 6);
  assert_int_equal(rn_annex_seal(node_annex(fix->node), 0, 3), 2);
  turn();
  assert_int_equal(begun, 1);
  rpcnet_call_reply(held[0], "", 0);
}

TEST_WITH(a_long_call_frees_those_that_have_finished, begin_case, teardown) {
  assert_int_equal(rpcnet_app_unary(fix->app, "hold", hold), RPCNET_OK);
  node_call(fix->node, 0, 1, "hold", long_answer, 140000);
  turn();
  rpcnet_call_reply(held[0], "", 0);
  node_call(fix->node, 1, 2, "hold", long_answer, 140000);
  turn();
  assert_string_equal(rpcnet_call_method(held[0]), ""); /* it has a name until it is freed */
  rpcnet_call_reply(held[1], "", 0);
}
