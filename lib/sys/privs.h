/* lib/sys/privs.h: gives up privileges, with no way to get them back. */
#pragma once
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Changes to uid and gid, without supplementary groups; 0 and 0: no change. The process still dies
 * with its parent if rn_sys_die_with_parent was called. RN_OK, RN_ERR_SYS, or RN_ERR_INVAL: only
 * one of the two is 0. */
int rn_sys_become(uid_t uid, gid_t gid);

/* Removes all capabilities of the calling thread, and of threads that it starts later: the
 * effective, permitted, inheritable and ambient sets, and the bounding set where that is allowed.
 * Sets no_new_privs, so that execve gives none back. RN_OK, or RN_ERR_SYS if any is left. */
int rn_sys_drop_caps(void);

/* The calling thread's permitted capabilities as a bit mask; 0: none. */
uint64_t rn_sys_caps(void);

/* The end of a log line about a failure of the next two functions. Its argument is strerror(). */
#define RN_SYS_PRCTL_FAILS "prctl: %s. Allow this call in the systemd unit or container's profile"

/* From now on, this process and all that it starts cannot make memory executable that is or was
 * writable. RN_OK, or RN_ERR_SYS: errno is EINVAL if Linux is older than 6.3. */
int rn_sys_no_new_code(void);

/* No core dump, no ptrace by the same user, /proc/self owned by root. RN_OK or RN_ERR_SYS. */
int rn_sys_not_dumpable(void);
