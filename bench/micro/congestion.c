/* bench/micro/congestion.c: compares the algorithms of quic.congestion_control on simulated
 * networks: the rate of large transfers, the latency of small calls during a large transfer, the
 * latency of medium calls on a connection of small ones, and how fairly two connections share a
 * link. The network is simulated, so the figures are the same on each machine.
 *
 *   congestion [--seeds N] [--mbit N] [--json] [NETWORK...]
 *
 * NETWORK: round trip in ms, loss in percent and queue in packets, such as 100/2/25. default: all
 * combinations of 20 and 100 ms, 0 and 2 %, 25 and 500 packets; 5 seeds, 20 Mbit/s */
#include "bench/micro/rounds.h"
#include "harness/fixed.h"
#include "harness/peer.h"

#define MS           UINT64_C(1000000)
#define LARGE_BYTES  (UINT64_C(10) << 20)
#define CHUNK_BYTES  16384u
#define MEDIUM_BYTES 100000u
#define CALL_BYTES   100u
#define CALLS        1000u
#define CONNS        2u
#define CC_COUNT     3u
#define NETWORKS_MAX 16
#define SEEDS_MAX    99

/* As in lib/schema/choices.def. */
static const char *const names[CC_COUNT] = {
  [RN_QUIC_CC_CUBIC] = "cubic", [RN_QUIC_CC_NEWRENO] = "newreno", [RN_QUIC_CC_BBR] = "bbr"
};

struct network {
  unsigned rtt_ms, loss_percent, queue_packets;
};

struct call {
  uint64_t begun_ns, took_ns; /* took_ns 0: not answered */
};

struct world {
  struct net *net;
  struct rn_rng rng; /* when transfers and calls begin */
  struct peer client, server;
  struct rn_quic_events client_events, server_events;
  struct net_bottleneck up, down;
  struct rn_quic_conn *conns[CONNS]; /* the client's */
  uint32_t ready;
  uint64_t got[CONNS]; /* bytes of large transfers that have arrived */
  struct call calls[CALLS];
};

static uint64_t rate_bytes_s;
static struct pki *pki;
static struct rn_quic_tls *client_tls, *server_tls;

static void must(bool ok, const char *what) {
  if (ok)
    return;
  fprintf(stderr, "%s\n", what);
  exit(1);
}

/* ---- applications ----
 *
 * The first byte of a request says what it is: 0 a large upload, which never ends; DOWNLOAD asks
 * for the same in the other direction, CALL and MEDIUM for an answer of their size. */

#define DOWNLOAD 'd'
#define CALL     'c'
#define MEDIUM   'm'

static void kept(void *arg) { (void)arg; }

/* Writes as much of an endless transfer as the stream accepts now. */
static void pump(void *app, struct rn_quic_stream *s) {
  static uint8_t zeros[CHUNK_BYTES];
  (void)app;
  while (rn_quic_stream_write_ref(s, zeros, sizeof(zeros), false, kept, NULL) == RN_OK)
    ;
}

static void arrived(struct world *w, struct rn_quic_stream *s, size_t len) {
  w->got[rn_quic_conn_idx(rn_quic_stream_conn(s))] += len;
}

static void client_ready(void *app, struct rn_quic_conn *c) {
  struct world *w = app;
  w->conns[w->ready++] = c;
}

static void client_data(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                        bool fin) {
  struct call *call = rn_quic_stream_user(s);
  (void)data;
  rn_quic_stream_consume(s, len);
  if (call == NULL)
    arrived(app, s, len);
  else if (fin)
    call->took_ns = rn_quic_now(((struct world *)app)->client.q) - call->begun_ns;
}

static void server_data(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                        bool fin) {
  static const uint8_t answer[MEDIUM_BYTES];
  (void)fin;
  rn_quic_stream_consume(s, len);
  if (len > 0 && data[0] == DOWNLOAD)
    pump(app, s);
  else if (len > 0 && (data[0] == CALL || data[0] == MEDIUM))
    must(rn_quic_stream_write(s, answer, data[0] == CALL ? CALL_BYTES : MEDIUM_BYTES, true) ==
             RN_OK,
         "no room for an answer");
  else
    arrived(app, s, len);
}

static int sign(void *app, const struct rn_quic_sign_req *req) {
  return peer_sign(&((struct world *)app)->server, req);
}

static struct rn_quic_stream *request(struct rn_quic_conn *c, uint8_t what, void *user) {
  const uint8_t bytes[CALL_BYTES] = { what };
  struct rn_quic_stream *s;
  must(rn_quic_stream_open(c, &s) == RN_OK, "no stream for a request");
  rn_quic_stream_set_user(s, user);
  must(rn_quic_stream_write(s, bytes, sizeof(bytes), what != 0) == RN_OK, "no room for a request");
  return s;
}

/* ---- a network with a client and a server ---- */

static void start(struct world *w, struct peer *p, struct rn_quic_tls *tls,
                  struct rn_quic_events *events) {
  p->params.events = events;
  p->params.app = w;
  /* Large limits, so that only congestion control slows a transfer. */
  p->params.config.conn_window = p->params.config.stream_window = 64u << 20;
  p->params.config.send_bytes = 8u << 20;
  p->params.config.max_streams_bidi = 2 * CALLS;
  p->params.config.pmtud = true;
  p->params.config.handshake_timeout_ns = 60000 * MS;
  peer_start_with(p, tls);
}

static struct world *world_new(const struct network *n, uint64_t seed) {
  static const struct rn_addr client = { .ip = { 10, 0, 0, 1 }, .port = 4000, .family = 4 },
                              server = { .ip = { 10, 0, 0, 2 }, .port = 8080, .family = 4 };
  struct world *w = calloc(1, sizeof(*w));
  must(w != NULL, "no memory");
  fixed_seed(seed);
  rn_rng_init(&w->rng, seed);
  w->net = net_new(seed);
  net_unchecked(w->net);
  peer_prepare(&w->client, NULL, 2 * seed);
  peer_prepare(&w->server, pki, 2 * seed + 1);
  w->client_events = w->server_events = quiet_events();
  w->client_events.conn_ready = client_ready;
  w->client_events.stream.data = client_data;
  w->server_events.stream.data = server_data;
  w->client_events.stream.writable = w->server_events.stream.writable = pump;
  w->server_events.sign = sign;
  start(w, &w->client, client_tls, &w->client_events);
  start(w, &w->server, server_tls, &w->server_events);
  w->up = w->down =
      (struct net_bottleneck){ .rate_bytes_s = rate_bytes_s, .packets = n->queue_packets };
  /* Each seed gets a slightly different round trip. Otherwise all runs without loss would be the
   * same. */
  const uint64_t rtt_ns = n->rtt_ms * MS * (95 + rn_rng_below(&w->rng, 11)) / 100;
  struct net_link link = { .delay_ns = rtt_ns / 2, .loss = n->loss_percent / 100.0 };
  link.bottleneck = &w->up;
  net_add(w->net, w->client.q, &client)->link = link;
  link.bottleneck = &w->down;
  net_add(w->net, w->server.q, &server)->link = link;
  return w;
}

static void world_free(struct world *w) {
  peer_stop(&w->client);
  peer_stop(&w->server);
  net_free(w->net);
  free(w);
}

static void run(struct world *w, uint64_t ms) {
  net_run(w->net, net_now(w->net) + ms * MS, NULL, NULL);
}

static bool all_ready(void *arg) {
  const struct world *w = arg;
  return w->ready == rn_quic_stats(w->client.q)->conns;
}

/* Both sides of the new connection use the algorithm. */
static struct rn_quic_conn *dial(struct world *w, enum rn_quic_cc cc) {
  static const struct rn_path path = { { .ip = { 10, 0, 0, 1 }, .port = 4000, .family = 4 },
                                       { .ip = { 10, 0, 0, 2 }, .port = 8080, .family = 4 } };
  struct rn_quic_conn *c = NULL;
  w->client.params.config.cc = w->server.params.config.cc = cc;
  must(rn_quic_configure(w->client.q, &w->client.params.config) == RN_OK &&
           rn_quic_configure(w->server.q, &w->server.params.config) == RN_OK &&
           rn_quic_connect(w->client.q, net_now(w->net), &path, "localhost", &c) == RN_OK &&
           net_run(w->net, net_now(w->net) + 60000 * MS, all_ready, w),
       "the client cannot connect");
  return c;
}

/* ---- what is measured ---- */

static bool large_arrived(void *arg) { return ((const struct world *)arg)->got[0] >= LARGE_BYTES; }

/* Mbit/s of a transfer on a new connection. */
static double transfer(const struct network *n, uint64_t seed, enum rn_quic_cc cc, bool upload) {
  struct world *w = world_new(n, seed);
  struct rn_quic_conn *c = dial(w, cc);
  const uint64_t from_ns = net_now(w->net);
  if (upload)
    pump(w, request(c, 0, NULL));
  else
    request(c, DOWNLOAD, NULL);
  must(net_run(w->net, from_ns + 3600000 * MS, large_arrived, w), "a transfer took over an hour");
  const double s = (double)(net_now(w->net) - from_ns) / 1e9;
  const double mbit = (double)w->got[0] * 8 / 1e6 / s;
  world_free(w);
  return mbit;
}

/* How long the call took. Without an answer: the time so far. */
static double took_ms(const struct world *w, const struct call *c) {
  return (double)(c->took_ns != 0 ? c->took_ns : net_now(w->net) - c->begun_ns) / 1e6;
}

struct beside {
  double p50_ms, p99_ms; /* of the calls */
  double mbit;           /* of the transfer */
};

/* Calls at random times, 100 a second, on a connection that has a large download. */
static struct beside calls_beside(const struct network *n, uint64_t seed, enum rn_quic_cc cc) {
  struct world *w = world_new(n, seed);
  struct rn_quic_conn *c = dial(w, cc);
  double ms[CALLS];
  request(c, DOWNLOAD, NULL);
  run(w, 2000);
  const uint64_t before = w->got[0], from_ns = net_now(w->net);
  for (uint32_t i = 0; i < CALLS; i++) {
    net_run(w->net, net_now(w->net) + rn_rng_below(&w->rng, 20 * MS), NULL, NULL);
    w->calls[i].begun_ns = net_now(w->net);
    request(c, CALL, &w->calls[i]);
  }
  const double s = (double)(net_now(w->net) - from_ns) / 1e9;
  struct beside r = { .mbit = (double)(w->got[0] - before) * 8 / 1e6 / s };
  run(w, 5000);
  for (uint32_t i = 0; i < CALLS; i++)
    ms[i] = took_ms(w, &w->calls[i]);
  r.p50_ms = rounds_median(ms, CALLS);
  r.p99_ms = ms[CALLS * 99 / 100];
  world_free(w);
  return r;
}

/* Median time of the calls with a medium answer. Every 100th call is such a call. */
static double medium_ms(const struct network *n, uint64_t seed, enum rn_quic_cc cc) {
  struct world *w = world_new(n, seed);
  struct rn_quic_conn *c = dial(w, cc);
  double ms[CALLS / 100];
  for (uint32_t i = 0; i < CALLS; i++) {
    net_run(w->net, net_now(w->net) + rn_rng_below(&w->rng, 20 * MS), NULL, NULL);
    w->calls[i].begun_ns = net_now(w->net);
    request(c, i % 100 == 99 ? MEDIUM : CALL, &w->calls[i]);
  }
  run(w, 5000);
  for (uint32_t i = 0; i < CALLS / 100; i++)
    ms[i] = took_ms(w, &w->calls[100 * i + 99]);
  world_free(w);
  return rounds_median(ms, CALLS / 100);
}

struct shares {
  double first; /* the first connection's share of all bytes */
  double jain;  /* Jain's fairness index. 1: equal shares; 0.5: one had all */
};

/* Two connections with endless downloads over one link. */
static struct shares share(const struct network *n, uint64_t seed, enum rn_quic_cc first,
                           enum rn_quic_cc second) {
  struct world *w = world_new(n, seed);
  request(dial(w, first), DOWNLOAD, NULL);
  run(w, rn_rng_below(&w->rng, 1000));
  request(dial(w, second), DOWNLOAD, NULL);
  run(w, 5000);
  const double a0 = (double)w->got[0], b0 = (double)w->got[1];
  run(w, 15000);
  const double a = (double)w->got[0] - a0, b = (double)w->got[1] - b0;
  world_free(w);
  return (struct shares){ .first = a / (a + b), .jain = (a + b) * (a + b) / (2 * (a * a + b * b)) };
}

enum measure { UP, DOWN, CALL_P50, CALL_P99, BESIDE, ANSWER, FAIRNESS, LEAVES, MEASURES };

static const struct {
  const char *key, *head;
  int digits;
} measures[MEASURES] = {
  [UP] = { "upload_mbit", "up, Mbit/s", 1 },
  [DOWN] = { "download_mbit", "down, Mbit/s", 1 },
  [CALL_P50] = { "call_p50_ms", "calls p50, ms", 0 },
  [CALL_P99] = { "call_p99_ms", "p99, ms", 0 },
  [BESIDE] = { "beside_calls_mbit", "beside, Mbit/s", 1 },
  [ANSWER] = { "answer_100kb_ms", "100 kB, ms", 1 },
  [FAIRNESS] = { "fairness", "fairness", 2 },
  [LEAVES] = { "left_to_cubic", "left to cubic", 2 },
};

static void measure(const struct network *n, uint64_t seed, enum rn_quic_cc cc,
                    double (*out)[SEEDS_MAX]) {
  const uint64_t i = seed - 1;
  out[UP][i] = transfer(n, seed, cc, true);
  out[DOWN][i] = transfer(n, seed, cc, false);
  out[ANSWER][i] = medium_ms(n, seed, cc);
  const struct beside b = calls_beside(n, seed, cc);
  out[CALL_P50][i] = b.p50_ms;
  out[CALL_P99][i] = b.p99_ms;
  out[BESIDE][i] = b.mbit;
  out[FAIRNESS][i] = share(n, seed, cc, cc).jain;
  out[LEAVES][i] = share(n, seed, RN_QUIC_CC_CUBIC, cc).first;
}

/* ---- the command ---- */

struct options {
  int seeds, mbit;
  bool json;
  int count;
  struct network networks[NETWORKS_MAX];
};

static void all_networks(struct options *o) {
  static const unsigned rtt[] = { 20, 100 }, loss[] = { 0, 2 }, queue[] = { 25, 500 };
  for (o->count = 0; o->count < 8; o->count++)
    o->networks[o->count] =
        (struct network){ rtt[o->count / 4], loss[o->count / 2 % 2], queue[o->count % 2] };
}

static error_t parse(int key, char *arg, struct argp_state *state) {
  struct options *o = state->input;
  int end = 0;
  switch (key) {
  case 's':
    o->seeds = atoi(arg);
    break;
  case 'm':
    o->mbit = atoi(arg);
    break;
  case 'j':
    o->json = true;
    break;
  case ARGP_KEY_ARG: {
    struct network n = { 0 };
    if (o->count == NETWORKS_MAX ||
        sscanf(arg, "%u/%u/%u%n", &n.rtt_ms, &n.loss_percent, &n.queue_packets, &end) != 3 ||
        arg[end] != '\0' || n.rtt_ms < 1 || n.rtt_ms > 1000 || n.loss_percent > 50 ||
        n.queue_packets < 1 || n.queue_packets > BOTTLENECK_MOST)
      argp_error(state, "NETWORK is MS/PERCENT/PACKETS, 1..1000/0..50/1..%u, at most %d: %s",
                 BOTTLENECK_MOST, NETWORKS_MAX, arg);
    o->networks[o->count++] = n;
    break;
  }
  case ARGP_KEY_END:
    if (o->count == 0)
      all_networks(o);
    break;
  default:
    return ARGP_ERR_UNKNOWN;
  }
  if (o->seeds < 1 || o->seeds > SEEDS_MAX)
    argp_error(state, "--seeds is 1..%d", SEEDS_MAX);
  if (o->mbit < 1 || o->mbit > 10000)
    argp_error(state, "--mbit is 1..10000");
  return 0;
}

static void print_head(const struct options *o) {
  if (o->json) {
    printf("[\n");
    return;
  }
  printf("Medians of %d seeds, and the lowest and highest. %d Mbit/s\n%-12s %-8s", o->seeds,
         o->mbit, "network", "");
  for (int m = 0; m < MEASURES; m++)
    printf(" %19s", measures[m].head);
  printf("\n");
}

static void print(const struct options *o, const struct network *n, enum rn_quic_cc cc,
                  double (*v)[SEEDS_MAX], bool first) {
  if (o->json)
    printf("%s  {\"rtt_ms\": %u, \"loss_percent\": %u, \"queue_packets\": %u, \"algorithm\": "
           "\"%s\", \"seeds\": %d",
           first ? "" : ",\n", n->rtt_ms, n->loss_percent, n->queue_packets, names[cc], o->seeds);
  else
    printf("%3u/%u/%-6u %-8s", n->rtt_ms, n->loss_percent, n->queue_packets, names[cc]);
  for (int m = 0; m < MEASURES; m++) {
    const double median = rounds_median(v[m], o->seeds), low = v[m][0], high = v[m][o->seeds - 1];
    char text[64];
    if (o->json)
      printf(", \"%s\": {\"median\": %.3f, \"low\": %.3f, \"high\": %.3f}", measures[m].key, median,
             low, high);
    else
      snprintf(text, sizeof(text), "%.*f (%.*f-%.*f)", measures[m].digits, median,
               measures[m].digits, low, measures[m].digits, high);
    if (!o->json)
      printf(" %19s", text);
  }
  printf(o->json ? "}" : "\n");
  fflush(stdout);
}

int main(int argc, char **argv) {
  static const struct argp_option opts[] = {
    { "seeds", 's', "N", 0, "runs of each, with different chances (default 5)", 0 },
    { "mbit", 'm', "N", 0, "rate of the link in Mbit/s (default 20)", 0 },
    { "json", 'j', NULL, 0, "print JSON", 0 },
    { 0 },
  };
  static const struct argp argp = {
    opts, parse, "[NETWORK...]", "Congestion control on simulated networks.", NULL, NULL, NULL
  };
  static double values[MEASURES][SEEDS_MAX];
  struct options o = { .seeds = 5, .mbit = 20 };
  argp_parse(&argp, argc, argv, 0, NULL, &o);
  rate_bytes_s = (uint64_t)o.mbit * 125000;
  fixed_seed(0);
  pki = pki_new(PKI_P256);
  client_tls = peer_tls(NULL, pki, NULL);
  server_tls = peer_tls(pki, NULL, NULL);
  print_head(&o);
  for (int i = 0; i < o.count; i++) {
    for (enum rn_quic_cc cc = 0; cc < CC_COUNT; cc++) {
      for (int seed = 1; seed <= o.seeds; seed++)
        measure(&o.networks[i], (uint64_t)seed, cc, values);
      print(&o, &o.networks[i], cc, values, i == 0 && cc == 0);
    }
  }
  if (o.json)
    printf("\n]\n");
  rn_quic_tls_free(client_tls);
  rn_quic_tls_free(server_tls);
  pki_free(pki);
  return 0;
}
