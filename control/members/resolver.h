/* control/members/resolver.h: has the names of the seeds looked up, one at a time. This is
 * control's end of control/shared/resolve_msg.h. What rpcnet-resolve sends is not trusted. On the
 * event loop. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "control/members/seeds.h"
#include "control/node/stats.h"

/* A lookup that takes longer counts as failed, and rpcnet-resolve is replaced. */
#define RN_RESOLVER_LOOKUP_NS UINT64_C(45000000000)

struct rn_resolver {
  int parent;             /* the channel to rpcnetd */
  int fd;                 /* the channel to rpcnet-resolve; -1: none */
  bool starting;          /* rpcnetd has not answered RESOLVE yet */
  uint64_t start_from_ns; /* no RESOLVE before this moment */
  uint64_t asked_ns;      /* when the open lookup began; 0: there is none */
  struct rn_target asked;
  struct rn_control_stats *stats;
};

/* parent and stats stay the caller's. */
void rn_resolver_init(struct rn_resolver *r, int parent, struct rn_control_stats *stats);
/* Ends rpcnet-resolve. */
void rn_resolver_fini(struct rn_resolver *r);

/* Takes rpcnetd's reply to RESOLVE. r then owns fd; -1: the start failed. */
void rn_resolver_started(struct rn_resolver *r, int fd);

/* Takes an answer if there is one, and begins the next lookup that is due. Call it once a second,
 * and more often while rn_resolver_busy. True: the addresses of the seeds may have changed. */
bool rn_resolver_tick(struct rn_resolver *r, struct rn_seeds *seeds, bool alone, uint64_t now_ns);

/* True while an answer is expected. */
static inline bool rn_resolver_busy(const struct rn_resolver *r) { return r->asked_ns != 0; }
