/* lib/codec/description.c
 *
 * Three passes: read each entry, limit the depth, lay out. The first makes sure of all that the
 * codecs take for granted in the tables of rpcnet-gen. */
#include "codec/description.h"

#include <stdlib.h>
#include <yyjson.h>

#include "codec/form.h"

#define FORMAT       1
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* ---- types without an entry ---- */

#define SCALAR(kind_name, c_type, ...)                                                             \
  (&(const struct rpcnet_type){                                                                    \
      .kind = RPCNET_KIND_##kind_name, .size = sizeof(c_type), __VA_ARGS__ })
#define PLAIN(kind_name, c_type) SCALAR(kind_name, c_type, .count = 0)
#define FORM(name, rust_name)    { #name, rust_name, &rpcnet_##name##_type }

static const struct known {
  const char *name, *rust_name;
  const struct rpcnet_type *type;
} known[] = {
  { "unit", "()", PLAIN(UNIT, struct rpcnet_unit) },
  { "bool", "bool", PLAIN(BOOL, bool) },
  { "u8", "u8", PLAIN(UINT, uint8_t) },
  { "u16", "u16", PLAIN(UINT, uint16_t) },
  { "u32", "u32", PLAIN(UINT, uint32_t) },
  { "u64", "u64", PLAIN(UINT, uint64_t) },
  { "u128", "u128", PLAIN(UINT, rpcnet_u128) },
  { "i8", "i8", PLAIN(INT, int8_t) },
  { "i16", "i16", PLAIN(INT, int16_t) },
  { "i32", "i32", PLAIN(INT, int32_t) },
  { "i64", "i64", PLAIN(INT, int64_t) },
  { "i128", "i128", PLAIN(INT, rpcnet_i128) },
  { "f32", "f32", PLAIN(FLOAT, float) },
  { "f64", "f64", PLAIN(FLOAT, double) },
  { "char", "char", PLAIN(CHAR, uint32_t) },
  { "string", "String", PLAIN(STRING, struct rpcnet_str) },
  { "bytes", "Vec<u8>", PLAIN(BYTES, struct rpcnet_bytes) },
  { "byte_buf", "ByteBuf", SCALAR(BYTES, struct rpcnet_bytes, .binary = true) },
  FORM(duration, "Duration"),
  FORM(system_time, "SystemTime"),
  FORM(time_delta, "TimeDelta"),
  FORM(date_time_utc, "DateTime<Utc>"),
  FORM(date_time_offset, "DateTime<FixedOffset>"),
  FORM(naive_date_time, "NaiveDateTime"),
  FORM(naive_date, "NaiveDate"),
  FORM(naive_time, "NaiveTime"),
  FORM(ipv4_addr, "Ipv4Addr"),
  FORM(ipv6_addr, "Ipv6Addr"),
  FORM(ip_addr, "IpAddr"),
  FORM(socket_addr_v4, "SocketAddrV4"),
  FORM(socket_addr_v6, "SocketAddrV6"),
  FORM(socket_addr, "SocketAddr"),
  FORM(uuid, "Uuid"),
  FORM(shared_bytes, "Bytes"),
  FORM(c_string, "CString"),
  FORM(non_zero_u8, "NonZeroU8"),
  FORM(non_zero_u16, "NonZeroU16"),
  FORM(non_zero_u32, "NonZeroU32"),
  FORM(non_zero_u64, "NonZeroU64"),
  FORM(non_zero_u128, "NonZeroU128"),
  FORM(non_zero_i8, "NonZeroI8"),
  FORM(non_zero_i16, "NonZeroI16"),
  FORM(non_zero_i32, "NonZeroI32"),
  FORM(non_zero_i64, "NonZeroI64"),
  FORM(non_zero_i128, "NonZeroI128"),
  { "f32", "f32", SCALAR(FLOAT, float, .strict = true) }, /* for people; stays the last */
};

const char *rn_description_rust_name(const struct rpcnet_type *type) {
  for (size_t i = 0; i < COUNT(known); i++)
    if (known[i].type == type)
      return known[i].rust_name;
  return NULL;
}

/* ---- memory ---- */

struct piece {
  struct piece *next;
  _Alignas(16) uint8_t bytes[];
};

struct owned {
  struct rn_description pub;
  yyjson_doc *doc; /* has all texts */
  struct piece *pieces;
};

enum mark { UNSEEN, OPEN, DONE };

/* What the passes know about an entry. */
struct state {
  uint8_t mark; /* enum mark */
  uint32_t height;
  size_t align;
  struct rpcnet_member *members; /* of a map: its key and its value */
  struct rpcnet_type *pair;      /* of a map */
};

struct loader {
  struct owned *o;
  struct state *states;
  bool for_people;
  struct rpcnet_why *why;
};

#define FAIL(l, ...) (rn_codec_why((l)->why, __VA_ARGS__), false)

/* Returns zeros. count is bounded by the length of the text. */
static void *take(struct loader *l, size_t count, size_t size) {
  struct piece *p = calloc(1, sizeof(*p) + count * size);
  if (p == NULL) {
    rn_codec_why(l->why, "there is no memory for it");
    return NULL;
  }
  p->next = l->o->pieces;
  l->o->pieces = p;
  return p->bytes;
}

void rn_description_free(struct rn_description *d) {
  struct owned *o = (struct owned *)d;
  if (o == NULL)
    return;
  for (struct piece *p = o->pieces, *next; p != NULL; p = next) {
    next = p->next;
    free(p);
  }
  yyjson_doc_free(o->doc);
  free(o);
}

/* ---- first pass: the entries ---- */

static const char *text_of(yyjson_val *object, const char *key) {
  return yyjson_get_str(yyjson_obj_get(object, key));
}

static bool flag_of(yyjson_val *object, const char *key) {
  return yyjson_is_true(yyjson_obj_get(object, key));
}

/* v NULL: there is no name. */
static bool get_name(struct loader *l, yyjson_val *v, const char **out) {
  *out = yyjson_get_str(v);
  return v == NULL || (*out != NULL && yyjson_get_len(v) <= RN_DESCRIPTION_NAME_BYTES_MAX) ||
         FAIL(l, "a name is no string of at most %u bytes", RN_DESCRIPTION_NAME_BYTES_MAX);
}

static bool get_reference(struct loader *l, yyjson_val *v, const struct rpcnet_type **out) {
  const struct rn_description *d = &l->o->pub;
  if (yyjson_is_uint(v) && yyjson_get_uint(v) < d->type_count) {
    *out = &d->types[yyjson_get_uint(v)].type;
    return true;
  }
  for (size_t i = 0; i < COUNT(known); i++) {
    const struct known *k = &known[l->for_people ? COUNT(known) - 1 - i : i];
    if (yyjson_equals_str(v, k->name)) {
      *out = k->type;
      return true;
    }
  }
  if (yyjson_is_str(v))
    return FAIL(l, "it has the unknown type \"%.40s\"", yyjson_get_str(v));
  return FAIL(l, "a type is missing, or its number has no entry");
}

static bool get_aliases(struct loader *l, yyjson_val *list, struct rpcnet_member *m) {
  size_t i, count;
  yyjson_val *alias;
  if (yyjson_arr_size(list) == 0)
    return true;
  const char **aliases = (const char **)take(l, yyjson_arr_size(list) + 1, sizeof(char *));
  if (aliases == NULL)
    return false;
  m->aliases = aliases;
  yyjson_arr_foreach(list, i, count, alias) {
    if (!get_name(l, alias, &aliases[i]))
      return false;
  }
  return true;
}

static bool get_member(struct loader *l, yyjson_val *v, enum rpcnet_kind owner,
                       struct rpcnet_member *m) {
  yyjson_val *type = yyjson_obj_get(v, "type");
  if (!get_name(l, yyjson_obj_get(v, "name"), &m->name) ||
      !get_name(l, yyjson_obj_get(v, "wire_name"), &m->wire_name) ||
      !get_aliases(l, yyjson_obj_get(v, "aliases"), m))
    return false;
  if (m->name == NULL && owner != RPCNET_KIND_TUPLE)
    return FAIL(l, "a field or a variant has no name");
  m->optional = flag_of(v, "optional");
  m->own_fields = flag_of(v, "own_fields") && owner == RPCNET_KIND_ENUM && type != NULL;
  return (type == NULL && owner == RPCNET_KIND_ENUM) || get_reference(l, type, &m->type);
}

static bool get_members(struct loader *l, yyjson_val *v, struct rn_described_type *t,
                        struct state *s) {
  yyjson_val *list = yyjson_obj_get(v, "members"), *member;
  size_t i, count = yyjson_arr_size(list);
  if (t->type.kind == RPCNET_KIND_UNIT_STRUCT && count > 0)
    return FAIL(l, "a unit struct has fields");
  s->members = take(l, count, sizeof(*s->members));
  t->member_docs = (const char **)take(l, count, sizeof(char *));
  if (s->members == NULL || t->member_docs == NULL)
    return false;
  t->type.members = s->members;
  t->type.count = count;
  yyjson_arr_foreach(list, i, count, member) {
    if (!get_member(l, member, t->type.kind, &s->members[i]))
      return false;
    t->member_docs[i] = text_of(member, "docs");
  }
  return true;
}

static bool get_record(struct loader *l, yyjson_val *v, struct rn_described_type *t,
                       struct state *s) {
  size_t places = 0;
  if (!get_members(l, v, t, s) || !get_name(l, yyjson_obj_get(v, "pattern"), &t->type.pattern))
    return false;
  t->type.strict = l->for_people || flag_of(v, "strict");
  t->type.transparent = flag_of(v, "transparent");
  if (t->type.transparent && t->type.count != 1)
    return FAIL(l, "a transparent struct does not have exactly one field");
  for (const char *c = t->type.pattern; c != NULL && *c != '\0'; c++)
    places += *c == '$';
  return t->type.pattern == NULL || places == t->type.count ||
         FAIL(l, "a pattern does not have one $ for each field");
}

static bool get_map(struct loader *l, yyjson_val *v, struct rpcnet_type *type, struct state *s) {
  s->members = take(l, 2, sizeof(*s->members));
  s->pair = take(l, 1, sizeof(*s->pair));
  if (s->members == NULL || s->pair == NULL)
    return false;
  s->members[0].name = "key";
  s->members[1].name = "value";
  *s->pair = (struct rpcnet_type){ RPCNET_KIND_TUPLE, .count = 2, .members = s->members };
  type->item = s->pair;
  return get_reference(l, yyjson_obj_get(v, "key"), &s->members[0].type) &&
         get_reference(l, yyjson_obj_get(v, "value"), &s->members[1].type);
}

static bool get_array(struct loader *l, yyjson_val *v, struct rpcnet_type *type) {
  yyjson_val *count = yyjson_obj_get(v, "count");
  if (!yyjson_is_uint(count) || yyjson_get_uint(count) > RN_DESCRIPTION_VALUE_BYTES_MAX)
    return FAIL(l, "the length of an array is missing, or too large");
  type->count = yyjson_get_uint(count);
  type->binary = flag_of(v, "binary");
  return !type->binary || yyjson_equals_str(yyjson_obj_get(v, "item"), "u8") ||
         FAIL(l, "a binary array is not one of u8");
}

static bool get_entry(struct loader *l, yyjson_val *v, struct rn_described_type *t,
                      struct state *s) {
  static const char *const kinds[] = {
    [RPCNET_KIND_SEQ] = "seq",
    [RPCNET_KIND_SET] = "set",
    [RPCNET_KIND_MAP] = "map",
    [RPCNET_KIND_ARRAY] = "array",
    [RPCNET_KIND_OPTION] = "option",
    [RPCNET_KIND_BOX] = "box",
    [RPCNET_KIND_UNIT_STRUCT] = "unit_struct",
    [RPCNET_KIND_TUPLE] = "tuple",
    [RPCNET_KIND_STRUCT] = "struct",
    [RPCNET_KIND_ENUM] = "enum",
  };
  size_t kind = RPCNET_KIND_SEQ;
  while (kind < COUNT(kinds) && !yyjson_equals_str(yyjson_obj_get(v, "kind"), kinds[kind]))
    kind++;
  if (kind == COUNT(kinds))
    return FAIL(l, "a type is of an unknown kind");
  t->type.kind = (enum rpcnet_kind)kind;
  t->docs = text_of(v, "docs");
  if (kind == RPCNET_KIND_MAP)
    return get_map(l, v, &t->type, s);
  if (kind < RPCNET_KIND_UNIT_STRUCT)
    return get_reference(l, yyjson_obj_get(v, "item"), &t->type.item) &&
           (kind != RPCNET_KIND_ARRAY || get_array(l, v, &t->type));
  return get_name(l, yyjson_obj_get(v, "name"), &t->type.name) &&
         (kind == RPCNET_KIND_ENUM ? get_members : get_record)(l, v, t, s);
}

/* ---- second and third pass: walks through the types ---- */

/* The entry of a type; type_count if it has none. */
static size_t entry_of(const struct loader *l, const struct rpcnet_type *type) {
  const struct rn_description *d = &l->o->pub;
  const size_t idx = ((uintptr_t)type - (uintptr_t)d->types) / sizeof(*d->types);
  return idx < d->type_count ? idx : d->type_count;
}

static bool only_points(const struct rpcnet_type *type) {
  return type->kind == RPCNET_KIND_SEQ || type->kind == RPCNET_KIND_SET ||
         type->kind == RPCNET_KIND_MAP || type->kind == RPCNET_KIND_BOX;
}

/* A size is a multiple of the alignment, so the lowest bit of the size is enough. */
static size_t align_of(const struct loader *l, const struct rpcnet_type *type) {
  const size_t idx = entry_of(l, type), lowest = type->size & -type->size;
  return idx < l->o->pub.type_count ? l->states[idx].align : lowest < 16 ? lowest : 16;
}

static size_t round_up(size_t bytes, size_t align) { return (bytes + align - 1) & ~(align - 1); }

/* Sets the offsets of the members, and the size. Returns the alignment. */
static size_t place_members(const struct loader *l, struct rpcnet_type *type,
                            struct rpcnet_member *members) {
  const bool is_enum = type->kind == RPCNET_KIND_ENUM;
  size_t align = is_enum ? sizeof(uint32_t) : 1, end = is_enum ? sizeof(uint32_t) : 0;
  for (size_t i = 0; i < type->count; i++)
    if (members[i].type != NULL && align_of(l, members[i].type) > align)
      align = align_of(l, members[i].type);
  for (size_t i = 0; i < type->count; i++) {
    struct rpcnet_member *m = &members[i];
    if (m->type == NULL)
      continue;
    m->offset = is_enum ? align : round_up(end, align_of(l, m->type));
    end = m->offset + m->type->size > end ? m->offset + m->type->size : end;
  }
  type->size = round_up(end > 0 ? end : 1, align);
  return align;
}

/* The types that it holds by value have their layout. No sum here can overflow: each of them is
 * limited, and so is their number. */
static bool lay_out(struct loader *l, struct rpcnet_type *type, struct state *s) {
  if (only_points(type)) {
    s->align = _Alignof(void *);
    type->size = type->kind == RPCNET_KIND_BOX ? sizeof(void *) : sizeof(struct rn_items);
  } else if (type->kind == RPCNET_KIND_ARRAY) {
    s->align = align_of(l, type->item);
    type->size = type->count > 0 ? type->count * type->item->size : s->align;
  } else if (type->kind == RPCNET_KIND_OPTION) {
    type->item_offset = s->align = align_of(l, type->item);
    type->size = type->item_offset + type->item->size;
  } else {
    s->align = place_members(l, type, s->members);
  }
  return type->size <= RN_DESCRIPTION_VALUE_BYTES_MAX ||
         FAIL(l, "it is too large: a value of one type would take more than %u bytes",
              RN_DESCRIPTION_VALUE_BYTES_MAX);
}

static bool too_deep(struct loader *l) {
  return FAIL(l, "it is too deep: its types are nested more than %u deep",
              RN_DESCRIPTION_DEPTH_MAX);
}

/* Finds the height of an entry. by_value: does not follow pointers, and lays the entry out. Else a
 * way back to an open entry counts as an end. */
static bool walk(struct loader *l, size_t idx, bool by_value, uint32_t depth) {
  struct rpcnet_type *type = &l->o->pub.types[idx].type;
  struct state *s = &l->states[idx];
  if (s->mark == OPEN && by_value)
    return FAIL(l, "a type contains itself without a pointer");
  if (s->mark != UNSEEN)
    return true;
  if (depth == RN_DESCRIPTION_DEPTH_MAX)
    return too_deep(l);
  s->mark = OPEN;
  const size_t parts = s->pair != NULL ? 2 : s->members != NULL ? type->count : 1;
  uint32_t below = 0;
  for (size_t i = 0; i < parts && !(by_value && only_points(type)); i++) {
    const size_t part = entry_of(l, s->members != NULL ? s->members[i].type : type->item);
    if (part == l->o->pub.type_count)
      continue;
    if (!walk(l, part, by_value, depth + 1))
      return false;
    below = l->states[part].height > below ? l->states[part].height : below;
  }
  s->mark = DONE;
  s->height = below + 1;
  return s->height <= RN_DESCRIPTION_DEPTH_MAX ? !by_value || lay_out(l, type, s) : too_deep(l);
}

static bool walk_all(struct loader *l, bool by_value) {
  for (size_t i = 0; i < l->o->pub.type_count; i++) {
    l->states[i].mark = UNSEEN;
    l->states[i].height = 0;
  }
  for (size_t i = 0; i < l->o->pub.type_count; i++)
    if (!walk(l, i, by_value, 0))
      return false;
  return true;
}

/* ---- what needs the layout of all types ---- */

/* Looks only a few types deep and wide, so that the time stays linear. */
static bool can_be_json_key(const struct rpcnet_type *type) {
  for (int i = 0; i < 8 && (type->transparent || type->kind == RPCNET_KIND_BOX); i++)
    type = type->transparent ? type->members[0].type : type->item;
  switch (type->kind) {
  case RPCNET_KIND_FORM:
    return type->form->write != NULL || type->form->shape->kind == RPCNET_KIND_UINT ||
           type->form->shape->kind == RPCNET_KIND_INT;
  case RPCNET_KIND_ENUM: /* no variant has a value */
    return type->size == sizeof(uint32_t);
  default:
    return type->kind >= RPCNET_KIND_BOOL && type->kind <= RPCNET_KIND_STRING &&
           type->kind != RPCNET_KIND_FLOAT;
  }
}

static bool finish_entry(struct loader *l, struct rpcnet_type *type, const struct state *s) {
  if (s->pair != NULL) {
    (void)place_members(l, s->pair, s->members);
    if (l->for_people && !can_be_json_key(s->members[0].type))
      type->kind = RPCNET_KIND_SEQ;
  }
  for (size_t i = 0; type->kind == RPCNET_KIND_ENUM && i < type->count; i++) {
    const struct rpcnet_member *m = &type->members[i];
    if (m->own_fields && m->type->kind != RPCNET_KIND_TUPLE && m->type->kind != RPCNET_KIND_STRUCT)
      return FAIL(l, "the fields of a variant are neither a struct nor a tuple");
  }
  return true;
}

static bool get_types(struct loader *l, yyjson_val *list) {
  struct rn_description *d = &l->o->pub;
  size_t i, count = yyjson_arr_size(list);
  yyjson_val *entry;
  d->types = take(l, count, sizeof(*d->types));
  l->states = take(l, count, sizeof(*l->states));
  if (d->types == NULL || l->states == NULL)
    return false;
  d->type_count = count;
  yyjson_arr_foreach(list, i, count, entry) {
    if (!get_entry(l, entry, &d->types[i], &l->states[i]))
      return false;
  }
  bool good = walk_all(l, false) && walk_all(l, true);
  for (i = 0; good && i < d->type_count; i++)
    good = finish_entry(l, &d->types[i].type, &l->states[i]);
  return good;
}

/* ---- the whole text ---- */

static bool get_values(struct loader *l, yyjson_val *list) {
  struct rn_description *d = &l->o->pub;
  size_t i, count;
  yyjson_val *value;
  d->value_count = yyjson_arr_size(list);
  d->values = (const struct rpcnet_type **)take(l, d->value_count, sizeof(void *));
  if (d->values == NULL)
    return false;
  yyjson_arr_foreach(list, i, count, value) {
    if (!get_reference(l, value, &d->values[i]))
      return false;
  }
  return true;
}

static bool get_method(struct loader *l, yyjson_val *root) {
  static const struct {
    const char *name;
    const struct rpcnet_codec *codec;
  } codecs[] = { { "bincode", &rpcnet_bincode },
                 { "msgpack", &rpcnet_msgpack },
                 { "json", &rpcnet_json } };
  struct rn_description *d = &l->o->pub;
  d->method = text_of(root, "method");
  if (d->method == NULL)
    return true;
  for (size_t i = 0; i < COUNT(codecs); i++) {
    if (yyjson_equals_str(yyjson_obj_get(root, "codec"), codecs[i].name)) {
      d->codec_name = codecs[i].name;
      d->codec = codecs[i].codec;
    }
  }
  if (d->codec == NULL)
    return FAIL(l, "its codec is not bincode, msgpack or json");
  d->docs = text_of(root, "docs");
  d->idempotent = flag_of(root, "idempotent");
  d->takes_stream = flag_of(root, "takes_stream");
  d->gives_stream = flag_of(root, "gives_stream");
  d->response_is_result = flag_of(root, "response_is_result");
  if (!get_reference(l, yyjson_obj_get(root, "request"), &d->request) ||
      !get_reference(l, yyjson_obj_get(root, "response"), &d->response) ||
      !get_reference(l, yyjson_obj_get(root, "error"), &d->error))
    return false;
  const struct rpcnet_type *r = d->response;
  return !d->response_is_result ||
         (r->kind == RPCNET_KIND_ENUM && r->count == 2 && r->members[0].type != NULL &&
          r->members[1].type != NULL) ||
         FAIL(l, "it has response_is_result, but the response is no Result");
}

static bool load(struct loader *l, const void *text, size_t len) {
  yyjson_read_err err;
  l->o->doc = yyjson_read_opts((char *)(uintptr_t)text, len, 0, NULL, &err);
  if (l->o->doc == NULL)
    return FAIL(l, "it is not JSON: after %zu bytes: %s", err.pos, err.msg);
  yyjson_val *root = yyjson_doc_get_root(l->o->doc);
  if (yyjson_get_uint(yyjson_obj_get(root, "format")) != FORMAT)
    return FAIL(l, "it does not have format %d, the only one that this version reads", FORMAT);
  return get_types(l, yyjson_obj_get(root, "types")) &&
         get_values(l, yyjson_obj_get(root, "values")) && get_method(l, root);
}

struct rn_description *rn_description_new(const void *text, size_t len, unsigned int flags,
                                          struct rpcnet_why *why) {
  if (len > RN_DESCRIPTION_BYTES_MAX && (flags & RN_DESCRIPTION_OWN) == 0) {
    rn_codec_why(why, "it is too large: it has more than %u bytes", RN_DESCRIPTION_BYTES_MAX);
    return NULL;
  }
  struct loader l = { .o = calloc(1, sizeof(*l.o)),
                      .for_people = (flags & RN_DESCRIPTION_FOR_PEOPLE) != 0,
                      .why = why };
  if (l.o == NULL) {
    rn_codec_why(why, "there is no memory for it");
    return NULL;
  }
  if (load(&l, text, len))
    return &l.o->pub;
  rn_description_free(&l.o->pub);
  return NULL;
}
