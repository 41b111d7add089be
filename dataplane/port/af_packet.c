/* dataplane/port/af_packet.c: any network interface of Linux, by a packet socket for each queue.
 *
 * Frames are received from the socket's ring (packet_ring.h), and sent by writev(). That takes a
 * quarter less time than a transmit ring. writev() copies a frame into one piece, whereas a ring's
 * frames are pages that the kernel has to copy again later.
 *
 * Consecutive datagrams for one peer are sent as one joined frame (dataplane/net/joined.h). A
 * passage through the kernel costs nearly the same for one datagram as for ten. */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <rte_mbuf.h>

#include "dataplane/net/joined.h"
#include "dataplane/port/drivers.h"
#include "dataplane/port/packet_ring.h"
#include "sys/log.h"

#define BUFFER_BYTES (4 << 20) /* the kernel gives at most net.core.wmem_max and rmem_max */
#define JOINED_MAX   16u       /* datagrams in a frame: what QUIC sends for a connection in a row */

static int probe(const struct rn_config_port *profile, struct rn_port_info *out, char *why,
                 size_t why_bytes) {
  struct ifreq ifr = { 0 };
  int s = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  snprintf(ifr.ifr_name, sizeof(ifr.ifr_name), "%.15s", profile->interface);
  bool ok = s >= 0 && ioctl(s, SIOCGIFMTU, &ifr) == 0;
  int mtu = ifr.ifr_mtu;
  ok = ok && ioctl(s, SIOCGIFHWADDR, &ifr) == 0;
  int err = errno;
  close(s);
  if (!ok) {
    snprintf(why, why_bytes, "network interface %s: %s", profile->interface, strerror(err));
    return err == ENODEV ? RN_ERR_NOENT : RN_ERR_SYS;
  }
  if (profile->mtu != 0 && (int)profile->mtu < mtu)
    mtu = (int)profile->mtu;
  if (mtu < 1280) {
    snprintf(why, why_bytes, "network interface %s has an MTU of %d: QUIC over IPv6 needs 1280",
             profile->interface, mtu);
    return RN_ERR_SYS;
  }
  out->mtu = mtu > 9216 ? 9216 : (uint16_t)mtu;
  out->frame_bytes = rn_packet_ring_slot_bytes(out->mtu);
  memcpy(out->mac, ifr.ifr_hwaddr.sa_data, 6);
  return RN_OK;
}

/* Lets only those frames into the ring that the parser can use: ARP, UDP, ICMPv6, IPv6 with
 * extension headers, and in owned mode ICMP. In shared mode other UDP ports are the kernel's
 * business. The parser does not rely on this filter. VLAN tags are not in the bytes here.
 *
 * It also protects the ring: some kernels never fill it again after a joined frame of a protocol
 * that struct virtio_net_hdr does not know, such as SCTP. */
static int filter(int fd, const struct rn_config_port *profile) {
  const bool owned = profile->mode == RN_CONFIG_MODE_OWNED;
  const uint32_t first_port = owned ? 0 : profile->listen_port;
  const uint32_t ports = owned ? 65536 : profile->dial_ports > 0 ? profile->dial_ports : 1;
  const uint32_t icmp = owned ? RN_IPPROTO_ICMP : UINT32_MAX; /* no protocol has this number */
  const struct sock_filter code[] = {
    /* 0 */ BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PKTTYPE)),
    /* 1 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PACKET_OUTGOING, 21, 0), /* drop */
    /* 2 */ BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 12),
    /* 3 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_ETHERTYPE_ARP, 18, 0), /* accept */
    /* 4 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_ETHERTYPE_IP6, 7, 0),  /* to 12 */
    /* 5 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_ETHERTYPE_IP4, 0, 17), /* others: drop */
    /* 6: IPv4 */ BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 23),
    /* 7 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_IPPROTO_UDP, 1, 0),
    /* 8 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, icmp, 13, 14), /* accept, others: drop */
    /* 9 */ BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 14),
    /* 10 */ BPF_STMT(BPF_LD | BPF_H | BPF_IND, 16),
    /* 11 */ BPF_STMT(BPF_JMP | BPF_JA, 8), /* to 20 */
    /* 12: IPv6 */ BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 20),
    /* 13 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_IPPROTO_UDP, 5, 0),   /* to 19 */
    /* 14 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_IPPROTO_ICMP6, 7, 0), /* accept */
    /* 15 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_HOPOPTS, 6, 0),  /* accept */
    /* 16 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_ROUTING, 5, 0),  /* accept */
    /* 17 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_FRAGMENT, 4, 0), /* accept */
    /* 18 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_DSTOPTS, 3, 4),  /* accept, others: drop */
    /* 19 */ BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 56),
    /* 20: the UDP port */ BPF_STMT(BPF_ALU | BPF_SUB | BPF_K, first_port),
    /* 21 */ BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, ports, 1, 0),
    /* 22: accept */ BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
    /* 23: drop */ BPF_STMT(BPF_RET | BPF_K, 0),
  };
  const struct sock_fprog prog = { .len = sizeof(code) / sizeof(code[0]),
                                   .filter = (struct sock_filter *)code };
  return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &prog, sizeof(prog)) == 0 ? RN_OK
                                                                                : RN_ERR_SYS;
}

static struct rn_packet_ring rings[RN_TOPO_LCORES_MAX]; /* one for each queue */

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
    total += next->data_len;
    if (next->data_len > len || next->data_len <= *hdr_bytes || total > UINT16_MAX ||
        !rn_joined_same(first, rte_pktmbuf_mtod(next, const uint8_t *), *hdr_bytes))
      break;
    count++;
  }
  return count;
}

/* Sends m[0..count) as one frame. Their headers are hdr_bytes long if count is above 1. False, with
 * errno: not sent. */
static bool write_frame(const struct rn_packet_ring *r, struct rte_mbuf **m, uint16_t count,
                        size_t hdr_bytes) {
  struct {
    struct virtio_net_hdr how;
    uint8_t hdr[RN_JOINED_HDR_MAX];
  } head = { .how = { .gso_type = VIRTIO_NET_HDR_GSO_NONE } };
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

/* A frame that can never go must not hold up the others. */
static bool is_hopeless(int err) { return err == EMSGSIZE || err == EINVAL; }

static uint16_t tx_burst(struct rn_port *p, uint16_t queue, struct rte_mbuf **m, uint16_t n) {
  uint16_t sent = 0;
  while (sent < n) {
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
      p->refused[queue]++;
    } else if (count > 1) {
      p->joined[queue] += count;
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

/* ---- open and close ---- */

/* In owned mode we use multicast groups, and perhaps a MAC address, that the kernel does not know
 * of. Promiscuous mode is requested through the socket, so it ends with the socket. A flag on the
 * interface would stay set. */
static int take_all_frames(int fd, unsigned int ifindex) {
  const struct packet_mreq mr = { .mr_ifindex = (int)ifindex, .mr_type = PACKET_MR_PROMISC };
  return setsockopt(fd, SOL_PACKET, PACKET_ADD_MEMBERSHIP, &mr, sizeof(mr)) == 0 ? RN_OK
                                                                                 : RN_ERR_SYS;
}

/* Frames of one pair of addresses and ports always come to the same socket of the group. *group is
 * 0 for the first socket, for which the kernel makes a new group. */
static int join_group(int fd, int *group) {
  const unsigned int kind = PACKET_FANOUT_HASH | PACKET_FANOUT_FLAG_IGNORE_OUTGOING;
  const int first = (int)((kind | PACKET_FANOUT_FLAG_UNIQUEID) << 16);
  socklen_t len = sizeof(*group);
  if (setsockopt(fd, SOL_PACKET, PACKET_FANOUT, *group != 0 ? group : &first, sizeof(first)) != 0)
    return RN_ERR_SYS;
  return getsockopt(fd, SOL_PACKET, PACKET_FANOUT, group, &len) == 0 ? RN_OK : RN_ERR_SYS;
}

/* Sets up the socket of a queue. It receives nothing until it is bound, which happens last. */
static int open_queue(struct rn_port *p, uint16_t queue, const struct rn_port_config *cfg,
                      unsigned int ifindex, int *group) {
  const struct sockaddr_ll at = { .sll_family = AF_PACKET,
                                  .sll_ifindex = (int)ifindex,
                                  .sll_protocol = htons(ETH_P_ALL) };
  const int fd = p->fds[queue], on = 1, bytes = BUFFER_BYTES;
  /* Saves time. Where the kernel does not know it, the filter drops these frames. */
  (void)setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof(on));
  if (setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes)) != 0 ||
      setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof(bytes)) != 0 ||
      rn_packet_ring_open(&rings[queue], fd, cfg->rx_descs, p->info.mtu) != RN_OK)
    return RN_ERR_SYS;
  if (!rings[queue].has_vnet_hdr)
    atomic_store(&joins, false);
  if (filter(fd, cfg->profile) != RN_OK)
    rn_warn("%s: the kernel refuses a socket filter (%s): the node has to read every frame of the "
            "interface, which takes more processor time",
            p->interface, strerror(errno));
  if (bind(fd, (const struct sockaddr *)&at, sizeof(at)) != 0 ||
      (p->queues > 1 && join_group(fd, group) != RN_OK) ||
      (queue == 0 && cfg->profile->mode == RN_CONFIG_MODE_OWNED &&
       take_all_frames(fd, ifindex) != RN_OK))
    return RN_ERR_SYS;
  return RN_OK;
}

static void close_port(struct rn_port *p) {
  for (uint16_t i = 0; i < p->queues && p->fds[i] >= 0; i++) {
    rn_packet_ring_close(&rings[i]);
    close(p->fds[i]);
  }
}

static int open_port(struct rn_port *p, const struct rn_port_config *cfg, char *why,
                     size_t why_bytes) {
  const char *ifname = cfg->profile->interface;
  const unsigned int ifindex = if_nametoindex(ifname);
  int group = 0;
  snprintf(p->interface, sizeof(p->interface), "%s", ifname);
  for (uint16_t i = 0; i < p->queues; i++) {
    p->fds[i] = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (p->fds[i] >= 0 && open_queue(p, i, cfg, ifindex, &group) == RN_OK)
      continue;
    const int err = errno;
    close_port(p);
    snprintf(why, why_bytes, "a packet socket on %s: %s%s%s", ifname, strerror(err),
             err == EPERM ? "; port.driver af_packet needs " : "", err == EPERM ? p->needs : "");
    return RN_ERR_SYS;
  }
  return RN_OK;
}

/* The kernel's counter starts again with each reading; tp_packets counts the lost ones, too. */
static uint64_t missed(struct rn_port *p, uint16_t queue) {
  static bool was_empty[RN_TOPO_LCORES_MAX]; /* the ring, at the last reading */
  static _Atomic bool told;
  struct tpacket_stats st = { 0 };
  socklen_t len = sizeof(st);
  if (getsockopt(p->fds[queue], SOL_PACKET, PACKET_STATISTICS, &st, &len) != 0)
    return 0;
  /* The ring was empty at the last reading, so it had room. If all frames since then were lost, the
   * kernel is at fault. */
  if (was_empty[queue] && st.tp_drops > 0 && st.tp_drops == st.tp_packets &&
      !atomic_exchange(&told, true))
    rn_error("%s: the kernel no longer fills the receive ring of queue %u, because of a fault with "
             "joined frames (GSO) that newer kernels do not have: restart the node",
             p->interface, queue);
  was_empty[queue] = rn_packet_ring_is_empty(&rings[queue]);
  return st.tp_drops;
}

static enum rn_port_state state(struct rn_port *p) {
  struct ifreq ifr = { 0 };
  snprintf(ifr.ifr_name, sizeof(ifr.ifr_name), "%s", p->interface);
  const short running = IFF_UP | IFF_RUNNING;
  return ioctl(p->fds[0], SIOCGIFFLAGS, &ifr) == 0 && (ifr.ifr_flags & running) == running
             ? RN_PORT_UP
             : RN_PORT_DOWN;
}

static const struct rn_sys_call calls[] = {
  /* Not sendto or sendmsg: with an address a packet socket would send on every interface, not only
   * on its own. */
  RN_SYS_CALL(writev, "sends a frame"),
  RN_SYS_CALL_IF(ioctl, 1, SIOCGIFFLAGS, "whether the interface is up"),
  RN_SYS_CALL(getsockopt, "frames the kernel lost; the error of an interface that went down"),
};

const struct rn_port_driver rn_port_af_packet = {
  .flows_stay = true, /* PACKET_FANOUT_HASH */
  .sends_are_dear = true,
  .probe = probe,
  .open = open_port,
  .rx_burst = rx_burst,
  .tx_burst = tx_burst,
  .missed = missed,
  .state = state,
  .close = close_port,
  .calls = RN_SYS_CALLS(calls),
};
