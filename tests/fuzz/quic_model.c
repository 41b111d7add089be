/* tests/fuzz/quic_model.c */
#include "quic_model.h"
#include "fuzz.h"
#include "quic/liveness.h"
#include "quic/overdue.h"
#include "quic/window.h"

#define SMALL_LAST 224u /* a full queue still accepts this many bytes with FIN */

void model_put(struct bytes *b, const void *data, size_t len) {
  if (b->len + len > b->cap) {
    b->cap = 2 * (b->len + len);
    b->p = realloc(b->p, b->cap);
    CHECK(b->p != NULL);
  }
  if (len > 0)
    memcpy(b->p + b->len, data, len);
  b->len += len;
}

void model_sent(struct rn_quic_stream *s) {
  for (size_t i = 0; i < s->ref_count; i++) {
    struct ref *r = &s->refs[i];
    CHECK(memcmp(s->out.p + r->at, r->data, r->len) == 0);
    r->release(r->arg);
  }
  s->ref_count = 0;
  s->queued = 0;
}

static int may_queue(struct rn_quic_stream *s, size_t len, bool fin) {
  CHECK(s->open);
  if (s->fin_said || s->reset_said || s->peer_stopped)
    return RN_ERR_CLOSED;
  if (s->queued != 0 && s->queued + len > s->conn->q->queue_bytes && !(fin && len <= SMALL_LAST)) {
    s->want_writable = true;
    return RN_ERR_AGAIN;
  }
  return RN_OK;
}

int rn_quic_stream_writev(struct rn_quic_stream *s, const struct rn_quic_part *parts, size_t count,
                          bool fin) {
  size_t len = 0;
  for (size_t i = 0; i < count; i++)
    len += parts[i].len;
  int err = may_queue(s, len, fin);
  if (err != RN_OK)
    return err;
  for (size_t i = 0; i < count; i++)
    model_put(&s->out, parts[i].data, parts[i].len);
  s->queued += len;
  s->fin_said = fin;
  return RN_OK;
}

int rn_quic_stream_message(struct rn_quic_stream *s, size_t len, uint8_t **out) {
  static const uint8_t later[SMALL_LAST];
  const struct rn_quic_part part = { later, len };
  if (s->out.len != 0 || len > SMALL_LAST)
    return RN_ERR_TOOBIG;
  int err = rn_quic_stream_writev(s, &part, 1, true);
  *out = s->out.p;
  return err;
}

uint8_t *rn_quic_stream_more(struct rn_quic_stream *s, size_t len) {
  static const uint8_t later[SMALL_LAST];
  const struct rn_quic_part part = { later, len };
  if (s->queued == 0 || len > SMALL_LAST || s->queued + len > s->conn->q->queue_bytes ||
      rn_quic_stream_writev(s, &part, 1, false) != RN_OK)
    return NULL;
  return s->out.p + s->out.len - len;
}

int rn_quic_stream_write(struct rn_quic_stream *s, const void *data, size_t len, bool fin) {
  const struct rn_quic_part part = { data, len };
  return rn_quic_stream_writev(s, &part, 1, fin);
}

int rn_quic_stream_write_ref(struct rn_quic_stream *s, void *data, size_t len, bool fin,
                             void (*release)(void *arg), void *arg) {
  int err = may_queue(s, len, fin);
  if (err != RN_OK)
    return err;
  if (s->ref_count == MODEL_REFS) {
    s->want_writable = true;
    return RN_ERR_AGAIN;
  }
  s->refs[s->ref_count++] = (struct ref){ data, s->out.len, len, release, arg };
  model_put(&s->out, data, len);
  s->queued += len;
  s->fin_said = fin;
  return RN_OK;
}

/* The endpoint may leave other bytes in the room. */
void rn_quic_stream_expect(struct rn_quic_stream *s, uint8_t *at, size_t room) {
  CHECK(s->open && room > 0);
  at[0] = at[room - 1] = (uint8_t)~*(at - RN_QUIC_BORROWED_BYTES);
}

void rn_quic_stream_nudge(struct rn_quic_stream *s) { CHECK(s->open); }
void rn_quic_stream_keep_whole(struct rn_quic_stream *s) { (void)s; }
void rn_quic_conn_ack(struct rn_quic_conn *c) { (void)c; }

void rn_quic_stream_consume_conn(struct rn_quic_stream *s, size_t n) {
  CHECK(s->open && n <= s->in.len - s->conn_credited);
  s->conn_credited += n;
}

void rn_quic_stream_consume_own(struct rn_quic_stream *s, size_t n) {
  CHECK(s->open && n <= s->conn_credited - s->credited);
  s->credited += n;
}

void rn_quic_stream_grant(struct rn_quic_stream *s, size_t n) {
  CHECK(s->open);
  s->granted += n;
}

struct rn_quic_window rn_quic_stream_window(const struct rn_quic_stream *s) {
  (void)s;
  return (struct rn_quic_window){ RN_QUIC_FIRST_WINDOW, 1u << 20 };
}

bool rn_quic_stream_awaits_credit(struct rn_quic_stream *s) {
  CHECK(s->open);
  return false;
}

/* The peer's credit ends where a full queue would. */
uint64_t rn_quic_stream_credit_left(const struct rn_quic_stream *s) {
  return s->queued < s->conn->q->queue_bytes ? s->conn->q->queue_bytes - s->queued : 0;
}
uint64_t rn_quic_stream_credit_end(const struct rn_quic_stream *s) {
  return rn_quic_stream_acked(s) + s->queued + rn_quic_stream_credit_left(s);
}
void rn_quic_stream_watch(struct rn_quic_stream *s) { s->want_writable = true; }
void rn_quic_stream_set_caller(struct rn_quic_stream *s, uint32_t key) {
  CHECK(s->open && key != 0);
}
void rn_quic_stream_keeps(struct rn_quic_stream *s, size_t bytes) {
  (void)bytes;
  CHECK(s->open);
}
int64_t rn_quic_stream_id(const struct rn_quic_stream *s) { return (void)s, 0; }
void rn_quic_conn_probe(struct rn_quic_conn *c) { (void)c; }
uint64_t rn_quic_conn_heard_ns(const struct rn_quic_conn *c) { return rn_quic_now(c->q); }

uint64_t rn_quic_stream_queued(const struct rn_quic_stream *s) { return s->queued; }
uint64_t rn_quic_stream_acked(const struct rn_quic_stream *s) { return s->out.len - s->queued; }
uint8_t rn_quic_stream_peer_code(const struct rn_quic_stream *s) {
  (void)s;
  return 0;
}
const struct rn_quic_conn *rn_quic_conn_at(const struct rn_quic *q, uint32_t idx) {
  static const struct rn_quic_conn any;
  return (void)q, (void)idx, &any;
}

uint64_t rn_quic_conn_born_ns(const struct rn_quic_conn *c) {
  (void)c;
  return 0;
}

uint64_t rn_quic_conn_min_rtt_ns(struct rn_quic_conn *c) {
  (void)c;
  return 0;
}
uint64_t rn_quic_conn_rtt_ns(const struct rn_quic_conn *c) {
  return rn_quic_conn_min_rtt_ns((struct rn_quic_conn *)c);
}
uint64_t rn_quic_conn_least_rtt_ns(const struct rn_quic_conn *c) { return rn_quic_conn_rtt_ns(c); }
uint64_t rn_quic_conn_moved_bytes(const struct rn_quic_conn *c) {
  (void)c;
  return 0;
}

static void drop_unwanted(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                          bool fin) {
  (void)owner, (void)data, (void)fin;
  rn_quic_stream_consume_conn(s, len);
}
const struct rn_quic_stream_events rn_quic_stream_unwanted = { .data = drop_unwanted };

bool model_is_credited(const struct rn_quic_stream *s) {
  return s->conn_credited == s->in.len &&
         (s->credited + s->granted >= s->in.len || s->ev == &rn_quic_stream_unwanted);
}

void rn_quic_stream_consume(struct rn_quic_stream *s, size_t n) {
  rn_quic_stream_consume_conn(s, n);
  rn_quic_stream_consume_own(s, n);
}

void rn_quic_stream_reset(struct rn_quic_stream *s, uint64_t code) {
  (void)code;
  CHECK(s->open);
  s->reset_said = true;
  model_sent(s);
}

void rn_quic_stream_stop(struct rn_quic_stream *s, uint64_t code) {
  (void)code;
  CHECK(s->open);
  s->stop_sent |= !s->rx_done;
}

/* The delay never ends here, so the peer may send anything behind the answer. */
void rn_quic_stream_stop_after_answer(struct rn_quic_stream *s) { CHECK(s->open); }
void rn_quic_drain_takes(struct rn_quic_stream *s) { CHECK(s->open); }

void rn_quic_stream_set_user(struct rn_quic_stream *s, void *user) { s->user = user; }
void *rn_quic_stream_user(const struct rn_quic_stream *s) { return s->user; }
void rn_quic_stream_own(struct rn_quic_stream *s, const struct rn_quic_stream_events *ev,
                        void *owner) {
  s->ev = ev;
  s->owner = owner;
  s->user = NULL;
}

static void drop_data(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                      bool fin) {
  (void)owner, (void)data, (void)fin;
  rn_quic_stream_consume(s, len);
}
const struct rn_quic_stream_events rn_quic_stream_ignored = { .data = drop_data };

struct rn_quic_conn *rn_quic_stream_conn(const struct rn_quic_stream *s) { return s->conn; }
uint32_t rn_quic_conn_stream_count(const struct rn_quic_conn *c) { return (void)c, 1; }
uint32_t rn_quic_conn_idx(const struct rn_quic_conn *c) { return (void)c, 0; }
struct rn_identity *rn_quic_conn_peer(const struct rn_quic_conn *c) { return (void)c, NULL; }
bool rn_quic_make_room(void *q, struct rn_share *s, uint32_t holder, uint64_t wants) {
  return (void)q, (void)s, (void)holder, (void)wants, false;
}
bool rn_quic_make_room_for_bytes(void *q, struct rn_share *s, uint32_t holder, uint64_t wants) {
  return rn_quic_make_room(q, s, holder, wants);
}
struct rn_quic *rn_quic_conn_endpoint(const struct rn_quic_conn *c) { return c->q; }
bool rn_quic_has_fast_paths(const struct rn_quic *q) { return (void)q, true; }
struct rn_wheel *rn_quic_wheel(const struct rn_quic *q) {
  return (struct rn_wheel *)(uintptr_t)&q->wheel;
}
uint64_t rn_quic_now(const struct rn_quic *q) { return rn_wheel_now(&q->wheel); }
bool rn_quic_tx_pending(const struct rn_quic *q) { return (void)q, false; }

bool rn_quic_conn_has_blocks(const struct rn_quic_conn *c) { return c->blocks; }
bool rn_quic_conn_has_marks(const struct rn_quic_conn *c) { return c->blocks; }
bool rn_quic_stream_has_blocks(const struct rn_quic_stream *s) { return s->conn->blocks; }

const struct rn_addr *rn_quic_conn_remote(const struct rn_quic_conn *c) {
  static const struct rn_addr remote = { .family = 4, .ip = { 192, 0, 2, 1 }, .port = 1 };
  (void)c;
  return &remote;
}
void rn_quic_conn_path(const struct rn_quic_conn *c, struct rn_path *out) {
  *out = (struct rn_path){ .remote = *rn_quic_conn_remote(c) };
}
