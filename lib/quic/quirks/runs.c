/* lib/quic/quirks/runs.c */
#include "quic/quirks/runs.h"

#include <assert.h>

static_assert(NGTCP2_RTB_ENTRY_FLAG_SKIP < 1u << RUNS_SHIFT, "the count lies above the last flag");
static_assert((RUNS_PACKETS_MAX - 1) << RUNS_SHIFT <= UINT16_MAX, "the count fits");

static size_t count_of(const ngtcp2_rtb_entry *run) { return 1u + (run->flags >> RUNS_SHIFT); }

static void set_count(ngtcp2_rtb_entry *run, size_t count) {
  run->flags = (uint16_t)(run->flags % (1u << RUNS_SHIFT) | (count - 1) << RUNS_SHIFT);
}

static int64_t first_of(const ngtcp2_rtb_entry *run) {
  return run->hd.pkt_num + 1 - (int64_t)count_of(run);
}

/* The stream's bytes in each packet. */
static size_t step_of(const ngtcp2_rtb_entry *run) {
  const ngtcp2_stream *f = &run->frc->fr.stream;
  return (size_t)ngtcp2_vec_len(f->data, f->datacnt) / count_of(run);
}

static struct rn_quic *endpoint_of(const ngtcp2_conn *ng) {
  return ((const struct rn_quic_conn *)ng->user_data)->q;
}

void runs_mark(ngtcp2_conn *ng, ngtcp2_rtb_entry *sent, size_t count) {
  set_count(sent, count);
  sent->rst.pkt_id = ng->rst.pkt_id += (int64_t)count - 1;
  endpoint_of(ng)->steady.joined += count - 1;
}

/* ---- frames ---- */

ngtcp2_frame_chain *runs_frame(ngtcp2_conn *ng, const ngtcp2_stream *f, size_t len) {
  ngtcp2_frame_chain *frame;
  if (ngtcp2_frame_chain_stream_datacnt_objalloc_new(&frame, f->datacnt, &ng->frc_objalloc,
                                                     ng->mem) != 0)
    return NULL;
  ngtcp2_stream *part = &frame->fr.stream;
  ngtcp2_vec *pieces = part->data;
  *part = *f;
  part->data = pieces;
  part->datacnt = ngtcp2_vec_copy_at_most(pieces, f->datacnt, f->data, f->datacnt, len);
  return frame;
}

/* f has more than len bytes. */
static void drop_bytes(ngtcp2_stream *f, size_t len) {
  f->offset += len;
  for (; len >= f->data->len; f->data++, f->datacnt--)
    len -= f->data->len;
  ngtcp2_vec_drop(f->data, len);
}

/* ---- splitting ---- */

/* Moves the first `count` packets of a longer run to a record of their own. */
static int cut(ngtcp2_conn *ng, ngtcp2_rtb *all, ngtcp2_rtb_entry *run, size_t count) {
  const size_t rest = count_of(run) - count, rest_bytes = run->pktlen / count_of(run) * rest;
  const size_t len = step_of(run) * count;
  ngtcp2_rtb_entry *front = ngtcp2_objalloc_rtb_entry_get(all->rtb_entry_objalloc);
  if (front == NULL)
    return NGTCP2_ERR_NOMEM;
  *front = *run;
  set_count(front, count);
  front->hd.pkt_num -= (int64_t)rest;
  front->rst.pkt_id -= (int64_t)rest;
  front->pktlen -= rest_bytes;
  front->rst.tx_in_flight -= rest_bytes;
  front->frc = runs_frame(ng, &run->frc->fr.stream, len);
  if (front->frc == NULL || ngtcp2_ksl_insert(&all->ents, NULL, &front->hd.pkt_num, front) != 0) {
    ngtcp2_rtb_entry_objalloc_del(front, all->rtb_entry_objalloc, all->frc_objalloc, all->mem);
    return NGTCP2_ERR_NOMEM;
  }
  set_count(run, rest);
  run->pktlen = rest_bytes;
  drop_bytes(&run->frc->fr.stream, len);
  all->num_ack_eliciting++; /* these count records, and are only compared with 0 */
  all->num_retransmittable++;
  all->num_pto_eliciting++;
  return 0;
}

/* Makes sure that no run has both this packet and the next one. */
static int cut_after(ngtcp2_conn *ng, ngtcp2_rtb *all, int64_t number) {
  ngtcp2_ksl_it it = ngtcp2_ksl_lower_bound(&all->ents, &number); /* the numbers fall */
  if (ngtcp2_ksl_it_begin(&it))
    return 0;
  ngtcp2_ksl_it_prev(&it);
  ngtcp2_rtb_entry *run = ngtcp2_ksl_it_get(&it);
  if (first_of(run) > number)
    return 0;
  endpoint_of(ng)->steady.cut++;
  return cut(ng, all, run, (size_t)(number + 1 - first_of(run)));
}

/* Makes single packets of the runs that end at this number or below, and counts these runs. */
static int dissolve(ngtcp2_conn *ng, ngtcp2_rtb *all, int64_t number, uint64_t *counter) {
  ngtcp2_ksl_it it = ngtcp2_ksl_lower_bound(&all->ents, &number);
  for (; !ngtcp2_ksl_it_end(&it); ngtcp2_ksl_it_next(&it)) {
    ngtcp2_rtb_entry *run = ngtcp2_ksl_it_get(&it);
    const int64_t first = first_of(run);
    if (first <= all->largest_acked_tx_pkt_num)
      break;
    if (count_of(run) == 1)
      continue;
    while (count_of(run) > 1) {
      const int err = cut(ng, all, run, 1);
      if (err != 0)
        return err;
    }
    ++*counter;
    it = ngtcp2_ksl_lower_bound(&all->ents, &first); /* the tree has changed */
  }
  return 0;
}

int runs_before_ack(ngtcp2_conn *ng, ngtcp2_rtb *all, const ngtcp2_ack *ack) {
  const int64_t missing = ack->largest_ack - (int64_t)ack->first_ack_range - 1;
  int err = ack->largest_ack < ng->pktns.tx.last_pkt_num ? cut_after(ng, all, ack->largest_ack) : 0;
  if (err != 0 || missing <= all->largest_acked_tx_pkt_num)
    return err;
  err = cut_after(ng, all, missing);
  return err != 0 ? err : dissolve(ng, all, missing, &endpoint_of(ng)->steady.at_gap);
}

int runs_before_probe(ngtcp2_conn *ng, ngtcp2_rtb *all) {
  return dissolve(ng, all, NGTCP2_MAX_PKT_NUM, &endpoint_of(ng)->steady.at_probe);
}

/* ---- acknowledged bytes ---- */

/* How much a waiting writer adds depends on when it is told. So it is told at the same packet as
 * without runs. */
void runs_acked(const ngtcp2_rtb_entry *run, const ngtcp2_strm *strm) {
  const size_t step = step_of(run);
  for (size_t i = 1; i < count_of(run); i++) {
    struct rn_quic_stream *s = strm->stream_user_data;
    if (s == NULL || (!s->want_writable && !s->watched))
      return;
    stream_acked(s, run->frc->fr.stream.offset + i * step);
  }
}
