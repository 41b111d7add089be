/* dataplane/net/icmp.h: echo in owned mode, RFC 792 and RFC 4443 section 4, and
 * messages that a packet was too big. No ICMP error is ever sent. */
#pragma once
#include "dataplane/net/net.h"
#include "dataplane/net/parse.h"

/* The limit for answers: RN_ICMP_RATE a second, bursts of RN_ICMP_BURST. Zeroed at start. */
#define RN_ICMP_RATE  1000u
#define RN_ICMP_BURST 100u
struct rn_icmp {
  uint64_t full_ns; /* when all of the burst may be used again */
};

/* Takes one from that limit. False: it is reached. */
bool rn_icmp_allows(struct rn_icmp *ic, uint64_t now_ns);

/* Handles the ICMP or ICMPv6 message d; any bytes are safe. Returns the length of the frame written
 * to out[0..cap), 0: none. The answer goes to the MAC address from which the request came. */
size_t rn_icmp_rx(const struct rn_net_if *nif, struct rn_icmp *ic, struct rn_stats_net *st,
                  uint64_t now_ns, const struct rn_dgram *d, const struct rn_net_meta *m,
                  uint8_t *out, size_t cap);

/* Reads a message of kind RN_NET_TOO_BIG (RFC 1191 section 4, RFC 4443 section 3.2); any bytes are
 * safe. True: it quotes a UDP datagram from one of our addresses. *quoted is then the start of its
 * payload, with its path as we sent it, and *most_bytes the longest payload that fits, or 0 for
 * "port unreachable". */
bool rn_icmp_too_big(const struct rn_net_if *nif, const struct rn_dgram *d, struct rn_dgram *quoted,
                     uint32_t *most_bytes);
