/* control/supervisor/dev_files.c */
#include "control/supervisor/dev_files.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sys/log.h"
#include "sys/process.h"
#include "util/err.h"

/* Makes a directory if it is missing, but not in another user's: after `sudo -E`, that user could
 * not use the directory any more. */
static void make_dir(char *dir) {
  char *slash = strrchr(dir, '/');
  struct stat parent;
  *slash = '\0';
  const bool found = stat(slash == dir ? "/" : dir, &parent) == 0;
  *slash = '/';
  if (found && (geteuid() != 0 || parent.st_uid == 0 || (parent.st_mode & S_IWOTH) != 0))
    (void)mkdir(dir, 0700);
}

static bool make_private(char *dir) {
  make_dir(dir);
  if (rn_dev_is_private(dir))
    return access(dir, W_OK | X_OK) == 0;
  if (access(dir, F_OK) == 0)
    rn_warn("%s is not used: it must be a directory of yours that nobody else can write", dir);
  return false;
}

static bool make_state(const char *variable, const char *below, struct rn_dev_files *f) {
  const char *base = secure_getenv(variable);
  if (base == NULL || base[0] != '/' ||
      snprintf(f->tls, sizeof(f->tls), "%s/%s", base, below) >= (int)sizeof(f->tls))
    return false;
  for (char *at = strchr(f->tls + 1, '/'); at != NULL; at = strchr(at + 1, '/')) {
    *at = '\0';
    make_dir(f->tls);
    *at = '/';
  }
  return make_private(f->tls);
}

static bool make_dirs(uint16_t port, struct rn_dev_files *f) {
  char run[RN_DEV_RUN_BYTES];
  for (uint32_t i = 0; i < RN_DEV_RUN_PLACES; i++) {
    if (!rn_dev_run_place(i, run) || !make_private(run))
      continue;
    snprintf(f->node, sizeof(f->node), "%s/%u", run, port);
    if (!make_private(f->node))
      continue;
    if (!make_state("XDG_STATE_HOME", "rpcnet", f) && !make_state("HOME", ".local/state/rpcnet", f))
      snprintf(f->tls, sizeof(f->tls), "%s", run);
    return true;
  }
  rn_error("--dev finds no directory for its sockets: set XDG_RUNTIME_DIR to one that you can "
           "write, with an absolute path of at most %zu bytes",
           RN_DEV_RUN_BYTES - sizeof("/rpcnet"));
  return false;
}

static bool make_cert(const struct rn_program *control, const char *dir) {
  const char *argv[] = { "rpcnet-control", "--dev-cert", dir, NULL };
  const struct rn_sys_spawn s = {
    .path = control->path, .program_fd = control->fd, .argv = (char *const *)argv, .keep_caps = true
  };
  pid_t pid;
  int pidfd, status;
  signal(SIGCHLD, SIG_DFL); /* if our parent ignores it, waitpid gets no status */
  if (rn_sys_spawn(&s, &pid, &pidfd) != RN_OK) {
    rn_error("cannot start %s: %s", control->path, strerror(errno));
    return false;
  }
  close(pidfd);
  if (waitpid(pid, &status, 0) == pid && status == 0)
    return true;
  rn_error("--dev has no certificate in %s; XDG_STATE_HOME chooses another place", dir);
  return false;
}

int rn_dev_files_make(uint16_t port, const struct rn_program *control, struct rn_dev_files *out) {
  char path[RN_DEV_PATH_BYTES];
  if (!make_dirs(port, out) || !make_cert(control, out->tls))
    return RN_ERR_SYS;
  snprintf(path, sizeof(path), "%s/" RN_DEV_APPS, out->node);
  (void)unlink(path); /* of a node that was killed: a director would not replace it */
  snprintf(path, sizeof(path), "%s/" RN_DEV_TLS, out->node);
  (void)unlink(path);
  if (symlink(out->tls, path) == 0)
    return RN_OK;
  rn_error("%s: %s", path, strerror(errno));
  return RN_ERR_SYS;
}

/* tmpfiles.d(5): the cleaner skips a directory with a lock, and all below it. */
void rn_dev_files_hold(const char *run_dir) {
  char run[RN_DEV_RUN_BYTES];
  for (uint32_t i = 0; i < RN_DEV_RUN_PLACES; i++) {
    if (!rn_dev_run_place(i, run) || strncmp(run_dir, run, strlen(run)) != 0 ||
        run_dir[strlen(run)] != '/')
      continue;
    const int fd = open(run, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0)
      close(fd);
    return;
  }
}
