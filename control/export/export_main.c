/* control/export/export_main.c: rpcnet-export, which sends a node's spans to an OpenTelemetry
 * collector (control/shared/export_msg.h).
 *
 *   rpcnet-export URL CA TIMEOUT_MS SERVICE NODE [--no-sandbox]
 *
 * Settings without a key in the configuration come from OpenTelemetry's environment variables. */
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "control/export/sender.h"
#include "control/shared/lookup_calls.h"
#include "control/config/otel_env.h"
#include "sys/channel.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "sys/process.h"
#include "util/err.h"

#define ARGS           6
#define TURN_MESSAGES  64u
#define EXIT_BAD_USAGE 2

/* What libcurl needs beyond the lookup of a name. */
static const struct rn_sys_call curl_calls[] = {
  RN_SYS_CALLS_FOR_THREADS,
  RN_SYS_CALL(exit, "libcurl looks up names in a thread"),
  RN_SYS_CALL(madvise, "the stack of that thread"),
  RN_SYS_CALL(eventfd2, "that thread wakes the main one"),
  RN_SYS_CALL(pipe2, "the same"),
  RN_SYS_CALL_IF(socketpair, 0, AF_UNIX, "the same"),
  RN_SYS_CALL(rt_sigaction, "the C library prepares for threads"),
  RN_SYS_CALL(getpeername, "the address of the collector"),
  RN_SYS_CALL(shutdown, "a connection ends"),
  RN_SYS_CALL_IF(openat, 2, O_RDONLY, "trust anchors, our certificate and its key"),
};

static void enter_sandbox(void) {
  struct rn_sys_call
      all[(sizeof(rn_lookup_calls) + sizeof(curl_calls)) / sizeof(struct rn_sys_call)];
  memcpy(mempcpy(all, rn_lookup_calls, sizeof(rn_lookup_calls)), curl_calls, sizeof(curl_calls));
  (void)rn_sys_seccomp_or_log(all, sizeof(all) / sizeof(all[0]));
}

/* Takes the records that wait in the channel. False: control sends no more. */
static bool take_records(struct rn_sender *s) {
  static uint8_t message[RN_EXPORT_MSG_MAX];
  for (uint32_t i = 0; i < TURN_MESSAGES; i++) {
    size_t len = 0, fd_count = 0;
    struct rn_record_view record;
    const int err =
        rn_sys_recv(RN_EXPORT_FD_CHANNEL, message, sizeof(message), &len, NULL, &fd_count);
    if (err != RN_OK)
      return err == RN_ERR_AGAIN;
    for (size_t at = 0; rn_record_get(message + at, len - at, &record); at += record.bytes)
      rn_sender_add(s, &record);
  }
  return true;
}

static void serve(struct rn_sender *s) {
  const struct rn_export_report *now = rn_sender_report(s);
  struct rn_export_report told = { 0 };
  while (take_records(s)) {
    if (memcmp(now, &told, sizeof(told)) != 0 &&
        rn_sys_send(RN_EXPORT_FD_CHANNEL, now, sizeof(*now), NULL, 0) == RN_OK)
      told = *now;
    (void)rn_sender_work(s, RN_EXPORT_FD_CHANNEL);
  }
  const uint64_t end_ns = rn_sys_now_ns() + RN_EXPORT_END_MS * RN_NS_PER_MS;
  while (rn_sender_work(s, -1) && rn_sys_now_ns() < end_ns)
    continue;
  (void)rn_sys_send(RN_EXPORT_FD_CHANNEL, now, sizeof(*now), NULL, 0);
}

int main(int argc, char **argv) {
  const bool sandbox = argc == ARGS;
  const char *why = NULL;
  rn_log_init("rpcnet-export", RN_LOG_INFO);
  rn_sys_name_process("rpcnet-export");
  if ((!sandbox && (argc != ARGS + 1 || strcmp(argv[ARGS], "--no-sandbox") != 0)) ||
      fcntl(RN_EXPORT_FD_CHANNEL, F_GETFD) < 0) {
    rn_error("this program sends a node's spans to a collector. rpcnetd starts it");
    return EXIT_BAD_USAGE;
  }
  const struct rn_sender_config cfg = {
    .url = argv[1],
    .ca = argv[2],
    .cert = rn_otel_get(RN_OTEL_EXPORTER("CLIENT_CERTIFICATE")),
    .key = rn_otel_get(RN_OTEL_EXPORTER("CLIENT_KEY")),
    .headers = rn_otel_get(RN_OTEL_EXPORTER("HEADERS")),
    .timeout_ms = (uint32_t)strtoul(argv[3], NULL, 10),
    .resource = { .service = argv[4],
                  .node = argv[5],
                  .attributes = rn_otel_get("OTEL_RESOURCE_ATTRIBUTES") },
  };
  struct rn_sender *s = rn_sender_new(&cfg, &why);
  if (s == NULL) {
    rn_error("tracing.endpoint %s: %s", cfg.url, why);
    return EXIT_FAILURE;
  }
  signal(SIGINT, SIG_IGN); /* Ctrl-C reaches all processes of the node; rpcnetd acts on it */
  signal(SIGPIPE, SIG_IGN);
  if (sandbox)
    enter_sandbox();
  serve(s);
  rn_sender_free(s);
  return EXIT_SUCCESS;
}
