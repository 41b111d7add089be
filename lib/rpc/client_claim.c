/* lib/rpc/client_claim.c: the stream of a dispatcher's claim (wire/claim.h).
 *
 * A claim has no memory of its own. The user of its stream is no pointer: it has the number of
 * bytes that were read in its lowest byte, and the grant's value above that. */
#include "quic/window.h"
#include "rpc/client.h"
#include "util/err.h"
#include "wait/dispatch.h"
#include "wire/claim.h"

#define TICKET_BYTES   (2 + 8)
#define STREAM_CLOSED  UINTPTR_MAX
#define STREAM_GRANTED (UINTPTR_MAX - 1) /* the post may keep it until its grant is used */

static void on_data(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                    bool fin) {
  static const uint8_t head[] = { RN_BLOCK_EMPTY, RN_CLAIM_GRANT_BYTES, 0, 0, 0 };
  struct rn_post *post = owner;
  uintptr_t state = (uintptr_t)rn_quic_stream_user(s);
  rn_quic_stream_consume(s, len);
  for (size_t i = 0; i < len && state != STREAM_GRANTED; i++) {
    const size_t at = state++ & UINT8_MAX;
    if (at < sizeof(head) && data[i] != head[at]) { /* NO_PLACE, or else a failed item */
      rn_dispatch_lost(rn_post_dispatch(post), post, at > 0);
      return;
    }
    if (at >= sizeof(head))
      state |= (uintptr_t)data[i] << 8 * (at - sizeof(head) + 1);
    if (at + 1 == sizeof(head) + RN_CLAIM_GRANT_BYTES) {
      const uint32_t grant = (uint32_t)(state >> 8);
      rn_quic_stream_set_user(s, (void *)STREAM_GRANTED);
      rn_dispatch_granted(rn_post_dispatch(post), post, grant & ~RN_CLAIM_BY_TICKET,
                          (grant & RN_CLAIM_BY_TICKET) != 0);
      return;
    }
  }
  rn_quic_stream_set_user(s, (void *)state);
  if (state != STREAM_GRANTED) /* the empty block has come without a grant */
    rn_dispatch_passed(post);
  if (fin)
    rn_dispatch_lost(rn_post_dispatch(post), post, false);
}

static void on_reset(void *owner, struct rn_quic_stream *s, uint64_t code) {
  (void)s, (void)code;
  rn_dispatch_lost(rn_post_dispatch(owner), owner, false);
}

static void on_silent(void *owner, struct rn_quic_stream *s, bool may_fail) {
  (void)may_fail;
  on_reset(owner, s, 0);
}

static void on_closed(void *owner, struct rn_quic_stream *s) {
  rn_quic_stream_set_user(s, (void *)STREAM_CLOSED);
  on_reset(owner, s, 0);
}

void rn_rpc_claim_release(struct rn_post *post, bool was_used) {
  struct rn_quic_stream *s = post->claim;
  post->claim = NULL;
  if ((uintptr_t)rn_quic_stream_user(s) == STREAM_CLOSED)
    return;
  rn_quic_stream_own(s, &rn_quic_stream_ignored, NULL);
  if (was_used)
    return;
  rn_quic_stream_reset(s, 0);
  rn_quic_stream_stop(s, 0);
}

static int write_claim(struct rn_quic_stream *s, const struct rn_claim *claim) {
  static const uint8_t length[4] = { sizeof(RN_CLAIM_METHOD) - 1 }, end_marker[4] = { 0 };
  uint8_t field[RN_CLAIM_FIELD_BYTES], block[2 + TICKET_BYTES + RN_CLAIM_FIELD_BYTES];
  const struct rn_context x = rn_claim_context(claim, field);
  const struct rn_quic_part parts[] = { { block, rn_context_put(&x, block, sizeof(block)) },
                                        { length, sizeof(length) },
                                        { RN_CLAIM_METHOD, length[0] },
                                        { end_marker, sizeof(end_marker) } };
  return rn_quic_stream_writev(s, parts, sizeof(parts) / sizeof(parts[0]), true);
}

/* Release da1da1a0 takes claims without announcing it, but it has a small first window. An earlier
 * one would count the claim as an error. */
static bool knows_claims(const struct rn_quic_conn *c, const struct rn_post *post) {
  return rn_quic_conn_has_blocks(c) && (rn_quic_conn_has_claims(c) || post->has_slots ||
                                        rn_quic_conn_peer_window(c) <= RN_QUIC_FIRST_WINDOW);
}

int rn_rpc_claim_open(struct rn_quic_conn *conn, struct rn_post *post,
                      const struct rn_claim *claim) {
  static const struct rn_quic_stream_events events = {
    .data = on_data, .reset = on_reset, .silent = on_silent, .closed = on_closed
  };
  struct rn_quic_stream *s;
  if (!knows_claims(conn, post))
    return RN_ERR_PROTO;
  if (rn_quic_stream_open(conn, &s) != RN_OK)
    return RN_ERR_AGAIN;
  rn_quic_stream_own(s, &events, post);
  post->claim = s;
  if (write_claim(s, claim) == RN_OK)
    return RN_OK;
  rn_rpc_claim_release(post, false);
  return RN_ERR_AGAIN;
}
