/* bench/virtio_switch.c: an Ethernet switch for virtio frontends, in place of network cards.
 *
 *   virtio-switch MTU SOCKET...
 *
 * A frontend with one queue pair listens at each socket, and may come and go. The switch makes all
 * copies, as a card's DMA would. A full queue pauses its senders, as Ethernet flow control would.
 * The switch runs until it is killed. */
#include <err.h>
#include <limits.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <rte_ether.h>
#include <rte_mbuf.h>
#include <rte_vhost.h>

#include "dataplane/port/eal.h"

#define PORTS_MOST  32
#define BURST       32
#define PAUSE_TURNS 2000 /* then the receiver counts as stuck, and its frames are dropped */
#define YIELD_TURNS 300  /* without a frame; then the switch naps */
#define NAP_TURNS   2000 /* then the load has ended, and the switch sleeps longer */
#define NAP_US      50
#define SLEEP_US    5000
#define REDIAL_US   20000
#define UNPLUGGED   (-1)

enum { TO_FRONTEND, FROM_FRONTEND }; /* the virtqueues */

struct port {
  const char *path;
  int vid;
  struct rte_ether_addr mac;    /* learnt from its frames */
  struct rte_mbuf *held[BURST]; /* its frames; held[sent..count) still wait */
  uint16_t sent, count;
  unsigned paused_turns;
};

static struct port ports[PORTS_MOST];
static struct port *ports_end = ports;
/* Held during each turn, so that vhost's thread cannot unmap a frontend that is in use. */
static pthread_mutex_t plugs = PTHREAD_MUTEX_INITIALIZER;

/* DPDK sleeps for a second between its attempts to reach a frontend. Each round has a new one. */
unsigned short_sleep(unsigned seconds) __asm__("__wrap_sleep");
unsigned short_sleep(unsigned seconds) {
  (void)seconds;
  usleep(REDIAL_US);
  return 0;
}

static void set_plug(int vid, int value) {
  char path[PATH_MAX] = "";
  rte_vhost_get_ifname(vid, path, sizeof(path));
  pthread_mutex_lock(&plugs);
  for (struct port *p = ports; p < ports_end; p++)
    if (strcmp(p->path, path) == 0)
      p->vid = value;
  pthread_mutex_unlock(&plugs);
}

static int plug(int vid) {
  rte_vhost_enable_guest_notification(vid, TO_FRONTEND, 0);
  rte_vhost_enable_guest_notification(vid, FROM_FRONTEND, 0);
  set_plug(vid, vid);
  return 0;
}

static void unplug(int vid) { set_plug(vid, UNPLUGGED); }

static const struct rte_ether_hdr *header(const struct rte_mbuf *frame) {
  return rte_pktmbuf_mtod(frame, const struct rte_ether_hdr *);
}

static bool is_for(const struct rte_mbuf *frame, const struct port *p) {
  return rte_is_same_ether_addr(&header(frame)->dst_addr, &p->mac);
}

/* Delivers the next held frames that have one receiver. Returns how many are done with. */
static uint16_t deliver(struct port *from) {
  struct rte_mbuf **frames = &from->held[from->sent];
  for (const struct port *to = ports; to < ports_end; to++) {
    uint16_t count = 0;
    while (from->sent + count < from->count && is_for(frames[count], to))
      count++;
    if (count == 0)
      continue;
    if (to->vid == UNPLUGGED || from->paused_turns > PAUSE_TURNS)
      return count;
    return rte_vhost_enqueue_burst(to->vid, TO_FRONTEND, frames, count);
  }
  /* A broadcast, or an unknown receiver. */
  for (const struct port *to = ports; to < ports_end; to++)
    if (to != from && to->vid != UNPLUGGED)
      rte_vhost_enqueue_burst(to->vid, TO_FRONTEND, frames, 1);
  return 1;
}

/* Returns whether a frame of this port has moved. */
static bool serve(struct port *p, struct rte_mempool *pool) {
  if (p->sent == p->count && p->vid != UNPLUGGED) {
    p->sent = 0;
    p->count = rte_vhost_dequeue_burst(p->vid, FROM_FRONTEND, pool, p->held, BURST);
    if (p->count > 0)
      p->mac = header(p->held[0])->src_addr;
  }
  const uint16_t first = p->sent;
  while (p->sent < p->count) {
    const uint16_t done = deliver(p);
    if (done == 0) {
      p->paused_turns++;
      break;
    }
    rte_pktmbuf_free_bulk(&p->held[p->sent], done);
    p->sent += done;
    p->paused_turns = 0;
  }
  return p->sent > first;
}

static bool turn(struct rte_mempool *pool) {
  bool moved = false;
  pthread_mutex_lock(&plugs);
  for (struct port *p = ports; p < ports_end; p++)
    moved |= serve(p, pool);
  pthread_mutex_unlock(&plugs);
  return moved;
}

static struct rte_mempool *start_dpdk(uint16_t mtu) {
  const struct rn_eal_config eal = { .lcore_count = 1, .cpus = { -1 }, .memory_mb = 64 };
  char why[256];
  if (rn_eal_init(&eal, why, sizeof(why)) != RN_OK)
    errx(1, "%s", why);
  struct rte_mempool *pool = rte_pktmbuf_pool_create(
      "frames", 2 * PORTS_MOST * BURST - 1, 4 * BURST, 0,
      (uint16_t)(RTE_PKTMBUF_HEADROOM + RTE_ETHER_HDR_LEN + mtu), SOCKET_ID_ANY);
  if (pool == NULL)
    errx(1, "no memory for frames");
  return pool;
}

int main(int argc, char **argv) {
  static const struct rte_vhost_device_ops events = { .new_device = plug,
                                                      .destroy_device = unplug };
  const unsigned long mtu = argc > 2 ? strtoul(argv[1], NULL, 10) : 0;
  if (mtu < 1280 || mtu > 9000 || argc - 2 > PORTS_MOST)
    errx(2, "usage: virtio-switch MTU SOCKET..., with an MTU of 1280 to 9000 and up to %d sockets",
         PORTS_MOST);
  struct rte_mempool *pool = start_dpdk((uint16_t)mtu);
  for (int i = 2; i < argc; i++)
    *ports_end++ = (struct port){ .path = argv[i], .vid = UNPLUGGED };
  for (const struct port *p = ports; p < ports_end; p++)
    if (rte_vhost_driver_register(p->path, RTE_VHOST_USER_CLIENT) != 0 ||
        rte_vhost_driver_callback_register(p->path, &events) != 0 ||
        rte_vhost_driver_start(p->path) != 0)
      errx(1, "cannot use the socket %s", p->path);
  puts("ready");
  fflush(stdout);
  for (uint64_t idle_turns = 0;;) {
    if (turn(pool))
      idle_turns = 0;
    else if (++idle_turns <= YIELD_TURNS)
      sched_yield();
    else
      usleep(idle_turns <= NAP_TURNS ? NAP_US : SLEEP_US);
  }
}
