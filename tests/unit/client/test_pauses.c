/* tests/unit/client/test_pauses.c: librpcnet when the program pauses, and when the server pauses,
 * stops, crashes or is cut off. */
#include "simulated.h"

static const uint64_t hour_ms = 3600000; /* for the method sleep */

static void count(struct fix *f) {
  expect(rpcnet_client_call(f->cl, "count", "x", 1, 20000), RPCNET_ANSWER_OK, 1, "x");
}

static void connect_client(struct fix *f) {
  f->cl = rpcnet_client_open(f->at, NULL);
  expect(rpcnet_client_call(f->cl, "echo", "x", 1, 20000), RPCNET_ANSWER_OK, 1, "x");
}

/* Another server takes the port. It cannot reset the connections of the old one. */
static void replace_server(struct fix *f, void (*end)(struct server *s), uint32_t idle_ms) {
  static uint32_t secret;
  const struct server_options o = {
    .own = f->pki, .port = server_port(f->server), .secret = ++secret, .idle_ms = idle_ms
  };
  end(f->server);
  f->server = server_start(&o);
}

struct outcome {
  bool known;
  int32_t status;
  char text[256];
};

static void on_answer(void *user, const struct rpcnet_answer *a) {
  struct outcome *o = user;
  *o = (struct outcome){ .known = true, .status = a->status };
  snprintf(o->text, sizeof(o->text), "%.*s", (int)a->len, (const char *)a->data);
}

/* Drives the client in steps of 50 ms, until the call has its answer or most_ms have passed. */
static void hasten(struct fix *f, const struct outcome *o, int64_t most_ms) {
  for (int64_t ms = 0; ms < most_ms && !o->known; ms += 50) {
    rpcnet_client_process(f->cl);
    server_catch_up(f->server);
    rpcnet_client_process(f->cl);
    ahead_ms += 50;
  }
}

/* The paused server reads what has come, and acknowledges it. The clock never jumps while the
 * server is in the middle of that. */
static void let_server_answer(struct fix *f) {
  for (int turn = 0; turn < 2; turn++) {
    server_pause(f->server, false);
    server_pause(f->server, true);
    ahead_ms += 100; /* longer than an acknowledgement may be delayed */
  }
}

static void expect_outcome(const struct outcome *o, int32_t status, const char *words) {
  if (!o->known || o->status != status || strstr(o->text, words) == NULL)
    fail_msg("known: %d, status %d, \"%s\"; expected %d, \"%s\"", o->known, o->status, o->text,
             status, words);
}

static struct rpcnet_stream *echoed_stream(struct fix *f) {
  struct rpcnet_stream *s = rpcnet_stream_open(f->cl, "echo_stream", NULL, NULL);
  assert_int_equal(rpcnet_stream_send(s, "one", 3, 0), RPCNET_OK);
  expect(rpcnet_stream_next(s, 20000), RPCNET_ANSWER_OK, 1, "one");
  return s;
}

/* ---- servers that end ---- */

/* The stream shows it: unlike a call, it would not be made again. */
static void a_close_is_read_before_the_next_call(void **state) {
  struct fix *f = *state;
  connect_client(f);
  for (int loop = 0; loop < 2; loop++) {
    if (loop)
      assert_true(rpcnet_client_fd(f->cl) >= 0);
    struct rpcnet_stream *s = echoed_stream(f);
    replace_server(f, server_stop, 0);
    ahead_ms += 10;
    rpcnet_stream_close(echoed_stream(f));
    count(f);
    assert_int_equal(server_runs(f->server), 1);
    rpcnet_stream_close(s);
  }
}

/* The server does not read the second call, or the client does not get its refusal. */
static void a_call_that_crosses_the_close_is_made_again(void **state) {
  struct fix *f = *state;
  connect_client(f);
  for (int drains = 0; drains < 2; drains++) {
    struct outcome slept = { 0 }, crossed = { 0 };
    rpcnet_client_start(f->cl, "sleep", &hour_ms, 8, 0, on_answer, &slept);
    AWAIT((rpcnet_client_process(f->cl), server_calls(f->server) == 1));
    server_pause(f->server, true);
    rpcnet_client_start(f->cl, "count", "x", 1, 0, on_answer, &crossed);
    rpcnet_client_process(f->cl);
    if (drains) {
      server_drain(f->server);
      server_mute(f->server, true);
      const uint64_t sent = server_sent(f->server);
      server_pause(f->server, false);
      AWAIT(server_sent(f->server) > sent);
      server_pause(f->server, true);
      server_mute(f->server, false);
    }
    replace_server(f, server_stop, 0);
    AWAIT((rpcnet_client_process(f->cl), crossed.known));
    expect_outcome(&slept, RPCNET_ANSWER_LOST, "");
    expect_outcome(&crossed, RPCNET_ANSWER_OK, "x");
    assert_int_equal(server_runs(f->server), 1);
  }
}

static void a_crash_between_calls_loses_none(void **state) {
  struct fix *f = *state;
  struct outcome o = { 0 };
  connect_client(f);
  replace_server(f, server_kill, 0);
  jump_ms(9000); /* no PING is due yet, but 100 round trips have passed */
  rpcnet_client_start(f->cl, "count", "x", 1, 25000, on_answer, &o);
  hasten(f, &o, 25000);
  expect_outcome(&o, RPCNET_ANSWER_OK, "x");
  assert_int_equal(server_runs(f->server), 1);
}

static void a_crash_under_calls_is_noticed_before_the_idle_timeout(void **state) {
  struct fix *f = *state;
  struct outcome once = { 0 }, again = { 0 };
  connect_client(f);
  rpcnet_client_idempotent(f->cl, "count");
  rpcnet_client_start(f->cl, "sleep", &hour_ms, 8, 25000, on_answer, &once);
  AWAIT((rpcnet_client_process(f->cl), server_calls(f->server) == 1));
  replace_server(f, server_kill, 0);
  rpcnet_client_start(f->cl, "count", "x", 1, 25000, on_answer, &again);
  hasten(f, &again, 25000);
  expect_outcome(&once, RPCNET_ANSWER_LOST, "may have been started again");
  expect_outcome(&again, RPCNET_ANSWER_OK, "x");
}

static void a_flow_that_leads_nowhere_is_replaced(void **state) {
  struct fix *f = *state;
  struct outcome o = { 0 };
  connect_client(f);
  const int fd = rpcnet_client_fd(f->cl);
  rpcnet_client_idempotent(f->cl, "count");
  server_shun(f->server, server_client_port(f->server));
  rpcnet_client_start(f->cl, "count", "x", 1, 25000, on_answer, &o);
  hasten(f, &o, 25000);
  expect_outcome(&o, RPCNET_ANSWER_OK, "x");
  /* The loop's descriptor is the same, and stands for the new socket too. */
  assert_int_equal(rpcnet_client_fd(f->cl), fd);
  o.known = false;
  rpcnet_client_start(f->cl, "count", "x", 1, 25000, on_answer, &o);
  while (!o.known) {
    assert_int_equal(poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, 20000), 1);
    rpcnet_client_process(f->cl);
  }
  expect_outcome(&o, RPCNET_ANSWER_OK, "x");
}

/* ---- servers that pause ---- */

static void a_server_that_pauses_fails_no_call(void **state) {
  struct fix *f = *state;
  static const uint8_t large[300000]; /* fills the congestion window */
  struct outcome during = { 0 }, slept = { 0 };
  connect_client(f);
  struct rpcnet_stream *s = echoed_stream(f);
  rpcnet_client_start(f->cl, "sleep", &(uint64_t){ 12000 }, 8, 60000, on_answer, &slept);
  AWAIT((rpcnet_client_process(f->cl), server_calls(f->server) == 2));
  server_pause(f->server, true);
  rpcnet_client_start(f->cl, "count", large, sizeof(large), 60000, on_answer, &during);
  hasten(f, &during, 7000);
  server_pause(f->server, false);
  hasten(f, &slept, 30000);
  hasten(f, &during, 30000);
  expect_outcome(&slept, RPCNET_ANSWER_OK, "");
  expect_outcome(&during, RPCNET_ANSWER_OK, "");
  assert_int_equal(server_runs(f->server), 1);
  assert_int_equal(rpcnet_stream_send(s, "two", 3, 0), RPCNET_OK);
  expect(rpcnet_stream_next(s, 20000), RPCNET_ANSWER_OK, 1, "two");
  rpcnet_stream_close(s);
}

static void a_long_idle_timeout_bridges_a_long_outage(void **state) {
  struct fix *f = *state;
  struct outcome during = { 0 }, after = { 0 };
  replace_server(f, server_kill, 600000);
  connect_client(f);
  server_lose(f->server, 100);
  rpcnet_client_start(f->cl, "count", "x", 1, 600000, on_answer, &during);
  hasten(f, &during, 39000);
  server_lose(f->server, 0);
  rpcnet_client_start(f->cl, "count", "x", 1, 600000, on_answer, &after);
  hasten(f, &after, 1000);
  expect_outcome(&after, RPCNET_ANSWER_OK, "x");
  hasten(f, &during, 1000);
  expect_outcome(&during, RPCNET_ANSWER_OK, "x");
  assert_int_equal(server_runs(f->server), 2);
}

/* ---- programs that pause ---- */

static void the_servers_idle_timeout_counts(void **state) {
  struct fix *f = *state;
  const struct outcome none = { 0 };
  replace_server(f, server_kill, 5000);
  connect_client(f);
  for (int i = 0; i < 3; i++) {
    jump_ms(6000);
    AWAIT(server_conns(f->server) == 0);
    count(f);
  }
  /* A client that runs keeps the connection. */
  const uint16_t port = server_client_port(f->server);
  hasten(f, &none, 7000);
  count(f);
  assert_int_equal(server_client_port(f->server), port);
  assert_int_equal(server_signatures(f->server), 4);
}

/* What arrives during the pause restarts the client's idle timer, but not the server's. A server
 * without stateless resets then ignores each PING. The kernel stamps datagrams with the real time,
 * so a part of the pause has to be real. */
static void no_call_waits_for_a_connection_that_a_pause_has_ended(void **state) {
  struct fix *f = *state;
  const uint64_t sleep_ms = 100;
  struct outcome slept = { 0 };
  replace_server(f, server_kill, 5000);
  connect_client(f);
  jump_ms(10);
  rpcnet_client_start(f->cl, "sleep", &sleep_ms, 8, 0, on_answer, &slept);
  AWAIT((rpcnet_client_process(f->cl), server_calls(f->server) == 1));
  usleep(400000);
  rest_ms(sleep_ms + 20);
  replace_server(f, server_kill, 5000);
  jump_ms(4900);
  const uint64_t begin_ms = now_ms();
  count(f);
  assert_in_range(now_ms() - begin_ms, 0, 100);
  expect_outcome(&slept, RPCNET_ANSWER_OK, "");
  jump_ms(4000); /* a shorter pause keeps the connection */
  count(f);
  assert_int_equal(server_signatures(f->server), 1);
}

static void a_slow_reader_keeps_the_connection(void **state) {
  struct fix *f = *state;
  connect_client(f);
  struct rpcnet_stream *s = rpcnet_stream_open(f->cl, "echo_stream", NULL, NULL);
  for (int i = 0; i < 20; i++)
    assert_int_equal(rpcnet_stream_send(s, "item", 4, 0), RPCNET_OK);
  count(f); /* all items have come back now */
  server_pause(f->server, true);
  const uint64_t sent = server_sent(f->server);
  for (int i = 0; i < 20; i++) {
    let_server_answer(f);
    jump_ms(4000);
    expect(rpcnet_stream_next(s, 20000), RPCNET_ANSWER_OK, 1, "item");
  }
  assert_true(server_sent(f->server) >= sent + 8); /* a PING at least every 10 s */
  server_pause(f->server, false);
  rpcnet_stream_end(s);
  expect(rpcnet_stream_next(s, 20000), RPCNET_ANSWER_END, 1, "");
  rpcnet_stream_close(s);
}

static void a_stream_that_was_left_alone_names_the_program(void **state) {
  struct fix *f = *state;
  connect_client(f);
  struct rpcnet_stream *s = echoed_stream(f);
  jump_ms(40000);
  assert_int_equal(rpcnet_stream_send(s, "two", 3, 0), RPCNET_CLOSED);
  expect(rpcnet_stream_next(s, 20000), RPCNET_ANSWER_LOST, 1, "did not run the client for 4");
  rpcnet_stream_close(s);
  count(f);
}

/* Each answer waits in the socket for longer than any doubt takes. */
static void a_program_that_seldom_runs_the_client_gets_its_answer(void **state) {
  struct fix *f = *state;
  struct outcome o = { 0 };
  connect_client(f);
  jump_ms(12000);
  rpcnet_client_start(f->cl, "count", "x", 1, 600000, on_answer, &o);
  for (int i = 0; i < 10 && !o.known; i++) {
    const uint64_t sent = server_sent(f->server);
    rpcnet_client_process(f->cl);
    AWAIT(o.known || server_sent(f->server) > sent);
    rest_ms(10);
    jump_ms(12000);
  }
  expect_outcome(&o, RPCNET_ANSWER_OK, "x");
  assert_int_equal(server_signatures(f->server), 1);
}

/* ---- what is due is sent at once ---- */

/* The program does not enter the library again. Over h3 the server does not know the deadline, so
 * it cannot end the call by itself. */
static void the_server_hears_of_a_timeout(void **state) {
  struct fix *f = *state;
  const struct server_options o = { .own = f->pki,
                                    .port = server_port(f->server),
                                    .h3_only = true };
  server_kill(f->server);
  f->server = server_start(&o);
  connect_client(f);
  struct rpcnet_answer *a = rpcnet_client_call(f->cl, "sleep", &hour_ms, 8, 300);
  assert_int_equal(a->status, RPCNET_ANSWER_TIMEOUT);
  rpcnet_answer_free(a);
  assert_int_equal(server_requests(f->server), 2);
  AWAIT(server_calls(f->server) == 0);
}

static void the_server_hears_of_each_end_of_a_call(void **state) {
  struct fix *f = *state;
  struct outcome o = { 0 };
  connect_client(f);
  const uint64_t id = rpcnet_client_start(f->cl, "sleep", &hour_ms, 8, 0, on_answer, &o);
  AWAIT((rpcnet_client_process(f->cl), server_calls(f->server) == 1));
  assert_int_equal(rpcnet_client_cancel(f->cl, id), RPCNET_OK);
  expect_outcome(&o, RPCNET_ANSWER_CANCELLED, "");
  AWAIT(server_calls(f->server) == 0);
  for (int closes = 0; closes < 2; closes++) {
    struct rpcnet_stream *s = echoed_stream(f);
    AWAIT(server_calls(f->server) == 1);
    if (closes)
      rpcnet_stream_close(s);
    else
      rpcnet_stream_end(s);
    AWAIT(server_calls(f->server) == 0);
    if (!closes)
      rpcnet_stream_close(s);
  }
}

static void items_leave_without_another_function(void **state) {
  struct fix *f = *state;
  static const uint8_t item[200000]; /* many congestion windows */
  connect_client(f);
  struct rpcnet_stream *s = rpcnet_stream_open(f->cl, "sink", NULL, NULL);
  assert_int_equal(rpcnet_stream_send(s, item, sizeof(item), 20000), RPCNET_OK);
  AWAIT(server_sunk(f->server) == sizeof(item));
  rpcnet_stream_close(s);
}

static void a_sender_that_never_waits_gets_on(void **state) {
  struct fix *f = *state;
  static const uint8_t item[600000];
  f->cl = rpcnet_client_open(f->at, NULL);
  struct rpcnet_stream *s = rpcnet_stream_open(f->cl, "sink", NULL, NULL);
  for (int i = 0; i < 3; i++)
    AWAIT(rpcnet_stream_send(s, item, sizeof(item), 0) == RPCNET_OK);
  rpcnet_stream_close(s);
}

static void only_its_own_timeout_ends_a_long_silent_call_or_stream(void **state) {
  struct fix *f = *state;
  const struct rpcnet_call_options options = { RPCNET_SIZE(options), .timeout_ms = 200000 };
  struct outcome o = { 0 };
  connect_client(f);
  const int64_t begun_ms = ahead_ms;
  struct rpcnet_stream *s = rpcnet_stream_open_with(f->cl, "sink", &options, NULL, NULL);
  rpcnet_client_start_with(f->cl, "sleep", &hour_ms, 8, &options, on_answer, &o);
  for (; !o.known; ahead_ms += 500) {
    if (ahead_ms - begun_ms < 130000)
      assert_null(rpcnet_stream_next(s, 0));
    rpcnet_client_process(f->cl);
    server_catch_up(f->server);
    rpcnet_client_process(f->cl);
  }
  expect_outcome(&o, RPCNET_ANSWER_TIMEOUT, "sleep: there was no answer within 200000 ms");
  expect_outcome(&o, RPCNET_ANSWER_TIMEOUT, "the option timeout_ms");
  expect(rpcnet_stream_next(s, 20000), RPCNET_ANSWER_TIMEOUT, 1,
         "the stream did not end within 200000 ms (the caller's timeout: the option timeout_ms)");
  rpcnet_stream_close(s);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(a_close_is_read_before_the_next_call),
    CASE(a_call_that_crosses_the_close_is_made_again),
    CASE(a_crash_between_calls_loses_none),
    CASE(a_crash_under_calls_is_noticed_before_the_idle_timeout),
    CASE(a_flow_that_leads_nowhere_is_replaced),
    CASE(a_server_that_pauses_fails_no_call),
    CASE(a_long_idle_timeout_bridges_a_long_outage),
    CASE(the_servers_idle_timeout_counts),
    CASE(no_call_waits_for_a_connection_that_a_pause_has_ended),
    CASE(a_slow_reader_keeps_the_connection),
    CASE(a_stream_that_was_left_alone_names_the_program),
    CASE(a_program_that_seldom_runs_the_client_gets_its_answer),
    CASE(the_server_hears_of_a_timeout),
    CASE(the_server_hears_of_each_end_of_a_call),
    CASE(items_leave_without_another_function),
    CASE(a_sender_that_never_waits_gets_on),
    CASE(only_its_own_timeout_ends_a_long_silent_call_or_stream),
  };
  return cmocka_run_group_tests(tests, simulate, NULL);
}
