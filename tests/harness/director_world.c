/* tests/harness/director_world.c */
#include "harness/director_world.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "util/err.h"

void world_keys_init(struct world_keys *k) {
  k->pki = pki_new(PKI_P256);
  k->accept = peer_tls(k->pki, NULL, NULL);
  k->dial = peer_tls(NULL, k->pki, NULL);
}

void world_keys_fini(struct world_keys *k) {
  rn_quic_tls_free(k->accept);
  rn_quic_tls_free(k->dial);
  pki_free(k->pki);
}

struct rn_addr world_addr(unsigned int last, uint16_t port) {
  return (struct rn_addr){ .family = 4, .ip = { 10, 0, 0, (uint8_t)last }, .port = port };
}

static struct rn_addr worker_addr(uint32_t i) { return world_addr(11 + i, 8080); }

void director_world_prepare(struct director_world *w, const struct world_keys *keys,
                            uint32_t workers, uint64_t seed) {
  memset(w, 0, sizeof(*w));
  w->keys = keys;
  w->worker_count = workers;
  w->net = net_new(seed);
  rpc_peer_prepare(&w->client, NULL, seed * 8);
  director_prepare(&w->dir, keys->pki, seed * 8 + 1);
  for (uint32_t i = 0; i < workers; i++) {
    rpc_peer_prepare(&w->workers[i], keys->pki, seed * 8 + 2 + i);
    w->dir.workers[i] = (struct director_worker){ .addr = worker_addr(i), .there = true };
  }
}

void director_world_speak(struct director_world *w, uint64_t who) {
  w->client_blocks = (who & 1) != 0;
  w->dir.base.params.config.accept_blocks = true;
  w->dir.pool_params.config.offer_blocks = w->dir.fan.pool_params.config.offer_blocks = true;
  for (uint32_t i = 0; i < w->worker_count; i++)
    w->workers[i].base.params.config.accept_blocks = (who >> (1 + i % 63) & 1) != 0;
}

static bool is_connected(void *arg) {
  return ((const struct director_world *)arg)->client.base.ready == 1;
}

bool director_world_start(struct director_world *w, const struct net_link *link,
                          uint64_t limit_ns) {
  const struct rn_path path = { .local = world_addr(1, 4000), .remote = world_addr(2, 8080) };
  rpc_peer_start(&w->client, w->keys->dial, w->net, &path.local);
  director_start(&w->dir, w->keys->accept, w->keys->dial, w->net, &path.remote);
  w->client.host->link = w->dir.host->link = *link;
  for (uint32_t i = 0; i < w->worker_count; i++) {
    const struct rn_addr at = worker_addr(i);
    rpc_peer_start(&w->workers[i], w->keys->accept, w->net, &at);
    w->workers[i].host->link = *link;
  }
  const uint64_t now_ns = net_now(w->net);
  const struct rn_quic_dial dial = { .path = &path,
                                     .server_name = "localhost",
                                     .offer_blocks = w->client_blocks };
  return rn_quic_connect_with(w->client.base.q, now_ns, &dial, &w->conn) == RN_OK &&
         net_run(w->net, now_ns + limit_ns, is_connected, w);
}

/* ---- the end ---- */

struct left {
  uint64_t conns, streams;
};

static struct left left_over(const struct director_world *w) {
  const struct rn_quic_stats *client = rn_quic_stats(w->client.base.q);
  const struct rn_quic_stats *dir = rn_quic_stats(w->dir.base.q);
  struct left sum = { client->conns + dir->conns, client->streams + dir->streams };
  for (uint32_t i = 0; i < w->worker_count; i++) {
    const struct rn_quic_stats *worker = rn_quic_stats(w->workers[i].base.q);
    sum.conns += worker->conns;
    sum.streams += worker->streams;
  }
  return sum;
}

static bool no_streams(void *arg) { return left_over(arg).streams == 0; }
static bool no_conns(void *arg) { return left_over(arg).conns == 0; }

const char *director_world_end(struct director_world *w, uint64_t calls_ns, uint64_t conns_ns) {
  if (!net_run(w->net, net_now(w->net) + calls_ns, no_streams, w))
    return "streams are left over";
  if (!director_is_quiet(&w->dir))
    return "the director has not forgotten every call";
  rn_quic_close_all(w->client.base.q, net_now(w->net), 0);
  rn_quic_close_all(w->dir.base.q, net_now(w->net), 0);
  if (!net_run(w->net, net_now(w->net) + conns_ns, no_conns, w))
    return "connections are left over";
  bool clean = director_is_clean(&w->dir) && rpc_peer_is_clean(&w->client);
  for (uint32_t i = 0; i < w->worker_count; i++)
    clean = rpc_peer_is_clean(&w->workers[i]) && clean;
  return clean ? NULL : "something is left over";
}

void director_world_print(const struct director_world *w) {
  net_transcript(w->net);
  fprintf(stderr, "streams: client %" PRIu64 ", director %" PRIu64,
          rn_quic_stats(w->client.base.q)->streams, rn_quic_stats(w->dir.base.q)->streams);
  for (uint32_t i = 0; i < w->worker_count; i++)
    fprintf(stderr, ", worker %" PRIu64, rn_quic_stats(w->workers[i].base.q)->streams);
  fprintf(stderr, "\n");
}

void director_world_free(struct director_world *w) {
  rpc_peer_stop(&w->client);
  director_stop(&w->dir);
  for (uint32_t i = 0; i < w->worker_count; i++)
    rpc_peer_stop(&w->workers[i]);
  net_free(w->net);
}
