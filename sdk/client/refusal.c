/* sdk/client/refusal.c */
#include "client/refusal.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/socket/socket.h"

int rn_refusal_ask(const struct rn_addr *to, uint32_t scope, bool *no_route) {
  struct sockaddr_storage a;
  const socklen_t len = rn_socket_to_native(to, false, &a);
  if (to->family == 6)
    ((struct sockaddr_in6 *)&a)->sin6_scope_id = scope;
  const int fd = socket(a.ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  *no_route = fd < 0 && errno == EAFNOSUPPORT;
  if (fd < 0)
    return -1;
  if (connect(fd, (struct sockaddr *)&a, len) == 0) {
    (void)!send(fd, "", 0, 0); /* an error comes again with the next call */
    return fd;
  }
  *no_route = errno == ENETUNREACH || errno == EHOSTUNREACH || errno == EADDRNOTAVAIL;
  close(fd);
  return -1;
}

bool rn_refusal_came(int fd) {
  char byte;
  return fd >= 0 && recv(fd, &byte, 1, 0) < 0 && errno == ECONNREFUSED;
}

bool rn_refusal_is_own(int fd) {
  struct sockaddr_storage here = { 0 }, there = { 0 };
  socklen_t here_len = sizeof(here), there_len = sizeof(there);
  struct rn_addr a, b;
  if (getsockname(fd, (struct sockaddr *)&here, &here_len) != 0 ||
      getpeername(fd, (struct sockaddr *)&there, &there_len) != 0)
    return false;
  rn_socket_from_native(&here, false, &a);
  rn_socket_from_native(&there, false, &b);
  return rn_addr_same_ip(&a, &b);
}
