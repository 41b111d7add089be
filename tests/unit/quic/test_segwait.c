/* Writes for which no send segment is left. They are refused and counted, and their streams are
 * told when other streams have given segments back. */
#include "rn_test.h"

#include "endpoint_world.h"

#define SEGS 16u

/* server_window: the server's window for a stream; 0: plenty. */
static void begin_with(struct world *w, uint64_t server_window) {
  world_prepare_seeded(w, PKI_P256, 1, 1);
  w->client.params.limits.segs = w->client.params.limits.bulk_segs = SEGS;
  if (server_window != 0) {
    w->server.params.config.stream_window = server_window;
    w->server.no_credit = true;
  }
  world_start(w);
  w->client_host->link.delay_ns = w->server_host->link.delay_ns = MS;
  world_dial(w);
  assert_true(run_ms(w, 1000, both_ready));
}

static void end(struct world *w) {
  assert_int_equal(rn_quic_check(w->client.q), RN_OK);
  world_end(w);
}

/* Each small write holds a segment of its own, on a stream of its own. */
static void take_all_small(struct world *w) {
  for (uint32_t i = 0; i < SEGS; i++)
    assert_int_equal(rn_quic_stream_write(open_stream(w), "held", 4, true), RN_OK);
}

static void a_stream_with_nothing_queued_is_told(void **state) {
  (void)state;
  struct world w;
  begin_with(&w, 0);
  take_all_small(&w);
  struct rn_quic_stream *s = open_stream(&w);
  assert_int_equal(rn_quic_stream_write(s, "late", 4, true), RN_ERR_AGAIN);
  assert_int_equal(rn_quic_stats(w.client.q)->seg_exhausted, 1);
  assert_int_equal(w.client.writables, 0);
  run_ms(&w, 500, NULL);
  assert_int_equal(w.client.writables, 1);
  assert_int_equal(rn_quic_stream_write(s, "late", 4, true), RN_OK);
  run_ms(&w, 500, NULL);
  assert_int_equal(w.client.bytes, (SEGS + 1) * 4);
  assert_int_equal(w.client.writables, 1);
  end(&w);
}

static void a_closed_stream_gets_no_writable_event(void **state) {
  (void)state;
  struct world w;
  begin_with(&w, 0);
  take_all_small(&w);
  struct rn_quic_stream *s = open_stream(&w);
  assert_int_equal(rn_quic_stream_write(s, "late", 4, true), RN_ERR_AGAIN);
  rn_quic_stream_reset(s, 0);
  rn_quic_stream_stop(s, 0);
  run_ms(&w, 500, NULL);
  assert_int_equal(w.client.writables, 0);
  end(&w);
}

/* A stream that waits for many segments lets other streams go first. It has its turn when there is
 * room for all its bytes. */
static void little_passes_much(void **state) {
  (void)state;
  static uint8_t much[SEGS * 4000];
  struct world w;
  begin_with(&w, 0);
  take_all_small(&w);
  struct rn_quic_stream *half = open_stream(&w), *all = open_stream(&w), *little = open_stream(&w);
  assert_int_equal(rn_quic_stream_write(half, much, sizeof(much) / 2, false), RN_OK);
  assert_int_equal(rn_quic_stream_write(all, much, sizeof(much), true), RN_ERR_AGAIN);
  assert_int_equal(rn_quic_stream_write(little, "late", 4, true), RN_ERR_AGAIN);
  assert_false(rn_quic_stream_write(all, much, sizeof(much), true) == RN_OK);
  run_ms(&w, 1000, NULL);
  assert_int_equal(w.client.writables, 2);
  assert_int_equal(rn_quic_stream_write(little, "late", 4, true), RN_OK);
  assert_int_equal(rn_quic_stream_write(all, much, sizeof(much), true), RN_OK);
  run_ms(&w, 2000, NULL);
  assert_int_equal(w.client.bytes, SEGS * 4 + 4 + sizeof(much) + sizeof(much) / 2);
  end(&w);
}

/* One stream holds half of the segments, because its answer is never read. Another stream wants all
 * of them, and never gets them. */
static void a_stream_that_never_gets_segments_holds_up_no_other(void **state) {
  (void)state;
  static uint8_t much[SEGS * 4000];
  struct world w;
  begin_with(&w, 1000);
  struct rn_quic_stream *half = open_stream(&w);
  assert_int_equal(rn_quic_stream_write(half, much, sizeof(much) / 2, false), RN_OK);
  run_ms(&w, 100, NULL);
  take_all_small(&w);
  struct rn_quic_stream *all = open_stream(&w), *little = open_stream(&w);
  assert_int_equal(rn_quic_stream_write(all, much, sizeof(much), true), RN_ERR_AGAIN);
  assert_int_equal(rn_quic_stream_write(little, "late", 4, true), RN_ERR_AGAIN);
  run_ms(&w, 1000, NULL);
  assert_int_equal(w.client.writables, 1);
  assert_int_equal(rn_quic_stream_write(little, "late", 4, true), RN_OK);
  end(&w);
}

/* The same with many streams that want all segments. The segments come back at once, and nothing
 * happens after that. */
static void many_streams_that_never_get_segments_hold_up_no_other(void **state) {
  (void)state;
  static uint8_t much[SEGS * 4000];
  struct world w;
  begin_with(&w, 1000);
  assert_int_equal(rn_quic_stream_write(open_stream(&w), much, sizeof(much) / 2, false), RN_OK);
  run_ms(&w, 100, NULL);
  take_all_small(&w);
  for (int i = 0; i < 200; i++)
    assert_int_equal(rn_quic_stream_write(open_stream(&w), much, sizeof(much), true), RN_ERR_AGAIN);
  struct rn_quic_stream *little = open_stream(&w);
  assert_int_equal(rn_quic_stream_write(little, "late", 4, true), RN_ERR_AGAIN);
  run_ms(&w, 1000, NULL);
  assert_int_equal(w.client.writables, 1);
  assert_false(rn_quic_tx_pending(w.client.q));
  assert_int_equal(rn_quic_stream_write(little, "late", 4, true), RN_OK);
  end(&w);
}

/* The write needs more segments than there are, so it would wait for ever. */
static void more_than_there_are_is_refused_for_good(void **state) {
  (void)state;
  static uint8_t too_much[SEGS * 8192];
  struct world w;
  begin_with(&w, 0);
  struct rn_quic_stream *s = open_stream(&w);
  assert_int_equal(rn_quic_stream_write(s, too_much, sizeof(too_much), true), RN_ERR_LIMIT);
  assert_int_equal(rn_quic_stats(w.client.q)->seg_exhausted, 1);
  assert_false(rn_quic_tx_pending(w.client.q));
  run_ms(&w, 500, NULL);
  assert_int_equal(w.client.writables, 0);
  end(&w);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_stream_with_nothing_queued_is_told),
    cmocka_unit_test(a_closed_stream_gets_no_writable_event),
    cmocka_unit_test(little_passes_much),
    cmocka_unit_test(a_stream_that_never_gets_segments_holds_up_no_other),
    cmocka_unit_test(many_streams_that_never_get_segments_hold_up_no_other),
    cmocka_unit_test(more_than_there_are_is_refused_for_good),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
