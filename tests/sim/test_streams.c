/* Streams between readers and writers of random speeds, directly and through a director. Windows,
 * links and pauses are random too, and all stall timers are short. Every stream arrives whole and
 * in order, in both directions. */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "harness/director_world.h"
#include "harness/fixed.h"
#include "paced_stream.h"
#include "part.h"
#include "seeds.h"
#include "util/err.h"

#define MS          UINT64_C(1000000)
#define SEEDS       (sim_part() == 1 ? 1000u : 150u / sim_part())
#define STREAMS_MAX 4u
#define CHECK_EVERY 10u /* seeds: the invariants take most of a run's time */
#define STALL_NS    (4 * PACED_PAUSE_MAX_NS)
#define LIMIT_NS    (3600000 * MS)

static struct world_keys keys;

struct world {
  const char *name;
  uint64_t seed;
  struct director_world d;
  struct paced_stream streams[STREAMS_MAX];
  uint32_t count;
};

static void must(const struct world *w, bool ok, const char *why) {
  if (ok)
    return;
  director_world_print(&w->d);
  (void)fprintf(stderr, "not ok %s, seed=%" PRIu64 ": %s\n", w->name, w->seed, why);
  _exit(1); /* skips the leak check: nothing was freed */
}

static uint64_t below(struct world *w, uint64_t n) { return rn_rng_below(net_rng(w->d.net), n); }

/* ---- begin ---- */

static void draw_windows(struct world *w, struct rn_quic_config *cfg) {
  cfg->stream_window = UINT64_C(16384) << below(w, 6);
  cfg->conn_window = cfg->stream_window << below(w, 3);
  cfg->send_bytes = 8192u << below(w, 6);
  cfg->stream_timeout_ns = STALL_NS;
  cfg->keep_alive_ns = 1000 * MS;
}

static void draw_link(struct world *w, struct net_link *link) {
  *link = (struct net_link){ .delay_ns = MS / 10 + below(w, 20 * MS),
                             .loss = below(w, 3) == 0 ? 0.02 : 0 };
  if (below(w, 5) == 0) {
    link->rate_bytes_s = 25000 + below(w, 200000);
    link->queue_ns = 200 * MS;
  }
}

static bool is_ready(void *arg) { return ((const struct rpc_peer *)arg)->base.ready == 2; }

/* Returns the connection for the calls. */
static struct rn_quic_conn *begin(struct world *w, bool direct) {
  struct director_world *d = &w->d;
  char replay[128];
  fixed_seed(w->seed);
  director_world_prepare(d, &keys, 1, w->seed);
  director_world_speak(d, w->seed * 11 % 17);
  (void)snprintf(replay, sizeof(replay), "tests/sim/test_streams --scenario %s --seed %" PRIu64,
                 w->name, w->seed);
  net_set_replay(d->net, replay);
  if (w->seed % CHECK_EVERY != 0)
    net_unchecked(d->net);
  draw_windows(w, &d->client.base.params.config);
  draw_windows(w, &d->dir.base.params.config);
  draw_windows(w, &d->workers[0].base.params.config);
  d->workers[0].server_limits.body_bytes = 64u << 20;
  d->dir.pool_params.config.keep_alive_ns = 1000 * MS;
  d->dir.pool_params.config.silence_ns = STALL_NS;
  d->dir.pool_params.config.dial_timeout_ns = STALL_NS;
  d->dir.routes[0] = (struct director_route){ "", { .timeout_ns = STALL_NS }, { .tries = 1 } };
  must(w, director_world_start(d, &(struct net_link){ .delay_ns = MS }, 1000 * MS), "no handshake");
  must(w, rn_rpc_server_add(d->workers[0].server, &paced_handler) == RN_OK, "no handler");
  struct rn_quic_conn *conn = d->conn;
  const struct rn_path path = { .local = world_addr(1, 4000), .remote = d->dir.workers[0].addr };
  must(w,
       !direct || (rn_quic_connect(d->client.base.q, net_now(d->net), &path, "localhost", &conn) ==
                       RN_OK &&
                   net_run(d->net, net_now(d->net) + 1000 * MS, is_ready, &d->client)),
       "no handshake with the worker");
  draw_link(w, &d->client.host->link);
  draw_link(w, &d->dir.host->link);
  draw_link(w, &d->workers[0].host->link);
  return conn;
}

/* ---- one run ---- */

static bool all_over(void *arg) {
  const struct world *w = arg;
  for (uint32_t i = 0; i < w->count; i++) {
    if (w->streams[i].call != NULL)
      return false;
  }
  return true;
}

/* Returns the items that were read. */
static uint64_t run(const char *name, bool direct, uint64_t seed) {
  static struct world w;
  w = (struct world){ .name = name, .seed = seed };
  struct rn_quic_conn *conn = begin(&w, direct);
  w.count = 1 + (uint32_t)below(&w, STREAMS_MAX);
  for (uint32_t i = 0; i < w.count; i++)
    paced_start(&w.streams[i], &w.d.client, conn, seed * STREAMS_MAX + i);
  must(&w, net_run(w.d.net, net_now(w.d.net) + LIMIT_NS, all_over, &w), "a stream does not end");
  uint64_t items = 0;
  for (uint32_t i = 0; i < w.count; i++) {
    must(&w, w.streams[i].wrong[0] == '\0', w.streams[i].wrong);
    items += w.streams[i].client_reader.items + w.streams[i].handler_reader.items;
  }
  const char *left = director_world_end(&w.d, 60000 * MS, 120000 * MS);
  must(&w, left == NULL, left);
  director_world_free(&w.d);
  return items;
}

static const char usage[] =
    "usage: test_streams [--scenario direct|forwarded] [--seed N | --seeds COUNT]\n\n"
    "Simulates streams between readers and writers of random speeds: seeds 1 to 1000 unless told\n"
    "otherwise. Fails with the transcript.\n\n"
    "example: test_streams --scenario forwarded --seed 7\n";

int main(int argc, char **argv) {
  static const char *const names[] = { "direct", "forwarded" };
  struct seeds asked;
  if (!seeds_asked_for(argc, argv, usage, SEEDS, &asked))
    return 2;
  fixed_seed(0);
  world_keys_init(&keys);
  for (size_t i = 0; i < 2; i++) {
    uint64_t items = 0;
    if (!seeds_wanted(&asked, names[i]))
      continue;
    for (uint64_t seed = asked.from; seed <= asked.to; seed++)
      items += run(names[i], i == 0, seed);
    printf("ok %s: %" PRIu64 " seeds, %" PRIu64 " items, every stream whole and in order\n",
           names[i], asked.to - asked.from + 1, items);
  }
  world_keys_fini(&keys);
  return 0;
}
