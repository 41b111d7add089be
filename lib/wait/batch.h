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
 * Time is an argument. All zeros is a valid start. */
#pragma once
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

struct rn_batch {
  uint64_t began_ns; /* the present block */
  uint32_t each_ns;  /* the least time that an answer of this block took for each open call */
  uint16_t answers;
  bool saw_quick;
  uint8_t most;
};

static inline uint64_t rn_batch_fewer(uint64_t a, uint64_t b) { return a < b ? a : b; }

/* Internal: judges a full block. */
static inline void rn_batch_judge(struct rn_batch *b, uint32_t receivers, uint64_t now_ns) {
  const uint64_t block_ns = now_ns > b->began_ns ? now_ns - b->began_ns : 1;
  const uint64_t by_rate = RN_BATCH_BLOCK * RN_BATCH_RATE_NS / block_ns / receivers;
  const uint64_t by_wait = 1 + RN_BATCH_WAIT_NS / (b->each_ns + UINT64_C(1));
  const uint64_t most =
      rn_batch_fewer(rn_batch_fewer(by_rate > 0 ? by_rate : 1, by_wait), RN_BATCH_MOST);
  *b = (struct rn_batch){ .began_ns = now_ns, .most = b->saw_quick ? (uint8_t)most : 0 };
}

/* There are no batches until another whole block has passed. */
static inline void rn_batch_forget(struct rn_batch *b, uint64_t now_ns) {
  *b = (struct rn_batch){ .began_ns = now_ns };
}

/* A call was answered after took_ns. among: the calls that its receiver had open when it got this
 * one, at least 1. receivers: how many share *b, at least 1. */
static inline void rn_batch_answered(struct rn_batch *b, uint64_t took_ns, uint16_t among,
                                     uint32_t receivers, uint64_t now_ns) {
  if (took_ns > RN_BATCH_SLOW_NS + rn_batch_fewer(among, 32) * RN_BATCH_WAIT_NS) {
    rn_batch_forget(b, now_ns);
    return;
  }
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
