/* dataplane/port/packet_ring.c */
#include "dataplane/port/packet_ring.h"

#include <linux/if_packet.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <rte_ether.h>
#include <rte_mbuf.h>

#include "dataplane/net/joined.h"
#include "dataplane/port/port.h"
#include "sys/cpu.h"
#include "sys/linux.h"
#include "util/err.h"
#include "util/layout.h"

/* Bytes that the kernel puts in front of a frame: headers and address, rounded up, see
 * tpacket_rcv(). */
#define SLOT_HDR_BYTES 96u
/* A block is whole pages. No slot crosses its end. */
#define BLOCK_BYTES  (RN_PAGE_BYTES_MAX > 16384u ? RN_PAGE_BYTES_MAX : 16384u)
#define PAIR_BYTES   3264u /* a slot for two joined datagrams at MTU 1500: they need no read() */
#define SEGMENTS_MAX 128u  /* in a joined frame, as the kernel has it */

#ifndef VIRTIO_NET_HDR_GSO_UDP_L4
#define VIRTIO_NET_HDR_GSO_UDP_L4 5
#endif

uint32_t rn_packet_ring_slot_bytes(uint16_t mtu) {
  return (uint32_t)rn_double_to(2048, SLOT_HDR_BYTES + RN_ETH_BYTES + RN_VLAN_BYTES + mtu);
}

/* Joined frames wait in the socket's buffer, so it has to hold at least what the ring holds. Only
 * CAP_NET_ADMIN gets more than net.core.rmem_max. */
static void size_buffer(struct rn_packet_ring *r, int fd, uint32_t ring_bytes) {
  const int bytes = (int)(2 * ring_bytes);
  r->has_full_buffer = setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof(bytes)) == 0;
  if (!r->has_full_buffer)
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof(bytes));
}

int rn_packet_ring_open(struct rn_packet_ring *r, int fd, uint32_t slot_count, uint16_t mtu) {
  r->frame_bytes = rn_packet_ring_slot_bytes(mtu);
  const uint32_t slot = RTE_MAX(r->frame_bytes, PAIR_BYTES), per_block = BLOCK_BYTES / slot;
  const uint32_t blocks = (slot_count + per_block - 1) / per_block;
  const struct tpacket_req req = { .tp_block_size = BLOCK_BYTES,
                                   .tp_block_nr = blocks,
                                   .tp_frame_size = slot,
                                   .tp_frame_nr = blocks * per_block };
  r->ring_bytes = blocks * BLOCK_BYTES;
  const int version = TPACKET_V2, on = 1;
  r->has_vnet_hdr = rn_sys_joins_datagrams();
  if (setsockopt(fd, SOL_PACKET, PACKET_VERSION, &version, sizeof(version)) != 0 ||
      (r->has_vnet_hdr && (setsockopt(fd, SOL_PACKET, PACKET_VNET_HDR, &on, sizeof(on)) != 0 ||
                           /* Keep frames that are longer than a slot. */
                           setsockopt(fd, SOL_PACKET, PACKET_COPY_THRESH, &on, sizeof(on)) != 0)) ||
      setsockopt(fd, SOL_PACKET, PACKET_RX_RING, &req, sizeof(req)) != 0)
    return RN_ERR_SYS;
  void *slots = mmap(NULL, r->ring_bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (slots == MAP_FAILED)
    return RN_ERR_SYS;
  size_buffer(r, fd, slot_count * r->frame_bytes);
  r->missed = 0;
  r->fd = fd;
  r->slots = slots;
  r->slot_bytes = slot;
  r->next = r->len = r->at = 0;
  return RN_OK;
}

void rn_packet_ring_close(struct rn_packet_ring *r) {
  if (r->slots != NULL)
    munmap(r->slots, r->ring_bytes);
  r->slots = NULL;
}

/* ---- joined frames ---- */

enum taken {
  TAKEN_NOT,   /* the slot's bytes are given out as one frame */
  TAKEN,       /* the slot is done with */
  TAKEN_LATER, /* joined[] has no room in this burst */
};

/* Takes the frame of slot h for cut(), if it is a joined one. A frame that the kernel kept beside
 * the ring is always read. Otherwise it would be mistaken for the next such frame. */
static enum taken take_joined(struct rn_packet_ring *r, const struct tpacket2_hdr *h,
                              uint32_t status) {
  if (!r->has_vnet_hdr)
    return TAKEN_NOT;
  struct virtio_net_hdr how;
  const uint8_t *slot = (const uint8_t *)h + h->tp_mac - sizeof(how);
  memcpy(&how, slot, sizeof(how));
  const bool udp = how.gso_type == VIRTIO_NET_HDR_GSO_UDP_L4 && how.gso_size > 0 &&
                   (status & TP_STATUS_VLAN_VALID) == 0;
  if (!udp && (status & TP_STATUS_COPY) == 0)
    return TAKEN_NOT;
  uint8_t *to = r->joined + r->used;
  const size_t room = sizeof(r->joined) - r->used;
  if (r->used > 0 && sizeof(how) + h->tp_len > room)
    return TAKEN_LATER;
  ssize_t bytes = 0;
  if (status & TP_STATUS_COPY) {
    const size_t most = udp ? room : sizeof(how);
    bytes = read(r->fd, to, most);
    if (bytes < 0) /* the kernel reports once that the interface was down: read again */
      bytes = read(r->fd, to, most);
  } else if (h->tp_len == h->tp_snaplen) {
    bytes = (ssize_t)(sizeof(how) + h->tp_snaplen);
    memcpy(to, slot, (size_t)bytes);
  } else if (r->has_full_buffer) { /* else the parser counts it, which points to rmem_max */
    const size_t payload = h->tp_len - rn_joined_hdr_bytes(slot + sizeof(how), h->tp_snaplen);
    r->missed += (payload + how.gso_size - 1) / how.gso_size;
    return TAKEN;
  }
  if (!udp || bytes <= (ssize_t)sizeof(how))
    return TAKEN_NOT;
  const uint32_t len = (uint32_t)((size_t)bytes - sizeof(how)), most = how.gso_size;
  const uint32_t hdr = (uint32_t)rn_joined_hdr_bytes(to + sizeof(how), len);
  if (hdr == 0 || hdr + most > r->frame_bytes || len > hdr + most * SEGMENTS_MAX)
    return TAKEN_NOT;
  r->frame = to + sizeof(how);
  r->hdr_bytes = r->at = hdr;
  r->each_bytes = most;
  r->len = len;
  r->used += RTE_ALIGN_CEIL((uint32_t)bytes, 64u);
  return TAKEN;
}

/* The next datagram of the joined frame, as a frame of its own; NULL: no buffer is free. */
static struct rte_mbuf *cut(struct rn_packet_ring *r, struct rte_mempool *pool) {
  struct rte_mbuf *b = rte_pktmbuf_alloc(pool);
  if (b == NULL)
    return NULL;
  const uint32_t payload = RTE_MIN(r->len - r->at, r->each_bytes);
  uint8_t *to = rte_pktmbuf_mtod(b, uint8_t *);
  memcpy(to, r->frame, r->hdr_bytes);
  rn_joined_set_len(to, r->hdr_bytes, payload);
  memcpy(to + r->hdr_bytes, r->frame + r->at, payload);
  b->data_len = (uint16_t)(r->hdr_bytes + payload);
  b->pkt_len = b->data_len;
  r->at += payload;
  return b;
}

/* Gives out at most `most` more datagrams of the joined frame, without a copy. Returns how many. */
static uint32_t lend(struct rn_packet_ring *r, struct rn_port_rest *rest, uint32_t most) {
  rest->bytes = RTE_MIN(r->len - r->at, most * r->each_bytes);
  if (rest->bytes == 0)
    return 0;
  rest->data = r->frame + r->at;
  rest->each_bytes = r->each_bytes;
  r->at += rest->bytes;
  return (rest->bytes + r->each_bytes - 1) / r->each_bytes;
}

/* ---- the ring ---- */

/* A copy of slot h; NULL: no buffer is free. The kernel has taken the VLAN tag out of the frame:
 * put it back. */
static struct rte_mbuf *copy(const struct rn_packet_ring *r, struct rte_mempool *pool,
                             const struct tpacket2_hdr *h, uint32_t status) {
  struct rte_mbuf *b = rte_pktmbuf_alloc(pool);
  if (b == NULL)
    return NULL;
  b->pkt_len = RTE_MIN(h->tp_snaplen, r->frame_bytes);
  b->data_len = (uint16_t)b->pkt_len;
  memcpy(rte_pktmbuf_mtod(b, void *), (const uint8_t *)h + h->tp_mac, b->pkt_len);
  b->vlan_tci = h->tp_vlan_tci;
  if (status & TP_STATUS_VLAN_VALID)
    (void)rte_vlan_insert(&b);
  return b;
}

static struct tpacket2_hdr *next_slot(const struct rn_packet_ring *r) {
  return (void *)(r->slots + r->next);
}

static void advance(struct rn_packet_ring *r) {
  r->next += r->slot_bytes;
  if (r->next % BLOCK_BYTES + r->slot_bytes > BLOCK_BYTES)
    r->next = RTE_ALIGN_CEIL(r->next, BLOCK_BYTES);
  if (r->next == r->ring_bytes)
    r->next = 0;
}

bool rn_packet_ring_is_empty(const struct rn_packet_ring *r) {
  return (__atomic_load_n(&next_slot(r)->tp_status, __ATOMIC_ACQUIRE) & TP_STATUS_USER) == 0;
}

/* NULL: there is none for this burst. */
static struct rte_mbuf *next_frame(struct rn_packet_ring *r, struct rte_mempool *pool) {
  if (r->at < r->len)
    return cut(r, pool);
  struct tpacket2_hdr *h = next_slot(r);
  const uint32_t status = __atomic_load_n(&h->tp_status, __ATOMIC_ACQUIRE);
  if ((status & TP_STATUS_USER) == 0)
    return NULL;
  const enum taken taken = take_joined(r, h, status);
  if (taken == TAKEN_LATER)
    return NULL;
  struct rte_mbuf *b = taken == TAKEN_NOT ? copy(r, pool, h, status) : NULL;
  if (taken == TAKEN_NOT && b == NULL && (status & TP_STATUS_COPY) == 0)
    return NULL; /* it waits in its slot */
  __atomic_store_n(&h->tp_status, TP_STATUS_KERNEL, __ATOMIC_RELEASE);
  advance(r);
  return r->at < r->len ? cut(r, pool) : b;
}

uint16_t rn_packet_ring_read_joined(struct rn_packet_ring *r, struct rte_mempool *pool,
                                    struct rte_mbuf **m, struct rn_port_rest *rest, uint16_t n) {
  uint16_t got = 0;
  if (r->at == r->len)
    r->used = 0;
  for (uint32_t left = n; left > 0 && (m[got] = next_frame(r, pool)) != NULL; got++) {
    left--;
    if (rest != NULL)
      left -= lend(r, &rest[got], left);
  }
  return got;
}

uint16_t rn_packet_ring_read(struct rn_packet_ring *r, struct rte_mempool *pool,
                             struct rte_mbuf **m, uint16_t n) {
  return rn_packet_ring_read_joined(r, pool, m, NULL, n);
}
