/* cluster/kring.h: which member watches which. The members stand on RN_KRING rings. Their order on
 * a ring follows from their ids alone, and is different on each ring. Each member watches the next
 * member on each ring (Suresh et al., "Stable and consistent membership at scale with Rapid",
 * 2018).
 *
 * So all members have the same number of watchers, and each knows its watchers without a message.
 * When a member joins or leaves, only its neighbours change. */
#pragma once
#include <stdint.h>

#include "cluster/members.h"

/* Computes the places of a member on the rings from its id. */
void rn_kring_places(struct rn_bin_str id, uint64_t ring[RN_KRING]);

/* Whether a member takes part in the rings; NULL: all do. Failed and Left members never do. */
typedef bool rn_kring_counts(const struct rn_member *member);

/* Fills out[0..RN_KRING) with the members that `of` watches: the next one on each ring, without
 * duplicates. `of` must take part itself. Returns how many there are: fewer than RN_KRING in a
 * small cluster. This function and those below search the sorted rings, and then step over the
 * members that take no part. */
uint32_t rn_kring_watched(const struct rn_members *m, const struct rn_member *of,
                          rn_kring_counts *counts, struct rn_member **out);

/* A member that takes no part is watched too. On each ring, its watcher is the nearest preceding
 * member that takes part. Fills out[0..cap) with the members that `of` watches in this way, without
 * duplicates. Returns how many there are, which may be more than cap. */
uint32_t rn_kring_kept(const struct rn_members *m, const struct rn_member *of,
                       rn_kring_counts *counts, struct rn_member **out, uint32_t cap);

/* Fills out[0..RN_KRING) with the watchers of a member: on each ring, the nearest preceding member
 * that takes part, without duplicates. behind: take the member before that watcher instead. Returns
 * how many there are. */
uint32_t rn_kring_watchers(const struct rn_members *m, const struct rn_member *member,
                           rn_kring_counts *counts, bool behind, struct rn_member **out);

/* The members that one member watches, in either of these two ways. It stays valid when members are
 * removed, but does not follow changes. */
struct rn_kring_subjects {
  bool takes_part;            /* else it watches nothing */
  uint64_t at[RN_KRING];      /* its places on the rings */
  uint64_t reach[RN_KRING];   /* distance from there to the next member that takes part */
  uint64_t watched[RN_KRING]; /* ring[0] of each member that rn_kring_watched gives */
  uint32_t watched_count;
};
/* Fills *out with what `of` watches now. */
void rn_kring_find_subjects(const struct rn_members *m, const struct rn_member *of,
                            rn_kring_counts *counts, struct rn_kring_subjects *out);
/* Whether the member is among the subjects in *e. Takes constant time. counts: as given to
 * rn_kring_find_subjects. */
bool rn_kring_is_subject(const struct rn_kring_subjects *e, const struct rn_member *member,
                         rn_kring_counts *counts);
/* Whether `of` watches the member. */
static inline bool rn_kring_watches(const struct rn_members *m, const struct rn_member *of,
                                    const struct rn_member *member, rn_kring_counts *counts) {
  struct rn_kring_subjects e;
  rn_kring_find_subjects(m, of, counts, &e);
  return rn_kring_is_subject(&e, member, counts);
}
