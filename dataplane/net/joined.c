/* dataplane/net/joined.c */
#include "dataplane/net/joined.h"

#include "dataplane/net/sum.h"

#define HDR4_BYTES (RN_ETH_BYTES + RN_IP4_BYTES + RN_UDP_BYTES)
#define HDR6_BYTES (RN_ETH_BYTES + RN_IP6_BYTES + RN_UDP_BYTES)

size_t rn_joined_hdr_bytes(const uint8_t *frame, size_t len) {
  if (len < HDR4_BYTES)
    return 0;
  const uint8_t *ip = frame + RN_ETH_BYTES;
  switch (rn_get16(frame + 12)) {
  case RN_ETHERTYPE_IP4:
    return ip[0] == 0x45 && ip[9] == RN_IPPROTO_UDP && (rn_get16(ip + 6) & 0x3fff) == 0 ? HDR4_BYTES
                                                                                        : 0;
  case RN_ETHERTYPE_IP6:
    return len >= HDR6_BYTES && ip[6] == RN_IPPROTO_UDP ? HDR6_BYTES : 0;
  default:
    return 0;
  }
}

bool rn_joined_same(const uint8_t *a, const uint8_t *b, size_t hdr_bytes) {
  if (hdr_bytes == HDR4_BYTES) /* without total length, header checksum, UDP length and checksum */
    return memcmp(a, b, 16) == 0 && memcmp(a + 18, b + 18, 6) == 0 &&
           memcmp(a + 26, b + 26, 12) == 0;
  return memcmp(a, b, 18) == 0 && memcmp(a + 20, b + 20, 38) == 0;
}

void rn_joined_set_len(uint8_t *hdr, size_t hdr_bytes, size_t len) {
  uint8_t *ip = hdr + RN_ETH_BYTES, *udp = hdr + hdr_bytes - RN_UDP_BYTES;
  const size_t total = RN_UDP_BYTES + len, ip_bytes = hdr_bytes == HDR4_BYTES ? 4 : 16;
  if (hdr_bytes == HDR4_BYTES) {
    rn_put16(ip + 2, (uint16_t)(RN_IP4_BYTES + total));
    rn_put16(ip + 10, 0);
    const uint16_t sum = rn_net_sum_fold(rn_net_sum(ip, RN_IP4_BYTES, 0));
    memcpy(ip + 10, &sum, sizeof(sum));
  } else {
    rn_put16(ip + 4, (uint16_t)total);
  }
  rn_put16(udp + 4, (uint16_t)total);
  /* The addresses lie right in front of the UDP header, in both versions of IP. */
  const uint16_t sum = (uint16_t)~rn_net_sum_fold(rn_net_sum_pseudo(
      udp - 2 * ip_bytes, udp - ip_bytes, ip_bytes, RN_IPPROTO_UDP, (uint32_t)total));
  memcpy(udp + 6, &sum, sizeof(sum));
}
