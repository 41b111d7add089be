/* lib/codec/codec.c */
#include "codec/codec.h"

#include <stdarg.h>

struct rpcnet_str rpcnet_text(const char *string) {
  return (struct rpcnet_str){ string, string != NULL ? strlen(string) : 0 };
}

int rpcnet_str_is(struct rpcnet_str text, const char *string) {
  return strlen(string) == text.len && (text.len == 0 || memcmp(text.data, string, text.len) == 0);
}

/* ---- values in C ---- */

struct rn_integer rn_codec_integer(const struct rpcnet_type *type, const void *value) {
  const uint8_t *bytes = value;
  const bool negative = type->kind == RPCNET_KIND_INT && bytes[type->size - 1] >= 0x80;
  rpcnet_u128 v = negative ? ~(rpcnet_u128)0 : 0;
  memcpy(&v, value, type->size);
  return (struct rn_integer){ negative ? -v : v, negative };
}

double rn_codec_float(const struct rpcnet_type *type, const void *value) {
  return type->size == sizeof(float) ? *(const float *)value : *(const double *)value;
}

struct rn_items rn_codec_items(const struct rpcnet_type *type, const void *value) {
  struct rn_items found = { value, type->count };
  if (type->kind != RPCNET_KIND_ARRAY)
    memcpy(&found, value, sizeof(found));
  return found;
}

const struct rpcnet_member *rn_codec_variant(const struct rpcnet_type *type, const void *value) {
  uint32_t tag;
  memcpy(&tag, value, sizeof(tag));
  return tag < type->count ? &type->members[tag] : NULL;
}

/* ---- errors ---- */

void rn_codec_why(struct rpcnet_why *why, const char *format, ...) {
  va_list args;
  if (why == NULL)
    return;
  va_start(args, format);
  (void)vsnprintf(why->text, sizeof(why->text), format, args);
  va_end(args);
}

void rpcnet_reader_fail(struct rpcnet_reader *r, const char *wrong) {
  if (r->status != RPCNET_OK)
    return;
  r->status = RPCNET_ERROR;
  r->wrong = wrong;
  r->left_bytes = (size_t)(r->end - r->at);
  r->at = r->end;
}

void rpcnet_reader_full(struct rpcnet_reader *r, size_t count, size_t size) {
  if (r->status != RPCNET_OK)
    return;
  r->status = RPCNET_TOOBIG;
  if (__builtin_mul_overflow(count, size, &r->missing_bytes))
    r->missing_bytes = SIZE_MAX;
  r->at = r->end;
}

/* ---- encode and decode ---- */

int rpcnet_encode(const struct rpcnet_codec *codec, const struct rpcnet_type *type,
                  const void *value, void *buf, size_t cap, size_t *len, struct rpcnet_why *why) {
  struct rn_out out = { .buf = buf, .cap = cap };
  codec->encode(&out, type, value);
  if (out.wrong != NULL) {
    rn_codec_why(why, "%s", out.wrong);
    return RPCNET_ERROR;
  }
  *len = out.len;
  if (out.len <= cap)
    return RPCNET_OK;
  rn_codec_why(why, "the value takes %zu bytes, and there is room for %zu", out.len, cap);
  return RPCNET_TOOBIG;
}

int rn_codec_decode(const struct rpcnet_codec *codec, const struct rpcnet_type *type,
                    struct rpcnet_reader *r, size_t offset, struct rpcnet_why *why) {
  static const uint8_t nothing[1];
  if (r->at == r->end) /* to the readers, NULL means an error */
    r->at = r->end = nothing;
  uint8_t *value = rpcnet_get_memory(r, 1, offset + type->size);
  if (value != NULL)
    codec->decode(r, type, value + offset, why);
  return r->status;
}

int rpcnet_decode_into(const struct rpcnet_codec *codec, const struct rpcnet_type *type,
                       const void *data, size_t len, void *memory, size_t bytes,
                       struct rpcnet_why *why) {
  struct rpcnet_reader r = { .at = data,
                             .end = len > 0 ? (const uint8_t *)data + len : data,
                             .memory = memory,
                             .memory_end = (uint8_t *)memory + (bytes & ~(size_t)15) };
  const int status = rn_codec_decode(codec, type, &r, 0, why);
  if (status == RPCNET_TOOBIG)
    rn_codec_why(why, "the value needs more than %zu bytes of memory", bytes);
  return status;
}
