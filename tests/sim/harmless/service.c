/* tests/sim/harmless/service.c */
#include "service.h"

#include <rpcnet/app.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "machine.h"

#define DRAIN_MS 3600000u

struct service {
  struct rpcnet_app *app; /* NULL: the process has ended */
  struct record *records;
  struct rn_list jobs;
};

struct job {
  struct rn_list node;
  struct rpcnet_call *call;
  const struct plan_burst *burst;
  uint64_t received_bytes;
  uint32_t sent;
  bool is_working; /* it has all its input */
  uint64_t due_ns; /* of its next message; NEVER: it waits for the caller */
};

static uint8_t payload[PLAN_MESSAGE_BYTES];

/* ---- handlers ---- */

static struct job *begin(struct rpcnet_call *c, uint32_t number) {
  struct service *s = rpcnet_call_user(c);
  struct record *r = &s->records[number];
  struct job *j = must_alloc(sizeof(*j));
  machine_trace("call %u begins", number);
  if (r->runs++ == 0)
    r->begun_ns = machine_now_ns;
  *j = (struct job){ .call = c, .burst = r->burst, .due_ns = NEVER };
  rn_list_push_back(&s->jobs, &j->node);
  rpcnet_call_set_state(c, j);
  return j;
}

static void on_end(struct rpcnet_call *c) {
  struct job *j = rpcnet_call_state(c);
  j->is_working = true;
  j->due_ns =
      machine_now_ns + j->burst->work_ms * RN_NS_PER_MS * machine_running->host->slowness_pct / 100;
}

/* A unary handler does not notice a cancellation. */
static void on_request(struct rpcnet_call *c, const void *params, size_t len) {
  uint32_t number;
  memcpy(&number, params, sizeof(number));
  begin(c, number)->received_bytes = len;
  on_end(c);
}

static void on_open(struct rpcnet_call *c) {
  begin(c, (uint32_t)strtoul(rpcnet_call_metadata(c, RECORD_KEY, NULL), NULL, 10));
}

static int on_item(struct rpcnet_call *c, const void *data, size_t len) {
  struct job *j = rpcnet_call_state(c);
  (void)data;
  if (j->burst->echoes && rpcnet_call_send(c, payload, j->burst->down.bytes) == RPCNET_AGAIN)
    return RPCNET_AGAIN;
  j->received_bytes += len;
  return RPCNET_OK;
}

static void on_writable(struct rpcnet_call *c) {
  struct job *j = rpcnet_call_state(c);
  if (j->is_working && j->due_ns == NEVER)
    j->due_ns = 0;
}

static void on_cancel(struct rpcnet_call *c) { ((struct job *)rpcnet_call_state(c))->due_ns = 0; }

/* Sends the job's next message. Returns whether the job is finished. */
static bool respond(struct job *j) {
  const struct plan_burst *b = j->burst;
  if (j->received_bytes != (uint64_t)b->up.count * b->up.bytes) {
    rpcnet_call_fail(j->call, RPCNET_CODE_DATA_LOSS, "the handler did not get what was sent");
    return true;
  }
  if (b->kind != KIND_STREAM) {
    rpcnet_call_reply(j->call, payload, b->down.bytes);
    return true;
  }
  const int status = rpcnet_call_send(j->call, payload, b->down.bytes);
  j->due_ns = status == RPCNET_OK ? machine_now_ns + b->down.gap_ms * RN_NS_PER_MS : NEVER;
  if (status == RPCNET_AGAIN || (status == RPCNET_OK && ++j->sent < b->down.count))
    return false;
  rpcnet_call_end(j->call);
  return true;
}

/* ---- the process ---- */

struct service *service_start(const char *socket, struct record *records) {
  static const struct rpcnet_stream_events events = {
    RPCNET_SIZE(events), .open = on_open,         .item = on_item,
    .end = on_end,       .writable = on_writable, .cancel = on_cancel
  };
  static uint32_t started;
  struct service *s = must_alloc(sizeof(*s));
  const struct rpcnet_app_options options = { RPCNET_SIZE(options), .drain_ms = DRAIN_MS,
                                              .user = s };
  char group[16]; /* the services share this process, but not their slots */
  snprintf(group, sizeof(group), "%u", started++);
  s->records = records;
  rn_list_init(&s->jobs);
  s->app = rpcnet_app_open(socket, &options);
  rpcnet_app_concurrency(s->app, "Job.*", machine_running->host->slots, group);
  for (int takes_slot = 0; takes_slot <= 1; takes_slot++) {
    rpcnet_app_unary(s->app, plan_method(KIND_UNARY, takes_slot), on_request);
    rpcnet_app_idempotent(s->app, plan_method(KIND_IDEMPOTENT, takes_slot), on_request);
    rpcnet_app_stream(s->app, plan_method(KIND_STREAM, takes_slot), &events);
  }
  must(rpcnet_app_fd(s->app) < 0, rpcnet_app_error(s->app));
  return s;
}

bool service_run(struct service *s) {
  if (s == NULL || s->app == NULL)
    return false;
  bool has_worked = machine_is_readable(rpcnet_app_fd(s->app));
  if (has_worked && rpcnet_app_process(s->app, 0) == RPCNET_CLOSED) {
    service_kill(s);
    return true;
  }
  for (struct rn_list *at = s->jobs.next, *next; at != &s->jobs; at = next) {
    struct job *j = RN_LIST_ENTRY(at, struct job, node);
    next = at->next;
    if (!machine_reached(j->due_ns))
      continue;
    has_worked = true;
    if (respond(j)) {
      rn_list_remove(at);
      free(j);
    }
  }
  return has_worked;
}

void service_terminate(struct service *s) { rpcnet_app_stop(s->app); }

void service_kill(struct service *s) {
  rpcnet_app_close(s->app);
  s->app = NULL;
}
