/* dataplane/serve/call_all.c */
#include "dataplane/serve/call_all.h"

#include <assert.h>
#include <string.h>

#include "dataplane/serve/upstream.h"
#include "util/err.h"

#define CALLS_MAX  1024u
#define ASKS_MAX   16384u /* workers asked at a time: 16 calls of the largest route */
#define ANSWER_MAX (16u << 20)
#define ANSWER_MIN 1024u
#define BODY_BYTES (64u << 20)

static_assert(RN_BAL_ID_MAX <= RN_FANOUT_ID_MAX, "names of workers fit");
static_assert(ASKS_MAX >= RN_DIRECTOR_WORKERS, "each of them can be asked");

struct rn_call_all {
  const struct rn_module_env *env;
  struct rn_director *director;
  struct rn_pool *pool;
  struct rn_fanout *fanout;
  struct rn_fanout_route routes[RN_DIRECTOR_PLACES]; /* by their places at the director */
  bool is_served[RN_DIRECTOR_PLACES];
};

/* ---- what the fan-out asks ---- */

static const struct rn_worker_set *workers_of(const struct rn_call_all *a,
                                              const struct rn_fanout_route *r) {
  return rn_worker_set(rn_director_bal(a->director, (uint32_t)(r - a->routes)));
}

static uint32_t on_count(void *ctx, const struct rn_fanout_route *r) {
  const struct rn_worker_set *snapshot = workers_of(ctx, r);
  return snapshot != NULL ? snapshot->count : 0;
}

static bool on_awaits(void *ctx, const struct rn_fanout_route *r) {
  const struct rn_call_all *a = ctx;
  const uint64_t gone_ns = rn_director_gone_ns(a->director, (uint32_t)(r - a->routes),
                                               r->cfg->method, strlen(r->cfg->method));
  return gone_ns != 0 &&
         rn_wheel_now(rn_pool_wheel(a->pool)) - gone_ns < a->env->topo->config.director.grace_ns;
}

static void on_worker(void *ctx, const struct rn_fanout_route *r, uint32_t n,
                      struct rn_fanout_worker *out) {
  const struct rn_worker_set *snapshot = workers_of(ctx, r);
  const struct rn_bal_worker *w = &rn_worker_set_workers(snapshot)[n];
  *out = (struct rn_fanout_worker){ rn_worker_set_text(snapshot, w), w->text_len, w->addr };
}

static const struct rn_fanout_ops ops = { .count = on_count,
                                          .awaits = on_awaits,
                                          .worker = on_worker };

/* ---- the object ---- */

static uint32_t at_most(uint64_t value, uint32_t most) {
  return value < most ? (uint32_t)value : most;
}

static struct rn_fanout_limits fanout_limits(const struct rn_topo *t) {
  return (struct rn_fanout_limits){ .calls = at_most(t->config.limits.calls, CALLS_MAX),
                                    .asks = ASKS_MAX,
                                    .answer_bytes = ANSWER_MAX,
                                    .body_bytes = BODY_BYTES,
                                    .conns = t->config.limits.connections };
}

struct layout {
  size_t pool, fanout, total;
};

static struct layout layout_of(const struct rn_topo *t) {
  struct layout l;
  const struct rn_fanout_limits fl = fanout_limits(t);
  l.pool = (sizeof(struct rn_call_all) + 63) & ~(size_t)63;
  l.fanout = l.pool + rn_upstream_footprint(t);
  l.total = l.fanout + rn_fanout_footprint(&fl);
  return l;
}

size_t rn_call_all_footprint(const struct rn_topo *t) {
  return t->config.director.enabled ? layout_of(t).total : 0;
}

/* The RPC server refuses an answer above its own limit, so the fan-out keeps to that limit. */
static void limit_answers(struct rn_call_all *a) {
  const uint32_t most = at_most(a->env->topo->config.rpc.max_response_bytes, ANSWER_MAX);
  rn_fanout_configure(a->fanout, most > ANSWER_MIN ? most : ANSWER_MIN);
}

static void serve(struct rn_call_all *a, uint32_t place, const struct rn_config_route *cfg) {
  struct rn_fanout_route *r = &a->routes[place];
  *r = (struct rn_fanout_route){ .cfg = cfg, .in_flight = rn_director_share(a->director, place) };
  int err = rn_fanout_serve(a->fanout, a->env->rpc, cfg->method, r);
  RN_ASSERT(err == RN_OK); /* METHODS in setup.c has room */
}

/* Serves the configuration's routes with call_all, and no others. Old routes are removed first,
 * because a new route may have the same method. */
static void take_routes(struct rn_call_all *a) {
  const struct rn_config_route *cfg[RN_DIRECTOR_PLACES];
  for (uint32_t i = 0; i < RN_DIRECTOR_PLACES; i++) {
    cfg[i] = rn_director_cfg(a->director, i, true);
    if (cfg[i] == NULL && a->is_served[i])
      (void)rn_rpc_server_remove(a->env->rpc, &a->routes[i].handler);
  }
  for (uint32_t i = 0; i < RN_DIRECTOR_PLACES; i++) {
    if (cfg[i] != NULL && !a->is_served[i])
      serve(a, i, cfg[i]);
    a->is_served[i] = cfg[i] != NULL;
  }
}

int rn_call_all_init(void *mem, const struct rn_module_env *env, struct rn_director *director,
                     struct rn_call_all **out) {
  if (rn_call_all_footprint(env->topo) == 0)
    return RN_ERR_INVAL;
  const struct layout l = layout_of(env->topo);
  uint8_t *base = mem;
  struct rn_call_all *a = mem;
  *a = (struct rn_call_all){ .env = env, .director = director };
  int err = rn_upstream_init(base + l.pool, env, ASKS_MAX, &a->pool);
  const struct rn_fanout_params fp = {
    .limits = fanout_limits(env->topo), .quic = env->quic, .pool = a->pool, .ops = &ops, .ctx = a
  };
  if (err == RN_OK)
    err = rn_fanout_init(base + l.fanout, &fp, &a->fanout);
  if (err != RN_OK)
    return err;
  limit_answers(a);
  take_routes(a);
  *out = a;
  return RN_OK;
}

struct rn_fanout *rn_call_all_fanout(struct rn_call_all *a) { return a->fanout; }

void rn_call_all_changed(struct rn_call_all *a, uint32_t place) {
  if (a->is_served[place])
    rn_upstream_revive(a->pool, workers_of(a, &a->routes[place]));
}

int rn_call_all_check(const struct rn_call_all *a) {
  return rn_pool_check(a->pool) == RN_OK ? rn_fanout_check(a->fanout) : RN_ERR_STATE;
}

/* ---- the module ---- */

static bool is_needed(const struct rn_config *c) { return rn_upstream_is_needed(c, true); }

static int init(void *self, const struct rn_module_env *env, void *shared) {
  struct rn_call_all *a;
  (void)shared;
  return rn_call_all_init(self, env, rn_modules_find(env->modules, &rn_module_director), &a);
}

/* Takes the configuration that the director has taken, with its routes. */
static void configure(void *self, const struct rn_module_env *env) {
  struct rn_call_all *a = self;
  rn_upstream_configure(a->pool, env, ASKS_MAX);
  limit_answers(a);
  take_routes(a);
}

/* WORKERS: the director module has handled the message already. */
static int message(void *self, const struct rn_msg *m) {
  const struct rn_call_all *a = self;
  const uint32_t place = rn_director_changed(a->director, m);
  if (place != RN_ROUTE_NONE)
    rn_call_all_changed(self, place);
  return RN_OK;
}

static void publish(void *self, struct rn_lcore_stats *out) {
  const struct rn_call_all *a = self;
  const struct rn_fanout_stats *s = rn_fanout_stats(a->fanout);
  static_assert(sizeof(*s) == sizeof(out->call_all), "made from the same list");
  memcpy(&out->call_all, s, sizeof(*s));
  rn_upstream_publish(a->pool, out);
}

const struct rn_module rn_module_call_all = {
  .name = "calls to every worker",
  .footprint = rn_call_all_footprint,
  .is_needed = is_needed,
  .init = init,
  .messages = RN_MODULE_WANTS(WORKERS),
  .message = message,
  .configure = configure,
  .publish = publish,
};
