/* lib/wait/dispatch.c: lines and their jobs. */
#include "wait/dispatch_priv.h"

#include "util/err.h"
#include "util/layout.h"
#include "util/require.h"
#include "util/share.h"
#include "util/slab.h"

#define REFUSALS_MOST   2u /* after these, claims find a place sooner than further tries */
#define STARTED_AT_ONCE 1024u
#define COUNTED_MANY    64u
#define SORTED_AT_ONCE  256u
#define BELL_NS         UINT64_C(500000)     /* for places that another lcore gives back */
#define UNSEEN_NS       UINT64_C(1000000000) /* a post outlasts its worker by this much */

/* ---- memory ---- */

struct layout {
  size_t waiting, lines, posts, total;
};

static struct layout layout_of(const struct rn_dispatch_limits *lim) {
  struct layout l;
  size_t at = sizeof(struct rn_dispatch);
  l.waiting = rn_place(&at, rn_share_footprint(lim->clients));
  l.lines = rn_place(&at, rn_slab_footprint(sizeof(struct rn_line), lim->lines));
  l.posts = rn_place(&at, rn_slab_footprint(sizeof(struct rn_post), lim->posts + lim->lines));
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
  d->queues.is_held = is_held;
  d->queues.refuse = on_refuse;
  rn_places_init(&d->places, &p->places);
  rn_share_init(base + l.waiting, &share, &d->queues.share);
  rn_slab_init(base + l.lines, sizeof(struct rn_line), lim->lines, &d->lines);
  rn_slab_init(base + l.posts, sizeof(struct rn_post), lim->posts + lim->lines, &d->posts);
  rn_list_init(&d->standing);
  rn_list_init(&d->counted);
  rn_list_init(&d->empty);
  rn_timer_init(&d->pass, on_pass);
  return d;
}

/* ---- lines ---- */

static struct rn_line *line_at(const struct rn_list *n) {
  return RN_LIST_ENTRY(n, struct rn_line, node);
}

static struct rn_line **line_link(struct rn_dispatch *d, uint64_t id) {
  struct rn_line **link = &d->line_chains[id % (sizeof(d->line_chains) / sizeof(struct rn_line *))];
  while (*link != NULL && (*link)->id != id)
    link = &(*link)->chain;
  return link;
}

static bool stands(struct rn_dispatch *d, uint64_t id) {
  const struct rn_line *l = *line_link(d, id);
  return l != NULL && rn_queue_is_ready(&l->queue);
}

static bool has_many_counted(const struct rn_dispatch *d) {
  const struct rn_list *n = d->counted.next;
  for (uint32_t i = 0; i < COUNTED_MANY && n != &d->counted; i++)
    n = n->next;
  return n != &d->counted;
}

/* Jobs wait for `most` before any worker has seen them, so their names may be made up. If many such
 * lines stand, further methods share one line of their route. */
static uint64_t line_id_of(struct rn_dispatch *d, const struct rn_dispatch_job *job, uint64_t pin) {
  const uint64_t own = job->method + pin + (job->most != 0);
  const bool shares = job->most != 0 && !job->was_full && !stands(d, own) && has_many_counted(d);
  return shares ? job->counts + pin : own;
}

static void on_timer(struct rn_timer *t) { line_run(RN_LIST_ENTRY(t, struct rn_line, timer)); }

/* Finds or makes the line; NULL: all lines stand. */
static struct rn_line *line_of(struct rn_dispatch *d, const struct rn_dispatch_job *job) {
  const uint64_t id = line_id_of(d, job, job->pin);
  struct rn_line *l = *line_link(d, id);
  if (l != NULL)
    return l;
  l = rn_slab_take(d->lines);
  if (l == NULL && rn_list_empty(&d->empty))
    return NULL;
  if (l == NULL) {
    l = line_at(d->empty.next);
    rn_list_remove(&l->node);
    *line_link(d, l->id) = l->chain;
  }
  *l = (struct rn_line){
    .d = d, .id = id, .is_counted = job->most != 0, .is_of_route = id == job->counts + job->pin
  };
  rn_list_init(&l->posts);
  rn_timer_init(&l->timer, on_timer);
  rn_queue_init(&l->queue, &d->queues);
  rn_list_push_back(&d->empty, &l->node);
  *line_link(d, id) = l;
  return l;
}

static void line_move(struct rn_line *l, struct rn_list *to) {
  rn_list_remove(&l->node);
  rn_list_push_back(to, &l->node);
}

static void set_sooner(struct rn_dispatch *d, struct rn_timer *t, uint64_t after_ns) {
  const uint64_t at_ns = dispatch_now(d) + after_ns;
  if (!rn_timer_is_set(t) || at_ns < t->tick * RN_WHEEL_TICK_NS)
    rn_wheel_set(d->p.wheel, t, at_ns);
}

static void want_pass(struct rn_dispatch *d) {
  d->places.is_due = true;
  set_sooner(d, &d->pass, 0);
}

void line_wake(struct rn_line *l, uint64_t after_ns) { set_sooner(l->d, &l->timer, after_ns); }

/* The line is about to get a job. */
static void line_stand(struct rn_line *l) {
  if (rn_queue_is_ready(&l->queue))
    return;
  l->stands_ns = l->alive_ns = dispatch_now(l->d);
  line_move(l, l->is_counted ? &l->d->counted : &l->d->standing);
  line_wake(l, 0);
}

/* The line has no more jobs. */
static void line_rest(struct rn_line *l) {
  posts_drop(l, UINT64_MAX);
  rn_wheel_cancel(l->d->p.wheel, &l->timer);
  line_move(l, &l->d->empty);
}

void rn_dispatch_changed(struct rn_dispatch *d) {
  for (struct rn_list *n = d->standing.next; n != &d->standing; n = n->next)
    line_wake(line_at(n), 0);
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
  return is_stalled(RN_LIST_ENTRY(w->queue, struct rn_line, queue)->d, job_of(w));
}

bool line_stands_at(struct rn_dispatch *d, const struct rn_dispatch_job *job, uint64_t key) {
  return stands(d, line_id_of(d, job, key));
}

int rn_dispatch_choose(struct rn_dispatch *d, struct rn_dispatch_job *job,
                       struct rn_dispatch_choice *c) {
  *c = (struct rn_dispatch_choice){ .count = RN_PLACES_NONE, .d = d, .job = job };
  if (is_stalled(d, job) ||
      (!job->is_pinned && (job->refusals >= REFUSALS_MOST || line_stands_at(d, job, job->pin))))
    return RN_ERR_AGAIN;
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
  struct rn_line *l = line_of(d, job);
  /* Newer jobs must not have taken the room of one that comes back. */
  if (l == NULL || (!job->has_waited && !rn_queue_make_room(&l->queue, &job->w))) {
    d->stats.full++;
    return RN_QUEUE_FULL;
  }
  line_stand(l);
  /* An empty line has forgotten which workers rest, so a lone job would go round among them. */
  const bool pauses =
      l->queue.count == 0 && job->has_waited && job->refused_by != 0 && !job->was_full;
  rn_queue_join(&l->queue, &job->w, job->has_waited ? job->w.turn_ns : job->w.since_ns);
  /* The first jobs of a batch pass no line, so a caller that has begun one alone has had a turn. */
  if (l->queue.served_ns < l->stands_ns && l->queue.turns.callers == 1 && l->queue.count > 1)
    l->queue.served = (struct rn_caller){ job->w.client, job->w.caller_key };
  d->stats.waiting++;
  d->stats.waited += !job->has_waited;
  job->has_waited = true;
  job->line_id = l->id;
  l->has_places |= job->was_full;
  if (job->refused_by != 0 && !l->is_of_route)
    posts_refused(l, job);
  if (pauses)
    rn_wheel_set(d->p.wheel, &l->timer, now_ns + RN_QUEUE_LOOK_NS / 4);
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

/* A job has left l without a worker. */
static void line_shrinks(struct rn_line *l) {
  if (l->is_counted)
    want_pass(l->d);
  if (l->queue.count == 0 && l != l->d->busy)
    line_rest(l);
}

void rn_dispatch_leave(struct rn_dispatch *d, struct rn_dispatch_job *job) {
  struct rn_line *l = RN_LIST_ENTRY(job->w.queue, struct rn_line, queue);
  waits_no_more(d, job);
  line_shrinks(l);
}

void rn_dispatch_end(struct rn_dispatch *d, struct rn_dispatch_job *job, bool was_answered) {
  struct rn_line *l = job->has_waited ? *line_link(d, job->line_id) : NULL;
  const uint64_t now_ns = dispatch_now(d);
  const bool waited = rn_job_waits(job);
  if (l == NULL)
    return;
  job->has_waited = false;
  if (waited)
    waits_no_more(d, job);
  if (was_answered)
    rn_overload_answered(&l->overload, now_ns - job->started_ns);
  else if (rn_overload_given_up(&l->overload, &job->w, job->started_ns, now_ns))
    d->stats.expired += waited;
  if (waited)
    line_shrinks(l);
}

void rn_dispatch_give(struct rn_dispatch *d, uint32_t count) {
  rn_places_give(&d->places, count);
  if (d->places.is_due)
    want_pass(d);
}

bool rn_dispatch_others_wait(struct rn_dispatch *d, const struct rn_dispatch_job *job,
                             uint32_t count) {
  const struct rn_line *own = *line_link(d, line_id_of(d, job, job->pin));
  if (own != NULL && rn_queue_has_other(&own->queue, &job->w))
    return true;
  if (count == RN_PLACES_NONE || !rn_dispatch_is_wanted(d, count))
    return false;
  for (const struct rn_list *n = d->counted.next; n != &d->counted; n = n->next) {
    const struct rn_queue *q = &line_at(n)->queue;
    if (rn_queue_has_other(q, &job->w) && job_of(rn_queue_oldest(q))->counts == job->counts)
      return true;
  }
  return rn_places_is_wanted_elsewhere(&d->places, count);
}

/* ---- running ---- */

static void on_refuse(struct rn_queue_entry *w, enum rn_verdict why) {
  struct rn_line *l = RN_LIST_ENTRY(w->queue, struct rn_line, queue);
  struct rn_dispatch *d = l->d;
  struct rn_dispatch_job *job = job_of(w);
  waits_no_more(d, job);
  line_shrinks(l);
  job->has_waited = false;
  d->stats.shed += why == RN_SHED;
  d->stats.expired += why == RN_EXPIRED;
  d->stats.full += why == RN_QUEUE_FULL;
  d->p.ops->refuse(d->p.ctx, job, why);
}

/* Moves a job of l to the line in which it belongs now. It keeps its turn. False: it stays. */
static bool change_line(struct rn_line *l, struct rn_dispatch_job *job) {
  struct rn_line *own = line_of(l->d, job);
  if (own == NULL || own == l)
    return false;
  rn_queue_leave(&job->w);
  line_stand(own);
  rn_queue_join(&own->queue, &job->w, job->w.turn_ns);
  job->line_id = own->id;
  return true;
}

/* Workers come, go and are ejected, so any pinned job may belong in another line by now. */
static void sort_out(struct rn_line *l) {
  struct rn_dispatch *d = l->d;
  if (dispatch_now(d) < l->sorted_ns + RN_QUEUE_LOOK_NS)
    return;
  l->sorted_ns = dispatch_now(d);
  for (uint32_t left = l->queue.count < SORTED_AT_ONCE ? l->queue.count : SORTED_AT_ONCE; left > 0;
       left--) {
    struct rn_dispatch_job *job = job_of(rn_queue_visit(&l->queue));
    struct rn_dispatch_choice c = { .d = d, .job = job, .line = l, .only_pins = true };
    const uint64_t pin = job->pin;
    if (!job->is_pinned)
      return;
    (void)d->p.ops->pick(d->p.ctx, job, &c);
    if (c.offers > 1) /* idle workers take such jobs from this line */
      job->pin = pin;
    else if (job->pin != pin)
      (void)change_line(l, job);
  }
}

/* Whether no worker seems to serve the job's method now, and its grace is over. */
static bool is_unserved(const struct rn_line *l, const struct rn_dispatch_job *job) {
  const uint64_t now_ns = dispatch_now(l->d);
  const uint64_t gone_ns =
      job->gone_ns != 0 && job->gone_ns < l->alive_ns ? job->gone_ns : l->alive_ns;
  return l->alive_ns != now_ns && now_ns - gone_ns > *l->d->p.grace_ns;
}

/* Starts, moves or refuses the line's next job. False: all have to wait. */
static bool step(struct rn_line *l) {
  struct rn_dispatch *d = l->d;
  struct rn_queue_entry *w = rn_queue_choose(&l->queue, &l->overload);
  if (w == NULL) {
    l->alive_ns = dispatch_now(d);
    posts_drop(l, UINT64_MAX);
    return false;
  }
  struct rn_dispatch_job *job = job_of(w);
  struct rn_dispatch_choice c = { .count = RN_PLACES_NONE, .d = d, .job = job, .line = l };
  const uint64_t now_ns = dispatch_now(d), pin = job->pin;
  if (l->is_of_route && line_stands_at(d, job, pin) && change_line(l, job))
    return true; /* its method has got a line meanwhile */
  const int err = d->p.ops->pick(d->p.ctx, job, &c);
  if (err == RN_OK) {
    rn_queue_serve(w);
    waits_no_more(d, job);
    l->alive_ns = now_ns;
    d->p.ops->start(d->p.ctx, job, &c);
    return true;
  }
  if (err == RN_ERR_AGAIN && job->pin != pin && change_line(l, job))
    return true; /* its key has got another worker */
  if (err == RN_ERR_AGAIN) {
    posts_settle(l);
    c = (struct rn_dispatch_choice){ .d = d, .job = job, .line = l, .claims = true };
    (void)d->p.ops->pick(d->p.ctx, job, &c);
  }
  if (job->gone_ns > l->alive_ns && job->gone_ns < now_ns) /* its worker has drained until then */
    l->alive_ns = job->gone_ns;
  if ((err == RN_ERR_AGAIN || err == RN_ERR_NOENT) && !is_unserved(l, job))
    return false;
  on_refuse(w, RN_UNSERVED);
  return true;
}

/* Returns how many jobs have left the line. */
static uint32_t run_alone(struct rn_line *l) {
  struct rn_dispatch *d = l->d;
  const uint64_t now_ns = dispatch_now(d);
  uint32_t n = 0;
  d->busy = l;
  rn_wheel_set(d->p.wheel, &l->timer, now_ns + RN_QUEUE_LOOK_NS);
  sort_out(l);
  while (n < STARTED_AT_ONCE && l->queue.count > 0 && step(l))
    n++;
  d->busy = NULL;
  posts_settle(l);
  if (l->queue.count == 0)
    line_rest(l);
  else if (n == STARTED_AT_ONCE)
    line_wake(l, 0);
  else if (now_ns > UNSEEN_NS)
    posts_drop(l, now_ns - UNSEEN_NS);
  return n;
}

static void await_bell(struct rn_dispatch *d) {
  if (d->places.is_due || (d->places.wanted != RN_PLACES_NONE && d->places.p.lcores > 1))
    set_sooner(d, &d->pass, d->places.is_due ? 0 : BELL_NS);
}

/* Lines that share counts take turns: one that has moved goes behind the others. */
static void run_counted(struct rn_dispatch *d) {
  struct rn_list left, moved;
  rn_list_init(&left);
  rn_list_init(&moved);
  rn_list_append(&left, &d->counted);
  rn_places_begin(&d->places);
  while (!rn_list_empty(&left)) {
    struct rn_line *l = line_at(left.next);
    line_move(l, &d->counted);
    if (run_alone(l) > 0 && l->queue.count > 0)
      line_move(l, &moved);
  }
  rn_list_append(&d->counted, &moved);
  rn_places_end(&d->places);
  await_bell(d);
}

static void on_pass(struct rn_timer *t) {
  struct rn_dispatch *d = RN_LIST_ENTRY(t, struct rn_dispatch, pass);
  if (rn_places_is_due(&d->places))
    run_counted(d);
  else
    await_bell(d);
}

void line_run(struct rn_line *l) {
  if (l->is_counted)
    run_counted(l->d);
  else
    (void)run_alone(l);
}

/* ---- invariants ---- */

static int check_lines(const struct rn_list *lines, uint64_t *jobs, uint32_t *posts) {
  for (const struct rn_list *n = lines->next; n != lines; n = n->next) {
    const struct rn_line *l = line_at(n);
    uint32_t claims = 0;
    RN_REQUIRE(l->queue.count > 0 && rn_queue_check(&l->queue) == RN_OK);
    RN_REQUIRE(rn_timer_is_set(&l->timer));
    for (const struct rn_list *p = l->posts.next; p != &l->posts; p = p->next, ++*posts)
      claims += RN_LIST_ENTRY(p, struct rn_post, node)->state == POST_CLAIMED;
    RN_REQUIRE(claims == l->claims);
    *jobs += l->queue.count;
  }
  return RN_OK;
}

int rn_dispatch_check(const struct rn_dispatch *d) {
  uint64_t jobs = 0;
  uint32_t posts = 0;
  RN_REQUIRE(check_lines(&d->standing, &jobs, &posts) == RN_OK);
  RN_REQUIRE(check_lines(&d->counted, &jobs, &posts) == RN_OK);
  RN_REQUIRE(jobs == d->stats.waiting && jobs == d->queues.share->used);
  RN_REQUIRE(posts == rn_slab_in_use(d->posts));
  return RN_OK;
}
