/* lib/http/request.c */
#include "http/request.h"

#include <ctype.h>
#include <string.h>

#include "http/text.h"
#include "util/err.h"

#define HEADER_OVERHEAD 32u
#define KEY_BYTES       256u
#define DIGITS_MOST     10u /* of a timeout */

struct str {
  const char *data;
  size_t len;
};
#define STR(text) { (text), sizeof(text) - 1 }

#define REFUSAL(name, fault, status, code, text)                                                   \
  static const struct rn_http_refusal name = { RN_HTTP_##fault, status, RPCNET_CODE_##code, text }

REFUSAL(large_headers, TOO_LARGE, 431, RESOURCE_EXHAUSTED, "the headers have more than 16 KiB");
REFUSAL(large_metadata, TOO_LARGE, 431, RESOURCE_EXHAUSTED,
        "the headers that become metadata have more than 8,064 bytes");
REFUSAL(large_hash_key, TOO_LARGE, 431, RESOURCE_EXHAUSTED,
        "rpcnet-hash-key has more than 1,024 bytes");
REFUSAL(repeated, MALFORMED, 400, INVALID_ARGUMENT,
        "Content-Type, Host or a timeout is given twice");
REFUSAL(bad_timeout, MALFORMED, 400, INVALID_ARGUMENT,
        "grpc-timeout needs a number and a unit, and connect-timeout-ms a number");
REFUSAL(bad_binary, MALFORMED, 400, INVALID_ARGUMENT, "the value of a -bin header is not base64");
REFUSAL(bad_encoding, MALFORMED, 0, UNIMPLEMENTED,
        "this compression is not supported: use gzip, deflate or none");
REFUSAL(foreign_host, FOREIGN_HOST, 421, PERMISSION_DENIED,
        "the gateway does not know the name in Host: use an address or localhost, or give the name "
        "to --host");
REFUSAL(foreign_origin, FOREIGN_ORIGIN, 403, PERMISSION_DENIED,
        "pages of this origin may not call the gateway: see --origin");
REFUSAL(not_post, MALFORMED, 405, UNIMPLEMENTED, "a call is a POST");
REFUSAL(bad_type, MALFORMED, 415, UNIMPLEMENTED,
        "Content-Type has to be application/json, octet-stream, proto, grpc, grpc+CODEC or "
        "connect+CODEC");
REFUSAL(needs_http2, MALFORMED, 505, UNIMPLEMENTED, "gRPC needs HTTP/2");
REFUSAL(bad_path, MALFORMED, 404, UNIMPLEMENTED,
        "the path has to be /METHOD or /SERVICE/METHOD, without escapes or a query");
REFUSAL(not_allowed, NOT_ALLOWED, 403, PERMISSION_DENIED,
        "the gateway does not serve this method: see --allow");

static const struct rn_http_form forms[] = {
  { "application/grpc", RN_HTTP_GRPC, RN_HTTP_PROTO },
  { "application/grpc+proto", RN_HTTP_GRPC, RN_HTTP_PROTO },
  { "application/grpc+json", RN_HTTP_GRPC, RN_HTTP_JSON },
  { "application/json", RN_HTTP_UNARY, RN_HTTP_JSON },
  { "application/proto", RN_HTTP_UNARY, RN_HTTP_PROTO },
  { "application/octet-stream", RN_HTTP_UNARY, RN_HTTP_BYTES },
  { "application/connect+json", RN_HTTP_STREAM, RN_HTTP_JSON },
  { "application/connect+proto", RN_HTTP_STREAM, RN_HTTP_PROTO },
};

/* ---- text ---- */

static bool equals(struct str a, struct str b) {
  return a.len == b.len && memcmp(a.data, b.data, a.len) == 0;
}

/* word is in lower case. */
static bool spells(struct str s, const char *word) {
  size_t i = 0;
  while (i < s.len && word[i] != '\0' &&
         (s.data[i] == word[i] || tolower((unsigned char)s.data[i]) == word[i]))
    i++;
  return i == s.len && word[i] == '\0';
}

static struct str trimmed(struct str s) {
  while (s.len > 0 && (s.data[0] == ' ' || s.data[0] == '\t'))
    s = (struct str){ s.data + 1, s.len - 1 };
  while (s.len > 0 && (s.data[s.len - 1] == ' ' || s.data[s.len - 1] == '\t'))
    s.len--;
  return s;
}

/* Takes what comes before the next separator off *rest. After the last part, rest->data is NULL. */
static struct str next_part(struct str *rest, char separator) {
  const char *end = memchr(rest->data, separator, rest->len);
  const struct str part = { rest->data, end != NULL ? (size_t)(end - rest->data) : rest->len };
  *rest = end != NULL ? (struct str){ end + 1, rest->len - part.len - 1 } : (struct str){ 0 };
  return trimmed(part);
}

static bool is_printable(struct str s) {
  for (size_t i = 0; i < s.len; i++) {
    if (s.data[i] < ' ' || s.data[i] > '~')
      return false;
  }
  return true;
}

/* A text that is too long, or not printable, becomes one that fits no name. */
static void copy_name(char *out, size_t cap, struct str s) {
  if (s.len >= cap || !is_printable(s))
    s = (struct str)STR("[");
  memcpy(out, s.data, s.len);
  out[s.len] = '\0';
}

/* Adds the entries that have room to a list with commas. */
static void join(char *list, size_t cap, struct str rest) {
  size_t len = strlen(list);
  while (rest.data != NULL) {
    const struct str entry = next_part(&rest, ',');
    if (entry.len == 0 || entry.len + 2 > cap - len || !is_printable(entry))
      continue;
    if (len > 0)
      list[len++] = ',';
    memcpy(list + len, entry.data, entry.len);
    len += entry.len;
  }
  list[len] = '\0';
}

static bool read_number(struct str s, size_t digits_most, uint64_t *out) {
  uint64_t n = 0;
  for (size_t i = 0; i < s.len; i++) {
    if (s.data[i] < '0' || s.data[i] > '9' || i == digits_most)
      return false;
    n = 10 * n + (uint64_t)(s.data[i] - '0');
  }
  if (s.len > 0)
    *out = n;
  return s.len > 0;
}

/* ---- headers ---- */

static void note(struct rn_http_request *r, const struct rn_http_refusal *why) {
  if (r->wrong == NULL)
    r->wrong = why;
}

enum once { ONCE_TYPE, ONCE_HOST, ONCE_ORIGIN, ONCE_TIMEOUT, ONCE_PATH };

static bool has(const struct rn_http_request *r, enum once which) {
  return (r->seen >> which & 1) != 0;
}

static bool is_first(struct rn_http_request *r, enum once which) {
  const bool first = !has(r, which);
  r->seen |= 1u << which;
  if (!first)
    note(r, &repeated);
  return first;
}

static void add_entry(struct rn_http_request *r, const char *key, const void *value, size_t len) {
  /* A name with other characters than those of our keys is left out. */
  if (rn_metadata_add(r->fields, sizeof(r->fields), &r->fields_bytes, key, value, len) ==
      RN_ERR_TOOBIG)
    note(r, &large_metadata);
}

static void take_metadata(struct rn_http_request *r, struct str name, struct str value) {
  char key[KEY_BYTES], bytes[RPCNET_CONTEXT_BYTES];
  if (name.len >= sizeof(key) || memchr(name.data, '\0', name.len) != NULL)
    return;
  memcpy(key, name.data, name.len);
  key[name.len] = '\0';
  if (!rn_http_is_binary(name.data, name.len)) {
    add_entry(r, key, value.data, value.len);
    return;
  }
  while (value.data != NULL && r->wrong == NULL) { /* proxies join repeated headers by commas */
    const struct str one = next_part(&value, ',');
    struct rn_http_text decoded = { .data = bytes, .cap = sizeof(bytes) };
    if (!rn_http_take_base64(&decoded, one.data, one.len))
      note(r, &bad_binary);
    else if (decoded.full)
      note(r, &large_metadata);
    else
      add_entry(r, key, bytes, decoded.len);
  }
}

static void take_verb(struct rn_http_request *r, struct str value) {
  static const struct str verbs[] = { [RN_HTTP_POST] = STR("POST"),
                                      [RN_HTTP_GET] = STR("GET"),
                                      [RN_HTTP_HEAD] = STR("HEAD"),
                                      [RN_HTTP_OPTIONS] = STR("OPTIONS") };
  for (enum rn_http_verb verb = RN_HTTP_POST; verb <= RN_HTTP_OPTIONS; verb++) {
    if (equals(value, verbs[verb]))
      r->verb = verb;
  }
}

static bool names_method(struct str path) {
  size_t slashes = 0;
  if (path.len < 2 || path.len >= RN_HTTP_PATH_BYTES || path.data[0] != '/')
    return false;
  for (size_t i = 0; i < path.len; i++) {
    const char c = path.data[i];
    if (c <= ' ' || c > '~' || c == '%' || c == '?' || c == '#' || c == '\\')
      return false;
    if (c == '/' &&
        (++slashes > 2 || i + 1 == path.len || path.data[i + 1] == '/' || path.data[i + 1] == '.'))
      return false;
  }
  return true;
}

static void take_path(struct rn_http_request *r, struct str value) {
  struct str rest = value;
  if (!is_first(r, ONCE_PATH))
    return;
  if (!names_method(value)) {
    copy_name(r->path, sizeof(r->path), next_part(&rest, '?'));
    return;
  }
  memcpy(r->path, value.data, value.len);
  r->path[value.len] = '\0';
  memcpy(r->method, r->path + 1, value.len);
  char *slash = strchr(r->method, '/');
  if (slash != NULL)
    *slash = '.';
}

static void take_host(struct rn_http_request *r, struct str value) {
  /* HTTP/2 may have both :authority and Host. */
  if (!(has(r, ONCE_HOST) && equals(value, (struct str){ r->host, strlen(r->host) })) &&
      is_first(r, ONCE_HOST))
    copy_name(r->host, sizeof(r->host), value);
}

/* Two origins fit no name. */
static void take_origin(struct rn_http_request *r, struct str value) {
  copy_name(r->origin, sizeof(r->origin), has(r, ONCE_ORIGIN) ? (struct str)STR("[") : value);
  r->seen |= 1u << ONCE_ORIGIN;
  add_entry(r, "origin", value.data, value.len);
}

static void take_fetch_mode(struct rn_http_request *r, struct str value) {
  r->is_from_browser = true;
  add_entry(r, "sec-fetch-mode", value.data, value.len);
}

/* Whether the parameters of a media range have the weight 0: RFC 9110 section 12.4.2. */
static bool is_declined(struct str rest) {
  while (rest.data != NULL) {
    struct str one = next_part(&rest, ';');
    while (one.len > 3 && (one.data[one.len - 1] == '0' || one.data[one.len - 1] == '.'))
      one.len--;
    if (spells(one, "q=0"))
      return true;
  }
  return false;
}

static void take_accept(struct rn_http_request *r, struct str value) {
  add_entry(r, "accept", value.data, value.len);
  while (value.data != NULL) {
    struct str range = next_part(&value, ',');
    r->wants_events |= spells(next_part(&range, ';'), "text/event-stream") && !is_declined(range);
  }
}

static void take_expect(struct rn_http_request *r, struct str value) {
  r->expects_continue |= spells(value, "100-continue");
}

/* The bytes of any other codec pass as those of protobuf do. */
static void take_other_codec(struct rn_http_request *r, struct str type) {
  struct str codec = type;
  const struct str base = next_part(&codec, '+');
  const bool is_grpc = spells(base, "application/grpc");
  if ((!is_grpc && !spells(base, "application/connect")) || codec.len == 0 ||
      type.len >= sizeof(r->other_form.type) || !is_printable(type) ||
      memchr(type.data, ' ', type.len) != NULL || memchr(type.data, ',', type.len) != NULL)
    return;
  r->other_form =
      (struct rn_http_form){ "", is_grpc ? RN_HTTP_GRPC : RN_HTTP_STREAM, RN_HTTP_PROTO };
  memcpy(r->other_form.type, type.data, type.len);
  r->form = &r->other_form;
}

static void take_type(struct rn_http_request *r, struct str value) {
  if (!is_first(r, ONCE_TYPE))
    return;
  add_entry(r, "content-type", value.data, value.len);
  const struct str type = next_part(&value, ';');
  for (size_t i = 0; r->form == NULL && i < sizeof(forms) / sizeof(forms[0]); i++) {
    if (spells(type, forms[i].type))
      r->form = &forms[i];
  }
  if (r->form == NULL)
    take_other_codec(r, type);
}

static void take_length(struct rn_http_request *r, struct str value) {
  (void)read_number(value, 18, &r->length); /* the parser has checked it */
}

static void take_grpc_timeout(struct rn_http_request *r, struct str value) {
  static const char units[] = "numSMH";
  static const uint64_t per_ms[] = { 1000000, 1000, 1, 1, 1, 1 },
                        ms_each[] = { 1, 1, 1, 1000, 60000, 3600000 };
  const char *unit =
      value.len > 0 ? memchr(units, value.data[value.len - 1], sizeof(units) - 1) : NULL;
  uint64_t n;
  if (unit == NULL || !read_number((struct str){ value.data, value.len - 1 }, DIGITS_MOST, &n))
    note(r, &bad_timeout);
  else if (is_first(r, ONCE_TIMEOUT))
    r->timeout_ms = (n + per_ms[unit - units] - 1) / per_ms[unit - units] * ms_each[unit - units];
}

static void take_connect_timeout(struct rn_http_request *r, struct str value) {
  if (is_first(r, ONCE_TIMEOUT) && !read_number(value, DIGITS_MOST, &r->timeout_ms))
    note(r, &bad_timeout);
}

static void take_encoding(struct rn_http_request *r, struct str value, enum rn_http_protocol of) {
  if (spells(value, "gzip") || spells(value, "deflate"))
    r->zipped |= (uint8_t)(1u << of);
  else if (value.len > 0 && !spells(value, "identity"))
    note(r, &bad_encoding);
}

static void take_grpc_encoding(struct rn_http_request *r, struct str value) {
  take_encoding(r, value, RN_HTTP_GRPC);
}

static void take_unary_encoding(struct rn_http_request *r, struct str value) {
  take_encoding(r, value, RN_HTTP_UNARY);
}

static void take_stream_encoding(struct rn_http_request *r, struct str value) {
  take_encoding(r, value, RN_HTTP_STREAM);
}

/* A trace that is not valid counts as none. */
static void take_trace(struct rn_http_request *r, struct str value) {
  char text[256];
  copy_name(text, sizeof(text), value);
  (void)rpcnet_trace_parse(text, &r->trace);
}

static void take_trace_state(struct rn_http_request *r, struct str value) {
  join(r->trace_state, sizeof(r->trace_state), value);
}

static void take_hash_key(struct rn_http_request *r, struct str value) {
  if (value.len > sizeof(r->hash_key)) {
    note(r, &large_hash_key);
    return;
  }
  memcpy(r->hash_key, value.data, value.len);
  r->hash_key_bytes = value.len;
}

static void take_asked(struct rn_http_request *r, struct str value) {
  join(r->asked, sizeof(r->asked), value);
}

static void take_connection(struct rn_http_request *r, struct str value) {
  join(r->connection, sizeof(r->connection), value);
}

static const struct {
  struct str name;
  void (*take)(struct rn_http_request *r, struct str value);
} known[] = {
  { STR(":method"), take_verb },
  { STR(":path"), take_path },
  { STR(":authority"), take_host },
  { STR("content-type"), take_type },
  { STR("grpc-timeout"), take_grpc_timeout },
  { STR("grpc-encoding"), take_grpc_encoding },
  { STR("host"), take_host },
  { STR("origin"), take_origin },
  { STR("content-length"), take_length },
  { STR("content-encoding"), take_unary_encoding },
  { STR("connect-content-encoding"), take_stream_encoding },
  { STR("connect-timeout-ms"), take_connect_timeout },
  { STR("traceparent"), take_trace },
  { STR("tracestate"), take_trace_state },
  { STR("rpcnet-hash-key"), take_hash_key },
  { STR("access-control-request-headers"), take_asked },
  { STR("connection"), take_connection },
  { STR("accept"), take_accept },
  { STR("expect"), take_expect },
  { STR("sec-fetch-mode"), take_fetch_mode },
};

bool rn_http_is_reserved(const char *name, size_t len) {
  static const struct str whole[] = {
    STR("te"),
    STR("accept-encoding"),
    STR("connection"),
    STR("content-length"),
    STR("content-type"),
    STR("expect"),
    STR("content-encoding"),
    STR("host"),
    STR("keep-alive"),
    STR("http2-settings"),
    STR("trailer"),
    STR("transfer-encoding"),
    STR("upgrade"),
    STR("proxy-authenticate"),
    STR("proxy-authentication-info"),
    STR("proxy-authorization"),
    STR("proxy-connection"),
    STR("connect-accept-encoding"),
    STR("connect-content-encoding"),
    STR("connect-protocol-version"),
    STR("connect-timeout-ms"),
  };
  static const struct str starts[] = { STR(":"), STR("grpc-"), STR("access-control-") };
  /* gRPC's libraries leave these to the application. */
  static const struct str passed[] = { STR("grpc-previous-rpc-attempts"),
                                       STR("grpc-retry-pushback-ms"), STR("grpc-tags-bin"),
                                       STR("grpc-trace-bin") };
  const struct str s = { name, len };
  for (size_t i = 0; i < sizeof(passed) / sizeof(passed[0]); i++) {
    if (equals(s, passed[i]))
      return false;
  }
  for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++) {
    if (len >= starts[i].len && name[0] == starts[i].data[0] &&
        memcmp(name, starts[i].data, starts[i].len) == 0)
      return true;
  }
  for (size_t i = 0; i < sizeof(whole) / sizeof(whole[0]); i++) {
    if (equals(s, whole[i]))
      return true;
  }
  return len == 0;
}

void rn_http_request_init(struct rn_http_request *r) {
  memset(r, 0, offsetof(struct rn_http_request, path));
  r->timeout_ms = RN_HTTP_NO_TIMEOUT;
  r->length = RN_HTTP_NO_LENGTH;
  r->path[0] = r->method[0] = r->host[0] = r->origin[0] = '\0';
  r->trace_state[0] = r->asked[0] = r->connection[0] = '\0';
}

void rn_http_request_header(struct rn_http_request *r, const char *name, size_t name_bytes,
                            const char *value, size_t value_bytes) {
  const struct str n = { name, name_bytes }, v = trimmed((struct str){ value, value_bytes });
  r->header_bytes += name_bytes + value_bytes + HEADER_OVERHEAD;
  if (r->header_bytes > RN_HTTP_HEADERS_BYTES) {
    r->wrong = &large_headers;
    return;
  }
  for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
    if (equals(n, known[i].name)) {
      known[i].take(r, v);
      return;
    }
  }
  if (!rn_http_is_reserved(name, name_bytes))
    take_metadata(r, n, v);
}

/* ---- the verdict ---- */

const struct rn_http_refusal *rn_http_large_headers(void) { return &large_headers; }

static bool is_for_this_hop(const struct rn_http_request *r, const struct rn_metadata *m) {
  char key[KEY_BYTES];
  copy_name(key, sizeof(key), (struct str){ m->key, m->key_bytes });
  for (struct str rest = { r->connection, strlen(r->connection) }; rest.data != NULL;) {
    if (spells(next_part(&rest, ','), key))
      return true;
  }
  return false;
}

/* RFC 9110 section 7.6.1. */
static void drop_hop_headers(struct rn_http_request *r) {
  struct rn_fields rest = { r->fields, r->fields_bytes };
  const uint8_t *entry = rest.data;
  r->fields_bytes = 0;
  for (struct rn_metadata m; rn_metadata_next(&rest, &m); entry = rest.data) {
    const size_t bytes = (size_t)(m.value + m.value_bytes - entry);
    if (is_for_this_hop(r, &m))
      continue;
    memmove(r->fields + r->fields_bytes, entry, bytes);
    r->fields_bytes += bytes;
  }
}

static const char *origin_entry(const struct rn_http_request *r, const struct rn_http_policy *p) {
  for (size_t i = 0; i < p->origin_count; i++) {
    if (strcmp(p->origins[i], "*") == 0 || strcmp(p->origins[i], r->origin) == 0)
      return p->origins[i];
  }
  return NULL;
}

const struct rn_http_refusal *rn_http_request_judge(struct rn_http_request *r,
                                                    const struct rn_http_policy *policy,
                                                    bool host_is_ours, bool is_http2) {
  const bool is_grpc = r->form != NULL && r->form->protocol == RN_HTTP_GRPC;
  if (is_grpc && !is_http2)
    r->form = NULL; /* the refusal cannot be one of gRPC either */
  if (!host_is_ours)
    return &foreign_host;
  /* In gRPC, `origin` is a key like any other. Browsers speak HTTP/2 only with TLS, where they add
   * Sec-Fetch-Mode. A foreign page also needs a preflight for this content type. */
  const bool has_origin = has(r, ONCE_ORIGIN) && (!is_grpc || !is_http2 || r->is_from_browser);
  r->allowed_origin = has_origin ? origin_entry(r, policy) : NULL;
  if (has_origin && r->allowed_origin == NULL)
    return &foreign_origin;
  if (r->wrong != NULL)
    return r->wrong;
  if (r->verb != RN_HTTP_POST)
    return r->verb == RN_HTTP_OPTIONS && r->allowed_origin != NULL ? NULL : &not_post;
  if (r->form == NULL)
    return is_grpc ? &needs_http2 : &bad_type;
  if (r->form->protocol != RN_HTTP_UNARY && (r->zipped >> RN_HTTP_UNARY & 1) != 0)
    return &bad_encoding;
  if (r->method[0] == '\0')
    return &bad_path;
  if (rn_routes_match(&policy->allow, r->method, strlen(r->method)) == RN_ROUTE_NONE &&
      strcmp(r->method, RN_HTTP_HEALTH_METHOD) != 0 && strcmp(r->method, RN_HTTP_WATCH_METHOD) != 0)
    return &not_allowed;
  if (r->connection[0] != '\0')
    drop_hop_headers(r);
  return NULL;
}
