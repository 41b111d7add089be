/* lib/wait/queue.h: a queue that is fair between clients. One lcore owns each.
 *
 *   turns --> A1 --> B1 --> C1       The first calls of the clients are in the order of turn_ns.
 *             |             |        When A1 is served, A2 gets its turn behind C1.
 *             A2            C2
 *
 * Clients with one call each are thus served first come, first served. turn_ns is a time, so the
 * first calls of several queues can be compared, also between lcores and nodes. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "util/list.h"

#define RN_QUEUE_CHAINS 2048u /* a power of two */

/* What becomes of a call that needs a place. */
enum rn_verdict {
  RN_PLACED,
  RN_WAITS,
  RN_TURNED_BACK, /* it waits at its dispatcher instead */
  RN_SHED,        /* it cannot be served in time */
  RN_QUEUE_FULL,
  RN_UNSERVED, /* no worker serves its method any more */
};

struct rn_queue_entry {
  /* Set by the owner. */
  uint64_t since_ns;    /* when the call came */
  uint64_t deadline_ns; /* when it will be ended; 0: never */
  uint64_t rtt_ns;      /* to its caller */
  uint32_t client, caller_key;
  bool is_silent; /* the caller has named no deadline, but may have one */
  /* The queue's. Only `queue` must be NULL at first. */
  struct rn_queue *queue; /* NULL: it does not wait */
  uint64_t turn_ns;
  struct rn_list turn;          /* the client's first: in queue->turns */
  struct rn_list same;          /* a ring of the client's waiters */
  struct rn_queue_entry *chain; /* the client's first: in the index */
  uint32_t count;               /* the client's first: waiters in the ring */
};

/* Finds a client's first waiter. Any number of queues may share one. All zeros: empty. */
struct rn_queue_index {
  struct rn_queue_entry *chains[RN_QUEUE_CHAINS];
};

struct rn_queue {
  uint32_t count, clients;
  struct rn_list turns;
  struct rn_queue_index *index;
};

/* The counters that both sides keep: lib/schema/metrics/queue.def. */
struct rn_wait_stats {
  uint64_t waiting, waited, shed, full, expired, turned_back, batched, claims, unused;
};

/* Makes q empty. The index must outlive it. */
void rn_queue_init(struct rn_queue *q, struct rn_queue_index *index);

/* w waits from now on. turn_ns may lie in the past: a call that comes back keeps its turn. */
void rn_queue_join(struct rn_queue *q, struct rn_queue_entry *w, uint64_t turn_ns);

/* w gives up or is refused. Its client keeps its turn. */
void rn_queue_leave(struct rn_queue_entry *w);

/* w is served. Its client's next turn is at now_ns. */
void rn_queue_serve(struct rn_queue_entry *w, uint64_t now_ns);

/* The first waiter of the client whose turn follows that of w. w NULL: of the first client. NULL:
 * there is none. */
static inline struct rn_queue_entry *rn_queue_next(const struct rn_queue *q,
                                                   const struct rn_queue_entry *w) {
  const struct rn_list *n = w != NULL ? w->turn.next : q->turns.next;
  return n != &q->turns ? RN_LIST_ENTRY(n, struct rn_queue_entry, turn) : NULL;
}

/* At most this many of the present waiters are served before a new one of this client. */
uint32_t rn_queue_ahead(const struct rn_queue *q, uint32_t client);

/* Walks all waiters. RN_OK or RN_ERR_STATE. */
int rn_queue_check(const struct rn_queue *q);
