/* lib/codec/model.h: serde's data model, for formats that describe themselves.
 *
 * Such a format has only nil, bool, numbers, texts, arrays and maps. model_write.c turns a C value
 * into these, and model_read.c turns them into a C value:
 *
 *   None, ()            nil            struct             map by name, or array
 *   Some(x), Box, New(x)  x            variant Name       "Name"
 *   tuple, Vec, set     array          variant Name(...)  { "Name": its value }
 */
#pragma once
#include "codec/codec.h"

/* ---- read ---- */

enum rn_node_kind {
  RN_NODE_NIL,
  RN_NODE_BOOL,
  RN_NODE_UINT,
  RN_NODE_INT,
  RN_NODE_FLOAT,
  RN_NODE_DIGITS, /* the text of a number that 64 bits cannot hold */
  RN_NODE_STRING,
  RN_NODE_BINARY,
  RN_NODE_ARRAY,
  RN_NODE_MAP,
};

/* A piece of a parsed message. */
struct rn_node {
  enum rn_node_kind kind;
  uint32_t len; /* bytes of data, or number of children: a map has two for each key */
  union {
    uint64_t uint; /* also a bool */
    int64_t sint;
    double real;
    const char *data;
    struct rn_node *children;
  };
};

/* Makes a value of the tree, whose depth is at most RPCNET_DEPTH_MAX. Takes memory from r. Reports
 * as the function `decode` of a codec does. Texts of the value point to those of the tree.
 * readable: as in struct rn_syntax. */
void rn_model_read(struct rpcnet_reader *r, const struct rn_node *root, bool readable,
                   const struct rpcnet_type *type, void *value, struct rpcnet_why *why);

/* ---- write ---- */

struct rn_writer {
  struct rn_out *out;
  const struct rn_syntax *syntax;
  bool in_key; /* of a map */
  uint32_t depth;
};

struct rn_syntax {
  bool names_fields;         /* a struct is a map; else an array */
  bool unit_struct_is_array; /* an empty one; else nil */
  bool readable;             /* serde's is_human_readable: addresses and Uuids are texts */
  void (*nil)(struct rn_writer *w);
  void (*boolean)(struct rn_writer *w, bool v);
  void (*integer)(struct rn_writer *w, struct rn_integer v, bool has_128_bits);
  void (*real)(struct rn_writer *w, double v, bool single);
  void (*string)(struct rn_writer *w, const char *data, size_t len);
  void (*binary)(struct rn_writer *w, const uint8_t *data, size_t len); /* NULL: as an array */
  void (*open)(struct rn_writer *w, bool map, size_t count);
  /* Characters between two items, and after a key, and at the end of an array and of a map. A
   * format has all four or none. */
  char comma, colon, array_end, map_end;
};

/* Writes a value in a syntax. */
void rn_model_write(struct rn_out *out, const struct rn_syntax *syntax,
                    const struct rpcnet_type *type, const void *value);

static inline const char *rn_model_name(const struct rpcnet_member *m) {
  return m->wire_name != NULL ? m->wire_name : m->name;
}
