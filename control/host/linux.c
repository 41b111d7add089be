/* control/host/linux.c: struct rn_host_ops of the real machine. */
#include "control/host/host.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sys/cpuset.h"
#include "sys/read_file.h"

#define OUTPUT_BYTES_MAX ((size_t)64 << 20)

/* Closes fd, and returns 0 or the errno of the call that failed. */
static int close_after(int fd, bool ok) {
  const int error = ok ? 0 : errno;
  if (fd >= 0)
    close(fd);
  return error;
}

static int ask_interface(unsigned long request, struct ifreq *ifr) {
  const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  return close_after(fd, fd >= 0 && ioctl(fd, request, ifr) == 0);
}

static int try_open(const char *path) {
  struct flock lock = { .l_type = F_WRLCK };
  const int fd = open(path, O_RDWR | O_CLOEXEC);
  const bool is_locked = fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  const int error = close_after(fd, fd >= 0);
  return is_locked ? EBUSY : error;
}

static int write_line(const char *path, const char *text) {
  const int fd = open(path, O_WRONLY | O_CLOEXEC);
  return close_after(fd, fd >= 0 && dprintf(fd, "%s\n", text) > 0);
}

static int run_program(const char *const *argv, char **output) {
  posix_spawn_file_actions_t actions;
  int ends[2], status = -1;
  pid_t pid;
  *output = NULL;
  if (pipe2(ends, O_CLOEXEC) != 0)
    return errno;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&actions, ends[1], STDERR_FILENO);
  const int error =
      posix_spawnp(&pid, argv[0], &actions, NULL, (char *const *)(uintptr_t)argv, environ);
  posix_spawn_file_actions_destroy(&actions);
  close(ends[1]);
  size_t bytes = 0;
  char *text = rn_sys_read_all(ends[0], OUTPUT_BYTES_MAX, &bytes);
  const bool whole = text != NULL;
  close(ends[0]);
  if (bytes > 0)
    *output = text;
  else
    free(text);
  if (error != 0)
    return error;
  return waitpid(pid, &status, 0) == pid && status == 0 && whole ? 0 : EIO;
}

static int ask_cpuset(cpu_set_t *out) { return rn_sys_cpuset(out) ? 0 : ENOSYS; }

const struct rn_host_ops rn_host_linux = {
  .ioctl = ask_interface,
  .open = try_open,
  .write = write_line,
  .run = run_program,
  .cpuset = ask_cpuset,
};
