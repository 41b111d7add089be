/* dataplane/port/packet_ring.c */
#include "dataplane/port/packet_ring.h"

#include <linux/if_packet.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <rte_ether.h>
#include <rte_mbuf.h>

#include "dataplane/net/joined.h"
#include "util/err.h"
#include "util/layout.h"

/* Bytes that the kernel puts in front of a frame: headers and address, rounded up, see
 * tpacket_rcv(). */
#define SLOT_HDR_BYTES 96u
#define PAGE_BYTES     4096u
#define SEGMENTS_MAX   128u /* in a joined frame, as the kernel has it */

#ifndef VIRTIO_NET_HDR_GSO_UDP_L4
#define VIRTIO_NET_HDR_GSO_UDP_L4 5
#endif

uint32_t rn_packet_ring_slot_bytes(uint16_t mtu) {
  return (uint32_t)rn_double_to(2048, SLOT_HDR_BYTES + RN_ETH_BYTES + RN_VLAN_BYTES + mtu);
}

static bool kernel_is_since_6_2(void) {
  struct utsname u;
  int major = 0, minor = 0;
  return uname(&u) == 0 && sscanf(u.release, "%d.%d", &major, &minor) == 2 &&
         (major > 6 || (major == 6 && minor >= 2));
}

int rn_packet_ring_open(struct rn_packet_ring *r, int fd, uint32_t slot_count, uint16_t mtu) {
  const uint32_t slot = rn_packet_ring_slot_bytes(mtu);
  const uint32_t block = slot > PAGE_BYTES ? slot : PAGE_BYTES;
  const struct tpacket_req req = { .tp_block_size = block,
                                   .tp_block_nr = slot_count * slot / block,
                                   .tp_frame_size = slot,
                                   .tp_frame_nr = slot_count };
  const int version = TPACKET_V2, on = 1;
  r->has_vnet_hdr = kernel_is_since_6_2();
  if (setsockopt(fd, SOL_PACKET, PACKET_VERSION, &version, sizeof(version)) != 0 ||
      (r->has_vnet_hdr && (setsockopt(fd, SOL_PACKET, PACKET_VNET_HDR, &on, sizeof(on)) != 0 ||
                           /* Keep frames that are longer than a slot. */
                           setsockopt(fd, SOL_PACKET, PACKET_COPY_THRESH, &on, sizeof(on)) != 0)) ||
      setsockopt(fd, SOL_PACKET, PACKET_RX_RING, &req, sizeof(req)) != 0)
    return RN_ERR_SYS;
  void *slots = mmap(NULL, (size_t)slot_count * slot, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (slots == MAP_FAILED)
    return RN_ERR_SYS;
  r->fd = fd;
  r->slots = slots;
  r->slot_bytes = slot;
  r->slot_count = slot_count;
  r->next = r->len = r->at = 0;
  return RN_OK;
}

void rn_packet_ring_close(struct rn_packet_ring *r) {
  if (r->slots != NULL)
    munmap(r->slots, (size_t)r->slot_count * r->slot_bytes);
  r->slots = NULL;
}

/* ---- joined frames ---- */

/* Takes the frame of slot h for cut(), if it is a joined one. A frame that the kernel kept beside
 * the ring is always read. Otherwise it would be mistaken for the next such frame. */
static bool take_joined(struct rn_packet_ring *r, const struct tpacket2_hdr *h, uint32_t status) {
  if (!r->has_vnet_hdr)
    return false;
  const uint8_t *slot = (const uint8_t *)h + h->tp_mac - sizeof(r->joined.how);
  struct virtio_net_hdr how;
  memcpy(&how, slot, sizeof(how));
  const bool udp =
      how.gso_type == VIRTIO_NET_HDR_GSO_UDP_L4 && (status & TP_STATUS_VLAN_VALID) == 0;
  ssize_t bytes = 0;
  if (status & TP_STATUS_COPY) {
    const size_t most = udp ? sizeof(r->joined) : sizeof(how);
    bytes = read(r->fd, &r->joined, most);
    if (bytes < 0) /* the kernel reports once that the interface was down: read again */
      bytes = read(r->fd, &r->joined, most);
  } else if (udp && h->tp_len == h->tp_snaplen) { /* else the socket's buffer was full */
    bytes = (ssize_t)(sizeof(how) + h->tp_snaplen);
    memcpy(&r->joined, slot, (size_t)bytes);
  }
  if (!udp || bytes <= (ssize_t)sizeof(how))
    return false;
  const uint32_t len = (uint32_t)((size_t)bytes - sizeof(how)), most = r->joined.how.gso_size;
  const uint32_t hdr = (uint32_t)rn_joined_hdr_bytes(r->joined.frame, len);
  if (hdr == 0 || most == 0 || hdr + most > r->slot_bytes || len > hdr + most * SEGMENTS_MAX)
    return false;
  r->hdr_bytes = r->at = hdr;
  r->len = len;
  return true;
}

/* Gives out single frames of the joined one. */
static uint16_t cut(struct rn_packet_ring *r, struct rte_mempool *pool, struct rte_mbuf **m,
                    uint16_t n) {
  uint16_t got = 0;
  while (got < n && r->at < r->len) {
    struct rte_mbuf *b = rte_pktmbuf_alloc(pool);
    if (b == NULL)
      break;
    const uint32_t left = r->len - r->at, most = r->joined.how.gso_size;
    const uint32_t payload = left < most ? left : most;
    uint8_t *to = rte_pktmbuf_mtod(b, uint8_t *);
    memcpy(to, r->joined.frame, r->hdr_bytes);
    rn_joined_set_len(to, r->hdr_bytes, payload);
    memcpy(to + r->hdr_bytes, r->joined.frame + r->at, payload);
    b->data_len = (uint16_t)(r->hdr_bytes + payload);
    b->pkt_len = b->data_len;
    r->at += payload;
    m[got++] = b;
  }
  return got;
}

/* ---- the ring ---- */

/* A copy of slot h; NULL: no buffer is free. The kernel has taken the VLAN tag out of the frame:
 * put it back. */
static struct rte_mbuf *copy(struct rte_mempool *pool, const struct tpacket2_hdr *h,
                             uint32_t status) {
  struct rte_mbuf *b = rte_pktmbuf_alloc(pool);
  if (b == NULL)
    return NULL;
  memcpy(rte_pktmbuf_mtod(b, void *), (const uint8_t *)h + h->tp_mac, h->tp_snaplen);
  b->data_len = (uint16_t)h->tp_snaplen;
  b->pkt_len = h->tp_snaplen;
  b->vlan_tci = h->tp_vlan_tci;
  if (status & TP_STATUS_VLAN_VALID)
    (void)rte_vlan_insert(&b);
  return b;
}

static struct tpacket2_hdr *next_slot(const struct rn_packet_ring *r) {
  return (void *)(r->slots + (size_t)r->next * r->slot_bytes);
}

bool rn_packet_ring_is_empty(const struct rn_packet_ring *r) {
  return (__atomic_load_n(&next_slot(r)->tp_status, __ATOMIC_ACQUIRE) & TP_STATUS_USER) == 0;
}

uint16_t rn_packet_ring_read(struct rn_packet_ring *r, struct rte_mempool *pool,
                             struct rte_mbuf **m, uint16_t n) {
  uint16_t got = cut(r, pool, m, n);
  while (got < n && r->at == r->len) {
    struct tpacket2_hdr *h = next_slot(r);
    const uint32_t status = __atomic_load_n(&h->tp_status, __ATOMIC_ACQUIRE);
    if ((status & TP_STATUS_USER) == 0)
      break;
    if (take_joined(r, h, status)) {
      got = (uint16_t)(got + cut(r, pool, m + got, (uint16_t)(n - got)));
    } else {
      m[got] = copy(pool, h, status);
      if (m[got] != NULL)
        got++;
      else if ((status & TP_STATUS_COPY) == 0)
        break; /* it waits in its slot */
    }
    __atomic_store_n(&h->tp_status, TP_STATUS_KERNEL, __ATOMIC_RELEASE);
    r->next = r->next + 1 < r->slot_count ? r->next + 1 : 0;
  }
  return got;
}
