/* lib/sys/process.c */
#include "sys/process.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sys/log.h"
#include "sys/privs.h"
#include "util/err.h"

#define FIRST_FD 3
#define FDS_MAX  (1 << 20) /* the kernel's default for fs.nr_open */

/* False: there is no /proc. It allocates nothing, because it runs between fork and execve. */
static bool mark_listed_fds(int first) {
  _Alignas(struct dirent64) char buf[4096];
  const int dir = open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  ssize_t got;
  if (dir < 0)
    return false;
  while ((got = getdents64(dir, buf, sizeof(buf))) > 0) {
    for (ssize_t at = 0; at < got;) {
      const struct dirent64 *e = (const void *)(buf + at);
      const long fd = strtol(e->d_name, NULL, 10); /* 0 for "." and ".." */
      if (fd >= first)
        (void)fcntl((int)fd, F_SETFD, FD_CLOEXEC);
      at += e->d_reclen;
    }
  }
  close(dir);
  return got == 0;
}

/* CLOSE_RANGE_CLOEXEC came with Linux 5.11, and older container runtimes forbid the call. */
void rn_sys_close_on_exec(int first) {
  if (close_range((unsigned int)first, ~0u, CLOSE_RANGE_CLOEXEC) == 0 || mark_listed_fds(first))
    return;
  for (int fd = first; fd < FDS_MAX; fd++)
    (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
}

/* Moves *fd to a number from `first` on. After a failure *fd is unchanged. */
static bool move_above(int *fd, int first) {
  const int moved = fcntl(*fd, F_DUPFD, first);
  if (moved >= 0)
    *fd = moved;
  return moved >= 0;
}

/* Moves the wanted descriptors to 3, 4, ...: first out of the way of these numbers, then into
 * place. dup2 clears close-on-exec; all others close with execve. *report and *program stay valid
 * until then. */
static bool child_fds(const struct rn_sys_spawn *s, int *report, int *program) {
  int tmp[RN_SYS_SPAWN_FDS_MAX];
  const int end = FIRST_FD + (int)s->fd_count;
  if (!move_above(report, end) || (*program >= FIRST_FD && !move_above(program, end)))
    return false;
  for (size_t i = 0; i < s->fd_count; i++) {
    tmp[i] = s->fds[i];
    if (!move_above(&tmp[i], end))
      return false;
  }
  for (size_t i = 0; i < s->fd_count; i++) {
    if (dup2(tmp[i], FIRST_FD + (int)i) < 0)
      return false;
  }
  rn_sys_close_on_exec(end);
  return true;
}

/* Resets the signal mask; execve resets the handlers itself. SIGHUP is ignored: it may be sent to
 * the whole process group, but is meant for the parent alone. So is SIGPIPE, as the reader of the
 * log may end. */
static void child_signals(void) {
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  signal(SIGPIPE, SIG_IGN);
  signal(SIGHUP, SIG_IGN);
}

/* A program of the archive has its libraries in the directory `lib` beside it. */
#define LIBRARIES_BYTES (PATH_MAX + sizeof("lib"))
static void libraries_of(const struct rn_sys_spawn *s, char path[LIBRARIES_BYTES]) {
  snprintf(path, LIBRARIES_BYTES, "%.*slib", (int)(basename(s->path) - s->path), s->path);
}

/* As chmod a+rX, for a file of root that is no link. True: its mode has changed. */
static bool open_to_all(int dir, const char *name) {
  const int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  struct stat st;
  if (fd < 0)
    return false;
  const bool is_ours = fstat(fd, &st) == 0 && st.st_uid == 0;
  const mode_t wanted = is_ours && (st.st_mode & S_IXUSR) != 0 ? 0555 : 0444;
  const bool changed =
      is_ours && (st.st_mode & wanted) != wanted && fchmod(fd, (st.st_mode & 0777) | wanted) == 0;
  close(fd);
  return changed;
}

/* pip applies root's umask to a program and its libraries, which the child's user has to read. The
 * directories above them keep their modes, so no other user gains anything. */
static void open_installation(const struct rn_sys_spawn *s) {
  char path[LIBRARIES_BYTES];
  struct stat st;
  libraries_of(s, path);
  if (s->keep_caps || s->uid == 0 || geteuid() != 0 || path[0] != '/' || lstat(path, &st) != 0 ||
      !S_ISDIR(st.st_mode) || st.st_uid != 0 || (st.st_mode & (S_IWGRP | S_IWOTH)) != 0)
    return;
  DIR *dir = opendir(path);
  bool changed = false;
  for (const struct dirent *e; dir != NULL && (e = readdir(dir)) != NULL;)
    changed |= strcmp(e->d_name, "..") != 0 && open_to_all(dirfd(dir), e->d_name);
  if (dir != NULL)
    closedir(dir);
  (void)open_to_all(AT_FDCWD, s->path);
  if (changed)
    rn_info("made the libraries in %s readable for the node's users", path);
}

/* The child's user may be unable to reach the libraries, as below root's home. The dynamic linker
 * then gets their directory by descriptor. */
static bool child_user(const struct rn_sys_spawn *s) {
  char path[LIBRARIES_BYTES];
  libraries_of(s, path);
  const int libraries = path[0] == '/' ? open(path, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
  if (rn_sys_become(s->uid, s->gid) != RN_OK || rn_sys_drop_caps() != RN_OK)
    return false;
  if (libraries < 0 || access(path, X_OK) == 0)
    return true;
  /* The dynamic linker would only report a missing file. */
  if (faccessat(libraries, ".", X_OK, 0) != 0)
    rn_warn("user %u may not read the libraries in %s: run chmod -R a+rX on it", getuid(), path);
  snprintf(path, sizeof(path), "/proc/self/fd/%d", libraries);
  return fcntl(libraries, F_SETFD, 0) == 0 && setenv("LD_LIBRARY_PATH", path, 1) == 0;
}

/* Runs in the child between fork and execve. On failure it writes errno to `report`; a successful
 * execve closes `report`. */
static void child(const struct rn_sys_spawn *s, pid_t parent, int report) {
  int program = s->program_fd;
  child_signals();
  if (child_fds(s, &report, &program) && (s->keep_caps || child_user(s)) &&
      rn_sys_die_with_parent(parent)) {
    if (program >= FIRST_FD)
      fexecve(program, s->argv, environ);
    else
      execv(s->path, s->argv);
  }
  int err = errno != 0 ? errno : EPERM;
  ssize_t n = write(report, &err, sizeof(err));
  (void)n;
  _exit(127);
}

int rn_sys_pidfd(pid_t pid, int *out_fd) {
  int fd = (int)syscall(SYS_pidfd_open, pid, 0);
  if (fd < 0)
    return RN_ERR_NOENT;
  *out_fd = fd;
  return RN_OK;
}

bool rn_sys_has_pidfds(void) {
  int fd;
  if (rn_sys_pidfd(getpid(), &fd) != RN_OK)
    return errno != ENOSYS && errno != EPERM;
  close(fd);
  return true;
}

int rn_sys_spawn(const struct rn_sys_spawn *s, pid_t *pid, int *pidfd) {
  int report[2];
  if (s->fd_count > RN_SYS_SPAWN_FDS_MAX || pipe2(report, O_CLOEXEC) != 0)
    return RN_ERR_SYS;
  open_installation(s);
  pid_t parent = getpid();
  pid_t p = fork();
  if (p == 0)
    child(s, parent, report[1]);
  close(report[1]);
  if (p < 0) {
    close(report[0]);
    return RN_ERR_SYS;
  }
  int child_errno = 0;
  ssize_t n;
  do {
    n = read(report[0], &child_errno, sizeof(child_errno));
  } while (n < 0 && errno == EINTR);
  close(report[0]);
  if (n != 0) {
    while (waitpid(p, NULL, 0) < 0 && errno == EINTR)
      continue;
    errno = n == (ssize_t)sizeof(child_errno) ? child_errno : EIO;
    return errno == ENOENT || errno == EACCES ? RN_ERR_NOENT : RN_ERR_SYS;
  }
  /* Only our caller reaps the child, so the pid still belongs to the child. */
  if (rn_sys_pidfd(p, pidfd) != RN_OK) {
    kill(p, SIGKILL);
    waitpid(p, NULL, 0);
    return RN_ERR_SYS;
  }
  *pid = p;
  return RN_OK;
}

void rn_sys_name_process(const char *name) { (void)prctl(PR_SET_NAME, name); }

bool rn_sys_die_with_parent(pid_t parent) {
  return prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 && getppid() == parent;
}

int rn_sys_pidfd_kill(int pidfd, int sig) {
  return syscall(SYS_pidfd_send_signal, pidfd, sig, NULL, 0) == 0 ? RN_OK : RN_ERR_CLOSED;
}

uint64_t rn_sys_core_taken(void) {
  struct rusage u = { 0 };
  (void)getrusage(RUSAGE_THREAD, &u);
  return (uint64_t)u.ru_nivcsw;
}

void rn_sys_notify(const char *state) {
  const char *path = getenv("NOTIFY_SOCKET");
  struct sockaddr_un to = { .sun_family = AF_UNIX };
  if (path == NULL || (path[0] != '/' && path[0] != '@') || strlen(path) >= sizeof(to.sun_path))
    return;
  memcpy(to.sun_path, path, strlen(path));
  if (path[0] == '@')
    to.sun_path[0] = '\0'; /* the abstract namespace */
  int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0)
    return;
  (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &(struct timeval){ .tv_sec = 1 },
                   sizeof(struct timeval));
  socklen_t len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path));
  ssize_t n = sendto(fd, state, strlen(state), MSG_NOSIGNAL, (struct sockaddr *)&to, len);
  (void)n; /* an error does no harm: the manager does not listen */
  close(fd);
}
