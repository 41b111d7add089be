/* lib/rpc/divert.h: lets another module take a call from the server before its request is complete.
 * The module gets the stream, the bytes received so far and all later ones, and answers the call
 * itself. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "quic/quic.h"
#include "rpc/handler.h"
#include "rpc/hooks.h"

/* The server calls `route` as soon as a call's method name is there, before it looks for a handler
 * of its own. It may ask more than once about one call. While it drains it hands over
 * only the calls that rpc/flow/drain.h admits. */
struct rn_rpc_diversion {
  /* Returns a value that is passed to take, or NULL: the call stays with the server. name: text
   * without control characters, of 1 to 1,023 bytes, not NUL-terminated. Not called for streaming
   * methods with names of less than three bytes. */
  void *(*route)(void *ctx, enum rn_handler_kind kind, const char *name, size_t len);
  /* Takes the call. Its stream, a->s, has no owner (rn_quic_stream_ignored) until take calls
   * rn_quic_stream_own. bytes[0..len): all bytes received so far behind the context's block, at
   * least up to the end of the name. The server gave no flow-control credit for them, so the module
   * must give it. The block has its credit. fin: no more bytes will come.
   *
   * If rn_quic_stream_has_blocks(a->s), the answer must have blocks (wire/context.h). The call has
   * passed the hook `admit`, and its time has not run out. The module calls the hook `ended`. */
  void (*take)(void *ctx, void *route, const struct rn_rpc_arrival *a, const uint8_t *bytes,
               size_t len, bool fin);
  void *ctx;
};

/* Writes the whole answer of a call that has failed, and FIN, for either ALPN name. Nothing may
 * have been written to s. id: of a unary request. st has a code and a text, within the limits of
 * wire/context.h. Errors as rn_quic_stream_write. */
int rn_rpc_write_failure(struct rn_quic_stream *s, enum rn_handler_kind kind, uint64_t id,
                         const struct rn_status *st);
/* The same for a streaming call whose answer has begun, and stands between two items.
 * bare_items: its first block had that field. */
int rn_rpc_write_late_failure(struct rn_quic_stream *s, bool bare_items,
                              const struct rn_status *st);
