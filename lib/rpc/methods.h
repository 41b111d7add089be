/* lib/rpc/methods.h: table of handlers by name. Handlers may be added and removed while calls are
 * in progress, but not from within a handler. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "rpc/handler.h"

struct rn_rpc_methods;

/* Bytes needed, 64-byte aligned; 0 when capacity is 0 or above 4,096. */
size_t rn_rpc_methods_footprint(uint32_t capacity);
void rn_rpc_methods_init(void *mem, uint32_t capacity, struct rn_rpc_methods **out);
/* h is kept. RN_OK, RN_ERR_EXIST, RN_ERR_LIMIT, or RN_ERR_INVAL: empty, longer than 1,023 bytes or
 * not UTF-8. */
int rn_rpc_methods_add(struct rn_rpc_methods *m, const struct rn_handler *h);
/* As add, but replaces a handler of the same name and kind, if there is one, until h is removed.
 * The method's limits stay. After several replacements, removing h brings back the original
 * handler, not those in between. */
int rn_rpc_methods_replace(struct rn_rpc_methods *m, const struct rn_handler *h);
/* Removes h, even if another handler replaces it at the moment. RN_OK, or RN_ERR_NOENT: it is not
 * in the table. */
int rn_rpc_methods_remove(struct rn_rpc_methods *m, const struct rn_handler *h);
/* Limits of one method. 0: the limit that is configured for all methods. */
struct rn_rpc_method_limits {
  uint64_t request_timeout_ns;
  size_t max_request_bytes;
};
/* Sets the limits of all handlers with this name, of any kind. RN_OK, or RN_ERR_NOENT. */
int rn_rpc_methods_limit(struct rn_rpc_methods *m, const char *name,
                         const struct rn_rpc_method_limits *lim);

/* A handler and the limits of its method. */
struct rn_rpc_method {
  const struct rn_handler *h;
  struct rn_rpc_method_limits lim;
  uint16_t meter_idx; /* RN_METER_OTHER at first */
};

/* Sets meter_idx of the method that h serves or is replaced in. Does nothing if there is none. */
void rn_rpc_methods_meter(struct rn_rpc_methods *m, const struct rn_handler *h, uint16_t meter_idx);

/* The describer of this name (wire/describe.h); NULL: there is none. Only this function finds
 * describers, so no client can call one. */
const struct rn_handler *rn_rpc_methods_describer(const struct rn_rpc_methods *m, const char *name);
/* For a walk through all methods: *place is 0 at first. NULL: there are no more. */
const struct rn_handler *rn_rpc_methods_next(const struct rn_rpc_methods *m, uint32_t *place);

/* The method of this name and kind; NULL: there is none. */
const struct rn_rpc_method *rn_rpc_methods_find(const struct rn_rpc_methods *m,
                                                enum rn_handler_kind kind, const char *name,
                                                size_t len);
/* Whether a streaming method of full_len bytes starts with these len bytes (len <= full_len). */
bool rn_rpc_methods_may_stream(const struct rn_rpc_methods *m, const uint8_t *start, size_t len,
                               size_t full_len);
