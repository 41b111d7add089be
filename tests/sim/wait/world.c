/* tests/sim/wait/world.c: the callers, the network, and a run. */
#include "parts.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define START_NS     (100 * SECOND)
#define STUCK_NS     (120 * SECOND) /* without an end of any call */
#define WATCH_NS     (100 * MS)
#define MODEST       (CLIENTS_MAX - 1)
#define NEIGHBOUR    (CLIENTS_MAX - 2)
#define MEMORY_BYTES (UINT64_C(4) << 30)
#define WAITS_MAX    (1u << 17)

struct world world;

static struct {
  struct rn_rng arrivals; /* apart from world.rng, so that the policy does not change them */
  struct rn_timer arrival, next_phase, trouble, modest, watch;
  uint32_t phase, troubles, modest_calls;
  uint64_t arrival_ns, all_ns, ended_ns;
  uint64_t ideal_free_ns[WORKERS_MAX * PLACES_MAX];
  size_t memory_bytes;
} run;

static struct waits {
  uint32_t count;
  uint64_t ns[WAITS_MAX];
} real, ideal;

void world_fail(const char *rule) {
  printf("not ok %s: %s, at %.3f s of --seed %" PRIu64 "\n", world.plan.name, rule,
         (double)(now() - START_NS) / 1e9, world.plan.seed);
  exit(1);
}

static uint8_t *memory;

/* A large run touches little of its memory, so the kernel clears that. */
static void renew_memory(void) {
  if (memory != NULL && run.memory_bytes <= MEMORY_BYTES / 256) {
    memset(memory, 0, run.memory_bytes);
    return;
  }
  MUST(memory == NULL || munmap(memory, MEMORY_BYTES) == 0);
  memory = mmap(NULL, MEMORY_BYTES, PROT_READ | PROT_WRITE,
                MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  MUST(memory != MAP_FAILED);
}

void *world_memory(size_t bytes) {
  void *p = memory + run.memory_bytes;
  run.memory_bytes += (bytes + 63) / 64 * 64;
  MUST(run.memory_bytes <= MEMORY_BYTES);
  return p;
}

void after(uint64_t ns, struct rn_timer *t) { rn_wheel_set(&world.wheel, t, now() + ns); }

/* ---- the network ---- */

/* Among troubles, a hundredth of the messages are lost and repeated. */
static uint64_t way_ns(void) {
  const uint64_t rtt_ns = world.plan.rtt_ns;
  const bool is_lost = world.plan.troubles > 0 && below(100) == 0;
  return rtt_ns / 4 + rn_rng_below(&world.rng, rtt_ns / 2) + (is_lost ? 3 * rtt_ns : 0);
}

static void on_return(struct rn_timer *t) {
  struct stream *s = OWNER(t, stream, returns);
  if (s->call == NULL && s->post == NULL)
    stream_settle(s);
  else if (s->from != NULL)
    director_answer(s);
  else if (s->call != NULL)
    call_end(s->call, s->answer);
}

struct stream *stream_open(const struct call *c, uint32_t worker, uint32_t connection) {
  const struct plan *p = &world.plan;
  const uint64_t end_ns = c->born_ns + c->deadline_ns;
  struct stream *s = malloc(sizeof(*s));
  MUST(s != NULL);
  *s = (struct stream){ .from = c->at,
                        .worker = worker,
                        .method = c->method,
                        .work_ns = c->work_ns,
                        .is_hit = c->is_hit,
                        .origin = 1 + connection,
                        .entry.w.client = connection };
  if (c->deadline_ns != 0 && !p->is_silent)
    s->budget_ns = end_ns > now() ? end_ns - now() : 1;
  rn_timer_init(&s->arrives, worker_arrives);
  rn_timer_init(&s->reset, worker_reset);
  rn_timer_init(&s->finishes, worker_finishes);
  rn_timer_init(&s->returns, on_return);
  rn_list_init(&s->node);
  rn_list_init(&s->hidden);
  after(way_ns(), &s->arrives);
  world.streams++;
  world.outcome.streams++;
  return s;
}

void stream_answer(struct stream *s, enum answer answer) {
  if (rn_timer_is_set(&s->returns)) { /* a grant comes before the end of its claim */
    s->ends_behind = true;
    return;
  }
  s->answer = answer;
  after(way_ns(), &s->returns);
}

void stream_leave(struct stream *s, uint64_t late_ns) {
  s->call = NULL;
  s->post = NULL;
  if (late_ns != UINT64_MAX && (rn_timer_is_set(&s->arrives) || !rn_list_empty(&s->node)))
    after(way_ns() + late_ns, &s->reset);
  stream_settle(s);
}

void stream_settle(struct stream *s) {
  if (s->call != NULL || s->post != NULL || rn_timer_is_set(&s->arrives) ||
      !rn_list_empty(&s->node))
    return;
  rn_wheel_cancel(&world.wheel, &s->reset);
  rn_wheel_cancel(&world.wheel, &s->returns);
  world.streams--;
  free(s);
}

/* ---- waiting times ---- */

static void note(struct waits *w, uint64_t ns) {
  if (w->count < WAITS_MAX)
    w->ns[w->count++] = ns;
}

static int by_time(const void *a, const void *b) {
  const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
  return (x > y) - (x < y);
}

static uint64_t p99_of(struct waits *w) {
  qsort(w->ns, w->count, sizeof(w->ns[0]), by_time);
  return w->ns[w->count * 99 / 100];
}

static uint32_t all_places(void) { return world.plan.workers * world.plan.places; }

static void join_ideal_queue(uint64_t work_ns) {
  uint64_t *first = run.ideal_free_ns;
  for (uint32_t i = 1; i < all_places(); i++)
    first = run.ideal_free_ns[i] < *first ? &run.ideal_free_ns[i] : first;
  const uint64_t wait_ns = *first > now() ? *first - now() : 0;
  note(&ideal, wait_ns);
  *first = now() + wait_ns + work_ns;
}

void call_placed(const struct call *c) {
  const uint32_t others = world.placed++ - c->placed_before;
  if (c->client != MODEST || world.plan.service >= SERVICE_UNDECLARED)
    return;
  world.outcome.mean_overtaken += (others - world.outcome.mean_overtaken) / ++run.modest_calls;
  if (others > world.outcome.overtaken)
    world.outcome.overtaken = others;
}

void call_runs(struct call *c) {
  MUST(c->runs == 0 || c->is_idempotent);
  world.outcome.repeated += c->runs++ > 0;
  note(&real, now() - c->born_ns);
}

/* ---- callers ---- */

static void on_give_up(struct rn_timer *t) { call_end(OWNER(t, call, gives_up), ANSWER_GIVEN_UP); }

static void on_send(struct rn_timer *t) {
  struct call *c = OWNER(t, call, gives_up);
  const struct plan *p = &world.plan;
  c->born_ns = now();
  c->runs = 0;
  c->placed_before = world.placed;
  rn_timer_init(t, on_give_up);
  if (rn_rng_unit(&world.rng) < p->cancelled)
    after(rn_rng_below(&world.rng, below(2) == 0 ? 4 * p->rtt_ns : 8 * p->job_ns), t);
  else if (c->deadline_ns != 0)
    after(c->deadline_ns, t);
  if (p->directors > 0) {
    director_call(c);
    return;
  }
  c->stream = stream_open(c, 0, c->client);
  c->stream->call = c;
}

static void count(const struct call *c, enum answer answer) {
  struct outcome *o = &world.outcome;
  o->late += answer == ANSWER_GIVEN_UP;
  o->lost += answer == ANSWER_LOST;
  o->unserved += answer == ANSWER_UNSERVED;
  o->refused += answer == ANSWER_REFUSED;
  o->refusal_ns += answer == ANSWER_REFUSED ? now() - c->born_ns : 0;
  if (answer != ANSWER_OK || c->is_hit)
    return;
  o->took_ns = now() - START_NS;
  o->of[c->phase].succeeded++;
  if (run.phase < PHASES && world.plan.phases[run.phase].lasts_ns > 0)
    o->of[run.phase].goodput +=
        (double)c->work_ns / (double)(all_places() * world.plan.phases[run.phase].lasts_ns);
}

void call_end(struct call *c, enum answer answer) {
  MUST((answer != ANSWER_REFUSED && answer != ANSWER_UNSERVED) || c->runs == 0 || c->is_idempotent);
  run.ended_ns = now();
  if (!c->is_neighbour)
    count(c, answer);
  rn_wheel_cancel(&world.wheel, &c->gives_up);
  if (c->at != NULL)
    director_end(c, answer);
  else if (c->stream != NULL)
    stream_leave(c->stream, 0);
  c->stream = NULL;
  c->at = NULL;
  if (answer != ANSWER_OK && c->retries++ < world.plan.retries) {
    rn_timer_init(&c->gives_up, on_send);
    after(world.plan.rtt_ns, &c->gives_up);
    return;
  }
  if (c->client == MODEST)
    after(world.plan.job_ns, &run.modest);
  rn_list_remove(&c->node);
  free(c);
}

static double job_size(void) {
  const double u = rn_rng_unit(&run.arrivals);
  const double sizes[] = { [JOBS_FIXED] = 1,
                           [JOBS_UNIFORM] = 0.5 + u,
                           [JOBS_EXPONENTIAL] = -log(1 - u),
                           [JOBS_TENTH_LONG] = u < 0.1 ? 5.5 : 0.5,
                           [JOBS_FEW_LONG] = (1 + 4 * (u < 0.2) + 20 * (u < 0.05)) / 2.8,
                           [JOBS_THIRD_LONG] = (u < 1.0 / 3 ? 12 : 1) * 3.0 / 14 };
  return sizes[world.plan.jobs];
}

/* own_deadline_ns: that of a neighbour; 0 for other callers. */
static void call(uint32_t client, uint64_t own_deadline_ns) {
  struct call *c = malloc(sizeof(*c));
  MUST(c != NULL);
  *c =
      (struct call){ .client = client,
                     .phase = run.phase,
                     .is_neighbour = own_deadline_ns != 0,
                     .deadline_ns = own_deadline_ns != 0 ? own_deadline_ns : world.plan.deadline_ns,
                     .work_ns = (uint64_t)(job_size() * (double)world.plan.job_ns) };
  c->method = world.plan.two_methods ? below(2) : 0;
  c->is_idempotent = client != MODEST && below(4) == 0;
  world.outcome.of[run.phase].offered += !c->is_neighbour;
  join_ideal_queue(c->work_ns);
  rn_list_push_back(&world.calls, &c->node);
  on_send(&c->gives_up);
}

static void hit(uint32_t client) {
  struct call *c = malloc(sizeof(*c));
  MUST(c != NULL);
  *c = (struct call){ .client = client,
                      .work_ns = world.plan.job_ns / 20,
                      .deadline_ns = world.plan.deadline_ns,
                      .is_hit = true };
  rn_list_push_back(&world.calls, &c->node);
  on_send(&c->gives_up);
}

static void plan_arrival(void) {
  const double gap_ns = (double)world.plan.job_ns / all_places() /
                        world.plan.phases[run.phase].load / (1 + world.plan.hits);
  run.arrival_ns += (uint64_t)(-log(1 - rn_rng_unit(&run.arrivals)) * gap_ns);
  rn_wheel_set(&world.wheel, &run.arrival, run.arrival_ns);
}

static void on_arrival(struct rn_timer *t) {
  (void)t;
  const double hits = world.plan.hits;
  for (; run.arrival_ns <= now(); plan_arrival()) {
    const uint32_t client = (uint32_t)rn_rng_below(&run.arrivals, world.plan.clients);
    if (hits > 0 && rn_rng_unit(&run.arrivals) * (1 + hits) < hits)
      hit(client);
    else
      call(client, 0);
  }
}

static void on_modest(struct rn_timer *t) {
  (void)t;
  if (run.phase < PHASES && world.plan.has_modest)
    call(MODEST, 0);
}

/* ---- a run ---- */

static void begin_phase(void) {
  const struct phase *p = &world.plan.phases[run.phase];
  run.arrival_ns = now();
  world.slower = p->slower;
  world.stall_ns = p->stall_ns;
  if (p->load > 0)
    plan_arrival();
  for (uint32_t i = 0; i < p->batch; i++)
    call(p->batch_deadline_ns != 0 ? NEIGHBOUR : 0, p->batch_deadline_ns);
  after(p->lasts_ns, &run.next_phase);
}

static void on_next_phase(struct rn_timer *t) {
  (void)t;
  rn_wheel_cancel(&world.wheel, &run.arrival);
  if (++run.phase < PHASES)
    begin_phase();
}

static void on_trouble(struct rn_timer *t) {
  const struct plan *p = &world.plan;
  const enum trouble trouble = (enum trouble)below(TROUBLES);
  if (run.troubles++ == p->troubles)
    return;
  const uint64_t lasts_ns = rn_rng_below(&world.rng, 20 * p->job_ns);
  if (trouble != TROUBLE_DIRECTOR)
    worker_trouble(below(p->workers), trouble, lasts_ns);
  else if (p->directors > 0)
    director_crash(below(p->directors));
  after(rn_rng_below(&world.rng, 2 * run.all_ns / p->troubles), t);
}

static void on_watch(struct rn_timer *t) {
  if (run.phase == PHASES && rn_list_empty(&world.calls))
    return;
  if (!rn_list_empty(&world.calls) && now() - run.ended_ns > STUCK_NS)
    world_fail("deadlock");
  after(WATCH_NS, t);
  for (const struct rn_list *n = world.calls.next; n != &world.calls; n = n->next) {
    const struct call *c = OWNER(n, call, node);
    if ((c->job.is_pinned && !world.plan.strategy->spills) ||
        (c->stream != NULL && c->stream->entry.state != RN_ENTRY_WAITING))
      continue;
    const uint64_t idle_ns = workers_idle_ns(), age_ns = now() - c->born_ns;
    if (c->runs == 0 && idle_ns > world.outcome.idle_ns && age_ns > world.outcome.idle_ns)
      world.outcome.idle_ns = idle_ns < age_ns ? idle_ns : age_ns;
    return;
  }
}

static void begin(const struct plan *p) {
  renew_memory();
  memset(&run, 0, sizeof(run));
  world = (struct world){ .plan = *p };
  real.count = ideal.count = 0;
  run.ended_ns = START_NS;
  for (uint32_t i = 0; i < PHASES; i++)
    run.all_ns += p->phases[i].lasts_ns;
  rn_wheel_init(&world.wheel, START_NS);
  rn_rng_init(&world.rng, p->seed);
  rn_rng_init(&run.arrivals, ~p->seed);
  rn_list_init(&world.calls);
  rn_timer_init(&run.arrival, on_arrival);
  rn_timer_init(&run.next_phase, on_next_phase);
  rn_timer_init(&run.trouble, on_trouble);
  rn_timer_init(&run.modest, on_modest);
  rn_timer_init(&run.watch, on_watch);
  workers_begin();
  directors_begin();
  after(p->job_ns, &run.trouble);
  after(p->job_ns, &run.modest);
  after(WATCH_NS, &run.watch);
  begin_phase();
}

struct outcome world_run(const struct plan *p) {
  begin(p);
  for (uint64_t at_ns, steps = 0; (at_ns = rn_wheel_next_expiry(&world.wheel)) != UINT64_MAX;) {
    if (rn_wheel_fire(&world.wheel, at_ns) > 0 && p->is_checked && ++steps % 64 == 0) {
      workers_check(false);
      directors_check(false);
    }
    if (run.phase == PHASES && now() - run.ended_ns > 2 * STUCK_NS + 2 * run.all_ns)
      world_fail("timers go on without any call");
  }
  MUST(rn_list_empty(&world.calls) && world.streams == 0);
  workers_check(true);
  directors_check(true);
  struct outcome *o = &world.outcome;
  o->refusal_ns /= o->refused > 0 ? o->refused : 1;
  o->p99_ns = p99_of(&real);
  o->ideal_p99_ns = p99_of(&ideal);
  return *o;
}
