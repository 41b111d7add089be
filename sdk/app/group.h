/* sdk/app/group.h: the groups of methods of this process, and their places
 * (rpcnet_app_concurrency).
 *
 * The node sends no more calls than a group has places, so calls rarely wait here. The library
 * counts too, for the cases in which a node cannot:
 *   - the node is older than version 3 of attach/calls.h
 *   - the node has restarted, and handlers of its cancelled calls still run
 *   - the process serves the group through several nodes
 *
 *   rn_group_enter --no place--> group->waiting --a call leaves--> link->placed --> rn_group_next
 *
 * Any thread may use these functions. One lock guards all groups; it comes after a link's lock. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "util/list.h"

struct rn_link;
struct rpcnet_call;

struct rn_group {
  uint64_t key;    /* constant; as in rn_attach_msg.group */
  uint32_t places; /* constant */
  uint32_t used;
  uint32_t refs;
  struct rn_list waiting; /* calls, the oldest first */
  struct rn_list node;
  char name[];
};

/* Takes a reference to the group of this name. A new group gets `places`. NULL: out of memory. */
struct rn_group *rn_group_get(const char *name, uint32_t places);
void rn_group_hold(struct rn_group *g);
void rn_group_release(struct rn_group *g); /* NULL is fine */

/* Call this in a child process after fork: the groups stay those of the parent. */
void rn_group_forked(void);

/* True: c has a place. False: c waits, and its link is woken when it has one. */
bool rn_group_enter(struct rn_group *g, struct rpcnet_call *c);
/* c is finished: it gives up its place, or waits no longer. */
void rn_group_leave(struct rpcnet_call *c);
/* Takes the next call of the link that has got a place after waiting. NULL: there is none. */
struct rpcnet_call *rn_group_next(struct rn_link *l);
