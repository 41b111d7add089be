/* client/refusal.c */
#include "client/refusal.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

union native {
  struct sockaddr any;
  struct sockaddr_in v4;
  struct sockaddr_in6 v6;
};

int rn_refusal_ask(const struct rn_addr *to, uint32_t scope, bool *no_route) {
  union native a = { 0 };
  socklen_t len = sizeof(a.v4);
  if (to->family == 4) {
    a.v4 = (struct sockaddr_in){ .sin_family = AF_INET, .sin_port = htons(to->port) };
    memcpy(&a.v4.sin_addr, to->ip, 4);
  } else {
    a.v6 = (struct sockaddr_in6){ .sin6_family = AF_INET6,
                                  .sin6_port = htons(to->port),
                                  .sin6_scope_id = scope };
    memcpy(&a.v6.sin6_addr, to->ip, 16);
    len = sizeof(a.v6);
  }
  const int fd = socket(a.any.sa_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  *no_route = fd < 0 && errno == EAFNOSUPPORT;
  if (fd < 0)
    return -1;
  if (connect(fd, &a.any, len) == 0) {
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
  union native here = { 0 }, there = { 0 };
  socklen_t here_len = sizeof(here), there_len = sizeof(there);
  if (getsockname(fd, &here.any, &here_len) != 0 || getpeername(fd, &there.any, &there_len) != 0)
    return false;
  return here.any.sa_family == AF_INET6 ? memcmp(&here.v6.sin6_addr, &there.v6.sin6_addr, 16) == 0
                                        : here.v4.sin_addr.s_addr == there.v4.sin_addr.s_addr;
}
