/* cluster/partition.c */
#include "cluster/partition.h"

#include <string.h>

struct failures {
  uint32_t count;
  uint64_t first_ns; /* when the first of them failed */
};

static bool counts(const struct rn_member *member, uint64_t from_ns) {
  return !member->alias && member->state != RN_SWIM_LEFT &&
         (member->state != RN_SWIM_FAILED || member->since_ns >= from_ns);
}

static struct failures count_failed(const struct rn_members *m, uint64_t from_ns) {
  struct failures s = { .first_ns = UINT64_MAX };
  if (rn_members_stats(m)->by_state[RN_SWIM_FAILED] == 0)
    return s;
  for (uint32_t i = 0; i < rn_members_count(m); i++) {
    const struct rn_member *member = rn_members_at(m, i);
    if (member->state != RN_SWIM_FAILED || !counts(member, from_ns))
      continue;
    s.count++;
    s.first_ns = member->since_ns < s.first_ns ? member->since_ns : s.first_ns;
  }
  return s;
}

static bool is_many(uint32_t out, uint32_t all) {
  return out >= RN_PARTITION_MIN && out >= (all + RN_PARTITION_SHARE - 1) / RN_PARTITION_SHARE;
}

static bool is_minority(const struct rn_partition *p, const struct rn_members *m,
                        uint64_t from_ns) {
  const struct rn_member *first = NULL; /* by id */
  if (p->reached != p->out)
    return p->reached < p->out;
  for (uint32_t i = 0; i < rn_members_count(m); i++) {
    const struct rn_member *member = rn_members_at(m, i);
    if (counts(member, from_ns) &&
        (first == NULL || strcmp(member->about->id, first->about->id) < 0))
      first = member;
  }
  return first == NULL || first->state != RN_SWIM_ALIVE;
}

bool rn_partition_look(struct rn_partition *p, const struct rn_members *m, uint64_t now_ns,
                       uint64_t window_ns) {
  const struct rn_partition was = *p;
  const bool lasting = was.state == RN_PARTITION_PARTITIONED;
  const uint64_t window_from_ns = now_ns > window_ns ? now_ns - window_ns : 0;
  const uint64_t from_ns = lasting && was.from_ns < window_from_ns ? was.from_ns : window_from_ns;
  const struct failures s = count_failed(m, from_ns);
  const uint64_t *by_state = rn_members_stats(m)->by_state;
  const uint32_t alive = (uint32_t)by_state[RN_SWIM_ALIVE];
  const uint32_t out = (uint32_t)by_state[RN_SWIM_SUSPECT] + s.count, all = alive + out;
  *p = (struct rn_partition){ .reached = alive, .out = out };
  if (is_many(s.count, all)) {
    p->state = RN_PARTITION_PARTITIONED;
    p->from_ns = s.first_ns;
  } else if (is_many(out, all)) {
    p->state = RN_PARTITION_SUSPECT;
  }
  p->minority = p->state != RN_PARTITION_HEALTHY && is_minority(p, m, from_ns);
  return p->state != was.state || p->minority != was.minority;
}
