/* tests/unit/control/test_worker_list.c: a list of 1,024 workers on its way to the lcores. */
#include "fake_node.h"

#include "../cluster/table.h"
#include "control/members/directory.h"
#include "wire/worker_list.h"

#define MS UINT64_C(1000000)

static const struct rn_ring_size ring = { 512, 1u << 20 }; /* of a director, by default */

static struct fake_node f;
static struct rn_ring_rx lcore;

/* As many tags with this value as fit. */
static void fill_tags(struct rn_tags *tags, const char *value) {
  char key[2];
  for (int i = 0, err = RN_OK; err == RN_OK; i++) {
    key[0] = (char)('!' + i % 94);
    key[1] = 'x';
    err = rn_tags_set(tags, (struct rn_bin_str){ key, i < 94 ? 1 : 2 }, text(value));
  }
}

/* Takes what the lcore has got. Returns how many lists have ended. */
static uint32_t take(void) {
  static uint32_t workers;
  uint32_t lists = 0;
  for (struct rn_msg m; rn_msg_pop(&lcore, RN_MSG_TO_LCORE, &m) == RN_OK;) {
    if (m.type != RN_MSG_WORKER_LIST)
      continue;
    struct rn_bin_reader r = { .buf = m.tail, .len = m.tail_bytes };
    workers *= m.worker_list.first == 0;
    for (struct rn_listed_worker worker; r.at < r.len; workers++) {
      rn_listed_worker_get(&r, &worker);
      assert_int_equal(r.err, RN_OK);
    }
    assert_true(m.worker_list.last == 0 || workers == RN_DIRECTORY_WORKERS);
    lists += m.worker_list.last;
  }
  rn_ring_release(&lcore);
  return lists;
}

static void it_arrives_while_it_changes_and_leaves_room_in_the_ring(void **state) {
  (void)state;
  static const uint8_t signature[512];
  fake_node_init(&f);
  f.node.topo.lcore_count = 1;
  void *mem = aligned_alloc(64, rn_ring_footprint(&ring));
  assert_int_equal(rn_ring_format(mem, &ring, 1, 1), RN_OK);
  assert_int_equal(rn_ring_tx_attach(&f.node.lcores[0].to, mem, &ring, 1), RN_OK);
  assert_int_equal(rn_ring_rx_attach(&lcore, mem, &ring, 1), RN_OK);
  f.cfg.director.enabled = f.cfg.director.get_worker = true;
  struct rn_members *members = table_new(2048, NULL, NULL, 0);
  struct rn_member *member = NULL;
  struct rn_tags tags[2] = {
    0
  }; /* the shortest tags make the longest item, but are slow to read */
  fill_tags(&tags[0], "");
  fill_tags(&tags[1], "0123456789abcd");
  for (uint32_t i = 0; i < RN_DIRECTORY_WORKERS; i++)
    about_of(member = table_add(members, 2 + i, RN_SWIM_ALIVE))->tags = tags[i % 128 > 0];
  struct rn_directory *d = rn_directory_new(&f.node, &f.node.cfg->director, NULL);
  uint64_t now_ns = 100000 * MS;
  rn_directory_serving(d, now_ns, 0);
  for (uint32_t turn = 0, lists = 0; lists < 2; turn++, now_ns += 50 * MS) {
    assert_in_range(turn, 0, 20);
    if (lists == 0 && turn % 3 == 0) { /* the second list has the last of these changes */
      assert_true(rn_tags_unset(&about_of(member)->tags,
                                (struct rn_bin_str){ &(char){ (char)('!' + turn) }, 1 }));
      rn_directory_changed(d);
    }
    rn_directory_tick(d, members, now_ns);
    for (uint32_t i = 0; i < 256; i++)
      assert_int_equal(rn_node_try(&f.node, 0, RN_MSG_SIGN_RSP, &(struct rn_msg_sign_rsp){ 0 },
                                   signature, sizeof(signature)),
                       RN_OK);
    lists += take();
  }
  rn_directory_tick(d, members, now_ns);
  assert_int_equal(rn_directory_next_ns(d), UINT64_MAX);
  rn_directory_free(d);
  free(members);
  free(mem);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(it_arrives_while_it_changes_and_leaves_room_in_the_ring),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
