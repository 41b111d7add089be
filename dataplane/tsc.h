/* dataplane/tsc.h: nanoseconds from the processor's time-stamp counter, kept equal to the kernel's
 * monotonic clock.
 *
 * The kernel's clock is read a few times a second, the counter in every turn. Each pair of readings
 * corrects the rate, so that an lcore's time stays that of the other processes however long it
 * runs. Only rn_tsc_read reads a clock. One lcore owns each struct rn_tsc. */
#pragma once
#include <stdbool.h>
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
  uint64_t trusted;  /* ticks after base_tsc; an lcore adjusts its clock sooner */
  uint64_t rate;     /* ns per tick, times 2^32 */
  uint64_t seen_tsc; /* the last pair of readings */
  uint64_t seen_ns;
  uint64_t last_ns; /* the last result: time never goes back */
};

/* hz: the counter's rate as far as it is known, > 0. tsc and ns were read at about the same
 * time. */
void rn_tsc_init(struct rn_tsc *t, uint64_t hz, uint64_t tsc, uint64_t ns);

/* Whether a reading lies before the last pair, or more than 400 ms after it. The machine may have
 * slept or moved, so only a new pair tells the time. */
static inline bool rn_tsc_has_jumped(const struct rn_tsc *t, uint64_t tsc) {
  return tsc - t->base_tsc > t->trusted;
}

/* The time at a reading of the counter. Never less than an earlier result. */
static inline uint64_t rn_tsc_ns(struct rn_tsc *t, uint64_t tsc) {
  if (rn_tsc_has_jumped(t, tsc))
    return t->last_ns;
  uint64_t ns = t->base_ns + (uint64_t)(((unsigned __int128)(tsc - t->base_tsc) * t->rate) >> 32);
  t->last_ns = ns > t->last_ns ? ns : t->last_ns;
  return t->last_ns;
}

/* Takes a new pair of readings. After a jump, or if the clock is more than 50 ms behind, it takes
 * the kernel's time at once. A smaller error is corrected gradually, by the time of the next pair.
 * For that, a pair must come at least 10 ms after the last one. */
void rn_tsc_adjust(struct rn_tsc *t, uint64_t tsc, uint64_t ns);
