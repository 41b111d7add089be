/* control/supervisor/parent_config.c: reads the configuration, at the start and while the node
 * runs. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "control/supervisor/http_listen.h"
#include "control/supervisor/parent.h"
#include "control/config/users.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "sys/memfd.h"
#include "sys/read_file.h"
#include "util/err.h"

/* ---- the file ---- */

/* Copies the file to memory, so that control gets exactly what was checked here. flags: more flags
 * for open(). Returns the descriptor of the copy, or -1 with why. */
static int copy_config(const char *path, int flags, char *why, size_t why_bytes) {
  size_t len = 0;
  const int from = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | flags);
  char *text = from >= 0 ? rn_sys_read_all(from, RN_CONFIG_BYTES_MAX, &len) : NULL;
  int to = text != NULL ? memfd_create("rpcnet-config", MFD_CLOEXEC | MFD_ALLOW_SEALING) : -1;
  if (to < 0 || pwrite(to, text, len, 0) != (ssize_t)len ||
      fcntl(to, F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) != 0) {
    snprintf(why, why_bytes, "%s: %s", path,
             errno == EFBIG ? "larger than a configuration can be" : strerror(errno));
    if (to >= 0)
      close(to);
    to = -1;
  }
  free(text);
  if (from >= 0)
    close(from);
  return to;
}

int rn_parent_load_config(struct rn_parent *p) {
  char why[512];
  p->start_fd = copy_config(p->config_name, 0, why, sizeof(why));
  if (p->start_fd < 0) {
    rn_error("%s", why);
    return RN_ERR_SYS;
  }
  p->config_fd = p->start_fd;
  struct rn_config_errors *errs = rn_config_errors_new();
  int err =
      errs != NULL ? rn_config_load_fd(p->start_fd, p->config_name, &p->cfg, errs) : RN_ERR_SYS;
  if (err != RN_OK && errs != NULL)
    rn_config_errors_print(errs, stderr);
  rn_config_errors_free(errs);
  return err;
}

/* As control does at its start: START keys come from the first copy, all others from the last. */
int rn_parent_restore_config(struct rn_parent *p, char *why, size_t why_bytes) {
  struct rn_config_errors *errs = rn_config_errors_new();
  struct rn_config_reload *r = malloc(sizeof(*r));
  /* Opened anew: control has had our descriptors, and could move their offsets while we read. */
  int first = -1, last = -1;
  int err = errs != NULL && r != NULL ? rn_sys_memfd_reader(p->start_fd, &first) : RN_ERR_SYS;
  if (err == RN_OK)
    err = rn_config_load_fd(first, p->config_name, &p->cfg, errs);
  if (err == RN_OK)
    err = rn_sys_memfd_reader(p->config_fd, &last);
  if (err == RN_OK)
    err = rn_config_reload_fd(last, p->config_name, &p->cfg, r, errs);
  if (first >= 0)
    close(first);
  if (last >= 0)
    close(last);
  if (err == RN_OK)
    memcpy(&p->cfg, &r->now, sizeof(p->cfg));
  else if (errs != NULL && rn_config_errors_count(errs) > 0)
    snprintf(why, why_bytes, "the new rpcnetd refuses the running configuration: %s: %s",
             rn_config_errors_get(errs, 0)->key, rn_config_errors_get(errs, 0)->text);
  else
    snprintf(why, why_bytes, "the new rpcnetd cannot read the running configuration");
  rn_config_errors_free(errs);
  free(r);
  return err;
}

/* ---- again ---- */

static void drop_next(struct rn_parent_next *next) {
  if (next->config_fd >= 0)
    close(next->config_fd);
  if (next->http_fd >= 0)
    close(next->http_fd);
  next->config_fd = next->http_fd = -1;
}

/* Reads the file into p->next. RN_OK, or an error with all that is wrong in report. */
static int read_next(struct rn_parent *p, FILE *report) {
  struct rn_parent_next *next = &p->next;
  struct rn_config_errors *errs = rn_config_errors_new();
  struct rn_config_reload *r = malloc(sizeof(*r));
  char why[512] = "out of memory";
  int err = RN_ERR_SYS;
  /* A pipe in the file's place must not stop this process. */
  next->config_fd = copy_config(p->config_name, O_NONBLOCK, why, sizeof(why));
  if (next->config_fd < 0 || errs == NULL || r == NULL) {
    fprintf(report, "%s\n", why);
  } else {
    err = rn_config_reload_fd(next->config_fd, p->config_name, &p->cfg, r, errs);
    if (err == RN_OK)
      memcpy(&next->cfg, &r->now, sizeof(next->cfg)); /* holes too: control compares bytes */
    else
      rn_config_errors_print(errs, report);
  }
  rn_config_errors_free(errs);
  free(r);
  return err;
}

/* Opens the next socket of control's HTTP server. The old socket listens until control has the new
 * one. */
static int listen_next(struct rn_parent *p, FILE *report) {
  const struct rn_config_http *now = &p->cfg.http, *next = &p->next.cfg.http;
  if (!next->enabled)
    return RN_OK;
  if (p->http_fd >= 0 && strcmp(now->listen, next->listen) == 0) {
    p->next.http_fd = fcntl(p->http_fd, F_DUPFD_CLOEXEC, 3);
    return p->next.http_fd >= 0 ? RN_OK : RN_ERR_SYS;
  }
  if (rn_http_listen(next->listen, &p->next.http_fd) == RN_OK)
    return RN_OK;
  /* The old socket still listens. Two of them may share a port only if their addresses differ. */
  fprintf(report, "http.listen %s: %s%s\n", next->listen, strerror(errno),
          errno == EADDRINUSE && p->http_fd >= 0
              ? "; to keep the port and change the address, restart the node, or reload once with "
                "http.enabled: false"
              : "");
  return RN_ERR_CONFIG;
}

/* Makes all that an offer needs. RN_OK, or an error with the reasons in report. */
static int make_next(struct rn_parent *p, FILE *report) {
  const char *paths[RN_PARENT_CERT_FILES];
  char why[512];
  int err = read_next(p, report);
  if (err != RN_OK)
    return err;
  err = rn_users_of_rules(&p->next.cfg.apps, p->next.app_users, why, sizeof(why));
  if (err != RN_OK)
    fprintf(report, "%s\n", why);
  const int listens = listen_next(p, report);
  if (err != RN_OK || listens != RN_OK)
    return err != RN_OK ? err : listens;
  rn_parent_cert_paths(&p->next.cfg, paths);
  if (rn_cert_files_offer(&p->certs, paths, why, sizeof(why)))
    return RN_OK;
  fprintf(report, "%s\n", why);
  return RN_ERR_CONFIG;
}

/* Control gets the reasons in a file, because they may be many. */
static void send_refusal(struct rn_parent *p, const char *text, size_t len) {
  const struct rn_parent_msg r = { .type = RN_PARENT_REPLY,
                                   .arg = RN_PARENT_LOOK,
                                   .status = RN_ERR_CONFIG };
  int fd = memfd_create("rpcnet-refusal", MFD_CLOEXEC);
  const bool ok = fd >= 0 && write(fd, text, len) == (ssize_t)len && lseek(fd, 0, SEEK_SET) == 0;
  rn_parent_send(p, &r, &fd, ok ? 1 : 0);
  if (fd >= 0)
    close(fd);
}

void rn_parent_look(struct rn_parent *p, bool look, bool asked) {
  static const char busy[] = "rpcnet-control does not answer: try again";
  static const char upgrades[] = "an upgrade is under way: try again";
  const bool upgrading = p->upgrade.step != RN_UPGRADE_IDLE;
  char *text = NULL;
  size_t len = 0;
  if (upgrading && asked) {
    send_refusal(p, upgrades, sizeof(upgrades) - 1);
    return;
  }
  if (p->certs.offering || upgrading || p->channel < 0) { /* channel: control starts again */
    if (asked)
      p->wish = look ? RN_WISH_LOOK : RN_WISH_RELOAD;
    else
      p->look_again = true;
    return;
  }
  FILE *report = open_memstream(&text, &len);
  const int err = report != NULL ? make_next(p, report) : RN_ERR_SYS;
  if (report != NULL)
    fclose(report);
  p->next.look = look;
  if (err == RN_OK) {
    if (!rn_parent_offer(p, rn_sys_now_ns()) && asked)
      send_refusal(p, busy, sizeof(busy) - 1);
  } else {
    drop_next(&p->next);
    if (asked)
      send_refusal(p, text != NULL ? text : "", len);
    for (char *rest = asked ? NULL : text, *line; (line = strsep(&rest, "\n")) != NULL;) {
      if (line[0] != '\0')
        rn_error("%s", line);
    }
  }
  free(text);
}

void rn_parent_look_again(struct rn_parent *p) {
  const enum rn_parent_wish wish = p->wish;
  p->wish = RN_WISH_NONE;
  if (wish != RN_WISH_NONE)
    rn_parent_look(p, wish == RN_WISH_LOOK, true);
  if (!p->look_again || p->certs.offering)
    return;
  p->look_again = false;
  rn_parent_look(p, false, false);
}

void rn_parent_config_taken(struct rn_parent *p, bool taken) {
  struct rn_parent_next *next = &p->next;
  if (next->config_fd < 0)
    return;
  if (taken) {
    if (p->config_fd != p->start_fd)
      close(p->config_fd);
    if (p->http_fd >= 0)
      close(p->http_fd);
    p->config_fd = next->config_fd;
    p->http_fd = next->http_fd;
    next->config_fd = next->http_fd = -1;
    memcpy(&p->cfg, &next->cfg, sizeof(p->cfg));
    rn_log_set_level(p->cfg.node.log_level);
  }
  drop_next(next);
}
