/* tests/unit/sys/test_netlink.c: the other end of a socket pair stands in for the kernel. */
#include "rn_cases.h"

#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "sys/netlink.h"

/* Describes an interface of this kind, whose first attribute of its own is the number mode. */
static struct rn_netlink_interface described(const char *kind, uint16_t mode) {
  struct {
    struct rtattr kind_head;
    char kind[12];
    struct rtattr data_head, mode_head;
    uint16_t mode, padding;
  } info = { .kind_head = { RTA_LENGTH(sizeof(info.kind)), IFLA_INFO_KIND },
             .data_head = { RTA_LENGTH(RTA_SPACE(sizeof(mode))), IFLA_INFO_DATA },
             .mode_head = { RTA_LENGTH(sizeof(mode)), IFLA_IPVLAN_MODE },
             .mode = mode };
  const struct ifinfomsg head = { .ifi_index = 2 };
  union rn_netlink_request answer;
  struct rn_netlink_interface it;
  int fds[2];
  memcpy(info.kind, kind, strlen(kind) + 1);
  rn_netlink_begin(&answer, RTM_NEWLINK, &head, sizeof(head));
  rn_netlink_add(&answer, IFLA_LINKINFO, &info, sizeof(info));
  assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM, 0, fds), 0);
  assert_int_equal(send(fds[1], &answer, answer.h.nlmsg_len, 0), answer.h.nlmsg_len);
  assert_int_equal(rn_netlink_interface(fds[0], 2, &it), 0);
  assert_string_equal(it.kind, kind);
  close(fds[0]);
  close(fds[1]);
  return it;
}

TEST(tells_mode_l3s_from_the_other_modes) {
  assert_true(described("ipvlan", IPVLAN_MODE_L3S).is_l3s);
  assert_true(described("ipvtap", IPVLAN_MODE_L3S).is_l3s);
  assert_false(described("ipvlan", IPVLAN_MODE_L2).is_l3s);
  assert_false(described("ipvlan", IPVLAN_MODE_L3).is_l3s);
}

/* VLAN 2 has the same attribute with the same value. */
TEST(reads_the_mode_only_of_ipvlan) { assert_false(described("vlan", IPVLAN_MODE_L3S).is_l3s); }
