/* cluster/registry_why.c: says why a route has no worker, and why a member gets no calls. */
#include <inttypes.h>
#include <stdio.h>

#include "cluster/registry.h"
#include "cluster/worker_tags.h"

static uint32_t alive_with(const struct rn_members *m, const struct rn_tags *want) {
  uint32_t n = 0;
  for (uint32_t i = 0; i < rn_members_count(m); i++) {
    const struct rn_member *member = rn_members_at(m, i);
    n += member != rn_members_self(m) && member->state == RN_SWIM_ALIVE && !member->alias &&
         rn_tags_match(&member->about->tags, want);
  }
  return n;
}

void rn_registry_why_empty(const struct rn_tags *want, const struct rn_members *m, char *out,
                           size_t bytes) {
  const struct rn_tags none = { 0 };
  const uint32_t alive = alive_with(m, &none), fit = alive_with(m, want);
  struct rn_bin_str key, value;
  uint16_t at = 0;
  if (alive == 0) {
    snprintf(out, bytes, "no other member is alive");
    return;
  }
  if (fit > 0) {
    snprintf(out, bytes,
             "the members that have its tags (%" PRIu32 ") take no new calls: they also have the "
             "tag draining, or weight=0",
             fit);
    return;
  }
  while (rn_tags_next(want, &at, &key, &value)) {
    struct rn_tags one = { 0 };
    if (rn_tags_set(&one, key, value) != 0 || alive_with(m, &one) > 0)
      continue;
    snprintf(out, bytes, "none of the other members (%" PRIu32 " alive) has the tag %.*s=%.*s",
             alive, (int)key.len, (const char *)key.p, (int)value.len, (const char *)value.p);
    return;
  }
  snprintf(out, bytes, "none of the other members (%" PRIu32 " alive) has all of its tags", alive);
}

/* The first tag that the member lacks. False: it has all. */
static bool why_tags(const struct rn_tags *want, const struct rn_tags *has, char *out,
                     size_t bytes) {
  struct rn_bin_str key, value, other;
  uint16_t at = 0;
  while (rn_tags_next(want, &at, &key, &value)) {
    struct rn_tags one = { 0 };
    if (rn_tags_set(&one, key, value) != 0 || rn_tags_match(has, &one))
      continue;
    if (rn_tags_get(has, key, &other))
      snprintf(out, bytes, "has the tag %.*s=%.*s, not %.*s", (int)key.len, (const char *)key.p,
               (int)other.len, (const char *)other.p, (int)value.len, (const char *)value.p);
    else
      snprintf(out, bytes, "lacks the tag %.*s=%.*s", (int)key.len, (const char *)key.p,
               (int)value.len, (const char *)value.p);
    return true;
  }
  return false;
}

bool rn_registry_why_not(const struct rn_tags *want, const struct rn_member *member, char *out,
                         size_t bytes) {
  bool bad;
  if (member->alias || member->state == RN_SWIM_LEFT)
    return false;
  if (why_tags(want, &member->about->tags, out, bytes))
    return true;
  const char *why = member->state == RN_SWIM_SUSPECT                    ? "is suspect"
                    : member->state == RN_SWIM_FAILED                   ? "has failed"
                    : rn_worker_draining(&member->about->tags)          ? "has the tag draining"
                    : rn_worker_weight(&member->about->tags, &bad) == 0 ? "has the tag weight=0"
                                                                        : NULL;
  if (why != NULL)
    snprintf(out, bytes, "%s", why);
  return why != NULL;
}
