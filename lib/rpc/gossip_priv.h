/* lib/rpc/gossip_priv.h: declarations for gossip.c (memory, requests of peers) and gossip_ask.c
 * (our requests) only. */
#pragma once
#include "rpc/gossip.h"
#include "util/list.h"
#include "util/share.h"
#include "util/slab.h"
#include "util/wheel.h"

#define PEER_ID_MAX 255u                     /* classify.c does not treat longer ids as gossip */
#define OWN_ACK_MAX 1100u                    /* one frame of one packet */
#define ANSWER_MAX  (RN_GOSSIP_SEND_MAX + 1) /* with an empty block in front */

/* A peer's request that waits for control. */
struct heard {
  struct rn_call *call; /* NULL: free */
  uint32_t round;       /* how often this entry was used: the upper half of the request's number */
  uint32_t next_free;
  uint32_t holder; /* in rn_gossip.heard_share */
  uint64_t seq;
  uint8_t type; /* enum rn_swim_type */
  uint8_t from_len;
  char from[PEER_ID_MAX];
};

/* A request of ours. It has no stream until the connection is ready. */
struct ask {
  struct rn_gossip *g;
  struct rn_list node;          /* in g->open */
  struct rn_quic_stream *s;     /* NULL: not yet */
  struct rn_pool_waiter waiter; /* for a connection */
  struct rn_timer timer;
  struct rn_addr to;
  uint64_t sent_ns;
  uint32_t id;
  uint32_t len; /* used of bytes[]: first the request, then the answer so far */
  uint8_t bytes[ANSWER_MAX];
};

struct rn_gossip {
  /* The server's gossip handler; gossip_of() gets from it to this struct. */
  struct rn_handler handler;
  struct rn_gossip_limits lim;
  struct rn_gossip_config cfg;
  struct rn_gossip_io io;
  struct rn_pool *pool;
  struct heard *heard;          /* lim.heard of them */
  struct rn_share *heard_share; /* by the peer's connection */
  uint32_t heard_free;          /* head of the free list, or UINT32_MAX */
  struct rn_slab *asks;
  struct rn_list open;    /* asks */
  struct rn_wheel *wheel; /* the endpoint's */
  uint32_t self_len;      /* 0: no update is set */
  uint8_t self[RN_GOSSIP_SELF_MAX];
  struct rn_gossip_stats stats;
};

/* gossip_ask.c: the events of the streams that carry our requests. The streams' owner is the
 * struct rn_gossip. */
extern const struct rn_quic_stream_events gossip_streams;
