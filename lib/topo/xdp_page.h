/* lib/topo/xdp_page.h: the memory that the XDP program (control/bpf/filter.bpf.c) shares with the
 * data plane. rpcnetd keeps it, so the program goes on with it while no data plane runs. */
#pragma once
#include "topo/prefix_rate.h"

#define RN_XDP_ADDRS_MAX 16u
#define RN_XDP_CORES     64u /* further cores share the counters of these */

struct rn_xdp_page {
  /* Written by the data plane: the addresses of the port. Frames for other addresses pass. */
  volatile uint64_t addr_count;
  struct rn_xdp_addr {
    struct rn_ip_number number;
    uint64_t family;
  } addrs[RN_XDP_ADDRS_MAX];

  /* Written by the program: frames that it dropped since it was loaded. */
  struct rn_xdp_drops {
    _Alignas(64) uint64_t blocked;
    uint64_t prefix_rate;
  } drops[RN_XDP_CORES];

  struct rn_prefix_rate rate; /* the data plane sets the key and the limit */
};
