/* tests/sim/harmless/node.h: a simulated node with the default configuration. It runs the product's
 * control for membership, services and drains, and plays rpcnetd and the signer. */
#pragma once
#include "harness/pki.h"
#include "machine.h"

struct node;

/* A node on the running machine, which starts at start_ns. Its socket for services is in `dir`. */
struct node *node_new(const struct plan *p, const struct pki *pki, const char *dir,
                      uint64_t start_ns);
/* Runs until the node would sleep. */
void node_run(struct node *n);
/* The socket for services. NULL: the node cannot accept one now. */
const char *node_socket(const struct node *n);

/* The events of plan.h. */
void node_restart(struct node *n, uint64_t down_ns);
void node_kill_control(struct node *n, uint64_t down_ns);
void node_reload(struct node *n);
