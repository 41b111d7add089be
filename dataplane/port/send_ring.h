/* dataplane/port/send_ring.h: the transmit ring of a packet socket, which sends many frames by one
 * system call.
 *
 * sendmmsg() would do that too. But its messages can name any interface, where seccomp cannot see
 * it. The ring is sent by write(), so its frames leave only where the socket is bound. A socket
 * with a transmit ring can send in no other way, so the ring has a socket of its own.
 *
 * No frame waits in the ring after rn_send_ring_flush. So frames reach the interface in order, even
 * if others are sent on another socket in between. One lcore owns each ring. */
#pragma once
#include <linux/virtio_net.h>
#include <stdbool.h>
#include <stdint.h>

/* The kernel does not compare a ring's frames with the MTU. Every usable interface takes these. */
#define RN_SEND_RING_FRAME_MAX (14u + 1280u)
#define RN_SEND_RING_SLOTS     192u

struct rn_send_ring {
  _Alignas(64) uint8_t *slots; /* NULL: the ring is not open */
  int fd;
  uint32_t next;  /* the slot that the kernel sends next */
  uint32_t added; /* frames since the last flush */
};

/* RN_OK, or RN_ERR_SYS with errno. The kernel waits some milliseconds for an RCU grace period. */
int rn_send_ring_open(struct rn_send_ring *r, unsigned int ifindex);
void rn_send_ring_close(struct rn_send_ring *r); /* a ring that is not open is fine */

/* Copies a frame of at most RN_SEND_RING_FRAME_MAX bytes. False: the ring is full, because the
 * interface has not sent earlier frames yet. */
bool rn_send_ring_add(struct rn_send_ring *r, struct virtio_net_hdr how, const uint8_t *frame,
                      uint32_t len);

/* Returns how many of the added frames the kernel took, from the first on. The ring forgets the
 * others. */
uint32_t rn_send_ring_flush(struct rn_send_ring *r);
