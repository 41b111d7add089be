/* gateway/budget.c */
#include "gateway/budget.h"

#include "gateway/exchange.h"
#include "gateway/upstream.h"

#define LOOK_NS       (100 * RN_NS_PER_MS) /* small buffers are freed without news */
#define FRAMING_BYTES 16u                  /* that librpcnet may count with an item */

static uint64_t load_of(const struct rn_gw_loop *l) {
  return l->memory->used + l->budget.reserved_bytes;
}

static uint64_t held_by(const struct rn_gw_conn *c) {
  return c->loop->memory->held[c->slot] + c->reserved_bytes;
}

static uint64_t left_of(const struct rn_gw_loop *l, uint64_t eighths) {
  return rn_beyond(l->budget.total_bytes / 8 * eighths, load_of(l));
}

uint64_t rn_gw_budget_room(const struct rn_gw_conn *c) {
  return rn_beyond(left_of(c->loop, 6), held_by(c)) / 2;
}

size_t rn_gw_budget_holding(const struct rn_gw_exchange *x) {
  return x->in.cap + x->kept.cap + x->decoded.cap + x->lent + x->out.cap;
}

/* ---- tickets ---- */

static bool is_response(const struct rn_gw_ticket *t) { return t == &t->x->flow.response; }

static bool is_ready(const struct rn_gw_ticket *t) {
  return !t->x->conn->doomed && (!is_response(t) || t->x->out.cap < RN_GW_LARGE_BYTES);
}

static void reserve(struct rn_gw_ticket *t) {
  t->state = RN_GW_TICKET_GRANTED;
  t->x->conn->reserved_bytes += t->bytes;
  t->x->loop->budget.reserved_bytes += t->bytes;
  t->x->flow.moved_ns = rn_gw_now(t->x->loop);
}

static void give_back(struct rn_gw_ticket *t) {
  if (t->state == RN_GW_TICKET_NONE)
    return;
  if (t->state == RN_GW_TICKET_WAITS) {
    rn_list_remove(&t->node);
  } else {
    t->x->conn->reserved_bytes -= t->bytes;
    t->x->loop->budget.reserved_bytes -= t->bytes;
  }
  t->x->loop->budget.has_news = true;
  t->state = RN_GW_TICKET_NONE;
}

static bool ask(struct rn_gw_exchange *x, struct rn_gw_ticket *t, size_t bytes) {
  struct rn_gw_budget *b = &x->loop->budget;
  if (t->state != RN_GW_TICKET_NONE && t->bytes == bytes)
    return t->state == RN_GW_TICKET_GRANTED;
  give_back(t);
  *t = (struct rn_gw_ticket){ .state = RN_GW_TICKET_WAITS, .x = x, .bytes = bytes };
  if (rn_list_empty(&b->waiting) && is_ready(t) && bytes <= rn_gw_budget_room(x->conn)) {
    reserve(t);
    return true;
  }
  rn_list_push_back(&b->waiting, &t->node);
  b->has_news = true;
  return false;
}

int rn_gw_budget_admit(void *exchange, size_t bytes) {
  struct rn_gw_exchange *x = exchange;
  return x->state != RN_GW_OVER && ask(x, &x->flow.response, bytes);
}

static void readmit(const struct rn_gw_exchange *x) {
  if (x->upstream == NULL)
    return;
  rpcnet_client_readmit(x->upstream->client);
  x->upstream->is_due = true;
}

void rn_gw_budget_took(struct rn_gw_exchange *x, size_t len) {
  x->flow.recent_bytes += len;
  x->flow.moved_ns = rn_gw_now(x->loop);
  if (len + FRAMING_BYTES < x->flow.response.bytes) /* an earlier, smaller item */
    return;
  if (x->flow.response.state == RN_GW_TICKET_WAITS) /* it may be that of the next item */
    readmit(x);
  give_back(&x->flow.response);
}

/* A client has to send half a window first, so a mere length reserves nothing. */
bool rn_gw_budget_holds_input(struct rn_gw_exchange *x) {
  return x->need > RN_GW_WINDOW && x->in.len >= RN_GW_WINDOW / 2 &&
         rn_gw_budget_input_bytes(x) == 0 && !ask(x, &x->flow.request, x->need);
}

size_t rn_gw_budget_input_bytes(const struct rn_gw_exchange *x) {
  const bool is_admitted = x->admitted_bytes > 0 && !x->flow.has_sent; /* uploads.h */
  return is_admitted || x->flow.request.state == RN_GW_TICKET_GRANTED ? x->need : 0;
}

bool rn_gw_budget_is_wanted(const struct rn_gw_exchange *x) {
  const struct rn_list *held = &x->loop->uploads.held, *waiting = &x->loop->budget.waiting;
  for (const struct rn_list *n = held->next; x->admitted_bytes > 0 && n != held; n = n->next)
    if (RN_LIST_ENTRY(n, struct rn_gw_exchange, held_node)->conn != x->conn)
      return true;
  for (const struct rn_list *n = waiting->next; n != waiting; n = n->next) {
    const struct rn_gw_ticket *t = RN_LIST_ENTRY(n, struct rn_gw_ticket, node);
    if (t->x->conn != x->conn && is_ready(t))
      return true;
  }
  return false;
}

void rn_gw_budget_sent(struct rn_gw_exchange *x) {
  x->flow.has_sent = true;
  x->flow.moved_ns = rn_gw_now(x->loop);
  give_back(&x->flow.request);
}

void rn_gw_budget_leave(struct rn_gw_exchange *x) {
  give_back(&x->flow.request);
  give_back(&x->flow.response);
}

/* ---- the largest holder loses ---- */

static struct rn_gw_exchange *exchange_at(const struct rn_list *n) {
  return RN_LIST_ENTRY(n, struct rn_gw_exchange, conn_node);
}

/* The newest among equals. stalled_ns: if not 0, only calls count whose large message has waited
 * that long for its receiver. NULL: there is none. */
static struct rn_gw_exchange *largest_call(const struct rn_gw_conn *c, uint64_t stalled_ns) {
  struct rn_gw_exchange *found = NULL;
  size_t most = stalled_ns != 0 ? RN_GW_LARGE_BYTES : 1;
  for (const struct rn_list *n = c->exchanges.next; n != &c->exchanges; n = n->next) {
    struct rn_gw_exchange *x = exchange_at(n);
    const uint64_t moved_ns = rn_most(x->flow.moved_ns, rn_most(x->read_ns, x->since_ns));
    const bool is_stalled =
        (x->out.len > 0 || x->is_blocked) && moved_ns + stalled_ns <= rn_gw_now(c->loop);
    if (x->state > RN_GW_JUDGE && rn_gw_budget_holding(x) >= most &&
        (stalled_ns == 0 || is_stalled)) {
      found = x;
      most = rn_gw_budget_holding(x);
    }
  }
  return found;
}

/* False: nothing was ended. */
static bool end_largest(struct rn_gw_loop *l, uint64_t stalled_ns) {
  struct rn_gw_conn *largest = NULL;
  if (!rn_list_empty(&l->doomed)) /* their memory is about to be free */
    return false;
  for (const struct rn_list *n = l->conns.next; n != &l->conns; n = n->next) {
    struct rn_gw_conn *c = RN_LIST_ENTRY(n, struct rn_gw_conn, node);
    if ((largest == NULL || held_by(c) >= held_by(largest)) &&
        (stalled_ns == 0 || largest_call(c, stalled_ns) != NULL))
      largest = c;
  }
  if (largest == NULL)
    return false;
  struct rn_gw_exchange *x = largest_call(largest, stalled_ns);
  if (x == NULL) {
    rn_gw_conn_doom_for(largest, RN_GW_LIMIT_MEMORY);
  } else if (x->out.len == 0 && x->state != RN_GW_OVER) {
    rn_gw_fail_for_memory(x);
  } else { /* a status would wait behind the bytes that the client does not read */
    rn_gw_count(l, RN_GW_LIMIT_MEMORY);
    largest->protocol->reset(x, rn_reason_code(RN_REASON_GATEWAY_MEMORY));
  }
  l->budget.has_news = true;
  return true;
}

/* ---- turns ---- */

static bool is_running(const struct rn_gw_ticket *t) {
  return is_response(t) || t->x->flow.has_slot;
}

/* A request of a stream with a slot goes before those of all streams that may still wait for one.
 * The server need not give its slots in our order, so the older ones may be waiting for its end. */
static bool passes(const struct rn_gw_ticket *t, const struct rn_gw_exchange *other) {
  return !is_response(t) && t->x->flow.has_slot && !other->flow.has_slot;
}

/* Whether no older call of its connection has or awaits a large message in this direction. */
static bool is_oldest(const struct rn_gw_ticket *t) {
  for (const struct rn_list *n = t->x->conn_node.prev; n != &t->x->conn->exchanges; n = n->prev) {
    const struct rn_gw_exchange *x = exchange_at(n);
    if (passes(t, x))
      continue;
    if (is_response(t)
            ? x->flow.response.state != RN_GW_TICKET_NONE || x->out.cap >= RN_GW_LARGE_BYTES
            : x->flow.request.state != RN_GW_TICKET_NONE)
      return false;
  }
  return true;
}

static void grant(struct rn_gw_ticket *t) {
  rn_list_remove(&t->node);
  reserve(t);
  if (is_response(t))
    readmit(t->x);
  else
    rn_gw_exchange_wake(t->x);
}

/* Looks at the oldest calls, or at all. Returns how long a stalled call may block those that still
 * wait; UINT64_MAX: none waits. */
static uint64_t grant_round(struct rn_gw_loop *l, bool oldest) {
  uint64_t patience_ns = UINT64_MAX;
  for (struct rn_list *n = l->budget.waiting.next, *next; n != &l->budget.waiting; n = next) {
    struct rn_gw_ticket *t = RN_LIST_ENTRY(n, struct rn_gw_ticket, node);
    next = n->next;
    if (!is_ready(t) || (oldest && !is_oldest(t)))
      continue;
    const bool is_urgent = oldest && is_running(t);
    if (t->bytes <= (oldest ? left_of(l, is_urgent ? 7 : 6) : rn_gw_budget_room(t->x->conn))) {
      grant(t);
      continue;
    }
    if (!t->is_counted)
      rn_gw_count(l, RN_GW_LIMIT_HELD);
    t->is_counted = true;
    patience_ns = rn_least(patience_ns, is_urgent ? RN_GW_HEAD_NS : l->options->read_ns);
  }
  return patience_ns;
}

/* What the calls of a loop hold, among all of them, and among those with a slot. */
struct holders {
  bool has_output;           /* a client has yet to take a large message */
  uint64_t blocked_bytes;    /* of the tickets of streams without a slot whose message is whole */
  uint64_t uploads_ns;       /* when the oldest call began that holds a whole large message */
  uint64_t slots_uploads_ns; /* the same among those with a slot */
};

static bool ask_for_slot(const struct rn_gw_exchange *x) {
  if (x->stream == NULL || x->upstream == NULL)
    return false;
  x->upstream->is_due = true; /* the first question begins to watch */
  return rpcnet_stream_has_slot(x->stream) != 0;
}

static void note_holder(struct holders *h, struct rn_gw_exchange *x) {
  const struct rn_gw_ticket *t = &x->flow.request;
  const bool uploads = x->lent > RN_GW_WINDOW && t->state == RN_GW_TICKET_NONE;
  if (uploads || t->state != RN_GW_TICKET_NONE)
    x->flow.has_slot = ask_for_slot(x);
  const bool is_blocked = t->state == RN_GW_TICKET_GRANTED && x->is_blocked && !x->flow.has_slot;
  h->has_output |= x->out.cap >= RN_GW_LARGE_BYTES;
  if (is_blocked)
    h->blocked_bytes += t->bytes;
  if (uploads || is_blocked)
    h->uploads_ns = rn_least(h->uploads_ns, x->since_ns);
  if (uploads && x->flow.has_slot)
    h->slots_uploads_ns = rn_least(h->slots_uploads_ns, x->since_ns);
}

static struct holders survey(struct rn_gw_loop *l) {
  struct holders h = { .uploads_ns = UINT64_MAX, .slots_uploads_ns = UINT64_MAX };
  for (const struct rn_list *n = l->conns.next; n != &l->conns; n = n->next) {
    const struct rn_gw_conn *c = RN_LIST_ENTRY(n, struct rn_gw_conn, node);
    for (const struct rn_list *m = c->exchanges.next; m != &c->exchanges; m = m->next)
      note_holder(&h, exchange_at(m));
  }
  return h;
}

static bool is_stuck(const struct rn_gw_ticket *t, const struct holders *h) {
  const uint64_t first_ns = t->x->flow.has_slot ? h->slots_uploads_ns : h->uploads_ns;
  return t->x->loop->budget.reserved_bytes <= h->blocked_bytes &&
         (is_response(t) || t->x->since_ns < first_ns);
}

static bool goes_before(const struct rn_gw_ticket *a, const struct rn_gw_ticket *b) {
  return is_running(a) != is_running(b) ? is_running(a) : a->x->since_ns < b->x->since_ns;
}

/* If only windows and waiting requests fill the memory, nothing would ever leave it. An upload
 * still waits behind older ones, unless it passes them. */
static void grant_if_stuck(struct rn_gw_loop *l, const struct holders *h) {
  struct rn_gw_ticket *found = NULL;
  for (struct rn_list *n = l->budget.waiting.next; n != &l->budget.waiting; n = n->next) {
    struct rn_gw_ticket *t = RN_LIST_ENTRY(n, struct rn_gw_ticket, node);
    if (is_stuck(t, h) && (found == NULL || goes_before(t, found)))
      found = t;
  }
  if (found != NULL && !h->has_output)
    grant(found);
}

static uint64_t grant_all(struct rn_gw_loop *l) {
  const uint64_t patience_ns = grant_round(l, true);
  return rn_least(patience_ns, grant_round(l, false));
}

static void on_look(struct rn_timer *t) {
  struct rn_gw_loop *l = RN_LIST_ENTRY(t, struct rn_gw_loop, budget.timer);
  const struct holders h = survey(l);
  const uint64_t patience_ns = grant_all(l);
  if (patience_ns != UINT64_MAX && !end_largest(l, patience_ns))
    grant_if_stuck(l, &h);
  l->budget.has_news = true;
}

void rn_gw_budget_grant(struct rn_gw_loop *l) {
  struct rn_gw_budget *b = &l->budget;
  if (b->has_news && grant_all(l) != UINT64_MAX && !rn_timer_is_set(&b->timer))
    rn_wheel_set(&l->wheel, &b->timer, rn_gw_now(l) + LOOK_NS);
  b->has_news = false;
}

void rn_gw_budget_turn(struct rn_gw_loop *l) {
  for (bool ends = true; ends && l->memory->used > l->budget.total_bytes;)
    ends = end_largest(l, 0);
  rn_gw_budget_grant(l);
}

void rn_gw_budget_init(struct rn_gw_budget *b, uint64_t total_bytes) {
  *b = (struct rn_gw_budget){ .total_bytes = total_bytes };
  rn_list_init(&b->waiting);
  rn_timer_init(&b->timer, on_look);
}
