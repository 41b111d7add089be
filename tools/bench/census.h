/* tools/bench/census.h: counts the packets of each connection at both ends, before and after a run.
 *
 * QUIC's own count of losses would not do: it leaves out ACKs, takes late packets for lost ones,
 * and knows only one direction. So the client calls rpcnet.counters. In each direction, the loss is
 * the packet numbers that the receiver misses, less those that the sender has skipped. */
#pragma once
#include "quic/inspect.h"
#include "rpc/client.h"
#include "traffic.h"

struct census_reading {
  bool valid;
  uint64_t conn_number;
  uint64_t packets[BENCH_DIRECTIONS], lost[BENCH_DIRECTIONS]; /* only differences have a meaning */
  struct rn_counters node;
};

/* One connection. Its thread uses it during an order, and the main thread between orders. */
struct bench_flow {
  struct rn_quic_conn *quic; /* NULL: closed */
  uint32_t thread;
  double weight; /* its calls, relative to the thread's connection that gets most: 0..1 */
  struct census_reading before, now;
  char error[RN_RPC_TEXT_BYTES]; /* why `now` is not valid */
  /* During census_take: */
  bool asking;
  uint32_t readings, alike;
};

/* Sets `now` of each flow. Drives the client until all have their response, or have failed. */
void census_take(struct rn_client *client, struct bench_flow *flows, uint32_t count,
                 uint64_t timeout_ns);

/* Writes what happened between `before` and `now` to *t, unless a reading is missing. loaded_s: for
 * how long the node had the full load. */
void census_sum(const struct bench_flow *flows, uint32_t count, double loaded_s,
                struct bench_traffic *t);

/* Sets the weights so that the node's lcores get equal loads, as they would from thousands of
 * clients. A hash of a few dozen UDP ports gives some lcores twice as many connections as others.
 * Each thread keeps its part of the load. The flows are in the order of their threads. */
void census_balance(struct bench_flow *flows, uint32_t count);
