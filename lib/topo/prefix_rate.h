/* lib/topo/prefix_rate.h: the first stage of limits.handshakes_per_prefix. It drops the Initials of
 * a network that floods the node, before QUIC spends any time on them. The lcores and the XDP
 * program share this code, so it uses no library.
 *
 * The exact limit is in lib/quic/admit.c, which knows whether a client has proved its address. This
 * stage cannot know that. If it dropped everything above the limit, a few forged datagrams would
 * lock out the real clients of a network. So Initials above the limit still pass, up to
 * RN_PREFIX_RATE_SPARE_PER_S for all networks together. QUIC answers them with a Retry.
 *
 * Several cores may use one structure without a lock: a lost update lets one more datagram pass.
 * Any contents are safe. */
#pragma once
#include "topo/block_table.h"

#define RN_PREFIX_RATE_CELLS       8192u
#define RN_PREFIX_RATE_SPARE_PER_S 2000u
/* A client's Initials in one handshake: two for a long ClientHello, two more after a Retry, and one
 * acknowledgement. */
#define RN_PREFIX_RATE_DATAGRAMS 5u
#define RN_PREFIX_RATE_BYTES     1200u /* a shorter datagram starts nothing (RFC 9000, 14.1) */
#define RN_PREFIX_RATE_SECOND    UINT64_C(1000000000)

/* Token buckets that hold one second's tokens, each kept as the time when it is full again. */
struct rn_prefix_rate {
  uint64_t key[2];           /* random */
  volatile uint64_t cost_ns; /* of one datagram of a network; 0: no limit */
  _Alignas(64) uint64_t spare_full_ns;
  _Alignas(64) uint64_t full_ns[2][RN_PREFIX_RATE_CELLS];
};

/* handshakes_per_s: of one network; 0: no limit. */
static inline void rn_prefix_rate_set(struct rn_prefix_rate *r, uint32_t handshakes_per_s) {
  const uint64_t per_s = (uint64_t)handshakes_per_s * RN_PREFIX_RATE_DATAGRAMS;
  r->cost_ns = per_s > 0 ? RN_PREFIX_RATE_SECOND / per_s : 0;
}

/* Whether a datagram of RN_PREFIX_RATE_BYTES or more counts: an Initial of QUIC version 1, or a
 * long header of another version (RFC 9000, 17.2). Packets of established connections never
 * count. */
static inline bool rn_prefix_rate_counts(const uint8_t *head) {
  const bool version_1 = (head[1] | head[2] | head[3]) == 0 && head[4] == 1;
  return (head[0] & 0x80) != 0 && (!version_1 || (head[0] & 0x30) == 0);
}

static inline bool rn_prefix_rate_take(uint64_t *full_ns, uint64_t cost_ns, uint64_t now_ns) {
  const uint64_t after_ns = (*full_ns > now_ns ? *full_ns : now_ns) + cost_ns;
  if (after_ns - now_ns > RN_PREFIX_RATE_SECOND)
    return false;
  *full_ns = after_ns;
  return true;
}

/* Counts a datagram from this source. False: drop it. A network is an IPv4 /24 or an IPv6 /56. Two
 * networks may share a cell by chance, so a network is over its rate only when both of its cells
 * are. */
static inline bool rn_prefix_rate_passes(struct rn_prefix_rate *r, uint8_t family,
                                         struct rn_ip_number source, uint64_t now_ns) {
  const uint64_t h = rn_ip_mark(r->key, family, source, family == 4 ? 24 : 56);
  const uint64_t cost_ns = r->cost_ns, mask = RN_PREFIX_RATE_CELLS - 1;
  const bool first = rn_prefix_rate_take(&r->full_ns[0][h & mask], cost_ns, now_ns);
  const bool second = rn_prefix_rate_take(&r->full_ns[1][h >> 32 & mask], cost_ns, now_ns);
  return first || second ||
         rn_prefix_rate_take(&r->spare_full_ns, RN_PREFIX_RATE_SECOND / RN_PREFIX_RATE_SPARE_PER_S,
                             now_ns);
}
