/* cluster/members.h: the membership table, and the rules by which an update changes it. The table
 * has a fixed size, and is in the caller's memory; one thread owns it. It decides nothing by time:
 * the caller says which member is suspected, and when a suspect has failed.
 *
 * Which update wins:
 *
 *   hearsay            a higher incarnation, or the same one and a worse state:
 *                      Alive < Suspect < Failed < Left
 *   the member itself  the same, and also any incarnation not below its own last one. It counts as
 *                      Alive, unless it says that it left. Reason: a suspicion may have any
 *                      incarnation, and a published node never refutes. It believes the suspicion,
 *                      and calls itself Suspect
 *   a published node   the same, but a Suspect or Failed member stays so unless its incarnation is
 *                      higher
 *   about this node    never; a harmful update is refuted with a higher incarnation
 *
 * A Left member comes back only with a higher incarnation. So Failed and Left members stay as
 * tombstones, until rn_members_bury or until their places are needed.
 *
 * Members are told apart by id. When two ids have one address, an alias "seed-ADDR" gives way to
 * any other id. If neither is an alias, the id with the higher incarnation keeps the address. A
 * member that loses its address becomes Failed. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cluster/digest.h"
#include "cluster/order.h"
#include "wire/tags.h"
#include "util/addr.h"
#include "util/list.h"
#include "wire/swim.h"

#define RN_MEMBER_ID_MAX 255u /* longer ids are not recognised as gossip, protocol.md */
/* Nodes start with the milliseconds since 1970 as their incarnation. An update may be this far
 * above our clock: 70 years, so that a node whose clock starts in 1970 still believes the others.
 * Without this limit one message could raise an incarnation to the last value, and the member could
 * not refute it. */
#define RN_INCARNATION_AHEAD (UINT64_C(1) << 41)
#define RN_INCARNATION_MAX   (UINT64_MAX / 2) /* at any clock */

#define RN_KRING 3u /* fixed watchers of each member */

/* A node of this implementation has this tag, with the value RN_CLUSTER_VERSION. Such a node
 * answers PingReq, refutes, and reads the updates in an Ack. The other nodes, those of the
 * published crate, are called "published nodes". */
#define RN_CLUSTER_TAG     "rpcnet.swim"
#define RN_CLUSTER_VERSION "2"

/* What RN_CLUSTER_TAG says about a member. */
enum rn_member_kind {
  RN_MEMBER_PUBLISHED,
  RN_MEMBER_SWIM_1, /* the value "1", of earlier versions: it gets only what those send */
  RN_MEMBER_SWIM_2, /* any other value */
};

struct rn_members; /* opaque; members.c */

/* What a member says about itself, and what follows from that. It seldom changes, and is kept apart
 * so that a walk over all members reads a fourteenth of the bytes. */
struct rn_member_about {
  uint64_t ring[RN_KRING]; /* cluster/kring.h: its places, from its id alone */
  struct rn_addr addr;
  uint8_t id_len;
  char id[RN_MEMBER_ID_MAX + 1]; /* NUL-terminated; unique */
  struct rn_tags tags;
};

struct rn_member {
  const struct rn_member_about *about;
  uint64_t incarnation;     /* 0..RN_INCARNATION_MAX */
  uint64_t own_incarnation; /* from the member's last update about itself */
  uint64_t since_ns;        /* when the member entered its state */
  struct rn_list rumor;     /* cluster/rumors.h */
  uint32_t place;           /* for rn_members_at; changes when other members are removed */
  uint32_t user;            /* the caller's; 0 at first */
  uint16_t group;    /* the same for all members that one host reported: rn_members_told_by */
  uint16_t known_by; /* cluster/rumors.h */
  uint8_t state;     /* enum rn_swim_state */
  uint8_t flaps, flap_minute; /* cluster/rumors.h */
  uint8_t rumor_class : 2;    /* enum rn_rumor_class */
  uint8_t kind : 2;           /* enum rn_member_kind; an alias counts as published */
  bool alias : 1;             /* stands for an address whose node id we do not know */
  bool behind : 1;            /* the member's last update about itself was below `incarnation` */
  bool met : 1;               /* has answered us at its address: rn_members_met */
};
_Static_assert(sizeof(struct rn_member) <= 64, "one cache line");

/* What an update has changed, in one or more bits. */
enum rn_member_change {
  RN_MEMBER_ADDED = 1,       /* a new member */
  RN_MEMBER_STATE = 2,       /* another state than before */
  RN_MEMBER_INCARNATION = 4, /* a higher incarnation */
  RN_MEMBER_TAGS = 8,
  RN_MEMBER_ADDR = 16,
  RN_MEMBER_REFUTE = 32, /* about this node, and refuted: its incarnation is higher now */
};

enum rn_member_source {
  RN_MEMBER_HEARSAY,
  RN_MEMBER_ITSELF, /* the member itself, over a connection to or from it */
  /* The same, from a published node. Only rn_members_vouch ends a suspicion of it. */
  RN_MEMBER_ASKER,
};

/* gone: called before a member is removed from the table. replaced: called after a member has
 * failed because a newer one has its address. */
struct rn_members_events {
  void (*gone)(void *app, struct rn_member *m);
  void (*replaced)(void *app, struct rn_member *m);
};

struct rn_members_stats {
  uint64_t members;    /* places in use, tombstones and this node included */
  uint64_t alive;      /* Alive, this node included */
  uint64_t tombstones; /* Failed or Left */
  uint64_t published;  /* the others of kind RN_MEMBER_PUBLISHED, without aliases */
  uint64_t by_state[RN_SWIM_STATE_COUNT]; /* this node included; without aliases */
  uint64_t limit;   /* updates refused: all places are taken, none by a tombstone */
  uint64_t evicted; /* members removed to make room, most of them tombstones */
  uint64_t bad_ids; /* updates refused: id empty, above RN_MEMBER_ID_MAX or not printable */
  uint64_t bad_incarnations; /* updates refused: more than RN_INCARNATION_AHEAD above our clock */
  uint64_t bad_addrs;        /* updates refused: no address, port 0, or an address of zeros */
  uint64_t tags_left_out;    /* tags that did not fit, or were not printable */
  uint64_t stale;            /* updates that lost against what was known */
  uint64_t refuted;
  uint64_t twins;    /* of these: reports that this node is alive at another address */
  uint64_t replaced; /* members that failed because a newer one has their address */
};

/* Bytes needed, 64-byte aligned; 0 unless capacity is 1..2^20. */
size_t rn_members_footprint(uint32_t capacity);

/* Formats mem, which stays the caller's, with this node, Alive, as the only member. hash_key:
 * random. self's text is copied; its tags as far as they fit. events may be NULL. RN_OK;
 * RN_ERR_INVAL: capacity is out of range, or rn_members_apply would refuse self. Nothing to
 * release. */
int rn_members_init(void *mem, uint32_t capacity, const uint8_t hash_key[16],
                    const struct rn_swim_update *self, const struct rn_members_events *events,
                    void *app, uint64_t now_ns, struct rn_members **out);

/* Gives this node RN_CLUSTER_TAG, at the same incarnation. RN_OK, or RN_ERR_LIMIT: no room. */
int rn_members_mark_own(struct rn_members *m);

/* Returns a copy of *about that never changes, and lasts as long as the tables that use it. */
typedef const struct rn_member_about *rn_members_keeper(void *app,
                                                        const struct rn_member_about *about);
/* From now on `keep` stores what other members say about themselves, and the table's own room for
 * that stays untouched. So thousands of tables in one simulation share a copy. */
void rn_members_share(struct rn_members *m, rn_members_keeper *keep, void *app);

/* Sets the clock that limits incarnations (RN_INCARNATION_AHEAD): milliseconds since 1970. Until
 * the first call it is self's incarnation. It never goes back. */
void rn_members_clock(struct rn_members *m, uint64_t wall_ms);
/* The highest incarnation that is believed. Suspect, Failed and Left have to be below it, so that
 * the member can refute them. */
uint64_t rn_members_highest(const struct rn_members *m);

/* Applies an update. Returns its changes, bits of enum rn_member_change, or 0. *out, unless out is
 * NULL, is the member that the update is about. For an alias it is the member that has its address;
 * it is NULL when the update was refused. */
unsigned int rn_members_apply(struct rn_members *m, const struct rn_swim_update *heard,
                              enum rn_member_source source, uint64_t now_ns,
                              struct rn_member **out);

/* Sets the host that reports the updates given to rn_members_apply from now on; NULL: this node, as
 * from a file. When all places are taken and none by a tombstone, the host that reported the most
 * members loses one of them to a newcomer. So invented members cannot keep out real ones. */
void rn_members_told_by(struct rn_members *m, const struct rn_addr *by);
/* The member has answered us at its address. From now on it counts as reported by its own host. */
void rn_members_met(struct rn_members *m, struct rn_member *member);
/* A keyed hash of the member: no other node can predict it. */
uint64_t rn_members_secret(const struct rn_members *m, const struct rn_member *member);

/* The verdict of our own failure detector on another member: marks it Suspect or Failed, at its
 * present incarnation. True: this changed its state. A state that is not worse than the present one
 * changes nothing. */
bool rn_members_judge(struct rn_members *m, struct rn_member *member, enum rn_swim_state state,
                      uint64_t now_ns);

/* The member answered a probe, but is one that does not refute. If it is Suspect or Failed, marks
 * it Alive, with its incarnation raised by one so that peers accept the change. True: this changed
 * its state. */
bool rn_members_vouch(struct rn_members *m, struct rn_member *member, uint64_t now_ns);

/* Changes a tag of this node, and raises its incarnation so that peers accept the change. RN_OK, or
 * the error of rn_tags_set. */
int rn_members_tag_set(struct rn_members *m, struct rn_bin_str key, struct rn_bin_str value);
void rn_members_tag_unset(struct rn_members *m, struct rn_bin_str key);
/* Gives this node another address, at a higher incarnation. A member that had it becomes Failed.
 * False: nothing has changed, see rn_cluster_move. */
bool rn_members_move(struct rn_members *m, const struct rn_addr *addr, uint64_t now_ns);
/* Raises this node's incarnation by `by`. Peers need not be told. Does nothing after
 * rn_members_leave, or close to the highest incarnation. */
void rn_members_rise(struct rn_members *m, uint64_t by);
/* Makes this node Left, each time at a higher incarnation. After that it no longer refutes. */
void rn_members_leave(struct rn_members *m, uint64_t now_ns);

/* Removes the members that failed or left before before_ns. */
void rn_members_bury(struct rn_members *m, uint64_t before_ns);

/* The member with that id or address; NULL when there is none. */
struct rn_member *rn_members_by_id(const struct rn_members *m, struct rn_bin_str id);
struct rn_member *rn_members_by_addr(const struct rn_members *m, const struct rn_addr *addr);
struct rn_member *rn_members_self(const struct rn_members *m);
/* All members, tombstones included, by place: 0..count-1. */
uint32_t rn_members_count(const struct rn_members *m);
struct rn_member *rn_members_at(const struct rn_members *m, uint32_t place);
/* All members by their places on a ring, 0..RN_KRING-1; and the sums over them. Valid as long as
 * m. */
const struct rn_order *rn_members_order(const struct rn_members *m, uint32_t ring);
const struct rn_digest *rn_members_digest(const struct rn_members *m);
/* Whether more than four fifths of the places are in use. */
bool rn_members_nearly_full(const struct rn_members *m);
const struct rn_members_stats *rn_members_stats(const struct rn_members *m);

/* Writes the member's update. */
void rn_member_put(struct rn_bin_writer *w, const struct rn_member *member);

/* Checks every member, both maps and the counts. RN_OK or RN_ERR_STATE. Slow. */
int rn_members_check(const struct rn_members *m);
