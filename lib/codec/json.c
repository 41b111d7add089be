/* lib/codec/json.c: the codec rpcnet_json (RFC 8259).
 *
 * yyjson parses, and finds the digits of a double. The rest of the text is written here, because
 * yyjson's differs from serde_json's: capitals in \u001F, other exponents, no floats of 32 bits. */
#include <math.h>
#include <yyjson.h>

#include "codec/decimal.h"
#include "codec/model.h"

/* ---- write ---- */

static void refuse_as_key(struct rn_writer *w) {
  if (w->in_key)
    w->out->wrong = "a key in JSON must be a string, an integer, a bool or a variant without value";
}

static void quote_key(struct rn_writer *w) {
  if (w->in_key)
    rn_out_char(w->out, '"');
}

static void put_nil(struct rn_writer *w) {
  refuse_as_key(w);
  rn_out_text(w->out, "null");
}

static void put_boolean(struct rn_writer *w, bool v) {
  quote_key(w);
  rn_out_text(w->out, v ? "true" : "false");
  quote_key(w);
}

static void put_integer(struct rn_writer *w, struct rn_integer v, bool has_128_bits) {
  (void)has_128_bits;
  quote_key(w);
  rn_integer_put(w->out, v);
  quote_key(w);
}

static struct rn_decimal shortest(double v, bool single) {
  _Alignas(16) char pool[512];
  yyjson_alc alc;
  yyjson_mut_val number = { 0 };
  const char *text = NULL;
  if (!single && yyjson_alc_pool_init(&alc, pool, sizeof(pool)) && yyjson_mut_set_real(&number, v))
    text = yyjson_mut_val_write_opts(&number, 0, &alc, NULL, NULL);
  return text != NULL ? rn_decimal_parse(text) : rn_decimal_shortest(v, single, RN_TIE_EVEN);
}

static void put_real(struct rn_writer *w, double v, bool single) {
  refuse_as_key(w);
  if (!isfinite(v)) {
    put_nil(w);
    return;
  }
  const struct rn_decimal d = shortest(v, single);
  rn_decimal_put(w->out, &d, single ? -6 : -5, single ? 12 : 15, true);
}

static void put_string(struct rn_writer *w, const char *data, size_t len) {
  static const char letters[] = {
    ['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f', ['\r'] = 'r', ['"'] = '"', ['\\'] = '\\'
  };
  static const char hex[] = "0123456789abcdef";
  size_t done = 0;
  rn_out_char(w->out, '"');
  for (size_t i = 0; i < len; i++) {
    const uint8_t c = (uint8_t)data[i];
    if (c >= ' ' && c != '"' && c != '\\')
      continue;
    const char escape[] = {
      '\\', letters[c] ? letters[c] : 'u', '0', '0', hex[c >> 4], hex[c & 15]
    };
    rn_out_put(w->out, data + done, i - done);
    for (size_t k = 0; k < (letters[c] ? 2 : sizeof(escape)); k++)
      rn_out_char(w->out, escape[k]);
    done = i + 1;
  }
  if (done < len)
    rn_out_put(w->out, data + done, len - done);
  rn_out_char(w->out, '"');
}

static void put_open(struct rn_writer *w, bool map, size_t count) {
  (void)count;
  refuse_as_key(w);
  rn_out_char(w->out, map ? '{' : '[');
}

static void encode(struct rn_out *out, const struct rpcnet_type *type, const void *value) {
  static const struct rn_syntax syntax = {
    .names_fields = true,
    .readable = true,
    .nil = put_nil,
    .boolean = put_boolean,
    .integer = put_integer,
    .real = put_real,
    .string = put_string,
    .open = put_open,
    .comma = ',',
    .colon = ':',
    .array_end = ']',
    .map_end = '}',
  };
  rn_model_write(out, &syntax, type, value);
}

/* ---- read ---- */

static void to_node(struct rpcnet_reader *r, yyjson_val *v, struct rn_node *n);

static void to_children(struct rpcnet_reader *r, yyjson_val *v, struct rn_node *n) {
  const bool map = yyjson_is_obj(v);
  n->kind = map ? RN_NODE_MAP : RN_NODE_ARRAY;
  n->len = map ? 2 * n->len : n->len;
  n->children = rpcnet_get_memory(r, n->len, sizeof(*n));
  if (!rpcnet_get_enter(r))
    return;
  size_t i, count;
  yyjson_val *key, *child;
  yyjson_arr_foreach(v, i, count, child) { to_node(r, child, &n->children[i]); }
  yyjson_obj_foreach(v, i, count, key, child) {
    to_node(r, key, &n->children[2 * i]);
    to_node(r, child, &n->children[2 * i + 1]);
  }
  rpcnet_get_leave(r);
}

static void to_node(struct rpcnet_reader *r, yyjson_val *v, struct rn_node *n) {
  *n = (struct rn_node){ RN_NODE_NIL, .len = (uint32_t)yyjson_get_len(v) };
  if (yyjson_is_ctn(v))
    to_children(r, v, n);
  else if (yyjson_is_str(v))
    *n = (struct rn_node){ RN_NODE_STRING, n->len, .data = yyjson_get_str(v) };
  else if (yyjson_is_uint(v))
    *n = (struct rn_node){ RN_NODE_UINT, .uint = yyjson_get_uint(v) };
  else if (yyjson_is_sint(v))
    *n = (struct rn_node){ RN_NODE_INT, .sint = yyjson_get_sint(v) };
  else if (yyjson_is_real(v))
    *n = (struct rn_node){ RN_NODE_FLOAT, .real = yyjson_get_real(v) };
  else if (yyjson_is_bool(v))
    *n = (struct rn_node){ RN_NODE_BOOL, .uint = yyjson_get_bool(v) };
  else if (yyjson_is_raw(v))
    *n = (struct rn_node){ RN_NODE_DIGITS, n->len, .data = yyjson_get_raw(v) };
}

/* yyjson takes the reader's memory as it needs it. That stays: the value's texts are in it. */
static void *parser_malloc(void *reader, size_t bytes) {
  return rpcnet_get_memory(reader, 1, bytes);
}

static void *parser_realloc(void *reader, void *old, size_t old_bytes, size_t bytes) {
  struct rpcnet_reader *r = reader;
  if ((size_t)(r->memory - (uint8_t *)old) < old_bytes + 16) /* the last one grows in place */
    r->memory = old;
  void *moved = rpcnet_get_memory(r, 1, bytes);
  return moved != NULL && moved != old ? memcpy(moved, old, old_bytes) : moved;
}

static void parser_free(void *reader, void *memory) {
  (void)reader;
  (void)memory;
}

static void decode(struct rpcnet_reader *r, const struct rpcnet_type *type, void *value,
                   struct rpcnet_why *why) {
  const size_t len = (size_t)(r->end - r->at);
  const yyjson_alc alc = { parser_malloc, parser_realloc, parser_free, r };
  yyjson_read_err err;
  struct rn_node root;
  yyjson_doc *doc =
      yyjson_read_opts((char *)(uintptr_t)r->at, len, YYJSON_READ_BIGNUM_AS_RAW, &alc, &err);
  if (r->status != RPCNET_OK)
    return;
  if (doc == NULL) {
    r->status = RPCNET_ERROR;
    rn_codec_why(why, "after %zu of %zu bytes: not JSON: %s", err.pos, len, err.msg);
    return;
  }
  to_node(r, yyjson_doc_get_root(doc), &root);
  if (r->status == RPCNET_OK)
    rn_model_read(r, &root, true, type, value, why);
  else if (r->status == RPCNET_ERROR)
    rn_codec_why(why, "%s", r->wrong);
}

const struct rpcnet_codec rpcnet_json = { encode, decode, .memory_per_byte = 24 };
