/* cluster/cluster_priv.h: what the parts of the protocol share: cluster.c (the object, incoming
 * messages), round.c (which members to ping), verdict.c (what answers and silence mean), message.c
 * (the bytes), partner.c (Pings beyond the rings), name.c (nodes of other clusters). */
#pragma once
#include "cluster/cluster.h"
#include "cluster/compare.h"
#include "cluster/kring.h"
#include "cluster/patience.h"
#include "cluster/phi.h"
#include "util/rng.h"
#include "util/slab.h"

#define SYNCS_MAX 4u
#define MEETS_MAX 256u /* strangers pinged in one round */
/* While we watch published nodes, our incarnation rises by one in this time, 1 ms. It began as the
 * milliseconds since 1970, and is meant to keep pace with that clock, so that the next run starts
 * above it. */
#define RN_CLUSTER_RISE_NS 1000000u
/* Pings per round to each published node that we watch. */
#define RN_CLUSTER_QUARTERS 4u

enum purpose {
  PROBE,   /* Ping: is the member alive? */
  LATE,    /* a PROBE whose time is over: an answer still counts, silence no longer does */
  HELP,    /* PingReq: asks a helper for an indirect probe */
  RELAY,   /* Ping that a peer requested by PingReq */
  ADDRESS, /* Ping: which node is at this address? Silence means nothing */
  COMPARE, /* Sync: a step of a comparison, cluster/compare.h */
  SYNC,    /* Ping with the next part of our whole table, for a node that cannot compare */
  PULL,    /* PingReq: asks such a node to send us its whole table */
  LAST,    /* last Ping to a suspect: silence means that it has failed */
  SPREAD,  /* Ping that only exchanges news; silence is no reason for a suspicion */
  PURPOSE_COUNT
};

/* A request that this node has sent. */
struct ask {
  struct rn_list node; /* in c->open or c->spare */
  uint32_t id;         /* low bits: index in c->asks; the other bits are new for each request */
  uint8_t purpose;
  bool helped;           /* PROBE: helpers were looked for */
  uint8_t asked, nacked; /* PROBE: helpers asked; helpers that did not reach the member */
  uint8_t voters, votes; /* PROBE: the same, of the helpers that watch the member */
  bool voter;            /* HELP: the helper watches the member */
  bool ended;            /* no answer can come any more */
  uint8_t slot;          /* RELAY, SYNC: index in c->relays, c->syncs */
  uint64_t sent_ns, due_ns, seq;
  uint64_t incarnation;     /* of the member, at sent_ns */
  uint64_t wait_ns;         /* for io.ask: from sent_ns until an answer is of no use */
  struct rn_member *member; /* NULL: not known, or removed from the table since */
  uint32_t probe;           /* HELP: id of the PROBE */
  struct rn_addr to;        /* where it was sent */
};

/* An address that a stranger gave, and where the stranger's request came from. */
struct meet {
  struct rn_addr at, by;
};

struct relay {
  bool used;
  uint8_t asker_len;
  char asker[RN_MEMBER_ID_MAX];
  uint64_t request, seq; /* of the PingReq */
};

struct sync {
  struct rn_member *to; /* NULL: not in use */
  uint32_t place;       /* of the next member to send */
};

/* A member that is pinged in each round. */
struct watch {
  struct rn_member *member;
  struct rn_phi phi;
  struct rn_patience patience;
  uint64_t answered_ns; /* when it last answered a probe of ours itself; 0: never */
  uint8_t misses;       /* probes in a row that failed, with their helpers */
  bool again;           /* was pinged a second time since the last round */
};

struct suspect {
  struct rn_list node; /* in c->suspects */
  struct rn_member *member;
  struct rn_suspicion suspicion;
  bool asked;    /* its time is over, and its last Ping is open */
  uint32_t last; /* id of that Ping */
};

struct rn_cluster {
  struct rn_cluster_config cfg;
  const struct rn_cluster_io *io;
  void *app;
  struct rn_members *members;
  struct rn_rumors rumors;
  struct rn_rng rng;
  struct rn_health health;
  struct rn_partition partition;
  bool partition_stale; /* a member changed since the last rn_partition_look */
  struct rn_slab *suspect_slab;
  struct rn_list suspects;
  struct rn_list open, spare;
  struct ask asks[RN_CLUSTER_ASKS_MAX];
  struct relay relays[RN_CLUSTER_RELAY_MAX];
  struct sync syncs[SYNCS_MAX];
  struct watch watches[RN_CLUSTER_WATCH_MAX];
  uint32_t watch_count;
  bool watches_stale;            /* members, their states or tags changed */
  struct rn_member *partner;     /* NULL: none */
  uint64_t partner_round;        /* when it was drawn */
  uint64_t changed_round;        /* when our own update changed last */
  bool has_news;                 /* that should not wait for the next round */
  uint64_t hurry_ns, hurried_ns; /* next Pings for such news, UINT64_MAX: none; the last ones */
  bool left;
  struct rn_addr seeds[RN_CLUSTER_SEEDS_MAX];
  uint32_t seed_count;
  uint32_t seed_rounds; /* still to come in which seeds are pinged because one of them is new */
  struct meet meets[MEETS_MAX]; /* in this round */
  uint32_t meet_count;
  uint32_t second_looks;    /* Pings to Suspect or Failed senders, in this round */
  struct rn_member *sender; /* of the message whose updates are applied; NULL: no member */
  /* Members that the sender of the present message watches; valid if subjects_known. */
  struct rn_kring_subjects subjects;
  bool subjects_known;
  /* Size of our table at the last PULL; round of the next PULL. */
  uint32_t pulled_at, pull_round;
  uint64_t round_ns, rounds, seq;
  uint64_t quarter_ns; /* next extra Ping to published nodes; UINT64_MAX: none */
  struct compare compare;
  struct rn_cluster_stats stats;
  struct rn_cluster_foreigner foreigner;
  struct rn_cluster_unmet unmet;
  uint32_t refuted_unasked; /* suspicions of this node since the last request that has arrived */
};

/* ---- cluster.c ---- */

/* Opens a request; an rn_msg function then sends it. `member` may be NULL. Returns NULL, and counts
 * it, when too many are open. */
struct ask *rn_ask_open(struct rn_cluster *c, enum purpose purpose, struct rn_member *member,
                        uint64_t wait_ns, uint64_t now_ns);
/* The open request with that id, or NULL. */
struct ask *rn_ask_find(struct rn_cluster *c, uint32_t id);
/* Whether a request with this purpose to the member is open. */
bool rn_ask_is_open(const struct rn_cluster *c, enum purpose purpose,
                    const struct rn_member *member);
void rn_ask_close(struct rn_cluster *c, struct ask *a);
/* Spreads a change of a member as a rumor, and reports it by events. */
void rn_cluster_changed(struct rn_cluster *c, struct rn_member *member, unsigned int changes);

/* ---- message.c ---- */

/* The first sends a Ping to `to`. The second sends a PingReq that asks a->member to ping target. */
void rn_msg_ping(struct rn_cluster *c, struct ask *a, const struct rn_addr *to);
void rn_msg_ping_req(struct rn_cluster *c, struct ask *a, const struct rn_member *target);
/* Sends a PingReq with this node as the target: it asks a->member to send its whole table. */
void rn_msg_pull(struct rn_cluster *c, struct ask *a);
/* Sends the Ping of a SYNC, with as many members as fit, from sync->place on. */
void rn_msg_sync(struct rn_cluster *c, struct ask *a);
/* Answers a request with an Ack. The sender may be a stranger. */
void rn_msg_ack(struct rn_cluster *c, uint64_t request, const struct rn_swim_msg *msg);
/* The same with our own update and no other. */
void rn_msg_ack_alone(struct rn_cluster *c, uint64_t request, const struct rn_swim_msg *msg);
/* Answers a PingReq with an Ack: the member has answered us. */
void rn_msg_relayed(struct rn_cluster *c, const struct relay *r, const struct rn_member *member);
/* Applies the updates of a message that came from address `at`. The message is the answer to `a`,
 * or a request if `a` is NULL. Returns the member that sent it; NULL: a stranger did. */
struct rn_member *rn_msg_updates(struct rn_cluster *c, const struct rn_swim_msg *msg,
                                 const struct rn_addr *at, const struct ask *a, uint64_t now_ns);
/* Returns `from`, with the host of `at` if `from` has none: a node that is bound to all addresses
 * does not know its own. */
struct rn_addr rn_msg_complete(const struct rn_addr *from, const struct rn_addr *at);

/* ---- name.c ---- */

/* Whether the update is about a node of another cluster. Counts it if so. */
bool rn_name_refuses(struct rn_cluster *c, const struct rn_swim_update *u);
/* Whether a message says that its sender is such a node: then nothing in it counts. A member at
 * whose address that node has answered fails at once. at, a: as in rn_msg_updates. */
bool rn_name_refuses_sender(struct rn_cluster *c, const struct rn_swim_msg *msg,
                            const struct rn_addr *at, const struct ask *a, uint64_t now_ns);
/* Whether an update that is not about its sender may be about a node of another cluster. */
bool rn_name_refuses_hearsay(struct rn_cluster *c, const struct rn_swim_update *u,
                             struct rn_bin_str sender, const struct rn_addr *at,
                             const struct ask *a, uint64_t now_ns);

/* ---- partner.c ---- */

/* The part of a round that pings members which we do not watch. */
void rn_partner_round(struct rn_cluster *c, uint64_t now_ns);

/* ---- round.c ---- */

typedef bool rn_round_may(const struct rn_cluster *c, const struct rn_member *member,
                          const struct rn_member *than);
/* A random other member that may() accepts. All such members are equally likely, unless they are
 * few. NULL: there is none. */
struct rn_member *rn_round_draw(struct rn_cluster *c, rn_round_may *may,
                                const struct rn_member *than);
/* Accepts the Alive and Suspect members that we do not watch. */
rn_round_may rn_round_unwatched;

void rn_round(struct rn_cluster *c, uint64_t now_ns);
/* Between two rounds: pings the watched published nodes again. They learn about this node only from
 * its Pings. */
void rn_round_quarter(struct rn_cluster *c, uint64_t now_ns);
/* Plans a comparison, and sets c->hurry_ns, if there is news that should not wait. Call it after
 * anything that may have changed a member. */
void rn_round_plan(struct rn_cluster *c, uint64_t now_ns);
/* At c->hurry_ns: pings the watched members and the partner, if they lack such news. */
void rn_round_hurry(struct rn_cluster *c, uint64_t now_ns);
/* Pings a member to exchange news, unless such a Ping is open. */
void rn_round_news(struct rn_cluster *c, struct rn_member *member, uint64_t now_ns);
/* Pings a member to learn whether it is alive, unless such a Ping is open. */
void rn_round_probe(struct rn_cluster *c, struct rn_member *member, uint64_t now_ns);
/* Sends the last Ping to a suspect whose time is over. NULL: too many requests are open. */
struct ask *rn_round_last(struct rn_cluster *c, struct rn_member *member, uint64_t now_ns);
/* Pings an address to learn which node is there. */
void rn_round_address(struct rn_cluster *c, const struct rn_addr *addr, uint64_t now_ns);
/* Pings the address that a stranger gave in a request from `by`. Each host can cause only a few
 * such Pings per round, and only one of them to another host. */
void rn_round_meet(struct rn_cluster *c, const struct rn_addr *at, const struct rn_addr *by,
                   uint64_t now_ns);
/* Begins to send our whole table to a member, unless that is under way. False: too many such
 * transfers are under way. */
bool rn_round_sync(struct rn_cluster *c, struct rn_member *to, uint64_t now_ns);
/* Asks helpers for indirect probes, first the member's other watchers. Returns how many were
 * asked. */
uint32_t rn_round_help(struct rn_cluster *c, struct ask *probe, uint64_t now_ns);
/* How long a watched member may take to answer; w may be NULL. */
uint64_t rn_round_timeout_ns(const struct rn_cluster *c, const struct watch *w);
/* The watch of a member; NULL: it is not pinged in each round. */
struct watch *rn_round_watch(struct rn_cluster *c, const struct rn_member *member);

/* ---- verdict.c ---- */

/* The suspicion of a member; NULL: there is none. */
struct suspect *rn_verdict_suspect(const struct rn_cluster *c, const struct rn_member *member);
/* Request a was answered by `from`; NULL: by an unknown node. Closes a. But if the wrong node
 * answered a probe, that is handled as silence. */
void rn_verdict_answer(struct rn_cluster *c, struct ask *a, struct rn_member *from,
                       uint64_t now_ns);
/* Request a got no answer. empty: the peer ended the stream without bytes. */
void rn_verdict_silence(struct rn_cluster *c, struct ask *a, bool empty, uint64_t now_ns);
/* A sign of life from a member, even if it is suspected: it answered us or a helper. A request
 * counts too, if the member is a node of this implementation. */
void rn_verdict_heard(struct rn_cluster *c, struct rn_member *member, uint64_t now_ns);
/* Whether we watch the member, know that it is too slow for an indirect probe, and have no doubt
 * about it. */
bool rn_verdict_only_slow(struct rn_cluster *c, const struct rn_member *member, uint64_t now_ns);
/* The member sent us a request. */
void rn_verdict_asked(struct rn_cluster *c, struct rn_member *member, uint64_t now_ns);
/* Forgets the sender of the previous message. Call it before the updates of each message. */
void rn_verdict_message(struct rn_cluster *c);
/* `by` reports a member as Suspect. is_new: the member was not Suspect here before. */
void rn_verdict_hearsay(struct rn_cluster *c, struct rn_member *member, struct rn_member *by,
                        bool is_new, uint64_t now_ns);
/* Ends the suspicion of a member, for any reason. */
void rn_verdict_clear(struct rn_cluster *c, struct rn_member *member);
/* Sends the last Ping to each suspect whose time is over. */
void rn_verdict_expire(struct rn_cluster *c, uint64_t now_ns);

/* unmet.c: a stranger has sent a request from `by`, and is pinged at `at`. */
void rn_unmet_stranger(struct rn_cluster *c, const struct rn_addr *at, const struct rn_addr *by,
                       uint64_t now_ns);
/* A request has come from `by`. sender NULL: from no member. was_suspect: before that request. */
void rn_unmet_asked(struct rn_cluster *c, const struct rn_member *sender, bool was_suspect,
                    const struct rn_addr *by, uint64_t now_ns);
/* Our request to an address has ended. from: the member that has answered; NULL: none. */
void rn_unmet_ended(struct rn_cluster *c, const struct rn_addr *to, const struct rn_member *from);
