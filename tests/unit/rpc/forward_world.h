/* tests/unit/rpc/forward_world.h: a simulated director with its workers, and calls of its client.
 * Each test program has its own copy. */
#pragma once
#include "rn_test.h"

#include "harness/director_world.h"
#include "util/err.h"
#include "wire/rpc.h"

#define MS UINT64_C(1000000)

struct outcome {
  int done, err;
  char text[256];
  uint8_t *data; /* the result, or all items one after the other */
  size_t len, cap, items;
};

static struct world_keys world_keys;
static struct director_world *world;

static inline void run_ms(uint64_t ms) {
  net_run(world->net, net_now(world->net) + ms * MS, NULL, NULL);
}

static inline const struct rn_forward_stats *stats(void) {
  return rn_forward_stats(world->dir.forward);
}
static inline const struct rn_rpc_stats *worker_stats(unsigned int i) {
  return rn_rpc_server_stats(world->workers[i].server);
}

static inline void set_there(bool a, bool b, bool c) {
  world->dir.workers[0].there = a;
  world->dir.workers[1].there = b;
  world->dir.workers[2].there = c;
}

/* From now on all that the worker sends is lost. */
static inline void cut_off(unsigned int i) {
  world->workers[i].host->link.holes[0] = (struct net_hole){ net_now(world->net), UINT64_MAX };
}

/* ---- life ---- */

static inline void world_prepare_with(uint32_t workers) {
  world_keys_init(&world_keys);
  world = calloc(1, sizeof(*world));
  director_world_prepare(world, &world_keys, workers, 1);
  world->client.client_limits.body_bytes = 32u << 20;
  world->dir.routes[0] = (struct director_route){ "", { .timeout_ns = 5000 * MS }, { .tries = 3 } };
}

/* Three workers, of which the director may choose the first. */
static inline void world_prepare(void) {
  world_prepare_with(3);
  set_there(true, false, false);
}

/* Every link takes 2 ms each way. */
static inline void world_start(void) {
  assert_true(director_world_start(world, &(struct net_link){ .delay_ns = 2 * MS }, 50 * MS));
  run_ms(30);
}

/* Checks that the test left no call, and that nothing at all is left after the connections are
 * closed. */
static inline int teardown(void **state) {
  (void)state;
  for (uint32_t i = 0; i < world->worker_count; i++)
    world->workers[i].host->link.holes[0] = (struct net_hole){ 0, 0 };
  const char *left = director_world_end(world, 1000 * MS, 60000 * MS);
  if (left != NULL) {
    director_world_print(world);
    fprintf(stderr, "%s\n", left);
  }
  director_world_free(world);
  free(world);
  world_keys_fini(&world_keys);
  return left == NULL ? 0 : -1;
}

/* ---- calls ---- */

static inline void keep(struct outcome *o, const void *data, size_t len) {
  if (o->len + len >= o->cap) { /* under ASan each realloc copies everything */
    o->cap = 2 * (o->len + len) + 1;
    o->data = realloc(o->data, o->cap);
  }
  memcpy(o->data + o->len, data, len);
  o->len += len;
}

static inline void on_done(void *user, struct rn_rpc_client_call *call,
                           const struct rn_rpc_result *r) {
  struct outcome *o = user;
  (void)call;
  o->done++;
  o->err = r->err;
  snprintf(o->text, sizeof(o->text), "%s", r->text);
  if (r->len > 0)
    keep(o, r->data, r->len);
}

static inline void on_item(void *user, struct rn_rpc_client_call *call, const uint8_t *data,
                           size_t len) {
  struct outcome *o = user;
  (void)call;
  o->items++;
  keep(o, data, len);
}

static inline struct rn_rpc_client_call *call(struct outcome *o, const char *method,
                                              const void *params, size_t len) {
  struct rn_rpc_client_call *c;
  assert_int_equal(rn_rpc_client_call(world->client.client, world->conn, method, params, len,
                                      60000 * MS, on_done, o, &c),
                   RN_OK);
  return c;
}

static inline struct rn_rpc_client_call *stream(struct outcome *o, const char *method) {
  static const struct rn_rpc_stream_events ev = { .item = on_item, .done = on_done };
  struct rn_rpc_client_call *c;
  assert_int_equal(
      rn_rpc_client_stream(world->client.client, world->conn, method, 60000 * MS, &ev, o, &c),
      RN_OK);
  return c;
}

static inline void forget(struct outcome *o) {
  free(o->data);
  *o = (struct outcome){ 0 };
}

/* Makes a call whose answer must be its params. */
static inline void echoes(const void *data, size_t len) {
  struct outcome o = { 0 };
  call(&o, "binary_echo", data, len);
  run_ms(400);
  assert_int_equal(o.done, 1);
  assert_string_equal(o.text, "");
  assert_int_equal(o.len, len);
  if (len > 0)
    assert_memory_equal(o.data, data, len);
  forget(&o);
}
