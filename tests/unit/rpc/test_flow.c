/* Back-pressure: calls wait for places and memory, and slow callers lose them. Each case runs with
 * a worker alone, and through a director. */
#include "forward_world.h"
#include "rpc/client_priv.h"
#include "rpc/server_priv.h"

#define POOL  (16u << 20)
#define LARGE 600000u
#define CALLS 40
#define RATE  16384u

#define NO_ROOM_TEXT "Internal error: server overloaded: limits.request_buffer is full"

static uint8_t bytes[LARGE];
static struct outcome outcomes[2 * CALLS];
static struct rn_call *served[2 * CALLS]; /* of "upload" and "queued", in their order */
static unsigned int opened;
static struct rn_call *running; /* the only one of them that takes items */
static size_t taken_bytes;

/* ---- the worker's methods ---- */

static void answer_if_room(struct rn_call *c) {
  if (rn_call_reserve(c, LARGE) != RN_ERR_AGAIN)
    rn_call_reply(c, bytes, LARGE);
}

/* It keeps its request until there is room for the answer. */
static void on_convert(struct rn_call *c, const uint8_t *params, size_t len) {
  assert_memory_equal(params, bytes, len);
  assert_int_equal(rn_call_hold(c, &params), RN_OK);
  answer_if_room(c);
}

static void on_parked(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)len;
  assert_int_equal(rn_call_hold(c, &params), RN_OK);
  rn_call_wait(c);
}

static void on_open(struct rn_call *c) { served[opened++] = c; }
static void on_queued(struct rn_call *c) {
  rn_call_wait(c);
  on_open(c);
}
static bool takes(struct rn_call *c) { return c == running; }
static int on_piece(struct rn_call *c, const uint8_t *data, size_t len) {
  if (!takes(c))
    return RN_ERR_AGAIN;
  assert_memory_equal(data, bytes, len);
  taken_bytes += len;
  return RN_OK;
}

static const struct rn_handler methods[] = {
  { .name = "convert", .request = on_convert, .room = answer_if_room },
  { .name = "parked", .request = on_parked },
  { .name = "upload",
    .kind = RN_HANDLER_STREAMING,
    .open = on_open,
    .item = on_piece,
    .takes = takes,
    .end = rn_call_end },
  { .name = "queued",
    .kind = RN_HANDLER_STREAMING,
    .open = on_queued,
    .item = on_piece,
    .end = rn_call_end },
};

/* ---- the client ---- */

static int forwarded(void **state) {
  (void)state;
  for (size_t i = 0; i < LARGE; i++)
    bytes[i] = (uint8_t)(i % 251);
  opened = 0;
  taken_bytes = 0;
  running = NULL;
  world_prepare_with(1);
  director_world_speak(world, 3);
  world->dir.routes[0].cfg.timeout_ns = 0;
  world->client.base.params.limits.bulk_segs = 4096;
  world->client.base.params.config.stream_window = 64u << 10;
  world->workers[0].server_limits.body_bytes = POOL;
  world->workers[0].server_limits.methods = 32;
  world->workers[0].server_config.min_bytes_per_s = RATE;
  world_start();
  rn_rpc_server_on(world->workers[0].server, world->workers[0].base.q);
  for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++)
    assert_int_equal(rn_rpc_server_add(world->workers[0].server, &methods[i]), RN_OK);
  return 0;
}

static int dial_worker(void) {
  const struct rn_path path = { .local = world_addr(1, 4000), .remote = world_addr(11, 8080) };
  const struct rn_quic_dial dial = { .path = &path,
                                     .server_name = "localhost",
                                     .offer_blocks = true };
  const int err =
      rn_quic_connect_with(world->client.base.q, net_now(world->net), &dial, &world->conn);
  run_ms(50);
  return err;
}

static int direct(void **state) {
  forwarded(state);
  return dial_worker();
}

static int leave(void **state) {
  assert_int_equal(worker_stats(0)->ended_bodies, 0);
  rn_quic_close_all(world->client.base.q, net_now(world->net), 0);
  run_ms(100);
  for (int i = 0; i < 2 * CALLS; i++)
    forget(&outcomes[i]);
  return teardown(state);
}

static void convert(struct outcome *o, size_t len) {
  const struct rn_quic_loan params = { .data = bytes, .len = len };
  assert_int_equal(rn_rpc_client_call_lent(world->client.client, world->conn, "convert", &params, 0,
                                           on_done, o, NULL),
                   RN_OK);
}

static void succeeds(const struct outcome *o, size_t len, unsigned int within_ms) {
  for (unsigned int ms = 0; ms < within_ms && o->done == 0; ms += 10)
    run_ms(10);
  assert_int_equal(o->done, 1);
  assert_string_equal(o->text, "");
  assert_int_equal(o->len, len);
  assert_memory_equal(o->data, bytes, len);
}

static void send_piece(void *user, struct rn_rpc_client_call *c) {
  struct outcome *o = user;
  if (o->items == 0 && rn_rpc_client_send(c, bytes, LARGE) == RN_OK)
    o->items++;
  if (o->items > 0)
    (void)rn_rpc_client_send_end(c);
}

static void on_upload_done(void *user, struct rn_rpc_client_call *c,
                           const struct rn_rpc_result *r) {
  struct outcome *o = user;
  const struct rn_status *st = r->status;
  on_done(o, c, r);
  if (st != NULL && st->code != RPCNET_CODE_OK)
    (void)snprintf(o->text, sizeof(o->text), "%u%s: %.*s", st->code,
                   (st->has & RN_HAS(NOT_RUN)) != 0 ? ", not run" : "", st->text_bytes, st->text);
}

static struct rn_rpc_client_call *open_upload(struct outcome *o, const char *method,
                                              uint64_t idle_ms) {
  static const struct rn_rpc_stream_events ev = { .item = on_item,
                                                  .writable = send_piece,
                                                  .done = on_upload_done };
  struct rn_rpc_client_call *c = NULL;
  assert_int_equal(
      rn_rpc_client_stream(world->client.client, world->conn, method, idle_ms * MS, &ev, o, &c),
      RN_OK);
  return c;
}

static void run_upload(unsigned int i) {
  running = served[i];
  rn_call_proceed(running);
  rn_call_resume(running);
  succeeds(&outcomes[i], 0, 900);
}

/* A request that sends only a part of its params, and reads nothing. */
static struct rn_quic_stream *half_call(size_t announced, size_t sent) {
  uint8_t head[1 + RN_WIRE_REQUEST_HEAD_BYTES(7)] = { RN_BLOCK_EMPTY };
  struct rn_quic_stream *s = NULL;
  rn_wire_request_head(head + 1, 1, "convert", 7, announced);
  const struct rn_quic_part parts[] = { { head, sizeof(head) }, { bytes, sent } };
  assert_int_equal(rn_quic_stream_open(world->conn, &s), RN_OK);
  rn_quic_stream_own(s, &rn_quic_stream_unwanted, NULL);
  assert_int_equal(rn_quic_stream_writev(s, parts, 2, false), RN_OK);
  return s;
}

/* ---- waiting ---- */

static void requests_and_answers_wait_for_memory(void **state) {
  (void)state;
  for (int i = 0; i < CALLS; i++)
    convert(&outcomes[i], LARGE);
  for (int i = 0; i < CALLS; i++)
    succeeds(&outcomes[i], LARGE, 900);
  assert_true(worker_stats(0)->body_waits >= CALLS / 2);
  assert_int_equal(worker_stats(0)->body_waiting, 0);
}

static void a_call_without_a_place_gets_no_credit_and_is_not_timed(void **state) {
  (void)state;
  struct rn_rpc_server_config cfg = world->workers[0].server_config;
  cfg.stream_item_timeout_ns = 500 * MS;
  assert_int_equal(rn_rpc_server_configure(world->workers[0].server, &cfg), RN_OK);
  send_piece(&outcomes[0], open_upload(&outcomes[0], "queued", 900));
  run_ms(1000);
  rn_call_nudge(served[0]);
  run_ms(1000);
  assert_int_equal(served[0]->received, RN_QUIC_FIRST_WINDOW);
  assert_in_range(rn_quic_stats(world->dir.base.q)->stream_rx_bytes, 0, RN_QUIC_FIRST_WINDOW);
  assert_int_equal(worker_stats(0)->body_bytes, 64u << 10);
  run_upload(0);
  assert_int_equal(taken_bytes, LARGE);
}

/* Together they exceed the connection's window, the worker's memory and the client's buffers. */
static void uploads_whose_handlers_wait_leave_room_for_the_last(void **state) {
  (void)state;
  for (int i = 0; i < CALLS; i++) {
    send_piece(&outcomes[i], open_upload(&outcomes[i], "upload", 0));
    run_ms(30);
  }
  for (unsigned int i = CALLS; i-- > 0;)
    run_upload(i);
  assert_int_equal(taken_bytes, CALLS * LARGE);
}

static void the_newest_call_beyond_the_share_is_refused(void **state) {
  (void)state;
  for (int i = 0; i < CALLS + 5; i++) {
    send_piece(&outcomes[i], open_upload(&outcomes[i], "queued", 0));
    run_ms(50);
  }
  assert_string_equal(outcomes[CALLS + 4].text, "8, not run: " NO_ROOM_TEXT);
  assert_int_equal(outcomes[CALLS - 5].done, 0);
  run_upload(0);
}

static void whole_requests_that_wait_leave_room_for_others(void **state) {
  (void)state;
  for (int i = 0; i < 140; i++, run_ms(20))
    call(&outcomes[0], "parked", bytes, 40000);
  assert_string_equal(outcomes[0].text, "Stream error: " NO_ROOM_TEXT);
  echoes(bytes, 40000);
}

static void a_client_lets_answers_wait_for_its_memory(void **state) {
  (void)state;
  world->client.client->body_bytes = 2u << 20;
  world->client.client->unary_bytes = 1u << 20; /* it holds one answer */
  for (int i = 0; i < 4; i++)
    convert(&outcomes[i], 1);
  while (rn_rpc_client_calls(world->client.client) == 4)
    run_ms(1);
  assert_in_range(rn_quic_stats(world->client.base.q)->stream_rx_bytes, LARGE, LARGE + 4 * 65536);
  for (int i = 0; i < 4; i++)
    succeeds(&outcomes[i], LARGE, 900);
}

static size_t given_back;

static void take_pages(void *pages, size_t n) {
  memset(pages, 0, n);
  given_back += n;
}

static void a_client_gives_back_its_memory_after_a_peak(void **state) {
  struct rn_rpc_client *client = world->client.client;
  (void)state;
  client->give_back = take_pages;
  given_back = 0;
  echoes(bytes, 40000);
  run_ms(3100);
  assert_int_equal(given_back, 0); /* that was no peak */
  for (int i = 0; i < 3; i++) {
    convert(&outcomes[i], 1);
    succeeds(&outcomes[i], LARGE, 900);
    run_ms(2000);
  }
  assert_int_equal(given_back, 0);
  run_ms(1100);
  assert_true(given_back >= LARGE);
  uint8_t *held = memcpy(rn_buddy_alloc(client->bodies, LARGE, NULL), bytes, LARGE);
  rn_buddy_give_back_all(client->bodies, take_pages);
  assert_memory_equal(held, bytes, LARGE);
  rn_buddy_free(client->bodies, held);
  assert_int_equal(rn_buddy_check(client->bodies), RN_OK);
}

static void a_window_grows_only_for_a_fast_stream(void **state) {
  (void)state;
  struct rn_rpc_client_call *c = stream(&outcomes[0], "upload");
  run_ms(100);
  running = served[0];
  for (int i = 0; i < 100; i++, run_ms(100))
    assert_int_equal(rn_rpc_client_send(c, bytes, 5000), RN_OK);
  assert_int_equal(worker_stats(0)->body_bytes, 0);
  for (int ms = 0; ms < 150; ms++, run_ms(1))
    (void)rn_rpc_client_send(c, bytes, 45000);
  assert_true(taken_bytes > 4000000); /* the first window allows 2.4 MB in that time */
}

/* ---- slow callers ---- */

static void false_lengths_block_nobody(void **state) {
  (void)state;
  for (int i = 0; i < 100; i++)
    half_call(1000000, 1000);
  run_ms(100);
  convert(&outcomes[0], LARGE);
  succeeds(&outcomes[0], LARGE, 500);
}

/* Sends a byte on each stream every 50 ms, until one is ended: they are slow, but never pause. */
static void trickle(struct rn_quic_stream *const *streams, int count, int ms) {
  for (; ms > 0; ms -= 50, run_ms(50)) {
    for (int i = 0; i < count && worker_stats(0)->slow_callers == 0; i++)
      assert_int_equal(rn_quic_stream_write(streams[i], bytes, 1, false), RN_OK);
  }
}

static void stalls_end_once_others_wait(size_t announced, size_t sent) {
  struct rn_quic_stream *streams[4];
  const int unfinished = sent < announced ? 4 : 0;
  for (int i = 0; i < 4; i++)
    streams[i] = half_call(announced, sent);
  trickle(streams, unfinished, 15000);
  assert_int_equal(worker_stats(0)->slow_callers, 0);
  convert(&outcomes[0], LARGE);
  trickle(streams, unfinished, 4000);
  assert_int_equal(outcomes[0].done, 0);
  trickle(streams, unfinished, 4000);
  succeeds(&outcomes[0], LARGE, 4000);
  assert_in_range(worker_stats(0)->slow_callers, 1, 4);
}

static void a_slow_sender_loses_its_memory(void **state) {
  (void)state;
  stalls_end_once_others_wait(1000000, LARGE);
}

static void a_slow_reader_loses_its_memory(void **state) {
  (void)state;
  stalls_end_once_others_wait(10, 10);
}

static void a_batch_on_a_narrow_link_is_not_slow(void **state) {
  (void)state;
  world->client.host->link.rate_bytes_s = 160000;
  world->client.host->link.queue_ns = 100 * MS;
  for (int i = 0; i < 8; i++)
    convert(&outcomes[i], LARGE);
  for (int i = 0; i < 8; i++)
    succeeds(&outcomes[i], LARGE, 60000);
}

static void answers_that_wait_in_their_client_are_not_slow(void **state) {
  (void)state;
  world->client.client->body_bytes = 2u << 20;
  world->client.client->unary_bytes = 1u << 20;
  world->client.client->booked += 1u << 20; /* as by a long answer of another server */
  for (int i = 0; i < 6; i++)
    convert(&outcomes[i], 1);
  run_ms(14000);
  world->client.client->booked -= 1u << 20;
  for (int i = 0; i < 6; i++)
    succeeds(&outcomes[i], LARGE, 60000);
}

/* Sends an item of len bytes each second. True: the call is found to be slow. */
static bool gets_slow(struct rn_rpc_client_call *c, size_t len, bool answers) {
  for (int second = 0; second < 12; second++) {
    assert_true(len == 0 || rn_rpc_client_send(c, bytes, len) == RN_OK);
    assert_true(!answers || rn_call_item(served[0], "x", 1) == RN_OK);
    run_ms(1000);
    rn_call_judge(served[0], true);
    if (worker_stats(0)->slow_callers > 0)
      return true;
  }
  return false;
}

static void only_a_trickling_upload_is_slow(void **state) {
  (void)state;
  struct rn_rpc_client_call *c = open_upload(&outcomes[0], "upload", 0);
  run_ms(100);
  assert_false(gets_slow(c, 100, false)); /* its handler waits */
  running = served[0];
  rn_call_resume(running);
  assert_false(gets_slow(c, 0, false));
  assert_false(gets_slow(c, 100, true));
  assert_false(gets_slow(c, RATE, false));
  assert_true(gets_slow(c, RATE / 4, false));
  run_ms(100);
  assert_non_null(strstr(outcomes[0].text, "rpc.min_rate"));
}

#define BOTH(f)                                                                                    \
  { #f, f, direct, leave, NULL }, { #f " (forwarded)", f, forwarded, leave, NULL }

int main(void) {
  const struct CMUnitTest tests[] = {
    BOTH(requests_and_answers_wait_for_memory),
    BOTH(a_call_without_a_place_gets_no_credit_and_is_not_timed),
    BOTH(uploads_whose_handlers_wait_leave_room_for_the_last),
    BOTH(the_newest_call_beyond_the_share_is_refused),
    BOTH(whole_requests_that_wait_leave_room_for_others),
    BOTH(a_client_lets_answers_wait_for_its_memory),
    BOTH(a_client_gives_back_its_memory_after_a_peak),
    BOTH(a_window_grows_only_for_a_fast_stream),
    BOTH(false_lengths_block_nobody),
    BOTH(a_slow_sender_loses_its_memory),
    BOTH(a_slow_reader_loses_its_memory),
    BOTH(a_batch_on_a_narrow_link_is_not_slow),
    BOTH(answers_that_wait_in_their_client_are_not_slow),
    BOTH(only_a_trickling_upload_is_slow),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
