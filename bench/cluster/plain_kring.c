/* bench/cluster/plain_kring.c: replaces cluster/kring.c in plain SWIM: a cluster without fixed
 * watchers, where probe targets are chosen only at random. */
#include "cluster/kring.h"

#include "util/hash.h"

/* Members are identified by these hashes in plain SWIM too. */
void rn_kring_places(struct rn_bin_str id, uint64_t ring[RN_KRING]) {
  for (uint8_t i = 0; i < RN_KRING; i++) {
    const uint8_t key[16] = { 'k', 'r', 'i', 'n', 'g', i };
    ring[i] = rn_siphash(key, id.p, id.len);
  }
}

uint32_t rn_kring_watched(const struct rn_members *m, const struct rn_member *of,
                          rn_kring_counts *counts, struct rn_member **out) {
  (void)m;
  (void)of;
  (void)counts;
  (void)out;
  return 0;
}

uint32_t rn_kring_kept(const struct rn_members *m, const struct rn_member *of,
                       rn_kring_counts *counts, struct rn_member **out, uint32_t cap) {
  (void)cap;
  return rn_kring_watched(m, of, counts, out);
}

uint32_t rn_kring_watchers(const struct rn_members *m, const struct rn_member *member,
                           rn_kring_counts *counts, bool behind, struct rn_member **out) {
  (void)behind;
  return rn_kring_watched(m, member, counts, out);
}

void rn_kring_find_subjects(const struct rn_members *m, const struct rn_member *of,
                            rn_kring_counts *counts, struct rn_kring_subjects *out) {
  (void)m;
  (void)of;
  (void)counts;
  *out = (struct rn_kring_subjects){ .takes_part = false };
}

bool rn_kring_is_subject(const struct rn_kring_subjects *e, const struct rn_member *member,
                         rn_kring_counts *counts) {
  (void)member;
  (void)counts;
  return e->takes_part;
}
