/* gateway/retry.c: converts a call in JSON again after a worker has refused its schema. */
#include "gateway/exchange.h"

/* Of a stream. Flow control lets far less leave before a worker has accepted it. */
#define KEPT_BYTES (1u << 20)
/* For a description, while workers refuse the call. With their pauses these take about 10 s. A
 * director of 0.1.2 finds a redeployed service's description only when gossip has brought its
 * offer. Later ones ask the worker that has refused. */
#define VAIN_SEARCHES 128u

void rn_gw_use_types(struct rn_gw_exchange *x, struct rn_gw_types *t) {
  x->schema = t->typed.schema;
  rn_gw_types_hold(&x->types, t);
}

/* Moves bytes from the front of the input to `kept`. False: there is no room. */
static bool move_input(struct rn_gw_exchange *x, size_t len) {
  if (len == 0)
    return true;
  if (x->kept.block == NULL && len == x->in.len) {
    x->kept = x->in;
    x->in = (struct rn_gw_buffer){ 0 };
    return true;
  }
  uint8_t *to = rn_gw_buffer_room(x->conn, &x->kept, len, 0);
  if (to == NULL)
    return false;
  memcpy(to, rn_gw_buffer_data(&x->in), len);
  x->kept.len += len;
  rn_gw_buffer_drop(x->conn, &x->in, len);
  return true;
}

static void forget_message(struct rn_gw_exchange *x) {
  rn_gw_buffer_clear(x->conn, &x->decoded);
  x->is_decoded = false;
  x->need = 0;
}

void rn_gw_retry_keep(struct rn_gw_exchange *x) {
  if (!x->keeps || x->kept.len >= KEPT_BYTES || !move_input(x, x->need)) {
    rn_gw_exchange_commit(x);
    rn_gw_buffer_drop(x->conn, &x->in, x->need);
  }
  x->is_taken = true;
  forget_message(x);
}

bool rn_gw_retry_begin(struct rn_gw_exchange *x, const struct rpcnet_answer *a) {
  const uint64_t own = rn_schema_of_refusal(a->code, a->details, a->details_len);
  const uint64_t now_ns = rn_gw_now(x->loop);
  const bool is_idempotent = x->types != NULL && x->types->typed.wire->idempotent;
  if (own == 0 || x->is_accepted || (a->may_have_run != 0 && !is_idempotent))
    return false;
  if (x->form->codec == RN_HTTP_PROTO) {
    rn_gw_failf(x, RN_REASON_GATEWAY_CONTENT_TYPE, 415,
                "this is a typed method, which takes no protobuf: send JSON");
    return true;
  }
  if (!x->keeps || !rn_schema_retries(&x->retry, x->schema, own, now_ns + x->call) ||
      !move_input(x, x->in.len))
    return false;
  rn_gw_count(x->loop, RN_GW_SCHEMA_RETRIES);
  rn_gw_buffer_clear(x->conn, &x->in);
  x->in = x->kept;
  x->kept = (struct rn_gw_buffer){ 0 };
  forget_message(x);
  x->is_taken = x->is_deaf = x->is_blocked = false;
  x->awaited_ns = 0;
  x->fresh_ns = now_ns;
  x->resume_ns = now_ns + x->retry.pause_ms * RN_NS_PER_MS;
  x->state = RN_GW_RETRY;
  rn_gw_exchange_wake(x);
  return true;
}

/* The workers have no version with the schema that is wanted. JSON goes unconverted only if none of
 * them describes the method: a service without descriptions may have the same types. */
static void choose_among(struct rn_gw_exchange *x, const struct rn_gw_versions *v) {
  if (v->count > 0) {
    rn_gw_use_types(x, v->of[0]);
  } else if (v->trouble != NULL || ++x->vain_searches == VAIN_SEARCHES) {
    rn_gw_failf(x, RN_REASON_GATEWAY_NO_SERVER, 0,
                "the method is typed, and the gateway cannot get its description: %s",
                v->trouble != NULL ? v->trouble : "its workers do not answer rpcnet.describe");
  } else if (!v->is_partial && !rn_schema_is_hash(x->retry.wanted)) {
    rn_gw_types_hold(&x->types, NULL);
    x->schema = x->retry.wanted;
  }
}

void rn_gw_retry_run(struct rn_gw_exchange *x) {
  const char *method = x->request->method;
  if (rn_gw_now(x->loop) < x->resume_ns)
    return;
  x->resume_ns = 0;
  struct rn_gw_types *t = rn_gw_catalog_version(x->loop, method, x->retry.wanted);
  const struct rn_gw_versions *v =
      t == NULL ? rn_gw_catalog_versions(x->loop, method, x->fresh_ns) : NULL;
  if (t == NULL && v == NULL) {
    rn_gw_exchange_await_catalog(x);
    return;
  }
  if (t != NULL)
    rn_gw_use_types(x, t);
  else
    choose_among(x, v);
  if (x->state == RN_GW_OVER)
    return;
  rn_gw_catalog_prefer(x->loop, method, x->types);
  x->fresh_ns -= RN_GW_FRESH_NS;
  x->state = x->streams ? RN_GW_OPEN : RN_GW_GATHER;
}
