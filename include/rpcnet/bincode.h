/* include/rpcnet/bincode.h: the pieces of bincode 1 from which rpcnet-gen makes a type's codec.
 *
 * Do not use this header yourself: it changes with rpcnet-gen.
 *
 * Numbers are little-endian and have their full width. A length has 64 bits, a tag 32, a bool 8.
 * A char is its UTF-8. Fields follow each other without a gap.
 *
 * Encoding takes two passes: the first adds up the size, so the second needs no checks. Decoding
 * takes one. After an error each read gives zero, so the result is checked once, at the end. */
#pragma once
#include <string.h>

#include <rpcnet/generated.h>

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "numbers are copied as they are");

#define RPCNET_DEPTH_MAX 1000u

struct rpcnet_reader {
  const uint8_t *at, *end;
  uint8_t *memory, *memory_end; /* what is free; both 16-byte aligned */
  uint32_t depth;
  /* The first error: */
  int status;
  size_t missing_bytes; /* with RPCNET_TOOBIG */
  size_t left_bytes;    /* of the data, at that time */
  const char *wrong;
};

__attribute__((cold)) void rpcnet_reader_fail(struct rpcnet_reader *r, const char *wrong);
__attribute__((cold)) void rpcnet_reader_full(struct rpcnet_reader *r, size_t count, size_t size);
bool rpcnet_is_utf8(const uint8_t *p, size_t len);
size_t rpcnet_char_size(uint32_t c, bool *wrong);
uint8_t *rpcnet_put_char(uint8_t *p, uint32_t c);
uint32_t rpcnet_get_char(struct rpcnet_reader *r);

/* For the types of RPCNET_KIND_FORM. */
size_t rpcnet_form_size(const struct rpcnet_type *type, const void *value, bool *wrong);
uint8_t *rpcnet_form_put(uint8_t *p, const struct rpcnet_type *type, const void *value);
void rpcnet_form_get(struct rpcnet_reader *r, const struct rpcnet_type *type, void *value);

/* ---- encode ---- */

static inline uint8_t *rpcnet_put_raw(uint8_t *p, const void *data, size_t len) {
  const uint8_t *from = data;
  /* Most texts are short. Two moves that overlap are quicker than a call. */
  if (len >= 16 && len <= 32) {
    memcpy(p, from, 16);
    memcpy(p + len - 16, from + len - 16, 16);
  } else if (len >= 8 && len < 16) {
    memcpy(p, from, 8);
    memcpy(p + len - 8, from + len - 8, 8);
  } else if (len > 0) {
    memcpy(p, from, len);
  }
  return p + len;
}

/* ---- decode ---- */

/* Returns the next len bytes; NULL after an error. */
static inline const uint8_t *rpcnet_get_raw(struct rpcnet_reader *r, uint64_t len) {
  const uint8_t *p = r->at;
  if (len > (size_t)(r->end - p)) {
    rpcnet_reader_fail(r, "the data ends too early");
    return NULL;
  }
  r->at = p + len;
  return p;
}

static inline void rpcnet_get_copy(struct rpcnet_reader *r, void *to, size_t len) {
  const uint8_t *p = rpcnet_get_raw(r, len);
  if (p != NULL && len > 0)
    memcpy(to, p, len);
}

/* Returns memory for count things of `size` bytes; NULL after an error. */
static inline void *rpcnet_get_memory(struct rpcnet_reader *r, size_t count, size_t size) {
  uint8_t *p = r->memory;
  size_t bytes;
  if (__builtin_mul_overflow(count, size, &bytes) || bytes > (size_t)(r->memory_end - p) ||
      r->status != RPCNET_OK) {
    rpcnet_reader_full(r, count, size);
    return NULL;
  }
  r->memory = p + ((bytes + 15) & ~(size_t)15);
  return p;
}

/* ---- both, for each kind of value ---- */

#define RPCNET_NUMBER(name, type)                                                                  \
  static inline uint8_t *rpcnet_put_##name(uint8_t *p, type v) {                                   \
    memcpy(p, &v, sizeof(v));                                                                      \
    return p + sizeof(v);                                                                          \
  }                                                                                                \
  static inline type rpcnet_get_##name(struct rpcnet_reader *r) {                                  \
    type v = 0;                                                                                    \
    rpcnet_get_copy(r, &v, sizeof(v));                                                             \
    return v;                                                                                      \
  }
RPCNET_NUMBER(u8, uint8_t)
RPCNET_NUMBER(u16, uint16_t)
RPCNET_NUMBER(u32, uint32_t)
RPCNET_NUMBER(u64, uint64_t)
RPCNET_NUMBER(u128, rpcnet_u128)
RPCNET_NUMBER(i8, int8_t)
RPCNET_NUMBER(i16, int16_t)
RPCNET_NUMBER(i32, int32_t)
RPCNET_NUMBER(i64, int64_t)
RPCNET_NUMBER(i128, rpcnet_i128)
RPCNET_NUMBER(f32, float)
RPCNET_NUMBER(f64, double)
#undef RPCNET_NUMBER

static inline uint8_t *rpcnet_put_bool(uint8_t *p, bool v) { return rpcnet_put_u8(p, v); }

static inline bool rpcnet_get_bool(struct rpcnet_reader *r) {
  const uint8_t v = rpcnet_get_u8(r);
  if (v > 1)
    rpcnet_reader_fail(r, "a bool, or the tag of an Option, is neither 0 nor 1");
  return v == 1;
}

static inline uint8_t *rpcnet_put_bytes(uint8_t *p, struct rpcnet_bytes v) {
  return rpcnet_put_raw(rpcnet_put_u64(p, v.len), v.data, v.len);
}

static inline struct rpcnet_bytes rpcnet_get_bytes(struct rpcnet_reader *r) {
  const uint64_t len = rpcnet_get_u64(r);
  const uint8_t *p = rpcnet_get_raw(r, len);
  return (struct rpcnet_bytes){ p, p != NULL ? len : 0 };
}

static inline uint8_t *rpcnet_put_string(uint8_t *p, struct rpcnet_str v) {
  return rpcnet_put_raw(rpcnet_put_u64(p, v.len), v.data, v.len);
}

static inline struct rpcnet_str rpcnet_get_string(struct rpcnet_reader *r) {
  const struct rpcnet_bytes b = rpcnet_get_bytes(r);
  if (!rpcnet_is_utf8(b.data, b.len))
    rpcnet_reader_fail(r, "a string is not UTF-8");
  return (struct rpcnet_str){ (const char *)b.data, b.len };
}

/* Reads the length before a fixed number of bytes. */
static inline void rpcnet_get_length(struct rpcnet_reader *r, size_t wanted) {
  if (rpcnet_get_u64(r) != wanted)
    rpcnet_reader_fail(r, "a Uuid or an array of bytes has a wrong length");
}

/* Reads a length, and returns memory for that many items. An item takes `least` bytes of the data,
 * or more. So a length that the data cannot hold is refused before it costs memory. */
static inline void *rpcnet_get_items(struct rpcnet_reader *r, size_t *len, size_t least,
                                     size_t size) {
  const uint64_t count = rpcnet_get_u64(r);
  if (least > 0 && count > (size_t)(r->end - r->at) / least)
    rpcnet_reader_fail(r, "a length is greater than the data can hold");
  void *items = rpcnet_get_memory(r, count, size);
  *len = items != NULL ? count : 0;
  return items;
}

/* Around a type that contains itself. false: do not read it, and do not call rpcnet_get_leave. */
static inline bool rpcnet_get_enter(struct rpcnet_reader *r) {
  if (r->depth == RPCNET_DEPTH_MAX)
    rpcnet_reader_fail(r, "values are nested more than 1,000 deep");
  r->depth += r->status == RPCNET_OK;
  return r->status == RPCNET_OK;
}

static inline void rpcnet_get_leave(struct rpcnet_reader *r) { r->depth--; }

/* Makes NAME_size, NAME_put and NAME_get fit into a struct rpcnet_type. */
#define RPCNET_BINCODE_DEFINE(name)                                                                \
  static size_t name##_any_size(const void *v, bool *wrong) { return name##_size(v, wrong); }      \
  static void name##_any_put(uint8_t *p, const void *v) { name##_put(p, v); }                      \
  static void name##_any_get(struct rpcnet_reader *r, void *v) { name##_get(r, v); }
#define RPCNET_BINCODE(name)                                                                       \
  .bincode_size = name##_any_size, .bincode_put = name##_any_put, .bincode_get = name##_any_get
