/* lib/rpc/request.c: turns the bytes of a new stream into a request and calls its handler. A
 * request is complete when its bytes are, not when FIN comes: a client holds its FIN back until it
 * has the answer. */
#include "rpc/classify.h"
#include "rpc/server_priv.h"
#include "util/err.h"
#include "util/layout.h"
#include "wire/rpc.h"
#include "wire/swim.h"

#include <string.h>

#define STREAM_NAME_AT 4u

/* A unary request could begin with the same bytes as a short name, but its rest would follow at
 * once. */
#define SHORT_NAME_NS UINT64_C(500000000)

/* The request is complete. r NULL: it is too large to be read to its end. */
static void request_begin(struct rn_call *c, const struct rn_wire_request *r, uint16_t meter_idx) {
  struct rn_rpc_server *v = c->v;
  call_begin(c, CALL_EV_REQUEST, meter_idx);
  if (!v->armed || r == NULL)
    return;
  const struct rn_rpc_begun b = { .kind = RN_HANDLER_UNARY,
                                  .s = c->s,
                                  .method = r->method,
                                  .method_bytes = r->method_bytes,
                                  .params_bytes = r->params_bytes };
  c->watched = v->watch->begun(v->watch->ctx, &b);
}

/* Whether the drain refuses c, a call of this handler. */
static inline bool is_drained(struct rn_call *c, const struct rn_handler *h) {
  return c->v->is_leaving && !drain_admits_to(c, h);
}

/* A handler with `admit` has several processes, and looks at the trait itself. */
static inline bool lacks_mark(const struct rn_call *c, const struct rn_rpc_method *m) {
  return (call_traits(c) & RN_TRAIT_IF_MARKED) != 0 && m != NULL && m->h->admit == NULL &&
         !m->h->is_idempotent && c->v->stats.draining == 0;
}

static __attribute__((noinline)) void refuse_unmarked(struct rn_call *c,
                                                      const struct rn_rpc_method *m) {
  c->h = m->h;
  c->meter_idx = m->meter_idx;
  rn_call_refuse_unmarked(c);
}

/* Whether the handler of m decides when this request may begin. */
static inline bool has_gate(struct rn_call *c, const struct rn_rpc_method *m, size_t params_bytes) {
  return m != NULL && m->h->admit != NULL && !is_drained(c, m->h) &&
         (m->lim.max_request_bytes == 0 || params_bytes <= m->lim.max_request_bytes);
}

/* The node drains, or has no such method. */
static void refuse_unserved(struct rn_call *c, const struct rn_wire_request *r) {
  c->asked.name = r->method;
  c->asked.bytes = r->method_bytes;
  if (drain_concerns(c))
    reply_refusal(c, RN_REASON_DRAINING, &c->v->stats.errors_draining);
  else
    reply_unknown_method(c, r->method, r->method_bytes);
}

static inline void dispatch(struct rn_call *c, const struct rn_wire_request *r,
                            const struct rn_rpc_method *m) {
  struct rn_rpc_server *v = c->v;
  c->id = r->id;
  c->params = r->params;
  c->params_bytes = r->params_bytes;
  if (c->gated && (m == NULL || m->h != c->h)) { /* the method has changed since its head came */
    gate_release(c);
    c->h = NULL;
  }
  if (lacks_mark(c, m)) {
    refuse_unmarked(c, m);
    return;
  }
  if (!c->gated && has_gate(c, m, r->params_bytes) && !gate_pass(c, m, true))
    return;
  request_begin(c, r, m != NULL ? m->meter_idx : RN_METER_OTHER);
  v->stats.requests++;
  if (m == NULL || (!c->gated && is_drained(c, m->h))) {
    refuse_unserved(c, r);
    return;
  }
  c->h = m->h;
  if (m->lim.max_request_bytes != 0 && r->params_bytes > m->lim.max_request_bytes) {
    reply_refusal(c, RN_REASON_LARGE_REQUEST, &v->stats.too_large);
    return;
  }
  if (!call_admit(c))
    return;
  c->gated = false;
  c->h->request(c, r->params, r->params_bytes);
  if (c->state != CALL_RUNNING)
    return;
  if (!c->held) {
    c->params = NULL;
    body_free(c->body);
    c->body = NULL;
  }
  if (c->h->keeps_time)
    rn_wheel_cancel(v->wheel, &c->deadline);
  else
    call_start_deadline(c, m->lim.request_timeout_ns);
}

void request_dispatch(struct rn_call *c, const struct rn_wire_request *r,
                      const struct rn_rpc_method *m) {
  dispatch(c, r, m);
}

/* rule: for this method, in v->access. */
static const struct rn_rpc_method *find_method(struct rn_rpc_server *v,
                                               const struct rn_wire_request *r, uint64_t rule) {
  const struct rn_rpc_method *m =
      rn_rpc_methods_find(v->methods, RN_HANDLER_UNARY, r->method, r->method_bytes);
  if (m != NULL) {
    v->last = m;
    v->last_name_bytes = r->method_bytes;
    v->last_rule = rule;
  }
  return m;
}

/* Whether to refuse c before its request is whole. Its sender can then send it elsewhere, and its
 * attempts cannot hold a drain. The published client reads no answer before that. */
static bool is_unserved(struct rn_call *c, const struct rn_rpc_method *m) {
  return c->blocks &&
         (m != NULL ? is_drained(c, m->h) : drain_concerns(c) || rn_call_may_turn_back(c));
}

/* A request that needs credit gets it only when it has a place. One that a drain has admitted takes
 * its place now too, so that the drain knows of it. One that would be refused and sent again is
 * refused at once. head: the bytes before its params. False: the call has ended. */
static bool admit_head(struct rn_call *c, const uint8_t *buf, size_t head, bool needs_credit) {
  const bool asks_mark = (call_traits(c) & RN_TRAIT_IF_MARKED) != 0;
  if (!needs_credit && !asks_mark && !c->v->is_leaving)
    return true;
  const uint64_t params_bytes = rn_wire_u64(buf + head - 8);
  const struct rn_rpc_method *m =
      rn_rpc_methods_find(c->v->methods, RN_HANDLER_UNARY, (const char *)buf + UNARY_NAME_AT,
                          (size_t)rn_wire_u64(buf + 8));
  c->id = rn_wire_u64(buf);
  if (lacks_mark(c, m)) {
    refuse_unmarked(c, m);
    return false;
  }
  if (is_unserved(c, m)) {
    const struct rn_wire_request r = { .id = c->id,
                                       .method = (const char *)buf + UNARY_NAME_AT,
                                       .method_bytes = (size_t)rn_wire_u64(buf + 8) };
    request_begin(c, &r, m != NULL ? m->meter_idx : RN_METER_OTHER);
    c->v->stats.requests++;
    refuse_unserved(c, &r);
    return false;
  }
  if (!has_gate(c, m, params_bytes))
    return true;
  const bool needs_gate = needs_credit || c->is_excepted ||
                          (asks_mark && m->h->lacks_mark != NULL && m->h->lacks_mark(c, m->h));
  return !needs_gate || gate_pass(c, m, false);
}

/* Reads a unary request and starts its handler. RN_OK: this is done, or the request was refused;
 * RN_ERR_SHORT with *need. */
static int read_unary(struct rn_call *c, const uint8_t *buf, size_t len, uint64_t rule,
                      size_t *need) {
  struct rn_wire_request r;
  size_t used;
  const uint64_t name_bytes = rn_wire_u64(buf + 8);
  const size_t head = RN_WIRE_REQUEST_HEAD_BYTES(
      name_bytes < RN_WIRE_NAME_BYTES_MAX ? name_bytes : RN_WIRE_NAME_BYTES_MAX);
  int err = rn_wire_request_get(buf, len, head + c->v->cfg.max_request_bytes, &r, &used, need);
  if (err == RN_OK) {
    dispatch(c, &r, find_method(c->v, &r, rule));
  } else if (err == RN_ERR_TOOBIG) {
    c->id = rn_wire_u64(buf);
    request_begin(c, NULL, RN_METER_OTHER);
    reply_refusal(c, RN_REASON_LARGE_REQUEST, &c->v->stats.too_large);
  } else if (err != RN_ERR_SHORT) {
    call_refuse(c, RN_REASON_BAD_REQUEST, &c->v->stats.bad_requests);
    err = RN_OK;
  } else if (len >= head && name_bytes <= RN_WIRE_NAME_BYTES_MAX && !c->gated &&
             !admit_head(c, buf, head, *need + RN_BLOCK_BYTES_MAX > RN_QUIC_FIRST_WINDOW)) {
    err = RN_OK;
  }
  return err == RN_ERR_SHORT ? err : RN_OK;
}

static void hand_to_gossip(struct rn_call *c, const uint8_t *buf, size_t len) {
  static const struct rn_handler nobody = { .kind = RN_HANDLER_GOSSIP };
  struct rn_rpc_server *v = c->v;
  v->stats.gossip++;
  c->context_is = CONTEXT_EMPTY;
  c->deadline_ns = 0;
  c->h = v->gossip != NULL ? v->gossip : &nobody;
  call_set_state(c, CALL_EV_REQUEST);
  rn_wheel_cancel(v->wheel, &c->deadline);
  if (v->gossip == NULL) {
    rn_call_gossip(c, NULL, 0);
    return;
  }
  c->h->request(c, buf, len);
  if (c->state != CALL_RUNNING)
    return;
  body_free(c->body);
  c->body = NULL;
}

/* Reads a gossip message and gives it to its handler. RN_OK: this is done, or the message was
 * refused; RN_ERR_SHORT with *need. */
static int read_gossip(struct rn_call *c, const uint8_t *buf, size_t len, size_t *need) {
  struct rn_swim_msg m;
  size_t used;
  /* *need says how many bytes to wait for. Otherwise the message would be read from its beginning
   * at each byte that comes. */
  int err = rn_swim_get_part(buf, len, &m, &used, need);
  if (err == RN_ERR_SHORT && *need <= RN_RPC_GOSSIP_MAX)
    return err;
  if (err == RN_OK && used <= RN_RPC_GOSSIP_MAX)
    hand_to_gossip(c, buf, used);
  else
    call_refuse(c, RN_REASON_BAD_REQUEST, &c->v->stats.gossip_bad);
  return RN_OK;
}

/* ---- who may call ---- */

/* Names of streaming methods from this length on are unambiguous. A worker without the method may
 * read a shorter name as part of the head of a unary request, whose method comes later. */
#define STREAM_NAME_SURE 6u

/* The rule for the method of a unary request; 0 also while its name is not complete. */
static uint64_t unary_rule(const struct rn_rpc_server *v, const uint8_t *buf, size_t len) {
  const uint64_t n = rn_wire_u64(buf + 8);
  return n <= len - UNARY_NAME_AT
             ? rn_rpc_access_rule(&v->access, (const char *)buf + UNARY_NAME_AT, (size_t)n)
             : 0;
}

/* The rules that a client must pass for a streaming method whose name has n bytes. */
static uint64_t streaming_rules(const struct rn_rpc_server *v, const uint8_t *buf, size_t n,
                                bool forwarded) {
  return forwarded && n < STREAM_NAME_SURE
             ? rn_rpc_access_all(&v->access)
             : rn_rpc_access_rule(&v->access, (const char *)buf + STREAM_NAME_AT, n);
}

/* ---- diverted calls ---- */

/* Whether the diversion may be asked about these bytes as a name. A route's pattern may match any
 * name, so lengths from other messages must not be mistaken for a name. */
static bool is_name(const uint8_t *name, size_t len) {
  size_t i = 0;
  while (i < len && name[i] >= 0x20 && name[i] < 0x7f)
    i++;
  if (i == len)
    return true;
  for (; i < len; i++) {
    if (name[i] < 0x20 || name[i] == 0x7f)
      return false;
  }
  return rn_wire_utf8_ok(name, len);
}

static bool diverts(const struct rn_rpc_server *v) {
  return v->diversion != NULL && !v->is_leaving;
}

/* Whether the diversion may take a call of which len bytes are here. The diversion gives the credit
 * for all bytes. So a call that got credit before the diversion was set stays with the server. */
static bool may_leave(const struct rn_call *c, size_t len) {
  return c->v->diversion != NULL && c->uncredited == len;
}

static void *streaming_route(const struct rn_call *c, const uint8_t *buf, size_t len) {
  const struct rn_rpc_diversion *d = c->v->diversion;
  if (len < STREAM_NAME_AT)
    return NULL;
  uint32_t n = rn_wire_u32(buf);
  if (n < RN_WIRE_STREAM_NAME_MIN || n > RN_WIRE_NAME_BYTES_MAX || len - STREAM_NAME_AT < n ||
      !is_name(buf + STREAM_NAME_AT, n))
    return NULL;
  return d->route(d->ctx, RN_HANDLER_STREAMING, (const char *)buf + STREAM_NAME_AT, n);
}

/* Whether the id of a unary request also reads as the length and name of a streaming method. No
 * peer sends that by chance. A worker with such a method would mistake the request for a streaming
 * call, which the diversion was not asked about. */
static bool reads_as_streaming(const uint8_t *buf) {
  const uint32_t n = rn_wire_u32(buf);
  return n >= 1 && n <= UNARY_NAME_AT - STREAM_NAME_AT && is_name(buf + STREAM_NAME_AT, n);
}

/* The route of the unary request that begins in buf; NULL: it is not diverted. */
static void *unary_route(const struct rn_rpc_diversion *d, const uint8_t *buf, size_t len) {
  uint64_t n = rn_wire_u64(buf + 8);
  if (n == 0 || n > RN_WIRE_NAME_BYTES_MAX || n > len - UNARY_NAME_AT || reads_as_streaming(buf) ||
      !is_name(buf + UNARY_NAME_AT, (size_t)n))
    return NULL;
  return d->route(d->ctx, RN_HANDLER_UNARY, (const char *)buf + UNARY_NAME_AT, (size_t)n);
}

/* Gives a stream that has no owner to the diversion, unless the call is not admitted. */
static void hand_over(struct rn_rpc_server *v, void *route, struct rn_rpc_arrival *a,
                      const uint8_t *buf, size_t len, bool fin) {
  struct rn_status why;
  a->forwarded = true;
  if (arrival_admit(v, a, &why)) {
    v->diversion->take(v->diversion->ctx, route, a, buf, len, fin);
    return;
  }
  rn_quic_stream_consume(a->s, len);
  status_turn_away(v, a, a->kind == RN_HANDLER_UNARY ? rn_wire_u64(buf) : 0, &why, fin);
}

/* Ends c, and hands its stream and the credit for it to the diversion. */
static void leave_with(struct rn_call *c, void *route, enum rn_handler_kind kind,
                       const uint8_t *buf, size_t len, bool fin) {
  const bool unary = kind == RN_HANDLER_UNARY;
  struct rn_rpc_arrival a;
  arrival_of(c, kind, (const char *)buf + (unary ? UNARY_NAME_AT : STREAM_NAME_AT),
             unary ? (size_t)rn_wire_u64(buf + 8) : rn_wire_u32(buf), &a);
  c->uncredited = 0;
  call_done(c); /* buf and the context may be in its bodies, which stay until our caller returns */
  hand_over(c->v, route, &a, buf, len, fin);
}

bool request_divert(struct rn_rpc_server *v, struct rn_quic_stream *s, const uint8_t *data,
                    size_t len, bool fin) {
  struct rn_rpc_arrival a;
  size_t block = 0;
  rn_clear(&a, sizeof(a));
  a.kind = RN_HANDLER_UNARY;
  a.meter_idx = RN_METER_OTHER;
  a.s = s;
  if (!diverts(v) ||
      (rn_quic_stream_has_blocks(s) && rn_context_get(data, len, &a.context, &block) != RN_OK) ||
      len - block < RN_WIRE_REQUEST_HEAD_BYTES(1) || rn_wire_u32(data + block + 4) != 0)
    return false;
  data += block;
  len -= block;
  void *route = unary_route(v->diversion, data, len);
  if (route == NULL)
    return false;
  const bool doubted = arrival_doubt(v, s, &a.context);
  const uint64_t rule = unary_rule(v, data, len);
  if (rule != 0 && !arrival_passes(v, s, &a.context, rule))
    return false;
  v->stats.callers_ignored += doubted;
  if (a.context.caller_key != 0)
    rn_quic_stream_set_caller(s, a.context.caller_key);
  a.method = (const char *)data + UNARY_NAME_AT;
  a.method_bytes = (size_t)rn_wire_u64(data + 8);
  a.deadline_ns = arrival_deadline(v, &a.context);
  arrival_complete(v, &a);
  rn_quic_stream_own(s, &rn_quic_stream_ignored, NULL);
  if (block > 0)
    rn_quic_stream_consume(s, block);
  hand_over(v, route, &a, data, len, fin);
  return true;
}

/* ---- early data ---- */

static bool is_early(const struct rn_rpc_server *v, const struct rn_handler *h) {
  for (uint32_t i = 0; i < v->configured_count; i++) {
    if (v->configured[i].early && strcmp(v->configured[i].name, h->name) == 0)
      return true;
  }
  return h->early;
}

static bool hooks_allow_early(const struct rn_rpc_hooks *h, const char *method) {
  return h == NULL || h->may_be_early == NULL || h->may_be_early(h->ctx, method, strlen(method));
}

bool rn_rpc_server_stream_early(const struct rn_rpc_server *v, const struct rn_quic_stream *s,
                                const uint8_t *data, size_t len) {
  if (rn_quic_stream_has_blocks(s)) {
    struct rn_context x;
    size_t block = 0;
    /* Only the end of the handshake shows whether the peer may name a caller. */
    if (rn_context_get(data, len, &x, &block) != RN_OK || (x.has & RN_HAS_CALLER) != 0)
      return false;
    data += block;
    len -= block;
  }
  /* Only with an id below 2^32 are the bytes sure to be a unary request: classify.c. */
  if (len < UNARY_NAME_AT || rn_wire_u32(data + 4) != 0 ||
      rn_wire_u64(data + 8) > len - UNARY_NAME_AT)
    return false;
  const struct rn_rpc_method *m = rn_rpc_methods_find(
      v->methods, RN_HANDLER_UNARY, (const char *)data + UNARY_NAME_AT, rn_wire_u64(data + 8));
  return m != NULL && is_early(v, m->h) && unary_rule(v, data, len) == 0 &&
         hooks_allow_early(v->hooks, m->h->name) &&
         (v->diversion == NULL || unary_route(v->diversion, data, len) == NULL);
}

/* ---- reading ---- */

/* Whether c's bytes are too few to classify, but read as the name of a streaming method. */
static bool is_short_name(const struct rn_call *c) {
  const struct body *b = c->body;
  const struct rn_handler *h;
  size_t name_bytes;
  if (b == NULL || b->len <= STREAM_NAME_AT || b->len >= UNARY_NAME_AT)
    return false;
  const uint32_t n = rn_wire_u32(b->bytes);
  return n >= RN_WIRE_STREAM_NAME_MIN && n <= b->len - STREAM_NAME_AT &&
         is_name(b->bytes + STREAM_NAME_AT, n) &&
         rn_rpc_classify(c->v->methods, b->bytes, b->len, &h, &name_bytes) == RN_RPC_MORE;
}

/* c is incomplete, and len more of its bytes have come. */
static void await_rest(struct rn_call *c, size_t len) {
  const size_t had = c->body->len - len;
  const bool is_short = is_short_name(c);
  if (is_short || c->short_name || rn_wire_is_progress(had, len))
    rn_wheel_cancel(c->v->wheel, &c->deadline);
  c->short_name = is_short;
  call_start_deadline(c, is_short ? SHORT_NAME_NS : 0);
}

void request_turn_away(struct rn_call *c, const uint8_t *data, size_t len, enum rn_reason why) {
  const struct rn_handler *h;
  size_t name_bytes;
  if (rn_rpc_classify(c->v->methods, data, len, &h, &name_bytes) != RN_RPC_UNARY) {
    call_refuse(c, RN_REASON_NO_MEMORY_FOR_HEAD, NULL);
    return;
  }
  c->id = rn_wire_u64(data);
  request_begin(c, NULL, c->meter_idx);
  reply_refusal(c, why, &c->v->stats.errors_overload);
}

/* The bytes begin a unary request. RN_OK: it was handled or refused; RN_ERR_SHORT with *need. */
static int feed_unary(struct rn_call *c, const uint8_t *buf, size_t len, bool fin, size_t *need) {
  const struct rn_rpc_server *v = c->v;
  const uint64_t rule = unary_rule(v, buf, len);
  if (!call_passes(c, rule)) {
    c->id = rn_wire_u64(buf);
    request_begin(c, NULL, RN_METER_OTHER);
    reply_denied(c, (const char *)buf + UNARY_NAME_AT, (size_t)rn_wire_u64(buf + 8));
    return RN_OK;
  }
  void *route = may_leave(c, len) ? unary_route(v->diversion, buf, len) : NULL;
  if (route == NULL || (v->is_leaving && !drain_admits(c, RN_HANDLER_UNARY)))
    return read_unary(c, buf, len, rule, need);
  leave_with(c, route, RN_HANDLER_UNARY, buf, len, fin);
  return RN_OK;
}

/* buf begins with the whole name of the method. */
static void refuse_stream(struct rn_call *c, const uint8_t *buf, enum rn_reason why) {
  c->asked.name = (const char *)buf + STREAM_NAME_AT;
  c->asked.bytes = rn_wire_u32(buf);
  reply_refused_stream(c, why);
}

/* A draining server refuses the call here: without the route, its bytes may read as anything. */
static void divert_stream(struct rn_call *c, void *route, const uint8_t *buf, size_t len,
                          bool fin) {
  if (c->v->is_leaving && !drain_admits(c, RN_HANDLER_STREAMING))
    refuse_stream(c, buf, RN_REASON_DRAINING);
  else if (call_passes(c, streaming_rules(c->v, buf, rn_wire_u32(buf), true)))
    leave_with(c, route, RN_HANDLER_STREAMING, buf, len, fin);
  else
    refuse_stream(c, buf, RN_REASON_DENIED);
}

/* The items begin at buf[at]. buf may be the call's body: the name came in pieces then. */
static void feed_items(struct rn_call *c, const uint8_t *buf, size_t len, size_t at, bool fin) {
  struct body *b = c->body;
  c->body = NULL; /* these bytes are new to the parser of items */
  streaming_feed(c, buf + at, len - at, fin);
  body_free(b);
}

void request_feed(struct rn_call *c, const uint8_t *data, size_t len, bool fin) {
  const uint8_t *buf = data;
  size_t n = len, need = 0, name_bytes = 0;
  struct rn_wire_request r;
  const struct rn_rpc_method *m = c->body == NULL ? request_repeated(c->v, data, len, &r) : NULL;
  if (m != NULL && call_passes(c, c->v->last_rule)) {
    dispatch(c, &r, m);
    return;
  }
  if (call_has_context(c) && (c->context.has & RN_HAS(CLAIM)) != 0) {
    gate_claim(c);
    return;
  }
  if (c->body != NULL) {
    if (body_append(c, data, len, c->need) != RN_OK) {
      request_turn_away(c, c->body->bytes, c->body->len, RN_REASON_NO_MEMORY);
      return;
    }
    buf = c->body->bytes;
    n = c->body->len;
  }
  /* Parse again only when all the bytes that the parser asked for are there. */
  if (n < c->need && !fin)
    goto keep;
  const struct rn_handler *h = NULL;
  const bool is_routed = c->v->diversion != NULL && c->uncredited == n; /* also while it drains */
  void *route = is_routed ? streaming_route(c, buf, n) : NULL;
  if (route != NULL) {
    divert_stream(c, route, buf, n, fin);
    return;
  }
  switch (rn_rpc_classify(c->v->methods, buf, n, &h, &name_bytes)) {
  case RN_RPC_UNARY:
    if (feed_unary(c, buf, n, fin, &need) == RN_OK)
      return;
    c->need = need;
    break;
  case RN_RPC_STREAM:
    if (is_drained(c, h)) {
      refuse_stream(c, buf, RN_REASON_DRAINING);
      return;
    }
    if (!call_passes(c, streaming_rules(c->v, buf, name_bytes, false))) {
      refuse_stream(c, buf, RN_REASON_DENIED);
      return;
    }
    streaming_open(c, h);
    if (c->state == CALL_STREAMING)
      feed_items(c, buf, n, STREAM_NAME_AT + name_bytes, fin);
    return;
  case RN_RPC_STREAM_UNKNOWN:
    refuse_stream(c, buf, RN_REASON_UNKNOWN_METHOD);
    return;
  case RN_RPC_SWIM:
    if (read_gossip(c, buf, n, &need) == RN_OK)
      return;
    c->need = need;
    break;
  case RN_RPC_MSGPACK:
    reply_msgpack(c, buf, n);
    return;
  case RN_RPC_BAD:
    call_refuse(c, RN_REASON_BAD_REQUEST, &c->v->stats.bad_requests);
    return;
  case RN_RPC_MORE:
    break;
  }
keep:
  if (fin) { /* no more can come */
    call_refuse(c, RN_REASON_BAD_REQUEST, &c->v->stats.bad_requests);
    return;
  }
  if (c->body == NULL && body_append(c, data, len, need) != RN_OK) {
    request_turn_away(c, data, len, RN_REASON_NO_MEMORY);
    return;
  }
  await_rest(c, len);
}
