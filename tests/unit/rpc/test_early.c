/* Calls in the first flight (0-RTT): which run at once, which wait, and that none runs twice. */
#include "resume_world.h"

#include "harness/fixed.h"
#include "quic/quic_priv.h"
#include "quic/tls/tls_pvt.h"
#include "util/refuse.h"

/* ---- a first flight in an attacker's hands ---- */

#define FLIGHT_MAX 16

struct flight {
  size_t count;
  struct rn_path path; /* as the client sees it */
  uint32_t len[FLIGHT_MAX];
  uint8_t bytes[FLIGHT_MAX][NET_DGRAM_MAX];
};

static uint8_t *flight_reserve(void *ctx, size_t cap) {
  struct flight *f = ctx;
  return f->count < FLIGHT_MAX && cap <= NET_DGRAM_MAX ? f->bytes[f->count] : NULL;
}

static void flight_commit(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len) {
  struct flight *f = ctx;
  (void)ecn;
  f->path = *path;
  f->len[f->count] = (uint32_t)len;
  f->count += len > 0;
}

/* Takes what the client is about to send. */
static void capture(struct flight *f) {
  const struct rn_quic_sink sink = { flight_reserve, flight_commit, f };
  f->count = 0;
  assert_true(rn_quic_tx(w.client.base.q, net_now(w.net), &sink) > 0);
}

static void inject(const struct flight *f, int server, struct rn_addr from) {
  for (size_t i = 0; i < f->count; i++) {
    const struct rn_dgram d = { .data = f->bytes[i],
                                .len = f->len[i],
                                .path = { .local = w.servers[server].host->addr, .remote = from } };
    rn_quic_rx(w.servers[server].base.q, net_now(w.net), &d, 1);
  }
}

/* To each server, from the client's address with another port, and from another address. */
static void replay_everywhere(const struct flight *f) {
  for (int server = 0; server < SERVERS; server++) {
    inject(f, server, host(1, 1));
    inject(f, server, host(66, 1));
    run_ms(11000);
  }
}

/* ---- what runs when ---- */

static void the_answer_comes_after_one_round_trip_not_two(void **state) {
  (void)state;
  struct answer late = { 0 }, marked = { 0 }, built_in = { 0 };
  visit(HOME);
  dial(HOME);
  assert_int_equal(rn_rpc_client_call(w.client.client, w.conn, "echo", "", 0, 0, NULL, NULL, NULL),
                   RN_ERR_STATE);
  run_ms(RTT_NS / MS + 1);
  call("marked", "a", &late);
  run_ms(100);
  assert_int_equal(round_trips(&late), 2);
  hang_up();
  dial_early(HOME);
  call("marked", "a", &marked);
  call("reverse", "abc", &built_in);
  run_ms(100);
  assert_int_equal(round_trips(&marked), 1);
  assert_int_equal(round_trips(&built_in), 1);
  assert_int_equal(stats(HOME)->early_streams, 2);
  run_ms(5000); /* the connection is packed */
  assert_int_equal(stats(HOME)->packed, 1);
  call("plain", "b", &late);
  run_ms(100);
  assert_int_equal(late.done, 2);
}

static void on_item(void *user, struct rn_rpc_client_call *c, const uint8_t *data, size_t len) {
  (void)user, (void)c, (void)data, (void)len;
}

static void *route_add(void *ctx, enum rn_handler_kind kind, const char *name, size_t len) {
  (void)kind;
  return len == 3 && memcmp(name, "add", 3) == 0 ? ctx : NULL;
}

static void take_call(void *ctx, void *route, const struct rn_rpc_arrival *a, const uint8_t *bytes,
                      size_t len, bool fin) {
  struct rn_quic_stream *s = a->s;
  (void)route, (void)bytes, (void)len, (void)fin;
  *(bool *)ctx = rn_quic_conn_is_ready(rn_quic_stream_conn(s));
  rn_quic_stream_reset(s, 0);
}

static void all_other_calls_wait_for_the_handshake(void **state) {
  (void)state;
  static const struct rn_config_access rule = { .method = "reverse" };
  static const struct rn_rpc_stream_events events = { .item = on_item, .done = on_answer };
  bool diverted_when_ready = false;
  const struct rn_rpc_diversion diversion = { route_add, take_call, &diverted_when_ready };
  struct answer plain[3] = { 0 }, other[4] = { 0 };
  struct rn_rpc_client_call *stream;
  rn_rpc_server_access(w.servers[HOME].server, &rule, 1);
  rn_rpc_server_divert(w.servers[HOME].server, &diversion);
  visit(HOME);
  dial_early(HOME);
  for (int i = 0; i < 3; i++)
    call("plain", &"abc"[i], &plain[i]);
  call("reverse", "ruled", &other[0]);
  call("add", "diverted", &other[1]);
  call("unknown", "", &other[2]);
  assert_int_equal(
      rn_rpc_client_stream(w.client.client, w.conn, "echo_stream", 0, &events, &other[3], &stream),
      RN_OK);
  assert_int_equal(rn_rpc_client_send_end(stream), RN_OK);
  run_ms(RTT_NS * 3 / 2 / MS - 1);
  assert_int_equal(stats(HOME)->early_streams_held, 7);
  assert_int_equal(rn_rpc_server_stats(w.servers[HOME].server)->requests, 0);
  run_ms(100);
  assert_string_equal(w.order, "abc");
  assert_int_equal(round_trips(&plain[2]), 2);
  assert_int_equal(round_trips(&other[3]), 2);
  assert_true(diverted_when_ready);
  assert_int_equal(rn_rpc_server_stats(w.servers[HOME].server)->errors_denied, 1);
}

/* They wait in the queue behind their Initial. */
static void early_data_may_take_several_datagrams(void **state) {
  (void)state;
  static const uint8_t params[5000];
  struct answer a = { 0 };
  visit(HOME);
  dial_early(HOME);
  call_bytes("marked", params, sizeof(params), &a);
  run_ms(100);
  assert_int_equal(round_trips(&a), 1);
  assert_int_equal(a.len, sizeof(params));
}

static void a_call_that_is_given_up_while_it_waits_never_runs(void **state) {
  (void)state;
  static const uint8_t params[20000]; /* more than one flight */
  struct answer a = { 0 };
  struct rn_rpc_client_call *c;
  visit(HOME);
  dial_early(HOME);
  assert_int_equal(rn_rpc_client_call(w.client.client, w.conn, "plain", params, sizeof(params), 0,
                                      on_answer, &a, &c),
                   RN_OK);
  run_ms(5);
  rn_rpc_client_abandon(c);
  run_ms(200);
  assert_int_equal(stats(HOME)->early_streams_held, 1);
  assert_int_equal(w.runs, 0);
  assert_int_equal(stats(HOME)->streams, 0);
}

static void early_data_leaves_half_of_the_queue_to_initials(void **state) {
  (void)state;
  static const uint8_t params[2000];
  static struct flight f;
  struct answer a = { 0 };
  visit(HOME);
  dial_early(HOME);
  call_bytes("marked", params, sizeof(params), &a);
  capture(&f);
  inject(&f, HOME, f.path.local);
  memcpy(f.bytes[0], f.bytes[1], f.len[0] = f.len[1]); /* only early data from now on */
  const size_t queued = f.count;
  f.count = 1;
  for (uint32_t i = 0; i < RN_QUIC_ADMIT_QUEUE; i++)
    inject(&f, HOME, f.path.local);
  assert_int_equal(stats(HOME)->drop_early_data, RN_QUIC_ADMIT_QUEUE / 2 + queued);
  run_ms(100);
  assert_int_equal(a.err, RN_OK);
  assert_int_equal(w.runs, 1);
}

/* ---- refusals ---- */

/* The early call is refused and has not run. The handshake goes on, and the call can be made. */
static void expect_refusal(const uint64_t *counter) {
  struct answer a = { 0 };
  const uint32_t runs = w.runs;
  const uint64_t before = *counter;
  call("marked", "a", &a);
  run_ms(200);
  assert_int_equal(a.refused, 1);
  assert_int_equal(w.runs, runs);
  assert_int_equal(*counter, before + 1);
  call("marked", "a", &a);
  run_ms(100);
  assert_int_equal(a.err, RN_OK);
  assert_int_equal(w.runs, runs + 1);
  hang_up();
}

static void configure_home(void) {
  assert_int_equal(rn_quic_configure(w.servers[HOME].base.q, &w.servers[HOME].base.params.config),
                   RN_OK);
}

static void it_is_off_unless_configured(void **state) {
  (void)state;
  visit(HOME);
  w.servers[HOME].base.params.config.early_data = false;
  configure_home();
  dial_early(HOME);
  expect_refusal(&stats(HOME)->early_refused_stale);
  dial(HOME);
  assert_false(rn_quic_conn_go_early(w.conn));
}

static void a_restarted_server_refuses(void **state) {
  (void)state;
  visit(HOME);
  w.strikes[HOME].home[1]++;
  dial_early(HOME);
  expect_refusal(&stats(HOME)->early_refused_foreign);
  assert_int_equal(stats(HOME)->conns_resumed, 1);
}

static void an_address_has_to_be_proven(void **state) {
  (void)state;
  struct answer a = { 0 };
  visit(HOME);
  w.client.base.q->kept_count = 0;
  dial_early(HOME);
  expect_refusal(&stats(HOME)->early_refused_address);
  w.client.base.q->kept_count = 0;
  w.servers[HOME].base.params.config.retry = RN_QUIC_RETRY_ALWAYS;
  configure_home();
  dial_early(HOME);
  call("marked", "a", &a);
  run_ms(100);
  assert_int_equal(round_trips(&a), 2); /* one of them for the Retry */
}

/* RFC 9000 section 7.4.1. */
static void lower_limits_refuse_it(void **state) {
  (void)state;
  visit(HOME);
  w.servers[HOME].base.params.config.max_streams_bidi = 1;
  configure_home();
  dial_early(HOME);
  expect_refusal(&stats(HOME)->early_refused_stale);
}

static void an_old_ticket_or_flight_is_refused(void **state) {
  (void)state;
  visit(HOME);
  for (uint32_t i = 0; i < STRIKE_CELLS; i++)
    (void)rn_strike_issue(&w.strikes[HOME]);
  dial_early(HOME);
  expect_refusal(&stats(HOME)->early_refused_stale);
  /* The ClientHello says that it was written a minute after it comes. */
  SSL_SESSION *s =
      RN_LIST_ENTRY(w.tls[SERVERS]->kept.list.next, struct rn_kept_ticket, node)->session;
  SSL_SESSION_set_time_ex(s, SSL_SESSION_get_time_ex(s) - 60);
  dial_early(HOME);
  expect_refusal(&stats(HOME)->early_refused_stale);
}

static void expect_an_early_call_next_time(void) {
  struct answer a = { 0 };
  hang_up();
  dial_early(HOME);
  call("marked", "a", &a);
  run_ms(100);
  assert_int_equal(stats(HOME)->early_refused_stale, 0);
  assert_int_equal(round_trips(&a), 1);
}

/* After a pause, a blocking client reads each datagram with the time of its arrival. So only the
 * wall clock shows the pause. */
static void a_ticket_ages_while_it_waits_in_the_socket(void **state) {
  (void)state;
  dial(HOME);
  run_ms(RTT_NS * 3 / 2 / MS + 5);
  assert_int_equal(stats(HOME)->conns_ready, 1);
  assert_int_equal(w.tls[SERVERS]->kept.count, 0);
  fixed_jump(60);
  run_ms(100);
  expect_an_early_call_next_time();
}

static void a_ticket_does_not_age_while_its_handshake_is_delayed(void **state) {
  (void)state;
  dial(HOME);
  run_ms(RTT_NS / 2 / MS + 5);
  w.client.host->link.holes[0] = (struct net_hole){ net_now(w.net), net_now(w.net) + 5000 * MS };
  run_ms(5000);
  assert_int_equal(stats(HOME)->conns_ready, 0);
  fixed_jump(5);
  run_ms(4000);
  assert_int_equal(stats(HOME)->conns_ready, 1);
  expect_an_early_call_next_time();
}

static void a_ticket_that_is_used_again_still_resumes(void **state) {
  (void)state;
  visit(HOME);
  struct rn_kept_ticket *k =
      RN_LIST_ENTRY(w.tls[SERVERS]->kept.list.next, struct rn_kept_ticket, node);
  dial_early(HOME);
  k->used = false;
  dial_early(HOME);
  expect_refusal(&stats(HOME)->early_refused_used);
  assert_int_equal(stats(HOME)->conns_resumed, 2);
}

/* RFC 8446 section 4.2.10. */
static void a_hello_retry_request_refuses_it(void **state) {
  (void)state;
  w.server_tls.groups = "P-256";
  world_start();
  visit(HOME);
  dial_early(HOME);
  expect_refusal(&stats(HOME)->early_refused_stale);
}

/* ---- replays ---- */

/* A first flight with one early call, which no server has seen yet. */
static void capture_call(struct flight *f, struct answer *a) {
  visit(HOME);
  dial_early(HOME);
  call("marked", "a", a);
  capture(f);
}

static void a_replayed_flight_never_runs(void **state) {
  (void)state;
  static struct flight f;
  struct answer marked = { 0 }, plain = { 0 };
  visit(HOME);
  dial_early(HOME);
  call("marked", "a", &marked);
  call("plain", "b", &plain);
  capture(&f);
  inject(&f, HOME, f.path.local);
  run_ms(100);
  assert_int_equal(w.runs, 2);
  replay_everywhere(&f);
  assert_int_equal(stats(HOME)->early_replays + stats(SIBLING)->early_replays, 4);
  assert_int_equal(stats(OTHER_NODE)->early_refused_foreign, 2);
  w.strikes[HOME].home[1]++; /* a restart */
  replay_everywhere(&f);
  assert_int_equal(w.runs, 2);
}

/* The client has repeated the call by then. */
static void a_refused_flight_stays_refused(void **state) {
  (void)state;
  static struct flight f;
  struct answer a = { 0 };
  capture_call(&f, &a);
  inject(&f, HOME, host(66, 1));
  run_ms(1);
  assert_int_equal(stats(HOME)->early_refused_address, 1);
  replay_everywhere(&f);
  assert_int_equal(w.runs, 0);
}

/* The attacker is faster than the client. A refusal would make the client repeat the call. */
static void a_flight_that_has_run_completes_no_second_handshake(void **state) {
  (void)state;
  static struct flight f;
  struct answer a = { 0 };
  capture_call(&f, &a);
  inject(&f, SIBLING, host(1, 1));
  run_ms(1);
  inject(&f, HOME, f.path.local);
  run_ms(1000);
  assert_int_equal(w.runs, 1);
  assert_int_equal(a.refused, 0);
  assert_int_equal(a.err, RN_ERR_CLOSED);
  assert_int_equal(w.client.base.why.code, NGTCP2_CONNECTION_REFUSED);
}

/* ---- clients that have to show a certificate ---- */

static void without_a_certificate_a_client_is_never_ready(void **state) {
  (void)state;
  w.server_tls.require_client_cert = true;
  world_start();
  dial(HOME);
  run_ms(11000);
  assert_int_equal(stats(HOME)->closed_handshake, 1);
  assert_int_equal(w.servers[HOME].base.ready, 0);
}

/* OpenSSL reports success once before the certificate has come. */
static void a_client_is_known_by_its_certificate(void **state) {
  (void)state;
  w.client_cert = w.server_tls.require_client_cert = true;
  world_start();
  for (int resumed = 0; resumed < 2; resumed++) {
    dial(HOME);
    assert_int_equal(rn_quic_conn_go_early(w.conn), resumed);
    run_ms(100);
    assert_non_null(rn_quic_conn_peer(w.servers[HOME].base.conn));
    hang_up();
  }
}

static void without_its_finished_a_client_is_never_ready(void **state) {
  (void)state;
  static struct flight f;
  struct answer a = { 0 };
  w.client_cert = w.server_tls.require_client_cert = true;
  world_start();
  visit(HOME);
  w.client.host->link.loss = 1;
  dial_early(HOME);
  call("plain", "a", &a);
  capture(&f);
  for (int server = 0; server < SERVERS; server++) { /* accepted, replayed, refused, not resumed */
    inject(&f, server, f.path.local);
    run_ms(5);
    if (server != SIBLING) /* ngtcp2 asks whether TLS is complete only after another packet */
      inject(&f, server, f.path.local);
  }
  run_ms(11000);
  for (int server = 0; server < SERVERS; server++) {
    assert_int_equal(stats(server)->closed_handshake, 1);
    assert_int_equal(w.servers[server].base.ready, server == HOME); /* by the visit */
  }
  assert_int_equal(stats(HOME)->early_streams_held, 1);
  assert_int_equal(w.runs, 0);
}

/* ---- bad networks, and too little memory ---- */

#define CALLS 6
static struct answer answers[CALLS];
static const uint8_t texts[CALLS][3000] = { "0", "1", "2", "3", "4", "5" };

static void make_call(int i) {
  call_bytes(i % 2 == 0 ? "marked" : "plain", texts[i], 1 + 500 * (size_t)i, &answers[i]);
}

static void repeat_refused(void *user, struct rn_quic_conn *c) {
  (void)user, (void)c;
  for (int i = 0; i < CALLS; i++) {
    if (answers[i].refused > 0)
      make_call(i);
  }
}

static void each_call_runs_once_on_a_bad_network(void **state) {
  (void)state;
  uint32_t answered = 0;
  for (uint64_t seed = 1; seed <= 60; seed++) {
    world_prepare(seed);
    world_start();
    visit(HOME);
    w.strikes[HOME].home[1] = seed % 3 == 0;
    w.client.host->link = w.servers[HOME].host->link = (struct net_link){
      .delay_ns = RTT_NS / 2, .jitter_ns = 5 * MS, .loss = 0.15, .duplicate = 0.2
    };
    memset(answers, 0, sizeof(answers));
    w.client.ready = repeat_refused;
    dial_early(HOME);
    for (int i = 0; i < CALLS; i++)
      make_call(i);
    run_ms(20000);
    for (int i = 0; i < CALLS; i++) {
      const char *run = strchr(w.order, '0' + i);
      if (answers[i].done != 1 || run != strrchr(w.order, '0' + i))
        fail_msg("seed=%u: call %d has %u answers; runs: %s", (unsigned)seed, i, answers[i].done,
                 w.order);
      answered += answers[i].err == RN_OK && answers[i].len == 1 + 500 * (size_t)i;
    }
    world_end();
  }
  assert_true(answered >= 58 * CALLS);
}

static void too_little_memory_ends_the_connection_and_cuts_no_call_short(void **state) {
  (void)state;
  if (!RN_REFUSALS_BUILT)
    skip();
  uint64_t failures = 0;
  for (uint32_t every = 20; every < 60; every++) {
    world_prepare(every);
    world_start();
    visit(HOME);
    memset(answers, 0, sizeof(answers));
    (void)rn_quic_fail_every(w.servers[HOME].base.q, RN_QUIC_POOL_HEAP, every);
    dial_early(HOME);
    for (int i = 0; i < CALLS; i++)
      make_call(i);
    run_ms(40000);
    failures += rn_quic_fail_every(w.servers[HOME].base.q, RN_QUIC_POOL_HEAP, 0);
    assert_int_equal(rn_rpc_server_stats(w.servers[HOME].server)->bad_requests, 0);
    world_end();
  }
  assert_true(failures > 0);
}

int main(int argc, char **argv) {
  const struct CMUnitTest tests[] = {
    CASE(the_answer_comes_after_one_round_trip_not_two),
    CASE(all_other_calls_wait_for_the_handshake),
    CASE(early_data_may_take_several_datagrams),
    CASE(a_call_that_is_given_up_while_it_waits_never_runs),
    CASE(early_data_leaves_half_of_the_queue_to_initials),
    CASE(it_is_off_unless_configured),
    CASE(a_restarted_server_refuses),
    CASE(an_address_has_to_be_proven),
    CASE(lower_limits_refuse_it),
    CASE(an_old_ticket_or_flight_is_refused),
    CASE(a_ticket_ages_while_it_waits_in_the_socket),
    CASE(a_ticket_does_not_age_while_its_handshake_is_delayed),
    CASE(a_ticket_that_is_used_again_still_resumes),
    OWN_START(a_hello_retry_request_refuses_it),
    CASE(a_replayed_flight_never_runs),
    CASE(a_refused_flight_stays_refused),
    CASE(a_flight_that_has_run_completes_no_second_handshake),
    OWN_START(without_a_certificate_a_client_is_never_ready),
    OWN_START(a_client_is_known_by_its_certificate),
    OWN_START(without_its_finished_a_client_is_never_ready),
    cmocka_unit_test(each_call_runs_once_on_a_bad_network),
    cmocka_unit_test(too_little_memory_ends_the_connection_and_cuts_no_call_short),
  };
  if (argc > 1)
    cmocka_set_test_filter(argv[1]);
  return cmocka_run_group_tests(tests, NULL, NULL);
}
