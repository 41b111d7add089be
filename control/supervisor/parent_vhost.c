/* control/supervisor/parent_vhost.c */
#include "control/supervisor/parent_vhost.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "sys/channel.h"
#include "sys/clock.h"
#include "util/err.h"

#define PACE_NS   (10 * RN_NS_PER_MS)
#define LINKS_MAX 40u /* as in the kernel */

/* A path is opened name by name, so that no name can be exchanged between its check and its use. */
struct lookup {
  int fd; /* O_PATH, of what has been reached */
  struct stat st;
  char rest[PATH_MAX];
  uint32_t link_count;
};

/* The functions below return 0 or an errno. */

/* Puts the link's target in front of the rest of the path. */
static int follow(struct lookup *l, int link_fd) {
  char target[PATH_MAX];
  const ssize_t len = readlinkat(link_fd, "", target, sizeof(target));
  const size_t rest_bytes = strlen(l->rest) + 1;
  if (len < 0)
    return errno;
  if (l->rest[0] == '\0' || l->st.st_uid != 0 || l->link_count++ == LINKS_MAX)
    return ELOOP;
  if ((size_t)len + 1 + rest_bytes > sizeof(l->rest))
    return ENAMETOOLONG;
  memmove(l->rest + len + 1, l->rest, rest_bytes);
  memcpy(l->rest, target, (size_t)len);
  l->rest[len] = '/';
  return 0;
}

static int open_next_name(struct lookup *l) {
  char *end = l->rest + strcspn(l->rest, "/");
  const char *next = end + strspn(end, "/");
  *end = '\0';
  const int fd = openat(l->fd, end == l->rest ? "/" : l->rest, O_PATH | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0)
    return errno;
  memmove(l->rest, next, strlen(next) + 1);
  int err = fstat(fd, &l->st) == 0 ? 0 : errno;
  if (err == 0 && S_ISLNK(l->st.st_mode)) {
    err = follow(l, fd);
    close(fd);
    return err;
  }
  if (l->fd >= 0)
    close(l->fd);
  l->fd = fd;
  return err;
}

static int find_socket(struct lookup *l) {
  while (l->rest[0] != '\0') {
    const int err = open_next_name(l);
    if (err != 0)
      return err;
  }
  if (!S_ISSOCK(l->st.st_mode))
    return ENOTSOCK;
  return l->st.st_nlink > 1 ? EMLINK : 0;
}

static int connect_to(int sock, const char *path) {
  struct sockaddr_un to = { .sun_family = AF_UNIX };
  snprintf(to.sun_path, sizeof(to.sun_path), "%s", path);
  return connect(sock, (const struct sockaddr *)&to, sizeof(to)) == 0 ? 0 : errno;
}

static int connect_as_root(int sock, const char *path) {
  struct lookup l = { .fd = AT_FDCWD };
  char found[32];
  snprintf(l.rest, sizeof(l.rest), "%s", path);
  int err = find_socket(&l);
  snprintf(found, sizeof(found), "/proc/self/fd/%d", l.fd);
  if (err == 0)
    err = connect_to(sock, found);
  if (l.fd >= 0)
    close(l.fd);
  return err;
}

/* The listener sees this user too (SO_PEERCRED). */
static int connect_as(struct rn_user user, int sock, const char *path) {
  static gid_t groups[NGROUPS_MAX];
  const int group_count = getgroups(NGROUPS_MAX, groups);
  const gid_t gid = getegid();
  if (group_count < 0 || setgroups(0, NULL) != 0)
    return EACCES;
  const int err =
      setegid(user.gid) == 0 && seteuid(user.uid) == 0 ? connect_to(sock, path) : EACCES;
  const bool is_root_again =
      seteuid(0) == 0 && setegid(gid) == 0 && setgroups((size_t)group_count, groups) == 0;
  RN_ASSERT(is_root_again);
  return err;
}

/* Root gets EACCES if it lacks CAP_DAC_OVERRIDE, as under systemd. */
static int connect_for(struct rn_user dataplane, int sock, const char *path) {
  if (dataplane.uid == 0) /* it has our own user */
    return connect_to(sock, path);
  const int as_root = connect_as_root(sock, path);
  if (as_root != EACCES && as_root != ELOOP && as_root != EMLINK)
    return as_root;
  const int as_user = connect_as(dataplane, sock, path);
  return as_user == EACCES ? as_root : as_user;
}

/* RN_OK, or an error of rn_sys_send. */
static int answer(int channel, const char *path, struct rn_user dataplane) {
  const int sock = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const int result = sock < 0 ? errno : connect_for(dataplane, sock, path);
  const int err = rn_sys_send(channel, &result, sizeof(result), &sock, result == 0 ? 1 : 0);
  if (sock >= 0)
    rn_sys_close_untrusted(sock); /* the peer may have sent descriptors already */
  return err;
}

static void close_channel(struct rn_parent_vhost *v) {
  if (v->channel >= 0)
    rn_sys_close_untrusted(v->channel);
  v->channel = -1;
}

int rn_parent_vhost_open(struct rn_parent_vhost *v, int *out_fd) {
  int pair[2];
  close_channel(v);
  if (rn_sys_channel(pair) != RN_OK)
    return RN_ERR_SYS;
  v->channel = pair[0];
  *out_fd = pair[1];
  return RN_OK;
}

void rn_parent_vhost_serve(struct rn_parent_vhost *v, const char *path, struct rn_user dataplane,
                           uint64_t now_ns) {
  char request;
  size_t len;
  const int err = rn_sys_recv_untrusted(v->channel, &request, sizeof(request), &len);
  v->next_ns = now_ns + PACE_NS;
  if (err != RN_ERR_AGAIN && (err != RN_OK || answer(v->channel, path, dataplane) != RN_OK))
    close_channel(v);
}
