/* bench/micro/forward_limit.c: the cost of forwarding, without a network. A client, a director and
 * a worker in one thread exchange unary calls over memory; a request has 32 bytes. Measures the
 * time per call that the director needs (endpoint, RPC server, connection pool, forwarder).
 *
 *   forward_limit [--seconds S] [--rounds N] [--idempotent] [--calls N] [OUTSTANDING...]
 *
 * default: 1 16 64 256 outstanding calls, five rounds of 1 s each
 *
 * --calls N: instead, one round of N calls in which time is a counter, so that runs repeat exactly.
 * For bench/guard/run, which counts the instructions of director_counted. */
#include "bench/micro/rounds.h"
#include "bench/wire.h"
#include "harness/director.h"
#include "wire/rpc.h"

#define PARAM_BYTES 4

struct bench {
  struct peer client, worker;
  struct director director;
  struct rn_quic_tls *tls; /* the director's */
  struct rn_quic_events client_events, worker_events;
  struct wire to_director, to_client, from_worker, to_worker;
  struct rn_quic_conn *conn;
  uint32_t outstanding, in_flight;
  uint64_t calls, director_ns, director_rx;
  bool counting; /* turns go through director_counted */
  uint8_t request[RN_WIRE_REQUEST_HEAD_BYTES(4) + PARAM_BYTES];
};

/* ---- client and worker ---- */

static void client_ready(void *app, struct rn_quic_conn *c) { ((struct bench *)app)->conn = c; }

static void client_data(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                        bool fin) {
  struct bench *b = app;
  (void)data;
  rn_quic_stream_consume(s, len);
  if (!fin)
    return;
  if (len != RN_WIRE_RESULT_HEAD_BYTES + PARAM_BYTES + 1)
    abort();
  b->calls++;
  b->in_flight--;
}

static void worker_data(void *app, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                        bool fin) {
  uint8_t answer[1 + RN_WIRE_RESULT_HEAD_BYTES + PARAM_BYTES + 1] = { RN_BLOCK_EMPTY };
  (void)app, (void)data, (void)fin;
  rn_quic_stream_consume(s, len);
  if (len == 0)
    return;
  rn_wire_result_head(answer + 1, 1, PARAM_BYTES);
  if (rn_quic_stream_write(s, answer, sizeof(answer), true) != RN_OK)
    abort();
}

static int worker_sign(void *app, const struct rn_quic_sign_req *req) {
  return peer_sign(&((struct bench *)app)->worker, req);
}

/* ---- turns ---- */

static void client_turn(struct bench *b) {
  uint64_t now = clock_ns();
  wire_receive(&b->to_client, b->client.q, now);
  while (b->conn != NULL && b->in_flight < b->outstanding) {
    struct rn_quic_stream *s;
    if (rn_quic_stream_open(b->conn, &s) != RN_OK)
      break;
    must(rn_quic_stream_write(s, b->request, sizeof(b->request), true), "a request");
    b->in_flight++;
  }
  wire_send(&b->to_director, b->client.q, now);
}

static void worker_turn(struct bench *b) {
  uint64_t now = clock_ns();
  wire_receive(&b->to_worker, b->worker.q, now);
  wire_send(&b->from_worker, b->worker.q, now);
}

/* Put each datagram of the director into the wire to its destination. The destination is known only
 * at commit. So the director writes each datagram into the wire to the client, and commit copies
 * those for the worker (127.0.0.3) to the other wire. */
static struct wire *open_wire;
static uint8_t *reserve(void *ctx, size_t cap) {
  struct bench *b = ctx;
  if (b->to_client.count == WIRE_QUEUE_MAX || b->to_worker.count == WIRE_QUEUE_MAX)
    return NULL;
  open_wire = &b->to_client;
  return wire_reserve(open_wire, cap);
}
static void commit(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len) {
  struct bench *b = ctx;
  if (len > 0 && path->remote.ip[3] == 3) {
    memcpy(wire_reserve(&b->to_worker, len), wire_reserve(open_wire, len), len);
    open_wire = &b->to_worker;
  }
  wire_commit(open_wire, path, ecn, len);
}

static void director_turn(struct bench *b) {
  const struct rn_quic_sink sink = { .reserve = reserve, .commit = commit, .ctx = b };
  struct rn_quic *q = b->director.base.q;
  uint64_t now = clock_ns();
  b->director_rx += wire_receive(&b->to_director, q, now);
  b->director_rx += wire_receive(&b->from_worker, q, now);
  rn_quic_tx(q, now, &sink);
  b->director_ns += clock_ns() - now;
}

/* bench/guard/run counts by this function's name, so it must not be inlined or cloned. */
#ifdef __clang__
__attribute__((noinline)) /* clang has no noipa */
#else
__attribute__((noipa))
#endif
void director_counted(struct bench *b);
void director_counted(struct bench *b) { director_turn(b); }

static void turns(struct bench *b, uint64_t until_ns, uint64_t until_calls) {
  void (*const director)(struct bench *) = b->counting ? director_counted : director_turn;
  while (clock_ns() < until_ns && b->calls < until_calls) {
    client_turn(b);
    director(b);
    worker_turn(b);
    director(b);
  }
}

/* ---- runs ---- */

static void set_limits(struct rn_quic_params *p) {
  p->limits.streams = 20000;
  p->limits.segs = 40000;
  p->config.max_streams_bidi = 10000;
  p->config.conn_window = 16u << 20;
}

static void start_peer(struct peer *p, const struct pki *pki, uint64_t seed,
                       const struct rn_quic_events *events, void *app) {
  peer_prepare(p, pki, seed);
  set_limits(&p->params);
  p->params.config.accept_blocks = true;
  p->params.events = events;
  p->params.app = app;
  peer_start(p, NULL, NULL);
}

static void start_director(struct bench *b, const struct pki *pki, bool idempotent) {
  struct director *d = &b->director;
  director_prepare(d, pki, 2);
  set_limits(&d->base.params);
  d->server_limits.calls = d->forward_params.limits.calls = d->pool_params.config.waiters = 4096;
  d->pool_params.config.offer_blocks = true; /* the client speaks h3, as the Rust crate does */
  d->workers[0] = (struct director_worker){ .addr = b->to_worker.seen_as.local, .there = true };
  d->routes[0] =
      (struct director_route){ .prefix = "echo",
                               .cfg = { .idempotent = idempotent, .timeout_ns = 30000000000u },
                               .r = { .tries = idempotent ? 3 : 1 } };
  b->tls = peer_tls(pki, NULL, NULL);
  director_start(d, b->tls, b->tls, NULL, &b->to_director.seen_as.local);
}

static struct bench *bench_new(const struct pki *pki, uint32_t outstanding, bool idempotent) {
  struct bench *b = aligned_alloc(64, (sizeof(*b) + 63) & ~(size_t)63);
  memset(b, 0, sizeof(*b));
  b->outstanding = outstanding;
  rn_wire_request_head(b->request, 1, "echo", 4, PARAM_BYTES);
  wire_pair(&b->to_director, &b->to_client);
  const struct rn_addr director = b->to_director.seen_as.local,
                       worker = { .ip = { 127, 0, 0, 3 }, .port = 8080, .family = 4 };
  b->to_worker.seen_as = (struct rn_path){ .local = worker, .remote = director };
  b->from_worker.seen_as = (struct rn_path){ .local = director, .remote = worker };
  b->client_events = b->worker_events = quiet_events();
  b->client_events.conn_ready = client_ready;
  b->client_events.stream.data = client_data;
  b->worker_events.stream.data = worker_data;
  b->worker_events.sign = worker_sign;
  start_peer(&b->client, NULL, 1, &b->client_events, b);
  start_peer(&b->worker, pki, 3, &b->worker_events, b);
  start_director(b, pki, idempotent);
  struct rn_quic_conn *c;
  must(rn_quic_connect(b->client.q, clock_ns(), &b->to_client.seen_as, "localhost", &c), "dial");
  return b;
}

static void bench_free(struct bench *b) {
  peer_stop(&b->client);
  director_stop(&b->director);
  peer_stop(&b->worker);
  rn_quic_tls_free(b->tls);
  free(b);
}

struct options {
  struct rounds r;
  bool idempotent;
};

static double run_once(const struct pki *pki, const struct options *o, uint32_t outstanding,
                       double *per_dgram) {
  struct bench *b = bench_new(pki, outstanding, o->idempotent);
  const uint64_t calls = o->r.calls;
  turns(b, clock_ns() + 300000000u, calls != 0 ? calls / 2 : UINT64_MAX); /* warm up */
  b->calls = b->director_ns = b->director_rx = 0;
  b->counting = calls != 0;
  turns(b, calls != 0 ? UINT64_MAX : clock_ns() + (uint64_t)(o->r.seconds * 1e9),
        calls != 0 ? calls : UINT64_MAX);
  double ns = (double)b->director_ns / (double)b->calls;
  *per_dgram = (double)b->calls / (double)b->director_rx;
  bench_free(b);
  return ns;
}

static error_t parse(int key, char *arg, struct argp_state *state) {
  struct options *o = state->input;
  (void)arg;
  switch (key) {
  case ARGP_KEY_INIT:
    state->child_inputs[0] = &o->r;
    return 0;
  case 'i':
    o->idempotent = true;
    return 0;
  default:
    return ARGP_ERR_UNKNOWN;
  }
}

int main(int argc, char **argv) {
  static const struct argp_option opts[] = {
    { "idempotent", 'i', NULL, 0, "calls that may be made again: the request is kept", 0 },
    { 0 },
  };
  static const struct argp rounds_argp = { .options = rounds_options, .parser = rounds_parse };
  static const struct argp_child children[] = { { &rounds_argp, 0, NULL, 0 }, { 0 } };
  static const struct argp argp = {
    opts, parse, "[OUTSTANDING...]", "Director's time per forwarded call, in memory.", children,
    NULL, NULL
  };
  struct options o = { 0 };
  argp_parse(&argp, argc, argv, 0, NULL, &o);
  struct pki *pki = pki_new(PKI_P256);
  for (int i = 0; i < o.r.count; i++) {
    double ns[ROUNDS_MAX], per_dgram = 0;
    for (int r = 0; r < o.r.rounds; r++)
      ns[r] = run_once(pki, &o, o.r.outstanding[i], &per_dgram);
    rounds_print(&o.r, i, ns, per_dgram);
  }
  pki_free(pki);
  return 0;
}
