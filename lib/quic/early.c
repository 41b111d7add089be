/* lib/quic/early.c: streams before the end of the handshake (0-RTT, RFC 9001 section 4.6).
 *
 * Server. TLS decides whether early data is accepted at all (tls_early.c). Then the owner of each
 * stream decides, by its first bytes, whether it gets them now. All other bytes wait here. They
 * are delivered in order when the handshake is complete, which a replayed flight never achieves.
 *
 * Client. If the server refuses early data, ngtcp2 forgets all streams. Ours are closed then, and
 * the application opens new ones: the server's limits may allow fewer than before. */
#include "quic/aging/lifetime.h"
#include "quic/quic_priv.h"

#include <string.h>

/* Bytes that wait. Their memory counts against the connection's share of the heap. */
struct early_piece {
  struct rn_list node; /* in conn->early_pieces */
  int64_t stream_id;   /* the stream may be gone before the handshake is complete */
  uint32_t len;
  bool fin;
  uint8_t data[];
};

/* ---- server ---- */

bool early_holds(struct rn_quic_stream *s, const uint8_t *data, size_t len, bool fin) {
  struct rn_quic_conn *c = s->conn;
  if (!s->heard && (len > 0 || fin)) {
    s->heard = true;
    s->held = s->ev->early == NULL || rn_quic_conn_peer_has_expired(c) ||
              !s->ev->early(s->owner, s, data, len);
    if (!c->ready_pending) { /* else it came behind the client's Finished, in the same datagram */
      c->q->stats.early_streams += !s->held;
      c->q->stats.early_streams_held += s->held;
    }
  }
  if (!s->held)
    return false;
  struct early_piece *p = c->mem.malloc(sizeof(*p) + len, c);
  if (p == NULL) {
    c->no_memory = true;
    return true;
  }
  *p = (struct early_piece){ .stream_id = s->id, .len = (uint32_t)len, .fin = fin };
  if (len > 0)
    memcpy(p->data, data, len);
  rn_list_push_back(&c->early_pieces, &p->node);
  return true;
}

void early_release(struct rn_quic_conn *c) {
  /* After a piece was lost for lack of memory, the rest must not arrive: c is about to end. */
  while (!rn_list_empty(&c->early_pieces) && !c->no_memory) {
    struct early_piece *p = RN_LIST_ENTRY(c->early_pieces.next, struct early_piece, node);
    struct rn_quic_stream *s = ngtcp2_conn_get_stream_user_data(conn_ng(c), p->stream_id);
    rn_list_remove(&p->node);
    if (s != NULL && !s->rx_done && !s->stop_sent)
      stream_data(s, p->data, p->len, p->fin);
    else
      ngtcp2_conn_extend_max_offset(conn_ng(c), p->len);
    c->mem.free(p, c);
  }
}

void early_count(struct rn_quic_conn *c) {
  struct rn_quic_stats *st = &c->q->stats;
  uint64_t *const counters[RN_TLS_EARLY_COUNT] = {
    [RN_TLS_EARLY_OFFERED] = &st->early_refused_foreign, /* no ticket could be decrypted */
    [RN_TLS_EARLY_FOREIGN] = &st->early_refused_foreign,
    [RN_TLS_EARLY_FIT] = &st->early_refused_stale, /* OpenSSL has refused it */
    [RN_TLS_EARLY_STALE] = &st->early_refused_stale,
    [RN_TLS_EARLY_USED] = &st->early_refused_used,
    [RN_TLS_EARLY_UNPROVEN] = &st->early_refused_address,
    [RN_TLS_EARLY_REPLAYED] = &st->early_replays,
    [RN_TLS_EARLY_ACCEPTED] = &st->early_accepted,
  };
  if (c->early_counted || counters[c->tls.early] == NULL)
    return;
  c->early_counted = true;
  ++*counters[c->tls.early];
}

/* ---- client ---- */

bool rn_quic_conn_go_early(struct rn_quic_conn *c) {
  return c->state == CONN_HANDSHAKE && !c->server && rn_tls_early_offer(&c->tls);
}

bool rn_quic_conn_is_early(const struct rn_quic_conn *c) {
  return c->state == CONN_HANDSHAKE && !c->server && c->tls.early == RN_TLS_EARLY_OFFERED &&
         !c->close_wanted;
}

bool rn_quic_stream_was_refused(const struct rn_quic_stream *s) {
  return s->early && s->conn->tls.early == RN_TLS_EARLY_REFUSED;
}

void early_take_back(struct rn_quic_conn *c) {
  while (!rn_list_empty(&c->streams))
    stream_free(RN_LIST_ENTRY(c->streams.prev, struct rn_quic_stream, conn_node));
}
