/* tests/unit/sys/test_cpuset.c: the cores that the kernel grants, and their text. */
#include "rn_cases.h"

#include "sys/cpuset.h"

TEST(the_cpuset_is_not_the_affinity_and_leaves_it_alone) {
  cpu_set_t before, one, cpuset, both;
  (void)state;
  assert_int_equal(sched_getaffinity(0, sizeof(before), &before), 0);
  CPU_ZERO(&one);
  CPU_SET((size_t)sched_getcpu(), &one);
  assert_int_equal(sched_setaffinity(0, sizeof(one), &one), 0);
  assert_true(rn_sys_cpuset(&cpuset));
  CPU_AND(&both, &before, &cpuset);
  assert_true(CPU_EQUAL(&both, &before));
  assert_int_equal(sched_getaffinity(0, sizeof(both), &both), 0);
  assert_true(CPU_EQUAL(&both, &one));
  for (size_t core = 0; core < CPU_SETSIZE; core++) {
    CPU_ZERO(&one);
    CPU_SET(core, &one);
    assert_int_equal(sched_setaffinity(0, sizeof(one), &one) == 0, CPU_ISSET(core, &cpuset));
  }
}

TEST(a_long_list_is_cut_between_its_ranges) {
  static const size_t cores[] = { 0, 1, 2, 8, 10, 11, 1022, 1023 };
  cpu_set_t set;
  char text[64];
  (void)state;
  CPU_ZERO(&set);
  for (size_t i = 0; i < sizeof(cores) / sizeof(cores[0]); i++)
    CPU_SET(cores[i], &set);
  assert_string_equal(rn_sys_cpuset_text(&set, text, sizeof(text)), "0-2,8,10-11,1022-1023");
  assert_string_equal(rn_sys_cpuset_text(&set, text, 20), "0-2,8,...");
}
