/* tools/port_test/trial.c */
#include "tools/port_test/trial.h"

#include <poll.h>
#include <unistd.h>

#include <rte_mbuf.h>

#include "dataplane/port/offload.h"

#define TIDY_NS      (100 * RN_NS_PER_MS)
#define REPEAT_NS    (50 * RN_NS_PER_MS)
#define SPIN_NS      (2 * RN_NS_PER_MS) /* a longer wait pauses between its turns */
#define PAUSE_NS     1000000
#define PEER_BURST   256u
#define FIRST_FLOW   49152u
#define PORT_DISCARD 9u

/* ---- what arrives ---- */

static void note_probe(struct rn_trial *t, const struct rn_frame *f, bool at_peer, uint16_t queue) {
  struct rn_sighting *s = &t->sightings[f->number % RN_TRIAL_PROBES];
  if (f->kind != RN_FRAME_PROBE || s->number != f->number || s->at_peer != at_peer ||
      s->fate != RN_PROBE_MISSING)
    return;
  s->fate = f->fate;
  s->queue = queue;
  s->took_ns = rn_sys_now_ns() - s->sent_ns;
}

static bool is_our_group(const struct rn_net_if *nif, const uint8_t *mac) {
  for (const struct rn_net_addr *a = nif->addrs; a < nif->addrs + nif->addr_count; a++) {
    uint8_t group[16], group_mac[6];
    rn_net_solicited_node(a->addr.ip, group);
    rn_net_multicast6_mac(group, group_mac);
    if (a->addr.family == 6 && memcmp(mac, group_mac, 6) == 0)
      return true;
  }
  return false;
}

static void note_neighbour(struct rn_trial *t, const struct rn_frame *f) {
  struct rn_side *side = &t->sides[f->sender.family == 6];
  if (f->sender.family == 0 || side->is_found || !rn_addr_same_ip(&f->sender, &side->theirs))
    return;
  memcpy(side->mac, f->from_mac, 6);
  side->is_found = true;
}

void rn_trial_watch(void *ctx, bool sent, const uint8_t *frame, uint32_t len,
                    uint32_t frame_bytes) {
  const struct rn_trial_queue *q = ctx;
  struct rn_trial *t = q->trial;
  struct rn_frame f;
  (void)frame_bytes; /* the node reads only the first buffer */
  if (sent || !rn_frame_read(t->key, frame, len, &f) || memcmp(f.from_mac, t->nif->mac, 6) == 0)
    return;
  if (f.vlan != t->nif->vlan) {
    t->frames.other_vlan += f.kind != RN_FRAME_OTHER;
    return;
  }
  note_neighbour(t, &f);
  if (memcmp(f.to_mac, t->nif->mac, 6) == 0) {
    t->frames.unicast++;
    note_probe(t, &f, false, (uint16_t)(q - t->queues));
  }
  t->frames.broadcast += memcmp(f.to_mac, "\xff\xff\xff\xff\xff\xff", 6) == 0;
  t->frames.solicitations += f.kind == RN_FRAME_SOLICIT && is_our_group(t->nif, f.to_mac);
}

static void read_peer(struct rn_trial *t) {
  uint8_t frame[RN_FRAME_ROOM];
  struct rn_frame f;
  for (uint32_t i = 0; i < PEER_BURST; i++) {
    const ssize_t len = read(t->peer.fd, frame, sizeof(frame));
    if (len < 0)
      return;
    if (rn_frame_read(t->key, frame, (size_t)len, &f))
      note_probe(t, &f, true, 0);
  }
}

/* ---- turns ---- */

void rn_trial_turn(struct rn_trial *t, uint16_t queue) {
  struct rn_link *link = t->queues[queue].link;
  const uint64_t now_ns = rn_sys_now_ns();
  const struct rn_dgram *dgrams;
  size_t frames;
  (void)rn_link_rx(link, now_ns, &dgrams, &frames);
  rn_link_rx_done(link);
  (void)rn_link_flush(link, now_ns);
}

enum rn_port_state rn_trial_state(const struct rn_trial *t) {
  return (enum rn_port_state)t->queues[0].port_stats.state;
}

void rn_trial_turns(struct rn_trial *t) {
  const uint64_t now_ns = rn_sys_now_ns();
  const bool was_up = rn_trial_state(t) == RN_PORT_UP, tidies = now_ns - t->tidied_ns >= TIDY_NS;
  rn_link_announce_if_wanted(t->queues[0].link, now_ns);
  for (uint16_t i = 0; i < t->port->queues; i++) {
    if (tidies)
      rn_link_tidy(t->queues[i].link, now_ns);
    rn_trial_turn(t, i);
  }
  if (tidies)
    t->tidied_ns = now_ns;
  t->link_losses += was_up && rn_trial_state(t) != RN_PORT_UP;
  if (t->peer.name != NULL)
    read_peer(t);
}

struct rn_wait rn_wait_for(uint64_t ns) {
  const uint64_t now_ns = rn_sys_now_ns();
  return (struct rn_wait){ .since_ns = now_ns, .until_ns = now_ns + ns, .repeat_ns = now_ns };
}

bool rn_trial_waits(struct rn_trial *t, struct rn_wait *w) {
  const uint64_t now_ns = rn_sys_now_ns();
  if (w->is_over || rn_trial_state(t) == RN_PORT_LOST)
    return false;
  if (now_ns - w->since_ns > SPIN_NS)
    (void)ppoll(NULL, 0, &(struct timespec){ .tv_nsec = PAUSE_NS }, NULL);
  rn_trial_turns(t);
  w->repeat = now_ns >= w->repeat_ns;
  if (w->repeat)
    w->repeat_ns = now_ns + REPEAT_NS;
  w->is_over = now_ns >= w->until_ns && !w->repeat; /* what is sent now needs another turn */
  if (now_ns >= w->until_ns)
    w->repeat_ns = UINT64_MAX;
  return true;
}

/* ---- sending ---- */

/* partial_family: that of a datagram whose checksum the card completes, or 0. */
static void send_on(struct rn_trial *t, uint16_t queue, const uint8_t *frame, size_t len,
                    uint8_t partial_family) {
  struct rte_mbuf *m = rte_pktmbuf_alloc(t->port->pools[queue]);
  char *to = m != NULL ? rte_pktmbuf_append(m, (uint16_t)len) : NULL;
  if (to != NULL)
    memcpy(to, frame, len);
  if (to != NULL && partial_family != 0)
    rn_offload_ask(m, partial_family, rn_net_udp_hdr_bytes(t->nif, partial_family));
  if (to != NULL && t->port->driver->tx_burst(t->port, queue, &m, 1) == 1) {
    t->frames.sent++;
    return;
  }
  t->frames.refused++;
  rte_pktmbuf_free(m);
}

void rn_trial_send_frame(struct rn_trial *t, const uint8_t *frame, size_t len) {
  send_on(t, 0, frame, len, 0);
}

/* A frame that the kernel refuses is missing, as a lost one is. */
void rn_trial_send_from_peer(struct rn_trial *t, const uint8_t *frame, size_t len) {
  const ssize_t written = write(t->peer.fd, frame, len);
  (void)written;
}

struct rn_addr rn_trial_link_local(const struct rn_trial *t, const struct rn_side *side) {
  if (side->ours.family == 4)
    return (struct rn_addr){ .family = 4,
                             .ip = { 169, 254, (uint8_t)(1 + t->key[0] % 128), t->key[1] } };
  struct rn_addr a = { .family = 6, .ip = { 0xfe, 0x80 } };
  memcpy(a.ip + 8, t->key + 2, 5);
  memcpy(a.ip + 13, side->ours.ip + 13, 3);
  return a;
}

/* A card's hash is linear in the bits of the port, so one key in 128 gives all of 128 consecutive
 * ports the same of two queues. This permutation varies all bits, as the ports of clients do. */
static uint16_t port_of_flow(uint32_t flow) {
  const uint32_t mask = UINT16_MAX - FIRST_FLOW, mixed = (flow * 0x4f1bU) & mask;
  return (uint16_t)(FIRST_FLOW + (((mixed ^ (mixed >> 7U)) * 0x2d35U) & mask));
}

static struct rn_path path_of(const struct rn_trial *t, const struct rn_ask *ask) {
  /* No machine forwards a datagram for all nodes of the link, or answers it with an error. */
  static const struct rn_addr all_nodes[] = { { .family = 4, .ip = { 224, 0, 0, 1 } },
                                              { .family = 6, .ip = { 0xff, 2, [15] = 1 } } };
  const struct rn_side *side = ask->side;
  if (ask->way == RN_WAY_ECHO)
    return (struct rn_path){ side->ours, side->theirs };
  struct rn_path path = {
    .local = ask->way == RN_WAY_FROM_PEER ? rn_trial_link_local(t, side) : side->ours,
    .remote = ask->way == RN_WAY_TO_PEER ? all_nodes[side->ours.family == 6] : side->ours
  };
  path.local.port = port_of_flow(ask->flow);
  path.remote.port = ask->way == RN_WAY_TO_PEER ? PORT_DISCARD : t->nif->udp_port;
  return path;
}

const struct rn_sighting *rn_trial_send(struct rn_trial *t, const struct rn_ask *ask) {
  const bool from_peer = ask->way == RN_WAY_FROM_PEER, to_peer = ask->way == RN_WAY_TO_PEER;
  /* Only a card completes a checksum before the frame arrives. The kernel need not. */
  const bool card_sums = t->port->makes_sums && t->cfg->port.driver == RN_CONFIG_DRIVER_nic;
  const struct rn_probe probe = { .key = t->key,
                                  .to_mac = from_peer ? t->nif->mac
                                            : to_peer ? t->peer.nif.mac
                                                      : ask->side->mac,
                                  .path = path_of(t, ask),
                                  .number = ++t->next_number,
                                  .ip_bytes =
                                      ask->ip_bytes != 0 ? ask->ip_bytes : RN_PROBE_IP_BYTES,
                                  .partial_sum =
                                      card_sums && (to_peer || ask->way == RN_WAY_RETURN) };
  uint8_t room[RN_FRAME_ROOM];
  size_t len;
  const uint8_t *frame = rn_frame_write(from_peer ? &t->peer.nif : t->nif, &probe, room, &len);
  struct rn_sighting *s = &t->sightings[probe.number % RN_TRIAL_PROBES];
  *s = (struct rn_sighting){
    .number = probe.number, .at_peer = to_peer, .path = probe.path, .sent_ns = rn_sys_now_ns()
  };
  if (from_peer)
    rn_trial_send_from_peer(t, frame, len);
  else
    send_on(t, ask->queue, frame, len, probe.partial_sum ? probe.path.local.family : 0);
  return s;
}

const struct rn_sighting *rn_trial_repeat(struct rn_trial *t, const struct rn_ask *ask,
                                          uint64_t ns) {
  const uint32_t first = t->next_number + 1;
  for (struct rn_wait w = rn_wait_for(ns); rn_trial_waits(t, &w);) {
    for (uint32_t number = first; number <= t->next_number; number++) {
      if (t->sightings[number % RN_TRIAL_PROBES].fate != RN_PROBE_MISSING)
        return &t->sightings[number % RN_TRIAL_PROBES];
    }
    if (w.repeat)
      (void)rn_trial_send(t, ask);
  }
  return NULL;
}

/* ---- for the tests ---- */

struct rn_ask rn_trial_best_ask(const struct rn_trial *t) {
  for (const struct rn_side *s = t->sides; s < t->sides + 2; s++) {
    if (s->udp != RN_WAY_NONE)
      return (struct rn_ask){ .side = s, .way = s->udp };
  }
  const struct rn_side *s = &t->sides[!t->sides[0].echoes];
  return (struct rn_ask){ .side = s, .way = s->echoes ? RN_WAY_ECHO : RN_WAY_NONE };
}

const char *rn_trial_other_driver(const struct rn_trial *t) {
  switch (t->cfg->port.driver) {
  case RN_CONFIG_DRIVER_nic:
    return "port.driver: af_xdp, which leaves the card to the kernel's driver";
  case RN_CONFIG_DRIVER_af_xdp:
    return "port.xdp: generic, or port.driver: af_packet";
  case RN_CONFIG_DRIVER_af_packet:
    return "port.driver: udp";
  default:
    return "another port.driver";
  }
}
