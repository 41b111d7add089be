/* tests/unit/client/test_stream.c: streaming calls of librpcnet, both ways and against slow
 * readers. */
#include "simulated.h"

#include <pthread.h>
#include <stdatomic.h>

static struct rpcnet_client *open_client(struct fix *f, uint32_t thread) {
  struct rpcnet_client_options o = { RPCNET_SIZE(o), .thread = thread };
  return f->cl = rpcnet_client_open(f->at, &o);
}

static void expect_next(struct rpcnet_stream *s, int status, const char *words) {
  struct rpcnet_answer *a = rpcnet_stream_next(s, WAIT_MS);
  assert_non_null(a);
  expect(a, status, 1, words);
}

static void items_go_both_ways(void **state) {
  struct rpcnet_stream *s = rpcnet_stream_open(open_client(*state, 0), "echo_stream", NULL, NULL);
  assert_int_equal(rpcnet_stream_send(s, "one", 3, 1000), RPCNET_OK);
  expect_next(s, RPCNET_ANSWER_OK, "one");
  assert_int_equal(rpcnet_stream_send(s, "two", 3, 0), RPCNET_OK);
  assert_int_equal(rpcnet_stream_send(s, NULL, 0, 0), RPCNET_OK);
  expect_next(s, RPCNET_ANSWER_OK, "two");
  struct rpcnet_answer *empty = rpcnet_stream_next(s, WAIT_MS);
  assert_true(empty->status == RPCNET_ANSWER_OK && empty->len == 0);
  rpcnet_answer_free(empty);
  assert_null(rpcnet_stream_next(s, 20));
  assert_int_equal(rpcnet_stream_end(s), RPCNET_OK);
  assert_int_equal(rpcnet_stream_send(s, "x", 1, 0), RPCNET_CLOSED);
  expect_next(s, RPCNET_ANSWER_END, "all items");
  expect_next(s, RPCNET_ANSWER_END, "all items");
  assert_int_equal(rpcnet_stream_end(s), RPCNET_CLOSED);
  rpcnet_stream_close(s);
  s = rpcnet_stream_open(((struct fix *)*state)->cl, "count_stream", NULL, NULL);
  assert_int_equal(rpcnet_stream_send(s, &(uint32_t){ 3 }, 4, 1000), RPCNET_OK);
  expect_next(s, RPCNET_ANSWER_OK, "token-0");
  rpcnet_stream_close(s); /* drops the remaining items */
}

static void streams_that_cannot_be(void **state) {
  struct fix *f = *state;
  struct rpcnet_stream *s = rpcnet_stream_open(open_client(f, 0), "no", NULL, NULL);
  expect(rpcnet_stream_next(s, 5000), RPCNET_ANSWER_MISUSE, 0, "3 to 1023");
  rpcnet_stream_close(s);
  s = rpcnet_stream_open(NULL, "echo_stream", NULL, NULL);
  assert_null(s);
  assert_int_equal(rpcnet_stream_send(s, "x", 1, 0), RPCNET_CLOSED);
  expect(rpcnet_stream_next(s, 0), RPCNET_ANSWER_MISUSE, 0, "memory");
  rpcnet_stream_close(s);
  rpcnet_client_close(f->cl);
  server_pause(f->server, true); /* so only the close can end the stream */
  s = rpcnet_stream_open(open_client(f, 0), "echo_stream", NULL, NULL);
  assert_int_equal(rpcnet_stream_send(s, "x", 1, 0), RPCNET_OK);
  rpcnet_client_close(f->cl);
  f->cl = NULL;
  expect(rpcnet_stream_next(s, 5000), RPCNET_ANSWER_CANCELLED, 0, "closed");
  rpcnet_stream_close(s);
}

#define FAILED "Error processing request"

static void expect_item(struct rpcnet_stream *s, int status, uint32_t failed, const char *words) {
  struct rpcnet_answer *a = rpcnet_stream_next(s, WAIT_MS);
  assert_non_null(a);
  assert_int_equal(a->failed_item, failed);
  expect(a, status, 1, words);
}

static void a_stream_that_fails_ends_with_an_error(void **state) {
  struct rpcnet_stream *s = rpcnet_stream_open(open_client(*state, 0), "no_such", NULL, NULL);
  (void)rpcnet_stream_send(s, "x", 1, 0);
  expect_item(s, RPCNET_ANSWER_ERROR, 1, FAILED);
  expect_item(s, RPCNET_ANSWER_ERROR, 0, FAILED);
  rpcnet_stream_close(s);
}

/* The server waits for us after each item. So the client cannot wait to see what follows. */
static void an_item_that_fails_has_a_flag(void **state) {
  open_client(*state, 0);
  for (int last = 0; last < 2; last++) {
    struct rpcnet_stream *s =
        rpcnet_stream_open(((struct fix *)*state)->cl, "err_stream", NULL, NULL);
    assert_int_equal(rpcnet_stream_send(s, "ERR", 3, 0), RPCNET_OK);
    assert_int_equal(rpcnet_stream_send(s, "ERR", 3, 0), RPCNET_OK);
    expect_item(s, RPCNET_ANSWER_OK, 1, FAILED);
    expect_item(s, RPCNET_ANSWER_OK, 1, FAILED);
    if (!last) {
      assert_int_equal(rpcnet_stream_send(s, "good", 4, 0), RPCNET_OK);
      expect_item(s, RPCNET_ANSWER_OK, 0, "good");
    }
    rpcnet_stream_end(s);
    expect_item(s, last ? RPCNET_ANSWER_ERROR : RPCNET_ANSWER_END, 0, "");
    rpcnet_stream_close(s);
  }
}

#define ITEM  50000u
#define ITEMS 600u /* 30 MB: more than all queues and windows hold */

struct load {
  struct rpcnet_stream *s;
  _Atomic uint32_t sent;
};

static void *send_all(void *arg) {
  struct load *l = arg;
  uint8_t *item = malloc(ITEM);
  for (uint32_t i = 0; i < ITEMS; i++) {
    memset(item, (int)(i & 0xff), ITEM);
    if (rpcnet_stream_send(l->s, item, ITEM, 60000) != RPCNET_OK)
      break;
    l->sent++;
  }
  free(item);
  rpcnet_stream_end(l->s);
  return NULL;
}

/* Nobody takes the echoes at first: the sender has to stop, and nothing is lost. */
static void slow_readers_stop_the_sender(void **state) {
  struct fix *f = *state;
  for (uint32_t thread = 0; thread < 2; thread++) {
    struct load l = { .s = rpcnet_stream_open(open_client(f, thread), "echo_stream", NULL, NULL) };
    pthread_t sender;
    pthread_create(&sender, NULL, send_all, &l);
    uint32_t before;
    do {
      before = l.sent;
      poll(NULL, 0, 300);
    } while (before == 0 || l.sent != before);
    assert_true(before < ITEMS);
    for (uint32_t i = 0; i < ITEMS; i++) {
      struct rpcnet_answer *a = rpcnet_stream_next(l.s, 60000);
      assert_non_null(a);
      assert_int_equal(a->status, RPCNET_ANSWER_OK);
      assert_int_equal(a->len, ITEM);
      assert_int_equal(((const uint8_t *)a->data)[ITEM - 1], i & 0xff);
      rpcnet_answer_free(a);
    }
    expect_next(l.s, RPCNET_ANSWER_END, "");
    pthread_join(sender, NULL);
    rpcnet_stream_close(l.s);
    rpcnet_client_close(f->cl);
    f->cl = NULL;
  }
}

/* For event loops: the callback `ready` does all the work. */
struct talk {
  uint32_t sent, got;
  bool over;
};

static void on_ready(void *user, struct rpcnet_stream *s) {
  struct talk *t = user;
  struct rpcnet_answer *a;
  while ((a = rpcnet_stream_next(s, 1000)) != NULL) { /* never waits here */
    t->over = a->status != RPCNET_ANSWER_OK;
    t->got += !t->over;
    rpcnet_answer_free(a);
    if (t->over) {
      rpcnet_stream_close(s);
      return;
    }
  }
  uint8_t item[ITEM] = { 1 };
  while (t->sent < ITEMS && rpcnet_stream_send(s, item, ITEM, 1000) == RPCNET_OK)
    t->sent++;
  if (t->sent == ITEMS)
    rpcnet_stream_end(s);
}

static void an_event_loop_does_the_same(void **state) {
  struct fix *f = *state;
  struct talk t = { 0 };
  struct pollfd p = { .fd = rpcnet_client_fd(open_client(f, 0)), .events = POLLIN };
  struct rpcnet_stream *s = rpcnet_stream_open(f->cl, "echo_stream", on_ready, &t);
  assert_int_equal(rpcnet_stream_send(s, "first", 5, 0), RPCNET_OK);
  while (!t.over) {
    assert_int_equal(poll(&p, 1, WAIT_MS), 1);
    rpcnet_client_process(f->cl);
  }
  assert_int_equal(t.sent, ITEMS);
  assert_int_equal(t.got, ITEMS + 1);
}

static void streams_that_wait_count_as_calls(void **state) {
  struct fix *f = *state;
  struct rpcnet_client_options o = { RPCNET_SIZE(o), .calls = 2 };
  struct rpcnet_stream *s[3];
  f->cl = rpcnet_client_open(f->at, &o);
  for (size_t i = 0; i < 3; i++) /* before there is a connection */
    s[i] = rpcnet_stream_open(f->cl, "echo_stream", NULL, NULL);
  struct rpcnet_answer *a = rpcnet_stream_next(s[2], 5000);
  assert_non_null(a);
  expect(a, RPCNET_ANSWER_LIMIT, 0, "2 calls are in progress");
  for (size_t i = 0; i < 3; i++)
    rpcnet_stream_close(s[i]);
  for (size_t i = 0; i < 2; i++) { /* both places are free again */
    s[i] = rpcnet_stream_open(f->cl, "echo_stream", NULL, NULL);
    assert_int_equal(rpcnet_stream_send(s[i], "one", 3, 1000), RPCNET_OK);
    expect_next(s[i], RPCNET_ANSWER_OK, "one");
  }
  rpcnet_stream_close(s[0]);
  rpcnet_stream_close(s[1]);
}

static void note_unreached(void *user, const struct rpcnet_answer *a) {
  *(bool *)user = a->status == RPCNET_ANSWER_UNREACHED && !a->may_have_run;
}

/* The client holds more than its queue takes, and the connection is gone. */
static void items_outlive_their_connection(void **state) {
  struct fix *f = *state;
  static const uint8_t item[ITEM];
  struct rpcnet_stream *s = rpcnet_stream_open(open_client(f, 1), "echo_stream", NULL, NULL);
  for (uint32_t i = 0; i < 40; i++)
    assert_int_equal(rpcnet_stream_send(s, item, ITEM, 60000), RPCNET_OK);
  rpcnet_stream_end(s);
  AWAIT(server_flushed(f->server));
  server_stop(f->server);
  f->server = NULL;
  bool unreached = false;
  rpcnet_client_wait(
      f->cl, rpcnet_client_start(f->cl, "echo", "", 0, 50, note_unreached, &unreached), WAIT_MS);
  assert_true(unreached);
  for (uint32_t i = 0; i < 40; i++)
    expect_next(s, RPCNET_ANSWER_OK, "");
  expect_next(s, RPCNET_ANSWER_END, "");
  rpcnet_stream_close(s);
}

static void close_at_the_end(void *user, struct rpcnet_stream *s) {
  rpcnet_stream_close(s);
  *(bool *)user = true;
}

static void ready_may_close_the_stream_under_a_sender(void **state) {
  bool closed = false;
  struct rpcnet_stream *s =
      rpcnet_stream_open(open_client(*state, 0), "echo_stream", close_at_the_end, &closed);
  while (!closed && rpcnet_stream_send(s, "x", 1, 0) == RPCNET_OK)
    rest_ms(2);
  assert_true(closed);
}

/* Gives the driver more to do for the stream, and stays until the other thread closes it. */
static void end_and_stay(void *user, struct rpcnet_stream *s) {
  (void)rpcnet_stream_end(s);
  atomic_store((atomic_bool *)user, true);
  rest_ms(3);
}

static void a_stream_outlives_a_close_that_waits_for_ready(void **state) {
  struct rpcnet_client *cl = open_client(*state, 1);
  for (int i = 0; i < 60; i++) { /* ready tells of an item, of an error, or of the end */
    atomic_bool is_told = false;
    struct rpcnet_stream *s =
        rpcnet_stream_open(cl, i % 3 == 1 ? "unknown" : "echo_stream", end_and_stay, &is_told);
    if (i % 3 == 0)
      assert_int_equal(rpcnet_stream_send(s, "x", 1, WAIT_MS), RPCNET_OK);
    else
      (void)rpcnet_stream_end(s);
    AWAIT(atomic_load(&is_told));
    rpcnet_stream_close(s);
  }
}

static void lost_connections_end_streams(void **state) {
  struct fix *f = *state;
  struct rpcnet_stream *s = rpcnet_stream_open(open_client(f, 0), "echo_stream", NULL, NULL);
  assert_int_equal(rpcnet_stream_send(s, "one", 3, 1000), RPCNET_OK);
  expect_next(s, RPCNET_ANSWER_OK, "one");
  restart_server(f);
  expect_next(s, RPCNET_ANSWER_LOST, "broke off");
  rpcnet_client_close(f->cl); /* before the stream */
  f->cl = NULL;
  expect_next(s, RPCNET_ANSWER_LOST, "broke off");
  rpcnet_stream_close(s);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(items_go_both_ways),
    CASE(streams_that_cannot_be),
    CASE(a_stream_that_fails_ends_with_an_error),
    CASE(an_item_that_fails_has_a_flag),
    CASE(ready_may_close_the_stream_under_a_sender),
    CASE(streams_that_wait_count_as_calls),
    CASE(lost_connections_end_streams),
  };
  const struct CMUnitTest in_real_time[] = {
    CASE(a_stream_outlives_a_close_that_waits_for_ready),
    CASE(items_outlive_their_connection),
    CASE(slow_readers_stop_the_sender),
    CASE(an_event_loop_does_the_same),
  };
  const int failed = cmocka_run_group_tests(tests, simulate, stop_simulating);
  return failed + cmocka_run_group_tests(in_real_time, NULL, NULL);
}
