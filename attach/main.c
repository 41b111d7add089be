/* attach/main.c: rpcnet-attach makes a gRPC server a service of the local node. One thread runs the
 * loop of this file, which keeps the node attached exactly while the server takes calls.
 *
 *   node.h  <->  relay.h  <->  channel.h  <->  the gRPC server
 *                              server.h chooses the channel, and probe.h examines it */
#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "attach/node.h"
#include "sys/clock.h"
#include "sys/log.h"
#include "sys/stderr.h"

#define EVENTS_MOST 32
#define MAPPED_FROM (4 << 20) /* smaller buffers are reused without page faults */

struct program {
  struct rn_at_options options;
  struct rn_at_server server;
  struct rn_at_relay relay;
  struct rn_at_node node;
  uint64_t generation; /* of the server, when its methods were last compared */
  uint64_t tick_ns, attach_ns, drain_end_ns;
  bool has_served;
  char logged[RN_AT_TEXT_BYTES]; /* the server's last trouble */
};

static volatile sig_atomic_t is_stopping, has_work;

/* Without work, the loop may be waiting for the node or for a name server. */
static void on_signal(int number) {
  (void)number;
  if (!has_work)
    _exit(EXIT_SUCCESS);
  is_stopping = 1;
}

/* The same signal a second time ends the process. */
static void take_signals(void) {
  const struct sigaction action = { .sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND };
  (void)sigaction(SIGTERM, &action, NULL);
  (void)sigaction(SIGINT, &action, NULL);
  (void)signal(SIGPIPE, SIG_IGN);
  (void)signal(SIGUSR1, SIG_IGN); /* scripts that rotate logs send these */
  (void)signal(SIGUSR2, SIG_IGN);
}

static bool attach(struct program *p, uint64_t now_ns) {
  const struct rn_at_probe *probe = &p->server.probe;
  if (!rn_at_node_attach(&p->node, &probe->methods)) {
    p->attach_ns = now_ns + RN_NS_PER_S;
    return false;
  }
  has_work = 1;
  for (size_t i = 0; i < probe->services.count; i++) {
    if (!probe->services.of[i].is_described)
      rn_warn("reflection has no descriptor of %s, so it is left out", probe->services.of[i].name);
  }
  rn_info("attached: serves %zu method%s of %s", probe->methods.count,
          probe->methods.count == 1 ? "" : "s", p->options.server);
  p->has_served = true;
  p->logged[0] = '\0';
  return true;
}

/* False after an error at the start. Once it has served, the program outlasts all errors. */
static bool follow_server(struct program *p, uint64_t now_ns) {
  const struct rn_at_server *s = &p->server;
  if (s->verdict == RN_AT_UNFIT && !p->has_served) {
    rn_error("%s: %s", p->options.server, s->trouble);
    return false;
  }
  if (rn_at_server_is_down(s)) {
    if (strcmp(p->logged, s->trouble) != 0)
      rn_warn("%swaits for %s: %s", p->node.is_attached ? "detached: " : "", p->options.server,
              s->trouble);
    memcpy(p->logged, s->trouble, sizeof(p->logged));
    rn_at_node_detach(&p->node);
  }
  if (s->verdict != RN_AT_SERVING)
    return true;
  if (p->generation != s->generation && !rn_at_methods_equal(&p->node.methods, &s->probe.methods))
    rn_at_node_detach(&p->node);
  p->generation = s->generation;
  return p->node.is_attached || now_ns < p->attach_ns || attach(p, now_ns) || p->has_served;
}

/* False: the drain is over. */
static bool drain(struct program *p, uint64_t now_ns) {
  if (p->drain_end_ns == 0) {
    p->drain_end_ns = now_ns + p->options.drain_ns;
    rn_at_node_drain(&p->node);
    rn_info("drains; calls in progress: %zu. --drain-timeout limits the wait, and the same signal "
            "again ends it",
            p->relay.call_count);
  }
  return p->node.app_count > 0 && now_ns < p->drain_end_ns;
}

static void take_events(struct program *p, int timeout_ms) {
  struct epoll_event events[EVENTS_MOST];
  const int count = epoll_wait(p->node.epoll, events, EVENTS_MOST, timeout_ms);
  for (int i = 0; i < count; i++) {
    if (events[i].data.ptr != NULL)
      rn_at_channel_ready(events[i].data.ptr, events[i].events);
    else
      rn_at_node_process(&p->node);
  }
}

static bool run(struct program *p) {
  for (;;) {
    const uint64_t now_ns = rn_sys_now_ns();
    has_work = p->node.app_count > 0;
    if (now_ns >= p->tick_ns) {
      p->tick_ns = now_ns + RN_AT_TICK_MS * RN_NS_PER_MS;
      rn_at_server_tick(&p->server);
      rn_at_relay_tick(&p->relay);
      rn_at_node_tick(&p->node);
    }
    rn_at_server_step(&p->server);
    if (!is_stopping && !follow_server(p, now_ns))
      return false;
    if (is_stopping && !drain(p, now_ns))
      break;
    rn_at_relay_step(&p->relay);
    const bool is_due = rn_at_server_flush(&p->server) || rn_at_relay_is_due(&p->relay);
    take_events(p, is_due ? 0 : (int)((p->tick_ns - now_ns) / RN_NS_PER_MS) + 1);
  }
  if (p->node.app_count > 0)
    rn_error("ends with calls in progress: raise --drain-timeout to let them finish");
  return p->node.app_count == 0;
}

int main(int argc, char **argv) {
  static struct program p;
  rn_at_options_read(argc, argv, &p.options);
  rn_log_init("rpcnet-attach", p.options.log_level);
  rn_sys_stderr_own_terminal();
  mallopt(M_MMAP_THRESHOLD, MAPPED_FROM);
  mallopt(M_TRIM_THRESHOLD, 4 * MAPPED_FROM);
  const int epoll = epoll_create1(EPOLL_CLOEXEC);
  if (epoll < 0) {
    rn_error("cannot make an event loop: %s", strerror(errno));
    return EXIT_FAILURE;
  }
  p.node = (struct rn_at_node){ .options = &p.options, .relay = &p.relay, .epoll = epoll };
  rn_at_server_init(&p.server, &p.options, epoll);
  rn_at_relay_init(&p.relay, &p.server);
  take_signals();
  const bool good = run(&p);
  rn_at_node_close(&p.node);
  return good ? EXIT_SUCCESS : EXIT_FAILURE;
}
