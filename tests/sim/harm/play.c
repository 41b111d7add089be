/* tests/sim/harm/play.c */
#include "play.h"

#include <string.h>

#include "../harmless/node.h"

#define LINK_BYTES_S 125000000U

static struct programs {
  struct node *node;
  struct harm_client *client;
  struct harm_process processes[HARM_PROCESSES];
  uint32_t process_count;
} programs[PLAN_HOSTS];

static void add_host(struct plan *p, enum plan_role role, uint32_t lcores, uint32_t bytes_per_s) {
  p->hosts[p->host_count++] = (struct plan_host){
    .role = role, .lcores = lcores, .spreads = true, .delay_us = 100, .bytes_per_s = bytes_per_s
  };
}

static void run_machine(struct programs *here) {
  if (here->client != NULL) {
    harm_client_run(here->client);
    return;
  }
  for (bool has_worked = true; has_worked;) {
    node_run(here->node);
    has_worked = false;
    for (uint32_t i = 0; i < here->process_count; i++)
      has_worked |= harm_process_run(&here->processes[i], node_socket(here->node));
  }
}

void harm_play(struct harm_stage *stage, const struct pki *pki, const char *dir) {
  static struct plan plan;
  const struct workload *w = stage->w;
  const uint32_t nodes = w->directors + w->workers;
  plan.seed = w->seed;
  for (uint32_t i = 0; i < nodes; i++)
    add_host(&plan, i < w->directors ? ROLE_DIRECTOR : ROLE_WORKER,
             i < w->directors ? w->director_lcores : w->worker_lcores, LINK_BYTES_S);
  for (uint32_t i = 0; i < HARM_USERS; i++)
    add_host(&plan, ROLE_CLIENT, 0, w->users[i].link_bytes_s);
  for (uint32_t i = 0; i < stage->calls->count; i++)
    stage->record->of[i] = (struct harm_fate){ .begun_ms = HARM_NEVER,
                                               .freed_ms = HARM_NEVER,
                                               .ended_ms = HARM_NEVER };
  memset(stage->record->was_away, 0, sizeof(stage->record->was_away));
  machines_start(&plan);
  for (uint32_t i = 0; i < plan.host_count; i++) {
    struct programs *here = &programs[i];
    machine_running = &machines[i];
    if (i >= nodes)
      here->client = harm_client_new(stage, i - nodes);
    else
      here->node = node_new(&plan, pki, dir, 0);
    here->process_count = plan.hosts[i].role == ROLE_WORKER ? w->processes : 0;
    for (uint32_t k = 0; k < here->process_count; k++)
      here->processes[k] =
          (struct harm_process){ .stage = stage, .idx = ((i - w->directors) * w->processes) + k };
  }
  while (stage->ended < stage->calls->count && machines_next(machine_time_ns(HARM_LAST_MS)) != NULL)
    run_machine(&programs[machine_running - machines]);
}
