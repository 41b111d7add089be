/* lib/quic/quirks/ids.c */
#include "quic/quirks/ids.h"

#include "ngtcp2_conn.h"
#include "ngtcp2_frame_chain.h"

/* The last renewal has given the peer one ID more than it wants, until it retires the others. */
static bool awaits_peer(const ngtcp2_conn *ng) {
  const size_t active = ngtcp2_ksl_len(&ng->scid.set) - ng->scid.num_retired;
  return active > ng->remote.transport_params->active_connection_id_limit ||
         active > NGTCP2_MAX_SCID_POOL_SIZE || ng->scid.num_in_flight >= NGTCP2_MAX_SCID_POOL_SIZE;
}

bool ids_retire_all(struct rn_quic_conn *c) {
  ngtcp2_conn *ng = conn_ng(c);
  const uint64_t seq = ng->scid.last_seq + 1;
  ngtcp2_frame_chain *chain;
  ngtcp2_cid cid;
  if (awaits_peer(ng) || ngtcp2_frame_chain_objalloc_new(&chain, &ng->frc_objalloc) != 0)
    return false;
  conn_new_cid(c->q, c->slot, c->gen, &cid);
  ngtcp2_scid *ours = ngtcp2_mem_malloc(ng->mem, sizeof(*ours));
  ngtcp2_new_connection_id *frame = &chain->fr.new_connection_id;
  *frame = (ngtcp2_new_connection_id){
    .type = NGTCP2_FRAME_NEW_CONNECTION_ID, .seq = seq, .retire_prior_to = seq, .cid = cid
  };
  if (ours != NULL)
    ngtcp2_scid_init(ours, seq, &cid);
  if (ours == NULL ||
      rn_cid_reset_token(c->q->cid, cid.data, cid.datalen, frame->token.data) != RN_OK ||
      ngtcp2_ksl_insert(&ng->scid.set, NULL, &ours->cid, ours) != 0) {
    ngtcp2_mem_free(ng->mem, ours);
    ngtcp2_frame_chain_objalloc_del(chain, &ng->frc_objalloc, ng->mem);
    return false;
  }
  ng->scid.last_seq = seq;
  ng->scid.num_in_flight++;
  chain->next = ng->pktns.tx.frq;
  ng->pktns.tx.frq = chain;
  c->steady = false;
  return true;
}

bool ids_any_of(const struct rn_quic_conn *c, const struct rn_cid_codec *codec) {
  for (ngtcp2_ksl_it it = ngtcp2_ksl_begin(&conn_ng(c)->scid.set); !ngtcp2_ksl_it_end(&it);
       ngtcp2_ksl_it_next(&it)) {
    const ngtcp2_scid *ours = ngtcp2_ksl_it_get(&it);
    struct rn_cid id;
    if ((ours->flags & NGTCP2_SCID_FLAG_RETIRED) == 0 &&
        rn_cid_read(codec, ours->cid.data, ours->cid.datalen, &id) == RN_CID_OURS &&
        id.slot == c->slot && id.gen == c->gen)
      return true;
  }
  return false;
}

const ngtcp2_path *ids_validated_path(const struct rn_quic_conn *c) {
  const ngtcp2_dcid *used = &conn_ng(c)->dcid.current;
  return (used->flags & NGTCP2_DCID_FLAG_PATH_VALIDATED) != 0 ? &used->ps.path : NULL;
}
