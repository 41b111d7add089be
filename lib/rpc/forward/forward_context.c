/* lib/rpc/forward/forward_context.c: gives each worker that speaks rpcnet/1 the context of the
 * call. The fields that do not differ from try to try are written once and kept. */
#include "rpc/forward/forward_priv.h"
#include "util/err.h"

#include <assert.h>
#include <string.h>

#define TRY_BYTES  5u /* NO_QUEUE and ATTEMPTS */
#define FIELDS_MAX (RN_BLOCK_FIELDS_MAX - RN_CONTEXT_HEAD_BYTES - TRY_BYTES)
#define CHUNKS_MAX 4u /* that kept fields can take */
/* The route's timeout does not run while a request is on its way, but a worker's deadline does. So
 * the worker learns of it only with a request that is complete, and reaches it at once. */
#define AT_ONCE_BYTES 16384u

static_assert(CONTEXT_BYTES +
                      (CHUNKS_MAX - 1) * (RN_FORWARD_BUFFER_BYTES - sizeof(struct fwd_chunk)) >=
                  FIELDS_MAX,
              "all fields fit");

int context_keep(struct fwd_call *k, const struct rn_context *x) {
  uint8_t block[RN_BLOCK_BYTES_MAX];
  struct rn_context ours = *x;
  ours.has &= ~(RN_HAS_ONE_HOP | RN_HAS(ATTEMPTS));
  ours.has |= RN_HAS(CALLER_KEY) | (k->route->wants_load ? RN_HAS(WANTS_LOAD) : 0);
  ours.caller_key = call_key(k);
  const size_t bytes = rn_context_put(&ours, block, sizeof(block));
  const struct rn_fields fields = rn_block_fields(block, bytes);
  if (bytes == 0 || fields.len > FIELDS_MAX)
    return RN_ERR_TOOBIG;
  return buf_append(k, &k->context, &k->small_context, fields.data, fields.len);
}

void context_drop(struct fwd_call *k) {
  buf_trim(k, &k->context, &k->small_context, k->context.end);
}

/* have: the bytes of the request that have come. UINT64_MAX: there is no limit. */
static uint64_t time_left_ns(const struct fwd_call *k, uint64_t have) {
  const bool at_once = k->kind == RN_HANDLER_UNARY && k->length_bytes == 8 &&
                       k->params_bytes <= AT_ONCE_BYTES && call_request_bytes(k) <= have;
  const uint64_t late_ns = at_once ? call_late_ns(k) : UINT64_MAX, now_ns = forward_now(k->f);
  const uint64_t end_ns = late_ns < k->expires_ns ? late_ns : k->expires_ns;
  if (end_ns == UINT64_MAX)
    return UINT64_MAX;
  return end_ns > now_ns ? end_ns - now_ns : 0;
}

int context_write(struct fwd_try *t, const uint8_t *data, size_t len, bool fin) {
  struct fwd_call *k = t->call;
  uint8_t head[RN_CONTEXT_HEAD_BYTES + TRY_BYTES];
  struct rn_quic_part parts[1 + CHUNKS_MAX + 1];
  const size_t more = buf_bytes(&k->context);
  const uint64_t left_ns = time_left_ns(k, k->req.end > len ? k->req.end : len);
  size_t count = 0;
  const size_t no_queue = k->replay != REPLAY_NONE ? 2 : 0;
  const size_t own = no_queue + (k->retry.attempts > 0 || k->resends ? 3 : 0);
  const size_t at = rn_context_head(left_ns, own + more, head);
  memcpy(head + at, (uint8_t[]){ RN_FIELD_NO_QUEUE, 0 }, 2);
  memcpy(head + at + no_queue, (uint8_t[]){ RN_FIELD_ATTEMPTS, 1, k->retry.attempts }, 3);
  parts[count++] = (struct rn_quic_part){ head, at + own };
  for (const struct fwd_chunk *c = k->context.head; c != NULL; c = c->next)
    parts[count++] = (struct rn_quic_part){ c->bytes, c->len };
  parts[count++] = (struct rn_quic_part){ data, len };
  const int err = rn_quic_stream_writev(t->s, parts, count, fin);
  if (err != RN_OK)
    return err;
  t->context_bytes = (uint16_t)(parts[0].len + more);
  if (k->replay == REPLAY_NONE)
    context_drop(k);
  return RN_OK;
}
