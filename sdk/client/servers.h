/* sdk/client/servers.h: tells the user which servers the client uses, and why it has no spare one.
 *
 * The thread that has the turn keeps a copy up to date, which rpcnet_client_servers reads under the
 * client's lock. */
#pragma once
#include <rpcnet/client.h>
#include <stdint.h>

#define RN_SERVERS_EXCUSE_BYTES 640u

struct rn_servers {
  struct rpcnet_servers shown; /* guarded by the client's lock */
  /* What `shown` was made from; for the thread that has the turn. No padding. */
  struct rn_servers_seen {
    uint64_t steps; /* rn_directors.steps, plus 1 */
    uint32_t serial, state;
  } seen;
};

/* These two are for the thread that has the turn, without the lock. */

/* Call this after each rn_directors_step. */
void rn_servers_look(struct rpcnet_client *cl);

/* For the error of a call that the client's server has not answered. Returns "", or a clause in
 * out[RN_SERVERS_EXCUSE_BYTES] that says why no other server could stand in. */
const char *rn_servers_excuse(const struct rpcnet_client *cl, char *out);
