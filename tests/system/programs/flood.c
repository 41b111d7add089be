/* tests/system/programs/flood.c: sends datagrams with forged source addresses to a node in a
 * neighbouring namespace, as fast as possible.
 *
 * The frames are made before the first is sent. While sending, only the source address and port
 * change. */
#include <argp.h>
#include <fcntl.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/net/build.h"
#include "dataplane/net/sum.h"
#include "harness/peer.h"
#include "quic/packet/token.h"
#include "sys/clock.h"

#define FRAMES      1024
#define FRAME_BYTES 2048
#define BATCH       64
#define PAYLOAD     1200
#define VERSION_1   1u

enum kind {
  KIND_INITIAL,
  KIND_UNDECRYPTABLE,
  KIND_TOKEN,
  KIND_VERSION,
  KIND_RESET,
  KIND_JUNK,
  KIND_COUNT
};
static const char *const kinds[KIND_COUNT] = { "initial", "undecryptable", "token",
                                               "version", "reset",         "junk" };

struct args {
  const char *interface;
  int schedstat_fd; /* --match; -1: none */
  struct rn_addr target, source;
  uint8_t mac[6];
  double rate, seconds, count;
  uint32_t hosts, per_network; /* sources in all, and in each /24 */
  enum kind kind;
};

struct flood {
  struct args a;
  struct rn_net_if nif;
  struct rn_rng rng;
  uint8_t (*frames)[FRAME_BYTES];
  size_t lens[FRAMES];
  size_t count;
  uint8_t payload[FRAME_BYTES]; /* room for the next frame: headers, then payload */
};

static _Noreturn void die(const char *what) {
  perror(what);
  exit(1);
}

static void fill_random(uint8_t *out, size_t n) {
  if (getrandom(out, n, 0) != (ssize_t)n)
    die("getrandom");
}

/* ---- frames ---- */

static void add_frame(struct flood *f, uint8_t *payload, size_t len) {
  const struct rn_path path = { .local = f->a.source, .remote = f->a.target };
  uint8_t *frame = rn_net_build_udp(&f->nif, f->a.mac, &path, 0, payload, len);
  size_t n = len + (size_t)(payload - frame);
  memcpy(f->frames[f->count], frame, n);
  f->lens[f->count++] = n;
}

static uint8_t *reserve(void *ctx, size_t cap) {
  struct flood *f = ctx;
  return cap + RN_NET_HDR_MAX <= FRAME_BYTES ? f->payload + RN_NET_HDR_MAX : NULL;
}

static void commit(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len) {
  struct flood *f = ctx;
  (void)path, (void)ecn;
  if (len > 0 && f->count < FRAMES)
    add_frame(f, f->payload + RN_NET_HDR_MAX, len);
}

/* First Initials of real clients, each with its own keys and connection ID. */
static void make_initials(struct flood *f) {
  struct peer client;
  peer_prepare(&client, NULL, rn_rng_next(&f->rng));
  client.params.limits.conns = client.params.limits.half_open = FRAMES;
  peer_start(&client, NULL, NULL);
  const struct rn_quic_sink sink = { reserve, commit, f };
  const struct rn_path path = { .local = f->a.source, .remote = f->a.target };
  struct rn_quic_conn *c;
  while (f->count < FRAMES) {
    if (rn_quic_connect(client.q, 1, &path, "localhost", &c) != RN_OK)
      die("rn_quic_connect");
    rn_quic_tx(client.q, 1, &sink);
  }
  peer_stop(&client);
}

/* Bytes that look like a packet of this kind to an observer without keys. */
static size_t forge(enum kind kind, uint8_t *p) {
  fill_random(p, PAYLOAD);
  switch (kind) {
  case KIND_RESET: /* a short header with an unknown connection ID */
    p[0] = (uint8_t)(0x40 | (p[0] & 0x1f));
    return 64;
  case KIND_VERSION:
    p[0] |= 0xc0;
    memset(p + 1, 0xba, 4);
    p[5] = p[14] = 8;
    return PAYLOAD;
  case KIND_JUNK:
    return PAYLOAD;
  default:
    break;
  }
  uint8_t *q = p;
  *q++ = 0xc3; /* Initial */
  *q++ = 0, *q++ = 0, *q++ = 0, *q++ = VERSION_1;
  *q = 8, q += 9; /* DCID, SCID */
  *q = 8, q += 9;
  if (kind == KIND_TOKEN) {
    *q++ = 60;
    *q = RN_TOKEN_RETRY, q += 60;
  } else {
    *q++ = 0;
  }
  size_t left = PAYLOAD - (size_t)(q - p) - 2;
  *q++ = (uint8_t)(0x40 | left >> 8);
  *q = (uint8_t)left;
  return PAYLOAD;
}

static void make_frames(struct flood *f) {
  f->frames = calloc(FRAMES, FRAME_BYTES);
  if (f->a.kind == KIND_INITIAL)
    make_initials(f);
  while (f->count < FRAMES) {
    uint8_t *p = f->payload + RN_NET_HDR_MAX;
    size_t len = forge(f->a.kind, p);
    add_frame(f, p, len);
  }
}

/* ---- sending ---- */

/* Sets another host and another port. The UDP checksum is left out, as IPv4 allows. */
static void forge_source(struct flood *f, uint8_t *frame) {
  uint8_t *ip = frame + RN_ETH_BYTES, *udp = ip + RN_IP4_BYTES;
  const uint64_t r = rn_rng_next(&f->rng);
  const uint32_t host = (uint32_t)(r >> 32) % f->a.hosts;
  rn_put16(ip + 13, (uint16_t)(rn_get16(f->a.source.ip + 1) + host / f->a.per_network));
  ip[15] = (uint8_t)(host % f->a.per_network + 1);
  ip[10] = ip[11] = 0;
  const uint16_t sum = rn_net_sum_fold(rn_net_sum(ip, RN_IP4_BYTES, 0));
  memcpy(ip + 10, &sum, sizeof(sum));
  udp[0] = (uint8_t)(r >> 16 | 0x80);
  udp[1] = (uint8_t)(r >> 24);
  udp[6] = udp[7] = 0;
}

static int open_socket(struct flood *f) {
  struct ifreq ifr = { 0 };
  int fd = socket(AF_PACKET, SOCK_RAW, 0), on = 1;
  snprintf(ifr.ifr_name, sizeof(ifr.ifr_name), "%s", f->a.interface);
  if (fd < 0 || ioctl(fd, SIOCGIFHWADDR, &ifr) != 0)
    die(f->a.interface);
  memcpy(f->nif.mac, ifr.ifr_hwaddr.sa_data, 6);
  f->nif.mtu = 1500;
  const struct sockaddr_ll ll = { .sll_family = AF_PACKET,
                                  .sll_ifindex = (int)if_nametoindex(f->a.interface) };
  (void)setsockopt(fd, SOL_PACKET, PACKET_QDISC_BYPASS, &on, sizeof(on));
  if (bind(fd, (const struct sockaddr *)&ll, sizeof(ll)) != 0)
    die("bind");
  return fd;
}

static int send_batch(struct flood *f, int fd, uint64_t sent) {
  struct mmsghdr msgs[BATCH];
  struct iovec iov[BATCH];
  memset(msgs, 0, sizeof(msgs));
  for (uint32_t i = 0; i < BATCH; i++) {
    size_t k = (sent + i) % FRAMES;
    forge_source(f, f->frames[k]);
    iov[i] = (struct iovec){ f->frames[k], f->lens[k] };
    msgs[i].msg_hdr.msg_iov = &iov[i];
    msgs[i].msg_hdr.msg_iovlen = 1;
  }
  int n = sendmmsg(fd, msgs, BATCH, 0);
  return n > 0 ? n : 0;
}

/* How long the thread of --match has run, and has waited for its core. */
struct share {
  unsigned long long ran_ns, waited_ns; /* since its start */
  double lately_ran_ns, lately_waited_ns;
};

/* Pauses after sending for sent_ns, so that the flood has as much of a core as that thread gets.
 * No server survives a flood from a machine several times as strong as its own. */
static void match_share(int fd, struct share *s, uint64_t sent_ns) {
  char text[80] = "";
  unsigned long long ran_ns, waited_ns;
  if (pread(fd, text, sizeof(text) - 1, 0) <= 0 ||
      sscanf(text, "%llu %llu", &ran_ns, &waited_ns) != 2)
    return;
  if (s->ran_ns != 0) {
    s->lately_ran_ns = s->lately_ran_ns * 0.995 + (double)(ran_ns - s->ran_ns);
    s->lately_waited_ns = s->lately_waited_ns * 0.995 + (double)(waited_ns - s->waited_ns);
  }
  s->ran_ns = ran_ns;
  s->waited_ns = waited_ns;
  const double times = s->lately_waited_ns / (s->lately_ran_ns + 1e6);
  const double pause_ns = (double)(sent_ns < 500000 ? sent_ns : 500000) * (times < 5 ? times : 5);
  if (times > 0.25)
    nanosleep(&(struct timespec){ .tv_nsec = (long)pause_ns }, NULL);
}

static void run(struct flood *f, int fd) {
  struct share share = { 0 };
  uint64_t start = rn_sys_now_ns(), end = start + (uint64_t)(f->a.seconds * 1e9), now, sent = 0;
  while ((now = rn_sys_now_ns()) < end && (f->a.count == 0 || (double)sent < f->a.count)) {
    double due = f->a.rate * (double)(now - start) / 1e9;
    if (f->a.rate > 0 && (double)sent >= due) {
      const struct timespec ts = { .tv_nsec = 100000 };
      nanosleep(&ts, NULL);
      continue;
    }
    sent += (uint64_t)send_batch(f, fd, sent);
    if (f->a.schedstat_fd >= 0)
      match_share(f->a.schedstat_fd, &share, rn_sys_now_ns() - now);
  }
  double s = (double)(now - start) / 1e9;
  printf("{\"kind\": \"%s\", \"sent\": %llu, \"seconds\": %.3f, \"per_s\": %.0f}\n",
         kinds[f->a.kind], (unsigned long long)sent, s, (double)sent / s);
}

/* ---- options ---- */

static error_t parse(int key, char *arg, struct argp_state *state) {
  struct args *a = state->input;
  unsigned int m[6];
  switch (key) {
  case 'i':
    a->interface = arg;
    break;
  case 'M': {
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/schedstat", atoi(arg));
    a->schedstat_fd = open(path, O_RDONLY | O_CLOEXEC); /* some kernels have none */
    break;
  }
  case 'r':
    a->rate = atof(arg);
    break;
  case 'd':
    a->seconds = atof(arg);
    break;
  case 'c':
    a->count = atof(arg);
    break;
  case 's':
    if (rn_addr_parse(arg, &a->source) != RN_OK || a->source.family != 4)
      argp_error(state, "--sources: \"%s\" is no IPv4 address", arg);
    break;
  case 'H':
  case 'n':
    if (atoi(arg) < 1 || (key == 'n' && atoi(arg) > 254))
      argp_error(state, "%s is out of range", arg);
    *(key == 'H' ? &a->hosts : &a->per_network) = (uint32_t)atoi(arg);
    break;
  case 'm':
    if (sscanf(arg, "%x:%x:%x:%x:%x:%x", &m[0], &m[1], &m[2], &m[3], &m[4], &m[5]) != 6)
      argp_error(state, "--mac: \"%s\" is no MAC address", arg);
    for (int i = 0; i < 6; i++)
      a->mac[i] = (uint8_t)m[i];
    break;
  case 'k':
    for (a->kind = 0; a->kind < KIND_COUNT && strcmp(kinds[a->kind], arg) != 0;)
      a->kind++;
    if (a->kind == KIND_COUNT)
      argp_error(state,
                 "--kind: \"%s\" is unknown; known are initial, undecryptable, token, version, "
                 "reset, junk",
                 arg);
    break;
  case ARGP_KEY_ARG:
    if (rn_addr_parse(arg, &a->target) != RN_OK || a->target.family != 4 || a->target.port == 0)
      argp_error(state, "\"%s\" is no IPv4 ADDRESS:PORT", arg);
    break;
  case ARGP_KEY_END:
    if (a->target.port == 0 || a->interface == NULL)
      argp_error(state, "--interface, --mac and ADDRESS:PORT are needed");
    break;
  default:
    return ARGP_ERR_UNKNOWN;
  }
  return 0;
}

int main(int argc, char **argv) {
  static const struct argp_option options[] = {
    { "interface", 'i', "NAME", 0, "send on this interface", 0 },
    { "mac", 'm', "MAC", 0, "to this MAC address", 0 },
    { "sources", 's', "ADDRESS", 0, "from its /24 on (default 10.99.0.0)", 0 },
    { "hosts", 'H', "N", 0, "number of sources (default 65024: a /16)", 0 },
    { "per-network", 'n', "N", 0, "sources in each /24, 1 to 254 (default 254)", 0 },
    { "kind", 'k', "KIND", 0,
      "initial (default): real first flights; undecryptable: Initials of random bytes; token: with "
      "a forged Retry token; version: of a "
      "version nobody speaks; reset: short headers for no connection; junk: random bytes",
      0 },
    { "rate", 'r', "PER_SECOND", 0, "datagrams (default: as many as go)", 0 },
    { "match", 'M', "THREAD", 0, "take no more of a core than this thread gets of its own", 0 },
    { "duration", 'd', "SECONDS", 0, "default 5", 0 },
    { "count", 'c', "N", 0, "end sooner, after this many datagrams", 0 },
    { 0 }
  };
  static const struct argp argp = {
    options,
    parse,
    "ADDRESS:PORT",
    "Floods a node with datagrams from forged sources.\v"
    "Example: flood -i veth1 -m 02:00:00:00:00:01 -k initial -d 3 10.77.0.2:8080",
    NULL,
    NULL,
    NULL
  };
  static struct flood f = { .a = { .seconds = 5, .schedstat_fd = -1 } };
  rn_addr_parse("10.99.0.0", &f.a.source);
  f.a.per_network = 254;
  f.a.hosts = 256 * f.a.per_network;
  argp_parse(&argp, argc, argv, 0, NULL, &f.a);
  f.a.source.port = 40000;
  rn_rng_init(&f.rng, rn_sys_now_ns());
  int fd = open_socket(&f);
  make_frames(&f);
  run(&f, fd);
  return 0;
}
