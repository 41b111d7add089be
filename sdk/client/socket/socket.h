/* sdk/client/socket/socket.h: one UDP socket of the kernel, set up for QUIC. client/socket/udp.h
 * moves its datagrams. */
#pragma once
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "sys/udp.h"
#include "util/addr.h"

struct rn_socket {
  int fd;               /* -1: closed */
  struct rn_addr local; /* as it was bound; family 0: both */
  struct rn_addr peer;  /* family 0: the socket is not connected */
  uint32_t scope;       /* index of the interface of a link-local peer; else 0 */
  bool mapped;          /* an IPv6 socket that also reaches IPv4, as ::ffff:0:0/96 */
  bool gso;             /* the kernel has UDP_SEGMENT */
};

/* Binds to local, as rn_udp_open describes. RN_OK, or RN_ERR_SYS with errno set. */
int rn_socket_open(struct rn_socket *s, const struct rn_addr *local);
/* A socket that is closed already is fine. */
void rn_socket_close(struct rn_socket *s);

/* From now on the socket talks only to this peer. RN_OK, or RN_ERR_SYS with errno set. */
int rn_socket_connect(struct rn_socket *s, const struct rn_addr *peer, uint32_t scope);

/* A connected socket keeps its source address, even if the machine loses it. This connects again if
 * the kernel would choose another source address now. s->local stays as it is. */
void rn_socket_follow_host(struct rn_socket *s);

/* The longest payload that the kernel believes the path to the peer carries. 0: the socket is not
 * connected, or the kernel does not say. */
uint32_t rn_socket_path_payload(const struct rn_socket *s);
