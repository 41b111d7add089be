/* lib/wait/overload.h: whether a queue serves its newest calls first. It predicts nothing, and
 * reacts only to harm that has happened.
 *
 * A job is wasted if its caller has gone while it ran, after waiting here for a quarter of its
 * life. A shed call counts the same. Once half of the recent jobs were wasted, calls that have
 * waited for long step aside for newer ones. That lasts until the queue has run empty, and no call
 * was lost for somewhat longer than a usual job.
 *
 * An lcore sees too few jobs to judge alone, so all share one record. Their updates may cross. */
#pragma once
#include <stdatomic.h>

#include "util/minmax.h"
#include "wait/turns.h"

/* All zeros at first. */
struct rn_overload {
  _Atomic uint64_t lost_ns;    /* when a call was last lost after a wait */
  _Atomic uint64_t longest_ns; /* the longest life of a wasted job; 0: there is no overload */
  _Atomic uint64_t usual_ns;   /* rn_overload_held */
  _Atomic uint8_t wasted;      /* a bit for each recent job */
};

/* The queue has been empty, and a call comes. An overload leaves it empty for moments too, but then
 * loses a call about once in a job. */
static inline void rn_overload_forget(struct rn_overload *o, uint64_t now_ns) {
  if ((o->lost_ns | o->usual_ns) != 0 && now_ns > o->lost_ns + 3 * o->usual_ns / 2) {
    o->wasted = 0;
    o->lost_ns = o->longest_ns = o->usual_ns = 0;
  }
}

/* A job has held a slot for which calls wait. usual_ns follows the jobs that take most of the time,
 * so a quick job weighs little. */
static inline void rn_overload_held(struct rn_overload *o, uint64_t took_ns) {
  const uint64_t usual_ns = o->usual_ns;
  o->usual_ns = took_ns > usual_ns ? usual_ns + (took_ns - usual_ns) / (usual_ns != 0 ? 4 : 1)
                                   : usual_ns - rn_least(took_ns, usual_ns - took_ns) / 4;
}

/* A call has got its response in time. */
static inline void rn_overload_answered(struct rn_overload *o) {
  if (o->wasted != 0)
    o->wasted = (uint8_t)(o->wasted << 1U);
}

/* A job was wasted, or a call was shed, which counts the same. */
void rn_overload_lost(struct rn_overload *o, const struct rn_queue_entry *w, uint64_t now_ns);
/* A call has ended without a response. placed_ns: when it got its slot; now_ns if it never did.
 * True: it has missed its deadline, or its caller has tired of waiting. */
bool rn_overload_given_up(struct rn_overload *o, const struct rn_queue_entry *w, uint64_t placed_ns,
                          uint64_t now_ns);

/* During an overload: whether the caller has waited for more than 1/part of its time, and has only
 * a few jobs' time left. One that names no deadline is taken for the most patient one whose job was
 * wasted. False for a caller with twice that patience, as its deadline or its wait shows. */
bool rn_overload_is_stale(const struct rn_overload *o, const struct rn_queue_entry *w,
                          uint32_t part, uint64_t now_ns);
