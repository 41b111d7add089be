/* tests/sim/harmless_plan.c: prints the plan of a seed, for the run with real processes. */
#include <stdio.h>
#include <stdlib.h>

#include "harmless/plan.h"

int main(int argc, char **argv) {
  static struct plan plan;
  const uint32_t seconds = argc == 4 ? (uint32_t)strtoul(argv[2], NULL, 10) : 0;
  const uint32_t slack = argc == 4 ? (uint32_t)strtoul(argv[3], NULL, 10) : 0;
  if (seconds == 0 || slack == 0) {
    fputs("usage: harmless_plan SEED SECONDS SLACK\n"
          "Prints what a seed draws. tests/sim/harmless/plan.h explains the fields.\n"
          "example: harmless_plan 7 10 10\n",
          stderr);
    return 2;
  }
  plan_draw(&plan, strtoull(argv[1], NULL, 10), seconds, slack);
  plan_print(&plan);
  return 0;
}
