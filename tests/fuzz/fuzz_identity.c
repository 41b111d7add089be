/* tests/fuzz/fuzz_identity.c: a name from a certificate, and a pattern for names.
 *
 *   1 octet     bytes of the pattern
 *   the rest    the pattern, then the name
 *
 * Checked: each name that is kept of a certificate has neither NUL nor *, and fits the certificate
 * when it is used as a pattern. A pattern fits the names that its text says, compared here part by
 * part. */
#include "fuzz.h"

#include "util/identity.h"

typedef const char text_of[RN_IDENTITY_TEXT_BYTES];

/* The length of the part that begins at s. */
static size_t part_bytes(const char *s, char end) {
  size_t n = 0;
  while (s[n] != '\0' && s[n] != end)
    n++;
  return n;
}

/* Whether name fits pattern, compared part by part. A * fits any one part. If many is true, a * at
 * the end fits all parts that are left. */
static bool same_parts(const char *name, const char *pattern, char end, bool many) {
  for (;; name++, pattern++) {
    const size_t n = part_bytes(name, end), p = part_bytes(pattern, end);
    const bool any = p == 1 && *pattern == '*';
    if (n == 0 || (!any && (n != p || memcmp(name, pattern, n) != 0)))
      return false;
    name += n;
    pattern += p;
    if (*pattern == '\0')
      return *name == '\0' || (any && many);
    if (*name == '\0')
      return false;
  }
}

static bool should_fit(const char *name, const char *pattern) {
  static const char spiffe[] = "spiffe://", dns[] = "dns:";
  if (strncmp(name, spiffe, 9) == 0 && strncmp(pattern, spiffe, 9) == 0)
    return same_parts(name + 9, pattern + 9, '/', true);
  if (strncmp(name, dns, 4) == 0 && strncmp(pattern, dns, 4) == 0)
    return same_parts(name + 4, pattern + 4, '.', false);
  return strcmp(name, pattern) == 0;
}

/* Checks the names of id. Returns whether any of them should fit the pattern. */
static bool check_names(const struct rn_identity *id, text_of *pattern) {
  char same[RN_IDENTITY_TEXT_BYTES];
  bool any = false;
  uint32_t at = 0;
  while (at < id->bytes) {
    const char *name = id->names + at;
    const size_t len = strlen(name);
    CHECK(len > 0 && strchr(name, '*') == NULL);
    CHECK(rn_identity_pattern(name, len, same) == NULL && strcmp(name, same) == 0);
    CHECK(rn_identity_fits(id, (text_of *)&same, 1));
    any |= pattern != NULL && should_fit(name, *pattern);
    at += (uint32_t)len + 1;
  }
  CHECK(at == id->bytes && at <= sizeof(id->names));
  return any;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  static const uint8_t sha256[32] = { 0xab };
  struct fuzz_in in = { data, data + len };
  char pattern[RN_IDENTITY_TEXT_BYTES], again[RN_IDENTITY_TEXT_BYTES];
  size_t pattern_bytes, name_bytes;
  const uint8_t *text = fuzz_bytes(&in, fuzz_u8(&in), &pattern_bytes);
  const uint8_t *rest = fuzz_bytes(&in, SIZE_MAX, &name_bytes);
  uint8_t *exact = fuzz_exact(text, pattern_bytes), *name = fuzz_exact(rest, name_bytes);
  const bool valid = rn_identity_pattern((char *)exact, pattern_bytes, pattern) == NULL;
  struct rn_identity id;
  rn_identity_init(&id, sha256);
  rn_identity_add_uri(&id, (char *)name, name_bytes);
  rn_identity_add_dns(&id, (char *)name, name_bytes);
  const bool fits = check_names(&id, valid ? (text_of *)&pattern : NULL);
  if (valid) {
    CHECK(rn_identity_pattern(pattern, strlen(pattern), again) == NULL);
    CHECK(memcmp(pattern, again, sizeof(pattern)) == 0);
    CHECK(rn_identity_fits(&id, (text_of *)&pattern, 1) == fits);
  }
  fuzz_free(exact, pattern_bytes);
  fuzz_free(name, name_bytes);
  return 0;
}
