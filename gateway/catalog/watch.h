/* gateway/catalog/watch.h: the stream rpcnet.describe, by which the server says for how long its
 * answers hold: from its item to its end. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

struct rn_gw_loop;

struct rn_gw_catalog_watch {
  struct rn_gw_upstream *upstream;
  struct rpcnet_stream *stream; /* NULL: there is none */
  /* An answer that was asked for at from_ns or later has held until until_ns. That is UINT64_MAX
   * until the server tells of a change. */
  uint64_t from_ns, until_ns;
};

/* Does nothing if it is open. The server must have listed the stream. */
void rn_gw_watch_open(struct rn_gw_loop *l);
void rn_gw_watch_close(struct rn_gw_loop *l);
