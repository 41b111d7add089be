/* tests/sim/harmless/play.c */
#include "play.h"

#include "callers.h"
#include "node.h"
#include "service.h"

#define HANG_MS 120000u /* after the deadline, or after four times the reference */

/* What runs on a machine. */
static struct programs {
  struct node *node;
  struct service *service, *old_service;
  uint64_t service_ns; /* when the next service starts */
  struct callers *callers;
} programs[PLAN_HOSTS];

static struct record *records;
static bool has_happened[PLAN_EVENTS];

static void happen(struct programs *here, const struct plan_event *e) {
  const uint64_t for_ns = e->for_ms * RN_NS_PER_MS;
  switch (e->kind) {
  case EVENT_REDEPLOY:
  case EVENT_CRASH:
    (e->kind == EVENT_CRASH ? service_kill : service_terminate)(here->service);
    here->old_service = here->service;
    here->service = NULL;
    here->service_ns = machine_now_ns + for_ns;
    break;
  case EVENT_RESTART:
    node_restart(here->node, for_ns);
    break;
  case EVENT_RELOAD:
    node_reload(here->node);
    break;
  case EVENT_CONTROL:
    node_kill_control(here->node, for_ns);
    break;
  case EVENT_OUTAGE:
    machine_running->up.holes[0] = machine_running->down.holes[0] =
        (struct net_hole){ machine_now_ns, machine_now_ns + for_ns };
    break;
  case EVENT_KILL:
    callers_kill(here->callers, e->target);
    break;
  case EVENT_ADD: /* the node has its time from start_ns */
    break;
  }
}

static void run_machine(const struct plan *p, uint32_t host) {
  struct programs *here = &programs[host];
  for (uint32_t i = 0; i < p->event_count; i++) {
    const struct plan_event *e = &p->events[i];
    const uint32_t where = e->kind == EVENT_KILL ? p->callers[e->target].host : e->target;
    if (where == host && !has_happened[i] && machine_reached(machine_time_ns(e->at_ms))) {
      machine_trace("event %u happens", i);
      has_happened[i] = true;
      happen(here, e);
    }
  }
  if (here->callers != NULL) {
    callers_run(here->callers);
    return;
  }
  do {
    node_run(here->node);
    if (here->service == NULL && machine_reached(here->service_ns) &&
        node_socket(here->node) != NULL)
      here->service = service_start(node_socket(here->node), records);
  } while (service_run(here->service) || service_run(here->old_service));
}

static uint64_t start_ns(const struct plan *p, uint32_t host) {
  for (const struct plan_event *e = p->events; e < p->events + p->event_count; e++) {
    if (e->kind == EVENT_ADD && e->target == host)
      return machine_time_ns(e->at_ms);
  }
  return 0;
}

static void await_call(const struct plan *p, const struct record *r) {
  const struct plan_burst *b = r->burst;
  const uint32_t most_ms = HANG_MS + (b->deadline_ms != 0 ? b->deadline_ms : 4 * b->reference_ms);
  while (r->ended_ns == 0 && machines_next(machine_time_ns(b->at_ms + most_ms)) != NULL)
    run_machine(p, (uint32_t)(machine_running - machines));
}

const struct record *play(const struct plan *p, const struct pki *pki, const char *dir) {
  records = must_alloc(p->call_count * sizeof(*records));
  for (const struct plan_burst *b = p->bursts; b < p->bursts + p->burst_count; b++) {
    for (uint32_t i = 0; i < b->count; i++)
      records[b->first + i].burst = b;
  }
  machines_start(p);
  for (uint32_t i = 0; i < p->host_count; i++) {
    machine_running = &machines[i];
    programs[i].service_ns = p->hosts[i].role == ROLE_WORKER ? 0 : NEVER;
    if (p->hosts[i].role <= ROLE_WORKER)
      programs[i].node = node_new(p, pki, dir, start_ns(p, i));
    else
      programs[i].callers = callers_new(p, records);
  }
  for (const struct record *r = records; r < records + p->call_count; r++) {
    if (r->burst->verdict != VERDICT_MAY)
      await_call(p, r);
  }
  return records;
}
