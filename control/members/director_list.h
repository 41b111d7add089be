/* control/members/director_list.h: the directors that can stand in for this one, as the lcores
 * answer rpcnet.directors (wire/director_list.h). On the event loop.
 *
 * A client takes its calls to any director of the list. So the list has only those that have the
 * same values of three tags as this node:
 *
 *   RN_DIRECTOR_TAG   the routes and their workers
 *   RN_APART_TAG      access rules, and methods of the node's own, from plugins or applications
 *   RN_TERMS_TAG      whatever else a caller would notice, such as rates and timeouts
 *
 * A director without the third tag may be of release 92b97d6. It is listed by the first two, so
 * that clients keep their stand-ins while a cluster is upgraded. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cluster/cluster.h"
#include "cluster/worker_tags.h"
#include "config/config.h"
#include "wire/director_list.h"

struct rn_node;

struct rn_director_group {
  /* The values of the tags; "": the node does not have it. */
  char routes[sizeof("1 01234567")], apart[sizeof("01234567")], terms[sizeof("01234567")];
  uint64_t key; /* of all three, for rn_director_facts.group */
};

/* All zeros: there is no list yet. */
struct rn_director_list {
  uint8_t bytes[RN_DIRECTOR_LIST_BYTES];
  size_t len;
  uint32_t left_out; /* directors of the group for which the list has no room */
  uint64_t unsent;   /* the lcores that lack the list, a bit for each */
};

/* For a director with this configuration. alone: the node's id if it has methods of its own; else
 * NULL. */
struct rn_director_group rn_director_group(const struct rn_config *cfg, const char *alone);
/* Gives this node the tags of the group, or removes them.
 * Without room for RN_APART_TAG it gets none. */
void rn_director_group_announce(const struct rn_director_group *group, struct rn_cluster *c);

/* Makes the list anew; a group without routes makes it empty. starting: this node is listed as
 * draining, because it may not know its workers yet. Of too many directors, each node
 * lists another choice. */
void rn_director_list_make(struct rn_director_list *l, const struct rn_members *m,
                           const struct rn_director_group *group, bool starting, bool has_workers);
/* All lcores will get the list again. */
void rn_director_list_resend(struct rn_director_list *l);
/* Sends the list to the lcores that lack it. False: a ring is full; call it again later. */
bool rn_director_list_send(struct rn_director_list *l, struct rn_node *n);
