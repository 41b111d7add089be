/* bench/micro/path/node.h: a node on a host of the LAN, with an lcore for each queue. They are the
 * product's, with all modules but plugins. This file stands in for rpcnet-control. Errors end the
 * program. */
#pragma once
#include <rpcnet/app.h>

#include "bench/micro/attachment.h"
#include "bench/micro/path/lan.h"
#include "dataplane/lcore.h"
#include "harness/pki.h"

#define NODE_METHOD "Shop.echo"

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
  struct rpcnet_app *app; /* echoes NODE_METHOD */
  bool app_has_worked;    /* in its last turn */
};

/* A worker with an attached application. */
struct node *node_new_worker(uint32_t host_idx, const struct pki *pki);

/* A director with room for these clients and open calls. Its workers are on the next hosts. */
struct node *node_new_director(uint32_t host_idx, const struct pki *pki, uint32_t workers,
                               uint32_t clients, uint32_t calls);

/* Whether the lcore has something to do now. */
bool node_is_due(const struct node_lcore *l);

/* Sets the lcore's clock, so that its next step begins now and takes NODE_TURN_NS. */
void node_set_clock(struct node_lcore *l);

/* Answers the lcore's messages to control. */
void node_control(struct node_lcore *l);
