/* tests/sim/fast/callers.c */
#include "callers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "wire/rpc.h"

#define OPEN_MOST  96U /* below each limit of the servers */
#define ITEMS      4U
#define HASH_PRIME UINT64_C(0x100000001b3)

static struct callers *current; /* handlers have no argument for it */

static uint32_t idx_of(const struct call *c) { return (uint32_t)(c - c->callers->calls); }

static uint64_t hash_on(uint64_t hash, const uint8_t *data, size_t len) {
  for (size_t i = 0; i < len; i++)
    hash = (hash ^ data[i]) * HASH_PRIME;
  return hash;
}

/* A request begins with the call's index. The bytes are valid until the next call of this. */
static const uint8_t *message_of(const struct call *c, bool is_answer) {
  static uint8_t bytes[CALLERS_BYTES_MAX];
  const size_t len = is_answer ? c->plan.answer_bytes : c->plan.request_bytes;
  const size_t first = (size_t)idx_of(c) * 131 + is_answer;
  for (size_t i = 0; i < len; i++)
    bytes[i] = (uint8_t)(first + i * 7 + (i >> 8));
  if (!is_answer)
    rn_wire_put_u32(bytes, idx_of(c));
  return bytes;
}

static void require(const struct call *c, bool holds, const char *fault, const char *text) {
  static char wrong[400];
  if (holds || c->callers->wrong != NULL)
    return;
  (void)snprintf(wrong, sizeof(wrong), "call %u of kind %d: %s (%s)", idx_of(c), c->plan.kind,
                 fault, text);
  c->callers->wrong = wrong;
}

/* ---- workers ---- */

void callers_retire(struct callers *k, uint32_t worker_idx, bool has_retries) {
  k->world->dir.workers[worker_idx].there = false;
  for (struct call *c = k->calls + k->first_open; c < k->calls + k->count; c++)
    c->outcome.has_raced |= c->open != NULL && !(c->plan.is_idempotent && has_retries);
}

void callers_kill(struct callers *k, uint32_t worker_idx, bool is_silent) {
  struct rpc_peer *worker = &k->world->workers[worker_idx];
  net_event(k->world->net, worker->host, "dies", is_silent, 0);
  k->deaths++;
  callers_retire(k, worker_idx, true);
  if (is_silent)
    worker->host->still_until_ns = UINT64_MAX;
  else if (worker->base.conn != NULL)
    rn_quic_conn_close(worker->base.conn, 7);
}

static uint32_t worker_of(const struct rn_call *call) {
  uint32_t idx = 0;
  while (current->world->workers[idx].base.q != rn_quic_conn_endpoint(rn_call_conn(call)))
    idx++;
  return idx;
}

static void answer(struct rn_call *call) {
  const struct call *c = *(struct call **)rn_call_scratch(call);
  if (c->plan.kind == CALL_FAILING)
    rn_call_error(call, "as planned", strlen("as planned"));
  else
    rn_call_reply(call, message_of(c, true), c->plan.answer_bytes);
}

static void serve(struct rn_call *call, const uint8_t *params, size_t len) {
  if (len < 4 || rn_wire_u32(params) >= current->count)
    abort();
  struct call *c = &current->calls[rn_wire_u32(params)];
  *(struct call **)rn_call_scratch(call) = c;
  require(c, len == c->plan.request_bytes && memcmp(params, message_of(c, false), len) == 0,
          "the handler got other bytes", "");
  c->outcome.runs++;
  require(c, c->outcome.runs == 1 || c->plan.is_idempotent, "it ran twice", "");
  if (c->plan.kind == CALL_FATAL && c->outcome.runs == 1) {
    const bool has_raced = c->outcome.has_raced;
    callers_kill(current, worker_of(call), len % 2 == 0);
    c->outcome.has_raced = has_raced;
  } else if (c->plan.kind == CALL_HELD || c->plan.kind == CALL_EXPIRING) {
    return;
  } else if (c->plan.work_ns > 0) {
    rn_call_timer(call, rn_call_now(call) + c->plan.work_ns);
  } else {
    answer(call);
  }
}

/* ---- the client ---- */

static void begin_calls(struct callers *k);

static bool has_its_answer(const struct call *c) {
  const bool is_stream = c->plan.kind == CALL_STREAM;
  const size_t len = is_stream ? c->plan.request_bytes : c->plan.answer_bytes;
  const size_t count = is_stream ? ITEMS : 1;
  const uint8_t *data = message_of(c, !is_stream);
  uint64_t hash = 0;
  for (size_t i = 0; i < count; i++)
    hash = hash_on(hash, data, len);
  return c->outcome.bytes == count * len && c->outcome.hash == hash;
}

static bool is_as_planned(const struct call *c, const struct rn_rpc_result *r) {
  switch (c->plan.kind) {
  case CALL_FAILING:
    return r->err == RN_ERR_REFUSED && strstr(r->text, "as planned") != NULL;
  case CALL_HELD:
    return r->err == RN_ERR_CANCEL;
  case CALL_EXPIRING:
    return r->err == RN_ERR_TIMEOUT || c->outcome.code == RPCNET_CODE_DEADLINE_EXCEEDED;
  case CALL_TOO_LATE:
    return r->err == RN_ERR_REFUSED && c->outcome.runs == 0;
  default:
    if (c->plan.kind == CALL_FATAL && !c->plan.is_idempotent)
      return r->err == RN_ERR_REFUSED;
    return r->err == RN_OK && has_its_answer(c);
  }
}

static void on_item(void *user, struct rn_rpc_client_call *call, const uint8_t *data, size_t len) {
  struct call_outcome *o = &((struct call *)user)->outcome;
  (void)call;
  o->bytes += len;
  o->hash = hash_on(o->hash, data, len);
}

static void on_done(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  struct call *c = user;
  struct callers *k = c->callers;
  net_event(k->world->net, NULL, "call over", idx_of(c), (uint64_t)-r->err);
  c->open = NULL;
  c->is_over = true;
  k->open_count--;
  c->outcome.err = r->err;
  c->outcome.code = r->status != NULL ? r->status->code : 0;
  if (r->err == RN_OK)
    on_item(c, call, r->data, r->len);
  /* A director cannot retry a call whose worker has died in the middle of the answer. */
  if (!is_as_planned(c, r) && c->plan.is_idempotent &&
      k->broken_answers < rn_forward_stats(k->world->dir.forward)->errors_begun) {
    k->broken_answers++;
    c->outcome.has_raced = true;
  }
  const bool may_fail = c->outcome.has_raced && (r->err != RN_OK || c->plan.kind == CALL_STREAM);
  require(c, may_fail || is_as_planned(c, r), "it has another result than planned", r->text);
  begin_calls(k);
}

static int begin_stream(struct call *c) {
  static const struct rn_rpc_stream_events events = { .item = on_item, .done = on_done };
  const struct callers *k = c->callers;
  const int err = rn_rpc_client_stream(k->world->client.client, k->conn, "echo_stream", 0, &events,
                                       c, &c->open);
  if (err != RN_OK)
    return err;
  for (size_t i = 0; i < ITEMS; i++)
    (void)rn_rpc_client_send(c->open, message_of(c, false), c->plan.request_bytes);
  (void)rn_rpc_client_send_end(c->open);
  return RN_OK;
}

/* The server keeps the deadline if the connection can tell it one. Otherwise the client does. */
static int begin_unary(struct call *c) {
  const struct callers *k = c->callers;
  const bool tells = c->plan.deadline_ns > 0 && rn_quic_conn_has_blocks(k->conn);
  const struct rn_context context = { .has = RN_HAS(TIME_LEFT),
                                      .time_left_ns = c->plan.deadline_ns };
  return rn_rpc_client_call_copied(
      k->world->client.client, k->conn, c->plan.is_idempotent ? CALLERS_AGAIN : "once",
      tells ? &context : NULL, message_of(c, false), c->plan.request_bytes,
      tells ? 0 : c->plan.deadline_ns, on_done, c, &c->open);
}

static void begin_calls(struct callers *k) {
  while (k->first_open < k->count && k->calls[k->first_open].is_over)
    k->first_open++;
  for (uint32_t i = k->first_open; i < k->count && k->open_count < OPEN_MOST; i++) {
    struct call *c = &k->calls[i];
    if (c->is_over || c->open != NULL || (c->plan.follows && !k->calls[i - 1].is_over))
      continue;
    const int err = c->plan.kind == CALL_STREAM ? begin_stream(c) : begin_unary(c);
    if (err != RN_OK) {
      require(c, err == RN_ERR_AGAIN, "it could not begin", rn_err_text(err));
      return;
    }
    net_event(k->world->net, NULL, "call", i, c->plan.kind);
    k->open_count++;
  }
}

static void on_available(void *user, struct rn_quic_conn *conn) {
  (void)conn;
  begin_calls(user);
}

void callers_init(struct callers *k, struct director_world *w, struct rn_quic_conn *conn) {
  static const struct rn_handler handlers[] = {
    { .name = "once", .request = serve, .timer = answer },
    { .name = CALLERS_AGAIN, .request = serve, .timer = answer },
  };
  memset(k, 0, offsetof(struct callers, calls));
  k->world = w;
  k->conn = conn;
  current = w->client.user = k;
  w->client.available = on_available;
  for (uint32_t i = 0; i < 2 * w->worker_count; i++) {
    if (rn_rpc_server_add(w->workers[i / 2].server, &handlers[i % 2]) != RN_OK)
      abort();
  }
}

struct call *callers_add(struct callers *k, const struct call_plan *plan) {
  if (k->count == CALLERS_CALLS_MAX)
    abort();
  struct call *c = &k->calls[k->count++];
  *c = (struct call){ .callers = k, .plan = *plan };
  begin_calls(k);
  return c;
}

void callers_cancel(struct call *c, bool abandons) {
  if (c->is_over)
    return;
  c->outcome.has_raced |= c->plan.kind != CALL_HELD;
  if (c->open == NULL) {
    c->outcome.err = RN_ERR_CANCEL;
    c->is_over = true;
    begin_calls(c->callers);
  } else if (abandons) {
    rn_rpc_client_abandon(c->open);
  } else {
    rn_rpc_client_cancel(c->open);
  }
}

bool callers_are_done(void *arg) {
  const struct callers *k = arg;
  return k->first_open == k->count || k->wrong != NULL;
}

bool callers_have_arrived(void *arg) {
  const struct callers *k = arg;
  for (uint32_t i = k->first_open; i < k->count; i++) {
    if (!k->calls[i].is_over && k->calls[i].outcome.runs == 0)
      return false;
  }
  return true;
}

bool callers_agree(const struct call *a, const struct call *b) {
  const struct call_outcome *x = &a->outcome;
  const struct call_outcome *y = &b->outcome;
  /* A cancellation or a deadline may overtake the request. */
  const bool has_fixed_runs =
      !a->plan.is_idempotent && a->plan.kind != CALL_HELD && a->plan.kind != CALL_EXPIRING;
  return x->has_raced || y->has_raced ||
         (x->err == y->err && x->code == y->code && x->bytes == y->bytes && x->hash == y->hash &&
          (x->runs == y->runs || !has_fixed_runs));
}
