/* tests/harness/director.c */
#include "harness/director.h"
#include "quic/window.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/err.h"

/* ---- events: a connection's go to its pool, a client stream's to the server ---- */

static void note(struct director *d, const char *what, int64_t id, uint64_t value) {
  if (d->net != NULL)
    net_event(d->net, d->host, what, id, value);
}

static void on_ready(void *app, struct rn_quic_conn *c) {
  (void)app;
  if (!rn_quic_conn_is_server(c) && rn_pool_of(c) != NULL)
    rn_pool_conn_ready(rn_pool_of(c), c);
}

static void on_closed(void *app, struct rn_quic_conn *c, const struct rn_quic_close *why) {
  struct director *d = app;
  note(d, "ended", (int64_t)why->kind, why->code);
  if (!rn_quic_conn_is_server(c) && rn_pool_of(c) != NULL)
    rn_pool_conn_closed(rn_pool_of(c), c);
}

static void on_available(void *app, struct rn_quic_conn *c) {
  (void)app;
  if (!rn_quic_conn_is_server(c) && rn_pool_of(c) != NULL)
    rn_pool_streams_available(rn_pool_of(c), c);
}

static void on_data(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                    bool fin) {
  struct director *d = app;
  note(d, "asked", rn_quic_stream_id(s), len);
  rn_rpc_server_stream_data(d->server, s, data, len, fin);
}

static void on_reset(void *app, struct rn_quic_stream *s, uint64_t code) {
  struct director *d = app;
  note(d, "reset", rn_quic_stream_id(s), code);
  rn_rpc_server_stream_reset(d->server, s, code);
}

static void on_stop(void *app, struct rn_quic_stream *s) {
  struct director *d = app;
  note(d, "stop", rn_quic_stream_id(s), 0);
  rn_rpc_server_stream_stop(d->server, s);
}

static void on_stream_closed(void *app, struct rn_quic_stream *s) {
  struct director *d = app;
  note(d, "closed", rn_quic_stream_id(s), 0);
  rn_rpc_server_stream_closed(d->server, s);
}

static int on_sign(void *app, const struct rn_quic_sign_req *req) {
  return peer_sign(&((struct director *)app)->base, req);
}

static const struct rn_quic_events events = {
  .conn_ready = on_ready,
  .conn_closed = on_closed,
  .streams_available = on_available,
  .stream.open = rn_rpc_server_stream_open,
  .stream.data = on_data,
  .stream.reset = on_reset,
  .stream.stop = on_stop,
  .stream.writable = rn_rpc_server_stream_writable,
  .stream.closed = on_stream_closed,
  .sign = on_sign,
};

/* ---- the choice of workers ---- */

static struct rn_forward_route *route(void *ctx, enum rn_handler_kind kind, const char *name,
                                      size_t len) {
  struct director *d = ctx;
  (void)kind;
  if (d->fan.method != NULL && strlen(d->fan.method) == len &&
      memcmp(d->fan.method, name, len) == 0)
    return NULL;
  for (uint32_t i = 0; i < DIRECTOR_ROUTES && d->routes[i].prefix != NULL; i++) {
    size_t n = strlen(d->routes[i].prefix);
    if (len >= n && memcmp(name, d->routes[i].prefix, n) == 0) {
      d->routes[i].r.cfg = &d->routes[i].cfg;
      return &d->routes[i].r;
    }
  }
  return NULL;
}

static bool was_tried(const struct rn_forward_question *q, uint32_t worker) {
  for (uint32_t i = 0; i < q->tried_count; i++) {
    if (q->tried[i] == worker + 1)
      return true;
  }
  return false;
}

static int pick(void *ctx, const struct rn_forward_question *q, uint32_t *worker,
                struct rn_addr *addr) {
  struct director *d = ctx;
  uint32_t count = 0;
  while (count < DIRECTOR_WORKERS && d->workers[count].addr.port != 0)
    count++;
  int err = RN_ERR_NOENT;
  for (uint32_t i = 0; i < count; i++) {
    uint32_t at = (d->next + i) % count;
    if (!d->workers[at].there || was_tried(q, at))
      continue;
    if (q->choice != NULL && (!rn_dispatch_may(q->choice, at + 1, at, &d->workers[at].addr) ||
                              !rn_dispatch_take(q->choice, at + 1, at))) {
      err = RN_ERR_AGAIN;
      continue;
    }
    d->next = at + 1;
    d->workers[at].begun++;
    *worker = at;
    *addr = d->workers[at].addr;
    return RN_OK;
  }
  return err;
}

static bool has_worker(void *ctx, const struct rn_forward_question *q,
                       const struct rn_addr *except) {
  const struct director *d = ctx;
  struct rn_quic_conn *c;
  (void)q;
  for (uint32_t i = 0; i < DIRECTOR_WORKERS; i++) {
    if (d->workers[i].there && !rn_addr_eq(&d->workers[i].addr, except) &&
        rn_pool_get(d->pool, &d->workers[i].addr, NULL, &c) == RN_OK)
      return true;
  }
  return false;
}

static uint64_t key_of(void *ctx, uint32_t worker) {
  (void)ctx;
  return worker + 1;
}

static void ended(void *ctx, uint32_t worker, enum rn_forward_outcome how, uint64_t latency_ns) {
  struct director *d = ctx;
  note(d, "try ended", worker, how);
  d->workers[worker].ended[how]++;
  if (how == RN_FORWARD_ANSWERED && latency_ns > UINT64_C(3600000000000))
    abort();
}

static bool may_retry(void *ctx, struct rn_forward_route *r) {
  struct director *d = ctx;
  (void)r;
  d->asked++;
  if (d->budget == 0)
    return false;
  d->budget--;
  return true;
}

static void answered(void *ctx, const struct rn_forward_times *t) {
  ((struct director *)ctx)->times = *t;
}

static bool replied(void *ctx, uint32_t worker, const struct rn_forward_reply *r) {
  (void)worker;
  ((struct director *)ctx)->reply =
      (struct rn_forward_reply){ .code = r->code, .is_answer = r->is_answer };
  return false;
}

static void reported(void *ctx, uint32_t worker, uint32_t open_calls, uint64_t latency_ns) {
  (void)worker, (void)open_calls, (void)latency_ns;
  ((struct director *)ctx)->reports++;
}

static const uint64_t grace_ns = UINT64_C(2000000000);
static const struct rn_forward_ops ops = { .route = route,
                                           .replied = replied,
                                           .reported = reported,
                                           .pick = pick,
                                           .has_worker = has_worker,
                                           .key_of = key_of,
                                           .ended = ended,
                                           .may_retry = may_retry,
                                           .answered = answered };

/* ---- all workers ---- */

static uint32_t fan_count(void *ctx, const struct rn_fanout_route *r) {
  const struct director *d = ctx;
  uint32_t n = 0;
  (void)r;
  for (uint32_t i = 0; i < DIRECTOR_WORKERS; i++)
    n += d->workers[i].there;
  return n;
}

static bool fan_awaits(void *ctx, const struct rn_fanout_route *r) {
  (void)r;
  return ((const struct director *)ctx)->fan.awaits;
}

static void fan_worker(void *ctx, const struct rn_fanout_route *r, uint32_t n,
                       struct rn_fanout_worker *out) {
  struct director *d = ctx;
  uint32_t at = 0;
  (void)r;
  while (!d->workers[at].there || n-- > 0)
    at++;
  d->fan.named++;
  int len = snprintf(d->fan.id, sizeof(d->fan.id), "w-%u", at);
  *out = (struct rn_fanout_worker){ d->fan.id, (size_t)len, d->workers[at].addr };
}

static const struct rn_fanout_ops fan_ops = { .count = fan_count,
                                              .awaits = fan_awaits,
                                              .worker = fan_worker };

/* ---- on the network ---- */

static bool check(void *ctx) {
  const struct director *d = ctx;
  if (d->fanout != NULL &&
      (rn_pool_check(d->fan_pool) != RN_OK || rn_fanout_check(d->fanout) != RN_OK))
    return false;
  return rn_rpc_server_check(d->server) == RN_OK && rn_pool_check(d->pool) == RN_OK &&
         rn_forward_check(d->forward) == RN_OK;
}

static int local(void *ctx, const struct rn_addr *peer, uint32_t nth, bool urgent,
                 struct rn_addr *out) {
  (void)peer, (void)nth, (void)urgent;
  *out = ((struct director *)ctx)->addr;
  return RN_OK;
}

/* ---- life ---- */

#define MS    UINT64_C(1000000)
#define CONNS 16

void director_prepare(struct director *d, const struct pki *pki, uint64_t seed) {
  *d = (struct director){
    .server_limits = { .calls = 256, .body_bytes = 1u << 20, .methods = 19, .conns = CONNS },
    .server_config = { .max_request_bytes = 1u << 20, .max_item_bytes = 1u << 20 },
    .pool_params = { .limits = { .conns = 8, .peers = 8 },
                     .config = { .conns_per_peer = 1,
                                 .waiters = 64,
                                 .dial_timeout_ns = 1000 * MS,
                                 .idle_timeout_ns = 10000 * MS,
                                 .backoff_first_ns = 500 * MS,
                                 .backoff_most_ns = 4000 * MS },
                     .local = local },
    .forward_params = { .limits = { .calls = 256, .buffers = 1024, .waits = 1024, .conns = CONNS },
                        .config = { .replay_bytes = 16384 },
                        .grace_ns = &grace_ns,
                        .ops = &ops },
    .budget = UINT32_MAX,
  };
  d->fan = (struct director_fan){
    .cfg = { .timeout_ns = 5000 * MS },
    .limits = { .calls = 64,
                .asks = 1024,
                .answer_bytes = 1u << 20,
                .body_bytes = 4u << 20,
                .conns = CONNS },
    .pool_params = d->pool_params,
  };
  peer_prepare(&d->base, pki, seed);
  d->base.params.config.first_stream_window = RN_QUIC_FIRST_WINDOW;
  d->base.params.limits = (struct rn_quic_limits){ .conns = CONNS,
                                                   .half_open = 8,
                                                   .streams = 2048,
                                                   .segs = 4096,
                                                   .bulk_segs = 2048,
                                                   .sign_jobs = 8,
                                                   .heap_bytes = 8u << 20 };
  d->base.params.events = &events;
}

static void *part(struct director *d, uint32_t i, size_t bytes) {
  d->mem_bytes[i] = bytes;
  return d->mem[i] = region_new(bytes);
}

static void start_fanout(struct director *d) {
  d->fan.r.cfg = &d->fan.cfg;
  d->fan.pool_params.ctx = d;
  d->fan.pool_params.quic = d->base.q;
  void *mem = part(d, 3, rn_pool_footprint(&d->fan.pool_params.limits));
  if (rn_pool_init(mem, &d->fan.pool_params, &d->fan_pool) != RN_OK)
    abort();
  const struct rn_fanout_params p = {
    .limits = d->fan.limits, .quic = d->base.q, .pool = d->fan_pool, .ops = &fan_ops, .ctx = d
  };
  mem = part(d, 4, rn_fanout_footprint(&p.limits));
  if (rn_fanout_init(mem, &p, &d->fanout) != RN_OK ||
      rn_fanout_serve(d->fanout, d->server, d->fan.method, &d->fan.r) != RN_OK)
    abort();
}

void director_start(struct director *d, struct rn_quic_tls *tls, struct rn_quic_tls *client_tls,
                    struct net *net, const struct rn_addr *addr) {
  d->base.params.app = d;
  d->base.params.client_tls = client_tls;
  peer_start_with(&d->base, tls);
  d->pool_params.ctx = d;
  d->pool_params.quic = d->forward_params.quic = d->base.q;
  void *mem = part(d, 0, rn_rpc_server_footprint(&d->server_limits));
  if (rn_rpc_server_init(mem, &d->server_limits, &d->server_config, &d->base.wheel, &d->server) !=
      RN_OK)
    abort();
  mem = part(d, 1, rn_pool_footprint(&d->pool_params.limits));
  if (rn_pool_init(mem, &d->pool_params, &d->pool) != RN_OK)
    abort();
  d->forward_params.pool = d->pool;
  d->forward_params.server = d->server;
  d->forward_params.ctx = d;
  mem = part(d, 2, rn_forward_footprint(&d->forward_params.limits));
  if (rn_forward_init(mem, &d->forward_params, &d->forward) != RN_OK)
    abort();
  rn_rpc_server_divert(d->server, rn_forward_diversion(d->forward));
  if (d->fan.method != NULL)
    start_fanout(d);
  d->addr = *addr;
  if (net == NULL)
    return;
  d->net = net;
  d->host = net_add(net, d->base.q, addr);
  d->host->layer = (struct net_layer){ check, d };
}

void director_stop(struct director *d) {
  peer_stop(&d->base);
  for (uint32_t i = 0; i < 5 && d->mem[i] != NULL; i++)
    region_free(d->mem[i], d->mem_bytes[i]);
}

/* ---- leaks ---- */

static bool zero(const char *what, uint64_t value) {
  if (value != 0)
    fprintf(stderr, "left over: %s, %" PRIu64 "\n", what, value);
  return value == 0;
}

static bool fanout_is_quiet(const struct director *d) {
  const struct rn_fanout_stats *st = rn_fanout_stats(d->fanout);
  bool ok = zero("fan-outs", st->in_flight);
  ok &= zero("workers asked", st->asks);
  ok &= zero("bytes of answers", st->kept_bytes);
  ok &= zero("calls not accounted for", st->calls - st->answered - st->errors - st->cancelled);
  return zero("waiters for all", rn_pool_stats(d->fan_pool)->waiters) && ok;
}

bool director_is_quiet(const struct director *d) {
  bool ok = zero("calls in flight", rn_forward_stats(d->forward)->in_flight);
  if (d->fanout != NULL)
    ok &= fanout_is_quiet(d);
  ok &= zero("buffers", rn_forward_stats(d->forward)->buffers);
  ok &= zero("waiters", rn_pool_stats(d->pool)->waiters);
  for (uint32_t i = 0; i < DIRECTOR_ROUTES; i++)
    ok &= zero("calls of a route", d->routes[i].r.calls);
  for (uint32_t i = 0; i < DIRECTOR_WORKERS; i++) {
    uint32_t all = 0;
    for (uint32_t how = 0; how <= RN_FORWARD_DROPPED; how++)
      all += d->workers[i].ended[how];
    ok &= zero("tries that have not ended, or twice", d->workers[i].begun - all);
  }
  return ok;
}

bool director_is_clean(const struct director *d) {
  const struct rn_quic_stats *s = rn_quic_stats(d->base.q);
  const struct rn_pool_stats *p = rn_pool_stats(d->pool);
  bool ok = director_is_quiet(d);
  ok &= zero("pooled connections", p->conns + p->conns_ready + p->conns_dialling);
  ok &= zero("pooled streams", p->streams);
  if (d->fan_pool != NULL) {
    p = rn_pool_stats(d->fan_pool);
    ok &= zero("connections for all", p->conns + p->streams);
  }
  ok &= zero("connections", s->conns);
  ok &= zero("streams", s->streams);
  ok &= zero("segments", s->segs);
  ok &= zero("heap bytes", s->heap_bytes);
  ok &= zero("server's calls", rn_rpc_server_stats(d->server)->calls);
  return zero("body bytes", rn_rpc_server_stats(d->server)->body_bytes) && ok;
}
