/* tests/sim/bad_day/day.c */
#include "day.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "util/rng.h"

#define LINK_BYTES_S 125000000U
#define CALLS_MOST   100000U
#define RATE_CROWD   300.0
#define RATE_MOST    20.0 /* of one flow on a good day, so that a seed takes seconds */

static const double surges[] = { 1.2, 2, 10 };
static struct rn_rng rng;

static uint32_t between(uint32_t least, uint32_t most) {
  return least + (uint32_t)rn_rng_below(&rng, most - least + 1);
}

static double fraction(void) { return (double)(rn_rng_next(&rng) >> 11U) / 0x1p53; }

static void add_host(struct day *d, enum plan_role role, uint32_t lcores) {
  d->plan.hosts[d->plan.host_count++] = (struct plan_host){ .role = role,
                                                            .lcores = lcores,
                                                            .spreads = true,
                                                            .delay_us = between(50, 500),
                                                            .bytes_per_s = LINK_BYTES_S };
}

static double capacity_per_s(const struct day *d, const struct day_flow *f) {
  const enum day_service s = day_service_of(f);
  return 1000.0 * d->workers * d->services[s].processes * day_slots(d, s, f->method) /
         d->services[s].job_ms;
}

static bool has_slots_of(const struct day *d, const struct day_flow *f) {
  for (const struct day_flow *other = d->flows; other < f; other++) {
    if (day_service_of(other) == day_service_of(f) && other->method == f->method)
      return true;
  }
  return false;
}

/* The first three flows are of the three services. */
static void draw_flow(struct day *d) {
  static const enum plan_path paths[] = { PATH_FORWARDED, PATH_GATEWAY, PATH_GATEWAY,
                                          PATH_FORWARDED, PATH_CLUSTER };
  const uint32_t idx = d->flow_count++;
  struct day_flow *f = &d->flows[idx];
  do {
    f->service = idx < SERVICE_COUNT ? (d->troubled + idx) % SERVICE_COUNT
                                     : between(SERVICE_BACK, SERVICE_SIDE);
    f->method = f->service == SERVICE_FRONT ? METHOD_MARKED : between(METHOD_PLAIN, METHOD_BATCH);
  } while (has_slots_of(d, f) || (f->service == SERVICE_BACK && f->method == METHOD_MARKED));
  f->path = paths[between(0, 4)];
  f->patience = between(PATIENCE_DEFAULT, PATIENCE_HANGS_UP);
  f->patience_ms = f->patience == PATIENCE_DEFAULT
                       ? DAY_DEFAULT_MS
                       : between(3, 6) * d->services[day_service_of(f)].job_ms + 500;
  f->tries = between(0, 2) == 0 ? DAY_TRIES : 1;
  f->load = fmin(0.2 + 0.4 * fraction(), RATE_MOST / capacity_per_s(d, f));
  if (d->has_crowd && idx == 0) {
    f->patience = PATIENCE_DEFAULT;
    f->patience_ms = DAY_DEFAULT_MS;
    f->load = RATE_CROWD / capacity_per_s(d, f);
  }
  if (idx > 0 && (between(0, 1) == 0 ||
                  (d->has_crowd && idx == 1))) { /* a program shares its client among services */
    f->host = f[-1].host;
    f->path = f[-1].path;
    return;
  }
  f->host = d->plan.host_count;
  add_host(d, ROLE_CLIENT, 0);
}

/* One worker can serve it. */
static void add_new_flow(struct day *d) {
  struct day_flow *f = &d->flows[d->flow_count++];
  *f = (struct day_flow){ .service = d->troubled,
                          .method = METHOD_NEW,
                          .host = d->plan.host_count,
                          .path = PATH_GATEWAY,
                          .patience_ms = DAY_DEFAULT_MS,
                          .tries = 1,
                          .load = 0.2 / d->workers };
  add_host(d, ROLE_CLIENT, 0);
}

static int by_time(const void *a, const void *b) {
  const struct day_call *x = a, *y = b;
  return x->at_ms != y->at_ms ? (int)x->at_ms - (int)y->at_ms : (int)x->flow - (int)y->flow;
}

static void draw_calls(struct day *d) {
  d->calls = calloc(CALLS_MOST, sizeof(*d->calls));
  if (d->calls == NULL)
    abort();
  for (uint32_t i = 0; i < d->flow_count; i++) {
    const double capacity_per_ms = capacity_per_s(d, &d->flows[i]) / 1000;
    double at_ms = d->flows[i].method == METHOD_NEW
                       ? day_rollout_ms(d, 0) + 2 * d->services[d->troubled].job_ms +
                             DAY_RESTART_MS + DAY_GOSSIP_MS
                       : 0;
    while (at_ms < DAY_MS && d->call_count < CALLS_MOST) {
      const bool in_surge = d->trouble == TROUBLE_SURGE && i == 0 && at_ms >= DAY_TROUBLE_MS &&
                            at_ms < d->trouble_end_ms;
      d->calls[d->call_count++] = (struct day_call){ i, (uint32_t)at_ms };
      at_ms -= log(1 - fraction()) / (capacity_per_ms * (in_surge ? d->surge : d->flows[i].load));
    }
  }
  qsort(d->calls, d->call_count, sizeof(*d->calls), by_time);
}

/* Some kinds of trouble do harm only beside a certain user, whom chance would hardly draw. */
static void add_rare_users(struct day *d, uint64_t round) {
  d->has_subscription = d->trouble == TROUBLE_RESTART && round % 2 == 1;
  d->has_crowd = d->trouble == TROUBLE_VANISHES && round % 6 == 3;
  if (d->has_subscription)
    d->trouble_end_ms = DAY_TROUBLE_MS + DAY_DRAIN_MS + DAY_RESTART_MS;
  if (!d->has_crowd)
    return;
  d->scope = SCOPE_SERVICE;
  d->trouble_end_ms = DAY_TROUBLE_MS + 20000;
  d->services[d->troubled].slots = DAY_BATCH;
  d->services[d->troubled].job_ms = 10;
}

void day_draw(struct day *d, uint64_t seed) {
  static const uint32_t lcores[] = { 1, 1, 2, 4, 16 };
  rn_rng_init(&rng, seed);
  *d = (struct day){ .plan.seed = seed, .trouble = seed % TROUBLE_COUNT };
  d->directors = between(1, 2);
  d->has_canary = d->trouble == TROUBLE_ROLLOUT && seed / TROUBLE_COUNT % 3 == 1;
  d->workers = d->has_canary ? DAY_WORKERS : between(2, 3);
  d->idle_methods = d->has_canary ? between(0, 120) : 0;
  for (uint32_t i = 0; i < d->directors + d->workers; i++)
    add_host(d, i < d->directors ? ROLE_DIRECTOR : ROLE_WORKER,
             lcores[between(0, i < d->directors ? 4 : 3)]);
  for (uint32_t s = 0; s < SERVICE_FRONT; s++) {
    d->services[s].processes = between(1, d->has_canary ? 2 : DAY_PROCESSES);
    d->services[s].slots = between(1, 2);
    d->services[s].job_ms = between(200, 1000);
  }
  d->services[SERVICE_FRONT].processes = 1;
  d->scope = between(SCOPE_PROCESS, SCOPE_SERVICE);
  d->troubled = between(SERVICE_BACK, SERVICE_SIDE);
  d->trouble_end_ms = DAY_TROUBLE_MS + between(8000, 20000);
  d->surge = surges[between(0, 2)];
  add_rare_users(d, seed / TROUBLE_COUNT);
  for (uint32_t left = between(SERVICE_COUNT, DAY_FLOWS); left > 0; left--)
    draw_flow(d);
  if (d->trouble == TROUBLE_ROLLOUT)
    add_new_flow(d);
  add_host(d, ROLE_CLIENT, 0);
  draw_calls(d);
}

void day_overload(struct day *d, uint64_t seed) {
  static const enum day_method methods[] = { METHOD_PLAIN, METHOD_STREAM, METHOD_BATCH };
  const uint64_t idx = seed - 1;
  const bool hangs_up = idx / 3 % 2 == 0;
  rn_rng_init(&rng, seed);
  *d = (struct day){ .plan.seed = seed,
                     .directors = 1,
                     .workers = 2,
                     .flow_count = 1,
                     .is_overload = true,
                     .trouble = TROUBLE_SURGE,
                     .trouble_end_ms = DAY_TROUBLE_MS + 30000,
                     .surge = surges[idx / 6 % 3] };
  for (uint32_t i = 0; i < 5; i++)
    add_host(d, i == 0 ? ROLE_DIRECTOR : i < 3 ? ROLE_WORKER : ROLE_CLIENT, i < 3 ? 2 : 0);
  d->services[SERVICE_BACK].processes = 1;
  d->services[SERVICE_BACK].slots = DAY_BATCH;
  d->services[SERVICE_BACK].job_ms = idx / 18 % 2 == 0 ? 1000 : 400;
  d->flows[0] = (struct day_flow){ .service = SERVICE_BACK,
                                   .method = methods[idx % 3],
                                   .host = 3,
                                   .path = hangs_up ? PATH_GATEWAY : PATH_FORWARDED,
                                   .patience = hangs_up ? PATIENCE_HANGS_UP : PATIENCE_SHORT,
                                   .patience_ms = 2000,
                                   .tries = 1,
                                   .load = 0.2 };
  draw_calls(d);
}

const char *day_trouble_name(enum day_trouble trouble) {
  static const char *const names[] = { "fails",    "fails_late", "hangs",   "slows",  "crashes",
                                       "vanishes", "surge",      "restart", "rollout" };
  return names[trouble];
}

const char *day_patience_name(enum day_patience patience) {
  static const char *const names[] = { "default", "deadline", "hangs_up" };
  return names[patience];
}

const char *day_method_name(enum day_service service, enum day_method method) {
  static const char *const names[SERVICE_FRONT][METHOD_COUNT] = {
    { "Job.back.plain", "Job.back.marked", "Job.back.stream", "Job.back.batch", "Job.back.new" },
    { "Job.side.plain", "Job.side.marked", "Job.side.stream", "Job.side.batch", "Job.side.new" },
  };
  return service == SERVICE_FRONT ? "Job.front.order" : names[service][method];
}

bool day_strikes(const struct day *d, enum day_service service, uint32_t worker, uint32_t process) {
  const bool is_last = worker == d->workers - 1;
  if (day_loses_machine(d))
    return is_last;
  return d->trouble <= TROUBLE_VANISHES && service == d->troubled &&
         (d->scope == SCOPE_SERVICE || (is_last && (d->scope == SCOPE_WORKER || process == 0)));
}

bool day_touches(const struct day *d, const struct day_flow *f) {
  return day_loses_machine(d) || d->trouble == TROUBLE_RESTART || day_service_of(f) == d->troubled;
}

uint32_t day_rollout_ms(const struct day *d, uint32_t worker) {
  if (d->trouble != TROUBLE_ROLLOUT || d->has_canary)
    return d->has_canary && worker == 0 ? DAY_TROUBLE_MS : 0;
  return worker == d->workers - 1 ? d->trouble_end_ms
                                  : DAY_TROUBLE_MS - 1000 * (d->workers - worker);
}

void day_print(const struct day *d) {
  static const char *const scopes[] = { "process", "worker", "service" };
  printf("seed=%" PRIu64 ": %u directors, the first of %u lcores; %u workers; %s (%s of %s, surge "
         "%.1f) from %u to %u ms\n",
         d->plan.seed, d->directors, d->plan.hosts[0].lcores, d->workers,
         day_trouble_name(d->trouble), scopes[d->scope],
         d->troubled == SERVICE_BACK ? "back" : "side", d->surge, DAY_TROUBLE_MS,
         d->trouble_end_ms);
  if (d->has_subscription)
    puts("  a subscription is open");
  for (const struct day_flow *f = d->flows; f < d->flows + d->flow_count; f++) {
    const enum day_service s = day_service_of(f);
    printf("  %s: %u processes of %u slots, jobs of %u ms, load %.2f; host %u, %s, %s %u ms, %u "
           "tries\n",
           day_method_name(f->service, f->method), d->services[s].processes,
           day_slots(d, s, f->method), d->services[s].job_ms, f->load, f->host,
           plan_path_name(f->path), day_patience_name(f->patience), f->patience_ms, f->tries);
  }
}
