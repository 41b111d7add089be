/* tests/unit/util/test_text.c */
#include "rn_test.h"

#include "util/text.h"

static const struct {
  const char *text, *masked; /* masked NULL: text is printable */
} samples[] = {
  { "", NULL },
  { "node-192.0.2.1:8080 ~", NULL },
  { "Z\xc3\xbcrich \xe2\x82\xac \xf0\x9f\x98\x80", NULL },
  { "a\x1b]0;pwned\x07", "a?]0;pwned?" },
  { "two\nlines\x7f", "two?lines?" },
  { "\xc2\x9b"
    "31m",
    "??31m" }, /* CSI as one C1 character */
  { "a\xe2\x80\xae"
    "b",
    "a???b" }, /* written from right to left */
  { "a\xe2\x80\xa8"
    "b",
    "a???b" },                         /* line separator */
  { "\xff\xc3", "??" },                /* not UTF-8 */
  { "\xc0\xaf\xed\xa0\x80", "?????" }, /* overlong; a surrogate */
  { "\xe2\x82", "??" },                /* truncated */
};

static void unprintable_bytes_are_replaced(void **state) {
  (void)state;
  for (size_t i = 0; i < sizeof(samples) / sizeof(samples[0]); i++) {
    const char *want = samples[i].masked != NULL ? samples[i].masked : samples[i].text;
    char text[64];
    size_t len = strlen(samples[i].text);
    memcpy(text, samples[i].text, len + 1);
    assert_int_equal(rn_text_printable(text, len), samples[i].masked == NULL);
    rn_text_mask(text, len, '?');
    assert_string_equal(text, want);
    assert_true(rn_text_printable(text, len));
  }
}

/* RFC 3629, section 4: both sides of each range. */
static void only_the_shortest_form_of_a_character_is_read(void **state) {
  (void)state;
  static const struct {
    const char *text;
    uint32_t c; /* 0: refused */
  } forms[] = {
    { "\x7f", 0x7f },
    { "\x80", 0 },
    { "\xc1\xbf", 0 },
    { "\xc2\x80", 0x80 },
    { "\xc2\xc0", 0 },
    { "\xe0\x9f\xbf", 0 },
    { "\xe0\xa0\x80", 0x800 },
    { "\xed\x9f\xbf", 0xd7ff },
    { "\xed\xa0\x80", 0 },
    { "\xed\xbf\xbf", 0 },
    { "\xee\x80\x80", 0xe000 },
    { "\xf0\x8f\xbf\xbf", 0 },
    { "\xf0\x90\x80\x80", 0x10000 },
    { "\xf4\x8f\xbf\xbf", 0x10ffff },
    { "\xf4\x90\x80\x80", 0 },
    { "\xf8\x90\x80\x80", 0 },
  };
  for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
    const size_t len = strlen(forms[i].text);
    uint32_t c = 0;
    for (size_t cut = 1; cut < len; cut++)
      assert_int_equal(rn_text_char(forms[i].text, cut, &c), 0);
    assert_int_equal(rn_text_char(forms[i].text, len, &c), forms[i].c != 0 ? len : 0);
    assert_int_equal(c, forms[i].c);
  }
}

static void nul_is_a_control_character(void **state) {
  (void)state;
  char text[3] = { 'a', 0, 'b' };
  assert_false(rn_text_printable(text, 3));
  rn_text_mask(text, 3, ' ');
  assert_memory_equal(text, "a b", 3);
}

static void distance_is_the_number_of_changes(void **state) {
  (void)state;
  static const struct {
    const char *a, *b;
    size_t distance;
  } words[] = {
    { "", "", 0 },
    { "", "tag", 3 },
    { "tag", "", 3 },
    { "status", "status", 0 },
    { "staus", "status", 1 },
    { "tga", "tag", 1 },
    { "kitten", "sitting", 3 },
    { "members", "stats", 6 },
  };
  for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
    const char *a = words[i].a, *b = words[i].b;
    assert_int_equal(rn_text_distance(a, strlen(a), b), words[i].distance);
    assert_int_equal(rn_text_distance(b, strlen(b), a), words[i].distance);
  }
  assert_int_equal(rn_text_distance("statusX", 6, "status"), 0);
}

static void distance_of_long_words_is_not_counted(void **state) {
  (void)state;
  char word[RN_TEXT_WORD_MAX + 2];
  memset(word, 'a', sizeof(word));
  word[RN_TEXT_WORD_MAX + 1] = '\0';
  assert_int_equal(rn_text_distance(word, RN_TEXT_WORD_MAX, "a"), RN_TEXT_WORD_MAX - 1);
  assert_true(rn_text_distance(word, RN_TEXT_WORD_MAX + 1, "a") == SIZE_MAX);
  assert_true(rn_text_distance("a", 1, word) == SIZE_MAX);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(unprintable_bytes_are_replaced),
    cmocka_unit_test(only_the_shortest_form_of_a_character_is_read),
    cmocka_unit_test(nul_is_a_control_character),
    cmocka_unit_test(distance_is_the_number_of_changes),
    cmocka_unit_test(distance_of_long_words_is_not_counted),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
