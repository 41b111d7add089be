/* dataplane/port/link_priv.h: what the files of a link share. A link carries its datagrams either
 * in frames, or through the kernel's sockets.
 *
 *   link.c          frames, and what is the same for both ways
 *   link_sockets.c  sockets: port.driver udp
 *   link_bare.c     checks, counts and captures datagrams that have no frame */
#pragma once
#include "dataplane/net/hop.h"
#include "dataplane/net/icmp.h"
#include "dataplane/port/link.h"
#include "topo/xdp_page.h"

#define STUCK_NS 10000000u /* frames are dropped once the driver took none for this long */

/* A finished frame that lacks only its destination MAC address. */
struct parked {
  struct rte_mbuf *m;
  struct rn_path path;
  uint64_t since_ns;
};

struct rn_link {
  struct rn_port *port;
  const struct rn_port_driver *driver;
  struct rte_mempool *pool;
  struct link_sockets *sockets; /* NULL: the link has frames */
  struct rn_stats_port *ps;
  struct rn_stats_net *ns;
  struct rn_kernel *kernel;
  void (*overhear)(void *ctx, enum rn_net_kind kind, const struct rn_dgram *d,
                   const struct rn_net_meta *m);
  void *overhear_ctx;
  void (*too_big)(void *ctx, const struct rn_dgram *quoted, uint32_t most_bytes);
  void (*refused)(void *ctx, const struct rn_addr *remote, uint32_t len, bool shortest);
  void *too_big_ctx;
  struct rn_quic_sink sink;
  rn_link_watch_fn *watch;
  void *watch_ctx;
  uint64_t now_ns;
  uint16_t queue;
  uint16_t rx_count;
  uint16_t rx_early;   /* frames that rn_link_sleep found */
  uint16_t tx_count;   /* frames in tx; with sockets: batches */
  uint16_t tx_offered; /* the first frames of tx: the driver did not take them */
  uint16_t stock_count;
  uint16_t parked_count;
  bool cut_said;
  uint32_t announced;      /* rn_port.announce_wanted, when that was last served */
  uint64_t stuck_since_ns; /* 0: the driver took something last time */
  struct rn_icmp icmp;
  struct rn_xdp_page *xdp; /* NULL: there is none, or the link of queue 0 looks after it */
  struct rn_xdp_drops xdp_counted;

  struct rn_addr stray; /* of a datagram that was dropped, for the log; family 0: none */

  /* The last full datagram in tx. The next one of a burst mostly has the same headers. */
  struct {
    size_t len; /* of the payload; 0: there is none */
    const struct rte_mbuf *m;
    struct rn_path path;
    uint16_t idx; /* of m in tx */
    uint8_t ecn;
  } last;

  struct rn_hops hops;
  struct rn_net_if nif;
  struct parked parked[RN_LINK_PARKED_ALL]; /* the oldest first */
  /* Received buffers that the next frames are written into. That costs less than the pool, and they
   * are still in the processor's cache. */
  struct rte_mbuf *stock[RN_LINK_BURST];
  struct rte_mbuf *rx[RN_LINK_BURST];
  struct rn_port_rest rest[RN_LINK_BURST];
  struct rte_mbuf *tx[RN_LINK_BURST + 2]; /* a datagram may also need a request for its neighbour */
  struct rn_dgram
      dgrams[RN_LINK_BURST + 1]; /* one more: the parser may write to it for a frame it drops */
  struct rn_prefix_rate initials;
};

/* True if the datagram is an Initial of a flood, which is counted then. */
static inline bool is_flood(struct rn_link *l, const struct rn_dgram *d) {
  const struct rn_addr *from = &d->path.remote;
  if (l->initials.cost_ns == 0 || d->len < RN_PREFIX_RATE_BYTES ||
      !rn_prefix_rate_counts(d->data) ||
      rn_prefix_rate_passes(&l->initials, from->family, rn_ip_number(from->family, from->ip),
                            l->now_ns))
    return false;
  l->ns->drop_prefix_rate++;
  return true;
}

/* ---- link_sockets.c: each does the work of the function in link.h with the same verb ---- */

/* Call it last in rn_link_init. RN_OK or RN_ERR_SYS. */
int link_sockets_init(struct rn_link *l);
size_t link_sockets_rx(struct rn_link *l, size_t *frames);
size_t link_sockets_flush(struct rn_link *l, uint64_t now_ns);
int link_sockets_source(struct rn_link *l, const struct rn_addr *peer, struct rn_addr *out);
void link_sockets_clear_error(struct rn_link *l);
void link_sockets_overheard(struct rn_link *l, const struct rn_dgram *d);
