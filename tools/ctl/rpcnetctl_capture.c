/* tools/ctl/rpcnetctl_capture.c: writes the pcapng blocks of the node
 * (control/admin/admin_capture.c). It writes only whole blocks, so the file is valid wherever the
 * node's answer ends. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "control/shared/pcapng.h"
#include "sys/clock.h"
#include "tools/ctl/rpcnetctl.h"

#define SECONDS_DEFAULT 10u
#define IN_BYTES        (1u << 20) /* more than any block */
#define POLL_MS         250
#define QUIT_S          10u /* after a signal: the end, even if our reader blocks us */

/* Wireshark needs the secrets of a connection before its packets. But the node knows some secrets
 * only a round trip after the first packet that needs them. So with --secrets, frames are held
 * back for HOLD_NS at least, or until HOLD_BYTES more have come. Secrets overtake them. */
#define HOLD_NS    RN_NS_PER_S
#define HOLD_BYTES (32u << 20)

struct blocks {
  uint8_t *bytes;
  size_t len;
};

struct capture {
  const char *name;
  int fd;
  bool created;     /* the file did not exist */
  bool regular;     /* we opened it, and it is no pipe or device */
  int error;        /* errno of the first write that failed */
  off_t file_bytes; /* of whole blocks */
  uint64_t frames;
  uint32_t seconds;
  bool holds;
  bool quiet;
  struct blocks newer, older; /* frames that are not written yet */
  uint64_t swapped_ns;
  size_t in_len;
  uint8_t in[IN_BYTES];
};

static int node_fd = -1;
static volatile sig_atomic_t interrupted;

/* ---- the file ---- */

#define FOREIGN "the file belongs to another user, who could read the capture"

/* Devices such as /dev/null, and links such as /dev/stdout, belong to root. */
static bool is_foreign(const struct stat *st) {
  return st->st_uid != geteuid() && (st->st_uid != 0 || S_ISREG(st->st_mode));
}

/* Opens the file, but leaves its contents: the node may refuse. NULL, or what is wrong. */
static const char *open_file(struct capture *c) {
  struct stat st = { 0 };
  const bool piped = strcmp(c->name, "-") == 0;
  c->fd = piped ? STDOUT_FILENO : open(c->name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  c->created = !piped && c->fd >= 0;
  if (c->fd < 0 && errno == EEXIST) {
    /* Before the open, which would follow a link, and wait for the reader of a pipe. */
    if (lstat(c->name, &st) == 0 && is_foreign(&st))
      return FOREIGN;
    c->fd = open(c->name, O_WRONLY | O_NOCTTY | O_CLOEXEC | (S_ISLNK(st.st_mode) ? 0 : O_NOFOLLOW));
  }
  if (c->fd < 0 || fstat(c->fd, &st) != 0)
    return strerror(errno);
  if (isatty(c->fd))
    return "a capture is not text: name a file, or use a pipe such as | tcpdump -r -";
  c->regular = !piped && S_ISREG(st.st_mode);
  return !piped && !c->created && is_foreign(&st) ? FOREIGN : NULL;
}

static void write_blocks(struct capture *c, const uint8_t *bytes, size_t len) {
  for (size_t at = 0; at < len && c->error == 0;) {
    const ssize_t n = write(c->fd, bytes + at, len - at);
    if (n >= 0)
      at += (size_t)n;
    else if (errno != EINTR)
      c->error = errno;
  }
  if (c->error == 0)
    c->file_bytes += (off_t)len;
}

/* Writes the older frames. The newer ones take their place. */
static void write_older(struct capture *c) {
  const struct blocks emptied = { .bytes = c->older.bytes };
  write_blocks(c, c->older.bytes, c->older.len);
  c->older = c->newer;
  c->newer = emptied;
  c->swapped_ns = rn_sys_now_ns();
}

static void write_all(struct capture *c) {
  write_older(c);
  write_older(c);
}

static void put_block(struct capture *c, uint32_t type, const uint8_t *block, size_t len) {
  if (type == RN_PCAPNG_SECTION && !c->quiet)
    fprintf(stderr, "capturing for at most %u s\n", c->seconds);
  c->frames += type == RN_PCAPNG_FRAME;
  if (type != RN_PCAPNG_FRAME && type != RN_PCAPNG_STATISTICS) {
    write_blocks(c, block, len);
    return;
  }
  if (c->newer.len + len > HOLD_BYTES)
    write_older(c);
  memcpy(c->newer.bytes + c->newer.len, block, len);
  c->newer.len += len;
}

/* ---- the node ---- */

/* Takes the whole blocks out of c->in. True if the mark after the last block has come. */
static bool take_blocks(struct capture *c) {
  uint32_t head[2] = { 0, UINT32_MAX }; /* type and length */
  size_t at = 0;
  while (head[1] != 0 && c->in_len - at >= sizeof(head)) {
    memcpy(head, c->in + at, sizeof(head));
    if (head[1] > c->in_len - at)
      break;
    if (head[1] != 0)
      put_block(c, head[0], c->in + at, head[1]);
    at += head[1] != 0 ? head[1] : sizeof(head);
  }
  c->in_len -= at;
  memmove(c->in, c->in + at, c->in_len);
  explicit_bzero(c->in + c->in_len, at);
  return head[1] == 0;
}

static void on_signal(int sig) {
  const int saved = errno;
  (void)sig;
  if (!interrupted) {
    (void)send(node_fd, "\n", 1, MSG_NOSIGNAL | MSG_DONTWAIT); /* asks the node to stop */
    alarm(QUIT_S);
  }
  interrupted = 1;
  errno = saved;
}

/* Copies blocks until the node ends the connection. Then c->in has the line with the result.
 * Returns NULL, or why there is no result. */
static const char *copy_blocks(struct capture *c) {
  const uint64_t until_ns = rn_sys_now_ns() + c->seconds * RN_NS_PER_S;
  uint32_t silent_ms = 0; /* counts only polls, because we may have been stopped in between */
  bool marked = false;
  while (c->error == 0) {
    struct pollfd p = { .fd = node_fd, .events = POLLIN };
    const int ready = poll(&p, 1, POLL_MS);
    const uint64_t now_ns = rn_sys_now_ns();
    if (ready > 0) {
      const ssize_t got = recv(node_fd, c->in + c->in_len, IN_BYTES - c->in_len, 0);
      if (got <= 0)
        return marked && c->in_len > 0 ? NULL : "the node ended the connection during the capture";
      c->in_len += (size_t)got;
      marked = marked || take_blocks(c);
    }
    if (ready > 0 || (!interrupted && now_ns < until_ns)) /* no answer is overdue */
      silent_ms = 0;
    else if (ready == 0 && (silent_ms += POLL_MS) > RN_CTL_TIMEOUT_S * 1000)
      return "the node does not answer";
    if (!c->holds)
      write_all(c);
    else if (now_ns >= c->swapped_ns + HOLD_NS)
      write_older(c);
  }
  return NULL;
}

/* ---- the command ---- */

static void make_request(const struct rn_ctl_args *a, uint32_t seconds, char *text) {
  yyjson_mut_val *root;
  yyjson_mut_doc *request = rn_ctl_begin("capture", &root);
  yyjson_mut_obj_add_uint(request, root, "seconds", seconds);
  yyjson_mut_obj_add_bool(request, root, "secrets", a->secrets);
  if (a->count != UINT32_MAX)
    yyjson_mut_obj_add_uint(request, root, "count", a->count);
  if (a->snaplen != UINT32_MAX)
    yyjson_mut_obj_add_uint(request, root, "snaplen", a->snaplen);
  if (a->client != NULL)
    yyjson_mut_obj_add_str(request, root, "client", a->client);
  rn_ctl_finish(request, text);
}

static void print_summary(const struct rn_ctl_args *a, const struct capture *c, yyjson_val *r) {
  if (a->json) {
    char *text = yyjson_val_write(r, YYJSON_WRITE_PRETTY_TWO_SPACES, NULL);
    fprintf(c->fd == STDOUT_FILENO ? stderr : stdout, "%s\n", text != NULL ? text : "{}");
    free(text);
    return;
  }
  const bool counted = yyjson_equals_str(yyjson_obj_get(r, "ended_by"), "count");
  fprintf(stderr, "%" PRIu64 " frames captured%s\n%" PRIu64 " frames left out for lack of room\n",
          c->frames, counted ? ", the limit of --count" : "",
          yyjson_get_uint(yyjson_obj_get(r, "frames_lost")));
  if (a->secrets)
    fprintf(stderr, "%" PRIu64 " secrets captured\n%" PRIu64 " secrets left out for lack of room\n",
            yyjson_get_uint(yyjson_obj_get(r, "secrets")),
            yyjson_get_uint(yyjson_obj_get(r, "secrets_lost")));
}

/* why: as from copy_blocks. 0, or -1 with the reason printed. */
static int report(const struct rn_ctl_args *a, struct capture *c, const char *why) {
  if (c->error == EPIPE) /* the reader has seen enough */
    return 0;
  if (c->error != 0) {
    if (c->regular && ftruncate(c->fd, c->file_bytes) != 0)
      rn_ctl_fail(c->name, "the last block of the file is not complete");
    return rn_ctl_fail(c->name, strerror(c->error));
  }
  if (why != NULL) {
    fprintf(stderr, "%" PRIu64 " frames captured\n", c->frames);
    return rn_ctl_fail(a->socket, why);
  }
  yyjson_doc *answer = rn_ctl_answer(a->socket, (const char *)c->in, c->in_len);
  if (answer == NULL)
    return -1;
  yyjson_val *result = yyjson_obj_get(yyjson_doc_get_root(answer), "result");
  const bool cut = yyjson_equals_str(yyjson_obj_get(result, "ended_by"), "dataplane");
  print_summary(a, c, result);
  yyjson_doc_free(answer);
  return cut ? rn_ctl_fail(a->socket, "the data plane ended during the capture") : 0;
}

static int run_capture(const struct rn_ctl_args *a, struct capture *c) {
  const struct sigaction action = { .sa_handler = on_signal, .sa_flags = SA_RESTART };
  if (c->regular && (fchmod(c->fd, 0600) != 0 || ftruncate(c->fd, 0) != 0))
    return rn_ctl_fail(c->name, strerror(errno));
  signal(SIGPIPE, SIG_IGN);
  sigaction(SIGINT, &action, NULL);
  sigaction(SIGTERM, &action, NULL);
  const char *why = copy_blocks(c);
  write_all(c);
  return report(a, c, why);
}

int rn_ctl_capture(const struct rn_ctl_args *a) {
  static struct capture c;
  char request[RN_CTL_REQUEST_BYTES];
  int status = -1;
  c.name = a->operands[0];
  c.seconds = a->seconds != UINT32_MAX ? a->seconds : SECONDS_DEFAULT;
  c.holds = a->secrets;
  c.quiet = a->json;
  c.newer.bytes = malloc(HOLD_BYTES);
  c.older.bytes = malloc(HOLD_BYTES);
  make_request(a, c.seconds, request);
  const bool has_memory = c.newer.bytes != NULL && c.older.bytes != NULL;
  const char *why = has_memory ? open_file(&c) : strerror(ENOMEM);
  if (why != NULL)
    rn_ctl_fail(c.name, why);
  else if ((node_fd = rn_ctl_open(a->socket, request)) >= 0)
    status = run_capture(a, &c);
  else if (c.created)
    unlink(c.name);
  free(c.newer.bytes);
  free(c.older.bytes);
  return status == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
