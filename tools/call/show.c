/* tools/call/show.c */
#include "tools/call/show.h"

#include "codec/form.h"
#include "tools/call/terminal.h"

/* A type without a name may contain itself, or double at each level. So only this many types are
 * shown in one place. */
#define NAME_PARTS_MAX    48u
#define EXAMPLE_PARTS_MAX 2000u
#define EXAMPLE_DEPTH_MAX 32u
#define EXAMPLE_FULL      4u /* up to this depth, an example fills collections and Options */

static void put(FILE *to, const char *text) { (void)fputs(text, to); }

static void put_text(FILE *to, const char *text) { rn_terminal_put(to, text, strlen(text), false); }

/* ---- names of types ---- */

static void put_parts(FILE *to, const struct rpcnet_type *type, unsigned int *left);

static void put_around(FILE *to, const char *before, const struct rpcnet_type *type,
                       const char *after, unsigned int *left) {
  put(to, before);
  put_parts(to, type, left);
  put(to, after);
}

/* The members of a type without a name, such as "(u8, bool)". */
static void put_members(FILE *to, const struct rpcnet_type *type, const char *open,
                        const char *close, unsigned int *left) {
  put(to, open);
  for (size_t i = 0; i < type->count; i++) {
    const struct rpcnet_member *m = &type->members[i];
    put(to, i > 0 ? ", " : "");
    if (*left == 0) {
      put(to, "...");
      break;
    }
    if (open[0] == '{' || open[0] == 'e') {
      put_text(to, m->name);
      put(to, m->type != NULL ? ": " : "");
    }
    if (m->type != NULL)
      put_parts(to, m->type, left);
    else
      --*left;
  }
  put(to, close);
}

static bool is_result(const struct rpcnet_type *type) {
  return type->kind == RPCNET_KIND_ENUM && type->count == 2 &&
         strcmp(type->members[0].name, "Ok") == 0 && strcmp(type->members[1].name, "Err") == 0;
}

static void put_parts(FILE *to, const struct rpcnet_type *type, unsigned int *left) {
  const char *name = type->name != NULL ? type->name : rn_description_rust_name(type);
  if (*left == 0) {
    put(to, "...");
    return;
  }
  --*left;
  if (name != NULL) {
    put_text(to, name);
  } else if (type->kind == RPCNET_KIND_SEQ || type->kind == RPCNET_KIND_SET) {
    put_around(to, type->kind == RPCNET_KIND_SEQ ? "Vec<" : "Set<", type->item, ">", left);
  } else if (type->kind == RPCNET_KIND_OPTION || type->kind == RPCNET_KIND_BOX) {
    put_around(to, type->kind == RPCNET_KIND_BOX ? "Box<" : "Option<", type->item, ">", left);
  } else if (type->kind == RPCNET_KIND_MAP) {
    put_members(to, type->item, "Map<", ">", left);
  } else if (type->kind == RPCNET_KIND_ARRAY) {
    put_around(to, "[", type->item, "; ", left);
    (void)fprintf(to, "%zu]", type->count);
  } else if (type->transparent) {
    put_parts(to, type->members[0].type, left);
  } else if (type->kind == RPCNET_KIND_ENUM) {
    put_members(to, type, is_result(type) ? "Result<" : "enum { ", is_result(type) ? ">" : " }",
                left);
  } else {
    const bool named = type->kind == RPCNET_KIND_STRUCT;
    put_members(to, type, named ? "{ " : "(", named ? " }" : ")", left);
  }
}

static void put_name(FILE *to, const struct rpcnet_type *type) {
  put_parts(to, type, &(unsigned int){ NAME_PARTS_MAX });
}

void rn_show_signature(FILE *to, const struct rn_description *d) {
  put_text(to, d->method);
  put(to, d->takes_stream ? "(stream " : "(");
  if (d->request->kind != RPCNET_KIND_UNIT)
    put_name(to, d->request);
  put(to, d->gives_stream ? ") -> stream " : ") -> ");
  if (d->response_is_result || d->gives_stream) {
    put_name(to, d->response);
    return;
  }
  put(to, "Result<");
  put_name(to, d->response);
  put(to, ", ");
  put_name(to, d->error);
  put(to, ">");
}

/* ---- structs and enums ---- */

static void put_docs(FILE *to, int indent, const char *docs) {
  while (docs != NULL) {
    const size_t len = strcspn(docs, "\n");
    (void)fprintf(to, "%*s///%s", indent, "", len > 0 && docs[0] != ' ' ? " " : "");
    rn_terminal_put(to, docs, len, false);
    put(to, "\n");
    docs = docs[len] != '\0' ? docs + len + 1 : NULL;
  }
}

static void put_head(FILE *to, int indent, const struct rn_described_type *t, size_t idx) {
  const struct rpcnet_member *m = &t->type.members[idx];
  put_docs(to, indent, t->member_docs[idx]);
  if (m->wire_name != NULL) {
    (void)fprintf(to, "%*s#[serde(rename = \"", indent, "");
    put_text(to, m->wire_name);
    put(to, "\")]\n");
  }
  if (m->optional)
    (void)fprintf(to, "%*s#[serde(default)]\n", indent, "");
  (void)fprintf(to, "%*s", indent, "");
  put_text(to, m->name);
}

/* What follows the name of a struct, or of a variant with fields. */
static void put_fields(FILE *to, int indent, const struct rn_described_type *t) {
  if (t->type.kind == RPCNET_KIND_TUPLE)
    put_members(to, &t->type, "(", ")", &(unsigned int){ 4 * NAME_PARTS_MAX });
  if (t->type.kind != RPCNET_KIND_STRUCT)
    return;
  put(to, " {\n");
  for (size_t i = 0; i < t->type.count; i++) {
    put_head(to, indent + 4, t, i);
    put(to, ": ");
    put_name(to, t->type.members[i].type);
    put(to, ",\n");
  }
  (void)fprintf(to, "%*s}", indent, "");
}

/* The entry with the fields of a variant; SIZE_MAX: it has none. */
static size_t own_entry(const struct rn_description *d, const struct rpcnet_member *m) {
  return m->own_fields ? (size_t)((const struct rn_described_type *)m->type - d->types) : SIZE_MAX;
}

/* shown: the entries that were printed. Fields are printed once, even if many variants have
 * them. */
static void put_variants(FILE *to, const struct rn_description *d,
                         const struct rn_described_type *t, bool *shown) {
  put(to, " {\n");
  for (size_t i = 0; i < t->type.count; i++) {
    const struct rpcnet_member *m = &t->type.members[i];
    const size_t own = own_entry(d, m);
    put_head(to, 4, t, i);
    if (own != SIZE_MAX && !shown[own]) {
      shown[own] = true;
      put_fields(to, 4, &d->types[own]);
    } else if (m->type != NULL) {
      put_around(to, "(", m->type, ")", &(unsigned int){ NAME_PARTS_MAX });
    }
    put(to, ",\n");
  }
  put(to, "}");
}

/* rpcnet-gen writes an enum before the fields of its variants. */
static void put_definitions(FILE *to, const struct rn_description *d) {
  static bool shown[RN_DESCRIPTION_BYTES_MAX / 8]; /* an entry takes more than 8 bytes */
  memset(shown, 0, d->type_count);
  for (size_t i = 0; i < d->type_count; i++) {
    const struct rn_described_type *t = &d->types[i];
    if (t->type.name == NULL || shown[i])
      continue;
    put(to, "\n");
    put_docs(to, 0, t->docs);
    if (t->type.transparent && t->type.kind == RPCNET_KIND_STRUCT)
      put(to, "#[serde(transparent)]\n");
    put(to, t->type.kind == RPCNET_KIND_ENUM ? "enum " : "struct ");
    put_text(to, t->type.name);
    if (t->type.kind == RPCNET_KIND_ENUM)
      put_variants(to, d, t, shown);
    else
      put_fields(to, 0, t);
    put(to, t->type.kind == RPCNET_KIND_ENUM || t->type.kind == RPCNET_KIND_STRUCT ? "\n" : ";\n");
  }
}

/* ---- a request to start from ---- */

struct example {
  FILE *to;
  unsigned int left, depth;
};

static void put_example(struct example *e, const struct rpcnet_type *type, bool is_key);

static void put_key(FILE *to, const struct rpcnet_member *m) {
  put(to, "\"");
  put_text(to, m->wire_name != NULL ? m->wire_name : m->name);
  put(to, "\"");
}

static void example_items(struct example *e, const struct rpcnet_type *type) {
  const bool map = type->kind == RPCNET_KIND_MAP;
  const size_t count = type->kind == RPCNET_KIND_ARRAY ? type->count : e->depth <= EXAMPLE_FULL;
  put(e->to, map ? "{" : "[");
  for (size_t i = 0; i < count && e->left > 0; i++) {
    put(e->to, i > 0 ? "," : "");
    if (map) {
      put_example(e, type->item->members[0].type, true);
      put(e->to, ":");
    }
    put_example(e, map ? type->item->members[1].type : type->item, false);
  }
  put(e->to, map ? "}" : "]");
}

static void example_fields(struct example *e, const struct rpcnet_type *type) {
  const bool named = type->kind == RPCNET_KIND_STRUCT;
  put(e->to, named ? "{" : "[");
  for (size_t i = 0; i < type->count && e->left > 0; i++) {
    put(e->to, i > 0 ? "," : "");
    if (named) {
      put_key(e->to, &type->members[i]);
      put(e->to, ":");
    }
    put_example(e, type->members[i].type, false);
  }
  put(e->to, named ? "}" : "]");
}

static void example_variant(struct example *e, const struct rpcnet_member *m) {
  put(e->to, m->type != NULL ? "{" : "");
  put_key(e->to, m);
  if (m->type == NULL)
    return;
  put(e->to, ":");
  put_example(e, m->type, false);
  put(e->to, "}");
}

static void example_form(struct example *e, const struct rpcnet_type *type, bool is_key) {
  _Alignas(16) uint8_t zeros[RN_FORM_VALUE_BYTES] = { 0 };
  char text[RN_FORM_TEXT_BYTES] = "1970-01-01"; /* zeros are a value of each but NaiveDate */
  const struct rpcnet_form *form = type->form;
  if (form->write != NULL) {
    const size_t len = rn_form_wrong(form, zeros) == NULL ? rn_form_text(form, zeros, text) : 10;
    (void)fprintf(e->to, "\"%.*s\"", (int)len, text);
  } else if (form->shape->kind == RPCNET_KIND_UINT || form->shape->kind == RPCNET_KIND_INT) {
    put(e->to, is_key ? "\"1\"" : "1");
  } else {
    put_example(e, form->shape, false);
  }
}

static void put_example(struct example *e, const struct rpcnet_type *type, bool is_key) {
  static const char *const plain[RPCNET_KIND_FORM + 1] = {
    [RPCNET_KIND_UNIT] = "null",   [RPCNET_KIND_BOOL] = "false", [RPCNET_KIND_UINT] = "0",
    [RPCNET_KIND_INT] = "0",       [RPCNET_KIND_FLOAT] = "0.0",  [RPCNET_KIND_CHAR] = "\"a\"",
    [RPCNET_KIND_STRING] = "\"\"", [RPCNET_KIND_BYTES] = "[]",   [RPCNET_KIND_UNIT_STRUCT] = "null",
  };
  const char *text = plain[type->kind];
  if (e->left == 0 || e->depth == EXAMPLE_DEPTH_MAX ||
      (type->kind == RPCNET_KIND_ENUM && type->count == 0)) {
    put(e->to, "...");
    return;
  }
  e->left--;
  e->depth++;
  if (text != NULL)
    (void)fprintf(e->to, is_key && text[0] != '"' ? "\"%s\"" : "%s", text);
  else if (type->kind == RPCNET_KIND_OPTION && e->depth > EXAMPLE_FULL)
    put(e->to, "null");
  else if (type->kind == RPCNET_KIND_OPTION || type->kind == RPCNET_KIND_BOX || type->transparent)
    put_example(e, type->transparent ? type->members[0].type : type->item, is_key);
  else if (type->kind == RPCNET_KIND_ENUM)
    example_variant(e, &type->members[0]);
  else if (type->kind == RPCNET_KIND_FORM)
    example_form(e, type, is_key);
  else
    (type->item != NULL ? example_items : example_fields)(e, type);
  e->depth--;
}

void rn_show_method(FILE *to, const struct rn_typed *t) {
  const struct rn_description *d = t->wire;
  put_docs(to, 0, d->docs);
  rn_show_signature(to, d);
  (void)fprintf(to, "\n\nCodec: %s%s\nRequest in JSON: ", d->codec_name,
                d->idempotent ? ". The method is idempotent" : "");
  put_example(&(struct example){ .to = to, .left = EXAMPLE_PARTS_MAX }, t->people->request, false);
  put(to, "\n");
  put_definitions(to, d);
}
