/* sdk/client/refusal.h: notices that nothing listens at a UDP address. The machine there says so
 * (ICMP port unreachable), but Linux reports it only to connected sockets, and a client's socket
 * may not be connected. */
#pragma once
#include <stdbool.h>

#include "util/addr.h"

/* Sends an empty datagram, which every QUIC server ignores. Returns a descriptor for
 * rn_refusal_came; the caller closes it. -1: with *no_route true, this machine has no route to the
 * address; else there was no socket left. scope: as for rn_udp_take. */
int rn_refusal_ask(const struct rn_addr *to, uint32_t scope, bool *no_route);

/* True if the address has answered that nothing listens. False also for -1. */
bool rn_refusal_came(int fd);

/* True if the address belongs to this machine. */
bool rn_refusal_is_own(int fd);
