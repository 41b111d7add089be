/* lib/rpc/forward/forward_pump.c: passes bytes from one stream to the other, and gives credit for
 * them.
 *
 * Bytes that the receiver's send queue takes are passed on without being kept. Bytes that it
 * refuses are kept, and their sender gets no credit for its stream. */
#include "rpc/forward/forward_priv.h"
#include "util/err.h"

#define CREDIT_LEAST 1024u /* least credit given at a time: small calls need none */

/* Gives s credit for the bytes that were taken from us. So the bytes that its sender has in flight
 * and those that we keep are together at most the stream's window. */
static void give_credit(struct rn_quic_stream *s, uint64_t taken, uint64_t *credited) {
  /* A second try may have taken less than the first one had. */
  if (taken < *credited || taken - *credited < CREDIT_LEAST)
    return;
  rn_quic_stream_consume_own(s, (size_t)(taken - *credited));
  *credited = taken;
}

/* ---- requests ---- */

static int write_to_worker(struct fwd_try *t, const uint8_t *data, size_t len, bool fin) {
  if (t->blocks && t->context_bytes == 0)
    return context_write(t, data, len, fin);
  return rn_quic_stream_write(t->s, data, len, fin);
}

static bool is_behind(const struct fwd_call *k, const struct fwd_try *t) {
  return t->state == TRY_OPEN && !t->closed && t->sent < k->req.end;
}

/* done: no try needs the request before this offset. taken: offset that the fastest try has
 * reached. */
static void progress(const struct fwd_call *k, uint64_t *done, uint64_t *taken) {
  bool any = false;
  *done = k->req.end;
  *taken = k->req.base;
  for (uint32_t i = 0; i < TRIES_AT_ONCE; i++) {
    const struct fwd_try *t = &k->tries[i];
    if (!try_is_live(t))
      continue;
    uint64_t sent = t->closed || t->state == TRY_SPENT ? k->req.end : t->sent;
    any = true;
    *done = sent < *done ? sent : *done;
    *taken = sent > *taken ? sent : *taken;
  }
  if (!any || k->keep)
    *done = k->req.base;
}

void pump_settle(struct fwd_call *k) {
  uint64_t done, taken;
  progress(k, &done, &taken);
  buf_trim(k->f, &k->req, &k->small, done);
  if (k->client != NULL)
    give_credit(k->client, taken, &k->req_credited);
}

void pump_to_worker(struct fwd_try *t) {
  struct fwd_call *k = t->call;
  while (is_behind(k, t)) {
    size_t n;
    const uint8_t *data = buf_at(&k->req, t->sent, &n);
    bool fin = k->req_fin && t->sent + n == k->req.end;
    int err = write_to_worker(t, data, n, fin);
    if (err == RN_ERR_AGAIN)
      return;
    t->closed = err != RN_OK; /* by STOP_SENDING; other events decide the try's outcome */
    t->sent += err == RN_OK ? n : 0;
    t->fin_sent |= err == RN_OK && fin;
    k->f->stats.request_bytes += err == RN_OK ? n : 0;
  }
  if (k->req_fin && !t->fin_sent && !t->closed && t->state == TRY_OPEN)
    t->fin_sent = rn_quic_stream_write(t->s, NULL, 0, true) == RN_OK;
}

/* If the bytes need not be kept and there is only one worker, writes them straight to it. False:
 * not written. */
static bool pass_to_worker(struct fwd_call *k, const uint8_t *data, size_t len, bool fin) {
  struct fwd_try *t = &k->tries[try_is_live(&k->tries[1])];
  if (k->keep || !buf_empty(&k->req) || t->state != TRY_OPEN || t->closed ||
      (t != k->tries && try_is_live(k->tries)))
    return false;
  int err = write_to_worker(t, data, len, fin);
  if (err != RN_OK)
    return false;
  buf_pass(&k->req, len);
  t->sent = k->req.end;
  t->fin_sent = fin;
  k->f->stats.request_bytes += len;
  return true;
}

/* A retry is not worth the last buffers of the client's share: the call would fail without them. */
static bool has_room_to_keep(const struct fwd_call *k, size_t len) {
  const struct rn_share *s = k->f->chunk_share;
  return k->req.end + len <= SMALL_BYTES ||
         rn_share_room(s, k->holder) > len / (RN_FORWARD_BUFFER_BYTES / 2);
}

/* The request cannot be kept for a retry. If there are two tries, ends the slower one:
 * otherwise the request would still have to be kept for it. */
static void keep_no_more(struct fwd_call *k) {
  struct fwd_try *a = &k->tries[0], *b = &k->tries[1];
  k->keep = false;
  k->f->stats.replay_lost++;
  if (try_is_live(a) && try_is_live(b))
    try_end(a->sent < b->sent ? a : b, RN_FORWARD_DROPPED);
}

static bool nobody_listens(const struct fwd_call *k) {
  for (uint32_t i = 0; i < TRIES_AT_ONCE; i++) {
    const struct fwd_try *t = &k->tries[i];
    if (try_is_live(t) && !t->closed && t->state != TRY_SPENT)
      return false;
  }
  return true;
}

void pump_request(struct fwd_call *k, const uint8_t *data, size_t len, bool fin) {
  struct rn_forward *f = k->f;
  /* The worker's time runs from when it has the whole request. */
  const bool arms = k->keep && !call_is_asked(k);
  k->req_fin |= fin;
  if (k->keep && (k->req.end + len > f->cfg.replay_bytes || !has_room_to_keep(k, len)))
    keep_no_more(k);
  if (pass_to_worker(k, data, len, fin)) {
    give_credit(k->client, k->req.end, &k->req_credited);
    if (arms && call_is_asked(k))
      call_arm(k);
    return;
  }
  if (nobody_listens(k)) {
    buf_trim(f, &k->req, &k->small, k->req.end);
    buf_pass(&k->req, len);
    if (k->client != NULL)
      give_credit(k->client, k->req.end, &k->req_credited);
    return;
  }
  if (buf_append(f, &k->req, &k->small, data, len) != RN_OK) {
    end_failed(k, WHY_OVERLOAD);
    return;
  }
  for (uint32_t i = 0; i < TRIES_AT_ONCE; i++) {
    struct fwd_try *t = &k->tries[i];
    if (t->state == TRY_OPEN)
      pump_to_worker(t);
    f->stats.stalls += is_behind(k, t);
  }
  pump_settle(k);
  if (arms && call_is_asked(k))
    call_arm(k);
}

/* ---- answers ---- */

static void answer_passed(struct fwd_call *k) {
  struct fwd_try *t = k->from;
  if (t->state == TRY_OPEN)
    give_credit(t->s, k->resp.base, &k->resp_credited);
  if (k->resp_done)
    end_answered(k);
  else if (k->broke && buf_empty(&k->resp))
    end_failed(k, WHY_BROKEN);
}

/* Handles a write that the client's stream did not take. True: k is gone. */
static bool client_refused(struct fwd_call *k, int err) {
  if (err == RN_ERR_AGAIN)
    return false;
  if (err == RN_ERR_CLOSED)
    end_cancelled(k);
  else
    end_failed(k, WHY_OVERLOAD);
  return true;
}

void pump_to_client(struct fwd_call *k) {
  struct rn_forward *f = k->f;
  while (!buf_empty(&k->resp)) {
    size_t n;
    const uint8_t *data = buf_at(&k->resp, k->resp.base, &n);
    bool fin = k->resp_fin && k->resp.base + n == k->resp.end;
    int err = rn_quic_stream_write(k->client, data, n, fin);
    if (err != RN_OK) {
      if (client_refused(k, err))
        return;
      break;
    }
    f->stats.response_bytes += n;
    buf_trim(f, &k->resp, NULL, k->resp.base + n);
    k->resp_done = fin;
  }
  if (k->resp_fin && !k->resp_done && buf_empty(&k->resp))
    k->resp_done = rn_quic_stream_write(k->client, NULL, 0, true) == RN_OK;
  answer_passed(k);
}

void pump_response(struct fwd_call *k, const struct rn_quic_part *parts, size_t count, bool fin) {
  struct rn_forward *f = k->f;
  size_t len = 0;
  for (size_t i = 0; i < count; i++)
    len += parts[i].len;
  k->moved_ns = forward_now(f);
  k->resp_fin |= fin;
  if (len == 0 && !fin)
    return;
  if (buf_empty(&k->resp)) {
    int err = rn_quic_stream_writev(k->client, parts, count, fin);
    if (err == RN_OK) {
      buf_pass(&k->resp, len);
      f->stats.response_bytes += len;
      k->resp_done = fin;
      answer_passed(k);
      return;
    }
    if (client_refused(k, err))
      return;
    f->stats.stalls++;
  }
  for (size_t i = 0; i < count; i++) {
    if (buf_append(f, &k->resp, NULL, parts[i].data, parts[i].len) != RN_OK) {
      end_failed(k, WHY_OVERLOAD);
      return;
    }
  }
}
