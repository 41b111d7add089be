/* dataplane/net/build.c: from the inside out: UDP, IP, Ethernet, each in front of the last. */
#include "dataplane/net/build.h"

#include <arpa/inet.h>
#include <endian.h>

#include "dataplane/net/sum.h"

#define HOP_LIMIT 64

static size_t ip_bytes(uint8_t family) { return family == 4 ? RN_IP4_BYTES : RN_IP6_BYTES; }

size_t rn_net_udp_hdr_bytes(const struct rn_net_if *nif, uint8_t family) {
  return RN_ETH_BYTES + (nif->vlan != 0 ? RN_VLAN_BYTES : 0) + ip_bytes(family) + RN_UDP_BYTES;
}

uint8_t *rn_net_build_eth(const struct rn_net_if *nif, const uint8_t dst_mac[6], uint16_t type,
                          uint8_t *p) {
  p -= 2;
  rn_put16(p, type);
  if (nif->vlan != 0) {
    p -= RN_VLAN_BYTES;
    rn_put16(p, RN_ETHERTYPE_VLAN);
    rn_put16(p + 2, nif->vlan);
  }
  p -= 12;
  memcpy(p, dst_mac, 6);
  memcpy(p + 6, nif->mac, 6);
  return p;
}

/* Headers are put together in registers, and checksums computed from there. Reading back bytes that
 * several smaller writes have just stored would stall the processor. */

/* Four 16-bit fields in network order. */
static uint64_t fields(uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
  return htobe64((uint64_t)a << 48 | (uint64_t)b << 32 | (uint64_t)c << 16 | d);
}

/* RFC 791; ECN: RFC 3168. */
static uint8_t *ip4(const uint8_t *src, const uint8_t *dst, uint8_t proto, uint8_t hop_limit,
                    uint8_t ecn, uint8_t *l4, size_t len) {
  uint8_t *b = l4 - RN_IP4_BYTES;
  const uint64_t first = fields(0x4500u | ecn, (uint16_t)(RN_IP4_BYTES + len), 0, 0x4000 /* DF */);
  const uint32_t ttl = htons((uint16_t)(hop_limit << 8 | proto));
  const uint32_t sum =
      rn_net_sum_fold(rn_net_sum_add(rn_net_sum_pseudo(src, dst, 4, 0, 0) + ttl, first));
  const uint32_t second = ttl | sum << 16;
  memcpy(b, &first, 8);
  memcpy(b + 8, &second, 4);
  memcpy(b + 12, src, 4);
  memcpy(b + 16, dst, 4);
  return b;
}

/* RFC 8200. */
static uint8_t *ip6(const uint8_t *src, const uint8_t *dst, uint8_t proto, uint8_t hop_limit,
                    uint8_t ecn, uint32_t flow, uint8_t *l4, size_t len) {
  uint8_t *b = l4 - RN_IP6_BYTES;
  b[0] = 0x60;
  b[1] = (uint8_t)((uint32_t)ecn << 4 | (flow >> 16 & 0x0f));
  rn_put16(b + 2, (uint16_t)flow);
  rn_put16(b + 4, (uint16_t)len);
  b[6] = proto;
  b[7] = hop_limit;
  memcpy(b + 8, src, 16);
  memcpy(b + 24, dst, 16);
  return b;
}

/* The IPv6 flow label (RFC 6437 section 3): 20 bits that are the same for all packets of a path,
 * and tell nothing about it. */
static uint32_t flow_label(uint32_t key, const struct rn_path *path) {
  uint64_t w[4], h = key | 1;
  memcpy(w, path->local.ip, 16);
  memcpy(w + 2, path->remote.ip, 16);
  for (int i = 0; i < 4; i++)
    h = (h ^ w[i]) * 0x9e3779b97f4a7c15u, h ^= h >> 29;
  h = (h ^ ((uint64_t)path->local.port << 16 | path->remote.port)) * 0x9e3779b97f4a7c15u;
  return (uint32_t)(h >> 44);
}

/* 0 would say: no checksum. */
static uint16_t udp_sum(const uint8_t *p, size_t len, uint64_t acc) {
  const uint16_t sum = rn_net_sum_fold(rn_net_sum(p, len, acc));
  return sum == 0 ? 0xffff : sum;
}

__attribute__((always_inline)) static inline uint8_t *
udp_header(const struct rn_path *path, uint8_t *payload, size_t len, bool partial) {
  const uint8_t *src = path->local.ip, *dst = path->remote.ip;
  uint8_t family = path->local.family;
  uint8_t *u = payload - RN_UDP_BYTES;
  size_t total = RN_UDP_BYTES + len;
  uint64_t hdr = fields(path->local.port, path->remote.port, (uint16_t)total, 0);
  const uint64_t pseudo =
      rn_net_sum_pseudo(src, dst, family == 4 ? 4 : 16, RN_IPPROTO_UDP, (uint32_t)total);
  const uint16_t sum = partial ? (uint16_t)~rn_net_sum_fold(pseudo)
                               : udp_sum(payload, len, rn_net_sum_add(pseudo, hdr));
  hdr |= (uint64_t)sum << 48;
  memcpy(u, &hdr, 8);
  return u;
}

__attribute__((always_inline)) static inline uint8_t *
build_udp(const struct rn_net_if *nif, const uint8_t dst_mac[6], const struct rn_path *path,
          uint8_t ecn, uint8_t *payload, size_t len, bool partial) {
  const uint8_t *src = path->local.ip, *dst = path->remote.ip;
  uint8_t family = path->local.family;
  uint8_t *u = udp_header(path, payload, len, partial);
  size_t total = RN_UDP_BYTES + len;
  if (family == 4)
    return rn_net_build_eth(nif, dst_mac, RN_ETHERTYPE_IP4,
                            ip4(src, dst, RN_IPPROTO_UDP, HOP_LIMIT, ecn, u, total));
  uint32_t flow = flow_label(nif->flow_key, path);
  return rn_net_build_eth(nif, dst_mac, RN_ETHERTYPE_IP6,
                          ip6(src, dst, RN_IPPROTO_UDP, HOP_LIMIT, ecn, flow, u, total));
}

uint8_t *rn_net_build_udp(const struct rn_net_if *nif, const uint8_t dst_mac[6],
                          const struct rn_path *path, uint8_t ecn, uint8_t *payload, size_t len) {
  return build_udp(nif, dst_mac, path, ecn, payload, len, false);
}

uint8_t *rn_net_build_udp_partial(const struct rn_net_if *nif, const uint8_t dst_mac[6],
                                  const struct rn_path *path, uint8_t ecn, uint8_t *payload,
                                  size_t len) {
  return build_udp(nif, dst_mac, path, ecn, payload, len, true);
}

void rn_net_renew_udp(const struct rn_path *path, uint8_t *payload, size_t len) {
  (void)udp_header(path, payload, len, false);
}

void rn_net_finish_udp(uint8_t *udp, size_t len) {
  const uint16_t sum = udp_sum(udp, len, 0);
  memcpy(udp + 6, &sum, sizeof(sum));
}

uint8_t *rn_net_build_ip(const struct rn_net_if *nif, const uint8_t dst_mac[6],
                         const struct rn_addr *local, const struct rn_addr *remote, uint8_t proto,
                         uint8_t hop_limit, uint8_t *payload, size_t len) {
  if (local->family == 4)
    return rn_net_build_eth(nif, dst_mac, RN_ETHERTYPE_IP4,
                            ip4(local->ip, remote->ip, proto, hop_limit, 0, payload, len));
  return rn_net_build_eth(nif, dst_mac, RN_ETHERTYPE_IP6,
                          ip6(local->ip, remote->ip, proto, hop_limit, 0, 0, payload, len));
}
