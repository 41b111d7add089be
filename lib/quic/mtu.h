/* lib/quic/mtu.h: tells an endpoint that a datagram was too long for its path.
 *
 * These are hints (RFC 8899 section 4.6). The endpoint only notes them, and believes one when it
 * loses a packet that the hint explains (RFC 9000 section 14.2.1). Without hints it needs a few
 * round trips more. Both functions may be called at any time, also from a sink. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "quic/quic.h"

/* An ICMP message says that the path carries UDP payloads of at most most_bytes. quoted: the start
 * of our datagram, as the message has it; path.remote is where it was sent to. Any bytes are
 * safe. most_bytes 0: nothing listens at that port, which only shortens a drain. */
void rn_quic_mtu_reported(struct rn_quic *q, const struct rn_dgram *quoted, uint32_t most_bytes);

/* This machine's kernel refuses payloads of len bytes for remote (EMSGSIZE). shortest: it has also
 * said that it takes one byte less. */
void rn_quic_mtu_refused(struct rn_quic *q, const struct rn_addr *remote, uint32_t len,
                         bool shortest);

/* ---- private to lib/quic ---- */

/* Whether ICMP has said that the peer's port is closed, since the peer was last heard. */
bool mtu_port_is_closed(struct rn_quic_conn *c);

#define RN_QUIC_MTU_PROBES 16u /* sizes that one search may try */

struct conn_mtu {
  uint64_t search_ns;   /* from then on, traffic begins a search for a larger size */
  uint64_t wary_ns;     /* until then, the path may well be a black hole */
  int64_t round_from;   /* the loss of this packet, or of a later one, begins a round trip */
  uint16_t lost_bytes;  /* the shortest of `losses` */
  uint8_t losses;       /* of long packets, since one of lost_bytes was acknowledged */
  uint8_t round_losses; /* those that counted in this round trip */
  uint8_t pause_s;      /* between searches */
  bool shortest;        /* for the search that begins: as in struct mtu_hint */
  uint16_t too_long;    /* the same; 0: no size is known to fail */
  uint32_t probes_lost;
  uint16_t probes[RN_QUIC_MTU_PROBES];
};
