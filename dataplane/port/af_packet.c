/* dataplane/port/af_packet.c: any network interface of Linux, by a packet socket for each queue.
 *
 * Frames are received from the socket's ring (packet_ring.h), and sent by writev().
 *
 * Consecutive datagrams for one peer are sent as one joined frame (dataplane/net/joined.h). A
 * passage through the kernel costs nearly the same for one datagram as for ten. Short frames for
 * different peers share one system call through a transmit ring (send_ring.h). */
#include <errno.h>
#include <linux/if_packet.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>

#include <rte_mbuf.h>

#include "dataplane/net/joined.h"
#include "dataplane/port/drivers.h"
#include "dataplane/port/packet_socket.h"
#include "dataplane/port/send_ring.h"
#include "sys/log.h"

#define JOINED_MAX 44u /* datagrams in a frame: the longest burst of a connection */

static int probe(const struct rn_port_config *cfg, struct rn_port_info *out, char *why,
                 size_t why_bytes) {
  return rn_interface_probe(cfg->profile->interface, cfg->profile->mtu, out, why, why_bytes);
}

static struct rn_packet_ring rings[RN_TOPO_LCORES_MAX]; /* one for each queue */
static struct rn_send_ring send_rings[RN_TOPO_LCORES_MAX];

/* ---- transmit ---- */

/* False: the kernel refuses joined frames, as those before 6.2 do. */
static _Atomic bool joins = true;

/* How many of m[0..n) can go as one frame; sets *hdr_bytes if there are several. */
static uint16_t count_joined(struct rte_mbuf **m, uint16_t n, size_t *hdr_bytes) {
  const uint8_t *first = rte_pktmbuf_mtod(m[0], const uint8_t *);
  const uint16_t len = m[0]->data_len;
  size_t total = len;
  uint16_t count = 1;
  if (n == 1 || !atomic_load_explicit(&joins, memory_order_relaxed))
    return 1;
  *hdr_bytes = rn_joined_hdr_bytes(first, len);
  if (*hdr_bytes == 0 || len == *hdr_bytes)
    return 1;
  while (count < n && count < JOINED_MAX && m[count - 1]->data_len == len) {
    const struct rte_mbuf *next = m[count];
    total += next->data_len - *hdr_bytes;
    if (next->data_len > len || next->data_len <= *hdr_bytes || total > UINT16_MAX ||
        !rn_joined_same(first, rte_pktmbuf_mtod(next, const uint8_t *), *hdr_bytes))
      break;
    count++;
  }
  return count;
}

/* What the kernel has to do for a frame that is not joined. */
static struct virtio_net_hdr how_to_send(const struct rte_mbuf *m) {
  if ((m->ol_flags & RTE_MBUF_F_TX_UDP_CKSUM) == 0)
    return (struct virtio_net_hdr){ .hdr_len = m->data_len };
  return (struct virtio_net_hdr){ .flags = VIRTIO_NET_HDR_F_NEEDS_CSUM,
                                  .hdr_len = m->data_len, /* it copies these bytes into one piece */
                                  .csum_start = (uint16_t)(m->l2_len + m->l3_len),
                                  .csum_offset = 6 };
}

/* Sends m[0..count) as one frame. Their headers are hdr_bytes long if count is above 1. False, with
 * errno: not sent. */
static bool write_frame(const struct rn_packet_ring *r, struct rte_mbuf **m, uint16_t count,
                        size_t hdr_bytes) {
  struct {
    struct virtio_net_hdr how;
    uint8_t hdr[RN_JOINED_HDR_MAX];
  } head = { .how = how_to_send(m[0]) };
  static_assert(sizeof(head) == sizeof(head.how) + RN_JOINED_HDR_MAX, "sent as one piece");
  struct iovec parts[1 + JOINED_MAX];
  const size_t skip = count > 1 ? hdr_bytes : 0;
  size_t payload = 0;
  parts[0] = (struct iovec){ .iov_base = &head, .iov_len = r->has_vnet_hdr ? sizeof(head.how) : 0 };
  for (uint16_t i = 0; i < count; i++) {
    parts[1 + i] = (struct iovec){ .iov_base = rte_pktmbuf_mtod(m[i], uint8_t *) + skip,
                                   .iov_len = m[i]->data_len - skip };
    payload += parts[1 + i].iov_len;
  }
  if (count > 1) {
    memcpy(head.hdr, rte_pktmbuf_mtod(m[0], const uint8_t *), hdr_bytes);
    rn_joined_set_len(head.hdr, hdr_bytes, payload);
    parts[0].iov_len += hdr_bytes;
    head.how = (struct virtio_net_hdr){ .flags = VIRTIO_NET_HDR_F_NEEDS_CSUM,
                                        .gso_type = VIRTIO_NET_HDR_GSO_UDP_L4,
                                        .hdr_len = (uint16_t)hdr_bytes,
                                        .gso_size = (uint16_t)parts[1].iov_len,
                                        .csum_start = (uint16_t)(hdr_bytes - RN_UDP_BYTES),
                                        .csum_offset = 6 };
  }
  return writev(r->fd, parts, 1 + count) >= 0;
}

/* How many of m[0..n), from the first on, fit the transmit ring and cannot be joined. */
static uint16_t count_single(struct rte_mbuf **m, uint16_t n) {
  uint16_t count = 0;
  size_t hdr_bytes;
  while (count < n && m[count]->data_len <= RN_SEND_RING_FRAME_MAX &&
         count_joined(m + count, count + 1 < n ? 2 : 1, &hdr_bytes) == 1)
    count++;
  return count;
}

/* Returns how many of m[0..n) were sent, from the first on. */
static uint16_t write_batch(struct rn_port *p, uint16_t queue, struct rte_mbuf **m, uint16_t n) {
  struct rn_send_ring *r = &send_rings[queue];
  for (uint16_t i = 0; i < n; i++) {
    if (!rn_send_ring_add(r, how_to_send(m[i]), rte_pktmbuf_mtod(m[i], const uint8_t *),
                          m[i]->data_len)) {
      p->tx[queue].ring_full++;
      break;
    }
  }
  const uint32_t sent = rn_send_ring_flush(r);
  p->tx[queue].batched += sent;
  return (uint16_t)sent;
}

/* A frame that can never go must not hold up the others. */
static bool is_hopeless(int err) { return err == EMSGSIZE || err == EINVAL; }

static uint16_t tx_burst(struct rn_port *p, uint16_t queue, struct rte_mbuf **m, uint16_t n) {
  uint16_t sent = 0;
  bool batches = n > 1 && send_rings[queue].slots != NULL;
  while (sent < n) {
    const uint16_t single = batches ? count_single(m + sent, (uint16_t)(n - sent)) : 0;
    if (single > 1) {
      const uint16_t taken = write_batch(p, queue, m + sent, single);
      sent = (uint16_t)(sent + taken);
      batches = taken == single; /* else writev() sends the next frame, or says why it cannot */
      continue;
    }
    size_t hdr_bytes = 0;
    const uint16_t count = count_joined(m + sent, (uint16_t)(n - sent), &hdr_bytes);
    if (!write_frame(&rings[queue], m + sent, count, hdr_bytes)) {
      if (!is_hopeless(errno))
        break;
      if (count > 1) {
        if (atomic_exchange(&joins, false))
          rn_info("%s does not segment datagrams (%s): each is sent by a system call of its own, "
                  "which takes more processor time",
                  p->interface, strerror(errno));
        continue;
      }
      p->tx[queue].refused++;
    } else if (count > 1) {
      p->tx[queue].joined += count;
    }
    sent = (uint16_t)(sent + count);
  }
  if (sent > 0)
    rte_pktmbuf_free_bulk(m, sent);
  return sent;
}

/* ---- receive ---- */

static uint16_t rx_burst(struct rn_port *p, uint16_t queue, struct rte_mbuf **m, uint16_t n) {
  return rn_packet_ring_read(&rings[queue], p->pools[queue], m, n);
}

static uint16_t rx_joined(struct rn_port *p, uint16_t queue, struct rte_mbuf **m,
                          struct rn_port_rest *rest, uint16_t n) {
  return rn_packet_ring_read_joined(&rings[queue], p->pools[queue], m, rest, n);
}

/* ---- open and close ---- */

static void close_port(struct rn_port *p) {
  for (uint16_t i = 0; i < p->queues && p->fds[i] >= 0; i++)
    rn_packet_socket_close(&rings[i]);
  for (uint16_t i = 0; i < p->queues; i++)
    rn_send_ring_close(&send_rings[i]);
}

/* The port also works without them. */
static void *open_send_rings(void *port) {
  struct rn_port *p = port;
  for (uint16_t i = 0; i < p->queues; i++) {
    if (rn_send_ring_open(&send_rings[i], p->ifindex) != RN_OK) {
      if (errno != EPERM) /* else the port does not open, and says why */
        rn_info("%s has no transmit ring (%s): answers to many clients take more processor time",
                p->interface, strerror(errno));
      break;
    }
    p->send_fds[p->send_fd_count++] = send_rings[i].fd;
  }
  return NULL;
}

static int open_sockets(struct rn_port *p, const struct rn_port_config *cfg, char *why,
                        size_t why_bytes) {
  int group = 0;
  for (uint16_t i = 0; i < p->queues; i++) {
    if (rn_packet_socket_open(&rings[i], p, cfg, p->queues > 1 ? &group : NULL, why, why_bytes) !=
        RN_OK)
      return RN_ERR_SYS;
    p->fds[i] = rings[i].fd;
    if (!rings[i].has_vnet_hdr)
      atomic_store(&joins, false);
  }
  p->dealt = cfg->deals_ports;
  p->makes_sums = rings[0].has_vnet_hdr;
  return RN_OK;
}

/* The kernel waits for an RCU grace period for each ring. With a second thread, the transmit rings
 * add nothing to the outage of a restart. */
static int open_port(struct rn_port *p, const struct rn_port_config *cfg, char *why,
                     size_t why_bytes) {
  pthread_t thread;
  rn_interface_use(p, cfg->profile->interface);
  const bool beside = pthread_create(&thread, NULL, open_send_rings, p) == 0;
  const int err = open_sockets(p, cfg, why, why_bytes);
  if (beside)
    pthread_join(thread, NULL);
  else
    (void)open_send_rings(p);
  if (err != RN_OK)
    close_port(p);
  return err;
}

/* The kernel's counter starts again with each reading; tp_packets counts the lost ones, too. */
static uint64_t missed(struct rn_port *p, uint16_t queue) {
  static _Atomic bool told;
  struct tpacket_stats st = { 0 };
  socklen_t len = sizeof(st);
  if (getsockopt(p->fds[queue], SOL_PACKET, PACKET_STATISTICS, &st, &len) != 0)
    return 0;
  /* The ring was empty at the last reading, so it had room. If all frames since then were lost, the
   * kernel is at fault. */
  if (rings[queue].was_empty && st.tp_drops > 0 && st.tp_drops == st.tp_packets &&
      !atomic_exchange(&told, true))
    rn_error("%s: the kernel no longer fills the receive ring of queue %u, because of a fault with "
             "joined frames (GSO) that newer kernels do not have: restart the node",
             p->interface, queue);
  rings[queue].was_empty = rn_packet_ring_is_empty(&rings[queue]);
  return st.tp_drops + rn_packet_ring_missed(&rings[queue]);
}

static enum rn_port_state state(struct rn_port *p) { return rn_interface_state(p, p->fds[0]); }

static const struct rn_sys_call calls[] = {
  /* Not sendto or sendmsg: with an address a packet socket would send on every interface, not only
   * on its own. */
  RN_SYS_CALL(writev, "sends a frame"),
  RN_SYS_CALL_IF(ioctl, 1, SIOCGIFFLAGS, "whether the interface is up"),
  RN_SYS_CALL_IF(ioctl, 1, SIOCGIFINDEX, "whether it is still the same"),
  RN_SYS_CALL_IF(ioctl, 1, SIOCGIFNAME, "its new name, if it was renamed"),
  RN_SYS_CALL(getsockopt, "frames the kernel lost; the error of an interface that went down"),
};

const struct rn_port_driver rn_port_af_packet = {
  .flows_stay = true, /* the fanout group */
  .sends_are_dear = true,
  .closes_slowly = true, /* it waits for RCU grace periods */
  .opens_first = true,
  .copies = true,
  .probe = probe,
  .open = open_port,
  .rx_burst = rx_burst,
  .rx_joined = rx_joined,
  .tx_burst = tx_burst,
  .missed = missed,
  .state = state,
  .close = close_port,
  .calls = RN_SYS_CALLS(calls),
};
