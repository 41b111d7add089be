/* dataplane/net/send_share.c */
#include "dataplane/net/send_share.h"

#include "topo/block_table.h"

#define FADE_SHIFT  27U /* what a peer holds is halved every 134 ms */
#define QUIET_NS    UINT64_C(1000000000)
#define PROBES      16U
#define PORT_STRIDE 633U /* spreads the ports of one host over the table */

struct rn_send_share *rn_send_share_of(struct rn_send_shares *all, const uint64_t key[2],
                                       const struct rn_addr *peer, uint64_t now_ns) {
  const uint64_t hash = rn_ip_mark(key, peer->family, rn_ip_number(peer->family, peer->ip),
                                   peer->family == 4 ? 32 : 128);
  const uint64_t mark = (hash >> 8U) + ((uint64_t)peer->port * PORT_STRIDE);
  struct rn_send_share *unused = NULL;
  for (uint64_t i = 0; i < PROBES; i++) {
    struct rn_send_share *s = &all->of[(mark + i) % RN_SEND_SHARE_PEERS];
    if (s->peer == mark)
      return s;
    if (unused == NULL && (s->peer == 0 || now_ns - s->sent_ns >= QUIET_NS) && now_ns >= s->late_ns)
      unused = s;
  }
  if (unused == NULL)
    return &all->of[mark % RN_SEND_SHARE_PEERS];
  *unused = (struct rn_send_share){ .peer = mark };
  return unused;
}

static uint32_t less(uint32_t a, uint32_t b) { return a > b ? a - b : 0; }

static uint32_t held(const struct rn_send_share *s, struct rn_send_level l, uint64_t now_ns) {
  const uint64_t fades = (now_ns >> FADE_SHIFT) - (s->sent_ns >> FADE_SHIFT);
  return fades < 32 ? less(s->held_bytes, less(s->level_bytes, l.used_bytes)) >> fades : 0;
}

uint32_t rn_send_share_allows(const struct rn_send_share *s, struct rn_send_level l,
                              uint32_t datagram_bytes, uint64_t now_ns) {
  const uint32_t holds = held(s, l, now_ns), cost = rn_send_cost(datagram_bytes, 1);
  const uint32_t count = less(less(l.cap_bytes, l.used_bytes) / 4, holds) / cost;
  return count == 0 && now_ns - s->sent_ns >= QUIET_NS ? 1 : count;
}

void rn_send_share_sent(struct rn_send_share *s, struct rn_send_level before,
                        struct rn_send_level after, uint64_t now_ns) {
  s->held_bytes = held(s, before, now_ns) + less(after.used_bytes, before.used_bytes);
  s->level_bytes = after.used_bytes;
  s->sent_ns = now_ns;
}
