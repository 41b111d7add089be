/* tests/unit/codec/test_forms.c: times, addresses, Uuid and their like, of include/rpcnet/codec.h.
 *
 * Here are the fields in C, and the errors. tests/interop/random_types.py compares the bytes with
 * those of the Rust crates. */
#include "rn_cases.h"

#include <stdlib.h>
#include <string.h>

#include <rpcnet/generated.h>

#include "codec/description.h"

#define BYTES(text)  text, sizeof(text) - 1
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define ZEROS_7      "\0\0\0\0\0\0\0"
#define ONES_8       "\xff\xff\xff\xff\xff\xff\xff\xff"

static void parse(const struct rpcnet_type *type, const char *text, void *value) {
  assert_int_equal(rpcnet_parse(type, rpcnet_text(text), value), RPCNET_OK);
}

TEST(a_text_gives_the_fields) {
  struct rpcnet_date_time at;
  parse(&rpcnet_date_time_offset_type, "2001-09-09T03:16:40.25+01:30", &at);
  assert_true(at.secs == 1000000000 && at.nanos == 250000000 && at.offset_minutes == 90);
  parse(&rpcnet_date_time_utc_type, "1969-12-31T22:59:60.5-01:00", &at);
  assert_true(at.secs == -1 && at.nanos == 1500000000 && at.offset_minutes == 0);
  struct rpcnet_naive_date date;
  parse(&rpcnet_naive_date_type, "2000-02-29", &date);
  assert_true(date.year == 2000 && date.month == 2 && date.day == 29);
  struct rpcnet_socket_addr addr;
  parse(&rpcnet_socket_addr_type, "[fe80::1.2.3.4%7]:8080", &addr);
  assert_true(addr.tag == RPCNET_IP_V6 && addr.v6.port == 8080 && addr.v6.scope_id == 7);
  assert_memory_equal(addr.v6.ip.octets, "\xfe\x80\0\0\0" ZEROS_7 "\1\2\3\4", 16);
  static const char *const uuids[] = { "000102030405060708090A0b0c0d0e0f",
                                       "{00010203-0405-0607-0809-0a0b0c0d0e0f}",
                                       "urn:uuid:00010203-0405-0607-0809-0a0b0c0d0e0f" };
  for (size_t i = 0; i < COUNT(uuids); i++) {
    struct rpcnet_uuid id;
    parse(&rpcnet_uuid_type, uuids[i], &id);
    assert_memory_equal(id.bytes, "\0\1\2\3\4\5\6\7\10\11\12\13\14\15\16\17", 16);
  }
}

TEST(a_wrong_text_changes_nothing) {
  struct rpcnet_naive_date date = { 1, 2, 3 };
  static const char *const texts[] = { NULL, "1900-02-29", "2000-01-01x", "+99999999999-01-01" };
  for (size_t i = 0; i < COUNT(texts); i++)
    assert_int_equal(rpcnet_parse(&rpcnet_naive_date_type, rpcnet_text(texts[i]), &date),
                     RPCNET_ERROR);
  assert_int_equal(rpcnet_parse(&rpcnet_duration_type, rpcnet_text("1s"), &date), RPCNET_ERROR);
  assert_true(date.year == 1 && date.month == 2 && date.day == 3);
}

TEST(the_longest_text_fits) {
  static const char json[] = "\"[ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff%4294967295]:65535\"";
  char again[sizeof(json)] = "";
  size_t len;
  void *addr = rpcnet_decode(&rpcnet_json, &rpcnet_socket_addr_type, BYTES(json), NULL);
  assert_non_null(addr);
  rpcnet_encode(&rpcnet_json, &rpcnet_socket_addr_type, addr, again, sizeof(again), &len, NULL);
  assert_string_equal(again, json);
  free(addr);
}

TEST(whole_seconds_among_the_nanoseconds_are_carried) {
  struct rpcnet_duration *d = rpcnet_decode(&rpcnet_json, &rpcnet_duration_type,
                                            BYTES("{\"secs\":1,\"nanos\":2000000003}"), NULL);
  assert_true(d != NULL && d->secs == 3 && d->nanos == 3);
  free(d);
}

TEST(a_message_that_rust_refuses_is_refused) {
  const struct rpcnet_codec *b = &rpcnet_bincode, *m = &rpcnet_msgpack, *j = &rpcnet_json;
  const struct {
    const struct rpcnet_codec *codec;
    const struct rpcnet_type *type;
    const char *data;
    size_t len;
    const char *reason;
  } cases[] = {
    { b, &rpcnet_duration_type, BYTES(ONES_8 "\xff\xff\xff\xff"), "a Duration is out of range" },
    { b, &rpcnet_duration_type, BYTES(ONES_8), "ends too early" },
    { b, &rpcnet_system_time_type, BYTES(ONES_8 "\0\0\0\0"), "a SystemTime is out of range" },
    { b, &rpcnet_ip_addr_type, BYTES("\2\0\0\0\1\2\3\4"), "neither V4 nor V6" },
    { b, &rpcnet_uuid_type, BYTES("\17" ZEROS_7 ONES_8 ONES_8), "wrong length" },
    { b, &rpcnet_non_zero_u16_type, BYTES("\0\0"), "a NonZero is 0" },
    { b, &rpcnet_c_string_type, BYTES("\2" ZEROS_7 "a\0"), "has a NUL" },
    { b, &rpcnet_naive_time_type, BYTES("\5" ZEROS_7 "24:00"), "expected a time of day" },
    { b, &rpcnet_naive_time_type, BYTES(ONES_8), "ends too early" },
    { m, &rpcnet_uuid_type, BYTES("\xc4\2xy"), "expected 16 bytes, found 2" },
    { m, &rpcnet_time_delta_type, BYTES("\x92\0\xff"), "a TimeDelta is out of range" },
    { j, &rpcnet_non_zero_i8_type, BYTES("0"), "a NonZero is 0" },
    { j, &rpcnet_ipv4_addr_type, BYTES("[1,2,3,4]"), "expected a string, found an array" },
    { j, &rpcnet_socket_addr_type, BYTES("\"\""), "expected an address and a port" },
    { j, &rpcnet_date_time_utc_type, BYTES("\"2030-01-01T00:00:00\""), "and its offset" },
    { j, &rpcnet_duration_type, BYTES("{\"secs\":1,\"nanos\":0,\"x\":0}"), "unknown field" },
  };
  for (size_t i = 0; i < COUNT(cases); i++) {
    struct rpcnet_why why;
    assert_null(rpcnet_decode(cases[i].codec, cases[i].type, cases[i].data, cases[i].len, &why));
    if (strstr(why.text, cases[i].reason) == NULL)
      fail_msg("\"%s\" does not say \"%s\"", why.text, cases[i].reason);
  }
}

TEST(a_value_that_rust_cannot_have_is_not_encoded) {
  const struct rpcnet_codec *const codecs[] = { &rpcnet_bincode, &rpcnet_msgpack, &rpcnet_json };
  const struct {
    const struct rpcnet_type *type;
    const void *value;
  } cases[] = {
    { &rpcnet_duration_type, &(struct rpcnet_duration){ 0, 1000000000 } },
    { &rpcnet_time_delta_type, &(struct rpcnet_time_delta){ INT64_MIN, 0 } },
    { &rpcnet_date_time_utc_type, &(struct rpcnet_date_time){ .secs = INT64_MAX } },
    { &rpcnet_date_time_utc_type, &(struct rpcnet_date_time){ .secs = 58, .nanos = 1000000000 } },
    { &rpcnet_date_time_offset_type, &(struct rpcnet_date_time){ INT64_MAX, 0, 1 } },
    { &rpcnet_date_time_offset_type, &(struct rpcnet_date_time){ .offset_minutes = 1440 } },
    { &rpcnet_naive_date_type, &(struct rpcnet_naive_date){ .year = 2030 } },
    { &rpcnet_naive_time_type, &(struct rpcnet_naive_time){ .minute = 60 } },
    { &rpcnet_socket_addr_type, (uint32_t[8]){ 2 } /* the tag */ },
    { &rpcnet_non_zero_u64_type, &(uint64_t){ 0 } },
  };
  for (size_t i = 0; i < COUNT(cases); i++) {
    char bytes[64];
    size_t len;
    for (size_t k = 0; k < COUNT(codecs); k++)
      assert_int_equal(
          rpcnet_encode(codecs[k], cases[i].type, cases[i].value, bytes, sizeof(bytes), &len, NULL),
          RPCNET_ERROR);
    rpcnet_format(cases[i].type, cases[i].value, bytes, sizeof(bytes));
    assert_string_equal(bytes, "<not valid>");
  }
}

/* The text is that of Rust 1.100. */
TEST(a_c_string_shows_its_utf_8_and_escapes_other_bytes) {
  static const char data[] = "'\1\x7f\xc3\xa9\xcc\x80\xe2\x82z\xed\xa0\x80\xe2\x82";
  const struct rpcnet_bytes value = { (const uint8_t *)data, sizeof(data) - 1 };
  char text[64];
  rpcnet_format(&rpcnet_c_string_type, &value, text, sizeof(text));
  assert_string_equal(text,
                      "\"\\'\\x01\\x7f\xc3\xa9\\u{300}\\xe2\\x82z\\xed\\xa0\\x80\\xe2\\x82\"");
}

/* Rust 1.85 escapes U+1FAEA, and a later one than ours may print U+1FAFF. */
TEST(the_error_of_another_rust_reads_back) {
  static const struct rpcnet_type type = { .kind = RPCNET_KIND_STRING,
                                           .size = sizeof(struct rpcnet_str) };
  static const char both[] = "\xf0\x9f\xab\xaa\xf0\x9f\xab\xbf";
  struct rpcnet_str *value = rn_debug_read(&type, BYTES("\"\\u{1faea}\xf0\x9f\xab\xbf\""));
  assert_non_null(value);
  assert_int_equal(value->len, sizeof(both) - 1);
  assert_memory_equal(value->data, both, sizeof(both) - 1);
  free(value);
  assert_null(rn_debug_read(&type, BYTES("\"\\u{61}\"")));
}

/* Users link object files of every rpcnet-gen of this RPCNET_GENERATED_VERSION with the library. */
TEST(descriptions_keep_their_layout) {
  assert_int_equal(RPCNET_GENERATED_VERSION, 1);
  assert_int_equal(RPCNET_KIND_ENUM, 17);
  assert_int_equal(sizeof(struct rpcnet_member), 48);
  assert_int_equal(sizeof(struct rpcnet_type), 80);
  assert_int_equal(offsetof(struct rpcnet_type, strict), 5);
  assert_int_equal(offsetof(struct rpcnet_type, item_offset), 48);
}
