/* sdk/client/lookup.c */
#include "client/lookup.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "sys/event.h"
#include "sys/resolve.h"
#include "util/err.h"

#define RESOLVED_MAX 1024u /* addresses of one name that are looked at */

/* ---- one host ---- */

struct rn_query {
  _Atomic uint32_t refs; /* the caller and the thread */
  _Atomic bool done;     /* the fields below are final */
  int status;            /* of rn_sys_resolve */
  const char *why;
  uint32_t count;
  struct rn_addr addrs[RN_LOOKUP_ADDRS];
  int bell;
  struct rn_target target;
};

static void query_free(struct rn_query *q) {
  if (q == NULL || atomic_fetch_sub(&q->refs, 1) > 1)
    return;
  if (q->bell >= 0)
    close(q->bell);
  free(q);
}

/* Takes addresses of both families in turn. The system's first choice stays first. */
static void alternate(struct rn_query *q, const struct rn_addr *all, uint32_t count) {
  uint32_t next[2] = { 0, 0 }; /* of the first family, and of the other one */
  for (uint32_t turn = 0; q->count < count && q->count < RN_LOOKUP_ADDRS; turn ^= 1) {
    uint32_t *at = &next[turn];
    while (*at < count && (all[*at].family != all[0].family) != (turn == 1))
      ++*at;
    if (*at < count)
      q->addrs[q->count++] = all[(*at)++];
  }
}

static void *look_up(void *arg) {
  struct rn_query *q = arg;
  struct rn_addr all[RESOLVED_MAX];
  uint32_t count = RESOLVED_MAX;
  q->status = rn_sys_resolve(&q->target, all, &count, &q->why);
  if (q->status == RN_OK)
    alternate(q, all, count);
  q->done = true;
  rn_sys_event_ring(q->bell);
  query_free(q);
  return NULL;
}

/* The thread gets no signals: they are the program's. */
static int start_thread(struct rn_query *q) {
  sigset_t all, before;
  pthread_attr_t attr;
  pthread_t thread;
  sigfillset(&all);
  pthread_attr_init(&attr);
  pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  const int err = pthread_create(&thread, &attr, look_up, q);
  pthread_sigmask(SIG_SETMASK, &before, NULL);
  pthread_attr_destroy(&attr);
  return err == 0 ? RN_OK : RN_ERR_SYS;
}

/* NULL: there is no memory, thread or descriptor left. */
static struct rn_query *query_new(const struct rn_target *target, int bell) {
  struct rn_query *q = calloc(1, sizeof(*q));
  if (q == NULL)
    return NULL;
  q->target = *target;
  q->bell = -1;
  q->refs = 1;
  if (target->name[0] == '\0') {
    q->addrs[q->count++] = target->addr;
    q->done = true;
    return q;
  }
  q->refs = 2;
  q->bell = fcntl(bell, F_DUPFD_CLOEXEC, 0);
  if (q->bell >= 0 && start_thread(q) == RN_OK)
    return q;
  q->refs = 1;
  query_free(q);
  return NULL;
}

/* ---- all hosts ---- */

void rn_lookup_begin(struct rn_lookup *l, const struct rn_target *targets, uint32_t count,
                     int bell) {
  l->count = count;
  l->taken_more = 0;
  for (uint32_t t = 0; t < count; t++) {
    struct rn_query *q = l->queries[t];
    if (q != NULL && (!q->done || (q->count > 0 && l->taken[t] == 0)))
      continue;
    query_free(q);
    l->queries[t] = query_new(&targets[t], bell);
    l->taken[t] = 0;
  }
}

/* The place of address i of host t in the order; 1 or more. */
static uint32_t rank_of(uint32_t t, uint32_t i) {
  return 1 + (i / 2 * RN_LOOKUP_HOSTS + t) * 2 + i % 2;
}

/* Marks an address as handed out by the hosts that have it. The first one becomes its target. */
static void claim(struct rn_lookup *l, struct rn_found *at) {
  for (uint32_t t = l->count; t-- > 0;) {
    const struct rn_query *q = l->queries[t];
    for (uint32_t i = 0; q != NULL && q->done && i < q->count; i++) {
      if (rn_addr_eq(&q->addrs[i], &at->addr)) {
        l->taken[t] |= UINT64_C(1) << i;
        *at = (struct rn_found){ .addr = at->addr, .target_idx = t };
      }
    }
  }
}

/* These addresses wait for the names too: a host's certificate may be valid only for its name. */
static int next_more(struct rn_lookup *l, const struct rn_lookup_order *order,
                     struct rn_found *out) {
  const struct rn_lookup_more *more = order->more;
  for (uint32_t t = 0; t < l->count && !order->hurried; t++) {
    if (l->queries[t] != NULL && !l->queries[t]->done)
      return RN_ERR_AGAIN;
  }
  for (uint32_t i = 0; i < more->count; i++) {
    struct rn_found at = { more->addrs[i], more->target_idx, true };
    if ((l->taken_more >> i & 1) != 0 || more->skips(more->ctx, &at))
      continue;
    l->taken_more |= UINT64_C(1) << i;
    claim(l, &at);
    *out = at;
    return RN_OK;
  }
  return RN_ERR_NOENT;
}

int rn_lookup_next(struct rn_lookup *l, const struct rn_lookup_order *order, struct rn_found *out) {
  const struct rn_lookup_more *more = order->more;
  const int err = more != NULL && more->count > 0 ? next_more(l, order, out) : RN_ERR_NOENT;
  if (err != RN_ERR_NOENT)
    return err;
  uint32_t best = UINT32_MAX, awaited = UINT32_MAX, best_t = 0, best_i = 0;
  for (uint32_t t = 0; t < l->count; t++) {
    const struct rn_query *q = l->queries[t];
    const bool done = q != NULL && q->done;
    if (q != NULL && !done && awaited == UINT32_MAX)
      awaited = rank_of(t, 0);
    for (uint32_t i = 0; done && i < q->count; i++) {
      uint32_t rank = rank_of(t, i);
      if (rn_addr_eq(&q->addrs[i], &order->special))
        rank = UINT32_MAX - 1;
      if ((l->taken[t] >> i & 1) == 0 && rank < best &&
          (more == NULL || !more->skips(more->ctx, &(struct rn_found){ q->addrs[i], t, false }))) {
        best = rank;
        best_t = t;
        best_i = i;
      }
    }
  }
  if (best == UINT32_MAX || (awaited < best && !order->hurried))
    return awaited != UINT32_MAX ? RN_ERR_AGAIN : RN_ERR_NOENT;
  l->taken[best_t] |= UINT64_C(1) << best_i;
  *out = (struct rn_found){ l->queries[best_t]->addrs[best_i], best_t, false };
  return RN_OK;
}

uint32_t rn_lookup_count(const struct rn_lookup *l) {
  uint32_t count = 0;
  for (uint32_t t = 0; t < l->count; t++) {
    if (l->queries[t] != NULL)
      count += l->queries[t]->done ? l->queries[t]->count : 1;
  }
  return count;
}

int rn_lookup_failure(const struct rn_lookup *l, const char **why) {
  for (uint32_t t = 0; t < l->count; t++) {
    const struct rn_query *q = l->queries[t];
    *why = q != NULL ? q->why : "no thread or descriptor is left to look the name up";
    if (q == NULL || q->status == RN_ERR_SYS)
      return RN_ERR_SYS;
  }
  return RN_ERR_NOENT;
}

void rn_lookup_end(struct rn_lookup *l) {
  for (uint32_t t = 0; t < l->count; t++)
    query_free(l->queries[t]);
  *l = (struct rn_lookup){ 0 };
}
