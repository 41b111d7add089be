/* dataplane/port/xsk.c */
#include "dataplane/port/xsk.h"

#include <errno.h>
#include <linux/bpf.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <rte_mbuf.h>

#define FRAME_SLACK 18u /* Ethernet and a VLAN tag */
#define KICKS_MAX   8u  /* in copy mode the kernel sends 32 frames for each */

/* ---- open and close ---- */

static void *map_part(struct rn_xsk *x, size_t bytes, int fd, off_t offset) {
  struct rn_xsk_map *m = x->maps;
  const int kind = fd >= 0 ? MAP_SHARED : MAP_PRIVATE | MAP_ANONYMOUS;
  void *at = mmap(NULL, bytes, PROT_READ | PROT_WRITE, kind | MAP_POPULATE, fd, offset);
  if (at == MAP_FAILED)
    return NULL;
  while (m->at != NULL)
    m++;
  *m = (struct rn_xsk_map){ at, bytes };
  return at;
}

/* Makes and maps a ring. libxdp's two kinds of rings have the same fields. */
#define MAKE_RING(x, r, option, count, entry, at, page)                                            \
  (setsockopt((x)->fd, SOL_XDP, option, &(count), sizeof(count)) == 0 &&                           \
   (base = map_part(x, (at).desc + (count) * sizeof(entry), (x)->fd, (off_t)(page))) != NULL &&    \
   ((r) = (__typeof__(r)){ .mask = (count) - 1,                                                    \
                           .size = (count),                                                        \
                           .producer = (void *)(base + (at).producer),                             \
                           .consumer = (void *)(base + (at).consumer),                             \
                           .flags = (void *)(base + (at).flags),                                   \
                           .ring = base + (at).desc },                                             \
    true))

static bool make_rings(struct rn_xsk *x, uint32_t rx, uint32_t tx) {
  struct xdp_mmap_offsets at;
  socklen_t len = sizeof(at);
  /* Twice a place for each chunk: the kernel tells late which places it has read. */
  const uint32_t fill = 2 * rx;
  uint8_t *base;
  return getsockopt(x->fd, SOL_XDP, XDP_MMAP_OFFSETS, &at, &len) == 0 &&
         MAKE_RING(x, x->fill, XDP_UMEM_FILL_RING, fill, __u64, at.fr, XDP_UMEM_PGOFF_FILL_RING) &&
         MAKE_RING(x, x->rx, XDP_RX_RING, rx, struct xdp_desc, at.rx, XDP_PGOFF_RX_RING) &&
         MAKE_RING(x, x->tx, XDP_TX_RING, tx, struct xdp_desc, at.tx, XDP_PGOFF_TX_RING) &&
         MAKE_RING(x, x->completion, XDP_UMEM_COMPLETION_RING, tx, __u64, at.cr,
                   XDP_UMEM_PGOFF_COMPLETION_RING);
}

static bool make_umem(struct rn_xsk *x, const struct rn_xsk_config *cfg) {
  x->chunk_bytes = XDP_PACKET_HEADROOM + FRAME_SLACK + cfg->mtu <= 2048 ? 2048 : 4096;
  struct xdp_umem_reg umem = { .len = (uint64_t)(cfg->rx_descs + cfg->tx_descs) * x->chunk_bytes,
                               .chunk_size = x->chunk_bytes };
  x->umem = map_part(x, umem.len, -1, 0);
  x->free = aligned_alloc(64, cfg->tx_descs * sizeof(x->free[0]));
  umem.addr = (uintptr_t)x->umem;
  return x->umem != NULL && x->free != NULL &&
         setsockopt(x->fd, SOL_XDP, XDP_UMEM_REG, &umem, sizeof(umem)) == 0;
}

static void deal_chunks(struct rn_xsk *x, const struct rn_xsk_config *cfg) {
  uint32_t at = 0;
  (void)xsk_ring_prod__reserve(&x->fill, cfg->rx_descs, &at);
  for (uint32_t i = 0; i < cfg->rx_descs; i++)
    *xsk_ring_prod__fill_addr(&x->fill, at + i) = (uint64_t)i * x->chunk_bytes;
  xsk_ring_prod__submit(&x->fill, cfg->rx_descs);
  for (; x->free_count < cfg->tx_descs; x->free_count++)
    x->free[x->free_count] = (uint64_t)(cfg->rx_descs + x->free_count) * x->chunk_bytes;
}

int rn_xsk_open(struct rn_xsk *x, const struct rn_xsk_config *cfg) {
  const struct sockaddr_xdp at = {
    .sxdp_family = AF_XDP,
    .sxdp_flags = XDP_USE_NEED_WAKEUP | (cfg->zero_copy ? XDP_ZEROCOPY : XDP_COPY),
    .sxdp_ifindex = cfg->ifindex,
    .sxdp_queue_id = cfg->queue,
  };
  *x = (struct rn_xsk){ .fd = socket(AF_XDP, SOCK_RAW | SOCK_CLOEXEC, 0),
                        .zero_copy = cfg->zero_copy };
  if (x->fd >= 0 && make_umem(x, cfg) && make_rings(x, cfg->rx_descs, cfg->tx_descs)) {
    deal_chunks(x, cfg);
    if (bind(x->fd, (const struct sockaddr *)&at, sizeof(at)) == 0)
      return 0;
  }
  const int error = errno;
  rn_xsk_close(x);
  return error;
}

void rn_xsk_close(struct rn_xsk *x) {
  for (size_t i = 0; i < sizeof(x->maps) / sizeof(x->maps[0]) && x->maps[i].at != NULL; i++)
    munmap(x->maps[i].at, x->maps[i].bytes);
  if (x->fd >= 0)
    close(x->fd);
  free(x->free);
  *x = (struct rn_xsk){ .fd = -1 };
}

/* ---- transmit ---- */

static bool has_unsent(const struct rn_xsk *x) {
  return *x->tx.producer != __atomic_load_n(x->tx.consumer, __ATOMIC_RELAXED);
}

/* Tells the kernel to send. It gives up if the interface is busy or down: the next read tries
 * again. */
static void kick(struct rn_xsk *x) {
  for (uint32_t i = 0; i < KICKS_MAX && has_unsent(x) && xsk_ring_prod__needs_wakeup(&x->tx); i++) {
    const bool sent = sendto(x->fd, NULL, 0, MSG_DONTWAIT, NULL, 0) == 0;
    if (x->zero_copy || (!sent && errno != EAGAIN && errno != EBUSY))
      return;
  }
}

static void take_back(struct rn_xsk *x) {
  uint32_t at = 0;
  const uint32_t n = xsk_ring_cons__peek(&x->completion, x->tx.size - x->free_count, &at);
  for (uint32_t i = 0; i < n; i++)
    x->free[x->free_count++] = *xsk_ring_cons__comp_addr(&x->completion, at + i);
  xsk_ring_cons__release(&x->completion, n);
}

uint16_t rn_xsk_write(struct rn_xsk *x, struct rte_mbuf **m, uint16_t n) {
  uint32_t at = 0;
  take_back(x);
  /* The ring has a place for each chunk. */
  n = (uint16_t)xsk_ring_prod__reserve(&x->tx, n < x->free_count ? n : x->free_count, &at);
  for (uint16_t i = 0; i < n; i++) {
    const uint64_t chunk = x->free[--x->free_count];
    const uint32_t len = RTE_MIN((uint32_t)m[i]->data_len, x->chunk_bytes);
    memcpy(x->umem + chunk, rte_pktmbuf_mtod(m[i], const void *), len);
    *xsk_ring_prod__tx_desc(&x->tx, at + i) = (struct xdp_desc){ .addr = chunk, .len = len };
  }
  xsk_ring_prod__submit(&x->tx, n);
  kick(x);
  rte_pktmbuf_free_bulk(m, n);
  return n;
}

/* ---- receive ---- */

uint16_t rn_xsk_read(struct rn_xsk *x, struct rte_mempool *pool, struct rte_mbuf **m, uint16_t n) {
  uint32_t at = 0, fill_at = 0;
  n = (uint16_t)xsk_ring_cons__peek(&x->rx, n, &at);
  if (n == 0) {
    kick(x);
    if (x->zero_copy && xsk_ring_prod__needs_wakeup(&x->fill))
      (void)recvfrom(x->fd, NULL, 0, MSG_DONTWAIT, NULL, NULL);
    return 0;
  }
  if (rte_pktmbuf_alloc_bulk(pool, m, n) != 0) {
    xsk_ring_cons__cancel(&x->rx, n);
    return 0;
  }
  (void)xsk_ring_prod__reserve(&x->fill, n, &fill_at);
  for (uint16_t i = 0; i < n; i++) {
    const struct xdp_desc *d = xsk_ring_cons__rx_desc(&x->rx, at + i);
    const uint16_t len = (uint16_t)RTE_MIN(d->len, (uint32_t)rte_pktmbuf_tailroom(m[i]));
    memcpy(rte_pktmbuf_append(m[i], len), x->umem + d->addr, len);
    *xsk_ring_prod__fill_addr(&x->fill, fill_at + i) = d->addr & ~(uint64_t)(x->chunk_bytes - 1);
  }
  xsk_ring_cons__release(&x->rx, n);
  xsk_ring_prod__submit(&x->fill, n);
  return n;
}

uint64_t rn_xsk_missed(struct rn_xsk *x) {
  struct xdp_statistics st = { 0 };
  socklen_t len = sizeof(st);
  if (getsockopt(x->fd, SOL_XDP, XDP_STATISTICS, &st, &len) != 0)
    return 0;
  const uint64_t before = x->lost;
  x->lost = st.rx_dropped + st.rx_ring_full;
  return x->lost - before;
}
