/* control/node/warnings.c */
#include "control/node/warnings.h"

#include "sys/log.h"

void rn_warnings_log(const char *name, const struct rn_config_warnings *w) {
  for (size_t i = 0; i < w->count; i++) {
    const struct rn_config_error *e = &w->list[i];
    rn_warn("%s:%u:%u: %s: %s", name, e->line, e->column, e->key, e->text);
  }
  if (w->dropped > 0)
    rn_warn("%s: %zu more warnings are not shown", name, w->dropped);
}

void rn_warnings_add(yyjson_mut_doc *doc, yyjson_mut_val *to, const struct rn_config_warnings *w) {
  yyjson_mut_val *list = yyjson_mut_obj_add_arr(doc, to, "config_warnings");
  for (size_t i = 0; w != NULL && i < w->count; i++) {
    const struct rn_config_error *e = &w->list[i];
    yyjson_mut_val *o = yyjson_mut_arr_add_obj(doc, list);
    yyjson_mut_obj_add_str(doc, o, "kind",
                           e->kind == RN_CONFIG_DEPRECATED ? "deprecated" : "doubtful");
    yyjson_mut_obj_add_strcpy(doc, o, "key", e->key);
    yyjson_mut_obj_add_uint(doc, o, "line", e->line);
    yyjson_mut_obj_add_uint(doc, o, "column", e->column);
    yyjson_mut_obj_add_strcpy(doc, o, "text", e->text);
  }
  yyjson_mut_obj_add_uint(doc, to, "config_warnings_not_shown", w != NULL ? w->dropped : 0);
}
