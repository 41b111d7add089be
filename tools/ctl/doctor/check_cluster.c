/* tools/ctl/doctor/check_cluster.c: partitions, routes without a worker, and lost members. */
#include "tools/ctl/doctor/check.h"

#include <string.h>

static bool is_split(yyjson_val *cluster, struct rn_finding *f) {
  if (!rn_json_is(cluster, "partition", "partitioned"))
    return false;
  const bool minority = yyjson_get_bool(yyjson_obj_get(cluster, "minority"));
  rn_found(f, minority ? RN_CHECK_BROKEN : RN_CHECK_SLOW,
           "the network is partitioned, and this node is in the %s part, with %.0f members",
           minority ? "smaller" : "larger", rn_json_number(cluster, "alive"));
  rn_wanted(f, "UDP passes both ways between this node and the members that have failed");
  rn_command(f, "rpcnetctl members");
  return true;
}

static bool has_wrong_address(yyjson_val *cluster, struct rn_finding *f) {
  yyjson_val *other = yyjson_obj_get(cluster, "unreachable");
  const char *own = rn_json_text(cluster, "unreached_at"), *id = rn_json_text(other, "id");
  if (own[0] != '\0')
    rn_found(f, RN_CHECK_BROKEN, "other members do not reach this node at %s, which it advertises",
             own);
  else if (other != NULL)
    rn_found(f, RN_CHECK_BROKEN,
             "%s gossips from %s, but does not answer at %s, which it advertises",
             id[0] != '\0' ? id : "a node", rn_json_text(other, "gossips_from"),
             rn_json_text(other, "addr"));
  else
    return false;
  rn_wanted(f, "the right address in cluster.advertise_addr of that node, and UDP that passes to "
               "it. For a folder of rpcnet-cluster, give that address and install it again");
  rn_command(f, "rpcnetctl members");
  return true;
}

/* Every director has a route for get_worker, even if no client uses it. */
static bool has_empty_route(const struct rn_span *s, struct rn_finding *f) {
  yyjson_val *routes = yyjson_obj_get(rn_doctor_result(s->last, RN_DOCTOR_ROUTES), "routes"), *r;
  const char *first = NULL;
  size_t i, count, empty = 0;
  char more[80] = "";
  yyjson_arr_foreach(routes, i, count, r) {
    const bool redirects = rn_json_is(r, "route", "DirectorRegistry.get_worker");
    if (rn_json_number(r, "workers") > 0 ||
        (redirects && rn_span_growth(s, "director.redirects_none") == 0))
      continue;
    if (empty++ == 0)
      first = rn_json_text(r, "route");
  }
  if (empty == 0)
    return false;
  if (empty > 1)
    snprintf(more, sizeof(more), "; other routes without one: %zu (rpcnetctl workers)", empty - 1);
  rn_found(f, RN_CHECK_BROKEN, "the route %s has no worker%s", first, more);
  rn_wanted(f, "a member that is alive and has the route's tags");
  rn_command(f, "rpcnetctl workers '%s'", first);
  return true;
}

static bool has_lost_member(yyjson_val *cluster, struct rn_finding *f) {
  yyjson_val *members = yyjson_obj_get(cluster, "members"), *m, *newest = NULL;
  size_t i, count, failed = 0;
  yyjson_arr_foreach(members, i, count, m) {
    if (!rn_json_is(m, "state", "failed") || yyjson_get_bool(yyjson_obj_get(m, "alias")))
      continue;
    if (failed++ == 0 ||
        rn_json_number(m, "since_seconds") < rn_json_number(newest, "since_seconds"))
      newest = m;
  }
  if (failed == 0)
    return false;
  rn_found(f, RN_CHECK_SLOW, "the member %s failed %.0f s ago; %zu failed, %.0f alive",
           rn_json_text(newest, "id"), rn_json_number(newest, "since_seconds"), failed,
           rn_json_number(cluster, "alive"));
  rn_wanted(f, "a node that runs at %s, and UDP that passes both ways",
            rn_json_text(newest, "addr"));
  rn_command(f, "rpcnetctl events");
  return true;
}

static bool is_alone(const struct rn_span *s, yyjson_val *cluster, struct rn_finding *f) {
  const char *seeds = rn_span_config(s, "cluster.seeds");
  if (rn_json_number(cluster, "alive") != 1 || strlen(seeds) <= strlen("[]"))
    return false;
  rn_found(f, RN_CHECK_SLOW, "this node has found no other member at its seeds");
  rn_wanted(f,
            "UDP that passes both ways, certificates that both nodes trust and that cluster.peers "
            "allows, and a node of the same cluster.name at one of %s",
            seeds);
  rn_command(f, "journalctl -u rpcnet -n 50");
  return true;
}

void rn_doctor_cluster(const struct rn_span *s, struct rn_finding *f) {
  yyjson_val *cluster = rn_span_status(s, "/cluster");
  const double health = rn_span_usual(s, "/cluster/health");
  if (cluster == NULL) {
    rn_found(f, RN_CHECK_FINE, "the node is in no cluster");
    return;
  }
  if (has_wrong_address(cluster, f) || is_split(cluster, f) || has_empty_route(s, f) ||
      has_lost_member(cluster, f) || is_alone(s, cluster, f))
    return;
  if (health > 0 && s->seconds > 0) {
    rn_found(f, RN_CHECK_NOTE,
             "this node misses answers of other members: its local health is %.0f, and 0 is best",
             health);
    rn_command(f, "rpcnetctl events");
  } else {
    rn_found(f, RN_CHECK_FINE, "%.0f members are alive", rn_json_number(cluster, "alive"));
  }
}
