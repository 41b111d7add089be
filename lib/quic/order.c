/* lib/quic/order.c */
#include "quic/order.h"

#define LARGER     4u /* a stream is overtaken if it has this many times the bytes of the other */
#define LEAD_BYTES 65536u /* what overtaking streams may send before the others catch up */
#define LOOKED_AT  32u

static struct rn_quic_stream *stream_of(struct rn_list *n) {
  return RN_LIST_ENTRY(n, struct rn_quic_stream, ready_node);
}

struct rn_list *order_place(struct rn_quic_stream *s) {
  struct rn_quic_conn *c = s->conn;
  const uint64_t least = ORDER_LARGE_BYTES + LARGER * order_unsent(s);
  struct rn_list *n = c->lead_bytes < LEAD_BYTES ? c->ready.next : &c->ready;
  s->overtook = false;
  for (unsigned int i = 0; i < LOOKED_AT && n != &c->ready; i++, n = n->next) {
    s->overtook = order_unsent(stream_of(n)) > least;
    if (s->overtook)
      return n;
  }
  return &c->ready;
}

void order_turn(struct rn_quic_conn *c, int64_t id, size_t burst_bytes) {
  if (rn_list_empty(&c->ready))
    return;
  struct rn_quic_stream *s = stream_of(c->ready.next);
  const bool ends_soon = s->fin_queued && order_unsent(s) <= burst_bytes;
  if (s->id != id || ends_soon)
    return;
  s->overtook = false;
  rn_list_remove(&s->ready_node);
  rn_list_push_back(&c->ready, &s->ready_node);
}
