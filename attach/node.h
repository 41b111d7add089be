/* attach/node.h: our attachments to the node. To detach is to drain as any service does, so each
 * period in which the server is serving has an attachment of its own. All share the slots. */
#pragma once
#include "attach/relay.h"

#define RN_AT_APPS_MOST 16u

/* Set the first three fields, and leave the rest zero. */
struct rn_at_node {
  const struct rn_at_options *options;
  struct rn_at_relay *relay;
  int epoll; /* the events of attachments have a NULL pointer */

  bool is_attached; /* the last of `apps` takes calls; all others drain */
  size_t app_count;
  struct rpcnet_app *apps[RN_AT_APPS_MOST];
  struct rn_at_methods methods; /* of the last attachment */
  char trouble[RN_AT_TEXT_BYTES];
};

/* Serves the methods; n is not attached. Waits for the node. False after an error, which it has
 * logged. With RN_AT_APPS_MOST attachments still draining, the oldest loses its calls. */
bool rn_at_node_attach(struct rn_at_node *n, const struct rn_at_methods *methods);

/* Takes no new calls. Those in progress go on. */
void rn_at_node_detach(struct rn_at_node *n);

/* The same, but takes the calls that have nowhere else to go, as rpcnet_app_drain does. */
void rn_at_node_drain(struct rn_at_node *n);

/* Runs the handlers, and closes the attachments that have drained. */
void rn_at_node_process(struct rn_at_node *n);

/* Logs when the node has gone or come back. The library attaches again by itself. */
void rn_at_node_tick(struct rn_at_node *n);

/* Closes all attachments, and cancels their calls. */
void rn_at_node_close(struct rn_at_node *n);
