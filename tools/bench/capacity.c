/* tools/bench/capacity.c: runs the trials that the search asks for, then measures latencies at
 * shares of the load that it found. */
#include "capacity.h"
#include "crew.h"
#include "util/err.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define GUESSES        5 /* closed-loop trials to guess the first load; the best counts */
#define LATENCY_TRIALS 3 /* at each share */
/* A trial lasts longer than --duration if it would have fewer than TRIAL_CALLS calls, but at most
 * TRIAL_MOST_S. */
#define TRIAL_CALLS  1000
#define TRIAL_MOST_S 1.0
/* At least this many trials have to fit into --time, those for latencies included. */
#define TRIALS_LEAST 25
/* The lowest load that is tried, as a share of the closed loop's rate. If even this load is too
 * much, the latency limit cannot be met, or the machine is too busy. */
#define LOWEST_SHARE 0.01
/* If the client causes more than this share of the calls' time, it is to blame for a bad trial. */
#define CLIENT_SHARE 0.5

static struct search_trial judge(const struct bench_options *o, const struct bench_result *r) {
  /* The answers keep up if the number of waiting calls does not grow. It may grow by 2 % of the
   * calls (a step of the search) and by 10 calls (chance). */
  bool kept_up = r->behind <= (int64_t)(r->due / 50 + 10);
  return (struct search_trial){
    .bad = { r->errors > 0 || !kept_up, rn_hist_quantile(&r->latency, 0.99) > o->p99_ns },
    .client = r->client_ns > CLIENT_SHARE * r->call_ns,
  };
}

/* per_s: 0 for a closed loop. */
static void run_trial(struct bench_crew *crew, const struct bench_options *o,
                      const struct capacity *c, double per_s, struct bench_result *r) {
  const struct bench_run run = { .warmup_s = o->warmup_s,
                                 .duration_s = c->trial_s,
                                 .rate_per_s = per_s,
                                 .payload_bytes = o->payload_bytes,
                                 .every_call = per_s > 0 };
  bench_crew_run(crew, &run, r);
}

/* Calls per second in a closed loop. */
static double guess(struct bench_crew *crew, const struct bench_options *o,
                    const struct capacity *c, struct bench_result *r) {
  double best = 0;
  for (int i = 0; i < GUESSES && !r->lost; i++) {
    run_trial(crew, o, c, 0, r);
    best = fmax(best, (double)r->calls / c->trial_s);
  }
  return best;
}

/* Runs the search. Ends early enough to leave time for the trials that measure latencies. */
static int search_load(struct bench_crew *crew, const struct bench_options *o, uint64_t start_ns,
                       struct search *search, struct capacity *c, struct bench_result *r) {
  c->trial_s = o->duration_s;
  const double first_per_s = guess(crew, o, c, r);
  c->lowest_per_s = fmax(LOWEST_SHARE * first_per_s, SEARCH_LOWEST_PER_S);
  c->trial_s = fmax(o->duration_s, fmin(TRIAL_CALLS / first_per_s, TRIAL_MOST_S));
  const double trials_after = 1 + LATENCY_TRIALS * CAPACITY_SHARES;
  const double search_s = o->time_s - trials_after * (o->warmup_s + c->trial_s);
  search_init(search, first_per_s, c->lowest_per_s);
  for (double per_s; !r->lost && (per_s = search_next(search)) > 0 &&
                     (double)(rn_client_now() - start_ns) < search_s * 1e9;) {
    run_trial(crew, o, c, per_s, r);
    const struct search_trial t = judge(o, r);
    search_add(search, &t);
    if (!t.bad[SEARCH_NO_FAILURE] && per_s > c->best[1].per_s) {
      c->best[1] = c->best[0];
      c->best[per_s <= c->best[0].per_s] = (struct capacity_best){ per_s, r->traffic };
    }
    report_trial(o, search->trials, per_s, r, &t);
  }
  return r->lost ? RN_ERR_CLOSED : RN_OK;
}

/* Trials in which calls failed say nothing about latencies. */
static void measure_latencies(struct bench_crew *crew, const struct bench_options *o,
                              uint64_t start_ns, struct capacity *c, struct bench_result *r) {
  static const double shares[CAPACITY_SHARES] = { 0.1, 0.5, 0.9 };
  double of = c->found[SEARCH_LATENCY].per_s;
  if (of == 0 &&
      c->found[SEARCH_LATENCY].end != SEARCH_CLIENT) /* else the latencies would be the client's */
    of = c->found[SEARCH_NO_FAILURE].per_s;
  for (int i = 0; of > 0 && i < CAPACITY_SHARES; i++) {
    struct capacity_latency *l = &c->at[i];
    l->share = shares[i];
    l->per_s = of * shares[i];
    for (int n = 0;
         n < LATENCY_TRIALS && !r->lost && (double)(rn_client_now() - start_ns) < o->time_s * 1e9;
         n++) {
      run_trial(crew, o, c, l->per_s, r);
      if (!r->lost && r->errors == 0)
        rn_hist_merge(&l->latency, &r->latency);
    }
  }
}

int bench_capacity(struct bench_options *o, char *why, size_t why_bytes) {
  struct bench_crew *crew = NULL;
  const double least_s = TRIALS_LEAST * (o->warmup_s + o->duration_s);
  if (o->time_s < least_s) {
    snprintf(why, why_bytes, "--time %g is too short for trials of %g s: it has to be %g or more",
             o->time_s, o->warmup_s + o->duration_s, least_s);
    return RN_ERR_INVAL;
  }
  struct capacity *c = calloc(1, sizeof(*c));
  struct bench_result *r = calloc(1, sizeof(*r));
  struct search *search = calloc(1, sizeof(*search));
  int err = bench_crew_open(o, &bench_calls, &crew, why, why_bytes);
  if (err == RN_OK) {
    uint64_t start_ns = rn_client_now();
    err = search_load(crew, o, start_ns, search, c, r);
    if (err != RN_OK)
      snprintf(why, why_bytes, "%s", r->first_error);
    for (enum search_goal goal = 0; goal < SEARCH_GOAL_COUNT; goal++)
      c->found[goal] = search_result(search, goal);
    c->trials = search->trials;
    c->disturbed = search->disturbed;
    if (err == RN_OK)
      measure_latencies(crew, o, start_ns, c, r);
    c->seconds = (double)(rn_client_now() - start_ns) / 1e9;
  }
  bench_crew_close(crew);
  if (err == RN_OK)
    report_capacity(o, c);
  if (err == RN_OK && c->found[SEARCH_NO_FAILURE].end == SEARCH_BELOW_LOWEST) {
    snprintf(why, why_bytes, "no load is sustained%s%s", r->first_error[0] != '\0' ? ": " : "",
             r->first_error);
    err = RN_ERR_LIMIT;
  }
  free(search);
  free(r);
  free(c);
  return err;
}
