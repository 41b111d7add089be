/* sdk/client/directors.h: joins the choice of a server (client/failover/failover.h) to connections.
 *
 * It has a dialler for each role, shows them to the state machine, and carries out its orders. It
 * decides nothing, and knows nothing of calls. All of this belongs to the thread that has the turn
 * (client/library.h). */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "client/dialler.h"
#include "client/failover/detour.h"
#include "client/failover/failover.h"

struct rn_directors_params {
  struct rn_dialler *used; /* of the named servers; it gets the calls */
  uint32_t option;         /* enum rpcnet_directors */
  uint32_t silence_ms;     /* the option; 0: not set */
  const char *zone;        /* may be NULL; not kept */
};

/* The calls and streams of the used server, as in struct rn_failover_view. */
struct rn_demand {
  bool is_wanted, has_queued, has_early;
};

struct rn_directors {
  struct rn_directors_params params;
  bool active; /* false: the options leave nothing to do */
  bool has_unsent_ask;
  uint64_t silence_ns;
  uint64_t steps; /* of the machine, so far */
  struct rn_dialler *of[RN_ROLES];
  struct rn_lookup_more listed; /* for the scout */

  /* Calls of rpcnet.directors; each connection has at most one. */
  struct rn_directors_ask {
    struct rn_directors *of;
    struct rn_rpc_client_call *call; /* NULL: it is not sent yet */
    uint32_t serial;                 /* of its connection; 0: this place is free */
  } asks[RN_ROLES];

  /* Why the last server that answered was no stand-in. Later dials must not hide that. */
  char unfit[512];

  struct rn_timer alarm, detour_alarm;
  uint64_t detour_ns; /* of that alarm; 0: it is not set */
  uint64_t stay_ns;   /* from when rn_directors_stays holds; 0: no server has drained */
  bool has_rung;      /* that alarm */
  struct rn_failover machine;
  struct rn_dialler spare, scout;
};

void rn_directors_init(struct rn_directors *s, const struct rn_directors_params *params);
/* Closes the connections of the spare and the scout. */
void rn_directors_fini(struct rn_directors *s);

/* Call this after each step of the client, and before jobs are sent if rn_directors_is_due. It runs
 * no function of the user. True if there is something to send now. */
bool rn_directors_step(struct rn_directors *s, struct rn_demand demand);

static inline bool rn_directors_is_due(const struct rn_directors *s) {
  return s->of[RN_USED]->conn == NULL || s->machine.next_ns == 0;
}

/* Whether jobs must not be sent to the used server now. The machine may not have seen its
 * connection yet. */
static inline bool rn_directors_hold(const struct rn_directors *s) {
  const struct rn_failover *f = &s->machine;
  const struct rn_dialler *d = s->of[RN_USED];
  return rn_failover_holds(f) ||
         (f->cluster[0] != '\0' && (d->conn == NULL || d->serial != f->of[RN_USED].serial));
}

/* The server at conn has refused a job. True: the job is to be queued again. deadline_ns 0: it has
 * none. This may be called within events of the client. */
bool rn_directors_refused(struct rn_directors *s, struct rn_detour *d, struct rn_quic_conn *conn,
                          enum rn_setback_kind why, uint64_t deadline_ns);
/* A draining server has refused a job, and admits those that have nowhere else to go. */
void rn_directors_still_admits(struct rn_directors *s);
/* Whether the client has looked for another server since then, in vain. */
bool rn_directors_stays(const struct rn_directors *s);
/* rn_detour_next. */
enum rn_role rn_directors_place(struct rn_directors *s, struct rn_detour *d);
/* rn_detour_served. */
void rn_directors_served(struct rn_directors *s, const struct rn_detour *d);
/* rn_failover_suspect. */
void rn_directors_suspect(struct rn_directors *s);
/* Why the scout has found no spare, as text for people; "" if there is no reason yet. */
const char *rn_directors_trouble(const struct rn_directors *s);
/* Reads how a call of rpcnet.directors has ended. *list is valid only for RN_TOLD_LIST. */
enum rn_told rn_directors_told(const struct rn_rpc_result *r, struct rn_director_list_view *list);
/* Sends the ACKs that the spare and the scout owe. */
void rn_directors_ack(struct rn_directors *s);
