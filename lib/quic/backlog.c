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

/* How long c's datagrams wait behind those of others; 0 if the queue may be of its own making. */
static uint64_t foreign_queue_ns(const ngtcp2_conn_stat *st) {
  return st->bytes_in_flight <= NGTCP2_MAX_UDP_PAYLOAD_SIZE && st->smoothed_rtt / 2 > st->min_rtt
             ? st->smoothed_rtt - st->min_rtt
             : 0;
}

void backlog_defer_probe(struct rn_quic_conn *c) {
  ngtcp2_conn_stat *st = &c->ng->cstat;
  const uint64_t now_ns = clock_ns(c->q), read_to_ns = c->q->backlog.read_to_ns;
  /* With a loss time, an ACK has shown a gap already. */
  if (!c->confirmed || st->loss_detection_timer > now_ns ||
      st->loss_time[NGTCP2_PKTNS_ID_APPLICATION] != UINT64_MAX)
    return;
  const uint64_t due_ns = st->last_tx_pkt_ts[NGTCP2_PKTNS_ID_APPLICATION] +
                          (ngtcp2_conn_get_pto2(c->ng) << st->pto_count);
  uint64_t next_ns = due_ns + (st->pto_count == 0 ? foreign_queue_ns(st) : 0);
  if (next_ns < now_ns + LATER_LEAST_NS && read_to_ns != 0 && read_to_ns < due_ns)
    next_ns = now_ns + (now_ns - read_to_ns) / 2;
  if (next_ns > due_ns + RN_QUIC_BACKLOG_MOST_NS)
    next_ns = due_ns + RN_QUIC_BACKLOG_MOST_NS;
  if (next_ns >= now_ns + LATER_LEAST_NS)
    st->loss_detection_timer = next_ns;
}
