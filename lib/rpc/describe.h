/* lib/rpc/describe.h: the method rpcnet.describe, for the methods that a server has itself.
 *
 * The server keeps no descriptions. A typed service has a describer (wire/describe.h), which is an
 * ordinary handler that no client can call. The server checks that the client may call the method
 * that it asks about, and then gives the call to that describer. */
#pragma once
#include "rpc/handler.h"
#include "wire/describe.h"
#include "wire/schema.h"
#include "wire/versions.h"

/* The function `request` of the method. Without params it answers with the list. Else the params
 * are the name of a method, which RN_DESCRIBE_MARK may follow. */
void rn_rpc_describe(struct rn_call *c, const uint8_t *params, size_t params_bytes);

/* For the schema check: */

/* The describer of a method of c's server; NULL: its service has none. */
const struct rn_handler *rn_rpc_describer(const struct rn_call *c, const char *method);
/* The schema that c names; 0: none. */
uint64_t rn_rpc_schema(const struct rn_call *c);
/* Ends c as not run, because its method has the schema `own`. */
void rn_rpc_refuse_schema(struct rn_call *c, uint64_t own);

/* For a handler that describes more than the server's own methods: */

/* Whether the access rules let the client of c call this method. */
bool rn_rpc_describe_may(const struct rn_call *c, const char *method, size_t len);
/* Calls fn for each of the server's methods that the client of c may call. */
void rn_rpc_describe_each(const struct rn_call *c, void (*fn)(void *ctx, const struct rn_listed *m),
                          void *ctx);
/* Answers with this text and the code NOT_FOUND. */
void rn_rpc_describe_none(struct rn_call *c, const char *text);
/* Answers that there is no such method. It says the same of a method that the client may not call,
 * so that the client cannot tell whether that exists. */
void rn_rpc_describe_unknown(struct rn_call *c);
/* Answers that the method has no types. */
void rn_rpc_describe_plain(struct rn_call *c);
/* Answers RN_SCHEMA_ALL with at least one version. */
void rn_rpc_describe_versions(struct rn_call *c, const struct rn_versions *v);
/* Within `request`: gives the call and its params to another unary handler. */
void rn_rpc_describe_pass(struct rn_call *c, const struct rn_handler *h);
