/* tests/unit/rpc/pool_fix.h: for the pool's tests: a node with a pool, its servers and its
 * callers. */
#pragma once
#include "rn_test.h"

#include "harness/peer.h"
#include "rpc/forward/pool.h"
#include "util/err.h"
#include "util/refuse.h"

#define MS      UINT64_C(1000000)
#define SERVERS 3
#define CALLERS 64

struct caller {
  struct rn_pool_waiter w;
  struct rn_quic_conn *conn;
  struct rn_quic_stream *s;
  int told, err;
};

struct world {
  struct net *net;
  struct pki *pki;
  struct peer node, servers[SERVERS];
  struct net_host *host, *at[SERVERS];
  struct rn_pool *pool;
  struct rn_pool_params params;
  size_t mem_bytes;
  void *mem;
  struct caller callers[CALLERS];
  int local_err;
  uint16_t local_port;
  /* For this server, local_addr returns RN_ERR_AGAIN the next `again` times. */
  struct rn_addr undecided;
  uint32_t again;
  bool urgent;                /* the last dial was urgent */
  uint32_t numbers[8], dials; /* of the connections that were dialled */
  uint32_t spread;
};

static struct world *w;

static struct rn_addr addr(unsigned int i) {
  return (struct rn_addr){ .family = 4, .ip = { 10, 0, 0, (uint8_t)(2 + i) }, .port = 8080 };
}

/* ---- the node: passes the events of its connections to the pool ---- */

static void on_ready(void *app, struct rn_quic_conn *c) {
  (void)app;
  if (rn_pool_of(c) != NULL)
    rn_pool_conn_ready(rn_pool_of(c), c);
}
static void on_closed(void *app, struct rn_quic_conn *c, const struct rn_quic_close *why) {
  (void)app, (void)why;
  if (rn_pool_of(c) != NULL)
    rn_pool_conn_closed(rn_pool_of(c), c);
}
static void on_available(void *app, struct rn_quic_conn *c) {
  (void)app;
  if (rn_pool_of(c) != NULL)
    rn_pool_streams_available(rn_pool_of(c), c);
}
static void on_stream_closed(void *app, struct rn_quic_stream *s) {
  struct caller *k = rn_quic_stream_user(s);
  (void)app;
  rn_pool_stream_closed(rn_quic_stream_conn(s));
  k->s = NULL;
}

static struct rn_quic_events node_events;

static int local_addr(void *ctx, const struct rn_addr *peer, uint32_t nth, bool urgent,
                      struct rn_addr *out) {
  (void)ctx;
  w->urgent = urgent;
  if (peer->ip[3] == w->undecided.ip[3] && w->again > 0) {
    w->again--;
    return RN_ERR_AGAIN;
  }
  *out = (struct rn_addr){ .family = 4, .ip = { 10, 0, 0, 1 }, .port = w->local_port };
  w->numbers[w->dials++ % 8] = nth;
  return w->local_err;
}

static uint32_t spread_of(void *ctx, const struct rn_addr *peer) {
  (void)ctx, (void)peer;
  return w->spread;
}

static bool pool_check(void *ctx) { return (void)ctx, rn_pool_check(w->pool) == RN_OK; }

static void start_server(unsigned int i) {
  const struct rn_addr at = addr(i);
  peer_prepare(&w->servers[i], w->pki, 10 + i);
  w->servers[i].echo = true;
  w->servers[i].params.config.max_streams_bidi = 4;
  peer_start(&w->servers[i], NULL, NULL);
  w->at[i] = net_add(w->net, w->servers[i].q, &at);
  w->at[i]->link.delay_ns = 5 * MS;
}

static void fill_key(uint8_t key[16]) { memset(key, 7, 16); }

static int setup(void **state) {
  (void)state;
  w = calloc(1, sizeof(*w));
  w->net = net_new(5);
  w->pki = pki_new(PKI_P256);
  peer_prepare(&w->node, NULL, 1);
  node_events = *w->node.params.events;
  node_events.conn_ready = on_ready, node_events.conn_closed = on_closed;
  node_events.streams_available = on_available, node_events.stream.closed = on_stream_closed;
  w->node.params.events = &node_events;
  peer_start(&w->node, w->pki, NULL);
  const struct rn_addr at = { .family = 4, .ip = { 10, 0, 0, 1 }, .port = 4000 };
  w->local_port = at.port;
  w->host = net_add(w->net, w->node.q, &at);
  w->host->link.delay_ns = 5 * MS;
  for (unsigned int i = 0; i < SERVERS; i++)
    start_server(i);
  w->params = (struct rn_pool_params){
    .limits = { .conns = 4, .peers = 4 },
    .config = { .conns_per_peer = 2,
                .streams_per_conn = 2,
                .waiters = 16,
                .dial_timeout_ns = 1000 * MS,
                .idle_timeout_ns = 5000 * MS,
                .backoff_first_ns = 100 * MS,
                .backoff_most_ns = 1000 * MS },
    .quic = w->node.q,
    .local = local_addr,
    .spread = spread_of,
  };
  fill_key(w->params.hash_key);
  w->mem_bytes = rn_pool_footprint(&w->params.limits);
  w->mem = region_new(w->mem_bytes);
  assert_int_equal(rn_pool_init(w->mem, &w->params, &w->pool), RN_OK);
  w->host->layer = (struct net_layer){ pool_check, NULL };
  return 0;
}

static int teardown(void **state) {
  (void)state;
  rn_quic_close_all(w->node.q, net_now(w->net), 0);
  const struct rn_pool_stats *st = rn_pool_stats(w->pool);
  int left = (int)(st->conns_ready + st->conns_dialling + st->streams + st->waiters);
  peer_stop(&w->node);
  for (unsigned int i = 0; i < SERVERS; i++)
    peer_stop(&w->servers[i]);
  net_free(w->net);
  pki_free(w->pki);
  region_free(w->mem, w->mem_bytes);
  free(w);
  return left; /* not 0: the test fails */
}

static const struct rn_pool_stats *stats(void) { return rn_pool_stats(w->pool); }
static void run_ms(uint64_t ms) { net_run(w->net, net_now(w->net) + ms * MS, NULL, NULL); }
static void configure(void) {
  assert_int_equal(rn_pool_configure(w->pool, &w->params.config), RN_OK);
}

/* ---- callers ---- */

static void open_stream(struct caller *k, struct rn_quic_conn *c) {
  k->conn = c;
  assert_int_equal(rn_quic_stream_open(c, &k->s), RN_OK);
  rn_quic_stream_set_user(k->s, k);
  rn_pool_stream_opened(c);
}

static void told(struct rn_pool_waiter *waiter, int err, struct rn_quic_conn *c) {
  struct caller *k = RN_LIST_ENTRY(waiter, struct caller, w);
  k->told++;
  k->err = err;
  if (err == RN_OK)
    open_stream(k, c);
}

/* Caller i wants a connection to server `to`. */
static int get(unsigned int i, unsigned int to) {
  struct caller *k = &w->callers[i];
  struct rn_quic_conn *c;
  const struct rn_addr at = addr(to);
  *k = (struct caller){ 0 };
  rn_pool_waiter_init(&k->w, told);
  int err = rn_pool_get(w->pool, &at, &k->w, &c);
  if (err == RN_OK)
    open_stream(k, c);
  return err;
}

static void finish(unsigned int i) {
  assert_non_null(w->callers[i].s);
  rn_quic_stream_write(w->callers[i].s, "x", 1, true);
}
