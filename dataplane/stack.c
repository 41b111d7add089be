/* dataplane/stack.c: stacks for handshakes, with a guard page.
 *
 * A handshake runs on a stack of its own, so that it can wait for its signature. OpenSSL reads the
 * peer's certificates on that stack, too. By default OpenSSL takes stacks from malloc: there a
 * stack overflow would write over the memory of other connections. Here it hits a page without
 * access, and the process ends.
 *
 *   | guard page | <- grows down -- stack |
 *
 * OpenSSL keeps the stacks of ended jobs for the next ones. */
#include "dataplane/stack.h"

#include <stdint.h>
#include <sys/mman.h>

#include "quic/tls/tls.h"
#include "sys/cpu.h"

/* As much as OpenSSL takes by itself. Long chains of certificates need a quarter of it
 * (tests/unit/dataplane/test_stack.c). */
#define STACK_BYTES (32u << 10)
#define GUARD_BYTES RN_PAGE_BYTES_MAX

static void *stack_new(size_t *bytes) {
  uint8_t *at = mmap(NULL, GUARD_BYTES + STACK_BYTES, PROT_READ | PROT_WRITE,
                     MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
  if (at == MAP_FAILED)
    return NULL;
  if (mprotect(at, GUARD_BYTES, PROT_NONE) != 0) {
    munmap(at, GUARD_BYTES + STACK_BYTES);
    return NULL;
  }
  *bytes = STACK_BYTES;
  return at + GUARD_BYTES;
}

static void stack_free(void *stack) {
  if (stack != NULL)
    munmap((uint8_t *)stack - GUARD_BYTES, GUARD_BYTES + STACK_BYTES);
}

int rn_stack_guard(void) { return rn_tls_stacks(stack_new, stack_free); }
