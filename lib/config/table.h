/* lib/config/table.h: lib/schema/config.def as a table. The parser, the checks of both processes
 * and the generator of the documents walk it. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "config/config.h"

/* RN_CONFIG_SECTION_quic and so on; each kind of list item has an ID, too. */
enum rn_config_section_id {
#define RN_SECTION(section, help) RN_CONFIG_SECTION_##section,
#define RN_ITEM(section, help)    RN_CONFIG_SECTION_##section,
#include "schema/config.def"
  RN_CONFIG_SECTION_COUNT
};

/* RN_CONFIG_quic_retry and so on. */
enum rn_config_key_id {
#define RN_TEXT(section, key, ...)          RN_CONFIG_##section##_##key,
#define RN_NAME(section, key, ...)          RN_CONFIG_##section##_##key,
#define RN_BOOL(section, key, ...)          RN_CONFIG_##section##_##key,
#define RN_UINT(section, key, ...)          RN_CONFIG_##section##_##key,
#define RN_SIZE(section, key, ...)          RN_CONFIG_##section##_##key,
#define RN_RATE(section, key, ...)          RN_CONFIG_##section##_##key,
#define RN_DURATION(section, key, ...)      RN_CONFIG_##section##_##key,
#define RN_DELAY(section, key, ...)         RN_CONFIG_##section##_##key,
#define RN_ENUM(section, key, ...)          RN_CONFIG_##section##_##key,
#define RN_ADDR(section, key, ...)          RN_CONFIG_##section##_##key,
#define RN_UINT_LIST(section, key, ...)     RN_CONFIG_##section##_##key,
#define RN_ENUM_LIST(section, key, ...)     RN_CONFIG_##section##_##key,
#define RN_PREFIX_LIST(section, key, ...)   RN_CONFIG_##section##_##key,
#define RN_ENDPOINT(section, key, ...)      RN_CONFIG_##section##_##key,
#define RN_TAGS(section, key, ...)          RN_CONFIG_##section##_##key,
#define RN_TARGET_LIST(section, key, ...)   RN_CONFIG_##section##_##key,
#define RN_IDENTITY_LIST(section, key, ...) RN_CONFIG_##section##_##key,
#define RN_TEXT_LIST(section, key, ...)     RN_CONFIG_##section##_##key,
#define RN_ITEM_LIST(section, key, ...)     RN_CONFIG_##section##_##key,
#include "schema/config.def"
  RN_CONFIG_KEY_COUNT
};

/* The type of one value. A list has the type of its elements and count_max > 0. */
enum rn_config_type {
  RN_CONFIG_TEXT,
  RN_CONFIG_NAME,
  RN_CONFIG_BOOL,
  RN_CONFIG_UINT,
  RN_CONFIG_SIZE,
  RN_CONFIG_RATE,
  RN_CONFIG_DURATION,
  RN_CONFIG_DELAY,
  RN_CONFIG_ENUM,
  RN_CONFIG_ADDR,
  RN_CONFIG_PREFIX,
  RN_CONFIG_ENDPOINT,
  RN_CONFIG_TARGET,
  RN_CONFIG_IDENTITY,
  RN_CONFIG_TAGS,
  RN_CONFIG_ITEM,
};

enum rn_config_need {
  OPTIONAL,
  REQUIRED,
  EXAMPLE, /* optional, and shown in the sample with a value */
};

/* When a change could take effect: lib/schema/config.def. */
enum rn_config_when { NOW, CONN, CONTROL, START };

struct rn_config_key {
  const char *name;
  const char *help;
  const char *word; /* word that stands for 0; "": none; of tags: the default's name */
  /* Text or name: its default or example. List of texts: an example. Tags: the default's value. */
  const char *text;
  enum rn_config_section_id section;
  enum rn_config_type type;
  enum rn_config_need need;
  enum rn_config_when when;
  uint32_t of;           /* an enum's set, an address's family, an item's section, how many tags */
  uint32_t bytes;        /* of one value */
  uint32_t offset;       /* of the value, or the list's first, in the section's structure */
  uint32_t count_max;    /* 0: not a list */
  uint32_t count_offset; /* of a list's count */
  uint64_t dflt, min, max;
};

/* lcores.cores: auto is a list with this one element. */
#define RN_CONFIG_CORES_AUTO UINT32_MAX

/* Whether k is a timeout or a list that takes the word auto, and n stands for that word. */
static inline bool rn_config_is_auto(const struct rn_config_key *k, uint64_t n) {
  return n == (k->count_max > 0 ? RN_CONFIG_CORES_AUTO : RN_CONFIG_AUTO_NS) && k->dflt == n;
}

static inline bool rn_config_cores_are_auto(const struct rn_config_lcores *l) {
  return l->cores_count == 1 && l->cores[0] == RN_CONFIG_CORES_AUTO;
}

/* The part of the packet memory that lcore idx of count gets, in whole pages of 2 MiB. */
static inline uint32_t rn_config_memory_part_mb(uint32_t memory_mb, uint32_t idx, uint32_t count) {
  const uint32_t pages = (memory_mb + 1) / 2;
  return 2 * (pages / count + (idx < pages % count));
}

struct rn_config_section {
  const char *name;
  const char *help;
  bool item;       /* a list's element, not a section of its own */
  uint32_t offset; /* in struct rn_config */
  uint32_t bytes;
};

enum rn_config_set {
  RN_CONFIG_SET_LOG_LEVEL,
  RN_CONFIG_SET_DRIVER,
  RN_CONFIG_SET_MODE,
  RN_CONFIG_SET_ROLE,
  RN_CONFIG_SET_BOND,
  RN_CONFIG_SET_BPF,
  RN_CONFIG_SET_XDP,
  RN_CONFIG_SET_IDLE,
  RN_CONFIG_SET_PER,
  RN_CONFIG_SET_CIPHER,
  RN_CONFIG_SET_GROUP,
  RN_CONFIG_SET_CC,
  RN_CONFIG_SET_RETRY,
  RN_CONFIG_SET_STRATEGY,
};

struct rn_config_choice {
  enum rn_config_set set;
  uint32_t value;
  const char *word;
  const char *help; /* "": the word says it */
};

extern const struct rn_config_section rn_config_sections[RN_CONFIG_SECTION_COUNT];
extern const struct rn_config_key
    rn_config_keys[RN_CONFIG_KEY_COUNT]; /* by section, in the order of the .def file */
extern const struct rn_config_choice rn_config_choices[];
extern const size_t rn_config_choice_count;

/* By name[0..len); NULL: there is none. Items are not sections. */
const struct rn_config_section *rn_config_section_find(const char *name, size_t len);
const struct rn_config_key *rn_config_key_find(enum rn_config_section_id section, const char *name,
                                               size_t len);

/* The word for a value of this set; NULL: the set has no such value. */
const char *rn_config_choice_word(enum rn_config_set set, uint32_t value);
/* The value of a word[0..len) of this set. False: the set has no such word, and *value is
 * unchanged. */
bool rn_config_choice_value(enum rn_config_set set, const char *word, size_t len, uint32_t *value);

/* The key that names what a driver opens, such as RN_CONFIG_port_interface; RN_CONFIG_KEY_COUNT: it
 * opens nothing. */
enum rn_config_key_id rn_config_driver_key(enum rn_config_driver driver);

/* Copies, or compares byte by byte, the keys that take effect at certain times. `when` is a mask of
 * enum rn_config_when, such as 1u << NOW | 1u << CONN. */
void rn_config_copy(struct rn_config *to, const struct rn_config *from, uint32_t when);
bool rn_config_same(const struct rn_config *a, const struct rn_config *b, uint32_t when);

/* Writes the defaults of all keys of a section into its structure. */
void rn_config_section_defaults(enum rn_config_section_id section, void *out);

/* Returns what is wrong with text[0..len) as the value of k, which is a text or a name; NULL: it is
 * fine. Static text, as in the next function. */
const char *rn_config_text_fault(const struct rn_config_key *k, const char *text, size_t len);
/* Returns why no node can have this address, whose family is known; NULL: it is fine. */
const char *rn_config_addr_fault(const struct rn_addr *a);

/* A relation between two keys on which code relies. */
struct rn_config_relation {
  enum rn_config_key_id a, b;
  enum rn_config_must {
    RN_CONFIG_AT_MOST, /* a <= b; here and in the next one, b = 0 means no limit */
    RN_CONFIG_BELOW,
    RN_CONFIG_POWER_OF_TWO, /* only about a; b is the same key */
    RN_CONFIG_NEEDS,        /* a may be true only if b is */
  } must;
  const char *text; /* text of the error; NULL: "does not fit" and the name of b */
};
extern const struct rn_config_relation rn_config_relations[];
extern const size_t rn_config_relation_count;
/* Whether r holds in cfg. */
bool rn_config_holds(const struct rn_config *cfg, const struct rn_config_relation *r);

/* The value of a number or a bool that is neither a list nor in a list's item; durations in ns. */
uint64_t rn_config_number(const struct rn_config *cfg, enum rn_config_key_id id);
