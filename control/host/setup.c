/* control/host/setup.c: `port init` and `port fini`.
 *
 * The old values are in node.run_dir/port/CARD.json: an object for each check that changed
 * something. They are written before the change and removed after it is undone. So either command
 * can be killed at any time, and fini still puts everything back. Each member of a bond has a file
 * of its own, and the first one's also has the huge pages. */
#include "control/host/check.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "control/shared/file_put.h"
#include "control/host/addresses.h"
#include "util/err.h"

/* ---- the file ---- */

static const char *file_of(const struct rn_host *h, char out[RN_HOST_PATH_BYTES]) {
  return rn_host_path(h, out, "%s/port/%s.json", h->cfg->node.run_dir, rn_card_name(&h->card));
}

int rn_host_keep(struct rn_host *h) {
  char path[RN_HOST_PATH_BYTES];
  size_t len;
  file_of(h, path);
  if (yyjson_mut_obj_size(yyjson_mut_doc_get_root(h->kept)) == 0) {
    (void)unlink(path);
    return RN_OK;
  }
  char *text = yyjson_mut_write(h->kept, YYJSON_WRITE_PRETTY_TWO_SPACES, &len);
  const int err = text != NULL ? rn_file_put(path, text, len, false, NULL, h->why, sizeof(h->why))
                               : rn_host_fail(h, RN_ERR_SYS, "out of memory");
  free(text);
  return err;
}

void rn_keep_number(struct rn_host *h, yyjson_mut_val *kept, const char *key, uint64_t n) {
  if (yyjson_mut_obj_get(kept, key) == NULL)
    yyjson_mut_obj_add_uint(h->kept, kept, key, n);
}

uint64_t rn_kept_number(yyjson_mut_val *kept, const char *key) {
  return yyjson_mut_get_uint(yyjson_mut_obj_get(kept, key));
}

const char *rn_kept_text(yyjson_mut_val *kept, const char *key) {
  const char *text = yyjson_mut_get_str(yyjson_mut_obj_get(kept, key));
  return text != NULL ? text : "";
}

int rn_host_lock(struct rn_host *h, const char *parent, const char *name) {
  char path[RN_HOST_PATH_BYTES];
  (void)mkdir(rn_host_path(h, path, "%s", parent), 0755);
  rn_host_path(h, path, "%s/%s", parent, name);
  int fd = -1;
  if (mkdir(path, 0755) == 0 || errno == EEXIST)
    fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  struct stat st;
  if (fd < 0 || fstat(fd, &st) != 0 || flock(fd, LOCK_EX) != 0)
    (void)rn_host_fail(h, RN_ERR_SYS, "%s: %s%s", path, strerror(errno),
                       errno == EACCES ? "; this command needs root" : "");
  else if (st.st_uid != geteuid() || (st.st_mode & (S_IWGRP | S_IWOTH)) != 0)
    /* fini does what the files say. */
    (void)rn_host_fail(
        h, RN_ERR_SYS,
        "%s can be written by another user; this command needs root, and a directory of root's own",
        path);
  else
    return fd;
  if (fd >= 0)
    close(fd);
  return -1;
}

int rn_host_read_kept(struct rn_host *h, const char *path) {
  if (access(path, F_OK) != 0) {
    h->kept = yyjson_mut_doc_new(NULL);
    yyjson_mut_doc_set_root(h->kept, yyjson_mut_obj(h->kept));
  } else {
    yyjson_doc *doc = yyjson_read_file(path, 0, NULL, NULL);
    h->kept = yyjson_doc_mut_copy(doc, NULL);
    yyjson_doc_free(doc);
  }
  if (!yyjson_mut_is_obj(yyjson_mut_doc_get_root(h->kept)))
    return rn_host_fail(h, RN_ERR_SYS, "%s is damaged: undo its changes by hand, and remove it",
                        path);
  return RN_OK;
}

/* Calls work with the lock held and h->kept read. */
static int with_kept(struct rn_host *h, int (*work)(struct rn_host *h, bool force), bool force) {
  rn_card_find(h);
  if (h->card.kind == RN_CARD_MISSING)
    return rn_host_fail(h, RN_ERR_REFUSED, "%s", h->card.missing);
  const int lock = rn_host_lock(h, h->cfg->node.run_dir, "port");
  if (lock < 0)
    return RN_ERR_STATE;
  char path[RN_HOST_PATH_BYTES];
  int err = rn_host_read_kept(h, file_of(h, path));
  if (err == RN_OK)
    err = work(h, force);
  yyjson_mut_doc_free(h->kept);
  h->kept = NULL;
  close(lock);
  return err;
}

/* ---- fini ---- */

static int undo_check(struct rn_host *h, const struct rn_check_entry *e) {
  yyjson_mut_val *all = yyjson_mut_doc_get_root(h->kept), *kept = yyjson_mut_obj_get(all, e->name);
  if (kept == NULL || e->check->fini == NULL)
    return RN_OK;
  const int err = yyjson_mut_obj_size(kept) > 0 ? e->check->fini(h, kept) : RN_OK;
  if (err != RN_OK)
    return err;
  yyjson_mut_obj_remove_key(all, e->name);
  return rn_host_keep(h);
}

static int undo_all(struct rn_host *h, bool force) {
  (void)force;
  if (yyjson_mut_obj_size(yyjson_mut_doc_get_root(h->kept)) == 0)
    return RN_ERR_NOENT;
  if (h->node_runs)
    return rn_host_fail(h, RN_ERR_REFUSED, "the node is running: stop it first");
  int err = RN_OK;
  for (size_t i = RN_CHECK_COUNT; i-- > 0 && err == RN_OK;)
    err = undo_check(h, &rn_checks[i]);
  return err;
}

/* A member that cannot be put back does not hold up the others. The first error is reported. */
int rn_host_fini(struct rn_host *h) {
  char why[sizeof(h->why)] = "";
  int result = RN_ERR_NOENT;
  for (uint32_t left = rn_config_port_devices(&h->cfg->port); left > 0; left--) {
    h->member = left - 1;
    const int err = with_kept(h, undo_all, false);
    if (err == RN_ERR_NOENT || (result != RN_OK && result != RN_ERR_NOENT))
      continue;
    result = err;
    memcpy(why, h->why, sizeof(why));
  }
  memcpy(h->why, why, sizeof(why));
  return result;
}

/* ---- init ---- */

/* A change makes no sense if a check before it is broken for good: a card is not taken from the
 * kernel on a machine without an IOMMU. */
static int may_mend(struct rn_host *h, const struct rn_finding *findings, size_t count,
                    bool force) {
  const struct rn_finding *broken = NULL;
  for (const struct rn_finding *f = findings; f < findings + count; f++) {
    if (f->verdict == RN_CHECK_BROKEN && !f->by_init && !f->check->of_process && broken == NULL)
      broken = f;
    if (!f->by_init)
      continue;
    if (broken != NULL)
      return rn_host_fail(h, RN_ERR_REFUSED, "nothing was changed, because %s is broken: %s",
                          broken->name, broken->found);
    if (f->check->interrupts && h->node_runs)
      return rn_host_fail(h, RN_ERR_REFUSED, "the node is running: stop it first");
    if (f->check->interrupts && !force && rn_addresses_unused(h) != RN_OK)
      return rn_host_fail(h, RN_ERR_REFUSED,
                          "nothing was changed, because %s. --force changes it all the same",
                          h->why);
  }
  return RN_OK;
}

/* A change that fails is undone at once: half a binding leaves the card without any driver. */
static int mend_check(struct rn_host *h, const struct rn_finding *f) {
  yyjson_mut_val *all = yyjson_mut_doc_get_root(h->kept), *kept = yyjson_mut_obj_get(all, f->name);
  char why[sizeof(h->why)];
  if (kept == NULL)
    kept = yyjson_mut_obj_add_obj(h->kept, all, f->name);
  const int err = f->check->init(h, kept);
  if (err == RN_OK)
    return RN_OK;
  memcpy(why, h->why, sizeof(why));
  rn_card_find(h);
  (void)undo_check(h, &(struct rn_check_entry){ f->name, f->check });
  return rn_host_fail(h, err, "%s", why);
}

static int mend_all(struct rn_host *h, bool force) {
  struct rn_finding findings[RN_CHECK_COUNT];
  const size_t count = rn_host_check(h, findings);
  int err = may_mend(h, findings, count, force);
  for (size_t i = 0; i < count && err == RN_OK; i++) {
    if (findings[i].by_init)
      err = mend_check(h, &findings[i]);
  }
  return err;
}

static int may_mend_all(struct rn_host *h, bool force) {
  struct rn_finding findings[RN_CHECK_COUNT];
  const size_t count = rn_host_check(h, findings);
  return may_mend(h, findings, count, force);
}

static int each_member(struct rn_host *h, int (*work)(struct rn_host *h, bool force), bool force) {
  int err = RN_OK;
  for (h->member = 0; h->member < rn_config_port_devices(&h->cfg->port) && err == RN_OK;
       h->member++)
    err = with_kept(h, work, force);
  h->member = 0;
  return err;
}

/* No card of a bond is taken from the kernel unless all of them may be. */
int rn_host_init(struct rn_host *h, bool force) {
  const int err = h->cfg->port.members_count > 0 ? each_member(h, may_mend_all, force) : RN_OK;
  return err == RN_OK ? each_member(h, mend_all, force) : err;
}
