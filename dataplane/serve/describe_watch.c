/* dataplane/serve/describe_watch.c: the stream rpcnet.describe, which tells a gateway for how long
 * the answers of the unary method hold (docs/reference/describe.md).
 *
 *   waiting --the methods have settled: one item--> told --they change--> ending --> the end
 *
 * A watcher is only its call, so the server's limit of calls and its shares apply. */
#include "cluster/balance/worker_set.h"
#include "dataplane/serve/director.h"
#include "util/err.h"
#include "util/layout.h"
#include "wire/describe.h"

/* A method stays in the list for RN_CONFIG_RESTART_NS after its service has gone. */
#define QUIET_NS (RN_CONFIG_RESTART_NS + UINT64_C(1000000000))
/* Not every change is announced, and a client may have moved on to another director. */
#define ROUND_NS UINT64_C(300000000000)
#define STEP     64U /* watchers in one turn */
#define STEP_NS  UINT64_C(100000)

struct watcher {
  struct rn_list node;
  struct rn_call *call;
};
static_assert(sizeof(struct watcher) <= RN_CALL_SCRATCH_BYTES, "it is the call's scratch");

struct watch {
  const struct rn_module_env *env;
  struct rn_handler handler;
  struct rn_timer timer;
  struct rn_list waiting, told, ending;
  uint64_t changed_ns, round_ns, count;
  bool drains;
};

static void run_at(struct watch *w, uint64_t at_ns) {
  rn_wheel_set(rn_quic_wheel(w->env->quic), &w->timer, at_ns);
}

/* A worker without a digest announces no change. */
static bool hears_all_workers(const struct watch *w) {
  struct rn_director *d = rn_modules_find(w->env->modules, &rn_module_director);
  for (uint32_t place = 0; d != NULL && place < RN_DIRECTOR_PLACES; place++) {
    const struct rn_worker_set *set =
        rn_director_cfg(d, place, false) != NULL ? rn_worker_set(rn_director_bal(d, place)) : NULL;
    for (uint32_t i = 0; set != NULL && i < set->count; i++) {
      if (rn_worker_set_workers(set)[i].digest == 0)
        return false;
    }
  }
  return true;
}

static void on_cancel(struct rn_call *c) {
  struct watcher *one = rn_call_scratch(c);
  RN_LIST_ENTRY(rn_call_handler(c), struct watch, handler)->count -= one->call != NULL;
  if (one->call != NULL)
    rn_list_remove(&one->node);
  one->call = NULL;
}

static void enlist(struct watch *w, struct rn_list *list, struct rn_call *c) {
  struct watcher *one = rn_call_scratch(c);
  one->call = c;
  w->count++;
  rn_list_push_back(list, &one->node);
}

/* The list's first call, which is then in no list. */
static struct rn_call *take(struct rn_list *list) {
  struct rn_call *c = RN_LIST_ENTRY(list->next, struct watcher, node)->call;
  on_cancel(c);
  return c;
}

/* A watcher that has no credit for the item is never told, and goes on asking. */
static void tell(struct watch *w, struct rn_call *c) {
  if (rn_call_item(c, RN_DESCRIBE_SETTLED, strlen(RN_DESCRIBE_SETTLED)) != RN_ERR_CLOSED)
    enlist(w, &w->told, c);
}

static void on_timer(struct rn_timer *t) {
  struct watch *w = RN_LIST_ENTRY(t, struct watch, timer);
  const uint64_t now_ns = rn_quic_now(w->env->quic);
  const bool is_quiet = now_ns >= w->changed_ns + QUIET_NS;
  if (now_ns >= w->round_ns) {
    rn_list_append(&w->ending, &w->told);
    rn_list_append(&w->ending, &w->waiting);
    w->round_ns = now_ns + ROUND_NS;
  }
  const bool tells = is_quiet && !rn_list_empty(&w->waiting) && hears_all_workers(w);
  uint32_t left = STEP;
  for (; left > 0 && !rn_list_empty(&w->ending); left--)
    rn_call_end(take(&w->ending));
  for (; left > 0 && tells && !rn_list_empty(&w->waiting); left--)
    tell(w, take(&w->waiting));
  if (left == 0)
    run_at(w, now_ns + STEP_NS);
  else if (!is_quiet && !rn_list_empty(&w->waiting))
    run_at(w, w->changed_ns + QUIET_NS);
  else if (w->count > 0)
    run_at(w, w->round_ns);
}

static void on_open(struct rn_call *c) {
  struct watch *w = RN_LIST_ENTRY(rn_call_handler(c), struct watch, handler);
  if (w->count == 0)
    w->round_ns = rn_quic_now(w->env->quic) + ROUND_NS;
  enlist(w, w->drains ? &w->ending : &w->waiting, c);
  run_at(w, rn_quic_now(w->env->quic));
}

/* ---- the module ---- */

static void configure(void *self, const struct rn_module_env *env) {
  struct watch *w = self;
  w->changed_ns = rn_quic_now(env->quic);
  rn_list_append(&w->ending, &w->told);
  if (w->count > 0)
    run_at(w, w->changed_ns);
}

static int message(void *self, const struct rn_msg *m) {
  struct watch *w = self;
  if (m->type == RN_MSG_CTL_DRAIN) {
    w->drains = true;
    rn_list_append(&w->ending, &w->waiting);
  }
  configure(w, w->env);
  return RN_OK;
}

static size_t footprint(const struct rn_topo *t) {
  (void)t;
  return rn_round64(sizeof(struct watch));
}

static int init(void *self, const struct rn_module_env *env, void *shared) {
  struct watch *w = self;
  (void)shared;
  *w = (struct watch){ .env = env,
                       .handler = { .name = RN_DESCRIBE_METHOD,
                                    .kind = RN_HANDLER_STREAMING,
                                    .open = on_open,
                                    .cancel = on_cancel },
                       .changed_ns = rn_quic_now(env->quic) };
  rn_timer_init(&w->timer, on_timer);
  rn_list_init(&w->waiting);
  rn_list_init(&w->told);
  rn_list_init(&w->ending);
  return rn_rpc_server_add(env->rpc, &w->handler);
}

static void publish(void *self, struct rn_lcore_stats *out) {
  out->describe.watchers = ((const struct watch *)self)->count;
}

const struct rn_module rn_module_describe_watch = {
  .name = "the watch of rpcnet.describe",
  .footprint = footprint,
  .init = init,
  .messages = RN_MODULE_WANTS(WORKERS) | RN_MODULE_WANTS(APP_SERVE) | RN_MODULE_WANTS(APP_FORGET) |
              RN_MODULE_WANTS(APP_LEAVE) | RN_MODULE_WANTS(APP_CLOSE) | RN_MODULE_WANTS(CTL_DRAIN),
  .message = message,
  .configure = configure,
  .publish = publish,
};
