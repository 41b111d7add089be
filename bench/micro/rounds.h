/* bench/micro/rounds.h: shared by the benches of this folder: command line, rounds, medians, and
 * QUIC event callbacks that do nothing. */
#pragma once
#include "quic/quic.h"

#include <argp.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ROUNDS_MAX 99

/* ---- the command line ---- */

/* The options that rounds_parse reads. Defaults: five rounds of a second for 1, 16, 64 and 256
 * outstanding calls. */
struct rounds {
  double seconds; /* length of a round */
  uint64_t calls; /* if not 0: calls of a round, in place of seconds */
  int rounds;     /* for each number of outstanding calls */
  bool json;
  int count;
  uint32_t outstanding[16]; /* 1 to 4096 */
};

/* A fake clock for --calls: each clock_ns() adds 1 us to it. 0: clock_ns reads the real clock. */
static uint64_t counted_ns;

static inline error_t rounds_parse(int key, char *arg, struct argp_state *state) {
  static const uint32_t usual[] = { 1, 16, 64, 256 };
  struct rounds *r = state->input;
  switch (key) {
  case ARGP_KEY_INIT:
    *r = (struct rounds){ .seconds = 1, .rounds = 5 };
    return 0;
  case 's':
    r->seconds = atof(arg);
    break;
  case 'r':
    r->rounds = atoi(arg);
    break;
  case 'c':
    r->calls = strtoull(arg, NULL, 10);
    r->rounds = 1;
    counted_ns = 1;
    break;
  case 'j':
    r->json = true;
    break;
  case ARGP_KEY_ARG:
    if (r->count == 16 || atoi(arg) < 1 || atoi(arg) > 4096)
      argp_error(state, "OUTSTANDING is a number of 1 to 4096, at most 16 of them: %s", arg);
    r->outstanding[r->count++] = (uint32_t)atoi(arg);
    break;
  case ARGP_KEY_END:
    if (r->count == 0) {
      memcpy(r->outstanding, usual, sizeof(usual));
      r->count = 4;
    }
    break;
  default:
    return ARGP_ERR_UNKNOWN;
  }
  if (r->rounds < 1 || r->rounds > ROUNDS_MAX || r->seconds <= 0)
    argp_error(state, "--rounds is 1..%d, --seconds above 0", ROUNDS_MAX);
  return 0;
}

/* --calls makes runs repeat exactly. A bench with several threads skips this first entry. */
static const struct argp_option rounds_options[] = {
  { "calls", 'c', "N", 0, "one round of N calls, always the same; times mean nothing then", 0 },
  { "seconds", 's', "S", 0, "length of a round (default 1)", 0 },
  { "rounds", 'r', "N", 0, "rounds of each (default 5)", 0 },
  { "json", 'j', NULL, 0, "print JSON", 0 },
  { 0 },
};

/* The number that an option was given. Ends the program unless it is least..most. */
static inline uint32_t rounds_number(struct argp_state *state, const char *option, const char *arg,
                                     uint32_t least, uint32_t most) {
  char *end;
  const unsigned long value = strtoul(arg, &end, 10);
  if (end == arg || *end != '\0' || value < least || value > most)
    argp_error(state, "%s is a number of %u to %u: %s", option, least, most, arg);
  return (uint32_t)value;
}

/* The values of an option that may be repeated. */
struct rounds_list {
  int count;
  uint32_t values[16];
};

static inline void rounds_add(struct argp_state *state, struct rounds_list *l, uint32_t value) {
  if (l->count == 16)
    argp_error(state, "an option may be given at most 16 times");
  else
    l->values[l->count++] = value;
}

/* ---- figures ---- */

static inline uint64_t ns_of(clockid_t clock) {
  struct timespec ts;
  clock_gettime(clock, &ts);
  return (uint64_t)ts.tv_sec * 1000000000u + (uint64_t)ts.tv_nsec;
}

static inline uint64_t clock_ns(void) {
  return counted_ns != 0 ? counted_ns += 1000 : ns_of(CLOCK_MONOTONIC);
}

static inline int rounds_by_value(const void *a, const void *b) {
  const double x = *(const double *)a, y = *(const double *)b;
  return x < y ? -1 : x > y;
}

/* Sorts n values and returns the middle one. */
static inline double rounds_median(double *v, int n) {
  qsort(v, (size_t)n, sizeof(v[0]), rounds_by_value);
  return v[n / 2];
}

/* Prints one line: the cost of a call, with the lowest and highest round. Sorts ns. */
static inline void rounds_print(const struct rounds *r, int nth, double *ns,
                                double calls_per_datagram) {
  const double median = rounds_median(ns, r->rounds);
  if (!r->json) {
    if (nth == 0)
      printf("%12s %12s %12s %12s %14s\n", "outstanding", "ns/call", "min", "max",
             "calls/datagram");
    printf("%12u %12.1f %12.1f %12.1f %14.1f\n", r->outstanding[nth], median, ns[0],
           ns[r->rounds - 1], calls_per_datagram);
  } else {
    printf("%s  {\"outstanding\": %u, \"ns_per_call\": %.1f, \"min\": %.1f, \"max\": %.1f, "
           "\"calls_per_datagram\": %.1f, \"server_ns_per_call\": %.1f}%s\n",
           nth == 0 ? "[\n" : "", r->outstanding[nth], median, ns[0], ns[r->rounds - 1],
           calls_per_datagram, median /* by its deprecated name */,
           nth + 1 < r->count ? "," : "\n]");
  }
  fflush(stdout);
}

/* ---- QUIC event callbacks ---- */

static inline void quiet_conn(void *app, struct rn_quic_conn *c) { (void)app, (void)c; }
static inline int quiet_open(void *app, struct rn_quic_stream *s) {
  return (void)app, (void)s, RN_OK;
}
static inline void quiet_stream(void *app, struct rn_quic_stream *s) { (void)app, (void)s; }
static inline void quiet_code(void *app, struct rn_quic_stream *s, uint64_t code) {
  (void)app, (void)s, (void)code;
}
static inline void closed_is_wrong(void *app, struct rn_quic_conn *c,
                                   const struct rn_quic_close *why) {
  (void)app, (void)c;
  if (why->kind != RN_QUIC_CLOSE_LOCAL) {
    fprintf(stderr, "connection closed: kind %d code %" PRIu64 "\n", why->kind, why->code);
    exit(1);
  }
}

/* Callbacks that accept every stream and ignore its events. The caller still has to set
 * stream.data. The program exits if a connection ends, unless this side closed it. */
static inline struct rn_quic_events quiet_events(void) {
  return (struct rn_quic_events){
    .conn_ready = quiet_conn,
    .conn_closed = closed_is_wrong,
    .streams_available = quiet_conn,
    .stream.open = quiet_open,
    .stream.reset = quiet_code,
    .stream.stop = quiet_stream,
    .stream.writable = quiet_stream,
    .stream.closed = quiet_stream,
  };
}
