/* lib/http/response.c */
#include "http/response.h"

#include <string.h>

#include "http/message.h"
#include "util/text.h"

#define TRAILER       "trailer-"
#define TRAILER_BYTES (sizeof(TRAILER) - 1)
#define DETAILS_KEY   "grpc-status-details-bin"
#define TEXT_MOST     3000u /* encoded. Clients of gRPC take 8 KiB of trailers */
#define DETAILS_MOST  8192u

static const struct {
  const char *name;
  uint16_t status;
} codes[RN_CODE_COUNT] = {
  { "ok", 200 },
  { "canceled", 499 },
  { "unknown", 500 },
  { "invalid_argument", 400 },
  { "deadline_exceeded", 504 },
  { "not_found", 404 },
  { "already_exists", 409 },
  { "permission_denied", 403 },
  { "resource_exhausted", 429 },
  { "failed_precondition", 400 },
  { "aborted", 409 },
  { "out_of_range", 400 },
  { "unimplemented", 501 },
  { "internal", 500 },
  { "unavailable", 503 },
  { "data_loss", 500 },
  { "unauthenticated", 401 },
};

static size_t code_of(const struct rn_http_answer *a) {
  return (size_t)a->code < RN_CODE_COUNT ? (size_t)a->code : RPCNET_CODE_UNKNOWN;
}

/* ---- metadata ---- */

struct entry {
  const char *key; /* without the prefix */
  const char *value;
  size_t len;
  bool is_trailer, is_binary;
};

static struct entry entry_at(const struct rn_http_answer *a, size_t idx) {
  const struct rpcnet_metadata *m = &a->metadata[idx];
  const bool prefixed = strncmp(m->key, TRAILER, TRAILER_BYTES) == 0;
  struct entry e = { m->key + (prefixed ? TRAILER_BYTES : 0), m->value, m->len,
                     prefixed || idx >= a->early_count, false };
  e.is_binary = rn_http_is_binary(e.key, strlen(e.key));
  for (; !e.is_binary && e.len > 0 && e.value[0] == ' '; e.len--)
    e.value++;
  while (!e.is_binary && e.len > 0 && e.value[e.len - 1] == ' ')
    e.len--;
  return e;
}

static bool may_send(const struct entry *e) {
  /* These would change how a browser treats the gateway's whole origin. */
  static const char *const for_browsers[] = { "alt-svc", "clear-site-data",
                                              "strict-transport-security", "vary" };
  const size_t len = strlen(e->key);
  if (rn_http_is_reserved(e->key, len) ||
      strspn(e->key, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != len)
    return false;
  for (size_t i = 0; i < sizeof(for_browsers) / sizeof(for_browsers[0]); i++) {
    if (strcmp(e->key, for_browsers[i]) == 0)
      return false;
  }
  for (size_t i = 0; !e->is_binary && i < e->len; i++) {
    if (e->value[i] < ' ' || e->value[i] > '~')
      return false;
  }
  return true;
}

/* False: the entry is left out. Details are, because they are part of the status. */
static bool is_sent(const struct entry *e, uint64_t *dropped) {
  const bool sent = may_send(e);
  *dropped += !sent && strcmp(e->key, DETAILS_KEY) != 0;
  return sent;
}

static void put_entry(struct rn_http_text *out, const char *prefix, const struct entry *e) {
  rn_http_puts(out, prefix);
  rn_http_put(out, e->key, strlen(e->key) + 1);
  if (e->is_binary)
    rn_http_put_base64(out, e->value, e->len);
  else
    rn_http_put(out, e->value, e->len);
  rn_http_put(out, "", 1);
}

static void put_entries(const struct rn_http_answer *a, bool trailers, const char *prefix,
                        struct rn_http_text *out, uint64_t *dropped) {
  for (size_t i = 0; i < a->metadata_count; i++) {
    const struct entry e = entry_at(a, i);
    if (e.is_trailer == trailers && is_sent(&e, dropped))
      put_entry(out, prefix, &e);
  }
}

/* Metadata has more room than the details of an answer, so gRPC's libraries may use either. */
static struct rn_http_bytes details_of(const struct rn_http_answer *a) {
  struct rn_http_bytes found = { a->details, a->details_bytes };
  for (size_t i = 0; found.len == 0 && i < a->metadata_count; i++) {
    const struct entry e = entry_at(a, i);
    if (strcmp(e.key, DETAILS_KEY) == 0)
      found = (struct rn_http_bytes){ (const uint8_t *)e.value, e.len };
  }
  return a->code != RPCNET_CODE_OK && found.len <= DETAILS_MOST ? found
                                                                : (struct rn_http_bytes){ 0 };
}

/* ---- headers ---- */

static void put_origin(struct rn_http_text *out, const char *origin) {
  rn_http_put_header(out, "access-control-allow-origin", origin);
  rn_http_put_header(out, "vary", "origin");
}

uint16_t rn_http_headers(const struct rn_http_answer *a, struct rn_http_text *out,
                         uint64_t *dropped) {
  static const char *const accepts[] = { [RN_HTTP_UNARY] = "accept-encoding",
                                         [RN_HTTP_STREAM] = "connect-accept-encoding",
                                         [RN_HTTP_GRPC] = "grpc-accept-encoding" };
  const bool is_error = rn_http_is_plain_error(a);
  rn_http_put_header(out, "content-type", is_error ? "application/json" : a->type);
  if (a->code == RPCNET_CODE_UNIMPLEMENTED)
    rn_http_put_header(out, accepts[a->protocol], "gzip,deflate");
  if (a->status == 405)
    rn_http_put_header(out, "allow", "POST");
  if (a->origin != NULL) {
    put_origin(out, a->origin);
    rn_http_put_header(out, "access-control-expose-headers", "*");
  }
  put_entries(a, false, "", out, dropped);
  if (a->protocol == RN_HTTP_UNARY)
    put_entries(a, true, TRAILER, out, dropped);
  return !is_error ? 200 : a->status != 0 ? a->status : codes[code_of(a)].status;
}

void rn_http_preflight(const struct rn_http_request *r, struct rn_http_text *out) {
  put_origin(out, r->allowed_origin);
  rn_http_put_header(out, "access-control-allow-methods", "POST");
  if (r->asked[0] != '\0')
    rn_http_put_header(out, "access-control-allow-headers", r->asked);
  rn_http_put_header(out, "access-control-max-age", "600");
}

/* ---- gRPC ---- */

bool rn_http_is_trailers_only(const struct rn_http_answer *a) {
  for (size_t i = 0; i < a->metadata_count; i++) {
    if (!entry_at(a, i).is_trailer)
      return false;
  }
  return a->code != RPCNET_CODE_OK;
}

/* A service's text is cut, but not its copy in field 2 of a google.rpc.Status. Clients compare the
 * two. */
static void put_text(const struct rn_http_answer *a, struct rn_http_bytes status,
                     struct rn_http_text *out) {
  struct rn_http_bytes whole;
  if (rn_http_protobuf_next(&status, 2, &whole) && whole.len >= a->text_bytes &&
      memcmp(whole.data, a->text, a->text_bytes) == 0)
    rn_http_put_percent(out, (const char *)whole.data, whole.len, SIZE_MAX);
  else
    rn_http_put_percent(out, a->text, a->text_bytes, TEXT_MOST);
}

void rn_http_trailers(const struct rn_http_answer *a, struct rn_http_text *out, uint64_t *dropped) {
  const struct rn_http_bytes details = details_of(a);
  rn_http_put(out, "grpc-status", sizeof("grpc-status"));
  rn_http_put_number(out, code_of(a));
  rn_http_put(out, "", 1);
  if (a->code != RPCNET_CODE_OK && a->text_bytes > 0) {
    rn_http_put(out, "grpc-message", sizeof("grpc-message"));
    put_text(a, details, out);
    rn_http_put(out, "", 1);
  }
  if (details.len > 0)
    put_entry(out, "",
              &(struct entry){ DETAILS_KEY, (const char *)details.data, details.len, true, true });
  put_entries(a, true, "", out, dropped);
}

/* ---- Connect ---- */

static void put_detail(struct rn_http_text *out, const char *type, size_t type_bytes,
                       struct rn_http_bytes value) {
  rn_http_puts(out, "{\"type\":");
  rn_http_put_json(out, type, type_bytes);
  rn_http_puts(out, ",\"value\":\"");
  rn_http_put_base64(out, value.data, value.len);
  rn_http_puts(out, "\"");
}

/* Field 3 of google.rpc.Status has a google.protobuf.Any for each detail. False: there is none. */
static bool put_status_details(struct rn_http_text *out, struct rn_http_bytes status) {
  size_t count = 0;
  for (struct rn_http_bytes any; count < 64 && rn_http_protobuf_next(&status, 3, &any);) {
    struct rn_http_bytes rest = any, url, value = { 0 };
    if (!rn_http_protobuf_next(&rest, 1, &url))
      continue;
    (void)rn_http_protobuf_next(&any, 2, &value);
    const uint8_t *slash = memrchr(url.data, '/', url.len);
    const uint8_t *type = slash != NULL ? slash + 1 : url.data;
    rn_http_puts(out, count++ > 0 ? "," : "");
    put_detail(out, (const char *)type, (size_t)(url.data + url.len - type), value);
    rn_http_puts(out, "}");
  }
  return count > 0;
}

static void put_details(const struct rn_http_answer *a, struct rn_http_text *out) {
  static const char typed[] = "rpcnet.Error", untyped[] = "rpcnet.Details";
  const struct rn_http_bytes details = details_of(a);
  const bool is_typed = a->typed_error_bytes > 0 && a->typed_error_bytes <= DETAILS_MOST;
  if (!is_typed && details.len == 0)
    return;
  rn_http_puts(out, ",\"details\":[");
  if (is_typed) {
    put_detail(out, typed, sizeof(typed) - 1,
               (struct rn_http_bytes){ (const uint8_t *)a->typed_error, a->typed_error_bytes });
    rn_http_puts(out, ",\"debug\":");
    rn_http_put(out, a->typed_error, a->typed_error_bytes);
    rn_http_puts(out, "}");
  } else if (!put_status_details(out, details)) {
    put_detail(out, untyped, sizeof(untyped) - 1, details);
    rn_http_puts(out, "}");
  }
  rn_http_puts(out, "]");
}

void rn_http_error(const struct rn_http_answer *a, struct rn_http_text *out) {
  rn_http_puts(out, "{\"code\":\"");
  rn_http_puts(out, codes[code_of(a)].name);
  rn_http_puts(out, "\",\"message\":");
  rn_http_put_json(out, a->text, rn_text_cut(a->text, a->text_bytes, TEXT_MOST));
  put_details(a, out);
  rn_http_puts(out, "}");
}

static bool has_key(const struct rn_http_answer *a, size_t idx, const char *key, struct entry *e) {
  *e = entry_at(a, idx);
  return e->is_trailer && strcmp(e->key, key) == 0 && may_send(e);
}

/* Writes all values of the key of entry `first`, unless an earlier entry has that key. */
static bool put_values(const struct rn_http_answer *a, size_t first, const char *key,
                       const char *before, struct rn_http_text *out) {
  struct entry e;
  for (size_t i = first; i > 0; i--) {
    if (has_key(a, i - 1, key, &e))
      return false;
  }
  rn_http_puts(out, before);
  rn_http_put_json(out, key, strlen(key));
  for (size_t i = first; i < a->metadata_count; i++) {
    if (!has_key(a, i, key, &e))
      continue;
    rn_http_puts(out, i == first ? ":[" : ",");
    if (e.is_binary) {
      rn_http_puts(out, "\"");
      rn_http_put_base64(out, e.value, e.len);
      rn_http_puts(out, "\"");
    } else {
      rn_http_put_json(out, e.value, e.len);
    }
  }
  rn_http_puts(out, "]");
  return true;
}

void rn_http_end_of_stream(const struct rn_http_answer *a, struct rn_http_text *out,
                           uint64_t *dropped) {
  const bool failed = a->code != RPCNET_CODE_OK;
  const char *opening = failed ? ",\"metadata\":{" : "\"metadata\":{";
  bool any = false;
  rn_http_puts(out, failed ? "{\"error\":" : "{");
  if (failed)
    rn_http_error(a, out);
  for (size_t i = 0; i < a->metadata_count; i++) {
    const struct entry e = entry_at(a, i);
    if (e.is_trailer && is_sent(&e, dropped))
      any |= put_values(a, i, e.key, any ? "," : opening, out);
  }
  rn_http_puts(out, any ? "}}" : "}");
}
