/* bench/micro/path/settings.h: keys of a node's configuration, each as SECTION.KEY=VALUE with a
 * value in YAML. Errors end the program. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#define SETTINGS_MAX  48u
#define SETTING_BYTES 512u

/* Empty when zeroed. */
struct settings {
  uint32_t count;
  char sorted[SETTINGS_MAX][SETTING_BYTES];
};

/* Adds a setting, or replaces the one with the same key. */
__attribute__((format(printf, 2, 3))) void settings_put(struct settings *s, const char *fmt, ...);

/* The text of a configuration file. The caller must free it. */
char *settings_yaml(const struct settings *s, size_t *len);
