/* lib/rpc/flow/gauge.h: judges a caller that holds what others wait for, for the server and the
 * forwarder. slow.c has the rules. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "wire/reason.h"

struct rn_quic_conn;
struct rn_quic_stream;
struct rn_rpc_server;

/* What a caller had done at the last look, in bytes modulo 2^32. Zero at first. */
struct rn_gauge {
  uint64_t at_ns;
  uint64_t wanted_ns; /* since when it has sent none of what it owes while others wait; 0: never */
  int64_t lag_ns;     /* how far it is behind the least rate; negative: ahead */
  uint32_t sent, read, queued, of_conn;
};

/* A call at the time of a look. */
struct rn_gauged {
  const struct rn_quic_stream *s; /* the caller's */
  uint64_t sent;                  /* bytes that have come on it */
  bool awaits_input;              /* the caller may send, and the call would take the bytes */
  bool is_partial;                /* a request or an item is incomplete */
  bool begun;                     /* it is a stream, or its request is whole */
  bool relayed;                   /* it came from a director or a gateway */
  bool alone;                     /* only calls of the same caller wait */
};

/* Call this about once a second, while the call holds something that other calls wait for. Returns
 * RN_REASON_STALLED or RN_REASON_TOO_SLOW if the call has to end, else RN_REASON_NONE. */
enum rn_reason rn_gauge_look(struct rn_rpc_server *v, struct rn_gauge *g,
                             const struct rn_gauged *call);
/* Whether the client has stopped within a message, and has not moved since. Its incomplete calls
 * get no slot meanwhile. No event tells when that ends. */
bool rn_gauge_is_stalled(const struct rn_rpc_server *v, const struct rn_quic_conn *conn);
/* The counter of the calls that are ended for these reasons. */
uint64_t *rn_gauge_counter(struct rn_rpc_server *v);
