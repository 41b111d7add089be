/* dataplane/net/build.h: writes headers in front of a payload that is already in the buffer to be
 * sent. */
#pragma once
#include "dataplane/net/net.h"

/* Bytes that the functions below write in front of the payload; at most RN_NET_HDR_MAX. */
size_t rn_net_udp_hdr_bytes(const struct rn_net_if *nif, uint8_t family);

/* Writes Ethernet (and VLAN), IP and UDP headers into the bytes in front of payload[0..len).
 * Checksums are computed here, over the payload too. IPv4 gets DF and, as RFC 6864 allows with it,
 * ID 0; IPv6 a flow label of the path. path->local and ->remote are of one family; the caller
 * checked that the packet fits nif->mtu. Returns the frame's first byte. */
uint8_t *rn_net_build_udp(const struct rn_net_if *nif, const uint8_t dst_mac[6],
                          const struct rn_path *path, uint8_t ecn, uint8_t *payload, size_t len);

/* The same, but the UDP checksum covers only the pseudo-header, and the payload is not read. The
 * kernel or the device adds the rest. */
uint8_t *rn_net_build_udp_partial(const struct rn_net_if *nif, const uint8_t dst_mac[6],
                                  const struct rn_path *path, uint8_t ecn, uint8_t *payload,
                                  size_t len);
/* Completes such a checksum. udp[0..len): the UDP header and the payload. */
void rn_net_finish_udp(uint8_t *udp, size_t len);

/* Writes only the UDP header, with its whole checksum. The other headers are the same for all
 * payloads of one length on a path, so the caller may copy them. */
void rn_net_renew_udp(const struct rn_path *path, uint8_t *payload, size_t len);

/* As rn_net_build_udp without UDP, for ICMP messages, whose checksum is filled in already. local
 * and remote have no ports. */
uint8_t *rn_net_build_ip(const struct rn_net_if *nif, const uint8_t dst_mac[6],
                         const struct rn_addr *local, const struct rn_addr *remote, uint8_t proto,
                         uint8_t hop_limit, uint8_t *payload, size_t len);

/* Writes an Ethernet header (and VLAN tag) in front of p; returns its first byte. */
uint8_t *rn_net_build_eth(const struct rn_net_if *nif, const uint8_t dst_mac[6], uint16_t type,
                          uint8_t *p);
