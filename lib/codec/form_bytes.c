/* lib/codec/form_bytes.c: types that serde writes as bytes: Bytes, CString and Uuid. */
#include "codec/form.h"
#include "util/text.h"

#define BYTES RN_SHAPE(BYTES, struct rpcnet_bytes, .binary = true)

/* ---- Bytes and CString ---- */

/* Each character of `special` becomes a backslash and the character at its place in `letters`. */
static void put_byte(struct rn_out *out, uint8_t c, const char *special, const char *letters) {
  const char *found = memchr(special, c, strlen(letters));
  if (found != NULL) {
    rn_out_char(out, '\\');
    rn_out_char(out, letters[found - special]);
  } else if (c >= ' ' && c <= '~') {
    rn_out_char(out, (char)c);
  } else {
    rn_out_text(out, "\\x");
    rn_out_digits(out, c, 16, 2);
  }
}

static void debug_bytes(struct rn_out *out, const void *value) {
  const struct rpcnet_bytes *v = value;
  rn_out_text(out, "b\"");
  for (size_t i = 0; i < v->len; i++)
    put_byte(out, v->data[i], "\n\r\t\\\"\0", "nrt\\\"0");
  rn_out_char(out, '"');
}

/* UTF-8 beyond ASCII is written as in a String, and all else byte by byte. */
static void debug_c_string(struct rn_out *out, const void *value) {
  const struct rpcnet_bytes *v = value;
  rn_out_char(out, '"');
  for (size_t at = 0; at < v->len;) {
    uint32_t c;
    const size_t bytes = rn_text_char(v->data + at, v->len - at, &c);
    if (bytes > 1) {
      rn_out_debug_char(out, c, '"');
      at += bytes;
    } else {
      put_byte(out, v->data[at++], "\n\r\t\\\"'", "nrt\\\"'");
    }
  }
  rn_out_char(out, '"');
}

static const char *wrong_c_string(const void *value) {
  const struct rpcnet_bytes *v = value;
  return v->len > 0 && memchr(v->data, 0, v->len) != NULL ? "a CString has a NUL in it" : NULL;
}

RN_FORM(shared_bytes, struct rpcnet_bytes, .shape = BYTES, .debug = debug_bytes);
RN_FORM(c_string, struct rpcnet_bytes, .shape = BYTES, .wrong = wrong_c_string,
        .debug = debug_c_string);

/* ---- Uuid (RFC 9562, 4) ---- */

static bool follows_hyphen(size_t idx) { return idx == 4 || idx == 6 || idx == 8 || idx == 10; }

static void write_uuid(struct rn_out *out, const void *value) {
  const struct rpcnet_uuid *v = value;
  for (size_t i = 0; i < sizeof(v->bytes); i++) {
    rn_out_text(out, follows_hyphen(i) ? "-" : "");
    rn_out_digits(out, v->bytes[i], 16, 2);
  }
}

/* The crate also reads the 32 digits alone, a URN, and a Uuid in braces. */
static bool parse_uuid(struct rn_scan *s, void *value) {
  struct rpcnet_uuid *v = value;
  const bool hyphens = s->end - s->at != 32;
  const bool braces = rn_scan_word(s, "{");
  if (!braces)
    (void)rn_scan_word(s, "urn:uuid:");
  for (size_t i = 0; i < sizeof(v->bytes); i++) {
    uint64_t byte;
    if (hyphens && follows_hyphen(i) && !rn_scan_word(s, "-"))
      return false;
    if (rn_scan_digits(s, 16, 2, &byte) != 2)
      return false;
    v->bytes[i] = (uint8_t)byte;
  }
  return !braces || rn_scan_word(s, "}");
}

RN_FORM(uuid, struct rpcnet_uuid,
        .shape = RN_SHAPE(ARRAY, struct rpcnet_uuid, .binary = true, .count = 16,
                          .item = RN_SHAPE_INTEGER(UINT, uint8_t)),
        .write = write_uuid, .parse = parse_uuid,
        .bad_text = "expected a Uuid, such as 67e55044-10b1-426f-9247-bb680e5fe0c8");
