/* dataplane/capture.c */
#include "dataplane/capture.h"

#include <string.h>

#include "sys/clock.h"
#include "util/err.h"

/* Slots that a record must leave free. Without its secrets no frame of a connection can be read,
 * so frames leave room for secrets. Both leave room for END. */
#define FRAME_LEAVES  (RN_CAPTURE_SLOTS / 8)
#define SECRET_LEAVES 1u

#define ARP_BYTES     28u
#define NDP_BYTES     24u
#define NDP_SOLICIT   135u
#define VLAN_TAGS_MAX 2u

/* ---- the filter ---- */

static bool is_ip(const struct rn_addr *peer, uint8_t family, const uint8_t *ip) {
  return peer->family == family && memcmp(peer->ip, ip, family == 4 ? 4 : 16) == 0;
}

/* b[0..len): what the IP packet carries. */
static bool has_port(const struct rn_addr *peer, bool sent, uint8_t protocol, const uint8_t *b,
                     size_t len) {
  return peer->port == 0 || (protocol == RN_IPPROTO_UDP && len >= RN_UDP_BYTES &&
                             rn_get16(b + (sent ? 2 : 0)) == peer->port);
}

static bool is_peer4(const struct rn_addr *peer, bool sent, const uint8_t *b, size_t len) {
  if (len < RN_IP4_BYTES || !is_ip(peer, 4, b + (sent ? 16 : 12)))
    return false;
  const size_t hdr_bytes = (b[0] & 0x0fu) * 4u, at = hdr_bytes < len ? hdr_bytes : len;
  return has_port(peer, sent, b[9], b + at, len - at);
}

static bool is_peer6(const struct rn_addr *peer, bool sent, const uint8_t *b, size_t len) {
  if (len < RN_IP6_BYTES)
    return false;
  const uint8_t *rest = b + RN_IP6_BYTES;
  len -= RN_IP6_BYTES;
  /* We ask for a neighbour at the address of a group. The peer is the target of the question. */
  const bool asks = sent && b[6] == RN_IPPROTO_ICMP6 && len >= NDP_BYTES && rest[0] == NDP_SOLICIT;
  const uint8_t *ip = asks ? rest + 8 : b + (sent ? 24 : 8);
  return is_ip(peer, 6, ip) && has_port(peer, sent, b[6], rest, len);
}

/* Whether the frame comes from the peer, or goes to it. Any bytes are safe. Unlike the parser it
 * checks nothing else: people look for the frames that the parser drops. */
static bool is_peer(const struct rn_addr *peer, bool sent, const uint8_t *frame, size_t len) {
  size_t at = RN_ETH_BYTES;
  for (uint32_t tags = 0; tags <= VLAN_TAGS_MAX && at <= len; tags++, at += RN_VLAN_BYTES) {
    const uint16_t type = rn_get16(frame + at - 2);
    if (type == RN_ETHERTYPE_IP4)
      return is_peer4(peer, sent, frame + at, len - at);
    if (type == RN_ETHERTYPE_IP6)
      return is_peer6(peer, sent, frame + at, len - at);
    if (type == RN_ETHERTYPE_ARP)
      return peer->port == 0 && len - at >= ARP_BYTES &&
             is_ip(peer, 4, frame + at + (sent ? 24 : 14));
    if (type != RN_ETHERTYPE_VLAN && type != RN_ETHERTYPE_QINQ)
      break;
  }
  return false;
}

/* ---- records ---- */

/* False: there is no room. */
static bool put_record(struct rn_capturer *c, enum rn_capture_type type, uint32_t leaves,
                       const void *data, uint32_t len) {
  const struct rn_ring_part parts[] = { { &c->head, sizeof(c->head) }, { data, len } };
  return rn_ring_has_slots(&c->ring, leaves + 1) &&
         rn_ring_push(&c->ring, (uint16_t)type, parts, 2) == RN_OK;
}

static void on_frame(void *ctx, bool sent, const uint8_t *frame, uint32_t len,
                     uint32_t frame_bytes) {
  struct rn_capturer *c = ctx;
  if (c->peer.family != 0 && !is_peer(&c->peer, sent, frame, len))
    return;
  c->head.frame_bytes = frame_bytes;
  c->head.wall_ns = rn_sys_wall_ns();
  if (put_record(c, sent ? RN_CAPTURE_SENT : RN_CAPTURE_RECEIVED, FRAME_LEAVES, frame,
                 len < c->snap_bytes ? len : c->snap_bytes))
    return;
  c->head.frames_lost++;
  c->stats->capture_lost++;
}

static void on_secret(void *ctx, const struct rn_addr *peer, const struct rn_quic_secret *s) {
  struct rn_capturer *c = ctx;
  if (c->peer.family != 0 &&
      !(c->peer.port != 0 ? rn_addr_eq(&c->peer, peer) : rn_addr_same_ip(&c->peer, peer)))
    return;
  c->head.frame_bytes = 0;
  c->head.wall_ns = rn_sys_wall_ns();
  if (put_record(c, RN_CAPTURE_SECRET, SECRET_LEAVES, s, sizeof(*s)))
    return;
  c->head.secrets_lost++;
  c->stats->capture_lost++;
}

/* ---- start and end ---- */

void rn_capturer_stop(struct rn_capturer *c) {
  if (c->head.job == 0)
    return;
  rn_link_watch(c->link, NULL, NULL);
  rn_quic_watch_secrets(c->quic, NULL, NULL);
  c->head.frame_bytes = 0;
  c->head.wall_ns = rn_sys_wall_ns();
  (void)put_record(c, RN_CAPTURE_END, 0, NULL, 0);
  c->head.job = 0;
  c->stats->capturing = 0;
}

int rn_capturer_take(struct rn_capturer *c, const struct rn_msg_capture *m, uint64_t now_ns) {
  if (m->what == RN_MSG_CAPTURE_STOP) {
    if (m->job == c->head.job)
      rn_capturer_stop(c);
    return RN_OK;
  }
  if (m->what > RN_MSG_CAPTURE_SECRETS || m->job == 0 || m->snap_bytes > RN_CAPTURE_SNAP_MAX)
    return RN_ERR_INVAL;
  rn_capturer_stop(c);
  c->head = (struct rn_capture_head){ .job = m->job };
  c->snap_bytes = m->snap_bytes;
  c->until_ns = now_ns + m->seconds * RN_NS_PER_S;
  c->peer = m->peer;
  c->stats->capturing = 1;
  (void)put_record(c, RN_CAPTURE_BEGIN, SECRET_LEAVES, NULL, 0);
  rn_link_watch(c->link, on_frame, c);
  if (m->what == RN_MSG_CAPTURE_SECRETS)
    rn_quic_watch_secrets(c->quic, on_secret, c);
  return RN_OK;
}

void rn_capturer_tidy(struct rn_capturer *c, uint64_t now_ns) {
  if (now_ns >= c->until_ns)
    rn_capturer_stop(c);
}
