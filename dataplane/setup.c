/* dataplane/setup.c: memory and objects of an lcore, from the description of the node. */
#include "dataplane/lcore.h"
#include "dataplane/net/hop.h"
#include "sys/pages.h"
#include "util/layout.h"
#include "dataplane/quic_of.h"
#include "quic/heavy.h"
#include "quic/mtu.h"
#include "sys/event.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "util/err.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <unistd.h>
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

#define NEIGHBOURS 1024u
#define METHODS    1024u /* for the handlers of all modules */
#define BODY_SLACK (1u << 20)

/* ---- pages ----
 *
 * Huge pages save a busy lcore TLB misses. But an lcore starts by writing a few bytes at the head
 * of each of its pools, and each of these would take a huge page. So an lcore has small pages,
 * unless memory.transparent_hugepages is set. */

#define LOOK_PAGES 4096u /* for each call of mincore */

#ifdef __SANITIZE_ADDRESS__
struct mapping {
  uint8_t *mem;
  size_t bytes;
};

/* What an lcore still holds at the exit is no leak. LeakSanitizer gets only the pages in use: to
 * read all would take longer than rpcnetd waits. */
static void show_to_leak_check(int status, void *mapping) {
  (void)status;
  const struct mapping *m = mapping;
  const size_t page = (size_t)getpagesize(), count = (m->bytes + page - 1) / page;
  unsigned char *resident = calloc(count + 1, 1);
  if (resident != NULL && mincore(m->mem, m->bytes, resident) == 0) {
    for (size_t i = 0, first = 0; i <= count; i++) {
      if ((resident[i] & 1) != 0)
        continue;
      if (i > first)
        __lsan_register_root_region(m->mem + first * page, (i - first) * page);
      first = i + 1;
    }
  }
  free(resident);
  free(mapping);
}
#endif

void *rn_lcore_memory(size_t bytes) {
  void *p =
      mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (p == MAP_FAILED)
    return NULL;
  (void)madvise(p, bytes, MADV_NOHUGEPAGE);
#ifdef __SANITIZE_ADDRESS__
  struct mapping *m = malloc(sizeof(*m));
  RN_ASSERT(m != NULL && on_exit(show_to_leak_check, m) == 0);
  *m = (struct mapping){ p, bytes };
#endif
  return p;
}

static void each_block(struct rn_lcore *lc, void (*treat)(void *mem, size_t bytes)) {
  const struct rn_modules *m = &lc->modules;
  treat(lc->quic, lc->quic_bytes);
  treat(lc->rpc, lc->rpc_bytes);
  treat(lc->link, lc->link_bytes);
  for (size_t i = 0; m->list[i] != NULL; i++) {
    void *self = m->self[i] != NULL ? m->self[i] : m->unmade[i];
    if (self != NULL)
      treat(self, m->list[i]->footprint(&lc->view->topo));
  }
}

static void drop_zero_pages(void *mem, size_t bytes) {
  const size_t page = (size_t)getpagesize(), count = bytes / page;
  unsigned char resident[LOOK_PAGES];
  size_t zeros = 0; /* pages in a row, before page i */
  for (size_t i = 0; i <= count; i++) {
    uint8_t *at = (uint8_t *)mem + i * page;
    const size_t left = count - i < LOOK_PAGES ? count - i : LOOK_PAGES;
    if (i % LOOK_PAGES == 0 && mincore(at, left * page, resident) != 0)
      return;
    if (left > 0 && (resident[i % LOOK_PAGES] & 1) != 0 && at[0] == 0 &&
        memcmp(at, at + 1, page - 1) == 0) {
      zeros++;
    } else if (zeros > 0) {
      (void)madvise(at - zeros * page, zeros * page, MADV_DONTNEED);
      zeros = 0;
    }
  }
}

/* The kernel replaces the small pages that are in use later, on a thread of its own. */
static void use_huge_pages(void *mem, size_t bytes) { (void)madvise(mem, bytes, MADV_HUGEPAGE); }

void rn_lcore_memory_trim(struct rn_lcore *lc) {
  each_block(lc, drop_zero_pages);
  drop_zero_pages(lc->topo, sizeof(*lc->topo));
  if (lc->topo->config.memory.transparent_hugepages)
    each_block(lc, use_huge_pages);
}

/* With huge pages, the kernel would only fill the holes again. An lcore that spins is there for
 * latency, and page faults would delay the next peak. */
void rn_lcore_memory_tidy(struct rn_lcore *lc) {
  const struct rn_config *cfg = &lc->topo->config;
  if (cfg->memory.transparent_hugepages || cfg->lcores.idle == RN_CONFIG_IDLE_SPIN)
    return;
  (void)rn_quic_give_back(lc->quic, rn_sys_give_back);
  rn_rpc_server_tidy(lc->rpc, lc->now_ns, rn_sys_give_back);
  const struct rn_modules *m = &lc->modules;
  for (size_t i = 0; m->list[i] != NULL; i++) {
    if (m->self[i] != NULL && m->list[i]->tidy != NULL)
      m->list[i]->tidy(m->self[i], rn_sys_give_back);
  }
}

/* ---- parts ---- */

static void fill_random(void *ctx, uint8_t *out, size_t n) {
  (void)ctx;
  while (n > 0) {
    ssize_t got = getrandom(out, n, 0);
    if (got > 0) {
      out += got;
      n -= (size_t)got;
    }
  }
}

static void on_too_big(void *ctx, const struct rn_dgram *quoted, uint32_t most_bytes) {
  rn_quic_mtu_reported(((struct rn_lcore *)ctx)->quic, quoted, most_bytes);
}

static void on_refused(void *ctx, const struct rn_addr *remote, uint32_t len, bool shortest) {
  rn_quic_mtu_refused(((struct rn_lcore *)ctx)->quic, remote, len, shortest);
}

/* The cache of routes then has two entries for each connection. */
static uint32_t neighbours(const struct rn_config *c) {
  return (uint32_t)rn_double_to(NEIGHBOURS, 2 * c->limits.connections / RN_HOP_PATHS_PER_NEIGHBOUR);
}

static int make_link(struct rn_lcore *lc, const struct rn_lcore_shared *shared, char *why,
                     size_t why_bytes) {
  const struct rn_config_port *profile = &lc->topo->config.port;
  struct rn_link_config cfg = { .port = lc->port,
                                .queue = (uint16_t)lc->idx,
                                .neighbours = neighbours(&lc->topo->config),
                                .port_stats = &lc->stats.port,
                                .net_stats = &lc->stats.net,
                                .too_big = on_too_big,
                                .refused = on_refused,
                                .too_big_ctx = lc };
  if (lc->steer != NULL) {
    cfg.overhear = rn_lcore_overhear;
    cfg.overhear_ctx = lc;
  }
  uint32_t flow_key;
  fill_random(NULL, (uint8_t *)&cfg.seed, sizeof(cfg.seed));
  fill_random(NULL, (uint8_t *)&flow_key, sizeof(flow_key));
  lc->kernel.fd = -1;
  const bool by_kernel = profile->mode == RN_CONFIG_MODE_SHARED &&
                         (lc->port->interface[0] != '\0' || lc->port->sockets != NULL);
  if (by_kernel && rn_kernel_open(lc->port->interface, &lc->kernel) != RN_OK) {
    snprintf(why, why_bytes, "the addresses of interface %s cannot be read", lc->port->interface);
    return RN_ERR_SYS;
  }
  cfg.kernel = by_kernel ? &lc->kernel : NULL;
  int err = rn_kernel_if(lc->port, profile, cfg.kernel, flow_key, &cfg.nif);
  if (err != RN_OK) {
    char place[RN_CONFIG_PLACE_BYTES];
    snprintf(why, why_bytes, "the addresses of port %s: %s", rn_config_port_place(profile, place),
             rn_err_text(err));
    return err;
  }
  cfg.nif.udp_ports = shared->udp_ports;
  cfg.nif.far_ports = lc->port->far_ports;
  cfg.nif.blocks = shared->blocks;
  lc->link_bytes = rn_link_footprint(cfg.neighbours);
  void *mem = rn_lcore_memory(lc->link_bytes);
  err = mem != NULL ? rn_link_init(mem, &cfg, &lc->link) : RN_ERR_SYS;
  if (err == RN_OK)
    rn_link_limit(lc->link, lc->topo->config.limits.handshakes_per_prefix);
  return err;
}

/* This node's number in its connection IDs: the same on all lcores, and after each restart. */
static uint16_t own_server_id(const struct rn_net_if *nif) {
  struct rn_addr first = { 0 };
  if (nif->addr_count > 0)
    first = nif->addrs[0].addr;
  first.port = nif->udp_port;
  return rn_cid_server_id(&first);
}

static void quic_config(const struct rn_lcore *lc, struct rn_quic_limits *limits,
                        struct rn_quic_config *out) {
  const uint32_t room = lc->port->info.mtu - RN_IP6_BYTES - RN_UDP_BYTES;
  rn_quic_of_config(&lc->topo->config, limits, out);
  if (out->max_udp_payload > room)
    out->max_udp_payload = room;
}

static int make_quic(struct rn_lcore *lc, const struct rn_lcore_shared *shared) {
  const struct rn_topo *t = lc->topo;
  struct rn_quic_params p = { .cid = t->cid,
                              .wheel = &lc->wheel,
                              .tls = lc->tls,
                              .client_tls = lc->peer_tls,
                              .events = &rn_lcore_events,
                              .app = lc,
                              .rand = fill_random };
  quic_config(lc, &p.limits, &p.config);
  p.limits.heavy_bytes = RN_QUIC_HEAVY_BYTES;
  p.cid.lcore_idx = (uint8_t)lc->idx;
  if (p.cid.server_id == 0)
    p.cid.server_id = own_server_id(rn_link_if(lc->link));
  lc->server_id = p.cid.server_id;
  if (t->config.lcores.scatter || !lc->port->driver->flows_stay) {
    p.spread.lcores = (uint8_t)t->lcore_count;
    memcpy(p.spread.key, shared->spread_key, sizeof(p.spread.key));
  }
  size_t bytes = rn_quic_footprint(&p.limits);
  void *mem = bytes != 0 ? rn_lcore_memory(bytes) : NULL;
  lc->stats.lcore.conns_max = p.limits.conns;
  lc->quic_bytes = bytes;
  return mem != NULL ? rn_quic_init(mem, &p, &lc->quic) : RN_ERR_SYS;
}

static struct rn_rpc_server_config rpc_config(const struct rn_config *cfg) {
  const struct rn_config_rpc *r = &cfg->rpc;
  const uint64_t least = r->min_rate != RN_CONFIG_AUTO ? r->min_rate : 16384;
  const uint64_t paced =
      cfg->quic.max_stream_bandwidth / 2; /* our own limit makes no caller slow */
  return (struct rn_rpc_server_config){ .max_request_bytes = r->max_request_bytes,
                                        .max_item_bytes = r->max_item_bytes,
                                        .min_bytes_per_s =
                                            paced != 0 && paced < least ? paced : least,
                                        .min_rate_is_auto = r->min_rate == RN_CONFIG_AUTO,
                                        .request_timeout_ns = r->request_timeout_ns,
                                        .max_deadline_ns = r->max_deadline_ns,
                                        .max_response_bytes = r->max_response_bytes,
                                        .stream_item_timeout_ns = r->stream_item_timeout_ns };
}

/* The server does not copy these lists: they stay in the lcore's own configuration. */
static void set_method_lists(struct rn_lcore *lc) {
  const struct rn_config_rpc *r = &lc->topo->config.rpc;
  rn_rpc_server_access(lc->rpc, r->access, r->access_count);
  rn_rpc_server_trust(lc->rpc, r->trusted_directors, r->trusted_directors_count);
  rn_rpc_server_access_by_caller(lc->rpc, r->access_by_caller);
  rn_rpc_server_early(lc->rpc, r->methods, r->methods_count);
}

static int make_rpc(struct rn_lcore *lc) {
  static struct rn_rpc_load loads[RN_CONFIG_LCORES_MAX];
  const struct rn_config_limits *l = &lc->topo->config.limits;
  const struct rn_rpc_server_limits lim = { .calls = l->calls,
                                            .body_bytes = l->request_buffer + BODY_SLACK,
                                            .methods = METHODS,
                                            .conns = l->connections };
  const struct rn_rpc_server_config cfg = rpc_config(&lc->topo->config);
  size_t bytes = rn_rpc_server_footprint(&lim);
  void *mem = bytes != 0 ? rn_lcore_memory(bytes) : NULL;
  int err = mem != NULL ? rn_rpc_server_init(mem, &lim, &cfg, &lc->wheel, &lc->rpc) : RN_ERR_SYS;
  if (err != RN_OK)
    return err;
  lc->rpc_bytes = bytes;
  rn_rpc_server_on(lc->rpc, lc->quic);
  rn_rpc_server_meter(lc->rpc, &lc->page->methods);
  rn_rpc_server_share_load(lc->rpc, loads, lc->topo->lcore_count, lc->idx);
  set_method_lists(lc);
  return RN_OK;
}

/* Call when every handler is registered. control/config/config_check.c refuses names that the node
 * does not serve. */
static void limit_methods(struct rn_lcore *lc) {
  const struct rn_config_rpc *r = &lc->topo->config.rpc;
  for (uint32_t i = 0; i < r->methods_count; i++)
    rn_rpc_server_limit(lc->rpc, r->methods[i].name, r->methods[i].request_timeout_ns,
                        r->methods[i].max_request_bytes);
}

static void unlimit_methods(struct rn_lcore *lc) {
  const struct rn_config_rpc *r = &lc->topo->config.rpc;
  for (uint32_t i = 0; i < r->methods_count; i++)
    rn_rpc_server_limit(lc->rpc, r->methods[i].name, 0, 0);
}

/* ---- modules ---- */

static void wake_lcore(void *ctx, uint32_t idx) {
  (void)ctx;
  rn_sys_event_ring(RN_TOPO_FD_LCORE(idx));
}

static int make_modules(struct rn_lcore *lc, const struct rn_lcore_shared *shared, char *why,
                        size_t why_bytes) {
  const struct rn_module_env env = { .topo = lc->topo,
                                     .view = lc->view,
                                     .lcore_idx = lc->idx,
                                     .tsc_hz = lc->tsc_hz,
                                     .quic = lc->quic,
                                     .rpc = lc->rpc,
                                     .control = &lc->control,
                                     .page = lc->page,
                                     .tracer = &lc->tracer,
                                     .source = rn_lcore_source,
                                     .dial = rn_lcore_dial,
                                     .dial_spread = rn_lcore_dial_spread,
                                     .source_ctx = lc,
                                     .wake = wake_lcore,
                                     .rand = fill_random };
  return rn_modules_init(&lc->modules, rn_module_list, &env, rn_lcore_memory, shared->modules, why,
                         why_bytes);
}

/* ---- another configuration ---- */

void rn_lcore_configure(struct rn_lcore *lc, const struct rn_config *next) {
  struct rn_quic_limits limits;
  struct rn_quic_config quic;
  unlimit_methods(lc);
  memcpy(&lc->topo->config, next, sizeof(*next)); /* padding too: versions are compared as bytes */
  quic_config(lc, &limits, &quic);
  set_method_lists(lc);
  const struct rn_rpc_server_config rpc = rpc_config(next);
  int err = rn_quic_configure(lc->quic, &quic);
  if (err == RN_OK)
    err = rn_rpc_server_configure(lc->rpc, &rpc);
  RN_ASSERT(err == RN_OK); /* config.def allows only values that both accept */
  rn_modules_configure(&lc->modules);
  limit_methods(lc);
  rn_link_limit(lc->link, next->limits.handshakes_per_prefix);
  lc->tracer.interval_ns = next->lcores.trace_interval_ns;
  rn_log_set_level(next->node.log_level);
}

/* ---- all of it ---- */

static int make_steer(struct rn_lcore *lc, void *rings) {
  if (rings == NULL)
    return RN_OK;
  uint8_t *mem = rn_lcore_memory(sizeof(struct rn_steer) + RN_STEER_BURST * RN_STEER_SLOT_BYTES);
  if (mem == NULL)
    return RN_ERR_SYS;
  lc->steer = (struct rn_steer *)mem;
  rn_steer_attach(lc->steer, rings, lc->topo->lcore_count, lc->idx, mem + sizeof(struct rn_steer));
  return RN_OK;
}

static int make_local(struct rn_lcore *lc, const struct rn_local_relay *relay) {
  if (relay->page == NULL)
    return RN_OK;
  lc->local = rn_lcore_memory(sizeof(*lc->local));
  return lc->local != NULL ? rn_local_init(lc->local, relay, lc->idx, lc->link, &lc->stats.port)
                           : RN_ERR_SYS;
}

int rn_lcore_setup(struct rn_lcore *lc, const struct rn_lcore_shared *shared, uint32_t idx,
                   char *why, size_t why_bytes) {
  const struct rn_topo_view *view = shared->view;
  memset(lc, 0, sizeof(*lc));
  lc->view = view;
  lc->topo = rn_lcore_memory(sizeof(*lc->topo));
  lc->idx = idx;
  lc->tsc_hz = shared->tsc_hz;
  lc->port = shared->port;
  lc->stop = shared->stop;
  lc->strike = shared->strike;
  lc->bell_fd = RN_TOPO_FD_LCORE(idx);
  lc->control = (struct rn_control_ring){ .slot_count = view->topo.ring.slot_count,
                                          .bell_fd = RN_TOPO_FD_CONTROL,
                                          .stats = &lc->stats.lcore };
  lc->page = rn_topo_stats(view, idx);
  rn_wheel_init(&lc->wheel, rn_sys_now_ns());
  snprintf(why, why_bytes, "out of memory");
  if (lc->topo == NULL)
    return RN_ERR_SYS;
  memcpy(lc->topo, &view->topo, sizeof(*lc->topo));
  int err = rn_topo_lcore_rings(view, idx, &lc->control.tx, &lc->control.rx);
  if (err == RN_OK)
    err = rn_topo_capture_tx(view, idx, &lc->capturer.ring);
  if (err != RN_OK) {
    snprintf(why, why_bytes, "the rings to control are damaged");
    return err;
  }
  err = make_steer(lc, shared->rings);
  if (err == RN_OK)
    err = make_link(lc, shared, why, why_bytes);
  if (err == RN_OK && (err = make_local(lc, &shared->relay)) != RN_OK)
    snprintf(why, why_bytes, "the rings to rpcnet-relay: %s", rn_err_text(err));
  if (err == RN_OK)
    err = rn_lcore_settings_init(lc, why, why_bytes);
  if (err == RN_OK && (err = make_quic(lc, shared)) != RN_OK)
    snprintf(why, why_bytes, "QUIC endpoint: %s", rn_err_text(err));
  if (err == RN_OK && (err = make_rpc(lc)) != RN_OK)
    snprintf(why, why_bytes, "RPC server: %s", rn_err_text(err));
  if (err == RN_OK)
    err = rn_lcore_dial_setup(lc);
  if (err == RN_OK)
    err = make_modules(lc, shared, why, why_bytes);
  if (err == RN_OK)
    limit_methods(lc);
  lc->capturer.link = lc->link;
  lc->capturer.quic = lc->quic;
  lc->capturer.stats = &lc->stats.lcore;
  return err;
}
