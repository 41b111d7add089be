/* cluster/gone.c */
#include "cluster/gone.h"

#include <stdlib.h>
#include <string.h>

/* 0: the member has no such tag, or it is no number. */
static uint64_t server_of(const struct rn_member *member) {
  static const struct rn_bin_str key = { RN_GONE_TAG, sizeof(RN_GONE_TAG) - 1 };
  struct rn_bin_str value;
  char digits[17] = "";
  if (!rn_tags_get(&member->about->tags, key, &value) || value.len >= sizeof(digits))
    return 0;
  memcpy(digits, value.p, value.len);
  return strspn(digits, "0123456789abcdef") == value.len ? strtoull(digits, NULL, 16) : 0;
}

static bool lives(const struct rn_members *m, const struct rn_member *member) {
  return member->state == RN_SWIM_ALIVE || member == rn_members_self(m);
}

static uint32_t find(const uint64_t *servers, uint32_t count, uint64_t server) {
  uint32_t at = 0;
  while (at < count && servers[at] != server)
    at++;
  return at;
}

uint32_t rn_gone_list(const struct rn_members *m, uint64_t *out, uint32_t room,
                      uint32_t *left_out) {
  uint32_t count = 0;
  *left_out = 0;
  for (uint32_t i = 0; i < rn_members_count(m); i++) {
    const struct rn_member *member = rn_members_at(m, i);
    const uint64_t server = lives(m, member) ? 0 : server_of(member);
    if (server == 0 || find(out, count, server) < count)
      continue;
    if (count < room)
      out[count++] = server;
    else
      ++*left_out;
  }
  for (uint32_t i = 0; i < rn_members_count(m) && count > 0; i++) {
    const struct rn_member *member = rn_members_at(m, i);
    const uint32_t at = lives(m, member) ? find(out, count, server_of(member)) : count;
    if (at < count)
      out[at] = out[--count];
  }
  return count;
}

const struct rn_member *rn_gone_twin(const struct rn_members *m) {
  const struct rn_member *self = rn_members_self(m);
  const uint64_t own = server_of(self);
  for (uint32_t i = 0; i < rn_members_count(m) && own != 0; i++) {
    const struct rn_member *member = rn_members_at(m, i);
    if (member != self && member->state == RN_SWIM_ALIVE && server_of(member) == own)
      return member;
  }
  return NULL;
}
