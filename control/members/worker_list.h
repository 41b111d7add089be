/* control/members/worker_list.h: sends a director's lcores the list for rpcnet.workers: the workers
 * of get_worker, each with all its tags. On the event loop. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cluster/balance/worker_set.h"
#include "cluster/members.h"
#include "topo/topo.h"

struct rn_node;

/* All zeros: there is no list yet. */
struct rn_worker_list {
  uint8_t *bytes; /* the workers, encoded one after the other */
  size_t len;
  uint8_t *newer; /* the list that follows when this one is sent; NULL: there is none */
  size_t newer_len;
  size_t sent[RN_TOPO_LCORES_MAX]; /* bytes that an lcore has; SIZE_MAX: all, and the end */
};

/* Makes the list anew. If it has changed, all lcores will get it. False: out of memory; the old
 * list stays. */
bool rn_worker_list_make(struct rn_worker_list *l, const struct rn_worker_set *workers,
                         const struct rn_members *m);
/* All lcores will get the list again. */
void rn_worker_list_resend(struct rn_worker_list *l);
/* Sends the lcores what they lack. False: something is left; call it again later. */
bool rn_worker_list_send(struct rn_worker_list *l, struct rn_node *n);
void rn_worker_list_fini(struct rn_worker_list *l);
