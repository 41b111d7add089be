/* control/supervisor/program.c */
#include "control/supervisor/program.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include <unistd.h>

#include "sys/log.h"

#define SELF "/proc/self/exe"

static bool open_running(struct rn_program *p) {
  const ssize_t len = readlink(SELF, p->path, sizeof(p->path) - 1);
  p->path[len > 0 ? len : 0] = '\0';
  p->fd = len > 0 ? open(SELF, O_PATH | O_CLOEXEC) : -1;
  if (p->fd < 0)
    rn_error("%s: %s; is /proc mounted?", SELF, strerror(errno));
  return p->fd >= 0;
}

/* Writes the absolute path that was given to execve, with its links. False: there was none. */
static bool path_as_started(char out[PATH_MAX]) {
  const char *given = (const char *)getauxval(AT_EXECFN);
  if (given == NULL || strncmp(given, "/dev/fd/", 8) == 0 || strncmp(given, "/proc/", 6) == 0)
    return false;
  if (given[0] == '/')
    return snprintf(out, PATH_MAX, "%s", given) < PATH_MAX;
  char *cwd = get_current_dir_name(); /* unlike getcwd, it keeps the links of $PWD */
  const bool fits = cwd != NULL && snprintf(out, PATH_MAX, "%s/%s", cwd, given) < PATH_MAX;
  free(cwd);
  return fits;
}

bool rn_program_open_self(struct rn_program *p) {
  if (!open_running(p))
    return false;
  struct rn_program started = { .fd = p->fd };
  if (path_as_started(started.path) && !rn_program_replaced(&started))
    *p = started;
  return true;
}

static bool own_directory(struct rn_program *self) {
  if (!open_running(self))
    return false;
  close(self->fd);
  strrchr(self->path, '/')[1] = '\0';
  return true;
}

static bool find_from(const char *dir, const char *name, char out[PATH_MAX]) {
  static const char *const places[] = { "", "../libexec/rpcnet/", "../control/", "../dataplane/",
                                        "../gateway/" };
  for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
    const int len = snprintf(out, PATH_MAX, "%s%s%s", dir, places[i], name);
    if (len > 0 && len < PATH_MAX && access(out, X_OK) == 0)
      return true;
  }
  return false;
}

bool rn_program_find(const char *name, char out[PATH_MAX]) {
  struct rn_program self;
  return own_directory(&self) && find_from(self.path, name, out);
}

bool rn_program_open(struct rn_program *p, const char *name, const char *given) {
  struct rn_program self;
  p->fd = -1;
  if (given != NULL) {
    snprintf(p->path, sizeof(p->path), "%s", given);
    if (access(p->path, X_OK) == 0)
      return true;
    rn_error("%s: %s", given, strerror(errno));
    return false;
  }
  if (!own_directory(&self))
    return false;
  if (find_from(self.path, name, p->path))
    p->fd = open(p->path, O_PATH | O_CLOEXEC);
  if (p->fd < 0)
    rn_error("%s is not installed beside this program (%s) nor in ../libexec/rpcnet", name,
             self.path);
  return p->fd >= 0;
}

bool rn_program_replaced(const struct rn_program *p) {
  struct stat opened, now;
  if (p->fd < 0 || fstat(p->fd, &opened) != 0)
    return false;
  return stat(p->path, &now) != 0 || now.st_dev != opened.st_dev || now.st_ino != opened.st_ino;
}

struct rn_program_file rn_program_file_of(const struct rn_program *p) {
  struct stat st;
  if (p->fd < 0 || fstat(p->fd, &st) != 0)
    return (struct rn_program_file){ 0 };
  return (struct rn_program_file){ st.st_dev, st.st_ino };
}

/* Returns why the file cannot take the place of the running one; NULL: it can. */
static const char *open_again(const struct rn_program *running, const char *path,
                              struct rn_program *next) {
  struct stat before, st;
  next->fd = open(path, O_PATH | O_CLOEXEC);
  if (next->fd < 0 || fstat(next->fd, &st) != 0 || fstat(running->fd, &before) != 0)
    return strerror(errno);
  if (st.st_uid != 0 && st.st_uid != before.st_uid)
    return "it belongs to another user than the running program";
  return (st.st_mode & S_IWOTH) != 0 ? "everybody can write it" : NULL;
}

bool rn_programs_open_again(const struct rn_programs *running, struct rn_programs *out, char *why,
                            size_t why_bytes) {
  const struct rn_program *from[] = { &running->rpcnetd, &running->control, &running->dataplane,
                                      &running->resolve, &running->relay,   &running->exporter };
  struct rn_program *to[] = { &out->rpcnetd, &out->control, &out->dataplane,
                              &out->resolve, &out->relay,   &out->exporter };
  *out = *running;
  out->rpcnetd.fd = out->control.fd = out->dataplane.fd = out->resolve.fd = out->relay.fd = -1;
  out->exporter.fd = -1;
  /* Links are followed once, so all programs are of one release even if a link moves meanwhile. */
  char place[PATH_MAX];
  const char *fault =
      realpath(from[0]->path, place) != NULL ? open_again(from[0], place, to[0]) : strerror(errno);
  if (fault != NULL) {
    snprintf(why, why_bytes, "%s: %s", to[0]->path, fault);
    goto fail;
  }
  strrchr(place, '/')[1] = '\0';
  for (size_t i = 1; i < sizeof(to) / sizeof(to[0]); i++) {
    if (from[i]->fd < 0)
      continue;
    const char *name = basename(from[i]->path);
    if (!find_from(place, name, to[i]->path)) {
      snprintf(why, why_bytes,
               "%.32s is not installed beside the new rpcnetd (%.128s) nor in ../libexec/rpcnet",
               name, place);
      goto fail;
    }
    fault = open_again(from[i], to[i]->path, to[i]);
    if (fault != NULL) {
      snprintf(why, why_bytes, "%s: %s", to[i]->path, fault);
      goto fail;
    }
  }
  return true;
fail:
  rn_programs_close(out);
  return false;
}

void rn_programs_close(struct rn_programs *all) {
  int *fds[] = { &all->rpcnetd.fd, &all->control.fd, &all->dataplane.fd,
                 &all->resolve.fd, &all->relay.fd,   &all->exporter.fd };
  for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++) {
    if (*fds[i] >= 0)
      close(*fds[i]);
    *fds[i] = -1;
  }
}
