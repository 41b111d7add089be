/* tests/harness/director.h: an endpoint that forwards calls: a server, a pool and a
 * forwarder, with the simplest choice of workers. If fan.method is set it also has a fan-out
 * with a pool of its own. */
#pragma once
#include "config/config.h"
#include "harness/peer.h"
#include "rpc/forward/fanout.h"
#include "rpc/forward/forward.h"
#include "rpc/forward/pool.h"
#include "rpc/server.h"

#define DIRECTOR_WORKERS 64
#define DIRECTOR_ROUTES  4

/* A worker as the director sees it, and the tries that began and ended there. */
struct director_worker {
  struct rn_addr addr;
  bool there; /* may be chosen */
  uint32_t begun, ended[RN_FORWARD_DROPPED + 1];
};

struct director_route {
  const char *prefix; /* of methods; NULL: no more routes */
  struct rn_config_route cfg;
  struct rn_forward_route r; /* all but r.cfg */
};

/* A method whose calls go to all workers with `there` set. The workers' names are "w-0" and so
 * on. */
struct director_fan {
  const char *method; /* NULL: no such method, and no fan-out */
  struct rn_config_route cfg;
  struct rn_fanout_route r; /* all but r.cfg */
  struct rn_fanout_limits limits;
  struct rn_pool_params pool_params;
  bool awaits;    /* calls wait while there is no worker */
  uint32_t named; /* how often a worker was asked for */
  char id[16];
};

struct director {
  struct peer base; /* base.params may be changed between prepare and start */
  struct rn_rpc_server_limits server_limits;
  struct rn_rpc_server_config server_config;
  struct rn_pool_params pool_params;
  struct rn_forward_params forward_params;
  struct director_worker workers[DIRECTOR_WORKERS]; /* ends at the first without an address */
  struct director_route routes[DIRECTOR_ROUTES];
  struct director_fan fan;
  struct rn_forward_reply reply; /* the last one, without its text */
  uint32_t reports;              /* of load */
  uint32_t next;                 /* worker to look at first */
  uint32_t budget;               /* retries that are allowed */
  uint32_t asked;                /* how often a retry was asked for */
  struct rn_forward_times times; /* of the last answered call */
  struct rn_addr addr;
  struct net *net;
  struct net_host *host;
  struct rn_rpc_server *server;
  struct rn_pool *pool;
  struct rn_forward *forward;
  struct rn_pool *fan_pool; /* NULL without fan.method, like fanout */
  struct rn_fanout *fanout;
  void *mem[5];
  size_t mem_bytes[5];
};

/* Sets the defaults: no workers, no routes, no limit of retries. */
void director_prepare(struct director *d, const struct pki *pki, uint64_t seed);
/* tls: the director's context as a server; client_tls: as a client. The caller still owns both.
 * net: as for rpc_peer_start. */
void director_start(struct director *d, struct rn_quic_tls *tls, struct rn_quic_tls *client_tls,
                    struct net *net, const struct rn_addr *addr);
void director_stop(struct director *d);
/* True if nothing is in flight and every try has ended. Prints on stderr what is left. */
bool director_is_quiet(const struct director *d);
/* True if every pool is as full as at the start. All connections must have ended first. */
bool director_is_clean(const struct director *d);
