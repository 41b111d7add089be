/* tests/sim/bad_day/users.c: a program on librpcnet. With PATH_GATEWAY it has the gateway's
 * options, and each call comes on a connection of its own. */
#include <rpcnet/cluster.h>
#include <stdio.h>
#include <string.h>

#include "gateway/upstream.h"
#include "play.h"

#define GATEWAY_LIMIT_MS 86400000U

struct user {
  struct rn_list node; /* in users.open */
  struct users *users;
  const struct day_flow *flow; /* NULL: it is a child */
  uint32_t number;
  uint64_t unary, hangs_up_ns;
  struct rpcnet_stream *stream;
  struct machine *parent_machine;
};

struct users {
  struct stage *stage;
  struct rpcnet_client *client;
  uint32_t host, next_call;
  struct rn_list open, ended;
};

static void note_end(struct user *user, const struct rpcnet_answer *a) {
  struct try *t = &user->users->stage->tries[user->number];
  t->has_ended = true;
  t->code = a->code;
  t->may_have_run = a->may_have_run != 0 || a->code == RPCNET_CODE_OK;
  if (a->code != RPCNET_CODE_OK)
    (void)snprintf(t->text, sizeof(t->text), "%.*s", (int)a->len, (const char *)a->data);
  machine_trace("try %u ends with code %d %s", user->number, t->code, t->text);
  rn_list_remove(&user->node);
  rn_list_push_back(&user->users->ended, &user->node);
  if (user->parent_machine != NULL)
    user->parent_machine->due_ns = machine_now_ns;
}

static void on_done(void *user, const struct rpcnet_answer *a) { note_end(user, a); }
static void on_ready(void *user, struct rpcnet_stream *s) { (void)user, (void)s; }

static void start(struct user *user, const struct rpcnet_parent *parent);

static void on_list(void *ctx, const struct rpcnet_answer *a) {
  static const struct rpcnet_answer unlisted = { .data = "not listed",
                                                 .len = 10,
                                                 .code = RPCNET_CODE_UNIMPLEMENTED };
  struct user *user = ctx;
  const char *name = day_method_name(user->flow->service, user->flow->method);
  if (a->code != RPCNET_CODE_OK || memmem(a->data, a->len, name, strlen(name)) == NULL) {
    note_end(user, a->code == RPCNET_CODE_OK ? &unlisted : a);
    return;
  }
  rn_list_remove(&user->node);
  start(user, NULL);
}

static void look_up(struct user *user) {
  user->hangs_up_ns = NEVER;
  rn_list_push_back(&user->users->open, &user->node);
  (void)rpcnet_client_start(user->users->client, "rpcnet.describe", "", 0, DAY_DEFAULT_MS, on_list,
                            user);
}

static void start(struct user *user, const struct rpcnet_parent *parent) {
  static const struct rpcnet_origin anonymous = { .family = 4 };
  const struct day_flow *f = user->flow;
  struct rpcnet_client *client = user->users->client;
  char text[16];
  const struct rpcnet_metadata entry = { TRY_KEY, text,
                                         (size_t)snprintf(text, sizeof(text), "%u", user->number) };
  struct rpcnet_call_options o = { RPCNET_SIZE(o), .metadata = &entry, .metadata_count = 1,
                                   .parent = parent };
  const char *method = f != NULL ? day_method_name(f->service, f->method)
                                 : day_method_name(SERVICE_BACK, METHOD_MARKED);
  user->hangs_up_ns = f != NULL ? machine_now_ns + f->patience_ms * RN_NS_PER_MS : NEVER;
  if (f != NULL && f->patience == PATIENCE_SHORT) {
    o.timeout_ms = f->patience_ms;
    user->hangs_up_ns = NEVER;
  }
  if (f != NULL && f->path == PATH_GATEWAY) {
    o.caller_key = 1 + user->number;
    o.origin = &anonymous;
    o.limit_ms = day_streams(f->method) ? 0 : GATEWAY_LIMIT_MS;
  }
  machine_trace("try %u of %s starts", user->number, method);
  rn_list_push_back(&user->users->open, &user->node);
  if (f == NULL || !day_streams(f->method)) {
    user->unary = rpcnet_client_start_with(client, method, "", 0, &o, on_done, user);
    return;
  }
  user->stream = rpcnet_stream_open_with(client, method, &o, on_ready, user);
  (void)rpcnet_stream_end(user->stream);
}

static void read_stream(struct user *user) {
  static const struct rpcnet_answer hung_up = {
    .data = "hung up", .len = 7, .code = RPCNET_CODE_CANCELLED, .may_have_run = 1
  };
  struct rpcnet_answer *a = NULL;
  while ((a = rpcnet_stream_next(user->stream, 0)) != NULL && a->status == RPCNET_ANSWER_OK)
    rpcnet_answer_free(a);
  if (a == NULL && !machine_reached(user->hangs_up_ns))
    return;
  note_end(user, a != NULL ? a : &hung_up);
  rpcnet_answer_free(a);
  rpcnet_stream_close(user->stream);
}

static void look_at_open(struct users *u) {
  for (struct rn_list *at = u->open.next, *next = NULL; at != &u->open; at = next) {
    struct user *user = RN_LIST_ENTRY(at, struct user, node);
    next = at->next;
    if (user->stream != NULL) {
      read_stream(user);
    } else if (machine_reached(user->hangs_up_ns)) {
      user->hangs_up_ns = NEVER;
      rpcnet_client_cancel(u->client, user->unary);
    }
  }
}

static void try_again(struct users *u) {
  while (!rn_list_empty(&u->ended)) {
    struct user *user = RN_LIST_ENTRY(u->ended.next, struct user, node);
    rn_list_remove(&user->node);
    if (user->flow == NULL)
      continue;
    if (u->stage->tries[user->number].code == RPCNET_CODE_OK ||
        user->number / 2 % DAY_TRIES + 1 == user->flow->tries) {
      u->stage->ended_calls++;
      continue;
    }
    user->number += 2;
    start(user, NULL);
  }
}

static struct user *user_new(struct users *u, const struct day_flow *f, uint32_t number) {
  struct user *user = must_alloc(sizeof(*user));
  *user = (struct user){ .users = u, .flow = f, .number = number };
  return user;
}

static void start_new(struct users *u) {
  const struct day *d = u->stage->day;
  for (; u->next_call < d->call_count; u->next_call++) {
    const struct day_flow *f = &d->flows[d->calls[u->next_call].flow];
    if (f->host == u->host && !machine_reached(machine_time_ns(d->calls[u->next_call].at_ms)))
      break;
    if (f->host == u->host && f->method == METHOD_NEW)
      look_up(user_new(u, f, try_number(u->next_call, 0)));
    else if (f->host == u->host)
      start(user_new(u, f, try_number(u->next_call, 0)), NULL);
  }
  while (u->host == d->plan.host_count - 1 && !rn_list_empty(&u->stage->children)) {
    struct child *c = RN_LIST_ENTRY(u->stage->children.next, struct child, node);
    struct user *user = user_new(u, NULL, c->number);
    rn_list_remove(&c->node);
    user->parent_machine = c->machine;
    start(user, c->parent);
  }
}

static void open_client(struct users *u) {
  const struct day *d = u->stage->day;
  struct rpcnet_client_options options = { RPCNET_SIZE(options), .unverified = 1 };
  enum plan_path path = PATH_FORWARDED;
  char servers[128] = "";
  for (const struct day_flow *f = d->flows; f < d->flows + d->flow_count; f++)
    path = f->host == u->host ? f->path : path;
  machine_server_text(PLAN_DIRECTORS, servers, sizeof(servers));
  if (path == PATH_GATEWAY) {
    options.connect_ms = RN_GW_CONNECT_MS;
    options.calls = DAY_GATEWAY_CALLS;
  }
  u->client = path == PATH_CLUSTER ? rpcnet_cluster_open(servers, &options, NULL)
                                   : rpcnet_client_open(servers, &options);
  must(rpcnet_client_fd(u->client) < 0, rpcnet_client_error(u->client));
  if (d->has_subscription && u->host == d->plan.host_count - 1)
    (void)rpcnet_stream_end(rpcnet_stream_open_with(u->client, DAY_WATCH, NULL, on_ready, NULL));
}

void users_run(struct users *u) {
  if (!machine_reached(machine_time_ns(0)))
    return;
  if (u->client == NULL)
    open_client(u);
  start_new(u);
  for (;;) {
    look_at_open(u);
    try_again(u);
    if (!machine_has_datagram(machine_running) && !machine_is_readable(rpcnet_client_fd(u->client)))
      return;
    (void)rpcnet_client_process(u->client);
  }
}

struct users *users_new(struct stage *stage) {
  struct users *u = must_alloc(sizeof(*u));
  u->stage = stage;
  u->host = (uint32_t)(machine_running - machines);
  rn_list_init(&u->open);
  rn_list_init(&u->ended);
  return u;
}
