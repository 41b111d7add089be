/* tests/unit/util/test_identity.c */
#include "rn_test.h"

#include "util/identity.h"

#define HEX   "ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12"
#define ID(s) s, sizeof(s) - 1

static const uint8_t sha256[32] = { [0] = 0xab, [1] = 0x12 };

/* ---- names ---- */

static struct rn_identity named(const char *uri, const char *dns) {
  struct rn_identity id;
  rn_identity_init(&id, sha256);
  if (uri != NULL)
    rn_identity_add_uri(&id, uri, strlen(uri));
  if (dns != NULL)
    rn_identity_add_dns(&id, dns, strlen(dns));
  return id;
}

static bool takes_uri(const char *uri, size_t len) {
  struct rn_identity id = named(NULL, NULL);
  const uint32_t before = id.bytes;
  rn_identity_add_uri(&id, uri, len);
  return id.bytes > before;
}

static bool takes_dns(const char *name, size_t len) {
  struct rn_identity id = named(NULL, NULL);
  const uint32_t before = id.bytes;
  rn_identity_add_dns(&id, name, len);
  return id.bytes > before;
}

static void only_valid_names_are_taken(void **state) {
  (void)state;
  assert_true(takes_uri(ID("spiffe://example.org/a")));
  assert_true(takes_uri(ID("spiffe://trust_domain-1.org/ns/a.B/sa/_9")));
  /* SPIFFE-ID sections 2.1 and 2.2, X509-SVID section 5.2 */
  static const struct {
    const char *text;
    size_t len;
  } uris[] = {
    { ID("") },
    { ID("spiffe://") },
    { ID("spiffe:///a") },
    { ID("spiffe://example.org") },
    { ID("spiffe://example.org/") },
    { ID("spiffe://example.org/a/") },
    { ID("spiffe://example.org//a") },
    { ID("spiffe://example.org/a/../b") },
    { ID("spiffe://example.org/./b") },
    { ID("spiffe://example.org/*") },
    { ID("spiffe://example.org/a%2fb") },
    { ID("spiffe://example.org/a?b") },
    { ID("spiffe://example.org/a#b") },
    { ID("spiffe://example.org/a b") },
    { ID("spiffe://example.org/a\0") },
    { ID("spiffe://example.org/a\0/b") },
    { ID("spiffe://example.org/a\n") },
    { ID("spiffe://example.org/\xc3\xa4") },
    { ID("spiffe://Example.org/a") },
    { ID("spiffe://example.org:80/a") },
    { ID("spiffe://me@example.org/a") },
    { ID("SPIFFE://example.org/a") },
    { ID("https://example.org/a") },
    { ID("dns:ops.example.org") },
    { ID("sha256:" HEX) },
  };
  for (size_t i = 0; i < sizeof(uris) / sizeof(uris[0]); i++)
    if (takes_uri(uris[i].text, uris[i].len))
      fail_msg("taken: %s", uris[i].text);

  assert_true(takes_dns(ID("a")));
  assert_true(takes_dns(ID("_grpc.Ops-1.example.org")));
  assert_true(takes_dns(ID("1.2.3.4a")));
  static const struct {
    const char *text;
    size_t len;
  } names[] = {
    { ID("") },
    { ID(".") },
    { ID("a.") },
    { ID(".a") },
    { ID("a..b") },
    { ID("*") },
    { ID("*.a.org") },
    { ID("a*.org") },
    { ID("a.org\0") },
    { ID("a.org\0.b") },
    { ID("a.org\x7f") },
    { ID("a b") },
    { ID("\xc3\xa4") },
    { ID("192.0.2.1") },
    { ID("2001:db8::1") },
    { ID("a/b") },
    { ID("spiffe://a/b") },
  };
  for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
    if (takes_dns(names[i].text, names[i].len))
      fail_msg("taken: %s", names[i].text);
  char label[65];
  memset(label, 'a', sizeof(label));
  assert_true(takes_dns(label, 63));
  assert_false(takes_dns(label, 64));
}

static void names_that_find_no_room_are_left_out(void **state) {
  (void)state;
  char uri[400] = "spiffe://a/";
  memset(uri + 11, 'x', sizeof(uri) - 11);
  assert_false(takes_uri(uri, RN_IDENTITY_NAMES_BYTES));
  assert_true(takes_uri(uri, RN_IDENTITY_NAMES_BYTES - 1));
  char name[253];
  memset(name, 'x', sizeof(name));
  name[63] = name[127] = name[191] = '.';
  assert_false(takes_dns(name, RN_IDENTITY_NAMES_BYTES - 4)); /* the prefix "dns:" counts, too */
  assert_true(takes_dns(name, RN_IDENTITY_NAMES_BYTES - 5));
  struct rn_identity id = named(NULL, NULL);
  rn_identity_add_uri(&id, uri, 200);
  for (int i = 0; i < 1000; i++)
    rn_identity_add_dns(&id, ID("long.example.org"));
  rn_identity_add_dns(&id, ID("short"));
  assert_in_range(id.bytes, sizeof(id.names) - 21, sizeof(id.names));
  assert_int_equal(id.names[id.bytes - 1], 0);
  assert_true(rn_identity_fits(&id, &(const char[RN_IDENTITY_TEXT_BYTES]){ "dns:short" }, 1));
}

/* ---- patterns ---- */

static const char *wrong(const char *text) {
  char out[RN_IDENTITY_TEXT_BYTES];
  return rn_identity_pattern(text, strlen(text), out);
}

static void a_pattern_has_one_form(void **state) {
  (void)state;
  static const char *const same[][2] = {
    { "dns:*.Example.ORG", "dns:*.example.org" },
    { "spiffe://example.org/Billing/*", "spiffe://example.org/Billing/*" },
    { "sha256:AB12AB12AB12AB12AB12AB12AB12AB12AB12AB12AB12AB12AB12AB12AB12AB12", "sha256:" HEX },
    { "sha256:AB:12:AB:12:AB:12:AB:12:AB:12:AB:12:AB:12:AB:12:"
      "AB:12:AB:12:AB:12:AB:12:AB:12:AB:12:AB:12:AB:12",
      "sha256:" HEX },
  };
  for (size_t i = 0; i < sizeof(same) / sizeof(same[0]); i++) {
    char out[RN_IDENTITY_TEXT_BYTES], again[RN_IDENTITY_TEXT_BYTES];
    assert_null(rn_identity_pattern(same[i][0], strlen(same[i][0]), out));
    assert_string_equal(out, same[i][1]);
    assert_null(rn_identity_pattern(out, strlen(out), again));
    assert_memory_equal(out, again, sizeof(out));
  }
}

static void patterns_that_would_surprise_are_refused(void **state) {
  (void)state;
  static const char *const bad[][2] = {
    { "", "begins with none" },
    { "*", "begins with none" },
    { "ops.example.org", "begins with none" },
    { "Spiffe://example.org/a", "begins with none" },
    { HEX, "begins with none" },
    { "spiffe://*", "no SPIFFE ID" },
    { "spiffe://example.org", "no SPIFFE ID" },
    { "spiffe://example.org*", "no SPIFFE ID" }, /* else also example.org.evil */
    { "spiffe://*.org/a", "no SPIFFE ID" },
    { "spiffe://example.org/bill*", "no SPIFFE ID" },
    { "spiffe://example.org/*/api", "no SPIFFE ID" },
    { "spiffe://example.org/**", "no SPIFFE ID" },
    { "dns:", "no DNS name" },
    { "dns:*", "no DNS name" },
    { "dns:*.", "no DNS name" },
    { "dns:a*.example.org", "no DNS name" },
    { "dns:*.*.org", "no DNS name" },
    { "dns:ops.example.org.", "no DNS name" },
    { "dns:192.0.2.1", "no DNS name" },
    { "sha256:", "not 64" },
    { "sha256:*", "not 64" },
    { "sha256:" HEX "a", "not 64" },
    { "sha256:gb12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12", "not 64" },
  };
  for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
    const char *text = wrong(bad[i][0]);
    if (text == NULL || strstr(text, bad[i][1]) == NULL)
      fail_msg("%s: %s", bad[i][0], text != NULL ? text : "taken");
  }
  char text[RN_IDENTITY_TEXT_BYTES + 1] = "spiffe://a/";
  memset(text + 11, 'x', sizeof(text) - 12);
  assert_string_equal(wrong(text), "too long");
  text[sizeof(text) - 2] = '\0';
  assert_null(wrong(text));
}

static void names_fit_patterns(void **state) {
  (void)state;
  static const struct {
    const char *uri, *dns, *pattern;
    bool fits;
  } cases[] = {
    { "spiffe://a.org/b/c", NULL, "spiffe://a.org/b/c", true },
    { "spiffe://a.org/b/c", NULL, "spiffe://a.org/b/*", true },
    { "spiffe://a.org/b/c/d", NULL, "spiffe://a.org/b/*", true },
    { "spiffe://a.org/b/c", NULL, "spiffe://a.org/*", true },
    { "spiffe://a.org/b", NULL, "spiffe://a.org/b/*", false },
    { "spiffe://a.org/bc", NULL, "spiffe://a.org/b/*", false },
    { "spiffe://a.org/B/c", NULL, "spiffe://a.org/b/*", false },
    { "spiffe://a.org.evil/b/c", NULL, "spiffe://a.org/*", false },
    { "spiffe://a.org/b/c/d", NULL, "spiffe://a.org/b/c", false },
    { NULL, "ops.a.org", "dns:ops.a.org", true },
    { NULL, "OPS.a.org", "dns:Ops.A.org", true },
    { NULL, "ops.a.org", "dns:*.a.org", true },
    { NULL, "x.ops.a.org", "dns:*.a.org", false },
    { NULL, "a.org", "dns:*.a.org", false },
    { NULL, "a.org", "dns:*.org", true },
    { NULL, "org", "dns:*.org", false },
    { NULL, "ops.a.org.evil", "dns:ops.a.org", false },
    { NULL, "*.a.org", "dns:ops.a.org", false }, /* RFC 6125 is about servers: see security.md */
    { NULL, "*.a.org", "dns:*.a.org", false },
    { "dns:ops.a.org", NULL, "dns:ops.a.org", false }, /* RFC 4501 has such URIs */
    { "spiffe://a.org/b", "x.a.org", "dns:*.a.org", true },
    { NULL, NULL, "sha256:ab12000000000000000000000000000000000000000000000000000000000000", true },
    { NULL, NULL, "sha256:ab12000000000000000000000000000000000000000000000000000000000001",
      false },
  };
  for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
    const struct rn_identity id = named(cases[i].uri, cases[i].dns);
    char patterns[2][RN_IDENTITY_TEXT_BYTES] = { "dns:another" };
    assert_null(rn_identity_pattern(cases[i].pattern, strlen(cases[i].pattern), patterns[1]));
    const char(*all)[RN_IDENTITY_TEXT_BYTES] = (const char(*)[RN_IDENTITY_TEXT_BYTES])patterns;
    if (rn_identity_fits(&id, all, 2) != cases[i].fits)
      fail_msg("case %zu: %s", i, cases[i].pattern);
    assert_false(rn_identity_fits(&id, all, 1));
    assert_false(rn_identity_fits(NULL, all, 2));
  }
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(only_valid_names_are_taken),
    cmocka_unit_test(names_that_find_no_room_are_left_out),
    cmocka_unit_test(a_pattern_has_one_form),
    cmocka_unit_test(patterns_that_would_surprise_are_refused),
    cmocka_unit_test(names_fit_patterns),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
