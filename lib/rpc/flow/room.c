/* lib/rpc/flow/room.c: divides the memory for bodies, and lets large messages wait for it.
 *
 * Requests and answers wait in two lines. Each line may always have one message in memory, so
 * neither waits for the other. A message gets its whole block, and then needs nothing more to
 * finish. No connection is ended for the sake of a message that can wait.
 *
 * A line is served in order, but the last third of its memory is for connections that hold none.
 * Blocks of callers that have paused do not count against the other callers.
 * If a line stands because its memory is with callers that lag, the largest of them loses. */
#include "rpc/server_priv.h"
#include "util/layout.h"

#define LOOKED_AT          2048u /* calls of a line, for each choice */
#define EVICTED_AT_ONCE    256u
#define LEFT_TO_OTHER_KEYS 16u /* a key leaves this part of what it holds */

/* Limits, in sixteenths of the memory. */
enum {
  AMPLE_PARTS = 2,
  WINDOW_PARTS = 3, /* of the spare parts: the rest lets smaller messages pass the lines */
  SPARE_PARTS = 4,
  LAGGING_PARTS = 4, /* while a line stands */
  WAITING_PARTS = 5,
  LINE_PARTS = 6,
  BOTH_LINES_PARTS = 8,
  LARGE_PARTS = 13, /* with all else that is in use */
  ALL_PARTS = 14,
};

static size_t parts(const struct room *r, size_t count) { return r->bytes / 16 * count; }

static struct rn_list *line_of(struct room *r, enum body_use use) {
  return use == USE_INPUT ? &r->inputs : &r->answers;
}

static bool has_waiters(const struct room *r) {
  return !rn_list_empty(&r->inputs) || !rn_list_empty(&r->answers);
}

static void serve_soon(struct rn_rpc_server *v) {
  if (has_waiters(&v->room) && !rn_timer_is_set(&v->room.serve))
    rn_wheel_set(v->wheel, &v->room.serve, server_now(v));
}

/* ---- blocks ---- */

static void resize_small_share(struct rn_rpc_server *v) {
  struct rn_share *s = v->body_share;
  struct rn_share_config cfg = { .total = v->room.bytes,
                                 .holders = s->holders,
                                 .make_room = s->make_room,
                                 .ctx = s->ctx,
                                 .name = s->name };
  for (int use = USE_WAITING; use < USE_COUNT; use++)
    cfg.total -= v->room.shares[use]->used;
  rn_share_configure(s, &cfg);
}

static struct hold *hold_of(struct body *b) { return (struct hold *)(void *)(b->bytes + b->cap); }

/* A director of an earlier version sends no keys, so each of its calls counts as a caller. */
static uint32_t key_of(const struct rn_call *c) {
  const uint32_t key = rn_call_caller_key(c);
  return key == 0 && slow_is_relayed(c) ? (uint32_t)rn_quic_stream_id(c->s) | 1 : key;
}

static uint64_t caller_of(const struct rn_quic_stream *s, uint32_t key) {
  return (uint64_t)rn_quic_conn_idx(rn_quic_stream_conn(s)) << 32 | key;
}

static uint16_t bucket_of(const struct rn_quic_stream *s, uint32_t key) {
  return (uint16_t)((caller_of(s, key) * UINT64_C(0x9e3779b97f4a7c15)) >> (64 - FLOW_CALLER_BITS));
}

/* The keys of a proxy divide its share, so that one caller's batch keeps no other out of a
 * queue. */
static bool has_room_to_wait(const struct rn_call *c, size_t block) {
  const struct room *r = &c->v->room;
  const uint32_t key = rn_call_caller_key(c);
  const size_t left = key != 0 ? r->waiting_bytes[bucket_of(c->s, key)] / LEFT_TO_OTHER_KEYS : 0;
  return rn_share_room(r->shares[USE_WAITING], c->holder) >= block + left;
}

static void count_waiting(const struct rn_call *c, struct body *b) {
  b->bucket = bucket_of(c->s, rn_call_caller_key(c));
  c->v->room.waiting_bytes[b->bucket] += body_block(b);
}

static struct body *take_block(struct rn_call *c, enum body_use use, size_t block) {
  struct body *b = body_alloc(c, use, block);
  c->v->stats.body_limit += b == NULL;
  if (b == NULL)
    return NULL;
  resize_small_share(c->v);
  if (use >= USE_SPARE) {
    b->cap -= sizeof(struct hold);
    *hold_of(b) = (struct hold){
      .s = c->s, .key = key_of(c), .use = (uint8_t)use, .order = (uint8_t)__builtin_ctzll(block)
    };
    rn_list_push_back(&c->v->room.holds, &hold_of(b)->node);
  } else {
    count_waiting(c, b);
  }
  return b;
}

void room_give(struct body *b) {
  resize_small_share(b->v);
  if (b->use >= USE_SPARE) {
    rn_list_remove(&hold_of(b)->node);
    serve_soon(b->v);
  } else {
    b->v->room.waiting_bytes[b->bucket] -= body_block(b);
  }
}

static bool stays_within(const struct rn_rpc_server *v, size_t block, size_t count) {
  return rn_buddy_in_use(v->bodies) + block <= parts(&v->room, count);
}

struct body *room_for_waiting(struct rn_call *c, size_t block) {
  const bool may = has_room_to_wait(c, block) && stays_within(c->v, block, ALL_PARTS);
  return may ? take_block(c, USE_WAITING, block) : NULL;
}

bool room_lets_wait(struct rn_call *c) {
  struct rn_rpc_server *v = c->v;
  struct body *b = c->body;
  if (b == NULL || b->use != USE_SMALL || body_block(b) <= FLOW_TINY_BLOCK || body_has_plenty(c, 0))
    return true;
  if (!has_room_to_wait(c, body_block(b))) {
    v->stats.body_limit++;
    return false;
  }
  rn_share_give(v->body_share, c->holder, body_block(b));
  rn_share_add(v->room.shares[USE_WAITING], c->holder, body_block(b));
  b->use = USE_WAITING;
  count_waiting(c, b);
  resize_small_share(v);
  return true;
}

/* A block leaves twice its size of `count` parts, and a connection leaves half of what it holds. */
static struct body *take_spare(struct rn_call *c, size_t block, size_t count) {
  const struct rn_share *s = c->v->room.shares[USE_SPARE];
  const bool may = s->used + s->held[c->holder] / 2 + 3 * block <= parts(&c->v->room, count);
  return may && stays_within(c->v, block, LARGE_PARTS) ? take_block(c, USE_SPARE, block) : NULL;
}

struct body *room_for_window(struct rn_call *c, size_t block) {
  return take_spare(c, block, WINDOW_PARTS);
}

/* The bytes of USE_INPUT that do not count against a message of c. */
static size_t excused_for(const struct rn_call *c, enum body_use use) {
  const bool has_paused = use == USE_INPUT && c->flow.pause.since_ns != 0;
  return has_paused ? 0 : c->v->room.paused_bytes;
}

static size_t used_for(const struct room *r, enum body_use use, size_t excused) {
  return rn_beyond(r->shares[use]->used, use == USE_INPUT ? excused : 0);
}

static bool has_its_share(const struct rn_call *c, enum body_use use, size_t excused) {
  const struct room *r = &c->v->room;
  return r->shares[use]->held[c->holder] > 0 &&
         used_for(r, use, excused) >= parts(r, LINE_PARTS) / 3 * 2;
}

static bool line_has_room(const struct rn_rpc_server *v, enum body_use use, size_t block,
                          size_t excused) {
  const struct room *r = &v->room;
  const size_t both = used_for(r, USE_INPUT, excused) + r->shares[USE_OUTPUT]->used;
  return r->shares[use]->used == 0 ||
         (used_for(r, use, excused) + block <= parts(r, LINE_PARTS) &&
          both + block <= parts(r, BOTH_LINES_PARTS) && stays_within(v, block, LARGE_PARTS));
}

struct body *room_for_message(struct rn_call *c, enum body_use use, size_t block) {
  if (rn_list_empty(line_of(&c->v->room, use)) && !has_its_share(c, use, 0) &&
      line_has_room(c->v, use, block, 0))
    return take_block(c, use, block);
  return block <= c->v->room.bytes / 64 ? take_spare(c, block, SPARE_PARTS) : NULL;
}

bool room_is_ample(const struct rn_rpc_server *v, size_t block) {
  const struct room *r = &v->room;
  return !has_waiters(r) && r->shares[USE_INPUT]->used + block <= parts(r, AMPLE_PARTS);
}

bool room_is_plentiful(const struct rn_rpc_server *v, size_t bytes) {
  return stays_within(v, bytes, AMPLE_PARTS);
}

/* ---- the lines ---- */

static struct rn_call *waiter_of(struct rn_list *n, enum body_use use) {
  return use == USE_INPUT ? RN_LIST_ENTRY(n, struct rn_call, flow.node)
                          : RN_LIST_ENTRY(n, struct rn_call, flow.answer_node);
}

static size_t awaited_by(const struct rn_call *c, enum body_use use) {
  return use == USE_INPUT ? c->flow.block : c->flow.answer_block;
}

static void join_line(struct rn_rpc_server *v, struct rn_list *before, struct rn_list *n) {
  rn_list_push_back(before, n);
  v->stats.body_waits++;
  v->stats.body_waiting++;
  serve_soon(v);
  if (!rn_timer_is_set(&v->room.look))
    rn_wheel_set(v->wheel, &v->room.look, server_now(v));
  if (!rn_timer_is_set(&v->room.count))
    rn_wheel_set(v->wheel, &v->room.count, server_now(v));
}

static void leave_line(struct rn_rpc_server *v, struct rn_list *n) {
  if (rn_list_empty(n))
    return;
  rn_list_remove(n);
  v->stats.body_waiting--;
  serve_soon(v);
}

/* A message that has filled a step goes before those that have only announced their length. */
void room_await(struct rn_call *c, size_t block, size_t step) {
  struct rn_list *line = &c->v->room.inputs, *before = line;
  if (c->body->use == USE_SPARE) {
    before = line->next;
    while (before != line && waiter_of(before, USE_INPUT)->flow.is_begun)
      before = before->next;
  }
  c->flow.is_begun = c->body->use == USE_SPARE;
  c->flow.block = block;
  c->flow.step = step;
  join_line(c->v, before, &c->flow.node);
}

void room_await_no_more(struct rn_call *c) { leave_line(c->v, &c->flow.node); }

bool rn_call_lacks_memory(const struct rn_call *c) {
  return c->state == CALL_READING && c->has_flow && !rn_list_empty(&c->flow.node);
}

void room_leave(struct rn_call *c) {
  leave_line(c->v, &c->flow.node);
  rn_credit_return(&c->v->room.windows, &c->flow.credit);
  rn_call_unreserve(c);
}

void rn_call_unreserve(struct rn_call *c) {
  if (!c->has_flow)
    return;
  leave_line(c->v, &c->flow.answer_node);
  body_free(c->flow.reserved);
  c->flow.reserved = NULL;
}

int room_reserve(struct rn_call *c, size_t bytes) {
  struct rn_rpc_server *v = c->v;
  struct call_flow *f = flow_of(c);
  if (f->reserved != NULL && f->reserved->cap >= bytes)
    return RN_OK;
  body_free(f->reserved);
  f->reserved = NULL;
  f->answer_block = body_block_for(bytes);
  if (f->hopeless || f->answer_block > v->room.bytes) {
    v->stats.body_limit++;
    return RN_ERR_LIMIT;
  }
  if (!rn_list_empty(&f->answer_node))
    return RN_ERR_AGAIN;
  if (f->answer_block <= FLOW_SMALL_BLOCK && body_has_plenty(c, bytes))
    f->reserved = body_try(c, bytes);
  if (f->reserved == NULL)
    f->reserved = room_for_message(c, USE_OUTPUT, f->answer_block);
  if (f->reserved != NULL)
    return RN_OK;
  join_line(v, &v->room.answers, &f->answer_node);
  return RN_ERR_AGAIN;
}

/* Ends the wait of c. b NULL: there will be no room. */
static void end_wait(struct rn_call *c, enum body_use use, struct body *b) {
  struct call_flow *f = &c->flow;
  leave_line(c->v, use == USE_INPUT ? &f->node : &f->answer_node);
  if (use == USE_INPUT && b == NULL) {
    c->v->stats.body_limit++;
    call_evict(c, f->block >= c->v->room.bytes ? RN_REASON_NEVER_FITS : RN_REASON_NO_MEMORY);
    return;
  }
  server_enter(c);
  if (use == USE_INPUT) {
    f->has_whole = body_block(b) == f->block;
    body_replace(c, b);
  } else {
    f->reserved = b;
    f->hopeless = b == NULL;
    if (c->h->room != NULL)
      c->h->room(c);
  }
  server_leave(c);
}

/* The first call that does not have its share yet gets the next block. Later ones pass it only
 * with the memory of callers that have paused. NULL: there is no room. */
static struct rn_call *next_in_line(struct rn_rpc_server *v, enum body_use use) {
  struct rn_list *line = line_of(&v->room, use), *n = line->next;
  bool is_first = true;
  for (uint32_t i = 0; i < LOOKED_AT && n != line; i++, n = n->next) {
    struct rn_call *c = waiter_of(n, use);
    const size_t excused = excused_for(c, use);
    if (has_its_share(c, use, excused) || (!is_first && excused == 0))
      continue;
    if (line_has_room(v, use, awaited_by(c, use), excused))
      return c;
    if (excused == v->room.paused_bytes)
      return NULL;
    is_first = false;
  }
  return NULL;
}

static void serve_line(struct rn_rpc_server *v, enum body_use use) {
  for (struct rn_call *c; (c = next_in_line(v, use)) != NULL;) {
    struct body *b = take_block(c, use, awaited_by(c, use));
    if (b == NULL)
      return;
    end_wait(c, use, b);
  }
}

/* Steps let many callers show at the same time whether they really send. */
static void serve_steps(struct rn_rpc_server *v) {
  struct rn_list *line = &v->room.inputs, *n = line->next;
  for (uint32_t i = 0; i < LOOKED_AT && n != line; i++) {
    struct rn_call *c = waiter_of(n, USE_INPUT);
    n = n->next;
    struct body *b = c->flow.is_begun ? NULL : room_for_window(c, c->flow.step);
    if (b != NULL)
      end_wait(c, USE_INPUT, b);
  }
}

static void on_serve(struct rn_timer *t) {
  struct rn_rpc_server *v = RN_LIST_ENTRY(t, struct rn_rpc_server, room.serve);
  serve_line(v, USE_OUTPUT);
  serve_line(v, USE_INPUT);
  serve_steps(v);
}

/* ---- lines that stand ---- */

/* A block counts only after the callers in line have had the time to show a pause too. */
static void count_paused(struct rn_timer *t) {
  struct rn_rpc_server *v = RN_LIST_ENTRY(t, struct rn_rpc_server, room.count);
  struct room *r = &v->room;
  bool any = false;
  r->paused_bytes = 0;
  if (!has_waiters(r))
    return;
  rn_wheel_set(v->wheel, t, server_now(v) + 2 * RN_PAUSE_LOOK_NS);
  for (const struct rn_list *n = r->holds.next; n != &r->holds; n = n->next) {
    const struct hold *h = RN_LIST_ENTRY(n, struct hold, node);
    struct rn_call *c = h->use == USE_INPUT ? rn_quic_stream_user(h->s) : NULL;
    if (c == NULL || !rn_call_has_paused(c))
      continue;
    any = true;
    if (server_now(v) - c->flow.pause.since_ns >= 2 * RN_PAUSE_NS)
      r->paused_bytes += (size_t)1 << h->order;
  }
  struct rn_list *n = r->inputs.next;
  for (uint32_t i = 0; any && i < LOOKED_AT && n != &r->inputs; i++, n = n->next)
    (void)rn_call_has_paused(waiter_of(n, USE_INPUT));
  if (r->paused_bytes > 0)
    on_serve(&r->serve);
}

#define MANY_CALLERS UINT64_MAX

/* The one caller that waits in a line, which is not empty, or MANY_CALLERS. */
static uint64_t caller_in_line(struct room *r, enum body_use use) {
  struct rn_list *line = line_of(r, use);
  const struct rn_call *first = waiter_of(line->next, use);
  for (struct rn_list *n = line->next; n != line; n = n->next) {
    const struct rn_call *c = waiter_of(n, use);
    if (c->holder != first->holder || key_of(c) != key_of(first))
      return MANY_CALLERS;
  }
  return caller_of(first->s, key_of(first));
}

struct laggards {
  size_t bytes;
  struct hold
      *largest; /* the newest block of the caller that holds most; NULL: none may be ended */
};

/* A caller loses nothing for the sake of its own calls, so `spared` is left out of the choice. */
static struct laggards find_laggards(const struct room *r, uint64_t spared) {
  size_t sums[1u << FLOW_CALLER_BITS] = { 0 }, most = 0;
  struct laggards found = { 0 };
  for (const struct rn_list *n = r->holds.next; n != &r->holds; n = n->next) {
    struct hold *h = RN_LIST_ENTRY(n, struct hold, node);
    if (!h->lags)
      continue;
    const size_t sum = sums[bucket_of(h->s, h->key)] += (size_t)1 << h->order;
    found.bytes += (size_t)1 << h->order;
    if (sum >= most && caller_of(h->s, h->key) != spared) {
      most = sum;
      found.largest = h;
    }
  }
  return found;
}

/* No status can overtake bytes that are not read, so such a stream is reset. */
static void evict_hold(struct rn_rpc_server *v, struct hold *h) {
  struct rn_quic_stream *s = h->s;
  struct rn_call *c = rn_quic_stream_user(s);
  v->stats.displaced++;
  h->lags = false; /* in case the block does not come back at once */
  if (c != NULL && rn_quic_stream_queued(s) == 0) {
    call_evict(c, RN_REASON_NO_MEMORY);
    return;
  }
  rn_reset_stream(s, RN_REASON_MEMORY_UNREAD);
  rn_rpc_server_stream_stop(NULL, s);
}

/* Ends one laggard, and more while calls wait and the laggards exceed their limit. */
static void evict_laggards(struct rn_rpc_server *v, enum body_use use) {
  struct room *r = &v->room;
  for (uint32_t i = 0; i < EVICTED_AT_ONCE && !rn_list_empty(line_of(r, use)); i++) {
    const struct laggards l = find_laggards(r, caller_in_line(r, use));
    if (l.largest == NULL || (i > 0 && l.bytes < parts(r, LAGGING_PARTS)))
      return;
    evict_hold(v, l.largest);
    serve_line(v, use);
  }
}

/* Whether a block of this use comes back without the help of a handler or a laggard. */
static bool any_returns(const struct room *r, enum body_use use) {
  for (const struct rn_list *n = r->holds.next; n != &r->holds; n = n->next) {
    const struct hold *h = RN_LIST_ENTRY(n, struct hold, node);
    const struct rn_call *c = rn_quic_stream_user(h->s);
    if (h->use == use && !h->lags &&
        (c == NULL || use == USE_OUTPUT ||
         (c->state != CALL_RUNNING && !c->paused && !call_waits(c))))
      return true;
  }
  return false;
}

/* Handlers that keep all of a line's memory may be waiting for its first call. So that call may
 * exceed the limit. It is refused if the memory is in small pieces, and no block will come back. */
static void unblock_line(struct rn_rpc_server *v, enum body_use use) {
  struct room *r = &v->room;
  if (rn_list_empty(line_of(r, use)) || any_returns(r, use))
    return;
  struct rn_call *c = waiter_of(line_of(r, use)->next, use);
  const size_t block = awaited_by(c, use);
  const bool alone = r->shares[use]->used == 0;
  const size_t lagging = find_laggards(r, MANY_CALLERS).bytes;
  const bool crowded = !alone && lagging >= parts(r, LAGGING_PARTS);
  const bool may = alone || (!crowded && stays_within(v, block, LARGE_PARTS));
  struct body *b = may ? take_block(c, use, block) : NULL;
  if (b == NULL && !crowded && any_returns(r, use == USE_INPUT ? USE_OUTPUT : USE_INPUT))
    return;
  if (b != NULL) {
    end_wait(c, use, b);
  } else if (lagging > 0 && (crowded || alone)) { /* else it waits for the handlers */
    evict_laggards(v, use);
  } else if (alone) {
    rn_share_empty(v->body_share, c->holder, block);
    end_wait(c, use, NULL);
  }
}

static void on_look(struct rn_timer *t) {
  struct rn_rpc_server *v = RN_LIST_ENTRY(t, struct rn_rpc_server, room.look);
  struct room *r = &v->room;
  if (!has_waiters(r))
    return;
  rn_wheel_set(v->wheel, t, server_now(v) + FLOW_LOOK_NS);
  const uint64_t waiter = caller_in_line(r, rn_list_empty(&r->inputs) ? USE_OUTPUT : USE_INPUT);
  struct rn_list unseen; /* a look may free any of the blocks */
  rn_list_init(&unseen);
  rn_list_append(&unseen, &r->holds);
  while (!rn_list_empty(&unseen)) {
    struct hold *h = RN_LIST_ENTRY(unseen.next, struct hold, node);
    rn_list_remove(&h->node);
    rn_list_push_back(&r->holds, &h->node);
    slow_look(v, h, caller_of(h->s, h->key) != waiter);
  }
  on_serve(&r->serve);
  unblock_line(v, USE_OUTPUT);
  unblock_line(v, USE_INPUT);
}

/* ---- memory ---- */

size_t room_footprint(uint32_t conns) {
  return USE_COUNT * rn_share_footprint(conns) + rn_round64(conns * sizeof(struct stall));
}

void room_init(struct rn_rpc_server *v, void *mem) {
  struct room *r = &v->room;
  uint8_t *at = mem;
  r->bytes = v->body_share->total;
  r->shares[USE_SMALL] = v->body_share;
  for (int use = USE_WAITING; use < USE_COUNT; use++, at += rn_share_footprint(v->lim.conns)) {
    const size_t total = use == USE_WAITING ? parts(r, WAITING_PARTS) : r->bytes;
    rn_share_init(at, &(struct rn_share_config){ .total = total, .holders = v->lim.conns },
                  &r->shares[use]);
  }
  struct rn_share *windows;
  rn_share_init(
      at, &(struct rn_share_config){ .total = parts(r, WINDOW_PARTS), .holders = v->lim.conns },
      &windows);
  rn_credit_pool_init(&r->windows, windows, v->wheel, credit_on_idle);
  r->stalls = (void *)(at + rn_share_footprint(v->lim.conns));
  rn_list_init(&r->inputs);
  rn_list_init(&r->answers);
  rn_list_init(&r->holds);
  rn_timer_init(&r->serve, on_serve);
  rn_timer_init(&r->look, on_look);
  rn_timer_init(&r->count, count_paused);
}
