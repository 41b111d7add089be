/* attach/relay.h: passes the node's calls to the gRPC server, and its responses back. */
#pragma once
#include <rpcnet/app.h>

#include "attach/server.h"

/* The handlers find it as the `user` of their application. */
struct rn_at_relay {
  struct rn_at_server *server;
  struct rn_list waiting; /* calls that need a channel with room */
  struct rn_list news;    /* streams that have changed */
  struct rn_at_head head;
  size_t call_count;
};

/* The handlers of each streaming method. */
extern const struct rpcnet_stream_events rn_at_relay_events;

/* The handler of each unary method. */
void rn_at_relay_unary(struct rpcnet_call *call, const void *params, size_t len);

/* r is all zeros. */
void rn_at_relay_init(struct rn_at_relay *r, struct rn_at_server *server);

/* Passes responses on, and starts waiting calls. If the server is down, it gives them back to the
 * node, so detach first. */
void rn_at_relay_step(struct rn_at_relay *r);

/* Call this every RN_AT_TICK_MS. If calls wait for the server's limit of streams, which holds for
 * each connection, they get a further one. */
void rn_at_relay_tick(struct rn_at_relay *r);

/* Whether another step is due at once. */
bool rn_at_relay_is_due(const struct rn_at_relay *r);
