/* tests/sim/bad_day/oracle.c: an ideal central queue, without a network and without the product.
 *
 * It knows each caller's patience, and gives a free slot to the oldest try that can still finish.
 * A user's second try is a new call to it, because nothing tells a server which try is the last.
 * Its clients have as many calls in progress as ours allow.
 * It learns of a broken part after LEARN_CALLS failed calls or LEARN_MS, and of its recovery at
 * once. A process begins a batch as soon as it is idle, with as many calls as wait.
 *
 * No real system could do that if the whole service is broken. Errors of all its processes cannot
 * be told from bad requests, so the oracle goes on sending calls. And only a call shows that a
 * crash loop is over, so each new process gets one. */
#include <stdlib.h>

#include "day.h"

#define STEP_MS     5U
#define LEARN_CALLS 10U
#define LEARN_MS    5000U
#define ATTEMPTS    3U
#define SLOTS_MOST  (DAY_WORKERS * DAY_PROCESSES * DAY_BATCH)
#define NONE        UINT32_MAX

enum state { WAITS, RUNS, OVER };
enum fate { SUCCEEDS, FAILS, IS_LOST };

struct call {
  enum state state;
  uint32_t until_ms, tries, attempts;
};

struct slot {
  uint32_t worker, process;
  uint32_t call, try; /* call NONE: it is free */
  uint32_t begun_ms, end_ms;
  enum fate fate;
};

struct queue {
  const struct day *day;
  const struct day_flow *flow;
  struct call *calls; /* by their numbers */
  bool *succeeded;
  uint32_t first, next; /* the calls that may wait */
  uint32_t now_ms, failures, job_ms;
  uint32_t slot_count, cursor;
  uint32_t started_ms[DAY_WORKERS][DAY_PROCESSES]; /* after its last crash */
  struct slot slots[SLOTS_MOST];
};

static bool is_struck(const struct queue *q, const struct slot *s) {
  return q->now_ms >= DAY_TROUBLE_MS && q->now_ms < q->day->trouble_end_ms &&
         day_strikes(q->day, day_service_of(q->flow), s->worker, s->process);
}

static bool has_learnt(const struct queue *q) {
  return q->failures >= LEARN_CALLS || q->now_ms >= DAY_TROUBLE_MS + LEARN_MS;
}

/* A node that restarts first finishes its jobs, and waits for a subscription until its limit. The
 * only director meanwhile takes the calls whose named deadline is before that. No server knows how
 * long the others would take. */
static bool restarts(const struct queue *q, const struct slot *s) {
  const struct day *d = q->day;
  const bool is_away = d->scope == SCOPE_SERVICE ? d->directors == 1 : s->worker == d->workers - 1;
  const uint32_t end_ms = DAY_TROUBLE_MS + (d->has_subscription ? DAY_DRAIN_MS : q->job_ms);
  if (d->scope == SCOPE_SERVICE && d->has_subscription && q->flow->patience == PATIENCE_SHORT &&
      q->now_ms + q->flow->patience_ms <= end_ms)
    return false;
  return d->trouble == TROUBLE_RESTART && is_away && q->now_ms >= DAY_TROUBLE_MS &&
         q->now_ms < end_ms + DAY_RESTART_MS;
}

/* When the batch of the slot's process has begun; NONE: it runs none. */
static uint32_t batch_ms(const struct queue *q, const struct slot *s) {
  for (const struct slot *at = q->slots;
       q->flow->method == METHOD_BATCH && at < q->slots + q->slot_count; at++) {
    if (at->call != NONE && at->worker == s->worker && at->process == s->process)
      return at->begun_ms;
  }
  return NONE;
}

static bool takes_calls(const struct queue *q, const struct slot *s) {
  const struct day *d = q->day;
  if (s->call != NONE || restarts(q, s) || batch_ms(q, s) < q->now_ms ||
      (d->trouble == TROUBLE_CRASHES && q->now_ms < q->started_ms[s->worker][s->process]))
    return false;
  const uint32_t rollout_ms = day_rollout_ms(d, s->worker);
  if (q->flow->method == METHOD_NEW && (rollout_ms == 0 || q->now_ms < rollout_ms + DAY_RESTART_MS))
    return false;
  if (!is_struck(q, s) || d->trouble == TROUBLE_SLOWS)
    return true;
  if (d->scope == SCOPE_SERVICE &&
      (d->trouble <= TROUBLE_FAILS_LATE || d->trouble == TROUBLE_CRASHES))
    return true;
  /* A node sees at once that a process has gone. */
  return !has_learnt(q) && (d->trouble != TROUBLE_VANISHES || day_loses_machine(d));
}

/* What the trouble does to the job in this slot, from now on. */
static void strike(struct queue *q, struct slot *s) {
  const struct day *d = q->day;
  if (day_loses_machine(d)) {
    s->fate = IS_LOST;
    s->end_ms = DAY_TROUBLE_MS + LEARN_MS;
  } else if (d->trouble == TROUBLE_CRASHES || d->trouble == TROUBLE_VANISHES) {
    s->fate = IS_LOST;
    s->end_ms = q->now_ms;
    q->started_ms[s->worker][s->process] = q->now_ms + DAY_RESTART_MS;
  } else if (d->trouble == TROUBLE_HANGS) {
    s->end_ms = d->trouble_end_ms;
  } else if (d->trouble == TROUBLE_SLOWS) {
    s->end_ms = q->now_ms + DAY_SLOWER * q->job_ms;
  } else {
    s->fate = FAILS;
    s->end_ms = d->trouble == TROUBLE_FAILS ? q->now_ms : s->end_ms;
  }
}

static void try_again(const struct queue *q, struct call *c) {
  c->state = ++c->tries < q->flow->tries ? WAITS : OVER;
  c->until_ms = q->now_ms + q->flow->patience_ms;
  c->attempts = 0;
}

/* The marks change in a rollout, so none counts there. A lost parent fails its child. */
static void finish(struct queue *q, struct slot *s) {
  struct call *c = &q->calls[s->call];
  const bool repeats = q->flow->method == METHOD_MARKED && q->day->trouble != TROUBLE_ROLLOUT &&
                       !(q->flow->service == SERVICE_FRONT && day_loses_machine(q->day));
  q->failures += s->fate != SUCCEEDS;
  if (c->state == RUNS && c->tries == s->try) {
    if (s->fate == SUCCEEDS) {
      c->state = OVER;
      q->succeeded[s->call] = true;
    } else if (s->fate == IS_LOST && repeats && ++c->attempts < ATTEMPTS) {
      c->state = WAITS;
    } else {
      try_again(q, c);
    }
  }
  s->call = NONE;
}

static void begin(struct queue *q, uint32_t number) {
  /* The first round fills the batches that begin now. */
  for (uint32_t i = q->flow->method == METHOD_BATCH ? 0 : q->slot_count; i < 2 * q->slot_count;
       i++) {
    struct slot *s = &q->slots[q->cursor++ % q->slot_count];
    if (!takes_calls(q, s) || (i < q->slot_count && batch_ms(q, s) == NONE))
      continue;
    *s = (struct slot){ s->worker, s->process,
                        number,    q->calls[number].tries,
                        q->now_ms, q->now_ms + q->job_ms,
                        SUCCEEDS };
    q->calls[number].state = RUNS;
    if (is_struck(q, s))
      strike(q, s);
    return;
  }
}

static void arrive(struct queue *q, uint32_t flow) {
  const struct day *d = q->day;
  uint32_t room = q->flow->path == PATH_GATEWAY ? DAY_GATEWAY_CALLS : DAY_CLIENT_CALLS;
  for (uint32_t i = q->first; i < q->next; i++)
    room -= q->calls[i].state != OVER;
  for (; q->next < d->call_count && d->calls[q->next].at_ms <= q->now_ms; q->next++) {
    const bool waits = d->calls[q->next].flow == flow && room > 0;
    room -= waits;
    q->calls[q->next] = (struct call){ .state = waits ? WAITS : OVER,
                                       .until_ms = q->now_ms + q->flow->patience_ms };
  }
}

static uint32_t oldest_try(const struct queue *q) {
  uint32_t oldest = NONE;
  for (uint32_t i = q->first; i < q->next; i++) {
    const struct call *c = &q->calls[i];
    if (c->state == WAITS && q->now_ms + q->job_ms < c->until_ms &&
        (oldest == NONE || c->until_ms < q->calls[oldest].until_ms))
      oldest = i;
  }
  return oldest;
}

static void step(struct queue *q, uint32_t flow) {
  const struct day *d = q->day;
  const bool kills =
      d->trouble == TROUBLE_VANISHES || d->trouble == TROUBLE_CRASHES || day_loses_machine(d);
  for (struct slot *s = q->slots; s < q->slots + q->slot_count; s++) {
    if (s->call != NONE && kills && q->now_ms == DAY_TROUBLE_MS && is_struck(q, s))
      strike(q, s);
    if (s->call != NONE && s->end_ms <= q->now_ms)
      finish(q, s);
  }
  arrive(q, flow);
  while (q->first < q->next && q->calls[q->first].state == OVER)
    q->first++;
  for (uint32_t i = q->first; i < q->next; i++) {
    if (q->calls[i].state != OVER && q->now_ms >= q->calls[i].until_ms)
      try_again(q, &q->calls[i]);
  }
  for (uint32_t i = oldest_try(q); i != NONE; i = oldest_try(q)) {
    begin(q, i);
    if (q->calls[i].state != RUNS)
      return;
  }
}

static void play_flow(struct queue *q, uint32_t flow) {
  const struct day *d = q->day;
  const enum day_service service = day_service_of(q->flow);
  const uint32_t processes = d->services[service].processes;
  q->job_ms = d->services[service].job_ms;
  q->slot_count = d->workers * processes * day_slots(d, service, q->flow->method);
  for (uint32_t i = 0; i < q->slot_count; i++)
    q->slots[i] = (struct slot){ .worker = i % d->workers,
                                 .process = i / d->workers % processes,
                                 .call = NONE };
  for (; q->first < d->call_count; q->now_ms += STEP_MS)
    step(q, flow);
}

bool *oracle_play(const struct day *d) {
  bool *succeeded = calloc(d->call_count, sizeof(bool));
  struct call *calls = calloc(d->call_count, sizeof(*calls));
  if (succeeded == NULL || calls == NULL)
    abort();
  for (uint32_t i = 0; i < d->flow_count; i++)
    play_flow(
        &(struct queue){ .day = d, .flow = &d->flows[i], .calls = calls, .succeeded = succeeded },
        i);
  free(calls);
  return succeeded;
}
