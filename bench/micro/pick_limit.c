/* bench/micro/pick_limit.c: the time in which least_connections chooses a worker, on a director
 * with one lcore or many.
 *
 * The main thread is lcore 0. It keeps four calls open for each worker: it ends the oldest, and
 * picks for a new one. Meanwhile a second thread does the same for all other lcores in turn, so
 * their counts change. Both work for about a microsecond between two picks, as a director does.
 * One thread makes fewer changes than many lcores would, so the figures are lower bounds.
 * No call joins a batch: the strategy chooses each time. */
#include "bench/micro/rounds.h"
#include "bench/micro/workers.h"
#include "bench/wire.h"
#include "cluster/balance/balance.h"
#include "harness/peer.h"
#include "util/layout.h"

#include <pthread.h>
#include <sched.h>

#define OPEN      4u              /* calls for each worker and lcore */
#define TURN      16u             /* picks that have the same time, as in a turn of an lcore */
#define WORK_NS   UINT64_C(1000)  /* between two picks */
#define STOLEN_NS UINT64_C(50000) /* a longer pick has lost its core, and is left out */

struct lcore {
  struct rn_bal *bal;
  struct rn_bal_ticket *tickets;
  uint32_t open; /* tickets, once all are used */
  uint64_t picks;
};

struct director {
  uint32_t worker_count, lcore_count;
  struct lcore *lcores;
  _Atomic bool stops;
  uint64_t other_picks; /* by the second thread */
  double ns[ROUNDS_MAX];
  uint64_t picks; /* timed */
};

/* Pages of its own, so that no two objects share a cache line. */
static void *zeroed(size_t bytes) { return region_new(rn_round64(bytes)); }

/* ---- picks ---- */

/* Each lcore's time follows its picks, so its calls take the same time on any machine. */
static void pick(struct lcore *l) {
  const uint64_t now_ns = (1 + l->picks / TURN) * TURN * WORK_NS;
  struct rn_bal_ticket *t = &l->tickets[l->picks % l->open];
  if (l->picks++ >= l->open)
    rn_bal_done(l->bal, t, RN_BAL_GOOD, now_ns);
  must(rn_bal_pick(l->bal, &(struct rn_bal_ask){ .now_ns = now_ns }, t), "a pick");
}

static void work_from(uint64_t began_ns) {
  while (clock_ns() - began_ns < WORK_NS)
    continue;
}

static void *run_others(void *arg) {
  struct director *d = arg;
  uint64_t picks = 0;
  for (uint32_t i = 0; !atomic_load_explicit(&d->stops, memory_order_relaxed); i++) {
    pick(&d->lcores[1 + i % (d->lcore_count - 1)]);
    picks++;
    work_from(clock_ns());
  }
  d->other_picks += picks;
  return NULL;
}

/* The mean time of one end and one pick, without that of reading the clock. */
static double time_picks(struct director *d, double seconds) {
  struct lcore l = d->lcores[0];
  const uint64_t end_ns = clock_ns() + (uint64_t)(seconds * 1e9);
  uint64_t count = 0, sum_ns = 0, reading_ns = 0;
  while (count == 0 || clock_ns() < end_ns) {
    const uint64_t first_ns = clock_ns(), began_ns = clock_ns();
    pick(&l);
    const uint64_t ended_ns = clock_ns();
    if (ended_ns - first_ns < STOLEN_NS) {
      count++;
      sum_ns += ended_ns - began_ns;
      reading_ns += began_ns - first_ns;
    }
    work_from(ended_ns);
  }
  d->lcores[0] = l;
  d->picks += count;
  return ((double)sum_ns - (double)reading_ns) / (double)count;
}

/* The nth core that the process could use at first, or the last of them. */
static cpu_set_t core(int nth) {
  static cpu_set_t allowed;
  cpu_set_t one = { 0 };
  if (CPU_COUNT(&allowed) == 0 && sched_getaffinity(0, sizeof(allowed), &allowed) != 0)
    err(1, "the cores of this process");
  for (size_t cpu = 0; cpu < CPU_SETSIZE && nth >= 0; cpu++) {
    if (CPU_ISSET(cpu, &allowed)) {
      CPU_ZERO(&one);
      CPU_SET(cpu, &one);
      nth--;
    }
  }
  return one;
}

static double run_round(struct director *d, double seconds) {
  const cpu_set_t second = core(1);
  pthread_t others;
  if (d->lcore_count == 1)
    return time_picks(d, seconds);
  d->stops = false;
  if (pthread_create(&others, NULL, run_others, d) != 0 ||
      pthread_setaffinity_np(others, sizeof(second), &second) != 0)
    errx(1, "cannot start a thread");
  const double ns = time_picks(d, seconds);
  d->stops = true;
  pthread_join(others, NULL);
  return ns;
}

/* ---- a director ---- */

static void director_init(struct director *d, uint32_t workers, uint32_t lcores) {
  const struct rn_bal_config cfg = rn_bal_defaults(&rn_bal_least_connections);
  const struct rn_worker_set *set = workers_new(workers, NULL, NULL);
  void *shared = zeroed(rn_load_shared_bytes(lcores, RN_LOAD_SLOTS_MAX));
  d->worker_count = workers;
  d->lcore_count = lcores;
  d->lcores = zeroed(lcores * sizeof(struct lcore));
  for (uint32_t i = 0; i < lcores; i++) {
    struct lcore *l = &d->lcores[i];
    struct rn_load *load;
    *l = (struct lcore){ .open = OPEN * workers };
    l->tickets = zeroed(l->open * sizeof(struct rn_bal_ticket));
    must(rn_load_init(zeroed(rn_load_footprint(RN_LOAD_SLOTS_MAX)), shared, lcores,
                      RN_LOAD_SLOTS_MAX, i, &load),
         "the counts");
    must(rn_bal_init(zeroed(rn_bal_footprint(workers)), workers, &cfg, load, i, &l->bal),
         "a balancer");
    must(rn_bal_adopt(l->bal, set), "a balancer");
    while (l->picks < l->open)
      pick(l);
  }
}

static void print(const struct rounds *r, struct director *d, bool first) {
  const double median = rounds_median(d->ns, r->rounds);
  const double others = (double)d->other_picks / (double)d->picks;
  if (first && !r->json)
    printf("%8s %8s %10s %10s %10s %18s\n", "workers", "lcores", "ns/pick", "min", "max",
           "other picks/pick");
  if (r->json)
    printf("%s  {\"workers\": %u, \"lcores\": %u, \"ns_per_pick\": %.1f, \"min\": %.1f, "
           "\"max\": %.1f, \"other_picks_per_pick\": %.2f}",
           first ? "[\n" : ",\n", d->worker_count, d->lcore_count, median, d->ns[0],
           d->ns[r->rounds - 1], others);
  else
    printf("%8u %8u %10.1f %10.1f %10.1f %18.2f\n", d->worker_count, d->lcore_count, median,
           d->ns[0], d->ns[r->rounds - 1], others);
}

/* ---- the command line ---- */

struct options {
  struct rounds r;
  struct rounds_list workers, lcores;
};

static error_t parse(int key, char *arg, struct argp_state *state) {
  struct options *o = state->input;
  switch (key) {
  case ARGP_KEY_INIT:
    state->child_inputs[0] = &o->r;
    return 0;
  case 'w':
    rounds_add(state, &o->workers, rounds_number(state, "--workers", arg, 1, RN_BAL_WORKERS_MAX));
    return 0;
  case 'l':
    rounds_add(state, &o->lcores, rounds_number(state, "--lcores", arg, 1, RN_LOAD_LCORES_MAX));
    return 0;
  case ARGP_KEY_ARG:
    argp_error(state, "there are only options: %s", arg);
    return 0;
  default:
    return ARGP_ERR_UNKNOWN;
  }
}

int main(int argc, char **argv) {
  static const struct argp_option opts[] = {
    { "workers", 'w', "N", 0, "may be repeated (default 10 and 64)", 0 },
    { "lcores", 'l', "N", 0, "of the director; may be repeated (default 1 and 32)", 0 },
    { 0 },
  };
  static const struct argp rounds_argp = { .options = rounds_options + 1, .parser = rounds_parse };
  static const struct argp_child children[] = { { .argp = &rounds_argp }, { 0 } };
  static const struct argp argp = {
    .options = opts,
    .parser = parse,
    .doc = "Time in which least_connections ends one call and chooses the worker of the next. "
           "Needs two cores.\vexample: pick_limit --workers 10 --lcores 1 --lcores 32 --json",
    .children = children
  };
  struct options o = { 0 };
  argp_parse(&argp, argc, argv, 0, NULL, &o);
  if (o.workers.count == 0)
    o.workers = (struct rounds_list){ 2, { 10, 64 } };
  if (o.lcores.count == 0)
    o.lcores = (struct rounds_list){ 2, { 1, 32 } };
  const cpu_set_t first = core(0), second = core(1);
  if (CPU_EQUAL(&first, &second))
    warnx("there is only one core, so no count changes during a pick");
  (void)sched_setaffinity(0, sizeof(first), &first);
  const int count = o.workers.count * o.lcores.count;
  struct director *all = zeroed((size_t)count * sizeof(*all));
  for (int i = 0; i < count; i++)
    director_init(&all[i], o.workers.values[i / o.lcores.count],
                  o.lcores.values[i % o.lcores.count]);
  for (int r = 0; r < o.r.rounds; r++) {
    for (int i = 0; i < count; i++)
      all[i].ns[r] = run_round(&all[i], o.r.seconds);
  }
  for (int i = 0; i < count; i++)
    print(&o.r, &all[i], i == 0);
  if (o.r.json)
    printf("\n]\n");
  return 0;
}
