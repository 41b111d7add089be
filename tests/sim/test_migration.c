/* A client that changes its port again and again, with a new connection ID each time
 * (RFC 9000 section 9) or without one (a NAT that rebinds). Its calls are answered, and
 * the connection stays. */
#include "rn_test.h"

#include "harness/peer.h"
#include "part.h"

#define MS    UINT64_C(1000000)
#define SEEDS (480 / sim_part())

struct scenario {
  uint64_t delay_ns; /* one way */
  uint64_t every_ms; /* between changes */
  uint32_t moves;
  enum { MOVE, NAT, EITHER } by; /* who changes the port: the client, a NAT, or either at random */
  double loss;
  uint64_t seed;
};

struct world {
  struct net *net;
  struct peer server, client;
  struct net_host *server_host, *client_host;
  uint64_t sent; /* bytes of all calls */
  uint32_t moved;
};

static struct pki *pki;

static const struct rn_path path = { .local = { .ip = { 10, 0, 0, 1 }, .port = 4000, .family = 4 },
                                     .remote = {
                                         .ip = { 10, 0, 0, 2 }, .port = 8080, .family = 4 } };

static bool run_ms(struct world *w, uint64_t ms, bool (*done)(void *)) {
  return net_run(w->net, net_now(w->net) + ms * MS, done, w);
}

static bool both_ready(void *arg) {
  const struct world *w = arg;
  return w->client.ready == 1 && w->server.ready == 1;
}

static bool all_answered(void *arg) {
  const struct world *w = arg;
  return w->client.bytes == w->sent;
}

static void begin(struct world *w, const struct scenario *sc) {
  *w = (struct world){ .net = net_new(sc->seed) };
  peer_prepare(&w->server, pki, sc->seed * 2);
  peer_prepare(&w->client, NULL, sc->seed * 2 + 1);
  w->server.echo = true;
  peer_start(&w->server, NULL, NULL);
  peer_start(&w->client, pki, NULL);
  w->client_host = net_add(w->net, w->client.q, &path.local);
  w->server_host = net_add(w->net, w->server.q, &path.remote);
  w->client_host->link.delay_ns = w->server_host->link.delay_ns = sc->delay_ns;
  w->client_host->link.loss = w->server_host->link.loss = sc->loss;
  struct rn_quic_conn *c;
  assert_int_equal(rn_quic_connect(w->client.q, net_now(w->net), &path, "localhost", &c), RN_OK);
  assert_true(run_ms(w, 5000, both_ready));
  run_ms(w, 2000, NULL); /* handshake confirmed, spare connection IDs there */
}

static void end(struct world *w) {
  peer_stop(&w->client);
  peer_stop(&w->server);
  net_free(w->net);
}

static void call(struct world *w) {
  static const char body[300];
  struct rn_quic_stream *s;
  assert_non_null(w->client.conn);
  assert_int_equal(rn_quic_stream_open(w->client.conn, &s), RN_OK);
  assert_int_equal(rn_quic_stream_write(s, body, sizeof(body), true), RN_OK);
  w->sent += sizeof(body);
}

/* Changes the port, unless the client is out of connection IDs. Then makes a call. */
static void move(struct world *w, const struct scenario *sc, uint32_t i) {
  struct net_host *h = w->client_host;
  struct rn_addr a = { .family = 4, .ip = { 10, 0, 0, 1 }, .port = (uint16_t)(5000 + i) };
  bool nat = sc->by == NAT || (sc->by == EITHER && rn_rng_next(net_rng(w->net)) % 2 == 0);
  if (nat || rn_quic_conn_migrate(w->client.conn, net_now(w->net), &a) == RN_OK) {
    h->nat |= nat;
    h->open_port = a.port;
    w->moved++;
  }
  call(w);
}

static void must(struct world *w, bool ok, const char *what, const struct scenario *sc) {
  if (ok)
    return;
  net_transcript(w->net);
  const struct rn_quic_close *c = &w->client.why, *s = &w->server.why;
  fail_msg(
      "seed=%llu, %s; client closed %u (kind %u, code %llu), server closed %u (kind %u, code %llu)",
      (unsigned long long)sc->seed, what, w->client.closed, (unsigned)c->kind,
      (unsigned long long)c->code, w->server.closed, (unsigned)s->kind,
      (unsigned long long)s->code);
}

static bool connected(const struct world *w) {
  return w->client.conn != NULL && w->server.conn != NULL && w->client.closed == 0;
}

static void settled_at(struct world *w, uint16_t port, const struct scenario *sc) {
  struct rn_path now;
  must(w, connected(w), "the connection is gone", sc);
  rn_quic_conn_path(w->server.conn, &now);
  must(w, now.remote.port == port, "the server did not follow", sc);
}

static void keeps_calls(const struct scenario *sc) {
  struct world w;
  begin(&w, sc);
  for (uint32_t i = 1; i <= sc->moves; i++) {
    move(&w, sc, i);
    run_ms(&w, sc->every_ms, NULL);
    must(&w, connected(&w), "the connection is gone", sc);
  }
  must(&w, run_ms(&w, 20000, all_answered), "calls without an answer", sc);
  /* The connection can change again: the next change works as well as the first. */
  run_ms(&w, 2000, NULL);
  must(&w, connected(&w), "the connection is gone", sc);
  uint32_t before = w.moved;
  move(&w, sc, sc->moves + 1);
  must(&w, w.moved == before + 1, "no connection ID came back", sc);
  must(&w, run_ms(&w, 5000, all_answered), "the connection is stuck", sc);
  run_ms(&w, 2000, NULL);
  settled_at(&w, (uint16_t)(5000 + sc->moves + 1), sc);
  end(&w);
}

#define CASE(fn, ...)                                                                              \
  static void fn(void **state) {                                                                   \
    (void)state;                                                                                   \
    static const struct scenario sc = { __VA_ARGS__, .seed = 1 };                                  \
    keeps_calls(&sc);                                                                              \
  }

CASE(ten_moves_on_a_short_path, .delay_ns = 1 * MS, .every_ms = 20, .moves = 10)
CASE(ten_moves_on_a_long_path, .delay_ns = 50 * MS, .every_ms = 20, .moves = 10)
CASE(ten_moves_2_ms_apart, .delay_ns = 1 * MS, .every_ms = 2, .moves = 10)
CASE(forty_moves_5_ms_apart, .delay_ns = 10 * MS, .every_ms = 5, .moves = 40)
CASE(ten_rebindings_on_a_short_path, .delay_ns = 1 * MS, .every_ms = 20, .moves = 10, .by = NAT)
CASE(ten_rebindings_on_a_long_path, .delay_ns = 50 * MS, .every_ms = 20, .moves = 10, .by = NAT)
CASE(forty_rebindings_5_ms_apart, .delay_ns = 10 * MS, .every_ms = 5, .moves = 40, .by = NAT)

static void mixture(double loss) {
  static const uint64_t delays_ms[] = { 0, 1, 10, 50 }, intervals_ms[] = { 1, 5, 20, 60 };
  for (uint64_t seed = 1; seed <= SEEDS; seed++) {
    const struct scenario sc = { .delay_ns = delays_ms[seed % 4] * MS,
                                 .every_ms = intervals_ms[seed / 4 % 4],
                                 .moves = 30,
                                 .by = (unsigned)(seed / 16 % 3),
                                 .loss = loss,
                                 .seed = seed };
    keeps_calls(&sc);
  }
}

static void any_mixture(void **state) {
  (void)state;
  mixture(0);
}

static void any_mixture_with_loss(void **state) {
  (void)state;
  mixture(0.05);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(ten_moves_on_a_short_path),
    cmocka_unit_test(ten_moves_on_a_long_path),
    cmocka_unit_test(ten_moves_2_ms_apart),
    cmocka_unit_test(forty_moves_5_ms_apart),
    cmocka_unit_test(ten_rebindings_on_a_short_path),
    cmocka_unit_test(ten_rebindings_on_a_long_path),
    cmocka_unit_test(forty_rebindings_5_ms_apart),
    cmocka_unit_test(any_mixture),
    cmocka_unit_test(any_mixture_with_loss),
  };
  pki = pki_new(PKI_P256);
  int failed = cmocka_run_group_tests(tests, NULL, NULL);
  pki_free(pki);
  return failed;
}
