/* tests/unit/wait/test_outcomes.c */
#include "rn_cases.h"

#include <string.h>

#include "wait/outcomes.h"

#define SECOND UINT64_C(1000000000)

static struct rn_outcome_log shared;
static struct rn_outcomes first, second;

static void begin(void) {
  memset(&shared, 0, sizeof(shared));
  rn_outcomes_init(&first, &shared, 2, 0);
  rn_outcomes_init(&second, &shared, 2, 1);
}

static uint32_t read_all(struct rn_outcomes *reader, struct rn_outcome *last) {
  uint32_t count = 0;
  while (rn_outcomes_next(reader, last))
    count++;
  return count;
}

TEST(an_lcore_hears_only_the_others) {
  struct rn_outcome heard;
  begin();
  rn_outcomes_tell(&first, (struct rn_outcome){ .method = 7, .end_ns = SECOND });
  assert_int_equal(read_all(&first, &heard), 0);
  assert_int_equal(read_all(&second, &heard), 1);
  assert_int_equal(heard.method, 7);
  assert_false(rn_outcomes_has_news(&second));
}

TEST(all_lcores_have_the_first_seed) {
  begin();
  assert_int_equal(rn_outcomes_seed(&second, 5), 5);
  assert_int_equal(rn_outcomes_seed(&first, 9), 5);
}

TEST(a_flood_of_errors_is_told_at_a_limited_rate) {
  struct rn_outcome heard;
  begin();
  for (uint64_t at_ns = SECOND; at_ns < 2 * SECOND; at_ns += 10000)
    rn_outcomes_tell(&first, (struct rn_outcome){ .end_ns = at_ns });
  assert_in_range(read_all(&second, &heard), RN_OUTCOMES_PER_S, RN_OUTCOMES_PER_S + 100);
}

TEST(a_reader_that_falls_behind_loses_the_oldest) {
  struct rn_outcome heard;
  begin();
  for (uint64_t i = 1; i <= UINT64_C(3) * RN_OUTCOMES; i++)
    rn_outcomes_tell(&first, (struct rn_outcome){ .method = i, .end_ns = i * SECOND });
  assert_int_equal(read_all(&second, &heard), RN_OUTCOMES);
  assert_int_equal(heard.method, UINT64_C(3) * RN_OUTCOMES);
}
