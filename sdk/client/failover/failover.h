/* sdk/client/failover/failover.h: which of several servers gets a client's calls. The servers are
 * usually the directors of a cluster. This is a state machine without I/O: its owner describes
 * three connections, and carries out its orders. Time is an argument, and is never 0.
 *
 *   scout --> spare --> used       a connection only moves this way
 *
 *   used    gets the calls. The owner dials the named servers for it whenever calls wait.
 *   spare   has proved that it can stand in. It also gets calls for which `used` has no worker.
 *   scout   is dialled on the machine's orders, and asked who it is. It gets no calls.
 *
 * A server says who it is in its answer to rpcnet.directors (wire/director_list.h). The states are
 * those of the used connection:
 *
 *   NONE          connected -> VETTING
 *   VETTING       it is of our cluster, or the client knows no cluster's name -> SERVING
 *   SERVING       a call is refused with "shutting down" -> QUESTIONING
 *   QUESTIONING   it answers rpcnet.directors, so a worker has said that -> SERVING
 *   any           lost, left, or replaced by the spare -> NONE
 *
 * Invariants, which rn_failover_check tests:
 *
 *   1. Once the client has learnt its cluster's name, no call is sent on a connection before its
 *      server has answered, and none to a server that has given another name.
 *   2. The spare is fit to stand in, and is not the used server. An address that is not named is
 *      fit only with a director of the right cluster and group.
 *   3. The client never forgets the director that it used last, nor the named servers.
 *   4. While calls wait for a server and a second server is known, the scout is dialled at least
 *      every RN_FAILOVER_PASS_NS, plus 250 ms for each address.
 *
 * tests/sim/test_failover.c also tests what follows from them: no call runs in another cluster, and
 * calls succeed within 5 s if a suitable director serves. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "client/failover/found.h"
#include "client/failover/roster.h"
#include "util/rng.h"

/* Streams may keep an old connection for long. This much room is for moves that cannot wait. */
#define RN_FAILOVER_ROOM_KEPT 4u

/* The time of one pass of the search. Calls wait for one pass before a poor server will do, and a
 * server that was left, or had no worker, sits one out. After a pause of that length, the search
 * begins anew. */
#define RN_FAILOVER_PASS_NS    UINT64_C(2000000000)
#define RN_FAILOVER_NAME_BYTES 64u

enum rn_role { RN_USED, RN_SPARE, RN_SCOUT, RN_ROLES };

/* ---- what the owner sees ---- */

enum rn_contact {
  RN_CONTACT_NONE,
  RN_CONTACT_DIALLING,
  RN_CONTACT_UP,
  RN_CONTACT_DOUBTED, /* a PING is on its way */
  RN_CONTACT_MISSED,  /* it was not answered in time */
  RN_CONTACT_SILENT   /* for the whole time of the option silence_ms */
};

struct rn_role_view {
  enum rn_contact contact;
  uint32_t serial;    /* of its last connection, which keeps it in each role; 0: there was none */
  struct rn_found at; /* of that connection */
  bool may_be_asked;  /* it speaks rpcnet/1 */
  bool was_rejected;  /* without a connection: the last dial ended with a TLS alert */
  uint32_t room;      /* how many more connections this role can leave to finish their calls */
  uint64_t heard_ns;  /* the last packet from the server */
  uint64_t doubted_ns;
};

struct rn_failover_view {
  struct rn_role_view roles[RN_ROLES];
  uint64_t trip_ns; /* the round trip of the last used connection */
  bool is_wanted;   /* calls need a server */
  bool has_queued;  /* calls wait to be sent */
  bool has_early;   /* calls are on a connection in its handshake */
};

/* ---- what the owner has to do ---- */

enum rn_order_kind {
  RN_ORDER_NONE,
  RN_ORDER_ASK,   /* call rpcnet.directors, and report the result to rn_failover_answered */
  RN_ORDER_PING,  /* begin to doubt the connection */
  RN_ORDER_DIAL,  /* the scout tries rn_failover.search.addrs, and then the named servers */
  RN_ORDER_STOP,  /* the scout stops dialling */
  RN_ORDER_DROP,  /* the role gives up its connection, whose calls may finish */
  RN_ORDER_ADOPT, /* the same, and it takes the connection of the next role */
  RN_ORDER_DESERT /* `used` gives up its connection, and dials anew */
};

/* Why a connection is given up. */
enum rn_cause {
  RN_CAUSE_NEEDLESS,
  RN_CAUSE_SILENT, /* its idempotent calls should be made again */
  RN_CAUSE_DRAINS,
  RN_CAUSE_FOREIGN, /* rn_order.cluster is not ours */
  RN_CAUSE_OTHER_GROUP,
  RN_CAUSE_NO_DIRECTOR,
  RN_CAUSE_NO_ANSWER,
  RN_CAUSES
};

/* Whether the server is no stand-in at all, however well it works. */
static inline bool rn_cause_is_unfit(enum rn_cause cause) {
  return cause == RN_CAUSE_FOREIGN || cause == RN_CAUSE_OTHER_GROUP ||
         cause == RN_CAUSE_NO_DIRECTOR;
}

struct rn_order {
  enum rn_order_kind kind;
  enum rn_role role;
  enum rn_cause cause;
  const char *cluster; /* printable; valid until the next call of the machine */
};

/* What came of RN_ORDER_ASK. */
enum rn_told {
  RN_TOLD_NOT_YET, /* an error that may pass */
  RN_TOLD_NO_LIST, /* the server lacks the method, denies it, or makes no sense */
  RN_TOLD_LIST,    /* it may be empty */
  RN_TOLD_DRAINS
};

/* ---- the machine; the owner may read its fields ---- */

enum rn_failover_state {
  RN_FAILOVER_NONE,
  RN_FAILOVER_VETTING,
  RN_FAILOVER_SERVING,
  RN_FAILOVER_QUESTIONING,
  RN_FAILOVER_STATES
};

/* Why the used server has given the client no other one. */
enum rn_alone {
  RN_ALONE_UNASKED,
  RN_ALONE_NOT_ASKING,
  RN_ALONE_NO_LIST,
  RN_ALONE_INDIRECT,
  RN_ALONE_ONLY_ONE
};

/* What the scout looks for, the most pressing last. */
enum rn_need {
  RN_NEED_NOTHING,
  RN_NEED_NAMED,  /* what a named director says, now that the used one does not list it */
  RN_NEED_BETTER, /* a spare with a higher rank */
  RN_NEED_SPARE,
  RN_NEED_WORKERS, /* a director that has some; from here on, calls wait */
  RN_NEED_SERVER
};

/* What the server at one connection has said. It stays when the connection has ended. */
struct rn_standing {
  uint32_t serial;
  bool is_open;
  bool is_asked; /* the answer is outstanding */
  enum rn_told told;
  struct rn_found at;
  struct rn_addr own; /* its address in the cluster, or else at.addr */
  bool is_director, has_facts;
  bool is_stranger; /* it gives no cluster's name, although it should */
  bool is_draining; /* it asks clients to go elsewhere */
  bool lists_used;
  bool is_workerless; /* it knows no worker at all */
  bool has_lacked;    /* it had no worker for the last call, or is workerless */
  char cluster[RN_FAILOVER_NAME_BYTES];
  uint64_t group;
  uint64_t since_ns, asked_ns;
  uint64_t ask_ns;    /* when it is asked next; UINT64_MAX: not by the clock */
  uint64_t served_ns; /* it has answered a call that `used` had refused; 0: it has not */
};

/* A pass is a series of dials in which no address is taken twice. */
struct rn_search {
  enum rn_need need; /* of the present or last pass */
  bool is_dialling;  /* RN_ORDER_DIAL has not led to a connection yet */
  bool wants_named, wants_better;
  uint32_t failures;   /* passes in a row that found nothing */
  uint64_t pass_ns;    /* when the pass began; 0: there is none */
  uint64_t next_ns;    /* the next pass waits until then */
  uint64_t calm_ns;    /* and until then, if no call waits for it */
  uint32_t count;      /* of addrs */
  uint32_t target_idx; /* rn_found.target_idx of these */
  struct rn_addr addrs[RN_DIRECTOR_LIST_MAX];
};

struct rn_failover_config {
  uint32_t named_count; /* hosts that the user has named */
  bool uses_lists;      /* false: only the named servers are used, whatever their cluster */
  bool takes_any_list;  /* also that of a director that was not dialled at its own address */
  bool deserts;         /* a silent server is dialled anew if there is no other */
  const char *zone;     /* may be NULL; not kept */
  uint64_t seed;
};

struct rn_failover {
  struct rn_failover_config cfg;
  struct rn_failover_view view; /* the owner writes it before each rn_failover_step */
  uint64_t now_ns;
  uint64_t next_ns; /* step again by then, or when the view changes; 0: at once */

  enum rn_failover_state state;
  struct rn_standing of[RN_ROLES];
  struct rn_roster roster;
  struct rn_search search;
  struct rn_rng rng;

  char cluster[RN_FAILOVER_NAME_BYTES]; /* "": not learnt. It never changes afterwards */
  uint64_t named_group, used_group;     /* as last said by such a director; 0: not known */
  struct rn_addr last;                  /* the director that last got calls */
  uint32_t listed, others, formers;     /* roster entries: listed; of these not `last`; former */
  bool is_last_unnamed;
  enum rn_alone alone;
  uint64_t moves; /* to the spare, so far */

  bool has_questioned;  /* QUESTIONING: the outstanding ask was sent after the refusal */
  bool may_rise;        /* to a spare with a higher rank */
  bool doubts_group;    /* calls wait to hear whether a named director differs from the used one */
  uint64_t retry_ns;    /* the pause between lists while something is missing; 0: the usual one */
  uint64_t settled_ns;  /* from then on, a list may set may_rise */
  uint64_t pinged_ns;   /* the doubt of `used` for which the spare got a PING */
  uint64_t wanting_ns;  /* since when calls wait for a server; 0: they do not */
  uint64_t wanted_ns;   /* when they last did */
  uint64_t lacking_ns;  /* when `used` last had no worker for a call */
  uint64_t patience_ns; /* until then, such calls wait for the scout */
  uint64_t fled_ns;     /* the last move for lack of workers */
  uint64_t group_ns;    /* when doubts_group last ended */
  uint64_t suspected_ns;
};

void rn_failover_init(struct rn_failover *f, const struct rn_failover_config *cfg);

/* Returns the next order. Carry it out, write the view anew, and step again until the order is
 * RN_ORDER_NONE. No order can fail. */
struct rn_order rn_failover_step(struct rn_failover *f, uint64_t now_ns);

/* list: only for RN_TOLD_LIST. */
void rn_failover_answered(struct rn_failover *f, uint32_t serial, enum rn_told told,
                          const struct rn_director_list_view *list, uint64_t now_ns);
/* Calls fail at the used director in a way that lack of workers would explain. */
void rn_failover_suspect(struct rn_failover *f, uint64_t now_ns);
/* The program has not run the client for away_ns. */
void rn_failover_paused(struct rn_failover *f, uint64_t away_ns, uint64_t now_ns);

/* Whether calls must not be sent on the used connection, nor on one that is being made. */
static inline bool rn_failover_holds(const struct rn_failover *f) {
  return f->state != RN_FAILOVER_SERVING && (f->state != RN_FAILOVER_NONE || f->cluster[0] != '\0');
}
/* Whether another server than the used one is named or listed. */
static inline bool rn_failover_has_others(const struct rn_failover *f) {
  return f->cfg.named_count > 1 || f->others > 0 || f->is_last_unnamed;
}
/* The same, or one was listed earlier. */
static inline bool rn_failover_knows_others(const struct rn_failover *f) {
  return rn_failover_has_others(f) || f->formers > 0;
}
/* Whether the client could move now. */
bool rn_failover_has_spare(const struct rn_failover *f);
/* Whether the scout has to leave this address out. Also for named addresses. */
bool rn_failover_skips(const struct rn_failover *f, const struct rn_found *at);
/* Whether waiting calls should go on waiting, although the named servers are hopeless. */
bool rn_failover_has_hope(const struct rn_failover *f);

/* Writes a cluster's name, which may be any bytes, as the machine keeps and compares it. */
void rn_failover_name(char out[RN_FAILOVER_NAME_BYTES], struct rn_bin_str name);

/* After a step that gave no order. Returns the invariant that is broken, as text; NULL: none. */
const char *rn_failover_check(const struct rn_failover *f);
