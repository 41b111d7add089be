/* tests/unit/control/test_sender.c: the spans that wait for the collector, and what its answers
 * mean for them. tests/system/oversight.py has the requests. */
#include "rn_cases.h"

#include <stdlib.h>
#include <string.h>

#include "control/export/answer.h"
#include "control/export/sender.h"
#include "control/export/span_queue.h"

#define PROTOBUF "application/x-protobuf"
#define JSON     "application/json; charset=utf-8"
#define BODY(of) of, sizeof(of) - 1

/* Nothing is posted, because the test never lets the sender work. */
TEST(spans_beyond_a_full_queue_are_counted_as_lost) {
  const struct rn_sender_config cfg = {
    .url = "http://127.0.0.1:4318", .ca = "", .timeout_ms = 1000, .resource = { "s", "n", NULL }
  };
  const struct rn_record_view record = {
    .head = { .trace_id = { 1 }, .span_id = { 2 } },
    .texts = { { "echo", 4 }, { "", 0 }, { "", 0 }, { "", 0 }, { "", 0 } }
  };
  static uint8_t span[RN_OTLP_SPAN_MAX];
  const size_t fit = RN_SPAN_QUEUE_BYTES / (4 + rn_otlp_span(&record, span));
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

TEST(a_full_queue_keeps_the_newest_spans_whole_and_in_order) {
  static uint8_t span[10007], out[3 * sizeof(span)];
  struct rn_span_queue *q = calloc(1, sizeof(*q));
  uint64_t oldest = 0;
  size_t len = 0;
  (void)state;
  for (uint64_t i = 0; i < 2500; i++)
    oldest += rn_span_queue_push(q, memset(span, (int)(i % 251), sizeof(span)), sizeof(span));
  assert_int_equal(q->count, RN_SPAN_QUEUE_BYTES / (4 + sizeof(span)));
  assert_int_equal(rn_span_queue_peek(q, sizeof(out), out, &len), 3);
  assert_int_equal(rn_span_queue_peek(q, sizeof(out) - 1, out, &len), 2);
  for (; q->count > 0; oldest++) {
    assert_true(rn_span_queue_peek(q, 1, out, &len) == 1 && len == sizeof(span));
    assert_int_equal(memcmp(out, memset(span, (int)(oldest % 251), len), len), 0);
    rn_span_queue_drop(q, 1);
  }
  assert_int_equal(oldest, 2500);
  free(q);
}

TEST(only_a_success_of_otlp_counts_as_one) {
  static const struct {
    long status;
    const char *type, *body;
    size_t len;
    enum rn_otlp_fate fate;
    uint64_t rejected;
    const char *why;
  } cases[] = {
    { 200, PROTOBUF, BODY(""), RN_OTLP_ACCEPTED, 0, "" },
    { 200, NULL, BODY("\x0a\x00"), RN_OTLP_ACCEPTED, 0, "" },
    { 202, NULL, BODY(""), RN_OTLP_ACCEPTED, 0, "" },
    { 200, PROTOBUF, BODY("\x0a\x06\x12\x04slow"), RN_OTLP_ACCEPTED, 0, "" },
    { 200, PROTOBUF, BODY("\x0a\x02\x08\x07"), RN_OTLP_ACCEPTED, 7, "rejects" },
    { 200, PROTOBUF, BODY("\x10\x01\x0a\x07\x12\x03old\x08\x07"), RN_OTLP_ACCEPTED, 7, ": old" },
    { 200, JSON, BODY("{\"partialSuccess\":{}}"), RN_OTLP_ACCEPTED, 0, "" },
    { 200, JSON, BODY("{\"partialSuccess\":{\"rejectedSpans\":\"7\"}}"), RN_OTLP_ACCEPTED, 7,
      "rejects" },
    { 200, JSON, BODY("{\"partial_success\":{\"rejected_spans\":7}}"), RN_OTLP_ACCEPTED, 7,
      "rejects" },
    { 200, JSON, BODY("{\"error\":\"log in\"}"), RN_OTLP_REFUSED, 0, "not one of OTLP" },
    { 200, "text/html", BODY("<html>"), RN_OTLP_REFUSED, 0, "text/html" },
    { 200, "text/html", BODY(""), RN_OTLP_REFUSED, 0, "text/html" },
    { 200, NULL, BODY("hi"), RN_OTLP_REFUSED, 0, "not one of OTLP" },
    { 200, PROTOBUF, BODY("OK"), RN_OTLP_REFUSED, 0, "not one of OTLP" },
    { 200, PROTOBUF, BODY("\x0a\x09\x08\x07"), RN_OTLP_REFUSED, 0, "not one of OTLP" },
    { 206, PROTOBUF, BODY(""), RN_OTLP_REFUSED, 0, "206" },
    { 302, NULL, BODY(""), RN_OTLP_REFUSED, 0, "302" },
    { 400, NULL, BODY(""), RN_OTLP_REFUSED, 0, "400" },
    { 401, PROTOBUF, BODY("\x08\x10\x12\x08no token"), RN_OTLP_REFUSED, 0, "401: no token" },
    { 500, NULL, BODY(""), RN_OTLP_REFUSED, 0, "500" },
    { 400, PROTOBUF, BODY("\x12\x1chttp: request body too large"), RN_OTLP_TOO_LARGE, 0, "large" },
    { 413, "text/html", BODY("<html>"), RN_OTLP_TOO_LARGE, 0, "413" },
    { 429, NULL, BODY(""), RN_OTLP_LATER, 0, "429" },
    { 502, NULL, BODY(""), RN_OTLP_LATER, 0, "502" },
    { 503, NULL, BODY(""), RN_OTLP_LATER, 0, "503" },
    { 504, NULL, BODY(""), RN_OTLP_LATER, 0, "504" },
  };
  (void)state;
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    struct rn_otlp_answer a = { cases[i].status, cases[i].type, (const uint8_t *)cases[i].body,
                                cases[i].len, false };
    const struct rn_otlp_verdict v = rn_otlp_judge(&a);
    if (v.fate != cases[i].fate || v.rejected != cases[i].rejected ||
        strstr(v.why, cases[i].why) == NULL || (v.why[0] == '\0') != (cases[i].why[0] == '\0'))
      fail_msg("case %zu: fate %d, \"%s\"", i, (int)v.fate, v.why);
    a.cut = true;
    assert_int_not_equal(rn_otlp_judge(&a).fate, RN_OTLP_ACCEPTED);
  }
}
