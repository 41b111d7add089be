/* control/config/config_balancing.c: checks the keys for nodes behind a load balancer. */
#include <stdlib.h>
#include <string.h>

#include "control/config/config_load.h"

static bool is_server_id(const char *text) {
  if (strncmp(text, "0x", 2) != 0)
    return false;
  const size_t digits = strspn(text + 2, "0123456789abcdefABCDEF");
  return digits <= 16 && text[2 + digits] == '\0' && strtoull(text, NULL, 16) != 0;
}

/* What cluster.reset_for_gone lacks; NULL: nothing. A key that is wrong was reported already. */
static const char *lack_for_resets(const struct rn_config_load *l) {
  const struct rn_config *c = &l->cfg;
  if (!c->cluster.enabled && l->given[RN_CONFIG_cluster_enabled].seen != RN_CONFIG_BAD)
    return "cluster.enabled: true, by which it learns that a node is gone";
  if (c->node.secret_file[0] == '\0' && l->given[RN_CONFIG_node_secret_file].seen != RN_CONFIG_BAD)
    return "node.secret_file, with the same content on each node behind the balancer";
  if (c->cluster.peers_count == 0 && l->given[RN_CONFIG_cluster_peers].seen != RN_CONFIG_BAD)
    return "cluster.peers: otherwise any client could report a node as gone, and then end that "
           "node's connections";
  return NULL;
}

void rn_config_check_balancing(struct rn_config_load *l) {
  const struct rn_config_given *id = &l->given[RN_CONFIG_quic_cid_server_id];
  if (id->seen == RN_CONFIG_GIVEN && !is_server_id(l->cfg.quic.cid_server_id))
    rn_config_report(l->errs, RN_CONFIG_CONTRADICTION, id->at, "quic.cid_server_id",
                     "%s is no server ID: write 0x and up to 16 hexadecimal digits, not all 0",
                     l->cfg.quic.cid_server_id);
  const char *lack = l->cfg.cluster.reset_for_gone ? lack_for_resets(l) : NULL;
  if (lack != NULL)
    rn_config_report(l->errs, RN_CONFIG_CONTRADICTION,
                     l->given[RN_CONFIG_cluster_reset_for_gone].at, "cluster.reset_for_gone",
                     "needs %s", lack);
}
