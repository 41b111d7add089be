/* control/node/sandbox.c: the system calls of control, each with its use. There is no execve, no
 * socket, no connect, no ptrace, no open for writing. An attacker that takes over control has its
 * memory and its descriptors. Beyond these, it can only read the files that control's user may
 * read. */
#include "control/node/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "sys/seccomp.h"

static const struct rn_sys_call calls[] = {
  /* the event loop */
  RN_SYS_CALL(epoll_pwait, "libuv waits"),
#ifdef __NR_epoll_wait
  RN_SYS_CALL(epoll_wait, "the same, on architectures that have it"),
#endif
  RN_SYS_CALL(epoll_create1, "libuv begins"),
  RN_SYS_CALL(eventfd2, "libuv wakes its loop; doorbells, of applications too"),
  RN_SYS_CALL_IF(socketpair, 0, AF_UNIX, "doorbells of applications"),
  RN_SYS_CALL(pipe2, "libuv passes signals to its loop"),
  RN_SYS_CALL(uname, "libuv asks which kernel it runs on"),
  RN_SYS_CALL(listen, "the admin socket, which rpcnetd bound"),
  RN_SYS_CALL(epoll_ctl, "clients come and go"),
  RN_SYS_CALL(read, "doorbells, admin requests, libuv's own eventfd and pipes"),
  RN_SYS_CALL(write, "doorbells, log lines, admin answers"),
  RN_SYS_CALL_IF(pwritev2, 0, 2, "log lines that must not wait"),
  RN_SYS_CALL(ppoll, "whether the log has room"),
  RN_SYS_CALL(writev, "admin answers"),
  RN_SYS_CALL(accept4, "admin clients, applications"),
  RN_SYS_CALL(close, "admin clients, applications, regions that ended"),
  /* No other ioctl: TIOCSTI, for example, types into the terminal that rpcnetd was started from. */
  RN_SYS_CALL_IF(ioctl, 1, FIONBIO, "libuv makes descriptors non-blocking"),
  RN_SYS_CALL_IF(ioctl, 1, FIOCLEX, "libuv: close on exec"),
  RN_SYS_CALL_IF(ioctl, 1, TCGETS, "libuv and stdio ask whether a descriptor is a terminal"),
  RN_SYS_CALL(getsockopt, "libuv asks what kind a socket is; who an application is"),
  RN_SYS_CALL(getsockname, "libuv asks what kind a socket is"),
  RN_SYS_CALL(fcntl, "libuv reads and sets flags of descriptors; seals of regions"),
  RN_SYS_CALL(fstat, "size of a region; stdio"),
  RN_SYS_CALL(newfstatat, "the same in newer C libraries"),
  /* HTTP */
  RN_SYS_CALL(setsockopt, "libmicrohttpd: when a segment goes out"),
  RN_SYS_CALL(recvfrom, "HTTP requests"),
  RN_SYS_CALL(sendto, "HTTP answers; is an admin client still there"),
  RN_SYS_CALL(shutdown, "HTTP connections that end, or are late; doorbells of applications"),
  /* rpcnetd and the data plane */
  RN_SYS_CALL(sendmsg, "requests to rpcnetd, with descriptors"),
  RN_SYS_CALL(recvmsg, "its answers"),
  RN_SYS_CALL(memfd_create, "the next region, and those of applications"),
  RN_SYS_CALL(ftruncate, "its size"),
  RN_SYS_CALL(mmap, "regions, memory, stacks of worker threads"),
  RN_SYS_CALL(munmap, "the same"),
  RN_SYS_CALL(mprotect, "stacks of worker threads"),
  RN_SYS_CALL(madvise, "regions stay out of core dumps; the allocator gives memory back"),
  RN_SYS_CALL(mremap, "the allocator grows a block"),
  RN_SYS_CALL(brk, "the allocator"),
  RN_SYS_CALL(munlock, "memory for secrets is freed at the end"),
  /* worker threads for signatures */
  RN_SYS_CALLS_FOR_THREADS,
  RN_SYS_CALL(sched_getaffinity, "the same, in newer libuv"),
  RN_SYS_CALL(prctl, "the same: its name"),
  RN_SYS_CALL(futex, "locks between them"),
  RN_SYS_CALL(exit, "a thread ends"),
  RN_SYS_CALL(getrandom, "nonces of ECDSA, salts of RSA-PSS"),
  /* time, signals, the end */
  RN_SYS_CALL(clock_gettime, "where the vDSO cannot answer"),
  RN_SYS_CALL(rt_sigaction, "libuv's signal handling"),
  RN_SYS_CALL(rt_sigprocmask, "the same"),
  RN_SYS_CALL(rt_sigreturn, "the same"),
  RN_SYS_CALL(setitimer, "ends waits that an application causes: rn_sys_recv_untrusted"),
  RN_SYS_CALL(restart_syscall, "after SIGSTOP and SIGCONT"),
  RN_SYS_CALL(getpid, "the status answer; OpenSSL sees forks"),
  RN_SYS_CALL(getppid, "the status answer"),
  RN_SYS_CALL(gettid, "abort"),
  RN_SYS_CALL(tgkill, "abort"),
  RN_SYS_CALL(exit_group, "the end"),
  /* read only */
  RN_SYS_CALL_IF(openat, 2, O_RDONLY | O_CLOEXEC,
                 "/proc/PID/stat of the node's processes; /etc/passwd for names of users"),
  RN_SYS_CALL(lseek, "fgetpwent() asks where it is"),
};

int rn_control_sandbox(void) {
  return rn_sys_seccomp_or_log(calls, sizeof(calls) / sizeof(calls[0]));
}
