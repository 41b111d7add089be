/* tests/unit/app/test_streams.c: streaming calls through librpcnet-app: items both ways, flow
 * control, and ends. */
#include "rn_test.h"

#include <poll.h>
#include <pthread.h>

#include <rpcnet/app.h>

#include "fix.h"

static void serve(struct fix *f, const struct rpcnet_stream_events *events) {
  assert_int_equal(rpcnet_app_stream(f->app, "stream", events), RPCNET_OK);
  const struct rn_attach_head head = { .call = 9,
                                       .method = (uint32_t)node_method(f->node, "stream") };
  assert_true(node_say(f->node, 1, RN_DOWN_OPEN, &head, NULL, 0));
}

/* Sends one message of call 9, then runs one turn of the application. */
static void say(struct fix *f, uint16_t type, uint64_t value, const void *data, size_t len) {
  assert_true(
      node_say(f->node, 1, type, &(struct rn_attach_head){ .call = 9, .value = value }, data, len));
  assert_true(rpcnet_app_process(f->app, 0) >= 0);
}

static void expect(struct fix *f, uint16_t type, const char *text) {
  struct node_said said;
  assert_true(node_hear(f->node, 1, &said));
  assert_int_equal(said.call, 9);
  assert_int_equal(said.type, type);
  assert_string_equal((const char *)said.data, text);
  free(said.data);
}

static void expect_nothing(struct fix *f) {
  struct node_said said;
  assert_false(node_hear(f->node, 1, &said));
}

/* Bytes that the application reports as taken. */
static uint64_t taken(struct fix *f) {
  struct node_said said;
  uint64_t bytes = 0;
  node_hear_taken(f->node, true);
  while (node_hear(f->node, 1, &said)) {
    assert_int_equal(said.type, RN_UP_TAKEN);
    bytes += said.value;
    free(said.data);
  }
  node_hear_taken(f->node, false);
  return bytes;
}

/* --- the three kinds --- */

static int echo(struct rpcnet_call *c, const void *item, size_t len) {
  return rpcnet_call_send(c, item, len);
}

static void items_go_both_ways(void **state) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .item = echo,
                                                      .end = rpcnet_call_end };
  struct fix *f = *state;
  serve(f, &events);
  say(f, RN_DOWN_ITEM, 0, "one", 3);
  expect(f, RN_UP_ITEM, "one");
  say(f, RN_DOWN_ITEM, 0, "two", 3);
  say(f, RN_DOWN_END, 0, NULL, 0);
  expect(f, RN_UP_ITEM, "two");
  expect(f, RN_UP_END, "");
  say(f, RN_DOWN_CANCEL, 0, NULL, 0); /* sent before the node saw END */
  expect_nothing(f);
}

struct sum {
  uint64_t bytes;
};
static void begin_sum(struct rpcnet_call *c) {
  struct sum *s = rpcnet_call_alloc(c, sizeof(*s));
  s->bytes = 0;
  rpcnet_call_set_state(c, s);
}
static int add(struct rpcnet_call *c, const void *item, size_t len) {
  (void)item;
  ((struct sum *)rpcnet_call_state(c))->bytes += len;
  return RPCNET_OK;
}
static void send_sum(struct rpcnet_call *c) {
  char text[32];
  const int len =
      snprintf(text, sizeof(text), "%d", (int)((struct sum *)rpcnet_call_state(c))->bytes);
  assert_int_equal(rpcnet_call_send(c, text, (size_t)len), RPCNET_OK);
  rpcnet_call_end(c);
}

static void many_items_in_and_one_out(void **state) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = begin_sum,
                                                      .item = add, .end = send_sum };
  struct fix *f = *state;
  char *large = calloc(1, 100000);
  serve(f, &events);
  say(f, RN_DOWN_ITEM, 0, "123", 3);
  assert_int_equal(taken(f), 0); /* reported in steps of half a window */
  say(f, RN_DOWN_ITEM, 0, large, 100000);
  assert_int_equal(taken(f), 100003);
  say(f, RN_DOWN_END, 0, NULL, 0);
  expect(f, RN_UP_ITEM, "100003");
  expect(f, RN_UP_END, "");
  free(large);
}

/* Sends `total` items of 10,000 bytes as fast as flow control allows. */
static uint32_t sent, total, turns;
static void send_more(struct rpcnet_call *c) {
  static char item[10000];
  memset(item, 'x', sizeof(item));
  turns++;
  while (sent < total) {
    const int status = rpcnet_call_send(c, item, sizeof(item));
    if (status == RPCNET_AGAIN)
      return;
    assert_int_equal(status, RPCNET_OK);
    sent++;
  }
  rpcnet_call_end(c);
}

static void one_in_and_many_out_as_fast_as_the_caller_reads(void **state) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = send_more,
                                                      .writable = send_more };
  struct fix *f = *state;
  struct node_said said;
  sent = turns = 0;
  total = 100;
  serve(f, &events);
  rpcnet_app_process(f->app, 0);
  assert_int_equal(sent, 7); /* the window holds 65,536 bytes */
  for (uint32_t heard = 0; heard < total; heard++) {
    assert_true(node_hear(f->node, 1, &said));
    assert_int_equal(said.type, RN_UP_ITEM);
    assert_int_equal(said.len, 10000);
    free(said.data);
    assert_true(sent <= heard + 8);
    say(f, RN_DOWN_WINDOW, 10000, NULL, 0);
  }
  assert_in_range(turns, 100 / 8, 100 / 3); /* fewer than one per item */
  expect(f, RN_UP_END, "");
}

static void tell_window(struct fix *f, uint64_t bytes, uint32_t window) {
  const struct rn_attach_head head = { .call = 9, .value = bytes, .total = window };
  assert_true(node_say_raw(f->node, 1, RN_DOWN_WINDOW, &head, sizeof(head)));
  assert_true(rpcnet_app_process(f->app, 0) >= 0);
}

static void the_node_widens_and_narrows_the_window(void **state) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = send_more,
                                                      .writable = send_more };
  struct fix *f = *state;
  sent = 0;
  total = 100;
  serve(f, &events);
  rpcnet_app_process(f->app, 0);
  tell_window(f, 70000, RN_ATTACH_WINDOW_MAX);
  assert_int_equal(sent, 7 + 20);
  tell_window(f, 150000, 0);
  assert_int_equal(sent, 7 + 20); /* 50,000 bytes are more than half of the narrow window */
  tell_window(f, 50000, 0);
  assert_int_equal(sent, 7 + 20 + 7);
}

static int send_large(struct rpcnet_call *c, const void *item, size_t len) {
  (void)item;
  (void)len;
  char *large = malloc(300000);
  memset(large, 'y', 300000);
  assert_int_equal(rpcnet_call_send(c, large, 300000), RPCNET_OK);
  assert_int_equal(rpcnet_call_send(c, large, 1), RPCNET_AGAIN);
  assert_int_equal(rpcnet_call_send(c, large, 0), RPCNET_AGAIN);
  assert_int_equal(rpcnet_call_send(c, large, NODE_ANSWER_MAX + 1), RPCNET_TOOBIG);
  free(large);
  return RPCNET_OK;
}

static void an_item_may_be_longer_than_the_window(void **state) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .item = send_large };
  struct fix *f = *state;
  struct node_said said;
  serve(f, &events);
  say(f, RN_DOWN_ITEM, 0, "go", 2);
  while (!node_hear(f->node, 1, &said)) /* longer than the ring, too */
    rpcnet_app_process(f->app, 0);
  assert_int_equal(said.len, 300000);
  free(said.data);
}

/* --- the handler holds the caller back --- */

static bool ready;
static uint32_t offered, accepted, ends;
static int take_when_ready(struct rpcnet_call *c, const void *item, size_t len) {
  (void)item;
  (void)len;
  rpcnet_call_set_state(c, c);
  offered++;
  if (!ready)
    return RPCNET_AGAIN;
  accepted++;
  return RPCNET_OK;
}
static struct rpcnet_call *held;
static void hold(struct rpcnet_call *c) { held = c; }
static void count_end(struct rpcnet_call *c) {
  ends++;
  rpcnet_call_end(c);
}

static void a_wide_window_of_items_waits_for_the_handler(void **state) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = hold,
                                                      .item = take_when_ready };
  static const char item[16384];
  struct fix *f = *state;
  ready = false;
  accepted = 0;
  serve(f, &events);
  for (uint32_t i = 0; i < RN_ATTACH_WINDOW_MAX / sizeof(item); i++)
    say(f, RN_DOWN_ITEM, 0, item, sizeof(item));
  ready = true;
  rpcnet_call_resume(held);
  rpcnet_app_process(f->app, 0);
  assert_int_equal(accepted, 12);
}

static void *resume_held(void *arg) {
  (void)arg;
  rpcnet_call_resume(held);
  return NULL;
}

static void items_that_are_not_taken_come_again(void **state) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = hold,
                                                      .item = take_when_ready, .end = count_end };
  struct fix *f = *state;
  ready = false;
  offered = accepted = ends = 0;
  serve(f, &events);
  say(f, RN_DOWN_ITEM, 0, "one", 3);
  say(f, RN_DOWN_ITEM, 0, "four", 4);
  say(f, RN_DOWN_END, 0, NULL, 0);
  assert_int_equal(offered, 1); /* the second one waits behind the first */
  assert_int_equal(taken(f), 0);
  rpcnet_call_resume(held);
  rpcnet_app_process(f->app, 0);
  assert_int_equal(offered, 2);
  assert_int_equal(ends, 0);
  ready = true;
  pthread_t other;
  pthread_create(&other, NULL, resume_held, NULL);
  pthread_join(other, NULL);
  rpcnet_app_process(f->app, 0);
  assert_int_equal(accepted, 2);
  assert_int_equal(ends, 1);
  expect(f, RN_UP_END, "");
}

static void a_call_is_resumed_while_the_node_ends(void **state) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = hold,
                                                      .item = take_when_ready };
  struct fix *f = *state;
  ready = false;
  offered = 0;
  serve(f, &events);
  say(f, RN_DOWN_ITEM, 0, "one", 3);
  rpcnet_call_resume(held);
  node_restart(f->node, false);
  /* The connection ends only when the node's thread has left its poll. */
  for (int i = 0; i < 1000 && strstr(rpcnet_app_error(f->app), "ended") == NULL; i++) {
    poll(&(struct pollfd){ .fd = rpcnet_app_fd(f->app), .events = POLLIN }, 1, 10);
    rpcnet_app_process(f->app, 0);
  }
  assert_non_null(strstr(rpcnet_app_error(f->app), "ended"));
}

static void an_echo_stands_still_while_its_caller_does_not_read(void **state) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .item = echo,
                                                      .end = rpcnet_call_end };
  struct fix *f = *state;
  static char item[40000];
  memset(item, 'z', sizeof(item));
  struct node_said said;
  serve(f, &events);
  say(f, RN_DOWN_ITEM, 0, item, sizeof(item));
  say(f, RN_DOWN_ITEM, 0, item, sizeof(item));
  say(f, RN_DOWN_ITEM, 0, item, sizeof(item)); /* exceeds the window */
  say(f, RN_DOWN_END, 0, NULL, 0);
  for (uint32_t i = 0; i < 2; i++) {
    assert_true(node_hear(f->node, 1, &said));
    free(said.data);
  }
  expect_nothing(f);
  say(f, RN_DOWN_WINDOW, 80000, NULL, 0);
  assert_true(node_hear(f->node, 1, &said));
  assert_int_equal(said.type, RN_UP_ITEM);
  free(said.data);
  expect(f, RN_UP_END, "");
}

/* --- ends --- */

static int fail_items(struct rpcnet_call *c, const void *item, size_t len) {
  if (len == 3)
    return rpcnet_call_send_error(c);
  rpcnet_call_error(c, (const char *)item);
  return RPCNET_OK;
}

static void items_and_calls_can_fail(void **state) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .item = fail_items };
  struct fix *f = *state;
  serve(f, &events);
  say(f, RN_DOWN_ITEM, 0, "bad", 3);
  expect(f, RN_UP_ITEM_ERROR, "");
  say(f, RN_DOWN_ITEM, 0, "over", 5);
  expect(f, RN_UP_ERROR, "over");
  say(f, RN_DOWN_ITEM, 0, "late", 4);
  expect_nothing(f);
}

static void a_cancelled_call_is_ended_by_the_library(void **state) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events),
                                                      .item = take_when_ready };
  struct fix *f = *state;
  ready = false;
  serve(f, &events);
  say(f, RN_DOWN_ITEM, 0, "one", 3);
  say(f, RN_DOWN_CANCEL, 0, NULL, 0);
  expect(f, RN_UP_END, "");
}

static uint32_t cancels;
static void note_cancel(struct rpcnet_call *c) {
  assert_ptr_equal(c, held);
  cancels++;
}

static void *send_until_closed(void *arg) {
  int *status = arg;
  while ((*status = rpcnet_call_send(held, "x", 1)) != RPCNET_CLOSED)
    ;
  rpcnet_call_end(held);
  return NULL;
}

static void another_thread_learns_of_the_cancel_and_ends_the_call(void **state) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = hold,
                                                      .cancel = note_cancel };
  struct fix *f = *state;
  pthread_t other;
  int status = 0;
  cancels = 0;
  serve(f, &events);
  rpcnet_app_process(f->app, 0);
  pthread_create(&other, NULL, send_until_closed, &status);
  say(f, RN_DOWN_CANCEL, 0, NULL, 0);
  struct node_said said = { .type = 0 };
  while (said.type != RN_UP_END) {
    if (node_hear(f->node, 1, &said))
      free(said.data);
    rpcnet_app_process(f->app, 0);
  }
  pthread_join(other, NULL);
  assert_int_equal(status, RPCNET_CLOSED);
  assert_int_equal(cancels, 1);
}

static void events_of_another_size_are_taken_or_refused(void **state) {
  struct fix *f = *state;
  struct {
    struct rpcnet_stream_events now;
    void (*later)(struct rpcnet_call *c);
  } events = { .now = { .size = sizeof(events), .end = rpcnet_call_end } };
  rpcnet_app_process(f->app, 0); /* from now on an error does not make the application fail */
  assert_int_equal(rpcnet_app_stream(f->app, "newer", &events.now), RPCNET_OK);
  events.later = rpcnet_call_end;
  assert_int_equal(rpcnet_app_stream(f->app, "newest", &events.now), RPCNET_ERROR);
  assert_non_null(strstr(rpcnet_app_error(f->app), "newest: events: begin with RPCNET_SIZE"));
  assert_int_equal(rpcnet_app_stream(f->app, "none", NULL), RPCNET_ERROR);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(items_go_both_ways),
    CASE(many_items_in_and_one_out),
    CASE(one_in_and_many_out_as_fast_as_the_caller_reads),
    CASE(the_node_widens_and_narrows_the_window),
    CASE(a_wide_window_of_items_waits_for_the_handler),
    CASE(an_item_may_be_longer_than_the_window),
    CASE(items_that_are_not_taken_come_again),
    CASE(a_call_is_resumed_while_the_node_ends),
    CASE(an_echo_stands_still_while_its_caller_does_not_read),
    CASE(items_and_calls_can_fail),
    CASE(a_cancelled_call_is_ended_by_the_library),
    CASE(another_thread_learns_of_the_cancel_and_ends_the_call),
    CASE(events_of_another_size_are_taken_or_refused),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
