/* tools/bench/capacity.h: the highest load that a server sustains, and latencies below it. */
#pragma once
#include "bench.h"
#include "search.h"

#define CAPACITY_SHARES 3

/* Latencies below the highest load. */
struct capacity_latency {
  double share, per_s; /* share of the highest load; in calls per second, 0: not measured */
  struct rn_hist latency;
};

struct capacity {
  struct search_result found[SEARCH_GOAL_COUNT]; /* the highest load for each goal */
  struct capacity_latency at[CAPACITY_SHARES];
  /* The two highest loads without a failed call. The second one is the result. */
  struct capacity_best {
    double per_s;
    struct bench_traffic traffic;
  } best[2];
  double lowest_per_s; /* no smaller load was tried */
  double trial_s;      /* measured time of a trial */
  uint32_t trials;     /* of the search */
  uint32_t disturbed;  /* how often a load below the result was too much */
  double seconds;      /* total time */
};

/* Searches for the highest load, measures latencies below it, and prints both. RN_OK, or an error
 * with why. */
int bench_capacity(struct bench_options *o, char *why, size_t why_bytes);

/* report_capacity.c: print one trial, and the result. */
void report_trial(const struct bench_options *o, uint32_t number, double per_s,
                  const struct bench_result *r, const struct search_trial *t);
void report_capacity(const struct bench_options *o, const struct capacity *c);
