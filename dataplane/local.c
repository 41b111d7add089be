/* dataplane/local.c */
#include "dataplane/local.h"

#include "sys/clock.h"
#include "sys/event.h"

#define LINGER_NS (60 * RN_NS_PER_S) /* for a handshake, or a timeout that a reload has shortened */

bool rn_local_has(const struct rn_local *l, const struct rn_addr *peer) {
  return l != NULL &&
         (rn_addr_is_loopback(peer) || rn_net_is_ours(rn_link_if(l->link), peer->family, peer->ip));
}

/* Copies a path that the relay has written. False: it is not one within this machine. */
static bool take_path(const struct rn_local *l, const struct rn_path *p, struct rn_path *out) {
  if (p->local.family != p->remote.family || !rn_local_has(l, &p->remote) ||
      !rn_local_has(l, &p->local))
    return false;
  rn_net_addr_set(&out->local, p->local.family, p->local.ip, p->local.port);
  rn_net_addr_set(&out->remote, p->remote.family, p->remote.ip, p->remote.port);
  return p->local.port == rn_link_if(l->link)->udp_port;
}

size_t rn_local_rx(struct rn_local *l, uint64_t now_ns) {
  size_t n = 0, seen = 0;
  for (; seen < RN_LOCAL_BURST; seen++) {
    struct rn_relay_message *m = &l->messages[n];
    struct rn_dgram *d = &l->dgrams[n];
    const int len = rn_relay_pop(&l->ends, m);
    if (len == RN_ERR_AGAIN)
      break;
    if (len < 0 || !take_path(l, &m->head.path, &d->path)) {
      l->stats->local_refused++;
      continue;
    }
    d->data = m->payload;
    d->len = (uint32_t)len;
    d->ecn = (uint8_t)m->head.ecn;
    l->stats->local_rx++;
    l->heard_ns = now_ns;
    n += rn_link_admit(l->link, d);
  }
  if (seen > 0)
    rn_ring_release(&l->ends.rx);
  return n;
}

/* The path is not known yet, so the buffer is always the link's. */
static uint8_t *reserve_of_link(void *ctx, size_t cap) {
  struct rn_local *l = ctx;
  const struct rn_quic_sink *link = rn_link_sink(l->link);
  l->reserved = link->reserve(link->ctx, cap);
  return l->reserved;
}

static void commit_by_address(void *ctx, const struct rn_path *path, uint8_t ecn, size_t len) {
  struct rn_local *l = ctx;
  const struct rn_quic_sink *link = rn_link_sink(l->link);
  if (len > 0 && rn_local_has(l, &path->remote)) {
    const struct rn_dgram d = {
      .data = l->reserved, .len = (uint32_t)len, .ecn = ecn, .path = *path
    };
    rn_link_note_sent(l->link, &d);
    if (rn_relay_push(&l->ends, path, ecn, d.data, d.len))
      l->stats->local_tx++;
    else
      l->stats->local_full++;
    l->pushed = true;
    len = 0;
  }
  link->commit(link->ctx, path, ecn, len);
}

void rn_local_flush(struct rn_local *l) {
  if (l->pushed && rn_ring_must_wake(&l->ends.tx))
    rn_sys_event_ring(l->relay.bell_fd);
  l->pushed = false;
}

/* A connection's idle time begins again with the first packet that it sends, so it may last
 * twice. */
void rn_local_tidy(struct rn_local *l, uint64_t now_ns, uint64_t idle_timeout_ns) {
  if (idle_timeout_ns != 0 && now_ns - l->heard_ns > 2 * idle_timeout_ns + LINGER_NS)
    l->heard_ns = 0;
  if (!l->counts_for_relay)
    return;
  const uint64_t full = l->relay.page->full, refused = l->relay.page->refused;
  l->stats->local_full += full - l->relay_full;
  l->stats->local_refused += refused - l->relay_refused;
  l->relay_full = full;
  l->relay_refused = refused;
}

int rn_local_init(struct rn_local *l, const struct rn_local_relay *relay, uint32_t lcore_idx,
                  struct rn_link *link, struct rn_stats_port *stats) {
  l->relay = *relay;
  l->link = link;
  l->stats = stats;
  l->sink =
      (struct rn_quic_sink){ .reserve = reserve_of_link, .commit = commit_by_address, .ctx = l };
  l->counts_for_relay = lcore_idx == 0;
  stats->local = relay->reach;
  return rn_relay_attach(&l->ends, relay->page, lcore_idx, RN_RELAY_FROM_LCORE) ? RN_OK
                                                                                : RN_ERR_CORRUPT;
}
