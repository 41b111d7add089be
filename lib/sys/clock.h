/* lib/sys/clock.h: the clocks of the system. Lcores read the processor's time stamp counter
 * instead, and adjust it to rn_sys_now_ns (dataplane/tsc.h). */
#pragma once
#include <stdint.h>

#define RN_NS_PER_S  1000000000ull
#define RN_NS_PER_MS 1000000ull

uint64_t rn_sys_now_ns(void);  /* CLOCK_MONOTONIC: the same in all processes of a machine */
uint64_t rn_sys_wall_ns(void); /* CLOCK_REALTIME, since 1970 */
uint64_t rn_sys_cpu_ns(void);  /* processor time of the calling thread; a system call */

/* Sets the timer slack to 1 ns, for the calling thread and the threads that it starts later.
 * Without this the kernel may let each sleep last 50 us longer. */
void rn_sys_sleep_exactly(void);
