/* tools/bench/report_capacity.c: progress, table and JSON of a search for the highest load. */
#include "capacity.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

static double us(const struct rn_hist *h, double q) { return (double)rn_hist_quantile(h, q) / 1e3; }

void report_trial(const struct bench_options *o, uint32_t number, double per_s,
                  const struct bench_result *r, const struct search_trial *t) {
  const bool bad = t->bad[SEARCH_NO_FAILURE] || t->bad[SEARCH_LATENCY];
  if (o->quiet)
    return;
  fprintf(stderr, "%strial %3u  %10.0f RPC/s  p99 %8.1f us  %" PRIu64 " errors  %s%s%s",
          isatty(2) ? "\r" : "", number, per_s, us(&r->latency, 0.99), r->errors,
          t->bad[SEARCH_NO_FAILURE] ? "too much"
          : t->bad[SEARCH_LATENCY]  ? "too slow"
                                    : "good    ",
          t->client && bad ? ", by the client" : "               ", isatty(2) ? "" : "\n");
}

/* ---- JSON ---- */

static const char *const ends[] = { [SEARCH_FOUND] = "found",
                                    [SEARCH_UNSURE] = "out of time",
                                    [SEARCH_CLIENT] = "limited by the client",
                                    [SEARCH_BELOW_LOWEST] = "below the lowest load",
                                    [SEARCH_ABOVE_HIGHEST] = "above the highest load" };

static void print_goal(const char *name, const struct search_result *f) {
  printf("\"%s\": {\"capacity_per_s\": ", name);
  if (f->end == SEARCH_FOUND)
    printf("%.0f", f->per_s);
  else
    printf("null");
  printf(", \"sustained_per_s\": %.0f, \"end\": \"%s\"}, ", f->per_s, ends[f->end]);
}

static void print_json(const struct bench_options *o, const struct capacity *c) {
  printf("{\"mode\": \"capacity\", \"target\": \"%s\", \"method\": \"%s\", \"cores\": %u, "
         "\"connections\": %u, \"outstanding\": %u, \"payload_bytes\": %u, \"p99_goal_us\": %.1f, ",
         o->target_text, o->method, o->cores, o->connections, o->outstanding, o->payload_bytes,
         (double)o->p99_ns / 1e3);
  print_goal("no_failed_call", &c->found[SEARCH_NO_FAILURE]);
  print_goal("p99", &c->found[SEARCH_LATENCY]);
  traffic_print(o, &c->best[1].traffic, c->trial_s);
  printf(", \"latency\": [");
  for (int i = 0; i < CAPACITY_SHARES && c->at[i].per_s > 0; i++) {
    const struct capacity_latency *l = &c->at[i];
    printf("%s{\"share\": %.1f, \"offered_per_s\": %.0f, \"p50_us\": %.1f, \"p90_us\": %.1f, "
           "\"p99_us\": %.1f, \"p999_us\": %.1f, \"max_us\": %.1f}",
           i > 0 ? ", " : "", l->share, l->per_s, us(&l->latency, 0.5), us(&l->latency, 0.9),
           us(&l->latency, 0.99), us(&l->latency, 0.999), (double)l->latency.max / 1e3);
  }
  printf("], \"lowest_per_s\": %.0f, \"trial_s\": %g, \"trials\": %u, \"disturbed\": %u, "
         "\"seconds\": %.1f}\n",
         c->lowest_per_s, c->trial_s, c->trials, c->disturbed, c->seconds);
}

/* ---- table ---- */

/* too_much: what goes wrong even at the lowest load. */
static void print_capacity(const char *label, const struct search_result *f, const char *too_much,
                           const struct capacity *c) {
  printf("%-22s ", label);
  switch (f->end) {
  case SEARCH_FOUND:
    printf("%.0f RPC per second\n", f->per_s);
    return;
  case SEARCH_UNSURE:
    if (f->per_s == 0)
      printf("not found: the search ran out of time (--time)\n");
    else
      printf("at least %.0f RPC per second: the search ran out of time (--time)\n", f->per_s);
    return;
  case SEARCH_CLIENT:
    if (f->per_s == 0)
      printf("not found: " BENCH_CLIENT_LIMIT " at each load\n");
    else
      printf("at least %.0f RPC per second: above that, " BENCH_CLIENT_LIMIT "\n", f->per_s);
    return;
  case SEARCH_BELOW_LOWEST:
    printf("none: %s even at %.0f RPC per second, the lowest load that is tried\n", too_much,
           c->lowest_per_s);
    return;
  case SEARCH_ABOVE_HIGHEST:
    printf("above %.0f RPC per second, the highest load that is tried\n", f->per_s);
  }
}

static void print_table(const struct bench_options *o, const struct capacity *c) {
  char label[32];
  printf("%-22s %s, %u connection%s, %u B, open loop, %u trials of %g s\n", "load", o->method,
         o->connections, o->connections == 1 ? "" : "s", o->payload_bytes, c->trials, c->trial_s);
  print_capacity("without a failed call", &c->found[SEARCH_NO_FAILURE],
                 "calls fail or answers fall behind", c);
  if (c->best[1].per_s > 0)
    traffic_print(o, &c->best[1].traffic, c->trial_s);
  snprintf(label, sizeof(label), "and p99 below %g ms", (double)o->p99_ns / 1e6);
  print_capacity(label, &c->found[SEARCH_LATENCY], "p99 is higher", c);
  if (c->found[SEARCH_LATENCY].end == SEARCH_BELOW_LOWEST)
    printf("%-22s the limit is too low (--p99), or other programs disturb this machine\n", "");
  if (c->disturbed > 0)
    printf("%-22s %u times: a load below the result was too much, so two trials did not count\n",
           "disturbed", c->disturbed);
  for (int i = 0; i < CAPACITY_SHARES && c->at[i].per_s > 0; i++) {
    const struct capacity_latency *l = &c->at[i];
    snprintf(label, sizeof(label), "latency at %.0f %%, us", l->share * 100);
    printf("%-22s p50 %.1f  p90 %.1f  p99 %.1f  p99.9 %.1f  max %.1f\n", label,
           us(&l->latency, 0.5), us(&l->latency, 0.9), us(&l->latency, 0.99),
           us(&l->latency, 0.999), (double)l->latency.max / 1e3);
  }
}

void report_capacity(const struct bench_options *o, const struct capacity *c) {
  if (!o->quiet && isatty(2))
    fprintf(stderr, "\r%100s\r", "");
  if (o->json)
    print_json(o, c);
  else
    print_table(o, c);
}
