/* sdk/client/left.c */
#include "client/left.h"

/* The timer only wakes the client: rn_left_look does the work. */
static void on_tick(struct rn_timer *t) { (void)t; }

void rn_left_init(struct rn_left *l, struct rn_wheel *wheel) {
  *l = (struct rn_left){ .wheel = wheel };
  rn_timer_init(&l->tick, on_tick);
}

static void close_conn(struct rn_left *l, uint32_t i) {
  struct rn_quic_conn *c = l->conns[i].conn;
  l->conns[i] = l->conns[--l->count];
  rn_quic_conn_set_user(c, NULL);
  rn_quic_conn_close(c, 0);
}

void rn_left_fini(struct rn_left *l) {
  rn_wheel_cancel(l->wheel, &l->tick);
  while (l->count > 0)
    close_conn(l, 0);
}

bool rn_left_add(struct rn_left *l, struct rn_quic_conn *c, const struct rn_quic_doubt *doubt) {
  if (l->count == RN_LEFT_CONNS)
    return false;
  l->conns[l->count++] = (struct rn_left_conn){ c, *doubt };
  return true;
}

/* l->count: c is not among them. */
static uint32_t idx_of(const struct rn_left *l, const struct rn_quic_conn *c) {
  uint32_t i = 0;
  while (i < l->count && l->conns[i].conn != c)
    i++;
  return i;
}

bool rn_left_remove(struct rn_left *l, const struct rn_quic_conn *c) {
  const uint32_t i = idx_of(l, c);
  if (i == l->count)
    return false;
  l->conns[i] = l->conns[--l->count];
  return true;
}

bool rn_left_take_heard(struct rn_left *l, const struct rn_quic_conn *c) {
  const uint32_t i = idx_of(l, c);
  return i < l->count && rn_quic_conn_heard_ns(c) != l->conns[i].doubt.heard_ns &&
         rn_left_remove(l, c);
}

void rn_left_close(struct rn_left *l, const struct rn_quic_conn *c) {
  const uint32_t i = idx_of(l, c);
  if (i < l->count)
    close_conn(l, i);
}

bool rn_left_look(struct rn_left *l, const struct rn_diverter *diverter) {
  uint64_t next_ns = UINT64_MAX;
  bool any_silent = false;
  for (uint32_t i = l->count; i-- > 0;) {
    struct rn_left_conn *old = &l->conns[i];
    bool has_calls = rn_quic_conn_stream_count(old->conn) > 0;
    if (has_calls && rn_wheel_now(l->wheel) >= old->doubt.next_ns) {
      const enum rn_quic_verdict verdict = rn_quic_doubt_watch(&old->doubt, old->conn);
      any_silent |= verdict >= RN_QUIC_SILENT;
      if (verdict >= RN_QUIC_SILENT) /* for claims */
        rn_quic_conn_tell_silent(old->conn, verdict);
      if (verdict >= RN_QUIC_SILENT_CONGESTED && diverter != NULL)
        has_calls = diverter->divert(diverter->ctx, old->conn, verdict == RN_QUIC_SILENT_ALONE);
    }
    if (!has_calls)
      close_conn(l, i);
    else if (old->doubt.next_ns < next_ns)
      next_ns = old->doubt.next_ns;
  }
  if (next_ns != UINT64_MAX)
    rn_wheel_set(l->wheel, &l->tick, next_ns);
  return any_silent;
}
