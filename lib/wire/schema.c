/* lib/wire/schema.c */
#include "wire/schema.h"

#include <assert.h>
#include <string.h>

#include "util/hash.h"
#include "wire/reason.h"
#include "wire/rpc.h"

#define FNV_BASIS     UINT64_C(0xcbf29ce484222325)
#define FNV_PRIME     UINT64_C(0x100000001b3)
#define QUICK_RETRIES 8u
#define PAUSE_STEP_MS 2u
#define PAUSE_MOST_MS 100u

static const char tag[] = "rpcnet.schema";
#define TAG_BYTES (sizeof(tag) - 1)
static_assert(TAG_BYTES + sizeof(uint64_t) == RN_SCHEMA_DETAILS_BYTES, "the tag and a schema");

uint64_t rn_schema_of_call(const struct rn_context *x) {
  if ((x->has & RN_HAS_OTHERS) == 0)
    return 0;
  const struct rn_fields value = rn_fields_find(x->fields, RN_FIELD_SCHEMA);
  return value.len == sizeof(uint64_t) ? rn_wire_u64(value.data) : 0;
}

/* ---- the hash ---- */

struct token {
  const char *data;
  size_t len; /* 0: the text has ended */
};

static bool is_letter(char c) { return c >= 'a' && c <= 'z'; }

/* The string, word or other byte that follows t. Skips white space and commas. */
static struct token token_after(struct token t, const char *end) {
  const char *p = t.data + t.len;
  while (p < end && ((uint8_t)*p <= ' ' || *p == ','))
    p++;
  const size_t left = (size_t)(end - p);
  size_t len = 1;
  if (left > 0 && *p == '"') {
    while (len < left && p[len] != '"')
      len += p[len] == '\\' ? 2 : 1;
    len++;
  }
  while (len < left && is_letter(*p) && is_letter(p[len]))
    len++;
  return (struct token){ p, len < left ? len : left };
}

static bool spells(struct token t, const char *text) {
  return t.len == strlen(text) && memcmp(t.data, text, t.len) == 0;
}

uint64_t rn_schema_hash(const char *description, size_t len) {
  const char *end = description + len;
  uint64_t hash = FNV_BASIS;
  for (struct token t = { description, 0 }; (t = token_after(t, end)).len > 0;) {
    if ((spells(t, "\"docs\"") || spells(t, "\"idempotent\"")) &&
        spells(token_after(t, end), ":")) {
      t = token_after(token_after(t, end), end);
      continue;
    }
    for (size_t i = 0; i < t.len; i++)
      hash = (hash ^ (uint8_t)t.data[i]) * FNV_PRIME;
  }
  return (hash | UINT64_C(1) << 63) & ~RN_SCHEMA_UNDESCRIBED;
}

/* ---- the verdict ---- */

bool rn_schema_fits(uint64_t wanted, uint64_t own) {
  if (wanted == 0 || (wanted & ~RN_SCHEMA_UNDESCRIBED) == own)
    return true;
  if (own == RN_SCHEMA_UNDESCRIBED) /* it is enough that the caller has asked the describer */
    return wanted != RN_SCHEMA_PLAIN;
  return own == RN_SCHEMA_PLAIN && (wanted & RN_SCHEMA_UNDESCRIBED) != 0;
}

struct rn_status rn_schema_refusal(uint64_t own, uint8_t details[RN_SCHEMA_DETAILS_BYTES]) {
  struct rn_status st = rn_reason_status(RN_REASON_APP_SCHEMA, RN_HAS(NOT_RUN) | RN_HAS(DETAILS));
  uint8_t field[RN_SCHEMA_FIELD_BYTES];
  rn_schema_put(own, field);
  memcpy(mempcpy(details, tag, TAG_BYTES), field + 2, sizeof(own));
  st.details = details;
  st.details_bytes = RN_SCHEMA_DETAILS_BYTES;
  return st;
}

uint64_t rn_schema_of_refusal(int32_t code, const void *details, size_t len) {
  if (code != RPCNET_CODE_FAILED_PRECONDITION || len != RN_SCHEMA_DETAILS_BYTES ||
      memcmp(details, tag, TAG_BYTES) != 0)
    return 0;
  return rn_wire_u64((const uint8_t *)details + TAG_BYTES);
}

/* A caller that always followed the refusal would alternate in step with round robin, and never
 * meet its version. The same goes for a balancer that hashes the converted bytes. */
bool rn_schema_retries(struct rn_schema_retry *r, uint64_t sent, uint64_t own, uint64_t seed) {
  static const uint8_t key[16] = { 0 };
  seed += ++r->refusals;
  r->hash_key = r->refusals > 1 ? rn_siphash(key, &seed, sizeof(seed)) : 0;
  r->wanted = (r->hash_key & 1) != 0 && rn_schema_is_hash(sent) ? sent : own;
  r->pause_ms = r->refusals > QUICK_RETRIES ? (r->refusals - QUICK_RETRIES) * PAUSE_STEP_MS : 0;
  if (r->pause_ms > PAUSE_MOST_MS)
    r->pause_ms = PAUSE_MOST_MS;
  return r->refusals < RN_SCHEMA_REFUSALS;
}
