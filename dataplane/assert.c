/* dataplane/assert.c: replaces libc's __assert_fail, which assert() calls when a check fails.
 * Prints the same facts. Libraries that are loaded later use this function, too. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "quic/quic.h"
#include "sys/clock.h"
#include "sys/log.h"

/* NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming) */
void __assert_fail(const char *assertion, const char *file, unsigned int line,
                   const char *function) {
  /* Lcores share the limit without a lock: at worst one line more or less is logged. */
  static struct rn_log_limit limit;
  uint64_t held_back;
  if (rn_log_may(&limit, rn_sys_now_ns(), RN_NS_PER_S, 10, &held_back))
    rn_error("%s:%u: %s: assertion failed: %s", file, line, function, assertion);
  rn_quic_assertion(file);
  abort();
}
