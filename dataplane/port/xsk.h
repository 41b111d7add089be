/* dataplane/port/xsk.h: one AF_XDP socket, with its memory (UMEM) and its four rings.
 *
 *   kernel --rx--> copied into packet buffers --fill--> kernel
 *   packet buffers copied --tx--> kernel --completion--> free again
 *
 * The UMEM is not the pool of packet buffers. So the card never sees an answer before it is
 * encrypted, and the pool needs no locked or contiguous memory. One lcore owns each socket. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <xdp/xsk.h>

struct rte_mbuf;
struct rte_mempool;

/* Drivers keep a frame within one page, with room for the kernel before and after it. */
#define RN_XSK_MTU_MAX 3498u

struct rn_xsk_config {
  unsigned int ifindex;
  uint16_t queue;
  uint16_t mtu;                /* at most RN_XSK_MTU_MAX */
  uint32_t rx_descs, tx_descs; /* powers of two */
  bool zero_copy;
};

struct rn_xsk {
  _Alignas(64) int fd; /* the sockets of two lcores share no cache line */
  struct xsk_ring_cons rx, completion;
  struct xsk_ring_prod tx, fill;
  uint8_t *umem; /* first the chunks for receiving, then those for sending */
  uint32_t chunk_bytes;
  uint32_t free_count;
  uint64_t *free; /* chunks for sending that the kernel does not have */
  uint64_t lost;  /* at the last rn_xsk_missed */
  bool zero_copy;
  struct rn_xsk_map {
    void *at;
    size_t bytes;
  } maps[5];
};

/* Opens the socket and binds it to its queue. 0, or an errno and nothing is left. */
int rn_xsk_open(struct rn_xsk *x, const struct rn_xsk_config *cfg);
void rn_xsk_close(struct rn_xsk *x);

/* At most n frames, in buffers of the pool. Returns how many. */
uint16_t rn_xsk_read(struct rn_xsk *x, struct rte_mempool *pool, struct rte_mbuf **m, uint16_t n);
/* Sends the first frames of m[0..n), and frees their buffers. Returns how many. */
uint16_t rn_xsk_write(struct rn_xsk *x, struct rte_mbuf **m, uint16_t n);
/* Frames lost since the last call, because the rings had no room. One system call. */
uint64_t rn_xsk_missed(struct rn_xsk *x);
