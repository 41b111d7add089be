/* cluster/division.h: which directors a worker belongs to, when one director has no room for all.
 *
 * The directors with the same value of RN_DIRECTOR_TAG form a group. A worker belongs to the
 * directors of the group that have the highest hash of both ids (rendezvous hashing). Each director
 * computes that from its own members, so they exchange nothing. When a director comes or goes, only
 * its own workers move, unless the number of directors for each worker changes. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "cluster/members.h"

/* Of a larger group, each director sees only a part, and so takes more workers than it must. */
#define RN_DIVISION_MAX 1024u

struct rn_division {
  uint64_t own; /* rn_bal_key of this node's id */
  uint32_t other_count;
  uint64_t others[RN_DIVISION_MAX - 1];
};

/* Finds the other directors of this node's group that are Alive and not draining. There are none if
 * this node lacks the tag. */
void rn_division_find(struct rn_division *d, const struct rn_members *m);

/* How many directors each of these workers belongs to, at least 1. That is all of them if a
 * director's room holds all workers. Otherwise an eighth of the room stays free, because the hash
 * gives some directors more than others. */
uint32_t rn_division_copies(const struct rn_division *d, uint32_t workers, uint32_t room);

/* Whether the worker with this rn_bal_key belongs to this node. */
bool rn_division_takes(const struct rn_division *d, uint32_t copies, uint64_t worker);
