/* lib/http/request.h: from the head of a request of gRPC or Connect to a call
 * (docs/reference/gateway.md). A parser of HTTP gives the headers one by one. Any bytes are safe.
 *
 *   rn_http_request_init, rn_http_request_header for each header, rn_http_request_judge */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <rpcnet/client.h>

#include "util/routes.h"
#include "wire/context.h"

#define RN_HTTP_HEADERS_BYTES 16384u /* names, values, and 32 for each header, as HTTP/2 counts */
#define RN_HTTP_PATH_BYTES    1025u
#define RN_HTTP_ORIGIN_BYTES  272u
#define RN_HTTP_NO_TIMEOUT    UINT64_MAX
#define RN_HTTP_NO_LENGTH     UINT64_MAX
#define RN_HTTP_HEALTH_METHOD "grpc.health.v1.Health.Check"
#define RN_HTTP_WATCH_METHOD  "grpc.health.v1.Health.Watch"

enum rn_http_protocol {
  RN_HTTP_UNARY,  /* Connect: the body is the message */
  RN_HTTP_STREAM, /* Connect: envelopes, of which the answer's last has the status */
  RN_HTTP_GRPC,   /* envelopes and trailers */
};

enum rn_http_codec { RN_HTTP_BYTES, RN_HTTP_PROTO, RN_HTTP_JSON };
enum rn_http_verb { RN_HTTP_OTHER, RN_HTTP_POST, RN_HTTP_GET, RN_HTTP_HEAD, RN_HTTP_OPTIONS };

/* What a content type says. */
struct rn_http_form {
  char type[56];
  enum rn_http_protocol protocol;
  enum rn_http_codec codec;
};

enum rn_http_fault {
  RN_HTTP_MALFORMED,
  RN_HTTP_TOO_LARGE, /* the headers, or the metadata */
  RN_HTTP_FOREIGN_HOST,
  RN_HTTP_FOREIGN_ORIGIN,
  RN_HTTP_NOT_ALLOWED,
};

struct rn_http_refusal {
  enum rn_http_fault fault;
  uint16_t status; /* 0: it is answered like a call that has failed */
  enum rpcnet_code code;
  const char *text;
};

struct rn_http_policy {
  struct rn_routes allow;     /* the methods that may be called */
  const char *const *origins; /* in lower case; "*": all */
  size_t origin_count;
};

struct rn_http_request {
  const struct rn_http_form *form;     /* NULL: no content type that we know */
  const struct rn_http_refusal *wrong; /* the first fault of a header */
  const char *allowed_origin;          /* once judged: the entry of the policy that fits, or NULL */
  enum rn_http_verb verb;
  uint32_t seen; /* headers that may come only once, a bit each */
  size_t header_bytes;
  uint64_t timeout_ms, length;
  bool wants_events; /* Accept names text/event-stream */
  bool expects_continue;
  bool is_from_browser;
  uint8_t zipped;            /* a bit for each protocol whose header announces gzip */
  struct rpcnet_trace trace; /* all zeros: none */
  size_t hash_key_bytes, fields_bytes;
  char path[RN_HTTP_PATH_BYTES];   /* without its query */
  char method[RN_HTTP_PATH_BYTES]; /* "": the path names none */
  char host[RN_HTTP_ORIGIN_BYTES], origin[RN_HTTP_ORIGIN_BYTES];
  char trace_state[2 * RPCNET_TRACE_STATE_BYTES];
  struct rn_http_form other_form; /* of a codec that we do not know; `form` may point here */
  char asked[1024];               /* the headers that a preflight asks for */
  char connection[256];           /* the headers that Connection names */
  uint8_t hash_key[RN_HASH_KEY_MAX];
  uint8_t fields[RPCNET_CONTEXT_BYTES]; /* the metadata, as wire/context.h has it */
};

/* Nothing to release. */
void rn_http_request_init(struct rn_http_request *r);

/* name is in lower case. The verb, the path and the host of HTTP/2 are ":method", ":path" and
 * ":authority". */
void rn_http_request_header(struct rn_http_request *r, const char *name, size_t name_bytes,
                            const char *value, size_t value_bytes);

/* Call this after the last header. host_is_ours: see http/host.h. Returns NULL for a call, or for
 * a browser's preflight: r->verb tells which. A health check passes whatever the policy allows. */
const struct rn_http_refusal *rn_http_request_judge(struct rn_http_request *r,
                                                    const struct rn_http_policy *policy,
                                                    bool host_is_ours, bool is_http2);

/* For a parser that finds one header longer than all may be. */
const struct rn_http_refusal *rn_http_large_headers(void);

/* Whether the messages of a request that has passed may be compressed. */
static inline bool rn_http_request_is_zipped(const struct rn_http_request *r) {
  return (r->zipped >> r->form->protocol & 1) != 0;
}

/* Whether a header belongs to HTTP, gRPC or Connect, and so is never metadata. */
bool rn_http_is_reserved(const char *name, size_t len);

static inline bool rn_http_is_binary(const char *name, size_t len) {
  return len >= 4 && memcmp(name + len - 4, "-bin", 4) == 0;
}
