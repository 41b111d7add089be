/* control/resolve/resolve_main.c: rpcnet-resolve, which looks up host names for rpcnet-control
 * (control/shared/resolve_msg.h). */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "control/shared/resolve_msg.h"
#include "sys/channel.h"
#include "sys/log.h"
#include "sys/process.h"
#include "sys/resolve.h"
#include "sys/seccomp.h"
#include "util/err.h"

#define FOUND_MAX 1024u

/* What getaddrinfo needs with the usual modules of nsswitch.conf: files, dns, resolve and
 * myhostname. There is no execve, no ptrace, no listen, no open for writing. */
static const struct rn_sys_call calls[] = {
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

/* The C library sorts addresses. If each node took the first ones, groups of nodes with similar
 * addresses might never hear of each other. So the choice is random. */
static void look_up(const struct rn_target *target, struct rn_resolve_answer *a) {
  static struct rn_addr found[FOUND_MAX];
  uint32_t left = FOUND_MAX;
  const char *why = "";
  *a = (struct rn_resolve_answer){ .status = rn_sys_resolve(target, found, &left, &why) };
  snprintf(a->why, sizeof(a->why), "%s", why);
  while (a->status == RN_OK && left > 0 && a->count < RN_CLUSTER_SEEDS_MAX) {
    const uint32_t i = arc4random_uniform(left);
    a->addrs[a->count++] = found[i];
    found[i] = found[--left];
  }
}

/* Answers one question, if there is one. False: control has closed the channel. */
static bool serve(int channel) {
  struct pollfd readable = { .fd = channel, .events = POLLIN };
  struct rn_resolve_answer answer;
  struct rn_target target;
  size_t len, fd_count = 0;
  (void)poll(&readable, 1, -1);
  const int err = rn_sys_recv(channel, &target, sizeof(target), &len, NULL, &fd_count);
  if (err != RN_OK || len != sizeof(target))
    return err == RN_ERR_AGAIN;
  target.name[sizeof(target.name) - 1] = '\0';
  look_up(&target, &answer);
  return rn_sys_send(channel, &answer, sizeof(answer), NULL, 0) == RN_OK;
}

int main(int argc, char **argv) {
  const bool sandbox = argc == 1;
  rn_log_init("rpcnet-resolve", RN_LOG_INFO);
  rn_sys_name_process("rpcnet-resolve");
  if ((!sandbox && strcmp(argv[1], "--no-sandbox") != 0) ||
      fcntl(RN_RESOLVE_FD_CHANNEL, F_GETFD) < 0) {
    rn_error("this program looks up host names for a node. rpcnetd starts it");
    return 2;
  }
  /* Names are looked up in turn, so a silent name server must not take the usual 10 s. */
  setenv("RES_OPTIONS", "timeout:2 attempts:1", 0);
  signal(SIGINT, SIG_IGN); /* Ctrl-C reaches all processes of the node; rpcnetd acts on it */
  if (sandbox &&
      rn_sys_seccomp(calls, sizeof(calls) / sizeof(calls[0]), RN_SYS_DENY_EPERM) != RN_OK)
    rn_warn("system calls are not filtered: %s", strerror(errno));
  while (serve(RN_RESOLVE_FD_CHANNEL))
    continue;
  return EXIT_SUCCESS;
}
