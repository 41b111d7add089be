/* tests/sim/fast/callers.h: the calls of one play of test_fast.c, the workers' handlers for them,
 * and what became of each call. */
#pragma once
#include "harness/director_world.h"

#define CALLERS_CALLS_MAX 4096U
#define CALLERS_BYTES_MAX 60000U
#define CALLERS_AGAIN     "again" /* the method of idempotent calls */

enum call_kind {
  CALL_PLAIN,
  CALL_FAILING,  /* the handler answers with an error */
  CALL_HELD,     /* the handler never answers, and the caller cancels */
  CALL_EXPIRING, /* the handler never answers, and the deadline comes */
  CALL_FATAL,    /* the first worker that runs it dies */
  CALL_STREAM,   /* the worker sends a few items back */
  CALL_TOO_LATE, /* it begins during a drain */
};

struct call_plan {
  enum call_kind kind;
  uint32_t request_bytes, answer_bytes; /* 4..CALLERS_BYTES_MAX, and 0..CALLERS_BYTES_MAX */
  uint64_t work_ns;                     /* of its handler */
  uint64_t deadline_ns;                 /* from its start; 0: none */
  bool is_idempotent;
  bool follows; /* it begins when the call before it has ended */
};

struct call_outcome {
  int err;
  uint8_t code; /* of its status */
  uint64_t bytes, hash;
  uint32_t runs;  /* of handlers */
  bool has_raced; /* a lost worker or a cancellation may have decided its result */
};

struct callers;

struct call {
  struct callers *callers;
  struct call_plan plan;
  struct call_outcome outcome;
  struct rn_rpc_client_call *open; /* NULL: it has not begun, or is over */
  bool is_over;
};

struct callers {
  struct director_world *world;
  struct rn_quic_conn *conn;
  uint32_t count, open_count;
  uint32_t first_open; /* all calls before it are over */
  uint32_t deaths, broken_answers;
  const char *wrong; /* the first fault; NULL: none */
  struct call calls[CALLERS_CALLS_MAX];
};

/* Adds the handlers to the workers of w, which has started. Only one set of callers may be in use
 * at a time. */
void callers_init(struct callers *k, struct director_world *w, struct rn_quic_conn *conn);
/* The call begins as soon as there is a stream for it. */
struct call *callers_add(struct callers *k, const struct call_plan *plan);
/* Does nothing if the call is over. */
void callers_cancel(struct call *c, bool abandons);
/* The director chooses this worker no more. Open calls may fail now; with has_retries, only those
 * that are not idempotent. */
void callers_retire(struct callers *k, uint32_t worker_idx, bool has_retries);
/* The same for a worker that falls silent, or closes its connection. */
void callers_kill(struct callers *k, uint32_t worker_idx, bool is_silent);

/* For net_run, with the callers as the argument. */
bool callers_are_done(void *arg);
bool callers_have_arrived(void *arg); /* each call is over, or with its handler */

/* Whether the plays agree on the outcome of a call, as far as no race has decided it. */
bool callers_agree(const struct call *a, const struct call *b);
