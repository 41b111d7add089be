/* tests/system/programs/port_echo.c: a port without the rest of a node. It sends every datagram
 * back to its sender, until SIGTERM.
 *
 * Prints "ready" first. At SIGUSR1 and at the end it prints the counters: one "group name value"
 * per line, without counters of 0, then an empty line. */
#include <getopt.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/supervisor/port_attach.h"
#include "control/supervisor/udp_guard.h"
#include "dataplane/port/eal.h"
#include "dataplane/port/kernel.h"
#include "dataplane/port/link.h"
#include "sys/clock.h"
#include "sys/log.h"

#define MEMORY_MB 64u
#define TIDY_NS   (100 * RN_NS_PER_MS)

static volatile sig_atomic_t stop, asked;

static void on_signal(int sig) { *(sig == SIGTERM ? &stop : &asked) = 1; }

struct args {
  struct rn_config_port profile;
  struct rn_addr send_to; /* gets one datagram at the start; family 0: none is sent */
  uint32_t send_bytes;
  bool bpf, guard, spin;
  const char *mac;
};

static _Noreturn void usage(int code) {
  fputs(
      "usage: port-echo --interface NAME | --device DRIVER:DEVICE\n"
      "                 [--owned ADDRESS/BITS]... [--gateway ADDRESS] [--port PORT] [--mtu BYTES]\n"
      "                 [--mac ADDRESS] [--spin] [--bpf] [--guard]\n"
      "                 [--send ADDRESS:PORT [--bytes N]]\n"
      "--interface NAME is --device af_packet:NAME. Without --owned the port is in shared mode.\n"
      "--mac: of frames from and to this port, instead of the device's. --spin: never sleeps.\n"
      "--send: at start a datagram \"hello\", with zeros behind it up to N bytes.\n"
      "example: port-echo --interface veth0 --owned 10.0.0.2/24 --port 8080\n",
      code == 0 ? stdout : stderr);
  exit(code);
}

static void must(bool ok, const char *what) {
  if (!ok) {
    fprintf(stderr, "port-echo: %s\n", what);
    exit(1);
  }
}

static void set_mac(struct rn_port *port, const char *text) {
  uint8_t *m = port->info.mac;
  must(sscanf(text, "%hhx:%hhx:%hhx:%hhx:%hhx:%hhx", &m[0], &m[1], &m[2], &m[3], &m[4], &m[5]) == 6,
       "no MAC address");
}

static void add_owned(struct rn_config_port *p, char *text) {
  char *slash = strchr(text, '/');
  if (slash == NULL || p->addresses_count == sizeof(p->addresses) / sizeof(p->addresses[0]))
    usage(2);
  *slash = '\0';
  struct rn_config_prefix *a = &p->addresses[p->addresses_count++];
  must(rn_addr_parse(text, &a->addr) == RN_OK, "no address");
  a->prefix_bits = (uint32_t)atoi(slash + 1);
  p->mode = RN_CONFIG_MODE_OWNED;
}

static struct args parse(int argc, char **argv) {
  static const struct option options[] = {
    { "interface", 1, NULL, 'i' }, { "device", 1, NULL, 'd' }, { "owned", 1, NULL, 'o' },
    { "gateway", 1, NULL, 'g' },   { "port", 1, NULL, 'p' },   { "mtu", 1, NULL, 'm' },
    { "bpf", 0, NULL, 'b' },       { "guard", 0, NULL, 'u' },  { "send", 1, NULL, 's' },
    { "bytes", 1, NULL, 'n' },     { "mac", 1, NULL, 'a' },    { "spin", 0, NULL, 'S' },
    { "help", 0, NULL, 'h' },      { NULL, 0, NULL, 0 }
  };
  struct args a = { .profile = { .driver = RN_CONFIG_DRIVER_af_packet,
                                 .mode = RN_CONFIG_MODE_SHARED,
                                 .listen_port = 8080 },
                    .send_bytes = 5 };
  struct rn_addr gw;
  for (int c; (c = getopt_long(argc, argv, "", options, NULL)) != -1;) {
    switch (c) {
    case 'i':
      snprintf(a.profile.interface, sizeof(a.profile.interface), "%s", optarg);
      break;
    case 'd':
      must(rn_config_port_parse(optarg, &a.profile) == RN_OK, "no DRIVER:DEVICE");
      break;
    case 'o':
      add_owned(&a.profile, optarg);
      break;
    case 'g':
      must(rn_addr_parse(optarg, &gw) == RN_OK, "no address");
      *(gw.family == 4 ? &a.profile.gateway4 : &a.profile.gateway6) = gw;
      break;
    case 'p':
      a.profile.listen_port = (uint32_t)atoi(optarg);
      break;
    case 'm':
      a.profile.mtu = (uint32_t)atoi(optarg);
      break;
    case 'b':
      a.bpf = true;
      break;
    case 'u':
      a.guard = true;
      break;
    case 's':
      must(rn_addr_parse(optarg, &a.send_to) == RN_OK, "no address");
      break;
    case 'n':
      a.send_bytes = (uint32_t)atoi(optarg);
      break;
    case 'a':
      a.mac = optarg;
      break;
    case 'S':
      a.spin = true;
      break;
    default:
      usage(c == 'h' ? 0 : 2);
    }
  }
  char place[RN_CONFIG_PLACE_BYTES];
  if (rn_config_port_place(&a.profile, place)[0] == '\0')
    usage(2);
  return a;
}

static void send_one(struct rn_link *l, const struct rn_path *path, uint8_t ecn, const void *data,
                     size_t len) {
  const struct rn_quic_sink *sink = rn_link_sink(l);
  uint8_t *to = sink->reserve(sink->ctx, len);
  if (to == NULL)
    return;
  memcpy(to, data, len);
  sink->commit(sink->ctx, path, ecn, len);
}

static bool go_on(void *ctx) {
  (void)ctx;
  return !stop;
}

static size_t echo(struct rn_link *l, uint64_t now_ns) {
  const struct rn_dgram *d;
  size_t frames, n = rn_link_rx(l, now_ns, &d, &frames);
  for (size_t i = 0; i < n; i++)
    send_one(l, &d[i].path, d[i].ecn, d[i].data, d[i].len);
  rn_link_rx_done(l);
  rn_link_flush(l, now_ns);
  return frames;
}

static void print_counters(const struct rn_lcore_stats *st) {
  for (size_t i = 0; i < RN_STATS_VALUES; i++) {
    if (rn_stats_value(st, i) != 0)
      printf("%s %s %llu\n", rn_metric_descs[i].group, rn_metric_descs[i].name,
             (unsigned long long)rn_stats_value(st, i));
  }
  printf("\n");
  fflush(stdout);
}

static void loop(struct rn_link *l, struct rn_kernel *k, bool spin, struct rn_lcore_stats *st) {
  uint64_t tidied_ns = 0, turn_ns = 0;
  size_t frames = 0;
  while (!stop) {
    uint64_t now_ns = rn_sys_now_ns();
    st->lcore.busy_ns += frames > 0 ? now_ns - turn_ns : 0;
    turn_ns = now_ns;
    frames = echo(l, now_ns);
    if (now_ns - tidied_ns > TIDY_NS) {
      tidied_ns = now_ns;
      rn_link_tidy(l, now_ns);
      rn_link_flush(l, now_ns);
    }
    if (asked) {
      asked = 0;
      print_counters(st);
    }
    struct pollfd fds[2] = { { .fd = rn_link_fd(l), .events = POLLIN },
                             { .fd = k->fd, .events = POLLIN } };
    if (frames > 0 || spin || fds[0].fd < 0 || !rn_link_sleep(l))
      continue;
    if (poll(fds, 2, 100) > 0 && (fds[0].revents & POLLERR))
      rn_link_clear_error(l);
    rn_link_awake(l);
  }
}

int main(int argc, char **argv) {
  struct args a = parse(argc, argv);
  static struct rn_lcore_stats st;
  char why[512] = "";
  rn_log_init("port-echo", RN_LOG_INFO);
  signal(SIGTERM, on_signal);
  signal(SIGUSR1, on_signal);
  static struct rn_config node;
  struct rn_port_attach attached;
  rn_config_defaults(&node);
  node.port = a.profile;
  node.port.bpf = a.bpf || a.profile.driver == RN_CONFIG_DRIVER_af_xdp ? RN_CONFIG_BPF_REQUIRED
                                                                       : RN_CONFIG_BPF_OFF;
  node.port.dial_ports = node.lcores.count = 1;
  node.memory.packet_memory = MEMORY_MB << 20;
  node.memory.hugepages = rn_config_port_is_card(&a.profile);
  rn_port_attach_init(&attached);
  must(rn_port_attach(&attached, &node) == RN_OK, "the port cannot be opened");
  if (!a.guard)
    rn_udp_guard_close(attached.guard_fds[0]);

  const struct rn_eal_config eal = { .lcore_count = 1,
                                     .cpus = { -1 },
                                     .memory_mb = MEMORY_MB,
                                     .hugepages = node.memory.hugepages,
                                     .nic = node.memory.hugepages,
                                     .no_iommu = attached.grant.no_iommu };
  must(rn_eal_init(&eal, why, sizeof(why)) == RN_OK, why);
  const struct rn_port_config cfg = { .profile = &a.profile,
                                      .grant = attached.grant,
                                      .udp_ports = attached.udp_ports,
                                      .queues = 1,
                                      .rx_descs = 512,
                                      .tx_descs = 512,
                                      .mbufs = 2048,
                                      .promiscuous = a.mac != NULL,
                                      .go_on = go_on };
  struct rn_port *port = NULL;
  must(rn_port_open(&cfg, &port, why, sizeof(why)) == RN_OK, why);
  if (a.mac != NULL)
    set_mac(port, a.mac);
  struct rn_kernel kernel = { .fd = -1 };
  if (a.profile.mode == RN_CONFIG_MODE_SHARED)
    must(rn_kernel_open(a.profile.interface, &kernel) == RN_OK, "rtnetlink");
  struct rn_link_config lcfg = {
    .port = port, .neighbours = 1024, .seed = 1, .port_stats = &st.port, .net_stats = &st.net
  };
  lcfg.kernel = kernel.fd >= 0 ? &kernel : NULL;
  must(rn_kernel_if(port, &a.profile, &kernel, 1, &lcfg.nif) == RN_OK, "the port has no addresses");
  struct rn_link *link = NULL;
  void *mem = aligned_alloc(64, rn_link_footprint(1024));
  must(mem != NULL && rn_link_init(mem, &lcfg, &link) == RN_OK, "no link");

  rn_link_announce(link, rn_sys_now_ns());
  printf("ready\n");
  fflush(stdout);
  const struct rn_addr *source =
      a.send_to.family != 0 ? rn_net_source(&lcfg.nif, &a.send_to) : NULL;
  if (source != NULL) {
    struct rn_path path = { .local = *source, .remote = a.send_to };
    path.local.port = (uint16_t)a.profile.listen_port;
    static const char text[9000] = "hello";
    must(a.send_bytes <= sizeof(text), "too many bytes");
    send_one(link, &path, 0, text, a.send_bytes);
  }
  loop(link, &kernel, a.spin, &st);
  rn_link_tidy(link, rn_sys_now_ns()); /* reads the port's counters */
  print_counters(&st);
  rn_link_fini(link);
  free(mem);
  if (kernel.fd >= 0)
    rn_kernel_close(&kernel);
  rn_port_close(port);
  rn_port_attach_release(&attached);
  rn_eal_fini();
  return 0;
}
