/* control/config/config.c: loads a configuration from a file, a descriptor or a text. */
#include "control/config/config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "control/config/config_load.h"
#include "control/config/port_file.h"
#include "sys/read_file.h"

static void check_required(struct rn_config_load *l) {
  for (size_t i = 0; i < RN_CONFIG_KEY_COUNT; i++) {
    const struct rn_config_key *k = &rn_config_keys[i];
    const struct rn_config_section *s = &rn_config_sections[k->section];
    if (s->item || k->need != REQUIRED || l->given[i].seen != RN_CONFIG_ABSENT)
      continue;
    char path[96];
    snprintf(path, sizeof(path), "%s.%s", s->name, k->name);
    rn_config_report(l->errs, RN_CONFIG_MISSING, l->section_at[k->section], path,
                     "required and not given; as in %s: %s", k->name, k->text);
  }
}

/* Workers look for a director that has left only every few seconds. Without its members a director
 * would have no workers for that long after each restart. */
static void default_state_file(struct rn_config_load *l) {
  struct rn_config *c = &l->cfg;
  if (c->cluster.enabled && c->director.enabled &&
      l->given[RN_CONFIG_cluster_state_file].seen == RN_CONFIG_ABSENT)
    snprintf(c->cluster.state_file, sizeof(c->cluster.state_file), "%s/members", c->node.run_dir);
}

static int unreadable(struct rn_config_errors *errs, int sys_err) {
  rn_config_report(errs, RN_CONFIG_UNREADABLE, (struct rn_config_place){ 0 }, "",
                   "cannot be read: %s", strerror(sys_err));
  return RN_ERR_SYS;
}

/* Checks the file's keys together with the START keys of the running node. */
static void check_with(struct rn_config_load *l, const struct rn_config *running) {
  rn_config_copy(&l->cfg, running, 1u << START);
  rn_config_check_keys(l);
  rn_config_check_calls(l);
  rn_config_check_balancing(l);
  if (rn_config_errors_count(l->errs) > 0)
    rn_config_report(l->errs, RN_CONFIG_CONTRADICTION, (struct rn_config_place){ 0 }, "",
                     "fits a start of the node, but not the running node, whose keys for the start "
                     "(configuration.md) keep their values:");
}

/* running: NULL for a start. *file has the values of the text alone. Only a node has required
 * keys. */
static int load(const char *bytes, size_t len, bool of_node, const struct rn_config *running,
                struct rn_config *file, struct rn_config *out, struct rn_config_errors *errs) {
  struct rn_config_load *l = calloc(1, sizeof(*l));
  if (l == NULL)
    return unreadable(errs, ENOMEM);
  char *text = NULL;
  l->errs = errs;
  rn_config_defaults(&l->cfg);
  if (len > RN_CONFIG_BYTES_MAX)
    rn_config_report(errs, RN_CONFIG_UNREADABLE, (struct rn_config_place){ 0 }, "",
                     "larger than %u bytes", RN_CONFIG_BYTES_MAX);
  else
    text = rn_config_scan(errs, bytes, len);
  if (text != NULL && rn_config_read(l, text)) {
    rn_config_take_old_keys(l);
    rn_config_take_otel(l);
    default_state_file(l);
    if (of_node)
      check_required(l);
    rn_config_check_keys(l);
    rn_config_check_calls(l);
    rn_config_check_balancing(l);
    rn_config_doubt_keys(l);
    rn_config_doubt_access(l);
  }
  if (running != NULL && rn_config_errors_count(errs) == 0) {
    *file = l->cfg;
    rn_config_close_access(file);
    check_with(l, running);
  }
  rn_config_errors_finish(errs, text);
  int err = rn_config_errors_count(errs) == 0 ? RN_OK : RN_ERR_CONFIG;
  if (err == RN_OK) {
    rn_config_close_access(&l->cfg);
    *out = l->cfg;
  }
  free(text);
  free(l);
  return err;
}

int rn_config_load_text(const char *name, const char *text, size_t len, struct rn_config *out,
                        struct rn_config_errors *errs) {
  rn_config_errors_start(errs, name, false);
  return load(text, len, true, NULL, NULL, out, errs);
}

static int load_fd(int fd, const char *name, bool of_node, const struct rn_config *running,
                   struct rn_config *file, struct rn_config *out, struct rn_config_errors *errs) {
  rn_config_errors_start(errs, name, running != NULL);
  size_t cap = RN_CONFIG_BYTES_MAX + 1, len = 0;
  char *text = malloc(cap);
  const int err = text != NULL && rn_sys_read(fd, text, cap, &len) == RN_OK
                      ? load(text, len, of_node, running, file, out, errs)
                      : unreadable(errs, errno);
  free(text);
  return err;
}

int rn_config_load_fd(int fd, const char *name, struct rn_config *out,
                      struct rn_config_errors *errs) {
  return load_fd(fd, name, true, NULL, NULL, out, errs);
}

int rn_config_reload_fd(int fd, const char *name, const struct rn_config *running,
                        struct rn_config_reload *out, struct rn_config_errors *errs) {
  const int err = load_fd(fd, name, true, running, &out->file, &out->now, errs);
  if (err == RN_OK)
    out->warnings = *rn_config_errors_warnings(errs);
  return err;
}

static int load_file(const char *path, bool of_node, struct rn_config *out,
                     struct rn_config_errors *errs) {
  rn_config_errors_start(errs, path, false);
  int fd = open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0)
    return unreadable(errs, errno);
  int err = load_fd(fd, path, of_node, NULL, NULL, out, errs);
  close(fd);
  return err;
}

int rn_config_load_file(const char *path, struct rn_config *out, struct rn_config_errors *errs) {
  return load_file(path, true, out, errs);
}

int rn_config_load_port_file(const char *path, struct rn_config *out,
                             struct rn_config_errors *errs) {
  return load_file(path, false, out, errs);
}
