/* control/supervisor/plugin_files.c */
#include "control/supervisor/plugin_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "util/err.h"

#define SEALS (F_SEAL_WRITE | F_SEAL_GROW | F_SEAL_SHRINK | F_SEAL_SEAL)

/* Why the file cannot be a plugin; NULL: it can. */
static const char *fault_of(int fd) {
  struct stat st;
  if (fstat(fd, &st) != 0)
    return strerror(errno);
  if (!S_ISREG(st.st_mode))
    return "it is not a regular file";
  if (st.st_uid != 0 && st.st_uid != geteuid())
    return "it belongs to another user, who could take over the node: use chown";
  if ((st.st_mode & (S_IWGRP | S_IWOTH)) != 0)
    return "others can write it, and so take over the node: use chmod go-w";
  return NULL;
}

/* Returns a sealed copy of the file, or -1 with errno. */
static int sealed_copy(int from) {
  char bytes[16384];
  ssize_t got = -1;
  const int to = memfd_create("rpcnet-plugin", MFD_CLOEXEC | MFD_ALLOW_SEALING);
  if (to < 0)
    return -1;
  do
    got = read(from, bytes, sizeof(bytes));
  while (got > 0 && write(to, bytes, (size_t)got) == got);
  if (got == 0 && fcntl(to, F_ADD_SEALS, SEALS) == 0)
    return to;
  const int cause = errno;
  close(to);
  errno = cause;
  return -1;
}

/* Returns why the file was not copied; NULL: *out is its copy. */
static const char *copy_plugin(const char *path, int *out) {
  const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK); /* a FIFO must not block */
  if (fd < 0)
    return strerror(errno);
  const char *fault = fault_of(fd);
  if (fault == NULL && (*out = sealed_copy(fd)) < 0)
    fault = strerror(errno);
  close(fd);
  return fault;
}

int rn_plugin_files_open(struct rn_plugin_files *f, const struct rn_config_plugins *cfg, char *why,
                         size_t why_bytes) {
  for (f->count = 0; f->count < cfg->load_count; f->count++) {
    const char *path = cfg->load[f->count].path;
    const char *fault = copy_plugin(path, &f->fds[f->count]);
    if (fault != NULL) {
      snprintf(why, why_bytes, "plugin %s: %s", path, fault);
      rn_plugin_files_close(f);
      return RN_ERR_CONFIG;
    }
  }
  return RN_OK;
}

void rn_plugin_files_close(struct rn_plugin_files *f) {
  while (f->count > 0)
    close(f->fds[--f->count]);
}
