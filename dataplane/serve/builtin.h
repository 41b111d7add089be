/* dataplane/serve/builtin.h: the methods every node has (docs/reference/protocol.md, "Built-in
 * methods"). No DPDK here: test servers link it too. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "rpc/server.h"
#include "topo/stats.h"
#include "wire/director_list.h"

/* What the methods health and ready answer, read at each call. On an lcore this is the object of
 * rn_module_builtin, and other modules keep it up to date. */
struct rn_builtin_info {
  struct rn_rpc_server *server; /* set by rn_builtin_add */
  const char *version;
  char label[256];   /* what Inference.generate calls this node: its id in the cluster */
  uint64_t start_ns; /* of the clock that drives the server */
  bool healthy, ready;
  bool no_examples; /* rpc.examples is false; read by rn_builtin_add */
  uint64_t workers_available, cluster_size;
  /* The result of rpcnet.directors. Without bytes it is the empty list, or an error if this node
   * is a director: control has not sent the list yet. */
  bool is_director, directors_cut;
  uint32_t directors_bytes;
  uint8_t directors[RN_DIRECTOR_LIST_BYTES];
  /* For rpcnet.counters. Without a page, the caller learns only about its own connection. */
  const struct rn_stats_page *page;
  const char *driver;
  uint32_t lcore_idx, lcore_count;
  /* For calls that take long: */
  uint64_t turn_ns;   /* the turn in which they last worked */
  uint64_t slice_ns;  /* when the next slice is free */
  uint32_t turn_left; /* steps that may still be made in that turn */
  struct rn_stats_builtin stats;
};

/* Adds the built-in methods to v. info stays the caller's and must outlive v. RN_OK, or the error
 * of rn_rpc_server_add. */
int rn_builtin_add(struct rn_rpc_server *v, struct rn_builtin_info *info);
#define RN_BUILTIN_COUNT 18
