/* attach/reply.c */
#include "attach/reply.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ZLIB_CONST
#include <zlib.h>

#include "http/request.h"
#include "http/text.h"
#include "util/err.h"

#define KEY_BYTES     256u
#define INFLATE_BYTES 65536u
#define ANY_WRAPPER   32 /* zlib accepts both gzip and deflate */

void rn_at_reply_fail(struct rn_at_reply *r, enum rn_reason why, const char *detail) {
  if (r->fault != RN_REASON_NONE)
    return;
  r->fault = why;
  r->code = rn_reason_code(why);
  rn_at_bytes_clear(&r->text);
  rn_at_bytes_put(&r->text, rn_reason_text(why), strlen(rn_reason_text(why)));
  if (detail[0] != '\0')
    rn_at_bytes_put(&r->text, ": ", 2);
  rn_at_bytes_put(&r->text, detail, strlen(detail) + 1);
}

static void malformed(struct rn_at_reply *r, const char *detail) {
  rn_at_reply_fail(r, RN_REASON_ATTACH_MALFORMED, detail);
}

const char *rn_at_reply_text(const struct rn_at_reply *r) {
  return r->text.block != NULL ? (const char *)r->text.block : "";
}

void rn_at_reply_clear(struct rn_at_reply *r) {
  free(r->headers.block);
  free(r->trailers.block);
  free(r->body.block);
  free(r->inflated.block);
  free(r->text.block);
  *r = (struct rn_at_reply){ 0 };
}

/* ---- headers ---- */

static bool begins(struct rn_http_bytes value, const char *start) {
  return value.len >= strlen(start) && memcmp(value.data, start, strlen(start)) == 0;
}

/* UINT16_MAX: the value is not a number of up to three digits. */
static uint16_t number_of(struct rn_http_bytes value) {
  uint16_t n = 0;
  for (size_t i = 0; i < value.len; i++) {
    if (i == 3 || !isdigit(value.data[i]))
      return UINT16_MAX;
    n = (uint16_t)(10 * n + value.data[i] - '0');
  }
  return value.len > 0 ? n : UINT16_MAX;
}

/* An invalid escape stays as it is, and so does that of a NUL. */
static void take_text(struct rn_at_reply *r, struct rn_http_bytes value) {
  rn_at_bytes_clear(&r->text);
  for (size_t i = 0; i < value.len && r->text.len < RN_AT_TEXT_BYTES; i++) {
    const uint8_t *at = value.data + i;
    uint8_t escaped = 0;
    if (at[0] == '%' && i + 2 < value.len && isxdigit(at[1]) && isxdigit(at[2]))
      escaped = (uint8_t)strtoul((char[]){ (char)at[1], (char)at[2], '\0' }, NULL, 16);
    rn_at_bytes_put(&r->text, escaped != 0 ? &escaped : at, 1);
    i += escaped != 0 ? 2 : 0;
  }
  rn_at_bytes_put(&r->text, "", 1);
}

/* A key with other characters than gRPC allows is left out. */
static void add_entry(struct rn_at_reply *r, struct rn_at_bytes *to, const char *key,
                      const void *value, size_t len) {
  uint8_t field[RPCNET_METADATA_BYTES];
  size_t bytes = 0;
  const size_t room = sizeof(field) - r->headers.len - r->trailers.len;
  r->has_lost_metadata |= rn_metadata_add(field, room, &bytes, key, value, len) == RN_ERR_TOOBIG;
  rn_at_bytes_put(to, field, bytes);
}

/* Several values may share a header, with commas between them. */
static void add_binary(struct rn_at_reply *r, struct rn_at_bytes *to, const char *key,
                       struct rn_http_bytes value) {
  char bytes[RPCNET_METADATA_BYTES];
  for (size_t at = 0; at <= value.len;) {
    while (at < value.len && value.data[at] == ' ')
      at++;
    const uint8_t *comma = memchr(value.data + at, ',', value.len - at);
    const size_t end = comma != NULL ? (size_t)(comma - value.data) : value.len;
    struct rn_http_text decoded = { .data = bytes, .cap = sizeof(bytes) };
    const bool is_base64 = rn_http_take_base64(&decoded, (const char *)value.data + at, end - at);
    if (decoded.full) /* clip.c may have cut it anywhere */
      r->has_lost_metadata = true;
    else if (!is_base64)
      malformed(r, "the value of a -bin header is not base64");
    else
      add_entry(r, to, key, bytes, decoded.len);
    at = end + 1;
  }
}

static void take_metadata(struct rn_at_reply *r, const char *name, struct rn_http_bytes value,
                          bool is_trailer) {
  char key[KEY_BYTES];
  if (rn_http_is_reserved(name, strlen(name)) && strcmp(name, "grpc-status-details-bin") != 0)
    return;
  struct rn_at_bytes *to = is_trailer ? &r->trailers : &r->headers;
  if ((size_t)snprintf(key, sizeof(key), "%s%s", is_trailer ? "trailer-" : "", name) >= sizeof(key))
    r->has_lost_metadata = true;
  else if (rn_http_is_binary(name, strlen(name)))
    add_binary(r, to, key, value);
  else
    add_entry(r, to, key, value.data, value.len);
}

void rn_at_reply_header(struct rn_at_reply *r, const char *name, struct rn_http_bytes value,
                        bool is_trailer) {
  if (r->fault != RN_REASON_NONE)
    return;
  if (strcmp(name, ":status") == 0) {
    r->http_status = number_of(value);
  } else if (strcmp(name, "content-type") == 0) {
    r->is_grpc = begins(value, "application/grpc");
  } else if (is_trailer && strcmp(name, "grpc-status") == 0) {
    const uint16_t n = number_of(value);
    r->has_code = n != UINT16_MAX;
    r->code = n < RN_CODE_COUNT ? (enum rpcnet_code)n : RPCNET_CODE_UNKNOWN;
  } else if (strcmp(name, "grpc-message") == 0) {
    if (value.len > 0)
      take_text(r, value);
  } else if (strcmp(name, "grpc-encoding") == 0) {
    r->is_zipped = begins(value, "gzip") || begins(value, "deflate");
  } else {
    take_metadata(r, name, value, is_trailer);
  }
}

/* The codes that gRPC's clients report. */
static enum rpcnet_code code_of_http(uint16_t status) {
  switch (status) {
  case 400:
    return RPCNET_CODE_INTERNAL;
  case 401:
    return RPCNET_CODE_UNAUTHENTICATED;
  case 403:
    return RPCNET_CODE_PERMISSION_DENIED;
  case 404:
    return RPCNET_CODE_UNIMPLEMENTED;
  case 429:
  case 502:
  case 503:
  case 504:
    return RPCNET_CODE_UNAVAILABLE;
  default:
    return RPCNET_CODE_UNKNOWN;
  }
}

void rn_at_reply_block_ends(struct rn_at_reply *r) {
  char detail[32];
  if (r->has_head || r->http_status / 100 == 1)
    return;
  r->has_head = true;
  if (r->has_code || (r->http_status == 200 && r->is_grpc) || r->fault != RN_REASON_NONE)
    return;
  (void)snprintf(detail, sizeof(detail), "status %u", r->http_status);
  rn_at_reply_fail(r, RN_REASON_ATTACH_PLAIN_HTTP, detail);
  r->code = code_of_http(r->http_status);
}

/* ---- messages ---- */

static void inflate_first(struct rn_at_reply *r, struct rn_http_bytes zipped, size_t most) {
  z_stream z = { .next_in = zipped.data, .avail_in = (uInt)zipped.len };
  int status = inflateInit2(&z, MAX_WBITS + ANY_WRAPPER);
  while (status == Z_OK && r->inflated.len <= most) {
    z.next_out = rn_at_bytes_room(&r->inflated, INFLATE_BYTES);
    z.avail_out = INFLATE_BYTES;
    status = inflate(&z, Z_NO_FLUSH);
    r->inflated.len += INFLATE_BYTES - z.avail_out;
    if (status == Z_STREAM_END && z.avail_in > 0) /* gzip may have several members */
      status = inflateReset(&z);
  }
  (void)inflateEnd(&z);
  r->is_inflated = true;
  if (r->inflated.len > most)
    rn_at_reply_fail(r, RN_REASON_ATTACH_LARGE_MESSAGE, "");
  else if (status != Z_STREAM_END)
    malformed(r, "a compressed message is damaged");
}

static size_t first_bytes(const struct rn_at_reply *r) {
  return (size_t)rn_http_envelope_len(r->body.block + r->body.at) + RN_HTTP_ENVELOPE_BYTES;
}

bool rn_at_reply_peek(struct rn_at_reply *r, size_t most, struct rn_http_bytes *out) {
  if (r->body.len < RN_HTTP_ENVELOPE_BYTES)
    return false;
  const uint8_t *head = r->body.block + r->body.at;
  *out = (struct rn_http_bytes){ head + RN_HTTP_ENVELOPE_BYTES, rn_http_envelope_len(head) };
  if (head[0] > RN_HTTP_COMPRESSED)
    malformed(r, "a message lacks its length prefix");
  else if (head[0] == RN_HTTP_COMPRESSED && !r->is_zipped)
    malformed(r, "a message is compressed, but not with gzip or deflate");
  else if (out->len > most)
    rn_at_reply_fail(r, RN_REASON_ATTACH_LARGE_MESSAGE, "");
  if (r->fault != RN_REASON_NONE || r->body.len < first_bytes(r))
    return false;
  if (head[0] == RN_HTTP_COMPRESSED) {
    if (!r->is_inflated)
      inflate_first(r, *out, most);
    *out = (struct rn_http_bytes){ r->inflated.block, r->inflated.len };
  }
  return r->fault == RN_REASON_NONE;
}

void rn_at_reply_pop(struct rn_at_reply *r) {
  rn_at_bytes_drop(&r->body, first_bytes(r));
  rn_at_bytes_clear(&r->inflated);
  r->is_inflated = false;
}

bool rn_at_reply_only(struct rn_at_reply *r, size_t most, struct rn_http_bytes *out) {
  if (!rn_at_reply_peek(r, most, out))
    return false;
  if (r->body.len > first_bytes(r))
    malformed(r, "a unary method sent more than one message");
  return r->fault == RN_REASON_NONE;
}

void rn_at_reply_ends(struct rn_at_reply *r, bool is_whole) {
  if (!r->has_code)
    malformed(r, "it has no valid grpc-status");
  else if (r->code == RPCNET_CODE_OK && !is_whole)
    malformed(r, "a message is missing or incomplete");
  else if (r->code == RPCNET_CODE_OK && r->has_lost_metadata)
    rn_at_reply_fail(r, RN_REASON_ATTACH_LARGE_METADATA, "");
}
