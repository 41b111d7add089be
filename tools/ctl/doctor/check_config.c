/* tools/ctl/doctor/check_config.c: a configuration file that is not what runs, or that has
 * warnings. */
#include "tools/ctl/doctor/check.h"

#include <string.h>

#define NAMED_MAX 3u

/* Reports the first warning of an answer that is about more than a deprecated key, or else the
 * first one if `any`. False: there is none. */
static bool found_warning(struct rn_finding *f, yyjson_val *answer, bool any) {
  yyjson_val *all = yyjson_obj_get(answer, "config_warnings"),
             *w = rn_json_find(all, "kind", "doubtful");
  const enum rn_verdict verdict = w != NULL ? RN_CHECK_SLOW : RN_CHECK_NOTE;
  if (w == NULL && any)
    w = yyjson_arr_get_first(all);
  if (w == NULL)
    return false;
  rn_found(f, verdict, "line %.0f of the configuration", rn_json_number(w, "line"));
  if (yyjson_arr_size(all) > 1)
    rn_found_more(f, " has one of %zu warnings", yyjson_arr_size(all));
  rn_found_more(f, ": %s: %s", rn_json_text(w, "key"), rn_json_text(w, "text"));
  rn_command(f, RN_DOCTOR_RELOAD " --dry-run");
  return true;
}

void rn_doctor_config(const struct rn_span *s, struct rn_finding *f) {
  yyjson_val *file = rn_doctor_result(s->last, RN_DOCTOR_FILE);
  yyjson_val *changes = yyjson_obj_get(file, "changes"), *c;
  const char *refusal = s->last->no_file;
  size_t i, count;
  if (changes == NULL && (refusal[0] == '\0' || strstr(refusal, "try again") != NULL)) {
    if (!found_warning(f, rn_doctor_result(s->last, RN_DOCTOR_CONFIG), true))
      rn_found(f, RN_CHECK_UNKNOWN, "the node has not compared its configuration with the file");
    return;
  }
  if (changes == NULL) {
    rn_found(f, RN_CHECK_SLOW, "the node refuses its files, so its next start may fail: %s",
             refusal);
    rn_command(f, RN_DOCTOR_RELOAD " --dry-run");
    return;
  }
  if (found_warning(f, file, yyjson_arr_size(changes) == 0))
    return;
  if (yyjson_arr_size(changes) == 0) {
    rn_found(f, RN_CHECK_FINE, "the running configuration matches the file");
    return;
  }
  rn_found(f, RN_CHECK_NOTE, "the file differs from the running configuration:");
  yyjson_arr_foreach(changes, i, count, c) {
    if (i < NAMED_MAX)
      rn_found_more(f, "%s %s", i > 0 ? "," : "", rn_json_text(c, "key"));
  }
  if (count > NAMED_MAX)
    rn_found_more(f, " and %zu more", count - NAMED_MAX);
  const bool needs_start = rn_json_find(changes, "takes_effect", "next start") != NULL;
  rn_command(f, needs_start ? RN_DOCTOR_RESTART : RN_DOCTOR_RELOAD);
}
