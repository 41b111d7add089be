/* tools/ctl/rpcnetctl_ask.c: one exchange over the admin socket. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "sys/dev.h"
#include "tools/ctl/rpcnetctl.h"
#include "util/text.h"

#define ANSWER_MAX (64u << 20)
#define PIECE      65536u
#define ENDED      "the node ended the connection without an answer"
#define SILENT     "the node does not answer"

volatile sig_atomic_t rn_ctl_stopped;

/* The kernel never restarts a call on a socket that has a timeout: not after a resize of the
 * terminal, nor after Ctrl-Z and fg. */
static bool must_repeat(ssize_t result) { return result < 0 && errno == EINTR && !rn_ctl_stopped; }

static ssize_t receive(int fd, void *to, size_t bytes) {
  ssize_t got;
  while (must_repeat(got = recv(fd, to, bytes, 0)))
    ;
  return got;
}

/* During rn_ctl_try, reasons are not printed. */
static struct {
  bool is_on;
  char *why;
  size_t why_bytes;
} quiet;

int rn_ctl_fail(const char *socket_path, const char *what) {
  if (!quiet.is_on)
    fprintf(stderr, "rpcnetctl: %s: %s\n", rn_dev_socket_name(socket_path), what);
  else if (quiet.why != NULL)
    snprintf(quiet.why, quiet.why_bytes, "%s", what);
  return -1;
}

/* A connected socket, or -1 with the reason printed. */
static int ctl_dial(const char *path, uint32_t timeout_s) {
  struct sockaddr_un a = { .sun_family = AF_UNIX };
  const struct timeval limit = { .tv_sec = timeout_s };
  if (strlen(path) >= sizeof(a.sun_path))
    return rn_ctl_fail(path, "longer than a unix socket's path can be");
  memcpy(a.sun_path, path, strlen(path));
  int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) != 0 ||
      setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) != 0) {
    rn_ctl_fail(path, strerror(errno));
    if (fd >= 0)
      close(fd);
    return -1;
  }
  int err;
  while (must_repeat(err = connect(fd, (struct sockaddr *)&a, sizeof(a))))
    ;
  if (err == 0)
    return fd;
  bool absent = errno == ENOENT || errno == ECONNREFUSED;
  rn_ctl_fail(path, absent ? "no node is running here; start one (systemctl start rpcnet, or "
                             "rpcnetd --dev), or name its socket with --socket. A node whose "
                             "socket was deleted needs a restart"
                           : strerror(errno));
  close(fd);
  return -1;
}

/* A connection on which the request is sent, or -1. */
static int ctl_begin(const char *path, const char *request, uint32_t timeout_s) {
  int fd = ctl_dial(path, timeout_s);
  size_t len = strlen(request);
  if (fd < 0)
    return -1;
  if (send(fd, request, len, MSG_NOSIGNAL) == (ssize_t)len && send(fd, "\n", 1, MSG_NOSIGNAL) == 1)
    return fd;
  close(fd);
  return rn_ctl_fail(path, ENDED);
}

struct text {
  char *bytes;
  size_t len, cap;
};

/* Receives more bytes and appends them to t. Returns as recv() does. */
static ssize_t ctl_receive(int fd, struct text *t) {
  if (t->cap - t->len < PIECE) {
    size_t cap = t->cap * 2 + PIECE;
    char *more = cap <= 2 * ANSWER_MAX ? realloc(t->bytes, cap) : NULL;
    if (more == NULL) {
      errno = ENOMEM;
      return -1;
    }
    t->bytes = more;
    t->cap = cap;
  }
  ssize_t got = receive(fd, t->bytes + t->len, t->cap - t->len);
  if (got > 0)
    t->len += (size_t)got;
  return got;
}

static const char *why_none(ssize_t got) {
  if (got >= 0)
    return ENDED;
  return errno == EAGAIN || errno == EWOULDBLOCK ? SILENT : strerror(errno);
}

/* Names of members, tags and methods come from other machines. They are masked, so that nothing in
 * them reaches the terminal as a command. */
static void mask_texts(yyjson_doc *doc) {
  yyjson_val *v = yyjson_doc_get_root(doc);
  /* The values lie side by side in memory. */
  for (size_t n = yyjson_doc_get_val_count(doc); n > 0; n--, v++) {
    if (yyjson_is_str(v))
      rn_text_mask((char *)(uintptr_t)yyjson_get_str(v), yyjson_get_len(v), '?');
  }
}

yyjson_doc *rn_ctl_answer(const char *path, const char *line, size_t len) {
  yyjson_doc *doc = yyjson_read(line, len, 0);
  yyjson_val *root = yyjson_doc_get_root(doc);
  mask_texts(doc);
  if (yyjson_get_bool(yyjson_obj_get(root, "ok")))
    return doc;
  const char *error = yyjson_get_str(yyjson_obj_get(root, "error"));
  rn_ctl_fail(path, error != NULL ? error : "the answer cannot be read");
  yyjson_val *more = quiet.is_on ? NULL : yyjson_obj_get(root, "more"), *one;
  size_t i, count;
  yyjson_arr_foreach(more, i, count, one) fprintf(stderr, "%s\n", yyjson_get_str(one));
  yyjson_doc_free(doc);
  return NULL;
}

yyjson_doc *rn_ctl_ask(const char *path, const char *request) {
  struct text t = { 0 };
  yyjson_doc *doc = NULL;
  ssize_t got;
  int fd = ctl_begin(path, request, RN_CTL_TIMEOUT_S);
  if (fd < 0)
    return NULL;
  while ((got = ctl_receive(fd, &t)) > 0)
    ;
  if (got == 0 && t.len > 0)
    doc = rn_ctl_answer(path, t.bytes, t.len);
  else
    rn_ctl_fail(path, why_none(got));
  close(fd);
  free(t.bytes);
  return doc;
}

yyjson_doc *rn_ctl_try(const char *path, const char *request, char *why, size_t why_bytes) {
  quiet.is_on = true;
  quiet.why = why;
  quiet.why_bytes = why_bytes;
  yyjson_doc *doc = rn_ctl_ask(path, request);
  quiet.is_on = false;
  return doc;
}

bool rn_ctl_was_cut_off(const char *why) {
  return strcmp(why, ENDED) == 0 || strcmp(why, SILENT) == 0 ||
         strcmp(why, strerror(ECONNRESET)) == 0;
}

yyjson_doc *rn_ctl_ask_quietly(const char *path, const char *request) {
  return rn_ctl_try(path, request, NULL, 0);
}

/* timeout_s: how long the node may be silent, now and later. */
static int ctl_open(const char *path, const char *request, uint32_t timeout_s) {
  char line[RN_CTL_REQUEST_BYTES];
  size_t len = 0;
  ssize_t got = 0;
  const int fd = ctl_begin(path, request, timeout_s);
  if (fd < 0)
    return -1;
  /* Byte by byte, so that the rest stays in the socket. */
  while (len < sizeof(line) && (got = receive(fd, line + len, 1)) > 0 && line[len] != '\n')
    len++;
  if (got <= 0)
    rn_ctl_fail(path, why_none(got));
  yyjson_doc *doc = got > 0 ? rn_ctl_answer(path, line, len) : NULL;
  if (doc == NULL) {
    close(fd);
    return -1;
  }
  yyjson_doc_free(doc);
  return fd;
}

int rn_ctl_open(const char *path, const char *request) {
  return ctl_open(path, request, RN_CTL_TIMEOUT_S);
}

int rn_ctl_copy(const char *path, const char *request, uint32_t timeout_s, FILE *out) {
  struct text t = { 0 };
  int status = -1;
  ssize_t got;
  const int fd = ctl_open(path, request, timeout_s);
  if (fd < 0)
    return -1;
  while ((got = ctl_receive(fd, &t)) > 0) {
    if (fwrite(t.bytes, 1, t.len, out) != t.len || fflush(out) != 0)
      goto out; /* the reader of out is gone */
    t.len = 0;
  }
  status = got == 0 ? 0 : rn_ctl_fail(path, why_none(got));
out:
  close(fd);
  free(t.bytes);
  return status;
}
