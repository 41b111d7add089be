/* cluster/digest.h: sums over the members of a table, by which two nodes find out where their
 * tables differ. docs/reference/swim.md, "Comparing tables", defines them. cluster/members.c
 * keeps them.
 *
 * Failed and Left members are in no sum, because each node forgets them at another time. Tags are
 * in none either: only a higher incarnation could correct them. */
#pragma once
#include <stdint.h>

struct rn_member;

#define RN_DIGEST_BITS   9u
#define RN_DIGEST_GROUPS (1u << RN_DIGEST_BITS)
/* Keys and versions are below this. */
#define RN_DIGEST_KEY_BITS 48u
#define RN_DIGEST_END      (UINT64_C(1) << RN_DIGEST_KEY_BITS)

/* All zeros: no member. */
struct rn_digest {
  uint64_t all;
  uint64_t groups[RN_DIGEST_GROUPS]; /* by the first bits of the keys */
};

/* The first bits of the member's place on the first ring. */
uint64_t rn_digest_key(const struct rn_member *member);
/* Incarnation and state. Of two updates, the one with the higher version wins. */
uint64_t rn_digest_version(const struct rn_member *member);

/* Puts a member into the sums, or takes it out if it is in them with this version. */
void rn_digest_toggle(struct rn_digest *d, const struct rn_member *member);
/* The sum of one of 2^bits groups; bits is at most RN_DIGEST_BITS. */
uint64_t rn_digest_sum(const struct rn_digest *d, uint32_t bits, uint32_t group);
