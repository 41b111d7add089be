/* lib/config/number.h: numbers of the configuration and their units, from text and to
 * text. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "config/table.h"

/* Reads text[0..len) as a number of this type: nanoseconds, bytes, bytes per second, or a count. It
 * may have a fraction and an exponent, and a duration may have several parts, as in 1m30s. Returns
 * NULL, or a static error message with *out unchanged. */
const char *rn_config_number_parse(enum rn_config_type type, const char *text, size_t len,
                                   uint64_t *out);

/* Writes n in the largest unit that divides it. */
void rn_config_number_text(enum rn_config_type type, uint64_t n, char *out, size_t cap);
