/* control/config/config_deprecated.c */
#include "control/config/config_deprecated.h"

#include <string.h>

#include "control/config/config_load.h"
#include "config/number.h"

#define FIELD_OF(s, field) (((struct rn_config_##s *)0)->field)

const struct rn_config_old_key rn_config_old_keys[RN_CONFIG_OLD_COUNT] = {
/* clang-format off */
#define RN_OLD_ID(s, old, new, half, id)                                                           \
  { { .name = #old, .section = RN_CONFIG_SECTION_##s, .type = RN_CONFIG_UINT, .word = "keep",      \
      .bytes = sizeof(uint32_t), .dflt = (id), .min = 1, .max = UINT32_MAX - 1 },                  \
    RN_CONFIG_##s##_##new, RN_CONFIG_OLD_##half, #s "." #new ": UID:GID, or keep" },
#define RN_OLD_FINGERPRINTS(s, old, new, advice)                                                   \
  { { .name = #old, .section = RN_CONFIG_SECTION_##s, .type = RN_CONFIG_IDENTITY, .word = "",      \
      .text = "sha256:", .of = RN_CONFIG_DIGITS_ONLY, .bytes = sizeof(FIELD_OF(s, new)[0]),        \
      .offset = offsetof(struct rn_config_##s, new),                                               \
      .count_max = sizeof(FIELD_OF(s, new)) / sizeof(FIELD_OF(s, new)[0]),                         \
      .count_offset = offsetof(struct rn_config_##s, new##_count) },                               \
    RN_CONFIG_##s##_##new, RN_CONFIG_OLD_FINGERPRINTS, advice },
#include "schema/deprecated_keys.def"
  /* clang-format on */
};

const struct rn_config_old_range rn_config_old_ranges[] = {
#define RN_OLD_RANGE(s, key, min, max, value) { RN_CONFIG_##s##_##key, min, max, value },
#include "schema/deprecated_keys.def"
};
const size_t rn_config_old_range_count =
    sizeof(rn_config_old_ranges) / sizeof(rn_config_old_ranges[0]);

const struct rn_config_old_key *rn_config_old_key_find(enum rn_config_section_id section,
                                                       const char *name, size_t len) {
  for (size_t i = 0; i < RN_CONFIG_OLD_COUNT; i++) {
    const struct rn_config_key *k = &rn_config_old_keys[i].key;
    if (k->section == section && strlen(k->name) == len && memcmp(k->name, name, len) == 0)
      return &rn_config_old_keys[i];
  }
  return NULL;
}

const struct rn_config_old_range *rn_config_old_range_find(const struct rn_config_key *k,
                                                           const char *text, size_t len) {
  for (size_t i = 0; i < rn_config_old_range_count; i++) {
    const struct rn_config_old_range *r = &rn_config_old_ranges[i];
    uint64_t n;
    if (k == &rn_config_keys[r->id] && rn_config_number_parse(k->type, text, len, &n) == NULL &&
        n >= r->min && n <= r->max)
      return r;
  }
  return NULL;
}

/* Writes the successor of the key of a UID. The key of its GID follows it in the table. */
static void join_ids(struct rn_config_load *l, size_t idx, const char *path) {
  const struct rn_config_key *k = &rn_config_keys[rn_config_old_keys[idx].successor];
  char *user = (char *)&l->cfg + rn_config_sections[k->section].offset + k->offset;
  uint32_t ids[2];
  for (size_t i = 0; i < 2; i++)
    ids[i] = l->old_given[idx + i].seen == RN_CONFIG_GIVEN
                 ? l->old_numbers[idx + i]
                 : (uint32_t)rn_config_old_keys[idx + i].key.dflt;
  memset(user, 0, k->bytes);
  if (ids[0] != 0 && ids[1] != 0)
    snprintf(user, k->bytes, "%u:%u", ids[0], ids[1]);
  else
    snprintf(user, k->bytes, "keep");
  if ((ids[0] == 0) != (ids[1] == 0))
    rn_config_report(l->errs, RN_CONFIG_CONTRADICTION, l->given[k - rn_config_keys].at, path,
                     "keep goes for %s and %s together", rn_config_old_keys[idx].key.name,
                     rn_config_old_keys[idx + 1].key.name);
}

void rn_config_take_old_keys(struct rn_config_load *l) {
  bool taken[RN_CONFIG_KEY_COUNT] = { false };
  for (size_t i = 0; i < RN_CONFIG_OLD_COUNT; i++) {
    const struct rn_config_old_key *old = &rn_config_old_keys[i];
    const struct rn_config_given *g = &l->old_given[i];
    struct rn_config_given *successor = &l->given[old->successor];
    char path[RN_CONFIG_PATH_BYTES];
    if (g->seen == RN_CONFIG_BAD)
      *successor = *g;
    if (g->seen != RN_CONFIG_GIVEN)
      continue;
    snprintf(path, sizeof(path), "%s.%s", rn_config_sections[old->key.section].name, old->key.name);
    rn_config_warn(l->errs, RN_CONFIG_DEPRECATED, g->at, path, "deprecated; write %s", old->advice);
    if (taken[old->successor] || successor->seen == RN_CONFIG_BAD)
      continue;
    if (successor->seen != RN_CONFIG_ABSENT) {
      rn_config_report(l->errs, RN_CONFIG_CONTRADICTION, g->at, path,
                       "%s in line %u takes its place; remove one of them",
                       rn_config_keys[old->successor].name, successor->at.line);
      continue;
    }
    taken[old->successor] = true;
    *successor = *g;
    if (old->form != RN_CONFIG_OLD_FINGERPRINTS)
      join_ids(l, old->form == RN_CONFIG_OLD_UID ? i : i - 1, path);
    else if (l->given[RN_CONFIG_cluster_dial_only_peers].seen == RN_CONFIG_ABSENT)
      l->cfg.cluster.dial_only_peers = false;
  }
}
