/* Control's count of the spans that it has given to rpcnet-export. The test plays that process. */
#include "rn_cases.h"

#include <unistd.h>

#include "control/records/exporter.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "util/err.h"

static struct rn_exporter e;
static struct rn_control_stats stats;

/* Gives a new process three spans, and retires it. Returns its end of the channel. */
static int retire_with_spans(void) {
  uint8_t got[8];
  size_t len = 0, no_fds = 0;
  int pair[2];
  assert_int_equal(rn_sys_channel(pair), RN_OK);
  rn_exporter_started(&e, pair[0]);
  for (int i = 0; i < 3; i++)
    rn_exporter_add(&e, (const uint8_t *)"x", 1);
  rn_exporter_flush(&e);
  rn_exporter_retire(&e, RN_NS_PER_S);
  assert_int_equal(rn_sys_recv(pair[1], got, sizeof(got), &len, NULL, &no_fds), RN_OK);
  assert_int_equal(rn_sys_recv(pair[1], got, sizeof(got), &len, NULL, &no_fds), RN_ERR_CLOSED);
  return pair[1];
}

TEST(a_reload_counts_no_span_as_lost_that_still_arrives) {
  const struct rn_export_report last = { .exported = 2 };
  (void)state;
  rn_exporter_init(&e, -1, &stats);
  int fd = retire_with_spans();
  rn_exporter_tend(&e, false, RN_NS_PER_S);
  assert_true(stats.spans_lost == 0 && rn_exporter_is_coming(&e));
  assert_int_equal(rn_sys_send(fd, &last, sizeof(last), NULL, 0), RN_OK);
  close(fd);
  rn_exporter_tend(&e, false, RN_NS_PER_S);
  assert_true(stats.spans_exported == 2 && stats.spans_lost == 1 && e.fd == -1);

  fd = retire_with_spans(); /* this one hangs */
  rn_exporter_tend(&e, false, 10 * RN_NS_PER_S);
  assert_true(stats.spans_exported == 2 && stats.spans_lost == 4 && e.fd == -1);
  close(fd);
}
