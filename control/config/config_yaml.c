/* control/config/config_yaml.c */
#include "control/config/config_yaml.h"

#include <stdlib.h>
#include <string.h>

#include <libfyaml.h>

/* A node, and what is needed only to build the tree. */
struct rn_yaml_entry {
  struct rn_yaml node;
  struct rn_yaml_entry *parent, *made_before, *anchored_before;
  struct rn_yaml **end; /* where the next child goes */
  size_t weight;        /* nodes in it, with itself and with those that aliases repeat */
  const char *anchor;
  char texts[]; /* the scalar, then the anchor */
};

struct builder {
  struct rn_config_errors *errs;
  struct rn_yaml_file file;
  struct rn_yaml_entry *open;          /* the innermost list or mapping that has not ended */
  struct rn_yaml_entry *last_anchored; /* only complete nodes, so no alias is part of itself */
  struct rn_config_place at;           /* of the last event that had a place */
  struct rn_config_place document_at;
  size_t spent; /* of RN_YAML_NODES_MAX */
};

static void fail(struct builder *b, struct rn_config_place at, const char *why) {
  if (b->file.whole)
    rn_config_report(b->errs, RN_CONFIG_SYNTAX, at, "", "%s", why);
  b->file.whole = false;
}

static bool spend(struct builder *b, size_t nodes) {
  b->spent += nodes;
  if (b->spent > RN_YAML_NODES_MAX)
    fail(b, b->at, "more than 16384 keys and values, with those that aliases repeat");
  return b->file.whole;
}

static const char *token_text(struct fy_token *t, size_t *len) {
  const char *text = t != NULL ? fy_token_get_text(t, len) : NULL;
  if (text == NULL)
    *len = 0;
  return text != NULL ? text : "";
}

/* A node with the text of the token `value`. Both tokens may be NULL. NULL: b has failed. */
static struct rn_yaml_entry *make(struct builder *b, struct fy_token *value,
                                  struct fy_token *anchor) {
  size_t len, anchor_len;
  const char *text = token_text(value, &len), *name = token_text(anchor, &anchor_len);
  struct rn_yaml_entry *e = spend(b, 1) ? calloc(1, sizeof(*e) + len + anchor_len + 2) : NULL;
  if (e == NULL) {
    fail(b, b->at, "out of memory");
    return NULL;
  }
  memcpy(e->texts, text, len);
  e->anchor = memcpy(e->texts + len + 1, name, anchor_len);
  len = rn_config_reveal(e->texts, len);
  e->texts[len] = '\0';
  e->node =
      (struct rn_yaml){ .at = b->at, .text = e->texts, .len = len, .anchored = anchor_len > 0 };
  e->end = &e->node.first;
  e->weight = 1;
  e->made_before = b->file.last_made;
  b->file.last_made = e;
  return e;
}

static void append(struct rn_yaml_entry *to, struct rn_yaml *child) {
  child->next = NULL;
  *to->end = child;
  to->end = &child->next;
}

/* ---- merge keys (yaml.org/type/merge.html) ---- */

static bool has_key(const struct rn_yaml *mapping, const struct rn_yaml *key) {
  for (const struct rn_yaml *k = mapping->first; k != NULL; k = k->next->next)
    if (k->len == key->len && memcmp(k->text, key->text, k->len) == 0)
      return true;
  return false;
}

/* Copies the pairs of `from` whose keys `to` does not have. */
static void merge_one(struct builder *b, struct rn_yaml_entry *to, const struct rn_yaml *from) {
  if (from->fault != NULL || (from->kind != RN_YAML_MAPPING && !from->null)) {
    fail(b, from->at, from->fault != NULL ? from->fault : "<< takes a mapping, or a list of them");
    return;
  }
  for (const struct rn_yaml *k = from->first; k != NULL; k = k->next->next) {
    if (has_key(&to->node, k))
      continue;
    struct rn_yaml_entry *key = make(b, NULL, NULL), *value = make(b, NULL, NULL);
    if (key == NULL || value == NULL)
      return;
    key->node = *k;
    value->node = *k->next;
    append(to, &key->node);
    append(to, &value->node);
  }
}

static bool is_merge(const struct rn_yaml *key) {
  const struct rn_yaml *value = key->next;
  return strcmp(key->text, "<<") == 0 && (value->kind != RN_YAML_SCALAR || value->fault != NULL);
}

/* A mapping's own keys win, then those of the earlier merge. */
static void merge(struct builder *b, struct rn_yaml_entry *e) {
  struct rn_yaml *merges = NULL, **merges_end = &merges, *rest = e->node.first;
  e->node.first = NULL;
  e->end = &e->node.first;
  while (rest != NULL) {
    struct rn_yaml *key = rest, *value = key->next;
    rest = value->next;
    if (is_merge(key)) {
      value->next = NULL;
      *merges_end = value;
      merges_end = &value->next;
    } else {
      append(e, key);
      append(e, value);
    }
  }
  for (const struct rn_yaml *m = merges; m != NULL; m = m->next) {
    if (m->kind != RN_YAML_LIST)
      merge_one(b, e, m);
    for (const struct rn_yaml *from = m->first; m->kind == RN_YAML_LIST && from != NULL;
         from = from->next)
      merge_one(b, e, from);
  }
}

/* ---- events ---- */

static bool is_any(const char *text, size_t len, const char *const *words) {
  for (; *words != NULL; words++)
    if (strlen(*words) == len && memcmp(*words, text, len) == 0)
      return true;
  return false;
}

/* A key knows its type, so tags that only name a type are ignored. */
static void take_tag(struct rn_yaml *node, struct fy_token *tag) {
  static const char *const harmless[] = { "tag:yaml.org,2002:str",
                                          "tag:yaml.org,2002:int",
                                          "tag:yaml.org,2002:float",
                                          "tag:yaml.org,2002:bool",
                                          "tag:yaml.org,2002:map",
                                          "tag:yaml.org,2002:seq",
                                          "tag:yaml.org,2002:null",
                                          "!unsafe" /* Ansible's */,
                                          "tag:yaml.org,2002:python/unicode",
                                          NULL };
  size_t len;
  const char *text = token_text(tag, &len);
  if (tag != NULL && !is_any(text, len, harmless))
    node->fault = "tags have no place in a configuration, except those of YAML's own types; put a "
                  "text that begins with ! in quotes";
  if (is_any(text, len, (const char *const[]){ harmless[0], NULL }))
    node->null = false;
}

static void attach(struct builder *b, struct rn_yaml_entry *e) {
  e->parent = b->open;
  if (b->open != NULL)
    append(b->open, &e->node);
  else if (!e->node.null && b->file.root != NULL)
    fail(b, b->document_at, "a second document begins here");
  else if (!e->node.null)
    b->file.root = &e->node;
}

static void complete(struct builder *b, struct rn_yaml_entry *e) {
  if (e->parent != NULL)
    e->parent->weight += e->weight;
  if (e->anchor[0] != '\0') {
    e->anchored_before = b->last_anchored;
    b->last_anchored = e;
  }
}

static void on_scalar(struct builder *b, struct fy_event *ev) {
  static const char *const nulls[] = { "", "~", "null", "Null", "NULL", NULL }; /* 1.2, 10.3.2 */
  struct fy_token *value = ev->scalar.value;
  struct rn_yaml_entry *e = make(b, value, ev->scalar.anchor);
  if (e == NULL)
    return;
  e->node.null = (value == NULL || fy_token_scalar_style(value) == FYSS_PLAIN) &&
                 is_any(e->node.text, e->node.len, nulls);
  take_tag(&e->node, ev->scalar.tag);
  attach(b, e);
  complete(b, e);
}

static void on_alias(struct builder *b, struct fy_event *ev) {
  struct rn_yaml_entry *e = make(b, ev->alias.anchor, NULL);
  const struct rn_yaml_entry *target = b->last_anchored;
  if (e == NULL)
    return;
  while (target != NULL && strcmp(target->anchor, e->node.text) != 0)
    target = target->anchored_before;
  if (target == NULL) {
    e->node.fault = "aliases need a complete anchor (&NAME) before them; put a text that begins "
                    "with * in quotes";
  } else if (spend(b, target->weight)) {
    e->node = target->node;
    e->node.at = b->at;
    e->weight = target->weight;
  }
  attach(b, e);
  complete(b, e);
}

static void on_start(struct builder *b, enum rn_yaml_kind kind, struct fy_token *anchor,
                     struct fy_token *tag) {
  struct rn_yaml_entry *e = make(b, NULL, anchor);
  if (e == NULL)
    return;
  e->node.kind = kind;
  e->node.cut = true;
  take_tag(&e->node, tag);
  attach(b, e);
  b->open = e;
}

static void on_end(struct builder *b) {
  struct rn_yaml_entry *e = b->open;
  size_t children = 0;
  if (e == NULL)
    return;
  for (const struct rn_yaml *child = e->node.first; child != NULL; child = child->next)
    children++;
  if (e->node.kind == RN_YAML_MAPPING && children % 2 != 0) {
    fail(b, b->at, "not YAML: a key without a value");
    return;
  }
  if (e->node.kind == RN_YAML_MAPPING)
    merge(b, e);
  e->node.cut = false;
  b->open = e->parent;
  complete(b, e);
}

static void note_place(struct builder *b, struct fy_event *ev) {
  const struct fy_mark *m = fy_event_start_mark(ev);
  if (m == NULL || m->line < 0 || m->column < 0)
    return;
  /* libfyaml's mark is after the opening quote, or after the asterisk of an alias. */
  const enum fy_scalar_style style =
      ev->type == FYET_SCALAR ? fy_token_scalar_style(ev->scalar.value) : FYSS_PLAIN;
  const bool behind =
      ev->type == FYET_ALIAS || style == FYSS_SINGLE_QUOTED || style == FYSS_DOUBLE_QUOTED;
  const uint32_t back = behind && m->column > 0 ? 1 : 0;
  b->at = (struct rn_config_place){ (uint32_t)m->line + 1, (uint32_t)m->column + 1 - back };
}

static void on_event(struct builder *b, struct fy_event *ev) {
  note_place(b, ev);
  if (ev->type == FYET_DOCUMENT_START)
    b->document_at = b->at;
  else if (ev->type == FYET_SCALAR)
    on_scalar(b, ev);
  else if (ev->type == FYET_ALIAS)
    on_alias(b, ev);
  else if (ev->type == FYET_MAPPING_START)
    on_start(b, RN_YAML_MAPPING, ev->mapping_start.anchor, ev->mapping_start.tag);
  else if (ev->type == FYET_SEQUENCE_START)
    on_start(b, RN_YAML_LIST, ev->sequence_start.anchor, ev->sequence_start.tag);
  else if (ev->type == FYET_MAPPING_END || ev->type == FYET_SEQUENCE_END)
    on_end(b);
}

/* Reports the errors that libfyaml found in the YAML itself. diag may be NULL. */
static void report_syntax(struct builder *b, struct fy_diag *diag) {
  struct fy_diag_error *e;
  void *it = NULL;
  while (diag != NULL && (e = fy_diag_errors_iterate(diag, &it)) != NULL) {
    const struct rn_config_place at = { e->line > 0 ? (uint32_t)e->line : 1,
                                        e->column > 0 ? (uint32_t)e->column : 1 };
    rn_config_report(b->errs, RN_CONFIG_SYNTAX, at, "", "not YAML: %s",
                     e->msg != NULL ? e->msg : "unreadable");
    b->file.whole = false;
  }
  fail(b, b->at, "not YAML");
}

struct rn_yaml_file rn_yaml_read(struct rn_config_errors *errs, const char *text) {
  struct builder b = { .errs = errs, .file.whole = true, .at = { 1, 1 } };
  struct fy_diag_cfg dc;
  fy_diag_cfg_default(&dc);
  dc.fp = NULL;
  dc.colorize = false;
  struct fy_diag *diag = fy_diag_create(&dc);
  if (diag != NULL)
    fy_diag_set_collect_errors(diag, true);
  struct fy_parse_cfg pc = { .flags = FYPCF_QUIET, .diag = diag };
  pc.flags |= FYPCF_DEFAULT_VERSION_1_2 | FYPCF_JSON_NONE;
  struct fy_parser *fyp = fy_parser_create(&pc);
  const bool began =
      diag != NULL && fyp != NULL && fy_parser_set_string(fyp, text, strlen(text)) == 0;
  for (struct fy_event *ev; began && b.file.whole && (ev = fy_parser_parse(fyp)) != NULL;) {
    on_event(&b, ev);
    fy_parser_event_free(fyp, ev);
  }
  if (!began || fy_parser_get_stream_error(fyp) || (b.file.whole && b.open != NULL))
    report_syntax(&b, diag);
  fy_parser_destroy(fyp);
  fy_diag_destroy(diag);
  return b.file;
}

void rn_yaml_free(struct rn_yaml_file *file) {
  while (file->last_made != NULL) {
    struct rn_yaml_entry *e = file->last_made;
    file->last_made = e->made_before;
    free(e);
  }
  file->root = NULL;
}
