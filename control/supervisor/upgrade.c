/* control/supervisor/upgrade.c */
#include "control/supervisor/upgrade.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "control/supervisor/handover.h"
#include "control/supervisor/parent.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "sys/process.h"
#include "util/err.h"

#define REPORT_BYTES 8192u
#define WHY_BYTES    sizeof((struct rn_upgrade_news){ 0 }.why)

static void enter_step(struct rn_upgrade *u, enum rn_upgrade_step step) {
  static const uint32_t within_s[] = {
    [RN_UPGRADE_TRYING] = 10, [RN_UPGRADE_HANDING] = 3, [RN_UPGRADE_PROVING] = 5
  };
  u->step = step;
  u->until_ns = step != RN_UPGRADE_IDLE ? rn_sys_now_ns() + within_s[step] * RN_NS_PER_S : 0;
}

void rn_upgrade_tell(struct rn_parent *p) {
  const struct rn_parent_msg m = { .type = RN_PARENT_NEWS, .news = p->upgrade.news };
  if (m.news.number != 0)
    rn_parent_send(p, &m, NULL, 0);
}

/* ---- the end of an upgrade ---- */

/* A trial that still runs is reaped later, like an orphan. */
static void end_trial(struct rn_upgrade *u) {
  if (u->step != RN_UPGRADE_TRYING)
    return;
  if (rn_child_running(&u->trial))
    (void)rn_sys_pidfd_kill(u->trial.pidfd, SIGKILL);
  rn_child_ended(&u->trial, 0);
  if (u->report_fd >= 0)
    close(u->report_fd);
  u->report_fd = -1;
}

static void end_upgrade(struct rn_parent *p, enum rn_upgrade_state state) {
  struct rn_upgrade *u = &p->upgrade;
  end_trial(u);
  if (u->step != RN_UPGRADE_IDLE)
    rn_programs_close(&u->other);
  enter_step(u, RN_UPGRADE_IDLE);
  u->news.state = state;
  rn_parent_look_at_programs(p);
  rn_upgrade_tell(p);
  if (p->channel >= 0 && !p->stopping)
    rn_parent_look_again(p);
}

/* The first reason stays: the later ones follow from it. */
static void note_failure(struct rn_upgrade *u, const char *why) {
  if (u->news.why[0] != '\0')
    return;
  snprintf(u->news.why, sizeof(u->news.why), "%s", why);
  rn_warn("no upgrade: %s", why);
}

static void refuse_upgrade(struct rn_parent *p, enum rn_upgrade_state state, const char *why) {
  note_failure(&p->upgrade, why);
  end_upgrade(p, state);
}

/* ---- another rpcnetd ---- */

static void swap_programs(struct rn_parent *p) {
  const struct rn_programs ours = p->programs;
  p->programs = p->upgrade.other;
  p->upgrade.other = ours;
}

/* Executes p->programs.rpcnetd, and gives it p. Returns only after a failure, with errno. */
static void execute(struct rn_parent *p, const char *option) {
  const struct rn_program *next = &p->programs.rpcnetd;
  char word[40];
  const char *argv[] = { next->path, "--config", p->config_name, word, NULL };
  int state_fd;
  if (rn_handover_write(p, &state_fd) != RN_OK)
    return;
  snprintf(word, sizeof(word), "--%s=%d", option, state_fd);
  rn_handover_inherit(p);
  fexecve(next->fd, (char *const *)(uintptr_t)argv, environ);
  const int cause = errno;
  close(state_fd);
  rn_handover_keep_fds();
  errno = cause;
}

static void go_ahead(struct rn_parent *p) {
  char why[WHY_BYTES];
  swap_programs(p);
  enter_step(&p->upgrade, RN_UPGRADE_PROVING);
  rn_info("upgrade: executing %s", p->programs.rpcnetd.path);
  execute(p, RN_UPGRADE_TAKE_OVER);
  snprintf(why, sizeof(why), "the new rpcnetd cannot be executed: %s", strerror(errno));
  swap_programs(p);
  refuse_upgrade(p, RN_UPGRADE_UNDONE, why);
}

/* Call it while no control runs. */
static void go_back(struct rn_parent *p) {
  swap_programs(p);
  end_upgrade(p, RN_UPGRADE_UNDONE);
  rn_info("upgrade: executing the old rpcnetd again");
  execute(p, RN_UPGRADE_TAKE_OVER);
  rn_error("the old rpcnetd cannot be executed: %s; the new one goes on", strerror(errno));
}

void rn_upgrade_taken_over(struct rn_parent *p) {
  enter_step(&p->upgrade, p->upgrade.step);
  rn_info("rpcnetd " RN_VERSION " has taken over node %s", p->cfg.node.name);
}

/* ---- the trial ---- */

/* In the child. Its output goes to the report. */
static void become_trial(struct rn_parent *p, pid_t parent) {
  const int report = p->upgrade.report_fd;
  /* SIGKILL, because SIGTERM is blocked. */
  if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent ||
      dup2(report, STDOUT_FILENO) < 0 || dup2(report, STDERR_FILENO) < 0)
    _exit(127);
  swap_programs(p);
  execute(p, RN_UPGRADE_TRY);
  dprintf(STDERR_FILENO, "%s cannot be executed: %s\n", p->programs.rpcnetd.path, strerror(errno));
  _exit(127);
}

static bool start_trial(struct rn_parent *p) {
  struct rn_upgrade *u = &p->upgrade;
  const pid_t parent = getpid();
  int pidfd;
  u->report_fd = memfd_create("rpcnet-trial", MFD_CLOEXEC);
  const pid_t pid = u->report_fd >= 0 ? fork() : -1;
  if (pid == 0)
    become_trial(p, parent);
  if (pid < 0)
    return false;
  if (rn_sys_pidfd(pid, &pidfd) != RN_OK) {
    kill(pid, SIGKILL);
    return false;
  }
  rn_child_started(&u->trial, pid, pidfd, 0);
  return true;
}

/* Why no upgrade can begin now; NULL: it can. */
static const char *obstacle(const struct rn_parent *p) {
  if (p->stopping)
    return "the node is ending";
  if (!p->ready_once || !rn_child_running(&p->dataplane))
    return "the data plane does not serve";
  return p->certs.offering ? "a reload or the renewal of a certificate is under way" : NULL;
}

void rn_upgrade_ask(struct rn_parent *p, bool only_try) {
  struct rn_upgrade *u = &p->upgrade;
  char why[WHY_BYTES];
  if (u->step != RN_UPGRADE_IDLE) {
    rn_upgrade_tell(p);
    return;
  }
  u->only_try = only_try;
  u->news = (struct rn_upgrade_news){ .number = u->news.number + 1,
                                      .state = RN_UPGRADE_UNDER_WAY,
                                      .from = RN_VERSION };
  if (obstacle(p) != NULL) {
    refuse_upgrade(p, RN_UPGRADE_NOT_NOW, obstacle(p));
    return;
  }
  if (!rn_programs_open_again(&p->programs, &u->other, why, sizeof(why))) {
    refuse_upgrade(p, RN_UPGRADE_REFUSED, why);
    return;
  }
  rn_info("upgrade: trying the installed programs");
  rn_child_init(&u->trial, "the new rpcnetd");
  enter_step(u, RN_UPGRADE_TRYING);
  if (!start_trial(p))
    refuse_upgrade(p, RN_UPGRADE_NOT_NOW, "there is no memory or descriptor for the trial");
}

/* Finds the reason in what a failed trial has printed: its first error, else its first line. */
static void reason_of(const char *report, int status, char why[WHY_BYTES]) {
  static const char mark[] = " error: ";
  const char *error = strstr(report, mark);
  const char *line = error != NULL ? error + sizeof(mark) - 1 : report;
  const int len = (int)strcspn(line, "\n");
  char text[96];
  if (error != NULL)
    snprintf(why, WHY_BYTES, "%.*s", len, line);
  else
    snprintf(why, WHY_BYTES, "the new rpcnetd %s, and did not say that it can take over%s%.*s",
             rn_child_status_text(status, text, sizeof(text)), len > 0 ? ": " : "", len, line);
}

/* The reason may be in any line: a missing library, for example, is not in an error of ours. */
static void log_report(char *report) {
  char *rest;
  for (char *line = strtok_r(report, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest))
    rn_warn("upgrade: the trial printed: %s", line);
}

void rn_upgrade_tried(struct rn_parent *p, int status) {
  struct rn_upgrade *u = &p->upgrade;
  char report[REPORT_BYTES] = "", why[WHY_BYTES];
  const ssize_t len = pread(u->report_fd, report, sizeof(report) - 1, 0);
  const char *fits = len > 0 ? strstr(report, RN_UPGRADE_FITS) : NULL;
  if (status != 0 || fits == NULL) {
    reason_of(report, status, why);
    log_report(report);
    refuse_upgrade(p, RN_UPGRADE_REFUSED, why);
    return;
  }
  fits += strlen(RN_UPGRADE_FITS);
  snprintf(u->news.to, sizeof(u->news.to), "%.*s", (int)strcspn(fits, "\n"), fits);
  if (u->only_try) {
    end_upgrade(p, RN_UPGRADE_POSSIBLE);
    return;
  }
  end_trial(u);
  enter_step(u, RN_UPGRADE_HANDING);
  rn_parent_send(p, &(struct rn_parent_msg){ .type = RN_PARENT_HAND_OVER }, NULL, 0);
}

/* ---- what happens meanwhile ---- */

void rn_upgrade_fail(struct rn_parent *p, const char *why) {
  struct rn_upgrade *u = &p->upgrade;
  if (u->step == RN_UPGRADE_IDLE)
    return;
  note_failure(u, why);
  if (u->step != RN_UPGRADE_PROVING || p->stopping)
    end_upgrade(p, RN_UPGRADE_NOT_NOW);
  else if (rn_child_running(&p->control))
    (void)rn_sys_pidfd_kill(p->control.pidfd, SIGKILL); /* its end leads back */
  else
    go_back(p);
}

void rn_upgrade_control_ended(struct rn_parent *p, int status) {
  char why[WHY_BYTES], text[96];
  if (p->upgrade.step == RN_UPGRADE_HANDING) {
    go_ahead(p);
    return;
  }
  snprintf(why, sizeof(why), "%srpcnet-control %s",
           p->upgrade.step == RN_UPGRADE_PROVING ? "the new " : "",
           rn_child_status_text(status, text, sizeof(text)));
  rn_upgrade_fail(p, why);
}

void rn_upgrade_ready(struct rn_parent *p) {
  const struct rn_upgrade *u = &p->upgrade;
  if (u->step != RN_UPGRADE_PROVING || u->news.why[0] != '\0')
    return;
  rn_info("upgrade: done, from version %s to %s", u->news.from, u->news.to);
  end_upgrade(p, RN_UPGRADE_DONE);
}

void rn_upgrade_late(struct rn_parent *p) {
  if (p->upgrade.step == RN_UPGRADE_HANDING)
    (void)rn_sys_pidfd_kill(p->control.pidfd, SIGKILL);
  else if (p->upgrade.step == RN_UPGRADE_TRYING)
    refuse_upgrade(p, RN_UPGRADE_REFUSED, "the trial of the new programs did not end in time");
  else
    rn_upgrade_fail(p, "the new rpcnet-control did not get ready in time");
}
