/* lib/quic/conn.c: the life of one connection.
 *
 *   FREE --accept/dial--> HANDSHAKE --completed--> READY
 *                            |   \                  / |
 *                            |    +--error, close--+  |
 *                            v            v           v
 *                          FREE        CLOSING     DRAINING ---3 PTO---> FREE
 *
 * A connection gives its memory back when it ends. Two things stay for 3 PTO (RFC 9000 section
 * 10.2), LINGER_MAX_NS at most: its slot, so that late packets find it, and the CONNECTION_CLOSE
 * that answers them. When no slot is free, a new connection takes the slot of the connection that
 * ended first. */
#include "quic/aging/lifetime.h"
#include "quic/fast/state.h"
#include "quic/quirks/brief.h"
#include "quic/quirks/contain.h"
#include "quic/qlog_priv.h"
#include "quic/quic_priv.h"
#include "quic/quirks/quirks.h"
#include "quic/seg.h"

#include <string.h>

#include "ngtcp2_conn.h"

#define NS_PER_MS         1000000u
#define CLOSE_REPEAT_MASK 7u /* while closing, answer the 1st, 9th, 17th ... datagram */
#define DEFAULT_RTT_NS    (333u * NS_PER_MS)
#define TICKET_WAIT_NS    UINT64_C(1000000000)
#define LONG_IDLE_NS      UINT64_C(86400000000000) /* rn_quic_dial.defers_idle */
#define CIDS_OF_PEER      6u /* connection IDs that the peer may give us at a time */
#define DCIDS_IN_USE      5u /* at most: the path in use, two in validation, two just retired */

/* ---- state ---- */

enum conn_event { EV_OPEN, EV_READY, EV_CLOSE, EV_DRAIN, EV_FREE, EV_COUNT };

#define NOT_ALLOWED 0xff
static const uint8_t conn_next[CONN_STATE_COUNT][EV_COUNT] = {
  [CONN_FREE] = { CONN_HANDSHAKE, NOT_ALLOWED, NOT_ALLOWED, NOT_ALLOWED, NOT_ALLOWED },
  [CONN_HANDSHAKE] = { NOT_ALLOWED, CONN_READY, CONN_CLOSING, CONN_DRAINING, CONN_FREE },
  [CONN_READY] = { NOT_ALLOWED, NOT_ALLOWED, CONN_CLOSING, CONN_DRAINING, CONN_FREE },
  [CONN_CLOSING] = { NOT_ALLOWED, NOT_ALLOWED, NOT_ALLOWED, CONN_DRAINING, CONN_FREE },
  [CONN_DRAINING] = { NOT_ALLOWED, NOT_ALLOWED, NOT_ALLOWED, NOT_ALLOWED, CONN_FREE },
};

static void conn_set_state(struct rn_quic_conn *c, enum conn_event ev) {
  uint8_t next = conn_next[c->state][ev];
  RN_ASSERT(next != NOT_ALLOWED);
  c->state = next;
}

/* ---- slots ---- */

static struct rn_quic_conn *slot_take(struct rn_quic *q) {
  if (q->conn_free == UINT32_MAX && q->conn_fresh == q->lim.conns &&
      !rn_list_empty(&q->lingering)) {
    q->stats.linger_cut++;
    conn_free(RN_LIST_ENTRY(q->lingering.next, struct rn_quic_conn, linger_node));
  }
  uint32_t slot = q->conn_free;
  struct rn_quic_conn *c;
  if (slot != UINT32_MAX) {
    c = &q->conns[slot];
    q->conn_free = c->free_next;
  } else if (q->conn_fresh < q->lim.conns) {
    slot = q->conn_fresh++;
    c = &q->conns[slot];
    c->gen = 0;
  } else {
    return NULL;
  }
  uint32_t gen = (c->gen + 1) & rn_cid_gen_mask(&q->cid_cfg);
  *c = (struct rn_quic_conn){ .q = q, .slot = slot, .gen = gen, .pace_at_ns = UINT64_MAX };
  rn_quic_conn_own(c, &q->ev->stream, q->app);
  c->born_ns = c->heard_ns = clock_ns(q);
  c->oldest_epoch = (uint32_t)q->stats.key_epoch;
  q->prefix_of[slot] = NO_PREFIX;
  rn_list_init(&c->dirty_node);
  rn_list_init(&c->linger_node);
  rn_list_init(&c->sign_node);
  rn_list_init(&c->ready);
  rn_list_init(&c->blocked);
  rn_list_init(&c->starved);
  rn_list_init(&c->paced);
  rn_list_init(&c->owing);
  rn_list_init(&c->streams);
  rn_list_init(&c->credit_node);
  rn_list_init(&c->seg_waiting);
  rn_list_init(&c->queue_node);
  rn_list_init(&c->opening_node);
  overdue_init(c);
  heavy_conn_init(c);
  rn_list_init(&c->flights);
  rn_list_init(&c->complete);
  rn_list_init(&c->early_pieces);
  rn_timer_init(&c->timer, conn_on_timer);
  conn_mem_init(c);
  q->stats.conns++;
  return c;
}

static void slot_give(struct rn_quic_conn *c) {
  struct rn_quic *q = c->q;
  c->free_next = q->conn_free;
  q->conn_free = c->slot;
  q->stats.conns--;
}

struct rn_quic_conn *conn_find(struct rn_quic *q, uint32_t slot, uint32_t gen) {
  if (slot >= q->conn_fresh)
    return NULL;
  struct rn_quic_conn *c = &q->conns[slot];
  return c->state != CONN_FREE && c->gen == gen ? c : NULL;
}

void conn_new_cid(struct rn_quic *q, uint32_t slot, uint32_t gen, ngtcp2_cid *out) {
  uint8_t rnd[6];
  q->rand(q->rand_ctx, rnd, sizeof(rnd));
  if (q->cid_cfg.clear_id != 0)
    epochs_serial(q, rnd);
  memset(out, 0, sizeof(*out)); /* pack.c would take old bytes of the stack for a pointer */
  out->datalen = RN_CID_BYTES;
  rn_cid_make(q->cid, slot, gen, rnd, out->data);
}

/* ---- birth ---- */

static void fill_settings(struct rn_quic *q, ngtcp2_settings *s) {
  static const ngtcp2_cc_algo cc[] = {
    [RN_QUIC_CC_CUBIC] = NGTCP2_CC_ALGO_CUBIC,
    [RN_QUIC_CC_NEWRENO] = NGTCP2_CC_ALGO_RENO,
    [RN_QUIC_CC_BBR] = NGTCP2_CC_ALGO_BBR,
  };
  const struct rn_quic_config *cfg = &q->cfg;
  ngtcp2_settings_default(s);
  s->cc_algo = cc[cfg->cc];
  s->initial_ts = clock_ns(q);
  s->initial_rtt = cfg->initial_rtt_ns != 0 ? cfg->initial_rtt_ns : DEFAULT_RTT_NS;
  s->handshake_timeout = cfg->handshake_timeout_ns;
  s->max_tx_udp_payload_size = cfg->max_udp_payload;
  s->glitch_ratelim_burst = GLITCHES;
  s->glitch_ratelim_rate = GLITCHES_PER_S;
  s->no_pmtud = !cfg->pmtud;
  s->rand_ctx.native_handle = q;
}

static void fill_params(const struct rn_quic_config *cfg, bool server, const struct rn_path *path,
                        ngtcp2_transport_params *p) {
  ngtcp2_transport_params_default(p);
  p->initial_max_data = cfg->conn_window;
  const uint64_t most = pace_window(cfg, cfg->stream_window), first = cfg->first_stream_window;
  p->initial_max_stream_data_bidi_local = first != 0 && first < most ? first : most;
  p->initial_max_stream_data_bidi_remote = p->initial_max_stream_data_bidi_local;
  /* A server that we dial may open no streams. */
  p->initial_max_streams_bidi = server ? cfg->max_streams_bidi : 0;
  p->max_idle_timeout = cfg->idle_timeout_ns;
  p->max_ack_delay = cfg->max_ack_delay_ns;
  p->active_connection_id_limit = CIDS_OF_PEER;
  p->max_udp_payload_size = mtu_receivable(cfg, path);
}

/* TLS, keep-alive, timer and lists: the same for both roles. */
static int conn_start(struct rn_quic_conn *c, const struct rn_path *path, struct rn_quic_tls *tls,
                      const char *server_name) {
  struct rn_quic *q = c->q;
  conn_ng(c)->crypto.decrypt_buf = (ngtcp2_vec){ q->plain, RN_QUIC_PLAIN_BYTES };
  int err = rn_tls_conn_init(&c->tls, tls, q->aead, conn_ng(c), c->server, server_name);
  if (err != RN_OK)
    return err;
  struct native_path np;
  path_to_native(path, &np);
  path_adopt(c, &np.path);
  rn_quic_conn_keep_alive(c, q->cfg.keep_alive_ns);
  conn_set_state(c, EV_OPEN);
  conn_mark_dirty(c);
  return RN_OK;
}

/* Frees a connection that failed while it was being set up. */
static void unmake(struct rn_quic_conn *c) {
  rn_tls_conn_fini(&c->tls);
  ngtcp2_conn_del(conn_ng(c));
  c->ng_held = NULL;
  c->q->prefix_of[c->slot] = NO_PREFIX;
  if (c->q->qlog.conn == c) /* the next connection is logged instead */
    c->q->qlog.conn = NULL;
  slot_give(c);
}

int conn_accept(struct rn_quic *q, const ngtcp2_pkt_hd *hd, enum token_verdict token,
                const ngtcp2_cid *odcid, const struct rn_path *path, struct rn_quic_conn **out) {
  struct rn_quic_conn *c = slot_take(q);
  if (c == NULL)
    return RN_ERR_LIMIT;
  c->server = true;
  c->prefix = q->prefix_of[c->slot] = admit_prefix(q, &path->remote);
  ngtcp2_settings settings;
  ngtcp2_transport_params params;
  fill_settings(q, &settings);
  fill_params(&q->cfg, true, path, &params);
  ngtcp2_cid scid;
  conn_new_cid(q, c->slot, c->gen, &scid);
  params.stateless_reset_token_present = 1;
  params.original_dcid_present = 1;
  params.original_dcid = hd->dcid;
  if (token == TOKEN_RETRY) {
    params.original_dcid = *odcid;
    params.retry_scid_present = 1;
    params.retry_scid = hd->dcid;
  }
  /* An address token spares the client a Retry, but the address may be another client's by now. So
   * ngtcp2 is not told of the token. It then sends at most three times the bytes that it received
   * (RFC 9000 section 8.1), until the handshake shows that the client is there. */
  if (token == TOKEN_RETRY) {
    settings.token = hd->token;
    settings.tokenlen = hd->tokenlen;
    settings.token_type = NGTCP2_TOKEN_TYPE_RETRY;
  }
  qlog_offer(c, path, &settings);
  struct native_path np;
  path_to_native(path, &np);
  int err = rn_cid_reset_token(q->cid, scid.data, scid.datalen, params.stateless_reset_token);
  if (err != RN_OK)
    goto fail;
  err = RN_ERR_LIMIT;
  if (ngtcp2_conn_server_new(&c->ng_held, &hd->scid, &scid, &np.path, hd->version, &q->cb_server,
                             &settings, &params, &c->mem, c) != 0)
    goto fail;
  err = conn_start(c, path, q->tls, NULL);
  if (err == RN_OK && q->cfg.accept_blocks)
    err = rn_tls_allow_blocks(&c->tls);
  if (err != RN_OK)
    goto fail;
  if (q->cfg.early_data)
    rn_tls_early_allow(&c->tls, token == TOKEN_RETRY || token == TOKEN_ADDRESS);
  c->client_dcid = hd->dcid;
  c->client_addr = path->remote;
  err = rn_cidmap_put(q->initials, hd->dcid.data, hd->dcid.datalen, &path->remote, c->slot);
  c->in_initials = err == RN_OK;
  c->half_open = true;
  rn_list_push_back(&q->opening, &c->opening_node);
  rn_share_add(q->opening_share, c->prefix, 1);
  rn_share_add(q->conn_share, c->prefix, 1);
  q->stats.half_open++;
  q->stats.conns_accepted++;
  *out = c;
  return RN_OK;

fail:
  unmake(c);
  return err;
}

int rn_quic_connect(struct rn_quic *q, uint64_t now_ns, const struct rn_path *path,
                    const char *server_name, struct rn_quic_conn **out) {
  return rn_quic_connect_tls(q, now_ns, path, server_name, NULL, out);
}

int rn_quic_connect_tls(struct rn_quic *q, uint64_t now_ns, const struct rn_path *path,
                        const char *server_name, struct rn_quic_tls *tls,
                        struct rn_quic_conn **out) {
  const struct rn_quic_dial dial = { .path = path, .server_name = server_name, .tls = tls };
  return rn_quic_connect_with(q, now_ns, &dial, out);
}

int rn_quic_connect_with(struct rn_quic *q, uint64_t now_ns, const struct rn_quic_dial *dial,
                         struct rn_quic_conn **out) {
  const struct rn_path *path = dial->path;
  rn_wheel_set_now(q->wheel, now_ns);
  if (path->remote.family != 4 && path->remote.family != 6)
    return RN_ERR_INVAL;
  struct rn_quic_conn *c = slot_take(q);
  if (c == NULL)
    return RN_ERR_LIMIT;
  ngtcp2_settings settings;
  ngtcp2_transport_params params;
  fill_settings(q, &settings);
  fill_params(&q->cfg, false, path, &params);
  if (dial->defers_idle)
    params.max_idle_timeout = LONG_IDLE_NS;
  if (dial->small_datagrams) {
    settings.no_pmtud = 1;
    params.max_udp_payload_size = NGTCP2_MAX_UDP_PAYLOAD_SIZE;
  }
  struct kept_token token;
  if (newtoken_take(q, &path->remote, &token)) {
    settings.token = token.bytes; /* ngtcp2 copies it */
    settings.tokenlen = token.len;
    settings.token_type = NGTCP2_TOKEN_TYPE_NEW_TOKEN;
  }
  ngtcp2_cid scid, dcid = { .datalen = RN_CID_BYTES };
  conn_new_cid(q, c->slot, c->gen, &scid);
  q->rand(q->rand_ctx, dcid.data, dcid.datalen);
  struct native_path np;
  path_to_native(path, &np);
  int err = RN_ERR_LIMIT;
  if (ngtcp2_conn_client_new(&c->ng_held, &dcid, &scid, &np.path, NGTCP2_PROTO_VER_V1,
                             &q->cb_client, &settings, &params, &c->mem, c) != 0)
    goto fail;
  err = conn_start(c, path, dial->tls != NULL ? dial->tls : q->client_tls, dial->server_name);
  if (err == RN_OK && dial->offer_blocks)
    err = rn_tls_allow_blocks(&c->tls);
  if (err != RN_OK)
    goto fail;
  rn_tls_resume(&c->tls, &path->remote, dial->server_name);
  q->stats.conns_dialled++;
  *out = c;
  return RN_OK;

fail:
  unmake(c);
  return err;
}

/* ---- between packets ---- */

static void left_half_open(struct rn_quic_conn *c) {
  struct rn_quic *q = c->q;
  if (c->half_open) {
    c->half_open = false;
    rn_list_remove(&c->opening_node);
    rn_share_give(q->opening_share, c->prefix, 1);
    q->stats.half_open--;
  }
  if (c->in_initials) {
    c->in_initials = false;
    rn_cidmap_del(q->initials, c->client_dcid.data, c->client_dcid.datalen, &c->client_addr);
  }
  signing_end(c);
}

void conn_note_reset_token(struct rn_quic_conn *c, const uint8_t token[16], bool active) {
  static const struct rn_addr anywhere;
  struct rn_quic *q = c->q;
  if (!active)
    rn_cidmap_del(q->reset_tokens, token, 16, &anywhere);
  else if (rn_cidmap_put(q->reset_tokens, token, 16, &anywhere, c->slot) != RN_OK)
    q->stats.reset_token_limit++;
}

static void forget_reset_tokens(struct rn_quic_conn *c) {
  ngtcp2_cid_token held[DCIDS_IN_USE];
  size_t n = ngtcp2_conn_get_active_dcid(conn_ng(c), NULL);
  if (n > DCIDS_IN_USE)
    return;
  ngtcp2_conn_get_active_dcid(conn_ng(c), held);
  for (size_t i = 0; i < n; i++) {
    if (held[i].token_present)
      conn_note_reset_token(c, held[i].token, false);
  }
}

static void become_ready(struct rn_quic_conn *c) {
  struct rn_quic *q = c->q;
  if (c->tls.early == RN_TLS_EARLY_REFUSED)
    early_take_back(c);
  c->ready_pending = false;
  admit_finished(c);
  left_half_open(c);
  conn_set_state(c, EV_READY);
  q->stats.conns_ready++;
  q->stats.conns_resumed += rn_tls_conn_resumed(&c->tls);
  if (c->server)
    newtoken_send(c);
  else
    liveness_dialled(c);
  q->ev->conn_ready(q->app, c);
  if (lifetime_begin(c))
    early_release(c);
  else
    rn_quic_conn_close(c, RN_QUIC_CERT_EXPIRED);
}

/* A client needs TLS only until it has a ticket. Many servers never send one. */
static void await_ticket(struct rn_quic_conn *c) {
  const uint64_t now_ns = clock_ns(c->q);
  if (c->ticket_by_ns == 0)
    c->ticket_by_ns = now_ns + TICKET_WAIT_NS;
  if (!rn_tls_keep_ticket(&c->tls, now_ns - c->born_ns) && now_ns < c->ticket_by_ns)
    return;
  c->ticket_by_ns = 0;
  rn_tls_conn_release(&c->tls);
}

/* A lost packet of the handshake ends slow start at a threshold of two packets, and a long link
 * then stays nearly empty for many seconds. As in TCP after a lost SYN (RFC 5681 section 3.1), only
 * the window stays reduced. */
static void resume_slow_start(ngtcp2_conn *ng) {
  if (ng != NULL && ng->cc_algo != NGTCP2_CC_ALGO_BBR)
    ng->cstat.ssthresh = UINT64_MAX;
}

void conn_settle(struct rn_quic_conn *c) {
  if (!conn_has_state(c))
    return;
  if (c->half_open)
    early_count(c);
  if (c->tls.sign_wanted) {
    signing_begin(c);
    if (!conn_has_state(c))
      return;
  }
  if (c->ready_pending)
    become_ready(c);
  if (c->confirmed_pending) {
    c->confirmed_pending = false;
    c->confirmed = true;
    resume_slow_start(conn_ng(c));
    rn_tls_conn_confirmed(&c->tls);
  }
  if (c->tls.wants_ticket && c->confirmed)
    await_ticket(c);
  if (c->close_wanted) {
    conn_close_now(c, true, c->close_code);
    return;
  }
  if (c->no_memory) {
    conn_fail(c, NGTCP2_ERR_NOMEM);
    return;
  }
  stream_unblock(c);
}

/* ---- end ---- */

#define CLOSE_BYTES_MAX 1280u /* a handshake's close datagram is padded to 1,200 */

/* The close datagram is written while ngtcp2 still has its keys; it is sent, and repeated, by
 * tx. */
static void write_close(struct rn_quic_conn *c, const ngtcp2_ccerr *ccerr) {
  struct rn_quic *q = c->q;
  uint8_t bytes[CLOSE_BYTES_MAX];
  ngtcp2_pkt_info pi;
  size_t room = q->cfg.max_udp_payload < sizeof(bytes) ? q->cfg.max_udp_payload : sizeof(bytes);
  ngtcp2_ssize n =
      ngtcp2_conn_write_connection_close(conn_ng(c), NULL, &pi, bytes, room, ccerr, clock_ns(q));
  if (n <= 0 || (c->close_pkt = seg_keep(q, c->slot, bytes, (size_t)n)) == NULL)
    return;
  c->close_send = true;
  conn_mark_dirty(c);
}

static void count_close(struct rn_quic *q, const struct rn_quic_close *why) {
  uint64_t *const by_kind[] = {
    [RN_QUIC_CLOSE_IDLE] = &q->stats.closed_idle,
    [RN_QUIC_CLOSE_HANDSHAKE] = &q->stats.closed_handshake,
    [RN_QUIC_CLOSE_LOCAL] = &q->stats.closed_local,
    [RN_QUIC_CLOSE_PEER] = &q->stats.closed_peer,
    [RN_QUIC_CLOSE_RESET] = &q->stats.closed_reset,
  };
  ++*by_kind[why->kind];
  q->stats.conns_closed++;
}

/* The longest time that an ended connection keeps its slot. A peer that acknowledges slowly could
 * make 3 PTO as long as it likes. Later packets are answered with a stateless reset (RFC 9000
 * section 10.2). */
#define LINGER_MAX_NS UINT64_C(5000000000)

/* Tells the application, then gives back everything but the slot, which stays for 3 PTO. */
static void conn_end(struct rn_quic_conn *c, enum conn_event ev, const struct rn_quic_close *why) {
  struct rn_quic *q = c->q;
  uint64_t pto_ns = 0;
  if (conn_has_state(c)) { /* NULL when rn_quic_fini ends a packed connection */
    pto_ns = ngtcp2_conn_get_pto(conn_ng(c));
    forget_reset_tokens(c);
  }
  left_half_open(c);
  if (c->server)
    rn_share_give(q->conn_share, c->prefix, 1);
  q->prefix_of[c->slot] = NO_PREFIX;
  conn_set_state(c, ev);
  count_close(q, why);
  if (c->server && why->kind == RN_QUIC_CLOSE_HANDSHAKE)
    admit_failed(q);
  ngtcp2_conn *ng = conn_ng(c);
  c->ng_held = NULL;
  q->stats.packed -= c->packed != NULL;
  c->packed = NULL; /* conn_mem_release frees it */
  rn_list_remove(&c->credit_node);
  c->untaken_id =
      why->names_untaken ? (int64_t)ngtcp2_min(why->untaken_id, (uint64_t)INT64_MAX) : INT64_MAX;
  while (!rn_list_empty(&c->streams))
    stream_free(RN_LIST_ENTRY(c->streams.next, struct rn_quic_stream, conn_node));
  brief_end(c);
  heavy_conn_end(c);
  q->ev->conn_closed(q->app, c, why);
  rn_tls_conn_fini(&c->tls);
  ngtcp2_conn_del(ng);
  conn_mem_release(c);
  qlog_ended(c, why);
  if (c->state == CONN_FREE) {
    conn_leave_queue(c);
    rn_wheel_cancel(q->wheel, &c->timer);
    slot_give(c);
    return;
  }
  rn_list_push_back(&q->lingering, &c->linger_node);
  const uint64_t linger_ns = 3 * pto_ns < LINGER_MAX_NS ? 3 * pto_ns : LINGER_MAX_NS;
  rn_wheel_set(q->wheel, &c->timer, clock_ns(q) + linger_ns);
}

void conn_close_now(struct rn_quic_conn *c, bool app, uint64_t code) {
  ngtcp2_ccerr ccerr;
  if (app)
    ngtcp2_ccerr_set_application_error(&ccerr, code, NULL, 0);
  else
    ngtcp2_ccerr_set_transport_error(&ccerr, code, NULL, 0);
  liveness_close_reason(c, &ccerr);
  write_close(c, &ccerr);
  struct rn_quic_close why = { .kind = c->got_reset ? RN_QUIC_CLOSE_RESET : RN_QUIC_CLOSE_LOCAL,
                               .app = app,
                               .code = code,
                               .pool = c->close_pool };
  conn_end(c, EV_CLOSE, &why);
}

static void closed_by_peer(struct rn_quic_conn *c) {
  const ngtcp2_ccerr *e = ngtcp2_conn_get_ccerr(conn_ng(c));
  struct rn_quic_close why = {
    .kind = c->got_reset ? RN_QUIC_CLOSE_RESET : RN_QUIC_CLOSE_PEER,
    .app = e->type == NGTCP2_CCERR_TYPE_APPLICATION,
    .code = e->error_code,
  };
  liveness_read_close(c, e, &why);
  conn_end(c, EV_DRAIN, &why);
}

void conn_fail(struct rn_quic_conn *c, int liberr) {
  struct rn_quic *q = c->q;
  bool was_ready = c->state == CONN_READY;
  ngtcp2_ccerr ccerr;
  /* Not a TLS alert: that would tell an honest client to give up. */
  if (c->tls.early == RN_TLS_EARLY_REPLAYED) {
    early_count(c);
    conn_refuse(c);
    return;
  }
  switch (liberr) {
  case NGTCP2_ERR_DRAINING:
    closed_by_peer(c);
    return;
  case NGTCP2_ERR_IDLE_CLOSE: {
    struct rn_quic_close why = { .kind = was_ready ? RN_QUIC_CLOSE_IDLE : RN_QUIC_CLOSE_HANDSHAKE };
    conn_end(c, EV_FREE, &why);
    return;
  }
  case NGTCP2_ERR_DROP_CONN:
    conn_end(c, EV_FREE, &(struct rn_quic_close){ .kind = RN_QUIC_CLOSE_HANDSHAKE });
    return;
  case NGTCP2_ERR_CRYPTO:
    ngtcp2_ccerr_set_tls_alert(&ccerr, ngtcp2_conn_get_tls_alert(conn_ng(c)), NULL, 0);
    break;
  default:
    liveness_close_error(c, liberr, &ccerr);
    if (liberr != NGTCP2_ERR_HANDSHAKE_TIMEOUT && liberr != NGTCP2_ERR_NOMEM)
      q->stats.protocol_errors++;
    break;
  }
  write_close(c, &ccerr);
  struct rn_quic_close why = {
    .kind = was_ready ? RN_QUIC_CLOSE_LOCAL : RN_QUIC_CLOSE_HANDSHAKE,
    /* The wire has no code for a handshake that took too long. */
    .code = liberr == NGTCP2_ERR_HANDSHAKE_TIMEOUT ? 0 : ccerr.error_code,
  };
  if (why.code == NGTCP2_INTERNAL_ERROR)
    why.library_error = liberr;
  conn_end(c, EV_CLOSE, &why);
}

void conn_refuse(struct rn_quic_conn *c) {
  ngtcp2_ccerr ccerr;
  ngtcp2_ccerr_set_transport_error(&ccerr, NGTCP2_CONNECTION_REFUSED, NULL, 0);
  write_close(c, &ccerr);
  struct rn_quic_close why = { .kind = RN_QUIC_CLOSE_HANDSHAKE, .code = NGTCP2_CONNECTION_REFUSED };
  conn_end(c, EV_CLOSE, &why);
}

static void take_down(struct rn_quic_conn *c, void *arg) {
  (void)arg;
  struct rn_quic_close why = { .kind = RN_QUIC_CLOSE_LOCAL, .code = NGTCP2_INTERNAL_ERROR };
  conn_end(c, EV_FREE, &why);
}

void conn_abandon(struct rn_quic_conn *c) {
  c->q->stats.assertions++;
  /* If this fails too, the state of the endpoint is unknown: the process has to end. */
  RN_ASSERT(conn_has_state(c) && contain_run(c, take_down, NULL));
}

void conn_free(struct rn_quic_conn *c) {
  struct rn_quic *q = c->q;
  if (conn_is_alive(c)) {
    struct rn_quic_close why = { .kind = RN_QUIC_CLOSE_LOCAL };
    conn_end(c, EV_FREE, &why);
    return;
  }
  if (c->close_pkt != NULL)
    seg_give(q, c->slot, c->close_pkt);
  c->close_pkt = NULL;
  rn_list_remove(&c->linger_node);
  conn_leave_queue(c);
  rn_wheel_cancel(q->wheel, &c->timer);
  conn_set_state(c, EV_FREE);
  slot_give(c);
}

void conn_rx_closed(struct rn_quic_conn *c) {
  c->q->stats.drop_closed++;
  if (c->state == CONN_CLOSING && c->close_pkt != NULL &&
      (c->close_rx++ & CLOSE_REPEAT_MASK) == 0) {
    c->close_send = true;
    conn_mark_dirty(c);
  }
}

/* ---- for the application ---- */

void rn_quic_conn_close(struct rn_quic_conn *c, uint64_t code) {
  if (!conn_is_alive(c))
    return;
  c->close_wanted = true;
  c->close_code = code;
  conn_mark_dirty(c);
}

int rn_quic_conn_update_keys(struct rn_quic_conn *c, uint64_t now_ns) {
  if (c->state != CONN_READY || !c->confirmed || !conn_awake(c) ||
      ngtcp2_conn_initiate_key_update(conn_ng(c), now_ns) != 0)
    return RN_ERR_STATE;
  c->steady = false;
  conn_mark_dirty(c);
  return RN_OK;
}

uint64_t rn_quic_conn_streams_left(const struct rn_quic_conn *c) {
  if (c->fast != NULL)
    return c->server ? 0 : c->fast->streams.max - c->fast->streams.used;
  if (c->packed != NULL)
    return packed_streams_left(c);
  return c->state == CONN_READY ? ngtcp2_conn_get_streams_bidi_left(conn_ng(c)) : 0;
}

uint32_t rn_quic_conn_idx(const struct rn_quic_conn *c) { return c->slot; }
uint32_t rn_quic_conn_stream_count(const struct rn_quic_conn *c) {
  return (uint32_t)conn_streams(c);
}

struct rn_identity *rn_quic_conn_peer(const struct rn_quic_conn *c) { return c->tls.peer; }
bool rn_quic_conn_has_blocks(const struct rn_quic_conn *c) { return c->tls.blocks; }
bool rn_quic_conn_has_claims(const struct rn_quic_conn *c) { return c->tls.peer_has_claims; }
bool rn_quic_conn_has_marks(const struct rn_quic_conn *c) { return c->tls.peer_has_marks; }
bool rn_quic_conn_is_server(const struct rn_quic_conn *c) { return c->server; }
bool rn_quic_conn_is_ready(const struct rn_quic_conn *c) {
  /* Stream events of the datagram that completes the handshake come before conn_ready. */
  return (c->state == CONN_READY || (c->state == CONN_HANDSHAKE && c->ready_pending)) &&
         !c->close_wanted;
}
bool rn_quic_conn_awaits_ticket(const struct rn_quic_conn *c) { return c->tls.wants_ticket; }
bool rn_quic_conn_is_resumed(const struct rn_quic_conn *c) { return rn_tls_conn_resumed(&c->tls); }
bool rn_quic_conn_is_confirmed(const struct rn_quic_conn *c) { return c->confirmed; }
void rn_quic_conn_set_user(struct rn_quic_conn *c, void *user) { c->user = user; }
void *rn_quic_conn_user(const struct rn_quic_conn *c) { return c->user; }
void rn_quic_conn_own(struct rn_quic_conn *c, const struct rn_quic_stream_events *ev, void *owner) {
  c->stream_ev = ev;
  c->stream_owner = owner;
}
struct rn_quic *rn_quic_conn_endpoint(const struct rn_quic_conn *c) { return c->q; }

void rn_quic_conn_keep_alive(struct rn_quic_conn *c, uint64_t interval_ns) {
  c->keep_alive_ns = interval_ns;
  if (c->fast != NULL)
    fast_watch(c);
  else if (conn_is_alive(c) && conn_awake(c))
    ngtcp2_conn_set_keep_alive_timeout(conn_ng(c), interval_ns != 0 ? interval_ns : UINT64_MAX);
}

bool conn_info(const struct rn_quic_conn *c, ngtcp2_conn_info *out) {
  if (c->fast != NULL)
    fast_info(c, out);
  else if (c->packed != NULL)
    *out = *packed_info(c);
  else if (conn_has_state(c))
    ngtcp2_conn_get_conn_info(conn_ng(c), out);
  return conn_is_alive(c);
}

uint64_t rn_quic_conn_heard_ns(const struct rn_quic_conn *c) { return c->heard_ns; }

uint64_t rn_quic_conn_rtt_ns(const struct rn_quic_conn *c) {
  ngtcp2_conn_info info;
  if (c->fast != NULL)
    return c->fast->rtt_ns;
  if (!conn_info(c, &info))
    return 0;
  return info.min_rtt == UINT64_MAX ? 0 : info.smoothed_rtt;
}
