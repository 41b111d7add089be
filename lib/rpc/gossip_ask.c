/* lib/rpc/gossip_ask.c: our requests to peers. Each uses one stream of a pooled connection, with
 * one message each way. */
#include "rpc/gossip_priv.h"
#include "util/err.h"
#include "wire/context.h"
#include "wire/swim.h"

#include <string.h>

static void ask_free(struct ask *a) {
  struct rn_gossip *g = a->g;
  rn_wheel_cancel(g->wheel, &a->timer);
  rn_pool_unwait(g->pool, &a->waiter);
  if (a->s != NULL) {
    rn_quic_stream_set_user(a->s, NULL);
    a->s = NULL;
  }
  rn_list_remove(&a->node);
  rn_slab_give(g->asks, a);
  g->stats.open--;
}

/* Drops the stream as the published crate does. FIN was sent with the request, so only STOP_SENDING
 * is left. */
static void drop_stream(struct ask *a) {
  if (a->s != NULL)
    rn_quic_stream_stop(a->s, 0);
}

static void ask_fail(struct ask *a, int why, uint64_t *counter) {
  struct rn_gossip *g = a->g;
  const uint32_t id = a->id;
  ++*counter;
  drop_stream(a);
  ask_free(a);
  g->io.failed(g->io.ctx, id, why);
}

static void succeed(struct ask *a, size_t at, size_t len) {
  struct rn_gossip *g = a->g;
  uint8_t msg[ANSWER_MAX];
  const uint32_t id = a->id;
  memcpy(msg, a->bytes + at, len);
  drop_stream(a);
  ask_free(a);
  g->io.answered(g->io.ctx, id, msg, len);
}

/* ---- start ---- */

static void on_late(struct rn_timer *t);

static void send_on(struct ask *a, struct rn_quic_conn *conn) {
  struct rn_gossip *g = a->g;
  int err = rn_quic_stream_open(conn, &a->s);
  if (err != RN_OK) {
    a->s = NULL;
    ask_fail(a, RN_ERR_LIMIT, &g->stats.asks_limit);
    return;
  }
  rn_quic_conn_keep_alive(conn, g->cfg.ping_ns);
  rn_pool_stream_opened(conn);
  rn_quic_stream_set_user(a->s, a);
  rn_quic_stream_keep_whole(a->s);
  const struct rn_quic_part parts[] = {
    { &(uint8_t){ RN_BLOCK_EMPTY }, rn_quic_conn_has_blocks(conn) ? 1 : 0 }, { a->bytes, a->len }
  };
  if (rn_quic_stream_writev(a->s, parts, 2, true) != RN_OK) {
    rn_quic_stream_reset(a->s, 0);
    ask_fail(a, RN_ERR_LIMIT, &g->stats.asks_limit);
    return;
  }
  a->len = 0;
  a->sent_ns = rn_wheel_now(g->wheel);
}

static void on_conn(struct rn_pool_waiter *w, int err, struct rn_quic_conn *conn) {
  struct ask *a = RN_LIST_ENTRY(w, struct ask, waiter);
  if (err == RN_OK)
    send_on(a, conn);
  else
    ask_fail(a, err == RN_ERR_TIMEOUT ? err : RN_ERR_REFUSED, &a->g->stats.asks_refused);
}

void rn_gossip_ask(struct rn_gossip *g, uint32_t id, const struct rn_addr *to, uint64_t wait_ns,
                   const uint8_t *msg, size_t len) {
  struct ask *a = len <= RN_GOSSIP_SEND_MAX ? rn_slab_take(g->asks) : NULL;
  struct rn_quic_conn *conn;
  g->stats.asks++;
  if (a == NULL) {
    g->stats.asks_limit++;
    g->io.failed(g->io.ctx, id, RN_ERR_LIMIT);
    return;
  }
  *a = (struct ask){ .g = g, .id = id, .len = (uint32_t)len, .to = *to };
  memcpy(a->bytes, msg, len);
  rn_timer_init(&a->timer, on_late);
  rn_pool_waiter_init(&a->waiter, on_conn);
  rn_list_init(&a->node);
  rn_list_push_back(&g->open, &a->node);
  g->stats.open++;
  rn_wheel_set(g->wheel, &a->timer, rn_wheel_now(g->wheel) + wait_ns);
  int err = rn_pool_get(g->pool, to, &a->waiter, &conn);
  if (err == RN_OK)
    send_on(a, conn);
  else if (err != RN_ERR_AGAIN)
    ask_fail(a, RN_ERR_REFUSED, &g->stats.asks_refused);
}

void rn_gossip_forget(struct rn_gossip *g) {
  while (!rn_list_empty(&g->open)) {
    struct ask *a = RN_LIST_ENTRY(g->open.next, struct ask, node);
    drop_stream(a);
    ask_free(a);
  }
}

/* ---- the answer ---- */

/* Bytes on a stream whose ask is over are dropped. */
static void on_data(void *owner, struct rn_quic_stream *s, const uint8_t *data, size_t len,
                    bool fin) {
  struct rn_gossip *g = owner;
  struct ask *a = rn_quic_stream_user(s);
  struct rn_swim_msg m;
  size_t used;
  rn_quic_stream_consume(s, len);
  if (a == NULL)
    return;
  if (len > ANSWER_MAX - a->len) {
    ask_fail(a, RN_ERR_PROTO, &g->stats.asks_lost);
    return;
  }
  if (len > 0)
    memcpy(a->bytes + a->len, data, len);
  a->len += (uint32_t)len;
  size_t at = 0; /* behind the block, which says nothing that gossip needs */
  int err = rn_quic_stream_has_blocks(s) ? rn_block_bytes(a->bytes, a->len, &at) : RN_OK;
  if (err == RN_OK)
    err = at <= a->len ? rn_swim_get(a->bytes + at, a->len - at, &m, &used) : RN_ERR_SHORT;
  if (err == RN_OK && used <= RN_GOSSIP_SEND_MAX)
    succeed(a, at, used);
  else if (fin && err == RN_ERR_SHORT && a->len == at)
    succeed(a, at, 0);
  else if (fin || err != RN_ERR_SHORT)
    ask_fail(a, RN_ERR_PROTO, &g->stats.asks_lost);
}

static void on_reset(void *owner, struct rn_quic_stream *s, uint64_t code) {
  struct rn_gossip *g = owner;
  (void)code;
  struct ask *a = rn_quic_stream_user(s);
  if (a != NULL)
    ask_fail(a, RN_ERR_CLOSED, &g->stats.asks_lost);
}

static void on_closed(void *owner, struct rn_quic_stream *s) {
  struct rn_gossip *g = owner;
  struct ask *a = rn_quic_stream_user(s);
  rn_pool_stream_closed(rn_quic_stream_conn(s));
  if (a == NULL)
    return;
  a->s = NULL;
  ask_fail(a, RN_ERR_CLOSED, &g->stats.asks_lost);
}

const struct rn_quic_stream_events gossip_streams = { .data = on_data,
                                                      .reset = on_reset,
                                                      .closed = on_closed };

/* ---- time ---- */

/* True if nothing came from the peer since the request, not even a QUIC acknowledgement. Then the
 * peer is gone, or a new process is at its address, which may not tell us. So the connection is
 * dropped, and the next ask dials again. */
static bool is_dead(const struct ask *a) {
  return a->s != NULL && rn_quic_conn_heard_ns(rn_quic_stream_conn(a->s)) < a->sent_ns;
}

static void on_late(struct rn_timer *t) {
  struct ask *a = RN_LIST_ENTRY(t, struct ask, timer);
  struct rn_gossip *g = a->g;
  const struct rn_addr to = a->to;
  const bool dead = is_dead(a);
  ask_fail(a, RN_ERR_TIMEOUT, &g->stats.asks_late);
  if (dead)
    rn_pool_drop(g->pool, &to);
}
