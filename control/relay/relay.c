/* control/relay/relay.c */
#include "control/relay/relay.h"

#include "sys/event.h"

#define READS_MAX 16u
#define SENDS_MAX 256u

bool rn_relay_init(struct rn_relay *r) {
  r->udp_port = rn_sys_udp_local(r->sockets[0]).port;
  for (uint32_t i = 0; i < r->lcore_count; i++) {
    if (!rn_relay_attach(&r->lcores[i], r->page, i, RN_RELAY_TO_LCORE))
      return false;
  }
  return true;
}

/* NULL: nothing has come on this path. */
static struct rn_relay_caller *find_caller(struct rn_relay *r, const struct rn_path *path) {
  struct rn_relay_caller *same_port = r->callers[path->remote.port];
  for (uint32_t i = 0; i < RN_RELAY_PATHS && same_port[i].path.remote.family != 0; i++) {
    if (rn_path_eq(&same_port[i].path, path))
      return &same_port[i];
  }
  return NULL;
}

static void remember_caller(struct rn_relay *r, const struct rn_path *path, int fd) {
  struct rn_relay_caller *c = find_caller(r, path);
  if (c == NULL) {
    c = r->callers[path->remote.port];
    memmove(c + 1, c, (RN_RELAY_PATHS - 1) * sizeof(*c));
  }
  *c = (struct rn_relay_caller){ .path = *path, .fd = fd };
}

void rn_relay_inwards(struct rn_relay *r, int fd) {
  for (uint32_t i = 0; i < READS_MAX; i++) {
    struct rn_sys_udp_room room;
    struct msghdr m;
    rn_sys_udp_offer(r->bytes, sizeof(r->bytes), &room, &m);
    const ssize_t got = recvmsg(fd, &m, MSG_DONTWAIT);
    if (got < 0)
      return;
    const struct rn_sys_udp_notes notes = rn_sys_udp_notes(&m, (uint32_t)got);
    struct rn_path path = { .local = notes.to };
    path.local.port = r->udp_port;
    rn_socket_from_native(&room.name, false, &path.remote);
    remember_caller(r, &path, fd);
    const uint32_t idx = path.remote.port % r->lcore_count;
    for (uint32_t at = 0; at < (uint32_t)got; at += notes.seg_bytes) {
      const uint32_t left = (uint32_t)got - at,
                     len = left < notes.seg_bytes ? left : notes.seg_bytes;
      if (!rn_relay_push(&r->lcores[idx], &path, notes.ecn, r->bytes + at, len))
        r->page->full++;
    }
    if (rn_ring_must_wake(&r->lcores[idx].tx))
      rn_sys_event_ring(r->bells[idx]);
  }
}

static bool send_batch(int fd, const struct rn_sys_udp_batch *b) {
  struct rn_sys_udp_room room;
  struct msghdr m;
  rn_sys_udp_message(b, RN_SYS_UDP_TO | RN_SYS_UDP_FROM, &room, &m);
  return sendmsg(fd, &m, MSG_DONTWAIT) >= 0;
}

static void flush_batch(struct rn_relay *r) {
  if (r->batch.segs > 0 && !send_batch(r->batch_fd, &r->batch)) {
    for (uint32_t i = 0; i < r->batch.segs; i++) {
      const struct rn_sys_udp_batch one = rn_sys_udp_single(&r->batch, i);
      if (!send_batch(r->batch_fd, &one))
        r->page->refused++;
    }
  }
  r->batch.segs = 0;
}

static void add_to_batch(struct rn_relay *r, int fd, const struct rn_relay_message *m,
                         uint32_t len) {
  const uint8_t ecn = (uint8_t)m->head.ecn;
  if (r->batch.segs == 0 || !rn_sys_udp_join(&r->batch, &m->head.path, ecn, len)) {
    flush_batch(r);
    r->batch = rn_sys_udp_batch(&m->head.path, ecn, r->bytes, len);
    r->batch_fd = fd;
  }
  memcpy(r->bytes + r->batch.bytes - len, m->payload, len);
}

void rn_relay_outwards(struct rn_relay *r) {
  for (struct rn_relay_ends *e = r->lcores; e < r->lcores + r->lcore_count; e++) {
    for (uint32_t i = 0; i < SENDS_MAX; i++) {
      struct rn_relay_message m;
      const int len = rn_relay_pop(e, &m);
      if (len == RN_ERR_AGAIN)
        break;
      const struct rn_relay_caller *to = len > 0 ? find_caller(r, &m.head.path) : NULL;
      if (to != NULL)
        add_to_batch(r, to->fd, &m, (uint32_t)len);
      else
        r->page->refused++;
    }
    rn_ring_release(&e->rx);
  }
  flush_batch(r);
}
