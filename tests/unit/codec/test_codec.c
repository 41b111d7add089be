/* tests/unit/codec/test_codec.c: include/rpcnet/codec.h, with the types of zoo.rpc.rs.
 *
 * Here are the errors and the limits. tests/interop/random_types.py compares good values with the
 * Rust crates. */
#include "rn_test.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include <rpcnet/generated.h>

#include "zoo/everything.h"
#include "zoo/types.h"

#define BYTES(text) text, sizeof(text) - 1
#define ZEROS_7     "\0\0\0\0\0\0\0"

static const struct rpcnet_codec *const codecs[] = { &rpcnet_bincode, &rpcnet_msgpack,
                                                     &rpcnet_json };

static void *decoded(const struct rpcnet_codec *codec, const struct rpcnet_type *type,
                     const void *data, size_t len) {
  struct rpcnet_why why;
  void *value = rpcnet_decode(codec, type, data, len, &why);
  if (value == NULL)
    fail_msg("%s", why.text);
  return value;
}

static void refused(const struct rpcnet_codec *codec, const struct rpcnet_type *type,
                    const void *data, size_t len, const char *reason) {
  struct rpcnet_why why;
  assert_null(rpcnet_decode(codec, type, data, len, &why));
  if (strstr(why.text, reason) == NULL)
    fail_msg("\"%s\" does not say \"%s\"", why.text, reason);
}

static void prints(const struct rpcnet_type *type, const void *value, const char *wanted) {
  char text[1024];
  assert_int_equal(rpcnet_format(type, value, text, sizeof(text)), strlen(wanted));
  assert_string_equal(text, wanted);
}

static struct zoo_everything *everything(void) {
  return decoded(&rpcnet_json, &zoo_everything_type, BYTES(EVERYTHING_JSON));
}

static void fields_have_the_values_of_the_message(void **state) {
  (void)state;
  struct zoo_everything *v = everything();
  assert_true(v->numbers._1 == INT16_MIN && v->numbers._4 == ~(rpcnet_u128)0);
  assert_true(rpcnet_str_is(v->text, "a\"\x1f\n\xc3\xa9") && !rpcnet_str_is(v->text, "a"));
  assert_true(v->shapes.first.some && v->shapes.first.value.tag == ZOO_SHAPE_DOT);
  assert_true(v->shapes.rest.items[1].line._1.y_pos == 4 && v->shapes.rest.items[2].text.default_);
  assert_true(v->by_id.items[0].key == 7 && v->by_id.items[0].value.items[1] == 2);
  assert_int_equal(v->tree.many.items[1].node->tag, ZOO_TREE_LEAF);
  prints(&zoo_shape_type, &v->shapes.rest.items[2], "Text { letter: '\\'', default: true }");
  free(v);
}

static void each_codec_keeps_the_value_and_refuses_each_part_of_it(void **state) {
  (void)state;
  struct zoo_everything *v = everything();
  for (size_t i = 0; i < 3; i++) {
    char bytes[1024], json[1024];
    size_t len, json_len;
    assert_int_equal(rpcnet_encode(codecs[i], &zoo_everything_type, v, bytes, 1024, &len, NULL), 0);
    void *again = decoded(codecs[i], &zoo_everything_type, bytes, len);
    rpcnet_encode(&rpcnet_json, &zoo_everything_type, again, json, sizeof(json), &json_len, NULL);
    assert_int_equal(json_len, strlen(EVERYTHING_JSON));
    assert_memory_equal(json, EVERYTHING_JSON, json_len);
    free(again);
    for (size_t cut = 0; cut < len; cut++) {
      char *room = malloc(cut + 1);
      size_t needed;
      refused(codecs[i], &zoo_everything_type, bytes, cut, "after ");
      assert_int_equal(
          rpcnet_encode(codecs[i], &zoo_everything_type, v, room + 1, cut, &needed, NULL),
          RPCNET_TOOBIG);
      assert_int_equal(needed, len);
      free(room);
    }
  }
  free(v);
}

static void bincode_names_what_is_wrong(void **state) {
  (void)state;
  const struct rpcnet_codec *b = &rpcnet_bincode;
  refused(b, &zoo_shape_type, BYTES("\4\0\0\0"), "after 4 of 4 bytes: Shape has no variant");
  refused(b, &zoo_shape_type, BYTES("\3\0\0\0a\2"), "neither 0 nor 1");
  refused(b, &zoo_shape_type, BYTES("\3\0\0\0\xed\xa0\x80\0"), "a char is not UTF-8");
  refused(b, &zoo_string_type, BYTES("\2" ZEROS_7 "\xc0\x80"), "a string is not UTF-8");
  refused(b, &zoo_string_type, BYTES("\x09" ZEROS_7 "12345678\xff"), "a string is not UTF-8");
  refused(b, &zoo_string_type, BYTES("\4" ZEROS_7 "\xf4\x90\x80\x80"), "a string is not UTF-8");
  refused(b, &zoo_string_type, BYTES("\xff\xff\xff\xff\xff\xff\xff\xff"), "ends too early");
  refused(b, &zoo_tree_type, BYTES("\2\0\0\0\2" ZEROS_7 "\0\0\0\0"), "greater than the data");
  free(decoded(b, &zoo_shape_type, BYTES("\0\0\0\0 and more")));
  free(decoded(b, &zoo_nothing_type, NULL, 0));
}

static void json_and_msgpack_name_the_place_of_an_error(void **state) {
  (void)state;
  static const char *const cases[][2] = {
    { "{\"Line\":[{\"xPos\":0},{\"xPos\":128}]}", "Line[1].xPos: the number does not fit i8" },
    { "{\"Line\":[{\"xPos\":0,\"yPos\":-1},{}]}", "Line[0].yPos: the number does not fit u8" },
    { "{\"Line\":[{\"xPos\":1.0},{}]}", "expected an integer, found a float" },
    { "{\"Line\":[{},{}]}", "Line[0]: the field \"xPos\" is missing" },
    { "{\"Line\":[{\"yPos\":1,\"height\":1},{}]}", "the field \"yPos\" comes twice" },
    { "{\"Line\":[{\"z\\n\":1},{}]}", "unknown field \"z?\"; allowed: xPos, yPos, label" },
    { "{\"Line\":[{\"xPos\":0}]}", "expected 2 fields, found 1" },
    { "{\"Text\":{\"letter\":\"ab\",\"default\":true}}", "Text.letter: expected one character" },
    { "\"Circle\"", "the variant \"Circle\" needs a value" },
    { "\"Square\"", "unknown variant \"Square\"; allowed: Dot, Circle, Line, Text" },
    { "\"Dot\" x", "after 6 of 7 bytes: not JSON" },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
    refused(&rpcnet_json, &zoo_shape_type, cases[i][0], strlen(cases[i][0]), cases[i][1]);
  refused(&rpcnet_msgpack, &zoo_point_type, BYTES("\x93\1\2\xa1\xff"), "label: the string is not");
  refused(&rpcnet_msgpack, &zoo_point_type, BYTES("\xdd\xff\xff\xff\xff"), "greater than the data");
  refused(&rpcnet_msgpack, &zoo_point_type, BYTES("\xc1"), "not MessagePack");
}

static void a_list_of_names_is_cut_between_two_names(void **state) {
  (void)state;
  struct rpcnet_member members[40];
  struct rpcnet_why why;
  for (size_t i = 0; i < 40; i++)
    members[i] = (struct rpcnet_member){ .name = "Variant" };
  const struct rpcnet_type type = { RPCNET_KIND_ENUM, .size = 4, .count = 40, .members = members };
  assert_null(rpcnet_decode(&rpcnet_json, &type, BYTES("\"x\""), &why));
  assert_string_equal(why.text + strlen(why.text) - strlen(" Variant, ..."), " Variant, ...");
}

static void a_message_may_leave_out_what_serde_allows(void **state) {
  (void)state;
  struct zoo_point *p = decoded(&rpcnet_json, &zoo_point_type, BYTES("{\"xPos\":-128}"));
  prints(&zoo_point_type, p, "Point { x_pos: -128, y_pos: 0, label: None }");
  free(p);
  p = decoded(&rpcnet_json, &zoo_point_type, BYTES("{\"height\":5,\"xPos\":1}"));
  assert_int_equal(p->y_pos, 5);
  free(p);
  free(decoded(&rpcnet_json, &zoo_shape_type,
               BYTES("{\"Text\":{\"new\":[1],\"default\":true,\"letter\":\"a\"}}")));
}

static void nesting_has_a_limit(void **state) {
  (void)state;
  static struct zoo_tree nodes[1500];
  static char bytes[20000];
  for (size_t i = 1; i < 1500; i++)
    nodes[i] = (struct zoo_tree){ ZOO_TREE_NODE, .node = &nodes[i - 1] };
  for (size_t i = 0, len; i < 3; i++) {
    assert_int_equal(
        rpcnet_encode(codecs[i], &zoo_tree_type, &nodes[999], bytes, 20000, &len, NULL), 0);
    free(decoded(codecs[i], &zoo_tree_type, bytes, len));
    assert_int_equal(
        rpcnet_encode(codecs[i], &zoo_tree_type, &nodes[1001], bytes, 20000, &len, NULL), 0);
    refused(codecs[i], &zoo_tree_type, bytes, len, "nested more than 1,000 deep");
  }
  refused(&rpcnet_json, &zoo_chain_type, BYTES("1"), "nested more than 1,000 deep");
}

static void each_type_of_a_circle_counts_as_nesting(void **state) {
  (void)state;
  static uint8_t somes[1 << 20];
  memset(somes, 1, sizeof(somes));
  refused(&rpcnet_bincode, &zoo_link_type, somes, sizeof(somes), "nested more than 1,000 deep");
  refused(&rpcnet_bincode, &zoo_ping_type, somes, sizeof(somes), "after 1000 of");
}

/* Else these 8 bytes cost 4 MB, and a loop over 500,000 items. */
static void a_length_of_boxes_is_checked_before_it_costs(void **state) {
  (void)state;
  refused(&rpcnet_bincode, &zoo_boxes_type, BYTES("\0\xf0\7\0\0\0\0\0"), "greater than the data");
  free(decoded(&rpcnet_bincode, &zoo_boxes_type, BYTES("\2" ZEROS_7 "a\1b\0")));
}

static void memory_has_a_limit(void **state) {
  (void)state;
  static uint8_t slots[16 + 20000]; /* each None is 528 bytes in C */
  uint64_t count = 7000;
  memcpy(slots, &count, sizeof(count));
  struct zoo_sparse *v = decoded(&rpcnet_bincode, &zoo_sparse_type, slots, 16 + count);
  assert_true(v->slots.len == count && !v->slots.items[count - 1].some);
  free(v);
  _Alignas(16) uint8_t little[4096];
  assert_int_equal(rpcnet_decode_into(&rpcnet_bincode, &zoo_sparse_type, slots, 16 + count, little,
                                      sizeof(little), NULL),
                   RPCNET_TOOBIG);
  count = 20000;
  memcpy(slots, &count, sizeof(count));
  refused(&rpcnet_bincode, &zoo_sparse_type, slots, sizeof(slots), "bytes of memory");
  /* Items of no bytes: the data does not limit their number. */
  refused(&rpcnet_bincode, &zoo_sparse_type, BYTES("\0" ZEROS_7 ZEROS_7 "\xff"), "bytes of memory");
}

static void a_value_that_rust_cannot_have_is_not_encoded(void **state) {
  (void)state;
  const struct {
    const struct rpcnet_type *type;
    const void *value;
  } cases[] = {
    { &zoo_shape_type, &(struct zoo_shape){ .tag = 4 } },
    { &zoo_shape_type, &(struct zoo_shape){ ZOO_SHAPE_TEXT, .text.letter = 0xd800 } },
    { &zoo_tree_type, &(struct zoo_tree){ ZOO_TREE_NODE, .node = NULL } },
  };
  for (size_t i = 0; i < 9; i++) {
    char bytes[64];
    size_t len;
    struct rpcnet_why why;
    assert_int_equal(rpcnet_encode(codecs[i % 3], cases[i / 3].type, cases[i / 3].value, bytes,
                                   sizeof(bytes), &len, &why),
                     RPCNET_ERROR);
    assert_non_null(strstr(why.text, i < 3 ? "tag" : i < 6 ? "char" : "Box"));
  }
  prints(&zoo_tree_type, cases[2].value, "Node(<NULL>)");
}

/* The texts are those of Rust 1.100 and serde_json. */
static void floats_have_the_digits_of_rust(void **state) {
  (void)state;
  static const struct {
    float v;
    const char *debug, *json;
  } cases[] = {
    { -0.0f, "Circle(-0.0)", "{\"Circle\":-0.0}" },
    { 2097152.25f, "Circle(2097152.3)", "{\"Circle\":2097152.2}" },
    { 1e-5f, "Circle(1e-5)", "{\"Circle\":0.00001}" },
    { 1e15f, "Circle(1000000000000000.0)", "{\"Circle\":1e+15}" },
    { 1e-45f, "Circle(1e-45)", "{\"Circle\":1e-45}" },
    { NAN, "Circle(NaN)", "{\"Circle\":null}" },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    const struct zoo_shape circle = { ZOO_SHAPE_CIRCLE, .circle = cases[i].v };
    char json[64] = "";
    size_t len;
    prints(&zoo_shape_type, &circle, cases[i].debug);
    rpcnet_encode(&rpcnet_json, &zoo_shape_type, &circle, json, sizeof(json), &len, NULL);
    assert_string_equal(json, cases[i].json);
  }
}

static void format_cuts_as_snprintf_does(void **state) {
  (void)state;
  const struct zoo_error error = { ZOO_ERROR_TOO_MANY, .too_many = 12 };
  char text[5];
  assert_int_equal(rpcnet_format(&zoo_error_type, &error, NULL, 0), strlen("TooMany(12)"));
  assert_int_equal(rpcnet_format(&zoo_error_type, &error, text, sizeof(text)), 11);
  assert_string_equal(text, "TooM");
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(fields_have_the_values_of_the_message),
    cmocka_unit_test(each_codec_keeps_the_value_and_refuses_each_part_of_it),
    cmocka_unit_test(bincode_names_what_is_wrong),
    cmocka_unit_test(json_and_msgpack_name_the_place_of_an_error),
    cmocka_unit_test(a_list_of_names_is_cut_between_two_names),
    cmocka_unit_test(a_message_may_leave_out_what_serde_allows),
    cmocka_unit_test(nesting_has_a_limit),
    cmocka_unit_test(each_type_of_a_circle_counts_as_nesting),
    cmocka_unit_test(a_length_of_boxes_is_checked_before_it_costs),
    cmocka_unit_test(memory_has_a_limit),
    cmocka_unit_test(a_value_that_rust_cannot_have_is_not_encoded),
    cmocka_unit_test(floats_have_the_digits_of_rust),
    cmocka_unit_test(format_cuts_as_snprintf_does),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
