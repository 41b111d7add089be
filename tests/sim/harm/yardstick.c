/* tests/sim/harm/yardstick.c */
#include "yardstick.h"

#include <stdlib.h>
#include <sys/param.h>

#define TRIP_MS 3U /* from the end of a job to its caller, or to the next job of its slot */
#define ROUNDS  5U /* a workload must not pass only by a lucky slot, order or delay */

enum state { COMES, WAITS, RUNS, OVER };

struct job {
  enum state state;
  uint32_t call, process, ready_ms, end_ms;
  bool is_struck;
};

struct process {
  uint32_t running[2], open;
  uint32_t up_ms;  /* it takes no call before */
  uint32_t cut_ms; /* it drains until then at most; 0: it does not drain */
};

struct queue {
  const struct workload *w;
  struct harm_calls *calls;
  struct rn_rng rng;
  uint32_t now_ms, failures, lost;
  uint32_t hung; /* other calls in a hung process. In another order, these would be good ones */
  uint32_t last; /* the process that was chosen last */
  bool counts, has_restarted;
  bool rotates; /* among the processes that may take a call; else it prefers the least busy */
  bool errs;    /* about which is the least busy; and drains must have a quarter to spare */
  struct process processes[HARM_PROCESSES];
  struct job jobs[HARM_CALLS]; /* in the order of their arrival */
};

static uint32_t process_count(const struct workload *w) { return w->workers * w->processes; }

static const struct harm_call *call_of(const struct queue *q, const struct job *j) {
  return &q->calls->of[j->call];
}

static void end(struct queue *q, struct job *j, bool is_done) {
  struct harm_call *c = &q->calls->of[j->call];
  const bool is_in_time =
      is_done && q->now_ms + ((c->gives_up_ms - c->at_ms) / 4) <= c->gives_up_ms;
  if (j->process != HARM_NEVER)
    q->processes[j->process].open--;
  if (j->state == RUNS)
    q->processes[j->process].running[workload_pool(q->w, c->user)]--;
  j->state = OVER;
  c->plain_ms = MAX(c->plain_ms, q->now_ms);
  q->failures += j->is_struck && !is_in_time;
  q->lost += harm_is_good(c) && !is_in_time;
  q->hung += !harm_is_good(c) && !is_in_time && j->is_struck && q->w->trouble == HARM_HANGS;
  q->counts &= is_in_time || j->is_struck || !harm_is_good(c);
}

static void end_process(struct queue *q, uint32_t process, bool crashes) {
  for (struct job *j = q->jobs; j < q->jobs + q->calls->count; j++) {
    if (j->process != process || (j->state != RUNS && j->state != WAITS))
      continue;
    j->is_struck |= crashes;
    end(q, j, false);
  }
  q->processes[process] = (struct process){ .up_ms = q->now_ms + HARM_RESTART_MS };
}

static uint32_t restart_ms(const struct workload *w) {
  return w->trouble == HARM_REDEPLOY      ? w->trouble_at_ms
         : w->trouble == HARM_BAD_VERSION ? w->trouble_at_ms + w->trouble_ms
                                          : HARM_NEVER;
}

static void drain(struct queue *q) {
  const bool begins = !q->has_restarted && q->now_ms >= restart_ms(q->w);
  q->has_restarted |= begins;
  for (uint32_t i = 0; i < process_count(q->w); i++) {
    struct process *p = &q->processes[i];
    if (begins && workload_strikes(q->w, i))
      p->cut_ms = q->now_ms + q->w->drain_ms - (q->errs ? q->w->drain_ms / 4 : 0);
    if (p->cut_ms != 0 && (p->open == 0 || q->now_ms >= p->cut_ms))
      end_process(q, i, false);
  }
}

static uint32_t choose(struct queue *q, const struct harm_call *c) {
  const struct workload *w = q->w;
  const uint32_t first =
      q->rotates ? q->last + 1 : (uint32_t)rn_rng_below(&q->rng, process_count(w));
  uint32_t best = HARM_NEVER, least = HARM_NEVER;
  for (uint32_t n = 0; n < process_count(w); n++) {
    const uint32_t i = (first + n) % process_count(w);
    const struct process *p = &q->processes[i];
    const uint32_t load =
        q->rotates ? 0 : p->open + (q->errs ? (uint32_t)rn_rng_below(&q->rng, 4) : 0);
    if (workload_reaches(w, c->user, i) && p->cut_ms == 0 && q->now_ms >= p->up_ms &&
        (q->failures < YARDSTICK_LEARNS || !workload_is_broken(w, i, q->now_ms)) &&
        (w->hides_slots != 0 || p->running[workload_pool(w, c->user)] < w->slots) && load < least) {
      best = i;
      least = load;
    }
  }
  q->last = best != HARM_NEVER ? best : q->last;
  return best;
}

static void try_to_begin(struct queue *q, struct job *j) {
  const struct workload *w = q->w;
  const struct harm_call *c = call_of(q, j);
  if (j->process == HARM_NEVER) {
    j->process = choose(q, c);
    if (j->process == HARM_NEVER)
      return;
    q->processes[j->process].open++;
  }
  uint32_t *running = &q->processes[j->process].running[workload_pool(w, c->user)];
  j->is_struck = workload_is_broken(w, j->process, q->now_ms);
  if (*running == w->slots)
    return;
  ++*running;
  j->state = RUNS;
  j->end_ms = q->now_ms + TRIP_MS + (c->is_bad || j->is_struck ? 0 : c->job_ms);
  if (j->is_struck && w->trouble == HARM_HANGS)
    j->end_ms = w->trouble_at_ms + w->trouble_ms + c->job_ms;
}

static uint32_t sooner(const struct queue *q, uint32_t next_ms, uint32_t at_ms) {
  return at_ms > q->now_ms ? MIN(next_ms, at_ms) : next_ms;
}

/* Returns when the next thing happens; HARM_NEVER: all calls are over. */
static uint32_t step(struct queue *q) {
  const struct workload *w = q->w;
  uint32_t next_ms = HARM_NEVER;
  for (struct job *j = q->jobs; j < q->jobs + q->calls->count; j++) {
    if (j->state == RUNS && j->end_ms <= q->now_ms && j->is_struck && w->trouble == HARM_CRASHES)
      end_process(q, j->process, true);
    else if (j->state == RUNS && j->end_ms <= q->now_ms)
      end(q, j, !j->is_struck || w->trouble == HARM_HANGS);
    if (j->state == COMES && j->ready_ms <= q->now_ms)
      j->state = WAITS;
    if (j->state == WAITS && call_of(q, j)->gives_up_ms <= q->now_ms)
      end(q, j, false);
  }
  drain(q);
  for (struct job *j = q->jobs; j < q->jobs + q->calls->count; j++) {
    if (j->state == WAITS)
      try_to_begin(q, j);
    const uint32_t times_ms[] = { j->ready_ms, call_of(q, j)->gives_up_ms, j->end_ms, 0 };
    next_ms = sooner(q, next_ms, times_ms[j->state]);
  }
  if (next_ms == HARM_NEVER)
    return HARM_NEVER;
  for (const struct process *p = q->processes; p < q->processes + process_count(w); p++)
    next_ms = sooner(q, sooner(q, next_ms, p->up_ms), p->cut_ms);
  return sooner(q, sooner(q, next_ms, restart_ms(w)), w->trouble_at_ms + w->trouble_ms);
}

/* No real queue can tell a broken service from bad inputs unless a part of it works. */
static bool has_healthy_process(const struct workload *w, uint32_t user) {
  for (uint32_t i = 0; i < process_count(w); i++) {
    if (workload_reaches(w, user, i) && !workload_is_broken(w, i, w->trouble_at_ms))
      return true;
  }
  return false;
}

static int by_arrival(const void *a, const void *b) {
  const struct job *x = a, *y = b;
  return x->end_ms != y->end_ms ? (x->end_ms > y->end_ms) - (x->end_ms < y->end_ms)
                                : (int)x->call - (int)y->call;
}

uint32_t yardstick_losses(const struct workload *w, struct harm_calls *calls) {
  static struct queue q;
  uint32_t most = 0;
  for (uint32_t round = 0; round < (w->hides_slots != 0 ? 4 * ROUNDS : ROUNDS); round++) {
    q = (struct queue){ .w = w, .calls = calls, .counts = calls->count > 0, .rotates = round == 0 };
    rn_rng_init(&q.rng, round);
    q.errs = round >= ROUNDS; /* in hidden queues, luck decides who waits behind a long job */
    /* Others must not have room only because a broken part has failed some long jobs. */
    q.failures = round == ROUNDS - 1 ? YARDSTICK_LEARNS : 0;
    for (uint32_t i = 0; i < calls->count; i++) {
      const struct harm_call *c = &calls->of[i];
      const uint32_t rank = (c->user + round) % HARM_USERS, link = round % ROUNDS;
      /* Long jobs must not leave room for others only because their link is slow. */
      const uint32_t ready_ms =
          c->ready_ms - (link == 2 || link == 3 ? (c->ready_ms - c->at_ms) / (link - 1) : 0);
      q.jobs[i] = (struct job){ .call = i,
                                .process = HARM_NEVER,
                                .ready_ms = ready_ms,
                                .end_ms = (ready_ms * HARM_USERS) + rank };
      q.counts &= has_healthy_process(w, c->user);
    }
    qsort(q.jobs, calls->count, sizeof(q.jobs[0]), by_arrival);
    while (q.counts && (q.now_ms = step(&q)) != HARM_NEVER)
      q.counts &= q.now_ms < HARM_LAST_MS;
    if (!q.counts || q.lost > YARDSTICK_LEARNS)
      return HARM_NEVER;
    most = MAX(most, q.lost + q.hung);
  }
  return most;
}
