/* lib/codec/bincode.c: the codec rpcnet_bincode. include/rpcnet/bincode.h has the format. */
#include "codec/form.h"

static void encode(struct rn_out *out, const struct rpcnet_type *type, const void *value) {
  bool wrong = false;
  if (type->bincode_size == NULL) {
    rn_bincode_table_put(out, type, value);
    return;
  }
  out->len = type->bincode_size(value, &wrong);
  if (wrong)
    out->wrong = "the value has an unknown tag, a Box that is NULL, a char that is not Unicode, a "
                 "NonZero that is 0, a CString with a NUL, or a time that is out of range";
  else if (out->len > 0 && out->len <= out->cap)
    type->bincode_put(out->buf, value);
}

/* Bytes after the value are allowed, as in bincode::deserialize. */
static void decode(struct rpcnet_reader *r, const struct rpcnet_type *type, void *value,
                   struct rpcnet_why *why) {
  const size_t len = (size_t)(r->end - r->at);
  if (type->bincode_get == NULL)
    rn_bincode_table_get(r, type, value);
  else
    type->bincode_get(r, value);
  if (r->status == RPCNET_ERROR)
    rn_codec_why(why, "after %zu of %zu bytes: %s", len - r->left_bytes, len, r->wrong);
}

const struct rpcnet_codec rpcnet_bincode = { encode, decode, .memory_per_byte = 2 };
