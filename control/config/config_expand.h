/* control/config/config_expand.h: environment variables in the values of a configuration.
 *
 *   ${NAME}           the variable's value; an error if it is not set
 *   ${NAME:-DEFAULT}  the same, but DEFAULT if it is not set or empty
 *   ${multus:N:FIELD} what Multus has given the pod on its network N (multus.h)
 *   $${               stands for ${
 *
 * Any other $ stands for itself. A variable's value is taken as it is: it is not read as YAML, and
 * variables in it are not replaced. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

#define RN_CONFIG_EXPANDED_BYTES 1024u /* more than any key takes */

/* True if text[0..len) has anything to replace. */
bool rn_config_has_variable(const char *text, size_t len);

/* Writes text[0..len), with its variables replaced and a NUL, to out[RN_CONFIG_EXPANDED_BYTES]. Any
 * bytes are safe. False: out says what is wrong instead. */
bool rn_config_expand(const char *text, size_t len, char *out, size_t *out_len);
