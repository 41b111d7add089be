/* tests/sim/harmless/port.c: what an lcore asks of its port, on a simulated machine. The linker
 * takes this file in place of dataplane/port, so that the simulation needs neither frames nor
 * DPDK. */
#include "dataplane/lcore.h"
#include "machine.h"

struct rn_link {
  struct machine *machine;
  struct rn_net_if nif;
};

int rn_kernel_if(const struct rn_port *p, const struct rn_config_port *profile, struct rn_kernel *k,
                 uint32_t flow_key, struct rn_net_if *out) {
  (void)p, (void)profile, (void)k, (void)flow_key;
  *out = (struct rn_net_if){
    .mtu = MACHINE_MTU, .udp_port = MACHINE_PORT, .owned = true, .addr_count = 1
  };
  out->addrs[0] = (struct rn_net_addr){ .addr = machine_running->addr, .prefix_bits = 24 };
  out->addrs[0].addr.port = 0;
  return RN_OK;
}

size_t rn_link_footprint(uint32_t neighbours) { return (void)neighbours, sizeof(struct rn_link); }

int rn_link_init(void *mem, const struct rn_link_config *cfg, struct rn_link **out) {
  *out = mem;
  **out = (struct rn_link){ machine_running, cfg->nif };
  return RN_OK;
}

struct rn_net_if *rn_link_if(struct rn_link *l) { return &l->nif; }
const struct rn_quic_sink *rn_link_sink(struct rn_link *l) { return &l->machine->sink; }

int rn_link_source(struct rn_link *l, const struct rn_addr *peer, struct rn_addr *out) {
  (void)peer;
  *out = l->nif.addrs[0].addr;
  return RN_OK;
}

/* ---- what only a real port needs ---- */

size_t rn_link_flush(struct rn_link *l, uint64_t now_ns) { return (void)l, (void)now_ns, 0; }
void rn_link_limit(struct rn_link *l, uint32_t per_s) { (void)l, (void)per_s; }
void rn_link_watch(struct rn_link *l, rn_link_watch_fn *fn, void *ctx) {
  (void)l, (void)fn, (void)ctx;
}
bool rn_link_mac(struct rn_link *l, const struct rn_addr *remote, uint8_t mac[6]) {
  return (void)l, (void)remote, (void)mac, true;
}
int rn_kernel_open(const char *interface, struct rn_kernel *out) {
  return (void)interface, (void)out, RN_ERR_SYS;
}
struct rn_addr rn_kernel_source(const struct rn_kernel *k, const struct rn_addr *peer) {
  return (void)k, (void)peer, (struct rn_addr){ 0 };
}
int rn_local_init(struct rn_local *l, const struct rn_local_relay *relay, uint32_t lcore_idx,
                  struct rn_link *link, struct rn_stats_port *stats) {
  return (void)l, (void)relay, (void)lcore_idx, (void)link, (void)stats, RN_ERR_SYS;
}
