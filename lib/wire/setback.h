/* lib/wire/setback.h: what the failure of one attempt says about another. wait/retry.h decides on
 * the retry. Only setback.c reads the texts of errors for that. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rn_status;

enum rn_setback_kind {
  RN_SETBACK_NONE, /* a result, a handler's error, or a refusal that every server would give */

  /* The call has not run. */
  RN_SETBACK_UNSENT,     /* the transport proves that the server has not taken it */
  RN_SETBACK_FULL,       /* the worker has no free slot, and was asked not to queue the call */
  RN_SETBACK_NO_ROOM,    /* the server has no buffer for the request now */
  RN_SETBACK_OVERLOADED, /* the server has shed the call, or has reached another limit */
  RN_SETBACK_DRAINING,
  RN_SETBACK_UNSERVED,  /* the method has no service or no worker there now */
  RN_SETBACK_NO_METHOD, /* the server does not know the method */
  RN_SETBACK_DENIED,    /* by the server's access rules */
  RN_SETBACK_UNMARKED,  /* the call has RN_TRAIT_IF_MARKED, and the handler lacks the mark */

  /* The call may have run. */
  RN_SETBACK_LOST,   /* a process that held it has died, or cannot be reached */
  RN_SETBACK_DROPPED /* a server that is alive has reset it, or is late; it may be overloaded */
};

/* A transport's failure needs only the kind. */
struct rn_setback {
  uint8_t kind;       /* enum rn_setback_kind */
  uint8_t attempts;   /* the server's count, with this attempt; 0: it has not told */
  bool is_idempotent; /* the service or the route says that the call may run again */
  bool is_of_worker;  /* LOST: a director has lost the whole worker, which could tell no mark */
  bool is_older;      /* the field OLDER_PEER */
  bool still_admits;  /* DRAINING: the field STILL_ADMITS */
};

static inline bool rn_setback_may_have_run(struct rn_setback s) {
  return s.kind == RN_SETBACK_NONE || s.kind >= RN_SETBACK_LOST;
}

/* Classifies a server's error. st may be NULL. text is the error's, or at least its first 128
 * bytes; it may be NULL if len is 0. Never UNSENT or DROPPED. */
struct rn_setback rn_setback_of(const struct rn_status *st, const char *text, size_t len);

/* Whether the error says that this call of `method` has not run. That is for the caller's program:
 * a text without a status is not enough for a retry, except that of a drain. */
bool rn_setback_says_not_run(const struct rn_status *st, const char *text, size_t len,
                             const char *method);
