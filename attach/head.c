/* attach/head.c */
#include "attach/head.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "http/request.h"
#include "http/text.h"

#define GRPC         "application/grpc"
#define CALLER       "rpcnet-caller-"
#define TIMEOUT_MOST 99999999u /* gRPC allows eight digits */

/* Adds a header, and returns the room for its value. */
static char *add_room(struct rn_at_head *h, const char *name, size_t len, uint8_t flags) {
  const nghttp2_nv nv = { .namelen = strlen(name), .valuelen = len, .flags = flags };
  rn_at_bytes_put(&h->list, &nv, sizeof(nv));
  uint8_t *room = rn_at_bytes_room(&h->text, nv.namelen + len);
  h->text.len += nv.namelen + len;
  return mempcpy(room, name, nv.namelen);
}

static void add_bytes(struct rn_at_head *h, const char *name, const void *value, size_t len) {
  memcpy(add_room(h, name, len, NGHTTP2_NV_FLAG_NONE), value, len);
}

static void add(struct rn_at_head *h, const char *name, const char *value) {
  add_bytes(h, name, value, strlen(value));
}

/* False: the value has a control character, and is left out. HTTP/2 forbids blanks at its ends. */
static bool add_untrusted(struct rn_at_head *h, const char *name, const char *value, size_t len) {
  if (!nghttp2_check_header_value((const uint8_t *)value, len))
    return false;
  for (; len > 0 && isblank((unsigned char)value[0]); len--)
    value++;
  while (len > 0 && isblank((unsigned char)value[len - 1]))
    len--;
  add_bytes(h, name, value, len);
  return true;
}

static void begin(struct rn_at_head *h, const char *authority, const char *method) {
  const size_t len = strlen(method);
  h->text.len = h->list.len = 0;
  add(h, ":method", "POST");
  add(h, ":scheme", "http");
  char *path = add_room(h, ":path", 1 + len, NGHTTP2_NV_FLAG_NONE);
  const char *dot = strrchr(method, '.');
  path[0] = '/';
  for (size_t i = 0; i < len; i++)
    path[1 + i] = (char)(method + i == dot ? '/' : method[i]);
  add(h, ":authority", authority);
  add(h, "te", "trailers");
}

void rn_at_head_plain(struct rn_at_head *h, const char *authority, const char *method) {
  begin(h, authority, method);
  add(h, "content-type", GRPC);
  add(h, "user-agent", "rpcnet-attach/" RN_VERSION);
}

/* Rounds up, so that the server never gives up before the caller. */
static void add_timeout(struct rn_at_head *h, uint64_t left_ns) {
  char digits[24];
  struct rn_http_text text = { .data = digits, .cap = sizeof(digits) };
  const uint64_t ms = left_ns / 1000000 + 1, s = ms / 1000 + 1;
  if (s > TIMEOUT_MOST)
    return;
  rn_http_put_number(&text, ms <= TIMEOUT_MOST ? ms : s);
  rn_http_puts(&text, ms <= TIMEOUT_MOST ? "m" : "S");
  memcpy(add_room(h, "grpc-timeout", text.len, NGHTTP2_NV_FLAG_NO_INDEX), digits, text.len);
}

static bool begins(const char *text, const char *start) {
  return text != NULL && strncasecmp(text, start, strlen(start)) == 0;
}

static void add_type(struct rn_at_head *h, const char *type, struct rn_at_reply *verdict) {
  if (begins(type, "application/json") || begins(type, "application/connect+json"))
    rn_at_reply_fail(verdict, RN_REASON_ATTACH_JSON, "");
  else if (!begins(type, GRPC "+") || !add_untrusted(h, "content-type", type, strlen(type)))
    add(h, "content-type", GRPC);
}

/* The server trusts the headers about the caller, so the caller cannot set them. */
static bool is_passed_on(const char *key, bool has_trace) {
  return !rn_http_is_reserved(key, strlen(key)) && !begins(key, CALLER) &&
         !(has_trace && (strcmp(key, "traceparent") == 0 || strcmp(key, "tracestate") == 0));
}

static void add_entry(struct rn_at_head *h, const struct rpcnet_metadata *m,
                      struct rn_at_reply *verdict) {
  if (rn_http_is_binary(m->key, strlen(m->key))) {
    struct rn_http_text text = { .cap = (4 * m->len + 2) / 3 };
    text.data = add_room(h, m->key, text.cap, NGHTTP2_NV_FLAG_NONE);
    rn_http_put_base64(&text, m->value, m->len);
  } else if (!add_untrusted(h, m->key, m->value, m->len)) {
    rn_at_reply_fail(verdict, RN_REASON_ATTACH_BAD_METADATA, m->key);
  }
}

static void add_if_known(struct rn_at_head *h, const char *name, const char *value) {
  if (value[0] != '\0')
    (void)add_untrusted(h, name, value, strlen(value));
}

void rn_at_head_of_call(struct rn_at_head *h, const char *authority, struct rpcnet_call *call,
                        struct rn_at_reply *verdict) {
  char parent[RPCNET_TRACE_TEXT_BYTES];
  size_t count = 0;
  const struct rpcnet_metadata *metadata = rpcnet_call_all_metadata(call, &count);
  const struct rpcnet_trace *trace = rpcnet_call_trace(call);
  begin(h, authority, rpcnet_call_method(call));
  add_timeout(h, rpcnet_call_left_ns(call));
  add_type(h, rpcnet_call_metadata(call, "content-type", NULL), verdict);
  for (size_t i = 0; i < count; i++) {
    if (is_passed_on(metadata[i].key, trace != NULL))
      add_entry(h, &metadata[i], verdict);
  }
  if (trace != NULL) {
    add(h, "traceparent", rpcnet_trace_format(trace, parent));
    add_if_known(h, "tracestate", rpcnet_call_trace_state(call));
  }
  add_if_known(h, CALLER "address", rpcnet_call_caller_address(call));
  const char *name;
  for (size_t i = 0; (name = rpcnet_call_caller_name(call, i)) != NULL; i++)
    add_if_known(h, CALLER "name", name);
}

const nghttp2_nv *rn_at_head_list(struct rn_at_head *h, size_t *count) {
  void *block = h->list.block;
  nghttp2_nv *list = block;
  uint8_t *at = h->text.block;
  *count = h->list.len / sizeof(*list);
  for (size_t i = 0; i < *count; i++) {
    list[i].name = at;
    list[i].value = at + list[i].namelen;
    at = list[i].value + list[i].valuelen;
  }
  return list;
}

void rn_at_head_clear(struct rn_at_head *h) {
  rn_at_bytes_clear(&h->text);
  rn_at_bytes_clear(&h->list);
}
