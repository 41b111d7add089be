/* lib/wait/admission.h: a worker's side of waiting: which call gets a slot, and when. One lcore
 * owns each object; all lcores share the slots (slots.h).
 *
 * Each method has a queue, and is served by threads of applications. A call needs room among its
 * thread's open calls, a slot of the thread if that has declared any, and a slot of its method's
 * group if there is one.
 *
 * A dispatcher (dispatch.h) would rather keep a call than have it wait here. Such a call is turned
 * back, and the dispatcher's claim waits in its stead:
 *
 *   call ---> PLACED ------------------------------------------------> rn_admission_leave
 *     |         ^   ^
 *     +-> WAITING   +-- the client's next call takes the slot over
 *                   |
 *   claim -> WAITING -> GRANTED -- or the grant expires
 *
 * A claim with a ticket stands for all lcores of a director. The call that carries the ticket takes
 * its slot over, on any connection and lcore.
 *
 * Where jobs are about as short as a round trip, a few of the dispatcher's calls do wait here, the
 * backlog. Claims are then granted before a slot is free, and reserve none, so that no slot
 * idles.
 *
 * Quick calls of one turn go to one thread (wait/batch.h), if that sleeps and has no other call. */
#pragma once
#include "util/bitset.h"
#include "util/share.h"
#include "util/wheel.h"
#include "wait/batch.h"
#include "wait/limit.h"
#include "wait/slots.h"
#include "wait/queue.h"

#define RN_THREADS          RN_BITSET_MAX
#define RN_CLAIMANTS        4096u                    /* further clients share these records */
#define RN_GROUPS           1025u                    /* 0 is no group */
#define RN_GROUP_FREE       UINT32_MAX               /* the method needs no slot at all */
#define RN_ADMISSION_COUNTS (RN_THREADS + RN_GROUPS) /* for rn_slots_shared_bytes */

#define RN_TICKETS                                                                                 \
  4096U /* if two grants meet in one of these, the second holds for its connection */

#define RN_GRANT_NS UINT64_C(1000000000) /* a grant lasts this long, and four round trips */

enum rn_entry_state { RN_ENTRY_NEW, RN_ENTRY_WAITING, RN_ENTRY_GRANTED, RN_ENTRY_PLACED };

struct rn_wait_method {
  uint64_t version;   /* rn_admission.version when `usable` was made */
  uint32_t only;      /* the one thread that serves it and is usable; else RN_THREADS */
  uint32_t running;   /* entries that have a thread */
  uint32_t claims;    /* entries of the queue that are claims */
  uint32_t promised;  /* calls that the present grants allow */
  uint32_t name_hash; /* a hash of its name, the same on all lcores. The owner sets it */
  struct rn_limit limit;
  bool limits_silent; /* callers without a named deadline were among those that were late */
  uint64_t job_ns;    /* a moving average of how long a handler holds its slot */
  uint64_t upload_ns; /* how long the last call held it before that. The owner sets it */
  uint32_t pool; /* the count of its first usable thread that declares slots, or RN_SLOTS_NONE */
  struct rn_overload overload; /* without a pool */
  struct rn_batch batch;       /* kept only while it has several threads */
  struct rn_pace pace;         /* the same; one for all of them */
  struct rn_queue queue;
  uint64_t turn;                /* of its next entry, when that was last chosen */
  uint64_t freed_ns, placed_ns; /* when a call was last answered, and last got a slot */
  struct rn_admission *admission;
  struct rn_list waiting_claims, granted;
  struct rn_list hungry;     /* in rn_admission.hungry while entries wait */
  struct rn_bitset threads;  /* that serve it */
  struct rn_bitset declared; /* of these: those at which it needs a slot */
  struct rn_bitset barred;   /* of these: those that get calls only if no other does */
  struct rn_bitset leavers;  /* threads that have served it and still drain */
  struct rn_bitset usable;   /* the threads that may get its calls now */
  uint16_t groups[RN_THREADS];
};

/* A call or a claim. The fields before `w` are zero at first. The owner then sets the first group
 * of them, and its part of `w`. */
struct rn_entry {
  struct rn_wait_method *method;
  bool no_queue;  /* a dispatcher's call that can be turned back */
  bool is_guest;  /* with no_queue: it has no other worker now, and so waits here for a while */
  bool is_stream; /* its client decides how long it lasts */
  bool is_claim;
  bool has_spoken; /* stream: its handler has sent an item */
  bool only_asks;  /* claim: no slot is reserved for it */
  uint32_t ticket; /* 0: none */

  bool is_open_to_ticket; /* a granted claim: its ticket is in the table of all lcores */
  bool is_for_backlog;    /* a granted claim, or the call with its ticket: the call may wait here */
  uint8_t state;          /* enum rn_entry_state */
  uint16_t thread;        /* if has_thread */
  bool has_thread, has_slot /* of the thread */;
  uint16_t group;     /* whose slot it has */
  uint16_t room;      /* claim: calls that its grant allows */
  uint16_t at_thread; /* open calls of its thread, with itself; 0: the method had one thread */
  uint32_t extra;     /* further slots of the group that it holds */
  uint32_t among;     /* rn_limit_sample */
  uint64_t placed_ns, opened_ns; /* the latter: of a claim's connection */
  uint64_t vacated_ns;           /* the owner sets it with rn_admission_vacate */
  struct rn_queue_entry w;
  struct rn_timer timer; /* WAITING and GRANTED */
  struct rn_list node;   /* claim: in a list of its method */
};

/* The functions that act may call rn_admission_leave, for any entry. */
struct rn_admission_ops {
  /* A call that has waited is PLACED at e->thread. */
  void (*start)(void *ctx, struct rn_entry *e);
  /* A claim is GRANTED: its client may send e->room calls. Before that, e->room may be 0: the
   * claim is still WAITING, and other calls have got slots. */
  void (*grant)(void *ctx, struct rn_entry *e);
  /* e has left. A call: RN_TURNED_BACK, RN_SHED, RN_EXPIRED or RN_QUEUE_FULL. A claim: RN_PLACED
   * if a call has used it. */
  void (*end)(void *ctx, struct rn_entry *e, enum rn_verdict why);
  /* The round-trip time to e's client. */
  uint64_t (*rtt_ns)(void *ctx, const struct rn_entry *e);
  /* The least one so far. The mean of a quiet connection is mostly that of delayed
   * acknowledgements. */
  uint64_t (*least_rtt_ns)(void *ctx, const struct rn_entry *e);
  /* A value for w.origin. A dispatcher's is that of its machine, because its claims and calls come
   * on many connections. May be NULL. */
  uint32_t (*origin)(void *ctx, const struct rn_entry *e);
  /* Whether a thread with at least `easy` open calls keeps up with reading them. */
  bool (*keeps_up)(void *ctx, uint32_t thread);
  /* Only `left` more calls can be opened. Whether e's client has that many streams already. */
  bool (*has_many)(void *ctx, struct rn_entry *e, uint32_t left);
  /* Whether the thread sleeps, so that no handler runs there. Asked only with `batch`. */
  bool (*sleeps)(void *ctx, uint32_t thread);
  /* Whether e's caller has stalled in a slot, and so gets no other for now. May be NULL. */
  bool (*is_stalled)(void *ctx, const struct rn_entry *e);
  /* Those of the method's leavers that admit e. Asked only while it has leavers, but no threads. */
  struct rn_bitset (*last_resorts)(void *ctx, const struct rn_entry *e);
};

struct rn_thread {
  uint32_t open, open_most; /* calls of this lcore */
  uint32_t easy;            /* with fewer open calls, it has room for sure */
  uint32_t slots;           /* over all lcores; 0: not declared */
  uint32_t own_slots;       /* the same, apart from a trial */
  uint64_t trial_ns;        /* when its trial ends */
};

struct rn_admission_params {
  struct rn_slots_params slots;
  _Atomic uint64_t *tickets; /* RN_TICKETS of them, zeroed, for all lcores; may be NULL */
  struct rn_wheel *wheel;
  struct rn_share *waiting; /* limits the entries that wait, by rn_queue_entry.client */
  const struct rn_admission_ops *ops;
  void *ctx;
};

struct rn_admission {
  uint64_t version; /* changes with any set of threads, here or in a method */
  bool is_tight;    /* a thread does not keep up. No event tells the end of that: feed again soon */
  bool is_adaptive; /* methods without declared slots may learn a limit. The owner sets it */
  uint32_t batch;   /* the most calls of a batch; 0 or 1: no batches. The owner sets it */
  uint32_t batch_thread, batch_count; /* of the present batch */
  uint64_t batch_ns;                  /* its turn */
  struct rn_list hungry;
  struct rn_list ticketed; /* the grants that are open to a ticket, by w.node */
  struct rn_timer look;    /* at learnt limits, trials, and calls that have stepped aside */
  struct rn_slots slots;
  struct rn_admission_params p;
  struct rn_wait_stats stats;
  struct rn_bitset open, on_trial; /* threads that take calls; rn_admission_try */
  struct rn_thread threads[RN_THREADS];
  uint32_t group_slots[RN_GROUPS];
  /* By client: when it left a slot unused. It then gets none reserved until it uses a grant. */
  uint64_t lapsed_ns[RN_CLAIMANTS];
  struct rn_queues queues;
};

/* *a is zeroed. Nothing to release. */
void rn_admission_init(struct rn_admission *a, const struct rn_admission_params *p);
void rn_wait_method_init(struct rn_wait_method *m, struct rn_admission *a);

/* A new thread has got this number. r.open is ignored. It takes no calls yet. */
void rn_admission_thread(struct rn_admission *a, uint32_t thread, struct rn_thread r);
/* Whether the thread takes new calls from now on. */
void rn_admission_open(struct rn_admission *a, uint32_t thread, bool is_open);
/* Until then, the thread gets one call at a time, of all methods that declare slots. That ends when
 * it answers a call. Its first call should leave it RN_TRIAL_NS: little, since slots may idle. */
void rn_admission_try(struct rn_admission *a, uint32_t thread, uint64_t until_ns);
#define RN_TRIAL_NS UINT64_C(750000000)
/* The thread serves the method from now on. group: below RN_GROUPS, or RN_GROUP_FREE. */
void rn_wait_method_serve(struct rn_wait_method *m, uint32_t thread, uint32_t group,
                          uint32_t slots);
void rn_wait_method_forget(struct rn_wait_method *m, uint32_t thread);
void rn_wait_method_bar(struct rn_wait_method *m, const struct rn_bitset *threads);
/* The thread drains. While it is open, it may get the calls that no other thread serves. */
void rn_wait_method_retire(struct rn_wait_method *m, uint32_t thread);

/* A call has come, or has left and needs a slot again. Any verdict but RN_UNSERVED. Unless it is
 * RN_PLACED or RN_WAITS, e is still NEW. */
enum rn_verdict rn_admission_call(struct rn_admission *a, struct rn_entry *e);
/* A claim has come. Its connection exists since opened_ns. RN_WAITS or RN_QUEUE_FULL. */
enum rn_verdict rn_admission_claim(struct rn_admission *a, struct rn_entry *e, uint64_t opened_ns);

/* How a call has ended for its caller, before rn_admission_leave. A handler may go on without its
 * caller, and so keeps its slot. */
void rn_admission_answered(struct rn_admission *a, const struct rn_entry *e);
void rn_admission_given_up(struct rn_admission *a, const struct rn_entry *e);
void rn_admission_failed(struct rn_admission *a, const struct rn_entry *e); /* by its handler */
/* Makes a PLACED call hold up to this many slots of its group, as far as they are free. */
void rn_admission_occupy(struct rn_admission *a, struct rn_entry *e, uint32_t slots);
/* The handler has finished, but the call is still open. Gives back its slots. */
void rn_admission_vacate(struct rn_admission *a, struct rn_entry *e);
/* Moves a PLACED call that has not begun to one of these threads. False: none has a free slot. */
bool rn_admission_move(struct rn_admission *a, struct rn_entry *e, const struct rn_bitset *threads);
/* Starts a WAITING call ahead of its queue. False: it finds no free slot. */
bool rn_admission_hasten(struct rn_admission *a, struct rn_entry *e);
/* Gives back all that e has, in any state. It is NEW then. */
void rn_admission_leave(struct rn_admission *a, struct rn_entry *e);

/* Gives free slots to the entries that wait, a limited number at a time. Call it whenever
 * rn_admission_is_due. Returns how many entries it has handled. */
uint32_t rn_admission_feed(struct rn_admission *a);
static inline bool rn_admission_is_due(const struct rn_admission *a) {
  return a->is_tight || rn_slots_is_due(&a->slots);
}

/* Whether the thread serves the method, or has done so and still drains. */
static inline bool rn_wait_method_knows(const struct rn_wait_method *m, uint32_t thread) {
  return rn_bitset_has(&m->threads, thread) || rn_bitset_has(&m->leavers, thread);
}

/* An entry that waits at the method; NULL: none does. */
static inline struct rn_entry *rn_wait_method_first(const struct rn_wait_method *m) {
  struct rn_queue_entry *w = rn_queue_oldest(&m->queue);
  return w != NULL ? RN_LIST_ENTRY(w, struct rn_entry, w) : NULL;
}

/* Whether another call, of any lcore, waits for what e holds. */
bool rn_admission_is_wanted(const struct rn_admission *a, const struct rn_entry *e);
/* The same, but calls of e's own caller do not count. */
bool rn_admission_others_wait(const struct rn_admission *a, const struct rn_entry *e);

/* Walks all entries that wait. RN_OK or RN_ERR_STATE. */
int rn_admission_check(const struct rn_admission *a);
