/* control/monitor/status.c */
#include "control/monitor/status.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <yyjson.h>

#include "config/table.h"
#include "control/admin/admin_priv.h"
#include "control/config/config_diff.h"
#include "control/monitor/health.h"
#include "control/node/usage.h"
#include "sys/clock.h"
#include "sys/udp.h"
#include "topo/relay.h"
#include "topo/old_metrics.h"
#include "util/text.h"
#include "util/addr.h"
#include "util/err.h"

#if defined(__OPTIMIZE__) && !defined(__SANITIZE_ADDRESS__)
#define BUILD_KIND "optimized"
#else
#define BUILD_KIND "debug"
#endif

char *rn_status_finish(yyjson_mut_doc *doc, size_t *len) {
  char *text = yyjson_mut_write(doc, YYJSON_WRITE_ALLOW_INVALID_UNICODE, len);
  yyjson_mut_doc_free(doc);
  if (text != NULL)
    rn_text_mask(text, *len, '?');
  return text;
}

yyjson_mut_doc *rn_status_object(yyjson_mut_val **root) {
  yyjson_mut_doc *doc = yyjson_mut_doc_new(NULL);
  *root = yyjson_mut_obj(doc);
  yyjson_mut_doc_set_root(doc, *root);
  return doc;
}

yyjson_mut_doc *rn_status_answer(yyjson_mut_val **result) {
  yyjson_mut_val *root;
  yyjson_mut_doc *doc = rn_status_object(&root);
  yyjson_mut_obj_add_bool(doc, root, "ok", true);
  *result = yyjson_mut_obj_add_obj(doc, root, "result");
  return doc;
}

void rn_status_add_addr(yyjson_mut_doc *doc, yyjson_mut_val *o, const char *key,
                        const struct rn_addr *addr) {
  char text[RN_ADDR_TEXT_BYTES];
  yyjson_mut_obj_add_strcpy(doc, o, key, rn_addr_text(addr, text));
}

void rn_status_add_tags(yyjson_mut_doc *doc, yyjson_mut_val *o, const struct rn_tags *t) {
  yyjson_mut_val *tags = yyjson_mut_obj_add_obj(doc, o, "tags");
  struct rn_bin_str key, value;
  for (uint16_t pos = 0; rn_tags_next(t, &pos, &key, &value);)
    yyjson_mut_obj_add(tags, yyjson_mut_strncpy(doc, key.p, key.len),
                       yyjson_mut_strncpy(doc, value.p, value.len));
}

char *rn_status_error_json(const char *text, size_t *len) {
  yyjson_mut_val *root, *more = NULL;
  yyjson_mut_doc *doc = rn_status_object(&root);
  yyjson_mut_obj_add_bool(doc, root, "ok", false);
  yyjson_mut_obj_add_strn(doc, root, "error", text, strcspn(text, "\n"));
  for (const char *end; (end = strchr(text, '\n')) != NULL;) {
    text = end + 1;
    if (more == NULL)
      more = yyjson_mut_obj_add_arr(doc, root, "more");
    yyjson_mut_arr_add_strn(doc, more, text, strcspn(text, "\n"));
  }
  return rn_status_finish(doc, len);
}

static void add_usage(yyjson_mut_doc *doc, yyjson_mut_val *obj, uint32_t pid) {
  struct rn_usage u = rn_usage_of(pid);
  yyjson_mut_obj_add_uint(doc, obj, "pid", pid);
  yyjson_mut_obj_add_real(doc, obj, "cpu_seconds", u.cpu_s);
  yyjson_mut_obj_add_uint(doc, obj, "memory_bytes", u.memory_bytes);
}

static void add_lcore(yyjson_mut_doc *doc, yyjson_mut_val *list, const struct rn_node *n,
                      uint32_t i) {
  const struct rn_node_lcore *l = &n->lcores[i];
  yyjson_mut_val *o = yyjson_mut_arr_add_obj(doc, list);
  yyjson_mut_obj_add_uint(doc, o, "lcore", i);
  yyjson_mut_obj_add_int(doc, o, "core", n->topo.lcores[i].cpu);
  yyjson_mut_obj_add_bool(doc, o, "ready", l->ready);
  yyjson_mut_obj_add_uint(doc, o, "tid", l->tid);
  yyjson_mut_obj_add_real(doc, o, "busy_share", l->busy_share);
  yyjson_mut_obj_add_real(doc, o, "sleep_share", l->sleep_share);
  yyjson_mut_obj_add_real(doc, o, "wait_share", l->wait_share);
  yyjson_mut_obj_add_uint(doc, o, "connections", l->stats.quic.conns);
  yyjson_mut_obj_add_uint(doc, o, "streams", l->stats.quic.streams);
  yyjson_mut_obj_add_uint(doc, o, "rx_datagrams", l->stats.quic.rx_datagrams);
  yyjson_mut_obj_add_uint(doc, o, "tx_datagrams", l->stats.quic.tx_datagrams);
}

static void add_dataplane(yyjson_mut_doc *doc, yyjson_mut_val *result, const struct rn_node *n) {
  static const char *const states[RN_NODE_STATE_COUNT] = { "not running", "starting", "serving" };
  uint64_t now_ns = rn_sys_now_ns();
  bool running = n->state != RN_NODE_NONE;
  yyjson_mut_val *dp = yyjson_mut_obj_add_obj(doc, result, "dataplane");
  yyjson_mut_obj_add_str(doc, dp, "state", states[n->state]);
  add_usage(doc, dp, running ? n->pid : 0);
  yyjson_mut_obj_add_uint(doc, dp, "starts", n->starts);
  yyjson_mut_obj_add_uint(doc, dp, "epoch", n->topo.cid.epoch);
  yyjson_mut_obj_add_uint(doc, dp, "uptime_seconds",
                          running ? (now_ns - n->started_ns) / RN_NS_PER_S : 0);
  yyjson_mut_val *lcores = yyjson_mut_obj_add_arr(doc, dp, "lcores");
  for (uint32_t i = 0; running && i < n->topo.lcore_count; i++)
    add_lcore(doc, lcores, n, i);
}

/* Where programs in the node's network namespace can call it, if they can. */
static void add_local(yyjson_mut_doc *doc, yyjson_mut_val *port, const struct rn_node *n) {
  const struct rn_config_port *p = &n->cfg->port;
  const struct rn_addr localhost = { .family = 4,
                                     .ip = { 127, 0, 0, 1 },
                                     .port = (uint16_t)p->listen_port };
  uint64_t reach = n->lcores[0].stats.port.local;
  if (p->driver == RN_CONFIG_DRIVER_udp)
    reach = p->addresses_count == 0 && p->interface[0] == '\0' ? RN_RELAY_LOCALHOST
                                                               : RN_RELAY_INTERFACE;
  for (uint32_t i = 0; i < p->addresses_count; i++) {
    if (rn_addr_same_ip(&p->addresses[i].addr, &localhost))
      reach = RN_RELAY_LOCALHOST;
  }
  const struct rn_addr *at = reach == RN_RELAY_LOCALHOST ? &localhost : &n->lcores[0].addr;
  if (reach == RN_RELAY_NOWHERE || at->family == 0)
    return;
  rn_status_add_addr(doc, port, "local_addr", at);
  yyjson_mut_obj_add_uint(doc, port, "netns", rn_sys_socket_netns(RN_PARENT_FD_CHANNEL));
}

static void add_bond(yyjson_mut_doc *doc, yyjson_mut_val *port, const struct rn_node *n) {
  const struct rn_config_port *p = &n->cfg->port;
  const struct rn_stats_port *st = &n->lcores[0].stats.port;
  const uint64_t states[RN_CONFIG_MEMBERS_MAX] = { st->member_0, st->member_1, st->member_2,
                                                   st->member_3 };
  yyjson_mut_val *o = yyjson_mut_obj_add_obj(doc, port, "bond");
  yyjson_mut_obj_add_str(doc, o, "mode", rn_config_choice_word(RN_CONFIG_SET_BOND, p->bond));
  yyjson_mut_obj_add_uint(doc, o, "failovers", st->failovers);
  yyjson_mut_val *members = yyjson_mut_obj_add_arr(doc, o, "members");
  for (uint32_t i = 0; i < p->members_count; i++) {
    yyjson_mut_val *member = yyjson_mut_arr_add_obj(doc, members);
    yyjson_mut_obj_add_str(doc, member, "device", p->members[i]);
    yyjson_mut_obj_add_str(doc, member, "state",
                           rn_bond_member_word(n->state != RN_NODE_NONE ? states[i] : 0));
  }
}

static void add_mac(yyjson_mut_doc *doc, yyjson_mut_val *port, const struct rn_config_port *p) {
  uint8_t m[6];
  char text[18];
  if (!rn_config_port_chooses_mac(p) || rn_config_port_mac(p, m) != NULL)
    return;
  snprintf(text, sizeof(text), "%02x:%02x:%02x:%02x:%02x:%02x", m[0], m[1], m[2], m[3], m[4], m[5]);
  yyjson_mut_obj_add_strcpy(doc, port, "mac", text);
}

static void add_port(yyjson_mut_doc *doc, yyjson_mut_val *result, const struct rn_node *n) {
  static const char *const states[] = { "not open", "up", "down", "waiting for the vhost-user peer",
                                        "lost" };
  const struct rn_config_port *p = &n->cfg->port;
  const uint64_t state = n->state != RN_NODE_NONE ? n->lcores[0].stats.port.state : 0;
  const uint64_t now_mtu = n->lcores[0].stats.port.kernel_mtu;
  char place[RN_CONFIG_PLACE_BYTES];
  yyjson_mut_val *o = yyjson_mut_obj_add_obj(doc, result, "port");
  yyjson_mut_obj_add_str(doc, o, "driver", rn_config_choice_word(RN_CONFIG_SET_DRIVER, p->driver));
  yyjson_mut_obj_add_strcpy(doc, o, "device", rn_config_port_place(p, place));
  yyjson_mut_obj_add_str(doc, o, "interface", p->interface); /* deprecated: device says more */
  yyjson_mut_obj_add_str(doc, o, "state", states[state <= RN_PORT_LOST ? state : 0]);
  yyjson_mut_obj_add_str(doc, o, "mode", rn_config_choice_word(RN_CONFIG_SET_MODE, p->mode));
  yyjson_mut_obj_add_uint(doc, o, "udp_port", p->listen_port);
  yyjson_mut_obj_add_uint(doc, o, "mtu",
                          now_mtu != 0 && now_mtu < n->lcores[0].mtu ? now_mtu : n->lcores[0].mtu);
  yyjson_mut_obj_add_bool(doc, o, "bpf", n->bpf_attached);
  add_local(doc, o, n);
  add_mac(doc, o, p);
  if (state == RN_PORT_UP && n->lcores[0].stats.port.speed != 0)
    yyjson_mut_obj_add_uint(doc, o, "mbit_per_s", n->lcores[0].stats.port.speed);
  if (p->driver == RN_CONFIG_DRIVER_af_xdp)
    yyjson_mut_obj_add_str(doc, o, "xdp", n->lcores[0].stats.port.zero_copy ? "zero_copy" : "copy");
  if (p->vlan != 0)
    yyjson_mut_obj_add_uint(doc, o, "vlan", p->vlan);
  if (p->bond != RN_CONFIG_BOND_NONE)
    add_bond(doc, o, n);
}

struct waiting {
  yyjson_mut_doc *doc;
  yyjson_mut_val *keys;
};

static void add_waiting(void *ctx, const struct rn_config_change *c) {
  const struct waiting *w = ctx;
  yyjson_mut_arr_add_strcpy(w->doc, w->keys, c->key);
}

/* The keys whose new values wait for the next start of the node. */
static void add_configuration(yyjson_mut_doc *doc, yyjson_mut_val *result,
                              const struct rn_node *n) {
  yyjson_mut_val *o = yyjson_mut_obj_add_obj(doc, result, "configuration");
  struct waiting w = { doc, yyjson_mut_obj_add_arr(doc, o, "waiting") };
  if (n->config != NULL)
    rn_config_diff(n->cfg, &n->config->of.file, add_waiting, &w);
}

static void add_health(yyjson_mut_doc *doc, yyjson_mut_val *result, struct rn_node *n) {
  char why[128], path[RN_HEALTH_PATH_BYTES];
  const bool accepts = rn_health_accepts(n, rn_sys_now_ns(), why, sizeof(why));
  yyjson_mut_val *o = yyjson_mut_obj_add_obj(doc, result, "health");
  yyjson_mut_obj_add_bool(doc, o, "accepts", accepts);
  if (!accepts)
    yyjson_mut_obj_add_strcpy(doc, o, "reason", why);
  if (rn_health_lacks_socket(n, path))
    yyjson_mut_obj_add_strcpy(doc, o, "deleted_socket", path);
}

static void add_plugins(yyjson_mut_doc *doc, yyjson_mut_val *r, const struct rn_config_plugins *p) {
  yyjson_mut_val *all = yyjson_mut_obj_add_arr(doc, r, "plugins");
  for (uint32_t i = 0; i < p->load_count; i++) {
    yyjson_mut_val *one = yyjson_mut_arr_add_obj(doc, all);
    yyjson_mut_obj_add_str(doc, one, "path", p->load[i].path);
    yyjson_mut_obj_add_uint(doc, one, "budget_us", p->load[i].budget_ns / 1000);
  }
}

static void add_certificate(yyjson_mut_doc *doc, yyjson_mut_val *r, struct rn_node *n) {
  static const char *const levels[] = {
    [RN_CHAIN_FINE] = "fine", [RN_CHAIN_DOUBT] = "doubt", [RN_CHAIN_FAULT] = "fault"
  };
  const struct rn_chain_verdict *v =
      rn_certs_verdict(&n->certs, n->cfg, (int64_t)(rn_sys_wall_ns() / RN_NS_PER_S));
  yyjson_mut_val *cert = yyjson_mut_obj_add_obj(doc, r, "certificate");
  yyjson_mut_obj_add_str(doc, cert, "key", rn_keys_type(n->certs.keys));
  yyjson_mut_obj_add_str(doc, cert, "subject", rn_keys_subject(n->certs.keys));
  yyjson_mut_obj_add_int(doc, cert, "not_after_unix_s", rn_keys_not_after(n->certs.keys));
  yyjson_mut_val *chain = yyjson_mut_obj_add_obj(doc, cert, "chain");
  yyjson_mut_obj_add_str(doc, chain, "verdict", levels[v->level]);
  yyjson_mut_obj_add_str(doc, chain, "why", v->text);
  yyjson_mut_obj_add_int(doc, chain, "not_after_unix_s", v->ends_s);
}

char *rn_status_json(struct rn_node *n, size_t *len) {
  yyjson_mut_val *r;
  yyjson_mut_doc *doc = rn_status_answer(&r);
  rn_node_sample(n, false);
  yyjson_mut_obj_add_str(doc, r, "node", n->cfg->node.name);
  yyjson_mut_obj_add_str(doc, r, "version", RN_VERSION);
  yyjson_mut_obj_add_str(doc, r, "build", BUILD_KIND);
  yyjson_mut_obj_add_bool(doc, r, "restart_due", n->stats.restart_due != 0);
  yyjson_mut_obj_add_bool(doc, r, "upgraded", n->replaced == RN_PARENT_REPLACED_DATAPLANE);
  add_health(doc, r, n);
  yyjson_mut_val *control = yyjson_mut_obj_add_obj(doc, r, "control");
  add_usage(doc, control, (uint32_t)getpid());
  add_usage(doc, yyjson_mut_obj_add_obj(doc, r, "rpcnetd"), (uint32_t)getppid());
  add_dataplane(doc, r, n);
  add_port(doc, r, n);
  add_configuration(doc, r, n);
  rn_meters_json(n, doc, r);
  rn_admin_add_cluster(n, doc, r);
  add_plugins(doc, r, &n->cfg->plugins);
  add_certificate(doc, r, n);
  return rn_status_finish(doc, len);
}

/* One object per group, in the order of the metrics; groups are contiguous. */
static void add_metrics(yyjson_mut_doc *doc, yyjson_mut_val *obj, const struct rn_node *n,
                        const struct rn_lcore_stats *s) {
  yyjson_mut_val *group = NULL;
  const char *group_name = "";
  for (size_t i = 0; i < RN_STATS_VALUES; i++) {
    const struct rn_metric_desc *d = &rn_metric_descs[i];
    if (!rn_node_has_metric(n, i))
      continue;
    if (strcmp(d->group, group_name) != 0) {
      group = yyjson_mut_obj_add_obj(doc, obj, d->group);
      group_name = d->group;
    }
    yyjson_mut_obj_add_uint(doc, group, d->name, rn_stats_value(s, i));
  }
}

static void add_rate(yyjson_mut_doc *doc, yyjson_mut_val *r, const char *group, const char *name,
                     double value) {
  yyjson_mut_val *obj = yyjson_mut_obj_get(r, group);
  if (obj == NULL)
    obj = yyjson_mut_obj_add_obj(doc, r, group);
  yyjson_mut_obj_add_real(doc, obj, name, value);
}

static void add_rates(yyjson_mut_doc *doc, yyjson_mut_val *r, const struct rn_rates *rates) {
#define RN_EXPOSED(group, name, help) add_rate(doc, r, #group, #name, rates->name);
#include "schema/metrics/exposed.def"
}

static yyjson_mut_val *add_description(yyjson_mut_doc *doc, yyjson_mut_val *list,
                                       const struct rn_metric_desc *d) {
  yyjson_mut_val *o = yyjson_mut_arr_add_obj(doc, list);
  yyjson_mut_obj_add_str(doc, o, "group", d->group);
  yyjson_mut_obj_add_str(doc, o, "name", d->name);
  yyjson_mut_obj_add_str(doc, o, "kind", d->kind == RN_METRIC_GAUGE ? "gauge" : "counter");
  yyjson_mut_obj_add_str(doc, o, "unit", d->unit);
  yyjson_mut_obj_add_strcpy(doc, o, "help", d->help);
  return o;
}

/* The parts of the answer to which deprecated names are added. */
struct old_names {
  const struct rn_node *n;
  yyjson_mut_doc *doc;
  yyjson_mut_val *control, *lcores, *descriptions;
};

static void add_old(void *ctx, const struct rn_old_metric *m) {
  const struct old_names *o = ctx;
  const bool is_zero = m->idx == RN_OLD_METRIC_ZERO;
  yyjson_mut_val *lcore;
  size_t i, count;
  if (m->of_control != NULL) {
    yyjson_mut_obj_add_uint(o->doc, o->control, m->desc.name,
                            yyjson_mut_get_uint(yyjson_mut_obj_get(o->control, m->of_control)));
    return;
  }
  if (!is_zero && !rn_node_has_metric(o->n, m->idx))
    return;
  yyjson_mut_obj_add_true(o->doc, add_description(o->doc, o->descriptions, &m->desc), "deprecated");
  yyjson_mut_arr_foreach(o->lcores, i, count, lcore) {
    yyjson_mut_val *groups = yyjson_mut_obj_get(lcore, "metrics");
    yyjson_mut_val *group = yyjson_mut_obj_get(groups, m->desc.group);
    if (group == NULL)
      group = yyjson_mut_obj_add_obj(o->doc, groups, m->desc.group);
    yyjson_mut_obj_add_uint(o->doc, group, m->desc.name,
                            is_zero ? 0 : rn_stats_value(&o->n->lcores[i].stats, m->idx));
  }
}

char *rn_stats_json(struct rn_node *n, size_t *len) {
  yyjson_mut_val *r;
  yyjson_mut_doc *doc = rn_status_answer(&r);
  rn_node_sample(n, false);
  yyjson_mut_obj_add_str(doc, r, "node", n->cfg->node.name);
  add_rates(doc, r, &n->rates);
  yyjson_mut_val *control = yyjson_mut_obj_add_obj(doc, r, "control");
#define RN_METRIC(name, kind, unit, help)                                                          \
  yyjson_mut_obj_add_uint(doc, control, #name, n->stats.name);
#include "schema/metrics/control.def"
#undef RN_METRIC
  yyjson_mut_val *lcores = yyjson_mut_obj_add_arr(doc, r, "lcores");
  uint64_t now_ns = rn_sys_now_ns();
  for (uint32_t i = 0; n->state != RN_NODE_NONE && i < n->topo.lcore_count; i++) {
    const struct rn_node_lcore *l = &n->lcores[i];
    yyjson_mut_val *o = yyjson_mut_arr_add_obj(doc, lcores);
    yyjson_mut_obj_add_uint(doc, o, "lcore", i);
    yyjson_mut_obj_add_uint(doc, o, "age_ms",
                            l->stats_ns != 0 ? (now_ns - l->stats_ns) / RN_NS_PER_MS : 0);
    add_metrics(doc, yyjson_mut_obj_add_obj(doc, o, "metrics"), n, &l->stats);
  }
  yyjson_mut_val *metrics = yyjson_mut_obj_add_arr(doc, r, "metrics");
  for (size_t i = 0; i < RN_STATS_VALUES; i++) {
    if (rn_node_has_metric(n, i))
      add_description(doc, metrics, &rn_metric_descs[i]);
  }
  rn_old_metrics(add_old, &(struct old_names){ n, doc, control, lcores, metrics });
  return rn_status_finish(doc, len);
}
