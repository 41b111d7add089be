/* lib/wait/dispatch_posts.c: which workers may get a job, and the claims at the others. */
#include "wait/dispatch_priv.h"

#include "util/err.h"
#include "util/slab.h"

#define REST_NS UINT64_C(250000000) /* after a worker could not serve the method */
#define DIAL_NS UINT64_C(5000000)   /* between two looks at a connection that is being made */
/* A claim that has lasted this long shows that a worker serves the method again. */
#define LASTED_NS UINT64_C(1000000000)
/* If no lcore takes a grant from the board for this long, the claim's own lcore may use it. */
#define OFFER_NS UINT64_C(10000000)

/* ---- posts ---- */

static struct rn_post **post_link(const struct rn_dispatch_queue *q, uint64_t key) {
  struct rn_dispatch *d = q->d;
  const size_t chains = sizeof(d->post_chains) / sizeof(struct rn_post *);
  struct rn_post **link = &d->post_chains[(q->id * 3 + key) % chains];
  while (*link != NULL && ((*link)->queue != q || (*link)->key != key))
    link = &(*link)->chain;
  return link;
}

static enum post_state first_state(const struct rn_dispatch_queue *q) {
  return q->is_counted && !q->has_slots ? POST_PLAIN : POST_IDLE;
}

/* Finds or makes the post; NULL: there is no room. Each queue is sure of its first one. */
static struct rn_post *post_of(struct rn_dispatch_queue *q, uint64_t key) {
  struct rn_dispatch *d = q->d;
  struct rn_post **link = post_link(q, key), *post = *link;
  if (post != NULL || (rn_slab_in_use(d->posts) >= d->p.limits.posts && !rn_list_empty(&q->posts)))
    return post;
  post = rn_slab_take(d->posts);
  if (post == NULL)
    return NULL;
  *post = (struct rn_post){
    .queue = q, .key = key, .seen_ns = dispatch_now(d), .state = (uint8_t)first_state(q)
  };
  rn_list_init(&post->offer);
  rn_list_push_back(&q->posts, &post->node);
  *link = post;
  return post;
}

struct rn_dispatch *rn_post_dispatch(const struct rn_post *post) { return post->queue->d; }

static bool has_claim(enum post_state state) {
  return state == POST_CLAIMED || state == POST_GRANTED || state == POST_OFFERED;
}

/* Takes the post's claim off the board. An offer keeps the room that is left. */
static void vacate(struct rn_post *post, enum rn_cell_state next) {
  if (!post->has_cell)
    return;
  const uint32_t left = rn_board_vacate(post->queue->board, post->worker_idx, post->ticket, next);
  post->queue->has_news = true;
  post->has_cell = false;
  if (post->state != POST_OFFERED)
    return;
  rn_list_remove(&post->offer);
  post->was_used = left < post->room;
  post->room = left;
}

static void post_set_state(struct rn_post *post, enum post_state state) {
  const struct rn_dispatch *d = post->queue->d;
  if (has_claim(post->state) && !has_claim(state)) {
    vacate(post, RN_CELL_EMPTY);
    d->p.ops->release(d->p.ctx, post, post->was_used);
  }
  post->state = (uint8_t)state;
  post->at_ns = dispatch_now(d) + (state == POST_RESTING ? REST_NS : 0);
  post->has_failed =
      state == POST_RESTING || (post->has_failed && state != POST_GRANTED && state != POST_OFFERED);
  post->was_used = post->was_passed = false;
}

static void post_free(struct rn_post *post) {
  struct rn_dispatch_queue *q = post->queue;
  post_set_state(post, POST_IDLE);
  *post_link(q, post->key) = post->chain;
  rn_list_remove(&post->node);
  rn_slab_give(q->d->posts, post);
}

static void free_posts(struct rn_dispatch_queue *q, uint64_t before_ns, bool keeps_cells) {
  for (struct rn_list *n = q->posts.next; n != &q->posts;) {
    struct rn_post *post = RN_LIST_ENTRY(n, struct rn_post, node);
    n = n->next;
    if (post->seen_ns < before_ns && !(keeps_cells && post->has_cell))
      post_free(post);
  }
}

void posts_drop(struct rn_dispatch_queue *q, uint64_t before_ns) {
  free_posts(q, before_ns, false);
}

void posts_linger(struct rn_dispatch_queue *q) { free_posts(q, UINT64_MAX, true); }

void posts_refused(struct rn_dispatch_queue *q, const struct rn_dispatch_job *job) {
  struct rn_post *post = post_of(q, job->refused_by);
  if (post == NULL || has_claim(post->state))
    return;
  post->has_slots = job->was_full;
  if (post->state != POST_RESTING)
    post_set_state(post, job->was_full ? POST_IDLE : POST_RESTING);
  queue_wake(q, 0);
}

/* ---- claims ---- */

/* Gives the post a ticket, and the worker's cell unless that is SOLO. False: it is taken. */
static bool reserve_cell(struct rn_post *post) {
  struct rn_dispatch_queue *q = post->queue;
  post->ticket = (uint32_t)rn_rng_below(&q->d->rng, UINT32_MAX) + 1;
  post->has_cell = rn_board_claim(q->board, post->worker_idx, post->ticket);
  return post->has_cell || rn_board_cell(q->board, post->worker_idx).state == RN_CELL_SOLO;
}

static void claim(struct rn_post *post, struct rn_dispatch_job *job, const struct rn_addr *addr) {
  struct rn_dispatch_queue *q = post->queue;
  struct rn_dispatch *d = q->d;
  const uint64_t now_ns = dispatch_now(d);
  if (q->board != NULL && !reserve_cell(post))
    return;
  const uint64_t age_ns =
      now_ns - rn_least(rn_most(job->w.since_ns, q->jobs.clock->served_ns), now_ns);
  const int err = d->p.ops->claim(d->p.ctx, post, job, addr, age_ns);
  if (err == RN_OK) {
    d->stats.claims++;
    post_set_state(post, POST_CLAIMED);
    return;
  }
  const bool had_news = q->has_news; /* another lcore would fail in the same way, and ring back */
  vacate(post, RN_CELL_EMPTY);
  q->has_news = had_news;
  if (err == RN_ERR_AGAIN)
    queue_wake(q, DIAL_NS);
  else
    rn_dispatch_lost(d, post, err == RN_ERR_PROTO);
}

void rn_dispatch_lost(struct rn_dispatch *d, struct rn_post *post, bool is_unknown) {
  struct rn_dispatch_queue *q = post->queue;
  if (post->state == POST_OFFERED) /* the worker ends a claim that was used */
    post_set_state(post, POST_IDLE);
  else
    post_set_state(post, is_unknown ? POST_PLAIN : POST_RESTING);
  if (is_unknown)
    queue_wake(q, 0);
  if (q->board != NULL && q != d->busy)
    board_tell(q);
}

void rn_dispatch_passed(struct rn_post *post) {
  post->was_passed = true;
  if (post->has_cell && post->state == POST_CLAIMED)
    rn_board_update(post->queue->board, post->worker_idx,
                    (struct rn_cell){ post->ticket, 0, RN_CELL_CLAIMED, true });
}

/* ---- grants ---- */

/* A late job gives a grant back, and uses the next: another dispatcher may have a fresh one. */
static void yield_once(struct rn_post *post, uint64_t turn) {
  if (turn < RN_TURN_LATE || ~turn <= post->yielded_ns)
    return;
  post->room = 0;
  post->yielded_ns = dispatch_now(post->queue->d);
  rn_clock_served(post->queue->jobs.clock, post->queue->jobs.name, post->yielded_ns);
}

/* The queue's own jobs get the grant's room. */
static void use_here(struct rn_post *post) {
  struct rn_dispatch_queue *q = post->queue;
  const bool was_used = post->was_used;
  post_set_state(post, POST_GRANTED);
  post->was_used = was_used;
  rn_list_remove(&post->node); /* posts_settle looks at the front */
  rn_list_push_front(&q->posts, &post->node);
  queue_run(q);
}

static void offer(struct rn_post *post) {
  struct rn_dispatch_queue *q = post->queue;
  struct rn_dispatch *d = q->d;
  post_set_state(post, POST_OFFERED);
  if (rn_list_empty(&d->offers))
    rn_wheel_set(d->p.wheel, &d->offer_ends, post->at_ns + OFFER_NS);
  rn_list_push_back(&d->offers, &post->offer);
  rn_board_update(q->board, post->worker_idx,
                  (struct rn_cell){ post->ticket, (uint16_t)post->room, RN_CELL_OFFERED, false });
  q->has_news = true;
  board_tell(q);
}

static void ring_all(const struct rn_dispatch_queue *q) {
  const uint64_t waiting = atomic_load(&q->board->waiting);
  atomic_fetch_or(&q->board->rung, waiting);
  rn_slots_ring(&q->d->slots, waiting);
}

void posts_on_offer_ends(struct rn_timer *t) {
  struct rn_dispatch *d = RN_LIST_ENTRY(t, struct rn_dispatch, offer_ends);
  while (!rn_list_empty(&d->offers)) {
    struct rn_post *post = RN_LIST_ENTRY(d->offers.next, struct rn_post, offer);
    if (dispatch_now(d) < post->at_ns + OFFER_NS) {
      rn_wheel_set(d->p.wheel, t, post->at_ns + OFFER_NS);
      return;
    }
    vacate(post, RN_CELL_EMPTY);
    if (!post->was_used) /* the earliest call cannot go to this worker, but a later one may */
      ring_all(post->queue);
    use_here(post);
  }
}

void rn_dispatch_granted(struct rn_dispatch *d, struct rn_post *post, uint32_t room,
                         bool by_ticket) {
  struct rn_board *b = post->queue->board;
  RN_ASSERT(post->state == POST_CLAIMED && d->busy == NULL);
  post->room = room < UINT16_MAX ? room : UINT16_MAX;
  if (b != NULL && by_ticket && !post->has_cell)
    rn_board_reunite(b, post->worker_idx);
  if (!by_ticket && post->has_cell) { /* all lcores that wait have to make claims now */
    vacate(post, RN_CELL_SOLO);
    ring_all(post->queue);
  }
  const bool is_shared = post->has_cell && rn_board_others_wait(b, &d->slots);
  if (is_shared)
    yield_once(post, rn_board_first_turn(b));
  if (is_shared && post->room > 0)
    offer(post);
  else
    use_here(post);
}

void posts_settle(struct rn_dispatch_queue *q) {
  if (rn_list_empty(&q->posts))
    return;
  struct rn_post *post = RN_LIST_ENTRY(q->posts.next, struct rn_post, node);
  if (post->state == POST_GRANTED) /* if only the count was lacking, the queue waits for that */
    post_set_state(post, post->lacked_count ? POST_PLAIN : POST_IDLE);
}

/* ---- the filter ---- */

static bool is_below_most(const struct rn_dispatch_choice *c, uint32_t worker_idx) {
  const struct rn_dispatch_job *job = c->job;
  return job->most == 0 || rn_slots_free(&c->d->slots, job->counts + worker_idx, job->most,
                                         c->queue != NULL ? job->w.turn : RN_TURN_NEW) > 0;
}

/* Whether the post, or another lcore, has had a claim at the worker for long. */
static bool has_lasted(struct rn_post *post, struct rn_cell cell, uint64_t now_ns) {
  const bool is_elsewhere = post->state == POST_IDLE && rn_cell_has_claim(cell);
  if (is_elsewhere && post->ticket != cell.ticket) {
    post->ticket = cell.ticket;
    post->at_ns = now_ns;
  }
  return (is_elsewhere || post->state == POST_CLAIMED) && now_ns - post->at_ns >= LASTED_NS;
}

/* The job could not start. Sees to it that its queue learns when this worker has a slot. */
static void await_slot(const struct rn_dispatch_choice *c, struct rn_post *post,
                       struct rn_cell cell, const struct rn_addr *addr) {
  const uint64_t now_ns = dispatch_now(c->d);
  const uint32_t worker_idx = post->worker_idx;
  struct rn_dispatch_job *job = c->job;
  post->seen_ns = now_ns;
  if (post->state == POST_RESTING && now_ns >= post->at_ns)
    post_set_state(post, first_state(c->queue));
  if (post->state == POST_OFFERED && cell.ticket != post->ticket) /* all its room is taken */
    post_set_state(post, POST_IDLE);
  const bool is_full = !is_below_most(c, worker_idx);
  /* Otherwise another lcore could take the count each time, while the claim is on its way. */
  if ((is_full || post->lacked_count) && post->state != POST_RESTING)
    rn_slots_want(&c->d->slots, job->counts + worker_idx, job->most, job->w.turn);
  if (post->was_passed || cell.was_passed)
    rn_clock_served(c->queue->jobs.clock, c->queue->jobs.name, now_ns);
  if (!is_full && post->state == POST_IDLE && !rn_cell_has_claim(cell))
    claim(post, job, addr);
  else if (!is_full && post->state == POST_PLAIN)
    queue_wake(c->queue, 0);
  if (is_full || !post->has_failed || has_lasted(post, cell, now_ns))
    c->queue->alive_ns = now_ns;
}

static bool has_other_worker(const struct rn_dispatch_queue *q, const struct rn_post *except) {
  for (const struct rn_list *n = q->posts.next; n != &q->posts; n = n->next) {
    RN_ASSERT(n != NULL);
    const struct rn_post *post = RN_LIST_ENTRY(n, struct rn_post, node);
    if (post != except && !post->has_failed)
      return true;
  }
  return false;
}

static bool needs_no_offer(const struct rn_post *post) {
  return post->state == POST_PLAIN || (post->state == POST_GRANTED && post->room > 0);
}

bool rn_dispatch_may(void *choice, uint64_t key, uint32_t worker_idx, const struct rn_addr *addr) {
  struct rn_dispatch_choice *c = choice;
  struct rn_dispatch_job *job = c->job;
  const bool is_own = job->is_pinned && c->offers++ == 0;
  if (is_own) { /* only that worker's own queue knows whether it rests */
    c->only_pins |= c->queue != NULL && job->pin != key;
    job->pin = key;
  }
  /* A pinned job that waits may take a slot of another worker, if no job waits for that one. */
  if (c->only_pins ||
      (job->is_pinned && !is_own && (c->queue == NULL || queue_stands_at(c->d, job, key))))
    return false;
  if (c->queue == NULL)
    return key != job->refused_by && !(is_own && queue_stands_at(c->d, job, key)) &&
           (c->board == NULL || !rn_cell_has_claim(rn_board_cell(c->board, worker_idx))) &&
           is_below_most(c, worker_idx);
  struct rn_post *post = post_of(c->queue, key);
  if (key == job->shuns && !job->is_pinned && has_other_worker(c->queue, post))
    return false;
  if (post == NULL)
    return false;
  if (!post->has_cell)
    post->worker_idx = (uint16_t)worker_idx;
  if (post->state == POST_GRANTED && !post->was_used) {
    post->lacked_count = !is_below_most(c, worker_idx);
    yield_once(post, job->w.turn);
  }
  const struct rn_board *b = c->queue->board;
  const struct rn_cell cell = b != NULL && (c->claims || c->has_room) ? rn_board_cell(b, worker_idx)
                                                                      : (struct rn_cell){ 0 };
  if (c->claims)
    await_slot(c, post, cell, addr);
  return !c->claims && (needs_no_offer(post) || cell.room > 0) && is_below_most(c, worker_idx);
}

bool rn_dispatch_take(void *choice, uint64_t key, uint32_t worker_idx) {
  struct rn_dispatch_choice *c = choice;
  struct rn_post *post = c->queue != NULL ? *post_link(c->queue, key) : NULL;
  if (c->job->most != 0) {
    if (!rn_slots_take(&c->d->slots, c->job->counts + worker_idx, c->job->most))
      return false;
    c->count = c->job->counts + worker_idx;
  }
  if (post != NULL && !needs_no_offer(post)) {
    c->ticket = rn_board_take(c->queue->board, worker_idx);
    if (c->ticket == 0 && c->count != RN_SLOTS_NONE)
      rn_dispatch_give(c->d, c->count);
    c->queue->has_news |= c->ticket != 0;
    post->has_failed &= c->ticket == 0;
    return c->ticket != 0;
  }
  if (post != NULL && post->state == POST_GRANTED) {
    post->room--;
    post->was_used = true;
    c->post = post;
  }
  return true;
}
