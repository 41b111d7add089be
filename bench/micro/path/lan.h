/* bench/micro/path/lan.h: an Ethernet in memory, without delay. Each host has a port, like
 * a card that makes UDP checksums and deals a director's ports to its queues. Frames change hands
 * without a copy. */
#pragma once
#include <stdint.h>

#include "dataplane/port/port.h"
#include "util/addr.h"

#define LAN_PREFIX_BITS 8
#define LAN_NODE_PORT   8080

struct lan_host {
  struct rn_port port;
  uint32_t burst;    /* most frames that one rx_burst returns */
  uint64_t received; /* frames that it has returned */
  uint64_t sent;
  struct lan_queue {
    uint64_t arrived, taken;
    struct rte_mbuf **frames;
  } queues[RN_TOPO_LCORES_MAX];
};

/* Starts DPDK, and makes the hosts 0..count-1. All but the first have this many queues. Call it
 * before machine_start: DPDK measures time. */
void lan_start(uint32_t count, uint32_t queues);

/* From now on this share of all frames but ARP's is lost, 0..1. Each run loses the same frames. */
void lan_lose(double share);

struct lan_host *lan_host(uint32_t idx);

/* One of the 250 addresses of a host. */
struct rn_addr lan_addr(uint32_t host_idx, uint32_t nth, uint32_t port);

static inline bool lan_has_frames(const struct lan_host *h, uint32_t queue) {
  return h->queues[queue].arrived > h->queues[queue].taken;
}
