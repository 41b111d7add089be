/* tools/bench/loss_search.h: finds the highest load whose packet loss stays within a ratio: NDR for
 * the ratio 0, and otherwise PDR. docs/reference/bench.md has the method, which follows MLRsearch.
 *
 * The upper bound is the lowest load that has failed. The lower bound is the highest load below it
 * that has passed. Short trials bring them together, and longer ones repeat that. All goals share
 * their trials. A loss in a trial of full length is never taken for a disturbance, unlike in
 * search.h.
 *
 * No clock and no I/O: the caller runs the trials. Plain structs; one thread uses them. */
#pragma once
#include "traffic.h"

#define LOSS_LOADS_MAX    512u
#define LOSS_LOWEST_PER_S 1.0
#define LOSS_MOST_PER_S   1e8
/* A result needs this many packets. They show a loss of 0.1 % in all but 1 of 22,000 cases. */
#define LOSS_SAMPLE 10000.0

/* A trial, or the sum of the trials that had the same load and length. */
struct loss_load {
  double per_s, trial_s;
  uint64_t packets[BENCH_DIRECTIONS], lost[BENCH_DIRECTIONS];
  bool overloaded; /* it fails every goal, whatever its loss */
};

struct loss_search {
  double first_per_s;
  double short_s, final_s; /* lengths of trials; final_s >= short_s */
  double width;            /* the bounds end at most this share of the upper one apart */
  uint32_t count;
  struct loss_load loads[LOSS_LOADS_MAX];
};

/* The caller sets the first three fields, and zeroes the others. */
struct loss_goal {
  double ratio; /* 0..1 */
  double lowest_per_s;
  bool confirms;         /* false: short trials are enough */
  uint32_t phase, tries; /* tries: loads tried in this phase while it had no lower bound */
  const struct loss_load *lower, *upper; /* NULL: there is none */
};

bool loss_passes(const struct loss_load *l, double ratio);
/* Sets the load and the length of the next trial. False: g->lower is the result. */
bool loss_search_next(const struct loss_search *s, struct loss_goal *g, struct loss_load *trial);
/* Returns the trial's index in s->loads. Needs s->count < LOSS_LOADS_MAX. */
uint32_t loss_search_add(struct loss_search *s, const struct loss_load *trial);
