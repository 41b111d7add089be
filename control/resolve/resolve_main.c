/* control/resolve/resolve_main.c: rpcnet-resolve, which looks up host names for rpcnet-control
 * (control/shared/resolve_msg.h). */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "control/shared/lookup_calls.h"
#include "control/shared/resolve_msg.h"
#include "sys/channel.h"
#include "sys/log.h"
#include "sys/process.h"
#include "sys/resolve.h"
#include "sys/seccomp.h"
#include "util/err.h"

#define FOUND_MAX 1024u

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
  const struct rn_sys_calls allowed = RN_SYS_CALLS(rn_lookup_calls);
  if (sandbox)
    (void)rn_sys_seccomp_or_log(allowed.calls, allowed.count);
  while (serve(RN_RESOLVE_FD_CHANNEL))
    continue;
  return EXIT_SUCCESS;
}
