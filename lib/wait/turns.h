/* lib/wait/turns.h: keeps clients in the order of their turns, and so the keys of each client.
 *
 *   clients --> Ax1 --> B1 --> C1
 *              /   \           |
 *            Ax2   Ay1         C2
 *
 * A client is a connection, and a caller is one key of a client, such as a user of a gateway. More
 * keys give a client no more time. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "util/list.h"
#include "util/wheel.h"

#define RN_TURNS_CHAINS 2048U
#define RN_TURNS_SORTED 64U /* a search for the right place in an order ends after this many */

struct rn_queue_entry {
  /* Set by the owner. */
  uint64_t since_ns;    /* when the call came */
  uint64_t deadline_ns; /* when it will be ended; 0: never */
  uint32_t client, caller_key;
  bool is_silent; /* the caller has named no deadline, but may have one */
  bool has_timer; /* the caller ends the call at deadline_ns, and should hear before why it waits */
  uint16_t waited_ms; /* before it came, as it says. That can only make it stale */
  uint32_t origin;    /* the client over all lcores and times; 0: `client` is enough */
  uint64_t rtt_ns;    /* to its caller */
  /* For queue.c. Only `queue` must be NULL at first. */
  struct rn_queue *queue; /* NULL: it does not wait */
  struct rn_list node;
  struct rn_timer timer;
  uint32_t paid_us; /* for its job, in advance */
  uint8_t state;
  /* For turns.c. */
  uint32_t count;           /* a caller's first: calls in `same` */
  uint64_t turn;            /* a client's first: that of the client */
  uint64_t key_turn;        /* a caller's first: among the keys of its client */
  struct rn_list same;      /* a ring of the caller's calls */
  struct rn_list keys;      /* a caller's first: a ring of those of its client */
  struct rn_list turn_node; /* a client's first: in rn_turns.clients. Out of turn: the queue's */
  struct rn_queue_entry *chain[2]; /* a client's and a caller's first: in the index */
  const struct rn_turns *turns;
};

/* Finds the first call of a client or a caller. Any number of queues may share one. All zeros:
 * empty. */
struct rn_turns_index {
  uint64_t salt; /* the owner sets it, because clients choose their keys */
  struct rn_queue_entry *chains[2][RN_TURNS_CHAINS];
};

struct rn_turns {
  uint32_t count, callers;
  struct rn_list clients;
  struct rn_turns_index *index;
};

static inline struct rn_queue_entry *rn_turns_entry(const struct rn_list *turn_node) {
  return RN_LIST_ENTRY(turn_node, struct rn_queue_entry, turn_node);
}

static inline struct rn_queue_entry *rn_turns_sibling(const struct rn_list *same) {
  return RN_LIST_ENTRY(same, struct rn_queue_entry, same);
}

/* The call whose turn it is; NULL: there is none. */
static inline struct rn_queue_entry *rn_turns_first(const struct rn_turns *t) {
  return t->count > 0 ? rn_turns_entry(t->clients.next) : NULL;
}

/* w waits from now on. A new client or caller comes last, until it is moved. */
void rn_turns_join(struct rn_turns *t, struct rn_queue_entry *w);
/* w's caller keeps its turn. */
void rn_turns_leave(struct rn_turns *t, struct rn_queue_entry *w);
/* Gives w's origin and its key these turns, if they have calls in t. 0: that turn stays. */
void rn_turns_move(struct rn_turns *t, const struct rn_queue_entry *w, uint64_t turn,
                   uint64_t key_turn);

/* How many calls the caller of w has in t. w itself need not be there. */
uint32_t rn_turns_count(const struct rn_turns *t, const struct rn_queue_entry *w);
/* The newest call of the client's largest caller; NULL: that has at most `spared` calls. */
struct rn_queue_entry *rn_turns_newest(const struct rn_turns *t, uint32_t client, uint32_t spared);

/* Walks all calls. RN_OK or RN_ERR_STATE. */
int rn_turns_check(const struct rn_turns *t);
