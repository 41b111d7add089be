/* tests/sim/wait/director.c: each lcore of a director is a dispatcher with a balancer. */
#include "parts.h"

#include <stdio.h>

#define IDLE_TIMEOUT_NS (3 * SECOND) /* until workers notice that a director has crashed */
#define ID_BYTES        16u

static struct dispatcher {
  struct rn_dispatch *dispatch;
  struct rn_bal *bal;
  struct rn_timer turn;
  uint32_t director, connection;
} dispatchers[DIRECTORS_MAX * LCORES_MAX];

static uint32_t count, sent[DIRECTORS_MAX][WORKERS_MAX];
static uint64_t version, silence_ns;
static void *sets[2];

/* ---- sleep: an lcore hears its bell only if it is woken ---- */

static void wake(struct dispatcher *d) {
  if (!rn_timer_is_set(&d->turn))
    after(0, &d->turn);
}

static void on_bell(void *first, uint32_t idx) {
  world.outcome.director_wakes++;
  wake((struct dispatcher *)first + idx);
}

static void on_turn(struct rn_timer *t) {
  struct dispatcher *d = OWNER(t, dispatcher, turn);
  if (rn_dispatch_is_due(d->dispatch))
    rn_dispatch_feed(d->dispatch);
  if (!rn_slots_sleep(&d->dispatch->slots))
    wake(d);
}

/* ---- jobs ---- */

static int on_pick(void *ctx, struct rn_dispatch_job *job, struct rn_dispatch_choice *choice) {
  struct dispatcher *d = ctx;
  struct call *c = OWNER(job, call, job);
  wake(d);
  const struct rn_bal_filter filter = { rn_dispatch_may, rn_dispatch_take, choice };
  const struct rn_bal_ask ask = { .now_ns = now(),
                                  .affinity = (c->client + 1) * UINT64_C(0x9e3779b97f4a7c15),
                                  .filter =
                                      choice != NULL && !choice->allows_all ? &filter : NULL };
  return rn_bal_pick(d->bal, &ask, &c->ticket);
}

static void on_start(void *ctx, struct rn_dispatch_job *job,
                     const struct rn_dispatch_choice *choice) {
  const struct dispatcher *d = ctx;
  struct call *c = OWNER(job, call, job);
  const uint32_t has = ++sent[d->director][c->ticket.slot];
  MUST(c->stream == NULL && (job->most == 0 || has <= job->most));
  c->count = choice->count;
  c->stream = stream_open(c, c->ticket.slot, d->connection);
  c->stream->call = c;
  c->stream->origin = 1 + CLIENTS_MAX + d->director;
  c->stream->entry.ticket = choice->ticket;
}

static void on_refuse(void *ctx, struct rn_dispatch_job *job, enum rn_verdict why) {
  (void)ctx;
  call_end(OWNER(job, call, job), why != RN_UNSERVED ? ANSWER_REFUSED : ANSWER_UNSERVED);
}

static void place(struct call *c, bool is_new) {
  struct dispatcher *d = c->at;
  struct rn_dispatch_choice choice = { .count = RN_SLOTS_NONE };
  int err = RN_ERR_AGAIN;
  wake(d);
  if (is_new && c->job.most == 0 && rn_dispatch_is_idle(d->dispatch))
    err = on_pick(d, &c->job, NULL);
  else if (c->unserved < 2)
    err = rn_dispatch_choose(d->dispatch, &c->job, &choice);
  if (err == RN_OK)
    on_start(d, &c->job, &choice);
  else if (err != RN_ERR_AGAIN)
    call_end(c, ANSWER_UNSERVED);
  else if (rn_dispatch_wait(d->dispatch, &c->job) != RN_WAITS)
    call_end(c, ANSWER_REFUSED);
}

void director_call(struct call *c) {
  const struct plan *p = &world.plan;
  const bool is_silent = p->is_silent || c->deadline_ns == 0;
  c->at = &dispatchers[c->client % count];
  c->job = (struct rn_dispatch_job){
    .w = { .since_ns = now(),
           .deadline_ns = is_silent ? 0 : now() + c->deadline_ns,
           .client = c->client,
           .is_silent = is_silent },
    .method = (c->method + 1) * UINT64_C(0xff51afd7ed558ccd),
    .most = p->most,
    .is_pinned = rn_bal_uses_affinity(c->at->bal),
  };
  place(c, true);
}

static void end_try(struct call *c, enum answer answer) {
  sent[c->at->director][c->ticket.slot]--;
  rn_bal_done(c->at->bal, &c->ticket, answer == ANSWER_OK ? RN_BAL_GOOD : RN_BAL_CANCELLED, now());
  if (c->count != RN_SLOTS_NONE)
    rn_dispatch_give(c->at->dispatch, c->count);
  stream_leave(c->stream, silence_ns);
  c->stream = NULL;
}

void director_end(struct call *c, enum answer answer) {
  if (c->stream != NULL)
    end_try(c, answer);
  rn_dispatch_end(c->at->dispatch, &c->job, answer != ANSWER_GIVEN_UP);
}

void director_answer(struct stream *s) {
  const enum answer answer = s->answer;
  struct rn_dispatch *dispatch = s->from->dispatch;
  struct call *c = s->call;
  wake(s->from);
  if (c == NULL && answer == ANSWER_OK) {
    s->answer = ANSWER_LOST;
    if (s->ends_behind)
      after(0, &s->returns);
    rn_dispatch_granted(dispatch, s->post, s->room, s->by_ticket);
  } else if (c == NULL) {
    rn_dispatch_lost(dispatch, s->post, false);
  } else if (answer == ANSWER_OK || (answer == ANSWER_LOST && !c->is_idempotent)) {
    call_end(c, answer);
  } else {
    c->unserved += answer == ANSWER_UNSERVED;
    if (answer != ANSWER_LOST)
      rn_dispatch_refused(dispatch, &c->job, c->ticket.key, answer == ANSWER_FULL);
    end_try(c, answer);
    place(c, false);
  }
}

/* ---- claims ---- */

static int on_claim(void *ctx, struct rn_post *post, struct rn_dispatch_job *job,
                    const struct rn_addr *worker, uint64_t age_ns) {
  const struct dispatcher *d = ctx;
  if (!worker_knows_claims(worker->port))
    return RN_ERR_PROTO;
  struct stream *s = stream_open(OWNER(job, call, job), worker->port, d->connection);
  s->post = post;
  s->origin = 1 + CLIENTS_MAX + d->director;
  s->entry.is_claim = true;
  s->entry.ticket = post->ticket;
  (void)age_ns;
  post->claim = s;
  return RN_OK;
}

static void on_release(void *ctx, struct rn_post *post, bool was_used) {
  (void)ctx;
  stream_leave(post->claim, was_used ? UINT64_MAX : silence_ns);
}

/* ---- life ---- */

/* It starts again at once, with new connections. */
void director_crash(uint32_t idx) {
  silence_ns = IDLE_TIMEOUT_NS;
  for (struct rn_list *n = world.calls.next; n != &world.calls;) {
    struct call *c = OWNER(n, call, node);
    n = n->next;
    if (c->at != NULL && c->at->director == idx)
      call_end(c, ANSWER_LOST);
  }
  silence_ns = 0;
  for (struct dispatcher *d = dispatchers; d < dispatchers + count; d++)
    d->connection += d->director == idx ? count : 0;
}

static size_t set_bytes(void) {
  return rn_worker_set_bytes(world.plan.workers, (size_t)ID_BYTES * world.plan.workers);
}

/* A worker's slot and port are its index. */
void directors_adopt(void) {
  struct rn_bal_spec specs[WORKERS_MAX];
  char ids[WORKERS_MAX][ID_BYTES];
  const struct rn_worker_set *set;
  uint32_t members = 0;
  for (uint32_t i = 0; i < world.plan.workers; i++) {
    const uint8_t len = (uint8_t)snprintf(ids[i], ID_BYTES, "w%u", i);
    specs[members] = (struct rn_bal_spec){ .worker = { .key = rn_bal_key(ids[i], len),
                                                       .addr = { .family = 4, .port = (uint16_t)i },
                                                       .weight = 1,
                                                       .slot = (uint16_t)i },
                                           .id = ids[i],
                                           .id_len = len };
    members += worker_is_member(i);
  }
  version++;
  MUST(rn_worker_set_form(sets[version % 2], set_bytes(), version, 0, specs, members, &set) ==
       RN_OK);
  for (struct dispatcher *d = dispatchers; d < dispatchers + count; d++) {
    MUST(rn_bal_adopt(d->bal, set) == RN_OK);
    rn_dispatch_changed(d->dispatch);
  }
}

static void begin_director(uint32_t idx) {
  static const struct rn_dispatch_ops ops = { .pick = on_pick,
                                              .start = on_start,
                                              .refuse = on_refuse,
                                              .claim = on_claim,
                                              .release = on_release };
  static const uint64_t grace_ns = 60 * SECOND;
  const uint32_t lcores = world.plan.director_lcores, workers = world.plan.workers;
  const struct rn_bal_config cfg = rn_bal_defaults(world.plan.strategy);
  void *loads = world_memory(rn_load_shared_bytes(lcores, workers));
  void *places = world_memory(rn_slots_shared_bytes(lcores, workers));
  void *boards = world_memory(rn_boards_bytes(workers));
  for (uint32_t i = 0; i < lcores; i++, count++) {
    struct dispatcher *d = &dispatchers[count];
    struct rn_load *load;
    const struct rn_dispatch_params p = {
      .limits = { .waiting = world.plan.queue,
                  .clients = CLIENTS_MAX,
                  .queues = 3 * (workers + 1),
                  .posts = 6 * workers },
      .slots = { .shared = places,
                 .lcores = lcores,
                 .lcore_idx = i,
                 .wake = on_bell,
                 .ctx = d - i },
      .boards = { boards, workers },
      .seed = rn_rng_next(&world.rng),
      .grace_ns = &grace_ns,
      .wheel = &world.wheel,
      .ops = &ops,
      .ctx = d,
    };
    *d = (struct dispatcher){ .director = idx, .connection = count };
    rn_timer_init(&d->turn, on_turn);
    d->dispatch = rn_dispatch_init(world_memory(rn_dispatch_footprint(&p.limits)), &p);
    MUST(rn_load_init(world_memory(rn_load_footprint(workers)), loads, lcores, workers, i, &load) ==
         RN_OK);
    MUST(rn_bal_init(world_memory(rn_bal_footprint(workers)), workers, &cfg, load,
                     rn_rng_next(&world.rng), &d->bal) == RN_OK);
  }
}

void directors_begin(void) {
  count = 0;
  version = 0;
  sets[0] = world_memory(set_bytes());
  sets[1] = world_memory(set_bytes());
  for (uint32_t i = 0; i < world.plan.directors; i++)
    begin_director(i);
  directors_adopt();
}

void directors_check(bool is_over) {
  for (const struct dispatcher *d = dispatchers; d < dispatchers + count; d++) {
    MUST(rn_dispatch_check(d->dispatch) == RN_OK);
    if (!is_over)
      continue;
    MUST(rn_dispatch_is_idle(d->dispatch) && rn_bal_in_flight(d->bal) == 0);
    MUST(!rn_slots_listens(&d->dispatch->slots));
    for (uint32_t i = 0; i < world.plan.workers; i++)
      MUST(rn_slots_used(&d->dispatch->slots, i) == 0);
  }
}
