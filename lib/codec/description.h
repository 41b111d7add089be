/* lib/codec/description.h: types that are known only at run time.
 *
 * Reads the description of a method (docs/reference/describe.md), and lays its types out in memory
 * as rpcnet/codec.h describes. All functions and codecs of that header work with them. A
 * description may come from a server, so any bytes are safe. */
#pragma once
#include "codec/codec.h"

#define RN_DESCRIPTION_BYTES_MAX       (1u << 20)
#define RN_DESCRIPTION_DEPTH_MAX       1000u      /* types inside types */
#define RN_DESCRIPTION_NAME_BYTES_MAX  255u       /* of a type, a field or a variant */
#define RN_DESCRIPTION_VALUE_BYTES_MAX (2u << 20) /* in memory, without what it points to */

enum rn_description_flags {
  /* The types for JSON that a person writes or reads. An unknown field is an error, and so is a
   * number that is too large for f32. A map whose keys JSON cannot write is a list of pairs. The
   * layout in memory is the same, so a value can be read with one set of types and written with the
   * other. */
  RN_DESCRIPTION_FOR_PEOPLE = 1,
  /* The text is part of the program, so it may have any length. */
  RN_DESCRIPTION_OWN = 2,
};

/* An entry of "types". */
struct rn_described_type {
  struct rpcnet_type type;
  const char *docs;         /* NULL: none */
  const char **member_docs; /* for each member; each may be NULL */
};

struct rn_description {
  /* All NULL or false in a text without "method", which has only types. */
  const char *method, *docs, *codec_name;
  const struct rpcnet_codec *codec;
  const struct rpcnet_type *request, *response, *error; /* of a stream: its items */
  bool idempotent, takes_stream, gives_stream;
  bool response_is_result; /* response is an enum of two variants with values, Ok and Err */

  const struct rpcnet_type **values; /* the types that the list "values" names */
  size_t value_count;
  struct rn_described_type *types;
  size_t type_count;
};

/* Returns the description, which does not point into text. Returns NULL and fills in why if the
 * text is no description, or is above a limit. The time is linear in len. */
struct rn_description *rn_description_new(const void *text, size_t len, unsigned int flags,
                                          struct rpcnet_why *why);
void rn_description_free(struct rn_description *d); /* NULL is fine */

/* The name of a type in Rust, such as "u8" or "Duration", if the type is one that needs no entry in
 * "types". Else NULL. */
const char *rn_description_rust_name(const struct rpcnet_type *type);

/* debug_read.c: reads the text that {:?} gives for a value, as in the error of a typed method.
 * Returns the value, for free(). NULL: rpcnet_format gives this text for no value that was found,
 * for example because it was cut. Characters beyond ASCII may be escaped or not. */
void *rn_debug_read(const struct rpcnet_type *type, const char *text, size_t len);
