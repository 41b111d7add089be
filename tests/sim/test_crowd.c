/* tests/sim/test_crowd.c: many clients connect at once, and processor time is the limit.
 *
 * The lcore, its signer and the clients' machine each take time for their work. Datagrams wait in
 * receive queues meanwhile. A client whose handshake fails dials again. The sizes are an eighth of
 * a node's limits and of 3,000 clients. */
#include "rn_cases.h"

#include <inttypes.h>

#include "harness/peer.h"
#include "harness/tap.h"
#include "util/err.h"

#define US        UINT64_C(1000)
#define MS        UINT64_C(1000000)
#define LONGEST   (10000 * MS)
#define HALF_OPEN 128u
#define SIGN_JOBS 32u
#define CLIENTS   375u
#define QUEUE     2048u
#define BURST     32u
#define BYTES     1500u

enum role { SERVER, CROWD, GUEST, FORGER, ROLES }; /* also the last octet of the addresses */

struct machine {
  struct peer peer;
  uint64_t handshake_ns; /* processor time for a handshake; a datagram takes a hundredth */
  uint64_t free_ns;
  uint32_t wanted, dialled;
  uint32_t head, tail;
  struct {
    uint64_t at_ns;
    struct rn_dgram dgram;
    uint8_t bytes[BYTES];
  } queue[QUEUE];
};

static struct {
  struct pki *pki;
  struct machine of[ROLES];
  struct rn_quic_events events;
  uint64_t now_ns, sign_ns, signer_free_ns;
  uint32_t sign_head, sign_tail;
  struct {
    struct rn_quic_sign_req req;
    uint8_t tbs[RN_QUIC_TBS_BYTES_MAX];
  } signs[QUEUE];
  uint8_t out[NET_DGRAM_MAX];
} w;

static const struct rn_quic_stats *stats(enum role r) { return rn_quic_stats(w.of[r].peer.q); }

static uint8_t *reserve(void *ctx, size_t cap) { return (void)ctx, (void)cap, w.out; }

/* The forger has the addresses of the crowd's network, and hears nothing. */
static void commit(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len) {
  (void)ctx;
  struct machine *to = &w.of[path->remote.ip[3]];
  if (len == 0 || to == &w.of[FORGER] || to->head - to->tail == QUEUE)
    return;
  const uint32_t i = to->head++ % QUEUE;
  to->queue[i].at_ns = w.now_ns + MS;
  to->queue[i].dgram =
      (struct rn_dgram){ .data = memcpy(to->queue[i].bytes, w.out, len),
                         .len = (uint32_t)len,
                         .ecn = ecn,
                         .path = { .local = path->remote, .remote = path->local } };
}

static int ask_signer(void *app, const struct rn_quic_sign_req *req) {
  const uint32_t i = w.sign_head++ % QUEUE;
  (void)app;
  w.signs[i].req = *req;
  w.signs[i].req.tbs = memcpy(w.signs[i].tbs, req->tbs, req->tbs_bytes);
  return RN_OK;
}

static void dial(enum role r) {
  struct machine *m = &w.of[r];
  const struct rn_path path = {
    .local = { .family = 4,
               .ip = { 10, 0, r == GUEST, (uint8_t)r },
               .port = (uint16_t)++m->dialled },
    .remote = { .family = 4, .ip = { 10, 1, 0, SERVER }, .port = 8080 },
  };
  struct rn_quic_conn *c;
  assert_int_equal(rn_quic_connect(m->peer.q, w.now_ns, &path, "localhost", &c), RN_OK);
}

/* A server pays when it begins a handshake, and a client when it completes one. */
static uint64_t paid_for(enum role r) {
  return r == SERVER ? stats(r)->conns_accepted : stats(r)->conns_ready;
}

static void turn(enum role r) {
  struct machine *m = &w.of[r];
  const uint64_t before = paid_for(r);
  uint32_t n = 0;
  /* The work of the previous turn is done only now. */
  (void)rn_quic_tx(m->peer.q, w.now_ns, &(struct rn_quic_sink){ reserve, commit, m });
  for (; n < BURST && m->tail != m->head && m->queue[m->tail % QUEUE].at_ns <= w.now_ns; n++)
    rn_quic_rx(m->peer.q, w.now_ns, &m->queue[m->tail++ % QUEUE].dgram, 1);
  (void)rn_wheel_fire(&m->peer.wheel, w.now_ns);
  if (r == SERVER && w.sign_tail != w.sign_head && w.signer_free_ns <= w.now_ns) {
    (void)peer_sign(&m->peer, &w.signs[w.sign_tail++ % QUEUE].req);
    w.signer_free_ns = w.now_ns + w.sign_ns;
  }
  while (r != SERVER && m->dialled - m->peer.closed < m->wanted)
    dial(r);
  m->free_ns = w.now_ns + (paid_for(r) - before) * m->handshake_ns + n * m->handshake_ns / 100;
}

static void step(void) {
  w.now_ns += 100 * US;
  for (enum role r = SERVER; r < ROLES; r++) {
    if (w.of[r].free_ns <= w.now_ns)
      turn(r);
  }
}

static void begin(uint64_t lcore_ns, uint64_t sign_ns, uint64_t client_ns,
                  enum rn_quic_retry retry) {
  memset(&w, 0, sizeof(w));
  tap_begin();
  w.pki = pki_new(PKI_P256);
  for (enum role r = SERVER; r < ROLES; r++) {
    struct peer *p = &w.of[r].peer;
    peer_prepare(p, r == SERVER ? w.pki : NULL, r + 1u);
    p->params.limits.conns = 4096;
    p->params.limits.half_open = r == SERVER ? HALF_OPEN : 4096;
    p->params.limits.sign_jobs = SIGN_JOBS;
    p->params.limits.heap_bytes = 512u << 20;
    p->params.config.initial_rtt_ns = 20 * MS;
    p->params.config.retry = retry;
    if (r == SERVER) {
      w.events = *p->params.events;
      w.events.sign = ask_signer;
      p->params.events = &w.events;
    }
    peer_start(p, NULL, NULL);
  }
  w.of[SERVER].handshake_ns = lcore_ns;
  w.of[CROWD].handshake_ns = client_ns;
  w.sign_ns = sign_ns;
}

static int end(void **state) {
  (void)state;
  const int err = rn_quic_check(w.of[SERVER].peer.q);
  for (enum role r = SERVER; r < ROLES; r++)
    peer_stop(&w.of[r].peer);
  pki_free(w.pki);
  return err;
}

/* All connect within twice what the slowest part needs, and little work is lost. */
static void crowd_connects(uint64_t lcore_ns, uint64_t sign_ns, uint64_t client_ns) {
  begin(lcore_ns, sign_ns, client_ns, RN_QUIC_RETRY_AUTO);
  w.of[CROWD].wanted = CLIENTS;
  while (w.of[SERVER].peer.ready < CLIENTS && w.now_ns < LONGEST)
    step();
  print_message("%" PRIu64 " handshakes begun, %u completed, in %" PRIu64 " ms\n",
                stats(SERVER)->conns_accepted, w.of[SERVER].peer.ready, w.now_ns / MS);
  assert_in_range(stats(SERVER)->conns_accepted, CLIENTS, CLIENTS + CLIENTS / 10);
  assert_in_range(w.now_ns / MS, 0, 2 * CLIENTS * 4);
}

TEST_WITH(the_lcore_is_slow, NULL, end) { crowd_connects(4 * MS, 0, 0); }

TEST_WITH(the_signer_is_slow, NULL, end) { crowd_connects(MS, 4 * MS, 0); }

TEST_WITH(the_clients_are_slow, NULL, end) { crowd_connects(MS, 0, 4 * MS); }

static uint64_t ms_to_connect(enum role r) {
  const uint64_t from_ns = w.now_ns;
  w.of[r].wanted++;
  while (w.of[r].peer.ready < w.of[r].wanted && w.now_ns < LONGEST)
    step();
  return (w.now_ns - from_ns) / MS;
}

/* A dropped Initial would be repeated after 60 ms. */
TEST_WITH(a_crowd_delays_no_other_network, NULL, end) {
  begin(200 * US, 0, 4 * MS, RN_QUIC_RETRY_AUTO);
  w.of[CROWD].wanted = CLIENTS;
  while (stats(SERVER)->drop_half_open == 0 && w.now_ns < LONGEST)
    step();
  for (int i = 0; i < 20; i++)
    assert_in_range(ms_to_connect(GUEST), 1, 59);
  assert_true(stats(SERVER)->ended_half_open > 0);
}

/* Only without Retry can forged Initials fill the table. */
TEST_WITH(forged_handshakes_earn_no_patience, NULL, end) {
  begin(100 * US, 0, 0, RN_QUIC_RETRY_NEVER);
  for (int i = 0; i < 40; i++) {
    w.of[FORGER].wanted += 10;
    assert_in_range(ms_to_connect(CROWD), 1, 59);
  }
  assert_true(stats(SERVER)->ended_half_open > HALF_OPEN);
  assert_int_equal(stats(SERVER)->drop_half_open, 0);
}

TEST_WITH(forged_initials_cannot_keep_the_signer_busy, NULL, end) {
  begin(100 * US, 4 * MS, 0, RN_QUIC_RETRY_AUTO);
  w.of[FORGER].wanted = CLIENTS;
  while (w.now_ns < 300 * MS)
    step();
  assert_in_range(stats(SERVER)->conns_accepted, 1, HALF_OPEN / 2 + 1);
  assert_in_range(ms_to_connect(CROWD), 1, 59);
}
