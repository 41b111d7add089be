/* A healthy call never fails: well-behaved callers, routine events and one bad neighbour, with the
 * product's nodes and libraries on simulated machines. harmless/plan.c draws each seed, and
 * harmless/reference.c says which of its calls must succeed. harmless/scenarios.c has the plans
 * with names.
 *
 * A call must succeed if it ends within half of its deadline in the reference queue. It is excused
 * if its service crashes or its node is cut off and it is not idempotent, or if its client's own
 * link fails within a message. */
#include <inttypes.h>
#include <rpcnet/context.h>
#include <rpcnet/status.h>
#include <stdio.h>

#include "harmless/machine.h"
#include "harmless/play.h"
#include "harmless/run.h"
#include "harmless/scenarios.h"

#define SEEDS         2000u
#define NOT_GIVEN     UINT64_MAX
#define QUALIFY_LEAST 0.8

static const char usage[] =
    "usage: test_harmless [--scenario NAME] [--seed FIRST] [--seeds LAST]\n"
    "Each seed draws a plan. A scenario has its own plan and seed; a wrong name lists them.\n"
    "The scenario lcores draws plans too, and gives two of their nodes 64 lcores.\n"
    "A single seed prints its plan, each call's steps, and the nodes' logs.\n"
    "example: test_harmless --seed 7\n";

static bool is_wide;

static bool was_sent_into_outage(const struct record *r) {
  const bool had_begun = r->runs > 0 && r->begun_ns <= machine_time_ns(r->burst->begun_by_ms);
  return r->burst->verdict == VERDICT_BEGUN && !had_begun && r->code == RPCNET_CODE_UNAVAILABLE &&
         r->may_have_run;
}

/* Returns what is wrong with a call, or NULL. */
static const char *fault_of(const struct record *r) {
  const struct plan_burst *b = r->burst;
  if (r->runs > 1 && b->kind != KIND_IDEMPOTENT)
    return "it ran twice";
  if (r->code == RPCNET_CODE_DATA_LOSS)
    return r->text;
  if (b->verdict == VERDICT_MAY || was_sent_into_outage(r))
    return NULL;
  if (r->ended_ns == 0)
    return "it hangs";
  return r->code != RPCNET_CODE_OK ? r->text : NULL;
}

/* Prints the first fault of the burst. */
static bool burst_passes(const struct plan *p, const struct plan_burst *b,
                         const struct record *records) {
  const struct record *first = NULL;
  uint32_t faults = 0;
  for (const struct record *r = records + b->first; r < records + b->first + b->count; r++) {
    if (fault_of(r) != NULL && faults++ == 0)
      first = r;
  }
  if (first == NULL)
    return true;
  const uint64_t took_ns =
      (first->ended_ns != 0 ? first->ended_ns : machine_now_ns) - machine_time_ns(b->at_ms);
  printf("seed=%" PRIu64
         " call %td (%u of %u, %s, %s, reference %u ms, runs %u) after %llu ms, code %d: %s\n",
         p->seed, first - records, faults, b->count, plan_method(b->kind, b->takes_slot),
         plan_path_name(p->callers[b->caller].path), b->reference_ms, first->runs,
         took_ns / RN_NS_PER_MS, first->code, fault_of(first));
  return false;
}

static bool plan_passes(const struct plan *p, const struct record *records) {
  bool passes = true;
  for (uint32_t i = 0; i < p->burst_count; i++)
    passes &= burst_passes(p, &p->bursts[i], records);
  return passes;
}

static bool seed_passes(const void *scenario, uint64_t seed, const struct pki *pki,
                        const char *dir) {
  static struct plan plan;
  if (scenario != NULL)
    scenario_plan(scenario, seed, &plan);
  else
    plan_draw(&plan, seed, PLAN_SECONDS, 1);
  if (is_wide)
    plan_widen(&plan);
  if (machine_traces)
    plan_print(&plan);
  return plan_passes(&plan, play(&plan, pki, dir));
}

/* An oracle that excuses many calls proves little. */
static bool enough_qualify(void) {
  static struct plan plan;
  double drawn = 0, qualified = 0;
  for (uint64_t seed = 1; seed <= SEEDS; seed++) {
    plan_draw(&plan, seed, PLAN_SECONDS, 1);
    for (const struct plan_burst *b = plan.bursts; b < plan.bursts + plan.burst_count; b++) {
      drawn += plan.callers[b->caller].manner == MANNER_HARMLESS ? b->count : 0;
      qualified += b->verdict == VERDICT_MUST ? b->count : 0;
    }
  }
  printf("%.1f %% of the %.0f harmless calls in %u plans must succeed\n", 100 * qualified / drawn,
         drawn, SEEDS);
  return qualified >= QUALIFY_LEAST * drawn;
}

int main(int argc, char **argv) {
  struct seeds seeds;
  if (!seeds_asked_for(argc, argv, usage, NOT_GIVEN, &seeds))
    return 2;
  is_wide = seeds.scenario != NULL && strcmp(seeds.scenario, "lcores") == 0;
  if (is_wide)
    seeds.scenario = NULL;
  const struct scenario *scenario = seeds.scenario != NULL ? scenario_named(seeds.scenario) : NULL;
  if (seeds.scenario != NULL && scenario == NULL)
    return 2;
  if (seeds.to == NOT_GIVEN && scenario != NULL)
    seeds.from = seeds.to = scenario->seed;
  else if (seeds.to == NOT_GIVEN)
    seeds.to = is_wide ? SEEDS / 10 : SEEDS;
  const uint32_t failed = run_seeds(&seeds, seed_passes, scenario);
  return (machine_traces || scenario != NULL || is_wide || enough_qualify()) && failed == 0 ? 0 : 1;
}
