/* tests/harness/director_world.h: a client, a director and its workers, which have the built-in
 * methods, on a simulated network. */
#pragma once
#include "harness/director.h"
#include "harness/rpc_peer.h"

/* The certificate and TLS contexts for all endpoints of a world. Several worlds may share them. */
struct world_keys {
  struct pki *pki;
  struct rn_quic_tls *accept, *dial; /* contexts of a server and of a client */
};

void world_keys_init(struct world_keys *k);
void world_keys_fini(struct world_keys *k);

struct director_world {
  const struct world_keys *keys;
  struct net *net;
  struct rpc_peer client, workers[DIRECTOR_WORKERS];
  uint32_t worker_count;
  struct director dir;
  struct rn_quic_conn *conn; /* the client's */
  bool client_blocks;        /* it offers the ALPN name rpcnet/1 */
};

/* 10.0.0.LAST. The client has 1, the director 2, the workers 11, 12 and so on. */
struct rn_addr world_addr(unsigned int last, uint16_t port);

/* Sets the defaults. The director may choose each of its workers, at most DIRECTOR_WORKERS, but has
 * no route. Peers and routes may be changed before director_world_start. */
void director_world_prepare(struct director_world *w, const struct world_keys *keys,
                            uint32_t workers, uint64_t seed);
/* Chooses who speaks rpcnet/1, by the bits of `who`: the lowest is the client, the others are the
 * workers. At first everybody speaks h3. */
void director_world_speak(struct director_world *w, uint64_t who);
/* Starts all endpoints, each with a copy of `link`, and connects the client. False if this takes
 * longer than limit_ns. */
bool director_world_start(struct director_world *w, const struct net_link *link, uint64_t limit_ns);
/* Waits up to calls_ns until all calls have ended. Then closes the connections, and waits up to
 * conns_ns for their end. Returns a text that names anything left over; NULL: nothing is left. */
const char *director_world_end(struct director_world *w, uint64_t calls_ns, uint64_t conns_ns);
/* For a failed test: prints the transcript, and how many streams each endpoint has. */
void director_world_print(const struct director_world *w);
void director_world_free(struct director_world *w);
