/* lib/config/table.c */
#include "config/table.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "util/err.h"

#define RN_KIB(n)  (UINT64_C(n) << 10)
#define RN_MIB(n)  (UINT64_C(n) << 20)
#define RN_GIB(n)  (UINT64_C(n) << 30)
#define RN_USEC(n) (UINT64_C(n) * 1000)
#define RN_MSEC(n) (UINT64_C(n) * 1000000)
#define RN_SEC(n)  (UINT64_C(n) * 1000000000)

const struct rn_config_section rn_config_sections[RN_CONFIG_SECTION_COUNT] = {
/* clang-format off */
#define RN_SECTION(section, what)                                                                  \
  { .name = #section, .help = what, .offset = offsetof(struct rn_config, section),                 \
    .bytes = sizeof(struct rn_config_##section) },
#define RN_ITEM(section, what)                                                                     \
  { .name = #section, .help = what, .item = true, .bytes = sizeof(struct rn_config_##section) },
#include "schema/config.def"
  /* clang-format on */
};

/* Offset and size of a field, or of one element of a list. */
#define FIELD(s, field)                                                                            \
  .section = RN_CONFIG_SECTION_##s, .offset = offsetof(struct rn_config_##s, field),               \
  .bytes = sizeof(((struct rn_config_##s *)0)->field)
#define LIST(s, field, n)                                                                          \
  .section = RN_CONFIG_SECTION_##s, .offset = offsetof(struct rn_config_##s, field),               \
  .bytes = sizeof(((struct rn_config_##s *)0)->field[0]), .count_max = (n),                        \
  .count_offset = offsetof(struct rn_config_##s, field##_count)
#define KEY(key, t, w, what) .name = #key, .type = RN_CONFIG_##t, .when = w, .help = what
#define NUMBER(w, d, lo, hi) .word = w, .dflt = (d), .min = (lo), .max = (hi)

const struct rn_config_key rn_config_keys[RN_CONFIG_KEY_COUNT] = {
/* clang-format off */
#define RN_TEXT(s, key, at, n, needed, dflt_text, help)                                            \
  { KEY(key, TEXT, at, help), FIELD(s, key), .need = needed, .text = dflt_text, .word = "" },
#define RN_NAME(s, key, at, n, needed, dflt_text, help)                                            \
  { KEY(key, NAME, at, help), FIELD(s, key), .need = needed, .text = dflt_text, .word = "" },
#define RN_BOOL(s, key, at, d, help)                                                               \
  { KEY(key, BOOL, at, help), FIELD(s, key), .dflt = (d), .word = "" },
#define RN_UINT(s, key, at, w, d, lo, hi, help)                                                    \
  { KEY(key, UINT, at, help), FIELD(s, key), NUMBER(w, d, lo, hi) },
#define RN_SIZE(s, key, at, w, d, lo, hi, help)                                                    \
  { KEY(key, SIZE, at, help), FIELD(s, key), NUMBER(w, d, lo, hi) },
#define RN_RATE(s, key, at, w, d, lo, hi, help)                                                    \
  { KEY(key, RATE, at, help), FIELD(s, key), NUMBER(w, d, lo, hi) },
#define RN_DURATION(s, key, at, w, d, lo, hi, help)                                                \
  { KEY(key, DURATION, at, help), FIELD(s, key##_ns), NUMBER(w, d, lo, hi) },
#define RN_DELAY(s, key, at, w, d, lo, hi, help)                                                   \
  { KEY(key, DELAY, at, help), FIELD(s, key), NUMBER(w, d, lo, hi) },
#define RN_ENUM(s, key, at, set, ctype, d, help)                                                   \
  { KEY(key, ENUM, at, help), FIELD(s, key), .of = RN_CONFIG_SET_##set, .dflt = (d), .word = "" },
#define RN_ADDR(s, key, at, family, help)                                                          \
  { KEY(key, ADDR, at, help), FIELD(s, key), .of = (family), .word = "none" },
#define RN_ENDPOINT(s, key, at, help) { KEY(key, ENDPOINT, at, help), FIELD(s, key), .word = "" },
#define RN_TAGS(s, key, at, n, tag, value, help)                                                   \
  { KEY(key, TAGS, at, help), FIELD(s, key), .of = (n), .word = tag, .text = value },
#define RN_UINT_LIST(s, key, at, n, lo, hi, help)                                                  \
  { KEY(key, UINT, at, help), LIST(s, key, n), NUMBER("", RN_CONFIG_CORES_AUTO, lo, hi) },
#define RN_ENUM_LIST(s, key, at, n, set, ctype, help)                                              \
  { KEY(key, ENUM, at, help), LIST(s, key, n), .of = RN_CONFIG_SET_##set, .word = "" },
#define RN_PREFIX_LIST(s, key, at, n, help)                                                        \
  { KEY(key, PREFIX, at, help), LIST(s, key, n), .word = "" },
#define RN_TARGET_LIST(s, key, at, n, help)                                                        \
  { KEY(key, TARGET, at, help), LIST(s, key, n), .word = "" },
#define RN_IDENTITY_LIST(s, key, at, n, needed, example, help)                                     \
  { KEY(key, IDENTITY, at, help), LIST(s, key, n), .need = needed, .text = example, .word = "" },
#define RN_TEXT_LIST(s, key, at, n, size, needed, example, help)                                   \
  { KEY(key, TEXT, at, help), LIST(s, key, n), .need = needed, .text = example, .word = "" },
#define RN_ITEM_LIST(s, key, at, n, item, help)                                                    \
  { KEY(key, ITEM, at, help), LIST(s, key, n), .of = RN_CONFIG_SECTION_##item, .word = "" },
#include "schema/config.def"
  /* clang-format on */
};

const struct rn_config_choice rn_config_choices[] = {
#define RN_CHOICE(s, w, v, what)                                                                   \
  { .set = RN_CONFIG_SET_##s, .value = (v), .word = w, .help = what },
#include "schema/choices.def"
};
const size_t rn_config_choice_count = sizeof(rn_config_choices) / sizeof(rn_config_choices[0]);

/* Enums are read and written as uint32_t. */
#define RN_ENUM(s, key, at, set, ctype, d, help)                                                   \
  static_assert(sizeof(ctype) == sizeof(uint32_t), "enum of " #s "." #key);
#include "schema/config.def"

const struct rn_config_section *rn_config_section_find(const char *name, size_t len) {
  for (size_t i = 0; i < RN_CONFIG_SECTION_COUNT; i++) {
    const struct rn_config_section *s = &rn_config_sections[i];
    if (!s->item && strlen(s->name) == len && memcmp(s->name, name, len) == 0)
      return s;
  }
  return NULL;
}

const struct rn_config_key *rn_config_key_find(enum rn_config_section_id section, const char *name,
                                               size_t len) {
  for (size_t i = 0; i < RN_CONFIG_KEY_COUNT; i++) {
    const struct rn_config_key *k = &rn_config_keys[i];
    if (k->section == section && strlen(k->name) == len && memcmp(k->name, name, len) == 0)
      return k;
  }
  return NULL;
}

const char *rn_config_choice_word(enum rn_config_set set, uint32_t value) {
  for (size_t i = 0; i < rn_config_choice_count; i++)
    if (rn_config_choices[i].set == set && rn_config_choices[i].value == value)
      return rn_config_choices[i].word;
  return NULL;
}

static void put_default(const struct rn_config_key *k, uint8_t *field) {
  uint32_t small = (uint32_t)k->dflt;
  switch (k->type) {
  case RN_CONFIG_TEXT:
  case RN_CONFIG_NAME:
    if (k->need == OPTIONAL)
      memcpy(field, k->text, strlen(k->text) + 1);
    break;
  case RN_CONFIG_BOOL:
    *(bool *)field = k->dflt != 0;
    break;
  case RN_CONFIG_UINT:
  case RN_CONFIG_ENUM:
    memcpy(field, &small, sizeof(small));
    break;
  case RN_CONFIG_SIZE:
  case RN_CONFIG_RATE:
  case RN_CONFIG_DURATION:
  case RN_CONFIG_DELAY: /* ns comes first */
    memcpy(field, &k->dflt, sizeof(k->dflt));
    break;
  case RN_CONFIG_TAGS:
    if (k->word[0] != 0)
      (void)rn_tags_set((struct rn_tags *)field, (struct rn_bin_str){ k->word, strlen(k->word) },
                        (struct rn_bin_str){ k->text, strlen(k->text) });
    break;
  case RN_CONFIG_ADDR: /* not set */
  case RN_CONFIG_ENDPOINT:
  case RN_CONFIG_TARGET:
  case RN_CONFIG_IDENTITY:
  case RN_CONFIG_PREFIX:
  case RN_CONFIG_ITEM:
    break;
  }
}

void rn_config_section_defaults(enum rn_config_section_id section, void *out) {
  memset(out, 0, rn_config_sections[section].bytes);
  for (size_t i = 0; i < RN_CONFIG_KEY_COUNT; i++)
    if (rn_config_keys[i].section == section && rn_config_keys[i].count_max == 0)
      put_default(&rn_config_keys[i], (uint8_t *)out + rn_config_keys[i].offset);
}

void rn_config_defaults(struct rn_config *out) {
  memset(out, 0, sizeof(*out));
  for (size_t i = 0; i < RN_CONFIG_SECTION_COUNT; i++)
    if (!rn_config_sections[i].item)
      rn_config_section_defaults((enum rn_config_section_id)i,
                                 (uint8_t *)out + rn_config_sections[i].offset);
}

/* ---- keys by when a change takes effect ---- */

/* Loops over the keys k of sections that take effect at one of these times. */
#define FOR_KEYS_OF(k, times)                                                                      \
  for (const struct rn_config_key *k = rn_config_keys; k < rn_config_keys + RN_CONFIG_KEY_COUNT;   \
       k++)                                                                                        \
    if (!rn_config_sections[k->section].item && ((times) >> k->when & 1) != 0)

static size_t offset_of(const struct rn_config_key *k) {
  return rn_config_sections[k->section].offset + k->offset;
}
/* Bytes of a key's value. For a list: of all count_max elements. */
static size_t bytes_of(const struct rn_config_key *k) {
  return (size_t)k->bytes * (k->count_max > 0 ? k->count_max : 1);
}
static size_t count_of(const struct rn_config_key *k) {
  return rn_config_sections[k->section].offset + k->count_offset;
}

void rn_config_copy(struct rn_config *to, const struct rn_config *from, uint32_t when) {
  uint8_t *out = (uint8_t *)to;
  const uint8_t *in = (const uint8_t *)from;
  FOR_KEYS_OF(k, when) {
    memcpy(out + offset_of(k), in + offset_of(k), bytes_of(k));
    if (k->count_max > 0)
      memcpy(out + count_of(k), in + count_of(k), sizeof(uint32_t));
  }
}

bool rn_config_same(const struct rn_config *a, const struct rn_config *b, uint32_t when) {
  const uint8_t *x = (const uint8_t *)a, *y = (const uint8_t *)b;
  FOR_KEYS_OF(k, when) {
    if (memcmp(x + offset_of(k), y + offset_of(k), bytes_of(k)) != 0 ||
        (k->count_max > 0 && memcmp(x + count_of(k), y + count_of(k), sizeof(uint32_t)) != 0))
      return false;
  }
  return true;
}

void rn_config_drop_control(struct rn_config *cfg) {
  uint8_t *base = (uint8_t *)cfg;
  FOR_KEYS_OF(k, 1u << CONTROL) {
    memset(base + offset_of(k), 0, bytes_of(k));
    if (k->count_max > 0)
      memset(base + count_of(k), 0, sizeof(uint32_t));
    else
      put_default(k, base + offset_of(k));
  }
}

/* ---- names for OpenSSL ---- */

/* Appends name, after a ':' if out is not empty. Even the longest possible lists fit. */
static void table_append(char *out, const char *before, const char *name) {
  size_t used = strlen(out);
  snprintf(out + used, RN_CONFIG_NAMES_BYTES - used, "%s%s%s", used > 0 ? ":" : "", before, name);
}

const char *rn_config_cipher_text(const struct rn_config *cfg, char *out) {
  out[0] = 0;
  for (uint32_t i = 0; i < cfg->tls.cipher_suites_count; i++) {
    const char *word = rn_config_choice_word(RN_CONFIG_SET_CIPHER, cfg->tls.cipher_suites[i]);
    table_append(out, "TLS_", word + strlen("TLS13_"));
  }
  return out;
}

const char *rn_config_group_text(const struct rn_config *cfg, char *out) {
  out[0] = 0;
  for (uint32_t i = 0; i < cfg->tls.groups_count; i++)
    table_append(out, "", rn_config_choice_word(RN_CONFIG_SET_GROUP, cfg->tls.groups[i]));
  return out;
}

bool rn_config_choice_value(enum rn_config_set set, const char *word, size_t len, uint32_t *value) {
  for (size_t i = 0; i < rn_config_choice_count; i++) {
    const struct rn_config_choice *c = &rn_config_choices[i];
    if (c->set == set && strlen(c->word) == len && memcmp(c->word, word, len) == 0) {
      *value = c->value;
      return true;
    }
  }
  return false;
}
