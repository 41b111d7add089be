/* sdk/client/cluster/watch.c: calls rpcnet.workers at a director (wire/worker_list.h), and again
 * whenever that call ends. Meanwhile the client goes on with the workers that it knows. */
#include "client/cluster/cluster.h"

#include "cluster/balance/routes.h"
#include "sys/clock.h"
#include "util/err.h"

/* Time for BEGIN. A published director never answers a streaming method that it does not know. */
#define BEGIN_NS RN_NS_PER_S
#define AGAIN_NS (2 * RN_NS_PER_S)  /* from the start of a refused call to the next one */
#define IDLE_NS  (60 * RN_NS_PER_S) /* the same, while nothing needs the list */
/* A director that has just started knows only some workers. So workers that a new list lacks are
 * kept for this long. */
#define GRACE_NS (5 * RN_NS_PER_S)

static void on_grace(struct rn_timer *t) {
  rn_workers_drop_unnamed(RN_LIST_ENTRY(t, struct rn_cluster_client, watch.grace));
}

/* The next director numbers the workers in its own way. */
static void forget_numbers(struct rn_cluster_client *c) {
  RN_FOR_WORKERS(w, c) {
    if (w->number != RN_NO_NUMBER)
      c->by_number[w->number] = NULL;
    w->number = RN_NO_NUMBER;
  }
}

static void on_done(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  struct rn_cluster_client *c = user;
  struct rn_peer *director = &c->cl->server;
  (void)call, (void)r;
  const bool connected =
      director->dialler.conn == c->watch.conn && rn_quic_conn_is_ready(director->dialler.conn);
  c->watch.refusals += !c->watch.begun && connected;
  c->watch.call = NULL;
  c->watch.begun = c->watch.missed = false;
  c->rang = true;
  director->sent--;
  rn_wheel_cancel(rn_library_wheel(c->cl), &c->watch.grace);
  forget_numbers(c);
  /* This director drains, or has no list. The dialler goes on with the next one. */
  if (connected && director->sent == 0 &&
      (director->dialler.addr_count > 1 || rn_failover_has_spare(&c->cl->directors.machine)))
    rn_quic_conn_close(director->dialler.conn, 0);
}

static void read_departure(struct rn_cluster_client *c, struct rn_bin_reader *r) {
  const uint64_t age_ns = rn_bin_u32(r) * RN_NS_PER_MS, now_ns = rn_cluster_client_now(c);
  rn_worker_list_get_tags(r, &c->watch.gone_tags);
  c->watch.gone_ns = r->err == RN_OK && age_ns < now_ns ? now_ns - age_ns : 0;
  if (c->watch.gone_ns != 0 && age_ns < GRACE_NS) /* the worker may still drain */
    rn_place_await(c, &c->watch.gone_tags);
}

/* A leaver may follow the departure. */
static void read_leaver(struct rn_cluster_client *c, struct rn_bin_reader *r) {
  struct rn_listed_worker is;
  const struct rn_bin_str methods = rn_listed_leaver_get(r, &is);
  is.tags = c->watch.gone_tags;
  if (r->err == RN_OK)
    rn_workers_put_leaver(c, &is, rn_offer_read(methods.p, methods.len));
}

static void on_item(void *user, struct rn_rpc_client_call *call, const uint8_t *data, size_t len) {
  struct rn_cluster_client *c = user;
  struct rn_bin_reader r = { .buf = data, .len = len };
  struct rn_worker_list_item item;
  rn_worker_list_get(&r, &item);
  if (r.err != RN_OK || c->watch.begun == (item.kind == RN_WORKER_LIST_BEGIN)) {
    c->watch.begun = false;
    rn_rpc_client_cancel(call);
    return;
  }
  switch (item.kind) {
  case RN_WORKER_LIST_BEGIN:
    c->watch.begun = true;
    c->watch.refusals = 0;
    break;
  case RN_WORKER_LIST_WORKER:
    if (!rn_workers_put(c, item.number, &item.worker))
      c->watch.missed = true;
    break;
  case RN_WORKER_LIST_GONE:
    if (c->by_number[item.number] != NULL)
      rn_workers_drop(c, c->by_number[item.number]);
    break;
  case RN_WORKER_LIST_COMPLETE:
    c->watch.known = true;
    read_departure(c, &r);
    read_leaver(c, &r);
    if (!rn_timer_is_set(&c->watch.grace))
      rn_wheel_set(rn_library_wheel(c->cl), &c->watch.grace, rn_cluster_client_now(c) + GRACE_NS);
    break;
  }
}

static void on_head(void *user, const struct rn_status *status) {
  struct rn_cluster_client *c = user;
  c->watch.is_put_off = status->code == RPCNET_CODE_UNAVAILABLE;
  if (c->watch.is_put_off)
    c->watch.put_off_ns = rn_cluster_client_now(c);
}

static void begin_call(struct rn_cluster_client *c, struct rn_quic_conn *conn) {
  static const struct rn_rpc_stream_events events = { .item = on_item,
                                                      .done = on_done,
                                                      .head = on_head };
  struct rn_watch *w = &c->watch;
  uint8_t buf[RN_WORKER_LIST_ITEM_BYTES];
  struct rn_bin_writer tags = { .buf = buf, .cap = sizeof(buf) };
  rn_worker_list_put_tags(&tags, &c->tags);
  w->asked_ns = rn_cluster_client_now(c);
  w->conn = conn;
  w->is_put_off = false;
  if (rn_rpc_client_stream(rn_client_rpc(c->cl->io), conn, RN_ROUTE_WORKER_LIST, 0, &events, c,
                           &w->call) != RN_OK)
    return;
  c->cl->server.sent++;
  /* If there is no room, no BEGIN comes, and the call is made again. */
  if (rn_rpc_client_send(w->call, buf, tags.len) == RN_OK && w->call != NULL)
    (void)rn_rpc_client_send_end(w->call);
}

/* Each director gets its turn before the list counts as refused. */
static bool all_have_refused(const struct rn_cluster_client *c) {
  return c->watch.refusals > 0 && c->watch.refusals >= c->cl->server.dialler.addr_count;
}

/* The pause also keeps a director that ends each call at once from being asked without end. */
static uint64_t next_call_ns(const struct rn_cluster_client *c) {
  const bool needed = c->watch.known || c->changed != NULL || !rn_list_empty(&c->unplaced);
  const bool another = c->cl->server.dialler.ready_ns > c->watch.asked_ns; /* connection */
  if (c->watch.asked_ns == 0 || (another && c->watch.refusals > 0 && !all_have_refused(c)))
    return 0;
  return c->watch.asked_ns + (needed || c->watch.refusals == 0 ? AGAIN_NS : IDLE_NS);
}

void rn_watch_ask(struct rn_cluster_client *c) {
  struct rn_watch *w = &c->watch;
  struct rn_quic_conn *conn = rn_dialler_get(&c->cl->server.dialler);
  if (rn_peer_is_held(&c->cl->server)) /* the workers of another cluster must get no call */
    conn = NULL;
  if (w->begun && w->known && c->listed == 0)
    rn_directors_suspect(&c->cl->directors);
  if (w->call != NULL && conn != NULL && conn != w->conn) { /* the client has moved */
    rn_rpc_client_cancel(w->call);
    w->asked_ns = 0;
  }
  if (w->call == NULL && conn != NULL && rn_cluster_client_due(c, next_call_ns(c)))
    begin_call(c, conn);
  if (w->call != NULL && !w->begun && !rn_rpc_client_is_acknowledged(w->call))
    w->asked_ns = rn_cluster_client_now(c); /* a silent director has refused nothing */
  if (w->call != NULL && !w->begun && rn_cluster_client_due(c, w->asked_ns + BEGIN_NS))
    rn_rpc_client_cancel(w->call);
  /* The director names a worker only once. It may do so before it says which one has made room. */
  if (w->missed && c->listed < RN_BAL_WORKERS_MAX &&
      rn_cluster_client_due(c, w->asked_ns + AGAIN_NS))
    rn_rpc_client_cancel(w->call);
}

bool rn_watch_is_refused(const struct rn_cluster_client *c) {
  return !c->watch.known && !c->watch.is_put_off && c->watch.call == NULL && all_have_refused(c) &&
         rn_cluster_client_now(c) < c->watch.asked_ns + AGAIN_NS;
}

void rn_watch_init(struct rn_cluster_client *c) { rn_timer_init(&c->watch.grace, on_grace); }

void rn_watch_fini(struct rn_cluster_client *c) {
  if (c->watch.call != NULL)
    rn_rpc_client_cancel(c->watch.call);
}
