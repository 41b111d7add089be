/* control/config/config.h: a node's configuration, from YAML to struct rn_config.
 *
 * The keys, their types, ranges and defaults are declared once, in lib/schema/config.def. The whole
 * file is always read: every mistake is reported, with its place, what was found and what is
 * allowed. A file with a mistake has no effect. A file with only warnings is used.
 *
 *   struct rn_config cfg;
 *   struct rn_config_errors *errs = rn_config_errors_new();
 *   if (rn_config_load_file("node.yaml", &cfg, errs) != RN_OK)
 *     rn_config_errors_print(errs, stderr);
 *
 * Any thread may call these; nothing here keeps state. Any bytes are safe as input. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "config/config.h"

#define RN_CONFIG_BYTES_MAX 262144u /* of a file */

struct rn_config_errors;

/* Reads and checks a configuration. errs is emptied first. RN_OK with *out; RN_ERR_CONFIG with at
 * least one error in errs; or RN_ERR_SYS: the file could not be read, and errs says why. After an
 * error *out is unchanged. */
int rn_config_load_file(const char *path, struct rn_config *out, struct rn_config_errors *errs);
/* The same from an open file, pipe or memfd, read from its current position to its end; name stands
 * for it in errors. */
int rn_config_load_fd(int fd, const char *name, struct rn_config *out,
                      struct rn_config_errors *errs);
/* The same from text[0..len), which need not end in NUL. */
int rn_config_load_text(const char *name, const char *text, size_t len, struct rn_config *out,
                        struct rn_config_errors *errs);

/* ---- errors ---- */

enum rn_config_error_kind {
  RN_CONFIG_SYNTAX,        /* not YAML, or a kind of YAML that has no place here */
  RN_CONFIG_UNKNOWN,       /* no such key */
  RN_CONFIG_TYPE,          /* a mapping, list, text or number where another type belongs */
  RN_CONFIG_VALUE,         /* right type, but malformed, of another unit, or out of range */
  RN_CONFIG_DUPLICATE,     /* given twice */
  RN_CONFIG_MISSING,       /* required and not given */
  RN_CONFIG_CONTRADICTION, /* each value is fine, together they are not */
  RN_CONFIG_UNREADABLE,    /* the file cannot be read */
  /* Only of warnings: */
  RN_CONFIG_DEPRECATED, /* it works, but has a successor */
  RN_CONFIG_DOUBTFUL,   /* valid, but it cannot do what it evidently should */
};

struct rn_config_error {
  enum rn_config_error_kind kind;
  uint32_t line;   /* from 1; 0: about the file as a whole */
  uint32_t column; /* from 1, in characters */
  char key[96];    /* "quic.max_idle_timeout", "port.addresses[2]"; empty: none */
  char text[560];  /* what is wrong, what was found, what is allowed; one line of printable text */
};

/* An empty list of errors; NULL: out of memory. rn_config_errors_free takes NULL. */
struct rn_config_errors *rn_config_errors_new(void);
void rn_config_errors_free(struct rn_config_errors *errs);

/* The errors, in the order of the file; valid until errs is used for another load. Only the first
 * RN_CONFIG_ERRORS_MAX are kept; the others are counted as dropped. */
size_t rn_config_errors_count(const struct rn_config_errors *errs);
const struct rn_config_error *rn_config_errors_get(const struct rn_config_errors *errs,
                                                   size_t i); /* i < count */
size_t rn_config_errors_dropped(const struct rn_config_errors *errs);
#define RN_CONFIG_ERRORS_MAX 100u

/* Prints one line for each error, "node.yaml:12:3: quic.max_idle_timeout: ...", then the warnings,
 * which may show an error's cause, and the number of errors. */
void rn_config_errors_print(const struct rn_config_errors *errs, FILE *out);

/* ---- warnings ---- */

#define RN_CONFIG_WARNINGS_MAX 32u

/* In the order of the file. Further warnings are counted as dropped. */
struct rn_config_warnings {
  size_t count, dropped;
  struct rn_config_error list[RN_CONFIG_WARNINGS_MAX];
};

/* The warnings of the last load; valid until errs is used for another load. */
const struct rn_config_warnings *rn_config_errors_warnings(const struct rn_config_errors *errs);

/* ---- reload ---- */

/* The result of reloading a file on a running node. */
struct rn_config_reload {
  struct rn_config file; /* as at a start of the node */
  struct rn_config now;  /* the same, but START keys keep the values of the running node */
  struct rn_config_warnings warnings;
};

/* As rn_config_load_fd, for a node whose configuration is `running`. START keys are those that
 * change only at a start. The file must be valid by itself, and also with the START keys of
 * `running`. */
int rn_config_reload_fd(int fd, const char *name, const struct rn_config *running,
                        struct rn_config_reload *out, struct rn_config_errors *errs);
