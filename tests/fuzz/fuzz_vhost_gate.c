/* tests/fuzz/fuzz_vhost_gate.c: plays a vhost-user frontend that sends any bytes and descriptors
 * through a socket to the gate. A model of DPDK's vhost library reads what the gate passes.
 *
 * The input is a list of writes:
 *   1 byte   the number of descriptors in its low 4 bits; HOLD, HANG_UP
 *   n bytes  the kind of each descriptor
 *   2 bytes  the length, and then the bytes to write
 *
 * Checked: a message that passes is whole, is offered, and carries no socket. Its regions can be
 * mapped. A ring that runs lies aligned in the shared memory, and keeps its size, its place and the
 * features. Each end of a connection is reported. No descriptor stays open. */
#include "fuzz.h"

#include <fcntl.h>
#include <linux/vhost_types.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/port/vhost_gate.h"
#include "topo/topo.h"

#define HOLD    0x80 /* the gate does not read before the next write */
#define HANG_UP 0x40 /* the frontend closes its socket after this write */

#define WRITES_MAX 48
#define FDS_MAX    15
#define REGIONS    8
#define RINGS      (2 * RN_TOPO_LCORES_MAX)
#define NO_FD      0x100 /* in the number of a request that names a ring's descriptor */

enum kind { LARGE_FILE, SMALL_FILE, SEALED_FILE, EVENT, SOCKET, KINDS };

/* From "Vhost-user Protocol" of QEMU's documentation. */
enum {
  SET_FEATURES = 2,
  SET_MEM_TABLE = 5,
  SET_VRING_NUM = 8,
  SET_VRING_ADDR = 9,
  SET_VRING_BASE = 10,
  GET_VRING_BASE = 11,
  SET_VRING_KICK = 12,
  SET_VRING_CALL = 13,
  SET_VRING_ERR = 14,
  SET_VRING_ENABLE = 18,
};

struct head {
  uint32_t request, flags, bytes;
};

struct memory {
  uint32_t count, unused;
  struct region {
    uint64_t guest, bytes, user, offset;
  } regions[REGIONS];
};

union body {
  uint64_t number;
  struct vhost_vring_state state;
  struct vhost_vring_addr place;
  struct memory memory;
};

struct descriptors {
  size_t count;
  int fds[FDS_MAX];
};

union control {
  char bytes[CMSG_SPACE(FDS_MAX * sizeof(int))];
  struct cmsghdr align;
};

/* What the library knows of the connection. Not each version forgets the place of a ring that
 * stops, so the model keeps it. */
static struct library {
  uint64_t features;
  struct memory memory;
  struct ring {
    uint32_t size;
    struct vhost_vring_addr place;
    bool runs;
  } rings[RINGS];
  bool features_limited, protocol_limited, has_peer;
  unsigned int ends;
} library;

static void close_all(const struct descriptors *d) {
  for (size_t i = 0; i < d->count; i++)
    CHECK(close(d->fds[i]) == 0);
}

/* ---- the model of the library ---- */

static bool ends_by(uint64_t at, uint64_t bytes, uint64_t end) {
  return at <= end && bytes <= end - at;
}

static void check_part(uint64_t at, uint64_t bytes, uint64_t alignment) {
  const struct region *r = library.memory.regions, *end = r + library.memory.count;
  while (r < end && (at < r->user || at >= r->user + r->bytes))
    r++;
  CHECK(r < end && ends_by(at, bytes, r->user + r->bytes));
  CHECK(at % alignment == 0);
}

/* Virtio 1.2, section 2.7, has the sizes and alignments. */
static void check_rings(uint64_t features_before) {
  for (const struct ring *q = library.rings; q < library.rings + (size_t)RINGS; q++) {
    if (!q->runs)
      continue;
    CHECK(q->size >= 32 && library.features == features_before);
    check_part(q->place.desc_user_addr, 16ull * q->size, 16);
    check_part(q->place.avail_user_addr, 6 + 2ull * q->size, 2);
    check_part(q->place.used_user_addr, 6 + 8ull * q->size, 4);
  }
}

static void map_memory(const struct memory *m, const struct descriptors *d) {
  for (uint32_t i = 0; i < m->count; i++) {
    const struct region *r = &m->regions[i];
    struct stat st;
    CHECK(r->bytes > 0 && ends_by(r->guest, r->bytes, UINT64_MAX) &&
          ends_by(r->user, r->bytes, UINT64_MAX));
    CHECK(fstat(d->fds[i], &st) == 0 && ends_by(r->offset, r->bytes, (uint64_t)st.st_size));
    /* DPDK 24.11.8 wants the last page whole in the file. */
    CHECK(r->offset + r->bytes <= (uint64_t)(st.st_size - st.st_size % st.st_blksize));
    void *map = mmap(NULL, r->offset + r->bytes, PROT_READ | PROT_WRITE, MAP_SHARED, d->fds[i], 0);
    CHECK(map != MAP_FAILED && munmap(map, r->offset + r->bytes) == 0);
  }
  library.memory = *m;
}

static struct ring *ring_of(uint64_t idx) {
  CHECK(idx < (uint64_t)RINGS);
  return &library.rings[idx];
}

/* The functions below return false where the library ends the connection by itself. */

static bool set_ring_descriptor(uint32_t request, uint64_t number, const struct descriptors *d) {
  struct ring *q = ring_of(number & 0xff);
  if (d->count != ((number & NO_FD) == 0))
    return false;
  if (request == SET_VRING_CALL && d->count > 0)
    CHECK((fcntl(d->fds[0], F_GETFL) & O_NONBLOCK) != 0);
  q->runs |= request == SET_VRING_KICK;
  return true;
}

static bool act(const struct head *h, const union body *b, const struct descriptors *d) {
  const uint64_t bare = 1ull << 1 | 1ull << 3 | 1ull << 15 | 1ull << 17 | 1ull << 40;
  const uint64_t others = 1ull << 16 | 1ull << 19 | 1ull << 20 | 1ull << 39;
  CHECK(h->flags == 1 && h->request < 64);
  CHECK((bare >> h->request & 1) != 0 || h->bytes >= sizeof(b->number));
  switch (h->request) {
  case SET_FEATURES:
    library.features = b->number;
    break;
  case SET_MEM_TABLE:
    CHECK(b->memory.count > 0 && b->memory.count <= REGIONS);
    CHECK(h->bytes >= 8 + b->memory.count * sizeof(struct region));
    if (d->count != b->memory.count)
      return false;
    map_memory(&b->memory, d);
    return true;
  case SET_VRING_NUM:
    CHECK(!ring_of(b->state.index)->runs);
    ring_of(b->state.index)->size = b->state.num;
    break;
  case SET_VRING_ADDR:
    CHECK(h->bytes >= sizeof(b->place) && !ring_of(b->place.index)->runs);
    ring_of(b->place.index)->place = b->place;
    break;
  case GET_VRING_BASE: /* frees the lists that SET_VRING_NUM has allocated */
    ring_of(b->state.index)->runs = false;
    ring_of(b->state.index)->size = 0;
    break;
  case SET_VRING_BASE:
  case SET_VRING_ENABLE:
    (void)ring_of(b->state.index);
    break;
  case SET_VRING_KICK:
  case SET_VRING_CALL:
  case SET_VRING_ERR:
    return set_ring_descriptor(h->request, b->number, d);
  default:
    CHECK(((bare | others) >> h->request & 1) != 0);
  }
  return d->count == 0;
}

/* Reads as the library does: the head with the descriptors, then the body. The library would block
 * where these reads come short. */
static bool read_message(int socket, struct head *h, union body *b, struct descriptors *d) {
  union control control;
  struct iovec iov = { .iov_base = h, .iov_len = sizeof(*h) };
  struct msghdr m = { .msg_iov = &iov,
                      .msg_iovlen = 1,
                      .msg_control = &control,
                      .msg_controllen = CMSG_SPACE(REGIONS * sizeof(int)) };
  const ssize_t got = recvmsg(socket, &m, 0);
  if (got == 0)
    return false;
  CHECK(got == (ssize_t)sizeof(*h) && h->bytes <= sizeof(*b));
  const struct cmsghdr *c = CMSG_FIRSTHDR(&m);
  if (c != NULL) {
    d->count = (c->cmsg_len - CMSG_LEN(0)) / sizeof(int);
    memcpy(d->fds, CMSG_DATA(c), d->count * sizeof(int));
  }
  CHECK(h->bytes == 0 || read(socket, b, h->bytes) == (ssize_t)h->bytes);
  for (size_t i = 0; i < d->count; i++) {
    struct stat st;
    CHECK(fstat(d->fds[i], &st) == 0 && !S_ISSOCK(st.st_mode));
  }
  return true;
}

/* ---- what the gate calls ---- */

int gate_pass(int vid, int socket) __asm__("__wrap_vhost_user_msg_handler");
int library_handle(int vid, int socket) __asm__("__real_vhost_user_msg_handler");
int no_pause(const struct timespec *pause, struct timespec *left) __asm__("__wrap_nanosleep");
int rte_vhost_driver_disable_features(const char *path, uint64_t features);
int rte_vhost_driver_set_protocol_features(const char *path, uint64_t features);

int library_handle(int vid, int socket) {
  (void)vid;
  const uint64_t features_before = library.features;
  struct head h;
  union body b;
  struct descriptors d = { 0 };
  memset(&b, 0, sizeof(b));
  CHECK(library.features_limited && library.protocol_limited);
  CHECK(rn_vhost_gate_crossings() % 2 == 1);
  const bool goes_on = read_message(socket, &h, &b, &d) && act(&h, &b, &d);
  if (goes_on)
    check_rings(features_before);
  close_all(&d);
  return goes_on ? 0 : -1;
}

int no_pause(const struct timespec *pause, struct timespec *left) {
  (void)pause, (void)left;
  return 0;
}

int rte_vhost_driver_disable_features(const char *path, uint64_t features) {
  (void)path, (void)features;
  library.features_limited = true;
  return 0;
}

int rte_vhost_driver_set_protocol_features(const char *path, uint64_t features) {
  (void)path, (void)features;
  library.protocol_limited = true;
  return 0;
}

static void on_peer(bool is_there) {
  library.has_peer = is_there;
  library.ends += !is_there;
}

/* ---- the frontend ---- */

static int make_descriptor(enum kind kind) {
  if (kind == EVENT)
    return eventfd(0, 0);
  if (kind == SOCKET)
    return socket(AF_UNIX, SOCK_STREAM, 0);
  const int fd = memfd_create("region", MFD_ALLOW_SEALING);
  CHECK(ftruncate(fd, kind == SMALL_FILE ? (1 << 12) + 100 : 1 << 20) == 0);
  CHECK(kind != SEALED_FILE || fcntl(fd, F_ADD_SEALS, F_SEAL_WRITE) == 0);
  return fd;
}

static void write_next(int socket, struct fuzz_in *in, size_t fd_count) {
  struct descriptors d = { .count = fd_count };
  for (size_t i = 0; i < d.count; i++)
    d.fds[i] = make_descriptor(fuzz_u8(in) % KINDS);
  struct iovec iov;
  iov.iov_base = (void *)fuzz_bytes(in, fuzz_le(in, 2) % 512, &iov.iov_len);
  union control control = { 0 };
  struct msghdr m = { .msg_iov = &iov, .msg_iovlen = 1 };
  if (d.count > 0) {
    control.align = (struct cmsghdr){ .cmsg_len = CMSG_LEN(d.count * sizeof(int)),
                                      .cmsg_level = SOL_SOCKET,
                                      .cmsg_type = SCM_RIGHTS };
    memcpy(control.bytes + CMSG_LEN(0), d.fds, d.count * sizeof(int));
    m.msg_control = &control;
    m.msg_controllen = CMSG_SPACE(d.count * sizeof(int));
  }
  CHECK(sendmsg(socket, &m, MSG_NOSIGNAL) == (ssize_t)iov.iov_len);
  close_all(&d);
}

/* Calls the gate while its socket is readable, as DPDK's thread does. Returns false when the
 * connection has ended. */
static bool serve(int socket) {
  struct pollfd p = { .fd = socket, .events = POLLIN };
  while (poll(&p, 1, 0) != 0) {
    const bool ended = gate_pass(0, socket) < 0;
    CHECK(rn_vhost_gate_crossings() % 2 == 0);
    CHECK(library.has_peer == !ended && library.ends == ended);
    if (ended) {
      char byte;
      CHECK(recv(socket, &byte, 1, 0) == 0); /* nothing unread is left */
      return false;
    }
  }
  return true;
}

static void run_connection(struct fuzz_in *in, unsigned int *writes_left) {
  int pair[2];
  CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0);
  library = (struct library){ 0 };
  bool is_open = true;
  for (uint8_t how = 0; is_open && (how & HANG_UP) == 0 && fuzz_more(in) && *writes_left > 0;) {
    --*writes_left;
    how = fuzz_u8(in);
    write_next(pair[0], in, how & FDS_MAX);
    is_open = (how & HOLD) != 0 || serve(pair[1]);
  }
  CHECK(close(pair[0]) == 0);
  CHECK(!is_open || !serve(pair[1]));
  CHECK(close(pair[1]) == 0);
}

/* A new descriptor gets the lowest free number, so a leak shows among the first numbers. */
static int closed_descriptors(void) {
  struct pollfd all[128];
  int count = 0, closed = 0;
  for (; count < (int)(sizeof(all) / sizeof(all[0])); count++)
    all[count] = (struct pollfd){ .fd = count };
  CHECK(poll(all, (nfds_t)count, 0) > 0);
  for (int i = 0; i < count; i++)
    closed += (all[i].revents & POLLNVAL) != 0;
  return closed;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  struct fuzz_in in = { data, data + len };
  const int closed_before = closed_descriptors();
  rn_vhost_gate_open("fuzz", on_peer);
  for (unsigned int writes_left = WRITES_MAX; fuzz_more(&in) && writes_left > 0;)
    run_connection(&in, &writes_left);
  CHECK(closed_descriptors() == closed_before);
  return 0;
}
