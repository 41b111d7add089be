/* cluster/balance/methods_priv.h: what a balancer knows of single methods: which workers lack a
 * method, and which fail it far more often than the others.
 *
 *   methods.c         the two tables, and the workers that a method may go to
 *   methods_answer.c  what an answer changes, or the lack of one
 *
 * Nothing is kept while all answers are results, and all workers offer the same (offer.h). A method
 * gets its entry with its first error, or with its first call if the offers differ. A worker gets a
 * record for that method with its own first error. Clients choose the names, so both tables have a
 * fixed size, and a name that no worker serves is the first to lose its place. */
#pragma once
#include "cluster/balance/balance_priv.h"
#include "cluster/balance/lateness.h"
#include "cluster/balance/track.h"
#include "wait/name_key.h"
#include "util/minmax.h"

#define WAYS        8u /* places at which one key can be */
#define FAILED_KEYS 8u

#define SECOND_NS UINT64_C(1000000000)
/* A method is forgotten after this time without an error. */
#define METHOD_KEPT_NS (300 * SECOND_NS)

struct method {
  uint64_t serial; /* different for each method that had this place */
  uint64_t trouble_ns, used_ns;
  uint64_t picks, last_key;  /* the latter: of the worker that was picked last */
  struct rn_answers answers; /* of all workers */
  uint32_t cursor;           /* takes the place of rn_bal.cursor */
  bool served;               /* a worker has the method */
  uint64_t offer_key;        /* 0 until the next call brings the name: an answer does not have it */
  char name[RN_BAL_NAME_BYTES];
  struct rn_lateness lateness;

  /* Computed from the records by method_survey. */
  uint64_t version; /* of the snapshot; 0: they have to be computed again */
  uint64_t wake_ns; /* and so at this time */
  uint32_t lacking_count, failing_count;
  uint64_t lacking[SET_WORDS], failing[SET_WORDS];
  uint64_t barred[SET_WORDS]; /* the workers of these two that may not get a probe now */
  uint64_t never[SET_WORDS];  /* the lacking workers that have never offered the method */
};

/* One worker's part in one method. */
struct record {
  uint64_t serial; /* of the method */
  uint64_t used_ns;
  struct rn_track track; /* silences count as its errors, but not as errors in a row */
  uint64_t method_picks; /* when the comparison began */
  uint64_t silent_count; /* of its errors */
  struct rn_silences silences;
  uint64_t blocked_ns; /* ejected for silences in a row: when their first call began; else 0 */
  uint16_t failed_keys[FAILED_KEYS]; /* rn_bal_ticket.affinity of the last errors, or 0 */
  uint16_t method_idx;
  bool lacks;            /* why the worker is out */
  struct rn_offer offer; /* when it lacked the method; a new offer ends the ejection */
};

/* A key of 0 marks a free place. The keys are cleared when rn_bal.watching begins. */
struct methods {
  uint64_t method_keys[RN_BAL_METHODS], record_keys[RN_BAL_RECORDS];
  struct method methods[RN_BAL_METHODS];
  struct record records[RN_BAL_RECORDS];
};

static inline const struct rn_offer *offer_of(const struct rn_bal *b, const struct item *it) {
  return &rn_worker_set_workers(b->snapshot)[it - b->items].offer;
}

/* The functions that find return NULL if there is none; those that add, if there is no room. */
struct method *method_find(struct rn_bal *b, uint64_t key, uint64_t now_ns);
struct method *method_add(struct rn_bal *b, uint64_t key, uint64_t now_ns);
/* The entry for a pick. */
struct method *method_of_call(struct rn_bal *b, uint64_t key, const struct rn_bal_ask *ask);
struct record *record_find(struct rn_bal *b, const struct method *m, const struct item *it);
struct record *record_add(struct rn_bal *b, const struct method *m, const struct item *it);
void record_remove(struct rn_bal *b, const struct record *r);

/* Brings the method's sets up to date, and ends ejections whose time is over. */
void method_survey(struct rn_bal *b, struct method *m, uint64_t now_ns);
/* Whether the worker is a suspect whose next call is not due yet. */
bool method_is_paused(struct rn_bal *b, const struct method *m, uint32_t idx,
                      const struct rn_bal_ask *ask);
/* Counts the call of t, which may be a probe. */
void method_begin(struct rn_bal *b, struct method *m, struct rn_bal_ticket *t);
/* rn_bal_replied, for an answer that may change something. */
void method_replied(struct rn_bal *b, struct rn_bal_ticket *t, enum rn_bal_reply reply,
                    uint64_t now_ns);
/* The call of t ended while it waited for the worker. */
void method_silent(struct rn_bal *b, struct rn_bal_ticket *t, uint64_t now_ns);
/* Judges the earlier silences of t's worker again. A hung worker whose places are all taken has no
 * further silences that would lead to that. */
void method_reconsider(struct rn_bal *b, const struct rn_bal_ticket *t, uint64_t now_ns);
/* The probe of r has lasted long enough to count as a result. */
void method_probe_lasted(struct rn_bal *b, struct method *m, struct item *it, struct record *r,
                         uint64_t now_ns);
/* The probe of t ended without an answer. */
void method_probe_lost(struct rn_bal *b, const struct item *it, const struct rn_bal_ticket *t,
                       uint64_t now_ns);
