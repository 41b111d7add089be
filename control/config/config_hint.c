/* control/config/config_hint.c: guesses what the writer of a wrong file meant, or what happened to
 * the file. A guess only adds to the text of an error. */
#include <ctype.h>
#include <string.h>

#include "control/config/config_load.h"
#include "control/config/config_oddity.h"
#include "util/text.h"

/* ---- suggestions ---- */

struct guess {
  const char *section; /* NULL: none */
  const char *key;     /* NULL: the section itself */
  size_t distance;
};

static void consider(struct guess *g, const char *name, size_t len, const char *word,
                     const char *section, const char *key, size_t handicap) {
  size_t d = rn_text_distance(name, len, word);
  if (d > len / 3 || d + handicap >= g->distance)
    return;
  *g = (struct guess){ section, key, d + handicap };
}

/* Whether one of two names is the other with more words behind it: early, early_data. */
static bool begins_alike(const char *name, size_t len, const char *word) {
  const size_t word_len = strlen(word), both = len < word_len ? len : word_len;
  return len != word_len && memcmp(name, word, both) == 0 &&
         (len < word_len ? word : name)[both] == '_';
}

/* The closest known name. here: the section in which the name stands; its keys win over others at
 * the same distance. -1: the name of a section is wanted. */
static struct guess closest(const char *name, size_t len, int here) {
  struct guess g = { .distance = SIZE_MAX };
  const char *alike = NULL; /* a key of this section: better than any of another section */
  for (size_t i = 0; i < RN_CONFIG_KEY_COUNT; i++) {
    const struct rn_config_key *k = &rn_config_keys[i];
    bool same = (int)k->section == here;
    if (same && alike == NULL && begins_alike(name, len, k->name))
      alike = k->name;
    if (same || !rn_config_sections[k->section].item)
      consider(&g, name, len, k->name, rn_config_sections[k->section].name, k->name, !same);
  }
  for (size_t i = 0; i < RN_CONFIG_SECTION_COUNT; i++)
    if (!rn_config_sections[i].item)
      consider(&g, name, len, rn_config_sections[i].name, rn_config_sections[i].name, NULL,
               here >= 0);
  if (alike != NULL && (g.key == NULL || strcmp(g.section, rn_config_sections[here].name) != 0))
    return (struct guess){ rn_config_sections[here].name, alike, 0 };
  return g;
}

void rn_config_report_unknown(struct rn_config_errors *errs, struct rn_config_place at,
                              const char *path, const char *name, size_t len, int here) {
  const char *what = here < 0 ? "no such section" : "no such key";
  char lower[RN_TEXT_WORD_MAX + 1];
  len = len < sizeof(lower) ? len : sizeof(lower);
  for (size_t i = 0; i < len; i++)
    lower[i] = (char)tolower((unsigned char)name[i]);
  const char *dot = memchr(lower, '.', len), *equals = memchr(lower, '=', len);
  const struct guess g = closest(lower, len, here);
  const bool same =
      g.key != NULL && here >= 0 && strcmp(g.section, rn_config_sections[here].name) == 0;
  if (dot != NULL && rn_config_section_find(lower, (size_t)(dot - lower)) != NULL)
    rn_config_report(errs, RN_CONFIG_UNKNOWN, at, path,
                     "%s; write the section on a line of its own, and its key indented below it",
                     what);
  else if (strcmp(path, "apiVersion") == 0)
    rn_config_report(errs, RN_CONFIG_UNKNOWN, at, path,
                     "%s; this is a manifest for Kubernetes, not the file that it holds", what);
  else if (equals != NULL && here >= 0)
    rn_config_report(errs, RN_CONFIG_UNKNOWN, at, path,
                     "%s; write a colon and a blank after a key, and put a value with a comma in "
                     "quotes",
                     what);
  else if (g.section == NULL)
    rn_config_report(errs, RN_CONFIG_UNKNOWN, at, path, "%s", what);
  else
    rn_config_report(
        errs, RN_CONFIG_UNKNOWN, at, path, "%s; did you mean %s%s%s?%s", what,
        same ? "" : g.section, same || g.key == NULL ? "" : ".", g.key != NULL ? g.key : "",
        !same && g.distance <= 1 && (here >= 0 || g.key != NULL) ? " Check the indentation" : "");
}

/* ---- the line of an error ---- */

#define LINE_BYTES 256u /* of a longer line, only the start is looked at */

/* Copies a line, counted from 1, without its comment. */
static void copy_line(const char *text, uint32_t line, char out[LINE_BYTES]) {
  for (; line > 1 && *text != '\0'; line--) {
    text += strcspn(text, "\r\n");
    text += strncmp(text, "\r\n", 2) == 0 ? 2 : *text != '\0';
  }
  const size_t len = strcspn(text, "\r\n");
  snprintf(out, LINE_BYTES, "%.*s", (int)(len < LINE_BYTES ? len : LINE_BYTES), text);
  char *comment = out[0] == '#' ? out : strstr(out, " #");
  if (comment != NULL)
    *comment = '\0';
}

static bool begins(const char *text, const char *start) {
  return strncmp(text, start, strlen(start)) == 0;
}

/* For a line that does not have the form "key: value". shape: the error is about more than a
 * value, which may have a line of its own. */
static const char *form_hint(const char *line, bool shape) {
  const size_t indent = strspn(line, " \t");
  const char *rest = line + indent;
  if (memchr(line, '\t', indent) != NULL && *rest != '\0')
    return "a tab in the indentation: YAML needs blanks there";
  if (begins(rest, "<<<<<<<") || begins(rest, "=======") || begins(rest, ">>>>>>>"))
    return "the mark of a merge conflict";
  if (begins(rest, "```"))
    return "a fence of Markdown: remove the line";
  if (begins(rest, "//") || begins(rest, "/*") || begins(rest, ";"))
    return "a comment of another language: begin comments with #";
  if (rest[0] == '-' && isalnum((unsigned char)rest[1]))
    return "no blank after the - of a list";
  if (begins(rest, "- dns: ") || begins(rest, "- sha256: "))
    return "a blank after the colon, which makes a mapping of a certificate's name";
  const size_t word = strspn(rest, "abcdefghijklmnopqrstuvwxyz0123456789_");
  const char *after = rest + word;
  if (!shape)
    return NULL;
  if (word > 0 && after[0] == ':' && isgraph((unsigned char)after[1]))
    return "no blank after the colon of a key";
  if (word > 0 && after[strspn(after, " ")] == '=')
    return "= after a key: write a colon and a blank";
  if (word > 0 && strchr(after, ':') == NULL)
    return "a key without a colon";
  return NULL;
}

static const char *syntax_hint(const char *line) {
  size_t quotes = 0;
  for (const char *c = line; *c != '\0'; c++)
    quotes += *c == '"';
  if (strstr(line, "${") != NULL)
    return "a variable: within [] or {}, put a value with ${...} in quotes";
  if (quotes % 2 != 0)
    return "a quote that is not closed";
  if (quotes > 0 && strchr(line, '\\') != NULL)
    return "a backslash within double quotes: use single quotes";
  return NULL;
}

static const char *line_hint(const char *text, uint32_t number, enum rn_config_error_kind kind) {
  char line[LINE_BYTES];
  copy_line(text, number, line);
  const char *hint = rn_config_oddity(line);
  if (hint == NULL)
    hint = form_hint(line, kind != RN_CONFIG_VALUE);
  return hint == NULL && kind == RN_CONFIG_SYNTAX ? syntax_hint(line) : hint;
}

const char *rn_config_hint(const char *text, const struct rn_config_error *e, uint32_t *line) {
  const char *hint = NULL;
  *line = e->line;
  if (e->line == 0 || e->kind == RN_CONFIG_MISSING || e->kind == RN_CONFIG_CONTRADICTION)
    return NULL;
  hint = line_hint(text, *line, e->kind);
  /* A parser often notices a fault only in the next line. */
  if (hint == NULL && e->kind == RN_CONFIG_SYNTAX && e->line > 1)
    hint = line_hint(text, --*line, e->kind);
  return hint;
}
