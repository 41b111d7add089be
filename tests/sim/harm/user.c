/* tests/sim/harm/user.c: a program on librpcnet. With PATH_GATEWAY it has the gateway's options. */
#include <rpcnet/cluster.h>
#include <stdio.h>

#include "gateway/upstream.h"
#include "play.h"

#define GATEWAY_LIMIT_MS 86400000U
#define GATEWAY_CALLS    16384U
#define BYTES_MOST       (1U << 20U)

struct call {
  struct rn_list node; /* in harm_client.open */
  struct harm_stage *stage;
  uint32_t number;
  uint64_t unary, hangs_up_ns;
  struct rpcnet_stream *stream;
};

struct harm_client {
  struct harm_stage *stage;
  uint32_t user, next;
  struct rpcnet_client *client;
  struct rn_list open;
  struct call calls[HARM_CALLS];
};

static void on_done(void *user, const struct rpcnet_answer *a) {
  struct call *call = user;
  struct harm_fate *f = &call->stage->record->of[call->number];
  f->ended_ms = harm_now_ms();
  f->succeeded = a->code == RPCNET_CODE_OK;
  if (!f->succeeded)
    (void)snprintf(f->text, sizeof(f->text), "%.*s", (int)a->len, (const char *)a->data);
  machine_trace("call %u ends with code %d %s", call->number, a->code, f->text);
  rn_list_remove(&call->node);
  call->stage->ended++;
}

static void on_ready(void *user, struct rpcnet_stream *s) { (void)user, (void)s; }

/* A stream has no request. It names no deadline either, if its caller hangs up. */
static void start(struct harm_client *c, uint32_t number) {
  static const struct rpcnet_origin anonymous = { .family = 4 };
  static const uint8_t request[BYTES_MOST];
  const struct harm_user *u = &c->stage->w->users[c->user];
  const struct harm_call *plan = &c->stage->calls->of[number];
  struct call *call = &c->calls[number];
  char text[16];
  const struct rpcnet_metadata entry = { HARM_KEY, text,
                                         (size_t)snprintf(text, sizeof(text), "%u", number) };
  struct rpcnet_call_options o = { RPCNET_SIZE(o), .metadata = &entry, .metadata_count = 1 };
  const bool hangs_up = u->patience == HARM_HANGS_UP || plan->quits;
  *call = (struct call){ .stage = c->stage,
                         .number = number,
                         .hangs_up_ns = hangs_up ? machine_time_ns(plan->gives_up_ms) : NEVER };
  o.timeout_ms = u->patience == HARM_NAMED ? u->patience_ms : 0;
  o.limit_ms = u->patience == HARM_NAMED || u->streams != 0 ? 0 : GATEWAY_LIMIT_MS;
  if (u->path == PATH_GATEWAY) {
    o.caller_key = 1 + number;
    o.origin = &anonymous;
  }
  machine_trace("call %u of user %u starts", number, c->user);
  rn_list_push_back(&c->open, &call->node);
  if (u->streams == 0) {
    call->unary =
        rpcnet_client_start_with(c->client, harm_method(u), request, u->bytes, &o, on_done, call);
    return;
  }
  call->stream = rpcnet_stream_open_with(c->client, harm_method(u), &o, on_ready, call);
  (void)rpcnet_stream_end(call->stream);
}

static void look_at(struct harm_client *c, struct call *call) {
  static const struct rpcnet_answer hung_up = { .data = "hung up",
                                                .len = 7,
                                                .code = RPCNET_CODE_CANCELLED };
  struct rpcnet_answer *a = call->stream != NULL ? rpcnet_stream_next(call->stream, 0) : NULL;
  if (a == NULL && !machine_reached(call->hangs_up_ns))
    return;
  call->hangs_up_ns = NEVER;
  if (call->stream == NULL) {
    rpcnet_client_cancel(c->client, call->unary);
    return;
  }
  on_done(call, a != NULL ? a : &hung_up);
  rpcnet_answer_free(a);
  rpcnet_stream_close(call->stream);
}

static void open_client(struct harm_client *c) {
  const struct harm_user *u = &c->stage->w->users[c->user];
  struct rpcnet_client_options options = { RPCNET_SIZE(options), .unverified = 1 };
  char servers[128] = "";
  machine_server_text(u->path == PATH_DIRECT ? (int)c->stage->w->directors : PLAN_DIRECTORS,
                      servers, sizeof(servers));
  if (u->path == PATH_GATEWAY) {
    options.connect_ms = RN_GW_CONNECT_MS;
    options.calls = GATEWAY_CALLS;
  }
  c->client = u->path == PATH_CLUSTER ? rpcnet_cluster_open(servers, &options, NULL)
                                      : rpcnet_client_open(servers, &options);
  must(rpcnet_client_fd(c->client) < 0, rpcnet_client_error(c->client));
  machine_running->up.holes[0] =
      (struct net_hole){ machine_time_ns(u->at_ms + 1000),
                         machine_time_ns(u->at_ms + 1000 + u->pause_ms) };
}

void harm_client_run(struct harm_client *c) {
  for (const struct harm_calls *all = c->stage->calls; c->next < all->count; c->next++) {
    if (all->of[c->next].user != c->user)
      continue;
    if (!machine_reached(machine_time_ns(all->of[c->next].at_ms)))
      break;
    if (c->client == NULL)
      open_client(c);
    start(c, c->next);
  }
  while (c->client != NULL) {
    for (struct rn_list *at = c->open.next, *next = NULL; at != &c->open; at = next) {
      next = at->next;
      look_at(c, RN_LIST_ENTRY(at, struct call, node));
    }
    if (!machine_has_datagram(machine_running) && !machine_is_readable(rpcnet_client_fd(c->client)))
      return;
    (void)rpcnet_client_process(c->client);
  }
}

struct harm_client *harm_client_new(struct harm_stage *stage, uint32_t user) {
  struct harm_client *c = must_alloc(sizeof(*c));
  c->stage = stage;
  c->user = user;
  rn_list_init(&c->open);
  return c;
}
