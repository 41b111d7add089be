/* lib/quic/stateless.c: answers that cost no state: Version Negotiation, Retry, stateless reset,
 * CONNECTION_CLOSE INVALID_TOKEN.
 *
 * They wait in a small ring for rn_quic_tx. When the ring is full, an answer is dropped and
 * counted: the peer will ask again. */
#include "quic/packet/close.h"
#include "quic/quic_priv.h"
#include "quic/packet/reset.h"
#include "quic/packet/retry.h"

#include <string.h>

#define RETRY_LIFETIME_NS UINT64_C(10000000000)

/* Answers other than Retry may take at most half of the rate and of the ring: any datagram of a few
 * bytes can provoke one. While Retry is on, no client can connect without its Retry. */
enum reply_kind { REPLY_RETRY, REPLY_OTHER };

static bool rate_allows(struct rn_quic *q, enum reply_kind kind) {
  return q->cfg.answers_per_s == 0 ||
         ((kind == REPLY_RETRY || rn_bucket_take(&q->other_answers, 1, clock_ns(q)) == RN_OK) &&
          rn_bucket_take(&q->answers, 1, clock_ns(q)) == RN_OK);
}

static struct reply *reply_open(struct rn_quic *q, enum reply_kind kind,
                                const struct rn_path *path) {
  if (!rate_allows(q, kind)) {
    q->stats.drop_answer_rate++;
    return NULL;
  }
  const uint32_t room = kind == REPLY_RETRY ? RN_QUIC_REPLIES : RN_QUIC_REPLIES / 2;
  if (q->reply_head - q->reply_tail >= room) {
    q->stats.drop_reply_queue++;
    return NULL;
  }
  struct reply *r = &q->replies[q->reply_head % RN_QUIC_REPLIES];
  r->path = *path;
  r->len = 0;
  return r;
}

static void reply_close(struct rn_quic *q, struct reply *r, size_t len, uint64_t *counter) {
  if (len == 0)
    return;
  r->len = (uint16_t)len;
  q->reply_head++;
  ++*counter;
}

size_t stateless_flush(struct rn_quic *q, const struct rn_quic_sink *sink) {
  size_t count = 0;
  for (; q->reply_tail != q->reply_head; q->reply_tail++, count++) {
    const struct reply *r = &q->replies[q->reply_tail % RN_QUIC_REPLIES];
    uint8_t *buf = sink->reserve(sink->ctx, r->len);
    if (buf == NULL)
      break;
    memcpy(buf, r->bytes, r->len);
    sink->commit(sink->ctx, &r->path, 0, r->len);
    q->stats.tx_datagrams++;
    q->stats.tx_bytes += r->len;
  }
  return count;
}

void stateless_version_negotiation(struct rn_quic *q, const ngtcp2_version_cid *vc,
                                   const struct rn_dgram *d) {
  if (d->len < RN_QUIC_MIN_INITIAL) { /* RFC 9000 section 6.1: no answer to small datagrams */
    q->stats.drop_malformed++;
    return;
  }
  struct reply *r = reply_open(q, REPLY_OTHER, &d->path);
  if (r == NULL)
    return;
  uint8_t rnd;
  q->rand(q->rand_ctx, &rnd, 1);
  const struct rn_retry_cid dcid = { vc->scid, vc->scidlen }, scid = { vc->dcid, vc->dcidlen };
  const struct rn_vneg_lcore from = { q->cid_cfg.lcore_idx, q->cid_cfg.lcore_count };
  reply_close(q, r, rn_vneg_write(&dcid, &scid, rnd, from, r->bytes, sizeof(r->bytes)),
              &q->stats.vn_sent);
}

void stateless_retry(struct rn_quic *q, const ngtcp2_pkt_hd *hd, const struct rn_path *path) {
  struct reply *r = reply_open(q, REPLY_RETRY, path);
  if (r == NULL)
    return;
  ngtcp2_cid scid;
  conn_new_cid(q, RN_CID_SLOT_NONE, 0, &scid); /* names this lcore, and no connection */
  uint8_t token[RN_TOKEN_RETRY_BYTES], rnd[RN_TOKEN_RND_BYTES];
  q->rand(q->rand_ctx, rnd, sizeof(rnd));
  rn_token_retry_make(epochs_retry_now(q), wall_ns(q), &path->remote, hd->dcid.data,
                      hd->dcid.datalen, scid.data, scid.datalen, rnd, token);
  const struct rn_retry_cid to = { hd->scid.data, hd->scid.datalen },
                            from = { scid.data, scid.datalen },
                            odcid = { hd->dcid.data, hd->dcid.datalen };
  reply_close(q, r,
              rn_retry_write(q->retry, &to, &from, &odcid, token, sizeof(token), r->bytes,
                             sizeof(r->bytes)),
              &q->stats.retry_sent);
}

/* Whether the Initial answers a Retry of ours, of any node and key. Another server's token may
 * begin like ours, and may have that length. But after our Retry the DCID is one of ours, too. */
static bool follows_our_retry(const ngtcp2_pkt_hd *hd) {
  return hd->tokenlen == RN_TOKEN_RETRY_BYTES &&
         (hd->token[0] & RN_TOKEN_KIND_MASK) == RN_TOKEN_RETRY &&
         rn_cid_has_our_shape(hd->dcid.data, hd->dcid.datalen);
}

enum token_verdict stateless_check_token(struct rn_quic *q, const ngtcp2_pkt_hd *hd,
                                         const struct rn_path *path, ngtcp2_cid *odcid) {
  if (hd->tokenlen == 0)
    return TOKEN_NONE;
  /* Any other token may be from a NEW_TOKEN frame, of ours or of another server. An invalid one is
   * treated as no token (RFC 9000 section 8.1.3). */
  if (!follows_our_retry(hd)) {
    if (q->cfg.address_token_ns == 0)
      return TOKEN_NONE;
    return newtoken_check(q, hd->token, hd->tokenlen, &path->remote) ? TOKEN_ADDRESS : TOKEN_NONE;
  }
  const struct rn_token_codec *k = epochs_retry(q, hd->token[0]);
  size_t n = 0;
  int err = k == NULL ? RN_ERR_REFUSED
                      : rn_token_retry_read(k, wall_ns(q), RETRY_LIFETIME_NS, &path->remote,
                                            hd->dcid.data, hd->dcid.datalen, hd->token,
                                            hd->tokenlen, odcid->data, &n);
  odcid->datalen = n;
  return err == RN_OK ? TOKEN_RETRY : TOKEN_BAD;
}

void stateless_invalid_token(struct rn_quic *q, const ngtcp2_pkt_hd *hd,
                             const struct rn_path *path) {
  struct reply *r = reply_open(q, REPLY_OTHER, path);
  if (r == NULL)
    return;
  const struct rn_retry_cid to = { hd->scid.data, hd->scid.datalen },
                            from = { hd->dcid.data, hd->dcid.datalen };
  reply_close(q, r,
              rn_close_write(q->aead, &to, &from, NGTCP2_INVALID_TOKEN, r->bytes, sizeof(r->bytes)),
              &q->stats.close_sent);
}

void stateless_reset(struct rn_quic *q, const struct rn_dgram *d,
                     const uint8_t dcid[RN_CID_BYTES]) {
  uint8_t token[16], rnd[RN_RESET_RND_BYTES];
  struct reply *r = reply_open(q, REPLY_OTHER, &d->path);
  if (r == NULL)
    return;
  const bool is_gone = epochs_token_of_gone(q, dcid, token);
  if (!is_gone)
    epochs_reset_token(q, dcid, token);
  q->rand(q->rand_ctx, rnd, sizeof(rnd));
  size_t n = rn_reset_write(d->len, token, rnd, r->bytes, sizeof(r->bytes));
  if (n == 0)
    q->stats.drop_unknown_cid++;
  q->stats.reset_for_gone += is_gone && n > 0;
  reply_close(q, r, n, &q->stats.reset_sent);
}
