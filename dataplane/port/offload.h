/* dataplane/port/offload.h: frames whose UDP checksum the port completes (rn_port.makes_sums). */
#pragma once
#include <rte_mbuf.h>

#include "dataplane/net/build.h"

/* Marks a frame that rn_net_build_udp_partial has written. */
static inline void rn_offload_ask(struct rte_mbuf *m, uint8_t family, size_t hdr_bytes) {
  const size_t ip_bytes = family == 4 ? RN_IP4_BYTES : RN_IP6_BYTES;
  m->ol_flags = RTE_MBUF_F_TX_UDP_CKSUM | (family == 4 ? RTE_MBUF_F_TX_IPV4 : RTE_MBUF_F_TX_IPV6);
  m->tx_offload =
      rte_mbuf_tx_offload(hdr_bytes - ip_bytes - RN_UDP_BYTES, ip_bytes, RN_UDP_BYTES, 0, 0, 0, 0);
}

/* Completes the UDP checksum, if that was left to the port. */
static inline void rn_offload_finish(struct rte_mbuf *m) {
  const size_t at = (size_t)m->l2_len + m->l3_len;
  if ((m->ol_flags & RTE_MBUF_F_TX_UDP_CKSUM) != 0)
    rn_net_finish_udp(rte_pktmbuf_mtod(m, uint8_t *) + at, m->data_len - at);
  m->ol_flags = 0;
}

/* Puts the headers of the frame `last` in front of the payload in m, and copies its mark. Both
 * payloads start after the headroom, and have the same length. */
static inline void rn_offload_copy_headers(struct rte_mbuf *m, const struct rte_mbuf *last,
                                           size_t hdr_bytes) {
  uint8_t *payload = rte_pktmbuf_mtod(m, uint8_t *);
  const uint8_t *last_payload = rte_pktmbuf_mtod(last, const uint8_t *) + hdr_bytes;
  /* A fixed length is the faster copy. Only IPv6 in a VLAN needs a second cache line. */
  if (hdr_bytes <= 64)
    memcpy(payload - 64, last_payload - 64, 64);
  else
    memcpy(payload - RN_NET_HDR_MAX, last_payload - RN_NET_HDR_MAX, RN_NET_HDR_MAX);
  m->ol_flags = last->ol_flags;
  m->tx_offload = last->tx_offload;
}
