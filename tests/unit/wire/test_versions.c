#include "rn_cases.h"
#include "wire/describe.h"
#include "wire/versions.h"

static struct rn_version of(const char *text) { return (struct rn_version){ text, strlen(text) }; }

TEST(keeps_one_description_of_each_schema) {
  struct rn_versions v = { 0 };
  assert_true(rn_versions_add(&v, of("{\"a\":1}")));
  assert_true(rn_versions_add(&v, of("{ \"a\": 1, \"docs\": \"other words\" }")));
  assert_true(rn_versions_add(&v, of("{\"a\":2}")));
  assert_int_equal(v.count, 2);
  assert_int_equal(v.bytes, 16);
}

TEST(ignores_versions_beyond_the_most) {
  static const char digits[] = "123456789";
  struct rn_versions v = { 0 };
  for (size_t len = 1; len < sizeof(digits); len++)
    assert_true(rn_versions_add(&v, (struct rn_version){ digits, len }));
  assert_int_equal(v.count, RN_VERSIONS_MAX);
}

TEST(refuses_an_answer_that_no_caller_takes) {
  static char text[RN_DESCRIBE_BYTES_MAX];
  struct rn_versions v = { 0 };
  assert_false(rn_versions_add(&v, (struct rn_version){ text, sizeof(text) }));
  assert_true(rn_versions_add(&v, (struct rn_version){ text, sizeof(text) - 1 }));
  assert_false(rn_versions_add(&v, of("1")));
}

TEST(reads_answers_of_both_forms) {
  struct rn_version all = { "one\0three", sizeof("one\0three") }, single = of("one"), v;
  assert_true(rn_versions_are_all(all.text, all.len));
  assert_true(rn_versions_next(&all, &v) && v.len == 3);
  assert_true(rn_versions_next(&all, &v) && v.len == 5 && v.text[0] == 't');
  assert_false(rn_versions_next(&all, &v));
  assert_false(rn_versions_are_all(single.text, single.len));
  assert_true(rn_versions_next(&single, &v) && v.len == 3);
  assert_false(rn_versions_next(&single, &v));
}
