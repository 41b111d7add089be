/* lib/wait/retry.h: the retry policy of clients, directors and workers
 * (docs/reference/failures.md).
 *
 * The hop nearest to a failure that still has the whole request retries it. A hop that cannot
 * passes the failure back with its count of attempts, so the hops never multiply their retries. */
#pragma once
#include "wire/setback.h"

#define RN_RETRY_ATTEMPTS 3u  /* that may run, over all hops: a call may be what ends a process */
#define RN_RETRY_REFUSALS 32u /* on one hop, besides those for lack of a slot or a buffer */
#define RN_RETRY_UNMARKED 16U
#define RN_RETRY_PAUSE_NS UINT64_C(25000000) /* at least, before a client asks a server again */

/* The counts of one call. `attempts` begins as the field ATTEMPTS of its context, or as zero. Above
 * zero it goes into the context of each further attempt, and into the status of a loss. A client
 * also sends zero with a large request, to say that it keeps all of it. */
struct rn_retry {
  uint8_t attempts; /* that have failed, and may have run */
  uint8_t refusals;
  uint8_t unmarked; /* refusals for want of a mark. No grace forgives these */
};

/* What the deciding hop knows of the call. */
struct rn_retry_call {
  bool can_resend;    /* the hop has the whole request, and has passed on no response */
  bool is_idempotent; /* by a declared mark, or because the attempt had RN_TRAIT_IF_MARKED */
  bool picks_worker;  /* the hop is a director or a cluster client, and may choose another worker */
};

enum rn_retry_verdict {
  RN_RETRY_NO,        /* the failure goes to the caller */
  RN_RETRY_NOW,       /* to any server, also the same one */
  RN_RETRY_BUDGETED,  /* the same, if the retry budget has a token */
  RN_RETRY_ELSEWHERE, /* to another server. Without one, the call waits for one or fails */
  RN_RETRY_WAIT       /* back-pressure: when there is a slot or a buffer, within the deadline */
};

/* Counts the failed attempt in *r, also if the verdict is RN_RETRY_NO. */
enum rn_retry_verdict rn_retry_decide(struct rn_retry *r, struct rn_setback s,
                                      struct rn_retry_call call);
