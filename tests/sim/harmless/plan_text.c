/* tests/sim/harmless/plan_text.c: a plan as lines of the form TYPE KEY=VALUE... */
#include <inttypes.h>
#include <stdio.h>

#include "plan.h"

const char *plan_method(enum plan_kind kind, bool takes_slot) {
  static const char *const names[][3] = { { "Free.unary", "Free.idempotent", "Free.stream" },
                                          { "Job.unary", "Job.idempotent", "Job.stream" } };
  return names[takes_slot][kind];
}

const char *plan_path_name(enum plan_path path) {
  static const char *const names[] = { "direct", "forwarded", "cluster", "gateway" };
  return names[path];
}

static void print_burst(const struct plan_burst *b) {
  static const char *const verdicts[] = { "must", "begun", "may" };
  printf("calls first=%u count=%u caller=%u method=%s at_ms=%u deadline_ms=%u", b->first, b->count,
         b->caller, plan_method(b->kind, b->takes_slot), b->at_ms, b->deadline_ms);
  printf(" up_count=%u up_bytes=%u up_gap_ms=%u echo=%d work_ms=%u", b->up.count, b->up.bytes,
         b->up.gap_ms, b->echoes, b->work_ms);
  printf(" down_count=%u down_bytes=%u down_gap_ms=%u read_pause_ms=%u read_gap_ms=%u",
         b->down.count, b->down.bytes, b->down.gap_ms, b->read_pause_ms, b->read_gap_ms);
  printf(" reference_ms=%u verdict=%s begun_by_ms=%u\n", b->reference_ms, verdicts[b->verdict],
         b->begun_by_ms);
}

void plan_print(const struct plan *p) {
  static const char *const roles[] = { "director", "worker", "gateway", "client" };
  static const char *const manners[] = { "harmless", "hasty", "killed", "greedy", "deaf" };
  static const char *const events[] = { "redeploy", "crash",   "add",    "restart",
                                        "reload",   "control", "outage", "kill" };
  printf("plan seed=%" PRIu64 " tags=%s\n", p->seed, p->has_apps_tags ? "apps" : "cluster");
  for (const struct plan_host *h = p->hosts; h < p->hosts + p->host_count; h++)
    printf("host id=%td role=%s lcores=%u slots=%u slowness_pct=%u server=%d delay_us=%u "
           "bytes_per_s=%u\n",
           h - p->hosts, roles[h->role], h->lcores, h->slots, h->slowness_pct, h->server,
           h->delay_us, h->bytes_per_s);
  for (const struct plan_caller *c = p->callers; c < p->callers + p->caller_count; c++)
    printf("caller id=%td host=%u path=%s server=%d manner=%s\n", c - p->callers, c->host,
           plan_path_name(c->path), c->server, manners[c->manner]);
  for (const struct plan_event *e = p->events; e < p->events + p->event_count; e++)
    printf("event kind=%s target=%u at_ms=%u for_ms=%u\n", events[e->kind], e->target, e->at_ms,
           e->for_ms);
  for (uint32_t i = 0; i < p->burst_count; i++)
    print_burst(&p->bursts[i]);
}
