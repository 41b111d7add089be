/* What the forwarder makes of an answer, wherever the answer is split. */
#include "rn_cases.h"

#include <stdio.h>

#include "rpc/forward/forward_priv.h"
#include "wire/rpc.h"

#define FAILED "\x18\0\0\0" RN_WIRE_FAILED_TEXT
#define SIMILAR                                                                                    \
  "\x18\0\0\0"                                                                                     \
  "Error processing requesT"
#define ITEM                                                                                       \
  "\3\0\0\0"                                                                                       \
  "one"
#define END "\0\0\0\0"

static char told[512];

static bool on_replied(void *ctx, uint32_t worker, const struct rn_forward_reply *r) {
  (void)ctx, (void)worker;
  const size_t at = strlen(told);
  if (r->code == RPCNET_CODE_OK)
    snprintf(told + at, sizeof(told) - at, r->goes_on ? "begun;" : "result;");
  else
    snprintf(told + at, sizeof(told) - at, "error %.*s;", (int)r->text_bytes, r->text);
  return false;
}

static void expect(enum rn_handler_kind kind, const void *answer, size_t len, const char *wanted) {
  static const struct rn_forward_ops ops = { .replied = on_replied };
  struct rn_forward f = { .ops = &ops };
  for (size_t piece = 1; piece <= len; piece++) {
    struct fwd_call k = { .f = &f, .kind = (uint8_t)kind };
    struct fwd_try t = { .call = &k };
    told[0] = '\0';
    for (size_t at = 0; at < len; at += piece) {
      size_t n = len - at < piece ? len - at : piece;
      assert_false(answer_read(&t, (const uint8_t *)answer + at, &n, false));
    }
    assert_false(answer_read(&t, NULL, &(size_t){ 0 }, true));
    assert_string_equal(told, wanted);
    assert_int_equal(k.reading.is_error, strstr(wanted, "error") != NULL);
  }
}

TEST(a_unary_answer) {
  uint8_t answer[RN_WIRE_ERROR_HEAD_BYTES + 300] = { 0 };
  char wanted[256];
  rn_wire_result_head(answer, 0, 20);
  expect(RN_HANDLER_UNARY, answer, RN_WIRE_RESULT_HEAD_BYTES + 21, "result;");
  memset(answer, 'x', sizeof(answer));
  rn_wire_error_head(answer, UINT64_MAX, 3);
  expect(RN_HANDLER_UNARY, answer, RN_WIRE_ERROR_HEAD_BYTES + 3, "error xxx;");
  rn_wire_error_head(answer, 1, 300);
  snprintf(wanted, sizeof(wanted), "error %.*s;", (int)RN_FORWARD_TEXT_BYTES,
           (const char *)answer + RN_WIRE_ERROR_HEAD_BYTES);
  expect(RN_HANDLER_UNARY, answer, sizeof(answer), wanted);
}

#define STREAM(bytes, wanted) expect(RN_HANDLER_STREAMING, bytes, sizeof(bytes) - 1, wanted)

TEST(a_stream_fails_only_by_its_last_item) {
  STREAM(END, "result;");
  STREAM(ITEM ITEM END, "begun;result;");
  STREAM(SIMILAR END, "begun;result;");
  STREAM(FAILED ITEM END, "begun;result;");
  STREAM("\x20\0\0\0" FAILED END END, "begun;result;");
  STREAM(FAILED END, "error ;");
  STREAM(FAILED, "error ;");
  STREAM(FAILED END ITEM, "error ;");
  STREAM(ITEM FAILED END, "begun;error ;");
}
