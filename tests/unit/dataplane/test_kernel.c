/* The kernel's answers and announcements on one socket. The test plays the kernel. */
#include "rn_test.h"

#include <linux/rtnetlink.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/port/kernel.h"

#define OURS    7u
#define IFINDEX 3u

static int kernel; /* the kernel's end */

static void say(uint16_t type, uint32_t number, uint32_t seq) {
  const struct {
    struct nlmsghdr h;
    struct ifaddrmsg m;
    struct rtattr a;
    uint8_t ip[4];
  } msg = {
    .h = { .nlmsg_len = sizeof(msg), .nlmsg_type = type, .nlmsg_seq = seq, .nlmsg_pid = number },
    .m = { .ifa_family = AF_INET, .ifa_prefixlen = 24, .ifa_index = IFINDEX },
    .a = { .rta_len = RTA_LENGTH(4), .rta_type = IFA_LOCAL },
    .ip = { 192, 0, 2, (uint8_t)number }
  };
  assert_int_equal(send(kernel, &msg, sizeof(msg), 0), sizeof(msg));
}

/* An address changes while we read the addresses. */
static void a_change_while_we_read_is_not_lost(void **state) {
  (void)state;
  int pair[2];
  assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM, 0, pair), 0);
  kernel = pair[1];
  struct rn_kernel k = { .fd = pair[0], .ask_fd = -1, .ifindex = IFINDEX, .number = OURS };
  struct rn_net_if nif = { 0 };
  say(RTM_NEWADDR, OURS, 1);
  say(RTM_NEWADDR, 9, 1); /* for another program, whose requests also count from 1 */
  say(NLMSG_DONE, OURS, 1);
  assert_int_equal(rn_kernel_addrs(&k, &nif), RN_OK);
  assert_int_equal(nif.addr_count, 1);
  assert_int_equal(nif.addrs[0].addr.ip[3], OURS);
  assert_true(rn_kernel_changed(&k));
  assert_false(rn_kernel_changed(&k));
  rn_kernel_close(&k);
  close(kernel);
}

int main(void) {
  const struct CMUnitTest tests[] = { cmocka_unit_test(a_change_while_we_read_is_not_lost) };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
