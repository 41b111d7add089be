/* tools/port_test/frames.c
 *
 * After its UDP or ICMP header, a probe has:  | 0 | key | number | filling | */
#include "tools/port_test/frames.h"

#include "dataplane/net/build.h"
#include "dataplane/net/sum.h"

#define HEADER_BYTES   8u /* of UDP, of an echo, and of an IPv6 fragment */
#define KEY_AT         1u /* the first byte keeps a long probe from looking like a QUIC Initial */
#define NUMBER_AT      (KEY_AT + RN_PROBE_KEY_BYTES)
#define MARK_BYTES     (NUMBER_AT + sizeof(uint32_t))
#define ARP_BYTES      28u
#define NDP_BYTES      24u
#define HOP_LIMIT      64
#define PROTO_FRAGMENT 44u

enum { ECHO4 = 8, REPLY4 = 0, ECHO6 = 128, REPLY6 = 129, SOLICIT = 135, ADVERT = 136 };

static uint8_t icmp_of(uint8_t family) { return family == 4 ? RN_IPPROTO_ICMP : RN_IPPROTO_ICMP6; }

/* 0 if b[0..len) has its own checksum. Only ICMP leaves the addresses out. */
static uint16_t sum_of(uint8_t family, const uint8_t *from, const uint8_t *to, uint8_t proto,
                       const uint8_t *b, size_t len) {
  const uint64_t addresses =
      proto == RN_IPPROTO_ICMP
          ? 0
          : rn_net_sum_pseudo(from, to, family == 4 ? 4 : 16, proto, (uint32_t)len);
  return rn_net_sum_fold(rn_net_sum(b, len, addresses));
}

static uint8_t *write_echo(const struct rn_net_if *nif, const struct rn_probe *p, uint8_t *payload,
                           size_t len) {
  const struct rn_addr *from = &p->path.local, *to = &p->path.remote;
  const uint8_t proto = icmp_of(from->family);
  uint8_t *b = payload - HEADER_BYTES;
  memset(b, 0, HEADER_BYTES);
  b[0] = from->family == 4 ? ECHO4 : ECHO6;
  memcpy(b + 4, p->key, 2);
  rn_put16(b + 6, (uint16_t)p->number);
  const uint16_t sum = sum_of(from->family, from->ip, to->ip, proto, b, HEADER_BYTES + len);
  memcpy(b + 2, &sum, sizeof(sum));
  return rn_net_build_ip(nif, p->to_mac, from, to, proto, HOP_LIMIT, b, HEADER_BYTES + len);
}

const uint8_t *rn_frame_write(const struct rn_net_if *nif, const struct rn_probe *p, uint8_t *room,
                              size_t *len) {
  uint8_t *payload = room + RN_NET_HDR_MAX;
  const size_t bytes =
      p->ip_bytes - (p->path.local.family == 4 ? RN_IP4_BYTES : RN_IP6_BYTES) - HEADER_BYTES;
  for (size_t i = 0; i < bytes; i++)
    payload[i] = (uint8_t)i;
  memcpy(payload + KEY_AT, p->key, RN_PROBE_KEY_BYTES);
  memcpy(payload + NUMBER_AT, &p->number, sizeof(p->number));
  const uint8_t *first = p->path.remote.port == 0 ? write_echo(nif, p, payload, bytes)
                         : p->partial_sum
                             ? rn_net_build_udp_partial(nif, p->to_mac, &p->path, 0, payload, bytes)
                             : rn_net_build_udp(nif, p->to_mac, &p->path, 0, payload, bytes);
  *len = (size_t)(payload + bytes - first);
  return first;
}

/* What an IP packet carries. */
struct carried {
  uint8_t family, proto;
  const uint8_t *from, *to, *data;
  size_t len;      /* as the header says */
  size_t here_len; /* what the frame has from `data` on */
  bool is_fragment;
};

static bool read_ip4(const uint8_t *b, size_t len, struct carried *out) {
  if (len < RN_IP4_BYTES || b[0] != 0x45 || rn_get16(b + 2) < RN_IP4_BYTES)
    return false;
  *out = (struct carried){ .family = 4,
                           .proto = b[9],
                           .from = b + 12,
                           .to = b + 16,
                           .data = b + RN_IP4_BYTES,
                           .len = rn_get16(b + 2) - RN_IP4_BYTES,
                           .here_len = len - RN_IP4_BYTES,
                           .is_fragment = (rn_get16(b + 6) & 0x3fff) != 0 };
  return true;
}

static bool read_ip6(const uint8_t *b, size_t len, struct carried *out) {
  if (len < RN_IP6_BYTES + HEADER_BYTES)
    return false;
  const bool is_fragment = b[6] == PROTO_FRAGMENT;
  const size_t at = RN_IP6_BYTES + (is_fragment ? HEADER_BYTES : 0);
  *out = (struct carried){ .family = 6,
                           .proto = is_fragment ? b[RN_IP6_BYTES] : b[6],
                           .from = b + 8,
                           .to = b + 24,
                           .data = b + at,
                           .len = rn_get16(b + 4),
                           .here_len = len - at,
                           .is_fragment = is_fragment };
  return true;
}

static void read_carried(const uint8_t *key, const struct carried *c, struct rn_frame *out) {
  if (c->here_len < HEADER_BYTES + MARK_BYTES)
    return;
  const uint8_t type = c->data[0], *mark = c->data + HEADER_BYTES;
  const bool is_icmp = c->proto == icmp_of(c->family);
  if (is_icmp && c->family == 6 && (type == SOLICIT || type == ADVERT) &&
      c->here_len >= NDP_BYTES) {
    out->kind = type == SOLICIT ? RN_FRAME_SOLICIT : RN_FRAME_ADVERT;
    rn_net_addr_set(type == SOLICIT ? &out->target : &out->sender, 6, c->data + 8, 0);
    return;
  }
  const bool is_reply = is_icmp && type == (c->family == 4 ? REPLY4 : REPLY6);
  if ((!is_reply && c->proto != RN_IPPROTO_UDP) ||
      memcmp(mark + KEY_AT, key, RN_PROBE_KEY_BYTES) != 0)
    return;
  out->kind = RN_FRAME_PROBE;
  memcpy(&out->number, mark + NUMBER_AT, sizeof(out->number));
  if (c->is_fragment)
    out->fate = RN_PROBE_FRAGMENT;
  else if (c->len > c->here_len)
    out->fate = RN_PROBE_CUT;
  else if (sum_of(c->family, c->from, c->to, c->proto, c->data, c->len) != 0)
    out->fate = RN_PROBE_DAMAGED;
  else
    out->fate = RN_PROBE_WHOLE;
}

bool rn_frame_read(const uint8_t *key, const uint8_t *frame, size_t len, struct rn_frame *out) {
  if (len < RN_ETH_BYTES + RN_VLAN_BYTES)
    return false;
  const bool tagged = rn_get16(frame + 12) == RN_ETHERTYPE_VLAN;
  const size_t at = RN_ETH_BYTES + (tagged ? RN_VLAN_BYTES : 0);
  const uint16_t type = rn_get16(frame + at - 2);
  struct carried c;
  *out = (struct rn_frame){ .to_mac = frame,
                            .from_mac = frame + 6,
                            .vlan = tagged ? rn_get16(frame + RN_ETH_BYTES) & 0x0fff : 0 };
  if (type == RN_ETHERTYPE_ARP && len - at >= ARP_BYTES) {
    out->kind = RN_FRAME_ARP;
    rn_net_addr_set(&out->sender, 4, frame + at + 14, 0);
  } else if ((type == RN_ETHERTYPE_IP4 && read_ip4(frame + at, len - at, &c)) ||
             (type == RN_ETHERTYPE_IP6 && read_ip6(frame + at, len - at, &c))) {
    read_carried(key, &c, out);
  }
  return true;
}
