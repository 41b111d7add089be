/* client/directors.c */
#include "client/directors.h"

#include <string.h>

#include "client/calls.h"
#include "cluster/balance/worker_set.h"
#include "util/err.h"

#define NS_PER_MS  UINT64_C(1000000)
#define SILENCE_NS (1000 * NS_PER_MS) /* without the option silence_ms */
/* Between two lists. Clients ask at different times, so a new director fills up slowly. */
#define ASK_LEAST_NS (30000 * NS_PER_MS)
#define ASK_MOST_NS  (90000 * NS_PER_MS)
#define ANSWER_NS    (10000 * NS_PER_MS)
#define RETRY_NS     (1000 * NS_PER_MS) /* the first rn_directors.retry_ns */
#define SHUN_NS      (2000 * NS_PER_MS) /* a server that was left is not the next spare */
/* A program that makes one call and ends, or sleeps for long, never finishes a second handshake.
 * So that begins only when the client has run for DIAL_NS since a pause of AWAY_NS. */
#define DIAL_NS  (100 * NS_PER_MS)
#define AWAY_NS  (2000 * NS_PER_MS)
#define ALONE_NS (20 * NS_PER_MS) /* and three round trips: the named servers are dialled alone */
#define CERT_NS  (30000 * NS_PER_MS) /* after a TLS alert, which the server may log */

static uint64_t now_of(const struct rn_directors *s) {
  return rn_quic_now(rn_client_quic(s->cl->io));
}

static struct rn_wheel *wheel_of(const struct rn_directors *s) {
  return rn_quic_wheel(rn_client_quic(s->cl->io));
}

/* The timer only wakes the client: rn_directors_step does the work. */
static void on_alarm(struct rn_timer *t) {
  RN_LIST_ENTRY(t, struct rn_directors, alarm)->alarm_ns = 0;
}

/* True if at_ns has come. Else there will be a step by then. */
static bool is_due(struct rn_directors *s, uint64_t at_ns) {
  if (now_of(s) >= at_ns)
    return true;
  if (at_ns != UINT64_MAX && (s->alarm_ns == 0 || at_ns < s->alarm_ns)) {
    s->alarm_ns = at_ns;
    rn_wheel_set(wheel_of(s), &s->alarm, at_ns);
  }
  return false;
}

/* ---- the list ---- */

/* Rendezvous hashing: a director that comes or goes moves only its own part of the clients. */
static uint64_t rank_new(const struct rn_directors *s, const struct rn_listed_director *d) {
  uint8_t both[sizeof(s->id) + sizeof(d->addr)];
  memcpy(both, &s->id, sizeof(s->id));
  memcpy(both + sizeof(s->id), &d->addr, sizeof(d->addr));
  const uint64_t near = d->zone.len > 0 && rn_bal_key(d->zone.p, d->zone.len) == s->zone;
  return d->draining ? 0 : near << 63 | rn_bal_key((const char *)both, sizeof(both)) >> 1 | 1;
}

/* The place of an address in the list; their count if it is not listed. */
static uint32_t place_of(const struct rn_directors *s, const struct rn_addr *addr) {
  uint32_t at = 0;
  while (at < s->listed.count && !rn_addr_eq(&s->addrs[at], addr))
    at++;
  return at;
}

static uint64_t rank_at(const struct rn_directors *s, const struct rn_addr *addr) {
  const uint32_t at = place_of(s, addr);
  return at < s->listed.count ? s->ranks[at] : 0;
}

static void add_listed(struct rn_directors *s, const struct rn_listed_director *d) {
  const uint64_t rank = rank_new(s, d);
  uint32_t at = s->listed.count++;
  for (; at > 0 && s->ranks[at - 1] < rank; at--) {
    s->addrs[at] = s->addrs[at - 1];
    s->ranks[at] = s->ranks[at - 1];
  }
  s->addrs[at] = d->addr;
  s->ranks[at] = rank;
}

/* A director that answers at another address than its own is behind a balancer or a NAT. Then the
 * listed addresses are not meant for this client. */
static void take_list(struct rn_directors *s, const struct rn_listed_director *list,
                      uint32_t count) {
  const struct rn_found *at = &s->used.dialler->used;
  if (list[0].draining && s->listed.count > count) /* it has just started, or has left */
    return;
  s->listed.count = 0;
  s->alone = RN_ALONE_INDIRECT;
  if (!s->takes_any && !rn_addr_eq(&list[0].addr, &at->addr))
    return;
  s->alone = RN_ALONE_ONLY_ONE;
  s->own = list[0].addr;
  s->listed.target_idx = at->target_idx;
  /* The loopback addresses of another machine are not ours. */
  for (uint32_t i = 0; i < count; i++)
    if (rn_addr_is_loopback(&at->addr) || !rn_addr_is_loopback(&list[i].addr))
      add_listed(s, &list[i]);
  s->is_new = true;
  s->may_move = now_of(s) >= s->settled_ns;
}

bool rn_directors_has_others(const struct rn_directors *s) {
  return s->cl->target_count > 1 || s->listed.count > 1 ||
         (s->listed.count == 1 && !rn_addr_eq(&s->addrs[0], &s->own));
}

bool rn_directors_stand_in(const struct rn_directors *s) {
  return s->deserts || rn_directors_has_others(s);
}

static void shun(struct rn_directors *s, const struct rn_addr *addr) {
  s->shunned[s->shunned_count++ % RN_DIRECTORS_SHUNNED] =
      (struct rn_shunned){ *addr, now_of(s) + SHUN_NS };
}

/* The two families of one name are taken for one server. */
static bool is_in_use(const struct rn_directors *s, const struct rn_found *at) {
  const struct rn_dialler *d = s->used.dialler;
  return d->conn != NULL &&
         (rn_addr_eq(&at->addr, &d->used.addr) || rn_addr_eq(&at->addr, &s->own) ||
          (!at->unnamed && !d->used.unnamed && at->target_idx == d->used.target_idx &&
           at->addr.family != d->used.addr.family));
}

/* rn_lookup_more.skips */
static bool is_no_spare(const void *self, const struct rn_found *at) {
  const struct rn_directors *s = self;
  for (uint32_t i = 0; i < RN_DIRECTORS_SHUNNED; i++)
    if (rn_addr_eq(&s->shunned[i].addr, &at->addr) && now_of(s) < s->shunned[i].until_ns)
      return true;
  const uint32_t place = place_of(s, &at->addr);
  return is_in_use(s, at) || (place < s->listed.count && s->ranks[place] == 0 && !s->urgent);
}

/* ---- rpcnet.directors ---- */

/* When the director in use is asked again. */
static uint64_t next_ask_ns(struct rn_directors *s) {
  const uint64_t pause_ns = s->retry_ns;
  s->retry_ns = 2 * pause_ns < ASK_LEAST_NS ? 2 * pause_ns : 0;
  return now_of(s) + (pause_ns != 0
                          ? pause_ns
                          : ASK_LEAST_NS + rn_rng_below(&s->spare.rng, ASK_MOST_NS - ASK_LEAST_NS));
}

/* A list that is missing something comes sooner, and then less and less often. */
static void ask_soon(struct rn_directors *s) {
  if (s->used.ask_ns == UINT64_MAX || s->used.ask_ns <= now_of(s) + RETRY_NS)
    return;
  s->retry_ns = RETRY_NS;
  s->used.ask_ns = next_ask_ns(s);
}

static void on_answer(void *user, struct rn_rpc_client_call *call, const struct rn_rpc_result *r) {
  struct rn_standing *st = user;
  struct rn_directors *s = st->of;
  struct rn_listed_director list[RN_DIRECTOR_LIST_MAX];
  uint32_t count = 0;
  (void)call;
  st->call = NULL;
  if (r->err == RN_ERR_CANCEL || st->dialler->conn == NULL ||
      st->connection != st->dialler->connections)
    return;
  const int32_t code = r->err == RN_ERR_REFUSED
                           ? rn_answer_error_code(r->status, r->error, r->error_bytes)
                           : RPCNET_CODE_OK;
  const bool listed =
      r->err == RN_OK && rn_director_list_get(r->data, r->len, list, &count) == RN_OK;
  const bool never = (listed && count == 0) || code == RPCNET_CODE_UNIMPLEMENTED ||
                     code == RPCNET_CODE_PERMISSION_DENIED;
  const bool good =
      count > 0 ? !list[0].draining : code != RPCNET_CODE_UNAVAILABLE && !st->dialler->used.unnamed;
  st->is = good ? RN_STANDING_GOOD : RN_STANDING_BAD;
  if (st != &s->used)
    return;
  if (count > 0)
    take_list(s, list, count);
  else if (never)
    s->alone = RN_ALONE_NO_LIST;
  else /* an error says too little to leave a server that takes calls */
    st->is = RN_STANDING_UNKNOWN;
  if (!good && !s->answered) /* the director may have just started */
    s->retry_ns = RETRY_NS;
  s->answered = true;
  st->ask_ns = never ? UINT64_MAX : next_ask_ns(s);
}

static void stop_asking(struct rn_standing *st) {
  if (st->call != NULL)
    rn_rpc_client_cancel(st->call);
}

/* True if the dialler has a new connection. A server without rpcnet/1 is not asked: it lacks the
 * method, and a director of that age might forward the call. */
static bool follow(struct rn_directors *s, struct rn_standing *st) {
  const struct rn_dialler *d = st->dialler;
  if (d->conn == NULL)
    stop_asking(st);
  if (d->conn == NULL || st->connection == d->connections)
    return false;
  stop_asking(st);
  const bool asks = s->asks && rn_quic_conn_has_blocks(d->conn);
  st->connection = d->connections;
  st->ask_ns = asks ? 0 : UINT64_MAX;
  if (st == &s->used && s->asks)
    s->alone = asks ? RN_ALONE_UNASKED : RN_ALONE_NO_LIST;
  st->is = asks ? RN_STANDING_UNKNOWN : d->used.unnamed ? RN_STANDING_BAD : RN_STANDING_GOOD;
  return true;
}

static bool ask(struct rn_directors *s, struct rn_standing *st) {
  if (st->call != NULL || st->dialler->state != RN_DIALLER_READY || !is_due(s, st->ask_ns))
    return false;
  if (rn_rpc_client_call(rn_client_rpc(s->cl->io), st->dialler->conn, RN_DIRECTOR_LIST_METHOD, "",
                         0, ANSWER_NS, on_answer, st, &st->call) != RN_OK)
    return false;
  st->ask_ns = UINT64_MAX;
  return true;
}

/* ---- the spare ---- */

bool rn_directors_has_spare(const struct rn_directors *s) {
  return s->spare.state == RN_DIALLER_READY && s->spared.connection == s->spare.connections &&
         s->spared.is == RN_STANDING_GOOD && rn_quic_conn_is_ready(s->spare.conn);
}

/* Whether the list has a better spare than the present one. */
static bool is_outranked(const struct rn_directors *s) {
  for (uint32_t i = 0; i < s->listed.count; i++)
    if (!is_no_spare(s, &(struct rn_found){ .addr = s->addrs[i], .unnamed = true }))
      return s->ranks[i] > rank_at(s, &s->spare.used.addr);
  return false;
}

/* Closes a spare connection that is of no use. */
static bool judge_spare(struct rn_directors *s) {
  struct rn_dialler *spare = &s->spare;
  if (spare->conn == NULL)
    return false;
  const bool is_new = s->is_new && !s->urgent;
  s->is_new = false;
  const bool failed = s->spared.is == RN_STANDING_BAD || rn_dialler_is_silent(spare);
  const bool gone = spare->used.unnamed && is_new && rank_at(s, &spare->used.addr) == 0;
  if (!failed && !gone && !is_in_use(s, &spare->used) && !(is_new && is_outranked(s)))
    return false;
  if (failed)
    shun(s, &spare->used.addr);
  s->spare_connected = failed;
  stop_asking(&s->spared);
  rn_dialler_drop(spare, failed);
  return true;
}

/* Whether calls wait, and the client's own dialler is in trouble. */
static bool is_urgent(struct rn_directors *s) {
  const struct rn_dialler *d = s->used.dialler;
  if (d->conn != NULL)
    return d->state == RN_DIALLER_DOUBTED && d->pings > 1;
  if (s->listed.count == 0 || (s->cl->cluster == NULL && !rn_peer_is_wanted(&s->cl->server)))
    return false;
  return s->urgent || d->state == RN_DIALLER_PAUSED ||
         (d->state != RN_DIALLER_IDLE && is_due(s, d->round_ns + ALONE_NS + 3 * d->trip_ns));
}

static bool keep_spare(struct rn_directors *s) {
  const struct rn_dialler *d = s->used.dialler;
  struct rn_dialler *spare = &s->spare;
  const bool was_urgent = s->urgent;
  bool any = judge_spare(s);
  if (spare->conn == NULL && s->spare_connected)
    ask_soon(s);
  s->spare_connected = spare->conn != NULL;
  if (s->spare_connected)
    spare->trouble[0] = '\0';
  s->urgent = is_urgent(s);
  spare->choosy = !s->urgent;
  if (s->urgent && !was_urgent)
    rn_dialler_hurry(spare);
  if (spare->state == RN_DIALLER_PAUSED && spare->hopeless) {
    spare->hopeless = false;
    s->dial_ns = now_of(s) + CERT_NS;
  }
  if (d->state == RN_DIALLER_DOUBTED && s->probed_ns != d->doubted_ns) {
    s->probed_ns = d->doubted_ns;
    any |= rn_dialler_doubt(spare);
  }
  if (spare->state == RN_DIALLER_IDLE &&
      (s->urgent || (d->conn != NULL && is_due(s, s->dial_ns)))) {
    s->is_new = false;
    (void)rn_dialler_get(spare);
    any = true;
  }
  rn_dialler_suspect(spare);
  return ask(s, &s->spared) || any;
}

/* ---- moves ---- */

/* Idempotent calls do not wait for a silent server. The others may still get their answers. */
static void recall(struct rn_directors *s, struct rn_quic_conn *silent) {
  rn_calls_repeat(s->cl, silent);
  if (s->cl->server.sent == 0)
    rn_left_close(&s->used.dialler->left, silent);
}

static bool take_spare(struct rn_directors *s, bool failed) {
  struct rn_dialler *d = s->used.dialler;
  const struct rn_addr before = d->used.addr;
  if (!rn_dialler_take_over(d, &s->spare))
    return false;
  if (failed) {
    shun(s, &before);
    s->retry_ns = RETRY_NS;
  }
  d->impatient = true;
  s->moves++;
  s->spare_connected = s->may_move = false;
  s->settled_ns = now_of(s) + ASK_LEAST_NS;
  return true;
}

static bool leave_silent(struct rn_directors *s) {
  struct rn_dialler *d = s->used.dialler;
  struct rn_quic_conn *silent = d->conn;
  const bool answers =
      rn_directors_has_spare(s) && rn_quic_conn_heard_ns(s->spare.conn) >= d->doubted_ns;
  if (answers ? !take_spare(s, true)
              : !s->deserts || rn_directors_has_others(s) || !rn_dialler_desert(d))
    return false;
  recall(s, silent);
  return true;
}

static bool move(struct rn_directors *s) {
  const struct rn_dialler *d = s->used.dialler;
  if (d->state == RN_DIALLER_DOUBTED)
    return rn_dialler_is_silent(d) && leave_silent(s);
  if (!rn_directors_has_spare(s))
    return false;
  if (d->conn == NULL)
    return !rn_peer_has_early(&s->cl->server) && take_spare(s, true);
  /* Streams may keep the old connection for long. Room is kept for moves that cannot wait. */
  if (d->left.count >= RN_LEFT_CONNS / 2 || is_in_use(s, &s->spare.used))
    return false;
  if (s->used.is == RN_STANDING_BAD)
    return take_spare(s, true);
  if (!s->may_move)
    return false;
  s->may_move = false;
  return rank_at(s, &s->spare.used.addr) > rank_at(s, &s->own) && take_spare(s, false);
}

/* ---- for the library ---- */

static void follow_used(struct rn_directors *s) {
  const struct rn_dialler *d = s->used.dialler;
  if (follow(s, &s->used)) {
    s->own = d->used.addr;
    s->dial_ns = now_of(s) + DIAL_NS;
    s->answered = false;
  } else if (s->connected && d->conn == NULL) {
    shun(s, &d->used.addr);
  }
  s->connected = d->conn != NULL;
}

bool rn_directors_step(struct rn_directors *s) {
  if (!s->active)
    return false;
  struct rn_dialler *d = s->used.dialler;
  const bool others = rn_directors_has_others(s),
             spares = others || s->spare.state != RN_DIALLER_IDLE;
  bool any = spares && rn_dialler_look(&s->spare);
  follow_used(s);
  rn_dialler_set_silence(d, rn_directors_stand_in(s) ? s->silence_ns : 0);
  if (spares) {
    (void)follow(s, &s->spared);
    any |= others ? keep_spare(s) : judge_spare(s);
  }
  if (move(s)) {
    follow_used(s);
    any = true;
  }
  if (rn_directors_has_spare(s) && s->used.is == RN_STANDING_GOOD && s->retry_ns != 0) {
    s->retry_ns = 0;
    s->used.ask_ns = s->used.ask_ns != UINT64_MAX ? next_ask_ns(s) : UINT64_MAX;
  }
  /* The calls that have waited for the handshake go first. */
  if (rn_list_empty(&s->cl->server.queued) || now_of(s) >= d->ready_ns + DIAL_NS)
    any |= ask(s, &s->used);
  return any;
}

void rn_directors_on_pause(struct rn_directors *s, uint64_t away_ns) {
  const uint64_t at_ns = rn_client_now() + DIAL_NS;
  if (away_ns >= AWAY_NS && s->dial_ns < at_ns)
    s->dial_ns = at_ns;
}

void rn_directors_init(struct rn_directors *s, struct rpcnet_client *cl, const char *zone) {
  const struct rpcnet_client_options *o = &cl->options;
  struct rn_dialler *d = &cl->server.dialler;
  const bool local = cl->target_count == 1 && strcmp(cl->targets[0].name, "localhost") == 0;
  s->cl = cl;
  s->takes_any = o->directors == RPCNET_DIRECTORS_ALL;
  s->asks = s->takes_any || (o->directors == RPCNET_DIRECTORS_AUTO && !local);
  s->alone = s->asks ? RN_ALONE_UNASKED : RN_ALONE_NOT_ASKING;
  s->deserts = o->silence_ms != 0;
  s->active = s->asks || s->deserts || cl->target_count > 1;
  s->silence_ns = s->deserts ? o->silence_ms * NS_PER_MS : SILENCE_NS;
  s->zone = zone != NULL && zone[0] != '\0' ? rn_bal_key(zone, strlen(zone)) : 0;
  s->listed = (struct rn_lookup_more){ .addrs = s->addrs, .skips = is_no_spare, .ctx = s };
  s->used = (struct rn_standing){ .of = s, .dialler = d };
  s->spared = (struct rn_standing){ .of = s, .dialler = &s->spare };
  rn_dialler_init_spare(&s->spare, d, &s->listed);
  rn_dialler_set_silence(&s->spare, s->silence_ns);
  s->id = rn_rng_below(&s->spare.rng, UINT64_MAX);
  rn_timer_init(&s->alarm, on_alarm);
}

void rn_directors_fini(struct rn_directors *s) {
  rn_wheel_cancel(wheel_of(s), &s->alarm);
  stop_asking(&s->used);
  stop_asking(&s->spared);
  rn_dialler_fini(&s->spare);
}
