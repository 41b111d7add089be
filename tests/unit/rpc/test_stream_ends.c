/* How streaming calls end. What has arrived whole is delivered, whatever happens to the stream or
 * the connection afterwards, and a stream that was cut short never looks complete. */
#include "rn_cases.h"

#include "forward_world.h"
#include "quic/overdue.h"
#include "quic/quic_priv.h"
#include "rpc/server_priv.h"

#define ITEMS 20000u /* of count_stream: 300 KB */

static struct rn_call *served; /* the call of the method "held"; NULL: it is over */
static unsigned int items, ends, cancels;
static bool refuses; /* that method takes no item */

static void held_open(struct rn_call *c) { served = c; }
static int held_item(struct rn_call *c, const uint8_t *data, size_t len) {
  (void)c, (void)data, (void)len;
  items += !refuses;
  return refuses ? RN_ERR_AGAIN : RN_OK;
}
static void held_end(struct rn_call *c) { (void)c, ends++; }
static void held_cancel(struct rn_call *c) { (void)c, served = NULL, cancels++; }

static int setup(void **state) {
  static const struct rn_handler held = { .name = "held.stream",
                                          .kind = RN_HANDLER_STREAMING,
                                          .open = held_open,
                                          .item = held_item,
                                          .end = held_end,
                                          .cancel = held_cancel };
  (void)state;
  served = NULL;
  items = ends = cancels = 0;
  refuses = false;
  world_prepare();
  world->client.base.params.config.stream_window = 512u << 10;
  world->dir.base.params.config.send_bytes = 64u << 10;
  world->dir.base.params.config.first_stream_window = 0; /* so that it keeps much of an answer */
  world->workers[0].base.params.config.conn_window = 256u << 10;
  world->workers[0].base.params.config.stream_window = 256u << 10;
  world_start();
  return rn_rpc_server_add(world->workers[0].server, &held);
}

/* A call of count_stream whose reader has not begun. It sends no end marker. */
static struct rn_rpc_client_call *count_unread(struct outcome *o, uint32_t count) {
  uint8_t n[4];
  rn_wire_put_u32(n, count);
  struct rn_rpc_client_call *c = stream(o, "count_stream");
  assert_int_equal(rn_rpc_client_send(c, n, sizeof(n)), RN_OK);
  rn_rpc_client_pause(c);
  run_ms(500);
  assert_int_equal(o->done, 0);
  return c;
}

static void expect_end(struct outcome *o, size_t count, int err) {
  assert_int_equal(o->items, count);
  assert_int_equal(o->done, 1);
  assert_int_equal(o->err, err);
  forget(o);
}

TEST_WITH(items_outlive_their_stream, setup, teardown) {
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = count_unread(&o, ITEMS);
  assert_int_equal(rn_quic_stats(world->client.base.q)->streams, 0);
  rn_rpc_client_resume(c);
  expect_end(&o, ITEMS, RN_OK);
}

TEST_WITH(items_outlive_their_connection, setup, teardown) {
  struct outcome o = { 0 }, dropped = { 0 };
  struct rn_rpc_client_call *c = stream(&o, "echo_stream"), *d = stream(&dropped, "echo_stream");
  rn_rpc_client_pause(c);
  rn_rpc_client_pause(d);
  for (int i = 0; i < 3; i++)
    assert_int_equal(rn_rpc_client_send(c, "abc", 3), RN_OK);
  run_ms(100);
  rn_quic_close_all(world->dir.base.q, net_now(world->net), 0);
  run_ms(100);
  assert_int_equal(rn_rpc_client_send(c, "abc", 3), RN_ERR_CLOSED);
  rn_rpc_client_resume(c);
  expect_end(&o, 3, RN_ERR_CLOSED);
  rn_rpc_client_cancel(d);
  expect_end(&dropped, 0, RN_ERR_CANCEL);
}

/* The worker has asked the client to stop. That reaches the client with its next item, while the
 * director still keeps the end of the answer. */
TEST_WITH(a_client_that_still_sends_gets_the_whole_answer, setup, teardown) {
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = count_unread(&o, 6 * ITEMS);
  assert_true(stats()->buffers > 0);
  assert_int_equal(worker_stats(0)->calls, 0);
  (void)rn_rpc_client_send(c, "more", 4);
  run_ms(100);
  rn_rpc_client_resume(c);
  run_ms(1000);
  expect_end(&o, (size_t)6 * ITEMS, RN_OK);
}

/* The crate's client drops the items that it has not read when one of its sends fails. */
TEST_WITH(a_client_is_stopped_only_after_it_could_read_the_answer, setup, teardown) {
  const struct rn_quic *client = world->client.base.q;
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = stream(&o, "held.stream");
  rn_rpc_client_pause(c);
  run_ms(100);
  assert_int_equal(rn_call_item(served, "last", 4), RN_OK);
  rn_call_end(served);
  for (int ms = 0; ms < 45; ms++) {
    assert_int_equal(rn_rpc_client_send(c, "more", 4), RN_OK);
    run_ms(1);
  }
  assert_int_equal(rn_quic_stats(client)->streams, 1);
  run_ms(200);
  assert_int_equal(rn_quic_stats(client)->streams, 0);
  rn_rpc_client_resume(c);
  expect_end(&o, 1, RN_OK);
}

/* Such a program waits for a send to fail before it reads. */
TEST_WITH(a_client_that_sends_and_does_not_read_is_stopped, setup, teardown) {
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = count_unread(&o, 6 * ITEMS);
  int sent = 0;
  for (; sent < 100 && rn_rpc_client_send(c, "more", 4) == RN_OK; sent++)
    run_ms(10);
  assert_in_range(sent, 0, 99);
  rn_rpc_client_resume(c);
  run_ms(1000);
  expect_end(&o, (size_t)6 * ITEMS, RN_OK);
}

TEST_WITH(items_that_reached_the_director_outlive_their_worker, setup, teardown) {
  static const uint8_t item[10000];
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = stream(&o, "held.stream");
  rn_rpc_client_pause(c);
  run_ms(100);
  for (int i = 0; i < 80; i++)
    assert_int_equal(rn_call_item(served, item, sizeof(item)), RN_OK);
  run_ms(500);
  assert_true(stats()->buffers > 0);
  rn_quic_close_all(world->workers[0].base.q, net_now(world->net), 0);
  run_ms(100);
  rn_rpc_client_resume(c);
  run_ms(500);
  expect_end(&o, 80, RN_ERR_CLOSED);
  assert_int_equal(stats()->errors_begun, 1);
}

/* As a server of the crate does when its handler panics. */
TEST_WITH(fin_without_the_end_marker_is_a_failure, setup, teardown) {
  static const struct {
    const char *bytes;
    size_t len, items;
  } answers[] = { { "", 0, 0 }, { "\1\0\0\0a", 5, 1 }, { "\1\0\0\0a\5\0\0\0ab", 11, 1 } };
  for (size_t i = 0; i < sizeof(answers) / sizeof(answers[0]); i++) {
    struct outcome o = { 0 };
    stream(&o, "held.stream");
    run_ms(100);
    assert_int_equal(rn_quic_stream_write(served->s, answers[i].bytes, answers[i].len, true),
                     RN_OK);
    run_ms(100);
    expect_end(&o, answers[i].items, RN_ERR_CLOSED);
  }
}

TEST_WITH(an_upload_that_is_given_up_has_no_end, setup, teardown) {
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = stream(&o, "held.stream");
  assert_int_equal(rn_rpc_client_send(c, "abc", 3), RN_OK);
  run_ms(100);
  rn_rpc_client_cancel(c);
  run_ms(100);
  assert_int_equal(items, 1);
  assert_int_equal(ends, 0);
  assert_int_equal(cancels, 1);
}

TEST_WITH(an_upload_that_stops_within_an_item_has_no_end, setup, teardown) {
  static const char bytes[] = "\x0b\0\0\0held.stream\1\0\0\0a\5\0\0\0ab";
  struct rn_quic_stream *s;
  assert_int_equal(rn_quic_stream_open(world->conn, &s), RN_OK);
  assert_int_equal(rn_quic_stream_write(s, bytes, sizeof(bytes) - 1, true), RN_OK);
  run_ms(100);
  assert_int_equal(items, 1);
  assert_int_equal(ends, 0);
  assert_int_equal(cancels, 1);
  assert_int_equal(worker_stats(0)->bad_requests, 1);
}

/* A blocking program sends one packet and then does other work: it acknowledges nothing. */
TEST_WITH(one_packet_cancels_a_call, setup, teardown) {
  uint8_t ms[8];
  rn_wire_put_u64(ms, 4000);
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = call(&o, "sleep", ms, sizeof(ms));
  run_ms(100);
  rn_rpc_client_cancel(c);
  run_ms(1);
  world->client.host->still_until_ns = net_now(world->net) + 500 * MS;
  run_ms(10);
  assert_int_equal(worker_stats(0)->cancelled, 1);
  run_ms(500);
}

/* The connection from a director carries the calls of all its clients. */
TEST_WITH(items_that_wait_for_their_handler_hold_up_no_other_call, setup, teardown) {
  static const uint8_t item[10000];
  struct outcome o = { 0 };
  refuses = true;
  struct rn_rpc_client_call *c = stream(&o, "held.stream");
  for (int i = 0; i < 40; i++)
    assert_int_equal(rn_rpc_client_send(c, item, sizeof(item)), RN_OK);
  run_ms(500);
  echoes(item, sizeof(item));
  refuses = false;
  rn_call_resume(served);
  run_ms(500);
  assert_int_equal(items, 40);
  rn_rpc_client_cancel(c);
}

TEST_WITH(an_answer_counts_as_unsent_until_its_last_byte_has_left, setup, teardown) {
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = count_unread(&o, 6 * ITEMS);
  assert_int_equal(worker_stats(0)->calls, 0);
  assert_int_equal(rn_quic_stats(world->workers[0].base.q)->answers_unsent, 1);
  rn_rpc_client_resume(c);
  run_ms(1000);
  assert_int_equal(rn_quic_stats(world->workers[0].base.q)->answers_unsent, 0);
  expect_end(&o, (size_t)6 * ITEMS, RN_OK);
}

/* The client has its response, but its acknowledgement is lost in an outage of that length. */
static void drain_after_response(struct outcome *o, uint64_t outage_ms) {
  call(o, "echo", "x", 1);
  while (o->done == 0)
    run_ms(1);
  const uint64_t now_ns = net_now(world->net);
  world->client.host->link.holes[0] = (struct net_hole){ now_ns, now_ns + outage_ms * MS };
  run_ms(100);
  rn_quic_drain(world->dir.base.q);
  assert_true(rn_quic_drain_waits(world->dir.base.q));
}

TEST_WITH(a_drain_waits_for_a_silent_client_as_long_as_an_outage_may_last, setup, teardown) {
  struct outcome o = { 0 };
  drain_after_response(&o, 19000);
  run_ms(15000);
  assert_true(rn_quic_drain_waits(world->dir.base.q));
  run_ms(3100);
  assert_false(rn_quic_drain_waits(world->dir.base.q));
  run_ms(9000);
  forget(&o);
}

TEST_WITH(a_client_whose_port_is_closed_does_not_hold_a_drain, setup, teardown) {
  struct rn_quic *q = world->dir.base.q;
  struct outcome o = { 0 };
  drain_after_response(&o, 4000);
  struct rn_quic_conn *c = q->conns;
  while (!c->server)
    c++;
  uint8_t quote[1 + NGTCP2_MAX_CIDLEN] = { 0x40 };
  const struct rn_dgram quoted = { .data = quote, .len = sizeof(quote), .path = c->path };
  rn_quic_mtu_reported(q, &quoted, 0);
  assert_true(rn_quic_drain_waits(q)); /* it has not quoted our datagram */
  const ngtcp2_cid *dcid = ngtcp2_conn_get_dcid(conn_ng(c));
  memcpy(quote + 1, dcid->data, dcid->datalen);
  rn_quic_mtu_reported(q, &quoted, 0);
  assert_false(rn_quic_drain_waits(q));
  run_ms(9000);
  forget(&o);
}
