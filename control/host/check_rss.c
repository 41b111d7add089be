/* control/host/check_rss.c: which fields of a datagram choose its queue. Many kernel drivers hash
 * only the addresses. Then all clients behind one NAT, and all calls of a director, share one
 * lcore. */
#include "control/host/check.h"

#include <linux/ethtool.h>

#include "util/err.h"

#define PORTS      (RXH_L4_B_0_1 | RXH_L4_B_2_3)
#define ALL_FIELDS (RXH_IP_SRC | RXH_IP_DST | PORTS)

static const struct flow {
  uint32_t type;
  const char *name;
} flows[] = { { UDP_V4_FLOW, "udp4" }, { UDP_V6_FLOW, "udp6" } };
#define FLOWS(f) for (const struct flow *f = flows; f < flows + 2; f++)

/* False: the driver does not tell. */
static bool fields_of(const struct rn_host *h, const struct flow *flow, uint64_t *out) {
  struct ethtool_rxnfc c = { .cmd = ETHTOOL_GRXFH, .flow_type = flow->type };
  const bool told = rn_host_ethtool(h, &c) == 0;
  *out = c.data;
  return told;
}

static bool applies(const struct rn_host *h) {
  return rn_check_is_xdp(h) && h->cfg->lcores.count > 1;
}

static void check(const struct rn_host *h, struct rn_finding *f) {
  uint64_t fields;
  rn_found(f, RN_CHECK_UNKNOWN, "%s does not tell how it chooses a queue", h->card.interface);
  FLOWS(flow) {
    if (!fields_of(h, flow, &fields))
      continue;
    rn_found(f, RN_CHECK_FINE, "addresses and UDP ports choose the queue");
    if ((fields & PORTS) == PORTS)
      continue;
    rn_found(f, RN_CHECK_SLOW, "%s chooses the queue of %s without the UDP ports",
             h->card.interface, flow->name);
    rn_wanted(f, "addresses and UDP ports");
    rn_command(f, "ethtool -N %s rx-flow-hash %s sdfn", h->card.interface, flow->name);
    f->by_init = true;
    return;
  }
}

static int set_fields(struct rn_host *h, const struct flow *flow, uint64_t fields) {
  struct ethtool_rxnfc c = { .cmd = ETHTOOL_SRXFH, .flow_type = flow->type, .data = fields };
  return rn_host_set(h, &c, "ethtool -N %s rx-flow-hash %s %s%s%s%s", h->card.interface, flow->name,
                     fields & RXH_IP_SRC ? "s" : "", fields & RXH_IP_DST ? "d" : "",
                     fields & RXH_L4_B_0_1 ? "f" : "", fields & RXH_L4_B_2_3 ? "n" : "");
}

static int init(struct rn_host *h, yyjson_mut_val *kept) {
  int err = RN_OK;
  uint64_t fields;
  FLOWS(flow) {
    if (err != RN_OK || !fields_of(h, flow, &fields) || (fields & PORTS) == PORTS)
      continue;
    rn_keep_number(h, kept, flow->name, fields);
    err = rn_host_keep(h);
    if (err == RN_OK)
      err = set_fields(h, flow, ALL_FIELDS);
  }
  return err;
}

static int fini(struct rn_host *h, yyjson_mut_val *kept) {
  int err = RN_OK;
  uint64_t fields;
  FLOWS(flow) {
    if (err == RN_OK && yyjson_mut_obj_get(kept, flow->name) != NULL &&
        fields_of(h, flow, &fields) && fields != rn_kept_number(kept, flow->name))
      err = set_fields(h, flow, rn_kept_number(kept, flow->name));
  }
  return err;
}

const struct rn_check rn_check_rss = {
  .applies = applies,
  .check = check,
  .init = init,
  .fini = fini,
  .privileges = "CAP_NET_ADMIN",
};
