/* Requests that a server refuses: the limit is the one that is documented, and the answer names the
 * cause in a form that the caller can read. */
#include "rn_cases.h"

#include "outcome.h"

TEST_WITH(the_limit_of_a_request_counts_only_its_params, setup, teardown) {
  static const uint8_t params[65537];
  static const size_t limits[] = { 1024, 65536 };
  static const char *const methods[] = { "echo", "binary_echo" };
  for (size_t i = 0; i < 4; i++) {
    const size_t limit = limits[i / 2];
    const struct rn_rpc_server_config cfg = { .max_request_bytes = limit, .max_item_bytes = 1 };
    assert_int_equal(rn_rpc_server_configure(w->rpc_server, &cfg), RN_OK);
    expect_result(methods[i % 2], params, limit, params, limit);
    expect_error(methods[i % 2], params, limit + 1,
                 "Stream error: Internal error: request is larger than the server allows");
  }
}

TEST_WITH(a_unary_call_of_a_streaming_method_is_told_so, setup, teardown) {
  expect_error("echo_stream", "", 0,
               "Stream error: Unknown method: echo_stream (it is a streaming method)");
}

/* With or without its end marker, the call has fewer bytes than tell it from a unary one. */
TEST_WITH(a_short_unknown_stream_without_items_fails, setup, teardown) {
  for (int ends = 0; ends < 2; ends++) {
    struct outcome o = { 0 };
    struct rn_rpc_client_call *c = stream("S.nope", &o);
    if (ends)
      assert_int_equal(rn_rpc_client_send_end(c), RN_OK);
    run_ms(600);
    assert_int_equal(o.done, 1);
    assert_int_equal(o.len, strlen(RN_WIRE_FAILED_TEXT));
    assert_memory_equal(o.data, RN_WIRE_FAILED_TEXT, o.len);
    clear(&o);
  }
}

/* Sends the bytes one by one or at once, without FIN. The answer is in raw. */
static void send_raw(const char *bytes, size_t len, size_t step) {
  raw = (struct raw){ 0 };
  assert_int_equal(rn_quic_stream_open(w->client.conn, &raw.s), RN_OK);
  for (size_t at = 0; at < len; at += step) {
    assert_int_equal(rn_quic_stream_write(raw.s, bytes + at, step, false), RN_OK);
    run_ms(2);
  }
  rn_quic_stream_write(raw.s, NULL, 0, true);
  run_ms(30);
  raw.s = NULL;
}

#define BYTES(text) text, sizeof(text) - 1

TEST_WITH(messagepack_gets_an_error_in_messagepack, setup, teardown) {
  static const struct {
    const char *bytes;
    size_t len;
    uint16_t id;
  } asked[] = {
    { BYTES("\x93\x01\xa1x\x90"), 1 },
    { BYTES("\x93\xcd\x12\x34\244echo\x93\x01\x02\x03"), 0x1234 },
    { BYTES("\x93\x07\244echo\xc4\x0c\0\0\0\0\0\0\0\0\0\0\0\0"), 7 },
    { BYTES("\x83\xa2id\x05\xa6method\244echo\xa6params\x90"), 5 },
    { BYTES("\x81\xa4Ping\x94\xa2n1\x81\xa2V4\x92\x94\x7f\0\0\x01\x50\x90\x2a"), 0 },
    { BYTES("\x81\243Ack\x84\244from\xa2n1"), 0 },
  };
  static const char keys[] = "\xa6result\xc0\245error\xd9";
  const size_t count = sizeof(asked) / sizeof(asked[0]);
  for (size_t i = 0; i < 2 * count; i++) {
    send_raw(asked[i / 2].bytes, asked[i / 2].len, i % 2 == 0 ? asked[i / 2].len : 1);
    assert_memory_equal(raw.bytes, "\x83\xa2id\xcf\0\0\0\0\0\0", 11);
    assert_int_equal(raw.bytes[11] << 8 | raw.bytes[12], asked[i / 2].id);
    assert_memory_equal(raw.bytes + 13, keys, sizeof(keys) - 1);
    const uint8_t *text = raw.bytes + 13 + sizeof(keys);
    assert_int_equal(text + text[-1] - raw.bytes, raw.len);
    assert_non_null(strstr((const char *)text, "use release 0.1.0 of the crate rpcnet"));
  }
  assert_int_equal(rn_rpc_server_stats(w->rpc_server)->msgpack, 2 * count);
}

TEST_WITH(an_id_that_begins_like_messagepack_is_still_bincode, setup, teardown) {
  static const uint64_t ids[] = { 0x93, 0x83, 0x81, 0x78a10193, 0x9078a10193 };
  for (size_t i = 0; i < sizeof(ids) / sizeof(ids[0]); i++) {
    uint8_t request[RN_WIRE_REQUEST_HEAD_BYTES(4)];
    rn_wire_request_head(request, ids[i], "echo", 4, 0);
    send_raw((const char *)request, sizeof(request), ids[i] >> 32 == 0 ? 1 : sizeof(request));
    assert_int_equal(raw.len, RN_WIRE_RESULT_HEAD_BYTES + 1);
    assert_int_equal(rn_wire_u64(raw.bytes), ids[i]);
  }
}
