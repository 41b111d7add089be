/* lib/rpc/gossip.h: carries SWIM messages of one lcore between peers and control, which interprets
 * them. Tests play the part of control. Sans-IO; one lcore owns each.
 *
 *   peers' streams -> request --------> io.heard ----> control ----> rn_gossip_answer -> stream
 *                        \-- nothing in RN_GOSSIP_ACK_NS: an Ack of our own -------------------^
 *
 *   rn_gossip_ask -> stream of a pooled connection -> the peer -> io.answered, or io.failed
 *
 * A published peer that gets no answer in time never asks again (docs/reference/protocol.md,
 * "Gossip"). So when control is late, dead or has no room, this module answers a Ping itself, with
 * the last update about this node that control gave it. If control's answer comes later, it is
 * counted and dropped. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "rpc/forward/pool.h"
#include "rpc/server.h"
#include "util/identity.h"

#define RN_GOSSIP_SELF_MAX 512u /* bytes of an update about ourselves */
#define RN_GOSSIP_SEND_MAX                                                                         \
  8192u /* of a message that we send; only a Sync is longer than a packet */
/* How long control may take to answer a Ping (ACK) and other messages (WAIT). A peer waits 200 ms
 * or more for an Ack, and 400 ms or more for an indirect probe. */
#define RN_GOSSIP_ACK_NS  UINT64_C(30000000)
#define RN_GOSSIP_WAIT_NS UINT64_C(350000000)

struct rn_gossip;

struct rn_gossip_limits {
  uint32_t heard; /* requests that wait for control; 1..65,536 */
  uint32_t asks;  /* our requests that are open; 1..65,536 */
  uint32_t conns; /* The endpoint's rn_quic_limits.conns: each connection has its share of heard. */
};

struct rn_gossip_io {
  /* Gives a peer's request to control; number identifies it. RN_OK: rn_gossip_answer may follow.
   * Any error: control has no room, and the request is answered without it. */
  int (*heard)(void *ctx, uint64_t number, const struct rn_addr *from, const uint8_t *msg,
               size_t len);
  /* The peer's answer to an rn_gossip_ask; len 0: FIN without any bytes. */
  void (*answered)(void *ctx, uint32_t id, const uint8_t *msg, size_t len);
  /* There will be no answer. why: RN_ERR_TIMEOUT, RN_ERR_REFUSED (no connection to the peer),
   * RN_ERR_CLOSED, RN_ERR_LIMIT, RN_ERR_PROTO. */
  void (*failed)(void *ctx, uint32_t id, int why);
  void *ctx;
};

struct rn_gossip_config {
  uint64_t ping_ns; /* QUIC PING after this much silence on connections that gossip; 0: none */
  /* Patterns for the certificates of the peers that may gossip; kept, not copied. Others get
   * FIN. */
  const char (*peers)[RN_IDENTITY_TEXT_BYTES];
  uint32_t peer_count; /* 0: every peer that can connect may gossip */
};

struct rn_gossip_stats {
#define RN_METRIC(name, kind, unit, help) uint64_t name;
#include "schema/metrics/gossip.def"
#undef RN_METRIC
};

/* Bytes needed, 64-byte aligned; 0 if a limit is out of range. */
size_t rn_gossip_footprint(const struct rn_gossip_limits *lim);
/* Formats mem, which stays the caller's, as do pool and v. Becomes the gossip handler of v. RN_OK
 * or RN_ERR_INVAL. Nothing to release. Before mem is reused, the calls of v and the asks have to be
 * over, or must never be used again. */
int rn_gossip_init(void *mem, const struct rn_gossip_limits *lim,
                   const struct rn_gossip_config *cfg, const struct rn_gossip_io *io,
                   struct rn_rpc_server *v, struct rn_pool *pool, struct rn_gossip **out);

/* New values hold from now on. */
void rn_gossip_configure(struct rn_gossip *g, const struct rn_gossip_config *cfg);

/* Sets the update about ourselves, one NodeUpdate, that our own Acks carry from now on. Without one
 * (len 0), requests are answered with FIN alone. RN_OK; RN_ERR_INVAL: not a NodeUpdate, or longer
 * than RN_GOSSIP_SELF_MAX. */
int rn_gossip_self(struct rn_gossip *g, const uint8_t *update, size_t len);

/* Control's answer to io.heard; len 0: FIN alone. RN_OK; RN_ERR_NOENT: the request was already
 * answered, or the peer is gone; RN_ERR_TOOBIG: longer than RN_GOSSIP_SEND_MAX, so this module
 * answered itself. */
int rn_gossip_answer(struct rn_gossip *g, uint64_t number, const uint8_t *msg, size_t len);

/* Sends a request to the peer at `to`. Exactly one of io.answered and io.failed follows, within
 * wait_ns, perhaps before this returns. */
void rn_gossip_ask(struct rn_gossip *g, uint32_t id, const struct rn_addr *to, uint64_t wait_ns,
                   const uint8_t *msg, size_t len);
/* Call this when a new control process has taken over: drops all open asks without a callback. */
void rn_gossip_forget(struct rn_gossip *g);

/* The counters so far; the pointer stays valid. */
const struct rn_gossip_stats *rn_gossip_stats(const struct rn_gossip *g);
/* Checks all invariants, for simulations and fuzzers: slow. RN_OK or RN_ERR_STATE. */
int rn_gossip_check(const struct rn_gossip *g);
