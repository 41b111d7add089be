/* control/node/reload_report.c: says what another configuration changes. */
#include "control/config/config_diff.h"
#include "control/node/reload.h"
#include "control/monitor/status.h"
#include "control/node/warnings.h"

/* At most this many changed keys are logged one by one. */
#define LOGGED_MAX 50u

static const char *const takes_effect[] = {
  [NOW] = "now", [CONN] = "new connections", [CONTROL] = "now", [START] = "next start"
};

struct report {
  yyjson_mut_doc *doc;
  yyjson_mut_val *changes;
};

static void add_value(yyjson_mut_doc *doc, yyjson_mut_val *o, const char *name, const char *text) {
  if (text[0] != '\0')
    yyjson_mut_obj_add_strcpy(doc, o, name, text);
  else
    yyjson_mut_obj_add_null(doc, o, name);
}

static void add_change(void *ctx, const struct rn_config_change *c) {
  struct report *r = ctx;
  yyjson_mut_val *o = yyjson_mut_arr_add_obj(r->doc, r->changes);
  yyjson_mut_obj_add_strcpy(r->doc, o, "key", c->key);
  add_value(r->doc, o, "before", c->before);
  add_value(r->doc, o, "after", c->after);
  yyjson_mut_obj_add_str(r->doc, o, "takes_effect", takes_effect[c->when]);
}

char *rn_reload_report(const struct rn_config *before, const struct rn_config_reload *next,
                       const struct rn_certs *certs, bool certs_are_new, bool look, size_t *len) {
  char warning[RN_CERTS_WARNING_BYTES];
  yyjson_mut_val *result;
  struct report r = { .doc = rn_status_answer(&result) };
  yyjson_mut_obj_add_bool(r.doc, result, "in_force", !look);
  yyjson_mut_obj_add_bool(r.doc, result, "new_certificates", certs_are_new);
  r.changes = yyjson_mut_obj_add_arr(r.doc, result, "changes");
  rn_config_diff(before, &next->file, add_change, &r);
  yyjson_mut_val *warnings = yyjson_mut_obj_add_arr(r.doc, result, "warnings");
  if (rn_certs_warning(certs, &next->now, warning))
    yyjson_mut_arr_add_strcpy(r.doc, warnings, warning);
  rn_warnings_add(r.doc, result, &next->warnings);
  char *text = yyjson_mut_write(r.doc, 0, len);
  yyjson_mut_doc_free(r.doc);
  return text;
}

struct counts {
  uint32_t logged, waiting;
};

static void log_change(void *ctx, const struct rn_config_change *c) {
  struct counts *n = ctx;
  n->waiting += c->when == START;
  if (n->logged++ < LOGGED_MAX)
    rn_info("configuration: %s: %s -> %s (%s)", c->key, c->before[0] != '\0' ? c->before : "new",
            c->after[0] != '\0' ? c->after : "gone", takes_effect[c->when]);
}

uint32_t rn_reload_log(const struct rn_config *before, const struct rn_config_reload *next) {
  struct counts n = { 0 };
  rn_config_diff(before, &next->file, log_change, &n);
  if (n.logged > LOGGED_MAX)
    rn_info("configuration: %u more changes", n.logged - LOGGED_MAX);
  return n.waiting;
}
