/* lib/rpc/classify.h: finds out what a new stream carries, from all bytes that have come so far. No
 * field on the wire says it (docs/reference/protocol.md, "Telling them apart"). */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "rpc/handler.h"

enum rn_rpc_class {
  RN_RPC_MORE,           /* cannot tell yet */
  RN_RPC_UNARY,          /* RpcRequest; its method may be unknown, the rest may be missing */
  RN_RPC_STREAM,         /* a registered streaming method: *handler, *name_bytes */
  RN_RPC_STREAM_UNKNOWN, /* reads like a streaming method, but none has that name: *name_bytes */
  RN_RPC_SWIM,
  RN_RPC_MSGPACK, /* a request or gossip of a later release of the crate: wire/msgpack.h */
  RN_RPC_BAD,
};

struct rn_rpc_methods; /* the table of handlers, rpc/methods.h */

/* Any bytes are safe. */
enum rn_rpc_class rn_rpc_classify(const struct rn_rpc_methods *m, const uint8_t *buf, size_t len,
                                  const struct rn_handler **handler, size_t *name_bytes);
