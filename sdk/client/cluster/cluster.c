/* sdk/client/cluster/cluster.c */
#include "client/cluster/cluster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/err.h"

/* After a pause this long, the client first reads what has come, and then chooses workers. */
#define PAUSE_NS       UINT64_C(20000000)
#define CATCH_UP_STEPS 16u

/* ---- open and close ---- */

static bool take_strategy(struct rn_cluster_client *c, const char *name) {
  static const char known[] =
#define RN_STRATEGY(name, help) " " #name
#include "schema/strategies.def"
      ;
  for (size_t i = 0; i < RN_STRATEGY_COUNT; i++)
    if (strcmp(rn_bal_strategy_name(rn_bal_strategies[i]), name) == 0)
      c->strategy = rn_bal_strategies[i];
  return c->strategy != NULL ||
         rn_library_fail(c->cl, "the option strategy is %s; there are:%s", name, known);
}

static bool take_options(struct rn_cluster_client *c, const struct rpcnet_cluster_options *given) {
  struct rpcnet_cluster_options o = { 0 };
  struct rpcnet_client *cl = c->cl;
  if (!rn_library_take_sized(&o, sizeof(o), given))
    return rn_library_fail(cl, "cluster options: begin with RPCNET_SIZE, and set nothing that this "
                               "version of librpcnet does not know");
  if (o.tags != NULL && !rn_choice_read_tags(o.tags, &c->tags))
    return rn_library_fail(cl, "the option tags is %s: write KEY=VALUE,KEY=VALUE", o.tags);
  if (o.worker_name == NULL)
    o.worker_name = cl->server_name[0] != '\0' ? cl->server_name : "localhost";
  if (snprintf(c->worker_name, sizeof(c->worker_name), "%s", o.worker_name) >=
      (int)sizeof(c->worker_name))
    return rn_library_fail(cl, "the option worker_name has at most %zu bytes",
                           sizeof(c->worker_name) - 1);
  c->changed = o.changed;
  c->user = o.user;
  return take_strategy(c, o.strategy != NULL ? o.strategy : "least_connections");
}

/* The counts of open calls. A client is like a director with one lcore. */
static bool make_load(struct rn_cluster_client *c) {
  const size_t own = rn_load_footprint(RN_CLUSTER_CLIENT_WORKERS),
               shared = rn_load_shared_bytes(1, RN_CLUSTER_CLIENT_WORKERS);
  char *mem = c->load_mem = aligned_alloc(64, own + shared);
  if (mem == NULL)
    return false;
  memset(mem, 0, own + shared);
  return rn_load_init(mem, mem + own, 1, RN_CLUSTER_CLIENT_WORKERS, 0, &c->load) == RN_OK;
}

static void on_alarm(struct rn_timer *t) {
  struct rn_cluster_client *c = RN_LIST_ENTRY(t, struct rn_cluster_client, alarm);
  c->alarm_ns = 0;
  c->rang = true;
}

struct rn_cluster_client *rn_cluster_client_new(struct rpcnet_client *cl,
                                                const struct rpcnet_cluster_options *options) {
  struct rn_cluster_client *c = calloc(1, sizeof(*c));
  if (c != NULL) {
    c->cl = cl;
    c->version = 1;
    rn_list_init(&c->workers);
    rn_list_init(&c->unplaced);
    rn_list_init(&c->waiting);
    rn_list_init(&c->pools);
    rn_timer_init(&c->alarm, on_alarm);
    rn_watch_init(c);
    if (take_options(c, options) && make_load(c))
      return c;
  }
  (void)rn_library_fail(cl, "there is no memory for a client"); /* unless it has an error */
  rn_cluster_client_free(c);
  return NULL;
}

void rn_cluster_client_free(struct rn_cluster_client *c) {
  if (c == NULL)
    return;
  rn_wheel_cancel(rn_quic_wheel(rn_client_quic(c->cl->io)), &c->alarm);
  rn_watch_fini(c);
  free(c->dispatch_mem);
  rn_place_free(c);
  rn_workers_free(c);
  free(c->load_mem);
  free(c);
}

struct rpcnet_client *rpcnet_cluster_open(const char *directors,
                                          const struct rpcnet_client_options *options,
                                          const struct rpcnet_cluster_options *cluster_options) {
  static const struct rpcnet_cluster_options defaults = { RPCNET_SIZE(defaults) };
  return rn_library_open(directors, options, cluster_options != NULL ? cluster_options : &defaults);
}

/* ---- a turn ---- */

bool rn_cluster_client_due(struct rn_cluster_client *c, uint64_t at_ns) {
  if (rn_cluster_client_now(c) >= at_ns)
    return true;
  if (c->alarm_ns == 0 || at_ns < c->alarm_ns) {
    c->alarm_ns = at_ns;
    rn_wheel_set(rn_quic_wheel(rn_client_quic(c->cl->io)), &c->alarm, at_ns);
  }
  return false;
}

bool rn_cluster_client_look(struct rn_cluster_client *c) {
  bool changed = c->rang || (c->watch.known && !rn_list_empty(&c->unplaced));
  c->rang = false;
  c->stepped_ns = rn_cluster_client_now(c);
  RN_FOR_WORKERS(w, c) { changed |= rn_dialler_look(&w->peer.dialler); }
  return changed;
}

/* No thread may have driven the client for a while. Workers may have left meanwhile. */
static void catch_up(struct rn_cluster_client *c) {
  RN_FOR_WORKERS(w, c) { rn_dialler_suspect(&w->peer.dialler); }
  rn_dialler_suspect(&c->cl->server.dialler);
  for (uint32_t i = 0; i < CATCH_UP_STEPS && rn_client_step(c->cl->io, 0); i++)
    continue;
  (void)rn_dialler_look(&c->cl->server.dialler);
  (void)rn_cluster_client_look(c);
}

bool rn_cluster_client_send(struct rn_cluster_client *c) {
  if (rn_cluster_client_now(c) - c->stepped_ns > PAUSE_NS)
    catch_up(c);
  rn_watch_ask(c);
  if (c->regrets)
    rn_jobs_recall(c->cl);
  c->regrets = false;
  const bool placed = rn_place_jobs(c);
  return rn_workers_send(c) || placed;
}

void rn_cluster_client_ack(struct rn_cluster_client *c) {
  RN_FOR_WORKERS(w, c) {
    if (w->peer.dialler.conn != NULL)
      rn_quic_conn_ack(w->peer.dialler.conn);
  }
}
