/* lib/http/text.h: writes text into a buffer, in the encodings of gRPC and Connect. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* A piece that does not fit is left out, and so is each later one. */
struct rn_http_text {
  char *data;
  size_t len, cap;
  bool full;
};

static inline void rn_http_put(struct rn_http_text *t, const void *bytes, size_t len) {
  t->full |= len > t->cap - t->len;
  if (t->full || len == 0)
    return;
  memcpy(t->data + t->len, bytes, len);
  t->len += len;
}

static inline void rn_http_puts(struct rn_http_text *t, const char *text) {
  rn_http_put(t, text, strlen(text));
}

/* In decimal. */
void rn_http_put_number(struct rn_http_text *t, uint64_t n);

/* Without padding, which is what gRPC and Connect prefer. */
void rn_http_put_base64(struct rn_http_text *t, const void *bytes, size_t len);

/* As the header grpc-message. Writes at most `most` bytes, and cuts no character. */
void rn_http_put_percent(struct rn_http_text *t, const char *text, size_t len, size_t most);

/* A JSON string with its quotes. Each byte that is not part of UTF-8 becomes U+FFFD. */
void rn_http_put_json(struct rn_http_text *t, const char *text, size_t len);

/* Appends the bytes for which text[0..len) stands, with or without padding. False: it is not
 * base64. */
bool rn_http_take_base64(struct rn_http_text *t, const char *text, size_t len);
