/* attach/head.h: the headers of a gRPC request. */
#pragma once
#include <nghttp2/nghttp2.h>
#include <rpcnet/service.h>

#include "attach/bytes.h"
#include "attach/reply.h"

/* All zeros: empty. It keeps its memory from one request to the next. */
struct rn_at_head {
  struct rn_at_bytes text; /* names and values, one after the other */
  struct rn_at_bytes list; /* of nghttp2_nv */
};

/* Makes the headers for a request of our own. method is SERVICE.METHOD. */
void rn_at_head_plain(struct rn_at_head *h, const char *authority, const char *method);

/* Makes the headers that pass a call on, with its deadline, metadata, trace and caller. If gRPC
 * cannot carry the call, *verdict gets a fault. */
void rn_at_head_of_call(struct rn_at_head *h, const char *authority, struct rpcnet_call *call,
                        struct rn_at_reply *verdict);

/* Returns the headers, which are valid until h changes. */
const nghttp2_nv *rn_at_head_list(struct rn_at_head *h, size_t *count);

/* Frees the memory. */
void rn_at_head_clear(struct rn_at_head *h);
