/* lib/rpc/forward/forward_try.c: tries workers, one after another or two at a time, until one
 * answers. */
#include "config/config.h"
#include "rpc/clear.h"
#include "rpc/forward/forward_priv.h"
#include "util/err.h"
#include "wire/rpc.h"

#include <string.h>

#define REFUSALS_MOST 16u /* by workers that cannot serve the method; then the client gets one */
#define LOSSES_MOST   2u  /* a call may be what ends its applications */

/* ---- state ---- */

#define NOT_ALLOWED 0xff
static const uint8_t try_next[TRY_STATE_COUNT][TRY_EV_COUNT] = {
  /* PICKED, OPENED, SPENT, ENDED */
  [TRY_NONE] = { TRY_WAITING, NOT_ALLOWED, NOT_ALLOWED, NOT_ALLOWED },
  [TRY_WAITING] = { NOT_ALLOWED, TRY_OPEN, NOT_ALLOWED, TRY_NONE },
  [TRY_OPEN] = { NOT_ALLOWED, NOT_ALLOWED, TRY_SPENT, TRY_NONE },
  [TRY_SPENT] = { NOT_ALLOWED, NOT_ALLOWED, NOT_ALLOWED, TRY_NONE },
};

static void try_set_state(struct fwd_try *t, enum try_event ev) {
  uint8_t next = try_next[t->state][ev];
  RN_ASSERT(next != NOT_ALLOWED);
  t->state = next;
}

bool try_is_live(const struct fwd_try *t) { return t->state != TRY_NONE; }

static struct fwd_try *other_of(struct fwd_try *t) {
  struct fwd_call *k = t->call;
  return t == &k->tries[0] ? &k->tries[1] : &k->tries[0];
}

/* ---- begin ---- */

static void waits_no_longer(struct fwd_try *t) {
  if (t->waits)
    rn_share_give(t->call->f->wait_share, t->call->holder, 1);
  t->waits = false;
}

static int open_stream(struct fwd_try *t, struct rn_quic_conn *c) {
  int err = rn_quic_stream_open(c, &t->s);
  if (err != RN_OK)
    return err;
  t->blocks = rn_quic_conn_has_blocks(c);
  if (!t->blocks) /* such a worker cannot prove that a call has not run */
    t->call->keep &= t->call->repeats;
  rn_quic_stream_set_user(t->s, t);
  rn_quic_stream_paid_by(t->s, rn_quic_stream_conn(t->call->client));
  rn_pool_stream_opened(c);
  try_set_state(t, TRY_EV_OPENED);
  t->begun_ns = forward_now(t->call->f);
  return RN_OK;
}

/* A call that has waited has its stream, or err says why not. */
static void opened(struct fwd_try *t, int err) {
  struct fwd_call *k = t->call;
  if (call_has_expired(k)) { /* its timer is due; a Rust worker would run the call */
    try_end(t, RN_FORWARD_DROPPED);
    end_failed(k, WHY_EXPIRED);
    return;
  }
  if (err == RN_ERR_LIMIT)
    try_failed(t, RN_FORWARD_DROPPED, WHY_OVERLOAD);
  else if (err != RN_OK)
    try_failed(t, RN_FORWARD_UNREACHED, WHY_NO_WORKER);
  if (err != RN_OK)
    return;
  pump_to_worker(t);
  pump_settle(k);
  call_arm(k);
}

static void connected(struct rn_pool_waiter *w, int err, struct rn_quic_conn *c) {
  struct fwd_try *t = RN_LIST_ENTRY(w, struct fwd_try, w);
  waits_no_longer(t);
  opened(t, err == RN_OK && !call_has_expired(t->call) ? open_stream(t, c) : err);
}

static size_t copy_head(const struct fwd_buf *b, uint8_t head[HEAD_BYTES]) {
  size_t at = 0;
  for (const struct fwd_chunk *c = b->head; c != NULL && at < HEAD_BYTES; c = c->next) {
    const size_t n = c->len < HEAD_BYTES - at ? c->len : HEAD_BYTES - at;
    memcpy(head + at, c->bytes, n);
    at += n;
  }
  return at;
}

struct rn_forward_question try_question(struct fwd_call *k, const struct fwd_first *first,
                                        uint8_t head[HEAD_BYTES]) {
  const bool unary = k->kind == RN_HANDLER_UNARY;
  const size_t len = first != NULL ? first->len : copy_head(&k->req, head);
  const uint8_t *bytes = first != NULL ? first->bytes : head;
  return (struct rn_forward_question){ .route = k->route,
                                       .client = k->client,
                                       .head = bytes,
                                       .head_bytes = len,
                                       .context = first != NULL ? first->context : NULL,
                                       .memo = &k->memo,
                                       .kind = (enum rn_handler_kind)k->kind,
                                       .method = (const char *)bytes + (unary ? 16 : 4),
                                       .method_bytes =
                                           (uint16_t)rn_wire_u32(bytes + (unary ? 8 : 0)),
                                       .tried = k->tried,
                                       .tried_count = k->tried_count,
                                       .is_first = k->last == NULL,
                                       .watched = k->watched };
}

int try_pick(struct fwd_call *k, const struct fwd_first *first, struct rn_dispatch_choice *c) {
  struct rn_forward *f = k->f;
  uint8_t head[HEAD_BYTES];
  struct rn_forward_question q = try_question(k, first, head);
  q.choice = c;
  return f->ops->pick(f->ctx, &q, &f->picked, &f->picked_addr);
}

/* *count: as in struct rn_dispatch_choice. */
static __attribute__((noinline)) int pick_as_job(struct fwd_call *k, const struct fwd_first *first,
                                                 uint32_t *count) {
  struct rn_dispatch_choice c;
  queue_make_job(k, first);
  k->f->first = first;
  const int err = rn_dispatch_choose(k->f->dispatch, &k->job, &c);
  k->f->first = NULL;
  *count = c.count;
  return err;
}

static bool has_tries(const struct fwd_call *k) {
  return k->tried_count < k->route->tries ||
         (k->tried_count < RN_FORWARD_TRIES_MAX &&
          k->tried_count - __builtin_popcount(k->excused) < k->route->tries);
}

/* t goes to the worker just picked. */
static inline void take_picked(struct fwd_call *k, struct fwd_try *t, uint32_t count) {
  struct rn_forward *f = k->f;
  k->tried[k->tried_count++] = f->picked;
  rn_clear(t, sizeof(*t));
  t->call = k;
  t->worker = f->picked;
  t->count = count;
  t->addr = f->picked_addr;
  t->begun_ns = forward_now(f);
  k->last = t;
  rn_pool_waiter_init(&t->w, connected);
  try_set_state(t, TRY_EV_PICKED);
  f->ops->begun(f->ctx, t->worker);
}

/* Opens a stream to the worker, or waits for a connection. */
static int reach(struct fwd_try *t, const struct rn_addr *addr) {
  struct rn_forward *f = t->call->f;
  struct rn_quic_conn *c;
  int err = rn_pool_get(f->pool, addr, &t->w, &c);
  if (err == RN_ERR_AGAIN) {
    f->stats.waits++;
    t->waits = rn_share_take(f->wait_share, t->call->holder, 1);
    return t->waits ? RN_OK : RN_ERR_LIMIT; /* try_end ends the wait */
  }
  return err == RN_OK ? open_stream(t, c) : err;
}

int try_begin(struct fwd_call *k, struct fwd_try *t, const struct fwd_first *first) {
  struct rn_forward *f = k->f;
  int err = RN_ERR_NOENT;
  while (has_tries(k)) {
    const bool is_plain =
        !k->is_job && rn_dispatch_is_idle(f->dispatch) && k->route->cfg->max_per_worker == 0;
    uint32_t count = RN_PLACES_NONE;
    const int picked = is_plain ? try_pick(k, first, NULL) : pick_as_job(k, first, &count);
    if (picked != RN_OK)
      return picked == RN_ERR_AGAIN ? picked : err;
    take_picked(k, t, count);
    err = reach(t, &t->addr);
    if (err == RN_OK) {
      call_arm(k);
      return RN_OK;
    }
    f->stats.unreached++;
    err = err == RN_ERR_AGAIN ? RN_ERR_LIMIT : err; /* the connection allows no more streams */
    try_end(t, err == RN_ERR_LIMIT ? RN_FORWARD_DROPPED : RN_FORWARD_UNREACHED);
  }
  return err;
}

void try_start(struct fwd_call *k, const struct rn_dispatch_choice *c) {
  struct fwd_try *t = &k->tries[0];
  take_picked(k, t, c->count);
  /* The place is reserved for the connection of the claim. */
  int err = c->post != NULL ? open_stream(t, rn_quic_stream_conn(c->post->claim)) : RN_ERR_AGAIN;
  if (err != RN_OK)
    err = reach(t, &t->addr);
  if (err != RN_OK || t->state == TRY_OPEN)
    opened(t, err);
}

/* ---- end ---- */

/* Detaches the stream. The call may be gone before the stream has ended: later bytes are dropped,
 * and for the pool the stream is no longer in use. The client may be gone, too: bytes that the
 * worker has not acknowledged count against the worker's connection from now on. */
static void detach_stream(struct fwd_try *t) {
  if (t->s == NULL)
    return;
  rn_quic_stream_paid_by(t->s, rn_quic_stream_conn(t->s));
  rn_quic_stream_set_user(t->s, NULL);
  rn_pool_stream_closed(rn_quic_stream_conn(t->s));
  t->s = NULL;
}

static void give_up_stream(struct fwd_try *t, enum rn_forward_outcome how) {
  if (how != RN_FORWARD_ANSWERED && how != RN_FORWARD_TURNED_BACK) {
    rn_quic_stream_reset(t->s, 0);
    rn_quic_stream_stop(t->s, 0);
    return;
  }
  /* As the published client does once it has read the answer. */
  bool all = t->sent == t->call->req.end;
  if (!t->fin_sent && (!all || rn_quic_stream_write(t->s, NULL, 0, true) != RN_OK))
    rn_quic_stream_reset(t->s, 0);
}

void try_end(struct fwd_try *t, enum rn_forward_outcome how) {
  struct rn_forward *f = t->call->f;
  if (t->state == TRY_WAITING)
    rn_pool_unwait(f->pool, &t->w);
  waits_no_longer(t);
  if (t->s != NULL)
    give_up_stream(t, how);
  detach_stream(t);
  try_set_state(t, TRY_EV_ENDED);
  t->call->may_have_run |= t->sent > 0 && !t->call->reading.refused;
  f->stats.broken += how == RN_FORWARD_BROKEN;
  f->stats.late += how == RN_FORWARD_LATE;
  if (t->count != RN_PLACES_NONE)
    rn_dispatch_give(f->dispatch, t->count);
  f->ops->ended(f->ctx, t->worker, how, t->latency_ns);
}

void try_spent(struct fwd_try *t) {
  detach_stream(t);
  try_set_state(t, TRY_EV_SPENT);
}

void try_lost(struct fwd_try *t) {
  detach_stream(t);
  try_failed(t, RN_FORWARD_BROKEN, WHY_BROKEN);
}

void try_wins(struct fwd_try *t) {
  struct fwd_call *k = t->call;
  struct rn_forward *f = k->f;
  struct fwd_try *other = other_of(t);
  k->from = t;
  k->keep = false;
  t->closed |= t->sent == 0; /* it answers what it was never asked */
  context_drop(k);
  t->latency_ns = forward_now(f) - t->begun_ns;
  if (try_is_live(other)) {
    f->stats.hedge_wins += t->begun_ns > other->begun_ns;
    try_end(other, RN_FORWARD_DROPPED);
  }
  if (!buf_empty(&k->req) && k->req.tail != &k->small) /* it holds buffers */
    pump_settle(k);
}

/* ---- retries ---- */

/* Whether another worker can be tried: the request is kept from its start, no answer has begun, and
 * the route allows more tries. */
static bool can_repeat(const struct fwd_call *k) {
  return k->from == NULL && k->req.base == 0 && has_tries(k) && !call_has_expired(k);
}

static bool allowed(const struct fwd_call *k) {
  struct rn_forward *f = k->f;
  if (f->ops->may_retry(f->ctx, k->route))
    return true;
  f->stats.retry_refused++;
  return false;
}

/* If nothing was sent, no worker has started on the call, and another try adds no load: no budget
 * needed. */
static bool may_repeat(const struct fwd_call *k, bool was_sent) {
  return can_repeat(k) && (!was_sent || (k->keep && k->repeats && allowed(k)));
}

void try_failed(struct fwd_try *t, enum rn_forward_outcome how, enum fwd_why why) {
  struct fwd_call *k = t->call;
  struct rn_forward *f = k->f;
  bool was_sent = t->state != TRY_WAITING;
  f->stats.unreached += !was_sent;
  try_end(t, how);
  if (k->from != NULL && k->from != t) /* the other try is answering */
    return;
  if (k->from == NULL && try_is_live(other_of(t)))
    return;
  if (!may_repeat(k, was_sent)) {
    end_by_worker(k, why);
    return;
  }
  f->stats.retries++;
  buf_trim(f, &k->status, NULL, k->status.end);
  int err = try_begin(k, t, NULL);
  if (err == RN_ERR_AGAIN) {
    queue_wait(k);
    return;
  }
  if (err != RN_OK) {
    end_failed(k, err == RN_ERR_LIMIT ? WHY_OVERLOAD : why);
    return;
  }
  pump_to_worker(t);
  pump_settle(k);
}

void try_rejected(struct fwd_try *t) {
  struct fwd_call *k = t->call;
  try_end(t, RN_FORWARD_DROPPED);
  if (k->from == t || (k->from == NULL && !try_is_live(other_of(t))))
    end_by_worker(k, WHY_RESET);
}

/* ---- calls that a worker has not served ---- */

/* Removes entries of k->tried, a bit for each. */
static void untry(struct fwd_call *k, uint32_t entries) {
  uint32_t count = 0, excused = 0;
  for (uint32_t i = 0; i < k->tried_count; i++) {
    if ((entries >> i & 1) != 0)
      continue;
    excused |= ((uint32_t)k->excused >> i & 1) << count;
    k->tried[count++] = k->tried[i];
  }
  k->tried_count = (uint8_t)count;
  k->excused = (uint8_t)excused;
}

void try_forgive(struct fwd_call *k) { untry(k, k->excused); }

/* Whether the call may go on. One that has not run spends neither a try nor the retry budget. */
static bool is_excused(struct fwd_try *t, enum fwd_excuse excuse) {
  struct fwd_call *k = t->call;
  const struct rn_forward *f = k->f;
  uint32_t entry = 0;
  if (!k->keep || call_has_expired(k))
    return false;
  if (excuse == EXCUSE_UNABLE ? k->refusals++ == REFUSALS_MOST
                              : !k->reading.refused && k->losses++ == LOSSES_MOST)
    return false;
  if (excuse == EXCUSE_LOST && !allowed(k))
    return false;
  for (uint32_t i = 0; i < k->tried_count; i++)
    entry |= (uint32_t)(k->tried[i] == t->worker) << i;
  if (excuse == EXCUSE_UNABLE)
    k->excused |= (uint8_t)entry;
  else /* the worker may soon have a place, or a new application */
    untry(k, entry);
  if (k->tried_count == RN_FORWARD_TRIES_MAX) /* the balancer remembers what the first one lacks */
    untry(k, k->excused & (0u - k->excused));
  queue_make_job(k, NULL);
  rn_dispatch_refused(f->dispatch, &k->job, f->ops->key_of(f->ctx, t->worker),
                      excuse != EXCUSE_UNABLE);
  return true;
}

/* Begins the next try of an excused call, and returns as try_begin. The worker that has sent the
 * call back may soon have a place. So others that cannot be reached must not use up its tries. */
static int begin_or_wait(struct fwd_call *k, struct fwd_try *t, enum fwd_excuse excuse) {
  const uint32_t before = k->tried_count;
  const int err = try_begin(k, t, NULL);
  if (err == RN_OK || err == RN_ERR_AGAIN || excuse == EXCUSE_UNABLE || k->tried_count == before)
    return err;
  untry(k, UINT32_MAX << before);
  return RN_ERR_AGAIN;
}

bool try_elsewhere(struct fwd_try *t, enum fwd_excuse excuse,
                   const struct rn_forward_reply *reply) {
  struct fwd_call *k = t->call;
  struct rn_forward *f = k->f;
  struct fwd_try *other = other_of(t);
  int err = RN_OK;
  if (try_is_live(other)) {
    k->alone |= excuse == EXCUSE_FULL; /* workers are too busy for hedges */
  } else {
    err = is_excused(t, excuse) ? begin_or_wait(k, other, excuse) : RN_ERR_NOENT;
    if (err != RN_OK && err != RN_ERR_AGAIN)
      return false;
    f->stats.retries += excuse != EXCUSE_FULL || !k->reading.refused;
  }
  if (reply != NULL && f->ops->replied != NULL)
    (void)f->ops->replied(f->ctx, t->worker, reply);
  try_end(t, excuse == EXCUSE_FULL ? RN_FORWARD_TURNED_BACK : RN_FORWARD_ANSWERED);
  k->reading = (struct fwd_reading){ 0 };
  k->is_error = false;
  if (err == RN_ERR_AGAIN) {
    queue_wait(k);
    return true;
  }
  pump_to_worker(other);
  pump_settle(k);
  call_arm(k);
  return true;
}

/* ---- slow workers ---- */

static uint64_t waited_from_ns(const struct fwd_call *k, const struct fwd_try *t) {
  return rn_wheel_since(k->f->wheel, t->begun_ns > k->asked_ns ? t->begun_ns : k->asked_ns);
}

/* The only live try, which may get a hedge; NULL: there are two, or none. */
static const struct fwd_try *alone(const struct fwd_call *k) {
  const struct fwd_try *a = &k->tries[0], *b = &k->tries[1];
  if (try_is_live(a) == try_is_live(b))
    return NULL;
  return try_is_live(a) ? a : b;
}

/* While the client is still sending its request, the worker is not late. */
static bool may_look(const struct fwd_call *k) {
  return k->repeats && !k->alone && k->keep && can_repeat(k) && call_is_asked(k);
}

static uint64_t hedge_at_ns(const struct fwd_call *k) {
  const struct fwd_try *t = alone(k);
  if (k->route->hedge_ns == 0 || t == NULL || !may_look(k))
    return UINT64_MAX;
  return waited_from_ns(k, t) + k->route->hedge_ns;
}

static uint64_t late_at_ns(const struct fwd_call *k, const struct fwd_try *t) {
  if (k->route->cfg->try_timeout_ns == 0 || !try_is_live(t) || !may_look(k))
    return UINT64_MAX;
  return waited_from_ns(k, t) + k->route->cfg->try_timeout_ns;
}

uint64_t try_look_ns(const struct fwd_call *k) {
  if (!k->repeats)
    return UINT64_MAX;
  uint64_t at = hedge_at_ns(k);
  for (uint32_t i = 0; i < TRIES_AT_ONCE; i++) {
    uint64_t late = late_at_ns(k, &k->tries[i]);
    at = late < at ? late : at;
  }
  return at;
}

/* Begins a second try beside `slow`. False: that is not possible, and is not attempted again. */
static bool begin_hedge(struct fwd_call *k, struct fwd_try *slow) {
  struct fwd_try *t = other_of(slow);
  k->alone = (slow->state != TRY_WAITING && !allowed(k)) || try_begin(k, t, NULL) != RN_OK;
  if (k->alone)
    return false;
  pump_to_worker(t);
  pump_settle(k);
  return true;
}

/* Replaces a late try with a try at another worker. If there is no other worker, the late try goes
 * on. */
static void replace_late(struct fwd_try *t) {
  struct fwd_call *k = t->call;
  bool other = try_is_live(other_of(t));
  if (!other && !begin_hedge(k, t))
    return;
  k->f->stats.retries += !other;
  try_end(t, RN_FORWARD_LATE);
  pump_settle(k);
}

void try_look(struct fwd_call *k) {
  struct rn_forward *f = k->f;
  for (uint32_t i = 0; i < TRIES_AT_ONCE; i++) {
    if (late_at_ns(k, &k->tries[i]) <= forward_now(f)) {
      replace_late(&k->tries[i]);
      return;
    }
  }
  if (hedge_at_ns(k) <= forward_now(f))
    f->stats.hedges += begin_hedge(k, &k->tries[alone(k) != &k->tries[0]]);
}
