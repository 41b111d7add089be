/* tests/unit/rpc/resume_world.h: a client that resumes sessions, and servers that share their
 * secret, on links with a round trip of 20 ms. */
#pragma once
#include "rn_test.h"

#include "config/config.h"
#include "harness/rpc_peer.h"
#include "quic/tls/strike.h"

#define MS     UINT64_C(1000000)
#define RTT_NS (20 * MS)

/* HOME and SIBLING are two lcores of one node. STRANGER has another secret. */
enum { HOME, SIBLING, OTHER_NODE, STRANGER, SERVERS };
#define STRIKE_CELLS 64u

struct answer {
  uint32_t done, refused; /* refused: as early data */
  int err;
  size_t len;
  uint64_t at_ns;
};

static struct world {
  struct net *net;
  struct pki *pki;
  const struct pki *ca; /* NULL: pki itself is trusted */
  struct rpc_peer client, servers[SERVERS];
  struct rn_quic_tls_config client_tls, server_tls; /* may be changed before world_start */
  bool client_cert;
  struct rn_quic_tls *tls[SERVERS + 1]; /* the last one is the client's */
  struct rn_strike strikes[SERVERS];
  rn_strike_cell cells[SERVERS][STRIKE_CELLS];
  struct rn_config_method marked;
  struct rn_quic_conn *conn; /* dialled last */
  uint64_t dialled_ns;
  uint16_t port;
  uint32_t runs;  /* of the methods `marked` and `plain`, at all servers */
  char order[64]; /* the first byte of the params of each run */
} w;

static void count_run(struct rn_call *c, const uint8_t *params, size_t len) {
  if (w.runs < sizeof(w.order) - 1)
    w.order[w.runs] = (char)params[0];
  w.runs++;
  rn_call_reply(c, params, len);
}

static const struct rn_handler counted[] = { { .name = "marked", .request = count_run },
                                             { .name = "plain", .request = count_run } };

static inline struct rn_addr host(uint8_t last, uint16_t port) {
  return (struct rn_addr){ .family = 4, .ip = { 10, 0, 0, last }, .port = port };
}

static inline void world_prepare(uint64_t seed) {
  w = (struct world){ .net = net_new(seed),
                      .pki = pki_new(PKI_P256),
                      .client_tls.session_tickets = true,
                      .server_tls.session_tickets = true,
                      .marked = { .name = "marked", .early = true },
                      .port = 40000 };
  rpc_peer_prepare(&w.client, NULL, 1);
  w.client.base.params.limits.conns = 32;
  for (int i = 0; i < SERVERS; i++) {
    struct rpc_peer *s = &w.servers[i];
    rpc_peer_prepare(s, w.pki, i == STRANGER ? 3 : 2);
    s->server_limits.methods = 32;
    s->base.params.config.early_data = true;
    s->base.params.config.address_token_ns = 3600000 * MS;
  }
}

static inline void world_start(void) {
  const struct pki *ca = w.ca != NULL ? w.ca : w.pki;
  for (int i = 0; i < SERVERS; i++) {
    const uint8_t keys[RN_TLS_TICKET_KEY_BYTES] = { i == STRANGER };
    const struct rn_addr at = host((uint8_t)(10 + i), 8080);
    struct rn_quic_tls_config cfg = w.server_tls;
    rn_strike_init(&w.strikes[i], w.cells[i], STRIKE_CELLS,
                   (const uint8_t[RN_STRIKE_HOME_BYTES]){ (uint8_t)i });
    cfg.strike = &w.strikes[i == SIBLING ? HOME : i];
    cfg.ticket_keys = keys;
    w.tls[i] = peer_tls(w.pki, cfg.require_client_cert ? ca : NULL, &cfg);
    rpc_peer_start(&w.servers[i], w.tls[i], w.net, &at);
    w.servers[i].host->link.delay_ns = RTT_NS / 2;
    rn_rpc_server_early(w.servers[i].server, &w.marked, 1);
    for (size_t m = 0; m < 2; m++)
      assert_int_equal(rn_rpc_server_add(w.servers[i].server, &counted[m]), RN_OK);
  }
  const struct rn_addr at = host(1, w.port);
  w.client.base.pki = w.pki;
  w.tls[SERVERS] = peer_tls(w.client_cert ? w.pki : NULL, ca, &w.client_tls);
  rpc_peer_start(&w.client, w.tls[SERVERS], w.net, &at);
  w.client.host->link.delay_ns = RTT_NS / 2;
}

static inline void run_ms(uint64_t ms) { net_run(w.net, net_now(w.net) + ms * MS, NULL, NULL); }

/* Also checks that nothing is left over. */
static inline void world_end(void) {
  rn_quic_close_all(w.client.base.q, net_now(w.net), 0);
  run_ms(60000);
  assert_true(rpc_peer_is_clean(&w.client));
  rpc_peer_stop(&w.client);
  for (int i = 0; i < SERVERS; i++) {
    assert_true(rpc_peer_is_clean(&w.servers[i]));
    rpc_peer_stop(&w.servers[i]);
  }
  for (int i = 0; i <= SERVERS; i++)
    rn_quic_tls_free(w.tls[i]);
  net_free(w.net);
  pki_free(w.pki);
}

static inline const struct rn_quic_stats *stats(int server) {
  return rn_quic_stats(w.servers[server].base.q);
}

static inline void dial_name(int server, const char *name) {
  const struct rn_path path = { .local = host(1, ++w.port),
                                .remote = w.servers[server].host->addr };
  w.dialled_ns = net_now(w.net);
  assert_int_equal(rn_quic_connect(w.client.base.q, w.dialled_ns, &path, name, &w.conn), RN_OK);
}

static inline void dial(int server) { dial_name(server, "localhost"); }

static inline void hang_up(void) {
  rn_quic_conn_close(w.conn, 0);
  run_ms(1000);
}

/* A whole connection. Returns whether it was resumed: then nothing may be signed. */
static inline bool visit(int server) {
  const struct rn_quic_stats before = *stats(server);
  dial(server);
  run_ms(100);
  assert_int_equal(stats(server)->conns_ready, before.conns_ready + 1);
  const bool resumed = stats(server)->conns_resumed > before.conns_resumed;
  assert_int_equal(stats(server)->sign_requests, before.sign_requests + !resumed);
  hang_up();
  return resumed;
}

static inline void on_answer(void *user, struct rn_rpc_client_call *call,
                             const struct rn_rpc_result *r) {
  struct answer *a = user;
  (void)call;
  a->refused += r->err == RN_ERR_AGAIN;
  a->done += r->err != RN_ERR_AGAIN;
  a->err = r->err;
  a->len = r->len;
  a->at_ns = net_now(w.net);
}

static inline void call_bytes(const char *method, const void *params, size_t len,
                              struct answer *a) {
  assert_int_equal(
      rn_rpc_client_call(w.client.client, w.conn, method, params, len, 0, on_answer, a, NULL),
      RN_OK);
}

static inline void call(const char *method, const char *params, struct answer *a) {
  call_bytes(method, params, strlen(params), a);
}

static inline void dial_early(int server) {
  dial(server);
  assert_true(rn_quic_conn_go_early(w.conn));
}

/* Whole round trips from the dial to the answer, which has to be a result. */
static inline uint64_t round_trips(const struct answer *a) {
  assert_int_equal(a->done, 1);
  assert_int_equal(a->err, RN_OK);
  assert_in_range((a->at_ns - w.dialled_ns) % RTT_NS, 0, 2 * MS);
  return (a->at_ns - w.dialled_ns) / RTT_NS;
}

static inline int setup(void **state) { return (void)state, world_prepare(1), world_start(), 0; }
static inline int prepare(void **state) { return (void)state, world_prepare(1), 0; }
static inline int teardown(void **state) { return (void)state, world_end(), 0; }
#define CASE(name)      cmocka_unit_test_setup_teardown(name, setup, teardown)
#define OWN_START(name) cmocka_unit_test_setup_teardown(name, prepare, teardown)
