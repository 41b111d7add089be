/* lib/wait/dispatch_posts.c: which workers may get a job, and the claims at the others. */
#include "wait/dispatch_priv.h"

#include "util/err.h"
#include "util/slab.h"

#define REST_NS UINT64_C(250000000) /* after a worker could not serve the method */
#define DIAL_NS UINT64_C(5000000)   /* between two looks at a connection that is being made */
/* A claim that has lasted this long shows that a worker serves the method again. */
#define LASTED_NS UINT64_C(1000000000)
/* A short wait should not cost a claim at each of a thousand workers. So a line begins with a few,
 * and doubles their number at short intervals. */
#define CLAIMS_FIRST     16u
#define CLAIMS_DOUBLE_NS UINT64_C(4000000)

/* ---- posts ---- */

static struct rn_post **post_link(const struct rn_line *l, uint64_t key) {
  struct rn_dispatch *d = l->d;
  const size_t chains = sizeof(d->post_chains) / sizeof(struct rn_post *);
  struct rn_post **link = &d->post_chains[(l->id * 3 + key) % chains];
  while (*link != NULL && ((*link)->line != l || (*link)->key != key))
    link = &(*link)->chain;
  return link;
}

static enum post_state first_state(const struct rn_line *l) {
  return l->is_counted && !l->has_places ? POST_PLAIN : POST_IDLE;
}

/* Finds or makes the post; NULL: there is no room. Each line is sure of its first one. */
static struct rn_post *post_of(struct rn_line *l, uint64_t key) {
  struct rn_dispatch *d = l->d;
  struct rn_post **link = post_link(l, key), *post = *link;
  if (post != NULL || (rn_slab_in_use(d->posts) >= d->p.limits.posts && !rn_list_empty(&l->posts)))
    return post;
  post = rn_slab_take(d->posts);
  if (post == NULL)
    return NULL;
  *post = (struct rn_post){
    .line = l, .key = key, .seen_ns = dispatch_now(d), .state = (uint8_t)first_state(l)
  };
  rn_list_push_back(&l->posts, &post->node);
  *link = post;
  return post;
}

struct rn_dispatch *rn_post_dispatch(const struct rn_post *post) { return post->line->d; }

static bool has_claim(enum post_state state) {
  return state == POST_CLAIMED || state == POST_GRANTED;
}

static void post_set_state(struct rn_post *post, enum post_state state) {
  const struct rn_dispatch *d = post->line->d;
  if (has_claim(post->state) && !has_claim(state))
    d->p.ops->release(d->p.ctx, post, post->was_used);
  post->line->claims -= has_claim(post->state);
  post->line->claims += has_claim(state);
  post->state = (uint8_t)state;
  post->at_ns = dispatch_now(d) + (state == POST_RESTING ? REST_NS : 0);
  post->has_failed = state == POST_RESTING || (post->has_failed && state != POST_GRANTED);
  post->was_used = post->was_passed = false;
}

void posts_drop(struct rn_line *l, uint64_t before_ns) {
  for (struct rn_list *n = l->posts.next; n != &l->posts;) {
    struct rn_post *post = RN_LIST_ENTRY(n, struct rn_post, node);
    n = n->next;
    if (post->seen_ns >= before_ns)
      continue;
    post_set_state(post, POST_IDLE);
    *post_link(l, post->key) = post->chain;
    rn_list_remove(&post->node);
    rn_slab_give(l->d->posts, post);
  }
}

void posts_refused(struct rn_line *l, const struct rn_dispatch_job *job) {
  struct rn_post *post = post_of(l, job->refused_by);
  if (post == NULL || has_claim(post->state))
    return;
  post->has_places = job->was_full;
  if (post->state != POST_RESTING)
    post_set_state(post, job->was_full ? POST_IDLE : POST_RESTING);
  line_wake(l, 0);
}

/* ---- claims ---- */

static void claim(struct rn_post *post, struct rn_dispatch_job *job, const struct rn_addr *addr) {
  struct rn_line *l = post->line;
  struct rn_dispatch *d = l->d;
  const uint64_t now_ns = dispatch_now(d), doublings = (now_ns - l->stands_ns) / CLAIMS_DOUBLE_NS;
  if (doublings < 16 && l->claims >= CLAIMS_FIRST << doublings) {
    line_wake(l, CLAIMS_DOUBLE_NS);
    return;
  }
  const int err = d->p.ops->claim(d->p.ctx, post, job, addr,
                                  now_ns > job->w.turn_ns ? now_ns - job->w.turn_ns : 0);
  if (err == RN_OK) {
    d->stats.claims++;
    post_set_state(post, POST_CLAIMED);
  } else if (err == RN_ERR_AGAIN) {
    line_wake(l, DIAL_NS);
  } else {
    rn_dispatch_lost(d, post, err == RN_ERR_PROTO);
  }
}

void rn_dispatch_lost(struct rn_dispatch *d, struct rn_post *post, bool is_unknown) {
  (void)d;
  post_set_state(post, is_unknown ? POST_PLAIN : POST_RESTING);
  if (is_unknown)
    line_wake(post->line, 0);
}

void rn_dispatch_granted(struct rn_dispatch *d, struct rn_post *post, uint32_t room) {
  struct rn_line *l = post->line;
  RN_ASSERT(post->state == POST_CLAIMED && d->busy == NULL);
  post_set_state(post, POST_GRANTED);
  post->room = room;
  rn_list_remove(&post->node); /* posts_settle looks at the front */
  rn_list_push_front(&l->posts, &post->node);
  line_run(l);
}

void posts_settle(struct rn_line *l) {
  if (rn_list_empty(&l->posts))
    return;
  struct rn_post *post = RN_LIST_ENTRY(l->posts.next, struct rn_post, node);
  if (post->state == POST_GRANTED) /* if only the count was lacking, the line waits for that */
    post_set_state(post, post->lacked_count ? POST_PLAIN : POST_IDLE);
}

/* ---- the filter ---- */

static bool is_below_most(const struct rn_dispatch_choice *c, uint32_t slot) {
  const struct rn_dispatch_job *job = c->job;
  return job->most == 0 || rn_places_free(&c->d->places, job->counts + slot, job->most,
                                          c->line != NULL ? job->w.turn_ns : job->w.since_ns) > 0;
}

/* The job could not start. Sees to it that its line learns when this worker has a place. */
static void await_place(const struct rn_dispatch_choice *c, struct rn_post *post, uint32_t slot,
                        const struct rn_addr *addr) {
  const uint64_t now_ns = dispatch_now(c->d);
  struct rn_dispatch_job *job = c->job;
  post->seen_ns = now_ns;
  if (post->state == POST_RESTING && now_ns >= post->at_ns)
    post_set_state(post, first_state(c->line));
  const bool is_full = !is_below_most(c, slot);
  /* Otherwise another lcore could take the count each time, while the claim is on its way. */
  if ((is_full || post->lacked_count) && post->state != POST_RESTING &&
      rn_places_want(&c->d->places, job->counts + slot, job->most, job->w.turn_ns))
    c->line->queue.moved_ns = now_ns;
  if (post->was_passed)
    c->line->queue.moved_ns = now_ns;
  if (!is_full && post->state == POST_IDLE)
    claim(post, job, addr);
  else if (!is_full && post->state == POST_PLAIN)
    line_wake(c->line, 0);
  if (is_full || !post->has_failed ||
      (post->state == POST_CLAIMED && now_ns - post->at_ns >= LASTED_NS))
    c->line->alive_ns = now_ns;
}

/* A job without hope gives a grant back, and uses the next: another dispatcher may need the
 * place. */
static void yield_once(struct rn_post *post, const struct rn_dispatch_job *job, uint64_t now_ns) {
  if (job->w.turn_ns <= now_ns || now_ns < post->yielded_ns)
    return;
  post->yielded_ns = job->w.turn_ns;
  post->room = 0;
  post->line->queue.moved_ns = now_ns;
}

static bool has_other_worker(const struct rn_line *l, const struct rn_post *except) {
  for (const struct rn_list *n = l->posts.next; n != &l->posts; n = n->next) {
    RN_ASSERT(n != NULL);
    const struct rn_post *post = RN_LIST_ENTRY(n, struct rn_post, node);
    if (post != except && !post->has_failed)
      return true;
  }
  return false;
}

bool rn_dispatch_may(void *choice, uint64_t key, uint32_t slot, const struct rn_addr *addr) {
  struct rn_dispatch_choice *c = choice;
  struct rn_dispatch_job *job = c->job;
  const bool is_own = job->is_pinned && c->offers++ == 0;
  if (is_own) { /* only that worker's own line knows whether it rests */
    c->only_pins |= c->line != NULL && job->pin != key;
    job->pin = key;
  }
  /* A pinned job that waits may take a place of another worker, if no job waits for that one. */
  if (c->only_pins ||
      (job->is_pinned && !is_own && (c->line == NULL || line_stands_at(c->d, job, key))))
    return false;
  if (c->line == NULL)
    return key != job->refused_by && !(is_own && line_stands_at(c->d, job, key)) &&
           is_below_most(c, slot);
  struct rn_post *post = post_of(c->line, key);
  if (key == job->shuns && !job->is_pinned && has_other_worker(c->line, post))
    return false;
  if (post != NULL && post->state == POST_GRANTED && !post->was_used) {
    post->lacked_count = !is_below_most(c, slot);
    yield_once(post, job, dispatch_now(c->d));
  }
  if (post != NULL && c->claims)
    await_place(c, post, slot, addr);
  return post != NULL && !c->claims &&
         (post->state == POST_PLAIN || (post->state == POST_GRANTED && post->room > 0)) &&
         is_below_most(c, slot);
}

bool rn_dispatch_take(void *choice, uint64_t key, uint32_t slot) {
  struct rn_dispatch_choice *c = choice;
  struct rn_post *post = c->line != NULL ? *post_link(c->line, key) : NULL;
  if (c->job->most != 0) {
    if (!rn_places_take(&c->d->places, c->job->counts + slot, c->job->most))
      return false;
    c->count = c->job->counts + slot;
  }
  if (post != NULL && post->state == POST_GRANTED) {
    post->room--;
    post->was_used = true;
    c->post = post;
  }
  return true;
}
