/* lib/quic/stream.c: streams and their send queues.
 *
 * Bytes stay where they were queued until the peer acknowledged them, because ngtcp2 keeps pointers
 * to them:
 *
 *     head (acknowledged up to here)      cur + cur_off (sent up to here)       tail
 *      [ seg ] -> [ seg ] -> [ seg ] -> [ seg ] -> [ seg ]
 *
 * A small answer takes one segment of RN_QUIC_SEG_BYTES; small writes that follow fill it up. */
#include "quic/fast/state.h"
#include "quic/order.h"
#include "quic/overdue.h"
#include "quic/quirks/brief.h"
#include "quic/quirks/contain.h"
#include "quic/liveness.h"
#include "quic/qlog_priv.h"
#include "quic/quic_priv.h"
#include "quic/seg.h"
#include "quic/window.h"
#include "util/layout.h"

#include <assert.h>
#include <string.h>

#define WATCH_BYTES 16384u

static_assert(sizeof(struct rn_quic_stream) <= 192, "a stream has three cache lines");

/* ---- life ---- */

/* No share limits the streams that we open, as that is our own decision. Nor does a share limit the
 * bytes that we send on them, except after rn_quic_stream_paid_by. */
struct rn_quic_stream *stream_new(struct rn_quic_conn *c, int64_t id, bool local) {
  struct rn_share *share = c->q->stream_share;
  if (!local && (c->has_expired || !rn_share_may(share, c->slot, 1)))
    return NULL;
  struct rn_quic_stream *s = rn_slab_take(c->q->streams);
  if (s == NULL)
    return NULL;
  rn_slab_prefetch(c->q->streams, sizeof(*s));
  rn_share_add(share, c->slot, 1);
  rn_clear(s, offsetof(struct rn_quic_stream, ready_node));
  if (local)
    s->local = true;
  else
    s->shares = c->used = true;
  if (!local && id >= c->untaken_id && !c->q->takes_none)
    c->untaken_id = id + 4;
  s->ev = c->stream_ev;
  s->owner = c->stream_owner;
  s->id = id;
  s->conn = c;
  s->payer = (uint16_t)c->slot;
  rn_list_init(&s->ready_node);
  rn_list_init(&s->wait_node);
  rn_list_push_back(&c->streams, &s->conn_node);
  c->q->stats.streams_opened++;
  return s;
}

/* A peer that has used up its streams may stay silent until it gets credit. So have rn_quic_tx give
 * the credit without waiting for a packet. */
static void end_credit_queue(struct rn_quic *q) {
  while (!rn_list_empty(&q->credit_queue)) {
    struct rn_quic_conn *c = RN_LIST_ENTRY(q->credit_queue.next, struct rn_quic_conn, credit_node);
    rn_list_remove(&c->credit_node);
    conn_mark_dirty(c);
  }
}

void stream_give(struct rn_quic_stream *s) {
  struct rn_quic_conn *c = s->conn;
  struct rn_quic *q = c->q;
  if (s->brief)
    brief_leave(s);
  pace_forget(s);
  rn_list_remove(&s->conn_node);
  rn_share_give(q->stream_share, c->slot, 1);
  rn_slab_give(q->streams, s);
  if (!streams_are_short(q))
    end_credit_queue(q);
}

/* s has no bytes left that were never sent. */
static void leave_unsent(struct rn_quic_stream *s) {
  if (!s->unsent)
    return;
  s->unsent = false;
  s->conn->q->stats.answers_unsent--;
}

static void drop_queue(struct rn_quic_stream *s) {
  struct seg *g = s->head;
  leave_unsent(s);
  s->head = s->tail = s->cur = NULL;
  s->cur_off = 0;
  if (!rn_list_empty(&s->ready_node))
    rn_list_remove(&s->ready_node);
  s->blocked = false;
  if (!s->fin_queued)
    segwait_leave(s);
  if (g != NULL)
    seg_give_chain(s, g);
}

void stream_free(struct rn_quic_stream *s) {
  s->write_closed = true;
  if (s->head != NULL || !s->fin_sent)
    drop_queue(s);
  overdue_leave(s);
  if (s->ev->closed != NULL)
    s->ev->closed(s->owner, s);
  stream_give(s);
}

/* ---- sending ---- */

bool stream_has_output(const struct rn_quic_stream *s) {
  return s->cur != NULL || (s->fin_queued && !s->fin_sent);
}

/* A small message becomes a frame at once if no stream is ahead of it. */
static void mark_ready(struct rn_quic_stream *s) {
  struct rn_quic_conn *c = s->conn;
  if (!s->blocked && rn_list_empty(&s->ready_node)) {
    struct rn_list *place = order_place(s);
    /* Only a small message at the front is a reason for c to leave its place behind other bulk. */
    if (c->heavy.sends_bulk && place == c->ready.next && order_unsent(s) <= ORDER_LARGE_BYTES) {
      c->heavy.sends_bulk = false;
      c->heavy.is_promoted = true;
      conn_leave_queue(c);
      conn_mark_dirty(c);
    }
    if (s->overtook && place == c->ready.next && brief_finish(s))
      return;
    rn_list_push_back(place, &s->ready_node);
  }
  if (c->server)
    heavy_note_write(s);
  if (s->fin_queued && !s->local) {
    s->unsent = true;
    c->q->stats.answers_unsent++;
  }
  conn_mark_dirty(c);
}

static void stream_append(struct rn_quic_stream *s, struct seg *g) {
  if (s->tail != NULL)
    s->tail->next = g;
  else
    s->head = g;
  s->tail = g;
  if (s->cur == NULL) {
    s->cur = g;
    s->cur_off = 0;
  }
}

/* Whether len more bytes may be queued. A few bytes that end the stream are accepted even when the
 * queue is full, because the queue has to end. */
static int writable(struct rn_quic_stream *s, size_t len, bool fin) {
  if (s->write_closed || s->fin_queued || s->breaks_off || !conn_has_state(s->conn))
    return RN_ERR_CLOSED;
  uint64_t queued = s->queued_end - s->acked;
  if (queued != 0 && queued + len > s->conn->q->cfg.send_bytes && !(fin && len <= SMALL_ROOM) &&
      !rn_quic_stream_may_queue(s, len)) {
    s->conn->q->stats.send_limit++;
    s->want_writable = true;
    return RN_ERR_AGAIN;
  }
  return RN_OK;
}

/* Reads the bytes of several parts one after the other. */
struct reader {
  const struct rn_quic_part *parts;
  size_t count, idx, off;
};

static void read_bytes(struct reader *r, uint8_t *out, size_t n) {
  while (n > 0) {
    const struct rn_quic_part *p = &r->parts[r->idx];
    size_t left = p->len - r->off, take = left < n ? left : n;
    /* data may be NULL if len is 0. After rn_quic_stream_relay, it may be in its place. */
    if (take > 0 && out != p->data)
      memcpy(out, (const uint8_t *)p->data + r->off, take);
    out += take;
    n -= take;
    r->off += take;
    if (r->off == p->len) {
      r->idx++;
      r->off = 0;
    }
  }
}

/* The bytes of a segment that is not a reference. */
static uint8_t *bytes_of(struct seg *g) { return g->bytes + BRIEF_HEAD_BYTES; }

static size_t tail_room(const struct rn_quic_stream *s) {
  const struct seg *t = s->tail;
  return t != NULL && t->cap != 0 ? t->cap - t->len : 0;
}

/* Appends n bytes to the tail, which has room for them. If the tail was sent in full, it becomes
 * cur again. */
static void fill_tail(struct rn_quic_stream *s, struct reader *r, size_t n) {
  struct seg *t = s->tail;
  if (n == 0)
    return;
  if (s->cur == NULL) {
    s->cur = t;
    s->cur_off = t->len;
  }
  read_bytes(r, bytes_of(t) + t->len, n);
  t->len += (uint32_t)n;
  t->end += n;
}

/* Empty segments with room for len bytes, or NULL with none taken. */
static struct seg *chain_of(struct rn_quic_stream *s, size_t len) {
  struct seg *first = NULL;
  struct seg **link = &first;
  while (len > 0) {
    struct seg *g = seg_take(s, len);
    if (g == NULL) {
      seg_give_chain(s, first);
      return NULL;
    }
    len -= g->cap < len ? g->cap : len;
    *link = g;
    link = &g->next;
  }
  return first;
}

static void append_chain(struct rn_quic_stream *s, struct seg *g, struct reader *r, size_t len) {
  uint64_t end = s->tail != NULL ? s->tail->end : s->queued_end;
  while (g != NULL) {
    struct seg *next = g->next;
    size_t n = g->cap < len ? g->cap : len;
    read_bytes(r, bytes_of(g), n);
    g->len = (uint32_t)n;
    g->end = end += n;
    g->next = NULL;
    stream_append(s, g);
    len -= n;
    g = next;
  }
}

static inline void queued(struct rn_quic_stream *s, size_t len, bool fin) {
  s->queued_end += len;
  s->conn->q->stats.stream_tx_bytes += len;
  s->fin_queued = fin;
  if (fin)
    segwait_leave(s); /* it has nothing more to write */
  if (stream_has_output(s) && (!rn_list_empty(&s->conn->ready) || !brief_finish(s)))
    mark_ready(s);
}

/* No segment is left for len bytes. RN_ERR_LIMIT if the stream could never have that many. */
static int no_segs(struct rn_quic_stream *s, size_t len) {
  s->conn->q->stats.seg_exhausted++;
  if (!seg_can_ever_suffice(s, len))
    return RN_ERR_LIMIT;
  segwait_join(s, len);
  return RN_ERR_AGAIN;
}

static __attribute__((noinline)) int queue_message(struct rn_quic_stream *s, size_t len,
                                                   uint8_t **out) {
  int err = writable(s, len, true);
  if (err != RN_OK)
    return err;
  struct seg *g = seg_take_small(s);
  if (g == NULL)
    return no_segs(s, len);
  g->len = (uint32_t)len;
  g->end = len;
  stream_append(s, g);
  queued(s, len, true);
  *out = bytes_of(g);
  return RN_OK;
}

int rn_quic_stream_message(struct rn_quic_stream *s, size_t len, uint8_t **out) {
  if (s->queued_end != 0 || len == 0 || len > SMALL_ROOM)
    return RN_ERR_TOOBIG;
  uint8_t *at = s->conn->fast != NULL ? brief_message(s, (uint32_t)len) : NULL;
  if (at == NULL)
    return queue_message(s, len, out);
  *out = at;
  return RN_OK;
}

uint8_t *rn_quic_stream_more(struct rn_quic_stream *s, size_t len) {
  struct rn_quic *q = s->conn->q;
  /* With bytes to send, s is in one of its connection's lists already, and will be visited. */
  if (s->cur == NULL || s->fin_queued || len > tail_room(s) ||
      s->queued_end - s->acked + len > q->cfg.send_bytes)
    return NULL;
  struct seg *t = s->tail;
  uint8_t *at = bytes_of(t) + t->len;
  t->len += (uint32_t)len;
  t->end += len;
  s->queued_end += len;
  q->stats.stream_tx_bytes += len;
  return at;
}

int rn_quic_stream_writev(struct rn_quic_stream *s, const struct rn_quic_part *parts, size_t count,
                          bool fin) {
  size_t len = 0;
  for (size_t i = 0; i < count; i++)
    len += parts[i].len;
  uint8_t *message = NULL;
  int err = fin ? rn_quic_stream_message(s, len, &message) : RN_ERR_TOOBIG;
  for (size_t i = 0; err == RN_OK && i < count; i++) {
    if (parts[i].len > 0)
      message = mempcpy(message, parts[i].data, parts[i].len);
  }
  if (err != RN_ERR_TOOBIG)
    return err;
  struct reader r = { .parts = parts, .count = count };
  err = writable(s, len, fin);
  if (err != RN_OK)
    return err;
  size_t room = tail_room(s), first = len < room ? len : room;
  struct seg *rest = NULL;
  if (len > first && (rest = chain_of(s, len - first)) == NULL)
    return no_segs(s, len - first);
  fill_tail(s, &r, first);
  append_chain(s, rest, &r, len - first);
  queued(s, len, fin);
  return RN_OK;
}

int rn_quic_stream_write(struct rn_quic_stream *s, const void *data, size_t len, bool fin) {
  uint8_t *message = NULL;
  int err = fin ? rn_quic_stream_message(s, len, &message) : RN_ERR_TOOBIG;
  if (err == RN_OK)
    memcpy(message, data, len);
  if (err != RN_ERR_TOOBIG)
    return err;
  const struct rn_quic_part part = { data, len };
  return rn_quic_stream_writev(s, &part, 1, fin);
}

static int append_ref(struct rn_quic_stream *s, const struct rn_quic_loan *loan, bool fin,
                      bool counted) {
  struct seg *g = seg_take_small(s);
  if (g == NULL)
    return no_segs(s, 0);
  g->cap = 0;
  g->counted = counted;
  g->base = loan->data;
  g->len = (uint32_t)loan->len;
  g->end = s->queued_end + loan->len;
  g->release = loan->release;
  g->arg = loan->arg;
  g->capped = counted && rn_quic_conn_loan_bytes(s->conn, loan->len) < loan->len;
  s->conn->q->lent_bytes += counted ? seg_lent_bytes(g) : 0;
  stream_append(s, g);
  queued(s, loan->len, fin);
  return RN_OK;
}

int rn_quic_stream_write_ref(struct rn_quic_stream *s, void *data, size_t len, bool fin,
                             void (*release)(void *arg), void *arg) {
  const struct rn_quic_loan loan = { data, len, release, arg };
  const int err = len > UINT32_MAX ? RN_ERR_INVAL : writable(s, len, fin);
  return err != RN_OK ? err : append_ref(s, &loan, fin, false);
}

int rn_quic_stream_lend(struct rn_quic_stream *s, const struct rn_quic_part *head,
                        const struct rn_quic_loan *loan) {
  if (s->queued_end != 0 || loan->len > UINT32_MAX)
    return RN_ERR_INVAL;
  const int err = rn_quic_stream_writev(s, head, 1, false);
  if (err != RN_OK)
    return err;
  rn_list_remove(&s->ready_node); /* its place depends on the whole length */
  return append_ref(s, loan, true, true);
}

void rn_quic_stream_expect(struct rn_quic_stream *s, uint8_t *at, size_t room) {
  s->conn->q->expected = (struct expected){ .id = s->id, .at = at, .room = room };
}

uint8_t *rn_quic_stream_last(const struct rn_quic_stream *s, size_t len) {
  struct seg *t = s->tail;
  return t != NULL && is_long(t) && len <= t->len ? bytes_of(t) + t->len - len : NULL;
}

void rn_quic_stream_relay(struct rn_quic_stream *from, const struct rn_quic_stream *to) {
  uint8_t *borrowed = rn_quic_stream_last(to, RN_QUIC_BORROWED_BYTES);
  if (borrowed != NULL)
    rn_quic_stream_expect(from, borrowed + RN_QUIC_BORROWED_BYTES, tail_room(to));
}

size_t stream_gather(const struct rn_quic_stream *s, ngtcp2_vec vec[RN_QUIC_VEC_MAX], bool *fin) {
  size_t n = 0;
  uint32_t off = s->cur_off;
  const struct seg *g = s->cur;
  for (; g != NULL && n < RN_QUIC_VEC_MAX; g = g->next, off = 0) {
    if (g->len == off)
      continue;
    vec[n++] = (ngtcp2_vec){ .base = (uint8_t *)(uintptr_t)(g->base + off), .len = g->len - off };
  }
  *fin = s->fin_queued && g == NULL;
  return n;
}

void stream_sent(struct rn_quic_stream *s, size_t bytes, bool fin) {
  s->conn->has_small_calls = false;
  pace_sent(s, bytes);
  order_sent(s, bytes);
  while (s->cur != NULL) {
    size_t left = s->cur->len - s->cur_off;
    if (bytes < left) {
      s->cur_off += (uint32_t)bytes;
      bytes = 0;
      break;
    }
    bytes -= left;
    s->cur = s->cur->next;
    s->cur_off = 0;
  }
  RN_ASSERT(bytes == 0);
  if (fin && s->cur == NULL) {
    s->fin_sent = true;
    leave_unsent(s);
    if (!s->rx_done && !s->local)
      overdue_answered(s);
  }
  if (!stream_has_output(s))
    rn_list_remove(&s->ready_node);
}

void stream_sent_whole(struct rn_quic_stream *s) {
  if (s->conn->logged)
    qlog_moved(s, "transport", "network", s->queued_end, true);
  if (s->overtook)
    order_sent(s, s->queued_end);
  s->head = s->tail = s->cur = NULL;
  s->acked = s->queued_end;
  s->fin_sent = true;
  leave_unsent(s);
  rn_list_remove(&s->ready_node);
  if (!s->rx_done && !s->local)
    overdue_answered(s);
}

void stream_tell_writable(struct rn_quic_stream *s) {
  if (s->ev->writable != NULL)
    s->ev->writable(s->owner, s);
}

void stream_tell_reset(struct rn_quic_stream *s, uint64_t code) {
  if (s->ev->reset != NULL)
    s->ev->reset(s->owner, s, code);
}

/* before: what the peer had acknowledged until now. */
static void look_if_writable(struct rn_quic_stream *s, uint64_t before) {
  const bool has_room =
      s->want_writable && (s->queued_end - s->acked) * 2 <= rn_quic_stream_send_limit(s);
  const bool has_news =
      s->watched && (s->acked == s->queued_end || s->acked / WATCH_BYTES != before / WATCH_BYTES);
  if ((!has_room && !has_news) || s->write_closed)
    return;
  s->want_writable &= !has_room;
  stream_tell_writable(s);
}

void stream_acked(struct rn_quic_stream *s, uint64_t upto) {
  if (upto <= s->acked)
    return;
  if (s->shares)
    s->conn->q->conns[s->payer].read_bytes += upto - s->acked;
  const uint64_t before = s->acked;
  s->acked = upto;
  /* cur stays: it holds bytes that are not sent yet. */
  while (s->head != NULL && s->head != s->cur && s->head->end <= upto) {
    struct seg *g = s->head;
    s->head = g->next;
    if (s->head == NULL)
      s->tail = NULL;
    seg_give(s->conn->q, s->payer, g);
  }
  if (!s->breaks_off)
    look_if_writable(s, before);
  else if (upto == s->queued_end)
    rn_quic_stream_reset(s, s->fin_queued ? 0 : s->wait_bytes);
}

void stream_stopped(struct rn_quic_stream *s) {
  bool told = s->write_closed;
  s->write_closed = true;
  drop_queue(s);
  if (s->stops)
    rn_quic_stream_stop(s, 0);
  if (!told && s->ev->stop != NULL)
    s->ev->stop(s->owner, s);
}

/* Two lists, so that a datagram that arrives does not make us look at all parked streams. A stream
 * that has no credit of its own (starved) waits only for that: stream_fed. */
void stream_park(struct rn_quic_stream *s) {
  struct rn_quic_conn *c = s->conn;
  s->blocked = true;
  rn_list_remove(&s->ready_node);
  rn_list_push_back(ngtcp2_conn_get_max_data_left(conn_ng(c)) == 0 ? &c->blocked : &c->starved,
                    &s->ready_node);
}

void stream_fed(struct rn_quic_stream *s) {
  if (!s->blocked)
    return;
  s->blocked = false;
  rn_list_remove(&s->ready_node);
  rn_list_push_back(&s->conn->ready, &s->ready_node);
}

void stream_unblock(struct rn_quic_conn *c) {
  if (rn_list_empty(&c->blocked) || ngtcp2_conn_get_max_data_left(conn_ng(c)) == 0)
    return;
  while (!rn_list_empty(&c->blocked))
    stream_fed(RN_LIST_ENTRY(c->blocked.next, struct rn_quic_stream, ready_node));
  conn_mark_dirty(c);
}

void stream_give_back_credit(struct rn_quic_conn *c) {
  const uint32_t n = c->streams_withheld;
  if (n < c->q->credit_batch || !conn_has_state(c))
    return;
  if (streams_are_short(c->q)) {
    if (rn_list_empty(&c->credit_node)) {
      c->q->stats.credit_withheld++;
      rn_list_push_back(&c->q->credit_queue, &c->credit_node);
    }
    return;
  }
  c->streams_withheld = 0;
  if (c->fast != NULL)
    c->fast->streams_unsent += n;
  else
    ngtcp2_conn_extend_max_streams_bidi(conn_ng(c), n);
  conn_mark_dirty(c);
}

/* ---- for the application ---- */

struct opening {
  struct rn_quic_stream *s;
  int err; /* of ngtcp2 */
};

static void open_stream(struct rn_quic_conn *c, void *arg) {
  struct opening *o = arg;
  o->err = ngtcp2_conn_open_bidi_stream(conn_ng(c), &o->s->id, o->s);
}

/* Opens a stream of ngtcp2 for s. False: that failed. */
static bool open_with_ngtcp2(struct rn_quic_stream *s) {
  struct opening o = { .s = s, .err = NGTCP2_ERR_INTERNAL }; /* stays after a failed assertion */
  contain_call(s->conn, open_stream, &o);
  return o.err == 0;
}

int rn_quic_stream_open(struct rn_quic_conn *c, struct rn_quic_stream **out) {
  const bool early = c->state != CONN_READY;
  if (early && !rn_quic_conn_is_early(c))
    return RN_ERR_STATE;
  if (!conn_awake(c))
    return RN_ERR_LIMIT;
  if (c->fast != NULL ? rn_quic_conn_streams_left(c) == 0
                      : ngtcp2_conn_get_streams_bidi_left(conn_ng(c)) == 0) {
    c->want_streams = true;
    return RN_ERR_AGAIN;
  }
  struct rn_quic_stream *s = stream_new(c, -1, true);
  if (s == NULL)
    return RN_ERR_LIMIT;
  s->early = early;
  if (!brief_open(s) && !open_with_ngtcp2(s)) {
    stream_give(s);
    return RN_ERR_LIMIT;
  }
  *out = s;
  return RN_OK;
}

int64_t rn_quic_stream_id(const struct rn_quic_stream *s) { return s->id; }
struct rn_quic_conn *rn_quic_stream_conn(const struct rn_quic_stream *s) { return s->conn; }
bool rn_quic_stream_has_blocks(const struct rn_quic_stream *s) { return s->conn->tls.blocks; }
void rn_quic_stream_set_user(struct rn_quic_stream *s, void *user) { s->user = user; }
void *rn_quic_stream_user(const struct rn_quic_stream *s) { return s->user; }
void rn_quic_stream_own(struct rn_quic_stream *s, const struct rn_quic_stream_events *ev,
                        void *owner) {
  s->ev = ev;
  s->owner = owner;
  s->user = NULL;
}
void *rn_quic_stream_owner(const struct rn_quic_stream *s) { return s->owner; }
void rn_quic_stream_paid_by(struct rn_quic_stream *s, const struct rn_quic_conn *c) {
  for (const struct seg *g = s->head; g != NULL; g = g->next) {
    rn_share_give(share_of(c->q, g), s->payer, seg_units(g));
    rn_share_add(share_of(c->q, g), c->slot, seg_units(g));
  }
  s->payer = (uint16_t)c->slot;
  s->shares = true;
}
void rn_quic_stream_keep_whole(struct rn_quic_stream *s) { s->whole = true; }
uint64_t rn_quic_stream_queued(const struct rn_quic_stream *s) { return s->queued_end - s->acked; }
uint64_t rn_quic_stream_acked(const struct rn_quic_stream *s) { return s->acked; }

static void drop_data(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                      bool fin) {
  (void)owner, (void)data, (void)fin;
  rn_quic_stream_consume(s, len);
  /* The window doubles in each round trip: the peer may read our answer only after its last
   * byte. */
  if (len > 0 && s->conn->q->cfg.first_stream_window != 0 &&
      s->conn->q->cfg.max_stream_bandwidth == 0)
    rn_quic_stream_consume_own(s, len);
}

const struct rn_quic_stream_events rn_quic_stream_ignored = { .data = drop_data };

struct shutdown {
  int64_t id;
  uint64_t code;
};

static void shut_write(struct rn_quic_conn *c, void *arg) {
  const struct shutdown *s = arg;
  ngtcp2_conn_shutdown_stream_write(conn_ng(c), 0, s->id, s->code);
}

static void shut_read(struct rn_quic_conn *c, void *arg) {
  const struct shutdown *s = arg;
  ngtcp2_conn_shutdown_stream_read(conn_ng(c), 0, s->id, s->code);
}

void rn_quic_stream_reset(struct rn_quic_stream *s, uint64_t code) {
  if (s->reset_sent || !conn_has_state(s->conn))
    return;
  s->reset_sent = true;
  s->write_closed = true;
  contain_call(s->conn, shut_write, &(struct shutdown){ s->id, code });
  drop_queue(s);
  if (s->stops)
    rn_quic_stream_stop(s, 0);
  conn_mark_dirty(s->conn);
}

uint8_t rn_quic_stream_peer_code(const struct rn_quic_stream *s) { return s->peer_code; }

void rn_quic_stream_break_off_with(struct rn_quic_stream *s, uint32_t code) {
  s->breaks_off = true;
  if (s->head == NULL) {
    rn_quic_stream_reset(s, code);
  } else if (!s->fin_queued) { /* it writes nothing more, so that field is free for the code */
    segwait_leave(s);
    s->wait_bytes = code;
  }
}

void rn_quic_stream_stop(struct rn_quic_stream *s, uint64_t code) {
  if (s->stop_sent || s->rx_done || !conn_has_state(s->conn))
    return;
  s->stop_sent = true;
  contain_call(s->conn, shut_read, &(struct shutdown){ s->id, code });
  conn_mark_dirty(s->conn);
}
