/* max_stream_bandwidth on bad links: a stream that carries much in both directions is never faster
 * than the server allows, and not much slower. A failure prints the seed and the last datagrams. */
#include "rn_test.h"

#include "part.h"
#include "unit/quic/endpoint_world.h"

#define SEEDS (20 / sim_part())
#define BYTES 2000000u
#define RATE  UINT64_C(400000) /* bytes/s */
#define BURST (RATE * 26 / 100)

struct scenario {
  const char *name;
  struct net_link link; /* both ways */
  uint64_t window;      /* of a stream; 0: 1 MiB */
  uint64_t limit_ms;    /* for all bytes, there and back */
};

static void must(const struct world *w, bool ok, const char *what, const struct scenario *sc,
                 uint64_t seed) {
  if (ok)
    return;
  net_transcript(w->net);
  fail_msg("%s, seed=%llu: %s", sc->name, (unsigned long long)seed, what);
}

static void start(struct world *w, const struct scenario *sc, uint64_t seed) {
  world_prepare_seeded(w, PKI_P256, seed, seed * 2);
  w->server.params.config.max_stream_bandwidth = RATE;
  if (sc->window != 0)
    w->server.params.config.stream_window = sc->window;
  w->server.params.config.send_bytes = w->client.params.config.send_bytes = 2 * BYTES;
  world_start(w);
  w->client_host->link = w->server_host->link = sc->link;
}

static bool all_back(void *arg) { return ((const struct world *)arg)->client.fins == 1; }

static void one_run(const struct scenario *sc, uint64_t seed) {
  static const uint8_t bytes[BYTES];
  struct world w;
  start(&w, sc, seed);
  world_dial(&w);
  must(&w, run_ms(&w, 10000, both_ready), "the handshake did not complete", sc, seed);
  const uint64_t from_ns = net_now(w.net);
  call(&w, bytes, sizeof(bytes));
  while (!run_ms(&w, 10, all_back)) {
    const uint64_t ns = net_now(w.net) - from_ns;
    must(&w, w.server.bytes <= BURST + ns * RATE / 1000000000, "requests are too fast", sc, seed);
    must(&w, w.client.bytes <= BURST + ns * RATE / 1000000000, "answers are too fast", sc, seed);
    must(&w, ns < sc->limit_ms * MS, "the stream is too slow", sc, seed);
  }
  assert_int_equal(w.client.bytes, BYTES);
  assert_int_equal(w.client.hash, w.server.hash);
  world_end(&w);
}

static void all_seeds(const struct scenario *sc) {
  for (uint64_t seed = 1; seed <= SEEDS; seed++)
    one_run(sc, seed);
}

#define SCENARIO(fn, ...)                                                                          \
  static void fn(void **state) {                                                                   \
    (void)state;                                                                                   \
    static const struct scenario sc = { .name = #fn, __VA_ARGS__ };                                \
    all_seeds(&sc);                                                                                \
  }

/* At the full rate it takes 5 s, and a round trip. */
SCENARIO(a_clean_link, .link = { .delay_ns = 10 * MS }, .limit_ms = 5300)
SCENARIO(a_long_link, .link = { .delay_ns = 50 * MS }, .limit_ms = 5500)
SCENARIO(reordering, .link = { .delay_ns = 10 * MS, .jitter_ns = 20 * MS }, .limit_ms = 6500)
SCENARIO(loss, .link = { .delay_ns = 10 * MS, .loss = 0.02 }, .limit_ms = 9000)
/* The window allows 16 KiB each 20 ms, which is more than the rate. */
SCENARIO(a_small_window, .link = { .delay_ns = 10 * MS }, .window = 16384, .limit_ms = 5600)

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_clean_link), cmocka_unit_test(a_long_link),    cmocka_unit_test(reordering),
    cmocka_unit_test(loss),         cmocka_unit_test(a_small_window),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
