/* control/config/config_errors.c: the lists of errors and of warnings about a file. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "control/config/config_load.h"
#include "util/text.h"

struct rn_config_errors {
  char name[256];
  bool running; /* the file is for a node that runs */
  size_t count;
  size_t dropped;
  struct rn_config_error list[RN_CONFIG_ERRORS_MAX];
  struct rn_config_warnings warnings;
};

struct rn_config_errors *rn_config_errors_new(void) {
  return calloc(1, sizeof(struct rn_config_errors));
}

void rn_config_errors_free(struct rn_config_errors *errs) { free(errs); }

size_t rn_config_errors_count(const struct rn_config_errors *errs) { return errs->count; }

size_t rn_config_errors_dropped(const struct rn_config_errors *errs) { return errs->dropped; }

const struct rn_config_error *rn_config_errors_get(const struct rn_config_errors *errs, size_t i) {
  return &errs->list[i];
}

/* Errors quote the file, and are shown on a terminal. */
static void make_printable(char *s) {
  for (; *s != 0; s++)
    if (*s < ' ' || *s > '~')
      *s = '?';
}

void rn_config_errors_start(struct rn_config_errors *errs, const char *name, bool running) {
  errs->running = running;
  errs->count = errs->dropped = errs->warnings.count = errs->warnings.dropped = 0;
  snprintf(errs->name, sizeof(errs->name), "%s", name);
  make_printable(errs->name);
}

const struct rn_config_warnings *rn_config_errors_warnings(const struct rn_config_errors *errs) {
  return &errs->warnings;
}

/* Characters beyond ASCII are shown by their numbers, because many look like others or like
 * nothing. */
static void copy_visibly(char *out, size_t cap, const char *text) {
  size_t used = 0;
  out[0] = '\0';
  for (size_t len = strlen(text), i = 0; i < len && used < cap;) {
    uint32_t c = 0;
    const size_t bytes = rn_text_char(text + i, len - i, &c);
    used += (size_t)(bytes > 1 ? snprintf(out + used, cap - used, "<U+%04X>", c)
                               : snprintf(out + used, cap - used, "%c", text[i]));
    i += bytes > 1 ? bytes : 1;
  }
  make_printable(out);
}

__attribute__((format(printf, 5, 0))) static void fill(struct rn_config_error *e,
                                                       enum rn_config_error_kind kind,
                                                       struct rn_config_place at, const char *key,
                                                       const char *fmt, va_list ap) {
  char text[sizeof(e->text)];
  *e = (struct rn_config_error){ .kind = kind, .line = at.line, .column = at.column };
  vsnprintf(text, sizeof(text), fmt, ap);
  copy_visibly(e->key, sizeof(e->key), key);
  copy_visibly(e->text, sizeof(e->text), text);
}

void rn_config_report(struct rn_config_errors *errs, enum rn_config_error_kind kind,
                      struct rn_config_place at, const char *key, const char *fmt, ...) {
  va_list ap;
  va_start(ap, fmt);
  if (errs->count < RN_CONFIG_ERRORS_MAX)
    fill(&errs->list[errs->count++], kind, at, key, fmt, ap);
  else
    errs->dropped++;
  va_end(ap);
}

void rn_config_warn(struct rn_config_errors *errs, enum rn_config_error_kind kind,
                    struct rn_config_place at, const char *key, const char *fmt, ...) {
  struct rn_config_warnings *w = &errs->warnings;
  va_list ap;
  va_start(ap, fmt);
  if (w->count < RN_CONFIG_WARNINGS_MAX)
    fill(&w->list[w->count++], kind, at, key, fmt, ap);
  else
    w->dropped++;
  va_end(ap);
}

/* Insertion sort: stable, and the list is short and nearly sorted. */
static void sort(struct rn_config_error *list, size_t count) {
  for (size_t i = 1; i < count; i++) {
    struct rn_config_error e = list[i];
    size_t at = i;
    for (; at > 0; at--) {
      const struct rn_config_error *before = &list[at - 1];
      if (before->line < e.line || (before->line == e.line && before->column <= e.column))
        break;
      list[at] = *before;
    }
    list[at] = e;
  }
}

void rn_config_errors_finish(struct rn_config_errors *errs, const char *text) {
  sort(errs->list, errs->count);
  sort(errs->warnings.list, errs->warnings.count);
  for (size_t i = 0; text != NULL && i < errs->count; i++) {
    struct rn_config_error *e = &errs->list[i];
    const size_t used = strlen(e->text);
    uint32_t line;
    const char *hint = rn_config_hint(text, e, &line);
    if (hint != NULL)
      snprintf(e->text + used, sizeof(e->text) - used, "; line %u has %s", line, hint);
  }
}

static void print_one(const char *name, const struct rn_config_error *e, const char *label,
                      FILE *out) {
  fprintf(out, "%s:", name);
  if (e->line > 0)
    fprintf(out, "%u:%u:", e->line, e->column);
  fprintf(out, " %s%s%s%s\n", label, e->key, e->key[0] != 0 ? ": " : "", e->text);
}

void rn_config_errors_print(const struct rn_config_errors *errs, FILE *out) {
  for (size_t i = 0; i < errs->count; i++)
    print_one(errs->name, &errs->list[i], "", out);
  for (size_t i = 0; i < errs->warnings.count; i++)
    print_one(errs->name, &errs->warnings.list[i], "warning: ", out);
  size_t total = errs->count + errs->dropped;
  if (errs->dropped > 0)
    fprintf(out, "%s: %zu more errors are not shown\n", errs->name, errs->dropped);
  if (total > 0)
    fprintf(out, "%s: %zu error%s, nothing was %s\n", errs->name, total, total == 1 ? "" : "s",
            errs->running ? "changed" : "started");
}
