/* tools/bench/search.c */
#include "search.h"

#include <math.h>

#define STEP    1.02
#define HIGHEST 814 /* 100 million calls a second */

#define STRIDE_FIRST 2
#define STRIDE_MOST  35 /* twice the load */
#define CHECK_BELOW  4  /* steps from the result down to the load of a check */
#define TOPS         8  /* the search ends when this many bad trials above the result count */

static double step_per_s(int step) { return SEARCH_LOWEST_PER_S * pow(STEP, step); }

static int within(const struct search *s, int step) {
  return step < s->lowest ? s->lowest : step > HIGHEST ? HIGHEST : step;
}

static int step_of(double per_s) {
  if (per_s <= SEARCH_LOWEST_PER_S)
    return 0;
  const double step = log(per_s / SEARCH_LOWEST_PER_S) / log(STEP) + 1e-6;
  return step < HIGHEST ? (int)step : HIGHEST;
}

static bool is_over(const struct search_climb *c) {
  return c->tops >= TOPS || c->best[1] == HIGHEST;
}

static int next_step(const struct search *s) {
  const struct search_climb *c = &s->climbs[s->goal];
  if (c->best[1] < 0)
    return c->from;
  return within(s, c->check ? c->best[1] - CHECK_BELOW : c->best[1] + c->stride);
}

void search_init(struct search *s, double first_per_s, double lowest_per_s) {
  *s = (struct search){ .lowest = step_of(lowest_per_s) };
  for (enum search_goal goal = 0; goal < SEARCH_GOAL_COUNT; goal++)
    s->climbs[goal] = (struct search_climb){ .best = { -1, -1 },
                                             .from = within(s, step_of(first_per_s)),
                                             .stride = STRIDE_FIRST };
}

double search_next(const struct search *s) {
  return is_over(&s->climbs[s->goal]) ? 0 : step_per_s(next_step(s));
}

/* A good trial, whichever goal it was for. */
static void raise_best(struct search_climb *c, int step) {
  const int high = c->best[0], result = c->best[1];
  if (step <= result)
    return;
  c->best[0] = step > high ? step : high;
  c->best[1] = step > high ? high : step;
  if (c->best[1] > result) {
    c->tops = c->client_tops = 0;
    c->check = false;
  }
}

static void count_top(struct search_climb *c) {
  c->tops++;
  c->client_tops += c->client;
}

/* Chooses the distance to the next load after a trial for this goal that was not a check. */
static void stride(struct search *s, struct search_climb *c, int step, bool bad) {
  const bool climbing = c->best[1] >= 0;
  if (bad && !climbing) {
    if (step == s->lowest)
      count_top(c);
    c->from = within(s, step - c->stride);
  }
  if (bad && climbing) {
    c->check = c->stride == 1;
    c->stride = c->stride > 1 ? c->stride / 2 : 1;
  } else if (bad || climbing) {
    c->stride = 2 * c->stride < STRIDE_MOST ? 2 * c->stride : STRIDE_MOST;
  }
}

void search_add(struct search *s, const struct search_trial *t) {
  struct search_climb *c = &s->climbs[s->goal];
  const int step = next_step(s);
  const bool check = c->check;
  bool bad = false, bad_for_goal = false;
  for (enum search_goal goal = 0; goal < SEARCH_GOAL_COUNT; goal++) {
    bad |= t->bad[goal];
    if (!bad)
      raise_best(&s->climbs[goal], step);
    if (goal == s->goal)
      bad_for_goal = bad;
  }
  s->trials++;
  if (check) {
    c->check = false;
    if (bad_for_goal)
      s->disturbed++;
    else
      count_top(c);
  } else {
    c->client = t->client;
    stride(s, c, step, bad_for_goal);
  }
  /* The goals take turns, so that something is known of each when the caller stops early. */
  const enum search_goal other = (s->goal + 1) % SEARCH_GOAL_COUNT;
  if (!c->check && !is_over(&s->climbs[other]))
    s->goal = other;
}

struct search_result search_result(const struct search *s, enum search_goal goal) {
  const struct search_climb *c = &s->climbs[goal];
  struct search_result r = { .end = SEARCH_FOUND,
                             .per_s = c->best[1] < 0 ? 0 : step_per_s(c->best[1]) };
  if (c->tops > 0 && 2 * c->client_tops >= c->tops)
    r.end = SEARCH_CLIENT;
  else if (!is_over(c))
    r.end = SEARCH_UNSURE;
  else if (r.per_s == 0)
    r.end = SEARCH_BELOW_LOWEST;
  else if (c->best[1] == HIGHEST)
    r.end = SEARCH_ABOVE_HIGHEST;
  return r;
}
