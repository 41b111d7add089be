/* bench/micro/path/machine.c */
#include "bench/micro/path/machine.h"

#include <dlfcn.h>
#include <sched.h>
#include <sys/random.h>
#include <time.h>

#include "harness/fixed.h"
#include "sys/clock.h"
#include "util/rng.h"

/* Each reading moves the clock, because an lcore may wait for an application by reading it. */
#define READING_NS 20

static uint64_t now_ns; /* 0: not started, and the clocks are real */
static struct rn_rng rng;

static int read_real(clockid_t clock, struct timespec *out) {
  static int (*of_libc)(clockid_t, struct timespec *);
  if (of_libc == NULL)
    of_libc = dlsym(RTLD_NEXT, "clock_gettime");
  return of_libc(clock, out);
}

void machine_start(void) {
  now_ns = RN_NS_PER_S;
  rn_rng_init(&rng, 1);
  fixed_seed(2);
}

uint64_t machine_now_ns(void) { return now_ns; }

void machine_advance(uint64_t ns) { now_ns += ns; }

uint64_t machine_real_ns(void) {
  struct timespec t;
  read_real(CLOCK_MONOTONIC, &t);
  return (uint64_t)t.tv_sec * RN_NS_PER_S + (uint64_t)t.tv_nsec;
}

/* CALLGRIND_START_INSTRUMENTATION of valgrind/callgrind.h, which the build does not require. */
void machine_instrument(void) {
#ifdef __x86_64__
  const uint64_t request[6] = { (uint64_t)'C' << 24 | (uint64_t)'T' << 16 | 4 };
  uint64_t result = 0;
  __asm__ volatile("rolq $3, %%rdi; rolq $13, %%rdi; rolq $61, %%rdi; rolq $51, %%rdi;"
                   "xchgq %%rbx, %%rbx"
                   : "+d"(result)
                   : "a"(request)
                   : "cc", "memory");
#endif
}

/* ---- in place of libc ---- */

int clock_gettime(clockid_t clock, struct timespec *out) {
  if (now_ns == 0)
    return read_real(clock, out);
  now_ns += READING_NS;
  const uint64_t step_ns = 4 * RN_NS_PER_MS;
  const uint64_t ns = clock == CLOCK_REALTIME           ? now_ns + FIXED_TIME_S * RN_NS_PER_S
                      : clock == CLOCK_MONOTONIC_COARSE ? now_ns / step_ns * step_ns
                                                        : now_ns;
  *out = (struct timespec){ .tv_sec = (time_t)(ns / RN_NS_PER_S),
                            .tv_nsec = (long)(ns % RN_NS_PER_S) };
  return 0;
}

ssize_t getrandom(void *out, size_t len, unsigned int flags) {
  (void)flags;
  for (size_t i = 0; i < len; i++)
    ((uint8_t *)out)[i] = (uint8_t)(rn_rng_next(&rng) >> 32);
  return (ssize_t)len;
}

/* An lcore yields to its application, which has its turn next anyway. */
int sched_yield(void) { return 0; }
