/* tools/bench/line_rate.h: `capacity --loss`: NDR and PDR for each payload.
 *
 *   line_rate.c          runs the trials of loss_search.c
 *   verdict.c            judges a trial, and names the side that was the limit
 *   report_line_rate.c   progress, table and JSON
 *   plot.c               SVG */
#pragma once
#include <stdio.h>

#include "bench.h"

#define LINE_SHARES     3 /* latency is also measured at 10, 50 and 90 % of the highest result */
#define LINE_TEXT_BYTES 1024

/* Why a trial fails whatever its loss. */
enum line_fault { LINE_NO_FAULT, LINE_FAILED_CALLS, LINE_UNCOUNTED, LINE_BEHIND, LINE_SLOW };
extern const char *const line_fault_names[];

struct line_trial {
  uint32_t payload_bytes;
  double offered_per_s; /* 0: there is no such trial */
  double seconds;
  double p50_us, p99_us, p999_us, max_us;
  double client_busy_pct; /* of the busiest thread */
  bool client_waits;      /* its threads spent most of their busy time waiting for a core */
  bool client_delays;     /* the client caused more than half of the calls' time */
  uint64_t calls, errors, refused;
  enum line_fault fault;
  struct bench_traffic traffic;
};

struct line_limit {
  const char *side; /* link, node, client, network or unknown */
  char evidence[256];
};

/* The result for one payload and one loss ratio. */
struct line_row {
  uint32_t payload_bytes;
  char name[24]; /* "NDR", "PDR 0.5 %" */
  double loss_pct, lowest_per_s;
  bool finished;
  struct line_trial lower, upper; /* the result, and the lowest load that failed */
  struct line_limit limit;
  struct line_trial below[LINE_SHARES]; /* only in a payload's highest result */
};

struct line_rate {
  const struct bench_options *o;
  char started[24]; /* RFC 3339 */
  double seconds;
  struct bench_traffic peer; /* of the last trial that both ends counted */
  uint32_t row_count, trial_count;
  struct line_row rows[BENCH_PAYLOADS_MAX * BENCH_LOSSES_MAX];
  struct line_trial *trials;
};

/* Searches, and writes the reports. RN_OK if each payload has a result; else an error with why. */
int bench_line_rate(struct bench_options *o, char *why, size_t why_bytes);

enum line_fault line_fault_of(const struct bench_options *o, const struct bench_result *r,
                              double per_s);
/* lower: the result. upper: the lowest load that failed. */
struct line_limit line_limit_of(const struct bench_options *o, const struct line_trial *lower,
                                const struct line_trial *upper);

/* Progress: what a trial is about to offer, and then its outcome. */
void line_print_start(const struct line_rate *l, const char *purpose, uint32_t payload_bytes,
                      double per_s, double seconds);
void line_print_outcome(const struct line_rate *l, const struct line_trial *t, bool passed);

/* The nth line of the description of the test. Returns its label, or NULL after the last line. */
const char *line_setup(const struct line_rate *l, uint32_t nth, char out[LINE_TEXT_BYTES]);
void line_write_table(const struct line_rate *l, FILE *out);
void line_write_json(const struct line_rate *l, FILE *out);
void line_write_plot(const struct line_rate *l, FILE *out);
