/* lib/rpc/forward/pool_vet.c: asks the peer of a new connection to which cluster it belongs.
 *
 * A node of another cluster may have taken a worker's address, with a certificate that is as good.
 * Gossip finds that out only with its next probe. A peer that gives no name passes, as it does in
 * gossip: Rust workers and earlier releases have none to give. */
#include "rpc/forward/pool_priv.h"
#include "util/err.h"
#include "wire/context.h"
#include "wire/rpc.h"

#include <string.h>

#define METHOD_BYTES (sizeof(RN_DIRECTOR_LIST_METHOD) - 1)

/* The buffer of l; with l NULL, a free one. NULL: there is none. */
static struct pool_answer *answer_of(struct rn_pool *p, const struct pool_link *l) {
  for (struct pool_answer *a = p->answers; a < p->answers + SPLIT_ANSWERS; a++) {
    if (a->of == l)
      return a;
  }
  return NULL;
}

void vet_end(struct pool_link *l) {
  struct pool_answer *a = answer_of(l->pool, l);
  if (a != NULL)
    a->of = NULL;
}

/* Whether a peer with this whole answer may get calls. */
static bool passes(const char *cluster, const uint8_t *bytes, size_t len) {
  struct rn_status st;
  struct rn_wire_response r;
  struct rn_bin_str said;
  size_t at = 0, used, need;
  if (rn_status_get(bytes, len, &st, &at) != RN_OK ||
      rn_wire_response_get(bytes + at, len - at, len, &r, &used, &need) != RN_OK)
    return false;
  return rn_director_list_vet(cluster, &st, &r, &said) == RN_VET_PASSES;
}

static void decide(struct pool_link *l, struct rn_quic_stream *s, bool is_ours) {
  rn_quic_stream_own(s, &rn_quic_stream_ignored, NULL);
  vet_end(l);
  if (l->state == LINK_DIALLING && is_ours)
    link_is_ready(l);
  else if (l->state == LINK_DIALLING)
    link_give_up(l, RN_ERR_REFUSED);
}

/* An answer that comes in pieces and finds no buffer fails its dial, which is made again. */
static void on_data(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                    bool fin) {
  struct pool_link *l = owner;
  const char *cluster = l->pool->cfg.cluster != NULL ? l->pool->cfg.cluster : "";
  struct pool_answer *a = answer_of(l->pool, l);
  rn_quic_stream_consume(s, len);
  if (a == NULL && fin) {
    decide(l, s, passes(cluster, data, len));
    return;
  }
  if (a == NULL) {
    a = answer_of(l->pool, NULL);
    if (a != NULL)
      a->len = 0;
  }
  if (a == NULL || l->state != LINK_DIALLING || len > sizeof(a->bytes) - a->len) {
    decide(l, s, false);
    return;
  }
  a->of = l;
  if (len > 0)
    memcpy(a->bytes + a->len, data, len);
  a->len += len;
  if (fin)
    decide(l, s, passes(cluster, a->bytes, a->len));
}

static void on_reset(void *owner, struct rn_quic_stream *s, uint64_t code) {
  (void)code;
  decide(owner, s, false);
}

int vet_begin(struct pool_link *l) {
  static const struct rn_quic_stream_events events = { .data = on_data, .reset = on_reset };
  uint8_t request[1 + RN_WIRE_REQUEST_HEAD_BYTES(METHOD_BYTES)] = { RN_BLOCK_EMPTY };
  struct rn_quic_stream *s = NULL;
  const int err = rn_quic_stream_open(l->c, &s);
  if (err != RN_OK)
    return err;
  rn_quic_stream_own(s, &events, l);
  rn_wire_request_head(request + 1, 1, RN_DIRECTOR_LIST_METHOD, METHOD_BYTES, 0);
  return rn_quic_stream_write(s, request, sizeof(request), true);
}
