/* lib/wait/dispatch.c: queues and their jobs. */
#include "wait/dispatch_priv.h"

#include "util/err.h"
#include "util/layout.h"
#include "util/require.h"
#include "util/share.h"
#include "util/slab.h"

#define REFUSALS_MOST   2u /* after these, claims find a slot sooner than further tries */
#define STARTED_AT_ONCE 1024u
#define COUNTED_MANY    64u
#define SORTED_AT_ONCE  256u
#define LINGER_NS       UINT64_C(2000000000)  /* claims on a board outlast the jobs by this much */
#define STALE_NS        UINT64_C(60000000000) /* an empty queue is kept for this long */
#define UNSEEN_NS       UINT64_C(1000000000)  /* a post outlasts its worker by this much */

/* ---- memory ---- */

struct layout {
  size_t waiting, queues, posts, total;
};

static struct layout layout_of(const struct rn_dispatch_limits *lim) {
  struct layout l;
  size_t at = sizeof(struct rn_dispatch);
  l.waiting = rn_place(&at, rn_share_footprint(lim->clients));
  l.queues = rn_place(&at, rn_slab_footprint(sizeof(struct rn_dispatch_queue), lim->queues));
  l.posts = rn_place(&at, rn_slab_footprint(sizeof(struct rn_post), lim->posts + lim->queues));
  l.total = rn_round64(at);
  return l;
}

size_t rn_dispatch_footprint(const struct rn_dispatch_limits *lim) { return layout_of(lim).total; }

static void on_pass(struct rn_timer *t);
static bool is_held(struct rn_queue_entry *w);
static void on_refuse(struct rn_queue_entry *w, enum rn_verdict why);

struct rn_dispatch *rn_dispatch_init(void *mem, const struct rn_dispatch_params *p) {
  const struct rn_dispatch_limits *lim = &p->limits;
  const struct layout l = layout_of(lim);
  const struct rn_share_config share = { .total = lim->waiting,
                                         .holders = lim->clients,
                                         .whole = true };
  struct rn_dispatch *d = mem;
  uint8_t *base = mem;
  d->p = *p;
  d->queues.wheel = p->wheel;
  d->queues.accounts = &d->accounts;
  d->queues.is_held = is_held;
  d->queues.refuse = on_refuse;
  d->queues.index.salt = p->seed;
  rn_rng_init(&d->rng, p->seed);
  rn_slots_init(&d->slots, &p->slots);
  rn_share_init(base + l.waiting, &share, &d->queues.share);
  rn_slab_init(base + l.queues, sizeof(struct rn_dispatch_queue), lim->queues, &d->queue_slab);
  rn_slab_init(base + l.posts, sizeof(struct rn_post), lim->posts + lim->queues, &d->posts);
  rn_list_init(&d->standing);
  rn_list_init(&d->counted);
  rn_list_init(&d->lingering);
  rn_list_init(&d->empty);
  rn_list_init(&d->offers);
  rn_timer_init(&d->pass, on_pass);
  rn_timer_init(&d->offer_ends, posts_on_offer_ends);
  return d;
}

/* ---- queues ---- */

static struct rn_dispatch_queue *queue_at(const struct rn_list *n) {
  return RN_LIST_ENTRY(n, struct rn_dispatch_queue, node);
}

static struct rn_dispatch_queue **queue_link(struct rn_dispatch *d, uint64_t id) {
  struct rn_dispatch_queue **link =
      &d->queue_chains[id % (sizeof(d->queue_chains) / sizeof(struct rn_dispatch_queue *))];
  while (*link != NULL && (*link)->id != id)
    link = &(*link)->chain;
  return link;
}

static struct rn_overload *overload_of(struct rn_dispatch_queue *q) {
  return q->board != NULL ? &q->board->overload : &q->overload;
}

static bool stands(struct rn_dispatch *d, uint64_t id) {
  const struct rn_dispatch_queue *q = *queue_link(d, id);
  return q != NULL && rn_queue_is_ready(&q->jobs);
}

static bool has_many_counted(const struct rn_dispatch *d) {
  const struct rn_list *n = d->counted.next;
  for (uint32_t i = 0; i < COUNTED_MANY && n != &d->counted; i++)
    n = n->next;
  return n != &d->counted;
}

/* Jobs wait for `most` before any worker has seen them, so their names may be made up. If many such
 * queues stand, further methods share one queue of their route. */
static uint64_t queue_id_of(struct rn_dispatch *d, const struct rn_dispatch_job *job,
                            uint64_t pin) {
  const uint64_t own = job->method + pin + (job->most != 0);
  const bool shares = job->most != 0 && !job->was_full && !stands(d, own) && has_many_counted(d);
  return shares ? job->counts + pin : own;
}

static void queue_move(struct rn_dispatch_queue *q, struct rn_list *to) {
  struct rn_dispatch *d = q->d;
  d->lingering_count -= q->lingers;
  q->lingers = to == &d->lingering;
  d->lingering_count += q->lingers;
  rn_list_remove(&q->node);
  rn_list_push_back(to, &q->node);
}

/* The queue has no jobs, and gives up its claims and its board. */
static void queue_retire(struct rn_dispatch_queue *q) {
  posts_drop(q, UINT64_MAX);
  if (q->board != NULL) {
    board_tell(q);
    board_leave(q);
  }
  rn_wheel_cancel(q->d->p.wheel, &q->timer);
  q->empty_ns = dispatch_now(q->d);
  queue_move(q, &q->d->empty);
}

static void on_timer(struct rn_timer *t) {
  struct rn_dispatch_queue *q = RN_LIST_ENTRY(t, struct rn_dispatch_queue, timer);
  if (!q->lingers)
    queue_run(q);
  else if (rn_board_others_wait(q->board, &q->d->slots))
    rn_wheel_set(q->d->p.wheel, t, dispatch_now(q->d) + LINGER_NS);
  else
    queue_retire(q);
}

/* Finds or makes the queue; NULL: all queues stand. Stale queues are reused first, because names
 * change with deployments and each unused queue is memory that was never touched. */
static struct rn_dispatch_queue *queue_of(struct rn_dispatch *d,
                                          const struct rn_dispatch_job *job) {
  const uint64_t id = queue_id_of(d, job, job->pin);
  struct rn_dispatch_queue *q = *queue_link(d, id);
  if (q != NULL)
    return q;
  const bool has_stale =
      !rn_list_empty(&d->empty) && dispatch_now(d) - queue_at(d->empty.next)->empty_ns > STALE_NS;
  q = has_stale ? NULL : rn_slab_take(d->queue_slab);
  if (q == NULL && rn_list_empty(&d->empty) && d->lingering_count > 0)
    queue_retire(queue_at(d->lingering.next));
  if (q == NULL && rn_list_empty(&d->empty))
    return NULL;
  if (q == NULL) {
    q = queue_at(d->empty.next);
    rn_list_remove(&q->node);
    *queue_link(d, q->id) = q->chain;
  }
  *q = (struct rn_dispatch_queue){ .d = d,
                                   .id = id,
                                   .empty_ns = dispatch_now(d),
                                   .counts = job->counts,
                                   .is_counted = job->most != 0,
                                   .is_pinned = job->is_pinned,
                                   .is_of_route = id == job->counts + job->pin };
  rn_list_init(&q->posts);
  rn_timer_init(&q->timer, on_timer);
  rn_queue_init(&q->jobs, &d->queues);
  q->jobs.name = (uint32_t)id;
  if (q->is_counted) /* all methods of its route compete for the counts */
    rn_queue_use_clock(&q->jobs, &rn_slots_at(&d->slots, job->counts)->clock);
  rn_list_push_back(&d->empty, &q->node);
  *queue_link(d, id) = q;
  return q;
}

static void set_sooner(struct rn_dispatch *d, struct rn_timer *t, uint64_t after_ns) {
  const uint64_t at_ns = dispatch_now(d) + after_ns;
  if (!rn_timer_is_set(t) || at_ns < t->tick * RN_WHEEL_TICK_NS)
    rn_wheel_set(d->p.wheel, t, at_ns);
}

static void want_pass(struct rn_dispatch *d) {
  d->slots.is_due = true;
  set_sooner(d, &d->pass, 0);
}

void dispatch_heed_bell(struct rn_dispatch *d) {
  if (d->slots.is_due)
    set_sooner(d, &d->pass, 0);
}

void queue_wake(struct rn_dispatch_queue *q, uint64_t after_ns) {
  if (!q->lingers)
    set_sooner(q->d, &q->timer, after_ns);
}

/* The queue is about to get a job. */
static void queue_stand(struct rn_dispatch_queue *q) {
  if (rn_queue_is_ready(&q->jobs))
    return;
  q->alive_ns = dispatch_now(q->d);
  queue_move(q, q->is_counted ? &q->d->counted : &q->d->standing);
  board_join(q);
  if (q->board == NULL || atomic_load(&q->board->waiting) == 0) {
    rn_overload_forget(overload_of(q), q->alive_ns);
    if (!q->is_counted || q->alive_ns > q->jobs.clock->looked_ns + 2 * RN_QUEUE_LOOK_NS)
      q->jobs.clock->began_ns = q->alive_ns;
  }
  queue_wake(q, 0);
}

/* The queue has no more jobs. */
static void queue_rest(struct rn_dispatch_queue *q) {
  if (q->board == NULL) {
    queue_retire(q);
    return;
  }
  board_show(q, NULL);
  posts_linger(q);
  board_tell(q);
  queue_move(q, &q->d->lingering);
  rn_wheel_set(q->d->p.wheel, &q->timer, dispatch_now(q->d) + LINGER_NS);
}

void rn_dispatch_changed(struct rn_dispatch *d) {
  for (struct rn_list *n = d->standing.next; n != &d->standing; n = n->next)
    queue_wake(queue_at(n), 0);
  if (!rn_list_empty(&d->counted))
    want_pass(d);
}

/* ---- jobs ---- */

static struct rn_dispatch_job *job_of(const struct rn_queue_entry *w) {
  return RN_LIST_ENTRY(w, struct rn_dispatch_job, w);
}

static bool is_stalled(const struct rn_dispatch *d, const struct rn_dispatch_job *job) {
  return d->p.ops->is_stalled != NULL && d->p.ops->is_stalled(d->p.ctx, job);
}

static bool is_held(struct rn_queue_entry *w) {
  return is_stalled(RN_LIST_ENTRY(w->queue, struct rn_dispatch_queue, jobs)->d, job_of(w));
}

bool queue_stands_at(struct rn_dispatch *d, const struct rn_dispatch_job *job, uint64_t key) {
  return stands(d, queue_id_of(d, job, key));
}

/* An lcore reads a board that it does not use only after a worker was full. */
static const struct rn_board *board_of(struct rn_dispatch *d, const struct rn_dispatch_job *job) {
  const uint64_t id = queue_id_of(d, job, job->pin);
  const struct rn_dispatch_queue *q = *queue_link(d, id);
  if (q != NULL && q->board != NULL)
    return q->board;
  return job->was_full ? rn_board_find(d->p.boards, id) : NULL;
}

int rn_dispatch_choose(struct rn_dispatch *d, struct rn_dispatch_job *job,
                       struct rn_dispatch_choice *c) {
  *c = (struct rn_dispatch_choice){ .count = RN_SLOTS_NONE, .d = d, .job = job };
  if (is_stalled(d, job) ||
      (!job->is_pinned && (job->refusals >= REFUSALS_MOST || queue_stands_at(d, job, job->pin))))
    return RN_ERR_AGAIN;
  c->board = job->is_pinned ? NULL : board_of(d, job);
  if (c->board != NULL && atomic_load(&c->board->waiting) != 0)
    return RN_ERR_AGAIN;
  c->allows_all = c->board == NULL && !job->is_pinned && (job->most | job->refused_by) == 0;
  const int err = d->p.ops->pick(d->p.ctx, job, c);
  return err == RN_ERR_NOENT && (job->refusals > 0 || job->has_waited || job->gone_ns != 0)
             ? RN_ERR_AGAIN
             : err;
}

void rn_dispatch_refused(struct rn_dispatch *d, struct rn_dispatch_job *job, uint64_t key,
                         bool was_full) {
  d->stats.turned_back += was_full;
  job->refused_by = key;
  job->was_full = was_full;
  if (job->has_waited)
    job->refusals = REFUSALS_MOST;
  else if (was_full && job->refusals < REFUSALS_MOST)
    job->refusals++;
}

enum rn_verdict rn_dispatch_wait(struct rn_dispatch *d, struct rn_dispatch_job *job) {
  const uint64_t now_ns = dispatch_now(d);
  struct rn_dispatch_queue *q = queue_of(d, job);
  /* Newer jobs must not have taken the room of one that comes back. */
  if (q == NULL || (!job->has_waited && !rn_queue_make_room(&q->jobs, &job->w))) {
    d->stats.full++;
    return RN_QUEUE_FULL;
  }
  queue_stand(q);
  /* An empty queue has forgotten which workers rest, so a lone job would go round among them. */
  if (q->jobs.count == 0 && job->has_waited && job->refused_by != 0 && !job->was_full)
    q->paused_ns = now_ns + RN_QUEUE_LOOK_NS / 4;
  rn_queue_join(&q->jobs, &job->w, job->has_waited);
  /* The first jobs of a batch pass no queue, but newcomers go before its next one. */
  if (q->jobs.clock->served_ns < q->jobs.clock->began_ns && q->jobs.turns.callers == 1 &&
      q->jobs.count == 2)
    rn_queue_settle(&q->jobs, &job->w, RN_QUEUE_LOOK_NS / 100, 0);
  d->stats.waiting++;
  d->stats.waited += !job->has_waited;
  job->has_waited = true;
  job->queue_id = q->id;
  q->has_slots |= job->was_full;
  if (q->board != NULL)
    board_show_newcomer(q);
  if (job->refused_by != 0 && !q->is_of_route)
    posts_refused(q, job);
  job->refused_by = 0;
  job->refusals = 0;
  return RN_WAITS;
}

static void waits_no_more(struct rn_dispatch *d, struct rn_dispatch_job *job) {
  if (rn_job_waits(job))
    rn_queue_leave(&job->w);
  d->stats.waiting--;
  job->started_ns = dispatch_now(d);
}

/* A job has left q without a worker. */
static void queue_shrinks(struct rn_dispatch_queue *q) {
  if (q->is_counted)
    want_pass(q->d);
  if (q->jobs.count == 0 && q != q->d->busy)
    queue_rest(q);
}

void rn_dispatch_end(struct rn_dispatch *d, struct rn_dispatch_job *job, bool was_awaited) {
  struct rn_dispatch_queue *q = job->has_waited ? *queue_link(d, job->queue_id) : NULL;
  const uint64_t now_ns = dispatch_now(d);
  const bool waited = rn_job_waits(job);
  if (q == NULL)
    return;
  job->has_waited = false;
  if (waited)
    waits_no_more(d, job);
  /* The response to a late call is an error of its worker, shortly before the deadline. */
  if (was_awaited && job->w.deadline_ns - 1 > now_ns + (now_ns - job->w.since_ns) / 64)
    rn_overload_answered(overload_of(q));
  else if (rn_overload_given_up(overload_of(q), &job->w, job->started_ns, now_ns))
    d->stats.expired += waited;
  if (waited) {
    queue_shrinks(q);
    return;
  }
  rn_overload_held(overload_of(q), now_ns - job->started_ns);
  rn_queue_settle(&q->jobs, &job->w, now_ns - job->started_ns, 1);
  if (q->board != NULL && q->jobs.turns.count > 0)
    board_show_newcomer(q);
}

void rn_dispatch_give(struct rn_dispatch *d, uint32_t count) {
  rn_slots_give(&d->slots, count);
  dispatch_heed_bell(d);
}

bool rn_dispatch_others_wait(struct rn_dispatch *d, const struct rn_dispatch_job *job,
                             uint32_t count) {
  const struct rn_dispatch_queue *own = *queue_link(d, queue_id_of(d, job, job->pin));
  if (own != NULL && rn_queue_has_other(&own->jobs, &job->w))
    return true;
  if (count == RN_SLOTS_NONE || !rn_dispatch_is_wanted(d, count))
    return false;
  for (const struct rn_list *n = d->counted.next; n != &d->counted; n = n->next) {
    const struct rn_queue *jobs = &queue_at(n)->jobs;
    if (rn_queue_has_other(jobs, &job->w) && job_of(rn_queue_oldest(jobs))->counts == job->counts)
      return true;
  }
  return rn_slots_is_wanted_elsewhere(&d->slots, count);
}

/* ---- running ---- */

static void on_refuse(struct rn_queue_entry *w, enum rn_verdict why) {
  struct rn_dispatch_queue *q = RN_LIST_ENTRY(w->queue, struct rn_dispatch_queue, jobs);
  struct rn_dispatch *d = q->d;
  struct rn_dispatch_job *job = job_of(w);
  if (why == RN_SHED && q->is_counted && q->alive_ns + 2 * RN_QUEUE_LOOK_NS < dispatch_now(d))
    why = RN_EXPIRED; /* other methods have got the counts, but this one has no worker */
  if (why == RN_SHED)
    rn_overload_lost(overload_of(q), w, dispatch_now(d));
  waits_no_more(d, job);
  queue_shrinks(q);
  job->has_waited = false;
  d->stats.shed += why == RN_SHED;
  d->stats.expired += why == RN_EXPIRED;
  d->stats.full += why == RN_QUEUE_FULL;
  d->p.ops->refuse(d->p.ctx, job, why);
}

/* Moves a job of q to the queue in which it belongs now. It keeps its turn. False: it stays. */
static bool change_queue(struct rn_dispatch_queue *q, struct rn_dispatch_job *job) {
  struct rn_dispatch_queue *own = queue_of(q->d, job);
  if (own == NULL || own == q)
    return false;
  rn_queue_leave(&job->w);
  queue_stand(own);
  rn_queue_join(&own->jobs, &job->w, true);
  job->queue_id = own->id;
  return true;
}

/* Workers come, go and are ejected, so any pinned job may belong in another queue by now. */
static void sort_out(struct rn_dispatch_queue *q) {
  struct rn_dispatch *d = q->d;
  if (dispatch_now(d) < q->sorted_ns + RN_QUEUE_LOOK_NS)
    return;
  q->sorted_ns = dispatch_now(d);
  for (uint32_t left = q->jobs.count < SORTED_AT_ONCE ? q->jobs.count : SORTED_AT_ONCE; left > 0;
       left--) {
    struct rn_dispatch_job *job = job_of(rn_queue_visit(&q->jobs));
    struct rn_dispatch_choice c = { .d = d, .job = job, .queue = q, .only_pins = true };
    const uint64_t pin = job->pin;
    if (!job->is_pinned)
      return;
    (void)d->p.ops->pick(d->p.ctx, job, &c);
    if (c.offers > 1) /* idle workers take such jobs from this queue */
      job->pin = pin;
    else if (job->pin != pin)
      (void)change_queue(q, job);
  }
}

/* Whether no worker seems to serve the job's method now, and its grace is over. */
static bool is_unserved(const struct rn_dispatch_queue *q, const struct rn_dispatch_job *job) {
  const uint64_t now_ns = dispatch_now(q->d);
  const uint64_t gone_ns =
      job->gone_ns != 0 && job->gone_ns < q->alive_ns ? job->gone_ns : q->alive_ns;
  return q->alive_ns != now_ns && now_ns - gone_ns > *q->d->p.grace_ns;
}

/* Starts, moves or refuses the queue's next job. False: all have to wait. */
static bool step(struct rn_dispatch_queue *q) {
  struct rn_dispatch *d = q->d;
  struct rn_queue_entry *w = rn_queue_choose(&q->jobs, overload_of(q));
  if (q->board != NULL)
    board_show(q, w);
  if (w == NULL) {
    q->alive_ns = dispatch_now(d);
    posts_drop(q, UINT64_MAX);
    return false;
  }
  struct rn_dispatch_job *job = job_of(w);
  struct rn_dispatch_choice c = { .count = RN_SLOTS_NONE, .d = d, .job = job, .queue = q };
  c.has_room = q->board != NULL && rn_board_has_room(q->board, &d->slots, w->turn);
  const uint64_t now_ns = dispatch_now(d), pin = job->pin;
  if (q->is_of_route && queue_stands_at(d, job, pin) && change_queue(q, job))
    return true; /* its method has got a queue meanwhile */
  const int err = d->p.ops->pick(d->p.ctx, job, &c);
  if (err == RN_OK) {
    rn_clock_served(q->jobs.clock, q->jobs.name, now_ns);
    rn_queue_serve(w);
    waits_no_more(d, job);
    q->alive_ns = now_ns;
    d->p.ops->start(d->p.ctx, job, &c);
    return true;
  }
  if (err == RN_ERR_AGAIN && job->pin != pin && change_queue(q, job))
    return true; /* its key has got another worker */
  if (err == RN_ERR_AGAIN) {
    posts_settle(q);
    if (q->board != NULL)
      atomic_store(&q->board->has_vacancy, false);
    c = (struct rn_dispatch_choice){ .d = d, .job = job, .queue = q, .claims = true };
    (void)d->p.ops->pick(d->p.ctx, job, &c);
  }
  if (job->gone_ns > q->alive_ns && job->gone_ns < now_ns) /* its worker has drained until then */
    q->alive_ns = job->gone_ns;
  if ((err == RN_ERR_AGAIN || err == RN_ERR_NOENT) && !is_unserved(q, job))
    return false;
  on_refuse(w, RN_UNSERVED);
  return true;
}

static void run_alone(struct rn_dispatch_queue *q) {
  struct rn_dispatch *d = q->d;
  const uint64_t now_ns = dispatch_now(d);
  uint32_t n = 0;
  d->busy = q;
  rn_wheel_set(d->p.wheel, &q->timer,
               now_ns < q->paused_ns ? q->paused_ns : now_ns + RN_QUEUE_LOOK_NS);
  sort_out(q);
  if (!q->is_counted) /* another lcore's time may be ahead */
    q->alive_ns = rn_most(q->alive_ns, rn_least(q->jobs.clock->served_ns, now_ns));
  q->jobs.clock->looked_ns = now_ns;
  while (n < STARTED_AT_ONCE && q->jobs.count > 0 && now_ns >= q->paused_ns && step(q))
    n++;
  d->busy = NULL;
  posts_settle(q);
  if (q->jobs.count == 0)
    queue_rest(q);
  else if (n == STARTED_AT_ONCE)
    queue_wake(q, 0);
  else if (now_ns > UNSEEN_NS)
    posts_drop(q, now_ns - UNSEEN_NS);
  if (q->board != NULL)
    board_tell(q);
}

/* Queues that share counts go in the order of their turns. */
static void run_counted(struct rn_dispatch *d) {
  struct rn_list left;
  rn_list_init(&left);
  while (!rn_list_empty(&d->counted)) {
    struct rn_dispatch_queue *q = queue_at(d->counted.next);
    const struct rn_queue_entry *w = rn_queue_choose(&q->jobs, overload_of(q));
    struct rn_list *after = left.prev;
    q->turn = w != NULL ? w->turn : UINT64_MAX;
    while (after != &left && queue_at(after)->turn > q->turn)
      after = after->prev;
    queue_move(q, after->next);
  }
  rn_slots_begin(&d->slots);
  while (!rn_list_empty(&left)) {
    struct rn_dispatch_queue *q = queue_at(left.next);
    queue_move(q, &d->counted);
    run_alone(q);
  }
  rn_slots_end(&d->slots);
}

void rn_dispatch_feed(struct rn_dispatch *d) {
  struct rn_list left;
  run_counted(d);
  rn_list_init(&left);
  rn_list_append(&left, &d->standing);
  while (!rn_list_empty(&left)) {
    struct rn_dispatch_queue *q = queue_at(left.next);
    queue_move(q, &d->standing);
    if (q->board != NULL && rn_board_rang(q->board, &d->slots))
      run_alone(q);
  }
  dispatch_heed_bell(d);
}

static void on_pass(struct rn_timer *t) {
  struct rn_dispatch *d = RN_LIST_ENTRY(t, struct rn_dispatch, pass);
  if (rn_dispatch_is_due(d))
    rn_dispatch_feed(d);
}

void queue_run(struct rn_dispatch_queue *q) {
  if (q->lingers) {
    posts_settle(q);
    posts_linger(q);
    board_tell(q);
  } else if (q->is_counted) {
    rn_dispatch_feed(q->d);
  } else {
    run_alone(q);
  }
}

/* ---- invariants ---- */

static int check_queues(const struct rn_list *queues, uint64_t *jobs, uint32_t *posts) {
  for (const struct rn_list *n = queues->next; n != queues; n = n->next) {
    const struct rn_dispatch_queue *q = queue_at(n);
    RN_REQUIRE((q->jobs.count == 0) == q->lingers && rn_queue_check(&q->jobs) == RN_OK);
    RN_REQUIRE(rn_timer_is_set(&q->timer));
    for (const struct rn_list *p = q->posts.next; p != &q->posts; p = p->next, ++*posts) {
      const struct rn_post *post = RN_LIST_ENTRY(p, struct rn_post, node);
      RN_REQUIRE(post->state != POST_CLAIMED || !post->has_cell ||
                 rn_board_cell(q->board, post->worker_idx).ticket == post->ticket);
    }
    *jobs += q->jobs.count;
  }
  return RN_OK;
}

int rn_dispatch_check(const struct rn_dispatch *d) {
  uint64_t jobs = 0;
  uint32_t posts = 0;
  RN_REQUIRE(check_queues(&d->standing, &jobs, &posts) == RN_OK);
  RN_REQUIRE(check_queues(&d->counted, &jobs, &posts) == RN_OK);
  RN_REQUIRE(check_queues(&d->lingering, &jobs, &posts) == RN_OK);
  RN_REQUIRE(jobs == d->stats.waiting && jobs == d->queues.share->used);
  RN_REQUIRE(posts == rn_slab_in_use(d->posts));
  return RN_OK;
}
