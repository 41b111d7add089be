/* control/monitor/page.c */
#include "control/monitor/page.h"

#include <stdlib.h>

#include <yyjson.h>

#include "control/monitor/status.h"

/* HTTP has no login. So a new part of the status stays on the admin socket until it is named
 * here. */
static const char *const public_parts[] = {
  "node",    "version", "restart_due", "health",    "sampled_unix_ms", "calls", "methods",
  "workers", "cluster", "control",     "dataplane", "configuration",   "port",  "certificate",
};

static char *write_public_parts(const struct rn_node *n, yyjson_val *status, size_t *len) {
  yyjson_mut_val *root;
  yyjson_mut_doc *doc = rn_status_object(&root);
  for (size_t i = 0; i < sizeof(public_parts) / sizeof(public_parts[0]); i++) {
    yyjson_val *part = yyjson_obj_get(status, public_parts[i]);
    if (part != NULL)
      yyjson_mut_obj_add_val(doc, root, public_parts[i], yyjson_val_mut_copy(doc, part));
  }
  yyjson_mut_obj_add_bool(doc, root, "director", n->cfg->director.enabled);
  yyjson_mut_obj_add_uint(doc, root, "healthy_workers", n->healthy_workers);
  return rn_status_finish(doc, len);
}

char *rn_page_json(struct rn_node *n, size_t *len) {
  size_t answer_len;
  char *answer = rn_status_json(n, &answer_len);
  yyjson_doc *doc = answer != NULL ? yyjson_read(answer, answer_len, 0) : NULL;
  free(answer);
  if (doc == NULL)
    return NULL;
  char *text = write_public_parts(n, yyjson_obj_get(yyjson_doc_get_root(doc), "result"), len);
  yyjson_doc_free(doc);
  return text;
}
