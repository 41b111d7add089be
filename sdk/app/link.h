/* sdk/app/link.h: one attachment to the node: its rings, and the calls that came through them.
 *
 *   worker thread   reads the `down` rings, from the lcores, and runs handlers (rn_link_turn)
 *   any thread      finishes calls and sends items. It holds `lock`, which guards the `up` rings
 *
 * A "worker" here is a thread of the application (worker.h). A comment marks each group of fields:
 * only the worker's thread uses them, or the lock guards them.
 *
 * A call is in the `table` of its lcore, by the lcore's number for it, until its last message is
 * sent. A call that is answered at once is never put there, and takes the lock only once.
 *
 * When the connection to the node ends, the link is `dead`. Finishing its calls then only gives
 * back memory, and finishing the last call frees the link. */
#pragma once
#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "app/group.h"
#include "app/memory.h"
#include "attach/annex.h"
#include "attach/calls.h"
#include "attach/hello.h"
#include "ring/ring.h"
#include "sys/forks.h"
#include "util/list.h"
#include "wire/reason.h"

#include <rpcnet/app.h>

#define RN_LINK_BUCKETS 128u /* of a table that has not grown; power of two */

/* A method as the user gave it. Links and the application share it. */
struct rn_method {
  _Atomic uint32_t refs;
  bool streaming;
  bool idempotent;
  bool is_paused;         /* the application's lock guards it */
  struct rn_group *group; /* NULL: none */
  rpcnet_handler *unary;
  struct rpcnet_stream_events events;
  char name[];
};

void rn_method_release(struct rn_method *m); /* NULL is fine */

enum rn_served_state { RN_SERVED_ASKED, RN_SERVED_YES, RN_SERVED_FORGOTTEN, RN_SERVED_REFUSED };

/* The method that the node knows by a number. Only the worker's thread uses it. */
struct rn_served {
  struct rn_method *method; /* NULL: none */
  uint32_t calls;           /* of this method; finished ones count until rn_link_collect */
  uint32_t drained;         /* rn_link.drained at the node's last answer about this method */
  enum rn_served_state state;
};

/* The parameters of a call, or an item: not complete yet, or not taken by the handler yet. */
struct rn_item {
  struct rn_item *next;
  uint32_t len;
  uint32_t have; /* bytes that are here */
  _Alignas(16) uint8_t data[];
};

/* A message to an lcore that is not completely sent yet. */
struct rn_out {
  struct rn_out *next;
  const uint8_t *data;
  uint64_t value;
  uint32_t len;
  uint32_t at;   /* bytes that were sent */
  uint32_t part; /* bytes that RN_DOWN_PART still allows; 0: no limit */
  uint16_t type;
  bool begun;
  bool offered; /* it waits for RN_DOWN_GRANT */
  bool lasts;   /* true: data is the call's memory. False: data is a copy behind this struct */
};

struct rpcnet_call {
  /* The fields up to `link` are zeroed when a call begins. */
  struct rn_lcore *lcore;
  uint64_t number; /* the lcore's number for the call */
  uint64_t deadline_ns;
  struct rn_served *served; /* NULL: the node asked for a method that is not served */
  void *state;
  void *room; /* the buffer that rpcnet_call_room returned */
  size_t room_bytes;
  void (*on_cancel)(struct rpcnet_call *c);
  const struct rn_service_context *known_context; /* attach/service_context.h */
  uint32_t metadata_bytes;                        /* of the answer */
  bool streaming;
  bool has_context;       /* it came by CALL_WITH or OPEN_WITH */
  bool has_place;         /* in its group, whose lock guards this */
  struct rn_group *group; /* in which it has a place, or waits for one */

  /* worker's thread */
  bool started;      /* the handler was told of the call */
  bool caller_ended; /* END came; the handler is told when it has taken all items */
  bool end_told;
  bool over;        /* finished in its handler, and everything is sent */
  uint64_t untaken; /* bytes of received items that the handler has not taken yet */
  uint64_t taken;   /* bytes that the handler took, not yet reported to the node */
  uint64_t told_ns; /* coarse time of the last report, or of the first item */

  /* lock */
  uint64_t sent;          /* bytes of items that the node has not reported as taken */
  uint64_t refused;       /* bytes of items that were not sent because of given_up */
  const char *abort_text; /* why it is given up, with abort_code; NULL: see say_given_up */
  uint32_t window;        /* by the last RN_DOWN_WINDOW; 0: none has come */
  uint8_t abort_code;
  bool given_up;          /* the program was told so: its answer may be incomplete */
  bool held_back;         /* rpcnet_call_send said RPCNET_AGAIN: `writable` is due */
  bool busy;              /* the worker's thread uses the call: do not free it */
  bool finished_in_turn;  /* by the worker's thread, in a handler or an event */
  _Atomic bool finished;  /* read by all */
  _Atomic bool cancelled; /* read by all */

  /* The fields from here on are not zeroed when a call begins. Each one either keeps its value for
   * the next call, or is reset when a call ends. */
  struct rn_link *link;
  struct rn_memory memory;
  struct rpcnet_call *next;         /* in its bucket, or in a list of free ones */
  struct rn_attach_context context; /* if has_context */
  const uint8_t *context_rest;      /* what followed it, in `memory` */
  _Atomic uint16_t uses;            /* counts the earlier calls that used this struct */

  /* worker's thread */
  struct rpcnet_call *next_visited;
  struct rn_item *gather; /* the parameters or the item that arrive in pieces */
  struct rn_item *items;  /* the handler has not taken them yet */
  struct rn_item *last_item;

  struct rn_list in_line; /* group.h */

  /* lock */
  bool known;   /* in the table */
  bool resumed; /* in link->resumed: do not free the call */
  struct rpcnet_call *next_resumed;
  struct rn_list waiting;        /* in lcore->waiting or offered while out is not empty */
  struct rn_out *out, **out_end; /* messages to send, in order */
};

/* The user has a handle of a call: its address, with `uses` in the top 16 bits. The user may by
 * mistake use a handle after its call has ended, for example for a second answer. `uses` then
 * differs, so the next call at that address is not harmed. Memory of calls is never freed (link.c),
 * so the address can always be read. */
#define RN_HANDLE_BITS 48u
static_assert(sizeof(uintptr_t) == 8, "handles need 64-bit addresses");

static inline struct rpcnet_call *rn_call_handle(const struct rpcnet_call *c) {
  return (struct rpcnet_call *)((uintptr_t)c | (uintptr_t)c->uses << RN_HANDLE_BITS);
}

/* Counts uses of handles whose call had already ended, and second answers. */
extern _Atomic uint32_t rn_stale_uses;

/* The memory of a handle's call, which may be that of a later one. */
static inline struct rpcnet_call *rn_call_at(const struct rpcnet_call *handle) {
  return (struct rpcnet_call *)((uintptr_t)handle & (((uintptr_t)1 << RN_HANDLE_BITS) - 1));
}

/* The call of a handle. NULL if it has ended; rn_stale_uses counts that. */
static inline struct rpcnet_call *rn_call_of(const struct rpcnet_call *handle) {
  struct rpcnet_call *c = rn_call_at(handle);
  if (c->uses == (uintptr_t)handle >> RN_HANDLE_BITS)
    return c;
  rn_stale_uses++;
  return NULL;
}

struct rn_lcore {
  struct rn_ring_rx down; /* worker's thread */
  bool unreleased;        /* worker's thread: messages were read and not released yet */
  bool unrung;            /* worker's thread: rn_say_bells has to check this lcore's bell */
  int bell;

  /* lock */
  struct rn_ring_tx up;
  struct rn_list waiting; /* calls whose messages found no room */
  struct rn_list offered; /* calls whose next message waits for RN_DOWN_GRANT */
  bool room_asked;
  bool expects_grant;      /* rn_say_through waits a little for it */
  struct rn_ring_rx ahead; /* a copy of `down`, as far as rn_say_through has looked for grants */
  uint32_t known_count, bucket_count;
  struct rpcnet_call **table; /* first_table, until that is too small */
  struct rpcnet_call *first_table[RN_LINK_BUCKETS];
};

struct rn_call_block;

struct rn_link {
  pthread_mutex_t lock;
  /* constant */
  pthread_t thread; /* the worker's */
  uint32_t forks;   /* rn_forks() of the process that owns the link */
  uint32_t lcore_count;
  uint32_t piece;
  uint32_t answer_max;
  uint32_t calls_max;
  bool takes_empty; /* the node knows empty items, and RN_UP_ABORT */
  uint16_t version; /* of attach/calls.h */
  void *user;
  int bell; /* the lcores ring it */
  int poke; /* wakes the worker */
  void *map;
  size_t map_bytes;
  struct rn_bells *bells;
  struct rn_annex *annex;       /* NULL: the node has none */
  const _Atomic bool *stopping; /* the application's; not to be used once `dead` */

  /* the lock of the groups */
  struct rn_list placed;   /* calls that have waited for their places */
  _Atomic bool has_placed; /* read without the lock */

  /* worker's thread */
  bool in_turn;
  bool asleep;              /* the lcores ring the bell for the next message */
  uint32_t drained;         /* how often the rings were seen empty */
  uint64_t tick_ns;         /* coarse time of the last message */
  uint64_t blocks_until_ns; /* a handler has blocked: until then, others are expected to */
  const struct rn_described *published; /* the last description in the annex */
  uint32_t next;                        /* the lcore whose ring is looked at next */
  struct rpcnet_call *spare;            /* free calls */
  struct rpcnet_call *visited;          /* busy until the next flush */
  struct rn_call_block *blocks;
  uint32_t call_count; /* in all blocks */
  struct rn_served served[RN_ATTACH_METHODS_MAX];

  /* lock */
  struct rpcnet_call *freed;             /* free calls that the worker's thread has not collected */
  _Atomic(struct rpcnet_call *) resumed; /* by rpcnet_call_resume; head is read without lock */
  int sock;           /* the worker's connection to the node; not to be used once `dead` */
  uint64_t looked_ns; /* coarse time at which rn_call_is_given_up last looked at sock */
  bool hung_up;       /* it saw that the node had closed sock */
  bool dead;
  bool orphan;      /* the worker has left the link: the last call frees it */
  uint32_t orphans; /* calls that an orphan still has */
  /* Any thread sets it: the node sent an invalid message, or there is no memory for one of ours. */
  _Atomic bool broken;
  _Atomic bool has_unsent; /* any thread sets it: rn_say_through may have work */

  struct rn_lcore lcores[];
};

/* Call this before the first link is made. Starts counting forks (rn_forks), and lets a child
 * process make links of its own. */
void rn_link_watch_forks(void);

/* Makes a link from the message WELCOME and its descriptors, and takes over the descriptors. NULL:
 * they are not as attach/hello.h says, or there is no memory. The caller then keeps them. sock
 * stays the caller's, and stays open until rn_link_orphan. */
struct rn_link *rn_link_new(const struct rn_attach_msg *welcome, const int *fds, size_t fd_count,
                            int sock, int poke, void *user);

/* The connection to the node has ended: cancels all calls. The link is freed now, or when its last
 * call is finished. Only on the worker's thread, not in a handler. */
void rn_link_orphan(struct rn_link *l);

/* Replaces rn_link_orphan in a child process after fork. Only closes the descriptors. */
void rn_link_abandon(struct rn_link *l);

/* Handles at most max messages of the rings; returns how many. */
uint32_t rn_link_turn(struct rn_link *l, uint32_t max);

/* Asks to be woken by the bell. False: there is something to do. */
bool rn_link_sleep(struct rn_link *l);
void rn_link_awake(struct rn_link *l);

/* Ends a burst: clears `busy` of the visited calls, gives back the room in the rings and wakes the
 * lcores. Reports a call's `taken` bytes to the node once they reach half a window, or sooner if
 * the handler is slow. */
void rn_link_flush(struct rn_link *l);

/* Takes back the calls that other threads have finished. */
void rn_link_collect(struct rn_link *l);

/* Whether this is the worker's thread, within rn_link_turn. */
static inline bool rn_link_in_turn(const struct rn_link *l) {
  return pthread_equal(l->thread, pthread_self()) && l->in_turn;
}

/* A new call, busy and not in the table. NULL: out of memory, or the node sends more calls than
 * it may. */
struct rpcnet_call *rn_call_new(struct rn_link *l, struct rn_lcore *lc,
                                const struct rn_attach_head *head);
/* Frees a call that only the worker's thread knows. */
void rn_call_recycle(struct rpcnet_call *c);

/* The caller is gone: tells the handler. Call rn_call_visit first. */
void rn_call_cancel(struct rpcnet_call *c);

/* Finishes a call that no handler has seen, so that the node gives it to another service. */
void rn_call_return(struct rpcnet_call *c);

/* For any thread, at any time, also while another thread finishes the call or closes its link.
 * False: the call is finished or given up. Sets *deadline_ns unless it is finished. */
bool rn_call_is_awaited(const struct rpcnet_call *handle, uint64_t *deadline_ns);

/* The coarse clock. It lags by up to one step (1 to 10 ms), but is four times cheaper to read. */
uint64_t rn_link_coarse_ns(void);

/* Hold the lock when you call the functions from here to rn_say_nothing. */

/* Whether the node has given up the call, even if the worker's thread has not read that yet: it may
 * be in a handler that blocks. Sets only c->given_up, so the events of the call still follow. */
bool rn_call_is_given_up(struct rpcnet_call *c);
void rn_call_visit(struct rpcnet_call *c); /* marks it busy until the next flush. Worker only */
/* Visits all calls in link->resumed. */
void rn_call_take_resumed(struct rn_link *l);
struct rpcnet_call *rn_call_find(struct rn_lcore *lc, uint64_t number);
void rn_call_enter(struct rpcnet_call *c); /* puts it into the table */
void rn_call_leave(struct rpcnet_call *c); /* takes it out, if it is there */
/* Frees the call if it is finished and not in use any more. */
void rn_call_settle(struct rpcnet_call *c);
/* Releases the lock, and frees the link if it is an orphan without calls. */
void rn_link_unlock(struct rn_link *l);

/* Sends a message of a call, now or when there is room. lasts: data stays as it is until the call
 * is freed, so that it need not be copied. */
void rn_say(struct rpcnet_call *c, uint16_t type, uint64_t value, const void *data, uint32_t len,
            bool lasts);
/* The lcore has read its ring: sends the messages that wait. */
void rn_say_waiting(struct rn_link *l, struct rn_lcore *lc);
/* Handles the RN_DOWN_GRANT or RN_DOWN_PART that was just read. */
void rn_say_granted(struct rpcnet_call *c, uint16_t type, uint64_t bytes);
/* Call this when a call with waiting messages is finished: the node may free its place. */
void rn_say_finished(struct rpcnet_call *c);
/* Handles RN_DOWN_CANCEL: of the call's waiting messages, only its end is still sent. */
void rn_say_cancelled(struct rpcnet_call *c);
/* Drops the waiting messages of a call. */
void rn_say_nothing(struct rpcnet_call *c);

/* At the end of a burst: wakes the lcores that sleep and have something to read. Only on the
 * worker's thread; needs no lock. */
void rn_say_bells(struct rn_link *l);

/* Before a handler that may block: sends the waiting messages for which the node has memory, and
 * waits for the lcores to read them. False: it gave up. Only on the worker's thread, without the
 * lock. */
bool rn_say_through(struct rn_link *l);
