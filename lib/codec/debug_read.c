/* lib/codec/debug_read.c: the reverse of debug.c. Servers of the Rust crate send a method's error
 * only as this text.
 *
 * The reader takes more than debug.c writes. That does no harm, because the value is printed again
 * and compared with the text. */
#include <math.h>
#include <stdlib.h>
#include <yyjson.h>

#include "codec/decimal.h"
#include "codec/description.h"
#include "codec/form.h"
#include "util/text.h"

#define DEPTH_MAX      256u
#define TEXT_BYTES_MAX 4096u /* an error has at most 1,000 */

struct reading {
  struct rpcnet_reader *r;
  struct rn_scan s;
  uint32_t depth;
};

static bool get(struct reading *g, const struct rpcnet_type *type, uint8_t *value);

static bool word(struct reading *g, const char *text) { return rn_scan_word(&g->s, text); }

static size_t left(const struct reading *g) { return (size_t)(g->s.end - g->s.at); }

/* ---- numbers and texts ---- */

static bool get_integer(struct reading *g, const struct rpcnet_type *type, uint8_t *value) {
  const char *start = g->s.at;
  struct rn_integer v;
  uint64_t unused;
  (void)word(g, "-");
  (void)rn_scan_digits(&g->s, 10, SIZE_MAX, &unused);
  if (!rn_integer_parse(start, (size_t)(g->s.at - start), &v))
    return false;
  const rpcnet_u128 bits = v.negative ? -v.magnitude : v.magnitude;
  memcpy(value, &bits, type->size);
  return true;
}

static bool get_real(struct reading *g, double *out) {
  char digits[48] = "";
  yyjson_val number;
  const bool negative = word(g, "-");
  if (word(g, "NaN")) {
    *out = NAN;
  } else if (word(g, "inf")) {
    *out = INFINITY;
  } else {
    memcpy(digits, g->s.at, left(g) < sizeof(digits) ? left(g) : sizeof(digits) - 1);
    char *range = strstr(digits, "..");
    if (range != NULL)
      *range = '\0';
    const char *end = yyjson_read_number(digits, &number, 0, NULL, NULL);
    if (end == NULL)
      return false;
    g->s.at += end - digits;
    *out = yyjson_get_num(&number);
  }
  *out = negative ? -*out : *out;
  return true;
}

static bool get_float(struct reading *g, const struct rpcnet_type *type, void *value) {
  double v;
  if (!get_real(g, &v))
    return false;
  if (type->size == sizeof(float))
    *(float *)value = (float)v;
  else
    *(double *)value = v;
  return true;
}

static bool get_char(struct reading *g, uint32_t *c) {
  uint64_t number = 0;
  bool wrong = false;
  if (word(g, "\\u{")) {
    (void)rn_scan_digits(&g->s, 16, 6, &number);
    *c = (uint32_t)number;
    (void)rpcnet_char_size(*c, &wrong);
    return !wrong && word(g, "}");
  }
  const bool escaped = word(g, "\\");
  const size_t bytes = rn_text_char(g->s.at, left(g), c);
  g->s.at += bytes;
  if (bytes > 0 && escaped)
    *c = *c == '0' ? '\0' : *c == 't' ? '\t' : *c == 'r' ? '\r' : *c == 'n' ? '\n' : *c;
  return bytes > 0;
}

/* A character is never longer than its escape. */
static bool get_string(struct reading *g, struct rpcnet_str *value) {
  uint8_t *text = rpcnet_get_memory(g->r, left(g), 1), *end = text;
  if (text == NULL || !word(g, "\""))
    return false;
  for (uint32_t c; !word(g, "\""); end = rpcnet_put_char(end, c))
    if (!get_char(g, &c))
      return false;
  *value = (struct rpcnet_str){ (const char *)text, (size_t)(end - text) };
  return true;
}

/* "1.5s", "20ms" */
static bool get_duration(struct reading *g, struct rpcnet_duration *value) {
  uint64_t whole, part = 0;
  if (rn_scan_digits(&g->s, 10, 20, &whole) == 0)
    return false;
  for (size_t digits = word(g, ".") ? rn_scan_digits(&g->s, 10, 9, &part) : 9; digits < 9; digits++)
    part *= 10;
  if (word(g, "s")) {
    *value = (struct rpcnet_duration){ whole, (uint32_t)part };
    return true;
  }
  const uint64_t unit_ns = word(g, "ms") ? 1000000 : word(g, "\xc2\xb5s") ? 1000 : word(g, "ns");
  value->nanos = (uint32_t)(whole * unit_ns + part * unit_ns / RN_NANOS_PER_SEC);
  return unit_ns != 0;
}

static bool get_form(struct reading *g, const struct rpcnet_type *type, void *value) {
  if (type == &rpcnet_duration_type)
    return get_duration(g, value);
  if (type->form->parse == NULL)
    return get(g, type->form->shape, value);
  for (size_t len = left(g) < RN_FORM_TEXT_BYTES ? left(g) : RN_FORM_TEXT_BYTES; len > 0; len--) {
    if (rpcnet_parse(type, (struct rpcnet_str){ g->s.at, len }, value) == RPCNET_OK) {
      g->s.at += len;
      return true;
    }
  }
  return false;
}

/* ---- collections, structs and enums ---- */

static bool get_member(struct reading *g, const struct rpcnet_member *m, uint8_t *value) {
  return get(g, m->type, value + m->offset);
}

static bool get_item(struct reading *g, const struct rpcnet_type *type,
                     const struct rpcnet_type *item, uint8_t *value) {
  if (type->kind != RPCNET_KIND_MAP)
    return get(g, item, value);
  return get_member(g, &item->members[0], value) && word(g, ": ") &&
         get_member(g, &item->members[1], value);
}

static bool get_items(struct reading *g, const struct rpcnet_type *type, uint8_t *value) {
  static const struct rpcnet_type byte = { .kind = RPCNET_KIND_UINT, .size = 1 };
  const struct rpcnet_type *item = type->kind == RPCNET_KIND_BYTES ? &byte : type->item;
  const bool braces = type->kind == RPCNET_KIND_SET || type->kind == RPCNET_KIND_MAP;
  const bool is_array = type->kind == RPCNET_KIND_ARRAY;
  uint8_t *items = value;
  size_t len = 0, room = is_array ? type->count : 0;
  if (!word(g, braces ? "{" : "["))
    return false;
  for (; !word(g, braces ? "}" : "]"); len++) {
    if (len == room) {
      room = 2 * room + 1;
      uint8_t *more = is_array ? NULL : rpcnet_get_memory(g->r, room, item->size);
      if (more == NULL)
        return false;
      items = memcpy(more, items, len * item->size);
    }
    if ((len > 0 && !word(g, ", ")) || !get_item(g, type, item, items + len * item->size))
      return false;
  }
  if (!is_array)
    memcpy(value, &(struct rn_items){ items, len }, sizeof(struct rn_items));
  return !is_array || len == type->count;
}

static bool get_pattern(struct reading *g, const struct rpcnet_type *type, uint8_t *value) {
  const struct rpcnet_member *m = type->members;
  for (const char *c = type->pattern; *c != '\0'; c++)
    if (*c == '$' ? !get_member(g, m++, value) : !word(g, (const char[]){ *c, '\0' }))
      return false;
  return true;
}

static bool get_fields(struct reading *g, const struct rpcnet_type *type, uint8_t *value) {
  const bool named = type->kind == RPCNET_KIND_STRUCT;
  if (type->name != NULL && !word(g, type->name))
    return false;
  for (size_t i = 0; i < type->count; i++) {
    const struct rpcnet_member *m = &type->members[i];
    const char *before = i > 0 ? ", " : named ? " { " : "(";
    if (!word(g, before) || (named && !(word(g, m->name) && word(g, ": "))) ||
        !get_member(g, m, value))
      return false;
  }
  return type->count == 0 || (named ? word(g, " }") : word(g, ",)") || word(g, ")"));
}

/* One name may be the start of another, so the longest wins. */
static bool get_variant(struct reading *g, const struct rpcnet_type *type, uint8_t *value) {
  const struct rpcnet_member *found = NULL;
  const char *end = g->s.at;
  for (size_t i = 0; i < type->count; i++) {
    struct rn_scan s = g->s;
    if (rn_scan_word(&s, type->members[i].name) && s.at > end) {
      found = &type->members[i];
      end = s.at;
    }
  }
  if (found == NULL)
    return false;
  *(uint32_t *)value = (uint32_t)(found - type->members);
  if (found->own_fields)
    return get_fields(g, found->type, value + found->offset);
  g->s.at = end;
  return found->type == NULL || (word(g, "(") && get_member(g, found, value) && word(g, ")"));
}

/* ---- any value ---- */

static bool get_kind(struct reading *g, const struct rpcnet_type *type, uint8_t *value) {
  switch (type->kind) {
  case RPCNET_KIND_UNIT:
    return word(g, "()");
  case RPCNET_KIND_BOOL:
    *value = word(g, "true");
    return *value != 0 || word(g, "false");
  case RPCNET_KIND_UINT:
  case RPCNET_KIND_INT:
    return get_integer(g, type, value);
  case RPCNET_KIND_FLOAT:
    return get_float(g, type, value);
  case RPCNET_KIND_CHAR:
    return word(g, "'") && get_char(g, (uint32_t *)value) && word(g, "'");
  case RPCNET_KIND_STRING:
    return get_string(g, (struct rpcnet_str *)value);
  case RPCNET_KIND_BYTES:
  case RPCNET_KIND_SEQ:
  case RPCNET_KIND_SET:
  case RPCNET_KIND_MAP:
  case RPCNET_KIND_ARRAY:
    return get_items(g, type, value);
  case RPCNET_KIND_OPTION:
    *value = word(g, "Some(");
    return *value != 0 ? get(g, type->item, value + type->item_offset) && word(g, ")")
                       : word(g, "None");
  case RPCNET_KIND_BOX:
    *(void **)value = rpcnet_get_memory(g->r, 1, type->item->size);
    return *(void **)value != NULL && get(g, type->item, *(void **)value);
  case RPCNET_KIND_UNIT_STRUCT:
  case RPCNET_KIND_TUPLE:
  case RPCNET_KIND_STRUCT:
    return (type->pattern != NULL ? get_pattern : get_fields)(g, type, value);
  case RPCNET_KIND_ENUM:
    return get_variant(g, type, value);
  case RPCNET_KIND_FORM:
    memset(value, 0, type->size);
    return get_form(g, type, value) && rn_form_wrong(type->form, value) == NULL;
  }
  return false;
}

/* Each value has to take some text, which limits the work. */
static bool get(struct reading *g, const struct rpcnet_type *type, uint8_t *value) {
  const char *start = g->s.at;
  const bool good = ++g->depth <= DEPTH_MAX && get_kind(g, type, value);
  g->depth--;
  return good && g->s.at != start;
}

static void decode(struct rpcnet_reader *r, const struct rpcnet_type *type, void *value,
                   struct rpcnet_why *why) {
  struct reading g = { .r = r, .s = { (const char *)r->at, (const char *)r->end } };
  (void)why;
  if (!get(&g, type, value))
    rpcnet_reader_fail(r, "the text is no value of the type");
}

/* Each version of Rust escapes the characters that its version of Unicode lacks. */
static bool is_same_text(struct reading *a, struct reading *b) {
  while (left(a) > 0 && left(b) > 0) {
    uint32_t ours = 0, theirs = 0;
    if (*a->s.at == *b->s.at)
      a->s.at++, b->s.at++;
    else if (!get_char(a, &ours) || !get_char(b, &theirs) || ours != theirs || ours < 0x80)
      return false;
  }
  return left(a) == 0 && left(b) == 0;
}

void *rn_debug_read(const struct rpcnet_type *type, const char *text, size_t len) {
  static const struct rpcnet_codec debug_text = { .decode = decode, .memory_per_byte = 8 };
  char again[TEXT_BYTES_MAX];
  void *value = len < sizeof(again) ? rpcnet_decode(&debug_text, type, text, len, NULL) : NULL;
  const size_t again_len =
      value != NULL ? rpcnet_format(type, value, again, sizeof(again)) : sizeof(again);
  if (again_len < sizeof(again) &&
      is_same_text(&(struct reading){ .s = { again, again + again_len } },
                   &(struct reading){ .s = { text, text + len } }))
    return value;
  free(value);
  return NULL;
}
