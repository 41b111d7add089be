/* tests/harness/rpc_peer.h: an endpoint with RPC on top, on a simulated network: a server with the
 * built-in methods, or a client. */
#pragma once
#include "dataplane/serve/builtin.h"
#include "harness/peer.h"
#include "rpc/client.h"
#include "rpc/server.h"

struct rpc_peer {
  /* base.params may be changed between prepare and start. base's counters of streams stay 0. */
  struct peer base;
  struct rn_rpc_server_limits server_limits;
  struct rn_rpc_server_config server_config;
  struct rn_rpc_client_limits client_limits;
  size_t max_response_bytes; /* client only */
  struct net *net;
  struct net_host *host;
  struct rn_rpc_server *server; /* NULL for a client */
  struct rn_rpc_client *client; /* NULL for a server */
  struct rn_builtin_info info;
  uint64_t watch_from_ns; /* not 0: the first stream data from this time on sets data_at_ns */
  uint64_t data_at_ns;    /* when that data came; 0: not yet */
  void *mem;
  size_t mem_bytes;
  void (*ready)(void *user, struct rn_quic_conn *c); /* client: may be NULL */
  void (*available)(void *user, struct rn_quic_conn *c);
  void *user;
  bool hides_pieces; /* the transcript does not show in which pieces a stream's bytes came */
};

/* A server when pki is given, else a client. It has few connections and small pools, so
 * that a run costs little. For a client with a certificate, set base.pki before the start. */
void rpc_peer_prepare(struct rpc_peer *p, const struct pki *pki, uint64_t seed);
/* The caller still owns tls. Adds p to the network: net_run fires its timers and checks its
 * invariants. If net is NULL, the caller moves p's datagrams and fires its timers. */
void rpc_peer_start(struct rpc_peer *p, struct rn_quic_tls *tls, struct net *net,
                    const struct rn_addr *addr);
/* May be called before or after net_free: does not touch the network. */
void rpc_peer_stop(struct rpc_peer *p);
/* Whether every QUIC and RPC pool of p is as full as at the start. Prints on stderr which pool is
 * not. All connections must have ended first. */
bool rpc_peer_is_clean(const struct rpc_peer *p);
