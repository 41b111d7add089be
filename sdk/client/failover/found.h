/* sdk/client/failover/found.h: an address to dial, and where the client has it from. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "util/addr.h"

struct rn_found {
  struct rn_addr addr;
  uint32_t target_idx; /* the named host whose name its certificate must have */
  bool unnamed;        /* no named host has this address: a director has listed it */
};
