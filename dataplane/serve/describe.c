/* dataplane/serve/describe.c: rpcnet.describe on a director, which asks its workers.
 *
 *   about a method   its route's workers get the same question; the first description is the answer
 *   the list         a few workers of each route send theirs. Of each list, the director keeps the
 *                    methods that it would send to that route, and that the client may call
 *
 * The module takes the place of the built-in handler (rpc/describe.h), which still answers for the
 * director's own methods. A fan-out of its own does the asking. In place of a worker's id it gets
 * the pattern of the route, so the answers say by themselves what they are about. */
#include <assert.h>
#include <string.h>

#include "dataplane/serve/director.h"
#include "dataplane/serve/upstream.h"
#include "rpc/describe.h"
#include "rpc/forward/fanout.h"
#include "util/err.h"
#include "util/layout.h"
#include "wire/bincode.h"
#include "wire/context.h"

#define ASKED_PER_ROUTE 4u
#define CALLS           64u
#define ASKS            2048u
#define ANSWER_BYTES    (8u << 20) /* of all workers together */
#define BODY_BYTES      (32u << 20)
#define TIMEOUT_NS      UINT64_C(2000000000)
#define SLOTS           (UINT64_C(2) * RN_DESCRIBE_LINES_MAX)

static_assert(RN_ROUTE_TEXT_MAX <= RN_FANOUT_ID_MAX, "a pattern fits in place of an id");

struct describe {
  struct rn_handler handler;
  struct rn_director *director;
  struct rn_pool *pool;
  struct rn_fanout *fanout;
  struct rn_config_route cfg; /* only its timeout */
  struct rn_fanout_route route;
  uint64_t too_long; /* lib/schema/metrics/describe.def */
  uint32_t rotation; /* so that the next call asks other workers */

  /* The workers for the call that begins. */
  struct rn_fanout_worker chosen[RN_CONFIG_ROUTES_MAX * ASKED_PER_ROUTE];
  uint32_t chosen_count;

  /* The list that is being made. */
  const struct rn_call *asker;
  size_t list_bytes;
  uint32_t lines;
  bool is_full;
  uint32_t line_at[SLOTS]; /* hash set of the lines: the offset in list, plus 1 */
  char list[RN_DESCRIBE_BYTES_MAX];
};

/* The pattern of the route to which the director sends a method. NULL: it sends it nowhere. */
static const char *pattern_for(const struct describe *d, const char *method, size_t len) {
  const uint32_t place = rn_director_route(d->director, method, len);
  return place != RN_ROUTE_NONE ? rn_director_cfg(d->director, place, false)->method : NULL;
}

/* ---- whom to ask ---- */

static bool has_offer(const struct rn_bal_worker *w) {
  return memcmp(&w->offer, &(struct rn_offer){ 0 }, sizeof(w->offer)) != 0;
}

/* Chooses workers of a route. First come workers that announce different methods, because the
 * workers of a route need not be alike. Others make up the number: a worker may be down, or be one
 * that cannot describe itself. method_key 0: for the list. */
static void choose(struct describe *d, uint32_t place, const char *id, uint64_t method_key) {
  const struct rn_worker_set *set = rn_worker_set(rn_director_bal(d->director, place));
  const struct rn_bal_worker *taken[ASKED_PER_ROUTE];
  const uint32_t all = set != NULL ? set->count : 0;
  uint32_t count = 0;
  for (uint32_t i = 0; i < 2 * all && count < ASKED_PER_ROUTE; i++) {
    const struct rn_bal_worker *w = &rn_worker_set_workers(set)[(d->rotation % all + i) % all];
    const bool first_round = i < all;
    bool wanted = (!first_round || has_offer(w)) &&
                  (method_key == 0 || !rn_offer_lacks(&w->offer, method_key));
    for (uint32_t k = 0; k < count && wanted; k++)
      wanted =
          first_round ? memcmp(&taken[k]->offer, &w->offer, sizeof(w->offer)) != 0 : taken[k] != w;
    if (!wanted)
      continue;
    taken[count++] = w;
    d->chosen[d->chosen_count++] = (struct rn_fanout_worker){ id, strlen(id), w->addr };
  }
}

static uint32_t on_count(void *ctx, const struct rn_fanout_route *r) {
  (void)r;
  return ((const struct describe *)ctx)->chosen_count;
}

static void on_worker(void *ctx, const struct rn_fanout_route *r, uint32_t n,
                      struct rn_fanout_worker *out) {
  (void)r;
  *out = ((const struct describe *)ctx)->chosen[n];
}

/* ---- the answers of the workers ---- */

struct answer {
  struct rn_bin_str pattern; /* empty: the question was about one method */
  bool good;
  const char *bytes;
  size_t len;
};

/* Reads the next entry of what the fan-out has encoded. False: there is none. */
static bool next_answer(struct rn_bin_reader *r, struct answer *out) {
  out->pattern = rn_bin_str(r);
  out->good = rn_bin_u32(r) == 0;
  out->len = (size_t)rn_bin_u64(r);
  out->bytes = (const char *)rn_bin_take(r, out->len);
  return r->err == RN_OK;
}

static struct rn_bin_reader answers(const uint8_t *all, size_t len) {
  struct rn_bin_reader r = { .buf = all, .len = len, .str_max = RN_FANOUT_ID_MAX };
  (void)rn_bin_u64(&r); /* their number */
  return r;
}

static bool is_pattern(const char *pattern, struct rn_bin_str other) {
  return pattern != NULL && strlen(pattern) == other.len &&
         memcmp(pattern, other.p, other.len) == 0;
}

/* ---- the list ---- */

/* Adds a line, unless the list has it. */
static void add(struct describe *d, const struct rn_listed *m) {
  const char *head = rn_listed_head(m);
  const size_t head_bytes = strlen(head), bytes = head_bytes + m->name_bytes + 1;
  d->is_full |= d->lines == RN_DESCRIBE_LINES_MAX || bytes > sizeof(d->list) - d->list_bytes;
  if (d->is_full)
    return;
  char *line = d->list + d->list_bytes;
  memcpy(mempcpy(line, head, head_bytes), m->name, m->name_bytes);
  line[bytes - 1] = '\n';
  uint32_t slot = (uint32_t)(rn_bal_key(line, bytes) % SLOTS);
  for (; d->line_at[slot] != 0; slot = (slot + 1) % SLOTS)
    if (memcmp(d->list + d->line_at[slot] - 1, line, bytes) == 0)
      return;
  d->line_at[slot] = (uint32_t)d->list_bytes + 1;
  d->list_bytes += bytes;
  d->lines++;
}

static void add_own(void *ctx, const struct rn_listed *m) {
  if (pattern_for(ctx, m->name, m->name_bytes) == NULL)
    add(ctx, m);
}

/* Adds the methods of one route. If no worker has sent a list, adds the route's pattern. */
static void add_route(struct describe *d, const char *pattern, const uint8_t *all, size_t len) {
  struct rn_bin_reader r = answers(all, len);
  struct rn_listed m;
  bool is_listed = false;
  for (struct answer a; next_answer(&r, &a);) {
    if (!a.good || !is_pattern(pattern, a.pattern) || a.len > RN_DESCRIBE_BYTES_MAX)
      continue;
    is_listed = true;
    size_t pos = 0;
    for (uint32_t n = 0; n < RN_DESCRIBE_LINES_MAX && rn_listed_next(a.bytes, a.len, &pos, &m); n++)
      if (pattern_for(d, m.name, m.name_bytes) == pattern &&
          rn_rpc_describe_may(d->asker, m.name, m.name_bytes))
        add(d, &m);
  }
  m = (struct rn_listed){ RN_LISTED_ROUTE, false, pattern, strlen(pattern), false };
  if (!is_listed && rn_rpc_describe_may(d->asker, m.name, m.name_bytes))
    add(d, &m);
}

static void reply_list(struct describe *d, struct rn_call *c, const uint8_t *all, size_t len) {
  static const char full[] = "Internal error: the workers have too many methods for one list";
  d->asker = c;
  d->list_bytes = d->lines = 0;
  d->is_full = false;
  memset(d->line_at, 0, sizeof(d->line_at));
  rn_rpc_describe_each(c, add_own, d);
  for (uint32_t place = 0; place < RN_DIRECTOR_PLACES; place++) {
    const struct rn_config_route *route = rn_director_cfg(d->director, place, false);
    if (route != NULL)
      add_route(d, route->method, all, len);
  }
  d->too_long += d->is_full;
  if (d->is_full)
    rn_call_error(c, full, sizeof(full) - 1);
  else
    rn_call_reply(c, d->list, d->list_bytes);
}

/* ---- calls ---- */

static void on_answers(void *ctx, struct rn_call *c, const uint8_t *all, size_t len) {
  static const char none[] =
      "No description: the workers of the method's route have none. They may "
      "lack the method, serve it as plain bytes, or use the Rust crate";
  struct rn_bin_reader r = answers(all, len);
  bool has_denial = false;
  for (struct answer a; next_answer(&r, &a);) {
    if (a.pattern.len > 0) {
      reply_list(ctx, c, all, len);
      return;
    }
    if (a.good) {
      rn_call_reply(c, a.bytes, a.len);
      return;
    }
    const enum rpcnet_code code = rn_code_of_text(a.bytes, a.len);
    has_denial |= code != RPCNET_CODE_DEADLINE_EXCEEDED && code != RPCNET_CODE_UNAVAILABLE;
  }
  if (has_denial)
    rn_rpc_describe_none(c, none);
  else
    rn_call_refuse(c, "Connection error: no worker of the method's route has answered");
}

static void ask_for_lists(struct describe *d, struct rn_call *c) {
  for (uint32_t place = 0; place < RN_DIRECTOR_PLACES; place++) {
    const struct rn_config_route *route = rn_director_cfg(d->director, place, false);
    if (route != NULL)
      choose(d, place, route->method, 0);
  }
  if (d->chosen_count > 0)
    rn_rpc_describe_pass(c, &d->route.handler);
  else
    reply_list(d, c, NULL, 0);
}

static void on_request(struct rn_call *c, const uint8_t *params, size_t len) {
  struct describe *d = RN_LIST_ENTRY(rn_call_handler(c), struct describe, handler);
  const char *method = (const char *)params;
  d->chosen_count = 0;
  d->rotation += ASKED_PER_ROUTE;
  if (len == 0) {
    ask_for_lists(d, c);
  } else if (len > RN_WIRE_NAME_BYTES_MAX || pattern_for(d, method, len) == NULL) {
    rn_rpc_describe(c, params, len);
  } else if (!rn_rpc_describe_may(c, method, len)) {
    rn_rpc_describe_unknown(c);
  } else {
    choose(d, rn_director_route(d->director, method, len), "", rn_bal_key(method, len));
    if (d->chosen_count > 0)
      rn_rpc_describe_pass(c, &d->route.handler);
    else if (rn_director_gone_ns(d->director, rn_director_route(d->director, method, len), method,
                                 len) != 0) /* its calls wait, so it must not seem to lack types */
      rn_call_refuse(c, "Connection error: the workers of the method have gone");
    else
      rn_rpc_describe_unknown(c);
  }
}

/* ---- the module ---- */

struct layout {
  struct rn_fanout_limits limits;
  size_t pool, fanout, total;
};

static struct layout layout_of(const struct rn_topo *t) {
  struct layout l = { .limits = { .calls = CALLS,
                                  .asks = ASKS,
                                  .answer_bytes = ANSWER_BYTES,
                                  .body_bytes = BODY_BYTES,
                                  .conns = t->config.limits.connections } };
  size_t at = sizeof(struct describe);
  l.pool = rn_place(&at, rn_upstream_footprint(t));
  l.fanout = rn_place(&at, rn_fanout_footprint(&l.limits));
  l.total = rn_round64(at);
  return l;
}

static size_t footprint(const struct rn_topo *t) {
  return t->config.director.enabled ? layout_of(t).total : 0;
}

static bool is_needed(const struct rn_config *c) { return rn_upstream_is_needed(c, false); }

static int init(void *self, const struct rn_module_env *env, void *shared) {
  static const struct rn_fanout_ops ops = { .count = on_count,
                                            .worker = on_worker,
                                            .answer = on_answers };
  const struct layout l = layout_of(env->topo);
  struct describe *d = self;
  (void)shared;
  d->handler = (struct rn_handler){ .name = RN_DESCRIBE_METHOD, .request = on_request };
  d->director = rn_modules_find(env->modules, &rn_module_director);
  d->cfg.timeout_ns = TIMEOUT_NS;
  d->route.cfg = &d->cfg;
  int err = rn_upstream_init((uint8_t *)self + l.pool, env, ASKS, &d->pool);
  const struct rn_fanout_params params = {
    .limits = l.limits, .quic = env->quic, .pool = d->pool, .ops = &ops, .ctx = d
  };
  if (err == RN_OK)
    err = rn_fanout_init((uint8_t *)self + l.fanout, &params, &d->fanout);
  if (err == RN_OK) /* makes route.handler, which gets its calls from ours */
    err = rn_fanout_serve(d->fanout, env->rpc, RN_DESCRIBE_METHOD, &d->route);
  return err == RN_OK ? rn_rpc_server_replace(env->rpc, &d->handler) : err;
}

static void configure(void *self, const struct rn_module_env *env) {
  rn_upstream_configure(((struct describe *)self)->pool, env, ASKS);
}

static void publish(void *self, struct rn_lcore_stats *out) {
  const struct describe *d = self;
  const struct rn_fanout_stats *s = rn_fanout_stats(d->fanout);
  out->describe = (struct rn_stats_describe){
    .asked = s->asked,
    .unanswered = s->unreached + s->broken + s->late + s->overload + s->too_large,
    .refused = s->errors,
    .too_long = d->too_long,
  };
  rn_upstream_publish(d->pool, out);
}

const struct rn_module rn_module_describe = {
  .name = "rpcnet.describe",
  .footprint = footprint,
  .is_needed = is_needed,
  .init = init,
  .configure = configure,
  .publish = publish,
};
