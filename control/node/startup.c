/* control/node/startup.c */
#include "control/node/startup.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "control/config/users.h"
#include "control/node/warnings.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "sys/memfd.h"
#include "sys/privs.h"
#include "sys/read_file.h"
#include "topo/block_table.h"
#include "util/err.h"

#define ANSWER_MS 10000 /* rpcnetd does nothing that takes long */

static int wait_message(int channel, struct rn_parent_msg *m, int *fds, size_t *fd_count) {
  struct pollfd p = { .fd = channel, .events = POLLIN };
  size_t len;
  int n;
  do {
    n = poll(&p, 1, ANSWER_MS);
  } while (n < 0 && errno == EINTR);
  if (n != 1 || rn_sys_recv(channel, m, sizeof(*m), &len, fds, fd_count) != RN_OK ||
      len != sizeof(*m))
    return RN_ERR_SYS;
  m->text[sizeof(m->text) - 1] = '\0';
  return RN_OK;
}

int rn_startup_hello(int channel, struct rn_parent_msg *out, int *fds, size_t *fd_count) {
  if (wait_message(channel, out, fds, fd_count) != RN_OK || out->type != RN_PARENT_HELLO) {
    rn_error("rpcnetd does not say hello: rpcnet-control is started by rpcnetd, not by hand");
    return RN_ERR_SYS;
  }
  return RN_OK;
}

/* While we wait for a reply, rpcnetd may have news: for example, the data plane has ended. Keeps
 * these messages for later. True: m was such a message. */
static bool keep_unasked(struct rn_startup *s, const struct rn_parent_msg *m) {
  const bool repeats =
      m->type == RN_PARENT_RELOAD || m->type == RN_PARENT_REPLACED || m->type == RN_PARENT_NEWS;
  for (size_t i = 0; repeats && i < s->unasked_count; i++) {
    if (s->unasked[i].type != m->type)
      continue;
    s->unasked[i] = *m;
    return true;
  }
  if ((!repeats && m->type != RN_PARENT_ENDED && m->type != RN_PARENT_SHUTDOWN) ||
      s->unasked_count == sizeof(s->unasked) / sizeof(s->unasked[0]))
    return false;
  s->unasked[s->unasked_count++] = *m;
  return true;
}

/* Keeps an OFFER; s then owns its descriptors. An OFFER without files is dropped: rpcnetd repeats
 * it. True: m was an OFFER. */
static bool keep_offer(struct rn_startup *s, const struct rn_parent_msg *m, const int *fds,
                       size_t fd_count) {
  if (m->type != RN_PARENT_OFFER || (m->arg != 0 && s->offer.type != RN_PARENT_NONE))
    return false;
  if (m->arg == 0)
    return true;
  s->offer = *m;
  memcpy(s->offer_fds, fds, fd_count * sizeof(fds[0]));
  s->offer_fd_count = fd_count;
  return true;
}

/* One request and its reply. *fd is -1 unless the reply brought a descriptor. */
static int startup_ask(int channel, struct rn_startup *s, enum rn_parent_type type, uint32_t arg,
                       struct rn_parent_msg *reply, int *fd) {
  const struct rn_parent_msg m = { .type = type, .arg = arg };
  int err = rn_sys_send(channel, &m, sizeof(m), NULL, 0), fds[RN_PARENT_OFFER_FDS];
  size_t fd_count;
  do {
    fd_count = sizeof(fds) / sizeof(fds[0]);
    if (err == RN_OK)
      err = wait_message(channel, reply, fds, &fd_count);
  } while (err == RN_OK && (keep_offer(s, reply, fds, fd_count) || keep_unasked(s, reply)));
  *fd = err == RN_OK && fd_count > 0 ? fds[0] : -1;
  if (err != RN_OK || reply->type != RN_PARENT_REPLY || reply->arg != type) {
    snprintf(reply->text, sizeof(reply->text), "rpcnetd does not answer");
    return RN_ERR_SYS;
  }
  return reply->status;
}

/* Opens a file. Logs the reason if that fails. */
static int open_file(const struct rn_startup_source *src, struct rn_startup *s,
                     enum rn_parent_file file, const char *key, const char *path, int *out) {
  struct rn_parent_msg reply;
  int fd = -1;
  if (src->channel < 0) {
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    if (fd < 0)
      snprintf(reply.text, sizeof(reply.text), "%s", strerror(errno));
  } else if (startup_ask(src->channel, s, RN_PARENT_OPEN, file, &reply, &fd) == RN_OK && fd < 0) {
    snprintf(reply.text, sizeof(reply.text), "rpcnetd sent no descriptor");
  }
  if (fd < 0) {
    rn_error("%s%s%s: %s", key, key[0] != '\0' ? " " : "", path, reply.text);
    return RN_ERR_CONFIG;
  }
  *out = fd;
  return RN_OK;
}

/* Loads one of rpcnetd's copies of the configuration. errs gets all that is wrong with it. */
static int load_text(const struct rn_startup_source *src, struct rn_startup *s,
                     enum rn_parent_file file, const struct rn_config *running,
                     struct rn_config_errors *errs) {
  int fd, err = open_file(src, s, file, "", src->config_path, &fd);
  if (err != RN_OK)
    return err;
  err = running == NULL ? rn_config_load_fd(fd, src->config_path, &s->config.now, errs)
                        : rn_config_reload_fd(fd, src->config_path, running, &s->config, errs);
  close(fd);
  return err;
}

/* START keys get the values with which the node started. All other keys get the values of the last
 * accepted configuration. */
static int load_config(const struct rn_startup_source *src, struct rn_startup *s) {
  struct rn_config_errors *errs = rn_config_errors_new();
  int err = errs != NULL ? RN_OK : RN_ERR_SYS;
  if (err == RN_OK && src->channel < 0) {
    err = rn_config_load_file(src->config_path, &s->config.now, errs);
  } else if (err == RN_OK) {
    static struct rn_config start; /* too large for a stack; one thread */
    err = load_text(src, s, RN_PARENT_FILE_START, NULL, errs);
    memcpy(&start, &s->config.now, sizeof(start));
    if (err == RN_OK)
      err = load_text(src, s, RN_PARENT_FILE_CONFIG, &start, errs);
  }
  if (errs != NULL && rn_config_errors_count(errs) > 0)
    rn_config_errors_print(errs, stderr);
  if (err == RN_OK) {
    s->config.warnings = *rn_config_errors_warnings(errs);
    rn_warnings_log(src->config_path, &s->config.warnings);
    s->warning_count = s->config.warnings.count + s->config.warnings.dropped;
  }
  rn_config_errors_free(errs);
  return err;
}

/* Only warns: the clock may be wrong, and there is no other certificate to serve with. Returns
 * the number of warnings. */
static size_t check_validity(struct rn_certs *c, const struct rn_config *cfg) {
  const int64_t now_s = (int64_t)(rn_sys_wall_ns() / RN_NS_PER_S);
  const int64_t left_s = rn_certs_verdict(c, cfg, now_s)->ends_s - now_s;
  char warning[RN_CERTS_WARNING_BYTES];
  const bool doubtful = rn_certs_warning(c, cfg, warning);
  const bool expires = left_s > 0 && left_s < 7 * 86400;
  if (doubtful)
    rn_warn("%s", warning);
  if (expires)
    rn_warn("tls.cert %s: expires in %" PRId64 " hours", cfg->tls.cert, left_s / 3600);
  return (size_t)doubtful + expires;
}

/* All files are tried, so that all mistakes are reported. */
static int load_certs(const struct rn_startup_source *src, struct rn_startup *s) {
  const struct rn_config *c = &s->config.now;
  const struct {
    const char *key, *path;
    bool needed;
  } files[RN_PARENT_CERT_FILES] = {
    { "tls.cert", c->tls.cert, true },
    { "tls.key", c->tls.key, true },
    { "tls.ca", c->tls.ca, c->tls.ca[0] != '\0' },
    { "cluster.ca", c->cluster.ca, c->cluster.enabled && c->cluster.ca[0] != '\0' },
  };
  int fds[RN_PARENT_CERT_FILES], err = RN_OK;
  char why[1024];
  for (uint32_t i = 0; i < RN_PARENT_CERT_FILES; i++) {
    fds[i] = -1;
    int one = files[i].needed
                  ? open_file(src, s, RN_PARENT_FILE_CERT + i, files[i].key, files[i].path, &fds[i])
                  : RN_OK;
    if (err == RN_OK)
      err = one;
  }
  int one = rn_certs_load(c, fds, &s->certs, why, sizeof(why));
  if (why[0] != '\0')
    rn_error("%s", why);
  else if (one == RN_OK)
    s->warning_count += check_validity(&s->certs, c);
  for (uint32_t i = 0; i < RN_PARENT_CERT_FILES; i++) {
    if (fds[i] >= 0)
      close(fds[i]);
  }
  return err == RN_OK ? one : err;
}

/* Never fails: without the file, a node starts as if for the first time. */
static int load_state(const struct rn_startup_source *src, struct rn_startup *s) {
  const struct rn_config_cluster *c = &s->config.now.cluster;
  struct rn_parent_msg reply;
  int fd, err;
  if (!c->enabled || c->state_file[0] == '\0' || src->channel < 0)
    return RN_OK;
  err = startup_ask(src->channel, s, RN_PARENT_OPEN, RN_PARENT_FILE_STATE, &reply, &fd);
  if (err == RN_OK && fd >= 0)
    s->state = rn_sys_read_all(fd, RN_PARENT_SAVE_MAX, &s->state_bytes);
  if (fd >= 0)
    close(fd);
  if (err == RN_ERR_NOENT)
    rn_info("cluster.state_file %s: not there yet", c->state_file);
  else if (s->state == NULL)
    rn_warn("cluster.state_file %s: ignored: %s", c->state_file,
            err != RN_OK ? reply.text : "cannot be read, or is too large");
  return RN_OK;
}

static int read_secret(const struct rn_startup_source *src, struct rn_startup *s) {
  const char *path = s->config.now.node.secret_file;
  char why[512];
  int fd;
  if (path[0] == '\0')
    return RN_OK;
  /* rpcnetd makes a missing file before it starts control, so only --check can find none. */
  if (src->channel < 0 && access(path, F_OK) != 0 && errno == ENOENT)
    return RN_OK;
  int err = open_file(src, s, RN_PARENT_FILE_SECRET, "node.secret_file", path, &fd);
  if (err != RN_OK)
    return err;
  err = rn_secret_file_check(fd, why, sizeof(why));
  if (err == RN_OK)
    err = rn_secret_file_read(fd, &s->secrets, why, sizeof(why));
  if (err != RN_OK)
    rn_error("node.secret_file %s: %s", path, why);
  close(fd);
  return err;
}

/* A node without a control process takes no new client, which is worse than another secret. */
static int load_secret(const struct rn_startup_source *src, struct rn_startup *s) {
  const int err = read_secret(src, s);
  if (err == RN_OK || !src->is_restart)
    return err;
  rn_secrets_wipe(&s->secrets);
  rn_warn("the lcores keep their keys, and a new data plane gets random ones. Repair "
          "node.secret_file, and run rpcnetctl secrets reload");
  return RN_OK;
}

/* Looks users up by name now: after the sandbox has begun, the machine's user databases cannot be
 * asked. */
static int find_users(const struct rn_startup_source *src, struct rn_startup *s) {
  char why[512];
  const int err = rn_users_of_rules(&s->config.now.apps, s->app_users, why, sizeof(why));
  if (err != RN_OK)
    rn_error("%s", why);
  return src->is_restart ? RN_OK : err;
}

int rn_startup_load(const struct rn_startup_source *src, struct rn_startup *out) {
  int err = load_config(src, out);
  if (err != RN_OK)
    return err;
  rn_log_set_level(out->config.now.node.log_level);
  if (out->config.now.cluster.seeds_count > 0 && !out->config.now.cluster.enabled) {
    rn_warn("cluster.seeds is set, but cluster.enabled is not: this node joins no cluster");
    out->warning_count++;
  }
  /* All are called, so that all mistakes are reported. */
  int (*const loads[])(const struct rn_startup_source *,
                       struct rn_startup *) = { load_certs, load_secret, load_state, find_users };
  for (size_t i = 0; i < sizeof(loads) / sizeof(loads[0]); i++) {
    int one = loads[i](src, out);
    if (err == RN_OK)
      err = one;
  }
  return err;
}

int rn_startup_attach(const struct rn_startup_source *src, struct rn_startup *s) {
  struct rn_parent_msg reply;
  int fd;
  int err = startup_ask(src->channel, s, RN_PARENT_ATTACH, 0, &reply, &fd);
  void *map = NULL;
  if (err == RN_OK && fd >= 0 && rn_sys_map(fd, sizeof(*s->xdp_blocks), &map) != RN_OK) {
    snprintf(reply.text, sizeof(reply.text), "the XDP program's block list: %s", strerror(errno));
    err = RN_ERR_SYS;
  }
  if (fd >= 0)
    close(fd);
  if (err != RN_OK) {
    rn_error("port: %s", reply.text);
    return RN_ERR_CONFIG;
  }
  s->bpf_attached = reply.attached != 0;
  s->xdp_blocks = map;
  return RN_OK;
}

void rn_startup_methods(const struct rn_startup_source *src, struct rn_startup *s) {
  struct rn_parent_msg reply;
  int fd;
  const int err = startup_ask(src->channel, s, RN_PARENT_OPEN, RN_PARENT_FILE_METHODS, &reply, &fd);
  if (err == RN_OK && fd >= 0)
    s->methods = rn_sys_read_all(fd, RN_PARENT_SAVE_MAX, &s->methods_bytes);
  else if (err != RN_ERR_NOENT)
    rn_warn("the list of methods beside apps.socket is ignored: %s", reply.text);
  if (fd >= 0)
    close(fd);
}

void rn_startup_orders(const struct rn_startup_source *src, struct rn_startup *s,
                       struct rn_order_book *out) {
  struct rn_parent_msg reply;
  int fd;
  int err = startup_ask(src->channel, s, RN_PARENT_OPEN, RN_PARENT_FILE_ORDERS, &reply, &fd);
  if (err == RN_OK)
    err = rn_orders_open(out, fd);
  if (err != RN_OK)
    rn_warn("what rpcnetctl tag, leave, join and log have changed is lost: %s", rn_err_text(err));
  if (fd >= 0)
    close(fd);
}

void rn_startup_correct(const struct rn_startup *s, struct rn_parent_msg *hello, const int *fds,
                        size_t *fd_count) {
  for (size_t i = 0; i < s->unasked_count; i++) {
    if (s->unasked[i].type != RN_PARENT_ENDED)
      continue;
    hello->arg = 0;
    hello->starts = s->unasked[i].starts;
    for (size_t j = 0; j < *fd_count; j++)
      close(fds[j]);
    *fd_count = 0;
  }
}

bool rn_startup_protect(void) {
  if (rn_sys_not_dumpable() != RN_OK) {
    rn_error("cannot protect this process from others of its user: " RN_SYS_PRCTL_FAILS,
             strerror(errno));
    return false;
  }
  if (!rn_keys_init())
    rn_warn("memory for the private key cannot be locked: it might be swapped out (raise "
            "RLIMIT_MEMLOCK)");
  return true;
}

void rn_startup_free(struct rn_startup *s) {
  rn_certs_free(&s->certs);
  free(s->state);
  free(s->methods);
  rn_secrets_wipe(&s->secrets);
}
