/* tools/ctl/rpcnetctl_config.c: the commands config and log. */
#include <stdlib.h>
#include <string.h>

#include "tools/ctl/rpcnetctl.h"

static const char *text_of(yyjson_val *obj, const char *key, const char *otherwise) {
  const char *text = yyjson_get_str(yyjson_obj_get(obj, key));
  return text != NULL ? text : otherwise;
}

/* ---- config ---- */

static void print_diff(FILE *out, yyjson_val *r) {
  yyjson_val *changes = yyjson_obj_get(r, "changes"), *c;
  size_t i, count;
  if (yyjson_arr_size(changes) == 0)
    fprintf(out, "the file has the configuration that is in force\n");
  else
    fprintf(out, "%-34s %-20s %-20s %s\n", "key", "in force", "in the file", "takes effect");
  yyjson_arr_foreach(changes, i, count, c) {
    const char *when = text_of(c, "takes_effect", "");
    fprintf(out, "%-34s %-20s %-20s %s\n", text_of(c, "key", ""), text_of(c, "before", "-"),
            text_of(c, "after", "-"),
            strcmp(when, "next start") == 0 ? "at the next start" : "with rpcnetctl reload");
  }
  rn_ctl_print_warnings(out, r, "");
}

int rn_ctl_config(const struct rn_ctl_args *a) {
  const char *prefix = a->operand_count > 0 ? a->operands[0] : "";
  if (a->diff && *prefix != '\0') {
    fprintf(stderr, "rpcnetctl: config --diff shows all keys: leave out %s\n", prefix);
    return RN_CTL_EXIT_USAGE;
  }
  if (a->diff)
    return rn_ctl_show(a, "{\"request\": \"reload\", \"look\": true}", print_diff);
  yyjson_doc *answer = rn_ctl_ask(a->socket, "{\"request\": \"config\"}");
  if (answer == NULL)
    return EXIT_FAILURE;
  yyjson_val *result = yyjson_doc_ptr_get(answer, "/result"), *key;
  yyjson_mut_doc *doc = yyjson_mut_doc_new(NULL);
  yyjson_mut_val *root = yyjson_mut_obj(doc);
  yyjson_mut_obj_add_str(doc, root, "path", text_of(result, "path", ""));
  yyjson_mut_val *shown = yyjson_mut_obj_add_obj(doc, root, "values");
  yyjson_obj_iter keys = yyjson_obj_iter_with(yyjson_obj_get(result, "values"));
  while ((key = yyjson_obj_iter_next(&keys)) != NULL) {
    const char *name = yyjson_get_str(key), *value = yyjson_get_str(yyjson_obj_iter_get_val(key));
    if (value == NULL || strncmp(name, prefix, strlen(prefix)) != 0)
      continue;
    yyjson_mut_obj_add_str(doc, shown, name, value);
    if (!a->json)
      printf("%-44s %s\n", name, value);
  }
  const bool found = *prefix == '\0' || yyjson_mut_obj_size(shown) > 0;
  yyjson_mut_obj_add_val(doc, root, "config_warnings",
                         yyjson_val_mut_copy(doc, yyjson_obj_get(result, "config_warnings")));
  fflush(stdout);
  if (!a->json) /* not between the values, which scripts read */
    rn_ctl_print_warnings(stderr, result, prefix);
  if (!found)
    fprintf(stderr, "rpcnetctl: no key begins with %s\n", prefix);
  else if (a->json)
    rn_ctl_print_json(root);
  yyjson_mut_doc_free(doc);
  yyjson_doc_free(answer);
  return found ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* ---- log ---- */

static void print_level(FILE *out, yyjson_val *r) {
  const double left_s = yyjson_get_num(yyjson_obj_get(r, "seconds_left"));
  fprintf(out, "%s", text_of(r, "level", "-"));
  if (left_s > 0)
    fprintf(out, " for %.0f s, then %s", left_s, text_of(r, "configured", "-"));
  fprintf(out, "\n");
}

int rn_ctl_log(const struct rn_ctl_args *a) {
  char text[RN_CTL_REQUEST_BYTES];
  yyjson_mut_val *root;
  yyjson_mut_doc *request = rn_ctl_begin("log", &root);
  if (a->operand_count > 0)
    yyjson_mut_obj_add_str(request, root, "level", a->operands[0]);
  if (a->seconds != UINT32_MAX)
    yyjson_mut_obj_add_uint(request, root, "seconds", a->seconds);
  rn_ctl_finish(request, text);
  return rn_ctl_show(a, text, print_level);
}
