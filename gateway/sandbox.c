/* gateway/sandbox.c */
#include "gateway/sandbox.h"

#include <errno.h>
#include <pwd.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "control/shared/lookup_calls.h"
#include "sys/log.h"
#include "sys/privs.h"
#include "util/err.h"

#define PRIVATE (O_RDONLY | O_CLOEXEC | O_NONBLOCK)

/* Beside those for looking up the server's name. */
static const struct rn_sys_call own_calls[] = {
  RN_SYS_CALL(accept4, "clients"),
  RN_SYS_CALL(shutdown, "the same"),
  RN_SYS_CALL(recvmmsg, "QUIC"),
  RN_SYS_CALL(epoll_create1, "each client of librpcnet has these"),
  RN_SYS_CALL(eventfd2, "the same"),
  RN_SYS_CALL(timerfd_create, "the same"),
  RN_SYS_CALL(timerfd_settime, "the same"),
  RN_SYS_CALL(epoll_ctl, "the loops"),
  RN_SYS_CALL_OLD(epoll_wait, epoll_pwait, "the same"),
  RN_SYS_CALL_IF(openat, 2, O_RDONLY, "the files of OpenSSL"),
  RN_SYS_CALL_IF(openat, 2, PRIVATE | O_DIRECTORY, "the certificate of rpcnetd --dev"),
  RN_SYS_CALL_IF(openat, 2, PRIVATE | O_DIRECTORY | O_NOFOLLOW, "the same"),
  RN_SYS_CALL_IF(openat, 2, PRIVATE | O_NOFOLLOW, "the same"),
  RN_SYS_CALL(getdents64, "the same"),
  RN_SYS_CALL(geteuid, "the same"),
  RN_SYS_CALL_OLD(access, faccessat, "which file has the CAs"),
  RN_SYS_CALL(madvise, "memory"),
  RN_SYS_CALL(sched_getaffinity, "malloc counts the cores"),
  RN_SYS_CALL(sched_yield, "locks"),
  RN_SYS_CALLS_FOR_THREADS,
  RN_SYS_CALL(exit, "a thread ends"),
  RN_SYS_CALL(sigaltstack, "each thread under AddressSanitizer"),
  RN_SYS_CALL(gettid, "abort"),
  RN_SYS_CALL_IF(tgkill, 2, SIGABRT, "the same"),
};

bool rn_gw_drop_privileges(const char *user) {
  const struct passwd *entry = user != NULL ? getpwnam(user) : NULL;
  if (user != NULL && entry == NULL) {
    rn_error("--user %s: there is no such user", user);
    return false;
  }
  if (entry != NULL && entry->pw_uid != geteuid() &&
      rn_sys_become(entry->pw_uid, entry->pw_gid) != RN_OK) {
    rn_error("--user %s: cannot change to this user: %s", user, strerror(errno));
    return false;
  }
  if (rn_sys_drop_caps() != RN_OK) {
    rn_error("cannot give up the capabilities: %s", strerror(errno));
    return false;
  }
  if (rn_sys_not_dumpable() != RN_OK)
    rn_error("other processes of this user can read the gateway's keys: " RN_SYS_PRCTL_FAILS,
             strerror(errno));
  return true;
}

void rn_gw_filter_calls(void) {
  struct rn_sys_call all[(sizeof(rn_lookup_calls) + sizeof(own_calls)) / sizeof(own_calls[0])];
  memcpy(mempcpy(all, own_calls, sizeof(own_calls)), rn_lookup_calls, sizeof(rn_lookup_calls));
  (void)rn_sys_seccomp_or_log(all, sizeof(all) / sizeof(all[0]));
}
