/* lib/sys/stderr.c */
#include "sys/stderr.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define BUSY_NS    2000000L /* a terminal has no room while another process writes to it */
#define BUSY_TRIES 4

static _Atomic bool is_stalled; /* the last line was dropped */

/* POLLOUT, POLLERR or 0 for no room. A filter that refuses the call lets the line go. */
static int state_within(long ns) {
  struct pollfd p = { .fd = STDERR_FILENO, .events = POLLOUT };
  if (ppoll(&p, 1, &(struct timespec){ .tv_nsec = ns }, NULL) < 0)
    return errno == EINTR ? 0 : POLLOUT;
  return (p.revents & ~POLLOUT) != 0 ? POLLERR : p.revents;
}

/* For what refuses RWF_NOWAIT: files, terminals, and the pipes of older kernels. */
static bool write_if_room(const char *line, size_t len) {
  const bool waits = !is_stalled;
  for (int tries = waits ? BUSY_TRIES : 1; len > 0 && tries > 0; tries--) {
    const ssize_t done =
        state_within(waits ? BUSY_NS : 0) == POLLOUT ? write(STDERR_FILENO, line, len) : 0;
    line += done > 0 ? done : 0;
    len -= done > 0 ? (size_t)done : 0;
  }
  is_stalled = len > 0;
  return len == 0;
}

bool rn_sys_stderr_write(const char *line, size_t len) {
  if (state_within(0) == POLLERR) /* that spares the program a SIGPIPE */
    return false;
  const struct iovec all = { (void *)(uintptr_t)line, len };
  const long done = syscall(SYS_pwritev2, STDERR_FILENO, &all, 1, -1L, -1L, RWF_NOWAIT);
  if (done < 0 && errno == EAGAIN && state_within(0) != POLLOUT)
    return false;
  const size_t at = done > 0 ? (size_t)done : 0;
  return at == len || write_if_room(line + at, len - at);
}

void rn_sys_stderr_own_terminal(void) {
  const int flags = O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC;
  const int fd = isatty(STDERR_FILENO) ? open("/proc/self/fd/2", flags) : -1;
  if (fd < 0)
    return;
  (void)dup2(fd, STDERR_FILENO);
  close(fd);
}

void rn_sys_stderr_print(const char *format, ...) {
  char line[1024];
  va_list args;
  va_start(args, format);
  const int len = vsnprintf(line, sizeof(line), format, args);
  va_end(args);
  if (len >= (int)sizeof(line))
    line[sizeof(line) - 2] = '\n';
  if (len > 0)
    (void)rn_sys_stderr_write(line, len < (int)sizeof(line) ? (size_t)len : sizeof(line) - 1);
}
