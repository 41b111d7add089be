/* Who may call what: at the node that serves a method, and at a director that forwards it. */
#include "forward_world.h"

#include "config/config.h"
#include "rpc/access.h"

/* ---- rules ---- */

static struct rn_config_access rule(const char *method, const char *client) {
  struct rn_config_access a = { 0 };
  strcpy(a.method, method);
  if (client != NULL)
    assert_null(rn_identity_pattern(client, strlen(client), a.clients[a.clients_count++]));
  return a;
}

static void the_longest_pattern_decides(void **state) {
  (void)state;
  const struct rn_config_access rules[] = {
    rule("Billing.*", "spiffe://a.org/billing/*"),
    rule("Billing.read", "dns:*.a.org"),
    rule("Billing.drop", NULL),
    rule("Audit.*", "sha256:0000000000000000000000000000000000000000000000000000000000000000"),
  };
  enum { NONE, BILLING, WEB, PEERS };
  static const char *const methods[] = { "Billing.pay", "Billing.read", "Billing.drop", "Audit.all",
                                         "echo" };
  static const char allowed[PEERS][5] = {
    [NONE] = { 0, 0, 0, 0, 1 },
    [BILLING] = { 1, 0, 0, 1, 1 },
    [WEB] = { 0, 1, 0, 0, 1 },
  };
  struct rn_identity billing, web, *const peers[PEERS] = { NULL, &billing, &web };
  rn_identity_init(&billing, (const uint8_t[32]){ 0 });
  rn_identity_add_uri(&billing, "spiffe://a.org/billing/x", 24);
  rn_identity_init(&web, (const uint8_t[32]){ 1 });
  rn_identity_add_dns(&web, "web.a.org", 9);
  struct rn_rpc_access a = { 0 };
  for (int set = 0; set <= 2; set++) { /* without rules, with them, and without them again */
    rn_rpc_access_set(&a, rules, set == 1 ? 4 : 0);
    for (int p = 0; p < PEERS; p++)
      for (size_t m = 0; m < 5; m++) {
        const uint64_t bit = rn_rpc_access_rule(&a, methods[m], strlen(methods[m]));
        assert_int_equal(rn_rpc_access_allows(&a, peers[p], bit), set != 1 || allowed[p][m]);
      }
    assert_int_equal(rn_rpc_access_allows(&a, &billing, rn_rpc_access_all(&a)), set != 1);
  }
}

/* ---- calls ---- */

static struct rn_config_access rules[2];

/* with_certificate: client and director show a certificate for localhost when they connect. */
static int start(bool with_certificate) {
  world_prepare();
  rn_quic_tls_free(world_keys.accept);
  rn_quic_tls_free(world_keys.dial);
  world_keys.accept = peer_tls(world_keys.pki, world_keys.pki, NULL);
  world_keys.dial = peer_tls(with_certificate ? world_keys.pki : NULL, world_keys.pki, NULL);
  world->client.base.pki = world_keys.pki;
  world_start();
  return 0;
}

static int setup(void **state) { return (void)state, start(true); }
static int setup_nameless(void **state) { return (void)state, start(false); }

/* Sets a rule at server v: only clients that match `client` may call `method`. client NULL: no
 * client may. */
static void allow(struct rn_rpc_server *v, const char *method, const char *client) {
  rules[0] = rule(method, client);
  rules[1] = rule("another.*", "dns:another");
  rn_rpc_server_access(v, rules, 2);
}

/* From now on calls go over a new connection, to the worker itself. tls: the TLS context of another
 * client; NULL: that of the world's client. */
static void connect_to_worker(struct rn_quic_tls *tls) {
  const struct rn_path path = { .local = world_addr(1, 4000), .remote = world_addr(11, 8080) };
  const uint32_t before = world->client.base.ready;
  assert_int_equal(rn_quic_connect_tls(world->client.base.q, net_now(world->net), &path,
                                       "localhost", tls, &world->conn),
                   RN_OK);
  run_ms(50);
  assert_int_equal(world->client.base.ready, before + 1);
}

static void expect(const char *method, const char *text) {
  struct outcome o = { 0 };
  call(&o, method, "hi", 2);
  run_ms(400);
  assert_int_equal(o.done, 1);
  assert_string_equal(o.text, text);
  forget(&o);
}

/* Changes the rules between unary calls. The next call on the connection gets the new rules. */
static void expect_rules(struct rn_rpc_server *v) {
  static const char denied[] = "Stream error: Permission denied: echo";
  const struct rn_rpc_stats *st = rn_rpc_server_stats(v);
  expect("echo", "");
  expect("echo", "");
  allow(v, "echo", "dns:another");
  expect("echo", denied);
  expect("reverse", "");
  expect("another.one", "Stream error: Permission denied: another.one");
  allow(v, "ec*", "dns:localhost");
  expect("echo", "");
  expect("echo", "");
  allow(v, "*", "dns:another");
  expect("echo", denied);
  assert_int_equal(st->errors_denied, 3);
  rn_rpc_server_access(v, NULL, 0);
  expect("echo", "");
  assert_int_equal(st->errors_denied, 3);
}

static void a_rule_holds_for_open_connections(void **state) {
  (void)state;
  connect_to_worker(NULL);
  expect_rules(world->workers[0].server);
}

/* If a method is called twice in a row, the server does not look it up again. It still has to check
 * the rule for each client. */
static void a_call_of_one_client_opens_nothing_for_others(void **state) {
  (void)state;
  struct rn_quic_tls *other = peer_tls(NULL, world_keys.pki, NULL);
  connect_to_worker(other);
  struct rn_quic_conn *nameless = world->conn;
  connect_to_worker(NULL);
  struct rn_quic_conn *named = world->conn;
  allow(world->workers[0].server, "echo", "dns:localhost");
  for (int i = 0; i < 3; i++) {
    world->conn = named;
    expect("echo", "");
    world->conn = nameless;
    expect("echo", "Stream error: Permission denied: echo");
  }
  rn_quic_conn_close(nameless, 0);
  run_ms(50);
  rn_quic_tls_free(other);
}

static void a_director_enforces_its_rules(void **state) {
  (void)state;
  expect_rules(world->dir.server);
  assert_int_equal(stats()->calls, worker_stats(0)->requests);
}

static void a_worker_sees_the_director(void **state) {
  (void)state;
  allow(world->workers[0].server, "binary_echo", "dns:localhost");
  echoes("hi", 2);
  allow(world->workers[0].server, "echo", NULL);
  expect("echo", "Stream error: Permission denied: echo");
}

static void clients_without_a_certificate_have_the_open_methods(void **state) {
  (void)state;
  allow(world->dir.server, "echo", "dns:localhost");
  expect("echo", "Stream error: Permission denied: echo");
  expect("reverse", "");
}

/* The answer comes before the request is complete. The director discards the rest. */
static void a_large_request_is_refused_at_its_beginning(void **state) {
  (void)state;
  static uint8_t body[900000];
  struct outcome o = { 0 };
  allow(world->dir.server, "binary_echo", "dns:another");
  call(&o, "binary_echo", body, sizeof(body));
  run_ms(20);
  assert_string_equal(o.text, "Stream error: Permission denied: binary_echo");
  run_ms(400);
  assert_int_equal(rn_rpc_server_stats(world->dir.server)->body_bytes, 0);
  forget(&o);
}

/* A streaming call that is refused looks like one whose method has failed. */
static void expect_stream(const char *method, bool allowed) {
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = stream(&o, method);
  assert_int_equal(rn_rpc_client_send(c, "hello", 5), RN_OK);
  run_ms(100);
  assert_int_equal(o.items, 1);
  assert_int_equal(o.done, !allowed);
  assert_memory_equal(o.data, allowed ? "hello" : "Error processing request", o.len);
  if (allowed)
    rn_rpc_client_cancel(c);
  run_ms(50);
  forget(&o);
}

static void expect_stream_rules(struct rn_rpc_server *v) {
  allow(v, "echo_*", "dns:localhost");
  expect_stream("echo_stream", true);
  allow(v, "echo_*", "dns:another");
  expect_stream("echo_stream", false);
  assert_int_equal(rn_rpc_server_stats(v)->errors_denied, 1);
}

static void streaming_calls_have_rules(void **state) {
  (void)state;
  expect_stream_rules(world->dir.server);
  connect_to_worker(NULL);
  expect_stream_rules(world->workers[0].server);
}

/* These bytes begin like a streaming call of "chat", which has no rule. A worker without that
 * method reads them as a unary call of "echo". So the rule for "echo" has to hold, too. */
static void a_short_name_hides_no_other_call(void **state) {
  (void)state;
  uint8_t req[RN_WIRE_REQUEST_HEAD_BYTES(4)];
  struct rn_quic_stream *s;
  rn_wire_request_head(req, 1, "echo", 4, 0);
  memcpy(req, "\4\0\0\0chat", 8);
  for (int denied = 0; denied <= 1; denied++) {
    if (denied)
      allow(world->dir.server, "echo", "dns:another");
    assert_int_equal(rn_quic_stream_open(world->conn, &s), RN_OK);
    assert_int_equal(rn_quic_stream_write(s, req, 8, false), RN_OK);
    run_ms(50);
    const int err = rn_quic_stream_write(s, req + 8, sizeof(req) - 8, true);
    assert_true(err == RN_OK || (denied && err == RN_ERR_CLOSED));
    run_ms(50);
    assert_int_equal(worker_stats(0)->requests, 1);
    assert_int_equal(rn_rpc_server_stats(world->dir.server)->errors_denied, denied);
  }
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(the_longest_pattern_decides),
    cmocka_unit_test_setup_teardown(a_rule_holds_for_open_connections, setup, teardown),
    cmocka_unit_test_setup_teardown(a_call_of_one_client_opens_nothing_for_others, setup, teardown),
    cmocka_unit_test_setup_teardown(a_director_enforces_its_rules, setup, teardown),
    cmocka_unit_test_setup_teardown(a_worker_sees_the_director, setup, teardown),
    cmocka_unit_test_setup_teardown(clients_without_a_certificate_have_the_open_methods,
                                    setup_nameless, teardown),
    cmocka_unit_test_setup_teardown(a_large_request_is_refused_at_its_beginning, setup, teardown),
    cmocka_unit_test_setup_teardown(streaming_calls_have_rules, setup, teardown),
    cmocka_unit_test_setup_teardown(a_short_name_hides_no_other_call, setup, teardown),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
