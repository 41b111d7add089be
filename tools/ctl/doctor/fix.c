/* tools/ctl/doctor/fix.c: --fix, --keep and --undo.
 *
 * The old values are in one file: { PATH: { "old", "new", "boot", "keep" } }. An entry is written
 * before its change, and removed after the change is undone. So a command can be killed at any
 * time. The files that repeat changes at a boot are always made from these entries. */
#include "tools/ctl/doctor/doctor.h"

#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "control/shared/file_put.h"
#include "util/err.h"

#define OLD_VALUES "/var/lib/" RN_DOCTOR_STATE_DIR "/old.json"

/* Numbers of interrupts change with a boot, so /proc/irq has no line here. */
static const struct boot_file {
  const char *below; /* has the settings that go into the file */
  const char *path;
  bool is_sysctl;
} boot_files[] = {
  { "/proc/sys/", "/etc/sysctl.d/90-rpcnet-doctor.conf", true },
  { "/sys/", "/etc/tmpfiles.d/rpcnet-doctor.conf", false },
};
#define BOOT_FILES (sizeof(boot_files) / sizeof(boot_files[0]))

static bool is_below(const char *path, const char *directory) {
  return strncmp(path, directory, strlen(directory)) == 0;
}

static bool is_kept(yyjson_mut_val *entry) {
  return yyjson_mut_get_bool(yyjson_mut_obj_get(entry, "keep"));
}

static struct rn_word this_boot(const struct rn_host *h) {
  return rn_host_read(h, "/proc/sys/kernel/random/boot_id");
}

/* ---- the files ---- */

/* Without text, the file is removed. */
static int put_or_remove(struct rn_host *h, const char *path, const char *text, size_t len) {
  char full[RN_HOST_PATH_BYTES];
  rn_host_path(h, full, "%s", path);
  if (len > 0)
    return rn_file_put(full, text, len, false, NULL, h->why, sizeof(h->why));
  (void)unlink(full);
  return RN_OK;
}

static int save_boot_file(struct rn_host *h, const struct boot_file *b) {
  yyjson_mut_val *all = yyjson_mut_doc_get_root(h->kept), *key, *entry;
  char *text = NULL;
  size_t len = 0, i, count;
  FILE *out = open_memstream(&text, &len);
  if (out == NULL)
    return rn_host_fail(h, RN_ERR_SYS, "out of memory");
  yyjson_mut_obj_foreach(all, i, count, key, entry) {
    const char *path = yyjson_mut_get_str(key);
    if (!is_kept(entry) || !is_below(path, b->below))
      continue;
    if (ftell(out) == 0)
      fprintf(out, "# From rpcnetctl doctor --fix --keep. rpcnetctl doctor --undo removes it.\n");
    if (b->is_sysctl)
      fprintf(out, "%s = %s\n", path + strlen(b->below), rn_kept_text(entry, "new"));
    else
      fprintf(out, "w %s - - - - %s\n", path, rn_kept_text(entry, "new"));
  }
  const int err = fclose(out) == 0 ? put_or_remove(h, b->path, text, len)
                                   : rn_host_fail(h, RN_ERR_SYS, "out of memory");
  free(text);
  return err;
}

static int save_entries(struct rn_host *h) {
  const bool is_empty = yyjson_mut_obj_size(yyjson_mut_doc_get_root(h->kept)) == 0;
  size_t len = 0;
  char *text = yyjson_mut_write(h->kept, YYJSON_WRITE_PRETTY_TWO_SPACES, &len);
  const int err = text != NULL ? put_or_remove(h, OLD_VALUES, text, is_empty ? 0 : len)
                               : rn_host_fail(h, RN_ERR_SYS, "out of memory");
  free(text);
  return err;
}

static int save_all(struct rn_host *h) {
  int err = RN_OK;
  for (size_t i = 0; i < BOOT_FILES && err == RN_OK; i++)
    err = save_boot_file(h, &boot_files[i]);
  return err == RN_OK ? save_entries(h) : err;
}

/* A boot has undone all changes that were not to be kept. */
static void forget_other_boots(struct rn_host *h) {
  const struct rn_word boot = this_boot(h);
  yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(yyjson_mut_doc_get_root(h->kept));
  for (yyjson_mut_val *key; (key = yyjson_mut_obj_iter_next(&iter)) != NULL;) {
    yyjson_mut_val *entry = yyjson_mut_obj_iter_get_val(key);
    if (!is_kept(entry) && strcmp(rn_kept_text(entry, "boot"), boot.text) != 0)
      yyjson_mut_obj_iter_remove(&iter);
  }
}

/* Takes the lock and reads h->kept. Returns the lock's descriptor, or -1 with h->why. */
static int fix_begin(struct rn_host *h) {
  char path[RN_HOST_PATH_BYTES];
  const int lock = rn_host_lock(h, "/var/lib", RN_DOCTOR_STATE_DIR);
  if (lock < 0)
    return -1;
  if (rn_host_read_kept(h, rn_host_path(h, path, OLD_VALUES)) == RN_OK) {
    forget_other_boots(h);
    return lock;
  }
  yyjson_mut_doc_free(h->kept);
  h->kept = NULL;
  close(lock);
  return -1;
}

/* Saves what is so now, also after an error. result: a count, or the first error. */
static int fix_end(struct rn_host *h, int lock, int result) {
  char why[sizeof(h->why)];
  memcpy(why, h->why, sizeof(why));
  const int err = save_all(h);
  yyjson_mut_doc_free(h->kept);
  h->kept = NULL;
  close(lock);
  if (result < 0)
    return rn_host_fail(h, result, "%s", why);
  return err == RN_OK ? result : err;
}

/* ---- fix ---- */

static void put_value(struct rn_host *h, yyjson_mut_val *object, const char *key,
                      yyjson_mut_val *value) {
  yyjson_mut_obj_put(object, yyjson_mut_strcpy(h->kept, key), value);
}

static bool can_be_kept(const char *path) {
  for (size_t i = 0; i < BOOT_FILES; i++) {
    if (is_below(path, boot_files[i].below))
      return true;
  }
  return false;
}

/* After several changes of one file, the value before the first change is the old one. */
static int change_file(struct rn_host *h, const char *path, const char *value, bool keep) {
  yyjson_mut_val *all = yyjson_mut_doc_get_root(h->kept), *entry = yyjson_mut_obj_get(all, path);
  const bool is_first = entry == NULL;
  if (is_first) {
    const struct rn_word old = rn_host_read(h, "%s", path);
    if (old.text[0] == '\0' || strlen(old.text) == sizeof(old.text) - 1)
      return rn_host_fail(h, RN_ERR_SYS, "%s is left alone: its value cannot be saved", path);
    entry = yyjson_mut_obj(h->kept);
    put_value(h, all, path, entry);
    put_value(h, entry, "old", yyjson_mut_strcpy(h->kept, old.text));
    put_value(h, entry, "boot", yyjson_mut_strcpy(h->kept, this_boot(h).text));
  }
  int err = save_entries(h);
  if (err == RN_OK)
    err = rn_host_write(h, value, "%s", path);
  if (err != RN_OK && is_first)
    yyjson_mut_obj_remove_key(all, path);
  if (err != RN_OK || !keep)
    return err;
  if (can_be_kept(path)) {
    put_value(h, entry, "new", yyjson_mut_strcpy(h->kept, value));
    put_value(h, entry, "keep", yyjson_mut_true(h->kept));
  } else {
    fprintf(h->steps, "# not kept: the numbers of interrupts can change with a reboot\n");
  }
  return RN_OK;
}

/* Returns the number of files written, or an error. */
static int apply_setting(struct rn_host *h, const struct rn_finding *f, bool keep) {
  char pattern[RN_HOST_PATH_BYTES];
  glob_t files = { 0 };
  int err = RN_OK;
  if (glob(rn_host_path(h, pattern, "%s", f->setting.files), GLOB_BRACE, NULL, &files) != 0)
    err = rn_host_fail(h, RN_ERR_SYS, "%s: there is no such file", f->setting.files);
  for (size_t i = 0; err == RN_OK && i < files.gl_pathc; i++)
    err = change_file(h, files.gl_pathv[i] + strlen(h->root), f->setting.value, keep);
  const int result = err == RN_OK ? (int)files.gl_pathc : err;
  globfree(&files);
  return result;
}

int rn_doctor_fix(struct rn_host *h, const struct rn_finding *findings, size_t count, bool keep) {
  int lock = -1, written = 0;
  for (const struct rn_finding *f = findings; f < findings + count && written >= 0; f++) {
    if (f->setting.files[0] == '\0')
      continue;
    if (lock < 0 && (lock = fix_begin(h)) < 0)
      return RN_ERR_SYS;
    const int more = apply_setting(h, f, keep);
    written = more < 0 ? more : written + more;
  }
  return lock < 0 ? 0 : fix_end(h, lock, written);
}

/* ---- undo ---- */

/* Goes on after an error. A file that is gone, as that of a removed device, needs no undoing. */
int rn_doctor_undo(struct rn_host *h) {
  if (!rn_host_has(h, OLD_VALUES))
    return 0;
  const int lock = fix_begin(h);
  int written = 0, err = RN_OK;
  if (lock < 0)
    return RN_ERR_SYS;
  yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(yyjson_mut_doc_get_root(h->kept));
  for (yyjson_mut_val *key; (key = yyjson_mut_obj_iter_next(&iter)) != NULL;) {
    const char *path = yyjson_mut_get_str(key);
    const char *old = rn_kept_text(yyjson_mut_obj_iter_get_val(key), "old");
    const bool exists = rn_host_has(h, "%s", path);
    if (exists && rn_host_write(h, old, "%s", path) != RN_OK) {
      err = RN_ERR_SYS;
      continue;
    }
    written += exists;
    yyjson_mut_obj_iter_remove(&iter);
  }
  return fix_end(h, lock, err == RN_OK ? written : err);
}
