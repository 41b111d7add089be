/* sdk/client/socket/udp.c */
#include "client/socket/udp.h"
#include "client/socket/io.h"
#include "client/socket/socket.h"
#include "quic/mtu.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define RX_MSGS       16
#define RX_DGRAMS_MAX 1024
#define TX_ARENA      (512u * 1024)
#define TX_BATCHES    64
#define NS_PER_S      INT64_C(1000000000)
#define SHARED        0u /* index of the socket that is not connected */
#define CROWD_READY   64

struct batch {
  struct rn_sys_udp_batch of;
  const struct rn_socket *socket;
};

/* The sockets of rn_udp_crowd_add. */
struct crowd {
  int epoll;
  int ready_idx, ready_count; /* ready[ready_idx..ready_count) are still to be read */
  struct epoll_event ready[CROWD_READY];
  struct rn_socket by_port[UINT16_MAX + 1]; /* local.port 0: there is none */
};

struct rn_udp {
  struct crowd *crowd; /* may be NULL */
  struct rn_socket sockets[RN_UDP_SOCKETS];
  uint32_t users[RN_UDP_SOCKETS]; /* rn_udp_take minus rn_udp_give */
  uint32_t socket_end;            /* no socket from this index on is open */
  uint32_t rx_first;              /* where the next read begins, so that sockets take turns */
  int epoll;                      /* rn_udp_watch; -1: none */
  bool sweep;                     /* a socket may have lost its last user */
  bool gso;
  unsigned int how; /* RN_SYS_UDP_NO_ECN, or 0 */
  struct rn_udp_stats stats;
  struct rn_quic_sink sink;
  struct rn_quic *quic; /* rn_udp_tell_mtu; may be NULL */
  /* tx */
  uint8_t *arena;
  uint32_t arena_used;
  struct batch batches[TX_BATCHES];
  uint32_t batch_count;
  /* rx */
  uint8_t *rx_bytes;
  struct mmsghdr rx_msgs[RX_MSGS]; /* ready for the next recvmmsg */
  struct rn_sys_udp_room rx_rooms[RX_MSGS];
  struct rn_dgram dgrams[RX_DGRAMS_MAX];
  int64_t stamps_ns[RX_DGRAMS_MAX]; /* when each arrived, by the wall clock; 0: unknown */
  int64_t wall_ahead_ns[2];         /* wall clock minus monotonic clock: now, and the time before */
};

/* ---- life ---- */

static uint8_t *reserve(void *ctx, size_t cap);
static void commit(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len);

static void offer(struct rn_udp *u, size_t i) {
  rn_sys_udp_offer(u->rx_bytes + i * RN_SYS_UDP_MSG_BYTES, RN_SYS_UDP_MSG_BYTES, &u->rx_rooms[i],
                   &u->rx_msgs[i].msg_hdr);
}

int rn_udp_open(const struct rn_addr *local, struct rn_udp **out) {
  struct rn_udp *u = calloc(1, sizeof(*u));
  if (u == NULL)
    return RN_ERR_SYS;
  u->epoll = -1;
  u->socket_end = 1;
  for (size_t i = 0; i < RN_UDP_SOCKETS; i++)
    u->sockets[i].fd = -1;
  u->arena = malloc(TX_ARENA);
  u->rx_bytes = malloc((size_t)RX_MSGS * RN_SYS_UDP_MSG_BYTES);
  u->sink = (struct rn_quic_sink){ .reserve = reserve, .commit = commit, .ctx = u };
  if (u->arena == NULL || u->rx_bytes == NULL ||
      rn_socket_open(&u->sockets[SHARED], local) != RN_OK) {
    rn_udp_close(u);
    return RN_ERR_SYS;
  }
  u->gso = u->sockets[SHARED].gso;
  for (size_t i = 0; i < RX_MSGS; i++)
    offer(u, i);
  *out = u;
  return RN_OK;
}

void rn_udp_abandon(struct rn_udp *u) {
  for (size_t i = 0; i < RN_UDP_SOCKETS; i++)
    rn_socket_close(&u->sockets[i]);
  if (u->crowd == NULL || u->crowd->epoll < 0)
    return;
  close(u->crowd->epoll);
  u->crowd->epoll = -1;
  for (size_t port = 0; port <= UINT16_MAX; port++) {
    if (u->crowd->by_port[port].local.port != 0)
      rn_socket_close(&u->crowd->by_port[port]);
  }
}

void rn_udp_close(struct rn_udp *u) {
  if (u == NULL)
    return;
  rn_udp_abandon(u);
  free(u->crowd);
  free(u->arena);
  free(u->rx_bytes);
  free(u);
}

int rn_udp_rebind(struct rn_udp *u) {
  /* As if a NAT had changed the port: peers see a new port, but the connections here keep their
   * local address. */
  struct rn_socket *s = &u->sockets[SHARED], next;
  struct rn_addr any_port = s->local;
  any_port.port = 0;
  if (rn_socket_open(&next, &any_port) != RN_OK)
    return RN_ERR_SYS;
  next.local = s->local;
  rn_socket_close(s);
  *s = next;
  return RN_OK;
}

const struct rn_addr *rn_udp_local(const struct rn_udp *u) { return &u->sockets[SHARED].local; }
int rn_udp_fd(const struct rn_udp *u) { return u->sockets[SHARED].fd; }
const struct rn_udp_stats *rn_udp_stats(const struct rn_udp *u) { return &u->stats; }
const struct rn_quic_sink *rn_udp_sink(struct rn_udp *u) { return &u->sink; }

/* ---- sockets of connections ---- */

/* The index of the open socket with this port; RN_UDP_SOCKETS: there is none. */
static uint32_t socket_at(const struct rn_udp *u, uint16_t port) {
  for (uint32_t i = 0; i < u->socket_end; i++) {
    if (u->sockets[i].fd >= 0 && u->sockets[i].local.port == port)
      return i;
  }
  return RN_UDP_SOCKETS;
}

static bool watch_socket(int epoll, int fd) {
  struct epoll_event ev = { .events = EPOLLIN };
  return epoll < 0 || epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &ev) == 0;
}

/* Opens socket i. peer NULL: it is not connected. */
static bool open_socket(struct rn_udp *u, uint32_t i, const struct rn_addr *peer, uint32_t scope) {
  struct rn_socket s;
  if (rn_socket_open(&s, &(struct rn_addr){ 0 }) != RN_OK)
    return false;
  /* A port is the name of a socket here, and rn_socket_follow_host gives ports back to the
   * kernel. */
  if (socket_at(u, s.local.port) < RN_UDP_SOCKETS ||
      (peer != NULL && rn_socket_connect(&s, peer, scope) != RN_OK) ||
      !watch_socket(u->epoll, s.fd)) {
    rn_socket_close(&s);
    return false;
  }
  u->sockets[i] = s;
  if (i >= u->socket_end)
    u->socket_end = i + 1;
  return true;
}

int rn_udp_take(struct rn_udp *u, const struct rn_addr *peer, uint32_t scope,
                struct rn_addr *local) {
  const int on = 1;
  uint32_t i = SHARED + 1;
  while (i < RN_UDP_SOCKETS && u->sockets[i].fd >= 0)
    i++;
  if (peer == NULL || i == RN_UDP_SOCKETS || !open_socket(u, i, peer, scope))
    i = SHARED;
  if (i == SHARED && (scope != 0 || (u->sockets[i].fd < 0 && !open_socket(u, i, NULL, 0))))
    return RN_ERR_SYS;
  if (u->users[i]++ == 0)
    setsockopt(u->sockets[i].fd, SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof(on));
  u->sweep = true;
  *local = u->sockets[i].local;
  return RN_OK;
}

void rn_udp_give(struct rn_udp *u, const struct rn_addr *local) {
  const uint32_t i = socket_at(u, local->port);
  RN_ASSERT(i < RN_UDP_SOCKETS && u->users[i] > 0);
  u->users[i]--;
  u->sweep = true;
}

static void close_unused(struct rn_udp *u) {
  u->sweep = false;
  for (uint32_t i = 0; i < u->socket_end; i++) {
    if (u->users[i] > 0 || u->sockets[i].fd < 0)
      continue;
    if (u->epoll >= 0) /* close alone is not enough while a child process has the socket */
      (void)epoll_ctl(u->epoll, EPOLL_CTL_DEL, u->sockets[i].fd, NULL);
    rn_socket_close(&u->sockets[i]);
  }
  while (u->socket_end > 1 && u->sockets[u->socket_end - 1].fd < 0)
    u->socket_end--;
}

void rn_udp_follow_host(struct rn_udp *u, const struct rn_addr *local) {
  const uint32_t i = socket_at(u, local->port);
  if (i < RN_UDP_SOCKETS)
    rn_socket_follow_host(&u->sockets[i]);
}

static struct crowd *crowd_new(void) {
  struct crowd *c = calloc(1, sizeof(*c));
  if (c != NULL && (c->epoll = epoll_create1(EPOLL_CLOEXEC)) >= 0)
    return c;
  free(c);
  return NULL;
}

int rn_udp_crowd_add(struct rn_udp *u, const struct rn_addr *peer, struct rn_addr *local) {
  struct rn_socket s;
  if (u->crowd == NULL)
    u->crowd = crowd_new();
  if (u->crowd == NULL || rn_socket_open(&s, &(struct rn_addr){ .family = peer->family }) != RN_OK)
    return RN_ERR_SYS;
  struct epoll_event ev = { .events = EPOLLIN, .data.u32 = s.local.port };
  if (rn_socket_connect(&s, peer, 0) != RN_OK ||
      epoll_ctl(u->crowd->epoll, EPOLL_CTL_ADD, s.fd, &ev) != 0) {
    rn_socket_close(&s);
    return RN_ERR_SYS;
  }
  u->crowd->by_port[s.local.port] = s;
  *local = s.local;
  return RN_OK;
}

static const struct rn_socket *socket_to_send_from(const struct rn_udp *u, uint16_t port) {
  if (u->crowd != NULL && u->crowd->by_port[port].local.port != 0)
    return &u->crowd->by_port[port];
  const uint32_t i = socket_at(u, port);
  return &u->sockets[i < RN_UDP_SOCKETS ? i : SHARED];
}

void rn_udp_watch(struct rn_udp *u, int epoll) {
  if (u->epoll == epoll)
    return;
  u->epoll = epoll;
  for (uint32_t i = 0; i < u->socket_end; i++) {
    if (u->sockets[i].fd >= 0)
      (void)watch_socket(epoll, u->sockets[i].fd);
  }
}

size_t rn_udp_poll_fds(const struct rn_udp *u, struct pollfd out[RN_UDP_SOCKETS]) {
  if (u->crowd != NULL) {
    out[0] = (struct pollfd){ .fd = u->crowd->epoll, .events = POLLIN };
    return 1;
  }
  for (uint32_t i = 0; i < u->socket_end; i++)
    out[i] = (struct pollfd){ .fd = u->sockets[i].fd, .events = POLLIN };
  return u->socket_end;
}

/* ---- datagrams that are too long ---- */

void rn_udp_tell_mtu(struct rn_udp *u, struct rn_quic *q) { u->quic = q; }

/* Call after a read or send has failed. A connected socket has EMSGSIZE also after an ICMP message,
 * and knows the path's MTU. False: nothing was told. */
static bool tell_path_mtu(const struct rn_udp *u, const struct rn_socket *s, int err) {
  const uint32_t most = err == EMSGSIZE && u->quic != NULL ? rn_socket_path_payload(s) : 0;
  if (most != 0)
    rn_quic_mtu_refused(u->quic, &s->peer, most + 1, true);
  return most != 0;
}

/* ---- sending ---- */

static uint8_t *reserve(void *ctx, size_t cap) {
  struct rn_udp *u = ctx;
  if (u->arena_used + cap > TX_ARENA || u->batch_count == TX_BATCHES)
    rn_udp_flush(u);
  return cap <= TX_ARENA ? u->arena + u->arena_used : NULL;
}

static void commit(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len) {
  struct rn_udp *u = ctx;
  if (len == 0)
    return;
  struct batch *last = u->batch_count > 0 ? &u->batches[u->batch_count - 1] : NULL;
  if (last == NULL || !u->gso || !rn_sys_udp_join(&last->of, path, ecn, (uint32_t)len))
    u->batches[u->batch_count++] =
        (struct batch){ .of = rn_sys_udp_batch(path, ecn, u->arena + u->arena_used, (uint32_t)len),
                        .socket = socket_to_send_from(u, path->local.port) };
  u->arena_used += (uint32_t)len;
}

static void fill_msg(const struct rn_udp *u, const struct batch *b, struct mmsghdr *mm,
                     struct rn_sys_udp_room *room) {
  const unsigned int how = (b->socket->peer.family == 0 ? RN_SYS_UDP_TO : 0u) |
                           (b->socket->mapped ? RN_SYS_UDP_MAPPED : 0u) | u->how;
  rn_sys_udp_message(&b->of, how, room, &mm->msg_hdr);
}

static bool send_one(struct rn_udp *u, const struct batch *one) {
  struct mmsghdr msg;
  struct rn_sys_udp_room room;
  fill_msg(u, one, &msg, &room);
  u->stats.tx_calls++;
  return sendmmsg(one->socket->fd, &msg, 1, 0) == 1;
}

/* The kernel has refused a batch as a whole. Its first datagram may be a probe that is too large
 * for the interface. Or a connected socket has reported an ICMP error of an earlier datagram. What
 * the kernel refuses again is lost, as on any network: QUIC sends it again. */
static void send_one_by_one(struct rn_udp *u, const struct batch *b) {
  for (uint32_t i = 0; i < b->of.segs; i++) {
    struct batch one = { .of = rn_sys_udp_single(&b->of, i), .socket = b->socket };
    if (send_one(u, &one))
      continue;
    if (rn_sys_udp_drop_ecn(&one.of, u->how, errno) && send_one(u, &one)) {
      u->how |= RN_SYS_UDP_NO_ECN;
      continue;
    }
    u->stats.tx_errors++;
    if (errno == EMSGSIZE && u->quic != NULL && !tell_path_mtu(u, b->socket, EMSGSIZE))
      rn_quic_mtu_refused(u->quic, &b->of.path.remote, one.of.bytes, false);
  }
}

void rn_udp_flush(struct rn_udp *u) {
  struct mmsghdr msgs[TX_BATCHES];
  struct rn_sys_udp_room rooms[TX_BATCHES];
  for (uint32_t i = 0; i < u->batch_count; i++)
    fill_msg(u, &u->batches[i], &msgs[i], &rooms[i]);
  for (uint32_t done = 0, end = 0; done < u->batch_count;) {
    const struct batch *b = &u->batches[done];
    while (end < u->batch_count && u->batches[end].socket == b->socket)
      end++;
    const int n = sendmmsg(b->socket->fd, msgs + done, end - done, 0);
    u->stats.tx_calls++;
    done += n > 0 ? (uint32_t)n : 1;
    if (n > 0)
      continue;
    const int err = errno;
    (void)tell_path_mtu(u, b->socket, err);
    if (err == EIO) /* UDP_SEGMENT needs a device that makes checksums */
      u->gso = false;
    if (err == EAGAIN || err == ENOBUFS)
      u->stats.tx_errors++;
    else
      send_one_by_one(u, b);
  }
  u->batch_count = 0;
  u->arena_used = 0;
}

/* ---- receiving ---- */

/* Splits what GRO has joined into datagrams. Returns the new number of datagrams. */
static size_t split(struct rn_udp *u, const struct rn_socket *s, struct mmsghdr *mm, size_t n) {
  struct msghdr *m = &mm->msg_hdr;
  uint32_t left = mm->msg_len;
  const struct rn_sys_udp_notes notes = rn_sys_udp_notes(m, left);
  const uint32_t seg = notes.seg_bytes;
  struct rn_dgram d = { .data = m->msg_iov->iov_base, .ecn = notes.ecn, .path.local = s->local };
  rn_socket_from_native(m->msg_name, s->mapped, &d.path.remote);
  if (d.path.local.family == 0)
    d.path.local.family = d.path.remote.family;
  if (seg == 0 || (m->msg_flags & MSG_TRUNC) != 0)
    return n;
  while (left > 0 && n < RX_DGRAMS_MAX) {
    d.len = left < seg ? left : seg;
    u->stamps_ns[n] = notes.stamp_ns;
    u->dgrams[n++] = d;
    d.data += d.len;
    left -= d.len;
  }
  return n;
}

/* Reads into the messages from *used on. Returns the new number of datagrams. */
static size_t read_socket(struct rn_udp *u, const struct rn_socket *s, uint32_t *used, size_t n) {
  int got = recvmmsg(s->fd, u->rx_msgs + *used, RX_MSGS - *used, 0, NULL);
  if (got < 0 && errno != EAGAIN) { /* an ICMP error comes before the datagrams that wait */
    (void)tell_path_mtu(u, s, errno);
    got = recvmmsg(s->fd, u->rx_msgs + *used, RX_MSGS - *used, 0, NULL);
  }
  for (int i = 0; i < got; i++) {
    n = split(u, s, &u->rx_msgs[*used], n);
    offer(u, (*used)++);
  }
  return n;
}

/* Puts the datagrams of several sockets into the order of their arrival. */
static void sort_by_arrival(struct rn_udp *u, size_t n) {
  for (size_t i = 1; i < n; i++) {
    const struct rn_dgram d = u->dgrams[i];
    const int64_t stamp_ns = u->stamps_ns[i];
    size_t at = i;
    for (; at > 0 && u->stamps_ns[at - 1] > stamp_ns; at--) {
      u->dgrams[at] = u->dgrams[at - 1];
      u->stamps_ns[at] = u->stamps_ns[at - 1];
    }
    u->dgrams[at] = d;
    u->stamps_ns[at] = stamp_ns;
  }
}

/* Reads sockets in the order in which they became ready. Calls epoll_wait at most once. */
static size_t read_crowd(struct rn_udp *u) {
  struct crowd *c = u->crowd;
  size_t n = 0;
  bool asked = false;
  for (uint32_t used = 0; used < RX_MSGS;) {
    if (c->ready_idx < c->ready_count) {
      n = read_socket(u, &c->by_port[c->ready[c->ready_idx++].data.u32], &used, n);
      continue;
    }
    if (asked)
      break;
    asked = true;
    c->ready_idx = 0;
    c->ready_count = epoll_wait(c->epoll, c->ready, CROWD_READY, 0);
  }
  return n;
}

static size_t read_sockets(struct rn_udp *u) {
  struct pollfd fds[RN_UDP_SOCKETS];
  const size_t count = rn_udp_poll_fds(u, fds);
  uint32_t open = 0, used = 0, heard = 0;
  size_t n = 0;
  for (size_t i = 0; i < count; i++)
    open += fds[i].fd >= 0;
  if (open > 1)
    (void)poll(fds, count, 0);
  u->rx_first++;
  for (size_t k = 0; k < count && used < RX_MSGS; k++) {
    const size_t i = (u->rx_first + k) % count;
    if (fds[i].fd < 0 || (open > 1 && fds[i].revents == 0))
      continue;
    n = read_socket(u, &u->sockets[i], &used, n);
    heard++;
  }
  if (heard > 1)
    sort_by_arrival(u, n);
  return n;
}

size_t rn_udp_rx(struct rn_udp *u, struct rn_dgram **out) {
  *out = u->dgrams;
  return u->crowd != NULL ? read_crowd(u) : read_sockets(u);
}

/* ---- as a client's io ---- */

static const struct rn_addr *io_local(void *ctx) { return rn_udp_local(ctx); }
static const struct rn_quic_sink *io_sink(void *ctx) { return rn_udp_sink(ctx); }
static int io_rebind(void *ctx) { return rn_udp_rebind(ctx); }
static void io_close(void *ctx) { rn_udp_close(ctx); }
static void io_rx_done(void *ctx) { (void)ctx; }

static size_t io_rx(void *ctx, uint64_t now_ns, const struct rn_dgram **out) {
  struct rn_dgram *d;
  (void)now_ns;
  size_t n = rn_udp_rx(ctx, &d);
  *out = d;
  return n;
}

static void io_flush(void *ctx, uint64_t now_ns) {
  (void)now_ns;
  struct rn_udp *u = ctx;
  rn_udp_flush(u);
  if (u->sweep)
    close_unused(u);
}

static void io_wait(void *ctx, uint64_t wait_ns) {
  const struct timespec ts = { .tv_sec = (time_t)(wait_ns / 1000000000u),
                               .tv_nsec = (long)(wait_ns % 1000000000u) };
  struct pollfd fds[RN_UDP_SOCKETS];
  ppoll(fds, rn_udp_poll_fds(ctx, fds), &ts, NULL);
}

static void io_compare_clocks(void *ctx, uint64_t now_ns) {
  struct rn_udp *u = ctx;
  struct timespec wall;
  clock_gettime(CLOCK_REALTIME, &wall);
  const int64_t ahead_ns = wall.tv_sec * NS_PER_S + wall.tv_nsec - (int64_t)now_ns;
  u->wall_ahead_ns[1] = u->wall_ahead_ns[0] != 0 ? u->wall_ahead_ns[0] : ahead_ns;
  u->wall_ahead_ns[0] = ahead_ns;
}

/* The wall clock may have been set while the datagram waited. Then the earlier time counts. */
static uint64_t io_arrived_ns(void *ctx, size_t idx) {
  const struct rn_udp *u = ctx;
  const int64_t *ahead_ns = u->wall_ahead_ns;
  const int64_t at_ns = u->stamps_ns[idx] - ahead_ns[ahead_ns[1] > ahead_ns[0]];
  return at_ns > 0 && u->stamps_ns[idx] != 0 ? (uint64_t)at_ns : 0;
}

const struct rn_client_io rn_client_io_udp = {
  .local = io_local,
  .rx = io_rx,
  .rx_done = io_rx_done,
  .sink = io_sink,
  .flush = io_flush,
  .wait = io_wait,
  .rebind = io_rebind,
  .compare_clocks = io_compare_clocks,
  .arrived_ns = io_arrived_ns,
  .close = io_close,
};
