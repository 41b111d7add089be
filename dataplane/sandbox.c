/* dataplane/sandbox.c: the system calls that every lcore may make, and why. */
#include "dataplane/sandbox.h"
#include "sys/privs.h"
#include "util/err.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static const struct rn_sys_call base[] = {
  /* idling */
  RN_SYS_CALL(ppoll, "sleep until a frame, a message or a timer"),
  RN_SYS_CALL(sched_yield, "give the core away when there is no work"),
  RN_SYS_CALL(read, "clear the doorbell; interrupt thread of EAL"),
  RN_SYS_CALL(write, "ring control's doorbell; log lines"),
  RN_SYS_CALL_IF(pwritev2, 0, 2, "log lines that must not wait"),
  RN_SYS_CALL_OLD(epoll_wait, epoll_pwait, "interrupt thread of EAL waits for ever"),
  RN_SYS_CALL(recvmsg, "multi-process thread of EAL waits for ever"),
  RN_SYS_CALL(futex, "locks within libc and OpenSSL"),
  RN_SYS_CALL(getrusage, "whether the kernel took the core away during a long turn"),
  /* handshakes */
  RN_SYS_CALL(getrandom, "connection IDs, nonces, TLS"),
  RN_SYS_CALL(getpid, "OpenSSL's random generator looks for forks"),
  RN_SYS_CALL(rt_sigprocmask, "OpenSSL's paused jobs switch contexts"),
  RN_SYS_CALL(rt_sigaction, "libc"),
  RN_SYS_CALL(rt_sigreturn, "return from the SIGTERM handler"),
  RN_SYS_CALL(gettimeofday, "log lines and certificate times where there is no vDSO clock"),
  RN_SYS_CALL(clock_gettime, "the same, and the processor time of ringing an application's bell"),
  RN_SYS_CALL(brk, "memory of TLS connections"),
  RN_SYS_CALL(mmap, "the same, and stacks of paused jobs"),
  RN_SYS_CALL(mprotect, "the same"),
  RN_SYS_CALL(munmap, "the same"),
  RN_SYS_CALL(mremap, "the same"),
  RN_SYS_CALL(madvise, "the same"),
  /* end */
  RN_SYS_CALL(exit, "a thread ends"),
  RN_SYS_CALL(exit_group, "the process ends"),
  RN_SYS_CALL(close, "descriptors at the end"),
  RN_SYS_CALL(restart_syscall, "a sleep was interrupted"),
  RN_SYS_CALL(tgkill, "abort() after a failed assertion"),
  RN_SYS_CALL(gettid, "the same; and an lcore says which thread it is"),
};

/* ---- capabilities ----
 *
 * Capabilities belong to threads. A change of user clears those of all threads. But a node may be
 * configured to keep its user, and then DPDK's threads would keep the capabilities that they
 * started with. So each thread gets a signal that tells it to drop its own. */

#define DROP_SIGNAL SIGRTMAX /* DPDK's net_tap takes the first free real-time signal */
#define WAIT_MS     1000
#define RETRIES     3
#define PAUSE_US    100000 /* for a thread that is ending */

static _Atomic unsigned int dropped;

static void on_drop(int sig) {
  const int interrupted_errno = errno;
  (void)sig;
  (void)rn_sys_drop_caps(); /* look() finds out if it failed */
  atomic_fetch_add(&dropped, 1);
  errno = interrupted_errno;
}

/* Calls fn for every thread but the calling one; returns how many there were, or -1. */
static int each_other_thread(int (*fn)(pid_t tid)) {
  DIR *dir = opendir("/proc/self/task");
  int count = 0;
  if (dir == NULL)
    return -1;
  for (struct dirent *e; (e = readdir(dir)) != NULL && count >= 0;) {
    pid_t tid = (pid_t)atoi(e->d_name);
    if (tid > 0 && tid != gettid())
      count = fn(tid) == 0 ? count + 1 : -1;
  }
  closedir(dir);
  return count;
}

static int sandbox_tell(pid_t tid) { return tgkill(getpid(), tid, DROP_SIGNAL); }

/* 0 when the thread has no capability. */
static int look(pid_t tid) {
  char path[64], line[128];
  unsigned long long caps = 1;
  snprintf(path, sizeof(path), "/proc/self/task/%d/status", (int)tid);
  FILE *f = fopen(path, "r");
  while (f != NULL && fgets(line, sizeof(line), f) != NULL) {
    if (sscanf(line, "CapPrm: %llx", &caps) == 1)
      break;
  }
  if (f != NULL)
    fclose(f);
  return caps == 0 ? 0 : -1;
}

/* False also if a thread has begun or ended meanwhile. */
static bool others_drop_caps(void) {
  atomic_store(&dropped, 0);
  int others = each_other_thread(sandbox_tell);
  for (int ms = 0; ms < WAIT_MS && others > 0 && atomic_load(&dropped) < (unsigned int)others; ms++)
    usleep(1000);
  return others >= 0 && each_other_thread(look) == others;
}

static int drop_all_caps(void) {
  const struct sigaction sa = { .sa_handler = on_drop, .sa_flags = SA_RESTART };
  if (sigaction(DROP_SIGNAL, &sa, NULL) != 0 || rn_sys_drop_caps() != RN_OK)
    return RN_ERR_SYS;
  bool is_done = others_drop_caps();
  for (int retry = 0; retry < RETRIES && !is_done; retry++) {
    usleep(PAUSE_US);
    is_done = others_drop_caps();
  }
  signal(DROP_SIGNAL, SIG_IGN);
  return is_done ? RN_OK : RN_ERR_SYS;
}

static int filter(const struct rn_sys_calls *more, size_t more_count) {
  struct rn_sys_call all[RN_SYS_CALLS_MAX];
  size_t count = sizeof(base) / sizeof(base[0]);
  memcpy(all, base, sizeof(base));
  for (size_t i = 0; i < more_count; i++) {
    for (size_t k = 0; k < more[i].count; k++) {
      if (count == RN_SYS_CALLS_MAX)
        return RN_ERR_INVAL;
      all[count++] = more[i].calls[k];
    }
  }
  return rn_sys_seccomp(all, count, RN_SYS_DENY_EPERM);
}

int rn_sandbox_enter(uint32_t uid, uint32_t gid, int seccomp, const struct rn_sys_calls *more,
                     size_t more_count, char *why, size_t why_bytes) {
  if (rn_sys_become(uid, gid) != RN_OK) {
    snprintf(why, why_bytes, "cannot become user %u, group %u: %s", uid, gid, strerror(errno));
    return RN_ERR_SYS;
  }
  if (drop_all_caps() != RN_OK) {
    snprintf(why, why_bytes, "capabilities could not be dropped on every thread");
    return RN_ERR_SYS;
  }
  if (rn_sys_not_dumpable() != RN_OK) {
    snprintf(why, why_bytes, "cannot hide its memory from other processes: " RN_SYS_PRCTL_FAILS,
             strerror(errno));
    return RN_ERR_SYS;
  }
  const int err = seccomp ? filter(more, more_count) : RN_OK;
  if (err != RN_OK) {
    snprintf(why, why_bytes, "no seccomp filter: %s. " RN_SYS_OR_NO_SANDBOX,
             rn_sys_seccomp_why(err));
    return RN_ERR_SYS;
  }
  return RN_OK;
}
