/* lib/rpc/forward/pool_conn.c: the life of a pooled connection. */
#include "quic/aging/lifetime.h"
#include "rpc/forward/pool_priv.h"
#include "util/err.h"

#define DEFAULT_NAME  "localhost"
#define CLOSE_CODE    0 /* NO_ERROR */
#define CONFIRM_NS    UINT64_C(20000000)
#define DIAL_EVERY_NS UINT64_C(1000000)
/* A peer that ends connections sooner gets a back-off, like one that cannot be dialled. */
#define SHORT_LIFE_NS UINT64_C(1000000000)

/* ---- state ---- */

#define NOT_ALLOWED 0xff
static const uint8_t link_next[LINK_STATE_COUNT][LINK_EV_COUNT] = {
  [LINK_DIALLING] = { LINK_READY, NOT_ALLOWED, LINK_CLOSING },
  [LINK_READY] = { NOT_ALLOWED, LINK_LEFT, LINK_CLOSING },
  [LINK_LEFT] = { NOT_ALLOWED, NOT_ALLOWED, LINK_CLOSING },
  [LINK_CLOSING] = { NOT_ALLOWED, NOT_ALLOWED, NOT_ALLOWED },
};

static void link_set_state(struct pool_link *l, enum link_event ev) {
  uint8_t next = link_next[l->state][ev];
  RN_ASSERT(next != NOT_ALLOWED);
  l->state = next;
}

bool link_is_usable(const struct pool_link *l) {
  return l->state == LINK_READY && rn_quic_conn_is_ready(l->c) &&
         rn_quic_conn_streams_left(l->c) > 0;
}

static void set_idle(struct pool_link *l, bool idle) {
  struct rn_pool *p = l->pool;
  if (idle == !rn_list_empty(&l->idle_node))
    return;
  if (idle) {
    rn_list_push_back(&p->idle, &l->idle_node);
    p->stats.conns_idle++;
  } else {
    rn_list_remove(&l->idle_node);
    p->stats.conns_idle--;
  }
}

/* Detaches l from its peer, and from the counts of connections in use. A connection that has
 * lasted ends the peer's series of failures. */
static void link_detach(struct pool_link *l) {
  struct rn_pool *p = l->pool;
  struct pool_peer *peer = l->peer;
  rn_wheel_cancel(p->wheel, &l->timer);
  if (peer == NULL)
    return;
  set_idle(l, false);
  if (l->state == LINK_DIALLING) {
    vet_end(l);
    peer->dialling--;
    p->stats.conns_dialling--;
  } else {
    p->stats.conns_ready--;
    if (pool_now(p) - l->ready_ns >= SHORT_LIFE_NS)
      peer->failures = 0;
  }
  peer->link_count--;
  if (peer->last == l)
    peer->last = NULL;
  rn_list_remove(&l->peer_node);
  l->peer = NULL;
}

void link_close(struct pool_link *l) {
  link_detach(l);
  link_set_state(l, LINK_EV_CLOSE);
  l->pool->closing++;
  rn_quic_conn_close(l->c, CLOSE_CODE);
}

/* ---- failures ---- */

static void back_off(struct rn_pool *p, struct pool_peer *peer) {
  uint64_t wait_ns = p->cfg.backoff_first_ns;
  for (uint32_t i = 0; i < peer->failures && wait_ns < p->cfg.backoff_most_ns; i++)
    wait_ns *= 2;
  if (wait_ns > p->cfg.backoff_most_ns)
    wait_ns = p->cfg.backoff_most_ns;
  peer->failures++;
  peer->retry_ns = pool_now(p) + wait_ns;
}

/* Whether the peer has a connection, ready or being dialled, that can still serve its waiters. */
static bool has_links(const struct pool_peer *peer) { return peer->link_count > 0; }

static void dial_failed(struct rn_pool *p, struct pool_peer *peer, int err) {
  p->stats.dial_failures++;
  back_off(p, peer);
  if (!has_links(peer))
    peer_fail(p, peer, err);
  else
    peer_settle(p, peer);
}

/* ---- numbers ---- */

/* The number of a lost connection is used again. So its successor reaches the same lcore of the
 * peer, and not the lcore that another connection reaches already. The peer must have fewer than 64
 * links. */
static uint8_t free_number(const struct pool_peer *peer) {
  uint64_t used = 0;
  for (const struct rn_list *n = peer->links.next; n != &peer->links; n = n->next)
    used |= UINT64_C(1) << RN_LIST_ENTRY(n, struct pool_link, peer_node)->nth;
  return (uint8_t)__builtin_ctzll(~used);
}

/* The connections with the lowest numbers are kept warm, because they reach different lcores. */
static bool lacks_warm(const struct rn_pool *p, const struct pool_peer *peer) {
  return peer->warm > 0 && peer->link_count < p->cfg.conns_per_peer &&
         free_number(peer) < peer->warm;
}

/* ---- dials ---- */

/* Warm peers and peers with waiters are dialled again. */
static void dial_again(struct rn_pool *p, struct pool_peer *peer) {
  peer->more |= !rn_list_empty(&peer->waiters);
  if (peer->more || lacks_warm(p, peer))
    peer_wants_dial(p, peer);
  peer_settle(p, peer);
}

static void link_on_timer(struct rn_timer *t);

static bool wants_dial(const struct rn_pool *p, const struct pool_peer *peer) {
  return lacks_warm(p, peer) ||
         (peer->more && peer->dialling == 0 && peer->link_count < p->cfg.conns_per_peer);
}

/* Takes an object for one more connection. If there is none, closes an idle connection.
 * RN_ERR_AGAIN: try again when that connection is gone; RN_ERR_LIMIT. */
static int take_room(struct rn_pool *p, struct pool_link **out) {
  bool full = rn_slab_free_count(p->links) == 0;
  if (full && p->closing > 0)
    return RN_ERR_AGAIN;
  if (full && !rn_list_empty(&p->idle)) {
    struct pool_link *oldest = RN_LIST_ENTRY(p->idle.next, struct pool_link, idle_node);
    struct pool_peer *owner = oldest->peer;
    p->stats.evicted++;
    link_close(oldest);
    peer_settle(p, owner);
    return RN_ERR_AGAIN;
  }
  *out = rn_slab_take(p->links);
  if (*out != NULL)
    return RN_OK;
  p->stats.conn_limit++;
  return RN_ERR_LIMIT;
}

static int pool_dial(struct rn_pool *p, struct pool_peer *peer, bool is_heir) {
  struct rn_path path = { .remote = peer->addr };
  struct pool_link *l;
  const uint8_t nth = is_heir ? peer->heir_nth : free_number(peer);
  const bool urgent = !rn_list_empty(&peer->waiters);
  int err = p->local != NULL ? p->local(p->ctx, &peer->addr, nth, urgent, &path.local) : RN_OK;
  if (err != RN_OK)
    return err == RN_ERR_AGAIN ? RN_ERR_AGAIN : RN_ERR_REFUSED;
  err = take_room(p, &l);
  if (err != RN_OK)
    return err;
  *l = (struct pool_link){ .pool = p, .peer = peer, .nth = nth, .is_heir = is_heir };
  const char *name = p->cfg.server_name != NULL ? p->cfg.server_name : DEFAULT_NAME;
  const struct rn_quic_dial dial = {
    &path, name, p->cfg.tls, p->cfg.offer_blocks, p->cfg.small_datagrams, p->cfg.defers_idle
  };
  err = rn_quic_connect_with(p->quic, pool_now(p), &dial, &l->c);
  if (err != RN_OK) {
    rn_slab_give(p->links, l);
    return err == RN_ERR_LIMIT ? RN_ERR_LIMIT : RN_ERR_REFUSED;
  }
  rn_list_init(&l->idle_node);
  rn_timer_init(&l->timer, link_on_timer);
  rn_list_push_back(&peer->links, &l->peer_node);
  rn_quic_conn_set_user(l->c, l);
  if (p->stream_ev != NULL)
    rn_quic_conn_own(l->c, p->stream_ev, p->stream_owner);
  rn_quic_conn_keep_alive(l->c, p->cfg.keep_alive_ns);
  const uint32_t doublings =
      peer->failures < p->cfg.dial_doublings ? peer->failures : p->cfg.dial_doublings;
  rn_wheel_set(p->wheel, &l->timer, pool_now(p) + (p->cfg.dial_timeout_ns << doublings));
  peer->link_count++;
  peer->dialling++;
  p->stats.conns++;
  p->stats.conns_dialling++;
  p->stats.dials++;
  return RN_OK;
}

static void dial_as_wanted(struct rn_pool *p, struct pool_peer *peer) {
  /* If this one fails, the outdated link serves on and asks again. */
  if (peer->wants_heir && peer->dialling == 0 && !peer_in_backoff(p, peer))
    (void)pool_dial(p, peer, true);
  peer->wants_heir = false;
  while (wants_dial(p, peer)) {
    if (peer_in_backoff(p, peer)) {
      if (peer->warm > 0)
        rn_wheel_set(p->wheel, &peer->timer, peer->retry_ns);
      if (!has_links(peer))
        peer_fail(p, peer, RN_ERR_REFUSED);
      return;
    }
    peer->more = false;
    int err = pool_dial(p, peer, false);
    if (err == RN_ERR_AGAIN) {
      /* To the end of the queue, so that a peer that does not answer delays no other peer. */
      peer->more = true;
      rn_list_push_back(&p->to_dial, &peer->dial_node);
      return;
    }
    if (err != RN_OK) {
      dial_failed(p, peer, err);
      dial_again(p, peer);
      return;
    }
  }
  peer->more = false;
}

/* One peer at a time: a dial costs as much as a hundred calls, and remote peers may cause many
 * dials. */
void pool_on_dial_timer(struct rn_timer *t) {
  struct rn_pool *p = RN_LIST_ENTRY(t, struct rn_pool, dial_timer);
  if (rn_list_empty(&p->to_dial))
    return;
  struct pool_peer *peer = RN_LIST_ENTRY(p->to_dial.next, struct pool_peer, dial_node);
  rn_list_remove(&peer->dial_node);
  dial_as_wanted(p, peer);
  peer_settle(p, peer);
  if (!rn_list_empty(&p->to_dial))
    rn_wheel_set(p->wheel, t, pool_now(p) + DIAL_EVERY_NS);
}

/* ---- events ---- */

struct rn_pool *rn_pool_of(const struct rn_quic_conn *c) {
  const struct pool_link *l = rn_quic_conn_user(c);
  return l != NULL ? l->pool : NULL;
}

/* While we stood still we sent no PING, so the peer had no reason to say anything. */
static uint64_t silent_since_ns(const struct pool_link *l) {
  const uint64_t heard_ns = rn_quic_conn_heard_ns(l->c);
  return rn_wheel_since(l->pool->wheel, heard_ns > l->woke_ns ? heard_ns : l->woke_ns);
}

static uint64_t silent_at_ns(const struct pool_link *l) {
  return silent_since_ns(l) + l->rest_ns + l->pool->cfg.silence_ns;
}

static bool is_watched(const struct pool_link *l) {
  return l->pool->cfg.silence_ns != 0 && l->rest_ns == 0;
}

static uint64_t look_at_ns(const struct pool_link *l) {
  const struct rn_pool_config *cfg = &l->pool->cfg;
  uint64_t at = pool_now(l->pool) + cfg->dial_timeout_ns; /* limits may change while it runs */
  if (cfg->idle_timeout_ns != 0 && l->used_ns + cfg->idle_timeout_ns < at)
    at = l->used_ns + cfg->idle_timeout_ns;
  if (cfg->silence_ns != 0 && silent_at_ns(l) < at)
    at = silent_at_ns(l);
  if (is_watched(l) && l->doubt.next_ns < at)
    at = l->doubt.next_ns;
  return at;
}

/* Lets a connection without streams wait longer for its PINGs. Only a stream shortens the wait
 * again, because its packets also set the connection's timer anew. */
static void link_rest(struct pool_link *l) {
  const struct rn_pool_config *cfg = &l->pool->cfg;
  uint64_t every_ns = l->pool->stats.conns_ready / RN_POOL_IDLE_PINGS * cfg->keep_alive_ns;
  if (every_ns > cfg->keep_alive_most_ns)
    every_ns = cfg->keep_alive_most_ns;
  if (every_ns <= cfg->keep_alive_ns + l->rest_ns)
    return;
  l->rest_ns = every_ns - cfg->keep_alive_ns;
  rn_quic_conn_keep_alive(l->c, every_ns);
}

__attribute__((noinline)) static void link_wake(struct pool_link *l) {
  l->rest_ns = 0;
  l->woke_ns = pool_now(l->pool);
  rn_quic_conn_keep_alive(l->c, l->pool->cfg.keep_alive_ns);
  if (l->state == LINK_READY)
    rn_wheel_set(l->pool->wheel, &l->timer, look_at_ns(l));
}

void link_give_up(struct pool_link *l, int err) {
  struct pool_peer *peer = l->peer;
  link_close(l);
  dial_failed(l->pool, peer, err);
  dial_again(l->pool, peer);
}

void rn_pool_conn_ready(struct rn_pool *p, struct rn_quic_conn *c) {
  struct pool_link *l = rn_quic_conn_user(c);
  if (l->state != LINK_DIALLING)
    return;
  if (p->cfg.cluster != NULL && p->cfg.cluster[0] != '\0' && rn_quic_conn_has_blocks(c)) {
    if (vet_begin(l) != RN_OK)
      link_give_up(l, RN_ERR_LIMIT);
  } else if (l->is_heir) { /* the peer may still refuse our certificate */
    l->ready_ns = pool_now(p);
    rn_wheel_set(p->wheel, &l->timer, l->ready_ns + CONFIRM_NS);
  } else {
    link_is_ready(l);
  }
}

static void ask_spread(const struct rn_pool *p, struct pool_peer *peer) {
  peer->spread = p->spread != NULL ? p->spread(p->ctx, &peer->addr) : 1;
}

static void retire_number(struct pool_peer *peer, uint8_t nth) {
  for (struct rn_list *n = peer->links.next; n != &peer->links; n = n->next) {
    struct pool_link *l = RN_LIST_ENTRY(n, struct pool_link, peer_node);
    if (l->nth == nth && l->state == LINK_READY) {
      rn_pool_retire(l->c);
      return;
    }
  }
}

void link_is_ready(struct pool_link *l) {
  struct rn_pool *p = l->pool;
  struct pool_peer *peer = l->peer;
  if (l->is_heir)
    retire_number(peer, l->nth);
  link_set_state(l, LINK_EV_READY);
  ask_spread(p, peer);
  peer->dialling--;
  p->stats.conns_dialling--;
  p->stats.conns_ready++;
  l->ready_ns = l->used_ns = pool_now(p);
  (void)rn_quic_doubt_watch(&l->doubt, l->c);
  set_idle(l, true);
  rn_wheel_set(p->wheel, &l->timer, look_at_ns(l));
  peer_serve(p, peer);
}

void rn_pool_conn_closed(struct rn_pool *p, struct rn_quic_conn *c) {
  struct pool_link *l = rn_quic_conn_user(c);
  struct pool_peer *peer = l->peer;
  bool was_ready = l->state == LINK_READY;
  uint64_t ready_ns = l->ready_ns;
  link_detach(l);
  RN_ASSERT(l->streams == 0);
  p->closing -= l->state == LINK_CLOSING;
  rn_slab_give(p->links, l);
  p->stats.conns--;
  rn_quic_conn_set_user(c, NULL);
  if (peer == NULL) /* we closed or left it */
    return;
  if (!was_ready) {
    dial_failed(p, peer, RN_ERR_REFUSED);
  } else {
    p->stats.lost++;
    if (pool_now(p) - ready_ns < SHORT_LIFE_NS)
      back_off(p, peer);
  }
  dial_again(p, peer);
}

void rn_pool_streams_available(struct rn_pool *p, struct rn_quic_conn *c) {
  struct pool_link *l = rn_quic_conn_user(c);
  if (l->peer != NULL)
    peer_serve(p, l->peer);
}

void rn_pool_stream_opened(struct rn_quic_conn *c) {
  struct pool_link *l = rn_quic_conn_user(c);
  if (l->streams++ == 0) {
    set_idle(l, false);
    if (l->rest_ns != 0)
      link_wake(l);
  }
  l->pool->stats.streams++;
}

void rn_pool_stream_closed(struct rn_quic_conn *c) {
  struct pool_link *l = rn_quic_conn_user(c);
  struct rn_pool *p = l->pool;
  RN_ASSERT(l->streams > 0);
  p->stats.streams--;
  if (--l->streams > 0)
    return;
  l->used_ns = pool_now(p);
  set_idle(l, l->state == LINK_READY);
}

/* ---- time ---- */

static void dial_too_late(struct rn_pool *p, struct pool_link *l) {
  p->stats.dial_timeouts++;
  link_give_up(l, RN_ERR_TIMEOUT);
}

/* Whether l can go because it has no streams. */
static bool is_spare(const struct rn_pool *p, const struct pool_link *l) {
  const struct pool_peer *peer = l->peer;
  if (l->streams > 0)
    return false;
  if (l->nth >= p->cfg.conns_per_peer) /* the limit was higher when l was dialled */
    return true;
  return p->cfg.idle_timeout_ns != 0 && pool_now(p) - l->used_ns >= p->cfg.idle_timeout_ns &&
         l->nth >= peer->warm && peer->link_count - peer->dialling > peer->warm;
}

static void look_at_left(struct rn_pool *p, struct pool_link *l) {
  const enum rn_quic_verdict verdict = rn_quic_doubt_watch(&l->doubt, l->c);
  struct rn_path path;
  rn_quic_conn_path(l->c, &path);
  if (verdict == RN_QUIC_HEARD && !l->is_retired)
    rn_pool_revive(p, &path.remote);
  else if (verdict >= RN_QUIC_SILENT)
    rn_quic_conn_tell_silent(l->c, verdict);
  const bool is_lost =
      !p->cfg.keeps_silent && p->cfg.silence_ns != 0 && pool_now(p) >= silent_at_ns(l);
  if (l->streams == 0 || is_lost)
    link_close(l);
  else
    rn_wheel_set(p->wheel, &l->timer, l->doubt.next_ns);
}

/* The peer is dialled again, from another port: only this flow may be dead. */
static void on_silence(struct rn_pool *p, struct pool_link *l) {
  struct pool_peer *peer = l->peer;
  p->stats.silent_closed++;
  link_detach(l);
  link_set_state(l, LINK_EV_LEAVE);
  back_off(p, peer);
  dial_again(p, peer);
  if (p->cfg.keeps_silent)
    look_at_left(p, l);
  else
    link_close(l);
}

void rn_pool_retire(struct rn_quic_conn *c) {
  struct pool_link *l = rn_quic_conn_user(c);
  struct pool_peer *peer = l->peer;
  if (l->state != LINK_READY)
    return;
  link_detach(l);
  link_set_state(l, LINK_EV_LEAVE);
  l->is_retired = true;
  rn_wheel_set(l->pool->wheel, &l->timer, pool_now(l->pool));
  if (pool_now(l->pool) - l->ready_ns < SHORT_LIFE_NS)
    back_off(l->pool, peer);
  dial_again(l->pool, peer);
}

static void look_at(struct rn_pool *p, struct pool_link *l) {
  const struct rn_pool_config *cfg = &p->cfg;
  struct pool_peer *peer = l->peer;
  if (cfg->silence_ns != 0 && pool_now(p) >= silent_at_ns(l)) {
    on_silence(p, l);
    return;
  }
  if (rn_quic_conn_peer_has_expired(l->c)) {
    rn_pool_retire(l->c);
    return;
  }
  if (is_spare(p, l)) {
    p->stats.idle_closed++;
    link_close(l);
    dial_again(p, peer);
    return;
  }
  if (peer->dialling == 0 && rn_quic_conn_is_outdated(l->c)) {
    peer->wants_heir = true;
    peer->heir_nth = l->nth;
    peer_wants_dial(p, peer);
  }
  if (is_watched(l))
    (void)rn_quic_doubt_watch(&l->doubt, l->c);
  if (l->streams == 0)
    link_rest(l);
  else
    ask_spread(p, peer); /* an lcore of the peer may have answered late */
  if (l->streams > 0 || cfg->idle_timeout_ns == 0 ||
      pool_now(p) - l->used_ns >= cfg->idle_timeout_ns)
    l->used_ns = pool_now(p); /* in use, or kept warm: check again a timeout later */
  rn_wheel_set(p->wheel, &l->timer, look_at_ns(l));
}

static void look_at_heir(struct rn_pool *p, struct pool_link *l) {
  if (rn_quic_conn_is_confirmed(l->c))
    link_is_ready(l);
  else if (pool_now(p) - l->ready_ns >= p->cfg.dial_timeout_ns)
    dial_too_late(p, l);
  else
    rn_wheel_set(p->wheel, &l->timer, pool_now(p) + CONFIRM_NS);
}

static void link_on_timer(struct rn_timer *t) {
  struct pool_link *l = RN_LIST_ENTRY(t, struct pool_link, timer);
  if (l->state == LINK_LEFT)
    look_at_left(l->pool, l);
  else if (l->state == LINK_READY)
    look_at(l->pool, l);
  else if (l->is_heir && l->ready_ns != 0)
    look_at_heir(l->pool, l);
  else if (!rn_wheel_excuse(l->pool->wheel, t, l->pool->cfg.dial_timeout_ns))
    dial_too_late(l->pool, l);
}

void peer_on_timer(struct rn_timer *t) {
  struct pool_peer *peer = RN_LIST_ENTRY(t, struct pool_peer, timer);
  peer_wants_dial(peer->pool, peer);
}
