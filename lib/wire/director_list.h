/* lib/wire/director_list.h: the result of the method rpcnet.directors, by which a director names
 * those that can stand in for it (docs/protocol.md, "The list of directors"). It is bincode:
 *
 *   Vec<{ addr: SocketAddr, zone: String, draining: bool }>
 *
 * The first entry is the node that answers. The list of a node that is no director is empty. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "wire/bincode.h"

#define RN_DIRECTOR_LIST_METHOD "rpcnet.directors"
#define RN_DIRECTOR_LIST_MAX    64u   /* entries */
#define RN_DIRECTOR_LIST_BYTES  2000u /* a client with the lowest max_bytes still takes this */

struct rn_listed_director {
  struct rn_addr addr;
  struct rn_bin_str zone; /* at most 255 bytes; empty: none */
  bool draining;          /* clients should use another director, if there is one */
};

/* Writes as many of the first directors as fit into out[RN_DIRECTOR_LIST_BYTES], and sets *len.
 * Returns how many these are. */
uint32_t rn_director_list_put(uint8_t *out, size_t *len, const struct rn_listed_director *directors,
                              uint32_t count);

/* Reads the first RN_DIRECTOR_LIST_MAX entries into out, and sets *count. Their zones point into
 * data. Any bytes are safe, and those after the list are ignored. RN_OK, or RN_ERR_PROTO: then out
 * may be half written. */
int rn_director_list_get(const uint8_t *data, size_t len, struct rn_listed_director *out,
                         uint32_t *count);
