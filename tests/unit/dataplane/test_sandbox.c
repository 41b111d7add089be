/* tests/unit/dataplane/test_sandbox.c: what a compromised data plane would try. */
#include "rn_test.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dataplane/port/drivers.h"
#include "dataplane/port/kernel.h"
#include "dataplane/sandbox.h"
#include "util/err.h"

/* Returns the number of the first expectation that fails; 0: all hold. */
static int within(int fd, const struct sockaddr_in *to) {
  char why[256];
  /* As in mode shared. The user id does not change. */
  const struct rn_sys_calls calls[] = { rn_port_af_packet.calls, rn_kernel_calls };
  if (rn_sandbox_enter(0, 0, 1, calls, 2, why, sizeof(why)) != RN_OK)
    return 1;
  const struct iovec x = { .iov_base = (char[]){ 'x' }, .iov_len = 1 };
  if (writev(fd, &x, 1) != 1)
    return 2;
  errno = 0;
  if (sendto(fd, "x", 1, 0, (const struct sockaddr *)to, sizeof(*to)) != -1 || errno != EPERM)
    return 3;
  if (send(fd, "x", 1, 0) != 1) /* rn_kernel_calls allows it */
    return 4;
  if (sendmmsg(fd, &(struct mmsghdr){ 0 }, 1, 0) != -1 || errno != EPERM)
    return 5;
  return 0;
}

static void it_sends_only_where_a_socket_leads_already(void **state) {
  (void)state;
  struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
  socklen_t len = sizeof(at);
  int status, fd = socket(AF_INET, SOCK_DGRAM, 0);
  assert_int_equal(bind(fd, (struct sockaddr *)&at, sizeof(at)), 0);
  assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
  assert_int_equal(connect(fd, (struct sockaddr *)&at, sizeof(at)), 0);
  const pid_t pid = fork();
  assert_true(pid >= 0);
  if (pid == 0)
    syscall(SYS_exit_group, within(fd, &at));
  assert_int_equal(waitpid(pid, &status, 0), pid);
  assert_true(WIFEXITED(status));
  assert_int_equal(WEXITSTATUS(status), 0);
  close(fd);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(it_sends_only_where_a_socket_leads_already),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
