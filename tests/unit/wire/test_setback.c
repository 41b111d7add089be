/* tests/unit/wire/test_setback.c: each kind of error, after its way over the wire. */
#include "rn_cases.h"

#include "util/err.h"
#include "wire/context.h"
#include "wire/rpc.h"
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
