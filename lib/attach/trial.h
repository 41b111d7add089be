/* lib/attach/trial.h: decides whether one side of an attachment waits awake for the other side, or
 * yields to it. That pays only if the other side acts at once.
 *
 * After the first failure it is left out once. After each further failure in a row it is left out
 * about twice as often, up to 255 times. A success ends that. All zeros is a valid start. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

struct rn_trial {
  uint8_t gap;  /* times to leave it out after the last failure */
  uint8_t left; /* of those, still to come */
};

/* Call at each occasion. True: try it now, and then call rn_trial_ended. */
static inline bool rn_trial_is_due(struct rn_trial *t) {
  if (t->left == 0)
    return true;
  t->left--;
  return false;
}

static inline void rn_trial_ended(struct rn_trial *t, bool paid) {
  t->gap = paid ? 0 : (uint8_t)(t->gap * 2 + 1);
  t->left = t->gap;
}
