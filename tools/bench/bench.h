/* tools/bench/bench.h: rpcnet-bench.
 *
 *   main.c       options
 *   crew.c       a thread for each core; adds up their results
 *   engine.c     calls in a closed loop, on a schedule, or as one stream; latencies
 *   library.c    calls in a closed loop or on a schedule, with the public library
 *   handshake.c  connections that are made and closed again
 *   capacity.c   the highest load that the server sustains: runs the trials of search.c
 *   line_rate.c  the highest load within a loss ratio, for each payload: see line_rate.h
 *   traffic.c    bits, frames and loss on the wire; census.c counts the loss at both ends
 *   setup.c      a client and the params from the options
 *   report.c     progress, table, JSON; report_capacity.c does it for capacity.c
 *   port.c       datagrams over a DPDK port instead of a UDP socket */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "client/socket/client.h"
#include "client/socket/congestion.h"
#include "quic/close_text.h"
#include "traffic.h"
#include "util/hist.h"

#define BENCH_PAYLOADS_MAX 16u
#define BENCH_LOSSES_MAX   4u
#define BENCH_WHY_BYTES    768 /* room for any error and what it is about */
/* The text that every report prints if a faster client might have measured more. */
#define BENCH_CLIENT_LIMIT "this client was the limit"

enum bench_mode {
  BENCH_THROUGHPUT,
  BENCH_LATENCY,
  BENCH_LOAD,
  BENCH_HANDSHAKE,
  BENCH_CAPACITY,
  BENCH_MODE_COUNT
};

/* How librpcnet is used (rpcnet/client.h, "Three ways to use a client"). */
enum bench_library {
  BENCH_NO_LIBRARY,
  BENCH_BLOCKING,
  BENCH_LOOP,
  BENCH_THREAD,
  BENCH_LIBRARY_COUNT
};
extern const char *const bench_library_names[BENCH_LIBRARY_COUNT];

/* --context: what a call carries. */
enum bench_context {
  BENCH_NO_CONTEXT, /* the ALPN name h3 */
  BENCH_EMPTY_CONTEXT,
  BENCH_FULL_CONTEXT /* deadline, trace and metadata */
};

struct bench_options {
  enum bench_mode mode;
  enum bench_library library;
  bool library_given;
  enum bench_context context;
  enum rn_quic_cc congestion;
  bool cluster;                /* target_text names directors; calls go to their workers */
  const char *strategy, *tags; /* of the cluster; NULL: the library's defaults */
  struct rn_addr target;       /* not with the library, which looks up names itself */
  const char *target_text;
  const char *server_name;
  const char *ca_file;              /* NULL: the server is not verified, unless is_dev */
  bool is_dev;                      /* the server is this user's rpcnetd --dev */
  const char *cert_file, *key_file; /* both or neither: for servers that ask for a certificate */
  const char *method;
  const char *port_text, *config_file; /* --port, --config */
  const struct rn_config *port;        /* from either of them; NULL: UDP sockets */
  struct bench_port *queue;            /* this thread's queue of the port */
  struct bench_flow *flows;            /* this thread's connections */
  uint32_t mtu;                        /* of the port; 0: its default */
  bool shares_port;                    /* --shared-port */
  bool own_ports;                      /* each connection has a UDP port of its own */
  bool counters;                       /* both ends count their packets: census.h */
  double link_speed;                   /* --link-speed in bit/s; 0: not given */
  /* bench_crew_open sets these three: */
  struct bench_link link;
  bool pinned;
  int32_t cpus[BENCH_LCORES_MAX]; /* of each thread, if they are pinned */
  uint32_t cores;
  uint32_t connections;   /* over all cores */
  uint32_t outstanding;   /* per connection; stream: items sent ahead of the answers */
  uint32_t payload_bytes; /* the largest of payloads */
  uint32_t payloads[BENCH_PAYLOADS_MAX], payload_count;
  /* The search for NDR and PDR, if loss_count is not 0: */
  uint32_t loss_count;
  double losses_pct[BENCH_LOSSES_MAX]; /* in rising order */
  double confirm_s, width_pct;
  const char *report;    /* the name of its files, without their endings; may be NULL */
  uint32_t beside_bytes; /* size of the calls that run beside the measured ones; 0: none */
  double duration_s, warmup_s;
  double time_s;     /* capacity: time limit for the whole search */
  double rate_per_s; /* open loop: calls offered, over all connections; 0: closed loop */
  uint64_t p99_ns;   /* capacity: highest p99 that is allowed */
  uint64_t timeout_ns;
  uint64_t spin_ns;
  uint64_t tick_ns; /* open loop: sleep after each burst; 0: none */
  uint32_t burst;   /* open loop: calls that are due at the same moment; 0: one */
  bool stream;      /* one streaming call per connection, items instead of calls */
  /* handshake: offer tickets; make one call on each connection; make it as early data */
  bool resume, call, early;
  bool json, quiet, cue;
};

struct bench_result {
  struct rn_hist latency;   /* ns; open loop: from the intended time of sending */
  struct rn_hist refusal;   /* the same, of calls that were answered with an error */
  struct rn_hist handshake; /* ns, of each connection */
  /* late: calls of an open loop that were not sent, because the limit of outstanding calls was
   * reached. */
  uint64_t calls, errors, timeouts, refused, late;
  uint64_t resumed, early; /* of the handshakes: with a ticket; with early data that was accepted */
  uint64_t beside_calls;   /* answered calls of --beside */
  double seconds;
  double client_cpu_s;
  double client_idle_s; /* time in which the client's threads had nothing to do, asleep or not */
  double busiest_pct;   /* share of the time in which the busiest thread had work */
  double drain_s;       /* from the end of the measured time to the last response */
  struct bench_traffic traffic;
  char first_error[BENCH_WHY_BYTES];
  bool lost; /* no new connections come up: first_error says why */
  /* Only in runs with every_call: */
  uint64_t due; /* calls that were due in the second half of the time */
  /* Calls that wait for an answer at the end of that half, minus those at its beginning. */
  int64_t behind;
  /* The least number of waiting calls in the last tenth of the time, minus that in the first. */
  int64_t backlog_growth;
  /* How much of the calls' time the client itself caused; both are sums over the calls. client_ns:
   * an estimate of how long due calls and arrived answers waited until the client looked for them.
   * call_ns: from sending a call to reading its answer. */
  double client_ns, call_ns;
};

/* One thread's part of a run. */
struct bench_part {
  uint64_t start_ns, measure_ns, end_ns; /* measured from measure_ns on */
  double rate_per_s;                     /* 0: closed loop */
  /* Open loop. True: the time before measure_ns is a ramp-up. Each call that is due afterwards
   * counts, even if it has to wait for room or is answered after the end. False: the rate is the
   * same all the time, and calls that find no room are late. */
  bool every_call;
  uint32_t payload_bytes;
  struct bench_result *r;
  _Atomic uint64_t calls, errors; /* so far, to show progress */
};

/* A kind of load. A thread opens it once and runs it several times. Between runs it calls idle. */
struct bench_load {
  /* RN_OK, or an error with why; then there is nothing to close. */
  int (*open)(const struct bench_options *o, void **load, char *why, size_t why_bytes);
  void (*idle)(void *load); /* for 2 ms at most */
  void (*run)(void *load, struct bench_part *part);
  void (*count)(void *load); /* census_take for o->flows; may be NULL */
  void (*close)(void *load);
};
extern const struct bench_load bench_calls;
extern const struct bench_load bench_library_calls; /* not with every_call */
extern const struct bench_load bench_handshakes;    /* calls and latency count handshakes */

/* User and system time of this thread. */
double bench_cpu_seconds(void);

/* What a full context has besides its deadline. */
extern const struct rpcnet_trace bench_trace;
extern const struct rpcnet_metadata bench_metadata;
/* The context of each call of the bench's own client; NULL: an empty one, or none. */
const struct rn_context *bench_context_of(const struct bench_options *o);

/* The params of each call, also of --beside, for free(). NULL if there is no memory. */
uint8_t *bench_payload_new(const struct bench_options *o);

/* A client with room for this many connections and calls. *from becomes an array, for free(), with
 * the address that each of o->connections dials from. RN_OK, or an error with why. */
int bench_client_new(const struct bench_options *o, uint32_t conns, uint32_t calls,
                     const struct rn_client_events *ev, void *user, struct rn_client **out,
                     struct rn_addr **from, char *why, size_t why_bytes);

void report_progress(const struct bench_options *o, double at_s, uint64_t calls, uint64_t errors);
void report_result(const struct bench_options *o, const struct bench_result *r);
