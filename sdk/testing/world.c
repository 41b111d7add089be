/* sdk/testing/world.c: the lock and the clock that all tests of a process share. */
#include "testing/testing.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "sys/clock.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static _Atomic uint64_t skipped_ns;

void rn_test_lock(void) { pthread_mutex_lock(&lock); }
void rn_test_unlock(void) { pthread_mutex_unlock(&lock); }
void rn_test_changed(void) { pthread_cond_broadcast(&changed); }

uint64_t rn_test_after(uint32_t ms) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (uint64_t)now.tv_sec * RN_NS_PER_S + (uint64_t)now.tv_nsec + ms * RN_NS_PER_MS;
}

bool rn_test_sleep(uint64_t until_ns) {
  const struct timespec until = { (time_t)(until_ns / RN_NS_PER_S),
                                  (long)(until_ns % RN_NS_PER_S) };
  if (rn_test_after(0) >= until_ns)
    return false;
  (void)pthread_cond_clockwait(&changed, &lock, CLOCK_MONOTONIC, &until);
  return true;
}

/* Takes the place of lib/sys/clock.c, so the code of librpcnet-app sees the skipped time too. */
uint64_t rn_sys_now_ns(void) { return rn_test_after(0) + skipped_ns; }

void rn_test_skip(uint64_t ns) { skipped_ns += ns; }

void rn_test_need(bool given, const char *what) {
  if (given)
    return;
  fprintf(stderr, "rpcnet-testing: the process gets no more %s\n", what);
  abort();
}

void *rn_test_calloc(size_t bytes) {
  void *p = calloc(1, bytes);
  rn_test_need(p != NULL, "memory");
  return p;
}
