/* dataplane/port/send_ring.c */
#include "dataplane/port/send_ring.h"

#include <assert.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "sys/cpu.h"
#include "util/err.h"

#define BLOCK_BYTES RN_PAGE_BYTES_MAX /* the kernel takes only whole pages */
#define SLOT_BYTES  1344u /* no power of two, so that the slots use all sets of the cache */
#define PER_BLOCK   (BLOCK_BYTES / SLOT_BYTES)
#define BLOCKS      (RN_SEND_RING_SLOTS / PER_BLOCK)
#define RING_BYTES  ((size_t)BLOCKS * BLOCK_BYTES)

struct slot {
  struct tpacket2_hdr h;
  struct virtio_net_hdr how;
  uint8_t frame[RN_SEND_RING_FRAME_MAX];
};
static_assert(sizeof(struct slot) <= SLOT_BYTES, "the longest frame fits");
static_assert(RN_SEND_RING_SLOTS % PER_BLOCK == 0, "the slots fill their blocks");

static bool set_up(int fd, unsigned int ifindex) {
  const struct tpacket_req req = { .tp_block_size = BLOCK_BYTES,
                                   .tp_block_nr = BLOCKS,
                                   .tp_frame_size = SLOT_BYTES,
                                   .tp_frame_nr = RN_SEND_RING_SLOTS };
  /* Without a protocol the socket receives nothing. */
  const struct sockaddr_ll at = { .sll_family = AF_PACKET, .sll_ifindex = (int)ifindex };
  const int version = TPACKET_V2, on = 1, bytes = (int)RING_BYTES;
  return setsockopt(fd, SOL_PACKET, PACKET_VERSION, &version, sizeof(version)) == 0 &&
         setsockopt(fd, SOL_PACKET, PACKET_VNET_HDR, &on, sizeof(on)) == 0 &&
         setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes)) == 0 &&
         setsockopt(fd, SOL_PACKET, PACKET_TX_RING, &req, sizeof(req)) == 0 &&
         bind(fd, (const struct sockaddr *)&at, sizeof(at)) == 0;
}

int rn_send_ring_open(struct rn_send_ring *r, unsigned int ifindex) {
  const int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0)
    return RN_ERR_SYS;
  void *slots = set_up(fd, ifindex)
                    ? mmap(NULL, RING_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0)
                    : MAP_FAILED;
  if (slots == MAP_FAILED) {
    const int err = errno;
    close(fd);
    errno = err;
    return RN_ERR_SYS;
  }
  *r = (struct rn_send_ring){ .slots = slots, .fd = fd };
  return RN_OK;
}

void rn_send_ring_close(struct rn_send_ring *r) {
  if (r->slots == NULL)
    return;
  munmap(r->slots, RING_BYTES);
  close(r->fd);
  r->slots = NULL;
}

static struct slot *slot_after(const struct rn_send_ring *r, uint32_t count) {
  const size_t idx = (r->next + count) % RN_SEND_RING_SLOTS;
  return (void *)(r->slots + idx / PER_BLOCK * BLOCK_BYTES + idx % PER_BLOCK * SLOT_BYTES);
}

#define UNSENT (TP_STATUS_SEND_REQUEST | TP_STATUS_WRONG_FORMAT)

/* Pairs with the kernel's barrier in __packet_set_status(). */
static bool has_status(const struct slot *s, uint32_t bits) {
  return (__atomic_load_n(&s->h.tp_status, __ATOMIC_ACQUIRE) & bits) != 0;
}

bool rn_send_ring_add(struct rn_send_ring *r, struct virtio_net_hdr how, const uint8_t *frame,
                      uint32_t len) {
  struct slot *s = slot_after(r, r->added);
  RN_ASSERT(len <= sizeof(s->frame));
  if (has_status(s, UNSENT | TP_STATUS_SENDING))
    return false;
  s->how = how;
  memcpy(s->frame, frame, len);
  s->h.tp_len = (uint32_t)sizeof(how) + len;
  s->h.tp_status = TP_STATUS_SEND_REQUEST; /* the kernel reads it only within our write() */
  r->added++;
  return true;
}

uint32_t rn_send_ring_flush(struct rn_send_ring *r) {
  uint32_t sent = r->added;
  if (sent == 0)
    return 0;
  /* The byte is ignored. The result does not say how many frames went, but the slots do: the kernel
   * stops at the first one that fails, and starts there the next time. The result is their bytes,
   * which ASan would take for the length of "" in libc's write(). */
  (void)syscall(SYS_write, r->fd, "", 1);
  while (sent > 0 && has_status(slot_after(r, sent - 1), UNSENT))
    slot_after(r, --sent)->h.tp_status = TP_STATUS_AVAILABLE;
  r->next = (r->next + sent) % RN_SEND_RING_SLOTS;
  r->added = 0;
  return sent;
}
