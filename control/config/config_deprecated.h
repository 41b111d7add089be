/* control/config/config_deprecated.h: keys and values that keep working with a warning, as
 * lib/schema/deprecated_keys.def declares them. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "config/table.h"

enum rn_config_old_id {
#define RN_OLD_ID(section, key, ...)           RN_CONFIG_OLD_##section##_##key,
#define RN_OLD_FINGERPRINTS(section, key, ...) RN_CONFIG_OLD_##section##_##key,
#include "schema/deprecated_keys.def"
  RN_CONFIG_OLD_COUNT
};

struct rn_config_old_key {
  /* A list has its place in the successor; a number is not part of struct rn_config. */
  struct rn_config_key key;
  enum rn_config_key_id successor;
  enum { RN_CONFIG_OLD_UID, RN_CONFIG_OLD_GID, RN_CONFIG_OLD_FINGERPRINTS } form;
  const char *advice; /* what to write instead */
};
extern const struct rn_config_old_key rn_config_old_keys[RN_CONFIG_OLD_COUNT];

struct rn_config_old_range {
  enum rn_config_key_id id;
  uint64_t min, max, value;
};
extern const struct rn_config_old_range rn_config_old_ranges[];
extern const size_t rn_config_old_range_count;

/* By name[0..len); NULL: there is none. */
const struct rn_config_old_key *rn_config_old_key_find(enum rn_config_section_id section,
                                                       const char *name, size_t len);

/* The deprecated range of k in which the value text[0..len) lies; NULL: there is none. */
const struct rn_config_old_range *rn_config_old_range_find(const struct rn_config_key *k,
                                                           const char *text, size_t len);
