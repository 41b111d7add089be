/* lib/quic/overdue.c: streams of the peer on which nothing moves any more.
 *
 *   opened, but no byte came in order     --stream_timeout_ns--> as if the peer had reset it
 *   nothing of the answer is acknowledged --stream_timeout_ns--> as if the peer had stopped it
 *   answered, but not ended by the peer   --UNFINISHED_NS--> STOP_SENDING --IGNORED_NS--> forgotten
 *   the same, and the peer still sends    --READ_NS--------> STOP_SENDING --IGNORED_NS--> forgotten
 *
 * The third case is a peer that never sends FIN. It has to end its half when it gets STOP_SENDING
 * (RFC 9000 section 3.5). If it does not, ngtcp2 keeps the stream until the connection ends. That
 * memory counts against the connection's share of the heap; nothing else of the stream stays. */
#include "quic/overdue.h"
#include "quic/aging/lifetime.h"
#include "quic/liveness.h"
#include "quic/quic_priv.h"
#include "quic/quirks/brief.h"

#define UNFINISHED_NS UINT64_C(2000000000)
#define READ_NS       UINT64_C(50000000) /* plus two round trips */
#define IGNORED_NS    UINT64_C(1000000000)
#define LOOKS         4u /* checks of each stream within stream_timeout_ns */

/* ---- streams that were answered ---- */

void overdue_init(struct rn_quic_conn *c) {
  rn_list_init(&c->unfinished);
  rn_list_init(&c->stopping);
  rn_list_init(&c->stopped);
}

static struct rn_quic_stream *first(const struct rn_list *l) {
  return RN_LIST_ENTRY(l->next, struct rn_quic_stream, wait_node);
}

static void ask_to_end(struct rn_quic_stream *s) {
  struct rn_quic_conn *c = s->conn;
  segwait_leave(s);
  if (!s->fin_queued) /* it was reset */
    s->fin_queued = s->fin_sent = true;
  rn_quic_stream_stop(s, 0);
  s->end_ns = clock_ns(c->q);
  rn_list_push_back(&c->stopped, &s->wait_node);
}

void overdue_answered(struct rn_quic_stream *s) {
  struct rn_quic_conn *c = s->conn;
  s->end_ns = clock_ns(c->q);
  rn_list_push_back(s->stops ? &c->stopping : &c->unfinished, &s->wait_node);
}

void rn_quic_stream_stop_after_answer(struct rn_quic_stream *s) {
  if (s->rx_done || s->stop_sent || s->stops)
    return;
  s->stops = true;
  if (s->write_closed) {
    rn_quic_stream_stop(s, 0);
  } else if (s->fin_sent) {
    rn_list_remove(&s->wait_node);
    overdue_answered(s);
    conn_mark_dirty(s->conn);
  }
}

/* When to send the next STOP_SENDING. Clients get time, because they end their half once they have
 * read the answer. Also, some mistake a FIN after STOP_SENDING for a new stream. A client that uses
 * up its streams is asked sooner, so that it need not wait for new ones. */
static uint64_t ask_at_ns(const struct rn_quic_conn *c) {
  if (rn_list_empty(&c->unfinished))
    return UINT64_MAX;
  const bool waits = conn_streams(c) <= c->q->cfg.max_streams_bidi / 2;
  return first(&c->unfinished)->end_ns + (waits ? UNFINISHED_NS : 0);
}

/* True if ngtcp2 has nothing of s left to send again: all is acknowledged, or s was reset. */
static bool is_sent(const struct rn_quic_stream *s) { return s->head == NULL || s->reset_sent; }

static void overdue_forget(struct rn_quic_stream *s) {
  struct rn_quic_conn *c = s->conn;
  ngtcp2_conn_set_stream_user_data(conn_ng(c), s->id, NULL);
  c->q->stats.streams_forgotten++;
  c->streams_withheld++; /* the peer may open a new stream in its place */
  c->forgotten++;
  stream_free(s);
}

/* When the first stream of the list is due; UINT64_MAX: the list is empty. */
static uint64_t due_ns(const struct rn_list *l, uint64_t after_ns) {
  return rn_list_empty(l) ? UINT64_MAX : first(l)->end_ns + after_ns;
}

static uint64_t read_ns(const struct rn_quic_conn *c) {
  return rn_list_empty(&c->stopping) ? 0 : READ_NS + 2 * rn_quic_conn_rtt_ns(c);
}

/* Calls `then` for each stream that has been in the list for after_ns, and whose answer is sent. */
static void end_due(struct rn_quic_conn *c, struct rn_list *l, uint64_t after_ns,
                    void (*then)(struct rn_quic_stream *)) {
  const uint64_t now_ns = clock_ns(c->q);
  while (due_ns(l, after_ns) <= now_ns) {
    struct rn_quic_stream *s = first(l);
    if (is_sent(s)) {
      then(s);
      continue;
    }
    /* The peer reads slowly: look again when it may have read all. */
    rn_list_remove(&s->wait_node);
    s->end_ns = now_ns;
    rn_list_push_back(l, &s->wait_node);
  }
}

static void end_answered(struct rn_quic_conn *c) {
  while (ask_at_ns(c) <= clock_ns(c->q))
    ask_to_end(first(&c->unfinished));
  end_due(c, &c->stopping, read_ns(c), ask_to_end);
  end_due(c, &c->stopped, IGNORED_NS, overdue_forget);
  stream_give_back_credit(c);
}

/* ---- streams that stand still ---- */

static bool has_moved(struct rn_quic_stream *s) {
  const bool waits = !s->heard || s->head != NULL;
  const bool moved = (s->acked & 0xffffff) != s->seen_acked;
  s->seen_acked = s->acked & 0xffffff;
  return !waits || moved;
}

/* The reset comes first, or the owner would send its own without a code. */
static void give_up(struct rn_quic_stream *s, uint64_t code) {
  const bool was_told = s->write_closed;
  rn_quic_stream_reset(s, rn_quic_stream_has_blocks(s) ? code : 0);
  if (!s->heard) {
    s->reset_told = true;
    stream_tell_reset(s, 0);
  } else if (!was_told && s->ev->stop != NULL) {
    s->ev->stop(s->owner, s);
  }
  if (!s->rx_done && rn_list_empty(&s->wait_node))
    ask_to_end(s);
}

static void end_still(struct rn_quic_stream *s) {
  struct rn_quic *q = s->conn->q;
  ++*(s->heard ? &q->stats.streams_unread : &q->stats.streams_silent);
  give_up(s, s->heard ? RN_QUIC_RESET_UNREAD : RN_QUIC_RESET_SILENT);
}

static void look_at_all(struct rn_quic_conn *c) {
  for (struct rn_list *n = c->streams.next, *next; n != &c->streams; n = next) {
    struct rn_quic_stream *s = RN_LIST_ENTRY(n, struct rn_quic_stream, conn_node);
    next = n->next;
    if (s->local || s->reset_sent)
      continue;
    s->still = has_moved(s) ? 0 : (s->still + 1u) & 7;
    if (s->still > LOOKS)
      end_still(s);
  }
}

static __attribute__((noinline, cold)) void end_evicted(struct rn_quic_conn *c) {
  c->evicts = false;
  for (struct rn_list *n = c->streams.next, *next; n != &c->streams; n = next) {
    struct rn_quic_stream *s = RN_LIST_ENTRY(n, struct rn_quic_stream, conn_node);
    next = n->next;
    if (s->evicted && !s->reset_sent) {
      c->q->stats.streams_evicted++;
      give_up(s, RN_QUIC_RESET_EVICTED);
    }
  }
}

uint64_t overdue_watch(struct rn_quic_conn *c, uint64_t at_ns) {
  const uint64_t now_ns = clock_ns(c->q), every_ns = c->q->cfg.stream_timeout_ns / LOOKS;
  if (c->evicts)
    end_evicted(c);
  if (c->has_expired)
    at_ns = lifetime_watch(c, at_ns);
  if (conn_streams(c) == 0 || every_ns == 0)
    c->look_ns = 0;
  else if (c->look_ns == 0)
    c->look_ns = now_ns + every_ns;
  else if (c->look_ns <= now_ns) {
    look_at_all(c);
    c->look_ns = now_ns + every_ns;
  }
  if (c->look_ns != 0 && c->look_ns < at_ns)
    at_ns = c->look_ns;
  if (rn_list_empty(&c->unfinished) && rn_list_empty(&c->stopping) && rn_list_empty(&c->stopped))
    return at_ns;
  end_answered(c);
  const uint64_t due[] = { ask_at_ns(c), due_ns(&c->stopping, read_ns(c)),
                           due_ns(&c->stopped, IGNORED_NS) };
  for (size_t i = 0; i < sizeof(due) / sizeof(due[0]); i++)
    at_ns = due[i] < at_ns ? due[i] : at_ns;
  return at_ns;
}

/* ---- the last responses of a drain ---- */

static bool is_running(const struct rn_quic_stream *s) { return !s->fin_queued; }
static bool is_unacked(const struct rn_quic_stream *s) { return s->head != NULL; }
static bool is_in_flight(const struct rn_quic_stream *s) { return s->fin_sent && is_unacked(s); }

static bool has_call(const struct rn_quic_conn *c, bool (*fits)(const struct rn_quic_stream *s)) {
  for (const struct rn_list *n = c->streams.next; n != &c->streams; n = n->next) {
    const struct rn_quic_stream *s = RN_LIST_ENTRY(n, struct rn_quic_stream, conn_node);
    if (!s->local && !s->reset_sent && s->id < c->untaken_id && fits(s))
      return true;
  }
  return false;
}

static bool lacks_response(const struct rn_quic_conn *c) {
  return brief_streams_wait(c, 0, c->untaken_id) || has_call(c, is_unacked);
}

/* Silence may mean an outage or an exit. Clients often exit before they have acknowledged their
 * last response, and their machine then mostly reports the closed port. Proxies do not exit. */
void rn_quic_drain(struct rn_quic *q) {
  if (q->takes_none)
    return;
  rn_quic_take_no_streams(q);
  q->drain_ns = clock_ns(q);
  for (struct rn_quic_conn *c = q->conns; c < q->conns + q->conn_fresh; c++) {
    if (c->state == CONN_READY)
      c->is_owed =
          has_call(c, is_running) || (c->is_proxy && (brief_waits(c) || has_call(c, is_in_flight)));
  }
}

void rn_quic_drain_takes(struct rn_quic_stream *s) {
  if (s->id >= s->conn->untaken_id)
    s->conn->untaken_id = s->id + 4;
  s->conn->is_owed = true;
}

/* An outage may last for half of the idle timeout. The client then needs a moment more. */
bool rn_quic_drain_waits(const struct rn_quic *q) {
  const bool is_early = clock_ns(q) < q->drain_ns + q->cfg.idle_timeout_ns / 2 + RN_QUIC_SILENT_NS;
  bool waits = false;
  for (struct rn_quic_conn *c = q->conns; c < q->conns + q->conn_fresh; c++) {
    if (c->state != CONN_READY || !c->server)
      continue;
    if (c->is_owed || c->heard_ns > q->drain_ns)
      waits = waits || lacks_response(c);
    else if (is_early && !c->has_exited && lacks_response(c)) /* a report does not last */
      waits |= !(c->has_exited = mtu_port_is_closed(c));
  }
  return waits;
}
