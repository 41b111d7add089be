/* lib/quic/timer.c: the one timer of a connection. */
#include "quic/quic_priv.h"
#include "quic/quirks/contain.h"
#include "quic/quirks/expiry.h"
#include "quic/quirks/quirks.h"

void conn_arm(struct rn_quic_conn *c, uint64_t late_ns) {
  if (!conn_has_state(c))
    return;
  uint64_t at = overdue_watch(c, expiry_ns(c, late_ns));
  if (c->pace_at_ns < at)
    at = c->pace_at_ns;
  if (c->sign_pending && c->sign_by_ns < at)
    at = c->sign_by_ns;
  if (c->ticket_by_ns != 0 && c->ticket_by_ns < at)
    at = c->ticket_by_ns;
  at = pack_watch(c, at);
  if (at == UINT64_MAX)
    rn_wheel_cancel(c->q->wheel, &c->timer);
  else
    rn_wheel_set(c->q->wheel, &c->timer, at);
}

static void handle_expiry(struct rn_quic_conn *c, void *arg) {
  (void)arg;
  if (signing_overdue(c)) {
    c->q->stats.sign_timeouts++;
    conn_refuse(c);
    return;
  }
  backlog_defer_probe(c);
  c->steady = false;
  if (expiry_may_forget_cid(c))
    c->cid_known = false;
  int rv = ngtcp2_conn_handle_expiry(conn_ng(c), clock_ns(c->q));
  if (rv != 0) {
    conn_fail(c, rv);
    return;
  }
  pace_wake(c);
  mtu_expired(c);
  conn_mark_dirty(c);
  conn_settle(c);
}

void conn_on_timer(struct rn_timer *t) {
  struct rn_quic_conn *c = RN_LIST_ENTRY(t, struct rn_quic_conn, timer);
  if (!conn_is_alive(c))
    conn_free(c);
  else if (conn_awake(c) && !contain_run(c, handle_expiry, NULL))
    conn_abandon(c);
}
