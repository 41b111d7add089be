/* lib/codec/model_write.c */
#include "codec/form.h"
#include "codec/model.h"

static void put(struct rn_writer *w, const struct rpcnet_type *type, const uint8_t *value);

static void mark(struct rn_writer *w, char c) {
  if (c != '\0')
    rn_out_char(w->out, c);
}

static void put_name(struct rn_writer *w, const struct rpcnet_member *m) {
  const char *name = rn_model_name(m);
  w->syntax->string(w, name, strlen(name));
}

static void put_entry(struct rn_writer *w, const struct rpcnet_member *m, const uint8_t *entry) {
  const bool in_key = w->in_key;
  w->in_key = true;
  put(w, m[0].type, entry + m[0].offset);
  w->in_key = in_key;
  mark(w, w->syntax->colon);
  put(w, m[1].type, entry + m[1].offset);
}

static void put_items(struct rn_writer *w, const struct rpcnet_type *type, const uint8_t *value) {
  const struct rn_items all = rn_codec_items(type, value);
  const bool map = type->kind == RPCNET_KIND_MAP;
  if (type->binary && w->syntax->binary != NULL) {
    w->syntax->binary(w, all.items, all.len);
    return;
  }
  w->syntax->open(w, map, all.len);
  for (size_t i = 0; i < all.len; i++) {
    mark(w, i > 0 ? w->syntax->comma : '\0');
    if (type->kind == RPCNET_KIND_BYTES) /* serde has no special case for Vec<u8> */
      w->syntax->integer(w, (struct rn_integer){ all.items[i], false }, false);
    else if (map)
      put_entry(w, type->item->members, all.items + i * type->item->size);
    else
      put(w, type->item, all.items + i * type->item->size);
  }
  mark(w, map ? w->syntax->map_end : w->syntax->array_end);
}

static void put_fields(struct rn_writer *w, const struct rpcnet_type *type, const uint8_t *value) {
  const bool map = type->kind == RPCNET_KIND_STRUCT && w->syntax->names_fields;
  w->syntax->open(w, map, type->count);
  for (size_t i = 0; i < type->count; i++) {
    const struct rpcnet_member *m = &type->members[i];
    mark(w, i > 0 ? w->syntax->comma : '\0');
    if (map) {
      put_name(w, m);
      mark(w, w->syntax->colon);
    }
    put(w, m->type, value + m->offset);
  }
  mark(w, map ? w->syntax->map_end : w->syntax->array_end);
}

static void put_variant(struct rn_writer *w, const struct rpcnet_member *m, const uint8_t *value) {
  if (m == NULL) {
    w->out->wrong = "the value has a tag that its enum does not have";
  } else if (m->type == NULL) {
    put_name(w, m);
  } else {
    w->syntax->open(w, true, 1);
    put_name(w, m);
    mark(w, w->syntax->colon);
    put(w, m->type, value + m->offset);
    mark(w, w->syntax->map_end);
  }
}

static void put_char(struct rn_writer *w, uint32_t c) {
  uint8_t text[4];
  const size_t len = (size_t)(rpcnet_put_char(text, c) - text);
  if (len == 0)
    w->out->wrong = "the value has a char that is not Unicode";
  w->syntax->string(w, (const char *)text, len);
}

static void put_form(struct rn_writer *w, const struct rpcnet_form *form, const uint8_t *value) {
  char text[RN_FORM_TEXT_BYTES];
  w->out->wrong = rn_form_wrong(form, value);
  if (w->out->wrong == NULL && rn_form_is_text(form, w->syntax->readable))
    w->syntax->string(w, text, rn_form_text(form, value, text));
  else if (w->out->wrong == NULL)
    put(w, form->shape, value);
}

static void put_kind(struct rn_writer *w, const struct rpcnet_type *type, const uint8_t *value) {
  const struct rn_syntax *s = w->syntax;
  switch (type->kind) {
  case RPCNET_KIND_UNIT:
    s->nil(w);
    break;
  case RPCNET_KIND_BOOL:
    s->boolean(w, *value != 0);
    break;
  case RPCNET_KIND_UINT:
  case RPCNET_KIND_INT:
    s->integer(w, rn_codec_integer(type, value), type->size == sizeof(rpcnet_u128));
    break;
  case RPCNET_KIND_FLOAT:
    s->real(w, rn_codec_float(type, value), type->size == sizeof(float));
    break;
  case RPCNET_KIND_CHAR:
    put_char(w, *(const uint32_t *)value);
    break;
  case RPCNET_KIND_STRING:
    s->string(w, ((const struct rpcnet_str *)value)->data, ((const struct rpcnet_str *)value)->len);
    break;
  case RPCNET_KIND_BYTES:
  case RPCNET_KIND_SEQ:
  case RPCNET_KIND_SET:
  case RPCNET_KIND_MAP:
  case RPCNET_KIND_ARRAY:
    put_items(w, type, value);
    break;
  case RPCNET_KIND_OPTION:
    if (*value)
      put(w, type->item, value + type->item_offset);
    else
      s->nil(w);
    break;
  case RPCNET_KIND_BOX:
    if (*(const void *const *)value != NULL)
      put(w, type->item, *(const void *const *)value);
    else
      w->out->wrong = "the value has a Box that is NULL";
    break;
  case RPCNET_KIND_UNIT_STRUCT:
    if (s->unit_struct_is_array)
      put_fields(w, type, value);
    else
      s->nil(w);
    break;
  case RPCNET_KIND_TUPLE:
  case RPCNET_KIND_STRUCT:
    if (type->transparent)
      put(w, type->members[0].type, value);
    else
      put_fields(w, type, value);
    break;
  case RPCNET_KIND_ENUM:
    put_variant(w, rn_codec_variant(type, value), value);
    break;
  case RPCNET_KIND_FORM:
    put_form(w, type->form, value);
    break;
  }
}

static void put(struct rn_writer *w, const struct rpcnet_type *type, const uint8_t *value) {
  if (w->depth == 8 * RPCNET_DEPTH_MAX)
    w->out->wrong = "the value is nested too deep, or its pointers make a circle";
  if (w->out->wrong != NULL)
    return;
  w->depth++;
  put_kind(w, type, value);
  w->depth--;
}

void rn_model_write(struct rn_out *out, const struct rn_syntax *syntax,
                    const struct rpcnet_type *type, const void *value) {
  put(&(struct rn_writer){ .out = out, .syntax = syntax }, type, value);
}
