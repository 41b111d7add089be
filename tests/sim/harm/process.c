/* tests/sim/harm/process.c: a process on librpcnet-app. A job that has begun notices no
 * cancellation. */
#include <rpcnet/app.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "app/worker.h"
#include "play.h"

struct job {
  struct rn_list node;
  struct rpcnet_call *call;
  uint32_t number;
  bool streams, fails;
  uint64_t due_ns; /* 0: it waits in the process's own queue */
};

static void add_job(struct rpcnet_call *c, bool streams) {
  struct harm_process *p = rpcnet_call_user(c);
  struct job *j = must_alloc(sizeof(*j));
  *j = (struct job){ .call = c,
                     .number = (uint32_t)strtoul(rpcnet_call_metadata(c, HARM_KEY, NULL), NULL, 10),
                     .streams = streams };
  rn_list_push_back(&p->jobs, &j->node);
}

static void on_request(struct rpcnet_call *c, const void *params, size_t len) {
  (void)params, (void)len;
  add_job(c, false);
}

static void on_open(struct rpcnet_call *c) { add_job(c, true); }
static void on_event(struct rpcnet_call *c) { (void)c; }

static uint32_t *running_of(struct harm_process *p, const struct job *j) {
  return &p->running[workload_pool(p->stage->w, p->stage->calls->of[j->number].user)];
}

/* The last byte of an IPv4 address with a port. */
static uint32_t machine_of(const char *address) {
  const char *dot = strrchr(address, '.');
  return dot != NULL ? (uint32_t)strtoul(dot + 1, NULL, 10) : 0;
}

static void begin(struct harm_process *p, struct job *j) {
  const struct workload *w = p->stage->w;
  const struct harm_call *c = &p->stage->calls->of[j->number];
  const bool is_struck = workload_is_broken(w, p->idx, harm_now_ms());
  const bool hangs = is_struck && w->trouble == HARM_HANGS;
  struct harm_fate *f = &p->stage->record->of[j->number];
  machine_trace("call %u of user %u begins in process %u", j->number, c->user, p->idx);
  must(f->begun_ms != HARM_NEVER, "a call runs twice, though no method is idempotent");
  ++*running_of(p, j);
  f->begun_ms = harm_now_ms();
  f->freed_ms = HARM_NEVER;
  f->process = p->idx;
  f->peer = machine_of(rpcnet_call_caller_address(j->call));
  f->was_struck = is_struck;
  j->fails = (c->is_bad || is_struck) && !hangs;
  j->due_ns = (hangs ? machine_time_ns(w->trouble_at_ms + w->trouble_ms) : machine_now_ns) +
              (j->fails ? 0 : c->job_ms * RN_NS_PER_MS);
  p->crashes |= is_struck && w->trouble == HARM_CRASHES;
}

static void drop(struct harm_process *p, struct job *j) {
  if (j->due_ns != 0) {
    --*running_of(p, j);
    p->stage->record->of[j->number].freed_ms = harm_now_ms();
  }
  rn_list_remove(&j->node);
}

static void finish(struct harm_process *p, struct job *j) {
  if (j->fails || j->due_ns == 0)
    rpcnet_call_fail(j->call, RPCNET_CODE_INTERNAL, "the handler has failed");
  else if (j->streams)
    rpcnet_call_end(j->call);
  else
    rpcnet_call_reply(j->call, "done", 4);
  drop(p, j);
}

static void start(struct harm_process *p, const char *socket) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .open = on_open,
                                                      .end = on_event, .cancel = on_event };
  static uint32_t starts; /* the processes share this one, but not their slots */
  const struct workload *w = p->stage->w;
  const struct rpcnet_app_options options = { RPCNET_SIZE(options), .drain_ms = w->drain_ms,
                                              .user = p };
  p->app = rpcnet_app_open(socket, &options);
  rn_list_init(&p->jobs);
  starts++;
  for (struct harm_user u = { 0 }; u.method < 2; u.method++) {
    char group[32];
    (void)snprintf(group, sizeof(group), "%u.%u", starts, w->own_slots != 0 ? u.method : 0);
    for (u.streams = 0; u.streams < 2; u.streams++) {
      if (w->hides_slots == 0)
        (void)rpcnet_app_concurrency(p->app, harm_method(&u), w->slots, group);
      if (u.streams != 0)
        (void)rpcnet_app_stream(p->app, harm_method(&u), &events);
      else
        (void)rpcnet_app_unary(p->app, harm_method(&u), on_request);
    }
  }
  must(rpcnet_app_fd(p->app) < 0, rpcnet_app_error(p->app));
}

static void end(struct harm_process *p) {
  machine_trace("process %u ends", p->idx);
  for (struct rn_list *at = p->jobs.next, *next = NULL; at != &p->jobs; at = next) {
    struct job *j = RN_LIST_ENTRY(at, struct job, node);
    next = at->next;
    p->stage->record->of[j->number].was_struck |= p->crashes;
    p->stage->record->of[j->number].was_cut = !p->crashes;
    drop(p, j);
  }
  if (p->crashes) /* or the library would say that it leaves in order */
    (void)shutdown(p->app->workers[0].sock, SHUT_WR);
  rpcnet_app_close(p->app);
  for (uint32_t tick = (p->cut_ns != 0 ? p->left_ms : harm_now_ms()) / HARM_TICK_MS;
       tick <= (harm_now_ms() + HARM_RESTART_MS) / HARM_TICK_MS && tick < HARM_TICKS; tick++)
    p->stage->record->was_away[p->idx][tick] = true;
  p->app = NULL;
  p->crashes = false;
  p->cut_ns = 0;
  p->start_ns = machine_now_ns + HARM_RESTART_MS * RN_NS_PER_MS;
}

static void drain_if_due(struct harm_process *p) {
  const struct workload *w = p->stage->w;
  if (p->has_restarted || !workload_strikes(w, p->idx) ||
      (w->trouble != HARM_REDEPLOY && w->trouble != HARM_BAD_VERSION) ||
      !machine_reached(
          machine_time_ns(w->trouble_at_ms + (w->trouble == HARM_REDEPLOY ? 0 : w->trouble_ms))))
    return;
  machine_trace("process %u gets SIGTERM", p->idx);
  p->has_restarted = true;
  p->left_ms = harm_now_ms();
  p->cut_ns = machine_now_ns + w->drain_ms * RN_NS_PER_MS;
  rpcnet_app_drain(p->app);
}

bool harm_process_run(struct harm_process *p, const char *socket) {
  if (p->app == NULL && (!machine_reached(p->start_ns) || socket == NULL))
    return false;
  if (p->app == NULL)
    start(p, socket);
  drain_if_due(p);
  bool has_worked = machine_is_readable(rpcnet_app_fd(p->app));
  bool has_ended = has_worked && rpcnet_app_process(p->app, 0) == RPCNET_CLOSED;
  for (struct rn_list *at = p->jobs.next, *next = NULL; at != &p->jobs && !has_ended; at = next) {
    struct job *j = RN_LIST_ENTRY(at, struct job, node);
    const bool has_slot = *running_of(p, j) < p->stage->w->slots;
    const bool is_given_up = p->stage->record->of[j->number].ended_ms != HARM_NEVER;
    next = at->next;
    if (j->due_ns == 0 && has_slot && !is_given_up)
      begin(p, j);
    has_ended = p->crashes;
    if (!has_ended && (j->due_ns != 0 ? machine_reached(j->due_ns) : has_slot)) {
      finish(p, j);
      has_worked = true;
    }
  }
  if (!has_ended && (p->cut_ns == 0 || !machine_reached(p->cut_ns)))
    return has_worked;
  end(p);
  return true;
}
