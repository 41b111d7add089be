/* control/members/examples.h: withdraws the examples whose names any service of the cluster has.
 * A director would otherwise give a service's call to a worker that has only the example.
 *
 * A node names those of its own services in RN_TAKEN_TAG. A director also repeats what workers have
 * named, so that a new worker learns of them while no service runs. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

struct rn_member;
struct rn_node;

/* Sets as in schema/builtin.h. All but `told` only grow. */
struct rn_examples {
  uint64_t own;   /* by this node's services, now or earlier */
  uint64_t heard; /* from other members */
  uint64_t told;  /* of these: the lcores know */
  bool has_read_members;
};

/* Call it when a member has changed. */
void rn_examples_hear(struct rn_node *n, const struct rn_member *member);
/* Tells the lcores and the cluster what they do not know yet. */
void rn_examples_settle(struct rn_node *n);
