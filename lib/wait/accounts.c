/* lib/wait/accounts.c */
#include "wait/accounts.h"

#define WAYS 4U /* places at which one id can be */

/* The place with this id, or else the one to replace. */
static struct rn_account *place_of(struct rn_accounts *all, uint32_t id) {
  struct rn_account *first = &all->of[(size_t)(id / WAYS % (RN_ACCOUNTS / WAYS)) * WAYS];
  struct rn_account *oldest = first;
  for (struct rn_account *a = first; a < first + WAYS; a++) {
    if (a->id == id)
      return a;
    oldest = a->used_ns < oldest->used_ns ? a : oldest;
  }
  return oldest;
}

struct rn_account *rn_account_find(struct rn_accounts *all, uint32_t id, uint64_t began_ns) {
  struct rn_account *a = place_of(all, id);
  return a->id == id && a->used_ns >= began_ns ? a : NULL;
}

struct rn_account *rn_account_open(struct rn_accounts *all, uint32_t id, uint64_t began_ns,
                                   uint64_t now_ns) {
  struct rn_account *a = place_of(all, id);
  if (a->id != id || a->used_ns < began_ns) {
    a->job_us = a->id == id ? a->job_us : 0;
    a->turn = a->key_turn = a->debt_us = 0;
    a->id = id;
  }
  a->used_ns = rn_most(now_ns, began_ns); /* another lcore's time may be ahead */
  return a;
}
