/* lib/quic/aging/renew.c: replaces connection IDs before their epoch's key goes.
 *
 * A NEW_CONNECTION_ID frame whose Retire Prior To is its own number makes the peer retire all other
 * IDs (RFC 9000 section 5.1.2). ngtcp2 then issues new ones. So neither calls nor streams notice a
 * rotation. */
#include "quic/quic_priv.h"
#include "quic/quirks/ids.h"

/* Each renewal unpacks an idle connection, so they are spread out. */
#define STEP_NS       UINT64_C(5000000)
#define STEP_SLOTS    2048u
#define STEP_RENEWALS 8u

static bool is_old(const struct rn_quic_conn *c) {
  return c->q->stats.key_epoch - c->oldest_epoch >= RENEW_AGE;
}

static void renew(struct rn_quic_conn *c) {
  if (!conn_awake(c))
    return;
  c->oldest_epoch = epochs_oldest_held(c);
  if (is_old(c))
    c->q->stats.ids_renewed += ids_retire_all(c);
  conn_mark_dirty(c); /* it is packed again after that visit */
}

static void on_step(struct rn_timer *t) {
  struct renewal *r = RN_LIST_ENTRY(t, struct renewal, timer);
  struct rn_quic *q = r->q;
  const bool is_short = rn_heap_in_use(q->heap) > q->lim.heap_bytes / 2;
  uint32_t renewals = is_short ? 1 : STEP_RENEWALS;
  for (uint32_t i = 0; i < STEP_SLOTS && r->left > 0 && renewals > 0; i++, r->left--) {
    r->hand = (r->hand + 1) % q->conn_fresh;
    struct rn_quic_conn *c = &q->conns[r->hand];
    if (c->state == CONN_READY && c->confirmed && is_old(c)) {
      renew(c);
      renewals--;
    }
  }
  if (r->left > 0)
    rn_wheel_set(q->wheel, t, clock_ns(q) + STEP_NS);
}

void renew_init(struct renewal *r, struct rn_quic *q) {
  *r = (struct renewal){ .q = q };
  rn_timer_init(&r->timer, on_step);
}

void renew_begin(struct renewal *r) {
  r->left = r->q->conn_fresh;
  if (r->left > 0)
    rn_wheel_set(r->q->wheel, &r->timer, clock_ns(r->q));
}
