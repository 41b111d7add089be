/* control/monitor/health.c */
#include "control/monitor/health.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

#include "control/apps/apps.h"
#include "control/config/paths.h"
#include "sys/clock.h"

static bool shutting_down(char *why, size_t why_bytes) {
  snprintf(why, why_bytes, "the node is shutting down");
  return false;
}

/* A new director that is ready too early fails calls, or sends all of them to its first worker. So
 * it waits until it has workers, and gossip has brought no more for two rounds. */
static bool is_finding_workers(struct rn_node *n, uint64_t now_ns) {
  const struct rn_config_cluster *c = &n->cfg->cluster;
  n->has_found_workers |=
      !n->cfg->director.enabled || c->seeds_count == 0 || n->adopted ||
      now_ns >= n->started_ns + RN_HEALTH_FINDING_NS ||
      (n->healthy_workers > 0 && now_ns >= n->workers_changed_ns + 2 * c->gossip_interval_ns);
  return !n->has_found_workers;
}

/* Whether the port of a data plane that serves can carry calls, by the last sample: it has a
 * link, an address and enough MTU. If not, `why` says what it lacks; why_bytes may be 0. */
static bool rn_health_port(const struct rn_node *n, char *why, size_t why_bytes) {
  const uint64_t mtu = n->lcores[0].stats.port.kernel_mtu;
  char place[RN_CONFIG_PLACE_BYTES];
  rn_config_port_place(&n->cfg->port, place);
  if (n->lcores[0].stats.port.state == RN_PORT_DOWN)
    snprintf(why, why_bytes, "the link of %s is down", place);
  else if (mtu != 0 && mtu < RN_PORT_MTU_MIN)
    snprintf(why, why_bytes, "the MTU of %s is %" PRIu64 ", which is too small for QUIC", place,
             mtu);
  else if (n->lacks_address)
    snprintf(why, why_bytes, "the port has no IP address");
  else
    return true;
  return false;
}

bool rn_health_accepts(struct rn_node *n, uint64_t now_ns, char *why, size_t why_bytes) {
  return n->stopping ? shutting_down(why, why_bytes) : rn_health_ready(n, now_ns, why, why_bytes);
}

bool rn_health_ready(struct rn_node *n, uint64_t now_ns, char *why, size_t why_bytes) {
  static const char *const states[RN_NODE_STATE_COUNT] = { "is not running", "is starting", "" };
  if (n->drain.phase == RN_DRAIN_OVER)
    return shutting_down(why, why_bytes);
  rn_node_sample(n, false);
  if (n->state != RN_NODE_NONE && n->lcores[0].stats.port.state == RN_PORT_WAITING) {
    snprintf(why, why_bytes, "the port waits for its peer at %s", n->cfg->port.socket);
    return false;
  }
  if (n->state != RN_NODE_SERVING) {
    snprintf(why, why_bytes, "the data plane %s", states[n->state]);
    return false;
  }
  if (!rn_health_port(n, why, why_bytes))
    return false;
  for (uint32_t i = 0; i < n->topo.lcore_count; i++) {
    uint64_t at_ns = n->lcores[i].stats_ns, age_ns = now_ns > at_ns ? now_ns - at_ns : 0;
    uint64_t age_ms = age_ns / RN_NS_PER_MS;
    if (age_ns <= RN_HEALTH_SILENT_NS)
      continue;
    if (at_ns == 0)
      snprintf(why, why_bytes, "lcore %u has not started", i);
    else
      snprintf(why, why_bytes, "lcore %u has not responded for %" PRIu64 " ms", i, age_ms);
    return false;
  }
  const int64_t ends_s = n->certs.verdict.ends_s;
  if (ends_s != 0 && ends_s < (int64_t)(rn_sys_wall_ns() / RN_NS_PER_S)) {
    snprintf(why, why_bytes, "the certificate has expired");
    return false;
  }
  if (is_finding_workers(n, now_ns)) {
    snprintf(why, why_bytes, "the director is finding its workers");
    return false;
  }
  return true;
}

bool rn_health_serves(struct rn_node *n, uint64_t now_ns, char *why, size_t why_bytes) {
  if (!rn_health_ready(n, now_ns, why, why_bytes))
    return false;
  const char *hung = rn_apps_hung_method(n->apps);
  if (hung != NULL) {
    snprintf(why, why_bytes, "handlers without a caller hold all slots of %s", hung);
    for (char *c = why; *c != '\0'; c++) /* the name is a user's text, and may be cut */
      *c = *c < ' ' || *c > '~' || *c == '"' || *c == '\\' ? '?' : *c;
    return false;
  }
  if (n->cfg->plugins.load_count > 0 || rn_apps_are_serving(n->apps))
    return true;
  snprintf(why, why_bytes, "no application serves a method");
  return false;
}

/* ---- sockets ---- */

bool rn_health_lacks_socket(const struct rn_node *n, char path[RN_HEALTH_PATH_BYTES]) {
  const char *const names[] = { n->cfg->apps.socket, n->cfg->admin.socket };
  struct stat st;
  for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
    rn_socket_path(n->cfg, names[i], path, RN_HEALTH_PATH_BYTES);
    if (stat(path, &st) != 0 && errno == ENOENT)
      return true;
  }
  return false;
}

static void warn_of_socket(struct rn_node *n, uint64_t now_ns) {
  char path[RN_HEALTH_PATH_BYTES];
  if (now_ns < n->sockets_due_ns || n->stopping)
    return;
  const bool lacks = rn_health_lacks_socket(n, path);
  n->sockets_due_ns = now_ns + (lacks ? 3600 : 1) * RN_NS_PER_S;
  if (lacks)
    rn_error("the socket %s was deleted, so no program can connect to it: restart the node", path);
}

/* ---- READY for rpcnetd ---- */

/* A virtual device of DPDK gets its link from a peer, which may start only when this node is
 * ready. */
static bool may_say_ready(const struct rn_node *n) {
  return n->cfg->port.driver == RN_CONFIG_DRIVER_dpdk ? !n->lacks_address
                                                      : rn_health_port(n, NULL, 0);
}

static void rn_node_settle_ready(struct rn_node *n) {
  if (!n->owes_ready || n->state != RN_NODE_SERVING || !may_say_ready(n))
    return;
  (void)rn_node_tell(n, RN_PARENT_READY, 0);
  n->owes_ready = false;
}

static void health_serving(struct rn_node *n) {
  char place[RN_CONFIG_PLACE_BYTES];
  rn_config_port_place(&n->cfg->port, place);
  const char *nowhere =
      n->cfg->port.driver == RN_CONFIG_DRIVER_udp ? "this machine" : "no interface";
  rn_info("serving on UDP port %u of %s with %u lcores, MTU %u, %s certificate of %s",
          n->cfg->port.listen_port, place[0] != '\0' ? place : nowhere, n->topo.lcore_count,
          n->lcores[0].mtu, rn_keys_type(n->certs.keys), rn_keys_subject(n->certs.keys));
  /* Only the first start waits for the port: an upgrade would be taken back. */
  n->owes_ready = !may_say_ready(n) && (n->owes_ready || (!n->adopted && n->starts <= 1));
  if (!n->owes_ready)
    (void)rn_node_tell(n, RN_PARENT_READY, 0);
}

static void health_tick(struct rn_node *n, uint64_t now_ns) {
  warn_of_socket(n, now_ns);
  rn_node_settle_ready(n);
}

const struct rn_feature rn_feature_health = {
  .serving = health_serving,
  .moved = rn_node_settle_ready,
  .tick = health_tick,
};
