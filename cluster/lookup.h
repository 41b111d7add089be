/* cluster/lookup.h: finds the members of a table by the hash of a key, such as an id. An entry has
 * four bytes: the member's index in its slab, and as many bits of the hash as fit beside it. The
 * keys stay in the members, so the caller compares them. cluster/members.c keeps two of these. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rn_lookup {
  uint32_t *entries; /* 0: free */
  uint32_t size, count;
  uint32_t idx_mask; /* the bits of an entry that hold its index plus 1 */
};

/* A walk over the members that may have one hash. */
struct rn_lookup_walk {
  uint32_t pos, bits;
};

/* The hash with which a member was added. */
typedef uint64_t rn_lookup_hash(const void *app, uint32_t idx);

/* Bytes needed for the indexes 0..capacity-1, a multiple of 64. capacity: 1..2^20. */
size_t rn_lookup_footprint(uint32_t capacity);
/* Formats mem, which stays the caller's. */
void rn_lookup_init(struct rn_lookup *l, void *mem, uint32_t capacity);

/* Begins a walk. It is valid until the next add or remove. */
struct rn_lookup_walk rn_lookup_begin(const struct rn_lookup *l, uint64_t hash);
/* The next index whose hash may be that of the walk. False: there is none. */
bool rn_lookup_next(const struct rn_lookup *l, struct rn_lookup_walk *w, uint32_t *idx);

/* Adds an index that is not there. */
void rn_lookup_add(struct rn_lookup *l, uint64_t hash, uint32_t idx);
/* Removes an index that is there. hash_of is also called for others, which may have to move. */
void rn_lookup_remove(struct rn_lookup *l, uint32_t idx, rn_lookup_hash *hash_of, const void *app);
