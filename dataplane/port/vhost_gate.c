/* dataplane/port/vhost_gate.c: names and layout of messages as in "Vhost-user Protocol" of QEMU's
 * documentation. */
#include "dataplane/port/vhost_gate.h"

#include <fcntl.h>
#include <linux/vhost_types.h>
#include <linux/virtio_net.h>
#include <linux/virtio_ring.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <rte_vhost.h>

#include "sys/clock.h"
#include "sys/log.h"
#include "topo/topo.h"

#define REGIONS 8u
#define RINGS   (2u * RN_TOPO_LCORES_MAX)
/* DPDK takes 32 frames at a time and notes them in a list as long as the ring. */
#define RING_MIN   32u
#define PIECES_MS  100 /* how long to wait for the rest of a message */
#define REFUSED_MS 100 /* pause before we connect to a refused peer again */

/* Features that are not offered. MRG_RXBUF: DPDK would note all buffers of 32 frames in the list
 * that is only as long as the ring (RING_MIN). RING_PACKED, LOG_ALL: we do not need them, and they
 * add code that reads the peer's data. */
#define FEATURES_OFF                                                                               \
  (1ull << VIRTIO_NET_F_MRG_RXBUF | 1ull << VIRTIO_F_RING_PACKED | 1ull << VHOST_F_LOG_ALL)
/* MQ, RARP, NET_MTU, STATUS. Without REPLY_ACK a request that fails ends the connection. */
#define PROTOCOL_FEATURES (1ull << 0 | 1ull << 2 | 1ull << 4 | 1ull << 16)

enum {
  SET_FEATURES = 2,
  SET_MEM_TABLE = 5,
  SET_VRING_NUM = 8,
  SET_VRING_ADDR = 9,
  GET_VRING_BASE = 11,
  SET_VRING_KICK = 12,
  SET_VRING_CALL = 13,
  SET_VRING_ENABLE = 18,
};

/* The requests that pass, and the minimum length of each. */
static const struct request {
  bool known;
  enum { NO_RING, RING_IN_STATE, RING_IN_NUMBER } ring; /* where the ring's index is */
  uint8_t bytes;
} requests[] = {
  [1] = { true, NO_RING, 0 }, /* GET_FEATURES */
  [SET_FEATURES] = { true, NO_RING, 8 },
  [3] = { true, NO_RING, 0 }, /* SET_OWNER */
  [SET_MEM_TABLE] = { true, NO_RING, 8 },
  [SET_VRING_NUM] = { true, RING_IN_STATE, 8 },
  [SET_VRING_ADDR] = { true, RING_IN_STATE, 40 },
  [10] = { true, RING_IN_STATE, 8 }, /* SET_VRING_BASE */
  [GET_VRING_BASE] = { true, RING_IN_STATE, 8 },
  [SET_VRING_KICK] = { true, RING_IN_NUMBER, 8 },
  [SET_VRING_CALL] = { true, RING_IN_NUMBER, 8 },
  [14] = { true, RING_IN_NUMBER, 8 }, /* SET_VRING_ERR */
  [15] = { true, NO_RING, 0 },        /* GET_PROTOCOL_FEATURES */
  [16] = { true, NO_RING, 8 },        /* SET_PROTOCOL_FEATURES */
  [17] = { true, NO_RING, 0 },        /* GET_QUEUE_NUM */
  [SET_VRING_ENABLE] = { true, RING_IN_STATE, 8 },
  [19] = { true, NO_RING, 8 }, /* SEND_RARP */
  [20] = { true, NO_RING, 8 }, /* NET_SET_MTU */
  [39] = { true, NO_RING, 8 }, /* SET_STATUS */
  [40] = { true, NO_RING, 0 }, /* GET_STATUS */
};

struct region {
  uint64_t guest, bytes, user, offset;
};

struct message {
  uint32_t request, flags, bytes; /* of what follows */
  union {
    uint64_t number;
    struct vhost_vring_state state;
    struct vhost_vring_addr place;
    struct {
      uint32_t count, unused;
      struct region regions[REGIONS];
    } memory;
  };
} __attribute__((packed));

#define HEAD_BYTES offsetof(struct message, number)

struct ring {
  uint32_t size; /* 0: not told yet */
  struct vhost_vring_addr place;
  bool placed; /* DPDK may still have an earlier place, so a place of zeros proves nothing */
  bool runs;
};

/* What the peer said since it connected. One thread of DPDK reads all messages. */
static struct gate {
  const char *path;
  bool connected;
  int vid; /* DPDK's number of that connection */
  uint64_t features;
  uint32_t region_count;
  struct region regions[REGIONS];
  struct ring rings[RINGS];
  bool enabled[RINGS]; /* DPDK keeps this while a ring is stopped */
  void (*on_peer)(bool is_there);
} gate;

static _Atomic uint32_t crossings;

uint32_t rn_vhost_gate_crossings(void) { return atomic_load(&crossings); }

void rn_vhost_gate_open(const char *path, void (*on_peer)(bool is_there)) {
  gate = (struct gate){ .path = path, .on_peer = on_peer };
}

/* ---- memory ---- */

static bool wraps(uint64_t at, uint64_t bytes) { return at + bytes < at; }

/* DPDK gives up the old memory before it maps the new one, so the new mapping must not fail. Huge
 * pages are mapped whole, and DPDK 24.11.8 refuses a file that ends inside the last page. */
static bool can_be_mapped(const struct region *r, int fd) {
  const uint64_t end = r->offset + r->bytes;
  struct stat st;
  if (r->bytes == 0 || wraps(r->offset, r->bytes) || wraps(r->guest, r->bytes) ||
      wraps(r->user, r->bytes) || fstat(fd, &st) != 0 || (uint64_t)st.st_size < end)
    return false;
  const uint64_t page = (uint64_t)st.st_blksize, length = (end + page - 1) / page * page;
  if ((uint64_t)st.st_size < length)
    return false;
  void *map = mmap(NULL, length, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  return map != MAP_FAILED && munmap(map, length) == 0;
}

/* Finds the region as DPDK does: the first one that has the address. */
static bool is_shared(const struct region *r, uint32_t count, uint64_t at, uint64_t bytes) {
  for (uint32_t i = 0; i < count; i++) {
    if (at >= r[i].user && at - r[i].user < r[i].bytes)
      return bytes <= r[i].bytes - (at - r[i].user);
  }
  return false;
}

/* Whether all three parts of the ring are in shared memory. The 6 bytes of avail and used are
 * flags, index and event index. */
static bool ring_is_shared(const struct ring *q, const struct region *r, uint32_t count) {
  return is_shared(r, count, q->place.desc_user_addr, q->size * sizeof(struct vring_desc)) &&
         is_shared(r, count, q->place.avail_user_addr, 6 + q->size * sizeof(uint16_t)) &&
         is_shared(r, count, q->place.used_user_addr, 6 + q->size * sizeof(struct vring_used_elem));
}

/* The functions below return NULL, or what is wrong. */

static const char *take_memory(const struct message *m, const int *fds, size_t fd_count) {
  const uint32_t count = m->memory.count;
  struct region regions[REGIONS];
  if (count == 0 || count > REGIONS || count != fd_count ||
      m->bytes < 8 + count * sizeof(struct region))
    return "a memory table does not fit its files";
  memcpy(regions, m->memory.regions, sizeof(regions));
  for (uint32_t i = 0; i < count; i++) {
    if (!can_be_mapped(&regions[i], fds[i]))
      return "a region of memory is not in its file";
  }
  for (uint32_t i = 0; i < RINGS; i++) {
    if (gate.rings[i].runs && !ring_is_shared(&gate.rings[i], regions, count))
      return "a new memory table leaves out a ring that runs";
  }
  memcpy(gate.regions, regions, sizeof(regions));
  gate.region_count = count;
  return NULL;
}

/* ---- rings ---- */

static const char *start_ring(struct ring *q) {
  if (q->size < RING_MIN)
    return "a ring starts without a size, or with one below 32";
  if (!q->placed || q->place.desc_user_addr % 16 != 0 || q->place.avail_user_addr % 2 != 0 ||
      q->place.used_user_addr % 4 != 0 || !ring_is_shared(q, gate.regions, gate.region_count))
    return "a ring is not in the shared memory";
  q->runs = true;
  return NULL;
}

/* DPDK drops all but two rings when it learns that the peer lacks the feature MQ. */
static const char *take_ring(const struct message *m, uint64_t idx) {
  const bool sets =
      m->request == SET_VRING_NUM || m->request == SET_VRING_ADDR || m->request == SET_VRING_KICK;
  if (idx >= RINGS || (idx >= 2 && sets && (gate.features & 1ull << VIRTIO_NET_F_MQ) == 0))
    return "there is no ring of that number";
  struct ring *q = &gate.rings[idx];
  switch (m->request) {
  case SET_VRING_NUM:
    if (q->runs)
      return "a ring that runs cannot change its size";
    q->size = m->state.num;
    return NULL;
  case SET_VRING_ADDR:
    if (q->runs)
      return "a ring that runs cannot move";
    q->place = m->place;
    q->placed = true;
    return NULL;
  case GET_VRING_BASE: /* stops the ring, and DPDK forgets what it was told */
    *q = (struct ring){ 0 };
    return NULL;
  case SET_VRING_KICK:
    gate.enabled[idx] |= (gate.features & 1ull << VHOST_USER_F_PROTOCOL_FEATURES) == 0;
    return start_ring(q);
  case SET_VRING_ENABLE:
    gate.enabled[idx] = m->state.num != 0;
    return NULL;
  default:
    return NULL;
  }
}

bool rn_vhost_gate_peer_makes_sums(void) {
  return (gate.features & 1ull << VIRTIO_NET_F_GUEST_CSUM) != 0;
}

uint16_t rn_vhost_gate_pairs(void) {
  uint16_t count = 0;
  while (count < RINGS && gate.rings[count].runs && gate.enabled[count])
    count++;
  return count / 2;
}

/* QEMU sends the features again for each pair of rings. */
static const char *take_features(uint64_t features) {
  for (uint32_t i = 0; i < RINGS; i++) {
    if (gate.rings[i].runs)
      return features == gate.features ? NULL : "features cannot change while a ring runs";
  }
  gate.features = features;
  memset(gate.rings, 0, sizeof(gate.rings));
  return NULL;
}

/* ---- messages ---- */

/* DPDK keeps descriptors, and closes them where nothing watches. Closing a socket can block. */
static bool has_socket(const int *fds, size_t count) {
  struct stat st;
  for (size_t i = 0; i < count; i++) {
    if (fstat(fds[i], &st) != 0 || S_ISSOCK(st.st_mode))
      return true;
  }
  return false;
}

static const char *take(const struct message *m, const int *fds, size_t fd_count) {
  if (has_socket(fds, fd_count))
    return "a request carries a socket";
  if (m->request >= sizeof(requests) / sizeof(requests[0]) || !requests[m->request].known)
    return "a request is not offered";
  const struct request *r = &requests[m->request];
  if (m->flags != 1 || m->bytes < r->bytes) /* version 1 */
    return "a request is malformed";
  if (m->request == SET_FEATURES)
    return take_features(m->number);
  if (m->request == SET_MEM_TABLE)
    return take_memory(m, fds, fd_count);
  if (r->ring == NO_RING)
    return NULL;
  return take_ring(m, r->ring == RING_IN_STATE ? m->state.index : (m->number & 0xff));
}

/* Reads the available part of the next message, and leaves it in the socket. The caller closes fds.
 * Returns the length, 0 if the peer is gone, or -1. */
static ssize_t peek(int socket, struct message *m, int fds[REGIONS], size_t *fd_count) {
  union {
    char bytes[CMSG_SPACE(REGIONS * sizeof(int))];
    struct cmsghdr align;
  } control;
  struct iovec iov = { .iov_base = m, .iov_len = sizeof(*m) };
  struct msghdr h = {
    .msg_iov = &iov, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof(control)
  };
  const ssize_t got = recvmsg(socket, &h, MSG_PEEK | MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
  const struct cmsghdr *c = got > 0 ? CMSG_FIRSTHDR(&h) : NULL;
  *fd_count = 0;
  if (c != NULL && c->cmsg_level == SOL_SOCKET && c->cmsg_type == SCM_RIGHTS) {
    *fd_count = (c->cmsg_len - CMSG_LEN(0)) / sizeof(int);
    memcpy(fds, CMSG_DATA(c), *fd_count * sizeof(int));
  }
  return got;
}

static void pause_ms(long ms) {
  const struct timespec ts = { .tv_nsec = ms * 1000000 };
  (void)nanosleep(&ts, NULL);
}

/* DPDK signals the peer from this thread too, and would wait for ever if the peer's descriptor
 * blocked. The peer shares the open file and can undo this, so vhost_user.c still watches the
 * lcores. */
static void make_nonblocking(const int *fds, size_t count) {
  for (size_t i = 0; i < count; i++)
    (void)fcntl(fds[i], F_SETFL, O_NONBLOCK);
}

/* Waits for a whole message and checks it. DPDK alone would wait for the rest of a message for as
 * long as the peer likes. */
static const char *look(int socket) {
  for (int ms = 0; ms < PIECES_MS; ms++) {
    struct message m = { 0 };
    int fds[REGIONS];
    size_t fd_count;
    const ssize_t got = peek(socket, &m, fds, &fd_count);
    const bool whole = got >= (ssize_t)HEAD_BYTES && (size_t)got - HEAD_BYTES >= m.bytes;
    const char *why = whole ? take(&m, fds, fd_count) : NULL;
    if (whole && m.request == SET_VRING_CALL)
      make_nonblocking(fds, fd_count);
    for (size_t i = 0; i < fd_count; i++)
      close(fds[i]);
    if (whole || got == 0)
      return why;
    if (got == (ssize_t)sizeof(m))
      return "a request is too long";
    pause_ms(1);
  }
  return "a request has no end";
}

/* Unread messages may carry descriptors whose closing blocks. Drop them here, where vhost_user.c
 * watches, and not when DPDK closes the connection. */
static void drop_unread(int socket) {
  char bytes[4096];
  (void)shutdown(socket, SHUT_RD);
  while (recv(socket, bytes, sizeof(bytes), MSG_DONTWAIT) > 0) {
  }
}

static void say_refused(const char *why) {
  static struct rn_log_limit limit;
  uint64_t held_back;
  if (rn_log_may(&limit, rn_sys_now_ns(), RN_NS_PER_S, 10, &held_back))
    rn_warn("port %s: disconnected from its peer: %s", gate.path, why);
}

/* DPDK calls this in place of its own function (linker option --wrap in meson.build). If the result
 * is negative, DPDK ends the connection. */
int rn_vhost_gate_pass(int vid, int socket) __asm__("__wrap_vhost_user_msg_handler");
int vhost_gate_dpdk(int vid, int socket) __asm__("__real_vhost_user_msg_handler");

int rn_vhost_gate_pass(int vid, int socket) {
  if (!gate.connected) {
    (void)rte_vhost_driver_disable_features(gate.path, FEATURES_OFF);
    (void)rte_vhost_driver_set_protocol_features(gate.path, PROTOCOL_FEATURES);
    gate.connected = true;
    gate.vid = vid;
  }
  atomic_fetch_add(&crossings, 1);
  const char *why = vid == gate.vid ? look(socket) : "another peer is connected already";
  if (why != NULL) {
    say_refused(why);
    pause_ms(REFUSED_MS);
  }
  const int err = why == NULL ? vhost_gate_dpdk(vid, socket) : -1;
  if (err >= 0)
    gate.on_peer(true);
  else
    drop_unread(socket);
  if (err < 0 && vid == gate.vid) { /* the next message is of another connection */
    gate.on_peer(false);
    rn_vhost_gate_open(gate.path, gate.on_peer);
  }
  atomic_fetch_add(&crossings, 1);
  return err;
}
