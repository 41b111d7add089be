/* tests/unit/http/test_mapping.c: the encodings of gRPC and Connect. tests/system/gateway.py tries
 * the rest of the mapping with real clients. */
#include "rn_cases.h"

#include "http/message.h"
#include "http/response.h"

static char room[256];
static struct rn_http_text text;
static struct rn_http_request request;

static struct rn_http_text *fresh(void) {
  memset(room, 0, sizeof(room));
  text = (struct rn_http_text){ .data = room, .cap = sizeof(room) - 1 };
  return &text;
}

static void head_with(const char *name, const char *value) {
  rn_http_request_init(&request);
  rn_http_request_header(&request, name, strlen(name), value, strlen(value));
}

/* RFC 4648 section 10. */
TEST(base64_is_read_with_and_without_padding) {
  static const char *const padded[] = { "", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=" };
  for (size_t i = 0; i < 6; i++) {
    const size_t bare = strcspn(padded[i], "=");
    rn_http_put_base64(fresh(), "foobar", i);
    assert_true(text.len == bare && memcmp(room, padded[i], bare) == 0);
    assert_true(rn_http_take_base64(fresh(), padded[i], strlen(padded[i])));
    assert_true(rn_http_take_base64(&text, padded[i], bare));
    assert_true(text.len == 2 * i && memcmp(room, "foobar", i) == 0 &&
                memcmp(room + i, "foobar", i) == 0);
  }
  assert_false(rn_http_take_base64(fresh(), "Z", 1));
  assert_false(rn_http_take_base64(fresh(), "Z===", 4));
  assert_false(rn_http_take_base64(fresh(), "Zg\0g", 4));
}

TEST(a_message_is_cut_between_characters) {
  rn_http_put_percent(fresh(), " a b%\xff ", 7, 100);
  assert_string_equal(room, "%20a b%25%EF%BF%BD%20");
  rn_http_put_percent(fresh(), "a\xc3\xa9\xc3\xa9", 5, 12);
  assert_string_equal(room, "a%C3%A9");
}

TEST(timeouts_are_rounded_up_to_milliseconds) {
  static const struct {
    const char *value;
    uint64_t ms;
  } good[] = { { "1n", 1 },    { "1001u", 2 },   { "0m", 0 },
               { "2S", 2000 }, { "3M", 180000 }, { "99999999H", UINT64_C(359999996400000) } };
  static const char *const bad[] = { "", "S", "1", "1s", "-1S", "1.5S", "99999999999S" };
  for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
    head_with("grpc-timeout", good[i].value);
    assert_null(request.wrong);
    assert_int_equal(request.timeout_ms, good[i].ms);
  }
  for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
    head_with("grpc-timeout", bad[i]);
    assert_non_null(request.wrong);
  }
}

TEST(a_second_host_has_to_be_the_same) {
  head_with(":authority", "localhost");
  rn_http_request_header(&request, "host", 4, "localhost", 9);
  assert_null(request.wrong);
  rn_http_request_header(&request, "host", 4, "evil", 4);
  assert_non_null(request.wrong);
}

TEST(the_details_of_a_status_become_those_of_connect) {
  static const char status[] = "\x08\x05\x12\x02no\x1a\x0a\x12\x01v\x0a\x05t/a.B\x1a\x03\x0a\x01X";
  struct rn_http_answer a = { .code = RPCNET_CODE_CANCELLED,
                              .text = "\"",
                              .text_bytes = 1,
                              .details = status,
                              .details_bytes = sizeof(status) - 1 };
  rn_http_error(&a, fresh());
  assert_string_equal(room, "{\"code\":\"canceled\",\"message\":\"\\\"\",\"details\":[{\"type\":"
                            "\"a.B\",\"value\":\"dg\"},{\"type\":\"X\",\"value\":\"\"}]}");
}

/* gRFC A6: a client retries only a call whose answer has had no headers. */
TEST(an_error_without_headers_is_one_block) {
  const struct rpcnet_metadata entries[] = { { "trailer-a", "1", 1 }, { "b", "2", 1 } };
  struct rn_http_answer a = { .protocol = RN_HTTP_GRPC,
                              .code = RPCNET_CODE_UNAVAILABLE,
                              .metadata = entries,
                              .metadata_count = 1,
                              .early_count = 2 };
  assert_true(rn_http_is_trailers_only(&a));
  a.metadata_count = 2;
  assert_false(rn_http_is_trailers_only(&a));
}

TEST(a_text_that_was_cut_is_taken_from_its_status) {
  static const char status[] = "\x08\x03\x12\x05whole", wanted[] = "grpc-message\0whole";
  struct rn_http_answer a = { .code = RPCNET_CODE_INVALID_ARGUMENT,
                              .text = "who",
                              .text_bytes = 3,
                              .details = status,
                              .details_bytes = sizeof(status) - 1 };
  uint64_t dropped = 0;
  rn_http_trailers(&a, fresh(), &dropped);
  assert_non_null(memmem(room, text.len, wanted, sizeof(wanted)));
  a.text = "why";
  rn_http_trailers(&a, fresh(), &dropped);
  assert_null(memmem(room, text.len, wanted, sizeof(wanted)));
}

TEST(accept_may_ask_for_events) {
  static const char *const yes[] = { "text/event-stream", "a/b;q=0, Text/Event-Stream ; q=0.10" };
  static const char *const no[] = { "", "*/*", "text/event-streams", "text/event-stream;q=0.0" };
  for (size_t i = 0; i < sizeof(yes) / sizeof(yes[0]); i++) {
    head_with("accept", yes[i]);
    assert_true(request.wants_events);
  }
  for (size_t i = 0; i < sizeof(no) / sizeof(no[0]); i++) {
    head_with("accept", no[i]);
    assert_false(request.wants_events);
  }
}
