/* lib/codec/bincode_table.c: bincode for a type that has only its table, and no compiled functions.
 * The bytes are those of tools/rpcnet-gen/src/write/bincode.rs. */
#include "codec/form.h"

#define DEPTH_MAX (4 * RPCNET_DEPTH_MAX) /* as in model_read.c: each Option and Box counts */
/* A type may take many steps and no bytes. So the steps for a message are limited, too. */
#define STEPS_LEAST    (UINT64_C(1) << 23)
#define STEPS_PER_BYTE 256u

static bool is_number(const struct rpcnet_type *type) {
  return type->kind == RPCNET_KIND_UINT || type->kind == RPCNET_KIND_INT ||
         type->kind == RPCNET_KIND_FLOAT;
}

/* ---- encode ---- */

static void put(struct rn_out *out, const struct rpcnet_type *type, const uint8_t *value,
                uint32_t depth);

static void put_items(struct rn_out *out, const struct rpcnet_type *type, const uint8_t *value,
                      uint32_t depth) {
  const struct rn_items all = rn_codec_items(type, value);
  const uint64_t len = all.len;
  if (type->kind != RPCNET_KIND_ARRAY || type->binary)
    rn_out_put(out, &len, sizeof(len));
  if (type->item == NULL || is_number(type->item)) {
    rn_out_put(out, all.items, all.len * (type->item != NULL ? type->item->size : 1));
    return;
  }
  for (size_t i = 0; i < all.len; i++)
    put(out, type->item, all.items + i * type->item->size, depth);
}

static void put_char(struct rn_out *out, uint32_t c) {
  uint8_t text[4];
  const size_t len = (size_t)(rpcnet_put_char(text, c) - text);
  if (len == 0)
    out->wrong = "the value has a char that is not Unicode";
  for (size_t i = 0; i < len; i++)
    rn_out_char(out, (char)text[i]);
}

static void put_variant(struct rn_out *out, const struct rpcnet_type *type, const uint8_t *value,
                        uint32_t depth) {
  const struct rpcnet_member *m = rn_codec_variant(type, value);
  rn_out_put(out, value, sizeof(uint32_t));
  if (m == NULL)
    out->wrong = "the value has a tag that its enum does not have";
  else if (m->type != NULL)
    put(out, m->type, value + m->offset, depth);
}

static void put(struct rn_out *out, const struct rpcnet_type *type, const uint8_t *value,
                uint32_t depth) {
  if (++depth > 2 * DEPTH_MAX)
    out->wrong = "the value is nested too deep, or its pointers make a circle";
  if (out->wrong != NULL)
    return;
  switch (type->kind) {
  case RPCNET_KIND_UNIT:
    break;
  case RPCNET_KIND_BOOL:
  case RPCNET_KIND_UINT:
  case RPCNET_KIND_INT:
  case RPCNET_KIND_FLOAT:
    rn_out_put(out, value, type->size);
    break;
  case RPCNET_KIND_CHAR:
    put_char(out, *(const uint32_t *)value);
    break;
  case RPCNET_KIND_STRING:
  case RPCNET_KIND_BYTES:
  case RPCNET_KIND_SEQ:
  case RPCNET_KIND_SET:
  case RPCNET_KIND_MAP:
  case RPCNET_KIND_ARRAY:
    put_items(out, type, value, depth);
    break;
  case RPCNET_KIND_OPTION:
    rn_out_put(out, value, 1);
    if (*value != 0)
      put(out, type->item, value + type->item_offset, depth);
    break;
  case RPCNET_KIND_BOX:
    if (*(const void *const *)value != NULL)
      put(out, type->item, *(const void *const *)value, depth);
    else
      out->wrong = "the value has a Box that is NULL";
    break;
  case RPCNET_KIND_UNIT_STRUCT:
  case RPCNET_KIND_TUPLE:
  case RPCNET_KIND_STRUCT:
    for (size_t i = 0; i < type->count; i++)
      put(out, type->members[i].type, value + type->members[i].offset, depth);
    break;
  case RPCNET_KIND_ENUM:
    put_variant(out, type, value, depth);
    break;
  case RPCNET_KIND_FORM:
    rn_form_bincode(out, type, value);
    break;
  }
}

void rn_bincode_table_put(struct rn_out *out, const struct rpcnet_type *type, const void *value) {
  put(out, type, value, 0);
}

/* ---- decode ---- */

struct getting {
  struct rpcnet_reader *r;
  uint64_t steps_left;
};

static void get(struct getting *g, const struct rpcnet_type *type, uint8_t *value, uint32_t depth);

/* Less than a value of the type takes, or as much. */
static size_t least_bytes(const struct rpcnet_type *type) {
  if (is_number(type))
    return type->size;
  return type->kind != RPCNET_KIND_UNIT && type->kind != RPCNET_KIND_ARRAY &&
         (type->kind < RPCNET_KIND_BOX || type->kind > RPCNET_KIND_STRUCT);
}

static void get_items(struct getting *g, const struct rpcnet_type *type, uint8_t *value,
                      uint32_t depth) {
  const struct rpcnet_type *item = type->item;
  uint8_t *items = value;
  size_t len = type->count;
  if (type->kind != RPCNET_KIND_ARRAY) {
    items = rpcnet_get_items(g->r, &len, least_bytes(item), item->size);
    memcpy(value, &(struct rn_items){ items, len }, sizeof(struct rn_items));
  } else if (type->binary) {
    rpcnet_get_length(g->r, len);
  }
  if (is_number(item)) {
    rpcnet_get_copy(g->r, items, len * item->size);
    return;
  }
  for (size_t i = 0; i < len && g->r->status == RPCNET_OK; i++)
    get(g, item, items + i * item->size, depth);
}

static void get_variant(struct getting *g, const struct rpcnet_type *type, uint8_t *value,
                        uint32_t depth) {
  *(uint32_t *)value = rpcnet_get_u32(g->r);
  const struct rpcnet_member *m = rn_codec_variant(type, value);
  if (m == NULL)
    rpcnet_reader_fail(g->r, "an enum has no variant with this tag");
  else if (m->type != NULL)
    get(g, m->type, value + m->offset, depth);
}

static void get(struct getting *g, const struct rpcnet_type *type, uint8_t *value, uint32_t depth) {
  struct rpcnet_reader *r = g->r;
  if (++depth > DEPTH_MAX)
    rpcnet_reader_fail(r, "values are nested more than 1,000 deep");
  if (g->steps_left-- == 0)
    rpcnet_reader_fail(r, "the value has far more parts than bytes");
  if (r->status != RPCNET_OK)
    return;
  switch (type->kind) {
  case RPCNET_KIND_UNIT:
    *value = 0;
    break;
  case RPCNET_KIND_BOOL:
    *value = rpcnet_get_bool(r);
    break;
  case RPCNET_KIND_UINT:
  case RPCNET_KIND_INT:
  case RPCNET_KIND_FLOAT:
    rpcnet_get_copy(r, value, type->size);
    break;
  case RPCNET_KIND_CHAR:
    *(uint32_t *)value = rpcnet_get_char(r);
    break;
  case RPCNET_KIND_STRING:
    *(struct rpcnet_str *)value = rpcnet_get_string(r);
    break;
  case RPCNET_KIND_BYTES:
    *(struct rpcnet_bytes *)value = rpcnet_get_bytes(r);
    break;
  case RPCNET_KIND_SEQ:
  case RPCNET_KIND_SET:
  case RPCNET_KIND_MAP:
  case RPCNET_KIND_ARRAY:
    get_items(g, type, value, depth);
    break;
  case RPCNET_KIND_OPTION:
    *value = rpcnet_get_bool(r);
    if (*value != 0)
      get(g, type->item, value + type->item_offset, depth);
    else
      memset(value, 0, type->size);
    break;
  case RPCNET_KIND_BOX:
    *(void **)value = rpcnet_get_memory(r, 1, type->item->size);
    if (*(void **)value != NULL)
      get(g, type->item, *(void **)value, depth);
    break;
  case RPCNET_KIND_UNIT_STRUCT:
  case RPCNET_KIND_TUPLE:
  case RPCNET_KIND_STRUCT:
    for (size_t i = 0; i < type->count && r->status == RPCNET_OK; i++)
      get(g, type->members[i].type, value + type->members[i].offset, depth);
    break;
  case RPCNET_KIND_ENUM:
    get_variant(g, type, value, depth);
    break;
  case RPCNET_KIND_FORM:
    rpcnet_form_get(r, type, value);
    break;
  }
}

void rn_bincode_table_get(struct rpcnet_reader *r, const struct rpcnet_type *type, void *value) {
  struct getting g = { r, STEPS_LEAST + STEPS_PER_BYTE * (uint64_t)(r->end - r->at) };
  get(&g, type, value, 0);
}
