/* tests/unit/rpc/world.h: two endpoints on a simulated link, one with the RPC server and the
 * built-in methods, the other with our client role. Each test program has its own copy. */
#pragma once
#include "rn_test.h"

#include "dataplane/module.h"
#include "dataplane/serve/builtin.h"
#include "harness/peer.h"
#include "quic/window.h"
#include "rpc/client.h"
#include "rpc/server.h"
#include "wire/rpc.h"

#define MS        UINT64_C(1000000)
#define ITEMS_MAX 1200

struct outcome {
  int done, err;
  uint64_t id;
  char text[256];
  uint8_t *data; /* result, or all items one after the other */
  size_t len, items;
  size_t item_lens[ITEMS_MAX];
  uint64_t item_at_ns[ITEMS_MAX];
};

struct world {
  struct net *net;
  struct pki *pki;
  struct peer server, client;
  struct rn_rpc_server *rpc_server;
  struct rn_rpc_client *rpc_client;
  void *server_mem, *client_mem;
  struct rn_builtin_info info;
  struct net_host *server_host, *client_host;
};

static struct world *w;
static enum rn_quic_cc client_cc; /* for setup_with, like client_window */
static uint32_t server_methods = 64;
static uint64_t client_window; /* of a stream; 0: large */

/* ---- glue: stream events to the RPC layer ---- */

static void server_data(void *app, struct rn_quic_stream *s, const uint8_t *d, size_t n, bool fin) {
  (void)app;
  rn_rpc_server_stream_data(w->rpc_server, s, d, n, fin);
}
/* Bytes that a test's own stream received. The client library does not know that stream. */
static struct raw {
  struct rn_quic_stream *s;
  size_t len;
  uint8_t bytes[4096];
  bool slow; /* received bytes are counted, but get credit only from read_slowly */
  size_t unread, total;
} raw;

/* The test's slow stream reads up to `most` bytes. */
static inline void read_slowly(size_t most) {
  const size_t n = raw.unread < most ? raw.unread : most;
  raw.unread -= n;
  rn_quic_stream_consume(raw.s, n);
}

static void client_data(void *app, struct rn_quic_stream *s, const uint8_t *d, size_t n, bool fin) {
  (void)app;
  if (s == raw.s && raw.slow) {
    raw.unread += n;
    raw.total += n;
    return;
  }
  if (s == raw.s) {
    assert_true(n <= sizeof(raw.bytes) - raw.len);
    memcpy(raw.bytes + raw.len, d, n);
    raw.len += n;
    rn_quic_stream_consume(s, n);
    return;
  }
  rn_rpc_client_stream_data(w->rpc_client, s, d, n, fin);
}

static struct rn_quic_events server_events, client_events;

static void run_ms(uint64_t ms) {
  for (uint64_t i = 0; i < ms; i++) {
    net_run(w->net, net_now(w->net) + MS, NULL, NULL);
    assert_int_equal(rn_rpc_server_check(w->rpc_server), RN_OK);
  }
}

static void *zeroed(size_t n) {
  void *p = aligned_alloc(64, n);
  assert_non_null(p);
  memset(p, 0, n);
  return p;
}

static bool speaks_blocks; /* the next world has the ALPN name rpcnet/1 */

/* server_segs: the server's send buffers of either size; calls: how many calls it has
 * room for; 0: plenty. */
static int setup_with(uint32_t server_segs, uint32_t calls) {
  w = calloc(1, sizeof(*w));
  w->net = net_new(3);
  w->pki = pki_new(PKI_P256);
  peer_prepare(&w->server, w->pki, 1);
  peer_prepare(&w->client, NULL, 2);
  w->server.params.config.stream_window = w->client.params.config.stream_window = 8u << 20;
  w->server.params.config.conn_window = w->client.params.config.conn_window = 16u << 20;
  w->server.params.config.max_streams_bidi = 10000;
  w->server.params.config.first_stream_window = RN_QUIC_FIRST_WINDOW;
  w->client.params.limits.bulk_segs = w->server.params.limits.bulk_segs = 8192;
  w->client.params.config.cc = client_cc;
  w->server.params.config.accept_blocks = speaks_blocks;
  if (client_window != 0)
    w->client.params.config.stream_window = client_window;
  if (server_segs != 0)
    w->server.params.limits.segs = w->server.params.limits.bulk_segs = server_segs;
  if (calls != 0)
    w->server.params.limits.conns = 32;
  server_events = *w->server.params.events;
  server_events.stream.open = rn_rpc_server_stream_open, server_events.stream.data = server_data,
  server_events.stream.reset = rn_rpc_server_stream_reset;
  server_events.stream.stop = rn_rpc_server_stream_stop,
  server_events.stream.writable = rn_rpc_server_stream_writable;
  server_events.stream.closed = rn_rpc_server_stream_closed;
  client_events = *w->client.params.events;
  client_events.stream.open = NULL, client_events.stream.data = client_data,
  client_events.stream.reset = rn_rpc_client_stream_reset;
  client_events.stream.stop = NULL, client_events.stream.writable = rn_rpc_client_stream_writable;
  client_events.stream.closed = rn_rpc_client_stream_closed;
  w->server.params.events = &server_events;
  w->client.params.events = &client_events;
  peer_start(&w->server, NULL, NULL);
  peer_start(&w->client, w->pki, NULL);

  const struct rn_rpc_server_limits sl = { .calls = calls != 0 ? calls : 12000,
                                           .body_bytes = 64u << 20,
                                           .methods = server_methods,
                                           .conns = w->server.params.limits.conns };
  const struct rn_rpc_server_config sc = { .max_request_bytes = 16u << 20,
                                           .max_item_bytes = 8u << 20,
                                           .request_timeout_ns = 30000 * MS };
  w->server_mem = zeroed(rn_rpc_server_footprint(&sl));
  assert_int_equal(rn_rpc_server_init(w->server_mem, &sl, &sc, &w->server.wheel, &w->rpc_server),
                   RN_OK);
  w->info = (struct rn_builtin_info){
    .version = "1.2.3", .healthy = true, .ready = true, .workers_available = 4, .cluster_size = 5
  };
  assert_int_equal(rn_builtin_add(w->rpc_server, &w->info), RN_OK);
  const struct rn_rpc_client_limits cl = { .calls = 12000, .body_bytes = 64u << 20 };
  w->client_mem = zeroed(rn_rpc_client_footprint(&cl));
  assert_int_equal(
      rn_rpc_client_init(w->client_mem, &cl, 16u << 20, &w->client.wheel, &w->rpc_client), RN_OK);

  const struct rn_path path = { .local = { .ip = { 10, 0, 0, 1 }, .port = 4000, .family = 4 },
                                .remote = { .ip = { 10, 0, 0, 2 }, .port = 8080, .family = 4 } };
  w->client_host = net_add(w->net, w->client.q, &path.local);
  w->server_host = net_add(w->net, w->server.q, &path.remote);
  struct rn_quic_conn *c;
  const struct rn_quic_dial dial = { .path = &path,
                                     .server_name = "localhost",
                                     .offer_blocks = speaks_blocks };
  speaks_blocks = false;
  assert_int_equal(rn_quic_connect_with(w->client.q, net_now(w->net), &dial, &c), RN_OK);
  run_ms(20);
  assert_int_equal(w->client.ready, 1);
  return 0;
}

static int setup(void **state) {
  (void)state;
  return setup_with(0, 0);
}

static int teardown(void **state) {
  (void)state;
  const struct rn_rpc_stats *st = rn_rpc_server_stats(w->rpc_server);
  int left = (int)st->calls + (int)st->body_bytes + (int)rn_rpc_client_calls(w->rpc_client);
  peer_stop(&w->client);
  peer_stop(&w->server);
  net_free(w->net);
  pki_free(w->pki);
  free(w->server_mem);
  free(w->client_mem);
  free(w);
  return left; /* nothing may be left over by a test */
}
