/* dataplane/net/net.c: which addresses are ours, and the next hop to all others. */
#include "dataplane/net/net.h"

static bool prefix_eq(const uint8_t *a, const uint8_t *b, uint8_t bits) {
  size_t whole = bits / 8u;
  if (memcmp(a, b, whole) != 0)
    return false;
  uint8_t rest = bits % 8u;
  return rest == 0 || ((a[whole] ^ b[whole]) >> (8u - rest)) == 0;
}

static bool has_ip(const struct rn_addr *a, uint8_t family, const uint8_t *ip) {
  return a->family == family && (family == 4 ? memcmp(a->ip, ip, 4) : memcmp(a->ip, ip, 16)) == 0;
}

static bool covers(const struct rn_net_addr *a, const struct rn_addr *dst) {
  return a->addr.family == dst->family && prefix_eq(a->addr.ip, dst->ip, a->prefix_bits);
}

/* ---- many addresses ---- */

#define FEW 8u /* addresses that are compared one by one */

static uint32_t first_slot(uint8_t family, const uint8_t *ip) {
  uint32_t w[4] = { 0 };
  if (family == 4)
    memcpy(w, ip, 4);
  else
    memcpy(w, ip, 16);
  static_assert(RN_NET_SLOTS == 1u << 10 && RN_NET_SLOTS > 2 * RN_NET_ADDRS_ROOM, "half is free");
  return (w[0] ^ w[1] ^ w[2] ^ w[3]) * 0x9e3779b1u >> 22;
}

static bool is_new_link(const struct rn_net_if *nif, const struct rn_net_addr *a) {
  for (uint32_t i = 0; i < nif->link_count; i++) {
    const struct rn_net_addr *known = &nif->addrs[nif->links[i]];
    if (known->prefix_bits == a->prefix_bits && covers(known, &a->addr))
      return false;
  }
  return a->prefix_bits < (a->addr.family == 4 ? 32 : 128);
}

void rn_net_index(struct rn_net_if *nif) {
  nif->indexed = nif->addr_count > FEW;
  nif->link_count = 0;
  memset(nif->slots, 0, sizeof(nif->slots));
  for (uint16_t i = 0; nif->indexed && i < nif->addr_count; i++) {
    const struct rn_net_addr *a = &nif->addrs[i];
    uint32_t at = first_slot(a->addr.family, a->addr.ip);
    while (nif->slots[at] != 0)
      at = (at + 1) % RN_NET_SLOTS;
    nif->slots[at] = (uint16_t)(i + 1);
    if (is_new_link(nif, a))
      nif->links[nif->link_count++] = i;
  }
}

static bool is_in_index(const struct rn_net_if *nif, uint8_t family, const uint8_t *ip) {
  for (uint32_t at = first_slot(family, ip); nif->slots[at] != 0; at = (at + 1) % RN_NET_SLOTS) {
    if (has_ip(&nif->addrs[nif->slots[at] - 1].addr, family, ip))
      return true;
  }
  return false;
}

/* ---- questions ---- */

bool rn_net_is_ours(const struct rn_net_if *nif, uint8_t family, const uint8_t *ip) {
  if (nif->indexed)
    return is_in_index(nif, family, ip);
  for (unsigned int i = 0; i < nif->addr_count; i++) {
    if (has_ip(&nif->addrs[i].addr, family, ip))
      return true;
  }
  return false;
}

bool rn_net_is_service(const struct rn_net_if *nif, const struct rn_addr *a) {
  for (unsigned int i = nif->addr_count; i > 0 && nif->addrs[i - 1].service; i--) {
    if (rn_addr_same_ip(&nif->addrs[i - 1].addr, a))
      return true;
  }
  return false;
}

bool rn_net_on_link(const struct rn_net_if *nif, const struct rn_addr *dst) {
  if (rn_net_is_link_local(dst))
    return true;
  for (unsigned int i = 0; i < (nif->indexed ? nif->link_count : nif->addr_count); i++) {
    if (covers(&nif->addrs[nif->indexed ? nif->links[i] : i], dst))
      return true;
  }
  return false;
}

const struct rn_config_gateways *rn_net_route(const struct rn_net_if *nif,
                                              const struct rn_addr *dst) {
  const struct rn_config_gateways *best = NULL;
  for (const struct rn_config_gateways *r = nif->routes; r < nif->routes + nif->route_count; r++) {
    if (r->to.addr.family == dst->family &&
        prefix_eq(r->to.addr.ip, dst->ip, (uint8_t)r->to.prefix_bits) &&
        (best == NULL || r->to.prefix_bits > best->to.prefix_bits))
      best = r;
  }
  if (best == NULL || rn_net_is_link_local(dst))
    return NULL;
  for (const struct rn_net_addr *a = nif->addrs; a < nif->addrs + nif->addr_count; a++) {
    if (a->prefix_bits > best->to.prefix_bits && covers(a, dst))
      return NULL;
  }
  return best;
}

const struct rn_addr *rn_net_next_hop(const struct rn_net_if *nif, const struct rn_addr *dst) {
  if (rn_net_on_link(nif, dst))
    return dst;
  const struct rn_addr *gw = dst->family == 4 ? &nif->gateway4 : &nif->gateway6;
  return gw->family == dst->family ? gw : NULL;
}

const struct rn_addr *rn_net_source(const struct rn_net_if *nif, const struct rn_addr *dst) {
  const struct rn_addr *first = NULL;
  for (unsigned int i = 0; i < nif->addr_count; i++) {
    const struct rn_net_addr *a = &nif->addrs[i];
    if (a->addr.family != dst->family ||
        rn_net_is_link_local(&a->addr) != rn_net_is_link_local(dst))
      continue;
    if (prefix_eq(a->addr.ip, dst->ip, a->prefix_bits))
      return &a->addr;
    if (first == NULL)
      first = &a->addr;
  }
  return first;
}

const char *rn_net_ip_text(const struct rn_addr *a, char out[RN_ADDR_TEXT_BYTES]) {
  rn_addr_text(a, out);
  out[strcspn(out, a->family == 6 ? "]" : ":")] = '\0';
  return a->family == 6 ? out + 1 : out;
}

void rn_net_solicited_node(const uint8_t ip[16], uint8_t out[16]) {
  static const uint8_t prefix[13] = { 0xff, 0x02, [11] = 0x01, [12] = 0xff };
  memcpy(out, prefix, sizeof(prefix));
  memcpy(out + 13, ip + 13, 3);
}

void rn_net_multicast6_mac(const uint8_t ip[16], uint8_t out[6]) {
  out[0] = out[1] = 0x33;
  memcpy(out + 2, ip + 12, 4);
}
