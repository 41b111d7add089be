/* tests/sim/harmless/restarts.c: plans with restarts that few seeds would draw. */
#include "plan.h"

enum { DIRECTOR, SECOND_DIRECTOR, WORKER };

static uint32_t add_host(struct plan *p, enum plan_role role) {
  p->hosts[p->host_count] = (struct plan_host){ .role = role,
                                                .lcores = 2,
                                                .slots = 1,
                                                .slowness_pct = 100,
                                                .delay_us = 500,
                                                .bytes_per_s = 10000000 };
  return p->host_count++;
}

/* Adds a caller with one call that must succeed. */
static void add_call(struct plan *p, enum plan_path path, int server, uint32_t at_ms,
                     uint32_t work_ms) {
  p->callers[p->caller_count] =
      (struct plan_caller){ add_host(p, ROLE_CLIENT), path, server, MANNER_HARMLESS };
  p->bursts[p->burst_count++] = (struct plan_burst){ .first = p->call_count++,
                                                     .count = 1,
                                                     .caller = p->caller_count++,
                                                     .takes_slot = true,
                                                     .at_ms = at_ms,
                                                     .work_ms = work_ms,
                                                     .up = { 1, 100, 0 },
                                                     .down = { 1, 100, 0 },
                                                     .deadline_ms = 600000 };
}

static void add_event(struct plan *p, enum plan_event_kind kind, uint32_t host, uint32_t at_ms,
                      uint32_t for_ms) {
  p->events[p->event_count++] = (struct plan_event){ kind, host, at_ms, for_ms };
}

static void add_waiting_calls(struct plan *p, uint32_t at_ms) {
  add_call(p, PATH_FORWARDED, PLAN_DIRECTORS, at_ms, 10);
  add_call(p, PATH_CLUSTER, PLAN_DIRECTORS, at_ms, 10);
}

/* Idempotent calls on each path, before a node is cut off for good, and just afterwards. */
static void add_loss(struct plan *p, uint32_t host) {
  add_host(p, ROLE_WORKER);
  add_event(p, EVENT_OUTAGE, host, 10000, 900000);
  for (enum plan_path path = PATH_FORWARDED; path <= PATH_GATEWAY; path++) {
    add_call(p, path, PLAN_DIRECTORS, 8000, 4000);
    struct plan_burst *b = &p->bursts[p->burst_count++ - 1];
    b[0].kind = KIND_IDEMPOTENT;
    b[0].takes_slot = false;
    b[0].count = 4;
    b[1] = b[0];
    b[1].first += b[0].count;
    b[1].at_ms = 10010;
    p->call_count = b[1].first + b[1].count;
  }
}

bool plan_restart(struct plan *p, uint64_t seed) {
  *p = (struct plan){ .seed = seed, .has_apps_tags = seed % 2 != 0 };
  for (uint32_t i = 0; i <= WORKER; i++)
    add_host(p, i == WORKER ? ROLE_WORKER : ROLE_DIRECTOR);
  switch (seed - PLAN_RESTARTS) {
  case 0:
  case 1: /* the only worker drains for longer than the grace, with a job that no director sees */
    add_call(p, PATH_DIRECT, WORKER, 0, 100000);
    add_event(p, EVENT_RESTART, WORKER, 2000, 30000);
    add_waiting_calls(p, 1000);
    add_waiting_calls(p, 80000);
    return true;
  case 2: /* the directors restart while the worker is down */
    add_event(p, EVENT_RESTART, WORKER, 0, 30000);
    add_event(p, EVENT_RESTART, DIRECTOR, 5000, 1000);
    add_event(p, EVENT_RESTART, SECOND_DIRECTOR, 5000, 1000);
    add_waiting_calls(p, 15000);
    return true;
  case 3: /* the directors have never seen a worker */
    add_event(p, EVENT_ADD, WORKER, 15000, 0);
    add_waiting_calls(p, 0);
    return true;
  case 4: /* the link fails just before the last response of a drain */
    add_call(p, PATH_FORWARDED, PLAN_DIRECTORS, 0, 10000);
    add_event(p, EVENT_RESTART, WORKER, 1000, 1000);
    add_event(p, EVENT_OUTAGE, WORKER, 9900, 10000);
    return true;
  case 5: /* the only server refuses calls for minutes, on one connection after another */
    add_call(p, PATH_DIRECT, WORKER, 0, 200000);
    add_event(p, EVENT_RESTART, WORKER, 2000, 1000);
    add_call(p, PATH_DIRECT, WORKER, 6000, 10);
    add_call(p, PATH_GATEWAY, WORKER, 6000, 10);
    return true;
  case 6: /* the same with the only director */
    add_event(p, EVENT_ADD, SECOND_DIRECTOR, 900000, 0);
    add_call(p, PATH_FORWARDED, DIRECTOR, 0, 200000);
    add_event(p, EVENT_RESTART, DIRECTOR, 2000, 1000);
    add_call(p, PATH_GATEWAY, DIRECTOR, 1000, 10);
    add_waiting_calls(p, 10000);
    return true;
  case 7:
    add_loss(p, WORKER);
    return true;
  case 8:
    add_loss(p, DIRECTOR);
    return true;
  case 9: /* the worker that a cluster client asks for the mark is lost too */
    add_event(p, EVENT_OUTAGE, WORKER, 10000, 900000);
    add_event(p, EVENT_OUTAGE, add_host(p, ROLE_WORKER), 12300, 900000);
    add_host(p, ROLE_WORKER);
    add_call(p, PATH_CLUSTER, PLAN_DIRECTORS, 9500, 200);
    p->bursts[0].kind = KIND_IDEMPOTENT;
    p->bursts[0].count = 3;
    p->bursts[0].takes_slot = false;
    p->bursts[p->burst_count++] = p->bursts[0];
    p->bursts[1].first = 3;
    p->bursts[1].at_ms = 10010;
    p->call_count = 6;
    return true;
  default:
    return false;
  }
}
