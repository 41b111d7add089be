/* tests/sim/harmless/record.h: what has become of one call of a plan. */
#pragma once
#include "plan.h"

#define RECORD_KEY                                                                                 \
  "call" /* metadata of a stream: the number of its record. A request begins with it */

struct record {
  const struct plan_burst *burst;
  uint32_t runs;               /* handlers that have begun it */
  uint64_t begun_ns, ended_ns; /* by its first handler; at its caller. 0: not yet */
  int code;                    /* enum rpcnet_code */
  bool may_have_run;           /* as its error says */
  char text[256];              /* of an error */
};
