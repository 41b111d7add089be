/* The log tells an operator which client was disconnected for holding too much, and why a node or
 * worker cannot be reached. */
#include "rn_test.h"

#include <unistd.h>

#include "control/monitor/conn_ends.h"
#include "quic/quic.h"

#define SECOND UINT64_C(1000000000)

static const struct rn_addr peer = { .family = 4, .ip = { 192, 0, 2, 7 }, .port = 41909 };

/* The log lines for `count` such messages at this time. */
static const char *logged(struct rn_conn_ends *e, const struct rn_msg *m, int count,
                          uint64_t now_ns) {
  static char text[16384];
  int pipe_fds[2], saved = dup(STDERR_FILENO);
  assert_int_equal(pipe(pipe_fds), 0);
  assert_true(dup2(pipe_fds[1], STDERR_FILENO) >= 0);
  for (int i = 0; i < count; i++)
    rn_conn_ends_log(e, 1, m, now_ns);
  dup2(saved, STDERR_FILENO);
  close(saved);
  close(pipe_fds[1]);
  ssize_t n = 0, got;
  while ((got = read(pipe_fds[0], text + n, sizeof(text) - 1 - (size_t)n)) > 0)
    n += got;
  close(pipe_fds[0]);
  text[n] = '\0';
  return text;
}

static int lines_with(const char *text, const char *part) {
  int n = 0;
  for (; (text = strstr(text, part)) != NULL; text++)
    n++;
  return n;
}

static void a_greedy_client_is_named(void **state) {
  (void)state;
  struct rn_conn_ends e = { 0 };
  struct rn_msg m = { .type = RN_MSG_CONN_ENDED, .tail_bytes = 14 };
  m.conn_ended = (struct rn_msg_conn_ended){ .number = UINT64_C(5) << 32 | 3,
                                             .code = RN_QUIC_EXCESSIVE_LOAD,
                                             .kind = RN_QUIC_CLOSE_LOCAL,
                                             .peer = peer };
  memcpy(m.tail, "limits.streams, and no more", 27);
  const char *text = logged(&e, &m, 1, SECOND);
  assert_non_null(strstr(text, "connection 1.3.5 of 192.0.2.7:41909 closed: its client held most "
                               "of limits.streams, and little was left\n"));
  /* Rate limit: a few lines at once, then one a second, with the number of suppressed lines. */
  assert_int_equal(lines_with(logged(&e, &m, 100, SECOND), "192.0.2.7"), 9);
  text = logged(&e, &m, 100, 2 * SECOND);
  assert_int_equal(lines_with(text, "192.0.2.7"), 1);
  assert_non_null(strstr(text, "91 more lines like the next one were suppressed"));
}

static void a_refused_certificate_is_explained(void **state) {
  (void)state;
  struct rn_conn_ends e = { 0 };
  struct rn_msg m = { .type = RN_MSG_CONN_ENDED };
  m.conn_ended =
      (struct rn_msg_conn_ended){ .code = 0x130, .kind = RN_QUIC_CLOSE_HANDSHAKE, .peer = peer };
  const char *text = logged(&e, &m, 1, SECOND);
  assert_non_null(strstr(text, "no connection to 192.0.2.7:41909: "));
  assert_non_null(strstr(text, "unknown_ca (48)"));
}

int main(void) {
  rn_log_init("test", RN_LOG_INFO);
  const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_greedy_client_is_named),
    cmocka_unit_test(a_refused_certificate_is_explained),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
