/* A client that changes its port again and again, with a new connection ID each time
 * (RFC 9000 section 9) or without one (a NAT that rebinds). Its calls are answered, and
 * the connection stays. */
#include "rn_test.h"

#include "part.h"
#include "unit/quic/endpoint_world.h"

#define SEEDS (480 / sim_part())

struct scenario {
  uint64_t delay_ns; /* one way */
  uint64_t every_ms; /* between changes */
  uint32_t moves;
  enum { MOVE, NAT, EITHER } by; /* who changes the port: the client, a NAT, or either at random */
  double loss;
  uint64_t seed;
};

static uint64_t sent; /* bytes of all calls */
static uint32_t moved;

static bool all_answered(void *arg) {
  const struct world *w = arg;
  return w->client.bytes == sent;
}

static void start(struct world *w, const struct scenario *sc) {
  sent = moved = 0;
  world_prepare_seeded(w, PKI_P256, sc->seed, sc->seed * 2);
  world_start(w);
  w->client_host->link.delay_ns = w->server_host->link.delay_ns = sc->delay_ns;
  w->client_host->link.loss = w->server_host->link.loss = sc->loss;
  connect_world(w);
  run_ms(w, 2000, NULL); /* handshake confirmed, spare connection IDs there */
}

/* Changes the port, unless the client is out of connection IDs. Then makes a call. */
static void move(struct world *w, const struct scenario *sc, uint32_t i) {
  static const char body[300];
  struct net_host *h = w->client_host;
  struct rn_addr a = { .family = 4, .ip = { 10, 0, 0, 1 }, .port = (uint16_t)(5000 + i) };
  bool nat = sc->by == NAT || (sc->by == EITHER && rn_rng_next(net_rng(w->net)) % 2 == 0);
  if (nat || rn_quic_conn_migrate(w->client.conn, net_now(w->net), &a) == RN_OK) {
    h->nat |= nat;
    h->open_port = a.port;
    moved++;
  }
  assert_non_null(w->client.conn);
  call(w, body, sizeof(body));
  sent += sizeof(body);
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
  start(&w, sc);
  for (uint32_t i = 1; i <= sc->moves; i++) {
    move(&w, sc, i);
    run_ms(&w, sc->every_ms, NULL);
    must(&w, connected(&w), "the connection is gone", sc);
  }
  must(&w, run_ms(&w, 20000, all_answered), "calls without an answer", sc);
  /* The connection can change again: the next change works as well as the first. */
  run_ms(&w, 2000, NULL);
  must(&w, connected(&w), "the connection is gone", sc);
  uint32_t before = moved;
  move(&w, sc, sc->moves + 1);
  must(&w, moved == before + 1, "no connection ID came back", sc);
  must(&w, run_ms(&w, 5000, all_answered), "the connection is stuck", sc);
  run_ms(&w, 2000, NULL);
  settled_at(&w, (uint16_t)(5000 + sc->moves + 1), sc);
  world_end(&w);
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

/* A laptop goes from the cable to the radio and back. */
static void a_return_to_an_earlier_port_is_followed(void **state) {
  (void)state;
  for (unsigned by = MOVE; by <= NAT; by++) {
    const struct scenario sc = { .delay_ns = 1 * MS, .by = by, .seed = 1 };
    struct world w;
    start(&w, &sc);
    for (uint32_t i = 0; i < 6; i++) {
      move(&w, &sc, 1 + i % 2);
      run_ms(&w, 500, NULL);
      must(&w, all_answered(&w), "calls without an answer", &sc);
      settled_at(&w, (uint16_t)(5001 + i % 2), &sc);
    }
    world_end(&w);
  }
}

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
    cmocka_unit_test(a_return_to_an_earlier_port_is_followed),
    cmocka_unit_test(any_mixture),
    cmocka_unit_test(any_mixture_with_loss),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
