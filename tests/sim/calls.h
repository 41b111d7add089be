/* tests/sim/calls.h: the calls of one simulated client: small and large unary calls, calls that
 * take time, and streaming calls in every direction. All answers are compared byte by byte. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "harness/rpc_peer.h"

#define CALLS_COUNT 56u

struct calls; /* opaque */

/* seed gives the order of the calls. timeout_ns: for each call, or between two items; 0: none. */
struct calls *calls_new(struct rpc_peer *client, uint64_t seed, uint64_t timeout_ns);
void calls_free(struct calls *k);
/* Starts as many calls as may be outstanding; others follow when these end. The
 * connection must be ready. */
void calls_start(struct calls *k);
bool calls_over(const struct calls *k); /* all have ended */

struct calls_result {
  uint32_t done;         /* with the right answer */
  uint32_t failed;       /* with an error */
  uint32_t late;         /* failed with RN_ERR_TIMEOUT */
  uint32_t failed_unary; /* failed unary calls, with any error */
  uint32_t wrong;        /* with a wrong answer */
  uint64_t bytes;        /* of right answers and of the requests for them */
  char why_text[256];    /* the first error or wrong answer */
};
const struct calls_result *calls_result(const struct calls *k);
