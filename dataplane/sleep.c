/* dataplane/sleep.c: replaces libc's nanosleep(), for one caller: EAL. If the CPU does not tell the
 * frequency of its time stamp counter, EAL measures it for 100 ms. That would be more than a third
 * of the time that a data plane needs to serve again after its death. 10 ms are enough: EAL rounds
 * to 10 MHz, and the lcores keep adjusting the value (tsc.h). */
#include <errno.h>
#include <stdatomic.h>
#include <time.h>

#include "dataplane/lcore.h"

#define EAL_LOOKS_NS 100000000
#define WE_LOOK_NS   10000000

static _Atomic bool started;

void rn_sleep_as_asked(void) { atomic_store(&started, true); }

int nanosleep(const struct timespec *wanted, struct timespec *left) {
  struct timespec t = *wanted;
  if (!atomic_load(&started) && t.tv_sec == 0 && t.tv_nsec == EAL_LOOKS_NS)
    t.tv_nsec = WE_LOOK_NS;
  int err = clock_nanosleep(CLOCK_MONOTONIC, 0, &t, left);
  if (err == 0)
    return 0;
  errno = err;
  return -1;
}
