/* cluster/suspicion.h: how long a suspect has to refute a suspicion, and this node's local health
 * (Lifeguard: Dadgar, Phillips, Currey, "Lifeguard: local health awareness for more accurate
 * failure detection", 2018). Intervals in ns; time is an argument. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* ---- local health: a node that misses many answers is more likely slow itself ---- */

#define RN_HEALTH_MAX 8u

struct rn_health {
  uint8_t score; /* 0 (healthy)..RN_HEALTH_MAX */
};

/* Good: an answer in time. Bad: a missing answer, or a need to refute. */
void rn_health_good(struct rn_health *h);
void rn_health_bad(struct rn_health *h);
/* A timeout or an interval, times 1 + score. */
uint64_t rn_health_stretch_ns(const struct rn_health *h, uint64_t ns);

/* ---- suspicion ---- */

#define RN_SUSPICION_CONFIRMERS 3u

struct rn_suspicion {
  uint64_t start_ns, min_ns, max_ns;
  uint64_t by[1 + RN_SUSPICION_CONFIRMERS]; /* the members that reported it, in this order */
  uint8_t wanted, confirmations;            /* confirmations needed to reach min_ns; those so far */
};

/* The least time that a suspect has to refute: multiplier * max(1, log10(members)) * interval.
 * multiplier >= 1, members >= 1. */
uint64_t rn_suspicion_min_ns(uint32_t multiplier, uint32_t members, uint64_t interval_ns);

/* Begins a suspicion that `by` reports at start_ns. It ends max_ns later. Each confirmation
 * shortens it, down to min_ns <= max_ns. That takes RN_SUSPICION_CONFIRMERS confirmations, or
 * `others` if fewer members can confirm; if none can, it ends after min_ns. `by` is any number that
 * tells members apart. */
void rn_suspicion_init(struct rn_suspicion *s, uint64_t start_ns, uint64_t min_ns, uint64_t max_ns,
                       uint32_t others, uint64_t by);
/* `by` confirms the suspicion. True: `by` had not reported it before, and it counts. The caller
 * then passes the suspicion on. */
bool rn_suspicion_confirm(struct rn_suspicion *s, uint64_t by);
/* When the suspicion ends. */
uint64_t rn_suspicion_deadline_ns(const struct rn_suspicion *s);
