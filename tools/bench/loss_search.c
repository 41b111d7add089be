/* tools/bench/loss_search.c */
#include "loss_search.h"

#include <math.h>

#define EXPANSION 4.0 /* of the load, or of the step, while one bound is missing */

enum { SHORT, MIDDLE, FINAL };

static double sample(const struct loss_load *l) {
  return fmax((double)l->packets[BENCH_TX], (double)l->packets[BENCH_RX]);
}

/* A small sample fails only if it has already lost more than a full one may. */
static bool is_within(const struct loss_load *l, double ratio) {
  const double allowed = ratio * fmax(1, LOSS_SAMPLE / fmax(1, sample(l)));
  bool passes = true;
  for (enum bench_direction d = 0; d < BENCH_DIRECTIONS; d++)
    passes &= (double)l->lost[d] <= allowed * (double)l->packets[d];
  return passes;
}

bool loss_passes(const struct loss_load *l, double ratio) {
  return !l->overloaded && is_within(l, ratio);
}

/* A pause or one stray loss can fail a short trial. So a trial of full length decides: one at the
 * same load, or one at a higher load that has passed. */
static bool has_failed(const struct loss_search *s, const struct loss_load *l, double ratio) {
  for (const struct loss_load *full = s->loads;
       l->trial_s < s->final_s && full < s->loads + s->count; full++) {
    if (full->trial_s == s->final_s &&
        (full->per_s == l->per_s || (full->per_s > l->per_s && loss_passes(full, ratio))))
      return false;
  }
  return !loss_passes(l, ratio);
}

static double phase_s(const struct loss_search *s, uint32_t phase) {
  if (phase == FINAL)
    return s->final_s;
  const bool has_middle = s->final_s > EXPANSION * s->short_s;
  return phase == MIDDLE && has_middle ? sqrt(s->short_s * s->final_s) : s->short_s;
}

static const struct loss_load *lowest_failed(const struct loss_search *s,
                                             const struct loss_goal *g) {
  const struct loss_load *found = NULL;
  for (const struct loss_load *l = s->loads; l < s->loads + s->count; l++) {
    if (l->per_s >= g->lowest_per_s && has_failed(s, l, g->ratio) &&
        (found == NULL || l->per_s <= found->per_s))
      found = l;
  }
  return found;
}

/* Every load below the upper bound has passed. */
static const struct loss_load *highest_passed(const struct loss_search *s,
                                              const struct loss_goal *g, double least_s) {
  const struct loss_load *found = NULL;
  for (const struct loss_load *l = s->loads; l < s->loads + s->count; l++) {
    if (l->per_s >= g->lowest_per_s && l->trial_s >= least_s &&
        (g->upper == NULL || l->per_s < g->upper->per_s) &&
        (found == NULL || l->per_s > found->per_s))
      found = l;
  }
  return found;
}

/* A phase begins with the result of the previous phase, and goes down in growing steps. */
static double seek_lower_bound(const struct loss_search *s, struct loss_goal *g) {
  const struct loss_load *earlier = highest_passed(s, g, 0);
  const uint32_t tries = g->tries++;
  if (earlier != NULL && tries == 0)
    return earlier->per_s;
  if (g->upper == NULL)
    return fmax(s->first_per_s, g->lowest_per_s);
  if (g->upper->per_s <= g->lowest_per_s)
    return 0;
  /* Just under a whole number of widths, so that rounding costs no further trial. */
  const double step = g->phase == SHORT ? 0 : pow(1 - s->width, pow(EXPANSION, tries) - 0.01);
  return fmax(g->upper->per_s * fmax(step, 1 / EXPANSION), g->lowest_per_s);
}

/* 0: the phase is over. */
static double next_load(const struct loss_search *s, struct loss_goal *g) {
  g->upper = lowest_failed(s, g);
  g->lower = highest_passed(s, g, phase_s(s, g->phase));
  if (g->lower == NULL)
    return seek_lower_bound(s, g);
  const double lower = g->lower->per_s;
  if (g->phase == FINAL && sample(g->lower) < LOSS_SAMPLE)
    return lower;
  if (g->upper == NULL)
    return lower < LOSS_MOST_PER_S ? fmin(EXPANSION * lower, LOSS_MOST_PER_S) : 0;
  if (lower < g->upper->per_s * (1 - s->width))
    return sqrt(lower * g->upper->per_s);
  return g->phase == FINAL && g->upper->trial_s < s->final_s ? g->upper->per_s : 0;
}

bool loss_search_next(const struct loss_search *s, struct loss_goal *g, struct loss_load *trial) {
  for (;; g->phase++, g->tries = 0) {
    *trial = (struct loss_load){ .per_s = next_load(s, g), .trial_s = phase_s(s, g->phase) };
    if (trial->per_s > 0)
      return true;
    if (g->phase == FINAL || !g->confirms)
      return false;
  }
}

uint32_t loss_search_add(struct loss_search *s, const struct loss_load *trial) {
  for (uint32_t i = 0; i < s->count; i++) {
    struct loss_load *l = &s->loads[i];
    if (l->per_s != trial->per_s || l->trial_s != trial->trial_s)
      continue;
    l->overloaded |= trial->overloaded;
    for (enum bench_direction d = 0; d < BENCH_DIRECTIONS; d++) {
      l->packets[d] += trial->packets[d];
      l->lost[d] += trial->lost[d];
    }
    return i;
  }
  s->loads[s->count] = *trial;
  return s->count++;
}
