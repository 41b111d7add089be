/* Calls that a director forwards from a client or to a worker that reads slowly. The director keeps
 * a limited number of bytes, gives credit for each byte once, and lets no other call wait. What the
 * client does wrong does not count against the worker. */
#include "forward_world.h"
#include "quic/quic_priv.h"
#include "quic/window.h"

#define WINDOW     (128u << 10) /* the first one of the director's streams */
#define SEND_BYTES (64u << 10)
#define BIG        (5u << 20)

static struct peer slow; /* a client that reads when it is told to, or a worker that does not */
static uint8_t *big;

static void prepare_pools(struct rn_quic_params *p, uint64_t stream_window, uint64_t conn_window) {
  p->config.stream_window = stream_window;
  p->config.conn_window = conn_window;
  p->limits.bulk_segs = 4096;
  p->limits.segs = 8192;
}

static int setup_slow(void **state) {
  (void)state;
  world_prepare();
  prepare_pools(&world->dir.base.params, 1u << 20, 512u << 10);
  prepare_pools(&world->client.base.params, 1u << 20, 1u << 20);
  world->dir.base.params.config.first_stream_window = WINDOW;
  world->dir.base.params.config.send_bytes = SEND_BYTES;
  world->dir.routes[0].cfg.timeout_ns = 0; /* a slow reader is not cut off */
  for (unsigned int i = 0; i < world->worker_count; i++) {
    prepare_pools(&world->workers[i].base.params, 1u << 20, 1u << 20);
    world->workers[i].server_limits.body_bytes = 64u << 20;
    world->workers[i].server_config.max_request_bytes = 8u << 20;
    world->workers[i].server_config.max_item_bytes = 8u << 20;
  }
  world->client.base.params.config.send_bytes = 8u << 20;
  world->client.base.params.limits.bulk_segs = 8192;
  world->client.max_response_bytes = 8u << 20;
  world_start();
  big = malloc(BIG);
  for (size_t i = 0; i < BIG; i++)
    big[i] = (uint8_t)(i * 7 + (i >> 10) * 3);
  return 0;
}

static int teardown_slow(void **state) {
  int left = teardown(state);
  if (slow.q != NULL)
    peer_stop(&slow);
  slow = (struct peer){ 0 };
  free(big);
  return left;
}

/* Starts one more client, with an endpoint of its own. */
static void slow_client_start(void) {
  const struct rn_path path = { .local = world_addr(3, 4000), .remote = world_addr(2, 8080) };
  struct rn_quic_conn *c;
  peer_prepare(&slow, NULL, 33);
  prepare_pools(&slow.params, 64u << 10, 1u << 20);
  slow.params.config.send_bytes = 8u << 20;
  slow.no_credit = true;
  peer_start_with(&slow, world_keys.dial);
  net_add(world->net, slow.q, &path.local)->link.delay_ns = 2 * MS;
  assert_int_equal(rn_quic_connect(slow.q, net_now(world->net), &path, "localhost", &c), RN_OK);
  run_ms(50);
}

static struct rn_quic_stream *ask_for_much(const void *params, size_t len) {
  uint8_t head[RN_WIRE_REQUEST_HEAD_BYTES(11)];
  struct rn_quic_stream *s;
  rn_wire_request_head(head, 1, "binary_echo", 11, len);
  const struct rn_quic_part parts[] = { { head, sizeof(head) }, { params, len } };
  assert_int_equal(rn_quic_stream_open(slow.conn, &s), RN_OK);
  assert_int_equal(rn_quic_stream_writev(s, parts, 2, true), RN_OK);
  return s;
}

static size_t kept_bytes(void) { return (size_t)stats()->buffers * RN_FORWARD_BUFFER_BYTES; }

static void a_slow_client_holds_one_window_and_delays_no_other(void **state) {
  (void)state;
  slow_client_start();
  struct rn_quic_stream *s = ask_for_much(big, BIG);
  run_ms(3000);
  assert_int_equal(slow.bytes, 64u << 10); /* its window */
  assert_true(kept_bytes() > 0 && kept_bytes() <= WINDOW + 2 * RN_FORWARD_BUFFER_BYTES);
  assert_true(worker_stats(0)->body_bytes > BIG / 2); /* the rest stays at the worker */
  for (int i = 0; i < 20; i++) /* in sum more than the pooled connection's window */
    echoes(big, 100000);
  assert_int_equal(rn_pool_stats(world->dir.pool)->dials, 1);
  slow.no_credit = false;
  rn_quic_stream_consume(s, 64u << 10);
  run_ms(5000);
  assert_int_equal(slow.bytes, RN_WIRE_RESULT_HEAD_BYTES + BIG + 1);
  assert_int_equal(kept_bytes(), 0);
  rn_quic_close_all(slow.q, net_now(world->net), 0);
  run_ms(500);
}

static void worker_is_not_late_while_its_client_does_not_read(void **state) {
  (void)state;
  struct rn_quic_config config = world->dir.base.params.config;
  config.stream_timeout_ns = 1000 * MS;
  assert_int_equal(rn_quic_configure(world->dir.base.q, &config), RN_OK);
  world->dir.routes[0].cfg.timeout_ns = 200 * MS;
  slow_client_start();
  ask_for_much(big, 400u << 10);
  run_ms(2000);
  assert_int_equal(rn_quic_stats(world->dir.base.q)->streams_unread, 1);
  assert_int_equal(stats()->errors_timeout, 0);
  assert_int_equal(kept_bytes(), 0);
  assert_int_equal(world->dir.workers[0].ended[RN_FORWARD_DROPPED], 1);
  rn_quic_close_all(slow.q, net_now(world->net), 0);
  run_ms(500);
}

/* An item longer than workers accept makes each of them reset the call. */
static void worker_that_refuses_an_item_has_not_failed(void **state) {
  (void)state;
  static const uint8_t bytes[] = "\x0b\0\0\0echo_stream\xff\xff\xff\xff";
  struct rn_quic_stream *s;
  world->dir.routes[0].cfg.idempotent = true;
  world->dir.workers[1].there = true;
  assert_int_equal(rn_quic_stream_open(world->conn, &s), RN_OK);
  assert_int_equal(rn_quic_stream_write(s, bytes, sizeof(bytes) - 1, true), RN_OK);
  run_ms(100);
  assert_int_equal(worker_stats(0)->too_large, 1);
  assert_int_equal(stats()->errors_broken, 1);
  assert_int_equal(stats()->retries, 0);
  assert_int_equal(world->dir.workers[0].ended[RN_FORWARD_DROPPED], 1);
}

static void slow_client_that_goes_leaves_nothing(void **state) {
  (void)state;
  slow_client_start();
  ask_for_much(big, BIG);
  run_ms(3000);
  assert_true(kept_bytes() > 0);
  rn_quic_close_all(slow.q, net_now(world->net), 0);
  run_ms(500);
  assert_int_equal(kept_bytes(), 0);
  assert_int_equal(stats()->cancelled, 1);
}

/* The worker takes no byte beyond its window. The director keeps what the client sent before it had
 * to stop: at most its first window. */
static void slow_worker_stops_its_client_only(void **state) {
  (void)state;
  const struct rn_addr at = world_addr(4, 8080);
  peer_prepare(&slow, world_keys.pki, 34);
  prepare_pools(&slow.params, 64u << 10, 1u << 20);
  slow.no_credit = true;
  peer_start_with(&slow, world_keys.accept);
  net_add(world->net, slow.q, &at)->link.delay_ns = 2 * MS;
  world->dir.workers[3] = (struct director_worker){ .addr = at, .there = true };
  world->dir.next = 3;
  struct outcome o = { 0 };
  call(&o, "binary_echo", big, BIG);
  run_ms(2000);
  assert_int_equal(slow.bytes, 64u << 10);
  assert_in_range(kept_bytes(), 1, WINDOW);
  world->dir.workers[3].there = false;
  for (int i = 0; i < 20; i++)
    echoes(big, 100000);
  rn_quic_close_all(world->client.base.q, net_now(world->net), 0);
  run_ms(100);
  assert_int_equal(kept_bytes(), 0);
  forget(&o);
  rn_quic_close_all(slow.q, net_now(world->net), 0);
  run_ms(500);
}

static struct rn_quic_stream *unread; /* the stream on which the slow worker got a request */
static uint64_t unread_id;

static void keeps(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len, bool fin) {
  (void)app, (void)fin;
  if (unread == NULL && len >= 8)
    unread_id = rn_wire_u64(data);
  unread = s;
}

/* A worker answers a request that it does not read to the end. The director keeps the rest for the
 * worker. These bytes must not be charged to the client's next connection; rn_quic_check checks
 * that in each step. */
static void bytes_for_a_worker_outlive_their_client(void **state) {
  (void)state;
  static const uint8_t end_of_result[1];
  const struct rn_addr at = world_addr(4, 8080);
  peer_prepare(&slow, world_keys.pki, 34);
  prepare_pools(&slow.params, 64u << 10, 1u << 20);
  static struct rn_quic_events events;
  events = *slow.params.events;
  events.stream.data = keeps;
  slow.params.events = &events;
  peer_start_with(&slow, world_keys.accept);
  net_add(world->net, slow.q, &at)->link.delay_ns = 2 * MS;
  world->dir.workers[3] = (struct director_worker){ .addr = at, .there = true };
  world->dir.next = 3;
  struct outcome o = { 0 };
  call(&o, "binary_echo", big, 100u << 10);
  run_ms(200);
  assert_non_null(unread);
  uint8_t head[RN_WIRE_RESULT_HEAD_BYTES];
  rn_wire_result_head(head, unread_id, 0);
  const struct rn_quic_part answer[] = { { head, sizeof(head) }, { end_of_result, 1 } };
  assert_int_equal(rn_quic_stream_writev(unread, answer, 2, true), RN_OK);
  run_ms(200);
  assert_int_equal(o.done, 1);
  rn_quic_close_all(world->client.base.q, net_now(world->net), 0);
  run_ms(1000); /* later the worker sends STOP_SENDING */
  assert_int_equal(rn_quic_stats(world->dir.base.q)->conns, 1); /* to the worker */
  assert_true(rn_quic_stats(world->dir.base.q)->segs > 0);
  rn_quic_close_all(slow.q, net_now(world->net), 0);
  run_ms(500);
}

static void large_items_get_through(void **state) {
  (void)state;
  struct outcome o = { 0 }, s = { 0 };
  call(&o, "binary_echo", big, BIG);
  struct rn_rpc_client_call *c = stream(&s, "echo_stream");
  assert_int_equal(rn_rpc_client_send(c, big, BIG), RN_OK);
  rn_rpc_client_send_end(c);
  run_ms(20000);
  assert_int_equal(o.done + s.done, 2);
  assert_int_equal(o.len, BIG);
  assert_memory_equal(o.data, big, BIG);
  assert_int_equal(s.len, BIG);
  assert_memory_equal(s.data, big, BIG);
  forget(&o), forget(&s);
}

static void the_request_behind_an_early_answer_is_read_to_its_end(void **state) {
  (void)state;
  world->dir.workers[0].there = false;
  struct outcome o = { 0 };
  call(&o, "binary_echo", big, BIG);
  run_ms(100);
  assert_int_equal(o.done, 1);
  forget(&o);
  run_ms(3000);
  assert_int_equal(rn_quic_stats(world->client.base.q)->streams, 0);
}

/* ---- credit ---- */

#define CONN_WINDOW   16384u
#define STREAM_WINDOW 12288u

static int setup_narrow(void **state) {
  (void)state;
  world_prepare();
  world->dir.base.params.config.conn_window = CONN_WINDOW;
  world->dir.base.params.config.stream_window = STREAM_WINDOW;
  world_start();
  return 0;
}

/* A request for params of `len` bytes, which are still to come. */
static struct rn_quic_stream *begin_request(const char *method, size_t len) {
  uint8_t head[RN_WIRE_REQUEST_HEAD_BYTES(RN_WIRE_NAME_BYTES_MAX)];
  struct rn_quic_stream *s;
  const size_t name_bytes = strlen(method);
  rn_wire_request_head(head, 1, method, name_bytes, len);
  assert_int_equal(rn_quic_stream_open(world->conn, &s), RN_OK);
  /* The name's last byte comes later. */
  assert_int_equal(rn_quic_stream_write(s, head, 16 + name_bytes - 1, false), RN_OK);
  run_ms(10);
  assert_int_equal(rn_quic_stream_write(s, head + 16 + name_bytes - 1, 1 + 8, false), RN_OK);
  return s;
}

/* The server keeps the first piece until it knows the method's name. */
static void a_name_in_pieces_is_credited_once(void **state) {
  (void)state;
  char method[121] = "";
  memset(method, 'x', sizeof(method) - 1);
  echoes("warm", 4);
  for (uint32_t i = 0; i < 150; i++) {
    struct rn_quic_stream *s = begin_request(method, 0);
    run_ms(10);
    assert_int_equal(stats()->answered, i + 2);
    assert_true(ngtcp2_conn_get_max_data_left(conn_ng(world->conn)) <= CONN_WINDOW);
    rn_quic_stream_write(s, NULL, 0, true);
    rn_quic_stream_stop(s, 0);
  }
}

/* The first worker is lost after it has taken a part of the request. More of the request arrives
 * before the second worker has taken any. */
static void a_request_that_begins_again_is_credited_once(void **state) {
  (void)state;
  static const uint8_t bytes[5000];
  world->dir.routes[0].cfg.idempotent = true;
  world->dir.workers[1] = (struct director_worker){ .addr = world_addr(99, 8080), .there = true };
  struct rn_quic_stream *s = begin_request("echo", 3 * sizeof(bytes));
  assert_int_equal(rn_quic_stream_write(s, bytes, sizeof(bytes), false), RN_OK);
  run_ms(100);
  assert_true(stats()->request_bytes > sizeof(bytes));
  rn_quic_close_all(world->workers[0].base.q, net_now(world->net), 0);
  run_ms(50);
  assert_int_equal(stats()->retries, 1);
  assert_int_equal(rn_quic_stream_write(s, bytes, sizeof(bytes), false), RN_OK);
  run_ms(50);
  assert_true(ngtcp2_conn_get_max_stream_data_left(conn_ng(world->conn), rn_quic_stream_id(s)) <=
              STREAM_WINDOW);
  rn_quic_close_all(world->client.base.q, net_now(world->net), 0);
  run_ms(50);
}

static void most_packets_of_a_large_call_are_decrypted_in_place(void **state) {
  (void)state;
  const struct rn_quic *q = world->dir.base.q;
  echoes(big, 200000); /* widens the congestion windows */
  const uint64_t before = q->steady.in_place;
  echoes(big, 50 * 1200);
  assert_in_range(q->steady.in_place - before, 60, 100);
}

/* Sends a part of a request for `big`, in pieces that the worker acknowledges one by one. */
static void begin_in_pieces(size_t params_bytes, size_t pieces, size_t each) {
  uint8_t head[RN_WIRE_REQUEST_HEAD_BYTES(11)];
  struct rn_quic_stream *s;
  world->dir.routes[0].cfg.idempotent = true;
  echoes(big, 100000);
  slow_client_start();
  rn_wire_request_head(head, 1, "binary_echo", 11, params_bytes);
  assert_int_equal(rn_quic_stream_open(slow.conn, &s), RN_OK);
  assert_int_equal(rn_quic_stream_write(s, head, sizeof(head), false), RN_OK);
  for (size_t i = 0; i < pieces; i++) {
    assert_int_equal(rn_quic_stream_write(s, big + i * each, each, false), RN_OK);
    run_ms(50);
  }
}

static void a_sender_of_pieces_holds_one_long_segment(void **state) {
  (void)state;
  begin_in_pieces(16000, 3, 5000);
  assert_int_equal(rn_slab_in_use(world->dir.base.q->long_segs), 1);
  assert_int_equal(stats()->buffers, 4);
  rn_quic_close_all(slow.q, net_now(world->net), 0);
  run_ms(500);
  assert_int_equal(rn_slab_in_use(world->dir.base.q->long_segs), 0);
}

static void a_client_leaves_half_of_the_long_segments(void **state) {
  (void)state;
  const struct rn_slab *pool = world->dir.base.q->long_segs;
  slow_client_start();
  for (uint32_t i = 0; i < 40; i++)
    ask_for_much(big, 70000);
  run_ms(1000);
  assert_in_range(pool->fresh, pool->count / 4, pool->count / 2);
  rn_quic_close_all(slow.q, net_now(world->net), 0);
  run_ms(500);
}

static void a_kept_request_outlives_the_queue_that_it_lies_in(void **state) {
  (void)state;
  struct outcome o = { 0 };
  world->dir.routes[0].cfg.idempotent = true;
  echoes(big, 100000);
  cut_off(0);
  call(&o, "binary_echo", big + 1, 15000);
  run_ms(10);
  assert_int_equal(rn_quic_holds(world->dir.base.q), 4);
  set_there(false, true, false);
  world->workers[0].host->link.holes[0] = (struct net_hole){ 0, 0 };
  rn_quic_close_all(world->workers[0].base.q, net_now(world->net), 0);
  echoes(big + 2, 100000); /* takes each segment that is free */
  assert_int_equal(stats()->retries, 1);
  assert_int_equal(o.len, 15000);
  assert_memory_equal(o.data, big + 1, 15000);
  forget(&o);
}

static void a_call_without_long_segments_is_copied(void **state) {
  (void)state;
  static const uint8_t params[100000] = { 1, [50000] = 2 };
  world_prepare();
  world->dir.base.params.limits.bulk_segs = 31; /* a quarter of them is less than a long one */
  world_start();
  echoes(params, sizeof(params));
  assert_int_equal(world->dir.base.q->long_segs->fresh, 0);
  assert_true(rn_quic_stats(world->dir.base.q)->long_segs_missed > 0);
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, setup_slow, teardown_slow)

/* One connection may have 8 of the 16 buffers. */
static void a_call_without_a_buffer_for_a_retry_is_still_forwarded(void **state) {
  (void)state;
  struct outcome o[20] = { 0 };
  uint8_t params[300] = { 100 }; /* milliseconds */
  world_prepare();
  world->dir.forward_params.limits.buffers = 16;
  world->dir.routes[0].cfg.idempotent = true;
  world_start();
  echoes("a connection to the worker", 26);
  for (uint32_t i = 0; i < 20; i++)
    call(&o[i], "sleep", params, sizeof(params));
  run_ms(300);
  for (uint32_t i = 0; i < 20; i++) {
    assert_int_equal(o[i].done, 1);
    assert_string_equal(o[i].text, "");
    forget(&o[i]);
  }
  assert_int_equal(stats()->replay_lost, 12);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test_teardown(a_call_without_a_buffer_for_a_retry_is_still_forwarded, teardown),
    cmocka_unit_test_teardown(a_call_without_long_segments_is_copied, teardown),
    CASE(a_slow_client_holds_one_window_and_delays_no_other),
    CASE(worker_is_not_late_while_its_client_does_not_read),
    CASE(worker_that_refuses_an_item_has_not_failed),
    CASE(slow_client_that_goes_leaves_nothing),
    CASE(slow_worker_stops_its_client_only),
    CASE(bytes_for_a_worker_outlive_their_client),
    CASE(the_request_behind_an_early_answer_is_read_to_its_end),
    CASE(large_items_get_through),
    CASE(most_packets_of_a_large_call_are_decrypted_in_place),
    CASE(a_sender_of_pieces_holds_one_long_segment),
    CASE(a_client_leaves_half_of_the_long_segments),
    CASE(a_kept_request_outlives_the_queue_that_it_lies_in),
    cmocka_unit_test_setup_teardown(a_name_in_pieces_is_credited_once, setup_narrow, teardown),
    cmocka_unit_test_setup_teardown(a_request_that_begins_again_is_credited_once, setup_narrow,
                                    teardown),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
