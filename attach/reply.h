/* attach/reply.h: reads a gRPC response: metadata, messages and status. Any bytes are safe. */
#pragma once
#include <stdbool.h>

#include "attach/bytes.h"
#include "http/message.h"
#include "wire/reason.h"

#define RN_AT_TEXT_BYTES 1024u /* a node passes on less of an error's text */

/* All zeros: nothing has arrived. */
struct rn_at_reply {
  enum rn_reason fault; /* the first one; `text` then describes it */
  enum rpcnet_code code;
  uint16_t http_status;
  bool is_grpc, is_zipped, has_head, has_code, is_inflated;
  bool has_lost_metadata;               /* an entry had no room */
  struct rn_at_bytes headers, trailers; /* fields of wire/context.h; trailers have their prefix */
  struct rn_at_bytes body;              /* the owner appends the payload of DATA frames */
  struct rn_at_bytes inflated, text;
};

/* Takes a header. The name is in lower case, and has a NUL behind it. */
void rn_at_reply_header(struct rn_at_reply *r, const char *name, struct rn_http_bytes value,
                        bool is_trailer);

/* Call this after each block of headers. */
void rn_at_reply_block_ends(struct rn_at_reply *r);

/* Finds the first message, which may have `most` bytes after inflating. It is valid until the body
 * changes. False: it has not arrived in full, or r has a fault. */
bool rn_at_reply_peek(struct rn_at_reply *r, size_t most, struct rn_http_bytes *out);

/* Removes the message that rn_at_reply_peek has found. */
void rn_at_reply_pop(struct rn_at_reply *r);

/* As rn_at_reply_peek, for a unary method: a byte after the first message is a fault. */
bool rn_at_reply_only(struct rn_at_reply *r, size_t most, struct rn_http_bytes *out);

/* Checks the status of a response that has ended. is_whole: no message is missing or cut. */
void rn_at_reply_ends(struct rn_at_reply *r, bool is_whole);

/* Notes a fault, unless r has one. Its text is that of the reason, and then the detail, if any. */
void rn_at_reply_fail(struct rn_at_reply *r, enum rn_reason why, const char *detail);

/* The text of the status or of the fault. Never NULL. */
const char *rn_at_reply_text(const struct rn_at_reply *r);

/* Frees the memory, and makes r all zeros. */
void rn_at_reply_clear(struct rn_at_reply *r);
