/* lib/codec/model_read.c
 *
 * Each function returns false after an error. On the way back, each level adds its place to the
 * front of a path, such as "orders[3].price". So a good message pays nothing for the path. */
#include <math.h>

#include "codec/decimal.h"
#include "codec/form.h"
#include "codec/model.h"
#include "util/text.h"

#define SHOWN_BYTES 40 /* of a name that the peer has sent */

struct reading {
  struct rpcnet_reader *r;
  bool readable;
  struct rpcnet_why wrong;
  const struct rpcnet_type *lacking; /* the struct or enum that lacks a name; NULL: none */
  char path[80];
};

static bool get(struct reading *g, const struct rn_node *n, const struct rpcnet_type *type,
                uint8_t *value);

/* ---- errors ---- */

#define FAIL(g, ...) (rn_codec_why(&(g)->wrong, __VA_ARGS__), false)

static bool expected(struct reading *g, const struct rn_node *n, const char *wanted) {
  static const char *const found[] = {
    [RN_NODE_NIL] = "null",        [RN_NODE_BOOL] = "a bool",
    [RN_NODE_UINT] = "an integer", [RN_NODE_INT] = "an integer",
    [RN_NODE_FLOAT] = "a float",   [RN_NODE_DIGITS] = "a huge number",
    [RN_NODE_STRING] = "a string", [RN_NODE_BINARY] = "binary data",
    [RN_NODE_ARRAY] = "an array",  [RN_NODE_MAP] = "a map",
  };
  return FAIL(g, "expected %s, found %s", wanted, found[n->kind]);
}

static bool unknown(struct reading *g, const struct rpcnet_type *type, const struct rn_node *name) {
  const char *what = type->kind == RPCNET_KIND_ENUM ? "variant" : "field";
  char shown[SHOWN_BYTES + 1] = "";
  g->lacking = type;
  for (size_t i = 0; i < name->len && i < SHOWN_BYTES; i++)
    shown[i] = name->data[i] >= ' ' && name->data[i] <= '~' ? name->data[i] : '?';
  return FAIL(g, "unknown %s \"%s\"", what, shown);
}

/* Adds the names of the type's members to an error, as many as have room. */
static void add_names(struct rpcnet_why *why, const struct rpcnet_type *type) {
  bool fits = true;
  for (size_t i = 0; i < type->count && fits; i++) {
    const char *front = i > 0 ? ", " : "; allowed: ", *name = rn_model_name(&type->members[i]);
    const size_t len = strlen(why->text), room = sizeof(why->text) - len;
    fits = strlen(front) + strlen(name) + (i + 1 < type->count ? strlen(", ...") : 0) < room;
    if (fits || i > 0)
      (void)snprintf(why->text + len, room, "%s%s", front, fits ? name : "...");
  }
}

/* Adds a place to the path: the member if it has a name, else the index. A path that gets too long
 * keeps its end. */
static bool within(struct reading *g, const struct rpcnet_member *m, size_t idx) {
  char place[sizeof(g->path)];
  const size_t len = (size_t)(m != NULL && m->name != NULL
                                  ? snprintf(place, sizeof(place), ".%s", rn_model_name(m))
                                  : snprintf(place, sizeof(place), "[%zu]", idx));
  const size_t rest = strlen(g->path) + 1;
  if (g->path[0] == '~')
    return false;
  const bool fits = len + rest < sizeof(g->path);
  memmove(g->path + (fits ? len : 1), g->path, rest);
  memcpy(g->path, fits ? place : "~", fits ? len : 1);
  return false;
}

/* ---- numbers and texts ---- */

/* MessagePack has no integers of 128 bits: rmp-serde writes 16 bytes, the highest first. */
static struct rn_integer from_binary(const struct rn_node *n, bool is_signed) {
  rpcnet_u128 v = 0;
  for (size_t i = 0; i < n->len; i++)
    v = v << 8 | (uint8_t)n->data[i];
  const bool negative = is_signed && v >> 127 != 0;
  return (struct rn_integer){ negative ? -v : v, negative };
}

static bool get_integer(struct reading *g, const struct rn_node *n, const struct rpcnet_type *type,
                        uint8_t *value) {
  const bool is_signed = type->kind == RPCNET_KIND_INT;
  struct rn_integer v;
  if (n->kind == RN_NODE_UINT || (n->kind == RN_NODE_INT && n->sint >= 0))
    v = (struct rn_integer){ n->uint, false };
  else if (n->kind == RN_NODE_INT)
    v = (struct rn_integer){ (uint64_t)-n->uint, true };
  else if (n->kind == RN_NODE_BINARY && n->len == 16 && type->size == 16)
    v = from_binary(n, is_signed);
  else if (n->kind != RN_NODE_DIGITS || !rn_integer_parse(n->data, n->len, &v))
    return expected(g, n, "an integer");
  const rpcnet_u128 most = ~(rpcnet_u128)0 >> (128 - 8 * type->size + is_signed);
  if (v.magnitude > (!v.negative ? most : is_signed ? most + 1 : 0))
    return FAIL(g, "the number does not fit %c%zu", is_signed ? 'i' : 'u', 8 * type->size);
  const rpcnet_u128 bits = v.negative ? -v.magnitude : v.magnitude;
  memcpy(value, &bits, type->size);
  return true;
}

static bool get_float(struct reading *g, const struct rn_node *n, const struct rpcnet_type *type,
                      void *value) {
  struct rn_integer huge;
  double v;
  if (n->kind == RN_NODE_FLOAT)
    v = n->real;
  else if (n->kind == RN_NODE_UINT || n->kind == RN_NODE_INT)
    v = n->kind == RN_NODE_UINT ? (double)n->uint : (double)n->sint;
  else if (n->kind == RN_NODE_DIGITS && rn_integer_parse(n->data, n->len, &huge))
    v = huge.negative ? -(double)huge.magnitude : (double)huge.magnitude;
  else
    return expected(g, n, "a number");
  if (type->strict && isinf((float)v)) /* only an f32 for people is strict: description.h */
    return FAIL(g, "the number does not fit f32");
  if (type->size == sizeof(float))
    *(float *)value = (float)v;
  else
    *(double *)value = v;
  return true;
}

static bool get_string(struct reading *g, const struct rn_node *n, struct rpcnet_str *value) {
  if (n->kind != RN_NODE_STRING)
    return expected(g, n, "a string");
  *value = (struct rpcnet_str){ n->data, n->len };
  return rpcnet_is_utf8((const uint8_t *)n->data, n->len) || FAIL(g, "the string is not UTF-8");
}

static bool get_char(struct reading *g, const struct rn_node *n, uint32_t *value) {
  if (n->kind != RN_NODE_STRING)
    return expected(g, n, "a string");
  return (n->len > 0 && rn_text_char(n->data, n->len, value) == n->len) ||
         FAIL(g, "expected one character");
}

/* ---- collections ---- */

static bool is_text(const struct rn_node *n, const char *text) {
  return rpcnet_str_is((struct rpcnet_str){ n->data, n->len }, text);
}

/* JSON has only strings as keys. It puts numbers and bools into quotes. */
static struct rn_node unquoted(const struct rn_node *key, const struct rpcnet_type *type) {
  struct rn_node n = *key;
  for (uint32_t i = 0; i < RPCNET_DEPTH_MAX; i++) {
    if (type->transparent)
      type = type->members[0].type;
    else if (type->kind == RPCNET_KIND_BOX || type->kind == RPCNET_KIND_OPTION)
      type = type->item;
    else if (type->kind == RPCNET_KIND_FORM && type->form->shape != NULL)
      type = type->form->shape;
    else
      break;
  }
  if (n.kind != RN_NODE_STRING)
    return n;
  struct rn_integer v;
  if (type->kind == RPCNET_KIND_BOOL && (is_text(key, "true") || is_text(key, "false")))
    return (struct rn_node){ RN_NODE_BOOL, .uint = is_text(key, "true") };
  if ((type->kind == RPCNET_KIND_UINT || type->kind == RPCNET_KIND_INT) &&
      rn_integer_parse(n.data, n.len, &v))
    n.kind = RN_NODE_DIGITS;
  return n;
}

static bool get_entry(struct reading *g, const struct rn_node *pair, const struct rpcnet_member *m,
                      uint8_t *entry) {
  const struct rn_node key = unquoted(pair, m[0].type);
  return (get(g, &key, m[0].type, entry + m[0].offset) || within(g, &m[0], 0)) &&
         get(g, pair + 1, m[1].type, entry + m[1].offset);
}

static bool get_binary(struct reading *g, const struct rn_node *n, const struct rpcnet_type *type,
                       uint8_t *value) {
  if (type->kind == RPCNET_KIND_BYTES)
    *(struct rpcnet_bytes *)value = (struct rpcnet_bytes){ (const uint8_t *)n->data, n->len };
  else if (n->len == type->count)
    memcpy(value, n->data, n->len);
  else
    return FAIL(g, "expected %zu bytes, found %u", type->count, n->len);
  return true;
}

static bool get_items(struct reading *g, const struct rn_node *n, const struct rpcnet_type *type,
                      uint8_t *value) {
  static const struct rpcnet_type byte = { .kind = RPCNET_KIND_UINT, .size = 1 };
  const struct rpcnet_type *item = type->kind == RPCNET_KIND_BYTES ? &byte : type->item;
  const bool map = type->kind == RPCNET_KIND_MAP;
  if (n->kind == RN_NODE_BINARY ? item == &byte || type->binary
                                : n->kind == RN_NODE_STRING && type->binary)
    return get_binary(g, n, type, value);
  if (n->kind != (map ? RN_NODE_MAP : RN_NODE_ARRAY))
    return expected(g, n, map ? "a map" : "an array");
  const size_t count = map ? n->len / 2 : n->len;
  uint8_t *items = value;
  if (type->kind == RPCNET_KIND_ARRAY && count != type->count)
    return FAIL(g, "expected %zu items, found %zu", type->count, count);
  if (type->kind != RPCNET_KIND_ARRAY) {
    if ((items = rpcnet_get_memory(g->r, count, item->size)) == NULL)
      return false;
    memcpy(value, &(struct rn_items){ items, count }, sizeof(struct rn_items));
  }
  for (size_t i = 0; i < count; i++, items += item->size)
    if (map ? !get_entry(g, &n->children[2 * i], item->members, items)
            : !get(g, &n->children[i], item, items))
      return within(g, NULL, i);
  return true;
}

/* ---- structs and enums ---- */

static bool has_name(const struct rpcnet_member *m, const struct rn_node *name) {
  for (const char *const *alias = m->aliases; alias != NULL && *alias != NULL; alias++)
    if (is_text(name, *alias))
      return true;
  return is_text(name, rn_model_name(m));
}

/* Returns the index of the member that a string or a number names; type->count if there is none.
 * Fields mostly come in their order, so the search begins at a guess. */
static size_t find(const struct rpcnet_type *type, const struct rn_node *name, size_t guess) {
  if (name->kind == RN_NODE_UINT)
    return name->uint < type->count ? name->uint : type->count;
  for (size_t i = 0; i < type->count && name->kind == RN_NODE_STRING; i++) {
    const size_t idx = (guess + i) % type->count;
    if (has_name(&type->members[idx], name))
      return idx;
  }
  return type->count;
}

static bool get_field(struct reading *g, const struct rn_node *n, const struct rpcnet_type *type,
                      size_t idx, uint8_t *value) {
  const struct rpcnet_member *m = &type->members[idx];
  return get(g, n, m->type, value + m->offset) || within(g, m, idx);
}

static bool leave_out(struct reading *g, const struct rpcnet_member *m, bool allowed,
                      uint8_t *value) {
  memset(value + m->offset, 0, m->type->size);
  return allowed || FAIL(g, "the field \"%s\" is missing", rn_model_name(m));
}

/* As in serde, a map may leave out a field that is an Option. */
static bool get_named(struct reading *g, const struct rn_node *n, const struct rpcnet_type *type,
                      uint8_t *value) {
  bool few[256], *seen = few;
  if (type->count > sizeof(few) && (seen = rpcnet_get_memory(g->r, type->count, 1)) == NULL)
    return false;
  memset(seen, 0, type->count);
  for (size_t i = 0, guess = 0; i < n->len; i += 2) {
    const struct rn_node *name = &n->children[i];
    if (name->kind != RN_NODE_STRING)
      return expected(g, name, "the name of a field");
    const size_t idx = find(type, name, guess);
    if (idx == type->count && type->strict)
      return unknown(g, type, name);
    if (idx == type->count)
      continue;
    if (seen[idx])
      return FAIL(g, "the field \"%s\" comes twice", rn_model_name(&type->members[idx]));
    if (!get_field(g, name + 1, type, idx, value))
      return false;
    seen[idx] = true;
    guess = idx + 1;
  }
  for (size_t i = 0; i < type->count; i++) {
    const struct rpcnet_member *m = &type->members[i];
    if (!seen[i] && !leave_out(g, m, m->optional || m->type->kind == RPCNET_KIND_OPTION, value))
      return false;
  }
  return true;
}

static bool get_fields(struct reading *g, const struct rn_node *n, const struct rpcnet_type *type,
                       uint8_t *value) {
  if (type->transparent)
    return get(g, n, type->members[0].type, value);
  if (type->kind == RPCNET_KIND_STRUCT && n->kind == RN_NODE_MAP)
    return get_named(g, n, type, value);
  if (n->kind != RN_NODE_ARRAY)
    return expected(g, n, type->kind == RPCNET_KIND_STRUCT ? "a struct" : "an array");
  for (size_t i = 0; i < type->count || i < n->len; i++) {
    if (i == type->count || (i >= n->len && !type->members[i].optional))
      return FAIL(g, "expected %zu fields, found %u", type->count, n->len);
    if (i < n->len ? !get_field(g, &n->children[i], type, i, value)
                   : !leave_out(g, &type->members[i], true, value))
      return false;
  }
  return true;
}

static bool get_enum(struct reading *g, const struct rn_node *n, const struct rpcnet_type *type,
                     uint8_t *value) {
  const bool has_value = n->kind == RN_NODE_MAP && n->len == 2;
  const struct rn_node *name = has_value ? n->children : n;
  const uint32_t tag = (uint32_t)find(type, name, 0);
  if (tag == type->count)
    return name->kind == RN_NODE_STRING ? unknown(g, type, name) : expected(g, name, "a variant");
  memcpy(value, &tag, sizeof(tag));
  const struct rpcnet_member *m = &type->members[tag];
  if (m->type == NULL)
    return !has_value || name[1].kind == RN_NODE_NIL ||
           FAIL(g, "the variant \"%s\" has no value", rn_model_name(m));
  return has_value ? get_field(g, name + 1, type, tag, value)
                   : FAIL(g, "the variant \"%s\" needs a value", rn_model_name(m));
}

/* ---- any value ---- */

static bool get_form(struct reading *g, const struct rn_node *n, const struct rpcnet_type *type,
                     uint8_t *value) {
  const struct rpcnet_form *form = type->form;
  if (rn_form_is_text(form, g->readable))
    return n->kind != RN_NODE_STRING
               ? expected(g, n, "a string")
               : rpcnet_parse(type, (struct rpcnet_str){ n->data, n->len }, value) == RPCNET_OK ||
                     FAIL(g, "%s", form->bad_text);
  memset(value, 0, type->size);
  if (!get(g, n, form->shape, value))
    return false;
  const char *wrong = rn_form_settle(form, value);
  return wrong == NULL || FAIL(g, "%s", wrong);
}

static bool get_kind(struct reading *g, const struct rn_node *n, const struct rpcnet_type *type,
                     uint8_t *value) {
  switch (type->kind) {
  case RPCNET_KIND_UNIT:
  case RPCNET_KIND_UNIT_STRUCT:
    return n->kind == RN_NODE_NIL || (n->kind == RN_NODE_ARRAY && n->len == 0) ||
           expected(g, n, "null");
  case RPCNET_KIND_BOOL:
    *value = n->kind == RN_NODE_BOOL && n->uint != 0;
    return n->kind == RN_NODE_BOOL || expected(g, n, "a bool");
  case RPCNET_KIND_UINT:
  case RPCNET_KIND_INT:
    return get_integer(g, n, type, value);
  case RPCNET_KIND_FLOAT:
    return get_float(g, n, type, value);
  case RPCNET_KIND_CHAR:
    return get_char(g, n, (uint32_t *)value);
  case RPCNET_KIND_STRING:
    return get_string(g, n, (struct rpcnet_str *)value);
  case RPCNET_KIND_BYTES:
  case RPCNET_KIND_SEQ:
  case RPCNET_KIND_SET:
  case RPCNET_KIND_MAP:
  case RPCNET_KIND_ARRAY:
    return get_items(g, n, type, value);
  case RPCNET_KIND_OPTION:
    memset(value, 0, type->size);
    *value = n->kind != RN_NODE_NIL;
    return !*value || get(g, n, type->item, value + type->item_offset);
  case RPCNET_KIND_BOX:
    *(void **)value = rpcnet_get_memory(g->r, 1, type->item->size);
    return *(void **)value != NULL && get(g, n, type->item, *(void **)value);
  case RPCNET_KIND_TUPLE:
  case RPCNET_KIND_STRUCT:
    return get_fields(g, n, type, value);
  case RPCNET_KIND_ENUM:
    return get_enum(g, n, type, value);
  case RPCNET_KIND_FORM:
    return get_form(g, n, type, value);
  }
  return false;
}

/* The tree's depth is not enough as a limit: struct A(Option<Box<A>>) gets deeper on one node. */
static bool get(struct reading *g, const struct rn_node *n, const struct rpcnet_type *type,
                uint8_t *value) {
  if (g->r->depth == 4 * RPCNET_DEPTH_MAX)
    return FAIL(g, "values are nested more than 1,000 deep");
  g->r->depth++;
  const bool good = get_kind(g, n, type, value);
  g->r->depth--;
  return good;
}

void rn_model_read(struct rpcnet_reader *r, const struct rn_node *root, bool readable,
                   const struct rpcnet_type *type, void *value, struct rpcnet_why *why) {
  struct reading g;
  g.r = r;
  g.readable = readable;
  g.lacking = NULL;
  g.path[0] = '\0';
  if (get(&g, root, type, value) || r->status == RPCNET_TOOBIG)
    return;
  r->status = RPCNET_ERROR;
  rn_codec_why(why, "%s%s%s", g.path + (g.path[0] == '.'), g.path[0] != '\0' ? ": " : "",
               g.wrong.text);
  if (why != NULL && g.lacking != NULL)
    add_names(why, g.lacking);
}
