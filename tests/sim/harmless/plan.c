/* tests/sim/harmless/plan.c: draws a cluster, its callers and its events from a seed. */
#include "plan.h"

#include <math.h>

#include "util/rng.h"

#define OUTAGE_MOST_MS   14900   /* below half of quic.max_idle_timeout */
#define LOADING_MOST_MS  45000   /* well below apps.grace */
#define DEADLINE_MOST_MS 3600000 /* rpc.max_deadline */
#define BYTES_LEAST      4       /* a request begins with the number of its call */

struct draw {
  struct plan *plan;
  struct rn_rng rng;
  double span_ms; /* calls and events begin within this time */
  /* Not 0: all calls that take a slot are jobs of about this length. One long job would make every
   * wait long in the reference, and so hide unfair turns and needless load shedding. */
  double job_ms;
  bool is_heavy; /* batches fill the nodes' buffers */
  uint32_t directors, workers, slots, harmless_bursts;
  uint32_t gateway; /* its host */
};

/* ---- dice ---- */

static uint32_t below(struct draw *d, double n) { return (uint32_t)(rn_rng_unit(&d->rng) * n); }

static bool one_in(struct draw *d, uint32_t n) { return below(d, n) == 0; }

/* Each power of ten between the bounds is equally likely. If they cross, the result is `least`. */
static uint32_t spread(struct draw *d, double least, double most) {
  return (uint32_t)(least * pow(fmax(most / least, 1), rn_rng_unit(&d->rng)));
}

/* As spread, but half of the results are in the highest power of ten, where limits and timers
 * are. */
static uint32_t spread_high(struct draw *d, double least, double most) {
  return spread(d, one_in(d, 2) ? least : fmax(least, most / 10), most);
}

/* ---- hosts and callers ---- */

static uint32_t any_worker(struct draw *d) { return d->directors + below(d, d->workers); }

static struct plan_host *add_host(struct draw *d, enum plan_role role) {
  struct plan_host *h = &d->plan->hosts[d->plan->host_count++];
  h->role = role;
  h->delay_us = spread(d, 50, role == ROLE_CLIENT ? 100000 : 2000);
  h->bytes_per_s = role == ROLE_CLIENT ? spread(d, 3e4, 1e9) : spread(d, 1e7, 1e9);
  if (role <= ROLE_WORKER)
    h->lcores = one_in(d, 5) ? 2 : 1;
  if (role == ROLE_WORKER) {
    h->slots = spread(d, 1, one_in(d, 4) ? 65 : 5);
    h->slowness_pct = spread(d, 100, 300);
  }
  return h;
}

static void draw_cluster(struct draw *d) {
  struct plan *p = d->plan;
  p->has_apps_tags = one_in(d, 2);
  d->directors = 1 + below(d, 2);
  d->workers = 1 + below(d, 3);
  for (uint32_t i = 0; i < d->directors; i++)
    add_host(d, ROLE_DIRECTOR);
  for (uint32_t i = 0; i < d->workers; i++)
    d->slots += add_host(d, ROLE_WORKER)->slots;
  if (one_in(d, 6)) {
    p->events[p->event_count++] = (struct plan_event){ .kind = EVENT_ADD,
                                                       .target = p->host_count,
                                                       .at_ms = below(d, d->span_ms) };
    add_host(d, ROLE_WORKER);
  }
  d->gateway = p->host_count;
  struct plan_host *gateway = add_host(d, ROLE_GATEWAY);
  gateway->server = one_in(d, 2) ? PLAN_DIRECTORS : (int)any_worker(d);
}

/* Half of the callers take the path of the first one, so that they meet in its queue. */
static void add_caller(struct draw *d, enum plan_manner manner) {
  struct plan *p = d->plan;
  struct plan_caller c = p->callers[0];
  if (p->caller_count == 0 || one_in(d, 2)) {
    c.path = (enum plan_path)below(d, PATH_GATEWAY + 1);
    c.server = c.path == PATH_DIRECT ? (int)any_worker(d) : PLAN_DIRECTORS;
  }
  c.manner = manner;
  c.host = c.path == PATH_GATEWAY ? d->gateway : p->host_count;
  if (c.path == PATH_GATEWAY)
    c.server = p->hosts[d->gateway].server;
  else
    add_host(d, ROLE_CLIENT);
  p->callers[p->caller_count++] = c;
}

/* ---- calls ---- */

/* A burst of a harmless caller: the larger of two, since batches are rare. */
static const struct plan_burst *any_burst(struct draw *d) {
  const struct plan_burst *one = &d->plan->bursts[below(d, d->harmless_bursts)];
  const struct plan_burst *other = &d->plan->bursts[below(d, d->harmless_bursts)];
  return one->count >= other->count ? one : other;
}

static uint32_t before(struct draw *d, const struct plan_burst *b, double most_ms) {
  return b->at_ms - below(d, fmin(most_ms, b->at_ms));
}

/* Faults need things to meet. So most times are just before an earlier burst, or while it runs. */
static uint32_t draw_time(struct draw *d) {
  if (d->plan->burst_count == 0 || one_in(d, 4))
    return below(d, d->span_ms / 2);
  const struct plan_burst *b = any_burst(d);
  if (one_in(d, 3))
    return before(d, b, spread(d, 10, d->span_ms / 4));
  return b->at_ms + below(d, fmin(10 + b->work_ms + plan_pauses_ms(b), d->span_ms - b->at_ms));
}

/* Adds short unary calls of the last caller. */
static struct plan_burst *add_burst(struct draw *d, uint32_t count) {
  struct plan *p = d->plan;
  const uint32_t at_ms = draw_time(d);
  struct plan_burst *b = &p->bursts[p->burst_count++];
  *b = (struct plan_burst){ .first = p->call_count,
                            .count = count,
                            .caller = p->caller_count - 1,
                            .takes_slot = true,
                            .up = { 1, BYTES_LEAST, 0 },
                            .down = { 1, BYTES_LEAST, 0 } };
  b->at_ms = at_ms;
  b->kind = one_in(d, 3) ? KIND_IDEMPOTENT : KIND_UNARY;
  p->call_count += count;
  return b;
}

/* The time that each call may take, so that the burst fits the span. */
static double room_ms(const struct draw *d, const struct plan_burst *b) {
  const int server = d->plan->callers[b->caller].server;
  const double slots = server == PLAN_DIRECTORS ? d->slots : d->plan->hosts[server].slots;
  return b->takes_slot ? d->span_ms / 2 / ceil(b->count / slots) : d->span_ms;
}

/* The same for the size of each message. Bytes cost the most to simulate, so few bursts have
 * many. */
static double room_bytes(struct draw *d, const struct plan_burst *b, uint32_t messages) {
  const struct plan_host *h = &d->plan->hosts[d->plan->callers[b->caller].host];
  const double budget = d->is_heavy && b->count > 1 ? 1.5e8
                        : one_in(d, 20)             ? 1e7
                                                    : 1e6,
               carried = h->bytes_per_s * d->span_ms / 4000;
  return fmin(fmin(budget, carried) / b->count / messages, PLAN_MESSAGE_BYTES);
}

static uint32_t draw_work(struct draw *d, const struct plan_burst *b, double most_ms) {
  if (d->job_ms != 0 && b->takes_slot)
    return spread(d, d->job_ms, 1.5 * d->job_ms);
  return spread_high(d, 1, most_ms);
}

static void draw_items(struct draw *d, const struct plan_burst *b, struct plan_messages *m) {
  m->count = one_in(d, 4) ? 2 : spread(d, 2, 300.0 / b->count);
  m->bytes = spread_high(d, BYTES_LEAST, room_bytes(d, b, m->count));
  m->gap_ms = one_in(d, 4) ? 0 : spread_high(d, 1, room_ms(d, b) / (m->count - 1));
}

static void draw_job(struct draw *d, struct plan_burst *b) {
  struct plan_messages *larger = one_in(d, 3) ? &b->down : &b->up;
  const double most = room_bytes(d, b, 1);
  larger->bytes = spread_high(d, fmax(BYTES_LEAST, d->is_heavy ? most / 2 : 0), most);
  b->work_ms = draw_work(d, b, room_ms(d, b));
}

/* With gaps, this is live input. With echoes too, it is a session. */
static void draw_upload(struct draw *d, struct plan_burst *b) {
  b->kind = KIND_STREAM;
  draw_items(d, b, &b->up);
  b->echoes = one_in(d, 2);
  b->down.bytes = spread(d, BYTES_LEAST, b->up.bytes);
  b->work_ms = spread(d, 1, room_ms(d, b) / 4);
}

/* With gaps, this is a subscription. Otherwise the reader may pause, or be slow. */
static void draw_download(struct draw *d, struct plan_burst *b) {
  b->kind = KIND_STREAM;
  draw_items(d, b, &b->down);
  b->work_ms = spread(d, 1, room_ms(d, b) / 4);
  if (one_in(d, 2))
    return;
  if (one_in(d, 2))
    b->read_pause_ms = spread_high(d, 1, room_ms(d, b));
  else
    b->read_gap_ms = b->down.gap_ms;
  b->down.gap_ms = 0;
}

static void draw_harmless(struct draw *d) {
  static void (*const shapes[])(
      struct draw *, struct plan_burst *) = { draw_job, draw_job, draw_upload, draw_download };
  add_caller(d, MANNER_HARMLESS);
  for (uint32_t left = 1 + below(d, 6); left > 0; left--) {
    const uint64_t shape = rn_rng_below(&d->rng, sizeof(shapes) / sizeof(shapes[0]));
    const bool is_job = shapes[shape] == draw_job;
    const uint32_t most = is_job && (d->is_heavy || one_in(d, 4)) ? 1500 : 100;
    struct plan_burst *b =
        add_burst(d, one_in(d, 3) ? spread(d, d->is_heavy ? most / 3.0 : 2, most) : 1);
    b->takes_slot = d->job_ms != 0 ? is_job : !one_in(d, 3);
    shapes[shape](d, b);
    d->harmless_bursts++;
  }
}

/* ---- the bad neighbour ---- */

/* Adds calls that come shortly before others, and have their method if that is unary. */
static struct plan_burst *add_nuisance(struct draw *d, const struct plan_burst *victim,
                                       uint32_t count) {
  struct plan_burst *b = add_burst(d, count);
  b->at_ms = before(d, victim, spread(d, 10, d->span_ms / 8));
  b->kind = victim->kind != KIND_STREAM ? victim->kind : b->kind;
  return b;
}

static void draw_hasty(struct draw *d) {
  add_caller(d, MANNER_HASTY);
  for (uint32_t left = 1 + below(d, 6); left > 0; left--) {
    const struct plan_burst *victim = any_burst(d);
    struct plan_burst *b = add_nuisance(d, victim, spread_high(d, 1, 100));
    b->takes_slot = victim->takes_slot;
    b->work_ms = spread(d, victim->work_ms, fmin(10.0 * victim->work_ms, room_ms(d, b)));
    b->deadline_ms = 1 + below(d, 3.0 * b->work_ms);
    b->at_ms = before(d, victim, 4.0 * b->deadline_ms);
  }
}

/* It dies within its uploads. */
static void draw_killed(struct draw *d) {
  struct plan *p = d->plan;
  add_caller(d, MANNER_KILLED);
  struct plan_burst *b = add_nuisance(d, any_burst(d), spread(d, 2, 40));
  const struct plan_host *h = &p->hosts[p->callers[b->caller].host];
  b->up.bytes = spread(d, 1e5, 1e6);
  b->work_ms = draw_work(d, b, room_ms(d, b));
  b->deadline_ms = DEADLINE_MOST_MS;
  const double upload_ms = h->delay_us / 50.0 + 1e3 * b->up.bytes * b->count / h->bytes_per_s;
  const uint32_t life_ms = 5 + below(d, fmin(upload_ms, d->span_ms / 2));
  p->events[p->event_count++] =
      (struct plan_event){ .kind = EVENT_KILL, .target = b->caller, .at_ms = b->at_ms + life_ms };
}

static void draw_greedy(struct draw *d) {
  add_caller(d, MANNER_GREEDY);
  struct plan_burst *b = add_nuisance(d, any_burst(d), spread(d, 100, 1000));
  b->up.bytes = spread(d, BYTES_LEAST, room_bytes(d, b, 1));
  b->work_ms = draw_work(d, b, 4 * room_ms(d, b));
  b->deadline_ms = spread(d, d->span_ms / 4, DEADLINE_MOST_MS);
}

/* It reads nothing of its downloads until their deadline. */
static void draw_deaf(struct draw *d) {
  add_caller(d, MANNER_DEAF);
  struct plan_burst *b = add_nuisance(d, any_burst(d), spread(d, 1, one_in(d, 8) ? 60 : 4));
  b->kind = KIND_STREAM;
  b->takes_slot = one_in(d, 3);
  b->down.bytes = spread(d, 1e4, PLAN_MESSAGE_BYTES);
  b->down.count = 1 + PLAN_MESSAGE_BYTES / b->down.bytes;
  b->deadline_ms = b->read_pause_ms = spread(d, d->span_ms / 4, d->span_ms);
}

/* A harmless caller that calls the neighbour's method at a steady rate, before and after the
 * neighbour does. Whatever a node learns from the neighbour must not hurt it. */
static void draw_steady(struct draw *d, const struct plan_burst *bad) {
  const uint32_t rounds = spread(d, 8, 25), count = spread(d, 1, bad->takes_slot ? d->slots : 16);
  const double most_ms = fmin(1 + bad->work_ms, d->span_ms / rounds / 4);
  const uint32_t work_ms = spread(d, most_ms / 3, most_ms);
  const uint32_t every_ms = spread(d, 1 + work_ms, 4.0 * work_ms);
  const uint32_t first_ms = before(d, bad, every_ms * (rounds / 2.0));
  add_caller(d, MANNER_HARMLESS);
  for (uint32_t i = 0; i < rounds; i++) {
    struct plan_burst *b = add_burst(d, count);
    b->kind = bad->kind;
    b->takes_slot = bad->takes_slot;
    b->at_ms = first_ms + i * every_ms;
    b->work_ms = work_ms;
  }
}

/* ---- events ---- */

/* A host has one event. A plan has one outage, because two could add up to the idle timeout. */
static bool clashes(const struct plan *p, const struct plan_event *e) {
  for (const struct plan_event *other = p->events; other < p->events + p->event_count; other++) {
    if ((other->kind != EVENT_KILL && other->target == e->target) ||
        (other->kind == EVENT_OUTAGE && e->kind == EVENT_OUTAGE))
      return true;
  }
  return false;
}

static void draw_event(struct draw *d) {
  static const enum plan_event_kind kinds[] = { EVENT_REDEPLOY, EVENT_REDEPLOY, EVENT_RESTART,
                                                EVENT_RESTART,  EVENT_OUTAGE,   EVENT_OUTAGE,
                                                EVENT_CRASH,    EVENT_RELOAD,   EVENT_CONTROL };
  struct plan *p = d->plan;
  struct plan_event e = { .kind = kinds[rn_rng_below(&d->rng, sizeof(kinds) / sizeof(kinds[0]))] };
  e.at_ms = draw_time(d);
  if (e.kind == EVENT_OUTAGE) {
    e.target = below(d, p->host_count);
    e.for_ms = spread_high(d, 10, fmin(d->span_ms, OUTAGE_MOST_MS));
  } else if (e.kind == EVENT_REDEPLOY || e.kind == EVENT_CRASH) {
    e.target = any_worker(d);
    e.for_ms = spread_high(d, 10, fmin(d->span_ms, LOADING_MOST_MS));
  } else {
    e.target = below(d, d->directors + d->workers);
    e.for_ms = spread(d, 50, e.kind == EVENT_RESTART ? 5000 : 1000);
  }
  if (!clashes(p, &e))
    p->events[p->event_count++] = e;
}

/* ---- deadlines ---- */

/* Deadlines follow the reference, so that many calls have little more time than they need. */
static void draw_deadline(struct draw *d, struct plan_burst *b, uint32_t slack) {
  if (b->kind == KIND_STREAM && one_in(d, 3))
    return;
  const double factor = spread(d, 195, one_in(d, 2) ? 400 : 20000) / 100.0;
  b->deadline_ms = (uint32_t)fmin(factor * b->reference_ms * slack, DEADLINE_MOST_MS);
  if (b->reference_ms > b->deadline_ms / slack / 2)
    b->verdict = VERDICT_MAY;
}

void plan_draw(struct plan *p, uint64_t seed, uint32_t seconds, uint32_t slack) {
  static void (*const neighbours[])(struct draw *) = { draw_hasty, draw_killed, draw_greedy,
                                                       draw_deaf };
  struct draw d = { .plan = p };
  *p = (struct plan){ .seed = seed };
  rn_rng_init(&d.rng, seed);
  d.span_ms = one_in(&d, 2) ? seconds * 1000 : spread(&d, 500, seconds * 1e3);
  d.job_ms = one_in(&d, 3) ? spread_high(&d, 1, d.span_ms / 400) : 0;
  d.is_heavy = one_in(&d, 100);
  draw_cluster(&d);
  for (uint32_t left = 2 + below(&d, 3); left > 0; left--)
    draw_harmless(&d);
  neighbours[rn_rng_below(&d.rng, sizeof(neighbours) / sizeof(neighbours[0]))](&d);
  for (uint32_t left = below(&d, d.job_ms != 0 ? 2 : 5); left > 0; left--)
    draw_event(&d);
  if (one_in(&d, 2))
    draw_steady(&d, &p->bursts[p->burst_count - 1]);
  plan_judge(p);
  for (struct plan_burst *b = p->bursts; b < p->bursts + p->burst_count; b++) {
    if (p->callers[b->caller].manner == MANNER_HARMLESS)
      draw_deadline(&d, b, slack);
  }
}
