/* tests/unit/control/test_handover.c: the state that rpcnetd gives to its next self. */
#include "rn_test.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "control/supervisor/handover.h"
#include "control/supervisor/parent.h"
#include "util/err.h"

static struct rn_parent before, after;
static char text[1 << 16], why[256];

static int any_fd(void) { return open("/dev/null", O_RDONLY | O_CLOEXEC); }

static void fill_port(struct rn_port_attach *a) {
  a->bpf = (struct rn_bpf){ .inherited = true, .code = 77, .mode = RN_BPF_GENERIC };
  a->bpf.program_fd = a->bpf.blocks_fd = a->bpf.link_fd = any_fd();
  a->grant.page_fd = a->bpf.page_fd = any_fd();
  a->grant.sockets_fd = a->bpf.sockets_fd = any_fd();
  a->grant.filter_fd = a->bpf.filter_fd = any_fd();
  a->grant.has_filter = a->bpf.for_socket = true;
  a->grant.has_xdp = true;
  strcpy(a->grant.interface, "eth0");
  a->grant.member_count = 2;
  a->grant.members[1] = (struct rn_grant_member){ "0000:3b:00.1", "ens1f1" };
  a->guard_fds[63][1] = any_fd();
  a->udp_ports = UINT64_MAX;
  a->ifindex = 2;
  a->cores[0] = 130;
}

/* A node in the middle of an upgrade. text gets its state. */
static int setup(void **state) {
  (void)state;
  struct rn_parent *p = &before;
  int fd;
  rn_parent_init(p, "node.yaml");
  p->start_fd = p->config_fd = any_fd();
  p->admin_fd = any_fd();
  p->apps_fd = p->blocks_fd = p->blocks_reader_fd = any_fd();
  strcpy(p->admin_path, "/run/a name\nwith anything");
  for (size_t i = 0; i < sizeof(p->seed); i++)
    p->seed[i] = (uint8_t)(i * 8);
  p->users.control = (struct rn_user){ 5, 6 };
  p->plugins = (struct rn_plugin_files){ 1, { any_fd() } };
  strcpy(p->programs.control.path, "/usr/libexec/rpcnet/rpcnet-control");
  p->programs.control.fd = any_fd();
  p->certs.in_use[1] = any_fd();
  p->certs.known[1].changed_ns = 999;
  p->certs.served = p->ready_once = p->look_again = true;
  fill_port(&p->port);
  rn_child_started(&p->dataplane, 4711, any_fd(), 1234);
  p->dataplane.backoff_ns = RN_CHILD_PAUSE_LAST_NS;
  for (p->dp_fd_count = 0; p->dp_fd_count < 3;)
    p->dp_fds[p->dp_fd_count++] = any_fd();
  p->vhost.channel = any_fd();
  p->gateway.child.pid = 4712;
  p->gateway.child.pidfd = any_fd();
  p->gateway.fds[0] = any_fd();
  strcpy(p->gateway.path, "/usr/bin/rpcnet-gateway");
  p->gateway.origins = (struct rn_dev_origins){ { "http://a", "http://b" }, 2 };
  p->upgrade.step = RN_UPGRADE_PROVING;
  p->upgrade.other = p->programs;
  p->upgrade.news = (struct rn_upgrade_news){ .number = 3, .from = "0.1.0" };
  assert_int_equal(rn_handover_write(p, &fd), RN_OK);
  text[pread(fd, text, sizeof(text) - 1, 0)] = '\0';
  return close(fd);
}

/* Reads the state, in which the first `old` is replaced. */
static int read_with(const char *old, const char *replacement) {
  const char *at = strstr(text, old);
  const int fd = memfd_create("state", MFD_CLOEXEC);
  assert_non_null(at);
  dprintf(fd, "%.*s%s%s", (int)(at - text), text, replacement, at + strlen(old));
  rn_parent_init(&after, before.config_name);
  const int err = rn_handover_read(fd, &after, why, sizeof(why));
  close(fd);
  return err;
}

static void the_next_rpcnetd_has_the_same_state(void **state) {
  (void)state;
  assert_int_equal(read_with("", ""), RN_OK);
  assert_memory_equal(&before, &after, sizeof(before));
}

static void unknown_values_are_skipped_and_their_descriptors_closed(void **state) {
  (void)state;
  char more[64];
  const int fd = any_fd();
  snprintf(more, sizeof(more), "\nlater x y\nfd.later %d\nseed ", fd);
  assert_int_equal(read_with("\nseed ", more), RN_OK);
  assert_int_equal(fcntl(fd, F_GETFD), -1);
  assert_int_not_equal(fcntl(after.admin_fd, F_GETFD), -1);
  assert_memory_equal(&before, &after, sizeof(before));
}

static void a_missing_value_keeps_its_default(void **state) {
  (void)state;
  assert_int_equal(read_with("look_again 1\n", ""), RN_OK);
  assert_false(after.look_again);
}

static void a_state_that_cannot_be_used_is_refused(void **state) {
  (void)state;
  static const char *const rows[][3] = {
    { "handover 1", "handover 2", "format" },
    { "handover 1", "handover 11", "format" },
    { "\nfd.admin ", "\nadmin ", "fd.admin" },
    { "\nfd.admin ", "\nfd.admin 9999", "fd.admin" }, /* not open */
    { "\nseed ", "\nsalt ", "seed" },
    { "\nseed ", "\nseed 00", "seed" },
    { "\nseed 00", "\nseed 0", "seed" },
    { "dataplane.pid 4711", "dataplane.pid -1", "dataplane.pid" },
    { "start.count 3", "start.count 1000", "start.count" },
    { "gateway.origins 2", "gateway.origins 17", "gateway.origins" },
    { "plugin.count 1", "plugin.count 2", "fd.plugin.1" },
    { "port.interface ", "port.interface 616161616161616161616161", "port.interface" },
    { "\ncapabilities ", "\ncapabilities 18446744073709551615\nwas ", "fewer capabilities" },
  };
  for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
    assert_int_equal(read_with(rows[i][0], rows[i][1]), RN_ERR_CORRUPT);
    if (strstr(why, rows[i][2]) == NULL)
      fail_msg("row %zu: %s", i, why);
  }
}

static void only_descriptors_of_the_state_stay_open_in_exec(void **state) {
  (void)state;
  before.channel = any_fd();
  rn_handover_inherit(&before);
  assert_int_equal(fcntl(before.port.guard_fds[63][1], F_GETFD), 0);
  assert_int_equal(fcntl(before.channel, F_GETFD), FD_CLOEXEC);
  rn_handover_keep_fds();
  assert_int_equal(fcntl(before.port.guard_fds[63][1], F_GETFD), FD_CLOEXEC);
}

int main(void) {
  const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup(the_next_rpcnetd_has_the_same_state, setup),
    cmocka_unit_test_setup(unknown_values_are_skipped_and_their_descriptors_closed, setup),
    cmocka_unit_test_setup(a_missing_value_keeps_its_default, setup),
    cmocka_unit_test_setup(a_state_that_cannot_be_used_is_refused, setup),
    cmocka_unit_test_setup(only_descriptors_of_the_state_stay_open_in_exec, setup),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
