/* tests/fuzz/fuzz_forward.c: large echoes through a director, which decrypts them into its send
 * queues and keeps them there for retries.
 *
 *   1 octet     bits 0 to 2: who speaks rpcnet/1; bit 3: hedges; bit 4: few segments; bit 5: few
 *               buffers; bit 6: short send queues
 *   then steps  1 octet: the low three bits are an enum step, the others choose a call or a host;
 *               1 octet: its argument
 *
 * Checked: the invariants of all hosts. Each result and item equals what was sent. At the end no
 * call, segment or buffer is left. */
#include "fuzz.h"

#include "harness/director_world.h"
#include "harness/fixed.h"
#include "util/err.h"

#define MS          UINT64_C(1000000)
#define STEPS_MAX   40U
#define CALLS       4U
#define WORKERS     2U
#define ERROR_BYTES 500U /* a shorter item is the text of an error */
#define UNIT_BYTES  401U

enum step { CALL, ITEM, PAUSE, ABANDON, DAMAGE, CLOSE, STALL, WAIT };

struct echo {
  struct rn_rpc_client_call *call; /* NULL: it has ended */
  const uint8_t *bytes;            /* item n begins n bytes later */
  size_t len, sent, got;
  bool streams, paused;
};

static struct world_keys keys;
static struct director_world world;
static struct echo echoes[CALLS];
static uint8_t noise[1U << 17];

static void on_item(void *user, struct rn_rpc_client_call *call, const uint8_t *data, size_t len) {
  struct echo *e = user;
  (void)call;
  if (e->streams && len < ERROR_BYTES)
    return;
  CHECK(len == e->len && memcmp(data, e->bytes + e->got, len) == 0);
  e->got++;
}

static void on_done(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  struct echo *e = user;
  if (r->err == RN_OK && !e->streams)
    on_item(e, call, r->data, r->len);
  e->call = NULL;
}

static void start(struct echo *e, bool streams, size_t units) {
  static const struct rn_rpc_stream_events events = { .item = on_item, .done = on_done };
  struct rn_rpc_client *client = world.client.client;
  if (e->call != NULL)
    return;
  *e = (struct echo){ .bytes = noise + rn_rng_below(net_rng(world.net), 10000),
                      .len = ERROR_BYTES + (units * UNIT_BYTES),
                      .streams = streams };
  if (streams)
    (void)rn_rpc_client_stream(client, world.conn, "echo_stream", 0, &events, e, &e->call);
  else
    (void)rn_rpc_client_call(client, world.conn, "binary_echo", e->bytes, e->len, 0, on_done, e,
                             &e->call);
}

static void toggle_pause(struct echo *e) {
  e->paused = !e->paused;
  if (e->paused)
    rn_rpc_client_pause(e->call);
  else
    rn_rpc_client_resume(e->call);
}

static void damage(struct net_link *link, uint8_t how) {
  link->loss = 0.03 * (how & 3);
  link->corrupt = 0.03 * (how >> 2 & 3);
  link->late = 0.03 * (how >> 4 & 3);
  link->duplicate = 0.03 * (how >> 6);
}

static struct net_host *host_of(uint32_t which) {
  struct net_host *const all[] = { world.workers[0].host, world.workers[1].host, world.client.host,
                                   world.dir.host };
  return all[which % (WORKERS + 2)];
}

static void run_ms(uint64_t ms) { net_run(world.net, net_now(world.net) + (ms * MS), NULL, NULL); }

static void take_step(struct fuzz_in *in) {
  const uint8_t how = fuzz_u8(in);
  const uint8_t arg = fuzz_u8(in);
  const uint32_t which = how >> 3;
  struct echo *e = &echoes[which % CALLS];
  switch ((enum step)(how & 7)) {
  case CALL:
    start(e, false, arg);
    break;
  case ITEM:
    start(e, true, arg);
    if (e->call != NULL && e->streams)
      e->sent += rn_rpc_client_send(e->call, e->bytes + e->sent, e->len) == RN_OK;
    break;
  case PAUSE:
    if (e->call != NULL && e->streams)
      toggle_pause(e);
    break;
  case ABANDON:
    if (e->call != NULL)
      rn_rpc_client_abandon(e->call);
    break;
  case DAMAGE:
    damage(&host_of(which)->link, arg);
    break;
  case CLOSE:
    rn_quic_close_all(host_of(which % WORKERS)->q, net_now(world.net), 0);
    break;
  case STALL:
    host_of(which)->still_until_ns = net_now(world.net) + (arg * MS);
    break;
  case WAIT:
    run_ms(arg);
    break;
  }
}

static void begin(uint8_t flags) {
  struct director *d = &world.dir;
  fixed_seed(flags);
  director_world_prepare(&world, &keys, WORKERS, 1);
  director_world_speak(&world, flags);
  d->routes[0] = (struct director_route){ .prefix = "",
                                          .cfg = { .idempotent = true },
                                          .r = { .tries = 3, .hedge_ns = flags & 8 ? MS : 0 } };
  d->base.params.limits.bulk_segs = flags & 16 ? 80 : 2048;
  d->forward_params.limits.buffers = flags & 32 ? 48 : 1024;
  d->forward_params.config.replay_bytes = 65536;
  d->base.params.config.send_bytes = flags & 64 ? 20000 : 200000;
  CHECK(director_world_start(&world, &(struct net_link){ .delay_ns = MS, .late_ns = MS }, 99 * MS));
}

static void end(void) {
  for (uint32_t i = 0; i < WORKERS + 2; i++)
    damage(&host_of(i)->link, 0);
  run_ms(500);
  for (uint32_t i = 0; i < CALLS; i++) {
    if (echoes[i].call != NULL)
      rn_rpc_client_abandon(echoes[i].call);
  }
  CHECK(director_world_end(&world, 60000 * MS, 120000 * MS) == NULL);
  director_world_free(&world);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  struct fuzz_in in = { data, data + len };
  if (keys.pki == NULL) {
    struct rn_rng rng;
    rn_rng_init(&rng, 1);
    for (size_t i = 0; i < sizeof(noise); i++)
      noise[i] = (uint8_t)rn_rng_below(&rng, 256);
    fixed_seed(0);
    world_keys_init(&keys);
  }
  begin(fuzz_u8(&in));
  for (uint32_t i = 0; i < STEPS_MAX && fuzz_more(&in) && world.client.base.closed == 0; i++)
    take_step(&in);
  end();
  return 0;
}
