/* The qlog of a connection, on its way to control through a ring that is too small for it. */
#include "rn_test.h"

#include "../quic/endpoint_world.h"
#include "dataplane/lcore.h"
#include "util/err.h"

#define SCHEMA 1u
#define JOB    7u

/* The ring has room for the first piece of a long record, but not for the second piece. */
static const struct rn_ring_size size = { .slot_count = 1024, .bytes_cap = 2048 };

static void records_come_whole_or_are_counted(void **state) {
  (void)state;
  struct world w;
  void *mem = region_new(rn_ring_footprint(&size));
  struct rn_lcore *lc = region_new((sizeof(*lc) + 63) & ~(size_t)63);
  struct rn_ring_rx rx;
  assert_int_equal(rn_ring_format(mem, &size, SCHEMA, 1), RN_OK);
  assert_int_equal(rn_ring_tx_attach(&lc->control.tx, mem, &size, SCHEMA), RN_OK);
  assert_int_equal(rn_ring_rx_attach(&rx, mem, &size, SCHEMA), RN_OK);
  lc->control.slot_count = size.slot_count;
  lc->control.stats = &lc->stats.lcore;
  lc->control.bell_fd = -1;
  world_prepare(&w, PKI_P256);
  world_start(&w);
  lc->quic = w.server.q;
  rn_inspect_qlog(lc, &(struct rn_msg_qlog){ .job = JOB, .what = RN_MSG_QLOG_NEXT });
  connect_world(&w);
  uint32_t begun = 0, ended = 0;
  struct rn_msg m;
  while (rn_msg_pop(&rx, RN_MSG_TO_CONTROL, &m) == RN_OK) {
    assert_int_equal(m.type, RN_MSG_QLOG_TEXT);
    assert_int_equal(m.qlog_text.job, JOB);
    begun += memchr(m.tail, '\x1e', m.tail_bytes) != NULL;
    ended += m.tail_bytes > 0 && m.tail[m.tail_bytes - 1] == '\n';
  }
  assert_true(begun > 0);
  assert_int_equal(begun, ended);
  assert_true(lc->qlog_lost > 0);
  assert_int_equal(lc->stats.lcore.qlog_lost, lc->qlog_lost);
  assert_int_equal(lc->stats.lcore.ring_full, 0);
  world_end(&w);
  region_free(lc, (sizeof(*lc) + 63) & ~(size_t)63);
  region_free(mem, rn_ring_footprint(&size));
}

int main(void) {
  const struct CMUnitTest tests[] = { cmocka_unit_test(records_come_whole_or_are_counted) };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
