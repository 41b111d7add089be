/* lib/sys/dev.c */
#include "sys/dev.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

bool rn_dev_run_place(uint32_t idx, char out[RN_DEV_RUN_BYTES]) {
  char session[32], shared[32];
  snprintf(session, sizeof(session), "/run/user/%u", geteuid());
  snprintf(shared, sizeof(shared), "rpcnet-%u", geteuid());
  const char *const parents[RN_DEV_RUN_PLACES] = { secure_getenv("XDG_RUNTIME_DIR"), session,
                                                   secure_getenv("TMPDIR"), "/tmp", "/dev/shm" };
  const char *parent = parents[idx];
  return parent != NULL && parent[0] == '/' &&
         snprintf(out, RN_DEV_RUN_BYTES, "%s/%s", parent, idx < 2 ? "rpcnet" : shared) <
             (int)RN_DEV_RUN_BYTES;
}

/* Checks what it has opened, so nobody can swap the file after the check. -1: it is missing, or not
 * private; or `at` is -1. */
static int open_private(int at, const char *name, int flags) {
  struct stat st;
  const int fd = at != -1 ? openat(at, name, O_RDONLY | O_CLOEXEC | O_NONBLOCK | flags) : -1;
  if (fd < 0 || (fstat(fd, &st) == 0 && st.st_uid == geteuid() && (st.st_mode & 022) == 0))
    return fd;
  close(fd);
  return -1;
}

static bool close_if_open(int fd) {
  if (fd >= 0)
    close(fd);
  return fd >= 0;
}

bool rn_dev_is_private(const char *dir) {
  return close_if_open(open_private(AT_FDCWD, dir, O_DIRECTORY | O_NOFOLLOW));
}

/* ---- the directories of all nodes ---- */

struct walk {
  uint32_t next_idx; /* of RUN */
  DIR *places;
  char run[RN_DEV_RUN_BYTES];
  uint16_t port;
  int fd; /* the node's directory; begin with -1 */
};

static uint16_t port_of(const char *text) {
  char *end;
  const unsigned long port = strtoul(text, &end, 10);
  return *end == '\0' && port <= UINT16_MAX ? (uint16_t)port : 0;
}

static bool next_in_place(struct walk *w) {
  for (const struct dirent *e; (e = readdir(w->places)) != NULL;) {
    w->port = port_of(e->d_name);
    w->fd = w->port != 0 ? open_private(dirfd(w->places), e->d_name, O_DIRECTORY | O_NOFOLLOW) : -1;
    if (w->fd >= 0)
      return true;
  }
  closedir(w->places);
  w->places = NULL;
  return false;
}

/* Call this until it returns false. */
static bool next_node(struct walk *w) {
  close_if_open(w->fd);
  while (w->places == NULL || !next_in_place(w)) {
    if (w->next_idx == RN_DEV_RUN_PLACES)
      return false;
    if (!rn_dev_run_place(w->next_idx++, w->run))
      continue;
    const int fd = open_private(AT_FDCWD, w->run, O_DIRECTORY | O_NOFOLLOW);
    w->places = fd >= 0 ? fdopendir(fd) : NULL;
    if (w->places == NULL)
      close_if_open(fd);
  }
  return true;
}

static void path_in(const struct walk *w, const char *name, char out[RN_DEV_PATH_BYTES]) {
  snprintf(out, RN_DEV_PATH_BYTES, "%s/%u/%.20s", w->run, w->port, name);
}

/* A node that was killed leaves its sockets behind. */
static bool is_running(const struct walk *w) {
  struct sockaddr_un to = { .sun_family = AF_UNIX };
  path_in(w, RN_DEV_ADMIN, to.sun_path);
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const bool running =
      fd >= 0 && (connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0 || errno == EAGAIN);
  close_if_open(fd);
  return running;
}

static int open_cert(const struct walk *w) {
  const int dir = open_private(w->fd, RN_DEV_TLS, O_DIRECTORY);
  const int fd = open_private(dir, RN_DEV_CERT, O_NOFOLLOW);
  close_if_open(dir);
  return fd;
}

/* ---- what programs look for ---- */

/* Writes the path of this file of a running node. port 0: the preferred node that has the file. */
static bool find(uint16_t port, const char *name, char out[RN_DEV_PATH_BYTES]) {
  uint32_t best = UINT32_MAX;
  for (struct walk w = { .fd = -1 }; next_node(&w);) {
    /* A job with an XDG_RUNTIME_DIR of its own prefers its own nodes. */
    const uint32_t rank = w.next_idx << 16 | (w.port == RN_DEV_PORT ? 0u : w.port);
    const bool fits = port != 0 ? w.port == port : faccessat(w.fd, name, F_OK, 0) == 0;
    if (fits && rank < best && is_running(&w)) {
      best = rank;
      path_in(&w, name, out);
    }
  }
  return best != UINT32_MAX;
}

bool rn_dev_runs(uint16_t port) {
  char path[RN_DEV_PATH_BYTES];
  return find(port, RN_DEV_ADMIN, path);
}

#define NO_NODE "/RPCNET_DEV="

void rn_dev_socket(const char *standard, const char *name, char out[RN_DEV_PATH_BYTES]) {
  const char *chosen = secure_getenv("RPCNET_DEV");
  if (chosen == NULL || chosen[0] == '\0') {
    if (access(standard, W_OK) == 0 || !find(0, name, out))
      snprintf(out, RN_DEV_PATH_BYTES, "%s", standard);
  } else if (port_of(chosen) == 0 || !find(port_of(chosen), name, out)) {
    /* Only root could make this path, and the error that names it shows the cause. */
    snprintf(out, RN_DEV_PATH_BYTES, NO_NODE "%.20s", chosen);
  }
}

const char *rn_dev_socket_name(const char *path) {
  return strncmp(path, NO_NODE, strlen(NO_NODE)) == 0 ? path + 1 : path;
}

bool rn_dev_is_localhost(const struct rn_target *server) {
  static const struct rn_addr four = { .ip = { 127, 0, 0, 1 }, .family = 4 },
                              six = { .ip = { [15] = 1 }, .family = 6 };
  return strcasecmp(server->name, "localhost") == 0 || rn_addr_same_ip(&server->addr, &four) ||
         rn_addr_same_ip(&server->addr, &six);
}

bool rn_dev_serves(const struct rn_target *server) {
  return rn_dev_is_localhost(server) && rn_dev_runs(server->addr.port);
}

bool rn_dev_any_cert(bool (*fits)(int fd, const void *arg), const void *arg) {
  bool found = false;
  for (struct walk w = { .fd = -1 }; next_node(&w);) {
    const int fd = found ? -1 : open_cert(&w);
    found |= fd >= 0 && fits(fd, arg);
    close_if_open(fd);
  }
  return found;
}
