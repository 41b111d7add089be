/* lib/quic/newtoken.c: address tokens (RFC 9000 section 8.1.3). A server's NEW_TOKEN spares the
 * client a Retry on its next connection, and lets it send early data. A client keeps one token of
 * each recent connection, and uses it once. */
#include "quic/quic_priv.h"

#include <string.h>

void newtoken_send(struct rn_quic_conn *c) {
  struct rn_quic *q = c->q;
  uint8_t token[RN_TOKEN_NEW_BYTES], rnd[RN_TOKEN_RND_BYTES];
  if (q->cfg.address_token_ns == 0)
    return;
  q->rand(q->rand_ctx, rnd, sizeof(rnd));
  rn_token_new_make(epochs_address_now(q), wall_ns(q), &c->path.remote, rnd, token);
  /* If there is no memory for it, the client will be asked for a Retry. That is all. */
  if (ngtcp2_conn_submit_new_token(conn_ng(c), token, sizeof(token)) == 0)
    q->stats.address_token_sent++;
}

bool newtoken_check(struct rn_quic *q, const uint8_t *token, size_t len,
                    const struct rn_addr *client) {
  const struct rn_token_codec *k = epochs_address(q, token[0]);
  int err = k != NULL
                ? rn_token_new_read(k, wall_ns(q), q->cfg.address_token_ns, client, token, len)
                : RN_ERR_REFUSED;
  if (err == RN_OK)
    q->stats.address_token_accepted++;
  else if (err == RN_ERR_TIMEOUT)
    q->stats.address_token_expired++;
  else
    q->stats.address_token_refused++;
  return err == RN_OK;
}

/* ---- client ---- */

size_t newtoken_footprint(uint32_t conns) {
  return (conns < RN_QUIC_KEPT_TOKENS_MIN   ? RN_QUIC_KEPT_TOKENS_MIN
          : conns > RN_QUIC_KEPT_TOKENS_MAX ? RN_QUIC_KEPT_TOKENS_MAX
                                            : conns) *
         sizeof(struct kept_token);
}

static void token_drop(struct rn_quic *q, uint32_t idx) {
  struct kept_token *t = &q->kept_tokens[idx];
  memmove(t, t + 1, (--q->kept_count - idx) * sizeof(*t));
}

/* Nodes of a cluster dial each other, and give their tokens the same lifetime. */
static bool has_expired(const struct rn_quic *q, const struct kept_token *t) {
  return q->cfg.address_token_ns != 0 && wall_ns(q) > t->kept_wall_ns + q->cfg.address_token_ns;
}

void newtoken_keep(struct rn_quic *q, const struct rn_addr *server, const uint8_t *token,
                   size_t len) {
  if (len == 0 || len > RN_QUIC_KEPT_TOKEN_BYTES)
    return;
  if (q->kept_count * sizeof(struct kept_token) == newtoken_footprint(q->lim.conns) ||
      (q->kept_count > 0 && has_expired(q, q->kept_tokens)))
    token_drop(q, 0);
  struct kept_token *t = &q->kept_tokens[q->kept_count++];
  t->kept_wall_ns = wall_ns(q);
  t->server = *server;
  t->len = (uint16_t)len;
  memcpy(t->bytes, token, len);
}

bool newtoken_take(struct rn_quic *q, const struct rn_addr *server, struct kept_token *out) {
  for (uint32_t i = q->kept_count; i-- > 0;) {
    if (!rn_addr_eq(&q->kept_tokens[i].server, server))
      continue;
    *out = q->kept_tokens[i];
    /* Used twice, it would let an observer link both connections (RFC 9000 section 8.1.3). */
    token_drop(q, i);
    return true;
  }
  return false;
}
