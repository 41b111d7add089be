/* control/config/config_diff.h: a configuration, and what differs between two, for people. */
#pragma once
#include "config/table.h"
#include "control/config/config_value.h"

#define RN_CONFIG_NAMED_BYTES 256

struct rn_config_change {
  enum rn_config_when when;
  char key[RN_CONFIG_NAMED_BYTES]; /* "quic.retry", "director.routes[Inference.*].timeout" */
  /* As they are written in a file. Empty: a whole entry of a list was not there, or is gone. */
  char before[RN_CONFIG_VALUE_BYTES], after[RN_CONFIG_VALUE_BYTES];
};

/* Calls `each` once for every key that differs, in the order of lib/schema/config.def. Entries of a
 * list of mappings are compared with the entry that has the same name in its first key. Their order
 * does not matter. */
void rn_config_diff(const struct rn_config *before, const struct rn_config *after,
                    void (*each)(void *ctx, const struct rn_config_change *c), void *ctx);

/* Calls `each` for every key of a configuration. Key and value are as in rn_config_change. */
void rn_config_list(const struct rn_config *config,
                    void (*each)(void *ctx, const char *key, const char *value), void *ctx);
