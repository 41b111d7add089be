/* client/directors.h: servers that stand in for the one in use, usually the directors of a cluster.
 *
 * The client's own dialler knows only the servers that the user has named. A second dialler keeps
 * a spare connection: to the best director that rpcnet.directors has listed, or else to another
 * named server. The client moves by taking over that connection, when the server in use
 *
 *   - has no connection any more: it drains, has closed it, or was started again;
 *   - is silent while the spare answers. Silence of both may be the client's own fault;
 *   - ranks lower than the spare, by zone and then by a hash with the client's random ID.
 *
 * A listed address may be out of date, or out of reach. So it gets calls only after a director has
 * answered there, on the spare connection, that it takes clients.
 *
 * All of this belongs to the thread that has the turn (client/library.h). */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "client/dialler.h"
#include "wire/director_list.h"

#define RN_DIRECTORS_SHUNNED 4u

struct rpcnet_client;

/* What the server at one dialler's connection has said about itself. */
struct rn_standing {
  struct rn_directors *of;
  struct rn_dialler *dialler;
  uint64_t connection;             /* rn_dialler.connections, for which this holds */
  struct rn_rpc_client_call *call; /* of rpcnet.directors; NULL: none */
  uint64_t ask_ns;                 /* when to make that call; UINT64_MAX: not again */
  enum { RN_STANDING_UNKNOWN, RN_STANDING_GOOD, RN_STANDING_BAD } is;
};

/* Why the server in use has given the client no other one. */
enum rn_alone {
  RN_ALONE_UNASKED,
  RN_ALONE_NOT_ASKING,
  RN_ALONE_NO_LIST,
  RN_ALONE_INDIRECT,
  RN_ALONE_ONLY_ONE
};

struct rn_directors {
  struct rpcnet_client *cl;
  bool active;    /* false: the options leave nothing to do */
  bool asks;      /* it calls rpcnet.directors */
  bool takes_any; /* also the list of a director that was not dialled at its own address */
  bool deserts;   /* it dials a silent server anew if there is no other */
  uint64_t id, zone, silence_ns;

  struct rn_dialler spare;
  struct rn_standing used, spared;

  /* The last list, the best director first. A rank of 0 stands for one that drains. */
  struct rn_addr addrs[RN_DIRECTOR_LIST_MAX];
  uint64_t ranks[RN_DIRECTOR_LIST_MAX];
  struct rn_lookup_more listed; /* has their count */
  struct rn_addr own;           /* of the director in use, as it is listed */
  bool is_new;                  /* the spare was not compared with this list yet */
  bool answered;                /* the connection in use has had an answer to rpcnet.directors */
  bool may_move;                /* to a spare with a higher rank */
  enum rn_alone alone;          /* unless rn_directors_has_others */
  uint64_t moves;               /* to a spare, so far */

  struct rn_shunned {
    struct rn_addr addr;
    uint64_t until_ns;
  } shunned[RN_DIRECTORS_SHUNNED];
  uint32_t shunned_count; /* so far: the oldest place is used again */

  bool connected, spare_connected; /* at the last step */
  bool urgent;                     /* at the last step, calls waited for a spare */
  uint64_t probed_ns;              /* rn_dialler.doubted_ns for which the spare got a PING */
  uint64_t dial_ns;                /* a spare that is not urgent waits until then */
  uint64_t settled_ns;             /* from then on, a new list may move the client */
  uint64_t retry_ns; /* the pause until the list is asked for again, while a spare is missing */
  struct rn_timer alarm;
  uint64_t alarm_ns; /* 0: not set */
};

/* While opening, when cl has its server. zone may be NULL. */
void rn_directors_init(struct rn_directors *s, struct rpcnet_client *cl, const char *zone);
/* Closes the spare connection. */
void rn_directors_fini(struct rn_directors *s);

/* Call this before jobs are sent, and after each step of the client. It runs no function of the
 * user. True if there is something to send now. */
bool rn_directors_step(struct rn_directors *s);

/* No thread has run the client for away_ns. */
void rn_directors_on_pause(struct rn_directors *s, uint64_t away_ns);

/* Whether the client knows another server than the one in use. */
bool rn_directors_has_others(const struct rn_directors *s);
/* Whether the client knows another server, or was told by silence_ms to look for one. */
bool rn_directors_stand_in(const struct rn_directors *s);
/* Whether the client could move now. */
bool rn_directors_has_spare(const struct rn_directors *s);
