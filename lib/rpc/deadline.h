/* lib/rpc/deadline.h: the rules of time that the server, the forwarder and call_all share: which
 * timer limits a call, what its error says, and when a cancellation is a missed deadline. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "config/config.h"
#include "wire/reason.h"

#define RN_DEADLINE_TEXT_BYTES 192u

/* Over rpcnet/1, a caller whose timer ends a call resets and stops its stream with this code. */
#define RN_RESET_DEADLINE 4u

/* The time that a timeout of the configuration gives a call; 0: no limit. auto gives ceiling_ns to
 * a call with a deadline, and default_ns to any other. */
static inline uint64_t rn_deadline_timeout(uint64_t set_ns, bool has_deadline, uint64_t default_ns,
                                           uint64_t ceiling_ns) {
  if (set_ns != RN_CONFIG_AUTO_NS)
    return set_ns;
  return has_deadline ? ceiling_ns : default_ns;
}

/* Writes "Request timeout: WHAT within TIME (KEY)", and returns out. */
const char *rn_deadline_text(char out[RN_DEADLINE_TEXT_BYTES], const char *what, uint64_t ns,
                             const char *key);

/* The status of a timeout. Its text is that of the reason and " within TIME (KEY)", in out. */
struct rn_status rn_deadline_status(char out[RN_DEADLINE_TEXT_BYTES], enum rn_reason why,
                                    uint64_t ns, const char *key);

/* How much earlier than a node the caller may see the end of a deadline of span_ns. The node's time
 * began later, by as long as the request was on its way. */
uint64_t rn_deadline_slack(uint64_t span_ns, uint64_t rtt_ns);

/* A call that its caller has given up. */
struct rn_given_up {
  uint64_t begun_ns, now_ns;
  uint64_t deadline_ns; /* 0: the caller has sent none */
  uint64_t rtt_ns;
  bool unary_h3; /* the Rust crate's client ends such a call after 30 s */
};
/* Whether the caller gave up because its time had run out. */
bool rn_deadline_was_missed(const struct rn_given_up *g);
