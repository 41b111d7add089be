/* tests/fuzz/fuzz_http.c: the gateway's mapping. Each line of the input is a header, "name value".
 * The same lines are then the metadata, the text and the details of an answer.
 *
 * Checked: only a POST for an allowed method, from no foreign origin, becomes a call, and its
 * metadata is valid and has no header of the protocol. Headers and trailers have only characters
 * that HTTP allows, and one status. The JSON of Connect can be parsed. */
#include "fuzz.h"

#include <yyjson.h>

#include "http/host.h"
#include "http/response.h"

#define LINES_MOST 600u
#define ORIGIN     "https://a.example"

static char room[RN_HTTP_RESPONSE_BYTES];

static struct rn_http_text fresh(void) {
  return (struct rn_http_text){ .data = room, .cap = sizeof(room) };
}

/* Returns how often the list has this name. */
static size_t check_list(const struct rn_http_text *t, const char *wanted) {
  size_t count = 0;
  CHECK(!t->full && (t->len == 0 || t->data[t->len - 1] == '\0'));
  for (const char *at = t->data, *end = at + t->len; at < end;) {
    const size_t name_bytes = strlen(at);
    const char *value = at + name_bytes + 1;
    CHECK(name_bytes > 0 && strspn(at, "abcdefghijklmnopqrstuvwxyz0123456789-_.") == name_bytes);
    CHECK(value < end && value[0] != ' ');
    count += strcmp(at, wanted) == 0;
    for (at = value; *at != '\0'; at++)
      CHECK(*at >= ' ' && *at <= '~' && (*at != ' ' || at[1] != '\0'));
    at++;
  }
  return count;
}

static void check_json(const struct rn_http_text *t) {
  yyjson_doc *doc = yyjson_read(t->data, t->len, 0);
  CHECK(!t->full && yyjson_is_obj(yyjson_doc_get_root(doc)));
  yyjson_doc_free(doc);
}

static void check_request(struct rn_http_request *r, bool saw_foreign_origin) {
  static const char *const origins[] = { ORIGIN };
  struct rn_http_policy policy = { .origins = origins, .origin_count = 1 };
  CHECK(rn_routes_add(&policy.allow, "kv.*") == 0);
  if (rn_http_request_judge(r, &policy, rn_http_host_is_fixed(r->host), true) != NULL)
    return;
  CHECK(!saw_foreign_origin || (r->verb == RN_HTTP_POST && r->form != NULL &&
                                r->form->protocol == RN_HTTP_GRPC && !r->is_from_browser));
  CHECK(r->header_bytes <= RN_HTTP_HEADERS_BYTES);
  if (r->verb == RN_HTTP_OPTIONS) {
    struct rn_http_text t = fresh();
    rn_http_preflight(r, &t);
    CHECK(check_list(&t, "access-control-allow-origin") == 1);
    return;
  }
  CHECK(r->verb == RN_HTTP_POST && r->form != NULL && strpbrk(r->method, "/%? ") == NULL);
  CHECK(strncmp(r->method, "kv.", 3) == 0 || strcmp(r->method, RN_HTTP_HEALTH_METHOD) == 0 ||
        strcmp(r->method, RN_HTTP_WATCH_METHOD) == 0);
  struct rn_fields rest = { r->fields, r->fields_bytes };
  CHECK(rn_metadata_is_valid(rest));
  for (struct rn_metadata m; rn_metadata_next(&rest, &m);)
    CHECK(!rn_http_is_reserved(m.key, m.key_bytes) ||
          (m.key_bytes == 12 && memcmp(m.key, "content-type", 12) == 0));
}

static void check_answer(struct rn_http_answer a) {
  uint64_t dropped = 0;
  for (a.protocol = RN_HTTP_UNARY; a.protocol <= RN_HTTP_GRPC; a.protocol++) {
    struct rn_http_text t = fresh();
    const uint16_t status = rn_http_headers(&a, &t, &dropped);
    CHECK((status == 200) == (a.code == RPCNET_CODE_OK || a.protocol != RN_HTTP_UNARY));
    CHECK(check_list(&t, "content-type") == 1 && check_list(&t, "content-length") == 0);
    CHECK(check_list(&t, "access-control-allow-origin") == 0);
    rn_http_trailers(&a, &t, &dropped);
    CHECK(check_list(&t, "grpc-status") == 1 && check_list(&t, "grpc-status-details-bin") <= 1);
  }
  struct rn_http_text t = fresh();
  rn_http_error(&a, &t);
  check_json(&t);
  t = fresh();
  rn_http_end_of_stream(&a, &t, &dropped);
  check_json(&t);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
  static struct rpcnet_metadata entries[LINES_MOST];
  static char keys[LINES_MOST][64];
  static struct rn_http_request r;
  struct rn_http_answer a = { .type = "application/json",
                              .code = (enum rpcnet_code)(size % 19),
                              .text = (const char *)data,
                              .text_bytes = size,
                              .metadata = entries,
                              .early_count = size % 7 };
  bool saw_foreign_origin = false;
  rn_http_request_init(&r);
  for (const char *at = (const char *)data, *end = at + size; at < end;) {
    const char *line_end = memchr(at, '\n', (size_t)(end - at));
    line_end = line_end != NULL ? line_end : end;
    const char *space = memchr(at, ' ', (size_t)(line_end - at));
    const char *value = space != NULL ? space + 1 : line_end;
    const size_t name_bytes = (size_t)((space != NULL ? space : line_end) - at);
    const size_t len = (size_t)(line_end - value);
    rn_http_request_header(&r, at, name_bytes, value, len);
    saw_foreign_origin |= name_bytes == 6 && memcmp(at, "origin", 6) == 0 &&
                          memmem(value, len, ORIGIN, strlen(ORIGIN)) == NULL;
    if (a.metadata_count < LINES_MOST && name_bytes < sizeof(keys[0]) &&
        line_end - (const char *)data <= 2 * (ptrdiff_t)RN_BLOCK_FIELDS_MAX) {
      char *key = memcpy(keys[a.metadata_count], at, name_bytes);
      key[name_bytes] = '\0';
      entries[a.metadata_count++] = (struct rpcnet_metadata){ key, value, len };
    }
    a.details = value;
    a.details_bytes = len;
    at = line_end < end ? line_end + 1 : end;
  }
  check_request(&r, saw_foreign_origin);
  check_answer(a);
  return 0;
}
