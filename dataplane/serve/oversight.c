/* dataplane/serve/oversight.c: the hooks of an lcore's server (rpc/hooks.h). They hold clients to
 * their rates (rpc/rates.h), and put records of calls on a ring (rpc/records.h, topo/calls.h). */
#include <assert.h>
#include <string.h>

#include "dataplane/module.h"
#include "rpc/rates.h"
#include "rpc/records.h"
#include "sys/clock.h"
#include "topo/calls.h"
#include "util/err.h"
#include "util/layout.h"
#include "wire/reason.h"

/* What the two words of a call's note are. */
enum { NOTE_RECORD, NOTE_SEEN };

struct oversight {
  struct rn_rpc_hooks hooks;
  struct rn_rpc_server *rpc;
  const struct rn_config_director *director;
  bool hooked;
  struct rn_records *records;
  struct rn_ring_tx ring;
  struct rn_call_rates rates;
};

/* ---- the hooks ---- */

/* Returns the number of the call's record; 0: it gets none. */
static uint32_t begin_record(struct oversight *o, struct rn_rpc_arrival *a) {
  struct rn_path path;
  if (!rn_records_wants(o->records, &a->context))
    return 0;
  const struct rn_quic_conn *conn = rn_quic_stream_conn(a->s);
  rn_quic_conn_path(conn, &path);
  return rn_records_begin(o->records, a, rn_quic_conn_idx(conn), &path.remote);
}

static bool is_within_rate(struct oversight *o, const struct rn_rpc_arrival *a) {
  const struct rn_context *x = &a->context;
  const struct rn_rate_client client = {
    .addr = &x->caller_addr,
    .names = x->caller_names,
    .names_bytes = (x->has & RN_HAS(CALLER_NAMES)) != 0 ? x->caller_names_bytes : 0,
  };
  return rn_rates_admit(&o->rates, a->method, a->method_bytes, &client, a->begun_ns);
}

static bool admit(void *ctx, struct rn_rpc_arrival *a, struct rn_rpc_refusal *why) {
  struct oversight *o = ctx;
  a->note[NOTE_RECORD] = begin_record(o, a);
  a->note[NOTE_SEEN] = o->records->listening || o->records->makes_spans;
  if (o->rates.count == 0 || is_within_rate(o, a))
    return true;
  *why = (struct rn_rpc_refusal){ .code = rn_reason_code(RN_REASON_RATE_LIMIT),
                                  .text = rn_reason_text(RN_REASON_RATE_LIMIT) };
  return false;
}

static void ended(void *ctx, const struct rn_rpc_arrival *a, const struct rn_rpc_ending *e) {
  struct oversight *o = ctx;
  uint32_t record = (uint32_t)a->note[NOTE_RECORD];
  if (record == 0 && a->note[NOTE_SEEN] == 0 && e->not_run) { /* it was refused before admit */
    struct rn_rpc_arrival refused = *a;
    record = begin_record(o, &refused);
  }
  if (record != 0)
    rn_records_end(o->records, record, e);
}

static bool may_be_early(void *ctx, const char *method, size_t len) {
  return !rn_rates_covers(&((const struct oversight *)ctx)->rates, method, len);
}

/* A server without hooks spends nothing on them. */
static void hook_if_needed(struct oversight *o) {
  const bool needed = o->rates.count > 0 || rn_records_are_busy(o->records);
  if (needed != o->hooked)
    rn_rpc_server_hooks(o->rpc, needed ? &o->hooks : NULL);
  o->hooked = needed;
}

/* ---- the module ---- */

static size_t shared_bytes(const struct rn_topo *t) {
  (void)t;
  return sizeof(struct rn_rate_table);
}

static size_t footprint(const struct rn_topo *t) {
  return rn_round64(sizeof(struct oversight)) + rn_records_footprint(t->config.limits.connections);
}

static uint64_t now_ns(void *ctx) {
  (void)ctx;
  return rn_sys_now_ns();
}

static bool put(void *ctx, const void *record, size_t len, bool is_span) {
  return rn_calls_put(&((struct oversight *)ctx)->ring, record, len, is_span);
}

/* A director cannot know the methods of its workers, but a route may name one in full. */
static bool knows(void *ctx, const char *method, size_t len) {
  const struct oversight *o = ctx;
  if (rn_rpc_server_knows(o->rpc, method, len))
    return true;
  for (uint32_t i = 0; i < o->director->routes_count; i++) {
    const char *name = o->director->routes[i].method;
    if (strlen(name) == len && memcmp(name, method, len) == 0 && strchr(name, '*') == NULL)
      return true;
  }
  return false;
}

static void configure(void *self, const struct rn_module_env *env) {
  struct oversight *o = self;
  const struct rn_config *c = &env->topo->config;
  o->director = &c->director;
  rn_rates_set(&o->rates, o->rates.table, c->rpc.rates, c->rpc.rates_count);
  rn_records_configure(o->records, &c->tracing);
  hook_if_needed(o);
}

/* The lcores are set up one after the other, the first one first. */
static int init(void *self, const struct rn_module_env *env, void *shared) {
  struct oversight *o = self;
  struct rn_records_params p = { .conns = env->topo->config.limits.connections,
                                 .lcore_idx = env->lcore_idx,
                                 .now_ns = now_ns,
                                 .put = put,
                                 .knows = knows,
                                 .ctx = o };
  o->rates.table = shared;
  o->rpc = env->rpc;
  o->hooks = (struct rn_rpc_hooks){
    .admit = admit, .ended = ended, .may_be_early = may_be_early, .ctx = o
  };
  if (env->lcore_idx == 0)
    env->rand(NULL, o->rates.table->key, sizeof(o->rates.table->key));
  env->rand(NULL, p.seed, sizeof(p.seed));
  o->records =
      rn_records_init((uint8_t *)self + rn_round64(sizeof(*o)), &p, &env->topo->config.tracing);
  configure(o, env);
  return rn_topo_calls_tx(env->view, env->lcore_idx, &o->ring);
}

/* A new control process has no readers yet. */
static int message(void *self, const struct rn_msg *m) {
  struct oversight *o = self;
  rn_records_listen(o->records, m->type == RN_MSG_CALLS
                                    ? (struct rn_record_filter){ .slow_ns = m->calls.slow_ns,
                                                                 .errors = m->calls.errors != 0 }
                                    : RN_RECORD_NO_CALLS);
  hook_if_needed(o);
  return RN_OK;
}

static void publish(void *self, struct rn_lcore_stats *out) {
  struct oversight *o = self;
  static_assert(sizeof(out->rates) == sizeof(o->rates.stats) &&
                    sizeof(out->records) == sizeof(o->records->stats),
                "made from the same lists");
  memcpy(&out->rates, &o->rates.stats, sizeof(out->rates));
  memcpy(&out->records, &o->records->stats, sizeof(out->records));
  hook_if_needed(o);
}

const struct rn_module rn_module_oversight = {
  .name = "rates and call records",
  .shared_bytes = shared_bytes,
  .footprint = footprint,
  .init = init,
  .configure = configure,
  .messages = RN_MODULE_WANTS(CALLS) | RN_MODULE_WANTS(CTL_HELLO),
  .message = message,
  .publish = publish,
};
