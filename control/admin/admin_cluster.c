/* control/admin/admin_cluster.c: requests about the cluster. */
#include "control/admin/admin_priv.h"

#include <stdio.h>
#include <string.h>

#include "cluster/balance/balance.h"
#include "control/members/membership.h"
#include "control/monitor/status.h"
#include "sys/clock.h"
#include "util/addr.h"
#include "util/err.h"

#define EVENTS_AT_A_TIME 200u
#define STATUS_MEMBERS   200u
#define OTHERS_MAX       20u /* an answer lists at most this many members that get no calls */

static const char *const state_names[RN_SWIM_STATE_COUNT] = { "alive", "suspect", "failed",
                                                              "left" };
static const char *const partition_names[] = { "healthy", "suspect", "partitioned" };

/* The cluster. NULL: there is none, and the client got an error. */
static struct rn_cluster *cluster_of(struct rn_admin_client *c) {
  struct rn_node *n = rn_admin_node(c);
  struct rn_cluster *cluster = rn_membership_cluster(n->gossip);
  if (n->gossip == NULL)
    rn_admin_error(c, "cluster.enabled is not set");
  else if (cluster == NULL)
    rn_admin_error(c, "the node does not take part in the cluster yet");
  return cluster;
}

static void add_member(yyjson_mut_doc *doc, yyjson_mut_val *list, const struct rn_member *member) {
  yyjson_mut_val *o = yyjson_mut_arr_add_obj(doc, list);
  const uint64_t now = rn_sys_now_ns();
  yyjson_mut_obj_add_strcpy(doc, o, "id", member->about->id);
  rn_status_add_addr(doc, o, "addr", &member->about->addr);
  yyjson_mut_obj_add_str(doc, o, "state", state_names[member->state]);
  yyjson_mut_obj_add_uint(doc, o, "incarnation", member->incarnation);
  yyjson_mut_obj_add_real(doc, o, "since_seconds",
                          now > member->since_ns ? (double)(now - member->since_ns) / 1e9 : 0);
  yyjson_mut_obj_add_bool(doc, o, "alias", member->alias);
  rn_status_add_tags(doc, o, &member->about->tags);
}

/* Adds nothing to a healthy cluster. */
static void add_unreachable(yyjson_mut_doc *doc, yyjson_mut_val *r, const struct rn_cluster *c) {
  const struct rn_cluster_unmet *u = rn_cluster_unmet(c, rn_sys_now_ns());
  if (rn_cluster_is_unreached(c))
    rn_status_add_addr(doc, r, "unreached_at",
                       &rn_members_self(rn_cluster_members(c))->about->addr);
  if (u == NULL)
    return;
  yyjson_mut_val *o = yyjson_mut_obj_add_obj(doc, r, "unreachable");
  yyjson_mut_obj_add_strcpy(doc, o, "id", u->id);
  rn_status_add_addr(doc, o, "addr", &u->at);
  rn_status_add_addr(doc, o, "gossips_from", &u->by);
}

/* If there are more than `most` members, those that are not alive come first. */
static void add_members(yyjson_mut_doc *doc, yyjson_mut_val *r, const struct rn_cluster *cluster,
                        uint32_t most) {
  const struct rn_members *m = rn_cluster_members(cluster);
  const struct rn_partition *p = rn_cluster_partition(cluster);
  const bool all = rn_members_count(m) <= most;
  yyjson_mut_obj_add_strcpy(doc, r, "self", rn_members_self(m)->about->id);
  yyjson_mut_obj_add_uint(doc, r, "alive", rn_members_stats(m)->alive);
  yyjson_mut_obj_add_uint(doc, r, "health", rn_cluster_health(cluster));
  yyjson_mut_obj_add_str(doc, r, "partition", partition_names[p->state]);
  yyjson_mut_obj_add_bool(doc, r, "minority", p->minority);
  add_unreachable(doc, r, cluster);
  yyjson_mut_val *list = yyjson_mut_obj_add_arr(doc, r, "members");
  for (int alive = all; alive <= 1; alive++)
    for (uint32_t i = 0; i < rn_members_count(m) && yyjson_mut_arr_size(list) < most; i++)
      if (all || (rn_members_at(m, i)->state == RN_SWIM_ALIVE) == alive)
        add_member(doc, list, rn_members_at(m, i));
}

void rn_admin_add_cluster(const struct rn_node *n, yyjson_mut_doc *doc, yyjson_mut_val *result) {
  const struct rn_cluster *cluster = rn_membership_cluster(n->gossip);
  if (cluster != NULL)
    add_members(doc, yyjson_mut_obj_add_obj(doc, result, "cluster"), cluster, STATUS_MEMBERS);
}

static void on_members(struct rn_admin_client *c, yyjson_val *request) {
  (void)request;
  const struct rn_cluster *cluster = cluster_of(c);
  if (cluster == NULL)
    return;
  yyjson_mut_val *r;
  yyjson_mut_doc *doc = rn_status_answer(&r);
  add_members(doc, r, cluster, UINT32_MAX);
  rn_admin_answer_doc(c, doc);
}

/* ---- the director ---- */

static void add_worker(const struct rn_node *n, yyjson_mut_doc *doc, yyjson_mut_val *list,
                       const struct rn_worker_set *snapshot, const struct rn_bal_worker *w) {
  yyjson_mut_val *o = yyjson_mut_arr_add_obj(doc, list);
  yyjson_mut_obj_add_strncpy(doc, o, "id", rn_worker_set_text(snapshot, w), w->text_len);
  rn_status_add_addr(doc, o, "addr", &w->addr);
  yyjson_mut_obj_add_uint(doc, o, "weight", w->weight);
  yyjson_mut_obj_add_bool(doc, o, "near", w->flags & RN_BAL_NEAR);
  yyjson_mut_obj_add_bool(doc, o, "draining", w->flags & RN_BAL_DRAINING);
  rn_meters_worker_json(n, rn_worker_set_text(snapshot, w), w->text_len, doc, o);
}

/* Adds why the route has no worker. is_known: the route has a snapshot already. */
static void add_why_empty(struct rn_admin_client *c, yyjson_mut_doc *doc, yyjson_mut_val *r,
                          const struct rn_tags *want, bool is_known) {
  const struct rn_cluster *cluster = rn_membership_cluster(rn_admin_node(c)->gossip);
  char why[600] = "this node still learns who the members are";
  if (cluster != NULL && is_known)
    rn_registry_why_empty(want, rn_cluster_members(cluster), why, sizeof(why));
  yyjson_mut_obj_add_strcpy(doc, r, "no_worker", why);
}

static bool is_last_resort(const struct rn_worker_set *snapshot, const struct rn_member *member) {
  return rn_worker_set_is_suspect(snapshot) &&
         rn_worker_set_find(snapshot, rn_bal_key(member->about->id, member->about->id_len)) <
             snapshot->count;
}

/* Lists the members that get no calls of the route, each with the reason. Members with the route's
 * tags come first. others_count also counts members that the list has no room for. */
static void add_others(yyjson_mut_doc *doc, yyjson_mut_val *r, const struct rn_tags *want,
                       const struct rn_worker_set *snapshot, const struct rn_members *m) {
  yyjson_mut_val *list = yyjson_mut_obj_add_arr(doc, r, "others");
  uint32_t count = 0;
  for (int fits = 1; fits >= 0; fits--) {
    for (uint32_t i = 0; i < rn_members_count(m); i++) {
      const struct rn_member *member = rn_members_at(m, i);
      char why[600];
      if (member == rn_members_self(m) || rn_tags_match(&member->about->tags, want) != fits ||
          is_last_resort(snapshot, member) ||
          !rn_registry_why_not(want, member, why, sizeof(why)) || count++ >= OTHERS_MAX)
        continue;
      yyjson_mut_val *o = yyjson_mut_arr_add_obj(doc, list);
      yyjson_mut_obj_add_strcpy(doc, o, "id", member->about->id);
      rn_status_add_addr(doc, o, "addr", &member->about->addr);
      yyjson_mut_obj_add_strcpy(doc, o, "why", why);
    }
  }
  yyjson_mut_obj_add_uint(doc, r, "others_count", count);
}

/* Each route with the number of its workers. */
static void add_routes(yyjson_mut_doc *doc, yyjson_mut_val *r, const struct rn_directory *d) {
  const struct rn_registry *registry = rn_directory_registry(d);
  yyjson_mut_val *list = yyjson_mut_obj_add_arr(doc, r, "routes");
  for (uint32_t i = 0; i < rn_directory_route_count(d); i++) {
    const struct rn_worker_set *snapshot = rn_registry_snapshot(registry, i);
    yyjson_mut_val *o = yyjson_mut_arr_add_obj(doc, list);
    yyjson_mut_obj_add_strcpy(doc, o, "route", rn_registry_routes(registry)->of[i].text);
    yyjson_mut_obj_add_uint(doc, o, "workers", snapshot != NULL ? snapshot->count : 0);
    rn_status_add_tags(doc, o, rn_directory_tags(d, i));
  }
}

/* all: adds a list of all routes. */
static void answer_workers(struct rn_admin_client *c, const struct rn_directory *d, uint32_t route,
                           bool all) {
  const struct rn_worker_set *snapshot = rn_registry_snapshot(rn_directory_registry(d), route);
  const struct rn_routes *routes = rn_registry_routes(rn_directory_registry(d));
  const struct rn_config_director *cfg = &rn_admin_node(c)->cfg->director;
  yyjson_mut_val *r;
  yyjson_mut_doc *doc = rn_status_answer(&r);
  const struct rn_config_route *how = route < cfg->routes_count ? &cfg->routes[route] : NULL;
  const enum rn_strategy strategy = how != NULL ? how->strategy : cfg->strategy;
  yyjson_mut_obj_add_strcpy(doc, r, "route", routes->of[route].text);
  yyjson_mut_obj_add_str(doc, r, "strategy",
                         how != NULL && how->call_all
                             ? "call_all"
                             : rn_bal_strategy_name(rn_bal_strategies[strategy]));
  rn_status_add_tags(doc, r, rn_directory_tags(d, route));
  yyjson_mut_val *list = yyjson_mut_obj_add_arr(doc, r, "workers");
  for (uint32_t i = 0; snapshot != NULL && i < snapshot->count; i++)
    add_worker(rn_admin_node(c), doc, list, snapshot, &rn_worker_set_workers(snapshot)[i]);
  if (snapshot == NULL || snapshot->count == 0)
    add_why_empty(c, doc, r, rn_directory_tags(d, route), snapshot != NULL);
  const struct rn_cluster *cluster = rn_membership_cluster(rn_admin_node(c)->gossip);
  if (cluster != NULL)
    add_others(doc, r, rn_directory_tags(d, route), snapshot, rn_cluster_members(cluster));
  if (all)
    add_routes(doc, r, d);
  rn_admin_answer_doc(c, doc);
}

static const struct rn_directory *directory_of(struct rn_admin_client *c) {
  const struct rn_directory *d = rn_membership_directory(rn_admin_node(c)->gossip);
  if (d == NULL)
    rn_admin_error(c, "director.enabled is not set");
  return d;
}

/* Lists the workers of get_worker, or of the first route if get_worker is not served; then all
 * routes. */
static void answer_overview(struct rn_admin_client *c, const struct rn_directory *d) {
  uint32_t route = rn_directory_get_worker(d);
  if (route == RN_ROUTE_NONE && rn_registry_routes(rn_directory_registry(d))->count > 0)
    route = 0;
  if (route == RN_ROUTE_NONE)
    rn_admin_error(c, "director has neither routes nor get_worker");
  else
    answer_workers(c, d, route, true);
}

static void on_workers(struct rn_admin_client *c, yyjson_val *request) {
  const char *method = yyjson_get_str(yyjson_obj_get(request, "method"));
  const struct rn_directory *d = directory_of(c);
  if (d == NULL)
    return;
  if (method == NULL) {
    answer_overview(c, d);
    return;
  }
  const uint32_t route = method[0] != '\0' ? rn_directory_route(d, method) : RN_ROUTE_NONE;
  if (route == RN_ROUTE_NONE)
    rn_admin_error(c, "no route fits that method: this node answers it itself, or with an error if "
                      "it has no such method");
  else
    answer_workers(c, d, route, false);
}

/* ---- the cluster ---- */

/* Lists the newest events, or those after the number in the request. */
static void on_events(struct rn_admin_client *c, yyjson_val *request) {
  if (cluster_of(c) == NULL)
    return;
  const struct rn_event_log *log = rn_membership_events(rn_admin_node(c)->gossip);
  yyjson_val *asked = yyjson_obj_get(request, "after");
  uint64_t after = yyjson_is_uint(asked)          ? yyjson_get_uint(asked)
                   : log->last > EVENTS_AT_A_TIME ? log->last - EVENTS_AT_A_TIME
                                                  : 0;
  if (after > log->last) /* the number is from an earlier control process */
    after = 0;
  yyjson_mut_val *r;
  yyjson_mut_doc *doc = rn_status_answer(&r);
  const struct rn_event *first = rn_event_log_after(log, after), *e = first;
  yyjson_mut_obj_add_uint(doc, r, "lost", first != NULL ? first->number - after - 1 : 0);
  yyjson_mut_val *list = yyjson_mut_obj_add_arr(doc, r, "events");
  for (uint32_t i = 0; e != NULL && i < EVENTS_AT_A_TIME; i++) {
    yyjson_mut_val *o = yyjson_mut_arr_add_obj(doc, list);
    yyjson_mut_obj_add_uint(doc, o, "number", e->number);
    yyjson_mut_obj_add_uint(doc, o, "unix_ms", e->wall_ns / RN_NS_PER_MS);
    yyjson_mut_obj_add_str(doc, o, "event", rn_event_name(e->type));
    yyjson_mut_obj_add_strcpy(doc, o, "id", e->id);
    rn_status_add_addr(doc, o, "addr", &e->addr);
    yyjson_mut_obj_add_str(doc, o, "state", state_names[e->state]);
    yyjson_mut_obj_add_uint(doc, o, "incarnation", e->incarnation);
    after = e->number;
    e = rn_event_log_after(log, after);
  }
  yyjson_mut_obj_add_uint(doc, r, "last", after);
  rn_admin_answer_doc(c, doc);
}

static void answer_or_say(struct rn_admin_client *c, int err, const char *limit) {
  yyjson_mut_val *r;
  if (err == RN_OK)
    rn_admin_answer_doc(c, rn_status_answer(&r));
  else if (err == RN_ERR_STATE)
    rn_admin_error(c, "this node has left the cluster");
  else
    rn_admin_error(c, err == RN_ERR_LIMIT ? limit : rn_err_text(err));
}

static void on_tag(struct rn_admin_client *c, yyjson_val *request) {
  struct rn_membership *g = rn_admin_node(c)->gossip;
  const char *action = yyjson_get_str(yyjson_obj_get(request, "action"));
  const char *key = yyjson_get_str(yyjson_obj_get(request, "key"));
  const char *value = yyjson_get_str(yyjson_obj_get(request, "value"));
  if (cluster_of(c) == NULL)
    return;
  const bool set = action != NULL && strcmp(action, "set") == 0;
  if (key == NULL || key[0] == '\0' ||
      (set ? value == NULL : action == NULL || strcmp(action, "unset") != 0)) {
    rn_admin_error(c, "tag takes an action, set or unset, a key and, to set it, a value");
    return;
  }
  int err = rn_membership_order_tag(g, key, set ? value : NULL);
  if (err == RN_ERR_INVAL)
    rn_admin_error(c, "the tag " RN_CLUSTER_NAME_TAG
                      " comes from cluster.name, the tag " RN_CLUSTER_TAG
                      " cannot be changed, and no tag can have control characters");
  else
    answer_or_say(c, err,
                  "there is no room for this tag: key and value have at most 255 bytes each, and "
                  "id, address and all tags of a node together 500");
}

static void on_join(struct rn_admin_client *c, yyjson_val *request) {
  const char *text = yyjson_get_str(yyjson_obj_get(request, "address"));
  struct rn_target seed;
  if (cluster_of(c) == NULL)
    return;
  if (text == NULL || rn_target_parse(text, strlen(text), 0, &seed) != NULL)
    rn_admin_error(c, "address must have a port, like 192.0.2.1:8080 or node-1:8080");
  else
    answer_or_say(c, rn_membership_join(rn_admin_node(c)->gossip, &seed),
                  "16 hosts were joined already, which is the most");
}

static void on_leave(struct rn_admin_client *c, yyjson_val *request) {
  (void)request;
  if (cluster_of(c) != NULL)
    answer_or_say(c, rn_membership_leave(rn_admin_node(c)->gossip), "");
}

/* Has the same effect as SIGTERM to rpcnetd. */
static void on_drain(struct rn_admin_client *c, yyjson_val *request) {
  (void)request;
  struct rn_node *n = rn_admin_node(c);
  yyjson_mut_val *r;
  if (n->drain.phase != RN_DRAIN_NONE)
    rn_admin_error(c, "the node is being drained");
  else if (rn_node_tell(n, RN_PARENT_DRAIN, 0) != RN_OK)
    rn_admin_error(c, "rpcnetd does not answer");
  else
    rn_admin_answer_doc(c, rn_status_answer(&r));
}

const struct rn_admin_request rn_admin_cluster_requests[] = {
  { "members", .run = on_members }, { "workers", .run = on_workers },
  { "events", .run = on_events },   { "tag", .run = on_tag },
  { "join", .run = on_join },       { "leave", .run = on_leave },
  { "drain", .run = on_drain },     { 0 },
};
