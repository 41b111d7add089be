/* Which Initials may start a connection, and when: each limit of lib/quic/admit.c is reached. */
#include "rn_test.h"

#include "harness/peer.h"
#include "quic/quic_priv.h"

#define MS     UINT64_C(1000000)
#define FIRSTS 300

/* Datagrams of a client, one for each connection it dials. */
struct first {
  uint8_t bytes[1500];
  size_t len;
  struct rn_path path; /* as the server sees it */
};

struct world {
  struct pki *pki;
  struct peer server, client;
  struct first *firsts;
  size_t count;
  uint8_t buf[2048];
  uint64_t now_ns;
};

static struct rn_addr addr(uint8_t net, uint8_t last) {
  return (struct rn_addr){ .family = 4, .ip = { 10, 0, net, last }, .port = 4000 };
}

static const struct rn_addr server_addr = { .family = 4, .ip = { 10, 9, 9, 9 }, .port = 8080 };

static int prepare(void **state) {
  static struct world world;
  struct world *w = *state = &world;
  *w = (struct world){ .pki = pki_new(PKI_P256), .now_ns = 1000 * MS };
  w->firsts = calloc(FIRSTS, sizeof(*w->firsts));
  peer_prepare(&w->server, w->pki, 1);
  peer_prepare(&w->client, NULL, 2);
  w->client.params.limits.conns = w->client.params.limits.half_open = FIRSTS;
  w->server.params.limits.conns = w->server.params.limits.half_open = FIRSTS;
  return 0;
}

static void start(struct world *w) {
  peer_start(&w->server, NULL, NULL);
  peer_start(&w->client, w->pki, NULL);
}

static int finish(void **state) {
  struct world *w = *state;
  assert_int_equal(rn_quic_check(w->server.q), RN_OK);
  peer_stop(&w->client);
  peer_stop(&w->server);
  pki_free(w->pki);
  free(w->firsts);
  return 0;
}

static uint8_t *reserve(void *ctx, size_t cap) {
  struct world *w = ctx;
  return cap <= sizeof(w->buf) ? w->buf : NULL;
}

static void keep(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len) {
  struct world *w = ctx;
  (void)ecn;
  if (len == 0 || w->count == FIRSTS)
    return;
  struct first *f = &w->firsts[w->count++];
  memcpy(f->bytes, w->buf, f->len = len);
  f->path = (struct rn_path){ .local = path->remote, .remote = path->local };
}

/* Stores the datagrams that q sends now, and drops those stored before. */
static void collect(struct world *w, struct rn_quic *q) {
  const struct rn_quic_sink sink = { reserve, keep, w };
  w->count = 0;
  rn_quic_tx(q, w->now_ns, &sink);
}

/* n new clients in 10.0.net.0/24 dial. Keeps their first datagrams. */
static void knock(struct world *w, uint8_t net, size_t n) {
  for (size_t i = 0; i < n; i++) {
    const struct rn_path path = { .local = addr(net, (uint8_t)i), .remote = server_addr };
    struct rn_quic_conn *c;
    assert_int_equal(rn_quic_connect(w->client.q, w->now_ns, &path, "localhost", &c), RN_OK);
  }
  collect(w, w->client.q);
  assert_int_equal(w->count, n);
}

static void deliver(struct world *w, struct rn_quic *q) {
  for (size_t i = 0; i < w->count; i++) {
    const struct first *f = &w->firsts[i];
    const struct rn_dgram d = { .data = f->bytes, .len = (uint32_t)f->len, .path = f->path };
    rn_quic_rx(q, w->now_ns, &d, 1);
  }
}

/* The server gets the first datagrams of n new clients in 10.0.net.0/24. */
static void arrive(struct world *w, uint8_t net, size_t n) {
  knock(w, net, n);
  deliver(w, w->server.q);
}

static void turns(struct world *w, size_t n) {
  for (size_t i = 0; i < n; i++) {
    w->now_ns += RN_WHEEL_TICK_NS;
    rn_wheel_fire(&w->server.wheel, w->now_ns);
  }
}

static const struct rn_quic_stats *stats(struct world *w) { return rn_quic_stats(w->server.q); }

static void one_connection_starts_per_turn(void **state) {
  struct world *w = *state;
  start(w);
  arrive(w, 1, 3);
  for (uint64_t i = 0; i < 3; i++) {
    assert_int_equal(stats(w)->conns_accepted, i);
    /* The next turn is due now. */
    assert_in_range(rn_wheel_next_expiry(&w->server.wheel), 0, w->now_ns + RN_WHEEL_TICK_NS);
    turns(w, 1);
  }
  assert_int_equal(stats(w)->conns_accepted, 3);
  assert_true(rn_wheel_next_expiry(&w->server.wheel) > w->now_ns + RN_WHEEL_TICK_NS);
}

static void a_repeated_initial_finds_its_connection(void **state) {
  struct world *w = *state;
  start(w);
  arrive(w, 1, 2);
  deliver(w, w->server.q); /* still queued */
  turns(w, 4);
  deliver(w, w->server.q); /* the connections exist already */
  turns(w, 2);
  assert_int_equal(stats(w)->conns_accepted, 2);
}

static void the_line_has_an_end(void **state) {
  struct world *w = *state;
  start(w);
  arrive(w, 1, 250);
  arrive(w, 2, 9);
  /* The queue has 256 places. The last 16 are reserved for other prefixes, one place for each
   * prefix. */
  assert_int_equal(stats(w)->drop_admit_queue, 18);
  turns(w, 300);
  assert_int_equal(stats(w)->conns_accepted, 241);
}

/* Bytes after the packet pad the datagram to len. */
static void deliver_padded(struct world *w, size_t i, uint32_t len) {
  static uint8_t padded[10000];
  memcpy(padded, w->firsts[i].bytes, w->firsts[i].len);
  const struct rn_dgram d = { .data = padded, .len = len, .path = w->firsts[i].path };
  rn_quic_rx(w->server.q, w->now_ns, &d, 1);
}

static void long_initials_have_a_few_places_in_the_line(void **state) {
  struct world *w = *state;
  start(w);
  knock(w, 1, 12);
  deliver_padded(w, 0, 9217);
  for (uint32_t i = 1; i <= 9; i++)
    deliver_padded(w, i, i % 2 == 0 ? 2049 : 9216);
  deliver_padded(w, 10, 2048);
  assert_int_equal(stats(w)->drop_long_initial, 2);
  turns(w, 1);
  deliver_padded(w, 11, 3000);
  turns(w, 12);
  assert_int_equal(stats(w)->drop_long_initial, 2);
  assert_int_equal(stats(w)->drop_admit_queue, 0);
  assert_int_equal(stats(w)->conns_accepted, 10);
  assert_int_equal(stats(w)->half_open, 10); /* each was decrypted */
}

/* RFC 9000 section 6.1. Version 2 (RFC 9369) has other types of packets and other keys. */
static void version_2_is_answered_with_version_negotiation(void **state) {
  struct world *w = *state;
  static const uint8_t version_2[] = { 0x6b, 0x33, 0x43, 0xcf };
  start(w);
  knock(w, 1, 2);
  for (size_t i = 0; i < 2; i++) {
    w->firsts[i].bytes[0] |= 0x10;
    memcpy(w->firsts[i].bytes + 1, version_2, 4);
  }
  w->firsts[1].len = 1199; /* too short for an answer */
  deliver(w, w->server.q);
  turns(w, 2);
  collect(w, w->server.q);
  assert_int_equal(w->count, 1);
  assert_memory_equal(w->firsts[0].bytes + 1, "\0\0\0\0", 4);
  assert_memory_equal(w->firsts[0].bytes + 7 + 2 * RN_CID_BYTES, "\0\0\0\1", 4);
  assert_int_equal(stats(w)->conns_accepted, 0);
}

/* RFC 9000 section 8.1.3. */
static void another_servers_token_counts_as_no_token(void **state) {
  struct world *w = *state;
  static const size_t lens[] = { 1, 40, RN_TOKEN_RETRY_BYTES, 61 };
  uint8_t token[64];
  start(w);
  for (uint8_t i = 0; i < 8; i++) {
    memset(token, RN_TOKEN_RETRY + i, sizeof(token));
    newtoken_keep(w->client.q, &server_addr, token, lens[i % 4]);
    knock(w, i, 1);
    assert_int_equal(w->firsts[0].bytes[7 + 2 * RN_CID_BYTES], lens[i % 4]);
    deliver(w, w->server.q);
    turns(w, 1);
  }
  assert_int_equal(stats(w)->drop_bad_token, 0);
  assert_int_equal(stats(w)->half_open, 8);
}

static void a_new_token_replaces_an_expired_one(void **state) {
  struct world *w = *state;
  const uint8_t token[40] = { 0 };
  w->client.params.config.address_token_ns = UINT64_C(60000000000);
  start(w);
  struct rn_quic *q = w->client.q;
  newtoken_keep(q, &server_addr, token, sizeof(token));
  q->wall_ahead_ns += UINT64_C(59000000000);
  newtoken_keep(q, &server_addr, token, sizeof(token));
  assert_int_equal(q->kept_count, 2);
  q->wall_ahead_ns += UINT64_C(2000000000);
  newtoken_keep(q, &server_addr, token, sizeof(token));
  assert_int_equal(q->kept_count, 2);
}

/* The server decides itself when it sends Retry. */
static void start_with_8_half_open(struct world *w) {
  w->server.params.limits.half_open = w->server.params.limits.sign_jobs = 8;
  w->server.params.config.retry = RN_QUIC_RETRY_AUTO;
  start(w);
}

static void retry_starts_by_itself_and_stops(void **state) {
  struct world *w = *state;
  start_with_8_half_open(w);
  for (uint64_t round = 1; round <= 2; round++) {
    arrive(w, 1, 8);
    turns(w, 8);
    assert_int_equal(stats(w)->conns_accepted, 5 * round); /* 5 is more than half of 8 */
    assert_int_equal(stats(w)->retry_sent, 3 * round);
    assert_int_equal(stats(w)->retry_starts, round);
    assert_int_equal(stats(w)->half_open, 5);
    collect(w, w->server.q);
    w->now_ns += 11000 * MS; /* no handshake completes */
    turns(w, 1);
    assert_int_equal(stats(w)->half_open, 0);
  }
}

static void a_prefix_over_its_rate_has_to_prove_its_address(void **state) {
  struct world *w = *state;
  w->server.params.config.retry = RN_QUIC_RETRY_AUTO;
  w->server.params.config.prefix_handshakes_per_s = 2;
  start(w);
  arrive(w, 1, 3);
  assert_int_equal(stats(w)->retry_sent, 1);
  /* The client proves its address, but is still over the rate. */
  collect(w, w->server.q);
  assert_int_equal(w->count, 1);
  deliver(w, w->client.q);
  collect(w, w->client.q);
  deliver(w, w->server.q);
  assert_int_equal(stats(w)->drop_prefix_rate, 1);
  /* Other prefixes are not over the rate. */
  arrive(w, 2, 2);
  turns(w, 10);
  assert_int_equal(stats(w)->conns_accepted, 4);
  w->now_ns += 1000 * MS;
  arrive(w, 1, 2);
  turns(w, 2);
  assert_int_equal(stats(w)->conns_accepted, 6);
  assert_int_equal(stats(w)->drop_prefix_rate, 1);
}

static void without_retry_a_prefix_over_its_rate_is_dropped(void **state) {
  struct world *w = *state;
  w->server.params.config.retry = RN_QUIC_RETRY_NEVER;
  w->server.params.config.prefix_handshakes_per_s = 2;
  start(w);
  arrive(w, 1, 5);
  turns(w, 5);
  assert_int_equal(stats(w)->conns_accepted, 2);
  assert_int_equal(stats(w)->drop_prefix_rate, 3);
  assert_int_equal(stats(w)->retry_sent, 0);
}

static void stateless_answers_have_a_rate(void **state) {
  struct world *w = *state;
  w->server.params.config.retry = RN_QUIC_RETRY_ALWAYS;
  w->server.params.config.answers_per_s = 20; /* 3 at once */
  start(w);
  arrive(w, 1, 5);
  assert_int_equal(stats(w)->retry_sent, 3);
  assert_int_equal(stats(w)->drop_answer_rate, 2);
  w->now_ns += 100 * MS;
  deliver(w, w->server.q);
  assert_int_equal(stats(w)->retry_sent, 5);
  assert_int_equal(stats(w)->drop_answer_rate, 5);
}

/* A short datagram for no known connection is enough to cause a stateless reset. */
static void resets_leave_answers_for_retry(void **state) {
  struct world *w = *state;
  w->server.params.config.retry = RN_QUIC_RETRY_ALWAYS;
  w->server.params.config.answers_per_s = 60; /* 7 at once */
  start(w);
  uint8_t junk[60] = { 0x41 };
  const struct rn_dgram d = { .data = junk,
                              .len = sizeof(junk),
                              .path = { .local = server_addr, .remote = addr(1, 1) } };
  for (int i = 0; i < 50; i++)
    rn_quic_rx(w->server.q, w->now_ns, &d, 1);
  assert_int_equal(stats(w)->reset_sent, 4);
  arrive(w, 2, 3);
  assert_int_equal(stats(w)->retry_sent, 3);
}

/* A client that repeats its Initial while it is queued must not get a Retry: it would come
 * back as another client. */
static void a_queued_client_gets_no_retry(void **state) {
  struct world *w = *state;
  start_with_8_half_open(w);
  arrive(w, 1, 5);
  deliver(w, w->server.q); /* crowded by now */
  assert_int_equal(stats(w)->retry_sent, 0);
  turns(w, 10);
  assert_int_equal(stats(w)->conns_accepted, 5);
  deliver(w, w->server.q);
  turns(w, 5);
  assert_int_equal(stats(w)->conns_accepted, 5);
  assert_int_equal(stats(w)->retry_sent, 0);
}

static void retry_starts_when_many_handshakes_fail(void **state) {
  struct world *w = *state;
  start_with_8_half_open(w);
  for (uint64_t i = 0; i < 9; i++) {
    knock(w, 1, 1);
    w->firsts[0].bytes[w->firsts[0].len - 1] ^= 1; /* it cannot be decrypted */
    deliver(w, w->server.q);
    turns(w, 1);
    assert_int_equal(stats(w)->half_open, 0);
    assert_int_equal(stats(w)->retry_starts, 0);
  }
  assert_int_equal(stats(w)->closed_handshake, 9);
  arrive(w, 1, 1);
  assert_int_equal(stats(w)->retry_starts, 1);
  assert_int_equal(stats(w)->retry_sent, 1);
  w->now_ns += 1001 * MS;
  arrive(w, 1, 1);
  turns(w, 1);
  assert_int_equal(stats(w)->retry_sent, 1);
  assert_int_equal(stats(w)->half_open, 1);
}

/* Connections that ended keep their slots for a while, but make room for new ones. */
static void the_dead_make_room(void **state) {
  struct world *w = *state;
  w->server.params.limits.conns = w->server.params.limits.half_open = 4;
  w->server.params.limits.sign_jobs = 4;
  start(w);
  arrive(w, 1, 5);
  turns(w, 5);
  assert_int_equal(stats(w)->conns_accepted, 4);
  assert_int_equal(stats(w)->drop_half_open, 1);
  rn_quic_close_all(w->server.q, w->now_ns, 0);
  collect(w, w->server.q);
  assert_int_equal(stats(w)->conns, 4);
  arrive(w, 2, 3);
  turns(w, 3);
  assert_int_equal(stats(w)->conns_accepted, 7);
  assert_int_equal(stats(w)->linger_cut, 3);
  assert_int_equal(stats(w)->conns, 4);
}

/* Both sides talk until the handshakes are over. */
static void exchange(struct world *w) {
  for (int i = 0; i < 12; i++) {
    turns(w, 1);
    collect(w, w->server.q);
    deliver(w, w->client.q);
    collect(w, w->client.q);
    deliver(w, w->server.q);
  }
}

/* n clients in 10.0.net.0/24 begin a call each and do not end it. Returns
 * how many could connect. */
static uint64_t call_without_end(struct world *w, uint8_t net, size_t n) {
  const uint64_t before = stats(w)->conns_accepted;
  for (size_t i = 0; i < n; i++) {
    const struct rn_path path = { .local = addr(net, (uint8_t)i), .remote = server_addr };
    struct rn_quic_conn *c;
    struct rn_quic_stream *s;
    const uint32_t ready = w->client.ready;
    assert_int_equal(rn_quic_connect(w->client.q, w->now_ns, &path, "localhost", &c), RN_OK);
    collect(w, w->client.q);
    deliver(w, w->server.q);
    exchange(w);
    if (w->client.ready == ready)
      continue;
    assert_int_equal(rn_quic_stream_open(c, &s), RN_OK);
    assert_int_equal(rn_quic_stream_write(s, "x", 1, false), RN_OK);
    exchange(w);
  }
  return stats(w)->conns_accepted - before;
}

/* When a few networks have nearly all connections, some of their connections are ended even if in
 * use. That happens only to make room for clients of other networks. */
static void networks_with_many_connections_make_room(void **state) {
  struct world *w = *state;
  /* The reserve is four of these 64 places. Two of the four are the "last places" of
   * lib/quic/admit.c. */
  w->server.params.limits.conns = w->server.params.limits.half_open = 64;
  start(w);
  for (uint8_t net = 1; net <= 3; net++)
    assert_int_equal(call_without_end(w, net, 20), 20);
  assert_int_equal(call_without_end(w, 1, 4), 2);
  assert_int_equal(stats(w)->drop_conn_limit, 2);
  assert_int_equal(stats(w)->ended_in_use, 0);
  assert_int_equal(call_without_end(w, 9, 6), 6);
  assert_int_equal(stats(w)->ended_in_use, 6);
  assert_int_equal(stats(w)->ended_idle, 0);
}

/* The connections of one network lie side by side in the table, and one search covers only a part
 * of it. Each new client has to make room all the same, or the last places run out. */
static void room_is_made_wherever_the_largest_network_lies(void **state) {
  struct world *w = *state;
  w->server.params.limits.conns = 1024; /* 992 places, and 32 last places */
  w->client.params.limits.conns = 1100;
  w->server.params.limits.heap_bytes = w->client.params.limits.heap_bytes = 256u << 20;
  start(w);
  assert_int_equal(call_without_end(w, 1, 224), 224);
  for (uint8_t net = 2; net <= 5; net++)
    assert_int_equal(call_without_end(w, net, 192), 192);
  assert_int_equal(stats(w)->ended_in_use, 0);
  struct rn_quic_conn *proxies = w->server.q->conns; /* they stay while their network has others */
  for (int i = 0; i < 200; i++)
    proxies[i].is_proxy = true;
  assert_int_equal(call_without_end(w, 9, 10), 10);
  for (int i = 0; i < 200; i++)
    assert_true(proxies[i].is_proxy && proxies[i].state == CONN_READY);
  assert_int_equal(stats(w)->ended_in_use, 10);
}

static void a_repeat_that_outlasts_its_handshake_starts_nothing(void **state) {
  struct world *w = *state;
  start(w);
  knock(w, 1, 1);
  for (int i = 0; i < 100; i++)
    deliver(w, w->server.q);
  for (int i = 0; i < 4; i++) {
    exchange(w);
    w->now_ns += 50 * MS; /* both sides pace their flights */
    rn_wheel_fire(&w->client.wheel, w->now_ns);
  }
  assert_int_equal(w->server.ready, 1);
  turns(w, 100);
  assert_int_equal(stats(w)->conns_accepted, 1);
  assert_in_range(stats(w)->drop_unknown_cid, 1, 99);
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, prepare, finish)

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(one_connection_starts_per_turn),
    CASE(a_repeated_initial_finds_its_connection),
    CASE(a_repeat_that_outlasts_its_handshake_starts_nothing),
    CASE(the_line_has_an_end),
    CASE(long_initials_have_a_few_places_in_the_line),
    CASE(version_2_is_answered_with_version_negotiation),
    CASE(another_servers_token_counts_as_no_token),
    CASE(a_new_token_replaces_an_expired_one),
    CASE(retry_starts_by_itself_and_stops),
    CASE(a_prefix_over_its_rate_has_to_prove_its_address),
    CASE(without_retry_a_prefix_over_its_rate_is_dropped),
    CASE(stateless_answers_have_a_rate),
    CASE(resets_leave_answers_for_retry),
    CASE(a_queued_client_gets_no_retry),
    CASE(retry_starts_when_many_handshakes_fail),
    CASE(the_dead_make_room),
    CASE(networks_with_many_connections_make_room),
    CASE(room_is_made_wherever_the_largest_network_lies),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
