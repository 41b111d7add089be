/* tests/sim/harmless/machine.h: simulated machines, each with a link to one switch.
 *
 * machine.c replaces libc's clocks, timers and randomness for the whole process. Unix sockets,
 * eventfds and shared memory are real: they take no time, so a seed repeats exactly. */
#pragma once
#include <sys/select.h>

#include "harness/link.h"
#include "plan.h"
#include "quic/quic.h"
#include "sys/clock.h"
#include "util/list.h"

#define MACHINE_MTU    1500u
#define MACHINE_PORT   8080 /* of nodes */
#define MACHINE_BURST  32u
#define MACHINE_TIMERS 512u /* a process that crashes in a loop takes one each time */
#define MACHINE_FDS    4096U
#define NEVER          UINT64_MAX

struct machine {
  const struct plan_host *host;
  struct rn_addr addr;
  struct rn_quic_sink sink;
  struct net_link up, down;
  struct rn_list leaving, coming;       /* datagrams on these links */
  uint64_t due_ns;                      /* when its programs want to run next */
  uint64_t quiet_fds[MACHINE_FDS / 64]; /* known to be not readable, a bit for each */
  uint32_t timer_count;
  struct machine_timer {
    int fd, own_fd; /* the program's descriptor, and a copy that outlives it */
    uint64_t at_ns;
  } timers[MACHINE_TIMERS];
  /* Runs the other programs of the machine while one blocks in poll. May be NULL. */
  void (*meanwhile)(void *ctx);
  void *ctx;
};

extern struct machine machines[PLAN_HOSTS];
extern struct machine *machine_running;
extern uint64_t machine_now_ns;

/* Starts the clock, some seconds before the plan's time 0, and makes a machine for each host. */
void machines_start(const struct plan *p);
/* A time of the plan on that clock. */
uint64_t machine_time_ns(uint32_t plan_ms);
/* Advances the clock until a machine has work, and makes it the running one. NULL: until_ns came
 * first. */
struct machine *machines_next(uint64_t until_ns);

/* Takes up to MACHINE_BURST datagrams that have arrived. They are valid until the next call. */
size_t machine_receive(struct machine *m, const struct rn_dgram **out);
bool machine_has_datagram(const struct machine *m);
bool machine_is_readable(int fd);

/* Asks for a turn of the running machine at that time, or earlier. Each turn has to ask again. */
void machine_wake_at(uint64_t at_ns);
/* Whether the time has come. If not, asks for a turn then. */
bool machine_reached(uint64_t at_ns);

/* Appends "ADDRESS:PORT" of a plan's server to out; for PLAN_DIRECTORS, of each, with commas. */
void machine_server_text(int server, char *out, size_t cap);

/* Prints a line with the plan's time and the running machine, if machine_traces is set. */
__attribute__((format(printf, 1, 2))) void machine_trace(const char *format, ...);
extern bool machine_traces;

/* Both end the process if the set-up fails. err is 0 for success; the memory is zeroed. */
void must(int err, const char *what);
void *must_alloc(size_t bytes);
