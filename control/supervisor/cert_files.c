/* control/supervisor/cert_files.c */
#include "control/supervisor/cert_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "util/err.h"

/* Another process may have put a pipe in a file's place: the open must not wait for its writer. */
#define OPEN_FLAGS (O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK)

void rn_cert_files_init(struct rn_cert_files *f) {
  *f = (struct rn_cert_files){ 0 };
  for (uint32_t i = 0; i < RN_PARENT_CERT_FILES; i++)
    f->in_use[i] = f->offered[i] = -1;
}

static void close_all(int fds[RN_PARENT_CERT_FILES]) {
  for (uint32_t i = 0; i < RN_PARENT_CERT_FILES; i++) {
    if (fds[i] >= 0)
      close(fds[i]);
    fds[i] = -1;
  }
}

void rn_cert_files_close(struct rn_cert_files *f) {
  close_all(f->in_use);
  close_all(f->offered);
  f->offering = f->served = false;
  f->again_ns = 0;
}

void rn_cert_files_serve(struct rn_cert_files *f) { f->served = true; }

static struct rn_cert_mark mark_with(const struct stat *st, const struct timespec *changed) {
  return (struct rn_cert_mark){ .dev = st->st_dev,
                                .ino = st->st_ino,
                                .bytes = (uint64_t)st->st_size,
                                .changed_s = (uint64_t)changed->tv_sec,
                                .changed_ns = (uint64_t)changed->tv_nsec };
}

/* A mark with ctime, because a program can set mtime but not ctime. */
static struct rn_cert_mark mark_of(const struct stat *st) { return mark_with(st, &st->st_ctim); }

/* A mark with mtime, because ctime also changes when a file loses its name. */
static struct rn_cert_mark content_of(int fd) {
  struct stat st;
  return fd >= 0 && fstat(fd, &st) == 0 ? mark_with(&st, &st.st_mtim) : (struct rn_cert_mark){ 0 };
}

static struct rn_cert_mark mark_at(const char *path) {
  struct stat st;
  return path[0] != '\0' && stat(path, &st) == 0 ? mark_of(&st) : (struct rn_cert_mark){ 0 };
}

int rn_cert_files_open(struct rn_cert_files *f, uint32_t i, const char *path) {
  struct stat st;
  if (f->in_use[i] < 0) {
    f->in_use[i] = open(path, OPEN_FLAGS);
    if (f->in_use[i] >= 0 && fstat(f->in_use[i], &st) == 0)
      f->known[i] = mark_of(&st);
    f->in_use_text[i] = content_of(f->in_use[i]);
  }
  if (f->in_use[i] >= 0)
    (void)lseek(f->in_use[i], 0, SEEK_SET);
  return f->in_use[i];
}

void rn_cert_files_control_ended(struct rn_cert_files *f) {
  bool good = f->served;
  for (uint32_t i = 0; i < RN_PARENT_CERT_FILES; i++) {
    const struct rn_cert_mark now = content_of(f->in_use[i]);
    good = good && memcmp(&now, &f->in_use_text[i], sizeof(now)) == 0;
  }
  if (!good)
    rn_cert_files_close(f);
}

/* Opens all files. False with why. */
static bool open_all(struct rn_cert_files *f, const char *const paths[RN_PARENT_CERT_FILES],
                     char *why, size_t why_bytes) {
  for (uint32_t i = 0; i < RN_PARENT_CERT_FILES; i++) {
    struct stat st;
    f->known[i] = (struct rn_cert_mark){ 0 };
    if (paths[i][0] == '\0')
      continue;
    f->offered[i] = open(paths[i], OPEN_FLAGS);
    if (f->offered[i] < 0 || fstat(f->offered[i], &st) != 0) {
      snprintf(why, why_bytes, "%s: %s", paths[i], strerror(errno));
      return false;
    }
    f->known[i] = mark_of(&st); /* the name may lead to another file by now */
    f->offered_text[i] = content_of(f->offered[i]);
  }
  return true;
}

bool rn_cert_files_offer(struct rn_cert_files *f, const char *const paths[RN_PARENT_CERT_FILES],
                         char *why, size_t why_bytes) {
  f->offering = open_all(f, paths, why, why_bytes);
  if (!f->offering)
    close_all(f->offered);
  return f->offering;
}

void rn_cert_files_drop(struct rn_cert_files *f) {
  f->offering = false;
  close_all(f->offered);
  memset(f->known, 0, sizeof(f->known)); /* they may be new: the next looks offer them again */
}

bool rn_cert_files_look(struct rn_cert_files *f, const char *const paths[RN_PARENT_CERT_FILES],
                        uint64_t now_ns, char *why, size_t why_bytes) {
  struct rn_cert_mark now[RN_PARENT_CERT_FILES];
  why[0] = '\0';
  f->look_ns = now_ns + RN_CERT_FILES_LOOK_NS;
  for (uint32_t i = 0; i < RN_PARENT_CERT_FILES; i++)
    now[i] = mark_at(paths[i]);
  const bool again = f->again_ns != 0 && now_ns >= f->again_ns;
  const bool other = again || memcmp(now, f->known, sizeof(now)) != 0;
  const bool rests = memcmp(now, f->seen, sizeof(now)) == 0;
  memcpy(f->seen, now, sizeof(now));
  if (f->offering || !other || !rests)
    return false;
  memcpy(f->known, now, sizeof(now));
  f->again_ns = 0;
  if (rn_cert_files_offer(f, paths, why, why_bytes))
    return true;
  f->again_ns = now_ns + RN_CERT_FILES_AGAIN_NS;
  return false;
}

int rn_cert_files_answer(struct rn_cert_files *f, bool taken, uint64_t now_ns) {
  if (!f->offering)
    return RN_ERR_STATE;
  f->offering = false;
  f->again_ns = taken ? 0 : now_ns + RN_CERT_FILES_AGAIN_NS;
  if (taken) {
    close_all(f->in_use);
    memcpy(f->in_use, f->offered, sizeof(f->in_use));
    memset(f->offered, 0xff, sizeof(f->offered)); /* -1 */
    memcpy(f->in_use_text, f->offered_text, sizeof(f->in_use_text));
    f->served = true;
  }
  close_all(f->offered);
  return RN_OK;
}
