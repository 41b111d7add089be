/* bench/pair.h: an RPC client and a server with the built-in methods, joined in memory. One thread
 * drives both. */
#pragma once
#include "bench/wire.h"
#include "harness/rpc_peer.h"

/* Must be zeroed at the start. When a connection ends, client.base.why has the reason, and its
 * calls get an error. */
struct pair {
  struct rpc_peer client, server;
  struct wire to_server, to_client;
};

/* Sets up pools for thousands of calls at a time. Parameters may be changed before pair_start. */
static inline void pair_prepare(struct pair *p, const struct pki *pki) {
  rpc_peer_prepare(&p->server, pki, 1);
  rpc_peer_prepare(&p->client, NULL, 2);
  p->server.base.params.limits = p->client.base.params.limits =
      (struct rn_quic_limits){ .conns = 64,
                               .half_open = 32,
                               .streams = 20000,
                               .segs = 40000,
                               .bulk_segs = 2000,
                               .sign_jobs = 32,
                               .heap_bytes = 64u << 20 };
  p->server.base.params.config.max_streams_bidi = 10000;
  p->server.base.params.config.conn_window = p->client.base.params.config.conn_window = 16u << 20;
  p->server.server_limits = (struct rn_rpc_server_limits){
    .calls = 4096, .body_bytes = 64u << 20, .methods = 64, .conns = 64
  };
  p->server.server_config.request_timeout_ns = 30000000000u;
  p->client.client_limits = (struct rn_rpc_client_limits){ .calls = 4096, .body_bytes = 64u << 20 };
}

static inline void pair_start(struct pair *p, const struct pki *pki) {
  const struct rn_quic_tls_config as_in_a_node = { .session_tickets = true };
  rpc_peer_start(&p->server, peer_tls(pki, NULL, &as_in_a_node), NULL, NULL);
  rpc_peer_start(&p->client, peer_tls(NULL, pki, NULL), NULL, NULL);
  wire_pair(&p->to_server, &p->to_client);
}

/* The client dials. The connection is in p->client.base.conn once it is ready. */
static inline int pair_connect(struct pair *p, uint64_t now_ns) {
  struct rn_quic_conn *c;
  return rn_quic_connect(p->client.base.q, now_ns, &p->to_client.seen_as, "localhost", &c);
}
