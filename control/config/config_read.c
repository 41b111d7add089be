/* control/config/config_read.c: the tree of a YAML file into struct rn_config. The recursion
 * follows the schema (section, list, item), so any other nesting is never entered. */
#include <string.h>

#include "control/config/config_expand.h"
#include "control/config/config_load.h"
#include "config/number.h"
#include "control/config/config_value.h"
#include "control/config/config_yaml.h"
#include "util/err.h"

#define FOUND_BYTES 72 /* of a value that is quoted in an error */
#define COMMA_HINT  "within {}, a comma ends a value: put the whole value in quotes"
#define PATH_BYTES  RN_CONFIG_PATH_BYTES
#define BLANKS      " \t\r\n"

/* A node that is read as the value of a key, or as one element of its list. */
struct value {
  struct rn_config_load *l;
  const struct rn_config_key *k;
  const char *path;
  const struct rn_yaml *node;
  bool element;
};

/* Bytes of a text, without a NUL. */
struct span {
  const char *at;
  size_t len;
};

/* ---- errors ---- */

static const char *found(const struct rn_yaml *n, char out[FOUND_BYTES]) {
  const bool whole = n->len < FOUND_BYTES - 8;
  if (n->kind != RN_YAML_SCALAR)
    return n->kind == RN_YAML_LIST ? "a list" : "a mapping";
  if (n->null)
    return "nothing";
  snprintf(out, FOUND_BYTES, "\"%.*s%s\"", FOUND_BYTES - 8, n->text, whole ? "" : "...");
  return out;
}

/* part: what was read, if that is not the node's text; NULL: it is. Returns RN_CONFIG_BAD. */
static enum rn_config_seen refuse(const struct value *v, enum rn_config_error_kind kind,
                                  const char *what, const struct span *part) {
  char allowed[RN_CONFIG_ALLOWED_BYTES], text[FOUND_BYTES], which[FOUND_BYTES + 16] = "";
  if (part != NULL &&
      (part->len != v->node->len || memcmp(part->at, v->node->text, part->len) != 0))
    snprintf(which, sizeof(which), ", which %s \"%.*s\"", v->k->count_max > 0 ? "has" : "is",
             (int)(part->len < FOUND_BYTES ? part->len : FOUND_BYTES), part->at);
  rn_config_report(v->l->errs, kind, v->node->at, v->path, "%s; found %s%s; allowed: %s", what,
                   found(v->node, text), which, rn_config_allowed(v->k, v->element, allowed));
  return RN_CONFIG_BAD;
}

/* True: the node is of no use to any key, and that was reported. */
static bool is_faulty(struct rn_config_load *l, const struct rn_yaml *n, const char *path) {
  if (n->fault != NULL)
    rn_config_report(l->errs, RN_CONFIG_SYNTAX, n->at, path, "%s", n->fault);
  return n->fault != NULL;
}

/* ---- scalars ---- */

static bool is_one_of(char c, const char *set) { return c != '\0' && strchr(set, c) != NULL; }

static bool is(struct span s, const char *word) {
  return s.len == strlen(word) && memcmp(s.at, word, s.len) == 0;
}

static struct span trim(struct span s, const char *front, const char *back) {
  while (s.len > 0 && is_one_of(s.at[0], front))
    s = (struct span){ s.at + 1, s.len - 1 };
  while (s.len > 0 && is_one_of(s.at[s.len - 1], back))
    s.len--;
  return s;
}

/* Takes away what no value of this key can have: the line end that a variable or a block brings
 * along, and, unless it is a text, blanks and a second pair of quotes, as in Python's u'a'. */
static struct span bare(const struct rn_config_key *k, struct span s) {
  if (k->type == RN_CONFIG_TEXT)
    return trim(s, "", "\r\n");
  s = trim(s, BLANKS, BLANKS);
  const size_t open = s.len > 0 && s.at[0] == 'u' ? 1 : 0;
  if (s.len >= open + 2 && is_one_of(s.at[open], "'\"") && s.at[s.len - 1] == s.at[open])
    return (struct span){ s.at + open + 1, s.len - open - 2 };
  return s;
}

static bool has_variable(const struct rn_yaml *n) {
  return rn_config_has_variable(n->text, n->len);
}

/* The bare text of a scalar, with its variables replaced in buf. False: an error was reported. */
static bool text_of(const struct value *v, char buf[RN_CONFIG_EXPANDED_BYTES], struct span *out) {
  const struct rn_yaml *n = v->node;
  struct span s = { has_variable(n) ? buf : n->text, n->len };
  char text[FOUND_BYTES];
  if (has_variable(n) && !rn_config_expand(n->text, n->len, buf, &s.len)) {
    rn_config_report(v->l->errs, RN_CONFIG_VALUE, n->at, v->path, "%s; found %s", buf,
                     found(n, text));
    return false;
  }
  *out = bare(v->k, s);
  return true;
}

static enum rn_config_seen parse(const struct value *v, struct span s, void *out) {
  const char *wrong = rn_config_value_parse(v->k, s.at, s.len, out);
  const struct rn_config_old_range *old =
      wrong != NULL ? rn_config_old_range_find(v->k, s.at, s.len) : NULL;
  char found_text[FOUND_BYTES], text[RN_CONFIG_VALUE_BYTES];
  if (old != NULL) {
    memcpy(out, &old->value, v->k->bytes); /* 4 or 8, little endian */
    rn_config_warn(v->l->errs, RN_CONFIG_DEPRECATED, v->node->at, v->path,
                   "%s is deprecated; write %s, which it stands for", found(v->node, found_text),
                   rn_config_value_text(v->k, out, text));
  } else if (wrong != NULL) {
    return refuse(v, RN_CONFIG_VALUE, wrong, &s);
  } else if (v->k->name != NULL && (v->k->type == RN_CONFIG_TEXT || v->k->type == RN_CONFIG_NAME)) {
    rn_config_doubt_text(v->l->errs, v->k, v->node->at, v->path, out);
  }
  return RN_CONFIG_GIVEN;
}

/* Python, and so Ansible, prints a missing value as None. That may also be our word none. */
static enum rn_config_seen read_none(const struct value *v) {
  if (v->k->type == RN_CONFIG_ENUM || (strcmp(v->k->word, "none") == 0 && v->k->dflt != 0))
    return refuse(v, RN_CONFIG_VALUE,
                  "ambiguous, because Python writes None for a missing value: leave the key out "
                  "for its default, or write the value in lower case",
                  NULL);
  return RN_CONFIG_ABSENT;
}

/* Reads the value of a key that is neither a list nor a mapping. */
static enum rn_config_seen read_scalar(const struct value *v, void *out) {
  const struct rn_config_key *k = v->k;
  char buf[RN_CONFIG_EXPANDED_BYTES];
  struct span s;
  if (v->node->kind != RN_YAML_SCALAR)
    return refuse(v, RN_CONFIG_TYPE, "wrong type", NULL);
  if (!text_of(v, buf, &s))
    return RN_CONFIG_BAD;
  if (v->node->null) /* the word of a choice comes first: port.driver null */
    return k->type == RN_CONFIG_ENUM && rn_config_value_parse(k, s.at, s.len, out) == NULL
               ? RN_CONFIG_GIVEN
               : RN_CONFIG_ABSENT;
  if (k->type != RN_CONFIG_TEXT && s.len == 0)
    return RN_CONFIG_ABSENT;
  if (k->type != RN_CONFIG_TEXT && k->type != RN_CONFIG_NAME && is(s, "None"))
    return read_none(v);
  return parse(v, s, out);
}

/* Whether a node is one of the ways in which templates write a list or a mapping that is missing.
 * Tools that do not know the key's type write {} for [], and the other way round. */
static bool is_missing(const struct rn_yaml *n, enum rn_yaml_kind wanted) {
  if (n->kind != RN_YAML_SCALAR)
    return n->kind != wanted && n->first == NULL;
  return n->null || n->len == 0 || strcmp(n->text, "None") == 0;
}

/* ---- mappings ---- */

/* Loops with `key` over the keys of a mapping. The value of each is key->next. */
#define FOR_KEYS_IN(mapping)                                                                       \
  for (const struct rn_yaml *key = (mapping)->first, *before __attribute__((unused)) = NULL;       \
       key != NULL && key->next != NULL; before = key, key = key->next->next)

/* Sets path to "prefix.key". False: the key is not a text, which was reported. */
static bool path_of(struct rn_config_load *l, const char *prefix, const struct rn_yaml *key,
                    char path[PATH_BYTES]) {
  if (key->kind != RN_YAML_SCALAR || key->fault != NULL) {
    rn_config_report(l->errs, RN_CONFIG_SYNTAX, key->at, prefix, "a key has to be a plain text");
    return false;
  }
  if (snprintf(path, PATH_BYTES, "%s%s%s", prefix, prefix[0] != 0 ? "." : "", key->text) < 0)
    path[0] = '\0';
  return true;
}

/* Within {}, a comma ends a value, and YAML takes the rest for a key without a value: {device:
 * net_tap,iface=a}. Whether key is such a rest of the entry `before`, which may be NULL. */
static bool is_cut_off(const struct rn_yaml *before, const struct rn_yaml *key) {
  const struct rn_yaml *text = before == NULL || before->next->null ? before : before->next;
  return text != NULL && text->kind == RN_YAML_SCALAR && key->next->null &&
         key->at.line == text->at.line && key->at.column <= text->at.column + text->len + 1;
}

/* A tag without a value is left out of the node's own tags. Left out of those that workers must
 * have, it would let more members pass for workers. */
static bool skip_empty_tag(const struct value *v, const char *name, bool own, bool cut_off) {
  if (strpbrk(name, ":=") != NULL) {
    refuse(v, RN_CONFIG_TYPE,
           cut_off ? COMMA_HINT : "write a colon and a blank between a tag and its value", NULL);
    return false;
  }
  if (own)
    rn_config_warn(v->l->errs, RN_CONFIG_DOUBTFUL, v->node->at, v->path,
                   "found nothing, so this node does not have the tag; %s",
                   cut_off ? COMMA_HINT : "write its value, or remove the line");
  else
    refuse(v, RN_CONFIG_TYPE, cut_off ? COMMA_HINT : "wrong type", NULL);
  return own;
}

/* Reads one tag and its value into *tags. False: an error was reported. */
static bool read_tag(const struct value *all, const struct rn_yaml *key, bool cut_off,
                     struct rn_tags *tags) {
  static const struct rn_config_key name_key = { .bytes = RN_TAG_MAX + 1, .need = REQUIRED },
                                    value_key = { .bytes = RN_TAG_MAX + 1 };
  char name[RN_TAG_MAX + 1] = "", text[RN_TAG_MAX + 1] = "", path[PATH_BYTES];
  struct rn_config_errors *errs = all->l->errs;
  struct rn_bin_str old;
  if (!path_of(all->l, all->path, key, path) ||
      parse(&(struct value){ all->l, &name_key, path, key, true },
            (struct span){ key->text, key->len }, name) == RN_CONFIG_BAD)
    return false;
  const struct rn_bin_str tag = { name, strlen(name) };
  const struct value v = { all->l, &value_key, path, key->next, true };
  if (rn_tags_get(tags, tag, &old)) {
    rn_config_report(errs, RN_CONFIG_DUPLICATE, key->at, path, "given twice");
    return false;
  }
  if (tags->count == all->k->of) {
    refuse(&(struct value){ all->l, all->k, path, key, false }, RN_CONFIG_VALUE, "too many", NULL);
    return false;
  }
  if (v.node->null)
    return skip_empty_tag(&v, name, all->k->word[0] == '\0', cut_off);
  if (is_faulty(all->l, v.node, path) || read_scalar(&v, text) == RN_CONFIG_BAD)
    return false;
  rn_config_doubt_tag(errs, all->k, key->at, path, name, text);
  const int err = rn_tags_set(tags, tag, (struct rn_bin_str){ text, strlen(text) });
  if (err == RN_ERR_INVAL)
    refuse(&v, RN_CONFIG_VALUE, "a character that cannot be printed", NULL);
  else if (err != RN_OK)
    rn_config_report(errs, RN_CONFIG_VALUE, key->at, path,
                     "no room; allowed: %u bytes of tags and values together, 2 for each tag",
                     RN_TAGS_BYTES);
  return err == RN_OK;
}

/* Reads all tags; they replace the default's. */
static enum rn_config_seen read_tags(const struct value *v, struct rn_tags *out) {
  struct rn_tags tags = { 0 };
  bool ok = true;
  if (is_missing(v->node, RN_YAML_MAPPING))
    return RN_CONFIG_ABSENT;
  if (v->node->kind != RN_YAML_MAPPING)
    return refuse(v, RN_CONFIG_TYPE, "wrong type", NULL);
  FOR_KEYS_IN(v->node) { ok &= read_tag(v, key, is_cut_off(before, key), &tags); }
  *out = tags;
  return ok ? RN_CONFIG_GIVEN : RN_CONFIG_BAD;
}

static void read_mapping(struct rn_config_load *l, enum rn_config_section_id section,
                         const char *path, const struct rn_yaml *mapping, uint8_t *base,
                         struct rn_config_given *given);

/* One element of a list of items: a mapping, whose required keys are checked here. */
static enum rn_config_seen read_item(const struct value *v, void *out, uint32_t idx) {
  struct rn_config_given given[RN_CONFIG_KEY_COUNT] = { 0 };
  struct rn_config_place *name_at = &v->l->name_at[v->k->of][idx];
  rn_config_section_defaults(v->k->of, out);
  if (v->node->kind != RN_YAML_MAPPING)
    return refuse(v, RN_CONFIG_TYPE, "wrong type", NULL);
  read_mapping(v->l, v->k->of, v->path, v->node, out, given);
  bool ok = !v->node->cut;
  for (size_t i = 0; i < RN_CONFIG_KEY_COUNT && ok; i++) {
    const struct rn_config_key *f = &rn_config_keys[i];
    if (f->section != v->k->of)
      continue;
    if (f->need == REQUIRED && given[i].seen == RN_CONFIG_ABSENT)
      rn_config_report(v->l->errs, RN_CONFIG_MISSING, v->node->at, v->path, "%s is required",
                       f->name);
    if (f->need == REQUIRED)
      v->l->item_at[v->k->of][idx] = given[i].at;
    if (name_at->line == 0)
      *name_at = given[i].at;
    ok =
        given[i].seen != RN_CONFIG_BAD && (f->need != REQUIRED || given[i].seen == RN_CONFIG_GIVEN);
  }
  return ok ? RN_CONFIG_GIVEN : RN_CONFIG_BAD;
}

/* ---- lists ---- */

struct list {
  struct value of; /* the whole list */
  uint8_t *first;
  uint32_t count;
  bool full; /* an element had no room, which was reported */
};

/* Gives node the next place in the list, and describes it in *out. NULL: there is no room. */
static void *next_element(struct list *list, const struct rn_yaml *node, char path[PATH_BYTES],
                          struct value *out) {
  const struct rn_config_key *k = list->of.k;
  snprintf(path, PATH_BYTES, "%.80s[%u]", list->of.path, list->count);
  list->full = list->count == k->count_max;
  *out = (struct value){ list->of.l, k, path, node, !list->full };
  if (!list->full)
    return list->first + (size_t)list->count++ * k->bytes;
  refuse(out, RN_CONFIG_VALUE, "too many", NULL);
  return NULL;
}

static bool add_text(struct list *list, const struct rn_yaml *node, struct span s) {
  char path[PATH_BYTES];
  struct value v;
  void *out = next_element(list, node, path, &v);
  return out != NULL && parse(&v, s, out) != RN_CONFIG_BAD;
}

/* Adds one value, or the numbers of a range such as 2-5, as Linux lists cores. */
static bool add_piece(struct list *list, const struct rn_yaml *node, struct span s) {
  const char *dash = list->of.k->type == RN_CONFIG_UINT ? memchr(s.at, '-', s.len) : NULL;
  const size_t before = dash != NULL ? (size_t)(dash - s.at) : 0;
  uint64_t from, to;
  if (dash == NULL || rn_config_number_parse(RN_CONFIG_UINT, s.at, before, &from) != NULL ||
      rn_config_number_parse(RN_CONFIG_UINT, dash + 1, s.len - before - 1, &to) != NULL ||
      from > to)
    return add_text(list, node, s);
  for (char text[24]; from <= to; from++) { /* ends at the latest when the list is full */
    rn_config_number_text(RN_CONFIG_UINT, from, text, sizeof(text));
    if (!add_text(list, node, (struct span){ text, strlen(text) }))
      return false;
  }
  return true;
}

/* Adds the values of a text that may have several: "a,b" of a variable, Go's [a b], or Python's
 * ['a', 'b'] in quotes. An empty variable adds nothing, except where an empty list lets all in. */
static bool add_pieces(struct list *list, const struct rn_yaml *node, struct span s) {
  static const char separators[] = ",;" BLANKS;
  const bool brackets = s.len >= 2 && s.at[0] == '[' && s.at[s.len - 1] == ']';
  struct span rest = trim(brackets ? (struct span){ s.at + 1, s.len - 2 } : s, separators, "");
  if (rest.len == 0)
    return (list->of.k->type != RN_CONFIG_IDENTITY && (brackets || has_variable(node))) ||
           add_text(list, node, s);
  while (rest.len > 0) {
    struct span piece = { rest.at, 0 };
    while (piece.len < rest.len && !is_one_of(rest.at[piece.len], separators))
      piece.len++;
    if (!add_piece(list, node, bare(&(struct rn_config_key){ .type = RN_CONFIG_NAME }, piece)))
      return false;
    rest = trim((struct span){ rest.at + piece.len, rest.len - piece.len }, separators, "");
  }
  return true;
}

/* node: an element of the list, or a scalar in the place of the list. */
static bool add_node(struct list *list, const struct rn_yaml *node) {
  const struct rn_config_key *k = list->of.k;
  char buf[RN_CONFIG_EXPANDED_BYTES], path[PATH_BYTES];
  struct value v = list->of;
  struct span s;
  if (node->fault == NULL && node->kind == RN_YAML_SCALAR && !node->null &&
      k->type != RN_CONFIG_ITEM) {
    v.node = node;
    if (!text_of(&v, buf, &s))
      return false;
    /* An element of a list of texts may have any character. */
    return k->type == RN_CONFIG_TEXT && node != list->of.node ? add_text(list, node, s)
                                                              : add_pieces(list, node, s);
  }
  void *out = next_element(list, node, path, &v);
  if (out == NULL || is_faulty(v.l, node, path))
    return false;
  return (k->type == RN_CONFIG_ITEM
              ? read_item(&v, out, list->count - 1)
              : refuse(&v, RN_CONFIG_TYPE, "wrong type", NULL)) != RN_CONFIG_BAD;
}

/* One number in the place of a list may also be meant as a count: lcores.cores: 4. */
static bool stands_for_list(const struct value *v) {
  const struct rn_yaml *n = v->node;
  return n->kind == RN_YAML_SCALAR && v->k->type != RN_CONFIG_ITEM &&
         (v->k->type != RN_CONFIG_UINT || strspn(n->text, "0123456789") < n->len);
}

static enum rn_config_seen read_list(const struct value *v, uint8_t *base) {
  struct list list = { .of = *v, .first = base + v->k->offset };
  bool ok = true;
  if (is_missing(v->node, RN_YAML_LIST))
    return v->k->need == REQUIRED ? RN_CONFIG_GIVEN : RN_CONFIG_ABSENT;
  if (stands_for_list(v))
    ok = add_node(&list, v->node);
  else if (v->node->kind != RN_YAML_LIST)
    return refuse(v, RN_CONFIG_TYPE, "wrong type", NULL);
  for (const struct rn_yaml *n = v->node->first; n != NULL && !list.full; n = n->next)
    ok &= add_node(&list, n);
  memcpy(base + v->k->count_offset, &list.count, sizeof(list.count));
  return ok ? RN_CONFIG_GIVEN : RN_CONFIG_BAD;
}

/* ---- sections ---- */

/* base: the structure in which the key has its offset. */
static enum rn_config_seen read_value(const struct value *v, uint8_t *base) {
  void *out = base + v->k->offset;
  if (is_faulty(v->l, v->node, v->path))
    return RN_CONFIG_BAD;
  if (v->k->count_max > 0)
    return read_list(v, base);
  return v->k->type == RN_CONFIG_TAGS ? read_tags(v, out) : read_scalar(v, out);
}

/* Reads the keys of a mapping into base, the structure of a section or an item. */
static void read_mapping(struct rn_config_load *l, enum rn_config_section_id section,
                         const char *path, const struct rn_yaml *mapping, uint8_t *base,
                         struct rn_config_given *given) {
  FOR_KEYS_IN(mapping) {
    char key_path[PATH_BYTES];
    if (!path_of(l, path, key, key_path))
      continue;
    const struct rn_config_old_key *old = rn_config_old_key_find(section, key->text, key->len);
    const struct rn_config_key *k =
        old != NULL ? &old->key : rn_config_key_find(section, key->text, key->len);
    if (k == NULL && is_cut_off(before, key)) {
      rn_config_report(l->errs, RN_CONFIG_UNKNOWN, key->at, key_path, "no such key; " COMMA_HINT);
      continue;
    }
    if (k == NULL) {
      rn_config_report_unknown(l->errs, key->at, key_path, key->text, key->len, (int)section);
      continue;
    }
    struct rn_config_given *g =
        old != NULL ? &l->old_given[old - rn_config_old_keys] : &given[k - rn_config_keys];
    if (g->at.line != 0) {
      rn_config_report(l->errs, RN_CONFIG_DUPLICATE, key->at, key_path,
                       "given twice; first in line %u", g->at.line);
      continue;
    }
    g->at = key->next->at;
    g->seen = read_value(&(struct value){ l, k, key_path, key->next, false },
                         old != NULL && k->count_max == 0
                             ? (uint8_t *)&l->old_numbers[old - rn_config_old_keys]
                             : base);
  }
}

static void read_section(struct rn_config_load *l, const struct rn_config_section *s,
                         const struct rn_yaml *n) {
  char text[FOUND_BYTES];
  if (is_faulty(l, n, s->name) || (n->kind == RN_YAML_SCALAR && is_missing(n, RN_YAML_MAPPING)))
    return;
  const enum rn_config_section_id id = (enum rn_config_section_id)(s - rn_config_sections);
  if (n->kind == RN_YAML_MAPPING) {
    read_mapping(l, id, s->name, n, (uint8_t *)&l->cfg + s->offset, l->given);
    return;
  }
  rn_config_report(l->errs, RN_CONFIG_TYPE, n->at, s->name,
                   "wrong type; found %s; allowed: a mapping", found(n, text));
  for (size_t i = 0; i < RN_CONFIG_KEY_COUNT; i++) /* none of its keys counts as missing */
    if (rn_config_keys[i].section == id)
      l->given[i].seen = RN_CONFIG_BAD;
}

static void read_sections(struct rn_config_load *l, const struct rn_yaml *root) {
  FOR_KEYS_IN(root) {
    char path[PATH_BYTES];
    /* As in Compose and GitLab, such sections only hold anchors. */
    if (!path_of(l, "", key, path) || path[0] == '.' || strncmp(path, "x-", 2) == 0)
      continue;
    const struct rn_config_section *s = rn_config_section_find(key->text, key->len);
    struct rn_config_place *first = s == NULL ? NULL : &l->section_at[s - rn_config_sections];
    if (s == NULL && key->next->anchored) {
      rn_config_report(l->errs, RN_CONFIG_UNKNOWN, key->at, path,
                       "no such section; if it only holds an anchor, begin its name with x-");
    } else if (s == NULL) {
      rn_config_report_unknown(l->errs, key->at, path, key->text, key->len, -1);
    } else if (first->line != 0) {
      rn_config_report(l->errs, RN_CONFIG_DUPLICATE, key->at, path, "given twice; first in line %u",
                       first->line);
    } else {
      *first = key->at;
      read_section(l, s, key->next);
    }
  }
}

bool rn_config_read(struct rn_config_load *l, const char *text) {
  struct rn_yaml_file file = rn_yaml_read(l->errs, text);
  const struct rn_yaml *root = file.root;
  char found_text[FOUND_BYTES];
  const bool formless = root != NULL && (root->kind != RN_YAML_MAPPING || root->fault != NULL);
  if (root != NULL && !formless)
    read_sections(l, root);
  else if (root != NULL && !is_faulty(l, root, ""))
    rn_config_report(l->errs, RN_CONFIG_TYPE, root->at, "",
                     "wrong type; found %s; allowed: a mapping of sections",
                     found(root, found_text));
  rn_yaml_free(&file);
  return file.whole && !formless;
}
