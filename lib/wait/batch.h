/* lib/wait/batch.h: how many calls of one turn may go to one receiver, so that they share a
 * datagram and a wake. Calls of a batch wait for each other, so a batch has at most
 *
 *   - the calls that the receiver answers in RN_BATCH_WAIT_NS at its best, and one more (rn_pace);
 *   - the calls that an average receiver has lately answered in RN_BATCH_RATE_NS, which limits
 *     methods whose calls differ in length (rn_batch).
 *
 * A method that looked quick may be slow only now and then, and would hold up a batch each time. So
 * its slow answer begins a pause at all receivers, which each further one renews. The pause is
 * counted in answers, and grows with the square of the time: short stalls cost few batches.
 *
 *   a slow answer of   12 ms   20 ms    50 ms   100 ms   160 ms or more
 *   pauses for           576   1,600   10,000   40,000   102,400 answers
 *
 * Time is an argument. All zeros is a valid start. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#define RN_BATCH_MOST       16u
#define RN_BATCH_BLOCK      512u    /* answers over which the rate is measured */
#define RN_BATCH_PAUSE_MOST 102400u /* answers */
#define RN_PACE_PROOF       8       /* quick answers since the last slow one */

/* On a busy core, the scheduler alone delays some answers by 5 ms. */
#define RN_BATCH_SLOW_NS  UINT64_C(10000000)
#define RN_BATCH_WAIT_NS  UINT64_C(500000)
#define RN_BATCH_RATE_NS  UINT64_C(10000000)
#define RN_BATCH_STALE_NS UINT64_C(3000000000) /* a rate holds for this long */

/* A method at one receiver. */
struct rn_pace {
  uint32_t each_ns; /* the least time of recent answers, for each call that was open; 0: none yet */
  int32_t proof;    /* counts quick answers up to RN_PACE_PROOF */
};

/* A method at all its receivers. */
struct rn_batch {
  uint64_t began_ns; /* the present block */
  uint32_t pause;    /* answers that have to pass before the next batch */
  uint16_t answers;  /* of the present block */
  uint16_t most;     /* by the rate of the last block; 0: there was none */
};

static inline uint64_t rn_batch_fewer(uint64_t a, uint64_t b) { return a < b ? a : b; }

/* A call was answered after took_ns. among: the calls that the receiver had open when it got this
 * one, at least 1. A best time that is not repeated doubles in 90 answers. */
static inline void rn_pace_measure(struct rn_pace *p, uint64_t took_ns, uint16_t among) {
  uint64_t ns = p->each_ns + p->each_ns / 128;
  if (ns == 0 || took_ns < ns * among)
    ns = took_ns / among;
  p->each_ns = (uint32_t)rn_batch_fewer(ns + 1, RN_BATCH_SLOW_NS);
  p->proof += p->proof < RN_PACE_PROOF && took_ns <= among * RN_BATCH_WAIT_NS;
}

/* The receiver has turned a call back, or has lost it. It gets no batch for a block of answers. */
static inline void rn_pace_doubt(struct rn_pace *p) {
  p->proof = RN_PACE_PROOF - (int32_t)RN_BATCH_BLOCK;
}

static inline bool rn_pace_is_quick(const struct rn_pace *p) {
  return p->proof == RN_PACE_PROOF && p->each_ns <= RN_BATCH_WAIT_NS;
}

/* A call took more than RN_BATCH_SLOW_NS, with or without an answer. A receiver that is always slow
 * begins no pause: the method may be quick at the others. */
static inline void rn_batch_slow(struct rn_batch *b, struct rn_pace *p, uint64_t took_ns) {
  const uint64_t halves_of_ms = rn_batch_fewer(took_ns / 500000, UINT16_MAX);
  const uint64_t answers = rn_batch_fewer(halves_of_ms * halves_of_ms, RN_BATCH_PAUSE_MOST);
  if (rn_pace_is_quick(p) && answers > b->pause)
    b->pause = (uint32_t)answers;
  if (p->proof > 0)
    p->proof = 0;
}

/* A call was answered, and was not slow. True: call rn_batch_end_block now. */
static inline bool rn_batch_answered(struct rn_batch *b) {
  b->pause -= b->pause > 0;
  return ++b->answers == RN_BATCH_BLOCK;
}

/* receivers: how many serve the method. */
static inline void rn_batch_end_block(struct rn_batch *b, uint32_t receivers, uint64_t now_ns) {
  const uint64_t block_ns = now_ns > b->began_ns ? now_ns - b->began_ns : 1;
  const uint64_t by_rate =
      RN_BATCH_BLOCK * RN_BATCH_RATE_NS / block_ns / (receivers > 0 ? receivers : 1);
  b->most = (uint16_t)rn_batch_fewer(by_rate > 0 ? by_rate : 1, RN_BATCH_MOST);
  b->began_ns = now_ns;
  b->answers = 0;
}

/* Whether the method is known to be quick at the receiver. */
static inline bool rn_batch_is_quick(const struct rn_batch *b, const struct rn_pace *p,
                                     uint64_t now_ns) {
  return b->most > 0 && b->pause == 0 && now_ns < b->began_ns + RN_BATCH_STALE_NS &&
         rn_pace_is_quick(p);
}

/* Whether a call of a quick method may follow `count` others of its turn. */
static inline bool rn_batch_has_room(const struct rn_batch *b, const struct rn_pace *p,
                                     uint32_t count) {
  return count < b->most && (uint64_t)count * p->each_ns <= RN_BATCH_WAIT_NS;
}
