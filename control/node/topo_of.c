/* control/node/topo_of.c */
#include "control/node/topo_of.h"

#include <stdlib.h>
#include <string.h>

#include "config/table.h"
#include "quic/crypto/secret.h"
#include "util/err.h"

static int fill_keys(const struct rn_config *cfg, const struct rn_topo_inputs *in,
                     struct rn_topo *t) {
  t->cid.server_id = (uint16_t)cfg->node.server_id;
  if (t->cid.server_id == 0 && cfg->cluster.advertise_addr.family != 0)
    t->cid.server_id = rn_cid_server_id(&cfg->cluster.advertise_addr);
  t->cid.clear_id = strtoull(cfg->quic.cid_server_id, NULL, 16);
  t->cid.epoch = in->epoch;
  struct rn_secret_keys keys;
  if (rn_secret_derive(in->secret, in->secret_bytes, in->key_epoch, &keys) != RN_OK)
    return RN_ERR_CONFIG;
  rn_secret_to_cid(&keys, &t->cid);
  memcpy(t->ticket_keys, keys.ticket, sizeof(t->ticket_keys));
  explicit_bzero(&keys, sizeof(keys));
  return RN_OK;
}

/* The family in which the cluster is known to talk: IPv6 if all seeds are IPv6 addresses. */
static uint8_t family_of_seeds(const struct rn_config_cluster *cfg) {
  for (uint32_t i = 0; i < cfg->seeds_count; i++) {
    if (cfg->seeds[i].addr.family != 6)
      return 4;
  }
  return cfg->seeds_count > 0 ? 6 : 4;
}

int rn_topo_of_config(const struct rn_config *cfg, const struct rn_topo_inputs *in,
                      struct rn_topo *out) {
  memset(out, 0, sizeof(*out)); /* holes too: descriptions are compared as bytes */
  memcpy(&out->config, cfg, sizeof(*cfg));
  rn_config_drop_control(&out->config);
  out->start_unix_ns = in->start_unix_ns;
  out->cluster_family = family_of_seeds(&cfg->cluster);
  out->uid = in->user.uid;
  out->gid = in->user.gid;
  for (uint32_t i = 0; rn_config_cores_are_auto(&cfg->lcores) && i < cfg->lcores.count; i++)
    out->lcores[i].cpu = in->cores != NULL ? in->cores[i] : -1;
  return fill_keys(cfg, in, out);
}

bool rn_topo_starts_same(const struct rn_topo *a, const struct rn_topo *b) {
  static struct rn_topo x, y; /* too large for a stack; one thread */
  memcpy(&x, a, sizeof(x));
  memcpy(&y, b, sizeof(y));
  rn_config_copy(&x.config, &y.config, ~(1u << START));
  x.start_unix_ns = y.start_unix_ns = 0;
  x.cluster_family = y.cluster_family = 0; /* seeds may change without a restart */
  x.cid.epoch = y.cid.epoch = 0;
  return memcmp(&x, &y, sizeof(x)) == 0;
}
