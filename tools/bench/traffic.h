/* tools/bench/traffic.h: what a run has put on the wire, and what the node has seen of it. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "wire/counters.h"

#define BENCH_LCORES_MAX 64u
#define BENCH_FULL_PCT   90 /* a busier thread or lcore could not have handled many more calls */

struct bench_options;
struct rn_client;
struct yyjson_mut_doc;
struct yyjson_mut_val;

enum bench_direction { BENCH_TX, BENCH_RX, BENCH_DIRECTIONS }; /* as the client sees it */

/* The client's end of the link. */
struct bench_link {
  double bits_per_s; /* 0: not known */
  bool has_vlan;
  uint32_t mtu;     /* 0: the kernel's sockets */
  char device[320]; /* "nic:0000:3b:00.0" */
  char model[32];   /* DPDK's driver of the card; may be empty */
};

struct bench_traffic {
  struct bench_way {
    uint64_t frames, udp_bytes; /* in the measured time */
    uint64_t packets, lost;     /* in the whole run, with its warm-up and its last responses */
  } way[BENCH_DIRECTIONS];
  /* Both ends have counted their packets (census.h). Otherwise only BENCH_TX has a loss, which is
   * what QUIC has declared lost, and the remaining fields are 0. */
  bool counted;
  uint64_t client_dropped, node_dropped; /* frames for which a port had no room */
  double node_bits_per_s;                /* 0: not known */
  char node[RN_COUNTERS_TEXT_BYTES];     /* its version and driver */
  uint32_t lcore_count;                  /* 0: the node does not say */
  struct bench_lcore {
    uint32_t connections;
    uint64_t packets; /* sent to it */
    double busy_pct;  /* 0 without connections */
  } lcores[BENCH_LCORES_MAX];
};

/* Of the frames that have arrived. */
struct bench_rates {
  double frames_per_s;
  double bits_per_s; /* with all of Ethernet's overhead */
  double link_pct;   /* at most 100; NAN: the link's speed is not known */
  double loss_pct;
};

/* Call when the measured time begins, and again when it ends. *t then has the frames between. */
void traffic_mark(struct bench_traffic *t, struct rn_client *client);
/* Of --link-speed, or else of the slower of both ends. 0: not known. */
double traffic_link_bits_per_s(const struct bench_options *o, const struct bench_traffic *t);
struct bench_rates traffic_rates(const struct bench_options *o, const struct bench_traffic *t,
                                 double seconds, enum bench_direction d);
/* Each figure of the direction in which it is higher. */
struct bench_rates traffic_peak(const struct bench_options *o, const struct bench_traffic *t,
                                double seconds);
/* True if more has arrived than the link's speed allows, so that this speed is wrong. */
bool traffic_exceeds_link(const struct bench_options *o, const struct bench_traffic *t,
                          double seconds);
double traffic_busiest_lcore_pct(const struct bench_traffic *t);
/* True if the load has reached only a part of the node. Then `out` has the figures and the
 * remedy. */
bool traffic_is_uneven(const struct bench_options *o, const struct bench_traffic *t, char *out,
                       size_t out_bytes);

/* The object "wire" of all reports. */
struct yyjson_mut_val *traffic_json(struct yyjson_mut_doc *doc, const struct bench_options *o,
                                    const struct bench_traffic *t, double seconds);
/* Adds a number with six significant digits; NAN becomes null. */
void json_add_figure(struct yyjson_mut_doc *doc, struct yyjson_mut_val *to, const char *key,
                     double value);
/* Prints the rows of a table, or with --json the member "wire". */
void traffic_print(const struct bench_options *o, const struct bench_traffic *t, double seconds);
