/* tools/bench/report.c */
#include "bench.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

const char *const bench_library_names[] = { "none", "blocking", "loop", "thread" };

static const char *unit(const struct bench_options *o) {
  return o->mode == BENCH_HANDSHAKE ? "handshakes" : o->stream ? "items" : "RPC";
}

void report_progress(const struct bench_options *o, double at_s, uint64_t calls, uint64_t errors) {
  if (o->quiet || o->mode == BENCH_CAPACITY)
    return; /* a search reports its trials */
  double measured = at_s - o->warmup_s;
  if (measured <= 0)
    fprintf(stderr, "%s%5.1f s  warming up", isatty(2) ? "\r" : "", at_s);
  else
    fprintf(stderr, "%s%5.1f s  so far %.0f %s/s, %" PRIu64 " errors", isatty(2) ? "\r" : "", at_s,
            (double)calls / measured, unit(o), errors);
  fprintf(stderr, isatty(2) ? "   " : "\n");
}

static double us(const struct bench_result *r, double q) {
  return (double)rn_hist_quantile(&r->latency, q) / 1e3;
}
static double handshake_us(const struct bench_result *r) {
  return (double)rn_hist_quantile(&r->handshake, 0.5) / 1e3;
}
static double refusal_us(const struct bench_result *r, double q) {
  return (double)rn_hist_quantile(&r->refusal, q) / 1e3;
}

/* In percent of the measured time; 0 if the run ended before that began. */
static double pct(const struct bench_result *r, double seconds) {
  return r->seconds > 0 ? 100 * seconds / r->seconds : 0;
}

/* The share of the time in which the client's threads had work, on average. */
static double busy_pct(const struct bench_options *o, const struct bench_result *r) {
  return pct(r, r->seconds - r->client_idle_s / o->cores);
}

/* Busy time includes the wait for a core after each sleep, whether or not there was work. So it
 * shows a limit only if the threads have run for most of it. */
static const char *client_verdict(const struct bench_options *o, const struct bench_result *r) {
  /* The library does not tell how much of its time it only waits awake. */
  const bool may_spin = o->library == BENCH_BLOCKING || o->library == BENCH_THREAD;
  if (may_spin || busy_pct(o, r) < BENCH_FULL_PCT)
    return "";
  return 2 * pct(r, r->client_cpu_s / o->cores) >= busy_pct(o, r)
             ? ": " BENCH_CLIENT_LIMIT
             : ": the machine is busy, and this client mostly waited for a core";
}

static void print_json(const struct bench_options *o, const struct bench_result *r, double rps) {
  static const char *const modes[] = { "throughput", "latency", "load", "handshake" };
  printf("{\"mode\": \"%s\", \"target\": \"%s\", \"method\": \"%s\", \"stream\": %s, "
         "\"library\": \"%s\", "
         "\"connections\": %u, \"outstanding\": %u, "
         "\"payload_bytes\": %u, \"seconds\": %.3f, \"offered_per_s\": %.0f, \"rps\": %.0f, "
         "\"calls\": %" PRIu64 ", \"errors\": %" PRIu64 ", \"timeouts\": %" PRIu64
         ", \"refused\": %" PRIu64 ", \"late\": %" PRIu64 ", \"resumed\": %" PRIu64
         ", \"early\": %" PRIu64
         ", \"p50_us\": %.1f, \"p90_us\": %.1f, \"p99_us\": %.1f, \"p999_us\": %.1f, \"max_us\": "
         "%.1f, \"mean_us\": %.1f, \"refused_p50_us\": %.1f, \"refused_p99_us\": %.1f, "
         "\"own_ports\": %s, \"beside_calls\": %" PRIu64 ", "
         "\"handshake_us\": %.0f, \"client_cpu_pct\": %.1f, \"client_busy_pct\": %.1f, ",
         modes[o->mode], o->target_text, o->method, o->stream ? "true" : "false",
         bench_library_names[o->library], o->connections, o->outstanding, o->payload_bytes,
         r->seconds, o->rate_per_s, rps, r->calls, r->errors, r->timeouts, r->refused, r->late,
         r->resumed, r->early, us(r, 0.5), us(r, 0.9), us(r, 0.99), us(r, 0.999),
         (double)r->latency.max / 1e3,
         r->latency.count ? (double)r->latency.sum / (double)r->latency.count / 1e3 : 0,
         refusal_us(r, 0.5), refusal_us(r, 0.99), o->own_ports ? "true" : "false", r->beside_calls,
         handshake_us(r), pct(r, r->client_cpu_s), busy_pct(o, r));
  traffic_print(o, &r->traffic, r->seconds);
  printf("}\n");
}

static void print_table(const struct bench_options *o, const struct bench_result *r, double rps) {
  if (o->mode == BENCH_HANDSHAKE)
    printf("%-22s %u at a time, each closed %s\n", "load", o->connections,
           o->call ? "after one call" : "when its handshake is confirmed");
  else
    printf("%-22s %s, %u connection%s x %u %s, %u B%s\n", "load", o->method, o->connections,
           o->connections == 1 ? "" : "s", o->outstanding,
           o->stream ? "items ahead" : "outstanding", o->payload_bytes,
           o->rate_per_s > 0 ? ", open loop" : "");
  if (o->rate_per_s > 0)
    printf("%-22s %.0f\n", "offered per second", o->rate_per_s);
  char label[32];
  snprintf(label, sizeof(label), "%s per second", unit(o));
  printf("%-22s %.0f\n", label, rps);
  if (o->beside_bytes > 0)
    printf("%-22s %" PRIu64 " of %u B\n", "calls beside them", r->beside_calls, o->beside_bytes);
  if (o->resume)
    printf("%-22s %" PRIu64 " of %" PRIu64 "\n", "resumed", r->resumed, r->calls);
  if (o->early)
    printf("%-22s %" PRIu64 " of %" PRIu64 "\n", "early data accepted", r->early, r->calls);
  printf("%-22s p50 %.1f  p90 %.1f  p99 %.1f  p99.9 %.1f  max %.1f\n", "latency, us", us(r, 0.5),
         us(r, 0.9), us(r, 0.99), us(r, 0.999), (double)r->latency.max / 1e3);
  printf("%-22s %" PRIu64 " (%" PRIu64 " timeouts, %" PRIu64 " answered with an error)\n", "errors",
         r->errors, r->timeouts, r->refused);
  if (r->refused > 0)
    printf("%-22s p50 %.1f  p99 %.1f\n", "until an error, us", refusal_us(r, 0.5),
           refusal_us(r, 0.99));
  if (o->mode == BENCH_LOAD)
    printf("%-22s %" PRIu64 "\n", "not sent, all in flight", r->late);
  traffic_print(o, &r->traffic, r->seconds);
  printf("%-22s %.0f us\n", "handshake, median", handshake_us(r));
  printf("%-22s %.0f %% of a core%s\n", "client CPU", pct(r, r->client_cpu_s),
         client_verdict(o, r));
  if (r->first_error[0] != '\0')
    printf("%-22s %s\n", "first error", r->first_error);
}

void report_result(const struct bench_options *o, const struct bench_result *r) {
  double rps = r->seconds > 0 ? (double)r->calls / r->seconds : 0;
  if (!o->quiet && isatty(2))
    fprintf(stderr, "\r%60s\r", "");
  if (o->json)
    print_json(o, r, rps);
  else
    print_table(o, r, rps);
}
