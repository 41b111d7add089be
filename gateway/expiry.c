/* gateway/expiry.c */
#include "gateway/expiry.h"

#include <sys/param.h>

#include "gateway/tls.h"

#define AHEAD_NS  (3 * RN_NS_PER_S)  /* more than the grace of a connection's drain */
#define SERVES_NS (RN_NS_PER_S / 2)  /* before its drain, at least */
#define LOOK_NS   (60 * RN_NS_PER_S) /* the wall clock may be set */

static void fail(struct rn_gw_exchange *x) {
  rn_gw_count(x->loop, RN_GW_EXPIRED);
  rn_gw_fail(x, RN_REASON_GATEWAY_EXPIRED);
}

static void on_calls_over(struct rn_timer *t) {
  rn_gw_conn_doom(RN_LIST_ENTRY(t, struct rn_gw_conn, expiry_timer));
}

static void on_drain_over(struct rn_timer *t) {
  struct rn_gw_conn *c = RN_LIST_ENTRY(t, struct rn_gw_conn, expiry_timer);
  for (struct rn_list *n = c->exchanges.next; n != &c->exchanges; n = n->next) {
    struct rn_gw_exchange *x = RN_LIST_ENTRY(n, struct rn_gw_exchange, conn_node);
    if (x->state != RN_GW_HEAD && x->state != RN_GW_OVER)
      fail(x);
  }
  rn_timer_init(t, on_calls_over);
  rn_wheel_set(&c->loop->wheel, t, rn_gw_now(c->loop) + RN_NS_PER_S);
}

static void look(struct rn_gw_conn *c) {
  struct rn_timer *t = &c->expiry_timer;
  const uint64_t now_ns = rn_gw_now(c->loop), wall_ns = rn_sys_wall_ns();
  const uint64_t left_ns = c->expires_ns > wall_ns ? c->expires_ns - wall_ns : 0;
  if (left_ns > c->expiry_ahead_ns) {
    const uint64_t wait_ns = left_ns - c->expiry_ahead_ns;
    rn_wheel_set(&c->loop->wheel, t, now_ns + (wait_ns < LOOK_NS ? wait_ns : LOOK_NS));
    return;
  }
  if (!c->drains)
    rn_gw_conn_drain(c);
  rn_wheel_cancel(&c->loop->wheel, t);
  rn_timer_init(t, on_drain_over);
  rn_wheel_set(&c->loop->wheel, t, now_ns + left_ns + c->loop->options->drain_ns);
}

static void on_look(struct rn_timer *t) { look(RN_LIST_ENTRY(t, struct rn_gw_conn, expiry_timer)); }

void rn_gw_expiry_begin(struct rn_gw_conn *c) {
  if (!c->loop->options->enforces_expiry)
    return;
  const int64_t end_s = rn_gw_tls_client_end_s(c->ssl);
  c->expires_ns = (end_s > 0 ? (uint64_t)end_s : 1) * RN_NS_PER_S;
  /* A client that has not renewed yet comes back at once, and its certificate is still valid. */
  const uint64_t wall_ns = rn_sys_wall_ns();
  const uint64_t half_ns = c->expires_ns > wall_ns ? (c->expires_ns - wall_ns) / 2 : 0;
  c->expiry_ahead_ns = half_ns < SERVES_NS ? 0 : MIN(half_ns, AHEAD_NS);
  rn_timer_init(&c->expiry_timer, on_look);
  look(c);
}

bool rn_gw_expiry_admits(struct rn_gw_exchange *x) {
  struct rn_gw_conn *c = x->conn;
  /* The call may have waited here for its service. */
  if (c->expires_ns == 0 || rn_sys_wall_ns() - (rn_gw_now(x->loop) - x->since_ns) < c->expires_ns)
    return true;
  if (!c->drains)
    look(c);
  fail(x);
  return false;
}
