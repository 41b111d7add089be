/* control/supervisor/upgrade_trial.c: the new rpcnetd tries the other new programs, while the old
 * ones still serve. Each program has to give a sign: an exit status of 0 alone proves little. The
 * running rpcnetd ends a trial that takes too long. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "control/supervisor/parent.h"
#include "control/supervisor/upgrade.h"
#include "sys/channel.h"
#include "sys/event.h"
#include "sys/log.h"
#include "sys/process.h"
#include "util/err.h"

/* Waits for the end of a program that was tried. sign: it has said that it fits. */
static bool ends_well(const char *name, pid_t pid, bool sign) {
  char text[96];
  int status = -1;
  while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
    continue;
  if (status != 0 || !sign)
    rn_error("the new %s %s in its trial%s", name, rn_child_status_text(status, text, sizeof(text)),
             status == 0 ? ", but did not answer" : "");
  return status == 0 && sign;
}

/* Waits for a message. False: the other end is closed. */
static bool next_message(int channel, void *buf, size_t cap) {
  struct pollfd readable = { .fd = channel, .events = POLLIN };
  size_t len, no_fds = 0;
  return poll(&readable, 1, -1) == 1 &&
         rn_sys_recv(channel, buf, cap, &len, NULL, &no_fds) == RN_OK && len == cap;
}

/* Control loads all that it loads at a start, and looks at the region. */
static bool try_control(struct rn_parent *p) {
  struct rn_parent_msg m = { 0 };
  if (rn_parent_spawn_control(p, "--try", 0) != RN_OK)
    return false;
  while (next_message(p->channel, &m, sizeof(m)) &&
         (m.type == RN_PARENT_OPEN || m.type == RN_PARENT_ATTACH))
    rn_parent_request(p, &m, NULL, 0);
  close(p->channel);
  return ends_well(p->control.name, p->control.pid, m.type == RN_PARENT_READY);
}

/* The data plane reads the region and loads the plugins. Then it rings the doorbell, and ends. */
static bool try_dataplane(struct rn_parent *p) {
  const struct rn_mandate m = rn_parent_mandate(&p->cfg, p->users.dataplane);
  char mandate[RN_MANDATE_TEXT_BYTES], plugins[40];
  const char *argv[] = { "rpcnet-dataplane", "--mandate", mandate, plugins, "--try", NULL };
  int fds[2 + RN_CONFIG_PLUGINS_MAX] = { p->dp_fds[0] }, pidfd;
  const struct rn_sys_spawn s = { .path = p->programs.dataplane.path,
                                  .program_fd = p->programs.dataplane.fd,
                                  .argv = (char *const *)(uintptr_t)argv,
                                  .fds = fds,
                                  .fd_count = 2 + p->plugins.count,
                                  .keep_caps = true };
  pid_t pid;
  rn_mandate_text(&m, mandate);
  snprintf(plugins, sizeof(plugins), "--plugins=%d:%u", RN_TOPO_FD_CONTROL + 1, p->plugins.count);
  memcpy(fds + 2, p->plugins.fds, p->plugins.count * sizeof(int));
  if (rn_sys_event(&fds[1]) != RN_OK || rn_sys_spawn(&s, &pid, &pidfd) != RN_OK) {
    rn_error("cannot start %s: %s", s.path, strerror(errno));
    return false;
  }
  (void)poll(&(struct pollfd){ .fd = pidfd, .events = POLLIN }, 1, -1);
  return ends_well(p->dataplane.name, pid, rn_sys_event_clear(fds[1]));
}

/* rpcnet-resolve ends with 0 when its channel is closed. A question would need a name server. */
static bool try_resolve(struct rn_parent *p) {
  int channel;
  if (rn_parent_start_resolve(p, 1, &channel) != RN_OK)
    return false;
  close(channel);
  return ends_well(p->resolve.name, p->resolve.pid, true);
}

int rn_upgrade_try(struct rn_parent *p) {
#ifdef __SANITIZE_ADDRESS__
  setenv("LSAN_OPTIONS", "detect_leaks=0", 1); /* in a sandbox, the check at exit fails */
#endif
  if (!try_control(p) || !try_dataplane(p) || !try_resolve(p))
    return EXIT_FAILURE;
  printf(RN_UPGRADE_FITS RN_VERSION "\n");
  return EXIT_SUCCESS;
}
