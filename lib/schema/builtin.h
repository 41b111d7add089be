/* lib/schema/builtin.h: says which names the built-in methods of methods.def take. */
#pragma once
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

struct rn_builtin_name {
  const char *name;
  bool is_about_node; /* else it is an example, whose name a service may take */
};

/* The method with this index; NULL after the last one. */
static inline const struct rn_builtin_name *rn_builtin_at(uint32_t idx) {
  static const struct rn_builtin_name all[] = {
#define RN_METHOD(method, kind, about_node) { method, about_node },
#include "schema/methods.def"
  };
  _Static_assert(sizeof(all) / sizeof(all[0]) <= 64, "a set of them is one word");
  return idx < sizeof(all) / sizeof(all[0]) ? &all[idx] : NULL;
}

/* A set of examples has the bits of their indexes. Returns that of this name, or 0. */
static inline uint64_t rn_example_bit(const char *name, size_t len) {
  const struct rn_builtin_name *m;
  for (uint32_t i = 0; (m = rn_builtin_at(i)) != NULL; i++) {
    if (!m->is_about_node && strlen(m->name) == len && memcmp(m->name, name, len) == 0)
      return UINT64_C(1) << i;
  }
  return 0;
}

/* Whether every node serves this name itself, so that no service may have it. */
static inline bool rn_builtin_keeps(const char *name) {
  bool found = false;
#define RN_METHOD(method, kind, about_node) found |= (about_node) && strcmp(name, method) == 0;
#include "schema/methods.def"
  return found;
}
