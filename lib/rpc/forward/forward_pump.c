/* lib/rpc/forward/forward_pump.c: passes bytes from one stream to the other.
 *
 * Bytes that the receiver's send queue takes are passed on without being kept. Bytes that it
 * refuses are kept. forward_credit.c bounds both.
 *
 * The first packet of a burst is copied to that queue. The others are decrypted right behind it. */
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
         (end - len < CREDIT_FROM || (end % CREDIT_STEP < len && k->has_flow && w->is_long));
}

/* ---- requests ---- */

static int write_to_worker(struct fwd_try *t, const uint8_t *data, size_t len, bool fin) {
  if (t->fin_sent) /* these bytes follow the request, and mean nothing */
    return RN_OK;
  if (t->blocks && t->context_bytes == 0)
    return context_write(t, data, len, fin);
  if (!t->blocks && t->call->has_empty) /* it would wait for 4 GiB: pump_meets_empty */
    return RN_ERR_AGAIN;
  return rn_quic_stream_write(t->s, data, len, fin);
}

/* Whether t's stream ends with the request's first `end` bytes, which are all that have come. The
 * published client holds its FIN back until it has the answer. Our workers need no such wait, and
 * without a FIN a small request could not take the fast path. */
static bool ends_stream(const struct fwd_try *t, uint64_t end) {
  const struct fwd_call *k = t->call;
  return k->request == REQUEST_FIN ||
         (k->request == REQUEST_WHOLE && t->blocks && k->kind == RN_HANDLER_UNARY &&
          end == call_request_bytes(k) && rn_quic_has_fast_paths(k->f->quic));
}

bool pump_meets_empty(const struct fwd_call *k) {
  for (uint32_t i = 0; k->has_empty && i < TRIES_AT_ONCE; i++) {
    if (try_listens(&k->tries[i]) && !k->tries[i].blocks)
      return true;
  }
  return false;
}

static bool is_behind(const struct fwd_call *k, const struct fwd_try *t) {
  return try_listens(t) && t->sent < k->req.end;
}

/* No try needs the request before this offset. */
static uint64_t needed_from(const struct fwd_call *k) {
  uint64_t done = k->req.end;
  for (uint32_t i = 0; i < TRIES_AT_ONCE; i++) {
    const struct fwd_try *t = &k->tries[i];
    if (try_is_live(t) && !t->closed && t->sent < done)
      done = t->sent;
  }
  return k->place == PLACE_QUEUED || k->replay != REPLAY_NONE ? k->req.base : done;
}

void pump_settle(struct fwd_call *k) {
  buf_trim(k, &k->req, &k->small, needed_from(k));
  if (k->req.end >= CREDIT_FROM && k->client != NULL)
    credit_client(k);
}

void pump_to_worker(struct fwd_try *t) {
  struct fwd_call *k = t->call;
  while (is_behind(k, t)) {
    size_t n;
    const uint8_t *data = buf_at(&k->req, t->sent, &n);
    bool fin = t->sent + n == k->req.end && ends_stream(t, k->req.end);
    int err = write_to_worker(t, data, n, fin);
    if (err == RN_ERR_AGAIN)
      return;
    t->closed = err != RN_OK; /* by STOP_SENDING; other events decide the try's outcome */
    t->sent += err == RN_OK ? n : 0;
    t->fin_sent |= err == RN_OK && fin;
    k->f->stats.request_bytes += err == RN_OK ? n : 0;
  }
  if (k->request == REQUEST_FIN && !t->fin_sent && try_listens(t))
    t->fin_sent = rn_quic_stream_write(t->s, NULL, 0, true) == RN_OK;
}

/* Whether len more bytes may be kept that the client could send again. They leave buffers to the
 * running calls, and end no connection. A large request leaves more, for the small ones. A caller
 * behind a proxy may hold as much as it leaves to the others of that connection. */
static bool has_room_to_keep(const struct fwd_call *k, size_t len) {
  const struct rn_forward *f = k->f;
  if (k->req.end + len <= SMALL_BYTES)
    return true;
  uint64_t left =
      (len + f->window_share->held[k->holder]) / RN_FORWARD_BUFFER_BYTES + f->lim.buffers / 128;
  if (k->req.end + len > RN_FORWARD_BUFFER_BYTES || k->request == REQUEST_PARTIAL)
    left += f->lim.buffers / 128;
  if (k->caller_key != 0)
    left += call_caller(k)->chunks;
  return rn_share_room(f->chunk_share, k->holder) > left;
}

/* The request cannot be kept for a retry. If there are two tries, ends the slower one:
 * otherwise the request would still have to be kept for it. */
static void keep_no_more(struct fwd_call *k) {
  struct fwd_try *a = &k->tries[0], *b = &k->tries[1];
  k->replay = REPLAY_NONE;
  k->f->stats.replay_lost += k->repeats;
  if (try_is_live(a) && try_is_live(b))
    try_end(a->sent < b->sent ? a : b, RN_FORWARD_DROPPED);
}

/* The only try, if it has all bytes so far and takes more. Otherwise NULL. */
static struct fwd_try *sole_listener(struct fwd_call *k) {
  struct fwd_try *t = &k->tries[try_is_live(&k->tries[1])];
  if (!try_listens(t) || t->sent < k->req.end || (t != k->tries && try_is_live(k->tries)))
    return NULL;
  return t;
}

void pump_expect_request(struct fwd_call *k) {
  const struct fwd_try *t = sole_listener(k);
  if (t != NULL)
    rn_quic_stream_relay(k->client, t->s);
}

/* Keeps the bytes that were just written to t. */
static int keep_for_retry(const struct fwd_try *t, const uint8_t *data, size_t len) {
  struct fwd_call *k = t->call;
  const uint8_t *queued = t->sent > SMALL_BYTES ? rn_quic_stream_last(t->s, len) : NULL;
  return queued != NULL ? buf_refer(k, queued, len) : buf_append(k, &k->req, &k->small, data, len);
}

/* Writes new bytes straight to the sole listener. False: not written. */
static bool pass_to_worker(struct fwd_call *k, const uint8_t *data, size_t len) {
  struct fwd_try *t = sole_listener(k);
  if (t == NULL)
    return false;
  if (t->fin_sent)
    return len == 0;
  const bool fin = ends_stream(t, k->req.end + len);
  if (k->request == REQUEST_PARTIAL)
    rn_quic_stream_announce(t->s, k->params_bytes);
  if (write_to_worker(t, data, len, fin) != RN_OK)
    return false;
  t->sent += len;
  t->fin_sent = fin;
  k->f->stats.request_bytes += len;
  if (k->replay != REPLAY_NONE && keep_for_retry(t, data, len) == RN_OK)
    return true;
  if (k->replay != REPLAY_NONE)
    keep_no_more(k);
  buf_trim(k, &k->req, &k->small, k->req.end);
  buf_pass(&k->req, (size_t)(t->sent - k->req.end));
  return true;
}

bool pump_keep(struct fwd_call *k, const uint8_t *data, size_t len) {
  if (k->tries[0].state != TRY_OPEN && k->tries[1].state != TRY_OPEN && !has_room_to_keep(k, len))
    k->f->stats.buffer_limit++;
  else if (buf_append(k, &k->req, &k->small, data, len) == RN_OK)
    return true;
  end_failed(k, RN_REASON_FWD_BUFFERS);
  return false;
}

static bool nobody_listens(const struct fwd_call *k) {
  for (uint32_t i = 0; i < TRIES_AT_ONCE; i++) {
    const struct fwd_try *t = &k->tries[i];
    if (try_is_live(t) && !t->closed)
      return false;
  }
  return true;
}

void pump_request(struct fwd_call *k, const uint8_t *data, size_t len) {
  struct rn_forward *f = k->f;
  if (k->replay != REPLAY_NONE && (k->req.end + len > f->cfg.replay_bytes ||
                                   (!has_room_to_keep(k, len) && k->place != PLACE_QUEUED)))
    keep_no_more(k);
  if (pass_to_worker(k, data, len)) {
    if (makes_credit_due(k, &k->flow.up, k->req.end, len))
      credit_client(k);
    return;
  }
  if (k->replay == REPLAY_NONE && k->place != PLACE_QUEUED && nobody_listens(k)) {
    buf_trim(k, &k->req, &k->small, k->req.end);
    buf_pass(&k->req, len);
    pump_settle(k);
    return;
  }
  if (!pump_keep(k, data, len))
    return;
  for (uint32_t i = 0; i < TRIES_AT_ONCE; i++) {
    struct fwd_try *t = &k->tries[i];
    if (t->state == TRY_OPEN)
      pump_to_worker(t);
    f->stats.stalls += is_behind(k, t);
  }
  pump_settle(k);
}

/* ---- answers ---- */

/* Follows a write to the client's stream, whose result was err. */
static void after_write(struct fwd_call *k, int err, bool credit_is_due) {
  if (err == RN_ERR_CLOSED)
    end_cancelled(k);
  else if (err != RN_OK && err != RN_ERR_AGAIN)
    end_failed(k, RN_REASON_FWD_OVERLOAD);
  else if (k->response == RESPONSE_FIN && buf_empty(&k->resp))
    end_answered(k);
  else if (k->response == RESPONSE_BROKEN && buf_empty(&k->resp))
    end_failed(k, RN_REASON_FWD_BROKEN);
  else if (k->response == RESPONSE_PASSING && credit_is_due)
    credit_worker(k);
}

void pump_expect_response(const struct fwd_try *t) {
  const struct fwd_call *k = t->call;
  if (k->from == t && t->s != NULL && buf_empty(&k->resp))
    rn_quic_stream_relay(t->s, k->client);
}

void pump_to_client(struct fwd_call *k) {
  int err = RN_OK;
  while (!buf_empty(&k->resp)) {
    size_t n;
    const uint8_t *data = buf_at(&k->resp, k->resp.base, &n);
    const bool fin = k->response == RESPONSE_FIN && k->resp.base + n == k->resp.end;
    err = rn_quic_stream_write(k->client, data, n, fin);
    if (err != RN_OK)
      break;
    k->f->stats.response_bytes += n;
    buf_trim(k, &k->resp, NULL, k->resp.base + n);
  }
  after_write(k, err, k->resp.end >= CREDIT_FROM);
}

void pump_response(struct fwd_call *k, const struct rn_quic_part *parts, size_t count, bool fin) {
  struct rn_forward *f = k->f;
  size_t len = 0;
  for (size_t i = 0; i < count; i++)
    len += parts[i].len;
  k->moved_ns = forward_now(f);
  if (fin)
    k->response = RESPONSE_FIN;
  else if (len == 0)
    return;
  if (buf_empty(&k->resp)) {
    const int err = count == 1 ? rn_quic_stream_write(k->client, parts->data, len, fin)
                               : rn_quic_stream_writev(k->client, parts, count, fin);
    if (err == RN_OK) {
      buf_pass(&k->resp, len);
      f->stats.response_bytes += len;
    }
    if (err != RN_ERR_AGAIN) { /* a FIN alone is always taken */
      after_write(k, err, makes_credit_due(k, &k->flow.down, k->resp.end, len));
      return;
    }
    f->stats.stalls++;
  }
  for (size_t i = 0; i < count; i++) {
    if (buf_append(k, &k->resp, NULL, parts[i].data, parts[i].len) != RN_OK) {
      end_failed(k, RN_REASON_FWD_BUFFERS);
      return;
    }
  }
}
