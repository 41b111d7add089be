/* lib/wire/director_list.h: the result of the method rpcnet.directors, by which a director names
 * those that can stand in for it (docs/reference/protocol.md, "The list of directors"). It is
 * bincode:
 *
 *   Vec<{ addr: SocketAddr, zone: String, draining: bool }>
 *   { cluster: String, group: u64, with_facts: u64, has_workers: bool }
 *
 * The first entry is the node that answers. The list of a node that is no director is empty. The
 * second part has facts about that node. Release 92b97d6 neither writes nor reads it. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "wire/bincode.h"
#include "wire/context.h"
#include "wire/rpc.h"

#define RN_DIRECTOR_LIST_METHOD "rpcnet.directors"
#define RN_DIRECTOR_LIST_MAX    64u   /* entries */
#define RN_DIRECTOR_LIST_BYTES  2000u /* a client with the lowest max_bytes still takes this */

struct rn_listed_director {
  struct rn_addr addr;
  struct rn_bin_str zone; /* at most 255 bytes; empty: none */
  bool draining;          /* clients should use another director, if there is one */
  bool has_facts;         /* its own answer has the second part: a bit of with_facts */
};

struct rn_director_facts {
  struct rn_bin_str cluster; /* cluster.name, at most 255 bytes; empty: it has none */
  uint64_t group;            /* the same for directors that treat calls alike; 0: no director */
  bool has_workers;          /* for any of its routes */
};

/* A list that was read. Its texts point into the bytes. */
struct rn_director_list_view {
  uint32_t count;
  bool has_facts; /* if not, `facts` is zero */
  struct rn_director_facts facts;
  struct rn_listed_director directors[RN_DIRECTOR_LIST_MAX];
};

/* Writes as many of the first directors as fit into out[RN_DIRECTOR_LIST_BYTES], then the facts
 * unless they are NULL, and sets *len. Returns how many directors these are. */
uint32_t rn_director_list_put(uint8_t *out, size_t *len, const struct rn_listed_director *directors,
                              uint32_t count, const struct rn_director_facts *facts);

/* Reads the first RN_DIRECTOR_LIST_MAX entries, and the facts if they follow these. Any bytes are
 * safe, and further ones are ignored. RN_OK, or RN_ERR_PROTO: then *out may be half written. */
int rn_director_list_get(const uint8_t *data, size_t len, struct rn_director_list_view *out);

/* A node of another cluster may have taken a worker's address, with a certificate that is as good.
 * So directors and cluster clients call the method on each new connection to a worker. */
enum rn_vet_verdict {
  RN_VET_LATER,  /* the response decides nothing: ask again */
  RN_VET_PASSES, /* the server may get calls */
  RN_VET_FOREIGN
};

/* Judges the response of a server that should belong to `cluster`. st may be NULL. A server that
 * gives no name passes, as it does in gossip: earlier releases have none to give. *said is the name
 * that it gave, and points into the response. */
enum rn_vet_verdict rn_director_list_vet(const char *cluster, const struct rn_status *st,
                                         const struct rn_wire_response *r, struct rn_bin_str *said);
