/* lib/wire/versions.h: the answer of rpcnet.describe to RN_SCHEMA_ALL.
 *
 * It has each description of the method, followed by a NUL. A server that cannot know them all
 * sends one description without a NUL, and the caller has to ask for each further one. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RN_VERSIONS_MAX 8U

struct rn_version {
  const char *text;
  size_t len;
};

/* Distinct descriptions. All zeros at first. */
struct rn_versions {
  struct rn_version of[RN_VERSIONS_MAX];
  uint64_t schemas[RN_VERSIONS_MAX];
  uint32_t count;
  size_t bytes; /* of the answer */
};

/* Keeps the pointer, unless the set is full or has a description with the same schema. False: the
 * answer would be longer than a caller takes. */
bool rn_versions_add(struct rn_versions *v, struct rn_version one);

static inline bool rn_versions_are_all(const char *answer, size_t len) {
  return len > 0 && answer[len - 1] == '\0';
}

/* Takes the first description off *answer, which may be of either form. False: it is empty. */
bool rn_versions_next(struct rn_version *answer, struct rn_version *out);
