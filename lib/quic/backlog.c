/* lib/quic/backlog.c */
#include "quic/backlog.h"

#include "ngtcp2_conn.h"
#include "quic/quic_priv.h"

#define FRAMES_PER_CONN 2u
#define LATER_LEAST_NS  UINT64_C(1000000)

void rn_quic_behind(struct rn_quic *q, uint64_t now_ns, size_t frames) {
  struct backlog *b = &q->backlog;
  if (b->read_to_ns == 0)
    *b = (struct backlog){ .read_to_ns = now_ns, .lap_ns = now_ns };
  b->lap_frames += frames;
  if (b->lap_frames >= FRAMES_PER_CONN * q->stats.conns)
    *b = (struct backlog){ .read_to_ns = b->lap_ns, .lap_ns = now_ns };
}

void rn_quic_caught_up(struct rn_quic *q) { q->backlog.read_to_ns = 0; }

/* How long the datagrams wait behind those of others; 0 if the queue may be of their own making. */
static uint64_t foreign_queue_ns(const struct backlog_probe *p) {
  return p->in_flight <= NGTCP2_MAX_UDP_PAYLOAD_SIZE && p->rtt_ns / 2 > p->min_rtt_ns
             ? p->rtt_ns - p->min_rtt_ns
             : 0;
}

uint64_t backlog_later_ns(const struct rn_quic *q, const struct backlog_probe *p) {
  const uint64_t now_ns = clock_ns(q), read_to_ns = q->backlog.read_to_ns, due_ns = p->due_ns;
  uint64_t next_ns = due_ns + (p->is_first ? foreign_queue_ns(p) : 0);
  if (next_ns < now_ns + LATER_LEAST_NS && read_to_ns != 0 && read_to_ns < due_ns)
    next_ns = now_ns + (now_ns - read_to_ns) / 2;
  if (next_ns > due_ns + RN_QUIC_BACKLOG_MOST_NS)
    next_ns = due_ns + RN_QUIC_BACKLOG_MOST_NS;
  return next_ns >= now_ns + LATER_LEAST_NS ? next_ns : 0;
}

void backlog_defer_probe(struct rn_quic_conn *c) {
  ngtcp2_conn *ng = conn_ng(c);
  ngtcp2_conn_stat *st = &ng->cstat;
  /* With a loss time, an ACK has shown a gap already. */
  if (!c->confirmed || st->loss_detection_timer > clock_ns(c->q) ||
      st->loss_time[NGTCP2_PKTNS_ID_APPLICATION] != UINT64_MAX)
    return;
  const struct backlog_probe probe = { .due_ns = st->last_tx_pkt_ts[NGTCP2_PKTNS_ID_APPLICATION] +
                                                 (ngtcp2_conn_get_pto2(ng) << st->pto_count),
                                       .in_flight = st->bytes_in_flight,
                                       .rtt_ns = st->smoothed_rtt,
                                       .min_rtt_ns = st->min_rtt,
                                       .is_first = st->pto_count == 0 };
  const uint64_t later_ns = backlog_later_ns(c->q, &probe);
  if (later_ns != 0)
    st->loss_detection_timer = later_ns;
}
