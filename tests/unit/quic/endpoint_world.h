/* tests/unit/quic/endpoint_world.h: a client and an echo server on a simulated link. Each program
 * that includes this file has its own copy, and need not use all of it. */
#pragma once
#include "harness/peer.h"

#define MS UINT64_C(1000000)

struct world {
  struct net *net;
  struct pki *pki;
  struct peer server, client;
  struct net_host *server_host, *client_host;
  struct rn_path path; /* as the client sees it */
  const struct rn_quic_tls_config *server_tls,
      *client_tls; /* for world_start; NULL: the defaults */
};

static inline struct rn_addr addr(uint8_t last, uint16_t port) {
  return (struct rn_addr){ .family = 4, .ip = { 10, 0, 0, last }, .port = port };
}

/* The server's seed is peer_seed, and the client's is the next number. */
static inline void world_prepare_seeded(struct world *w, enum pki_type type, uint64_t net_seed,
                                        uint64_t peer_seed) {
  *w = (struct world){ .net = net_new(net_seed), .pki = pki_new(type) };
  peer_prepare(&w->server, w->pki, peer_seed);
  peer_prepare(&w->client, NULL, peer_seed + 1);
  w->server.echo = true;
  w->path = (struct rn_path){ .local = addr(1, 40000), .remote = addr(2, 8080) };
}

static inline void world_prepare(struct world *w, enum pki_type type) {
  world_prepare_seeded(w, type, 1, 11);
}

static inline void world_start(struct world *w) {
  peer_start(&w->server, NULL, w->server_tls);
  peer_start(&w->client, w->pki, w->client_tls);
  w->client_host = net_add(w->net, w->client.q, &w->path.local);
  w->server_host = net_add(w->net, w->server.q, &w->path.remote);
  w->client_host->link.delay_ns = w->server_host->link.delay_ns = 5 * MS;
}

static inline void world_end(struct world *w) {
  peer_stop(&w->client);
  peer_stop(&w->server);
  net_free(w->net);
  pki_free(w->pki);
}

static inline bool both_ready(void *arg) {
  struct world *w = arg;
  return w->client.ready == 1 && w->server.ready == 1;
}

static inline bool both_gone(void *arg) {
  struct world *w = arg;
  return rn_quic_stats(w->server.q)->conns == 0 && rn_quic_stats(w->client.q)->conns == 0;
}

static inline bool client_closed(void *arg) { return ((struct world *)arg)->client.closed == 1; }
static inline bool both_closed(void *arg) {
  struct world *w = arg;
  return w->client.closed == 1 && w->server.closed == 1;
}

static inline bool run_ms(struct world *w, uint64_t ms, bool (*done)(void *)) {
  return net_run(w->net, net_now(w->net) + ms * MS, done, w);
}

static inline void world_dial(struct world *w) {
  struct rn_quic_conn *c;
  assert_int_equal(rn_quic_connect(w->client.q, net_now(w->net), &w->path, "localhost", &c), RN_OK);
}

static inline void connect_world(struct world *w) {
  world_dial(w);
  assert_true(run_ms(w, 5000, both_ready));
}

static inline void begin(struct world *w) {
  world_prepare(w, PKI_P256);
  world_start(w);
  connect_world(w);
}

static inline struct rn_quic_stream *open_stream(struct world *w) {
  struct rn_quic_stream *s;
  assert_int_equal(rn_quic_stream_open(w->client.conn, &s), RN_OK);
  return s;
}

static inline void call(struct world *w, const void *data, size_t len) {
  assert_int_equal(rn_quic_stream_write(open_stream(w), data, len, true), RN_OK);
}

static inline int world_setup(void **state) {
  static struct world w;
  world_prepare(*state = &w, PKI_P256);
  return 0;
}

static inline int world_setup_connected(void **state) {
  static struct world w;
  begin(*state = &w);
  return 0;
}

static inline int world_teardown(void **state) {
  world_end(*state);
  return 0;
}

/* Cases whose state is a world: before world_start, or with its connection ready. */
#define PREPARED(f)  cmocka_unit_test_setup_teardown(f, world_setup, world_teardown)
#define CONNECTED(f) cmocka_unit_test_setup_teardown(f, world_setup_connected, world_teardown)
