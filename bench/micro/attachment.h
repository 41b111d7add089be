/* bench/micro/attachment.h: what rpcnet-control does for an application that attaches to a
 * node. Each function waits for the application, and ends the program after an error. */
#pragma once
#include <stdint.h>

#include "dataplane/app_maps.h"
#include "ring/msg.h"

struct attachment {
  /* Set by the caller. */
  struct rn_app_maps *maps; /* the memory that the node's module `apps` shares */
  uint32_t calls;           /* most calls that the application has at a time */
  void (*tell)(void *ctx, const struct rn_msg *m); /* gives each lcore a message */
  void *ctx;
  uint32_t lcores; /* 0: one */

  char path[64]; /* of the socket; the caller unlinks it */
  int listener;
  int app; /* the application's connection */
  uint32_t generation;
};

/* Starts a->maps, and makes the socket. One socket of a process may exist at a time. */
void attachment_listen(struct attachment *a);

/* Accepts the next application, and lets it serve its first `methods` methods. */
void attachment_accept(struct attachment *a, uint32_t methods);
