/* lib/wait/queue.c */
#include "wait/queue.h"

#include "util/err.h"
#include "util/require.h"

/* A call that comes back is sorted in among this many of its client's first calls. */
#define SORTED_MOST 64u

static struct rn_queue_entry *of_turn(const struct rn_list *n) {
  return RN_LIST_ENTRY(n, struct rn_queue_entry, turn);
}

static struct rn_queue_entry *of_same(const struct rn_list *n) {
  return RN_LIST_ENTRY(n, struct rn_queue_entry, same);
}

void rn_queue_init(struct rn_queue *q, struct rn_queue_index *index) {
  *q = (struct rn_queue){ .index = index };
  rn_list_init(&q->turns);
}

/* The link that points to the client's first waiter, or the NULL at the end of its chain. */
static struct rn_queue_entry **link_of(const struct rn_queue *q, uint32_t client) {
  const uint32_t salt = (uint32_t)((uintptr_t)q * UINT64_C(0x9e3779b97f4a7c15) >> 32);
  struct rn_queue_entry **link = &q->index->chains[(salt + client) % RN_QUEUE_CHAINS];
  while (*link != NULL && ((*link)->queue != q || (*link)->client != client))
    link = &(*link)->chain;
  return link;
}

/* Searches from both ends: new turns belong at the back, and old ones near the front. */
static void sort_in(struct rn_queue *q, struct rn_queue_entry *w, uint64_t turn_ns) {
  struct rn_list *front = q->turns.next, *back = q->turns.prev;
  w->turn_ns = turn_ns;
  for (; back != &q->turns && of_turn(back)->turn_ns > turn_ns; back = back->prev) {
    if (of_turn(front)->turn_ns > turn_ns) {
      back = front->prev;
      break;
    }
    front = front->next;
  }
  rn_list_push_front(back, &w->turn);
}

/* w becomes its client's first waiter, with the turn of the present one. */
static void succeed(struct rn_queue_entry **link, struct rn_queue_entry *w) {
  struct rn_queue_entry *first = *link;
  w->chain = first->chain;
  w->count = first->count;
  w->turn_ns = first->turn_ns;
  rn_list_push_back(&first->turn, &w->turn);
  rn_list_remove(&first->turn);
  *link = w;
}

void rn_queue_join(struct rn_queue *q, struct rn_queue_entry *w, uint64_t turn_ns) {
  struct rn_queue_entry **link = link_of(q, w->client), *first = *link, *before = first;
  w->queue = q;
  w->turn_ns = turn_ns;
  q->count++;
  rn_list_init(&w->turn);
  rn_list_init(&w->same);
  if (first == NULL) {
    w->chain = NULL;
    w->count = 1;
    *link = w;
    q->clients++;
    sort_in(q, w, turn_ns);
    return;
  }
  first->count++;
  if (w->since_ns < of_same(first->same.prev)->since_ns) {
    for (uint32_t i = 0; i < SORTED_MOST && before->since_ns <= w->since_ns; i++)
      before = of_same(before->same.next);
  }
  rn_list_push_back(&before->same, &w->same);
  if (w->since_ns >= first->since_ns)
    return;
  succeed(link, w);
  if (turn_ns < w->turn_ns) {
    rn_list_remove(&w->turn);
    sort_in(q, w, turn_ns);
  }
}

void rn_queue_leave(struct rn_queue_entry *w) {
  struct rn_queue *q = w->queue;
  struct rn_queue_entry **link = link_of(q, w->client);
  RN_ASSERT(*link != NULL);
  if (--(*link)->count == 0) {
    *link = w->chain;
    rn_list_remove(&w->turn);
    q->clients--;
  } else if (*link == w) {
    succeed(link, of_same(w->same.next));
  }
  rn_list_remove(&w->same);
  w->queue = NULL;
  q->count--;
}

void rn_queue_serve(struct rn_queue_entry *w, uint64_t now_ns) {
  struct rn_queue *q = w->queue;
  rn_queue_leave(w);
  struct rn_queue_entry *next = *link_of(q, w->client);
  if (next == NULL)
    return;
  rn_list_remove(&next->turn);
  sort_in(q, next, now_ns);
}

uint32_t rn_queue_ahead(const struct rn_queue *q, uint32_t client) {
  const struct rn_queue_entry *first = *link_of(q, client);
  const uint64_t ahead = (uint64_t)q->clients * (first != NULL ? first->count + 1 : 1);
  return ahead < q->count ? (uint32_t)ahead : q->count;
}

int rn_queue_check(const struct rn_queue *q) {
  uint32_t count = 0, clients = 0;
  uint64_t turn_ns = 0;
  for (const struct rn_queue_entry *w = NULL; (w = rn_queue_next(q, w)) != NULL; clients++) {
    uint32_t own = 1;
    for (const struct rn_list *n = w->same.next; n != &w->same; n = n->next, own++)
      RN_REQUIRE(of_same(n)->queue == q && of_same(n)->client == w->client);
    RN_REQUIRE(*link_of(q, w->client) == w && w->count == own && w->turn_ns >= turn_ns);
    turn_ns = w->turn_ns;
    count += own;
  }
  RN_REQUIRE(count == q->count && clients == q->clients);
  return RN_OK;
}
