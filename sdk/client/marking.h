/* sdk/client/marking.h: lets a call carry "may repeat" from its first attempt (wait/marks.h).
 *
 * Only a client with another server could use the service's mark after losing its own, so only
 * such a client tries RN_TRAIT_IF_MARKED by itself. Servers of version 0.1.2 do not know the trait:
 * inquiry.h stands in for it. */
#pragma once
#include "client/job.h"

#define RN_MARKING_LOST_TEXT "its handler was lost, and the others are not marked as idempotent"

/* Which handlers may run a call that the user has not marked. */
enum rn_marking {
  RN_MARKING_TRIED,    /* any, but an attempt has the trait unless the table is against it */
  RN_MARKING_NONE,     /* any: a handler has refused the trait, or an inquiry has allowed it */
  RN_MARKING_WANTED,   /* a server has allowed its retry: marked ones, or those of older servers */
  RN_MARKING_REQUIRED, /* the trait has allowed its retry: only marked ones */
};

/* Returns the traits about repeating for an attempt over conn, and sets job->may_inquire. */
uint8_t rn_marking_traits(struct rn_job *job, const struct rn_quic_conn *conn);

/* Whether the job must not go over conn before an inquiry. It has then left its queue. */
bool rn_marking_bars(struct rn_job *job, const struct rn_quic_conn *conn);
/* For the timer of such a job. */
void rn_marking_inquire(struct rn_job *job);

/* Whether the table has no refusal for the job's method. */
bool rn_marking_is_unknown(const struct rn_job *job);
/* The present attempt has failed with s. Returns whether the job goes on without the trait. */
bool rn_marking_failed(struct rn_job *job, struct rn_setback s);
/* The present attempt had the trait, and has got a result. */
void rn_marking_confirmed(const struct rn_job *job);
