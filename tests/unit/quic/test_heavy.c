/* A turn answers small calls first, and then does one piece of heavy work: lib/quic/heavy. */
#include "rn_cases.h"

#include "harness/peer.h"
#include "quic/quic_priv.h"

#define MS         UINT64_C(1000000)
#define TURN_NS    UINT64_C(50000)
#define FRAMES     8192u
#define BURST      64u
#define CROWD      16u
#define BULK_BYTES 400000u
#define TURNS_MOST 20000u

/* Datagrams on their way to one endpoint. */
struct wire {
  struct rn_dgram dgrams[FRAMES];
  uint8_t bytes[FRAMES][1500];
  size_t head, tail;
};

/* `small` makes small calls, and `others` has all connections that make heavy work. */
static struct {
  struct pki *pki;
  struct peer server, small, others;
  struct wire to_server, to_small, to_others;
  struct rn_quic_conn *conns[CROWD];
  uint8_t buf[1500];
  uint64_t now_ns;
  bool others_are_gone;
  size_t link_frames, link_left; /* that the server's link takes in a turn; 0: any number */
  size_t most_sent, most_ready, most_bytes; /* by the server in one turn */
} w;

static const struct rn_addr server_addr = { .family = 4, .ip = { 10, 9, 9, 9 }, .port = 8080 };

static uint8_t *reserve(void *ctx, size_t cap) {
  return (void)ctx, cap <= sizeof(w.buf) ? w.buf : NULL;
}

static void commit(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len) {
  struct wire *to = path->remote.port == 8080   ? &w.to_server
                    : path->remote.port == 4000 ? &w.to_small
                                                : &w.to_others;
  (void)ctx;
  if (len == 0)
    return;
  assert_true(to->head - to->tail < FRAMES);
  const size_t at = to->head++ % FRAMES;
  to->dgrams[at] = (struct rn_dgram){ .data = memcpy(to->bytes[at], w.buf, len),
                                      .len = (uint32_t)len,
                                      .ecn = ecn,
                                      .path = { .local = path->remote, .remote = path->local } };
}

static uint8_t *reserve_on_link(void *ctx, size_t cap) {
  return w.link_frames == 0 || w.link_left > 0 ? reserve(ctx, cap) : NULL;
}

static void commit_on_link(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len) {
  w.link_left -= len > 0;
  commit(ctx, path, ecn, len);
}

static const struct rn_quic_sink sink = { reserve, commit, NULL };
static const struct rn_quic_sink server_link = { reserve_on_link, commit_on_link, NULL };

static void receive(struct peer *p, struct wire *from) {
  struct rn_dgram burst[BURST];
  size_t n = 0;
  while (n < BURST && from->tail < from->head)
    burst[n++] = from->dgrams[from->tail++ % FRAMES];
  if (n >= 16)
    rn_quic_behind(p->q, w.now_ns, n);
  else
    rn_quic_caught_up(p->q);
  rn_quic_rx(p->q, w.now_ns, burst, n);
  rn_wheel_fire(&p->wheel, w.now_ns);
}

static void client_turn(struct peer *p, struct wire *from) {
  do
    receive(p, from);
  while (from->tail < from->head);
  rn_quic_tx(p->q, w.now_ns, &sink);
}

static size_t larger(size_t a, uint64_t b) { return a > b ? a : (size_t)b; }

/* As lcore_turn of dataplane/lcore.c. */
static void turn(void) {
  const uint64_t ready = w.server.ready, bytes = w.server.bytes;
  w.now_ns += TURN_NS;
  client_turn(&w.small, &w.to_small);
  if (w.others_are_gone)
    w.to_others.tail = w.to_others.head;
  else
    client_turn(&w.others, &w.to_others);
  receive(&w.server, &w.to_server);
  assert_int_equal(w.server.ready, ready);
  w.link_left = w.link_frames;
  w.most_sent = larger(w.most_sent, rn_quic_tx(w.server.q, w.now_ns, &server_link));
  rn_quic_heavy_step(w.server.q, w.now_ns);
  w.most_ready = larger(w.most_ready, w.server.ready - ready);
  w.most_bytes = larger(w.most_bytes, w.server.bytes - bytes);
  assert_int_equal(rn_quic_check(w.server.q), RN_OK);
}

static void turns(unsigned int n) {
  while (n-- > 0)
    turn();
}

static struct rn_quic_conn *dial(struct peer *p, uint16_t port) {
  const struct rn_path path = { .local = { .family = 4, .ip = { 10, 0, 0, 1 }, .port = port },
                                .remote = server_addr };
  struct rn_quic_conn *c;
  assert_int_equal(rn_quic_connect(p->q, w.now_ns, &path, "localhost", &c), RN_OK);
  return c;
}

static void dial_crowd(void) {
  for (uint16_t i = 0; i < CROWD; i++)
    w.conns[i] = dial(&w.others, 5000 + i);
}

static void call(struct rn_quic_conn *c, size_t bytes) {
  static const uint8_t params[BULK_BYTES];
  struct rn_quic_stream *s;
  assert_int_equal(rn_quic_stream_open(c, &s), RN_OK);
  assert_int_equal(rn_quic_stream_write(s, params, bytes, true), RN_OK);
}

/* Returns how many turns it took. */
static unsigned int small_call(void) {
  const uint64_t fins = w.small.fins;
  unsigned int count = 0;
  for (call(w.small.conn, 32); w.small.fins == fins; count++) {
    assert_true(count < TURNS_MOST);
    turn();
  }
  return count;
}

static void begin(size_t heavy_bytes) {
  memset(&w, 0, sizeof(w));
  w.pki = pki_new(PKI_P256);
  w.now_ns = 1000 * MS;
  peer_prepare(&w.server, w.pki, 1);
  peer_prepare(&w.small, NULL, 2);
  peer_prepare(&w.others, NULL, 3);
  w.server.echo = true;
  w.server.params.limits.heavy_bytes = heavy_bytes;
  w.server.params.limits.bulk_segs = w.others.params.limits.bulk_segs = 16384;
  w.small.params.limits.bulk_segs = 1024;
  w.small.params.config.send_bytes = 2 * BULK_BYTES;
  w.server.params.config.send_bytes = w.others.params.config.send_bytes = 2 * BULK_BYTES;
  peer_start(&w.server, NULL, NULL);
  peer_start(&w.small, w.pki, NULL);
  peer_start(&w.others, w.pki, NULL);
  dial(&w.small, 4000);
  turns(100);
  assert_int_equal(w.small.ready, 1);
}

static void begin_with_crowd(size_t heavy_bytes) {
  begin(heavy_bytes);
  dial_crowd();
  turns(1000);
  assert_int_equal(w.others.ready, CROWD);
  w.most_sent = 0;
}

static void end(void) {
  peer_stop(&w.others);
  peer_stop(&w.small);
  peer_stop(&w.server);
  pki_free(w.pki);
}

static void call_with_bulk(void) {
  for (size_t i = 0; i < CROWD; i++)
    call(w.conns[i], BULK_BYTES);
}

/* Makes small calls without a pause until the crowd has its responses. Returns the most turns that
 * one took. */
static size_t flood_until_bulk_is_done(void) {
  size_t most = 0;
  for (unsigned int i = 0; w.others.fins < CROWD; i++) {
    assert_true(i < TURNS_MOST);
    most = larger(most, small_call());
  }
  assert_int_equal(w.others.bytes, CROWD * BULK_BYTES);
  return most;
}

static const struct rn_quic_stats *stats(void) { return rn_quic_stats(w.server.q); }

TEST(handshakes_end_one_in_a_turn_under_a_flood_of_small_calls) {
  begin(RN_QUIC_HEAVY_BYTES);
  const unsigned int alone = small_call();
  dial_crowd();
  for (unsigned int i = 0; w.server.ready < 1 + CROWD; i++) {
    assert_true(i < 4 * CROWD);
    assert_int_equal(small_call(), alone);
  }
  assert_int_equal(w.most_ready, 1);
  end();
}

TEST(bulk_goes_on_in_pieces_under_a_flood_of_small_calls) {
  begin_with_crowd(RN_QUIC_HEAVY_BYTES);
  const uint64_t steps = stats()->heavy_steps;
  small_call();
  call_with_bulk();
  flood_until_bulk_is_done();
  assert_in_range(w.most_sent, HEAVY_SENT_DATAGRAMS, HEAVY_SENT_DATAGRAMS + 44 + 2 * CROWD);
  assert_true(stats()->heavy_steps > steps);
  end();
}

TEST(small_responses_that_fill_the_link_do_not_starve_bulk) {
  begin_with_crowd(RN_QUIC_HEAVY_BYTES);
  small_call();
  w.link_frames = 2;
  call(w.conns[0], BULK_BYTES);
  for (uint64_t i = 0, made = w.small.fins; w.others.fins == 0; i++) {
    assert_true(i < 2000);
    for (; made - w.small.fins < 60; made++)
      call(w.small.conn, 1000);
    turn();
  }
  assert_true(w.small.fins > 100);
  end();
}

TEST(new_large_responses_do_not_cost_a_connection_its_turn) {
  begin_with_crowd(RN_QUIC_HEAVY_BYTES);
  small_call();
  call_with_bulk();
  const struct rn_list *senders = &w.server.q->heavy.senders;
  for (unsigned int i = 0; senders->next == senders->prev; i++) {
    assert_true(i < 100);
    turn();
  }
  struct rn_quic_conn *busy = RN_LIST_ENTRY(senders->next, struct rn_quic_conn, dirty_node);
  const struct rn_list *behind = busy->dirty_node.next;
  struct rn_quic_stream *s = stream_new(busy, 1 << 20, false);
  static const uint8_t response[8000];
  assert_int_equal(rn_quic_stream_write(s, response, sizeof(response), false), RN_OK);
  assert_ptr_equal(busy->dirty_node.next, behind);
  end();
}

/* The turns that a large call takes beside small ones, after the crowd has sent this much of a
 * request each. It then keeps its credit, and perhaps acknowledges nothing any more. */
static uint64_t turns_beside_silence(size_t sent_bytes, bool is_gone) {
  static const uint8_t part[BULK_BYTES];
  begin_with_crowd(RN_QUIC_HEAVY_BYTES);
  struct rn_quic_conn *first = w.small.conn, *second = dial(&w.small, 4000);
  turns(100);
  w.small.conn = first;
  const unsigned int alone = small_call();
  for (size_t i = 0; sent_bytes > 0 && i < CROWD; i++) {
    struct rn_quic_stream *s;
    assert_int_equal(rn_quic_stream_open(w.conns[i], &s), RN_OK);
    assert_int_equal(rn_quic_stream_write(s, part, sent_bytes, false), RN_OK);
  }
  while (w.server.bytes < CROWD * sent_bytes / (is_gone ? 2 : 1))
    small_call();
  w.others_are_gone = is_gone;
  turns(200);
  assert_int_equal(small_call(), alone);
  const uint64_t began_ns = w.now_ns, bytes = w.small.bytes;
  for (call(second, BULK_BYTES); w.small.bytes < bytes + BULK_BYTES;)
    small_call();
  const uint64_t took = (w.now_ns - began_ns) / TURN_NS;
  end();
  return took;
}

TEST(clients_that_take_credit_and_send_nothing_slow_nobody) {
  const uint64_t alone = turns_beside_silence(0, false);
  assert_in_range(turns_beside_silence(1, false), 1, alone + 2);
  assert_in_range(turns_beside_silence(BULK_BYTES, false), 1, alone + 2);
  assert_in_range(turns_beside_silence(BULK_BYTES, true), 1, alone + 2);
}

TEST(a_connection_with_small_calls_gets_no_queue) {
  begin_with_crowd(RN_QUIC_HEAVY_BYTES);
  for (size_t i = 0; i < (size_t)20 * CROWD; i++)
    call(w.conns[i % CROWD], 32);
  turns(100);
  const uint64_t steps = stats()->heavy_steps;
  w.others.fins = w.others.bytes = 0;
  call_with_bulk();
  flood_until_bulk_is_done();
  assert_int_equal(stats()->heavy_steps, steps);
  end();
}

TEST(a_queue_ends_at_once_when_small_calls_begin_on_its_connection) {
  begin_with_crowd(RN_QUIC_HEAVY_BYTES);
  small_call();
  call_with_bulk();
  for (unsigned int i = 0; rn_heap_in_use(w.server.q->heavy.heap) < (size_t)CROWD * 64 * 1500;
       i++) {
    assert_true(i < 1000);
    turn();
  }
  for (uint32_t i = 0; i < w.server.q->conn_fresh; i++)
    w.server.q->conns[i].heavy.small_until_ns = UINT64_MAX / 2;
  turns(CROWD);
  assert_int_equal(w.server.q->heavy.conn_count, 0);
  end();
}

/* Whether ten such messages, as calls or as items of one stream, bound the bulk of others. */
static bool counts_as_small(size_t bytes, bool are_items) {
  static const uint8_t item[8000];
  struct rn_quic_stream *s;
  begin(RN_QUIC_HEAVY_BYTES);
  assert_int_equal(rn_quic_stream_open(w.small.conn, &s), RN_OK);
  for (int i = 0; i < 10; i++) {
    if (are_items)
      assert_int_equal(rn_quic_stream_write(s, item, bytes, false), RN_OK);
    else
      call(w.small.conn, bytes);
    turns(20);
  }
  assert_int_equal(w.small.bytes, 10 * bytes);
  const bool counts = rn_quic_has_small_calls(w.server.q);
  end();
  return counts;
}

TEST(items_and_calls_of_some_kilobytes_are_small) {
  assert_true(counts_as_small(32, true));
  assert_true(counts_as_small(3000, false));
  assert_false(counts_as_small(8000, true));
  assert_false(counts_as_small(8000, false));
}

TEST(bulk_alone_does_not_wait) {
  begin_with_crowd(RN_QUIC_HEAVY_BYTES);
  const uint64_t steps = stats()->heavy_steps;
  small_call(); /* as gossip would */
  turns(HEAVY_CALL_NS / TURN_NS);
  call_with_bulk();
  turns(1000);
  assert_int_equal(w.others.fins, CROWD);
  assert_int_equal(stats()->heavy_steps, steps);
  end();
}

TEST(full_queues_drop_bulk_which_comes_again) {
  begin_with_crowd(256u << 10);
  small_call();
  call_with_bulk();
  flood_until_bulk_is_done();
  assert_true(stats()->drop_heavy > 0);
  end();
}

TEST(a_connection_that_ends_leaves_nothing_in_the_queues) {
  begin_with_crowd(RN_QUIC_HEAVY_BYTES);
  small_call();
  call_with_bulk();
  for (unsigned int i = 0; w.server.q->heavy.conn_count < 2; i++) {
    assert_true(i < 100);
    turn();
  }
  rn_quic_close_all(w.server.q, w.now_ns, 0);
  assert_false(rn_quic_heavy_pending(w.server.q));
  assert_int_equal(rn_heap_in_use(w.server.q->heavy.heap), 0);
  end();
}

static void wipe(void *mem, size_t n) { memset(mem, 0, n); }

TEST(the_pages_of_the_queues_go_back_once_after_a_pause) {
  begin(RN_QUIC_HEAVY_BYTES);
  for (uint16_t port = 5000; port < 5002; port++) {
    assert_int_equal(rn_quic_give_back(w.server.q, wipe), 0);
    assert_true(rn_quic_give_back(w.server.q, wipe) >= RN_QUIC_HEAVY_BYTES);
    assert_int_equal(rn_quic_give_back(w.server.q, wipe), 0);
    dial(&w.others, port);
    turns(100);
  }
  assert_int_equal(w.others.ready, 2);
  end();
}
