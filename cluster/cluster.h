/* cluster/cluster.h: this node's part in a cluster: SWIM (Das, Gupta, Motivala 2002) with
 * Lifeguard's changes and fixed watchers. docs/reference/protocol.md, "Gossip", has the messages;
 * docs/operations/gossip.md says how it decides which members are alive.
 *
 * The caller passes in requests, answers and the time. This module says through struct
 * rn_cluster_io what to send. One thread owns each object; the caller owns the memory. A callback
 * of rn_cluster_io may read the object, but must not call a function that changes it.
 *
 *   request of a peer -> rn_cluster_heard ---------------------------> io.answer
 *   time              -> rn_cluster_tick ----------------------------> io.ask
 *   end of an io.ask  -> rn_cluster_answered, or rn_cluster_failed */
#pragma once
#include "cluster/members.h"
#include "cluster/partition.h"
#include "cluster/rumors.h"
#include "cluster/suspicion.h"

/* Largest message, in bytes: it fits one frame of one packet, because the published crate reads
 * only once. */
#define RN_CLUSTER_MSG_MAX 1100u
/* The same for a Sync, which only nodes of kind RN_MEMBER_SWIM_2 exchange. */
#define RN_CLUSTER_SYNC_MAX 8192u
/* Largest update about this node, in bytes. It has to fit an Ack in this node's name. */
#define RN_CLUSTER_SELF_MAX  500u
#define RN_CLUSTER_ASKS_MAX  128u /* requests that this node has open */
#define RN_CLUSTER_RELAY_MAX 16u  /* of these, Pings that peers requested by PingReq */
#define RN_CLUSTER_WATCH_MAX 40u  /* members pinged in each round */
#define RN_CLUSTER_SEEDS_MAX 32u
#define RN_CLUSTER_HELP_MAX  8u

/* The name of the node's cluster, if it has one. A node with a name refuses nodes with another. */
#define RN_CLUSTER_NAME_TAG "rpcnet.cluster"

struct rn_cluster; /* opaque; cluster_priv.h */

struct rn_cluster_config {
  uint32_t capacity;    /* members, tombstones included; 1..2^20 */
  uint64_t interval_ns; /* between rounds; 10 ms..1 h */
  uint64_t probe_ns;    /* least time that an Ack may take; 1 ms..interval_ns */
  uint64_t help_ns;     /* timeout of an indirect probe; above RN_CLUSTER_RELAY_NS, up to 60 s */
  uint32_t indirect_probes;      /* members asked to try, per probe; 0..RN_CLUSTER_HELP_MAX */
  uint32_t suspicion_multiplier; /* 1..100; rn_suspicion_min_ns */
  uint64_t tombstone_ns;         /* how long a Failed or Left member is remembered; above 0 */
  /* Peers are not authenticated. Updates from a stranger are ignored: the stranger is pinged at the
   * address that it gives, and its answer counts. A stranger is a sender that is not a member, or
   * whose request did not come from that member's host. */
  bool open;
};

/* Defaults of the configuration keys, for a given interval_ns. */
#define RN_CLUSTER_DEFAULTS(interval)                                                              \
  .capacity = 16384, .interval_ns = (interval), .probe_ns = (interval) / 2,                        \
  .help_ns = UINT64_C(400000000), .indirect_probes = 3, .suspicion_multiplier = 4,                 \
  .tombstone_ns = 600 * UINT64_C(1000000000)

/* How long a Ping on behalf of a peer may take. The peer would not tolerate a longer silence
 * (docs/reference/protocol.md). */
#define RN_CLUSTER_RELAY_NS UINT64_C(300000000)

enum rn_cluster_event_type {
  RN_CLUSTER_JOINED,    /* a new member */
  RN_CLUSTER_SUSPECTED, /* may have failed */
  RN_CLUSTER_FAILED,
  RN_CLUSTER_LEFT,
  RN_CLUSTER_RECOVERED, /* is Alive again */
  RN_CLUSTER_TAGS,      /* its tags changed */
  RN_CLUSTER_MOVED,     /* its address changed */
  RN_CLUSTER_REFUTED,   /* we refuted a wrong report about this node */
  RN_CLUSTER_PARTITION, /* rn_cluster_partition changed; *member is this node */
  RN_CLUSTER_EVENT_COUNT
};

struct rn_cluster_io {
  /* Sends msg as a request to `to`. msg is valid during the call only. Then pass id once to
   * rn_cluster_answered or rn_cluster_failed, if possible within wait_ns. An id that comes too late
   * is ignored. */
  void (*ask)(void *app, uint32_t id, const struct rn_addr *to, uint64_t wait_ns,
              const uint8_t *msg, size_t len);
  /* Answers a request of rn_cluster_heard; len 0: ends the stream without bytes. */
  void (*answer)(void *app, uint64_t request, const uint8_t *msg, size_t len);
  /* *member already has its new values. */
  void (*event)(void *app, enum rn_cluster_event_type type, const struct rn_member *member);
  /* The member has called rn_cluster_linger. May be NULL. */
  void (*lingers)(void *app, const struct rn_member *member);
};

struct rn_cluster_stats {
  uint64_t asks;          /* requests sent */
  uint64_t answers;       /* requests answered */
  uint64_t empty;         /* requests whose stream ended without bytes */
  uint64_t failed;        /* requests without a connection, or without an answer in time */
  uint64_t asks_limit;    /* requests not sent: RN_CLUSTER_ASKS_MAX were open */
  uint64_t pings;         /* received */
  uint64_t relays_limit;  /* PingReqs not tried: RN_CLUSTER_RELAY_MAX were open */
  uint64_t syncs;         /* members to which we began to send our whole table */
  uint64_t syncs_limit;   /* whole tables not sent, or comparisons refused: too many at a time */
  uint64_t comparisons;   /* begun by this node, because the sums of two tables differed */
  uint64_t watch_limit;   /* members not watched: above RN_CLUSTER_WATCH_MAX */
  uint64_t suspicions;    /* begun by this node */
  uint64_t confirmations; /* of a suspicion that existed already */
  uint64_t reprieves;     /* missing answers that phi did not find unusual */
  uint64_t doubts;        /* failed probes that no second watcher agreed with */
  uint64_t late_answers;  /* to a probe whose time was over */
  uint64_t vouched;       /* published nodes marked Alive again, because they answered */
  /* Ticks that came over half an interval late. Deadlines are then extended by the lost time. */
  uint64_t lost_time;
  uint64_t bad_messages; /* messages that do not decode, or do not fit the request */
  uint64_t strangers;    /* updates ignored: a stranger sent them */
  uint64_t foreign;      /* updates refused: their node has another RN_CLUSTER_NAME_TAG */
  uint64_t meets_limit;  /* strangers not pinged: too many in one round */
};

/* A node that keeps sending requests, and does not answer at its own address. */
struct rn_cluster_unmet {
  struct rn_addr at, by; /* the address that it advertises, and the one that it sends from */
  uint64_t since_ns, last_ns;
  char id[RN_MEMBER_ID_MAX + 1]; /* empty: it is a stranger, and was pinged at each request */
  uint32_t misses;               /* of a member: our requests that it has not answered */
};

/* A node of another cluster. The texts are printable, and may be cut. */
struct rn_cluster_foreigner {
  char id[RN_MEMBER_ID_MAX + 1], name[64];
  struct rn_addr addr;
};

/* Bytes needed, 64-byte aligned; 0 if a value of cfg is out of range. */
size_t rn_cluster_footprint(const struct rn_cluster_config *cfg);

/* Formats mem, footprint bytes, 64-byte aligned. self: id, address, tags and incarnation of this
 * node. The incarnation must be higher than any that this node had before: take the milliseconds
 * since 1970, for example. seed and hash_key: random. The first round is due within interval_ns.
 * RN_OK; RN_ERR_INVAL: cfg is out of range, or rn_members_apply would refuse self; RN_ERR_LIMIT:
 * self is above RN_CLUSTER_SELF_MAX. Nothing to release. */
int rn_cluster_init(void *mem, const struct rn_cluster_config *cfg,
                    const struct rn_swim_update *self, uint64_t seed, const uint8_t hash_key[16],
                    const struct rn_cluster_io *io, void *app, uint64_t now_ns,
                    struct rn_cluster **out);

/* Takes other values from now on; capacity stays. The next round comes within the new interval.
 * RN_OK, or RN_ERR_INVAL: cfg is out of range, and nothing has changed. */
int rn_cluster_configure(struct rn_cluster *c, const struct rn_cluster_config *cfg,
                         uint64_t now_ns);

/* Adds a seed: an address that is pinged while no member is known there. It is pinged each round
 * while no other member is alive, else each tenth round. RN_OK or RN_ERR_LIMIT. */
int rn_cluster_seed(struct rn_cluster *c, const struct rn_addr *addr);
/* Replaces all seeds; count is at most RN_CLUSTER_SEEDS_MAX. Members that were found stay. If an
 * address is new, seeds are pinged in each of the next rounds. */
void rn_cluster_set_seeds(struct rn_cluster *c, const struct rn_addr *addrs, uint32_t count);
#define RN_CLUSTER_NEW_SEED_ROUNDS 5U

/* Sets the wall clock, in milliseconds since 1970: rn_members_clock. */
void rn_cluster_clock(struct rn_cluster *c, uint64_t wall_ms);

/* Adds a member that an earlier run of this node knew, as hearsay. Suspect becomes Alive. An
 * incarnation too high to be believed becomes 0. An entry about this node itself is ignored. */
void rn_cluster_remember(struct rn_cluster *c, const struct rn_swim_update *known, uint64_t now_ns);

/* When to call rn_cluster_tick next: absolute, in ns. Any call may move it to an earlier time. */
uint64_t rn_cluster_next_ns(const struct rn_cluster *c);
void rn_cluster_tick(struct rn_cluster *c, uint64_t now_ns);

/* A request came from address `from`. io.answer is called for it exactly once, now or later. Any
 * bytes are safe. RN_OK; after an error the answer has no bytes: the error of rn_swim_get, or
 * RN_ERR_PROTO for an Ack, which is not a request, or a Sync whose body makes no sense. */
int rn_cluster_heard(struct rn_cluster *c, const struct rn_addr *from, uint64_t request,
                     const uint8_t *msg, size_t len, uint64_t now_ns);
/* The answer to request `id` of io.ask; len 0: the stream ended without bytes. Any bytes are
 * safe. */
void rn_cluster_answered(struct rn_cluster *c, uint32_t id, const uint8_t *msg, size_t len,
                         uint64_t now_ns);
/* Request `id` of io.ask failed: no answer will come. */
void rn_cluster_failed(struct rn_cluster *c, uint32_t id, uint64_t now_ns);

/* Changes a tag of this node; the other members are told. RN_OK; RN_ERR_LIMIT (rn_tags_set,
 * RN_CLUSTER_SELF_MAX); RN_ERR_INVAL: RN_CLUSTER_TAG and RN_CLUSTER_NAME_TAG cannot be changed, or
 * a text is not printable. RN_DIGEST_TAG, RN_OFFER_TAG, RN_TAKEN_TAG, RN_DRAIN_TAG, RN_TERMS_TAG,
 * RN_DIRECTOR_TAG and RN_APART_TAG are removed, in this order, if another tag needs their room. */
int rn_cluster_tag_set(struct rn_cluster *c, struct rn_bin_str key, struct rn_bin_str value);
int rn_cluster_tag_unset(struct rn_cluster *c, struct rn_bin_str key);
/* Gives this node another address, with a higher incarnation; the other members are told. Does
 * nothing if the node has that address or has left, or if the address is not usable. */
void rn_cluster_move(struct rn_cluster *c, const struct rn_addr *addr, uint64_t now_ns);
/* Makes this node Left. The members that it watches are told at once. The rounds go on, and tell
 * the other members. */
void rn_cluster_leave(struct rn_cluster *c, uint64_t now_ns);
/* Tells the members that this node, which has left, still finishes calls. Call it at least each
 * second. False: it is too soon for a cluster of this size. */
bool rn_cluster_linger(struct rn_cluster *c, uint64_t now_ns);
/* Lets a change of this node's entry spread before the next message or round. Call it before
 * rn_cluster_next_ns. */
void rn_cluster_spread(struct rn_cluster *c, uint64_t now_ns);

/* The membership table; valid as long as c. */
const struct rn_members *rn_cluster_members(const struct rn_cluster *c);
/* Counters since rn_cluster_init; valid as long as c. */
const struct rn_cluster_stats *rn_cluster_stats(const struct rn_cluster *c);
/* The node that was refused last, if stats.foreign is above 0; valid as long as c. */
const struct rn_cluster_foreigner *rn_cluster_foreigner(const struct rn_cluster *c);
/* A node that has asked for 5 s, and has not answered meanwhile; NULL: none in the last 10 s. */
const struct rn_cluster_unmet *rn_cluster_unmet(const struct rn_cluster *c, uint64_t now_ns);
/* Whether others keep suspecting this node while none of their requests arrives. */
bool rn_cluster_is_unreached(const struct rn_cluster *c);
/* Health score: 0 is healthy, up to RN_HEALTH_MAX (cluster/suspicion.h). */
uint32_t rn_cluster_health(const struct rn_cluster *c);
/* Whether this node's first comparison of tables is under way. Once asked, that comparison also
 * fetches the members that have failed or left. */
bool rn_cluster_learns_table(struct rn_cluster *c);
/* Whether many members are unreachable, as of the last round; valid as long as c. */
const struct rn_partition *rn_cluster_partition(const struct rn_cluster *c);
/* Whether the member is a node of this implementation. */
bool rn_cluster_own(const struct rn_member *member);

/* Checks every table and link. RN_OK or RN_ERR_STATE. Slow. */
int rn_cluster_check(const struct rn_cluster *c);
