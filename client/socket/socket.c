/* client/socket/socket.c */
#include "client/socket/socket.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <string.h>
#include <unistd.h>

#include "util/err.h"

#define SOCKET_BUFFER (4 << 20)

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

/* ---- life ---- */

static void set_options(struct rn_socket *s) {
  const int on = 1, size = SOCKET_BUFFER, probe = IP_PMTUDISC_PROBE, probe6 = IPV6_PMTUDISC_PROBE,
            zero = 0;
  setsockopt(s->fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
  setsockopt(s->fd, SOL_SOCKET, SO_SNDBUF, &size, sizeof(size));
  setsockopt(s->fd, SOL_UDP, UDP_GRO, &on, sizeof(on));
  s->gso = setsockopt(s->fd, SOL_UDP, UDP_SEGMENT, &zero, sizeof(zero)) == 0;
  if (s->local.family != 4) {
    setsockopt(s->fd, IPPROTO_IPV6, IPV6_MTU_DISCOVER, &probe6, sizeof(probe6));
    setsockopt(s->fd, IPPROTO_IPV6, IPV6_RECVTCLASS, &on, sizeof(on));
  }
  if (s->local.family != 6) {
    setsockopt(s->fd, IPPROTO_IP, IP_MTU_DISCOVER, &probe, sizeof(probe));
    setsockopt(s->fd, IPPROTO_IP, IP_RECVTOS, &on, sizeof(on));
  }
}

/* Makes a socket and binds it; *ss becomes the address that it has. Returns -1 with errno set if
 * that fails. */
static int bound_socket(struct sockaddr_storage *ss, socklen_t len, bool mapped) {
  const int only_v6 = !mapped;
  const int fd = socket(ss->ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0)
    return -1;
  if (ss->ss_family == AF_INET6)
    setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &only_v6, sizeof(only_v6));
  if (bind(fd, (struct sockaddr *)ss, len) == 0 &&
      getsockname(fd, (struct sockaddr *)ss, &len) == 0)
    return fd;
  const int saved = errno;
  close(fd);
  errno = saved;
  return -1;
}

int rn_socket_open(struct rn_socket *s, const struct rn_addr *local) {
  struct sockaddr_storage ss;
  const bool both = local->family == 0;
  socklen_t len = rn_socket_to_native(local, both, &ss);
  int fd = bound_socket(&ss, len, both);
  const bool mapped = both && fd >= 0;
  if (both && fd < 0) { /* a kernel without IPv6 */
    len = rn_socket_to_native(local, false, &ss);
    fd = bound_socket(&ss, len, false);
  }
  if (fd < 0)
    return RN_ERR_SYS;
  *s = (struct rn_socket){ .fd = fd, .mapped = mapped };
  rn_socket_from_native(&ss, false, &s->local);
  if (both)
    s->local = (struct rn_addr){ .port = s->local.port };
  set_options(s);
  return RN_OK;
}

void rn_socket_close(struct rn_socket *s) {
  const int fd = s->fd;
  s->fd = -1; /* first: a child that is forked meanwhile must not close the number again */
  if (fd >= 0)
    close(fd);
}

/* ---- connected sockets ---- */

int rn_socket_connect(struct rn_socket *s, const struct rn_addr *peer, uint32_t scope) {
  struct sockaddr_storage ss;
  const socklen_t len = rn_socket_to_native(peer, s->mapped, &ss);
  if (peer->family == 6)
    ((struct sockaddr_in6 *)&ss)->sin6_scope_id = scope;
  if (connect(s->fd, (struct sockaddr *)&ss, len) != 0)
    return RN_ERR_SYS;
  s->peer = *peer;
  s->scope = scope;
  return RN_OK;
}

static struct rn_addr source_of(const struct rn_socket *s) {
  struct sockaddr_storage ss = { 0 };
  socklen_t len = sizeof(ss);
  struct rn_addr a = { 0 };
  if (getsockname(s->fd, (struct sockaddr *)&ss, &len) == 0)
    rn_socket_from_native(&ss, s->mapped, &a);
  return a;
}

void rn_socket_follow_host(struct rn_socket *s) {
  struct rn_socket trial;
  if (s->peer.family == 0 || rn_socket_open(&trial, &(struct rn_addr){ 0 }) != RN_OK)
    return;
  if (rn_socket_connect(&trial, &s->peer, s->scope) == RN_OK) {
    const struct rn_addr wanted = source_of(&trial), has = source_of(s);
    const struct sockaddr nobody = { .sa_family = AF_UNSPEC };
    if (!rn_addr_same_ip(&wanted, &has) && connect(s->fd, &nobody, sizeof(nobody)) == 0)
      (void)rn_socket_connect(s, &trial.peer, s->scope);
  }
  rn_socket_close(&trial);
}

uint32_t rn_socket_path_payload(const struct rn_socket *s) {
  const bool v4 = s->peer.family == 4;
  const int headers = v4 ? 28 : 48; /* of IP and UDP */
  int mtu = 0;
  socklen_t len = sizeof(mtu);
  if (s->peer.family == 0 ||
      getsockopt(s->fd, v4 ? IPPROTO_IP : IPPROTO_IPV6, v4 ? IP_MTU : IPV6_MTU, &mtu, &len) != 0)
    return 0;
  return mtu > headers ? (uint32_t)(mtu - headers) : 0;
}
