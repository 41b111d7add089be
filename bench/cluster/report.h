/* bench/cluster/report.h: the results of a scenario, as one line of JSON. */
#pragma once
#include "world.h"

#define REPORT_SAMPLES_MAX 4096u

/* In seconds. missed: events that did not happen. */
struct samples {
  uint32_t count, missed;
  double s[REPORT_SAMPLES_MAX];
};

struct report {
  const char *variant, *scenario;
  uint32_t nodes;
  uint64_t seed;
  double loss;
  struct samples first, director, all; /* counted from a failure, or a change of tags */
  struct samples settled;              /* until all nodes knew each other again */
  double node_hours;                   /* time in which wrong verdicts were counted */
  struct wrong wrong;
  double seconds; /* time in which costs were counted; 0: none were */
  struct cost_sums cost;
  uint64_t conns;
  double cpu_s; /* of the cluster's code and of the simulator */
  struct meters_reading control;
  size_t node_bytes;
};

void samples_add(struct samples *s, uint64_t ns);
/* q: 0..1, where 1 gives the largest. 0 if there are no samples. */
double samples_quantile(struct samples *s, double q);
/* Adds the times measured for the world's subjects (struct subject). */
void report_subjects(struct report *r, const struct world *w);
void report_print(struct report *r);
