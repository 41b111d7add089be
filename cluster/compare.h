/* cluster/compare.h: two nodes compare their tables, and exchange only what differs.
 * docs/reference/swim.md, "Comparing tables", has the steps and their bytes. The node that asks
 * keeps all state (compare_ask.c); the other one only answers (compare_answer.c). Private to
 * cluster/. */
#pragma once
#include "cluster/cluster.h"

enum compare_step { COMPARE_SUM, COMPARE_SUMS, COMPARE_LIST, COMPARE_TRADE, COMPARE_BUSY };

#define COMPARE_KEY_BYTES   6u
#define COMPARE_ENTRY_BYTES 12u  /* a key and a version */
#define COMPARE_LIST_MAX    640u /* entries in one message */
#define COMPARE_UPDATES_MAX 128u /* in one message */
#define COMPARE_BODY_MAX    (9 + COMPARE_LIST_MAX * COMPARE_ENTRY_BYTES)
#define COMPARE_GUESTS      4u /* nodes whose comparisons we answer at a time */

/* Some of 2^bits groups. */
struct compare_groups {
  uint8_t bits;
  uint8_t marked[RN_DIGEST_GROUPS / 8];
};

struct compare_keys {
  uint32_t count, done;
  uint64_t keys[COMPARE_LIST_MAX];
};

struct compare {
  /* The comparison that we have begun. */
  struct rn_member *peer; /* NULL: none */
  uint32_t ask;           /* id of its open request */
  uint8_t step;           /* of that request */
  bool patient;           /* sums that differ may be news under way: look again before going on */
  uint64_t begun_round, next_key;
  struct compare_groups groups;
  struct compare_keys wanted, offered;
  /* The next ones. */
  uint64_t due_ns;        /* UINT64_MAX: none is planned */
  struct rn_member *wish; /* the next peer; NULL: a neighbour */
  uint32_t owed, turn;    /* comparisons still to make; counts through the neighbours */
  uint32_t refusals;      /* in a row */
  uint32_t changes;       /* of members, in this round */
  uint64_t burst_round;   /* a burst of changes lasts until this round */
  bool informed;          /* one comparison has come to its end */
  bool wants_gone;        /* rn_cluster_learns_table */
  bool taking;            /* the updates of a Sync are being applied */
  struct {
    const struct rn_member *member; /* NULL: free */
    uint64_t heard_ns;
  } guests[COMPARE_GUESTS];
};

/* A Sync that is being made. */
struct compare_draft {
  struct rn_bin_writer body;
  uint8_t body_bytes[COMPARE_BODY_MAX];
  const struct rn_member *tell[COMPARE_UPDATES_MAX];
  uint32_t count;
  size_t update_bytes;
};

/* ---- compare.c: what both sides need ---- */

/* Begins a message: its body has only the step. */
void rn_compare_draft(struct compare_draft *d, enum compare_step step);
/* Adds an update, unless the message is full. Call it when the body has its final length. */
bool rn_compare_tell(struct compare_draft *d, const struct rn_member *member);
/* Writes the message into buf, RN_CLUSTER_SYNC_MAX bytes. Returns its length. */
size_t rn_compare_put(const struct rn_cluster *c, const struct compare_draft *d, uint64_t seq,
                      uint8_t *buf);
/* A key or a version. */
void rn_compare_put_key(struct rn_bin_writer *w, uint64_t key);
uint64_t rn_compare_get_key(struct rn_bin_reader *r);
/* The member with the lowest key from *key on, within these groups; no alias. Moves *key behind it.
 * NULL: there is none. *pos remembers the position between calls: begin with UINT32_MAX. */
const struct rn_member *rn_compare_next(const struct rn_members *m, const struct compare_groups *g,
                                        uint64_t *key, uint32_t *pos);
/* NULL: no member has this key. */
const struct rn_member *rn_compare_find(const struct rn_members *m, uint64_t key);

/* ---- compare_ask.c ---- */

/* The part of a round: now and then compares the sum of all with a neighbour's. */
void rn_compare_round(struct rn_cluster *c, uint64_t now_ns);
/* Sets c->compare.due_ns if a comparison is owed. */
void rn_compare_plan(struct rn_cluster *c, uint64_t now_ns);
/* At c->compare.due_ns. */
void rn_compare_begin(struct rn_cluster *c, uint64_t now_ns);
/* Notes a change of a member. True: comparisons will spread it, so it need not become a rumor. */
bool rn_compare_changed(struct rn_cluster *c, const struct rn_member *member, unsigned int changes);
/* The request `id` has ended, and is closed. msg: the peer's answer; NULL: none. */
void rn_compare_ended(struct rn_cluster *c, uint32_t id, const struct rn_swim_msg *msg,
                      uint64_t now_ns);
/* Call it before a member is removed from the table. */
void rn_compare_gone(struct rn_cluster *c, const struct rn_member *member);

/* ---- compare_answer.c ---- */

/* Answers a Sync. sender: NULL for a stranger. RN_OK; RN_ERR_PROTO: the body makes no sense, and
 * the answer has no bytes. */
int rn_compare_answer(struct rn_cluster *c, const struct rn_swim_msg *msg, uint64_t request,
                      const struct rn_member *sender, uint64_t now_ns);
