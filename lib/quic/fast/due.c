/* lib/quic/fast/due.c: the timers of fast connections.
 *
 * Each packet moves a connection's time, and that time hardly ever comes. Moving a timer in the
 * wheel would touch three other connections. So the times lie in a table by slot, and a group of
 * slots has one timer, which only moves to earlier times. When it fires, it looks at its group. */
#include "quic/fast/state.h"
#include "quic/quirks/brief.h"
#include "util/require.h"

static size_t group_count(uint32_t conns) { return (conns + FAST_GROUP - 1) / FAST_GROUP; }

size_t fast_footprint(uint32_t conns) {
  return group_count(conns) * (FAST_GROUP * sizeof(uint64_t) + sizeof(struct fast_group));
}

void fast_group_arm(struct fast_group *g, uint64_t at_ns) {
  g->at_ns = at_ns;
  rn_wheel_set(g->q->wheel, &g->timer, at_ns);
}

/* The visit sets the next time. */
static void expire(struct rn_quic_conn *c) {
  struct fast *f = c->fast;
  const uint64_t now_ns = clock_ns(c->q);
  c->q->fast.due_ns[c->slot] = 0;
  conn_mark_dirty(c);
  if (f->probe_ns > now_ns)
    return;
  const struct backlog_probe probe = { .due_ns = f->sent_ns + fast_pto_ns(f),
                                       .in_flight = f->in_flight,
                                       .rtt_ns = f->rtt_ns,
                                       .min_rtt_ns = f->rtt_min_ns,
                                       .is_first = true };
  const uint64_t later_ns = backlog_later_ns(c->q, &probe);
  if (later_ns != 0) {
    f->probe_ns = later_ns;
    return;
  }
  fast_leave(c, FAST_LEFT_LOSS);
  conn_on_timer(&c->timer);
}

/* In the table, 0 stands for no time. One less than that is the largest number. */
static void on_timer(struct rn_timer *t) {
  struct fast_group *g = RN_LIST_ENTRY(t, struct fast_group, timer);
  struct rn_quic *q = g->q;
  const size_t first = (size_t)(g - q->fast.groups) * FAST_GROUP;
  const uint64_t now_ns = clock_ns(q);
  uint64_t next_ns = FAST_NEVER - 1;
  g->at_ns = FAST_NEVER; /* an event may set the timer again */
  for (size_t slot = first; slot < first + FAST_GROUP; slot++) {
    const uint64_t before_ns = q->fast.due_ns[slot] - 1;
    if (before_ns < now_ns)
      expire(&q->conns[slot]);
    else if (before_ns < next_ns)
      next_ns = before_ns;
  }
  if (next_ns + 1 < g->at_ns)
    fast_group_arm(g, next_ns + 1);
}

void fast_init(struct rn_quic *q, void *mem) {
  const size_t count = group_count(q->lim.conns);
  q->fast.due_ns = mem;
  q->fast.groups = (struct fast_group *)(q->fast.due_ns + count * FAST_GROUP);
  q->fast.key_bytes = (uint32_t)rn_packet_key_bytes();
  for (struct fast_group *g = q->fast.groups; g < q->fast.groups + count; g++) {
    *g = (struct fast_group){ .at_ns = FAST_NEVER, .q = q };
    rn_timer_init(&g->timer, on_timer);
  }
}

void fast_fini(struct rn_quic *q) {
  for (size_t i = 0; i < group_count(q->lim.conns); i++)
    rn_wheel_cancel(q->wheel, &q->fast.groups[i].timer);
}

static uint64_t earlier_after(uint64_t at_ns, uint64_t since_ns, uint64_t after_ns) {
  return after_ns != 0 && since_ns + after_ns < at_ns ? since_ns + after_ns : at_ns;
}

uint64_t fast_rest_end_ns(const struct rn_quic_conn *c, const struct fast *f) {
  const uint64_t active_ns = f->sent_ns > f->received_ns ? f->sent_ns : f->received_ns;
  uint64_t at_ns = earlier_after(FAST_NEVER, f->idle_ns, f->idle_timeout_ns);
  at_ns = earlier_after(at_ns, active_ns, c->keep_alive_ns);
  return conn_streams(c) == 0 ? earlier_after(at_ns, c->heard_ns, pack_after_ns(c->q)) : at_ns;
}

void fast_watch(struct rn_quic_conn *c) {
  struct fast *f = c->fast;
  const uint64_t at_ns = fast_rest_end_ns(c, f);
  f->look_ns = at_ns < f->look_ns ? at_ns : f->look_ns;
  fast_arm(c, f);
}

int fast_check(const struct rn_quic_conn *c) {
  const struct fast *f = c->fast;
  const uint64_t due_ns = c->q->fast.due_ns[c->slot];
  RN_REQUIRE(f != NULL || due_ns == 0);
  if (f == NULL)
    return RN_OK;
  RN_REQUIRE(c->tls.conn == NULL && !rn_timer_is_set(&c->timer));
  RN_REQUIRE(!rn_list_empty(&c->dirty_node) ||
             (due_ns != 0 && due_ns <= f->ack_ns && due_ns <= f->probe_ns &&
              due_ns >= c->q->fast.groups[c->slot / FAST_GROUP].at_ns));
  int64_t number = f->acked;
  uint64_t bytes = 0;
  for (const struct rn_list *n = c->flights.next; n != &c->flights; n = n->next) {
    RN_REQUIRE(fast_number_of(f, fast_flight(n)) > number);
    number = fast_number_of(f, fast_flight(n));
    bytes += fast_flight(n)->packet_bytes;
  }
  RN_REQUIRE(number < f->number && f->number <= f->number_end);
  RN_REQUIRE(bytes == f->in_flight && (bytes == 0) == (f->probe_ns == FAST_NEVER));
  RN_REQUIRE(bytes < (uint64_t)f->window + f->packet_bytes);
  RN_REQUIRE(f->rx.used <= f->rx.max && f->tx.used <= f->tx.max);
  return RN_OK;
}
