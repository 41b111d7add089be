/* tests/sim/long_link.h: a client, a director and a worker with the product's defaults, and streams
 * between them. Each program that includes this file has its own copy. */
#pragma once
#include "rn_test.h"

#include "dataplane/quic_of.h"
#include "harness/director_world.h"
#include "harness/fixed.h"
#include "quic/quic_priv.h"
#include "quic/window.h"
#include "rpc/client_priv.h"
#include "rpc/forward/forward_priv.h"
#include "util/err.h"

#define US         UINT64_C(1000)
#define MS         UINT64_C(1000000)
#define MBIT       UINT64_C(125000) /* bytes a second */
#define ITEM_BYTES 16384u
#define ITEM_MOST  (16u << 20)
#define READERS    1000u

/* The director sends without delay, so a host's delay is the round trip between it and the
 * director. */
struct path {
  uint64_t rate_bytes_s, client_ns, worker_ns;
  bool direct, up;
  uint32_t item_bytes; /* 0: ITEM_BYTES */
  bool idempotent;
  bool bursts; /* behind a director, the worker's datagrams come all at once */
};

struct reader {
  struct rn_rpc_client_call *call;
  struct rn_timer timer;
  uint64_t pause_ns, bytes; /* after each item; taken so far */
};

static struct world_keys keys;
static struct director_world world;
static struct rn_quic_conn *conn;
static struct reader readers[READERS + 1];
static uint64_t uploaded;
static uint8_t item[ITEM_MOST];
static size_t item_bytes;

/* The handler of one upload. */
static struct {
  struct rn_call *call;
  struct rn_timer timer;
  uint64_t pause_ns; /* after each item */
  bool busy;
} taker;

/* ---- a source and a sink ---- */

static void source_write(struct rn_call *c) {
  while (rn_call_item(c, item, item_bytes) == RN_OK) {
  }
}

static int sink_take(struct rn_call *c, const uint8_t *data, size_t len) {
  (void)data;
  if (taker.busy)
    return RN_ERR_AGAIN;
  uploaded += len;
  taker.call = c;
  taker.busy = taker.pause_ns != 0;
  if (taker.busy)
    rn_wheel_set(&world.workers[0].base.wheel, &taker.timer, net_now(world.net) + taker.pause_ns);
  return RN_OK;
}

static void sink_go_on(struct rn_timer *t) {
  (void)t;
  taker.busy = false;
  rn_call_resume(taker.call);
}

static void sink_cancel(struct rn_call *c) {
  (void)c;
  rn_wheel_cancel(&world.workers[0].base.wheel, &taker.timer);
}

static const struct rn_handler source = {
  .name = "source", .kind = RN_HANDLER_STREAMING, .open = source_write, .writable = source_write
};
static const struct rn_handler sink = {
  .name = "sink", .kind = RN_HANDLER_STREAMING, .item = sink_take, .cancel = sink_cancel
};

static void client_write(void *user, struct rn_rpc_client_call *call) {
  (void)user;
  while (rn_rpc_client_send(call, item, item_bytes) == RN_OK) {
  }
}

static void client_take(void *user, struct rn_rpc_client_call *call, const uint8_t *data,
                        size_t len) {
  struct reader *r = user;
  (void)data;
  r->bytes += len;
  if (r->pause_ns == 0)
    return;
  rn_rpc_client_pause(call);
  rn_wheel_set(&world.client.base.wheel, &r->timer, net_now(world.net) + r->pause_ns);
}

static void client_go_on(struct rn_timer *t) {
  rn_rpc_client_resume(RN_LIST_ENTRY(t, struct reader, timer)->call);
}

static void client_done(void *user, struct rn_rpc_client_call *call,
                        const struct rn_rpc_result *result) {
  struct reader *r = user;
  (void)call;
  r->call = NULL;
  rn_wheel_cancel(&world.client.base.wheel, &r->timer);
  if (result->status != NULL)
    fail_msg("a call has ended: %.*s", (int)result->status->text_bytes, result->status->text);
  if (result->err != RN_ERR_CANCEL)
    fail_msg("a call has ended: %s", result->text);
}

static void open_stream(struct reader *r, bool up, uint64_t pause_ns) {
  static const struct rn_rpc_stream_events down_events = { .item = client_take,
                                                           .done = client_done };
  static const struct rn_rpc_stream_events up_events = { .item = client_take,
                                                         .writable = client_write,
                                                         .done = client_done };
  *r = (struct reader){ .pause_ns = pause_ns };
  rn_timer_init(&r->timer, client_go_on);
  assert_int_equal(rn_rpc_client_stream(world.client.client, conn, up ? "sink" : "source", 0,
                                        up ? &up_events : &down_events, r, &r->call),
                   RN_OK);
  if (up)
    client_write(r, r->call);
}

/* ---- the world ---- */

static void run_for(uint64_t ns) { net_run(world.net, net_now(world.net) + ns, NULL, NULL); }

static void as_a_node(struct peer *p, const struct rn_config *cfg) {
  struct rn_quic_limits limits;
  rn_quic_of_config(cfg, &limits, &p->params.config);
  p->params.config.listen_port = 0;
  p->params.config.max_udp_payload = 1452;
  p->params.limits.streams = 8 * READERS;
  p->params.limits.segs = limits.segs;
  p->params.limits.bulk_segs = limits.bulk_segs;
  p->params.limits.heap_bytes = limits.heap_bytes;
}

static void as_a_client(struct rpc_peer *p) {
  struct rn_quic_config *cfg = &p->base.params.config;
  cfg->first_stream_window = RN_RPC_CLIENT_FIRST_WINDOW;
  cfg->stream_window = cfg->conn_window = RN_RPC_CLIENT_WINDOW;
  cfg->send_bytes = RN_QUIC_SEND_BYTES;
  cfg->send_bytes_most = RN_QUIC_SEND_BYTES_MOST;
  cfg->max_ack_delay_ns = 5 * MS;
  cfg->pmtud = true;
  p->base.params.limits.streams = 2 * READERS;
  p->base.params.limits.bulk_segs = 20000;
  p->base.params.limits.heap_bytes = 64u << 20;
  p->client_limits = (struct rn_rpc_client_limits){ .calls = 2 * READERS, .body_bytes = 1u << 30 };
  p->max_response_bytes = ITEM_MOST;
}

static void prepare(void) {
  static struct rn_config cfg;
  rn_config_defaults(&cfg);
  fixed_seed(1);
  taker.pause_ns = 0;
  taker.busy = false;
  rn_timer_init(&taker.timer, sink_go_on);
  world_keys_init(&keys);
  director_world_prepare(&world, &keys, 1, 1);
  director_world_speak(&world, 3);
  net_unchecked(world.net);
  as_a_client(&world.client);
  as_a_node(&world.dir.base, &cfg);
  as_a_node(&world.workers[0].base, &cfg);
  world.workers[0].server_limits.calls = world.dir.forward_params.limits.calls = 4 * READERS;
  world.workers[0].server_limits.body_bytes = cfg.limits.request_buffer;
  world.workers[0].server_limits.methods += 5;
  world.workers[0].server_config.max_item_bytes = ITEM_MOST;
  world.dir.forward_params.limits.buffers = (80u << 20) / RN_FORWARD_BUFFER_BYTES;
  world.dir.forward_params.config.replay_bytes = 65536;
  world.dir.pool_params.config.waiters = world.dir.forward_params.limits.waits = 16 * READERS;
  world.dir.routes[0] = (struct director_route){ "", { .timeout_ns = 60000 * MS }, { .tries = 1 } };
}

/* The queue in front of each link holds a round trip of the whole path. */
static void start(const struct path *p) {
  struct net_link link = { .rate_bytes_s = p->rate_bytes_s,
                           .queue_ns = p->client_ns + p->worker_ns,
                           .delay_ns = p->client_ns };
  item_bytes = p->item_bytes != 0 ? p->item_bytes : ITEM_BYTES;
  if (p->idempotent)
    world.dir.routes[0] = (struct director_route){ "",
                                                   { .idempotent = true, .timeout_ns = 60000 * MS },
                                                   { .tries = 3 } };
  assert_true(director_world_start(&world, &link, 2000 * MS));
  world.dir.host->link.delay_ns = 0;
  world.workers[0].host->link.delay_ns = p->worker_ns;
  if (p->bursts && !p->direct)
    world.workers[0].host->link.rate_bytes_s = 0;
  assert_int_equal(rn_rpc_server_add(world.workers[0].server, &source), RN_OK);
  assert_int_equal(rn_rpc_server_add(world.workers[0].server, &sink), RN_OK);
  const struct rn_path path = { .local = world_addr(1, 4000), .remote = world.dir.workers[0].addr };
  const struct rn_quic_dial dial = { .path = &path,
                                     .server_name = "localhost",
                                     .offer_blocks = true };
  conn = world.conn;
  if (p->direct)
    assert_int_equal(rn_quic_connect_with(world.client.base.q, net_now(world.net), &dial, &conn),
                     RN_OK);
  run_for(1000 * MS);
}

static int end(void **state) {
  (void)state;
  for (size_t i = 0; i <= READERS; i++) {
    if (readers[i].call != NULL)
      rn_rpc_client_cancel(readers[i].call);
  }
  const char *left = director_world_end(&world, 10000 * MS, 60000 * MS);
  if (left != NULL)
    print_error("%s\n", left);
  director_world_free(&world);
  world_keys_fini(&keys);
  return left != NULL;
}
