/* lib/rpc/arrival.c: the context of a call: its block, its caller, and what the hooks see. */
#include <string.h>

#include "rpc/server_priv.h"
#include "util/err.h"

/* Members of a context that point into its block. */
#define POINTS_TO_BLOCK                                                                            \
  (RN_HAS(TRACE_STATE) | RN_HAS(HASH_KEY) | RN_HAS(CALLER_NAMES) | RN_HAS(METADATA) | RN_HAS_OTHERS)

#define NOT_FOR_HANDLERS                                                                           \
  (RN_HAS_ONE_HOP | RN_HAS(BARE_ITEMS) | RN_HAS(CALLER_KEY) | RN_HAS(ATTEMPTS))

/* ---- the caller ---- */

void rn_rpc_server_trust(struct rn_rpc_server *v, const char (*patterns)[RN_IDENTITY_TEXT_BYTES],
                         uint32_t count) {
  v->trusted = patterns;
  v->trusted_count = count;
  v->trust_version += 2;
}

void rn_rpc_server_access_by_caller(struct rn_rpc_server *v, bool by_caller) {
  v->access_by_caller = by_caller;
}

bool arrival_is_trusted(const struct rn_rpc_server *v, const struct rn_quic_stream *s) {
  struct rn_identity *peer = rn_quic_conn_peer(rn_quic_stream_conn(s));
  if (peer == NULL || v->trusted_count == 0)
    return false;
  if ((peer->trust & ~1u) != v->trust_version)
    peer->trust = v->trust_version | rn_identity_fits(peer, v->trusted, v->trusted_count);
  return (peer->trust & 1) != 0;
}

bool arrival_doubt(const struct rn_rpc_server *v, const struct rn_quic_stream *s,
                   struct rn_context *x) {
  if ((x->has & RN_HAS_CALLER) == 0 ||
      ((x->has & RN_HAS(CALLER_ADDR)) != 0 && arrival_is_trusted(v, s)))
    return false;
  x->has &= ~RN_HAS_CALLER;
  x->caller_names = NULL;
  x->caller_names_bytes = 0;
  return x->caller_addr.port != 0 || x->caller_key == 0; /* else a proxy has named nobody */
}

/* Makes the peer the caller, unless x has one that was believed. */
static void fill_caller(const struct rn_quic_stream *s, struct rn_context *x) {
  if ((x->has & RN_HAS(CALLER_ADDR)) != 0)
    return;
  const struct rn_quic_conn *conn = rn_quic_stream_conn(s);
  const struct rn_identity *peer = rn_quic_conn_peer(conn);
  x->has |= RN_HAS(CALLER_ADDR);
  x->caller_addr = *rn_quic_conn_remote(conn);
  if (peer != NULL) {
    x->has |= RN_HAS(CALLER_NAMES);
    x->caller_names = peer->names;
    x->caller_names_bytes = (uint16_t)peer->bytes;
  }
}

bool arrival_is_client(const struct rn_rpc_server *v, const struct rn_quic_stream *s,
                       const struct rn_context *x, uint64_t rules) {
  struct rn_identity *peer = rn_quic_conn_peer(rn_quic_stream_conn(s));
  if (rn_rpc_access_allows(&v->access, peer, rules))
    return true;
  if (!v->access_by_caller || !arrival_is_trusted(v, s))
    return false;
  return x == NULL || (x->has & RN_HAS(CALLER_ADDR)) == 0 ||
         rn_rpc_access_has_client(&v->access, x->caller_names, x->caller_names_bytes,
                                  rules & ~peer->allowed);
}

bool arrival_passes(const struct rn_rpc_server *v, const struct rn_quic_stream *s,
                    const struct rn_context *x, uint64_t rules) {
  if (!arrival_is_client(v, s, x, rules))
    return false;
  if (!rn_rpc_access_asks_caller(&v->access, rules))
    return true;
  struct rn_context filled = x != NULL ? *x : (struct rn_context){ 0 };
  fill_caller(s, &filled);
  return rn_rpc_access_allows_caller(&v->access, filled.caller_names, filled.caller_names_bytes,
                                     rules);
}

bool call_may(const struct rn_call *c, const char *method, size_t len) {
  return call_passes(c, rn_rpc_access_rule(&c->v->access, method, len));
}

/* ---- the block ---- */

static void refuse_block(struct rn_call *c, int err) {
  if (err == RN_ERR_TOOBIG)
    call_refuse(c, RN_REASON_LARGE_CONTEXT, &c->v->stats.contexts_too_large);
  else
    call_refuse(c, RN_REASON_BAD_CONTEXT, &c->v->stats.contexts_bad);
}

/* c->context was read. */
static void accept_block(struct rn_call *c) {
  if ((c->context.has & POINTS_TO_BLOCK) != 0 && c->block == NULL)
    c->context_is = CONTEXT_BORROWED;
  else
    c->context_is = c->context.has != 0 ? CONTEXT_KEPT : CONTEXT_EMPTY;
  c->head = (c->context.has & RN_HAS(WANTS_LOAD)) != 0 ? FIRST_BLOCK_FILLED : FIRST_BLOCK_EMPTY;
  c->deadline_ns = arrival_deadline(c->v, &c->context);
  if (c->context.caller_key != 0)
    rn_quic_stream_set_caller(c->s, c->context.caller_key);
  if ((c->context.has & RN_HAS_CALLER) != 0)
    c->v->stats.callers_ignored += arrival_doubt(c->v, c->s, &c->context);
}

/* Adds to c->body what data has of the block, and counts that in *used. Returns as rn_context_get,
 * or RN_ERR_LIMIT. */
static int gather_block(struct rn_call *c, const uint8_t *data, size_t len, size_t *used) {
  for (*used = 0;;) {
    const size_t have = c->body != NULL ? c->body->len : 0;
    size_t need = 1;
    const int err =
        have > 0 ? rn_context_get(c->body->bytes, have, &c->context, &need) : RN_ERR_SHORT;
    if (err != RN_ERR_SHORT || *used == len)
      return err;
    const size_t n = need - have < len - *used ? need - have : len - *used;
    if (body_append(c, data + *used, n, need) != RN_OK)
      return RN_ERR_LIMIT;
    *used += n;
  }
}

/* The block does not lie whole in data. Returns as arrival_read. */
static size_t read_in_pieces(struct rn_call *c, const uint8_t *data, size_t len, bool fin) {
  const size_t had = c->body != NULL ? c->body->len : 0;
  size_t used = 0;
  const int err = gather_block(c, data, len, &used);
  c->uncredited -= used;
  rn_quic_stream_consume(c->s, used);
  if (err == RN_OK) {
    c->block = c->body;
    c->body = NULL;
    accept_block(c);
    return used;
  }
  if (err == RN_ERR_LIMIT) {
    call_refuse(c, RN_REASON_NO_MEMORY_FOR_HEAD, NULL);
  } else if (err != RN_ERR_SHORT || fin) {
    refuse_block(c, err);
  } else {
    if (rn_wire_is_progress(had, used))
      rn_wheel_cancel(c->v->wheel, &c->deadline);
    call_start_deadline(c, 0);
  }
  return 0;
}

size_t arrival_read(struct rn_call *c, const uint8_t *data, size_t len, bool fin) {
  size_t used = 0;
  const int err = c->body == NULL ? rn_context_get(data, len, &c->context, &used) : RN_ERR_SHORT;
  if (err == RN_ERR_SHORT)
    return read_in_pieces(c, data, len, fin);
  if (err != RN_OK) {
    refuse_block(c, err);
    return 0;
  }
  accept_block(c);
  if (c->v->diversion != NULL) { /* it gives credit only for the bytes behind the block */
    c->uncredited -= used;
    rn_quic_stream_consume(c->s, used);
  }
  return used;
}

int arrival_keep(struct rn_call *c) {
  const struct rn_fields *fields = &c->context.fields;
  c->context_is = CONTEXT_KEPT;
  c->block = body_new(c, fields->len);
  if (c->block == NULL)
    return RN_ERR_LIMIT;
  memcpy(c->block->bytes, fields->data, fields->len);
  rn_context_move(&c->context, c->block->bytes);
  return RN_OK;
}

void rn_call_context(const struct rn_call *c, struct rn_context *out) {
  *out = call_has_context(c) ? c->context : (struct rn_context){ 0 };
  if ((out->has & POINTS_TO_BLOCK) == 0) /* they were not kept */
    out->fields = (struct rn_fields){ 0 };
  fill_caller(c->s, out);
}

bool rn_call_only_caller(const struct rn_call *c, struct rn_addr *out) {
  const struct rn_quic_conn *conn = rn_quic_stream_conn(c->s);
  const uint32_t has = call_has_context(c) ? c->context.has & ~NOT_FOR_HANDLERS : 0;
  if (has == RN_HAS(CALLER_ADDR))
    *out = c->context.caller_addr;
  else if (has == 0 && rn_quic_conn_peer(conn) == NULL)
    *out = *rn_quic_conn_remote(conn);
  else
    return false;
  return true;
}

uint32_t rn_call_caller_key(const struct rn_call *c) {
  return call_has_context(c) ? c->context.caller_key : 0;
}

uint64_t rn_call_deadline(const struct rn_call *c) { return c->deadline_ns; }

/* ---- hooks ---- */

void rn_rpc_server_hooks(struct rn_rpc_server *v, const struct rn_rpc_hooks *h) { v->hooks = h; }
const struct rn_rpc_hooks *rn_rpc_server_hooks_of(const struct rn_rpc_server *v) {
  return v->hooks;
}

bool rn_rpc_server_knows(const struct rn_rpc_server *v, const char *method, size_t len) {
  return rn_rpc_methods_find(v->methods, RN_HANDLER_UNARY, method, len) != NULL ||
         rn_rpc_methods_find(v->methods, RN_HANDLER_STREAMING, method, len) != NULL ||
         rn_metering_forwarded(&v->metering, method, len, RN_METER_OTHER) != RN_METER_OTHER;
}

void arrival_complete(const struct rn_rpc_server *v, struct rn_rpc_arrival *a) {
  a->from_proxy = a->context.caller_addr.family != 0;
  a->begun_ns = server_now(v);
  fill_caller(a->s, &a->context);
}

void arrival_of(const struct rn_call *c, enum rn_handler_kind kind, const char *method, size_t len,
                struct rn_rpc_arrival *a) {
  const bool begun = c->state != CALL_READING;
  a->kind = kind;
  a->forwarded = false;
  a->from_proxy = slow_is_relayed(c);
  a->meter_idx = c->meter_idx;
  a->s = c->s;
  a->method = method != NULL ? method : "";
  a->method_bytes = len;
  a->params_bytes = kind == RN_HANDLER_UNARY ? c->params_bytes : 0;
  rn_call_context(c, &a->context);
  a->begun_ns = begun ? c->begun_ns : server_now(c->v);
  a->deadline_ns = c->deadline_ns;
  a->note[0] = c->note[0];
  a->note[1] = c->note[1];
}

bool arrival_admit(struct rn_rpc_server *v, struct rn_rpc_arrival *a, struct rn_status *why) {
  const struct rn_rpc_hooks *h = v->hooks;
  struct rn_rpc_refusal refusal = { 0 };
  if (a->deadline_ns != 0 && a->deadline_ns <= server_now(v)) {
    v->stats.errors_expired++;
    *why = rn_reason_status(RN_REASON_DEADLINE, RN_HAS(NOT_RUN));
    return false;
  }
  if (h == NULL || h->admit == NULL || h->admit(h->ctx, a, &refusal))
    return true;
  *why = status_of(refusal.code, refusal.text, strlen(refusal.text));
  why->has |= RN_HAS(NOT_RUN);
  return false;
}

bool call_admit_slowly(struct rn_call *c) {
  struct rn_rpc_arrival a;
  struct rn_status why;
  arrival_of(c, c->h->kind, c->h->name, strlen(c->h->name), &a);
  const bool admitted = arrival_admit(c->v, &a, &why);
  c->note[0] = a.note[0];
  c->note[1] = a.note[1];
  if ((a.context.has & RN_HAS(TRACE)) != 0) {
    if (!call_has_context(c)) {
      c->context = (struct rn_context){ 0 };
      c->context_is = CONTEXT_KEPT;
    }
    c->context.has |= RN_HAS(TRACE);
    c->context.trace = a.context.trace;
  }
  if (!admitted)
    reply_failure(c, &why);
  return admitted;
}

static struct rn_rpc_ending arrival_ending(const struct rn_rpc_server *v,
                                           const struct rn_status *st, uint64_t request_bytes,
                                           uint64_t answer_bytes) {
  return (struct rn_rpc_ending){ .code = st->code,
                                 .not_run = (st->has & RN_HAS(NOT_RUN)) != 0,
                                 .turned_back = (st->has & RN_HAS(NO_PLACE)) != 0,
                                 .text = st->text != NULL ? st->text : "",
                                 .text_bytes = st->text_bytes,
                                 .ended_ns = server_now(v),
                                 .request_bytes = request_bytes,
                                 .answer_bytes = answer_bytes };
}

void arrival_tell_end(const struct rn_rpc_server *v, const struct rn_rpc_arrival *a,
                      const struct rn_status *st, uint64_t request_bytes, uint64_t answer_bytes) {
  const struct rn_rpc_ending e = arrival_ending(v, st, request_bytes, answer_bytes);
  v->hooks->ended(v->hooks->ctx, a, &e);
}

void call_tell_end(struct rn_call *c, const struct rn_status *st, uint64_t answer_bytes) {
  const struct rn_status plain = { .code = c->code };
  struct rn_rpc_arrival a;
  if (c->end_told || !rn_rpc_hooks_want(c->v->hooks, c->code, c->note))
    return;
  c->end_told = true;
  const bool unary = c->state == CALL_RUNNING;
  const char *name = c->h != NULL ? c->h->name : NULL;
  arrival_of(c, unary ? RN_HANDLER_UNARY : RN_HANDLER_STREAMING,
             name != NULL ? name : c->asked.name, name != NULL ? strlen(name) : c->asked.bytes, &a);
  struct rn_rpc_ending e = arrival_ending(
      c->v, st != NULL ? st : &plain,
      c->state == CALL_STREAMING ? c->items_rx_bytes : c->params_bytes, answer_bytes);
  e.wait = c->turn != TURN_AT_ONCE ? &c->wait : NULL;
  c->v->hooks->ended(c->v->hooks->ctx, &a, &e);
}
