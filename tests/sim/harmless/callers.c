/* tests/sim/harmless/callers.c */
#include "callers.h"

#include <rpcnet/cluster.h>
#include <stdio.h>
#include <string.h>

#include "machine.h"
#include "gateway/upstream.h"

#define GATEWAY_STREAM_BYTES (64u << 10)
#define GATEWAY_CALLS        16384u

struct call {
  struct rn_list node; /* in callers.streams */
  struct record *record;
  uint32_t number, sent, received;
  uint64_t unary; /* for rpcnet_client_cancel */
  struct rpcnet_stream *stream;
  uint64_t send_ns, read_ns; /* of its next items; NEVER: when the stream is ready */
};

struct callers {
  const struct plan *plan;
  struct record *records;
  struct rpcnet_client *client; /* NULL: before the first call */
  int fd;
  bool is_killed;
  struct rn_list streams;
  struct call calls[]; /* by their numbers */
};

static uint8_t payload[PLAN_MESSAGE_BYTES];

static void record_end(struct call *call, const struct rpcnet_answer *a) {
  struct record *r = call->record;
  r->ended_ns = machine_now_ns;
  r->code = a->code;
  r->may_have_run = a->may_have_run;
  if (a->code != RPCNET_CODE_OK) {
    snprintf(r->text, sizeof(r->text), "%.*s", (int)a->len, (const char *)a->data);
  } else if (call->received != plan_responses(r->burst)) {
    r->code = RPCNET_CODE_DATA_LOSS;
    snprintf(r->text, sizeof(r->text), "the caller did not get what was sent");
  }
  machine_trace("call %u ends with code %d %s", call->number, r->code, r->text);
}

static void on_done(void *user, const struct rpcnet_answer *a) {
  struct call *call = user;
  call->received = a->len == call->record->burst->down.bytes;
  record_end(call, a);
}

/* ---- streams ---- */

static void on_ready(void *user, struct rpcnet_stream *s) {
  struct call *call = user;
  (void)s;
  call->send_ns = call->send_ns == NEVER ? 0 : call->send_ns;
  call->read_ns = call->read_ns == NEVER ? 0 : call->read_ns;
}

static void send_items(struct call *call) {
  const struct plan_messages *up = &call->record->burst->up;
  while (call->sent < up->count && machine_reached(call->send_ns)) {
    const bool is_sent = rpcnet_stream_send(call->stream, payload, up->bytes, 0) == RPCNET_OK;
    call->send_ns = is_sent ? machine_now_ns + up->gap_ms * RN_NS_PER_MS : NEVER;
    if (is_sent && ++call->sent == up->count)
      rpcnet_stream_end(call->stream);
  }
}

static void read_items(struct call *call) {
  const struct plan_burst *b = call->record->burst;
  while (call->record->ended_ns == 0 && machine_reached(call->read_ns)) {
    struct rpcnet_answer *a = rpcnet_stream_next(call->stream, 0);
    call->read_ns = a != NULL ? machine_now_ns + b->read_gap_ms * RN_NS_PER_MS : NEVER;
    if (a != NULL && a->status == RPCNET_ANSWER_OK) {
      call->received += a->len == b->down.bytes && !a->failed_item;
    } else if (a != NULL) {
      record_end(call, a);
      rpcnet_stream_close(call->stream);
      rn_list_remove(&call->node);
    }
    rpcnet_answer_free(a);
  }
}

/* ---- the program ---- */

static void open_client(struct callers *c, const struct plan_caller *caller) {
  struct rpcnet_client_options options = { RPCNET_SIZE(options), .unverified = 1 };
  char servers[128] = "";
  machine_server_text(caller->server, servers, sizeof(servers));
  if (caller->path == PATH_GATEWAY) {
    options.stream_bytes = GATEWAY_STREAM_BYTES;
    options.connect_ms = RN_GW_CONNECT_MS;
    options.calls = GATEWAY_CALLS;
  }
  c->client = caller->path == PATH_CLUSTER ? rpcnet_cluster_open(servers, &options, NULL)
                                           : rpcnet_client_open(servers, &options);
  c->fd = rpcnet_client_fd(c->client);
  must(rpcnet_client_error(c->client)[0] != '\0', rpcnet_client_error(c->client));
}

static void start_call(struct callers *c, const struct plan_burst *b, uint32_t number) {
  const char *method = plan_method(b->kind, b->takes_slot);
  struct rpcnet_call_options options = { RPCNET_SIZE(options), .timeout_ms = b->deadline_ms };
  struct call *call = &c->calls[number];
  char text[16];
  *call = (struct call){ .record = &c->records[number],
                         .number = number,
                         .read_ns = machine_time_ns(b->at_ms + b->read_pause_ms) };
  if (c->plan->callers[b->caller].path == PATH_GATEWAY) {
    static const struct rpcnet_origin anonymous = { .family = 4 };
    options.caller_key = 1 + b->caller;
    options.origin = &anonymous;
  }
  if (b->kind != KIND_STREAM) {
    memcpy(payload, &number, sizeof(number));
    call->unary =
        rpcnet_client_start_with(c->client, method, payload, b->up.bytes, &options, on_done, call);
    return;
  }
  const struct rpcnet_metadata entry = { RECORD_KEY, text,
                                         (size_t)snprintf(text, sizeof(text), "%u", number) };
  options.metadata = &entry;
  options.metadata_count = 1;
  call->stream = rpcnet_stream_open_with(c->client, method, &options, on_ready, call);
  rn_list_push_back(&c->streams, &call->node);
}

static void start_bursts(struct callers *c) {
  const struct plan *p = c->plan;
  for (const struct plan_burst *b = p->bursts; b < p->bursts + p->burst_count; b++) {
    const struct plan_caller *caller = &p->callers[b->caller];
    if (&machines[caller->host] != machine_running || c->calls[b->first].record != NULL ||
        !machine_reached(machine_time_ns(b->at_ms)))
      continue;
    if (c->client == NULL)
      open_client(c, caller);
    machine_trace("calls %u to %u start", b->first, b->first + b->count - 1);
    for (uint32_t i = 0; i < b->count; i++)
      start_call(c, b, b->first + i);
  }
}

void callers_run(struct callers *c) {
  const struct rn_dgram *lost;
  if (c->is_killed) {
    (void)machine_receive(machine_running, &lost);
    return;
  }
  start_bursts(c);
  while (c->client != NULL) {
    for (struct rn_list *at = c->streams.next, *next; at != &c->streams; at = next) {
      next = at->next;
      send_items(RN_LIST_ENTRY(at, struct call, node));
      read_items(RN_LIST_ENTRY(at, struct call, node));
    }
    if (!machine_has_datagram(machine_running) && !machine_is_readable(c->fd))
      return;
    rpcnet_client_process(c->client);
  }
}

void callers_kill(struct callers *c, uint32_t caller) {
  c->is_killed = c->plan->callers[caller].path != PATH_GATEWAY;
  for (uint32_t i = 0; i < c->plan->call_count && !c->is_killed; i++) {
    if (c->records[i].burst->caller == caller)
      rpcnet_client_cancel(c->client, c->calls[i].unary);
  }
}

struct callers *callers_new(const struct plan *p, struct record *records) {
  struct callers *c = must_alloc(sizeof(*c) + p->call_count * sizeof(c->calls[0]));
  c->plan = p;
  c->records = records;
  rn_list_init(&c->streams);
  return c;
}
