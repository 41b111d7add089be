/* tests/fuzz/fuzz_attach.c: what rpcnet-attach reads from its server. The input is lines of
 * "name value", an empty line, and the body. Lines from grpc-status on are trailers. Each message
 * is also read as a response of reflection, and as a descriptor set.
 *
 * Checked: metadata is valid and fits a response. No message exceeds the limit. The messages do not
 * depend on how the body is split. A response without a status is never OK. Each method's name can
 * be a path. */
#include "fuzz.h"

#include "attach/methods.h"
#include "attach/reply.h"

#define MESSAGE_MOST 4096u

static void read_headers(struct rn_at_reply *r, struct fuzz_in *in) {
  bool is_trailer = false;
  for (const uint8_t *end; fuzz_more(in); in->at = end + 1) {
    char name[300];
    end = memchr(in->at, '\n', (size_t)(in->end - in->at));
    const uint8_t *space = end != NULL ? memchr(in->at, ' ', (size_t)(end - in->at)) : NULL;
    if (space == NULL || (size_t)(space - in->at) >= sizeof(name))
      break;
    *(char *)mempcpy(name, in->at, (size_t)(space - in->at)) = '\0';
    is_trailer |= strcmp(name, "grpc-status") == 0;
    const size_t len = (size_t)(end - space - 1);
    uint8_t *value = fuzz_exact(space + 1, len);
    rn_at_reply_header(r, name, (struct rn_http_bytes){ value, len }, is_trailer);
    fuzz_free(value, len);
  }
  (void)fuzz_u8(in);
  rn_at_reply_block_ends(r);
  CHECK(r->headers.len + r->trailers.len <= RPCNET_METADATA_BYTES);
  CHECK(r->headers.len == 0 ||
        rn_metadata_is_valid((struct rn_fields){ r->headers.block, r->headers.len }));
  CHECK(r->trailers.len == 0 ||
        rn_metadata_is_valid((struct rn_fields){ r->trailers.block, r->trailers.len }));
}

static void check_names(const struct rn_at_methods *t) {
  for (size_t i = 0; i < t->count; i++) {
    const char *name = t->of[i].name;
    CHECK(strlen(name) < RN_ATTACH_TEXT_BYTES && strchr(name + 1, '.') != NULL);
    for (; *name != '\0'; name++)
      CHECK(*name > ' ' && *name <= '~' && strchr("/*?%", *name) == NULL);
  }
}

/* Returns a digest of the messages and the code. */
static uint64_t read_response(struct fuzz_in in, size_t piece) {
  static struct rn_at_methods methods;
  struct rn_at_services services = { 0 };
  struct rn_at_reply r = { 0 };
  uint64_t digest = 0;
  read_headers(&r, &in);
  while (fuzz_more(&in)) {
    size_t len = 0;
    const uint8_t *data = fuzz_bytes(&in, piece, &len);
    rn_at_bytes_put(&r.body, data, len);
    for (struct rn_http_bytes m; rn_at_reply_peek(&r, MESSAGE_MOST, &m); rn_at_reply_pop(&r)) {
      CHECK(m.len <= MESSAGE_MOST);
      for (size_t i = 0; i < m.len; i++)
        digest = 31 * digest + m.data[i] + i;
      (void)rn_at_methods_reflect(&methods, &services, m);
      (void)rn_at_methods_add_set(&methods, m);
    }
  }
  rn_at_reply_ends(&r, r.body.len == 0);
  CHECK(r.code != RPCNET_CODE_OK || (r.has_code && r.fault == RN_REASON_NONE && r.body.len == 0));
  CHECK(r.code <= RPCNET_CODE_UNAUTHENTICATED && strlen(rn_at_reply_text(&r)) <= RN_AT_TEXT_BYTES);
  check_names(&methods);
  digest += r.code;
  rn_at_methods_clear(&methods);
  rn_at_services_clear(&services);
  rn_at_reply_clear(&r);
  return digest;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  const struct fuzz_in in = { data, data + len };
  CHECK(read_response(in, SIZE_MAX) == read_response(in, 1 + len % 7));
  return 0;
}
