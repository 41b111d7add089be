/* cluster/kring.c */
#include "cluster/kring.h"

#include <string.h>

#include "util/hash.h"

void rn_kring_places(struct rn_bin_str id, uint64_t ring[RN_KRING]) {
  for (uint8_t i = 0; i < RN_KRING; i++) {
    const uint8_t key[16] = { 'k', 'r', 'i', 'n', 'g', i }; /* the same at every node */
    ring[i] = rn_siphash(key, id.p, id.len);
  }
}

static bool among(struct rn_member *const *some, uint32_t n, const struct rn_member *member) {
  for (uint32_t i = 0; i < n; i++)
    if (some[i] == member)
      return true;
  return false;
}

static bool stands(const struct rn_member *member) { return member->state <= RN_SWIM_SUSPECT; }

/* The nearest member after `of` on the ring, or before it, that takes part and is not in some[]. */
static struct rn_member *nearest_on(const struct rn_members *m, const struct rn_member *of,
                                    uint32_t ring, bool after, rn_kring_counts *counts,
                                    struct rn_member *const *some, uint32_t n) {
  const struct rn_order *o = rn_members_order(m, ring);
  const uint32_t from = rn_order_find(o, of->about->ring[ring]);
  for (uint32_t i = 0; i < o->count; i++) {
    struct rn_member *member = rn_order_at(o, (after ? from + i : from + o->count - i) % o->count);
    if (member != of && stands(member) && (counts == NULL || counts(member)) &&
        !among(some, n, member))
      return member;
  }
  return NULL;
}

uint32_t rn_kring_watched(const struct rn_members *m, const struct rn_member *of,
                          rn_kring_counts *counts, struct rn_member **out) {
  uint32_t n = 0;
  for (uint32_t ring = 0; ring < RN_KRING; ring++) {
    struct rn_member *member = nearest_on(m, of, ring, true, counts, out, n);
    if (member != NULL)
      out[n++] = member;
  }
  return n;
}

uint32_t rn_kring_watchers(const struct rn_members *m, const struct rn_member *member,
                           rn_kring_counts *counts, bool behind, struct rn_member **out) {
  uint32_t n = 0;
  for (uint32_t ring = 0; ring < RN_KRING; ring++) {
    struct rn_member *watcher = nearest_on(m, member, ring, false, counts, NULL, 0);
    if (watcher != NULL && behind)
      watcher = nearest_on(m, watcher, ring, false, counts, NULL, 0);
    if (watcher != NULL && watcher != member && !among(out, n, watcher))
      out[n++] = watcher;
  }
  return n;
}

/* Distance on each ring from `of` to the next member that takes part. `of` watches the members in
 * between. */
static void reaches(const struct rn_members *m, const struct rn_member *of, rn_kring_counts *counts,
                    uint64_t reach[RN_KRING]) {
  for (uint32_t ring = 0; ring < RN_KRING; ring++) {
    const struct rn_member *next = nearest_on(m, of, ring, true, counts, NULL, 0);
    reach[ring] = next != NULL ? next->about->ring[ring] - of->about->ring[ring] : UINT64_MAX;
  }
}

/* Whether the member is within reach on one of the first `rings` rings. */
static bool within(const uint64_t at[RN_KRING], const struct rn_member *member,
                   const uint64_t reach[RN_KRING], uint32_t rings) {
  for (uint32_t ring = 0; ring < rings; ring++)
    if (member->about->ring[ring] - at[ring] < reach[ring])
      return true;
  return false;
}

uint32_t rn_kring_kept(const struct rn_members *m, const struct rn_member *of,
                       rn_kring_counts *counts, struct rn_member **out, uint32_t cap) {
  uint64_t reach[RN_KRING];
  uint32_t n = 0;
  reaches(m, of, counts, reach);
  for (uint32_t ring = 0; ring < RN_KRING && counts != NULL; ring++) {
    const struct rn_order *o = rn_members_order(m, ring);
    const uint32_t from = rn_order_find(o, of->about->ring[ring]);
    for (uint32_t i = 0; i < o->count; i++) {
      struct rn_member *member = rn_order_at(o, (from + i) % o->count);
      if (member->about->ring[ring] - of->about->ring[ring] >= reach[ring]) /* wraps around */
        break;
      if (member == of || !stands(member) || counts(member) ||
          within(of->about->ring, member, reach, ring))
        continue;
      if (n < cap)
        out[n] = member;
      n++;
    }
  }
  return n;
}

void rn_kring_find_subjects(const struct rn_members *m, const struct rn_member *of,
                            rn_kring_counts *counts, struct rn_kring_subjects *out) {
  struct rn_member *watched[RN_KRING];
  *out = (struct rn_kring_subjects){ .takes_part = counts == NULL || counts(of) };
  if (!out->takes_part)
    return;
  out->watched_count = rn_kring_watched(m, of, counts, watched);
  for (uint32_t i = 0; i < out->watched_count; i++)
    out->watched[i] = watched[i]->about->ring[0];
  memcpy(out->at, of->about->ring, sizeof(out->at));
  if (counts != NULL)
    reaches(m, of, counts, out->reach);
}

bool rn_kring_is_subject(const struct rn_kring_subjects *e, const struct rn_member *member,
                         rn_kring_counts *counts) {
  if (!e->takes_part || member->about->ring[0] == e->at[0] || !stands(member))
    return false;
  if (counts != NULL && !counts(member))
    return within(e->at, member, e->reach, RN_KRING);
  for (uint32_t i = 0; i < e->watched_count; i++)
    if (e->watched[i] == member->about->ring[0])
      return true;
  return false;
}
