/* control/monitor/status.h: what rpcnetctl shows, as JSON. The event loop's thread. */
#pragma once
#include <stddef.h>

#include <yyjson.h>

#include "control/node/node.h"

/* An empty object, and {"ok": true, "result": <result>}, to be filled. The caller must free them.
 * Out of memory, both results are NULL; yyjson and the functions below accept that. */
yyjson_mut_doc *rn_status_object(yyjson_mut_val **root);
yyjson_mut_doc *rn_status_answer(yyjson_mut_val **result);
/* Frees doc, and returns its text. A peer's text that was cut within a character does not fail the
 * answer: such bytes become "?". The caller must free() the text. NULL: out of memory. */
char *rn_status_finish(yyjson_mut_doc *doc, size_t *len);
/* Add an address under this key, and the object "tags", to the object o. */
void rn_status_add_addr(yyjson_mut_doc *doc, yyjson_mut_val *o, const char *key,
                        const struct rn_addr *addr);
void rn_status_add_tags(yyjson_mut_doc *doc, yyjson_mut_val *o, const struct rn_tags *t);

/* The caller must free() the texts. NULL: out of memory. */
char *rn_status_json(struct rn_node *n, size_t *len);
char *rn_stats_json(struct rn_node *n, size_t *len);
/* {"ok": false, "error": <first line of text>, "more": [<the other lines>]} */
char *rn_status_error_json(const char *text, size_t *len);
