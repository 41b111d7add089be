/* tests/unit/control/config_case.h: loads a text as configuration and checks the result or the
 * errors. */
#pragma once
#include "rn_test.h"

#include "control/config/config.h"

/* The required sections, for texts that test something else. */
#define CONFIG_TLS  "tls: {cert: a.crt, key: a.key}\n"
#define CONFIG_PORT "port: {interface: eth0}\n"

struct config_case {
  struct rn_config cfg;
  struct rn_config_errors *errs;
  int err;
};

static inline void config_load(struct config_case *c, const char *text) {
  memset(&c->cfg, 0x5a, sizeof(c->cfg));
  c->errs = rn_config_errors_new();
  assert_non_null(c->errs);
  c->err = rn_config_load_text("node.yaml", text, strlen(text), &c->cfg, c->errs);
}

static inline void config_done(struct config_case *c) { rn_config_errors_free(c->errs); }

/* Loads a text that must be valid; prints its errors. */
static inline void config_load_good(struct config_case *c, const char *text) {
  config_load(c, text);
  if (c->err != RN_OK)
    rn_config_errors_print(c->errs, stderr);
  assert_int_equal(c->err, RN_OK);
  assert_int_equal(rn_config_errors_count(c->errs), 0);
}

/* Expects exactly one error about key, with part in its text. Prints all errors if none matches. */
static inline void config_expect(const struct config_case *c, enum rn_config_error_kind kind,
                                 uint32_t line, uint32_t column, const char *key,
                                 const char *part) {
  for (size_t i = 0; i < rn_config_errors_count(c->errs); i++) {
    const struct rn_config_error *e = rn_config_errors_get(c->errs, i);
    if (e->kind == kind && e->line == line && e->column == column && strcmp(e->key, key) == 0 &&
        strstr(e->text, part) != NULL)
      return;
  }
  rn_config_errors_print(c->errs, stderr);
  fail_msg("no error of kind %d at %u:%u about %s with \"%s\"", (int)kind, line, column, key, part);
}

/* Expects a warning about key in this line, with part in its text. */
static inline void config_expect_warning(const struct config_case *c,
                                         enum rn_config_error_kind kind, uint32_t line,
                                         const char *key, const char *part) {
  const struct rn_config_warnings *w = rn_config_errors_warnings(c->errs);
  for (const struct rn_config_error *e = w->list; e < w->list + w->count; e++)
    if (e->kind == kind && e->line == line && strcmp(e->key, key) == 0 &&
        strstr(e->text, part) != NULL)
      return;
  rn_config_errors_print(c->errs, stderr);
  fail_msg("no warning in line %u about %s with \"%s\"", line, key, part);
}

/* Loads text, which must give exactly this one error. */
static inline void config_one_error(const char *text, enum rn_config_error_kind kind, uint32_t line,
                                    uint32_t column, const char *key, const char *part) {
  struct config_case c;
  config_load(&c, text);
  if (c.err == RN_OK)
    fail_msg("accepted: %s", text);
  config_expect(&c, kind, line, column, key, part);
  if (rn_config_errors_count(c.errs) != 1)
    rn_config_errors_print(c.errs, stderr);
  assert_int_equal(rn_config_errors_count(c.errs), 1);
  config_done(&c);
}
