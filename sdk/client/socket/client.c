/* sdk/client/socket/client.c */
#include "client/socket/client.h"
#include "client/socket/dev_trust.h"
#include "client/socket/key.h"
#include "client/socket/tls_library.h"
#include "client/socket/udp.h"
#include "quic/backlog.h"
#include "quic/tls/certverify.h"
#include "quic/window.h"
#include "sys/clock.h"
#include "sys/pages.h"
#include "util/err.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <time.h>

#include <openssl/evp.h>

#define SPIN_NS         UINT64_C(50000)
#define RX_MORE         16u   /* fewer datagrams in one read: the queue is empty now */
#define STREAM_SLACK    1024u /* streams whose call is over and whose last packet is on its way */
#define MAX_UDP_PAYLOAD 9168u /* at a node's largest MTU; probes find what the path carries */
#define CATCH_UP_BURSTS 1024u /* more than a socket's buffer holds */
/* The first flight has a key share only for the first group, so it stays one datagram. A server
 * that wants another group asks for it. "?": unless OpenSSL lacks it. */
#define GROUPS "X25519:P-256:P-384:P-521:?X25519MLKEM768"
#define NO_MAPPING                                                                                 \
  "its memory cannot be mapped: see ulimit -v, vm.max_map_count and vm.overcommit_memory"

struct rn_client {
  const struct rn_client_io *io;
  void *io_ctx; /* NULL: not opened */
  struct rn_wheel wheel;
  struct rn_quic_tls *tls;
  /* Of our certificate and of its predecessor, by rn_quic_tls_config.key modulo 2. NULL: none. */
  EVP_PKEY *keys[2];
  struct rn_quic_tls_config tls_config; /* the last one. Its texts are gone, but for these two: */
  char *cipher_suites, *groups;
  struct rn_quic *quic;
  struct rn_rpc_client *rpc;
  void *quic_mem, *rpc_mem;
  size_t quic_bytes, rpc_bytes;
  struct rn_client_events ev;
  void *user;
  uint64_t spin_ns;
  uint64_t busy_at_ns; /* the last time when there was something to do */
  bool behind;         /* the last step left datagrams unread */
  bool stepping;
  bool offer_blocks, defers_idle, trusts_dev;
};

uint64_t rn_client_now(void) {
  struct timespec ts;
  clock_gettime(CLOCK_MONOTONIC, &ts);
  return (uint64_t)ts.tv_sec * RN_NS_PER_S + (uint64_t)ts.tv_nsec;
}

/* ---- events of the endpoint ---- */

static void on_ready(void *app, struct rn_quic_conn *conn) {
  struct rn_client *c = app;
  if (c->ev.ready != NULL)
    c->ev.ready(c->user, conn);
}

static void on_closed(void *app, struct rn_quic_conn *conn, const struct rn_quic_close *why) {
  struct rn_client *c = app;
  if (c->ev.closed != NULL)
    c->ev.closed(c->user, conn, why);
}

static void on_streams(void *app, struct rn_quic_conn *conn) {
  struct rn_client *c = app;
  if (c->ev.streams_available != NULL)
    c->ev.streams_available(c->user, conn);
}

static int on_sign(void *app, const struct rn_quic_sign_req *req) {
  struct rn_client *c = app;
  uint8_t sig[RN_QUIC_SIG_BYTES_MAX];
  size_t bytes = sizeof(sig);
  const int err =
      rn_certverify_sign(c->keys[req->key % 2], req->scheme, req->tbs, req->tbs_bytes, sig, &bytes);
  rn_quic_sign_done(c->quic, rn_quic_now(c->quic), req->job, err, sig, err == RN_OK ? bytes : 0);
  return RN_OK;
}

/* Only datagrams of one flush are joined. The io's own flush would also close sockets. */
static void on_mtu_probe(void *app) {
  struct rn_client *c = app;
  if (c->io == &rn_client_io_udp)
    rn_udp_flush(c->io_ctx);
  else
    c->io->flush(c->io_ctx, rn_quic_now(c->quic));
}

static const struct rn_quic_events events = {
  .conn_ready = on_ready,
  .conn_closed = on_closed,
  .streams_available = on_streams,
  .stream.data = rn_rpc_client_stream_data,
  .stream.reset = rn_rpc_client_stream_reset,
  .stream.writable = rn_rpc_client_stream_writable,
  .stream.closed = rn_rpc_client_stream_closed,
  .sign = on_sign,
  .mtu_probe = on_mtu_probe,
};

/* ---- life ---- */

static void fill_random(void *ctx, uint8_t *out, size_t n) {
  (void)ctx;
  while (n > 0) {
    ssize_t got = getrandom(out, n, 0);
    if (got < 0)
      continue; /* EINTR is all that can happen */
    out += got;
    n -= (size_t)got;
  }
}

void rn_client_defaults(struct rn_client_config *cfg) {
  *cfg = (struct rn_client_config){
    .local = { .family = 4 },
    .groups = GROUPS,
    .conns = 16,
    .calls = 16384,
    .keep_alive_ns = 10 * RN_NS_PER_S,
    .idle_timeout_ns = 30 * RN_NS_PER_S,
    .cc = RN_QUIC_CC_CUBIC,
    .max_body_bytes = 64u << 20,
    .stream_window = 8u << 20,
    .huge_pages = true,
    .max_udp_payload = MAX_UDP_PAYLOAD,
    .spin_ns = SPIN_NS,
  };
}

static void *map_memory(size_t bytes, bool huge_pages) {
  void *p =
      mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (p == MAP_FAILED)
    return NULL;
  madvise(p, bytes, huge_pages ? MADV_HUGEPAGE : MADV_NOHUGEPAGE);
  return p;
}

static void fill_params(const struct rn_client_config *cfg, struct rn_client *c,
                        struct rn_quic_params *p) {
  uint32_t bulk = (uint32_t)(cfg->max_body_bytes / 3500) + 1024;
  *p = (struct rn_quic_params){
    .limits = { .conns = cfg->conns,
                .half_open = cfg->conns,
                .streams = 2 * cfg->calls + STREAM_SLACK,
                .segs = 3 * cfg->calls + STREAM_SLACK,
                .bulk_segs = bulk,
                .sign_jobs = 1, /* a signature is made at once */
                .heap_bytes =
                    ((size_t)64 << 20) + (size_t)cfg->conns * 65536 + (size_t)cfg->calls * 4096 },
    .config = { .cc = cfg->cc,
                .idle_timeout_ns = cfg->idle_timeout_ns,
                .keep_alive_ns = cfg->keep_alive_ns,
                .handshake_timeout_ns = 10 * RN_NS_PER_S,
                .initial_rtt_ns = 20 * RN_NS_PER_MS,
                .max_ack_delay_ns = 5 * RN_NS_PER_MS,
                .conn_window = RN_RPC_CLIENT_WINDOW,
                .stream_window = cfg->stream_window,
                .first_stream_window = cfg->first_stream_window,
                .max_streams_bidi = 100,
                .send_bytes = RN_QUIC_SEND_BYTES,
                .send_bytes_most = RN_QUIC_SEND_BYTES_MOST,
                .max_udp_payload = cfg->max_udp_payload,
                .pmtud = true },
    .wheel = &c->wheel,
    .tls = c->tls,
    .events = &events,
    .app = c,
    .rand = fill_random,
  };
  p->cid.lcore_count = 1;
  fill_random(NULL, p->cid.key, sizeof(p->cid.key));
  fill_random(NULL, p->cid.reset_key, sizeof(p->cid.reset_key));
  fill_random(NULL, p->cid.token_key, sizeof(p->cid.token_key));
}

/* Room for many large answers at a time. This is address space: only what they use takes memory. */
#define BODIES_LEAST (UINT64_C(1) << 30)

static int make_endpoint(struct rn_client *c, const struct rn_client_config *cfg) {
  struct rn_quic_params params;
  fill_params(cfg, c, &params);
  const uint64_t bodies = (uint64_t)cfg->max_body_bytes * 4;
  const struct rn_rpc_client_limits limits = { .calls = cfg->calls,
                                               .unary_bytes = cfg->unary_bytes,
                                               .give_back = rn_sys_give_back,
                                               .body_bytes =
                                                   bodies > BODIES_LEAST ? bodies : BODIES_LEAST };
  c->quic_bytes = rn_quic_footprint(&params.limits);
  c->rpc_bytes = rn_rpc_client_footprint(&limits);
  if (c->quic_bytes == 0 || c->rpc_bytes == 0)
    return RN_ERR_INVAL;
  c->quic_mem = map_memory(c->quic_bytes, cfg->huge_pages);
  c->rpc_mem = map_memory(c->rpc_bytes, cfg->huge_pages);
  if (c->quic_mem == NULL || c->rpc_mem == NULL)
    return RN_ERR_SYS;
  int err = rn_quic_init(c->quic_mem, &params, &c->quic);
  if (err == RN_OK)
    err = rn_rpc_client_init(c->rpc_mem, &limits, cfg->max_body_bytes, &c->wheel, &c->rpc);
  return err;
}

static struct rn_quic_tls_config with_files(const struct rn_client *c,
                                            const struct rn_client_config *cfg) {
  struct rn_quic_tls_config tls = c->tls_config;
  tls.cert_pem = cfg->cert_pem;
  tls.cert_pem_bytes = cfg->cert_pem_bytes;
  tls.ca_pem = cfg->ca_pem;
  tls.ca_pem_bytes = cfg->ca_pem_bytes;
  return tls;
}

int rn_client_renew(struct rn_client *c, const struct rn_client_config *cfg, char *err_text,
                    size_t err_text_bytes) {
  struct rn_quic_tls_config tls = with_files(c, cfg);
  EVP_PKEY *key = NULL;
  int err = cfg->cert_pem != NULL ? rn_client_key(cfg, &key, err_text, err_text_bytes) : RN_OK;
  /* A handshake that has begun still needs the key before. */
  tls.key += key != NULL && EVP_PKEY_eq(key, c->keys[tls.key % 2]) != 1;
  if (err == RN_OK)
    err = rn_quic_tls_prepare(c->tls, &tls, err_text, err_text_bytes);
  if (err != RN_OK) {
    EVP_PKEY_free(key);
    return err;
  }
  (void)rn_quic_tls_use(c->tls);
  if (c->trusts_dev)
    rn_quic_tls_vouch(c->tls, &rn_dev_voucher);
  EVP_PKEY_free(c->keys[tls.key % 2]);
  c->keys[tls.key % 2] = key;
  c->tls_config.key = tls.key;
  return RN_OK;
}

int rn_client_new(const struct rn_client_config *cfg, const struct rn_client_events *ev, void *user,
                  struct rn_client **out, char *err_text, size_t err_text_bytes) {
  struct rn_client *c = calloc(1, sizeof(*c));
  if (c == NULL)
    return RN_ERR_SYS;
  if (ev != NULL)
    c->ev = *ev;
  c->user = user;
  c->spin_ns = cfg->spin_ns;
  rn_wheel_init(&c->wheel, rn_client_now());
  c->io = cfg->io != NULL ? cfg->io : &rn_client_io_udp;
  c->io_ctx = cfg->io != NULL ? cfg->io_ctx : NULL;
  c->cipher_suites = cfg->cipher_suites != NULL ? strdup(cfg->cipher_suites) : NULL;
  c->groups = cfg->groups != NULL ? strdup(cfg->groups) : NULL;
  c->tls_config = (struct rn_quic_tls_config){ .cipher_suites = c->cipher_suites,
                                               .groups = c->groups,
                                               .session_tickets = cfg->resume,
                                               .role = RN_TLS_CLIENT,
                                               .library = rn_client_tls_library() };
  const struct rn_quic_tls_config tls = with_files(c, cfg);
  const bool has_names = (c->cipher_suites != NULL) == (cfg->cipher_suites != NULL) &&
                         (c->groups != NULL) == (cfg->groups != NULL);
  int err = tls.library != NULL && has_names ? RN_OK : RN_ERR_CRYPTO;
  if (err != RN_OK)
    snprintf(err_text, err_text_bytes, "OpenSSL has no memory or thread-local key left");
  else if (cfg->cert_pem != NULL)
    err = rn_client_key(cfg, &c->keys[0], err_text, err_text_bytes);
  if (err == RN_OK)
    err = rn_quic_tls_new(&tls, &c->tls, err_text, err_text_bytes);
  if (err != RN_OK)
    goto fail;
  c->trusts_dev = cfg->trusts_dev;
  if (c->trusts_dev)
    rn_quic_tls_vouch(c->tls, &rn_dev_voucher);
  if (c->io_ctx == NULL) {
    struct rn_udp *udp = NULL;
    err = rn_udp_open(&cfg->local, &udp);
    if (err != RN_OK) {
      snprintf(err_text, err_text_bytes, "UDP socket: %s", strerror(errno));
      goto fail;
    }
    c->io_ctx = udp;
  }
  err = make_endpoint(c, cfg);
  if (err != RN_OK) {
    snprintf(err_text, err_text_bytes, "endpoint: %s",
             err == RN_ERR_SYS ? NO_MAPPING : rn_err_text(err));
    goto fail;
  }
  c->offer_blocks = cfg->offer_blocks;
  c->defers_idle = cfg->defers_idle;
  if (c->io == &rn_client_io_udp)
    rn_udp_tell_mtu(c->io_ctx, c->quic);
  *out = c;
  return RN_OK;
fail:
  rn_client_free(c);
  return err;
}

void rn_client_free(struct rn_client *c) {
  if (c == NULL)
    return;
  if (c->quic != NULL && c->rpc != NULL) {
    rn_quic_close_all(c->quic, rn_client_now(), 0);
    rn_quic_tx(c->quic, rn_client_now(), c->io->sink(c->io_ctx));
    c->io->flush(c->io_ctx, rn_client_now());
    rn_quic_fini(c->quic);
  }
  if (c->quic_mem != NULL)
    munmap(c->quic_mem, c->quic_bytes);
  if (c->rpc_mem != NULL)
    munmap(c->rpc_mem, c->rpc_bytes);
  if (c->io_ctx != NULL)
    c->io->close(c->io_ctx);
  rn_quic_tls_free(c->tls);
  EVP_PKEY_free(c->keys[0]);
  EVP_PKEY_free(c->keys[1]);
  free(c->cipher_suites);
  free(c->groups);
  free(c);
}

int rn_client_connect(struct rn_client *c, const struct rn_addr *to, const char *server_name,
                      struct rn_quic_conn **out) {
  return rn_client_connect_from(c, c->io->local(c->io_ctx), to, server_name, out);
}

int rn_client_connect_from(struct rn_client *c, const struct rn_addr *local,
                           const struct rn_addr *to, const char *server_name,
                           struct rn_quic_conn **out) {
  struct rn_path path = { .local = *local, .remote = *to };
  if (path.local.family == 0)
    path.local.family = to->family;
  /* Within a step (from a timer), use the step's time: ngtcp2 does not allow time to go back. */
  const uint64_t now_ns = c->stepping ? rn_quic_now(c->quic) : rn_client_now();
  const struct rn_quic_dial dial = { .path = &path,
                                     .server_name = server_name,
                                     .offer_blocks = c->offer_blocks,
                                     .defers_idle = c->defers_idle };
  return rn_quic_connect_with(c->quic, now_ns, &dial, out);
}

int rn_client_rebind(struct rn_client *c) {
  return c->io->rebind != NULL ? c->io->rebind(c->io_ctx) : RN_ERR_SYS;
}

/* ---- one turn ---- */

static bool client_receive(struct rn_client *c, uint64_t now_ns) {
  bool any = false;
  c->behind = true;
  for (int i = 0; i < 4; i++) { /* after four bursts it is time to answer */
    const struct rn_dgram *d;
    size_t n = c->io->rx(c->io_ctx, now_ns, &d);
    if (n > 0)
      rn_quic_rx(c->quic, now_ns, d, n);
    c->io->rx_done(c->io_ctx);
    any |= n > 0;
    if (n < RX_MORE) {
      c->behind = false;
      rn_quic_caught_up(c->quic);
      break;
    }
    rn_quic_behind(c->quic, now_ns, n);
  }
  return any;
}

static void wait_for_input(struct rn_client *c, uint64_t wait_ns) {
  uint64_t now_ns = rn_client_now(), at = rn_wheel_next_expiry(&c->wheel);
  uint64_t left = at <= now_ns ? 0 : at - now_ns;
  if (left > wait_ns)
    left = wait_ns;
  if (left < RN_CLIENT_NAP_LEAST_NS)
    return;
  c->io->wait(c->io_ctx, left);
}

static bool receive_at(struct rn_client *c, uint64_t now_ns) {
  c->stepping = true;
  const bool any = client_receive(c, now_ns);
  rn_wheel_fire(&c->wheel, now_ns);
  c->stepping = false;
  return any;
}

static bool send_at(struct rn_client *c, uint64_t now_ns) {
  c->stepping = true;
  const bool any = rn_quic_tx(c->quic, now_ns, c->io->sink(c->io_ctx)) > 0;
  c->io->flush(c->io_ctx, now_ns);
  c->stepping = false;
  return any;
}

bool rn_client_receive(struct rn_client *c) { return receive_at(c, rn_client_now()); }
bool rn_client_send(struct rn_client *c) { return send_at(c, rn_quic_now(c->quic)); }

/* Reads one burst. Time never goes back, and not beyond now_ns. Returns the number of datagrams. */
static size_t receive_waiting(struct rn_client *c, uint64_t now_ns) {
  const struct rn_dgram *d;
  const size_t n = c->io->rx(c->io_ctx, now_ns, &d);
  for (size_t i = 0, end; i < n; i = end) {
    const uint64_t at_ns = c->io->arrived_ns(c->io_ctx, i), last_ns = rn_quic_now(c->quic);
    for (end = i + 1; end < n && c->io->arrived_ns(c->io_ctx, end) == at_ns;)
      end++;
    rn_quic_rx(c->quic,
               at_ns < last_ns  ? last_ns
               : at_ns < now_ns ? at_ns
                                : now_ns,
               d + i, end - i);
  }
  c->io->rx_done(c->io_ctx);
  return n;
}

bool rn_client_catch_up(struct rn_client *c) {
  const uint64_t now_ns = rn_client_now();
  bool any = false;
  c->io->compare_clocks(c->io_ctx, now_ns);
  c->stepping = c->behind = true;
  for (uint32_t i = 0; i < CATCH_UP_BURSTS && c->behind; i++) {
    const size_t n = receive_waiting(c, now_ns);
    any |= n > 0;
    c->behind = n >= RX_MORE;
    if (rn_quic_now(c->quic) == now_ns) /* the others have come after the pause */
      break;
  }
  rn_quic_caught_up(c->quic);
  rn_wheel_fire(&c->wheel, now_ns);
  c->stepping = false;
  return any;
}

bool rn_client_step(struct rn_client *c, uint64_t wait_ns) {
  const uint64_t now_ns = rn_client_now();
  bool busy = receive_at(c, now_ns);
  busy |= send_at(c, now_ns);
  if (busy)
    c->busy_at_ns = now_ns;
  else if (wait_ns > 0 && now_ns - c->busy_at_ns >= c->spin_ns)
    wait_for_input(c, wait_ns);
  return busy;
}

uint64_t rn_client_next_ns(const struct rn_client *c) {
  return rn_quic_tx_pending(c->quic) ? 0 : rn_wheel_next_expiry(&c->wheel);
}

bool rn_client_behind(const struct rn_client *c) { return c->behind; }
struct rn_rpc_client *rn_client_rpc(struct rn_client *c) { return c->rpc; }
struct rn_quic *rn_client_quic(struct rn_client *c) { return c->quic; }
const char *rn_client_refused(const struct rn_client *c) { return rn_quic_tls_refused(c->tls); }
