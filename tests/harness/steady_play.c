/* tests/harness/steady_play.c */
#include "harness/steady_play.h"

#include <string.h>

#include "harness/fixed.h"
#include "harness/rpc_peer.h"
#include "quic/quic_priv.h"

#include "ngtcp2_conn.h"

#define MS         UINT64_C(1000000)
#define CALL_MAX   (256u * 1000u)
#define CALLERS    4u
#define ITEMS      40u
#define PATIENCE_S 120u

enum side { CLIENT, SERVER, SIDES };
enum step { CALL, SERIES, STREAM, CANCEL, KEYS, MOVE, MTU, FORGE, PAUSE, STEP_KINDS };

struct play;

struct exchange {
  struct play *play;
  struct rn_rpc_client_call *call; /* NULL: it is over */
  size_t from, len, items;         /* it sends pattern[from..from + len), as each of its items */
  size_t unsent;                   /* items that wait for room in the stream's queue */
  unsigned int again;              /* calls that follow this one */
  bool cancelled, streaming;
};

struct play {
  struct net *net;
  struct rpc_peer peers[SIDES];
  struct exchange exchanges[STEADY_PLAY_STEPS_MAX * CALLERS];
  size_t count, open;
  struct steady_counts counts;
  const char *wrong;
  bool worn; /* a key is about to be spent, which is fatal soon after another update */
};

static uint8_t pattern[CALL_MAX + 256];
static uint8_t lent[sizeof(pattern)]; /* a copy, which calls are sent from */
static struct pki *pki;
static struct rn_quic_tls *tls[SIDES];

/* The change that waits for a packet. ngtcp2 gives its callback for encryption no context. */
static struct {
  unsigned int after; /* packets; 0: none waits */
  uint8_t at, bits;
} forgery;

static void set_up(void) {
  struct rn_rng rng;
  rn_rng_init(&rng, 1);
  for (size_t i = 0; i < sizeof(pattern); i++)
    pattern[i] = (uint8_t)rn_rng_next(&rng);
  memcpy(lent, pattern, sizeof(lent));
  fixed_seed(0);
  pki = pki_new(PKI_P256);
  tls[CLIENT] = peer_tls(NULL, pki, NULL);
  tls[SERVER] = peer_tls(pki, NULL, NULL);
}

/* ---- calls ---- */

static void compare(struct exchange *x, const uint8_t *data, size_t len) {
  const bool same = len == x->len && memcmp(data, pattern + x->from, len) == 0;
  net_event(x->play->net, NULL, same ? "right" : "wrong", x - x->play->exchanges, len);
  if (!same)
    x->play->wrong = "an answer has other bytes than its request";
}

static void on_item(void *user, struct rn_rpc_client_call *call, const uint8_t *data, size_t len) {
  struct exchange *x = user;
  (void)call;
  compare(x, data, len);
  x->items--;
}

static void start_call(struct exchange *x);

static void on_done(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  struct exchange *x = user;
  struct play *p = x->play;
  (void)call;
  x->call = NULL;
  p->open--;
  net_event(p->net, NULL, "done", x - p->exchanges, (uint64_t)-r->err);
  if (x->cancelled)
    return;
  if (r->err != RN_OK || x->items > 0)
    p->wrong = "a call failed";
  else if (!x->streaming)
    compare(x, r->data, r->len);
  p->counts.answers++;
  if (r->err == RN_OK && x->again > 0) {
    x->again--;
    start_call(x);
  }
}

static struct exchange *new_exchange(struct play *p, size_t from, size_t len) {
  struct exchange *x = &p->exchanges[p->count++];
  *x = (struct exchange){ .play = p, .from = from, .len = len };
  return x;
}

static void start_call(struct exchange *x) {
  struct rpc_peer *client = &x->play->peers[CLIENT];
  const struct rn_quic_loan params = { .data = lent + x->from, .len = x->len };
  if (rn_rpc_client_call_lent(client->client, client->base.conn, "echo", &params, 0, on_done, x,
                              &x->call) == RN_OK)
    x->play->open++;
}

/* A few callers, each of which makes its next call when it has an answer. */
static void start_series(struct play *p, uint8_t a, uint8_t b) {
  for (size_t i = 0; i <= b % CALLERS; i++) {
    struct exchange *x = new_exchange(p, b, a % 2 == 0 ? a / 2u + i : (size_t)a * 5);
    x->again = b / CALLERS / 2;
    start_call(x);
  }
}

static void send_items(void *user, struct rn_rpc_client_call *call) {
  struct exchange *x = user;
  while (x->unsent > 0 && rn_rpc_client_send(call, pattern + x->from, x->len) == RN_OK) {
    x->items++;
    if (--x->unsent == 0)
      rn_rpc_client_send_end(call);
  }
}

/* Small items make packets of many segments. */
static void start_stream(struct play *p, uint8_t a, uint8_t b) {
  static const struct rn_rpc_stream_events events = { .item = on_item,
                                                      .writable = send_items,
                                                      .done = on_done };
  struct rpc_peer *client = &p->peers[CLIENT];
  struct exchange *x = new_exchange(p, b, 1 + (size_t)a * 12);
  x->streaming = true;
  if (rn_rpc_client_stream(client->client, client->base.conn, "echo_stream", 0, &events, x,
                           &x->call) != RN_OK)
    return;
  p->open++;
  x->unsent = ITEMS;
  send_items(x, x->call);
}

static void cancel(struct play *p, uint8_t a, uint8_t b) {
  for (size_t i = 0; i < p->count; i++) {
    struct exchange *x = &p->exchanges[(a + i) % p->count];
    if (x->call == NULL)
      continue;
    x->cancelled = true;
    p->counts.cancelled++;
    if (b % 2 == 0)
      rn_rpc_client_abandon(x->call);
    else
      rn_rpc_client_cancel(x->call);
    return;
  }
}

/* ---- troubles ---- */

static int encrypt_forged(uint8_t *out, const ngtcp2_crypto_aead *aead,
                          const ngtcp2_crypto_aead_ctx *ctx, const uint8_t *plain, size_t len,
                          const uint8_t *nonce, size_t nonce_len, const uint8_t *aad,
                          size_t aad_len) {
  memmove(out, plain, len);
  if (len > forgery.at && forgery.after > 0) {
    forgery.after--;
    if (forgery.after == 0)
      out[forgery.at] ^= forgery.bits;
  }
  return rn_aead_encrypt(out, aead, ctx, out, len, nonce, nonce_len, aad, aad_len);
}

/* Changes the type or a field of a packet's first frames. */
static void forge(struct play *p, uint8_t a, uint8_t b) {
  forgery.after = 2 + a / 16 * 3u;
  forgery.at = a % 16;
  forgery.bits = (uint8_t)(b % 2 == 0 ? 1 << b / 2 % 8 : b);
  p->counts.forgeries++;
}

/* From now on, the peer ignores the credit of the connection, or that of its new streams. */
static void overdraw(struct play *p, struct rn_quic_conn *c, bool of_streams) {
  if (!conn_awake(c))
    return;
  ngtcp2_transport_params *credit = conn_ng(c)->remote.transport_params;
  if (of_streams)
    credit->initial_max_stream_data_bidi_local = credit->initial_max_stream_data_bidi_remote =
        1 << 30;
  else
    conn_ng(c)->tx.max_offset = 1 << 30;
  p->counts.forgeries++;
}

/* Leaves the key only a few more packets. */
static void wear_key(struct play *p, struct rn_quic_conn *c, unsigned int left) {
  if (!conn_awake(c))
    return;
  conn_ng(c)->pktns.crypto.tx.ckm->use_count = conn_ng(c)->pktns.crypto.ctx.max_encryption - left;
  p->worn = true;
  p->counts.key_updates++;
}

/* ngtcp2 cannot follow a second update while the ACK for its own first one is missing. Only tests
 * update keys so often. Both sides may still begin the same update at once. */
static void update_keys(struct play *p, struct rn_quic_conn *c, struct rn_quic_conn *other) {
  if (p->worn || !conn_awake(c) || !conn_awake(other))
    return;
  if ((conn_ng(other)->flags & NGTCP2_CONN_FLAG_KEY_UPDATE_NOT_CONFIRMED) != 0 &&
      conn_ng(other)->pktns.crypto.tx.ckm->flags == conn_ng(c)->pktns.crypto.tx.ckm->flags)
    return;
  p->counts.key_updates += rn_quic_conn_update_keys(c, net_now(p->net)) == RN_OK;
}

static void move(struct play *p, uint8_t a) {
  struct rpc_peer *client = &p->peers[CLIENT];
  struct rn_addr to = client->host->addr;
  to.port = (uint16_t)(5000 + p->counts.moves);
  if (p->counts.moves >= 3) /* more would use up the connection IDs */
    return;
  if (a % 2 == 0)
    net_rebind(p->net, client->host, a % 4 == 0);
  else if (client->host->nat ||
           rn_quic_conn_migrate(client->base.conn, net_now(p->net), &to) != RN_OK)
    return;
  p->counts.moves++;
}

/* A call begins, and all that one side sends is lost for a while. Only probes can end that. */
static void black_out(struct play *p, struct net_link *link, uint8_t a, uint8_t b) {
  const double usual = link->loss;
  start_call(new_exchange(p, b, (size_t)a * 200));
  link->loss = 1;
  net_run(p->net, net_now(p->net) + b / 4u * MS, NULL, NULL);
  link->loss = usual;
}

static void take_step(struct play *p, enum step kind, uint8_t a, uint8_t b) {
  static const uint32_t mtus[] = { 1200, 1252, 1400, 1452, 4000, 0 };
  struct rpc_peer *one = &p->peers[b % SIDES];
  if (kind == CALL) {
    start_call(new_exchange(p, b, (size_t)a * 1000 + b));
  } else if (kind == SERIES) {
    start_series(p, a, b);
  } else if (kind == STREAM) {
    start_stream(p, a, b);
  } else if (kind == CANCEL) {
    cancel(p, a, b);
  } else if (kind == KEYS && a >= 192 && p->counts.key_updates == 0) {
    wear_key(p, one->base.conn, a - 191u);
  } else if (kind == KEYS) {
    update_keys(p, one->base.conn, p->peers[(b + 1) % SIDES].base.conn);
  } else if (kind == MOVE) {
    move(p, a);
  } else if (kind == MTU) {
    one->host->link.most_bytes = mtus[a % (sizeof(mtus) / sizeof(mtus[0]))];
    one->host->link.icmp = a > 127;
    p->counts.mtu_changes++;
  } else if (kind == FORGE && a >= 128) {
    overdraw(p, one->base.conn, a % 2 == 0);
  } else if (kind == FORGE) {
    forge(p, a, b);
  } else if (b >= 160) {
    black_out(p, &one->host->link, a, b);
  } else {
    net_run(p->net, net_now(p->net) + a * MS, NULL, NULL);
  }
}

/* ---- a run ---- */

/* A link without a rate or jitter delivers a burst at one instant, as a receive ring does. */
static struct net_link link_of(uint8_t troubles) {
  return (struct net_link){ .delay_ns = (troubles & 1) != 0 ? 5 * MS : MS / 10,
                            .loss = (troubles & 2) != 0 ? 0.02 : 0,
                            .duplicate = (troubles & 4) != 0 ? 0.03 : 0,
                            .late = (troubles & 8) != 0 ? 0.02 : 0,
                            .late_ns = 3 * MS,
                            .corrupt = (troubles & 16) != 0 ? 0.005 : 0,
                            .rate_bytes_s = troubles >> 5 == 1 ? 100000000 : 0,
                            .queue_ns = 2 * MS,
                            .congested = troubles >> 5 == 2 ? 0.005 : 0,
                            .bleached = troubles >> 5 == 3 ? 0.005 : 0,
                            .ring = troubles >> 5 == 4 ? 13 : 0 };
}

static bool is_confirmed(void *arg) {
  const struct rpc_peer *peers = ((const struct play *)arg)->peers;
  return peers[SERVER].base.conn != NULL && peers[CLIENT].base.conn != NULL &&
         rn_quic_conn_is_confirmed(peers[CLIENT].base.conn);
}

static bool is_over(void *arg) { return ((const struct play *)arg)->open == 0; }

static void begin(struct play *p, const uint8_t head[STEADY_PLAY_HEAD_BYTES], bool short_paths) {
  static const struct rn_addr addrs[SIDES] = {
    { .ip = { 10, 0, 0, 1 }, .port = 4000, .family = 4 },
    { .ip = { 10, 0, 0, 2 }, .port = 8080, .family = 4 },
  };
  static const uint32_t windows[] = { 1u << 20, 1u << 20, 100000, 20000 };
  static const uint32_t payloads[] = { 1200, 1452, 1452, 8952 };
  fixed_seed(head[0]);
  p->net = net_new(head[0]);
  for (enum side side = 0; side < SIDES; side++) {
    struct rpc_peer *peer = &p->peers[side];
    rpc_peer_prepare(peer, side == SERVER ? pki : NULL, head[0] * SIDES + side);
    peer->server_limits.body_bytes = peer->client_limits.body_bytes = 64u << 20;
    peer->base.params.limits.bulk_segs = 8192;
    peer->base.params.limits.heap_bytes = 32u << 20;
    struct rn_quic_config *cfg = &peer->base.params.config;
    cfg->cc = (enum rn_quic_cc)(head[1] % 3);
    cfg->conn_window = windows[head[2] % 4];
    cfg->stream_window = windows[head[2] / 4 % 4];
    cfg->max_udp_payload = payloads[head[3] % 4];
    if (head[2] >= 128) /* so that writers wait for acknowledgements */
      cfg->send_bytes = 32768;
    cfg->max_stream_bandwidth = head[3] >= 240 ? 2000000 : 0;
    cfg->pmtud = true;
    cfg->no_fast_paths = true;                          /* they change the bytes */
    cfg->keep_alive_ns = side == CLIENT ? 100 * MS : 0; /* so that a server learns a new address */
    peer->hides_pieces = true;
    rpc_peer_start(peer, tls[side], p->net, &addrs[side]);
    peer->base.q->steady_off = !short_paths;
    peer->base.q->cb_client.encrypt = peer->base.q->cb_server.encrypt = encrypt_forged;
    peer->host->link = link_of(head[4 + side]);
  }
  struct rn_quic_conn *c;
  const struct rn_path path = { addrs[CLIENT], addrs[SERVER] };
  if (rn_quic_connect(p->peers[CLIENT].base.q, net_now(p->net), &path, "localhost", &c) == RN_OK)
    net_run(p->net, net_now(p->net) + 10000 * MS, is_confirmed, p);
}

/* Adds the state of loss recovery to the transcript, where a fault shows sooner than on the wire.
 * The records up to the largest acknowledged number are those of single packets in both runs. */
static void note_recovery(struct play *p, const struct rpc_peer *peer) {
  const struct rn_quic_conn *c = peer->base.conn;
  if (c == NULL || !conn_has_state(c))
    return;
  const ngtcp2_conn *ng = conn_ng(c);
  const ngtcp2_conn_stat *st = &ng->cstat;
  const ngtcp2_rtb *sent = &ng->pktns.rtb;
  net_event(p->net, peer->host, "window", (int64_t)st->cwnd, st->bytes_in_flight);
  net_event(p->net, peer->host, "samples", (int64_t)st->smoothed_rtt, st->delivery_rate_sec);
  net_event(p->net, peer->host, "sent", (int64_t)st->pkt_sent, st->bytes_sent);
  net_event(p->net, peer->host, "ecn", ng->tx.ecn.state, ng->pktns.tx.ecn.ect0);
  net_event(p->net, peer->host, "mtu", c->mtu.losses, st->max_tx_udp_payload_size);
  ngtcp2_ksl_it it = ngtcp2_ksl_lower_bound(&sent->ents, &sent->largest_acked_tx_pkt_num);
  for (; !ngtcp2_ksl_it_end(&it); ngtcp2_ksl_it_next(&it)) {
    const ngtcp2_rtb_entry *e = ngtcp2_ksl_it_get(&it);
    net_event(p->net, peer->host, "missing", e->hd.pkt_num, e->pktlen << 16 | e->flags);
    net_event(p->net, peer->host, "flight", e->rst.pkt_id, e->rst.tx_in_flight);
  }
}

/* Returns the digest of the transcript. */
static uint64_t run(struct play *p, const uint8_t *script, size_t len, bool may_forge,
                    bool short_paths) {
  forgery.after = 0;
  begin(p, script, short_paths);
  const size_t steps = (len - STEADY_PLAY_HEAD_BYTES) / STEADY_PLAY_STEP_BYTES;
  for (size_t i = 0; i < steps && i < STEADY_PLAY_STEPS_MAX && is_confirmed(p); i++) {
    const uint8_t *step = script + STEADY_PLAY_HEAD_BYTES + i * STEADY_PLAY_STEP_BYTES;
    const enum step kind = (enum step)(step[0] % STEP_KINDS);
    take_step(p, kind == FORGE && !may_forge ? PAUSE : kind, step[1], step[2]);
    net_run(p->net, net_now(p->net) + step[0] / STEP_KINDS * MS / 4, NULL, NULL);
    note_recovery(p, &p->peers[CLIENT]);
    note_recovery(p, &p->peers[SERVER]);
  }
  const uint64_t patience_ns = (p->counts.forgeries > 0 ? 2 : PATIENCE_S) * MS * 1000;
  if (!net_run(p->net, net_now(p->net) + patience_ns, is_over, p))
    p->wrong = "a call did not end";
  const uint64_t digest = net_digest(p->net);
  const char *wrong = p->wrong;
  for (enum side side = 0; side < SIDES; side++) {
    p->counts.datagrams += p->peers[side].host->link.sent;
    p->counts.small += p->peers[side].base.q->steady.small;
    p->counts.large += p->peers[side].base.q->steady.large;
    p->counts.read += p->peers[side].base.q->steady.read;
    p->counts.in_place += p->peers[side].base.q->steady.in_place;
    p->counts.joined += p->peers[side].base.q->steady.joined;
    p->counts.cut += p->peers[side].base.q->steady.cut;
    p->counts.at_gap += p->peers[side].base.q->steady.at_gap;
    p->counts.at_probe += p->peers[side].base.q->steady.at_probe;
    rpc_peer_stop(&p->peers[side]);
  }
  p->wrong = p->counts.forgeries > 0 ? NULL : wrong;
  net_free(p->net);
  return digest;
}

static void add(struct steady_counts *sums, const struct steady_counts *one) {
  sums->datagrams += one->datagrams;
  sums->small += one->small;
  sums->large += one->large;
  sums->in_place += one->in_place;
  sums->read += one->read;
  sums->joined += one->joined;
  sums->cut += one->cut;
  sums->at_gap += one->at_gap;
  sums->at_probe += one->at_probe;
  sums->answers += one->answers;
  sums->cancelled += one->cancelled;
  sums->key_updates += one->key_updates;
  sums->moves += one->moves;
  sums->mtu_changes += one->mtu_changes;
  sums->forgeries += one->forgeries;
}

const char *steady_play(const uint8_t *script, size_t len, bool forge_too,
                        struct steady_counts *sums) {
  static struct play with, without;
  if (len < STEADY_PLAY_HEAD_BYTES)
    return NULL;
  if (pki == NULL)
    set_up();
  memset(&with, 0, sizeof(with));
  memset(&without, 0, sizeof(without));
  if (run(&with, script, len, forge_too, true) != run(&without, script, len, forge_too, false))
    return "the transcripts with and without the short paths differ";
  if (without.counts.small + without.counts.large + without.counts.read > 0)
    return "the short paths were not switched off";
  add(sums, &with.counts);
  return with.wrong;
}
