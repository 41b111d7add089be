/* The lcores of a director and of its workers, as coroutines over the real lib/wait. A seeded
 * scheduler switches between them at any atomic access (preempt.h). No worker may run more jobs
 * than it has slots, no slot may idle while a job waits, and all shared counts must end at zero. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <ucontext.h>

#include "preempt.h"
#include "seeds.h"
#include "util/err.h"
#include "wait/admission.h"
#include "wait/dispatch.h"

#define MS      UINT64_C(1000000)
#define JOB_NS  (40 * MS) /* jobs end and come at multiples of it, so that lcores meet */
#define CLIENTS 64U
#define LCORES  48U
#define CALLS   40U
#define IDLE_NS (30 * MS)
#define MUST(c) ((c) ? (void)0 : fail(#c))

enum kind { NEW, CANCEL, ARRIVE, RESET, FINISH, ANSWER, FULL, GRANT };
struct message {
  enum kind kind;
  void *about;
  uint64_t at_ns;
  uint32_t room;
  bool by_ticket;
  struct message *next;
};
struct lcore {
  ucontext_t context;
  struct rn_wheel wheel;
  struct message *inbox;
  uint64_t frozen_ns; /* the kernel has taken its core until then */
  bool sleeps, is_woken;
  struct worker *worker;
  struct rn_dispatch *dispatch;
  struct rn_admission *admission;
  struct rn_wait_method *methods;
};
struct worker {
  struct lcore *first;
  uint32_t running, sent;
  uint64_t idle_ns;
};
struct call {
  struct rn_dispatch_job job;
  struct lcore *at;
  struct stream *stream;
  uint32_t method, worker, count;
  bool is_over, has_run;
};
struct stream {
  struct rn_entry entry;
  struct lcore *from, *to;
  struct call *call;
  struct rn_post *post;
  bool is_open, runs;
};

static uint64_t seed, switches;
static struct rn_rng rng;
static struct lcore lcores[LCORES], *current;
static struct worker workers[4];
static struct call *calls;
static ucontext_t scheduler;
static uint32_t count, directors, worker_count, worker_lcores, slots, most, methods, unstarted,
    odds, kind_of_service, cancels, direct;
static uint64_t now_ns, longest_ns;
static uint32_t trip_ns;
static uint8_t *arena;
static size_t used;
static struct rn_boards boards;

_Noreturn static void fail(const char *rule) {
  printf("not ok: %s, with --seed %" PRIu64 "\n", rule, seed);
  exit(1);
}

static uint32_t below(uint32_t n) { return (uint32_t)rn_rng_below(&rng, n); }
static void *memory(size_t bytes) {
  void *p = memset(arena + used, 0, bytes);
  used += (bytes + 63) / 64 * 64;
  return p;
}

static void yield(void) { swapcontext(&current->context, &scheduler); }
void preempt(void) {
  if (current == NULL || below(odds) != 0)
    return;
  current->frozen_ns = below(32) == 0 ? now_ns + below(4 * trip_ns + 20000) : 0;
  switches++;
  yield();
}

static void on_bell(void *ctx, uint32_t idx) {
  struct lcore *l = ctx;
  (l->worker != NULL ? l->worker->first : lcores)[idx].is_woken = true;
}

static struct message *send(struct lcore *to, enum kind kind, void *about, uint64_t at_ns) {
  struct message *m = memory(sizeof(*m)), **link = &to->inbox;
  while (*link != NULL && (*link)->at_ns <= at_ns)
    link = &(*link)->next;
  *m = (struct message){ .kind = kind, .about = about, .at_ns = at_ns, .next = *link };
  return *link = m;
}

static void settle(struct call *c) { unstarted -= !c->has_run, c->has_run = true; }

/* ---- workers ---- */

static struct stream *stream_of(struct rn_entry *e) { return (struct stream *)e; }
static void end(struct stream *s, enum kind answer) {
  s->is_open = false;
  rn_admission_leave(s->to->admission, &s->entry);
  if (s->from != NULL)
    send(s->from, answer, s, now_ns + trip_ns);
}

static void on_place(void *ctx, struct rn_entry *e) {
  (void)ctx;

  struct stream *s = stream_of(e);
  MUST(++s->to->worker->running <= slots);
  s->runs = true;
  settle(s->call);
  send(s->to, FINISH, s, (now_ns / JOB_NS + 1 + below(3)) * JOB_NS);
}

static void on_grant(void *ctx, struct rn_entry *e) {
  (void)ctx;

  struct message *m = send(stream_of(e)->from, GRANT, e, now_ns + trip_ns);
  m->room = e->room, m->by_ticket = e->is_open_to_ticket;
  if (cancels && e->room > 0 && below(4) == 0) /* the claim ends just when its call comes */
    send(stream_of(e)->to, RESET, e, now_ns + UINT64_C(2) * trip_ns + below(20000));
}

static void on_end(void *ctx, struct rn_entry *e, enum rn_verdict why) {
  (void)ctx, (void)why;
  end(stream_of(e), FULL);
}
static uint64_t rtt_ns(void *ctx, const struct rn_entry *e) {
  (void)ctx, (void)e;
  return UINT64_C(2) * trip_ns;
}
static bool keeps_up(void *ctx, uint32_t thread) {
  (void)ctx, (void)thread;
  return true;
}

static void at_worker(struct lcore *l, const struct message *m) {
  struct stream *s = m->about;
  if (m->kind == ARRIVE) {
    s->is_open = true;
    s->entry.w.since_ns = rn_wheel_now(&l->wheel);
    const enum rn_verdict v = s->entry.is_claim ? rn_admission_claim(l->admission, &s->entry, 0)
                                                : rn_admission_call(l->admission, &s->entry);
    if (v == RN_PLACED)
      on_place(l, &s->entry);
    else if (v != RN_WAITS)
      end(s, FULL);
  } else if (m->kind == FINISH) {
    l->worker->running--;
    rn_admission_answered(l->admission, &s->entry);
    end(s, ANSWER);
  } else if (s->is_open && !s->runs) {
    end(s, FULL);
  }
}

/* ---- the director ---- */

static struct stream *stream_open(struct lcore *from, uint32_t worker, uint32_t client,
                                  uint32_t method) {
  struct stream *s = memory(sizeof(*s));
  s->from = from, s->to = workers[worker].first + (client + worker) % worker_lcores;
  s->entry.method = &s->to->methods[method], s->entry.w.client = client;
  return s;
}

static int on_pick(void *ctx, struct rn_dispatch_job *job, struct rn_dispatch_choice *c) {
  (void)ctx;

  uint32_t allowed[4], n = 0, first = below(worker_count);
  for (uint32_t i = 0; i < worker_count; i++) {
    const uint32_t w = (first + i) % worker_count;
    if (c->allows_all || rn_dispatch_may(c, w + 1, w, &(struct rn_addr){ .port = (uint16_t)w }))
      allowed[n++] = w;
  }
  if (n == 0)
    return RN_ERR_AGAIN;
  const uint32_t w = ((struct call *)job)->worker = allowed[below(n)];
  return c->allows_all || rn_dispatch_take(c, w + 1, w) ? RN_OK : RN_ERR_AGAIN;
}

static void on_start(void *ctx, struct rn_dispatch_job *job,
                     const struct rn_dispatch_choice *choice) {
  (void)ctx;

  struct call *c = (struct call *)job;
  struct stream *s = c->stream =
      stream_open(c->at, c->worker, (uint32_t)(c->at - lcores), c->method);
  MUST(++workers[c->worker].sent <= most || most == 0);
  c->count = choice->count, s->call = c, s->entry.no_queue = true, s->entry.ticket = choice->ticket;
  send(s->to, ARRIVE, s, now_ns + trip_ns);
}

static void on_refuse(void *ctx, struct rn_dispatch_job *job, enum rn_verdict why) {
  (void)ctx, (void)job, (void)why;
  fail("a job is refused");
}
static int on_claim(void *ctx, struct rn_post *post, struct rn_dispatch_job *job,
                    const struct rn_addr *worker, uint64_t age_ns) {
  struct stream *s = post->claim = stream_open(
      ctx, worker->port, (uint32_t)((struct lcore *)ctx - lcores), ((struct call *)job)->method);
  s->post = post, s->entry.is_claim = true, s->entry.ticket = post->ticket;
  send(s->to, ARRIVE, s, now_ns + trip_ns)->room = (uint32_t)(age_ns / 1000);
  return RN_OK;
}

static void on_release(void *ctx, struct rn_post *post, bool was_used) {
  (void)ctx;

  struct stream *s = post->claim;
  s->post = NULL;
  if (!was_used)
    send(s->to, RESET, s, now_ns + trip_ns);
}

static void place(struct call *c) {
  struct rn_dispatch_choice choice;
  if (rn_dispatch_choose(c->at->dispatch, &c->job, &choice) == RN_OK)
    on_start(c->at, &c->job, &choice);
  else
    MUST(rn_dispatch_wait(c->at->dispatch, &c->job) == RN_WAITS);
}

static void at_director(struct lcore *l, const struct message *m) {
  struct stream *s = m->about;
  struct call *c = m->kind <= CANCEL ? m->about : s->call;
  if (m->kind == NEW) {
    c->job.w.since_ns = rn_wheel_now(&l->wheel);
    unstarted++;
    place(c);
  } else if (m->kind == CANCEL) {
    if (rn_job_waits(&c->job))
      settle(c), rn_dispatch_end(l->dispatch, &c->job, false);
  } else if (c != NULL) {
    workers[c->worker].sent--;
    if (m->kind == FULL)
      rn_dispatch_refused(l->dispatch, &c->job, c->worker + 1, true);
    if (c->count != RN_SLOTS_NONE)
      rn_dispatch_give(l->dispatch, c->count);
    if (m->kind == FULL)
      place(c);
    else
      rn_dispatch_end(l->dispatch, &c->job, true);
  } else if (s->post != NULL) {
    if (m->kind != GRANT)
      rn_dispatch_lost(l->dispatch, s->post, false);
    else if (m->room == 0)
      rn_dispatch_passed(s->post);
    else
      rn_dispatch_granted(l->dispatch, s->post, m->room, m->by_ticket);
  }
}

/* ---- the loop of an lcore, and the scheduler ---- */

static void run_lcore(void) {
  for (struct lcore *l = current;; yield()) {
    l->is_woken = l->sleeps = false;
    rn_wheel_fire(&l->wheel, now_ns);
    for (struct message *m; (m = l->inbox) != NULL && m->at_ns <= now_ns;) {
      l->inbox = m->next;
      if (m->kind == NEW && l->worker != NULL)
        unstarted++, m->kind = ARRIVE;
      (l->worker != NULL ? at_worker : at_director)(l, m);
    }
    if (l->worker != NULL && rn_admission_is_due(l->admission))
      rn_admission_feed(l->admission);
    if (l->worker == NULL && rn_dispatch_is_due(l->dispatch))
      rn_dispatch_feed(l->dispatch);
    l->sleeps = rn_slots_sleep(l->worker != NULL ? &l->admission->slots : &l->dispatch->slots);
  }
}

static uint64_t due_ns(const struct lcore *l) {
  const uint64_t timer_ns = rn_wheel_next_expiry(&l->wheel);
  return !l->sleeps || l->is_woken                        ? l->frozen_ns
         : l->inbox != NULL && l->inbox->at_ns < timer_ns ? l->inbox->at_ns
                                                          : timer_ns;
}

static void schedule(void) {
  for (;;) {
    uint32_t ready[LCORES], n = 0;
    uint64_t next_ns = UINT64_MAX;
    for (uint32_t i = 0; i < count; i++) {
      const uint64_t at_ns = due_ns(&lcores[i]);
      if (at_ns <= now_ns)
        ready[n++] = i;
      next_ns = at_ns < next_ns ? at_ns : next_ns;
    }
    if (next_ns == UINT64_MAX)
      return;
    next_ns = n > 0 ? now_ns + 100 : next_ns;
    for (struct worker *w = workers; w < workers + worker_count; w++) {
      const bool idles = unstarted > 0 && w->running < (most != 0 && most < slots ? most : slots);
      w->idle_ns = idles ? w->idle_ns + next_ns - now_ns : 0;
      longest_ns = w->idle_ns > longest_ns ? w->idle_ns : longest_ns;
    }
    now_ns = next_ns;
    MUST(now_ns < 300000 * MS);
    if (n > 0)
      swapcontext(&scheduler, &(current = &lcores[ready[below(n)]])->context), current = NULL;
  }
}

static struct lcore *lcore_new(void) {
  static uint8_t stacks[LCORES][1U << 16U];
  struct lcore *l = memset(&lcores[count], 0, sizeof(*l));
  rn_wheel_init(&l->wheel, now_ns);
  getcontext(&l->context);
  l->context.uc_stack = (stack_t){ .ss_sp = stacks[count++], .ss_size = sizeof(stacks[0]) };
  makecontext(&l->context, run_lcore, 0);
  return l;
}

static void begin_worker(struct worker *w) {
  static const struct rn_admission_ops ops = { .start = on_place,
                                               .grant = on_grant,
                                               .end = on_end,
                                               .rtt_ns = rtt_ns,
                                               .least_rtt_ns = rtt_ns,
                                               .keeps_up = keeps_up };
  const uint32_t threads = kind_of_service == 0 ? 2 : slots + (kind_of_service == 2);
  void *shared = memory(rn_slots_shared_bytes(worker_lcores, RN_THREADS + 2)),
       *tickets = memory(RN_TICKETS * sizeof(uint64_t));
  *w = (struct worker){ .first = &lcores[count] };
  for (uint32_t i = 0; i < worker_lcores; i++) {
    struct lcore *l = lcore_new();
    struct rn_admission_params p = { .slots = { shared, worker_lcores, i, on_bell, l },
                                     .tickets = tickets,
                                     .wheel = &l->wheel,
                                     .ops = &ops,
                                     .ctx = l };
    rn_share_init(memory(rn_share_footprint(CLIENTS)),
                  &(struct rn_share_config){ .total = 9999, .holders = CLIENTS }, &p.waiting);
    l->worker = w, l->methods = memory(methods * sizeof(*l->methods));
    rn_admission_init(l->admission = memory(sizeof(*l->admission)), &p);
    for (uint32_t t = 0; t < threads; t++) {
      rn_admission_thread(
          l->admission, t,
          (struct rn_thread){ .open_most = 999, .easy = 999, .slots = kind_of_service != 0 });
      rn_admission_open(l->admission, t, true);
    }
    for (uint32_t m = 0; m < methods; m++) {
      rn_wait_method_init(&l->methods[m], l->admission);
      l->methods[m].name_hash = m + 1;
      for (uint32_t t = 0; t < threads; t++)
        rn_wait_method_serve(&l->methods[m], t, kind_of_service != 1, slots);
    }
  }
}

static void check_end(void) {
  MUST(unstarted == 0);
  for (struct lcore *l = lcores; l < lcores + count; l++) {
    const struct rn_slots *p = l->worker != NULL ? &l->admission->slots : &l->dispatch->slots;
    MUST(!rn_slots_listens(p));
    for (uint32_t i = 0; i < (l->worker != NULL ? RN_THREADS + 2 : worker_count); i++)
      MUST(rn_slots_used(p, i) == 0 && !rn_slots_is_wanted(p, i));
    for (uint32_t i = 0; l->worker != NULL && i < RN_TICKETS; i++)
      MUST(l->admission->p.tickets[i] == 0);
  }
  for (uint32_t i = 0; i < RN_BOARDS; i++) {
    const struct rn_board *b =
        (void *)((uint8_t *)boards.shared + i * (rn_boards_bytes(worker_count) / RN_BOARDS));
    MUST((b->users & 0xff) == 0 && b->waiting == 0 && b->room == 0);
  }
}

static void play(void) {
  static const struct rn_dispatch_ops ops = { .pick = on_pick,
                                              .start = on_start,
                                              .refuse = on_refuse,
                                              .claim = on_claim,
                                              .release = on_release };
  static const uint64_t grace_ns = 60000 * MS;
  rn_rng_init(&rng, seed);
  used = count = unstarted = 0, longest_ns = 0, now_ns = 1000 * MS;
  directors = 2 + below(5);
  worker_lcores = 1 + below(4);
  worker_count = 1 + below(3);
  slots = 1 + below(3);
  methods = 1 + below(2);
  kind_of_service = below(3); /* a group, threads, or both have the slots */
  most = below(3) == 0 ? 1 + below(3) : 0;
  cancels = below(2);
  direct = worker_count == 1 && most == 0 ? below(3) : 0;
  odds = 1 + below(8);
  trip_ns = 200U << below(8);
  void *shared = memory(rn_slots_shared_bytes(directors, worker_count));
  boards = (struct rn_boards){ memory(rn_boards_bytes(worker_count)), worker_count };
  for (uint32_t i = 0; i < directors; i++) {
    struct lcore *l = lcore_new();
    const struct rn_dispatch_params p = { { 999, CLIENTS, 8, 32 },
                                          { shared, directors, i, on_bell, l },
                                          boards,
                                          rn_rng_next(&rng),
                                          &grace_ns,
                                          &l->wheel,
                                          &ops,
                                          l };
    l->dispatch = rn_dispatch_init(memory(rn_dispatch_footprint(&p.limits)), &p);
  }
  for (uint32_t i = 0; i < worker_count; i++)
    begin_worker(&workers[i]);
  calls = memory(CALLS * sizeof(*calls));
  RN_ASSERT(slots > 0 && worker_count > 0);
  const uint32_t span = 1 + below(3 * CALLS / slots / worker_count);
  for (struct call *c = calls; c < calls + CALLS; c++) {
    const uint32_t client = 8 + below(12);
    const uint64_t at_ns = (26 + below(span)) * JOB_NS + (uint64_t)below(4) * trip_ns;
    *c = (struct call){ .job = { .w.client = client, .most = most },
                        .at = &lcores[client % directors],
                        .method = below(methods) };
    c->job.method = (c->method + 1) * UINT64_C(0xff51afd7ed558ccd);
    if (below(2) < direct) {
      struct stream *s = stream_open(NULL, 0, client, c->method);
      s->call = c, send(s->to, NEW, s, at_ns);
      continue;
    }
    send(c->at, NEW, c, at_ns);
    if (cancels && below(3) == 0)
      send(c->at, CANCEL, c,
           (at_ns / JOB_NS + 1 + below(3)) * JOB_NS + (uint64_t)below(4) * trip_ns);
  }
  schedule();
  check_end();
}

int main(int argc, char **argv) {
  struct seeds seeds;
  if (!seeds_asked_for(argc, argv,
                       "usage: test_interleaved [--seed N | --seeds COUNT]\nexample: "
                       "test_interleaved --seeds 20000\n",
                       1000, &seeds))
    return 2;
  arena = mmap(NULL, 1U << 30U, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE,
               -1, 0);
  MUST(arena != MAP_FAILED);
  for (seed = seeds.from; seed <= seeds.to; seed++) {
    play();
    MUST(longest_ns <= IDLE_NS);
  }
  printf("%" PRIu64 " seeds, %" PRIu64 " switches\n", seeds.to - seeds.from + 1, switches);
  return switches == 0;
}
