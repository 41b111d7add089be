/* bench/micro/path/clients.c */
#include "bench/micro/path/clients.h"

#include <string.h>

#include "bench/micro/path/machine.h"
#include "bench/wire.h"
#include "sys/clock.h"
#include "util/layout.h"

#define ADDRESSES   250u
#define FIRST_PORT  10000u
#define NEIGHBOURS  4096u
#define DIALS       4u /* at a time */
#define DEADLINE_NS (30 * RN_NS_PER_S)

struct client {
  struct clients *all;
  struct rn_quic_conn *conn;
  uint32_t open;
  bool is_due;
};

/* ---- calls ---- */

static void make_due(struct client *one) {
  if (!one->is_due)
    one->all->due[one->all->due_count++] = one;
  one->is_due = true;
}

static void on_answer(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  struct client *one = user;
  struct clients *c = one->all;
  (void)call;
  if (r->err != RN_OK)
    errx(1, "a call has failed: %s", r->text);
  if (r->len != c->bytes || (r->len > 0 && memcmp(r->data, c->params, r->len) != 0))
    errx(1, "an answer differs from its request");
  c->answered++;
  c->open--;
  one->open--;
  if (c->every_ns == 0)
    make_due(one);
}

static void make_calls(struct clients *c, struct client *one) {
  static const struct rn_context context = { .has = RN_HAS(TIME_LEFT),
                                             .time_left_ns = DEADLINE_NS };
  const struct rn_quic_loan params = { .data = c->params, .len = c->bytes };
  for (; one->open < c->outstanding; one->open++, c->open++)
    must(rn_rpc_client_call_with(c->peer.client, one->conn, c->method, &context, &params,
                                 DEADLINE_NS, on_answer, one, NULL),
         "a call cannot be made");
  one->is_due = false;
}

void clients_call(struct clients *c, uint32_t outstanding, uint32_t bytes) {
  c->outstanding = outstanding;
  c->bytes = bytes;
  c->waking_ns = machine_now_ns();
  for (uint32_t i = 0; c->every_ns == 0 && i < c->count; i++)
    make_due(&c->all[i]);
}

static void wake(struct clients *c, uint64_t now_ns) {
  for (; c->waking_ns <= now_ns; c->waking_ns += c->every_ns / c->count) {
    make_due(&c->all[c->waking_idx]);
    c->waking_idx = (c->waking_idx + 1) % c->count;
  }
}

/* ---- turns ---- */

static void on_ready(void *user, struct rn_quic_conn *conn) {
  struct clients *c = user;
  c->all[c->ready++] = (struct client){ .all = c, .conn = conn };
}

static void dial(struct clients *c, uint32_t idx) {
  const struct rn_path path = { .local = lan_addr(c->host_idx, idx % ADDRESSES,
                                                  FIRST_PORT + idx / ADDRESSES),
                                .remote = c->server };
  const struct rn_quic_dial how = { .path = &path,
                                    .server_name = "localhost",
                                    .offer_blocks = true };
  struct rn_quic_conn *conn;
  must(rn_quic_connect_with(c->peer.base.q, machine_now_ns(), &how, &conn), "dial");
}

void clients_turn(struct clients *c) {
  const uint64_t now_ns = machine_now_ns();
  struct rn_quic *q = c->peer.base.q;
  do {
    const struct rn_dgram *dgrams;
    size_t frames;
    const size_t count = rn_link_rx(c->link, now_ns, &dgrams, &frames);
    rn_quic_rx(q, now_ns, dgrams, count);
    rn_link_rx_done(c->link);
  } while (lan_has_frames(c->host, 0));
  if (rn_wheel_next_expiry(rn_quic_wheel(q)) <= now_ns)
    rn_wheel_fire(rn_quic_wheel(q), now_ns);
  if (c->peer.base.closed > 0)
    errx(1, "a client has lost its connection");
  while (c->dialled < c->count && c->dialled < c->ready + DIALS)
    dial(c, c->dialled++);
  if (c->every_ns != 0 && c->outstanding > 0)
    wake(c, now_ns);
  for (uint32_t i = 0; i < c->due_count; i++)
    make_calls(c, c->due[i]);
  c->due_count = 0;
  while (rn_quic_tx_pending(q) && rn_quic_tx(q, now_ns, rn_link_sink(c->link)) > 0)
    continue;
  rn_link_flush(c->link, now_ns);
}

/* ---- the start ---- */

static void make_link(struct clients *c) {
  struct rn_link_config cfg = { .port = &c->host->port,
                                .nif = { .mtu = c->host->port.info.mtu,
                                         .udp_port = FIRST_PORT,
                                         .udp_ports = UINT64_MAX,
                                         .owned = true,
                                         .addr_count = ADDRESSES },
                                .neighbours = NEIGHBOURS,
                                .port_stats = &c->stats.port,
                                .net_stats = &c->stats.net };
  memcpy(cfg.nif.mac, c->host->port.info.mac, sizeof(cfg.nif.mac));
  for (uint32_t i = 0; i < ADDRESSES; i++)
    cfg.nif.addrs[i] =
        (struct rn_net_addr){ .addr = lan_addr(c->host_idx, i, 0), .prefix_bits = LAN_PREFIX_BITS };
  rn_net_index(&cfg.nif);
  must(rn_link_init(region_new(rn_link_footprint(NEIGHBOURS)), &cfg, &c->link), "a link");
}

static void make_endpoint(struct clients *c) {
  struct rpc_peer *p = &c->peer;
  rpc_peer_prepare(p, NULL, 3);
  p->base.params.limits = (struct rn_quic_limits){ .conns = c->count + DIALS,
                                                   .half_open = DIALS,
                                                   .sign_jobs = 1,
                                                   .streams = 4 * CLIENTS_CALLS_MAX,
                                                   .segs = 16 * CLIENTS_CALLS_MAX,
                                                   .bulk_segs = CLIENTS_CALLS_MAX,
                                                   .heap_bytes = 1u << 30 };
  p->base.params.config.conn_window = p->base.params.config.stream_window = RN_RPC_CLIENT_WINDOW;
  p->base.params.config.first_stream_window = RN_RPC_CLIENT_FIRST_WINDOW;
  p->base.params.config.pack_after_ns = 0;
  p->base.params.config.pmtud = true;
  p->client_limits =
      (struct rn_rpc_client_limits){ .calls = 2 * CLIENTS_CALLS_MAX, .body_bytes = 1u << 30 };
  p->max_response_bytes = 2 * (size_t)CLIENTS_BYTES_MAX;
  p->ready = on_ready;
  p->user = c;
  rpc_peer_start(p, peer_tls(NULL, NULL, NULL), NULL, NULL);
}

struct clients *clients_new(uint32_t host_idx, uint32_t count, const struct rn_addr *server,
                            const char *method) {
  struct clients *c = region_new(rn_round64(sizeof(*c)));
  c->count = count;
  c->method = method;
  c->host_idx = host_idx;
  c->host = lan_host(host_idx);
  c->server = *server;
  c->all = region_new(rn_round64(count * sizeof(struct client)));
  c->due = (struct client **)region_new(rn_round64(count * sizeof(struct client *)));
  for (uint32_t i = 0; i < CLIENTS_BYTES_MAX; i++)
    c->params[i] = (uint8_t)(i + (i >> 8));
  make_link(c);
  make_endpoint(c);
  return c;
}
