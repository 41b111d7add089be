/* control/config/config_yaml.h: the YAML of a configuration as a tree, with aliases and merge keys
 * resolved.
 *
 * libfyaml can build such a tree too, but it gives none for a text with a syntax error, and does
 * not limit how far aliases multiply. This tree has all that precedes a syntax error. */
#pragma once
#include "control/config/config_load.h"

/* Nodes of a file, with those that aliases repeat. With every list full, it has 6,000. */
#define RN_YAML_NODES_MAX 16384u

enum rn_yaml_kind { RN_YAML_SCALAR, RN_YAML_LIST, RN_YAML_MAPPING };

struct rn_yaml {
  enum rn_yaml_kind kind;
  struct rn_config_place at;
  const char *fault; /* why no key can take this node; NULL: none */
  const char *text;  /* NUL-terminated, but may hold NULs; "" unless it is a scalar */
  size_t len;
  bool null;     /* nothing, ~ or null, without quotes */
  bool cut;      /* a syntax error ends this list or mapping: its last key may lack a value */
  bool anchored; /* aliases can repeat it */
  /* A list's elements, or a mapping's keys and values in turn. An alias shares them with its
   * anchor. */
  struct rn_yaml *first, *next;
};

struct rn_yaml_file {
  const struct rn_yaml *root; /* NULL: the file has only comments and empty documents */
  bool whole;                 /* false: an error was reported, and the tree ends there */
  struct rn_yaml_entry *last_made;
};

/* Reads the text of rn_config_scan, and reports what is no YAML. */
struct rn_yaml_file rn_yaml_read(struct rn_config_errors *errs, const char *text);
void rn_yaml_free(struct rn_yaml_file *file);
