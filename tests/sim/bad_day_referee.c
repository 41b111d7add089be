/* tests/sim/bad_day_referee.c: draws and judges a bad day for the run with real processes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bad_day/day.h"

static const char usage[] =
    "usage: bad_day_referee draw|judge|judge-mixed SEED\n"
    "draw prints the day. judge reads a line for each try: its number, code, may_have_run, runs,\n"
    "unmarked runs and text. A code of -1 means that it has not ended. It prints the broken "
    "rules.\n"
    "example: bad_day_referee draw 7\n";

static void print_processes(const struct day *d, uint32_t worker) {
  static const char *const names[] = { "back", "side", "front" };
  for (enum day_service s = SERVICE_BACK; s < SERVICE_COUNT; s++) {
    for (uint32_t i = 0; i < d->services[s].processes; i++)
      printf("process service=%s worker=%u slots=%u job_ms=%u is_struck=%d rollout_ms=%u "
             "idle_methods=%u\n",
             names[s], worker, d->services[s].slots, d->services[s].job_ms,
             day_strikes(d, s, worker, i), s == d->troubled ? day_rollout_ms(d, worker) : 0,
             s == d->troubled ? d->idle_methods : 0);
  }
}

static void print_day(const struct day *d) {
  printf("day trouble=%s from_ms=%u to_ms=%u is_of_service=%d loses_machine=%d directors=%u",
         day_trouble_name(d->trouble), DAY_TROUBLE_MS, d->trouble_end_ms, d->scope == SCOPE_SERVICE,
         day_loses_machine(d), d->directors);
  printf(" restart_ms=%u slower=%u batch=%u has_subscription=%d\n", DAY_RESTART_MS, DAY_SLOWER,
         DAY_BATCH, d->has_subscription);
  for (uint32_t i = 0; i < d->directors + d->workers; i++)
    printf("node lcores=%u\n", d->plan.hosts[i].lcores);
  for (uint32_t i = 0; i < d->workers; i++)
    print_processes(d, i);
  for (const struct day_flow *f = d->flows; f < d->flows + d->flow_count; f++)
    printf("flow method=%s host=%u path=%s patience=%s patience_ms=%u tries=%u\n",
           day_method_name(f->service, f->method), f->host, plan_path_name(f->path),
           day_patience_name(f->patience), f->patience_ms, f->tries);
  for (uint32_t i = 0; i < d->call_count; i++)
    printf("call number=%u flow=%u at_ms=%u\n", try_number(i, 0), d->calls[i].flow,
           d->calls[i].at_ms);
}

static bool judge(const struct day *d) {
  const uint32_t count = try_number(d->call_count, 0);
  struct try *tries = calloc(count, sizeof(*tries));
  char line[4096];
  while (tries != NULL && fgets(line, sizeof(line), stdin) != NULL) {
    long fields[5];
    char *at = line;
    for (size_t i = 0; i < 5; i++)
      fields[i] = strtol(at, &at, 10);
    if (fields[0] < 0 || fields[0] >= count)
      abort();
    struct try *t = &tries[fields[0]];
    *t = (struct try){ .has_ended = fields[1] >= 0,
                       .code = (int)fields[1],
                       .may_have_run = fields[2] != 0,
                       .runs = (uint32_t)fields[3],
                       .unmarked_runs = (uint32_t)fields[4] };
    (void)snprintf(t->text, sizeof(t->text), "%.*s", (int)strcspn(at, "\n"), at);
  }
  const bool passes = tries != NULL && day_judge(d, tries);
  if (!passes)
    day_print(d);
  free(tries);
  return passes;
}

int main(int argc, char **argv) {
  static struct day day;
  const bool draws = argc == 3 && strcmp(argv[1], "draw") == 0;
  const bool is_mixed = argc == 3 && strcmp(argv[1], "judge-mixed") == 0;
  if (!draws && !is_mixed && (argc != 3 || strcmp(argv[1], "judge") != 0)) {
    (void)fputs(usage, stderr);
    return 2;
  }
  day_draw(&day, strtoull(argv[2], NULL, 10));
  day.has_older_node = is_mixed;
  if (draws)
    print_day(&day);
  return draws || judge(&day) ? 0 : 1;
}
