/* A client, a director and three workers on lossy links. Calls of every kind get exactly the right
 * answer, whatever happens to workers. Nothing is left over anywhere. */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "calls.h"
#include "harness/director_world.h"
#include "harness/fixed.h"
#include "part.h"
#include "seeds.h"
#include "util/err.h"
#include "util/refuse.h"

#define MS             UINT64_C(1000000)
#define WORKERS        3u
#define SEEDS          (60u / sim_part())
#define REPLAY_EVERY   10u
#define LIMIT_NS       (120000 * MS)
#define RESET_EVERY_NS (800 * MS) /* long enough that not all three workers reset a call */

enum trouble {
  NONE,
  UNREACHABLE, /* no host has one worker's address */
  BLACKHOLE,   /* nothing comes from one worker any more, from some moment on */
  RESETS,      /* workers close all their connections, again and again */
  GONE,        /* the client closes its connection during the calls */
  STARVED,     /* pools of the director refuse takes */
};

static const struct scenario {
  const char *name;
  enum trouble trouble;
  bool idempotent, hedged;
} scenarios[] = {
  { "loss", NONE, false, false },
  { "hedged", NONE, true, true },
  { "unreachable", UNREACHABLE, false, false },
  { "blackhole", BLACKHOLE, true, false },
  { "blackhole_once", BLACKHOLE, false, false },
  { "resets", RESETS, true, false },
  { "resets_once", RESETS, false, false },
  { "hedged_resets", RESETS, true, true },
  { "gone", GONE, true, true },
  { "starved", STARVED, true, true },
};
#define SCENARIOS (sizeof(scenarios) / sizeof(scenarios[0]))

static struct world_keys keys;

struct world {
  const struct scenario *sc;
  uint64_t seed;
  struct director_world d;
  struct calls *calls;
  uint32_t victim;
  uint64_t at_ns; /* of the trouble */
  uint32_t resets;
};

struct outcome {
  struct calls_result res;
  uint64_t digest, lines, took_ns, retries, refused;
};

/* ---- failures ---- */

static _Noreturn void fail(const struct world *w, const char *why) {
  const struct rn_forward_stats *st = rn_forward_stats(w->d.dir.forward);
  director_world_print(&w->d);
  fprintf(stderr,
          "in flight %" PRIu64 ", errors %" PRIu64 ": no worker %" PRIu64 ", broken %" PRIu64
          ", begun %" PRIu64 ", overload %" PRIu64 "\n",
          st->in_flight, st->errors, st->errors_no_worker, st->errors_broken, st->errors_begun,
          st->errors_overload);
  fflush(stdout);
  fprintf(stderr, "not ok %s, seed=%" PRIu64 ": %s\n", w->sc->name, w->seed, why);
  _exit(1); /* skips the leak check: nothing was freed */
}

static void must(const struct world *w, bool ok, const char *why) {
  if (!ok)
    fail(w, why);
}

/* ---- begin ---- */

static void set_routes(struct world *w) {
  w->d.dir.routes[0] = (struct director_route){
    .prefix = "",
    .cfg = { .idempotent = w->sc->idempotent,
             .timeout_ns = w->sc->trouble == STARVED ? 3000 * MS : 60000 * MS,
             .try_timeout_ns = w->sc->trouble == BLACKHOLE ? 2000 * MS : 0 },
    .r = { .tries = WORKERS, .hedge_ns = w->sc->hedged ? 60 * MS : 0 },
  };
}

static void prepare(struct world *w) {
  director_world_prepare(&w->d, &keys, WORKERS, w->seed);
  director_world_speak(&w->d, w->seed * 11 % 17);
  struct rn_pool_config *pool = &w->d.dir.pool_params.config;
  pool->keep_alive_ns = 300 * MS;
  pool->silence_ns = 1500 * MS;
  pool->conns_per_peer = 1 + w->seed % 2;
  pool->streams_per_conn = w->seed % 4 < 2 ? 0 : 3;
  w->d.dir.base.params.config.first_stream_window = 32768;
  w->d.dir.forward_params.config.replay_bytes = 200000; /* the largest request */
  set_routes(w);
  for (uint32_t i = 0; i < WORKERS; i++) {
    w->d.workers[i].base.params.config.idle_timeout_ns = 5000 * MS;
    w->d.workers[i].base.params.config.max_streams_bidi = w->seed % 3 == 0 ? 2 : 256;
  }
  w->victim = (uint32_t)(w->seed % WORKERS);
  if (w->sc->trouble == UNREACHABLE)
    w->d.dir.workers[w->victim].addr = world_addr(99, 8080);
}

static void begin(struct world *w) {
  /* Without jitter, packets come in bursts, which the director decrypts into its send queues. */
  static const struct net_link links[] = {
    { .delay_ns = 5 * MS, .jitter_ns = MS, .loss = 0.02 },
    { .delay_ns = 5 * MS, .loss = 0.005, .corrupt = 0.005, .late = 0.005, .late_ns = MS },
  };
  char replay[128];
  fixed_seed(w->seed);
  prepare(w);
  snprintf(replay, sizeof(replay), "tests/sim/test_forward --scenario %s --seed %" PRIu64,
           w->sc->name, w->seed);
  net_set_replay(w->d.net, replay);
  must(w, director_world_start(&w->d, &links[w->seed % 5 % 2], 10000 * MS), "no handshake");
}

/* ---- trouble ---- */

static uint64_t starve(struct world *w, bool on) {
  uint32_t n = on ? 3 + (uint32_t)(w->seed % 17) : 0;
  uint64_t sum = rn_forward_fail_calls(w->d.dir.forward, n) +
                 rn_forward_fail_buffers(w->d.dir.forward, n) +
                 rn_pool_fail_conns(w->d.dir.pool, n) + rn_pool_fail_peers(w->d.dir.pool, n);
  sum += rn_quic_fail_every(w->d.dir.base.q, RN_QUIC_POOL_STREAMS, n);
  sum += rn_quic_fail_every(w->d.dir.base.q, RN_QUIC_POOL_SEGS, n);
  return sum + rn_quic_fail_every(w->d.dir.base.q, RN_QUIC_POOL_BULK_SEGS, n);
}

static void reset_worker(struct world *w) {
  uint32_t i = (w->victim + w->resets++) % WORKERS;
  net_event(w->d.net, NULL, "reset", i, w->resets);
  rn_quic_close_all(w->d.workers[i].base.q, net_now(w->d.net), 7);
}

static void make_trouble(struct world *w) {
  net_event(w->d.net, NULL, "trouble", w->victim, 0);
  switch (w->sc->trouble) {
  case BLACKHOLE:
    w->d.workers[w->victim].host->link.holes[0] =
        (struct net_hole){ net_now(w->d.net), UINT64_MAX };
    break;
  case RESETS:
    reset_worker(w);
    break;
  case GONE:
    rn_quic_close_all(w->d.client.base.q, net_now(w->d.net), 0);
    break;
  default:
    break;
  }
}

/* ---- one run ---- */

static bool calls_ended(void *arg) { return calls_over(((const struct world *)arg)->calls); }

static void run_calls(struct world *w, struct outcome *out) {
  uint64_t from = net_now(w->d.net);
  w->calls = calls_new(&w->d.client, w->seed, 0);
  if (w->sc->trouble == STARVED)
    starve(w, true);
  calls_start(w->calls);
  w->at_ns = from + rn_rng_below(net_rng(w->d.net), 400 * MS);
  bool over = net_run(w->d.net, w->at_ns, calls_ended, w);
  if (!over)
    make_trouble(w);
  while (!over && w->sc->trouble == RESETS && net_now(w->d.net) < from + LIMIT_NS) {
    over = net_run(w->d.net, net_now(w->d.net) + RESET_EVERY_NS, calls_ended, w);
    if (!over)
      reset_worker(w);
  }
  must(w, over || net_run(w->d.net, from + LIMIT_NS, calls_ended, w), "not every call ended");
  out->took_ns = net_now(w->d.net) - from;
  if (w->sc->trouble == STARVED)
    out->refused = starve(w, false);
}

static uint32_t tries_lost(const struct world *w) {
  uint32_t n = 0;
  for (uint32_t i = 0; i < WORKERS; i++)
    n += w->d.dir.workers[i].ended[RN_FORWARD_BROKEN] + w->d.dir.workers[i].ended[RN_FORWARD_LATE];
  return n;
}

/* An idempotent call may fail only if its answer had begun. If workers reset again and again, it
 * may also fail because all its tries were lost. */
static bool failed_rightly(const struct world *w, uint64_t failed) {
  const struct rn_forward_stats *st = rn_forward_stats(w->d.dir.forward);
  const uint64_t why_not = st->errors_begun + st->errors_no_worker;
  const uint64_t lost_most =
      w->sc->trouble == RESETS ? (tries_lost(w) + st->unreached) / WORKERS : 0;
  return failed >= why_not && failed - why_not <= lost_most;
}

static void check_result(struct world *w, const struct calls_result *res) {
  const struct rn_forward_stats *st = rn_forward_stats(w->d.dir.forward);
  must(w, res->wrong == 0, res->why_text);
  switch (w->sc->trouble) {
  case NONE:
  case UNREACHABLE:
    must(w, res->done == CALLS_COUNT, res->why_text);
    break;
  case BLACKHOLE:
  case RESETS:
    must(w, res->failed <= tries_lost(w) + st->errors_no_worker,
         "more calls failed than were with lost workers");
    must(w, !w->sc->idempotent || failed_rightly(w, res->failed), res->why_text);
    must(w, w->sc->trouble == RESETS || st->errors_no_worker == 0, res->why_text);
    break;
  default:
    break;
  }
}

static void end(struct world *w, struct outcome *out) {
  out->res = *calls_result(w->calls);
  out->retries = rn_forward_stats(w->d.dir.forward)->retries;
  check_result(w, &out->res);
  calls_free(w->calls);
  const char *left = director_world_end(&w->d, 60000 * MS, 120000 * MS);
  must(w, left == NULL, left);
  out->digest = net_digest(w->d.net);
  out->lines = net_lines(w->d.net);
  director_world_free(&w->d);
}

static struct outcome run(const struct scenario *sc, uint64_t seed) {
  static struct world w;
  struct outcome out = { 0 };
  w = (struct world){ .sc = sc, .seed = seed };
  begin(&w);
  run_calls(&w, &out);
  end(&w, &out);
  return out;
}

/* ---- what to run ---- */

static void run_seeds(const struct scenario *sc, uint64_t from, uint64_t to) {
  uint64_t done = 0, failed = 0, retries = 0, refused = 0, took_ns = 0;
  for (uint64_t seed = from; seed <= to; seed++) {
    struct outcome out = run(sc, seed);
    done += out.res.done;
    failed += out.res.failed;
    retries += out.retries;
    refused += out.refused;
    took_ns = out.took_ns > took_ns ? out.took_ns : took_ns;
    if (seed % REPLAY_EVERY != 1)
      continue;
    struct outcome again = run(sc, seed);
    if (again.digest == out.digest && again.lines == out.lines)
      continue;
    fprintf(stderr, "not ok %s, seed=%" PRIu64 ": another run of it had another transcript\n",
            sc->name, seed);
    _exit(1);
  }
  printf("%-14s %" PRIu64 " seeds: %" PRIu64 " calls done, %" PRIu64 " failed; %" PRIu64
         " further tries, %" PRIu64 " takes refused; longest %" PRIu64 " ms\n",
         sc->name, to - from + 1, done, failed, retries, refused, took_ns / MS);
  fflush(stdout);
  if (sim_part() == 1 && to - from + 1 >= SEEDS && sc->trouble == STARVED && refused == 0) {
    fprintf(stderr, "not ok: nothing was refused\n");
    _exit(1);
  }
}

static const char usage[] =
    "usage: test_forward [--scenario NAME] [--seed N | --seeds COUNT]\n\n"
    "Simulates a client, a director and three workers: all scenarios, seeds 1 to 60 unless told\n"
    "otherwise. Fails with the transcript.\n\n"
    "example: test_forward --scenario blackhole --seed 3\n";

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
