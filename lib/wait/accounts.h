/* lib/wait/accounts.h: start-time fair queuing (Goyal, Vin, Cheng 1996).
 *
 * A turn is a point in virtual time, which counts microseconds in slots. Each job moves the next
 * turn of its caller on by the job's time, and the earliest turn goes first. A clock shows the turn
 * that was served last. A caller that begins to wait starts there, so it cannot save up time.
 *
 * Several lcores may share clocks and accounts. If their updates cross, one job is not counted. */
#pragma once
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "util/minmax.h"

#define RN_ACCOUNTS 2048U /* the one that has rested for longest is forgotten first */

/* Of the queues that compete for some slots. All zeros at first. */
struct rn_clock {
  _Atomic uint64_t turn;
  _Atomic uint64_t served_ns; /* when a call that had waited last got a slot, also elsewhere */
  _Atomic uint64_t began_ns;  /* since when calls wait. Earlier jobs do not count */
  _Atomic uint64_t rival_ns;  /* since when all calls that were served had this name */
  _Atomic uint64_t looked_ns; /* when a dispatcher last saw one of the queues stand */
  _Atomic uint32_t name;
};

/* A client of one queue, or a key of that client. */
struct rn_account {
  _Atomic uint32_t id;
  _Atomic uint32_t job_us;   /* what its jobs take; 0: not known */
  _Atomic uint32_t debt_us;  /* time in slots that its turn does not count yet */
  _Atomic uint64_t turn;     /* of its next call */
  _Atomic uint64_t key_turn; /* a client: the clock of its keys */
  _Atomic uint64_t used_ns;
};

/* All zeros at first. */
struct rn_accounts {
  struct rn_account of[RN_ACCOUNTS];
};

/* An id for one member of a group. Never 0. */
static inline uint32_t rn_account_id(uint32_t group, uint64_t member) {
  const uint64_t x = (member ^ (uint64_t)group << 32U) * UINT64_C(0x9e3779b97f4a7c15);
  return (uint32_t)((x ^ x >> 29U) * UINT64_C(0xbf58476d1ce4e5b9) >> 32U) | 1U;
}

/* NULL: it was not used since began_ns, or is forgotten. */
struct rn_account *rn_account_find(struct rn_accounts *all, uint32_t id, uint64_t began_ns);
/* The same, but it makes a new one, whose turn is 0. */
struct rn_account *rn_account_open(struct rn_accounts *all, uint32_t id, uint64_t began_ns,
                                   uint64_t now_ns);

static inline void rn_clock_served(struct rn_clock *c, uint32_t name, uint64_t now_ns) {
  if (c->name != name && c->served_ns != 0)
    c->rival_ns = now_ns;
  c->name = name;
  c->served_ns = now_ns;
}

/* Turns are comparable only if their clocks agree, so the one that is behind catches up. */
static inline void rn_clocks_align(struct rn_clock *a, struct rn_clock *b) {
  a->turn = b->turn = rn_most(a->turn, b->turn);
}
