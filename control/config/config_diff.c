/* control/config/config_diff.c */
#include "control/config/config_diff.h"

#include <stdio.h>
#include <string.h>

struct diff {
  void (*each)(void *ctx, const struct rn_config_change *c);
  void *ctx;
};

/* A section or an entry of a list, in both configurations. */
struct pair {
  enum rn_config_section_id section;
  const uint8_t *before, *after; /* NULL: the entry is not there */
};

static uint32_t count_of(const struct rn_config_key *k, const uint8_t *base) {
  uint32_t count = 1;
  if (k->count_max > 0)
    memcpy(&count, base + k->count_offset, sizeof(count));
  return count;
}

static bool is_auto_list(const struct rn_config_key *k, const uint8_t *base) {
  uint32_t first;
  if (k->type != RN_CONFIG_UINT || count_of(k, base) != 1)
    return false;
  memcpy(&first, base + k->offset, sizeof(first));
  return rn_config_is_auto(k, first);
}

/* A value, or "[a, b]" for a list. */
static void value_of(const struct rn_config_key *k, const uint8_t *base, char *out) {
  char one[RN_CONFIG_VALUE_BYTES];
  size_t used = 1;
  if (k->count_max == 0 || is_auto_list(k, base)) {
    rn_config_value_text(k, base + k->offset, out);
    return;
  }
  snprintf(out, RN_CONFIG_VALUE_BYTES, "[");
  for (uint32_t i = 0; i < count_of(k, base) && used < RN_CONFIG_VALUE_BYTES; i++) {
    rn_config_value_text(k, base + k->offset + (size_t)i * k->bytes, one);
    used +=
        (size_t)snprintf(out + used, RN_CONFIG_VALUE_BYTES - used, "%s%s", i > 0 ? ", " : "", one);
  }
  if (used < RN_CONFIG_VALUE_BYTES - 1)
    memcpy(out + used, "]", 2);
  else
    memcpy(out + RN_CONFIG_VALUE_BYTES - 4, "...", 4);
}

static bool same(const struct rn_config_key *k, const struct pair *p) {
  const uint32_t count = count_of(k, p->before);
  return count == count_of(k, p->after) &&
         memcmp(p->before + k->offset, p->after + k->offset, (size_t)count * k->bytes) == 0;
}

static void compare(const struct diff *d, const char *name, const struct pair *p);

/* The first key of an entry is a text that tells the entries of a list apart. Of entries with the
 * same text, the n-th ones belong together. */
static const uint8_t *partner(const struct rn_config_key *k, const uint8_t *entry,
                              const uint8_t *entries, const uint8_t *others, uint32_t other_count) {
  uint32_t n = 0;
  for (const uint8_t *e = entries; e < entry; e += k->bytes)
    n += strcmp((const char *)e, (const char *)entry) == 0;
  for (uint32_t i = 0; i < other_count; i++) {
    const uint8_t *other = others + (size_t)i * k->bytes;
    if (strcmp((const char *)other, (const char *)entry) == 0 && n-- == 0)
      return other;
  }
  return NULL;
}

/* Compares the list entries of `of` with those of `with`. gone: reports only entries of `of` that
 * have no partner. */
static void compare_entries(const struct diff *d, const struct rn_config_key *k, const char *list,
                            const uint8_t *of, const uint8_t *with, bool gone) {
  const uint8_t *entries = of + k->offset;
  for (uint32_t i = 0; i < count_of(k, of); i++) {
    const uint8_t *entry = entries + (size_t)i * k->bytes;
    const uint8_t *other = partner(k, entry, entries, with + k->offset, count_of(k, with));
    char name[RN_CONFIG_NAMED_BYTES];
    snprintf(name, sizeof(name), "%s[%s]", list, (const char *)entry);
    if (!gone)
      compare(d, name, &(struct pair){ k->of, other, entry });
    else if (other == NULL)
      compare(d, name, &(struct pair){ k->of, entry, NULL });
  }
}

static void report(const struct diff *d, const struct rn_config_key *k, const char *name,
                   const struct pair *p) {
  struct rn_config_change c = { .when = k->when };
  snprintf(c.key, sizeof(c.key), "%s", name);
  value_of(k, p->before != NULL ? p->before : p->after, p->before != NULL ? c.before : c.after);
  if (p->before != NULL && p->after != NULL)
    value_of(k, p->after, c.after);
  d->each(d->ctx, &c);
}

static void compare(const struct diff *d, const char *name, const struct pair *p) {
  for (const struct rn_config_key *k = rn_config_keys; k < rn_config_keys + RN_CONFIG_KEY_COUNT;
       k++) {
    char key[RN_CONFIG_NAMED_BYTES];
    if (k->section != p->section)
      continue;
    if (p->before == NULL || p->after == NULL) { /* its first key stands for the entry */
      report(d, k, name, p);
      return;
    }
    snprintf(key, sizeof(key), "%s.%s", name, k->name);
    if (k->type == RN_CONFIG_ITEM) {
      compare_entries(d, k, key, p->before, p->after, true);
      compare_entries(d, k, key, p->after, p->before, false);
    } else if (!same(k, p)) {
      report(d, k, key, p);
    }
  }
}

void rn_config_diff(const struct rn_config *before, const struct rn_config *after,
                    void (*each)(void *ctx, const struct rn_config_change *c), void *ctx) {
  const struct diff d = { each, ctx };
  for (uint32_t i = 0; i < RN_CONFIG_SECTION_COUNT; i++) {
    const struct rn_config_section *s = &rn_config_sections[i];
    if (!s->item)
      compare(&d, s->name,
              &(struct pair){ (enum rn_config_section_id)i, (const uint8_t *)before + s->offset,
                              (const uint8_t *)after + s->offset });
  }
}

static void list_section(enum rn_config_section_id section, const char *name, const uint8_t *base,
                         void (*each)(void *ctx, const char *key, const char *value), void *ctx) {
  for (const struct rn_config_key *k = rn_config_keys; k < rn_config_keys + RN_CONFIG_KEY_COUNT;
       k++) {
    char key[RN_CONFIG_NAMED_BYTES], value[RN_CONFIG_VALUE_BYTES];
    if (k->section != section)
      continue;
    const uint32_t entries = k->type == RN_CONFIG_ITEM ? count_of(k, base) : 0;
    for (uint32_t i = 0; i < entries; i++) {
      const uint8_t *entry = base + k->offset + (size_t)i * k->bytes;
      snprintf(key, sizeof(key), "%s.%s[%s]", name, k->name, (const char *)entry);
      list_section(k->of, key, entry, each, ctx);
    }
    if (entries > 0)
      continue;
    snprintf(key, sizeof(key), "%s.%s", name, k->name);
    value_of(k, base, value);
    each(ctx, key, value);
  }
}

void rn_config_list(const struct rn_config *config,
                    void (*each)(void *ctx, const char *key, const char *value), void *ctx) {
  for (uint32_t i = 0; i < RN_CONFIG_SECTION_COUNT; i++) {
    const struct rn_config_section *s = &rn_config_sections[i];
    if (!s->item)
      list_section((enum rn_config_section_id)i, s->name, (const uint8_t *)config + s->offset, each,
                   ctx);
  }
}
