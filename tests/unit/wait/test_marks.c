/* tests/unit/wait/test_marks.c */
#include "rn_cases.h"

#include "wait/marks.h"

#define METHOD UINT64_C(0x500000001)

TEST(after_a_refusal_only_one_call_now_and_then_has_the_trait) {
  static struct rn_marks m;
  assert_int_equal(rn_marks_for_call(&m, METHOD, 1), RN_MARK_POSSIBLE);
  rn_marks_note(&m, METHOD, RN_MARK_LACKING, 1);
  assert_int_equal(rn_marks_for_call(&m, METHOD, RN_MARKS_PROBE_NS), RN_MARK_LACKING);
  assert_int_equal(rn_marks_for_call(&m, METHOD + 2, RN_MARKS_PROBE_NS), RN_MARK_POSSIBLE);
  assert_int_equal(rn_marks_for_call(&m, METHOD, RN_MARKS_PROBE_NS + 1), RN_MARK_POSSIBLE);
  assert_int_equal(rn_marks_for_call(&m, METHOD, RN_MARKS_PROBE_NS + 1), RN_MARK_LACKING);
  rn_marks_note(&m, METHOD, RN_MARK_POSSIBLE, 0);
  assert_int_equal(rn_marks_for_call(&m, METHOD, RN_MARKS_PROBE_NS + 1), RN_MARK_POSSIBLE);
}

TEST(changed_handlers_are_probed_at_once) {
  static struct rn_marks m;
  rn_marks_note(&m, METHOD, RN_MARK_LACKING, 1);
  rn_marks_doubt(&m);
  assert_int_equal(rn_marks_known(&m, METHOD), RN_MARK_POSSIBLE);
  assert_int_equal(rn_marks_for_call(&m, METHOD, 2), RN_MARK_POSSIBLE);
  assert_int_equal(rn_marks_for_call(&m, METHOD, 2), RN_MARK_LACKING);
}

TEST(a_full_table_forgets_the_oldest_refusals) {
  static struct rn_marks m;
  for (uint64_t i = 0; i < UINT64_C(2) * RN_MARKS_METHODS; i++)
    rn_marks_note(&m, i << 32U | 1U, RN_MARK_LACKING, i);
  for (uint64_t i = 0; i < UINT64_C(2) * RN_MARKS_METHODS; i++)
    assert_int_equal(rn_marks_known(&m, i << 32U | 1U),
                     i < RN_MARKS_METHODS ? RN_MARK_POSSIBLE : RN_MARK_LACKING);
}
