/* bench/micro/path/machine.h: a simulated clock and seeded random bytes for the whole process, so
 * that a run does the same work on any machine. Replaces clock_gettime, getrandom and sched_yield.
 * Only the main thread may use those after machine_start. */
#pragma once
#include <stdint.h>

void machine_start(void);

/* The simulated CLOCK_MONOTONIC. */
uint64_t machine_now_ns(void);
void machine_advance(uint64_t ns);

/* The real clock. */
uint64_t machine_real_ns(void);

/* Under callgrind --instr-atstart=no on x86-64: starts the instrumentation, without which the
 * start of the nodes and the handshakes run several times as fast. Otherwise it does nothing. */
void machine_instrument(void);
