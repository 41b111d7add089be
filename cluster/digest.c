/* cluster/digest.c */
#include "cluster/digest.h"

#include "cluster/members.h"

uint64_t rn_digest_key(const struct rn_member *member) {
  return member->about->ring[0] >> (64 - RN_DIGEST_KEY_BITS);
}

uint64_t rn_digest_version(const struct rn_member *member) {
  return (member->incarnation << 2 | member->state) % RN_DIGEST_END;
}

/* The last step of SplitMix64. */
static uint64_t scramble(uint64_t x) {
  x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
  x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
  return x ^ x >> 31;
}

void rn_digest_toggle(struct rn_digest *d, const struct rn_member *member) {
  if (member->alias || member->state > RN_SWIM_SUSPECT)
    return;
  const uint64_t hash = scramble(member->about->ring[0] ^ rn_digest_version(member));
  d->all ^= hash;
  d->groups[member->about->ring[0] >> (64 - RN_DIGEST_BITS)] ^= hash;
}

uint64_t rn_digest_sum(const struct rn_digest *d, uint32_t bits, uint32_t group) {
  const uint32_t each = RN_DIGEST_GROUPS >> bits;
  uint64_t sum = 0;
  for (uint32_t i = 0; i < each; i++)
    sum ^= d->groups[group * each + i];
  return sum;
}
