/* tests/sim/bad_day/day.h: what a seed draws for the test of a bad day: users, and one trouble that
 * later ends. Times count from the moment at which the cluster is ready. */
#pragma once
#include "../harmless/plan.h"

#define DAY_MS         70000U /* in which calls are made */
#define DAY_TROUBLE_MS 10000U /* when the trouble begins */
#define DAY_WORKERS    6U     /* beside a canary; else there are two or three */
#define DAY_PROCESSES  4U
#define DAY_FLOWS      6U
#define DAY_TRIES      3U
#define DAY_BATCH      4U
#define DAY_RESTART_MS 1000U  /* of a process or a node */
#define DAY_DEFAULT_MS 30000U /* the client library's deadline */
#define DAY_OVERLOADS  36U
#define DAY_GOSSIP_MS  5000U  /* after which a director lists a new method */
#define DAY_DRAIN_MS   33000U /* of a node that a subscription holds up, with its announcement */
#define DAY_WATCH      "Job.front.watch"
#define DAY_SLOWER     4U
/* The calls in progress that a client and a gateway allow by default. */
#define DAY_CLIENT_CALLS  4096U
#define DAY_GATEWAY_CALLS 16384U

/* The only method of FRONT calls the marked method of BACK. */
enum day_service { SERVICE_BACK, SERVICE_SIDE, SERVICE_FRONT, SERVICE_COUNT };
/* METHOD_NEW is a stream that a rollout adds. Its users look it up in the director's list before
 * each call, as a new gateway does for gRPC. */
enum day_method {
  METHOD_PLAIN,
  METHOD_MARKED,
  METHOD_STREAM,
  METHOD_BATCH,
  METHOD_NEW,
  METHOD_COUNT
};
enum day_patience { PATIENCE_DEFAULT, PATIENCE_SHORT, PATIENCE_HANGS_UP };

/* The calls of one kind of user. No two flows have the same slots. */
struct day_flow {
  enum day_service service;
  enum day_method method;
  uint32_t host;
  enum plan_path path;
  enum day_patience patience;
  uint32_t patience_ms, tries;
  double load; /* as a share of the method's capacity */
};

enum day_trouble {
  TROUBLE_FAILS,
  TROUBLE_FAILS_LATE, /* at the end of its job; a stream has sent an item by then */
  TROUBLE_HANGS,
  TROUBLE_SLOWS,
  TROUBLE_CRASHES, /* at each call */
  TROUBLE_VANISHES,
  TROUBLE_SURGE,   /* of the first flow */
  TROUBLE_RESTART, /* of a worker, or with SCOPE_SERVICE of the first director */
  /* The workers get, one by one, a version whose plain and marked methods have swapped their marks,
   * and that has METHOD_NEW.
   * The last one's machine vanishes before its turn. Or only the first gets it, as a canary. */
  TROUBLE_ROLLOUT,
  TROUBLE_COUNT
};
/* The first process of the last worker, all of that worker's, or all of the service. */
enum day_scope { SCOPE_PROCESS, SCOPE_WORKER, SCOPE_SERVICE };

struct day_call {
  uint32_t flow, at_ms;
};

struct day {
  struct plan plan; /* only its seed and hosts. The last host makes the calls of FRONT's handlers */
  uint32_t directors, workers;
  struct {
    uint32_t processes, slots, job_ms; /* on each worker; of each method in each process */
  } services[SERVICE_COUNT];
  struct day_flow flows[DAY_FLOWS + 1];
  uint32_t flow_count;

  enum day_trouble trouble;
  enum day_scope scope;
  enum day_service troubled;
  uint32_t trouble_end_ms;
  double surge; /* the load meanwhile */
  bool is_overload, has_canary;
  bool has_subscription; /* the last host opens a stream of DAY_WATCH, which never ends */
  bool has_crowd;        /* the first flow makes enough calls to fill the client that it shares */
  uint32_t idle_methods; /* that the troubled service has besides, and nobody calls */
  bool has_older_node;   /* it need not cope as well with the trouble */

  struct day_call *calls; /* in the order of their times */
  uint32_t call_count;
};

/* One try of a call, or the child of such a try. */
struct try {
  uint32_t runs, unmarked_runs;
  bool has_ended, may_have_run;
  int code; /* enum rpcnet_code */
  char text[160];
};

/* The tries of call i begin at try_number(i, 0). The child of a try has the next number. */
static inline uint32_t try_number(uint32_t call, uint32_t try) {
  return 2 * (call * DAY_TRIES + try);
}

/* day.c */
void day_draw(struct day *d, uint64_t seed);
/* One flow overloads eight slots. seed: from 1 to DAY_OVERLOADS. */
void day_overload(struct day *d, uint64_t seed);
const char *day_trouble_name(enum day_trouble trouble);
const char *day_patience_name(enum day_patience patience);
void day_print(const struct day *d);
const char *day_method_name(enum day_service service, enum day_method method);
/* Whether the trouble strikes this process, whenever it lasts. */
bool day_strikes(const struct day *d, enum day_service service, uint32_t worker, uint32_t process);
/* Whether the trouble touches the flow's method, one that it calls, or one in its process. */
bool day_touches(const struct day *d, const struct day_flow *f);
/* When the rollout reaches a worker; 0: never. */
uint32_t day_rollout_ms(const struct day *d, uint32_t worker);

/* The service whose slots a flow uses. */
static inline enum day_service day_service_of(const struct day_flow *f) {
  return f->service == SERVICE_FRONT ? SERVICE_BACK : f->service;
}
static inline uint32_t day_slots(const struct day *d, enum day_service s, enum day_method m) {
  return m == METHOD_BATCH ? DAY_BATCH : d->services[s].slots;
}
static inline bool day_streams(enum day_method m) { return m == METHOD_STREAM || m == METHOD_NEW; }
static inline bool day_loses_machine(const struct day *d) {
  return (d->trouble == TROUBLE_ROLLOUT && !d->has_canary) ||
         (d->trouble == TROUBLE_VANISHES && d->scope == SCOPE_WORKER);
}

/* oracle.c: plays the day with an ideal central queue, and says for each call whether it succeeds.
 * The caller frees the array. */
bool *oracle_play(const struct day *d);

/* judge.c: prints each rule that the tries break. True: there is none. */
bool day_judge(const struct day *d, const struct try *tries);
