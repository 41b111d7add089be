/* lib/wait/queueing.h: tells a handler's own time from queueing, by the times of answers alone. So
 * it works with any worker. The handler's own time lies between two bounds:
 *
 *   two calls of one turn |-- the path --|-- queueing --|-- first handler --|- second handler -|
 *                                                                        answer             answer
 *                         |<--------------------------- busy time ---------------------------->|
 *
 *   lower  The gap between the answers to calls that were sent together. They share the path and
 *          all queues, so it is exact, unless the worker sends several answers at once.
 *   upper  The time in which the worker had open calls, for each answer. It is taken from the best
 *          recent block of answers, which had the fewest wakes and stalls.
 *
 * What an answer takes beyond its receiver's quickest one counts as queueing. Its median ignores
 * calls behind a rare slow one. A method is saturated if its calls queue for far longer than their
 * handler runs. A longer batch then adds little to their wait, and saves wakes, which shortens it.
 *
 * Time is an argument. All zeros is a valid start. */
#pragma once
#include "wait/batch.h"

#define RN_QUEUEING_CALLS   8u                /* saturated: a call may wait behind this many */
#define RN_QUEUEING_TAIL    32u               /* queueing lasts up to this many times its median */
#define RN_QUEUEING_BLOCK   128u              /* answers */
#define RN_QUEUEING_OPEN_NS UINT64_C(4000000) /* a batch takes calls of later turns for this long */

/* A method at all its receivers. */
struct rn_queueing {
  uint64_t median_ns;
  uint64_t lower_ns; /* a moving average */
  uint64_t upper_ns; /* 0: there was no block yet */
  uint64_t busy_ns;  /* of the present block */
  uint16_t answers;  /* the same */
  uint16_t gaps;     /* in lower_ns, up to RN_QUEUEING_BLOCK */
  uint32_t most;     /* calls that another may wait behind; 0: not saturated */
};

/* A method at one receiver. */
struct rn_queueing_path {
  uint64_t sent_ns, answered_ns; /* of the call that was answered last */
  uint64_t least_ns;
};

/* Internal: how long the calls ahead may take by an upper bound, which includes wakes. Beyond a
 * millisecond it is a small part of the queueing, or batches would feed on their own delay. */
static inline uint64_t rn_queueing_at_worst_ns(const struct rn_queueing *q) {
  return 2 * rn_batch_fewer(q->median_ns, RN_BATCH_WAIT_NS) + q->median_ns / 8;
}

/* Internal. By the lower bound, the calls ahead may take half of the queueing. */
static inline void rn_queueing_end_block(struct rn_queueing *q) {
  const uint64_t each_ns = q->busy_ns / RN_QUEUEING_BLOCK;
  const uint64_t faded_ns = q->upper_ns > 0 ? q->upper_ns + q->upper_ns / 128 : each_ns;
  q->upper_ns = rn_batch_fewer(each_ns, faded_ns) + 1;
  q->busy_ns = 0;
  q->answers = 0;
  const uint64_t by_lower = rn_batch_fewer(q->median_ns / 2, RN_BATCH_WAIT_NS) / (q->lower_ns + 1);
  const uint64_t most = rn_batch_fewer(by_lower, rn_queueing_at_worst_ns(q) / q->upper_ns);
  q->most = q->gaps == RN_QUEUEING_BLOCK && most >= RN_QUEUEING_CALLS ? (uint32_t)most : 0;
}

/* A call that was sent at sent_ns was answered after took_ns. */
static inline void rn_queueing_measure(struct rn_queueing *q, struct rn_queueing_path *p,
                                       uint64_t sent_ns, uint64_t took_ns) {
  const uint64_t now_ns = sent_ns + took_ns;
  const uint64_t gap_ns = now_ns - rn_batch_fewer(p->answered_ns, now_ns);
  if (sent_ns == p->sent_ns) {
    if (q->gaps < RN_QUEUEING_BLOCK)
      q->gaps++;
    q->lower_ns = (q->lower_ns * (RN_QUEUEING_BLOCK - 1) + gap_ns) / RN_QUEUEING_BLOCK;
  }
  q->busy_ns += rn_batch_fewer(took_ns, gap_ns);
  if (p->answered_ns == 0 || took_ns < p->least_ns)
    p->least_ns = took_ns;
  p->sent_ns = sent_ns;
  p->answered_ns = now_ns;
  if (took_ns - p->least_ns > q->median_ns)
    q->median_ns += q->median_ns / 512 + 64;
  else
    q->median_ns -= q->median_ns / 512;
  if (++q->answers == RN_QUEUEING_BLOCK)
    rn_queueing_end_block(q);
}

/* Whether the method is saturated, and a call may wait behind `ahead` others at this receiver. */
static inline bool rn_queueing_has_room(const struct rn_queueing *q, const struct rn_pace *p,
                                        uint32_t ahead) {
  return ahead < q->most && (uint64_t)ahead * p->each_ns <= rn_queueing_at_worst_ns(q);
}

/* The part of took_ns that saturation does not explain. */
static inline uint64_t rn_queueing_deduct(const struct rn_queueing *q, uint64_t took_ns) {
  return q->most > 0 ? took_ns - rn_batch_fewer(took_ns, RN_QUEUEING_TAIL * q->median_ns) : took_ns;
}
