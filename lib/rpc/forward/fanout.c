/* lib/rpc/forward/fanout.c: memory, clients' calls and their answers. */
#include "config/config.h"
#include "rpc/flow/reset.h"
#include "rpc/forward/fanout_priv.h"
#include "util/err.h"
#include "util/layout.h"
#include "wait/queue.h"
#include "wire/bincode.h"
#include "wire/reason.h"

#include <string.h>

#define CALLS_MAX      (1u << 16)
#define ASKS_MAX       (1u << 20)
#define ANSWER_MIN     1024u
#define SIZE_CAP       ((size_t)1 << 30)
#define BLOCK_BYTES    256u
#define VEC_HEAD_BYTES 8u

/* ---- memory ---- */

struct layout {
  size_t client, calls, asks, bodies, out, shares[3], total, region;
};

static bool limits_ok(const struct rn_fanout_limits *lim) {
  return lim->calls >= 1 && lim->calls <= CALLS_MAX && lim->asks >= 1 && lim->asks <= ASKS_MAX &&
         lim->answer_bytes >= ANSWER_MIN && lim->answer_bytes <= SIZE_CAP &&
         lim->body_bytes >= 65536 && lim->body_bytes <= 2 * SIZE_CAP && lim->conns >= 1;
}

static struct rn_rpc_client_limits client_limits(const struct rn_fanout_limits *lim) {
  return (struct rn_rpc_client_limits){ .calls = lim->asks, .body_bytes = lim->body_bytes };
}

static struct layout layout_of(const struct rn_fanout_limits *lim) {
  struct layout l;
  const struct rn_rpc_client_limits cl = client_limits(lim);
  size_t at = sizeof(struct rn_fanout);
  l.region = (lim->body_bytes + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
  l.client = rn_place(&at, rn_rpc_client_footprint(&cl));
  l.calls = rn_place(&at, rn_slab_footprint(sizeof(struct fan), lim->calls));
  l.asks = rn_place(&at, rn_slab_footprint(sizeof(struct fan_ask), lim->asks));
  l.bodies = rn_place(&at, rn_buddy_footprint(l.region, BLOCK_BYTES));
  l.out = rn_place(&at, lim->answer_bytes);
  for (size_t i = 0; i < 3; i++)
    l.shares[i] = rn_place(&at, rn_share_footprint(lim->conns));
  l.total = rn_round64(at);
  return l;
}

size_t rn_fanout_footprint(const struct rn_fanout_limits *lim) {
  return limits_ok(lim) ? layout_of(lim).total : 0;
}

/* ---- events of workers' streams ---- */

static void on_closed(void *owner, struct rn_quic_stream *s) {
  rn_pool_stream_closed(rn_quic_stream_conn(s));
  rn_rpc_client_stream_closed(owner, s);
}

/* One dead worker must not hold up the results of the others. */
static void on_silent(void *owner, struct rn_quic_stream *s, bool may_fail) {
  if (may_fail)
    rn_rpc_client_stream_reset(owner, s, rn_reset_code(RN_REASON_FWD_BROKEN));
}

/* No stop event: the worker's answer tells what became of the request. */
static const struct rn_quic_stream_events worker_streams = { .data = rn_rpc_client_stream_data,
                                                             .reset = rn_rpc_client_stream_reset,
                                                             .writable =
                                                                 rn_rpc_client_stream_writable,
                                                             .silent = on_silent,
                                                             .closed = on_closed };

int rn_fanout_init(void *mem, const struct rn_fanout_params *p, struct rn_fanout **out) {
  if (!limits_ok(&p->limits) || p->quic == NULL || p->pool == NULL || p->ops == NULL)
    return RN_ERR_INVAL;
  const struct rn_rpc_client_limits cl = client_limits(&p->limits);
  const struct layout l = layout_of(&p->limits);
  uint8_t *base = mem;
  struct rn_fanout *f = mem;
  *f = (struct rn_fanout){ .quic = p->quic,
                           .pool = p->pool,
                           .ops = p->ops,
                           .ctx = p->ctx,
                           .lim = p->limits,
                           .answer_bytes = p->limits.answer_bytes,
                           .out = base + l.out };
  int err = rn_rpc_client_init(base + l.client, &cl, p->limits.answer_bytes, rn_quic_wheel(p->quic),
                               &f->client);
  if (err != RN_OK)
    return err;
  rn_slab_init(base + l.calls, sizeof(struct fan), p->limits.calls, &f->slab);
  rn_slab_init(base + l.asks, sizeof(struct fan_ask), p->limits.asks, &f->asks);
  rn_buddy_init(base + l.bodies, l.region, BLOCK_BYTES, &f->bodies);
  rn_list_init(&f->fans);
  struct rn_share **const shares[] = { &f->call_share, &f->ask_share, &f->body_share };
  const uint64_t totals[] = { p->limits.calls, p->limits.asks, p->limits.body_bytes };
  static const char *const names[] = { "the calls to every worker",
                                       "the questions of calls to every worker",
                                       "the answers of calls to every worker" };
  for (size_t i = 0; i < 3; i++) {
    const struct rn_share_config cfg = { .total = totals[i],
                                         .holders = p->limits.conns,
                                         .make_room = rn_quic_make_room,
                                         .ctx = p->quic,
                                         .name = names[i] };
    rn_share_init(base + l.shares[i], &cfg, shares[i]);
  }
  rn_pool_own(p->pool, &worker_streams, f);
  *out = f;
  return RN_OK;
}

void rn_fanout_configure(struct rn_fanout *f, size_t answer_bytes) {
  RN_ASSERT(answer_bytes >= ANSWER_MIN && answer_bytes <= f->lim.answer_bytes);
  f->answer_bytes = answer_bytes;
  rn_rpc_client_configure(f->client, answer_bytes);
}

/* ---- refused calls ---- */

static void fanout_refuse(struct rn_fanout *f, struct rn_call *c, enum rn_reason why,
                          uint64_t *counter) {
  ++*counter;
  f->stats.errors++;
  rn_call_refuse(c, rn_reason_text(why));
}

static void refuse_overloaded(struct rn_fanout *f, struct rn_call *c) {
  fanout_refuse(f, c, RN_REASON_FWD_ALL_OVERLOAD, &f->stats.errors_overload);
}

/* ---- clients' calls ---- */

/* Takes an object for c. NULL: none is left, or the connection has used up its share. */
static struct fan *fan_new(struct rn_fanout *f, struct rn_fanout_route *r, struct rn_call *c) {
  const uint32_t holder = rn_quic_conn_idx(rn_call_conn(c));
  struct fan *k = rn_share_may(f->call_share, holder, 1) ? rn_slab_take(f->slab) : NULL;
  if (k == NULL) {
    f->stats.call_limit++;
    return NULL;
  }
  *k = (struct fan){ .f = f,
                     .route = r,
                     .call = c,
                     .bytes = VEC_HEAD_BYTES,
                     .holder = holder,
                     .begun_ns = rn_call_now(c) };
  rn_list_init(&k->asks);
  rn_list_push_back(&f->fans, &k->node);
  rn_share_add(f->call_share, holder, 1);
  if (r->in_flight != NULL)
    rn_share_add(r->in_flight, holder, 1);
  f->stats.in_flight++;
  return k;
}

static void fan_free(struct fan *k) {
  struct rn_fanout *f = k->f;
  while (!rn_list_empty(&k->asks))
    ask_free(RN_LIST_ENTRY(k->asks.next, struct fan_ask, node));
  rn_list_remove(&k->node);
  rn_share_give(f->call_share, k->holder, 1);
  if (k->route->in_flight != NULL)
    rn_share_give(k->route->in_flight, k->holder, 1);
  f->stats.in_flight--;
  rn_slab_give(f->slab, k);
}

/* Bincode: the count, then for each worker its id, the Result's tag (0: Ok) and the result or error
 * text. */
static size_t encode(const struct fan *k) {
  const struct rn_fanout *f = k->f;
  struct rn_bin_writer w = { .buf = f->out, .cap = f->lim.answer_bytes };
  uint64_t count = 0;
  for (const struct rn_list *n = k->asks.next; n != &k->asks; n = n->next)
    count++;
  rn_bin_put_u64(&w, count);
  for (const struct rn_list *n = k->asks.next; n != &k->asks; n = n->next) {
    const struct fan_ask *a = RN_LIST_ENTRY(n, struct fan_ask, node);
    rn_bin_put_str(&w, a->id, a->id_bytes);
    rn_bin_put_u32(&w, !a->good);
    rn_bin_put_str(&w, (const char *)a->answer, a->answer_bytes);
  }
  RN_ASSERT(w.err == RN_OK && w.len <= k->bytes); /* ask_room() bytes were reserved for each */
  return w.len;
}

void fan_settle(struct fan *k) {
  struct rn_fanout *f = k->f;
  if (--k->pending > 0)
    return;
  struct rn_call *c = k->call;
  const size_t len = encode(k);
  f->stats.answered++;
  fan_free(k);
  if (f->ops->answer != NULL)
    f->ops->answer(f->ctx, c, f->out, len);
  else
    rn_call_reply(c, f->out, len);
}

/* Runs fn on each ask. `pending` is one higher meanwhile, so that fn cannot free k by settling the
 * last ask. */
static void for_each_ask(struct fan *k, void (*fn)(struct fan_ask *a)) {
  k->pending++;
  for (struct rn_list *n = k->asks.next; n != &k->asks; n = n->next)
    fn(RN_LIST_ENTRY(n, struct fan_ask, node));
  fan_settle(k);
}

/* Adds an ask for each worker of the route. RN_OK; RN_ERR_TOOBIG: their ids do not fit in an
 * answer; RN_ERR_LIMIT. */
static int add_workers(struct fan *k, uint32_t count) {
  struct rn_fanout *f = k->f;
  struct rn_fanout_worker w;
  if (count > rn_slab_free_count(f->asks) || !rn_share_may(f->ask_share, k->holder, count)) {
    f->stats.ask_limit++;
    return RN_ERR_LIMIT;
  }
  for (; k->pending < count; k->pending++) {
    f->ops->worker(f->ctx, k->route, k->pending, &w);
    const size_t bytes = ask_room(w.id_bytes);
    if (k->bytes + bytes > f->answer_bytes)
      return RN_ERR_TOOBIG;
    if (!ask_add(k, &w)) {
      f->stats.ask_limit++;
      return RN_ERR_LIMIT;
    }
    k->bytes += bytes;
  }
  return RN_OK;
}

/* Asks the workers of a call that has no asks yet, or lets it wait for the first one. */
static void fanout_begin(struct fan *k) {
  struct rn_fanout *f = k->f;
  struct rn_call *c = k->call;
  const uint64_t due_ns = k->timeout_ns != 0 ? k->begun_ns + k->timeout_ns : UINT64_MAX;
  const uint32_t count = f->ops->count(f->ctx, k->route);
  if (count == 0 && rn_call_now(c) + RN_QUEUE_LOOK_NS < due_ns && f->ops->awaits != NULL &&
      f->ops->awaits(f->ctx, k->route)) {
    rn_call_timer(c, rn_call_now(c) + RN_QUEUE_LOOK_NS);
    return;
  }
  const int err = count > 0 ? add_workers(k, count) : RN_ERR_NOENT;
  if (err == RN_OK) {
    if (k->timeout_ns != 0)
      rn_call_timer(c, due_ns);
    for_each_ask(k, ask_begin);
    return;
  }
  fan_free(k);
  if (err == RN_ERR_NOENT)
    fanout_refuse(f, c, RN_REASON_FWD_ALL_NO_WORKER, &f->stats.errors_no_worker);
  else if (err == RN_ERR_TOOBIG)
    fanout_refuse(f, c, RN_REASON_FWD_ALL_WORKERS, &f->stats.errors_workers);
  else
    refuse_overloaded(f, c);
}

static struct rn_fanout_route *route_of(const struct rn_call *c) {
  return RN_LIST_ENTRY(rn_call_handler(c), struct rn_fanout_route, handler);
}

static void on_request(struct rn_call *c, const uint8_t *params, size_t len) {
  struct rn_fanout_route *r = route_of(c);
  struct rn_fanout *f = r->fanout;
  const uint32_t holder = rn_quic_conn_idx(rn_call_conn(c));
  f->stats.calls++;
  if (r->in_flight != NULL && !rn_share_may(r->in_flight, holder, 1)) {
    fanout_refuse(f, c, RN_REASON_FWD_ALL_ROUTE, &f->stats.errors_route);
    return;
  }
  struct fan *k = rn_call_hold(c, &params) == RN_OK ? fan_new(f, r, c) : NULL;
  if (k == NULL) {
    refuse_overloaded(f, c);
    return;
  }
  k->params = params;
  k->params_bytes = len;
  *(struct fan **)rn_call_scratch(c) = k;
  ask_choose_timeout(k);
  fanout_begin(k);
}

static void on_timer(struct rn_call *c) {
  const struct rn_wheel *wheel = rn_quic_wheel(rn_quic_conn_endpoint(rn_call_conn(c)));
  const uint64_t resumed_ns = rn_wheel_since(wheel, 0);
  struct fan *k = *(struct fan **)rn_call_scratch(c);
  const uint64_t due_ns = resumed_ns + k->timeout_ns;
  if (rn_list_empty(&k->asks))
    fanout_begin(k);
  else if (resumed_ns != 0 && due_ns > rn_call_now(c)) /* we stood still: no worker is late */
    rn_call_timer(c, due_ns);
  else
    for_each_ask(k, ask_late);
}

static void on_cancel(struct rn_call *c) {
  struct fan *k = *(struct fan **)rn_call_scratch(c);
  k->f->stats.cancelled++;
  fan_free(k);
}

int rn_fanout_serve(struct rn_fanout *f, struct rn_rpc_server *v, const char *method,
                    struct rn_fanout_route *r) {
  r->fanout = f;
  r->handler = (struct rn_handler){ .name = method,
                                    .kind = RN_HANDLER_UNARY,
                                    .keeps_time = true,
                                    .request = on_request,
                                    .timer = on_timer,
                                    .cancel = on_cancel };
  return rn_rpc_server_replace(v, &r->handler);
}

/* ---- counters and tests ---- */

const struct rn_fanout_stats *rn_fanout_stats(struct rn_fanout *f) {
  f->stats.kept_bytes = rn_buddy_in_use(f->bodies);
  f->stats.ended = f->call_share->ended + f->ask_share->ended + f->body_share->ended;
  return &f->stats;
}

uint64_t rn_fanout_fail_calls(struct rn_fanout *f, uint32_t n) {
  return rn_slab_fail_every(f->slab, n);
}
uint64_t rn_fanout_fail_asks(struct rn_fanout *f, uint32_t n) {
  return rn_slab_fail_every(f->asks, n);
}
uint64_t rn_fanout_fail_bodies(struct rn_fanout *f, uint32_t n) {
  return rn_buddy_fail_every(f->bodies, n) + rn_rpc_client_fail_bodies(f->client, n);
}
