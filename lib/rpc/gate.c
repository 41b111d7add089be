/* lib/rpc/gate.c: calls whose handler decides when they may begin, and claims for their places. */
#include "rpc/server_priv.h"
#include "util/err.h"
#include "wire/claim.h"

/* ---- calls ---- */

void gate_release(struct rn_call *c) {
  c->gated = false;
  c->h->cancel(c);
  rn_call_wait_ends(c);
}

bool rn_call_may_turn_back(const struct rn_call *c) {
  return call_has_context(c) && (c->context.has & RN_HAS(NO_QUEUE)) != 0;
}

void rn_call_proceed(struct rn_call *c) {
  call_count(c);
  rn_call_wait_ends(c);
  if (!c->busy)
    call_credit(c);
}

/* The caller sees no error, so none is counted or logged. */
void rn_call_send_back(struct rn_call *c, const struct rn_status *why) {
  struct rn_status st = *why;
  st.has |= RN_HAS(NO_PLACE);
  rn_call_wait_ends(c);
  if ((c->note[0] | c->note[1]) != 0) /* the hooks have admitted it, and may hold a record */
    call_tell_end(c, &st, 0);
  c->unwanted = c->end_told = true; /* credit would tell the dispatcher that the call has a place */
  c->outcome = RN_RPC_CANCELLED;
  if (c->count == COUNT_DUE)
    c->count = COUNT_NEVER;
  if (rn_rpc_write_failure(c->s, c->h->kind, c->id, &st) != RN_OK) {
    c->v->stats.unanswered++;
    rn_reset_stream(c->s, RN_REASON_NO_SEND_BUFFER);
  }
  if (c->state == CALL_RUNNING)
    call_end(c, RN_RPC_CANCELLED, 0);
  else
    call_done(c);
}

uint8_t rn_call_traits(const struct rn_call *c) { return call_traits(c); }

const struct rn_context *rn_call_fields(const struct rn_call *c) {
  static const struct rn_context none;
  return call_has_context(c) ? &c->context : &none;
}

void rn_call_refuse_unmarked(struct rn_call *c) {
  const struct rn_status st =
      rn_reason_status(RN_REASON_APP_UNMARKED, RN_HAS(NOT_RUN) | RN_HAS(UNMARKED));
  c->v->stats.unmarked++;
  rn_call_send_back(c, &st);
}

/* ---- claims ---- */

static void on_claim_cancel(struct rn_call *c) { c->claimed->cancel(c); }

/* Like gossip, a claim is no call of a user: it has no meter, hook or timeout. */
const struct rn_handler gate_claims = { .name = RN_CLAIM_METHOD,
                                        .kind = RN_HANDLER_GOSSIP,
                                        .cancel = on_claim_cancel };

/* Without fields the first block is empty, which says that the method needs no claims. */
static void refuse_claim(struct rn_call *c, enum rpcnet_code code, uint32_t has) {
  struct rn_status st = status_of(code, "", 0);
  st.has |= has;
  if (rn_rpc_write_failure(c->s, RN_HANDLER_STREAMING, 0, &st) != RN_OK)
    rn_reset_stream(c->s, RN_REASON_NO_SEND_BUFFER);
  call_done(c);
}

void gate_claim(struct rn_call *c) {
  struct rn_rpc_server *v = c->v;
  struct rn_claim claim;
  if (!rn_claim_get(&c->context, &claim)) {
    call_refuse(c, RN_REASON_BAD_CONTEXT, &v->stats.contexts_bad);
    return;
  }
  const enum rn_handler_kind kind = claim.streaming ? RN_HANDLER_STREAMING : RN_HANDLER_UNARY;
  const struct rn_rpc_method *m =
      rn_rpc_methods_find(v->methods, kind, claim.method, claim.method_bytes);
  const uint64_t rule = rn_rpc_access_rule(&v->access, claim.method, claim.method_bytes);
  c->context_is = CONTEXT_EMPTY;
  c->deadline_ns = 0;
  c->h = &gate_claims;
  call_set_state(c, CALL_EV_REQUEST);
  rn_wheel_cancel(v->wheel, &c->deadline);
  if (v->stats.draining != 0 || (m == NULL && v->diversion == NULL) ||
      !arrival_is_client(v, c->s, NULL, rule)) {
    rn_claim_end(c);
  } else if (m == NULL || m->h->claim == NULL) { /* its calls need no place */
    refuse_claim(c, RPCNET_CODE_UNIMPLEMENTED, 0);
  } else {
    c->claimed = m->h;
    m->h->claim(c, m->h, &claim, call_passes(c, rule) || arrival_is_trusted(v, c->s));
  }
}

/* The first block alone says that the claim still waits, while other calls get places. */
bool rn_claim_grant(struct rn_call *c, uint32_t calls) {
  uint8_t bytes[1 + 4 + RN_CLAIM_GRANT_BYTES] = { RN_BLOCK_EMPTY, RN_CLAIM_GRANT_BYTES };
  const size_t from = c->head == FIRST_BLOCK_SENT, to = calls > 0 ? sizeof(bytes) : 1;
  rn_wire_put_u32(bytes + 1 + 4, calls);
  if (to > from && rn_quic_stream_write(c->s, bytes + from, to - from, false) != RN_OK)
    return false;
  c->head = FIRST_BLOCK_SENT;
  c->has_run = calls > 0;
  return true;
}

void rn_claim_end(struct rn_call *c) {
  static const uint8_t end[4 + 1]; /* the end marker, and an empty trailer */
  if (c->head != FIRST_BLOCK_SENT) {
    refuse_claim(c, RPCNET_CODE_UNAVAILABLE, RN_HAS(NOT_RUN) | RN_HAS(NO_PLACE));
    return;
  }
  if (!c->has_run) /* any item but a grant would say that the method needs no claims */
    rn_reset_stream(c->s, RN_REASON_NONE);
  else if (rn_quic_stream_write(c->s, end, sizeof(end), true) != RN_OK)
    rn_reset_stream(c->s, RN_REASON_NO_SEND_BUFFER);
  call_done(c);
}
