/* dataplane/port/packet_ring.h: the receive ring of a packet socket, in memory that the kernel
 * shares with us.
 *
 * A peer on this machine may send a joined frame (dataplane/net/joined.h), and the kernel then
 * passes it on as it is. Such a frame mostly does not fit a slot of the ring. The kernel keeps it
 * beside the ring until we read it, and we give out its datagrams. */
#pragma once
#include <linux/virtio_net.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rn_port_rest;
struct rte_mbuf;
struct rte_mempool;

struct rn_packet_ring {
  int fd; /* the packet socket, which stays the caller's */
  /* Each frame, received or sent, has a struct virtio_net_hdr in front of it. False before Linux
   * 6.2: there the header cannot describe joined datagrams, and the first joined frame would stop
   * the ring. */
  bool has_vnet_hdr;
  uint8_t *slots;
  uint32_t ring_bytes, slot_bytes;
  uint32_t frame_bytes; /* no frame that is given out is longer */
  uint32_t next;        /* offset of the slot that the kernel fills next */
  bool has_full_buffer; /* net.core.rmem_max has not limited the socket's buffer */
  bool was_empty;       /* for the owner: the ring, when it last read the kernel's counters */
  uint64_t missed;      /* datagrams that found that buffer full */
  /* A joined frame in joined[]: the payloads in frame[at..len) are not given out yet. */
  const uint8_t *frame;
  uint32_t len, at, hdr_bytes, each_bytes;
  uint32_t used; /* bytes of joined[] */
  /* The joined frames of one burst, each behind its struct virtio_net_hdr. */
  _Alignas(64) uint8_t joined[65536 + 128];
};

/* Sets up the ring of a socket that is not bound yet: at least slot_count slots for frames of an
 * interface with this MTU. RN_OK, or RN_ERR_SYS with errno. */
int rn_packet_ring_open(struct rn_packet_ring *r, int fd, uint32_t slot_count, uint16_t mtu);
void rn_packet_ring_close(struct rn_packet_ring *r);

/* True if the kernel has put no frame into the ring that is still to be read. */
bool rn_packet_ring_is_empty(const struct rn_packet_ring *r);

/* Least size of a slot for this MTU. No frame that is given out is longer. */
uint32_t rn_packet_ring_slot_bytes(uint16_t mtu);

/* At most n frames, in buffers of the pool, which have that size. Returns how many. */
uint16_t rn_packet_ring_read(struct rn_packet_ring *r, struct rte_mempool *pool,
                             struct rte_mbuf **m, uint16_t n);
/* The same as rx_joined of struct rn_port_driver. With rest NULL, all frames are cut. */
uint16_t rn_packet_ring_read_joined(struct rn_packet_ring *r, struct rte_mempool *pool,
                                    struct rte_mbuf **m, struct rn_port_rest *rest, uint16_t n);

/* Frames lost since the last call because the socket's buffer was full. */
static inline uint64_t rn_packet_ring_missed(struct rn_packet_ring *r) {
  const uint64_t missed = r->missed;
  r->missed = 0;
  return missed;
}
