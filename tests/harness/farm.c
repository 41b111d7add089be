/* tests/harness/farm.c */
#include "harness/farm.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/err.h"
#include "util/hist.h"
#include "util/rng.h"

enum stage { TO_WORKER, AT_WORKER, TO_DIRECTOR };

struct call {
  uint64_t until_ns; /* the end of its stage */
  uint64_t done_ns;  /* at the worker */
  enum stage stage;
  uint32_t lcore, worker;
  bool measured, direct;
  struct rn_bal_report report;
  struct rn_bal_ticket ticket;
};

struct farm {
  struct farm_config cfg;
  uint32_t lcores; /* of all directors */
  uint8_t *shared;
  struct rn_load **load;
  struct rn_bal **bal;
  struct rn_worker_set *pool;
  uint64_t *free_ns;             /* when each thread of each worker has finished its calls */
  struct rn_bal_report *reports; /* of each worker */
  struct call *calls;            /* a heap by until_ns */
  uint32_t count, cap;
  struct rn_rng rng;
  struct rn_hist latencies;
  uint64_t begin_ns, end_ns, answered, came, came_slow;
  uint64_t core_free_ns;                 /* with wake_ns */
  uint64_t round_ns[RN_BAL_WORKERS_MAX]; /* in_rounds: when each worker's last round begins */
};

struct farm_config farm_defaults(const struct rn_bal_strategy *strategy) {
  return (struct farm_config){ .strategy = strategy,
                               .workers = 5,
                               .slow_workers = 1,
                               .threads = 1,
                               .directors = 1,
                               .lcores = 1,
                               .service_ns = 1000000,
                               .slow = 1,
                               .wire_ns = 50000,
                               .load = 0.5,
                               .seconds = 20,
                               .seed = 1 };
}

static void *mem_of(size_t bytes) {
  void *mem = aligned_alloc(64, (bytes + 63) & ~(size_t)63);
  if (mem == NULL)
    abort();
  memset(mem, 0, bytes);
  return mem;
}

static void must(bool ok) {
  if (!ok) {
    fprintf(stderr, "the simulation does not work\n");
    abort();
  }
}

/* ---- calls in flight ---- */

static void push(struct farm *f, const struct call *c) {
  if (f->count == f->cap) {
    f->cap = f->cap == 0 ? 1024 : 2 * f->cap;
    f->calls = realloc(f->calls, f->cap * sizeof(*f->calls));
    must(f->calls != NULL);
  }
  uint32_t at = f->count++;
  for (; at > 0 && c->until_ns < f->calls[(at - 1) / 2].until_ns; at = (at - 1) / 2)
    f->calls[at] = f->calls[(at - 1) / 2];
  f->calls[at] = *c;
}

static struct call pop(struct farm *f) {
  struct call first = f->calls[0], last = f->calls[--f->count];
  uint32_t at = 0;
  for (uint32_t child; (child = 2 * at + 1) < f->count; at = child) {
    child += child + 1 < f->count && f->calls[child + 1].until_ns < f->calls[child].until_ns;
    if (last.until_ns <= f->calls[child].until_ns)
      break;
    f->calls[at] = f->calls[child];
  }
  f->calls[at] = last;
  return first;
}

static void answer(struct farm *f, struct call *c) {
  if (!f->cfg.mute)
    rn_bal_reported(f->bal[c->lcore], &c->ticket, c->report, c->until_ns);
  rn_bal_done(f->bal[c->lcore], &c->ticket, RN_BAL_GOOD, c->until_ns);
  f->answered += c->until_ns >= f->begin_ns && c->until_ns < f->end_ns;
  if (c->measured)
    rn_hist_add(&f->latencies, c->until_ns - c->ticket.begin_ns);
}

/* Takes the next call to its next stage. */
static void step(struct farm *f) {
  struct call c = pop(f);
  struct rn_bal_report *load = &f->reports[c.worker];
  if (c.stage == TO_DIRECTOR) {
    if (!c.direct)
      answer(f, &c);
    return;
  }
  if (c.stage == AT_WORKER && f->cfg.in_rounds) {
    const uint64_t last_ns = f->round_ns[c.worker];
    c.done_ns = c.done_ns > last_ns ? f->free_ns[c.worker] : last_ns;
  }
  if (c.stage == TO_WORKER) {
    load->open_count++;
    c.until_ns = c.done_ns;
  } else {
    const uint64_t took_ns = c.done_ns - c.ticket.begin_ns - f->cfg.wire_ns;
    load->open_count--;
    load->latency_ns = load->latency_ns == 0 ? took_ns : (15 * load->latency_ns + took_ns) / 16;
    c.report = *load;
    c.until_ns = c.done_ns + f->cfg.wire_ns;
  }
  c.stage++;
  push(f, &c);
}

/* ---- the world ---- */

static uint64_t around(struct farm *f, double mean_ns) {
  return (uint64_t)(-log(1 - rn_rng_unit(&f->rng)) * mean_ns);
}

static void send_to_worker(struct farm *f, struct call *c, uint64_t now_ns) {
  uint64_t *threads = &f->free_ns[c->worker * f->cfg.threads], *free_ns = threads;
  for (uint32_t i = 1; i < f->cfg.threads; i++)
    free_ns = threads[i] < *free_ns ? &threads[i] : free_ns;
  uint64_t there_ns = now_ns + f->cfg.wire_ns;
  const bool is_slow = c->worker < f->cfg.slow_workers && now_ns >= f->cfg.slow_from_ns;
  uint64_t job_ns = around(f, (double)f->cfg.service_ns * (is_slow ? f->cfg.slow : 1));
  if (f->cfg.miss_one_in != 0 && rn_rng_below(&f->rng, f->cfg.miss_one_in) == 0)
    job_ns += f->cfg.miss_ns;
  if (f->cfg.wake_ns != 0 && *free_ns < there_ns) {
    f->core_free_ns = (f->core_free_ns > there_ns ? f->core_free_ns : there_ns) + f->cfg.wake_ns;
    *free_ns = f->core_free_ns;
  }
  if (f->round_ns[c->worker] < there_ns)
    f->round_ns[c->worker] = *free_ns > there_ns ? *free_ns : there_ns;
  f->core_free_ns += job_ns;
  *free_ns = (*free_ns > there_ns ? *free_ns : there_ns) + job_ns;
  c->until_ns = there_ns;
  c->done_ns = *free_ns;
  push(f, c);
}

static void burst(struct farm *f, uint64_t now_ns) {
  if (rn_rng_below(&f->rng, f->cfg.burst) != 0)
    return;
  struct call c = { .direct = true,
                    .worker = (uint32_t)rn_rng_below(&f->rng, f->cfg.workers),
                    .ticket.begin_ns = now_ns };
  for (uint32_t i = 0; i < f->cfg.burst; i++)
    send_to_worker(f, &c, now_ns);
}

static void arrive(struct farm *f, uint64_t now_ns) {
  if (f->cfg.burst > 0 && rn_rng_below(&f->rng, 10) == 0) {
    burst(f, now_ns);
    return;
  }
  struct call c = { .lcore = (uint32_t)rn_rng_below(&f->rng, f->lcores),
                    .measured = now_ns >= f->begin_ns && now_ns < f->end_ns };
  struct rn_bal_ask ask = {
    .now_ns = now_ns, .affinity = rn_rng_next(&f->rng), .method = "job", .method_bytes = 3
  };
  must(rn_bal_pick(f->bal[c.lcore], &ask, &c.ticket) == RN_OK);
  c.worker = rn_bal_worker_of(f->bal[c.lcore], &c.ticket)->slot;
  f->came += c.measured;
  f->came_slow += c.measured && c.worker < f->cfg.slow_workers;
  send_to_worker(f, &c, now_ns);
}

static void open_farm(struct farm *f, const struct farm_config *cfg) {
  static struct rn_bal_spec specs[RN_BAL_WORKERS_MAX];
  static char ids[RN_BAL_WORKERS_MAX][16];
  const struct rn_worker_set *pool;
  struct rn_bal_config bal = rn_bal_defaults(cfg->strategy);
  bal.batch = cfg->batch;
  f->cfg = *cfg;
  rn_rng_init(&f->rng, cfg->seed);
  for (uint32_t i = 0; i < cfg->workers; i++) {
    int n = snprintf(ids[i], sizeof(ids[i]), "worker-%u", i);
    specs[i] = (struct rn_bal_spec){
      .worker = { .key = rn_bal_key(ids[i], (size_t)n), .weight = 1, .slot = (uint16_t)i },
      .id = ids[i],
      .id_len = (uint8_t)n,
    };
  }
  size_t bytes = rn_worker_set_bytes(cfg->workers, 16 * cfg->workers);
  f->pool = mem_of(bytes);
  must(rn_worker_set_form(f->pool, bytes, 1, 0, specs, cfg->workers, &pool) == RN_OK);
  const size_t shared_bytes = rn_load_shared_bytes(cfg->lcores, cfg->workers);
  f->lcores = cfg->directors * cfg->lcores;
  f->shared = mem_of(cfg->directors * shared_bytes);
  f->load = mem_of(f->lcores * sizeof(*f->load));
  f->bal = mem_of(f->lcores * sizeof(*f->bal));
  f->free_ns = mem_of(cfg->workers * cfg->threads * sizeof(*f->free_ns));
  f->reports = mem_of(cfg->workers * sizeof(*f->reports));
  for (uint32_t i = 0; i < f->lcores; i++) {
    must(rn_load_init(mem_of(rn_load_footprint(cfg->workers)),
                      f->shared + i / cfg->lcores * shared_bytes, cfg->lcores, cfg->workers,
                      i % cfg->lcores, &f->load[i]) == RN_OK);
    must(rn_bal_init(mem_of(rn_bal_footprint(cfg->workers)), cfg->workers, &bal, f->load[i],
                     rn_rng_next(&f->rng), &f->bal[i]) == RN_OK);
    must(rn_bal_adopt(f->bal[i], pool) == RN_OK);
  }
}

static void close_farm(struct farm *f) {
  for (uint32_t i = 0; i < f->lcores; i++) {
    must(rn_bal_check(f->bal[i]) == RN_OK && rn_load_check(f->load[i]) == RN_OK);
    free(f->bal[i]);
    free(f->load[i]);
  }
  free(f->bal);
  free(f->load);
  free(f->pool);
  free(f->shared);
  free(f->free_ns);
  free(f->reports);
  free(f->calls);
  free(f);
}

struct farm_result farm_run(const struct farm_config *cfg) {
  struct farm *f = mem_of(sizeof(*f));
  open_farm(f, cfg);
  double capacity = (cfg->workers - cfg->slow_workers + cfg->slow_workers / cfg->slow) *
                    cfg->threads * 1e9 / (double)cfg->service_ns;
  double gap_ns = 1e9 * (cfg->together > 0 ? cfg->together : 1) / (capacity * cfg->load);
  f->begin_ns = (uint64_t)(cfg->seconds * 1e8);
  f->end_ns = f->begin_ns + (uint64_t)(cfg->seconds * 1e9);
  for (uint64_t now_ns = around(f, gap_ns); now_ns < f->end_ns; now_ns += around(f, gap_ns)) {
    while (f->count > 0 && f->calls[0].until_ns <= now_ns)
      step(f);
    do
      arrive(f, now_ns);
    while (cfg->together > 1 && rn_rng_below(&f->rng, cfg->together) != 0);
  }
  while (f->count > 0)
    step(f);
  const struct rn_bal_stats *stats = rn_bal_stats(f->bal[0]);
  struct farm_result r = {
    .capacity_per_s = capacity,
    .offered_per_s = (double)f->came / cfg->seconds,
    .answered_per_s = (double)f->answered / cfg->seconds,
    .p50_ms = (double)rn_hist_quantile(&f->latencies, 0.5) / 1e6,
    .p99_ms = (double)rn_hist_quantile(&f->latencies, 0.99) / 1e6,
    .slow_share = (double)f->came_slow / (double)f->came,
    .batched_share = (double)stats->batched / (double)stats->picks,
  };
  close_farm(f);
  return r;
}
