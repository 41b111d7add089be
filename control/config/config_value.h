/* control/config/config_value.h: one value of the configuration, from text and to text. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "config/table.h"

#define RN_CONFIG_ALLOWED_BYTES 192 /* longest text of rn_config_allowed, with its NUL */
#define RN_CONFIG_VALUE_BYTES   264 /* the same for rn_config_value_text */

/* Reads text[0..len) as a value of k's type, or as one element of its list, into *out (k->bytes).
 * k must not be a list of items or a mapping of tags. Returns NULL on success. Otherwise returns a
 * static error message and leaves *out unchanged. */
const char *rn_config_value_parse(const struct rn_config_key *k, const char *text, size_t len,
                                  void *out);

/* Writes the allowed values of k, such as "a duration from 100ms to 24h, or none", into
 * out[RN_CONFIG_ALLOWED_BYTES]; returns out. one: an element of a list rather than the list. */
const char *rn_config_allowed(const struct rn_config_key *k, bool one, char *out);

/* Writes the value *in (k->bytes), in the form that it has in a file, into
 * out[RN_CONFIG_VALUE_BYTES]; returns out. For all types but items. A text that is too long is
 * cut. */
const char *rn_config_value_text(const struct rn_config_key *k, const void *in, char *out);
