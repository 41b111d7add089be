/* tests/unit/clock.h: replaces the clock of a test program. One file includes it. */
#pragma once
#include <stdatomic.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/* All threads of the program read the clock here, so a test can move it forward. */
static _Atomic int64_t ahead_ms;
/* Not 0: the clock stands at this second, and real time does not move it. */
static _Atomic int64_t frozen_s;
/* Each reading of this thread moves the clock so far. spent_ns has the sum. */
static _Thread_local int64_t reading_ns;
static _Atomic int64_t spent_ns;

int clock_gettime(clockid_t clock, struct timespec *out) {
  const long err = syscall(SYS_clock_gettime, clock, out);
  if (clock == CLOCK_MONOTONIC) {
    if (frozen_s != 0)
      *out = (struct timespec){ .tv_sec = frozen_s };
    const int64_t ns = out->tv_nsec + ahead_ms * 1000000 + (spent_ns += reading_ns);
    out->tv_sec += ns / 1000000000;
    out->tv_nsec = ns % 1000000000;
  }
  return (int)err;
}
