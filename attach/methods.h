/* attach/methods.h: the methods of a gRPC server, from their names or from descriptors. Any bytes
 * are safe. Functions that return a text return NULL, or a static description of the error. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

#include "attach/hello.h"
#include "http/message.h"
#include "util/routes.h"

struct rn_at_method {
  char *name; /* shop.v1.Shop.GetItem */
  bool is_stream, is_idempotent;
};

/* All zeros: empty. */
struct rn_at_methods {
  const struct rn_routes *allow; /* other methods are left out; NULL: none is */
  size_t count;
  struct rn_at_method of[RN_ATTACH_METHODS_MAX];
};

/* The services that reflection lists. All zeros: none. */
struct rn_at_services {
  size_t count;
  struct rn_at_service {
    char *name;
    bool is_described;
  } *of;
};

/* Adds SERVICE.METHOD, SERVICE/METHOD or /SERVICE/METHOD, unless the table has it. The health
 * service is left out, because the gateway answers it for the whole cluster. */
const char *rn_at_methods_add(struct rn_at_methods *t, const char *name, bool is_stream,
                              bool is_idempotent);

/* Adds the methods of a FileDescriptorSet. */
const char *rn_at_methods_add_set(struct rn_at_methods *t, struct rn_http_bytes set);

/* Takes a response of the reflection service. The first list fills *listed. Files add the methods
 * of the listed services to *t. */
const char *rn_at_methods_reflect(struct rn_at_methods *t, struct rn_at_services *listed,
                                  struct rn_http_bytes response);

/* Whether both have the same methods, in any order. */
bool rn_at_methods_equal(const struct rn_at_methods *a, const struct rn_at_methods *b);

/* Replaces the methods of *to. */
void rn_at_methods_copy(struct rn_at_methods *to, const struct rn_at_methods *from);

/* Removes all methods. */
void rn_at_methods_clear(struct rn_at_methods *t);

/* Removes all services. */
void rn_at_services_clear(struct rn_at_services *s);

/* Whether a method belongs to the reflection service. */
bool rn_at_is_reflection(const char *name);
