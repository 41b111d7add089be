/* tools/bench/line_rate.c */
#include "line_rate.h"

#include <errno.h>
#include <limits.h>
#include <math.h>
#include <stdlib.h>
#include <time.h>

#include "crew.h"
#include "loss_search.h"
#include "util/err.h"

/* The search climbs from a load that any link carries. Calls are not dropped like frames, so a
 * trial at the link's rate could leave a backlog of minutes. */
#define FIRST_PER_S       1000.0
#define FIRST_BYTES_PER_S 5e5
#define LOWEST_SHARE      0.05 /* of the highest load with any loss: no result is sought below it */

struct runner {
  struct line_rate report;
  struct bench_crew *crew;
  uint64_t start_ns;
  struct bench_result result;
  int err; /* not RN_OK: no further trial is run */
  char why[BENCH_WHY_BYTES];
  /* Of the current payload: */
  uint32_t payload_bytes;
  struct loss_search search;
  struct line_trial last[LOSS_LOADS_MAX]; /* at each of search.loads */
};

static void stop(struct runner *r, int err, const char *what, const char *cause) {
  if (r->err == RN_OK)
    snprintf(r->why, sizeof(r->why), "%.300s: %.400s", what, cause);
  r->err = err;
}

static double elapsed_s(const struct runner *r) {
  return (double)(rn_client_now() - r->start_ns) / 1e9;
}

/* ---- a trial ---- */

static double us(const struct rn_hist *h, double q) { return (double)rn_hist_quantile(h, q) / 1e3; }

/* Returns the trial, which is valid until the next one; NULL if the run has to end. */
static const struct line_trial *run_trial(struct runner *r, const char *purpose, double per_s,
                                          double seconds) {
  struct line_rate *l = &r->report;
  const struct bench_options *o = l->o;
  const struct bench_result *got = &r->result;
  const struct bench_run run = { .warmup_s = o->warmup_s,
                                 .duration_s = seconds,
                                 .rate_per_s = per_s,
                                 .payload_bytes = r->payload_bytes,
                                 .every_call = true };
  struct line_trial *trials = reallocarray(l->trials, l->trial_count + 1, sizeof(*trials));
  if (trials == NULL)
    return stop(r, RN_ERR_SYS, "the search is not finished", "no memory"), NULL;
  l->trials = trials;
  if (o->time_s > 0 && elapsed_s(r) + seconds > o->time_s)
    stop(r, RN_ERR_TIMEOUT, "the search is not finished",
         "the next trial does not fit into --time");
  if (r->search.count == LOSS_LOADS_MAX)
    stop(r, RN_ERR_LIMIT, "the search is not finished", "too many trials; use a larger --width");
  if (r->err != RN_OK)
    return NULL;
  line_print_start(l, purpose, r->payload_bytes, per_s, seconds);
  bench_crew_run(r->crew, &run, &r->result);
  struct line_trial *t = &trials[l->trial_count++];
  *t = (struct line_trial){ .payload_bytes = r->payload_bytes,
                            .offered_per_s = per_s,
                            .calls = got->calls,
                            .seconds = seconds,
                            .p50_us = us(&got->latency, 0.5),
                            .p99_us = us(&got->latency, 0.99),
                            .p999_us = us(&got->latency, 0.999),
                            .max_us = us(&got->latency, 1),
                            .client_busy_pct = got->busiest_pct,
                            .client_waits =
                                2 * got->client_cpu_s<seconds * o->cores - got->client_idle_s,
                                                      .client_delays = 2 * got->client_ns>
                                        got->call_ns,
                            .errors = got->errors,
                            .refused = got->refused,
                            .fault = line_fault_of(o, got, per_s),
                            .traffic = got->traffic };
  if (t->traffic.counted)
    l->peer = t->traffic;
  if (got->lost)
    stop(r, RN_ERR_CLOSED, "the node is gone", got->first_error);
  else if (per_s <= r->search.first_per_s && got->calls == 0 && got->errors > 0)
    stop(r, RN_ERR_REFUSED, "every call fails", got->first_error);
  if (r->err != RN_OK)
    line_print_outcome(l, t, false);
  return r->err == RN_OK ? t : NULL;
}

/* ---- a payload ---- */

/* False: the run has ended before the goal had its result. */
static bool pursue(struct runner *r, const char *purpose, struct loss_goal *goal) {
  for (struct loss_load load; loss_search_next(&r->search, goal, &load);) {
    const struct line_trial *t = run_trial(r, purpose, load.per_s, load.trial_s);
    /* This may have been a pause. A second short trial costs less than the long ones that would
     * show it. */
    if (t != NULL && t->fault == LINE_BEHIND && load.trial_s < r->search.final_s) {
      line_print_outcome(&r->report, t, false);
      t = run_trial(r, purpose, load.per_s, load.trial_s);
    }
    if (t == NULL)
      return false;
    load.overloaded = t->fault != LINE_NO_FAULT;
    for (enum bench_direction d = 0; d < BENCH_DIRECTIONS; d++) {
      load.packets[d] = t->traffic.way[d].packets;
      load.lost[d] = t->traffic.way[d].lost;
    }
    const uint32_t idx = loss_search_add(&r->search, &load);
    r->last[idx] = *t;
    line_print_outcome(&r->report, t, loss_passes(&r->search.loads[idx], goal->ratio));
  }
  return true;
}

/* The last trial at a bound, with the packets and losses of all trials there. */
static struct line_trial trial_at(const struct runner *r, const struct loss_load *bound) {
  if (bound == NULL)
    return (struct line_trial){ 0 };
  struct line_trial t = r->last[bound - r->search.loads];
  for (enum bench_direction d = 0; d < BENCH_DIRECTIONS; d++) {
    t.traffic.way[d].packets = bound->packets[d];
    t.traffic.way[d].lost = bound->lost[d];
  }
  return t;
}

static void find_row(struct runner *r, double loss_pct, double lowest_per_s, struct line_row *row) {
  struct loss_goal goal = { .ratio = loss_pct / 100,
                            .lowest_per_s = lowest_per_s,
                            .confirms = true };
  *row = (struct line_row){ .payload_bytes = r->payload_bytes,
                            .name = "NDR",
                            .loss_pct = loss_pct,
                            .lowest_per_s = lowest_per_s };
  if (loss_pct > 0)
    snprintf(row->name, sizeof(row->name), "PDR %g %%", loss_pct);
  row->finished = pursue(r, row->name, &goal);
  if (!row->finished)
    return;
  row->lower = trial_at(r, goal.lower);
  row->upper = trial_at(r, goal.upper);
  row->limit = line_limit_of(r->report.o, &row->lower, &row->upper);
}

static void measure_latencies(struct runner *r, struct line_row *row) {
  static const double shares[LINE_SHARES] = { 0.1, 0.5, 0.9 };
  for (int i = 0; i < LINE_SHARES && row->lower.offered_per_s > 0; i++) {
    const struct line_trial *t = run_trial(r, "latency", shares[i] * row->lower.offered_per_s,
                                           sqrt(r->search.short_s * r->search.final_s));
    if (t == NULL)
      return;
    row->below[i] = *t;
    line_print_outcome(&r->report, t, t->fault == LINE_NO_FAULT);
  }
}

/* The highest ratio goes first: its confirmation often serves the others too. False: no ratio has a
 * result. */
static bool measure_payload(struct runner *r, uint32_t payload_bytes) {
  const struct bench_options *o = r->report.o;
  struct line_row *rows = &r->report.rows[r->report.row_count], *highest = &rows[o->loss_count - 1];
  struct loss_goal any = { .ratio = 1, .lowest_per_s = LOSS_LOWEST_PER_S };
  r->payload_bytes = payload_bytes;
  r->search = (struct loss_search){ .first_per_s = fmax(
                                        LOSS_LOWEST_PER_S,
                                        fmin(FIRST_PER_S, FIRST_BYTES_PER_S / (payload_bytes + 1))),
                                    .short_s = o->duration_s,
                                    .final_s = o->confirm_s,
                                    .width = o->width_pct / 100 };
  (void)pursue(r, "any loss", &any);
  const double lowest_per_s =
      fmax(LOSS_LOWEST_PER_S, any.lower != NULL ? LOWEST_SHARE * any.lower->per_s : 0);
  for (uint32_t i = o->loss_count; i-- > 0;)
    find_row(r, o->losses_pct[i], lowest_per_s, &rows[i]);
  measure_latencies(r, highest);
  r->report.row_count += o->loss_count;
  r->report.seconds = elapsed_s(r);
  return highest->lower.offered_per_s > 0;
}

/* ---- the run ---- */

/* Without results this only tries the files, and leaves an earlier report as it is. */
static void write_files(struct runner *r) {
  static const struct {
    const char *ending;
    void (*write)(const struct line_rate *l, FILE *out);
  } files[] = { { "txt", line_write_table },
                { "json", line_write_json },
                { "svg", line_write_plot } };
  const struct line_rate *l = &r->report;
  for (size_t i = 0; l->o->report != NULL && i < sizeof(files) / sizeof(files[0]); i++) {
    char path[PATH_MAX + 8];
    snprintf(path, sizeof(path), "%s.%s", l->o->report, files[i].ending);
    FILE *f = fopen(path, l->row_count > 0 ? "we" : "ae");
    if (f != NULL && l->row_count > 0)
      files[i].write(l, f);
    if (f == NULL || fclose(f) != 0)
      stop(r, RN_ERR_SYS, path, strerror(errno));
  }
}

static void measure_all(struct runner *r) {
  const struct bench_options *o = r->report.o;
  const char *refusal = bench_crew_count(r->crew);
  bool all_found = true;
  if (refusal != NULL) {
    stop(r, RN_ERR_REFUSED,
         "to count loss, the server must have and allow the method " RN_COUNTERS_METHOD, refusal);
    return;
  }
  for (uint32_t i = 0; i < o->payload_count; i++) {
    all_found &= measure_payload(r, o->payloads[i]);
    write_files(r);
  }
  (o->json ? line_write_json : line_write_table)(&r->report, stdout);
  fflush(stdout);
  if (!all_found)
    stop(r, RN_ERR_LIMIT, "a payload has no result", "even the lowest load fails");
}

int bench_line_rate(struct bench_options *o, char *why, size_t why_bytes) {
  struct runner *r = calloc(1, sizeof(*r));
  struct tm utc;
  if (r == NULL)
    return snprintf(why, why_bytes, "no memory"), RN_ERR_SYS;
  r->report.o = o;
  r->start_ns = rn_client_now();
  strftime(r->report.started, sizeof(r->report.started), "%FT%TZ",
           gmtime_r(&(time_t){ time(NULL) }, &utc));
  write_files(r);
  if (r->err == RN_OK)
    r->err = bench_crew_open(o, &bench_calls, &r->crew, r->why, sizeof(r->why));
  if (r->err == RN_OK)
    measure_all(r);
  bench_crew_close(r->crew);
  const int err = r->err;
  snprintf(why, why_bytes, "%s", r->why);
  free(r->report.trials);
  free(r);
  return err;
}
