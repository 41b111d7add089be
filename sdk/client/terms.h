/* sdk/client/terms.h: what the options of a call or a stream ask for: its time, its context, and
 * the parent whose end cancels it. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include <rpcnet/client.h>

#include "util/wheel.h"
#include "wire/context.h"

#define RN_TERMS_WRONG_BYTES  160u
#define RN_TERMS_SPAN_MOST_NS UINT64_C(86400000000000)
#define RN_PARENT_ENDED       "the parent call was cancelled, or is finished"

struct rn_job;

/* One block of memory. Most jobs have none: a timeout alone needs no terms. */
struct rn_terms {
  /* Why the job must not begin; "": it may. wrong_status: enum rpcnet_answer_status. */
  char wrong[RN_TERMS_WRONG_BYTES];
  int32_t wrong_status;
  struct rn_context context;              /* points into bytes */
  int (*admit)(void *user, size_t bytes); /* may be NULL */

  const struct rpcnet_call *parent;
  bool has_parents_time;
  int (*is_cancelled)(const struct rpcnet_call *parent); /* NULL: there is no parent */
  struct rn_timer poll;
  struct rn_job *job; /* while the parent is watched */

  uint8_t bytes[];
};

/* The options of a request, as this version knows them. */
struct rn_options {
  struct rpcnet_call_options given;
  bool known; /* false: they have no size, or set unknown fields; given is zero */
};

/* For any thread. */

/* Copies a structure of the user that begins with its size, and may be of another version, to
 * out[0..bytes), which is zero. given may be NULL. False: it has no size, or sets unknown
 * fields. */
bool rn_library_take_sized(void *out, size_t bytes, const void *given);

/* options may be NULL. */
void rn_options_take(const struct rpcnet_call_options *options, struct rn_options *out);

/* The time that a job with this option has. */
uint64_t rn_terms_span_ns(uint32_t timeout_ms);

/* Sets *out to the terms, which free() frees; NULL if there are none. Sets *span_ns to the time
 * that the job has; 0: the options set no limit. False: no memory. */
bool rn_terms_new(const struct rn_options *o, struct rn_terms **out, uint64_t *span_ns);

/* The same context without a parent, for a part of a call to all workers. from may be NULL. False:
 * no memory. */
bool rn_terms_copy(const struct rn_terms *from, struct rn_terms **out);

/* For the thread that has the turn. */

/* From now on cancels the job when its parent is cancelled. */
void rn_terms_watch(struct rn_job *job);
void rn_terms_unwatch(struct rn_job *job);

/* Names what has set the job's time, for the end of an error's text. */
const char *rn_terms_timer(const struct rn_job *job);

/* t may be NULL. */
static inline uint32_t rn_terms_caller_key(const struct rn_terms *t) {
  return t != NULL ? t->context.caller_key : 0;
}

/* Whether a job's time is over, or so nearly that it may be over by the server's clock or the
 * parent's. */
static inline bool rn_terms_is_due(uint64_t now_ns, uint64_t until_ns) {
  return until_ns != 0 && now_ns + UINT64_C(2000000) >= until_ns;
}
