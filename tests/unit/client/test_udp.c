/* A client's socket when the kernel refuses joined datagrams: on a device without checksum offload,
 * or because the first one is too large. And the many sockets of a load generator. */
#include "rn_test.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <poll.h>
#include <sys/socket.h>

#include "client/socket/udp.h"
#include "util/err.h"

int __real_sendmmsg(int fd, struct mmsghdr *msgs, unsigned int count, int flags);
int __wrap_sendmmsg(int fd, struct mmsghdr *msgs, unsigned int count, int flags);

static bool joined(struct msghdr *m) {
  for (struct cmsghdr *c = CMSG_FIRSTHDR(m); c != NULL; c = CMSG_NXTHDR(m, c)) {
    if (c->cmsg_level == SOL_UDP && c->cmsg_type == UDP_SEGMENT)
      return true;
  }
  return false;
}

static int refusal; /* errno for joined datagrams */

static bool has_ecn(struct msghdr *m) {
  for (struct cmsghdr *c = CMSG_FIRSTHDR(m); c != NULL; c = CMSG_NXTHDR(m, c)) {
    if (c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_TOS)
      return true;
  }
  return false;
}

#define MTU 1300u

/* Sends one message at a time, as the kernel does after an error. */
int __wrap_sendmmsg(int fd, struct mmsghdr *msgs, unsigned int count, int flags) {
  (void)count;
  if (has_ecn(&msgs[0].msg_hdr)) {
    errno = EINVAL;
    return -1;
  }
  if (joined(&msgs[0].msg_hdr) || msgs[0].msg_hdr.msg_iov->iov_len > MTU) {
    errno = joined(&msgs[0].msg_hdr) ? refusal : EMSGSIZE;
    return -1;
  }
  return __real_sendmmsg(fd, msgs, 1, flags);
}

struct pair {
  struct rn_udp *from, *to;
};

static struct pair pair_open(void) {
  const struct rn_addr any = { .family = 4, .ip = { 127, 0, 0, 1 } };
  struct pair p;
  assert_int_equal(rn_udp_open(&any, &p.from), RN_OK);
  assert_int_equal(rn_udp_open(&any, &p.to), RN_OK);
  return p;
}

static void put_marked(struct pair p, size_t len, uint8_t ecn) {
  const struct rn_path path = { .local = *rn_udp_local(p.from), .remote = *rn_udp_local(p.to) };
  const struct rn_quic_sink *sink = rn_udp_sink(p.from);
  uint8_t *at = sink->reserve(sink->ctx, len);
  assert_non_null(at);
  memset(at, 1, len);
  sink->commit(sink->ctx, &path, ecn, len);
}

static void put(struct pair p, size_t len) { put_marked(p, len, 0); }

/* Waits for this many datagrams of len bytes, and closes both sockets. */
static void expect_and_close(struct pair p, size_t count, size_t len) {
  struct pollfd fd = { .fd = rn_udp_fd(p.to), .events = POLLIN };
  struct rn_dgram *got;
  for (size_t n = 0; n < count;) {
    assert_int_equal(poll(&fd, 1, 20000), 1);
    n += rn_udp_rx(p.to, &got);
    assert_int_equal(got[0].len, len);
  }
  rn_udp_close(p.from);
  rn_udp_close(p.to);
}

static void datagrams_are_not_joined_where_that_fails(void **state) {
  const struct pair p = pair_open();
  (void)state;
  refusal = EIO;
  for (int i = 1; i <= 8; i++) {
    put(p, 1200);
    if (i % 4 == 0)
      rn_udp_flush(p.from);
  }
  assert_int_equal(rn_udp_stats(p.from)->tx_calls, 1 + 8); /* only the first four were joined */
  expect_and_close(p, 8, 1200);
}

static void a_probe_that_is_too_large_takes_no_call_with_it(void **state) {
  (void)state;
  for (int i = 0; i < 2; i++) {
    const struct pair p = pair_open();
    refusal = i == 0 ? EINVAL : EMSGSIZE; /* kernels differ */
    put(p, MTU + 100);
    put(p, 60);
    rn_udp_flush(p.from);
    assert_int_equal(rn_udp_stats(p.from)->tx_errors, 1);
    expect_and_close(p, 1, 60);
  }
}

static void a_kernel_that_refuses_ecn_loses_no_datagram(void **state) {
  const struct pair p = pair_open();
  (void)state;
  for (int i = 0; i < 4; i++) {
    put_marked(p, 1200, 2);
    rn_udp_flush(p.from);
  }
  assert_int_equal(rn_udp_stats(p.from)->tx_errors, 0);
  assert_int_equal(rn_udp_stats(p.from)->tx_calls, 2 + 4); /* only the first one was refused */
  expect_and_close(p, 4, 1200);
}

/* Sends one datagram that contains a port's number. */
static void send_port(struct rn_udp *u, const struct rn_path *path, uint16_t port) {
  const struct rn_quic_sink *sink = rn_udp_sink(u);
  memcpy(sink->reserve(sink->ctx, sizeof(port)), &port, sizeof(port));
  sink->commit(sink->ctx, path, 0, sizeof(port));
  rn_udp_flush(u);
}

static size_t wait_and_read(struct rn_udp *u, struct rn_dgram **got) {
  struct pollfd fds[RN_UDP_SOCKETS];
  assert_int_equal(poll(fds, rn_udp_poll_fds(u, fds), 20000), 1);
  return rn_udp_rx(u, got);
}

static void each_socket_of_a_crowd_sends_and_receives_at_its_own_port(void **state) {
  const size_t count = 200; /* more than one read takes */
  const struct pair p = pair_open();
  struct rn_dgram *got;
  (void)state;
  for (size_t i = 0; i < count; i++) {
    struct rn_path path = { .remote = *rn_udp_local(p.to) };
    assert_int_equal(rn_udp_crowd_add(p.from, &path.remote, &path.local), RN_OK);
    send_port(p.from, &path, path.local.port);
    assert_int_equal(wait_and_read(p.to, &got), 1);
    assert_int_equal(got->path.remote.port, path.local.port);
    send_port(p.to, &got->path, path.local.port);
  }
  for (size_t answers = 0; answers < count;) {
    const size_t n = wait_and_read(p.from, &got);
    for (size_t i = 0; i < n; i++, answers++)
      assert_memory_equal(got[i].data, &got[i].path.local.port, sizeof(uint16_t));
  }
  assert_int_equal(rn_udp_rx(p.from, &got), 0);
  expect_and_close(p, 0, 0);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(datagrams_are_not_joined_where_that_fails),
    cmocka_unit_test(a_probe_that_is_too_large_takes_no_call_with_it),
    cmocka_unit_test(a_kernel_that_refuses_ecn_loses_no_datagram),
    cmocka_unit_test(each_socket_of_a_crowd_sends_and_receives_at_its_own_port),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
