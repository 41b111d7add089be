/* lib/util/rss.c */
#include "util/rss.h"

#include <string.h>

#define FLOW_BYTES_MAX 36u

uint32_t rn_rss_hash(const uint8_t key[RN_RSS_KEY_MIN], const struct rn_path *path) {
  const size_t n = path->remote.family == 4 ? 4 : 16;
  uint8_t flow[FLOW_BYTES_MAX];
  memcpy(flow, path->remote.ip, n);
  memcpy(flow + n, path->local.ip, n);
  flow[2 * n] = (uint8_t)(path->remote.port >> 8);
  flow[2 * n + 1] = (uint8_t)path->remote.port;
  flow[2 * n + 2] = (uint8_t)(path->local.port >> 8);
  flow[2 * n + 3] = (uint8_t)path->local.port;

  /* Each set bit of the flow adds (xor) the 32 bits of the key that begin at the bit's position. */
  uint32_t hash = 0, window = (uint32_t)key[0] << 24 | (uint32_t)key[1] << 16 |
                              (uint32_t)key[2] << 8 | key[3];
  for (size_t i = 0; i < 2 * n + 4; i++) {
    for (int bit = 7; bit >= 0; bit--) {
      if (flow[i] >> bit & 1)
        hash ^= window;
      window = window << 1 | (key[i + 4] >> bit & 1);
    }
  }
  return hash;
}

uint16_t rn_rss_queue(const struct rn_rss *rss, const struct rn_path *path) {
  return rss->table[rn_rss_hash(rss->key, path) & (rss->entries - 1)];
}

/* The hash is linear. So the 32 ports that differ only in their low five bits select the entries
 * e ^ steps[i], where only e depends on the peer. Each such set gets the queues in turn. */
bool rn_rss_cover(struct rn_rss *rss, uint16_t queues, uint8_t family) {
  bool is_step[RN_RSS_TABLE_MAX] = { false }, is_set[RN_RSS_TABLE_MAX] = { false };
  uint32_t steps[32], count = 0, turn = 0;
  for (uint16_t port = 0; port < 32; port++) {
    const struct rn_path path = { .local.port = port, .remote.family = family };
    const uint32_t step = rn_rss_hash(rss->key, &path) & (rss->entries - 1);
    if (!is_step[step])
      steps[count++] = step;
    is_step[step] = true;
  }
  if (count < queues)
    return false;
  for (uint32_t e = 0; e < rss->entries; e++) {
    if (is_set[e])
      continue;
    for (uint32_t i = 0; i < count; i++) {
      is_set[e ^ steps[i]] = true;
      rss->table[e ^ steps[i]] = (uint16_t)(turn++ % queues);
    }
  }
  return true;
}
