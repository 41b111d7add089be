/* lib/wait/batch.h: how many calls of one turn may go to one receiver, so that they share a
 * datagram and a wake. Calls of a batch wait for each other, so only quick methods get batches.
 *
 * Answers are judged in blocks of RN_BATCH_BLOCK. A method is quick if its last block had no slow
 * answer, and one within RN_BATCH_QUICK_NS. A slow answer ends the batches at once, and begins a
 * new block. A batch has at most
 *
 *   - the calls that the receiver answers in RN_BATCH_WAIT_NS at its best, and one more;
 *   - the calls that it has lately answered in RN_BATCH_RATE_NS, which limits methods whose calls
 *     differ in length.
 *
 * A method that looked quick may be slow only now and then, and would hold up a batch each time. So
 * its slow answer also begins a pause, which each further one renews. The pause is counted in
 * answers, and grows with the square of the time: the stalls of a busy machine cost few batches.
 *
 *   a slow answer of   12 ms   20 ms   50 ms   100 ms   160 ms or more
 *   pauses for           512   1,536   9,728   39,936   102,400 answers
 *
 * Time is an argument. All zeros is a valid start. */
#pragma once
#include <assert.h>
#include <stdbool.h>
#include <stdint.h>

#define RN_BATCH_MOST     16u
#define RN_BATCH_BLOCK    512u
#define RN_BATCH_QUICK_NS UINT64_C(2000000)
/* On a busy core, the scheduler alone delays some answers by 5 ms. */
#define RN_BATCH_SLOW_NS  UINT64_C(10000000) /* and RN_BATCH_WAIT_NS for each of 32 open calls */
#define RN_BATCH_WAIT_NS  UINT64_C(500000)
#define RN_BATCH_RATE_NS  UINT64_C(10000000)
#define RN_BATCH_STALE_NS UINT64_C(3000000000) /* a block is judged for this long */

#define RN_BATCH_PAUSE_MOST 102400u /* answers */

static_assert(RN_BATCH_PAUSE_MOST / RN_BATCH_BLOCK <= UINT8_MAX, "rn_batch.pause counts blocks");

struct rn_batch {
  uint64_t began_ns; /* the present block */
  uint64_t quick_ns; /* when the last block with a quick answer ended; 0: there was none */
  uint32_t each_ns;  /* the least time that an answer of this block took for each open call */
  uint16_t answers;
  bool saw_quick;
  uint8_t most;
  uint8_t pause; /* blocks without a slow answer that have to pass before the next batch */
  uint8_t asked; /* the longest pause that slow answers have asked for since the last full block */
};

static inline uint64_t rn_batch_fewer(uint64_t a, uint64_t b) { return a < b ? a : b; }

/* There are no batches until another whole block has passed. A pause goes on. */
static inline void rn_batch_forget(struct rn_batch *b, uint64_t now_ns) {
  *b = (struct rn_batch){ .began_ns = now_ns,
                          .quick_ns = b->saw_quick ? now_ns : b->quick_ns,
                          .pause = b->pause,
                          .asked = b->asked };
}

/* Ends the batches for at least `blocks` blocks. */
static inline void rn_batch_pause(struct rn_batch *b, uint8_t blocks, uint64_t now_ns) {
  rn_batch_forget(b, now_ns);
  b->pause = blocks > b->pause ? blocks : b->pause;
}

/* A call was slow, with or without an answer. Returns the blocks of the pause that this asks for;
 * 0 if that is no news. A receiver that is always slow asks for none: the method may be quick. */
static inline uint8_t rn_batch_slow(struct rn_batch *b, uint64_t took_ns, uint64_t now_ns) {
  const uint64_t halves_of_ms = rn_batch_fewer(took_ns / 500000, UINT16_MAX);
  const uint64_t answers = rn_batch_fewer(halves_of_ms * halves_of_ms, RN_BATCH_PAUSE_MOST);
  const uint8_t blocks = (uint8_t)(answers / RN_BATCH_BLOCK);
  rn_batch_forget(b, now_ns);
  if (blocks <= b->asked || b->quick_ns == 0 || now_ns > b->quick_ns + took_ns + RN_BATCH_STALE_NS)
    return 0;
  b->asked = blocks;
  return blocks;
}

/* Internal: judges a full block. */
static inline void rn_batch_judge(struct rn_batch *b, uint32_t receivers, uint64_t now_ns) {
  const uint64_t block_ns = now_ns > b->began_ns ? now_ns - b->began_ns : 1;
  const uint64_t by_rate = RN_BATCH_BLOCK * RN_BATCH_RATE_NS / block_ns / receivers;
  const uint64_t by_wait = 1 + RN_BATCH_WAIT_NS / (b->each_ns + UINT64_C(1));
  const uint64_t most =
      rn_batch_fewer(rn_batch_fewer(by_rate > 0 ? by_rate : 1, by_wait), RN_BATCH_MOST);
  const bool is_quick = b->saw_quick;
  rn_batch_forget(b, now_ns);
  b->asked = 0;
  if (b->pause > 0)
    b->pause--;
  b->most = is_quick && b->pause == 0 ? (uint8_t)most : 0;
}

/* among: the calls that the receiver had open when it got this one, at least 1. */
static inline bool rn_batch_is_slow(uint64_t took_ns, uint16_t among) {
  return took_ns > RN_BATCH_SLOW_NS + rn_batch_fewer(among, 32) * RN_BATCH_WAIT_NS;
}

/* A call was answered after took_ns, which is not slow. receivers: how many share *b, from 1. */
static inline void rn_batch_answered(struct rn_batch *b, uint64_t took_ns, uint16_t among,
                                     uint32_t receivers, uint64_t now_ns) {
  if (b->answers == 0 || took_ns < (uint64_t)b->each_ns * among)
    b->each_ns = (uint32_t)(took_ns / among);
  b->saw_quick |= took_ns <= RN_BATCH_QUICK_NS;
  if (++b->answers == RN_BATCH_BLOCK)
    rn_batch_judge(b, receivers, now_ns);
}

/* The calls that a batch may have; 0: the method is not known to be quick. */
static inline uint32_t rn_batch_most(const struct rn_batch *b, uint64_t now_ns) {
  return now_ns < b->began_ns + RN_BATCH_STALE_NS ? b->most : 0;
}
