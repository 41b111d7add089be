/* tests/unit/wait/test_retry.c: the retry policy as a table. */
#include "rn_cases.h"

#include "wait/retry.h"

#define NO        RN_RETRY_NO
#define NOW       RN_RETRY_NOW
#define BUDGETED  RN_RETRY_BUDGETED
#define ELSEWHERE RN_RETRY_ELSEWHERE
#define WAIT      RN_RETRY_WAIT
#define ENDLESS   1000u

static const struct row {
  uint8_t kind;
  enum rn_retry_verdict client, dispatcher, idempotent_client, idempotent_dispatcher;
  uint32_t retries;
} policy[] = {
  { RN_SETBACK_NONE, NO, NO, NO, NO, 0 },
  { RN_SETBACK_UNSENT, NOW, NOW, NOW, NOW, ENDLESS },
  { RN_SETBACK_FULL, WAIT, WAIT, WAIT, WAIT, ENDLESS },
  { RN_SETBACK_NO_ROOM, WAIT, WAIT, WAIT, WAIT, ENDLESS },
  { RN_SETBACK_OVERLOADED, NO, ELSEWHERE, NO, ELSEWHERE, 32 },
  { RN_SETBACK_DRAINING, ELSEWHERE, ELSEWHERE, ELSEWHERE, ELSEWHERE, 32 },
  { RN_SETBACK_UNSERVED, ELSEWHERE, ELSEWHERE, ELSEWHERE, ELSEWHERE, 32 },
  { RN_SETBACK_NO_METHOD, ELSEWHERE, ELSEWHERE, ELSEWHERE, ELSEWHERE, 32 },
  { RN_SETBACK_DENIED, ELSEWHERE, NO, ELSEWHERE, NO, 32 },
  { RN_SETBACK_LOST, NO, NO, NOW, NOW, 2 },
  { RN_SETBACK_DROPPED, NO, NO, BUDGETED, BUDGETED, 2 },
};

static void check(const struct row *row, bool is_idempotent, bool picks_worker,
                  enum rn_retry_verdict expected) {
  const struct rn_setback s = { .kind = row->kind };
  struct rn_retry_call call = { true, is_idempotent, picks_worker };
  struct rn_retry r = { 0 };
  for (uint32_t i = 0; i < ENDLESS; i++)
    assert_int_equal(rn_retry_decide(&r, s, call), i < row->retries ? expected : NO);
  assert_int_equal(r.attempts > 0, row->kind >= RN_SETBACK_LOST);
  call.can_resend = false;
  assert_int_equal(rn_retry_decide(&(struct rn_retry){ 0 }, s, call), NO);
}

TEST(each_failure_has_its_verdict_and_its_limit) {
  for (const struct row *row = policy; row < policy + sizeof(policy) / sizeof(*policy); row++) {
    check(row, false, false, row->client);
    check(row, false, true, row->dispatcher);
    check(row, true, false, row->idempotent_client);
    check(row, true, true, row->idempotent_dispatcher);
  }
}

/* One call through `hops` hops to an idempotent service that always crashes. `keepers` has a bit
 * for each hop that keeps the request. Returns what the first of these hops reports. */
static struct rn_setback call_through(uint32_t hops, uint32_t keepers, uint8_t attempts,
                                      uint32_t *crashes) {
  struct rn_retry r = { .attempts = attempts };
  const struct rn_retry_call call = { .can_resend = (keepers & 1) != 0 };
  *crashes += hops == 0;
  while (hops > 0 &&
         rn_retry_decide(&r, call_through(hops - 1, keepers >> 1, r.attempts, crashes), call) != NO)
    continue;
  return (struct rn_setback){ .kind = RN_SETBACK_LOST,
                              .attempts = hops > 0 ? r.attempts : 0,
                              .is_idempotent = true };
}

TEST(a_call_runs_three_times_whichever_hops_keep_it) {
  for (uint32_t keepers = 0; keepers < 8; keepers++) {
    uint32_t crashes = 0;
    call_through(3, keepers, 0, &crashes);
    assert_int_equal(crashes, keepers != 0 ? 3 : 1);
  }
}

TEST(a_request_that_ends_services_before_it_runs_has_three_attempts_too) {
  const struct rn_retry_call call = { .can_resend = true };
  struct rn_retry r = { 0 };
  for (uint8_t count = 1; count <= 3; count++) {
    const struct rn_setback s = { .kind = RN_SETBACK_NO_ROOM, .attempts = count };
    assert_int_equal(rn_retry_decide(&r, s, call), count < 3 ? WAIT : NO);
  }
}
