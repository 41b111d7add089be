/* sdk/client/left.c */
#include "client/left.h"

#include "quic/liveness.h"

#define TICK_NS          UINT64_C(100000000)
#define SILENT_NS        UINT64_C(2000000000) /* a PING is due after one second */
#define MISSES           10u
#define MISSES_ELSEWHERE 100u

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

bool rn_left_add(struct rn_left *l, struct rn_quic_conn *c) {
  if (l->count == RN_LEFT_CONNS)
    return false;
  l->conns[l->count++] = (struct rn_left_conn){ .conn = c };
  return true;
}

bool rn_left_remove(struct rn_left *l, const struct rn_quic_conn *c) {
  for (uint32_t i = 0; i < l->count; i++) {
    if (l->conns[i].conn == c) {
      l->conns[i] = l->conns[--l->count];
      return true;
    }
  }
  return false;
}

void rn_left_close(struct rn_left *l, const struct rn_quic_conn *c) {
  for (uint32_t i = l->count; i-- > 0;) {
    if (l->conns[i].conn == c)
      close_conn(l, i);
  }
}

/* One tick for a silent connection. True: give it up. */
static bool compare(const struct rn_left *l, struct rn_left_conn *old, struct rn_quic_conn *newer) {
  struct rn_path old_path, new_path;
  rn_quic_conn_path(old->conn, &old_path);
  rn_quic_conn_path(newer, &new_path);
  rn_quic_conn_probe(old->conn);
  rn_quic_conn_probe(newer);
  old->misses += rn_quic_conn_heard_ns(newer) >= l->ticked_ns;
  return old->misses > (rn_addr_eq(&old_path.remote, &new_path.remote) ? MISSES : MISSES_ELSEWHERE);
}

/* The same without a second opinion. Answers get some round trips more. */
static bool ping_alone(struct rn_left_conn *old) {
  rn_quic_conn_probe(old->conn);
  return ++old->misses > MISSES + 4 * rn_quic_conn_rtt_ns(old->conn) / TICK_NS;
}

static void tick(struct rn_left *l, struct rn_quic_conn *newer, bool impatient) {
  const uint64_t now_ns = rn_wheel_now(l->wheel);
  l->wants_newer = false;
  for (uint32_t i = l->count; i-- > 0;) {
    struct rn_left_conn *old = &l->conns[i];
    const uint64_t heard_ns = rn_quic_conn_heard_ns(old->conn);
    if (heard_ns >= l->ticked_ns || now_ns - heard_ns < SILENT_NS)
      old->misses = 0;
    else if (newer == NULL && !impatient)
      l->wants_newer = true;
    else if (impatient ? ping_alone(old) : compare(l, old, newer))
      close_conn(l, i);
  }
  l->ticked_ns = now_ns;
  rn_wheel_set(l->wheel, &l->tick, now_ns + TICK_NS);
}

bool rn_left_look(struct rn_left *l, struct rn_quic_conn *newer, bool impatient) {
  for (uint32_t i = l->count; i-- > 0;) {
    if (rn_quic_conn_stream_count(l->conns[i].conn) == 0)
      close_conn(l, i);
  }
  if (l->count > 0 && !rn_timer_is_set(&l->tick))
    tick(l, newer, impatient);
  return l->count > 0 && l->wants_newer;
}
