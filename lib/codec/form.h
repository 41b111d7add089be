/* lib/codec/form.h: types whose Serialize is written by hand in Rust, such as Duration or Uuid.
 *
 * Such a type has a shape, a text, or both. The shape describes the same memory with the plain
 * kinds. A type that has both is a text in JSON, and has its shape in the binary formats.
 *
 *   form.c         what all share; their bincode
 *   form_std.c     Duration, SystemTime, NonZero
 *   form_net.c     addresses
 *   form_bytes.c   Bytes, CString, Uuid
 *   form_chrono.c  dates and times
 *
 * tools/rpcnet-gen/src/read/known.rs gives them their names in Rust. */
#pragma once
#include "codec/codec.h"

#define RN_FORM_TEXT_BYTES  64u /* the longest text, a SocketAddrV6, has 58 */
#define RN_FORM_VALUE_BYTES 32u /* of a type that has a text */
#define RN_NANOS_PER_SEC    1000000000u

/* The rest of a text. */
struct rn_scan {
  const char *at, *end;
};

/* Each field may be NULL. `write`, `parse` and `bad_text` go together. */
struct rpcnet_form {
  const struct rpcnet_type *shape;
  void (*write)(struct rn_out *out, const void *value);
  bool (*parse)(struct rn_scan *s, void *value); /* value begins as zeros; text may follow */
  const char *bad_text;                          /* the error of `parse` */
  const char *(*wrong)(const void *value);       /* why Rust cannot have this value, or NULL */
  void (*settle)(void *value);                   /* what Rust does to a shape that it has read */
  void (*debug)(struct rn_out *out, const void *value); /* NULL: the text, or else the shape */
};

/* Defines rpcnet_NAME_type. The fields of its form follow the type in C. */
#define RN_FORM(name, c_type, ...)                                                                 \
  const struct rpcnet_type rpcnet_##name##_type = {                                                \
    .kind = RPCNET_KIND_FORM,                                                                      \
    .size = sizeof(c_type),                                                                        \
    .form = &(const struct rpcnet_form){ __VA_ARGS__ },                                            \
  }

/* The address of a shape; that of an integer; that of a shape with two members. */
#define RN_SHAPE(shape_kind, c_type, ...)                                                          \
  (&(const struct rpcnet_type){                                                                    \
      .kind = RPCNET_KIND_##shape_kind, .size = sizeof(c_type), __VA_ARGS__ })
#define RN_SHAPE_INTEGER(shape_kind, c_type) RN_SHAPE(shape_kind, c_type, .count = 0)
#define RN_SHAPE_PAIR(shape_kind, c_type, list, ...)                                               \
  RN_SHAPE(shape_kind, c_type, .count = 2, .members = (list), __VA_ARGS__)

/* Whether a format has the text of the type. readable: serde's is_human_readable. */
static inline bool rn_form_is_text(const struct rpcnet_form *form, bool readable) {
  return form->write != NULL && (readable || form->shape == NULL);
}

/* Returns why Rust cannot have this value, or NULL. */
const char *rn_form_wrong(const struct rpcnet_form *form, const void *value);

/* Finishes a value whose shape was read. Returns as rn_form_wrong does. */
const char *rn_form_settle(const struct rpcnet_form *form, void *value);

/* Writes the text of a value that is not wrong, without a NUL. Returns its length. */
size_t rn_form_text(const struct rpcnet_form *form, const void *value,
                    char text[RN_FORM_TEXT_BYTES]);

/* Writes a value in bincode, or sets out->wrong. */
void rn_form_bincode(struct rn_out *out, const struct rpcnet_type *type, const void *value);

/* Writes a number in base 10 or 16, filled up with zeros to `width` digits (20 at most). */
void rn_out_digits(struct rn_out *out, uint64_t v, unsigned int base, unsigned int width);

/* Writes a character as {:?} does within these quotes. */
void rn_out_debug_char(struct rn_out *out, uint32_t c, char quote);
/* Takes `word` if it comes next. */
bool rn_scan_word(struct rn_scan *s, const char *word);

/* Takes up to `most` digits of base 10 or 16, and sets *v. Returns how many there were. A number
 * beyond 64 bits gives UINT64_MAX. */
size_t rn_scan_digits(struct rn_scan *s, unsigned int base, size_t most, uint64_t *v);
