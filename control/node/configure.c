/* control/node/configure.c: applies a new configuration to the control process. */
#include "control/apps/apps.h"
#include "control/monitor/http.h"
#include "control/members/membership.h"
#include "control/node/node.h"
#include "control/node/warnings.h"
#include "sys/log.h"

static void configure_http(struct rn_node *n, const struct rn_config *before, int *fd) {
  if (memcmp(&before->http, &n->cfg->http, sizeof(before->http)) == 0)
    return;
  if (rn_http_serve(n, *fd) != RN_OK)
    rn_error("http.listen %s: the server cannot be started", n->cfg->http.listen);
  *fd = -1;
}

void rn_node_configure(struct rn_node *n, struct rn_new_config *config) {
  const struct rn_config *before = n->cfg;
  struct rn_new_config *old = n->config;
  n->stats.config_waiting = rn_reload_log(before, &config->of);
  n->stats.config_reloads++;
  n->config = config;
  n->cfg = &config->of.now;
  n->warnings = &config->of.warnings;
  rn_warnings_log(n->config_path != NULL ? n->config_path : "configuration", n->warnings);
  if (n->log_until_ns == 0)
    rn_log_set_level(n->cfg->node.log_level);
  configure_http(n, before, &config->http_fd);
  /* A tag may move from apps.tags to cluster.tags, or back. */
  rn_apps_withdraw_tags(n->apps, &before->apps);
  rn_membership_configure(n->gossip, before);
  rn_apps_configure(n->apps, config->app_users);
  rn_new_config_free(old);
}
