/* lib/quic/mtu.c: the size of a connection's datagrams follows its path (RFC 8899).
 *
 * ngtcp2 sends probes, and raises the size when one is acknowledged. The rest is here: which sizes
 * it tries, when the size falls, and when it searches again.
 *
 *   1,200 bytes --> search --> the largest size that works --some seconds of traffic--> search
 *        ^                               |
 *        +------- black hole, or hint ---+
 *
 * A black hole (section 4.3) takes every long packet. Congestion and noise take some of them, or
 * all for a moment. So we wait for losses in several round trips, while no packet as long as the
 * lost ones is acknowledged.
 *
 * A loss shows only when a later packet arrives, and the peer's ACK for it. Both directions may
 * have shrunk. So after a PTO or repeated losses, the PTO's packets and all ACKs fit any path.
 *
 * All of this is driven by acknowledgements and losses. It has no timer, and its state is not in
 * ngtcp2's memory: an idle connection stays packed. */
#include "quic/mtu.h"
#include "quic/quic_priv.h"

#include <string.h>

#include "ngtcp2_conn.h"

#define BASE_BYTES     RN_QUIC_MIN_INITIAL /* every path carries this */
#define PAYLOAD(mtu)   ((mtu) - 48u)       /* with the headers of IPv6 and UDP */
#define IP4_SAVES      20u                 /* bytes of header, against IPv6 */
#define PAYLOAD_MOST   65527u
#define ETHERNET_BYTES PAYLOAD(1500)
#define JUMBO_BYTES    PAYLOAD(4000) /* if this fails, no longer probe is wasted */

/* At 5 % of random loss, six losses in a row happen once in 64 million packets. */
#define HOLE_LOSSES  6u
#define ROUND_LOSSES 2u /* that count in one round trip */
#define RECENT_PTOS  3u

/* The pause between searches doubles from the first to the last. RFC 8899 suggests 600 s, but only
 * connections that fill their packets search, and a search costs them a few packets. */
#define PAUSE_FIRST_S 2u
#define PAUSE_LAST_S  32u
#define NS_PER_S      UINT64_C(1000000000)

/* ---- hints ---- */

static struct mtu_hint *hint_for(struct rn_quic *q, const struct rn_addr *remote) {
  return &q->mtu_hints[rn_siphash(q->spread.key, remote, sizeof(*remote)) % RN_QUIC_MTU_HINTS];
}

void rn_quic_mtu_reported(struct rn_quic *q, const struct rn_dgram *quoted, uint32_t most_bytes) {
  /* Only packets with a short header are longer than BASE_BYTES. */
  if ((most_bytes != 0 && most_bytes < BASE_BYTES) || most_bytes >= PAYLOAD_MOST ||
      quoted->len < 1 + NGTCP2_MAX_CIDLEN || (quoted->data[0] & 0x80) != 0) {
    q->stats.mtu_hints_refused += most_bytes != 0;
    return;
  }
  struct mtu_hint *h = hint_for(q, &quoted->path.remote);
  *h = (struct mtu_hint){ .remote = quoted->path.remote,
                          .at_ns = clock_ns(q),
                          .too_long = (uint16_t)(most_bytes + (most_bytes != 0)),
                          .shortest = true,
                          .quoted = true };
  memcpy(h->dcid, quoted->data + 1, sizeof(h->dcid));
}

void rn_quic_mtu_refused(struct rn_quic *q, const struct rn_addr *remote, uint32_t len,
                         bool shortest) {
  if (len <= BASE_BYTES || len > PAYLOAD_MOST)
    return;
  *hint_for(q, remote) = (struct mtu_hint){
    .remote = *remote, .at_ns = clock_ns(q), .too_long = (uint16_t)len, .shortest = shortest
  };
}

/* The hint that says why this packet was lost, or NULL. */
static const struct mtu_hint *explain(struct rn_quic_conn *c, const ngtcp2_rtb_entry *lost) {
  const struct mtu_hint *h = hint_for(c->q, &c->path.remote);
  const ngtcp2_cid *dcid = &conn_ng(c)->dcid.current.cid;
  if (!rn_addr_eq(&h->remote, &c->path.remote) || h->at_ns < lost->ts || h->too_long == 0 ||
      lost->pktlen < h->too_long || (h->quoted && memcmp(h->dcid, dcid->data, dcid->datalen) != 0))
    return NULL;
  c->q->stats.mtu_hints++;
  return h;
}

bool mtu_port_is_closed(struct rn_quic_conn *c) {
  const struct mtu_hint *h = hint_for(c->q, &c->path.remote);
  if (!rn_addr_eq(&h->remote, &c->path.remote) || h->too_long != 0 || h->at_ns <= c->heard_ns ||
      !conn_has_state(c))
    return false;
  const ngtcp2_cid *dcid = &conn_ng(c)->dcid.current.cid;
  return memcmp(h->dcid, dcid->data, dcid->datalen) == 0;
}

/* ---- the search ---- */

uint64_t mtu_receivable(const struct rn_quic_config *cfg, const struct rn_path *path) {
  const uint32_t bytes = cfg->max_udp_payload + (path->remote.family == 4 ? IP4_SAVES : 0);
  return bytes < PAYLOAD_MOST ? bytes : PAYLOAD_MOST;
}

static size_t least(size_t a, size_t b) { return a < b ? a : b; }

/* ngtcp2 calls this when a search begins. most: what our interface sends and the peer's takes.
 *
 * ngtcp2 goes through the sizes once. It skips those that are not between the longest that worked
 * and the shortest that failed. A failure takes five PTOs, so the likely sizes come first. */
void mtu_plan(ngtcp2_conn *ng, size_t most);
void mtu_plan(ngtcp2_conn *ng, size_t most) {
  struct rn_quic_conn *c = ng->user_data;
  struct conn_mtu *m = &c->mtu;
  /* clang-format off */
  const size_t sizes[] = {
    m->shortest ? m->too_long - 1u : 0,
    most <= ETHERNET_BYTES + IP4_SAVES ? most : ETHERNET_BYTES,
    least(most, JUMBO_BYTES),
    most,
    /* jumbo frames in clouds, and in tunnels */
    PAYLOAD(8500), PAYLOAD(9000), PAYLOAD(8950), PAYLOAD(8896),
    /* tunnels, PPPoE, and the least of IPv6 */
    PAYLOAD(1390), PAYLOAD(1450), PAYLOAD(1500), PAYLOAD(1492), PAYLOAD(1460), PAYLOAD(1420),
    PAYLOAD(1400), PAYLOAD(1280),
  };
  /* clang-format on */
  static_assert(sizeof(sizes) / sizeof(sizes[0]) == RN_QUIC_MTU_PROBES, "room for all");
  for (size_t i = 0; i < RN_QUIC_MTU_PROBES; i++) /* 0 is skipped like any size that works */
    m->probes[i] = m->too_long == 0 || sizes[i] < m->too_long ? (uint16_t)sizes[i] : 0;
  ng->local.settings.pmtud_probes = m->probes;
  ng->local.settings.pmtud_probeslen = RN_QUIC_MTU_PROBES;
  m->too_long = 0;
  m->shortest = false;
  if (m->pause_s == 0)
    m->pause_s = PAUSE_LAST_S;
  m->search_ns = clock_ns(c->q) + m->pause_s * NS_PER_S;
}

/* Begins a search, in place of one that is in progress. too_long: sizes from this one on are known
 * to fail; 0: none is. shortest: one byte less is said to work. */
static void search(struct rn_quic_conn *c, size_t too_long, bool shortest) {
  ngtcp2_conn_stop_pmtud(conn_ng(c));
  if (conn_ng(c)->pv != NULL && (conn_ng(c)->pv->flags & NGTCP2_PV_FLAG_FALLBACK_PRESENT) != 0)
    return; /* the peer has moved: ngtcp2 searches when the new path is validated */
  c->mtu.too_long = (uint16_t)too_long;
  c->mtu.shortest = shortest;
  (void)ngtcp2_conn_start_pmtud(
      conn_ng(c)); /* without memory, the size stays until the next search */
}

/* ---- acknowledgements and losses ---- */

/* ngtcp2 calls this for each acknowledged packet that is nearly BASE_BYTES long, or longer. */
void mtu_acked(ngtcp2_conn *ng, size_t len);
void mtu_acked(ngtcp2_conn *ng, size_t len) {
  struct rn_quic_conn *c = ng->user_data;
  struct conn_mtu *m = &c->mtu;
  mtu_has_arrived(c, len);
  if (clock_ns(c->q) < m->search_ns || ng->pmtud != NULL || ng->local.settings.no_pmtud ||
      !c->confirmed)
    return;
  m->pause_s = (uint8_t)least((size_t)m->pause_s * 2, PAUSE_LAST_S);
  search(c, 0, false);
}

/* The first search leaves out the size that has failed. Otherwise a path that lets probes through,
 * but no bursts of that size, would fail again at once. */
static void fall(struct rn_quic_conn *c, size_t too_long, bool shortest) {
  struct conn_mtu *m = &c->mtu;
  conn_ng(c)->dcid.current.max_udp_payload_size = conn_ng(c)->cstat.max_tx_udp_payload_size =
      BASE_BYTES;
  c->q->stats.mtu_lowered++;
  /* The losses were no congestion: slow start again, from the window that they have left. */
  if (conn_ng(c)->cc_algo != NGTCP2_CC_ALGO_BBR) {
    conn_ng(c)->cstat.ssthresh = UINT64_MAX;
    conn_ng(c)->cstat.congestion_recovery_start_ts = clock_ns(c->q);
  }
  m->losses = 0;
  m->round_from = conn_ng(c)->pktns.tx.last_pkt_num + 1;
  m->round_losses = ROUND_LOSSES; /* packets that are still in flight say nothing new */
  m->pause_s = PAUSE_FIRST_S;
  search(c, too_long, shortest);
}

/* Counts the loss of a long packet. True: the path is a black hole for m->lost_bytes. */
static bool is_black_hole(struct rn_quic_conn *c, const ngtcp2_rtb_entry *lost) {
  struct conn_mtu *m = &c->mtu;
  if (lost->hd.pkt_num >= m->round_from) {
    m->round_from = conn_ng(c)->pktns.tx.last_pkt_num + 1;
    m->round_losses = 0;
  }
  if (m->round_losses == ROUND_LOSSES)
    return false;
  m->round_losses++;
  m->lost_bytes = (uint16_t)(m->losses == 0 ? lost->pktlen : least(lost->pktlen, m->lost_bytes));
  if (++m->losses > 1)
    m->wary_ns = clock_ns(c->q) + RECENT_PTOS * ngtcp2_conn_get_pto(conn_ng(c));
  return m->losses == HOLE_LOSSES;
}

/* With a hint, the search need not try this size twice more. */
static void probe_lost(struct rn_quic_conn *c, const ngtcp2_rtb_entry *lost) {
  ngtcp2_pmtud *in_progress = conn_ng(c)->pmtud;
  if (in_progress == NULL || lost->pktlen != ngtcp2_pmtud_probelen(in_progress))
    return;
  const struct mtu_hint *h = explain(c, lost);
  if (h != NULL)
    search(c, h->too_long, h->shortest);
}

/* ngtcp2 calls this for each packet that it declares lost. */
void mtu_lost(ngtcp2_conn *ng, const ngtcp2_rtb_entry *lost);
void mtu_lost(ngtcp2_conn *ng, const ngtcp2_rtb_entry *lost) {
  struct rn_quic_conn *c = ng->user_data;
  if (lost->pktlen <= BASE_BYTES || !c->confirmed || ng->local.settings.no_pmtud)
    return;
  if ((lost->flags & NGTCP2_RTB_ENTRY_FLAG_PMTUD_PROBE) != 0) {
    c->mtu.probes_lost++;
    probe_lost(c, lost);
    return;
  }
  if (lost->pktlen > ng->dcid.current.max_udp_payload_size)
    return; /* sent before a fall, or on another path */
  const struct mtu_hint *h = explain(c, lost);
  if (h != NULL)
    fall(c, h->too_long, h->shortest);
  else if (is_black_hole(c, lost))
    fall(c, c->mtu.lost_bytes, false);
}

/* ---- while the path may be a black hole ---- */

/* Our last ACK may have been in a long packet, so it goes out again. Not an old one: the peer would
 * take its age for the round trip. */
void mtu_expired(struct rn_quic_conn *c) {
  ngtcp2_conn *ng = conn_ng(c);
  ngtcp2_acktr *received = &ng->pktns.acktr;
  if (ng->pktns.rtb.probe_pkt_left == 0 || ng->dcid.current.max_udp_payload_size == BASE_BYTES ||
      clock_ns(c->q) - c->heard_ns > RECENT_PTOS * ngtcp2_conn_get_pto(ng))
    return;
  if (received->first_unacked_ts == UINT64_MAX)
    received->first_unacked_ts = clock_ns(c->q);
  ngtcp2_acktr_immediate_ack(received);
}

size_t mtu_wary(const struct rn_quic_conn *c) {
  const ngtcp2_pktns *packets = &conn_ng(c)->pktns;
  const bool must_arrive =
      packets->rtb.probe_pkt_left > 0 || packets->acktr.first_unacked_ts != UINT64_MAX;
  return must_arrive ? BASE_BYTES : c->q->cfg.max_udp_payload;
}
