/* lib/quic/quirks/prefetch.c: the fields are those that steady_rx.c and steady_tx.c touch. */
#include "quic/quirks/prefetch.h"
#include "quic/quirks/brief.h"
#include "quic/quirks/frame.h"

#include "ngtcp2_conn.h"
#include "ngtcp2_frame_chain.h"

#include "util/layout.h"

#define LINE_BYTES 64u
#define STEPS      4u

#define FETCH(field) rn_preload((const void *)&(field), sizeof(uint8_t))
#define FETCH_UP_TO(first, end)                                                                    \
  rn_preload((const void *)&(first), (size_t)((const char *)&(end) - (const char *)&(first)))
#define INLINE static inline __attribute__((always_inline))

/* ---- what both directions need ---- */

INLINE void fetch_fields(const struct rn_quic_conn *c, const ngtcp2_conn *ng) {
  const ngtcp2_pktns *ns = &ng->pktns;
  FETCH_UP_TO(c->blocked, c->path_local);
  FETCH(c->mtu);
  FETCH(c->q->heap_share->held[c->slot]);
  FETCH(c->q->stream_share->held[c->slot]);
  FETCH(c->ticket_by_ns);
  FETCH_UP_TO(c->read_bytes, c->linger_node);
  FETCH_UP_TO(ng->frc_objalloc.opl, ng->strm_objalloc);
  FETCH_UP_TO(ng->callbacks.encrypt, ng->callbacks.recv_stream_data);
  FETCH(ng->callbacks.ack_datagram);
  FETCH_UP_TO(ng->in_pktns, ns->crypto.strm);
  FETCH(ns->crypto.strm.tx.streamfrq);
  FETCH_UP_TO(ns->crypto.ctx.max_encryption, ns->acktr.acks.buf);
  FETCH_UP_TO(ns->acktr.ents.root, ng->dcid.current.ps);
  FETCH_UP_TO(ng->dcid.current.bytes_sent, ng->dcid.dtr);
  FETCH_UP_TO(ng->tx, ng->rx.path_challenge);
  FETCH(ng->local.settings.max_tx_udp_payload_size);
  FETCH(ng->local.settings.ack_thresh);
  FETCH(ng->local.settings.no_tx_udp_payload_size_shaping);
  FETCH_UP_TO(ng->local.transport_params.initial_max_stream_data_bidi_local,
              ng->local.transport_params.max_datagram_frame_size);
  FETCH(ng->remote.transport_params);
  FETCH_UP_TO(ng->remote.bidi.unsent_max_streams, ng->remote.uni);
  FETCH(ng->keep_alive);
  FETCH_UP_TO(ng->cstat, ng->log.ts);
  FETCH_UP_TO(ng->rst, ng->cc.reset);
  FETCH_UP_TO(ng->mem, ng->server);
}

/* The head of a tree's root, and its first keys, which lie behind it. */
INLINE void fetch_root(const ngtcp2_ksl *tree) {
  if (tree->root == NULL)
    return;
  FETCH(tree->root->nodes);
  rn_preload((const void *)&tree->root->keys, LINE_BYTES);
}

INLINE void fetch_blocks(const struct rn_quic_conn *c, const ngtcp2_conn *ng) {
  const ngtcp2_ringbuf *acks = &ng->pktns.acktr.acks.rb;
  fetch_root(&ng->pktns.acktr.ents);
  fetch_root(&ng->pktns.rtb.ents);
  FETCH(acks->buf[acks->first * acks->size]);
  FETCH_UP_TO(ng->remote.transport_params->initial_max_stream_data_bidi_local,
              ng->remote.transport_params->version_info);
  FETCH(*c->timer.node.prev);
  FETCH(*c->timer.node.next);
}

INLINE void fetch_key(const ngtcp2_crypto_km *key, const ngtcp2_crypto_cipher_ctx *hp,
                      unsigned int step) {
  if (step == 1) {
    rn_preload(key, sizeof(*key));
    rn_aead_hp_prefetch(hp);
  } else if (step == 2) {
    FETCH(*key->iv.base);
    rn_preload(key->aead_ctx.native_handle, sizeof(uint8_t));
  } else {
    rn_aead_prefetch(&key->aead_ctx);
  }
}

/* ---- the steps ---- */

INLINE void step_rx(const struct rn_quic_conn *c, unsigned int step) {
  const ngtcp2_conn *ng = c->ng;
  const ngtcp2_pktns *ns = &ng->pktns;
  if (step == 0) {
    fetch_fields(c, ng);
    FETCH(c->q->seg_share->held[c->slot]);
    FETCH(ng->remote.bidi.idtr.gap.gap.root);
    rn_preload(&ng->cubic, sizeof(ng->cubic));
    return;
  }
  fetch_key(ns->crypto.rx.ckm, &ns->crypto.rx.hp_ctx, step);
  if (step == 1) {
    fetch_blocks(c, ng);
    fetch_root(&ns->rx.pngap.gap);
    fetch_root(&ng->remote.bidi.idtr.gap.gap);
    if (!rn_list_empty(&c->flights))
      FETCH(*RN_LIST_ENTRY(c->flights.next, struct seg, flight));
    FETCH(*brief_cell(c, c->untaken_id));
  } else if (ns->rtb.ents.n > 0) {
    const ngtcp2_rtb_entry *acked_next = ns->rtb.ents.front->nodes[0].data;
    if (step == 2)
      rn_preload(acked_next, sizeof(*acked_next));
    else if (acked_next->frc != NULL)
      rn_preload(acked_next->frc, LINE_BYTES);
  }
}

/* The object that a pool gives out next. */
INLINE void fetch_spare(const ngtcp2_objalloc *pool, size_t bytes) {
  if (pool->opl.head != NULL)
    rn_preload(pool->opl.head, bytes);
}

INLINE void step_tx(const struct rn_quic_conn *c, unsigned int step) {
  const ngtcp2_conn *ng = c->ng;
  if (step > 0)
    fetch_key(ng->pktns.crypto.tx.ckm, &ng->pktns.crypto.tx.hp_ctx, step);
  if (c->brief_ns == clock_ns(c->q)) /* the request has just been read */
    return;
  if (step == 0) {
    fetch_fields(c, ng);
  } else if (step == 1) {
    fetch_blocks(c, ng);
    fetch_spare(&ng->rtb_entry_objalloc, sizeof(ngtcp2_rtb_entry));
    fetch_spare(&ng->frc_objalloc, LINE_BYTES);
  } else if (c->frames != NULL && !rn_list_empty(&c->complete)) {
    const struct rn_quic_stream *s =
        RN_LIST_ENTRY(c->complete.next, struct rn_quic_stream, wait_node);
    if (step == 2) {
      rn_preload(s, sizeof(*s));
      rn_preload(c->frames, sizeof(*c->frames) + LINE_BYTES);
    } else {
      FETCH(*brief_cell(c, s->id));
    }
  }
}

static bool is_fetchable(const struct rn_quic_conn *c) {
  return c->ng != NULL && c->confirmed && !c->broken;
}

void prefetch_for_rx(const struct rn_quic_conn *const *conns, size_t count) {
#pragma GCC unroll 4
  for (unsigned int step = 0; step < STEPS; step++) {
    for (size_t i = 0; i < count; i++) {
      if (is_fetchable(conns[i]))
        step_rx(conns[i], step);
    }
  }
}

size_t prefetch_for_tx(const struct rn_quic *q) {
  const struct rn_quic_conn *conns[PREFETCH_GROUP];
  size_t seen = 0, count = 0;
  for (const struct rn_list *n = q->dirty.next; n != &q->dirty && seen < PREFETCH_GROUP;
       n = n->next, seen++) {
    const struct rn_quic_conn *c = RN_LIST_ENTRY(n, struct rn_quic_conn, dirty_node);
    if ((c->frames != NULL || !rn_list_empty(&c->ready)) && is_fetchable(c))
      conns[count++] = c;
  }
#pragma GCC unroll 4
  for (unsigned int step = 0; step < STEPS; step++) {
    for (size_t i = 0; i < count; i++)
      step_tx(conns[i], step);
  }
  return seen;
}

/* ---- streams ---- */

void prefetch_answers(const struct rn_quic_conn *c, const struct frame *frames, size_t count) {
  struct rn_quic_stream *streams[RN_QUIC_PREFETCH_MAX];
  size_t found = 0, kept = 0;
  for (size_t i = 0; i < count && found < RN_QUIC_PREFETCH_MAX; i++) {
    struct rn_quic_stream *s = *brief_cell(c, frames[i].id); /* rarely another stream */
    if (s == NULL)
      continue;
    rn_preload(s, sizeof(*s));
    streams[found++] = s;
  }
  for (size_t i = 0; i < found; i++) {
    if (kept == 0 ? streams[i]->ev->prefetch != NULL : streams[i]->ev == streams[0]->ev)
      streams[kept++] = streams[i];
  }
  if (kept > 0)
    streams[0]->ev->prefetch(streams, kept);
}

/* The fields are those that brief_finish touches. */
void rn_quic_streams_prefetch(struct rn_quic_stream *const *streams, size_t count) {
  for (size_t i = 0; i < count; i++)
    rn_preload(streams[i], sizeof(*streams[i]));
  for (size_t i = 0; i < count; i++) {
    const struct rn_quic_conn *c = streams[i]->conn;
    FETCH_UP_TO(c->ng, c->blocked);
    FETCH(c->slot);
    FETCH_UP_TO(c->frames, c->brief_count);
  }
  for (size_t i = 0; i < count; i++) {
    const struct rn_quic_conn *c = streams[i]->conn;
    FETCH(c->q->seg_share->held[c->slot]);
    if (c->ng == NULL)
      continue;
    FETCH_UP_TO(c->ng->tx.offset, c->ng->tx.last_blocked_offset);
    FETCH(c->ng->remote.transport_params);
  }
  for (size_t i = 0; i < count; i++) {
    const struct rn_quic_conn *c = streams[i]->conn;
    if (is_fetchable(c))
      FETCH(c->ng->remote.transport_params->initial_max_stream_data_bidi_local);
  }
}
