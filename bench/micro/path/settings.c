/* bench/micro/path/settings.c */
#include "bench/micro/path/settings.h"

#include <err.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void settings_put(struct settings *s, const char *fmt, ...) {
  char text[SETTING_BYTES] = "";
  va_list args;
  va_start(args, fmt);
  const int len = vsnprintf(text, sizeof(text), fmt, args);
  va_end(args);
  const size_t key_bytes = strcspn(text, "=");
  if (len < 0 || len >= (int)sizeof(text) || text[key_bytes] != '=' ||
      strcspn(text, ".") > key_bytes)
    errx(2, "a setting is SECTION.KEY=VALUE, in fewer than %u bytes: %s", SETTING_BYTES, text);
  uint32_t at = 0;
  while (at < s->count && strncmp(s->sorted[at], text, key_bytes + 1) < 0)
    at++;
  if (at == s->count || strncmp(s->sorted[at], text, key_bytes + 1) != 0) {
    if (s->count == SETTINGS_MAX)
      errx(2, "a node has at most %u settings", SETTINGS_MAX);
    memmove(s->sorted + at + 1, s->sorted + at, (s->count++ - at) * sizeof(text));
  }
  memcpy(s->sorted[at], text, sizeof(text));
}

/* The keys of a section are neighbours, because the settings are sorted. */
char *settings_yaml(const struct settings *s, size_t *len) {
  char *yaml = NULL;
  FILE *out = open_memstream(&yaml, len);
  if (out == NULL)
    err(1, "the configuration");
  for (uint32_t i = 0; i < s->count; i++) {
    const char *section = s->sorted[i], *key = section + strcspn(section, ".") + 1;
    const int key_bytes = (int)strcspn(key, "=");
    if (i == 0 || strncmp(s->sorted[i - 1], section, (size_t)(key - section)) != 0)
      (void)fprintf(out, "%.*s:\n", (int)(key - section - 1), section);
    (void)fprintf(out, "  %.*s: %s\n", key_bytes, key, key + key_bytes + 1);
  }
  if (fclose(out) != 0)
    err(1, "the configuration");
  return yaml;
}
