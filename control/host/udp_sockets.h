/* control/host/udp_sockets.h: binds the sockets of port.driver udp. rpcnetd keeps them, so the port
 * stays the node's while the data plane restarts. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "config/config.h"
#include "topo/grant.h"

#define RN_UDP_SOCKETS_MAX  (RN_GRANT_GROUPS_MAX * RN_GRANT_ADDRS_MAX)
#define RN_UDP_PACKET_BYTES 4096u /* of a socket's buffer, for each descriptor of the port */

/* All zeros: there are none. */
struct rn_udp_sockets {
  uint32_t count;
  uint32_t addrs; /* sockets in each group (topo/grant.h) */
  int fds[RN_UDP_SOCKETS_MAX];
};

/* Adds `groups` groups that share this UDP port. RN_OK; else nothing is added, and why has the
 * reason. RN_ERR_NOENT: the machine lacks an address; RN_ERR_SYS: for example, the port is
 * taken. */
int rn_udp_sockets_add(struct rn_udp_sockets *s, const struct rn_config_port *port,
                       uint16_t udp_port, uint32_t groups, char *why, size_t why_bytes);

/* Closes all but the first `kept` sockets. */
void rn_udp_sockets_close(struct rn_udp_sockets *s, uint32_t kept);
