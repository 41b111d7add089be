/* dataplane/serve/plugins.c: the module that runs the handlers of plugins on an lcore. */
#include "dataplane/serve/plugins_priv.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "util/err.h"
#include "util/layout.h"

#include <stdio.h>
#include <string.h>

#define REPORT_EVERY_NS (10 * RN_NS_PER_S) /* for each method and lcore */

/* ---- slow handlers ---- */

static double ticks_per_ns(const struct plugins *p) { return (double)p->env->tsc_hz / RN_NS_PER_S; }

void plugins_overrun(struct plugin_method *m, uint64_t ticks) {
  struct plugins *p = m->plugins;
  const uint32_t idx = m->decl->plugin_idx;
  const uint64_t now_ns = rn_wheel_now(p->wheel);
  p->stats.over_budget++;
  m->unreported++;
  if (now_ns < m->quiet_until_ns || !rn_control_has_room(p->env->control, 1))
    return;
  const struct rn_msg_plugin_slow slow = {
    .took_ns = (uint64_t)((double)ticks / ticks_per_ns(p)),
    .budget_ns = p->env->topo->config.plugins.load[idx].budget_ns,
    .runs = m->unreported,
  };
  char who[RN_MSG_PLUGIN_SLOW_TAIL_MAX];
  snprintf(who, sizeof(who), "plugin %.64s: method %.160s", plugins_table.plugins[idx].name,
           m->decl->name);
  (void)rn_control_push(p->env->control, RN_MSG_PLUGIN_SLOW, &slow, who, strlen(who));
  m->unreported = 0;
  m->quiet_until_ns = now_ns + REPORT_EVERY_NS;
}

/* ---- the object ---- */

struct layout {
  size_t calls, memory, heap, total;
};

/* A cancelled call keeps its slot until the plugin finishes it, so there are spare slots. */
static uint32_t call_count(const struct rn_topo *t) { return 2 * t->config.limits.calls; }

static struct layout layout_of(const struct rn_topo *t) {
  struct layout l;
  size_t at = sizeof(struct plugins);
  l.calls = rn_place(&at, rn_slab_footprint(sizeof(struct plugin_call), call_count(t)));
  l.memory = rn_place(&at, rn_share_footprint(t->config.limits.connections));
  l.heap = rn_place(&at, rn_heap_footprint(t->config.plugins.memory));
  l.total = rn_round64(at);
  return l;
}

static size_t footprint(const struct rn_topo *t) {
  return t->config.plugins.load_count > 0 ? layout_of(t).total : 0;
}

static int add_method(struct plugins *p, struct plugin_method *m, const struct plugin_decl *d) {
  const uint64_t budget_ns = p->env->topo->config.plugins.load[d->plugin_idx].budget_ns;
  *m = (struct plugin_method){
    .handler = d->unary != NULL ? plugins_unary : plugins_streaming,
    .plugins = p,
    .decl = d,
    .budget_ticks = (uint64_t)((double)budget_ns * ticks_per_ns(p)),
  };
  m->handler.name = d->name;
  m->handler.is_idempotent = d->is_idempotent;
  const int err = rn_rpc_server_add(p->env->rpc, &m->handler);
  if (err != RN_OK)
    rn_error("plugin %s: method %s: %s", plugins_table.plugins[d->plugin_idx].path, d->name,
             err == RN_ERR_EXIST ? "the name is taken by this node" : rn_err_text(err));
  return err;
}

static int init(void *self, const struct rn_module_env *env, void *shared) {
  const struct rn_config *cfg = &env->topo->config;
  const struct layout l = layout_of(env->topo);
  const struct rn_share_config share = { .total = cfg->plugins.memory,
                                         .holders = cfg->limits.connections,
                                         .make_room = rn_quic_make_room,
                                         .ctx = env->quic,
                                         .name = "plugins.memory" };
  struct plugins *p = self;
  uint8_t *mem = self;
  (void)shared;
  p->env = env;
  p->wheel = rn_quic_wheel(env->quic);
  rn_list_init(&p->cancelled);
  rn_list_init(&p->resumed);
  rn_timer_init(&p->deliver, plugins_deliver);
  rn_share_init(mem + l.memory, &share, &p->memory);
  int err =
      rn_slab_init(mem + l.calls, sizeof(struct plugin_call), call_count(env->topo), &p->calls);
  if (err == RN_OK)
    err = rn_heap_init(mem + l.heap, cfg->plugins.memory, &p->heap);
  for (uint32_t i = 0; i < plugins_table.decl_count && err == RN_OK; i++)
    err = add_method(p, &p->methods[i], &plugins_table.decls[i]);
  return err;
}

static void publish(void *self, struct rn_lcore_stats *out) {
  const struct plugins *p = self;
  out->plugins = p->stats;
  out->plugins.methods = plugins_table.decl_count;
  out->plugins.in_flight = rn_slab_in_use(p->calls);
  out->plugins.memory_bytes = p->memory->used;
  out->plugins.ended = p->memory->ended;
  if (p->env->lcore_idx == 0)
    out->plugins.misuse += atomic_load_explicit(&plugins_table.strays, memory_order_relaxed);
}

const struct rn_module rn_module_plugins = {
  .name = "plugins",
  .footprint = footprint,
  .init = init,
  .publish = publish,
};
