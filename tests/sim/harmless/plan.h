/* tests/sim/harmless/plan.h: what a seed draws for the test of the harmless caller, and which of
 * its calls must succeed. The simulation and the run with real processes play the same plans.
 *
 * Times count from the moment at which the cluster is ready. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#define PLAN_HOSTS         16u
#define PLAN_CALLERS       8u
#define PLAN_EVENTS        8u
#define PLAN_BURSTS        64u
#define PLAN_MESSAGE_BYTES (4u << 20)
#define PLAN_SECONDS       120u /* of the plans that the simulation draws */
#define PLAN_DIRECTORS     (-1) /* as a server: all directors */

enum plan_role { ROLE_DIRECTOR, ROLE_WORKER, ROLE_GATEWAY, ROLE_CLIENT };

struct plan_host {
  enum plan_role role;
  uint32_t lcores;
  bool spreads; /* its card spreads flows over the lcores; else the first gets all */
  uint32_t slots, slowness_pct;   /* of a worker's service */
  int server;                     /* of a gateway: a worker's host, or PLAN_DIRECTORS */
  uint32_t delay_us, bytes_per_s; /* of its link, in each direction */
};

enum plan_path { PATH_DIRECT, PATH_FORWARDED, PATH_CLUSTER, PATH_GATEWAY };
enum plan_manner { MANNER_HARMLESS, MANNER_HASTY, MANNER_KILLED, MANNER_GREEDY, MANNER_DEAF };

struct plan_caller {
  uint32_t host; /* the users of the gateway have its host */
  enum plan_path path;
  int server; /* as for a gateway */
  enum plan_manner manner;
};

enum plan_event_kind {
  EVENT_REDEPLOY, /* the service gets SIGTERM, and its successor attaches for_ms later */
  EVENT_CRASH,    /* the same with SIGKILL */
  EVENT_ADD,      /* the worker starts only now */
  EVENT_RESTART,  /* the node drains, and starts again for_ms after it has ended */
  EVENT_RELOAD,
  EVENT_CONTROL, /* rpcnet-control is killed, and is back for_ms later */
  EVENT_OUTAGE,  /* the host's link is down for for_ms */
  EVENT_KILL,    /* the target is a caller, which gets SIGKILL */
};

struct plan_event {
  enum plan_event_kind kind;
  uint32_t target; /* a host */
  uint32_t at_ms, for_ms;
};

enum plan_kind { KIND_UNARY, KIND_IDEMPOTENT, KIND_STREAM };

enum plan_verdict {
  VERDICT_MUST,
  /* A unary call that is not idempotent may be sent to a node that is cut off, while a second node
   * answers. It may then fail as UNAVAILABLE and "may have run", unless a handler had begun it by
   * begun_by_ms. */
  VERDICT_BEGUN,
  VERDICT_MAY,
};

struct plan_messages {
  uint32_t count, bytes, gap_ms;
};

/* Equal calls that start together. The caller sends `up`. The handler then works, and sends
 * `down`. */
struct plan_burst {
  uint32_t first, count; /* the numbers of its calls */
  uint32_t caller;
  enum plan_kind kind;
  bool takes_slot; /* otherwise its method declares no concurrency */
  bool echoes;     /* the handler also responds to each item at once, with down.bytes */
  uint32_t at_ms, work_ms;
  struct plan_messages up, down;
  uint32_t read_pause_ms, read_gap_ms; /* before the first item, and between the others */
  uint32_t deadline_ms;                /* 0: none */

  uint32_t reference_ms; /* the longest that one of the calls takes in the reference queue */
  enum plan_verdict verdict;
  uint32_t begun_by_ms;
};

struct plan {
  uint64_t seed;
  bool has_apps_tags; /* workers have their role in apps.tags, not in cluster.tags */
  uint32_t host_count, caller_count, event_count, burst_count, call_count;
  struct plan_host hosts[PLAN_HOSTS]; /* in the order of their roles */
  struct plan_caller callers[PLAN_CALLERS];
  struct plan_event events[PLAN_EVENTS];
  struct plan_burst bursts[PLAN_BURSTS];
};

/* plan.c: draws a plan with its verdicts. `seconds` bounds starts, pauses and the work of each
 * burst. The deadlines of harmless callers are `slack` times as long as their verdicts assume. */
void plan_draw(struct plan *p, uint64_t seed, uint32_t seconds, uint32_t slack);

/* reference.c: sets reference_ms of each burst, and the verdict that it has with time to spare. */
void plan_judge(struct plan *p);

/* Gives the first director and the first worker 64 lcores, which all get clients. */
static inline void plan_widen(struct plan *p) {
  for (struct plan_host *h = p->hosts; h < p->hosts + p->host_count; h++) {
    if (h->role <= ROLE_WORKER && (h == p->hosts || h[-1].role != h->role)) {
      h->lcores = 64;
      h->spreads = true;
    }
  }
}

/* plan_text.c: prints a line for the plan, and for each host, caller, event and burst. */
void plan_print(const struct plan *p);
const char *plan_method(enum plan_kind kind, bool takes_slot);
const char *plan_path_name(enum plan_path path);

/* The items, or the one response, that the caller gets for each call. */
static inline uint32_t plan_responses(const struct plan_burst *b) {
  return b->down.count + (b->echoes ? b->up.count : 0);
}

static inline double plan_pauses_ms(const struct plan_burst *b) {
  return (b->up.count - 1.0) * b->up.gap_ms + (b->down.count - 1.0) * b->down.gap_ms +
         b->read_pause_ms + (double)b->down.count * b->read_gap_ms;
}

static inline double plan_call_bytes(const struct plan_burst *b) {
  return (double)b->up.count * b->up.bytes + (double)plan_responses(b) * b->down.bytes;
}
