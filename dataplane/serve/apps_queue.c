/* dataplane/serve/apps_queue.c: calls that wait for an attachment, and whose turn is next.
 *
 * A method has several queues. Each connection's calls are in one of them, and the queues take
 * turns. So a client with many calls does not hold up the others.
 *
 * A streaming call has its place in an attachment for as long as its client likes. So the last
 * sixteenth of the places is for connections with few streams: a connection that has as many
 * streams as there are free places gets no more. Its further streams are held back. */
#include "dataplane/serve/apps_priv.h"
#include "util/err.h"

#define FED_PER_TURN     128u
#define BYTES_PER_TURN   (128u << 10)
#define HUNGRY_PER_TURN  16u
#define CHECKED_PER_TURN 8u /* calls that are held back */
/* The reserve is 1/16 of the places. With fewer than 16 places there is none, and one client may
 * fill them all. That is wanted: handlers that block have one place for each thread, and a director
 * is a single client. */
#define RESERVE_SHIFT 4

static_assert(APPS_QUEUES <= 32, "app_method.queued has a bit for each");

void apps_queue_init(struct app_method *m) {
  for (uint32_t i = 0; i < APPS_QUEUES; i++)
    rn_list_init(&m->queues[i]);
  rn_list_init(&m->held_back);
  rn_list_init(&m->hungry);
}

static struct rn_list *queue_of(const struct app_call *c) {
  return &c->method->queues[c->holder % APPS_QUEUES];
}
static uint32_t queue_bit(const struct app_call *c) { return 1u << c->holder % APPS_QUEUES; }

static struct app_call *next_queued(const struct app_method *m) {
  const uint32_t ahead = m->queued & ~0u << m->next_queue;
  const uint32_t i = (uint32_t)__builtin_ctz(ahead != 0 ? ahead : m->queued);
  return RN_LIST_ENTRY(m->queues[i].next, struct app_call, node);
}

struct app_call *apps_queue_first(const struct app_method *m) {
  if (m->queued != 0)
    return next_queued(m);
  return rn_list_empty(&m->held_back) ? NULL
                                      : RN_LIST_ENTRY(m->held_back.next, struct app_call, node);
}

/* ---- joining and leaving ---- */

static void count_full(struct apps *a, const struct app_method *m) {
  for (uint64_t left = m->servers & a->open; left != 0; left &= left - 1) {
    struct attached *app = &a->apps[__builtin_ctzll(left)];
    app->full += app->in_flight == app->most;
  }
}

/* Puts c at the front or at the end of its queue. */
static void enqueue(struct apps *a, struct app_call *c, bool front) {
  struct app_method *m = c->method;
  if (rn_list_empty(&m->hungry))
    rn_list_push_back(&a->hungry, &m->hungry);
  if (front)
    rn_list_push_front(queue_of(c), &c->node);
  else
    rn_list_push_back(queue_of(c), &c->node);
  m->queued |= queue_bit(c);
}

/* Removes c from the list of those that are held back, if it is there. */
static void unhold(struct app_call *c) {
  struct app_method *m = c->method;
  if (!c->is_held_back)
    return;
  c->is_held_back = false;
  rn_list_remove(&c->node);
  m->held--;
  if (m->held_unchecked > m->held)
    m->held_unchecked = m->held;
}

int apps_queue_join(struct apps *a, struct app_call *c) {
  if (apps_call_keep(c) != RN_OK || !rn_share_take(a->waiting, c->holder, 1))
    return RN_ERR_LIMIT;
  count_full(a, c->method);
  enqueue(a, c, false);
  return RN_OK;
}

void apps_queue_leave(struct apps *a, struct app_call *c) {
  struct app_method *m = c->method;
  unhold(c);
  rn_list_remove(&c->node);
  rn_share_give(a->waiting, c->holder, 1);
  if (rn_list_empty(queue_of(c)))
    m->queued &= ~queue_bit(c);
  if (apps_queue_first(m) == NULL)
    rn_list_remove(&m->hungry);
}

/* ---- places ---- */

/* How many streams the call's connection has in the attachments that serve its method. */
static uint32_t streams_of(const struct apps *a, const struct app_call *c) {
  uint32_t n = 0;
  for (uint64_t left = c->method->servers & a->open; left != 0; left &= left - 1)
    n += *apps_streams(a, &a->apps[__builtin_ctzll(left)], c->holder);
  return n;
}

static bool has_its_share(const struct apps *a, const struct app_call *c,
                          const struct app_places *p) {
  return c->is_stream && p->free <= p->all >> RESERVE_SHIFT && streams_of(a, c) >= p->free;
}

int apps_queue_skip(struct apps *a, struct app_call *c) {
  if (c->method->queued != 0)
    return RN_ERR_AGAIN;
  const struct app_places p = apps_method_places(a, c->method);
  if (p.best == NULL || has_its_share(a, c, &p) || apps_give(a, p.best, c) != RN_OK)
    return RN_ERR_AGAIN;
  return RN_OK;
}

static void hold_back(struct apps *a, struct app_call *c) {
  struct app_method *m = c->method;
  rn_list_remove(&c->node);
  if (rn_list_empty(queue_of(c)))
    m->queued &= ~queue_bit(c);
  rn_list_push_back(&m->held_back, &c->node);
  c->is_held_back = true;
  m->held++;
  a->stats.held_back += !c->was_held_back;
  c->was_held_back = true;
}

/* Once places have become free, checks all streams that are held back, some in each turn. Returns
 * how many it checked. */
static uint32_t check_held_back(struct apps *a, struct app_method *m) {
  uint32_t n = 0;
  if (m->held_frees != a->frees)
    m->held_unchecked = m->held;
  m->held_frees = a->frees;
  if (m->held_unchecked == 0)
    return 0;
  const struct app_places p = apps_method_places(a, m);
  for (; n < CHECKED_PER_TURN && m->held_unchecked > 0; n++) {
    struct app_call *c = RN_LIST_ENTRY(m->held_back.next, struct app_call, node);
    if (has_its_share(a, c, &p)) {
      rn_list_remove(&c->node);
      rn_list_push_back(&m->held_back, &c->node);
      m->held_unchecked--;
    } else {
      unhold(c);
      enqueue(a, c, false);
    }
  }
  return n;
}

/* Handles the next call that waits for m, and adds what was sent to *bytes. False: no attachment
 * has room. */
static bool feed_one(struct apps *a, struct app_method *m, size_t *bytes) {
  const struct app_places p = apps_method_places(a, m);
  struct app_call *c = next_queued(m);
  if (p.best == NULL)
    return false;
  if (has_its_share(a, c, &p)) {
    hold_back(a, c);
    return true;
  }
  apps_queue_leave(a, c);
  if (apps_give(a, p.best, c) != RN_OK) {
    a->is_tight = true;
    rn_share_add(a->waiting, c->holder, 1); /* it has just given this unit back */
    enqueue(a, c, true);
    return false;
  }
  m->next_queue = (c->holder + 1) % APPS_QUEUES;
  *bytes += c->sent;
  if (c->is_refused)
    apps_due(c);
  return true;
}

/* Gives places to the calls that wait for m. Returns how many calls it handled. */
static uint32_t feed_method(struct apps *a, struct app_method *m, uint32_t most, size_t *bytes) {
  uint32_t n = check_held_back(a, m);
  while (m->queued != 0 && n < most && *bytes < BYTES_PER_TURN && feed_one(a, m, bytes))
    n++;
  return n;
}

uint32_t apps_feed(struct apps *a) {
  const struct rn_list *last = a->hungry.prev, *at = NULL;
  struct rn_list fed; /* methods that got places: the others come before them in the next turn */
  uint32_t all = 0;
  size_t bytes = 0;
  rn_list_init(&fed);
  a->is_tight = false;
  for (uint32_t k = 0; k < HUNGRY_PER_TURN && at != last && !rn_list_empty(&a->hungry); k++) {
    at = a->hungry.next;
    struct app_method *m = RN_LIST_ENTRY(a->hungry.next, struct app_method, hungry);
    const uint32_t n = all < FED_PER_TURN ? feed_method(a, m, FED_PER_TURN - all, &bytes) : 0;
    all += n;
    if (rn_list_empty(&m->hungry))
      continue;
    rn_list_remove(&m->hungry);
    rn_list_push_back(n > 0 ? &fed : &a->hungry, &m->hungry);
  }
  if (at != last && !rn_list_empty(&a->hungry))
    a->is_tight = true; /* not all methods had their turn */
  rn_list_append(&a->hungry, &fed);
  return all;
}
