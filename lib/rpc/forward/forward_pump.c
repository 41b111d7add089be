/* lib/rpc/forward/forward_pump.c: passes bytes from one stream to the other.
 *
 * Bytes that the receiver's send queue takes are passed on without being kept. Bytes that it
 * refuses are kept. forward_credit.c bounds both. */
#include "rpc/forward/forward_priv.h"
#include "util/err.h"

#define CREDIT_FROM 4096u /* bytes of a direction: small calls need no credit */
#define CREDIT_STEP 16384u

/* Whether the last len bytes before `end` have made a direction large enough to need credit. After
 * that, the receiver's events make more credit due. On a long path they come too late for a head
 * start, so the sender's bytes count too. */
static bool makes_credit_due(const struct fwd_call *k, const struct fwd_window *w, uint64_t end,
                             size_t len) {
  return end >= CREDIT_FROM &&
         (end - len < CREDIT_FROM || (end % CREDIT_STEP < len && k->has_windows && w->is_long));
}

/* ---- requests ---- */

static int write_to_worker(struct fwd_try *t, const uint8_t *data, size_t len, bool fin) {
  if (t->blocks && t->context_bytes == 0)
    return context_write(t, data, len, fin);
  if (!t->blocks && t->call->has_empty) /* it would wait for 4 GiB: pump_meets_empty */
    return RN_ERR_AGAIN;
  return rn_quic_stream_write(t->s, data, len, fin);
}

bool pump_meets_empty(const struct fwd_call *k) {
  for (uint32_t i = 0; k->has_empty && i < TRIES_AT_ONCE; i++) {
    if (k->tries[i].state == TRY_OPEN && !k->tries[i].blocks && !k->tries[i].closed)
      return true;
  }
  return false;
}

static bool is_behind(const struct fwd_call *k, const struct fwd_try *t) {
  return t->state == TRY_OPEN && !t->closed && t->sent < k->req.end;
}

/* No try needs the request before this offset. */
static uint64_t needed_from(const struct fwd_call *k) {
  bool any = false;
  uint64_t done = k->req.end;
  for (uint32_t i = 0; i < TRIES_AT_ONCE; i++) {
    const struct fwd_try *t = &k->tries[i];
    any |= try_is_live(t);
    if (try_is_live(t) && !t->closed && t->state != TRY_SPENT && t->sent < done)
      done = t->sent;
  }
  return !any || k->keep ? k->req.base : done;
}

void pump_settle(struct fwd_call *k) {
  buf_trim(k->f, &k->req, &k->small, needed_from(k));
  if (k->req.end >= CREDIT_FROM && k->client != NULL)
    credit_client(k);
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
  k->f->stats.replay_lost += k->repeats;
  if (try_is_live(a) && try_is_live(b))
    try_end(a->sent < b->sent ? a : b, RN_FORWARD_DROPPED);
}

/* If there is only one worker, and it has all bytes so far, writes the new ones straight to it.
 * False: not written. */
static bool pass_to_worker(struct fwd_call *k, const uint8_t *data, size_t len, bool fin) {
  struct fwd_try *t = &k->tries[try_is_live(&k->tries[1])];
  if (t->state != TRY_OPEN || t->closed || t->sent < k->req.end ||
      (t != k->tries && try_is_live(k->tries)))
    return false;
  if (write_to_worker(t, data, len, fin) != RN_OK)
    return false;
  t->sent += len;
  t->fin_sent = fin;
  k->f->stats.request_bytes += len;
  if (k->keep && buf_append(k->f, &k->req, &k->small, data, len) == RN_OK)
    return true;
  if (k->keep)
    keep_no_more(k);
  buf_trim(k->f, &k->req, &k->small, k->req.end);
  buf_pass(&k->req, (size_t)(t->sent - k->req.end));
  return true;
}

bool pump_has_room_to_wait(struct fwd_call *k, size_t len) {
  struct rn_forward *f = k->f;
  if (k->req.end + len <= SMALL_BYTES || k->tries[0].state == TRY_OPEN ||
      k->tries[1].state == TRY_OPEN)
    return true;
  const uint64_t wanted = (len + f->window_share->held[k->holder]) / RN_FORWARD_BUFFER_BYTES;
  const bool has_room = rn_share_room(f->chunk_share, k->holder) > wanted + f->lim.buffers / 64;
  f->stats.buffer_limit += !has_room;
  return has_room;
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
  const bool arms = k->repeats && k->keep && !call_is_asked(k);
  k->req_fin |= fin;
  if (k->keep &&
      (k->req.end + len > f->cfg.replay_bytes || (!has_room_to_keep(k, len) && !k->in_queue)))
    keep_no_more(k);
  if (pass_to_worker(k, data, len, fin)) {
    if (makes_credit_due(k, &k->up, k->req.end, len))
      credit_client(k);
    if (arms && call_is_asked(k))
      call_arm(k);
    return;
  }
  if (!k->keep && !k->in_queue && nobody_listens(k)) {
    buf_trim(f, &k->req, &k->small, k->req.end);
    buf_pass(&k->req, len);
    pump_settle(k);
    return;
  }
  if (!pump_has_room_to_wait(k, len) || buf_append(f, &k->req, &k->small, data, len) != RN_OK) {
    end_failed(k, WHY_BUFFERS);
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

static void answer_passed(struct fwd_call *k, bool credit_is_due) {
  if (credit_is_due && k->from->state == TRY_OPEN)
    credit_worker(k);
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
  answer_passed(k, k->resp.end >= CREDIT_FROM);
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
      answer_passed(k, makes_credit_due(k, &k->down, k->resp.end, len));
      return;
    }
    if (client_refused(k, err))
      return;
    f->stats.stalls++;
  }
  for (size_t i = 0; i < count; i++) {
    if (buf_append(f, &k->resp, NULL, parts[i].data, parts[i].len) != RN_OK) {
      end_failed(k, WHY_BUFFERS);
      return;
    }
  }
}
