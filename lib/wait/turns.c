/* lib/wait/turns.c */
#include "wait/turns.h"

#include "util/err.h"
#include "util/require.h"
#include "wait/accounts.h"

enum level { CLIENT, CALLER };

static struct rn_queue_entry *key_entry(const struct rn_list *keys) {
  return RN_LIST_ENTRY(keys, struct rn_queue_entry, keys);
}

/* The link that points to the first call of w's client or caller, or the NULL at the end of its
 * chain. */
static struct rn_queue_entry **link_of(const struct rn_turns *t, const struct rn_queue_entry *w,
                                       enum level level) {
  const uint32_t key = level == CALLER ? w->caller_key : 0;
  const uint32_t hash = rn_account_id(w->client, t->index->salt + (uintptr_t)t + key);
  struct rn_queue_entry **link = &t->index->chains[level][hash / 2 % RN_TURNS_CHAINS];
  while (*link != NULL && ((*link)->turns != t || (*link)->client != w->client ||
                           (level == CALLER && (*link)->caller_key != key)))
    link = &(*link)->chain[level];
  return link;
}

/* Searches from both ends: newcomers belong near the front, and others mostly at the back. Among
 * very many clients it gives up, and they take turns as in a round robin. */
static void sort_in(struct rn_turns *t, struct rn_queue_entry *w, uint64_t turn) {
  rn_list_remove(&w->turn_node);
  struct rn_list *front = t->clients.next, *back = t->clients.prev;
  for (uint32_t i = 0; back != &t->clients && rn_turns_entry(back)->turn > turn; i++) {
    if (rn_turns_entry(front)->turn > turn)
      back = front;
    else if (i == RN_TURNS_SORTED)
      turn = rn_most(turn, rn_turns_entry(back->prev)->turn);
    back = back->prev;
    front = front->next;
  }
  w->turn = turn;
  rn_list_push_front(back, &w->turn_node);
}

/* w becomes its client's first call, with the turn of the present one. */
static void lead_client(struct rn_queue_entry **link, struct rn_queue_entry *w) {
  struct rn_queue_entry *head = *link;
  if (w == head)
    return;
  w->chain[CLIENT] = head->chain[CLIENT];
  w->turn = head->turn;
  rn_list_push_back(&head->turn_node, &w->turn_node);
  rn_list_remove(&head->turn_node);
  *link = w;
}

/* w becomes its caller's first call, in place of the present one. */
static void lead_caller(struct rn_queue_entry **link, struct rn_queue_entry **own,
                        struct rn_queue_entry *w) {
  struct rn_queue_entry *first = *own;
  w->chain[CALLER] = first->chain[CALLER];
  w->count = first->count;
  w->key_turn = first->key_turn;
  rn_list_push_back(&first->keys, &w->keys);
  rn_list_remove(&first->keys);
  *own = w;
  if (*link == first)
    lead_client(link, w);
}

void rn_turns_join(struct rn_turns *t, struct rn_queue_entry *w) {
  struct rn_queue_entry **link = link_of(t, w, CLIENT), **own = link_of(t, w, CALLER);
  struct rn_queue_entry *first = *own;
  w->turns = t;
  w->turn = w->key_turn = UINT64_MAX;
  w->count = 1;
  w->chain[CLIENT] = w->chain[CALLER] = NULL;
  t->count++;
  t->callers += first == NULL;
  rn_list_init(&w->turn_node);
  rn_list_init(&w->keys);
  rn_list_init(&w->same);
  if (*link == NULL) {
    *link = *own = w;
    rn_list_push_back(&t->clients, &w->turn_node);
  } else if (first == NULL) {
    *own = w;
    rn_list_push_back(&(*link)->keys, &w->keys);
  } else {
    struct rn_queue_entry *before = first;
    const bool is_newest = w->since_ns >= rn_turns_sibling(first->same.prev)->since_ns;
    for (uint32_t i = 0; !is_newest && i < RN_TURNS_SORTED && before->since_ns <= w->since_ns; i++)
      before = rn_turns_sibling(before->same.next);
    rn_list_push_back(&before->same, &w->same);
    first->count++;
    if (w->since_ns < first->since_ns)
      lead_caller(link, own, w);
  }
}

void rn_turns_leave(struct rn_turns *t, struct rn_queue_entry *w) {
  struct rn_queue_entry **link = link_of(t, w, CLIENT), **own = link_of(t, w, CALLER);
  RN_ASSERT(*link != NULL && *own != NULL);
  t->count--;
  if (--(*own)->count == 0) {
    t->callers--;
    *own = w->chain[CALLER];
  } else if (*own == w) {
    lead_caller(link, own, rn_turns_sibling(w->same.next));
  }
  if (*link == w)
    lead_client(link, key_entry(w->keys.next));
  if (*link == w) /* it was the last call of its client */
    *link = w->chain[CLIENT];
  rn_list_remove(&w->turn_node);
  rn_list_remove(&w->keys);
  rn_list_remove(&w->same);
}

/* As sort_in, among the keys of a client that has several. Its first call heads their ring. */
static void sort_key(struct rn_queue_entry **link, struct rn_queue_entry *first, uint64_t turn) {
  if (first == *link)
    lead_client(link, key_entry(first->keys.next));
  rn_list_remove(&first->keys);
  struct rn_queue_entry *front = *link, *back = key_entry(front->keys.prev);
  for (uint32_t i = 0; back->key_turn > turn; i++) {
    if (front->key_turn > turn)
      back = front;
    back = key_entry(back->keys.prev);
    if (front->key_turn > turn || i == RN_TURNS_SORTED)
      break;
    front = key_entry(front->keys.next);
  }
  rn_list_push_front(&back->keys, &first->keys);
  if ((*link)->key_turn > turn)
    lead_client(link, first);
}

void rn_turns_move(struct rn_turns *t, const struct rn_queue_entry *w, uint64_t turn,
                   uint64_t key_turn) {
  struct rn_queue_entry **link = link_of(t, w, CLIENT), *first = *link_of(t, w, CALLER);
  if (first != NULL && key_turn != 0 && key_turn != first->key_turn) {
    first->key_turn = key_turn;
    if (!rn_list_empty(&first->keys))
      sort_key(link, first, key_turn);
  }
  if (*link != NULL && (*link)->origin == w->origin && turn != 0 && turn != (*link)->turn)
    sort_in(t, *link, turn);
}

uint32_t rn_turns_count(const struct rn_turns *t, const struct rn_queue_entry *w) {
  const struct rn_queue_entry *first = *link_of(t, w, CALLER);
  return first != NULL ? first->count : 0;
}

/* Large callers have had most time, so they are at the back. */
struct rn_queue_entry *rn_turns_newest(const struct rn_turns *t, uint32_t client, uint32_t spared) {
  const struct rn_queue_entry *w =
      *link_of(t, &(struct rn_queue_entry){ .client = client }, CLIENT);
  const struct rn_queue_entry *largest = w, *head = w;
  for (uint32_t i = 0; w != NULL && i < RN_TURNS_SORTED && (w = key_entry(w->keys.prev)) != head;
       i++)
    largest = w->count > largest->count ? w : largest;
  return largest != NULL && largest->count > spared ? rn_turns_sibling(largest->same.prev) : NULL;
}

int rn_turns_check(const struct rn_turns *t) {
  uint32_t count = 0, callers = 0;
  uint64_t turn = 0;
  for (const struct rn_list *c = t->clients.next; c != &t->clients; c = c->next) {
    const struct rn_queue_entry *head = rn_turns_entry(c);
    RN_REQUIRE(*link_of(t, head, CLIENT) == head && head->turn >= turn);
    turn = head->turn;
    const struct rn_queue_entry *w = head;
    do {
      uint32_t own = 1;
      for (const struct rn_list *n = w->same.next; n != &w->same; n = n->next, own++)
        RN_REQUIRE(*link_of(t, rn_turns_sibling(n), CALLER) == w);
      RN_REQUIRE(w->count == own && w->client == head->client && *link_of(t, w, CALLER) == w);
      count += own;
      callers++;
    } while ((w = key_entry(w->keys.next)) != head);
  }
  RN_REQUIRE(count == t->count && callers == t->callers);
  return RN_OK;
}
