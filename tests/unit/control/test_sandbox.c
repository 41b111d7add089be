/* tests/unit/control/test_sandbox.c: what a compromised control process would try. */
#include "rn_test.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "control/node/sandbox.h"
#include "util/err.h"

/* AddressSanitizer gives each thread a signal stack, which the filter does not allow. */
const char *__asan_default_options(void);
const char *__asan_default_options(void) { return "use_sigaltstack=0"; }

static void *nothing(void *arg) { return arg; }

#define REFUSED(call, why) (errno = 0, (call) == -1 && errno == (why))

/* Enters the sandbox and tries calls that it allows or refuses. Returns the number of the first one
 * with a wrong result; 0: none. */
static int within(const int *pipe_fds) {
  pthread_t thread;
  int on = 1;
  char key = 'x';
  if (rn_control_sandbox() != RN_OK)
    return 1;
  if (ioctl(pipe_fds[0], FIONBIO, &on) != 0)
    return 2;
  if (!REFUSED(ioctl(pipe_fds[0], TIOCSTI, &key), EPERM))
    return 3;
  if (!REFUSED(syscall(SYS_clone, CLONE_NEWUSER | SIGCHLD, 0, 0, 0, 0), EPERM))
    return 4;
  if (!REFUSED(syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0), EPERM))
    return 5;
  if (!REFUSED(syscall(SYS_clone3, NULL, 0), ENOSYS))
    return 6;
  if (pthread_create(&thread, NULL, nothing, NULL) != 0 || pthread_join(thread, NULL) != 0)
    return 7;
  return 0;
}

static void it_may_start_threads_but_no_processes_and_type_into_no_terminal(void **state) {
  (void)state;
  int fds[2], status;
  assert_int_equal(pipe(fds), 0);
  const pid_t pid = fork();
  assert_true(pid >= 0);
  if (pid == 0)
    syscall(SYS_exit_group, within(fds));
  assert_int_equal(waitpid(pid, &status, 0), pid);
  assert_true(WIFEXITED(status));
  assert_int_equal(WEXITSTATUS(status), 0);
  close(fds[0]);
  close(fds[1]);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(it_may_start_threads_but_no_processes_and_type_into_no_terminal),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
