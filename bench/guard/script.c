/* bench/guard/script.c: a fixed amount of work. bench/guard/run counts the instructions that it
 * takes. A client and a server run in one thread, over memory. The clock is a counter and the seeds
 * are constants, so that runs repeat exactly. Only OpenSSL's own random numbers (key shares,
 * signatures) vary.
 *
 *   script NAME SIDE [TIMES]    prints how many calls, items or handshakes were counted
 *
 * TIMES: repeats the work, for tools/pgo.
 *
 * Only code inside guard_counted is counted: the endpoint and the RPC layer of SIDE, after a
 * warm-up. Signing is not included: in a node another process does it. */
#include "bench/pair.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CALL_BYTES 32
#define KILO_BYTES 1000
#define BULK_BYTES 100000
#define TURN_NS    UINT64_C(10000)
#define MS         UINT64_C(1000000)

struct world {
  struct pair pair;
  struct rn_rpc_client_call *stream;
  uint64_t now_ns, done;
  uint32_t outstanding, in_flight, call_bytes;
  bool counting, count_server;
  const struct rn_context *context; /* NULL: the ALPN name is h3 */
};

/* ---- calls ---- */

static uint8_t payload[BULK_BYTES] = { 1, 2, 3 };

static void call_done(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  struct world *w = user;
  (void)call;
  if (r->err != RN_OK || r->len != w->call_bytes)
    errx(1, "%s", r->text);
  w->done++;
  w->in_flight--;
}

static void stream_item(void *user, struct rn_rpc_client_call *call, const uint8_t *data,
                        size_t len) {
  struct world *w = user;
  (void)call, (void)data;
  if (len != CALL_BYTES)
    errx(1, "an item of another length");
  w->done++;
  w->in_flight--;
}

static void stream_done(void *user, struct rn_rpc_client_call *call,
                        const struct rn_rpc_result *r) {
  (void)user, (void)call;
  errx(1, "%s", r->err == RN_OK ? "the stream ended" : r->text);
}

static void top_up_calls(struct world *w) {
  const struct rn_quic_loan params = { .data = payload, .len = w->call_bytes };
  for (; w->in_flight < w->outstanding; w->in_flight++)
    must(rn_rpc_client_call_lent(w->pair.client.client, w->pair.client.base.conn, "echo", &params,
                                 30000 * MS, call_done, w, NULL),
         "a call was refused");
}

static void top_up_with_context(struct world *w) {
  const struct rn_quic_loan params = { .data = payload, .len = w->call_bytes };
  for (; w->in_flight < w->outstanding; w->in_flight++)
    must(rn_rpc_client_call_with(w->pair.client.client, w->pair.client.base.conn, "echo",
                                 w->context, &params, 30000 * MS, call_done, w, NULL),
         "a call was refused");
}

/* A deadline, a trace, and two entries whose keys and values have 100 bytes. */
static const struct rn_context *full_context(void) {
  static uint8_t fields[128];
  static struct rn_context x = { .has = RN_HAS(TIME_LEFT) | RN_HAS(TRACE) | RN_HAS(METADATA),
                                 .time_left_ns = 30000 * MS,
                                 .trace = { .trace_id = { 1 }, .span_id = { 2 }, .flags = 1 },
                                 .fields.data = fields };
  must(rn_metadata_add(fields, sizeof(fields), &x.fields.len, "authorization", payload, 61),
       "entry");
  must(rn_metadata_add(fields, sizeof(fields), &x.fields.len, "request-id", payload, 16), "entry");
  return &x;
}

static void top_up_stream(struct world *w) {
  static const struct rn_rpc_stream_events events = { .item = stream_item, .done = stream_done };
  if (w->stream == NULL)
    must(rn_rpc_client_stream(w->pair.client.client, w->pair.client.base.conn, "echo_stream",
                              30000 * MS, &events, w, &w->stream),
         "the stream was refused");
  for (; w->in_flight < w->outstanding; w->in_flight++) {
    if (rn_rpc_client_send(w->stream, payload, CALL_BYTES) != RN_OK)
      break;
  }
}

/* ---- turns ---- */

static void client_turn(struct world *w) {
  wire_receive(&w->pair.to_client, w->pair.client.base.q, w->now_ns);
  wire_send(&w->pair.to_server, w->pair.client.base.q, w->now_ns);
}

static void server_turn(struct world *w) {
  wire_receive(&w->pair.to_server, w->pair.server.base.q, w->now_ns);
  wire_send(&w->pair.to_client, w->pair.server.base.q, w->now_ns);
}

/* bench/guard/run counts by this function's name, so it must not be inlined, cloned or nested. */
#ifdef __clang__
#define GUARD_OPAQUE __attribute__((noinline)) /* clang has no noipa */
#else
#define GUARD_OPAQUE __attribute__((noipa))
#endif
GUARD_OPAQUE void guard_counted(void (*work)(struct world *), struct world *w);
void guard_counted(void (*work)(struct world *), struct world *w) { work(w); }

static void do_work(void (*work)(struct world *), struct world *w, bool of_server) {
  if (w->counting && w->count_server == of_server)
    guard_counted(work, w);
  else
    work(w);
}

static uint8_t signature[RN_QUIC_SIG_BYTES_MAX];
static size_t signature_bytes;

static void signed_turn(struct world *w) {
  rn_quic_sign_done(w->pair.server.base.q, w->now_ns, w->pair.server.base.sign_job, RN_OK,
                    signature, signature_bytes);
  server_turn(w);
}

static void turn(struct world *w, void (*app)(struct world *)) {
  struct peer *server = &w->pair.server.base;
  w->now_ns += TURN_NS;
  if (app != NULL)
    do_work(app, w, false);
  do_work(client_turn, w, false);
  do_work(server_turn, w, true);
  if (server->sign_tbs_bytes == 0)
    return;
  signature_bytes = pki_sign(server->pki, server->sign_scheme, server->sign_tbs,
                             server->sign_tbs_bytes, signature, sizeof(signature));
  server->sign_tbs_bytes = 0;
  do_work(signed_turn, w, true);
}

static void connect_one(struct world *w) {
  const struct rn_quic_dial dial = { .path = &w->pair.to_client.seen_as,
                                     .server_name = "localhost",
                                     .offer_blocks = w->context != NULL };
  struct rn_quic_conn *c;
  must(rn_quic_connect_with(w->pair.client.base.q, w->now_ns, &dial, &c), "cannot connect");
}

static void close_one(struct world *w) { rn_quic_conn_close(w->pair.client.base.conn, 0); }

static bool is_connected(const struct world *w) {
  if (w->pair.client.base.closed > 0 && w->pair.client.base.why.kind != RN_QUIC_CLOSE_LOCAL)
    errx(1, "the connection was lost");
  return w->pair.client.base.conn != NULL;
}

/* ---- scripts ---- */

/* Makes `count` calls, with w->outstanding of them in flight. */
static uint64_t run_calls(struct world *w, void (*app)(struct world *), uint64_t warmup,
                          uint64_t count) {
  connect_one(w);
  while (!is_connected(w))
    turn(w, NULL);
  if (rn_quic_conn_has_blocks(w->pair.client.base.conn) != (w->context != NULL))
    errx(1, "the other ALPN name was chosen");
  while (w->done < warmup)
    turn(w, app);
  uint64_t before = w->done;
  w->counting = true;
  while (w->done < before + count)
    turn(w, app);
  return w->done - before;
}

/* Makes handshakes, each from the first Initial to the last datagram after its close. */
static uint64_t run_handshakes(struct world *w, uint64_t warmup, uint64_t count) {
  for (uint64_t i = 0; i < warmup + count; i++) {
    w->counting = i >= warmup;
    do_work(connect_one, w, false);
    while (!is_connected(w))
      turn(w, NULL);
    for (int k = 0; k < 10; k++)
      turn(w, NULL);
    do_work(close_one, w, false);
    while (is_connected(w))
      turn(w, NULL);
    turn(w, NULL);
  }
  return count;
}

int main(int argc, char **argv) {
  const uint64_t times = argc == 4 ? strtoull(argv[3], NULL, 10) : 1;
  if (argc < 3 || argc > 4 || times == 0 ||
      (strcmp(argv[2], "server") != 0 && strcmp(argv[2], "client") != 0)) {
    fprintf(stderr, "usage: script unary_1|unary_64|empty_64|context_64|kilo_16|bulk_16|"
                    "stream_256|handshake server|client [TIMES]\n");
    return 2;
  }
  struct pki *pki = pki_new(PKI_P256); /* freed by the exit of the process */
  struct world *w = region_new((sizeof(*w) + 63) & ~(size_t)63);
  w->now_ns = 1000 * MS;
  pair_prepare(&w->pair, pki);
  w->pair.server.base.defer_sign = true; /* in a node another process signs */
  pair_start(&w->pair, pki);
  w->count_server = argv[2][0] == 's';
  w->call_bytes = strcmp(argv[1], "bulk_16") == 0   ? BULK_BYTES
                  : strcmp(argv[1], "kilo_16") == 0 ? KILO_BYTES
                                                    : CALL_BYTES;
  static const struct rn_context empty;
  w->context = strcmp(argv[1], "context_64") == 0 ? full_context()
               : strcmp(argv[1], "empty_64") == 0 ? &empty
                                                  : NULL;
  uint64_t counted = 0;
  if (w->context != NULL)
    w->outstanding = 64, counted = run_calls(w, top_up_with_context, 6400, times * 12800);
  else if (strcmp(argv[1], "unary_1") == 0)
    w->outstanding = 1, counted = run_calls(w, top_up_calls, 500, times * 2000);
  else if (strcmp(argv[1], "unary_64") == 0)
    w->outstanding = 64, counted = run_calls(w, top_up_calls, 6400, times * 12800);
  else if (strcmp(argv[1], "kilo_16") == 0)
    w->outstanding = 16, counted = run_calls(w, top_up_calls, 480, times * 1600);
  else if (strcmp(argv[1], "bulk_16") == 0)
    w->outstanding = 16, counted = run_calls(w, top_up_calls, 64, times * 160);
  else if (strcmp(argv[1], "stream_256") == 0)
    w->outstanding = 256, counted = run_calls(w, top_up_stream, 25600, times * 51200);
  else if (strcmp(argv[1], "handshake") == 0)
    counted = run_handshakes(w, 4, times * 40);
  else
    errx(1, "no such script");
  printf("%" PRIu64 "\n", counted);
  return 0;
}
