/* sdk/client/socket/congestion.h: the names of the congestion controllers, which are those of the
 * node's key quic.congestion_control. */
#pragma once
#include <stdbool.h>
#include <string.h>

#include "quic/quic.h"

#define RN_CONGESTION_NAMES "cubic, newreno, bbr" /* for help and errors */

static const char *const rn_congestion_names[] = {
  [RN_QUIC_CC_CUBIC] = "cubic", [RN_QUIC_CC_NEWRENO] = "newreno", [RN_QUIC_CC_BBR] = "bbr"
};

/* False: no controller has this name, and *out is unchanged. */
static inline bool rn_congestion_parse(const char *name, enum rn_quic_cc *out) {
  for (size_t i = 0; i < sizeof(rn_congestion_names) / sizeof(rn_congestion_names[0]); i++) {
    if (strcmp(name, rn_congestion_names[i]) == 0) {
      *out = (enum rn_quic_cc)i;
      return true;
    }
  }
  return false;
}
