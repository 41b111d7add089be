/* lib/rpc/forward/forward.c: memory, new calls and stream events. */
#include "config/config.h"
#include "quic/overdue.h"
#include "rpc/flow/reset.h"
#include "rpc/forward/forward_priv.h"
#include "util/err.h"
#include "util/layout.h"
#include "wire/rpc.h"

#include <assert.h>
#include <string.h>

#define CALLS_MAX   (1u << 24)
#define BUFFERS_MIN 16u
#define BUFFERS_MAX (1u << 24)
/* Methods, or for a hash key pairs of method and worker, that have waiting calls. */
#define LINES 4096u
#define POSTS 16384u /* their claims; with fewer, a line waits for fewer workers at a time */

static_assert(RN_FORWARD_BUFFER_BYTES > sizeof(struct fwd_chunk), "room for bytes");

/* ---- memory ---- */

struct layout {
  size_t calls, chunks, call_share, chunk_share, wait_share, window_share, dispatch, total;
};

static bool limits_ok(const struct rn_forward_limits *lim) {
  return lim->calls >= 1 && lim->calls <= CALLS_MAX && lim->buffers >= BUFFERS_MIN &&
         lim->buffers <= BUFFERS_MAX && lim->waits >= 1 && lim->conns >= 1;
}

static struct rn_dispatch_limits dispatch_limits(const struct rn_forward_limits *lim) {
  const uint32_t waiting = lim->queued != 0 ? lim->queued : lim->calls;
  return (struct rn_dispatch_limits){ waiting, lim->conns, waiting < LINES ? waiting : LINES,
                                      POSTS };
}

static struct layout layout_of(const struct rn_forward_limits *lim) {
  struct layout l;
  size_t at = sizeof(struct rn_forward);
  l.calls = rn_place(&at, rn_slab_footprint(sizeof(struct fwd_call), lim->calls));
  l.chunks = rn_place(&at, rn_slab_footprint(RN_FORWARD_BUFFER_BYTES, lim->buffers));
  l.call_share = rn_place(&at, rn_share_footprint(lim->conns));
  l.chunk_share = rn_place(&at, rn_share_footprint(lim->conns));
  l.wait_share = rn_place(&at, rn_share_footprint(lim->conns));
  l.window_share = rn_place(&at, rn_share_footprint(lim->conns));
  const struct rn_dispatch_limits queue = dispatch_limits(lim);
  l.dispatch = rn_place(&at, rn_dispatch_footprint(&queue));
  l.total = rn_round64(at);
  return l;
}

size_t rn_forward_footprint(const struct rn_forward_limits *lim) {
  return limits_ok(lim) ? layout_of(lim).total : 0;
}

static void *route_of(void *ctx, enum rn_handler_kind kind, const char *name, size_t len) {
  const struct rn_forward *f = ctx;
  return f->ops->route(f->ctx, kind, name, len);
}
static void forward_take(void *ctx, void *route, const struct rn_rpc_arrival *a,
                         const uint8_t *bytes, size_t len, bool fin);

static void add_calls(void *ctx, struct rn_horizon *h) {
  const struct rn_forward *f = ctx;
  for (const struct rn_list *n = f->calls.next; n != &f->calls; n = n->next) {
    const struct fwd_call *k = RN_LIST_ENTRY(n, struct fwd_call, node);
    rn_horizon_add(
        h, (struct rn_running_call){ .begun_ns = k->begun_ns,
                                     .deadline_ns = k->expires_ns != UINT64_MAX ? k->expires_ns : 0,
                                     .is_stream = k->kind == RN_HANDLER_STREAMING,
                                     .is_unnamed = (k->traits & RN_TRAIT_UNNAMED) != 0 });
  }
  for (const struct rn_list *n = f->smalls.next; n != &f->smalls; n = n->next) {
    const struct fwd_small *m = RN_LIST_ENTRY(n, struct fwd_small, node);
    rn_horizon_add(
        h, (struct rn_running_call){ .begun_ns = m->begun_ns,
                                     .deadline_ns = m->deadline_ns,
                                     .is_unnamed = (m->terms.traits & RN_TRAIT_UNNAMED) != 0 });
  }
}

int rn_forward_init(void *mem, const struct rn_forward_params *p, struct rn_forward **out) {
  if (!limits_ok(&p->limits) || p->quic == NULL || p->pool == NULL || p->server == NULL ||
      p->ops == NULL)
    return RN_ERR_INVAL;
  const struct layout l = layout_of(&p->limits);
  uint8_t *base = mem;
  struct rn_forward *f = mem;
  *f = (struct rn_forward){ .quic = p->quic,
                            .wheel = rn_quic_wheel(p->quic),
                            .pool = p->pool,
                            .server = p->server,
                            .ops = p->ops,
                            .ctx = p->ctx,
                            .cfg = p->config,
                            .lim = p->limits,
                            .diversion = { .route = route_of, .take = forward_take, .ctx = f } };
  rn_slab_init(base + l.calls, sizeof(struct fwd_call), p->limits.calls, &f->slab);
  rn_slab_init(base + l.chunks, RN_FORWARD_BUFFER_BYTES, p->limits.buffers, &f->chunks);
  rn_list_init(&f->calls);
  rn_list_init(&f->smalls);
  rn_timer_init(&f->recall, recall_on_timer);
  rn_timer_init(&f->unmarked, marks_on_timer);
  const struct rn_share_config calls = { .total = p->limits.calls,
                                         .holders = p->limits.conns,
                                         .make_room = rn_quic_make_room,
                                         .ctx = p->quic,
                                         .name = "limits.calls (forwarded ones)" };
  struct rn_share_config chunks = calls;
  chunks.total = p->limits.buffers;
  chunks.make_room = rn_quic_make_room_for_bytes;
  chunks.name = "the buffers for forwarded bytes";
  const struct rn_share_config waits = { .total = p->limits.waits, .holders = p->limits.conns };
  rn_share_init(base + l.wait_share, &waits, &f->wait_share);
  const struct rn_share_config windows = {
    .total = (uint64_t)p->limits.buffers * RN_FORWARD_BUFFER_BYTES / 2, .holders = p->limits.conns
  };
  rn_share_init(base + l.window_share, &windows, &f->window_share);
  rn_credit_pool_init(&f->credits, f->window_share, f->wheel, NULL);
  rn_share_init(base + l.call_share, &calls, &f->call_share);
  rn_share_init(base + l.chunk_share, &chunks, &f->chunk_share);
  memcpy(f->hash_key, p->hash_key, sizeof(f->hash_key));
  f->dispatch = rn_dispatch_init(
      base + l.dispatch, &(struct rn_dispatch_params){ .limits = dispatch_limits(&p->limits),
                                                       .slots = p->slots,
                                                       .boards = p->boards,
                                                       .seed = p->seed,
                                                       .grace_ns = p->grace_ns,
                                                       .wheel = f->wheel,
                                                       .ops = &fwd_dispatch_ops,
                                                       .ctx = f });
  rn_pool_own(p->pool, &fwd_worker_streams, f);
  *out = f;
  return RN_OK;
}

const struct rn_rpc_diversion *rn_forward_diversion(const struct rn_forward *f) {
  return &f->diversion;
}

struct rn_drain_holder rn_forward_holder(struct rn_forward *f) {
  return (struct rn_drain_holder){ add_calls, f };
}

void rn_forward_changed(struct rn_forward *f) {
  rn_marks_doubt(&f->marks);
  rn_dispatch_changed(f->dispatch);
}

struct rn_dispatch *rn_forward_dispatch(struct rn_forward *f) { return f->dispatch; }

/* ---- new calls ---- */

/* Counts a call, and returns its memory. NULL: there is none. */
static void *call_new(struct rn_forward *f, struct rn_forward_route *route, uint32_t holder) {
  void *mem = rn_share_may(f->call_share, holder, 1) ? rn_slab_take(f->slab) : NULL;
  if (mem == NULL) {
    f->stats.call_limit++;
    return NULL;
  }
  rn_share_add(f->call_share, holder, 1);
  route->calls++;
  f->stats.in_flight++;
  return mem;
}

void call_init(struct fwd_call *k, struct rn_forward *f, struct rn_forward_route *route,
               const struct rn_rpc_arrival *a, struct fwd_terms terms) {
  k->f = f;
  k->client = a->s;
  k->route = route;
  k->from = k->last = NULL;
  k->holder = rn_quic_conn_idx(rn_quic_stream_conn(a->s));
  k->req = k->resp = k->context = k->status = (struct fwd_buf){ 0 };
  k->expires_ns = a->deadline_ns != 0 ? a->deadline_ns : UINT64_MAX;
  k->memo = 0;
  k->note[0] = a->note[0];
  k->note[1] = a->note[1];
  k->req_credited = k->resp_credited = 0;
  k->id = k->length_at = k->params_bytes = 0;
  k->length_bytes = 0;
  k->reading = (struct fwd_reading){ 0 };
  k->begun_ns = k->asked_ns = k->moved_ns = forward_now(f);
  k->caller_key = a->context.caller_key;
  k->waited_ms = a->context.waited_ms;
  k->item_bytes = k->chunks = 0;
  k->retry = (struct rn_retry){ .attempts = a->context.attempts };
  k->events = k->tried_count = k->try_count = k->reset_code = k->watched = k->name_bytes = 0;
  k->kind = (uint8_t)a->kind;
  k->blocks = rn_quic_stream_has_blocks(a->s);
  k->bare_items = (a->context.has & RN_HAS(BARE_ITEMS)) != 0 && a->kind == RN_HANDLER_STREAMING;
  k->has_standby = (a->context.has & RN_HAS(STANDBY)) != 0;
  k->resends = (a->context.has & RN_HAS(ATTEMPTS)) != 0;
  k->relayed = a->from_proxy;
  k->method_key = terms.method_key;
  k->traits = terms.traits;
  k->marking = terms.marking;
  k->repeats = terms.repeats;
  k->leavers = LEAVERS_NOW;
  k->met_older = k->may_have_run = k->counted = k->has_empty = k->has_flow = false;
  k->was_recalled = false;
  k->request = REQUEST_PARTIAL;
  k->response = RESPONSE_AWAITED;
  k->place = PLACE_PLAIN;
  k->replay = k->repeats ? REPLAY_HEDGE : REPLAY_RETRY;
  for (uint32_t i = 0; i < TRIES_AT_ONCE; i++) {
    k->tries[i].state = TRY_NONE;
    k->tries[i].s = NULL;
    k->tries[i].call = k;
  }
  k->small.bytes = k->small_bytes;
  k->small.cap = SMALL_BYTES;
  k->small_context.bytes = k->context_bytes;
  k->small_context.cap = CONTEXT_BYTES;
  rn_timer_init(&k->timer, call_on_timer);
  rn_list_push_back(&f->calls, &k->node);
  rn_quic_stream_own(a->s, &fwd_client_streams, k);
}

/* ---- how long a request is ---- */

/* Gathers the length of the parameters from data, whose first byte is at offset `at` of the
 * request. */
static void learn_length(struct fwd_call *k, uint64_t at, const uint8_t *data, size_t len) {
  if (at == 0 && len >= k->length_at + 8) { /* most requests come whole */
    k->params_bytes = rn_wire_u64(data + k->length_at);
    k->length_bytes = 8;
    return;
  }
  for (; k->length_bytes < 8; k->length_bytes++) {
    const uint64_t next = k->length_at + k->length_bytes;
    if (next < at || next - at >= len)
      return;
    k->params_bytes |= (uint64_t)data[next - at] << (8 * k->length_bytes);
  }
}

/* The state of a stream's request after its next bytes. Its name has the form of an item. */
static __attribute__((noinline)) enum fwd_request follow_items(struct fwd_call *k,
                                                               const uint8_t *data, size_t len) {
  for (size_t at = 0; at < len;) {
    if (k->length_bytes < 4) {
      for (; at < len && k->length_bytes < 4; at++)
        k->item_bytes |= (uint32_t)data[at] << (8 * k->length_bytes++);
      if (k->length_bytes < 4)
        break;
      if (k->item_bytes == 0)
        return REQUEST_WHOLE;
      if (k->item_bytes == RN_WIRE_EMPTY_ITEM && k->bare_items) {
        k->item_bytes = 0;
        k->has_empty = true;
      }
    }
    const size_t n = rn_least(len - at, k->item_bytes);
    at += n;
    k->item_bytes -= (uint32_t)n;
    k->length_bytes = k->item_bytes > 0 ? 4 : 0;
  }
  return k->length_bytes > 0 ? REQUEST_PARTIAL : REQUEST_BETWEEN;
}

/* The same for a unary request. */
static enum fwd_request follow_params(struct fwd_call *k, const uint8_t *data, size_t len) {
  const uint64_t params_at = k->length_at + 8, end = k->req.end + len;
  learn_length(k, k->req.end, data, len);
  return k->length_bytes == 8 && end >= params_at && end - params_at >= k->params_bytes
             ? REQUEST_WHOLE
             : REQUEST_PARTIAL;
}

bool call_is_whole(const struct fwd_call *k) { return k->request >= REQUEST_WHOLE; }

uint64_t call_request_bytes(const struct fwd_call *k) {
  return k->kind == RN_HANDLER_STREAMING ? k->req.end : k->length_at + 8 + k->params_bytes;
}

bool call_is_asked(const struct fwd_call *k) {
  return k->kind == RN_HANDLER_STREAMING || call_is_whole(k);
}

bool call_waits_for_worker(const struct fwd_call *k) {
  return call_is_whole(k) && buf_empty(&k->resp);
}

static bool count_in_flight(struct fwd_call *k) {
  struct rn_share *s = k->route->in_flight;
  if (s == NULL || k->counted)
    return true;
  k->counted = rn_share_take(s, k->holder, 1);
  return k->counted;
}

/* Moves k->request on for new bytes, before they are passed on. False: k has ended, because its
 * route has too many calls, or because fin came too soon. */
static inline __attribute__((always_inline)) bool
call_hears(struct fwd_call *k, const uint8_t *data, size_t len, bool fin) {
  if (!call_is_whole(k)) { /* bytes behind a request do not give the worker more time */
    k->request = (uint8_t)(k->kind == RN_HANDLER_UNARY ? follow_params(k, data, len)
                                                       : follow_items(k, data, len));
    if (call_is_asked(k) || rn_wire_is_progress(k->req.end, len))
      k->asked_ns = k->moved_ns = forward_now(k->f);
  }
  if (fin && call_is_asked(k))
    k->request = REQUEST_FIN;
  else if (fin)
    end_failed(k, RN_REASON_FWD_CUT);
  if (call_is_asked(k) && !count_in_flight(k))
    end_failed(k, RN_REASON_FWD_ROUTE);
  return k->place != PLACE_ENDED;
}

/* bytes: the first ones of the call, with the whole name of its method. */
static void offer_to_watch(struct fwd_call *k, const uint8_t *bytes) {
  struct rn_forward *f = k->f;
  const struct rn_rpc_watch *watch = f->ops->watch != NULL ? f->ops->watch(f->ctx) : NULL;
  if (watch == NULL)
    return;
  const bool unary = k->kind == RN_HANDLER_UNARY;
  const struct rn_rpc_begun b = { .kind = k->kind,
                                  .forwarded = true,
                                  .s = k->client,
                                  .method = (const char *)bytes + (unary ? 16 : 4),
                                  .method_bytes = rn_wire_u32(bytes + (unary ? 8 : 0)),
                                  .params_bytes = k->params_bytes };
  f->watch = watch;
  k->watched = watch->begun(watch->ctx, &b);
}

static struct rn_meter *meter_of(const struct rn_forward_route *r, const struct rn_rpc_arrival *a) {
  if (r->metering == NULL)
    return NULL;
  return &r->metering->of[r->has_many ? rn_metering_forwarded(r->metering, a->method,
                                                              a->method_bytes, r->meter_idx)
                                      : r->meter_idx];
}

/* A method gets a meter of its own once a worker has answered it. Its name is gone by then. */
static bool needs_name(const struct rn_forward_route *r, const struct rn_meter *meter) {
  return r->has_many && r->metering != NULL && meter == &r->metering->of[r->meter_idx];
}

static void keep_name(struct fwd_call *k, const struct rn_rpc_arrival *a) {
  if (needs_name(k->route, k->meter) && a->method_bytes <= sizeof(k->name)) {
    memcpy(k->name, a->method, a->method_bytes);
    k->name_bytes = (uint8_t)a->method_bytes;
  }
}

void call_send(struct fwd_call *k, const struct fwd_first *first) {
  const int err = try_begin(k, &k->tries[0], first);
  if (!call_is_whole(k)) /* queue_judge needs the job, and the method's name is gone by then */
    queue_make_job(k, first);
  if (err == RN_OK)
    pump_request(k, first->bytes, first->len);
  else if (err != RN_ERR_AGAIN)
    end_failed(k, err == RN_ERR_LIMIT ? RN_REASON_FWD_OVERLOAD : RN_REASON_FWD_NO_WORKER);
  else if (pump_keep(k, first->bytes, first->len))
    queue_wait(k);
}

static void call_begin(struct fwd_call *k, const struct fwd_first *first) {
  offer_to_watch(k, first->bytes);
  const int err = context_keep(k, first->context);
  if (err != RN_OK) {
    end_failed(k, err == RN_ERR_TOOBIG ? RN_REASON_FWD_CONTEXT : RN_REASON_FWD_BUFFERS);
    return;
  }
  if (k->marking == MARKING_REQUIRED && marks_refuse(k)) {
    end_failed(k, RN_REASON_APP_UNMARKED);
    return;
  }
  call_send(k, first);
}

/* k has f, route and meter. */
static __attribute__((noinline)) void call_take(struct fwd_call *k, const struct rn_rpc_arrival *a,
                                                const uint8_t *bytes, size_t len, bool fin) {
  rn_slab_prefetch(k->f->slab, offsetof(struct fwd_call, context_bytes));
  call_init(k, k->f, k->route, a, marks_terms(k->f, k->route, a));
  keep_name(k, a);
  if (a->kind == RN_HANDLER_UNARY) {
    k->id = rn_wire_u64(bytes);
    k->length_at = RN_WIRE_REQUEST_HEAD_BYTES(rn_wire_u64(bytes + 8)) - 8;
  }
  call_enter(k);
  if (call_hears(k, bytes, len, fin))
    call_begin(k, &(struct fwd_first){ bytes, len, &a->context, NULL });
  if (!call_is_whole(k))
    pump_expect_request(k);
  call_leave(k);
}

static void forward_take(void *ctx, void *route, const struct rn_rpc_arrival *a,
                         const uint8_t *bytes, size_t len, bool fin) {
  struct rn_forward *f = ctx;
  struct rn_forward_route *r = route;
  struct rn_quic_stream *s = a->s;
  struct rn_meter *meter = meter_of(r, a);
  const uint64_t id = a->kind == RN_HANDLER_UNARY ? rn_wire_u64(bytes) : 0;
  const uint32_t holder = rn_quic_conn_idx(rn_quic_stream_conn(s));
  f->stats.calls++;
  if (meter != NULL)
    rn_meter_begin(meter);
  rn_quic_stream_consume_conn(s, len);
  if (r->in_flight != NULL && !rn_share_may(r->in_flight, holder, 1)) {
    end_refused(f, meter, a, id, RN_REASON_FWD_ROUTE, fin);
    return;
  }
  void *mem = call_new(f, r, holder);
  if (mem == NULL) {
    end_refused(f, meter, a, id, RN_REASON_FWD_OVERLOAD, fin);
  } else if (small_fits(f, r, a, bytes, len) && !needs_name(r, meter)) {
    struct fwd_small *m = mem;
    m->f = f;
    m->route = r;
    m->meter = meter;
    m->holder = holder;
    small_take(m, a, bytes, len, fin);
  } else {
    struct fwd_call *k = mem;
    k->f = f;
    k->route = r;
    k->meter = meter;
    call_take(k, a, bytes, len, fin);
  }
}

/* ---- events of clients' streams ---- */

static void client_data(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                        bool fin) {
  rn_quic_stream_consume_conn(s, len);
  struct fwd_call *k = owner;
  const bool was_asked = call_is_asked(k);
  call_enter(k);
  if (call_hears(k, data, len, fin))
    pump_request(k, data, len);
  /* The time until a hedge runs from the end of the request. */
  if (k->place != PLACE_ENDED &&
      ((!was_asked && call_is_asked(k) && k->replay == REPLAY_HEDGE) || pump_meets_empty(k)))
    call_arm(k);
  if (!call_is_whole(k))
    pump_expect_request(k);
  call_leave(k);
}
static void client_stop(void *owner, struct rn_quic_stream *s) {
  (void)s;
  call_enter(owner);
  end_cancelled(owner);
  call_leave(owner);
}
/* A client that worker_stop has asked to send no more answers with a reset. */
static void client_reset(void *owner, struct rn_quic_stream *s, uint64_t code) {
  const struct fwd_call *k = owner;
  (void)code;
  if (k->from == NULL || !k->from->closed)
    client_stop(owner, s);
}
static void client_writable(void *owner, struct rn_quic_stream *s) {
  (void)s;
  call_enter(owner);
  pump_to_client(owner);
  call_leave(owner);
}
static void client_closed(void *owner, struct rn_quic_stream *s) {
  struct fwd_call *k = owner;
  k->client = NULL;
  client_stop(k, s);
}

const struct rn_quic_stream_events fwd_client_streams = { .data = client_data,
                                                          .reset = client_reset,
                                                          .stop = client_stop,
                                                          .writable = client_writable,
                                                          .closed = client_closed };

/* ---- events of workers' streams ---- */

static void worker_data(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                        bool fin) {
  struct fwd_try *t = rn_quic_stream_user(s);
  (void)owner;
  rn_quic_stream_consume_conn(s, len);
  if (t == NULL || (len == 0 && !fin))
    return;
  call_enter(t->call);
  status_translate(t, data, len, fin);
  if (!fin)
    pump_expect_response(t);
  call_leave(t->call);
}

static void worker_reset(void *owner, struct rn_quic_stream *s, uint64_t code) {
  struct fwd_try *t = rn_quic_stream_user(s);
  (void)owner;
  if (t == NULL || t->call->response == RESPONSE_FIN)
    return;
  struct fwd_call *k = t->call;
  call_enter(k);
  /* That code is about our own certificate, so the client must not get it. */
  const bool has_expired = t->blocks && code == RN_QUIC_RESET_EXPIRED;
  k->reset_code =
      t->blocks && !has_expired && rn_reset_reason(code) != RN_REASON_NONE ? (uint8_t)code : 0;
  k->reading.refused =
      k->response == RESPONSE_AWAITED && (has_expired || rn_reset_is_not_run(k->reset_code));
  if (has_expired)
    rn_pool_retire(rn_quic_stream_conn(s));
  if (k->reading.refused)
    try_failed(t, has_expired ? RN_SETBACK_UNSENT : RN_SETBACK_OVERLOADED, RN_FORWARD_DROPPED,
               RN_REASON_FWD_RESET);
  else
    try_rejected(t, RN_REASON_FWD_RESET);
  call_leave(k);
}

/* Does not cancel the call: a published worker sends STOP_SENDING along with its answer, too. */
static void worker_stop(void *owner, struct rn_quic_stream *s) {
  struct fwd_try *t = rn_quic_stream_user(s);
  (void)owner;
  if (t == NULL)
    return;
  struct fwd_call *k = t->call;
  t->closed = true;
  if (k->from == t)
    rn_quic_stream_stop_after_answer(k->client);
  pump_settle(k);
}

static void worker_writable(void *owner, struct rn_quic_stream *s) {
  struct fwd_try *t = rn_quic_stream_user(s);
  (void)owner;
  if (t == NULL)
    return;
  if (t->call->has_flow && t->blocks)
    queue_note_credit(t);
  pump_to_worker(t);
  pump_settle(t->call);
}

static void worker_closed(void *owner, struct rn_quic_stream *s) {
  struct fwd_try *t = rn_quic_stream_user(s);
  (void)owner;
  if (t == NULL)
    return;
  call_enter(t->call);
  try_closed(t);
  call_leave(t->call);
}

static void worker_silent(void *owner, struct rn_quic_stream *s, bool may_fail) {
  struct fwd_try *t = rn_quic_stream_user(s);
  (void)owner;
  if (t == NULL || t->call->response != RESPONSE_AWAITED)
    return;
  call_enter(t->call);
  try_silent(t, may_fail);
  call_leave(t->call);
}

const struct rn_quic_stream_events fwd_worker_streams = { .data = worker_data,
                                                          .reset = worker_reset,
                                                          .stop = worker_stop,
                                                          .writable = worker_writable,
                                                          .silent = worker_silent,
                                                          .prefetch = fwd_prefetch,
                                                          .closed = worker_closed };

void rn_forward_tidy(struct rn_forward *f, void (*give_back)(void *mem, size_t n)) {
  rn_slab_tidy(f->chunks, forward_now(f), give_back);
}

/* ---- counters ---- */

const struct rn_forward_stats *rn_forward_stats(const struct rn_forward *f) {
  struct rn_forward_stats *st = (struct rn_forward_stats *)(uintptr_t)&f->stats;
  st->ended_calls = f->call_share->ended;
  st->ended_buffers = f->chunk_share->ended;
  return st;
}

uint64_t rn_forward_fail_calls(struct rn_forward *f, uint32_t n) {
  return rn_slab_fail_every(f->slab, n);
}
uint64_t rn_forward_fail_buffers(struct rn_forward *f, uint32_t n) {
  return rn_slab_fail_every(f->chunks, n);
}
