/* dataplane/port/kernel.h: reads the addresses and default routers of a network interface from the
 * kernel (rtnetlink), and sees when they change. Needs no privilege. One thread owns each watch. */
#pragma once
#include <stdbool.h>

#include "dataplane/net/net.h"
#include "dataplane/port/port.h"

struct rn_kernel {
  int fd; /* readable when something changed */
  unsigned int ifindex;
  uint32_t number; /* the socket's netlink port ID, which answers carry */
  uint32_t seq;
  bool changed; /* an announcement came while we read answers */
};

/* System calls of a watch after it was opened. */
extern const struct rn_sys_calls rn_kernel_calls;

/* Opens a watch on an interface. RN_OK; RN_ERR_NOENT or RN_ERR_SYS. */
int rn_kernel_open(const char *interface, struct rn_kernel *out);
void rn_kernel_close(struct rn_kernel *k);

/* Fills in addrs, addr_count, gateway4 and gateway6 of nif. Addresses beyond RN_NET_ADDRS_MAX are
 * left out. RN_OK, or RN_ERR_SYS with nif unchanged. */
int rn_kernel_addrs(struct rn_kernel *k, struct rn_net_if *nif);

/* Reads the kernel's announcements since the last call. True: addresses or routes changed, or
 * announcements were lost. One system call if there are none. */
bool rn_kernel_changed(struct rn_kernel *k);

/* Fills in *out for an open port: with the profile's addresses in owned mode, with the kernel's (k)
 * in shared mode. k may be NULL for a port without a kernel interface. flow_key: random. RN_OK;
 * RN_ERR_INVAL, or RN_ERR_SYS from rn_kernel_addrs. */
int rn_kernel_if(const struct rn_port *p, const struct rn_config_port *profile, struct rn_kernel *k,
                 uint32_t flow_key, struct rn_net_if *out);
