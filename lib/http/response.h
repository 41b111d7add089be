/* lib/http/response.h: from the answer of a call to the headers, trailers and errors of gRPC and
 * Connect (docs/reference/gateway.md). Any bytes are safe, and none can add or change a header.
 *
 * Headers and trailers are written as a list: name, NUL, value, NUL, name, ... */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "http/request.h"
#include "http/text.h"

/* Room for what one of these functions writes. */
#define RN_HTTP_RESPONSE_BYTES (128u << 10)

struct rn_http_answer {
  enum rn_http_protocol protocol;
  const char *type;   /* of the messages */
  const char *origin; /* that may read the answer; NULL: the caller is no browser */

  enum rpcnet_code code;
  uint16_t status; /* of a request that is no call; else 0 */
  const char *text;
  size_t text_bytes;
  const void *details; /* google.rpc.Status in protobuf, or any other bytes */
  size_t details_bytes;
  const char *typed_error; /* JSON, in place of details */
  size_t typed_error_bytes;

  const struct rpcnet_metadata *metadata;
  size_t metadata_count;
  size_t early_count; /* of these: the entries that came before the first message */
};

/* Whether the answer's end, if no message has come before it, is a plain error of HTTP: its body
 * is that of rn_http_error. */
static inline bool rn_http_is_plain_error(const struct rn_http_answer *a) {
  return a->code != RPCNET_CODE_OK &&
         (a->protocol == RN_HTTP_UNARY || (a->protocol == RN_HTTP_STREAM && a->status != 0));
}

/* Writes the headers, and returns the status. The code is OK if messages follow. *dropped grows by
 * the entries of metadata that cannot be sent. */
uint16_t rn_http_headers(const struct rn_http_answer *a, struct rn_http_text *out,
                         uint64_t *dropped);

/* gRPC: whether an answer without messages has only one block, the headers and then the trailers.
 * Clients retry only calls that end like that. */
bool rn_http_is_trailers_only(const struct rn_http_answer *a);

/* gRPC. */
void rn_http_trailers(const struct rn_http_answer *a, struct rn_http_text *out, uint64_t *dropped);

/* Connect: the JSON of an error, and that of the last message of a stream. */
void rn_http_error(const struct rn_http_answer *a, struct rn_http_text *out);
void rn_http_end_of_stream(const struct rn_http_answer *a, struct rn_http_text *out,
                           uint64_t *dropped);

/* The headers for a preflight that has passed. Its status is 204. */
void rn_http_preflight(const struct rn_http_request *r, struct rn_http_text *out);

static inline void rn_http_put_header(struct rn_http_text *out, const char *name,
                                      const char *value) {
  rn_http_put(out, name, strlen(name) + 1);
  rn_http_put(out, value, strlen(value) + 1);
}
