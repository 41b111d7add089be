/* Calls that a director forwards: what gets through, how calls fail, and which worker is tried
 * next. */
#include "rpc/forward/forward_priv.h"
#include "forward_world.h"
#include "util/refuse.h"

static int setup(void **state) {
  (void)state;
  world_prepare();
  world_start();
  return 0;
}

static void fails_with(const char *method, const char *text, uint64_t within_ms) {
  struct outcome o = { 0 };
  call(&o, method, "x", 1);
  run_ms(within_ms);
  assert_int_equal(o.done, 1);
  assert_string_equal(o.text, text);
  forget(&o);
}

static void unary_calls_come_back_unchanged(void **state) {
  (void)state;
  static uint8_t big[300000];
  for (size_t i = 0; i < sizeof(big); i++)
    big[i] = (uint8_t)(i * 31 + (i >> 9));
  static const size_t sizes[] = { 0, 1, 4, 100, 1300, 5000, 70000, sizeof(big) };
  for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++)
    echoes(big, sizes[i]);
  assert_int_equal(stats()->calls, 8);
  assert_int_equal(stats()->answered, 8);
  assert_int_equal(worker_stats(0)->requests, 8);
  assert_int_equal(world->dir.workers[0].ended[RN_FORWARD_ANSWERED], 8);
  assert_int_equal(rn_pool_stats(world->dir.pool)->dials, 1);
}

static void errors_of_workers_come_back_unchanged(void **state) {
  (void)state;
  fails_with("fail", "Stream error: Stream error: x", 200);
  fails_with("no_such_method", "Stream error: Unknown method: no_such_method", 200);
  assert_int_equal(stats()->errors, 0);
}

static void streams_run_both_ways_at_once(void **state) {
  (void)state;
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = stream(&o, "echo_stream");
  for (int i = 0; i < 5; i++) {
    assert_int_equal(rn_rpc_client_send(c, "hello", 5), RN_OK);
    run_ms(30);
    assert_int_equal(o.items, i + 1); /* while the client has not ended */
  }
  rn_rpc_client_send_end(c);
  run_ms(100);
  assert_int_equal(o.done, 1);
  assert_int_equal(o.err, RN_OK);
  assert_int_equal(o.len, 25);
  forget(&o);
  stream(&o, "tick_stream");
  run_ms(400);
  assert_int_equal(o.done, 1);
  assert_int_equal(o.items, 20);
  forget(&o);
}

static void items_that_failed_and_what_follows_get_through(void **state) {
  (void)state;
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = stream(&o, "err_stream");
  rn_rpc_client_send(c, "a", 1);
  rn_rpc_client_send(c, "ERR", 3);
  rn_rpc_client_send(c, "b", 1);
  rn_rpc_client_send_end(c);
  run_ms(200);
  assert_int_equal(o.items, 3);
  assert_string_equal((keep(&o, "", 1), (char *)o.data), "aError processing requestb");
  forget(&o);
}

static void a_stream_to_an_unknown_method_ends(void **state) {
  (void)state;
  struct outcome o = { 0 };
  stream(&o, "no_such_stream");
  run_ms(200);
  assert_int_equal(o.done, 1);
  assert_int_equal(o.items, 1);
  forget(&o);
}

static void methods_without_a_route_stay(void **state) {
  (void)state;
  world->dir.routes[0].prefix = "Inference.";
  fails_with("echo", "Stream error: Unknown method: echo", 100);
  assert_int_equal(stats()->calls, 0);
}

/* The server has already given the client credit for the first half of the request. */
static void a_request_in_progress_stays_when_a_diversion_comes(void **state) {
  (void)state;
  uint8_t req[RN_WIRE_REQUEST_HEAD_BYTES(4) + 100];
  struct rn_quic_stream *s;
  rn_wire_request_head(req, 1, "echo", 4, 100);
  rn_rpc_server_divert(world->dir.server, NULL);
  assert_int_equal(rn_quic_stream_open(world->conn, &s), RN_OK);
  assert_int_equal(rn_quic_stream_write(s, req, 60, false), RN_OK);
  run_ms(10);
  rn_rpc_server_divert(world->dir.server, rn_forward_diversion(world->dir.forward));
  assert_int_equal(rn_quic_stream_write(s, req + 60, sizeof(req) - 60, true), RN_OK);
  run_ms(10);
  assert_int_equal(stats()->calls, 0);
  assert_int_equal(rn_rpc_server_stats(world->dir.server)->errors_unknown, 1);
  echoes("later calls are forwarded", 24);
}

/* ---- no worker ---- */

static void without_workers_the_answer_is_an_error_at_once(void **state) {
  (void)state;
  set_there(false, false, false);
  fails_with("echo", "Stream error: Stream error: No workers available", 10);
  struct outcome o = { 0 };
  struct rn_rpc_client_call *c = stream(&o, "echo_stream");
  rn_rpc_client_send(c, "a", 1);
  run_ms(10);
  assert_int_equal(o.done, 1);
  assert_int_equal(o.items, 1);
  assert_memory_equal(o.data, "Error processing request", 24);
  forget(&o);
  assert_int_equal(stats()->errors_no_worker, 2);
}

static void connect_failure_goes_to_another_worker(void **state) {
  (void)state;
  world->dir.workers[0].addr = world_addr(99, 8080); /* no host has this address */
  set_there(true, true, false);
  struct outcome o = { 0 };
  call(&o, "echo", "hi", 2);
  run_ms(1200); /* the dial's timeout */
  assert_int_equal(o.done, 1);
  assert_int_equal(o.err, RN_OK);
  forget(&o);
  assert_int_equal(world->dir.workers[0].ended[RN_FORWARD_UNREACHED], 1);
  assert_int_equal(world->dir.workers[1].ended[RN_FORWARD_ANSWERED], 1);
  world->dir.next = 0;
  echoes("again", 5); /* at once: dials to worker 0 are backing off */
  assert_int_equal(world->dir.workers[0].ended[RN_FORWARD_UNREACHED], 2);
  assert_int_equal(world->dir.asked, 0); /* nothing was sent, so no retry budget is used */
}

static void workers_that_cannot_be_reached_get_the_grace(void **state) {
  (void)state;
  for (unsigned int i = 0; i < world->worker_count; i++)
    world->dir.workers[i].addr = world_addr(90 + i, 8080);
  world->dir.routes[0].cfg.timeout_ns = 0;
  set_there(true, true, true);
  struct outcome o = { 0 };
  call(&o, "echo", "hi", 2);
  run_ms(3500);
  assert_int_equal(o.done, 0);
  run_ms(4000);
  assert_string_equal(
      o.text,
      "Stream error: Stream error: No workers available (none came back within director.grace)");
  forget(&o);
  assert_int_equal(stats()->unreached, 3);
}

/* ---- workers that fail ---- */

/* An idempotent call is at the first worker. break_it makes that worker fail, and the second one
 * answers. */
static void another_worker_answers(void (*break_it)(void), uint32_t budget_spent) {
  uint8_t ms[8];
  rn_wire_put_u64(ms, 200);
  world->dir.routes[0].cfg.idempotent = true;
  set_there(true, true, false);
  echoes("warm", 4);
  world->dir.next = 0;
  struct outcome o = { 0 };
  call(&o, "sleep", ms, 8);
  run_ms(50);
  break_it();
  run_ms(400);
  assert_int_equal(o.done, 1);
  assert_int_equal(o.err, RN_OK);
  forget(&o);
  assert_int_equal(stats()->retries, 1);
  assert_int_equal(world->dir.asked, budget_spent);
  assert_int_equal(world->dir.workers[0].ended[RN_FORWARD_BROKEN], 1);
}

static void close_connections(void) {
  rn_quic_close_all(world->workers[0].base.q, net_now(world->net), 0);
}

/* Ends the stream without an answer, as published workers do when a handler panics. */
static void answer_nothing(void) {
  struct rn_forward *f = world->dir.forward;
  struct fwd_call *k = RN_LIST_ENTRY(f->calls.next, struct fwd_call, node);
  fwd_worker_streams.data(f, k->tries[0].s, NULL, 0, true);
}

static void idempotent_call_survives_the_loss_of_its_worker(void **state) {
  (void)state;
  another_worker_answers(close_connections, 0);
}

static void a_worker_that_answers_nothing_has_failed(void **state) {
  (void)state;
  another_worker_answers(answer_nothing, 1);
}

static void other_call_fails_with_its_worker(void **state) {
  (void)state;
  uint8_t ms[8];
  rn_wire_put_u64(ms, 200);
  set_there(true, true, false);
  struct outcome o = { 0 }, s = { 0 };
  call(&o, "sleep", ms, 8);
  run_ms(20);
  world->dir.next = 0;
  stream(&s, "echo_stream");
  run_ms(50);
  rn_quic_close_all(world->workers[0].base.q, net_now(world->net), 0);
  run_ms(50);
  assert_int_equal(o.done + s.done, 2);
  assert_string_equal(o.text, "Stream error: Connection error: Stream closed unexpectedly");
  assert_int_equal(s.items, 1); /* an error item */
  forget(&o), forget(&s);
  assert_int_equal(stats()->errors_broken, 2);
}

static void begun_answer_is_not_begun_again(void **state) {
  (void)state;
  world->dir.routes[0].cfg.idempotent = true;
  set_there(true, true, false);
  struct outcome o = { 0 };
  stream(&o, "tick_stream");
  run_ms(100);
  assert_true(o.items > 0 && o.items < 20);
  rn_quic_close_all(world->workers[0].base.q, net_now(world->net), 0);
  run_ms(100);
  assert_int_equal(o.done, 1);
  assert_string_equal(o.text, "Connection error: The stream was reset by the peer");
  assert_int_equal(stats()->retries, 0);
  forget(&o);
}

static void retry_budget_is_asked(void **state) {
  (void)state;
  uint8_t ms[8];
  rn_wire_put_u64(ms, 200);
  world->dir.routes[0].cfg.idempotent = true;
  world->dir.budget = 0;
  set_there(true, true, false);
  struct outcome o = { 0 };
  call(&o, "sleep", ms, 8);
  run_ms(50);
  answer_nothing();
  run_ms(50);
  assert_int_equal(o.done, 1);
  assert_int_equal(stats()->retry_refused, 1);
  forget(&o);
}

static void long_request_is_made_once(void **state) {
  (void)state;
  static uint8_t big[40000]; /* more than is kept for another try */
  rn_wire_put_u64(big, 200);
  world->dir.routes[0].cfg.idempotent = true;
  set_there(true, true, false);
  struct outcome o = { 0 };
  call(&o, "sleep", big, sizeof(big));
  run_ms(80);
  assert_int_equal(stats()->replay_lost, 1);
  rn_quic_close_all(world->workers[0].base.q, net_now(world->net), 0);
  run_ms(50);
  assert_int_equal(o.done, 1);
  assert_int_equal(stats()->retries, 0);
  forget(&o);
}

static void reset_of_the_worker_is_passed_on(void **state) {
  (void)state;
  if (!RN_REFUSALS_BUILT)
    skip();
  rn_rpc_server_fail_calls(world->workers[0].server, 1); /* STOP_SENDING and RESET_STREAM */
  struct outcome o = { 0 };
  call(&o, "echo", "hi", 2);
  run_ms(100);
  assert_int_equal(o.done, 1);
  assert_string_equal(o.text, "Connection error: The stream was reset by the peer");
  forget(&o);
  world->dir.routes[0].cfg.idempotent = true;
  set_there(true, true, false);
  world->dir.next = 0;
  echoes("other", 5);
  rn_rpc_server_fail_calls(world->workers[0].server, 0);
}

/* ---- limits ---- */

static void calls_of_a_route_are_limited(void **state) {
  (void)state;
  uint8_t ms[8];
  rn_wire_put_u64(ms, 100);
  static _Alignas(64) uint8_t share[1024];
  const struct rn_share_config most = { .total = 2, .holders = 16, .whole = true };
  rn_share_init(share, &most, &world->dir.routes[0].r.in_flight);
  struct outcome a = { 0 }, b = { 0 };
  call(&a, "sleep", ms, 8);
  call(&b, "sleep", ms, 8);
  fails_with("echo",
             "Stream error: Internal error: server overloaded: the route has too many calls "
             "(director.routes[].max_in_flight)",
             10);
  run_ms(200);
  assert_int_equal(a.err + b.err, RN_OK);
  assert_int_equal(a.done + b.done, 2);
  forget(&a), forget(&b);
  assert_int_equal(stats()->errors_route, 1);
  echoes("room", 4);
}

/* The first `len` bytes of a call of echo with 100 bytes. */
static struct rn_quic_stream *part_of_a_request(size_t len, bool fin) {
  uint8_t req[RN_WIRE_REQUEST_HEAD_BYTES(4) + 100] = { 0 };
  struct rn_quic_stream *s;
  rn_wire_request_head(req, 1, "echo", 4, 100);
  assert_int_equal(rn_quic_stream_open(world->conn, &s), RN_OK);
  assert_int_equal(rn_quic_stream_write(s, req, len, fin), RN_OK);
  return s;
}

static void half_requests_hold_no_place_of_a_route(void **state) {
  (void)state;
  static _Alignas(64) uint8_t share[1024];
  const struct rn_share_config most = { .total = 2, .holders = 16, .whole = true };
  rn_share_init(share, &most, &world->dir.routes[0].r.in_flight);
  for (size_t i = 0; i < 8; i++)
    part_of_a_request(22 + 5 * i, false); /* cut in the params' length field, or after it */
  run_ms(50);
  assert_int_equal(stats()->in_flight, 8);
  assert_int_equal(world->dir.routes[0].r.in_flight->used, 0);
  echoes("room", 4);
  rn_quic_close_all(world->client.base.q, net_now(world->net), 0);
  run_ms(50);
  assert_int_equal(stats()->in_flight, 0);
}

/* The route has a timeout for each try, and hedges. Neither fires while the request is still
 * incomplete. */
static void a_worker_is_not_late_while_the_request_comes(void **state) {
  (void)state;
  world->dir.routes[0].cfg.idempotent = true;
  world->dir.routes[0].cfg.try_timeout_ns = 100 * MS;
  world->dir.routes[0].r.hedge_ns = 50 * MS;
  set_there(true, true, false);
  echoes("warm", 4);
  part_of_a_request(50, false);
  run_ms(500);
  assert_int_equal(stats()->retries + stats()->hedges + stats()->late, 0);
  assert_int_equal(stats()->in_flight, 1);
  rn_quic_close_all(world->client.base.q, net_now(world->net), 0);
  run_ms(50);
}

/* A worker resets a request that ends in the middle. That is not a failure of the worker:
 * all workers would do the same. */
static void a_request_cut_short_is_the_clients_failure(void **state) {
  (void)state;
  world->dir.routes[0].cfg.idempotent = true;
  set_there(true, true, true);
  part_of_a_request(50, true);
  struct rn_quic_stream *s = part_of_a_request(50, false);
  run_ms(50);
  assert_int_equal(rn_quic_stream_write(s, NULL, 0, true), RN_OK);
  run_ms(50);
  assert_int_equal(stats()->cut, 2);
  assert_int_equal(stats()->retries, 0);
  assert_int_equal(world->dir.workers[0].ended[RN_FORWARD_BROKEN], 0);
}

/* A worker with a streaming method "chat" would read these bytes as a call of "chat". No route
 * allows that call. */
static void an_id_that_names_a_streaming_method_is_not_passed_on(void **state) {
  (void)state;
  uint8_t req[RN_WIRE_REQUEST_HEAD_BYTES(4)];
  struct rn_quic_stream *s;
  world->dir.routes[0].prefix = "echo";
  rn_wire_request_head(req, 1, "echo", 4, 0);
  memcpy(req, "\4\0\0\0chat", 8);
  assert_int_equal(rn_quic_stream_open(world->conn, &s), RN_OK);
  assert_int_equal(rn_quic_stream_write(s, req, sizeof(req), true), RN_OK);
  run_ms(50);
  assert_int_equal(stats()->calls, 0);
  assert_int_equal(rn_rpc_server_stats(world->dir.server)->errors_unknown, 1);
}

/* A worker that we dial has no reason to open a stream. Such a stream must not end the director's
 * process. */
static void workers_may_open_no_streams(void **state) {
  (void)state;
  struct rn_quic_stream *s;
  echoes("x", 1);
  assert_int_equal(rn_quic_stream_open(world->workers[0].base.conn, &s), RN_ERR_AGAIN);
}

static void calls_that_wait_for_a_dial_are_counted(void **state) {
  (void)state;
  struct rn_pool_config c = world->dir.pool_params.config;
  c.waiters = 1;
  assert_int_equal(rn_pool_configure(world->dir.pool, &c), RN_OK);
  struct outcome a = { 0 };
  call(&a, "echo", "x", 1);
  fails_with("echo", "Stream error: Internal error: server overloaded", 6);
  run_ms(100);
  assert_int_equal(a.err, RN_OK);
  assert_int_equal(a.done, 1);
  forget(&a);
  assert_int_equal(stats()->errors_overload, 1);
  assert_int_equal(world->dir.workers[0].ended[RN_FORWARD_DROPPED], 1);
}

static void refusals_are_answered(void **state) {
  (void)state;
  if (!RN_REFUSALS_BUILT)
    skip();
  static const uint8_t big[20000];
  rn_forward_fail_calls(world->dir.forward, 1);
  fails_with("echo", "Stream error: Internal error: server overloaded", 10);
  assert_int_equal(rn_forward_fail_calls(world->dir.forward, 0), 1);
  rn_forward_fail_buffers(world->dir.forward, 1);
  struct outcome o = { 0 };
  call(&o, "echo", big, sizeof(big)); /* has to wait for the dial */
  run_ms(100);
  assert_int_equal(o.done, 1);
  assert_string_equal(o.text, "Stream error: Internal error: server overloaded: the buffers for "
                              "forwarded bytes are full (limits.request_buffer)");
  forget(&o);
  assert_true(rn_forward_fail_buffers(world->dir.forward, 0) > 0);
  assert_int_equal(stats()->errors_overload, 2);
  run_ms(100);
  echoes(big, sizeof(big));
}

/* ---- clients that give up ---- */

static void cancel_reaches_the_worker(void **state) {
  (void)state;
  uint8_t ms[8];
  rn_wire_put_u64(ms, 3000);
  struct outcome o = { 0 }, s = { 0 };
  struct rn_rpc_client_call *c = call(&o, "sleep", ms, 8);
  struct rn_rpc_client_call *t = stream(&s, "tick_stream");
  run_ms(50);
  assert_int_equal(worker_stats(0)->calls, 2);
  rn_rpc_client_cancel(c);
  rn_rpc_client_cancel(t);
  run_ms(50);
  assert_int_equal(worker_stats(0)->calls, 0);
  assert_int_equal(worker_stats(0)->cancelled, 2);
  assert_int_equal(stats()->cancelled, 2);
  forget(&o), forget(&s);
}

static void client_that_is_gone_leaves_nothing(void **state) {
  (void)state;
  uint8_t ms[8];
  rn_wire_put_u64(ms, 3000);
  struct outcome o = { 0 }, waiting = { 0 };
  call(&o, "sleep", ms, 8);
  run_ms(50);
  set_there(false, true, false);
  call(&waiting, "echo", "x", 1);
  run_ms(3); /* the dial is under way */
  rn_quic_close_all(world->client.base.q, net_now(world->net), 0);
  run_ms(50);
  assert_int_equal(stats()->in_flight, 0);
  assert_int_equal(worker_stats(0)->calls, 0);
  assert_int_equal(o.done + waiting.done, 2);
  forget(&o), forget(&waiting);
}

/* ---- raw streams: what a client of ours would not do ---- */

static struct rn_quic_stream *raw(void) {
  struct rn_quic_stream *s;
  assert_int_equal(rn_quic_stream_open(world->conn, &s), RN_OK);
  return s;
}

/* The request in two pieces, split at each byte. */
static void requests_may_be_split_anywhere(void **state) {
  (void)state;
  uint8_t unary[RN_WIRE_REQUEST_HEAD_BYTES(4) + 4], frames[4 + 11 + 4 + 5 + 4];
  rn_wire_request_head(unary, 1, "echo", 4, 4);
  memcpy(unary + RN_WIRE_REQUEST_HEAD_BYTES(4), "abcd", 4);
  rn_wire_put_u32(frames, 11);
  memcpy(frames + 4, "echo_stream", 11);
  rn_wire_put_u32(frames + 15, 5);
  memcpy(frames + 19, "hello", 5);
  rn_wire_put_u32(frames + 24, 0);
  for (size_t at = 1; at < sizeof(unary) + sizeof(frames) - 1; at++) {
    bool first = at < sizeof(unary);
    const uint8_t *bytes = first ? unary : frames;
    size_t len = first ? sizeof(unary) : sizeof(frames), cut = first ? at : at - sizeof(unary) + 1;
    if (cut >= len)
      continue;
    uint64_t before = stats()->answered;
    struct rn_quic_stream *s = raw();
    rn_quic_stream_write(s, NULL, 0, false);
    rn_quic_stream_write(s, bytes, cut, false);
    run_ms(20);
    rn_quic_stream_write(s, bytes + cut, len - cut, false);
    run_ms(20);
    assert_int_equal(stats()->answered, before + 1);
    rn_quic_stream_write(s, NULL, 0, true);
    rn_quic_stream_stop(s, 0);
  }
  assert_int_equal(worker_stats(0)->bad_requests, 0);
}

/* FIN ends a streaming request even without the end marker. FIN may come with the last bytes, or
 * alone after them. */
static void fin_of_the_client_reaches_the_worker(void **state) {
  (void)state;
  uint8_t frames[4 + 11 + 4 + 5];
  rn_wire_put_u32(frames, 11);
  memcpy(frames + 4, "echo_stream", 11);
  rn_wire_put_u32(frames + 15, 5);
  memcpy(frames + 19, "hello", 5);
  for (size_t cut = 0; cut < sizeof(frames); cut += 5) {
    struct rn_quic_stream *s = raw();
    if (cut > 0)
      rn_quic_stream_write(s, frames, cut, false);
    run_ms(20);
    rn_quic_stream_write(s, frames + cut, sizeof(frames) - cut, cut % 2 == 0);
    run_ms(20);
    if (cut % 2 == 1)
      rn_quic_stream_write(s, NULL, 0, true);
    run_ms(20);
    assert_int_equal(stats()->answered, cut / 5 + 1);
  }
}

static void unfinished_request_is_given_up(void **state) {
  (void)state;
  uint8_t head[RN_WIRE_REQUEST_HEAD_BYTES(4)];
  rn_wire_request_head(head, 1, "echo", 4, 4);
  world->dir.routes[0].cfg.timeout_ns = 200 * MS;
  struct rn_quic_stream *s = raw();
  rn_quic_stream_write(s, head, sizeof(head), false);
  run_ms(150);
  assert_int_equal(stats()->in_flight, 1);
  rn_quic_stream_write(s, "a", 1, false); /* does not extend the timeout */
  run_ms(100);
  assert_int_equal(stats()->unread, 1);
}

static void bytes_behind_a_request_do_not_put_its_timeout_off(void **state) {
  (void)state;
  uint8_t req[RN_WIRE_REQUEST_HEAD_BYTES(5) + 8];
  rn_wire_request_head(req, 1, "sleep", 5, 8);
  rn_wire_put_u64(req + RN_WIRE_REQUEST_HEAD_BYTES(5), 3000);
  world->dir.routes[0].cfg.timeout_ns = 200 * MS;
  struct rn_quic_stream *s = raw();
  rn_quic_stream_write(s, req, sizeof(req), false);
  for (int i = 0; i < 3; i++) {
    run_ms(50);
    assert_int_equal(rn_quic_stream_write(s, "a", 1, false), RN_OK);
  }
  run_ms(80);
  assert_int_equal(stats()->errors_timeout, 1);
  rn_quic_close_all(world->client.base.q, net_now(world->net), 0);
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void) {
  const struct CMUnitTest tests[] = {
    CASE(unary_calls_come_back_unchanged),
    CASE(errors_of_workers_come_back_unchanged),
    CASE(streams_run_both_ways_at_once),
    CASE(items_that_failed_and_what_follows_get_through),
    CASE(a_stream_to_an_unknown_method_ends),
    CASE(methods_without_a_route_stay),
    CASE(a_request_in_progress_stays_when_a_diversion_comes),
    CASE(without_workers_the_answer_is_an_error_at_once),
    CASE(connect_failure_goes_to_another_worker),
    CASE(workers_that_cannot_be_reached_get_the_grace),
    CASE(idempotent_call_survives_the_loss_of_its_worker),
    CASE(other_call_fails_with_its_worker),
    CASE(begun_answer_is_not_begun_again),
    CASE(retry_budget_is_asked),
    CASE(long_request_is_made_once),
    CASE(a_worker_that_answers_nothing_has_failed),
    CASE(a_worker_is_not_late_while_the_request_comes),
    CASE(reset_of_the_worker_is_passed_on),
    CASE(calls_of_a_route_are_limited),
    CASE(half_requests_hold_no_place_of_a_route),
    CASE(a_request_cut_short_is_the_clients_failure),
    CASE(an_id_that_names_a_streaming_method_is_not_passed_on),
    CASE(workers_may_open_no_streams),
    CASE(calls_that_wait_for_a_dial_are_counted),
    CASE(refusals_are_answered),
    CASE(cancel_reaches_the_worker),
    CASE(client_that_is_gone_leaves_nothing),
    CASE(requests_may_be_split_anywhere),
    CASE(fin_of_the_client_reaches_the_worker),
    CASE(unfinished_request_is_given_up),
    CASE(bytes_behind_a_request_do_not_put_its_timeout_off),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
