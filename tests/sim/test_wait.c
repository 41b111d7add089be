/* tests/sim/test_wait.c: what callers get from the policy of lib/wait (wait/world.h). */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "part.h"
#include "seeds.h"
#include "util/rng.h"
#include "wait/world.h"

static const char usage[] =
    "usage: test_wait [--scenario NAME] [--seed N | --seeds COUNT]\n"
    "Scenarios: ideal, goodput, tail, surge, batch, short, calm, hits, spared, troubles, large,\n"
    "sparse.\n"
    "One seed prints all its figures.\n"
    "example: test_wait --scenario goodput --seed 1\n";

static bool prints_all;
static uint32_t failures;

__attribute__((format(printf, 3, 4))) static void judge(const struct plan *p, bool ok,
                                                        const char *format, ...) {
  static const char *const services[] = {
    "group", "threads", "both", "undeclared", "plain", "mixed"
  };
  static const char *const jobs[] = { "fixed",      "uniform",  "exponential",
                                      "tenth long", "few long", "third long" };
  va_list args;
  failures += !ok;
  if (ok && !prints_all)
    return;
  printf("%s %s --seed %" PRIu64 ": directors %ux%u, workers %ux%u, %s %u, %s %g ms%s: ",
         ok ? "ok" : "not ok", p->name, p->seed, p->directors, p->director_lcores, p->workers,
         p->worker_lcores, services[p->service], p->places, jobs[p->jobs], (double)p->job_ns / 1e6,
         p->is_silent ? ", silent" : "");
  if (p->hits > 0)
    printf("%g hits for each, ", p->hits);
  va_start(args, format);
  vprintf(format, args);
  va_end(args);
  putchar('\n');
}

/* ---- waiting ---- */

static void ideal(struct plan p) {
  p.workers = 10;
  p.places = 1;
  p.job_ns = 100 * MS;
  p.jobs = JOBS_TENTH_LONG;
  p.clients = 1000;
  p.phases[0] = (struct phase){ .lasts_ns = 250 * SECOND, .load = 0.8 };
  for (uint32_t i = 0; i < 4; i++) {
    p.directors = i < 2 ? 1 : 4;
    p.director_lcores = i < 2 ? 1 : 2;
    p.worker_lcores = i % 2 == 0 ? 1 : 4;
    const struct outcome o = world_run(&p);
    const double ratio = (double)o.p99_ns / (double)o.ideal_p99_ns;
    judge(&p, ratio <= (i < 2 ? 1.15 : 1.5) && o.of[0].succeeded == o.of[0].offered,
          "p99 of %.2f jobs, %.3f of the ideal, %.1f streams a call",
          (double)o.p99_ns / (double)p.job_ns, ratio, (double)o.streams / o.of[0].offered);
  }
}

/* A standing queue keeps the places busy, although a grant takes as long as a job. */
static void short_jobs(struct plan p) {
  p.workers = 4;
  p.rtt_ns = MS;
  p.jobs = JOBS_UNIFORM;
  for (uint32_t i = 0; i < 16; i++) {
    p.directors = i % 2 == 0 ? 1 : 4;
    p.director_lcores = p.worker_lcores = 1 + i % 2;
    p.places = i / 2 % 2 == 0 ? 1 : 4;
    p.job_ns = (uint64_t[]){ MS / 2, MS, 8 * MS, 64 * MS }[i / 4];
    p.phases[0] = p.phases[1] = (struct phase){ .lasts_ns = 100 * p.job_ns, .load = 1.5 };
    const struct outcome o = world_run(&p);
    judge(&p, o.of[1].goodput >= 0.9 && o.refused == 0, "places %.0f %% busy",
          100 * o.of[1].goodput);
  }
}

/* ---- overload ---- */

/* Plays each kind of service and caller, direct and forwarded. There are 8 places in all. */
static void each_setting(struct plan p, void (*play)(struct plan p)) {
  static const struct {
    uint32_t directors, lcores, workers;
  } shapes[] = { { 0, 1, 1 }, { 0, 4, 1 }, { 1, 1, 4 }, { 4, 2, 4 } };
  static const struct {
    enum jobs jobs;
    uint32_t ms;
  } kinds[] = { { JOBS_FIXED, 40 },   { JOBS_EXPONENTIAL, 40 }, { JOBS_TENTH_LONG, 40 },
                { JOBS_UNIFORM, 15 }, { JOBS_UNIFORM, 120 },    { JOBS_FIXED, 250 },
                { JOBS_FIXED, 300 } };
  static const enum service services[] = { SERVICE_GROUP, SERVICE_UNDECLARED, SERVICE_PLAIN };
  p.deadline_ns = 500 * MS;
  for (uint32_t i = 0; i < 4 * 3 * 2; i++) {
    p.directors = shapes[i % 4].directors;
    p.director_lcores = p.worker_lcores = shapes[i % 4].lcores;
    p.workers = shapes[i % 4].workers;
    p.places = 8 / p.workers;
    p.service = services[i / 4 % 3];
    p.most = p.service == SERVICE_PLAIN ? p.places : 0;
    p.is_silent = i >= 4 * 3;
    if (p.service == SERVICE_PLAIN && p.directors != 1)
      continue;
    for (size_t k = 0; k < sizeof(kinds) / sizeof(kinds[0]); k++) {
      p.jobs = kinds[k].jobs;
      p.job_ns = kinds[k].ms * MS;
      if ((i + k + p.seed) % sim_part() == 0)
        play(p);
    }
  }
}

/* The aim is 90 %. Long jobs give few samples to learn from, and each lcore has its own limit. A
 * hidden queue of even one job is too much if a job takes most of the deadline. */
static double least_percent(const struct plan *p) {
  const bool is_long = 2 * p->job_ns > p->deadline_ns, is_divided = p->worker_lcores > 1;
  if (p->hits > 0)
    return p->is_silent && p->hits > 1 ? 75 : 85;
  if (p->service != SERVICE_UNDECLARED)
    return is_long && is_divided ? 80 : 90;
  if (is_long && !p->is_silent)
    return is_divided ? 40 : 80;
  if (is_long)
    return is_divided && p->directors > 0 ? 15 : 30;
  return is_divided && 2 * p->job_ns == p->deadline_ns ? 80 : 90;
}

/* With odd seeds, the overload meets a service that has not had a call yet. */
static void play_goodput(struct plan p) {
  static const double loads[] = { 2, 5, 10 };
  double percent[3];
  uint64_t refusal_ns = 0;
  for (uint32_t i = 0; i < 3; i++) {
    p.phases[0] = (struct phase){ .lasts_ns = p.seed % 2 == 0 ? 2 * SECOND : 0, .load = 0.5 };
    /* It takes a while to tell a mild overload of a hidden queue from a slow spell, or to learn
     * its limit from few answers. */
    const bool is_sparse = 2 * p.job_ns == p.deadline_ns;
    const bool learns_slowly = p.service == SERVICE_UNDECLARED && (i == 0 || is_sparse);
    p.phases[1] = (struct phase){ .lasts_ns = (learns_slowly ? 12 : 3) * SECOND, .load = loads[i] };
    /* Long jobs need a larger sample. */
    p.phases[2] =
        (struct phase){ .lasts_ns = (p.jobs >= JOBS_TENTH_LONG || is_sparse ? 16 : 8) * SECOND,
                        .load = loads[i] };
    const struct outcome o = world_run(&p);
    percent[i] = 100 * o.of[2].goodput;
    refusal_ns = o.refusal_ns;
  }
  const double least = least_percent(&p);
  judge(&p, percent[0] >= least && percent[1] >= least && percent[2] >= least,
        "%.0f, %.0f and %.0f %%, refusals after %" PRIu64 " ms", percent[0], percent[1], percent[2],
        refusal_ns / MS);
}

/* A twentieth of the jobs are nearly half of the work. They take 250 ms. */
static void tail(struct plan p) {
  p.jobs = JOBS_FEW_LONG;
  p.job_ns = 28 * MS;
  for (uint32_t i = 0; i < 16; i++) {
    p.directors = i % 2;
    p.workers = p.directors > 0 ? 4 : 1;
    p.places = 4 / p.workers;
    p.director_lcores = p.worker_lcores = 1 + i / 2 % 2;
    p.clients = i / 4 % 2 == 0 ? 2 : 32;
    p.deadline_ns = i < 8 ? SECOND : 500 * MS;
    play_goodput(p);
  }
}

static void play_surge(struct plan p) {
  p.retries = 2;
  p.phases[0] = p.phases[2] = (struct phase){ .lasts_ns = 2 * SECOND, .load = 0.7 };
  p.phases[1] = (struct phase){ .lasts_ns = 2 * SECOND, .load = 5 };
  p.phases[3] = (struct phase){ .lasts_ns = 3 * SECOND, .load = 0.7 };
  const struct outcome o = world_run(&p);
  const double percent = 100.0 * o.of[3].succeeded / o.of[3].offered;
  /* A learnt limit outlasts the surge, and one lcore cannot use the part of another. */
  const bool is_rigid = p.service == SERVICE_UNDECLARED && p.worker_lcores > 1;
  const bool has_long_jobs = p.jobs == JOBS_TENTH_LONG || p.job_ns > 100 * MS;
  const double usual = !is_rigid ? 98 : has_long_jobs ? 80 : 95;
  judge(&p, percent >= (least_percent(&p) < 90 ? least_percent(&p) : usual),
        "%.1f %% succeed from 2 s after it", percent);
}

/* The deadline is 2 % above what the batch takes without one. */
static void play_batch(struct plan p) {
  p.deadline_ns = 0;
  p.phases[0].batch = 600;
  p.deadline_ns = world_run(&p).took_ns * 102 / 100;
  const struct outcome o = world_run(&p);
  judge(&p, o.of[0].succeeded == 600 && o.took_ns < 110 * p.job_ns, "%u of 600 in %" PRIu64 " ms",
        o.of[0].succeeded, o.took_ns / MS);
}

/* A service without a queue gets more calls. Some outlast their deadline, or are cancelled. */
static void calm(struct plan p) {
  p.workers = 1;
  p.director_lcores = p.worker_lcores = 1;
  p.places = PLACES_MAX;
  p.service = SERVICE_UNDECLARED;
  p.job_ns = 200 * MS;
  p.deadline_ns = 500 * MS;
  p.phases[0] = (struct phase){ .lasts_ns = 5 * SECOND, .load = 0.03 };
  p.phases[1] = (struct phase){ .lasts_ns = 5 * SECOND, .load = 0.6 };
  for (uint32_t i = 0; i < 32; i++) {
    p.directors = i % 2;
    p.is_silent = i / 2 % 2 == 0;
    p.cancelled = i / 4 % 2 == 0 ? 0 : 0.3;
    p.jobs = (enum jobs)(i / 8);
    const struct outcome o = world_run(&p);
    judge(&p, o.refused == 0 && o.p99_ns < 10 * MS, "%u refused, p99 of waiting %" PRIu64 " ms",
          o.refused, o.p99_ns / MS);
  }
}

/* A service that declares nothing answers some calls of the method at once, as from a cache. */
static void hits(struct plan p) {
  p.service = SERVICE_UNDECLARED;
  p.workers = 1;
  p.places = 4;
  p.jobs = JOBS_UNIFORM;
  p.deadline_ns = 500 * MS;
  for (uint32_t i = 0; i < 3 * 2 * 8; i++) {
    p.hits = (double[]){ 0.1, 1, 4 }[i / 16];
    p.job_ns = i / 8 % 2 == 0 ? 20 * MS : 100 * MS;
    p.directors = i % 2;
    p.director_lcores = p.worker_lcores = 1 + i / 2 % 2;
    p.is_silent = i / 4 % 2 == 0;
    if (p.is_silent && p.hits > 1 && p.directors > 0) /* it cannot tell when callers give up */
      continue;
    if ((i + p.seed) % sim_part() == 0)
      play_goodput(p);
  }
}

/* ---- harmless callers ---- */

static void spares(const struct plan *p, uint32_t phase, const char *when) {
  const struct outcome o = world_run(p);
  judge(p, o.of[phase].succeeded == o.of[phase].offered, "%u of %u succeed %s",
        o.of[phase].succeeded, o.of[phase].offered, when);
}

/* A fifth of the places are in use. */
static void play_roomy(struct plan p) {
  p.places = PLACES_MAX;
  p.phases[0] = p.phases[1] = p.phases[2] = (struct phase){ .lasts_ns = 10 * SECOND, .load = 0.2 };
  p.phases[1].batch = 30;
  p.phases[1].batch_deadline_ns = (250 + p.seed % 4 * 150) * MS;
  spares(&p, 1, "beside a hasty client");
  p.phases[1] = (struct phase){ .lasts_ns = (2 + p.seed % 20) * SECOND,
                                .load = 0.1,
                                .slower = 3 + (double)(p.seed % 3) };
  p.phases[0].load = p.phases[2].load = 0.1;
  spares(&p, 2, "after a slow spell");
}

/* A patient batch keeps all places busy. */
static void play_busy(struct plan p) {
  p.places = 16;
  p.phases[0] = (struct phase){
    .lasts_ns = 20 * SECOND, .load = 0.1, .batch = 600, .batch_deadline_ns = 600 * SECOND
  };
  p.deadline_ns = 1500 * MS;
  spares(&p, 0, "beside a patient batch");
  p.places = 4;
  p.jobs = JOBS_TENTH_LONG;
  p.phases[0] =
      (struct phase){ .lasts_ns = 20 * SECOND, .batch = 200, .batch_deadline_ns = 15 * SECOND };
  p.phases[1].batch = 60;
  p.deadline_ns = 0;
  p.deadline_ns = (world_run(&p).took_ns - p.phases[0].lasts_ns) * 105 / 100;
  spares(&p, 1, "after a batch that was late");
}

static void spared(struct plan p) {
  p.workers = 1;
  p.jobs = JOBS_UNIFORM;
  p.job_ns = 600 * MS;
  p.deadline_ns = 2 * SECOND;
  for (uint32_t i = 0; i < 8; i++) {
    p.directors = i % 2;
    p.director_lcores = p.worker_lcores = 1 + i / 2 % 2;
    p.service = i < 4 ? SERVICE_GROUP : SERVICE_UNDECLARED;
    play_roomy(p);
    if (p.service == SERVICE_GROUP)
      play_busy(p);
  }
}

/* A service without a queue has a database that is slow for a few seconds. */
static void database(struct plan p) {
  p.workers = 1;
  p.places = PLACES_MAX;
  p.service = SERVICE_UNDECLARED;
  p.deadline_ns = 2 * SECOND;
  p.phases[0] = (struct phase){ .lasts_ns = 6 * SECOND, .load = 0.14 };
  p.phases[1] =
      (struct phase){ .lasts_ns = (2 + p.seed % 6) * SECOND, .load = 0.14, .stall_ns = 2500 * MS };
  p.phases[2] = (struct phase){ .lasts_ns = 5 * SECOND, .load = 0.14 };
  p.phases[3] = (struct phase){ .lasts_ns = 20 * SECOND, .load = 0.14 };
  p.job_ns = 467 * MS;
  for (uint32_t i = 0; i < 12; i++) {
    p.directors = i % 2;
    p.director_lcores = p.worker_lcores = 1 + i / 2 % 2;
    p.jobs = (enum jobs[]){ JOBS_THIRD_LONG, JOBS_UNIFORM, JOBS_FIXED }[i / 4];
    const struct outcome o = world_run(&p);
    judge(&p, 100 * o.of[3].succeeded >= 98 * o.of[3].offered,
          "%u of %u succeed from 5 s after the spell", o.of[3].succeeded, o.of[3].offered);
  }
}

static void goodput(struct plan p) { each_setting(p, play_goodput); }
static void surge(struct plan p) { each_setting(p, play_surge); }
static void batch(struct plan p) { each_setting(p, play_batch); }

/* ---- drawn plans ---- */

static uint32_t between(struct rn_rng *r, uint32_t least, uint32_t most) {
  return least + (uint32_t)rn_rng_below(r, most - least + 1);
}

static uint32_t one_of(struct rn_rng *r, const uint32_t values[static 4]) {
  return values[between(r, 0, 3)];
}

/* Any number of lcores act as one node. */
static void large(struct plan p) {
  struct rn_rng r;
  rn_rng_init(&r, p.seed << 32);
  p.directors = between(&r, 1, 3);
  p.director_lcores = one_of(&r, (uint32_t[]){ 1, 16, 16, LCORES_MAX });
  p.workers = one_of(&r, (uint32_t[]){ 6, 100, 256, WORKERS_MAX });
  p.worker_lcores = p.workers > 100
                        ? between(&r, 1, 2)
                        : one_of(&r, (uint32_t[]){ 1, 4, 16, p.workers > 6 ? 16 : LCORES_MAX });
  p.places = between(&r, 1, 2);
  p.service = between(&r, 0, 1) == 0 ? SERVICE_GROUP : SERVICE_THREADS;
  p.job_ns = one_of(&r, (uint32_t[]){ 100, 300, 1000, 1000 }) * MS;
  p.jobs = JOBS_UNIFORM;
  const uint32_t slots = p.workers * p.places, rounds = 8 + 1000 / slots;

  p.clients = 1000;
  p.phases[0] = (struct phase){ .lasts_ns = rounds * p.job_ns, .load = 0.97 };
  struct outcome o = world_run(&p);
  const uint64_t calls = o.of[0].offered;
  judge(&p,
        2 * o.streams <= 17 * calls && o.worker_wakes <= 4 * calls &&
            o.director_wakes <= 4 * calls && o.idle_ns <= 50 * MS,
        "at 97 %% load %.1f streams a job, %.1f and %.1f wake-ups; a worker idles for %" PRIu64
        " ms",
        (double)o.streams / (double)calls, (double)o.director_wakes / (double)calls,
        (double)o.worker_wakes / (double)calls, o.idle_ns / MS);

  p.phases[0] = (struct phase){ .lasts_ns = p.job_ns, .batch = 8 * slots };
  o = world_run(&p);
  judge(&p, o.took_ns <= 10 * p.job_ns, "a batch of 8 rounds takes %.1f",
        (double)o.took_ns / (double)p.job_ns);

  p.deadline_ns = 4 * p.job_ns;
  p.phases[0] = p.phases[1] = (struct phase){ .lasts_ns = rounds * p.job_ns, .load = 2 };
  o = world_run(&p);
  judge(&p, o.of[1].goodput >= 0.9, "goodput at double load %.0f %%", 100 * o.of[1].goodput);

  p.deadline_ns = 0;
  p.clients = 8;
  p.has_modest = true;
  p.phases[0].load = 1.5;
  p.phases[1] = (struct phase){ 0 };
  o = world_run(&p);
  /* A large pool also starts jobs while the lone one and its claims are on their way. */
  const double meanwhile = (double)(4 * p.rtt_ns * slots) / (double)p.job_ns;
  judge(&p, o.mean_overtaken <= 2 * p.clients + meanwhile,
        "%.1f jobs of 8 batches go before a lone job, and at most %u", o.mean_overtaken,
        o.overtaken);
}

/* Few slots and many lcores, so that an lcore has a call or two, and seldom sees an answer. */
static void sparse(struct plan p) {
  p.jobs = JOBS_UNIFORM;
  p.job_ns = 300 * MS;
  p.clients = 1000;
  for (uint32_t i = 0; i < 3 * 3 * 2 * 2; i++) {
    p.directors = (uint32_t[]){ 0, 1, 3 }[i % 3];
    p.workers = p.directors > 0 ? 6 : 1;
    p.places = 6 / p.workers;
    p.director_lcores = (uint32_t[]){ 1, 16, LCORES_MAX }[i / 3 % 3];
    p.worker_lcores = p.directors > 0 ? 4 : p.director_lcores;
    p.deadline_ns = 4 * p.job_ns;
    p.is_silent = i / 9 % 2 == 1;
    p.phases[0] = p.phases[1] =
        (struct phase){ .lasts_ns = 100 * p.job_ns, .load = i < 18 ? 1.2 : 2 };
    const struct outcome o = world_run(&p);
    judge(&p, o.of[1].goodput >= (i < 18 ? 0.85 : 0.9), "goodput %.0f %% at a load of %g",
          100 * o.of[1].goodput, p.phases[0].load);
  }
}

static void make_up(struct plan *p, struct rn_rng *r) {
  p->directors = between(r, 0, DIRECTORS_MAX);
  p->director_lcores = between(r, 1, between(r, 0, 9) == 0 ? LCORES_MAX : 3);
  p->workers = p->directors == 0 ? 1 : between(r, 1, between(r, 0, 19) == 0 ? 24 : 5);
  p->worker_lcores = between(r, 1, between(r, 0, 9) == 0 ? LCORES_MAX : 4);
  p->places = between(r, 1, 3);
  p->service = (enum service)between(r, 0, p->directors == 0 ? SERVICE_UNDECLARED : SERVICE_MIXED);
  p->strategy = rn_bal_strategies[between(r, 0, RN_STRATEGY_COUNT - 1)];
  p->most = p->service == SERVICE_PLAIN || between(r, 0, 5) == 0 ? between(r, 1, 4) : 0;
  p->queue = between(r, 0, 5) == 0 ? between(r, 16, 100) : p->queue;
  p->job_ns = MS << between(r, 0, 8);
  p->rtt_ns = 100 * US << between(r, 0, 5);
  p->jobs = (enum jobs)between(r, 0, JOBS_TENTH_LONG);
  p->clients = between(r, 1, 12);
  p->two_methods = between(r, 0, 1) == 0;
  p->deadline_ns = between(r, 0, 2) == 0 ? between(r, 2, 40) * p->job_ns : 0;
  p->is_silent = between(r, 0, 1) == 0;
  p->cancelled = between(r, 0, 2) * 0.1;
  p->troubles = between(r, 0, 3) * 4;
  p->has_modest = p->is_checked = true;
  for (struct phase *at = p->phases; at < p->phases + PHASES; at++) {
    at->lasts_ns = 20 * p->job_ns;
    at->load = between(r, 1, 20) * 0.1;
  }
  p->phases[between(r, 0, PHASES - 1)].batch = 500;
}

static void troubles(struct plan p) {
  struct rn_rng r;
  rn_rng_init(&r, p.seed << 32);
  make_up(&p, &r);
  const struct outcome o = world_run(&p);
  /* A round of all clients, places and backlogs; and the rest of a post after a trouble. */
  const uint64_t places = (uint64_t)p.workers * p.places,
                 round = p.clients + places * (1 + 4 * p.rtt_ns / p.job_ns);
  const uint64_t fair = 12 * round * (p.strategy->uses_affinity ? p.workers : 1) +
                        (p.troubles > 0 ? places * 300 * MS / p.job_ns : 0);
  /* A grant expires if its director has crashed, or a reset has overtaken its call. */
  const uint64_t idle_ns = p.troubles > 0 ? 7 * SECOND : 100 * MS + (p.cancelled > 0 ? SECOND : 0);
  const bool may_refuse = p.deadline_ns != 0 || p.queue <= 100;
  judge(&p,
        o.overtaken <= fair && o.streams <= (8 + 4 * p.workers) * (500 + 160 * places) &&
            o.idle_ns <= idle_ns && (may_refuse || o.refused == 0) &&
            (p.troubles > 0 || o.lost + o.unserved == 0),
        "%s, most %u, %u troubles: overtaken by %u of %" PRIu64 ", idle for %" PRIu64
        " ms; %u refused, %u given up, %u lost, %u repeated; %" PRIu64 " streams",
        rn_bal_strategy_name(p.strategy), p.most, p.troubles, o.overtaken, fair, o.idle_ns / MS,
        o.refused, o.late, o.lost, o.repeated, o.streams);
}

int main(int argc, char **argv) {
  static const struct {
    const char *name;
    void (*play)(struct plan p);
    uint32_t seeds;
  } scenarios[] = { { "ideal", ideal, 3 },        { "short", short_jobs, 3 },
                    { "goodput", goodput, 6 },    { "surge", surge, 6 },
                    { "batch", batch, 3 },        { "calm", calm, 30 },
                    { "hits", hits, 4 },          { "spared", spared, 40 },
                    { "tail", tail, 4 },          { "troubles", troubles, 1500 },
                    { "database", database, 12 }, { "large", large, 40 },
                    { "sparse", sparse, 4 } };
  uint32_t played = 0;
  struct seeds asked;
  if (!seeds_asked_for(argc, argv, usage, 0, &asked))
    return 2;
  prints_all = asked.from == asked.to;
  for (size_t i = 0; i < sizeof(scenarios) / sizeof(scenarios[0]); i++) {
    const uint64_t to = asked.to != 0 ? asked.to : (scenarios[i].seeds - 1) / sim_part() + 1;
    for (uint64_t seed = asked.from; seeds_wanted(&asked, scenarios[i].name) && seed <= to;
         seed++, played++)
      scenarios[i].play((struct plan){ .name = scenarios[i].name,
                                       .seed = seed,
                                       .strategy = &rn_bal_least_connections,
                                       .queue = 10000,
                                       .rtt_ns = 400 * US,
                                       .clients = 32 });
  }
  printf("%u seeds, %u failures\n", played, failures);
  return played == 0 || failures > 0;
}
