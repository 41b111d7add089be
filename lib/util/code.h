/* lib/util/code.h: what the status code of a call means to an operator. The numbers are
 * those of enum rpcnet_code. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#define RN_CODES          17u
#define RN_CODE_EXHAUSTED 8u /* RESOURCE_EXHAUSTED: a failure only if a node refused for overload */

/* The code itself, or UNKNOWN for a number that no code has. */
static inline uint32_t rn_code_known(uint32_t code) { return code < RN_CODES ? code : 2; }

/* Whether the code says that the service has failed: UNKNOWN, DEADLINE_EXCEEDED, UNIMPLEMENTED,
 * INTERNAL, UNAVAILABLE or DATA_LOSS. The other errors are proper answers to what the caller asked.
 * OpenTelemetry's conventions for gRPC servers draw the same line. */
static inline bool rn_code_counts_as_failure(uint32_t code) {
  const uint32_t failures = 1u << 2 | 1u << 4 | 1u << 12 | 1u << 13 | 1u << 14 | 1u << 15;
  return (failures >> rn_code_known(code) & 1) != 0;
}

/* Whether a handler's error counts against its process and its worker. A full disk or GPU is no
 * failure of the service, but its peers may do better. */
static inline bool rn_code_blames_peer(uint32_t code) {
  return rn_code_counts_as_failure(code) || code == RN_CODE_EXHAUSTED;
}
