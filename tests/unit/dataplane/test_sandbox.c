/* tests/unit/dataplane/test_sandbox.c: what a compromised data plane would try. */
#include "rn_test.h"

#include <errno.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dataplane/port/drivers.h"
#include "dataplane/port/kernel.h"
#include "dataplane/sandbox.h"
#include "sys/privs.h"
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

static void *live_for(void *us) {
  usleep(*(const useconds_t *)us);
  return NULL;
}

/* Whether the sandbox closes beside a thread that takes no signal, like one that is ending. */
static bool closes_beside_a_deaf_thread(useconds_t life_us) {
  int status;
  const pid_t pid = fork();
  assert_true(pid >= 0);
  if (pid == 0) {
    char why[256];
    sigset_t all, before;
    pthread_t thread;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    if (pthread_create(&thread, NULL, live_for, &life_us) != 0)
      syscall(SYS_exit_group, 2);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    syscall(SYS_exit_group, rn_sandbox_enter(0, 0, 0, NULL, 0, why, sizeof(why)) != RN_OK);
  }
  assert_int_equal(waitpid(pid, &status, 0), pid);
  assert_true(WIFEXITED(status) && WEXITSTATUS(status) < 2);
  return WEXITSTATUS(status) == 0;
}

static void a_thread_may_end_while_capabilities_are_dropped(void **state) {
  (void)state;
  assert_true(closes_beside_a_deaf_thread(300000));
}

static void a_thread_that_keeps_capabilities_fails_the_start(void **state) {
  (void)state;
  if (rn_sys_caps() == 0)
    skip();
  assert_false(closes_beside_a_deaf_thread(600000000));
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(it_sends_only_where_a_socket_leads_already),
    cmocka_unit_test(a_thread_may_end_while_capabilities_are_dropped),
    cmocka_unit_test(a_thread_that_keeps_capabilities_fails_the_start),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
