/* tests/unit/control/test_udp_guard.c: the guard for UDP ports, on loopback and on a veth. */
#include "rn_test.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "control/supervisor/port_attach.h"
#include "control/supervisor/udp_guard.h"
#include "util/err.h"

/* A UDP port that is free now. */
static uint16_t free_port(void) {
  struct sockaddr_in a = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
  socklen_t len = sizeof(a);
  int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  assert_int_equal(bind(fd, (struct sockaddr *)&a, len), 0);
  assert_int_equal(getsockname(fd, (struct sockaddr *)&a, &len), 0);
  close(fd);
  return ntohs(a.sin_port);
}

static uint32_t own_address = INADDR_LOOPBACK;

/* Checks whether a datagram to the port is answered with ICMP port unreachable. */
static void expect_unreachable(uint16_t port, bool expected) {
  struct sockaddr_in a = { .sin_family = AF_INET,
                           .sin_port = htons(port),
                           .sin_addr.s_addr = htonl(own_address) };
  int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  assert_int_equal(connect(fd, (struct sockaddr *)&a, sizeof(a)), 0);
  assert_int_equal(send(fd, "x", 1, 0), 1);
  struct pollfd p = { .fd = fd, .events = POLLIN };
  (void)poll(&p, 1, expected ? 20000 : 100);
  char c;
  bool refused = recv(fd, &c, 1, MSG_DONTWAIT) < 0 && errno == ECONNREFUSED;
  close(fd);
  assert_int_equal(refused, expected);
}

static void keeps_the_kernel_from_answering_and_takes_nothing(void **state) {
  (void)state;
  char why[256], buf[8];
  int fds[2];
  uint16_t port = free_port();
  expect_unreachable(port, true);
  assert_int_equal(rn_udp_guard_open("lo", port, fds, why, sizeof(why)), RN_OK);
  assert_true(fds[0] >= 0);
  expect_unreachable(port, false);
  assert_int_equal(recv(fds[0], buf, sizeof(buf), MSG_DONTWAIT), -1);
  assert_int_equal(errno, EAGAIN);
  rn_udp_guard_close(fds);
  assert_int_equal(fds[0], -1);
  expect_unreachable(port, true);
}

static void says_when_the_port_is_taken(void **state) {
  (void)state;
  char why[256] = "";
  int first[2], second[2] = { -7, -7 };
  uint16_t port = free_port();
  assert_int_equal(rn_udp_guard_open("lo", port, first, why, sizeof(why)), RN_OK);
  assert_int_equal(rn_udp_guard_open("lo", port, second, why, sizeof(why)), RN_ERR_SYS);
  assert_non_null(strstr(why, "lo: Address already in use"));
  assert_int_equal(second[0], -7);
  rn_udp_guard_close(first);
  assert_int_equal(rn_udp_guard_open("no-such-device", port, second, why, sizeof(why)), RN_ERR_SYS);
  assert_non_null(strstr(why, "No such device"));
}

/* Eight ports; another program has the third. A node needs an Ethernet interface. */
static void of_the_further_ports_the_free_ones_are_taken(void **state) {
  (void)state;
  struct rn_port_attach a;
  static struct rn_config cfg = { .port = { .interface = "rnt0",
                                            .mode = RN_CONFIG_MODE_SHARED,
                                            .bpf = RN_CONFIG_BPF_OFF,
                                            .dial_ports = 8 } };
  char why[256] = "";
  int other[2];
  if (unshare(CLONE_NEWNET) != 0)
    skip();
  assert_int_equal(system("ip link add rnt0 type veth peer name rnt1 && ip link set lo up && "
                          "ip address add 192.0.2.1/24 dev rnt0 && ip link set rnt0 up && "
                          "ip link set rnt1 up"),
                   0);
  own_address = 0xc0000201;
  cfg.port.listen_port = free_port() & 0xfff0u;
  assert_int_equal(rn_udp_guard_open("rnt0", (uint16_t)(cfg.port.listen_port + 2), other, why, 256),
                   RN_OK);
  rn_port_attach_init(&a);
  assert_int_equal(rn_port_attach(&a, &cfg), RN_OK);
  assert_int_equal(a.udp_ports, 0xfb);
  for (uint16_t i = 0; i < 9; i++)
    expect_unreachable((uint16_t)(cfg.port.listen_port + i), i == 8);
  rn_udp_guard_close(other);
  expect_unreachable((uint16_t)(cfg.port.listen_port + 2), true);
  rn_port_attach_release(&a);
  expect_unreachable((uint16_t)(cfg.port.listen_port + 7), true);

  /* Other nodes reach us at the first port. If that port is taken, attaching fails. */
  assert_int_equal(rn_udp_guard_open("rnt0", (uint16_t)cfg.port.listen_port, other, why, 256),
                   RN_OK);
  assert_int_equal(rn_port_attach(&a, &cfg), RN_ERR_CONFIG);
  rn_udp_guard_close(other);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(keeps_the_kernel_from_answering_and_takes_nothing),
    cmocka_unit_test(says_when_the_port_is_taken),
    cmocka_unit_test(of_the_further_ports_the_free_ones_are_taken),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
