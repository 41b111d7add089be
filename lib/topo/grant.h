/* lib/topo/grant.h: what has been prepared for a port before its driver opens it
 * (control/supervisor/port_attach.h). The data plane gets it from rpcnetd on its command line,
 * because control, which writes the description, must not choose a card. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#define RN_GRANT_ADDRS_MAX 8u /* port.addresses */
#define RN_GRANT_GROUPS_MAX                                                                        \
  1087u /* one for each lcore, and for each further port of port.dial_ports */

#define RN_GRANT_MEMBERS_MAX 4u /* port.members */

/* A card of a bond; the texts are as in struct rn_port_grant. */
struct rn_grant_member {
  char pci[16];
  char interface[16];
};

struct rn_port_grant {
  char pci[16];       /* address of the card; empty: the port has none */
  char interface[16]; /* the kernel's interface of the card; empty: it has none */
  bool no_iommu;      /* the card uses physical addresses */
  bool zero_copy;     /* af_xdp should try it */
  bool has_xdp;       /* the XDP program is on the interface, and these are its maps: */
  int page_fd;        /* one struct rn_xdp_page (xdp_page.h), to be mapped */
  int sockets_fd;     /* the AF_XDP socket of each queue; a queue without one stays the kernel's */
  /* With has_xdp: this filter for af_packet's sockets takes the place of the XDP program. */
  bool has_filter;
  int filter_fd;
  /* Driver udp: udp_groups * udp_addrs bound sockets, numbered from udp_fd on. A group has one UDP
   * port, and a socket for each address. Queue g % queues reads group g. The first group of each
   * queue has port.listen_port. The far ports come last, in order. */
  int udp_fd;
  uint32_t udp_groups;
  uint32_t udp_addrs;
  int vhost_fd; /* the channel by which rpcnetd connects to port.socket; 0: none */
  /* A bond has these in place of pci and interface, in the order of port.members. */
  uint32_t member_count;
  struct rn_grant_member members[RN_GRANT_MEMBERS_MAX];
};
