/* lib/quic/rx.c: hands each datagram to its connection, to admit.c, or to stateless.c.
 *
 * A batch is classified first, so that its connections can be prefetched while it is read.
 * Consecutive datagrams with one path and connection ID are a run: they are classified once, and
 * read in one go. */
#include "quic/fast/prefetch.h"
#include "quic/quirks/brief.h"
#include "quic/quirks/contain.h"
#include "quic/packet/reset.h"
#include "quic/qlog_priv.h"
#include "quic/quic_priv.h"
#include "quic/quirks/steady.h"
#include "util/layout.h"

#include <string.h>

#include "ngtcp2_conn.h"

#define MIN_RESET_BYTES 21 /* RFC 9000 section 10.3 */
#define OUTAGE_NS       UINT64_C(500000000)

enum target {
  TO_CONN,
  TO_ENDED,   /* closing or draining */
  TO_ACCEPT,  /* an Initial, or early data, of no known connection */
  TO_VERSION, /* a version we do not speak */
  TO_RESET,   /* a connection ID that we do not know, or know no longer */
  TO_LCORE,
  TO_APP,  /* an answer to rn_version_ask_write */
  TO_DROP, /* counted already */
};

struct rx_item {
  enum target to;
  struct rn_quic_conn *conn;
  uint32_t lcore_idx;
  bool by_id;      /* conn is that of a short header's connection ID */
  uint8_t follows; /* by_id: how many datagrams come next that have the same path and ID */
  ngtcp2_version_cid vc;
};

static struct rx_item rx_drop(uint64_t *counter) {
  ++*counter;
  return (struct rx_item){ .to = TO_DROP };
}

static struct rx_item to_conn(struct rn_quic_conn *c) {
  return (struct rx_item){ .to = conn_is_alive(c) ? TO_CONN : TO_ENDED, .conn = c };
}

/* A stateless reset looks like a short header packet with an unknown ID; its last 16 bytes tell
 * (RFC 9000 section 10.3.1). */
static struct rn_quic_conn *find_reset(struct rn_quic *q, const struct rn_dgram *d) {
  static const struct rn_addr anywhere;
  uint32_t slot;
  if (d->len < MIN_RESET_BYTES ||
      !rn_cidmap_get(q->reset_tokens, d->data + d->len - 16, 16, &anywhere, &slot))
    return NULL;
  return &q->conns[slot];
}

static struct rx_item unknown_short(struct rn_quic *q, const struct rn_dgram *d) {
  struct rn_quic_conn *c = find_reset(q, d);
  if (c != NULL)
    return to_conn(c);
  return (struct rx_item){ .to = TO_RESET, .vc = { .dcid = d->data + 1, .dcidlen = RN_CID_BYTES } };
}

static struct rx_item classify_short(struct rn_quic *q, const struct rn_dgram *d) {
  struct rn_cid id;
  if (d->len < 1 + RN_CID_BYTES)
    return rx_drop(&q->stats.drop_malformed);
  struct rn_quic_conn *c;
  switch (epochs_read(q, d->data + 1, RN_CID_BYTES, &id, &c)) {
  case RN_CID_OURS: {
    struct rx_item item = c != NULL ? to_conn(c) : unknown_short(q, d);
    item.by_id = c != NULL;
    return item;
  }
  case RN_CID_LCORE:
    return (struct rx_item){ .to = TO_LCORE, .lcore_idx = id.lcore_idx };
  case RN_CID_FOREIGN:
    q->stats.foreign += rn_cid_has_our_shape(d->data + 1, RN_CID_BYTES);
    if (d->len <= RN_RESET_BYTES_MAX)
      liveness_note_sign(q, &d->path);
    return unknown_short(q, d);
  default:
    return unknown_short(q, d);
  }
}

/* The lcore at which the packets of a first flight meet. */
static uint32_t meeting_lcore(const struct rn_quic *q, const ngtcp2_version_cid *vc) {
  if (q->spread.lcores <= 1)
    return q->cid_cfg.lcore_idx;
  return (uint32_t)(rn_siphash(q->spread.key, vc->dcid, vc->dcidlen) % q->spread.lcores);
}

static struct rx_item classify_long(struct rn_quic *q, const struct rn_dgram *d) {
  struct rx_item item = { .to = TO_ACCEPT };
  int rv = ngtcp2_pkt_decode_version_cid(&item.vc, d->data, d->len, RN_CID_BYTES);
  /* ngtcp2 also knows version 2, for which we have no keys. */
  if (rv == NGTCP2_ERR_VERSION_NEGOTIATION ||
      (rv == 0 && item.vc.version != 0 && item.vc.version != NGTCP2_PROTO_VER_V1)) {
    item.to = TO_VERSION;
    return item;
  }
  if (rv != 0)
    return rx_drop(&q->stats.drop_malformed);
  if (item.vc.version == 0 && item.vc.dcidlen == 0 && q->ev->versions != NULL) {
    item.to = TO_APP;
    return item;
  }
  struct rn_cid id;
  bool retried = false; /* our Retry named this lcore */
  if (item.vc.dcidlen == RN_CID_BYTES) {
    struct rn_quic_conn *c;
    enum rn_cid_verdict v = epochs_read(q, item.vc.dcid, item.vc.dcidlen, &id, &c);
    if (v == RN_CID_OURS && id.slot != RN_CID_SLOT_NONE)
      return c != NULL ? to_conn(c) : rx_drop(&q->stats.drop_unknown_cid);
    if (v == RN_CID_LCORE) {
      item.to = TO_LCORE;
      item.lcore_idx = id.lcore_idx;
      return item;
    }
    retried = v == RN_CID_OURS;
  }
  uint32_t slot, meet = retried ? q->cid_cfg.lcore_idx : meeting_lcore(q, &item.vc);
  if (meet != q->cid_cfg.lcore_idx) {
    item.to = TO_LCORE;
    item.lcore_idx = meet;
    return item;
  }
  if (rn_cidmap_get(q->initials, item.vc.dcid, item.vc.dcidlen, &d->path.remote, &slot) &&
      slot != INITIAL_QUEUED)
    return to_conn(&q->conns[slot]);
  return item;
}

inline bool rx_belongs_to(const struct rn_dgram *d, const struct rn_dgram *first) {
  return d->len > RN_CID_BYTES && (d->data[0] & 0x80) == 0 &&
         memcmp(d->data + 1, first->data + 1, RN_CID_BYTES) == 0 &&
         rn_path_eq(&d->path, &first->path);
}

/* Writes an item for each run of datagrams, and returns their number. */
static size_t classify(struct rn_quic *q, const struct rn_dgram *d, size_t n,
                       struct rx_item *items) {
  size_t count = 0;
  for (size_t i = 0, first = 0; i < n; i++) {
    q->stats.rx_datagrams++;
    q->stats.rx_bytes += d[i].len;
    if (i > 0 && items[count - 1].by_id && rx_belongs_to(&d[i], &d[first]) && !q->steady_off) {
      items[count - 1].follows++;
      continue;
    }
    first = i;
    if (d[i].len == 0)
      items[count++] = rx_drop(&q->stats.drop_malformed);
    else
      items[count++] =
          (d[i].data[0] & 0x80) != 0 ? classify_long(q, &d[i]) : classify_short(q, &d[i]);
  }
  return count;
}

/* ---- reading ---- */

/* Datagrams for one connection: see conn_read. */
struct run {
  const struct rn_dgram *d;
  size_t count;
  volatile size_t taken; /* it is read after a longjmp */
};

static int read_by_ngtcp2(struct rn_quic_conn *c, const struct rn_dgram *d) {
  const ngtcp2_pkt_info pi = { .ecn = d->ecn };
  const uint64_t before = conn_ng(c)->cstat.pkt_recv;
  struct native_path np;
  path_to_native(&d->path, &np);
  if (c->logged)
    qlog_datagram(c, "received", d->len, d->ecn);
  const int err = ngtcp2_conn_read_pkt(conn_ng(c), &np.path, &pi, d->data, d->len, clock_ns(c->q));
  c->steady = false;
  path_follow(c);
  brief_datagram_read(c, d->len);
  if (c->confirmed && (d->data[0] & 0x80) == 0 && conn_ng(c)->cstat.pkt_recv > before) {
    memcpy(c->cid, d->data + 1, RN_CID_BYTES);
    c->cid_known = true;
  }
  return err;
}

static void read_guarded(struct rn_quic_conn *c, void *arg) {
  struct run *r = arg;
  struct rn_quic *q = c->q;
  do {
    const size_t first = r->taken++;
    const struct rn_dgram *d = &r->d[first];
    /* RFC 9000 section 9: no migration before the handshake is confirmed. ngtcp2 would ignore it,
     * too, but count nothing. */
    if (c->server && c->state == CONN_HANDSHAKE && !rn_path_eq(&d->path, &c->path)) {
      q->stats.drop_early_move++;
      continue;
    }
    int err;
    const size_t taken = steady_read(c, d, r->count - first, &err);
    if (taken > 0)
      r->taken = first + taken;
    else
      err = read_by_ngtcp2(c, d);
    if (err != 0) {
      conn_fail(c, err);
      return;
    }
    /* After an outage, the probe timeout has grown to the length of that outage. */
    if (conn_ng(c)->cstat.pto_count > 1 && clock_ns(q) - c->heard_ns > OUTAGE_NS)
      rn_quic_conn_probe(c);
    c->heard_ns = clock_ns(q);
    if (!c->server) {
      q->answered_ns = c->heard_ns;
      q->answerer = c;
    }
    conn_settle(c);
    conn_mark_dirty(c);
  } while (r->taken < r->count && conn_has_state(c));
}

size_t conn_read(struct rn_quic_conn *c, const struct rn_dgram *d, size_t n) {
  if (c->fast != NULL && fast_read(c, d))
    return 1;
  if (!conn_awake(c)) {
    c->q->stats.drop_packed++;
    return 1;
  }
  struct run r = { .d = d, .count = n };
  if (!contain_run(c, read_guarded, &r))
    conn_abandon(c);
  return r.taken;
}

/* For a long header of version 1: RFC 9000 section 17.2.3. */
static bool is_0rtt(const struct rn_dgram *d) { return (d->data[0] & 0x30) == 0x10; }

/* Spares the datagram of a small call the questions of heavy_takes. */
static bool may_wait(const struct rn_quic_conn *c, size_t n) {
  return n > 1 || c->heavy.bytes != 0 || c->state == CONN_HANDSHAKE;
}

/* Delivers the first of the n datagrams of a run, or more. Returns how many. */
static size_t rx_deliver(struct rn_quic *q, const struct rx_item *it, const struct rn_dgram *d,
                         size_t n) {
  struct rn_quic_conn *c = it->conn;
  switch (it->to) {
  case TO_CONN:
    /* An earlier datagram of the batch may have ended the connection, and its slot may have been
     * reused. */
    if (conn_is_alive(c))
      return may_wait(c, n) && heavy_takes(c, d, n) ? 1 : conn_read(c, d, n);
    if (c->state != CONN_FREE)
      conn_rx_closed(c);
    break;
  case TO_ENDED:
    if (!conn_is_alive(c) && c->state != CONN_FREE)
      conn_rx_closed(c);
    break;
  case TO_ACCEPT: {
    uint32_t slot;
    bool known = rn_cidmap_get(q->initials, it->vc.dcid, it->vc.dcidlen, &d->path.remote, &slot);
    if (known && is_0rtt(d))
      admit_early(q, d);
    else
      admit_initial(q, d, known);
    break;
  }
  case TO_VERSION:
    stateless_version_negotiation(q, &it->vc, d);
    break;
  case TO_RESET:
    stateless_reset(q, d, it->vc.dcid);
    break;
  case TO_LCORE:
    if (q->ev->foreign != NULL)
      q->ev->foreign(q->app, it->lcore_idx, d);
    else
      q->stats.drop_foreign++;
    break;
  case TO_APP:
    q->ev->versions(q->app, d);
    break;
  case TO_DROP:
    break;
  }
  return 1;
}

/* While item i is read, the connections of later ones come into the cache. */
static inline void fetch_ahead(const struct rn_quic *q, const struct rx_item *items, size_t i,
                               size_t count) {
  for (size_t k = i > 0 ? i + PREFETCH_AHEAD : 0; k <= i + PREFETCH_AHEAD && k < count; k++) {
    if (items[k].to == TO_CONN)
      prefetch_for_rx(q, items[k].conn);
  }
  if (i + 1 < count && items[i + 1].to == TO_CONN)
    prefetch_flight(items[i + 1].conn);
}

void rn_quic_rx(struct rn_quic *q, uint64_t now_ns, const struct rn_dgram *d, size_t n) {
  rn_wheel_set_now(q->wheel, now_ns);
  struct rx_item items[RN_QUIC_RX_BATCH];
  const bool fetches = prefetch_pays(q);
  while (n > 0) {
    const size_t batch = n < RN_QUIC_RX_BATCH ? n : RN_QUIC_RX_BATCH;
    const size_t count = classify(q, d, batch, items);
    for (size_t i = 0; i < count; i++) {
      if (fetches)
        fetch_ahead(q, items, i, count);
      for (const struct rn_dgram *end = d + 1 + items[i].follows; d < end;)
        d += rx_deliver(q, &items[i], d, (size_t)(end - d));
    }
    n -= batch;
  }
}
