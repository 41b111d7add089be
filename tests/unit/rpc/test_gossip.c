/* Gossip between two nodes over simulated links: which part answers, when, and what happens to
 * requests without an answer. */
#include "rn_test.h"

#include "harness/peer.h"
#include "rpc/gossip_priv.h"
#include "wire/swim.h"

#define MS UINT64_C(1000000)

struct question {
  uint64_t number;
  uint8_t msg[RN_GOSSIP_SEND_MAX];
  size_t len;
};

/* A node: an endpoint of both roles, the server, a pool and gossip; the test plays control. */
struct node {
  struct peer peer;
  struct rn_rpc_server *rpc;
  struct rn_pool *pool;
  struct rn_gossip *gossip;
  struct net_host *host;
  struct rn_addr addr;
  void *mem[3];
  size_t bytes[3];
  bool busy; /* control accepts no message */
  struct question heard[64];
  uint32_t heard_count, answered, failed, pieces;
  int why;
  uint8_t answer[RN_GOSSIP_SEND_MAX];
  size_t answer_len;
};

static struct net *net;
static struct pki *pki;
static struct node a, b;

static struct node *node_of(void *app) { return RN_LIST_ENTRY(app, struct node, peer); }

/* ---- glue, as on an lcore ---- */

static void on_ready(void *app, struct rn_quic_conn *c) {
  struct rn_pool *p = rn_quic_conn_is_server(c) ? NULL : rn_pool_of(c);
  (void)app;
  if (p != NULL)
    rn_pool_conn_ready(p, c);
}
static void on_conn_closed(void *app, struct rn_quic_conn *c, const struct rn_quic_close *why) {
  struct rn_pool *p = rn_quic_conn_is_server(c) ? NULL : rn_pool_of(c);
  (void)app, (void)why;
  if (p != NULL)
    rn_pool_conn_closed(p, c);
}
static void on_data(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                    bool fin) {
  rn_rpc_server_stream_data(node_of(app)->rpc, s, data, len, fin);
}

/* Counts the pieces, then hands them to gossip. */
static void count_piece(void *gossip, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                        bool fin) {
  (gossip == a.gossip ? &a : &b)->pieces += len > 0;
  gossip_streams.data(gossip, s, data, len, fin);
}

static bool check(void *ctx) {
  struct node *n = ctx;
  return rn_rpc_server_check(n->rpc) == RN_OK && rn_pool_check(n->pool) == RN_OK &&
         rn_gossip_check(n->gossip) == RN_OK;
}

/* ---- control ---- */

static int io_heard(void *ctx, uint64_t number, const struct rn_addr *from, const uint8_t *msg,
                    size_t len) {
  struct node *n = ctx;
  const struct node *other = n == &a ? &b : &a;
  assert_memory_equal(from->ip, other->addr.ip, 4);
  if (n->busy)
    return RN_ERR_AGAIN;
  struct question *h = &n->heard[n->heard_count++ % 64];
  assert_in_range(len, 1, sizeof(h->msg));
  *h = (struct question){ .number = number, .len = len };
  memcpy(h->msg, msg, len);
  return RN_OK;
}
static void io_answered(void *ctx, uint32_t id, const uint8_t *msg, size_t len) {
  struct node *n = ctx;
  assert_int_equal(id, 7);
  n->answered++;
  n->answer_len = len;
  if (len > 0)
    memcpy(n->answer, msg, len);
}
static void io_failed(void *ctx, uint32_t id, int why) {
  struct node *n = ctx;
  assert_int_equal(id, 7);
  n->failed++;
  n->why = why;
}

static int source(void *ctx, const struct rn_addr *remote, uint32_t nth, bool urgent,
                  struct rn_addr *local) {
  (void)remote, (void)nth, (void)urgent;
  *local = ((const struct node *)ctx)->addr;
  return RN_OK;
}

/* ---- set-up ---- */

static void *piece(struct node *n, int i, size_t bytes) {
  n->bytes[i] = bytes;
  return n->mem[i] = region_new(bytes);
}

static void start(struct node *n, uint8_t last, struct rn_quic_events *events,
                  uint32_t heard_limit) {
  *n = (struct node){ .addr = { .family = 4, .ip = { 10, 0, 0, last }, .port = 8080 } };
  peer_prepare(&n->peer, pki, last);
  *events = *n->peer.params.events;
  events->conn_ready = on_ready, events->conn_closed = on_conn_closed;
  events->stream.open = rn_rpc_server_stream_open, events->stream.data = on_data,
  events->stream.reset = rn_rpc_server_stream_reset;
  events->stream.stop = rn_rpc_server_stream_stop,
  events->stream.writable = rn_rpc_server_stream_writable;
  events->stream.closed = rn_rpc_server_stream_closed;
  n->peer.params.events = events;
  peer_start(&n->peer, pki, NULL);
  const struct rn_rpc_server_limits sl = {
    .calls = 256, .body_bytes = 1u << 20, .methods = 8, .conns = 64
  };
  const struct rn_rpc_server_config sc = { .max_request_bytes = 1u << 16,
                                           .max_item_bytes = 1u << 16,
                                           .request_timeout_ns = 1000 * MS };
  assert_int_equal(rn_rpc_server_init(piece(n, 0, rn_rpc_server_footprint(&sl)), &sl, &sc,
                                      &n->peer.wheel, &n->rpc),
                   RN_OK);
  struct rn_pool_params pp = { .limits = { .conns = 4, .peers = 4 },
                               .config = { .conns_per_peer = 1,
                                           .waiters = 16,
                                           .dial_timeout_ns = 400 * MS,
                                           .idle_timeout_ns = 60000 * MS,
                                           .backoff_first_ns = 100 * MS,
                                           .backoff_most_ns = 6400 * MS },
                               .quic = n->peer.q,
                               .local = source,
                               .ctx = n,
                               .hash_key = { 1 } };
  assert_int_equal(rn_pool_init(piece(n, 1, rn_pool_footprint(&pp.limits)), &pp, &n->pool), RN_OK);
  const struct rn_gossip_limits gl = { .heard = heard_limit, .asks = 8, .conns = 64 };
  const struct rn_gossip_config gc = { .ping_ns = 10000 * MS };
  const struct rn_gossip_io gio = { io_heard, io_answered, io_failed, n };
  assert_int_equal(rn_gossip_init(piece(n, 2, rn_gossip_footprint(&gl)), &gl, &gc, &gio, n->rpc,
                                  n->pool, &n->gossip),
                   RN_OK);
  static struct rn_quic_stream_events counting;
  counting = gossip_streams;
  counting.data = count_piece;
  rn_pool_own(n->pool, &counting, n->gossip);
  n->host = net_add(net, n->peer.q, &n->addr);
  n->host->link.delay_ns = 2 * MS;
  n->host->layer = (struct net_layer){ check, n };
}

static struct rn_quic_events a_events, b_events;

static void start_both(uint32_t heard_limit) {
  net = net_new(5);
  pki = pki_new(PKI_P256);
  start(&a, 1, &a_events, heard_limit);
  start(&b, 2, &b_events, heard_limit);
}

static void stop(struct node *n) {
  peer_stop(&n->peer);
  for (int i = 0; i < 3; i++)
    region_free(n->mem[i], n->bytes[i]);
}

static int setup(void **state) {
  (void)state;
  start_both(16);
  return 0;
}

static int teardown(void **state) {
  (void)state;
  int left = (int)rn_gossip_stats(a.gossip)->open + (int)rn_gossip_stats(b.gossip)->open +
             (int)rn_gossip_stats(a.gossip)->waiting + (int)rn_gossip_stats(b.gossip)->waiting;
  stop(&a);
  stop(&b);
  net_free(net);
  pki_free(pki);
  return left;
}

static void run_ms(uint64_t ms) { net_run(net, net_now(net) + ms * MS, NULL, NULL); }

/* ---- messages ---- */

static struct rn_bin_str str(const char *s) { return (struct rn_bin_str){ s, strlen(s) }; }

static size_t message(uint8_t buf[1100], enum rn_swim_type type, const char *from, size_t fill) {
  struct rn_bin_writer w = { .buf = buf, .cap = 1100 };
  const struct rn_addr addr = { .family = 4, .ip = { 10, 0, 0, 9 }, .port = 1 };
  static char id[256];
  memset(id, 'x', 250);
  const size_t count = fill / 290;
  rn_swim_put_head(&w, type, str(from), &addr, str("you"), count);
  for (size_t i = 0; i < count; i++)
    rn_swim_put_update(&w, str(id), &addr, 1, RN_SWIM_ALIVE, 0);
  rn_swim_put_seq(&w, 42);
  assert_int_equal(w.err, RN_OK);
  return w.len;
}

static void say_self(struct node *n, const char *id) {
  uint8_t buf[RN_GOSSIP_SELF_MAX];
  struct rn_bin_writer w = { .buf = buf, .cap = sizeof(buf) };
  rn_swim_put_update(&w, str(id), &n->addr, 5, RN_SWIM_ALIVE, 1);
  rn_swim_put_tag(&w, str("role"), str("worker"));
  assert_int_equal(rn_gossip_self(n->gossip, buf, w.len), RN_OK);
}

static void ask(enum rn_swim_type type, uint64_t wait_ms) {
  uint8_t buf[1100];
  size_t len = message(buf, type, "node-a", 0);
  rn_gossip_ask(a.gossip, 7, &b.addr, wait_ms * MS, buf, len);
}

/* a asks b, and the answer of b's control comes back whole. */
static void the_answer_of_the_decider_comes_back_in_one_piece(void **state) {
  (void)state;
  uint8_t buf[1100];
  ask(RN_SWIM_PING, 1000);
  assert_int_equal(rn_gossip_stats(a.gossip)->open, 1);
  run_ms(25);
  assert_int_equal(b.heard_count, 1);
  size_t len = message(buf, RN_SWIM_ACK, "node-b", 900);
  assert_int_equal(rn_gossip_answer(b.gossip, b.heard[0].number, buf, len), RN_OK);
  run_ms(10);
  assert_int_equal(a.answered, 1);
  assert_int_equal(a.pieces, 1);
  assert_int_equal(a.answer_len, len);
  assert_memory_equal(a.answer, buf, len);
  assert_int_equal(rn_gossip_stats(b.gossip)->answers, 1);
  assert_int_equal(rn_gossip_stats(b.gossip)->own_acks, 0);
  /* The second request finds the connection ready. */
  ask(RN_SWIM_PING, 1000);
  run_ms(5);
  assert_int_equal(b.heard_count, 2);
  assert_int_equal(rn_gossip_answer(b.gossip, b.heard[1].number, NULL, 0), RN_OK);
  run_ms(5);
  assert_int_equal(a.answered, 2);
  assert_int_equal(a.answer_len, 0);
  assert_int_equal(rn_pool_stats(a.pool)->dials, 1);
  assert_int_equal(rn_pool_stats(a.pool)->hits, 1);
}

static void check_own_ack(uint32_t answers) {
  struct rn_swim_msg m;
  struct rn_swim_update u;
  size_t used;
  assert_int_equal(a.answered, answers);
  assert_int_equal(rn_swim_get(a.answer, a.answer_len, &m, &used), RN_OK);
  assert_int_equal(m.type, RN_SWIM_ACK);
  assert_int_equal(m.seq, 42);
  assert_memory_equal(m.from.p, "node-b", m.from.len);
  assert_memory_equal(m.to.p, "node-a", m.to.len);
  assert_true(rn_swim_next_update(&m.updates, &u));
  assert_memory_equal(u.node_id.p, "node-b", u.node_id.len);
  assert_int_equal(u.incarnation, 5);
}

static void a_late_decider_is_answered_for(void **state) {
  (void)state;
  say_self(&b, "node-b");
  ask(RN_SWIM_PING, 1000);
  run_ms(60);
  assert_int_equal(b.heard_count, 1);
  check_own_ack(1);
  assert_int_equal(rn_gossip_stats(b.gossip)->own_acks, 1);
  assert_int_equal(rn_gossip_answer(b.gossip, b.heard[0].number, NULL, 0), RN_ERR_NOENT);
  assert_int_equal(rn_gossip_stats(b.gossip)->late_answers, 1);
}

static void a_full_ring_is_answered_for_at_once(void **state) {
  (void)state;
  say_self(&b, "node-b");
  b.busy = true;
  ask(RN_SWIM_PING, 1000);
  run_ms(25);
  check_own_ack(1);
  assert_int_equal(rn_gossip_stats(b.gossip)->waiting, 0);
}

static void without_an_own_update_requests_get_no_bytes(void **state) {
  (void)state;
  ask(RN_SWIM_PING, 1000);
  run_ms(60);
  assert_int_equal(a.answered, 1);
  assert_int_equal(a.answer_len, 0);
  say_self(&b, "node-b");
  assert_int_equal(rn_gossip_self(b.gossip, NULL, 0), RN_OK); /* as after the node has left */
  ask(RN_SWIM_PING, 1000);
  run_ms(60);
  assert_int_equal(a.answered, 2);
  assert_int_equal(a.answer_len, 0);
  assert_int_equal(rn_gossip_stats(b.gossip)->own_ends, 2);
}

/* Only control can probe for others. Control has more time to answer a PingReq. If it does not
 * answer, the stream ends empty. */
static void the_longest_sync_goes_both_ways(void **state) {
  (void)state;
  static char body[RN_GOSSIP_SEND_MAX - 37];
  static uint8_t buf[RN_GOSSIP_SEND_MAX + 1];
  struct rn_bin_writer w = { .buf = buf, .cap = sizeof(buf) };
  memset(body, 0xff, sizeof(body)); /* not UTF-8 */
  rn_swim_put_head(&w, RN_SWIM_SYNC, str("a"), NULL, (struct rn_bin_str){ body, sizeof(body) }, 0);
  rn_swim_put_seq(&w, 42);
  assert_int_equal(w.len, RN_GOSSIP_SEND_MAX);
  rn_gossip_ask(a.gossip, 7, &b.addr, 1000 * MS, buf, w.len);
  run_ms(50);
  assert_int_equal(b.heard_count, 1);
  assert_int_equal(b.heard[0].len, w.len);
  assert_int_equal(rn_gossip_answer(b.gossip, b.heard[0].number, buf, w.len), RN_OK);
  run_ms(50);
  assert_int_equal(a.answer_len, w.len);
  assert_memory_equal(a.answer, buf, w.len);
  rn_gossip_ask(a.gossip, 7, &b.addr, 1000 * MS, buf, w.len + 1);
  assert_int_equal(a.why, RN_ERR_LIMIT);
}

static void a_ping_req_waits_longer_and_ends_empty(void **state) {
  (void)state;
  say_self(&b, "node-b");
  ask(RN_SWIM_PING_REQ, 1000);
  run_ms(300);
  assert_int_equal(a.answered, 0);
  run_ms(100);
  assert_int_equal(a.answered, 1);
  assert_int_equal(a.answer_len, 0);
}

static void more_than_may_wait_are_answered_without_the_decider(void **state) {
  (void)state;
  teardown(state);
  start_both(2);
  say_self(&b, "node-b");
  for (int i = 0; i < 3; i++)
    ask(RN_SWIM_PING, 1000);
  run_ms(25);
  assert_int_equal(b.heard_count, 2);
  check_own_ack(1);
  assert_int_equal(rn_gossip_stats(b.gossip)->heard_limit, 1);
  run_ms(60);
  check_own_ack(3);
}

static void too_many_asks_are_refused(void **state) {
  (void)state;
  for (int i = 0; i < 9; i++)
    ask(RN_SWIM_PING, 50);
  assert_int_equal(a.failed, 1);
  assert_int_equal(a.why, RN_ERR_LIMIT);
  assert_int_equal(rn_gossip_stats(a.gossip)->asks_limit, 1);
  run_ms(200);
  assert_int_equal(a.answered, 8);
}

static void an_unreachable_peer_is_not_dialled_for_a_while(void **state) {
  (void)state;
  b.host->link.loss = a.host->link.loss = 1;
  ask(RN_SWIM_PING, 1000);
  run_ms(520);
  assert_int_equal(a.failed, 1);
  assert_int_equal(a.why, RN_ERR_TIMEOUT);
  ask(RN_SWIM_PING, 1000); /* 100 ms after the dial failed it may be tried again */
  run_ms(1);
  assert_int_equal(rn_pool_stats(a.pool)->dials, 2);
  run_ms(410);
  assert_int_equal(a.failed, 2);
  ask(RN_SWIM_PING, 1000); /* the backoff is 200 ms now */
  assert_int_equal(a.failed, 3);
  assert_int_equal(a.why, RN_ERR_REFUSED);
  assert_int_equal(rn_pool_stats(a.pool)->dials, 2);
}

/* The published peer does not send stateless resets. If we kept the dead connection, a restarted
 * peer could not be reached for 30 s. */
static void a_connection_that_is_dead_is_given_up(void **state) {
  (void)state;
  say_self(&b, "node-b");
  ask(RN_SWIM_PING, 1000);
  run_ms(60);
  assert_int_equal(a.answered, 1);
  b.host->link.loss = 1;
  ask(RN_SWIM_PING, 300);
  run_ms(400);
  assert_int_equal(a.failed, 1);
  assert_int_equal(rn_pool_stats(a.pool)->conns_ready, 0);
  b.host->link.loss = 0;
  ask(RN_SWIM_PING, 1000);
  run_ms(60);
  assert_int_equal(a.answered, 2);
  assert_int_equal(rn_pool_stats(a.pool)->dials, 2);
}

static void a_decider_that_is_gone_is_not_told(void **state) {
  (void)state;
  ask(RN_SWIM_PING, 1000);
  rn_gossip_forget(a.gossip);
  run_ms(60);
  ask(RN_SWIM_PING, 1000);
  run_ms(15);
  rn_gossip_forget(a.gossip);
  run_ms(100);
  assert_int_equal(a.answered + a.failed, 0);
  assert_int_equal(rn_quic_stats(a.peer.q)->streams, 0);
  assert_int_equal(rn_quic_stats(b.peer.q)->streams, 0);
}

/* RFC 9000 section 10.1.2: a connection that has carried gossip sends a PING every 10 s. That
 * prevents the idle timeout of 30 s. */
static void connections_that_gossip_stay_up(void **state) {
  (void)state;
  say_self(&b, "node-b");
  ask(RN_SWIM_PING, 1000);
  run_ms(50000);
  assert_int_equal(rn_pool_stats(a.pool)->conns_ready, 1);
  run_ms(15000); /* the pool's own idle time is over */
  assert_int_equal(rn_pool_stats(a.pool)->conns_ready, 0);
  assert_int_equal(rn_pool_stats(a.pool)->idle_closed, 1);
}

/* The client of these tests shows no certificate. */
static void peers_with_an_unlisted_certificate_are_ignored(void **state) {
  (void)state;
  const struct rn_gossip_config gc = { .peers = &(const char[RN_IDENTITY_TEXT_BYTES]){ "dns:a" },
                                       .peer_count = 1 };
  rn_gossip_configure(b.gossip, &gc);
  ask(RN_SWIM_PING, 1000);
  run_ms(60);
  assert_int_equal(a.answered, 1);
  assert_int_equal(a.answer_len, 0);
  assert_int_equal(b.heard_count, 0);
  assert_int_equal(rn_gossip_stats(b.gossip)->forbidden, 1);
}

static void invalid_own_updates_are_refused(void **state) {
  (void)state;
  assert_int_equal(rn_gossip_self(b.gossip, (const uint8_t *)"nonsense", 8), RN_ERR_INVAL);
  static const uint8_t large[RN_GOSSIP_SELF_MAX + 1];
  assert_int_equal(rn_gossip_self(b.gossip, large, sizeof(large)), RN_ERR_INVAL);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
  const struct CMUnitTest tests[] = {
    T(the_answer_of_the_decider_comes_back_in_one_piece),
    T(a_late_decider_is_answered_for),
    T(a_full_ring_is_answered_for_at_once),
    T(without_an_own_update_requests_get_no_bytes),
    T(the_longest_sync_goes_both_ways),
    T(a_ping_req_waits_longer_and_ends_empty),
    T(more_than_may_wait_are_answered_without_the_decider),
    T(too_many_asks_are_refused),
    T(an_unreachable_peer_is_not_dialled_for_a_while),
    T(a_connection_that_is_dead_is_given_up),
    T(a_decider_that_is_gone_is_not_told),
    T(connections_that_gossip_stay_up),
    T(peers_with_an_unlisted_certificate_are_ignored),
    T(invalid_own_updates_are_refused),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
