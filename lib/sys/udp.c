/* lib/sys/udp.c */
#include "sys/udp.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <stddef.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <linux/errqueue.h>

#define ECN_MASK 3

/* ---- addresses ---- */

static const uint8_t v4_mapped[12] = { [10] = 0xff, [11] = 0xff }; /* RFC 4291 section 2.5.5.2 */

socklen_t rn_socket_to_native(const struct rn_addr *a, bool mapped, struct sockaddr_storage *ss) {
  memset(ss, 0, sizeof(*ss));
  if (a->family == 6 || mapped) {
    struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)ss;
    in6->sin6_family = AF_INET6;
    in6->sin6_port = htons(a->port);
    memcpy(&in6->sin6_addr, a->ip, 16);
    if (a->family == 4) {
      memcpy(&in6->sin6_addr, v4_mapped, 12);
      memcpy((uint8_t *)&in6->sin6_addr + 12, a->ip, 4);
    }
    return sizeof(*in6);
  }
  struct sockaddr_in *in = (struct sockaddr_in *)ss;
  in->sin_family = AF_INET;
  in->sin_port = htons(a->port);
  memcpy(&in->sin_addr, a->ip, 4);
  return sizeof(*in);
}

void rn_socket_from_native(const struct sockaddr_storage *ss, bool mapped, struct rn_addr *a) {
  memset(a, 0, sizeof(*a));
  if (ss->ss_family == AF_INET6) {
    const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)ss;
    const bool is_v4 = mapped && memcmp(&in6->sin6_addr, v4_mapped, 12) == 0;
    a->family = is_v4 ? 4 : 6;
    a->port = ntohs(in6->sin6_port);
    memcpy(a->ip, (const uint8_t *)&in6->sin6_addr + (is_v4 ? 12 : 0), is_v4 ? 4 : 16);
  } else {
    const struct sockaddr_in *in = (const struct sockaddr_in *)ss;
    a->family = 4;
    a->port = ntohs(in->sin_port);
    memcpy(a->ip, &in->sin_addr, 4);
  }
}

struct rn_addr rn_sys_udp_local(int fd) {
  struct sockaddr_storage ss = { 0 };
  socklen_t len = sizeof(ss);
  struct rn_addr a = { 0 };
  if (getsockname(fd, (struct sockaddr *)&ss, &len) == 0)
    rn_socket_from_native(&ss, true, &a);
  return a;
}

uint64_t rn_sys_socket_netns(int fd) {
  uint64_t cookie = 0;
  socklen_t len = sizeof(cookie);
  (void)getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &len);
  return cookie;
}

/* ---- options ---- */

static bool set_udp_option(int fd, int level, int name, int value) {
  return setsockopt(fd, level, name, &value, sizeof(value)) == 0;
}

bool rn_sys_udp_tune(int fd, uint8_t family, int rx_bytes, int tx_bytes) {
  set_udp_option(fd, SOL_SOCKET, SO_RCVBUF, rx_bytes);
  set_udp_option(fd, SOL_SOCKET, SO_SNDBUF, tx_bytes);
  set_udp_option(fd, SOL_UDP, UDP_GRO, 1);
  if (family != 4) {
    set_udp_option(fd, IPPROTO_IPV6, IPV6_MTU_DISCOVER, IPV6_PMTUDISC_PROBE);
    set_udp_option(fd, IPPROTO_IPV6, IPV6_RECVTCLASS, 1);
  }
  if (family != 6) {
    set_udp_option(fd, IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_PROBE);
    set_udp_option(fd, IPPROTO_IP, IP_RECVTOS, 1);
  }
  return set_udp_option(fd, SOL_UDP, UDP_SEGMENT, 0);
}

void rn_sys_udp_ask_destination(int fd, uint8_t family) {
  /* The option of IPv6 covers mapped addresses. */
  if (family == 4 || !set_udp_option(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, 1))
    set_udp_option(fd, IPPROTO_IP, IP_PKTINFO, 1);
}

/* ---- one port for several nodes ----
 *
 * A socket without an interface keeps its port from all later sockets, unless both have
 * SO_REUSEADDR. So the socket for the rest keeps that option. Its holder does not, which tells a
 * node from another program whose sockets all have the option. */

static bool share_port(int fd, bool on) { return set_udp_option(fd, SOL_SOCKET, SO_REUSEADDR, on); }

int rn_sys_udp_bind_rest(int fd, int holder) {
  struct sockaddr_storage at;
  socklen_t len = sizeof(at);
  const bool bound = getsockname(holder, (struct sockaddr *)&at, &len) == 0 &&
                     share_port(holder, true) && share_port(fd, true) &&
                     bind(fd, (struct sockaddr *)&at, len) == 0 &&
                     setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, "", 0) == 0;
  const int cause = bound ? 0 : errno;
  share_port(holder, false);
  return cause;
}

static bool has_exclusive_socket(const struct sockaddr *at, socklen_t len) {
  const int fd = socket(at->sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0)
    return false;
  const bool has = share_port(fd, true) && bind(fd, at, len) != 0;
  close(fd);
  return has;
}

int rn_sys_udp_bind(int fd, const struct sockaddr *at, socklen_t len) {
  int cause = bind(fd, at, len) == 0 ? 0 : errno;
  if (cause != EADDRINUSE || !has_exclusive_socket(at, len))
    return cause;
  share_port(fd, true);
  cause = bind(fd, at, len) == 0 ? 0 : errno;
  share_port(fd, false);
  return cause;
}

/* ---- sending ---- */

struct rn_sys_udp_batch rn_sys_udp_single(const struct rn_sys_udp_batch *b, uint32_t idx) {
  const uint32_t at = idx * b->seg_bytes, left = b->bytes - at;
  return rn_sys_udp_batch(&b->path, b->ecn, b->data + at,
                          left < b->seg_bytes ? left : b->seg_bytes);
}

static inline void put_cmsg(struct msghdr *m, int level, int type, const void *data, size_t len) {
  const struct cmsghdr head = { .cmsg_len = CMSG_LEN(len), .cmsg_level = level, .cmsg_type = type };
  uint8_t *at = (uint8_t *)m->msg_control + m->msg_controllen;
  memset(at, 0, CMSG_SPACE(len));
  memcpy(at, &head, sizeof(head));
  memcpy(at + CMSG_LEN(0), data, len);
  m->msg_controllen += CMSG_SPACE(len);
}

static void put_source(struct msghdr *m, const struct rn_addr *from) {
  if (from->family == 4) {
    struct in_pktinfo info = { 0 };
    memcpy(&info.ipi_spec_dst, from->ip, 4);
    put_cmsg(m, IPPROTO_IP, IP_PKTINFO, &info, sizeof(info));
  } else {
    struct in6_pktinfo info = { 0 };
    memcpy(&info.ipi6_addr, from->ip, 16);
    put_cmsg(m, IPPROTO_IPV6, IPV6_PKTINFO, &info, sizeof(info));
  }
}

void rn_sys_udp_message(const struct rn_sys_udp_batch *b, unsigned int how,
                        struct rn_sys_udp_room *room, struct msghdr *m) {
  const bool v6 = b->path.remote.family == 6;
  const uint16_t seg = (uint16_t)b->seg_bytes;
  const int tos = b->ecn;
  room->iov = (struct iovec){ .iov_base = b->data, .iov_len = b->bytes };
  *m = (struct msghdr){ .msg_iov = &room->iov, .msg_iovlen = 1, .msg_control = room->control };
  if ((how & RN_SYS_UDP_TO) != 0) {
    m->msg_name = &room->name;
    m->msg_namelen =
        rn_socket_to_native(&b->path.remote, (how & RN_SYS_UDP_MAPPED) != 0, &room->name);
  }
  if ((how & RN_SYS_UDP_FROM) != 0)
    put_source(m, &b->path.local);
  if (b->segs > 1)
    put_cmsg(m, SOL_UDP, UDP_SEGMENT, &seg, sizeof(seg));
  if (tos != 0 && (how & RN_SYS_UDP_NO_ECN) == 0)
    put_cmsg(m, v6 ? IPPROTO_IPV6 : IPPROTO_IP, v6 ? IPV6_TCLASS : IP_TOS, &tos, sizeof(tos));
}

bool rn_sys_udp_drop_ecn(struct rn_sys_udp_batch *one, unsigned int how, int cause) {
  if (one->ecn == 0 || (how & RN_SYS_UDP_NO_ECN) != 0 ||
      (cause != EINVAL && cause != EOPNOTSUPP && cause != ENOPROTOOPT))
    return false;
  one->ecn = 0;
  return true;
}

/* ---- receiving ---- */

void rn_sys_udp_offer(void *buf, size_t cap, struct rn_sys_udp_room *room, struct msghdr *m) {
  room->iov = (struct iovec){ .iov_base = buf, .iov_len = cap };
  *m = (struct msghdr){ .msg_name = &room->name,
                        .msg_namelen = sizeof(room->name),
                        .msg_iov = &room->iov,
                        .msg_iovlen = 1,
                        .msg_control = room->control,
                        .msg_controllen = sizeof(room->control) };
}

static void note_destination(struct rn_sys_udp_notes *n, uint8_t family, const uint8_t *ip) {
  const bool mapped = family == 6 && memcmp(ip, v4_mapped, sizeof(v4_mapped)) == 0;
  n->to.family = mapped ? 4 : family;
  if (n->to.family == 4)
    memcpy(n->to.ip, mapped ? ip + sizeof(v4_mapped) : ip, 4);
  else
    memcpy(n->to.ip, ip, 16);
}

static void note_error(struct rn_sys_udp_notes *n, const uint8_t *data) {
  struct sock_extended_err e;
  memcpy(&e, data, sizeof(e));
  n->by_icmp = e.ee_origin != SO_EE_ORIGIN_LOCAL;
  n->has_no_port = e.ee_errno == ECONNREFUSED;
  n->mtu = e.ee_errno == EMSGSIZE ? e.ee_info : 0;
}

static bool is_cmsg(const struct cmsghdr *c, int level, int type) {
  return c->cmsg_level == level && c->cmsg_type == type;
}

struct rn_sys_udp_notes rn_sys_udp_notes(struct msghdr *m, uint32_t len) {
  struct rn_sys_udp_notes n = { .seg_bytes = len };
  for (struct cmsghdr *c = CMSG_FIRSTHDR(m); c != NULL; c = CMSG_NXTHDR(m, c)) {
    const uint8_t *data = CMSG_DATA(c);
    if (is_cmsg(c, SOL_UDP, UDP_GRO)) {
      memcpy(&n.seg_bytes, data, sizeof(n.seg_bytes));
    } else if (is_cmsg(c, IPPROTO_IP, IP_TOS)) {
      n.ecn = *data & ECN_MASK;
    } else if (is_cmsg(c, IPPROTO_IPV6, IPV6_TCLASS)) {
      int tc;
      memcpy(&tc, data, sizeof(tc));
      n.ecn = (uint8_t)(tc & ECN_MASK);
    } else if (is_cmsg(c, IPPROTO_IP, IP_PKTINFO)) {
      note_destination(&n, 4, data + offsetof(struct in_pktinfo, ipi_addr));
    } else if (is_cmsg(c, IPPROTO_IPV6, IPV6_PKTINFO)) {
      note_destination(&n, 6, data + offsetof(struct in6_pktinfo, ipi6_addr));
    } else if (is_cmsg(c, SOL_SOCKET, SCM_TIMESTAMPNS)) {
      struct timespec ts;
      memcpy(&ts, data, sizeof(ts));
      n.stamp_ns = ts.tv_sec * INT64_C(1000000000) + ts.tv_nsec;
    } else if (is_cmsg(c, IPPROTO_IP, IP_RECVERR) || is_cmsg(c, IPPROTO_IPV6, IPV6_RECVERR)) {
      note_error(&n, data);
    }
  }
  return n;
}
