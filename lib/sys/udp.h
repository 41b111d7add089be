/* lib/sys/udp.h: the kernel's UDP sockets as QUIC needs them: ECN, no fragments, and many datagrams
 * in one message (GSO and GRO). For the client, for port.driver udp and for rpcnet-relay. */
#pragma once
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "util/addr.h"

#define RN_SYS_UDP_MSG_BYTES   65536u /* the longest message that a read returns */
#define RN_SYS_UDP_BATCH_BYTES 65000u
#define RN_SYS_UDP_BATCH_SEGS  64u

/* mapped: for an IPv6 socket that also reaches IPv4, as ::ffff:0:0/96. */
socklen_t rn_socket_to_native(const struct rn_addr *a, bool mapped, struct sockaddr_storage *ss);
void rn_socket_from_native(const struct sockaddr_storage *ss, bool mapped, struct rn_addr *a);

/* Sets the options for QUIC. family: 4, 6, or 0 for both. The kernel may give smaller buffers. True
 * if the kernel has GSO. */
bool rn_sys_udp_tune(int fd, uint8_t family, int rx_bytes, int tx_bytes);
/* From now on, rn_sys_udp_notes tells the address that a message was sent to. */
void rn_sys_udp_ask_destination(int fd, uint8_t family);
/* Binds fd. If fd belongs to one interface, it also gets a port that a node of another interface
 * has taken with rn_sys_udp_bind_rest. Returns 0 or an errno. */
int rn_sys_udp_bind(int fd, const struct sockaddr *at, socklen_t len);
/* Binds fd to the port of holder, on all interfaces on which no other socket has that port. Both
 * belong to one interface, and only holder is bound. Needs CAP_NET_RAW. Returns 0 or an errno. */
int rn_sys_udp_bind_rest(int fd, int holder);
/* The address that a socket is bound to. Family 0: that cannot be read. */
struct rn_addr rn_sys_udp_local(int fd);
/* A number that tells the network namespace of any socket from all others. 0 before Linux 5.14. */
uint64_t rn_sys_socket_netns(int fd);

/* What a struct msghdr points to, except the payload. */
struct rn_sys_udp_room {
  struct iovec iov;
  struct sockaddr_storage name;
  _Alignas(struct cmsghdr) uint8_t control[176];
};

/* ---- sending ---- */

/* Datagrams of one size and path that lie one after the other. The last may be shorter. */
struct rn_sys_udp_batch {
  struct rn_path path;
  uint8_t *data;
  uint32_t bytes, seg_bytes, segs;
  uint8_t ecn;
};

/* A batch of one datagram. len >= 1. */
static inline struct rn_sys_udp_batch rn_sys_udp_batch(const struct rn_path *path, uint8_t ecn,
                                                       uint8_t *data, uint32_t len) {
  return (struct rn_sys_udp_batch){
    .path = *path, .data = data, .bytes = len, .seg_bytes = len, .segs = 1, .ecn = ecn
  };
}

/* Adds the datagram that lies behind the batch. False: it needs a batch of its own. */
static inline bool rn_sys_udp_join(struct rn_sys_udp_batch *b, const struct rn_path *path,
                                   uint8_t ecn, uint32_t len) {
  if (b->bytes != b->segs * b->seg_bytes || len > b->seg_bytes || b->ecn != ecn ||
      b->segs == RN_SYS_UDP_BATCH_SEGS || b->bytes + len > RN_SYS_UDP_BATCH_BYTES ||
      !rn_path_eq(&b->path, path))
    return false;
  b->bytes += len;
  b->segs++;
  return true;
}

/* Datagram idx of a batch, as a batch of its own. */
struct rn_sys_udp_batch rn_sys_udp_single(const struct rn_sys_udp_batch *b, uint32_t idx);

enum {
  RN_SYS_UDP_TO = 1,     /* the socket is not connected: the message names path.remote */
  RN_SYS_UDP_FROM = 2,   /* the socket has several addresses: the message names path.local */
  RN_SYS_UDP_MAPPED = 4, /* as for rn_socket_to_native */
  RN_SYS_UDP_NO_ECN = 8, /* the kernel refuses the control message for ECN: it is left out */
};

/* Sets up *m to send the batch. how: the flags above. */
void rn_sys_udp_message(const struct rn_sys_udp_batch *b, unsigned int how,
                        struct rn_sys_udp_room *room, struct msghdr *m);

/* Call when the kernel has refused a single datagram with this errno. True: it may be for its ECN
 * mark, which is removed now. Send it again, and if that works, use RN_SYS_UDP_NO_ECN from then on.
 * QUIC notices that its marks do not arrive (RFC 9000, 13.4.2). */
bool rn_sys_udp_drop_ecn(struct rn_sys_udp_batch *one, unsigned int how, int cause);

/* ---- receiving ---- */

/* Sets up *m to receive into buf[0..cap). The kernel changes only the messages that it fills. */
void rn_sys_udp_offer(void *buf, size_t cap, struct rn_sys_udp_room *room, struct msghdr *m);

struct rn_sys_udp_notes {
  struct rn_addr to;  /* without a port; family 0: not asked for */
  int64_t stamp_ns;   /* of the arrival, by the wall clock; 0: not asked for */
  uint32_t seg_bytes; /* of each datagram in the message; the last may be shorter */
  uint8_t ecn;
  /* For a message of the error queue: */
  bool by_icmp;     /* else this machine's kernel has refused the datagram */
  bool has_no_port; /* nothing listens where the datagram went */
  uint32_t mtu;     /* that the datagram has exceeded; 0: another error */
};

/* What the kernel says about a received message of len bytes. */
struct rn_sys_udp_notes rn_sys_udp_notes(struct msghdr *m, uint32_t len);
