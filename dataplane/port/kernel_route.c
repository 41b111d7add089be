/* dataplane/port/kernel_route.c: asks the kernel where it would send a datagram. A copy of its
 * tables would always miss a form: rules, several next hops, next-hop objects. */
#include "dataplane/port/kernel.h"

#include <errno.h>
#include <linux/neighbour.h>
#include <netinet/in.h>
#include <stdio.h>

#include "sys/clock.h"
#include "sys/netlink.h"

#define LOG_BURST      32u /* lines; then one in 10 s */
#define LOOPBACK_INDEX 1u  /* in every network namespace */

static unsigned char af_of(const struct rn_addr *a) { return a->family == 4 ? AF_INET : AF_INET6; }

static size_t ip_bytes(uint8_t family) { return family == 4 ? 4 : 16; }

/* ---- routes ---- */

/* What a question says besides its path. */
enum how {
  PLAIN,
  BOUND,       /* as for a socket that is bound to the interface */
  BOUND_MATCH, /* the same, but only a route of the tables counts */
};

static int ask_route(const struct rn_kernel *k, const struct rn_path *path, enum how how,
                     union rn_netlink_answer *out) {
  const size_t bytes = ip_bytes(path->remote.family);
  const bool has_source = path->local.family != 0;
  const struct rtmsg m = { .rtm_family = af_of(&path->remote),
                           .rtm_dst_len = (uint8_t)(8 * bytes),
                           .rtm_src_len = has_source ? (uint8_t)(8 * bytes) : 0,
                           .rtm_flags = how == BOUND_MATCH ? RTM_F_FIB_MATCH : 0 };
  const uint16_t from = htons(path->local.port), to = htons(path->remote.port);
  const uint8_t protocol = IPPROTO_UDP;
  union rn_netlink_request r;
  rn_netlink_begin(&r, RTM_GETROUTE, &m, sizeof(m));
  rn_netlink_add(&r, RTA_DST, path->remote.ip, bytes);
  if (has_source)
    rn_netlink_add(&r, RTA_SRC, path->local.ip, bytes);
  if (how != PLAIN)
    rn_netlink_add(&r, RTA_OIF, &k->ifindex, sizeof(k->ifindex));
  rn_netlink_add(&r, RTA_IP_PROTO, &protocol, sizeof(protocol));
  rn_netlink_add(&r, RTA_SPORT, &from, sizeof(from));
  rn_netlink_add(&r, RTA_DPORT, &to, sizeof(to));
  return rn_netlink_ask(k->ask_fd, &r, out);
}

/* Leaves *out as it is if the route has no such attribute. */
static void take_ip(const struct nlmsghdr *h, uint16_t type, uint8_t family, struct rn_addr *out) {
  const uint8_t *ip = rn_netlink_attr(h, sizeof(struct rtmsg), type, ip_bytes(family));
  if (ip != NULL)
    rn_net_addr_set(out, family, ip, 0);
}

static struct rn_route look_up(const struct rn_kernel *k, const struct rn_path *path,
                               enum how how) {
  const uint8_t family = path->remote.family;
  union rn_netlink_answer a;
  const int error = ask_route(k, path, how, &a);
  const struct rtmsg *m = rn_netlink_head(&a.h, sizeof(*m));
  if (error == EINVAL || error == EACCES || error == EHOSTUNREACH)
    return (struct rn_route){ .verdict = RN_ROUTE_FORBIDDEN };
  if (error == 0 && m != NULL && m->rtm_type == RTN_LOCAL)
    return (struct rn_route){ .verdict = RN_ROUTE_LOCAL, .elsewhere = LOOPBACK_INDEX };
  if (error != 0 || m == NULL || m->rtm_type != RTN_UNICAST)
    return (struct rn_route){ .verdict = RN_ROUTE_NONE };
  const uint32_t ifindex = rn_netlink_number(&a.h, sizeof(*m), RTA_OIF);
  if (ifindex != k->ifindex)
    return (struct rn_route){ .verdict = RN_ROUTE_ELSEWHERE, .elsewhere = ifindex };
  if (rn_netlink_attr(&a.h, sizeof(*m), RTA_ENCAP_TYPE, 0) != NULL)
    return (struct rn_route){ .verdict = RN_ROUTE_WRAPPED };
  struct rn_route r = { .verdict = RN_ROUTE_FOUND, .hop = path->remote, .source = path->local };
  r.hop.port = r.source.port = 0;
  if (r.source.family == 0)
    take_ip(&a.h, RTA_PREFSRC, family, &r.source);
  take_ip(&a.h, RTA_GATEWAY, family, &r.hop);
  const struct rtvia *via = rn_netlink_attr(&a.h, sizeof(*m), RTA_VIA, sizeof(*via) + 16);
  if (via != NULL && via->rtvia_family == AF_INET6) /* IPv4 through an IPv6 router, RFC 8950 */
    rn_net_addr_set(&r.hop, 6, via->rtvia_addr, 0);
  return r;
}

/* A rule may select a route only for our address as the source. */
static struct rn_route from_ours(const struct rn_kernel *k, const struct rn_net_if *nif,
                                 struct rn_path path) {
  const struct rn_addr *source = rn_net_source(nif, &path.remote);
  if (source == NULL)
    return (struct rn_route){ .verdict = RN_ROUTE_NO_SOURCE };
  path.local = *source;
  path.local.port = nif->udp_port;
  return look_up(k, &path, PLAIN);
}

/* The best route over our interface, although the kernel prefers a different route. IPv6 keeps to
 * the interface only without a source. IPv4 takes a destination without a route as on the link. */
static struct rn_route over_ours(const struct rn_kernel *k, struct rn_path path) {
  union rn_netlink_answer unused;
  if (path.remote.family == 6)
    path.local = (struct rn_addr){ .port = path.local.port };
  else if (ask_route(k, &path, BOUND_MATCH, &unused) != 0)
    return (struct rn_route){ .verdict = RN_ROUTE_NONE };
  return look_up(k, &path, BOUND);
}

static void route(void *ctx, const struct rn_net_if *nif, const struct rn_path *of,
                  struct rn_route *out) {
  const struct rn_kernel *k = ctx;
  const bool dials = of->local.family == 0, link_local = rn_net_is_link_local(&of->remote);
  struct rn_path path = *of;
  if (dials)
    path.local.port = nif->udp_port;
  *out = look_up(k, &path, link_local ? BOUND : PLAIN);
  const struct rn_route first = *out;
  struct rn_route next = first;
  if (dials && first.verdict != RN_ROUTE_FOUND)
    next = from_ours(k, nif, path);
  if (next.verdict != RN_ROUTE_FOUND && first.verdict != RN_ROUTE_FORBIDDEN)
    next = over_ours(k, path);
  if (next.verdict == RN_ROUTE_FOUND)
    *out = next;
  out->elsewhere = first.elsewhere;
  if (!dials || out->verdict != RN_ROUTE_FOUND)
    return;
  /* The kernel takes its link-local address while the others are still tentative. */
  if (rn_net_is_link_local(&out->source) && !link_local)
    out->source = (struct rn_addr){ 0 };
  if (!rn_net_is_ours(nif, out->source.family, out->source.ip) &&
      rn_net_source(nif, &path.remote) == NULL)
    out->verdict = RN_ROUTE_NO_SOURCE;
}

struct rn_addr rn_kernel_source(const struct rn_kernel *k, const struct rn_addr *peer) {
  const struct rn_path path = { .remote = *peer };
  union rn_netlink_answer a;
  struct rn_addr source = { 0 };
  if (ask_route(k, &path, k->ifindex != 0 ? BOUND : PLAIN, &a) == 0)
    take_ip(&a.h, RTA_PREFSRC, peer->family, &source);
  return source;
}

bool rn_kernel_is_local(struct rn_kernel *k, const struct rn_addr *addr) {
  const struct rn_path path = { .remote = *addr };
  return look_up(k, &path, PLAIN).verdict == RN_ROUTE_LOCAL;
}

/* ---- neighbours ---- */

enum rn_neigh_trust rn_kernel_neighbour_of(const struct rn_kernel *k, const struct nlmsghdr *h,
                                           struct rn_addr *addr, uint8_t mac[6]) {
  const struct ndmsg *m = rn_netlink_head(h, sizeof(*m));
  const uint8_t family = m != NULL ? rn_kernel_family(m->ndm_family) : 0;
  const uint8_t *ip = rn_netlink_attr(h, sizeof(*m), NDA_DST, ip_bytes(family));
  const uint8_t *lladdr = rn_netlink_attr(h, sizeof(*m), NDA_LLADDR, 6);
  addr->family = 0;
  if (family == 0 || ip == NULL || (unsigned int)m->ndm_ifindex != k->ifindex)
    return RN_NEIGH_NOTHING;
  rn_net_addr_set(addr, family, ip, 0);
  if (h->nlmsg_type != RTM_NEWNEIGH || lladdr == NULL) /* only a valid entry has an address */
    return RN_NEIGH_NOTHING;
  memcpy(mac, lladdr, 6);
  if (m->ndm_state & (NUD_PERMANENT | NUD_NOARP))
    return RN_NEIGH_FIXED;
  return m->ndm_state & NUD_REACHABLE ? RN_NEIGH_REACHABLE : RN_NEIGH_STALE;
}

static enum rn_neigh_trust ask_neighbour(void *ctx, const struct rn_addr *addr, uint8_t mac[6]) {
  const struct rn_kernel *k = ctx;
  const struct ndmsg m = { .ndm_family = af_of(addr), .ndm_ifindex = (int)k->ifindex };
  union rn_netlink_request r;
  union rn_netlink_answer a;
  struct rn_addr same;
  rn_netlink_begin(&r, RTM_GETNEIGH, &m, sizeof(m));
  rn_netlink_add(&r, NDA_DST, addr->ip, ip_bytes(addr->family));
  const enum rn_neigh_trust trust = rn_netlink_ask(k->ask_fd, &r, &a) == 0
                                        ? rn_kernel_neighbour_of(k, &a.h, &same, mac)
                                        : RN_NEIGH_NOTHING;
  if (trust != RN_NEIGH_NOTHING || !k->no_arp)
    return trust;
  memcpy(mac, k->mac, 6); /* as the kernel does */
  return RN_NEIGH_FIXED;
}

/* ---- the log ---- */

static void say_cause(const struct rn_kernel *k, const struct rn_addr *peer,
                      const struct rn_route *r, const char *other, char *out, size_t bytes) {
  switch (r->verdict) {
  case RN_ROUTE_ELSEWHERE:
    snprintf(out, bytes, "the kernel's route leaves by %s: add a route over %s, or serve on %s",
             other, k->name, other);
    break;
  case RN_ROUTE_NO_SOURCE:
    snprintf(out, bytes,
             "%s has no IPv%u address to send from: give it one, or list another address of the "
             "machine in port.service_addresses",
             k->name, peer->family);
    break;
  case RN_ROUTE_FORBIDDEN:
    snprintf(out, bytes, "a route or rule of the kernel forbids it (ip route get)");
    break;
  case RN_ROUTE_WRAPPED:
    snprintf(out, bytes, "the kernel's route adds headers (encap), which the node cannot do");
    break;
  case RN_ROUTE_LOCAL:
    snprintf(out, bytes, "it is on this machine, so the kernel's route leaves by lo");
    break;
  default:
    snprintf(out, bytes, "the kernel has no route to it (ip route get)");
    break;
  }
}

static void explain_route(void *ctx, uint64_t now_ns, const struct rn_net_if *nif,
                          const struct rn_addr *peer, const struct rn_route *r) {
  struct rn_kernel *k = ctx;
  struct rn_netlink_interface other = { .name = "?" };
  char text[RN_ADDR_TEXT_BYTES], ip[RN_ADDR_TEXT_BYTES], cause[192];
  uint64_t suppressed;
  if (!rn_log_may(&k->log, now_ns, 10 * RN_NS_PER_S, LOG_BURST, &suppressed))
    return;
  if (r->elsewhere != 0)
    (void)rn_netlink_interface(k->ask_fd, r->elsewhere, &other);
  rn_addr_text(peer, text);
  if (r->verdict != RN_ROUTE_FOUND) {
    say_cause(k, peer, r, other.name, cause, sizeof(cause));
    rn_warn("no route to %s over %s: %s", text, k->name, cause);
  } else if (r->elsewhere != 0) {
    rn_warn("the kernel's route to %s leaves by %s: the node takes the best route over %s instead",
            text, other.name, k->name);
  } else if (r->source.family != 0 && !rn_net_is_ours(nif, r->source.family, r->source.ip)) {
    rn_warn("the kernel sends to %s from %s, which is not an address of %s: the node uses one that "
            "is. To use the kernel's choice, list it in port.service_addresses",
            text, rn_net_ip_text(&r->source, ip), k->name);
  }
}

const struct rn_hop_kernel rn_kernel_hops = {
  .route = route,
  .neighbour = ask_neighbour,
  .explain = explain_route,
};
