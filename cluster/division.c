/* cluster/division.c */
#include "cluster/division.h"

#include <string.h>

#include "cluster/balance/worker_set.h"
#include "cluster/worker_tags.h"

static bool group_of(const struct rn_member *member, struct rn_bin_str *out) {
  static const struct rn_bin_str key = { RN_DIRECTOR_TAG, sizeof(RN_DIRECTOR_TAG) - 1 };
  return rn_tags_get(&member->about->tags, key, out);
}

static bool is_in_group(const struct rn_member *member, struct rn_bin_str group) {
  struct rn_bin_str its;
  return member->state == RN_SWIM_ALIVE && !member->alias && group_of(member, &its) &&
         its.len == group.len && memcmp(its.p, group.p, group.len) == 0 &&
         !rn_worker_draining(&member->about->tags);
}

void rn_division_find(struct rn_division *d, const struct rn_members *m) {
  const struct rn_member *self = rn_members_self(m);
  struct rn_bin_str group;
  d->own = rn_bal_key(self->about->id, self->about->id_len);
  d->other_count = 0;
  if (!group_of(self, &group))
    return;
  for (uint32_t i = 0; i < rn_members_count(m) && d->other_count < RN_DIVISION_MAX - 1; i++) {
    const struct rn_member *member = rn_members_at(m, i);
    if (member != self && is_in_group(member, group))
      d->others[d->other_count++] = rn_bal_key(member->about->id, member->about->id_len);
  }
}

uint32_t rn_division_copies(const struct rn_division *d, uint32_t workers, uint32_t room) {
  const uint32_t directors = d->other_count + 1;
  if (workers <= room)
    return directors;
  const uint32_t copies = (uint32_t)((uint64_t)(room - room / 8) * directors / workers);
  return copies > 0 ? copies : 1;
}

/* The finalizer of SplitMix64. All versions in a cluster must compute the same. It is a bijection,
 * so two directors never tie. */
static uint64_t score(uint64_t director, uint64_t worker) {
  uint64_t x = director ^ worker;
  x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
  x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
  return x ^ x >> 31;
}

bool rn_division_takes(const struct rn_division *d, uint32_t copies, uint64_t worker) {
  const uint64_t ours = score(d->own, worker);
  uint32_t higher = 0;
  for (uint32_t i = 0; i < d->other_count && higher < copies; i++)
    higher += score(d->others[i], worker) > ours;
  return higher < copies;
}
