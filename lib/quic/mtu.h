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
 * safe. */
void rn_quic_mtu_reported(struct rn_quic *q, const struct rn_dgram *quoted, uint32_t most_bytes);

/* This machine's kernel refuses payloads of len bytes for remote (EMSGSIZE). shortest: it has also
 * said that it takes one byte less. */
void rn_quic_mtu_refused(struct rn_quic *q, const struct rn_addr *remote, uint32_t len,
                         bool shortest);
