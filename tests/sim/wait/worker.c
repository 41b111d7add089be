/* tests/sim/wait/worker.c: nodes with an application. An lcore sleeps unless a message, a timer or
 * its bell wakes it, so a lost wake-up shows. A handler that has begun cannot be cancelled. */
#include "parts.h"

#define OPEN_CALLS 16384u
#define GROUP      1u

struct lcore {
  struct rn_admission admission;
  struct rn_wait_method methods[2];
  struct rn_timer turn;
};

static struct worker {
  struct lcore *lcores;
  enum service service;
  uint32_t threads, running;
  bool serves, is_member;
  uint64_t idle_since_ns;
  struct rn_list streams, hidden;
  struct rn_timer recovers;
} workers[WORKERS_MAX];

static struct lcore *lcore_of(const struct stream *s) {
  return &workers[s->worker].lcores[(s->entry.w.client + s->worker) % world.plan.worker_lcores];
}

static void wake(struct lcore *l) {
  if (!rn_timer_is_set(&l->turn))
    after(0, &l->turn);
}

static void on_bell(void *worker, uint32_t idx) {
  world.outcome.worker_wakes++;
  wake(&((struct worker *)worker)->lcores[idx]);
}

static void on_turn(struct rn_timer *t) {
  struct lcore *l = OWNER(t, lcore, turn);
  if (rn_admission_is_due(&l->admission))
    (void)rn_admission_feed(&l->admission);
  if (!rn_slots_sleep(&l->admission.slots))
    wake(l);
}

/* A real lcore takes a turn after each timer. */
static void on_look(struct rn_timer *t) {
  struct lcore *l = OWNER(t, lcore, admission.look);
  l->admission.slots.is_due = true;
  wake(l);
}

/* ---- the application ---- */

/* The stream lives on until its answer has returned. */
static void end(struct stream *s, enum answer answer) {
  struct worker *w = &workers[s->worker];
  if (rn_timer_is_set(&s->finishes) && !s->is_hit)
    w->running--;
  rn_wheel_cancel(&world.wheel, &s->finishes);
  rn_admission_leave(&lcore_of(s)->admission, &s->entry);
  wake(lcore_of(s));
  rn_list_remove(&s->node);
  rn_list_remove(&s->hidden);
  stream_answer(s, answer);
}

static void run_hidden(struct worker *w) {
  while (w->running < world.plan.places && !rn_list_empty(&w->hidden)) {
    struct stream *s = OWNER(w->hidden.next, stream, hidden);
    rn_list_remove(&s->hidden);
    if (s->is_reset) {
      end(s, ANSWER_GIVEN_UP);
      continue;
    }
    w->running++;
    if (s->call != NULL)
      call_runs(s->call);
    after((uint64_t)((double)s->work_ns * (1 + world.slower)) + world.stall_ns, &s->finishes);
  }
}

static void on_start(void *ctx, struct rn_entry *e) {
  struct stream *s = OWNER(e, stream, entry);
  struct worker *w = ctx;
  MUST(w->serves && (w->running < world.plan.places || w->service >= SERVICE_UNDECLARED));
  s->in_app = true;
  if (s->call != NULL)
    call_placed(s->call);
  if (s->is_hit)
    after(s->work_ns, &s->finishes);
  else
    rn_list_push_back(&w->hidden, &s->hidden);
  run_hidden(w);
}

void worker_finishes(struct rn_timer *t) {
  struct stream *s = OWNER(t, stream, finishes);
  struct worker *w = &workers[s->worker];
  if (!s->is_reset && w->service != SERVICE_PLAIN)
    rn_admission_answered(&lcore_of(s)->admission, &s->entry);
  w->running -= !s->is_hit;
  w->idle_since_ns = now();
  end(s, ANSWER_OK);
  run_hidden(w);
}

/* ---- the node ---- */

static void on_grant(void *ctx, struct rn_entry *e) {
  struct stream *s = OWNER(e, stream, entry);
  (void)ctx;
  s->room = e->room;
  s->by_ticket = e->is_open_to_ticket;
  if (s->room > 0)
    stream_answer(s, ANSWER_OK);
}

static void on_end(void *ctx, struct rn_entry *e, enum rn_verdict why) {
  (void)ctx;
  end(OWNER(e, stream, entry), why == RN_TURNED_BACK ? ANSWER_FULL : ANSWER_REFUSED);
}

static uint64_t rtt_ns(void *ctx, const struct rn_entry *e) {
  return (void)ctx, (void)e, world.plan.rtt_ns;
}

static uint32_t origin(void *ctx, const struct rn_entry *e) {
  return (void)ctx, OWNER(e, stream, entry)->origin;
}

static bool keeps_up(void *ctx, uint32_t thread) { return (void)ctx, (void)thread, true; }

void worker_arrives(struct rn_timer *t) {
  struct stream *s = OWNER(t, stream, arrives);
  struct worker *w = &workers[s->worker];
  struct lcore *l = lcore_of(s);
  struct rn_entry *e = &s->entry;
  if (s->is_reset || !w->is_member || (!w->serves && s->from != NULL)) {
    stream_answer(s, w->is_member ? ANSWER_UNSERVED : ANSWER_LOST);
    return;
  }
  rn_list_push_back(&w->streams, &s->node);
  e->method = &l->methods[s->method];
  enum rn_verdict verdict = RN_PLACED;
  if (e->is_claim) {
    verdict = rn_admission_claim(&l->admission, e, 0);
  } else if (w->service != SERVICE_PLAIN) {
    e->no_queue = s->from != NULL;
    e->w.since_ns = now();
    e->w.deadline_ns = s->budget_ns != 0 ? now() + s->budget_ns : 0;
    e->w.is_silent = s->budget_ns == 0;
    verdict = rn_admission_call(&l->admission, e);
  }
  if (verdict == RN_PLACED)
    on_start(w, e);
  else if (verdict != RN_WAITS)
    on_end(w, e, verdict);
  wake(l);
}

void worker_reset(struct rn_timer *t) {
  struct stream *s = OWNER(t, stream, reset);
  s->is_reset = true;
  if (rn_list_empty(&s->node))
    return;
  if (workers[s->worker].service != SERVICE_PLAIN)
    rn_admission_given_up(&lcore_of(s)->admission, &s->entry);
  wake(lcore_of(s));
  if (!s->in_app)
    end(s, ANSWER_GIVEN_UP);
}

/* ---- life ---- */

static void set_serving(struct worker *w, bool serves, bool is_member) {
  const bool changes = w->is_member != is_member;
  w->serves = serves;
  w->is_member = is_member;
  w->idle_since_ns = now();
  for (struct lcore *l = w->lcores; l < w->lcores + world.plan.worker_lcores; l++) {
    for (uint32_t i = 0; i < w->threads; i++)
      rn_admission_open(&l->admission, i, serves);
    wake(l);
  }
  if (changes)
    directors_adopt();
}

static void on_recovered(struct rn_timer *t) {
  set_serving(OWNER(t, worker, recovers), true, true);
}

void worker_trouble(uint32_t idx, enum trouble trouble, uint64_t lasts_ns) {
  struct worker *w = &workers[idx];
  set_serving(w, false, trouble != TROUBLE_NODE_CRASH);
  after(lasts_ns, &w->recovers);
  for (struct rn_list *n = w->streams.next; n != &w->streams;) {
    struct stream *s = OWNER(n, stream, node);
    n = n->next;
    if (trouble == TROUBLE_NODE_CRASH || (trouble == TROUBLE_APP_CRASH && s->in_app))
      end(s, ANSWER_LOST);
    else if (s->from != NULL && !rn_list_empty(&s->hidden))
      end(s, ANSWER_UNSERVED);
  }
}

static void begin_lcore(struct worker *w, uint32_t idx, void *shared, void *tickets) {
  static const struct rn_admission_ops ops = { .start = on_start,
                                               .grant = on_grant,
                                               .end = on_end,
                                               .rtt_ns = rtt_ns,
                                               .least_rtt_ns = rtt_ns,
                                               .origin = origin,
                                               .keeps_up = keeps_up };
  const struct plan *plan = &world.plan;
  const bool has_group = w->service == SERVICE_GROUP || w->service == SERVICE_BOTH;
  const struct rn_thread thread = { .open_most = OPEN_CALLS,
                                    .easy = OPEN_CALLS,
                                    .slots = w->service == SERVICE_THREADS ||
                                             w->service == SERVICE_BOTH };
  struct lcore *l = &w->lcores[idx];
  struct rn_admission_params p = {
    .slots = { .shared = shared,
               .lcores = plan->worker_lcores,
               .lcore_idx = idx,
               .wake = on_bell,
               .ctx = w },
    .tickets = tickets,
    .wheel = &world.wheel,
    .ops = &ops,
    .ctx = w,
  };
  rn_share_init(
      world_memory(rn_share_footprint(CLIENTS_MAX)),
      &(struct rn_share_config){ .total = plan->queue, .holders = CLIENTS_MAX, .whole = true },
      &p.waiting);
  rn_admission_init(&l->admission, &p);
  l->admission.is_adaptive = true;
  rn_timer_init(&l->turn, on_turn);
  rn_timer_init(&l->admission.look, on_look);
  for (uint32_t i = 0; i < w->threads; i++)
    rn_admission_thread(&l->admission, i, thread);
  for (struct rn_wait_method *d = l->methods; d < l->methods + 2; d++) {
    rn_wait_method_init(d, &l->admission);
    d->name_hash = (uint32_t)(d - l->methods);
    for (uint32_t i = 0; i < w->threads; i++)
      rn_wait_method_serve(d, i, has_group ? GROUP : 0, plan->places);
  }
}

void workers_begin(void) {
  const struct plan *p = &world.plan;
  const uint32_t threads[SERVICE_MIXED] = { [SERVICE_GROUP] = 2,
                                            [SERVICE_THREADS] = p->places,
                                            [SERVICE_BOTH] = p->places + 1,
                                            [SERVICE_UNDECLARED] = 1 };
  for (struct worker *w = workers; w < workers + p->workers; w++) {
    void *shared = world_memory(rn_slots_shared_bytes(p->worker_lcores, RN_THREADS + GROUP + 1));
    void *tickets = world_memory(RN_TICKETS * sizeof(uint64_t));
    *w = (struct worker){ .lcores = world_memory(p->worker_lcores * sizeof(struct lcore)),
                          .is_member = true };
    w->service = p->service == SERVICE_MIXED ? (enum service)below(SERVICE_MIXED) : p->service;
    w->threads = threads[w->service];
    rn_list_init(&w->streams);
    rn_list_init(&w->hidden);
    rn_timer_init(&w->recovers, on_recovered);
    for (uint32_t i = 0; i < p->worker_lcores; i++)
      begin_lcore(w, i, shared, tickets);
    set_serving(w, true, true);
  }
}

bool worker_is_member(uint32_t idx) { return workers[idx].is_member; }
bool worker_knows_claims(uint32_t idx) { return workers[idx].service != SERVICE_PLAIN; }

uint64_t workers_idle_ns(void) {
  uint64_t since_ns = now();
  for (const struct worker *w = workers; w < workers + world.plan.workers; w++) {
    if (w->serves && w->running == 0 && w->idle_since_ns < since_ns)
      since_ns = w->idle_since_ns;
  }
  return now() - since_ns;
}

static void check_empty(const struct lcore *l) {
  const struct rn_admission *a = &l->admission;
  MUST(a->p.waiting->used == 0 && !rn_slots_listens(&a->slots));
  for (uint32_t i = 0; i <= RN_THREADS + GROUP; i++)
    MUST(rn_slots_used(&a->slots, i) == 0 && a->threads[i % RN_THREADS].open == 0);
  for (const struct rn_wait_method *d = l->methods; d < l->methods + 2; d++)
    MUST(d->running == 0 && d->promised == 0 && d->claims == 0);
}

void workers_check(bool is_over) {
  for (const struct worker *w = workers; w < workers + world.plan.workers; w++) {
    for (const struct lcore *l = w->lcores; l < w->lcores + world.plan.worker_lcores; l++) {
      MUST(rn_admission_check(&l->admission) == RN_OK);
      if (is_over)
        check_empty(l);
    }
  }
}
