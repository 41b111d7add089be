/* control/shared/lookup_calls.h: the system calls that rpcnet-resolve and rpcnet-export share. */
#pragma once
#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>

#include "sys/seccomp.h"

/* What getaddrinfo needs with the usual modules of nsswitch.conf: files, dns, resolve and
 * myhostname. There is no execve, no ptrace, no listen, no open for writing. */
static const struct rn_sys_call rn_lookup_calls[] = {
  RN_SYS_CALL_IF(openat, 2, O_RDONLY | O_CLOEXEC, "hosts, resolv.conf, modules of the C library"),
  RN_SYS_CALL_IF(openat, 2, O_RDONLY | O_CLOEXEC | O_NOCTTY, "the same, in systemd's modules"),
  RN_SYS_CALL(read, "these files"),
  RN_SYS_CALL(pread64, "the same"),
  RN_SYS_CALL(lseek, "the same"),
  RN_SYS_CALL(fstat, "whether they have changed"),
  RN_SYS_CALL(newfstatat, "the same"),
  RN_SYS_CALL(close, "files and sockets"),
  RN_SYS_CALL(socket, "name servers, local daemons, and netlink for this machine's addresses"),
  RN_SYS_CALL(connect, "the same"),
  RN_SYS_CALL(bind, "netlink"),
  RN_SYS_CALL(getsockname, "which address would be the source"),
  RN_SYS_CALL(getsockopt, "options of these sockets"),
  RN_SYS_CALL(setsockopt, "the same"),
  RN_SYS_CALL(fcntl, "the same"),
  RN_SYS_CALL_IF(ioctl, 1, FIONREAD, "the length of an answer"),
  RN_SYS_CALL(sendto, "questions"),
  RN_SYS_CALL(sendmmsg, "the same"),
  RN_SYS_CALL(writev, "the same, over TCP"),
  RN_SYS_CALL(recvfrom, "answers"),
  RN_SYS_CALL(sendmsg, "the channel"),
  RN_SYS_CALL(recvmsg, "the same"),
  RN_SYS_CALL_OLD(poll, ppoll, "waits for sockets"),
  RN_SYS_CALL(ppoll, "the same"),
  RN_SYS_CALL(restart_syscall, "after SIGSTOP and SIGCONT"),
  RN_SYS_CALL(write, "log lines"),
  RN_SYS_CALL_IF(pwritev2, 0, 2, "log lines that must not wait"),
  RN_SYS_CALL(uname, "this machine's domain"),
  RN_SYS_CALL(getrandom, "IDs of questions; the choice among many addresses"),
  RN_SYS_CALL(clock_gettime, "where the vDSO cannot answer"),
  RN_SYS_CALL(getpid, "systemd's modules"),
  RN_SYS_CALL(rt_sigprocmask, "the same"),
  RN_SYS_CALL(futex, "locks of the C library"),
  RN_SYS_CALL(mmap, "memory, modules"),
  RN_SYS_CALL(munmap, "the same"),
  RN_SYS_CALL(mprotect, "the same"),
  RN_SYS_CALL(mremap, "the same"),
  RN_SYS_CALL(brk, "the same"),
  RN_SYS_CALL(exit_group, "the end"),
};
