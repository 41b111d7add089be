/* lib/wire/rpc.h: the bytes of unary calls and of streaming frames (docs/reference/protocol.md,
 * "Unary" and "Streaming").
 *
 * bincode 1.3: little endian, lengths u64, Option u8. Decoding points into the caller's bytes and
 * never allocates. As soon as the lengths are there, a decoder says how many bytes it needs in all,
 * so that no message has to be parsed twice. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* RpcRequest { id, method, params }; the pointers point into the decoded bytes. */
struct rn_wire_request {
  uint64_t id;
  const char *method; /* UTF-8, no NUL at the end */
  const uint8_t *params;
  size_t method_bytes;
  size_t params_bytes;
};

/* RpcResponse { id, result: Option, error: Option }. */
struct rn_wire_response {
  uint64_t id;
  const uint8_t *result; /* NULL: None */
  const char *error;     /* NULL: None; UTF-8 */
  size_t result_bytes;
  size_t error_bytes;
};

#define RN_WIRE_REQUEST_HEAD_BYTES(method_bytes) (24 + (size_t)(method_bytes))
#define RN_WIRE_RESULT_HEAD_BYTES                17
#define RN_WIRE_ERROR_HEAD_BYTES                 18
#define RN_WIRE_NAME_BYTES_MAX                   1023 /* of a streaming method */
#define RN_WIRE_STREAM_NAME_MIN                  3u   /* a shorter name looks like a SWIM message */

/* The error of a node that drains. It says that the call has not run, so a client may make the call
 * again elsewhere. A node does not let handlers answer with exactly this text. A published server
 * does, so the text is one that no handler writes by chance. */
#define RN_WIRE_DRAINING "Internal error: server is shutting down (rpcnet: call not started)"

static inline bool rn_wire_is_draining(const char *error, size_t len) {
  return len == sizeof(RN_WIRE_DRAINING) - 1 && memcmp(error, RN_WIRE_DRAINING, len) == 0;
}

/* The beginning of each text with which a node refuses a call for overload. */
#define RN_WIRE_OVERLOADED "Internal error: server overloaded"
#define RN_WIRE_LOST       "Internal error: the application that served this call has ended"

static inline bool rn_wire_is_overloaded(const char *error, size_t len) {
  const size_t bytes = sizeof(RN_WIRE_OVERLOADED) - 1;
  return len >= bytes && memcmp(error, RN_WIRE_OVERLOADED, bytes) == 0;
}

/* Whether len more bytes behind the first `had` are progress of an incomplete request: they
 * complete a KiB. Every packet of an honest client does, however slow its link is. */
static inline bool rn_wire_is_progress(uint64_t had, uint64_t len) {
  return (had + len) >> 10 != had >> 10;
}

/* A director's error for a call that no worker has got. A node does not let a handler answer with
 * exactly this text. */
#define RN_WIRE_NO_WORKERS "Stream error: No workers available"

static inline bool rn_wire_is_no_workers(const char *error, size_t len) {
  return len == sizeof(RN_WIRE_NO_WORKERS) - 1 && memcmp(error, RN_WIRE_NO_WORKERS, len) == 0;
}

/* Whether an error says that the server lacks this very method, so that the call has not run. A
 * node does not let the method's handler answer with such a text. A published server puts "Stream
 * error: " before an error that a handler passes on. */
static inline bool rn_wire_is_unknown_method(const char *error, size_t len, const char *method) {
  static const char head[] = "Unknown method: ", tail[] = " (it is a streaming method)";
  const size_t name_bytes = strlen(method), end = sizeof(head) - 1 + name_bytes;
  return len >= end && memcmp(error, head, sizeof(head) - 1) == 0 &&
         memcmp(error + sizeof(head) - 1, method, name_bytes) == 0 &&
         (len == end ||
          (len - end == sizeof(tail) - 1 && memcmp(error + end, tail, len - end) == 0));
}

/* Any bytes are safe; bytes after the message are left alone. max_bytes: the largest message
 * accepted. RN_OK with *used; RN_ERR_SHORT with *need, a lower bound of the message's length, exact
 * once the lengths are there; RN_ERR_TOOBIG; RN_ERR_PROTO (method is not UTF-8). Other outputs are
 * untouched on error. */
int rn_wire_request_get(const uint8_t *buf, size_t len, size_t max_bytes,
                        struct rn_wire_request *out, size_t *used, size_t *need);
/* Writes everything before the params to out[RN_WIRE_REQUEST_HEAD_BYTES]. */
void rn_wire_request_head(uint8_t *out, uint64_t id, const char *method, size_t method_bytes,
                          size_t params_bytes);

/* As rn_wire_request_get; also RN_ERR_PROTO for an Option tag that is neither 0 nor 1. */
int rn_wire_response_get(const uint8_t *buf, size_t len, size_t max_bytes,
                         struct rn_wire_response *out, size_t *used, size_t *need);
/* Writes everything before the result; one zero byte has to follow the result. */
void rn_wire_result_head(uint8_t out[RN_WIRE_RESULT_HEAD_BYTES], uint64_t id, size_t result_bytes);
/* Writes everything before the error's text; nothing follows it. */
void rn_wire_error_head(uint8_t out[RN_WIRE_ERROR_HEAD_BYTES], uint64_t id, size_t text_bytes);

/* Two lengths stand for items without bytes, between peers that have exchanged the field BARE_ITEMS
 * (wire/context.h). To rn_wire_frame_get they are too large, as they are to all other peers. */
#define RN_WIRE_EMPTY_ITEM  UINT32_C(0xffffffff)
#define RN_WIRE_FAILED_ITEM UINT32_C(0xfffffffe)

/* Other peers send and get this text as a failed item, whatever the error was. */
#define RN_WIRE_FAILED_TEXT "Error processing request"

static inline bool rn_wire_is_failed_text(const void *item, size_t len) {
  return len == sizeof(RN_WIRE_FAILED_TEXT) - 1 && memcmp(item, RN_WIRE_FAILED_TEXT, len) == 0;
}

/* They cannot get an empty item. Its call fails with FAILED_PRECONDITION and this text. */
#define RN_WIRE_NO_EMPTY(peer)                                                                     \
  "An item of the stream is empty, but " peer " has rpcnet 0.1.0, which cannot carry that"

#define RN_WIRE_REQUEST_TOO_LARGE "Internal error: request is larger than the server allows"

/* One frame of a stream: u32 length, then bytes; length 0 ends the direction. RN_OK with *item,
 * *item_bytes (0: end marker) and *used; RN_ERR_SHORT with *need; RN_ERR_TOOBIG. */
int rn_wire_frame_get(const uint8_t *buf, size_t len, size_t max_item_bytes, const uint8_t **item,
                      size_t *item_bytes, size_t *used, size_t *need);

/* Whether text[0..len) is well-formed UTF-8 (RFC 3629); any bytes are safe. */
bool rn_wire_utf8_ok(const void *text, size_t len);
/* How many bytes of text, from its start, are whole characters of UTF-8. */
size_t rn_wire_utf8_prefix(const void *text, size_t len);

static inline uint32_t rn_wire_u32(const uint8_t *p) {
  return (uint32_t)p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 | (uint32_t)p[3] << 24;
}
static inline uint64_t rn_wire_u64(const uint8_t *p) {
  return rn_wire_u32(p) | (uint64_t)rn_wire_u32(p + 4) << 32;
}
static inline void rn_wire_put_u32(uint8_t *p, uint32_t v) {
  p[0] = (uint8_t)v, p[1] = (uint8_t)(v >> 8), p[2] = (uint8_t)(v >> 16), p[3] = (uint8_t)(v >> 24);
}
static inline void rn_wire_put_u64(uint8_t *p, uint64_t v) {
  rn_wire_put_u32(p, (uint32_t)v);
  rn_wire_put_u32(p + 4, (uint32_t)(v >> 32));
}
