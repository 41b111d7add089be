/* How much of OpenSSL's memory connections take: little once their handshake is confirmed, and
 * nothing when they are gone. This is a program of its own, because OpenSSL accepts an allocator
 * only before its first allocation. */
#include "rn_test.h"

#include <openssl/crypto.h>

#include "endpoint_world.h"

#define CONNS 32

static size_t in_use;

/* Each block has a header that holds its size. */
#define HEAD 16

static void *track(void *raw, size_t bytes) {
  if (raw == NULL)
    return NULL;
  memcpy(raw, &bytes, sizeof(bytes));
  in_use += bytes;
  return (char *)raw + HEAD;
}

static void *untrack(void *p) {
  size_t bytes;
  void *raw = (char *)p - HEAD;
  memcpy(&bytes, raw, sizeof(bytes));
  in_use -= bytes;
  return raw;
}

static void *count_malloc(size_t bytes, const char *file, int line) {
  (void)file, (void)line;
  return track(malloc(bytes + HEAD), bytes);
}

static void count_free(void *p, const char *file, int line) {
  (void)file, (void)line;
  if (p != NULL)
    free(untrack(p));
}

static void *count_realloc(void *p, size_t bytes, const char *file, int line) {
  if (p == NULL)
    return count_malloc(bytes, file, line);
  if (bytes == 0) {
    count_free(p, file, line);
    return NULL;
  }
  return track(realloc(untrack(p), bytes + HEAD), bytes);
}

static bool all_ready(void *arg) {
  const struct world *w = arg;
  return w->client.ready == CONNS && w->server.ready == CONNS;
}

static void start(struct world *w, const struct rn_quic_tls_config *server_tls) {
  world_prepare_seeded(w, PKI_P256, 1, 41);
  w->server.params.config.idle_timeout_ns = w->client.params.config.idle_timeout_ns = 0;
  w->server_tls = server_tls;
  world_start(w);
  w->client_host->link.delay_ns = w->server_host->link.delay_ns = MS;
}

static void dial(struct world *w, uint32_t count, bool (*done)(void *)) {
  for (uint32_t i = 0; i < count; i++) {
    world_dial(w);
    w->path.local.port++;
    run_ms(w, 20, NULL);
  }
  assert_true(run_ms(w, 2000, done));
}

static void echo(struct world *w) {
  uint64_t before = w->client.bytes;
  call(w, "update", 6);
  run_ms(w, 1000, NULL);
  assert_int_equal(w->client.bytes, before + 6);
}

/* Makes a call first, during which the next keys are prepared. */
static void update(struct world *w, struct rn_quic_conn *c) {
  echo(w);
  assert_int_equal(rn_quic_conn_update_keys(c, net_now(w->net)), RN_OK);
  echo(w);
}

static void idle_connections_hold_little(bool server_tickets) {
  struct world w;
  start(&w, &(struct rn_quic_tls_config){ .session_tickets = server_tickets });
  /* Memory that OpenSSL allocates once, at the first handshake, belongs to no
   * connection: do not count it. */
  dial(&w, 1, both_ready);
  rn_quic_close_all(w.client.q, net_now(w.net), 0);
  assert_true(run_ms(&w, 20000, both_gone));
  w.client.ready = w.server.ready = 0;
  size_t before = in_use;
  dial(&w, CONNS, all_ready);
  run_ms(&w, 2000, NULL); /* the handshake is confirmed, and the data that came with it is read */
  size_t each = (in_use - before) / (2 * CONNS);
  print_message("OpenSSL: %zu bytes at each end of an idle connection; QUIC heap: %llu bytes\n",
                each, (unsigned long long)(rn_quic_stats(w.server.q)->heap_bytes / CONNS));
  assert_in_range(each, 0, 256);
  /* Keys are updated without TLS, by either end, more than once. */
  for (int i = 0; i < 3; i++) {
    update(&w, w.client.conn);
    update(&w, w.server.conn);
  }
  assert_int_equal(w.client.closed + w.server.closed, 2); /* both ends of the first connection */
  rn_quic_close_all(w.client.q, net_now(w.net), 0);
  assert_true(run_ms(&w, 20000, both_gone));
  assert_int_equal(in_use, before);
  world_end(&w);
}

static void without_tickets(void **state) {
  (void)state;
  idle_connections_hold_little(false);
}

/* The client gets tickets although it did not ask for them, and skips them. */
static void with_the_servers_tickets(void **state) {
  (void)state;
  idle_connections_hold_little(true);
}

int main(void) {
  if (CRYPTO_set_mem_functions(count_malloc, count_realloc, count_free) != 1)
    return 1;
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(without_tickets),
    cmocka_unit_test(with_the_servers_tickets),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
