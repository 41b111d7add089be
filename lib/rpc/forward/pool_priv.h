/* lib/rpc/forward/pool_priv.h: declarations for the files of the pool only.
 *
 *   pool.c       memory, peers, waiters, the choice of a connection
 *   pool_conn.c  the life of a connection: dialled, ready, closed; timers
 *   pool_vet.c   asks the peer of a new connection for its cluster */
#pragma once
#include "quic/liveness.h"
#include "rpc/forward/pool.h"
#include "util/hash.h"
#include "util/slab.h"
#include "util/wheel.h"
#include "wire/director_list.h"

/*   DIALLING --conn_ready--> READY --silent or retired--> LEFT
 * Each of them becomes CLOSING when we close it, and in any state conn_closed frees it. */
enum link_state { LINK_DIALLING, LINK_READY, LINK_LEFT, LINK_CLOSING, LINK_STATE_COUNT };
enum link_event { LINK_EV_READY, LINK_EV_LEAVE, LINK_EV_CLOSE, LINK_EV_COUNT };

/* One connection; the rn_quic_conn's user. */
struct pool_link {
  struct rn_pool *pool;
  struct rn_quic_conn *c;
  struct pool_peer *peer;   /* NULL: LEFT or CLOSING, detached from its peer */
  struct rn_list peer_node; /* in peer->links */
  struct rn_list idle_node; /* READY without streams: in rn_pool.idle, longest idle first */
  struct rn_timer timer;    /* the dial's timeout; then checks for idleness and silence */
  uint64_t ready_ns;
  uint64_t used_ns; /* when its last stream ended */
  uint64_t rest_ns; /* how much longer than keep_alive_ns it waits for a PING */
  uint64_t woke_ns; /* when a stream last ended such a rest */
  struct rn_quic_doubt doubt;
  uint32_t streams;
  uint8_t nth;     /* its number among the links of the peer, 0..63 */
  uint8_t state;   /* enum link_state; written by link_set_state only */
  bool is_heir;    /* DIALLING: it will replace the outdated link with its number */
  bool is_retired; /* LEFT, but not for its silence */
};

struct pool_peer {
  struct rn_addr addr;
  struct rn_pool *pool;
  struct rn_list links;     /* DIALLING and READY */
  struct rn_list waiters;   /* the oldest first */
  struct rn_list dial_node; /* in rn_pool.to_dial */
  /* No links, no waiters and not warm: in rn_pool.spare, longest first. */
  struct rn_list spare_node;
  struct rn_list warm_node; /* warm > 0: in rn_pool.warm */
  struct rn_timer timer;    /* warm: the next dial */
  uint64_t retry_ns;        /* no dial before this time */
  struct pool_link *last; /* connection that the turn at last_ns used; NULL: none, or it is gone */
  uint64_t last_ns;
  uint32_t link_count, dialling, warm, failures;
  uint32_t spread;     /* what rn_pool.spread said last */
  uint32_t warm_round; /* rn_pool.warm_round when it was last named */
  uint8_t heir_nth;    /* with wants_heir: the number of an outdated link */
  bool wants_heir : 1;
  bool more : 1; /* one more connection is wanted */
  bool busy : 1; /* its waiters are being called: it must stay */
};

#define SPLIT_ANSWERS 4u

/* The beginning of a peer's answer to rpcnet.directors. Most come whole, and need none. */
struct pool_answer {
  const struct pool_link *of; /* NULL: it is free */
  size_t len;
  uint8_t bytes[RN_DIRECTOR_LIST_BYTES + 128];
};

#define NEAR_PEERS 64u /* a power of two */

struct rn_pool {
  /* Cache, by near_idx: the peers found last, so that most calls need no hash of the address.
   * NULL: empty. */
  struct pool_peer *near[NEAR_PEERS];
  struct rn_quic *quic;
  const struct rn_quic_stream_events *stream_ev; /* NULL: the endpoint's */
  void *stream_owner;
  struct rn_pool_config cfg;
  int (*local)(void *ctx, const struct rn_addr *peer, uint32_t nth, bool urgent,
               struct rn_addr *out);
  uint32_t (*spread)(void *ctx, const struct rn_addr *peer);
  void *ctx;
  struct rn_slab *links;
  struct rn_slab *peers;
  struct rn_cidmap *by_addr; /* address -> index in peers */
  struct rn_wheel *wheel;    /* the endpoint's */
  struct rn_list to_dial;
  struct rn_timer dial_timer; /* set while to_dial holds any */
  struct rn_list idle;
  struct rn_list spare;
  struct rn_list warm;
  uint32_t warm_round;
  uint32_t closing; /* links in that state */
  struct rn_pool_stats stats;
  struct pool_answer answers[SPLIT_ANSWERS];
};

/* pool.c */
struct pool_peer *peer_find(struct rn_pool *p, const struct rn_addr *addr);
/* Queues the peer for dial_timer, which checks whether it needs a dial. */
void peer_wants_dial(struct rn_pool *p, struct pool_peer *peer);
/* Gives connections to the peer's waiters, as far as there are streams left. */
void peer_serve(struct rn_pool *p, struct pool_peer *peer);
/* Fails every waiter of the peer with err. */
void peer_fail(struct rn_pool *p, struct pool_peer *peer, int err);
/* Puts the peer on the spare list or takes it off. Call this when it may have lost its last link or
 * waiter, or is no longer kept warm. */
void peer_settle(struct rn_pool *p, struct pool_peer *peer);
bool peer_in_backoff(const struct rn_pool *p, const struct pool_peer *peer);

static inline uint64_t pool_now(const struct rn_pool *p) { return rn_wheel_now(p->wheel); }

/* pool_conn.c */
void pool_on_dial_timer(struct rn_timer *t);
void peer_on_timer(struct rn_timer *t);
bool link_is_usable(const struct pool_link *l);
/* Closes l for good, and detaches it from its peer at once. */
void link_close(struct pool_link *l);
/* The two ends of a dial. */
void link_is_ready(struct pool_link *l);
void link_give_up(struct pool_link *l, int err);

/* pool_vet.c: l stays DIALLING until one of those two is called. Errors as rn_quic_stream_open and
 * rn_quic_stream_write. */
int vet_begin(struct pool_link *l);
/* Frees what was kept of the answer. */
void vet_end(struct pool_link *l);
