/* A broken part takes nothing else down: users of three services meet one trouble, with the
 * product's nodes and libraries on simulated machines. bad_day/day.c draws each seed, and
 * bad_day/judge.c has the rules. */
#include <string.h>

#include "bad_day/play.h"
#include "harmless/run.h"

#define SEEDS        2000U
#define LCORES_SEEDS 90U

static const char usage[] =
    "usage: test_bad_day [--scenario overload | lcores] [--seed FIRST] [--seeds LAST]\n"
    "A single seed prints its day, each call's steps, and the nodes' logs.\n"
    "overload has a seed for each kind of caller, job and load. lcores has nodes with 64.\n"
    "example: test_bad_day --seed 7\n";

static bool seed_passes(const void *scenario, uint64_t seed, const struct pki *pki,
                        const char *dir) {
  static struct day day;
  (strcmp(scenario, "overload") == 0 ? day_overload : day_draw)(&day, seed);
  if (strcmp(scenario, "lcores") == 0)
    plan_widen(&day.plan);
  const bool passes = day_judge(&day, day_play(&day, pki, dir));
  if (machine_traces || !passes)
    day_print(&day);
  return passes;
}

int main(int argc, char **argv) {
  const char *scenario = argc > 2 && strcmp(argv[1], "--scenario") == 0 ? argv[2] : "";
  const uint64_t count = strcmp(scenario, "overload") == 0 ? DAY_OVERLOADS
                         : strcmp(scenario, "lcores") == 0 ? LCORES_SEEDS
                                                           : SEEDS;
  struct seeds seeds;
  if (!seeds_asked_for(argc, argv, usage, count, &seeds))
    return 2;
  return run_seeds(&seeds, seed_passes, scenario) == 0 ? 0 : 1;
}
