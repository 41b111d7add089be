/* lib/codec/debug.c: a value as #[derive(Debug)] prints it. A service's errors travel as this text.
 *
 * What Rust cannot have, such as an unknown tag, is printed in angle brackets. */
#include <math.h>

#include "codec/codec.h"
#include "codec/decimal.h"
#include "codec/form.h"
#include "util/text.h"

static const struct {
  uint32_t first, last;
} escaped[] = {
#include "escaped.inc"
};

static bool is_escaped(uint32_t c) {
  size_t low = 0, high = sizeof(escaped) / sizeof(escaped[0]) - 1;
  while (low < high) {
    const size_t middle = (low + high) / 2;
    if (escaped[middle].last < c)
      low = middle + 1;
    else
      high = middle;
  }
  return escaped[low].first <= c;
}

void rn_out_debug_char(struct rn_out *out, uint32_t c, char quote) {
  const char letter = c == '\0' ? '0' : c == '\t' ? 't' : c == '\r' ? 'r' : c == '\n' ? 'n' : '\0';
  char text[16];
  if (letter != '\0' || c == '\\' || c == (uint32_t)quote) {
    rn_out_char(out, '\\');
    rn_out_char(out, letter != '\0' ? letter : (char)c);
  } else if (is_escaped(c)) {
    (void)snprintf(text, sizeof(text), "\\u{%x}", c);
    rn_out_text(out, text);
  } else {
    rn_out_put(out, text, (size_t)((char *)rpcnet_put_char((uint8_t *)text, c) - text));
  }
}

static void put_string(struct rn_out *out, struct rn_items s) {
  rn_out_char(out, '"');
  for (size_t at = 0; at < s.len;) {
    uint32_t c = 0xfffd; /* stands for a byte that is not UTF-8 */
    const size_t bytes = rn_text_char(s.items + at, s.len - at, &c);
    rn_out_debug_char(out, c, '"');
    at += bytes > 0 ? bytes : 1;
  }
  rn_out_char(out, '"');
}

static void put_float(struct rn_out *out, double v, bool single) {
  if (!isfinite(v)) {
    rn_out_text(out, isnan(v) ? "NaN" : v < 0 ? "-inf" : "inf");
    return;
  }
  const struct rn_decimal d = rn_decimal_shortest(v, single, RN_TIE_UP);
  rn_decimal_put(out, &d, -4, 15, false);
}

static void put(struct rn_out *out, const struct rpcnet_type *type, const uint8_t *value,
                uint32_t depth);

static void put_items(struct rn_out *out, const struct rpcnet_type *type, const uint8_t *value,
                      uint32_t depth) {
  static const struct rpcnet_type byte = { .kind = RPCNET_KIND_UINT, .size = 1 };
  const struct rpcnet_type *item = type->kind == RPCNET_KIND_BYTES ? &byte : type->item;
  const bool braces = type->kind == RPCNET_KIND_SET || type->kind == RPCNET_KIND_MAP;
  const struct rn_items all = rn_codec_items(type, value);
  rn_out_char(out, braces ? '{' : '[');
  for (size_t i = 0; i < all.len; i++) {
    const uint8_t *at = all.items + i * item->size;
    rn_out_text(out, i > 0 ? ", " : "");
    if (type->kind != RPCNET_KIND_MAP) {
      put(out, item, at, depth);
      continue;
    }
    put(out, item->members[0].type, at + item->members[0].offset, depth);
    rn_out_text(out, ": ");
    put(out, item->members[1].type, at + item->members[1].offset, depth);
  }
  rn_out_char(out, braces ? '}' : ']');
}

static void put_pattern(struct rn_out *out, const struct rpcnet_type *type, const uint8_t *value,
                        uint32_t depth) {
  const struct rpcnet_member *m = type->members;
  for (const char *c = type->pattern; *c != '\0'; c++) {
    if (*c != '$') {
      rn_out_char(out, *c);
      continue;
    }
    put(out, m->type, value + m->offset, depth);
    m++;
  }
}

static void put_form(struct rn_out *out, const struct rpcnet_form *form, const uint8_t *value,
                     uint32_t depth) {
  if (rn_form_wrong(form, value) != NULL)
    rn_out_text(out, "<not valid>");
  else if (form->debug != NULL)
    form->debug(out, value);
  else if (form->write != NULL)
    form->write(out, value);
  else
    put(out, form->shape, value, depth);
}

static void put_fields(struct rn_out *out, const struct rpcnet_type *type, const uint8_t *value,
                       uint32_t depth) {
  const bool named = type->kind == RPCNET_KIND_STRUCT;
  rn_out_text(out, type->name != NULL ? type->name : "");
  if (type->count == 0)
    return;
  rn_out_text(out, named ? " { " : "(");
  for (size_t i = 0; i < type->count; i++) {
    const struct rpcnet_member *m = &type->members[i];
    rn_out_text(out, i > 0 ? ", " : "");
    if (named) {
      rn_out_text(out, m->name);
      rn_out_text(out, ": ");
    }
    put(out, m->type, value + m->offset, depth);
  }
  rn_out_text(out, named ? " }" : type->name == NULL && type->count == 1 ? ",)" : ")");
}

static void put_wrapped(struct rn_out *out, const char *name, const struct rpcnet_type *type,
                        const uint8_t *value, uint32_t depth) {
  rn_out_text(out, name);
  rn_out_char(out, '(');
  put(out, type, value, depth);
  rn_out_char(out, ')');
}

static void put_variant(struct rn_out *out, const struct rpcnet_member *m, const uint8_t *value,
                        uint32_t depth) {
  if (m == NULL || m->type == NULL)
    rn_out_text(out, m != NULL ? m->name : "<unknown tag>");
  else if (m->own_fields)
    put_fields(out, m->type, value + m->offset, depth);
  else
    put_wrapped(out, m->name, m->type, value + m->offset, depth);
}

static void put(struct rn_out *out, const struct rpcnet_type *type, const uint8_t *value,
                uint32_t depth) {
  if (++depth > 8 * RPCNET_DEPTH_MAX) { /* the pointers may make a circle */
    rn_out_text(out, "<too deep>");
    return;
  }
  switch (type->kind) {
  case RPCNET_KIND_UNIT:
    rn_out_text(out, "()");
    break;
  case RPCNET_KIND_BOOL:
    rn_out_text(out, *value ? "true" : "false");
    break;
  case RPCNET_KIND_UINT:
  case RPCNET_KIND_INT:
    rn_integer_put(out, rn_codec_integer(type, value));
    break;
  case RPCNET_KIND_FLOAT:
    put_float(out, rn_codec_float(type, value), type->size == sizeof(float));
    break;
  case RPCNET_KIND_CHAR:
    rn_out_char(out, '\'');
    rn_out_debug_char(out, *(const uint32_t *)value, '\'');
    rn_out_char(out, '\'');
    break;
  case RPCNET_KIND_STRING:
    put_string(out, rn_codec_items(type, value));
    break;
  case RPCNET_KIND_BYTES:
  case RPCNET_KIND_SEQ:
  case RPCNET_KIND_SET:
  case RPCNET_KIND_MAP:
  case RPCNET_KIND_ARRAY:
    put_items(out, type, value, depth);
    break;
  case RPCNET_KIND_OPTION:
    if (*value)
      put_wrapped(out, "Some", type->item, value + type->item_offset, depth);
    else
      rn_out_text(out, "None");
    break;
  case RPCNET_KIND_BOX:
    if (*(const void *const *)value != NULL)
      put(out, type->item, *(const void *const *)value, depth);
    else
      rn_out_text(out, "<NULL>");
    break;
  case RPCNET_KIND_UNIT_STRUCT:
  case RPCNET_KIND_TUPLE:
  case RPCNET_KIND_STRUCT:
    (type->pattern != NULL ? put_pattern : put_fields)(out, type, value, depth);
    break;
  case RPCNET_KIND_FORM:
    put_form(out, type->form, value, depth);
    break;
  case RPCNET_KIND_ENUM:
    put_variant(out, rn_codec_variant(type, value), value, depth);
    break;
  }
}

size_t rpcnet_format(const struct rpcnet_type *type, const void *value, char *buf, size_t cap) {
  struct rn_out out = { .buf = (uint8_t *)buf, .cap = cap > 0 ? cap - 1 : 0 };
  put(&out, type, value, 0);
  if (cap > 0)
    buf[out.len < out.cap ? out.len : out.cap] = '\0';
  return out.len;
}
