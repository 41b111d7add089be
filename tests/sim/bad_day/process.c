/* tests/sim/bad_day/process.c: a process on librpcnet-app. Its handlers notice no cancellation, and
 * it gathers batches as the Python package does. */
#include <rpcnet/app.h>
#include <stdio.h>
#include <stdlib.h>

#include "play.h"

#define GATHER_NS (5 * RN_NS_PER_MS)

struct job {
  struct rn_list node;
  struct rpcnet_call *call;
  enum day_method method;
  uint64_t due_ns;
  bool fails;
  struct child child; /* of FRONT */
};

static bool is_struck(const struct process *p, enum day_trouble trouble) {
  const struct day *d = p->stage->day;
  return d->trouble == trouble && day_strikes(d, p->service, p->worker, p->idx) &&
         machine_now_ns >= machine_time_ns(DAY_TROUBLE_MS) &&
         machine_now_ns < machine_time_ns(d->trouble_end_ms);
}

static bool is_marked(const struct process *p, enum day_method method) {
  return p->service != SERVICE_FRONT &&
         method == (p->has_swapped_marks ? METHOD_PLAIN : METHOD_MARKED);
}

static uint32_t number_of(struct rpcnet_call *c) {
  return (uint32_t)strtoul(rpcnet_call_metadata(c, TRY_KEY, NULL), NULL, 10);
}

static void begin(struct process *p, struct job *j) {
  const struct day *d = p->stage->day;
  struct try *t = &p->stage->tries[number_of(j->call)];
  const uint64_t job_ns = d->services[p->service].job_ms * RN_NS_PER_MS;
  machine_trace("try %u runs in process %u", number_of(j->call), p->idx);
  t->runs++;
  t->unmarked_runs += !is_marked(p, j->method);
  j->fails = is_struck(p, TROUBLE_FAILS) || is_struck(p, TROUBLE_FAILS_LATE);
  j->due_ns = machine_now_ns + job_ns * (is_struck(p, TROUBLE_SLOWS) ? DAY_SLOWER : 1);
  if (is_struck(p, TROUBLE_FAILS) || is_struck(p, TROUBLE_CRASHES))
    j->due_ns = machine_now_ns;
  else if (is_struck(p, TROUBLE_HANGS))
    j->due_ns = machine_time_ns(d->trouble_end_ms);
  else if (j->method == METHOD_STREAM)
    (void)rpcnet_call_send(j->call, "first", 5);
  rn_list_push_back(&p->jobs, &j->node);
}

static struct job *job_new(struct rpcnet_call *c, enum day_method method) {
  struct job *j = must_alloc(sizeof(*j));
  *j = (struct job){ .call = c, .method = method };
  return j;
}

static void on_plain(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params, (void)len;
  begin(rpcnet_call_user(c), job_new(c, METHOD_PLAIN));
}

static void on_marked(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params, (void)len;
  begin(rpcnet_call_user(c), job_new(c, METHOD_MARKED));
}

static void on_open(struct rpcnet_call *c) {
  begin(rpcnet_call_user(c), job_new(c, METHOD_STREAM));
}
static void on_event(struct rpcnet_call *c) { (void)c; }

static void on_watch(struct rpcnet_call *c) { (void)rpcnet_call_send(c, "first", 5); }
static void on_unwatch(struct rpcnet_call *c) { rpcnet_call_end(c); }

static void on_batched(struct rpcnet_call *c, const void *params, size_t len) {
  struct process *p = rpcnet_call_user(c);
  (void)params, (void)len;
  rn_list_push_back(&p->gathered, &job_new(c, METHOD_BATCH)->node);
  if (p->gathered_count++ == 0 && !p->runs_batch)
    p->batch_ns = machine_now_ns + GATHER_NS;
}

static void on_order(struct rpcnet_call *c, const void *params, size_t len) {
  struct process *p = rpcnet_call_user(c);
  struct job *j = job_new(c, METHOD_PLAIN);
  (void)params, (void)len;
  begin(p, j);
  j->child = (struct child){ .number = number_of(c) + 1,
                             .parent = rpcnet_call_parent(c),
                             .machine = machine_running };
  rn_list_push_back(&p->stage->children, &j->child.node);
  machines[p->stage->day->plan.host_count - 1].due_ns = machine_now_ns;
}

static bool run_batch(struct process *p) {
  if (p->runs_batch && machine_reached(p->batch_ns)) {
    p->runs_batch = false;
    p->batch_ns += GATHER_NS;
  }
  if (p->runs_batch || p->gathered_count == 0 ||
      (p->gathered_count < DAY_BATCH && !machine_reached(p->batch_ns)))
    return false;
  struct job *j = NULL;
  uint32_t count = 0;
  for (; count < DAY_BATCH && count < p->gathered_count; count++) {
    j = RN_LIST_ENTRY(p->gathered.next, struct job, node);
    rn_list_remove(&j->node);
    begin(p, j);
  }
  (void)rpcnet_call_occupy(j->call, 1 + DAY_BATCH - count);
  p->gathered_count -= count;
  p->runs_batch = true;
  p->batch_ns = j->due_ns;
  return true;
}

static bool is_due(const struct process *p, struct job *j) {
  if (p->service != SERVICE_FRONT)
    return machine_reached(j->due_ns);
  j->fails = p->stage->tries[j->child.number].code != RPCNET_CODE_OK;
  return p->stage->tries[j->child.number].has_ended;
}

static void respond(const struct process *p, struct job *j) {
  if (j->fails)
    rpcnet_call_fail(j->call, RPCNET_CODE_INTERNAL,
                     p->service == SERVICE_FRONT ? p->stage->tries[j->child.number].text
                                                 : "the device is lost");
  else if (j->method == METHOD_STREAM)
    rpcnet_call_end(j->call);
  else
    rpcnet_call_reply(j->call, "done", 4);
}

static void serve_methods(const struct process *p) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = on_open,
                                                      .end = on_event, .cancel = on_event };
  static uint32_t groups; /* the processes share this one, but not their slots */
  const struct day *d = p->stage->day;
  for (uint32_t i = 0; p->service == d->troubled && i < d->idle_methods; i++) {
    char name[32];
    (void)snprintf(name, sizeof(name), "Job.idle.%u", d->trouble_end_ms + i);
    (void)rpcnet_app_unary(p->app, name, on_plain);
  }
  for (enum day_method m = METHOD_PLAIN; m < (p->has_swapped_marks ? METHOD_COUNT : METHOD_NEW);
       m++) {
    const char *name = day_method_name(p->service, m);
    char group[16];
    (void)snprintf(group, sizeof(group), "%u", groups++);
    (void)rpcnet_app_concurrency(p->app, name, day_slots(d, p->service, m), group);
    if (day_streams(m))
      (void)rpcnet_app_stream(p->app, name, &events);
    else if (is_marked(p, m))
      (void)rpcnet_app_idempotent(p->app, name, m == METHOD_PLAIN ? on_plain : on_marked);
    else
      (void)rpcnet_app_unary(p->app, name,
                             m == METHOD_BATCH   ? on_batched
                             : m == METHOD_PLAIN ? on_plain
                                                 : on_marked);
  }
}

static void serve_front(const struct process *p) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = on_watch,
                                                      .end = on_event, .cancel = on_unwatch };
  (void)rpcnet_app_unary(p->app, day_method_name(SERVICE_FRONT, METHOD_PLAIN), on_order);
  if (p->stage->day->has_subscription)
    (void)rpcnet_app_stream(p->app, DAY_WATCH, &events);
}

static void start(struct process *p, const char *socket) {
  const struct rpcnet_app_options options = { RPCNET_SIZE(options), .user = p };
  p->has_swapped_marks |= p->is_stopping;
  p->is_stopping = p->runs_batch = false;
  p->gathered_count = 0;
  rn_list_init(&p->jobs);
  rn_list_init(&p->gathered);
  p->app = rpcnet_app_open(socket, &options);
  if (p->service == SERVICE_FRONT)
    serve_front(p);
  else
    serve_methods(p);
  must(rpcnet_app_fd(p->app) < 0, rpcnet_app_error(p->app));
}

void process_kill(struct process *p, uint64_t start_ns) {
  rpcnet_app_close(p->app);
  p->app = NULL;
  p->start_ns = start_ns;
}

void process_roll_out(struct process *p) {
  p->is_stopping = true;
  if (p->app != NULL)
    rpcnet_app_stop(p->app);
}

bool process_run(struct process *p, const char *socket) {
  if (p->app == NULL && (!machine_reached(p->start_ns) || socket == NULL))
    return false;
  if (p->app == NULL)
    start(p, socket);
  bool has_worked = machine_is_readable(rpcnet_app_fd(p->app));
  const bool has_ended = has_worked && rpcnet_app_process(p->app, 0) == RPCNET_CLOSED;
  has_worked |= !has_ended && run_batch(p);
  if (has_ended || (is_struck(p, TROUBLE_CRASHES) && !rn_list_empty(&p->jobs) &&
                    RN_LIST_ENTRY(p->jobs.prev, struct job, node)->due_ns <= machine_now_ns)) {
    process_kill(p, machine_now_ns + DAY_RESTART_MS * RN_NS_PER_MS);
    return true;
  }
  for (struct rn_list *at = p->jobs.next, *next = NULL; at != &p->jobs; at = next) {
    struct job *j = RN_LIST_ENTRY(at, struct job, node);
    next = at->next;
    if (is_due(p, j)) {
      has_worked = true;
      respond(p, j);
      rn_list_remove(at);
      free(j);
    }
  }
  return has_worked;
}
