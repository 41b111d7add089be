/* bench/micro/quic_limit.c: the limit that QUIC and TLS alone set. Two endpoints in one thread
 * exchange 32-byte calls, one stream each, over memory. Measures the time per call that the
 * server's endpoint needs. There is no network, no RPC parsing, and no handler but an echo.
 *
 *   quic_limit [--seconds S] [--rounds N] [--calls N] [--json] [OUTSTANDING...]
 *
 * default: 1 16 64 256 outstanding calls, five rounds of 1 s each */
#include "bench/micro/rounds.h"
#include "bench/wire.h"
#include "harness/peer.h"

#define CALL_BYTES 32

struct bench {
  struct peer client, server;
  struct rn_quic_events client_events, server_events;
  struct wire to_server, to_client;
  uint32_t outstanding, in_flight;
  uint64_t calls, server_ns, server_rx;
  struct rn_quic_conn *conn;
};

/* ---- applications ---- */

static void client_ready(void *app, struct rn_quic_conn *c) { ((struct bench *)app)->conn = c; }

static void server_data(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                        bool fin) {
  (void)app;
  if (len != 0 && rn_quic_stream_write(s, data, len, true) != RN_OK)
    abort();
  rn_quic_stream_consume(s, len);
  (void)fin;
}

static void client_data(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                        bool fin) {
  struct bench *b = app;
  (void)data;
  rn_quic_stream_consume(s, len);
  if (fin) {
    b->calls++;
    b->in_flight--;
  }
}

static int sign(void *app, const struct rn_quic_sign_req *req) {
  return peer_sign(&((struct bench *)app)->server, req);
}

/* ---- turns ---- */

static void client_turn(struct bench *b) {
  uint64_t now = clock_ns();
  wire_receive(&b->to_client, b->client.q, now);
  while (b->conn != NULL && b->in_flight < b->outstanding) {
    static const uint8_t payload[CALL_BYTES] = { 1 };
    struct rn_quic_stream *s;
    if (rn_quic_stream_open(b->conn, &s) != RN_OK)
      break;
    if (rn_quic_stream_write(s, payload, sizeof(payload), true) != RN_OK)
      abort();
    b->in_flight++;
  }
  wire_send(&b->to_server, b->client.q, now);
}

static void server_turn(struct bench *b) {
  uint64_t now = clock_ns();
  b->server_rx += wire_receive(&b->to_server, b->server.q, now);
  wire_send(&b->to_client, b->server.q, now);
  b->server_ns += clock_ns() - now;
}

/* ---- runs ---- */

static struct bench *bench_new(const struct pki *pki, uint32_t outstanding) {
  struct bench *b = aligned_alloc(64, (sizeof(*b) + 63) & ~(size_t)63);
  memset(b, 0, sizeof(*b));
  b->outstanding = outstanding;
  peer_prepare(&b->server, pki, 1);
  peer_prepare(&b->client, NULL, 2);
  b->client_events = b->server_events = quiet_events();
  b->client_events.conn_ready = client_ready;
  b->client_events.stream.data = client_data;
  b->server_events.stream.data = server_data;
  b->server_events.sign = sign;
  b->server.params.events = &b->server_events;
  b->client.params.events = &b->client_events;
  b->server.params.app = b->client.params.app = b;
  b->server.params.config.max_streams_bidi = 10000;
  b->server.params.config.conn_window = b->client.params.config.conn_window = 16u << 20;
  peer_start(&b->server, NULL, NULL);
  peer_start(&b->client, pki, NULL);
  wire_pair(&b->to_server, &b->to_client);
  struct rn_quic_conn *c;
  if (rn_quic_connect(b->client.q, clock_ns(), &b->to_client.seen_as, "localhost", &c) != RN_OK)
    abort();
  return b;
}

static void bench_free(struct bench *b) {
  peer_stop(&b->client);
  peer_stop(&b->server);
  free(b);
}

static void turns(struct bench *b, uint64_t until_ns, uint64_t until_calls) {
  while (clock_ns() < until_ns && b->calls < until_calls) {
    client_turn(b);
    server_turn(b);
  }
}

static double run_once(const struct pki *pki, const struct rounds *o, uint32_t outstanding,
                       double *rx_per_dgram) {
  struct bench *b = bench_new(pki, outstanding);
  /* warm up: handshake, congestion window */
  turns(b, clock_ns() + 300000000u, o->calls != 0 ? 1 : UINT64_MAX);
  b->calls = b->server_ns = b->server_rx = 0;
  turns(b, o->calls != 0 ? UINT64_MAX : clock_ns() + (uint64_t)(o->seconds * 1e9),
        o->calls != 0 ? o->calls : UINT64_MAX);
  double ns = (double)b->server_ns / (double)b->calls;
  *rx_per_dgram = (double)b->calls / (double)b->server_rx;
  bench_free(b);
  return ns;
}

int main(int argc, char **argv) {
  static const struct argp argp = { .options = rounds_options,
                                    .parser = rounds_parse,
                                    .args_doc = "[OUTSTANDING...]",
                                    .doc =
                                        "Server time per call of QUIC and TLS alone, in memory." };
  struct rounds o;
  argp_parse(&argp, argc, argv, 0, NULL, &o);
  struct pki *pki = pki_new(PKI_P256);
  for (int i = 0; i < o.count; i++) {
    double ns[ROUNDS_MAX], per_dgram = 0;
    for (int r = 0; r < o.rounds; r++)
      ns[r] = run_once(pki, &o, o.outstanding[i], &per_dgram);
    rounds_print(&o, i, ns, per_dgram);
  }
  pki_free(pki);
  return 0;
}
