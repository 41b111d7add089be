/* lib/quic/quirks/prefetch.c: the fields are those that steady_rx.c and steady_tx.c touch. */
#include "quic/quirks/prefetch.h"

#include "ngtcp2_conn.h"
#include "ngtcp2_frame_chain.h"

#define LINE_BYTES 64u

/* The address need not be valid. */
static inline void fetch(const void *from, size_t bytes) {
  const uintptr_t at = (uintptr_t)from;
#pragma GCC unroll 16
  for (size_t i = 0; i < bytes; i += LINE_BYTES)
    __builtin_prefetch((const void *)(at + i), 0, 2);
  if (bytes > sizeof(void *))
    __builtin_prefetch((const void *)(at + bytes - 1), 0, 2);
}

#define FETCH(field) fetch((const void *)&(field), sizeof(uint8_t))
#define FETCH_UP_TO(first, end)                                                                    \
  fetch((const void *)&(first), (size_t)((const char *)&(end) - (const char *)&(first)))

static void fetch_fields(const struct rn_quic_conn *c, const ngtcp2_conn *ng) {
  const ngtcp2_pktns *ns = &ng->pktns;
  FETCH_UP_TO(c->blocked, c->path_local);
  FETCH(c->mtu);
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
  FETCH_UP_TO(ng->local.transport_params.initial_max_stream_data_bidi_local,
              ng->local.transport_params.max_datagram_frame_size);
  FETCH_UP_TO(ng->local.bidi, ng->remote.uni);
  FETCH(ng->keep_alive);
  FETCH_UP_TO(ng->cstat, ng->cc);
  fetch(&ng->cubic, sizeof(ng->cubic));
  FETCH_UP_TO(ng->mem, ng->server);
}

/* The head of a tree's root, and its first keys, which lie behind it. */
static inline void fetch_root(const ngtcp2_ksl *tree) {
  if (tree->root == NULL)
    return;
  FETCH(tree->root->nodes);
  fetch((const void *)&tree->root->keys, LINE_BYTES);
}

static void fetch_blocks(const struct rn_quic_conn *c, const ngtcp2_conn *ng) {
  const ngtcp2_pktns *ns = &ng->pktns;
  const ngtcp2_ringbuf *acks = &ns->acktr.acks.rb;
  fetch_root(&ns->rx.pngap.gap);
  fetch_root(&ns->acktr.ents);
  fetch_root(&ns->rtb.ents);
  fetch_root(&ng->remote.bidi.idtr.gap.gap);
  FETCH(acks->buf[acks->first * acks->size]);
  fetch(ns->crypto.rx.ckm, 2 * sizeof(ngtcp2_crypto_km));
  fetch(ns->crypto.tx.ckm, 2 * sizeof(ngtcp2_crypto_km));
  rn_aead_hp_prefetch(&ns->crypto.rx.hp_ctx);
  rn_aead_hp_prefetch(&ns->crypto.tx.hp_ctx);
  FETCH_UP_TO(ng->remote.transport_params->initial_max_stream_data_bidi_local,
              ng->remote.transport_params->version_info);
  fetch(c->flights.next, sizeof(uint8_t));
}

/* The packet that the next ACK will cover, or NULL. */
static const ngtcp2_rtb_entry *last_sent(const ngtcp2_pktns *ns) {
  return ns->rtb.ents.n > 0 ? ns->rtb.ents.front->nodes[0].data : NULL;
}

void prefetch_step(const struct rn_quic_conn *c, unsigned int step) {
  const ngtcp2_conn *ng = c->ng;
  if (ng == NULL || !c->confirmed)
    return;
  const ngtcp2_pktns *ns = &ng->pktns;
  if (step == 0) {
    fetch_fields(c, ng);
  } else if (step == 1) {
    fetch_blocks(c, ng);
  } else if (step == 2) {
    fetch(ns->crypto.rx.ckm->aead_ctx.native_handle, sizeof(uint8_t));
    fetch(ns->crypto.tx.ckm->aead_ctx.native_handle, sizeof(uint8_t));
    fetch(last_sent(ns), sizeof(ngtcp2_rtb_entry));
  } else {
    rn_aead_prefetch(&ns->crypto.rx.ckm->aead_ctx);
    rn_aead_prefetch(&ns->crypto.tx.ckm->aead_ctx);
    if (last_sent(ns) != NULL)
      fetch(last_sent(ns)->frc, LINE_BYTES);
  }
}
