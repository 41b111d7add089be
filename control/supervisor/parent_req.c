/* control/supervisor/parent_req.c: the fixed list of requests that control may send. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "control/shared/file_put.h"
#include "control/supervisor/dev.h"
#include "control/supervisor/parent.h"
#include "control/shared/secret_file.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "sys/memfd.h"
#include "sys/process.h"
#include "util/err.h"

/* Control has finished with what was offered. */
static int do_taken(struct rn_parent *p, const struct rn_parent_msg *m) {
  const bool looked = m->arg == RN_PARENT_LOOKED_AT;
  int err = p->certs.offering ? RN_OK : RN_ERR_STATE;
  if (looked)
    rn_cert_files_drop(&p->certs);
  else
    err = rn_cert_files_answer(&p->certs, m->arg == RN_PARENT_IN_USE, rn_sys_now_ns());
  if (err == RN_OK && m->arg == RN_PARENT_IN_USE)
    rn_parent_gateway_renew(p);
  if (err == RN_OK)
    rn_parent_config_taken(p, m->arg == RN_PARENT_IN_USE);
  rn_parent_look_again(p);
  return err;
}

static struct rn_parent_msg reply_to(const struct rn_parent_msg *m, int status) {
  return (struct rn_parent_msg){ .type = RN_PARENT_REPLY, .arg = m->type, .status = status };
}

const char *rn_parent_path(const struct rn_config *cfg, uint32_t file) {
  switch (file) {
  case RN_PARENT_FILE_CERT:
    return cfg->tls.cert;
  case RN_PARENT_FILE_KEY:
    return cfg->tls.key;
  case RN_PARENT_FILE_CA:
    return cfg->tls.ca;
  case RN_PARENT_FILE_SECRET:
    return cfg->node.secret_file;
  case RN_PARENT_FILE_PEER_CA:
    return cfg->cluster.enabled ? cfg->cluster.ca : "";
  case RN_PARENT_FILE_STATE:
    return cfg->cluster.enabled ? cfg->cluster.state_file : "";
  default:
    return "";
  }
}

/* As rn_parent_path, with the list of methods. The text is valid until the next call. */
static const char *path_of(const struct rn_parent *p, uint32_t file) {
  static char methods[sizeof(p->apps_path) + sizeof(".methods")];
  if (file != RN_PARENT_FILE_METHODS || p->apps_path[0] == '\0')
    return rn_parent_path(&p->cfg, file);
  snprintf(methods, sizeof(methods), "%s.methods", p->apps_path);
  return methods;
}

void rn_parent_cert_paths(const struct rn_config *cfg, const char *out[RN_PARENT_CERT_FILES]) {
  for (uint32_t i = 0; i < RN_PARENT_CERT_FILES; i++)
    out[i] = rn_parent_path(cfg, RN_PARENT_FILE_CERT + i);
}

/* Opens the state file. Another process may have put a pipe or a device in its place, so the open
 * must not block, and only a regular file is accepted. */
static int open_state(const char *path, int flags, struct rn_parent_msg *r) {
  struct stat st;
  int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK | flags);
  if (fd < 0 && errno == ENOENT)
    r->status = RN_ERR_NOENT;
  if (fd >= 0 && (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode))) {
    close(fd);
    errno = EINVAL;
    fd = -1;
  }
  return fd;
}

static void say_errno(struct rn_parent_msg *r) {
  r->status = RN_ERR_SYS;
  snprintf(r->text, sizeof(r->text), "%s%s", strerror(errno),
           errno == EACCES && geteuid() == 0
               ? "; rpcnetd may read only what root owns, or all may read"
               : "");
}

/* Opens the certificate file that is in use, even if its path now leads to another file. */
static int open_cert(struct rn_parent *p, uint32_t file, const char *path,
                     struct rn_parent_msg *r) {
  int fd = rn_cert_files_open(&p->certs, file - RN_PARENT_FILE_CERT, path);
  if (fd >= 0)
    fd = fcntl(fd, F_DUPFD_CLOEXEC, 3);
  if (fd < 0)
    say_errno(r);
  return fd;
}

/* -1: r says why. */
static int open_named(const char *path, enum rn_parent_file file, struct rn_parent_msg *r) {
  /* Applications may be able to put a link into the directory of their socket. */
  int fd = file == RN_PARENT_FILE_METHODS ? open_state(path, O_NOFOLLOW, r)
           : file == RN_PARENT_FILE_STATE
               ? open_state(path, 0, r)
               : open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
  if (fd < 0) {
    const int status = r->status;
    say_errno(r);
    r->status = status != RN_OK ? status : RN_ERR_SYS;
    return -1;
  }
  if (file == RN_PARENT_FILE_SECRET)
    r->status = rn_secret_file_check(fd, r->text, sizeof(r->text));
  if (r->status == RN_OK)
    return fd;
  close(fd);
  return -1;
}

static int open_config(int config_fd, struct rn_parent_msg *r) {
  int fd = lseek(config_fd, 0, SEEK_SET) == 0 ? fcntl(config_fd, F_DUPFD_CLOEXEC, 3) : -1;
  if (fd < 0)
    say_errno(r);
  return fd;
}

static int open_orders(struct rn_parent *p, struct rn_parent_msg *r) {
  int fd = -1;
  if (p->orders_fd >= 0 ||
      rn_sys_memfd("rpcnet-orders", RN_PARENT_ORDERS_BYTES, &p->orders_fd) == RN_OK)
    fd = fcntl(p->orders_fd, F_DUPFD_CLOEXEC, 3);
  if (fd < 0)
    say_errno(r);
  return fd;
}

static void do_open(struct rn_parent *p, const struct rn_parent_msg *m) {
  struct rn_parent_msg r = reply_to(m, RN_OK);
  const char *path = path_of(p, m->arg);
  int fd = -1;
  if (m->arg == RN_PARENT_FILE_CONFIG || m->arg == RN_PARENT_FILE_START) {
    fd = open_config(m->arg == RN_PARENT_FILE_START ? p->start_fd : p->config_fd, &r);
  } else if (m->arg == RN_PARENT_FILE_ORDERS) {
    fd = open_orders(p, &r);
  } else if (path[0] != '\0' && m->arg >= RN_PARENT_FILE_CERT &&
             m->arg < RN_PARENT_FILE_CERT + RN_PARENT_CERT_FILES) {
    fd = open_cert(p, m->arg, path, &r);
  } else if (path[0] != '\0') {
    fd = open_named(path, m->arg, &r);
  } else {
    r.status = RN_ERR_REFUSED;
    snprintf(r.text, sizeof(r.text), "the configuration names no file number %u", m->arg);
    rn_warn("refused to open file number %u for rpcnet-control: the configuration names none",
            m->arg);
  }
  rn_parent_send(p, &r, &fd, fd >= 0 ? 1 : 0);
  if (fd >= 0)
    close(fd);
}

static void do_attach(struct rn_parent *p, const struct rn_parent_msg *m) {
  struct rn_parent_msg r = reply_to(m, m->arg == 0 ? RN_OK : RN_ERR_REFUSED);
  if (m->arg == 0)
    r.attached = p->port.grant.has_xdp;
  else
    rn_warn("refused to attach to port %u: there is none", m->arg);
  rn_parent_send(p, &r, &p->port.bpf.blocks_fd, r.attached ? 1 : 0);
}

/* After an error the caller must close fds. */
static int do_start(struct rn_parent *p, const struct rn_parent_msg *m, const int *fds,
                    size_t fd_count) {
  size_t bytes;
  if (m->arg < 1 || m->arg > RN_TOPO_LCORES_MAX || fd_count != 2 + m->arg)
    return RN_ERR_INVAL;
  if (rn_child_running(&p->dataplane) || p->start_wanted || p->stopping)
    return RN_ERR_STATE;
  if (rn_sys_memfd_check(fds[0], &bytes) != RN_OK || bytes > RN_TOPO_REGION_MAX)
    return RN_ERR_INVAL;
  rn_parent_drop_fds(p);
  memcpy(p->dp_fds, fds, fd_count * sizeof(int));
  p->dp_fd_count = (uint32_t)fd_count;
  p->start_wanted = true; /* the loop starts it when its pause is over, and replies */
  return RN_OK;
}

static void do_stop(struct rn_parent *p, const struct rn_parent_msg *m) {
  struct rn_parent_msg r = reply_to(m, RN_ERR_STATE);
  if (p->upgrade.step == RN_UPGRADE_PROVING) {
    rn_upgrade_fail(p, "the new rpcnet-control cannot adopt the data plane");
  } else if (rn_child_running(&p->dataplane)) {
    rn_info("ending %s: rpcnet-control asks for it", p->dataplane.name);
    (void)rn_sys_pidfd_kill(p->dataplane.pidfd, SIGTERM);
    if (p->dp_kill_at_ns == 0)
      p->dp_kill_at_ns = rn_sys_now_ns() + RN_PARENT_KILL_NS;
    r.status = RN_OK;
  }
  rn_parent_send(p, &r, NULL, 0);
}

/* needed: the configuration has a use for the process that `start` starts. */
static void do_helper(struct rn_parent *p, const struct rn_parent_msg *m, bool needed,
                      int (*start)(struct rn_parent *, uint64_t, int *)) {
  int fd = -1;
  const struct rn_parent_msg r =
      reply_to(m, needed && !p->stopping ? start(p, rn_sys_now_ns(), &fd) : RN_ERR_REFUSED);
  rn_parent_send(p, &r, &fd, fd >= 0 ? 1 : 0);
  if (fd >= 0)
    close(fd);
}

static void do_ready(struct rn_parent *p) {
  if (!p->ready_once) {
    rn_info("node %s is ready", p->cfg.node.name);
    rn_sys_notify("READY=1\nSTATUS=serving");
    if (p->dev != NULL)
      rn_dev_greet(p->dev, &p->gateway);
  }
  p->ready_once = true;
  rn_cert_files_serve(&p->certs);
  rn_upgrade_ready(p);
}

/* A parcel is about the running data plane, and ends with it. It replaces the last one. After an
 * error the caller must close fds. */
static int do_parcel(struct rn_parent *p, const int *fds, size_t fd_count) {
  if (fd_count != 0 && fd_count != RN_PARENT_PARCEL_FDS)
    return RN_ERR_INVAL;
  if (!rn_child_running(&p->dataplane))
    return RN_ERR_STATE;
  rn_parent_drop_parcel(p);
  for (size_t i = 0; i < fd_count; i++)
    p->parcel_fds[p->parcel_count++] = fds[i];
  return RN_OK;
}

static void do_rotate(struct rn_parent *p, const struct rn_parent_msg *m) {
  struct rn_parent_msg r = reply_to(m, RN_ERR_REFUSED);
  const char *path = p->cfg.node.secret_file;
  uint32_t epoch;
  if (path[0] == '\0') {
    snprintf(r.text, sizeof(r.text), "the configuration names none");
  } else {
    r.status = rn_secret_file_rotate(path, &epoch, r.text, sizeof(r.text));
    if (r.status == RN_OK)
      rn_info("node.secret_file %s: added epoch %u", path, epoch);
  }
  rn_parent_send(p, &r, NULL, 0);
}

/* Copies the memory, because control may still write to it. NULL: out of memory, or it cannot be
 * read. */
static char *copy_of(int fd, size_t bytes) {
  char *copy = malloc(bytes);
  size_t at = 0;
  while (copy != NULL && at < bytes) {
    ssize_t n = pread(fd, copy + at, bytes - at, (off_t)at);
    if (n <= 0) {
      free(copy);
      return NULL;
    }
    at += (size_t)n;
  }
  return copy;
}

/* After an error the caller must close fds. */
static int do_save(struct rn_parent *p, const struct rn_parent_msg *m, const int *fds,
                   size_t fd_count) {
  struct rn_parent_msg r = reply_to(m, RN_OK);
  const char *path =
      path_of(p, m->type == RN_PARENT_SAVE ? RN_PARENT_FILE_STATE : RN_PARENT_FILE_METHODS);
  size_t bytes;
  if (path[0] == '\0')
    return RN_ERR_REFUSED;
  if (fd_count != 1 || rn_sys_memfd_check(fds[0], &bytes) != RN_OK)
    return RN_ERR_INVAL;
  if (bytes > RN_PARENT_SAVE_MAX)
    return RN_ERR_TOOBIG;
  char *copy = copy_of(fds[0], bytes);
  if (copy == NULL)
    return RN_ERR_SYS;
  r.status = rn_file_put(path, copy, bytes, false, NULL, r.text, sizeof(r.text));
  free(copy);
  close(fds[0]);
  rn_parent_send(p, &r, NULL, 0);
  return RN_OK;
}

void rn_parent_request(struct rn_parent *p, const struct rn_parent_msg *m, const int *fds,
                       size_t fd_count) {
  const bool saves = m->type == RN_PARENT_SAVE || m->type == RN_PARENT_METHODS;
  bool wants_fds = m->type == RN_PARENT_START || saves || m->type == RN_PARENT_PARCEL;
  int err = RN_OK;
  if (fd_count > 0 && !wants_fds) {
    err = RN_ERR_REFUSED;
  } else if (m->type == RN_PARENT_OPEN) {
    do_open(p, m);
  } else if (m->type == RN_PARENT_ATTACH) {
    do_attach(p, m);
  } else if (m->type == RN_PARENT_START) {
    err = do_start(p, m, fds, fd_count);
  } else if (m->type == RN_PARENT_STOP) {
    do_stop(p, m);
  } else if (m->type == RN_PARENT_READY) {
    do_ready(p);
  } else if (m->type == RN_PARENT_ALIVE) {
    p->control_silent_s = 0;
  } else if (m->type == RN_PARENT_DRAIN) {
    rn_info("rpcnet-control asks for the end of the node");
    rn_parent_shutdown(p, 0);
  } else if (m->type == RN_PARENT_DRAINING) {
    err = rn_parent_draining(p, m->arg);
  } else if (m->type == RN_PARENT_ROTATE) {
    do_rotate(p, m);
  } else if (saves) {
    err = do_save(p, m, fds, fd_count);
  } else if (m->type == RN_PARENT_RESOLVE) {
    do_helper(p, m, p->cfg.cluster.enabled, rn_parent_start_resolve);
  } else if (m->type == RN_PARENT_EXPORT) {
    do_helper(p, m, p->cfg.tracing.endpoint[0] != '\0', rn_parent_start_export);
  } else if (m->type == RN_PARENT_TAKEN) {
    err = do_taken(p, m);
  } else if (m->type == RN_PARENT_LOOK) {
    rn_parent_look(p, m->arg != 0, true);
  } else if (m->type == RN_PARENT_UPGRADE) {
    rn_upgrade_ask(p, m->arg != 0);
  } else if (m->type == RN_PARENT_PARCEL) {
    err = do_parcel(p, fds, fd_count);
  } else {
    err = RN_ERR_REFUSED;
  }
  if (err == RN_OK)
    return;
  rn_warn("refused request %s (%u) of rpcnet-control with %zu descriptors: %s",
          rn_parent_type_name(m->type), m->type, fd_count, rn_err_text(err));
  for (size_t i = 0; i < fd_count; i++)
    close(fds[i]);
  struct rn_parent_msg r = reply_to(m, err);
  snprintf(r.text, sizeof(r.text), "%s", rn_err_text(err));
  rn_parent_send(p, &r, NULL, 0);
}
