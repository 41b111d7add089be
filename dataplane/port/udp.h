/* dataplane/port/udp.h: the sockets of port.driver udp, in the groups of topo/grant.h. udp.c finds
 * them, and link_sockets.c moves their datagrams. Only one queue reads a socket, but each queue may
 * send from it.
 *
 * The descriptor of a queue with one socket is that socket. Otherwise it is an epoll instance,
 * whose events point to the sockets. */
#pragma once
#include "dataplane/port/port.h"

struct rn_port_socket {
  int fd;
  struct rn_addr local; /* as it is bound */
  uint32_t drops;       /* the kernel's count when it was last read */
};

struct rn_port_sockets {
  uint32_t groups, addrs;
  bool any_address; /* each group is one socket, which has all addresses */
  unsigned int how; /* for rn_sys_udp_message */
  /* The group of port.listen_port + i; 0: there is none, or it is each queue's first one. */
  uint8_t group_of[RN_NEAR_PORTS_MAX];
  uint32_t near_groups; /* those of the far ports follow */
  struct rn_port_socket at[RN_GRANT_GROUPS_MAX][RN_GRANT_ADDRS_MAX];
};
