/* dataplane/net/parse.h: parses a received frame. */
#pragma once
#include "dataplane/net/net.h"
#include "quic/quic.h"

#define RN_ICMP_TOO_BIG  0x0304u /* type and code: fragmentation needed */
#define RN_ICMP6_TOO_BIG 2u      /* type */
#define RN_ICMP_NO_PORT  0x0303U /* type and code: port unreachable */
#define RN_ICMP6_NO_PORT 0x0104U

enum rn_net_kind {
  RN_NET_DROP, /* counted under its reason */
  RN_NET_UDP,  /* d: a datagram for us */
  RN_NET_ARP,  /* d->data: the ARP packet */
  RN_NET_NDP, /* d->data: the ICMPv6 message, of type 135 or 136; d->path: its addresses, ports 0 */
  RN_NET_ECHO,    /* owned mode; d->data: the ICMP message, d->path: its addresses, ports 0 */
  RN_NET_TOO_BIG, /* d: as with RN_NET_ECHO. Our packet was too big, or its port is closed */
};

/* What the frame's headers say besides the datagram. */
struct rn_net_meta {
  const uint8_t *src_mac; /* 6 bytes, in the frame */
  uint8_t hop_limit;      /* or TTL */
  bool dst_multicast;     /* IPv6: sent to a group */
};

/* Parses frame[0..len); any bytes are safe. The UDP checksum is not checked: frames from a virtual
 * interface carry unfinished ones, and AEAD (RFC 9001) protects better. d->data points into the
 * frame. After RN_NET_ARP only d->data, d->len and m->src_mac are valid. After RN_NET_DROP nothing
 * in d or m is valid. */
enum rn_net_kind rn_net_parse(const struct rn_net_if *nif, struct rn_stats_net *st,
                              const uint8_t *frame, uint32_t len, struct rn_dgram *d,
                              struct rn_net_meta *m);

/* For a frame that rn_net_parse dropped: counts a plain datagram for our UDP port that has only its
 * MAC address or only its IP address wrong. True in the second case, with that address in *dst. Any
 * bytes are safe. */
bool rn_net_stray(const struct rn_net_if *nif, struct rn_stats_net *st, const uint8_t *frame,
                  uint32_t len, struct rn_addr *dst);
