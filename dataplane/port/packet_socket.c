/* dataplane/port/packet_socket.c */
#include "dataplane/port/packet_socket.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/net/parse.h"
#include "sys/log.h"

#define BUFFER_BYTES (4 << 20) /* the kernel gives at most net.core.wmem_max */

int rn_interface_probe(const char *interface, uint32_t most_mtu, struct rn_port_info *out,
                       char *why, size_t why_bytes) {
  struct ifreq ifr = { 0 };
  int s = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  snprintf(ifr.ifr_name, sizeof(ifr.ifr_name), "%.15s", interface);
  bool ok = s >= 0 && ioctl(s, SIOCGIFMTU, &ifr) == 0;
  int mtu = ifr.ifr_mtu;
  ok = ok && ioctl(s, SIOCGIFHWADDR, &ifr) == 0;
  int err = errno;
  close(s);
  if (!ok) {
    snprintf(why, why_bytes, "network interface %s: %s", interface, strerror(err));
    return err == ENODEV ? RN_ERR_NOENT : RN_ERR_SYS;
  }
  out->device_mtu = mtu > UINT16_MAX ? UINT16_MAX : (uint16_t)mtu;
  if (most_mtu != 0 && (int)most_mtu < mtu)
    mtu = (int)most_mtu;
  if (mtu < 1280) {
    snprintf(why, why_bytes, "network interface %s has an MTU of %d: QUIC over IPv6 needs 1280",
             interface, mtu);
    return RN_ERR_SYS;
  }
  out->mtu = mtu > 9216 ? 9216 : (uint16_t)mtu;
  out->frame_bytes = rn_packet_ring_slot_bytes(out->mtu);
  memcpy(out->mac, ifr.ifr_hwaddr.sa_data, 6);
  return RN_OK;
}

void rn_interface_use(struct rn_port *p, const char *interface) {
  snprintf(p->interface, sizeof(p->interface), "%.15s", interface);
  p->ifindex = if_nametoindex(interface);
}

enum rn_port_state rn_interface_state(const struct rn_port *p, int fd) {
  return rn_interface_state_of(p->interface, p->ifindex, fd);
}

enum rn_port_state rn_interface_state_of(const char interface[16], unsigned int ifindex, int fd) {
  struct ifreq ifr = { 0 };
  memcpy(ifr.ifr_name, interface, sizeof(ifr.ifr_name));
  if (ioctl(fd, SIOCGIFINDEX, &ifr) != 0) { /* renamed or removed */
    ifr.ifr_ifindex = (int)ifindex;
    (void)ioctl(fd, SIOCGIFNAME, &ifr);
  } else if ((unsigned int)ifr.ifr_ifindex != ifindex) {
    return RN_PORT_LOST;
  }
  const short running = IFF_UP | IFF_RUNNING;
  return ioctl(fd, SIOCGIFFLAGS, &ifr) == 0 && (ifr.ifr_flags & running) == running ? RN_PORT_UP
                                                                                    : RN_PORT_DOWN;
}

/* Lets only those frames into the ring that the parser can use: ARP, UDP, ICMPv6, IPv6 with
 * extension headers, and ICMP. In shared mode other UDP ports are the kernel's business, and so is
 * all ICMP but "packet too big" and "port unreachable". The parser does not rely on this filter.
 * VLAN tags are not in the bytes here.
 *
 * It also protects the ring: some kernels never fill it again after a joined frame of a protocol
 * that struct virtio_net_hdr does not know, such as SCTP. */
static int filter(int fd, const struct rn_config_port *profile, struct rn_port_range far) {
  const bool owned = profile->mode == RN_CONFIG_MODE_OWNED;
  const uint32_t first_port = owned ? 0 : profile->listen_port;
  const uint32_t ports = owned                     ? 65536
                         : profile->dial_ports > 0 ? rn_near_ports(profile->dial_ports)
                                                   : 1;
  const uint32_t icmp_span = owned ? UINT32_MAX : RN_ICMP_TOO_BIG - RN_ICMP_NO_PORT;
  const struct sock_filter code[] = {
    /* 0 */ BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PKTTYPE)),
    /* 1 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PACKET_OUTGOING, 26, 0), /* drop */
    /* 2 */ BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 12),
    /* 3 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_ETHERTYPE_ARP, 23, 0), /* accept */
    /* 4 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_ETHERTYPE_IP6, 10, 0), /* to 15 */
    /* 5 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_ETHERTYPE_IP4, 0, 22), /* others: drop */
    /* 6: IPv4 */ BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 23),
    /* 7 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_IPPROTO_UDP, 4, 0),   /* to 12 */
    /* 8 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_IPPROTO_ICMP, 0, 19), /* others: drop */
    /* 9 */ BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 34),
    /* 10 */ BPF_STMT(BPF_ALU | BPF_SUB | BPF_K, RN_ICMP_NO_PORT),
    /* 11 */ BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, icmp_span, 16, 15), /* drop, others: accept */
    /* 12 */ BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 14),
    /* 13 */ BPF_STMT(BPF_LD | BPF_H | BPF_IND, 16),
    /* 14 */ BPF_STMT(BPF_JMP | BPF_JA, 8), /* to 23 */
    /* 15: IPv6 */ BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 20),
    /* 16 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_IPPROTO_UDP, 5, 0),   /* to 22 */
    /* 17 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_IPPROTO_ICMP6, 9, 0), /* accept */
    /* 18 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_HOPOPTS, 8, 0),  /* accept */
    /* 19 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_ROUTING, 7, 0),  /* accept */
    /* 20 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_FRAGMENT, 6, 0), /* accept */
    /* 21 */ BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_DSTOPTS, 5, 6),  /* accept, others: drop */
    /* 22 */ BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 56),
    /* 23: the UDP port */ BPF_STMT(BPF_ALU | BPF_SUB | BPF_K, first_port),
    /* 24 */ BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, ports, 0, 2),
    /* 25 */ BPF_STMT(BPF_ALU | BPF_ADD | BPF_K, first_port - far.first),
    /* 26 */ BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, far.count, 1, 0),
    /* 27: accept */ BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
    /* 28: drop */ BPF_STMT(BPF_RET | BPF_K, 0),
  };
  const struct sock_fprog prog = { .len = sizeof(code) / sizeof(code[0]),
                                   .filter = (struct sock_filter *)code };
  return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &prog, sizeof(prog)) == 0 ? RN_OK
                                                                                : RN_ERR_SYS;
}

/* rpcnetd's filter does the same, and also drops blocked sources and floods. False, with errno: the
 * kernel refuses that filter, and port.bpf requires it. */
static bool attach_filter(int fd, const struct rn_port *p, const struct rn_port_config *cfg) {
  if (cfg->grant.has_filter) {
    if (setsockopt(fd, SOL_SOCKET, SO_ATTACH_BPF, &cfg->grant.filter_fd, sizeof(int)) == 0)
      return true;
    if (cfg->profile->bpf == RN_CONFIG_BPF_REQUIRED)
      return false;
    rn_warn("%s: the kernel refuses the BPF program (%s): the lcores drop floods themselves",
            p->interface, strerror(errno));
  }
  if (filter(fd, cfg->profile, cfg->far_ports) != RN_OK)
    rn_warn("%s: the kernel refuses a socket filter (%s): the node has to read every frame of the "
            "interface, which takes more processor time",
            p->interface, strerror(errno));
  return true;
}

/* In owned mode we use multicast groups, and perhaps a MAC address, that the kernel does not know
 * of. Promiscuous mode is requested through the socket, so it ends with the socket. A flag on the
 * interface would stay set. */
static int take_all_frames(int fd, unsigned int ifindex) {
  const struct packet_mreq mr = { .mr_ifindex = (int)ifindex, .mr_type = PACKET_MR_PROMISC };
  return setsockopt(fd, SOL_PACKET, PACKET_ADD_MEMBERSHIP, &mr, sizeof(mr)) == 0 ? RN_OK
                                                                                 : RN_ERR_SYS;
}

#define NET(offset) ((uint32_t)SKF_NET_OFF + (offset))
/* X = a hash of X and A. */
#define MIX                                                                                        \
  BPF_STMT(BPF_ALU | BPF_XOR | BPF_X, 0), BPF_STMT(BPF_ALU | BPF_MUL | BPF_K, 0x9e3779b1u),        \
      BPF_STMT(BPF_MISC | BPF_TAX, 0), BPF_STMT(BPF_ALU | BPF_RSH | BPF_K, 15),                    \
      BPF_STMT(BPF_ALU | BPF_XOR | BPF_X, 0), BPF_STMT(BPF_MISC | BPF_TAX, 0)
#define MIX_WORD(offset) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, NET(offset)), MIX
#define WORD_STEPS       7 /* of MIX_WORD */

/* Gives the group a program that chooses the socket: rn_port_queue_of for the UDP ports after the
 * first, and else a hash of the source address and the ports. The kernel takes its result modulo
 * the number of sockets, which are in the order of their making. */
static int deal_ports(int fd, const struct rn_config_port *profile, struct rn_port_range far) {
  uint32_t seed;
  if (getrandom(&seed, sizeof(seed), 0) != (ssize_t)sizeof(seed))
    return RN_ERR_SYS;
  const struct sock_filter code[] = {
    BPF_STMT(BPF_LDX | BPF_IMM, seed),
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PROTOCOL)),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_ETHERTYPE_IP6, WORD_STEPS + 6, 0), /* to IPv6 */
    /* IPv4, and ARP, for which any socket will do. A frame that is too short goes to the first. */
    MIX_WORD(12),
    BPF_STMT(BPF_STX, 0),
    BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, NET(0)),
    BPF_STMT(BPF_LD | BPF_W | BPF_IND, NET(0)),
    BPF_STMT(BPF_LDX | BPF_MEM, 0),
    BPF_STMT(BPF_ST, 0),
    BPF_STMT(BPF_JMP | BPF_JA, 4 * WORD_STEPS + 6), /* to the ports */
    /* IPv6. Behind extension headers the ports count as 0. */
    MIX_WORD(8),
    MIX_WORD(12),
    MIX_WORD(16),
    MIX_WORD(20),
    BPF_STMT(BPF_LD | BPF_B | BPF_ABS, NET(6)),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RN_IPPROTO_UDP, 2, 0),
    BPF_STMT(BPF_LD | BPF_IMM, 0),
    BPF_STMT(BPF_JMP | BPF_JA, 1),
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, NET(40)),
    BPF_STMT(BPF_ST, 0),
    /* The ports are in A and in M[0]. */
    BPF_STMT(BPF_ALU | BPF_AND | BPF_K, UINT16_MAX),
    BPF_STMT(BPF_ALU | BPF_SUB | BPF_K, profile->listen_port + 1),
    BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, rn_near_ports(profile->dial_ports) - 1, 1, 0),
    BPF_STMT(BPF_RET | BPF_A, 0),
    BPF_STMT(BPF_ALU | BPF_ADD | BPF_K, profile->listen_port + 1 - far.first),
    BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, far.count, 1, 0),
    BPF_STMT(BPF_RET | BPF_A, 0),
    BPF_STMT(BPF_LD | BPF_MEM, 0),
    MIX,
    BPF_STMT(BPF_LD | BPF_IMM, seed),
    MIX,
    BPF_STMT(BPF_RET | BPF_A, 0),
  };
  const struct sock_fprog prog = { .len = sizeof(code) / sizeof(code[0]),
                                   .filter = (struct sock_filter *)code };
  return setsockopt(fd, SOL_PACKET, PACKET_FANOUT_DATA, &prog, sizeof(prog)) == 0 ? RN_OK
                                                                                  : RN_ERR_SYS;
}

/* Frames of one pair of addresses and ports always come to the same socket of the group. *group is
 * 0 for the first socket, for which the kernel makes a new group. */
static int join_group(int fd, const struct rn_port_config *cfg, int *group) {
  const unsigned int kind = (cfg->deals_ports ? PACKET_FANOUT_CBPF : PACKET_FANOUT_HASH) |
                            PACKET_FANOUT_FLAG_IGNORE_OUTGOING;
  const int first = (int)((kind | PACKET_FANOUT_FLAG_UNIQUEID) << 16);
  socklen_t len = sizeof(*group);
  if (setsockopt(fd, SOL_PACKET, PACKET_FANOUT, *group != 0 ? group : &first, sizeof(first)) != 0)
    return RN_ERR_SYS;
  if (*group == 0 && cfg->deals_ports && deal_ports(fd, cfg->profile, cfg->far_ports) != RN_OK)
    return RN_ERR_SYS;
  return getsockopt(fd, SOL_PACKET, PACKET_FANOUT, group, &len) == 0 ? RN_OK : RN_ERR_SYS;
}

/* The socket receives nothing until it is bound, which happens last. */
static int start_socket(int fd, const struct rn_port *p, const struct rn_port_config *cfg,
                        int *group) {
  const struct rn_config_port *profile = cfg->profile;
  const unsigned int ifindex = p->ifindex;
  const struct sockaddr_ll at = { .sll_family = AF_PACKET,
                                  .sll_ifindex = (int)ifindex,
                                  .sll_protocol = htons(ETH_P_ALL) };
  const int on = 1, bytes = BUFFER_BYTES;
  /* Saves time. Where the kernel does not know it, the filter drops these frames. */
  (void)setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof(on));
  const bool ok = ifindex != 0 && attach_filter(fd, p, cfg) &&
                  setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes)) == 0 &&
                  bind(fd, (const struct sockaddr *)&at, sizeof(at)) == 0 &&
                  (group == NULL || join_group(fd, cfg, group) == RN_OK) &&
                  (profile->mode != RN_CONFIG_MODE_OWNED || take_all_frames(fd, ifindex) == RN_OK);
  return ok ? RN_OK : RN_ERR_SYS;
}

int rn_packet_socket_open(struct rn_packet_ring *r, const struct rn_port *p,
                          const struct rn_port_config *cfg, int *group, char *why,
                          size_t why_bytes) {
  const int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const bool has_ring = fd >= 0 && rn_packet_ring_open(r, fd, cfg->rx_descs, p->info.mtu) == RN_OK;
  if (has_ring && start_socket(fd, p, cfg, group) == RN_OK)
    return RN_OK;
  const int err = errno;
  if (has_ring)
    rn_packet_ring_close(r);
  if (fd >= 0)
    close(fd);
  snprintf(why, why_bytes, "a packet socket on %s: %s%s%s", p->interface, strerror(err),
           err == EPERM ? "; this port needs " : "", err == EPERM ? p->needs : "");
  return RN_ERR_SYS;
}

void rn_packet_socket_close(struct rn_packet_ring *r) {
  const int fd = r->fd;
  rn_packet_ring_close(r);
  close(fd);
}

int rn_side_socket_open(struct rn_packet_ring *r, const struct rn_port *p,
                        const struct rn_port_config *cfg, char *why, size_t why_bytes) {
  /* DPDK skips the events of its descriptors that have no pointer. */
  struct epoll_event event = { .events = EPOLLIN, .data.ptr = NULL };
  const int err = rn_packet_socket_open(r, p, cfg, NULL, why, why_bytes);
  if (err != RN_OK)
    return err;
  if (r->frame_bytes > p->info.frame_bytes) /* a card's buffers can be shorter than a slot */
    r->frame_bytes = p->info.frame_bytes;
  if (p->fds[0] < 0 || epoll_ctl(p->fds[0], EPOLL_CTL_ADD, r->fd, &event) == 0)
    return RN_OK;
  snprintf(why, why_bytes, "waiting for a packet socket: %s", strerror(errno));
  rn_packet_socket_close(r);
  return RN_ERR_SYS;
}

uint64_t rn_side_socket_tidy(struct rn_packet_ring *r) {
  struct tpacket_stats st = { 0 };
  int error;
  socklen_t len = sizeof(error);
  /* After the interface went down, this error would end every sleep at once. */
  (void)getsockopt(r->fd, SOL_SOCKET, SO_ERROR, &error, &len);
  len = sizeof(st);
  (void)getsockopt(r->fd, SOL_PACKET, PACKET_STATISTICS, &st, &len);
  return st.tp_drops + rn_packet_ring_missed(r);
}
