/* dataplane/port/packet_socket.h: a packet socket on an interface of the kernel. It gets a copy of
 * each frame that reaches the kernel and that the parser can use.
 *
 * af_packet receives everything this way. af_xdp and a shared card get only their datagrams past
 * the kernel, and have one such socket beside their queues. It brings them the neighbours' ARP and
 * NDP messages, which the kernel needs too. */
#pragma once
#include "dataplane/port/packet_ring.h"
#include "dataplane/port/port.h"

/* For a driver's probe. most_mtu: 0, or a limit for the interface's MTU. */
int rn_interface_probe(const char *interface, uint32_t most_mtu, struct rn_port_info *out,
                       char *why, size_t why_bytes);
/* For a driver's open: sets p->interface and p->ifindex. */
void rn_interface_use(struct rn_port *p, const char *interface);
/* Whether p->interface is up and has a carrier. LOST: it was removed, and another one has its name
 * now, as after its driver was loaded anew. fd: any socket. Up to three system calls. */
enum rn_port_state rn_interface_state(const struct rn_port *p, int fd);
enum rn_port_state rn_interface_state_of(const char interface[16], unsigned int ifindex, int fd);

/* Opens a socket on p->interface, with its ring. group: NULL, or the fanout group that the sockets
 * of all queues share; 0 before the first. RN_OK, or RN_ERR_SYS with why. */
int rn_packet_socket_open(struct rn_packet_ring *r, const struct rn_port *p,
                          const struct rn_port_config *cfg, int *group, char *why,
                          size_t why_bytes);
void rn_packet_socket_close(struct rn_packet_ring *r);

/* Opens the socket beside the queues. Queue 0 reads it: if p->fds[0] is not -1, it has to be an
 * epoll descriptor, which gets the socket. The same results. */
int rn_side_socket_open(struct rn_packet_ring *r, const struct rn_port *p,
                        const struct rn_port_config *cfg, char *why, size_t why_bytes);
/* Housekeeping of that socket. Returns the frames that it lost since the last call. */
uint64_t rn_side_socket_tidy(struct rn_packet_ring *r);
