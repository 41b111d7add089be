/* lib/rpc/deadline.c */
#include "rpc/deadline.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define MS_NS            UINT64_C(1000000)
#define CRATE_TIMEOUT_NS (30000 * MS_NS)
/* Queues and schedulers delay a request beyond the round trip, most of all under overload. */
#define DELAY_MIN_NS (5 * MS_NS)
#define DELAY_MAX_NS (250 * MS_NS)

static uint64_t least_of(uint64_t a, uint64_t b) { return a < b ? a : b; }

const char *rn_deadline_text(char out[RN_DEADLINE_TEXT_BYTES], const char *what, uint64_t ns,
                             const char *key) {
  const uint64_t ms = ns / MS_NS;
  const bool seconds = ms % 1000 == 0;
  snprintf(out, RN_DEADLINE_TEXT_BYTES, "Request timeout: %s within %" PRIu64 " %s (%s)", what,
           seconds ? ms / 1000 : ms, seconds ? "s" : "ms", key);
  return out;
}

struct rn_status rn_deadline_status(char out[RN_DEADLINE_TEXT_BYTES], enum rn_reason why,
                                    uint64_t ns, const char *key) {
  struct rn_status st = rn_reason_status(why, 0);
  st.text = rn_deadline_text(out, st.text + strlen("Request timeout: "), ns, key);
  st.text_bytes = (uint16_t)strlen(out);
  return st;
}

uint64_t rn_deadline_slack(uint64_t span_ns, uint64_t rtt_ns) {
  return least_of(rtt_ns + least_of(DELAY_MIN_NS + span_ns / 10, DELAY_MAX_NS), span_ns / 2);
}

bool rn_deadline_was_missed(const struct rn_given_up *g) {
  if (g->deadline_ns != 0)
    return g->now_ns >= g->deadline_ns ||
           g->deadline_ns - g->now_ns <= rn_deadline_slack(g->deadline_ns - g->begun_ns, g->rtt_ns);
  const uint64_t took_ns = g->now_ns - g->begun_ns;
  const uint64_t slack_ns = rn_deadline_slack(CRATE_TIMEOUT_NS, g->rtt_ns);
  return g->unary_h3 && took_ns + slack_ns >= CRATE_TIMEOUT_NS &&
         took_ns <= CRATE_TIMEOUT_NS + slack_ns;
}
