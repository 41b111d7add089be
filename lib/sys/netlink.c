/* lib/sys/netlink.c */
#include "sys/netlink.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "util/err.h"

void rn_netlink_begin(union rn_netlink_request *r, uint16_t type, const void *head,
                      size_t head_bytes) {
  memset(r, 0, sizeof(*r));
  r->h = (struct nlmsghdr){ .nlmsg_len = (uint32_t)NLMSG_SPACE(head_bytes),
                            .nlmsg_type = type,
                            .nlmsg_flags = NLM_F_REQUEST };
  memcpy(r->bytes + NLMSG_HDRLEN, head, head_bytes);
}

void rn_netlink_add(union rn_netlink_request *r, uint16_t type, const void *value, size_t bytes) {
  const struct rtattr a = { .rta_len = (uint16_t)RTA_LENGTH(bytes), .rta_type = type };
  RN_ASSERT(r->h.nlmsg_len + RTA_SPACE(bytes) <= sizeof(*r));
  memcpy(r->bytes + r->h.nlmsg_len, &a, sizeof(a));
  memcpy(r->bytes + r->h.nlmsg_len + sizeof(a), value, bytes);
  r->h.nlmsg_len += (uint32_t)RTA_SPACE(bytes);
}

int rn_netlink_ask(int fd, const union rn_netlink_request *r, union rn_netlink_answer *out) {
  out->h = (struct nlmsghdr){ 0 };
  const ssize_t got =
      send(fd, r, r->h.nlmsg_len, 0) < 0 ? -1 : recv(fd, out, sizeof(*out), MSG_DONTWAIT);
  if (got < 0)
    return errno;
  if (out->h.nlmsg_len > got) /* cut: the first attributes are still good */
    out->h.nlmsg_len = (uint32_t)got;
  if (out->h.nlmsg_type != NLMSG_ERROR)
    return 0;
  const struct nlmsgerr *e = rn_netlink_head(&out->h, sizeof(*e));
  return e != NULL && e->error < 0 ? -e->error : EPROTO;
}

const void *rn_netlink_head(const struct nlmsghdr *h, size_t head_bytes) {
  return h->nlmsg_len >= NLMSG_SPACE(head_bytes) ? NLMSG_DATA(h) : NULL;
}

static const struct rtattr *find_among(const void *first, size_t bytes, uint16_t type) {
  int left = (int)bytes;
  for (const struct rtattr *a = first; RTA_OK(a, left);) {
    if ((a->rta_type & NLA_TYPE_MASK) == type)
      return a;
    left -= (int)RTA_ALIGN(a->rta_len);
    a = (const void *)((const uint8_t *)a + RTA_ALIGN(a->rta_len));
  }
  return NULL;
}

static const struct rtattr *find_attr(const struct nlmsghdr *h, size_t head_bytes, uint16_t type) {
  const size_t at = NLMSG_SPACE(head_bytes);
  return h->nlmsg_len > at ? find_among((const uint8_t *)h + at, h->nlmsg_len - at, type) : NULL;
}

const void *rn_netlink_attr(const struct nlmsghdr *h, size_t head_bytes, uint16_t type,
                            size_t min_bytes) {
  const struct rtattr *a = find_attr(h, head_bytes, type);
  return a != NULL && RTA_PAYLOAD(a) >= min_bytes ? RTA_DATA(a) : NULL;
}

uint32_t rn_netlink_number(const struct nlmsghdr *h, size_t head_bytes, uint16_t type) {
  uint32_t n = 0;
  const void *value = rn_netlink_attr(h, head_bytes, type, sizeof(n));
  if (value != NULL)
    memcpy(&n, value, sizeof(n));
  return n;
}

/* Copies as much of a's value as fits. a may be NULL. */
static void copy_value(void *to, size_t bytes, const struct rtattr *a) {
  if (a != NULL)
    memcpy(to, RTA_DATA(a), RTA_PAYLOAD(a) < bytes ? RTA_PAYLOAD(a) : bytes);
}

/* The attribute of this type inside outer. outer may be NULL. */
static const struct rtattr *find_inside(const struct rtattr *outer, uint16_t type) {
  return outer != NULL ? find_among(RTA_DATA(outer), RTA_PAYLOAD(outer), type) : NULL;
}

int rn_netlink_interface(int fd, uint32_t ifindex, struct rn_netlink_interface *out) {
  const struct ifinfomsg which = { .ifi_index = (int)ifindex };
  union rn_netlink_request r;
  union rn_netlink_answer a;
  rn_netlink_begin(&r, RTM_GETLINK, &which, sizeof(which));
  const int error = rn_netlink_ask(fd, &r, &a);
  const struct ifinfomsg *m = rn_netlink_head(&a.h, sizeof(*m));
  if (error != 0 || m == NULL)
    return error != 0 ? error : EPROTO;
  *out = (struct rn_netlink_interface){ .mtu = rn_netlink_number(&a.h, sizeof(*m), IFLA_MTU),
                                        .flags = m->ifi_flags,
                                        .master = rn_netlink_number(&a.h, sizeof(*m), IFLA_MASTER),
                                        .type = m->ifi_type };
  copy_value(out->name, sizeof(out->name) - 1, find_attr(&a.h, sizeof(*m), IFLA_IFNAME));
  copy_value(out->mac, sizeof(out->mac), find_attr(&a.h, sizeof(*m), IFLA_ADDRESS));
  const struct rtattr *info = find_attr(&a.h, sizeof(*m), IFLA_LINKINFO);
  copy_value(out->kind, sizeof(out->kind) - 1, find_inside(info, IFLA_INFO_KIND));
  if (strcmp(out->kind, "ipvlan") == 0 || strcmp(out->kind, "ipvtap") == 0) {
    uint16_t mode = IPVLAN_MODE_L2;
    copy_value(&mode, sizeof(mode),
               find_inside(find_inside(info, IFLA_INFO_DATA), IFLA_IPVLAN_MODE));
    out->is_l3s = mode == IPVLAN_MODE_L3S;
  }
  return 0;
}
