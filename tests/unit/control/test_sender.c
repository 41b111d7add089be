/* tests/unit/control/test_sender.c: the limit of the spans that wait for the collector. */
#include "rn_test.h"

#include "control/export/sender.h"

/* Nothing is posted, because the test never lets the sender work. */
static void spans_beyond_a_full_batch_are_counted_as_lost(void **state) {
  const struct rn_sender_config cfg = {
    .url = "http://127.0.0.1:4318", .ca = "", .timeout_ms = 1000, .resource = { "s", "n", "v" }
  };
  const struct rn_record_view record = {
    .head = { .trace_id = { 1 }, .span_id = { 2 } },
    .texts = { { "echo", 4 }, { "", 0 }, { "", 0 }, { "", 0 }, { "", 0 } }
  };
  static uint8_t span[RN_OTLP_SPAN_MAX];
  const size_t fit = (RN_SENDER_BATCH_BYTES - RN_OTLP_SPAN_MAX) / rn_otlp_span(&record, span) + 1;
  const char *why = NULL;
  struct rn_sender *s = rn_sender_new(&cfg, &why);
  (void)state;
  assert_non_null(s);
  for (size_t i = 0; i < fit; i++)
    rn_sender_add(s, &record);
  assert_int_equal(rn_sender_report(s)->lost, 0);
  for (size_t i = 0; i < 1000; i++)
    rn_sender_add(s, &record);
  assert_int_equal(rn_sender_report(s)->lost, 1000);
  rn_sender_free(s);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(spans_beyond_a_full_batch_are_counted_as_lost),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
