/* sdk/client/socket/udp.h: a UDP socket in bursts: GSO and GRO (UDP_SEGMENT, UDP_GRO) where the
 * kernel has them, ECN both ways.
 *
 * The sink writes datagrams into one arena, one after the other. Datagrams of equal size and path
 * leave the process in one system call, and cross the kernel's stack as one packet. One thread uses
 * each struct rn_udp.
 *
 * It begins with one socket, which is shared by all connections. With rn_udp_take, connections get
 * sockets of their own. The local port of a datagram's path says which socket it belongs to. */
#pragma once
#include <poll.h>
#include <stddef.h>
#include <stdint.h>

#include "quic/quic.h"
#include "util/addr.h"

#define RN_UDP_SOCKETS 32u

struct rn_udp;

struct rn_udp_stats {
  uint64_t tx_calls, tx_errors;
};

/* Binds to local (port 0: any). Its family decides what the socket reaches: IPv4, IPv6, or both if
 * it is 0. RN_OK, or RN_ERR_SYS with errno set. */
int rn_udp_open(const struct rn_addr *local, struct rn_udp **out);
void rn_udp_close(struct rn_udp *u); /* NULL is fine */
/* For a child process: closes the sockets, and touches nothing else. */
void rn_udp_abandon(struct rn_udp *u);

/* Of the shared socket: the address of the first bind. Received datagrams still carry it after
 * rn_udp_rebind. */
const struct rn_addr *rn_udp_local(const struct rn_udp *u);
int rn_udp_fd(const struct rn_udp *u);
const struct rn_udp_stats *rn_udp_stats(const struct rn_udp *u);

/* Closes the socket and binds a new one on another port: the same as when a NAT changes a client's
 * port. RN_OK or RN_ERR_SYS. */
int rn_udp_rebind(struct rn_udp *u);

/* Chooses the socket for a new connection, and writes its address to *local. With a peer, that is a
 * new socket with a new port, connected to the peer. scope is the index of the interface for a
 * link-local peer, else 0. Without a peer, or if no such socket can be made, it is the shared one.
 * RN_OK or RN_ERR_SYS. Only for a struct rn_udp that was opened for both families.
 *
 * From the first call on, a socket without connections is closed when the client has next sent. */
int rn_udp_take(struct rn_udp *u, const struct rn_addr *peer, uint32_t scope,
                struct rn_addr *local);
/* The connection of rn_udp_take has ended. Its close can still be sent. */
void rn_udp_give(struct rn_udp *u, const struct rn_addr *local);
/* rn_socket_follow_host (client/socket/socket.h), for the socket with this address. */
void rn_udp_follow_host(struct rn_udp *u, const struct rn_addr *local);

/* For a load generator, whose connections stand for thousands of machines. Opens one more socket,
 * connected to the peer, and writes its address to *local. The socket stays until rn_udp_close, and
 * costs nothing while it is idle. From the first call on, only such sockets are read, so this does
 * not go with rn_udp_take or rn_udp_watch. RN_OK, or RN_ERR_SYS with errno set. */
int rn_udp_crowd_add(struct rn_udp *u, const struct rn_addr *peer, struct rn_addr *local);

/* Adds all sockets to this epoll instance, later ones too. The same instance again is fine. */
void rn_udp_watch(struct rn_udp *u, int epoll);
/* For poll: writes an entry for each socket, and returns their number. Some may have fd -1. */
size_t rn_udp_poll_fds(const struct rn_udp *u, struct pollfd out[RN_UDP_SOCKETS]);

/* Received datagrams, without waiting; *out points to them until the next call. Returns how many, 0
 * when there are none. */
size_t rn_udp_rx(struct rn_udp *u, struct rn_dgram **out);

/* From now on tells q when datagrams are too long (quic/mtu.h). q outlives all reads and sends. */
void rn_udp_tell_mtu(struct rn_udp *u, struct rn_quic *q);

/* For rn_quic_tx; rn_udp_flush afterwards sends what was committed. */
const struct rn_quic_sink *rn_udp_sink(struct rn_udp *u);
void rn_udp_flush(struct rn_udp *u);
