/* A client, a director that asks every worker, and three workers, on lossy links. Each call ends
 * once, whatever happens to workers. Its answer has a part for each worker: the right answer byte
 * by byte, or the reason why there is none. Nothing is left over anywhere. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "harness/director_world.h"
#include "harness/fixed.h"
#include "part.h"
#include "seeds.h"
#include "util/err.h"
#include "util/refuse.h"
#include "util/rng.h"
#include "wire/bincode.h"

#define MS           UINT64_C(1000000)
#define WORKERS      3u
#define CALLS        24u
#define SEEDS        (60u / sim_part())
#define REPLAY_EVERY 10u
#define PARAMS_MAX   40000u
#define METHOD       "sleep" /* echoes its params after the ms in their first bytes */

enum trouble {
  NONE,
  /* One worker falls silent; the others close all their connections now and then. */
  LOST,
  GIVEN_UP, /* the client cancels some calls, and in the end closes its connection */
  STARVED,  /* pools of the director refuse takes */
};

static const struct scenario {
  const char *name;
  enum trouble trouble;
} scenarios[] = {
  { "loss", NONE }, { "lost", LOST }, { "given_up", GIVEN_UP }, { "starved", STARVED }
};
#define SCENARIOS (sizeof(scenarios) / sizeof(scenarios[0]))

static struct world_keys keys;

struct asked {
  struct world *w;
  struct rn_rpc_client_call *call; /* NULL: over, or not begun */
  uint8_t *params;
  size_t len;
  uint32_t done;
  bool good;
};

struct world {
  const struct scenario *sc;
  uint64_t seed;
  struct director_world d;
  struct asked calls[CALLS];
  uint32_t begun, over;
  uint64_t parts_good, parts_bad, failed, refused;
};

static _Noreturn void fail(const struct world *w, const char *why) {
  director_world_print(&w->d);
  fflush(stdout);
  fprintf(stderr, "not ok %s, seed=%" PRIu64 ": %s\n", w->sc->name, w->seed, why);
  _exit(1); /* skips the leak check: nothing was freed */
}

static void must(const struct world *w, bool ok, const char *why) {
  if (!ok)
    fail(w, why);
}

static uint64_t below(struct world *w, uint64_t n) { return rn_rng_below(net_rng(w->d.net), n); }

/* ---- begin ---- */

static void prepare(struct world *w) {
  director_world_prepare(&w->d, &keys, WORKERS, w->seed);
  director_world_speak(&w->d, w->seed * 11 % 17);
  struct rn_pool_config *pool = &w->d.dir.fan.pool_params.config;
  pool->dial_timeout_ns = 10000 * MS; /* at first a lost Initial is resent only after a second */
  pool->keep_alive_ns = 300 * MS;
  pool->silence_ns = 1500 * MS;
  pool->conns_per_peer = 1 + w->seed % 2;
  w->d.dir.fan.method = METHOD;
  w->d.dir.fan.cfg.timeout_ns = w->sc->trouble == NONE ? 60000 * MS : 3000 * MS;
  /* One client may have half of each pool. */
  w->d.dir.fan.limits.asks = 2 * CALLS * WORKERS;
  w->d.dir.fan.limits.body_bytes *= 2;
  w->d.dir.server_limits.body_bytes *= 4;
  for (uint32_t i = 0; i < WORKERS; i++) {
    w->d.workers[i].base.params.config.idle_timeout_ns = 5000 * MS;
    w->d.workers[i].base.params.config.max_streams_bidi = w->seed % 3 == 0 ? 2 : 256;
  }
}

static void begin(struct world *w) {
  static const struct net_link link = { .delay_ns = 5 * MS, .jitter_ns = MS, .loss = 0.02 };
  char replay[128];
  fixed_seed(w->seed);
  prepare(w);
  snprintf(replay, sizeof(replay), "tests/sim/test_fanout --scenario %s --seed %" PRIu64,
           w->sc->name, w->seed);
  net_set_replay(w->d.net, replay);
  must(w, director_world_start(&w->d, &link, 10000 * MS), "no handshake");
}

/* ---- calls ---- */

static void check_parts(struct asked *a, const uint8_t *data, size_t len) {
  struct world *w = a->w;
  struct rn_bin_reader r = { .buf = data, .len = len, .str_max = 255 };
  must(w, rn_bin_u64(&r) == WORKERS, "not a part for each worker");
  for (uint32_t i = 0; i < WORKERS; i++) {
    struct rn_bin_str id = rn_bin_str(&r);
    must(w, r.err == RN_OK && id.len == 3 && (uint32_t)(id.p[2] - '0') == i, "another worker");
    if (rn_bin_u32(&r) == 1) {
      must(w, rn_bin_str(&r).len > 0, "no text");
      w->parts_bad++;
      continue;
    }
    size_t n = rn_bin_u64(&r);
    const uint8_t *part = rn_bin_take(&r, n);
    must(w, part != NULL && n == a->len && memcmp(part, a->params, n) == 0, "another answer");
    w->parts_good++;
  }
  must(w, r.err == RN_OK && r.at == len, "bytes are missing, or too many");
}

static void on_done(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *res) {
  struct asked *a = user;
  (void)call;
  must(a->w, ++a->done == 1, "a call ended twice");
  a->call = NULL;
  a->w->over++;
  a->w->failed += res->err != RN_OK && res->err != RN_ERR_CANCEL;
  if (res->err == RN_OK)
    check_parts(a, res->data, res->len);
}

static void ask(struct world *w) {
  struct asked *a = &w->calls[w->begun++];
  a->w = w;
  a->len = 8 + below(w, below(w, 4) == 0 ? PARAMS_MAX : 1000);
  a->params = malloc(a->len);
  for (size_t i = 0; i < a->len; i++)
    a->params[i] = (uint8_t)(i * 31 + w->begun);
  rn_wire_put_u64(a->params, below(w, 100));
  if (rn_rpc_client_call(w->d.client.client, w->d.conn, METHOD, a->params, a->len, 60000 * MS,
                         on_done, a, &a->call) != RN_OK)
    w->over++;
}

/* ---- trouble ---- */

static uint64_t starve(struct world *w, bool on) {
  uint32_t n = on ? 3 + (uint32_t)(w->seed % 17) : 0;
  uint64_t sum =
      rn_fanout_fail_calls(w->d.dir.fanout, n) + rn_fanout_fail_asks(w->d.dir.fanout, n) +
      rn_fanout_fail_bodies(w->d.dir.fanout, n) + rn_pool_fail_conns(w->d.dir.fan_pool, n) +
      rn_pool_fail_peers(w->d.dir.fan_pool, n) + rn_rpc_server_fail_bodies(w->d.dir.server, n);
  sum += rn_quic_fail_every(w->d.dir.base.q, RN_QUIC_POOL_STREAMS, n);
  sum += rn_quic_fail_every(w->d.dir.base.q, RN_QUIC_POOL_SEGS, n);
  return sum + rn_quic_fail_every(w->d.dir.base.q, RN_QUIC_POOL_BULK_SEGS, n);
}

/* Runs between two calls. */
static void make_trouble(struct world *w) {
  struct asked *any = &w->calls[below(w, w->begun)];
  struct rpc_peer *worker = &w->d.workers[below(w, WORKERS)];
  switch (w->sc->trouble) {
  case LOST:
    if (w->begun == CALLS / 2)
      worker->host->link.holes[0] = (struct net_hole){ net_now(w->d.net), UINT64_MAX };
    else if (below(w, 4) == 0)
      rn_quic_close_all(worker->base.q, net_now(w->d.net), 7);
    break;
  case GIVEN_UP:
    if (any->call != NULL && below(w, 2) == 0)
      rn_rpc_client_cancel(any->call);
    if (w->begun == CALLS)
      rn_quic_close_all(w->d.client.base.q, net_now(w->d.net), 0);
    break;
  default:
    break;
  }
}

/* ---- one run ---- */

static bool all_over(void *arg) { return ((const struct world *)arg)->over == CALLS; }

static void run_calls(struct world *w) {
  if (w->sc->trouble == STARVED)
    starve(w, true);
  while (w->begun < CALLS) {
    ask(w);
    make_trouble(w);
    net_run(w->d.net, net_now(w->d.net) + below(w, 60 * MS), NULL, NULL);
  }
  must(w, net_run(w->d.net, net_now(w->d.net) + 120000 * MS, all_over, w), "not every call ended");
  if (w->sc->trouble == STARVED)
    w->refused = starve(w, false);
  bool whole = w->sc->trouble == NONE;
  must(w, !whole || w->parts_good == CALLS * WORKERS, "a worker's answer is missing");
  must(w, w->failed == 0 || w->sc->trouble == STARVED || w->sc->trouble == GIVEN_UP,
       "a call failed as a whole");
}

static void end(struct world *w) {
  const char *left = director_world_end(&w->d, 60000 * MS, 120000 * MS);
  must(w, left == NULL, left);
  for (uint32_t i = 0; i < CALLS; i++)
    free(w->calls[i].params);
}

/* Makes one run and adds its results to sum. Returns the transcript's digest. */
static uint64_t run(const struct scenario *sc, uint64_t seed, struct world *sum) {
  static struct world w;
  w = (struct world){ .sc = sc, .seed = seed };
  begin(&w);
  run_calls(&w);
  end(&w);
  uint64_t digest = net_digest(w.d.net);
  director_world_free(&w.d);
  sum->parts_good += w.parts_good;
  sum->parts_bad += w.parts_bad;
  sum->failed += w.failed;
  sum->refused += w.refused;
  return digest;
}

/* ---- what to run ---- */

static void run_seeds(const struct scenario *sc, uint64_t from, uint64_t to) {
  static struct world sum, again;
  sum = (struct world){ 0 };
  for (uint64_t seed = from; seed <= to; seed++) {
    uint64_t digest = run(sc, seed, &sum);
    if (seed % REPLAY_EVERY != 1 || run(sc, seed, &again) == digest)
      continue;
    fprintf(stderr, "not ok %s, seed=%" PRIu64 ": another run of it had another transcript\n",
            sc->name, seed);
    _exit(1);
  }
  printf("%-10s %" PRIu64 " seeds: %" PRIu64 " answers of workers, %" PRIu64
         " errors in their place; %" PRIu64 " calls failed as a whole, %" PRIu64 " takes refused\n",
         sc->name, to - from + 1, sum.parts_good, sum.parts_bad, sum.failed, sum.refused);
  fflush(stdout);
  bool hit = sc->trouble == STARVED ? sum.refused > 0 : sc->trouble != LOST || sum.parts_bad > 0;
  if (sim_part() == 1 && to - from + 1 >= SEEDS && !hit) {
    fprintf(stderr, "not ok %s: there was no trouble\n", sc->name);
    _exit(1);
  }
}

static const char usage[] =
    "usage: test_fanout [--scenario NAME] [--seed N | --seeds COUNT]\n\n"
    "Simulates a client, a director that asks every worker, and three workers: all scenarios,\n"
    "seeds 1 to 60 unless told otherwise. Fails with the transcript.\n\n"
    "example: test_fanout --scenario lost --seed 3\n";

int main(int argc, char **argv) {
  struct seeds asked;
  if (!seeds_asked_for(argc, argv, usage, SEEDS, &asked))
    return 2;
  fixed_seed(0);
  world_keys_init(&keys);
  int status = 77; /* skipped, unless a scenario can run in this build */
  for (size_t i = 0; i < SCENARIOS; i++) {
    if (!seeds_wanted(&asked, scenarios[i].name) ||
        (scenarios[i].trouble == STARVED && !RN_REFUSALS_BUILT))
      continue;
    run_seeds(&scenarios[i], asked.from, asked.to);
    status = 0;
  }
  world_keys_fini(&keys);
  return status;
}
