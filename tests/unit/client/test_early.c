/* librpcnet: resumed sessions, early calls, and the file of sessions. */
#include "simulated.h"

#include <sys/stat.h>

#include "harness/fixed.h"

static char order[16], sessions[64];

static void note_run(const uint8_t *params, size_t len) {
  strncat(order, (const char *)params, len);
}

/* Starts a server that accepts early data, in place of the present one. */
static void restart_early(struct fix *f) {
  const uint16_t port = server_port(f->server);
  server_kill(f->server);
  f->server = server_start(
      &(struct server_options){ .own = f->pki, .port = port, .ran = note_run, .early = true });
  snprintf(f->at, sizeof(f->at), "127.0.0.1:%u", port);
  order[0] = '\0';
}

/* The program ends, and runs again. */
static void run_again(struct fix *f) {
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .server_name = "localhost",
                                           .sessions = sessions };
  rpcnet_client_close(f->cl);
  f->cl = rpcnet_client_open(f->at, &o);
  assert_int_equal(rpcnet_client_early(f->cl, "count"), RPCNET_OK);
}

static void call_once(struct fix *f, const char *method) {
  expect(rpcnet_client_call(f->cl, method, "x", 1, 5000), RPCNET_ANSWER_OK, 1, "x");
}

static int setup_early(void **state) {
  setup(state);
  struct fix *f = *state;
  snprintf(sessions, sizeof(sessions), "%s/sessions", f->dir);
  restart_early(f);
  run_again(f);
  call_once(f, "echo");
  run_again(f);
  return 0;
}

static int teardown_early(void **state) {
  struct fix *f = *state;
  rpcnet_client_close(f->cl);
  f->cl = NULL;
  unlink(sessions);
  return teardown(state);
}

static void only_marked_calls_go_early_in_each_run(void **state) {
  struct fix *f = *state;
  for (uint32_t i = 1; i <= 3; i++) {
    call_once(f, "count");
    run_again(f);
    assert_int_equal(server_early(f->server), i);
  }
  call_once(f, "echo");
  run_again(f);
  assert_int_equal(server_early(f->server), 3);
  assert_int_equal(server_signatures(f->server), 1);
}

/* The next ticket comes after the answer, and waits in the socket until the client is closed. The
 * second pause outlasts the connection. */
static void a_pause_before_the_close_spoils_no_ticket(void **state) {
  struct fix *f = *state;
  call_once(f, "count");
  for (uint32_t i = 1; i <= 2; i++) {
    rest_ms(100);
    jump_ms(i * INT64_C(20000));
    fixed_jump(i * INT64_C(20));
    run_again(f);
    call_once(f, "count");
    server_catch_up(f->server);
    assert_int_equal(server_early(f->server), 1 + i);
  }
}

static void on_done(void *user, const struct rpcnet_answer *a) {
  *(int *)user += a->status == RPCNET_ANSWER_OK;
}

static void refused_calls_are_repeated_in_their_order(void **state) {
  struct fix *f = *state;
  int good = 0;
  restart_early(f);
  for (int i = 0; i < 5; i++)
    assert_true(rpcnet_client_start(f->cl, "count", &"abcde"[i], 1, 5000, on_done, &good) != 0);
  call_once(f, "echo");
  call_once(f, "count");
  assert_int_equal(good, 5);
  assert_string_equal(order, "abcdex");
  assert_int_equal(server_early(f->server), 0);
  assert_int_equal(server_signatures(f->server), 0);
}

static void an_early_call_waits_for_a_server_that_restarts(void **state) {
  struct fix *f = *state;
  const uint16_t port = server_port(f->server);
  int good = 0;
  server_kill(f->server);
  assert_true(rpcnet_client_start(f->cl, "count", "a", 1, 5000, on_done, &good) != 0);
  expect(rpcnet_client_call(f->cl, "echo", "", 0, 100), RPCNET_ANSWER_UNREACHED, 0, "");
  f->server = server_start(&(struct server_options){ .own = f->pki, .port = port, .early = true });
  call_once(f, "echo");
  assert_int_equal(good, 1);
  assert_int_equal(server_runs(f->server), 1);
}

static void an_early_call_without_an_answer_may_have_run(void **state) {
  struct fix *f = *state;
  server_lose(f->server, 100);
  expect(rpcnet_client_call(f->cl, "count", "a", 1, 50), RPCNET_ANSWER_TIMEOUT, 1, "no answer");
}

static void the_file_of_sessions_is_private_and_replaces_nothing_else(void **state) {
  struct fix *f = *state;
  struct stat st;
  rpcnet_client_close(f->cl);
  f->cl = NULL;
  assert_int_equal(stat(sessions, &st), 0);
  assert_int_equal(st.st_mode & 0777, 0600);
  assert_int_equal(chmod(sessions, 0644), 0);
  run_again(f);
  assert_non_null(strstr(rpcnet_client_error(f->cl), "chmod 600"));
  assert_int_equal(chmod(sessions, 0600), 0);
  assert_int_equal(truncate(sessions, 200), 0);
  run_again(f);
  call_once(f, "count");
  rpcnet_client_close(f->cl);
  f->cl = NULL;
  write_file(sessions, "a private key");
  run_again(f);
  expect(rpcnet_client_call(f->cl, "echo", "", 0, 0), RPCNET_ANSWER_MISUSE, 0, "not a file of");
  run_again(f);
  assert_int_equal(stat(sessions, &st), 0);
  assert_int_equal(st.st_size, strlen("a private key"));
}

#define EARLY_CASE(name) cmocka_unit_test_setup_teardown(name, setup_early, teardown_early)

int main(void) {
  const struct CMUnitTest tests[] = {
    EARLY_CASE(only_marked_calls_go_early_in_each_run),
    EARLY_CASE(a_pause_before_the_close_spoils_no_ticket),
    EARLY_CASE(refused_calls_are_repeated_in_their_order),
    EARLY_CASE(an_early_call_waits_for_a_server_that_restarts),
    EARLY_CASE(an_early_call_without_an_answer_may_have_run),
    EARLY_CASE(the_file_of_sessions_is_private_and_replaces_nothing_else),
  };
  return cmocka_run_group_tests(tests, simulate, NULL);
}
