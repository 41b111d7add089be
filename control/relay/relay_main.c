/* control/relay/relay_main.c: rpcnet-relay, which carries calls from the node's own machine
 * (topo/relay.h). Its command line is LCORES SOCKETS [--no-sandbox]. */
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/syscall.h>

#include "control/relay/relay.h"
#include "sys/event.h"
#include "sys/log.h"
#include "sys/memfd.h"
#include "sys/privs.h"
#include "sys/process.h"
#include "sys/seccomp.h"

static const struct rn_sys_call calls[] = {
  RN_SYS_CALL(ppoll, "waits for datagrams"),
  RN_SYS_CALL(recvmsg, "datagrams from callers"),
  RN_SYS_CALL(sendmsg, "datagrams for callers"),
  RN_SYS_CALL(read, "clears its doorbell"),
  RN_SYS_CALL(write, "rings the doorbell of an lcore"),
  RN_SYS_CALL(restart_syscall, "after SIGSTOP and SIGCONT"),
  RN_SYS_CALL(exit_group, "the end"),
};

static bool take_descriptors(struct rn_relay *r, const char *lcores, const char *sockets) {
  size_t bytes;
  void *map;
  r->lcore_count = (uint32_t)strtoul(lcores, NULL, 10);
  r->socket_count = (uint32_t)strtoul(sockets, NULL, 10);
  if (r->lcore_count == 0 || r->lcore_count > RN_CONFIG_LCORES_MAX || r->socket_count == 0 ||
      r->socket_count > RN_RELAY_SOCKETS_MAX ||
      rn_sys_memfd_check(RN_RELAY_FD_MEMORY, &bytes) != RN_OK ||
      bytes < rn_relay_footprint(r->lcore_count) ||
      rn_sys_map(RN_RELAY_FD_MEMORY, bytes, &map) != RN_OK)
    return false;
  r->page = map;
  for (uint32_t i = 0; i < r->lcore_count; i++)
    r->bells[i] = RN_RELAY_FD_LCORE(i);
  for (uint32_t i = 0; i < r->socket_count; i++)
    r->sockets[i] = RN_RELAY_FD_LCORE(r->lcore_count + i);
  return rn_relay_init(r);
}

static void relay_turn(struct rn_relay *r) {
  struct pollfd fds[1 + RN_RELAY_SOCKETS_MAX] = { { .fd = RN_RELAY_FD_BELL, .events = POLLIN } };
  const struct timespec at_once = { 0 };
  bool quiet = true;
  for (uint32_t i = 0; i < r->socket_count; i++)
    fds[1 + i] = (struct pollfd){ .fd = r->sockets[i], .events = POLLIN };
  for (uint32_t i = 0; i < r->lcore_count && quiet; i++)
    quiet = rn_ring_sleep(&r->lcores[i].rx);
  (void)ppoll(fds, 1 + r->socket_count, quiet ? NULL : &at_once, NULL);
  for (uint32_t i = 0; i < r->lcore_count; i++)
    rn_ring_awake(&r->lcores[i].rx);
  for (uint32_t i = 0; i < r->socket_count; i++) {
    if (fds[1 + i].revents != 0)
      rn_relay_inwards(r, r->sockets[i]);
  }
  rn_relay_outwards(r);
  if (fds[0].revents != 0)
    (void)rn_sys_event_clear(RN_RELAY_FD_BELL);
}

int main(int argc, char **argv) {
  static struct rn_relay relay;
  rn_log_init("rpcnet-relay", RN_LOG_INFO);
  rn_sys_name_process("rpcnet-relay");
  if (argc < 3 || !take_descriptors(&relay, argv[1], argv[2])) {
    rn_error("this program carries calls from a node's own machine. rpcnetd starts it");
    return 2;
  }
  (void)signal(SIGINT, SIG_IGN); /* Ctrl-C reaches all processes of the node; rpcnetd acts on it */
  if (rn_sys_not_dumpable() != RN_OK) {
    rn_error("cannot hide its memory from other processes: " RN_SYS_PRCTL_FAILS, strerror(errno));
    return EXIT_FAILURE;
  }
  const size_t count = sizeof(calls) / sizeof(calls[0]);
  const int err = argc == 3 ? rn_sys_seccomp(calls, count, RN_SYS_DENY_EPERM) : RN_OK;
  if (err != RN_OK) {
    rn_error("no seccomp filter: %s. " RN_SYS_OR_NO_SANDBOX, rn_sys_seccomp_why(err));
    return EXIT_FAILURE;
  }
  for (;;)
    relay_turn(&relay);
}
