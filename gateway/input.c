/* gateway/input.c: finds the messages of a request, inflates them, and converts JSON. */
#define ZLIB_CONST
#include <stdlib.h>
#include <zlib.h>

#include "gateway/exchange.h"
#include "gateway/upstream.h"

#define GZIP_OR_ZLIB (MAX_WBITS + 32)
#define USUAL_RATIO  32u
#define BYTE_NS      25u /* 40 MB a second */
#define BURST_NS     (RN_NS_PER_S / 4)
#define STEP_BYTES   4096u

static enum rn_gw_input malformed(struct rn_gw_exchange *x, const char *why) {
  rn_gw_count(x->loop, RN_GW_MALFORMED);
  rn_gw_failf(x,
              x->form->protocol == RN_HTTP_GRPC ? RN_REASON_GATEWAY_BAD_FRAMING
                                                : RN_REASON_GATEWAY_BAD_REQUEST,
              0, "%s", why);
  return RN_GW_INPUT_NONE;
}

/* Returns the last result of zlib; Z_BUF_ERROR also if the message is too large. */
static int inflate_all(struct rn_gw_exchange *x, z_stream *z) {
  const size_t most = x->loop->options->message_bytes + 1;
  int result = Z_OK;
  while (result == Z_OK && x->decoded.len < most) {
    const size_t step = x->decoded.len + STEP_BYTES, left = most - x->decoded.len;
    const size_t room = step < left ? step : left;
    z->next_out = rn_gw_buffer_room(x->conn, &x->decoded, room, x->decoded.len + room);
    z->avail_out = (uInt)room;
    if (z->next_out == NULL)
      return Z_MEM_ERROR;
    result = inflate(z, Z_NO_FLUSH);
    x->decoded.len += room - z->avail_out;
    if (result == Z_STREAM_END && z->avail_in > 0) /* a file of gzip may have several members */
      result = inflateReset(z);
  }
  return result;
}

/* A few bytes can cost much time. So what a connection's messages grow by, beyond the usual, comes
 * at a limited rate. False: x has to wait. */
static bool may_unzip(struct rn_gw_exchange *x) {
  const bool waits = x->conn->inflated_ns > rn_gw_now(x->loop) + BURST_NS;
  if (waits && x->resume_ns == 0)
    rn_gw_count(x->loop, RN_GW_LIMIT_INFLATE_RATE);
  x->resume_ns = waits ? x->conn->inflated_ns - BURST_NS : 0;
  x->awaited_ns = 0;
  return !waits;
}

static void note_growth(struct rn_gw_exchange *x, size_t used) {
  struct rn_gw_conn *c = x->conn;
  if (c->inflated_ns < rn_gw_now(x->loop))
    c->inflated_ns = rn_gw_now(x->loop);
  if (x->decoded.len > USUAL_RATIO * used)
    c->inflated_ns += (x->decoded.len - USUAL_RATIO * used) * BYTE_NS;
}

static bool unzip(struct rn_gw_exchange *x, struct rn_http_bytes from) {
  z_stream z = { .next_in = from.data, .avail_in = (uInt)from.len };
  const int result = inflateInit2(&z, GZIP_OR_ZLIB) == Z_OK ? inflate_all(x, &z) : Z_MEM_ERROR;
  (void)inflateEnd(&z);
  note_growth(x, from.len - z.avail_in);
  if (x->decoded.len > x->loop->options->message_bytes)
    rn_gw_fail_for_size(x, RN_GW_LIMIT_INFLATED, "after inflating, a message of the request");
  else if (result == Z_MEM_ERROR)
    rn_gw_fail_for_memory(x);
  else if (result != Z_STREAM_END)
    (void)malformed(x, "a compressed message is damaged");
  return x->state != RN_GW_OVER;
}

static bool encode(const struct rn_gw_types *t, struct rn_http_bytes json, struct rn_message *out,
                   struct rpcnet_why *why) {
  return rn_typed_request(&t->typed, json.len > 0 ? (const char *)json.data : NULL, json.len, out,
                          why);
}

/* For JSON that does not fit x's types, which may be out of date. False: x has to wait. */
static bool try_versions(struct rn_gw_exchange *x, struct rn_http_bytes json,
                         struct rn_message *out, struct rpcnet_why *why) {
  const struct rn_gw_versions *v = rn_gw_catalog_versions(x->loop, x->request->method, x->fresh_ns);
  const uint64_t now_ns = rn_gw_now(x->loop);
  x->resume_ns = 0;
  if (v == NULL) {
    x->awaited_ns = 0;
    rn_gw_exchange_await_catalog(x);
    return false;
  }
  for (uint32_t i = 0; i < v->count && out->data == NULL; i++) {
    if (v->of[i]->typed.schema != x->schema && encode(v->of[i], json, out, why))
      rn_gw_use_types(x, v->of[i]);
  }
  if (out->data != NULL || !v->is_away || now_ns - x->since_ns >= RN_GW_CONNECT_MS * RN_NS_PER_MS)
    return true;
  x->fresh_ns = now_ns + 1;
  x->resume_ns = x->fresh_ns + RN_GW_FRESH_NS;
  return false;
}

static bool convert(struct rn_gw_exchange *x, struct rn_http_bytes json) {
  struct rn_message m = { 0 };
  struct rpcnet_why why;
  const bool waits = !encode(x->types, json, &m, &why) && !m.is_too_large &&
                     x->state != RN_GW_STREAM && !try_versions(x, json, &m, &why);
  rn_gw_buffer_clear(x->conn, &x->decoded);
  if (waits)
    return false;
  if (m.is_too_large) {
    rn_gw_fail_for_conversion(x, "the JSON of the request");
  } else if (m.data == NULL) {
    rn_gw_failf(x, RN_REASON_GATEWAY_BAD_JSON, 0, ": %s", why.text);
  } else if (m.len > x->loop->options->message_bytes) {
    rn_gw_fail_for_size(x, RN_GW_LIMIT_MESSAGE, "in the method's codec, a message of the request");
  } else if (m.len > 0) {
    uint8_t *to = rn_gw_buffer_room(x->conn, &x->decoded, m.len, m.len);
    if (to != NULL) {
      memcpy(to, m.data, m.len);
      x->decoded.len = m.len;
    } else {
      rn_gw_fail_for_memory(x);
    }
  }
  free(m.data);
  return x->state != RN_GW_OVER;
}

static struct rn_http_bytes decoded_of(const struct rn_gw_exchange *x) {
  return (struct rn_http_bytes){ rn_gw_buffer_data(&x->decoded), x->decoded.len };
}

static enum rn_gw_input decode(struct rn_gw_exchange *x, struct rn_http_bytes raw, bool is_zipped,
                               struct rn_http_bytes *out) {
  is_zipped = is_zipped && raw.len > 0;
  if (!x->is_decoded && ((is_zipped && (!may_unzip(x) || !unzip(x, raw))) ||
                         (x->types != NULL && !convert(x, is_zipped ? decoded_of(x) : raw))))
    return RN_GW_INPUT_NONE;
  x->is_decoded = is_zipped || x->types != NULL;
  *out = x->is_decoded ? decoded_of(x) : raw;
  return RN_GW_INPUT_MESSAGE;
}

static enum rn_gw_input too_large(struct rn_gw_exchange *x) {
  rn_gw_fail_for_size(x, RN_GW_LIMIT_MESSAGE, "a message of the request");
  return RN_GW_INPUT_NONE;
}

enum rn_gw_input rn_gw_input_peek(struct rn_gw_exchange *x, struct rn_http_bytes *out) {
  const uint8_t *data = rn_gw_buffer_data(&x->in);
  const size_t len = x->in.len, most = x->loop->options->message_bytes;
  if (x->form->protocol == RN_HTTP_UNARY) {
    if (x->is_taken)
      return RN_GW_INPUT_END;
    if (len > most || x->need > most)
      return too_large(x);
    if (!x->input_ended)
      return RN_GW_INPUT_PART;
    x->need = len;
    return decode(x, (struct rn_http_bytes){ data, len }, x->zipped, out);
  }
  if (len > 0 && data[0] > RN_HTTP_COMPRESSED)
    return malformed(x, "each message needs an envelope: a byte 0, and its length in 4 bytes");
  if (len > 0 && data[0] == RN_HTTP_COMPRESSED && !x->zipped)
    return malformed(x, "a message is compressed, but no header says how");
  if (len >= RN_HTTP_ENVELOPE_BYTES) {
    const size_t bytes = rn_http_envelope_len(data);
    if (bytes > most)
      return too_large(x);
    x->need = RN_HTTP_ENVELOPE_BYTES + bytes;
    if (len >= x->need)
      return decode(x, (struct rn_http_bytes){ data + RN_HTTP_ENVELOPE_BYTES, bytes }, data[0] != 0,
                    out);
  }
  if (!x->input_ended)
    return RN_GW_INPUT_PART;
  return len == 0 ? RN_GW_INPUT_END : malformed(x, "the request ends within a message");
}
