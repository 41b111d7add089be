/* lib/sys/resolve.c */
#include "sys/resolve.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "util/err.h"

static bool take_address(const struct addrinfo *ai, uint16_t port, struct rn_addr *out) {
  *out = (struct rn_addr){ .port = port };
  if (ai->ai_family == AF_INET) {
    out->family = 4;
    memcpy(out->ip, &((const struct sockaddr_in *)(const void *)ai->ai_addr)->sin_addr, 4);
  } else if (ai->ai_family == AF_INET6) {
    out->family = 6;
    memcpy(out->ip, &((const struct sockaddr_in6 *)(const void *)ai->ai_addr)->sin6_addr, 16);
  }
  return out->family != 0;
}

int rn_sys_resolve(const struct rn_target *target, struct rn_addr *out, uint32_t *count,
                   const char **why) {
  const struct addrinfo hints = { .ai_family = AF_UNSPEC, .ai_socktype = SOCK_DGRAM };
  struct addrinfo *found = NULL;
  uint32_t n = 0;
  int gai = 0;
  if (target->name[0] == '\0')
    out[n++] = target->addr;
  else
    gai = getaddrinfo(target->name, NULL, &hints, &found);
  for (const struct addrinfo *ai = found; ai != NULL && n < *count; ai = ai->ai_next)
    n += take_address(ai, target->addr.port, &out[n]);
  if (found != NULL)
    freeaddrinfo(found);
  if (n > 0) {
    *count = n;
    return RN_OK;
  }
  *why = gai != 0 ? gai_strerror(gai) : "the name has no IPv4 or IPv6 address";
  return gai == EAI_AGAIN || gai == EAI_MEMORY || gai == EAI_SYSTEM ? RN_ERR_SYS : RN_ERR_NOENT;
}
