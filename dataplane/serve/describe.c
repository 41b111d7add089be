/* dataplane/serve/describe.c: rpcnet.describe on a director, which asks its workers.
 *
 *   about a method   its route's workers get the same question; a description is the answer
 *   about a mark     the route's own, or else that of a few workers, if they agree
 *   the list         a few workers for each set of methods send theirs. Of each list, the director
 *                    keeps the methods that it would send to that worker, and that the client may
 *                    call
 *
 * The module takes the place of the built-in handler (rpc/describe.h), which still answers for the
 * director's own methods. A fan-out of its own does the asking. For a list, a worker's id is its
 * key in decimal. For a method it is empty. So the answers say what they are about. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "dataplane/serve/director.h"
#include "dataplane/serve/proxy.h"
#include "dataplane/serve/upstream.h"
#include "rpc/describe.h"
#include "rpc/forward/fanout.h"
#include "util/err.h"
#include "util/layout.h"
#include "wire/bincode.h"
#include "wire/context.h"

#define ASKED_ALIKE  4u  /* of the workers that announce the same methods */
#define ASKED_ABOUT  32U /* of those, if none announces the method: as many as its call would try */
#define ASKED_MOST   512u
#define ERROR_PREFIX "Stream error: " /* the fan-out puts it before a worker's text */
#define CALLS        64u
#define ASKS         2048u
#define ANSWER_BYTES (8u << 20) /* of all workers together */
#define BODY_BYTES   (32u << 20)
#define TIMEOUT_NS   UINT64_C(2000000000)
#define SLOTS        (UINT64_C(2) * RN_DESCRIBE_LINES_MAX)

struct describe {
  struct rn_handler handler;
  struct rn_director *director;
  struct rn_proxy *proxy;
  struct rn_pool *pool;
  struct rn_fanout *fanout;
  struct rn_config_route cfg; /* only its timeout */
  struct rn_fanout_route route;
  uint64_t too_long; /* lib/schema/metrics/describe.def */
  uint32_t rotation; /* so that the next call asks other workers */

  /* The workers for the call that begins. */
  const struct rn_bal_worker *chosen[ASKED_MOST];
  uint32_t chosen_count;
  bool is_for_list, is_for_mark, only_connected;
  char id[sizeof("18446744073709551615")];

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

static bool has_offer(const struct rn_bal_worker *w) { return !rn_offer_is_empty(&w->offer); }

/* Workers of version 0.1.2 have no digest, and their filter may hide a difference. */
static bool are_alike(const struct rn_bal_worker *a, const struct rn_bal_worker *b) {
  return a->digest >> 32U == b->digest >> 32U &&
         memcmp(&a->offer, &b->offer, sizeof(a->offer)) == 0 && has_offer(a);
}

/* Whether some[] has w itself, or `enough` workers that announce the same methods. */
static bool stand_for(const struct rn_bal_worker *const *some, uint32_t count,
                      const struct rn_bal_worker *w, uint32_t enough) {
  for (uint32_t i = 0; i < count; i++) {
    if (some[i]->key == w->key || (are_alike(some[i], w) && --enough == 0))
      return true;
  }
  return false;
}

/* NULL: the set, which may be NULL, lacks it. */
static const struct rn_bal_worker *worker_in(const struct rn_worker_set *set, uint64_t key) {
  const uint32_t idx = set != NULL ? rn_worker_set_find(set, key) : 0;
  return set != NULL && idx < set->count ? &rn_worker_set_workers(set)[idx] : NULL;
}

/* Adds workers of a route, until `alike` are chosen for each set of methods. A worker that does not
 * announce its methods stands only for itself. method_key 0: for the list. */
static void choose(struct describe *d, uint32_t place, uint64_t method_key, uint32_t alike) {
  const struct rn_worker_set *set = rn_worker_set(rn_director_bal(d->director, place));
  const struct rn_bal_worker *taken[ASKED_MOST];
  const uint32_t all = set != NULL ? set->count : 0;
  uint32_t count = 0;
  for (uint32_t i = 0; i < d->chosen_count; i++) {
    if (worker_in(set, d->chosen[i]->key) != NULL)
      taken[count++] = d->chosen[i];
  }
  for (uint32_t i = 0; i < all && d->chosen_count < ASKED_MOST; i++) {
    const struct rn_bal_worker *w = &rn_worker_set_workers(set)[(d->rotation % all + i) % all];
    if (d->only_connected && rn_pool_ready(rn_proxy_pool(d->proxy), &w->addr) == 0)
      continue;
    if ((method_key == 0 || !rn_offer_lacks(&w->offer, method_key)) &&
        !stand_for(taken, count, w, alike))
      taken[count++] = d->chosen[d->chosen_count++] = w;
  }
}

static void choose_refusers(struct describe *d, uint32_t place, const char *method, size_t len) {
  const struct rn_worker_set *set = rn_worker_set(rn_director_bal(d->director, place));
  for (uint32_t i = 0; i < RN_PROXY_REFUSERS && d->chosen_count < ASKED_MOST; i++) {
    const struct rn_bal_worker *w = worker_in(set, rn_proxy_refuser(d->proxy, i, method, len));
    if (w != NULL && rn_pool_ready(rn_proxy_pool(d->proxy), &w->addr) > 0 &&
        !stand_for(d->chosen, d->chosen_count, w, UINT32_MAX))
      d->chosen[d->chosen_count++] = w;
  }
}

static void choose_for_list(struct describe *d, uint32_t alike) {
  for (uint32_t place = 0; place < RN_DIRECTOR_PLACES; place++) {
    if (rn_director_cfg(d->director, place, false) != NULL)
      choose(d, place, 0, alike);
  }
}

static uint32_t on_count(void *ctx, const struct rn_fanout_route *r) {
  (void)r;
  return ((const struct describe *)ctx)->chosen_count;
}

static void on_worker(void *ctx, const struct rn_fanout_route *r, uint32_t n,
                      struct rn_fanout_worker *out) {
  struct describe *d = ctx;
  const int len =
      d->is_for_list ? snprintf(d->id, sizeof(d->id), "%" PRIu64, d->chosen[n]->key) : 0;
  (void)r;
  *out = (struct rn_fanout_worker){ d->id, (size_t)len, d->chosen[n]->addr };
}

/* ---- the answers of the workers ---- */

struct answer {
  uint64_t key; /* of the worker; 0: the question was about one method */
  bool good;
  const char *bytes;
  size_t len;
};

static bool begins(const struct answer *a, const char *start) {
  return a->len >= strlen(start) && memcmp(a->bytes, start, strlen(start)) == 0;
}

/* Reads the next entry of what the fan-out has encoded. False: there is none. */
static bool next_answer(struct rn_bin_reader *r, struct answer *out) {
  const struct rn_bin_str id = rn_bin_str(r);
  out->key = 0;
  for (size_t i = 0; i < id.len; i++)
    out->key = 10 * out->key + (uint64_t)(id.p[i] - '0');
  out->good = rn_bin_u32(r) == 0;
  out->len = (size_t)rn_bin_u64(r);
  out->bytes = (const char *)rn_bin_take(r, out->len);
  if (r->err == RN_OK && !out->good && begins(out, ERROR_PREFIX)) {
    out->bytes += strlen(ERROR_PREFIX);
    out->len -= strlen(ERROR_PREFIX);
  }
  return r->err == RN_OK;
}

static struct rn_bin_reader answers(const uint8_t *all, size_t len) {
  struct rn_bin_reader r = { .buf = all, .len = len, .str_max = RN_FANOUT_ID_MAX };
  (void)rn_bin_u64(&r); /* their number */
  return r;
}

/* Whether the error says nothing about the worker's methods. */
static bool is_silence(const struct answer *a) {
  const enum rpcnet_code code = a->good ? RPCNET_CODE_OK : rn_code_of_text(a->bytes, a->len);
  if (code == RPCNET_CODE_UNKNOWN) /* a describer's error may have any other text */
    return begins(a, "Response too large") || begins(a, "Context too large") ||
           begins(a, "Invalid ");
  return !a->good && code != RPCNET_CODE_UNIMPLEMENTED && code != RPCNET_CODE_PERMISSION_DENIED;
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

static void add_list(struct describe *d, const char *pattern, const struct answer *a) {
  struct rn_listed m;
  size_t pos = 0;
  for (uint32_t n = 0; n < RN_DESCRIBE_LINES_MAX && rn_listed_next(a->bytes, a->len, &pos, &m); n++)
    if (pattern_for(d, m.name, m.name_bytes) == pattern &&
        rn_rpc_describe_may(d->asker, m.name, m.name_bytes))
      add(d, &m);
}

static void add_note(struct describe *d, const char *pattern, enum rn_listed_kind kind,
                     bool absent) {
  if (rn_rpc_describe_may(d->asker, pattern, strlen(pattern)))
    add(d, &(struct rn_listed){ kind, false, pattern, strlen(pattern), absent });
}

/* Adds the methods of one route, and the lines that say what may be missing. */
static void add_route(struct describe *d, uint32_t place, const char *pattern,
                      struct rn_bin_reader r) {
  const struct rn_worker_set *set = rn_worker_set(rn_director_bal(d->director, place));
  const struct rn_bal_worker *heard[ASKED_MOST];
  uint32_t count = 0, lists = 0;
  for (struct answer a; next_answer(&r, &a);) {
    const struct rn_bal_worker *w = worker_in(set, a.key);
    if (w == NULL || is_silence(&a))
      continue;
    heard[count++] = w;
    if (a.good && a.len <= RN_DESCRIBE_BYTES_MAX) {
      lists++;
      add_list(d, pattern, &a);
    }
  }
  if (lists == 0 || lists < count)
    add_note(d, pattern, lists == 0 ? RN_LISTED_ROUTE : RN_LISTED_PARTIAL, false);
  if (count == 0)
    add_note(d, pattern, RN_LISTED_ROUTE, true);
  for (uint32_t i = 0; set != NULL && i < set->count; i++) {
    if (!stand_for(heard, count, &rn_worker_set_workers(set)[i], 1)) {
      add_note(d, pattern, RN_LISTED_PARTIAL, true);
      return;
    }
  }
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
      add_route(d, place, route->method, answers(all, len));
  }
  d->too_long += d->is_full;
  if (d->is_full)
    rn_call_error(c, full, sizeof(full) - 1);
  else
    rn_call_reply(c, d->list, d->list_bytes);
}

/* ---- calls ---- */

/* No worker has sent a description. A silent worker may have one. */
static void reply_none(struct rn_call *c, struct rn_bin_reader r) {
  bool has_silent = false, has_plain = false, has_unlisted = false;
  for (struct answer a; next_answer(&r, &a);) {
    const enum rpcnet_code code = rn_code_of_text(a.bytes, a.len);
    if (is_silence(&a))
      has_silent = true;
    else if (code == RPCNET_CODE_UNIMPLEMENTED || code == RPCNET_CODE_PERMISSION_DENIED)
      has_unlisted = true;
    else if (!rn_describe_says_unknown(a.bytes, a.len))
      has_plain = true;
  }
  if (has_plain && !has_silent)
    rn_rpc_describe_none(c, "No description: the workers of the method's route have none");
  else if (has_unlisted && !has_plain)
    rn_rpc_describe_none(c, RN_DESCRIBE_UNKNOWN
                         ", or its workers use the Rust crate or deny " RN_DESCRIBE_METHOD);
  else if (has_silent)
    rn_call_refuse(c, "Connection error: a worker of the method's route has not answered");
  else
    rn_rpc_describe_unknown(c);
}

/* False: a worker cannot tell all its versions, or none has any. */
static bool collect(struct rn_bin_reader r, struct rn_versions *out) {
  for (struct answer a; next_answer(&r, &a);) {
    if (a.good && !rn_versions_are_all(a.bytes, a.len))
      return false;
    for (struct rn_version rest = { a.bytes, a.len }, v; a.good && rn_versions_next(&rest, &v);) {
      if (!rn_versions_add(out, v))
        return false;
    }
  }
  return out->count > 0;
}

/* The answers may also be marks. Its text is NULL if there is no good answer. */
static struct rn_version nearest(struct rn_bin_reader r, uint64_t wanted) {
  struct rn_version best = { 0 };
  uint64_t best_schema = 0;
  for (struct answer a; next_answer(&r, &a);) {
    if (a.good && rn_describe_says(a.bytes, a.len, RN_MARK_NONE))
      return (struct rn_version){ a.bytes, a.len };
    for (struct rn_version rest = { a.bytes, a.len }, v; a.good && rn_versions_next(&rest, &v);) {
      if (best.text != NULL && v.len == best.len && memcmp(v.text, best.text, v.len) == 0)
        continue;
      const uint64_t schema = rn_schema_hash(v.text, v.len);
      if (best.text == NULL || rn_schema_is_nearer(wanted, schema, best_schema)) {
        best = v;
        best_schema = schema;
      }
    }
  }
  return best;
}

static void on_answers(void *ctx, struct rn_call *c, const uint8_t *all, size_t len) {
  struct rn_bin_reader r = answers(all, len);
  struct rn_versions versions = { 0 };
  struct answer first;
  if (next_answer(&r, &first) && first.key != 0) {
    reply_list(ctx, c, all, len);
    return;
  }
  if (rn_rpc_schema(c) == RN_SCHEMA_ALL && collect(answers(all, len), &versions)) {
    rn_rpc_describe_versions(c, &versions);
    return;
  }
  const struct rn_version best = nearest(answers(all, len), rn_rpc_schema(c));
  if (best.text != NULL)
    rn_call_reply(c, best.text, best.len);
  else
    reply_none(c, answers(all, len));
}

/* One worker for each set of methods comes first. It may be down, so a few more follow. */
static void ask_for_lists(struct describe *d, struct rn_call *c) {
  choose_for_list(d, 1);
  choose_for_list(d, ASKED_ALIKE);
  if (d->chosen_count > 0)
    rn_rpc_describe_pass(c, &d->route.handler);
  else
    reply_list(d, c, NULL, 0);
}

static void ask_about(struct describe *d, struct rn_call *c, const char *method, size_t len) {
  const uint32_t place = rn_director_route(d->director, method, len);
  const bool has_gone = rn_director_gone_ns(d->director, place, method, len) != 0;
  bool is_announced = false;
  if (d->is_for_mark) { /* a lost call should not wait for the worker that has lost it */
    d->only_connected = true;
    choose(d, place, rn_bal_key(method, len), ASKED_ALIKE);
    d->only_connected = false;
  }
  /* A version can be called before gossip tells of it, so a question about one goes to all. */
  if (d->chosen_count == 0)
    choose(d, place, rn_bal_key(method, len), rn_rpc_schema(c) != 0 ? ASKED_MOST : ASKED_ALIKE);
  for (uint32_t i = 0; i < d->chosen_count; i++)
    is_announced |= has_offer(d->chosen[i]);
  /* A service takes calls before gossip tells of it. */
  if (!is_announced && !has_gone && !d->is_for_mark)
    choose(d, place, 0, ASKED_ABOUT);
  if (rn_rpc_schema(c) != 0)
    choose_refusers(d, place, method, len);
  if (d->is_for_mark && rn_director_cfg(d->director, place, false)->idempotent)
    rn_call_reply(c, RN_MARK_ROUTE, strlen(RN_MARK_ROUTE));
  else if (d->chosen_count > 0)
    rn_rpc_describe_pass(c, &d->route.handler);
  else if (has_gone && !d->is_for_mark) /* its calls wait, so it must not seem to lack types */
    rn_call_refuse(c, "Connection error: the workers of the method have gone");
  else
    rn_rpc_describe_unknown(c);
}

static void on_request(struct rn_call *c, const uint8_t *params, size_t params_bytes) {
  struct describe *d = RN_LIST_ENTRY(rn_call_handler(c), struct describe, handler);
  const char *method = (const char *)params;
  const size_t len = rn_describe_name_bytes(method, params_bytes);
  d->rotation += d->chosen_count;
  d->chosen_count = 0;
  d->is_for_list = len == 0;
  d->is_for_mark = len < params_bytes;
  if (len == 0) {
    ask_for_lists(d, c);
  } else if (len > RN_WIRE_NAME_BYTES_MAX || pattern_for(d, method, len) == NULL) {
    rn_rpc_describe(c, params, params_bytes);
  } else if (!rn_rpc_describe_may(c, method, len)) {
    rn_rpc_describe_unknown(c);
  } else {
    ask_about(d, c, method, len);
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
  d->proxy = rn_modules_find(env->modules, &rn_module_proxy);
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
