/* control/admin/admin_priv.h: shared by the requests of the admin socket (admin.c, admin_block.c,
 * admin_cluster.c, admin_config.c). */
#pragma once
#include <stddef.h>

#include <uv.h>
#include <yyjson.h>

#include "control/node/node.h"

struct rn_admin_client; /* a client that sent a request and waits for its line */

struct rn_node *rn_admin_node(struct rn_admin_client *c);
/* Sends json as one line, ends the connection, and frees json. NULL: out of memory, and the
 * connection ends without an answer. */
void rn_admin_answer(struct rn_admin_client *c, char *json, size_t len);
/* The same for a document that is not written as text yet. Frees doc. */
void rn_admin_answer_doc(struct rn_admin_client *c, yyjson_mut_doc *doc);
void rn_admin_error(struct rn_admin_client *c, const char *why);

/* A number of the request, or `otherwise` if it has none. */
uint32_t rn_admin_number(yyjson_val *request, const char *key, uint32_t otherwise);

/* Sends a copy of bytes[0..len), and wipes the copy afterwards. The connection stays open without a
 * time limit, until rn_admin_stream_end sends the last line as rn_admin_answer_doc does. */
void rn_admin_stream(struct rn_admin_client *c, const void *bytes, size_t len);
void rn_admin_stream_end(struct rn_admin_client *c, yyjson_mut_doc *doc);
/* Bytes that wait in our memory until the client reads. */
size_t rn_admin_backlog(struct rn_admin_client *c);
/* The one timer for captures, which outlives the client. Its data is the node. */
uv_timer_t *rn_admin_capture_timer(struct rn_admin_client *c);
/* admin_upgrade.c */
void rn_admin_upgrade(struct rn_admin_client *c, yyjson_val *request);
/* admin_calls.c */
void rn_admin_calls(struct rn_admin_client *c, yyjson_val *request);
/* admin_capture.c */
void rn_admin_capture(struct rn_admin_client *c, yyjson_val *request);

/* admin_cluster.c: adds "cluster" to an answer, if the node is in one. */
void rn_admin_add_cluster(const struct rn_node *n, yyjson_mut_doc *doc, yyjson_mut_val *result);

struct rn_admin_request {
  const char *name;
  void (*run)(struct rn_admin_client *c, yyjson_val *request);
  char *(*json_of)(struct rn_node *n, size_t *len); /* in place of run: it makes the answer */
};

/* Each table ends with a name of NULL, the list of tables with NULL. */
extern const struct rn_admin_request rn_admin_block_requests[];   /* admin_block.c */
extern const struct rn_admin_request rn_admin_cluster_requests[]; /* admin_cluster.c */
extern const struct rn_admin_request rn_admin_config_requests[];  /* admin_config.c */
extern const struct rn_admin_request *const rn_admin_tables[];
