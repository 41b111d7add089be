/* lib/quic/check.c: rn_quic_check: checks every invariant. For simulations and fuzzers. */
#include "quic/fast/fast.h"
#include "quic/quirks/brief.h"
#include "quic/quic_priv.h"
#include "quic/seg.h"
#include "util/require.h"

static int check_stream(const struct rn_quic_stream *s) {
  uint64_t at = s->acked;
  bool cur_seen = s->cur == NULL;
  const struct seg *last = NULL;
  for (const struct seg *g = s->head; g != NULL; g = g->next) {
    RN_REQUIRE(g->end >= at);
    RN_REQUIRE(g->cap == 0 || g->len <= g->cap);
    at = g->end;
    cur_seen |= g == s->cur;
    last = g;
  }
  RN_REQUIRE(s->tail == last);
  RN_REQUIRE(cur_seen);
  RN_REQUIRE(s->acked <= s->queued_end);
  RN_REQUIRE(s->head == NULL || at == s->queued_end);
  RN_REQUIRE(s->write_closed || !stream_has_output(s) || !rn_list_empty(&s->ready_node));
  RN_REQUIRE(!s->write_closed || s->fin_queued || rn_list_empty(&s->wait_node));
  RN_REQUIRE(!s->unsent || (s->fin_queued && !s->write_closed && stream_has_output(s)));
  RN_REQUIRE(s->brief || s->owing == (s->own_credit > 0));
  RN_REQUIRE(!s->owing || s->conn->pace_at_ns != UINT64_MAX);
  RN_REQUIRE(conn_streams(s->conn) > 0);
  return RN_OK;
}

static int check_conn(const struct rn_quic_conn *c, uint64_t *streams) {
  bool alive = c->state == CONN_HANDSHAKE || c->state == CONN_READY;
  RN_REQUIRE(alive == conn_is_alive(c));
  RN_REQUIRE(c->packed == NULL ||
             (!conn_has_state(c) && c->state == CONN_READY && conn_streams(c) == 0));
  RN_REQUIRE(alive || conn_streams(c) == 0);
  RN_REQUIRE(alive || !c->half_open);
  RN_REQUIRE(alive || rn_list_empty(&c->credit_node));
  RN_REQUIRE(c->sign_pending == !rn_list_empty(&c->sign_node));
  RN_REQUIRE(alive || !c->sign_pending);
  RN_REQUIRE(c->state != CONN_READY || rn_list_empty(&c->early_pieces));
  uint32_t n = 0;
  for (const struct rn_list *l = c->streams.next; l != &c->streams; l = l->next) {
    const struct rn_quic_stream *s = RN_LIST_ENTRY(l, struct rn_quic_stream, conn_node);
    RN_REQUIRE(s->conn == c);
    int err = check_stream(s);
    if (err != RN_OK)
      return err;
    n++;
  }
  RN_REQUIRE(n == conn_streams(c));
  *streams += n;
  RN_REQUIRE(fast_check(c) == RN_OK);
  return brief_check(c);
}

/* A slot without a connection holds nothing of any pool. If it did, its next connection would be
 * charged for it. */
static int check_free(const struct rn_quic *q, uint32_t slot) {
  RN_REQUIRE(q->stream_share->held[slot] == 0);
  RN_REQUIRE(q->seg_share->held[slot] == 0);
  RN_REQUIRE(q->bulk_share->held[slot] == 0);
  RN_REQUIRE(q->heap_share->held[slot] == 0);
  return RN_OK;
}

static int check_shares(const struct rn_quic *q) {
  const struct rn_share *const all[] = { q->stream_share, q->seg_share, q->bulk_share,
                                         q->heap_share };
  for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
    RN_REQUIRE(rn_share_check(all[i]) == RN_OK);
  RN_REQUIRE(q->stream_share->used == rn_slab_in_use(q->streams));
  RN_REQUIRE(q->seg_share->used == rn_slab_in_use(q->segs));
  RN_REQUIRE(seg_check(q) == RN_OK);
  RN_REQUIRE(q->heap_share->used == rn_heap_in_use(q->heap));
  RN_REQUIRE(q->opening_share->used == q->stats.half_open);
  RN_REQUIRE(q->queue_share->used == admit_waiting(q));
  return RN_OK;
}

int rn_quic_check(const struct rn_quic *q) {
  uint64_t conns = 0, half_open = 0, jobs = 0, streams = 0, packed = 0, fast = 0;
  for (uint32_t i = 0; i < q->conn_fresh; i++) {
    const struct rn_quic_conn *c = &q->conns[i];
    if (c->state == CONN_FREE) {
      RN_REQUIRE(check_free(q, i) == RN_OK);
      continue;
    }
    conns++;
    half_open += c->half_open;
    jobs += c->sign_pending;
    packed += c->packed != NULL;
    fast += c->fast != NULL;
    int err = check_conn(c, &streams);
    if (err != RN_OK)
      return err;
  }
  RN_REQUIRE(rn_wheel_check(q->wheel) == RN_OK);
  RN_REQUIRE((admit_waiting(q) > 0) == rn_timer_is_set(&q->admit_timer) + q->heavy.is_initial_due);
  RN_REQUIRE(heavy_check(q) == RN_OK);
  RN_REQUIRE(epochs_check(q) == RN_OK);
  RN_REQUIRE(rn_list_empty(&q->credit_queue) || streams_are_short(q));
  RN_REQUIRE(check_shares(q) == RN_OK);
  RN_REQUIRE(conns == q->stats.conns);
  RN_REQUIRE(half_open == q->stats.half_open);
  RN_REQUIRE(jobs == q->stats.sign_jobs);
  RN_REQUIRE(packed == q->stats.packed);
  RN_REQUIRE(fast == q->stats.fast_conns);
  RN_REQUIRE(streams == rn_slab_in_use(q->streams));
  RN_REQUIRE(q->stats.answers_unsent <= streams);
  RN_REQUIRE(conns > 0 || rn_heap_in_use(q->heap) == 0);
  RN_REQUIRE(conns > 0 || rn_aead_pool_in_use(q->aead) == 0);
  return rn_heap_check(q->heap);
}
