/* sdk/testing/context.c: the context of a test's call, and the metadata of its answer. */
#include <stdlib.h>
#include <string.h>

#include "testing/testing.h"
#include "util/err.h"

const char *rn_test_set_caller(struct rpcnet_test *t) {
  const struct rpcnet_test_options *o = &t->options;
  struct rn_identity *id = &t->caller_names;
  if (rn_addr_parse(o->caller_address != NULL ? o->caller_address : "127.0.0.1:49152",
                    &t->caller) != RN_OK)
    return "the option caller_address is no IP address with a port";
  for (const char *const *name = o->caller_names; name != NULL && *name != NULL; name++) {
    const size_t bytes = strlen(*name) + 1;
    if (bytes > sizeof(id->names) - id->bytes)
      return "the option caller_names has more bytes than the names of a certificate may";
    memcpy(id->names + id->bytes, *name, bytes);
    id->bytes += (uint32_t)bytes;
  }
  return NULL;
}

uint8_t *rn_test_context(const struct rpcnet_stream *c, size_t *bytes) {
  struct rn_context x = c->terms != NULL ? c->terms->context : (struct rn_context){ 0 };
  struct rn_attach_context head;
  struct rn_ring_part parts[RN_ATTACH_CONTEXT_PARTS];
  x.caller_addr = c->test->caller;
  x.caller_names = c->test->caller_names.names;
  x.caller_names_bytes = (uint16_t)c->test->caller_names.bytes;
  *bytes = rn_attach_context_put(&x, &head, parts);
  uint8_t *all = rn_test_calloc(*bytes), *at = all;
  for (const struct rn_ring_part *p = parts; p < parts + RN_ATTACH_CONTEXT_PARTS; p++) {
    if (p->len > 0)
      memcpy(at, p->data, p->len);
    at += p->len;
  }
  return all;
}

void rn_test_add_metadata(struct rpcnet_stream *c, const void *fields, size_t len) {
  if (c->fields == NULL)
    c->fields = rn_test_calloc(RPCNET_METADATA_BYTES);
  RN_ASSERT(len <= RPCNET_METADATA_BYTES - c->fields_bytes);
  memcpy(c->fields + c->fields_bytes, fields, len);
  c->fields_bytes += len;
}

void rn_test_show_metadata(struct rpcnet_stream *c, struct rn_test_answer *a) {
  const struct rn_fields fields = { c->fields, c->had_ahead && a != c->end ? c->ahead_bytes
                                                                           : c->fields_bytes };
  rn_test_need(rn_answer_set_metadata(&a->a, fields, &c->lists[a == c->end]), "memory");
}
