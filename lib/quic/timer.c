/* lib/quic/timer.c: the one timer of a connection. */
#include "quic/quic_priv.h"
#include "quic/quirks/contain.h"
#include "quic/quirks/quirks.h"
#include "quic/quirks/steady.h"

/* When ngtcp2 wants to be called, with the time of the next packet put off by late_ns (quirks.h).
 * Otherwise a timer would wake the lcore after each answer, for nothing. */
static uint64_t expiry(const struct rn_quic_conn *c, uint64_t late_ns) {
  uint64_t *const pace_ns = &c->ng->tx.pacing.next_ts, next_ns = *pace_ns;
  if (late_ns == PACE_ALL_SENT_NS && c->ng->pmtud == NULL && c->ng->pv == NULL &&
      c->ng->pktns.rtb.probe_pkt_left == 0)
    *pace_ns = UINT64_MAX;
  else if (next_ns != UINT64_MAX)
    *pace_ns += late_ns;
  const uint64_t at = c->steady ? steady_expiry(c->ng) : ngtcp2_conn_get_expiry(c->ng);
  *pace_ns = next_ns;
  return at;
}

void conn_arm(struct rn_quic_conn *c, uint64_t late_ns) {
  if (c->ng == NULL)
    return;
  uint64_t at = overdue_watch(c, expiry(c, late_ns));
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
  if (c->ng->scid.num_retired != 0) /* ngtcp2 may forget that ID now */
    c->cid_known = false;
  int rv = ngtcp2_conn_handle_expiry(c->ng, clock_ns(c->q));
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
