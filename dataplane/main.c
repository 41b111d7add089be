/* dataplane/main.c: rpcnet-dataplane. Started by rpcnetd with the descriptors that lib/topo/topo.h
 * names. */
#include "dataplane/stack.h"
#include "dataplane/lcore.h"
#include "dataplane/port/eal.h"
#include "dataplane/sandbox.h"
#include "dataplane/serve/plugins.h"
#include "quic/tls/strike.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "sys/event.h"
#include "sys/log.h"
#include "sys/memfd.h"
#include "sys/process.h"
#include "topo/blocks.h"
#include "topo/mandate.h"
#include "util/err.h"

#include <argp.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#define EXIT_RUNTIME 1
#define EXIT_CONFIG  2 /* a restart would not help */

static _Atomic bool stop;

static void on_sigterm(int sig) {
  (void)sig;
  atomic_store_explicit(&stop, true, memory_order_relaxed);
}

enum {
  OPT_MANDATE = 256,
  OPT_PCI,
  OPT_INTERFACE,
  OPT_MEMBER,
  OPT_NO_IOMMU,
  OPT_XDP,
  OPT_FILTER,
  OPT_ZERO_COPY,
  OPT_PLUGINS,
  OPT_KEEPER,
  OPT_SOCKETS,
  OPT_RELAY,
  OPT_VHOST,
  OPT_TRY
};

struct args {
  struct rn_mandate mandate;
  struct rn_port_grant grant;
  uint32_t plugin_count;
  int plugin_fd; /* of the first one */
  int keeper_fd; /* 0: none */
  int relay_fd;  /* of its memory, and the next one is its doorbell; 0: none */
  uint32_t relay_reach;
  bool given;
  bool only_try;
};

static bool add_member(struct rn_port_grant *g, const char *text) {
  const char *comma = strchr(text, ',');
  if (comma == NULL || g->member_count == RN_GRANT_MEMBERS_MAX)
    return false;
  struct rn_grant_member *m = &g->members[g->member_count++];
  snprintf(m->pci, sizeof(m->pci), "%.*s", (int)(comma - text), text);
  snprintf(m->interface, sizeof(m->interface), "%s", comma + 1);
  return true;
}

static error_t parse(int key, char *arg, struct argp_state *state) {
  struct args *a = state->input;
  switch (key) {
  case OPT_MANDATE:
    if (rn_mandate_parse(arg, &a->mandate) != RN_OK)
      argp_error(state, "--mandate %s: not UID:GID:SANDBOX:DRIVER:MODE:PORTS:PLACE", arg);
    a->given = true;
    return 0;
  case OPT_PCI:
    snprintf(a->grant.pci, sizeof(a->grant.pci), "%s", arg);
    return 0;
  case OPT_INTERFACE:
    snprintf(a->grant.interface, sizeof(a->grant.interface), "%s", arg);
    return 0;
  case OPT_MEMBER:
    if (!add_member(&a->grant, arg))
      argp_error(state, "--member %s: not ADDRESS,NAME, or one too many", arg);
    return 0;
  case OPT_NO_IOMMU:
    a->grant.no_iommu = true;
    return 0;
  case OPT_XDP:
    a->grant.has_xdp = true;
    return 0;
  case OPT_FILTER:
    a->grant.has_filter = true;
    return 0;
  case OPT_ZERO_COPY:
    a->grant.zero_copy = true;
    return 0;
  case OPT_PLUGINS:
    if (sscanf(arg, "%d:%u", &a->plugin_fd, &a->plugin_count) != 2)
      argp_error(state, "--plugins %s: not FD:COUNT", arg);
    return 0;
  case OPT_KEEPER:
    a->keeper_fd = atoi(arg);
    return 0;
  case OPT_SOCKETS:
    if (sscanf(arg, "%d:%u:%u", &a->grant.udp_fd, &a->grant.udp_groups, &a->grant.udp_addrs) != 3)
      argp_error(state, "--sockets %s: not FD:GROUPS:ADDRESSES", arg);
    return 0;
  case OPT_RELAY:
    if (sscanf(arg, "%d:%u", &a->relay_fd, &a->relay_reach) != 2)
      argp_error(state, "--relay %s: not FD:REACH", arg);
    return 0;
  case OPT_VHOST:
    a->grant.vhost_fd = atoi(arg);
    return 0;
  case OPT_TRY:
    a->only_try = true;
    return 0;
  case ARGP_KEY_END:
    if (!a->given)
      argp_error(state, "--mandate is required");
    return 0;
  default:
    return ARGP_ERR_UNKNOWN;
  }
}

static int attach(const struct rn_mandate *mandate, struct rn_topo_view *view) {
  size_t bytes;
  void *map;
  char why[256] = "";
  if (rn_sys_memfd_check(RN_TOPO_FD_REGION, &bytes) != RN_OK ||
      rn_sys_map(RN_TOPO_FD_REGION, bytes, &map) != RN_OK) {
    rn_error("descriptor %d is no region: this program is started by rpcnetd", RN_TOPO_FD_REGION);
    return RN_ERR_INVAL;
  }
  int err = rn_topo_attach(map, bytes, view, why, sizeof(why));
  if (err == RN_OK)
    err = rn_mandate_check(mandate, &view->topo, why, sizeof(why));
  if (err != RN_OK)
    rn_error("region: %s", why);
  return err;
}

static int map_blocks(const struct rn_topo *t, const struct rn_blocks **out) {
  const int fd = RN_TOPO_FD_BLOCKS(t->lcore_count);
  const void *map;
  size_t bytes;
  if (rn_sys_memfd_check(fd, &bytes) != RN_OK || bytes < sizeof(**out) ||
      rn_sys_map_read(fd, sizeof(**out), &map) != RN_OK) {
    rn_error("descriptor %d is no block list: this program is started by rpcnetd", fd);
    return RN_ERR_INVAL;
  }
  close(fd);
  *out = map;
  return RN_OK;
}

static int map_relay(const struct rn_topo *t, const struct args *args, struct rn_local_relay *out) {
  size_t bytes;
  void *map;
  if (args->relay_fd == 0)
    return RN_OK;
  if (rn_sys_memfd_check(args->relay_fd, &bytes) != RN_OK ||
      bytes < rn_relay_footprint(t->lcore_count) ||
      rn_sys_map(args->relay_fd, bytes, &map) != RN_OK) {
    rn_error("descriptor %d is not the memory of rpcnet-relay", args->relay_fd);
    return RN_ERR_INVAL;
  }
  close(args->relay_fd);
  *out = (struct rn_local_relay){ .page = map,
                                  .bell_fd = args->relay_fd + 1,
                                  .reach = args->relay_reach };
  return RN_OK;
}

/* The files come from rpcnetd. Control wrote t, so the paths in it serve only as names. */
static int load_plugins(const struct rn_topo *t, const struct args *args) {
  const struct rn_config_plugins *cfg = &t->config.plugins;
  const int count = (int)cfg->load_count, first = args->plugin_fd;
  char why[768] = "region: its plugins are not those of rpcnetd";
  int err = cfg->load_count == args->plugin_count ? RN_OK : RN_ERR_REFUSED;
  for (int i = 0; i < count && err == RN_OK; i++)
    err = rn_plugins_load(first + i, cfg->load[i].path, why, sizeof(why));
  for (int i = 0; i < count && err == RN_OK; i++)
    close(first + i);
  if (err != RN_OK)
    rn_error("%s", why);
  return err;
}

/* Starts EAL, and measures the rate of the time-stamp counter during that time. EAL's own figure is
 * too rough (eal_start.c). */
static int start_eal(const struct rn_topo *t, const struct rn_port_grant *grant, uint64_t *tsc_hz,
                     char *why, size_t why_bytes) {
  struct rn_eal_config cfg = { .lcore_count = t->lcore_count,
                               .memory_mb = t->memory_mb,
                               .hugepages = t->config.memory.hugepages,
                               .nic = rn_config_port_is_card(&t->config.port),
                               .no_iommu = grant->no_iommu,
                               .grant = grant };
  for (uint32_t i = 0; i < t->lcore_count; i++)
    cfg.cpus[i] = t->lcores[i].cpu;
  const struct rn_tsc_pair before = rn_tsc_read();
  rn_eal_shortcuts(true);
  const int err = rn_eal_init(&cfg, why, why_bytes);
  rn_eal_shortcuts(false);
  *tsc_hz = rn_tsc_hz(before, rn_tsc_read());
  return err;
}

/* Publishes the port's state while it waits for its peer, because no lcore runs yet. */
static bool go_on_waiting(void *ctx) {
  const struct rn_topo_view *view = ctx;
  const struct rn_lcore_stats st = { .port.state = RN_PORT_WAITING };
  for (uint32_t i = 0; i < view->topo.lcore_count; i++)
    rn_stats_publish(rn_topo_stats(view, i), &st, rn_sys_now_ns());
  return !atomic_load_explicit(&stop, memory_order_relaxed);
}

/* These drivers keep frames in memory of their own, so only the link holds packet buffers. */
static uint32_t packet_buffers(const struct rn_config *c) {
  return c->port.driver == RN_CONFIG_DRIVER_af_packet || c->port.driver == RN_CONFIG_DRIVER_af_xdp
             ? RN_LINK_BUFFERS
             : rn_config_packet_buffers(c);
}

/* With 16 UDP ports for each lcore, a hash leaves practically no lcore without one. */
static bool deals_ports(uint32_t lcore_count, uint64_t udp_ports) {
  const uint32_t count = (uint32_t)__builtin_popcountll(udp_ports);
  return lcore_count > 1 && count > lcore_count && count < 16 * lcore_count;
}

static int open_port(const struct rn_topo_view *view, const struct args *args, struct rn_port **out,
                     char *why, size_t why_bytes) {
  const struct rn_topo *t = &view->topo;
  const struct rn_config_port *p = &t->config.port;
  struct rn_port_config cfg = { .profile = p,
                                .grant = args->grant,
                                .udp_ports = args->mandate.udp_ports,
                                .far_ports = args->mandate.far_ports,
                                .deals_ports = args->mandate.far_ports.count > 0 ||
                                               deals_ports(t->lcore_count, args->mandate.udp_ports),
                                .queues = (uint16_t)t->lcore_count,
                                .rx_descs = (uint16_t)p->rx_descriptors,
                                .tx_descs = (uint16_t)p->tx_descriptors,
                                .mbufs = packet_buffers(&t->config),
                                .spins = t->config.lcores.idle == RN_CONFIG_IDLE_SPIN,
                                .mtu_planned = rn_config_planned_mtu(&t->config),
                                .xstats = rn_topo_xstats(view, 0),
                                .go_on = go_on_waiting,
                                .go_on_ctx = (void *)(uintptr_t)view };
  cfg.grant.page_fd = RN_TOPO_FD_XDP(t->lcore_count);
  cfg.grant.sockets_fd = cfg.grant.filter_fd = cfg.grant.page_fd + 1;
  const int err = rn_port_open(&cfg, out, why, why_bytes);
  if (cfg.grant.has_xdp) {
    close(cfg.grant.page_fd);
    close(cfg.grant.sockets_fd);
  }
  return err;
}

/* A process is not reported dead before its descriptors are closed. So copies of the slow ones wait
 * in a message that rpcnetd never reads. It drops them when it has started the next data plane. */
static void leave_with_keeper(const struct rn_port *port, int keeper_fd) {
  if (keeper_fd == 0)
    return;
  if (port->driver->closes_slowly)
    (void)rn_sys_send(keeper_fd, "", 1, port->fds, port->queues);
  if (port->send_fd_count > 0)
    (void)rn_sys_send(keeper_fd, "", 1, port->send_fds, port->send_fd_count);
  close(keeper_fd);
}

static int run(void *arg) { return rn_lcore_run(arg); }

/* What main() knows before the port is opened. */
struct start {
  struct rn_topo_view view;
  const struct rn_blocks *blocks;
  struct rn_local_relay relay;
  uint64_t udp_ports; /* rn_mandate.udp_ports */
  uint64_t tsc_hz;
};

/* Tickets that stay good for early data, per lcore: 17 minutes at 1,000 handshakes a second. */
#define STRIKE_CELLS (UINT64_C(1) << 20)

/* NULL: there is no memory, or there are no random bytes. */
static struct rn_strike *make_strike(uint32_t lcore_count) {
  struct rn_strike *strike = rn_lcore_memory(sizeof(*strike)); /* every handshake writes it */
  uint8_t home[RN_STRIKE_HOME_BYTES];
  rn_strike_cell *cells = rn_lcore_memory(lcore_count * STRIKE_CELLS * sizeof(*cells));
  if (strike == NULL || cells == NULL || getrandom(home, sizeof(home), 0) != (ssize_t)sizeof(home))
    return NULL;
  rn_strike_init(strike, cells, lcore_count * STRIKE_CELLS, home);
  return strike;
}

/* Memory and objects of all lcores. */
static int set_up_all(const struct start *start, struct rn_port *port, struct rn_lcore **out,
                      char *why, size_t why_bytes) {
  const struct rn_topo_view *view = &start->view;
  uint32_t count = view->topo.lcore_count;
  struct rn_lcore *lcores = rn_lcore_memory(count * sizeof(*lcores));
  struct rn_lcore_shared shared = { .view = view,
                                    .port = port,
                                    .udp_ports = start->udp_ports,
                                    .tsc_hz = start->tsc_hz,
                                    .blocks = start->blocks,
                                    .relay = start->relay,
                                    .strike = make_strike(count),
                                    .stop = &stop };
  if (count > 1)
    shared.rings = rn_lcore_memory(rn_steer_footprint(count));
  if (lcores == NULL || shared.strike == NULL || (count > 1 && shared.rings == NULL) ||
      rn_modules_share(rn_module_list, &view->topo, rn_lcore_memory, shared.modules) != RN_OK) {
    snprintf(why, why_bytes, "out of memory");
    return RN_ERR_SYS;
  }
  if (getrandom(shared.spread_key, sizeof(shared.spread_key), 0) !=
      (ssize_t)sizeof(shared.spread_key)) {
    snprintf(why, why_bytes, "the kernel gives no random bytes");
    return RN_ERR_SYS;
  }
  if (rn_stack_guard() != RN_OK) {
    snprintf(why, why_bytes, "OpenSSL does not take our stacks for handshakes");
    return RN_ERR_CRYPTO;
  }
  for (uint32_t i = 0; i < count; i++) {
    rn_eal_move_to(i);
    int err = rn_lcore_setup(&lcores[i], &shared, i, why, why_bytes);
    if (err != RN_OK)
      return err;
    rn_lcore_memory_trim(&lcores[i]);
  }
  rn_eal_move_to(0);
  *out = lcores;
  return rn_modules_start(rn_module_list, &view->topo, shared.modules, why, why_bytes);
}

/* System calls that this configuration needs beyond those of every lcore. */
static size_t calls_of(const struct rn_topo *t, const struct rn_port *port,
                       struct rn_sys_calls out[RN_MODULES_MAX + 2]) {
  size_t n = 0;
  out[n++] = port->driver->calls;
  if (t->config.port.mode == RN_CONFIG_MODE_SHARED)
    out[n++] = rn_kernel_calls;
  for (size_t i = 0; rn_module_list[i] != NULL; i++) {
    if (rn_module_list[i]->calls != NULL && rn_module_list[i]->footprint(t) > 0)
      out[n++] = *rn_module_list[i]->calls;
  }
  return n;
}

static void say_what_is_served(const struct rn_topo *t, const struct rn_net_if *nif,
                               uint64_t udp_ports) {
  char addr[RN_ADDR_TEXT_BYTES] = "no address", place[RN_CONFIG_PLACE_BYTES];
  if (nif->addr_count > 0) {
    struct rn_addr first = nif->addrs[0].addr;
    first.port = nif->udp_port;
    rn_addr_text(&first, addr);
  }
  if (rn_config_port_place(&t->config.port, place)[0] == '\0' &&
      t->config.port.driver == RN_CONFIG_DRIVER_udp)
    snprintf(place, sizeof(place), "this machine");
  rn_info("serving UDP port %u on %s (%s), MTU %u, %u lcore(s)", t->config.port.listen_port, place,
          addr, nif->mtu, t->lcore_count);
  if (t->config.port.dial_ports > 1)
    rn_info("dialling from %d UDP ports of %u to %u", __builtin_popcountll(udp_ports),
            t->config.port.listen_port,
            t->config.port.listen_port + rn_near_ports(t->config.port.dial_ports) - 1);
  if (nif->far_ports.count > 0)
    rn_info("dialling from the UDP ports %u to %u too", nif->far_ports.first,
            nif->far_ports.first + nif->far_ports.count - 1);
}

static int run_all(const struct start *start, struct rn_port *port, char *why, size_t why_bytes) {
  const struct rn_topo *t = &start->view.topo;
  struct rn_lcore *lcores = NULL;
  void *args[RN_TOPO_LCORES_MAX];
  int err = set_up_all(start, port, &lcores, why, why_bytes);
  struct rn_sys_calls calls[RN_MODULES_MAX + 2];
  const size_t call_count = calls_of(t, port, calls);
  if (err == RN_OK)
    err =
        rn_sandbox_enter(t->uid, t->gid, t->config.node.sandbox, calls, call_count, why, why_bytes);
  if (err != RN_OK)
    return err;
  say_what_is_served(t, rn_link_if(lcores[0].link), start->udp_ports);
  for (uint32_t i = 0; i < t->lcore_count; i++)
    args[i] = &lcores[i];
  err = rn_eal_run(run, args, t->lcore_count);
  if (err == RN_ERR_NOENT)
    snprintf(why, why_bytes, "the port is lost: the next data plane opens it anew");
  else if (err != RN_OK)
    snprintf(why, why_bytes, "an lcore did not start: %s", rn_err_text(err));
  return err;
}

/* The trial before an upgrade (control/supervisor/upgrade.h). Another data plane serves with this
 * region. */
static int try_region(const struct args *args, struct rn_topo_view *view) {
  if (attach(&args->mandate, view) != RN_OK || load_plugins(&view->topo, args) != RN_OK)
    return EXIT_CONFIG;
  rn_sys_event_ring(RN_TOPO_FD_CONTROL);
  return 0;
}

/* The environment is rpcnetd's, and may have the tokens with which rpcnet-export logs in. */
static void wipe_tokens(void) {
  char *const tokens[] = { getenv("OTEL_EXPORTER_OTLP_HEADERS"),
                           getenv("OTEL_EXPORTER_OTLP_TRACES_HEADERS") };
  for (size_t i = 0; i < sizeof(tokens) / sizeof(tokens[0]); i++) {
    if (tokens[i] != NULL)
      explicit_bzero(tokens[i], strlen(tokens[i]));
  }
}

int main(int argc, char **argv) {
  static const struct argp_option options[] = {
    { "mandate", OPT_MANDATE, "UID:GID:SANDBOX:DRIVER:MODE:PORTS:PLACE", 0,
      "What to become and to open; a region that says otherwise is refused (required)", 0 },
    { "pci", OPT_PCI, "ADDRESS", 0, "The port's card", 0 },
    { "interface", OPT_INTERFACE, "NAME", 0, "The kernel's interface of that card", 0 },
    { "member", OPT_MEMBER, "ADDRESS,NAME", 0, "The same two for the next card of a bond", 0 },
    { "no-iommu", OPT_NO_IOMMU, NULL, 0, "The card uses physical addresses", 0 },
    { "xdp", OPT_XDP, NULL, 0, "The two descriptors after the block list are XDP maps", 0 },
    { "filter", OPT_FILTER, NULL, 0, "The second of these is a socket filter instead", 0 },
    { "zero-copy", OPT_ZERO_COPY, NULL, 0, "af_xdp should try zero copy", 0 },
    { "plugins", OPT_PLUGINS, "FD:COUNT", 0, "The descriptors of the plugins' files", 0 },
    { "keeper", OPT_KEEPER, "FD", 0, "A socket that outlives this process", 0 },
    { "sockets", OPT_SOCKETS, "FD:GROUPS:ADDRESSES", 0, "The sockets of driver udp", 0 },
    { "relay", OPT_RELAY, "FD:REACH", 0, "The memory and the doorbell of rpcnet-relay", 0 },
    { "vhost", OPT_VHOST, "FD", 0, "The channel by which rpcnetd connects to port.socket", 0 },
    { "try", OPT_TRY, NULL, 0, "Read the region and load the plugins, ring the doorbell, and end",
      0 },
    { 0 },
  };
  static const struct argp argp = {
    options, parse,
    NULL,    "The poll-mode process of an rpcnet node. Started by rpcnetd, never by hand.",
    NULL,    NULL,
    NULL
  };
  struct args args = { 0 };
  argp_program_version = "rpcnet-dataplane " RN_VERSION;
  argp_err_exit_status = EXIT_CONFIG;
  argp_parse(&argp, argc, argv, 0, NULL, &args);
  rn_log_init("rpcnet-dataplane", RN_LOG_INFO);
  rn_sys_name_process("rpcnet-dataplane");
  wipe_tokens();

  struct start start = { .udp_ports = args.mandate.udp_ports };
  const struct rn_topo_view *view = &start.view;
  char why[512] = "";
  if (args.only_try)
    return try_region(&args, &start.view);
  if (attach(&args.mandate, &start.view) != RN_OK ||
      map_blocks(&view->topo, &start.blocks) != RN_OK ||
      map_relay(&view->topo, &args, &start.relay) != RN_OK)
    return EXIT_CONFIG;
  rn_log_set_level(view->topo.config.node.log_level);
  if (load_plugins(&view->topo, &args) != RN_OK)
    return EXIT_CONFIG;
  const struct sigaction sa = { .sa_handler = on_sigterm };
  sigaction(SIGTERM, &sa, NULL);
  signal(SIGINT, SIG_IGN); /* the parent decides */

  struct rn_port *port = NULL;
  rn_sys_sleep_exactly();
  int err = start_eal(&view->topo, &args.grant, &start.tsc_hz, why, sizeof(why));
  if (err == RN_OK)
    err = open_port(view, &args, &port, why, sizeof(why));
  if (err == RN_OK) {
    leave_with_keeper(port, args.keeper_fd);
    err = run_all(&start, port, why, sizeof(why));
  }
  if (err == RN_ERR_CLOSED) {
    rn_info("%s", why);
    return 0;
  }
  if (err != RN_OK) {
    rn_error("%s", why);
    return EXIT_RUNTIME;
  }
  rn_info("closed");
  return 0;
}
