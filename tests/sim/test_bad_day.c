/* A broken part takes nothing else down: users of three services meet one trouble, with the
 * product's nodes and libraries on simulated machines. bad_day/day.c draws each seed, and
 * bad_day/judge.c has the rules. */
#include <string.h>

#include "bad_day/play.h"
#include "harmless/run.h"

#define SEEDS 2000U

static const char usage[] =
    "usage: test_bad_day [--scenario overload] [--seed FIRST] [--seeds LAST]\n"
    "A single seed prints its day, each call's steps, and the nodes' logs.\n"
    "The scenario has a seed for each kind of caller, job and load.\n"
    "example: test_bad_day --seed 7\n";

static bool seed_passes(const void *is_overload, uint64_t seed, const struct pki *pki,
                        const char *dir) {
  static struct day day;
  (*(const bool *)is_overload ? day_overload : day_draw)(&day, seed);
  const bool passes = day_judge(&day, day_play(&day, pki, dir));
  if (machine_traces || !passes)
    day_print(&day);
  return passes;
}

int main(int argc, char **argv) {
  const bool is_overload =
      argc > 2 && strcmp(argv[1], "--scenario") == 0 && strcmp(argv[2], "overload") == 0;
  struct seeds seeds;
  if (!seeds_asked_for(argc, argv, usage, is_overload ? DAY_OVERLOADS : SEEDS, &seeds))
    return 2;
  return run_seeds(&seeds, seed_passes, &is_overload) == 0 ? 0 : 1;
}
