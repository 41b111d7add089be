/* bench/micro/path/clients.h: the clients, on one host of the LAN. They share one endpoint, but
 * each has a connection, and a pair of address and port, of its own. A client makes its next call
 * when it has an answer, or when its rest is over. An error or a wrong answer ends the program. */
#pragma once
#include "bench/micro/path/lan.h"
#include "dataplane/port/link.h"
#include "harness/rpc_peer.h"

#define CLIENTS_MAX       16000u /* 250 addresses with 64 ports */
#define CLIENTS_CALLS_MAX 60000u /* open, of all clients */
#define CLIENTS_BYTES_MAX (1u << 20)

struct clients {
  uint32_t outstanding; /* calls that each client keeps open; may be set to 0 at any time */
  uint32_t bytes;       /* of the parameters, and so of the answer */
  const char *method;
  uint64_t every_ns; /* if not 0: a client calls only this often, and the clients take turns */

  uint32_t count, dialled, ready;
  uint32_t open;     /* calls */
  uint64_t answered; /* calls */

  struct rpc_peer peer;
  struct lan_host *host;
  uint32_t host_idx;
  struct rn_link *link;
  struct rn_lcore_stats stats;
  struct rn_addr server;
  struct client *all;
  struct client **due; /* clients that may have room for a call */
  uint32_t due_count;
  uint32_t waking_idx; /* with every_ns: the client whose rest ends next */
  uint64_t waking_ns;
  uint8_t params[CLIENTS_BYTES_MAX];
};

/* They connect in their first turns, a few at a time. */
struct clients *clients_new(uint32_t host_idx, uint32_t count, const struct rn_addr *server,
                            const char *method);

/* Call when all are ready, and no call is open: from now on each keeps this many calls open. */
void clients_call(struct clients *c, uint32_t outstanding, uint32_t bytes);

/* Receives all frames, makes calls, and sends. */
void clients_turn(struct clients *c);
