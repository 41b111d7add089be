/* lib/wire/schema.h: the check that a converted call runs against the types that it was converted
 * for (docs/reference/describe.md, "The schema check").
 *
 * A schema is the hash of a description, or one of the marks below. A call names one in its
 * context, and the worker compares it with that of the process which is about to get the call. */
#pragma once
#include "wire/context.h"

/* Of a method: its service has a describer, but the node has no description of it. Of a call: it
 * may run on any method without a description. A call may add this bit to a hash. */
#define RN_SCHEMA_UNDESCRIBED UINT64_C(1)
/* The method's service has no describer. */
#define RN_SCHEMA_PLAIN UINT64_C(2)
/* Of a call of rpcnet.describe: it asks for all versions of the method (wire/versions.h). */
#define RN_SCHEMA_ALL UINT64_C(5)

#define RN_SCHEMA_FIELD_BYTES   10u
#define RN_SCHEMA_DETAILS_BYTES 21u
#define RN_SCHEMA_REFUSALS      600u /* after which a caller gives up: about a minute */

static inline bool rn_schema_is_hash(uint64_t schema) { return schema >> 63 != 0; }

/* Writes the field of a context. */
static inline void rn_schema_put(uint64_t schema, uint8_t out[RN_SCHEMA_FIELD_BYTES]) {
  out[0] = RN_FIELD_SCHEMA;
  out[1] = sizeof(schema);
  for (size_t i = 0; i < sizeof(schema); i++)
    out[2 + i] = (uint8_t)(schema >> 8 * i);
}

/* The schema that a call names; 0: none. */
uint64_t rn_schema_of_call(const struct rn_context *x);

/* The hash of a description, without its layout, comments and `idempotent`. Any bytes are safe. */
uint64_t rn_schema_hash(const char *description, size_t len);

/* Whether a call that names `wanted` may run on a method that has `own`. */
bool rn_schema_fits(uint64_t wanted, uint64_t own);

/* rpcnet.describe answers with the version whose hash is `wanted`, or else the next one, in a
 * circle. So asking for each answer's hash plus 1 visits all. Whether a comes before b in that. */
static inline bool rn_schema_is_nearer(uint64_t wanted, uint64_t a, uint64_t b) {
  return a - wanted < b - wanted;
}

/* The status that refuses a call of a method which has `own`. It points into details. */
struct rn_status rn_schema_refusal(uint64_t own, uint8_t details[RN_SCHEMA_DETAILS_BYTES]);

/* The worker's schema if this error is such a refusal; else 0. */
uint64_t rn_schema_of_refusal(int32_t code, const void *details, size_t len);

/* The retries of one converted call. All zeros at first. */
struct rn_schema_retry {
  uint32_t refusals;
  uint32_t pause_ms; /* before the next attempt */
  uint64_t wanted;   /* the schema to convert it for */
  uint64_t hash_key; /* for a call without a key of its own; 0: none */
};

/* Plans the next attempt, after a worker with `own` has refused a call that named `sent`. seed: any
 * number that varies, such as the time. False: the call fails. */
bool rn_schema_retries(struct rn_schema_retry *r, uint64_t sent, uint64_t own, uint64_t seed);
