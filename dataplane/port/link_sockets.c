/* dataplane/port/link_sockets.c: a link over the sockets of port.driver udp.
 *
 * One read takes several messages, each with up to 64 KiB of datagrams (GRO). What exceeds a burst
 * waits here for the next turn. QUIC writes its datagrams into one arena. Those of one size and
 * path cross the kernel as one packet (GSO), and one system call sends all packets of a socket.
 * Once a socket's buffer is half full, each peer gets only its share (net/send_share.h). */
#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include "dataplane/net/send_share.h"
#include "dataplane/port/kernel.h"
#include "dataplane/port/link_priv.h"
#include "dataplane/port/strangers.h"
#include "dataplane/port/udp.h"
#include "sys/clock.h"
#include "sys/udp.h"

#define RX_MSGS     RN_LINK_BURST
#define RX_STRIDE   (RN_SYS_UDP_MSG_BYTES + 1600u) /* so that short messages share no cache set */
#define RX_SOCKETS  16                             /* that one turn reads */
#define TX_BATCHES  RN_LINK_BURST
#define TX_BYTES    (1u << 18)
#define ERRORS_MAX  16u /* that are read at once */
#define QUOTE_BYTES 64u
#define ROOMS       64u         /* sockets whose room is remembered */
#define LATE_NS     RN_NS_PER_S /* so one peer holds up the others for at most 1 % of the time */
#define LOG_BURST   32u         /* lines; then one in 10 s */

struct link_sockets {
  struct rn_port_sockets *all;
  const struct rn_port_socket *only; /* of this queue; NULL: it has several */

  uint32_t rx_idx, rx_count; /* rx[rx_idx..rx_count) are not begun */
  uint32_t rx_wanted;        /* messages in the next read */
  struct rn_dgram next;      /* of the message that is begun */
  uint32_t next_left;        /* bytes of that message, from next.data on */
  struct mmsghdr rx[RX_MSGS];
  const struct rn_port_socket *rx_sockets[RX_MSGS];
  struct rn_sys_udp_room rx_rooms[RX_MSGS];

  uint32_t tx_bytes; /* of the arena */
  uint16_t tx_done;  /* batches that have left; the others wait for room in their socket */
  bool tx_blocked;
  unsigned int how; /* for rn_sys_udp_message */
  struct rn_sys_udp_batch batches[TX_BATCHES];
  int tx_fds[TX_BATCHES];
  struct mmsghdr tx[TX_BATCHES];
  struct rn_sys_udp_room tx_rooms[TX_BATCHES];

  struct common_room {
    int fd;
    uint32_t bytes; /* that this socket takes, at least, before it is half full */
  } common[ROOMS];
  struct rn_send_shares shares;
  struct rn_strangers strangers;
  uint8_t arena[TX_BYTES];
  uint8_t rx_bytes[RX_MSGS][RX_STRIDE];
};

static uint32_t ip_udp_bytes(const struct rn_addr *a) {
  return (a->family == 4 ? RN_IP4_BYTES : RN_IP6_BYTES) + RN_UDP_BYTES;
}

/* ---- errors ---- */

/* An ICMP message "too big", as the lcores pass it to each other. */
struct too_big {
  uint32_t most_bytes;
  uint8_t quote[QUOTE_BYTES];
};

void link_sockets_overheard(struct rn_link *l, const struct rn_dgram *d) {
  uint32_t most_bytes;
  struct rn_dgram quoted = *d;
  memcpy(&most_bytes, d->data, sizeof(most_bytes));
  quoted.data += sizeof(most_bytes);
  quoted.len -= (uint32_t)sizeof(most_bytes);
  l->too_big(l->too_big_ctx, &quoted, most_bytes);
}

/* Reads a socket's error queue. Returns the MTU for which this machine last refused a datagram, or
 * 0. */
static uint32_t read_errors(struct rn_link *l, int fd) {
  uint32_t own_mtu = 0;
  for (uint32_t i = 0; i < ERRORS_MAX; i++) {
    struct too_big news;
    struct rn_sys_udp_room room;
    struct msghdr m;
    rn_sys_udp_offer(news.quote, sizeof(news.quote), &room, &m);
    const ssize_t len = recvmsg(fd, &m, MSG_ERRQUEUE);
    if (len < 0)
      break;
    const struct rn_sys_udp_notes notes = rn_sys_udp_notes(&m, (uint32_t)len);
    struct rn_dgram d = { .data = (const uint8_t *)&news,
                          .len = (uint32_t)sizeof(news.most_bytes) + (uint32_t)len };
    rn_socket_from_native(&room.name, true, &d.path.remote);
    if (!notes.by_icmp) {
      own_mtu = notes.mtu;
    } else if (!notes.has_no_port && notes.mtu <= ip_udp_bytes(&d.path.remote)) {
      l->ns->drop_icmp++;
    } else {
      news.most_bytes = notes.has_no_port ? 0 : notes.mtu - ip_udp_bytes(&d.path.remote);
      link_sockets_overheard(l, &d);
      if (l->overhear != NULL && rn_icmp_allows(&l->icmp, l->now_ns))
        l->overhear(l->overhear_ctx, RN_NET_TOO_BIG, &d,
                    &(struct rn_net_meta){ .src_mac = l->nif.mac });
    }
  }
  return own_mtu;
}

void link_sockets_clear_error(struct rn_link *l) {
  if (l->sockets->only != NULL)
    (void)read_errors(l, l->sockets->only->fd);
}

/* ---- receive ---- */

static void offer_buffer(struct link_sockets *s, uint32_t i) {
  rn_sys_udp_offer(s->rx_bytes[i], RN_SYS_UDP_MSG_BYTES, &s->rx_rooms[i], &s->rx[i].msg_hdr);
}

static void read_from(struct rn_link *l, const struct rn_port_socket *from, uint32_t most) {
  struct link_sockets *s = l->sockets;
  int got = recvmmsg(from->fd, s->rx + s->rx_count, most, 0, NULL);
  if (got < 0 && errno != EAGAIN) { /* an ICMP error comes before the datagrams that wait */
    (void)read_errors(l, from->fd);
    got = recvmmsg(from->fd, s->rx + s->rx_count, most, 0, NULL);
  }
  for (int i = 0; i < got; i++)
    s->rx_sockets[s->rx_count++] = from;
}

/* Each socket gets an equal part of the read, so a flood at one cannot starve the others. */
static void read_ready(struct rn_link *l) {
  struct epoll_event ready[RX_SOCKETS];
  const int count = epoll_pwait(rn_link_fd(l), ready, RX_SOCKETS, 0, NULL);
  for (int i = 0; i < count; i++) {
    const struct rn_port_socket *from = ready[i].data.ptr;
    const uint32_t part = l->sockets->rx_wanted / (uint32_t)count;
    if ((ready[i].events & EPOLLERR) != 0)
      (void)read_errors(l, from->fd);
    read_from(l, from, part > 0 ? part : 1);
  }
}

/* After long messages the next read takes few, so that they are still cached at their turn. */
static void read_messages(struct rn_link *l) {
  struct link_sockets *s = l->sockets;
  uint32_t bytes = 1;
  s->rx_idx = s->rx_count = 0;
  if (s->only != NULL)
    read_from(l, s->only, s->rx_wanted);
  else
    read_ready(l);
  if (s->rx_count == 0)
    return;
  for (uint32_t i = 0; i < s->rx_count; i++)
    bytes += s->rx[i].msg_len;
  const uint32_t fit = 2 * RN_SYS_UDP_MSG_BYTES * s->rx_count / bytes;
  s->rx_wanted = fit < RX_MSGS ? fit : RX_MSGS;
}

static void begin_message(struct link_sockets *s) {
  const uint32_t i = s->rx_idx++;
  const struct rn_sys_udp_notes notes = rn_sys_udp_notes(&s->rx[i].msg_hdr, s->rx[i].msg_len);
  const struct rn_addr *bound = &s->rx_sockets[i]->local;
  s->next_left = s->rx[i].msg_len;
  s->next = (struct rn_dgram){ .data = s->rx_bytes[i],
                               .len = notes.seg_bytes,
                               .ecn = notes.ecn,
                               .path.local = s->all->any_address ? notes.to : *bound };
  s->next.path.local.port = bound->port;
  rn_socket_from_native(&s->rx_rooms[i].name, s->next.path.local.family == 4, &s->next.path.remote);
  offer_buffer(s, i);
}

static bool has_datagram(const struct link_sockets *s) {
  return s->next_left > 0 || s->rx_idx < s->rx_count;
}

size_t link_sockets_rx(struct rn_link *l, size_t *frames) {
  struct link_sockets *s = l->sockets;
  size_t n = 0, seen = 0;
  if (!has_datagram(s))
    read_messages(l);
  for (; seen < RN_LINK_BURST && has_datagram(s); seen++) {
    struct rn_dgram *d = &l->dgrams[n];
    if (s->next_left == 0)
      begin_message(s);
    *d = s->next;
    if (d->len > s->next_left)
      d->len = s->next_left;
    s->next.data += d->len;
    s->next_left -= d->len;
    l->ps->rx_bytes += RN_ETH_BYTES + ip_udp_bytes(&d->path.remote) + d->len;
    n += rn_link_admit(l, d);
  }
  l->ps->rx_frames += seen;
  *frames = seen;
  return n;
}

/* ---- transmit ---- */

static void count_sent(struct rn_link *l, const struct rn_sys_udp_batch *b) {
  l->ps->tx_frames += b->segs;
  l->ps->tx_bytes += b->bytes + b->segs * (RN_ETH_BYTES + ip_udp_bytes(&b->path.remote));
  if (b->segs > 1)
    l->port->tx[l->queue].joined += b->segs;
}

static void count_refused(struct rn_link *l, int fd, const struct rn_sys_udp_batch *one,
                          int cause) {
  const struct rn_addr *to = &one->path.remote;
  const uint32_t mtu = read_errors(l, fd), headers = ip_udp_bytes(to);
  const bool known = mtu > headers && mtu - headers < one->bytes;
  if (cause == EMSGSIZE) {
    l->ns->drop_too_long++;
    l->refused(l->too_big_ctx, to, known ? mtu - headers + 1 : one->bytes, known);
  } else if (cause == ENETUNREACH || cause == EHOSTUNREACH) {
    l->ns->drop_no_route++;
  } else {
    l->port->tx[l->queue].refused++;
  }
}

/* False, with errno: the kernel has refused it. */
static bool send_one(struct rn_link *l, int fd, const struct rn_sys_udp_batch *b) {
  struct rn_sys_udp_room room;
  struct mmsghdr m;
  rn_sys_udp_message(b, l->sockets->how, &room, &m.msg_hdr);
  if (sendmmsg(fd, &m, 1, 0) != 1)
    return false;
  count_sent(l, b);
  return true;
}

/* The kernel has refused a batch. It may only have reported an ICMP error about another peer. Or
 * the route cannot carry joined datagrams, or they are too long for it. Or it takes no ECN. */
static void send_singly(struct rn_link *l, int fd, const struct rn_sys_udp_batch *b) {
  (void)read_errors(l, fd);
  for (uint32_t i = 0; i < b->segs; i++) {
    struct rn_sys_udp_batch one = rn_sys_udp_single(b, i);
    if (send_one(l, fd, &one))
      continue;
    if (rn_sys_udp_drop_ecn(&one, l->sockets->how, errno) && send_one(l, fd, &one)) {
      l->sockets->how |= RN_SYS_UDP_NO_ECN;
      rn_info("the kernel refuses ECN marks: lcore %u sends without them", l->queue);
    } else {
      count_refused(l, fd, &one, errno);
    }
  }
}

/* Deals with a batch that the kernel has refused, for this cause. False: its socket is full. */
static bool settle_refused(struct rn_link *l, int fd, const struct rn_sys_udp_batch *b, int cause) {
  if (cause == ENOBUFS) /* the interface's queue has dropped it */
    l->port->tx[l->queue].refused += b->segs;
  else if (cause != EAGAIN)
    send_singly(l, fd, b);
  return cause != EAGAIN;
}

/* Sends or drops at least one of the next `count` batches. False: their socket is full. */
static bool send_together(struct rn_link *l, int fd, unsigned int count) {
  struct link_sockets *s = l->sockets;
  const int sent = sendmmsg(fd, s->tx + s->tx_done, count, 0);
  if (sent < 0 && !settle_refused(l, fd, &s->batches[s->tx_done], errno))
    return false;
  if (sent < 0)
    s->tx_done++;
  for (int i = 0; i < sent; i++)
    count_sent(l, &s->batches[s->tx_done++]);
  if (sent > 0 && (unsigned int)sent < count) /* sendmmsg has swallowed an error */
    (void)read_errors(l, fd);
  return true;
}

/* A kernel that does not tell the level gets no shares. */
static struct rn_send_level level_of(int fd) {
  uint32_t info[SK_MEMINFO_VARS] = { [SK_MEMINFO_SNDBUF] = UINT32_MAX };
  socklen_t len = sizeof(info);
  (void)getsockopt(fd, SOL_SOCKET, SO_MEMINFO, info, &len);
  return (struct rn_send_level){ info[SK_MEMINFO_WMEM_ALLOC], info[SK_MEMINFO_SNDBUF] };
}

static struct rn_send_share *share_of_next(struct rn_link *l, uint64_t now_ns) {
  struct link_sockets *s = l->sockets;
  return rn_send_share_of(&s->shares, l->initials.key, &s->batches[s->tx_done].path.remote, now_ns);
}

/* Sends as much of the next batch as its peer's share allows. False: that is nothing. */
__attribute__((noinline)) static bool send_share(struct rn_link *l, int fd,
                                                 struct rn_send_level level, uint64_t now_ns) {
  struct link_sockets *s = l->sockets;
  struct rn_sys_udp_batch *b = &s->batches[s->tx_done], part = *b;
  struct rn_send_share *share = share_of_next(l, now_ns);
  const uint32_t allowed = rn_send_share_allows(share, level, b->seg_bytes, now_ns);
  if (allowed < b->segs) {
    part.segs = allowed;
    part.bytes = allowed * b->seg_bytes;
  }
  if (allowed == 0 || (!send_one(l, fd, &part) && !settle_refused(l, fd, &part, errno)))
    return false;
  rn_send_share_sent(share, level, level_of(fd), now_ns);
  b->data += part.bytes;
  b->bytes -= part.bytes;
  b->segs -= part.segs;
  if (b->segs == 0)
    s->tx_done++;
  else
    rn_sys_udp_message(b, s->how, &s->tx_rooms[s->tx_done], &s->tx[s->tx_done].msg_hdr);
  return true;
}

/* How many of the next batches are for this socket and fit into its room, which they take. */
static unsigned int take_common_room(const struct rn_link *l, struct common_room *room) {
  const struct link_sockets *s = l->sockets;
  unsigned int i = s->tx_done;
  for (; i < l->tx_count && s->tx_fds[i] == room->fd; i++) {
    const uint32_t cost = rn_send_cost(s->batches[i].bytes, s->batches[i].segs);
    if (cost > room->bytes)
      break;
    room->bytes -= cost;
  }
  return i - s->tx_done;
}

/* Sends or drops some of the waiting datagrams. False: there is no room for the next one. The
 * kernel is asked for a socket's level only after half a buffer was sent. */
static bool send_some(struct rn_link *l, uint64_t now_ns) {
  const int fd = l->sockets->tx_fds[l->sockets->tx_done];
  struct common_room *room = &l->sockets->common[(unsigned int)fd % ROOMS];
  unsigned int count = take_common_room(l, room);
  if (count == 0) {
    const struct rn_send_level level = level_of(fd);
    *room = (struct common_room){ .fd = fd, .bytes = rn_send_common_room(level) };
    count = take_common_room(l, room);
    if (count == 0) {
      room->bytes = 0;
      return send_share(l, fd, level, now_ns);
    }
  }
  return send_together(l, fd, count);
}

/* All peers wait behind the next batch. So it waits only briefly, and not at all if its peer has
 * lately waited in vain. */
static bool next_may_wait(struct rn_link *l, uint64_t now_ns) {
  struct rn_send_share *share = share_of_next(l, now_ns);
  if (now_ns < share->late_ns)
    return false;
  if (l->stuck_since_ns == 0)
    l->stuck_since_ns = now_ns | 1;
  if (now_ns <= l->stuck_since_ns + STUCK_NS)
    return true;
  share->late_ns = now_ns + LATE_NS;
  return false;
}

size_t link_sockets_flush(struct rn_link *l, uint64_t now_ns) {
  struct link_sockets *s = l->sockets;
  const uint64_t before = l->ps->tx_frames;
  for (uint16_t i = 0; !s->tx_blocked && i < l->tx_count; i++)
    rn_sys_udp_message(&s->batches[i], s->how, &s->tx_rooms[i], &s->tx[i].msg_hdr);
  while (s->tx_done < l->tx_count) {
    const uint16_t next = s->tx_done;
    if (send_some(l, now_ns)) {
      if (s->tx_done != next)
        l->stuck_since_ns = 0;
      continue;
    }
    l->ps->tx_full++;
    if (next_may_wait(l, now_ns))
      break;
    l->ps->drop_stuck += s->batches[s->tx_done++].segs;
  }
  s->tx_blocked = s->tx_done < l->tx_count;
  if (!s->tx_blocked)
    s->tx_bytes = l->tx_count = s->tx_done = 0;
  return l->ps->tx_frames - before;
}

static uint8_t *reserve_in_arena(void *ctx, size_t cap) {
  struct rn_link *l = ctx;
  struct link_sockets *s = l->sockets;
  if (s->tx_blocked || s->tx_bytes + cap > TX_BYTES || l->tx_count == TX_BATCHES)
    (void)link_sockets_flush(l, l->now_ns);
  return !s->tx_blocked && cap <= TX_BYTES ? s->arena + s->tx_bytes : NULL;
}

/* -1: no socket has this address. */
static int socket_of(const struct rn_link *l, const struct rn_addr *local) {
  const struct rn_port_sockets *all = l->sockets->all;
  const uint32_t g =
      rn_port_range_has(l->nif.far_ports, local->port)
          ? all->near_groups + local->port - l->nif.far_ports.first
          : all->group_of[(uint16_t)(local->port - l->nif.udp_port) % RN_NEAR_PORTS_MAX];
  const struct rn_port_socket *group = all->at[g != 0 ? g : l->queue];
  for (const struct rn_port_socket *s = group; s < group + all->addrs; s++) {
    if (s->local.port == local->port && (all->any_address || rn_addr_same_ip(&s->local, local)))
      return s->fd;
  }
  return -1;
}

static void commit_to_batch(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len) {
  struct rn_link *l = ctx;
  struct link_sockets *s = l->sockets;
  if (len == 0)
    return;
  uint8_t *data = s->arena + s->tx_bytes;
  const struct rn_dgram d = { .data = data, .len = (uint32_t)len, .ecn = ecn, .path = *path };
  if (l->tx_count == 0 || !rn_sys_udp_join(&s->batches[l->tx_count - 1], path, ecn, d.len)) {
    const int fd = socket_of(l, &path->local);
    if (fd < 0 || path->local.family != path->remote.family) {
      l->ns->drop_no_route++;
      return;
    }
    if (!rn_strangers_allow(&s->strangers, l->initials.key, fd, &d, l->now_ns)) {
      l->ns->drop_no_neigh++;
      return;
    }
    s->tx_fds[l->tx_count] = fd;
    s->batches[l->tx_count++] = rn_sys_udp_batch(path, ecn, data, d.len);
  }
  s->tx_bytes += d.len;
  rn_link_note_sent(l, &d);
}

/* ---- addresses ---- */

/* The bound address that can stand in for the kernel's choice. Family 0: there is none. */
static struct rn_addr bound_source(struct rn_link *l, const struct rn_addr *peer) {
  for (const struct rn_net_addr *a = l->nif.addrs; a < l->nif.addrs + l->nif.addr_count; a++) {
    if (a->addr.family == peer->family &&
        (!rn_addr_is_loopback(&a->addr) || rn_kernel_is_local(l->kernel, peer)))
      return a->addr;
  }
  return (struct rn_addr){ 0 };
}

int link_sockets_source(struct rn_link *l, const struct rn_addr *peer, struct rn_addr *out) {
  struct rn_addr source = rn_kernel_source(l->kernel, peer);
  char text[RN_ADDR_TEXT_BYTES];
  uint64_t suppressed;
  const bool any = l->sockets->all->any_address;
  l->ns->route_questions++;
  /* Also without a route: a rule may select one only for our address as the source. */
  if (!any && !rn_net_is_ours(&l->nif, source.family, source.ip))
    source = bound_source(l, peer);
  if (source.family != 0) {
    *out = source;
    return RN_OK;
  }
  l->ns->drop_no_route++;
  if (rn_log_may(&l->kernel->log, l->now_ns, 10 * RN_NS_PER_S, LOG_BURST, &suppressed))
    rn_warn("no route to %s: %s", rn_addr_text(peer, text),
            any ? "the kernel has none (ip route get)"
                : "no address of port.addresses can reach it");
  return RN_ERR_NOENT;
}

/* The lcore dials only from ports whose answers it reads. */
static void adopt_addresses(struct rn_link *l, const struct rn_port_sockets *all) {
  l->nif.udp_ports = 0;
  for (uint32_t g = l->queue; g < all->near_groups; g += l->port->queues)
    l->nif.udp_ports |= UINT64_C(1) << (all->at[g][0].local.port - l->nif.udp_port);
  if (all->any_address)
    return;
  l->kernel->addrs_fixed = true;
  l->nif.addr_count = (uint16_t)all->addrs;
  for (uint32_t i = 0; i < all->addrs; i++) {
    l->nif.addrs[i] = (struct rn_net_addr){ .addr = all->at[0][i].local };
    l->nif.addrs[i].addr.port = 0;
  }
  rn_net_index(&l->nif);
}

int link_sockets_init(struct rn_link *l) {
  struct link_sockets *s = calloc(1, sizeof(*s));
  if (s == NULL)
    return RN_ERR_SYS;
  s->all = l->port->sockets;
  s->only = s->all->at[l->queue][0].fd == rn_link_fd(l) ? s->all->at[l->queue] : NULL;
  s->rx_wanted = RX_MSGS;
  s->how = s->all->how;
  for (uint32_t i = 0; i < RX_MSGS; i++)
    offer_buffer(s, i);
  adopt_addresses(l, s->all);
  l->sockets = s;
  l->sink =
      (struct rn_quic_sink){ .reserve = reserve_in_arena, .commit = commit_to_batch, .ctx = l };
  return RN_OK;
}
