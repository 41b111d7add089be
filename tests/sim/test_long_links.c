/* Streams fill long and fast links, directly and through a director, and slow readers take little
 * memory. A forwarded call takes the round trips of a direct one. Nodes have the default
 * configuration, and the client that of librpcnet. */
#include "rn_cases.h"

#include "long_link.h"
#include "wire/context.h"

/* The percentage of the link's rate that the items of one stream take, after its start. */
static uint64_t filled(const struct path *p, uint64_t start_ns, uint64_t span_ns) {
  struct reader *r = &readers[READERS];
  open_stream(r, p->up, 0);
  run_for(start_ns);
  const uint64_t before = r->bytes + uploaded;
  run_for(span_ns);
  const uint64_t percent =
      (r->bytes + uploaded - before) * 100000 / (span_ns / MS) / p->rate_bytes_s;
  print_message("%u %% of the link\n", (unsigned)percent);
  return percent;
}

static void fills(const struct path *p, uint64_t start_ns, uint64_t span_ns) {
  prepare();
  start(p);
  assert_in_range(filled(p, start_ns, span_ns), 85, 100);
}

/* ---- cases ---- */

#define FAR(name, ...)                                                                             \
  TEST_WITH(name, NULL, end) {                                                                     \
    fills(&(struct path){ .rate_bytes_s = 200 * MBIT, __VA_ARGS__ }, 3000 * MS, 2000 * MS);        \
  }
FAR(a_far_download, .client_ns = 50 * MS, .worker_ns = 50 * MS, .direct = true)
FAR(a_far_upload, .client_ns = 50 * MS, .worker_ns = 50 * MS, .direct = true, .up = true)
FAR(a_download_from_a_far_worker, .client_ns = 100 * US, .worker_ns = 100 * MS)
FAR(an_upload_to_a_far_worker, .client_ns = 100 * US, .worker_ns = 100 * MS, .up = true)
FAR(a_download_from_a_far_director, .client_ns = 100 * MS, .worker_ns = 100 * US)
FAR(an_upload_to_a_far_director, .client_ns = 100 * MS, .worker_ns = 100 * US, .up = true)

#define FAST(name, ...)                                                                            \
  TEST_WITH(name, NULL, end) {                                                                     \
    fills(                                                                                         \
        &(struct path){                                                                            \
            .rate_bytes_s = 25000 * MBIT, .client_ns = MS, .worker_ns = MS, __VA_ARGS__ },         \
        40 * MS, 20 * MS);                                                                         \
  }
FAST(a_forwarded_download_at_25_gbit, .up = false)
FAST(a_forwarded_upload_at_25_gbit, .up = true)

/* A director keeps its connections for longer than routes last. CUBIC has left its slow start by
 * then, and takes some 20 s for the larger window. */
static void fills_after_a_change_of_route(bool up, bool direct, bool of_client) {
  const struct path p = { 200 * MBIT, 100 * US, 100 * US, .direct = direct, .up = up };
  prepare();
  start(&p);
  open_stream(&readers[0], up, 0);
  run_for(50 * MS);
  rn_rpc_client_cancel(readers[0].call);
  run_for(500 * MS);
  (of_client ? world.client.host : world.workers[0].host)->link.delay_ns = 100 * MS;
  world.workers[0].host->link.queue_ns = world.dir.host->link.queue_ns = 100 * MS;
  world.client.host->link.queue_ns = 100 * MS;
  assert_in_range(filled(&p, 22000 * MS, 1000 * MS), 85, 100);
}
TEST_WITH(a_download_from_a_worker_that_was_near, NULL, end) {
  fills_after_a_change_of_route(false, false, false);
}
TEST_WITH(an_upload_to_a_worker_that_was_near, NULL, end) {
  fills_after_a_change_of_route(true, false, false);
}
TEST_WITH(a_download_from_a_director_that_was_near, NULL, end) {
  fills_after_a_change_of_route(false, false, true);
}
TEST_WITH(a_direct_download_from_a_node_that_was_near, NULL, end) {
  fills_after_a_change_of_route(false, true, false);
}

/* The loss hits the director's connection to the worker, before there is a call. */
static void fills_after_a_loss_in_the_handshake(const char *fate) {
  const struct path p = { 200 * MBIT, 100 * US, 100 * MS, .up = true };
  prepare();
  world.dir.pool_params.config.dial_timeout_ns = 2000 * MS;
  start(&p);
  struct net_link *link = &world.dir.host->link;
  link->sent = 0;
  link->fate = fate;
  assert_int_equal(rn_pool_warm(world.dir.pool, &world.dir.workers[0].addr, 1), RN_OK);
  run_for(2000 * MS);
  assert_int_equal(link->lost, 1);
  assert_in_range(filled(&p, 3000 * MS, 500 * MS), 85, 100);
}
TEST_WITH(a_lost_initial_does_not_end_slow_start, NULL, end) {
  fills_after_a_loss_in_the_handshake("x");
}
TEST_WITH(a_lost_finished_does_not_end_slow_start, NULL, end) {
  fills_after_a_loss_in_the_handshake(".x");
}

TEST_WITH(a_far_download_of_items_that_are_larger_than_the_send_buffer, NULL, end) {
  fills(&(struct path){ 200 * MBIT, 50 * MS, 50 * MS, .direct = true, .item_bytes = 12000000 },
        3000 * MS, 3000 * MS);
}

/* The handler takes 50 items a second. */
TEST_WITH(a_handler_that_slows_down_gets_all_that_it_can_take, NULL, end) {
  prepare();
  start(&(struct path){ 200 * MBIT, 100 * MS, 100 * US, .up = true, .item_bytes = 100000 });
  open_stream(&readers[0], true, 0);
  run_for(2000 * MS);
  taker.pause_ns = 20 * MS;
  const uint64_t before = uploaded;
  run_for(6000 * MS);
  assert_in_range((uploaded - before) / item_bytes, 295, 301);
  assert_int_equal(rn_forward_stats(world.dir.forward)->buffer_limit, 0);
}

TEST_WITH(the_streams_of_a_client_share_a_limit_for_their_windows, NULL, end) {
  const struct path p = { 200 * MBIT, 100 * MS, 100 * MS, .direct = true };
  prepare();
  world.client.base.params.config.first_stream_window = 128u << 10;
  world.client.client_limits.body_bytes = 8u << 20;
  start(&p);
  const struct rn_rpc_client *client = world.client.client;
  for (size_t i = 0; i < 3; i++)
    open_stream(&readers[i], false, 0);
  run_for(400 * MS);
  assert_int_equal(rn_rpc_client_window_limit(client), 0);
  run_for(3000 * MS);
  assert_int_not_equal(rn_rpc_client_window_limit(client), 0);
  assert_in_range(client->windows.share->used, 600u << 10, 1u << 20);
  for (size_t i = 0; i < 3; i++) { /* each goes on, and has room for all of its window */
    readers[i].pause_ns = 100 * MS;
    readers[i].bytes = 0;
  }
  run_for(1000 * MS);
  for (size_t i = 0; i < 3; i++)
    assert_in_range(readers[i].bytes / ITEM_BYTES, 8, 11);
}

/* The worker must see that its items are read all along, or a set rpc.min_rate would end the
 * call. */
static void read_slowly(unsigned int seconds) {
  for (unsigned int s = 0; s < seconds; s += 5) {
    const uint64_t before = world.workers[0].host->link.bytes;
    run_for(5000 * MS);
    assert_in_range(world.workers[0].host->link.bytes - before, 5 * 16384, UINT32_MAX);
  }
}

TEST_WITH(a_far_worker_gets_credit_while_the_windows_of_a_director_shrink, NULL, end) {
  prepare();
  start(&(struct path){ 200 * MBIT, 100 * US, 100 * MS, .direct = false });
  open_stream(&readers[0], false, 0);
  run_for(2000 * MS);
  readers[0].pause_ns = 50 * MS;
  run_for(2000 * MS);
  read_slowly(80);
}

TEST_WITH(a_reader_that_slows_down_gives_back_its_window_and_its_memory, NULL, end) {
  const struct path p = { 200 * MBIT, 50 * MS, 50 * MS, .direct = true };
  prepare();
  start(&p);
  const struct rn_rpc_client *client = world.client.client;
  open_stream(&readers[0], false, 0);
  run_for(2000 * MS);
  readers[0].pause_ns = 50 * MS;
  run_for(2000 * MS);
  assert_in_range(rn_buddy_in_use(client->bodies), 8u << 20, 32u << 20);
  assert_int_not_equal(readers[0].call->body_read, 0); /* the window was not moved for each item */
  read_slowly(130);
  assert_int_equal(client->windows.share->used, 0);
  assert_in_range(rn_buddy_in_use(client->bodies), 1, 4u << 20);
}

TEST_WITH(late_packets_do_not_make_cubic_flood_the_link, NULL, end) {
  const struct path p = { 20 * MBIT, 10 * MS, 10 * MS, .direct = true };
  prepare();
  start(&p);
  struct net_link *link = &world.workers[0].host->link;
  link->late = 0.01;
  link->late_ns = 8 * MS;
  assert_in_range(filled(&p, 1000 * MS, 13000 * MS), 50, 100);
  print_message("%u of %u packets dropped\n", (unsigned)link->lost, (unsigned)link->sent);
  assert_in_range(link->lost, 1, link->sent / 50);
}

TEST_WITH(bbr_paces_its_packets_through_a_short_queue, NULL, end) {
  const struct path p = { 50 * MBIT, 10 * MS, 10 * MS, .direct = true };
  prepare();
  world.workers[0].base.params.config.cc = RN_QUIC_CC_BBR;
  start(&p);
  world.workers[0].host->link.queue_ns = 2 * MS; /* 8 packets */
  assert_in_range(filled(&p, 2000 * MS, 3000 * MS), 85, 100);
}

/* Each reader takes an item in 10 s. A small window in the client spares the memory of the test. */
TEST_WITH(a_thousand_slow_readers_leave_room_for_a_fast_one, NULL, end) {
  const struct path p = { 1000 * MBIT, 100 * US, 20 * MS, .direct = false };
  prepare();
  world.client.base.params.config.first_stream_window = 128u << 10;
  start(&p);
  for (size_t i = 0; i < READERS; i++)
    open_stream(&readers[i], false, 10000 * MS);
  run_for(3000 * MS);
  for (size_t i = 0; i < READERS; i++)
    assert_int_equal(readers[i].bytes, ITEM_BYTES);
  const struct rn_quic *q = world.dir.base.q;
  const struct rn_forward_stats *forward = rn_forward_stats(world.dir.forward);
  const uint64_t held = (uint64_t)rn_slab_in_use(q->segs) * RN_QUIC_SEG_BYTES +
                        q->bulk_share->used * RN_QUIC_BULK_SEG_BYTES +
                        forward->buffers * RN_FORWARD_BUFFER_BYTES;
  print_message("the director holds %u bytes for each\n", (unsigned)(held / READERS));
  assert_in_range(held / READERS, 1, RN_QUIC_FIRST_WINDOW);
  assert_int_equal(forward->buffer_limit, 0);
  assert_in_range(filled(&p, 500 * MS, 500 * MS), 85, 100);
}

/* ---- a forwarded call against a direct one ---- */

enum shape { RESPONSE, DOWNLOAD, REQUEST, UPLOAD };

static struct transfer {
  size_t bytes, sent, received;
  uint64_t done_ns;
} transfer;

static size_t next_item(void) { return rn_least(item_bytes, transfer.bytes - transfer.sent); }

static void exchange_request(struct rn_call *c, const uint8_t *params, size_t len) {
  (void)params;
  transfer.received += len;
  rn_call_reply(c, item, transfer.bytes - len);
}

static void download_write(struct rn_call *c) {
  while (next_item() > 0 && rn_call_item(c, item, next_item()) == RN_OK)
    transfer.sent += next_item();
  if (next_item() == 0)
    rn_call_end(c);
}

static int upload_take(struct rn_call *c, const uint8_t *data, size_t len) {
  (void)c, (void)data;
  transfer.received += len;
  return RN_OK;
}

static void upload_write(void *user, struct rn_rpc_client_call *call) {
  (void)user;
  while (next_item() > 0 && rn_rpc_client_send(call, item, next_item()) == RN_OK)
    transfer.sent += next_item();
  if (next_item() == 0)
    (void)rn_rpc_client_send_end(call);
}

static void download_take(void *user, struct rn_rpc_client_call *call, const uint8_t *data,
                          size_t len) {
  (void)user, (void)call, (void)data;
  transfer.received += len;
}

static void transfer_done(void *user, struct rn_rpc_client_call *call,
                          const struct rn_rpc_result *result) {
  (void)user, (void)call;
  assert_int_equal(result->err, RN_OK);
  transfer.received += result->len;
  transfer.done_ns = net_now(world.net);
}

static bool transfer_is_done(void *arg) {
  (void)arg;
  return transfer.done_ns != 0;
}

static uint64_t time_of(enum shape shape, size_t bytes) {
  static const struct rn_rpc_stream_events down = { .item = download_take, .done = transfer_done };
  static const struct rn_rpc_stream_events up = { .item = download_take,
                                                  .writable = upload_write,
                                                  .done = transfer_done };
  struct rn_rpc_client *client = world.client.client;
  struct rn_rpc_client_call *call = NULL;
  const uint64_t begun_ns = net_now(world.net);
  transfer = (struct transfer){ .bytes = bytes };
  assert_int_equal(shape == RESPONSE || shape == REQUEST
                       ? rn_rpc_client_call(client, conn, "exchange", item,
                                            shape == REQUEST ? bytes : 0, 0, transfer_done, NULL,
                                            NULL)
                       : rn_rpc_client_stream(client, conn, shape == UPLOAD ? "upload" : "download",
                                              0, shape == UPLOAD ? &up : &down, NULL, &call),
                   RN_OK);
  if (shape == UPLOAD)
    upload_write(NULL, call);
  net_run(world.net, begun_ns + 10000 * MS, transfer_is_done, NULL);
  assert_true(transfer_is_done(NULL));
  assert_int_equal(transfer.received, bytes);
  run_for(200 * MS);
  return transfer.done_ns - begun_ns;
}

static const size_t sizes[] = { 64000, 100000, 300000, 1000000, 2000000, 4000000 };
#define SIZES (sizeof(sizes) / sizeof(sizes[0]))

/* Both ways have the same round trip, and have carried the largest size before. */
static void time_sizes(struct path p, enum shape shape, uint64_t ns[SIZES]) {
  static const struct rn_handler handlers[] = {
    { .name = "exchange", .kind = RN_HANDLER_UNARY, .request = exchange_request },
    { "download", RN_HANDLER_STREAMING, .open = download_write, .writable = download_write },
    { "upload", RN_HANDLER_STREAMING, .item = upload_take, .end = rn_call_end },
  };
  prepare();
  world.workers[0].server_config.max_request_bytes = ITEM_MOST;
  start(&p);
  for (size_t i = 0; i < 3; i++)
    assert_int_equal(rn_rpc_server_add(world.workers[0].server, &handlers[i]), RN_OK);
  for (size_t i = 0; i < 3; i++)
    (void)time_of(shape, sizes[SIZES - 1]);
  for (size_t i = 0; i < SIZES; i++)
    ns[i] = time_of(shape, sizes[i]);
}

/* more_ns: how much longer a forwarded call may take. */
static void takes_as_long(struct path p, enum shape shape, uint64_t more_ns) {
  uint64_t direct_ns[SIZES], forwarded_ns[SIZES];
  p.rate_bytes_s = 1000 * MBIT;
  p.direct = true;
  time_sizes(p, shape, direct_ns);
  assert_int_equal(end(NULL), 0);
  p.direct = false;
  time_sizes(p, shape, forwarded_ns);
  for (size_t i = 0; i < SIZES; i++)
    print_message("%7zu bytes: direct %u ms, forwarded %u ms\n", sizes[i],
                  (unsigned)(direct_ns[i] / MS), (unsigned)(forwarded_ns[i] / MS));
  for (size_t i = 0; i < SIZES; i++)
    assert_in_range(forwarded_ns[i], 1, direct_ns[i] + more_ns);
}

#define AS_LONG(name, shape, more_ns, ...)                                                         \
  TEST_WITH(name, NULL, end) { takes_as_long((struct path){ __VA_ARGS__ }, shape, more_ns); }
#define FAR_CLIENT .client_ns = 100 * MS, .worker_ns = 100 * US
#define FAR_WORKER .client_ns = 100 * US, .worker_ns = 100 * MS
AS_LONG(a_response_to_a_far_client, RESPONSE, 30 * MS, FAR_CLIENT)
AS_LONG(a_response_in_bursts_to_a_far_client, RESPONSE, 30 * MS, FAR_CLIENT, .bursts = true)
AS_LONG(items_to_a_far_client, DOWNLOAD, 30 * MS, FAR_CLIENT)
AS_LONG(a_large_item_to_a_far_client, DOWNLOAD, 30 * MS, FAR_CLIENT, .item_bytes = ITEM_MOST)
AS_LONG(a_request_of_a_far_client, REQUEST, 30 * MS, FAR_CLIENT)
AS_LONG(an_idempotent_request_of_a_far_client, REQUEST, 30 * MS, FAR_CLIENT, .idempotent = true)
AS_LONG(items_of_a_far_client, UPLOAD, 30 * MS, FAR_CLIENT)
AS_LONG(a_large_item_of_a_far_client, UPLOAD, 30 * MS, FAR_CLIENT, .item_bytes = ITEM_MOST)
AS_LONG(a_request_to_a_far_worker, REQUEST, 30 * MS, FAR_WORKER)
AS_LONG(items_to_a_far_worker, UPLOAD, 30 * MS, FAR_WORKER)
/* A call may wait at its worker, so the worker gets no credit before its answer has begun. */
AS_LONG(a_response_of_a_far_worker, RESPONSE, 130 * MS, FAR_WORKER)
AS_LONG(items_of_a_far_worker, DOWNLOAD, 130 * MS, FAR_WORKER)

/* The client has given 2 MiB of credit to each stream, and acknowledges nothing. */
TEST_WITH(a_far_client_that_stands_still_holds_only_its_share, NULL, end) {
  const size_t streams = 100;
  prepare();
  start(&(struct path){ 1000 * MBIT, FAR_CLIENT });
  open_stream(&readers[READERS], false, 0);
  run_for(1200 * MS);
  rn_rpc_client_cancel(readers[READERS].call);
  run_for(500 * MS);
  for (size_t i = 0; i < streams; i++)
    open_stream(&readers[i], false, 0);
  run_for(50 * MS);
  world.client.host->still_until_ns = net_now(world.net) + 1000 * MS;
  run_for(900 * MS);
  const struct rn_share *windows = world.dir.forward->window_share;
  const uint64_t held = world.dir.base.q->bulk_share->used * RN_QUIC_BULK_SEG_BYTES;
  print_message("%u bytes of windows, %u held\n", (unsigned)windows->used, (unsigned)held);
  assert_in_range(windows->used, windows->total / 16, rn_share_most(windows) + 1000);
  assert_in_range(held, 1, rn_share_most(windows) + streams * 80000);
  assert_int_equal(rn_forward_stats(world.dir.forward)->buffers, 0);
  run_for(200 * MS);
}

static size_t snapshot_items;

static void snapshot_write(struct rn_call *c) {
  for (size_t i = 0; i < snapshot_items; i++)
    assert_int_equal(rn_call_item(c, item, 16384), RN_OK);
}

/* Streams rest after a burst, as subscriptions do. Their credit cannot be taken back.
 * more_ns: how much longer a call may then take. */
static void calls_beside_resting_streams(size_t streams, size_t items, uint64_t more_ns) {
  static const struct rn_handler snapshot = { "snapshot", RN_HANDLER_STREAMING,
                                              .open = snapshot_write };
  static const struct rn_rpc_stream_events events = { .item = client_take, .done = client_done };
  uint64_t ns[SIZES];
  snapshot_items = items;
  time_sizes((struct path){ 1000 * MBIT, .client_ns = 100 * MS, .worker_ns = 10 * MS }, RESPONSE,
             ns);
  assert_int_equal(rn_rpc_server_add(world.workers[0].server, &snapshot), RN_OK);
  for (size_t i = 0; i < streams; i++) {
    readers[i] = (struct reader){ 0 };
    rn_timer_init(&readers[i].timer, client_go_on);
    assert_int_equal(rn_rpc_client_stream(world.client.client, conn, "snapshot", 0, &events,
                                          &readers[i], &readers[i].call),
                     RN_OK);
    run_for(500 * MS);
  }
  for (size_t i = 0; i < SIZES; i++) {
    const uint64_t took_ns = time_of(RESPONSE, sizes[i]);
    print_message("%7zu bytes: %u ms\n", sizes[i], (unsigned)(took_ns / MS));
    assert_in_range(took_ns, 1, ns[i] + more_ns);
  }
}

TEST_WITH(streams_that_rest_after_a_burst_leave_a_head_start_to_calls, NULL, end) {
  calls_beside_resting_streams(12, 3, 30 * MS);
}

TEST_WITH(streams_that_rest_with_grown_windows_cost_calls_nothing, NULL, end) {
  calls_beside_resting_streams(60, 20, 30 * MS);
}
