/* lib/wait/overload.h: which calls of a queue cannot be served in time.
 *
 * A long queue is no overload: a batch may fit its deadlines. So nothing is refused until a call
 * that has waited misses its deadline. From then on, and until the refusals cease,
 *
 *   - a call whose turn comes is refused if it has less time left than a job takes;
 *   - a new call is refused at once if that is what its place in the queue promises.
 *
 * Both spare the calls that have much more time than those that missed their deadlines. */
#pragma once
#include "wait/queue.h"

/* All zeros at first. The times are moving averages. */
struct rn_overload {
  uint64_t job_ns, job_spread_ns; /* how long a call holds its place */
  uint64_t gap_ns;                /* between two calls that leave a standing queue */
  uint64_t served_ns;             /* when the last one left; 0: it left the queue empty */
  uint64_t waited_ns;             /* how long that one had waited */
  uint64_t until_ns;              /* calls are refused until then */
  uint64_t missed_ns;             /* the longest whole time of a call that missed its deadline */
  /* Callers that name no deadline, but give up one after the other at the same age. */
  uint64_t patience_ns, gave_up_ns;
  uint32_t gave_up;
  int64_t doubt; /* answers minus such callers, since the first of them */
};

/* The whole time that a call has; UINT64_MAX: no limit is known. */
uint64_t rn_overload_budget_ns(const struct rn_overload *o, const struct rn_queue_entry *w);

/* A call was answered took_ns after it got its place. */
static inline void rn_overload_answered(struct rn_overload *o, uint64_t took_ns) {
  o->doubt++;
  if (o->job_ns == 0)
    o->job_ns = took_ns;
  const uint64_t off_ns = took_ns > o->job_ns ? took_ns - o->job_ns : o->job_ns - took_ns;
  o->job_spread_ns = (63 * o->job_spread_ns + off_ns) / 64;
  o->job_ns = (15 * o->job_ns + took_ns) / 16;
}

/* A call has ended without an answer. placed_ns: when it got its place; now_ns if it never did.
 * True: it has missed its deadline. */
bool rn_overload_given_up(struct rn_overload *o, const struct rn_queue_entry *w, uint64_t placed_ns,
                          uint64_t now_ns);

/* w has left q for a place. */
void rn_overload_served(struct rn_overload *o, const struct rn_queue *q,
                        const struct rn_queue_entry *w, uint64_t now_ns);

/* Whether to refuse w, which is about to join q. */
bool rn_overload_refuses_new(struct rn_overload *o, const struct rn_queue *q,
                             const struct rn_queue_entry *w, uint64_t now_ns);

/* Whether to refuse w, whose turn has come. */
bool rn_overload_refuses_old(struct rn_overload *o, const struct rn_queue_entry *w,
                             uint64_t now_ns);
