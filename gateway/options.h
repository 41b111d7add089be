/* gateway/options.h: the command line of rpcnet-gateway. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <rpcnet/client.h>

#include "http/request.h"
#include "util/addr.h"
#include "util/log_level.h"
#include "util/routes.h"

#define RN_GW_LIST_MOST    64u /* of each option that may be repeated */
#define RN_GW_THREADS_MOST 64u

struct rn_gw_options {
  const char *server;
  struct rpcnet_client_options client;

  struct rn_addr listen[RN_GW_LIST_MOST];
  size_t listen_count;
  struct rn_addr http; /* family 0: none */
  uint64_t dev_fds;    /* listening sockets from rpcnetd --dev; 0: it has not started us */

  const char *tls_cert, *tls_key, *client_ca, *user;
  bool requires_client_cert, enforces_expiry, plaintext, is_behind_balancer;
  bool awaits_restart; /* main.c sets it: the successor starts only when this process has ended */
  struct rn_http_policy policy;
  struct rn_routes streaming;
  const char *origins[RN_GW_LIST_MOST], *hosts[RN_GW_LIST_MOST];
  size_t host_count;

  /* The first three are for all threads together. */
  uint64_t memory_bytes, connections, calls;
  uint64_t threads, streams, message_bytes, timeout_ns, read_ns;
  uint64_t first_streams;  /* that each connection is offered: crowd.h */
  uint64_t response_bytes; /* as message_bytes, which is for requests */
  uint64_t drain_ns;       /* UINT64_MAX: not given. main.c then chooses it */
  uint64_t tick_ns;        /* 0: none */
  enum rn_log_level log_level;
};

/* Ends the program if the command line is wrong. *out points into argv. */
void rn_gw_options_read(int argc, char **argv, struct rn_gw_options *out);

/* One thread's part of a limit. */
static inline uint64_t rn_gw_part(const struct rn_gw_options *o, uint64_t total) {
  return (total + o->threads - 1) / o->threads;
}

/* The most that converting one message from or to JSON may take. A thread converts one at a time,
 * so this comes on top of its part of --memory, and keeps the process below twice as much. */
static inline uint64_t rn_gw_conversion_bytes(const struct rn_gw_options *o) {
  return rn_gw_part(o, o->memory_bytes) / 4 * 3;
}
