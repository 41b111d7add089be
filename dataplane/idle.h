/* dataplane/idle.h: how an lcore waits for work: awake or asleep.
 *
 * Waiting awake costs time of the core. Being woken costs time, too: of the core, and of the
 * callers that wait for the lcore. Which one costs less depends on when the next work comes, and
 * the lcore does not know that. So it waits awake for a certain time, its patience, and then
 * sleeps:
 *
 *   work | awake, for at most its patience | asleep | being woken | work
 *        |<------------------- gap ---------------->|
 *
 * If the patience equals the cost of being woken (the "safe" patience), the lcore never spends more
 * than twice as much as the better of two fixed rules: never sleep, or always sleep at once. This
 * is the ski-rental problem. The lcore also adds up what shorter patiences would have cost in the
 * last gaps, and takes the cheapest one. It goes back to the safe patience whenever the others have
 * cost too much. So its cost stays below 2.2 times that of the better rule, plus 10 wakes.
 *
 * While it waits awake on a shared core, the lcore yields. But a packet cannot wake a thread that
 * has yielded, and a busy program keeps the core for a whole time slice. After such a yield the
 * lcore only polls or sleeps for a second.
 *
 * An application that the lcore has just woken may need the lcore's core. If the lcore sends first,
 * it pays for two sends: the acknowledgement, and later the answers. So it hands the core over: it
 * yields once before it sends, or sleeps briefly if it may not yield. While that brings no answers,
 * it tries less and less often.
 *
 * Time is an argument. One lcore owns each object. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "attach/trial.h"

#define RN_IDLE_PATIENCES 5u

/* How long a sleep lasts that measures what being woken costs. */
#define RN_IDLE_MEASURE_NS UINT64_C(200000)

/* The longest sleep that hands the core over. What the lcore has to send waits meanwhile. */
#define RN_IDLE_HAND_OVER_NS UINT64_C(200000)

enum rn_idle_way {
  RN_IDLE_POLL,  /* look for work again at once */
  RN_IDLE_YIELD, /* let other processes run first */
  RN_IDLE_SLEEP, /* sleep until there is work */
};

struct rn_idle {
  uint64_t since_ns;         /* when the last work ended */
  uint64_t shared_until_ns;  /* until this time the core counts as shared with other processes */
  uint64_t crowded_until_ns; /* until this time a yield would lose a time slice */
  uint64_t patience_ns;
  uint64_t costs_ns[RN_IDLE_PATIENCES]; /* of each patience over recent gaps; old gaps fade */
  uint64_t lost_ns; /* the extra cost of learning, compared with the safe patience */
  bool slept;       /* in this gap */
  struct rn_trial hand_over;

  /* What being woken costs, as measured. */
  uint64_t late_ns; /* from the event to the lcore's next instruction */
  uint64_t cpu_ns;  /* processor time */
  uint64_t measure_at_ns;
  uint32_t measures;
};

void rn_idle_init(struct rn_idle *s, uint64_t now_ns);

/* There was work: it was found at found_ns, and done at done_ns. */
void rn_idle_worked(struct rn_idle *s, uint64_t found_ns, uint64_t done_ns);

/* There is no work at now_ns. Returns what to do until the next look. A caller that cannot sleep
 * yields instead. */
enum rn_idle_way rn_idle_choose(const struct rn_idle *s, uint64_t now_ns);

/* For an lcore that frames cannot wake: how long it may sleep at now_ns; 0: not at all. A nap
 * delays a frame by at most a hundredth of the gap before it, and by at most 500 us. */
uint64_t rn_idle_nap_ns(const struct rn_idle *s, uint64_t now_ns);

/* False while a program that never waits shares the core. */
static inline bool rn_idle_may_yield(const struct rn_idle *s, uint64_t now_ns) {
  return now_ns >= s->crowded_until_ns;
}

/* Whether to hand the core over to a process that was just woken. If so, tell rn_idle_handed_over
 * afterwards whether the process has answered. */
static inline bool rn_idle_hands_over(struct rn_idle *s) { return rn_trial_is_due(&s->hand_over); }
static inline void rn_idle_handed_over(struct rn_idle *s, bool answered) {
  rn_trial_ended(&s->hand_over, answered);
}

/* Call after each look that found no work, with how long it took (RN_IDLE_POLL), and after each
 * yield or sleep, with how long that took. */
void rn_idle_waited(struct rn_idle *s, enum rn_idle_way how, uint64_t now_ns, uint64_t took_ns);

/* What being woken costs. A sleep that would be shorter is not worth it. */
static inline uint64_t rn_idle_wake_ns(const struct rn_idle *s) { return s->late_ns + s->cpu_ns; }

/* Ask before each sleep. True, a few times a second: let a timer end this sleep after
 * RN_IDLE_MEASURE_NS. If the timer did end it, call rn_idle_measured with how late the sleep ended,
 * and the processor time that it took. */
bool rn_idle_measures(struct rn_idle *s, uint64_t now_ns);
void rn_idle_measured(struct rn_idle *s, uint64_t late_ns, uint64_t cpu_ns);
