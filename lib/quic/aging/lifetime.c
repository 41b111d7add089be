/* lib/quic/aging/lifetime.c */
#include "quic/aging/lifetime.h"

#include "quic/quic_priv.h"
#include "quic/quirks/brief.h"

#define NS_PER_S UINT64_C(1000000000)

void rn_quic_expiry_drain(struct rn_quic *q, uint64_t drain_ns) { q->expiry_drain_ns = drain_ns; }

bool rn_quic_conn_is_outdated(const struct rn_quic_conn *c) {
  return wall_ns(c->q) / NS_PER_S >= c->tls.own.renew_s && rn_tls_conn_is_renewed(&c->tls);
}

bool rn_quic_conn_peer_has_expired(const struct rn_quic_conn *c) {
  return c->q->cfg.enforces_expiry && wall_ns(c->q) / NS_PER_S >= c->tls.peer_ends_s;
}

bool rn_quic_conn_has_expired(const struct rn_quic_conn *c) { return c->has_expired; }

bool lifetime_begin(struct rn_quic_conn *c) {
  if (c->server && c->tls.peer_ends_s < c->q->expiry_s)
    c->q->expiry_s = c->tls.peer_ends_s;
  return !c->server || !rn_quic_conn_peer_has_expired(c);
}

void lifetime_look(struct rn_quic *q, uint64_t wall_now_ns) {
  const uint64_t now_s = wall_now_ns / NS_PER_S;
  if (!q->cfg.enforces_expiry || now_s < q->expiry_s)
    return;
  q->expiry_s = UINT64_MAX;
  for (struct rn_quic_conn *c = q->conns; c < q->conns + q->conn_fresh; c++) {
    if (c->state != CONN_READY || !c->server || c->has_expired)
      continue;
    if (now_s < c->tls.peer_ends_s) {
      (void)lifetime_begin(c);
      continue;
    }
    c->has_expired = true;
    c->expired_ns = clock_ns(q);
    q->stats.conns_expired++;
    conn_mark_dirty(c);
  }
}

uint64_t lifetime_watch(struct rn_quic_conn *c, uint64_t at_ns) {
  if (!c->server)
    return at_ns;
  const uint64_t end_ns = c->expired_ns + c->q->expiry_drain_ns;
  const bool has_calls = conn_streams(c) > 0 || brief_waits(c);
  if (has_calls && clock_ns(c->q) < end_ns)
    return end_ns < at_ns ? end_ns : at_ns;
  rn_quic_conn_close(c, has_calls ? RN_QUIC_CERT_EXPIRED : 0);
  return at_ns;
}
