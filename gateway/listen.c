/* gateway/listen.c */
#include "gateway/listen.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "sys/log.h"
#include "sys/udp.h"

#define FIRST_FD 3     /* of those that systemd and rpcnetd give */
#define BACKLOG  65535 /* the kernel allows net.core.somaxconn */

static bool set(int fd, int level, int name, int value) {
  return setsockopt(fd, level, name, &value, sizeof(value)) == 0;
}

/* -1 with errno. */
static int bound(const struct rn_addr *a, bool only_six, bool shares) {
  struct sockaddr_storage native;
  const socklen_t bytes = rn_socket_to_native(a, false, &native);
  const int fd = socket(native.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0 ||
      (set(fd, SOL_SOCKET, SO_REUSEADDR, 1) && set(fd, SOL_SOCKET, SO_REUSEPORT, shares) &&
       (a->family == 4 || set(fd, IPPROTO_IPV6, IPV6_V6ONLY, only_six)) &&
       bind(fd, (struct sockaddr *)&native, bytes) == 0))
    return fd;
  const int cause = errno;
  close(fd);
  errno = cause;
  return -1;
}

/* [::] stands for IPv4 too, unless that has a socket of its own. */
static bool has_four(const struct rn_gw_options *o, uint16_t port) {
  for (size_t i = 0; i < o->listen_count; i++) {
    if (o->listen[i].family == 4 && o->listen[i].port == port)
      return true;
  }
  return false;
}

/* A successor shares the port until this process has drained. */
static bool add_own(const struct rn_gw_options *o, const struct rn_addr *a, bool monitors,
                    struct rn_gw_listeners *all) {
  char text[RN_ADDR_TEXT_BYTES];
  const bool only_six = has_four(o, a->port);
  for (size_t i = 0; i < all->count; i++) {
    if (all->of[i].addr.port == a->port && (monitors || rn_addr_eq(&all->of[i].addr, a))) {
      rn_error("the port of %s is given twice", rn_addr_text(a, text));
      return false;
    }
  }
  const int alone = bound(a, only_six, false);
  if (alone >= 0)
    close(alone);
  const int fd = bound(a, only_six, true);
  if (fd < 0 || listen(fd, BACKLOG) != 0) {
    rn_error("cannot listen at %s: %s", rn_addr_text(a, text), strerror(errno));
    return false;
  }
  if (alone < 0)
    rn_warn("another program of this user listens at %s too. The two share new connections until "
            "one of them ends",
            rn_addr_text(a, text));
  all->of[all->count++] = (struct rn_gw_listener){ .fd = fd, .addr = *a, .monitors = monitors };
  return true;
}

static bool add_inherited(int fd, struct rn_gw_listeners *all) {
  struct sockaddr_storage native = { 0 };
  struct rn_gw_listener *l = &all->of[all->count++];
  int listens = 0;
  if (getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &(socklen_t){ sizeof(int) }) != 0 ||
      getsockname(fd, (struct sockaddr *)&native, &(socklen_t){ sizeof(native) }) != 0 ||
      listens == 0 || (native.ss_family != AF_INET && native.ss_family != AF_INET6) ||
      fcntl(fd, F_SETFL, O_NONBLOCK) != 0) {
    rn_error("descriptor %d, which was given to the gateway, is no listening TCP socket", fd);
    return false;
  }
  *l = (struct rn_gw_listener){ .fd = fd, .is_inherited = true };
  rn_socket_from_native(&native, true, &l->addr);
  return true;
}

/* See sd_listen_fds(3). */
static uint64_t count_inherited(const struct rn_gw_options *o) {
  const char *pid = getenv("LISTEN_PID"), *count = getenv("LISTEN_FDS");
  if (o->dev_fds != 0 || pid == NULL || count == NULL || strtol(pid, NULL, 10) != getpid())
    return o->dev_fds;
  const uint64_t n = strtoull(count, NULL, 10);
  return n < RN_GW_LIST_MOST ? n : RN_GW_LIST_MOST;
}

bool rn_gw_listen(const struct rn_gw_options *o, struct rn_gw_listeners *out) {
  char text[RN_ADDR_TEXT_BYTES];
  bool good = true;
  out->count = 0;
  for (uint64_t i = 0, count = count_inherited(o); good && i < count; i++)
    good = add_inherited(FIRST_FD + (int)i, out);
  for (size_t i = 0; good && i < o->listen_count; i++)
    good = add_own(o, &o->listen[i], false, out);
  if (good && out->count == 0) {
    rn_error("--listen is missing, and systemd has given no socket");
    return false;
  }
  for (size_t i = 0; good && i < out->count; i++) {
    good = o->tls_cert != NULL || o->plaintext || rn_addr_is_loopback(&out->of[i].addr);
    if (!good)
      rn_error("%s is not on loopback, so it needs --tls-cert and --tls-key, or --plaintext",
               rn_addr_text(&out->of[i].addr, text));
  }
  return good && (o->http.family == 0 || add_own(o, &o->http, true, out));
}
