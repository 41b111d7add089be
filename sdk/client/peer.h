/* sdk/client/peer.h: a server that librpcnet calls, and the jobs (client/job.h) that wait for its
 * connection. All of this belongs to the thread that has the turn (client/library.h). */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "client/dialler.h"
#include "client/directors.h"
#include "client/job.h"
#include "util/list.h"

struct rn_peer {
  struct rn_dialler dialler;
  struct rn_list queued;          /* jobs that wait for the connection, or for a stream of it */
  uint32_t sent;                  /* jobs on the connection */
  uint32_t barred;                /* jobs that wait for an inquiry instead: marking.h */
  struct rn_directors *directors; /* set by the owner for the client's server; else NULL */
  struct rn_list detoured;        /* jobs for which rn_detour_waits */
  /* Set by the owner for a worker: only the connection with the serial `passed` gets jobs. */
  bool is_vetted;
  uint32_t passed;
  bool may_have_claims; /* set by the owner: the worker is watched as if it had jobs */
};

void rn_peer_init(struct rn_peer *p, struct rn_dial_env *env, const struct rn_dial_to *to);
/* Sends as many queued jobs as possible. True if any was sent. */
bool rn_peer_send(struct rn_peer *p);
/* Whether jobs wait for the handshake, queued or sent as early data. */
bool rn_peer_is_wanted(const struct rn_peer *p);
/* Whether jobs were sent as early data, and wait for the handshake. */
bool rn_peer_has_early(const struct rn_peer *p);
/* Whether jobs must not be sent to p now, although it may be connected. */
static inline bool rn_peer_is_held(const struct rn_peer *p) {
  if (p->is_vetted)
    return p->dialler.conn == NULL || p->dialler.serial != p->passed;
  return p->directors != NULL && rn_directors_hold(p->directors);
}
/* Closes a connection in its handshake that has early jobs, so that they can go elsewhere. */
void rn_peer_recall_early(struct rn_peer *p);
/* True if waiting for a connection cannot help. */
bool rn_peer_is_hopeless(const struct rn_peer *p);
/* Ends all jobs of a queue, with the reason why there is no connection to p. True if there were
 * any. */
bool rn_peer_fail_all(const struct rn_peer *p, struct rn_list *queue);
/* A job has left p. */
void rn_peer_relieved(struct rn_peer *p);
