/* lib/wait/admission_priv.h: what admission_slots.c (threads and their slots) and
 * admission_tickets.c offer to admission.c (queues and claims). */
#pragma once
#include "wait/admission.h"

#define GRANT_ROOM_MOST 1024u

static inline uint64_t admission_now(const struct rn_admission *a) {
  return rn_wheel_now(a->p.wheel);
}

/* Internal: makes m->usable and m->only. */
void admission_survey(const struct rn_admission *a, struct rn_wait_method *m);

/* The threads that may get the method's calls now. */
static inline const struct rn_bitset *admission_threads(const struct rn_admission *a,
                                                        struct rn_wait_method *m) {
  if (m->version != a->version)
    admission_survey(a, m);
  return &m->usable;
}

static inline bool admission_has_only_leavers(const struct rn_admission *a,
                                              struct rn_wait_method *m) {
  return m->threads.count == 0 && admission_threads(a, m)->count > 0;
}

static inline struct rn_overload *overload_of(const struct rn_admission *a,
                                              struct rn_wait_method *m) {
  return m->pool != RN_SLOTS_NONE ? &rn_slots_at(&a->slots, m->pool)->overload : &m->overload;
}

/* An account belongs to one clock, and without declared slots each lcore has its own. */
static inline uint32_t origin_of(const struct rn_admission *a, const struct rn_entry *e) {
  const uint32_t origin = a->p.ops->origin != NULL ? a->p.ops->origin(a->p.ctx, e) : 0;
  const bool is_shared = origin != 0 && e->method->declared.count != 0;
  return is_shared ? origin
                   : rn_account_id(a->slots.p.lcore_idx, origin != 0 ? origin : e->w.client);
}

/* Gives e the least busy thread that has all which e needs. False: there is none. */
bool admission_take(struct rn_admission *a, struct rn_entry *e, uint64_t turn);
/* Gives back e's thread and slots. */
void admission_give(struct rn_admission *a, struct rn_entry *e);
/* In a pass: tells the other lcores what the method waits for. */
void admission_want(struct rn_admission *a, struct rn_wait_method *m, uint64_t turn);
/* e holds the slots of a claim at e->thread. Seats it there, or else gives them back. */
void admission_inherit(struct rn_admission *a, struct rn_entry *e);

/* Lets a call of any lcore take a granted claim over, if it has a ticket and the table has room. */
void ticket_open(struct rn_admission *a, struct rn_entry *claim);
/* Ends that. False: a call has been faster, and has the claim's slots. */
bool ticket_close(struct rn_admission *a, struct rn_entry *claim);
/* Whether the ticket of a call was open. The call has a thread then, if its claim had one that is
 * still fit for it. */
bool ticket_redeem(struct rn_admission *a, struct rn_entry *e);
/* A claim of this lcore whose ticket was redeemed; NULL: there is none. */
struct rn_entry *ticket_redeemed(const struct rn_admission *a);

/* The sums of a method's open threads. */
struct method_size {
  uint32_t slots, free;          /* a thread that declares nothing counts with its open calls */
  uint32_t open_most, open_left; /* open calls */
};
struct method_size admission_size(const struct rn_admission *a, struct rn_wait_method *m);
