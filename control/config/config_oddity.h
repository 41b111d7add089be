/* control/config/config_oddity.h: recognises what templates, word processors and habits from other
 * programs leave in a text of the configuration. Texts are NUL-terminated; any bytes are safe. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "util/routes.h"

/* Names a part of a text or a line that nobody types on purpose, and the remedy, as static text:
 * "a no-break space: ...". NULL: there is none. */
const char *rn_config_oddity(const char *text);

/* The same for a whole value, whose first and last characters count too. */
const char *rn_config_value_oddity(const char *text);

#define RN_CONFIG_MEANT_MAX 128u /* a pattern has at most 64 words, each with two readings */

/* The patterns that the pattern of a method evidently stands for. */
struct rn_config_meant {
  uint32_t count;
  char of[RN_CONFIG_MEANT_MAX][RN_ROUTE_TEXT_MAX + 1];
};

/* Returns why a pattern of at most RN_ROUTE_TEXT_MAX bytes cannot fit the methods that it should,
 * as above. *out then has those methods, as far as they are evident. NULL: it is fine. */
const char *rn_config_method_oddity(const char *pattern, struct rn_config_meant *out);

/* Adds pattern[0..len), unless it is there or is no pattern. */
void rn_config_meant_add(struct rn_config_meant *m, const char *pattern, size_t len);
