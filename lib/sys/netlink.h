/* lib/sys/netlink.h: questions to the kernel about its network (rtnetlink). They need no privilege.
 * The kernel writes the answer during the request, so nothing here waits for it. */
#pragma once
#include <linux/rtnetlink.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

union rn_netlink_request {
  struct nlmsghdr h;
  uint8_t bytes[128];
};

union rn_netlink_answer {
  struct nlmsghdr h;
  uint8_t bytes[8192];
};

/* Begins a request of a type such as RTM_GETROUTE, with the fixed head of that type. */
void rn_netlink_begin(union rn_netlink_request *r, uint16_t type, const void *head,
                      size_t head_bytes);
/* Adds an attribute, for which the request has room. */
void rn_netlink_add(union rn_netlink_request *r, uint16_t type, const void *value, size_t bytes);

/* Sends a request that has one answer, on a socket that gets no announcements. Returns 0, or an
 * errno: of the socket, or the kernel's refusal. *out is written in both cases. */
int rn_netlink_ask(int fd, const union rn_netlink_request *r, union rn_netlink_answer *out);

/* The fixed head of a message; NULL if the message is shorter than that. */
const void *rn_netlink_head(const struct nlmsghdr *h, size_t head_bytes);
/* The value of an attribute; NULL if there is none with at least min_bytes. */
const void *rn_netlink_attr(const struct nlmsghdr *h, size_t head_bytes, uint16_t type,
                            size_t min_bytes);
/* The same for a number of 32 bits; 0 if there is none. */
uint32_t rn_netlink_number(const struct nlmsghdr *h, size_t head_bytes, uint16_t type);

struct rn_netlink_interface {
  char name[16];
  char kind[16];   /* "bridge", "tun", "wireguard" and so on; "" for a card */
  uint32_t mtu;    /* in bytes */
  uint32_t flags;  /* IFF_... */
  uint32_t master; /* index of the interface that this one is part of; 0: none */
  uint16_t type;   /* ARPHRD_... */
  uint8_t mac[6];  /* zeros if it has none */
  bool is_l3s;     /* ipvlan or ipvtap in mode l3s: its packets bypass packet sockets */
};

/* Describes an interface. fd and the result are as for rn_netlink_ask; after an error *out is
 * unchanged. */
int rn_netlink_interface(int fd, uint32_t ifindex, struct rn_netlink_interface *out);
