/* tests/sim/harmless/scenarios.h: plans with names, for behaviours that few seeds would draw. */
#pragma once
#include "plan.h"

struct scenario {
  const char *name;
  uint64_t seed;
  void (*write)(struct plan *p);
  const struct scenario *next;
};

/* NULL, with a list of all names on stderr, if there is no such scenario. */
const struct scenario *scenario_named(const char *name);

/* The seed fixes the machines' randomness. With an odd one, workers have their role in
 * apps.tags. */
void scenario_plan(const struct scenario *s, uint64_t seed, struct plan *p);
