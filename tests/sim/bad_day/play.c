/* tests/sim/bad_day/play.c */
#include "play.h"

#include "../harmless/node.h"

#define LAST_MS (DAY_MS + DAY_TRIES * DAY_DEFAULT_MS + 10000)

/* What runs on a machine. */
static struct programs {
  struct node *node;
  struct users *users;
  struct process processes[2 * DAY_PROCESSES + 1];
  uint32_t process_count;
  bool has_trouble, has_rolled_out;
} programs[PLAN_HOSTS];

static void begin_trouble(const struct day *d, struct programs *here, uint32_t host) {
  const uint64_t end_ns = machine_time_ns(d->trouble_end_ms);
  const uint32_t last_worker = d->directors + d->workers - 1;
  if (d->trouble == TROUBLE_RESTART && host == (d->scope == SCOPE_SERVICE ? 0 : last_worker))
    node_restart(here->node, DAY_RESTART_MS * RN_NS_PER_MS);
  if (day_loses_machine(d) && host == last_worker)
    machine_running->up.holes[0] = machine_running->down.holes[0] =
        (struct net_hole){ machine_now_ns, end_ns };
  for (struct process *p = here->processes; p < here->processes + here->process_count; p++) {
    if ((d->trouble == TROUBLE_VANISHES || day_loses_machine(d)) &&
        day_strikes(d, p->service, p->worker, p->idx))
      process_kill(p, end_ns);
  }
}

static void roll_out(const struct day *d, struct programs *here) {
  here->has_rolled_out = true;
  for (struct process *p = here->processes; p < here->processes + here->process_count; p++) {
    if (p->service == d->troubled)
      process_roll_out(p);
  }
}

static void run_machine(const struct day *d, uint32_t host) {
  struct programs *here = &programs[host];
  if (here->users != NULL) {
    users_run(here->users);
    return;
  }
  if (!here->has_trouble && machine_reached(machine_time_ns(DAY_TROUBLE_MS))) {
    here->has_trouble = true;
    begin_trouble(d, here, host);
  }
  if (host >= d->directors && day_rollout_ms(d, host - d->directors) != 0 &&
      !here->has_rolled_out &&
      machine_reached(machine_time_ns(day_rollout_ms(d, host - d->directors))))
    roll_out(d, here);
  for (bool has_worked = true; has_worked;) {
    node_run(here->node);
    has_worked = false;
    for (struct process *p = here->processes; p < here->processes + here->process_count; p++)
      has_worked |= process_run(p, node_socket(here->node));
  }
}

static void add_processes(struct stage *stage, struct programs *here, uint32_t worker) {
  for (enum day_service s = SERVICE_BACK; s < SERVICE_COUNT; s++) {
    for (uint32_t i = 0; i < stage->day->services[s].processes; i++)
      here->processes[here->process_count++] =
          (struct process){ .stage = stage, .service = s, .worker = worker, .idx = i };
  }
}

const struct try *day_play(const struct day *d, const struct pki *pki, const char *dir) {
  static struct stage stage;
  stage = (struct stage){ .day = d,
                          .tries = must_alloc(try_number(d->call_count, 0) * sizeof(struct try)) };
  rn_list_init(&stage.children);
  machines_start(&d->plan);
  for (uint32_t i = 0; i < d->plan.host_count; i++) {
    machine_running = &machines[i];
    if (d->plan.hosts[i].role > ROLE_WORKER)
      programs[i].users = users_new(&stage);
    else
      programs[i].node = node_new(&d->plan, pki, dir, 0);
    if (d->plan.hosts[i].role == ROLE_WORKER)
      add_processes(&stage, &programs[i], i - d->directors);
  }
  while (stage.ended_calls < d->call_count && machines_next(machine_time_ns(LAST_MS)) != NULL)
    run_machine(d, (uint32_t)(machine_running - machines));
  return stage.tries;
}
