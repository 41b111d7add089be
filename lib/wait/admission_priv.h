/* lib/wait/admission_priv.h: what admission_places.c (runners and their places) offers to
 * admission.c (queues and claims). */
#pragma once
#include "wait/admission.h"

#define GRANT_ROOM_MOST 1024u

static inline uint64_t admission_now(const struct rn_admission *a) {
  return rn_wheel_now(a->p.wheel);
}

/* The runners that may get the desk's calls now. */
static inline uint64_t admission_runners(const struct rn_admission *a, const struct rn_desk *d) {
  const uint64_t open = (d->runners != 0 ? d->runners : d->leavers) & a->open;
  const uint64_t good = open & ~d->barred;
  return good != 0 ? good : open;
}

static inline bool admission_has_only_leavers(const struct rn_admission *a,
                                              const struct rn_desk *d) {
  return d->runners == 0 && (d->leavers & a->open) != 0;
}

/* Gives e the least busy runner that has all which e needs. False: there is none. */
bool admission_take(struct rn_admission *a, struct rn_entry *e, uint64_t turn_ns);
/* Gives back e's runner and places. */
void admission_give(struct rn_admission *a, struct rn_entry *e);
/* In a pass: tells the other lcores what the desk waits for. Returns as rn_places_want. */
bool admission_want(struct rn_admission *a, const struct rn_desk *d, uint64_t turn_ns);

/* The sums of a desk's open runners. */
struct desk_size {
  uint32_t places, free;         /* a runner that declares nothing counts with its open calls */
  uint32_t open_most, open_left; /* open calls */
};
struct desk_size admission_size(const struct rn_admission *a, const struct rn_desk *d);
