/* dataplane/tsc.h: nanoseconds from the processor's time-stamp counter, kept equal to the kernel's
 * monotonic clock.
 *
 * The kernel's clock is read a few times a second, the counter in every turn. Each pair of readings
 * corrects the rate, so that an lcore's time stays that of the other processes however long it
 * runs. Only rn_tsc_read reads a clock. One lcore owns each struct rn_tsc. */
#pragma once
#include <stdint.h>

/* The counter and the kernel's monotonic clock at the same moment. */
struct rn_tsc_pair {
  uint64_t tsc;
  uint64_t ns;
};

/* Reads both several times. Returns the quickest reading, which an interruption has not spoilt. */
struct rn_tsc_pair rn_tsc_read(void);

/* Ticks a second between two pairs that are at least 1 ms apart. Never 0. */
uint64_t rn_tsc_hz(struct rn_tsc_pair first, struct rn_tsc_pair last);

struct rn_tsc {
  uint64_t base_tsc;
  uint64_t base_ns;
  uint64_t rate;     /* ns per tick, times 2^32 */
  uint64_t seen_tsc; /* the last pair of readings */
  uint64_t seen_ns;
  uint64_t last_ns; /* the last result: time never goes back */
};

/* hz: the counter's rate as far as it is known, > 0. tsc and ns were read at about the same
 * time. */
void rn_tsc_init(struct rn_tsc *t, uint64_t hz, uint64_t tsc, uint64_t ns);

/* The time at a reading of the counter. Never less than an earlier result. */
static inline uint64_t rn_tsc_ns(struct rn_tsc *t, uint64_t tsc) {
  if (tsc < t->base_tsc)
    return t->last_ns; /* another core's counter, which is behind */
  uint64_t ns = t->base_ns + (uint64_t)(((unsigned __int128)(tsc - t->base_tsc) * t->rate) >> 32);
  t->last_ns = ns > t->last_ns ? ns : t->last_ns;
  return t->last_ns;
}

/* Takes a new pair of readings, at least 10 ms after the last one (else ignored). An error is
 * corrected gradually, by the time of the next pair. If the clock is more than 50 ms behind,
 * because the machine slept, it jumps forward at once. */
void rn_tsc_adjust(struct rn_tsc *t, uint64_t tsc, uint64_t ns);
