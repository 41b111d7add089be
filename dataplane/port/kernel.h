/* dataplane/port/kernel.h: what the kernel knows of a network interface (rtnetlink): its addresses,
 * routes and neighbours, and when they change. Needs no privilege. One thread owns each watch.
 *
 *   kernel.c        addresses, and the kernel's announcements
 *   kernel_route.c  questions about one route or neighbour */
#pragma once
#include <stdbool.h>
#include <sys/socket.h>

#include "dataplane/net/hop.h"
#include "dataplane/net/net.h"
#include "dataplane/port/port.h"
#include "sys/log.h"

struct nlmsghdr;

struct rn_kernel {
  int fd;     /* readable when something changed */
  int ask_fd; /* for single questions: a flood of announcements would crowd their answers out */
  unsigned int ifindex;
  char name[16];
  uint32_t number; /* fd's netlink port ID, which answers carry */
  uint32_t seq;
  uint32_t reads;         /* how often the addresses were read */
  uint32_t left_out;      /* addresses beyond RN_NET_ADDRS_MAX */
  uint32_t mtu;           /* of the interface, when it was last read */
  uint8_t mac[6];         /* the same */
  bool addrs_fixed;       /* the port keeps the addresses that it is bound to */
  bool no_arp;            /* the interface sends all frames to its own MAC address */
  bool changed;           /* an announcement came that rn_kernel_changed has not reported */
  bool interface_changed; /* one about this interface or its addresses, since they were read */
  struct rn_neigh *neigh; /* gets announcements of neighbours; NULL: they are ignored */
  uint64_t now_ns;        /* for these */
  struct rn_log_limit log;
};

/* System calls of a watch after it was opened. */
extern const struct rn_sys_calls rn_kernel_calls;

/* Opens a watch on an interface; "": on the addresses of all interfaces. RN_OK; RN_ERR_NOENT or
 * RN_ERR_SYS. */
int rn_kernel_open(const char *interface, struct rn_kernel *out);
void rn_kernel_close(struct rn_kernel *k);

/* Fills in the addresses and default gateways of nif, and its MAC address if that has changed.
 * Addresses beyond RN_NET_ADDRS_MAX are left out. RN_OK, or RN_ERR_SYS with nif unchanged. */
int rn_kernel_addrs(struct rn_kernel *k, struct rn_net_if *nif);

/* Reads the kernel's announcements since the last call, up to a limit. True: interfaces, addresses,
 * routes or rules changed, or announcements were lost. One system call if there are none. */
bool rn_kernel_changed(struct rn_kernel *k);

/* Call a few times a second: reads the announcements, and brings nif and neigh up to date. True:
 * routes may have changed. */
bool rn_kernel_follow(struct rn_kernel *k, uint64_t now_ns, struct rn_net_if *nif,
                      struct rn_neigh *neigh);

/* Fills in *out for an open port: with the profile's addresses in owned mode, with the kernel's (k)
 * in shared mode. k may be NULL for a port without a kernel interface. flow_key: random. RN_OK;
 * RN_ERR_INVAL, or RN_ERR_SYS from rn_kernel_addrs. */
int rn_kernel_if(const struct rn_port *p, const struct rn_config_port *profile, struct rn_kernel *k,
                 uint32_t flow_key, struct rn_net_if *out);

/* A datagram came for addr, which the node does not serve. If the machine has that address, warns
 * of it, once for all threads. */
void rn_kernel_stray(struct rn_kernel *k, const struct rn_addr *addr);

/* ---- kernel_route.c ---- */

extern const struct rn_hop_kernel rn_kernel_hops; /* ctx: the watch */

/* The address from which a socket on the watched interface sends to peer, with port 0. Family 0:
 * there is no route. */
struct rn_addr rn_kernel_source(const struct rn_kernel *k, const struct rn_addr *peer);

/* Whether datagrams for addr end at this machine. */
bool rn_kernel_is_local(struct rn_kernel *k, const struct rn_addr *addr);

/* Reads RTM_NEWNEIGH or RTM_DELNEIGH. addr->family is 0 unless the message is about a neighbour on
 * this interface. */
enum rn_neigh_trust rn_kernel_neighbour_of(const struct rn_kernel *k, const struct nlmsghdr *h,
                                           struct rn_addr *addr, uint8_t mac[6]);

static inline uint8_t rn_kernel_family(unsigned int af) {
  return af == AF_INET ? 4 : af == AF_INET6 ? 6 : 0;
}
