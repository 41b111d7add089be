/* sdk/client/assert.c: replaces libc's __assert_fail within librpcnet. If a server makes a check of
 * ngtcp2 fail, the client loses its connection, and the program goes on. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "quic/quic.h"

/* NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming) */
void __assert_fail(const char *assertion, const char *file, unsigned int line,
                   const char *function) {
  rn_quic_assertion(file);
  fprintf(stderr, "%s:%u: %s: assertion failed: %s\n", file, line, function, assertion);
  abort();
}
