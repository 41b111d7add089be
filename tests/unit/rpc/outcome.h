/* tests/unit/rpc/outcome.h: calls of the client in world.h, and their results. */
#pragma once
#include "world.h"

static inline void on_done(void *user, struct rn_rpc_client_call *call,
                           const struct rn_rpc_result *r) {
  (void)call;
  struct outcome *o = user;
  o->done++;
  o->err = r->err;
  o->id = r->id;
  snprintf(o->text, sizeof(o->text), "%s", r->text);
  if (r->data != NULL) {
    o->data = realloc(o->data, r->len + 1);
    memcpy(o->data, r->data, r->len);
    o->len = r->len;
  }
}

static inline void on_item(void *user, struct rn_rpc_client_call *call, const uint8_t *data,
                           size_t len) {
  (void)call;
  struct outcome *o = user;
  o->data = realloc(o->data, o->len + len);
  memcpy(o->data + o->len, data, len);
  o->len += len;
  o->item_at_ns[o->items] = net_now(w->net);
  o->item_lens[o->items++] = len;
  assert_true(o->items < ITEMS_MAX);
}

static const struct rn_rpc_stream_events stream_events = { .item = on_item, .done = on_done };

static inline void clear(struct outcome *o) {
  free(o->data);
  memset(o, 0, sizeof(*o));
}

static inline void call(const char *method, const void *params, size_t len, struct outcome *o) {
  assert_int_equal(rn_rpc_client_call(w->rpc_client, w->client.conn, method, params, len,
                                      31000 * MS, on_done, o, NULL),
                   RN_OK);
}

static inline struct rn_rpc_client_call *stream(const char *method, struct outcome *o) {
  struct rn_rpc_client_call *c;
  assert_int_equal(
      rn_rpc_client_stream(w->rpc_client, w->client.conn, method, 3000 * MS, &stream_events, o, &c),
      RN_OK);
  return c;
}

static inline void expect_result(const char *method, const void *params, size_t len,
                                 const void *want, size_t want_len) {
  struct outcome o = { 0 };
  call(method, params, len, &o);
  run_ms(30);
  assert_int_equal(o.done, 1);
  assert_int_equal(o.err, RN_OK);
  assert_int_equal(o.len, want_len);
  if (want_len > 0)
    assert_memory_equal(o.data, want, want_len);
  clear(&o);
}

static inline void expect_error(const char *method, const void *params, size_t len,
                                const char *want) {
  struct outcome o = { 0 };
  call(method, params, len, &o);
  run_ms(30);
  assert_int_equal(o.done, 1);
  assert_int_equal(o.err, RN_ERR_REFUSED);
  assert_string_equal(o.text, want);
  clear(&o);
}
