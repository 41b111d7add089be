/* tests/unit/cluster/test_gone.c */
#include "rn_cases.h"

#include "cluster/gone.h"
#include "table.h"

static struct rn_members *members;
static uint64_t list[4];
static uint32_t left_out;

static int start(void **state) {
  (void)state;
  members = table_new(64, NULL, NULL, 0);
  return 0;
}

static int stop(void **state) {
  (void)state;
  free(members);
  return 0;
}

static void tag(struct rn_member *member, const char *server) {
  assert_int_equal(rn_tags_set(&about_of(member)->tags, text(RN_GONE_TAG), text(server)), RN_OK);
}

static void add(uint32_t host, enum rn_swim_state state, const char *server) {
  struct rn_member *member = table_add(members, host, RN_SWIM_ALIVE);
  if (server != NULL)
    tag(member, server);
  if (state != RN_SWIM_ALIVE)
    assert_true(rn_members_judge(members, member, state, 1));
}

static uint32_t gone(void) { return rn_gone_list(members, list, 4, &left_out); }

TEST_WITH(only_members_that_allow_it_and_are_not_alive_count, start, stop) {
  add(2, RN_SWIM_ALIVE, "1");
  add(3, RN_SWIM_FAILED, NULL);
  add(4, RN_SWIM_FAILED, "0x4");
  add(5, RN_SWIM_FAILED, "10000000000000005");
  assert_int_equal(gone(), 0);
  add(6, RN_SWIM_SUSPECT, "f000000000000006");
  add(7, RN_SWIM_FAILED, "70");
  assert_int_equal(gone(), 2);
  assert_int_equal(list[0] + list[1], UINT64_C(0xf000000000000076));
}

TEST_WITH(an_id_that_a_living_node_has_too_is_left_out, start, stop) {
  add(2, RN_SWIM_FAILED, "a");
  add(3, RN_SWIM_FAILED, "a");
  add(4, RN_SWIM_FAILED, "b");
  add(5, RN_SWIM_FAILED, "c");
  add(6, RN_SWIM_ALIVE, "a");
  tag(rn_members_by_id(members, text("me")), "b");
  assert_int_equal(gone(), 1);
  assert_int_equal(list[0], 0xc);
}

TEST_WITH(those_without_room_are_counted, start, stop) {
  for (uint32_t host = 2; host < 8; host++)
    add(host, RN_SWIM_FAILED, (const char[]){ (char)('0' + host), '\0' });
  assert_int_equal(gone(), 4);
  assert_int_equal(left_out, 2);
}

TEST_WITH(a_living_member_with_the_own_id_is_found, start, stop) {
  add(2, RN_SWIM_ALIVE, NULL);
  assert_null(rn_gone_twin(members));
  tag(rn_members_by_id(members, text("me")), "b");
  add(3, RN_SWIM_ALIVE, "a");
  add(4, RN_SWIM_FAILED, "b");
  assert_null(rn_gone_twin(members));
  add(5, RN_SWIM_ALIVE, "b");
  assert_ptr_equal(rn_gone_twin(members), rn_members_at(members, 4));
}
