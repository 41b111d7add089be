/* bench/cluster/scenarios.h: what happens to a simulated cluster while it is measured. */
#pragma once
#include "report.h"

struct scenario {
  const char *name;
  /* Runs the scenario, with this many failures or changes, and fills r. */
  void (*play)(struct world *w, struct report *r, uint32_t samples);
  bool empty;     /* starts without nodes */
  double loss;    /* share of packets lost */
  uint32_t zones; /* with round trips of 80 to 200 ms between them; 0: one network */
};

extern const struct scenario scenarios[];
extern const uint32_t scenario_count;
