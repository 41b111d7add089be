/* attach/clip.c */
#include "attach/clip.h"

#include <string.h>
#include <sys/param.h>

#define PAYLOAD_BYTES 16384u /* SETTINGS_MAX_FRAME_SIZE */
#define STRING_BYTES  16384u
#define HUFFMAN       0x80u
#define SYMBOL_BITS   30u /* of the longest Huffman code */

enum { TYPE_AT = 3, FLAGS_AT = 4, STREAM_AT = 5 };

/* ---- HPACK (RFC 7541) ---- */

/* Moves *at past an integer whose first byte has these bits. SIZE_MAX: it is malformed. */
static size_t take_integer(const uint8_t **at, const uint8_t *end, uint8_t mask) {
  size_t value = *at < end ? (size_t)(*(*at)++ & mask) : SIZE_MAX;
  if (value != mask)
    return value;
  for (unsigned shift = 0; shift <= 28 && *at < end; shift += 7) {
    value += (size_t)(**at & 0x7f) << shift;
    if (*(*at)++ < 0x80)
      return value;
  }
  return SIZE_MAX;
}

static bool is_valid_field(const uint8_t *field, size_t len) {
  nghttp2_hd_inflater *inflater = NULL;
  nghttp2_nv header;
  int flags = 0;
  (void)nghttp2_hd_inflate_new(&inflater);
  const bool is_valid =
      nghttp2_hd_inflate_hd3(rn_at_need(inflater), &header, &flags, field, len, 1) >= 0;
  nghttp2_hd_inflate_del(inflater);
  return is_valid;
}

/* Writes the start of a long string. Huffman code must end between two symbols, and is padded with
 * ones. nghttp2 finds that place: it gets the string as a field's value, one bit shorter each time.
 */
static void put_start(struct rn_at_bytes *out, uint8_t coding, const uint8_t *string) {
  uint8_t field[4 + STRING_BYTES] = { 1, (uint8_t)(coding | 0x7f) };
  size_t len = 0;
  memcpy(field + 4, string, STRING_BYTES);
  for (unsigned cut_bits = 0; cut_bits < SYMBOL_BITS; cut_bits++) {
    len = STRING_BYTES - cut_bits / 8;
    field[2] = (uint8_t)((len - 0x7f) | 0x80);
    field[3] = (uint8_t)((len - 0x7f) >> 7);
    field[3 + len] |= (uint8_t)((1U << cut_bits % 8) - 1);
    if (is_valid_field(field, 4 + len))
      break;
  }
  rn_at_bytes_put(out, field + 1, 3 + len);
}

/* Copies one field, or one update of the table's size. False: it is malformed. */
static bool copy_field(const uint8_t **at, const uint8_t *end, struct rn_at_bytes *out) {
  const uint8_t *from = *at;
  uint8_t mask = 0x7f; /* the first bit that is set says how many belong to the index */
  while (mask > 0x0f && *from <= mask)
    mask >>= 1;
  const size_t idx = take_integer(at, end, mask);
  const bool is_literal = mask == 0x3f || mask == 0x0f;
  rn_at_bytes_put(out, from, (size_t)(*at - from));
  for (int strings = is_literal ? 1 + (idx == 0) : 0; strings > 0; strings--) {
    from = *at;
    const size_t len = take_integer(at, end, 0x7f);
    if (len > (size_t)(end - *at))
      return false;
    if (len > STRING_BYTES)
      put_start(out, *from & HUFFMAN, *at);
    else
      rn_at_bytes_put(out, from, (size_t)(*at - from) + len);
    *at += len;
  }
  return idx != SIZE_MAX;
}

/* ---- frames (RFC 9113) ---- */

static int pass(nghttp2_session *session, const uint8_t *data, size_t len) {
  const nghttp2_ssize used = nghttp2_session_mem_recv2(session, data, len);
  return used < 0 ? (int)used : 0;
}

static int pass_block(struct rn_at_clip *c, nghttp2_session *session) {
  const uint8_t *end = rn_at_bytes_room(&c->block, 0), *at = end - c->block.len;
  struct rn_at_bytes out = { 0 };
  int err = 0;
  while (at < end && err == 0)
    err = copy_field(&at, end, &out) ? 0 : NGHTTP2_ERR_HEADER_COMP;
  for (bool is_last = false; !is_last && err == 0;) {
    const size_t len = MIN(out.len, PAYLOAD_BYTES);
    is_last = len == out.len;
    c->first[1] = (uint8_t)(len >> 8);
    c->first[2] = (uint8_t)len;
    if (is_last)
      c->first[FLAGS_AT] |= NGHTTP2_FLAG_END_HEADERS;
    err = pass(session, c->first, sizeof(c->first));
    err = err == 0 ? pass(session, rn_at_bytes_data(&out), len) : err;
    rn_at_bytes_drop(&out, len);
    c->first[TYPE_AT] = NGHTTP2_CONTINUATION;
    c->first[FLAGS_AT] = NGHTTP2_FLAG_NONE;
  }
  rn_at_bytes_clear(&out);
  rn_at_bytes_clear(&c->block);
  c->frame_count = 0;
  return err;
}

/* gRPC's servers send neither padding nor priorities, so such blocks are left to nghttp2. */
static int begin_frame(struct rn_at_clip *c, nghttp2_session *session) {
  const uint8_t *h = c->head;
  c->left_bytes = (size_t)h[0] << 16 | (size_t)h[1] << 8 | h[2];
  if (c->frame_count == 0) {
    if (h[TYPE_AT] != NGHTTP2_HEADERS || (h[FLAGS_AT] & ~NGHTTP2_FLAG_END_STREAM) != 0)
      return pass(session, h, sizeof(c->head));
    memcpy(c->first, h, sizeof(c->first));
  } else if (h[TYPE_AT] != NGHTTP2_CONTINUATION ||
             memcmp(h + STREAM_AT, c->first + STREAM_AT, 4) != 0) {
    return NGHTTP2_ERR_PROTO;
  }
  if (c->left_bytes > PAYLOAD_BYTES)
    return NGHTTP2_ERR_FRAME_SIZE_ERROR;
  return ++c->frame_count > RN_AT_BLOCK_FRAMES ? NGHTTP2_ERR_TOO_MANY_CONTINUATIONS : 0;
}

int rn_at_clip_receive(struct rn_at_clip *c, nghttp2_session *session, const uint8_t *data,
                       size_t len) {
  int err = 0;
  for (size_t n = 0; len > 0 && err == 0; data += n, len -= n) {
    if (c->head_bytes < sizeof(c->head)) {
      n = MIN(len, sizeof(c->head) - c->head_bytes);
      memcpy(c->head + c->head_bytes, data, n);
      c->head_bytes += n;
      if (c->head_bytes < sizeof(c->head))
        break;
      err = begin_frame(c, session);
    } else {
      n = MIN(len, c->left_bytes);
      c->left_bytes -= n;
      if (c->frame_count > 0)
        rn_at_bytes_put(&c->block, data, n);
      else
        err = pass(session, data, n);
    }
    if (err != 0 || c->left_bytes > 0)
      continue;
    c->head_bytes = 0;
    if (c->frame_count > 0 && (c->head[FLAGS_AT] & NGHTTP2_FLAG_END_HEADERS) != 0)
      err = pass_block(c, session);
  }
  return err;
}
