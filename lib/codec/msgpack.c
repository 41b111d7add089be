/* lib/codec/msgpack.c: the codec rpcnet_msgpack, by msgpack-c.
 *
 * The library's parser is a template, which is filled in here. Its ready-made msgpack_unpack would
 * allocate whatever a length claims, and stops at a depth of 32. */
#define MSGPACK_EMBED_STACK_SIZE RPCNET_DEPTH_MAX
#include "codec/model.h"

#include <msgpack.h>
#include <msgpack/unpack_define.h>

/* ---- write ---- */

static int append(void *out, const char *data, size_t len) {
  rn_out_put(out, data, len);
  return 0;
}

#define PACKER(w) (&(msgpack_packer){ .data = (w)->out, .callback = append })

static void put_nil(struct rn_writer *w) { msgpack_pack_nil(PACKER(w)); }

static void put_boolean(struct rn_writer *w, bool v) {
  (void)(v ? msgpack_pack_true(PACKER(w)) : msgpack_pack_false(PACKER(w)));
}

static void put_integer(struct rn_writer *w, struct rn_integer v, bool has_128_bits) {
  const rpcnet_u128 bits = v.negative ? -v.magnitude : v.magnitude;
  if (has_128_bits) {
    msgpack_pack_bin(PACKER(w), sizeof(bits));
    for (int shift = 120; shift >= 0; shift -= 8)
      rn_out_char(w->out, (char)(bits >> shift));
  } else if (v.negative) {
    msgpack_pack_int64(PACKER(w), (int64_t)bits);
  } else {
    msgpack_pack_uint64(PACKER(w), (uint64_t)bits);
  }
}

static void put_real(struct rn_writer *w, double v, bool single) {
  (void)(single ? msgpack_pack_float(PACKER(w), (float)v) : msgpack_pack_double(PACKER(w), v));
}

static void check_len(struct rn_writer *w, size_t len) {
  if (len > UINT32_MAX)
    w->out->wrong = "a length in MessagePack has at most 32 bits";
}

static void put_string(struct rn_writer *w, const char *data, size_t len) {
  check_len(w, len);
  msgpack_pack_str_with_body(PACKER(w), data, len);
}

static void put_binary(struct rn_writer *w, const uint8_t *data, size_t len) {
  check_len(w, len);
  msgpack_pack_bin_with_body(PACKER(w), data, len);
}

static void put_open(struct rn_writer *w, bool map, size_t count) {
  check_len(w, count);
  (void)(map ? msgpack_pack_map(PACKER(w), count) : msgpack_pack_array(PACKER(w), count));
}

static void encode(struct rn_out *out, const struct rpcnet_type *type, const void *value) {
  static const struct rn_syntax syntax = {
    .unit_struct_is_array = true,
    .nil = put_nil,
    .boolean = put_boolean,
    .integer = put_integer,
    .real = put_real,
    .string = put_string,
    .binary = put_binary,
    .open = put_open,
  };
  rn_model_write(out, &syntax, type, value);
}

/* ---- read: what the template calls. Each returns 0, or a negative number to stop. ---- */

struct parse {
  struct rpcnet_reader *r;
  size_t nodes_left; /* each node takes a byte of the message at least */
};

static struct rn_node on_root(struct parse *p) {
  (void)p;
  return (struct rn_node){ .kind = RN_NODE_NIL };
}

static int set(struct parse *p, struct rn_node *n, struct rn_node to) {
  (void)p;
  *n = to;
  return 0;
}

#define ON_NUMBER(name, type, node_kind, field)                                                    \
  static int on_##name(struct parse *p, type v, struct rn_node *n) {                               \
    return set(p, n, (struct rn_node){ node_kind, .field = v });                                   \
  }
ON_NUMBER(uint8, uint8_t, RN_NODE_UINT, uint)
ON_NUMBER(uint16, uint16_t, RN_NODE_UINT, uint)
ON_NUMBER(uint32, uint32_t, RN_NODE_UINT, uint)
ON_NUMBER(uint64, uint64_t, RN_NODE_UINT, uint)
ON_NUMBER(int8, int8_t, RN_NODE_INT, sint)
ON_NUMBER(int16, int16_t, RN_NODE_INT, sint)
ON_NUMBER(int32, int32_t, RN_NODE_INT, sint)
ON_NUMBER(int64, int64_t, RN_NODE_INT, sint)
ON_NUMBER(float, float, RN_NODE_FLOAT, real)
ON_NUMBER(double, double, RN_NODE_FLOAT, real)

static int on_nil(struct parse *p, struct rn_node *n) { return set(p, n, on_root(p)); }

static int on_true(struct parse *p, struct rn_node *n) {
  return set(p, n, (struct rn_node){ RN_NODE_BOOL, .uint = 1 });
}

static int on_false(struct parse *p, struct rn_node *n) {
  return set(p, n, (struct rn_node){ RN_NODE_BOOL, .uint = 0 });
}

static int on_str(struct parse *p, const char *base, const char *data, unsigned len,
                  struct rn_node *n) {
  return set(p, n, (struct rn_node){ RN_NODE_STRING, len, .data = len > 0 ? data : base });
}

static int on_bin(struct parse *p, const char *base, const char *data, unsigned len,
                  struct rn_node *n) {
  return set(p, n, (struct rn_node){ RN_NODE_BINARY, len, .data = len > 0 ? data : base });
}

static int on_ext(struct parse *p, const char *base, const char *data, unsigned len,
                  struct rn_node *n) {
  (void)base, (void)data, (void)len, (void)n;
  rpcnet_reader_fail(p->r, "extension types are not supported");
  return -1;
}

static int on_children(struct parse *p, enum rn_node_kind kind, size_t count, struct rn_node *n) {
  if (count > p->nodes_left)
    rpcnet_reader_fail(p->r, "a length is greater than the data can hold");
  else
    p->nodes_left -= count;
  *n = (struct rn_node){ kind, .children = rpcnet_get_memory(p->r, count, sizeof(*n)) };
  return n->children != NULL ? 0 : -1;
}

static int on_array(struct parse *p, unsigned count, struct rn_node *n) {
  return on_children(p, RN_NODE_ARRAY, count, n);
}

static int on_map(struct parse *p, unsigned count, struct rn_node *n) {
  return on_children(p, RN_NODE_MAP, 2 * (size_t)count, n);
}

static int on_array_item(struct parse *p, struct rn_node *n, struct rn_node item) {
  return set(p, &n->children[n->len++], item);
}

static int on_map_item(struct parse *p, struct rn_node *n, struct rn_node key,
                       struct rn_node value) {
  on_array_item(p, n, key);
  return on_array_item(p, n, value);
}

#define msgpack_unpack_struct(name)     struct parser##name
#define msgpack_unpack_func(type, name) static inline type parser##name
#define msgpack_unpack_callback(name)   on##name
#define msgpack_unpack_object           struct rn_node
#define msgpack_unpack_user             struct parse
#include <msgpack/unpack_template.h>

/* Bytes after the value are allowed, as in rmp_serde::from_slice. */
static void decode(struct rpcnet_reader *r, const struct rpcnet_type *type, void *value,
                   struct rpcnet_why *why) {
  const size_t len = (size_t)(r->end - r->at);
  struct parser_context parser;
  size_t at = 0;
  parser.user = (struct parse){ r, len < UINT32_MAX ? len : UINT32_MAX };
  parser_init(&parser);
  const int result = parser_execute(&parser, (const char *)r->at, len, &at);
  if (result > 0) {
    const struct rn_node root = parser_data(&parser);
    rn_model_read(r, &root, false, type, value, why);
    return;
  }
  rpcnet_reader_fail(r, result == 0 ? "the data ends too early"
                        : result == MSGPACK_UNPACK_NOMEM_ERROR
                            ? "values are nested more than 1,000 deep"
                            : "not MessagePack");
  if (r->status == RPCNET_ERROR)
    rn_codec_why(why, "after %zu of %zu bytes: %s", at, len, r->wrong);
}

const struct rpcnet_codec rpcnet_msgpack = { encode, decode, .memory_per_byte = 20 };
