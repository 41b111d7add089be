/* gateway/upstream.h: a loop's clients of librpcnet. After a reload there is a new one, and
 * the older ones last until their calls have ended. */
#pragma once
#include "gateway/loop.h"
#include "util/err.h"

#define RN_GW_CONNECT_MS 60000u /* that calls wait for a connection, as they do for a service */

struct rn_gw_upstream {
  struct rn_gw_watch watch;
  struct rn_list node;
  struct rpcnet_client *client;
  int fd; /* of the client */
  uint32_t users;
  bool is_due; /* rpcnet_client_process has work */
};

/* For any thread. NULL: the reason is logged. */
struct rpcnet_client *rn_gw_client_open(const struct rn_gw_options *o);

/* Takes over the client, for all later calls. False: it is closed, for lack of descriptors or
 * memory. */
bool rn_gw_upstream_add(struct rn_gw_loop *l, struct rpcnet_client *client);

void rn_gw_upstreams_drive(struct rn_gw_loop *l);
void rn_gw_upstreams_close(struct rn_gw_loop *l);

/* The client for a new call or stream. rn_gw_upstream_give follows when that has ended. */
static inline struct rn_gw_upstream *rn_gw_upstream_take(struct rn_gw_loop *l) {
  struct rn_gw_upstream *u = RN_LIST_ENTRY(l->upstreams.next, struct rn_gw_upstream, node);
  u->users++;
  u->is_due = true;
  return u;
}

static inline void rn_gw_upstream_give(struct rn_gw_upstream *u) {
  RN_ASSERT(u != NULL && u->users > 0);
  u->users--;
}
