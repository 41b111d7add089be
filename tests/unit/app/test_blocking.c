/* tests/unit/app/test_blocking.c: what service.h promises holds within a handler that blocks, while
 * its thread reads no message. The handlers play the node's part themselves. */
#include "rn_test.h"

#include <unistd.h>

#include <rpcnet/app.h>

#include "fix.h"
#include "sys/clock.h"
#include "unit/clock.h"

#define CALL 7u

static struct fix *fix;
static void (*meanwhile)(void); /* what happens while the handler blocks */
static bool noticed;

static void cancel(uint64_t call) {
  const struct rn_attach_head head = { .call = call };
  assert_true(node_say(fix->node, 0, RN_DOWN_CANCEL, &head, NULL, 0));
}

static void caller_leaves(void) { cancel(CALL); }
static void node_ends(void) { node_restart(fix->node, false); }
static void time_passes(void) { ahead_ms += 500; }

static void polls(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params, (void)len;
  cancel(CALL + 1);
  const bool early = rpcnet_call_is_cancelled(c) && rpcnet_call_left_ns(c) > 0;
  meanwhile();
  for (int i = 0; i < 20000 && !rpcnet_call_is_cancelled(c); i++)
    usleep(1000);
  noticed = !early && rpcnet_call_is_cancelled(c);
  rpcnet_call_reply(c, "late", 4);
}

static void expect_it_is_noticed(void **state, void (*what)(void), uint64_t deadline_ns) {
  fix = *state;
  meanwhile = what;
  noticed = false;
  assert_int_equal(rpcnet_app_unary(fix->app, "polls", polls), RPCNET_OK);
  const struct rn_attach_head head = { .call = CALL,
                                       .value =
                                           deadline_ns != 0 ? rn_sys_now_ns() + deadline_ns : 0,
                                       .method = (uint32_t)node_method(fix->node, "polls") };
  assert_true(node_say(fix->node, 0, RN_DOWN_CALL, &head, NULL, 0));
  rpcnet_app_process(fix->app, 0);
  assert_true(noticed);
}

static void sees_that_its_caller_has_left(void **state) {
  expect_it_is_noticed(state, caller_leaves, 0);
}

static void sees_that_the_node_has_ended(void **state) {
  expect_it_is_noticed(state, node_ends, 0);
}

/* The node has not cancelled the call yet. It must not get the answer of a handler that gave up. */
static void sees_its_deadline(void **state) {
  struct node_said said;
  expect_it_is_noticed(state, time_passes, 500 * RN_NS_PER_MS);
  assert_true(node_hear(fix->node, 0, &said));
  assert_int_equal(said.type, RN_UP_ERROR);
  assert_string_equal((char *)said.data,
                      "Request timeout: the call's time ran out in its application (the caller's "
                      "deadline, or rpc.request_timeout)");
  free(said.data);
}

static void produces(struct rpcnet_call *c) {
  int status = rpcnet_call_send(c, "first", 5);
  assert_int_equal(status, RPCNET_OK);
  cancel(CALL);
  for (int i = 0; i < 200 && status == RPCNET_OK; i++) {
    usleep(1000);
    status = rpcnet_call_send(c, "more", 4);
  }
  noticed = status == RPCNET_CLOSED;
  rpcnet_call_end(c);
}

static void cannot_send_to_a_caller_that_has_left(void **state) {
  const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = produces };
  fix = *state;
  noticed = false;
  assert_int_equal(rpcnet_app_stream(fix->app, "produces", &events), RPCNET_OK);
  const struct rn_attach_head head = { .call = CALL,
                                       .method = (uint32_t)node_method(fix->node, "produces") };
  assert_true(node_say(fix->node, 0, RN_DOWN_OPEN, &head, NULL, 0));
  rpcnet_app_process(fix->app, 0);
  assert_true(noticed);
}

/* Without parameters it has no room at all. */
static void overfills(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params;
  if (len > 0)
    assert_non_null(rpcnet_call_room(c, len));
  rpcnet_call_done(c, len + 1);
}

static void sends_no_more_than_its_room(void **state) {
  fix = *state;
  assert_int_equal(rpcnet_app_unary(fix->app, "overfills", overfills), RPCNET_OK);
  for (size_t len = 0; len <= 10; len += 10) {
    struct node_said said;
    node_call(fix->node, 0, CALL + len, "overfills", "0123456789", len);
    rpcnet_app_process(fix->app, 0);
    assert_true(node_hear(fix->node, 0, &said));
    assert_int_equal(said.type, RN_UP_ERROR);
    assert_string_equal((char *)said.data, "Internal error: the answer is longer than its room");
    free(said.data);
  }
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
  frozen_s = 1000;
  const struct CMUnitTest tests[] = {
    CASE(sees_that_its_caller_has_left),
    CASE(sees_that_the_node_has_ended),
    CASE(sees_its_deadline),
    CASE(cannot_send_to_a_caller_that_has_left),
    CASE(sends_no_more_than_its_room),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
