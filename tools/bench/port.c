/* tools/bench/port.c */
#include "port.h"
#include "config/table.h"
#include "control/supervisor/port_attach.h"
#include "dataplane/port/eal.h"
#include "dataplane/port/kernel.h"
#include "dataplane/port/link.h"
#include "quic/packet/retry.h"
#include "sys/clock.h"
#include "util/err.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#include <rte_lcore.h>

#define MEMORY_MB  64u /* for each queue, like the next three values */
#define MBUFS      8192u
#define DESCS      1024u
#define NEIGHBOURS 256u
#define TIDY_NS    UINT64_C(200000000)
#define UDP_PORTS  64u /* to choose from when there are several queues */
#define LINK_MS    15000u
#define ASKS_MAX   2000u /* a millisecond each */

/* One queue. */
struct bench_port {
  struct device *device;
  struct rn_link *link;
  struct rn_kernel kernel; /* in shared mode; else ifindex is 0 */
  struct rn_addr local;    /* port 0: not known yet */
  uint64_t tidied_ns;
  struct rn_stats_port port_stats;
  struct rn_stats_net net_stats;
};

struct device {
  struct rn_config config; /* of a node on this port */
  struct rn_port *port;
  struct rn_port_attach attached;
  bool apart;            /* each queue is used by its own thread */
  _Atomic uint32_t open; /* queues that are not closed */
  uint32_t count;
  struct bench_port queues[];
};

/* ---- opening ---- */

/* An address with its prefix, as in 192.0.2.9/24. */
static int parse_address(char *text, struct rn_config_port *profile) {
  char *slash = strchr(text, '/');
  struct rn_config_prefix *to = &profile->addresses[0];
  if (slash == NULL)
    return RN_ERR_INVAL;
  *slash = '\0';
  to->prefix_bits = (uint32_t)atoi(slash + 1);
  if (rn_addr_parse(text, &to->addr) != RN_OK || to->addr.port != 0 || to->prefix_bits == 0 ||
      to->prefix_bits > (to->addr.family == 4 ? 32 : 128))
    return RN_ERR_INVAL;
  profile->addresses_count = 1;
  return RN_OK;
}

/* DRIVER:DEVICE and, after a comma, an address that only this client uses. */
static int parse_spec(const char *spec, struct rn_config_port *profile, char *why,
                      size_t why_bytes) {
  char text[512];
  snprintf(text, sizeof(text), "%s", spec);
  char *comma = strrchr(text, ',');
  int err = RN_OK;
  if (comma != NULL) {
    *comma = '\0';
    profile->mode = RN_CONFIG_MODE_OWNED;
    err = parse_address(comma + 1, profile);
  }
  if (err == RN_OK)
    err = rn_config_port_parse(text, profile);
  if (err == RN_OK &&
      (profile->mode == RN_CONFIG_MODE_OWNED || rn_config_driver_has_interface(profile->driver)))
    return RN_OK;
  snprintf(why, why_bytes,
           "\"%s\" is no port: DRIVER:DEVICE[,ADDRESS/BITS] is needed, such as af_packet:eth0 or "
           "vhost_user:/run/vhost/a.sock,192.0.2.9/24",
           spec);
  return RN_ERR_INVAL;
}

static int own_address(const struct rn_net_if *nif, uint8_t family, struct rn_addr *out) {
  for (uint16_t i = 0; i < nif->addr_count; i++) {
    const struct rn_addr *a = &nif->addrs[i].addr;
    bool link_local = a->family == 6 && a->ip[0] == 0xfe && (a->ip[1] & 0xc0) == 0x80;
    if (a->family == family && !link_local) {
      *out = *a;
      return RN_OK;
    }
  }
  return RN_ERR_NOENT;
}

/* While the queues are opened, one thread uses them all. During that time, ARP and NDP messages are
 * passed on to the other queues. */
static void overhear(void *ctx, enum rn_net_kind kind, const struct rn_dgram *d,
                     const struct rn_net_meta *m) {
  struct device *dev = ((struct bench_port *)ctx)->device;
  for (struct bench_port *p = dev->queues; p < dev->queues + dev->count && !dev->apart; p++) {
    if (p != ctx)
      rn_link_overheard(p->link, kind, d, m);
  }
}

static int make_link(struct device *dev, uint16_t queue, uint8_t family) {
  struct bench_port *p = &dev->queues[queue];
  struct rn_link_config cfg = { .port = dev->port,
                                .queue = queue,
                                .neighbours = NEIGHBOURS,
                                .port_stats = &p->port_stats,
                                .net_stats = &p->net_stats,
                                .overhear = dev->count > 1 ? overhear : NULL,
                                .overhear_ctx = p };
  const bool shared = dev->config.port.mode == RN_CONFIG_MODE_SHARED;
  uint32_t flow_key = 0;
  if (shared && rn_kernel_open(dev->port->interface, &p->kernel) != RN_OK)
    return RN_ERR_SYS;
  cfg.kernel = shared ? &p->kernel : NULL;
  if (getrandom(&cfg.seed, sizeof(cfg.seed), 0) < 0 ||
      getrandom(&flow_key, sizeof(flow_key), 0) < 0 ||
      rn_kernel_if(dev->port, &dev->config.port, cfg.kernel, flow_key, &cfg.nif) != RN_OK ||
      own_address(&cfg.nif, family, &p->local) != RN_OK)
    return RN_ERR_NOENT;
  cfg.nif.udp_ports = dev->attached.udp_ports;
  void *mem = aligned_alloc(64, rn_link_footprint(NEIGHBOURS));
  return mem != NULL ? rn_link_init(mem, &cfg, &p->link) : RN_ERR_SYS;
}

/* ---- a UDP port for each queue ---- */

static void ask_from(struct bench_port *p, const struct rn_addr *to, uint16_t udp_port) {
  const struct rn_quic_sink *sink = rn_link_sink(p->link);
  struct rn_path path = { .local = p->local, .remote = *to };
  uint8_t *buf = sink->reserve(sink->ctx, RN_VERSION_ASK_BYTES);
  if (buf == NULL)
    return;
  path.local.port = udp_port;
  rn_version_ask_write(0, buf);
  sink->commit(sink->ctx, &path, 0, RN_VERSION_ASK_BYTES);
}

/* True if this queue got its first answer. The answer's destination port becomes the queue's
 * port. */
static bool hear_answer(struct bench_port *p) {
  const struct rn_dgram *d;
  size_t frames, n = rn_link_rx(p->link, rn_sys_now_ns(), &d, &frames);
  const bool first = n > 0 && p->local.port == 0;
  if (first)
    p->local.port = d[0].path.local.port;
  rn_link_rx_done(p->link);
  rn_link_flush(p->link, rn_sys_now_ns());
  return first;
}

/* Finds a UDP port for each queue. The device, or the server, chooses the queue by addresses and
 * ports. So each queue asks the server from one UDP port after another, with a QUIC version that
 * does not exist. The port whose answer arrives at a queue becomes that queue's port. */
static int find_udp_ports(struct device *dev, const struct rn_addr *to) {
  const struct timespec pause = { .tv_nsec = 1000000 };
  uint32_t found = 0;
  for (uint32_t asks = 0; found < dev->count && asks < ASKS_MAX; asks++) {
    struct bench_port *p = &dev->queues[asks % dev->count];
    if (p->local.port == 0)
      ask_from(p, to, (uint16_t)(dev->config.port.listen_port + asks % UDP_PORTS));
    for (uint32_t i = 0; i < dev->count; i++)
      found += hear_answer(&dev->queues[i]);
    nanosleep(&pause, NULL);
  }
  return found == dev->count ? RN_OK : RN_ERR_TIMEOUT;
}

/* ---- the device ---- */

static int open_device(struct device *dev, char *why, size_t why_bytes) {
  struct rn_config *c = &dev->config;
  c->lcores.count = dev->count;
  c->memory.packet_buffers = MBUFS;
  c->memory.hugepages = rn_config_port_is_card(&c->port);
  /* A node's size has room for jumbo frames. In huge pages, only --mtu asks for that room. */
  const uint32_t memory_mb = c->memory.hugepages && c->port.mtu == 0
                                 ? MEMORY_MB * dev->count
                                 : rn_config_packet_memory_mb(c);
  c->memory.packet_memory = (uint64_t)memory_mb << 20;
  if (rn_port_attach(&dev->attached, c) != RN_OK) {
    snprintf(why, why_bytes, "the port cannot be opened");
    return RN_ERR_SYS;
  }
  const struct rn_eal_config eal = { .lcore_count = 1,
                                     .cpus = { -1 },
                                     .memory_mb = memory_mb,
                                     .hugepages = c->memory.hugepages,
                                     .nic = c->memory.hugepages,
                                     .no_iommu = dev->attached.grant.no_iommu };
  const struct rn_port_config cfg = { .profile = &c->port,
                                      .grant = dev->attached.grant,
                                      .udp_ports = dev->attached.udp_ports,
                                      .queues = (uint16_t)dev->count,
                                      .rx_descs = DESCS,
                                      .tx_descs = DESCS,
                                      .mbufs = MBUFS };
  int err = rn_eal_init(&eal, why, why_bytes);
  if (err == RN_OK)
    err = rn_port_open(&cfg, &dev->port, why, why_bytes);
  return err;
}

/* A card's link comes up seconds after the card has started. */
static void wait_for_link(struct rn_port *port) {
  const struct timespec pause = { .tv_nsec = 10 * RN_NS_PER_MS };
  for (uint32_t ms = 0; ms < LINK_MS && port->driver->state(port) == RN_PORT_DOWN; ms += 10)
    nanosleep(&pause, NULL);
}

static int open_queues(struct device *dev, const struct rn_addr *to, char *why, size_t why_bytes) {
  const struct rn_config_port *profile = &dev->config.port;
  char place[RN_CONFIG_PLACE_BYTES];
  int err = RN_OK;
  for (uint16_t i = 0; i < dev->count && err == RN_OK; i++)
    err = make_link(dev, i, to->family);
  if (err != RN_OK) {
    snprintf(why, why_bytes, "%s has no IPv%u address to send from",
             rn_config_port_place(profile, place), to->family);
    return err;
  }
  if (profile->driver == RN_CONFIG_DRIVER_nic)
    wait_for_link(dev->port);
  if (dev->count == 1)
    dev->queues[0].local.port = (uint16_t)profile->listen_port;
  else
    err = find_udp_ports(dev, to);
  if (err != RN_OK)
    snprintf(why, why_bytes,
             "the server does not answer on each of %u queues: does it have as many lcores?",
             dev->count);
  return err;
}

int bench_port_open(const char *spec, uint32_t mtu, const struct rn_addr *to, uint16_t udp_port,
                    uint32_t count, struct bench_port *out[], char *why, size_t why_bytes) {
  struct device *dev = calloc(1, sizeof(*dev) + count * sizeof(dev->queues[0]));
  if (dev == NULL)
    return RN_ERR_SYS;
  rn_config_defaults(&dev->config);
  /* No process is started, so the host checks must not ask for the right to change users. */
  strcpy(dev->config.node.control_user, "keep");
  strcpy(dev->config.node.dataplane_user, "keep");
  dev->config.port.role = RN_CONFIG_ROLE_FRONTEND;
  dev->config.port.mtu = mtu;
  dev->config.port.listen_port = udp_port;
  dev->config.port.dial_ports = count > 1 ? UDP_PORTS : 1;
  rn_port_attach_init(&dev->attached);
  dev->count = count;
  dev->open = count;
  for (uint32_t i = 0; i < count; i++) {
    dev->queues[i] = (struct bench_port){ .device = dev };
    out[i] = &dev->queues[i];
  }
  int err = parse_spec(spec, &dev->config.port, why, why_bytes);
  if (err == RN_OK)
    err = open_device(dev, why, why_bytes);
  if (err == RN_OK)
    err = open_queues(dev, to, why, why_bytes);
  dev->apart = true;
  for (uint32_t i = 0; i < count && err != RN_OK; i++)
    bench_port_io.close(out[i]);
  return err;
}

/* DPDK keeps a cache of packet buffers for each thread that it knows. */
void bench_port_adopt(void) { (void)rte_thread_register(); }

uint32_t bench_port_payload(const struct bench_port *p) {
  return p->device->port->info.mtu - RN_UDP_BYTES -
         (p->local.family == 4 ? RN_IP4_BYTES : RN_IP6_BYTES);
}

/* ---- as a client's io ---- */

static const struct rn_addr *io_local(void *ctx) { return &((struct bench_port *)ctx)->local; }
static void io_rx_done(void *ctx) { rn_link_rx_done(((struct bench_port *)ctx)->link); }
static const struct rn_quic_sink *io_sink(void *ctx) {
  return rn_link_sink(((struct bench_port *)ctx)->link);
}

static size_t io_rx(void *ctx, uint64_t now_ns, const struct rn_dgram **out) {
  size_t frames;
  return rn_link_rx(((struct bench_port *)ctx)->link, now_ns, out, &frames);
}

static void io_flush(void *ctx, uint64_t now_ns) {
  struct bench_port *p = ctx;
  if (now_ns - p->tidied_ns > TIDY_NS) {
    p->tidied_ns = now_ns;
    rn_link_tidy(p->link, now_ns);
  }
  rn_link_flush(p->link, now_ns);
}

static void io_wait(void *ctx, uint64_t wait_ns) {
  struct bench_port *p = ctx;
  const struct timespec ts = { .tv_sec = (time_t)(wait_ns / RN_NS_PER_S),
                               .tv_nsec = (long)(wait_ns % RN_NS_PER_S) };
  struct pollfd fd = { .fd = rn_link_fd(p->link), .events = POLLIN };
  /* Returns at once if the port has no descriptor to wait for: otherwise an answer would wait until
   * the time is over. */
  if (fd.fd < 0 || rn_link_waiting(p->link) || !rn_link_sleep(p->link))
    return;
  ppoll(&fd, 1, &ts, NULL);
  rn_link_awake(p->link);
}

static void io_close(void *ctx) {
  struct bench_port *p = ctx;
  struct device *dev = p->device;
  rn_link_fini(p->link);
  free(p->link);
  if (p->kernel.ifindex != 0)
    rn_kernel_close(&p->kernel);
  if (atomic_fetch_sub(&dev->open, 1) > 1)
    return;
  rn_port_close(dev->port);
  rn_port_attach_release(&dev->attached);
  free(dev);
}

const struct rn_client_io bench_port_io = {
  .local = io_local,
  .rx = io_rx,
  .rx_done = io_rx_done,
  .sink = io_sink,
  .flush = io_flush,
  .wait = io_wait,
  .close = io_close,
};
