/* lib/quic/segwait.c: streams whose write was refused because no send segment was left for their
 * connection.
 *
 * Such a stream may have nothing in flight, so no acknowledgement would tell it to go on. Segments
 * come back from other streams, of any connection. So connections with waiting streams are in one
 * queue, and are checked in turn after segments came back. A connection that has its share already
 * does not keep the others waiting.
 *
 *   seg_seen --segments came back--> seg_queue --none of its streams can go on--> seg_seen
 *
 * In each connection, streams that were not checked since then come first. */
#include "quic/quirks/contain.h"
#include "quic/quic_priv.h"
#include "quic/seg.h"

#define LOOKED_AT 64u /* connections checked in one rn_quic_tx */
#define OF_EACH   16u /* streams of each, at a time */

void segwait_join(struct rn_quic_stream *s, size_t len) {
  struct rn_quic_conn *c = s->conn;
  s->wait_bytes = len < UINT32_MAX ? (uint32_t)len : UINT32_MAX;
  if (rn_list_empty(&s->wait_node)) {
    s->seg_look = c->q->seg_look; /* its write was refused just now */
    rn_list_push_back(&c->seg_waiting, &s->wait_node);
  }
  if (rn_list_empty(&c->queue_node))
    rn_list_push_back(&c->q->seg_seen, &c->queue_node);
}

void segwait_left(struct rn_quic_stream *s) {
  rn_list_remove(&s->wait_node);
  if (rn_list_empty(&s->conn->seg_waiting))
    rn_list_remove(&s->conn->queue_node);
}

static void tell(struct rn_quic_conn *c, void *stream) {
  (void)c;
  stream_tell_writable(stream);
}

/* The first waiting stream of c that can have its segments now; NULL: none of those that were
 * checked. *more: there may be others to check. On a connection that we dialled, streams belong to
 * many clients. A client that has its share already does not keep the others waiting here
 * either. */
static struct rn_quic_stream *next_of(struct rn_quic_conn *c, bool *more) {
  for (unsigned i = 0; i < OF_EACH; i++) {
    struct rn_quic_stream *s = RN_LIST_ENTRY(c->seg_waiting.next, struct rn_quic_stream, wait_node);
    *more = s->seg_look != c->q->seg_look;
    if (!*more)
      return NULL;
    if (seg_suffice_now(s, s->wait_bytes))
      return s;
    s->seg_look = c->q->seg_look;
    rn_list_remove(&s->wait_node);
    rn_list_push_back(&c->seg_waiting, &s->wait_node);
  }
  return NULL;
}

void segwait_tell(struct rn_quic *q) {
  if (q->segs_freed) {
    q->segs_freed = false;
    q->seg_look++;
    rn_list_append(&q->seg_queue, &q->seg_seen);
  }
  for (unsigned i = 0; i < LOOKED_AT && !rn_list_empty(&q->seg_queue); i++) {
    struct rn_quic_conn *c = RN_LIST_ENTRY(q->seg_queue.next, struct rn_quic_conn, queue_node);
    bool more = false;
    struct rn_quic_stream *s = next_of(c, &more);
    rn_list_remove(&c->queue_node);
    rn_list_push_back(more ? &q->seg_queue : &q->seg_seen, &c->queue_node);
    if (s == NULL)
      continue;
    segwait_leave(s);
    if (!contain_run(c, tell, s))
      conn_abandon(c);
  }
}
