/* lib/sys/process.h: starting a child with exactly the descriptors it is to have, and seeing it
 * die. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define RN_SYS_SPAWN_FDS_MAX 9216u

struct rn_sys_spawn {
  const char *path;
  int program_fd;    /* above 2: this open file is executed instead of path; not for scripts */
  char *const *argv; /* NULL-terminated */
  const int *fds;    /* become 3, 4, ... in the child; everything else above 2 is closed */
  size_t fd_count;   /* 0..RN_SYS_SPAWN_FDS_MAX */
  uid_t uid;         /* user of the child before it executes; 0 with gid 0: unchanged */
  gid_t gid;
  /* True: keeps user, group and capabilities; uid and gid are ignored. False: has no capability and
   * can gain none. */
  bool keep_caps;
};

/* Starts the child. When the caller's process ends, the child gets SIGTERM. The caller has to reap
 * *pid; *pidfd (close-on-exec) gets readable when the child has ended. RN_OK; RN_ERR_NOENT when
 * path cannot be executed, RN_ERR_SYS otherwise: errno says why. */
int rn_sys_spawn(const struct rn_sys_spawn *s, pid_t *pid, int *pidfd);

/* From now on, execve closes each open descriptor from `first` on. first >= 1. */
void rn_sys_close_on_exec(int first);

/* False before Linux 5.3, and where a container's filter forbids pidfd_open. rn_sys_spawn fails
 * there. */
bool rn_sys_has_pidfds(void);

/* Sets the name that ps shows, cut to 15 bytes. Before Linux 6.14, a program that was executed by
 * descriptor is named after that descriptor's number. */
void rn_sys_name_process(const char *name);

/* From now on this process gets SIGTERM when its parent ends, until it executes a setuid program.
 * False when the parent ended before. */
bool rn_sys_die_with_parent(pid_t parent);

/* Sends a signal through the pidfd, so it never hits another process that got the same pid later.
 * RN_OK or RN_ERR_CLOSED. */
int rn_sys_pidfd_kill(int pidfd, int sig);

/* Opens a pidfd (close-on-exec) of any process. RN_OK or RN_ERR_NOENT. */
int rn_sys_pidfd(pid_t pid, int *out_fd);

/* How often the kernel has preempted the calling thread (involuntary context switches). A system
 * call. */
uint64_t rn_sys_core_taken(void);

/* Tells systemd (NOTIFY_SOCKET), e.g. "READY=1"; does nothing without systemd. */
void rn_sys_notify(const char *state);
