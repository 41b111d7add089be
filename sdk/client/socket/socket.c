/* sdk/client/socket/socket.c */
#include "client/socket/socket.h"

#include <errno.h>
#include <netinet/in.h>
#include <unistd.h>

#include "util/err.h"

#define SOCKET_BUFFER (4 << 20)

/* ---- life ---- */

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
  s->gso = rn_sys_udp_tune(fd, s->local.family, SOCKET_BUFFER, SOCKET_BUFFER);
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

void rn_socket_follow_host(struct rn_socket *s) {
  struct rn_socket trial;
  if (s->peer.family == 0 || rn_socket_open(&trial, &(struct rn_addr){ 0 }) != RN_OK)
    return;
  if (rn_socket_connect(&trial, &s->peer, s->scope) == RN_OK) {
    const struct rn_addr wanted = rn_sys_udp_local(trial.fd), has = rn_sys_udp_local(s->fd);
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
