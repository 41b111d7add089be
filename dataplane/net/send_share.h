/* dataplane/net/send_share.h: shares the send buffer of a UDP socket among its peers.
 *
 * The kernel charges a datagram to its socket until it has left the machine. So one peer behind a
 * slow link, or one that has vanished, can fill the buffer, and then nothing goes to any peer.
 *
 * The first half of the buffer is for all peers, and costs no accounting. Above it, a peer may hold
 * a quarter of what is still free (a dynamic threshold). The kernel tells only the level of the
 * whole buffer. So a peer is taken to hold what it has sent, less what the level has fallen since.
 * That estimate fades with time.
 *
 * One lcore owns each object; time is an argument. All zeros is a valid start. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "util/addr.h"

#define RN_SEND_SHARE_PEERS 1024U
#define RN_SEND_SHARE_SKB_BYTES                                                                    \
  1024U /* what the kernel charges for a datagram, beside its payload */

/* A send buffer, as the kernel tells it. */
struct rn_send_level {
  uint32_t used_bytes, cap_bytes;
};

struct rn_send_share {
  uint64_t peer; /* the hash of its address and port */
  uint64_t sent_ns;
  uint32_t held_bytes;  /* after its last send */
  uint32_t level_bytes; /* of the buffer, at that moment */
  uint64_t late_ns;     /* until then its datagrams do not wait for room; set by the caller */
};

struct rn_send_shares {
  struct rn_send_share of[RN_SEND_SHARE_PEERS];
};

static inline uint32_t rn_send_cost(uint32_t payload_bytes, uint32_t datagrams) {
  return payload_bytes + datagrams * RN_SEND_SHARE_SKB_BYTES;
}

/* The cost that may go to any peers, before shares apply. */
static inline uint32_t rn_send_common_room(struct rn_send_level l) {
  return l.used_bytes < l.cap_bytes / 2 ? l.cap_bytes / 2 - l.used_bytes : 0;
}

/* The peer's own share. It joins another peer's share only if the 16 that it may take were all used
 * in the last second. key: random, so that peers cannot choose their share. */
struct rn_send_share *rn_send_share_of(struct rn_send_shares *all, const uint64_t key[2],
                                       const struct rn_addr *peer, uint64_t now_ns);

/* How many datagrams of this size the peer may send now. A peer that has sent none for a second may
 * always try one. */
uint32_t rn_send_share_allows(const struct rn_send_share *s, struct rn_send_level l,
                              uint32_t datagram_bytes, uint64_t now_ns);

/* A send to the peer has changed the buffer from `before` to `after`. */
void rn_send_share_sent(struct rn_send_share *s, struct rn_send_level before,
                        struct rn_send_level after, uint64_t now_ns);
