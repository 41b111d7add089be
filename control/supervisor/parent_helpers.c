/* control/supervisor/parent_helpers.c: starts the children that have a channel and no privilege. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "control/supervisor/parent.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "sys/process.h"
#include "util/err.h"

int rn_parent_start_child(struct rn_child *c, const struct rn_program *program, struct rn_user user,
                          const char *const *argv, int *fds, size_t fd_count, uint64_t now_ns,
                          int *out_channel) {
  int pair[2], pidfd;
  pid_t pid;
  if (rn_sys_channel(pair) != RN_OK)
    return RN_ERR_SYS;
  fds[0] = pair[1];
  const struct rn_sys_spawn s = { .path = program->path,
                                  .program_fd = program->fd,
                                  .argv = (char *const *)(uintptr_t)argv,
                                  .fds = fds,
                                  .fd_count = fd_count,
                                  .uid = user.uid,
                                  .gid = user.gid };
  const int err = rn_sys_spawn(&s, &pid, &pidfd);
  if (err == RN_OK) {
    rn_child_started(c, pid, pidfd, now_ns);
    rn_info("%s started, pid %d", c->name, pid);
    *out_channel = pair[0];
  } else {
    rn_error("cannot start %s: %s", program->path, strerror(errno));
    close(pair[0]);
  }
  close(pair[1]);
  return err;
}

void rn_parent_end_helper(struct rn_child *c, uint64_t now_ns) {
  if (!rn_child_running(c))
    return;
  (void)rn_sys_pidfd_kill(c->pidfd, SIGKILL);
  rn_child_ended(c, now_ns);
}

/* Starts a process that control has asked for, in place of one that runs. */
static int start_helper(struct rn_child *c, const struct rn_program *program, struct rn_user user,
                        const char *const *argv, uint64_t now_ns, int *out_fd) {
  int fds[1];
  if (c->started_ns != 0 && now_ns - c->started_ns < RN_NS_PER_S)
    return RN_ERR_AGAIN;
  rn_parent_end_helper(c, now_ns);
  c->started_ns = now_ns; /* a start that fails counts too */
  return rn_parent_start_child(c, program, user, argv, fds, 1, now_ns, out_fd);
}

int rn_parent_start_resolve(struct rn_parent *p, uint64_t now_ns, int *out_fd) {
  const char *argv[] = { "rpcnet-resolve", p->cfg.node.sandbox ? NULL : "--no-sandbox", NULL };
  return start_helper(&p->resolve, &p->programs.resolve, p->users.resolve, argv, now_ns, out_fd);
}

int rn_parent_start_export(struct rn_parent *p, uint64_t now_ns, int *out_fd) {
  const struct rn_config_tracing *t = &p->cfg.tracing;
  struct rn_program *program = &p->programs.exporter;
  char timeout_ms[24];
  const char *argv[] = { "rpcnet-export",
                         t->endpoint,
                         t->ca,
                         timeout_ms,
                         t->service_name,
                         p->cfg.node.name,
                         p->cfg.node.sandbox ? NULL : "--no-sandbox",
                         NULL };
  snprintf(timeout_ms, sizeof(timeout_ms), "%u", (unsigned int)(t->timeout_ns / RN_NS_PER_MS));
  if (program->fd < 0 && !rn_program_open(program, p->exporter.name, NULL))
    return RN_ERR_NOENT;
  return start_helper(&p->exporter, program, p->users.exporter, argv, now_ns, out_fd);
}
