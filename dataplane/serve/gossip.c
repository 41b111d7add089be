/* dataplane/serve/gossip.c: passes gossip between an lcore's peers (lib/rpc/gossip.h) and
 * rpcnet-control (the rings). */
#include "dataplane/module.h"
#include "dataplane/serve/builtin.h"
#include "rpc/gossip.h"
#include "util/err.h"
#include "wire/swim.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* Requests that wait for control. Those of one round of the cluster do not come at once, but spread
 * over the round's interval. */
#define HEARD_MAX 1024u
#define ASKS_MAX  256u /* control has at most RN_CLUSTER_ASKS_MAX, 128, open */

/* A node sends requests to at most 40 others in each round (cluster/cluster.h). Connections that
 * were used in the last minute stay open. */
#define CONNS      256u
#define IDLE_NS    UINT64_C(60000000000)
#define CONNECT_NS UINT64_C(1000000000)
#define BACKOFF_NS UINT64_C(100000000)
/* A seed with a crowd of new clients may need seconds for a handshake. */
#define CONNECT_DOUBLINGS 2u

struct relay {
  const struct rn_module_env *env;
  struct rn_builtin_info *info;
  struct rn_gossip *gossip;
  struct rn_pool *pool;
};

/* ---- to control ---- */

static int on_heard(void *ctx, uint64_t number, const struct rn_addr *from, const uint8_t *msg,
                    size_t len) {
  struct rn_control_ring *control = ((struct relay *)ctx)->env->control;
  const struct rn_msg_gossip_heard m = { .number = number, .from = *from };
  return rn_control_has_room(control, 1)
             ? rn_control_push(control, RN_MSG_GOSSIP_HEARD, &m, msg, len)
             : RN_ERR_LIMIT;
}

static void say_what_came(struct relay *r, uint32_t id, int status, const uint8_t *msg,
                          size_t len) {
  const struct rn_msg_gossip_came m = { .id = id, .status = status };
  rn_control_push(r->env->control, RN_MSG_GOSSIP_CAME, &m, msg, len);
}

static void on_answered(void *ctx, uint32_t id, const uint8_t *msg, size_t len) {
  say_what_came(ctx, id, RN_OK, msg, len);
}

static void on_failed(void *ctx, uint32_t id, int why) { say_what_came(ctx, id, why, NULL, 0); }

/* ---- from control ---- */

static int take_self(struct relay *r, const struct rn_msg *m) {
  struct rn_swim_update u;
  size_t used;
  r->info->cluster_size = m->gossip_self.alive;
  if (m->tail_bytes > 0 && rn_swim_update_get(m->tail, m->tail_bytes, &u, &used) == RN_OK)
    snprintf(r->info->label, sizeof(r->info->label), "%.*s", (int)u.node_id.len, u.node_id.p);
  return rn_gossip_self(r->gossip, m->tail, m->tail_bytes);
}

static int message(void *self, const struct rn_msg *m) {
  struct relay *r = self;
  switch (m->type) {
  case RN_MSG_GOSSIP_SELF:
    return take_self(r, m);
  case RN_MSG_GOSSIP_ASK:
    rn_gossip_ask(r->gossip, m->gossip_ask.id, &m->gossip_ask.to, m->gossip_ask.wait_ns, m->tail,
                  m->tail_bytes);
    return RN_OK;
  case RN_MSG_GOSSIP_REPLY:
    (void)rn_gossip_answer(r->gossip, m->gossip_reply.number, m->tail, m->tail_bytes);
    return RN_OK;
  default: /* CTL_HELLO: forget the requests of the previous control process */
    rn_gossip_forget(r->gossip);
    return RN_OK;
  }
}

/* ---- the module ---- */

static const struct rn_pool_limits pool_limits = { .conns = CONNS, .peers = CONNS };

static struct rn_gossip_limits gossip_limits(const struct rn_topo *t) {
  return (struct rn_gossip_limits){ .heard = HEARD_MAX,
                                    .asks = ASKS_MAX,
                                    .conns = t->config.limits.connections };
}

struct layout {
  size_t pool, gossip, total;
};

static struct layout layout_of(const struct rn_topo *t) {
  struct layout l;
  const struct rn_gossip_limits lim = gossip_limits(t);
  l.pool = (sizeof(struct relay) + 63) & ~(size_t)63;
  l.gossip = l.pool + rn_pool_footprint(&pool_limits);
  l.total = l.gossip + rn_gossip_footprint(&lim);
  return l;
}

static size_t footprint(const struct rn_topo *t) {
  return t->config.cluster.enabled ? layout_of(t).total : 0;
}

static struct rn_pool_config pool_config(const struct rn_config_cluster *c) {
  return (struct rn_pool_config){ .conns_per_peer = 1,
                                  .waiters = CONNS,
                                  .dial_timeout_ns = CONNECT_NS,
                                  .dial_doublings = CONNECT_DOUBLINGS,
                                  .idle_timeout_ns = IDLE_NS,
                                  .keep_alive_ns = c->ping_interval_ns,
                                  .backoff_first_ns = BACKOFF_NS,
                                  .backoff_most_ns = 64 * BACKOFF_NS,
                                  .server_name = c->server_name,
                                  .small_datagrams = true };
}

static struct rn_gossip_config gossip_config(const struct rn_config_cluster *c) {
  return (struct rn_gossip_config){ .ping_ns = c->ping_interval_ns,
                                    .peers = c->peers,
                                    .peer_count = c->peers_count };
}

static int init(void *self, const struct rn_module_env *env, void *shared) {
  const struct rn_config_cluster *c = &env->topo->config.cluster;
  const struct rn_gossip_limits lim = gossip_limits(env->topo);
  const struct rn_gossip_config cfg = gossip_config(c);
  const struct rn_gossip_io io = {
    .heard = on_heard, .answered = on_answered, .failed = on_failed, .ctx = self
  };
  struct rn_pool_params pool = { .limits = pool_limits,
                                 .config = pool_config(c),
                                 .quic = env->quic,
                                 .local = env->source,
                                 .ctx = env->source_ctx };
  uint8_t *base = self;
  struct relay *r = self;
  const struct layout l = layout_of(env->topo);
  (void)shared;
  r->env = env;
  r->info = rn_modules_find(env->modules, &rn_module_builtin);
  env->rand(NULL, pool.hash_key, sizeof(pool.hash_key));
  int err = rn_pool_init(base + l.pool, &pool, &r->pool);
  return err == RN_OK
             ? rn_gossip_init(base + l.gossip, &lim, &cfg, &io, env->rpc, r->pool, &r->gossip)
             : err;
}

static void configure(void *self, const struct rn_module_env *env) {
  const struct relay *r = self;
  const struct rn_pool_config pool = pool_config(&env->topo->config.cluster);
  const struct rn_gossip_config cfg = gossip_config(&env->topo->config.cluster);
  int err = rn_pool_configure(r->pool, &pool);
  RN_ASSERT(err == RN_OK); /* the configuration was checked */
  rn_gossip_configure(r->gossip, &cfg);
}

static void publish(void *self, struct rn_lcore_stats *out) {
  const struct rn_gossip_stats *s = rn_gossip_stats(((struct relay *)self)->gossip);
  static_assert(sizeof(*s) == sizeof(out->gossip), "made from the same list");
  memcpy(&out->gossip, s, sizeof(*s));
}

const struct rn_module rn_module_gossip = {
  .name = "gossip",
  .footprint = footprint,
  .init = init,
  .messages = RN_MODULE_WANTS(GOSSIP_REPLY) | RN_MODULE_WANTS(GOSSIP_ASK) |
              RN_MODULE_WANTS(GOSSIP_SELF) | RN_MODULE_WANTS(CTL_HELLO),
  .message = message,
  .configure = configure,
  .publish = publish,
};
