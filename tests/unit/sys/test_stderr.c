/* Lines for a reader that has stalled are dropped, and those for one that keeps up are not. */
#include "rn_cases.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sys/stderr.h"

static const char line[] = "2027-01-01T00:00:00.000Z rpcnet-control info: a line of usual length\n";
static int ends[2]; /* the reader's, and the writers' */

static void open_terminal(void) {
  ends[0] = posix_openpt(O_RDWR | O_NOCTTY);
  assert_int_equal(unlockpt(ends[0]), 0);
  ends[1] = open(ptsname(ends[0]), O_RDWR | O_NOCTTY);
  assert_true(ends[1] >= 0);
}

static int teardown(void **state) {
  (void)state;
  return close(ends[0]) + close(ends[1]);
}

/* A process whose exit status says whether all of its lines were taken. A hang kills it. */
static pid_t start_writer(uint32_t lines) {
  const pid_t pid = fork();
  bool took_all = true;
  if (pid != 0)
    return pid;
  alarm(60);
  dup2(ends[1], STDERR_FILENO);
  rn_sys_stderr_own_terminal();
  for (uint32_t i = 0; i < lines; i++)
    took_all &= rn_sys_stderr_write(line, sizeof(line) - 1);
  _exit(took_all);
}

static bool took_all(pid_t writer) {
  int status;
  assert_int_equal(waitpid(writer, &status, 0), writer);
  assert_true(WIFEXITED(status));
  assert_int_equal(fcntl(ends[1], F_GETFL) & O_NONBLOCK, 0);
  return WEXITSTATUS(status) != 0;
}

TEST_WITH(a_terminal_that_nobody_reads_blocks_no_line, NULL, teardown) {
  open_terminal();
  assert_true(took_all(start_writer(20)));
  assert_false(took_all(start_writer(20000)));
}

TEST_WITH(a_pipe_takes_lines_until_it_is_full, NULL, teardown) {
  assert_int_equal(pipe(ends), 0);
  assert_true(took_all(start_writer(800)));
  assert_false(took_all(start_writer(20000)));
}

/* poll() reports room only in the first quarter of a socket's buffer. */
TEST_WITH(a_socket_takes_as_many_lines_as_fit, NULL, teardown) {
  uint32_t fit = 0;
  assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
  while (send(ends[1], line, sizeof(line) - 1, MSG_DONTWAIT) > 0)
    fit++;
  for (char all[4096]; recv(ends[0], all, sizeof(all), MSG_DONTWAIT) > 0;) {
  }
  assert_true(took_all(start_writer(fit)));
  assert_false(took_all(start_writer(1)));
}

TEST(a_pipe_without_a_reader_kills_nobody) {
  assert_int_equal(pipe(ends), 0);
  close(ends[0]);
  assert_false(took_all(start_writer(1)));
  close(ends[1]);
}
