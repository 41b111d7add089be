/* dataplane/port/strangers.h: keeps half of a socket's send buffer for peers that have connected.
 *
 * The kernel holds a datagram for a neighbour that does not exist for three seconds, and charges it
 * to the socket. So replies to forged addresses on our own link would fill the buffer, and stop all
 * calls. A stranger is an IP address that no established connection has sent to lately.
 *
 * One lcore owns each object. All zeros is a valid start. */
#pragma once
#include <linux/sock_diag.h>
#include <sys/socket.h>

#include "quic/packet/reset.h"
#include "quic/quic.h"
#include "topo/block_table.h"

#define RN_STRANGERS_KNOWN      16384u
#define RN_STRANGERS_SKB_BYTES  768u /* what the kernel charges beside the payload */
#define RN_STRANGERS_FADE_SHIFT 31   /* `bytes` halves every two seconds */

struct rn_strangers {
  uint64_t bytes; /* that were meant for strangers lately */
  uint64_t asked_ns;
  int asked_fd;
  bool crowded; /* that socket, at that time */
  uint32_t known[RN_STRANGERS_KNOWN];
};

/* A buffer that calls alone have filled stays open to new clients. One system call in each turn. */
static inline bool rn_strangers_crowd(struct rn_strangers *s, int fd, uint64_t now_ns) {
  uint32_t info[SK_MEMINFO_VARS] = { 0 };
  socklen_t len = sizeof(info);
  if (now_ns == s->asked_ns && fd == s->asked_fd)
    return s->crowded;
  const uint64_t fades =
      (now_ns >> RN_STRANGERS_FADE_SHIFT) - (s->asked_ns >> RN_STRANGERS_FADE_SHIFT);
  s->bytes = fades < 64 ? s->bytes >> fades : 0;
  s->asked_ns = now_ns;
  s->asked_fd = fd;
  (void)getsockopt(fd, SOL_SOCKET, SO_MEMINFO, info, &len);
  s->crowded = info[SK_MEMINFO_WMEM_ALLOC] > info[SK_MEMINFO_SNDBUF] / 2 &&
               s->bytes > info[SK_MEMINFO_SNDBUF] / 4;
  return s->crowded;
}

/* Whether d, which is not empty, may go into this socket. key: random. */
static inline bool rn_strangers_allow(struct rn_strangers *s, const uint64_t key[2], int fd,
                                      const struct rn_dgram *d, uint64_t now_ns) {
  const struct rn_addr *to = &d->path.remote;
  const uint64_t hash =
      rn_ip_mark(key, to->family, rn_ip_number(to->family, to->ip), to->family == 4 ? 32 : 128);
  uint32_t *slot = &s->known[(hash >> 8) % RN_STRANGERS_KNOWN];
  const uint32_t mark = (uint32_t)(hash >> 32) | 1;
  if ((d->data[0] & 0x80) == 0 && d->len > RN_RESET_BYTES_MAX) /* a 1-RTT packet */
    *slot = mark;
  if (*slot == mark)
    return true;
  s->bytes += d->len + RN_STRANGERS_SKB_BYTES;
  return !rn_strangers_crowd(s, fd, now_ns);
}
