/* lib/quic/signing.c: connections whose handshake waits for a signature.
 *
 *   TLS pauses -> signing_begin -> events->sign ----> rn_quic_sign_done -> the handshake goes on
 *                                    |   no answer: the signer died with the request
 *                                    +-> rn_quic_sign_again asks once more
 *                                    +-> sign_timeout_ns later: CONNECTION_REFUSED */
#include "quic/quirks/contain.h"
#include "quic/quic_priv.h"

#define ALIVE_NS UINT64_C(1000000000) /* a signer that is silent for longer may be dead */

void signing_end(struct rn_quic_conn *c) {
  if (!c->sign_pending)
    return;
  c->sign_pending = false;
  c->q->stats.sign_jobs--;
  rn_share_give(c->q->sign_share, c->prefix, 1);
  rn_list_remove(&c->sign_node);
  rn_list_init(&c->sign_node);
}

bool signing_overdue(const struct rn_quic_conn *c) {
  return c->sign_pending && clock_ns(c->q) >= c->sign_by_ns;
}

bool signing_is_behind(const struct rn_quic *q, uint16_t prefix) {
  return clock_ns(q) < q->signer_alive_until_ns && rn_share_room(q->sign_share, prefix) == 0;
}

static int signing_ask(struct rn_quic_conn *c) {
  struct rn_quic *q = c->q;
  const uint8_t *tbs;
  size_t tbs_bytes;
  struct rn_quic_sign_req req = { .job = (uint64_t)c->slot << 32 | c->gen, .key = c->tls.key };
  rn_tls_sign_request(&c->tls, &req.scheme, &tbs, &tbs_bytes);
  req.tbs = tbs;
  req.tbs_bytes = (uint16_t)tbs_bytes;
  return q->ev->sign != NULL ? q->ev->sign(q->app, &req) : RN_ERR_REFUSED;
}

void signing_begin(struct rn_quic_conn *c) {
  struct rn_quic *q = c->q;
  c->tls.sign_wanted = false;
  if (!rn_share_take(q->sign_share, c->prefix, 1)) {
    q->stats.sign_limit++;
    conn_refuse(c);
    return;
  }
  uint64_t wait_ns = q->cfg.sign_timeout_ns;
  c->sign_by_ns = wait_ns != 0 ? clock_ns(q) + wait_ns : UINT64_MAX;
  c->sign_pending = true;
  rn_list_push_back(&q->signing, &c->sign_node);
  q->stats.sign_jobs++;
  q->stats.sign_requests++;
  if (signing_ask(c) == RN_OK || !conn_has_state(c) || !c->sign_pending)
    return;
  q->stats.sign_failures++;
  conn_refuse(c);
}

void rn_quic_sign_again(struct rn_quic *q, uint64_t now_ns) {
  rn_wheel_set_now(q->wheel, now_ns);
  /* An answer may come from within the call and take its connection off the list. */
  uint32_t left = (uint32_t)q->stats.sign_jobs;
  while (left-- > 0 && !rn_list_empty(&q->signing)) {
    struct rn_quic_conn *c = RN_LIST_ENTRY(q->signing.next, struct rn_quic_conn, sign_node);
    rn_list_remove(&c->sign_node);
    rn_list_push_back(&q->signing, &c->sign_node);
    q->stats.sign_repeats++;
    if (signing_ask(c) != RN_OK)
      return; /* no room for more questions: the others wait for their time-out */
  }
}

struct signature {
  int err;
  const uint8_t *bytes;
  size_t len;
};

static void go_on_signed(struct rn_quic_conn *c, void *arg) {
  const struct signature *sig = arg;
  int rv = rn_tls_sign_done(&c->tls, sig->err, sig->bytes, sig->len);
  if (rv == 0) /* packets that came during the pause were kept by ngtcp2 */
    rv = ngtcp2_conn_continue_handshake(conn_ng(c), clock_ns(c->q));
  if (rv != 0) {
    conn_fail(c, rv);
    return;
  }
  conn_mark_dirty(c);
  conn_settle(c);
}

void signing_go_on(struct rn_quic_conn *c, int err, const uint8_t *sig, size_t bytes) {
  if (!c->sign_pending)
    return;
  signing_end(c);
  if (err != RN_OK)
    c->q->stats.sign_failures++;
  struct signature s = { .err = err, .bytes = sig, .len = bytes };
  if (!contain_run(c, go_on_signed, &s))
    conn_abandon(c);
}

void rn_quic_sign_done(struct rn_quic *q, uint64_t now_ns, uint64_t job, int err,
                       const uint8_t *sig, size_t sig_bytes) {
  rn_wheel_set_now(q->wheel, now_ns);
  struct rn_quic_conn *c = conn_find(q, (uint32_t)(job >> 32), (uint32_t)job & CONN_GEN_MASK);
  if (c == NULL || !c->sign_pending)
    return;
  q->signer_alive_until_ns = now_ns + ALIVE_NS;
  if (!heavy_takes_signature(c, err, sig, sig_bytes))
    signing_go_on(c, err, sig, sig_bytes);
}
