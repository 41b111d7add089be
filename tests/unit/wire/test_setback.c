/* tests/unit/wire/test_setback.c: each kind of error, after its way over the wire. */
#include "rn_cases.h"

#include "util/err.h"
#include "wire/context.h"
#include "wire/rpc.h"
#include "wire/schema.h"
#include "wire/setback.h"

#define REFUSED     RN_HAS(NOT_RUN)
#define EXHAUSTED   RPCNET_CODE_RESOURCE_EXHAUSTED
#define UNAVAILABLE RPCNET_CODE_UNAVAILABLE

static const struct row {
  const char *text;
  uint32_t has;
  uint8_t code, kind;
} rows[] = {
  { RN_WIRE_OVERLOADED, REFUSED | RN_HAS(NO_PLACE), EXHAUSTED, RN_SETBACK_FULL },
  { "", REFUSED | RN_HAS(NO_ROOM), UNAVAILABLE, RN_SETBACK_NO_ROOM },
  { RN_WIRE_OVERLOADED ": limits.request_buffer is full", REFUSED, EXHAUSTED, RN_SETBACK_NO_ROOM },
  { RN_WIRE_OVERLOADED ": the call would not be served before its deadline", REFUSED, EXHAUSTED,
    RN_SETBACK_OVERLOADED },
  { RN_WIRE_OVERLOADED, REFUSED, UNAVAILABLE, RN_SETBACK_OVERLOADED },
  { RN_WIRE_DRAINING, REFUSED, UNAVAILABLE, RN_SETBACK_DRAINING },
  { RN_WIRE_NO_WORKERS, REFUSED, UNAVAILABLE, RN_SETBACK_UNSERVED },
  { "", REFUSED, RPCNET_CODE_UNIMPLEMENTED, RN_SETBACK_NO_METHOD },
  { "", REFUSED, RPCNET_CODE_PERMISSION_DENIED, RN_SETBACK_DENIED },
  { RN_WIRE_RATE_EXCEEDED, REFUSED, EXHAUSTED, RN_SETBACK_NONE },
  { RN_WIRE_LOST, 0, UNAVAILABLE, RN_SETBACK_LOST },
  { "", RN_HAS(ATTEMPTS), UNAVAILABLE, RN_SETBACK_LOST },
  { "", RN_HAS(IDEMPOTENT), UNAVAILABLE, RN_SETBACK_LOST },
  { "", RN_HAS(NO_PLACE), UNAVAILABLE, RN_SETBACK_LOST },
  /* These calls may have run. */
  { "the database is down", 0, UNAVAILABLE, RN_SETBACK_NONE },
  { RN_WIRE_DRAINING, 0, UNAVAILABLE, RN_SETBACK_NONE },
  { RN_WIRE_OVERLOADED, RN_HAS(NO_ROOM), EXHAUSTED, RN_SETBACK_NONE },
};

TEST(each_status_has_its_kind) {
  for (const struct row *r = rows; r < rows + sizeof(rows) / sizeof(*rows); r++) {
    struct rn_status st = { .has = RN_HAS(CODE) | r->has, .code = r->code, .attempts = 2 };
    uint8_t block[64];
    size_t len = rn_status_put(&st, block, sizeof(block));
    assert_int_equal(rn_status_get(block, len, &st, &len), RN_OK);
    const struct rn_setback s = rn_setback_of(&st, r->text, strlen(r->text));
    assert_int_equal(s.kind, r->kind);
    assert_int_equal(s.attempts, r->has == RN_HAS(ATTEMPTS) ? 2 : 0);
    assert_int_equal(s.is_idempotent, r->has == RN_HAS(IDEMPOTENT) || r->has == RN_HAS(NO_PLACE));
    assert_int_equal(rn_setback_says_not_run(&st, r->text, strlen(r->text), "m"),
                     (r->has & REFUSED) != 0);
  }
}

TEST(without_a_status_only_a_drain_leads_to_a_retry) {
  for (const struct row *r = rows; r < rows + sizeof(rows) / sizeof(*rows); r++)
    assert_int_equal(rn_setback_of(NULL, r->text, strlen(r->text)).kind,
                     strcmp(r->text, RN_WIRE_DRAINING) == 0 ? RN_SETBACK_DRAINING
                                                            : RN_SETBACK_NONE);
  assert_int_equal(rn_setback_of(NULL, NULL, 0).kind, RN_SETBACK_NONE);
}

/* ---- a refused schema ---- */

static uint64_t hash_of(const char *text) { return rn_schema_hash(text, strlen(text)); }

TEST(a_schema_depends_only_on_types) {
  static const char text[] = "{ \"docs\": \"a\\\"\", \"name\": \"docs\", \"idempotent\": true }\n";
  assert_int_equal(hash_of("a"), UINT64_C(0xaf63dc4c8601ec8c)); /* as FNV-1a */
  assert_int_equal(hash_of(text), hash_of("{\"name\":\"docs\"}"));
  assert_int_not_equal(hash_of(text), hash_of("{\"name\":\"idempotent\"}"));
  assert_int_not_equal(hash_of("[\"a\",\"b\"]"), hash_of("[\"b\",\"a\"]"));
  for (size_t len = 0; len < sizeof(text); len++)
    assert_true(rn_schema_is_hash(rn_schema_hash(text, len)));
}

TEST(a_call_runs_only_on_its_schema) {
  const uint64_t a = hash_of("a"), none = RN_SCHEMA_UNDESCRIBED;
  const uint64_t own[] = { a, hash_of("b"), none, RN_SCHEMA_PLAIN };
  const uint64_t wanted[] = { 0, a, a | none, none, RN_SCHEMA_PLAIN };
  static const char *const fits[] = { "yyyy", "y-y-", "y-yy", "--yy", "---y" };
  for (size_t i = 0; i < 5; i++) {
    for (size_t k = 0; k < 4; k++)
      assert_int_equal(rn_schema_fits(wanted[i], own[k]), fits[i][k] == 'y');
  }
}

TEST(retries_meet_their_version_under_round_robin_and_have_a_limit) {
  const uint64_t workers[] = { hash_of("a"), hash_of("b") };
  for (uint64_t seed = 0; seed < 1000; seed++) {
    struct rn_schema_retry r = { .wanted = workers[1] };
    while (r.wanted != workers[r.refusals % 2])
      assert_true(rn_schema_retries(&r, r.wanted, workers[r.refusals % 2], seed));
  }
  struct rn_schema_retry last = { .refusals = RN_SCHEMA_REFUSALS - 1 };
  assert_false(rn_schema_retries(&last, workers[0], workers[1], 0));
}
