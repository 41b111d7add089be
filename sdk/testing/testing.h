/* sdk/testing/testing.h: the parts of librpcnet-testing (include/rpcnet/testing.h).
 *
 *   test.c     a test, and its two threads: one runs the handlers, one plays the node
 *   attach.c   what rpcnet-control does for an application (attach/hello.h)
 *   calls.c    what an lcore does for it (attach/calls.h)
 *   context.c  the context of a call, and the metadata of its answer
 *   client.c   the functions of rpcnet/client.h
 *   world.c    the lock and the clock
 *
 * One lock guards all tests and clients of a process. Hold it for each function here, unless its
 * comment says otherwise. Functions of the user run without it. */
#pragma once
#include <pthread.h>
#include <stdbool.h>

#include <rpcnet/testing.h>

#include "attach/calls.h"
#include "attach/hello.h"
#include "client/answer.h"
#include "client/terms.h"
#include "util/identity.h"
#include "util/list.h"

#define RN_TEST_CALLS_MAX  4096u
#define RN_TEST_TEXT_BYTES (RN_ATTACH_TEXT_BYTES + 256u)

/* Walks a list. The body may remove the present node. */
#define RN_TEST_EACH(n, list)                                                                      \
  for (struct rn_list * (n) = (list)->next, *after = (n)->next; (n) != (list);                     \
       (n) = after, after = (n)->next)

/* An answer or an item. rpcnet_answer_free frees it. */
struct rn_test_answer {
  struct rpcnet_answer a;
  struct rn_list in_call;
  uint64_t held_until_ns; /* an item that failed waits: the end of the stream may replace it */
  size_t have;            /* bytes that have arrived */
  char data[];
};

/* A call of either kind. It is freed when neither the application nor the user has it. */
struct rpcnet_stream {
  struct rpcnet_test *test;     /* NULL: the application has finished it, or never got it */
  struct rpcnet_client *client; /* NULL: closed */
  struct rn_list in_test, in_client, in_due;
  bool released;    /* by the user */
  uint32_t waiters; /* threads that wait for it */
  bool streaming;
  bool started; /* by rpcnet_client_start */
  uint64_t number;
  bool has_options;       /* a stream of rpcnet_stream_open_with: its end has the handler's text */
  struct rn_terms *terms; /* NULL: none */
  uint64_t span_ns;       /* the caller's time; 0: no limit */
  uint64_t caller_end_ns, node_end_ns; /* UINT64_MAX: never */

  uint8_t *fields; /* the metadata of the answer so far */
  size_t fields_bytes;
  void *lists[2]; /* memory of the metadata of the first item, and of the end */
  bool had_item;
  bool had_ahead;
  size_t ahead_bytes;          /* of `fields`, if had_ahead */
  struct rpcnet_answer *ahead; /* for rpcnet_stream_metadata; NULL: none */

  uint64_t sent;  /* bytes of items that the handler has not reported as taken */
  bool held_back; /* rpcnet_stream_send has returned RPCNET_AGAIN */
  bool sent_end;

  struct rn_test_answer *gather; /* the message that arrives in pieces */
  uint16_t gather_type;
  struct rn_list items;
  uint64_t taken; /* bytes of items that the user has taken, not yet reported */
  bool last_failed;
  struct rn_test_answer *end; /* NULL: the caller still waits */

  rpcnet_done *done;
  rpcnet_ready *ready;
  void *user;
  char method[];
};

struct rpcnet_client {
  struct rpcnet_test *test; /* of rpcnet_test_client; NULL: the test is found by `server` */
  struct rn_list calls;
  struct rn_list due; /* calls whose `done` or `ready` is to be called */
  int bell;           /* rings while there are such calls */
  uint32_t users;     /* the owner, and the threads that are in a function of the client */
  bool closed, threaded, telling;
  pthread_t teller; /* the thread that calls the user's functions, while `telling` */
  char server[];
};

struct rpcnet_test {
  struct rn_list in_world;
  struct rpcnet_test_options options;
  int (*setup)(struct rpcnet_app *app);
  struct rn_addr caller;
  struct rn_identity caller_names;
  struct rpcnet_client *client;
  pthread_t handlers, node;
  bool set_up, handlers_ended;
  uint32_t stale_uses;            /* rn_stale_uses when the test was opened */
  char error[RN_TEST_TEXT_BYTES]; /* the first one; "" if none */

  int sockets[2]; /* the node's end, and the application's */
  int app_fds[3]; /* of WELCOME: the region, the application's bell, the node's bell */
  int stop;       /* a bell that ends the thread of the handlers */
  bool leaving;   /* LEAVE has come */
  bool left;      /* and is answered */
  struct rn_test_method {
    char *name; /* NULL: none */
    bool streaming;
  } methods[RN_ATTACH_METHODS_MAX];

  void *map;
  size_t piece_bytes;
  struct rn_ring_tx down;
  struct rn_ring_rx up;
  struct rn_list unsent; /* messages that wait for room in `down` */
  struct rn_list calls;  /* that the application has not finished */
  uint32_t call_count;
  char server[];
};

enum { RN_TEST_REGION, RN_TEST_APP_BELL, RN_TEST_NODE_BELL };

/* ---- world.c ---- */

void rn_test_lock(void);
void rn_test_unlock(void);
/* Wakes all threads in rn_test_sleep. */
void rn_test_changed(void);
/* Releases the lock until something has changed. False, at once: until_ns has passed. */
bool rn_test_sleep(uint64_t until_ns);
/* The time for rn_test_sleep that lies ms ahead. It is real: rn_test_skip does not change it. */
uint64_t rn_test_after(uint32_t ms);
/* Moves rn_sys_now_ns forward. */
void rn_test_skip(uint64_t ns);
/* Aborts unless the system has given us `what`. Neither of these two needs the lock. */
void rn_test_need(bool given, const char *what);
void *rn_test_calloc(size_t bytes) __attribute__((returns_nonnull));

/* ---- test.c ---- */

/* The newest test that stands in for this server, or NULL. */
struct rpcnet_test *rn_test_find(const char *server);

/* ---- attach.c ---- */

/* Makes the descriptors and the rings. */
void rn_test_attach_init(struct rpcnet_test *t);
void rn_test_attach_fini(struct rpcnet_test *t);
/* Answers what the application has asked on its socket. */
void rn_test_attach_serve(struct rpcnet_test *t);
/* The number of a method that is served, or -1. */
int rn_test_method(const struct rpcnet_test *t, const char *name);

/* ---- calls.c ---- */

/* data may be NULL: the bytes come later. */
struct rn_test_answer *rn_test_answer(int32_t status, const void *data, size_t len);
/* Gives a new call to the application, or ends it with the reason. */
void rn_test_begin(struct rpcnet_test *t, struct rpcnet_stream *c, const void *params, size_t len);
/* Sends a message of a call, unless that is over. */
void rn_test_say(struct rpcnet_stream *c, uint16_t type, uint64_t value, const void *data,
                 size_t len);
/* Ends a call for its caller, and tells the application. Does nothing if it has ended. */
void rn_test_fail(struct rpcnet_stream *c, int32_t status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The user does not need this call, which has ended, any more. */
void rn_test_release(struct rpcnet_stream *c);
/* Reads and writes the rings. */
void rn_test_turn(struct rpcnet_test *t);
/* Ends the calls whose time is over. Returns the milliseconds until the next turn is due. */
int rn_test_keep_time(struct rpcnet_test *t);
void rn_test_cancel_calls(struct rpcnet_test *t);
/* Drops the cancelled calls of an application that is gone. */
void rn_test_drop_calls(struct rpcnet_test *t);

/* ---- context.c ---- */

/* Takes the caller from the options. Returns NULL, or what is wrong with them. */
const char *rn_test_set_caller(struct rpcnet_test *t);
/* Returns the context of c as attach/calls.h has it, in memory that the caller frees. */
uint8_t *rn_test_context(const struct rpcnet_stream *c, size_t *bytes);
void rn_test_add_metadata(struct rpcnet_stream *c, const void *fields, size_t len);
/* Gives a, which is the first item or the end of c, the metadata that has come. */
void rn_test_show_metadata(struct rpcnet_stream *c, struct rn_test_answer *a);

/* ---- client.c ---- */

/* Calls the functions of the user that are due. Releases the lock meanwhile. */
void rn_test_tell(struct rpcnet_client *cl);
/* rpcnet_client_close, also for the client of a test. */
void rn_test_client_close(struct rpcnet_client *cl);
