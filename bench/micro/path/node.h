/* bench/micro/path/node.h: a node on a host of the LAN, with an lcore for each queue. They are the
 * product's, with all modules but plugins. This file stands in for rpcnet-control. Errors end the
 * program. */
#pragma once
#include <rpcnet/app.h>

#include "bench/micro/attachment.h"
#include "bench/micro/path/lan.h"
#include "bench/micro/path/settings.h"
#include "dataplane/lcore.h"
#include "harness/pki.h"

#define NODE_METHOD  "Shop.echo" /* of the applications */
#define NODE_BUILTIN "echo"

/* Simulated time that a turn takes, and that each of its frames adds. */
#define NODE_TURN_NS UINT64_C(2000)

struct node_lcore {
  struct rn_lcore lcore;
  struct node *node;
  struct rn_ring_tx to_lcore;
  struct rn_ring_rx from_lcore;
  bool has_news; /* from control or the application, since the last turn */
};

struct node {
  struct node_lcore *lcores, *end;
  struct rn_lcore_shared shared;
  struct rn_topo_view view;
  struct lan_host *host;
  const struct pki *pki; /* certificate and trust anchor of all nodes */

  /* Of a worker. */
  struct attachment attachment;
  struct rpcnet_app *app; /* echoes NODE_METHOD; NULL if the method is built in */
  bool app_has_worked;    /* in its last turn */
};

/* What all nodes of a run have in common. */
struct node_plan {
  const struct pki *pki;
  bool builtin;             /* the clients call NODE_BUILTIN, and no application attaches */
  uint32_t clients, calls;  /* the node that the clients call has room for these, and open calls */
  uint32_t workers;         /* behind a director */
  struct settings settings; /* they override those of a node's role */
};

static inline const char *node_method(const struct node_plan *plan) {
  return plan->builtin ? NODE_BUILTIN : NODE_METHOD;
}

/* A worker. If the plan has no workers behind a director, the clients call this one. */
struct node *node_new_worker(uint32_t host_idx, const struct node_plan *plan);

/* A director. Its workers are on the next hosts. */
struct node *node_new_director(uint32_t host_idx, const struct node_plan *plan);

/* Whether the lcore has something to do now. */
bool node_is_due(const struct node_lcore *l);

/* Sets the lcore's clock, so that its next step begins now and takes NODE_TURN_NS. */
void node_set_clock(struct node_lcore *l);

/* Answers the lcore's messages to control. */
void node_control(struct node_lcore *l);
