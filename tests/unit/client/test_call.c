/* tests/unit/client/test_call.c: blocking calls of librpcnet: results, errors, trust, and servers
 * that go and come back. */
#include "simulated.h"

#include <arpa/inet.h>
#include <dlfcn.h>
#include <errno.h>
#include <netdb.h>
#include <sys/wait.h>

/* The host `two` has two addresses, and nobody answers at the first one. */
static struct sockaddr_in two_addrs[] = { { .sin_family = AF_INET }, { .sin_family = AF_INET } };
static struct addrinfo two[] = {
  { .ai_family = AF_INET, .ai_addr = (struct sockaddr *)&two_addrs[0], .ai_next = &two[1] },
  { .ai_family = AF_INET, .ai_addr = (struct sockaddr *)&two_addrs[1] },
};

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                struct addrinfo **out) {
  int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **);
  if (strstr(name, ".invalid") != NULL) /* without asking a name server */
    return EAI_NONAME;
  if (strcmp(name, "two") != 0) {
    *(void **)&real = dlsym(RTLD_NEXT, "getaddrinfo");
    return real(name, service, hints, out);
  }
  two_addrs[0].sin_addr.s_addr = inet_addr("127.0.0.9");
  two_addrs[1].sin_addr.s_addr = inet_addr("127.0.0.1");
  *out = two;
  return 0;
}

void freeaddrinfo(struct addrinfo *list) {
  void (*real)(struct addrinfo *);
  *(void **)&real = dlsym(RTLD_NEXT, "freeaddrinfo");
  if (list != two)
    real(list);
}

static void tries_all_addresses(void **state) {
  struct fix *f = *state;
  struct rpcnet_client_options o = { RPCNET_SIZE(o), .server_name = "localhost" };
  char at[64];
  snprintf(at, sizeof(at), "two:%u", server_port(f->server));
  f->cl = rpcnet_client_open(at, &o);
  expect(rpcnet_client_call(f->cl, "echo", "x", 1, 1000), RPCNET_ANSWER_OK, 1, "x");
}

static void results_come_back(void **state) {
  struct fix *f = *state;
  f->cl = rpcnet_client_open(f->at, NULL);
  assert_string_equal(rpcnet_client_error(f->cl), "");
  expect(rpcnet_client_call(f->cl, "reverse", "hello", 5, 5000), RPCNET_ANSWER_OK, 1, "olleh");
  struct rpcnet_answer *a = rpcnet_client_call(f->cl, "echo", NULL, 0, 5000);
  assert_int_equal(a->len, 0);
  expect(a, RPCNET_ANSWER_OK, 1, "");
  expect(rpcnet_client_call(f->cl, "fail", "out of paper", 12, 5000), RPCNET_ANSWER_ERROR, 1,
         "out of paper");
  expect(rpcnet_client_call(f->cl, "nothing", "", 0, 5000), RPCNET_ANSWER_ERROR, 0,
         "Unknown method: nothing");
  expect(rpcnet_client_call(f->cl, "", "", 0, 5000), RPCNET_ANSWER_MISUSE, 0, "name");
}

/* A handler may pass on the error of a call that it has made itself, after doing its work. */
static void only_the_server_can_say_that_a_call_has_not_run(void **state) {
  struct fix *f = *state;
  const char *const texts[] = { "Unknown method: other", "Unknown method: pass_on",
                                "Unknown method: pass_on2",
                                "Unknown method: pass_on (it is a streaming method)",
                                "Stream error: No workers available" };
  f->cl = rpcnet_client_open(f->at, NULL);
  for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
    expect(rpcnet_client_call(f->cl, "pass_on", texts[i], strlen(texts[i]), 5000),
           RPCNET_ANSWER_ERROR, 1, texts[i]);
  expect(rpcnet_client_call(f->cl, "echo_stream", "", 0, 5000), RPCNET_ANSWER_ERROR, 0,
         "Unknown method: echo_stream");
}

#define LARGE 3000000u

static void large_ones_too(void **state) {
  struct fix *f = *state;
  struct rpcnet_client_options o = { RPCNET_SIZE(o), .max_bytes = LARGE };
  uint8_t *data = malloc(LARGE + 1);
  for (size_t i = 0; i < LARGE + 1; i++)
    data[i] = (uint8_t)(i * 31 + (i >> 9));
  f->cl = rpcnet_client_open(f->at, &o);
  for (int i = 0; i < 3; i++) {
    struct rpcnet_answer *a = rpcnet_client_call(f->cl, "echo", data, LARGE, 30000);
    assert_int_equal(a->status, RPCNET_ANSWER_OK);
    assert_int_equal(a->len, LARGE);
    assert_memory_equal(a->data, data, LARGE);
    rpcnet_answer_free(a);
  }
  expect(rpcnet_client_call(f->cl, "echo", data, LARGE + 1, 5000), RPCNET_ANSWER_TOOBIG, 0,
         "max_bytes");
  free(data);
}

static void ipv6_and_addresses(void **state) {
  struct fix *f = *state;
  struct rpcnet_client_options o = { RPCNET_SIZE(o), .server_name = "localhost" };
  char at[64];
  snprintf(at, sizeof(at), "127.0.0.1:%u", server_port(f->server));
  f->cl = rpcnet_client_open(at, &o);
  expect(rpcnet_client_call(f->cl, "echo", "four", 4, 5000), RPCNET_ANSWER_OK, 1, "four");
  struct server *v6 = server_start(&(struct server_options){ .own = f->pki, .v6 = true });
  if (v6 == NULL)
    skip(); /* this machine has no IPv6 */
  rpcnet_client_close(f->cl);
  snprintf(at, sizeof(at), "[::1]:%u", server_port(v6));
  f->cl = rpcnet_client_open(at, &o);
  expect(rpcnet_client_call(f->cl, "echo", "six", 3, 5000), RPCNET_ANSWER_OK, 1, "six");
  server_kill(v6);
}

/* ---- trust ---- */

static void refuses_a_server_that_it_does_not_trust(void **state) {
  struct fix *f = *state;
  size_t bytes;
  struct pki *other = pki_new(PKI_P256);
  char path[64];
  snprintf(path, sizeof(path), "%s/other.crt", f->dir);
  write_file(path, pki_cert_pem(other, &bytes));
  struct rpcnet_client_options o = { RPCNET_SIZE(o), .ca = path };
  f->cl = rpcnet_client_open(f->at, &o);
  struct rpcnet_answer *a = rpcnet_client_call(f->cl, "count", "x", 1, 60000);
  assert_true(says(a, "CN=localhost") && says(a, "DNS:localhost") && says(a, path));
  expect(a, RPCNET_ANSWER_UNREACHED, 0, "RPCNET_CA");
  assert_int_equal(server_runs(f->server), 0);
  rpcnet_client_close(f->cl);
  o.unverified = 1;
  f->cl = rpcnet_client_open(f->at, &o);
  expect(rpcnet_client_call(f->cl, "count", "x", 1, 5000), RPCNET_ANSWER_OK, 1, "x");
  rpcnet_client_close(f->cl);
  o = (struct rpcnet_client_options){ RPCNET_SIZE(o), .server_name = "elsewhere" };
  f->cl = rpcnet_client_open(f->at, &o);
  a = rpcnet_client_call(f->cl, "count", "x", 1, 60000);
  assert_true(says(a, "the name elsewhere") && says(a, "hostname mismatch"));
  expect(a, RPCNET_ANSWER_UNREACHED, 0, "server_name");
  unlink(path);
  pki_free(other);
}

static void finds_what_to_trust(void **state) {
  struct fix *f = *state;
  setenv("RPCNET_CA", "/dev/zero", 1);
  f->cl = rpcnet_client_open(f->at, NULL);
  assert_non_null(strstr(rpcnet_client_error(f->cl), "/dev/zero: larger than 4 MiB"));
  rpcnet_client_close(f->cl);
  setenv("RPCNET_CA", "/nowhere/ca.crt", 1);
  f->cl = rpcnet_client_open(f->at, NULL);
  assert_string_equal(rpcnet_client_error(f->cl), "/nowhere/ca.crt: No such file or directory");
  expect(rpcnet_client_call(f->cl, "echo", "x", 1, 5000), RPCNET_ANSWER_MISUSE, 0, "/nowhere");
  rpcnet_client_close(f->cl);
  /* Without RPCNET_CA the client trusts the system's certificates. SSL_CERT_FILE puts the test's CA
   * in their place. */
  unsetenv("RPCNET_CA");
  setenv("SSL_CERT_FILE", f->ca, 1);
  f->cl = rpcnet_client_open(f->at, NULL);
  expect(rpcnet_client_call(f->cl, "echo", "x", 1, 5000), RPCNET_ANSWER_OK, 1, "x");
  unsetenv("SSL_CERT_FILE");
}

static void shows_its_certificate(void **state) {
  struct fix *f = *state;
  size_t bytes;
  struct pki *own = pki_new(PKI_P256);
  struct server *strict = server_start(&(struct server_options){ .own = f->pki, .clients = own });
  char at[64], cert[64], key[64];
  snprintf(at, sizeof(at), "localhost:%u", server_port(strict));
  snprintf(cert, sizeof(cert), "%s/own.crt", f->dir);
  snprintf(key, sizeof(key), "%s/own.key", f->dir);
  write_file(cert, pki_cert_pem(own, &bytes));
  char *key_pem = pki_key_pem(own);
  write_file(key, key_pem);
  free(key_pem);
  f->cl = rpcnet_client_open(at, NULL);
  expect(rpcnet_client_call(f->cl, "count", "x", 1, 60000), RPCNET_ANSWER_UNREACHED, 0,
         "requires a client certificate");
  rpcnet_client_close(f->cl);
  struct rpcnet_client_options o = { RPCNET_SIZE(o), .cert = cert, .key = key };
  f->cl = rpcnet_client_open(at, &o);
  expect(rpcnet_client_call(f->cl, "count", "x", 1, 5000), RPCNET_ANSWER_OK, 1, "x");
  assert_int_equal(server_runs(strict), 1);
  rpcnet_client_close(f->cl);
  f->cl = NULL;
  server_kill(strict);
  unlink(cert);
  unlink(key);
  pki_free(own);
}

/* ---- wrong use ---- */

static void expect_error(const char *server, const struct rpcnet_client_options *o,
                         const char *text) {
  struct rpcnet_client *cl = rpcnet_client_open(server, o);
  if (strstr(rpcnet_client_error(cl), text) == NULL)
    fail_msg("\"%s\" does not say \"%s\"", rpcnet_client_error(cl), text);
  expect(rpcnet_client_call(cl, "echo", "", 0, 5000), RPCNET_ANSWER_MISUSE, 0, text);
  rpcnet_client_close(cl);
}

static void wrong_options_are_remembered(void **state) {
  (void)state;
  struct rpcnet_client_options o = { RPCNET_SIZE(o), .spin_us = 2000000 };
  expect_error("localhost", &o, "spin_us is 2000000: it has to be 1 to 1000000");
  o = (struct rpcnet_client_options){ .calls = 1 };
  expect_error("localhost", &o, "RPCNET_SIZE");
  o = (struct rpcnet_client_options){ RPCNET_SIZE(o), .cert = "own.crt" };
  expect_error("localhost", &o, "cert and key");
  expect_error("localhost:0", NULL, "localhost:0: a port is 1 to 65535");
  expect_error("localhost:http", NULL, "a port");
  expect_error("[::1", NULL, "[::1");
  expect_error(":80", NULL, "neither an IP address nor a host name");
  expect(rpcnet_client_call(NULL, "echo", "", 0, 1), RPCNET_ANSWER_MISUSE, 0, "memory");
  rpcnet_client_close(NULL);
  rpcnet_answer_free(NULL);
}

static void children_need_their_own(void **state) {
  struct fix *f = *state;
  int status;
  f->cl = rpcnet_client_open(f->at, NULL);
  expect(rpcnet_client_call(f->cl, "echo", "x", 1, WAIT_MS), RPCNET_ANSWER_OK, 1, "x");
  const pid_t child = fork();
  if (child == 0) {
    struct rpcnet_answer *a = rpcnet_client_call(f->cl, "echo", "x", 1, WAIT_MS);
    const bool ok = a->status == RPCNET_ANSWER_MISUSE && says(a, "parent") &&
                    rpcnet_client_start(f->cl, "echo", "x", 1, WAIT_MS, NULL, NULL) == 0;
    rpcnet_answer_free(a);
    rpcnet_client_close(f->cl);
    struct rpcnet_client *own = rpcnet_client_open(f->at, NULL);
    a = rpcnet_client_call(own, "echo", "x", 1, WAIT_MS);
    _exit(ok && a->status == RPCNET_ANSWER_OK ? 0 : 1);
  }
  assert_int_equal(waitpid(child, &status, 0), child);
  assert_int_equal(status, 0);
  expect(rpcnet_client_call(f->cl, "echo", "x", 1, WAIT_MS), RPCNET_ANSWER_OK, 1, "x");
}

/* ---- servers that do not answer ---- */

static void time_runs_out(void **state) {
  struct fix *f = *state;
  const uint64_t ms = 10000;
  f->cl = rpcnet_client_open(f->at, NULL);
  expect(rpcnet_client_call(f->cl, "sleep", &ms, sizeof(ms), 100), RPCNET_ANSWER_TIMEOUT, 1,
         "within 100 ms");
  rpcnet_client_close(f->cl);
  f->cl = rpcnet_client_open("127.0.0.1:9", NULL);
  expect(rpcnet_client_call(f->cl, "echo", "", 0, 100), RPCNET_ANSWER_UNREACHED, 0,
         "no connection to 127.0.0.1:9 within 100 ms");
}

static void an_unknown_host_name_is_reported(void **state) {
  struct fix *f = *state;
  f->cl = rpcnet_client_open("no-such-host.invalid:80", NULL);
  expect(rpcnet_client_call(f->cl, "echo", "", 0, 1000), RPCNET_ANSWER_UNREACHED, 0,
         "no-such-host.invalid");
}

static void a_port_where_nothing_listens_is_reported(void **state) {
  struct fix *f = *state;
  struct server *gone = server_start(&(struct server_options){ .own = f->pki });
  char at[64], text[160];
  snprintf(at, sizeof(at), "localhost:%u", server_port(gone));
  snprintf(text, sizeof(text), ":%u: nothing listens there. Start a node", server_port(gone));
  server_kill(gone);
  f->cl = rpcnet_client_open(at, NULL);
  const uint64_t begun_ms = now_ms();
  for (int i = 0; i < 3; i++)
    expect(rpcnet_client_call(f->cl, "echo", "", 0, 30000), RPCNET_ANSWER_UNREACHED, 0, text);
  assert_in_range(now_ms() - begun_ms, 0, 15000);
}

static void a_restart_fails_only_calls_in_progress(void **state) {
  struct fix *f = *state;
  const uint64_t ms = 10000;
  f->cl = rpcnet_client_open(f->at, NULL);
  expect(rpcnet_client_call(f->cl, "echo", "x", 1, 5000), RPCNET_ANSWER_OK, 1, "x");
  plan(f, 100, restart_server);
  expect(rpcnet_client_call(f->cl, "sleep", &ms, sizeof(ms), 20000), RPCNET_ANSWER_LOST, 1,
         "stateless reset");
  expect(rpcnet_client_call(f->cl, "count", "x", 1, 5000), RPCNET_ANSWER_OK, 1, "x");
  assert_int_equal(server_runs(f->server), 1);
}

static void idempotent_calls_are_made_again(void **state) {
  struct fix *f = *state;
  const uint64_t ms = 300;
  f->cl = rpcnet_client_open(f->at, NULL);
  assert_int_equal(rpcnet_client_idempotent(f->cl, "sleep"), RPCNET_OK);
  plan(f, 100, restart_server);
  expect(rpcnet_client_call(f->cl, "sleep", &ms, sizeof(ms), 20000), RPCNET_ANSWER_OK, 1, "");
}

static void start_again(struct fix *f) { start_server(f, (uint16_t)atoi(strrchr(f->at, ':') + 1)); }

/* Nothing listens at first: client and server start at the same time. */
static void the_first_call_waits_for_a_server_that_starts(void **state) {
  struct fix *f = *state;
  server_kill(f->server);
  f->cl = rpcnet_client_open(f->at, NULL);
  plan(f, 300, start_again);
  expect(rpcnet_client_call(f->cl, "count", "x", 1, 20000), RPCNET_ANSWER_OK, 1, "x");
}

static void calls_wait_for_a_server_that_starts(void **state) {
  struct fix *f = *state;
  f->cl = rpcnet_client_open(f->at, NULL);
  server_lose(f->server, 100);
  plan(f, 100, restart_server);
  expect(rpcnet_client_call(f->cl, "count", "x", 1, 20000), RPCNET_ANSWER_OK, 1, "x");
}

/* After a long pause, the client sends a call only when it has heard from the server. So the call
 * is not lost if the server was restarted. */
static void a_pause_loses_no_call(void **state) {
  struct fix *f = *state;
  f->cl = rpcnet_client_open(f->at, NULL);
  expect(rpcnet_client_call(f->cl, "count", "x", 1, 5000), RPCNET_ANSWER_OK, 1, "x");
  jump_ms(12000);
  expect(rpcnet_client_call(f->cl, "count", "x", 1, 5000), RPCNET_ANSWER_OK, 1, "x");
  assert_int_equal(server_runs(f->server), 2);
  /* The last answer was not acknowledged, so the server sent it again. That copy waits in the
   * socket. */
  rest_ms(100);
  jump_ms(12000);
  expect(rpcnet_client_call(f->cl, "count", "x", 1, 500), RPCNET_ANSWER_OK, 1, "x");
  assert_int_equal(server_conns(f->server), 1);
  restart_server(f);
  jump_ms(12000);
  expect(rpcnet_client_call(f->cl, "count", "x", 1, 5000), RPCNET_ANSWER_OK, 1, "x");
  assert_int_equal(server_runs(f->server), 1);
}

static void acknowledges_before_it_rests(void **state) {
  struct fix *f = *state;
  f->cl = rpcnet_client_open(f->at, NULL);
  for (int i = 0; i < 3; i++) {
    expect(rpcnet_client_call(f->cl, "echo", "x", 1, 5000), RPCNET_ANSWER_OK, 1, "x");
    rest_ms(30);
  }
  const uint64_t sent = server_sent(f->server);
  rest_ms(100);
  assert_int_equal(server_sent(f->server), sent);
}

/* ---- bad networks ---- */

#define CALLS 200u

static void no_call_is_lost_or_run_twice(void **state) {
  struct fix *f = *state;
  f->cl = rpcnet_client_open(f->at, NULL);
  server_lose(f->server, 10);
  for (uint32_t i = 0; i < CALLS; i++) {
    if (i % 50 == 25)
      server_shift(f->server);
    expect(rpcnet_client_call(f->cl, "count", &i, sizeof(i), 60000), RPCNET_ANSWER_OK, 1, "");
  }
  assert_int_equal(server_runs(f->server), CALLS);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(results_come_back),
    CASE(only_the_server_can_say_that_a_call_has_not_run),
    CASE(large_ones_too),
    CASE(ipv6_and_addresses),
    CASE(tries_all_addresses),
    CASE(refuses_a_server_that_it_does_not_trust),
    CASE(finds_what_to_trust),
    CASE(shows_its_certificate),
    CASE(wrong_options_are_remembered),
    CASE(time_runs_out),
    CASE(an_unknown_host_name_is_reported),
    CASE(a_port_where_nothing_listens_is_reported),
    CASE(a_restart_fails_only_calls_in_progress),
    CASE(idempotent_calls_are_made_again),
    CASE(the_first_call_waits_for_a_server_that_starts),
    CASE(calls_wait_for_a_server_that_starts),
    CASE(a_pause_loses_no_call),
    CASE(acknowledges_before_it_rests),
    CASE(no_call_is_lost_or_run_twice),
  };
  const struct CMUnitTest in_real_time[] = {
    CASE(children_need_their_own),
  };
  const int failed = cmocka_run_group_tests(tests, simulate, stop_simulating);
  return failed + cmocka_run_group_tests(in_real_time, NULL, NULL);
}
