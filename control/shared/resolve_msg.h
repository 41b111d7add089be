/* control/shared/resolve_msg.h: what rpcnet-control and rpcnet-resolve tell each other.
 *
 * A lookup needs sockets, and reads what name servers send. Control has the private key, and may do
 * neither. So rpcnetd starts rpcnet-resolve when control asks for it, with a user of its own and a
 * channel to control. Control sends a struct rn_target, and gets one answer. rpcnet-resolve ends
 * when the channel is closed. */
#pragma once
#include <stdint.h>

#include "cluster/cluster.h"
#include "util/addr.h"
#include "util/target.h"

#define RN_RESOLVE_FD_CHANNEL 3

struct rn_resolve_answer {
  int32_t status; /* as rn_sys_resolve returns it */
  uint32_t count;
  struct rn_addr addrs[RN_CLUSTER_SEEDS_MAX]; /* a random choice, if the name has more */
  char why[96];                               /* after an error */
};
