/* tools/call/catalog.h: which methods there are, and their descriptions. They come from the
 * server's rpcnet.describe, or from a definition. Each function prints its own errors. */
#pragma once
#include "codec/typed.h"

struct rn_catalog {
  const char *definition; /* as from rn_definition_read. NULL: ask the server */
  const char *server;
  struct rpcnet_client_options options;
  struct rpcnet_call_options context;
};

/* Gets the description of a method. context.schema chooses among its versions. In both cases
 * rn_typed_fini follows. */
bool rn_catalog_find(const struct rn_catalog *c, const char *method, struct rn_typed *out);

/* For a call without --json that went wrong: prints the option that the method needs, if the server
 * tells that within two seconds. is_stream: the call had --stream. */
void rn_catalog_advise(const struct rn_catalog *c, const char *method, bool is_stream);

/* These print to stdout, for a person. as_json: the descriptions themselves, a line each. */
bool rn_catalog_describe(const struct rn_catalog *c, const char *method, bool as_json);
bool rn_catalog_list(const struct rn_catalog *c, bool as_json);
