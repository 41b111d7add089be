/* sdk/client/failover/found.h: an address to dial, and the pace of dials. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "util/addr.h"

#define RN_DIAL_NEXT_NS UINT64_C(250000000) /* until the next address, RFC 8305 section 8 */
/* What one step of a search may take: a handshake that no call waits for, a server's answer, or the
 * pause before a server is asked again. */
#define RN_DIAL_STEP_NS       UINT64_C(1000000000)
#define RN_DIAL_PAUSE_MOST_NS UINT64_C(5000000000) /* the longest back-off */

struct rn_found {
  struct rn_addr addr;
  uint32_t target_idx; /* the named host whose name its certificate must have */
  bool unnamed;        /* no named host has this address: a director has listed it */
};
