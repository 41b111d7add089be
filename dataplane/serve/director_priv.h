/* dataplane/serve/director_priv.h: what director.c (memory, snapshots), director_routes.c (which
 * routes there are) and get_worker.c (redirects and their leases) share. */
#pragma once
#include "cluster/balance/departures.h"
#include "dataplane/serve/director.h"
#include "util/share.h"
#include "util/wheel.h"

#define LEASES_MAX  65536u
#define LEASE_HEADS 16384u /* a power of two */
#define LEASE_NONE  UINT32_MAX
#define LEASE_CELLS 256u /* holders in lease_share; clients' connections are spread over them */

/* A client that was redirected to a worker. All leases last equally long, so the oldest ends first:
 * they are kept in a ring. */
struct lease {
  struct rn_bal_ticket ticket;
  uint64_t client; /* hash of its connection_id; 0: given back early */
  uint64_t begin_ns;
  uint32_t next;  /* the next lease in the same list */
  uint16_t cell;  /* the holder in lease_share */
  uint16_t place; /* of the route that has the ticket */
};

/* A route and its workers. get_worker is a route too, with an empty method. */
struct place {
  struct rn_config_route cfg; /* a copy, because the configuration is overwritten */
  bool is_used;               /* by the configuration in use */
  bool is_next;               /* by the one that is prepared */
  struct rn_bal *bal;
  struct rn_share *in_flight;
  uint8_t *snapshot[2];
  uint32_t current; /* which of the two snapshots is in use */
  uint32_t got;     /* bytes received of the next snapshot */
  uint32_t bytes;   /* of the next snapshot, in all */
  uint64_t version; /* of the next snapshot */
  struct rn_departures departures;
};

/* Where the routes of a configuration are. */
struct table {
  uint32_t count;                           /* with get_worker, which is the last one */
  uint32_t place[RN_CONFIG_ROUTES_MAX + 1]; /* by the index in the configuration */
  uint32_t to[RN_CONFIG_ROUTES_MAX + 1];    /* the same, but RN_ROUTE_NONE for call_all */
  uint32_t get_worker;                      /* its place; RN_ROUTE_NONE: it is not configured */
  struct rn_routes patterns;
};

struct rn_director {
  const struct rn_module_env *env;
  const struct rn_config_director *cfg;
  struct table now, next;
  bool has_next;
  struct rn_load *load;
  struct place *places; /* RN_DIRECTOR_PLACES of them */
  uint32_t opened;      /* how many places were ever used */
  uint8_t *memory;      /* of the places */
  uint64_t version;     /* of the snapshot that was adopted last */
  struct rn_handler get_worker;
  struct lease *leases;            /* LEASES_MAX of them */
  uint32_t *by_client;             /* LEASE_HEADS of them: the newest lease, or LEASE_NONE */
  struct rn_share *lease_share;    /* by connection */
  uint64_t lease_head, lease_tail; /* given out at head, ended at tail */
  struct rn_wheel *wheel;
  uint64_t started_ns;
  struct rn_timer lease_timer; /* set while there are leases: the end of the oldest */
  uint64_t seed;               /* for lease_head_idx */
  struct rn_director_stats stats;
  struct rn_director_stats past; /* what balancers of earlier routes have counted */
};

/* director.c */
size_t snapshot_bytes(void);
/* Adds what the balancer has counted. */
void add_balancer(struct rn_director_stats *s, const struct rn_bal *b);

/* director_routes.c */
/* Bytes for the parts of all places; 64-byte aligned. */
size_t places_bytes(const struct rn_topo *t);
/* The place of the route that m is about. RN_ROUTE_NONE: there is no such route. */
uint32_t place_of(const struct rn_director *d, const struct rn_msg_workers *m);
int places_check(const struct rn_director *d);

/* get_worker.c */
extern const struct rn_handler get_worker_handler;
void leases_init(struct rn_director *d, struct lease *leases, uint32_t *by_client);
/* director.lease may have changed. */
void leases_configure(struct rn_director *d);
int leases_check(const struct rn_director *d);
/* The index in by_client of the list for this client's lease. */
uint32_t lease_head_idx(const struct rn_director *d, uint64_t client);
