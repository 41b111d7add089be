/* lib/rpc/describe.c */
#include "rpc/describe.h"

#include <string.h>

#include "rpc/server_priv.h"
#include "util/err.h"
#include "wire/rpc.h"

bool rn_rpc_describe_may(const struct rn_call *c, const char *method, size_t len) {
  return call_may(c, method, len);
}

void rn_rpc_describe_pass(struct rn_call *c, const struct rn_handler *h) {
  c->h = h;
  h->request(c, c->params, c->params_bytes);
}

void rn_rpc_describe_none(struct rn_call *c, const char *text) {
  const struct rn_status none = status_of(RPCNET_CODE_NOT_FOUND, text, strlen(text));
  rn_call_fail(c, &none);
}

void rn_rpc_describe_unknown(struct rn_call *c) {
  rn_rpc_describe_none(c, RN_DESCRIBE_UNKNOWN ", or this client may not call it");
}

void rn_rpc_describe_plain(struct rn_call *c) {
  rn_rpc_describe_none(c, "No description: the method takes and gives plain bytes");
}

/* The describer of the method's service, which is what precedes the last dot. NULL: none. */
static const struct rn_handler *describer_of(const struct rn_call *c, const char *method,
                                             size_t len) {
  char name[RN_WIRE_NAME_BYTES_MAX + sizeof(RN_DESCRIBER_SUFFIX)];
  while (len > 0 && method[len - 1] != '.')
    len--;
  if (len-- == 0)
    return NULL;
  memcpy(name, method, len);
  memcpy(name + len, RN_DESCRIBER_SUFFIX, sizeof(RN_DESCRIBER_SUFFIX));
  return rn_rpc_methods_describer(c->v->methods, name);
}

const struct rn_handler *rn_rpc_describer(const struct rn_call *c, const char *method) {
  return describer_of(c, method, strlen(method));
}

uint64_t rn_rpc_schema(const struct rn_call *c) {
  return call_has_context(c) ? rn_schema_of_call(&c->context) : 0;
}

void rn_rpc_refuse_schema(struct rn_call *c, uint64_t own) {
  uint8_t details[RN_SCHEMA_DETAILS_BYTES];
  const struct rn_status st = rn_schema_refusal(own, details);
  rn_call_reject(c, &st);
}

/* False: c has failed. */
static bool begin_answer(struct rn_call *c, size_t bytes) {
  const int err = rn_call_begin(c, bytes);
  if (err == RN_ERR_LIMIT)
    rn_call_refuse(c, rn_reason_text(RN_REASON_NO_MEMORY_TO_FINISH));
  return err == RN_OK;
}

void rn_rpc_describe_versions(struct rn_call *c, const struct rn_versions *v) {
  if (!begin_answer(c, v->bytes))
    return;
  for (uint32_t i = 0; i < v->count; i++) {
    (void)rn_call_add(c, v->of[i].text, v->of[i].len);
    (void)rn_call_add(c, "", 1);
  }
}

/* ---- the list ---- */

void rn_rpc_describe_each(const struct rn_call *c, void (*fn)(void *ctx, const struct rn_listed *m),
                          void *ctx) {
  const struct rn_handler *h;
  for (uint32_t place = 0; (h = rn_rpc_methods_next(c->v->methods, &place)) != NULL;) {
    const size_t len = strlen(h->name);
    if (rn_rpc_describe_may(c, h->name, len))
      fn(ctx,
         &(struct rn_listed){ h->kind == RN_HANDLER_UNARY ? RN_LISTED_UNARY : RN_LISTED_STREAM,
                              describer_of(c, h->name, len) != NULL, h->name, len, h->is_absent });
  }
}

static void count_line(void *bytes, const struct rn_listed *m) {
  *(size_t *)bytes += strlen(rn_listed_head(m)) + m->name_bytes + 1;
}

struct lines {
  struct rn_call *c;
  bool has_any;
};

/* Leaves the newline to what follows: the answer's last byte ends the call. */
static void add_line(void *ctx, const struct rn_listed *m) {
  struct lines *l = ctx;
  const char *head = rn_listed_head(m);
  (void)rn_call_add(l->c, "\n", l->has_any);
  (void)rn_call_add(l->c, head, strlen(head));
  (void)rn_call_add(l->c, m->name, m->name_bytes);
  l->has_any = true;
}

static void list(struct rn_call *c) {
  size_t bytes = 0;
  rn_rpc_describe_each(c, count_line, &bytes);
  if (!begin_answer(c, bytes)) /* not empty: it has rpcnet.describe itself */
    return;
  rn_rpc_describe_each(c, add_line, &(struct lines){ .c = c });
  (void)rn_call_add(c, "\n", 1);
}

/* ---- one method ---- */

static bool is_served(const struct rn_call *c, const char *method, size_t len) {
  return rn_rpc_methods_find(c->v->methods, RN_HANDLER_UNARY, method, len) != NULL ||
         rn_rpc_methods_find(c->v->methods, RN_HANDLER_STREAMING, method, len) != NULL;
}

static void reply_mark(struct rn_call *c, const char *method, size_t len) {
  const struct rn_rpc_method *m = rn_rpc_methods_find(c->v->methods, RN_HANDLER_UNARY, method, len);
  const char *mark = m != NULL && m->h->is_idempotent ? RN_MARK_SERVICE : RN_MARK_NONE;
  rn_call_reply(c, mark, strlen(mark));
}

void rn_rpc_describe(struct rn_call *c, const uint8_t *params, size_t params_bytes) {
  const char *method = (const char *)params;
  const size_t len = rn_describe_name_bytes(method, params_bytes);
  if (len == 0) {
    list(c);
    return;
  }
  if (len > RN_WIRE_NAME_BYTES_MAX || !is_served(c, method, len) ||
      !rn_rpc_describe_may(c, method, len)) {
    rn_rpc_describe_unknown(c);
    return;
  }
  const struct rn_handler *describer = describer_of(c, method, len);
  if (len < params_bytes)
    reply_mark(c, method, len);
  else if (describer != NULL)
    rn_rpc_describe_pass(c, describer);
  else
    rn_rpc_describe_plain(c);
}
