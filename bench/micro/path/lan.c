/* bench/micro/path/lan.c */
#include "bench/micro/path/lan.h"

#include <err.h>

#include <rte_mbuf.h>

#include "dataplane/net/net.h"
#include "dataplane/port/eal.h"
#include "dataplane/port/link.h"
#include "harness/peer.h"
#include "util/hash.h"
#include "util/layout.h"
#include "util/list.h"
#include "util/rng.h"

#define FRAMES 4096u /* on their way, at most; a sender then waits for a buffer */

static struct lan_host *hosts;
static uint32_t host_count;
static uint64_t queue_mask; /* a queue has room for all buffers */
static double loss;
static struct rn_rng loss_rng;

struct lan_host *lan_host(uint32_t idx) { return &hosts[idx]; }

struct rn_addr lan_addr(uint32_t host_idx, uint32_t nth, uint32_t port) {
  return (struct rn_addr){
    .ip = { 10, (uint8_t)(host_idx >> 8), (uint8_t)host_idx, (uint8_t)(1 + nth) },
    .port = (uint16_t)port,
    .family = 4,
  };
}

void lan_lose(double share) {
  loss = share;
  rn_rng_init(&loss_rng, 3);
}

static bool is_arp(const struct rte_mbuf *m) {
  return rte_pktmbuf_mtod(m, const uint8_t *)[RN_ETH_BYTES - 1] == (uint8_t)RN_ETHERTYPE_ARP;
}

static bool is_lost(const struct rte_mbuf *m) {
  return loss > 0 && !is_arp(m) && rn_rng_unit(&loss_rng) < loss;
}

/* Goes by the IP address, so that an ARP request needs no broadcast. */
static struct lan_host *receiver_of(const struct rte_mbuf *m) {
  const uint8_t *frame = rte_pktmbuf_mtod(m, const uint8_t *);
  const uint8_t *ip = frame + RN_ETH_BYTES + (is_arp(m) ? 24 : 16);
  const uint32_t idx = (uint32_t)ip[1] << 8 | ip[2];
  RN_ASSERT(idx < host_count);
  return &hosts[idx];
}

/* The first host's clients are spread evenly, and other flows by a hash. */
static struct lan_queue *queue_of(struct lan_host *to, const struct rte_mbuf *m) {
  const uint8_t *frame = rte_pktmbuf_mtod(m, const uint8_t *), *ip = frame + RN_ETH_BYTES;
  const uint8_t *udp = ip + RN_IP4_BYTES;
  const uint32_t source = (uint32_t)udp[0] << 8 | udp[1], port = (uint32_t)udp[2] << 8 | udp[3];
  const uint16_t queues = to->port.queues;
  if (queues == 1 || is_arp(m))
    return &to->queues[0];
  if (port >= RN_FAR_PORTS_FROM)
    return &to->queues[(port - RN_FAR_PORTS_FROM) % queues];
  if (port != LAN_NODE_PORT)
    return &to->queues[rn_port_queue_of(port - LAN_NODE_PORT, queues)];
  const uint64_t hash = rn_siphash((const uint8_t[16]){ 0 }, ip + 12, 12);
  return &to->queues[(ip[13] == 0 && ip[14] == 0 ? source + 64U * ip[15] : hash) % queues];
}

static uint16_t tx_burst(struct rn_port *p, uint16_t queue, struct rte_mbuf **m, uint16_t n) {
  struct lan_host *from = RN_LIST_ENTRY(p, struct lan_host, port);
  (void)queue;
  for (uint16_t i = 0; i < n; i++) {
    struct lan_host *to = receiver_of(m[i]);
    struct lan_queue *q = queue_of(to, m[i]);
    if (to == from || is_lost(m[i])) /* a host announces its own address to itself */
      rte_pktmbuf_free(m[i]);
    else
      q->frames[q->arrived++ & queue_mask] = m[i];
  }
  from->sent += n;
  return n;
}

static uint16_t rx_burst(struct rn_port *p, uint16_t queue, struct rte_mbuf **m, uint16_t n) {
  struct lan_host *h = RN_LIST_ENTRY(p, struct lan_host, port);
  struct lan_queue *q = &h->queues[queue];
  uint16_t count = 0;
  while (count < n && count < h->burst && q->arrived > q->taken)
    m[count++] = q->frames[q->taken++ & queue_mask];
  h->received += count;
  return count;
}

static uint64_t missed(struct rn_port *p, uint16_t queue) { return (void)p, (void)queue, 0; }

static enum rn_port_state state(struct rn_port *p) { return (void)p, RN_PORT_UP; }

static const struct rn_port_driver driver = {
  .flows_stay = true, .rx_burst = rx_burst, .tx_burst = tx_burst, .missed = missed, .state = state
};

void lan_start(uint32_t count, uint32_t queues) {
  const uint32_t cache = 256,
                 mbufs = (queues > 1 ? 4 : 1) * FRAMES + 2 * cache + count * queues * RN_LINK_BURST;
  const struct rn_eal_config eal = { .lcore_count = 1,
                                     .cpus = { -1 },
                                     .memory_mb = 16 + mbufs / 256 };
  char why[256];
  if (rn_eal_init(&eal, why, sizeof(why)) != RN_OK)
    errx(1, "%s", why);
  struct rte_mempool *pool =
      rte_pktmbuf_pool_create("lan", mbufs, cache, 0, RTE_MBUF_DEFAULT_BUF_SIZE, SOCKET_ID_ANY);
  if (pool == NULL)
    errx(1, "there is no memory for %u packet buffers", mbufs);
  queue_mask = rn_double_to(FRAMES, mbufs) - 1;
  host_count = count;
  hosts = region_new(rn_round64(count * sizeof(*hosts)));
  for (uint32_t i = 0; i < count; i++) {
    hosts[i] = (struct lan_host){
      .port = { .driver = &driver,
                .info = { .mtu = 1500, .mac = { 2, 0, 0, 0, (uint8_t)(i >> 8), (uint8_t)i } },
                .queues = (uint16_t)(i > 0 ? queues : 1),
                .dealt = i > 0 && queues > 1,
                .makes_sums = true },
      .burst = RN_LINK_BURST,
    };
    for (uint32_t q = 0; q < hosts[i].port.queues; q++) {
      hosts[i].port.fds[q] = -1;
      hosts[i].port.pools[q] = pool;
      hosts[i].queues[q].frames =
          (struct rte_mbuf **)region_new((queue_mask + 1) * sizeof(struct rte_mbuf *));
    }
  }
}
