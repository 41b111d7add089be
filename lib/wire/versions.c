/* lib/wire/versions.c */
#include "wire/versions.h"

#include <string.h>

#include "wire/describe.h"
#include "wire/schema.h"

bool rn_versions_add(struct rn_versions *v, struct rn_version one) {
  for (uint32_t i = 0; i < v->count;
       i++) { /* hundreds of workers send the same, and a hash is slow */
    if (v->of[i].len == one.len && memcmp(v->of[i].text, one.text, one.len) == 0)
      return true;
  }
  if (v->count == RN_VERSIONS_MAX)
    return true;
  const uint64_t schema = rn_schema_hash(one.text, one.len);
  for (uint32_t i = 0; i < v->count; i++) {
    if (v->schemas[i] == schema)
      return true;
  }
  if (one.len >= RN_DESCRIBE_BYTES_MAX - v->bytes)
    return false;
  v->bytes += one.len + 1;
  v->schemas[v->count] = schema;
  v->of[v->count++] = one;
  return true;
}

bool rn_versions_next(struct rn_version *answer, struct rn_version *out) {
  if (answer->len == 0)
    return false;
  *out = (struct rn_version){ answer->text, strnlen(answer->text, answer->len) };
  const size_t taken = out->len < answer->len ? out->len + 1 : out->len;
  answer->text += taken;
  answer->len -= taken;
  return true;
}
