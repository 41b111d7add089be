/* dataplane/dial.c: the source address and port of connections that an lcore dials. */
#include "dataplane/lcore.h"
#include "dataplane/port/udp.h"
#include "quic/packet/retry.h"
#include "rpc/forward/dial_port.h"
#include "util/err.h"

#include <string.h>
#include <sys/random.h>

int rn_lcore_source(void *ctx, const struct rn_addr *peer, uint32_t nth, bool urgent,
                    struct rn_addr *out) {
  struct rn_link *link = ((struct rn_lcore *)ctx)->link;
  const int err = rn_link_source(link, peer, out);
  (void)nth, (void)urgent;
  if (err == RN_OK)
    out->port = rn_link_if(link)->udp_port;
  return err;
}

/* With no other address to dial from, the connection stays: its own may come back. */
static bool is_stranded(void *ctx, const struct rn_quic_conn *c) {
  const struct rn_net_if *nif = ctx;
  struct rn_path path;
  if (rn_quic_conn_is_server(c))
    return false;
  rn_quic_conn_path(c, &path);
  return !rn_net_is_ours(nif, path.local.family, path.local.ip) &&
         rn_net_source(nif, &path.remote) != NULL;
}

void rn_lcore_redial(struct rn_lcore *lc) {
  rn_quic_close_those(lc->quic, is_stranded, rn_link_if(lc->link));
}

int rn_lcore_dial(void *ctx, const struct rn_addr *peer, uint32_t nth, bool urgent,
                  struct rn_addr *out) {
  struct rn_lcore *lc = ctx;
  struct rn_path path = { .remote = *peer };
  int err = rn_lcore_source(lc, peer, nth, urgent, &path.local);
  if (err == RN_OK && lc->dial != NULL)
    err = rn_dial_port(lc->dial, rn_wheel_now(&lc->wheel), nth, urgent, &path);
  if (err == RN_OK)
    *out = path.local;
  return err;
}

uint32_t rn_lcore_dial_spread(void *ctx, const struct rn_addr *peer) {
  const struct rn_lcore *lc = ctx;
  return lc->dial != NULL ? rn_dial_port_spread(lc->dial, peer) : 1;
}

void rn_lcore_dial_closed(struct rn_lcore *lc, const struct rn_quic_conn *c) {
  struct rn_path path;
  rn_quic_conn_path(c, &path);
  if (lc->dial != NULL)
    rn_dial_port_closed(lc->dial, &path.remote);
}

static void dial_ask(void *ctx, const struct rn_path *path) {
  struct rn_lcore *lc = ctx;
  const struct rn_quic_sink *sink = rn_link_sink(lc->link);
  const uint64_t id = rn_dial_port_id(lc->dial, path);
  uint8_t *buf = sink->reserve(sink->ctx, RN_VERSION_ASK_BYTES);
  if (buf == NULL)
    return;
  rn_version_ask_write(id, buf);
  sink->commit(sink->ctx, path, 0, RN_VERSION_ASK_BYTES);
  lc->stats.lcore.dial_asks++;
}

/* Of `ports`, those that come to this lcore whatever the peer. */
static uint64_t own_ports(const struct rn_lcore *lc, uint64_t ports) {
  uint64_t own = 0;
  if (lc->port->sockets != NULL) /* the link has only the ports of its own sockets */
    return ports & ~UINT64_C(1);
  for (uint32_t nth = 1; lc->port->dealt && nth < RN_DIAL_PORTS_MAX; nth++)
    own |= (uint64_t)(rn_port_queue_of(nth, lc->port->queues) == lc->idx) << nth;
  return ports & own;
}

static void add_far_ports(const struct rn_lcore *lc, struct rn_dial_port_config *cfg) {
  const struct rn_port *p = lc->port;
  if (p->sockets == NULL && !p->dealt) {
    cfg->far = cfg->rss != NULL ? p->far_ports : (struct rn_port_range){ 0 };
    return;
  }
  const uint32_t queue_of_first = p->sockets != NULL ? p->sockets->near_groups % p->queues : 0;
  const uint32_t others = (lc->idx + p->queues - queue_of_first) % p->queues;
  if (others < p->far_ports.count)
    cfg->far = (struct rn_port_range){ (uint16_t)(p->far_ports.first + others),
                                       (uint16_t)(p->far_ports.count - others) };
  cfg->far_step = p->queues;
}

int rn_lcore_dial_setup(struct rn_lcore *lc) {
  const struct rn_config *c = &lc->topo->config;
  struct rn_dial_port_config cfg = { .first_port = rn_link_if(lc->link)->udp_port,
                                     .ports = rn_link_if(lc->link)->udp_ports,
                                     .lcore_idx = lc->idx,
                                     .lcore_count = lc->topo->lcore_count,
                                     .rss = lc->port->rss.entries > 0 ? &lc->port->rss : NULL,
                                     .ask = dial_ask,
                                     .ctx = lc };
  if (!c->director.enabled)
    return RN_OK;
  /* If the port does not decide which lcore gets a datagram, one source port is enough. */
  if (c->lcores.scatter || !lc->port->driver->flows_stay)
    cfg.ports = 1;
  else
    add_far_ports(lc, &cfg);
  cfg.own_ports = own_ports(lc, cfg.ports);
  if (cfg.own_ports != 0 || (cfg.far.count != 0 && cfg.far_step != 0))
    cfg.ports = cfg.own_ports | 1;
  if (getrandom(cfg.hash_key, sizeof(cfg.hash_key), 0) != (ssize_t)sizeof(cfg.hash_key))
    return RN_ERR_SYS;
  void *mem = rn_lcore_memory(rn_dial_port_footprint());
  return mem != NULL ? rn_dial_port_init(mem, &cfg, &lc->dial) : RN_ERR_SYS;
}

void rn_lcore_versions(void *app, const struct rn_dgram *d) {
  struct rn_lcore *lc = app;
  if (lc->dial != NULL && rn_version_answers(rn_dial_port_id(lc->dial, &d->path), d->data, d->len))
    rn_dial_port_heard(lc->dial, &d->path, rn_vneg_read(d->data, d->len));
}
